//! Sequential models of semaphores, and of locks that track their holder (owned, reentrant and fenced locks).

use crate::history::{Answer, Call, History, Init, Model, Operation, ValueTable, process_name};
use crate::linearizable::fingerprint::{HashDomain, salt_fingerprint, zobrist};
use crate::linearizable::object::Object;
use quorate_collections::ChunkMap;

/// A number of permits and the processes that hold them. A lock has one permit; a reentrant lock lets its holder acquire it
/// again.
pub(in crate::linearizable) struct Lock {
    /// For a lock, the maximum number of holders (one). For a semaphore, the number of permits.
    permits: i64,
    /// The maximum number of permits that one process can hold at a time.
    holds_max: i64,
    is_semaphore: bool,
    /// Maps each holding process to its number of permits. Invariant: no count is 0.
    holds: ChunkMap<i64, i64>,
    fencing: Fencing,
}

/// The state needed to validate fencing tokens.
#[derive(Clone, Copy, Default)]
pub(in crate::linearizable) struct Fencing {
    /// The highest token issued so far.
    highest: Option<i64>,
    /// The token of the current holder, if it is known.
    current: Option<i64>,
}

/// An operation with its answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linearizable) enum Op {
    /// The acquiring process, and its fencing token if the history records one.
    Acquire(i64, Option<i64>),
    /// The releasing process.
    Release(i64),
}

/// Converts an acquire or release and its answer.
pub(in crate::linearizable) fn convert_op(operation: &Operation, answer: Option<&Answer>) -> Op {
    match (&operation.call, answer) {
        (Call::Acquire, Some(Answer::Number(token))) => Op::Acquire(operation.process, Some(*token)),
        (Call::Acquire, _) => Op::Acquire(operation.process, None),
        _ => Op::Release(operation.process),
    }
}

impl Lock {
    pub(in crate::linearizable) fn new(history: &History) -> Lock {
        let limit = match history.init {
            Init::Number(number) => Some(number),
            _ => None,
        };
        let is_semaphore = history.model == Model::Semaphore;
        let (permits, holds_max) = match history.model {
            Model::Semaphore => (limit.unwrap_or(1), i64::MAX),
            Model::ReentrantMutex => (1, limit.unwrap_or(i64::MAX)),
            _ => (1, limit.unwrap_or(1)),
        };
        Lock { permits, holds_max, is_semaphore, holds: ChunkMap::new(), fencing: Fencing::default() }
    }

    /// Whether a process can get a permit now.
    fn can_acquire(&self, process: i64) -> bool {
        let hold_count = self.holds.get(&process).copied().unwrap_or(0);
        let taken: i64 = if self.is_semaphore { self.holds.values().sum() } else { self.holds.len() as i64 };
        hold_count < self.holds_max && (taken < self.permits || hold_count > 0 && !self.is_semaphore)
    }
}

impl Object for Lock {
    type Op = Op;
    type Undo = Fencing;

    fn apply(&mut self, op: &Op) -> Option<Fencing> {
        let fencing_before = self.fencing;
        match *op {
            Op::Acquire(process, token) => {
                if !self.can_acquire(process) {
                    return None;
                }
                let hold_count = self.holds.get(&process).copied().unwrap_or(0);
                let is_valid = |token: i64| match self.fencing.current {
                    // A holder that acquires again keeps its token.
                    Some(current) if hold_count > 0 => current == token,
                    _ => self.fencing.highest.is_none_or(|highest| highest < token),
                };
                if token.is_some_and(|token| !is_valid(token)) {
                    return None;
                }
                self.fencing = Fencing {
                    highest: self.fencing.highest.max(token),
                    current: if hold_count == 0 { token } else { token.or(self.fencing.current) },
                };
                self.holds.insert(process, hold_count + 1);
            }
            Op::Release(process) => match self.holds.get_mut(&process)? {
                1 => {
                    self.holds.remove(&process);
                    self.fencing.current = None;
                }
                hold_count => *hold_count -= 1,
            },
        }
        Some(fencing_before)
    }

    fn undo(&mut self, op: &Op, fencing_before: Fencing) {
        self.fencing = fencing_before;
        match *op {
            Op::Acquire(process, _) => match self.holds.get_mut(&process) {
                Some(hold_count @ 2..) => *hold_count -= 1,
                _ => drop(self.holds.remove(&process)),
            },
            Op::Release(process) => *self.holds.entry(process).or_insert(0) += 1,
        }
    }

    fn fingerprint(&self) -> u128 {
        let hash = |salt: u32, number: i64| salt_fingerprint(salt, zobrist(HashDomain::State, number.cast_unsigned()));
        let holds = self.holds.iter().map(|(process, hold_count)| hash(2 + *hold_count as u32, *process));
        let tokens = [(0, self.fencing.highest), (1, self.fencing.current)];
        let tokens = tokens.into_iter().filter_map(|(salt, token)| Some(hash(salt, token?)));
        holds.chain(tokens).fold(0, |combined, hash| combined ^ hash)
    }

    fn is_read_only(_op: &Op) -> bool {
        false
    }

    fn describe(&self, _names: &ValueTable) -> String {
        let describe_hold = |(process, hold_count): (&i64, &i64)| match hold_count {
            1 => process_name(process),
            _ => format!("{} ({hold_count} times)", process_name(process)),
        };
        let noun = if self.is_semaphore { "semaphore" } else { "lock" };
        match self.holds.len() {
            0 => format!("the {noun} is free"),
            _ => format!("the {noun} is held by {}", self.holds.iter().map(describe_hold).collect::<Vec<_>>().join(", ")),
        }
    }
}
