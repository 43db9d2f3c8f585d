//! Parses `draw`, and works out which keys it stands for.

use super::bounds::{follow_draws, has_same_claims};
use super::{DrawableKey, drawable_keys, short_key};
use crate::document::{self, Step};
use crate::plan::{Draws, Memo, Plan};
use crate::suggest::did_you_mean;
use crate::text::data::parse_any;
use crate::text::error::ParseResult;
use crate::text::schema::SCENARIO;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::{Content, Position};
use crate::units::quoted;
use quorate_engine::collections::CompactSort;
use serde_json::Value;
use std::sync::Arc;

/// Selects all options that take a duration.
const DURATIONS: &str = "durations";

/// The top-level keys that say what is run and how it is judged, which must be the same for all seeds.
const FIXED_KEYS: &[&str] =
    &["schema", "name", "seed", "branches", "variant", "draw", "measures", "expect", "alerts", "monitoring", "ci"];

pub(crate) fn add_draws(root: &SpannedValue<'_>, mut plan: Plan) -> ParseResult<Plan> {
    let draws = parse_draws(root, &plan)?;
    draws.iter().try_for_each(|draws| follow_draws(root, &mut plan, draws))?;
    plan.draws = draws.map(Arc::new);
    plan.draw_template = Memo::enabled();
    Ok(plan)
}

/// Returns `None` if the scenario draws nothing.
fn parse_draws(root: &SpannedValue<'_>, plan: &Plan) -> ParseResult<Option<Draws>> {
    let Some(section) = root.get("draw") else { return Ok(None) };
    if section.list().is_some() {
        return Err(section.problem("expected true, false or a table; to choose the keys, write draw.only = [...]"));
    }
    if !section.is_table() && !section.boolean()? {
        return Ok(None);
    }
    if !plan.schedule.script.is_empty() || plan.schedule.digest.is_some() {
        return Err(section.problem("a recorded run cannot draw its scenario; remove draw or [schedule]"));
    }
    let drawable = drawable_keys(plan);
    let only = section.optional("only", |list| parse_patterns(list, root, &drawable))?;
    let except = section.optional("except", |list| parse_patterns(list, root, &drawable))?.unwrap_or_default();
    let mut lists = Vec::new();
    section.get("among").iter().try_for_each(|table| collect_lists(table, "", &mut lists))?;
    for (key, _) in &mut lists {
        let option = drawable
            .iter()
            .find(|option| option_name(option) == Some(key) && !SCENARIO.iter().any(|top| is_within(key, top.name)));
        option.into_iter().for_each(|option| key.clone_from(&option.name));
    }
    // A copy of the scenario may write them in another order.
    lists.compact_sort_by_key(|(key, _)| key.clone());
    let is_chosen = |key: &&DrawableKey| {
        let written: Vec<SpannedValue<'_>> = key.paths.iter().filter_map(|path| find(root, path)).collect();
        let is_named = only.iter().flatten().any(|pattern| names(pattern, key));
        // A written choice says what the scenario is about, and other values may depend on an expression.
        let is_fixed = !written.is_empty() && key.is_choice() || written.iter().any(is_computed);
        let is_selected = only.as_ref().is_none_or(|only| only.iter().any(|pattern| selects(pattern, key)));
        (is_named || is_selected && key.is_offered && !is_fixed)
            && !except.iter().any(|pattern| selects(pattern, key))
            && !written.iter().any(is_overridden)
            && !lists.iter().any(|(listed, _)| key.paths.iter().any(|path| is_within(path, listed) || is_within(listed, path)))
    };
    let keys = drawable.iter().filter(is_chosen).map(|key| key.name.clone()).collect();
    let mut draws = Draws { keys, listed: Vec::new(), registry: root.context.registry.clone() };
    for (key, list) in lists.into_iter().filter(|(key, _)| !find(root, key).as_ref().is_some_and(is_overridden)) {
        let mut values = Vec::new();
        for item in list.items() {
            match parse_listed(&key, &item, plan, &draws) {
                Err(_) if is_outdated(&item, root) => {}
                value => values.push(value?),
            }
        }
        draws.listed.extend((!values.is_empty()).then_some((key, values)));
    }
    Ok(Some(draws))
}

