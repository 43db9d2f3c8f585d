//! How the options of a protocol differ between the schemas of scenario files.

use super::tuning::declare_shared_cure;
use super::{Field, OptionRules, OptionValue, Value};

/// The value of a scenario's key `schema`. It selects defaults, and nothing else.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Schema {
    #[default]
    One = 1,
    Two = 2,
}

#[derive(Clone, Default, Debug)]
pub(super) struct SchemaRules {
    improved: Vec<(&'static str, OptionValue)>,
    /// An option, or one of its choices.
    added: Vec<(&'static str, Option<&'static str>)>,
}

/// Gives an option another default in schema 2.
///
/// # Panics
/// If the option belongs to named tables. Their defaults are filled in by the protocol, which does not know the schema.
pub fn improve_default(rules: &mut OptionRules, option: &'static str, default: OptionValue) {
    assert!(!option.contains('.'), "{option} is in a named table, so it has the same default in every schema");
    rules.schemas.improved.push((option, default));
}

/// Declares that a released protocol has gained this option, so that the seeds of schema 1 keep their draws.
pub fn mark_added(rules: &mut OptionRules, option: &'static str) {
    rules.schemas.added.push((option, None));
}

/// Declares a flag that a released protocol has gained, and that is on in schema 2.
pub fn enable_in_schema_2(rules: &mut OptionRules, flag: &Field) {
    mark_added(rules, flag.name);
    improve_default(rules, flag.name, OptionValue::Basic(Value::Flag(true)));
    declare_shared_cure(rules, flag);
}

/// Like [`mark_added`], for a new choice of a released option.
pub fn mark_added_choice(rules: &mut OptionRules, option: &'static str, choice: &'static str) {
    rules.schemas.added.push((option, Some(choice)));
}

impl Schema {
    /// The schema of new files.
    pub const LATEST: Schema = Schema::Two;
    pub const ALL: [Schema; 2] = [Schema::One, Schema::Two];

    pub fn number(self) -> u32 {
        self as u32
    }

    /// The default that replaces the one in the option's [`Field`].
    pub fn improved_default<'r>(self, rules: &'r OptionRules, option: &str) -> Option<&'r OptionValue> {
        let improved = rules.schemas.improved.iter().find(|(name, _)| *name == option);
        improved.filter(|_| self == Schema::Two).map(|(_, default)| default)
    }

    pub fn option_default(self, rules: &OptionRules, field: &Field) -> OptionValue {
        self.improved_default(rules, field.name).cloned().unwrap_or_else(|| field.default_value())
    }

    /// Whether the option, or this choice of it, is newer than the schema. `draw` then omits it by default.
    pub fn predates(self, rules: &OptionRules, option: &str, choice: Option<&str>) -> bool {
        self == Schema::One && rules.schemas.added.contains(&(option, choice))
    }
}
