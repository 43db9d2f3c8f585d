//! Fixtures for the tests of the nemesis, which draws a random fault schedule from a seed. A fault kind combines a pattern (what
//! breaks) with its targets and timing. Each occurrence of a kind is an episode.

use quorate_engine::fault::{Behaviour, Degradation, Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::{Distribution, RandomDuration};
use quorate_engine::nemesis::{Absence, FaultKind, Nemesis, NemesisContext, PartitionShape, Pattern, TargetNodes};
use quorate_engine::random::Probability;
use quorate_engine::spread::Spread;
use quorate_engine::time::{MILLISECOND, SECOND, Time};

pub(crate) const NODES: u32 = 7;

/// The context of a scenario without regions, clients or other faults.
pub(crate) fn plain_context(nodes: u32) -> NemesisContext<'static> {
    NemesisContext { node_count: nodes, has_clients: false, regions: &[], clocks: &[], scenario_faults: &[], first_number: 100 }
}

pub(crate) fn exponential(mean_ns: u64) -> RandomDuration {
    RandomDuration::new(Distribution::Exponential { mean_ns })
}

pub(crate) fn uniform(low_ns: u64, high_ns: u64) -> RandomDuration {
    RandomDuration::new(Distribution::Uniform { low_ns, high_ns })
}

/// A fault kind that affects one of the first `nodes` nodes for 1 to 3 s, with a mean interval of 2 s between episodes.
pub(crate) fn fault_kind(number: u32, nodes: u32, pattern: Pattern) -> FaultKind {
    FaultKind {
        number,
        interval: exponential(2 * SECOND),
        duration: uniform(SECOND, 3 * SECOND),
        targets: TargetNodes::Nodes(NodeSet::range(0, nodes)),
        node_count: 1,
        pattern,
    }
}

/// Gives the kind's episodes a constant interval and a constant duration.
pub(crate) fn periodic(interval_ns: u64, duration_ns: u64, kind: FaultKind) -> FaultKind {
    FaultKind { interval: RandomDuration::constant(interval_ns), duration: RandomDuration::constant(duration_ns), ..kind }
}

/// A nemesis that is active from 5 s to `until_ns`. Renumbers the kinds by their index.
pub(crate) fn nemesis_until(until_ns: u64, kinds: Vec<FaultKind>) -> Nemesis {
    let kinds = (0..).zip(kinds).map(|(number, kind)| FaultKind { number, ..kind }).collect();
    Nemesis { from: Time(5 * SECOND), until: Time(until_ns), swarm: false, max_unavailable: None, kinds }
}

pub(crate) fn lossy_degradation() -> Degradation {
    let no_nodes = NodeSet::default();
    Degradation { loss: Probability::from_f64(0.25).unwrap(), ..Degradation::without_effect(no_nodes.clone(), no_nodes) }
}

/// All patterns that last for [`FaultKind::duration`].
pub(crate) fn patterns_with_duration() -> Vec<Pattern> {
    vec![
        Pattern::Partition(PartitionShape::ALL.to_vec()),
        Pattern::Degrade(lossy_degradation()),
        Pattern::Crash(UnsyncedTail::Torn),
        Pattern::Outage { of_region: true, tail: UnsyncedTail::Lost },
        Pattern::Outage { of_region: false, tail: UnsyncedTail::Lost },
        Pattern::Pause,
        Pattern::Slow(10_000),
        Pattern::SlowDisk(20_000),
        Pattern::FullDisk,
        Pattern::ClockJump { by_ns: Spread::Uniform(1, 1_000_000_000), back: true },
        Pattern::Drift(Spread::Uniform(-100_000, -1)),
    ]
}

/// All patterns that have their own durations or are instantaneous.
pub(crate) fn other_patterns() -> Vec<Pattern> {
    vec![
        Pattern::FlappingLink { down: uniform(50 * MILLISECOND, 90 * MILLISECOND), up: exponential(100 * MILLISECOND) },
        Pattern::CrashStorm { gap: exponential(200 * MILLISECOND), down: exponential(SECOND), tail: UnsyncedTail::Lost },
        Pattern::RollingRestart { gap: RandomDuration::constant(SECOND), tail: UnsyncedTail::Lost },
        churn(Absence::Left),
        churn(Absence::Crashed(UnsyncedTail::Torn)),
        churn(Absence::Paused),
        Pattern::Corrupt(3),
        Pattern::Wipe,
        Pattern::ClockJump { by_ns: Spread::Normal(0.0, 1e9), back: false },
        Pattern::Byzantine(Behaviour::Silent),
    ]
}

pub(crate) fn churn(how: Absence) -> Pattern {
    Pattern::Churn { up: exponential(10 * SECOND), away: exponential(2 * SECOND), how }
}

/// One fault kind for each pattern. Each kind may affect any of the nodes.
pub(crate) fn all_kinds(nodes: u32) -> Vec<FaultKind> {
    let patterns = patterns_with_duration().into_iter().chain(other_patterns());
    (0..).zip(patterns).map(|(number, pattern)| fault_kind(number, nodes, pattern)).collect()
}

/// Describes a schedule as sorted lines, one per fault and node, so that schedules compare equal however they group the nodes.
pub(crate) fn faults_by_node(faults: &[ScheduledFault]) -> Vec<(Time, String)> {
    let mut lines = Vec::new();
    for entry in faults {
        match entry.fault.affected_nodes() {
            Some(nodes) if entry.target.is_none() => lines.extend(
                nodes.iter().map(|node| (entry.at, format!("{} {node} {:?}", entry.fault.name(), fault_parameter(&entry.fault)))),
            ),
            _ => lines.push((entry.at, format!("{:?} {:?}", entry.target, entry.fault))),
        }
    }
    lines.sort();
    lines
}

/// The fault's numeric parameter, which distinguishes faults with the same name and nodes.
fn fault_parameter(fault: &Fault) -> i64 {
    match fault {
        Fault::Crash(_, tail) => i64::from(*tail == UnsyncedTail::Torn),
        Fault::Slow(_, factor) | Fault::SlowDisk(_, factor) | Fault::Corrupt(_, factor) => i64::from(*factor),
        Fault::ClockJump(_, by) | Fault::Drift(_, by) => *by,
        _ => 0,
    }
}
