//! Serializes `[nemesis]` as JSON.

use super::faults::{behaviour_json, number_from_thousandths};
use super::{JsonTable, nodes_json};
use crate::text::latency::random_duration_json;
use crate::text::schema::faults::{BITS, DEGRADE, TAIL};
use crate::text::schema::{codecs::keyword_for, scenario::DRIFT, scenario::OFFSET};
use quorate_engine::fault::TriggerEvent;
use quorate_engine::nemesis::{Absence, FaultKind, Nemesis, PATTERNS, PartitionShape, Pattern, TargetNodes};
use quorate_engine::nemesis::{FaultClass, Preset, Reaction, ReactiveNemesis, TriggeredKind};
use quorate_engine::time::{Nanos, format_duration};
use serde_json::Value;

pub(super) fn nemesis_json(nemesis: &Nemesis, reactive: Option<&ReactiveNemesis>, run_duration: Nanos) -> JsonTable {
    let table = JsonTable::default()
        .with("from", format_duration(nemesis.from.0))
        .with("quiet", format_duration(run_duration - nemesis.until.0))
        .with("swarm", nemesis.swarm)
        .with("spare", nemesis.max_unavailable.map_or("none".into(), Value::from));
    let table = reactive.iter().filter_map(|reactive| reactive.preset.as_ref()).fold(table, with_preset);
    let table = PATTERNS.iter().fold(table, |table, (name, _)| {
        let kinds = nemesis.kinds.iter().filter(|kind| kind.pattern.name() == *name);
        with_entries(table, name, kinds.map(pattern_json).collect())
    });
    with_entries(table, "triggered", reactive.iter().flat_map(|reactive| &reactive.kinds).map(triggered_json).collect())
}

fn with_entries(table: JsonTable, name: &str, mut entries: Vec<JsonTable>) -> JsonTable {
    if entries.len() == 1 { table.with(name, entries.remove(0)) } else { table.with_items(name, entries) }
}

fn with_preset(table: JsonTable, preset: &Preset) -> JsonTable {
    let without: Vec<&str> = preset.without.iter().map(|class| keyword_for(FaultClass::NAMES, *class)).collect();
    table
        .with("preset", if preset.is_classic { "classic" } else { "harsh" })
        .with_items("without", without)
        .with_some("timescale", preset.timescale.map(format_duration))
        .with_some("stay-down", preset.leaves_nodes_down.then_some(true))
}

fn triggered_json(kind: &TriggeredKind) -> JsonTable {
    let (mut facts, mut sent, mut received) = (Vec::new(), Vec::new(), Vec::new());
    for event in &kind.events {
        match *event {
            TriggerEvent::Fact(name) => facts.push(name),
            TriggerEvent::Sent(name) => sent.push(name),
            TriggerEvent::Received(name) => received.push(name),
            TriggerEvent::SyncStarted | TriggerEvent::SyncCompleted => {}
        }
    }
    let reactions: Vec<&str> = kind.reactions.iter().map(|reaction| keyword_for(Reaction::NAMES, *reaction)).collect();
    JsonTable::default()
        .with("every", random_duration_json(&kind.interval))
        .with("lasts", random_duration_json(&kind.duration))
        .with_items("facts", facts)
        .with_items("sent", sent)
        .with_items("received", received)
        .with_some("sync", kind.events.contains(&TriggerEvent::SyncStarted).then_some(true))
        .with_some("synced", kind.events.contains(&TriggerEvent::SyncCompleted).then_some(true))
        .with("reactions", reactions)
        .with("strikes", kind.strikes_max)
}

fn pattern_json(kind: &FaultKind) -> JsonTable {
    let table = JsonTable::default();
    let table = if kind.pattern.has_episodes() { table.with("every", random_duration_json(&kind.interval)) } else { table };
    let table = if kind.pattern.has_duration() { table.with("lasts", random_duration_json(&kind.duration)) } else { table };
    let table = match (&kind.targets, &kind.pattern) {
        (_, Pattern::Outage { .. }) => table,
        (TargetNodes::Nodes(set), _) => table.with("nodes", nodes_json(set)),
        (TargetNodes::LastToState(fact), _) => table.with("nodes", format!("fact:{fact}")),
    };
    // `count` does not apply to patterns that select their own nodes, nor to a `fact:` target, which is always a single node.
    let has_no_count = matches!(
        kind.pattern,
        Pattern::FlappingLink { .. }
            | Pattern::CrashStorm { .. }
            | Pattern::RollingRestart { .. }
            | Pattern::Outage { .. }
            | Pattern::Churn { .. }
    ) || matches!(kind.targets, TargetNodes::LastToState(_));
    let table = if has_no_count { table } else { table.with("count", kind.node_count) };
    match &kind.pattern {
        Pattern::Partition(shapes) => {
            table.with("ways", shapes.iter().map(|shape: &PartitionShape| shape.name()).collect::<Vec<_>>())
        }
        Pattern::FlappingLink { down, up } => table.with("down", random_duration_json(down)).with("up", random_duration_json(up)),
        Pattern::Degrade(degradation) => table.with("one-way", !degradation.both_ways).with_section(&DEGRADE, degradation),
        Pattern::Crash(tail) => table.with_key(&TAIL, tail),
        Pattern::CrashStorm { gap, down, tail } => {
            table.with("gap", random_duration_json(gap)).with("down", random_duration_json(down)).with_key(&TAIL, tail)
        }
        Pattern::RollingRestart { gap, tail } => table.with("gap", random_duration_json(gap)).with_key(&TAIL, tail),
        Pattern::Outage { of_region, tail } => {
            table.with("of", if *of_region { "region" } else { "everything" }).with_key(&TAIL, tail)
        }
        Pattern::Churn { up, away, how } => {
            let table = table.with("up", random_duration_json(up)).with("away", random_duration_json(away));
            match how {
                Absence::Left => table.with("by", "leave"),
                Absence::Paused => table.with("by", "pause"),
                Absence::Crashed(tail) => table.with("by", "crash").with_key(&TAIL, tail),
            }
        }
        Pattern::Pause | Pattern::FullDisk | Pattern::Wipe => table,
        Pattern::Slow(factor) | Pattern::SlowDisk(factor) => table.with("factor", number_from_thousandths(*factor)),
        Pattern::Corrupt(bits) => table.with_key(&BITS, bits),
        Pattern::ClockJump { by_ns, .. } => table.with("by", (OFFSET.write)(by_ns)),
        Pattern::Drift(ppb) => table.with("ppm", (DRIFT.write)(ppb)),
        Pattern::Byzantine(behaviour) => table.with("behaviour", behaviour_json(behaviour)),
    }
}
