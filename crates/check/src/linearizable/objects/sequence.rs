//! Sequential queues, stacks and append-only lists.

use super::removal_times::RemovalTimes;
use crate::history::{Answer, Call, Value, ValueTable};
use crate::linearizable::fingerprint::{Power, RollingHash};
use crate::linearizable::object::Object;
use std::collections::VecDeque;

/// A queue (first in, first out) or a stack (last in, first out).
pub(in crate::linearizable) struct QueueOrStack {
    elements: VecDeque<Value>,
    hash: RollingHash,
    is_stack: bool,
    /// For stacks: the hash of the elements below each element.
    hashes_below: Vec<RollingHash>,
    /// For queues: the [`Power`] of each length reached so far, needed to remove the front element from the hash.
    powers: Vec<Power>,
    removal_times: RemovalTimes,
}

/// An operation on a queue or stack with its answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linearizable) enum Op {
    Insert(Value),
    /// A removal that returned this element, or `null` if the object was empty.
    TakeElement(Value),
    /// A removal with an unknown outcome, which takes whichever element is next.
    TakeAny,
}

/// The data needed to undo an operation: the hash before it, and the element that it took.
pub(in crate::linearizable) struct Undo {
    hash: RollingHash,
    taken: Option<Value>,
}

/// Converts a call and its answer; `None` if the operation neither observes nor changes the object.
pub(in crate::linearizable) fn convert_op(call: &Call, answer: Option<&Answer>) -> Option<Op> {
    match (call, answer) {
        (Call::Insert(value), _) => Some(Op::Insert(*value)),
        (Call::Take, Some(Answer::Value(value))) => Some(Op::TakeElement(*value)),
        (Call::Take, _) => Some(Op::TakeAny),
        _ => None,
    }
}

impl QueueOrStack {
    /// Creates an object with these initial elements. `removal_times` covers all elements.
    pub(in crate::linearizable) fn new(values: &[Value], is_stack: bool, removal_times: RemovalTimes) -> QueueOrStack {
        let (hash, elements, hashes_below, powers) =
            (RollingHash::default(), VecDeque::new(), Vec::new(), vec![Power::for_length(0)]);
        let mut object = QueueOrStack { elements, hash, is_stack, hashes_below, powers, removal_times };
        for value in values {
            object.insert(*value);
        }
        object
    }

    fn insert(&mut self, value: Value) {
        if self.is_stack {
            self.hashes_below.push(self.hash);
        } else if self.powers.len() <= self.elements.len() {
            let next_power = self.powers[self.powers.len() - 1].next();
            self.powers.push(next_power);
        }
        self.elements.push_back(value);
        self.removal_times.insert(value);
        self.hash = self.hash.with_element(self.removal_times.fingerprint(value));
    }

    /// The element that would be taken next.
    fn peek(&self) -> Option<Value> {
        if self.is_stack { self.elements.back().copied() } else { self.elements.front().copied() }
    }

    /// Removes the next element. Returns `None` if the object is empty.
    fn take(&mut self) -> Option<Undo> {
        let previous_hash = self.hash;
        let taken = if self.is_stack {
            self.hash = self.hashes_below.pop()?;
            self.removal_times.deadlines.pop();
            self.elements.pop_back()?
        } else {
            let first = self.elements.pop_front()?;
            self.hash = self.hash.without_first(self.removal_times.fingerprint(first), self.powers[self.elements.len()]);
            first
        };
        Some(Undo { hash: previous_hash, taken: Some(taken) })
    }
}

impl Object for QueueOrStack {
    type Op = Op;
    type Undo = Undo;

    fn apply(&mut self, op: &Op) -> Option<Undo> {
        let unchanged = Undo { hash: self.hash, taken: None };
        match *op {
            Op::Insert(value) if self.removal_times.forbids_insert(value) => None,
            Op::Insert(value) => {
                self.insert(value);
                Some(unchanged)
            }
            Op::TakeElement(Value::NULL) => self.elements.is_empty().then_some(unchanged),
            Op::TakeElement(value) if self.peek() == Some(value) => self.take(),
            Op::TakeElement(_) => None,
            Op::TakeAny => self.take(),
        }
    }

