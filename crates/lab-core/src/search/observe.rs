//! Says what it means for each form of expectation to hold over all possible seeds, and reduces runs to evidence on that.

use super::bracket::Batch;
use super::sample::Sample;
use super::trial::judge;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{
    Claim, Comparator, Comparison, EventCounts, Expectation, RunResults, Statistic, Subject, VerdictStatus,
};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::End;
use quorate_scenario::statistics::{Latencies, LatencyScope, Quantile, Support};
use std::borrow::Cow;

enum Demand<'e> {
    /// Every run must meet the claim.
    EveryRun(&'e Claim),
    /// No run may meet the claim.
    NoRun(&'e Claim),
    /// At most this share of the runs may count against the expectation.
    Share(f64),
    /// The number of events must be on one side of what the bound allows.
    Events(&'e Comparison),
    Mean(&'e Comparison),
    Deviation(&'e Comparison),
    /// A share of all operations must meet the bound.
    Operations(&'e Comparison, (Quantile, LatencyScope)),
}

/// Fails if the expectation has no boundary, because it asks for an exact value or is met by a single lucky run.
fn demand_of(expectation: &Expectation) -> Result<Demand<'_>, String> {
    let claim = &expectation.claim;
    let Claim::Compare(comparison) = claim else { return Ok(Demand::EveryRun(claim)) };
    let Comparison { subject, comparator, bound, .. } = comparison;
    let (is_upper_bound, is_exact) = (comparator.is_upper_bound(), *comparator == Comparator::Equal);
    let is_at_limit = |support: Support| match support {
        Support::Real => false,
        _ if *bound == 0.0 => is_upper_bound || is_exact,
        support => support == Support::Share && *bound == 1.0 && !is_upper_bound,
    };
    let share = |required: f64| (required > 0.0).then_some(Demand::Share(1.0 - required));

    let demand = match subject {
        Subject::EachRun(_) => Some(Demand::EveryRun(claim)),
        Subject::Rate(condition) if is_at_limit(Support::Share) => {
            Some(if *bound == 0.0 { Demand::NoRun(condition) } else { Demand::EveryRun(condition) })
        }
        Subject::Statistic(Statistic::Mean, metric) if is_at_limit(metric.support()) => Some(Demand::EveryRun(claim)),
        Subject::Statistic(Statistic::Max | Statistic::Min, metric) if is_exact => {
            let is_far_end = matches!(subject, Subject::Statistic(Statistic::Max, _)) == (*bound == 0.0);
            (is_at_limit(metric.support()) && is_far_end).then_some(Demand::EveryRun(claim))
        }
        _ if is_exact => None,
        Subject::Rate(_) => share(if is_upper_bound { 1.0 - bound } else { *bound }),
        Subject::Operations(quantile, scope) => Some(Demand::Operations(comparison, (*quantile, *scope))),
        Subject::Statistic(Statistic::Mean, metric) if metric.is_event_rate() && *bound > 0.0 => Some(Demand::Events(comparison)),
        Subject::Statistic(Statistic::Mean, _) => Some(Demand::Mean(comparison)),
        Subject::Statistic(Statistic::StandardDeviation, _) => Some(Demand::Deviation(comparison)),
        Subject::Statistic(Statistic::Max, _) => is_upper_bound.then_some(Demand::EveryRun(claim)),
        Subject::Statistic(Statistic::Min, _) => (!is_upper_bound).then_some(Demand::EveryRun(claim)),
        Subject::Statistic(Statistic::Quantile(quantile), _) => {
            share(if is_upper_bound { quantile.to_f64() } else { 1.0 - quantile.to_f64() })
        }
    };
    demand.ok_or_else(|| {
        let reason = if is_exact { "asks for an exact value of a statistic" } else { "is met by a single run among any number" };
        format!(
            "the expectation {} = \"{}\" {reason}, so it has no boundary; bound a share of the runs, as in rate(CONDITION) >= 90%",
            expectation.name, expectation.text
        )
    })
}

/// Whether a single run can fail the expectation.
pub(super) fn binds_every_run(expectation: &Expectation) -> bool {
    matches!(demand_of(expectation), Ok(Demand::EveryRun(_) | Demand::NoRun(_)))
}

/// Reduces one or more runs to a batch. As for a rate, an undecided run counts against an expectation.
pub(super) fn observe(plan: &Plan, runs: &[RunRow]) -> Result<Batch, String> {
    let mut counterexamples = judge(plan, runs).required_checks().map(|check| check.failed + check.undecided).max().unwrap_or(0);
    let mut samples = Vec::new();
    for expectation in &plan.expectations {
        // As in a verdict, the runs without its subject count only if all are such.
        let is_untested = runs.iter().all(|run| expectation.claim.lacks_subject(run));
        let runs = Vec::from_iter(runs.iter().filter(|run| is_untested || !expectation.claim.lacks_subject(*run)));
        let count = runs.len() as f64;
        let runs_other_than = |status, claim: &Claim| runs.iter().filter(|run| claim.judge_run(**run) != status).count() as u64;
        let values = |comparison| Vec::from_iter(runs.iter().filter_map(|run| worse_end(comparison, run)));
        // A run without a value makes a mean infinite.
        let of_slacks = |slacks: Vec<f64>| ((runs.len() - slacks.len()) as u64, Some(Sample::of_slacks(slacks.into_iter())));
        let (refuting, sample) = match demand_of(expectation)? {
            Demand::EveryRun(claim) => (runs_other_than(VerdictStatus::Held, claim), None),
            Demand::NoRun(claim) => (runs_other_than(VerdictStatus::Failed, claim), None),
            Demand::Share(allowed) => {
                let misses = runs_other_than(VerdictStatus::Held, &expectation.claim) as f64;
                (0, Some(Sample::Share { runs: count, trials: count, misses, allowed }))
            }
            Demand::Events(comparison) => {
                let mut counts = EventCounts::default();
                runs.iter().for_each(|run| counts.add_run(comparison.subject.name(), *run));
                (counts.runs_without_value, Some(events_as_share(comparison, &counts, count)))
            }
            Demand::Mean(comparison) => {
                of_slacks(values(comparison).iter().map(|value| slack(comparison, comparison.bound - value)).collect())
            }
            Demand::Deviation(comparison) => {
                let values = values(comparison);
                let mean = values.iter().sum::<f64>() / count;
                let variance = |value: &f64| (value - mean) * (value - mean) * count / (count - 1.0).max(1.0);
                let allowed = comparison.bound * comparison.bound;
                of_slacks(values.iter().map(|value| slack(comparison, allowed - variance(value))).collect())
            }
            Demand::Operations(comparison, (quantile, scope)) => of_slacks(
                runs.iter()
                    .map(|run| operations_to_spare(comparison, quantile, Latencies::select(run.latencies(), scope)))
                    .collect(),
            ),
        };
        counterexamples = counterexamples.max(refuting);
        samples.push(sample);
    }
    Ok(Batch { runs: runs.len() as u64, counterexamples, samples })
}

/// The end of the run's range that is worse for the bound. `None` if that is infinite.
fn worse_end(comparison: &Comparison, run: &RunRow) -> Option<f64> {
    let range = comparison.range_in(run);
    Some(if comparison.comparator.is_upper_bound() { range.high } else { range.low }).filter(|end| end.is_finite())
}

/// Turns the distance below the bound into a number that is negative if the comparison fails.
fn slack(comparison: &Comparison, below_bound: f64) -> f64 {
    match comparison.comparator {
        Comparator::Less | Comparator::Greater if below_bound == 0.0 => -f64::MIN_POSITIVE,
        comparator if comparator.is_upper_bound() => below_bound,
        _ => -below_bound,
    }
}

/// A Poisson count is the limit of a share: very many trials, of which very few are events.
fn events_as_share(comparison: &Comparison, counts: &EventCounts, runs: f64) -> Sample {
    const RARE: f64 = 1e-6;
    let (events, hours) = counts.as_independent_events();
    let trials = comparison.bound * hours / RARE;
    match comparison.comparator.is_upper_bound() {
        true => Sample::Share { runs, trials, misses: events, allowed: RARE },
        false => Sample::Share { runs, trials, misses: trials - events, allowed: 1.0 - RARE },
    }
}

/// How many more of the run's operations meet the bound than the quantile asks for.
fn operations_to_spare(comparison: &Comparison, quantile: Quantile, latencies: Cow<'_, Latencies>) -> f64 {
    let is_upper_bound = comparison.comparator.is_upper_bound();
    let latencies = Latencies::at(latencies, if is_upper_bound { End::High } else { End::OfAnswers });
    let is_below = |(latency, _): &(f64, u64)| comparison.comparator.holds(*latency, comparison.bound) == is_upper_bound;
    let below = latencies.cumulative_counts().into_iter().take_while(is_below).last().map_or(0, |(_, count)| count);
    match latencies.count() {
        // Runs without any answer must not add up to a quantile that holds.
        0 => -f64::MIN_POSITIVE,
        count => slack(comparison, below as f64 - quantile.to_f64() * count as f64),
    }
}
