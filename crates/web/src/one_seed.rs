//! Runs one seed, and then traces it for the diagram.

use crate::overview_json;
use crate::scenario::{Problems, Scenario};
use quorate_engine::trace::TraceSelection;
use quorate_lab::figures::{FigureKind, RunData, default_kind, draw};
use quorate_lab::internal::run_seed_for_summary;
use quorate_lab::metrics::{self, Unit};
use quorate_lab::plan::Plan;
use quorate_lab::report::escape::shell_quoted;
use quorate_lab::report::section::{Part, Section};
use quorate_lab::report::text::{KeyMetric, Style, format_value};
use quorate_lab::run::{ReportDetail, RunReport, Verify, trace_seed};
use quorate_trace::{RunInfo, diagram, selection_for};
use serde_json::{Map, Value, json};

/// With fewer operations, a curve of latencies or of availability shows only single steps.
const OPERATIONS_MIN: usize = 20;

pub(crate) fn run(scenario: &Scenario<'_>, seed: u64, emit: &mut dyn FnMut(Value)) -> Result<(), Problems> {
    let plan = &*scenario.plan.for_seed(seed);
    let report = run_seed_for_summary(plan, seed, Verify::IfExpected, ReportDetail::Evidence)
        .map_err(|failure| scenario.locate(seed, &failure))?;
    let (overview, command) = (report.overview(), scenario.command("run", seed));
    let key_metric = |metric: &KeyMetric| {
        let (value, summary) = (format_value(metric.value, metric.unit), metric_summary(plan, &metric.name));
        json!({ "name": metric.name, "value": value, "summary": summary })
    };
    emit(json!({
        "kind": "run",
        "verdict": report.verdict.name(),
        "digest": report.outcome.digest.to_string(),
        "overview": overview_json(&overview),
        "metrics": overview.metrics.iter().map(key_metric).collect::<Vec<_>>(),
        "values": formatted_metrics(&report),
        "figures": figures(plan, vec![RunData::of(&report)], report.outcome.operations.len()),
        "sections": report.sections().iter().map(section_json).collect::<Vec<_>>(),
        "report": report.to_text(Style::Plain, &command),
        "command": command,
    }));
    // A mistake in the diagram's fields must not hide the result.
    emit(draw_diagram(scenario, &report).unwrap_or_else(|Problems(problems)| json!({ "kind": "diagram", "problems": problems })));
    Ok(())
}

/// What a metric measures. Filtered message counts have no summary.
pub(crate) fn metric_summary(plan: &Plan, name: &str) -> Option<&'static str> {
    let name = name.split_once('(').map_or(name, |(metric, _)| metric);
    metrics::for_protocol(plan.protocol.0).find(|metric| metric.name == name).map(|metric| metric.summary)
}

/// Every metric of the run, for the comparison with a run that has other key metrics.
fn formatted_metrics(report: &RunReport<'_>) -> Map<String, Value> {
    let metrics = report.metrics.iter().zip(metrics::for_protocol(report.plan.protocol.0));
    let entry = |(name, value): &(&str, Option<f64>), unit| Some((name.to_string(), format_value((*value)?, unit).into()));
    metrics.filter_map(|(metric, info)| entry(metric, Unit::of_metric(info))).collect()
}

/// The figure that `quorate plot` chooses and, if there were enough operations, their latencies and availability.
pub(crate) fn figures(plan: &Plan, runs: Vec<RunData>, operation_count: usize) -> Vec<String> {
    let default = default_kind(plan, &runs);
    let kinds = match default {
        FigureKind::Convergence if operation_count < OPERATIONS_MIN => vec![default],
        _ if operation_count < OPERATIONS_MIN => Vec::new(),
        FigureKind::Latency => vec![default, FigureKind::Availability],
        _ => vec![default, FigureKind::Latency],
    };
    let groups = [(String::new(), runs)];
    kinds.into_iter().filter_map(|kind| draw(kind, plan, &groups).ok()).map(|figure| figure.to_element()).collect()
}

fn section_json(section: &Section) -> Value {
    let part = |part: &Part| match part {
        Part::Paragraph(label, text) => Some(json!({ "label": label.trim(), "text": text })),
        Part::Table(rows) => Some(json!({ "header": rows.first(), "rows": rows.get(1..) })),
        Part::Rows(rows) => Some(json!({ "rows": rows })),
        Part::Drawing(..) => None,
    };
    json!({ "heading": section.heading, "parts": section.parts.iter().filter_map(part).collect::<Vec<_>>() })
}

/// Draws the same picture as `quorate trace`.
fn draw_diagram(scenario: &Scenario<'_>, report: &RunReport<'_>) -> Result<Value, Problems> {
    let (request, plan, seed) = (scenario.request, report.plan, report.seed);
    let nodes = request.nodes(plan.nodes)?;
    let selection = match request.time_range()? {
        Some((from, until)) => TraceSelection { from, until, nodes, ..TraceSelection::default() },
        None => selection_for(&report.outcome, nodes),
    };
    let (_, mut trace) = trace_seed(plan, seed, selection).map_err(|failure| scenario.locate(seed, &failure))?;
    let mut command = scenario.command("trace", seed);
    command.extend(request.diagram_flags().map(|(name, value)| format!(" --{name} {}", shell_quoted(value))));
    if request.shows_past_only() {
        let no_violation = || Problems::unlocated(format!("past: seed {seed} violates no check at a recorded event"));
        trace.retain_causal_past(trace.first_violation().ok_or_else(no_violation)?);
        command += " --past";
    }
    let run_info = RunInfo {
        name: plan.name.clone(),
        summary: plan.summary.clone(),
        protocol: plan.protocol.name.to_string(),
        seed,
        failures: report.explained_failures(),
    };
    Ok(json!({ "kind": "diagram", "svg": diagram::svg(&trace, &run_info), "command": command + " --out diagram.svg" }))
}
