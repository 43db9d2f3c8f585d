//! A sequential counter.

use crate::history::{Answer, Call, ValueTable};
use crate::linearizable::fingerprint::{HashDomain, zobrist};
use crate::linearizable::object::Object;

/// A counter. It has 128 bits, so that no history of 64-bit increments can overflow it.
pub(in crate::linearizable) struct Counter(pub(in crate::linearizable) i128);

/// An operation with its answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linearizable) enum Op {
    Add(i64),
    Read(i64),
}

/// Converts a call and its answer; `None` if the operation neither observes nor changes the counter.
pub(in crate::linearizable) fn convert_op(call: &Call, answer: Option<&Answer>) -> Option<Op> {
    match (call, answer) {
        (Call::Increment(amount), _) => Some(Op::Add(*amount)),
        (Call::Read, Some(Answer::Number(number))) => Some(Op::Read(*number)),
        _ => None,
    }
}

impl Object for Counter {
    type Op = Op;
    type Undo = ();

    fn apply(&mut self, op: &Op) -> Option<()> {
        match op {
            Op::Add(amount) => self.0 += i128::from(*amount),
            Op::Read(number) if self.0 == i128::from(*number) => {}
            Op::Read(_) => return None,
        }
        Some(())
    }

    fn undo(&mut self, op: &Op, (): ()) {
        if let Op::Add(amount) = op {
            self.0 -= i128::from(*amount);
        }
    }

    fn fingerprint(&self) -> u128 {
        zobrist(HashDomain::State, self.0 as u64) ^ zobrist(HashDomain::Member, (self.0 >> 64) as u64)
    }

    fn is_read_only(op: &Op) -> bool {
        matches!(op, Op::Read(_) | Op::Add(0))
    }

    fn commutes(op: &Op, other: &Op) -> bool {
        matches!((op, other), (Op::Add(_), Op::Add(_)))
    }

    fn describe(&self, _names: &ValueTable) -> String {
        format!("the counter is {}", self.0)
    }
}
