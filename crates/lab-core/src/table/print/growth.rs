//! Formats each row's claimed order of growth, such as O(n log n), beside the order fitted to its measurements.

use super::verdict_name;
use crate::table::{GrowthFit, TableReport};
use quorate_run::report::text::layout::paragraph;
use quorate_scenario::escape::one_line;
use quorate_scenario::numbers::format_interval;

/// Leaves room for the values on an 80-character line. A longer name goes on a line of its own.
const NAME_WIDTH: usize = 27;

impl TableReport {
    /// Formats one line per fit, followed by an empty line. Returns an empty string if no row claims an order of growth.
    pub(super) fn format_growth(&self) -> String {
        let mut text = String::new();
        for row in &self.rows {
            let Some(fit) = &row.growth else { continue };
            let mut name = one_line(&row.name);
            if name.chars().count() > NAME_WIDTH {
                text += &paragraph("", &std::mem::take(&mut name));
            }
            text += &format_line(&name, fit_fields(fit).each_ref().map(String::as_str));
            text.extend(fit.cell.notes.iter().map(|note| paragraph("  ", note)));
        }
        if text.is_empty() {
            return text;
        }
        let headings = format_line("Growth in the node count n", [self.claimed_heading(), "fitted", "95 % interval", ""]);
        format!("{headings}{text}\n")
    }
}

fn fit_fields(fit: &GrowthFit) -> [String; 4] {
    [
        format!("O({})", fit.claimed.text()),
        fit.fitted().map(|order| order.text()).unwrap_or_default(),
        fit.cell.interval.map(|interval| format_interval(interval, |end| format!("{end:.3}"))).unwrap_or_default(),
        verdict_name(&fit.cell).to_string(),
    ]
}

fn format_line(name: &str, [claimed, fitted, interval, verdict]: [&str; 4]) -> String {
    format!("{}\n", format!("{name:NAME_WIDTH$} {claimed:11} {fitted:13} {interval:>15}  {verdict}").trim_end())
}
