//! The invariants of `saga`. A message leaves only when its sender's log is durable, so each cause is on a disk before its effect.

use super::actor::SagaNode;
use super::message::{Change, Record, SagaStep};
use super::options::{Coordination, Settings};
use super::progress::{Phase, Progress, Verb};
use super::steps::{Action, Found};
use crate::log_audit::{Audited, ensure};
use crate::step_rule::{StepRule, Trusting};
use quorate::invariants::{Reply, Step};
use quorate::prelude::*;

pub(super) const STEPS_IN_ORDER: ActionCheck<SagaNode> = ActionCheck::invariant::<Trusting<Order>>(
    "steps-in-order",
    "a saga executes its steps in order and once, turns back only after a refusal or a permitted timeout, compensates in reverse order, and unlocks only when it is complete",
);
pub(super) const SERVICES_TRUE: ActionCheck<SagaNode> = ActionCheck::invariant::<Trusting<Services>>(
    "services-true",
    "a service respects semantic locks and refuses only for a reason, and each read returns a value that its key had during the saga",
);

#[derive(Default)]
struct Order {
    last_changes: ChunkMap<(OpId, u32), Change>,
    executed: ChunkSet<(OpId, u32)>,
    /// The phases that each saga has entered, and those that it has left. `None` stands for the client's request.
    entered: ChunkSet<(OpId, Phase)>,
    left: ChunkSet<(OpId, Option<Phase>)>,
}

impl StepRule<SagaNode> for Order {
    fn check_record(&mut self, step: &Step<'_, SagaNode>, record: &Record) -> Audited {
        match record {
            Record::Local(target, change) => self.check_change(*target, *change),
            Record::Advanced { after, progress } => self.check_advance(step.options, *after, progress),
            Record::Acknowledged(..) => Ok(()),
        }
    }
}

impl Order {
    fn check_change(&mut self, SagaStep { saga, index, step }: SagaStep, change: Change) -> Audited {
        let before = self.last_changes.insert((saga, index), change);
        if change == Change::Executed {
            self.executed.insert((saga, index));
        }
        let (required, phase) = match change {
            Change::Executed | Change::Refused => (None, Phase::Step(Verb::Execute, index)),
            Change::Tombstone => (None, Phase::Step(Verb::Compensate, index)),
            Change::Compensated => (Some(Change::Executed), Phase::Step(Verb::Compensate, index)),
            Change::Unlocked => (Some(Change::Executed), Phase::Completed),
        };
        let id = saga.0;
        ensure!(before == required, "{change:?} for the {step} of saga {id}, whose last change was {before:?}");
        ensure!(self.entered.contains(&(saga, phase)), "{change:?} for the {step} of saga {id}, which had not reached {phase:?}");
        Ok(())
    }

    fn check_advance(&mut self, options: &Settings, after: Option<Phase>, progress: &Progress) -> Audited {
        let (saga, id, phase) = (progress.saga, progress.saga.0, progress.phase);
        self.entered.insert((saga, phase));
        ensure!(self.left.insert((saga, after)), "for the second time that saga {id} has left {after:?}");
        let is_due = match after {
            None => phase == Phase::Step(Verb::Execute, 0),
            Some(Phase::Step(verb, index)) => self.may_follow(options, verb, index, progress),
            Some(end) => phase == end,
        };
        ensure!(is_due, "that saga {id} goes from {after:?} to {phase:?}, which the outcome of that step does not allow");
        Ok(())
    }

    fn may_follow(&self, options: &Settings, verb: Verb, index: u32, Progress { saga, phase, steps, .. }: &Progress) -> bool {
        let (count, last_change) = (index as usize + 1, self.last_changes.get(&(*saga, index)).copied());
        let undoes_first = |count: usize| {
            let last = steps.iter().take(count).rposition(|step| options.semantic_locks || step.is_update());
            *phase == last.map_or(Phase::Compensated, |last| Phase::Step(Verb::Compensate, last as u32))
        };
        if verb != Verb::Execute {
            return last_change.is_some_and(|change| change != Change::Executed) && undoes_first(count - 1);
        }
        let next = if count == steps.len() { Phase::Completed } else { Phase::Step(Verb::Execute, index + 1) };
        let has_timeouts = options.coordination == Coordination::Orchestration && options.step_attempts > 0;
        let is_credit = steps.get(index as usize).is_some_and(|step| step.amount() > 0);
        *phase == next && self.executed.contains(&(*saga, index))
            || last_change == Some(Change::Refused) && undoes_first(count - 1)
            || has_timeouts && !is_credit && undoes_first(count)
    }
}

