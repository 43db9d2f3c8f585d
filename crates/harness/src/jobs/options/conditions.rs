//! When an option applies. A scenario that sets an option whose condition is not met gets a warning.
//!
//! ```
//! # use quorate_harness::options::conditions::{above, is, is_on};
//! let condition = is("queue", "codel").or(is_on("breaker").and(above("attempts", 1)));
//! assert_eq!(condition.to_string(), "queue = \"codel\", or breaker = true and attempts above 1");
//! ```

use super::{OptionValue, Values};
use crate::jobs::job::Job;
use quorate_check::wording::list_alternatives;
use std::fmt;

/// A condition on the other options of the same table, or on the scenario.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Condition {
    /// The choice option has one of these values.
    OneOf(&'static str, Vec<&'static str>),
    /// The choice option has none of these values.
    NoneOf(&'static str, Vec<&'static str>),
    /// The flag has this value.
    Flag(&'static str, bool),
    /// The number or duration exceeds this bound.
    Above(&'static str, f64),
    /// The number or duration is below this bound.
    Below(&'static str, f64),
    /// The number or duration is 0.
    Zero(&'static str),
    /// All of these hold.
    All(Vec<Condition>),
    /// At least one of these holds.
    Any(Vec<Condition>),
    /// What the option needs, as a noun phrase, and the test for it.
    Custom(&'static str, fn(&Scope<'_>) -> bool),
}

/// The choice option has this value.
pub fn is(option: &'static str, value: &'static str) -> Condition {
    is_any(option, &[value])
}

/// The choice option has one of these values.
pub fn is_any(option: &'static str, values: &[&'static str]) -> Condition {
    Condition::OneOf(option, values.to_vec())
}

/// The choice option has another value than this.
pub fn is_not(option: &'static str, value: &'static str) -> Condition {
    Condition::NoneOf(option, vec![value])
}

/// The flag is true.
pub fn is_on(option: &'static str) -> Condition {
    Condition::Flag(option, true)
}

/// The flag is false.
pub fn is_off(option: &'static str) -> Condition {
    Condition::Flag(option, false)
}

/// The number exceeds the bound. For a duration, use only the bound 0.
pub fn above(option: &'static str, bound: impl Into<f64>) -> Condition {
    Condition::Above(option, bound.into())
}

/// The number is below the bound.
pub fn below(option: &'static str, bound: impl Into<f64>) -> Condition {
    Condition::Below(option, bound.into())
}

/// The number or duration is 0.
pub fn is_zero(option: &'static str) -> Condition {
    Condition::Zero(option)
}

/// Any other condition. `needs` completes the sentence "This option has no effect without".
pub fn custom(needs: &'static str, is_met: fn(&Scope<'_>) -> bool) -> Condition {
    Condition::Custom(needs, is_met)
}

/// What a condition can see.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Scope<'a> {
    /// All options under their paths, with defaults and presets.
    pub values: &'a Values,
    /// The path of the option's table with a final dot, such as `service.api.`, or nothing for the protocol's own options.
    pub table: &'a str,
    /// The run: its nodes, network and clients, its planned operations and its planted mistake.
    pub job: &'a Job<'a>,
}

impl Scope<'_> {
    /// The value of another option of the same table.
    ///
    /// # Panics
    /// If there is no such option.
    pub fn value(&self, option: &str) -> OptionValue {
        let path = if self.table.is_empty() { option } else { &[self.table, option].concat() };
        self.values.get(path).unwrap_or_else(|| panic!("a condition names {path}, which is no option"))
    }

    /// The value of a number, of a duration in ns, or the mean of a distribution.
    ///
    /// # Panics
    /// If there is no such option, or if it has another type.
    pub fn number(&self, option: &str) -> f64 {
        match self.value(option) {
            OptionValue::Integer(number) | OptionValue::Duration(number) => number as f64,
            OptionValue::Float(number) => number,
            OptionValue::Distribution(duration) => duration.distribution().mean(),
            other => panic!("a condition takes {option} for a number, but it is {other:?}"),
        }
    }
}

impl Condition {
    /// Both conditions hold.
    #[must_use]
    pub fn and(self, other: Condition) -> Condition {
        let parts = |condition| if let Condition::All(parts) = condition { parts } else { vec![condition] };
        Condition::All([parts(self), parts(other)].concat())
    }

    /// At least one of the conditions holds.
    #[must_use]
    pub fn or(self, other: Condition) -> Condition {
        let parts = |condition| if let Condition::Any(parts) = condition { parts } else { vec![condition] };
        Condition::Any([parts(self), parts(other)].concat())
    }

    /// Whether the condition holds.
    pub fn is_met(&self, scope: &Scope<'_>) -> bool {
        let has_any =
            |option, values: &[&'static str]| values.iter().any(|value| scope.value(option) == OptionValue::Choice(value));
        match self {
            Condition::OneOf(option, values) => has_any(option, values),
            Condition::NoneOf(option, values) => !has_any(option, values),
            Condition::Flag(option, value) => scope.value(option) == OptionValue::Flag(*value),
            Condition::Above(option, bound) => scope.number(option) > *bound,
            Condition::Below(option, bound) => scope.number(option) < *bound,
            Condition::Zero(option) => scope.number(option) == 0.0,
            Condition::All(parts) => parts.iter().all(|part| part.is_met(scope)),
            Condition::Any(parts) => parts.iter().any(|part| part.is_met(scope)),
            Condition::Custom(_, is_met) => is_met(scope),
        }
    }

    /// The part of the condition that does not hold, or `None` if all of it does.
    pub fn unmet(&self, scope: &Scope<'_>) -> Option<Condition> {
        match self {
            Condition::All(parts) => parts.iter().filter_map(|part| part.unmet(scope)).reduce(Condition::and),
            _ => (!self.is_met(scope)).then(|| self.clone()),
        }
    }
}

/// A phrase that follows "needs" or "without".
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let join = |parts: &[Condition], separator| {
            let nested =
                |part: &Condition| if matches!(part, Condition::Any(_)) { format!("({part})") } else { part.to_string() };
            parts.iter().map(nested).collect::<Vec<_>>().join(separator)
        };
        match self {
            Condition::OneOf(option, values) => write!(f, "{option} = {}", list_alternatives(values)),
            Condition::NoneOf(option, values) => write!(f, "{option} other than {}", list_alternatives(values)),
            Condition::Flag(option, value) => write!(f, "{option} = {value}"),
            Condition::Above(option, bound) => write!(f, "{option} above {bound}"),
            Condition::Below(option, bound) => write!(f, "{option} below {bound}"),
            Condition::Zero(option) => write!(f, "{option} of 0"),
            Condition::All(parts) => f.write_str(&join(parts, " and ")),
            Condition::Any(parts) => f.write_str(&join(parts, ", or ")),
            Condition::Custom(needs, _) => f.write_str(needs),
        }
    }
}
