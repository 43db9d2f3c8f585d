//! Serializes the report of a single run as JSON.

use super::monitoring::monitoring_json;
use super::{SCHEMA, into_map, metrics_json};
use crate::report::access::summarise_latencies;
use crate::report::access::{self, OperationCounts};
use crate::report::diagnoses::account_json;
use crate::report::fault_totals::{FaultResult, FaultTotals, totals_by_kind};
use crate::report::operations_over_time::OperationsOverTime;
use crate::run::{Diagnosis, RunReport};
use quorate_engine::collections::CompactSort;
use quorate_engine::convergence::{ConvergenceOutcome, UpdateCoverage};
use quorate_engine::fault::{ScheduledFault, TargetSelector};
use quorate_engine::histogram::{Histogram, WaitTimes};
use quorate_engine::ledger::{Ledger, MessageCounts};
use quorate_engine::link::{DropCause, LinkClass};
use quorate_engine::outcome::{ClockBound, FaultRecord, OperationOutcome, Outcome};
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::judge::Finding;
use quorate_harness::judge::verdict_of;
use quorate_scenario::draw::DrawnValue;
use quorate_scenario::expect::NotApplied;
use quorate_scenario::metrics::analysis::operations::message_delays;
use quorate_scenario::metrics::analysis::sides::{Period, Requests, Side, Sides};
use quorate_scenario::plan::Plan;
use serde_json::{Map, Value, json};

/// The maximum length of the lists of updates, operations and clock bounds. The totals also count the unlisted items.
const LISTED_MAX: usize = 100;

impl RunReport<'_> {
    pub fn to_json(&self) -> Value {
        if let Some(result) = self.as_drawn(|run| run.to_json()) {
            return result;
        }
        let plan = self.plan;
        let outcome = &self.outcome;
        let sides = Sides::of(plan.nodes, self.whole());
        let changes = plan.network.changes.iter().filter(|change| change.at < outcome.ended);
        let changes = changes.map(|change| json!({ "at": change.at.seconds(), "what": change.to_string() }));
        let mut report = json!({
            "schema": SCHEMA,
            "quorate": env!("CARGO_PKG_VERSION"),
            "scenario": plan.to_json(),
            "seed": self.seed,
            "digest": outcome.digest.to_string(),
            "verdict": self.verdict.name(),
            "expectations": plan.expectations.iter().zip(&self.expectations).map(|(it, result)| {
                json!({ "name": it.name, "text": it.text, "verdict": result.status_name(), "observed": result.observed })
            }).collect::<Value>(),
            "checks": self.checks.iter().map(check_json).collect::<Vec<_>>(),
            "judged_checks": self.judged_check_count(),
            "obstacle": outcome.faults().obstacle().map(|obstacle| obstacle.to_string()),
            "metrics": metrics_json(plan, &self.metrics, &self.slices),
            "ledger": ledger_json(outcome),
            "diagnoses": self.diagnoses().iter().map(Diagnosis::to_json).collect::<Vec<_>>(),
            "convergence": convergence_json(&self.whole().convergence, plan.round_length(self.seed)),
            "operations": operations_json(plan, self.whole()),
            "availability": sides.periods.iter().map(period_json).collect::<Vec<_>>(),
            "availability_by_side": { "majority": requests_json(&sides.majority), "minority": requests_json(&sides.minority) },
            "faults": outcome.strikes.iter().map(|fault| fault_json(fault, outcome.ended)).collect::<Vec<_>>(),
            "faults_by_kind": totals_by_kind(&outcome.strikes, outcome.ended).iter().map(kind_totals_json).collect::<Vec<_>>(),
            "overflows": outcome.overflows,
            "byzantine": outcome.faulty.iter().map(|node| node.0).collect::<Vec<_>>(),
            "clock_bounds": clock_bounds_json(&outcome.clock_bounds),
            "changes": changes.collect::<Vec<_>>(),
            "evidence": self.evidence,
            "ended": { "at": self.ending().at.seconds(), "because": self.ending().cause(), "events": outcome.events },
            "verified": { "digests": self.whole().verified, "wrong": self.whole().mismatches.len() },
        });
        if !plan.drawn_values.is_empty() {
            let to_json = |drawn: &DrawnValue| json!({ "key": drawn.key, "value": drawn.value, "instead_of": drawn.instead_of });
            report["drawn"] = plan.drawn_values.iter().map(to_json).collect();
        }
        if let Some(monitoring) = monitoring_json(self.sampled()) {
            report["monitoring"] = monitoring;
        }
        NotApplied::add_to_json(&plan.not_applied(), &mut report);
        self.part_tables().add_to_json(&mut report);
        if let Some(difference) = &self.whole().state_difference {
            report["state_difference"] = difference.as_str().into();
        }
        report["workload"] = crate::report::workload::workload_json(plan).into();
        crate::report::data_files::add_to_json(plan, &mut report);
        crate::stored::declarations::add_to_report(plan, &mut report);
        self.row().notes.add_to_json(&mut report);
        report
    }
}

