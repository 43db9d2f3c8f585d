//! The state that the coordinators replicate: the rounds, and the allocation that is in force in each pool.

use super::Ctx;
use super::messages::Fact;
use super::proofs::Block;
use quorate::prelude::*;

/// An entry of the Raft log. A pool is a client's key, and `value` is the number that the client's update gives the allocation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Entry {
    Open { pool: u32, operation: OpId },
    Seal { pool: u32, operation: OpId, value: u64, root: Block },
    Read { pool: u32, operation: OpId },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Decision {
    Opened { round: u32, previous: Option<u64> },
    Sealed,
    InForce(Option<u64>),
}

impl Entry {
    pub(super) fn operation(self) -> OpId {
        let (Entry::Open { operation, .. } | Entry::Seal { operation, .. } | Entry::Read { operation, .. }) = self;
        operation
    }

    /// Raft applies one entry for each id, so the first certificate of a round wins.
    pub(super) fn id(self) -> OpId {
        OpId(2 * self.operation().0 + u32::from(matches!(self, Entry::Seal { .. })))
    }

    /// Raft's state machine holds a list of words.
    pub(super) fn to_words(self) -> Vec<u64> {
        let head = |pool: u32| u64::from(pool) << 32 | u64::from(self.operation().0);
        match self {
            Entry::Open { pool, .. } => vec![0, head(pool)],
            Entry::Read { pool, .. } => vec![1, head(pool)],
            Entry::Seal { pool, value, root, .. } => [2, head(pool), value].into_iter().chain(root.words()).collect(),
        }
    }

    /// Returns the first entry and its number of words.
    pub(super) fn from_words(words: &[u64]) -> Option<(Entry, usize)> {
        let &[tag, head, ref rest @ ..] = words else { return None };
        let (pool, operation) = ((head >> 32) as u32, OpId(head as u32));
        Some(match (tag, rest) {
            (0, _) => (Entry::Open { pool, operation }, 2),
            (1, _) => (Entry::Read { pool, operation }, 2),
            (2, &[value, a, b, c, d, ..]) => (Entry::Seal { pool, operation, value, root: Block::from_words([a, b, c, d]) }, 7),
            _ => unreachable!("{words:?} does not begin with an entry"),
        })
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Ledger {
    round_count: u32,
    in_force: ChunkMap<u32, u64>,
    /// The latest decision on each operation.
    decisions: ChunkMap<OpId, Decision>,
}

impl Ledger {
    pub(super) fn latest_decision(&self, operation: OpId) -> Option<Decision> {
        self.decisions.get(&operation).copied()
    }

    /// The decision that makes the entry unnecessary, if there is one.
    pub(super) fn decision_on(&self, entry: Entry) -> Option<Decision> {
        let is_open = |decision: &Decision| matches!((entry, decision), (Entry::Seal { .. }, Decision::Opened { .. }));
        self.latest_decision(entry.operation()).filter(|decision| !is_open(decision))
    }

    pub(super) fn apply(&mut self, ctx: &mut Ctx<'_>, entry: Entry) -> Decision {
        let decision = match entry {
            Entry::Open { pool, .. } => {
                self.round_count += 1;
                Decision::Opened { round: self.round_count, previous: self.in_force.get(&pool).copied() }
            }
            Entry::Seal { operation, root, .. } => {
                if let Some(Decision::Opened { round, .. }) = self.latest_decision(operation) {
                    ctx.fact(Fact::Sealed { round, root });
                }
                Decision::Sealed
            }
            Entry::Read { pool, .. } => Decision::InForce(self.in_force.get(&pool).copied()),
        };
        self.note(entry, decision);
        decision
    }

    /// Records a decision, which may be that of another ledger.
    pub(super) fn note(&mut self, entry: Entry, decision: Decision) {
        match (entry, decision) {
            (_, Decision::Opened { round, .. }) => self.round_count = round,
            (Entry::Seal { pool, value, .. }, _) | (Entry::Read { pool, .. }, Decision::InForce(Some(value))) => {
                self.in_force.insert(pool, value);
            }
            _ => {}
        }
        self.decisions.insert(entry.operation(), decision);
    }
}
