//! The registry entry and the report of the tangle.

use super::graph::{DOUBLE_SPEND, PAYMENT, Spends};
use super::monitor::{TangleMonitor, VALID_APPROVALS};
use super::{Fact, Measure, Node, Options};
use crate::common::Transaction;
use crate::common::{
    BlockFate, CONFIRMATION_TIME, CONFIRMED_ANSWERS, Conditions, RACE_METRICS, blocks_as_json, check_answers, confirmation_time,
    measure_races,
};
use quorate::liveness::{UNANSWERED_OPERATIONS, count_unanswered};
use quorate::options::OptionRules;
use quorate::options::conditions::above;
use quorate::prelude::*;

/// A ledger in which each transaction approves two earlier ones.
pub const TANGLE: Protocol = Protocol::on_shared_engine::<Node>();

pub(super) const NO_DOUBLE_SPEND: CheckInfo =
    CheckInfo::new("no-double-spend", "honest nodes never confirm two spends of one coin");
pub(super) const NONE_LEFT_BEHIND: CheckInfo = CheckInfo::new(
    "none-left-behind",
    "after the last fault, every live honest node confirms each old block that one of them has, unless it approves the losing spend",
);

/// A block is old after this many rounds, and two more for each approval that it needs. A round is the time of a block's work and
/// travel, plus the wait for the next block.
const OLD_AFTER_ROUNDS: u32 = 50;
/// A block is old only after this many further intervals, in which nodes fetch what they have missed.
const OLD_AFTER_INTERVALS: u64 = 5;

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::Jobs;

    const NAME: &'static str = "tangle";
    const FAMILY: &'static str = "ledgers";
    const UPDATES_WAIT_FOR_TIMER: bool = true;
    const SUMMARY: &'static str = "each transaction approves two random tips, and is confirmed when nearly all tips approve it";
    const SOURCE: &'static str = "The tangle of IOTA, with uniform tip selection";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    const CHECKS: &'static [CheckInfo] = &[VALID_APPROVALS, NO_DOUBLE_SPEND, NONE_LEFT_BEHIND, CONFIRMED_ANSWERS];
    const TIMED_CHECKS: &'static [&'static str] = &["none-left-behind"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["issued"]), &["valid-approvals", "no-double-spend", "none-left-behind", "tangle-stored"]),
        (Cases::Answers, &["confirmed-answers"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "ledgers/tangle-confidence.toml",
        "ledgers/tangle-double-spend.toml",
        "ledgers/tangle-swarm.toml",
        "ledgers/tangle-race-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&[NONE_LEFT_BEHIND.name, UNANSWERED_OPERATIONS.name], above("issue-rate", 0));
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let (blocks, conditions) = (&run.monitor.blocks, &Conditions::new(&report.outcome, run.options.attacker));
        let weight = |spend| blocks.values().filter(|observed| observed.stored.is_some() && observed.spends == spend).count();
        let loser = if weight(DOUBLE_SPEND) > weight(PAYMENT) { PAYMENT } else { DOUBLE_SPEND };
        let fates = fates(run.monitor, loser);
        report.judge_all([
            (NO_DOUBLE_SPEND, find_double_spend(run.monitor).into_finding().unless(conditions.excuse_for_chance())),
            (NONE_LEFT_BEHIND, check_left_behind(run, conditions, loser)),
            (CONFIRMED_ANSWERS, check_answers(&fates, &report.outcome, conditions)),
        ]);

        report.add_metrics(measure(run, report, &fates, conditions));
        report.evidence = run.details_if_requested(|| blocks_as_json(&fates, conditions));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Node>, report: &Report, fates: &[BlockFate<'_>], conditions: &Conditions) -> MetricSet {
    shared!(CONFIRMATION_TIME, confirmation_time(fates, conditions, &report.outcome));
    /// Blocks that were issued
    count!("tangle.blocks", run.monitor.blocks.len());
    let approvals = run.monitor.blocks.values().map(|observed| (observed.created, observed.approved));
    /// Mean time from a block until its first approval
    seconds!("tangle.approval_time", Waits::of(&report.outcome, approvals).mean());
    /// Mean time from a client's block until 25 % confidence
    seconds!("tangle.time_to_25", time_to_confidence(run, report, fates, 25));
    /// Mean time from a client's block until 50 % confidence
    seconds!("tangle.time_to_50", time_to_confidence(run, report, fates, 50));
    /// Mean time from a client's block until 75 % confidence
    seconds!("tangle.time_to_75", time_to_confidence(run, report, fates, 75));
    group!(RACE_METRICS, measure_races(fates));
    shared!(UNANSWERED_OPERATIONS, count_unanswered(run, report, |_, _| true));
}

fn fates(monitor: &TangleMonitor, loser: Spends) -> Vec<BlockFate<'_>> {
    let fates = monitor.blocks.iter().map(|(id, observed)| BlockFate {
        id: *id,
        parents: observed.block.parents,
        producer: observed.block.issuer,
        transactions: observed.block.transaction.as_slice(),
        created: observed.created,
        confirmed: observed.confirmed.map(|(at, _)| at),
        is_kept: observed.spends & loser == 0,
    });
    fates.collect()
}

fn find_double_spend(monitor: &TangleMonitor) -> Option<Finding> {
    let first = |spend| monitor.blocks.values().filter(|seen| seen.spends & spend != 0).filter_map(|seen| seen.confirmed).min();
    let ((paid_at, merchant), (at, node)) = (first(PAYMENT)?, first(DOUBLE_SPEND)?);
    let evidence = format!("{merchant} confirmed the payment at {paid_at}, and {node} the other spend of its coin at {at}");
    Some(Finding::violated(evidence).at(paid_at).at(at))
}

fn check_left_behind(run: &RunView<'_, Node>, conditions: &Conditions, loser: Spends) -> Finding {
    let options = run.options;
    let honest: Vec<_> = run.live().filter(|(node, _)| !conditions.dishonest.contains(NodeId(*node))).collect();
    let rate: f64 = honest.iter().map(|(node, _)| 1.0 / options.issue_time(NodeId(*node), run.job.setup.nodes)).sum();
    if rate == 0.0 {
        return Finding::not_judged("no live honest node issues blocks of its own");
    }
    let round = (options.work_time + conditions.delay_median) as f64 + 1.0 / rate;
    let rounds = round * f64::from(OLD_AFTER_ROUNDS + 2 * options.approval_depth);
    let age = (rounds as Nanos).saturating_add(OLD_AFTER_INTERVALS * options.interval);
    let blocks = run.monitor.blocks.iter().filter(|(_, observed)| observed.spends & loser == 0);
    let old = blocks.filter(|(_, observed)| observed.stored.is_some_and(|at| at + age <= conditions.ended));
    let flaw = old.filter(|(id, _)| honest.iter().any(|(_, node)| node.graph.has(**id))).find_map(|(id, observed)| {
        let (node, _) = honest.iter().find(|(_, node)| node.graph.entries.get(id).is_none_or(|entry| !entry.is_confirmed))?;
        Some(format!("n{node} has not confirmed {id:?}, which {} issued at {}", observed.block.issuer, observed.created))
    });
    let excuse = (loser == PAYMENT).then_some("the attacker replaced a part of the tangle");
    conditions.lacks_period(age).unwrap_or_else(|| conditions.allow_for_loss(Finding::stalled_if(flaw).unless(excuse)))
}

fn time_to_confidence(run: &RunView<'_, Node>, report: &Report, fates: &[BlockFate<'_>], level: u32) -> Measured {
    let mut reached = ChunkSet::new();
    let spans = run.facts.iter().filter_map(|(at, _, fact)| {
        let Fact::Confidence { block, percent } = fact else { return None };
        let created = run.monitor.blocks.get(block)?.created;
        (*percent >= level && reached.insert(block)).then_some((created, Some(*at)))
    });
    let mut waits = Waits::of(&report.outcome, spans);
    let is_of_client = |fate: &&BlockFate<'_>| fate.transactions.iter().any(|it| matches!(it, Transaction::Client(_)));
    waits.add_unfinished(fates.iter().filter(is_of_client).filter(|fate| !reached.contains(&fate.id)).map(|fate| fate.created));
    waits.mean()
}
