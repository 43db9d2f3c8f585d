//! Finds the options that made work wait: a pipeline, a window, a backoff, or an adaptive timeout.

use super::options::{TunedOptions, list_waits};
use super::{Diagnosis, Symptom, has_faults};
use crate::run::RunReport;
use quorate_engine::Nanos;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::stalls::Stall;
use quorate_engine::time::seconds;
use quorate_harness::options::Tuning;
use quorate_scenario::expect::RunResults;
use quorate_scenario::numbers::{count_with_noun, format_nanos};

/// Waits count from this share of the time that all operations took.
const NOTABLE_PERCENT: u128 = 10;

struct ClientTime {
    operation_count: u64,
    total_ns: u128,
}

impl ClientTime {
    fn of(outcome: &Outcome) -> ClientTime {
        let length = |operation: &OperationOutcome| Some(operation.ended().unwrap_or(outcome.end()).since(operation.invoked()?));
        let lengths = || outcome.operations.iter().filter_map(length);
        ClientTime { operation_count: lengths().count() as u64, total_ns: lengths().map(u128::from).sum() }
    }
}

fn is_notable(stall: Stall, outcome: &Outcome) -> bool {
    stall.total_ns > 0 && 100 * stall.total_ns >= NOTABLE_PERCENT * ClientTime::of(outcome).total_ns
}

fn may_be_outage(stall: Stall, outcome: &Outcome) -> bool {
    has_faults(outcome) && 2 * stall.count < ClientTime::of(outcome).operation_count
}

/// Whether the waits decide over a tenth of the latency of the slowest percent.
fn is_notable_in_tail(stall: Stall, run: &RunReport<'_>) -> bool {
    let is_common = 100 * stall.count >= (run.outcome.operations.len() as u64).max(1);
    let mean_wait = || seconds((stall.total_ns / u128::from(stall.count)) as Nanos);
    is_common && run.metric("op.latency_p99").is_some_and(|p99| 100.0 * mean_wait() > NOTABLE_PERCENT as f64 * p99)
}

fn longest_stall(run: &RunReport<'_>) -> Option<(&'static str, Stall, Symptom)> {
    let (&option, &stall) = run.outcome.observations.stalls.by_option.iter().max_by_key(|(_, stall)| stall.total_ns)?;
    if is_notable(stall, &run.outcome) || run.outcome.bounding_option.is_some_and(|(bounding, _)| bounding == option) {
        return Some((option, stall, Symptom::LimitingOption));
    }
    (!has_faults(&run.outcome) && is_notable_in_tail(stall, run)).then_some((option, stall, Symptom::LimitedTail))
}

fn format_mean(total_ns: u128, count: u64) -> String {
    format_nanos((total_ns / u128::from(count.max(1))) as Nanos)
}

/// A cheap test that spares most runs their diagnosis.
pub(super) fn may_be_limited(run: &RunReport<'_>) -> bool {
    longest_stall(run).is_some() || is_notable(run.outcome.observations.stalls.stretched, &run.outcome)
}

/// A pipeline also fills behind another bottleneck, or during an outage, and is then no cause.
pub(super) fn limiting_option(run: &RunReport<'_>, options: &TunedOptions<'_>, has_bottleneck: bool) -> Option<Diagnosis> {
    let (option, stall, symptom) = longest_stall(run)?;
    let clients = ClientTime::of(&run.outcome);
    if options.is_of_kind(option, Tuning::InFlightLimit) && (has_bottleneck || may_be_outage(stall, &run.outcome)) {
        return None;
    }
    let (key, words) = options.describe(option)?;
    if symptom == Symptom::LimitedTail {
        let (waits, mean) = (count_with_noun(stall.count, "request"), format_mean(stall.total_ns, stall.count));
        return Some(Diagnosis::new(symptom, format!("{words} made {waits} wait for {mean} on average"), vec![key]));
    }
    if let Some((_, effect)) = run.outcome.bounding_option.filter(|_| !is_notable(stall, &run.outcome)) {
        return Some(Diagnosis::new(symptom, format!("{words} {effect}"), vec![key]));
    }
    let mut text =
        format!("{words} made requests wait for {} per operation", format_mean(stall.total_ns, clients.operation_count));
    // A request may go on waiting after its client has an answer, or has given up.
    if stall.total_ns <= clients.total_ns {
        text += &format!(", {} % of the clients' time", (100 * stall.total_ns + clients.total_ns / 2) / clients.total_ns);
    }
    Some(Diagnosis::new(Symptom::LimitingOption, text, vec![key]))
}

pub(super) fn overridden_timeout(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    let stall = run.outcome.observations.stalls.stretched;
    if !is_notable(stall, &run.outcome) || may_be_outage(stall, &run.outcome) {
        return None;
    }
    let mean = (stall.total_ns / u128::from(stall.count)) as Nanos;
    let mut waits = options.waits_below(Tuning::ResendInterval, mean);
    waits.retain(|(path, _)| options.is_changed(path));
    let flag = options.in_effect(Tuning::AdaptiveResend).0.pop().filter(|_| !waits.is_empty())?;
    let text = format!(
        "adaptive-resend overrode {}: {} waited for {} on average; for a fixed timeout, set {flag}=false",
        list_waits(&waits),
        count_with_noun(stall.count, "repeat"),
        format_nanos(mean)
    );
    Some(Diagnosis::new(Symptom::OverriddenTimeout, text, [options.keys(&waits), vec![flag]].concat()))
}
