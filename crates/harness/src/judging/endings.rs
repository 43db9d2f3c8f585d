//! Helps a family to say how a run has ended, from the states of its live nodes.

use crate::jobs::job::{Report, ReportDetail};
use crate::judging::run_view::RunView;
use quorate_check::wording::{group_thousands, join_with_and};
use quorate_engine::groups::group_in_order;
use quorate_engine::state::Datum;
use quorate_engine::{Actor, NodeId, NodeSet};

/// Larger states are not worth reading for one sentence.
const NODES_MAX: usize = 128;
const NAMED_MAX: u64 = 3;
const GROUPS_MAX: usize = 3;
const VALUE_CHARS_MAX: usize = 24;

/// `describe` gives a clause that can follow "In the end,". It runs only for a report that someone will read.
pub fn report_ending<A: Actor>(run: &RunView<'_, A>, report: &mut Report, describe: impl FnOnce() -> Option<String>) {
    if run.job.keep >= ReportDetail::Evidence && run.replicas.len() <= NODES_MAX && run.live().next().is_some() {
        report.outcome.ending = describe();
    }
}

/// A declared variable at each live node.
pub fn final_values<A: Actor>(run: &RunView<'_, A>, variable: &str) -> Vec<(NodeId, Datum)> {
    run.live().map(|(id, node)| (NodeId(id), node.declared_state(run.options).get(variable).clone())).collect()
}

/// The nodes that have equal values, in the order of their first.
pub fn group_nodes<T: PartialEq>(values: impl IntoIterator<Item = (NodeId, T)>) -> Vec<(NodeSet, T)> {
    let groups = group_in_order(values.into_iter().map(|(node, value)| (value, node)));
    groups.into_iter().map(|(value, nodes)| (NodeSet::from_iter(nodes), value)).collect()
}

pub fn name_nodes(nodes: &NodeSet) -> String {
    match nodes.len() {
        ..=NAMED_MAX => join_with_and(&Vec::from_iter(nodes.iter().map(|node| node.to_string()))),
        count => format!("{count} nodes"),
    }
}

/// The nodes, and the form of the verb for one node or for several.
pub fn nodes_with_verb(nodes: &NodeSet, [one, several]: [&str; 2]) -> String {
    format!("{} {}", name_nodes(nodes), if nodes.len() == 1 { one } else { several })
}

/// Likewise for a number of things, as in "2 entries are".
pub fn counted(count: usize, [one, several]: [&str; 2]) -> String {
    format!("{} {}", group_thousands(&count.to_string()), if count == 1 { one } else { several })
}

/// What a read of the variable `value` returns. `None` if that takes too many words.
pub fn describe_reads(values: Vec<(NodeId, Datum)>) -> Option<String> {
    let groups = group_nodes(values.into_iter().filter(|(_, value)| *value != Datum::Null));
    let texts = Vec::from_iter(groups.iter().map(|(_, value)| value.to_string()));
    if groups.len() > GROUPS_MAX || texts.iter().any(|text| text.chars().count() > VALUE_CHARS_MAX) {
        return None;
    }
    let clause =
        |((nodes, _), text): (&(NodeSet, Datum), &String)| format!("{} {text}", nodes_with_verb(nodes, ["reads", "read"]));
    match &groups[..] {
        [] => None,
        [(nodes, _)] if nodes.len() > 2 => Some(format!("all {} live replicas read {}", nodes.len(), texts[0])),
        _ => Some(Vec::from_iter(groups.iter().zip(&texts).map(clause)).join(", while ")),
    }
}

/// As in "n0 stores 2 entries that …", for the nodes whose count is not 0. `things` has the singular and the plural.
pub fn describe_leftovers(
    counts: impl IntoIterator<Item = (NodeId, usize)>,
    verbs: [&str; 2],
    things: [&str; 2],
) -> Option<String> {
    let counts = Vec::from_iter(counts.into_iter().filter(|(_, count)| *count > 0));
    let most = counts.iter().map(|(_, count)| *count).max()?;
    let bound = if counts.iter().all(|(_, count)| *count == most) { "" } else { "up to " };
    let nodes = NodeSet::from_iter(counts.iter().map(|(node, _)| *node));
    Some(format!("{} {bound}{}", nodes_with_verb(&nodes, verbs), counted(most, things)))
}

/// Joins a main clause and an exception.
pub fn with_exception(main: String, exception: Option<String>) -> String {
    exception.map_or(main.clone(), |exception| format!("{main}, but {exception}"))
}
