//! What one node has sent, received and logged for one transaction.

use super::{CostRules, Wait};
use crate::{Access, Fact, TxId};
use quorate::prelude::*;

/// The meaning of a message. A flag is `true` for a commit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Kind {
    Begin,
    Work,
    WorkDone,
    Prepare,
    Yes,
    ReadOnly,
    No,
    Precommit,
    Accepted,
    Decision(bool),
    Acknowledge,
    Wound,
    /// A decision that answers a request, or that recovery has reached.
    LateDecision(bool),
    /// A decision or a precommit that was not acknowledged in time.
    Retransmission,
    Inquiry,
    /// The requests and answers of a later ballot, or of an attempt at termination.
    Phase1a,
    Phase1b,
    Phase2a,
    Phase2b,
    /// The answer that another node is in charge.
    Rejection,
}

impl Kind {
    pub(crate) fn decision(commit: bool, is_recovery: bool) -> Kind {
        if is_recovery { Kind::LateDecision(commit) } else { Kind::Decision(commit) }
    }
}

/// The meaning of a record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Entry {
    Collecting,
    Prepared,
    /// A precommit, a preabort or a heuristic decision.
    Tentative,
    Accepted,
    LaterBallot,
    Decision,
    Applied,
    End,
}

/// How often something has happened, and when it last did.
#[derive(Clone, Copy, Default)]
pub(crate) struct Tally {
    pub(crate) count: u64,
    pub(crate) last: Option<Time>,
}

impl Tally {
    fn add(&mut self, at: Time) {
        *self = Tally { count: self.count + 1, last: Some(at) };
    }
}

/// The messages in one direction, by kind and peer. The peer `None` has the sum.
#[derive(Default)]
pub(crate) struct Traffic(ChunkMap<(Kind, Option<NodeId>), Tally>);

impl Traffic {
    pub(super) fn add(&mut self, kind: Kind, peer: NodeId, at: Time) {
        for peer in [Some(peer), None] {
            self.0.entry((kind, peer)).or_default().add(at);
        }
    }

    fn forget(&mut self, kind: Kind) {
        self.0.retain(|(other, _), _| *other != kind);
    }

    pub(crate) fn with(&self, kind: Kind, peer: NodeId) -> Tally {
        self.0.get(&(kind, Some(peer))).copied().unwrap_or_default()
    }

    pub(crate) fn all(&self, kind: Kind) -> Tally {
        self.0.get(&(kind, None)).copied().unwrap_or_default()
    }
}

/// A restart clears all fields but `durable`. A node handles its messages to itself directly, so they do not appear.
#[derive(Default)]
pub(crate) struct Account {
    pub(super) restart_count: u32,
    pub(super) earlier_lock_requests: u64,
    pub(crate) sent: Traffic,
    pub(crate) received: Traffic,
    pub(super) logged: ChunkMap<Entry, u64>,
    pub(super) durable: ChunkSet<Entry>,
    pub(super) has_locks: bool,
    pub(crate) vote: Option<bool>,
    /// `None` after a restart, when a participant in doubt may ask at once.
    pub(crate) voted_at: Option<Time>,
    pub(crate) has_precommitted: bool,
    pub(crate) has_decided: bool,
    /// The outcome that the node has decided, applied or been told.
    pub(crate) outcome: Option<bool>,
    pub(super) outcome_known_at: Option<Time>,
    pub(super) has_replied: bool,
    /// Whether the node has learnt of the abort with a reason that no retry cures.
    pub(super) is_refused_for_good: bool,
    /// The peers that voted no or read-only before this node decided.
    pub(super) finished_peers: ChunkSet<NodeId>,
    pub(crate) timeouts: Tally,
    /// The last message, lock, durable record or abort that can have enabled a step.
    pub(super) enabled_at: Option<Time>,
}

impl Account {
    pub(super) fn learn(&mut self, commit: bool, at: Time) {
        self.outcome = Some(commit);
        self.outcome_known_at.get_or_insert(at);
    }

    pub(super) fn note_fact(&mut self, fact: &Fact, at: Time, is_restart: bool) {
        match *fact {
            Fact::Locked(_) => self.has_locks = true,
            Fact::Voted { yes, .. } => {
                self.vote = Some(yes);
                self.voted_at = (!is_restart).then_some(at);
                self.sent.forget(Kind::Inquiry);
            }
            Fact::Precommitted(_) => self.has_precommitted = true,
            Fact::Decided { commit, .. } => {
                self.has_decided = true;
                self.learn(commit, at);
            }
            Fact::Applied { commit, .. } => self.learn(commit, at),
            Fact::TimedOut(_) => self.timeouts.add(at),
            _ => {}
        }
        // A lock timeout or a local wound aborts without any input for this transaction.
        if matches!(fact, Fact::Locked(_) | Fact::Voted { yes: false, .. } | Fact::Decided { commit: false, .. }) {
            self.enabled_at = Some(at);
        }
    }

