//! The declaration of an option: its name, its type with the allowed values and the default, and its help text.

use super::OptionValue;
use quorate_engine::latency::Distribution;
use quorate_engine::time::{MICROSECOND, Nanos, SECOND};

/// One option of a protocol.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The key in the scenario file.
    pub name: &'static str,
    pub kind: OptionType,
    /// The help text.
    pub doc: &'static str,
}

/// The type of an option, with its allowed values and its default. All bounds are inclusive.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum OptionType {
    Integer {
        low: u64,
        high: u64,
        default: u64,
    },
    /// In ns.
    Duration {
        low: Nanos,
        high: Nanos,
        default: Nanos,
    },
    Choice {
        choices: &'static [Choice],
        default: &'static str,
    },
    Flag {
        default: bool,
    },
    Float {
        low: f64,
        high: f64,
        default: f64,
    },
    /// A distribution of durations, written like a latency.
    Distribution {
        default: &'static Distribution,
    },
    /// Any string.
    Text {
        default: &'static str,
    },
    /// A list of strings.
    Words {
        default: &'static [&'static str],
    },
    /// A table, which is empty by default.
    Data {
        /// Whether the values are numbers and lists of numbers, which may be expressions. Otherwise, they are anything in JSON.
        holds_numbers: bool,
    },
}

/// One allowed value of a choice option.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Choice {
    pub name: &'static str,
    /// The help text.
    pub doc: &'static str,
}

impl Field {
    /// Declares a duration option that accepts 100 us to one hour.
    pub const fn duration(name: &'static str, default: Nanos, doc: &'static str) -> Field {
        Field { name, kind: OptionType::Duration { low: 100 * MICROSECOND, high: 3_600 * SECOND, default }, doc }
    }

    pub const fn integer(name: &'static str, low: u64, high: u64, default: u64, doc: &'static str) -> Field {
        Field { name, kind: OptionType::Integer { low, high, default }, doc }
    }

    pub const fn flag(name: &'static str, default: bool, doc: &'static str) -> Field {
        Field { name, kind: OptionType::Flag { default }, doc }
    }

    /// Declares an option that accepts the numbers from `low` to `high`.
    ///
    /// # Panics
    /// If the default is not in that range.
    pub const fn float(name: &'static str, low: f64, high: f64, default: f64, doc: &'static str) -> Field {
        assert!(low <= default && default <= high, "the default of a float option is not in its range");
        Field { name, kind: OptionType::Float { low, high, default }, doc }
    }

    pub const fn text(name: &'static str, default: &'static str, doc: &'static str) -> Field {
        Field { name, kind: OptionType::Text { default }, doc }
    }

    pub const fn words(name: &'static str, default: &'static [&'static str], doc: &'static str) -> Field {
        Field { name, kind: OptionType::Words { default }, doc }
    }

    /// Declares an option that accepts any table.
    pub const fn data(name: &'static str, doc: &'static str) -> Field {
        Field { name, kind: OptionType::Data { holds_numbers: false }, doc }
    }

    /// Empty unless the option is a choice.
    pub fn choices(&self) -> &'static [Choice] {
        if let OptionType::Choice { choices, .. } = self.kind { choices } else { &[] }
    }

    /// The value if the scenario sets none.
    pub fn default_value(&self) -> OptionValue {
        match self.kind {
            OptionType::Integer { default, .. } => OptionValue::Integer(default),
            OptionType::Duration { default, .. } => OptionValue::Duration(default),
            OptionType::Choice { default, .. } => OptionValue::Choice(default),
            OptionType::Flag { default } => OptionValue::Flag(default),
            OptionType::Float { default, .. } => OptionValue::Float(default),
            OptionType::Distribution { default } => {
                assert!(default.validate().is_ok(), "the default of the option {} is invalid: {default:?}", self.name);
                OptionValue::Distribution(default.clone().into())
            }
            OptionType::Text { default } => OptionValue::Text(default.to_string()),
            OptionType::Words { default } => OptionValue::Words(default.iter().map(|word| word.to_string()).collect()),
            OptionType::Data { .. } => OptionValue::Data(serde_json::json!({})),
        }
    }
}
