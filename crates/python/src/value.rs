//! A Python value as plain data, with its size, its digest and its text. None of them depends on the version of Python.

use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::datum::Datum;
use quorate_engine::random::Hasher64;
use quorate_harness::hosted::intern;
use std::cell::RefCell;
use std::fmt::{self, Debug, Formatter};
use std::hash::Hasher;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Value {
    None,
    Bool(bool),
    Int(i64),
    /// An integer beyond 64 bits: whether it is negative, and its digits of 15 bits, from the lowest.
    BigInt(bool, Vec<u16>),
    /// The bits of the number.
    Float(u64),
    /// UTF-8, in which Python also allows surrogates.
    Text(Vec<u8>),
    Bytes(Vec<u8>),
    /// The items of a set are sorted.
    Items(Collection, Vec<Value>),
    /// In the order of insertion.
    Dict(Vec<(Value, Value)>),
    /// A dataclass, a named tuple, an array or a member of an enum. Bytes may follow the fields, with which the worker restores
    /// further attributes. They count for no size or digest.
    Record(&'static Shape, Vec<Value>),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Collection {
    Tuple,
    List,
    Set,
    FrozenSet,
}

impl Collection {
    pub(crate) fn is_set(self) -> bool {
        matches!(self, Collection::Set | Collection::FrozenSet)
    }
}

/// The class of a record.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Shape {
    pub(crate) name: &'static str,
    pub(crate) fields: Vec<&'static str>,
    /// The worker's key of the class: its full name and its fields, between spaces.
    pub(crate) tag: &'static str,
}

impl Shape {
    pub(crate) fn of(tag: &str) -> &'static Shape {
        thread_local! {
            static SHAPES: RefCell<ChunkMap<&'static str, &'static Shape>> = const { RefCell::new(ChunkMap::new()) };
        }
        SHAPES.with_borrow_mut(|shapes| {
            shapes.get(tag).copied().unwrap_or_else(|| {
                let tag = intern(tag);
                let mut words = tag.split(' ');
                let name = words.next().and_then(|path| path.rsplit('.').next()).unwrap_or(tag);
                let shape = &*Box::leak(Box::new(Shape { name, fields: words.collect(), tag }));
                shapes.insert(tag, shape);
                shape
            })
        })
    }
}

