//! Serializes the recorded requests that a population replays: as rows of CSV, or as a reference to the file of a long trace.

use crate::plan::reference_table;
use crate::text::request_trace::{CLOCK_TIME_MIN, OPERATION_WORDS, is_coarse};
use quorate_engine::time::{Nanos, SECOND};
use quorate_engine::workload::RequestTrace;
use serde_json::{Value, json};

pub(super) fn trace_json(trace: &RequestTrace) -> Value {
    let mut table = reference_table(trace).unwrap_or_else(|| listed_rows(trace));
    if let Some(speed_ppm) = trace.speed_ppm {
        table["speed"] = (speed_ppm as f64 / 1e6).into();
    }
    table
}

fn listed_rows(trace: &RequestTrace) -> Value {
    let cells = |row: usize| {
        [
            ("time_s", trace.times.get(row).map(seconds)),
            ("operation", trace.operations.get(row).map(|operation| OPERATION_WORDS[*operation as usize].1[0].to_string())),
            ("key", trace.keys.get(row).map(u32::to_string)),
            ("size", trace.sizes.get(row).map(u32::to_string)),
            ("service_time_s", trace.service_times.get(row).map(seconds)),
        ]
    };
    let header: Vec<&str> = cells(0).into_iter().filter_map(|(name, cell)| cell.map(|_| name)).collect();
    let mut text = header.join(",") + "\n";
    for row in 0..trace.row_count as usize {
        text += &cells(row).into_iter().filter_map(|(_, cell)| cell).collect::<Vec<_>>().join(",");
        text.push('\n');
    }
    let mut table = json!({ "file": text });
    if trace.times.first().is_some_and(|first| *first >= CLOCK_TIME_MIN) {
        table["origin"] = "0s".into();
    }
    if is_coarse(&trace.times) {
        table["spread"] = false.into();
    }
    table
}

/// Always has a decimal, so that the point in a number such as `1.251` cannot be taken to group thousands.
fn seconds(nanos: &Nanos) -> String {
    let fraction = format!("{:09}", nanos % SECOND);
    format!("{}.{:0<1}", nanos / SECOND, fraction.trim_end_matches('0'))
}
