//! Describes a protocol's options as data. Validation, defaults, help and the schema are all generated from one table of fields.

pub mod conditions;
mod join;
pub mod reach;
mod rules;
pub mod schemas;
mod tables;
pub mod tuning;
mod types;

use crate::registry::{Exemption, Job, Variant};
#[doc(hidden)]
pub use join::{count_fields, join_fields};
pub(crate) use join::{count_items, join_items};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::latency::RandomDuration;
use quorate_engine::time::{MICROSECOND, Nanos, SECOND, format_duration};
pub use rules::{Caution, IdleOption, OptionRules, Preset, Promise};
use std::fmt;
pub use tables::{Tables, fields_of_table, metric_of_table, table_keys};
pub use tuning::Tuning;
pub use types::{OptionType, OptionValue};

/// One option of a protocol.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The key in the scenario file.
    pub name: &'static str,
    /// The allowed values. For a float or a distribution, read [`Field::option_type`] instead.
    pub kind: FieldKind,
    /// The value used if the scenario does not set the option. For a float or a distribution, read [`Field::default_value`].
    pub default: Default,
    /// The help text.
    pub doc: &'static str,
}

impl Field {
    /// Declares a duration option that accepts 100 us to one hour.
    pub const fn duration(name: &'static str, default: Nanos, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Duration(100 * MICROSECOND, 3_600 * SECOND), default: Default::Duration(default), doc }
    }

    pub const fn integer(name: &'static str, low: u64, high: u64, default: u64, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Integer(low, high), default: Default::Integer(default), doc }
    }

    pub const fn flag(name: &'static str, default: bool, doc: &'static str) -> Field {
        Field { name, kind: FieldKind::Flag, default: Default::Flag(default), doc }
    }
}

/// The type of an option, with its allowed values.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum FieldKind {
    /// An integer within these inclusive bounds.
    Integer(u64, u64),
    /// A duration within these inclusive bounds, in ns.
    Duration(Nanos, Nanos),
    Choice(&'static [Choice]),
    /// `true` or `false`.
    Flag,
}

/// One allowed value of a choice option.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Choice {
    pub name: &'static str,
    /// The help text.
    pub doc: &'static str,
}

/// The default value of an option.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Default {
    Integer(u64),
    /// In ns.
    Duration(Nanos),
    Choice(&'static str),
    Flag(bool),
}

/// The validated value of an option.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    Integer(u64),
    /// In ns.
    Duration(Nanos),
    Choice(&'static str),
    Flag(bool),
}

impl fmt::Display for Value {
    /// Formats the value in scenario syntax, but without quotes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Integer(value) => value.fmt(f),
            Value::Duration(nanos) => f.write_str(&format_duration(*nanos)),
            Value::Choice(name) => f.write_str(name),
            Value::Flag(value) => value.fmt(f),
        }
    }
}

/// Validated options of one protocol, defaults included.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Values {
    by_name: ChunkMap<&'static str, Value>,
    /// The floats and distributions, which [`Value`] cannot hold.
    others: ChunkMap<&'static str, Candidates>,
    tables: Vec<&'static str>,
    omitted: Vec<&'static str>,
}

/// The values from which a seed chooses. An option that is not random has one.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Candidates {
    values: Vec<OptionValue>,
    selected: usize,
}

impl Values {
    pub fn defaults(fields: &[Field]) -> Values {
        let mut values = Values::default();
        let own_fields = fields.iter().filter(|field| field.table_key().is_none());
        own_fields.for_each(|field| values.set_value(field.name, field.default_value()));
        values
    }

    /// Sets an option. The caller has validated the value.
    ///
    /// # Panics
    /// If the option is a float or a distribution, and the value does not come from [`Values::set_candidates`].
    pub fn set(&mut self, name: &'static str, value: Value) {
        match (self.others.get_mut(name), value) {
            (None, value) => drop(self.by_name.insert(name, value)),
            (Some(candidates), Value::Integer(index)) if index < candidates.values.len() as u64 => {
                candidates.selected = index as usize;
            }
            (Some(_), value) => panic!("option {name} is a float or a distribution, not {value:?}; use `set_value`"),
        }
    }