    fn undo(&mut self, op: &Op, undo: Undo) {
        let hash_after = self.hash;
        self.hash = undo.hash;
        match (op, undo.taken) {
            (Op::Insert(value), _) => {
                self.elements.pop_back();
                self.removal_times.undo_insert(*value);
                if self.is_stack {
                    self.hashes_below.pop();
                }
            }
            (_, Some(taken)) if self.is_stack => {
                self.elements.push_back(taken);
                self.removal_times.push_deadline(taken);
                self.hashes_below.push(hash_after);
            }
            (_, Some(taken)) => self.elements.push_front(taken),
            (_, None) => {}
        }
    }

    fn fingerprint(&self) -> u128 {
        self.hash.fingerprint()
    }

    fn is_read_only(op: &Op) -> bool {
        *op == Op::TakeElement(Value::NULL)
    }

    fn describe(&self, names: &ValueTable) -> String {
        describe_elements(if self.is_stack { "stack" } else { "queue" }, names, self.elements.len(), self.elements.iter())
    }
}

/// An append-only list. Its operations borrow the read results from the history.
pub(in crate::linearizable) struct List<'a> {
    elements: Vec<Value>,
    hash: RollingHash,
    /// The longest list that any read returned. The list only grows, so an append that deviates from it can be rejected at once.
    longest_read: &'a [Value],
}

/// An operation on a list with its answer.
#[derive(PartialEq)]
pub(in crate::linearizable) enum ListOp<'a> {
    Append(Value),
    Read(&'a [Value], RollingHash),
}

impl<'a> ListOp<'a> {
    /// Creates a read that returned `values`, with their hash precomputed.
    pub(in crate::linearizable) fn read(values: &'a [Value]) -> ListOp<'a> {
        ListOp::Read(values, values.iter().fold(RollingHash::default(), |hash, value| hash.with_element(u64::from(value.0))))
    }
}

impl<'a> List<'a> {
    pub(in crate::linearizable) fn new(longest_read: &'a [Value]) -> List<'a> {
        List { elements: Vec::new(), hash: RollingHash::default(), longest_read }
    }
}

impl<'a> Object for List<'a> {
    type Op = ListOp<'a>;
    type Undo = RollingHash;

    fn apply(&mut self, op: &ListOp<'a>) -> Option<RollingHash> {
        let List { elements, hash: current_hash, longest_read } = self;
        let previous_hash = *current_hash;
        match op {
            ListOp::Append(value) if longest_read.get(elements.len()).is_some_and(|expected| expected != value) => None,
            ListOp::Append(value) => {
                elements.push(*value);
                *current_hash = current_hash.with_element(u64::from(value.0));
                Some(previous_hash)
            }
            ListOp::Read(read_elements, hash) => (previous_hash == *hash && *elements == *read_elements).then_some(previous_hash),
        }
    }

    fn undo(&mut self, op: &ListOp<'a>, previous_hash: RollingHash) {
        self.hash = previous_hash;
        if let ListOp::Append(_) = op {
            self.elements.pop();
        }
    }

    fn fingerprint(&self) -> u128 {
        self.hash.fingerprint()
    }

    fn is_read_only(op: &ListOp<'a>) -> bool {
        matches!(op, ListOp::Read(..))
    }

    fn describe(&self, names: &ValueTable) -> String {
        describe_elements("list", names, self.elements.len(), self.elements.iter())
    }
}

/// Describes the first few elements: `the queue holds [1, 2]`.
fn describe_elements<'a>(noun: &str, names: &ValueTable, count: usize, values: impl Iterator<Item = &'a Value>) -> String {
    const ELEMENTS_MAX: usize = 8;
    let described_values: Vec<String> = values.take(ELEMENTS_MAX).map(|value| names.describe(*value)).collect();
    let ellipsis = if count > ELEMENTS_MAX { ", …" } else { "" };
    format!("the {noun} holds [{}{ellipsis}]", described_values.join(", "))
}
