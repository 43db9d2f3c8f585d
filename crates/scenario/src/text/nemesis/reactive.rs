//! Parses the keys of `[nemesis]` that depend on the protocol: `triggered`, and `preset` with its settings.

use super::{FAULTS_MAX, NemesisContext, check_frequency, numbered_entries};
use crate::text::error::{ParseResult, Problems};
use crate::text::latency::parse_random_duration;
use crate::text::spanned_value::SpannedValue;
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::TriggerEvent;
use quorate_engine::latency::RandomDuration;
use quorate_engine::nemesis::{FaultClass, Nemesis, Preset, Reaction, ReactiveNemesis, TriggeredKind};
use quorate_engine::nemesis::{all_disks_have_latency, protocol_events};
use quorate_engine::time::format_duration;
use quorate_harness::declaration::targeted_events;

/// Takes the place of an index into the timed patterns, in the IDs of entries.
const TRIGGERED_INDEX: usize = 20;
const STRIKES_MAX: u32 = 100;

/// Returns `None` if the section has neither key.
pub(super) fn parse(
    section: &SpannedValue<'_>,
    nemesis: &Nemesis,
    context: &NemesisContext<'_>,
    problems: &mut Problems,
) -> Option<ReactiveNemesis> {
    let mut reactive = ReactiveNemesis::beside(nemesis);
    reactive.preset = problems.record(parse_preset(section, context)).flatten();
    let entries = section.get("triggered").map(|value| numbered_entries(&value, "triggered", TRIGGERED_INDEX, problems));
    for (number, entry) in entries.unwrap_or_default() {
        reactive.kinds.extend(problems.record(parse_triggered(&entry, number, context)));
    }
    (reactive.preset.is_some() || !reactive.kinds.is_empty()).then_some(reactive)
}

fn parse_preset(section: &SpannedValue<'_>, context: &NemesisContext<'_>) -> ParseResult<Option<Preset>> {
    let Some(name) = section.get("preset") else {
        return match ["without", "timescale", "stay-down"].into_iter().find_map(|key| section.get(key)) {
            Some(setting) => Err(setting.problem("applies only to the preset; add preset = \"harsh\", or remove this key")),
            None => Ok(None),
        };
    };
    let mut preset = Preset::default();
    preset.is_classic = name.choice(&[("harsh", false), ("classic", true)])?;
    preset.leaves_nodes_down = section.optional("stay-down", SpannedValue::boolean)?.unwrap_or(false);
    preset.without = parse_list(section, "without", |class| class.choice(FaultClass::NAMES))?;
    if FaultClass::NAMES.iter().all(|(_, class)| preset.without.contains(class)) {
        return Err(section.problem_at("without", "leaves the preset no fault; remove a class from the list"));
    }
    if preset.leaves_nodes_down && preset.without.contains(&FaultClass::Crashes) {
        return Err(section.problem_at("stay-down", "needs crashes, which \"without\" leaves out; remove one of the two"));
    }
    preset.timescale = section.optional("timescale", SpannedValue::positive_duration)?;
    let (shortest, longest) = ((context.window / FAULTS_MAX as u64).max(1_000), context.window);
    if preset.timescale.is_some_and(|timescale| !(shortest..=longest).contains(&timescale)) {
        let (shortest, longest) = (format_duration(shortest), format_duration(longest));
        return Err(section.problem_at("timescale", format!("the nemesis lasts {longest}; write from {shortest} to {longest}")));
    }
    Ok(Some(preset))
}

fn parse_triggered(value: &SpannedValue<'_>, number: u32, context: &NemesisContext<'_>) -> ParseResult<TriggeredKind> {
    let every = value.require("every")?;
    let timing = (parse_random_duration(&every)?, parse_random_duration(&value.require("lasts")?)?);
    let mut kind = TriggeredKind::new(number, timing, parse_events(value, context)?, parse_reactions(value, context)?);
    kind.strikes_max = value.optional("strikes", |strikes| strikes.integer(1..=STRIKES_MAX))?.unwrap_or(1);
    let mean = |duration: &RandomDuration| duration.distribution().mean().max(1.0);
    let episodes = context.window as f64 / (mean(&kind.interval) + mean(&kind.duration));
    check_frequency(&every, &kind.interval, episodes * f64::from(kind.strikes_max + 1) / 2.0, context)?;
    Ok(kind)
}

