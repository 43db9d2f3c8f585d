//! The check `lemmas`, as far as all commit protocols share it. Each step is judged by what the node has received and stored, and
//! not by its own variables.
//!
//! | a participant that | must have |
//! |---|---|
//! | stores a yes vote | stored no abort of it, and the outcome of each earlier yes vote that conflicts with it |
//! | ends a transaction after its yes vote | been told that decision, or made it |

use crate::{Access, Fact, TxId};
use quorate::invariants::require;
use quorate::prelude::*;

/// What a node knows of a transaction and of a node in it. Knowledge outlasts a restart, because the steps that it has justified do.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Known {
    Participates,
    HasWorked,
    VotedYes,
    VotedNo,
    Precommitted,
    Preaborted,
    AskedToPrecommit,
    /// An acceptor has accepted the yes votes of all participants.
    AcceptedVotes,
    /// The node has announced or made this decision: `true` for commit.
    Decided(bool),
    MustAcknowledge,
    Acknowledged,
    StoredAbort,
}

#[derive(Default)]
pub(crate) struct Knowledge {
    known: ChunkSet<(TxId, Known, NodeId)>,
    /// The transactions with a yes vote on the disk, and without an outcome.
    prepared: ChunkMap<TxId, Vec<Access>>,
    /// Their accesses, as (key, whether it is a write, transaction).
    locks: ChunkSet<(u32, bool, TxId)>,
}

impl Knowledge {
    pub(crate) fn add(&mut self, tx: TxId, known: Known, node: NodeId) {
        self.known.insert((tx, known, node));
    }

    pub(crate) fn add_all(&mut self, tx: TxId, known: Known, nodes: impl IntoIterator<Item = NodeId>) {
        nodes.into_iter().for_each(|node| self.add(tx, known, node));
    }

    pub(crate) fn has(&self, tx: TxId, known: Known, node: NodeId) -> bool {
        self.known.contains(&(tx, known, node))
    }

    pub(crate) fn has_any(&self, tx: TxId, known: Known) -> bool {
        self.nodes(tx, known).next().is_some()
    }

    pub(crate) fn nodes(&self, tx: TxId, known: Known) -> impl Iterator<Item = NodeId> {
        let from_first = self.known.range((tx, known, NodeId(0))..);
        from_first.take_while(move |entry| (entry.0, entry.1) == (tx, known)).map(|(.., node)| *node)
    }

    /// Requires `needed` of each node of which `among` is known. `what` is a noun phrase.
    pub(crate) fn require_of_all(&self, tx: TxId, among: Known, needed: Known, what: &str) -> Result<(), String> {
        self.nodes(tx, among).try_for_each(|node| require(self.has(tx, needed, node), format_args!("it lacks {what} of {node}")))
    }

    pub(crate) fn check_prepared(&self, tx: TxId, accesses: &[Access]) -> Result<(), String> {
        require(!self.has_any(tx, Known::StoredAbort), "its disk has the abort of this transaction")?;
        for access in accesses {
            let first = (access.key, !access.is_write(), TxId { operation: OpId(0), origin: NodeId(0), attempt: 0 });
            let mut conflicts = self.locks.range(first..).take_while(|(key, ..)| *key == access.key);
            if let Some((key, _, holder)) = conflicts.find(|(.., holder)| *holder != tx) {
                return Err(format!("{holder} is prepared too, and conflicts with it on key {key}"));
            }
        }
        Ok(())
    }

    pub(crate) fn note_prepared(&mut self, tx: TxId, accesses: &[Access]) {
        self.locks.extend(accesses.iter().map(|access| (access.key, access.is_write(), tx)));
        self.prepared.insert(tx, accesses.to_vec());
    }

    pub(crate) fn note_outcome(&mut self, me: NodeId, tx: TxId, commit: bool) {
        self.release_locks(tx);
        if !commit {
            self.add(tx, Known::StoredAbort, me);
        }
    }

    pub(crate) fn release_locks(&mut self, tx: TxId) {
        for access in self.prepared.remove(&tx).into_iter().flatten() {
            self.locks.remove(&(access.key, access.is_write(), tx));
        }
    }

    /// Notes what a fact tells, and judges the end of a transaction. The caller judges a decision first.
    pub(crate) fn check_fact(&mut self, me: NodeId, fact: &Fact) -> Result<(), String> {
        match *fact {
            Fact::Began { tx, ref participants } => self.add_all(tx, Known::Participates, participants.iter()),
            Fact::Voted { tx, yes } => self.add(tx, if yes { Known::VotedYes } else { Known::VotedNo }, me),
            Fact::Decided { tx, commit } | Fact::Recovered { tx, commit } => self.add(tx, Known::Decided(commit), me),
            Fact::Applied { tx, commit } => {
                let is_justified = self.has_any(tx, Known::Decided(commit)) || !commit && !self.has(tx, Known::VotedYes, me);
                return require(is_justified, "it has neither been told that decision, nor made it");
            }
            _ => {}
        }
        Ok(())
    }
}
