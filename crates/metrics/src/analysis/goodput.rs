//! Measures `ops.goodput`: successful operations per second of the measurement window.
//!
//! After a warm-up, and under overload, goodput counts the successes that arrive within the window. Without a warm-up the window
//! opens on an idle system, so that count would lack one latency's worth of successes. Then each success counts with its request,
//! and a period lasts as long as its clients sent or as long as the service took, whichever is longer.

use super::window::WindowedRun;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_engine::workload::LoadModel;

/// The latency without a backlog is taken from the first hundredth of a period's successes, but from at most this many.
const FIRST_SUCCESSES_MAX: usize = 20;

/// The request time and the response time of a successful operation.
type Success = (Time, Time);

/// Returns `None` if the window is empty.
pub(super) fn goodput(run: &WindowedRun<'_>, is_overloaded: bool) -> Option<f64> {
    let successful = run.outcome.operations.iter().filter(|operation| operation.status == OperationStatus::Ok);
    let successes = successful.filter_map(|operation| operation.invoked().zip(operation.completed()));
    let arrival_rate = run.rate_of(successes.clone().map(|(_, answered)| answered))?;
    if is_overloaded || run.window.opens > Time::ZERO {
        return Some(arrival_rate);
    }
    let mut successes: Vec<Success> = successes.filter(|(requested, _)| run.contains(*requested)).collect();
    successes.sort_unstable();
    let mut remaining = &successes[..];
    let mut active_s = 0.0;
    for &(from, to) in &run.periods {
        let (within, later) = remaining.split_at(remaining.partition_point(|(requested, _)| *requested <= to));
        active_s += length_s(from, to, within, Time(run.setup.duration));
        remaining = later;
    }
    // A closed loop can keep a backlog that never grows. By the utilisation law, the bottleneck can serve no more than this.
    let has_closed_loop = run.setup.populations.iter().any(|clients| matches!(clients.load_model, LoadModel::Closed { .. }));
    let bottleneck = run.bottleneck().filter(|(_, utilisation)| has_closed_loop && *utilisation >= 0.5);
    let capacity = bottleneck.map_or(f64::INFINITY, |(_, utilisation)| arrival_rate / utilisation);
    Some(if active_s > 0.0 { capacity.min(successes.len() as f64 / active_s) } else { arrival_rate })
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
