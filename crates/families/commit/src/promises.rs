//! What the guarantees of the commit protocols need.

use quorate::candidate_backoff::{CANDIDATE_BACKOFF, declare_candidate_backoff};
use quorate::judge::{LINEARIZABLE, STRICT_SERIALIZABLE};
use quorate::options::OptionRules;
use quorate::options::conditions::is_on;
use quorate::options::conditions::{Scope, custom, is, is_not};
use quorate_consensus::assumptions::{has_fault, longest_time, usual_time};
use quorate_engine::fault::Fault;
use quorate_engine::random::Probability;

pub(super) fn declare_two_phase(rules: &mut OptionRules) {
    // With accounts, the report counts wrong guesses instead of judging them.
    rules.promise(&[LINEARIZABLE.name, STRICT_SERIALIZABLE.name], is("heuristic", "none").or(is("object", "bank")));
    rules.promise(&["commit.damaged"], is("heuristic", "none"));
    // An inquiry that overtakes the chain brings the decision without the values read, so the client gets no answer.
    let outlasts_chain = custom("commit-timeout above a round trip and two forced writes for each node", |scope| {
        scope.number("commit-timeout") > usual_time(scope, scope.job.setup.nodes, 2 * scope.job.setup.nodes)
    });
    rules.promise(&["commit.unserved"], is_not("form", "linear").or(outlasts_chain));
    rules.never_draw(&["cancel"]);
}

pub(super) fn declare_three_phase(rules: &mut OptionRules) {
    let synchrony =
        custom("no fault but crashes, no loss, and commit-timeout above the longest round trip and forced write", is_synchronous);
    rules.assume(is_not("termination", "skeen").or(synchrony));
    declare_recovery(rules);
    // Only `candidate-backoff` lengthens the wait for the answers to an attempt.
    let outlasts_phase = custom("commit-timeout above a round trip and a forced write", |scope| {
        scope.number("commit-timeout") > usual_time(scope, 1, 1)
    });
    rules.promise(&["commit.undecided", "commit.locked", "commit.unserved"], is_on(CANDIDATE_BACKOFF.name).or(outlasts_phase));
}

/// A node that takes over a transaction needs two phases before the next one times out and preempts it.
pub(super) fn declare_recovery(rules: &mut OptionRules) {
    declare_candidate_backoff(rules);
    let outlasts_recovery =
        custom("commit-timeout, doubled for each retry, above two round trips and three forced writes", |scope| {
            scope.number("commit-timeout") * f64::from(1u32 << scope.number("retries") as u32) > usual_time(scope, 2, 3)
        });
    rules.promise(&["commit.undecided", "commit.locked", "commit.unserved"], outlasts_recovery);
}

fn is_synchronous(scope: &Scope<'_>) -> bool {
    let setup = scope.job.setup;
    let is_reliable = setup
        .network
        .links
        .iter()
        .all(|link| link.loss == Probability::never() && link.bursts.is_none() && link.corruption.is_none());
    let has_triggered_faults = setup.settings.nemesis.as_ref().is_some_and(|nemesis| !nemesis.kinds.is_empty());
    is_reliable
        && !has_triggered_faults
        && !has_fault(scope, |fault| !matches!(fault, Fault::Crash(..) | Fault::Restart(_)))
        && scope.number("commit-timeout") > longest_time(scope, 1, 1)
}
