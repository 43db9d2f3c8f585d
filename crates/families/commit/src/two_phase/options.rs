//! Options and planted mistakes (deliberate bugs) of two-phase commit.

use crate::Rule;
use crate::no_votes::NoVotes;
use crate::{Access, CommonOptions, LockPolicy, RetryOptions, TxId};
use quorate::judge::STRICT_SERIALIZABLE;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::resolve_and_validate)]
pub struct Options {
    #[option(group)]
    pub common: CommonOptions,
    /// Which outcome a coordinator presumes for a transaction that it has forgotten, if a participant asks.
    #[option(default = Presumption::Abort)]
    pub presumption: Presumption,
    /// How votes and decisions travel between the nodes.
    #[option(name = "form", default = Topology::Centralised)]
    pub topology: Topology,
    /// What happens when a transaction needs a key that another transaction has locked.
    #[option(default = LockPolicy::WaitDie)]
    pub concurrency: LockPolicy,
    /// How long a transaction waits for a lock. Applies only with concurrency = "timeout".
    #[option(default = "1s", when = is("concurrency", "timeout"))]
    pub lock_timeout: Nanos,
    /// If true, a participant that only reads releases its locks when it votes and needs no decision (read-only optimisation).
    /// All participants then execute their reads and writes before the vote, which costs two more messages per participant.
    #[option(default = false)]
    pub read_only: bool,
    /// How long a coordinator waits for all votes before it aborts.
    #[option(default = "10s")]
    pub prepare_timeout: Nanos,
    /// How long a participant waits for the decision before it sends an inquiry. Also how long a coordinator waits for
    /// acknowledgements before it resends the decision.
    #[option(default = "5s")]
    pub commit_timeout: Nanos,
    #[option(group)]
    pub retry: RetryOptions,
    /// If true, a participant that times out waiting for the decision also asks the other participants (cooperative termination).
    #[option(default = true, when = is("form", "central"))]
    pub cooperative: bool,
    /// What a participant does if it has voted yes and the decision has not arrived within heuristic-after.
    #[option(default = Heuristic::KeepWaiting)]
    pub heuristic: Heuristic,
    /// How long a participant that voted yes waits before it guesses the outcome (see heuristic).
    #[option(default = "60s", when = is_not("heuristic", "none"))]
    pub heuristic_after: Nanos,
    /// If true, the coordinator aborts every transaction, even if all participants voted yes. Use this to measure aborts.
    #[option(name = "cancel", default = false, when = is("form", "central"))]
    pub always_abort: bool,
    /// If true, all records that are appended during a forced write (fsync) are batched into the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(group)]
    pub(crate) no_votes: NoVotes,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The presumed outcome of a transaction that its coordinator has forgotten (Mohan, Lindsay and Obermarck, TODS 11(4), 1986, §2
/// and §3). With `Remember`, the coordinator never forgets a commit (Gray and Lamport, TODS 31(1), 2006, §3).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Presumption {
    /// Presumed nothing: commits and aborts are forced to disk and acknowledged.
    Nothing,
    /// Presumed abort: a forgotten transaction counts as aborted; aborts are neither forced to disk nor acknowledged.
    Abort,
    /// Presumed commit: a forgotten transaction counts as committed; commits are not acknowledged, but the list of participants
    /// is forced to disk before the vote.
    Commit,
    /// The coordinator remembers all commits forever, so it needs no acknowledgements.
    Remember,
}

/// The linear form is due to Gray ("Notes on data base operating systems", 1978, §5.8.3.3), and the decentralised form to Skeen
/// ("Nonblocking commit protocols", 1981, §3).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Topology {
    /// The coordinator collects all votes and sends the decision to each participant.
    #[choice("central")]
    Centralised,
    /// The participants form a chain; each asks the next to vote, the last decides, and the decision travels back.
    Linear,
    /// The coordinator asks each participant to vote, and each participant sends its vote to all others.
    Decentralised,
}

