//! The value of an option.

use quorate_engine::latency::RandomDuration;
use quorate_engine::time::Nanos;

/// The validated value of an option.
#[derive(Clone, PartialEq, Debug)]
pub enum OptionValue {
    Integer(u64),
    /// In ns.
    Duration(Nanos),
    Choice(&'static str),
    Flag(bool),
    /// Never NaN.
    Float(f64),
    Distribution(RandomDuration),
    Text(String),
    Words(Vec<String>),
    Data(serde_json::Value),
}

impl Eq for OptionValue {}

impl OptionValue {
    /// Whether the value is a single number, duration, choice or flag.
    pub fn is_scalar(&self) -> bool {
        matches!(self, Self::Integer(_) | Self::Duration(_) | Self::Choice(_) | Self::Flag(_) | Self::Float(_))
    }
}
