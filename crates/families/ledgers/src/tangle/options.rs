//! The options and planted mistakes of the tangle.

use super::monitor::VALID_APPROVALS;
use super::report::{NO_DOUBLE_SPEND, NONE_LEFT_BEHIND};
use crate::common::last_node_as_attacker;
use quorate::prelude::*;
use quorate_engine::time::SECOND;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::finalize)]
pub(crate) struct Options {
    /// Blocks per second that all nodes together issue beside those of clients. Without later blocks, nothing is confirmed.
    #[option(default = 10.0, range = 0.0..=1000000.0)]
    issue_rate: f64,
    /// The time from choosing two tips until the block's proof of work is done. A node works on any number of blocks at once.
    #[option(default = "100ms", range = "0s"..="3600s", tunes = NoTimer)]
    pub(super) work_time: Nanos,
    /// The share of a node's tips that must approve a block, directly or not, to confirm it.
    #[option(default = 0.95, range = 0.01..=1.0)]
    pub(super) confidence: f64,
    /// A confirmed block also needs a path of this many approvals above it.
    #[option(default = 6, range = 0..=100_000)]
    pub(super) approval_depth: u32,
    /// How often a node computes confidences, and tells one neighbour of its tips.
    #[option(default = "200ms")]
    pub(super) interval: Nanos,
    /// The size of a block, which holds one transaction. Each read or update of a client is one transaction.
    #[option(default = 250, range = 16..=1_000_000_000)]
    pub(super) transaction_bytes: u32,
    /// The strategy of the last node.
    #[option(default = Attack::None)]
    attack: Attack,
    /// The attacker's share of issue-rate, if there is an attack.
    #[option(default = 0.1, range = 0.0..=0.99, when = is("attack", "double-spend"))]
    attacker_share: f64,
    /// The attacker publishes its blocks and gives up when the payment is heavier by this many.
    #[option(default = 50, range = 1..=1_000_000, when = is("attack", "double-spend"))]
    pub(super) give_up: u64,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) attacker: Option<NodeId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
enum Attack {
    /// It issues blocks honestly.
    None,
    /// Once in a run, it pays with a coin and builds a secret chain on another spend of that coin.
    DoubleSpend,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A block approves one tip instead of two, so branches never merge.
    #[variant(caught_by = NONE_LEFT_BEHIND.name)]
    #[exempt(worlds = "lost messages excuse it", search = "shows only at the end of a run")]
    OneApproval,
    /// A node chooses among all tips, even if they approve different spends of a coin.
    #[variant(caught_by = VALID_APPROVALS.name)]
    #[exempt(worlds = "needs an attacker", search = "needs an attacker")]
    MergesConflicts,
    /// Of two spends of a coin, a node prefers the later one to the heavier one.
    #[variant(caught_by = NO_DOUBLE_SPEND.name)]
    #[exempt(worlds = "needs an attacker", search = "needs an attacker")]
    LaterSpendWins,
    /// A node answers before the confirmed block is on its disk, so a crash of all nodes can lose the transaction.
    #[variant(caught_by = "tangle-stored")]
    #[exempt(worlds = "needs a disk that is slower than a confirmation", search = "a search judges no invariants")]
    AnswersBeforeSync,
}

impl Options {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        if self.attack == Attack::None {
            return Ok(());
        }
        if self.issue_rate == 0.0 {
            let message = "the attacker has a share of this rate; write a number above 0".to_string();
            return Err(OptionError { field: "issue-rate", message });
        }
        self.attacker = Some(last_node_as_attacker(job)?);
        Ok(())
    }

    /// The mean time in ns between a node's own blocks; infinite if it issues none.
    pub(super) fn issue_time(&self, node: NodeId, node_count: u32) -> f64 {
        let share = match self.attacker {
            None => 1.0 / f64::from(node_count),
            Some(attacker) if attacker == node => self.attacker_share,
            Some(_) => (1.0 - self.attacker_share) / f64::from(node_count - 1),
        };
        SECOND as f64 / (share * self.issue_rate)
    }
}
