//! Parses the keys of `[network]` that make pairs of nodes share a link, and links lose single packets.

use super::error::{ParseResult, Problems};
use super::network::parse_bandwidth;
use super::spanned_value::SpannedValue;
use crate::plan::{DEFAULT_CLASS, NetworkPlan, Region, SharedBandwidths};
use crate::units::quoted;
use quorate_engine::collections::ChunkMap;

pub(super) fn parse_shared_bandwidths(
    section: &SpannedValue<'_>,
    regions: &[Region],
    problems: &mut Problems,
) -> SharedBandwidths {
    let between_regions = problems.optional(section, "region-bandwidth", |value| {
        if Region::with_zones(regions).len() < 2 {
            let advice = "add regions = [\"eu\", \"us\"], or give an entry of [[network.links]] a shared-bandwidth";
            return Err(value.problem(format!("has no effect without two regions; {advice}")));
        }
        parse_bandwidth(value)
    });
    let mut by_name = ChunkMap::new();
    for entry in section.list_at("links") {
        let Some(bandwidth) = problems.record(entry.optional("shared-bandwidth", parse_bandwidth)) else { continue };
        let Some(name) = entry.get("name").and_then(|name| name.text().ok()) else { continue };
        if name == DEFAULT_CLASS && bandwidth.is_some() {
            problems.add(entry.problem_at("name", "a shared link needs a name of its own, such as \"uplink\""));
        } else if *by_name.entry(name).or_insert(bandwidth) != bandwidth {
            let name = quoted(name);
            problems
                .add(entry.problem(format!(
                    "the entries called {name} differ in \"shared-bandwidth\"; make them agree, or rename one"
                )));
        }
    }
    let by_name = by_name.into_iter().filter_map(|(name, bandwidth)| Some((name.to_string(), bandwidth?))).collect();
    SharedBandwidths { between_regions, by_name }
}

/// Parses `loss-per`, and returns whether it says "packet".
pub(super) fn parse_loss_unit(value: &SpannedValue<'_>, network: &NetworkPlan) -> ParseResult<bool> {
    let loses_packets = value.choice(&[("message", false), ("packet", true)])?;
    if loses_packets && !network.has_packets() {
        return Err(value.problem("no link has packets; add packets = { payload = \"1460B\", header = \"40B\" }"));
    }
    Ok(loses_packets)
}
