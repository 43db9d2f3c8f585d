//! Compares the clients' answers with the agreed log.

use super::Node;
use super::invariants::FETCHES_FRESH;
use super::messages::{Decision, Response};
use super::options::Settings;
use super::plan::Step;
use super::timeline::{Access, Rollout, Timeline};
use crate::verdicts::{DRIFT_PPB_MAX, falls_short, is_overdue};
use quorate::liveness::drift_ppb_max;
use quorate::prelude::*;

pub(super) const CHANGES_AGREED: CheckInfo =
    CheckInfo::new("changes-agreed", "all voters apply the same log, and it has each change before the client is answered");
pub(super) const STAGES_RESPECTED: CheckInfo = CheckInfo::new(
    "stages-respected",
    "rules apply only within their stage, each stage lasts the bake time, and rules that always fail stay in the first",
);
pub(super) const PERMISSIONS_ENFORCED: CheckInfo =
    CheckInfo::new("permissions-enforced", "a revocation or a permission holds everywhere within cache-ttl of becoming final");
pub(super) const ROLLBACK_BOUNDED: CheckInfo =
    CheckInfo::new("rollback-bounded", "no node uses rules for longer than cache-ttl after their rollback");

pub(super) fn judge(run: &RunView<'_, Node>, timeline: &Timeline, report: &mut Report) {
    let settings = run.options;
    let find = |violation: fn(&Settings, &Timeline, &Access) -> Option<String>| {
        timeline.accesses.iter().find_map(|access| {
            let (at, node, flaw) = (access.completed, access.node, violation(settings, timeline, access)?);
            Some(Finding::violated(format!("at {at}, {node} {flaw}")).on(node).at(at))
        })
    };
    let hasty = || timeline.rollouts.iter().find_map(|(version, rollout)| hasty_step(settings, *version, rollout));
    report.judge(CHANGES_AGREED, timeline.disagreement.clone().or_else(|| early_answer(run, timeline, report)));
    report.judge(STAGES_RESPECTED, find(use_outside_stage).or_else(hasty));
    report.judge(PERMISSIONS_ENFORCED, find(wrong_decision));
    report.judge(ROLLBACK_BOUNDED, find(use_after_rollback));
    let has_drifted = drift_ppb_max(run.job.setup, &report.outcome, report.outcome.ended) > DRIFT_PPB_MAX;
    report.excuse(&[FETCHES_FRESH.name()], has_drifted.then_some("a clock drifts by 0.1 % or more"));
}

fn early_answer(run: &RunView<'_, Node>, timeline: &Timeline, report: &Report) -> Option<Finding> {
    let agreed: ChunkMap<usize, Time> =
        timeline.rollouts.values().map(|rollout| (rollout.change.operation.index(), rollout.agreed)).collect();
    report.outcome.operations.iter().enumerate().find_map(|(index, operation)| {
        let answered = operation.completed().filter(|_| run.client_calls[index].1 == Some(Response::Agreed))?;
        let is_early = agreed.get(&index).is_none_or(|agreed| *agreed > answered);
        let describe = || format!("at {answered}, operation {index} was acknowledged, but its change was not committed");
        is_early.then(|| Finding::violated(describe()).at(answered))
    })
}

fn hasty_step(settings: &Settings, version: u32, rollout: &Rollout) -> Option<Finding> {
    let is_sure_to_show = settings.harm_rate == 1.0 && settings.error_threshold < 1.0 && settings.min_samples > 0;
    let must_halt = is_sure_to_show && settings.is_bad(version) && !rollout.change.is_revocation;
    let (mut size, mut started, mut is_halted) = (0, rollout.agreed, false);
    for &(at, step) in &rollout.steps {
        let problem = match step {
            Step::Halt | Step::RollBack => None,
            _ if is_halted => Some("went on after a halt"),
            _ if step != settings.next_stage(size).map_or(Step::Complete, Step::Expose) => Some("skipped a stage"),
            _ if size == 0 => None,
            _ if must_halt => Some("passed a stage, although its rules fail every operation"),
            _ => falls_short(at.since(started), settings.bake_time).then_some("passed a stage before the bake time"),
        };
        if let Some(problem) = problem {
            return Some(Finding::violated(format!("at {at}, version {version} {problem}")).at(at));
        }
        match step {
            Step::Expose(next) => (size, started) = (next, at),
            _ => is_halted = true,
        }
    }
    None
}

fn use_outside_stage(settings: &Settings, timeline: &Timeline, access: &Access) -> Option<String> {
    let reach = timeline.rollouts.get(&access.rules).map_or(0, |rollout| rollout.reach(access.completed));
    let is_outside = access.rules > 0 && !settings.stage(reach).contains(&access.node.0);
    is_outside.then(|| format!("used version {}, whose stage had only the last {reach} of the nodes", access.rules))
}

fn use_after_rollback(settings: &Settings, timeline: &Timeline, access: &Access) -> Option<String> {
    let rolled_back = timeline.rollouts.get(&access.rules)?.time_of(Step::RollBack)?;
    is_overdue(access.invoked, rolled_back, settings.cache_ttl)
        .then(|| format!("used version {}, which was rolled back at {rolled_back}", access.rules))
}

/// A decision needs a change that explains it and that no contrary change has long replaced. At first all users are permitted.
fn wrong_decision(settings: &Settings, timeline: &Timeline, access: &Access) -> Option<String> {
    let (is_denied, verb, contrary) = match access.decision {
        Decision::Allowed => (false, "allowed", "revoked"),
        Decision::Denied => (true, "denied", "permitted"),
        Decision::Harmed | Decision::Failed => return None,
    };
    let is_long_ago = |at: &Time| is_overdue(access.invoked, *at, settings.cache_ttl);
    for rollout in timeline.changes_before(access) {
        if rollout.change.is_revocation == is_denied {
            if !rollout.time_of(Step::RollBack).is_some_and(|at| is_long_ago(&at)) {
                return None;
            }
        } else if let Some(since) = rollout.in_force().filter(is_long_ago) {
            return Some(format!("{verb} user {}, who was {contrary} at {since}", access.user));
        }
    }
    is_denied.then(|| format!("denied user {}, who was never revoked", access.user))
}
