//! Options and planted mistakes (deliberate bugs) of Paxos Commit (Gray and Lamport, "Consensus on transaction commit", 2006).

use crate::Rule;
use crate::no_votes::NoVotes;
use crate::{CommonOptions, RetryOptions, TxId, WaitPolicy};
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::retransmission::reordering::TOLERATE_REORDERING;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::place_acceptors)]
pub struct Options {
    #[option(group)]
    pub common: CommonOptions,
    /// Number F of acceptor failures to tolerate. The 2F + 1 acceptors run on nodes that store no keys if there are enough such
    /// nodes, and otherwise on the first nodes.
    #[option(name = "faults", default = 1, range = 0..=1_000)]
    pub max_failures: u32,
    /// If true, runs Faster Paxos Commit: acceptors report to every participant instead of the leader. This saves one message
    /// delay, but costs more messages.
    #[option(default = false)]
    pub faster: bool,
    /// What happens when a transaction needs a key that another transaction has locked.
    #[option(default = WaitPolicy::WaitDie)]
    pub concurrency: WaitPolicy,
    /// How long a transaction waits for a lock. Applies only with concurrency = "timeout".
    #[option(default = "1s", when = is("concurrency", "timeout"))]
    pub lock_timeout: Nanos,
    /// How long the leader waits for all votes before it starts a new ballot.
    #[option(default = "10s")]
    pub prepare_timeout: Nanos,
    /// How long a participant waits for the decision before it asks an acceptor to take over. Also how long a leader waits for
    /// acceptors before it retries.
    #[option(default = "5s")]
    pub commit_timeout: Nanos,
    #[option(group)]
    pub retry: RetryOptions,
    /// If true, all records that are appended during a forced write (fsync) are batched into the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = CANDIDATE_BACKOFF)]
    pub candidate_backoff: bool,
    #[option(field = TOLERATE_REORDERING)]
    pub tolerate_reordering: bool,
    #[option(group)]
    pub(crate) no_votes: NoVotes,
    /// The id of the node that runs the first acceptor. The other acceptors run on the following nodes.
    #[option(computed)]
    pub first_acceptor: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// An acceptor reports accepted votes before they are on disk, so a restart can erase them.
    #[variant("acceptor-forgets", caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "two nodes have only one acceptor")]
    AckBeforeSync,
    /// A leader that times out waiting for votes aborts without asking the acceptors, as in two-phase commit.
    #[variant(caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "two nodes have only one acceptor")]
    LeaderAbortsAlone,
    /// The leader of a later ballot ignores the votes that the acceptors have accepted, and always aborts.
    #[variant(caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "two nodes have only one acceptor")]
    PhaseOneIgnored,
    /// An acceptor accepts votes in a ballot lower than its promised ballot.
    #[variant(caught_by = Rule::AtomicAgreement)]
    #[exempt(worlds = "needs competing leaders", search = "two nodes have only one acceptor")]
    VoteAfterPromise,
    /// A participant sends its vote to all acceptors, although F + 1 are enough.
    #[variant(caught_by = Cost::Messages.name())]
    VotesToAll,
    /// The decision carries the read results to every participant, although only one answers the client.
    #[variant(caught_by = Cost::Bytes.name())]
    ReadsToAll,
}

impl Options {
    fn place_acceptors(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let (max_failures, acceptor_count, node_count) = (self.max_failures, self.acceptor_count(), self.common.node_count);
        if acceptor_count > node_count {
            let message = format!(
                "faults = {max_failures} needs {acceptor_count} acceptors, but nodes = {node_count}; add nodes or lower faults"
            );
            return Err(OptionError { field: "faults", message });
        }
        if node_count - self.common.participant_count >= acceptor_count {
            self.first_acceptor = self.common.participant_count;
        }
        Ok(())
    }

    pub(super) fn acceptor_count(&self) -> u32 {
        2 * self.max_failures + 1
    }

    /// The size of a majority of the 2F + 1 acceptors.
    pub(super) fn quorum_size(&self) -> usize {
        self.max_failures as usize + 1
    }

    pub(super) fn acceptors(&self) -> impl Iterator<Item = NodeId> + use<> {
        (self.first_acceptor..self.first_acceptor + self.acceptor_count()).map(NodeId)
    }

    /// The index of `node` among the acceptors, or `None` if it is not an acceptor.
    pub(super) fn acceptor_index(&self, node: NodeId) -> Option<u32> {
        node.0.checked_sub(self.first_acceptor).filter(|index| *index < self.acceptor_count())
    }

    /// The leader of ballot 0. Prefers the acceptor on the node that started the transaction (§4.2).
    pub(super) fn first_leader(&self, tx: TxId) -> NodeId {
        self.nth_leader(tx, 0)
    }

    /// The acceptor `n` places after the first leader, in cyclic order. A participant that times out asks them in this order.
    pub(super) fn nth_leader(&self, tx: TxId, n: u32) -> NodeId {
        let first_index = self.acceptor_index(tx.origin).unwrap_or(tx.operation.0 % self.acceptor_count());
        NodeId(self.first_acceptor + (first_index + n) % self.acceptor_count())
    }

    /// The acceptors that receive the votes of ballot 0: one quorum, including the leader (§4.2).
    pub(super) fn active_acceptors(&self, tx: TxId) -> impl Iterator<Item = NodeId> {
        (0..=self.max_failures).map(move |n| self.nth_leader(tx, n))
    }
}
