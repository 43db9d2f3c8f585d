//! Renders a report as one JSON document with a fixed key order. Scripts rely on the keys, so never change the meaning of a key;
//! add a new key instead. Times are in seconds, sizes are in bytes, and missing values are null.

mod monitoring;
mod single_run;

use crate::estimate::Estimate;
use crate::judge::CheckSummary;
use crate::judge::ExpectationResult;
use crate::run::{OperationLatencies, RunSummary};
use crate::value::Overloaded;
use crate::value::RunRow;
use quorate_harness::judge::verdict_of;
use quorate_scenario::expect::NotApplied;
use quorate_scenario::metrics::{self, Unit};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::Summary;
use serde_json::{Map, Value, json};
use std::sync::Arc;

pub use quorate_scenario::numbers::{interval_json, number_json};

pub const SCHEMA: u32 = 1;

impl RunRow {
    pub fn to_json(&self, plan: &Plan) -> Value {
        let checks: Map<String, Value> =
            self.checks.iter().map(|finding| (finding.check.to_string(), verdict_of(finding).name().into())).collect();
        let mut run = json!({ "seed": self.seed,
                    "digest": self.digest.to_string(),
                    "verdict": self.verdict.name(),
                    "checks": checks,
                    "metrics": metrics_json(plan, &self.metrics, &self.slices),
        });
        self.notes.add_to_json(&mut run);
        run
    }
}

impl ExpectationResult {
    pub fn to_json(&self, first_seed: u64) -> Value {
        let ExpectationResult { expectation, verdict, estimate, .. } = self;
        json!({
            "name": expectation.name,
            "text": expectation.text,
            "verdict": verdict.standing.name(),
            "observed": verdict.observed,
            "value": verdict.value.map(number_json),
            "interval": verdict.interval.map(interval_json),
            "failed": verdict.failed,
            "undecided": verdict.undecided,
            "first_failed_seed": verdict.first_failed.map(|index| first_seed + index as u64),
            "estimate": estimate.as_ref().map(Estimate::to_json),
        })
    }
}

impl RunSummary<'_> {
    pub fn to_json(&self) -> Value {
        let plan = self.plan;
        let expectation_json = |finding: &ExpectationResult| {
            let mut entry = finding.to_json(self.first_seed);
            entry["verdict"] = finding.verdict.status_name().into();
            entry
        };
        let metrics = self.metrics.iter().take(metrics::for_protocol(plan.protocol.0).count());
        let metrics = metrics.map(|(name, summary)| (name.to_string(), summary));
        let message_counts = plan.slices.iter().map(|count| count.name.to_string()).zip(&self.slices);
        let to_json = |(name, summary): (String, &Option<Summary>)| (name, summary.as_ref().map_or(Value::Null, summary_json));
        let metrics: Map<String, Value> = metrics.chain(message_counts).map(to_json).collect();
        let mut report = json!({
            "schema": SCHEMA,
            "quorate": env!("CARGO_PKG_VERSION"),
            "scenario": plan.to_json(),
            "seeds": self.seeds,
            "first_seed": self.first_seed,
            "digest": self.digest.to_string(),
            "verdict": self.verdict.name(),
            "first_failed_seed": self.first_failed_seed,
            "expectations": self.findings.iter().filter(|finding| finding.is_declared).map(expectation_json).collect::<Value>(),
            "checks": self.checks.iter().map(check_summary_json).collect::<Vec<_>>(),
            "judged_checks": self.judged_check_count(),
            "metrics": metrics,
            "operations": self.operations.as_ref().map(pooled_latencies_json),
            "window": self.window_latencies.as_ref().map(pooled_latencies_json),
            "overloaded": self.overloaded().is_some_and(Overloaded::is_typical),
        });
        NotApplied::add_to_json(&plan.not_applied(), &mut report);
        // The resolved scenario omits these, and a later check against this result must see if one is gone.
        if let bounds @ [_, ..] = &plan.relative_bounds[..] {
            report["not_compared"] = bounds.iter().map(|bound| json!({ "name": bound.name, "text": bound.text })).collect();
        }
        self.part_tables().add_to_json(&mut report);
        report["workload"] = crate::report::workload::workload_json(plan).into();
        crate::report::data_files::add_to_json(plan, &mut report);
        crate::stored::declarations::add_to_report(plan, &mut report);
        self.add_notes_to_json(&mut report);
        report
    }

    fn add_notes_to_json(&self, report: &mut Value) {
        self.marks.add_to_json(report);
        report["diagnoses"] = self.diagnoses.to_json();
        let estimates = self.distributions.iter().map(|distribution| (distribution.name.clone(), distribution.to_json()));
        report["estimates"] = estimates.collect::<Map<_, _>>().into();
        for distribution in self.distributions.iter().filter(|distribution| distribution.mean.coverage.never > 0) {
            if let Some(summary) = report["metrics"].get_mut(&distribution.name).and_then(Value::as_object_mut) {
                summary.extend(into_map(distribution.to_summary_json()));
            }
        }
        report["caveats"] = self.caveats.to_json();
    }
}

