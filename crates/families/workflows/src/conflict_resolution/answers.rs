//! Compares the clients' answers with the disks.

use super::checks::list;
use super::node::Node;
use super::object::Response;
use super::specification::{Replay, Write};
use crate::log_audit::{Audited, ensure};
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;

pub(super) fn answers_true(run: &RunView<'_, Node>, outcome: &Outcome, replay: &Replay<'_>) -> Audited {
    edits_match(run, outcome, replay)?;
    reads_match(run, outcome, replay)
}

fn edits_match(run: &RunView<'_, Node>, outcome: &Outcome, replay: &Replay<'_>) -> Audited {
    let mut authors: ChunkMap<usize, ChunkSet<NodeId>> = ChunkMap::new();
    for Write { version, .. } in &replay.writes {
        let Some((operation, _)) = version.origin else { continue };
        let (index, author) = (operation.index(), version.dot.author);
        ensure!(authors.entry(index).or_default().insert(author), "{author} wrote operation {index} twice");
        ensure!(outcome.operations[index].status != OperationStatus::Refused, "operation {index} was refused, but written");
    }
    for (index, _) in run.client_calls.iter().enumerate().filter(|(_, (_, response))| *response == Some(Response::Done)) {
        ensure!(authors.contains_key(&index), "operation {index} was acknowledged, but never written");
    }
    Ok(())
}

/// A read must return a value that its owner had, no earlier than the last write that the owner had acknowledged. After a retry,
/// any site may have answered an operation.
fn reads_match(run: &RunView<'_, Node>, outcome: &Outcome, replay: &Replay<'_>) -> Audited {
    let acknowledgement = |Write { version, position, .. }: &Write<'_>| {
        let operation = &outcome.operations[version.origin?.0.index()];
        Some(((version.dot.author, version.key, operation.completed().filter(|_| operation.attempts == 1)?), *position))
    };
    let acknowledged: ChunkMap<(NodeId, u32, Time), usize> = replay.writes.iter().filter_map(acknowledgement).collect();
    for ((request, response), operation) in run.client_calls.iter().zip(&outcome.operations) {
        let (Some(Response::Found(items)), Some(began)) = (response, operation.invoked()) else { continue };
        let key = request.key;
        let could_answer = |owner: NodeId| {
            let required = acknowledged.range((owner, key, Time::ZERO)..(owner, key, began)).next_back().map(|(_, at)| at);
            let held = replay.values.get(&(owner, key)).and_then(|values| values.get(items));
            (held.is_some() || items.is_empty()) && held >= required
        };
        let is_true = match operation.attempts {
            1 => could_answer(run.options.local_owner(operation.to, key)),
            _ => run.options.owners(key).any(could_answer),
        };
        ensure!(is_true, "the read of key {key} at {began} returned {}, which was not on its site's disk then", list(items));
    }
    Ok(())
}
