//! The checks of cost. [`Model`] keeps an account of each transaction on each node, and the [`CostRules`] of a protocol say what
//! that account allows.
//!
//! The rules restate the papers. They do not call the functions with which the actors choose recipients, forced writes and
//! timeouts, because a mistake in those would then change its own limit.

mod account;
mod disk;
mod model;
pub(crate) mod sizes;

pub(crate) use account::{Entry, Kind, Tally, View};

use crate::{AbortReason, CommitActor, RetryOptions, Transaction, TxId};
use model::Model;
use quorate::prelude::*;

pub(crate) const fn checks<A: CostRules>() -> CostChecks<A> {
    CostChecks::of::<Model>(&[
        (
            Cost::Messages,
            "each message of a transaction goes once to the nodes that need it for that outcome, a request gets one answer, and no node repeats what was acknowledged or asks for what it knows",
        ),
        (Cost::Bytes, "messages and records hold only the accesses, read results and participants that their reader needs"),
        (
            Cost::Syncs,
            "a node logs and forces only the records that the outcome needs, and group commit has one forced write at a time",
        ),
        (Cost::Retries, "inquiries, repeats, aborts for silence and new attempts wait for their timeouts and backoffs"),
        (
            Cost::Delays,
            "without faults and timeouts, a node takes each step as soon as it has the votes, locks and records for it",
        ),
        (
            Cost::Waits,
            "a repeat, an inquiry or a new attempt waits no longer than its backoff, or than the measured round trips justify",
        ),
    ])
}

/// What a node may send of one kind to one recipient, for one transaction and between two restarts.
pub(crate) struct MessageLimit {
    pub(crate) count: u64,
    /// Without [`sizes::HEADER`].
    pub(crate) bytes: u64,
}

/// What a node may log of one kind, for one transaction and between two restarts.
pub(crate) struct RecordLimit {
    pub(crate) count: u64,
    /// Without [`sizes::HEADER`].
    pub(crate) bytes: u64,
    pub(crate) is_forced: bool,
}

/// When a timeout began, and how long it lasts at least.
pub(crate) type Wait = (Time, Nanos);

/// A transaction, as far as it decides the closed form.
pub(crate) struct Attempt<'a> {
    pub(crate) tx: TxId,
    pub(crate) transaction: &'a Transaction,
    pub(crate) voters: &'a NodeSet,
    pub(crate) commit: bool,
    pub(crate) first_no_voter: Option<NodeId>,
}

impl Attempt<'_> {
    pub(crate) fn voters_except(&self, node: NodeId) -> u64 {
        self.voters.len() - u64::from(self.voters.contains(node))
    }

    /// 1 if `decider` saves the message with the decision to the participant that voted no.
    pub(crate) fn saved_decisions(&self, decider: NodeId) -> u64 {
        u64::from(self.first_no_voter.is_some_and(|voter| voter != decider))
    }
}

/// The limits of one protocol. Each view shows the account before the message or record in question.
pub(crate) trait CostRules: CommitActor {
    /// The messages of a transaction without faults and timeouts.
    fn messages(options: &Self::Options, attempt: &Attempt<'_>) -> u64;

    fn retry(options: &Self::Options) -> RetryOptions;

    /// How long a transaction must last before it is aborted without a no vote and without recovery.
    fn abort_timeout(options: &Self::Options) -> Nanos;

    /// `is_timeout` says that a timer or a restart makes the node send the message.
    fn classify(message: &Self::Message, is_timeout: bool) -> (TxId, Kind);

    fn abort_reason(message: &Self::Message) -> Option<AbortReason>;

    fn classify_record(record: &Self::Record) -> (TxId, Entry);

    fn message_limit(view: &View<'_, Self>, to: NodeId, kind: Kind, message: &Self::Message) -> MessageLimit;

    /// The timeout that must precede a message.
    fn wait(view: &View<'_, Self>, to: NodeId, kind: Kind) -> Option<Wait>;

    /// Whether a further repeat of this kind must leave as soon as its [wait](CostRules::wait) ends, without `adaptive-resend`.
    fn is_due_after_wait(view: &View<'_, Self>, kind: Kind) -> bool;

    /// The longest time for which a node may arm its timer, without `adaptive-resend`.
    fn longest_timer(options: &Self::Options) -> Nanos;

    /// The wait that must precede [`Fact::TimedOut`](crate::Fact::TimedOut), if the messages that follow do not show it.
    fn wait_for_timeout(_view: &View<'_, Self>) -> Option<Wait> {
        None
    }

    fn record_limit(view: &View<'_, Self>, record: &Self::Record) -> RecordLimit;

    /// Whether the answer to a message may rely on an earlier record, which the node must then force.
    fn may_force(view: &View<'_, Self>, received: Kind) -> bool;

    /// Whether each phase reaches the node once as the coordinator, and at another time as a participant.
    fn is_visited_twice(_view: &View<'_, Self>) -> bool {
        false
    }

    /// A step that the node could have taken and has not, in a normal transaction. Completes "n1 has not …".
    fn overdue_step(view: &View<'_, Self>) -> Option<&'static str>;
}

/// A count that is 0 unless the message or record is needed.
pub(crate) fn only_if(is_needed: bool, count: u64) -> u64 {
    if is_needed { count } else { 0 }
}

/// The count of a message that only its timeout limits.
pub(crate) const ANY_NUMBER: u64 = u64::MAX;
