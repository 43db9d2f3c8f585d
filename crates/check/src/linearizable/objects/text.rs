//! A sequential string object with get, put and append, as in a key-value store. A rolling hash of the string is its fingerprint.

use super::text_origins::{self, Origin, TextOrigins};
use crate::describe::shorten;
use crate::history::{Answer, Call, Scalar, Value, ValueTable};
use crate::linearizable::fingerprint::{Power, RollingHash};
use crate::linearizable::object::{Footprint, Object};
use std::marker::PhantomData;

/// A string with its rolling hash. The operations borrow their strings from the history.
pub(in crate::linearizable) struct Text<'a> {
    text: String,
    hash: RollingHash,
    history: PhantomData<&'a ValueTable>,
}

/// An operation with its answer. Put and append carry the hash of their text; get and put carry its [`Origin`]. A get has no
/// hash, because its text is long and most comparisons already fail on the length.
#[derive(PartialEq)]
pub(in crate::linearizable) enum Op<'a> {
    Get(&'a str, Origin),
    Put(&'a str, RollingHash, Origin),
    Append(&'a str, RollingHash, Power),
}

/// The data needed to undo an operation.
pub(in crate::linearizable) enum Undo {
    Nothing,
    /// The text and the hash before a put.
    Replaced(String, RollingHash),
    /// The length and the hash before an append.
    Appended(usize, RollingHash),
}

impl<'a> Text<'a> {
    pub(in crate::linearizable) fn new(text: &str) -> Text<'a> {
        Text { text: text.to_string(), hash: RollingHash::of_text(text), history: PhantomData }
    }
}

/// Converts a call and its answer; `None` if the operation neither observes nor changes the text.
pub(in crate::linearizable) fn convert_op<'a>(
    names: &'a ValueTable,
    call: &Call,
    answer: Option<&Answer>,
    origins: Option<&TextOrigins<'a>>,
) -> Option<Op<'a>> {
    match (call, answer) {
        (Call::Read, Some(Answer::Value(value))) => {
            let text = text(names, *value);
            Some(Op::Get(text, origins.map_or(Origin::Unknown, |origins| origins.origin_of_read(text))))
        }
        (Call::Write(value), _) => {
            let text = text(names, *value);
            Some(Op::Put(
                text,
                RollingHash::of_text(text),
                origins.map_or(Origin::Unknown, |origins| origins.origin_of_put(text)),
            ))
        }
        (Call::Append(value), _) => {
            let text = text(names, *value);
            Some(Op::Append(text, RollingHash::of_text(text), Power::for_length(text.len())))
        }
        _ => None,
    }
}

/// The text of a value; empty for `null`.
pub(in crate::linearizable) fn text(names: &ValueTable, value: Value) -> &str {
    match names.scalar(value) {
        Scalar::Text(text) => text,
        _ => "",
    }
}

impl<'a> Object for Text<'a> {
    type Op = Op<'a>;
    type Undo = Undo;

    fn apply(&mut self, op: &Op<'a>) -> Option<Undo> {
        let Text { text, hash, .. } = self;
        match op {
            Op::Get(read_text, _) => (*text == *read_text).then_some(Undo::Nothing),
            Op::Put(new, new_hash, _) => {
                let previous_text = std::mem::replace(text, (*new).to_string());
                Some(Undo::Replaced(previous_text, std::mem::replace(hash, *new_hash)))
            }
            Op::Append(appended, appended_hash, power) => {
                let undo = Undo::Appended(text.len(), *hash);
                text.push_str(appended);
                *hash = hash.followed_by(*appended_hash, *power);
                Some(undo)
            }
        }
    }

    fn undo(&mut self, _op: &Op<'a>, undo: Undo) {
        match undo {
            Undo::Nothing => {}
            Undo::Replaced(text, hash) => (self.text, self.hash) = (text, hash),
            Undo::Appended(length, hash) => {
                self.text.truncate(length);
                self.hash = hash;
            }
        }
    }

    fn fingerprint(&self) -> u128 {
        self.hash.fingerprint()
    }

    fn is_read_only(op: &Op<'a>) -> bool {
        matches!(op, Op::Get(..) | Op::Append("", ..))
    }

    fn overwrites(op: &Op<'a>, _before: &Op<'a>) -> bool {
        matches!(op, Op::Put(..))
    }

    fn add_footprints(op: &Op<'a>, footprints: &mut Vec<(u32, Footprint)>) -> Option<()> {
        let footprint = match op {
            Op::Get(.., Origin::Unknown) | Op::Put(.., Origin::Unknown) => return None,
            Op::Get(.., Origin::Text(origin)) => Footprint { needs: Some(*origin), ..Footprint::default() },
            Op::Put(.., Origin::Text(origin)) => Footprint { writes: Some(*origin), ..Footprint::default() },
            Op::Append(text, ..) => Footprint { extends: !text.is_empty(), ..Footprint::default() },
        };
        footprints.push((0, footprint));
        Some(())
    }

    fn values(&self) -> Option<Vec<u32>> {
        Some(vec![text_origins::INITIAL])
    }

    fn describe(&self, _names: &ValueTable) -> String {
        format!("the value is {:?}", shorten(&self.text))
    }
}