fn check_json(finding: &Finding) -> Value {
    let verdict = verdict_of(finding);
    json!({
        "name": finding.check,
        "verdict": verdict.name(),
        "evidence": verdict.evidence(),
        "status": finding.status.name(),
        "reason": finding.reason,
        "cases": finding.cases,
        "nodes": finding.nodes.iter().map(|node| node.0).collect::<Vec<_>>(),
        "operations": finding.operations.iter().map(|operation| operation.0).collect::<Vec<_>>(),
        "times": finding.times.iter().map(|time| time.seconds()).collect::<Vec<_>>(),
    })
}

/// Serializes the run's costs: the ledger (counts of messages, bytes and forced writes), queueing times and disk activity.
fn ledger_json(outcome: &Outcome) -> Value {
    let (ledger, disks) = (&outcome.ledger, &outcome.disks);
    let (node, busiest) = &outcome.busiest;
    json!({
        "between_replicas": Value::Object(message_counts_json(&ledger.between_replicas())),
        "account": account_json(outcome),
        "kinds": kinds_json(outcome),
        "forced_writes": ledger.forced_writes,
        "depth_max": ledger.depth_max,
        "relayed": ledger.relayed,
        "links": links_json(ledger),
        "delays": histogram_json(&ledger.delays()),
        "busiest": { "node": node.0, "sent": busiest.sent, "received": busiest.received, "bytes": busiest.bytes },
        "waits": {
            "links": waits_json(&outcome.link_waits),
            "hosts": waits_json(&outcome.host_waits),
            "disks": waits_json(&outcome.disk_waits),
        },
        "disks": {
            "records": disks.records,
            "bytes": disks.bytes,
            "refused": disks.refused,
            "records_lost": disks.records_lost,
            "writes_cut": disks.writes_cut,
            "bits_flipped": disks.bits_flipped,
            "torn_found": disks.torn,
            "corrupt_found": disks.corrupt,
            "wiped": disks.wiped,
        },
        "busiest_host": outcome.busiest_host.map(|(node, busy)| json!({ "node": node.0, "busy": seconds(busy) })),
    })
}

fn histogram_json(delays: &Histogram) -> Value {
    let quantile = |q| delays.quantile(q).map(seconds);
    json!({ "count": delays.count(), "p50": quantile(0.5), "p90": quantile(0.9), "p99": quantile(0.99), "max": quantile(1.0) })
}

fn waits_json(waits: &WaitTimes) -> Value {
    let quantile = |q| waits.spread.quantile(q).map(seconds);
    json!({
        "count": waits.spread.count(),
        "mean": waits.mean_s(),
        "p50": quantile(0.5),
        "p99": quantile(0.99),
        "max": seconds(waits.longest),
    })
}

/// Counts messages per link class between replicas (within a region, between regions, …), omitting unused classes.
fn links_json(ledger: &Ledger) -> Value {
    let used_classes = ledger.classes().filter(|class| class.joins_replicas() && ledger.over(*class) != MessageCounts::default());
    let link_class_json = |class| {
        let mut entry = message_counts_json(&ledger.over(class));
        entry.insert("delays".into(), histogram_json(ledger.delays_over(class)));
        (ledger.name(class).to_string(), Value::Object(entry))
    };
    Value::Object(used_classes.map(link_class_json).collect())
}

