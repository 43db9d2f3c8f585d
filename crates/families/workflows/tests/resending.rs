//! The messages that requests cost while a node that they need is down.

use crate::SUITE;
use quorate_engine::setup::Setup;
use quorate_harness::options::OptionValue::Integer;
use quorate_testkit::sample;
use quorate_testkit::script::{FaultFree, Key, ToNode, crash_at, write_at};

/// With one request a second, four times the outage takes 16 times the copies at a fixed interval.
#[test]
fn enough_doublings_make_messages_grow_about_as_the_outage() {
    for (protocol, down, contacted) in
        sample(1, [("saga", 1, 0), ("speculation", 0, 1), ("conflict-resolution", 1, 0), ("obligations", 2, 0)])
    {
        let growth = |doublings| {
            let [short, long] = [40, 160].map(|duration_sec| {
                let setup = FaultFree { seed: 1, node_count: 3, duration_sec, latency_ms: 2 }.setup();
                let setup = Setup { faults: vec![crash_at(0, down)], ..setup };
                let workload: Vec<_> =
                    (0..duration_sec).map(|sec| write_at(1_000 * sec, ToNode(contacted), Key(3 * sec as u32))).collect();
                let report = SUITE.run_protocol(protocol, &[("resend-doublings", Integer(doublings))], &setup, &workload);
                report.outcome.ledger.between_replicas().sent as f64
            });
            long / short
        };
        let (fixed, doubling) = (growth(0), growth(20));
        assert!(fixed > 13.0 && doubling < 6.5, "{protocol}: {fixed}, {doubling}");
    }
}
