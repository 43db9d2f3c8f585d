//! Tests `[nemesis]`, the random fault injector: parsing, the generated faults, and error messages. A *pattern* is one kind of
//! random fault. A *dynamic target* is a node, such as the leader, that is looked up during the run.

use crate::common::{Case, NEMESIS, assert_round_trips, check_error_cases, check_errors, parse_scenario, parse_valid};
use quorate_effort::effort;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::nemesis::{Absence, FaultKind, PartitionShape, Pattern, TargetNodes};
use quorate_engine::time::{SECOND, Time};
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use std::collections::BTreeSet;

#[test]
fn every_pattern_parses_and_round_trips() {
    let plan = parse_valid(NEMESIS);
    let nemesis = plan.nemesis.as_ref().unwrap();
    assert_eq!((nemesis.from, nemesis.until, nemesis.swarm), (Time(5 * SECOND), Time(40 * SECOND), true));
    assert_eq!(nemesis.max_unavailable, Some(5), "a minority of twelve nodes");
    let names: BTreeSet<&str> = nemesis.kinds.iter().map(|kind| kind.pattern.name()).collect();
    let all_names: BTreeSet<&str> = quorate_engine::nemesis::PATTERNS.iter().map(|(name, _)| *name).collect();
    assert_eq!(names, all_names);
    let numbers: BTreeSet<u32> = nemesis.kinds.iter().map(|kind| kind.number).collect();
    assert_eq!(numbers.len(), nemesis.kinds.len());
    let entries = |name: &str| nemesis.kinds.iter().filter(|kind| kind.pattern.name() == name).collect::<Vec<_>>();
    let Pattern::Partition(shapes) = &entries("partition")[0].pattern else { panic!("the entry is not a partition") };
    assert!(PartitionShape::ALL.iter().all(|shape| shapes.contains(shape)));
    assert_eq!(entries("partition")[0].number, 0);
    let second = entries("partition")[1];
    assert_eq!((&second.pattern, second.number), (&Pattern::Partition(vec![PartitionShape::Halves]), 32));
    assert_eq!((&entries("crash")[0].pattern, entries("crash")[0].node_count), (&Pattern::Crash(UnsyncedTail::Torn), 3));
    let is_departure = |kind: &&FaultKind| matches!(kind.pattern, Pattern::Churn { how: Absence::Left, .. });
    assert_eq!(entries("churn").iter().map(is_departure).collect::<Vec<_>>(), [true, false, false]);
    assert_round_trips(&plan);
}

#[test]
fn a_run_combines_scheduled_and_nemesis_faults() {
    let plan = parse_valid(NEMESIS);
    let setup = plan.setup(7);
    assert_eq!(setup.faults, plan.setup(7).faults);
    assert_ne!(setup.faults, plan.setup(8).faults);
    assert!(setup.faults.is_sorted_by_key(|scheduled| scheduled.at));
    let timeline_faults: Vec<&ScheduledFault> =
        setup.faults.iter().filter(|scheduled| plan.timeline.contains(scheduled)).collect();
    assert_eq!(timeline_faults, plan.timeline.iter().collect::<Vec<_>>());
    assert!(setup.faults.iter().all(|scheduled| scheduled.at <= Time(40 * SECOND)));
    // The nemesis numbers its faults after the `[[faults]]` entries, so that the numbers never collide.
    let numbers = setup.faults.iter().filter_map(|scheduled| match scheduled.fault {
        Fault::Partition(number, _) | Fault::Degrade(number, _) => Some(number),
        _ => None,
    });
    assert!(numbers.min().is_some_and(|lowest| lowest >= plan.faults.len() as u32));
}

#[test]
fn removing_a_pattern_does_not_change_the_faults_of_the_others() {
    // Turn off `spare` (the limit on unavailable nodes), the only option through which one pattern influences another.
    let text = NEMESIS.replace("spare = \"minority\"", "spare = \"none\"");
    let text_without_pause = text.lines().filter(|line| !line.starts_with("pause")).collect::<Vec<_>>().join("\n");
    let faults = |text: &str, name: &str| {
        let plan = parse_valid(text);
        let faults = (1..effort(5, 20)).flat_map(|seed| plan.setup(seed).faults);
        faults.filter(|scheduled| scheduled.fault.name() == name).collect::<Vec<_>>()
    };
    for name in ["partition", "degrade", "slow", "corrupt", "wipe", "clock-jump", "drift", "byzantine", "full-disk"] {
        assert!(!faults(&text, name).is_empty(), "{name}");
        assert_eq!(faults(&text, name), faults(&text_without_pause, name), "{name}");
    }
}

