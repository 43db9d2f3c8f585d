//! The check of the workload `watch`: each node's watcher gets every acknowledged write once, in the order of revisions.

use super::Run;
use crate::envelope::excerpt;
use crate::workloads::Event;
use quorate_check::history::{Answer, Call, Operation};
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, OpId};
use quorate_harness::judge::Finding;
use std::ops::Bound::{Excluded, Unbounded};

/// The writes that may have taken effect.
struct Writes<'h> {
    by_value: ChunkMap<u64, &'h Operation>,
    /// Those that were acknowledged.
    by_revision: std::collections::BTreeMap<i64, OpId>,
}

fn revision_of(write: &Operation) -> Option<i64> {
    if let Some(Answer::Number(revision)) = write.answer() { Some(*revision) } else { None }
}

impl Writes<'_> {
    /// The first acknowledged write that a watcher needs after this event.
    fn next_after(&self, event: Option<&Event>) -> Option<(i64, OpId)> {
        let start = event.map_or(Unbounded, |event| Excluded(event.revision));
        self.by_revision.range((start, Unbounded)).next().map(|(revision, write)| (*revision, *write))
    }
}

impl Run<'_> {
    pub(super) fn judge_watches(&self) -> Finding {
        let mut writes = Writes { by_value: ChunkMap::new(), by_revision: Default::default() };
        for write in self.history.operations.iter().filter(|write| matches!(write.call, Call::Write(_)) && write.is_possible()) {
            let id = OpId(write.id as u32);
            writes.by_value.extend(self.calls[id.index()].0.body["value"].as_u64().map(|value| (value, write)));
            let Some(revision) = revision_of(write) else { continue };
            if let Some(other) = writes.by_revision.insert(revision, id) {
                let second = format!("{} gave another write the same {}", self.node_of(id), self.when(id));
                return self.blame(format!("{}, and {second}", self.describe_write(revision, other)), &[other, id]);
            }
        }
        let watchers = &self.state.clients.watchers.events;
        // Watchers must also agree on the writes whose outcome is unknown.
        let mut first_sightings = ChunkMap::new();
        for (node, events) in watchers {
            for (index, event) in events.iter().enumerate() {
                let previous = index.checked_sub(1).map(|index| &events[index]);
                let first = *first_sightings.entry(event.value.as_u64()).or_insert(event);
                if let Some((problem, other)) = self.find_fault_of_event(&writes, event, previous, first) {
                    let operations: Vec<OpId> = other.into_iter().chain([event.read]).collect();
                    return self.blame(format!("{}, {problem}", self.describe_event(*node, event)), &operations);
                }
            }
        }
        if writes.by_revision.is_empty() {
            return Finding::default().with_cases(watchers.values().map(Vec::len).sum());
        }
        self.judge_ends_of_watches(&writes)
    }

    /// Words that follow the event's description, and the other operation that they name. `first` is the first event with its value.
    fn find_fault_of_event(
        &self,
        writes: &Writes<'_>,
        event: &Event,
        previous: Option<&Event>,
        first: &Event,
    ) -> Option<(String, Option<OpId>)> {
        if let Some(previous) = previous.filter(|previous| previous.revision >= event.revision) {
            return Some((format!("after revision {} {}", previous.revision, self.when(previous.read)), Some(previous.read)));
        }
        let Some(write) = event.value.as_u64().and_then(|value| writes.by_value.get(&value)) else {
            return Some(("which no client has written".to_string(), None));
        };
        if let Some(revision) = revision_of(write).filter(|revision| *revision != event.revision) {
            let write = OpId(write.id as u32);
            return Some((format!("but {}", self.describe_write(revision, write)), Some(write)));
        }
        if first.revision != event.revision {
            return Some((format!("but that value had revision {} {}", first.revision, self.when(first.read)), Some(first.read)));
        }
        let is_missed = |(revision, next): &(i64, OpId)| *revision <= event.revision && i64::from(next.0) != write.id;
        let (revision, missed) = writes.next_after(previous).filter(is_missed)?;
        Some((format!("and has missed that {}", self.describe_write(revision, missed)), Some(missed)))
    }

    fn judge_ends_of_watches(&self, writes: &Writes<'_>) -> Finding {
        let (reads, doubt) = match self.final_reads() {
            Ok(found) => found,
            Err(reason) => return Finding::undecided(reason),
        };
        for read in reads.iter().rev() {
            let (node, read) = (self.outcome_of(read).to, OpId(read.id as u32));
            let last = self.state.clients.watchers.events.get(&node).and_then(|events| events.last());
            if let Some((revision, missed)) = writes.next_after(last) {
                let (write, name) = (self.describe_write(revision, missed), &self.options.node_names[node.index()]);
                let evidence = format!("{write}, but the watcher of {name} lacked it in its final read {}", self.when(read));
                return self.blame(evidence, &[missed, read]);
            }
        }
        doubt.map(Finding::undecided).unwrap_or_default()
    }

    fn describe_write(&self, revision: i64, write: OpId) -> String {
        let value = &self.calls[write.index()].0.body["value"];
        format!("{} acknowledged {value} as revision {revision} {}", self.node_of(write), self.when_answered(write))
    }

    fn describe_event(&self, node: NodeId, event: &Event) -> String {
        let (name, value) = (&self.options.node_names[node.index()], excerpt(&event.value.to_string()));
        format!("the watcher of {name} got {value} as revision {} {}", event.revision, self.when(event.read))
    }
}
