//! `archive`: a crash at every step of a transition, and the rebuild of lost disks.

use crate::{SUITE, millis};
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, ScheduledFault, Trigger, TriggerEvent, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_harness::job::{Job, Report};
use quorate_harness::judge::Status;
use quorate_harness::options::OptionValue;
use quorate_testkit::sample;
use quorate_testkit::script::*;

/// Three replicas, two archives and a dependent.
const NODES: u32 = 6;

/// Writes a key, which starts its transition after about 600 ms, and reads it much later.
fn run(variant: &str, faults: Vec<ScheduledFault>) -> Report {
    let options = [("archives", OptionValue::Integer(2)), ("archive-after", millis(500)), ("scrub-every", millis(0))];
    let (setup, options) = (setup_with_faults(NODES, faults), SUITE.options_with("archive", &options));
    let workload = [write_at(100, ToNode(0), Key(7)), read_at(15_000, ToNode(0), Key(7))];
    (SUITE.protocol_named("archive").run)(&Job { variant, ..job(&setup, &options, &workload) }).unwrap()
}

fn assert_archived_and_read(report: &Report, case: &str) {
    assert_passed(report, case);
    assert_eq!(statuses(report), [OperationStatus::Ok; 2], "{case}");
    assert_eq!(metric(report, "archive.transitions"), 1.0, "{case}");
}

fn at_step(step: &Trigger, fault: Fault) -> ScheduledFault {
    ScheduledFault { trigger: Some(step.clone()), ..fault_at(500, fault) }
}

/// Every fact, send, receipt, and start and end of a forced write in an undisturbed transition, at every node.
fn steps(variant: &str) -> Vec<Trigger> {
    let protocol = SUITE.protocol_named("archive");
    let messages = protocol.kinds.iter().flat_map(|kind| [TriggerEvent::Sent(kind.name), TriggerEvent::Received(kind.name)]);
    let facts = protocol.facts.iter().map(|kind| TriggerEvent::Fact(kind.name));
    let events = messages.chain(facts).chain([TriggerEvent::SyncStarted, TriggerEvent::SyncCompleted]);
    let precedes_read = |step: &Trigger| {
        let report = run(variant, vec![at_step(step, Fault::ClockJump(single_node(0), 1))]);
        report.outcome.strikes[0].first.is_some_and(|at| at.seconds() < 1.0)
    };
    let occurrences = |event| (1..).map(move |nth| Trigger { event, nodes: None, occurrence: Some(nth), delay: 0 });
    events.flat_map(|event| occurrences(event).take_while(precedes_read)).collect()
}

#[test]
fn a_crash_of_any_nodes_at_any_step_of_a_transition_loses_nothing() {
    let steps = steps("right");
    // 5 facts, 18 messages and 13 forced writes, the latter two with two events each.
    assert_eq!(steps.len(), 67);
    let mut rollback_count = 0.0;
    for (step, mask) in sample(50, steps.iter().flat_map(|step| (1..1 << NODES).map(move |mask| (step, mask)))) {
        let victims = NodeSet::from_ranges((0..NODES).filter(|node| mask >> node & 1 == 1).map(|node| (node, node + 1)));
        // The later restart comes after the transition's timeout.
        for (tail, restart_ms) in [(UnsyncedTail::Torn, 700), (UnsyncedTail::Lost, 4_000)] {
            let crash = at_step(step, Fault::Crash(victims.clone(), tail));
            let report = run("right", vec![crash, fault_at(restart_ms, Fault::Restart(victims.clone()))]);
            let case = format!("{victims} down until {restart_ms} ms when {step}");
            assert_eq!(report.outcome.strikes[0].touched, victims.len(), "{case}");
            assert_archived_and_read(&report, &case);
            rollback_count += metric(&report, "archive.rollbacks");
        }
    }
    assert!(rollback_count > 0.0);
}