    /// Sets an option of any type. The caller has validated the value.
    pub fn set_value(&mut self, name: &'static str, value: OptionValue) {
        match value {
            OptionValue::Basic(value) => drop(self.by_name.insert(name, value)),
            value => drop(self.others.insert(name, Candidates { values: vec![value], selected: 0 })),
        }
    }

    /// Sets an option to the first of several values of one type. Returns a [`Value`] for each, with which [`Values::set`] selects
    /// it. For a float or a distribution, that is its position.
    ///
    /// # Panics
    /// If there is no value.
    pub fn set_candidates(&mut self, name: &'static str, values: Vec<OptionValue>) -> Vec<Value> {
        let selector = |(index, value): (u64, &OptionValue)| match value {
            OptionValue::Basic(value) => value.clone(),
            _ => Value::Integer(index),
        };
        let selectors: Vec<Value> = (0..).zip(&values).map(selector).collect();
        match &values[0] {
            OptionValue::Basic(first) => drop(self.by_name.insert(name, first.clone())),
            _ => drop(self.others.insert(name, Candidates { values, selected: 0 })),
        }
        selectors
    }

    /// The value that `selector`, a result of [`Values::set_candidates`], stands for.
    pub fn candidate(&self, name: &str, selector: &Value) -> OptionValue {
        match (self.others.get(name), selector) {
            (Some(candidates), Value::Integer(index)) => candidates.values[*index as usize].clone(),
            _ => OptionValue::Basic(selector.clone()),
        }
    }

    /// The value of an option of any type.
    pub fn get(&self, name: &str) -> Option<OptionValue> {
        match self.others.get(name) {
            Some(candidates) => Some(candidates.values[candidates.selected].clone()),
            None => self.by_name.get(name).cloned().map(OptionValue::Basic),
        }
    }

    fn contains(&self, name: &str) -> bool {
        self.by_name.contains_key(name) || self.others.contains_key(name)
    }

    /// The options of all types, ordered by name.
    pub fn iter_all(&self) -> impl Iterator<Item = (&'static str, OptionValue)> {
        let names: ChunkSet<&'static str> = self.by_name.keys().chain(self.others.keys()).copied().collect();
        names.into_iter().filter_map(|name| Some((name, self.get(name)?)))
    }

    /// Removes an option, for example because its value differs from run to run and should not be reported.
    pub fn remove(&mut self, name: &str) {
        self.by_name.remove(name);
        self.others.remove(name);
    }

    /// The options except floats and distributions, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, &Value)> {
        self.by_name.iter().map(|(name, value)| (*name, value))
    }

    /// Returns the value of an integer option.
    ///
    /// # Panics
    /// If the protocol declares no integer of that name. The other getters panic likewise.
    pub fn integer(&self, name: &str) -> u64 {
        match self.by_name.get(name) {
            Some(Value::Integer(value)) => *value,
            other => panic!("option {name} must be an integer, found {other:?}"),
        }
    }

    /// Returns the value of a duration option, in ns.
    pub fn duration(&self, name: &str) -> Nanos {
        match self.by_name.get(name) {
            Some(Value::Duration(value)) => *value,
            other => panic!("option {name} must be a duration, found {other:?}"),
        }
    }

    /// Returns the value of a float option.
    pub fn float(&self, name: &str) -> f64 {
        match self.get(name) {
            Some(OptionValue::Float(value)) => value,
            other => panic!("option {name} must be a float, found {other:?}"),
        }
    }

    /// Returns the value of a distribution option.
    pub fn distribution(&self, name: &str) -> RandomDuration {
        match self.get(name) {
            Some(OptionValue::Distribution(value)) => value,
            other => panic!("option {name} must be a distribution, found {other:?}"),
        }
    }

    /// Returns the value of a text option.
    pub fn text(&self, name: &str) -> String {
        match self.get(name) {
            Some(OptionValue::Text(value)) => value,
            other => panic!("option {name} must be a text, found {other:?}"),
        }
    }

    /// Returns the value of an option that is a list of strings.
    pub fn words(&self, name: &str) -> Vec<String> {
        match self.get(name) {
            Some(OptionValue::Words(value)) => value,
            other => panic!("option {name} must be a list of strings, found {other:?}"),
        }
    }

    /// Returns the values of two duration options that form a range, in ns.
    ///
    /// # Errors
    /// If the lower bound exceeds the upper one.
    pub fn range(&self, low: &Field, high: &Field) -> Result<(Nanos, Nanos), OptionError> {
        let range = (self.duration(low.name), self.duration(high.name));
        if range.0 > range.1 {
            let message = format!("this duration is shorter than {}; make it at least as long", low.name);
            return Err(OptionError { field: high.name, message });
        }
        Ok(range)
    }

    /// Returns the selected name of a choice option.
    pub fn choice(&self, name: &str) -> &'static str {
        match self.by_name.get(name) {
            Some(Value::Choice(value)) => value,
            other => panic!("option {name} must be a choice, found {other:?}"),
        }
    }

    /// Returns the value of a boolean option.
    pub fn flag(&self, name: &str) -> bool {
        match self.by_name.get(name) {
            Some(Value::Flag(value)) => *value,
            other => panic!("option {name} must be a boolean, found {other:?}"),
        }
    }
}

