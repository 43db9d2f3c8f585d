//! Parses each entry of `[[faults]]` in isolation. The `timeline` module checks that the entries are consistent with each other.
//!
//! A fault starts at a fixed time (`at`) or when an event fires its trigger (`when`). It affects either fixed nodes or a dynamic
//! target, such as "leader", which is resolved during the run.

mod degrade;
mod partition;
mod trigger;

use super::clocks;
use super::error::{ParseResult, Problems};
use super::latency::parse_random_duration;
use super::nodes::{Cluster, parse_node_set};
use super::schema;
use super::schema::faults::{BITS, TAIL};
use super::spanned_value::SpannedValue;
use super::targets::{TargetParser, reject_dynamic_targets};
use crate::plan::{FaultAction, FaultEntry};
use crate::units::{quoted, to_thousandths};
use degrade::parse_degraded_links;
pub(crate) use degrade::parse_link_effects;
use partition::{parse_flapping, parse_partition};
use quorate_engine::fault::{Behaviour, Fault, UnsyncedTail};
use quorate_engine::setup::{DiskGroup, HostGroup};
use quorate_engine::time::{Nanos, Time, format_duration};
use trigger::parse_trigger;

/// A parsed entry, together with the source values that later errors point at.
pub(crate) struct ParsedFault<'a> {
    pub(crate) entry: FaultEntry,
    /// How much later than `entry.at` a seed may start the fault.
    pub(crate) range_width: Nanos,
    /// The value of `at`, or of `when` if `at` is absent.
    pub(crate) time_value: SpannedValue<'a>,
    /// The value of `for` or `until`, or else the whole entry.
    pub(crate) duration_value: SpannedValue<'a>,
    /// The value of the key that names the fault, such as `crash`.
    pub(crate) action_value: SpannedValue<'a>,
}

/// The parts of the scenario that faults refer to.
#[derive(Clone, Copy)]
pub(crate) struct FaultContext<'a> {
    pub(crate) cluster: &'a Cluster<'a>,
    pub(crate) hosts: &'a [HostGroup],
    pub(crate) disks: &'a [DiskGroup],
    /// Duration of the run.
    pub(crate) duration: Nanos,
}

/// Parses all entries of `[[faults]]`. Invalid entries are reported and skipped.
pub(crate) fn parse_faults<'a>(
    root: &SpannedValue<'a>,
    context: FaultContext<'_>,
    problems: &mut Problems,
) -> Vec<ParsedFault<'a>> {
    let entries = (0..).zip(root.list_at("faults"));
    entries.filter_map(|(index, value)| problems.record(parse_entry(index, &value, context))).collect()
}

fn parse_entry<'a>(index: u32, value: &SpannedValue<'a>, context: FaultContext<'_>) -> ParseResult<ParsedFault<'a>> {
    let FaultContext { cluster, duration: run_duration, .. } = context;
    let (kind, action_value) = require_single_fault(value)?;
    let when = value.get("when");
    let trigger = value.optional("when", |when| parse_trigger(when, cluster))?;
    let time_value = value.get("at").or(when.clone());
    let time_value = time_value.ok_or_else(|| value.problem("needs a time; write at = \"5s\", or \"when\" for a trigger"))?;
    let [at, latest] = value.optional("at", |at| parse_time_range(at, run_duration))?.unwrap_or([Time::ZERO; 2]);
    let delay = trigger.as_ref().map_or(0, |trigger| trigger.delay);
    let earliest_start = latest.0.saturating_add(delay);
    if let Some(when) = &when
        && earliest_start >= run_duration
    {
        let (delay, end) = (format_duration(delay), format_duration(run_duration));
        let message = format!(
            "the fault would start {delay} after an event at {latest} or later, but the run ends at {end}; shorten the delay"
        );
        return Err(when.problem_at("after", message));
    }
    let duration = parse_fault_duration(value, kind, Time(earliest_start), run_duration)?;
    let flapping_value = if kind == "partition" { action_value.get("flapping") } else { None };
    let flapping = flapping_value.map(|value| parse_flapping(&value, duration)).transpose()?;
    let mut targets = TargetParser::new(cluster, trigger.is_some(), index);
    let action = parse_action(kind, index, &action_value, &mut targets, context)?;
    let entry = FaultEntry { at, trigger, duration, target: targets.target, flapping, action };
    let duration_value = value.lifetime_entry().map_or_else(|| value.clone(), |(_, value)| value);
    Ok(ParsedFault { entry, range_width: latest.since(at), time_value, duration_value, action_value })
}

