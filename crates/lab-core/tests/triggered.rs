//! Tests the random faults that wait for a protocol's events, and the preset.

use crate::common::{Case, assert_round_trips, check_error_cases, load_plan, parse_scenario, scenarios_folder};
use quorate_effort::{effort, sample};
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::fault::{Degradation, Fault, Partition};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::latency::Distribution;
use quorate_engine::nemesis::Reaction;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use quorate_lab_core::shrink::shrink;
use quorate_run::run::{Verify, run_seed, simulate};
use quorate_run::schedule::{ScheduleScope, write_out};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::with_defaults;
use quorate_scenario::text::{Override, Source};
use std::collections::BTreeSet;

const SCENARIO: &str = include_str!("data/triggered.toml");
const PRESET: &str = r#"nemesis={ preset = "harsh" }"#;
const CLASSIC: &str = r#"nemesis={ preset = "classic", timescale = "200ms", stay-down = true }"#;
const ANY_EVENT: &str = r#"nemesis.triggered={ every = "50ms", lasts = "300ms", strikes = 3 }"#;
const UNTIL: Time = Time(3 * SECOND);

fn plan(flags: &[&str]) -> Plan {
    parse_scenario(SCENARIO, flags).unwrap()
}

/// The faults that had an effect, in order of time.
fn applied(outcome: &Outcome) -> Vec<(Time, Fault)> {
    let effective = outcome.strikes.iter().filter(|record| record.touched > 0);
    let mut faults: Vec<(Time, Fault)> =
        effective.flat_map(|record| record.instants.iter().map(|(at, target)| (*at, record.fault_at(*target, 5)))).collect();
    faults.sort_by_key(|(at, _)| *at);
    faults
}

fn fault_names(plan: &Plan) -> BTreeSet<&'static str> {
    (0..60).flat_map(|seed| applied(&simulate(plan, seed).unwrap())).map(|(_, fault)| fault.name()).collect()
}

#[test]
fn several_leaders_in_a_row_are_cut_off() {
    // The pattern must be armed before the first election, because a stable cluster has no second one.
    let plan = plan(&["nemesis.from=0s", "nemesis.triggered.every=1ms"]);
    let mut overlap_count = 0;
    for seed in 0..effort(7, 20) {
        let outcome = simulate(&plan, seed).unwrap();
        let cuts: Vec<(Time, NodeSet)> = (applied(&outcome).into_iter())
            .filter_map(|(at, fault)| match fault {
                Fault::Partition(_, Partition::Groups(groups)) => Some((at, groups[0].clone())),
                _ => None,
            })
            .collect();
        assert!(cuts.iter().all(|(_, side)| side.len() == 1), "seed {seed}");
        overlap_count +=
            cuts.windows(2).filter(|pair| pair[1].0.since(pair[0].0) < 600 * MILLISECOND && pair[0].1 != pair[1].1).count();
    }
    assert!(overlap_count >= effort(1, 3), "{overlap_count} successors were cut off while their predecessors still were");
}