impl self::Default {
    pub fn value(self) -> Value {
        match self {
            Default::Integer(value) => Value::Integer(value),
            Default::Duration(value) => Value::Duration(value),
            Default::Choice(value) => Value::Choice(value),
            Default::Flag(value) => Value::Flag(value),
        }
    }
}

/// The parameters of a protocol, read from a scenario. Usually derived.
pub trait Options: Clone + 'static {
    /// The options, in the order in which the help lists them.
    const FIELDS: &'static [Field];
    /// The planted mistakes: variants of the protocol with a deliberate bug that a check must catch.
    const VARIANTS: &'static [Variant] = &[];

    /// Builds the parameters for a run.
    ///
    /// # Errors
    /// If the scenario's options contradict each other.
    fn from_job(job: &Job<'_>) -> Result<Self, OptionError>;

    /// States when the options apply, and what their presets set.
    fn declare_rules(_rules: &mut OptionRules) {}
}

/// For protocols without options.
impl Options for () {
    const FIELDS: &'static [Field] = &[];

    fn from_job(_: &Job<'_>) -> Result<(), OptionError> {
        Ok(())
    }
}

/// The planted mistakes of a protocol. Usually derived.
pub trait Variants: Sized {
    const VARIANTS: &'static [Variant];
    /// The shared tests that cannot expose a mistake.
    const EXEMPTIONS: &'static [Exemption] = &[];

    fn from_name(name: &str) -> Option<Self>;
}

/// Looks up the planted mistake that a scenario selects. Returns `None` for `right`, the correct protocol.
///
/// # Errors
/// If there is no mistake of this name.
pub fn planted_mistake<M: Variants>(name: &str) -> Result<Option<M>, OptionError> {
    match name {
        "right" => Ok(None),
        _ => M::from_name(name).map(Some).ok_or_else(|| unknown_variant(name)),
    }
}

pub fn unknown_variant(name: &str) -> OptionError {
    OptionError { field: "variant", message: format!("there is no variant `{name}`") }
}

/// Extracts `M` from `Option<M>`, which a derive macro cannot do, because it sees only the tokens of the type.
#[doc(hidden)]
pub trait OptionalMistake {
    type Mistake: Variants;
}

impl<M: Variants> OptionalMistake for Option<M> {
    type Mistake = M;
}

/// An enum that serves as the type of a choice option. Usually derived.
pub trait Choices: Sized {
    const CHOICES: &'static [Choice];

    fn from_name(name: &str) -> Option<Self>;
}

/// Reads the choice option `name` as an enum.
pub fn read_choice<C: Choices>(values: &Values, name: &str) -> C {
    C::from_name(values.choice(name)).expect("a validated choice is listed in CHOICES")
}

/// The error for options that are individually valid but contradict each other.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OptionError {
    /// The option to name in the error.
    pub field: &'static str,
    /// Describes the problem and how to fix it.
    pub message: String,
}
