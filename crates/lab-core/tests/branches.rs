//! Tests that a branch equals its parent up to its moment and is independent afterwards, that it stays within the scenario's
//! faults, and that schedules and features agree with it.

use crate::common::{assert_round_trips, load_plan, parse_valid, scenarios_folder};
use quorate_effort::{effort, sample};
use quorate_engine::fault::Fault;
use quorate_engine::id::NodeId;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Branch;
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use quorate_engine::trace::{TraceEvent, TraceSelection};
use quorate_run::run::{Verify, record_seed, run_seed, simulate, trace_seed};
use quorate_run::schedule::{ScheduleScope, write_out};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use std::collections::BTreeSet;

/// Timed patterns, the preset and triggered patterns compete for one spare node.
const CROWDED: &str = r#"
schema = 1
name = "crowded"
duration = "5s"
nodes = 3
protocol = "raft"
network.latency = { uniform = ["1ms", "9ms"] }
disks.sync = { uniform = ["1ms", "3ms"] }
hosts.service = { uniform = ["10us", "90us"] }
workload.clients = [{ count = 2, until = "3s", think = { exponential = { mean = "100ms" } }, ask = "any", timeout = "1s" }]

[nemesis]
quiet = "2s"
spare = 1
preset = "harsh"
without = ["loss"]
crash = { every = { exponential = { mean = "600ms" } }, lasts = { uniform = ["10ms", "100ms"] } }
triggered = [{ every = "100ms", lasts = "300ms", sent = ["append"], reactions = ["crash", "pause", "crash-before-sync"] }]
"#;

fn branched(plan: &Plan, branch: Branch) -> Plan {
    let mut branched = plan.clone();
    branched.set_branches([plan.branches(), &[branch]].concat());
    branched
}

/// Three generations of runs: each has one more branch than the one before. The moments depend on the seed.
fn lineage(plan: &Plan, seed: u64) -> Vec<Plan> {
    let period = plan.nemesis.as_ref().map_or(plan.duration, |nemesis| nemesis.until.0);
    let branch =
        |index: u64| Branch::new(Time(period / 70 * (5 + 20 * index + seed % 17)), index).with_priorities(index == seed % 3);
    (0..3).fold(vec![plan.clone()], |plans, index| [&plans[..], &[branched(&plans[index as usize], branch(index))]].concat())
}

/// The events before `at`, and those from then on.
fn events_around(plan: &Plan, seed: u64, at: Time) -> (Vec<TraceEvent>, Vec<TraceEvent>) {
    let mut before = trace_seed(plan, seed, TraceSelection::default()).unwrap().1.events;
    let after = before.split_off(before.partition_point(|event| event.at < at));
    (before, after)
}

/// Scenarios with all kinds of random faults, each with its number of seeds.
fn swarms() -> Vec<(Plan, u64)> {
    let load = |name: &str, flags: &[&str]| load_plan(&scenarios_folder().join(name), flags);
    let swarms = [
        (parse_valid(CROWDED), effort(1, 20)),
        (load("commit/swarm.toml", &["draw=false"]), 3),
        (load("world/nemesis.toml", &["protocol=raft"]), 2),
    ];
    sample(1, swarms)
}

#[test]
fn a_branch_equals_its_parent_up_to_its_moment() {
    for (plan, seeds) in swarms() {
        for seed in 0..seeds {
            for pair in lineage(&plan, seed).windows(2) {
                let at = pair[1].branches().last().unwrap().at;
                let (parent, branch) = (events_around(&pair[0], seed, at), events_around(&pair[1], seed, at));
                assert!(!parent.0.is_empty() && parent.0 == branch.0, "{}, seed {seed}: they differ before {at}", plan.name);
                assert!(parent.1 != branch.1, "{}, seed {seed}: they do not differ after {at}", plan.name);
            }
        }
    }
}

#[test]
fn branches_share_no_later_draw() {
    let (plan, at) = (parse_valid(CROWDED), Time(SECOND));
    // Each list has values in ns, so that equal ones are no coincidence.
    let draws = |plan: &Plan| {
        let (outcome, record) = record_seed(plan, 1).unwrap();
        let faults = outcome.strikes.iter().filter(|record| matches!(record.planned.fault, Fault::Crash(..)));
        let faults =
            faults.filter_map(|record| record.first.filter(|first| *first > at + 500 * MILLISECOND)).map(|first| first.0);
        let of_clients = record.operations.iter().rev().take(5).map(|(_, operation)| operation.at.0);
        let mut lists: Vec<BTreeSet<u64>> = vec![faults.collect(), of_clients.collect()];
        let fates = &record.script.messages[&(NodeId(0), NodeId(1))];
        lists.push(fates.values().flatten().rev().take(5).map(|transit| transit.delay).collect());
        lists.extend(record.script.draws.values().map(|draws| draws.values().rev().take(1).copied().collect()));
        lists
    };
    let runs = [plan.clone(), branched(&plan, Branch::new(at, 1)), branched(&plan, Branch::new(at, 2))].map(|plan| draws(&plan));
    for (one, other) in [(0, 1), (0, 2), (1, 2)] {
        for (index, (ours, theirs)) in runs[one].iter().zip(&runs[other]).enumerate() {
            assert!(!ours.is_empty() && ours.is_disjoint(theirs), "runs {one} and {other} share draws of list {index}");
        }
    }
}

