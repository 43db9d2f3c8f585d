//! Serializes `[schedule]` as JSON: scripted outcomes that replace random draws, such as a message's *fate* (its delay or loss).

use super::JsonTable;
use crate::plan::Schedule;
use crate::text::schedule::{DRAWS, LATE_TIMERS, endpoint_json, format_draw, format_fate};
use quorate_engine::script::Outcomes;
use quorate_engine::setup::Settings;
use quorate_engine::time::format_duration;
use serde_json::Value;

/// Returns `None` if the schedule is empty.
pub(super) fn schedule_json(schedule: &Schedule, settings: &Settings, node_count: u32) -> Option<Value> {
    let Schedule { digest, version, script } = schedule;
    if digest.is_none() && script.is_empty() && settings.late_timers.is_empty() {
        return None;
    }
    let messages = script.messages.iter().flat_map(|(&(from, to), fates)| {
        let link_table =
            move || JsonTable::default().with("from", endpoint_json(from, node_count)).with("to", endpoint_json(to, node_count));
        outcome_tables(fates, link_table, "fate", format_fate)
    });
    let mut table = JsonTable::default()
        .with_some("digest", digest.map(|digest| digest.to_string()))
        .with_some("version", digest.and(version.as_deref()))
        .with_items("messages", messages);
    for (name, draw) in DRAWS {
        let draws_by_node = script.draws.iter().filter(|((kind, _), _)| *kind == draw);
        let tables = draws_by_node.flat_map(|((_, node), outcomes)| {
            let node = node.0;
            outcome_tables(outcomes, move || JsonTable::default().with("node", node), "value", |value| format_draw(draw, *value))
        });
        table = table.with_items(name, tables);
    }
    let late_timers = settings.late_timers.iter().flat_map(|(owner, durations)| {
        let owner_table = move || JsonTable::default().with("node", endpoint_json(*owner, node_count));
        outcome_tables(durations, owner_table, "value", |duration| format_duration(*duration))
    });
    Some(table.with_items(LATE_TIMERS, late_timers).into())
}

/// Returns one table per sequence of consecutively numbered outcomes. `new_table` creates a table that already identifies the
/// link or node.
fn outcome_tables<T>(
    outcomes: &Outcomes<T>,
    new_table: impl Fn() -> JsonTable,
    key: &str,
    format: impl Fn(&T) -> String,
) -> Vec<Value> {
    // Each group is (number of its first outcome, formatted outcomes).
    let mut groups: Vec<(u32, Vec<String>)> = Vec::new();
    for (&number, outcome) in outcomes {
        match groups.last_mut() {
            Some((first_number, texts)) if *first_number as usize + texts.len() == number as usize => texts.push(format(outcome)),
            _ => groups.push((number, vec![format(outcome)])),
        }
    }
    groups
        .into_iter()
        .map(|(first_number, texts)| new_table().with("nth", first_number + 1).with(key, texts.join(" ")).into())
        .collect()
}
