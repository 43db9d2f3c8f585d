//! A sequential register with compare-and-set. A mutex is a register with two values.

use crate::history::{Answer, Call, Value, ValueTable};
use crate::linearizable::fingerprint::{HashDomain, zobrist};
use crate::linearizable::object::{Footprint, Object};

/// A register; `null` means that it is empty.
pub(in crate::linearizable) struct Register {
    value: Value,
    is_lock: bool,
}

/// An operation with its answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linearizable) enum Op {
    Read(Value),
    Write(Value),
    /// Holds (expected, new).
    CasSucceeded(Value, Value),
    /// Holds the expected value, which differed from the register's value.
    CasFailed(Value),
}

/// A mutex is a register that holds either `FREE` or `HELD`.
const FREE: Value = Value::NULL;
const HELD: Value = Value(1);

impl Register {
    pub(in crate::linearizable) fn new(value: Value) -> Register {
        Register { value, is_lock: false }
    }

    pub(in crate::linearizable) fn new_lock(is_held: bool) -> Register {
        Register { value: if is_held { HELD } else { FREE }, is_lock: true }
    }
}

/// Converts a call and its answer; `None` if the operation neither observes nor changes the register.
pub(in crate::linearizable) fn convert_op(call: &Call, answer: Option<&Answer>) -> Option<Op> {
    Some(match (call, answer) {
        (Call::Read, Some(Answer::Value(value))) => Op::Read(*value),
        (Call::Write(value), _) => Op::Write(*value),
        (Call::Cas { expected, .. }, Some(Answer::Flag(false))) => Op::CasFailed(*expected),
        (Call::Cas { expected, new }, _) => Op::CasSucceeded(*expected, *new),
        (Call::Acquire, _) => Op::CasSucceeded(FREE, HELD),
        (Call::Release, _) => Op::CasSucceeded(HELD, FREE),
        _ => return None,
    })
}

impl Object for Register {
    type Op = Op;
    type Undo = Value;

    fn apply(&mut self, op: &Op) -> Option<Value> {
        let value_before = self.value;
        self.value = match *op {
            Op::Read(value) if value_before == value => value_before,
            Op::CasFailed(expected) if value_before != expected => value_before,
            Op::Write(value) => value,
            Op::CasSucceeded(expected, new) if value_before == expected => new,
            _ => return None,
        };
        Some(value_before)
    }

    fn undo(&mut self, _op: &Op, value_before: Value) {
        self.value = value_before;
    }

    fn fingerprint(&self) -> u128 {
        zobrist(HashDomain::State, u64::from(self.value.0))
    }

    fn is_read_only(op: &Op) -> bool {
        matches!(op, Op::Read(_) | Op::CasFailed(_))
    }

    fn overwrites(op: &Op, _before: &Op) -> bool {
        matches!(op, Op::Write(_))
    }

    fn add_footprints(op: &Op, footprints: &mut Vec<(u32, Footprint)>) -> Option<()> {
        let footprint = match *op {
            Op::Read(value) => Footprint { needs: Some(value.0), ..Footprint::default() },
            Op::Write(value) => Footprint { writes: Some(value.0), ..Footprint::default() },
            Op::CasSucceeded(expected, new) => Footprint { needs: Some(expected.0), writes: Some(new.0), ..Footprint::default() },
            Op::CasFailed(expected) => Footprint { avoids: Some(expected.0), ..Footprint::default() },
        };
        footprints.push((0, footprint));
        Some(())
    }

    fn values(&self) -> Option<Vec<u32>> {
        Some(vec![self.value.0])
    }

    fn describe(&self, names: &ValueTable) -> String {
        match (self.is_lock, self.value) {
            (true, FREE) => "the lock is free".to_string(),
            (true, _) => "the lock is held".to_string(),
            (false, value) => format!("the register holds {}", names.describe(value)),
        }
    }
}
