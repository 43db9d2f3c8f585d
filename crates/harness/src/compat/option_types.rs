//! [`Field`], [`FieldKind`] and [`Default`] are exhaustive. A field of a newer [`OptionType`] therefore pairs a kind with a default of
//! another type, which no other field does:
//!
//! | type | `kind` | `default` |
//! |---|---|---|
//! | float | `Integer`, with the bits of the bounds | `Duration`, with the bits of the default |
//! | distribution | `Duration` | `Choice`, with a name and parameters: `uniform 1000 5000` |
//! | text | `Choice`, without choices | `Choice`, with the text |
//! | words | `Flag` | `Choice`, with the words between spaces |
//! | data | `Flag` | `Integer` |

use crate::options::{Default, Field, FieldKind, OptionType, OptionValue};
use quorate_engine::latency::Distribution;
use quorate_engine::time::Nanos;

impl Field {
    /// Declares an option that accepts the numbers from `low` to `high`.
    ///
    /// # Panics
    /// If the default is not in that range.
    pub const fn float(name: &'static str, low: f64, high: f64, default: f64, doc: &'static str) -> Field {
        assert!(low <= default && default <= high, "the default of a float option is not in its range");
        Field {
            name,
            kind: FieldKind::Integer(low.to_bits(), high.to_bits()),
            default: Default::Duration(default.to_bits()),
            doc,
        }
    }

    /// Declares an option that accepts a distribution. The derive validates and encodes the default.
    #[doc(hidden)]
    pub const fn distribution(name: &'static str, default: &'static str, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Duration(0, Nanos::MAX), default: Default::Choice(default), doc }
    }

    /// Declares an option that accepts any string.
    pub const fn text(name: &'static str, default: &'static str, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Choice(&[]), default: Default::Choice(default), doc }
    }

    /// Declares an option that accepts a list of strings. Spaces separate those of the default.
    pub const fn words(name: &'static str, default: &'static str, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Flag, default: Default::Choice(default), doc }
    }

    /// Declares an option that accepts any table. The default is an empty one.
    pub const fn data(name: &'static str, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Flag, default: Default::Integer(0), doc }
    }

    /// The allowed values. Unlike [`Field::kind`], this is also valid for floats and distributions.
    pub fn option_type(&self) -> OptionType {
        match (self.kind, self.default) {
            (FieldKind::Integer(low, high), Default::Duration(_)) => OptionType::Float(f64::from_bits(low), f64::from_bits(high)),
            (FieldKind::Duration(..), Default::Choice(_)) => OptionType::Distribution,
            (FieldKind::Choice([]), _) => OptionType::Text,
            (FieldKind::Flag, Default::Choice(_)) => OptionType::Words,
            (FieldKind::Flag, Default::Integer(_)) => OptionType::Data,
            (FieldKind::Integer(low, high), _) => OptionType::Integer(low, high),
            (FieldKind::Duration(low, high), _) => OptionType::Duration(low, high),
            (FieldKind::Choice(choices), _) => OptionType::Choice(choices),
            (FieldKind::Flag, _) => OptionType::Flag,
        }
    }

    /// The value if the scenario sets none. Unlike [`Field::default`], this is also valid for floats and distributions.
    pub fn default_value(&self) -> OptionValue {
        match (self.kind, self.default) {
            (FieldKind::Integer(..), Default::Duration(bits)) => OptionValue::Float(f64::from_bits(bits)),
            (FieldKind::Duration(..), Default::Choice(text)) => {
                let distribution = decode_distribution(text).filter(|distribution| distribution.validate().is_ok());
                let Some(distribution) = distribution else {
                    panic!("the default of the option {} is invalid: {text}", self.name)
                };
                OptionValue::Distribution(distribution.into())
            }
            (FieldKind::Choice([]), Default::Choice(text)) => OptionValue::Text(text.to_string()),
            (FieldKind::Flag, Default::Choice(text)) => OptionValue::Words(text.split_whitespace().map(String::from).collect()),
            (FieldKind::Flag, Default::Integer(_)) => OptionValue::Data(serde_json::json!({})),
            (_, default) => OptionValue::Basic(default.value()),
        }
    }
}

/// Declares a table of numbers and lists of numbers, which may be expressions. The default is an empty one.
pub const fn number_table_field(name: &'static str, doc: &'static str) -> Field {
    Field { default: Default::Integer(1), ..Field::data(name, doc) }
}

pub fn holds_numbers(field: &Field) -> bool {
    matches!((field.kind, field.default), (FieldKind::Flag, Default::Integer(1)))
}

fn decode_distribution(text: &str) -> Option<Distribution> {
    let ns = |word: &str| word.parse::<Nanos>().ok();
    Some(match text.split(' ').collect::<Vec<_>>()[..] {
        ["constant", value] => Distribution::Constant { ns: ns(value)? },
        ["exponential", mean] => Distribution::Exponential { mean_ns: ns(mean)? },
        ["uniform", low, high] => Distribution::Uniform { low_ns: ns(low)?, high_ns: ns(high)? },
        ["lognormal", median, p99] => Distribution::Lognormal { median_ns: ns(median)?, p99_ns: ns(p99)? },
        ["normal", mean, stddev] => Distribution::Normal { mean_ns: ns(mean)?, stddev_ns: ns(stddev)? },
        ["pareto", scale, shape] => Distribution::Pareto { scale_ns: ns(scale)?, shape: shape.parse().ok()? },
        _ => return None,
    })
}
