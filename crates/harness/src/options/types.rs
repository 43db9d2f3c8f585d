//! All types of option, including floats, distributions and texts.

use super::{Choice, Value};
use quorate_engine::latency::RandomDuration;
use quorate_engine::time::Nanos;

/// The type of an option, with its allowed values. All bounds are inclusive.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub enum OptionType {
    Integer(u64, u64),
    /// In ns.
    Duration(Nanos, Nanos),
    Choice(&'static [Choice]),
    Flag,
    Float(f64, f64),
    /// A distribution of durations, written like a latency.
    Distribution,
    /// Any string.
    Text,
    /// A list of strings.
    Words,
    /// A table of anything that JSON can hold.
    Data,
}

/// The validated value of an option of any type.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum OptionValue {
    /// An integer, a duration, a choice or a flag.
    Basic(Value),
    /// Never NaN.
    Float(f64),
    Distribution(RandomDuration),
    Text(String),
    Words(Vec<String>),
    Data(serde_json::Value),
}

impl Eq for OptionValue {}
