//! Reports the pairs of regions for which a matrix has no latency.

use crate::plan::{Matrix, Region};
use crate::suggest::nearest;
use crate::text::error::ParseResult;
use crate::text::nodes::Cluster;
use crate::text::spanned_value::SpannedValue;
use crate::units::quoted;

/// A warning names at most this many pairs.
const NAMED_PAIRS_MAX: usize = 5;

/// Fails if some link has no latency: the matrix has no value for it, and `[network]` has no fallback `latency`.
pub(super) fn check_pairs(value: &SpannedValue<'_>, matrix: &Matrix, cluster: &Cluster<'_>) -> ParseResult<()> {
    let Some(&(from, to)) = missing_pairs(matrix, cluster).first() else { return Ok(()) };
    let advice = misspelling(matrix, cluster, from, to).map_or_else(
        || "add it, or write latency = \"1ms\" under [network]".to_string(),
        |misspelling| format!("{misspelling} Otherwise add the pair"),
    );
    Err(value.problem(format!("no latency from {} to {}; {advice}", from.name, to.name)))
}

/// Warns about the pairs that get the fallback. Unlike an empty cell of a square, a missing row is easily overlooked.
pub(super) fn warn_of_missing_rows(value: &SpannedValue<'_>, matrix: &Matrix, cluster: &Cluster<'_>) {
    // Many files have no rows at all for the latency within a region.
    let has_diagonal = (0..matrix.regions.len()).any(|index| matrix.one_way[index][index].is_some());
    let mut pairs = missing_pairs(matrix, cluster);
    pairs.retain(|(from, to)| has_diagonal || Region::region_part(&from.name) != Region::region_part(&to.name));
    if pairs.is_empty() {
        return;
    }
    let named = &pairs[..pairs.len().min(NAMED_PAIRS_MAX)];
    let mut names: Vec<String> = named.iter().map(|(from, to)| format!("from {} to {}", from.name, to.name)).collect();
    names.extend((pairs.len() > named.len()).then(|| format!("and {} more", pairs.len() - named.len())));
    let mut advice: Vec<String> = named.iter().filter_map(|(from, to)| misspelling(matrix, cluster, from, to)).collect();
    advice.dedup();
    let advice = if advice.is_empty() { "add a row for each pair".to_string() } else { advice.join(" ") };
    let message = format!("network.latency applies where the file has no latency: {}; {advice}", names.join(", "));
    value.warn(&message);
}

/// Lists each pair once, because a matrix that has either direction has both.
fn missing_pairs<'c>(matrix: &Matrix, cluster: &'c Cluster<'_>) -> Vec<(&'c Region, &'c Region)> {
    let regions = cluster.regions.iter().filter(|region| !region.nodes.is_empty());
    let regions: Vec<_> = regions.map(|region| (region, matrix.indices(&region.name))).collect();
    let mut pairs = Vec::new();
    for (position, (from, from_indices)) in regions.iter().enumerate() {
        for (to, to_indices) in &regions[position..] {
            let has_link = from.name != to.name || from.nodes.len() > 1;
            if has_link && matrix.between(*from_indices, *to_indices).is_none() {
                pairs.push((*from, *to));
            }
        }
    }
    pairs
}

/// Looks for a region that only the matrix has, whose name resembles one of the pair, and which has a latency to the other.
fn misspelling(matrix: &Matrix, cluster: &Cluster<'_>, from: &Region, to: &Region) -> Option<String> {
    let candidates = [(from, to), (to, from)].into_iter().filter_map(|(meant, other)| {
        let other = matrix.indices(&other.name);
        let is_candidate = |(index, name): &(usize, &String)| {
            matrix.between([Some(*index), None], other).is_some() && !cluster.regions.iter().any(|region| region.matches(name))
        };
        let names = matrix.regions.iter().enumerate().filter(is_candidate).map(|(_, name)| name.as_str());
        Some((nearest(&meant.name, names)?, &meant.name))
    });
    let (written, meant) = candidates.min_by_key(|(written, meant)| strsim::osa_distance(written, meant))?;
    Some(format!("the matrix has the unknown region {}; did you mean {}?", quoted(written), quoted(meant)))
}
