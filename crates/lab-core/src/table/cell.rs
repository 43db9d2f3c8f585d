//! Finds the runs behind a cell that the user names as `ROW | COLUMN`.

use super::comparison::Probe;
use super::counted::{CountedMessages, MeasuredPart};
use super::plan::PlannedCell;
use super::scenarios::{CellRuns, SkipReason};
use super::{Job, MUSEUM_COLUMNS, TablePlan};
use quorate_run::estimate::Measure;
use quorate_run::run::RunFailure;
use quorate_scenario::expect::{Aggregate, Statistic, VerdictStatus};
use quorate_scenario::units::quoted;

/// The runs of one cell.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SelectedCell {
    /// The full names of the row and the column, as `ROW | COLUMN`.
    pub name: String,
    /// The index into [`TablePlan::scenarios`].
    pub scenario: usize,
    /// 0 if the cell searches the scenario instead of running its seeds.
    pub seeds: u32,
    /// What the scenario alone does not say about the cell.
    pub note: Option<String>,
    /// Whether the cell measures only the last operation of each run.
    pub measures_last_operation: bool,
    /// Whether the cell is about the first run that finds a planted bug.
    seeks_bug: bool,
    row: usize,
    column: usize,
}

impl TablePlan {
    /// Finds a cell by `ROW | COLUMN`. In a comparison, `ROW | COLUMN | EXPERIMENT` chooses among the experiments of a cell.
    ///
    /// # Errors
    /// Returns a message if no single cell has this name, or if the cell has no runs.
    pub fn select_cell(&self, text: &str) -> Result<SelectedCell, String> {
        let (rows, columns) = self.row_and_column_names();
        // A name may itself contain a bar.
        let (row, rest) = split_name(text, &rows);
        let row = find_name("row", row, &rows)?;
        let (column, experiment) = match rest {
            Some(rest) => split_name(rest, &columns),
            None if columns.len() == 1 => (columns[0], None),
            None => return Err(format!("write 'ROW | COLUMN'; the columns are:{}", numbered(&columns))),
        };
        let column = find_name("column", column, &columns)?;
        let name = format!("{} | {}", rows[row], columns[column]);
        let no_runs = |reason: &str| format!("the cell {} has no runs: {reason}", quoted(&name));
        let cell = |runs: CellRuns, note: Option<String>| {
            let CellRuns { scenario, seeds, .. } = runs;
            SelectedCell {
                name: name.clone(),
                scenario,
                seeds,
                note,
                measures_last_operation: false,
                seeks_bug: false,
                row,
                column,
            }
        };
        if let Some(comparison) = &self.table.comparison {
            let experiments = comparison.experiments(row, column);
            let names: Vec<&str> = experiments.iter().map(|(probe, _)| probe.name()).collect();
            if experiments.is_empty() {
                return Err(no_runs("it compares other cells, or its experiment needs another number of nodes"));
            }
            let (probe, runs) = experiments[experiment.map_or(Ok(0), |name| find_name("experiment", name.trim(), &names))?];
            let mut note = format!("This is the experiment \"{}\": {}.", probe.name(), probe.description());
            if names.len() > 1 {
                note += &format!(" The cell combines {}; choose one with 'ROW | COLUMN | EXPERIMENT'.", names.join(", "));
            }
            return Ok(SelectedCell { measures_last_operation: probe == Probe::Cost, ..cell(runs, Some(note)) });
        }
        if experiment.is_some() {
            return Err("write 'ROW | COLUMN'; only the cells of a comparison have a third part".to_string());
        }
        if let Some(bug) = self.bugs.get(row) {
            return match (MUSEUM_COLUMNS[column].0, bug.searched) {
                ("found_in_seeds" | "shrunk_faults", _) => Ok(SelectedCell { seeks_bug: true, ..cell(bug.planted, None) }),
                ("false_alarms", _) => Ok(cell(bug.without_bug, None)),
                ("found_in_states", Some([scenario, _])) => {
                    let note = "The cell searches all orders of events in this scenario, as quorate explore does.";
                    Ok(cell(CellRuns { scenario, seeds: 0, seeds_in_file: 0 }, Some(note.to_string())))
                }
                ("found_in_states", None) => Err(no_runs("the bug has no search, or --quick or --seeds skips it")),
                _ => Err(no_runs("its value is written in the table")),
            };
        }
        match (&self.cells[row][column], &self.table.rows[row].search) {
            (PlannedCell::Skipped(SkipReason::LeftOut), _) => Err(no_runs("the row leaves this column out")),
            (PlannedCell::Skipped(SkipReason::NotBuilt(reason) | SkipReason::Unfit(reason)), _) => Err(no_runs(reason)),
            (PlannedCell::Measured(measured), None) => Ok(cell(measured.runs, None)),
            (PlannedCell::Measured(measured), Some(search)) => {
                let note = format!("The cell tunes {}. This is the scenario before tuning.", search.ranges.join(", "));
                Ok(cell(CellRuns { seeds: 0, ..measured.runs }, Some(note)))
            }
        }
    }

    /// The seed of the run that shows a cell best: its first, or in a museum the first that finds the bug.
    ///
    /// # Errors
    /// Like [`TablePlan::run`].
    pub fn seed_to_show(&self, cell: &SelectedCell) -> Result<u64, RunFailure> {
        let first_seed = self.scenarios[cell.scenario].plan.seed;
        let seeds = if cell.seeks_bug { cell.seeds } else { 0 };
        for seed in (0..seeds).map(|offset| first_seed + u64::from(offset)) {
            if self.run(Job { scenario: cell.scenario, seed })?.verdict == VerdictStatus::Failed {
                return Ok(seed);
            }
        }
        Ok(first_seed)
    }

