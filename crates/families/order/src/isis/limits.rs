//! What ISIS may cost: three messages between the sender and each other process, and two records at each process.

use super::message::{Message, Record, Resend};
use super::node::Process;
use super::options::Options;
use crate::MessageId;
use crate::limits::{BYTES, Judge, Limits, PerNode, RETRIES, WAITS, starts_handler};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Process> = CostChecks::of::<PerNode<IsisLimits>>(&[
    (Cost::Messages, "a message or proposal is repeated only until it is answered, and each copy gets one answer"),
    BYTES,
    (Cost::Syncs, "a process logs one proposal and one agreed number for each message, with group commit"),
    RETRIES,
    WAITS,
]);

const COPIES: &str = "copies of that message";
const PROPOSALS: &str = "proposals";
const AGREED_NUMBERS: &str = "agreed numbers";

#[derive(Default)]
struct IsisLimits {
    is_in_tick: bool,
}

impl IsisLimits {
    fn judge_request(&self, options: &Options, to: NodeId, what: &'static str, id: MessageId, judge: &mut Judge<'_>) {
        if self.is_in_tick {
            return judge.repeat(options.resend_interval, to, what, id);
        }
        // A proposal answers a copy of the message, except after a restart.
        judge.at_most(u64::from(what == COPIES || judge.has_restarted()), to, what, id);
        judge.open(to, what, id);
    }
}

impl Limits<Process> for IsisLimits {
    fn period(options: &Options, _: Resend) -> Option<(Nanos, &'static str)> {
        Some((options.resend_interval, "resend"))
    }

    fn observe(&mut self, step: &Step<'_, Process>, event: CostEvent<'_, Process>, judge: &mut Judge<'_>) {
        if starts_handler(event) {
            self.is_in_tick = matches!(event, CostEvent::Timer(_));
        }
        match event {
            CostEvent::Received(from, Message::Data(envelope)) => judge.allow(from, PROPOSALS, envelope.id),
            CostEvent::Received(from, Message::Propose { id, .. }) => {
                judge.close(from, COPIES, *id);
                judge.allow(from, AGREED_NUMBERS, *id);
            }
            CostEvent::Received(from, Message::Agreed { id, .. }) => judge.close(from, PROPOSALS, *id),
            CostEvent::Sent(to, message @ Message::Data(envelope)) => {
                judge.size(message, 24);
                self.judge_request(step.options, to, COPIES, envelope.id, judge);
            }
            CostEvent::Sent(to, message @ Message::Propose { id, .. }) => {
                judge.size(message, 16);
                self.judge_request(step.options, to, PROPOSALS, *id, judge);
            }
            CostEvent::Sent(to, message @ Message::Agreed { id, .. }) => {
                judge.size(message, 20);
                judge.spend(to, AGREED_NUMBERS, *id);
            }
            CostEvent::Appended(Record::Proposed { envelope, .. }) => judge.records(1, PROPOSALS, envelope.id),
            CostEvent::Appended(Record::Agreed { id, .. }) => judge.records(1, AGREED_NUMBERS, *id),
            _ => {}
        }
    }
}