fn parse_events(value: &SpannedValue<'_>, context: &NemesisContext<'_>) -> ParseResult<Vec<TriggerEvent>> {
    let cluster = context.scenario.cluster;
    let mut events = parse_list(value, "facts", |name| cluster.parse_fact(name).map(TriggerEvent::Fact))?;
    events.extend(parse_list(value, "sent", |name| cluster.parse_message_kind(name).map(TriggerEvent::Sent))?);
    events.extend(parse_list(value, "received", |name| cluster.parse_message_kind(name).map(TriggerEvent::Received))?);
    for (key, event) in [("sync", TriggerEvent::SyncStarted), ("synced", TriggerEvent::SyncCompleted)] {
        let Some(flag) = value.get(key) else { continue };
        if !flag.boolean()? {
            return Err(flag.problem(format!("expected true; write {key} = true, or remove the key")));
        }
        cluster.require_disk_usage(&flag, "forced write to wait for")?;
        events.push(event);
    }
    if let Some(protocol) = cluster.protocol.filter(|_| events.is_empty()) {
        let (facts, messages) = targeted_events(protocol.facts, protocol.kinds, protocol.untargeted_events);
        events = protocol_events(facts, messages, protocol.records && !protocol.is_opaque);
        if events.is_empty() {
            return Err(value.problem(format!("{} has no facts, messages or forced writes; remove this key", protocol.name)));
        }
    }
    // This is the order in which a resolved scenario lists them, so that it draws the same event.
    events.compact_sort_by_key(|event| match event {
        TriggerEvent::Fact(_) => 0,
        TriggerEvent::Sent(_) => 1,
        TriggerEvent::Received(_) => 2,
        TriggerEvent::SyncStarted | TriggerEvent::SyncCompleted => 3,
    });
    Ok(events)
}

fn parse_reactions(value: &SpannedValue<'_>, context: &NemesisContext<'_>) -> ParseResult<Vec<Reaction>> {
    let cluster = context.scenario.cluster;
    let has_slow_disks =
        cluster.protocol.is_none_or(|protocol| protocol.records) && all_disks_have_latency(context.scenario.disks, cluster.count);
    let obstacle = |reaction: Reaction| reaction.obstacle(cluster.count, has_slow_disks, context.max_unavailable);
    let listed = parse_list(value, "reactions", |name| {
        let reaction = name.choice(Reaction::NAMES)?;
        obstacle(reaction)
            .map_or(Ok(reaction), |reason| Err(name.problem(format!("{} is not possible: {reason}", name.describe()))))
    })?;
    if !listed.is_empty() {
        return Ok(listed);
    }
    let all = Reaction::NAMES.iter().map(|(_, reaction)| *reaction);
    let possible: Vec<Reaction> = all.filter(|reaction| obstacle(*reaction).is_none()).collect();
    if possible.is_empty() {
        Err(value.problem("is not possible with one node and spare = 0; raise \"spare\""))
    } else {
        Ok(possible)
    }
}

/// Parses the list under `key`, which may be absent but not empty.
fn parse_list<T>(
    table: &SpannedValue<'_>,
    key: &str,
    parse: impl Fn(&SpannedValue<'_>) -> ParseResult<T>,
) -> ParseResult<Vec<T>> {
    let Some(value) = table.get(key) else { return Ok(Vec::new()) };
    match value.list() {
        Some(items) if items.is_empty() => Err(value.problem("the list is empty; write at least one name, or remove the key")),
        Some(items) => items.iter().map(parse).collect(),
        None => Err(value.problem(format!("expected a list of names, found {0}; write [{0}]", value.describe()))),
    }
}
