//! How the options of a protocol differ between the schemas of scenario files.

use super::tuning::declare_shared_cure;
use super::{Field, OptionRules, OptionValue};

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
}

/// Gives an option another default in schema 2.
///
/// # Panics
/// If the option belongs to named tables. Their defaults are filled in by the protocol, which does not know the schema.
pub fn improve_default(rules: &mut OptionRules, option: &'static str, default: OptionValue) {
    assert!(!option.contains('.'), "{option} is in a named table, so it has the same default in every schema");
    rules.schemas.improved.push((option, default));
}

/// Declares a flag that is on in schema 2.
pub fn enable_in_schema_2(rules: &mut OptionRules, flag: &'static str) {
    improve_default(rules, flag, OptionValue::Flag(true));
    declare_shared_cure(rules, flag);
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
}