    pub fn measured_part(&self, cell: &SelectedCell, seed: u64) -> Result<Option<MeasuredPart>, RunFailure> {
        let plan = &self.scenarios[cell.scenario].plan;
        if let Some(comparison) = &self.table.comparison {
            return comparison.measured_part(plan, Job { scenario: cell.scenario, seed }, cell.column);
        }
        let Some([metric]) = self.measure_of(cell).map(|measure| &measure.inputs[..]) else { return Ok(None) };
        Ok(CountedMessages::of_metric(plan, seed, metric)?.map(MeasuredPart::Messages))
    }

    /// The value that one run contributes to a cell, as a measure. In a comparison, it names the times of the run with `seed`.
    ///
    /// # Errors
    /// Like [`TablePlan::run`].
    pub fn measure_of_run(&self, cell: &SelectedCell, seed: u64) -> Result<Option<String>, RunFailure> {
        if let Some(comparison) = &self.table.comparison {
            let job = Job { scenario: cell.scenario, seed };
            return comparison.measure_of_run(&self.scenarios[cell.scenario].plan, job, cell.column);
        }
        let has_value_of_run = |measure: &&Measure| !matches!(measure.aggregate, Aggregate::Combined | Aggregate::EventRate);
        Ok(self.measure_of(cell).filter(has_value_of_run).map(|measure| measure.formula.text.clone()))
    }

    /// The measure of a cell as the table writes it, unless it is the mean of [`TablePlan::measure_of_run`].
    pub fn statistic_of(&self, cell: &SelectedCell) -> Option<&str> {
        let is_mean = |measure: &Measure| matches!(measure.aggregate, Aggregate::Statistic(Statistic::Mean) | Aggregate::Share);
        self.measure_of(cell).filter(|measure| !is_mean(measure))?;
        Some(self.table.rows[cell.row].measures.at(&self.table.columns[cell.column])?.text().trim())
    }

    fn measure_of(&self, cell: &SelectedCell) -> Option<&Measure> {
        match self.cells.get(cell.row)?.get(cell.column)? {
            PlannedCell::Measured(measured) => Some(&measured.measure),
            PlannedCell::Skipped(_) => None,
        }
    }

    /// The names as the text report prints them.
    fn row_and_column_names(&self) -> (Vec<&str>, Vec<&str>) {
        let table = &self.table;
        match &table.comparison {
            Some(comparison) => (comparison.row_names().collect(), comparison.columns().map(|(name, _)| name).collect()),
            None if table.bugs.is_empty() => {
                (table.rows.iter().map(|row| &*row.name).collect(), table.columns.iter().map(|column| &*column.name).collect())
            }
            None => (table.bugs.iter().map(|bug| &*bug.name).collect(), MUSEUM_COLUMNS.map(|(_, heading)| heading).to_vec()),
        }
    }
}

/// Splits a text after the longest of `names` that precedes a bar or the end, or else at the first bar.
fn split_name<'t>(text: &'t str, names: &[&str]) -> (&'t str, Option<&'t str>) {
    let mut splits: Vec<_> = text.match_indices('|').map(|(at, _)| (text[..at].trim(), Some(&text[at + 1..]))).collect();
    splits.push((text.trim(), None));
    *splits.iter().rfind(|(name, _)| names.contains(name)).unwrap_or(&splits[0])
}

/// Finds a name by itself, or else by its position from 1, or else by a part that no other name has.
fn find_name(noun: &str, text: &str, names: &[&str]) -> Result<usize, String> {
    let matching = |is_match: &dyn Fn(&str) -> bool| (0..names.len()).filter(|index| is_match(names[*index])).collect();
    let mut found: Vec<usize> = matching(&|name| name == text);
    if found.is_empty() {
        found = match text.parse::<usize>() {
            Ok(position) if (1..=names.len()).contains(&position) => vec![position - 1],
            // 10 must not select "n = 100".
            Ok(_) => matching(&|name| name.split(|letter: char| !letter.is_ascii_digit()).any(|number| number == text)),
            Err(_) => matching(&|name| name.to_lowercase().contains(&text.to_lowercase())),
        };
    }
    match found[..] {
        [index] => Ok(index),
        [] => Err(format!("no {noun} matches {}; write one of these names or numbers:{}", quoted(text), numbered(names))),
        _ => Err(format!("several {noun}s match {}; write one of these names or numbers:{}", quoted(text), numbered(names))),
    }
}

fn numbered(names: &[&str]) -> String {
    names.iter().zip(1..).map(|(name, position)| format!("\n  {position:>2}  {}", quoted(name))).collect::<Vec<_>>().concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_goes_before_a_position_and_a_part() {
        let names = ["3", "n = 10", "n = 100", "Raft", "Raft | leases"];
        for (text, expected) in [
            ("3", Some(0)),
            ("2", Some(1)),
            ("10", Some(1)),
            ("Raft", Some(3)),
            ("LEASE", Some(4)),
            ("n =", None),
            ("0", None),
            ("", None),
        ] {
            assert_eq!(find_name("row", text, &names).ok(), expected, "{text}");
        }
        assert_eq!(split_name("Raft | leases | 2", &names), ("Raft | leases", Some(" 2")));
        assert_eq!(split_name("lease|2|crash", &names), ("lease", Some("2|crash")));
    }
}
