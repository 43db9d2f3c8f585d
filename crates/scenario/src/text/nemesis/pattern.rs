//! Parses the options of each nemesis pattern, and rejects patterns that can never cause a fault. The messages refer to `spare`,
//! the scenario's limit on how many nodes may be unavailable at once.

use super::NemesisContext;
use crate::text::clocks::parse_jump_spread;
use crate::text::error::ParseResult;
use crate::text::faults::{parse_behaviour, parse_link_effects, parse_slowdown_factor};
use crate::text::latency::parse_random_duration;
use crate::text::schema::{faults::BITS, faults::TAIL, scenario::DRIFT};
use crate::text::spanned_value::SpannedValue;
use quorate_engine::fault::Degradation;
use quorate_engine::id::NodeSet;
use quorate_engine::latency::RandomDuration;
use quorate_engine::nemesis::{Absence, FaultKind, PartitionShape, Pattern, RING_MAX, TargetNodes};

/// Parses the options that are specific to the pattern `name`.
pub(super) fn parse_pattern(
    value: &SpannedValue<'_>,
    name: &str,
    targets: &TargetNodes,
    context: &NemesisContext<'_>,
) -> ParseResult<Pattern> {
    let random_duration = |key: &str| parse_random_duration(&value.require(key)?);
    let require_disk_usage = |purpose: &str| context.scenario.cluster.require_disk_usage(value, purpose);
    Ok(match name {
        "partition" => Pattern::Partition(parse_partition_shapes(value, targets)?),
        "flapping-link" => Pattern::FlappingLink { down: random_duration("down")?, up: random_duration("up")? },
        "degrade" => {
            let one_way = value.optional("one-way", SpannedValue::boolean)?.unwrap_or(false);
            let no_links = Degradation::without_effect(NodeSet::default(), NodeSet::default());
            Pattern::Degrade(parse_link_effects(value, Degradation { both_ways: !one_way, ..no_links })?)
        }
        "crash" => Pattern::Crash(TAIL.read(value)?),
        "crash-storm" => {
            Pattern::CrashStorm { gap: random_duration("gap")?, down: random_duration("down")?, tail: TAIL.read(value)? }
        }
        "rolling-restart" => Pattern::RollingRestart { gap: random_duration("gap")?, tail: TAIL.read(value)? },
        "outage" => {
            let of_region = value.require("of")?.one_of(["region", "everything"])? == "region";
            Pattern::Outage { of_region, tail: TAIL.read(value)? }
        }
        "churn" => Pattern::Churn { up: random_duration("up")?, away: random_duration("away")?, how: parse_absence(value)? },
        "pause" => Pattern::Pause,
        "slow" => {
            let hosts_with_service_time = context.scenario.hosts.iter().filter(|hosts| hosts.service.is_some());
            if !can_affect_any(targets, hosts_with_service_time.map(|hosts| &hosts.nodes)) {
                return Err(value
                    .problem("hosts need a processing time to be slowed down; add [hosts] service = \"50us\" for these nodes"));
            }
            Pattern::Slow(parse_slowdown_factor(&value.require("factor")?)?)
        }
        "slow-disk" => {
            require_disk_usage("forced write to slow down")?;
            let disks_with_sync_time = context.scenario.disks.iter().filter(|disks| disks.sync.is_some());
            if !can_affect_any(targets, disks_with_sync_time.map(|disks| &disks.nodes)) {
                return Err(
                    value.problem("disks need a write latency to be slowed down; add [disks] sync = \"2ms\" for these nodes")
                );
            }
            Pattern::SlowDisk(parse_slowdown_factor(&value.require("factor")?)?)
        }
        "full-disk" => {
            require_disk_usage("disk to fill")?;
            Pattern::FullDisk
        }
        "corrupt" => {
            require_disk_usage("record to corrupt")?;
            Pattern::Corrupt(BITS.read(value)?)
        }
        "wipe" => {
            require_disk_usage("disk to wipe")?;
            Pattern::Wipe
        }
        "clock-jump" => {
            Pattern::ClockJump { by_ns: parse_jump_spread(&value.require("by")?)?, back: value.get("lasts").is_some() }
        }
        "drift" => Pattern::Drift((DRIFT.read)(&value.require("ppm")?)?),
        "byzantine" => Pattern::Byzantine(parse_behaviour(&value.require("behaviour")?)?),
        other => return Err(value.problem(format!("unknown pattern {other}"))),
    })
}

