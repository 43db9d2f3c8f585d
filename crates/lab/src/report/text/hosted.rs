//! The lines of the short report that only runs of real programs have: the figures that Maelstrom reports.

use super::numbers::{format_number, format_value};
use crate::metrics::Unit;
use crate::plan::Plan;
use crate::report::escape::one_line;
use quorate_harness::hosted::{COMMAND, REAL_TIME, WORKLOAD};

/// Names the command and the workload.
pub(super) fn describe_program(plan: &Plan) -> String {
    let time = if plan.options.flag(REAL_TIME) { " in real time (the run will not repeat)" } else { "" };
    format!("{}{time}, workload {}", one_line(&plan.options.words(COMMAND).join(" ")), plan.options.choice(WORKLOAD))
}

/// Returns `(label, sentence)` pairs, or nothing for other protocols. `value_of` looks up a metric.
pub(super) fn facts(plan: &Plan, value_of: impl Fn(&str) -> Option<f64>) -> Vec<(&'static str, String)> {
    if !plan.is_hosted() {
        return Vec::new();
    }
    let messages = value_of("per_op.server_messages").zip(value_of("per_op.all_messages")).map(|(servers, all)| {
        (
            "Messages",
            format!("{} per operation between servers, {} with those of clients", format_number(servers), format_number(all)),
        )
    });
    let quantiles = [("median", "p50"), ("p95", "p95"), ("p99", "p99"), ("maximum", "max")].into_iter().map(|(word, suffix)| {
        value_of(&format!("stable.latency_{suffix}")).map(|value| format!("{word} {}", format_value(value, Unit::Seconds)))
    });
    let latencies = quantiles.collect::<Option<Vec<_>>>().map(|parts| ("Stable after", parts.join(", ")));
    messages.into_iter().chain(latencies).collect()
}
