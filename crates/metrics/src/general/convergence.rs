//! When and how far the replicas agreed.

use super::headlines::{CATCHUP_TIME, PROPAGATION_MAX};
use super::operations::no_success;
use crate::meaning::{Direction, Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric};
use crate::value::Value;
use quorate_engine::convergence::{ConvergenceOutcome, UpdateCoverage};
use quorate_engine::notes::NoteKind;
use quorate_engine::time::{Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::measurements::limits::since_last_fault;
use quorate_harness::metric_info::MetricInfo;

pub(crate) const NO_UPDATE: &str = "the replicas had no update to converge on";

const AGREEMENT: Meaning = Meaning::of(Kind::Convergence).at_end();

pub(super) const METRICS: &[Metric] = &[
    Metric::of_value(MetricInfo::seconds("convergence.time", "Time from the last update, or from the start if there is none, until all live, correct replicas agree permanently and have every acknowledged update that the protocol promises to keep. A later restart extends it, because a replica starts empty"), AGREEMENT.wait(), time)
        .resembles(PROPAGATION_MAX, "counts from when the first replica holds the last update, which some protocols delay")
        .beside_verdicts().labelled("time until all replicas agree"),
    Metric::of_value(MetricInfo::seconds("convergence.after_heal", "Time from the last heal, restart or resume until all live, correct replicas agree, as for convergence.time"), AGREEMENT.wait(), after_heal)
        .resembles(CATCHUP_TIME, "counts from the last repair only, and lasts while clients go on writing").labelled("time from the last repair until all replicas agree"),
    Metric::of_value(MetricInfo::number("convergence.rounds", "Rounds from the last update until convergence"), AGREEMENT.wait(), rounds).labelled("rounds until all replicas agree"),
    Metric::of_value(MetricInfo::ratio("convergence.coverage", "Share of live replicas that have an update when the duration is over, averaged over the updates that all should have"), AGREEMENT.better(Direction::HigherIsBetter), coverage).beside_verdicts().labelled("coverage at the end"),
];

fn time(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let convergence = &run.outcome.convergence;
    if has_diverged(convergence) {
        return run.facts.unfinished_work(convergence.last_update.unwrap_or(Time::ZERO)).into();
    }
    let note = |time| match convergence.last_update {
        Some(_) => no_success(run, Some(Access::Write)),
        None => NoteKind::NoSuccess.when(!began_apart(run, time)),
    };
    Measurement::of_time(convergence.time.filter(|_| convergence.replicated))
        .noting(note)
        .untested_if(lacks_update(run), NO_UPDATE)
}

fn after_heal(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let convergence = &run.outcome.convergence;
    if let Some(heal) = convergence.last_heal.filter(|_| has_diverged(convergence)) {
        return run.facts.unfinished_work(heal).into();
    }
    let time = convergence.after_heal.filter(|_| convergence.replicated).map(seconds);
    Measurement::from(since_last_fault(time, run.outcome)).untested_if(lacks_update(run), NO_UPDATE)
}

fn rounds(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let (convergence, facts) = (&run.outcome.convergence, run.facts);
    if has_diverged(convergence) && !facts.protocol.is_opaque {
        let waited = facts.end.since(convergence.last_update.unwrap_or(Time::ZERO));
        let rounds = waited.checked_div(facts.round_length).map(|rounds| rounds as f64);
        return Value::unfinished(rounds, facts.open_work(rounds.unwrap_or(0.0))).into();
    }
    let note = |rounds| {
        let had_nothing_to_do = convergence.last_update.is_none() && !began_apart(run, rounds);
        NoteKind::NoSuccess.when(had_nothing_to_do).or(NoteKind::NoInterval.when(facts.interval.is_none()))
    };
    let rounds = convergence.rounds.filter(|_| convergence.replicated).map(|rounds| rounds as f64);
    Measurement::of(rounds).noting(note).untested_if(lacks_update(run), NO_UPDATE)
}

/// If clients send until the duration, their last updates are always on their way then.
fn coverage(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let may_rise = run.facts.has_busy_clients && run.is_bounded(metric);
    let at_rest = if may_rise { share_of_copies(&run.facts.whole.convergence) } else { None };
    let share = share_of_copies(&run.outcome.convergence);
    Measurement::of(share).up_to(at_rest.filter(|_| at_rest > share)).untested_if(lacks_update(run), NO_UPDATE)
}

pub(super) fn has_diverged(convergence: &ConvergenceOutcome) -> bool {
    convergence.replicated && convergence.since.is_none()
}

/// Whether the replicas took this time to agree on their different initial states.
fn began_apart(run: &MeasuredRun<'_>, time: f64) -> bool {
    time > 0.0 && run.window.setup.settings.initial.is_some()
}

pub(crate) fn lacks_update(run: &MeasuredRun<'_>) -> bool {
    let convergence = &run.facts.whole.convergence;
    // A program has no coverage in any run, and no time without an update.
    !run.facts.protocol.is_opaque
        && convergence.replicated
        && convergence.time == Some(0)
        && share_of_copies(convergence).is_none()
}

/// Whether every live replica should hold this update. An update that a newer one overwrote is not required.
pub fn is_required(update: &UpdateCoverage) -> bool {
    update.owed && !update.gone && (update.lost || !update.superseded)
}

/// The fraction of live replicas that hold an update, averaged over the required updates. An update that was overwritten by an
/// older one counts as having no holders.
fn share_of_copies(convergence: &ConvergenceOutcome) -> Option<f64> {
    let required = || convergence.updates.iter().filter(|update| is_required(update));
    let copies_held: u64 = required().map(|update| if update.lost { 0 } else { u64::from(update.holders) }).sum();
    let copies_required = required().count() as u64 * u64::from(convergence.live);
    (copies_required > 0).then(|| copies_held as f64 / copies_required as f64)
}
