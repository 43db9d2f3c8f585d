//! Executes a path in a world of its own, and notes when each message, timer and forced write begins and ends.

use super::step::{Action, PathStep, SearchWorld};
use crate::base::collections::ChunkMap;
use crate::base::id::NodeId;
use crate::base::time::{Nanos, Time};
use crate::config::script::ActiveScript;
use crate::config::setup::Setup;
use crate::drivers::erased::ErasedJob;
use crate::protocol::choices::ChoiceScript;
use crate::world::StepEntry;
use crate::world::schedule::Event;
use std::ops::RangeInclusive;

/// A message on a link. Here and below, a `usize` is the index of a step.
pub(super) struct Transfer {
    pub(super) link: (NodeId, NodeId),
    pub(super) sent: usize,
    pub(super) arrivals: Vec<usize>,
    pub(super) is_in_flight: bool,
    pub(super) forgery: Option<u8>,
}

/// A timer of a node or a client.
pub(super) struct Wait {
    pub(super) owner: NodeId,
    pub(super) event: Event,
    pub(super) began: usize,
    /// The step that fired, cancelled or replaced the timer.
    pub(super) ended: Option<usize>,
    pub(super) has_fired: bool,
    /// The least true duration.
    pub(super) duration: Nanos,
    pub(super) requested: RangeInclusive<Nanos>,
}

pub(super) struct Write {
    pub(super) node: NodeId,
    pub(super) completion: Event,
    pub(super) began: usize,
    pub(super) ended: Option<usize>,
}

/// Identifies a message between replicas, or the arrival of a request or a reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TransferKey {
    Message(NodeId, u32),
    Client(u32),
}

/// A path in a world that has executed all of it.
pub(super) struct Walk {
    pub(super) world: SearchWorld,
    /// Each step, whether it is urgent, and the search's time after it. The first starts the nodes.
    pub(super) steps: Vec<(PathStep, bool, Time)>,
    pub(super) transfers: ChunkMap<TransferKey, Transfer>,
    pub(super) waits: Vec<Wait>,
    pub(super) writes: Vec<Write>,
    pub(super) choices: Vec<(NodeId, u64)>,
    /// The step at which each generated operation started.
    pub(super) generated_starts: Vec<usize>,
}

impl Walk {
    pub(super) fn start(job: &ErasedJob, choices: &[u64]) -> Walk {
        let mut world = job.new_world();
        world.active_script = ActiveScript::new(&Setup { records: true, ..job.run.clone() });
        let (steps, waits, writes, transfers) = (Vec::new(), Vec::new(), Vec::new(), ChunkMap::new());
        let mut walk = Walk { world, steps, transfers, waits, writes, choices: Vec::new(), generated_starts: Vec::new() };
        walk.step(PathStep { action: Action::Start, choices: choices.to_vec() }, true);
        walk
    }

    pub(super) fn path(&self) -> Vec<PathStep> {
        let is_start_implied = self.steps[0].0.choices.iter().all(|choice| *choice == 0);
        self.steps.iter().skip(is_start_implied.into()).map(|(step, ..)| step.clone()).collect()
    }

    /// `None` if the step is impossible.
    pub(super) fn step(&mut self, step: PathStep, is_urgent: bool) -> Option<()> {
        let (index, operation_count) = (self.steps.len(), self.world.operations.outcomes.len());
        self.choices.extend(self.world.perform(step.action, ChoiceScript::new(step.choices.clone()))?.outcomes);
        self.note_action(step.action, index);
        self.note_waits_and_writes(index);
        self.note_sends(index);
        self.generated_starts.extend((operation_count..self.world.operations.outcomes.len()).map(|_| index));
        self.steps.push((step, is_urgent, self.world.now));
        Some(())
    }

    fn note_action(&mut self, action: Action, index: usize) {
        let key = match action {
            Action::Deliver(from, number)
            | Action::DeliverDuplicate(from, number)
            | Action::DeliverForged(from, number, _)
            | Action::Lose(from, number) => TransferKey::Message(from, number),
            Action::HandleEvent(_, Event::RequestArrival(_, number) | Event::ReplyArrival(number)) => TransferKey::Client(number),
            Action::FireTimer(node, timer) => return self.note_due_event(node, Event::Timer(timer), index),
            Action::HandleEvent(owner, event) => return self.note_due_event(owner, event, index),
            Action::Start | Action::InvokeOperation(_) | Action::Crash(_) | Action::Restart(_) => return,
        };
        // A node's messages to itself cross no link.
        let Some(transfer) = self.transfers.get_mut(&key) else { return };
        transfer.arrivals.extend((!matches!(action, Action::Lose(..))).then_some(index));
        transfer.is_in_flight = matches!(action, Action::DeliverDuplicate(..));
        if let Action::DeliverForged(_, _, choice) = action {
            transfer.forgery = Some(choice);
        }
    }

    fn note_due_event(&mut self, owner: NodeId, event: Event, index: usize) {
        for wait in self.waits.iter_mut().filter(|wait| (wait.owner, wait.event, wait.ended) == (owner, event, None)) {
            (wait.ended, wait.has_fired) = (Some(index), true);
        }
        let completed =
            self.writes.iter_mut().filter(|write| (write.node, write.completion, write.ended) == (owner, event, None));
        completed.for_each(|write| write.ended = Some(index));
    }

    fn note_waits_and_writes(&mut self, index: usize) {
        for entry in std::mem::take(&mut self.world.step_log) {
            match entry {
                StepEntry::Wait(owner, event, duration, requested) => {
                    let replaced = self.waits.iter_mut().filter(|wait| (wait.owner, wait.event) == (owner, event));
                    replaced.for_each(|wait| _ = wait.ended.get_or_insert(index));
                    self.waits.push(Wait { owner, event, began: index, ended: None, has_fired: false, duration, requested });
                }
                StepEntry::Write(node, completion) => self.writes.push(Write { node, completion, began: index, ended: None }),
                StepEntry::Accepted(..) | StepEntry::Replied => {}
            }
        }
        for wait in self.waits.iter_mut().filter(|wait| wait.ended.is_none()) {
            let is_armed = match wait.event {
                Event::Timer(timer) => self.world.nodes[wait.owner.index()].timers[usize::from(timer)].is_armed(),
                event => self.world.is_relevant(event),
            };
            wait.ended = (!is_armed).then_some(index);
        }
    }

    fn note_sends(&mut self, index: usize) {
        let world = &self.world;
        let messages =
            world.schedule.messages.iter().map(|(key, sent)| (TransferKey::Message(key.0, key.1), (sent.from, sent.to)));
        let client_messages = world.schedule.events.keys().filter_map(|&(to, event)| match event {
            Event::RequestArrival(operation, number) => {
                Some((TransferKey::Client(number), (world.client_node_of(operation), to)))
            }
            Event::ReplyArrival(number) => {
                Some((TransferKey::Client(number), (world.operations.replies_in_flight[&number].from, to)))
            }
            _ => None,
        });
        for (key, link) in messages.chain(client_messages).filter(|(_, (from, to))| from != to) {
            self.transfers.entry(key).or_insert(Transfer {
                link,
                sent: index,
                arrivals: Vec::new(),
                is_in_flight: true,
                forgery: None,
            });
        }
    }
}
