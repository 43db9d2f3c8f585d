//! Parses the keys that are specific to a comparison: a table whose rows are mechanisms (protocols with options) and whose
//! columns are quantities, measured on one or more networks. A guarantee names a set of checks that all held, and a claim is a
//! rule of thumb that the table tests against the measurements.

use super::references::require_known_name;
use super::{UnparsedValue, non_empty_text, parse_column, parse_entries, parse_run_settings, parse_scenario_change};
use crate::table::comparison::replica_count;
use crate::table::parameters::{NODES, Parameter, Parameters, Point, count_as_value};
use crate::table::{
    Claim, ClaimTest, Comparison, Guarantee, Mechanism, NODES_MAX, NODES_MIN, Network, QUANTITIES, QuantityColumn, QuantityKind,
    ScenarioChange,
};
use quorate_scenario::text::Override;
use quorate_scenario::text::error::{ParseResult, Problems};
use quorate_scenario::text::spanned_value::SpannedValue;
use quorate_scenario::text::tree::Content;
use quorate_scenario::units::quoted;

/// Every network needs a region: without regions, a partition would not cut clients off from the replicas on the other side.
const REGION_DEFAULT: &str = "everywhere";
const NODES_DEFAULT: u32 = 5;
const CHANGES_DEFAULT: u64 = 1_000_000;
/// Default factor by which a measurement may differ from a claimed value. Claims are rules of thumb, so they are not exact.
const TOLERANCE_DEFAULT: f64 = 1.25;

const OPERATIONS: &[(&str, &str)] =
    &[("updates", "updates"), ("transactions", "transactions"), ("edits", "edits"), ("moves", "moves")];

/// Adds `nodes` to the parameters, unless the file declares it there.
pub(super) fn parse_comparison(root: &SpannedValue<'_>, parameters: &mut Parameters, problems: &mut Problems) -> Comparison {
    problems.record(add_nodes(root, parameters));
    let mechanisms = parse_entries(root, "mechanisms", problems, parse_mechanism);
    let rows = problems.optional(root, "compare", parse_names);
    if rows.is_none() && root.get("mechanisms").is_none() && root.get("compare").is_none() {
        problems.add(root.problem_at("quantities", "there is nothing to compare; add compare = [\"NAME\", …] or [[mechanisms]]"));
    }
    let quantities = parse_entries(root, "quantities", problems, parse_quantity_column);
    let column_names: Vec<&str> = quantities.iter().map(|column| column.name.as_str()).collect();
    // Resolve column names only if all columns parsed. Otherwise an invalid column would also be reported as unknown.
    if problems.list.is_empty() {
        for criterion in root.list_at("quantities").iter().filter_map(|column| column.get("in")).flat_map(|list| list.items()) {
            problems.record(check_criterion(&criterion, &quantities, &column_names));
        }
    }
    let claims = match problems.list.is_empty() {
        true => parse_entries(root, "claims", problems, |value, problems| problems.record(parse_claim(value, &column_names))),
        false => Vec::new(),
    };
    let mut comparison = Comparison {
        from: problems.optional(root, "from", UnparsedValue::from_text),
        rows: rows.unwrap_or_else(|| mechanisms.iter().map(|mechanism| mechanism.name.clone()).collect()),
        claims: Vec::new(),
        declared_claims: claims,
        mechanisms,
        networks: parse_entries(root, "networks", problems, parse_network),
        guarantees: parse_entries(root, "guarantees", problems, |value, problems| problems.record(parse_guarantee(value))),
        quantities: quantities.clone(),
        declared: quantities,
        has_other_prices: false,
        changes_per_month: problems.optional(root, "changes", |changes| changes.integer(1..=u64::MAX)).unwrap_or(CHANGES_DEFAULT),
        price_file: problems.optional(root, "prices", UnparsedValue::from_text),
        prices: Default::default(),
        planned: Default::default(),
    };
    // Only valid criteria and claims name declared quantities.
    if problems.list.is_empty() {
        comparison.expand(parameters);
    }
    comparison
}

fn add_nodes(root: &SpannedValue<'_>, parameters: &mut Parameters) -> ParseResult<()> {
    match (parameters.get(NODES), root.get(NODES)) {
        (Some(_), Some(key)) => Err(key.problem("[parameters] already has nodes; remove this key")),
        (Some(declared), None) if declared.values.iter().any(|nodes| replica_count(*nodes).is_none()) => {
            Err(root.problem_at("parameters", format!("nodes is out of range; write from {NODES_MIN} to {NODES_MAX}")))
        }
        (Some(_), None) => Ok(()),
        (None, key) => {
            let nodes = key.map_or(Ok(NODES_DEFAULT), |key| key.integer(NODES_MIN..=NODES_MAX))?;
            parameters.list.insert(0, Parameter::declared(NODES, vec![count_as_value(nodes)], false));
            Ok(())
        }
    }
}

