//! Finds the options that made work wait: a pipeline, a window, a backoff, or an adaptive timeout.

use super::options::{TunedOptions, list_waits};
use super::{Diagnosis, Symptom, has_faults};
use crate::numbers::{count_with_noun, format_nanos};
use crate::run::RunReport;
use quorate_engine::Nanos;
use quorate_engine::internal::{Stall, stalls};
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_harness::options::Tuning;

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

fn longest_stall(outcome: &Outcome) -> Option<(&'static str, Stall)> {
    let (option, stall) = stalls(outcome).by_option.iter().max_by_key(|(_, stall)| stall.total_ns)?;
    is_notable(*stall, outcome).then_some((*option, *stall))
}

fn format_mean(total_ns: u128, count: u64) -> String {
    format_nanos((total_ns / u128::from(count.max(1))) as Nanos)
}

/// A cheap test that spares most runs their diagnosis.
pub(super) fn has_notable_stall(outcome: &Outcome) -> bool {
    longest_stall(outcome).is_some() || is_notable(stalls(outcome).stretched, outcome)
}

/// A pipeline also fills behind another bottleneck, or during an outage, and is then no cause.
pub(super) fn limiting_option(run: &RunReport<'_>, options: &TunedOptions<'_>, has_bottleneck: bool) -> Option<Diagnosis> {
    let (option, stall) = longest_stall(&run.outcome)?;
    let clients = ClientTime::of(&run.outcome);
    let may_be_outage = has_faults(&run.outcome) && 2 * stall.count < clients.operation_count;
    if options.is_of_kind(option, Tuning::InFlightLimit) && (has_bottleneck || may_be_outage) {
        return None;
    }
    let (key, words) = options.describe(option)?;
    let mut text =
        format!("{words} made requests wait for {} per operation", format_mean(stall.total_ns, clients.operation_count));
    // A request may go on waiting after its client has an answer, or has given up.
    if stall.total_ns <= clients.total_ns {
        text += &format!(", {} % of the clients' time", (100 * stall.total_ns + clients.total_ns / 2) / clients.total_ns);
    }
    Some(Diagnosis::new(Symptom::LimitingOption, text, vec![key]))
}

pub(super) fn overridden_timeout(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    let stall = Some(stalls(&run.outcome).stretched).filter(|stall| is_notable(*stall, &run.outcome))?;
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
