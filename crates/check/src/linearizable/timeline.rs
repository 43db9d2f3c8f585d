//! Draws a counterexample as a text timeline, with a row for each process and a bar for each operation. Time runs from left to
//! right, but not to scale.

use super::part::{OrderConstraint, Part};
use crate::describe;
use crate::history::Operation;
use quorate_collections::CompactSort;

/// The maximum line width in characters: 80 columns minus the report's indent of 8.
const WIDTH_MAX: usize = 72;
/// The columns that a bar spans beyond its label: a dash on each side and the closing mark.
const LABEL_PADDING: usize = 3;
const UNPLACEABLE_MARK: &str = "  <- cannot be ordered";

/// Draws the operations, given as indices into the history, and marks `unplaceable`, the operation that cannot be linearized. If
/// the drawing is too wide, omits those that were last heard of earliest.
pub(super) fn draw(part: &Part<'_>, operations: &[u32], unplaceable: Option<u32>) -> String {
    let history = part.history;
    let operation = |index: u32| &history.operations[index as usize];
    let new_bar = |index: &u32| Bar {
        operation: operation(*index),
        label: describe::operation_label(history, operation(*index), part.keys.len() > 1),
        is_unplaceable: unplaceable == Some(*index),
    };
    let mut bars: Vec<Bar<'_>> = keep_latest_operations(part, operations, unplaceable).iter().map(new_bar).collect();
    let property = match part.constraint {
        OrderConstraint::RealTime => "linearizability",
        OrderConstraint::ProgramOrder => "sequential consistency",
    };
    let mut text = match operations.len() {
        1 => format!("\nthis operation alone violates {property}"),
        count => format!("\nthese {count} operations alone violate {property}"),
    };
    let mut legend = Vec::new();
    let rows = loop {
        if let Some(rows) = draw_rows(&bars) {
            break rows;
        }
        if legend.is_empty() {
            // First try replacing the labels with letters and a legend.
            legend = bars.iter().zip(LETTERS.chars()).map(|(bar, letter)| (letter, bar.label.clone())).collect();
            bars.iter_mut().zip(LETTERS.chars()).for_each(|(bar, letter)| bar.label = letter.to_string());
            continue;
        }
        let earliest =
            (0..bars.len()).filter(|bar| !bars[*bar].is_unplaceable).min_by_key(|bar| last_heard(bars[*bar].operation));
        let Some(dropped) = earliest else { return text };
        bars.remove(dropped);
        legend.remove(dropped);
    };
    if bars.len() < operations.len() {
        text += &format!(" (last {} shown)", bars.len());
    }
    text += ":";
    for row in rows {
        text += "\n";
        text += &row;
    }
    for (letter, label) in legend {
        text += &format!("\n  {letter}: {label}");
    }
    text
}

/// Keeps at most `LETTERS.len()` operations, in history order: `unplaceable` and the latest others.
fn keep_latest_operations(part: &Part<'_>, operations: &[u32], unplaceable: Option<u32>) -> Vec<u32> {
    let mut kept = operations.to_vec();
    if kept.len() > LETTERS.len() {
        let time = |index: &u32| last_heard(&part.history.operations[*index as usize]);
        kept.compact_sort_by_key(|index| std::cmp::Reverse((unplaceable == Some(*index), time(index))));
        kept.truncate(LETTERS.len());
        kept.sort_unstable();
    }
    kept
}

/// An old timeout says less about the violation than a recent answer, although it never ends.
fn last_heard(operation: &Operation) -> i64 {
    operation.response.unwrap_or(operation.invoke)
}

/// One-letter labels that replace long labels; a legend below the drawing expands them.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

struct Bar<'a> {
    operation: &'a Operation,
    label: String,
    is_unplaceable: bool,
}

/// Draws one row per process. Returns `None` if a row exceeds [`WIDTH_MAX`].
fn draw_rows(bars: &[Bar<'_>]) -> Option<Vec<String>> {
    let mut processes: Vec<i64> = bars.iter().map(|bar| bar.operation.process).collect();
    processes.sort_unstable();
    processes.dedup();
    let names: Vec<String> = processes.iter().map(|process| format!("  p{process}")).collect();
    let margin = names.iter().map(String::len).max()? + 2;
    let columns = assign_columns(bars);
    let last_column = columns.last()?.1;
    let mut lines = Vec::new();
    for (process, name) in processes.iter().zip(&names) {
        let mut line: Vec<char> = name.chars().collect();
        let mut is_marked = false;
        for bar in bars.iter().filter(|bar| bar.operation.process == *process) {
            let column_of = |time: i64| margin + columns[columns.partition_point(|(other, _)| *other < time)].1;
            let from = column_of(bar.operation.invoke);
            let to = bar.operation.response.map_or(margin + last_column + 1, column_of);
            bar.draw(&mut line, from, to);
            is_marked |= bar.is_unplaceable;
        }
        let line: String = line.into_iter().collect();
        lines.push(if is_marked { line + UNPLACEABLE_MARK } else { line });
    }
    lines.iter().all(|line| line.chars().count() <= WIDTH_MAX).then_some(lines)
}

/// Assigns a column to each invocation and response time, so that every label fits into its bar. Returns sorted (time, column)
/// pairs.
fn assign_columns(bars: &[Bar<'_>]) -> Vec<(i64, usize)> {
    let mut times: Vec<i64> = bars.iter().map(|bar| bar.operation.invoke).collect();
    times.extend(bars.iter().filter_map(|bar| bar.operation.response));
    times.sort_unstable();
    times.dedup();
    let mut columns: Vec<(i64, usize)> = Vec::new();
    for time in times {
        let mut column = columns.last().map_or(0, |(_, previous_column)| previous_column + 2);
        for bar in bars.iter().filter(|bar| bar.operation.response == Some(time)) {
            let start = columns
                .iter()
                .find(|(other, _)| *other == bar.operation.invoke)
                .map_or(column, |(_, invoke_column)| *invoke_column);
            column = column.max(start + bar.label.chars().count() + LABEL_PADDING);
        }
        columns.push((time, column));
    }
    // Labels of operations without a response must fit too.
    let open_bar_ends = bars.iter().filter(|bar| bar.operation.response.is_none()).map(|bar| {
        let start =
            columns.iter().find(|(other, _)| *other == bar.operation.invoke).map_or(0, |(_, invoke_column)| *invoke_column);
        start + bar.label.chars().count() + LABEL_PADDING
    });
    if let Some((needed, last)) = open_bar_ends.max().zip(columns.last_mut()) {
        last.1 = last.1.max(needed);
    }
    columns
}

impl Bar<'_> {
    /// Draws the bar from one column to another: `|-read 5-|`, or `|-read 5-?` without a response.
    fn draw(&self, line: &mut Vec<char>, from: usize, to: usize) {
        if line.len() <= to {
            line.resize(to + 1, ' ');
        }
        line[from..=to].fill('-');
        line[from] = '|';
        line[to] = if self.operation.response.is_some() { '|' } else { '?' };
        let label: Vec<char> = self.label.chars().collect();
        let start = from + 1 + (to - from).saturating_sub(1 + label.len()) / 2;
        for (cell, letter) in line[start..].iter_mut().zip(label) {
            *cell = letter;
        }
    }
}