fn kinds_json(outcome: &Outcome) -> Vec<Value> {
    let ledger = &outcome.ledger;
    let link_class_entry = |(class, counts): (LinkClass, &MessageCounts)| {
        let is_used = *counts != MessageCounts::default();
        is_used.then(|| (ledger.name(class).to_string(), Value::Object(message_counts_json(counts))))
    };
    let kind_json = |(index, (message_kind, total)): (usize, (quorate_engine::MessageKind, MessageCounts))| {
        let mut entry = into_map(json!({ "name": message_kind.name, "role": message_kind.role.name() }));
        entry.extend(message_counts_json(&total));
        let retries = outcome.retries.of_kind(index);
        entry.insert("retries".into(), json!({ "after_loss": retries.after_loss, "needless": retries.needless() }));
        entry.insert("links".into(), Value::Object(ledger.of(index).filter_map(link_class_entry).collect()));
        entry.into()
    };
    ledger.by_kind().enumerate().map(kind_json).collect()
}

fn message_counts_json(counts: &MessageCounts) -> Map<String, Value> {
    let dropped: Map<String, Value> =
        DropCause::ALL.iter().zip(counts.dropped).map(|(cause, count)| (cause.name().to_string(), count.into())).collect();
    into_map(json!({
        "sent": counts.sent,
        "delivered": counts.delivered,
        "duplicated": counts.duplicated,
        "dropped": dropped,
        "bytes": counts.bytes,
    }))
}

fn convergence_json(convergence: &ConvergenceOutcome, round_length: Nanos) -> Value {
    json!({
        "replicated": convergence.replicated,
        "converged": convergence.since.is_some(),
        "since": convergence.since.map(Time::seconds),
        "last_update": convergence.last_update.map(Time::seconds),
        "time": convergence.time.map(seconds),
        "after_heal": convergence.after_heal.map(seconds),
        "rounds": convergence.rounds,
        "round": seconds(round_length),
        "live": convergence.live,
        "states": convergence.states,
        "unacknowledged": convergence.unacknowledged,
        "missing": convergence.missing,
        "lost": convergence.lost,
        "gone": convergence.gone,
        "updates": convergence.updates.len(),
        "coverage": convergence.updates.iter().take(LISTED_MAX).map(coverage_json).collect::<Vec<_>>(),
    })
}

fn coverage_json(update: &UpdateCoverage) -> Value {
    json!({
        "update": update.update.to_string(),
        "operation": update.operation.0,
        "at": update.at.seconds(),
        "acknowledged": update.acknowledged,
        "superseded": update.superseded,
        "lost": update.lost,
        "holders": update.holders,
        "by_round": update.by_round,
    })
}

fn operations_json(plan: &Plan, outcome: &Outcome) -> Value {
    let sum = |field: fn(&OperationOutcome) -> u64| outcome.operations.iter().map(field).sum::<u64>();
    let delays_max = message_delays(plan.protocol.0, outcome).max();
    let mut entry = into_map(operation_counts_json(&outcome.operations));
    entry.extend(into_map(json!({
        "attempts": sum(|operation| u64::from(operation.attempts)),
        "redirects": sum(|operation| u64::from(operation.redirects)),
        "latency": summarise_latencies(outcome).map(|latencies| json!({
            "mean": latencies.mean, "p50": latencies.p50, "p90": latencies.p90, "p99": latencies.p99, "min": latencies.min, "max": latencies.max,
        })),
        "reads": operation_counts_json(access::operations(plan, outcome, Access::Read)),
        "writes": operation_counts_json(access::operations(plan, outcome, Access::Write)),
        "delays_max": delays_max,
        "over_time": OperationsOverTime::of(outcome).map(|over_time| json!({
            "slice": seconds(over_time.slice),
            "asked": over_time.series(|counts| counts.total),
            "ok": over_time.series(|counts| counts.ok),
            "refused": over_time.series(|counts| counts.refused),
            "unknown": over_time.series(|counts| counts.unknown),
        })),
        "listed": (0..).zip(&outcome.operations).take(LISTED_MAX).map(operation_json).collect::<Vec<_>>(),
    })));
    entry.into()
}

