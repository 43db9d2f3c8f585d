//! Parses `[[steps]]`.

use super::error::ParseResult;
use super::nodes::{Cluster, parse_node_set};
use super::spanned_value::SpannedValue;
use quorate_engine::named_steps::{MessageChoice, NamedStep, StepAction};
use quorate_engine::time::Nanos;
use quorate_engine::{NodeId, Time};

/// Each action, and the other keys that it takes besides `at`.
const ACTIONS: [(&str, &[&str]); 3] = [
    ("lose", &["from", "to", "count", "nth", "until"]),
    ("delay", &["by", "from", "to", "count", "nth", "until"]),
    ("fire", &["node"]),
];

pub(super) fn parse_step(entry: &SpannedValue<'_>, cluster: &Cluster<'_>, duration: Nanos) -> ParseResult<NamedStep> {
    if cluster.protocol.is_some_and(|protocol| protocol.is_opaque) {
        return Err(entry.problem("the messages and timers of a program cannot be chosen by name; use [[faults]]"));
    }
    let Some((action, keys)) = ACTIONS.into_iter().find(|(action, _)| entry.get(action).is_some()) else {
        return Err(entry.problem("a step needs one of lose = \"KIND\", delay = \"KIND\" and fire = \"TIMER\""));
    };
    if let Some((key, value)) = entry.entries().find(|(key, _)| ![action, "at"].contains(key) && !keys.contains(key)) {
        return Err(value.problem(format!("\"{key}\" does not go with \"{action}\", which takes at, {}", keys.join(", "))));
    }
    let (at, name) = (entry.optional("at", |at| at.time_before(duration))?.unwrap_or(Time::ZERO), entry.require(action)?);
    if action == "fire" {
        let node = NodeId(entry.require("node")?.integer(0..=cluster.count - 1)?);
        return Ok(NamedStep { at, action: StepAction::Fire { node, timer: name.text()?.to_string() } });
    }
    let is_all = |value: &SpannedValue<'_>| value.text().is_ok_and(|text| text == "all");
    let nodes = |key| {
        entry.optional(key, |nodes| parse_node_set(nodes, cluster)).map(|nodes| nodes.unwrap_or_else(|| cluster.all_nodes()))
    };
    let count = entry.optional("count", |count| count.integer(1..=u32::MAX))?;
    if let Some(nth) = entry.get("nth").filter(|_| count.is_some()) {
        return Err(nth.problem("\"nth\" chooses one message; remove \"count\""));
    }
    let choice = MessageChoice {
        kind: (!is_all(&name)).then(|| cluster.parse_message_kind(&name)).transpose()?,
        from: nodes("from")?,
        to: nodes("to")?,
        until: entry.lifetime(at, Nanos::MAX)?.map_or(Time::NEVER, |lifetime| at + lifetime),
        count,
        nth: entry.optional("nth", |nth| nth.integer(1..=u32::MAX))?,
    };
    let action = if action == "lose" {
        StepAction::Lose(choice)
    } else {
        StepAction::Delay(choice, entry.require("by")?.positive_duration()?)
    };
    Ok(NamedStep { at, action })
}
