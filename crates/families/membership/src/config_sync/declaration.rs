//! The registry entry and the report of configuration and key synchronisation.

use super::checks::{ACTIVE_PLAN_EXISTS, EPOCHS_INCREASE, NO_KEY_GAP, STALE_REFUSED};
use super::invariants::STEPS_CONFIRMED;
use super::messages::{Epoch, Fact};
use super::options::Options;
use super::{Member, STORE};
use crate::timing::excuse_drift;
use quorate::measurements::sent_counts_as_json;
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;

/// Configuration epochs and key rotation.
pub const CONFIG_SYNC: Protocol = Protocol::on_shared_engine::<Member>();

impl Declaration for Member {
    type Actor = Member;
    type Object = Epoch;

    const NAME: &'static str = "config-sync";
    const FAMILY: &'static str = "membership";
    const SUMMARY: &'static str =
        "configuration epochs spread, members with an old one are refused, and keys rotate without a gap";
    const SOURCE: &'static str = "the keyring of github.com/hashicorp/memberlist";
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = &[EPOCHS_INCREASE, ACTIVE_PLAN_EXISTS, STALE_REFUSED, NO_KEY_GAP];
    const TIMED_CHECKS: &'static [&'static str] = &[STEPS_CONFIRMED];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Messages(&["call", "served", "refused"]), &["epochs-increase", "stale-refused", "no-key-gap"]),
        (Cases::Facts(&["adopted"]), &["epochs-increase", "active-plan-exists"]),
        (Cases::Facts(&["keys-changed"]), &["no-key-gap"]),
        (Cases::Messages(&["served", "refused", "planned", "set-keys"]), &[STEPS_CONFIRMED]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "membership/config-sync-epochs.toml",
        "membership/config-sync-rotation.toml",
        "membership/config-sync-swarm.toml",
        "museum/key-rotate-one-step.toml",
        "museum/config-stale-apply.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Member>, report: &mut Report) {
        report.judge_all(Self::CHECKS.iter().map(|check| (*check, run.monitor.finding(*check))));
        report.excuse(Self::CHECKS, quorate::judge::lost_disk(&report.outcome));
        excuse_drift(STEPS_CONFIRMED, run.job, report);
        report.add_metrics(measure(run, &report.outcome));
        report.evidence = run.details_if_requested(|| json!({ "messages": sent_counts_as_json(&report.outcome.ledger) }));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Member>, outcome: &Outcome) -> MetricSet {
    let (mut created_at, mut rotated_at) = (ChunkMap::new(), ChunkMap::new());
    for &(at, node, fact) in run.facts {
        match fact {
            Fact::KeysChanged { keys } if node == STORE => _ = created_at.entry(keys.newest).or_insert(at),
            Fact::Rotated { key } => _ = rotated_at.entry(key).or_insert(at),

            _ => {}
        }
    }
    let mut rotations = Waits::of(outcome, rotated_at.iter().filter_map(|(key, at)| Some((*created_at.get(key)?, Some(*at)))));
    // The first key replaces none.
    let later_keys = created_at.iter().skip(1).filter(|(key, _)| rotated_at.keys().all(|rotated| rotated < *key));
    rotations.add_unfinished(later_keys.map(|(_, at)| *at));
    let refusals = outcome.ledger.by_kind().find(|(kind, _)| kind.name == "refused");
    /// The highest epoch of a running member at the end
    number!("config.epoch", run.live().map(|(_, member)| member.epoch).max());
    /// Calls that were refused because the caller had an old epoch
    count!("config.refusals", refusals.map(|(_, counts)| counts.sent));
    /// Completed key rotations
    count!("config.rotations", rotated_at.len());
    /// Mean time from the creation of a key until all have removed the one before
    seconds!("config.rotation_time", rotations.mean());
    /// Messages that were dropped because the recipient lacked their key
    #[harm]
    fact_count!("config.undecryptable", outcome, "undecryptable");
}
