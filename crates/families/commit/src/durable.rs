//! The records of transactions on one node's disk, for the check of durable promises.

use crate::TxId;
use quorate_engine::actions::{PromiseResult, require_durable};
use quorate_engine::collections::ChunkSet;
use quorate_engine::{NodeId, OpId};

/// A step of a transaction that a record stands for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Collecting,
    Prepared,
    Precommitted,
    Preaborted,
    /// This node's own decision: `true` for commit.
    Decided(bool),
    Applied(bool),
    /// An acceptor has accepted a vote of every participant.
    VotesAccepted,
}

#[derive(Clone, Default)]
pub(super) struct DurableSteps {
    steps: ChunkSet<(TxId, Step)>,
    /// The decisions that were sent to this node. It may pass them on without a record of its own.
    told_decisions: ChunkSet<(TxId, bool)>,
}

impl DurableSteps {
    pub(super) fn add(&mut self, tx: TxId, step: Step) {
        self.steps.insert((tx, step));
    }

    pub(super) fn note_told(&mut self, tx: TxId, commit: bool) {
        self.told_decisions.insert((tx, commit));
    }

    pub(super) fn has(&self, tx: TxId, step: Step) -> bool {
        self.steps.contains(&(tx, step))
    }

    pub(super) fn require(&self, tx: TxId, step: Step) -> PromiseResult {
        let record = match step {
            Step::Collecting => "the list of participants",
            Step::Prepared => "the yes vote",
            Step::Precommitted => "the precommit",
            Step::Preaborted => "the preabort",
            Step::Decided(true) | Step::Applied(true) => "the commit",
            Step::Decided(false) | Step::Applied(false) => "the abort",
            Step::VotesAccepted => "the accepted votes",
        };
        require_durable(self.has(tx, step), format_args!("{record} of {tx}"))
    }

    /// Requires the record of a decision, unless another node made it. A no vote counts as a decision to abort.
    pub(super) fn require_own_decision(&self, tx: TxId, commit: bool) -> PromiseResult {
        if self.told_decisions.contains(&(tx, commit)) || (!commit && self.has(tx, Step::Applied(false))) {
            return Ok(());
        }
        self.require(tx, Step::Decided(commit))
    }

    /// Like [`DurableSteps::require_own_decision`], for the commit of any attempt at `operation`.
    pub(super) fn require_commit_of(&self, operation: OpId) -> PromiseResult {
        let first = TxId { operation, origin: NodeId(0), attempt: 0 };
        let mut steps = self.steps.range((first, Step::Collecting)..).take_while(|(tx, _)| tx.operation == operation);
        let mut told = self.told_decisions.range((first, false)..).take_while(|(tx, _)| tx.operation == operation);
        require_durable(steps.any(|(_, step)| *step == Step::Decided(true)) || told.any(|(_, commit)| *commit), "the commit")
    }
}
