//! Parses the `[parameters]` of a table.

use super::parse_quantity;
use crate::table::columns::ENTRIES_MAX;
use crate::table::parameters::{LATENCY, NODES, Parameter, Parameters, check_value, is_key_of};
use quorate_scenario::text::error::{ParseResult, Problems};
use quorate_scenario::text::spanned_value::SpannedValue;

pub(super) fn parse_parameters(root: &SpannedValue<'_>, problems: &mut Problems) -> Parameters {
    let Some(section) = root.get("parameters") else { return Parameters::default() };
    let list = section.entries().filter_map(|(name, value)| problems.record(parse_parameter(name, &value))).collect();
    let parameters = Parameters { list, varied_keys: Vec::new() };
    let declared_count = root.list_at("columns").len().max(root.list_at("quantities").len()).max(1);
    if parameters.point_count() > 1 && parameters.point_count().saturating_mul(declared_count) > ENTRIES_MAX {
        problems.add(section.problem(format!("these lists give more than {ENTRIES_MAX} columns; write fewer values")));
        return Parameters::default();
    }
    parameters
}

fn parse_parameter(name: &str, value: &SpannedValue<'_>) -> ParseResult<Parameter> {
    if let Some(standard) = [NODES, LATENCY].into_iter().find(|standard| name != *standard && is_key_of(standard, name)) {
        return Err(value.problem(format!("this parameter is called {standard}; rename it")));
    }
    let mut values = Vec::new();
    for item in value.items() {
        let quantity = parse_quantity(&item)?;
        check_value(name, quantity).map_err(|advice| item.problem(format!("invalid value {}; {advice}", item.describe())))?;
        if values.contains(&quantity) {
            return Err(item.problem(format!("{} occurs twice; remove one", item.describe())));
        }
        values.push(quantity);
    }
    if values.is_empty() {
        return Err(value.problem("the list is empty; write at least one value"));
    }
    Ok(Parameter::declared(name, values, value.list().is_some()))
}