/// A key's *total* is what its account has gained, or the wrapping sum of its list.
#[derive(Default)]
struct Services {
    change_count: u64,
    totals: ChunkMap<u32, i64>,
    /// By key and total: the number of the last change that replaced it.
    replaced_by: ChunkMap<(u32, i64), u64>,
    /// By saga and index: the key and the number of each executed read.
    reads: ChunkMap<(OpId, u32), (u32, u64)>,
    /// By key, whether the lock is exclusive, saga and index.
    locks: ChunkSet<(u32, bool, OpId, u32)>,
}

impl Services {
    fn conflicting_holder(&self, SagaStep { saga, step, .. }: SagaStep) -> Option<OpId> {
        let conflicting = (step.key, !step.is_update(), OpId(0), 0)..=(step.key, true, OpId(u32::MAX), u32::MAX);
        self.locks.range(conflicting).map(|(_, _, holder, _)| *holder).find(|holder| *holder != saga)
    }

    fn total(&self, key: u32) -> i64 {
        self.totals.get(&key).copied().unwrap_or(0)
    }

    fn add(&mut self, key: u32, amount: i64) {
        let total = self.total(key);
        self.replaced_by.insert((key, total), self.change_count);
        self.totals.insert(key, total.wrapping_add(amount));
    }
}

impl StepRule<SagaNode> for Services {
    fn check_record(&mut self, &Step { options, .. }: &Step<'_, SagaNode>, record: &Record) -> Audited {
        let Record::Local(target @ SagaStep { saga, index, step }, change) = *record else { return Ok(()) };
        let (holder, lock) = (self.conflicting_holder(target), (step.key, step.is_update(), saga, index));
        let amount = if let Action::Append(value) = step.action { value as i64 } else { step.amount() };
        self.change_count += 1;
        self.locks.remove(&lock);
        match change {
            Change::Executed => {
                self.locks.extend(options.semantic_locks.then_some(lock));
                self.reads.extend((!step.is_update()).then_some(((saga, index), (step.key, self.change_count))));
                self.add(step.key, amount);
                if let Some(holder) = holder {
                    return Err(format!("the {step} of saga {}, while saga {} locked that key", saga.0, holder.0));
                }
            }
            Change::Compensated => self.add(step.key, -amount),
            Change::Refused => {
                let overdraws = amount < 0 && options.balance as i64 + self.total(step.key) + amount < 0;
                let may_decline = step.is_update() && options.refusal_probability > 0.0;
                ensure!(
                    overdraws || may_decline || holder.is_some(),
                    "a refusal of the {step} of saga {} without a reason",
                    saga.0
                );
            }
            Change::Tombstone | Change::Unlocked => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, SagaNode>, reply: &Reply<'_, SagaNode>) -> Audited {
        let (reads, results) = (|| self.reads.range((reply.operation, 0)..=(reply.operation, u32::MAX)), &reply.response.0);
        ensure!(reads().count() == results.len(), "the saga has executed {} reads", reads().count());
        for ((_, &(key, number)), found) in reads().zip(results) {
            let total = match found {
                Found::Balance(balance) => balance - step.options.balance as i64,
                Found::List(values) => values.iter().fold(0, |sum: i64, value| sum.wrapping_add(*value as i64)),
            };
            let was_held =
                total == self.total(key) || self.replaced_by.get(&(key, total)).is_some_and(|change| *change >= number);
            ensure!(was_held, "key {key} has not had {found:?} since the saga read it");
        }
        Ok(())
    }
}
