//! Describes a scenario or a built-in latency matrix.

use super::append_example;
use crate::built_in::library::{display_name, file_argument};
use crate::terminal::{append_rows, append_wrapped, labelled_command, program, sentence};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::BuiltInMatrix;
use serde_json::{Value, json};
use std::path::Path;

pub(super) fn scenario_page(path: &Path, plan: &Plan) -> String {
    let mut text = format!("{}: a scenario\n", display_name(path));
    append_wrapped(&mut text, "  ", &plan.summary);
    text.push('\n');
    let rows = [
        ("teaches", plan.teaches.clone().unwrap_or_default()),
        ("protocol", plan.protocol.name.to_string()),
        ("family", plan.protocol.family.to_string()),
        ("nodes", plan.nodes.to_string()),
        ("expects", expectation_names(plan).join(", ")),
    ];
    append_rows(&mut text, 2, &rows.into_iter().filter(|(_, text)| !text.is_empty()).collect::<Vec<_>>());
    text.push_str("\nCommands\n");
    text += &labelled_command("Run it", &[format!("{} run", program()), file_argument(path)]);
    text + &labelled_command("Read it", &[format!("{} show", program()), file_argument(path), "--source".to_string()])
}

pub(super) fn scenario_json(path: &Path, plan: &Plan) -> Value {
    json!({
        "name": display_name(path),
        "summary": plan.summary,
        "kind": "scenario",
        "teaches": plan.teaches,
        "protocol": plan.protocol.name,
        "family": plan.protocol.family,
        "nodes": plan.nodes,
        "expectations": expectation_names(plan),
    })
}

fn expectation_names(plan: &Plan) -> Vec<&str> {
    plan.expectations.iter().map(|expectation| expectation.name.as_str()).collect()
}

pub(super) fn matrix_page(matrix: &BuiltInMatrix) -> String {
    let mut text = format!("{}: a latency matrix\n", matrix.name);
    append_wrapped(&mut text, "  ", &sentence(matrix.summary));
    append_rows(&mut text, 2, &[("regions", matrix.regions().join(", ")), ("from", matrix.credit.to_string())]);
    append_example(&mut text, Some(format!("[network.matrix]\nname = \"{}\"", matrix.name)));
    text
}

pub(super) fn matrix_json(matrix: &BuiltInMatrix) -> Value {
    json!({ "name": matrix.name, "summary": matrix.summary, "kind": "latency matrix", "regions": matrix.regions(), "credit": matrix.credit })
}
