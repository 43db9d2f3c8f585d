//! The invariant of `obligations`: each node passes on only what it was told, and the registry logs each event once.

use super::REGISTRY;
use super::history::{Entry, Event};
use super::message::{Id, Message, Record};
use super::node::Node;
use super::object::{Request, Response};
use crate::log_audit::{Audited, ensure};
use crate::step_rule::{StepRule, Trusting};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const STEPS_CAUSED: ActionCheck<Node> = ActionCheck::invariant::<Trusting<Causes>>(
    "steps-caused",
    "a worker performs only assigned work, after its wait, and confirms only what took effect; the registry logs each event once and for a cause, and an audit misses no entry",
);

/// No clock runs twice as fast as true time. `never-early` has the exact bound, for the first effect.
const CLOCK_RATE_MAX: u64 = 2;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Scheduled,
    Escalated,
    Confirmed,
    EscalationReceived,
}

#[derive(Default)]
struct Causes {
    /// By worker and obligation: the earliest end of a wait, and whether the recipient has answered.
    assigned: ChunkMap<(NodeId, Id), Time>,
    performed: ChunkSet<(NodeId, Id)>,
    /// What has reached the registry, and what is in its log.
    reported: ChunkSet<(Id, Stage)>,
    logged: ChunkSet<(Id, Stage)>,
    entry_count: u32,
    /// The length of the log when each audit first arrived.
    audits: ChunkMap<OpId, u32>,
}

impl StepRule<Node> for Causes {
    fn note(&mut self, &Step { at, node, .. }: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(_, &Message::Assign { id, wait, .. }) => {
                let end = at + wait.nanos() / CLOCK_RATE_MAX;
                let earliest = self.assigned.entry((node, id)).or_insert(end);
                *earliest = end.min(*earliest);
            }
            Input::Message(_, &Message::Performed { id }) => _ = self.performed.insert((node, id)),
            Input::Message(_, &Message::Confirm { id }) => _ = self.reported.insert((id, Stage::Confirmed)),
            Input::Message(_, &Message::EscalationReceived { id }) => _ = self.reported.insert((id, Stage::EscalationReceived)),
            Input::Request(operation, Request::Schedule) => _ = self.reported.insert((operation.0, Stage::Scheduled)),
            Input::Request(operation, Request::Audit) if node == REGISTRY => {
                self.audits.entry(operation).or_insert(self.entry_count);
            }
            _ => {}
        }
    }

    fn check_record(&mut self, _: &Step<'_, Node>, record: &Record) -> Audited {
        let Record::Entry(Entry { id, event, .. }) = *record else { return Ok(()) };
        self.entry_count += 1;
        let stage = match event {
            Event::Scheduled { .. } => Stage::Scheduled,
            Event::Escalated => Stage::Escalated,
            Event::Confirmed => Stage::Confirmed,
            Event::EscalationReceived => Stage::EscalationReceived,
        };
        ensure!(self.logged.insert((id, stage)), "{event:?} for obligation {id} a second time");
        if stage == Stage::Escalated {
            ensure!(!self.logged.contains(&(id, Stage::Confirmed)), "an escalation of obligation {id}, which was confirmed");
        } else {
            ensure!(self.reported.contains(&(id, stage)), "{event:?} for obligation {id}, although no such message had arrived");
        }
        Ok(())
    }

    fn check_message(&mut self, &Step { at, node, .. }: &Step<'_, Node>, _: NodeId, message: &Message) -> Audited {
        match *message {
            Message::Perform { id } => {
                ensure!(self.assigned.get(&(node, id)).is_some_and(|end| *end <= at), "it has no assignment whose wait is over");
            }
            Message::Confirm { id } => ensure!(self.performed.contains(&(node, id)), "the recipient has not answered it"),
            _ => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, _: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Audited {
        if let (Response::History(head), Some(count)) = (reply.response, self.audits.get(&reply.operation)) {
            ensure!(head.length >= *count, "its log had {count} entries before the request");
        }
        Ok(())
    }
}
