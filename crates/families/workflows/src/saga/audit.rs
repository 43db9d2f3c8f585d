//! Reconstructs from the disks what each saga did, and compares that with what its client asked for and was told.

use super::actor::SagaNode;
use super::message::{Change, Record, SagaStep};
use super::progress::Phase;
use super::steps::{Action, Step, Steps};
use crate::service::verdicts::{first_down, unfinished};
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;

#[derive(Clone, Default)]
pub(super) struct Saga {
    pub has_begun: bool,
    /// The phase in which the saga's home has ended it.
    pub end: Option<Phase>,
    pub compensation_count: u64,
    /// The updates that were executed and not compensated.
    in_effect: Vec<Step>,
    /// An update that was compensated while it was not in effect.
    overcompensated: Option<Step>,
}

pub(super) struct Audit<'a> {
    run: &'a RunView<'a, SagaNode>,
    /// Indexed by operation.
    pub sagas: Vec<Saga>,
    pub overdraft: Option<String>,
    balances: ChunkMap<u32, i64>,
}

impl<'a> Audit<'a> {
    pub(super) fn new(run: &'a RunView<'a, SagaNode>) -> Audit<'a> {
        let sagas = vec![Saga::default(); run.client_calls.len()];
        let mut audit = Audit { run, sagas, overdraft: None, balances: ChunkMap::new() };
        for (node, record) in &run.monitor.records {
            match record {
                Record::Local(target, change) if target.step.is_update() => audit.add_change(*target, *change),
                Record::Advanced { progress, .. } => {
                    let saga = &mut audit.sagas[progress.saga.index()];
                    saga.has_begun = true;
                    if progress.has_ended() && progress.next_node(run.options) == *node {
                        saga.end = Some(progress.phase);
                    }
                }
                _ => {}
            }
        }
        audit
    }

    fn add_change(&mut self, SagaStep { saga: id, step, .. }: SagaStep, change: Change) {
        let saga = &mut self.sagas[id.index()];
        let balance = self.balances.entry(step.key).or_insert(self.run.options.balance as i64);
        saga.has_begun = true;
        let verb = match change {
            Change::Executed => {
                *balance += step.amount();
                saga.in_effect.push(step);
                "commits"
            }
            Change::Compensated => {
                *balance -= step.amount();
                saga.compensation_count += 1;
                match saga.in_effect.iter().rposition(|executed| *executed == step) {
                    Some(position) => _ = saga.in_effect.remove(position),
                    None => saga.overcompensated = Some(step),
                }
                "undoes"
            }
            _ => return,
        };
        if *balance < 0 && self.overdraft.is_none() {
            self.overdraft = Some(format!("account {} falls to {balance} when saga {} {verb} its {step}", step.key, id.0));
        }
    }

    /// The local transactions of all services.
    pub(super) fn changes(&self) -> impl Iterator<Item = (SagaStep, Change)> {
        self.run.monitor.records.iter().filter_map(|(_, record)| match record {
            Record::Local(target, change) => Some((*target, *change)),
            _ => None,
        })
    }

    pub(super) fn unfinished_sagas(&self) -> impl Iterator<Item = usize> {
        (0..self.sagas.len()).filter(|id| self.sagas[*id].has_begun && self.sagas[*id].end.is_none())
    }

    pub(super) fn judge_atomicity(&self) -> Finding {
        let broken = self.sagas.iter().enumerate().find_map(|(id, saga)| {
            let is_complete = saga.end? == Phase::Completed;
            self.find_mismatch(id, is_complete, if is_complete { "completed" } else { "was aborted" })
        });
        if let Some(evidence) = broken.or_else(|| self.find_leftover_value()) {
            return Finding::violated(evidence);
        }
        let open = self.unfinished_sagas().map(|id| (id, format!("has not ended, with {}", self.describe_effects(id))));
        let locks = self.run.live().flat_map(|(_, node)| node.store.locks.keys());
        let stuck = open.chain(locks.map(|(key, saga, _)| (saga.index(), format!("still locks key {key}"))));
        match stuck.min_by_key(|(id, _)| self.needed_down_node(*id).is_some()) {
            Some((id, state)) => unfinished(format!("{} {state}", self.describe(id)), self.needed_down_node(id)),
            None => Finding::default(),
        }
    }

    pub(super) fn judge_answers(&self, operations: &[OperationOutcome]) -> Finding {
        operations
            .iter()
            .enumerate()
            .find_map(|(id, operation)| match operation.status {
                OperationStatus::Ok => self.find_mismatch(id, true, "was confirmed"),
                OperationStatus::Refused => self.find_mismatch(id, false, "was refused"),
                _ => None,
            })
            .into_finding()
    }

    /// Sums the balances in the services' memory. While a service is down or waits for its disk, it sums those on the disks.
    pub(super) fn judge_money(&self) -> Finding {
        let in_transit: i64 = self.unfinished_sagas().flat_map(|id| &self.sagas[id].in_effect).map(|step| -step.amount()).sum();
        let gain: i64 = if self.run.replicas.iter().all(|node| node.as_ref().is_some_and(|node| !node.runtime.awaits_disk())) {
            self.run.live().flat_map(|(_, node)| node.store.gains.values()).sum()
        } else {
            self.balances.values().map(|balance| balance - self.run.options.balance as i64).sum()
        };
        let surplus = gain + in_transit;
        let comparison = if surplus > 0 { "more" } else { "less" };
        (surplus != 0)
            .then(|| format!("the accounts and the open sagas hold {} {comparison} than at the start", surplus.abs()))
            .into_finding()
    }

    /// Counts the reads of a key at which an update was in effect that another saga compensated later.
    pub(super) fn count_dirty_reads(&self) -> u64 {
        let compensated = self.changes().filter(|(_, change)| *change == Change::Compensated);
        let compensated: ChunkSet<_> = compensated.map(|(target, _)| (target.saga, target.index)).collect();
        let mut doomed_by_key: ChunkMap<u32, ChunkSet<(OpId, u32)>> = ChunkMap::new();
        let mut count = 0;
        for (SagaStep { saga, index, step }, change) in self.changes() {
            let doomed = doomed_by_key.entry(step.key).or_default();
            match change {
                Change::Executed if !step.is_update() => count += u64::from(doomed.iter().any(|(other, _)| *other != saga)),
                Change::Executed if compensated.contains(&(saga, index)) => _ = doomed.insert((saga, index)),
                _ => _ = doomed.remove(&(saga, index)),
            }
        }
        count
    }

    /// Describes a saga whose effects are not exactly its updates, or not nothing.
    fn find_mismatch(&self, id: usize, is_complete: bool, ending: &str) -> Option<String> {
        let saga = &self.sagas[id];
        let expected: Vec<Step> = self.steps(id).0.iter().copied().filter(|step| is_complete && step.is_update()).collect();
        let matches = expected.len() == saga.in_effect.len() && expected.iter().all(|step| saga.in_effect.contains(step));
        (!matches || saga.overcompensated.is_some())
            .then(|| format!("{} {ending}, with {}", self.describe(id), self.describe_effects(id)))
    }

    /// Finds a value that a list still has, although the log says that it was removed.
    fn find_leftover_value(&self) -> Option<String> {
        let lists = self.run.live().flat_map(|(_, node)| &node.store.lists);
        let listed: ChunkSet<(u32, u64)> = lists.flat_map(|(key, list)| list.iter().map(|value| (*key, *value))).collect();
        self.changes().find_map(|(SagaStep { saga, step, .. }, change)| {
            let (Change::Compensated, Action::Append(value)) = (change, step.action) else { return None };
            listed.contains(&(step.key, value)).then(|| format!("saga {} undid its {step}, but the value remains", saga.0))
        })
    }

    fn needed_down_node(&self, id: usize) -> Option<NodeId> {
        let (options, Steps(steps)) = (self.run.options, self.steps(id));
        let services = steps.iter().map(|step| options.service_of(*step));
        first_down(self.run.replicas, services.chain([options.home_of(OpId(id as u32), steps)]))
    }

    fn steps(&self, id: usize) -> &Steps {
        &self.run.client_calls[id].0
    }

    fn describe(&self, id: usize) -> String {
        format!("saga {id} ({:?})", self.steps(id))
    }

    fn describe_effects(&self, id: usize) -> String {
        match &self.sagas[id] {
            Saga { overcompensated: Some(step), .. } => format!("its {step} undone more often than done"),
            Saga { in_effect, .. } if in_effect.is_empty() => "no update in effect".to_string(),
            Saga { in_effect, .. } => format!("{:?} in effect", Steps(in_effect.clone())),
        }
    }
}
