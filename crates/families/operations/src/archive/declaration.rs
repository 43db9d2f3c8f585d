//! The registry entry and the metrics of `archive`.

use super::Node;
use super::checks::{self, CONFIRMED_BEFORE_REMOVAL, CORRUPTION_REPAIRED, TRANSITIONS_FINISH};
use super::messages::{Fact, Request};
use super::options::{self, Options};
use super::storage::{ItemId, Version};
use crate::verdicts::WRITES_KEPT;
use quorate::measurements::limits::loss;
use quorate::measurements::sent_counts_as_json;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, is_zero};
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;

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
        report.add_metrics(measure(run, &lost, &report.outcome));
        report.evidence = run.details_if_requested(|| json!({ "messages": sent_counts_as_json(&report.outcome.ledger) }));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Node>, lost: &[ItemId], outcome: &Outcome) -> MetricSet {
    let Durations { transitions, repairs, lags } = Durations::of(run.facts, outcome);
    /// Items that moved to the archive
    count!("archive.transitions", transitions.finished().len());
    /// Mean time from the first freeze of an item until the primary removes it
    seconds!("archive.transition_time", transitions.mean());
    /// Transitions that were rolled back
    fact_count!("archive.rollbacks", outcome, "rolled-back");
    /// Keys whose last acknowledged write has no intact copy on a running node at the end
    #[harm]
    count!("archive.lost_keys", loss(lost.len(), outcome));
    /// Items that transitions and reconciliations delivered
    fact_count!("archive.items_sent", outcome, "confirmed");
    /// Longest time from a write until the archive had it or a later one, or the run ended
    seconds!("archive.lag_max", lags.longest_so_far());
    /// Times that bit rot changed a copy
    fact_count!("archive.corruptions", outcome, "rotted");
    /// Corrupt or missing copies that were replaced
    fact_count!("archive.repairs", outcome, "repaired");
    /// Mean time from bit rot until its repair
    seconds!("archive.repair_time", repairs.mean());
}

struct Durations {
    transitions: Waits,
    repairs: Waits,
    lags: Waits,
}

impl Durations {
    fn of(facts: &[(Time, NodeId, Fact)], outcome: &Outcome) -> Durations {
        let none = Waits::new(outcome);
        let mut durations = Durations { transitions: none.clone(), repairs: none.clone(), lags: none };
        let (mut written, mut frozen, mut rotted) = (ChunkMap::new(), ChunkMap::new(), ChunkMap::new());
        for &(at, node, fact) in facts {
            let finish = |waits: &mut Waits, start: Option<Time>| start.into_iter().for_each(|start| waits.add(start, Some(at)));
            match fact {
                Fact::Wrote(id) => _ = written.insert(id, at),
                Fact::Confirmed(id) => {
                    while let Some((&covered, _)) = written.range(ItemId { version: Version::default(), ..id }..=id).next() {
                        finish(&mut durations.lags, written.remove(&covered));
                    }
                }
                Fact::Frozen(id) => _ = frozen.entry(id).or_insert(at),
                Fact::Removed(id) => finish(&mut durations.transitions, frozen.remove(&id)),
                Fact::Rotted(id) => _ = rotted.entry((node, id)).or_insert(at),
                Fact::Repaired { id, .. } => finish(&mut durations.repairs, rotted.remove(&(node, id))),
                _ => {}
            }
        }
        durations.lags.add_unfinished(written.into_values());
        durations.transitions.add_unfinished(frozen.into_values());
        durations.repairs.add_unfinished(rotted.into_values());
        durations
    }
}
