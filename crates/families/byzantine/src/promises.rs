//! What the guarantees of PBFT and HotStuff need.

use crate::monitor::TERMINATION;
use crate::options::Options;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom};
use quorate_engine::NodeSet;
use quorate_engine::fault::Fault;

pub(super) fn declare(rules: &mut OptionRules) {
    rules.include::<Options>();
    rules.assume(custom("fewer than a third of the nodes byzantine", |scope| {
        3 * liar_count(scope) < u64::from(scope.job.setup.nodes)
    }));
    let progress = &[TERMINATION, "converges", "consensus.unserved"];
    // Several views may fail in a row, and each takes longer than the one before.
    rules.promise(
        progress,
        custom("grace of at least 10 view timeouts and 10 status intervals", |scope| {
            scope.number("grace") >= 10.0 * scope.number("view-timeout").max(scope.number("status-every"))
        }),
    );
    rules.promise(
        progress,
        custom("grace of at least 10 times what all nodes' signatures take to make and verify", |scope| {
            let signature = scope.number("sign-time") + scope.number("verify-time");
            scope.number("grace") >= 10.0 * f64::from(scope.job.setup.nodes) * signature
        }),
    );
}

fn liar_count(scope: &Scope<'_>) -> u64 {
    let liars = scope.job.setup.faults.iter().fold(NodeSet::default(), |liars, scheduled| match &scheduled.fault {
        Fault::Byzantine(nodes, _) => liars.union(nodes),
        _ => liars,
    });
    liars.len()
}