pub fn pooled_latencies_json(operations: &OperationLatencies) -> Value {
    let mut latency = Map::new();
    for (quantile, value, ci95) in &operations.quantiles {
        latency.insert(quantile.to_string(), number_json(*value));
        latency.insert(format!("{quantile}_ci95"), interval_json(*ci95));
    }
    latency.insert("max".to_string(), number_json(operations.longest));
    json!({ "answered": operations.answered, "latency": latency })
}

fn into_map(value: Value) -> Map<String, Value> {
    value.as_object().cloned().unwrap_or_default()
}

fn check_summary_json(check: &CheckSummary) -> Value {
    json!({
        "name": check.name,
        "verdict": match (check.failed, check.undecided) {
            _ if check.is_unreached() => "violation",
            (0, 0) if check.failures_below.is_none() => "not-judged",
            (0, 0) => "ok",
            (0, _) => "unknown",
            _ => "violation",
        },
        "failed": check.failed,
        "undecided": check.undecided,
        "not_judged": check.not_judged,
        "first_failed_seed": check.first_failed_seed,
        "evidence": check.evidence,
        "failures_below": check.failures_below,
    })
}

fn summary_json(summary: &Summary) -> Value {
    json!({
        "runs": summary.count,
        "never": summary.censored,
        "mean": number_json(summary.mean),
        "p50": number_json(summary.p50),
        "p90": number_json(summary.p90),
        "p99": number_json(summary.p99),
        "min": number_json(summary.min),
        "max": number_json(summary.max),
        "ci95": interval_json(summary.ci95),
        "ci95_method": summary.method.map(quorate_scenario::statistics::MeanMethod::name),
        "doubtful_below": summary.runs_needed,
    })
}

/// Maps metric names to values. `counts` holds the filtered counts, such as `messages(kind = append)`. Whole counts and
/// sizes are written without a decimal point.
fn metrics_json(plan: &Plan, metrics: &[(&'static str, Option<f64>)], counts: &[(Arc<str>, Option<f64>)]) -> Map<String, Value> {
    let units = metrics::for_protocol(plan.protocol.0)
        .map(|metric| Unit::of_metric(metric))
        .chain(plan.slices.iter().map(|count| count.unit));
    let metrics = metrics.iter().map(|(name, value)| (*name, *value));
    let measured = metrics.chain(counts.iter().map(|(name, value)| (&**name, *value)));
    let to_entry = |(unit, (name, value)): (Unit, (&str, Option<f64>))| {
        let value = match (unit, value) {
            (_, None) => Value::Null,
            (Unit::Count | Unit::Bytes, Some(value)) => number_json(value),
            (Unit::Seconds | Unit::Ratio, Some(value)) => value.into(),
        };
        (name.to_string(), value)
    };
    units.zip(measured).map(to_entry).collect()
}
