//! Puts the expressions of the original file back into a shrunk scenario, so that its parameters still take effect. A plan has
//! only evaluated values. An expression replaces a value wherever the scenario then still parses to the same plan.

use quorate_run::schedule::parse_json_scenario;
use quorate_scenario::document::{self, Step};
use quorate_scenario::plan::Plan;
use serde_json::Value;

/// Keys that hold free text, or whose expressions a plan keeps.
const SKIPPED_KEYS: [&str; 5] = ["name", "summary", "teaches", "measures", "expect"];

/// How many entries of a list to search for the one that an expression belongs to. Explicit faults precede the random ones.
const ENTRIES_MAX: usize = 32;

/// Returns `plan` as a JSON scenario, with the expressions of `written` that still apply.
pub(super) fn scenario_with_expressions(plan: &Plan, written: &Value) -> Value {
    let mut restorer = Restorer { plan, scenario: plan.to_json() };
    for (key, value) in written.as_object().into_iter().flatten().filter(|(key, _)| !SKIPPED_KEYS.contains(&key.as_str())) {
        restorer.restore(&[Step::Key(key.clone())], value);
    }
    // The default for `homes` follows `nodes`, whereas the range that a plan writes does not.
    let clients = restorer.scenario.pointer_mut("/workload/clients").and_then(Value::as_array_mut);
    for (clients, entry) in clients.into_iter().flatten().zip(&plan.populations) {
        if let Some(table) = clients.as_object_mut().filter(|_| entry.population.homes.len() == u64::from(plan.nodes)) {
            table.insert("homes".to_string(), "all".into());
        }
    }
    restorer.scenario
}

struct Restorer<'p> {
    plan: &'p Plan,
    scenario: Value,
}

impl Restorer<'_> {
    /// Restores `written` at `path` as a whole, or else part by part. Returns whether anything was restored.
    fn restore(&mut self, path: &[Step], written: &Value) -> bool {
        if !self.has_expression(written) {
            return false;
        }
        let child = |step: Step| [path, &[step]].concat();
        match (document::get(&self.scenario, path), written) {
            // Shrinking removes entries, so an entry may have another index than in the file.
            (Some(Value::Array(items)), _) if items.first().is_some_and(Value::is_object) => {
                let mut free: Vec<Vec<Step>> = (0..items.len().min(ENTRIES_MAX)).map(|index| child(Step::Index(index))).collect();
                let entries = written.as_array().map_or(std::slice::from_ref(written), Vec::as_slice);
                let free_count = free.len();
                for entry in entries {
                    if !self.has_expression(entry) {
                        continue;
                    }
                    let whole = free.iter().position(|path| self.replace(path, entry));
                    if let Some(index) = whole.or_else(|| free.iter().position(|path| self.restore(path, entry))) {
                        free.remove(index);
                    }
                }
                free.len() < free_count
            }
            (Some(Value::Object(_)), Value::Array(entries)) if entries.len() == 1 => self.restore(path, &entries[0]),
            (Some(Value::Object(_)), Value::Object(table)) => {
                self.replace(path, written)
                    || table.iter().filter(|(key, value)| self.restore(&child(Step::Key((*key).clone())), value)).count() > 0
            }
            _ => self.replace(path, written),
        }
    }

    /// Sets the value at `path` unless that changes the plan. Returns whether it did.
    fn replace(&mut self, path: &[Step], written: &Value) -> bool {
        let mut candidate = self.scenario.clone();
        let Some(value) = document::entry(&mut candidate, path) else { return false };
        *value = written.clone();
        let is_same = parse_json_scenario(self.plan, &candidate).as_ref() == Ok(self.plan);
        if is_same {
            self.scenario = candidate;
        }
        is_same
    }

    /// Whether the value mentions a parameter or depends on the number of nodes.
    fn has_expression(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => {
                let mut names = self.plan.parameters.iter().map(|(name, _)| name.as_str()).chain(["nodes", "all"]);
                names.any(|name| has_word(text, name))
            }
            Value::Array(items) => items.iter().any(|item| self.has_expression(item)),
            Value::Object(table) => table.values().any(|item| self.has_expression(item)),
            _ => false,
        }
    }
}

pub(super) fn has_word(text: &str, word: &str) -> bool {
    let is_letter = |character: char| character.is_ascii_alphabetic();
    text.match_indices(word).any(|(at, _)| !text[..at].ends_with(is_letter) && !text[at + word.len()..].starts_with(is_letter))
}
