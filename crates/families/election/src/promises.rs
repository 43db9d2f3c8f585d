//! What the guarantees of the elections need.

use crate::report::{LEADER_AGREED, ONE_LEADER};
use quorate::options::OptionRules;
use quorate::options::conditions::custom;
use quorate_consensus::assumptions::{bounded_drift, longest_time, usual_time};
use quorate_engine::actions::LEADER_ACTIONS;

const AGREEMENT: &[&str] = &[LEADER_AGREED.name, "election.settled"];

/// For the bully and ring elections, which take a silent node for a crashed one.
pub(super) fn declare_synchronous(rules: &mut OptionRules) {
    let outlasts_all =
        custom("answer-timeout above the longest round trip", |scope| scope.number("answer-timeout") > longest_time(scope, 1, 0));
    rules.promise(&[ONE_LEADER.name, "election.overlap"], outlasts_all);
    declare_timeouts(rules, false);
}

pub(super) fn declare_lease(rules: &mut OptionRules) {
    rules.promise(&[ONE_LEADER.name, LEADER_ACTIONS, "election.overlap"], bounded_drift());
    declare_timeouts(rules, false);
    declare_jitter(rules);
    let survives_late_renewal =
        custom("a lease that outlasts two heartbeats and a round trip, after the margin for drift", |scope| {
            let drift = scope.number("drift-ppm") / 1e6;
            scope.number("leader-timeout") * (1.0 - drift) / (1.0 + drift)
                > 2.0 * scope.number("heartbeat") + usual_time(scope, 1, 0)
        });
    rules.promise(AGREEMENT, survives_late_renewal);
}

pub(super) fn declare_consensus(rules: &mut OptionRules) {
    declare_timeouts(rules, true);
    declare_jitter(rules);
}

fn declare_timeouts(rules: &mut OptionRules, uses_disk: bool) {
    let outlasts_answer = if uses_disk {
        custom("answer-timeout above a round trip and a forced write", |scope| {
            scope.number("answer-timeout") > usual_time(scope, 1, 1)
        })
    } else {
        custom("answer-timeout above a round trip", |scope| scope.number("answer-timeout") > usual_time(scope, 1, 0))
    };
    rules.promise(AGREEMENT, outlasts_answer);
    let outlasts_heartbeat = custom("leader-timeout above heartbeat and a round trip", |scope| {
        scope.number("leader-timeout") > scope.number("heartbeat") + usual_time(scope, 1, 0)
    });
    rules.promise(AGREEMENT, outlasts_heartbeat);
}

/// Candidates that start within one message delay of each other can split the votes again and again.
fn declare_jitter(rules: &mut OptionRules) {
    rules.promise(
        AGREEMENT,
        custom("jitter above a message delay", |scope| scope.number("jitter") > usual_time(scope, 1, 0) / 2.0),
    );
}
