//! Shows which marks the runs have reached.

use crate::report::section::{Part, Section};
use crate::run::MarkTally;
use quorate_engine::collections::CompactSort;
use quorate_scenario::numbers::{count_with_noun, format_count};

/// The short report names only this many marks.
const NAMED_MARKS_MAX: usize = 2;

impl MarkTally {
    /// The line of a short report, as (label, sentence). `None` if every mark was reached.
    pub fn fact(&self) -> Option<(&'static str, String)> {
        let missed: Vec<String> = self.0.iter().filter(|(_, runs)| **runs == 0).map(|(mark, _)| format!("\"{mark}\"")).collect();
        let sentence = match missed.len() {
            0 => return None,
            1..=NAMED_MARKS_MAX => missed.join(" and "),
            count => format!("{} and {}", missed[0], count_with_noun(count as u64 - 1, "other mark")),
        };
        Some(("Not reached", sentence))
    }

    /// The section of a full report, with the rarest mark first. `None` if the protocol has no marks.
    pub fn section(&self) -> Option<Section> {
        let mut marks: Vec<_> = self.0.iter().collect();
        marks.compact_sort_by_key(|(_, runs)| **runs);
        let line = |(mark, runs): (&&str, &u64)| {
            let runs = if *runs == 0 { "never".to_string() } else { format_count(*runs) };
            Part::Paragraph(format!("  {runs:>9}  "), mark.to_string())
        };
        let parts = marks.into_iter().map(line).collect();
        (!self.0.is_empty()).then_some(Section { heading: "Runs that reached each mark", parts })
    }
}
