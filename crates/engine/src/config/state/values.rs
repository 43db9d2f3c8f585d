//! Builds, reads and prints the values of declared state.

use super::Datum;
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, NodeSet, OpId, UpdateId};
use crate::base::time::Time;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::{self, Display, Formatter};

macro_rules! convert {
    ($($($source:ty),+ => $convert:expr;)+) => {$($(
        impl From<$source> for Datum {
            fn from(value: $source) -> Datum {
                let convert: fn($source) -> Datum = $convert;
                convert(value)
            }
        }
    )+)+};
}

convert! {
    u8, u16, u32, u64, usize, i8, i16, i32, i64, isize => |number| Datum::Integer(number as i128);
    bool => Datum::Bool;
    f64 => Datum::Float;
    String => Datum::Text;
    &str, char, NodeId, UpdateId => |name| Datum::Text(name.to_string());
    i128 => Datum::Integer;
    u128 => |number| i128::try_from(number).map_or_else(|_| Datum::Text(number.to_string()), Datum::Integer);
    OpId => |operation| operation.0.into();
    Time => |time| time.0.into();
    NodeSet => |nodes| Datum::list(nodes.iter());
}

impl<T: Into<Datum>> From<Option<T>> for Datum {
    fn from(value: Option<T>) -> Datum {
        value.map_or(Datum::Null, Into::into)
    }
}

macro_rules! convert_collections {
    ($(<$($parameter:ident),+> $source:ty => |$value:pat_param| $datum:expr;)+) => {$(
        impl<$($parameter: Into<Datum>),+> From<$source> for Datum {
            fn from($value: $source) -> Datum {
                $datum
            }
        }
    )+};
}

convert_collections! {
    <T> Vec<T> => |items| Datum::list(items);
    <T> VecDeque<T> => |items| Datum::list(items);
    <T> BTreeSet<T> => |items| Datum::list(items);
    <T> ChunkSet<T> => |items| Datum::list(items);
    <K, V> BTreeMap<K, V> => |entries| Datum::map(entries);
    <K, V> ChunkMap<K, V> => |entries| Datum::map(entries);
    <A, B> (A, B) => |(a, b)| Datum::List(vec![a.into(), b.into()]);
    <A, B, C> (A, B, C) => |(a, b, c)| Datum::List(vec![a.into(), b.into(), c.into()]);
    <A, B, C, D> (A, B, C, D) => |(a, b, c, d)| Datum::List(vec![a.into(), b.into(), c.into(), d.into()]);
}

impl<T: Into<Datum>, const N: usize> From<[T; N]> for Datum {
    fn from(items: [T; N]) -> Datum {
        Datum::list(items)
    }
}

/// The readers serve initial states. Their errors say what was expected.
impl Datum {
    pub fn list(items: impl IntoIterator<Item = impl Into<Datum>>) -> Datum {
        Datum::List(items.into_iter().map(Into::into).collect())
    }

    pub fn map(entries: impl IntoIterator<Item = (impl Into<Datum>, impl Into<Datum>)>) -> Datum {
        Datum::Map(entries.into_iter().map(|(key, value)| (key.into(), value.into())).collect())
    }

    /// Whether this is null, or a list or map without items.
    pub fn is_empty(&self) -> bool {
        match self {
            Datum::List(items) => items.is_empty(),
            Datum::Map(entries) => entries.is_empty(),
            _ => *self == Datum::Null,
        }
    }

    /// The entry of a map or record with this key, or the item of a list at this position from 1. Otherwise null.
    pub fn get(&self, key: &str) -> &Datum {
        let found = match self {
            Datum::List(items) => key.parse::<usize>().ok().and_then(|position| items.get(position.checked_sub(1)?)),
            Datum::Map(entries) => entries.iter().find(|(known, _)| known.to_string() == key).map(|(_, value)| value),
            Datum::Record(fields) => fields.iter().find(|(name, _)| *name == key).map(|(_, value)| value),
            Datum::Variant(_, content) => Some(content.get(key)),
            _ => None,
        };
        found.unwrap_or(&Datum::Null)
    }

    fn unexpected<T>(&self, expected: &str) -> Result<T, String> {
        Err(format!("expected {expected}, found {self:.4}"))
    }

