//! What point-to-point delivery may cost (Cachin, Guerraoui and Rodrigues 2011, §2.4).

use super::message::Resend;
use super::message::{Message, Record};
use super::node::Node;
use super::options::Options;
use crate::limits::{self, Judge, Limits, PerNode};
use crate::request::Request;
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Node> = CostChecks::of::<PerNode<Observed>>(&[
    (Cost::Messages, "one letter per request, at most one acknowledgement per copy, and no copy after the acknowledgement"),
    limits::BYTES,
    (Cost::Syncs, "one forced record at the sender and one per delivery, with group commit; none with fire and forget"),
    limits::RETRIES,
    limits::WAITS,
]);

const ENVELOPE_BYTES: usize = 20;

#[derive(Default)]
struct Observed;

impl Limits<Node> for Observed {
    fn period(options: &Options, _: Resend) -> Option<(Nanos, &'static str)> {
        Some((options.resend_interval, "resend"))
    }

    fn needs_sync(record: &Record) -> bool {
        !matches!(record, Record::Acknowledged { .. })
    }

    fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, judge: &mut Judge<'_>) {
        let options = step.options;
        match event {
            CostEvent::Request(_, Request::Broadcast { .. }) => judge.allow(step.node, "letters", ()),
            CostEvent::Received(from, &Message::Ack(number)) => judge.close(from, "copies", u64::from(number)),
            CostEvent::Received(from, Message::Data(envelope) | Message::Retransmission(envelope)) if options.uses_acks() => {
                judge.allow(from, "acknowledgements", u64::from(envelope.number));
                judge.allow(step.node, "records of the delivery", envelope.id);
            }
            CostEvent::Sent(to, message) => {
                judge.size(message, if matches!(message, Message::Ack(_)) { 4 } else { ENVELOPE_BYTES });
                match *message {
                    Message::Data(envelope) => {
                        judge.spend(step.node, "letters", ());
                        judge.once(step.node, "first transmissions", envelope.id);
                        judge.open(to, "copies", u64::from(envelope.number));
                    }
                    Message::Retransmission(envelope) => {
                        judge.by_second_tick(options.resend_interval, to, "copies", u64::from(envelope.number));
                        judge.repeat(options.resend_interval, to, "copies", u64::from(envelope.number))
                    }
                    Message::Ack(number) => judge.spend(to, "acknowledgements", u64::from(number)),
                }
            }
            CostEvent::Appended(record) => {
                judge.size(record, if Self::needs_sync(record) { 8 + ENVELOPE_BYTES } else { 8 });
                judge.shares_sync();
                let limit = u64::from(options.uses_acks());
                match *record {
                    Record::Sent { operation, .. } => judge.records(limit, "records of the request", u64::from(operation.0)),
                    Record::Delivered { envelope, .. } => judge.records(0, "records of the delivery", envelope.id),
                    Record::Acknowledged { receiver, number } => {
                        judge.records(limit, "such records", (receiver, u64::from(number)))
                    }
                    Record::LostDisk => {}
                }
            }
            _ => {}
        }
    }
}
