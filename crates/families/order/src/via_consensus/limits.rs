//! What the broadcast layer may add to the cost of Raft. The protocol `raft` has the checks of Raft itself.

use super::fact::Fact;
use super::message::Timer;
use super::message::{Message, Record};
use super::node::Process;
use super::options::Options;
use crate::limits::{self, Judge, Limits, PerNode};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Process> = CostChecks::of::<PerNode<Observed>>(&[
    (Cost::Messages, "besides Raft's messages, one proposal per broadcast, and no repeat after its delivery"),
    limits::BYTES,
    (Cost::Syncs, "besides Raft's records, one per broadcast and one per delivery; Raft and the broadcast each use group commit"),
    limits::RETRIES,
    limits::WAITS,
]);

const ENVELOPE_BYTES: usize = 20;

#[derive(Default)]
struct Observed {
    writes_in_progress: u32,
    leader: Option<NodeId>,
    /// A proposal to another leader need not wait for a round trip.
    leader_count: u32,
}

impl Limits<Process> for Observed {
    const OWNS_DISK: bool = false;

    fn period(options: &Options, timer: Timer) -> Option<(Nanos, &'static str)> {
        (timer == Timer::Retry).then_some((options.retry_interval, "retry"))
    }

    fn observe(&mut self, step: &Step<'_, Process>, event: CostEvent<'_, Process>, judge: &mut Judge<'_>) {
        let me = step.node;
        match event {
            CostEvent::Sent(to, message @ (Message::Propose(envelope) | Message::ProposeRetry(envelope))) => {
                judge.size(message, ENVELOPE_BYTES);
                judge.require(Cost::Messages, envelope.id.origin == me, "only the origin proposes a message");
                self.leader_count += u32::from(self.leader.replace(to) != Some(to));
                let proposal = (self.leader_count, u64::from(envelope.id.number));
                judge.per_step(1, me, "proposals", envelope.id);
                if matches!(message, Message::Propose(_)) {
                    judge.once(me, "proposals", envelope.id);
                    judge.open(me, "proposals", proposal);
                } else {
                    judge.repeat_at_tick(step.options.retry_interval, me, "proposals", proposal);
                }
            }
            CostEvent::Fact(Fact::Delivered { id, .. }) if id.origin == me => {
                judge.close(me, "proposals", (self.leader_count, u64::from(id.number)))
            }
            CostEvent::Appended(record) => {
                judge.allow(me, "forced writes", ());
                match record {
                    Record::Broadcast(envelope) => judge.records(1, "records of the broadcast", envelope.value),
                    Record::Delivered(envelope) => judge.records(1, "records of the delivery", envelope.id),
                    Record::Raft(_) | Record::LostDisk => return,
                }
                judge.size(record, ENVELOPE_BYTES);
            }
            CostEvent::Sync => {
                self.writes_in_progress += 1;
                judge.records(0, "forced writes", ());
                // Each layer awaits one write, and may have another in the queue whose records the other layer has forced.
                judge.require(Cost::Syncs, self.writes_in_progress <= 4, "four others are in progress");
            }
            CostEvent::Synced => self.writes_in_progress = self.writes_in_progress.saturating_sub(1),
            _ => {}
        }
    }
}
