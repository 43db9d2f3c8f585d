//! Runs one seed, and then traces it for the diagram.

use crate::changes::changes;
use crate::pictures::{bill_json, describe_run, synopsis_json, viewed_run, viewed_selection};
use crate::saving::text_to_save;
use crate::scenario::{Problems, Scenario};
use quorate_engine::Time;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_lab_core::figures::{FigureKind, Group, RunData, default_kind, draw};
use quorate_lab_core::why::bill::BilledRun;
use quorate_run::report::section::{Part, Section};
use quorate_run::report::text::{KeyMetric, Overview, Style, format_value};
use quorate_run::run::states::trace_periods;
use quorate_run::run::{RunReport, Verify, run_seed};
use quorate_scenario::escape::shell_quoted;
use quorate_scenario::metrics::{self, Unit};
use quorate_scenario::plan::Plan;
use quorate_trace::describe::describe_request;
use quorate_trace::diagram;
use quorate_trace::excerpt::selection_around;
use quorate_trace::viewer::further_recording;
use serde_json::{Map, Value, json};

/// With fewer operations, a curve of latencies or of availability shows only single steps.
const OPERATIONS_MIN: usize = 20;

pub(crate) fn run(scenario: &Scenario<'_>, seed: u64, emit: &mut dyn FnMut(Value)) -> Result<(), Problems> {
    let plan = &*scenario.plan.for_seed(seed);
    let report = run_seed(plan, seed, Verify::IfExpected).map_err(|failure| scenario.locate(seed, &failure))?;
    let (overview, command) = (report.overview(), scenario.command("run", seed));
    let key_metric = |metric: &KeyMetric| {
        let (value, summary) = (format_value(metric.value, metric.unit), metric_summary(plan, &metric.name));
        json!({ "name": metric.name, "value": value, "summary": summary })
    };
    let changes = scenario.steering.as_ref().map(|steering| changes(steering, &report)).transpose();
    emit(json!({
        "kind": "run",
        "changes": changes.map_err(|failure| scenario.locate(seed, &failure))?,
        "verdict": report.verdict.name(),
        "synopsis": synopsis_json(&report),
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

pub(crate) fn overview_json(overview: &Overview) -> Value {
    json!({ "reason": overview.reason, "evidence": overview.evidence, "facts": overview.facts })
}

/// What a metric measures. Filtered message counts have no summary.
pub(crate) fn metric_summary(plan: &Plan, name: &str) -> Option<&'static str> {
    let name = name.split_once('(').map_or(name, |(metric, _)| metric);
    metrics::for_protocol(plan.protocol.0).find(|metric| metric.name == name).map(|metric| metric.summary)
}

/// Every metric of the run, for the comparison with a run that has other key metrics.
pub(crate) fn formatted_metrics(report: &RunReport<'_>) -> Map<String, Value> {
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
    let groups = [Group::alone(runs)];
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

/// Records the same part of the run as `quorate trace`.
fn record(scenario: &Scenario<'_>, report: &RunReport<'_>) -> Result<Trace, Problems> {
    let (request, plan, seed) = (scenario.request, report.plan, report.seed);
    let nodes = request.nodes(plan.nodes)?;
    let selection = match request.time_range()? {
        Some((from, until)) => TraceSelection { from, until, nodes, ..TraceSelection::default() },
        None => match &scenario.steering {
            Some(steering) => selection_around(report.whole(), &report.checks, nodes, Some(steering.at)),
            None if request.part() == Some("svg") => selection_around(report.whole(), &report.checks, nodes, None),
            None => viewed_selection(report, nodes),
        },
    };
    let periods = Vec::from_iter(request.states_from()?.map(|from| (from, Time::NEVER)));
    let mut trace = trace_periods(plan, seed, selection, periods).map_err(|failure| scenario.locate(seed, &failure))?;
    if request.shows_past_only() {
        let no_violation = || Problems::unlocated(format!("past: seed {seed} violates no check at a recorded event"));
        trace = quorate_trace::with_reported_violations(&trace, &describe_run(plan, report)).into_owned();
        trace.retain_causal_past(trace.first_violation().ok_or_else(no_violation)?);
    }
    Ok(trace)
}

fn draw_diagram(scenario: &Scenario<'_>, report: &RunReport<'_>) -> Result<Value, Problems> {
    let trace = record(scenario, report)?;
    let mut command = scenario.command("trace", report.seed);
    command.extend(scenario.request.diagram_flags().map(|(name, value)| format!(" --{name} {}", shell_quoted(value))));
    command.extend(scenario.request.shows_past_only().then_some(" --past"));
    let mut message = json!({ "kind": "diagram", "command": command + " --out diagram.svg" });
    message["run"] = viewed_run(report, &trace, &describe_run(report.plan, report));
    Ok(message)
}

// Not inlined, so that `scripts/web-split.py` can keep it out of the first download.
#[inline(never)]
pub(crate) fn part(scenario: &Scenario<'_>, seed: u64, part: &str) -> Result<Value, Problems> {
    let (plan, locate) = (&*scenario.plan.for_seed(seed), |failure| scenario.locate(seed, &failure));
    Ok(match part {
        "file" => text_to_save(scenario, seed).into(),
        "svg" | "states" => {
            let report = run_seed(plan, seed, Verify::IfExpected).map_err(locate)?;
            let (trace, run_info) = (record(scenario, &report)?, describe_run(plan, &report));
            if part == "svg" { diagram::svg(&trace, &run_info).into() } else { further_recording(&trace, &run_info) }
        }
        operation => bill_json(&BilledRun::new(plan, seed, describe_request).map_err(locate)?, operation),
    })
}