/// Whether the file has written this part of `draw` for a scenario that overrides have changed. It need not suit the new one.
fn is_outdated(part: &SpannedValue<'_>, root: &SpannedValue<'_>) -> bool {
    let changes_scenario = |(key, value): (&str, SpannedValue<'_>)| !FIXED_KEYS.contains(&key) && is_overridden(&value);
    !is_overridden(part) && root.entries().any(changes_scenario)
}

fn parse_patterns<'a>(list: &SpannedValue<'a>, root: &SpannedValue<'_>, drawable: &[DrawableKey]) -> ParseResult<Vec<&'a str>> {
    let parse = |item: &SpannedValue<'a>| {
        let pattern = item.text()?;
        if pattern == DURATIONS || drawable.iter().any(|key| selects(pattern, key)) || is_outdated(item, root) {
            return Ok(pattern);
        }
        let known: Vec<&str> = drawable.iter().map(|key| option_name(key).unwrap_or(&key.name)).chain([DURATIONS]).collect();
        let message =
            format!("{} is no key that this scenario can draw{}", quoted(pattern), did_you_mean(pattern, known.iter().copied()));
        Err(item.problem(message).with_help(format!("keys: {}. For any other, list its values in draw.among", known.join(", "))))
    };
    list.items().iter().map(parse).collect()
}

fn option_name(key: &DrawableKey) -> Option<&str> {
    key.name.starts_with("protocol.").then(|| short_key(&key.name))
}

fn names(pattern: &str, key: &DrawableKey) -> bool {
    key.name == pattern || option_name(key) == Some(pattern)
}

/// A pattern is a key, or a table that contains it. It may omit the indices of lists, and `protocol.NAME.`.
fn selects(pattern: &str, key: &DrawableKey) -> bool {
    let without_indices = |path: &str| {
        let steps: Vec<Step> = document::parse_path(path).into_iter().filter(|step| matches!(step, Step::Key(_))).collect();
        document::format_path(&steps)
    };
    key.paths.iter().any(|path| is_within(path, pattern) || is_within(&without_indices(path), pattern))
        || option_name(key).is_some_and(|name| is_within(name, pattern))
        || pattern == DURATIONS && key.is_duration()
}

fn is_within(path: &str, table: &str) -> bool {
    path.strip_prefix(table).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

/// The value that the scenario writes at a path.
fn find<'a>(root: &SpannedValue<'a>, path: &str) -> Option<SpannedValue<'a>> {
    document::parse_path(path).iter().try_fold(root.clone(), |value, step| match step {
        Step::Key(key) => value.get(key),
        Step::Index(index) => value.items().into_iter().nth(*index),
    })
}

/// Whether the value, or any in it, satisfies the test.
fn has_part(value: &SpannedValue<'_>, test: &dyn Fn(&SpannedValue<'_>) -> bool) -> bool {
    test(value)
        || value.entries().any(|(_, inner)| has_part(&inner, test))
        || value.list().is_some_and(|items| items.iter().any(|item| has_part(item, test)))
}

fn is_overridden(value: &SpannedValue<'_>) -> bool {
    has_part(value, &|part| matches!(part.node.position, Position::Override(_)))
}

fn is_computed(value: &SpannedValue<'_>) -> bool {
    has_part(value, &|part| matches!(&part.node.content, Content::Text(text) if text == "auto" || part.contains_parameter(text)))
}

/// Finds the lists of `among`. A key may be written in quotes, or as nested tables.
fn collect_lists<'a>(table: &SpannedValue<'a>, prefix: &str, lists: &mut Vec<(String, SpannedValue<'a>)>) -> ParseResult<()> {
    for (key, value) in table.entries() {
        match value.list() {
            Some(items) if !items.is_empty() => lists.push((format!("{prefix}{key}"), value)),
            Some(_) => return Err(value.problem("the list is empty; write the values to draw from")),
            None if value.is_table() => collect_lists(&value, &format!("{prefix}{key}."), lists)?,
            _ => return Err(value.problem(format!("expected a list of values to draw from, found {}", value.describe()))),
        }
    }
    Ok(())
}

/// Each value must give a valid scenario on its own.
fn parse_listed(key: &str, item: &SpannedValue<'_>, plan: &Plan, draws: &Draws) -> ParseResult<Value> {
    if is_within(key, "parameters") {
        return Err(item.problem("parameters are evaluated before the draws; list the values of the keys that use them"));
    }
    let names_protocol = is_within(key, "protocol") && !is_within(key, &format!("protocol.{}", plan.protocol.name));
    if names_protocol || FIXED_KEYS.iter().any(|fixed| is_within(key, fixed)) {
        return Err(
            item.problem(format!("{} must be the same for all seeds; compare its values with quorate sweep", quoted(key)))
        );
    }
    let value = parse_any(item)?;
    match super::try_listed(draws, plan, key, &value) {
        Ok(drawn) if has_same_claims(plan, &drawn, &plan.expectations) => Ok(value),
        Ok(_) => {
            Err(item.problem("this value would change a filter or an \"if\" in [expect], which must be the same for all seeds"))
        }
        Err(errors) => Err(item.problem(format!("the scenario is invalid with this value: {}", errors.first_message()))),
    }
}
