//! What anti-entropy may cost (Demers et al. 1987, §1.3), and planted mistakes that only waste.

use super::actor::Replica;
use super::message::Message;
use super::options::{Mode, Partners};
use crate::costs::{Allowance, Neighbours, RoundAudit};
use quorate::costs::{ForcedWrites, at_most};
use quorate::objects::register::Request;
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Replica> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "an exchange takes one message of the kind that `mode` selects, and one reply to a pull; an empty state is not pushed",
    ),
    (Cost::Bytes, "a message has 6 bytes, and 28 for each key of the state"),
    (Cost::Syncs, "only a client's write is logged and forced, once; with group commit, all waiting writes share a forced write"),
    (Cost::Idle, "a replica contacts at most `fanout` distinct peers, once per `interval`"),
    (Cost::Waits, "a round begins at most `interval` after the last"),
]);

#[derive(Default)]
struct Model {
    rounds: RoundAudit,
    neighbours: Neighbours,
    replies: Allowance<NodeId>,
    forced_writes: ForcedWrites,
    /// By node: the writes that have arrived and are not logged yet.
    waiting_counts: ChunkMap<NodeId, u64>,
}

impl Model {
    fn judge_message(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Message, audit: &mut Audit) {
        let rounds = &step.options.rounds;
        let result = match (message, rounds.mode) {
            (Message::PullReply(_), Mode::Pull) | (Message::PushPullReply(_), Mode::PushPull) => {
                self.replies.spend(&to, "it owes no reply")
            }
            (Message::Push(Some(_)), Mode::Push) | (Message::Pull, Mode::Pull) | (Message::PushPull(_), Mode::PushPull) => {
                self.rounds.judge_contact(step, to, rounds.fanout, rounds.interval, audit);
                if rounds.partners == Partners::Neighbours { self.neighbours.check(step, to) } else { Ok(()) }
            }
            _ => Err("its `mode` needs no such message".to_string()),
        };
        audit.judge(Cost::Messages, result);
        let key_count = match message {
            Message::Push(state) | Message::PullReply(state) | Message::PushPull(state) | Message::PushPullReply(state) => {
                state.as_ref().map_or(0, |state| state.entries().count() as u64)
            }
            Message::Pull => 0,
        };
        audit.judge(Cost::Bytes, at_most(message.wire_len(), 6 + 28 * key_count, "bytes"));
    }
}

impl CostModel<Replica> for Model {
    fn observe(&mut self, step: &Step<'_, Replica>, event: CostEvent<'_, Replica>, audit: &mut Audit) {
        self.rounds.observe(step, event, step.options.rounds.interval, audit);
        self.replies.observe(event);
        // Even without group commit, a replica forces one write at a time.
        self.forced_writes.observe(step, event, true, audit);
        let waiting_count = self.waiting_counts.entry(step.node).or_default();
        match event {
            CostEvent::Received(from, Message::Pull | Message::PushPull(_)) => self.replies.grant(from),
            CostEvent::Sent(to, message) => self.judge_message(step, to, message, audit),
            CostEvent::Request(_, Request::Write(..)) => *waiting_count += 1,
            CostEvent::Appended(_) => match waiting_count.checked_sub(1) {
                Some(rest) => *waiting_count = rest,
                None => audit.judge(Cost::Syncs, Err("no client's write is waiting".to_string())),
            },
            CostEvent::Sync if step.options.group_commit => {
                audit.judge(Cost::Syncs, at_most(*waiting_count, 0, "waiting writes that group commit leaves out"));
            }
            CostEvent::Restart => *waiting_count = 0,
            _ => {}
        }
    }
}