#[test]
fn the_loss_of_any_disk_at_any_step_loses_nothing() {
    for step in sample(8, steps("right")) {
        for victim in (0..NODES).map(single_node) {
            let faults = vec![at_step(&step, Fault::Leave(victim.clone())), fault_at(700, Fault::Join(victim.clone()))];
            assert_archived_and_read(&run("right", faults), &format!("{victim} loses its disk when {step}"));
        }
    }
}

#[test]
fn the_same_steps_lose_the_key_if_removal_does_not_wait() {
    let all = NodeSet::range(0, NODES);
    let loses_key = |step: &Trigger| {
        let outage = at_step(step, Fault::Crash(all.clone(), UnsyncedTail::Lost));
        let report = run("remove-before-confirm", vec![outage, fault_at(700, Fault::Restart(all.clone()))]);
        verdict(&report, "writes-kept").starts_with("violation")
    };
    assert!(steps("remove-before-confirm").iter().any(loses_key));
}

#[test]
fn each_tier_is_rebuilt_from_what_is_left() {
    let mut faults = Vec::new();
    for (at_ms, nodes) in [(2_000, single_node(3)), (4_000, single_node(4)), (6_000, NodeSet::range(0, 3))] {
        faults.extend([fault_at(at_ms, Fault::Leave(nodes.clone())), fault_at(at_ms + 100, Fault::Join(nodes))]);
    }
    let report = run("right", faults);
    assert_passed(&report, "all disks lost in turn");
    assert_eq!(statuses(&report), [OperationStatus::Ok; 2]);
}

#[test]
fn a_run_that_is_shorter_than_a_pass_of_the_scrubber_does_not_decide_its_repairs() {
    let workload = Vec::from_iter((0..100).map(|key| write_at(0, ToNode(0), Key(key))));
    for (scrub_batch, expected) in [(1, Status::TooShort), (100, Status::Held)] {
        let options = [
            ("archive-after", millis(3_600_000)),
            ("rot-count", OptionValue::Integer(1)),
            ("scrub-batch", OptionValue::Integer(scrub_batch)),
        ];
        let mut options = SUITE.options_with("archive", &options);
        options.set_value("rot-every", OptionValue::Distribution(Distribution::Constant { ns: SECOND }.into()));
        let report = (SUITE.protocol_named("archive").run)(&job(&setup_with_faults(4, Vec::new()), &options, &workload)).unwrap();
        assert_eq!(report.finding("corruption-repaired").map(|finding| finding.status), Some(expected));
    }
}

#[test]
fn a_write_that_no_backup_has_yet_survives_bit_rot_and_a_restart() {
    let counts =
        [("replicas", OptionValue::Integer(2)), ("archives", OptionValue::Integer(2)), ("rot-count", OptionValue::Integer(1))];
    let mut options = SUITE.options_with("archive", &counts);
    options.set_value("rot-every", OptionValue::Distribution(Distribution::Constant { ns: SECOND }.into()));
    let workload = [write_at(100, ToNode(0), Key(0)), write_at(600, ToNode(0), Key(0)), read_at(4_000, ToNode(0), Key(0))];
    for is_backup_wiped in [false, true] {
        let mut faults = vec![crash_at(500, 1), crash_at(1_100, 0), restart_at(1_110, 0), restart_at(1_300, 1)];
        faults.extend(is_backup_wiped.then(|| fault_at(550, Fault::Wipe(single_node(1)))));
        // The seed decides which of the primary's two copies rots.
        for seed in 1..=8 {
            let setup = Setup { seed, ..setup_with_faults(4, faults.clone()) };
            let report = (SUITE.protocol_named("archive").run)(&job(&setup, &options, &workload)).unwrap();
            let case = format!("seed {seed}, backup wiped: {is_backup_wiped}");
            assert_passed(&report, &case);
            assert_eq!((metric(&report, "archive.lost_keys"), statuses(&report)[2]), (0.0, OperationStatus::Ok), "{case}");
        }
    }
}
