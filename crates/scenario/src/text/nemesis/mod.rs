//! Parses `[nemesis]`, which injects random faults. Each pattern, such as `crash` or `partition`, describes one recurring kind of
//! fault. This module parses the time window and each pattern's nodes and frequency; `pattern` parses the remaining options. A
//! pattern that can never cause a fault is rejected. `reactive` parses the triggered patterns and the preset.

mod pattern;
mod reactive;

use super::error::{ParseResult, Problems};
use super::faults::FaultContext;
use super::latency::parse_random_duration;
use super::nodes::{is_dynamic_target, parse_node_set};
use super::schema;
use super::shares::{parse_share_as_count, share_of};
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::plan::Region;
use pattern::parse_pattern;
use quorate_engine::fault::TargetSelector;
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::latency::RandomDuration;
use quorate_engine::nemesis::{FaultKind, Nemesis, PATTERNS, Pattern, ReactiveNemesis, TargetNodes};
use quorate_engine::time::{Nanos, Time, format_duration};

/// Maximum number of entries per pattern.
const ENTRIES_PER_PATTERN_MAX: usize = 8;

/// Each entry gets a unique ID, computed as `pattern index + ENTRY_NUMBER_STRIDE * index of the entry within its pattern`.
const ENTRY_NUMBER_STRIDE: usize = 32;

/// Maximum expected number of faults per entry.
const FAULTS_MAX: f64 = 100_000.0;

/// The parts of the scenario and of `[nemesis]` that patterns depend on.
struct NemesisContext<'a> {
    /// The parts of the scenario that all faults refer to.
    scenario: FaultContext<'a>,
    /// The nodes of each region, including its zones.
    regions: Vec<NodeSet>,
    /// When the nemesis starts injecting faults.
    start: Time,
    /// Time from `start` until the quiet (fault-free) period at the end of the run.
    window: Nanos,
    /// The value of the `spare` key: how many nodes may be unavailable at once. `None` means no limit.
    max_unavailable: Option<u32>,
}

/// Parses the section, if present. Invalid patterns are reported and skipped.
pub(crate) fn parse_nemesis(
    section: Option<SpannedValue<'_>>,
    context: FaultContext<'_>,
    problems: &mut Problems,
) -> Option<(Nemesis, Option<ReactiveNemesis>)> {
    let section = section?;
    let (from, until) = problems.record(parse_window(&section, context.duration))?;
    let swarm = problems.optional(&section, "swarm", SpannedValue::boolean).unwrap_or(false);
    let max_unavailable =
        problems.optional(&section, "spare", |spare| parse_max_unavailable(spare, context.cluster.count)).flatten();
    let context = NemesisContext {
        scenario: context,
        regions: Region::with_zones(context.cluster.regions),
        start: from,
        window: until.0 - from.0,
        max_unavailable,
    };
    let mut kinds = Vec::new();
    for name in schema::NEMESIS.iter().map(|key| key.name) {
        let Some(pattern_index) = PATTERNS.iter().position(|(pattern, _)| *pattern == name) else { continue };
        let Some(value) = section.get(name) else { continue };
        for (number, entry) in numbered_entries(&value, name, pattern_index, problems) {
            kinds.extend(problems.record(parse_pattern_entry(&entry, name, number, &context)));
        }
    }
    let nemesis = Nemesis { from, until, swarm, max_unavailable, kinds };
    let reactive = reactive::parse(&section, &nemesis, &context, problems);
    if nemesis.kinds.is_empty() && reactive.is_none() && problems.list.is_empty() {
        let names: Vec<&str> = PATTERNS.iter().map(|(name, _)| *name).collect();
        problems.add(
            section.problem(format!("has no pattern; write preset = \"harsh\", or add one of {}, triggered", names.join(", "))),
        );
    }
    Some((nemesis, reactive))
}

