//! Says what was understood of the workload, in one line of text or as JSON.

mod summary;

use super::json::number_json;
use quorate_scenario::numbers::{count_with_noun, format_count, format_nanos, format_number};
use quorate_scenario::plan::Plan;
use serde_json::{Map, Value, json};
use summary::{KINDS, Summary};

/// `None` if the scenario has no operations.
pub fn describe_workload(plan: &Plan) -> Option<String> {
    let summary = Summary::of(plan)?;
    let (from, until) = summary.period;
    let mut parts = Vec::new();
    let planned = summary.planned.iter().zip(KINDS).filter(|(count, _)| **count > 0);
    parts.extend(planned.map(|(count, kind)| count_with_noun(*count, kind)));
    if summary.clients > 0 {
        let shares = summary.mix.iter().zip(KINDS).filter(|(share, _)| **share > 0.0);
        let shares: Vec<String> = shares.map(|(share, kind)| describe_share(*share, kind, summary.knows_shares)).collect();
        parts.push(format!("{} ({})", count_with_noun(summary.clients, "client"), shares.join(", ")));
    }
    let mut text = parts.join(", ");
    text += &match [from, until].map(|time| format_nanos(time.0)) {
        [at, _] if from == until => format!(" at {at}"),
        [from, until] => format!(", {from} to {until}"),
    };
    text += &match (summary.rate.map(format_number), summary.has_closed_loop) {
        (Some(rate), true) => format!(", {rate}/s and a closed loop"),
        (Some(rate), false) => format!(", {rate}/s"),
        (None, true) => ", closed loop".to_string(),
        (None, false) => String::new(),
    };
    let noun = if plan.protocol.is_set { "element" } else { "key" };
    text += &match (summary.keys, summary.has_fresh_keys) {
        (0, false) => String::new(),
        (0, true) => format!("; fresh {noun}s"),
        (count, true) => format!("; fresh {noun}s and {} more", format_count(count)),
        (count, false) => format!("; {}", count_with_noun(count, noun)),
    };
    if summary.rotating_clients > 0 {
        let subject = if summary.rotating_clients == summary.clients { "the clients" } else { "some clients" };
        text += &format!("; {subject} ask the nodes in strict rotation");
    }
    Some(text)
}

fn describe_share(share: f64, kind: &str, is_known: bool) -> String {
    if is_known && share < 1.0 { format!("{} % {kind}s", format_number(100.0 * share)) } else { format!("{kind}s") }
}

/// `None` if the scenario has no operations.
pub fn workload_json(plan: &Plan) -> Option<Value> {
    let summary = Summary::of(plan)?;
    let name = |kind: &str| kind.replace(' ', "-") + "s";
    let planned = summary.planned.iter().zip(KINDS).filter(|(count, _)| **count > 0);
    let planned: Map<String, Value> = planned.map(|(count, kind)| (name(kind), json!(count))).collect();
    let mix = summary.mix.iter().zip(KINDS).filter(|(share, _)| **share > 0.0);
    let mix: Map<String, Value> = mix.map(|(share, kind)| (name(kind), json!(summary.knows_shares.then_some(share)))).collect();
    Some(json!({
        "planned": planned,
        "clients": summary.clients,
        "mix": mix,
        "from": summary.period.0.seconds(),
        "until": summary.period.1.seconds(),
        "rate": summary.rate.map(number_json),
        "closed_loop": summary.has_closed_loop,
        "keys": summary.keys,
        "fresh_keys": summary.has_fresh_keys,
    }))
}
