//! Tests how `[[faults]]` entries expand into a timeline, including durations, triggers and dynamic targets (nodes, such as
//! the leader, that are looked up during the run).

use crate::common::{DISK_FAULTS, FAULTS, assert_round_trips, check_errors, parse_scenario, parse_valid};
use quorate_engine::fault::{DynamicTarget, Fault, Partition, ScheduledFault, TargetSelector, Trigger, TriggerEvent};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::setup::OverflowPolicy;
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use quorate_run::run::{Verify, run_seed};
use std::collections::BTreeSet;

const HEADER: &str = "schema = 1\nname = \"x\"\nduration = \"60s\"\nnodes = 10\n[protocol.gossip]\n";

/// Parses [`HEADER`] followed by `lines`.
fn parse_timeline(lines: &str) -> Vec<ScheduledFault> {
    let plan = parse_valid(format!("{HEADER}{lines}"));
    assert_round_trips(&plan);
    plan.timeline
}

/// Asserts that `lines` produce the expected timeline, written as in `5s crash {3}`.
fn check_timeline(lines: &str, expected: &[&str]) {
    let faults: Vec<_> = parse_timeline(lines).iter().map(describe).collect();
    assert_eq!(faults, expected, "{lines}");
}

/// Formats a fault as its time, its trigger's delay in ms if it has a trigger, and its description.
fn describe(scheduled: &ScheduledFault) -> String {
    let delay =
        scheduled.trigger.as_ref().map_or(String::new(), |trigger| format!(" then {} after", trigger.delay / MILLISECOND));
    format!("{}{delay} {}", scheduled.at, scheduled.fault)
}

#[test]
fn a_fault_with_a_duration_schedules_its_own_end() {
    check_timeline(
        "[hosts]\nservice = \"1ms\"\n[[faults]]\nat = \"1s\"\nfor = \"2s\"\nslow = { nodes = \"0..3\", factor = 2.5 }\n",
        &["1s hosts of {0..3} 2.5 times as slow", "3s hosts of {0..3} as fast as usual"],
    );
    for (fault, start, end) in [
        ("crash = { nodes = 3, tail = \"torn\" }", "crash {3}, unsynced records torn", "restart {3}"),
        ("leave = [3, 5]", "{3, 5} leave", "{3, 5} join"),
        ("slow-disk = { nodes = 3, factor = 10 }", "disks of {3} 10 times as slow", "disks of {3} as fast as usual"),
        ("full-disk = 3", "disks of {3} full", "disks of {3} no longer full"),
        ("degrade = { between = [3, 4], loss = 0.5 }", "degrade {3} -- {4}, 50.0 % lost", "mend"),
        ("byzantine = { nodes = 3, behaviour = \"silent\" }", "{3} byzantine: silent", "{3} honest again"),
        ("byzantine = { nodes = 3, behaviour = { forging = 0.5 } }", "{3} byzantine: forging", "{3} honest again"),
    ] {
        let lines = format!("[disks]\nsync = \"2ms\"\n[[faults]]\nat = \"1s\"\nfor = \"2s\"\n{fault}\n");
        check_timeline(&lines, &[&format!("1s {start}"), &format!("3s {end}")]);
    }
}

#[test]
fn partition_shorthands_expand_to_groups() {
    for (shorthand, groups) in [
        ("bridge = 4", "[[\"0..6\"], [\"6..10\", 4]]"),
        ("bridge = 0", "[[\"0..6\"], [\"6..10\", 0]]"),
        ("partial = [[0, 1], \"8..10\"]", "[[0, 1], \"8..10\"]"),
        ("ring-of-majorities = [1, 3, 5, 7, 9]", "[[1, 3], [3, 5], [5, 7], [7, 9], [9, 1]]"),
        ("ring-of-majorities = \"0..4\"", "[[0, 1], [1, 2], [2, 3], [3, 0]]"),
        ("isolate = [2, 3]", "[[2, 3], [\"0..2\", \"4..10\"]]"),
    ] {
        let timeline_with =
            |partition: &str| parse_timeline(&format!("[[faults]]\nat = \"1s\"\npartition = {{ {partition} }}\n"));
        assert_eq!(timeline_with(shorthand), timeline_with(&format!("groups = {groups}")), "{shorthand}");
    }
}