/// The entries of the pattern `name`, each with its ID.
fn numbered_entries<'a>(
    value: &SpannedValue<'a>,
    name: &str,
    pattern_index: usize,
    problems: &mut Problems,
) -> Vec<(u32, SpannedValue<'a>)> {
    let entries = value.items();
    if let Some(excess_entry) = entries.get(ENTRIES_PER_PATTERN_MAX) {
        problems.add(excess_entry.problem(format!("too many entries; write at most {ENTRIES_PER_PATTERN_MAX} for {name}")));
    }
    (pattern_index as u32..).step_by(ENTRY_NUMBER_STRIDE).zip(entries).take(ENTRIES_PER_PATTERN_MAX).collect()
}

/// Returns the start and end of the period in which the nemesis injects faults.
fn parse_window(section: &SpannedValue<'_>, run_duration: Nanos) -> ParseResult<(Time, Time)> {
    let from = section.optional("from", SpannedValue::duration)?.unwrap_or(0);
    let quiet_value = section.get("quiet");
    let quiet = match &quiet_value {
        Some(value) => value.duration()?,
        None if section.get("preset").is_some() => run_duration / 2,
        None => {
            return Err(
                section.problem("needs \"quiet\", the period without faults at the end of the run, such as quiet = \"5s\"")
            );
        }
    };
    match run_duration.checked_sub(quiet).filter(|until| *until > from) {
        Some(until) => Ok((Time(from), Time(until))),
        None => Err(quiet_value.as_ref().unwrap_or(section).problem(format!(
            "no time is left for faults: the run ends at {}, its last {} are quiet, and the nemesis starts at {}; shorten \"quiet\"",
            format_duration(run_duration),
            format_duration(quiet),
            format_duration(from)
        ))),
    }
}

/// Parses `spare`, the maximum number of nodes that may be unavailable at once. `None` means no limit.
fn parse_max_unavailable(value: &SpannedValue<'_>, node_count: u32) -> ParseResult<Option<u32>> {
    // A limit is rounded down.
    if let Some(share) = share_of(value, value.text().unwrap_or_default(), node_count)? {
        return Ok(Some(share.floor().numerator() as u32));
    }
    match &value.node.content {
        Content::Text(word) if word == "none" => Ok(None),
        Content::Text(word) if word == "minority" => Ok(Some((node_count - 1) / 2)),
        // The text is neither a keyword nor a valid expression, so let `one_of` produce an error that lists the keywords.
        Content::Text(_) if value.integer(0..=node_count).is_err() => value.one_of(["minority", "none"]).map(|_| None),
        _ => value.integer(0..=node_count).map(Some),
    }
}

fn parse_pattern_entry(
    value: &SpannedValue<'_>,
    name: &str,
    number: u32,
    context: &NemesisContext<'_>,
) -> ParseResult<FaultKind> {
    let targets = parse_targets(value, name, context)?;
    let nodes = match &targets {
        TargetNodes::Nodes(nodes) => nodes.clone(),
        TargetNodes::LastToState(_) => context.scenario.cluster.all_nodes(),
    };
    let pattern = parse_pattern(value, name, &targets, context)?;
    let default_count = if matches!(pattern, Pattern::Degrade(_)) { nodes.len() as u32 } else { 1 };
    let count = match value.get("count") {
        Some(count) if matches!(targets, TargetNodes::LastToState(_)) => {
            return Err(count.problem("a dynamic target such as \"leader\" is a single node; remove \"count\""));
        }
        Some(count) => parse_count(&count, nodes.len() as u32)?,
        None => default_count,
    };
    let kind = FaultKind {
        number,
        interval: value.optional("every", parse_random_duration)?.unwrap_or(RandomDuration::constant(0)),
        duration: value.optional("lasts", parse_random_duration)?.unwrap_or(RandomDuration::constant(0)),
        targets,
        node_count: count,
        pattern,
    };
    match &kind.pattern {
        Pattern::Byzantine(_) => {}
        Pattern::Churn { up, .. } => {
            check_frequency(&value.require("up")?, up, pattern::expected_faults(&kind, context), context)?
        }
        _ => check_frequency(&value.require("every")?, &kind.interval, pattern::expected_faults(&kind, context), context)?,
    }
    pattern::check_possible(value, &kind, nodes.len(), context)?;
    Ok(kind)
}

