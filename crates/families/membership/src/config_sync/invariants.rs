//! Each step of a change or a rotation rests on the answers to the step before.

use super::keys::Keyring;
use super::messages::{Message, Request};
use super::{Member, STORE};
use crate::timing::at_least;
use quorate::invariants::{Age, Input, NeverFalls, Reply, Step, Unique};
use quorate::prelude::*;

pub(super) const STEPS_CONFIRMED: &str = "steps-confirmed";
pub(super) const CHECK: ActionCheck<Member> = ActionCheck::invariant::<Steps>(
    STEPS_CONFIRMED,
    "each change has one plan, which is active before the change is answered or cleans up; only stale callers are refused; a \
     rotation waits for all members and for key-grace",
);

#[derive(Default)]
struct Steps {
    has_lost_records: bool,
    plans: Unique<OpId, u32>,
    operations: Unique<u32, OpId>,
    /// The highest plan that the store has called active.
    applied: u32,
    /// By member and caller: the epochs of the unanswered calls, oldest first.
    calls: ChunkMap<(NodeId, NodeId), Vec<u32>>,
    /// The keyring that each member has acknowledged to the store, and when the last of them changed.
    acknowledged: NeverFalls<NodeId, Keyring>,
    last_acknowledgement: Age<()>,
    distributed: Keyring,
}

impl Steps {
    /// A member answers in order, but skips the calls that it cannot decrypt.
    fn take_call(&mut self, pair: (NodeId, NodeId), fits: impl Fn(u32) -> bool) -> bool {
        let mut epochs = self.calls.remove(&pair).unwrap_or_default();
        let Some(position) = epochs.iter().position(|epoch| fits(*epoch)) else { return false };
        epochs.drain(..=position);
        if !epochs.is_empty() {
            self.calls.insert(pair, epochs);
        }
        true
    }

    fn check_rotation(&mut self, step: &Step<'_, Member>, keys: Keyring) -> Result<(), String> {
        let previous = std::mem::replace(&mut self.distributed, keys);
        for member in (0..step.nodes).map(NodeId) {
            let theirs = self.acknowledged.highest(&member).copied().unwrap_or_default();
            if theirs.newest < keys.primary || theirs.primary < keys.oldest {
                return Err(format!("{member} has acknowledged only {theirs:?}"));
            }
        }
        let grace = if keys.oldest > previous.oldest { at_least(step.options.key_grace) } else { 0 };
        self.last_acknowledgement.check_at_least(&(), step.at, grace, "the last member's switch to the new key")
    }

    fn promises_nothing(&self, step: &Step<'_, Member>) -> bool {
        self.has_lost_records || !step.byzantine.is_empty()
    }
}

impl Invariant<Member> for Steps {
    fn note(&mut self, step: &Step<'_, Member>, input: &Input<'_, Member>) {
        match *input {
            Input::Restart { has_lost_records } => self.has_lost_records |= has_lost_records,
            Input::Message(from, &Message::Call { epoch, .. }) => self.calls.entry((step.node, from)).or_default().push(epoch),
            Input::Message(from, &Message::KeysSet { keys, .. }) if Some(&keys) > self.acknowledged.highest(&from) => {
                self.acknowledged.raise(from, keys, step.at);
                self.last_acknowledgement.renew((), step.at);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Member>, to: NodeId, message: &Message) -> Result<(), String> {
        let flaw = match *message {
            _ if self.promises_nothing(step) => return Ok(()),
            Message::Planned { plan, operation, .. } => {
                self.plans.check(operation, plan, STORE, step.at, "the plan of that operation")?;
                return self.operations.check(plan, operation, STORE, step.at, "the operation of that plan");
            }
            Message::SetKeys { keys, .. } if keys > self.distributed => return self.check_rotation(step, keys),
            Message::Apply { plan, operation, .. } if self.plans.get(&operation) != Some(&plan) => {
                "the store has not given that plan to that operation"
            }
            Message::Applied { plan, epoch, .. } if plan > epoch => "that plan is not active",
            Message::Applied { plan, .. } => {
                self.applied = self.applied.max(plan);
                return Ok(());
            }
            Message::CleanUp { below, .. } if below.saturating_add(step.options.plans_kept) > self.applied + 1 => {
                "that leaves fewer than plans-kept plans up to the active one"
            }
            Message::Served { epoch, caller_epoch, .. } if caller_epoch > epoch => "it has not adopted the caller's epoch",
            Message::Served { caller_epoch, .. } if !self.take_call((step.node, to), |called| called == caller_epoch) => {
                "no call of that epoch awaits its answer"
            }
            Message::Refused { epoch, .. } if !self.take_call((step.node, to), |called| called < epoch) => {
                "no call of an older epoch awaits its answer"
            }
            _ => return Ok(()),
        };
        Err(flaw.to_string())
    }

    fn check_reply(&mut self, step: &Step<'_, Member>, reply: &Reply<'_, Member>) -> Result<(), String> {
        let is_active = self.plans.get(&reply.operation).is_some_and(|plan| *plan <= reply.response.0);
        if is_active || *reply.request == Request::ReadEpoch || self.promises_nothing(step) {
            return Ok(());
        }
        Err("that epoch does not include the operation's plan".to_string())
    }
}
