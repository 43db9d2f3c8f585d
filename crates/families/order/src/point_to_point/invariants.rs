//! What messages and acknowledgements promise to be on disk, and the sender's window, on which deduplication relies.

use super::message::{Envelope, Message, Record};
use super::node::Node;
use super::options::Options;
use crate::request::Response;
use quorate::prelude::*;

pub(super) const WINDOW_KEPT: &str = "window-kept";

pub(super) const CHECKS: &[ActionCheck<Node>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::invariant::<Windows>(
        WINDOW_KEPT,
        "a sender that waits for acknowledgements stays within its window, and answers a client only after the acknowledgement",
    ),
];

/// A peer, and a sequence number on the link with it.
type Numbered = (NodeId, u32);

#[derive(Clone, Default)]
struct OnDisk {
    sent: ChunkSet<Numbered>,
    delivered: ChunkSet<Numbered>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Sent { to, envelope, .. } => _ = self.sent.insert((to, envelope.number)),
            Record::Delivered { envelope, .. } => _ = self.delivered.insert((envelope.id.origin, envelope.number)),
            Record::Acknowledged { .. } | Record::LostDisk => {}
        }
    }

    fn check_message(&self, options: &Options, _: NodeId, to: NodeId, message: &Message) -> PromiseResult {
        match *message {
            Message::Data(Envelope { number, .. }) | Message::Retransmission(Envelope { number, .. }) => {
                require_durable(!options.uses_acks() || self.sent.contains(&(to, number)), "the message")
            }
            Message::Ack(number) => {
                // A number below the window counts as delivered.
                let first_beyond = number.saturating_add(options.window_size);
                let is_below_window = || self.delivered.range((to, first_beyond)..=(to, u32::MAX)).next().is_some();
                require_durable(self.delivered.contains(&(to, number)) || is_below_window(), "the delivery")
            }
        }
    }
}

#[derive(Default)]
struct Windows {
    /// By sender.
    acknowledged: ChunkSet<(NodeId, Numbered)>,
    message_by_operation: ChunkMap<(NodeId, OpId), Numbered>,
}

impl Windows {
    fn require_acknowledged(&self, sender: NodeId, (to, number): Numbered) -> Result<(), String> {
        if number == 0 || self.acknowledged.contains(&(sender, (to, number))) {
            return Ok(());
        }
        Err(format!("{to} has not acknowledged number {number}"))
    }
}

impl Invariant<Node> for Windows {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(from, &Message::Ack(number)) => _ = self.acknowledged.insert((step.node, (from, number))),
            Input::Durable(&Record::Sent { operation, to, envelope }) => {
                self.message_by_operation.insert((step.node, operation), (to, envelope.number));
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let (Message::Data(envelope) | Message::Retransmission(envelope)) = message else { return Ok(()) };
        self.require_acknowledged(step.node, (to, envelope.number.saturating_sub(step.options.window_size)))
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        // An acknowledgement can precede the record if it is a lie, or if the sender has lost records and reuses the number.
        match self.message_by_operation.get(&(step.node, reply.operation)) {
            Some(message) if *reply.response == Response::Done => self.require_acknowledged(step.node, *message),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::options::Guarantee;
    use super::*;

    #[test]
    fn an_acknowledgement_needs_a_delivery_and_a_sender_needs_the_acknowledgement() {
        let options = Options {
            guarantee: Guarantee::ExactlyOnce,
            resend_interval: 1,
            window_size: 2,
            dedup_retention: 1,
            adaptive_resend: false,
            mistake: None,
        };
        let (sender, receiver) = (NodeId(0), NodeId(1));
        let mut disk = OnDisk::default();
        let envelope = Envelope { id: UpdateId { origin: sender, number: 1 }, number: 3, value: 0 };
        disk.add_record(&Record::Delivered { envelope, at_ns: 0 });
        let holds = [1, 2, 3].map(|number| disk.check_message(&options, receiver, sender, &Message::Ack(number)).is_ok());
        assert_eq!(holds, [true, false, true]);

        let windows = Windows { acknowledged: ChunkSet::from([(sender, (receiver, 1))]), ..Windows::default() };
        assert_eq!([1, 2].map(|number| windows.require_acknowledged(sender, (receiver, number)).is_ok()), [true, false]);
    }
}
