//! Tendermint's rotation, quorums and timeouts against known values.

use crate::SUITE;
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_harness::hosted::intern;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

/// Runs for 20 s with the default timeouts, and one write at the start.
fn run(stakes: &[u64], faults: Vec<ScheduledFault>) -> Report {
    let mut options = SUITE.options_with("tendermint", &[]);
    for (index, stake) in stakes.iter().enumerate() {
        options.add_table(&format!("validator.v{index}"));
        options.set_value(intern(&format!("validator.v{index}.stake")), OptionValue::Integer(*stake));
    }
    let (setup, workload) = (setup_with_faults(stakes.len() as u32, faults), [write_at(1, ToNode(2), Key(0))]);
    (SUITE.protocol_named("tendermint").run)(&job(&setup, &options, &workload)).expect("the job must be valid")
}

#[test]
fn proposers_rotate_as_in_cometbft() {
    for (stakes, expected) in [([5, 1, 1], "aabacaaaabacaaaabaca"), ([1_000, 300, 330], "acabaacabaacaabacaab")] {
        let nodes: Vec<String> = expected.bytes().map(|letter| format!("n{}", letter - b'a')).collect();
        assert_eq!(run(&stakes, Vec::new()).evidence["first_proposers"], nodes.join(" "));
    }
}

#[test]
fn progress_needs_more_than_two_thirds_of_the_stake() {
    for (lost_stake, decides) in [(9, true), (10, false)] {
        let report = run(&[lost_stake, 10, 10], vec![crash_at(0, 0)]);
        assert_eq!(metric(&report, "tendermint.blocks") > 0.0, decides);
        assert!(verdict(&report, "termination").starts_with(if decides { "ok" } else { "not-judged" }));
    }
}

#[test]
fn timeouts_grow_with_the_round() {
    let report = run(&[1; 7], vec![crash_at(0, 0), crash_at(0, 1)]);
    let answered_at = report.outcome.operations[0].completed().expect("round 2 must decide").seconds();
    // Round 0 takes 3 s + 1 s, and round 1 takes 3.5 s + 1.5 s.
    assert!((9.0..9.1).contains(&answered_at), "{answered_at}");
}

#[test]
fn a_validator_that_lost_its_disk_catches_up_and_is_not_accused() {
    let faults = vec![fault_at(5_400, Fault::Wipe(single_node(1))), crash_at(5_500, 1), restart_at(6_000, 1)];
    let report = run(&[1; 4], faults);
    assert_no_violation(&report);
    assert!(sent_count(&report, "commits") > 0 && verdict(&report, "termination").starts_with("ok"));
}
