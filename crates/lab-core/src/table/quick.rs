//! Reduces a table for `--quick`: fewer seeds, and without its most expensive columns and rows.

use super::Table;
use quorate_scenario::numbers::count_with_noun;

/// The seed limit under `--quick` if the table file sets none.
pub(crate) const QUICK_SEEDS_DEFAULT: u32 = 20;

/// The `[quick]` section of a table file.
#[derive(Clone, Debug)]
pub(crate) struct Quick {
    pub(crate) seeds_max: u32,
    /// The limit on the runs of each search.
    pub(crate) runs_max: u32,
    /// The names of the columns, rows and bugs to leave out.
    pub(crate) without: Vec<String>,
}

impl Table {
    /// Returns the reduced table, with a note that lists what was omitted. Each cell keeps its original seed count too, so that
    /// a difference that may be sampling noise is reported as undecided.
    pub fn quick(mut self) -> Table {
        let Quick { seeds_max, runs_max, mut without } = self.quick.clone();
        let column_count = self.columns.len();
        self.columns = self.columns.iter().filter(|column| !self.leaves_out(column, &without)).cloned().collect();
        if self.columns.len() == column_count {
            without.retain(|name| !self.headings_in_file.contains(name));
        }
        self.rows.retain(|row| !without.contains(&row.name));
        self.bugs.retain(|bug| !without.contains(&bug.name));
        for row in &mut self.rows {
            if let Some(search) = row.search.as_mut().filter(|search| search.runs > runs_max) {
                (search.runs, self.answer) = (runs_max, None);
            }
        }
        self.comparison.iter_mut().for_each(|comparison| comparison.leave_out(&without));
        // The table's prose answer may quote a fitted exponent, which changes when columns are dropped.
        if self.columns.len() < column_count && self.rows.iter().any(|row| row.growth.is_some()) {
            self.answer = None;
        }
        self.seeds_max = seeds_max;

        let mut remarks: Vec<String> = self.note.take().into_iter().collect();
        // Only a table of bugs needs this remark: other tables print the number of seeds in each row.
        if !self.bugs.is_empty() {
            remarks.push(format!("--quick runs at most {}.", count_with_noun(seeds_max.into(), "seed")));
        }
        if !without.is_empty() {
            remarks.push(format!("--quick leaves out: {}.", without.join("; ")));
        }
        self.note = (!remarks.is_empty()).then(|| remarks.join(" "));
        self
    }
}
