//! The registry entry and the metrics of `archive`.

use super::Node;
use super::checks::{self, CONFIRMED_BEFORE_REMOVAL, CORRUPTION_REPAIRED, TRANSITIONS_FINISH};
use super::messages::{Fact, Request};
use super::options::{self, Options};
use super::storage::{ItemId, Version};
use crate::verdicts::WRITES_KEPT;
use quorate::measurements::{mean, sent_counts_as_json};
use quorate::options::OptionRules;
use quorate::options::conditions::{above, is_zero};
use quorate::prelude::*;
use quorate_engine::time::seconds;

/// Registers that move to an append-only archive, with reconciliation and scrubbing.
pub const ARCHIVE: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = Request;

    const NAME: &'static str = "archive";
    const FAMILY: &'static str = "operations";
    const SUMMARY: &'static str = "idle keys move to an append-only archive, and scrubbing repairs corrupt copies";
    const SOURCE: &'static str = "tiered storage with end-to-end checksums";
    const CHECKS: &'static [CheckInfo] = &[WRITES_KEPT, CONFIRMED_BEFORE_REMOVAL, TRANSITIONS_FINISH, CORRUPTION_REPAIRED];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Writes, &["writes-kept"]),
        (Cases::Facts(&["switched"]), &["confirmed-before-removal"]),
        (Cases::Facts(&["frozen"]), &["transitions-finish"]),
        (Cases::Facts(&["wrote"]), &["corruption-repaired", "steps-confirmed"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is always the primary");
    const SCENARIOS: &'static [&'static str] = &[
        "operations/archive-transition.toml",
        "operations/archive-rollback.toml",
        "operations/archive-delete.toml",
        "operations/archive-reconcile.toml",
        "operations/archive-scrub.toml",
        "operations/archive-swarm.toml",
    ];

    fn counts_values(_: &Options) -> bool {
        true
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&["corruption-repaired"], above("scrub-every", 0).or(is_zero("rot-count")));
        rules.promise(&["linearizable", "transitions-finish"], options::spare_copies());
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let lost = checks::lost_items(run);
        checks::judge(run, &lost, report);
        report.metrics.extend(measure(run, &lost, report.outcome.ended));
        report.evidence = run.details_if_requested(|| json!({ "messages": sent_counts_as_json(&report.outcome.ledger) }));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Node>, lost: &[ItemId], ended: Time) -> Measurements {
    let count = |is_counted: fn(&Fact) -> bool| run.facts.iter().filter(|(.., fact)| is_counted(fact)).count();
    let Durations { transitions, repairs, lags } = Durations::of(run.facts, ended);
    /// Items that moved to the archive
    count!("archive.transitions", transitions.len());
    /// Mean time from the first freeze of an item until the primary removes it
    seconds!("archive.transition_time", mean(transitions.into_iter().map(seconds)));
    /// Transitions that were rolled back
    count!("archive.rollbacks", count(|fact| matches!(fact, Fact::RolledBack(_))));
    /// Keys whose last acknowledged write has no intact copy on a running node at the end
    #[harm]
    count!("archive.lost_keys", lost.len());
    /// Items that transitions and reconciliations delivered
    count!("archive.items_sent", count(|fact| matches!(fact, Fact::Confirmed(_))));
    /// Longest time from a write until the archive had it or a later one, or the run ended
    seconds!("archive.lag_max", lags.into_iter().max().map(seconds));
    /// Times that bit rot changed a copy
    count!("archive.corruptions", count(|fact| matches!(fact, Fact::Rotted(_))));
    /// Corrupt or missing copies that were replaced
    count!("archive.repairs", count(|fact| matches!(fact, Fact::Repaired { .. })));
    /// Mean time from bit rot until its repair
    seconds!("archive.repair_time", mean(repairs.into_iter().map(seconds)));
}

#[derive(Default)]
struct Durations {
    transitions: Vec<Nanos>,
    repairs: Vec<Nanos>,
    lags: Vec<Nanos>,
}

impl Durations {
    fn of(facts: &[(Time, NodeId, Fact)], end: Time) -> Durations {
        let mut durations = Durations::default();
        let (mut written, mut frozen, mut rotted) = (ChunkMap::new(), ChunkMap::new(), ChunkMap::new());
        for &(at, node, fact) in facts {
            let since = |start: Time| at.since(start);
            match fact {
                Fact::Wrote(id) => _ = written.insert(id, at),
                Fact::Confirmed(id) => {
                    while let Some((&covered, _)) = written.range(ItemId { version: Version::default(), ..id }..=id).next() {
                        durations.lags.extend(written.remove(&covered).map(since));
                    }
                }
                Fact::Frozen(id) => _ = frozen.entry(id).or_insert(at),
                Fact::Removed(id) => durations.transitions.extend(frozen.remove(&id).map(since)),
                Fact::Rotted(id) => _ = rotted.entry((node, id)).or_insert(at),
                Fact::Repaired { id, .. } => durations.repairs.extend(rotted.remove(&(node, id)).map(since)),
                _ => {}
            }
        }
        durations.lags.extend(written.into_values().map(|start| end.since(start)));
        durations
    }
}
