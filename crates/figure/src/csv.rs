//! Writes the data of a figure as CSV, for plotting tools such as pgfplots, matplotlib and R.

use crate::{Axis, Figure, Panel, Scale, Unit};

/// Writes one CSV line for each point of a series and for each shaded period.
pub(crate) fn format_csv(figure: &Figure) -> String {
    let mut text = String::from("panel,line,x,y,low,high\n");
    for panel in &figure.panels {
        let name = quote(&panel_name(panel));
        for series in &panel.series {
            for point in &series.points {
                // Infinite ends and missing intervals give empty cells.
                let (low, high) = point.interval.unwrap_or((f64::INFINITY, f64::INFINITY));
                let (x, y) = (format_coordinate(&panel.x, point.x), format_coordinate(&panel.y, point.y));
                let (low, high) = (format_number(low), format_number(high));
                text += &format!("{name},{},{x},{y},{low},{high}\n", quote(&series.name));
            }
        }
        for lane in &panel.lanes {
            for (from, to) in &lane.spans {
                let [from, to] = [from, to].map(|value| format_number(*value));
                text += &format!("{name},{},{from},,{from},{to}\n", quote(&lane.name));
            }
        }
    }
    text
}

/// Names a panel after its axes and their units, such as "latency (s) by number of nodes".
fn panel_name(panel: &Panel) -> String {
    let (measured_axis, parameter_axis) = if panel.is_horizontal() { (&panel.x, &panel.y) } else { (&panel.y, &panel.x) };
    let label_with_unit = |axis: &Axis| match (&axis.scale, axis.unit) {
        (Scale::Names(_), _) | (_, Unit::Count) => axis.label.clone(),
        (_, Unit::Seconds) => format!("{} (s)", axis.label),
        (_, Unit::Bytes) => format!("{} (bytes)", axis.label),
        (_, Unit::Share) => format!("{} (share)", axis.label),
    };
    match (label_with_unit(measured_axis), label_with_unit(parameter_axis)) {
        (measured_label, parameter_label) if parameter_label.is_empty() => measured_label,
        (measured_label, parameter_label) => format!("{measured_label} by {parameter_label}"),
    }
}

/// Formats a coordinate: the number itself or, on a categorical axis, the name at that index.
fn format_coordinate(axis: &Axis, value: f64) -> String {
    match &axis.scale {
        Scale::Names(names) => names.get(libm::round(value) as usize).map_or(String::new(), |name| quote(name)),
        _ => format_number(value),
    }
}

/// The shortest text that parses to the same number; empty for infinity.
fn format_number(value: f64) -> String {
    if value.is_finite() { value.to_string() } else { String::new() }
}

/// Quotes a CSV field if it contains a comma, quote or line break.
fn quote(text: &str) -> String {
    if text.contains([',', '"', '\n', '\r']) { format!("\"{}\"", text.replace('"', "\"\"")) } else { text.to_string() }
}
