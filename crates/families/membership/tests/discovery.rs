//! Service discovery: how long each mechanism lists a dead instance.

use crate::SUITE;
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::{FaultFree, Key, ToNode, assert_passed, crash_at, finding, metric, read_at};

#[test]
fn a_dead_instance_stays_listed_until_its_last_announcement_expires() {
    let setup = Setup {
        faults: vec![crash_at(20_000, 5)],
        ..FaultFree { seed: 1, node_count: 6, duration_sec: 60, latency_ms: 1 }.setup()
    };
    let lookups: Vec<_> = (100..550).map(|tenth| read_at(tenth * 100, ToNode(1), Key(0))).collect();
    for mechanism in ["multicast", "broadcast", "registry", "gossip", "dht"] {
        let report = SUITE.run_protocol("service-discovery", &[("mechanism", OptionValue::Choice(mechanism))], &setup, &lookups);
        assert_passed(&report, mechanism);
        let expected = if mechanism == "broadcast" { 0.0..=0.0 } else { 24.9..=30.0 };
        let measured = metric(&report, "discovery.detection_time");
        assert!(expected.contains(&measured), "{mechanism}: {measured} s");
    }
}

#[test]
fn a_time_to_live_below_the_interval_hides_live_instances() {
    let setup = FaultFree { seed: 1, node_count: 6, duration_sec: 60, latency_ms: 1 }.setup();
    let lookups: Vec<_> = (100..550).map(|tenth| read_at(tenth * 100, ToNode(1), Key(0))).collect();
    let report = SUITE.run_protocol("service-discovery", &[("ttl", OptionValue::Duration(2 * SECOND))], &setup, &lookups);
    let text = finding(&report, "live-instances-listed");
    assert!(text.starts_with("unpromised: ") && text.contains("exceeds the time to live"), "{text}");
}