/// `X` is a placeholder for the dynamic target. The expected faults assume that the target resolves to node 2 of 10 nodes.
#[test]
fn every_set_of_nodes_can_have_a_dynamic_target() {
    for (fault, expected) in [
        ("partition = { isolate = X }", "partition {2} | {0..2, 3..10}"),
        ("partition = { isolate = [X, 5] }", "partition {2, 5} | {0..2, 3..5, 6..10}"),
        ("partition = { isolate = [X+1, X+9] }", "partition {1, 3} | {0, 2, 4..10}"),
        ("partition = { groups = [X, \"0..5\"] }", "partition {2} | {0..2, 3..5}"),
        ("partition = { groups = [[X, X+1], X+1..10] }", "partition {2..4} | {0..2, 3..10}"),
        ("partition = { from = X }", "one-way partition {2} -/-> {0..2, 3..10}"),
        ("partition = { from = X, to = \"all\" }", "one-way partition {2} -/-> {0..2, 3..10}"),
        ("partition = { to = X }", "one-way partition {0..2, 3..10} -/-> {2}"),
        ("partition = { from = \"5..8\", to = X }", "one-way partition {5..8} -/-> {2}"),
        ("partition = { partial = [X, X+1] }", "partition {2} | {3}"),
        ("partition = { partial = [X, [2, 4]] }", "partition {2} | {4}"),
        ("partition = { bridge = X }", "partition {2..8} | {0..3, 8..10}"),
        ("degrade = { from = X, loss = 1 }", "degrade {2} -> {0..2, 3..10}, 100.0 % lost"),
        ("degrade = { to = X, loss = 1 }", "degrade {0..2, 3..10} -> {2}, 100.0 % lost"),
        ("degrade = { from = 0, to = X, loss = 1 }", "degrade {0} -> {2}, 100.0 % lost"),
        ("degrade = { between = [X, X+1], loss = 1 }", "degrade {2} -- {3}, 100.0 % lost"),
        ("degrade = { within = [X, 5, 6], loss = 1 }", "degrade {2, 5..7} -- {2, 5..7}, 100.0 % lost"),
        ("degrade = { around = X, loss = 1 }", "degrade {2} -- {0..10}, 100.0 % lost"),
        ("crash = [X, 7]", "crash {2, 7}"),
        ("crash = { nodes = X, tail = \"torn\" }", "crash {2}, unsynced records torn"),
        ("pause = X", "pause {2}"),
        ("leave = X+1", "{3} leave"),
        ("slow = { nodes = X, factor = 10 }", "hosts of {2} 10 times as slow"),
        ("slow-disk = { nodes = [X, X+1], factor = 10 }", "disks of {2..4} 10 times as slow"),
        ("full-disk = X", "disks of {2} full"),
        ("corrupt = { nodes = X }", "a bit flips on each disk of {2}"),
        ("wipe = X", "wipe the disks of {2}"),
        ("clock-jump = { nodes = X, by = \"1s\" }", "wall clocks of {2} jump by 1s"),
        ("drift = { nodes = X, ppm = 1 }", "clocks of {2} drift at 1000 ppb"),
        ("byzantine = { nodes = X, behaviour = \"silent\" }", "{2} byzantine: silent"),
    ] {
        for (when, selector) in [("", "fact:wrote"), ("when = \"wrote\"\n", "there")] {
            let mut fault_line = fault.to_string();
            for target in ["X+1..10", "X+1", "X+9", "X"] {
                fault_line = fault_line.replace(target, &format!("\"{}\"", target.replace('X', selector)));
            }
            let lines =
                format!("[hosts]\nservice = \"1ms\"\n[disks]\nsync = \"1ms\"\n[[faults]]\nat = \"1s\"\n{when}{fault_line}\n");
            let timeline = parse_timeline(&lines);
            let target = timeline[0].target.as_ref().unwrap_or_else(|| panic!("{fault_line} has no target"));
            assert_eq!(timeline[0].fault.with_target(target, NodeId(2), 10).to_string(), expected, "{fault_line}");
        }
    }
}

