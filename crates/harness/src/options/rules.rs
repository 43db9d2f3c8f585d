//! The conditions, presets and warnings of a protocol's options, which [`Field`] has no room for.

use super::conditions::{Condition, Scope};
use super::{Field, OptionError, OptionValue, Options, Values, fields_of_table};
use crate::hosted::intern;
use crate::registry::Job;

/// The values that a preset gives to the other options of its table. The argument has the options of that table, with defaults.
pub type Preset = fn(&Values) -> Vec<(&'static str, OptionValue)>;

/// Finds a value that can be run, but that breaks a guarantee or that the real system refuses.
pub type Caution = fn(&Job<'_>) -> Option<OptionError>;

/// When each option of a protocol applies, what its presets set, and which values get a warning.
#[derive(Clone, Default, Debug)]
pub struct OptionRules {
    /// By [`Field::name`].
    conditions: Vec<(&'static str, Condition)>,
    presets: Vec<(&'static str, Preset)>,
    cautions: Vec<Caution>,
}

/// An option whose condition is not met.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct IdleOption {
    /// The path below `[protocol.NAME]`.
    pub path: &'static str,
    /// The part of its condition that is not met.
    pub needs: Condition,
    /// Its value if the scenario omits it.
    pub default: OptionValue,
}

impl OptionRules {
    /// Adds a condition of an option, to those that it has.
    pub fn require(&mut self, option: &'static str, condition: Condition) {
        match self.conditions.iter_mut().find(|(name, _)| *name == option) {
            Some((_, earlier)) => *earlier = condition.and(earlier.clone()),
            None => self.conditions.push((option, condition)),
        }
    }

    /// Adds a condition to each of these options.
    pub fn require_all(&mut self, options: &[Field], condition: &Condition) {
        options.iter().for_each(|field| self.require(field.name, condition.clone()));
    }

    /// Adds the rules of a group of options.
    pub fn include<T: Options>(&mut self) {
        T::declare_rules(self);
    }

    /// Declares that an option selects a preset.
    pub fn add_preset(&mut self, option: &'static str, preset: Preset) {
        self.presets.push((option, preset));
    }

    /// Declares values that get a warning. The warning names an option, and appears only if the scenario sets that option.
    pub fn add_caution(&mut self, caution: Caution) {
        self.cautions.push(caution);
    }

    /// The tests for values that get a warning.
    pub fn cautions(&self) -> &[Caution] {
        &self.cautions
    }

    /// The condition of an option, by its [`Field::name`].
    pub fn condition(&self, option: &str) -> Option<&Condition> {
        self.conditions.iter().find(|(name, _)| *name == option).map(|(_, condition)| condition)
    }

    /// The options that presets set, by path, because the scenario omits them.
    pub fn preset_values(&self, fields: &[Field], values: &Values) -> Vec<(&'static str, OptionValue)> {
        self.preset_defaults(fields, values).into_iter().filter(|(path, _)| values.get(path).is_none()).collect()
    }

    fn preset_defaults(&self, fields: &[Field], values: &Values) -> Vec<(&'static str, OptionValue)> {
        let mut found = Vec::new();
        for (option, preset) in &self.presets {
            for prefix in tables_with(option, values) {
                let defaults = preset(&values.below(&prefix, &fields_of(fields, option)));
                found.extend(defaults.into_iter().map(|(name, value)| (intern(&format!("{prefix}{name}")), value)));
            }
        }
        found
    }

    /// The options of a run whose conditions are not met, whether or not the scenario sets them.
    pub fn idle_options(&self, fields: &[Field], job: &Job<'_>) -> Vec<IdleOption> {
        let mut values = job.options.clone();
        self.preset_values(fields, job.options).into_iter().for_each(|(path, value)| values.set_value(path, value));
        for field in fields.iter().filter(|field| field.table_key().is_some()) {
            for path in tables_with(field.name, job.options).map(|prefix| path_in(&prefix, field)) {
                if values.get(path).is_none() {
                    values.set_value(path, field.default_value());
                }
            }
        }
        let (mut idle, presets) = (Vec::new(), self.preset_defaults(fields, job.options));
        for (field, condition) in fields.iter().filter_map(|field| Some((field, self.condition(field.name)?))) {
            for table in tables_with(field.name, job.options) {
                let Some(needs) = condition.unmet(&Scope { values: &values, table: &table, job }) else { continue };
                let path = path_in(&table, field);
                let preset = presets.iter().find(|(other, _)| *other == path).map(|(_, value)| value.clone());
                idle.push(IdleOption { path, needs, default: preset.unwrap_or_else(|| field.default_value()) });
            }
        }
        idle
    }
}

/// The prefixes of the scenario's tables that can have the option: `service.api.` for `service.NAME.workers`.
fn tables_with(option: &str, values: &Values) -> impl Iterator<Item = String> {
    let pattern: Vec<&str> = option.rsplit_once('.').map_or(Vec::new(), |(table, _)| table.split('.').collect());
    let own = pattern.is_empty().then(String::new);
    let matching = values.table_paths().iter().filter(move |path| {
        path.split('.').count() == pattern.len() && path.split('.').zip(&pattern).step_by(2).all(|(key, wanted)| key == *wanted)
    });
    own.into_iter().chain(matching.map(|path| format!("{path}.")))
}

fn path_in(prefix: &str, field: &Field) -> &'static str {
    intern(&format!("{prefix}{}", field.name.rsplit('.').next().unwrap_or(field.name)))
}

/// The fields of the table that has the option, named relative to it.
fn fields_of(fields: &[Field], option: &str) -> Vec<Field> {
    option.rsplit_once(".NAME.").map_or_else(|| fields.to_vec(), |(table, _)| fields_of_table(fields, table))
}