/// A value without its parts. A collection has their number.
#[derive(Clone, Copy)]
pub(crate) enum Head<'a> {
    None,
    Bool(bool),
    Int(i64),
    BigInt(bool, &'a [u16]),
    Float(u64),
    Text(&'a [u8]),
    Bytes(&'a [u8]),
    Items(Collection, usize),
    Dict(usize),
    Record(&'static Shape),
}

/// Most callers know the variant, so inlining leaves one arm.
impl Head<'_> {
    #[inline(always)]
    pub(crate) fn size(self) -> u64 {
        match self {
            Head::None | Head::Bool(_) => 1,
            Head::Int(_) | Head::Float(_) => 8,
            Head::BigInt(_, digits) => {
                let highest_bits = digits.last().map_or(0, |digit| u16::BITS - digit.leading_zeros());
                (15 * (digits.len() as u64 - 1) + u64::from(highest_bits)).div_ceil(8)
            }
            Head::Text(bytes) | Head::Bytes(bytes) => 4 + bytes.len() as u64,
            Head::Record(shape) => u64::from(shape.fields.is_empty()),
            Head::Items(Collection::Tuple, _) => 0,
            Head::Items(..) | Head::Dict(_) => 4,
        }
    }

    #[inline(always)]
    pub(crate) fn add_to(self, hasher: &mut Hasher64) {
        let (tag, word) = match self {
            Head::None => (0, 0),
            Head::Bool(flag) => (1, u64::from(flag)),
            Head::Int(number) => (2, number as u64),
            Head::BigInt(is_negative, digits) => (3 + u64::from(is_negative), digits.len() as u64),
            Head::Float(bits) => (5, bits),
            Head::Text(_) => (6, 0),
            Head::Bytes(_) => (7, 0),
            Head::Dict(count) => (8, count as u64),
            Head::Record(shape) => (9, shape.fields.len() as u64),
            Head::Items(collection, count) => (10 + collection as u64, count as u64),
        };
        hasher.write_u64(tag);
        hasher.write_u64(word);
        match self {
            Head::BigInt(_, digits) => digits.iter().for_each(|digit| hasher.write_u64((*digit).into())),
            Head::Text(bytes) | Head::Bytes(bytes) => hasher.write(bytes),
            Head::Record(shape) => hasher.write(shape.name.as_bytes()),
            _ => {}
        }
    }
}

impl Value {
    pub(crate) fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    pub(crate) fn tuple(items: impl IntoIterator<Item = Value>) -> Value {
        Value::Items(Collection::Tuple, items.into_iter().collect())
    }

    pub(crate) fn number(number: u64) -> Value {
        i64::try_from(number).map_or_else(
            |_| Value::BigInt(false, (0..5).map(|digit| (number >> (15 * digit) & 0x7fff) as u16).collect()),
            Value::Int,
        )
    }

    pub(crate) fn as_number(&self) -> Option<u64> {
        if let Value::Int(number) = self { u64::try_from(*number).ok() } else { None }
    }

    pub(crate) fn as_text(&self) -> Option<String> {
        if let Value::Text(text) = self { Some(String::from_utf8_lossy(text).into_owned()) } else { None }
    }

    pub(crate) fn as_items(&self) -> Option<&[Value]> {
        if let Value::Items(_, items) = self { Some(items) } else { None }
    }

    pub(crate) fn head(&self) -> Head<'_> {
        match self {
            Value::None => Head::None,
            Value::Bool(flag) => Head::Bool(*flag),
            Value::Int(number) => Head::Int(*number),
            Value::BigInt(is_negative, digits) => Head::BigInt(*is_negative, digits),
            Value::Float(bits) => Head::Float(*bits),
            Value::Text(text) => Head::Text(text),
            Value::Bytes(bytes) => Head::Bytes(bytes),
            Value::Items(collection, items) => Head::Items(*collection, items.len()),
            Value::Dict(entries) => Head::Dict(entries.len()),
            Value::Record(shape, _) => Head::Record(shape),
        }
    }

    /// The values directly within this one.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &Value> {
        let (items, entries) = match self {
            Value::Items(_, items) => (&items[..], &[][..]),
            Value::Record(shape, items) => (&items[..shape.fields.len()], &[][..]),
            Value::Dict(entries) => (&[][..], &entries[..]),
            _ => (&[][..], &[][..]),
        };
        items.iter().chain(entries.iter().flat_map(|(key, value)| [key, value]))
    }

    /// How deep the worker must look for records: 0 if there are none, 1 if only the whole value is one, and otherwise 2.
    pub(crate) fn record_depth(&self) -> u8 {
        if self.parts().any(Value::has_record) { 2 } else { matches!(self, Value::Record(..)).into() }
    }

    fn has_record(&self) -> bool {
        match self {
            Value::Record(..) => true,
            Value::Items(_, items) => items.iter().any(|item| !matches!(item, Value::Int(_)) && item.has_record()),
            Value::Dict(_) => self.parts().any(Value::has_record),
            _ => false,
        }
    }

    /// The bytes that the same data has as a message in Rust, where a collection begins with its length, and a tuple does not.
    pub(crate) fn size(&self) -> u64 {
        self.head().size() + self.parts().map(|part| if let Value::Int(_) = part { 8 } else { part.size() }).sum::<u64>()
    }

    pub(crate) fn digest(&self) -> u64 {
        let mut hasher = Hasher64::new();
        self.add_to(&mut hasher);
        hasher.finish64()
    }

    /// Of a normalised value. That of a set is a sum over its items, so that a change can be added to it.
    pub(crate) fn form_digest(&self) -> u64 {
        const OF_EMPTY_SET: u64 = 0x9e37_79b9_7f4a_7c15;
        match self {
            Value::Items(Collection::Set, items) => items.iter().map(Value::digest).fold(OF_EMPTY_SET, u64::wrapping_add),
            other => other.digest(),
        }
    }

    fn add_to(&self, hasher: &mut Hasher64) {
        self.head().add_to(hasher);
        // Most parts are integers, which are spared a call.
        self.parts().for_each(|part| match part {
            Value::Int(number) => Head::Int(*number).add_to(hasher),
            _ => part.add_to(hasher),
        });
    }

    /// Removes the differences that `==` ignores in Python: the order of a dict, and the types of sets and of numbers.
    pub(crate) fn normalise(&mut self) {
        match self {
            Value::Bool(flag) => *self = Value::Int((*flag).into()),
            Value::Float(bits) => {
                let number = f64::from_bits(*bits);
                let is_small = (i64::MIN as f64..i64::MAX as f64).contains(&number);
                if is_small && number as i64 as f64 == number {
                    *self = Value::Int(number as i64);
                } else if !is_small && number.is_finite() {
                    let rests = std::iter::successors(Some(number.abs()), |rest| Some((rest / 32768.0).floor()));
                    *self = Value::BigInt(
                        number < 0.0,
                        rests.take_while(|rest| *rest > 0.0).map(|rest| (rest % 32768.0) as u16).collect(),
                    );
                }
            }
            Value::Items(collection, items) => {
                items.iter_mut().for_each(Value::normalise);
                if collection.is_set() {
                    *collection = Collection::Set;
                    items.compact_sort();
                }
            }
            Value::Record(_, fields) => fields.iter_mut().for_each(Value::normalise),
            Value::Dict(entries) => {
                entries.iter_mut().flat_map(|(key, value)| [key, value]).for_each(Value::normalise);
                entries.compact_sort();
            }
            _ => {}
        }
    }
}