    pub(crate) fn could_prepare(&self) -> bool {
        self.has_locks && !self.has_logged(Entry::Prepared) && !self.is_settled()
    }

    pub(crate) fn has_logged(&self, entry: Entry) -> bool {
        self.logged.contains_key(&entry)
    }

    pub(crate) fn is_durable(&self, entry: Entry) -> bool {
        self.durable.contains(&entry)
    }

    /// Whether the node knows the outcome, or is forcing it to disk.
    pub(crate) fn is_settled(&self) -> bool {
        self.outcome.is_some() || self.has_logged(Entry::Decision) || self.has_logged(Entry::Applied)
    }

    pub(crate) fn is_in_doubt(&self) -> bool {
        let has_prepared = self.vote == Some(true) || self.has_logged(Entry::Prepared);
        has_prepared && !self.has_logged(Entry::Applied) && !self.is_durable(Entry::Applied)
    }
}

/// One transaction on one node.
pub(crate) struct View<'a, A: Actor> {
    pub(crate) options: &'a A::Options,
    pub(crate) node: NodeId,
    pub(crate) tx: TxId,
    pub(crate) accesses: &'a BTreeMap<NodeId, Vec<Access>>,
    pub(crate) began_at: Time,
    /// Whether the run is calm, and no node has timed out on this transaction.
    pub(crate) is_normal: bool,
    /// The requests for locks that the node can have got since it first heard of the transaction.
    pub(crate) later_lock_requests: u64,
    pub(crate) account: &'a Account,
}

impl<A: CostRules> View<'_, A> {
    pub(crate) fn is_participant(&self, node: NodeId) -> bool {
        self.accesses.contains_key(&node)
    }

    pub(crate) fn participant_count(&self) -> u64 {
        self.accesses.len() as u64
    }

    pub(crate) fn received(&self, kind: Kind) -> u64 {
        self.account.received.all(kind).count
    }

    /// The number of requests of these kinds that a peer has sent to this node.
    pub(crate) fn requests_of(&self, peer: NodeId, kinds: &[Kind]) -> u64 {
        kinds.iter().map(|kind| self.account.received.with(*kind, peer).count).sum()
    }

    /// Whether a peer participates, and has not made the decision unnecessary with its vote.
    pub(crate) fn awaits_decision(&self, peer: NodeId) -> bool {
        self.is_participant(peer) && !(self.is_normal && self.account.finished_peers.contains(&peer))
    }

    pub(crate) fn has_all_votes(&self) -> bool {
        let of_peers: u64 = [Kind::Begin, Kind::Yes, Kind::ReadOnly].map(|kind| self.received(kind)).iter().sum();
        of_peers + u64::from(self.account.vote == Some(true)) == self.participant_count()
    }

    /// The wait before the next of some `repeats`. The first waits for `timeout` from `start`, and each one doubles that.
    pub(crate) fn backoff(&self, start: Option<Time>, repeats: Tally, timeout: Nanos) -> Option<Wait> {
        let doublings = repeats.count.min(A::retry(self.options).max_retries.into());
        Some((repeats.last.or(start)?, timeout.saturating_mul(1 << doublings)))
    }

    /// See [`CostRules::overdue_step`].
    pub(super) fn overdue_step(&self) -> Option<&'static str> {
        let account = self.account;
        let is_involved = account.has_locks || account.sent.all(Kind::Prepare).count > 0;
        if account.is_durable(Entry::Prepared) && account.vote.is_none() && !account.is_settled() {
            Some("sent its durable vote")
        } else if account.is_durable(Entry::Decision) && !account.has_decided {
            Some("announced its durable decision")
        } else if account.outcome.is_some() && account.is_in_doubt() {
            Some("applied the decision")
        } else if self.node == self.tx.origin
            && account.outcome == Some(true)
            && !account.has_replied
            && !A::is_visited_twice(self)
        {
            Some("told the client of the commit")
        } else if self.received(Kind::No) > 0 && is_involved && !account.is_settled() {
            Some("aborted after a no vote")
        } else {
            A::overdue_step(self)
        }
    }
}
