//! Serializes `[initial]` and `[[steps]]`.

use super::{JsonTable, nodes_json};
use quorate_engine::named_steps::{MessageChoice, NamedStep, StepAction};
use quorate_engine::state::initial::Initial;
use quorate_engine::state::{Datum, State};
use quorate_engine::time::{Time, format_duration};
use serde_json::{Map, Value};

pub(super) fn initial_json(initial: &Initial) -> Value {
    let table = |state: &State| -> Map<String, Value> {
        state.iter().map(|(name, value)| (name.to_string(), value_json(value))).collect()
    };
    table(&initial.common)
        .into_iter()
        .chain(initial.by_node.iter().map(|(node, state)| (node.to_string(), table(state).into())))
        .collect()
}

fn value_json(value: &Datum) -> Value {
    match value {
        Datum::Bool(flag) => (*flag).into(),
        Datum::Integer(number) => (*number as i64).into(),
        Datum::Float(number) => (*number).into(),
        Datum::List(items) => items.iter().map(value_json).collect(),
        Datum::Map(entries) => entries.iter().map(|(key, value)| (key.to_string(), value_json(value))).collect(),
        text => text.to_string().into(),
    }
}

pub(super) fn step_json(step: &NamedStep) -> Value {
    let table = JsonTable::default().with("at", format_duration(step.at.0));
    let with_choice = |table: JsonTable, action, choice: &MessageChoice| {
        table
            .with(action, choice.kind.unwrap_or("all"))
            .with("from", nodes_json(&choice.from))
            .with("to", nodes_json(&choice.to))
            .with_some("count", choice.count)
            .with_some("nth", choice.nth)
            .with_some("until", (choice.until != Time::NEVER).then(|| format_duration(choice.until.0)))
    };
    Value::from(match &step.action {
        StepAction::Lose(choice) => with_choice(table, "lose", choice),
        StepAction::Delay(choice, extra) => with_choice(table, "delay", choice).with("by", format_duration(*extra)),
        StepAction::Fire { node, timer } => table.with("fire", timer.as_str()).with("node", node.0),
    })
}
