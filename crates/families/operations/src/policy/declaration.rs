//! The registry entry and the metrics of `policy-rollout`.

use super::Node;
use super::checks::{self, CHANGES_AGREED, PERMISSIONS_ENFORCED, ROLLBACK_BOUNDED, STAGES_RESPECTED};
use super::messages::Decision;
use super::options::Settings;
use super::plan::{Policy, Step};
use super::timeline::Timeline;
use crate::verdicts::bounded_drift;
use quorate::measurements::sent_counts_as_json;
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate_engine::time::seconds;

/// Policies that are agreed by Raft, cached, rolled out in stages and rolled back.
pub const POLICY_ROLLOUT: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = Policy;

    const NAME: &'static str = "policy-rollout";
    const FAMILY: &'static str = "operations";
    const SUMMARY: &'static str = "policies are agreed by Raft, cached, rolled out in stages and rolled back on errors";
    const SOURCE: &'static str = "canary releases; Ongaro and Ousterhout 2014 for Raft";
    const CHECKS: &'static [CheckInfo] = &[CHANGES_AGREED, STAGES_RESPECTED, PERMISSIONS_ENFORCED, ROLLBACK_BOUNDED];
    const TIMED_CHECKS: &'static [&'static str] =
        &["stages-respected", "permissions-enforced", "rollback-bounded", "fetches-fresh"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["stage-started", "completed"]), &["changes-agreed", "stages-respected", "stages-sampled"]),
        (Cases::Answers, &["permissions-enforced"]),
        (Cases::Reads, &["newest-policy", "fetches-fresh"]),
        (Cases::Facts(&["rolled-back"]), &["rollback-bounded"]),
        (Cases::Facts(&["elected"]), &["leader-actions"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "operations/policy-canary.toml",
        "operations/policy-revocation.toml",
        "operations/policy-fleet.toml",
        "operations/policy-swarm.toml",
        "museum/policy-global-push.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(Self::TIMED_CHECKS, bounded_drift());
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let timeline = Timeline::of(run, &report.outcome);
        checks::judge(run, &timeline, report);
        report.add_metrics(measure(run.options, &timeline, report));
        report.evidence = run.details_if_requested(|| json!({ "messages": sent_counts_as_json(&report.outcome.ledger) }));
    }
}

#[metrics(METRICS)]
fn measure(settings: &Settings, timeline: &Timeline, report: &Report) -> MetricSet {
    let with = |decision| timeline.accesses.iter().filter(move |access| access.decision == decision);
    let harm_times = with(Decision::Harmed).filter_map(|access| {
        let (started, _) = timeline.rollouts.get(&access.rules)?.steps.first()?;
        access.completed.0.checked_sub(started.0)
    });
    let late_uses: Vec<Nanos> = timeline.accesses.iter().filter_map(|access| timeline.time_since_revocation(access)).collect();
    let revocation_time = late_uses.iter().max().copied().or(with(Decision::Denied).next().map(|_| 0));
    let rollouts = timeline.rollouts.values();
    let completions = rollouts.clone().filter_map(|rollout| Some((rollout.agreed, Some(rollout.time_of(Step::Complete)?))));
    let mut times = Waits::of(&report.outcome, completions);
    let rolled_back = timeline.rollouts.iter().filter(|(_, rollout)| rollout.time_of(Step::RollBack).is_some());
    let open = rollouts.filter(|rollout| rollout.in_force().or(rollout.time_of(Step::RollBack)).is_none());
    times.add_unfinished(open.clone().map(|rollout| rollout.agreed));
    /// Operations that failed because of bad rules
    #[harm]
    count!("policy.harmed", with(Decision::Harmed).count());
    /// Longest time from the first stage of bad rules to an operation that they harmed
    seconds!("policy.harm_time", harm_times.max().map(seconds));
    /// Longest time for which a revoked permission still worked; no value unless a revoked user tried it
    seconds!("policy.revocation_time", revocation_time.map(seconds));
    /// Mean time from the agreement on a change until it passed its last stage
    seconds!("policy.rollout_time", times.mean());
    /// Nodes at which bad rules made an operation fail
    count!("policy.harmed_nodes", ChunkSet::from_iter(with(Decision::Harmed).map(|access| access.node)).len());
    /// Changes that passed all stages
    count!("policy.completed", times.finished().len());
    /// Changes that were rolled back
    count!("policy.rollbacks", rolled_back.clone().count());
    /// Good changes that were rolled back
    #[harm]
    count!("policy.false_rollbacks", rolled_back.filter(|(version, _)| !settings.is_bad(**version)).count());
    /// Changes that are queued, in a stage or halted at the end
    count!("policy.open_changes", open.count());
    /// Operations that were allowed after the agreement to revoke their user
    #[harm]
    count!("policy.revoked_uses", late_uses.len());
}
