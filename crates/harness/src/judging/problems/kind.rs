//! The problems as values, because a class in Python names its own only when it is imported.

use super::finished_run::FinishedRun;
use super::{AsStep, Request, Response, Step, atomic_commit, consensus, total_order};
use crate::jobs::check_info::CheckInfo;
use crate::jobs::job::{ClientOperation, Report};
use crate::jobs::metric_info::MetricInfo;
use crate::judging::judge::monitored;
use crate::judging::run_view::RunView;
use quorate_engine::collections::ChunkSet;
use quorate_engine::{Actor, Fact, FactKind, NodeId, PropertyViolation};
use std::fmt::Debug;
use std::hash::Hash;
use std::ops::Range;

pub trait Sealed: Clone + Eq + Hash + Default + Debug + 'static {
    /// Into `ProblemKind::ALL`, because an offered trait cannot name an internal type.
    const INDEX: usize;
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProblemKind {
    Consensus,
    AtomicCommit,
    TotalOrder,
}

impl ProblemKind {
    pub const ALL: [ProblemKind; 3] = [ProblemKind::Consensus, ProblemKind::AtomicCommit, ProblemKind::TotalOrder];

    pub(super) const fn of<P: Sealed>() -> ProblemKind {
        ProblemKind::ALL[P::INDEX]
    }

    pub const fn checks(self) -> &'static [CheckInfo] {
        match self {
            ProblemKind::Consensus => consensus::CHECKS,
            ProblemKind::AtomicCommit => atomic_commit::CHECKS,
            ProblemKind::TotalOrder => total_order::CHECKS,
        }
    }

    /// The checks that a [`StepLog`] judges.
    pub const fn monitored(self) -> &'static [&'static str] {
        match self {
            ProblemKind::Consensus => consensus::MONITORED,
            ProblemKind::AtomicCommit => atomic_commit::MONITORED,
            ProblemKind::TotalOrder => total_order::MONITORED,
        }
    }

    pub const fn metrics(self) -> &'static [MetricInfo] {
        match self {
            ProblemKind::Consensus => consensus::METRICS,
            ProblemKind::AtomicCommit => atomic_commit::METRICS,
            ProblemKind::TotalOrder => total_order::METRICS,
        }
    }

    fn step_range(self) -> Range<usize> {
        match self {
            ProblemKind::Consensus => 0..1,
            ProblemKind::AtomicCommit => 1..3,
            ProblemKind::TotalOrder => 3..4,
        }
    }

    pub fn steps(self) -> &'static [FactKind] {
        &Step::KINDS[self.step_range()]
    }

    /// An index into [`ProblemKind::steps`]. `None` for a step of another problem.
    pub fn index_of(self, step: Step) -> Option<usize> {
        self.step_range().position(|kind| step.kind() == Some(kind))
    }

    pub(super) fn request(self, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        let key = match (self, operation) {
            (ProblemKind::Consensus, ClientOperation::Update { key, .. }) => *key,
            (_, ClientOperation::Update { .. }) | (ProblemKind::AtomicCommit, ClientOperation::Transaction(_)) => 0,
            _ => return Err("the protocol takes only updates; remove the others, or write mix = { updates = 1 }".to_string()),
        };
        Ok(Request { key, value: number + 1 })
    }

    /// `calls` has the request and the answer of each operation.
    pub fn report<A: Actor<Fact: AsStep>>(
        self,
        run: &RunView<'_, A>,
        calls: &[(Request, Option<Response>)],
        report: &mut Report,
    ) {
        let finished = FinishedRun::of(run, calls, &report.outcome);
        let step_count = finished.steps.len();
        let (findings, metrics) = match self {
            ProblemKind::Consensus => consensus::judge(&finished),
            ProblemKind::AtomicCommit => atomic_commit::judge(&finished),
            ProblemKind::TotalOrder => total_order::judge(&finished),
        };
        for property in self.monitored() {
            report.judge(*property, monitored(property, &report.outcome).with_cases(step_count));
        }
        report.judge_all(findings);
        report.add_metrics(metrics);
    }
}

/// What the nodes have announced so far.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct StepLog {
    node_count: u32,
    liars: ChunkSet<NodeId>,
    decisions: consensus::Decisions,
    transactions: atomic_commit::Transactions,
    deliveries: total_order::Deliveries,
}

impl StepLog {
    pub fn new(node_count: u32) -> StepLog {
        StepLog { node_count, ..StepLog::default() }
    }

    /// Nothing is promised of a byzantine node.
    pub fn ignore(&mut self, liar: NodeId) {
        self.liars.insert(liar);
    }

    /// # Errors
    /// If the step contradicts an earlier one.
    pub fn add(&mut self, node: NodeId, step: Step) -> Result<(), PropertyViolation> {
        match step {
            _ if self.liars.contains(&node) => Ok(()),
            Step::Decided { key, value } => self.decisions.add(node, key, value),
            Step::Voted { transaction, yes } => self.transactions.add_vote(node, transaction, yes),
            Step::Ended { transaction, commit } => {
                let voters = (0..self.node_count).map(NodeId).filter(|voter| !self.liars.contains(voter));
                self.transactions.add_end(node, transaction, commit, voters)
            }
            Step::Delivered { position, message } => self.deliveries.add(node, position, message),
        }
    }
}

pub(super) fn ensure(check: CheckInfo, holds: bool, evidence: impl FnOnce() -> String) -> Result<(), PropertyViolation> {
    if holds { Ok(()) } else { Err(PropertyViolation { property: check.name, evidence: evidence() }) }
}