/// The heuristic decision of a participant that has waited too long.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Heuristic {
    /// The participant stays blocked until the decision arrives.
    #[choice("none")]
    KeepWaiting,
    /// The participant aborts; the metric commit.damaged counts wrong guesses.
    Abort,
    /// The participant commits; the metric commit.damaged counts wrong guesses.
    Commit,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The coordinator announces its decision before the record is on disk, so a restart may abort a committed transaction.
    #[variant("coordinator-forgets", caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "needs a timeout, or a decision and a recovery")]
    AnnounceBeforeSync,
    /// A participant that voted yes aborts on its own after waiting for commit-timeout.
    #[variant(caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "needs a timeout, or a decision and a recovery")]
    UnilateralAbort,
    /// A participant votes yes before the record is on disk, so a restart can erase the vote.
    #[variant("prepared-amnesia", caught_by = Rule::MoneyConserved)]
    #[exempt(search = "needs a timeout, or a decision and a recovery")]
    VoteBeforeSync,
    /// A participant releases its locks when it votes, so other transactions can access the keys before the decision.
    #[variant(caught_by = STRICT_SERIALIZABLE.name)]
    #[exempt(worlds = "needs transactions on lists", search = "needs transactions on lists")]
    EarlyRelease,
    /// A participant forces and acknowledges even the outcome that its coordinator presumes.
    #[variant(caught_by = Cost::Messages.name())]
    AcknowledgesPresumed,
    /// The coordinator repeats its decision to the participants that have acknowledged it, too.
    #[variant(caught_by = Cost::Messages.name())]
    ResendsToAll,
    /// Each participant gets the accesses of all participants.
    #[variant(caught_by = Cost::Bytes.name())]
    WholeTransaction,
    /// The coordinator forces its end record, although nothing waits for that.
    #[variant(caught_by = Cost::Syncs.name())]
    ForcedEnd,
    /// A participant in doubt never doubles the time between its inquiries.
    #[variant(caught_by = Cost::Retries.name())]
    NoInquiryBackoff,
}

impl Options {
    fn resolve_and_validate(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let error = |field, message: &str| Err(OptionError { field, message: message.to_string() });
        let is_central = self.topology == Topology::Centralised;
        if self.read_only && (!is_central || self.concurrency == LockPolicy::Optimistic) {
            let message = "requires locking and the central form; set concurrency = \"wait-die\" and form = \"central\"";
            return error("read-only", message);
        }
        if !is_central && self.presumption != Presumption::Remember {
            return error("form", "only the central form has acknowledgements; set presumption = \"remember\"");
        }
        if !is_central && self.concurrency == LockPolicy::WoundWait {
            let message =
                "wound-wait needs a central coordinator to abort the wounded transaction; set concurrency = \"wait-die\"";
            return error("concurrency", message);
        }
        // In the other forms, participants commit without the coordinator.
        self.always_abort &= is_central;
        // Both options can abort a transaction despite unanimous yes votes, so the check for such aborts must not apply.
        self.common.is_failure_free &= !self.always_abort && self.concurrency != LockPolicy::WoundWait;
        Ok(())
    }

    /// Whether all participants execute their accesses before any is asked to vote. A read-only participant releases its locks
    /// with its vote, so two-phase locking requires all other participants to hold their locks by then.
    pub(super) fn has_work_phase(&self) -> bool {
        self.read_only || self.concurrency == LockPolicy::Optimistic
    }

    /// Whether a participant learns who the others are, and so can ask them.
    pub(super) fn lists_participants(&self) -> bool {
        self.cooperative || self.topology != Topology::Centralised
    }

    /// Whether a participant with these accesses must learn the decision.
    pub(super) fn needs_decision(&self, accesses: &[Access]) -> bool {
        !self.read_only || accesses.iter().any(|access| access.is_write())
    }

    pub(super) fn coordinator(&self, tx: TxId) -> NodeId {
        self.common.coordinator(tx.origin, tx.operation)
    }

    /// Whether a no vote is forced to disk before it is sent: always, except in the central form if aborts are not acknowledged.
    pub(super) fn forces_no_votes(&self) -> bool {
        self.requires_ack(false) || self.topology != Topology::Centralised
    }

    /// Whether participants must acknowledge a commit (if `commit`) or an abort before the coordinator forgets the transaction.
    pub(super) fn requires_ack(&self, commit: bool) -> bool {
        match self.presumption {
            Presumption::Nothing => true,
            Presumption::Abort => commit,
            Presumption::Commit => !commit,
            Presumption::Remember => false,
        }
    }
}