/// Parses `ways`, the partition shapes from which the nemesis draws.
fn parse_partition_shapes(value: &SpannedValue<'_>, targets: &TargetNodes) -> ParseResult<Vec<PartitionShape>> {
    let is_dynamic = matches!(targets, TargetNodes::LastToState(_));
    let Some(list) = value.get("ways") else {
        return Ok(vec![if is_dynamic { PartitionShape::Isolate } else { PartitionShape::Halves }]);
    };
    let names = PartitionShape::ALL.iter().map(|shape| shape.name());
    let parse_shape = |item: &SpannedValue<'_>| {
        let name = item.one_of(names.clone())?;
        match PartitionShape::ALL.into_iter().find(|shape| shape.name() == name) {
            Some(PartitionShape::RingOfMajorities | PartitionShape::Region) if is_dynamic => Err(item.problem(
                "is not possible for a single node; write isolate, one-way, halves, bridge or partial, or remove \"nodes\"",
            )),
            Some(shape) => Ok(shape),
            None => Err(item.problem("unknown kind of partition")),
        }
    };
    match list.list() {
        Some(items) if items.is_empty() => Err(list.problem("the list is empty; write at least one shape, such as [\"halves\"]")),
        Some(items) => items.iter().map(parse_shape).collect(),
        None => Err(list.problem(format!("expected a list, such as [\"halves\", \"bridge\"], found {}", list.describe()))),
    }
}

/// Parses `by`, which decides whether churning nodes leave, crash or pause.
fn parse_absence(value: &SpannedValue<'_>) -> ParseResult<Absence> {
    let by = value.optional("by", |by| by.one_of(["leave", "crash", "pause"]))?.unwrap_or("leave");
    match (by, value.get("tail")) {
        ("crash", _) => TAIL.read(value).map(Absence::Crashed),
        (_, Some(tail)) => Err(tail.problem("\"tail\" applies to crashes only; add by = \"crash\", or remove it")),
        ("pause", None) => Ok(Absence::Paused),
        (_, None) => Ok(Absence::Left),
    }
}

/// Whether the targets overlap any of the sets. A dynamic target could be any node, so it matches every set.
fn can_affect_any<'s>(targets: &TargetNodes, mut sets: impl Iterator<Item = &'s NodeSet>) -> bool {
    match targets {
        TargetNodes::Nodes(nodes) => sets.any(|set| nodes.without(set).len() < nodes.len()),
        TargetNodes::LastToState(_) => sets.next().is_some(),
    }
}

/// Fails if the pattern can never cause a fault, because there are too few nodes or the scenario's `spare` limit is too low.
/// `set_size` is the number of nodes that the pattern can affect.
pub(super) fn check_possible(
    value: &SpannedValue<'_>,
    kind: &FaultKind,
    set_size: u64,
    context: &NemesisContext<'_>,
) -> ParseResult<()> {
    let node_count = u64::from(context.scenario.cluster.count);
    let max_unavailable = context.max_unavailable.map_or(u64::MAX, u64::from);
    let makes_unavailable = matches!(
        kind.pattern,
        Pattern::Crash(_)
            | Pattern::CrashStorm { .. }
            | Pattern::RollingRestart { .. }
            | Pattern::Churn { .. }
            | Pattern::Pause
            | Pattern::Byzantine(_)
    );
    if makes_unavailable && max_unavailable == 0 {
        return Err(value.problem(format!("{} is not possible with spare = 0; raise \"spare\"", kind.pattern.name())));
    }
    match &kind.pattern {
        Pattern::Partition(shapes) => {
            let impossible =
                shapes.iter().find_map(|shape| Some((shape, impossibility_reason(*shape, kind, set_size, context)?)));
            let Some((shape, reason)) = impossible else { return Ok(()) };
            Err(value.problem_at("ways", format!("\"{}\" is not possible: {reason}", shape.name())))
        }
        Pattern::FlappingLink { .. } if max_unavailable == 0 && has_dynamic_target(kind) => {
            Err(value.problem("is not possible with spare = 0; raise \"spare\""))
        }
        Pattern::Byzantine(_) if has_dynamic_target(kind) && context.start.0 == 0 => Err(value.problem(
            "picks its target when the nemesis starts, but there is none at time 0; start later: [nemesis] from = \"5s\"",
        )),
        Pattern::FlappingLink { .. } if set_size < 2 => {
            Err(value.problem("a link needs two nodes, but the set has only one; add another node"))
        }
        Pattern::Outage { of_region: true, .. } => match smallest_region_size(&context.regions) {
            None => Err(value.problem("no region has nodes; add one under [regions], such as eu = \"0..30\"")),
            Some(region_size) if region_size > max_unavailable => Err(value.problem(format!(
                "the smallest region has {region_size} nodes, but \"spare\" allows only {max_unavailable} to be down; raise \"spare\""
            ))),
            Some(_) => Ok(()),
        },
        Pattern::Outage { of_region: false, .. } if node_count > max_unavailable => Err(value.problem(format!(
            "crashes all {node_count} nodes, but \"spare\" allows only {max_unavailable} to be down; raise \"spare\""
        ))),
        _ => Ok(()),
    }
}

