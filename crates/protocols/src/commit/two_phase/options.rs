//! Options and planted mistakes of two-phase commit.

use super::super::report::MONEY;
use crate::commit::{AGREEMENT, CommonOptions, LockPolicy, Part, RetryOptions, Tx};
use crate::options::OptionError;
use crate::registry::Job;
use crate::replication::judge::STRICT;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(complete = Options::check_combinations)]
pub struct Options {
    #[option(group)]
    pub common: CommonOptions,
    /// Which outcome a coordinator presumes when a participant asks about a transaction that it has forgotten.
    #[option(default = Presumption::Abort)]
    pub presumption: Presumption,
    /// How votes and decisions travel between the nodes.
    #[option(default = Form::Central)]
    pub form: Form,
    /// What happens when a transaction needs a key that another transaction has locked.
    #[option(default = LockPolicy::WaitDie)]
    pub concurrency: LockPolicy,
    /// How long a transaction waits for a lock. Only with concurrency = "timeout".
    #[option(default = "1s")]
    pub lock_timeout: Nanos,
    /// Enables the read-only optimisation: a participant that only reads releases its locks when it votes and needs no decision.
    /// All participants then execute their parts before the vote, which costs two more messages each.
    #[option(default = false)]
    pub read_only: bool,
    /// How long a coordinator waits for all votes before it aborts.
    #[option(default = "10s")]
    pub prepare_timeout: Nanos,
    /// How long a participant waits for the decision before it asks for it. Also how long a coordinator waits for
    /// acknowledgements before it resends the decision.
    #[option(default = "5s")]
    pub commit_timeout: Nanos,
    #[option(group)]
    pub retry: RetryOptions,
    /// A participant that waits too long for a decision also asks the other participants.
    #[option(default = true)]
    pub cooperative: bool,
    /// What a participant does if it has voted yes and still has no decision after heuristic-after.
    #[option(default = Heuristic::KeepWaiting)]
    pub heuristic: Heuristic,
    /// How long a participant waits before its heuristic decision.
    #[option(default = "60s")]
    pub heuristic_after: Nanos,
    /// The coordinator aborts every transaction even if all participants voted yes. Use this to measure the cost of aborts.
    #[option(default = false)]
    pub cancel: bool,
    /// Records that are appended during a forced write are batched into the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The presumed outcome of a transaction that its coordinator has forgotten (Mohan, Lindsay and Obermarck, TODS 11(4), 1986, §2
/// and §3), or no need for one (Gray and Lamport, TODS 31(1), 2006, §3).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Presumption {
    /// Presumed nothing: commits and aborts are forced to disk and acknowledged.
    Nothing,
    /// Presumed abort: a forgotten transaction was aborted; aborts are neither forced nor acknowledged.
    Abort,
    /// Presumed commit: a forgotten transaction was committed; commits are not acknowledged, but the participants' names are
    /// forced to disk first.
    Commit,
    /// The coordinator remembers all commits for ever, and needs no acknowledgements.
    Remember,
}

/// The path of votes and decisions. The linear form is by Gray ("Notes on data base operating systems", 1978, §5.8.3.3), the
/// decentralised one by Skeen ("Nonblocking commit protocols", 1981, §3).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Form {
    /// The coordinator asks and informs each participant.
    Central,
    /// A chain: each asks the next, the last decides, and the decision travels back.
    Linear,
    /// The coordinator asks each participant, and each sends its vote to all.
    Decentralised,
}

/// The heuristic decision of a participant that has waited too long.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Heuristic {
    /// It keeps waiting: blocked.
    #[choice("none")]
    KeepWaiting,
    /// It aborts; if that was wrong, the damage is counted.
    Abort,
    /// It commits; if that was wrong, the damage is counted.
    Commit,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The coordinator announces its decision before it is on disk; after a restart it aborts what others have committed.
    #[variant(caught_by = AGREEMENT)]
    CoordinatorForgets,
    /// A participant that voted yes aborts on its own after waiting for commit-timeout.
    #[variant(caught_by = AGREEMENT)]
    UnilateralAbort,
    /// A participant votes yes before the vote is on disk; a restart forgets it.
    #[variant(caught_by = MONEY.name)]
    PreparedAmnesia,
    /// A participant releases its locks when it votes, so that others read and change data that may yet be rolled back.
    #[variant(caught_by = STRICT.name)]
    EarlyRelease,
}

impl Options {
    fn check_combinations(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let error = |field, message: &str| Err(OptionError { field, message: message.to_string() });
        let is_central = self.form == Form::Central;
        if self.read_only && (!is_central || self.concurrency == LockPolicy::Optimistic) {
            return error("read-only", "needs locks and the central form: set concurrency = \"wait-die\" and form = \"central\"");
        }
        if !is_central && self.presumption != Presumption::Remember {
            return error("form", "only the central form has acknowledgements; set presumption = \"remember\"");
        }
        if !is_central && self.concurrency == LockPolicy::WoundWait {
            return error(
                "concurrency",
                "wound-wait needs a central coordinator, which can be told to abort; set concurrency = \"wait-die\"",
            );
        }
        self.common.is_calm &= !self.cancel && self.concurrency != LockPolicy::WoundWait;
        Ok(())
    }

    /// Whether all participants execute their parts before any is asked to vote. A read-only participant releases its locks with
    /// its vote, so two-phase locking requires all other participants to hold theirs by then.
    pub(super) fn has_work_phase(&self) -> bool {
        self.read_only || self.concurrency == LockPolicy::Optimistic
    }

    /// Whether a participant with these parts must learn the decision.
    pub(super) fn needs_decision(&self, parts: &[Part]) -> bool {
        !self.read_only || parts.iter().any(|part| part.is_write())
    }

    pub(super) fn coordinator(&self, tx: Tx) -> NodeId {
        self.common.coordinator(tx.origin, tx.operation)
    }

    /// Whether participants acknowledge a decision, so that the coordinator may forget it.
    pub(super) fn acknowledges(&self, commit: bool) -> bool {
        match self.presumption {
            Presumption::Nothing => true,
            Presumption::Abort => commit,
            Presumption::Commit => !commit,
            Presumption::Remember => false,
        }
    }
}
