//! Writes the data of a figure as CSV, for plotting tools such as pgfplots, matplotlib and R.

use crate::{Axis, Basis, Chart, Plot, Point, Scale, Unit};
use quorate_check::visible::{is_formula, is_hidden};

const HEADER: &str = "panel,line,x,y,low,high,x_low,x_high,x_unit,y_unit,varied,varied_unit,overloaded,\
    runs,exceeds,unfinished,undefined,caveats\n";

/// Writes one CSV line for each point of a curve, each end of a bound, and each shaded period.
pub(crate) fn format_csv(chart: &Chart) -> String {
    let mut text = String::from(HEADER);
    let line_end = |basis: Option<&Basis>| match basis {
        Some(Basis { runs, cells, caveats: Some(caveats), .. }) => {
            format!("{runs},{},{}\n", cells.join(","), cell(&caveats.join("; ")))
        }
        Some(Basis { runs, cells, caveats: None, .. }) => {
            format!("{runs},{},{}\n", cells.join(","), cell(&chart.caveats.join("; ")))
        }
        None => format!(",,,,{}\n", cell(&chart.caveats.join("; "))),
    };
    for plot in &chart.plots {
        let (name, units) = (cell(&panel_name(plot)), format!("{},{}", plot.x.unit_name(), plot.y.unit_name()));
        let points = plot.curves.iter().flat_map(|curve| {
            curve.points.iter().enumerate().map(|(index, point)| (curve.name.as_str(), *point, curve.bases.get(index)))
        });
        for (line, point, basis) in points.chain(bound_ends(plot).map(|(name, end)| (name, end, None))) {
            let (x, y) = (format_coordinate(&plot.x, point.x), format_coordinate(&plot.y, point.y));
            let intervals = [point.interval, point.x_interval].map(format_interval).join(",");
            let varied = point.varied.map_or(",".to_string(), |(value, unit)| format!("{},{unit}", format_number(value)));
            text += &format!(
                "{name},{},{x},{y},{intervals},{units},{varied},{},{}",
                cell(line),
                u8::from(point.is_overloaded),
                line_end(basis)
            );
        }
        for curve in &plot.curves {
            for (x, index) in curve.missing.iter().map(|x| format_coordinate(&plot.x, *x)).zip(curve.points.len()..) {
                let basis = curve.bases.get(index);
                let (line, y) = match basis {
                    Some(Basis { is_infinite: true, .. }) => (cell(&curve.name), "inf"),
                    _ => (format!("{}: {}", Chart::NO_VALUE, cell(&curve.name)), ""),
                };
                text += &format!("{name},{line},{x},{y},,,,,{units},,,0,{}", line_end(basis));
            }
        }
        for lane in &plot.lanes {
            for (from, to) in &lane.spans {
                let [from, to] = [from, to].map(|value| format_number(*value));
                text += &format!("{name},{},{from},,{from},{to},,,{units},,,0,{}", cell(&lane.name), line_end(None));
            }
        }
    }
    text
}

/// Returns two points for each bound, level with the outermost points of the curves.
fn bound_ends(plot: &Plot) -> impl Iterator<Item = (&str, Point)> {
    plot.bounds.iter().flat_map(|bound| {
        let across = plot.points().map(|point| if bound.is_vertical { point.y } else { point.x });
        [across.clone().fold(f64::NAN, f64::min), across.fold(f64::NAN, f64::max)].map(|end| {
            let (x, y) = if bound.is_vertical { (bound.value, end) } else { (end, bound.value) };
            (bound.name.as_str(), Point::new(x, y))
        })
    })
}

/// Formats two cells. Infinite ends and missing intervals give empty cells.
fn format_interval(interval: Option<(f64, f64)>) -> String {
    interval.map_or(",".to_string(), |(low, high)| format!("{},{}", format_number(low), format_number(high)))
}

fn panel_name(plot: &Plot) -> String {
    match &plot.panel {
        Some(panel) => format!("{}: {}", panel.caption.name, axes_name(plot)),
        None => axes_name(plot),
    }
}

/// Names a plot's axes and their units, such as "latency (s) by number of nodes".
fn axes_name(panel: &Plot) -> String {
    let (measured_axis, parameter_axis) = if panel.is_horizontal() { (&panel.x, &panel.y) } else { (&panel.y, &panel.x) };
    let label_with_unit = |axis: &Axis| match (axis.unit_name(), axis.unit) {
        ("", _) => axis.label.clone(),
        (_, Unit::Share) => format!("{} (share)", axis.label),
        (unit, _) => format!("{} ({unit})", axis.label),
    };
    match (label_with_unit(measured_axis), label_with_unit(parameter_axis)) {
        (measured_label, parameter_label) if parameter_label.is_empty() => measured_label,
        (measured_label, parameter_label) => format!("{measured_label} by {parameter_label}"),
    }
}

/// Formats a coordinate: the number itself or, on a categorical axis, the name at that index.
fn format_coordinate(axis: &Axis, value: f64) -> String {
    match &axis.scale {
        Scale::Names(names) => names.get(libm::round(value) as usize).map_or(String::new(), |name| cell(name)),
        _ => format_number(value),
    }
}

/// The shortest text that parses to the same number; empty for infinity.
fn format_number(value: f64) -> String {
    if value.is_finite() { value.to_string() } else { String::new() }
}

/// Formats a name as a cell that every reader takes as plain text. pgfplots knows no quoting and reads a file as TeX, so commas
/// and TeX's special characters are replaced rather than quoted. A leading `'` keeps spreadsheets from evaluating a formula.
fn cell(name: &str) -> String {
    let characters: Vec<char> = name.replace("\r\n", " ").chars().collect();
    let is_digit = |index: Option<usize>| index.and_then(|index| characters.get(index)).is_some_and(char::is_ascii_digit);
    let mut text = String::new();
    for (index, character) in characters.iter().copied().enumerate() {
        let separates_thousands =
            || is_digit(index.checked_sub(1)) && (1..=4).all(|offset| is_digit(Some(index + offset)) == (offset < 4));
        match character {
            ',' if separates_thousands() => {}
            ',' => text.push(';'),
            '%' => text += if text.is_empty() || text.ends_with(' ') { "percent" } else { " percent" },
            '#' => text += "no.",
            '"' => text.push('\''),
            '{' => text.push('('),
            '}' => text.push(')'),
            '\\' => text.push('/'),
            _ if is_hidden(character) && character.is_whitespace() => text.push(' '),
            _ if is_hidden(character) => text += &format!("U+{:04X}", u32::from(character)),
            _ => text.push(character),
        }
    }
    if is_formula(&text) { format!("'{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_plain_text_for_spreadsheets_and_pgfplots() {
        for (name, expected) in [
            ("raft (p99)", "raft (p99)"),
            ("loss 10 %, 1,000 nodes, 5% of 1,5", "loss 10 percent; 1000 nodes; 5 percent of 1;5"),
            ("=1+1", "'=1+1"),
            ("-5ms", "-5ms"),
            ("a\u{1b}[31m\r\nb", "aU+001B[31m b"),
            ("#1 {\"x\"} \\input", "no.1 ('x') /input"),
        ] {
            assert_eq!(cell(name), expected);
        }
    }
}