fn has_dynamic_target(kind: &FaultKind) -> bool {
    matches!(kind.targets, TargetNodes::LastToState(_))
}

/// Explains why the nemesis can never create a partition of this shape. Returns `None` if the shape is possible.
fn impossibility_reason(shape: PartitionShape, kind: &FaultKind, set_size: u64, context: &NemesisContext<'_>) -> Option<String> {
    let node_count = u64::from(context.scenario.cluster.count);
    let max_unavailable = context.max_unavailable.map_or(u64::MAX, u64::from);
    let nodes_min = shape.nodes_min();
    if set_size < nodes_min {
        return Some(format!("it needs {nodes_min} nodes, but the set has {set_size}"));
    }
    match shape {
        PartitionShape::Isolate | PartitionShape::OneWay if u64::from(kind.node_count) == node_count => {
            Some("it would cut off all nodes".to_string())
        }
        PartitionShape::Isolate | PartitionShape::OneWay | PartitionShape::Halves if max_unavailable == 0 => {
            Some("\"spare\" is 0".to_string())
        }
        // The bridge node may be down, so it does not count towards either half.
        PartitionShape::Bridge if has_dynamic_target(kind) && (node_count - 1) / 2 > max_unavailable => {
            Some(format!("it cuts off up to {} nodes, but \"spare\" allows only {max_unavailable}", (node_count - 1) / 2))
        }
        PartitionShape::Partial if max_unavailable == 0 && (has_dynamic_target(kind) || node_count == 2) => {
            Some("\"spare\" is 0".to_string())
        }
        PartitionShape::RingOfMajorities => {
            // This mirrors the engine, in which a node reaches a bare majority or, in a large ring, 17 of the ring's 32 segments.
            let reached_count = if set_size <= RING_MAX { 2 * (set_size / 2 + 2).div_ceil(2) - 1 } else { set_size * 17 / 32 };
            let cut_off_count = set_size - reached_count;
            (cut_off_count > max_unavailable).then(|| {
                format!("it cuts each node off from {cut_off_count} others, but \"spare\" allows only {max_unavailable}")
            })
        }
        PartitionShape::Region => match smallest_region_size(&context.regions) {
            None => Some("no region has nodes; add one under [regions], such as eu = \"0..30\"".to_string()),
            Some(region_size) if region_size == node_count => Some("all nodes are in one region".to_string()),
            Some(region_size) if region_size > max_unavailable => {
                Some(format!("the smallest region has {region_size} nodes, but \"spare\" allows only {max_unavailable}"))
            }
            Some(_) => None,
        },
        _ => None,
    }
}

/// Returns the size of the smallest non-empty region.
fn smallest_region_size(regions: &[NodeSet]) -> Option<u64> {
    regions.iter().map(NodeSet::len).filter(|size| *size > 0).min()
}

/// Estimates the number of faults per run from the pattern's mean intervals and durations.
pub(super) fn expected_faults(kind: &FaultKind, context: &NemesisContext<'_>) -> f64 {
    let mean = |random_duration: &RandomDuration| random_duration.distribution().mean().max(1.0);
    let window = context.window as f64;
    let node_count = match &kind.targets {
        TargetNodes::Nodes(nodes) => nodes.len() as f64,
        TargetNodes::LastToState(_) => 1.0,
    };
    let duration = if kind.pattern.has_duration() { mean(&kind.duration) } else { 0.0 };
    let episodes = window / (mean(&kind.interval) + duration).min(window);
    match &kind.pattern {
        Pattern::FlappingLink { down, up } => episodes * (duration.min(window) / (mean(down) + mean(up))).max(1.0),
        Pattern::CrashStorm { gap, .. } => episodes * (duration.min(window) / mean(gap)).max(1.0),
        Pattern::RollingRestart { gap, .. } => {
            let round_duration = node_count * (duration + mean(gap));
            node_count * (window / (mean(&kind.interval) + round_duration)).max(1.0)
        }
        Pattern::Churn { up, away, .. } => node_count * window / (mean(up) + mean(away)),
        Pattern::Byzantine(_) => 1.0,
        Pattern::Drift(_) | Pattern::ClockJump { .. } => episodes * f64::from(kind.node_count),
        _ => episodes,
    }
}
