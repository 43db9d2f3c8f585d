//! Computes the common metrics of a run from its outcome. A test ensures that every metric in [`quorate_scenario::metrics`] is computed.

use super::account::MessageAccount;
use super::event_measures::EventMeasures;
use super::headlines::HeadlineRun;
use super::horizons::Outcomes;
use super::service::ServiceTimeline;
use super::sides::Sides;
use super::wanted::WantedMetrics;
use super::window::WindowedRun;
use quorate_engine::OpId;
use quorate_engine::convergence::{ConvergenceOutcome, UpdateCoverage};
use quorate_engine::ledger::MessageCounts;
use quorate_engine::message::MessagePurpose;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_engine::workload::Access;
use quorate_scenario::expect::{MessageFilter, MetricRef, MetricSource};
use quorate_scenario::metrics;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Quantile, Summary, Support};
use std::cell::OnceCell;

/// Computes the wanted metrics, in the order of [`metrics::for_protocol`]. `protocol_metrics` holds the protocol's own values.
pub(super) fn metrics(
    outcomes: Outcomes<'_>,
    setup: &Setup,
    rest_time: Option<Nanos>,
    protocol_metrics: &[(&'static str, f64)],
    wanted: &WantedMetrics,
) -> Vec<(&'static str, Option<f64>)> {
    let plan = outcomes.plan;
    let protocol_metric = |name: &str| protocol_metrics.iter().find(|(metric, _)| *metric == name).map(|(_, value)| *value);
    let at_duration = SharedInputs::new(plan, setup, outcomes.at_duration, rest_time);
    let at_rest = outcomes.at_rest.map(|outcome| SharedInputs::new(plan, setup, outcome, rest_time));
    let first_headline = metrics::COMMON.len() + metrics::leader_metrics(plan.protocol.0).len() + plan.protocol.metrics.len();
    let mut values = Vec::with_capacity(first_headline + metrics::headlines::HEADLINES.len());
    for (index, metric) in metrics::for_protocol(plan.protocol.0).enumerate().filter(|(index, _)| wanted.includes(*index)) {
        let inputs = at_rest.as_ref().filter(|_| outcomes.goes_beyond_duration(metric.name)).unwrap_or(&at_duration);
        let value = if index < first_headline {
            common_metric(metric.name, inputs).unwrap_or_else(|| protocol_metric(metric.name)).filter(|value| !value.is_nan())
        } else {
            inputs.headlines.and_then(|run| run.value(metric.name).number())
        };
        values.push((metric.name, value));
    }
    values
}

/// Computes those of [`metrics::EXTREME_LATENCIES`] that the plan asks for.
pub(super) fn extreme_latencies(outcomes: Outcomes<'_>, setup: &Setup) -> Vec<(&'static str, f64)> {
    let plan = outcomes.plan;
    let window = || WindowedRun::new(plan, setup, outcomes.at_duration);
    let measure = |name: &str| match name {
        "op.latency_min" => answered_operations(outcomes.whole()).map(latency_s).reduce(f64::min),
        "window.latency_min" => window().latencies().min().map(seconds),
        "window.latency_max" => window().latencies().max().map(seconds),
        _ => unreachable!("{name} is no extreme of latencies"),
    };
    let wanted = metrics::EXTREME_LATENCIES.into_iter().filter(|name| plan.slices.iter().any(|slice| *slice.name == **name));
    wanted.filter_map(|name| Some((name, measure(name)?))).collect()
}

/// Intermediate results that several metrics share. The costly ones wait for their first use.
struct SharedInputs<'r> {
    plan: &'r Plan,
    messages: MessageCounts,
    headlines: Option<HeadlineRun<'r>>,
    account: OnceCell<MessageAccount<'r>>,
    /// Availability on the majority and minority sides of partitions.
    sides: OnceCell<Sides>,
    fault_times: OnceCell<Vec<Time>>,
    all_operations: OnceCell<ServiceTimeline>,
    reads: OnceCell<ServiceTimeline>,
    writes: OnceCell<ServiceTimeline>,
    window: WindowedRun<'r>,
    /// The latencies of the window, in seconds.
    window_latencies: OnceCell<Vec<f64>>,
    is_overloaded: OnceCell<bool>,
    rest_time: Option<Nanos>,
    /// Only the final reads of some workloads show which updates a program has.
    measures_updates: bool,
}

impl<'r> SharedInputs<'r> {
    fn new(plan: &'r Plan, setup: &'r Setup, outcome: &'r Outcome, rest_time: Option<Nanos>) -> SharedInputs<'r> {
        let window = WindowedRun::new(plan, setup, outcome);
        SharedInputs {
            plan,
            messages: outcome.ledger.between_replicas(),
            headlines: HeadlineRun::of(outcome),
            account: OnceCell::new(),
            sides: OnceCell::new(),
            fault_times: OnceCell::new(),
            all_operations: OnceCell::new(),
            reads: OnceCell::new(),
            writes: OnceCell::new(),
            window_latencies: OnceCell::new(),
            is_overloaded: OnceCell::new(),
            rest_time,
            measures_updates: match plan.protocol.hides_updates {
                true => do_states_show_updates(&outcome.convergence),
                false => {
                    !plan.protocol.is_opaque
                        || outcome.convergence.replicated && (!plan.has_probes() || outcome.convergence.missing > 0)
                }
            },
            window,
        }
    }
}

/// Whether equal states alone tell who holds each acknowledged update: a node that accepted it is live, and at most one is in doubt.
fn do_states_show_updates(convergence: &ConvergenceOutcome) -> bool {
    let acknowledged = || convergence.updates.iter().filter(|update| update.acknowledged);
    let doubtful_count = acknowledged().filter(|update| update.holders < convergence.live).count();
    doubtful_count <= 1 && acknowledged().all(|update| update.holders > 0)
}

/// Computes a common or leader metric. Returns `None` for any other name, and `Some(None)` if this run has no value.
fn common_metric(name: &str, inputs: &SharedInputs<'_>) -> Option<Option<f64>> {
    let SharedInputs { plan, messages, window, measures_updates, .. } = inputs;
    let outcome = window.outcome;
    let window_latencies = || inputs.window_latencies.get_or_init(|| window.latencies().map(seconds).collect());
    let is_overloaded = || *inputs.is_overloaded.get_or_init(|| window.overload().is_some());
    let account = || inputs.account.get_or_init(|| MessageAccount::of(outcome));
    let sides = || inputs.sides.get_or_init(|| Sides::totals(plan.nodes, outcome));
    let faults = || inputs.fault_times.get_or_init(|| fault_times(outcome));
    let service_of = |access| ServiceTimeline::new(window.setup, operations(plan, outcome, access), outcome.end());
    let all =
        || inputs.all_operations.get_or_init(|| ServiceTimeline::new(window.setup, outcome.operations.iter(), outcome.end()));
    let reads = || inputs.reads.get_or_init(|| service_of(Access::Read));
    let writes = || inputs.writes.get_or_init(|| service_of(Access::Write));
    let headlines = inputs.headlines;
    let convergence = &outcome.convergence;
    // Without replicated state, convergence is undefined.
    let replicated = convergence.replicated.then_some(convergence);
    let count = |count: u64| Some(count as f64);
    Some(match name {
        "convergence.time" => replicated.and_then(|convergence| convergence.time).map(seconds),
        "convergence.after_heal" => replicated.and_then(|convergence| convergence.after_heal).map(seconds),
        "convergence.rounds" => replicated.and_then(|convergence| convergence.rounds).and_then(count),
        "convergence.coverage" => coverage(convergence),
        "messages.total" => count(messages.sent),
        "messages.delivered" => count(messages.delivered),
        "messages.dropped" => count(messages.lost()),
        "messages.duplicated" => count(messages.duplicated),
        "messages.client" => {
            let client_kinds = outcome.ledger.by_kind().filter(|(kind, _)| kind.role == MessagePurpose::Client);
            count(client_kinds.map(|(_, messages)| messages.sent).sum())
        }
        "messages.relayed" => count(outcome.ledger.relayed),
        "messages.own" => count(account().own),
        "messages.idle" => count(account().idle),
        "messages.after_loss" => count(account().retries.after_loss),
        "messages.needless" => count(account().retries.needless()),
        "messages.vs_formula" => account().over_closed_form(),
        "messages.per_op" => per_operation(messages.sent, outcome),
        "messages.to_convergence" => outcome.messages_to_convergence.and_then(count),
        "messages.per_node_max" => count(u64::from(outcome.busiest.1.sent) + u64::from(outcome.busiest.1.received)),
        "bytes.total" => count(messages.bytes),
        "bytes.per_op" => per_operation(messages.bytes, outcome),
        "reads.messages" => headlines.and_then(|run| run.cost_of_read(|amount| amount.messages)),
        "reads.bytes" => headlines.and_then(|run| run.cost_of_read(|amount| amount.bytes)),
        "reads.syncs" => {
            headlines.filter(HeadlineRun::sees_forced_writes).and_then(|run| run.cost_of_read(|amount| amount.syncs))
        }
        "other.messages" => headlines.map(|run| run.other_traffic(|amount| amount.messages)),
        "other.bytes" => headlines.map(|run| run.other_traffic(|amount| amount.bytes)),
        "other.syncs" => headlines.map(|run| run.outside_costs().syncs as f64),
        "transport.resent_bytes" => outcome.ledger.transport.and_then(|tcp| count(tcp.resent_bytes)),
        "transport.timeouts" => outcome.ledger.transport.and_then(|tcp| count(tcp.timeouts)),
        "transport.handshakes" => outcome.ledger.transport.and_then(|tcp| count(tcp.handshakes)),
        "transport.resets" => outcome.ledger.transport.and_then(|tcp| count(tcp.resets)),
        "transport.cancelled_bytes" => outcome.ledger.transport.and_then(|tcp| count(tcp.cancelled_bytes)),
        "links.wait_mean" => Some(outcome.link_waits.mean_s().unwrap_or(0.0)),
        "links.wait_max" => Some(seconds(outcome.link_waits.longest)),
        "links.utilisation" => window.utilisation(&outcome.link_load),
        "hosts.utilisation" => window.utilisation(window.host_load()),
        "hosts.wait_mean" => Some(outcome.host_waits.mean_s().unwrap_or(0.0)),
        "hosts.wait_max" => Some(seconds(outcome.host_waits.longest)),
        "hosts.overrun" => count(u64::from(outcome.overflows)),
        "hosts.busy_max" => {
            let busy = outcome.busiest_host.map_or(0, |(_, busy)| busy);
            Some(busy as f64 / outcome.ended.0.max(1) as f64)
        }
        "disk.forced_writes" => count(outcome.ledger.forced_writes),
        "disk.wait_mean" => Some(outcome.disk_waits.mean_s().unwrap_or(0.0)),
        "disk.wait_max" => Some(seconds(outcome.disk_waits.longest)),
        "disk.records" => count(outcome.disks.records),
        "disk.bytes" => count(outcome.disks.bytes),
        "disk.refused" => count(outcome.disks.refused),
        "disk.records_lost" => count(outcome.disks.records_lost),
        "disk.torn_found" => count(outcome.disks.torn),
        "disk.corrupt_found" => count(outcome.disks.corrupt),
        "op.latency" => mean_of(answered_operations(outcome).map(latency_s)),
        "op.latency_p50" => latency_quantile(outcome, Quantile::P50),
        "op.latency_p99" => latency_quantile(outcome, Quantile::P99),
        "op.latency_max" => answered_operations(outcome).map(latency_s).reduce(f64::max),
        "op.delays" => mean_of(message_delays(plan, outcome).map(f64::from)),
        "ops.ok" => count(count_with_status(outcome, OperationStatus::Ok)),
        "ops.refused" => count(count_with_status(outcome, OperationStatus::Refused)),
        "ops.unknown" => count(count_with_status(outcome, OperationStatus::Unknown)),
        "ops.retries" => count(outcome.operations.iter().map(|operation| u64::from(operation.retries())).sum()),
        "ops.redirects" => count(outcome.operations.iter().map(|operation| u64::from(operation.redirects)).sum()),
        "ops.throughput" => {
            (outcome.ended.0 > 0).then(|| count_with_status(outcome, OperationStatus::Ok) as f64 / outcome.ended.seconds())
        }
        "ops.goodput" => window.goodput(is_overloaded()),
        "ops.offered" => window.offered_rate(),
        "ops.unanswered" => {
            let unanswered = window.unanswered_count();
            let requested = unanswered + window_latencies().len();
            (requested > 0).then(|| unanswered as f64 / requested as f64)
        }
        "ops.overloaded" => count(u64::from(is_overloaded())),
        "window.answered" => count(window_latencies().len() as u64),
        "window.unknown" => count(window.unanswered_count() as u64),
        "window.latency" => (!window_latencies().is_empty()).then(|| quorate_scenario::statistics::mean(window_latencies())),
        "window.latency_p50" => quantile_of(window_latencies().clone(), Quantile::P50),
        "window.latency_p90" => quantile_of(window_latencies().clone(), Quantile::P90),
        "window.latency_p99" => quantile_of(window_latencies().clone(), Quantile::P99),
        "availability" => success_share(outcome.operations.iter()),
        "reads.availability" => success_share(operations(plan, outcome, Access::Read)),
        "writes.availability" => success_share(operations(plan, outcome, Access::Write)),
        "availability.longest_gap" => all().longest_gap().map(seconds),
        "reads.longest_gap" => reads().longest_gap().map(seconds),
        "writes.longest_gap" => writes().longest_gap().map(seconds),
        "availability.recovery" => all().recovery(faults()).map(seconds),
        "reads.recovery" => reads().recovery(faults()).map(seconds),
        "writes.recovery" => writes().recovery(faults()).map(seconds),
        "availability.after_heal" => convergence.last_heal.and_then(|heal| all().time_to_next_success(heal)).map(seconds),
        "availability.majority" => sides().majority.availability(),
        "availability.minority" => sides().minority.availability(),
        "leader.longest_gap" => Some(seconds(outcome.leaderless.longest)),
        "leader.total_gap" => Some(seconds(outcome.leaderless.total)),
        "leader.changes" => count(outcome.takeover_count),
        "leader.recovery" => outcome.leaderless.recovery.map(seconds),
        "rest.time" => inputs.rest_time.map(seconds),
        "events.total" => count(outcome.events),
        "updates.lost" if convergence.missing == 0 && has_reused_update_id(outcome) => None,
        "updates.lost" if convergence.replicated && has_unreported_updates(plan, outcome) => None,
        "updates.lost" => count(u64::from(convergence.missing)).filter(|_| *measures_updates),
        _ => return None,
    })
}

/// Whether updates were acknowledged although no replica reported that it accepted one. Their loss would not show.
pub(crate) fn has_unreported_updates(plan: &Plan, outcome: &Outcome) -> bool {
    let mut writes = operations(plan, outcome, Access::Write);
    !plan.protocol.is_opaque && outcome.convergence.updates.is_empty() && writes.any(|write| write.status == OperationStatus::Ok)
}

/// The loss of an update whose id another has does not show.
fn has_reused_update_id(outcome: &Outcome) -> bool {
    outcome.violations.iter().any(|violation| violation.broken.property == UNIQUE_UPDATES)
}

/// `None` if no operation was requested.
fn success_share<'a>(operations: impl Iterator<Item = &'a OperationOutcome>) -> Option<f64> {
    let (mut requested, mut successful) = (0_u64, 0_u64);
    for operation in operations.filter(|operation| operation.invoked().is_some()) {
        requested += 1;
        successful += u64::from(operation.status == OperationStatus::Ok && operation.completed().is_some());
    }
    (requested > 0).then(|| successful as f64 / requested as f64)
}

/// Computes an entry of [`Plan::slices`]. `metrics` holds the other metrics of the run.
pub(super) fn slice(
    outcomes: Outcomes<'_>,
    metrics: &[(&'static str, Option<f64>)],
    protocol_metrics: &[(&'static str, f64)],
    events: &EventMeasures<'_>,
    slice: &MetricRef,
) -> Option<f64> {
    let outcome = outcomes.at_duration;
    slice.derive(outcome.end().seconds(), || match slice.of {
        MetricSource::Metric(name) => match metrics.iter().find(|(metric, _)| *metric == name) {
            Some((_, value)) => *value,
            None => protocol_metrics.iter().find(|(metric, _)| *metric == name).map(|(_, value)| *value),
        },
        MetricSource::Events(call) => events.value(call.text, outcomes)?.ok(),
        MetricSource::Messages(ref filter) => message_count(outcome, filter),
        MetricSource::Check(_) | MetricSource::Derived(_) => None,
    })
}

/// Computes a filtered message count, such as `messages(kind = append)`.
fn message_count(outcome: &Outcome, filter: &MessageFilter) -> Option<f64> {
    let (kinds, retries) = (outcome.ledger.by_kind().enumerate(), &outcome.retries);
    let amount = kinds.map(|(index, (kind, all))| filter.amount(&kind, all.sent, all.bytes, retries.of_kind(index))).sum();
    if filter.per_op { per_operation(amount, outcome) } else { Some(amount as f64) }
}

/// Whether every live replica should hold this update. An update that a newer one overwrote is not required.
pub(crate) fn is_required(update: &UpdateCoverage) -> bool {
    update.owed && !update.gone && (update.lost || !update.superseded)
}

/// The fraction of live replicas that hold an update, averaged over the required updates. An update that was overwritten by an
/// older one counts as having no holders.
pub(super) fn coverage(convergence: &ConvergenceOutcome) -> Option<f64> {
    let required: Vec<_> = convergence.updates.iter().filter(|update| is_required(update)).collect();
    let copies_held: u64 = required.iter().map(|update| if update.lost { 0 } else { u64::from(update.holders) }).sum();
    let copies_required = required.len() as u64 * u64::from(convergence.live);
    (copies_required > 0).then(|| copies_held as f64 / copies_required as f64)
}

pub(crate) fn count_with_status(outcome: &Outcome, status: OperationStatus) -> u64 {
    outcome.operations.iter().filter(|operation| operation.status == status).count() as u64
}

/// Returns the times at which faults began or ended, in ascending order. Ends count because they can disrupt service too: a
/// restarted server may force the leader to step down.
pub(super) fn fault_times(outcome: &Outcome) -> Vec<Time> {
    let effective = outcome.strikes.iter().filter(|record| record.touched > 0);
    let mut times: Vec<Time> = effective.flat_map(|record| &record.instants).map(|(at, _)| *at).collect();
    times.sort_unstable();
    times
}

/// Operations whose client received a response, including refusals.
pub fn answered_operations(outcome: &Outcome) -> impl Iterator<Item = &OperationOutcome> {
    outcome.operations.iter().filter(|operation| is_answered(operation))
}

/// Summarises the latencies of the answered operations, in seconds.
pub(crate) fn summarise_latencies(outcome: &Outcome) -> Option<Summary> {
    Summary::of(&answered_operations(outcome).map(latency_s).collect::<Vec<_>>(), Support::NonNegative)
}

/// Seconds from request to response.
fn latency_s(operation: &OperationOutcome) -> f64 {
    match (operation.invoked(), operation.completed()) {
        (Some(invoked), Some(completed)) => seconds(completed.since(invoked)),
        _ => f64::NAN,
    }
}

/// The amount per answered operation; `None` if none was answered.
fn per_operation(amount: u64, outcome: &Outcome) -> Option<f64> {
    let answered = answered_operations(outcome).count();
    (answered > 0).then(|| amount as f64 / answered as f64)
}

/// A quantile of the latencies in seconds, by nearest rank like all quantiles. `None` if no operation was answered.
fn latency_quantile(outcome: &Outcome, quantile: Quantile) -> Option<f64> {
    quantile_of(answered_operations(outcome).map(latency_s).collect(), quantile)
}

fn quantile_of(mut latencies: Vec<f64>, quantile: Quantile) -> Option<f64> {
    let rank = quantile.rank(latencies.len() as u64);
    let index = usize::try_from(rank).ok()?.checked_sub(1)?;
    Some(*latencies.select_nth_unstable_by(index, f64::total_cmp).1)
}

fn mean_of(values: impl Iterator<Item = f64>) -> Option<f64> {
    let values: Vec<f64> = values.collect();
    (!values.is_empty()).then(|| quorate_scenario::statistics::mean(&values))
}

/// The message delays of each answered operation.
pub(crate) fn message_delays<'a>(plan: &Plan, outcome: &'a Outcome) -> impl Iterator<Item = u16> + use<'a> {
    let has_chains = !plan.protocol.updates_wait_for_timer;
    let answered = (0..).zip(&outcome.operations).filter(move |(_, operation)| has_chains && is_answered(operation));
    answered.map(|(id, _)| outcome.delays_of(OpId(id)))
}

fn is_answered(operation: &OperationOutcome) -> bool {
    matches!(operation.status, OperationStatus::Ok | OperationStatus::Refused)
}

/// Returns either the reads or the writes of a run, as selected by `access`.
pub fn operations<'a>(plan: &'a Plan, outcome: &'a Outcome, access: Access) -> impl Iterator<Item = &'a OperationOutcome> {
    accesses(plan, outcome).zip(&outcome.operations).filter(move |(own, _)| *own == access).map(|(_, operation)| operation)
}

/// The access of each operation of the run.
pub(super) fn accesses<'a>(plan: &'a Plan, outcome: &'a Outcome) -> impl Iterator<Item = Access> {
    // `outcome.operations` lists the planned operations first, then those generated during the run.
    plan.workload.iter().map(|entry| entry.ask.access()).chain(outcome.accesses.iter().copied())
}

#[cfg(test)]
mod tests {
    use quorate_scenario::metrics::{COMMON, LEADERS};

    #[test]
    fn every_common_metric_is_measured() {
        let source = include_str!("measure.rs");
        for metric in COMMON.iter().chain(LEADERS) {
            let is_measured = source.contains(&format!("\"{}\" =>", metric.name));
            assert!(is_measured, "{} is in the list of metrics but is not measured", metric.name);
        }
    }
}
