//! The options that a protocol has declared with a [`Tuning`], with their values in one run.

use super::Diagnosis;
use quorate_engine::Nanos;
use quorate_harness::options::tuning::tunings;
use quorate_harness::options::{IdleOption, OptionValue, Tuning};
use quorate_scenario::numbers::format_nanos;
use quorate_scenario::plan::Plan;
use quorate_scenario::resolved::layout::option_text;
use std::cell::OnceCell;

pub(super) struct TunedOptions<'p> {
    plan: &'p Plan,
    seed: u64,
    /// By the path below `[protocol.NAME]`.
    values: OnceCell<Vec<(&'static str, Tuning, OptionValue)>>,
    /// Finding these needs the run's setup, which a healthy run does not pay for.
    idle: OnceCell<Vec<IdleOption>>,
}

/// An option, and the time that it sets.
pub(super) type Wait = (&'static str, Nanos);

impl<'p> TunedOptions<'p> {
    pub(super) fn new(plan: &'p Plan, seed: u64) -> TunedOptions<'p> {
        TunedOptions { plan, seed, values: OnceCell::new(), idle: OnceCell::new() }
    }

    fn find_values(&self) -> Vec<(&'static str, Tuning, OptionValue)> {
        let TunedOptions { plan, seed, .. } = *self;
        let (rules, mut values) = (plan.protocol.rules(), Vec::new());
        for (path, field, value) in rules.effective_options(plan.protocol.options, &plan.options_of(seed)) {
            let declared = tunings(rules).iter().filter(|(name, _)| *name == field.name);
            values.extend(declared.map(|(_, tuning)| (path, *tuning, value.clone())));
        }
        values
    }

    pub(super) fn declares(&self, tuning: Tuning) -> bool {
        self.with(tuning).next().is_some()
    }

    fn with(&self, tuning: Tuning) -> impl Iterator<Item = (&'static str, &OptionValue)> {
        // A period paces repeats, so it explains the same symptoms as a resend interval.
        let is_meant = move |declared| declared == tuning || (declared, tuning) == (Tuning::Period, Tuning::ResendInterval);
        let is_declared = tunings(self.plan.protocol.rules()).iter().any(|(_, declared)| is_meant(*declared));
        let values: &[_] = if is_declared { self.values.get_or_init(|| self.find_values()) } else { &[] };
        values.iter().filter(move |(_, declared, _)| is_meant(*declared)).map(|(path, _, value)| (*path, value))
    }

    fn applies(&self, path: &str) -> bool {
        let TunedOptions { plan, seed, .. } = *self;
        let find =
            || plan.protocol.rules().idle_options(plan.protocol.options, &plan.job(&plan.setup(seed), &plan.options_of(seed)));
        self.idle.get_or_init(find).iter().all(|idle| idle.path != path)
    }

    /// The durations in effect below `limit`. One of 0 turns its timer off.
    pub(super) fn waits_below(&self, tuning: Tuning, limit: Nanos) -> Vec<Wait> {
        let waits = self.with(tuning).filter_map(|(path, value)| match *value {
            OptionValue::Duration(wait) if wait > 0 && wait < limit && self.applies(path) => Some((path, wait)),
            _ => None,
        });
        waits.collect()
    }

    /// The options of this kind that are in effect, as keys and as words such as "batch (64)".
    pub(super) fn in_effect(&self, tuning: Tuning) -> (Vec<String>, Vec<String>) {
        let options = self.with(tuning).filter(|(path, _)| self.applies(path));
        options.map(|(path, value)| (self.key(path), format!("{path} ({})", option_text(value)))).unzip()
    }

    pub(super) fn is_of_kind(&self, path: &str, tuning: Tuning) -> bool {
        self.with(tuning).any(|(declared, _)| declared == path)
    }

    /// The key and the words of any option. `None` if a protocol embeds another, and does not offer that one's option.
    pub(super) fn describe(&self, path: &str) -> Option<(String, String)> {
        let value = self.plan.options_of(self.seed).get(path)?;
        Some((self.key(path), format!("{path} ({})", option_text(&value))))
    }

    pub(super) fn is_changed(&self, path: &str) -> bool {
        let field = self.plan.protocol.options.iter().find(|field| field.name == path);
        self.plan.options_of(self.seed).get(path) != field.map(|field| self.plan.option_default(field))
    }

    fn key(&self, path: &str) -> String {
        format!("protocol.{}.{path}", self.plan.protocol.name)
    }

    pub(super) fn keys(&self, waits: &[Wait]) -> Vec<String> {
        waits.iter().map(|(path, _)| self.key(path)).collect()
    }

    /// The settings of this kind that the run lacks, as keys and values.
    pub(super) fn cures(&self, cure: Tuning) -> Vec<(String, String)> {
        let lacking = self.with(cure).filter(|(path, value)| **value == OptionValue::Flag(false) && self.applies(path));
        lacking.map(|(path, _)| (self.key(path), true.to_string())).collect()
    }

    pub(super) fn with_cure(&self, cure: Tuning, mut diagnosis: Diagnosis) -> Diagnosis {
        for (key, value) in self.cures(cure) {
            diagnosis.text += &format!("; set {key}={value}");
            diagnosis.keys.push(key);
        }
        diagnosis
    }
}

/// Such as "election-min (150ms) and election-max (300ms)".
pub(super) fn list_waits(waits: &[Wait]) -> String {
    waits.iter().map(|(path, wait)| format!("{path} ({})", format_nanos(*wait))).collect::<Vec<_>>().join(" and ")
}
