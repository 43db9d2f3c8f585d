//! A sequential set of values.

use crate::history::{Answer, Call, Value, ValueTable};
use crate::linearizable::fingerprint::{HashDomain, zobrist};
use crate::linearizable::object::Object;
use quorate_collections::ChunkSet;

/// A set and its fingerprint, the XOR of its elements' hashes.
pub(in crate::linearizable) struct Set {
    elements: ChunkSet<Value>,
    fingerprint: u128,
}

/// An operation with its answer.
#[derive(PartialEq, Eq)]
pub(in crate::linearizable) enum Op {
    /// An add or remove. `changed` is the recorded answer to whether it changed the set, if the history has one.
    Change { value: Value, is_add: bool, changed: Option<bool> },
    /// A lookup, as (value, whether it was found).
    Contains(Value, bool),
    /// A read, as (sorted elements, their fingerprint).
    Read(Box<[Value]>, u128),
    /// A read that returned an element twice, which no set can do.
    Impossible,
}

impl Set {
    pub(in crate::linearizable) fn new(values: &[Value]) -> Set {
        let elements: ChunkSet<Value> = values.iter().copied().collect();
        let fingerprint = elements.iter().fold(0, |combined, value| combined ^ element_hash(*value));
        Set { elements, fingerprint }
    }
}

fn element_hash(value: Value) -> u128 {
    zobrist(HashDomain::State, u64::from(value.0))
}

/// Converts a call and its answer; `None` if the operation neither observes nor changes the set.
pub(in crate::linearizable) fn convert_op(call: &Call, answer: Option<&Answer>) -> Option<Op> {
    let changed = match answer {
        Some(Answer::Flag(changed)) => Some(*changed),
        _ => None,
    };
    Some(match (call, answer) {
        (Call::Add(value), _) => Op::Change { value: *value, is_add: true, changed },
        (Call::Remove(value), _) => Op::Change { value: *value, is_add: false, changed },
        (Call::Contains(value), Some(Answer::Flag(found))) => Op::Contains(*value, *found),
        (Call::Read, Some(Answer::Values(values))) => {
            let mut sorted = values.to_vec();
            sorted.sort_unstable();
            if sorted.windows(2).any(|pair| pair[0] == pair[1]) {
                return Some(Op::Impossible);
            }
            let fingerprint = sorted.iter().fold(0, |combined, value| combined ^ element_hash(*value));
            Op::Read(sorted.into(), fingerprint)
        }
        _ => return None,
    })
}

impl Object for Set {
    type Op = Op;
    /// Whether the set changed.
    type Undo = bool;

    const HAS_NEEDED_CHANGES: bool = true;

    fn apply(&mut self, op: &Op) -> Option<bool> {
        match op {
            Op::Change { value, is_add, changed } => {
                let changes_set = self.elements.contains(value) != *is_add;
                if changed.is_some_and(|answer| answer != changes_set) {
                    return None;
                }
                if changes_set {
                    self.fingerprint ^= element_hash(*value);
                    if *is_add {
                        self.elements.insert(*value)
                    } else {
                        self.elements.remove(value)
                    };
                }
                Some(changes_set)
            }
            Op::Contains(value, is_found) => (self.elements.contains(value) == *is_found).then_some(false),
            Op::Read(values, fingerprint) => {
                (self.fingerprint == *fingerprint && self.elements.iter().eq(values.iter())).then_some(false)
            }
            Op::Impossible => None,
        }
    }

    fn undo(&mut self, op: &Op, changed: bool) {
        if let Op::Change { value, is_add, .. } = op
            && changed
        {
            self.fingerprint ^= element_hash(*value);
            if *is_add {
                self.elements.remove(value)
            } else {
                self.elements.insert(*value)
            };
        }
    }

    fn fingerprint(&self) -> u128 {
        self.fingerprint
    }

    fn is_read_only(op: &Op) -> bool {
        !matches!(op, Op::Change { changed: None | Some(true), .. })
    }

    fn commutes(op: &Op, other: &Op) -> bool {
        match (op, other) {
            (Op::Change { value, .. } | Op::Contains(value, _), Op::Change { value: other, .. }) => value != other,
            _ => false,
        }
    }

    /// An unknown change of an element can wait until the next operation that involves the element. It can be dropped unless the
    /// answer of that operation depends on it. Changes of different elements commute, so a read gets them in ascending order.
    fn needed_change(&self, op: &Op) -> Option<Op> {
        let (value, is_add) = match op {
            Op::Change { value, is_add, changed } => (*value, *is_add != (*changed)?),
            Op::Contains(value, is_found) => (*value, *is_found),
            Op::Read(values, _) => {
                let common_count = self.elements.iter().zip(values).take_while(|(held, read)| held == read).count();
                let extra = self.elements.iter().nth(common_count).map(|value| (*value, false));
                let missing = values.get(common_count).map(|value| (*value, true));
                extra.into_iter().chain(missing).min()?
            }
            Op::Impossible => return None,
        };
        (self.elements.contains(&value) != is_add).then_some(Op::Change { value, is_add, changed: None })
    }

    fn describe(&self, names: &ValueTable) -> String {
        const ELEMENTS_MAX: usize = 8;
        let described_values: Vec<String> = self.elements.iter().take(ELEMENTS_MAX).map(|value| names.describe(*value)).collect();
        let ellipsis = if self.elements.len() > ELEMENTS_MAX { ", …" } else { "" };
        format!("the set holds {{{}{ellipsis}}}", described_values.join(", "))
    }
}
