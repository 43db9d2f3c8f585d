//! What the guarantees of the lock services need. The [checks](super::checks) test the same assumptions on the events of a run.

use super::checks::{FENCING_TOKENS, MUTUAL_EXCLUSION, SECTIONS_DISJOINT};
use quorate::judge::LINEARIZABLE;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom, is, is_not};
use quorate_consensus::assumptions::{bounded_drift, elections_can_finish, has_fault, usual_time};
use quorate_engine::fault::Fault;
use quorate_engine::nemesis::FaultClass;

const EXCLUSION: &[&str] = &[MUTUAL_EXCLUSION.name, "lock.overlaps"];
const SAFE_UPDATES: &[&str] = &[SECTIONS_DISJOINT.name, LINEARIZABLE.name, "lock.interleavings", "lock.lost_updates"];
const PROGRESS: &[&str] = &["lock.waiting"];

/// The promises of all services, and the only ones of `lease-lock`.
pub(super) fn declare_common(rules: &mut OptionRules) {
    rules.promise(EXCLUSION, bounded_drift());
    rules.promise(EXCLUSION, is("clock", "elapsed").or(custom("wall clocks that never jump", has_steady_clocks)));
    rules.promise(SAFE_UPDATES, is_not("guard", "none"));
    let outlasts_reply =
        custom("timeout above two round trips and a forced write", |scope| scope.number("timeout") > usual_time(scope, 2, 1));
    rules.promise(PROGRESS, outlasts_reply);
    rules.promise(PROGRESS, custom("a lease that outlasts a grant and a read, after the margin for drift", lease_outlasts_read));
    rules.promise(PROGRESS, custom("a lease that outlasts hold, or is renewed in time", lease_outlasts_work));
}

pub(super) fn declare_replicated(rules: &mut OptionRules) {
    declare_common(rules);
    rules.promise(SAFE_UPDATES, is_not("guard", "fencing").or(custom("no failover", has_no_failover)));
    rules
        .promise(&[EXCLUSION, &[FENCING_TOKENS.name, "lock.token_regressions"]].concat(), custom("no failover", has_no_failover));
}

pub(super) fn declare_raft(rules: &mut OptionRules) {
    declare_common(rules);
    rules.promise(PROGRESS, elections_can_finish());
}

pub(super) fn declare_redlock(rules: &mut OptionRules) {
    declare_common(rules);
    let has_no_faults = custom("a run without faults", |scope| !scope.job.setup.may_have_faults());
    rules.promise(EXCLUSION, is("restart", "delayed").or(has_no_faults));
    // Tokens are random, so a fenced resource soon rejects nearly all of them.
    rules.promise(PROGRESS, is_not("guard", "fencing"));
    // Otherwise holders that each won a minority retry while their grants are still being released.
    rules.promise(PROGRESS, custom("backoff above two round trips", |scope| scope.number("backoff") > usual_time(scope, 2, 0)));
}

/// The faults of a nemesis's preset are not drawn yet.
fn has_steady_clocks(scope: &Scope<'_>) -> bool {
    let setup = scope.job.setup;
    let preset = setup.settings.nemesis.as_ref().and_then(|nemesis| nemesis.preset.as_ref());
    preset.is_none_or(|preset| preset.without.contains(&FaultClass::ClockJumps))
        && setup.clocks.iter().all(|clocks| clocks.jumps.is_none())
        && !has_fault(scope, |fault| matches!(fault, Fault::ClockJump(..)))
}

/// The part of a lease that a holder may use, after the margin for drift, in ns.
fn usable_lease(scope: &Scope<'_>) -> f64 {
    let drift = scope.number("drift-ppm") / 1e6;
    scope.number("lease") * (1.0 - drift) / (1.0 + drift)
}

fn lease_outlasts_read(scope: &Scope<'_>) -> bool {
    usable_lease(scope) > usual_time(scope, 3, 2)
}

/// Otherwise the next holder reads during the work, the resource rejects the write, and that can repeat forever.
fn lease_outlasts_work(scope: &Scope<'_>) -> bool {
    let renew = scope.number("renew");
    let time_to_cover = if renew > 0.0 { renew.min(scope.number("hold")) } else { scope.number("hold") };
    usable_lease(scope) > time_to_cover + usual_time(scope, 2, 1)
}

/// Whether the backups can expect to hear from the primary in time throughout the run.
fn has_no_failover(scope: &Scope<'_>) -> bool {
    !scope.job.setup.may_have_faults() && scope.number("failover-timeout") > scope.number("heartbeat") + usual_time(scope, 1, 0)
}
