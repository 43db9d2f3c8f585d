//! Measures `ops.goodput`: successful operations per second while clients are active.
//!
//! Counting the responses that arrive while clients send would miss one latency's worth of them. Counting all responses would
//! credit the hosts with a backlog that they served afterwards. So every success counts, and a period lasts as long as its clients
//! sent or as long as the service took, whichever is longer.

use super::answered::population_index;
use crate::plan::Plan;
use quorate_engine::outcome::{OperationStatus, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_engine::workload::LoadModel;

/// The latency without a backlog is taken from the first hundredth of a period's successes, but from at most this many.
const FIRST_SUCCESSES_MAX: usize = 20;

/// The request time and the response time of a successful operation.
type Success = (Time, Time);

/// Returns `None` if clients were never active.
pub(super) fn goodput(plan: &Plan, setup: &Setup, outcome: &Outcome) -> Option<f64> {
    let successful = outcome.operations.iter().filter(|operation| operation.status == OperationStatus::Ok);
    let mut successes: Vec<Success> = successful.filter_map(|operation| operation.invoked().zip(operation.completed())).collect();
    successes.sort_unstable();
    let mut remaining = &successes[..];
    let mut active_s = 0.0;
    for (from, to) in active_periods(plan, setup, outcome) {
        let (within, later) = remaining.split_at(remaining.partition_point(|(requested, _)| *requested <= to));
        active_s += length_s(from, to, within, Time(setup.duration));
        remaining = later;
    }
    (active_s > 0.0).then(|| successes.len() as f64 / active_s)
}

/// The disjoint periods in which a population or an entry of planned operations was sending, in ascending order. They contain
/// every request.
fn active_periods(plan: &Plan, setup: &Setup, outcome: &Outcome) -> Vec<(Time, Time)> {
    let mut last_requests = vec![None; setup.populations.len()];
    for operation in &outcome.operations {
        if let Some(index) = population_index(setup, operation.client) {
            last_requests[index] = last_requests[index].max(operation.invoked());
        }
    }
    let populations = setup.populations.iter().zip(last_requests).filter_map(|(population, last_request)| {
        match (&population.load_model, population.operations) {
            (LoadModel::Listed { operations }, _) => Some((operations.first()?.at, last_request?)),
            (_, Some(_)) => Some((population.from, last_request?)),
            (_, None) => last_request.map(|_| (population.from, population.until.min(Time(setup.duration)))),
        }
    });
    let entries =
        plan.asks.iter().map(|entry| (entry.at, Time(entry.at.0 + u64::from(entry.count - 1) * entry.every.unwrap_or(0))));
    let session = plan.trace.as_ref().and_then(|_| Some((plan.workload.first()?.at, plan.workload.last()?.at)));
    let mut periods: Vec<(Time, Time)> = populations.chain(entries).chain(session).collect();
    periods.sort_unstable();
    periods.dedup_by(|later, earlier| {
        let overlaps = later.0 <= earlier.1;
        if overlaps {
            earlier.1 = earlier.1.max(later.1);
        }
        overlaps
    });
    periods
}

/// The time to which the successes of one period are attributed, in seconds. `successes` are in order of request.
fn length_s(from: Time, to: Time, successes: &[Success], run_end: Time) -> f64 {
    let latency = |(requested, answered): &Success| answered.since(*requested);
    let hundredth = successes.len() / 100;
    let first = &successes[..hundredth.min(FIRST_SUCCESSES_MAX)];

    // A request within one latency of the end of the run could not succeed. The lower of the two estimates is unaffected both by a
    // backlog and by an outage at the start.
    let mean_latency = |successes: &[Success]| {
        (successes.iter().map(|success| u128::from(latency(success))).sum::<u128>() / successes.len().max(1) as u128) as Nanos
    };
    let last_useful_request = Time(run_end.0.saturating_sub(mean_latency(first).min(mean_latency(successes))));
    let sending_s = seconds(to.min(last_useful_request).since(from));

    // The pace of the service, without the first responses, which show the latency, and the last hundredth, which may be stragglers.
    let mut responses: Vec<Time> = successes.iter().map(|(_, answered)| *answered).collect();
    let Some(last_index) = (successes.len() - hundredth).checked_sub(1) else { return sending_s };
    let last_response = *responses.select_nth_unstable(last_index).1;
    let paced_ns = last_response.since(first.iter().map(|(_, answered)| *answered).max().unwrap_or(from));
    sending_s.max(seconds(paced_ns) * successes.len() as f64 / (last_index + 1 - first.len()) as f64)
}
