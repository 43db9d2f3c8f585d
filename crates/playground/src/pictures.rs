//! What the pictures of the playground and of the command need both from a run's report and from its trace.

use quorate_engine::collections::CompactSort;
use quorate_engine::outcome::Outcome;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_engine::{NodeId, NodeSet};
use quorate_lab_core::figures::run_data::draw_with_operation_names;
use quorate_lab_core::figures::{Chart, RunGroup};
use quorate_lab_core::why::bill::BilledRun;
use quorate_run::report::synopsis::{Statement, Synopsis, ViolationPlace, violation_places};
use quorate_run::run::{RunReport, trace_seed};
use quorate_scenario::escape::one_line;
use quorate_scenario::plan::Plan;
use quorate_trace::RunInfo;
use quorate_trace::diagram::operations::describe_exchange;
use quorate_trace::excerpt::{selection_around, shown_violation};
use quorate_trace::viewer::viewer_data;
use serde_json::{Value, json};

/// The viewer gets no topology with more links or versions.
const LINKS_MAX: u32 = 1_000;
const TOPOLOGIES_MAX: usize = 50;

/// What to record for the viewer. Of a long run, that is the period of its violation, also if only the history shows it.
pub fn viewed_selection(report: &RunReport<'_>, nodes: Option<NodeSet>) -> TraceSelection {
    let outcome = report.whole();
    let first = violation_places(report).first().map(|place| place.at);
    selection_around(
        outcome,
        &report.checks,
        nodes,
        first.filter(|at| shown_violation(outcome, &report.checks).is_none() && *at < outcome.ended),
    )
}

/// The viewer's data, with the topology, the transport, and the roles and violations that only the report knows.
pub fn viewed_run(report: &RunReport<'_>, trace: &Trace, run_info: &RunInfo) -> Value {
    let mut data = viewer_data(trace, run_info);
    for lane in data["lanes"].as_array_mut().into_iter().flatten().filter(|lane| lane["role"].is_null()) {
        let role = lane["node"].as_u64().and_then(|node| report.outcome.implied_roles.role_of(NodeId(node as u32)));
        lane["role"] = role.into();
    }
    let violations = data["violations"].as_array_mut().expect("the viewer's data lists the violations");
    let places = violation_places(report);
    for &ViolationPlace { check, at, node } in &places {
        if violations.iter().all(|recorded| recorded["check"] != check) {
            let failure = run_info.failures.iter().find(|(name, _)| name == check);
            let evidence = failure.and_then(|(_, evidence)| evidence.lines().next()).map(one_line);
            let node = node.map(|node| node.0);
            violations.push(json!({ "check": check, "at": at.0, "node": node, "step": null, "evidence": evidence }));
        }
    }
    // A mark knows only its time, and leads to the first violation of that instant.
    for simultaneous in violations.chunk_by_mut(|one, other| one["at"] == other["at"]) {
        simultaneous.compact_sort_by_key(|violation| places.iter().position(|place| violation["check"] == place.check));
    }
    data["topologies"] = topologies(&report.outcome).into();
    if report.plan.network.has_tcp() {
        data["hasTcp"] = true.into();
    }
    data
}

fn topologies(outcome: &Outcome) -> Vec<Value> {
    let mut versions = Vec::new();
    for (from, graph) in outcome.faults().graphs_over_time() {
        if graph.edge_count() > LINKS_MAX || versions.len() == TOPOLOGIES_MAX {
            return Vec::new();
        }
        let links: Value = graph.edges().map(|(one, other)| json!([one, other])).collect();
        versions.push(json!({ "from": from.0, "links": links }));
    }
    versions
}

/// `viewer/marks.js` declares the shape.
pub fn synopsis_json(report: &RunReport<'_>) -> Value {
    let Synopsis { safety, progress, is_failure_excused, .. } = Synopsis::of(report);
    let mark = |Statement { grade, text, at }| json!({ "grade": grade.name(), "text": one_line(&text), "at": at.map(|at| at.0) });
    json!({ "safety": mark(safety), "progress": mark(progress), "isFailureExcused": is_failure_excused })
}

/// Collects the captions of a diagram: the scenario, protocol and seed, and the checks and expectations that failed.
pub fn describe_run(plan: &Plan, report: &RunReport<'_>) -> RunInfo {
    RunInfo {
        name: plan.name.to_string(),
        summary: plan.summary.clone(),
        protocol: plan.protocol.name.to_string(),
        seed: report.seed,
        failures: report.explained_failures(),
    }
}

/// The bill of an operation as the viewer shows it. `operation` is written as for `why --operation`.
pub fn bill_json(run: &BilledRun<'_>, operation: &str) -> Value {
    let bill = operation.parse().and_then(|subject| {
        let bill = run.bill(&subject)?;
        let path = bill.segments().into_iter().map(|segment| [segment.start, segment.end].map(|(node, at)| (node.0, at.0)));
        Ok(json!({ "text": bill.to_text(), "path": Vec::from_iter(path) }))
    });
    bill.unwrap_or_else(|reason| json!({ "text": format!("There is no bill: {reason}."), "path": [] }))
}

/// The default figure, in which single operations are named by their requests and answers.
pub fn default_chart(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    draw_with_operation_names(plan, groups, &|seed| {
        let traced = trace_seed(plan, seed, TraceSelection { events_max: 0, ..TraceSelection::default() }).ok();
        // A program in real time does not repeat.
        let repeated = traced.filter(|(run, _)| run.outcome.digest == groups[0].runs[0].digest);
        let operations = repeated.into_iter().flat_map(|(_, trace)| trace.operations);
        operations.map(|operation| format!("{}: {}", operation.to, describe_exchange(&operation))).collect()
    })
}
