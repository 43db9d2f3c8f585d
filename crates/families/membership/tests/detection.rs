//! Scripted runs of the failure detectors, whose metrics and verdicts are known in advance.

use crate::SUITE;
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_harness::job::{JobError, Report};
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::*;

const DETECTORS: [&str; 2] = ["heartbeat-detector", "swim"];
const NODE_COUNT: u32 = 6;

fn run_minute(protocol: &str, options: &Overrides, seed: u64, faults: &[ScheduledFault]) -> Report {
    let setup = FaultFree { seed, node_count: NODE_COUNT, duration_sec: 60, latency_ms: 2 }.setup();
    SUITE.run_protocol(protocol, options, &Setup { faults: faults.to_vec(), ..setup }, &[])
}

fn has_metric(report: &Report, name: &str) -> bool {
    report.metrics.iter().any(|(metric, _)| *metric == name)
}

#[test]
fn a_crash_that_is_not_yet_detected_leaves_no_detection_time() {
    for protocol in DETECTORS {
        let report = run_minute(protocol, &[], 1, &[crash_at(1_000, 4), crash_at(59_000, 5)]);
        assert!(!has_metric(&report, "detection.time") && !has_metric(&report, "membership.settled"), "{protocol}");
        let text = finding(&report, "completeness");
        assert!(text.starts_with("too-short: ") && text.contains("n0 still lists n5"), "{protocol}: {text}");
    }
}

#[test]
fn a_quick_restart_is_a_missed_crash() {
    for protocol in DETECTORS {
        for downtime_ms in [0, 100] {
            let report = run_minute(protocol, &[], 1, &[crash_at(5_000, 4), restart_at(5_000 + downtime_ms, 4)]);
            assert_passed(&report, protocol);
            assert_eq!((metric(&report, "detection.missed"), has_metric(&report, "detection.time")), (1.0, false), "{protocol}");
        }
    }
}

#[test]
fn views_follow_members_that_join_and_leave() {
    for protocol in DETECTORS {
        let faults = [fault_at(10_000, Fault::Join(single_node(5))), fault_at(20_000, Fault::Leave(single_node(0)))];
        let report = run_minute(protocol, &[], 1, &faults);
        assert_passed(&report, protocol);
        assert_eq!(metric(&report, "detection.false_suspicions"), 0.0, "{protocol}");
        assert_eq!(metric(&report, "membership.settled"), metric(&report, "detection.time"), "{protocol}");
    }
}

#[test]
fn a_false_conviction_counts_for_each_observer_unless_it_spreads() {
    let faults = [fault_at(5_000, Fault::Pause(single_node(3))), fault_at(25_000, Fault::Resume(single_node(3)))];
    let counts = DETECTORS.map(|protocol| metric(&run_minute(protocol, &[], 1, &faults), "detection.false_convictions"));
    assert_eq!(counts, [5.0, 1.0]);
}

/// Without dissemination, each member must find the crash by its own probe.
#[test]
fn only_round_robin_bounds_the_time_until_each_member_probes() {
    let longest_sec = |order| {
        let options = [
            ("probe-order", OptionValue::Choice(order)),
            ("lifeguard", OptionValue::Flag(false)),
            ("retransmit-mult", OptionValue::Integer(0)),
            ("push-pull-interval", OptionValue::Duration(0)),
        ];
        let times = (0..30).map(|seed| metric(&run_minute("swim", &options, seed, &[crash_at(1_000, 2)]), "detection.time"));
        times.fold(0.0, f64::max)
    };
    let suspicion_sec = 4.0;
    let bound_sec = f64::from(2 * NODE_COUNT - 1) + suspicion_sec;
    assert!(longest_sec("round-robin") <= bound_sec && longest_sec("random") > bound_sec);
}

#[test]
fn lifeguard_spares_the_peers_of_a_member_that_hears_late() {
    let links = (1..NODE_COUNT).map(|from| LinkFault { id: from, from, to: 0, during_ms: 1_000..50_000 });
    let mut faults: Vec<_> = links.flat_map(|link| link.delay_messages(8 * SECOND)).collect();
    faults.sort_by_key(|fault| fault.at);
    let [with, without] = [true, false].map(|is_on| {
        let reports =
            (0..effort(2, 10)).map(|seed| run_minute("swim", &[("lifeguard", OptionValue::Flag(is_on))], seed, &faults));
        reports.map(|report| metric(&report, "detection.false_convictions")).sum::<f64>()
    });
    assert!(2.0 * with < without, "{with} false convictions with Lifeguard, {without} without");
}

#[test]
fn a_tiny_interval_is_refused() {
    let options = SUITE.options_with("swim", &[("gossip-interval", OptionValue::Duration(MILLISECOND / 2))]);
    let error = (SUITE.protocol_named("swim").run)(&job(&setup_with_faults(3, Vec::new()), &options, &[])).err();
    assert!(matches!(error, Some(JobError::Options(error)) if error.field == "gossip-interval"));
}

#[test]
fn a_timeout_below_the_interval_convicts_each_peer_after_each_heartbeat() {
    let report = run_minute("heartbeat-detector", &[("timeout", OptionValue::Duration(SECOND / 2))], 1, &[]);
    assert_no_violation(&report);
    let per_pair = metric(&report, "detection.false_convictions") / f64::from(NODE_COUNT * (NODE_COUNT - 1));
    assert!((59.0..=61.0).contains(&per_pair), "{per_pair}");
    assert!(verdict(&report, "accuracy").contains("the timeout can expire between two heartbeats"));
}

#[test]
fn a_probe_timeout_beyond_the_period_leaves_no_time_to_probe_around_a_cut_link() {
    let faults = LinkFault { id: 0, from: 0, to: 1, during_ms: 0..30_000 }.drop_messages();
    for (timeout_ms, has_suspicions) in [(500, false), (1_000, true), (20_000, true)] {
        let report = run_minute("swim", &[("probe-timeout", OptionValue::Duration(timeout_ms * MILLISECOND))], 1, &faults);
        assert_no_violation(&report);
        assert_eq!(metric(&report, "detection.false_suspicions") > 0.0, has_suspicions, "{timeout_ms} ms");
        assert!(sent_count(&report, "ping-req") > 0, "{timeout_ms} ms");
    }
}