#[test]
fn a_branch_continues_the_distribution_of_an_interval() {
    let crash = r#"nemesis = { quiet = "1s", crash = { every = { uniform = ["1s", "3s"] }, lasts = "1ms" } }"#;
    let plan = parse_valid(format!("schema = 1\nname = \"a\"\nduration = \"5s\"\nnodes = 3\nprotocol = \"gossip\"\n{crash}"));
    let first_crash = |plan: &Plan, seed| plan.setup(seed).faults[0].at;
    let seed = (0..).find(|seed| first_crash(&plan, *seed) > Time(2 * SECOND)).unwrap();
    let mut quarters = [0_u32; 4];
    for index in 0..1_600 {
        let at = first_crash(&branched(&plan, Branch::new(Time(2 * SECOND), index)), seed);
        quarters[((at.0 - 2 * SECOND - 1) / (SECOND / 4)) as usize] += 1;
    }
    // The standard deviation is 17.3, and the level is 1e-6.
    assert!(quarters.iter().all(|count| count.abs_diff(400) < 90), "{quarters:?}");
}

/// The most nodes that were down or paused together, and the time of the last fault.
fn most_unavailable(outcome: &Outcome) -> (usize, Time) {
    let applied =
        outcome.strikes.iter().flat_map(|record| record.instants.iter().map(|(at, node)| (*at, record.fault_at(*node, 3))));
    let mut applied: Vec<(Time, Fault)> = applied.collect();
    applied.sort_by_key(|(at, fault)| (*at, matches!(fault, Fault::Crash(..) | Fault::Pause(_))));
    let (mut unavailable, mut most) = (BTreeSet::new(), 0);
    for (_, fault) in &applied {
        match fault {
            Fault::Crash(nodes, _) | Fault::Pause(nodes) => unavailable.extend(nodes.iter()),
            Fault::Restart(nodes) | Fault::Resume(nodes) => unavailable.retain(|node| !nodes.contains(*node)),
            _ => {}
        }
        most = most.max(unavailable.len());
    }
    assert!(unavailable.is_empty(), "{unavailable:?} never return");
    (most, applied.last().unwrap().0)
}

#[test]
fn branches_respect_the_spare_and_the_quiet_period() {
    let (plan, mut cut_short) = (parse_valid(CROWDED), 0);
    for seed in 0..effort(8, 150) {
        let plan = lineage(&plan, seed).pop().unwrap();
        let report = run_seed(&plan, seed, Verify::Always).unwrap();
        assert_eq!(report.verdict, VerdictStatus::Held, "seed {seed}");
        let (most, last) = most_unavailable(&report.outcome);
        assert!(most == 1 && last <= Time(3 * SECOND), "seed {seed}: {most} nodes together, the last fault at {last}");
        let ends_at_branch = |first: &Time| plan.branches().iter().any(|branch| branch.at == *first);
        cut_short += report.outcome.strikes.iter().filter_map(|record| record.first).filter(ends_at_branch).count();
    }
    // Such faults are too rare for the small size.
    assert!(cut_short > 10 || !quorate_effort::is_thorough(), "only {cut_short} faults had to yield to a branch");
}

#[test]
fn schedules_and_features_leave_a_branched_run_as_it_is() {
    for (plan, seeds) in swarms() {
        for seed in 0..seeds {
            let mut plan = lineage(&plan, seed).pop().unwrap();
            assert_round_trips(&plan);
            let digest = simulate(&plan, seed).unwrap().digest;
            for scope in [ScheduleScope::Plan, ScheduleScope::Run] {
                let schedule = write_out(&plan, seed, scope).unwrap();
                assert_eq!(simulate(&schedule, seed).unwrap().digest, digest, "{}, seed {seed}, {scope:?}", plan.name);
            }
            plan.settings.records_features = true;
            let outcome = simulate(&plan, seed).unwrap();
            assert!(outcome.digest == digest && outcome.observations.features().len() > 10, "{}, seed {seed}", plan.name);
        }
    }
}

#[test]
fn a_branch_after_convergence_does_not_prolong_the_run() {
    let keys = "until = \"converged\"\nprotocol = \"gossip\"\nworkload.updates = [{ at = \"0s\", from = 0 }]";
    let plan = parse_valid(format!("schema = 1\nname = \"a\"\nduration = \"60s\"\nnodes = 3\n{keys}"));
    assert_eq!(
        simulate(&branched(&plan, Branch::new(Time(59 * SECOND), 1)), 1).unwrap().ended,
        simulate(&plan, 1).unwrap().ended
    );
}

#[test]
fn priorities_keep_a_link_in_an_eighth_of_its_latencies() {
    let plan = parse_valid(CROWDED);
    let eighths = |has_priorities| {
        let (_, record) = record_seed(&branched(&plan, Branch::new(Time::ZERO, 1).with_priorities(has_priorities)), 1).unwrap();
        let delays = record.script.messages[&(NodeId(0), NodeId(1))].values().flatten().map(|transit| transit.delay);
        delays.map(|delay| delay / MILLISECOND).collect::<Vec<_>>()
    };
    let repeats = |eighths: Vec<u64>| 100 * eighths.windows(2).filter(|pair| pair[0] == pair[1]).count() / eighths.len();
    let (with, without) = (repeats(eighths(true)), repeats(eighths(false)));
    assert!(with > 60 && without < 40, "{with}% and {without}% of the messages are in the eighth of the one before");
}
