//! States what a table has run with, for every form of its report.

use super::Table;
use super::parameters::{LATENCY, NODES, format_parameter};
use quorate_run::report::grid::finite_cell;
use quorate_run::report::json::number_json;
use quorate_scenario::arithmetic::Quantity;
use quorate_scenario::expect::{in_unit, unit_of};
use quorate_scenario::text::Override;
use serde_json::{Map, Value};

/// The parameters of a table, and the flags that went to its scenarios.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Setting {
    pub parameters: Vec<(String, Vec<Quantity>)>,
    /// The values of a key of `--vary` have commas between them.
    pub overrides: Vec<Override>,
}

/// The parameters and flags of one cell. It lacks a parameter whose key the cell's row or network sets.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct CellSetting {
    pub parameters: Vec<(String, Quantity)>,
    pub overrides: Vec<Override>,
}

/// Times are in seconds, as the cells are.
fn in_base_unit(value: Quantity) -> Option<f64> {
    in_unit(value, unit_of(value.dimension))
}

fn as_flag(Override { key, value }: &Override) -> String {
    format!("{}={}", key.trim(), value.trim())
}

impl Setting {
    pub(super) fn of(table: &Table) -> Setting {
        let has_own_sizes = table.comparison.as_ref().is_some_and(|comparison| !comparison.follows_nodes());
        let parameters = table.parameters.list.iter().filter(|parameter| parameter.name != NODES || !has_own_sizes);
        let varied =
            table.parameters.varied_keys.iter().map(|axis| Override { key: axis.key.clone(), value: axis.values.join(",") });
        Setting {
            parameters: parameters.map(|parameter| (parameter.name.clone(), parameter.values.clone())).collect(),
            overrides: table.flags.iter().cloned().chain(varied).collect(),
        }
    }

    /// Such as `nodes = 4, 7; latency = 80ms`. `None` if there is nothing to state.
    pub fn describe(&self) -> Option<String> {
        let parameters = self.parameters.iter().map(|(name, values)| {
            format!("{name} = {}", values.iter().copied().map(format_parameter).collect::<Vec<_>>().join(", "))
        });
        let overrides = self.overrides.iter().map(|Override { key, value }| format!("{} = {}", key.trim(), value.trim()));
        let parts: Vec<String> = parameters.chain(overrides).collect();
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    /// The description as a sentence.
    pub fn sentence(&self) -> Option<String> {
        self.describe().map(|description| format!("Parameters: {description}."))
    }

    pub(super) fn parameters_json(&self) -> Value {
        let numbers = |values: &[Quantity]| values.iter().map(|value| in_base_unit(*value).map(number_json)).collect::<Value>();
        self.parameters.iter().map(|(name, values)| (name.clone(), numbers(values))).collect::<Map<_, _>>().into()
    }

    pub(super) fn overrides_json(&self) -> Value {
        self.overrides.iter().map(as_flag).collect()
    }
}

impl CellSetting {
    pub(super) const CSV_FIELDS: [&str; 3] = [NODES, LATENCY, "set"];

    /// The last field has all other parameters and flags.
    pub(super) fn csv_fields(&self) -> [String; 3] {
        let number = |name: &str| {
            let value = self.parameters.iter().find(|(known, _)| known == name);
            finite_cell(value.and_then(|(_, value)| in_base_unit(*value)))
        };
        let others = self.parameters.iter().filter(|(name, _)| ![NODES, LATENCY].contains(&name.as_str()));
        let others =
            others.map(|(name, value)| format!("{name}={}", value.to_literal())).chain(self.overrides.iter().map(as_flag));
        [number(NODES), number(LATENCY), others.collect::<Vec<_>>().join("; ")]
    }

    pub(super) fn parameters_json(&self) -> Value {
        let number = |value: &Quantity| Value::from(in_base_unit(*value).map(number_json));
        self.parameters.iter().map(|(name, value)| (name.clone(), number(value))).collect::<Map<_, _>>().into()
    }
}