#[test]
fn invalid_dynamic_targets_are_reported() {
    let faults = [
        "partition = { partial = [\"fact:wrote\", \"there\"] }",
        "partition = { ring-of-majorities = \"there\" }",
        "partition = { isolate = [\"there\", \"all\"] }",
        "partition = { from = \"there\", to = \"there\" }",
        "partition = { isolate = \"there+0..10\" }",
        "crash = [\"there\", \"there\"]",
        "crash = \"there+10\"",
        "crash = \"there+x\"",
        "restart = \"fact:wrote\"",
        "resume = [\"there\"]",
    ];
    let parse_with = |fault: &str| parse_scenario(format!("{HEADER}[[faults]]\nwhen = \"wrote\"\n{fault}\n"), &[]);
    check_errors("targets", faults.map(|fault| (fault.to_string(), parse_with(fault))));
}

#[test]
fn a_flapping_partition_is_healed_at_its_end() {
    for (duration, expected) in [
        // The end of the fault cuts the last `down` phase short.
        ("1100ms", &["1s cut", "1.3s heal", "1.5s cut", "1.8s heal", "2s cut", "2.1s heal"][..]),
        // The fault ends exactly when a `down` phase ends.
        ("800ms", &["1s cut", "1.3s heal", "1.5s cut", "1.8s heal"]),
        // The fault ends during an `up` phase.
        ("900ms", &["1s cut", "1.3s heal", "1.5s cut", "1.8s heal"]),
        ("1s", &["1s cut", "1.3s heal", "1.5s cut", "1.8s heal"]),
    ] {
        let flapping = "partition = { isolate = 3, flapping = { down = \"300ms\", up = \"200ms\" } }";
        for when in ["", "when = \"wrote\"\n"] {
            let timeline = parse_timeline(&format!("[[faults]]\nat = \"1s\"\n{when}for = \"{duration}\"\n{flapping}\n"));
            let effective_time =
                |scheduled: &ScheduledFault| scheduled.at + scheduled.trigger.as_ref().map_or(0, |trigger| trigger.delay);
            let kind = |scheduled: &ScheduledFault| if matches!(scheduled.fault, Fault::Heal(0)) { "heal" } else { "cut" };
            let mut faults: Vec<_> = timeline.iter().map(|scheduled| (effective_time(scheduled), kind(scheduled))).collect();
            faults.sort_by_key(|(at, _)| *at);
            let faults: Vec<String> = faults.iter().map(|(at, kind)| format!("{at} {kind}")).collect();
            assert_eq!(faults, expected, "{duration} {when}");
            assert_eq!(
                timeline.iter().filter(|scheduled| scheduled.trigger.is_some()).count(),
                if when.is_empty() { 0 } else { faults.len() }
            );
        }
    }
}

