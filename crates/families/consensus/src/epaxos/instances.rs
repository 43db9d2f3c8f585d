//! A replica's knowledge of all instances. Only log records change it, so a restart rebuilds it.

use super::conflicts::KeyIndex;
use super::message::{Change, FIRST_BALLOT, Id, Rivals, Value, Vote};
use super::options::Mistake;
use crate::ballot::{Ballot, Proposal};
use quorate::dense_map::DenseMap;
use quorate::prelude::{ChunkMap, ChunkSet, VersionVector};

/// An instance that the replica has not committed.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Open {
    pub(super) promised: Ballot,
    /// The coordinator's first proposal. Any command that the instance commits has at least its dependencies.
    pub(super) initial: Option<Value>,
    pub(super) pre_accepted: Option<VersionVector>,
    pub(super) accepted: Option<Proposal<Value>>,
}

impl Open {
    /// Whether the command is that of the first proposal, and so is in the index already.
    fn has_command_of(&self, value: &Value) -> bool {
        self.initial.as_ref().is_some_and(|initial| initial.command == value.command)
    }

    pub(super) fn vote(&self) -> Vote {
        match (&self.accepted, &self.initial, &self.pre_accepted) {
            (Some(accepted), ..) => Vote::Accepted(accepted.clone()),
            (_, Some(initial), Some(deps)) if initial.deps == *deps => Vote::Fast(initial.clone()),
            _ => Vote::Neither,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Instances {
    pub(super) open: ChunkMap<Id, Open>,
    pub(super) committed: DenseMap<Id, Value>,
    /// All instances up to these numbers are committed.
    pub(super) committed_prefix: VersionVector,
    /// Every command that the replica has seen, even if a no-op has replaced it.
    pub(super) index: KeyIndex,
}

impl Instances {
    pub(super) fn apply(&mut self, id: Id, change: &Change, mistake: Option<Mistake>) {
        assert!(!self.is_committed(id), "{change:?} follows the commit of {id}");
        let open = self.open.entry(id).or_default();
        match change {
            Change::PreAccepted(initial, deps) => {
                open.initial = Some(initial.clone());
                open.pre_accepted = Some(deps.clone());
                self.index.insert(id, initial);
            }
            Change::Promised(ballot) => {
                assert!(*ballot > open.promised, "the promise in {id} does not rise from {} to {ballot}", open.promised);
                if let (Some(accepted), Some(Mistake::OneBallot)) = (&mut open.accepted, mistake) {
                    accepted.ballot = open.promised;
                }
                open.promised = *ballot;
            }
            Change::Validated(initial) => {
                open.initial = Some(initial.clone());
                self.index.insert(id, initial);
            }
            Change::Accepted(proposal) => {
                assert!(proposal.ballot >= open.promised, "{id} accepts {} after promising {}", proposal.ballot, open.promised);
                open.promised = proposal.ballot;
                open.accepted = Some(proposal.clone());
                if !open.has_command_of(&proposal.value) {
                    self.index.insert(id, &proposal.value);
                }
            }
            Change::Committed(value) => {
                if !open.has_command_of(value) {
                    self.index.insert(id, value);
                }
                self.open.remove(&id);
                self.committed.insert(id, value.clone());
                while self.is_committed(Id { number: self.committed_prefix.count(id.origin) + 1, ..id }) {
                    self.committed_prefix.increment(id.origin);
                }
            }
        }
    }

    pub(super) fn is_committed(&self, id: Id) -> bool {
        self.committed.contains_key(&id)
    }

    pub(super) fn promised(&self, id: Id) -> Ballot {
        self.open.get(&id).map_or(FIRST_BALLOT, |open| open.promised)
    }

    /// The commands that would break visibility if `id` committed `value`.
    pub(super) fn rivals(&self, id: Id, value: &Value) -> Rivals {
        let mut rivals = ChunkSet::new();
        for other in self.index.missed_by(value).filter(|other| *other != id) {
            if self.committed.get(&other).is_some_and(|committed| committed.misses(id)) {
                return Rivals::Committed;
            }
            let initial = self.open.get(&other).and_then(|open| open.initial.as_ref());
            if initial.is_some_and(|initial| initial.misses(id)) {
                rivals.insert(other);
            }
        }
        Rivals::Open(rivals.into_iter().collect())
    }
}