/// The earliest and the latest time that `at` allows.
fn parse_time_range(at: &SpannedValue<'_>, run_duration: Nanos) -> ParseResult<[Time; 2]> {
    if !at.is_table() {
        return Ok([at.time_before(run_duration)?; 2]);
    }
    let range = at.require("uniform")?;
    let [earliest, latest] = range.pair("[\"5s\", \"6s\"]")?;
    let (earliest, latest) = (earliest.time_before(run_duration)?, latest.time_before(run_duration)?);
    if earliest > latest {
        return Err(range.problem(format!("{earliest} is after {latest}; write the earlier time first")));
    }
    Ok([earliest, latest])
}

fn fault_names() -> impl Iterator<Item = &'static str> {
    schema::FAULT.iter().map(|key| key.name).filter(|name| !["at", "when", "for", "until"].contains(name))
}

/// Returns the name and value of the entry's fault. Fails unless the entry has exactly one fault.
fn require_single_fault<'a>(value: &SpannedValue<'a>) -> ParseResult<(&'static str, SpannedValue<'a>)> {
    let mut faults = fault_names().filter_map(|kind| Some((kind, value.get(kind)?)));
    match (faults.next(), faults.next()) {
        (Some(only), None) => Ok(only),
        (Some((first, _)), Some((second, other))) => {
            Err(other.problem(format!("the entry already has the fault \"{first}\"; add a separate entry for \"{second}\"")))
        }
        (None, _) => Err(value.problem(format!("has no fault; write one of {}", fault_names().collect::<Vec<_>>().join(", ")))),
    }
}

/// Faults that can have a duration (`for`).
const FAULTS_WITH_DURATION: [&str; 10] =
    ["partition", "crash", "pause", "leave", "slow", "degrade", "slow-disk", "full-disk", "drift", "byzantine"];

/// Parses `for` or `until` of an entry. A fault that starts at `earliest_start` must end no later than the run.
fn parse_fault_duration(
    entry: &SpannedValue<'_>,
    kind: &str,
    earliest_start: Time,
    run_duration: Nanos,
) -> ParseResult<Option<Nanos>> {
    let Some((key, value)) = entry.lifetime_entry() else { return Ok(None) };
    if !FAULTS_WITH_DURATION.contains(&kind) {
        let [others @ .., last] = &FAULTS_WITH_DURATION;
        return Err(value.problem(format!(
            "\"{kind}\" cannot have a duration; remove \"{key}\", which applies only to {} and {last}",
            others.join(", ")
        )));
    }
    if key == "until" && entry.get("when").is_some() {
        return Err(value.problem("a fault with \"when\" has no fixed start; write how long it lasts, such as for = \"2s\""));
    }
    if key == "until" && entry.get("at").is_some_and(|at| at.is_table()) {
        return Err(value.problem("each seed draws the start of this fault; write how long it lasts, such as for = \"2s\""));
    }
    entry.lifetime(earliest_start, run_duration)
}