#[test]
fn triggers_apply_to_the_fault_and_its_end() {
    let trigger_on = |event| Trigger { event, nodes: None, occurrence: Some(1), delay: 0 };
    for (when, trigger) in [
        ("\"wrote\"", trigger_on(TriggerEvent::Fact("wrote"))),
        ("{ fact = \"wrote\" }", trigger_on(TriggerEvent::Fact("wrote"))),
        ("{ sent = \"push\", nth = 3 }", Trigger { occurrence: Some(3), ..trigger_on(TriggerEvent::Sent("push")) }),
        (
            "{ received = \"push\", by = [1, 2] }",
            Trigger { nodes: Some(NodeSet::range(1, 3)), ..trigger_on(TriggerEvent::Received("push")) },
        ),
        ("{ sync = true, nth = \"every\" }", Trigger { occurrence: None, ..trigger_on(TriggerEvent::SyncStarted) }),
        ("{ synced = true, after = \"10ms\" }", Trigger { delay: 10 * MILLISECOND, ..trigger_on(TriggerEvent::SyncCompleted) }),
    ] {
        let timeline = parse_timeline(&format!(
            "[[faults]]\nat = \"9s\"\npause = 1\n[[faults]]\nwhen = {when}\nfor = \"2s\"\ncrash = \"there\"\n"
        ));
        let [crash, restart, _] = &timeline[..] else { panic!("{timeline:?}") };
        let delayed = Trigger { delay: trigger.delay + 2 * SECOND, ..trigger.clone() };
        assert_eq!((crash.at, crash.trigger.as_ref()), (Time::ZERO, Some(&trigger)));
        assert_eq!((restart.at, restart.trigger.as_ref()), (Time::ZERO, Some(&delayed)));
        let triggering_node = Some(DynamicTarget::single(TargetSelector::TriggeringNode, 1));
        assert_eq!((&crash.target, &restart.target), (&triggering_node, &triggering_node), "{when}");
        assert!(
            matches!((&crash.fault, &restart.fault), (Fault::Crash(crashed, _), Fault::Restart(restarted)) if crashed.is_empty() && restarted.is_empty())
        );
    }
}

#[test]
fn a_fault_on_all_nodes_skips_ineligible_nodes() {
    check_timeline(
        "[[faults]]\nat = \"1s\"\ncrash = \"all\"\n[[faults]]\nat = \"2s\"\nrestart = \"all\"\n\
         [[faults]]\nat = \"3s\"\njoin = 9\n[[faults]]\nat = \"4s\"\npause = \"all\"\n",
        &["1s crash {0..9}", "2s restart {0..9}", "3s {9} join", "4s pause {0..10}"],
    );
    check_timeline(
        "[[faults]]\nat = \"1s\"\nleave = [2, 3]\n[[faults]]\nat = \"2s\"\nfor = \"3s\"\nleave = 5\n\
         [[faults]]\nat = \"4s\"\nwipe = \"all\"\n[[faults]]\nat = \"6s\"\njoin = \"all\"\n",
        &["1s {2..4} leave", "2s {5} leave", "4s wipe the disks of {0..2, 4, 6..10}", "5s {5} join", "6s {2..4} join"],
    );
}

#[test]
fn heal_ends_triggered_partitions_too() {
    let partitions =
        "[[faults]]\nat = \"1s\"\npartition = { isolate = 1 }\n[[faults]]\nwhen = \"wrote\"\npartition = { isolate = 2 }\n";
    // Returns `(second, is_triggered, partition number)` for each heal.
    let heals_of = |timeline: &[ScheduledFault]| -> Vec<(u64, bool, u32)> {
        let heals = timeline.iter().filter_map(|scheduled| match scheduled.fault {
            Fault::Heal(number) => Some((scheduled.at.0 / SECOND, scheduled.trigger.is_some(), number)),
            _ => None,
        });
        heals.collect()
    };
    let timeline_with_heals = parse_timeline(&format!(
        "{partitions}[[faults]]\nat = \"5s\"\nheal = \"all\"\n[[faults]]\nat = \"6s\"\nheal = \"all\"\n"
    ));
    assert_eq!(heals_of(&timeline_with_heals), [(5, false, 0), (5, false, 1), (6, false, 1)]);
    let timeline_with_triggered_heal =
        parse_timeline(&format!("{partitions}[[faults]]\nat = \"5s\"\nwhen = \"replaced\"\nheal = \"all\"\n"));
    assert_eq!(heals_of(&timeline_with_triggered_heal), [(5, true, 0), (5, true, 1)]);
}

