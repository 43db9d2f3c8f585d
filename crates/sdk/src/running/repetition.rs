//! Runs a seed again, to see whether the user's code gives one result for it.

use crate::built_in::bundle;
use crate::loading::programs::{code_of, repeats};
use crate::terminal::{append_wrapped, print_to_stderr};
use quorate_engine::Time;
use quorate_engine::collections::ChunkSet;
use quorate_engine::outcome::{Digest, Outcome};
use quorate_engine::trace::TraceSelection;
use quorate_program::log_to_stderr;
use quorate_run::run::{simulate, trace_seed};
use quorate_scenario::expect::checks::HANG_CHECKS;
use quorate_scenario::plan::Plan;
use quorate_trace::divergence::first_difference;

/// Whether the protocol is the user's own in Rust, or a library under an adapter. A class in Python checks its first run itself,
/// and a further run of a program would take long.
pub(crate) fn is_own_crate(plan: &Plan) -> bool {
    !plan.protocol.has_outside_code && bundle::registry().find(plan.protocol.name).is_none()
}

/// Runs a failing seed again, unless its protocol is built in. Says so if the digest differs.
pub(crate) fn confirm_failure(plan: &Plan, seed: u64, digest: Digest) -> Option<String> {
    let is_users = plan.protocol.has_outside_code || is_own_crate(plan);
    (is_users && repeats(plan)).then(|| repeat(plan, seed, digest)).flatten()
}

/// Runs one of many seeds again, if the protocol is [the user's own crate](is_own_crate). Says so if the digest differs.
pub(crate) fn confirm_sample(plan: &Plan, seed: u64, digest: Digest) -> Option<String> {
    is_own_crate(plan).then(|| repeat(plan, seed, digest)).flatten()
}

/// Like [`confirm_sample`], for a command that keeps no digests. It tries one plan of each protocol, and warns.
pub(crate) fn warn_unless_repeating<'p>(plans: impl IntoIterator<Item = &'p Plan>) {
    let mut protocols = ChunkSet::new();
    for plan in plans.into_iter().filter(|plan| protocols.insert(plan.protocol.name) && is_own_crate(plan)) {
        warn(simulate(plan, plan.seed).ok().and_then(|outcome| repeat(plan, plan.seed, outcome.digest)));
    }
}

pub(crate) fn warn(doubt: Option<String>) {
    let mut text = String::new();
    doubt.iter().for_each(|doubt| append_wrapped(&mut text, "warning: ", doubt));
    print_to_stderr(&text);
}

fn repeat(plan: &Plan, seed: u64, digest: Digest) -> Option<String> {
    const ATTEMPTS: usize = 3;
    log_to_stderr(&[]);
    // Real time decides when an endless loop is cut off.
    let is_stuck =
        |outcome: &Outcome| outcome.violations.iter().any(|violation| HANG_CHECKS.contains(&violation.broken.property));
    if simulate(plan, seed).is_ok_and(|outcome| outcome.digest == digest || is_stuck(&outcome)) {
        return None;
    }
    let difference = (0..ATTEMPTS).find_map(|_| describe_difference(plan, seed));
    let difference = difference.unwrap_or_else(|| format!("{} further runs did not differ in pairs", 2 * ATTEMPTS));
    Some(format!(
        "{} does not repeat: seed {seed} gave another run the second time. {difference}. {}",
        code_of(plan),
        remedy(plan)
    ))
}

/// What to do about the user's code if it does not repeat.
pub(crate) fn remedy(plan: &Plan) -> &'static str {
    let protocol = plan.protocol.0;
    match (protocol.starts_programs, protocol.has_outside_code) {
        (true, _) => {
            "Look for what a seed cannot decide: files outside the node's folder, the path of that folder, or the instruction RDRAND"
        }
        (false, true) => "Take time and chance only from ctx, keep all state in self, read no files, and do not depend on id()",
        (false, false) => {
            "Take time and chance only from the context, keep no state in statics, and do not iterate over a HashMap or HashSet"
        }
    }
}

/// Traces the seed twice, and describes the first event that differs.
pub(crate) fn describe_difference(plan: &Plan, seed: u64) -> Option<String> {
    let mut from = Time::ZERO;
    loop {
        let selection = TraceSelection { from, ..TraceSelection::default() };
        let [first, second] = [(), ()].map(|()| trace_seed(plan, seed, selection.clone()).ok().map(|(_, trace)| trace));
        let (first, second) = first.zip(second)?;
        if let Some((at, difference)) = first_difference(&first, &second) {
            return Some(format!("The first difference is at {at}: {difference}"));
        }
        // The trace was truncated at its size limit. Continue from its last event.
        from = first.events.last().filter(|last| first.omitted_events > 0 && last.at > from)?.at;
    }
}
