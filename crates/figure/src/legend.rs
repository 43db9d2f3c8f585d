//! Collects and draws the legend: the curves, then the bounds, then the marks of overloaded and missing points.

use crate::canvas::{Anchor, Canvas, POINT, Position};
use crate::layout::{LINE_HEIGHT, MARGIN, TEXT_STYLE};
use crate::marks::{draw_bound, draw_line, draw_mark, draw_missing};
use crate::{Chart, Curve, Mark, NEUTRAL, text};

/// The width of a point line.
const SAMPLE_WIDTH: i32 = 19 * POINT;

pub(crate) struct Entry<'c> {
    pub(crate) text: String,
    symbol: Symbol<'c>,
}

#[derive(Clone, Copy)]
enum Symbol<'c> {
    Curve(&'c Curve),
    /// The bound with this index in its plot.
    Bound(usize),
    Overloaded,
    Missing,
}

pub(crate) fn entries(chart: &Chart) -> Vec<Entry<'_>> {
    let curves = chart.plots.iter().flat_map(|plot| &plot.curves);
    let curves = curves.filter_map(|curve| Some(Entry { text: curve.legend.clone()?, symbol: Symbol::Curve(curve) }));
    let bounds = chart.plots.iter().flat_map(|plot| {
        plot.bounds.iter().enumerate().map(move |(index, bound)| {
            let value = if bound.is_vertical { &plot.x } else { &plot.y }.format_value(bound.value);
            Entry { text: format!("{}: {value}", bound.name), symbol: Symbol::Bound(index) }
        })
    });
    let has_overload = chart.plots.iter().any(|plot| plot.points().any(|point| point.is_overloaded));
    let overloaded = has_overload.then(|| Entry { text: Chart::OVERLOADED.to_string(), symbol: Symbol::Overloaded });
    let has_gaps = chart.plots.iter().any(|plot| plot.curves_with_gaps().next().is_some());
    let missing = has_gaps.then(|| Entry { text: Chart::NO_VALUE.to_string(), symbol: Symbol::Missing });
    let mut entries: Vec<Entry<'_>> = Vec::new();
    for entry in curves.chain(bounds).chain(overloaded).chain(missing) {
        if entries.iter().all(|listed| listed.text != entry.text) {
            entries.push(entry);
        }
    }
    entries
}

/// Draws the legend below `y`, and returns the y coordinate of its bottom edge.
pub(crate) fn draw_legend(canvas: &mut Canvas, chart: &Chart, mut y: i32) -> i32 {
    let mut entries = entries(chart);
    let is_renamed = entries.iter().any(|entry| chart.renamed.iter().any(|(old, _)| *old == entry.text));
    for entry in &mut entries {
        if let Some((_, text)) = chart.renamed.iter().rfind(|(old, _)| *old == entry.text) {
            entry.text.clone_from(text);
        }
    }
    entries.retain(|entry| !entry.text.is_empty());
    // A single curve needs no legend, because the label of the vertical axis suffices.
    if entries.is_empty() || (matches!(entries[..], [Entry { symbol: Symbol::Curve(_), .. }]) && !is_renamed) {
        return y;
    }
    let mut x = MARGIN;
    y += LINE_HEIGHT;
    for Entry { text, symbol } in entries {
        let sample_width = match symbol {
            Symbol::Curve(Curve { mark: Mark::Dots | Mark::Rings | Mark::Crosses, .. })
            | Symbol::Overloaded
            | Symbol::Missing => 8 * POINT,
            Symbol::Curve(_) | Symbol::Bound(_) => SAMPLE_WIDTH,
        };
        let lines = text::wrap(&text, TEXT_STYLE.size, canvas.width - 2 * MARGIN - sample_width - 3 * POINT);
        let width = sample_width + 3 * POINT + lines.iter().map(|line| text::width(line, TEXT_STYLE.size)).max().unwrap_or(0);
        if x > MARGIN && (x + width > canvas.width - MARGIN || lines.len() > 1) {
            (x, y) = (MARGIN, y + LINE_HEIGHT);
        }
        draw_symbol(canvas, symbol, (x, y - 5 * POINT / 2), sample_width);
        for (index, line) in lines.iter().enumerate() {
            y += if index > 0 { LINE_HEIGHT } else { 0 };
            canvas.text(line, (x + sample_width + 3 * POINT, y), Anchor::Start, TEXT_STYLE);
        }
        x += if lines.len() > 1 { canvas.width } else { width + 7 * POINT };
    }
    y + 2 * POINT
}

fn draw_symbol(canvas: &mut Canvas, symbol: Symbol<'_>, (left, middle): Position, width: i32) {
    let (ends, centre) = ([(left, middle), (left + width, middle)], (left + width / 2, middle));
    match symbol {
        Symbol::Curve(curve) => {
            draw_line(canvas, &ends, curve);
            draw_mark(canvas, centre, curve.mark, curve.style, false);
        }
        Symbol::Bound(index) => draw_bound(canvas, ends, index),
        Symbol::Overloaded => draw_mark(canvas, centre, Mark::Dots, NEUTRAL, true),
        Symbol::Missing => draw_missing(canvas, centre, NEUTRAL),
    }
}
