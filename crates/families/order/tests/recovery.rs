//! Tests crashes that come between a step and the forced write behind it.

use crate::SUITE;
use quorate_engine::fault::Fault;
use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

#[test]
fn a_lazy_relay_waits_for_its_record() {
    // n1 suspects the sender while its copy is unsynced, and then loses the copy.
    let mut faults = vec![fault_at(0, Fault::SlowDisk(single_node(1), 2_000)), crash_at(2_000, 1), restart_at(2_100, 1)];
    faults.extend(LinkFault { id: 0, from: 0, to: 1, during_ms: 1_010..2_000 }.drop_messages());
    let (setup, workload) = (setup_with_faults(3, faults), [write_at(1_000, ToNode(0), Key(0))]);
    let options = SUITE.options_with("reliable-broadcast", &[("relay", OptionValue::Choice("lazy"))]);
    let report = (SUITE.protocol_named("reliable-broadcast").run)(&job(&setup, &options, &workload)).unwrap();
    assert_passed(&report, "reliable-broadcast");
}

#[test]
fn a_seal_is_not_repeated_before_its_own_promise_is_durable() {
    let slow_disks = [1, 2].map(|node| fault_at(900, Fault::SlowDisk(single_node(node), 300)));
    let setup = setup_with_faults(3, [slow_disks.as_slice(), &[crash_at(1_000, 0)]].concat());
    let options = SUITE.options_with("token-ring", &[("ack-timeout", OptionValue::Duration(50 * MILLISECOND))]);
    let workload = [write_at(5_000, ToNode(1), Key(0))];
    let report = (SUITE.protocol_named("token-ring").run)(&job(&setup, &options, &workload)).unwrap();
    assert!(sent_count(&report, "seal") > 0);
    assert_passed(&report, "token-ring");
}