    pub fn integer<T: TryFrom<i128>>(&self) -> Result<T, String> {
        let Datum::Integer(number) = self else { return self.unexpected("a whole number") };
        T::try_from(*number).map_err(|_| format!("{number} is out of range"))
    }

    /// Accepts `2` and `"n2"`.
    pub fn node(&self, node_count: usize) -> Result<NodeId, String> {
        let text = self.to_string();
        let node = text.strip_prefix('n').unwrap_or(&text).parse().ok().map(NodeId).filter(|node| node.index() < node_count);
        node.map_or_else(|| self.unexpected(&format!("a node from n0 to n{}", node_count - 1)), Ok)
    }

    pub fn items(&self) -> Result<&[Datum], String> {
        if let Datum::List(items) = self { Ok(items) } else { self.unexpected("a list") }
    }

    pub fn entries(&self) -> Result<&[(Datum, Datum)], String> {
        if let Datum::Map(entries) = self { Ok(entries) } else { self.unexpected("a table") }
    }

    /// The entries of a map whose keys are numbers. Any other value is the entry for the key `first`, and the items of a list
    /// count from there.
    pub fn numbered(&self, first: u32) -> Vec<(u32, &Datum)> {
        let number = |key: &Datum| key.to_string().parse().ok();
        let entries = match self {
            Datum::Null => Some(Vec::new()),
            Datum::List(items) => Some((first..).zip(items).collect()),
            Datum::Map(entries) => entries.iter().map(|(key, value)| Some((number(key)?, value))).collect(),
            _ => None,
        };
        entries.unwrap_or_else(|| vec![(first, self)])
    }

    /// The entries of a map that has no other keys. A missing one is null.
    pub fn fields<const N: usize>(&self, names: [&str; N]) -> Result<[&Datum; N], String> {
        match self.entries().is_ok_and(|entries| entries.iter().all(|(key, _)| names.contains(&key.to_string().as_str()))) {
            true => Ok(names.map(|name| self.get(name))),
            false => self.unexpected(&format!("a table with {}", names.join(" and "))),
        }
    }

    /// The number of values in the tree.
    pub(crate) fn size(&self) -> usize {
        1 + match self {
            Datum::List(items) => items.iter().map(Datum::size).sum(),
            Datum::Map(entries) => entries.iter().map(|(key, value)| key.size() + value.size()).sum(),
            Datum::Record(fields) => fields.iter().map(|(_, value)| value.size()).sum(),
            Datum::Variant(_, content) => content.size(),
            Datum::Text(text) => text.len() / 16,
            _ => 0,
        }
    }
}

/// With a precision, as in `{:.8}`, only the last so many items of each list and map are written.
impl Display for Datum {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut group = |[open, close]: [&str; 2], count: usize, item: &dyn Fn(usize, &mut Formatter<'_>) -> fmt::Result| {
            let skipped = f.precision().map_or(0, |shown| count.saturating_sub(shown));
            f.write_str(open)?;
            if skipped > 0 {
                write!(f, "({skipped} more)")?;
            }
            for index in skipped..count {
                f.write_str(if index == 0 { "" } else { ", " })?;
                item(index, f)?;
            }
            f.write_str(close)
        };
        match self {
            Datum::List(items) => group(["[", "]"], items.len(), &|index, f| items[index].fmt(f)),
            Datum::Map(entries) => {
                group(["{", "}"], entries.len(), &|index, f| write!(f, "{}: ", entries[index].0).and(entries[index].1.fmt(f)))
            }
            Datum::Record(fields) => {
                group(["{", "}"], fields.len(), &|index, f| write!(f, "{}: ", fields[index].0).and(fields[index].1.fmt(f)))
            }
            Datum::Variant(name, content) if **content == Datum::Null => f.write_str(name),
            Datum::Variant(name, content) => write!(f, "{name} ").and(content.fmt(f)),
            Datum::Opaque => f.write_str("…"),
            Datum::Null => f.write_str("none"),
            Datum::Bool(flag) => write!(f, "{flag}"),
            Datum::Integer(number) => write!(f, "{number}"),
            Datum::Float(number) => write!(f, "{number}"),
            Datum::Text(text) => f.write_str(text),
        }
    }
}
