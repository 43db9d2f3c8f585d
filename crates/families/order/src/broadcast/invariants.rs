//! What the messages of a broadcast promise to be on disk, and what a process must have heard or said before a step.

use super::message::{Envelope, Message, Record};
use super::node::Process;
use super::options::{Guarantee, Options};
use crate::MessageId;
use crate::request::Response;
use quorate::dense_map::DenseMap;
use quorate::invariants::{NeverFalls, require_quorum};
use quorate::prelude::*;

pub(super) const STEPS_JUSTIFIED: &str = "steps-justified";

pub(super) const CHECKS: &[ActionCheck<Process>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::invariant::<Justified>(
        STEPS_JUSTIFIED,
        "a process's message numbers and timestamps rise, and it counts a message as held by a majority or by all only on their word",
    ),
];

#[derive(Clone, Default)]
struct OnDisk {
    messages: DenseMap<MessageId, OpId>,
    delivered: DenseMap<OpId, ()>,
    timestamp: u64,
}

impl OnDisk {
    fn require(&self, id: MessageId) -> PromiseResult {
        require_durable(self.messages.contains_key(&id), format_args!("the message {id}"))
    }
}

impl DurableState<Process> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Broadcast(envelope) | Record::Received(envelope) => {
                self.messages.insert(envelope.id, envelope.operation);
                self.timestamp = self.timestamp.max(envelope.timestamp);
            }
            Record::Delivered(id) => {
                if let Some(operation) = self.messages.get(id) {
                    self.delivered.insert(*operation, ());
                }
            }
            Record::HeldByAll(_) | Record::LostDisk => {}
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match *message {
            // The receiver of a copy takes it for an acknowledgement.
            Message::Data(Envelope { id, .. })
            | Message::Relay(Envelope { id, .. })
            | Message::Retransmission(Envelope { id, .. })
            | Message::Ack(id) => self.require(id),
            Message::Clock { timestamp, .. } => {
                require_durable(self.timestamp >= timestamp, format_args!("the time {timestamp}"))
            }
            Message::RequestClock | Message::Heartbeat(_) | Message::LostDisk => Ok(()),
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Process>) -> PromiseResult {
        require_durable(*reply.response != Response::Done || self.delivered.contains_key(&reply.operation), "the delivery")
    }
}

#[derive(Default)]
struct Justified(ChunkMap<NodeId, Observed>);

#[derive(Default)]
struct Observed {
    /// The processes that have said that they hold each message, including this one. Kept only where a step relies on it.
    holders: DenseMap<MessageId, ChunkSet<NodeId>>,
    withdrawn: ChunkSet<NodeId>,
    /// By receiver: the number of the latest own message, and the timestamp that later ones must exceed.
    numbers: NeverFalls<NodeId, u32>,
    timestamps: NeverFalls<NodeId, u64>,
}

impl Invariant<Process> for Justified {
    fn note(&mut self, step: &Step<'_, Process>, input: &Input<'_, Process>) {
        let process = self.0.entry(step.node).or_default();
        let is_uniform = step.options.guarantee == Guarantee::Uniform;
        match *input {
            Input::Message(from, message) => match *message {
                Message::Data(Envelope { id, .. })
                | Message::Relay(Envelope { id, .. })
                | Message::Retransmission(Envelope { id, .. })
                | Message::Ack(id)
                    if is_uniform || id.origin == step.node =>
                {
                    process.holders.get_or_insert_with(id, || ChunkSet::from_iter([id.origin, step.node])).insert(from);
                }
                Message::LostDisk => _ = process.withdrawn.insert(from),
                _ => {}
            },
            Input::Restart { has_lost_records: true } => (process.numbers, process.timestamps) = Default::default(),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Process>, to: NodeId, message: &Message) -> Result<(), String> {
        // A liar can pass a message off as the process's own.
        if !step.byzantine.is_empty() {
            return Ok(());
        }
        let process = self.0.entry(step.node).or_default();
        match *message {
            Message::Data(Envelope { id, timestamp, .. }) => {
                process.numbers.check(to, id.number.saturating_sub(1), step.at, "the count of its earlier messages")?;
                process.numbers.raise(to, id.number, step.at);
                let announced = process.timestamps.highest(&to).copied().unwrap_or(0);
                if step.options.guarantee == Guarantee::Total && timestamp <= announced {
                    return Err(format!("it has promised timestamps above {announced}"));
                }
                process.timestamps.raise(to, timestamp, step.at);
                Ok(())
            }
            Message::Clock { timestamp, broadcast_count } => {
                process.numbers.check(to, broadcast_count, step.at, "the count of its messages")?;
                process.timestamps.check(to, timestamp, step.at, "its clock")
            }
            Message::Heartbeat(number @ 1..) if !process.withdrawn.contains(&to) => {
                let id = MessageId { origin: step.node, number };
                let is_holder = process.holders.get(&id).is_some_and(|holders| holders.contains(&to));
                if is_holder { Ok(()) } else { Err(format!("{to} has not acknowledged {id}")) }
            }
            _ => Ok(()),
        }
    }

    fn check_record(&mut self, step: &Step<'_, Process>, record: &Record) -> Result<(), String> {
        let needs_majority = step.options.guarantee == Guarantee::Uniform && step.nodes > 1 && step.byzantine.is_empty();
        let (Record::Delivered(id), true) = (record, needs_majority) else { return Ok(()) };
        let count = self.0.get(&step.node).and_then(|process| process.holders.get(id)).map_or(0, ChunkSet::len);
        require_quorum(count, majority(step.nodes) as usize, format_args!("word of {id}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_missing_until_its_record_is_durable() {
        let (id, mut disk) = (MessageId { origin: NodeId(0), number: 1 }, OnDisk::default());
        assert!(disk.require(id).is_err());
        let envelope = Envelope { id, operation: OpId(0), channel: 0, value: 1, timestamp: 0, vector_clock: Vec::new() };
        disk.add_record(&Record::Received(envelope));
        assert_eq!(disk.require(id), Ok(()));
    }
}