/// Parses a single name, or a non-empty list of distinct names.
fn parse_names(value: &SpannedValue<'_>) -> ParseResult<Vec<UnparsedValue>> {
    let mut names: Vec<UnparsedValue> = Vec::new();
    for item in value.items() {
        let name = UnparsedValue::from_text(&item)?;
        if names.iter().any(|earlier| earlier.text().trim() == name.text().trim()) {
            return Err(item.problem(format!("{} occurs twice; remove one", quoted(name.text()))));
        }
        names.push(name);
    }
    if names.is_empty() { Err(value.problem("the list is empty; write at least one name")) } else { Ok(names) }
}

fn parse_trimmed_names(value: &SpannedValue<'_>) -> ParseResult<Vec<String>> {
    Ok(parse_names(value)?.iter().map(|name| name.text().trim().to_string()).collect())
}

/// Parses a number or an expression, and keeps it as text.
fn parse_formula(value: &SpannedValue<'_>) -> ParseResult<UnparsedValue> {
    match value.node.content {
        Content::Integer(_) | Content::Float(_) => Ok(UnparsedValue::from_value(value).with_text(&value.number()?.to_string())),
        _ => UnparsedValue::from_text(value),
    }
}

fn parse_mechanism(value: &SpannedValue<'_>, problems: &mut Problems) -> Option<Mechanism> {
    let mut settings = parse_run_settings(value, problems);
    let protocol = problems.record(value.require("protocol"))?;
    let protocol_name = problems.record(UnparsedValue::from_text(&protocol))?;
    let options = value.get("options").into_iter().flat_map(|options| options.entries().collect::<Vec<_>>());
    let prefix = format!("protocol.{}", protocol_name.text().trim());
    let change = Override { key: "protocol".to_string(), value: format!("{{ {} = {{}} }}", quoted(protocol_name.text().trim())) };
    let mut changes = vec![ScenarioChange { change, location: protocol_name.clone() }];
    changes
        .extend(options.filter_map(|(key, option)| problems.record(parse_scenario_change(&format!("{prefix}.{key}"), &option))));
    settings.changes.splice(0..0, changes);

    let mut closed = Vec::new();
    for (name, expression) in value.get("closed").iter().flat_map(SpannedValue::entries) {
        let numeric_quantities = QUANTITIES.iter().filter(|(_, kind)| kind.unit().is_some());
        let known: Vec<&str> = numeric_quantities.clone().map(|(name, _)| *name).collect();
        problems.record(require_known_name(&expression, name, "numeric quantity", &known));
        let kind = numeric_quantities.clone().find(|(known, _)| *known == name).map(|(_, kind)| *kind);
        closed.extend(kind.zip(problems.record(parse_formula(&expression))));
    }
    let mut flag = |key| problems.optional(value, key, SpannedValue::boolean);
    let (has_reads, is_write_once, is_periodic) = (flag("reads"), flag("write-once"), flag("periodic"));
    let mut count = |key, min| problems.optional(value, key, |count| count.integer(min..=NODES_MAX));
    let (replicas, nodes_before, nodes_after) = (count("replicas", 1), count("nodes-before", 0), count("nodes-after", 0));
    Some(Mechanism {
        name: problems.optional(value, "name", UnparsedValue::from_text).unwrap_or_else(|| protocol_name.clone()),
        protocol: protocol_name.text().trim().to_string(),
        settings,
        operation: problems.optional(value, "operation", |operation| operation.choice(OPERATIONS)).unwrap_or("updates"),
        has_reads: has_reads.unwrap_or(true),
        is_write_once: is_write_once.unwrap_or(false),
        is_periodic: is_periodic.unwrap_or(false),
        replicas,
        nodes_before: nodes_before.unwrap_or(0),
        nodes_after: nodes_after.unwrap_or(0),
        closed_forms: closed,
    })
}

fn parse_network(value: &SpannedValue<'_>, problems: &mut Problems) -> Option<Network> {
    let name = problems.record(value.require("name").and_then(|name| non_empty_text(&name)));
    let regions = problems.optional(value, "regions", parse_trimmed_names).unwrap_or_else(|| vec![REGION_DEFAULT.to_string()]);
    Some(Network { settings: parse_run_settings(value, problems), name: name?, regions })
}