/// Parses the nodes that a pattern can affect: a fixed set, or a dynamic target that is resolved at each fault.
fn parse_targets(value: &SpannedValue<'_>, name: &str, context: &NemesisContext<'_>) -> ParseResult<TargetNodes> {
    let cluster = context.scenario.cluster;
    let Some(nodes) = value.get("nodes") else { return Ok(TargetNodes::Nodes(cluster.all_nodes())) };
    if let Some(target) = nodes.list().unwrap_or_default().iter().find(|item| is_dynamic_target(item)) {
        return Err(
            target.problem(format!("{} cannot be combined with other nodes; give it a separate entry", target.describe()))
        );
    }
    if matches!(&nodes.node.content, Content::Text(word) if word == "there") {
        return Err(nodes.problem("\"there\" needs a trigger, which a nemesis does not have; write \"leader\" or \"fact:NAME\""));
    }
    if !is_dynamic_target(&nodes) {
        return parse_node_set(&nodes, cluster).map(TargetNodes::Nodes);
    }
    match (cluster.parse_selector(&nodes, false)?, name) {
        (_, "rolling-restart" | "churn") => Err(nodes.problem(format!(
            "{name} needs a set of nodes, not {}; write crash = {{ every = \"10s\", lasts = \"1s\", nodes = {0} }}",
            nodes.describe()
        ))),
        ((TargetSelector::LastToState(fact), distances), _) if distances.contains(NodeId(0)) && distances.len() == 1 => {
            Ok(TargetNodes::LastToState(fact))
        }
        _ => Err(nodes.problem("a pattern cannot use an offset from a dynamic target; remove \"+\" and what follows it")),
    }
}

/// Parses how many nodes each fault affects, out of `set_size` candidates.
fn parse_count(value: &SpannedValue<'_>, set_size: u32) -> ParseResult<u32> {
    if let Some(count) = parse_share_as_count(value, set_size)? {
        return Ok(count);
    }
    let count = match &value.node.content {
        Content::Text(word) if word == "all" => set_size,
        Content::Text(word) if word == "majority" => set_size / 2 + 1,
        Content::Text(word) if word == "minority" => (set_size - 1) / 2,
        // The text is neither a keyword nor a valid expression, so let `one_of` produce an error that lists the keywords.
        Content::Text(_) if value.integer(1..=u32::MAX).is_err() => {
            return value.one_of(["minority", "majority", "all"]).map(|_| 0);
        }
        _ => value.integer(1..=u32::MAX)?,
    };
    match count {
        0 => Err(value.problem(format!("a minority of {set_size} is empty; write a number from 1 to {set_size}"))),
        count if count > set_size => Err(value.problem(format!("{count} is out of range; the set has {set_size} nodes"))),
        count => Ok(count),
    }
}

/// Fails if the pattern would cause too many faults, or none within the nemesis's window.
fn check_frequency(
    interval_value: &SpannedValue<'_>,
    time_between_faults: &RandomDuration,
    fault_count: f64,
    context: &NemesisContext<'_>,
) -> ParseResult<()> {
    // Treat the 1e-9 quantile as the shortest possible interval.
    let shortest = time_between_faults.distribution().quantile(1e-9);
    if shortest >= context.window as f64 {
        return Err(interval_value.problem(format!(
            "is at least {}, but the nemesis lasts only {}, so no fault would occur; write a shorter interval",
            format_duration(shortest as u64),
            format_duration(context.window)
        )));
    }
    if fault_count > FAULTS_MAX {
        return Err(interval_value.problem(format!(
            "would cause about {fault_count:.0} faults in a run; the maximum is {FAULTS_MAX}, so write a longer interval"
        )));
    }
    Ok(())
}
