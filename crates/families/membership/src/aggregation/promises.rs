//! The options with which answers become accurate.

use super::report::ACCURATE;
use crate::rpc::awaits_answers;
use crate::timing::round_trip;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom, is, is_not};

/// An exchange halves the error on average. An epoch needs this many for each halving, to make up for bad luck and dead peers.
const EXCHANGES_PER_HALVING: f64 = 4.0;

pub(super) fn declare(rules: &mut OptionRules) {
    let hears_parent = custom("a round trip below silent-rounds - 1 intervals", |scope| {
        round_trip(scope) < (scope.number("silent-rounds") - 1.0) * scope.number("interval")
    });
    let mixes = custom("an epoch with time for 4 log2(nodes / error-max) exchanges", has_long_epochs);
    rules.promise(&[ACCURATE.name], is_not("method", "tree").or(hears_parent));
    rules.promise(&[ACCURATE.name], is("method", "tree").or(awaits_answers().and(mixes)));
    // It says what the check accepts.
    rules.never_draw(&["error-max"]);
}

fn has_long_epochs(scope: &Scope<'_>) -> bool {
    let setup = scope.job.setup;
    // An exchange with a dead peer lasts until its last attempt has failed.
    let failure_time = if setup.faults.is_empty() { 0.0 } else { scope.number("rpc-timeout") * scope.number("rpc-attempts") };
    let rounds_per_exchange = (round_trip(scope).max(failure_time) / scope.number("interval")).ceil().max(1.0);
    let halvings = libm::log2(f64::from(setup.nodes) / scope.number("error-max"));
    scope.number("epoch-rounds") >= EXCHANGES_PER_HALVING * halvings * rounds_per_exchange
}