fn parse_guarantee(value: &SpannedValue<'_>) -> ParseResult<Guarantee> {
    Ok(Guarantee {
        name: non_empty_text(&value.require("name")?)?,
        checks: parse_names(&value.require("checks")?)?,
        protocols: value.optional("protocols", parse_trimmed_names)?.unwrap_or_default(),
        needs_liar: value.optional("liar", SpannedValue::boolean)?.unwrap_or(false),
    })
}

fn parse_quantity_column(value: &SpannedValue<'_>, problems: &mut Problems) -> Option<QuantityColumn> {
    let column = parse_column(value, problems);
    let shows = problems.record(value.require("shows"))?;
    let kind = problems.record(shows.choice(QUANTITIES))?;
    match (kind == QuantityKind::DominatedBy, value.get("in")) {
        (true, None) => problems.add(shows.problem("\"beaten-by\" needs the columns to compare; add in = [\"NAME\", …]")),
        (false, Some(criteria)) => problems.add(criteria.problem("applies only to shows = \"beaten-by\"; remove this key")),
        _ => {}
    }
    let is_closed_form_beside = problems.optional(value, "beside", |beside| match kind.unit() {
        Some(_) => beside.choice(&[("closed", true), ("claimed", false)]),
        None => Err(beside.problem("this column is not numeric; remove this key")),
    });
    let column = column?;
    Some(QuantityColumn {
        name: column.name,
        point: Point::default(),
        kind,
        section: problems.optional(value, "section", non_empty_text),
        network: problems.optional(value, "network", UnparsedValue::from_text),
        nodes: problems.optional(value, "nodes", |nodes| nodes.integer(NODES_MIN..=NODES_MAX)),
        price_file: problems.optional(value, "prices", UnparsedValue::from_text),
        shows_closed_form: is_closed_form_beside == Some(true),
        shows_claimed: is_closed_form_beside == Some(false),
        criteria: problems.optional(value, "in", parse_trimmed_names).unwrap_or_default(),
        settings: column.settings,
        location: UnparsedValue::from_value(&shows),
    })
}

/// Checks that an entry of `in` names a column by which mechanisms can be ranked.
fn check_criterion(value: &SpannedValue<'_>, columns: &[QuantityColumn], column_names: &[&str]) -> ParseResult<()> {
    let name = require_known_name(value, value.text()?, "quantity", column_names)?;
    let is_unordered = |column: &QuantityColumn| matches!(column.kind, QuantityKind::DominatedBy | QuantityKind::Copies);
    match columns.iter().any(|column| column.name == name && is_unordered(column)) {
        true => Err(value.problem(format!("mechanisms cannot be ranked by {}; remove it", quoted(&name)))),
        false => Ok(()),
    }
}

fn parse_claim(value: &SpannedValue<'_>, column_names: &[&str]) -> ParseResult<Claim> {
    let about = value.require("about")?;
    let columns = parse_trimmed_names(&about)?;
    for name in &columns {
        require_known_name(&about, name, "quantity", column_names)?;
    }
    let factor = value.optional("factor", |factor| match factor.number()? {
        number if number >= 1.0 => Ok(number),
        _ => Err(factor.problem("the factor is below 1; write 1 or more")),
    })?;
    let (mechanisms, test) = match (value.get("values"), value.get("ascending")) {
        (Some(section), None) if section.entries().next().is_some() => {
            let mechanisms = section.entries().map(|(name, entry)| UnparsedValue::from_value(&entry).with_text(name)).collect();
            let values = section.entries().map(|(_, entry)| match entry.list() {
                None => Ok(vec![parse_formula(&entry)?; columns.len()]),
                Some(list) if list.len() == columns.len() => list.iter().map(parse_formula).collect(),
                Some(list) => Err(entry.problem(format!(
                    "found {} values for {} quantities; write one for each",
                    list.len(),
                    columns.len()
                ))),
            });
            (
                mechanisms,
                ClaimTest::Values { values: values.collect::<ParseResult<_>>()?, within: factor.unwrap_or(TOLERANCE_DEFAULT) },
            )
        }
        (None, Some(list)) if list.items().len() > 1 => {
            (parse_names(&list)?, ClaimTest::Ascending { factor: factor.unwrap_or(1.0) })
        }
        _ => {
            return Err(
                value.problem("write either values = { MECHANISM = VALUE }, or ascending = [...] with at least two mechanisms")
            );
        }
    };
    Ok(Claim { statement: non_empty_text(&value.require("says")?)?, columns, mechanisms, test })
}
