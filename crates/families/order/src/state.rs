//! The variables that the broadcasts declare, and what they say at the end of a run.

use quorate::endings::{counted, describe_leftovers, final_values, group_nodes, nodes_with_verb, report_ending, with_exception};
use quorate::job::Report;
use quorate::run_view::RunView;
use quorate_engine::state::{Datum, StateVariable};
use quorate_engine::{Actor, NodeId};

pub(crate) const WAITING: StateVariable =
    StateVariable::new("waiting", "The messages that the node holds and has not delivered.");
pub(crate) const DELIVERED: StateVariable =
    StateVariable::new("delivered", "The messages in the order of delivery, each as its sender and number.");

pub(crate) fn report_deliveries<A: Actor>(run: &RunView<'_, A>, report: &mut Report) {
    report_ending(run, report, || {
        let [delivered, waiting] = [DELIVERED, WAITING].map(|variable| lists(final_values(run, variable.name)));
        Some(with_exception(describe_delivered(delivered)?, describe_waiting(waiting)))
    });
}

fn lists(values: Vec<(NodeId, Datum)>) -> Vec<(NodeId, Vec<String>)> {
    let items = |value| if let Datum::List(items) = value { items.iter().map(Datum::to_string).collect() } else { Vec::new() };
    values.into_iter().map(|(node, value)| (node, items(value))).collect()
}

fn describe_delivered(delivered: Vec<(NodeId, Vec<String>)>) -> Option<String> {
    let messages = |count| counted(count, ["message", "messages"]);
    let counts = group_nodes(delivered.iter().map(|(node, ids)| (*node, ids.len())));
    let most = counts.iter().map(|(_, count)| *count).max()?;
    if let Some((nodes, fewest)) = counts.iter().min_by_key(|(_, count)| *count).filter(|(_, count)| *count < most) {
        let subject = nodes_with_verb(nodes, ["has", "have"]);
        return Some(format!("{subject} delivered {}, and others up to {most}", messages(*fewest)));
    }
    let sets = group_nodes(delivered.iter().map(|(node, ids)| (*node, quorate_engine::collections::ChunkSet::from_iter(ids))));
    let manner = match (sets.len(), group_nodes(delivered.iter().map(|(node, ids)| (*node, ids))).len()) {
        _ if most == 0 => return Some("no live node has delivered a message".to_string()),
        (2.., _) => ", but not the same",
        (_, 2..) => ", in different orders",
        _ if most > 1 && delivered.len() > 1 => ", in the same order",
        _ => "",
    };
    Some(format!("each live node has delivered {}{manner}", messages(most)))
}

fn describe_waiting(waiting: Vec<(NodeId, Vec<String>)>) -> Option<String> {
    let counts = Vec::from_iter(waiting.iter().map(|(node, ids)| (*node, ids.len())));
    match &group_nodes(waiting.into_iter().filter(|(_, ids)| !ids.is_empty()))[..] {
        [(nodes, ids)] if ids.len() == 1 => Some(format!("{} still waits at {}", ids[0], quorate::endings::name_nodes(nodes))),
        _ => describe_leftovers(counts, ["holds", "hold"], ["that still waits", "that still wait"]),
    }
}
