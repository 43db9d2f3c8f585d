//! The check `lemmas` of ISIS. Records become durable in order, so the disk shows what a process knew when it chose a number.
//!
//! | a process that | must have |
//! |---|---|
//! | stores a proposal | proposed and seen agreed only lower numbers |
//! | stores the agreed number of its own message | the proposals of all processes, of which this is the highest |
//! | stores that of another message | been told this number by the sender |
//! | delivers a message | its agreed number, and no undelivered message with a lower one |

use super::message::{Fact, Message, Priority, Record};
use super::node::Process;
use crate::MessageId;
use quorate::invariants::{PerNode, require, require_quorum};
use quorate::prelude::*;

pub(super) const CHECK: ActionCheck<Process> = ActionCheck::invariant::<PerNode<Lemmas>>(
    "lemmas",
    "proposals rise, an agreed number is the highest of all proposals, and a process delivers only the agreed head of its queue",
);

#[derive(Default)]
struct Lemmas {
    highest_number: u64,
    undelivered: ChunkMap<MessageId, Undelivered>,
    queue: ChunkSet<(Priority, MessageId)>,
}

struct Undelivered {
    /// Its place in the queue.
    priority: Priority,
    is_agreed: bool,
    /// At the sender, the proposals of the others. Elsewhere, the numbers that the sender has announced.
    received: ChunkSet<Priority>,
}

impl Invariant<Process> for Lemmas {
    fn note(&mut self, _: &Step<'_, Process>, input: &Input<'_, Process>) {
        let (id, priority) = match *input {
            Input::Message(by, &Message::Propose { id, number, .. }) => (id, Priority { number, by }),
            Input::Message(_, &Message::Agreed { id, priority }) => (id, priority),
            _ => return,
        };
        if let Some(message) = self.undelivered.get_mut(&id) {
            message.received.insert(priority);
        }
    }

    fn check_record(&mut self, step: &Step<'_, Process>, record: &Record) -> Result<(), String> {
        match *record {
            Record::Proposed { envelope, number } => self.check_proposal(envelope.id, Priority { number, by: step.node }),
            Record::Agreed { id, priority } => self.check_agreement(step, id, priority),
            Record::LostDisk => Ok(()),
        }
    }

    fn check_fact(&mut self, _: &Step<'_, Process>, fact: &Fact) -> Result<(), String> {
        let (Fact::Delivered(id) | Fact::RecoveredDelivery(id)) = *fact else { return Ok(()) };
        // A restart repeats the earlier deliveries.
        let Some(message) = self.undelivered.remove(&id) else { return Ok(()) };
        self.queue.remove(&(message.priority, id));
        require(message.is_agreed, "its number is not agreed")?;
        let earlier = self.queue.first().filter(|(priority, _)| *priority < message.priority);
        earlier.map_or(Ok(()), |(priority, other)| Err(format!("{other} waits with the lower number {priority}")))
    }
}

impl Lemmas {
    fn check_proposal(&mut self, id: MessageId, priority: Priority) -> Result<(), String> {
        let highest = self.highest_number;
        self.highest_number = highest.max(priority.number);
        self.undelivered.insert(id, Undelivered { priority, is_agreed: false, received: ChunkSet::new() });
        self.queue.insert((priority, id));
        require(priority.number > highest, format_args!("it has proposed the number {highest}, or seen it agreed"))
    }

    fn check_agreement(&mut self, step: &Step<'_, Process>, id: MessageId, agreed: Priority) -> Result<(), String> {
        self.highest_number = self.highest_number.max(agreed.number);
        let Some(message) = self.undelivered.get_mut(&id) else { return Err("that message does not wait".to_string()) };
        let own = std::mem::replace(&mut message.priority, agreed);
        message.is_agreed = true;
        self.queue.remove(&(own, id));
        self.queue.insert((agreed, id));
        if id.origin != step.node {
            return require(message.received.contains(&agreed), "the sender has not announced this number");
        }
        let proposers = ChunkSet::from_iter(message.received.iter().map(|proposal| proposal.by));
        require_quorum(proposers.len() + 1, step.nodes as usize, "a proposal")?;
        let highest = message.received.last().map_or(own, |other| own.max(*other));
        require(agreed == highest, format_args!("the highest proposal is {highest}"))
    }
}