#[test]
fn runs_with_a_nemesis_are_deterministic_and_converge() {
    let text = "schema = 1\nname = \"n\"\nduration = \"60s\"\nnodes = 7\nprotocol = \"gossip\"\n\
        [nemesis]\nquiet = \"30s\"\n\
        partition = { every = \"3s\", lasts = \"2s\", ways = [\"halves\", \"bridge\", \"one-way\", \"ring-of-majorities\"] }\n\
        pause = { every = \"4s\", lasts = \"1s\", count = 2 }\n\
        churn = { up = \"9s\", away = \"2s\", nodes = \"1..7\" }\n\
        drift = { every = \"4s\", lasts = \"4s\", ppm = { uniform = [-1000, 1000] } }\n\
        [[workload.updates]]\nat = \"1s\"\nfrom = 0\ncount = 5\nevery = \"5s\"\n\
        [expect]\nconverges = \"converges\"\n";
    let plan = parse_valid(text);
    for seed in 0..effort(3, 30) {
        let [first, second] = [(); 2].map(|()| run_seed(&plan, seed, Verify::Always).unwrap());
        assert_eq!(first.outcome.digest, second.outcome.digest, "seed {seed}");
        assert_eq!(first.verdict, VerdictStatus::Held, "seed {seed}");
        assert!(first.outcome.strikes.len() > 25);
    }
}

#[test]
fn an_override_can_replace_the_protocol() {
    let scenario_with = |protocol: &str| format!("schema = 1\nname = \"n\"\nduration = \"9s\"\nnodes = 3\n{protocol}\n");
    let plan_by_name = parse_valid(scenario_with("protocol = \"gossip\""));
    assert_eq!(parse_scenario(scenario_with("[protocol.gossip]"), &[]), Ok(plan_by_name));
    let overridden = parse_scenario(scenario_with("[protocol.gossip]\nfanout = 2"), &["protocol=g-counter"]);
    assert_eq!(overridden, Ok(parse_valid(scenario_with("[protocol.g-counter]"))));
    let unknown = [("protocol = \"gosip\"", &[][..]), ("[protocol.gossip]", &["protocol=nobody"])];
    check_errors("protocols", unknown.map(|(lines, flags)| (lines.to_string(), parse_scenario(scenario_with(lines), flags))));
}

#[test]
fn a_pattern_can_have_a_dynamic_target() {
    let text = NEMESIS.replace("pn-counter", "gossip");
    let fact = quorate_protocols::registry::find("gossip").unwrap().facts[0].name;
    let text = text.replace("nodes = [1, \"7..10\"], count = 2", &format!("nodes = \"fact:{fact}\""));
    let plan = parse_valid(text);
    let kinds = &plan.nemesis.as_ref().unwrap().kinds;
    assert!(kinds.iter().any(|kind| kind.targets == TargetNodes::LastToState(fact) && kind.pattern == Pattern::Pause));
    assert_round_trips(&plan);
}

#[test]
fn single_node_patterns_accept_a_dynamic_target() {
    // `pattern` is a nemesis line without its closing brace. This closure adds a dynamic target to the line and substitutes the
    // result for the `pause` line, dropping any other line of the same pattern. It returns the parse errors, if any, and
    // otherwise asserts that the plan has the target.
    let check_target = |pattern: &str| {
        let name = pattern.split(' ').next().unwrap();
        let sections = "[hosts]\nservice = \"1ms\"\n[disks]\nsync = \"1ms\"\n[nemesis]\nfrom = \"5s\"";
        let with_target = format!("{pattern}, nodes = \"fact:wrote\" }}");
        let lines = SMALL_SCENARIO.lines().filter(|line| line.starts_with("pause") || !line.starts_with(&format!("{name} =")));
        let lines = lines.map(|line| if line.starts_with("pause") { with_target.as_str() } else { line });
        let plan = parse_scenario(lines.collect::<Vec<_>>().join("\n").replace("[nemesis]", sections), &[])?;
        assert_round_trips(&plan);
        let kinds = plan.nemesis.unwrap().kinds;
        assert!(
            kinds.iter().any(|kind| kind.pattern.name() == name && kind.targets == TargetNodes::LastToState("wrote")),
            "{pattern}"
        );
        Ok::<(), String>(())
    };
    for pattern in [
        "partition = { WHEN, ways = [\"isolate\", \"one-way\", \"halves\", \"bridge\", \"partial\"]",
        "flapping-link = { WHEN, down = \"50ms\", up = \"50ms\"",
        "degrade = { WHEN, one-way = true, loss = 0.5",
        "crash = { WHEN",
        "crash-storm = { WHEN, gap = \"1s\", down = \"1s\"",
        "pause = { WHEN",
        "slow = { WHEN, factor = 10",
        "slow-disk = { WHEN, factor = 10",
        "full-disk = { WHEN",
        "corrupt = { every = \"10s\"",
        "wipe = { every = \"10s\"",
        "clock-jump = { WHEN, by = \"1s\"",
        "drift = { WHEN, ppm = 300",
        "byzantine = { behaviour = \"silent\"",
    ] {
        assert_eq!(check_target(&pattern.replace("WHEN", "every = \"10s\", lasts = \"2s\"")), Ok(()), "{pattern}");
    }
    let invalid = [
        "partition = { every = \"10s\", lasts = \"2s\", ways = [\"region\"]",
        "rolling-restart = { every = \"10s\", lasts = \"1s\", gap = \"1s\"",
        "churn = { up = \"10s\", away = \"2s\"",
        "crash = { every = \"10s\", lasts = \"2s\", count = 2",
    ];
    check_errors("nemesis-targets", invalid.map(|pattern| (pattern.to_string(), check_target(pattern))));
}

