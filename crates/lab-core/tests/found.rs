//! Random scenarios in which a correct protocol was accused, or a report panicked.

use crate::common::parse_valid;
use quorate_effort::sample;
use quorate_run::run::{Verify, run_seed};

#[test]
fn the_scenarios_end_with_the_right_status() {
    let cases = [
        // One late message holds back all others on an ordered link.
        (include_str!("data/found/late-message.toml"), "redundancy-restored", "held"),
        (include_str!("data/found/slow-snapshot.toml"), "converges", "held"),
        (include_str!("data/found/removed-learner.toml"), "converges", "unpromised"),
        (include_str!("data/found/lost-addition.toml"), "written", "unpromised"),
        // A corrupted message is delivered before the broadcast that has its ID.
        (include_str!("data/found/early-delivery.toml"), "no-creation", "violated"),
    ];
    for (text, check, status) in sample(2, cases) {
        let plan = parse_valid(text);
        let report = run_seed(&plan, plan.seed, Verify::IfExpected).unwrap();
        let found = report.checks.of(check).map(|finding| finding.status.name());
        assert_eq!(found, Some(status), "{}", plan.name);
    }
}