/// Parses the value of the fault key named `kind`, such as `crash`. `index` is the entry's position, which also serves as the ID
/// of a partition or degradation.
fn parse_action(
    kind: &str,
    index: u32,
    value: &SpannedValue<'_>,
    targets: &mut TargetParser<'_>,
    context: FaultContext<'_>,
) -> ParseResult<FaultAction> {
    let cluster = context.cluster;
    let mut parse_nodes = || targets.parse_only_set(&value.require("nodes")?);
    let require_disk_usage = |purpose: &str| cluster.require_disk_usage(value, purpose);
    // A fault that ends another fault, as `restart` ends `crash`, cannot have a dynamic target.
    let parse_static_nodes =
        |started_by: &str| reject_dynamic_targets(value, started_by).and_then(|()| parse_node_set(value, cluster));
    Ok(FaultAction::Single(match kind {
        "heal" => return value.one_of(["all"]).map(|_| FaultAction::HealAll),
        "mend" => return value.one_of(["all"]).map(|_| FaultAction::MendAll),
        "partition" => Fault::Partition(index, parse_partition(value, targets)?),
        "crash" if value.is_table() => Fault::Crash(parse_nodes()?, TAIL.read(value)?),
        "crash" => Fault::Crash(targets.parse_only_set(value)?, UnsyncedTail::Lost),
        "restart" => Fault::Restart(parse_static_nodes("crash")?),
        "pause" => Fault::Pause(targets.parse_only_set(value)?),
        "resume" => Fault::Resume(parse_static_nodes("pause")?),
        "leave" => Fault::Leave(targets.parse_only_set(value)?),
        "join" => Fault::Join(parse_static_nodes("leave")?),
        "slow" => {
            if context.hosts.iter().all(|hosts| hosts.service.is_none()) {
                return Err(value.problem("hosts need a processing time to be slowed down; add [hosts] service = \"50us\""));
            }
            Fault::Slow(parse_nodes()?, parse_slowdown_factor(&value.require("factor")?)?)
        }
        "degrade" => Fault::Degrade(index, parse_link_effects(value, parse_degraded_links(value, targets)?)?),
        "slow-disk" => {
            require_disk_usage("forced write to slow down")?;
            if context.disks.iter().all(|disks| disks.sync.is_none()) {
                return Err(value.problem("disks need a write latency to be slowed down; add [disks] sync = \"2ms\""));
            }
            Fault::SlowDisk(parse_nodes()?, parse_slowdown_factor(&value.require("factor")?)?)
        }
        "full-disk" => {
            require_disk_usage("disk to fill")?;
            Fault::FullDisk(targets.parse_only_set(value)?)
        }
        "corrupt" => {
            require_disk_usage("record to corrupt")?;
            Fault::Corrupt(parse_nodes()?, BITS.read(value)?)
        }
        "wipe" => {
            require_disk_usage("disk to wipe")?;
            Fault::Wipe(targets.parse_only_set(value)?)
        }
        "clock-jump" => Fault::ClockJump(parse_nodes()?, clocks::parse_jump_ns(&value.require("by")?)?),
        "drift" => Fault::Drift(parse_nodes()?, clocks::parse_drift_ppb(&value.require("ppm")?)?),
        "byzantine" => Fault::Byzantine(parse_nodes()?, parse_behaviour(&value.require("behaviour")?)?),
        other => return Err(value.problem(format!("unknown fault {other}"))),
    }))
}

const SLOWDOWN_FACTOR_MAX: f64 = 1e6;

/// Parses a slowdown factor above 1 and returns it in thousandths.
pub(crate) fn parse_slowdown_factor(value: &SpannedValue<'_>) -> ParseResult<u32> {
    let factor = value.number()?;
    if !(factor > 1.0 && factor <= SLOWDOWN_FACTOR_MAX) {
        return Err(value.problem(format!("{} is out of range; write a factor above 1 and up to 1000000", value.describe())));
    }
    to_thousandths(factor).ok_or_else(|| value.problem(format!("{} has too many decimals; write at most 3", value.describe())))
}

/// Parses the behaviour of byzantine nodes: a plain name, or a table with its option.
pub(crate) fn parse_behaviour(value: &SpannedValue<'_>) -> ParseResult<Behaviour> {
    if !value.is_table() {
        let names = schema::BEHAVIOUR.iter().map(|key| key.name);
        return match value.one_of(names)? {
            "silent" => Ok(Behaviour::Silent),
            "equivocating" => Ok(Behaviour::Equivocating),
            "twins" => Ok(Behaviour::Twins(Behaviour::TWINS_PERIOD_DEFAULT)),
            "delaying" => Err(value.problem("needs a delay; write { delaying = \"50ms\" }")),
            name => Err(value.problem(format!("needs a probability; write {{ {name} = 0.1 }}"))),
        };
    }
    let (name, option) = value.require_single_entry("a behaviour")?;
    let positive_probability = || match option.probability()? {
        probability if probability.is_never() => Err(option.problem("has no effect; write a probability above 0")),
        probability => Ok(probability),
    };
    match name {
        "silent" => Ok(Behaviour::Silent),
        "delaying" => parse_random_duration(&option).map(Behaviour::Delaying),
        "equivocating" => Ok(Behaviour::Equivocating),
        "replaying" => positive_probability().map(Behaviour::Replaying),
        "forging" => positive_probability().map(Behaviour::Forging),
        "falsifying" => positive_probability().map(Behaviour::Falsifying),
        "twins" => option.positive_duration().map(Behaviour::Twins),
        other => Err(value.problem(format!("unknown behaviour {}", quoted(other)))),
    }
}
