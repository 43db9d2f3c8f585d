//! Formats availability over time and for each *side*: a group of nodes that can reach each other, or that are down.

use crate::report::access::OperationCounts;
use crate::report::operations_over_time::OperationsOverTime;
use crate::report::section::Part;
use quorate_engine::collections::CompactSort;
use quorate_engine::time::format_duration;
use quorate_scenario::metrics::analysis::sides::{Period, Requests, Side, Sides};
use quorate_scenario::numbers::{count_with_noun, format_count, format_nanos, list_counts};

const PERIODS_MAX: usize = 6;
/// Finding the sides of a period takes time in proportion to the nodes that are down.
pub(super) const COUNTED_PERIODS_MAX: usize = 200;
const SIDES_MAX: usize = 4;

/// Returns a line for each period in which nodes were partitioned or down. If there are several periods, a line of totals
/// follows.
pub(super) fn by_side(sides: &Sides) -> Vec<String> {
    let mut lines = Vec::new();
    // If there are too many periods, keep those with the most requests.
    let mut periods: Vec<&Period> = sides.periods.iter().collect();
    if periods.len() > PERIODS_MAX {
        periods.compact_sort_by_key(|period| std::cmp::Reverse(period.sides.iter().map(|side| side.requests.sent).sum::<u64>()));
        periods.truncate(PERIODS_MAX);
        periods.compact_sort_by_key(|period| period.from);
    }
    for period in &periods {
        let repetition = match period.count {
            1 => String::new(),
            count => format!(", {} times, {} in total", format_count(count), format_nanos(period.total_length)),
        };
        let describe_side =
            |side: &Side| format!("{} ({:#}) {}", side.reachability.name(), side.nodes, describe_requests(&side.requests));
        let side_texts: Vec<String> = period.sides.iter().take(SIDES_MAX).map(describe_side).collect();
        let omission_note = match period.sides.len().saturating_sub(SIDES_MAX) {
            0 => String::new(),
            omitted_count => format!("; and {}", count_with_noun(omitted_count as u64, "more side")),
        };
        let time_range = format!("{} to {}{repetition}:", format_nanos(period.from.0), format_nanos(period.to.0));
        lines.push(format!("{time_range} {}{omission_note}", side_texts.join("; ")));
    }
    if sides.periods.len() > PERIODS_MAX {
        let omitted = count_with_noun((sides.periods.len() - PERIODS_MAX) as u64, "more pattern");
        let bound = if sides.periods.len() >= COUNTED_PERIODS_MAX { "at least " } else { "" };
        lines.push(format!("and {bound}{omitted} in which nodes were cut off or down"));
    }
    if sides.periods.len() > 1 {
        let (majority, minority) = (describe_requests(&sides.majority), describe_requests(&sides.minority));
        lines.push(format!("over all these periods, the majority side {majority}; other nodes {minority}"));
    }
    lines
}

fn describe_requests(requests: &Requests) -> String {
    match requests.sent {
        0 => "got no requests".to_string(),
        sent => format!("answered {} of {}", format_count(requests.answered), format_count(sent)),
    }
}

/// Formats operation counts by status, such as `12 in total: 10 ok, 2 refused`.
pub(super) fn operation_counts(counts: &OperationCounts) -> String {
    let OperationCounts { total, ok, refused, unknown, unsent } = *counts;
    let results = [(ok, "ok"), (refused, "refused"), (unknown, "unknown"), (unsent, "unsent")];
    format!("{} in total: {}", format_count(total), list_counts(&results))
}

/// The characters of the heat map, from lightest (no operations) to darkest (the maximum).
pub(super) const SHADES: [char; 9] = [' ', '.', ':', '-', '=', '+', '*', '#', '@'];

/// Draws a heat map with a row for each operation status that occurred and a column for each time slice.
pub(super) fn over_time(operations: &OperationsOverTime) -> Part {
    let total = operations.series(|counts| counts.total);
    let max = total.iter().copied().max().unwrap_or(0).max(1);
    let (slice, darkest_meaning) = (format_duration(operations.slice), count_with_noun(max, "operation"));
    let caption = format!("operations by start time (one column is {slice}; @ is {darkest_meaning})");
    let (ok, refused) = (operations.series(|counts| counts.ok), operations.series(|counts| counts.refused));
    let unknown = operations.series(|counts| counts.unknown);
    let mut lines = String::new();
    for (name, series) in [("total", total), ("ok", ok), ("refused", refused), ("unknown", unknown)] {
        if series.iter().any(|count| *count > 0) {
            lines += &format!("  {name:>8}  |{}|\n", series.iter().map(|count| shade(*count, max)).collect::<String>());
        }
    }
    Part::Drawing(caption, lines)
}

/// Maps a count to a heat map character. Rounds up, so that a single operation is visible.
fn shade(count: u64, max: u64) -> char {
    let steps = SHADES.len() as u64 - 1;
    SHADES[(count * steps).div_ceil(max).min(steps) as usize]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shades_are_proportional() {
        let shades: String = [0, 1, 25, 50, 75, 99, 100].into_iter().map(|count| shade(count, 100)).collect();
        assert_eq!(shades, " .:=*@@");
        assert_eq!((shade(1, 1_000_000), shade(0, 1)), ('.', ' '));
    }
}