fn operation_counts_json<'a>(operations: impl IntoIterator<Item = &'a OperationOutcome>) -> Value {
    let OperationCounts { total, ok, refused, unknown, unsent } = OperationCounts::of(operations);
    json!({ "total": total, "ok": ok, "refused": refused, "unknown": unknown, "unsent": unsent })
}

fn operation_json((id, operation): (u32, &OperationOutcome)) -> Value {
    json!({
        "id": id,
        "client": operation.client,
        "to": operation.to.0,
        "invoked": operation.invoked().map(Time::seconds),
        "completed": operation.completed().map(Time::seconds),
        "status": operation.status.name(),
        "delays": operation.delays,
        "attempts": operation.attempts,
        "redirects": operation.redirects,
    })
}

fn period_json(period: &Period) -> Value {
    let side = |side: &Side| {
        let mut entry = requests_json(&side.requests);
        entry["nodes"] = side.nodes.to_string().into();
        entry["side"] = side.reachability.name().into();
        entry
    };
    let sides: Vec<Value> = period.sides.iter().map(side).collect();
    json!({
        "from": period.from.seconds(),
        "to": period.to.seconds(),
        "times": period.count,
        "lasted": seconds(period.total_length),
        "sides": sides,
    })
}

fn requests_json(requests: &Requests) -> Value {
    json!({ "asked": requests.sent, "answered": requests.answered, "availability": requests.availability() })
}

fn fault_json(record: &FaultRecord, ended: Time) -> Value {
    let ScheduledFault { at, trigger, target, fault } = &record.planned;
    json!({
        "at": at.seconds(),
        "when": trigger.as_ref().map(ToString::to_string),
        "whom": target.as_ref().map(|target| match target.selector {
            TargetSelector::LastToState(fact) => format!("fact:{fact}"),
            TargetSelector::TriggeringNode => "there".to_string(),
        }),
        "fault": fault.name(),
        "what": fault.to_string(),
        "struck": record.was_applied(),
        "times": record.times,
        "first": record.first.map(Time::seconds),
        "touched": record.touched,
        "nodes": record.changed_nodes.nodes().to_string(),
        "messages_lost": record.messages_lost,
        "messages_changed": record.messages_changed,
        "records_lost": record.records_lost,
        "never_because": FaultResult::of(record, ended).reason(&record.planned),
    })
}

fn kind_totals_json((kind, totals): &(&'static str, FaultTotals)) -> Value {
    json!({
        "fault": kind,
        "planned": totals.planned,
        "never": totals.without_effect,
        "times": totals.injections,
        "first": totals.first.map(Time::seconds),
        "last": totals.last.map(Time::seconds),
        "touched": totals.changed_count,
        "nodes": totals.changed_nodes.nodes().to_string(),
        "messages_lost": totals.messages_lost,
        "messages_changed": totals.messages_changed,
        "records_lost": totals.records_lost,
    })
}

/// Serializes the configured error bounds of the nodes' clocks. Bounds that were exceeded are listed first.
fn clock_bounds_json(bounds: &[ClockBound]) -> Value {
    let mut listed: Vec<&ClockBound> = bounds.iter().collect();
    listed.compact_sort_by_key(|bound| (bound.broken.unwrap_or(Time::NEVER), bound.node));
    let bound_json = |bound: &&ClockBound| {
        json!({
            "node": bound.node.0,
            "bound": seconds(bound.bound_ns),
            "most": seconds(bound.most_ns),
            "broken": bound.broken.map(Time::seconds),
        })
    };
    json!({
        "said": bounds.len(),
        "broken": bounds.iter().filter(|bound| bound.broken.is_some()).count(),
        "listed": listed.iter().take(LISTED_MAX).map(bound_json).collect::<Vec<_>>(),
    })
}