#[test]
fn every_reaction_strikes_repeatedly_ends_in_time_and_can_be_written_out() {
    for (name, _) in sample(3, Reaction::NAMES) {
        let pattern = format!(r#"nemesis.triggered={{ every = "50ms", lasts = "300ms", sync = true, reactions = ["{name}"] }}"#);
        let plan = plan(&[&pattern]);
        assert_round_trips(&plan);
        for seed in 0..effort(1, 4) {
            let report = run_seed(&plan, seed, Verify::Always).unwrap();
            let faults = applied(&report.outcome);
            assert_eq!(report.verdict, VerdictStatus::Held, "{name}, seed {seed}");
            assert!(faults.len() >= 4 && faults.iter().all(|(at, _)| *at <= UNTIL), "{name}, seed {seed}: {faults:?}");
            let schedule = write_out(&plan, seed, ScheduleScope::Plan).unwrap();
            assert_eq!(simulate(&schedule, seed).unwrap().digest, simulate(&plan, seed).unwrap().digest, "{name}, seed {seed}");
            if name.ends_with("before-sync") {
                assert!(report.outcome.strikes.iter().any(|record| record.records_lost > 0), "{name}, seed {seed}");
            }
        }
    }
}

#[test]
fn runs_under_the_preset_repeat_replay_and_can_be_written_out() {
    let plans = [plan(&[PRESET]), plan(&[ANY_EVENT, "nemesis.preset=harsh"]), plan(&[PRESET, "protocol=pbft", "nodes=4"])];
    for plan in sample(1, plans) {
        assert_round_trips(&plan);
        for seed in 0..effort(1, 25) {
            let outcome = simulate(&plan, seed).unwrap();
            assert!(outcome.strikes.iter().flat_map(|record| &record.instants).all(|(at, _)| *at <= UNTIL), "seed {seed}");
            let schedule = write_out(&plan, seed, ScheduleScope::Plan).unwrap();
            assert_eq!(simulate(&schedule, seed).unwrap().digest, outcome.digest, "{:?}, seed {seed}", plan.protocol);
            let (setup, options) = (plan.setup(seed), plan.options_of(seed));
            assert_eq!((plan.protocol.replay)(&plan.job(&setup, &options)).unwrap().difference, None, "seed {seed}");
        }
    }
}

#[test]
#[ignore = "slow: the rarer faults appear only in dozens of runs"]
fn the_preset_keeps_to_the_fault_model() {
    let all = fault_names(&plan(&[PRESET]));
    assert!(
        ["partition", "crash", "pause", "degrade", "slow-disk", "clock-jump"].iter().all(|name| all.contains(name)),
        "{all:?}"
    );
    assert!(!all.contains("byzantine"));
    assert!(fault_names(&plan(&[PRESET, "protocol=pbft"])).contains("byzantine"));
    let only_crashes = plan(&[PRESET, r#"nemesis.without=["loss", "duplicates", "delays", "clock-jumps"]"#]);
    assert_eq!(fault_names(&only_crashes), BTreeSet::from(["crash", "restart"]));
    let skeen = fault_names(&plan(&[PRESET, r#"protocol={ three-phase-commit = { termination = "skeen" } }"#]));
    assert!(skeen.contains("crash") && !skeen.contains("partition") && !skeen.contains("pause"), "{skeen:?}");
}

/// Late messages once arrived up to four timescales after the nemesis had ended, and failed expectations of liveness.
#[test]
fn the_preset_delays_no_message_into_the_quiet_period() {
    let plan = plan(&[PRESET, "nemesis.timescale=300ms"]);
    let mut late_count = 0;
    for seed in 0..effort(8, 60) {
        let faults = applied(&simulate(&plan, seed).unwrap());
        for (_, fault) in &faults {
            let Fault::Degrade(id, Degradation { reordering: Some(late), .. }) = fault else { continue };
            let (end, _) = faults.iter().find(|(_, fault)| *fault == Fault::Mend(*id)).unwrap();
            let Distribution::Uniform { high_ns: lateness_max, .. } = *late.extra.distribution() else { panic!("{late:?}") };
            assert!(lateness_max <= UNTIL.since(*end).max(1), "seed {seed}: {lateness_max} ns after {end}");
            late_count += u32::from(lateness_max > 300 * MILLISECOND);
        }
    }
    assert!(late_count > 0);
}

#[test]
fn runs_under_the_classic_preset_can_be_written_out() {
    let plan = plan(&[CLASSIC]);
    assert_round_trips(&plan);
    for seed in 0..effort(3, 40) {
        let schedule = write_out(&plan, seed, ScheduleScope::Plan).unwrap();
        assert_eq!(simulate(&schedule, seed).unwrap().digest, simulate(&plan, seed).unwrap().digest, "seed {seed}");
    }
}

#[test]
fn any_thirty_seeds_of_the_classic_preset_have_its_situations() {
    let plan = plan(&[CLASSIC, "workload={}", "protocol=gossip"]);
    for first in [1, 5_000] {
        let mut situations = BTreeSet::new();
        for seed in first..first + 30 {
            let outcome = simulate(&plan, seed).unwrap();
            let down: Vec<_> = outcome.faults().lasting(&[Impairment::Crashed]).collect();
            assert!(down.len() <= 2 && outcome.faults().calm_since() <= UNTIL + 1, "seed {seed}: {down:?}");
            situations.extend((!down.is_empty()).then_some("stays down"));
            for episode in outcome.faults().episodes().iter().filter(|episode| episode.period.until <= UNTIL) {
                let length = episode.period.until.since(episode.period.from);
                situations
                    .extend((episode.impairment == Impairment::Crashed && length < 5 * MILLISECOND).then_some("quick restart"));
                situations.extend((length > 2 * SECOND).then_some("long fault"));
                let Some(Fault::Degrade(_, links)) = outcome.faults().fault_of(episode) else { continue };
                let delays = links.delay.iter().chain(links.reordering.iter().map(|late| &late.extra));
                let lateness: u64 = delays.map(|delay| delay.distribution().quantile(0.999) as u64).sum();
                assert!(
                    episode.period.until + lateness <= UNTIL,
                    "seed {seed}: {links:?} delays a message into the quiet period"
                );
                situations.extend((lateness > 600 * MILLISECOND).then_some("late messages"));
                situations.extend((!links.both_ways).then_some("lossy sender"));
            }
        }
        assert_eq!(Vec::from_iter(situations), ["late messages", "long fault", "lossy sender", "quick restart", "stays down"]);
    }
}

#[test]
fn the_classic_preset_keeps_to_the_fault_model() {
    let names =
        |without: &str| fault_names(&plan(&[CLASSIC, "workload={}", "protocol=gossip", "nemesis.stay-down=false", without]));
    assert_eq!(names(r#"nemesis.without=["loss", "duplicates", "delays", "clock-jumps"]"#), BTreeSet::from(["crash", "restart"]));
    assert!(!names(r#"nemesis.without=["crashes"]"#).contains("crash"));
}

#[test]
fn strikes_respect_the_limit_and_the_scenarios_own_faults() {
    let own_crash = r#"faults=[{ at = "1s", crash = 4 }]"#;
    let plan = plan(&[ANY_EVENT, "nemesis.preset=harsh", "nemesis.spare=2", own_crash]);
    let mut most = 0;
    for seed in 0..effort(5, 100) {
        let mut stopped = NodeSet::default();
        for (at, fault) in applied(&simulate(&plan, seed).unwrap()) {
            match &fault {
                Fault::Crash(nodes, _) | Fault::Pause(nodes) => stopped = stopped.union(nodes),
                Fault::Restart(nodes) | Fault::Resume(nodes) => stopped = stopped.without(nodes),
                _ => {}
            }
            most = most.max(stopped.len());
            assert!(stopped.len() <= 2, "seed {seed}: {stopped} at {at}");
        }
        assert!(stopped.contains(NodeId(4)), "seed {seed}");
    }
    assert_eq!(most, 2);
}

#[test]
#[ignore = "slow: finding and shrinking the failure takes hundreds of runs"]
fn a_failure_under_the_preset_shrinks() {
    let plan = plan(&[PRESET, "variant=local-read"]);
    let fails = |seed: &u64| run_seed(&plan, *seed, Verify::Always).unwrap().verdict == VerdictStatus::Failed;
    let seed = (0..200).find(fails).expect("the preset must find the mistake");
    let shrunk = shrink(&plan, seed, None, 600).unwrap();
    assert!(shrunk.plan.nemesis.is_none() && shrunk.plan.faults.len() <= 3, "{:?}", shrunk.plan.faults);
}

/// A restarted participant of linear two-phase commit once passed a repeated request on without the later participants' work.
#[test]
fn a_linear_commit_is_atomic_although_voters_restart() {
    let plan = load_plan(&scenarios_folder().join("../crates/lab-core/tests/data/linear-restart.toml"), &[]);
    for seed in 1..=effort(10, 100) {
        assert_eq!(run_seed(&plan, seed, Verify::Always).unwrap().verdict, VerdictStatus::Held, "seed {seed}");
    }
}

#[test]
fn wrong_patterns_and_presets_are_refused() {
    let cases = [
        Case("[\"elected\"]", "[\"electd\"]"),
        Case("[\"elected\"]", "\"elected\""),
        Case("[\"isolate\"]", "[]"),
        Case("[\"isolate\"]", "[\"kill\"]"),
        Case("strikes = 3", "strikes = 0"),
        Case("strikes = 3", "sync = false"),
        Case("every = \"100ms\"", "every = \"5s\""),
        Case("spare = \"none\"", "spare = 0"),
        Case("spare = \"none\"", "preset = \"hard\""),
        Case("spare = \"none\"", "without = [\"crashes\"]"),
        Case("spare = \"none\"", "preset = \"harsh\"\nwithout = [\"crash\"]"),
        Case("spare = \"none\"", "preset = \"harsh\"\ntimescale = \"1m\""),
        Case("quiet = \"3s\"", "swarm = true"),
    ];
    check_error_cases("triggered", SCENARIO, &cases);
}

#[test]
fn the_copy_of_a_pattern_without_events_still_draws_from_all() {
    let (original, overrides) = (plan(&[ANY_EVENT]), [Override::parse(ANY_EVENT).unwrap()]);
    let copy = with_defaults(&original, &Source { name: "test".to_string(), bytes: SCENARIO.as_bytes() }, &overrides).unwrap();
    assert_eq!(parse_scenario(copy, &[]).unwrap().to_json()["nemesis"], original.to_json()["nemesis"]);
}
