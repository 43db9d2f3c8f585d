//! The conditions, presets, warnings and promises of a protocol's options, which [`Field`] has no room for.

use super::conditions::{Condition, Scope};
use super::{Field, OptionError, OptionValue, Options, Tuning, Values, fields_of_table};
use crate::jobs::hosted::intern;
use crate::jobs::job::Job;
use std::borrow::Cow;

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
    promises: Vec<Promise>,
    undrawn: Vec<&'static str>,
    runs_on_any_topology: bool,
    pub(super) tunings: Vec<(&'static str, Tuning)>,
    pub(crate) promised_order: Option<crate::jobs::delivery_order::DeliveryOrder>,
    pub(super) narrower_updates: Option<super::reach::NarrowerUpdates>,
}

/// A combination of options, sizes and faults that the protocol needs in order to keep its guarantees.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Promise {
    /// The checks and metrics that depend on it. Empty for all.
    pub subjects: Vec<&'static str>,
    /// The condition, on the protocol's own options and on the run.
    pub needs: Condition,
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

    /// Declares that these checks hold, and that these metrics stay at their ideal, only if the condition is met. A scenario
    /// that meets it draws no values that do not.
    pub fn promise(&mut self, subjects: &[&'static str], needs: Condition) {
        self.promises.push(Promise { subjects: subjects.to_vec(), needs });
    }

    /// Like [`OptionRules::promise`], for all checks and metrics.
    pub fn assume(&mut self, needs: Condition) {
        self.promise(&[], needs);
    }

    /// The conditions under which the protocol keeps its guarantees.
    pub fn promises(&self) -> &[Promise] {
        &self.promises
    }

    /// Keeps these options out of a scenario's draws, unless it names them. They choose what is simulated, or make runs slow.
    pub fn never_draw(&mut self, options: &[&'static str]) {
        self.undrawn.extend(options);
    }

    /// Whether `draw = true` includes the option with this [`Field::name`].
    pub fn is_drawn(&self, option: &str) -> bool {
        !self.undrawn.contains(&option)
    }

    /// Declares that the protocol keeps its promises on any connected graph, so that scenarios draw their topology.
    pub fn allow_any_topology(&mut self) {
        self.runs_on_any_topology = true;
    }

    /// Whether [`OptionRules::allow_any_topology`] was called.
    pub fn allows_any_topology(&self) -> bool {
        self.runs_on_any_topology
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

    /// Each option of a run with its path and value, also where a preset or the default of a table gives that.
    pub fn effective_options<'f>(&self, fields: &'f [Field], values: &Values) -> Vec<(&'static str, &'f Field, OptionValue)> {
        let presets = self.preset_values(fields, values);
        let mut options = Vec::with_capacity(fields.len());
        for field in fields {
            for path in tables_with(field.name, values).map(|prefix| path_in(&prefix, field)) {
                let preset = || presets.iter().find(|(other, _)| *other == path).map(|(_, value)| value.clone());
                options.push((path, field, values.get(path).or_else(preset).unwrap_or_else(|| field.default_value())));
            }
        }
        options
    }

    fn with_effective_values<'v>(&self, fields: &[Field], given: &'v Values) -> Cow<'v, Values> {
        let mut values = Cow::Borrowed(given);
        if !given.table_paths().is_empty() || !self.presets.is_empty() {
            let omitted = self.effective_options(fields, given).into_iter().filter(|(path, ..)| !given.contains(path));
            omitted.for_each(|(path, _, value)| values.to_mut().set_value(path, value));
        }
        values
    }

    /// For each of the [promises](OptionRules::promises), whether the run meets its condition.
    pub fn kept_promises(&self, fields: &[Field], job: &Job<'_>) -> Vec<bool> {
        if self.promises.is_empty() {
            return Vec::new();
        }
        let scope = Scope { values: &self.with_effective_values(fields, job.options), table: "", job };
        self.promises.iter().map(|promise| promise.needs.is_met(&scope)).collect()
    }

    /// The options of a run whose conditions are not met, whether or not the scenario sets them.
    pub fn idle_options(&self, fields: &[Field], job: &Job<'_>) -> Vec<IdleOption> {
        let values = self.with_effective_values(fields, job.options);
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
        !pattern.is_empty()
            && path.split('.').count() == pattern.len()
            && path.split('.').zip(&pattern).step_by(2).all(|(key, wanted)| key == *wanted)
    });
    own.into_iter().chain(matching.map(|path| format!("{path}.")))
}

fn path_in(prefix: &str, field: &Field) -> &'static str {
    if prefix.is_empty() {
        return field.name;
    }
    intern(&[prefix, field.name.rsplit('.').next().unwrap_or(field.name)].concat())
}

/// The fields of the table that has the option, named relative to it.
fn fields_of(fields: &[Field], option: &str) -> Vec<Field> {
    option.rsplit_once(".NAME.").map_or_else(|| fields.to_vec(), |(table, _)| fields_of_table(fields, table))
}
