//! Says what a run did to the system, and what its clients got.

use super::progress::cut_off_by;
use crate::report::access::{self, OperationCounts};
use crate::report::fault_totals::{FaultResult, totals_by_kind};
use crate::report::text::describe_tested;
use crate::run::RunReport;
use quorate_check::wording::join_with_and;
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::timeline::{Episode, Impairment};
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::StopCondition;
use quorate_engine::spread::Spread;
use quorate_engine::workload::Access;
use quorate_engine::{NodeSet, Time};
use quorate_harness::endings::nodes_with_verb;
use quorate_scenario::numbers::{count_with_noun, format_nanos, format_number};
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::faults::ends_another_fault;

const LISTED_FAULTS_MAX: usize = 2;

/// As in "raft ran on 3 nodes for 14s, with 5 % loss".
pub fn describe_world(plan: &Plan) -> String {
    let loss = Some(plan.network.link.loss.to_f64()).filter(|loss| *loss > 0.0);
    let reach = |spread: &Spread| match *spread {
        Spread::Constant(value) => value.unsigned_abs(),
        Spread::Uniform(low, high) => low.unsigned_abs().max(high.unsigned_abs()),
        Spread::Normal(mean, deviation) => (mean.abs() + deviation) as u64,
    };
    let offset =
        plan.clocks.iter().map(|group| &group.offset_ns).max_by_key(|spread| reach(spread)).filter(|spread| reach(spread) > 0);
    let conditions = [
        loss.map(|loss| format!("{} % loss", format_number(100.0 * loss))),
        offset.map(|spread| {
            let bound = if matches!(spread, Spread::Normal(..)) { "about" } else { "up to" };
            format!("clocks {bound} {} off", format_nanos(reach(spread)))
        }),
        plan.clocks.iter().any(|group| reach(&group.drift_ppb) > 0).then(|| "clock drift".to_string()),
    ];
    let conditions = Vec::from_iter(conditions.into_iter().flatten());
    let conditions = if conditions.is_empty() { String::new() } else { format!(", with {}", join_with_and(&conditions)) };
    let limit = if plan.until == StopCondition::Converged { "up to " } else { "" };
    let (nodes, duration) = (count_with_noun(plan.nodes.into(), "node"), format_nanos(plan.duration));
    format!("{} ran on {nodes} for {limit}{duration}{conditions}", describe_tested(plan))
}

pub(super) fn describe_run(run: &RunReport<'_>) -> String {
    let world = describe_world(run.plan);
    let Some(faults) = describe_faults(run) else { return world };
    match run.outcome.leader_changes[..] {
        [_, (at, new)] => format!("{world}; {faults}, and {new} became leader at {}", format_nanos(at.0)),
        _ => format!("{world}; {faults}"),
    }
}

fn describe_faults(run: &RunReport<'_>) -> Option<String> {
    let outcome = &run.outcome;
    let effective = outcome.strikes.iter().filter(|record| FaultResult::of(record, outcome.ended) == FaultResult::Effective);
    let kinds = totals_by_kind(effective.filter(|record| !ends_another_fault(&record.planned.fault)), outcome.ended);
    let change_count = run.plan.network.changes.iter().filter(|change| change.at < outcome.ended).count() as u64;
    let mut episodes = outcome.faults().episodes().to_vec();
    episodes.compact_sort_by_key(|episode| (episode.period.from, episode.period.until));
    let has_only_episodes = kinds.iter().all(|(kind, _)| episodes.iter().any(|episode| episode.impairment.name() == *kind));
    let groups = Vec::from_iter(
        episodes
            .chunk_by(|one, other| (one.impairment, one.period, one.node.is_some()) == (other.impairment, other.period, true)),
    );
    if has_only_episodes
        && change_count == 0
        && (1..=LISTED_FAULTS_MAX).contains(&groups.len())
        && let Some(clauses) = groups.iter().map(|group| describe_episodes(outcome, group)).collect::<Option<Vec<_>>>()
    {
        return Some(clauses.join(", "));
    }
    let counts = kinds.iter().map(|(kind, totals)| (*kind, totals.injections)).chain([("network change", change_count)]);
    let counts = Vec::from_iter(counts.filter(|(_, count)| *count > 0));
    let total: u64 = counts.iter().map(|(_, count)| count).sum();
    let names = Vec::from_iter(counts.iter().map(|(kind, _)| kind.to_string()));
    (total > 0).then(|| format!("{} struck ({})", count_with_noun(total, "fault"), names.join(", ")))
}

/// The episodes have one impairment and one period.
fn describe_episodes(outcome: &Outcome, episodes: &[Episode]) -> Option<String> {
    let first = episodes.first()?;
    let state = |nodes: &NodeSet, state: &str| format!("{} {state}", nodes_with_verb(nodes, ["was", "were"]));
    let nodes = NodeSet::from_iter(episodes.iter().filter_map(|episode| episode.node));
    let subject = match (first.impairment, outcome.faults().fault_of(first)) {
        (Impairment::Crashed, _) => state(&nodes, "down"),
        (Impairment::Paused, _) => state(&nodes, "paused"),
        (Impairment::SlowHost, _) => state(&nodes, "slow"),
        (Impairment::Byzantine, _) => state(&nodes, "byzantine"),
        (Impairment::Degraded, _) => "links were degraded".to_string(),
        (Impairment::Partitioned, Some(Fault::Partition(_, Partition::OneWay(..)))) => "links were cut one way".to_string(),
        (Impairment::Partitioned, Some(Fault::Partition(_, partition))) => cut_off_by(partition, outcome.faults().node_count())
            .map_or_else(|| "the network was split".to_string(), |nodes| state(nodes, "cut off")),
        _ => return None,
    };
    let end =
        if first.period.until == Time::NEVER { "on".to_string() } else { format!("to {}", format_nanos(first.period.until.0)) };
    Some(format!("{subject} from {} {end}", format_nanos(first.period.from.0)))
}

/// As in "2 updates succeeded, and 1 read got no answer".
pub(super) fn describe_answers(run: &RunReport<'_>) -> Option<String> {
    let kinds = [(Access::Write, "update"), (Access::Read, "read"), (Access::Administer, "admin command")];
    let counts = kinds.map(|(access, noun)| (OperationCounts::of(access::operations(run.plan, run.whole(), access)), noun));
    let clause = |select: fn(&OperationCounts) -> u64, verbs: [&str; 2]| {
        let present = || counts.iter().filter(|(counts, _)| select(counts) > 0);
        let subjects = Vec::from_iter(present().map(|(counts, noun)| count_with_noun(select(counts), noun)));
        let total: u64 = present().map(|(counts, _)| select(counts)).sum();
        (total > 0).then(|| format!("{} {}", join_with_and(&subjects), verbs[usize::from(total > 1)]))
    };
    let clauses = [
        clause(|counts| counts.ok, ["succeeded"; 2]),
        clause(|counts| counts.refused, ["was refused", "were refused"]),
        clause(|counts| counts.unknown, ["got no answer"; 2]),
        clause(|counts| counts.unsent, ["was not sent before the end", "were not sent before the end"]),
    ];
    match &Vec::from_iter(clauses.into_iter().flatten())[..] {
        [] => None,
        [only] => Some(only.clone()),
        [others @ .., last] => Some(format!("{}, and {last}", others.join(", "))),
    }
}