/// A valid scenario with a small nemesis, which the error cases modify.
const SMALL_SCENARIO: &str = r#"schema = 1
name = "small"
duration = "60s"
nodes = 5
protocol = "gossip"
[regions]
eu = "0..3"
us = "3..5"
[nemesis]
quiet = "20s"
spare = "minority"
partition = { every = "10s", lasts = "2s", count = 2, ways = ["halves"] }
pause = { every = "11s", lasts = "2s", nodes = "all" }
outage = { every = "12s", lasts = "1s", of = "region" }
churn = { up = "21s", away = "1s", by = "leave" }
"#;

#[test]
fn invalid_options_are_reported() {
    parse_valid(SMALL_SCENARIO);
    check_error_cases(
        "nemesis",
        SMALL_SCENARIO,
        &[
            Case("\"20s\"", "\"60s\""),
            Case("\"minority\"", "\"majority\""),
            Case("\"minority\"", "6"),
            Case("spare = \"minority\"", "spare = 0"),
            Case("spare = \"minority\"", "spare = 1"),
            Case("count = 2, ", "count = 6, "),
            Case("count = 2, ", "count = 0, "),
            Case("[\"halves\"]", "[\"quarters\"]"),
            Case("[\"halves\"]", "[]"),
            Case("[\"halves\"]", "\"halves\""),
            Case("every = \"10s\"", "every = \"41s\""),
            Case("every = \"11s\", lasts = \"2s\"", "every = \"1us\", lasts = \"1us\""),
            Case("nodes = \"all\"", "nodes = \"leader\""),
            Case("nodes = \"all\"", "nodes = \"0..6\""),
            Case("of = \"region\"", "of = \"rack\""),
            Case("of = \"region\"", "of = \"everything\""),
            Case("by = \"leave\"", "tail = \"torn\""),
            Case("by = \"leave\"", "by = \"foot\""),
            Case("pause =", "slow ="),
            Case("pause = { ", "slow = { factor = 2, "),
            Case("pause = { ", "slow = { factor = 0.5, "),
            Case("pause = { ", "slow-disk = { factor = 2, "),
            Case("pause =", "pauses ="),
            Case("pause = { ", "degrade = { "),
            Case("pause = { ", "drift = { ppm = 2000000, "),
            Case("pause = { every = \"11s\", lasts = \"2s\"", "clock-jump = { every = \"11s\", by = \"0s\""),
            Case("pause = { every = \"11s\", lasts = \"2s\"", "byzantine = { behaviour = \"delaying\""),
            Case("eu = \"0..3\"\nus = \"3..5\"", ""),
        ],
    );
}

#[test]
fn impossible_partitions_are_reported() {
    let parse_with = |ways: &str, spare: &str| {
        let text = SMALL_SCENARIO.replace("[\"halves\"]", ways).replace("\"minority\"", spare);
        let text: String = text.lines().filter(|line| !line.starts_with("outage")).map(|line| format!("{line}\n")).collect();
        parse_scenario(text, &[])
    };
    for (ways, spare) in [
        ("[\"ring-of-majorities\", \"partial\", \"bridge\"]", "2"),
        ("[\"region\"]", "2"),
        ("[\"one-way\"], nodes = \"all\"", "\"none\""),
    ] {
        assert!(parse_with(ways, spare).is_ok(), "{ways}");
    }
    let impossible =
        [("[\"partial\", \"ring-of-majorities\"]", "1"), ("[\"region\"]", "1"), ("[\"bridge\"], nodes = \"0..2\"", "\"none\"")];
    check_errors("partitions", impossible.map(|(ways, spare)| (ways.to_string(), parse_with(ways, spare))));
}

#[test]
fn a_nemesis_needs_a_pattern() {
    // Cut the scenario off before its first pattern.
    let text: String = SMALL_SCENARIO.lines().take(11).map(|line| format!("{line}\n")).collect();
    assert!(parse_scenario(text, &[]).is_err());
}