/// Writes the text of the same data in Rust, which diagrams turn into words.
impl From<&Value> for Datum {
    fn from(value: &Value) -> Datum {
        match value {
            Value::None => Datum::Null,
            Value::Bool(flag) => Datum::Bool(*flag),
            Value::Int(number) => Datum::Integer((*number).into()),
            Value::BigInt(is_negative, digits) => {
                let size =
                    digits.iter().rev().try_fold(0_i128, |size, digit| Some(size.checked_mul(1 << 15)? + i128::from(*digit)));
                size.map_or(Datum::Opaque, |size| Datum::Integer(if *is_negative { -size } else { size }))
            }
            Value::Float(bits) => Datum::Float(f64::from_bits(*bits)),
            Value::Text(text) => Datum::Text(String::from_utf8_lossy(text).into_owned()),
            Value::Bytes(bytes) => Datum::Text(bytes.escape_ascii().to_string()),
            Value::Items(_, items) => Datum::List(items.iter().map(Datum::from).collect()),
            Value::Dict(entries) => Datum::Map(entries.iter().map(|(key, value)| (key.into(), value.into())).collect()),
            Value::Record(shape, values) if shape.tag == "numpy.ndarray values" => Datum::from(&values[0]),
            Value::Record(shape, values) => {
                Datum::variant(shape.name, shape.fields.iter().copied().zip(values.iter().map(Datum::from)).collect())
            }
        }
    }
}

impl Debug for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Value::None => f.write_str("None"),
            Value::Bool(flag) => flag.fmt(f),
            Value::Int(number) => number.fmt(f),
            Value::BigInt(..) => write!(f, "#{:016x}", self.digest()),
            Value::Float(bits) => f64::from_bits(*bits).fmt(f),
            Value::Text(text) => String::from_utf8_lossy(text).fmt(f),
            Value::Bytes(bytes) => write!(f, "\"{}\"", bytes.escape_ascii()),
            Value::Items(Collection::Tuple, items) => {
                f.write_str("(")?;
                for (index, item) in items.iter().enumerate() {
                    write!(f, "{}{item:?}", if index == 0 { "" } else { ", " })?;
                }
                f.write_str(")")
            }
            Value::Items(Collection::List, items) => f.debug_list().entries(items).finish(),
            Value::Items(_, items) => f.debug_set().entries(items).finish(),
            Value::Dict(entries) => f.debug_map().entries(entries.iter().map(|(key, value)| (key, value))).finish(),
            Value::Record(shape, values) => {
                let mut text = f.debug_struct(shape.name);
                shape.fields.iter().zip(values).for_each(|(name, value)| _ = text.field(name, value));
                text.finish()
            }
        }
    }
}
