//! Describes a protocol's options as data. Validation, defaults, help and the schema are all generated from one table of fields.

pub mod conditions;
mod field;
mod join;
pub mod reach;
mod rules;
mod tables;
pub mod tuning;
mod value;

use crate::base::constants::const_str_eq;
use crate::jobs::job::Job;
use crate::jobs::mistakes::{Exemption, Variant};
pub use field::{Choice, Field, OptionType};
pub use join::{count_fields, join_fields};
pub(crate) use join::{count_items, join_items};
use quorate_engine::collections::ChunkMap;
use quorate_engine::latency::RandomDuration;
use quorate_engine::time::Nanos;
pub use rules::{Caution, IdleOption, OptionRules, Preset, Promise};
pub use tables::{Tables, fields_of_table, metric_of_table, table_keys};
pub use tuning::Tuning;
pub use value::OptionValue;

/// Validated options of one protocol, defaults included.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Values {
    by_name: ChunkMap<&'static str, OptionValue>,
    tables: Vec<&'static str>,
    omitted: Vec<&'static str>,
}

impl Values {
    pub fn defaults(fields: &[Field]) -> Values {
        let mut values = Values::default();
        let own_fields = fields.iter().filter(|field| field.table_key().is_none());
        own_fields.for_each(|field| values.set_value(field.name, field.default_value()));
        values
    }

    /// Sets an option. The caller has validated the value.
    pub fn set_value(&mut self, name: &'static str, value: OptionValue) {
        self.by_name.insert(name, value);
    }

    pub fn get(&self, name: &str) -> Option<OptionValue> {
        self.by_name.get(name).cloned()
    }

    fn contains(&self, name: &str) -> bool {
        self.by_name.contains_key(name)
    }

    /// The options, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, OptionValue)> {
        self.by_name.iter().map(|(name, value)| (*name, value.clone()))
    }

    /// Removes an option, for example because its value differs from run to run and should not be reported.
    pub fn remove(&mut self, name: &str) {
        self.by_name.remove(name);
    }

    /// Returns the value of an integer option.
    ///
    /// # Panics
    /// If the protocol declares no integer of that name. The other getters panic likewise.
    pub fn integer(&self, name: &str) -> u64 {
        match self.by_name.get(name) {
            Some(OptionValue::Integer(value)) => *value,
            other => panic!("option {name} must be an integer, found {other:?}"),
        }
    }

    /// Returns the value of a duration option, in ns.
    pub fn duration(&self, name: &str) -> Nanos {
        match self.by_name.get(name) {
            Some(OptionValue::Duration(value)) => *value,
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
            Some(OptionValue::Choice(value)) => value,
            other => panic!("option {name} must be a choice, found {other:?}"),
        }
    }

    /// Returns the value of a boolean option.
    pub fn flag(&self, name: &str) -> bool {
        match self.by_name.get(name) {
            Some(OptionValue::Flag(value)) => *value,
            other => panic!("option {name} must be a boolean, found {other:?}"),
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

/// Returns `name`, which is the default of an option.
///
/// # Panics
/// At compile time, if no choice has that name.
pub const fn choice_named(choices: &[Choice], name: &'static str) -> &'static str {
    let mut index = 0;
    while index < choices.len() && !const_str_eq(choices[index].name, name) {
        index += 1;
    }
    assert!(index < choices.len(), "the default is none of the option's choices; write a variant, such as `Mode::Push`");
    name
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
