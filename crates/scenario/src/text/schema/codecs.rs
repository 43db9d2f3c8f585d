//! Pairs the parser of each type of value with its writer.

use super::types::{self, Type};
use super::{Key, ValueShape, key};
use crate::text::error::ParseResult;
use crate::text::latency::{latency_json, parse_latency, parse_random_duration, random_duration_json};
use crate::text::spanned_value::SpannedValue;
use quorate_engine::latency::{Distribution, RandomDuration};
use quorate_engine::random::Probability;
use quorate_engine::time::{Nanos, format_duration};
use serde_json::Value;

/// A type of value with its bounds.
pub(crate) struct Codec<V> {
    pub(super) takes: Type,
    pub(super) shape: ValueShape,
    pub(crate) read: fn(&SpannedValue<'_>) -> ParseResult<V>,
    /// Returns `Value::Null` to omit the key.
    pub(crate) write: fn(&V) -> Value,
}

pub(super) const fn codec<V>(takes: Type, read: fn(&SpannedValue<'_>) -> ParseResult<V>, write: fn(&V) -> Value) -> Codec<V> {
    Codec { takes, shape: ValueShape::Value, read, write }
}

impl<V> Codec<V> {
    pub(super) const fn or_table(self, keys: &'static [Key]) -> Codec<V> {
        Codec { shape: ValueShape::ValueOrTable(keys), ..self }
    }

    pub(super) const fn key(&self, name: &'static str, help: &'static str) -> Key {
        key(name, self.takes, help).with_shape(self.shape)
    }
}

pub(super) const FLAG: Codec<bool> = codec(types::FLAG, |value| value.boolean(), |flag| (*flag).into());
pub(super) const TEXT: Codec<String> =
    codec(types::TEXT, |value| value.text_as_typed().map(String::from), |text| text.as_str().into());
pub(super) const DURATION: Codec<Nanos> = codec(types::DURATION, |value| value.duration(), |ns| format_duration(*ns).into());
pub(super) const POSITIVE_DURATION: Codec<Nanos> = Codec { read: |value| value.positive_duration(), ..DURATION };
pub(super) const PROBABILITY: Codec<Probability> = codec(types::PROBABILITY, |value| value.probability(), |p| p.to_f64().into());
pub(super) const LATENCY: Codec<Distribution> = codec(types::LATENCY, parse_latency, latency_json).or_table(super::LATENCY);
pub(super) const RANDOM_DURATION: Codec<RandomDuration> =
    codec(types::LATENCY, parse_random_duration, random_duration_json).or_table(super::LATENCY);

pub(crate) fn bytes_json(bytes: &impl std::fmt::Display) -> Value {
    format!("{bytes}B").into()
}

/// Returns the keyword for `value`. Panics if the table has none.
pub(crate) fn keyword_for<T: PartialEq>(keywords: &[(&'static str, T)], value: T) -> &'static str {
    keywords.iter().find(|(_, candidate)| *candidate == value).expect("every value has a keyword").0
}

/// A table of the entries that have a value.
pub(crate) fn table_json(entries: &mut [(&str, Option<Value>)]) -> Value {
    entries.iter_mut().filter_map(|(name, value)| Some((*name, value.take()?))).collect()
}

macro_rules! integer {
    ($bounds:expr) => {
        codec(types::INTEGER, |value| value.integer($bounds), |number| serde_json::Value::from(*number))
    };
}

/// The codec of a struct that has a declared key for each field. A last field after `;` is an `Option`. The parser reads the field
/// `first` before the others, and then passes the table and the struct to `check`.
macro_rules! record {
    ($example:literal, $name:ident { $($field:ident: $key:expr,)+ $(; $option:ident: $optional:expr,)? }
     $(, first: $first:ident)? $(, check: $check:path)?) => {
        Codec {
            takes: types::table($example),
            shape: super::ValueShape::Table(&[$($key.key,)+ $($optional.key)?]),
            read: |table| {
                $(let $field = || const { $key }.read(table);)+
                $($first()?;)?
                Ok($name { $($field: $field()?,)+ $($option: table.optional($optional.key.name, $optional.codec.read)?)? })
                    $(.and_then(|record| $check(table, &record).map(|()| record)))?
            },
            write: |record| super::codecs::table_json(&mut [
                $((const { $key.key.name }, const { $key }.write(Some(&record.$field))),)+
                $(($optional.key.name, $optional.write(record.$option.as_ref())))?
            ]),
        }
    };
}