#[test]
fn every_fault_parses_and_round_trips() {
    let [plan, disk_plan] = [FAULTS, DISK_FAULTS].map(parse_valid);
    assert_round_trips(&plan);
    assert_round_trips(&disk_plan);
    let names: BTreeSet<&str> = plan.timeline.iter().chain(&disk_plan.timeline).map(|scheduled| scheduled.fault.name()).collect();
    let all_names: Vec<&str> =
        quorate_engine::fault::FAULTS.iter().map(|(name, _)| *name).filter(|name| *name != "drift").collect();
    assert!(all_names.iter().all(|name| names.contains(name)), "{names:?}");
    let bursts = plan.links.links.iter().filter_map(|link| link.bursts);
    assert_eq!(bursts.map(|bursts| bursts.loss_bad.to_f64()).collect::<Vec<_>>(), [0.9, 0.9, 1.0]);
    assert_eq!(
        (plan.hosts[0].overflow, plan.hosts[1].overflow),
        (OverflowPolicy::Crash { restart_after: Some(200 * MILLISECOND) }, OverflowPolicy::Shed)
    );
    assert_eq!(plan.clocks[0].bound_ns, Some(8 * MILLISECOND));
    let ring_groups = plan.timeline.iter().find_map(|scheduled| match &scheduled.fault {
        Fault::Partition(2, Partition::Groups(groups)) => Some(groups),
        _ => None,
    });
    // In a ring of seven nodes, each node reaches two neighbours on either side, so it belongs to three groups.
    let groups = ring_groups.unwrap();
    let membership_count = |node: u32| groups.iter().filter(|group| group.contains(NodeId(node))).count();
    assert!(groups.len() == 7 && (0..7).all(|node| membership_count(node) == 3), "{groups:?}");
    let behaviours = plan.timeline.iter().filter_map(|scheduled| match &scheduled.fault {
        Fault::Byzantine(_, behaviour) => Some(behaviour.name()),
        _ => None,
    });
    assert_eq!(behaviours.collect::<Vec<_>>(), ["silent", "delaying", "equivocating", "replaying", "forging"]);
}

#[test]
fn silent_and_delaying_nodes_affect_clients_too() {
    let scenario = "schema = 1\nname = \"x\"\nduration = \"20s\"\nnodes = 2\n[protocol.local]\n\
                    [workload]\nupdates = { at = \"1s\", from = 0, count = 10, every = \"1s\" }\n";
    let byzantine = |behaviour: &str| {
        format!("[[faults]]\nat = \"1500ms\"\nfor = \"5s\"\nbyzantine = {{ nodes = 0, behaviour = {behaviour} }}\n")
    };
    for (network, client_latency) in [("", 0), ("[network]\nclient-latency = \"1ms\"\n", MILLISECOND)] {
        let latencies = |faults: &str| {
            let plan = parse_valid(format!("{scenario}{network}{faults}"));
            let operations = run_seed(&plan, 1, Verify::Always).unwrap().outcome.operations;
            let latency = |operation: &OperationOutcome| Some(operation.completed()?.since(operation.invoked()?));
            operations.iter().map(latency).collect::<Vec<_>>()
        };
        let usual_latencies = vec![Some(2 * client_latency); 10];
        assert_eq!(latencies(""), usual_latencies);
        let mut silent_latencies = usual_latencies.clone();
        let mut delayed_latencies = usual_latencies.clone();
        // The fault lasts from 1.5 s to 6.5 s, so it affects the updates at 2 s to 6 s.
        for index in 1..6 {
            silent_latencies[index] = None;
            delayed_latencies[index] = Some(2 * client_latency + 300 * MILLISECOND);
        }
        assert_eq!(latencies(&byzantine("\"silent\"")), silent_latencies);
        assert_eq!(latencies(&byzantine("{ delaying = \"300ms\" }")), delayed_latencies);
    }
}
