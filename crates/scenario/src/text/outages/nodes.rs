//! Finds the nodes that the labels in a table of outages stand for.

use crate::text::cells::values::stem;
use crate::text::cells::{Cell, Diagnostic};
use crate::text::error::ParseResult;
use crate::text::nodes::{Cluster, parse_node_set};
use crate::text::regions::normalize_region_name;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::Content;
use crate::units::quoted;
use quorate_engine::collections::{CompactSort, HashMap};
use quorate_engine::id::NodeSet;

/// What the scenario says about the nodes.
pub(super) enum NodeKeys {
    Automatic,
    /// The label of each node, from node 0 on.
    Names(Vec<String>),
    /// The nodes that every row takes down.
    Fixed(NodeSet),
}

pub(super) struct Assignment {
    /// By label. Empty for one that is left out.
    pub(super) nodes: Vec<NodeSet>,
    /// The labels that are neither the number of their node nor a region, in the order of their nodes.
    pub(super) names: Vec<(String, u32)>,
}

impl NodeKeys {
    pub(super) fn parse(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<NodeKeys> {
        if let Some(nodes) = value.get("nodes") {
            return match value.get("names").or(value.get("node")) {
                Some(other) => {
                    Err(other.problem("has no effect, because every row takes down \"nodes\"; remove one of the keys"))
                }
                None => parse_node_set(&nodes, cluster).map(NodeKeys::Fixed),
            };
        }
        let Some(list) = value.get("names") else { return Ok(NodeKeys::Automatic) };
        let names = list.items().iter().map(parse_word).collect::<ParseResult<Vec<_>>>()?;
        if names.len() > cluster.count as usize {
            return Err(list.problem(format!(
                "too many names: {}; write at most one for each of the {} nodes",
                names.len(),
                cluster.count
            )));
        }
        Ok(NodeKeys::Names(names))
    }

    /// `labels` are distinct, and in the order of the file.
    pub(super) fn assign(
        &self,
        labels: &[Cell<'_>],
        cluster: &Cluster<'_>,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Assignment, Diagnostic> {
        let names = match self {
            NodeKeys::Fixed(nodes) => return Ok(Assignment { nodes: vec![nodes.clone()], names: Vec::new() }),
            NodeKeys::Names(names) => names.iter().map(String::as_str).collect(),
            NodeKeys::Automatic => {
                let named: Vec<Option<NodeSet>> = labels.iter().map(|label| nodes_named(label.text, cluster)).collect();
                if named.iter().all(Option::is_some) {
                    return Ok(Assignment { nodes: named.into_iter().flatten().collect(), names: Vec::new() });
                }
                let names = sorted_names(labels, cluster)?;
                let unknown = &labels[named.iter().position(Option::is_none).unwrap_or(0)];
                if named.iter().any(Option::is_some) {
                    let problem = format!(
                        "{} is no node or region of the scenario, so all labels are numbered in their order",
                        quoted(unknown.text)
                    );
                    warnings.push(
                        unknown.diagnostic(format!("{problem}; list those of the nodes from 0 on, as in {}", example(&names))),
                    );
                }
                names
            }
        };
        warnings.extend(self.letter_case_warning(labels, &names));
        let mut node_of: HashMap<&str, u32> = HashMap::default();
        for (name, node) in names.iter().zip(0..) {
            if node_of.insert(name, node).is_some() {
                return Err(Diagnostic::new(0..0, format!("\"names\" lists {} twice; remove one", quoted(name))));
            }
        }
        let found = || labels.iter().map(|label| (label.text, node_of.get(label.text).copied()));
        let mut names: Vec<(String, u32)> = found().filter_map(|(name, node)| Some((name.to_string(), node?))).collect();
        names.compact_sort_by_key(|(_, node)| *node);
        let nodes = found().map(|(_, node)| node.map_or_else(NodeSet::default, |node| NodeSet::range(node, node + 1))).collect();
        Ok(Assignment { nodes, names })
    }

    /// Warns of a label that differs from the name of a node only in its case, unless the scenario lists both.
    fn letter_case_warning(&self, labels: &[Cell<'_>], names: &[&str]) -> Option<Diagnostic> {
        let by_lowercase: HashMap<String, &str> = names.iter().map(|name| (name.to_lowercase(), *name)).collect();
        let is_listed = |label: &str| matches!(self, NodeKeys::Names(_)) && names.contains(&label);
        labels.iter().find_map(|label| {
            let other =
                by_lowercase.get(&label.text.to_lowercase()).filter(|other| **other != label.text && !is_listed(label.text))?;
            let problem = format!("{} is not the node {}, because their case differs", quoted(label.text), quoted(other));
            Some(label.diagnostic(format!("{problem}; spell them alike, or list both in \"names\"")))
        })
    }
}

/// Parses a word of the file, which may be a number.
pub(super) fn parse_word(value: &SpannedValue<'_>) -> ParseResult<String> {
    match value.node.content {
        Content::Integer(Some(number)) => Ok(number.to_string()),
        _ => value.text().map(String::from),
    }
}

/// The nodes of a label such as `3`, `n3`, `node-3` or the name of a region.
fn nodes_named(label: &str, cluster: &Cluster<'_>) -> Option<NodeSet> {
    let name = normalize_region_name(label);
    let regions = cluster.regions.iter().filter(|region| region.matches(&name));
    let of_regions = NodeSet::from_ranges(regions.flat_map(|region| region.nodes.ranges()).copied());
    let digits = ["node-", "node", "n"].iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(&name);
    // pandas writes whole numbers with a decimal if a column has an empty cell.
    let node = digits.trim_end_matches(".0").parse::<u32>().ok().filter(|node| *node < cluster.count);
    Some(of_regions).filter(|nodes| !nodes.is_empty()).or(node.map(|node| NodeSet::range(node, node + 1)))
}

/// Sorts `db2` before `db10`, so that the order of the rows does not matter. Fails if the nodes are too few.
fn sorted_names<'a>(labels: &[Cell<'a>], cluster: &Cluster<'_>) -> Result<Vec<&'a str>, Diagnostic> {
    let mut names: Vec<&str> = labels.iter().map(|label| label.text).collect();
    names.compact_sort_by_key(|name| (stem(name), name.len(), *name));
    let Some(extra) = labels.get(cluster.count as usize) else { return Ok(names) };
    let (count, chosen) = (labels.len(), example(&names[..cluster.count as usize]));
    let advice = format!("write nodes = {count} at the top level, or choose some with {chosen} beside \"file\"");
    Err(extra.diagnostic(format!("the file names {count} nodes, but the scenario has {}; {advice}", cluster.count)))
}

fn example(names: &[&str]) -> String {
    let listed: Vec<String> = names.iter().take(3).map(|name| quoted(name)).collect();
    format!("names = [{}{}]", listed.join(", "), if names.len() > listed.len() { ", …" } else { "" })
}
