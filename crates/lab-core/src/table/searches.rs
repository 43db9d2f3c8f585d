//! Computes the cells of rows with `search`. Such a cell tunes its scenario once for each of its seeds, with the method of its
//! column, and shows the mean of the confirmed results. A last row ranks the methods.

use super::plan::{PlannedCell, TablePlan};
use super::report::{Cell, RowReport, TableReport};
use super::{Basis, TableScenario};
use crate::search::{Budget, Goal, Method, Tuning, TuningQuestion};
use quorate_run::estimate::Estimate;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Unit;
use quorate_scenario::statistics::{Interval, Moments, Support};

/// The name of the row that ranks the methods.
pub(crate) const RANK_ROW: &str = "mean rank";

/// Repeats start this many seeds apart, which is more than a search uses.
const SEEDS_PER_REPEAT: u64 = 10_000_000;

/// The `search` of a row.
#[derive(Clone, Debug)]
pub(crate) struct RowSearch {
    pub(crate) ranges: Vec<String>,
    pub(crate) goal: Goal,
    pub(crate) runs: u32,
}

/// One search that a table needs.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TableSearch<'p> {
    pub scenario: &'p TableScenario,
    pub question: TuningQuestion,
    pub budget: Budget,
    row: usize,
    column: usize,
}

impl TablePlan {
    /// The searches of all cells. [`TablePlan::report`] leaves those cells empty until [`TablePlan::add_searches`] fills them.
    pub fn searches(&self) -> Vec<TableSearch<'_>> {
        let mut searches = Vec::new();
        for (row, (table_row, cells)) in self.table.rows.iter().zip(&self.cells).enumerate() {
            let Some(RowSearch { ranges, goal, runs }) = &table_row.search else { continue };
            for (column, cell) in cells.iter().enumerate() {
                let PlannedCell::Measured(cell) = cell else { continue };
                let scenario = &self.scenarios[cell.runs.scenario];
                let method = self.table.columns[column].method.unwrap_or(Method::DEFAULT);
                let question = TuningQuestion { method, ..TuningQuestion::new(ranges, *goal, table_row.measure()) };
                searches.extend((0..u64::from(cell.runs.seeds)).map(|repeat| {
                    let first_seed = Some(scenario.plan.seed.saturating_add(repeat * SEEDS_PER_REPEAT));
                    let budget = Budget { first_seed, ..Budget::of(*runs) };
                    TableSearch { scenario: &scenario.source, question: question.clone(), budget, row, column }
                }));
            }
        }
        searches
    }

    /// Fills in the results of [`TablePlan::searches`], in the same order.
    pub fn add_searches(&self, report: &mut TableReport, results: &[Tuning]) {
        let searches = self.searches();
        if searches.is_empty() {
            return;
        }
        let done = || searches.iter().zip(results);
        // A search whose winner does not hold is worse than any other.
        let cost = |(search, result): (&TableSearch<'_>, &Tuning)| match result.verdict() {
            VerdictStatus::Held => search.question.goal.cost_of(result.value),
            _ => f64::INFINITY,
        };
        let mut ranks = vec![Vec::new(); report.columns.len()];
        for (search, result) in done() {
            let rivals = done().filter(|(other, _)| other.row == search.row && other.budget == search.budget).map(cost);
            let own = cost((search, result));
            let ahead: f64 = rivals.map(|rival| if rival == own { 0.5 } else { f64::from(rival < own) }).sum();
            ranks[search.column].push(ahead + 0.5);
        }
        for repeats in
            done().collect::<Vec<_>>().chunk_by(|(one, _), (other, _)| (one.row, one.column) == (other.row, other.column))
        {
            let (search, first_result) = repeats[0];
            let held = repeats.iter().filter(|(_, result)| result.verdict() == VerdictStatus::Held);
            let values: Vec<f64> = held.map(|(_, result)| result.value).collect();
            let mut cell = mean_cell(&values, first_result.unit);
            if values.len() < repeats.len() {
                let failed = repeats.len() - values.len();
                cell.notes
                    .push(format!("{failed} of {} searches found no setting that held; the mean omits them", repeats.len()));
            }
            let estimates: Vec<Estimate> = repeats.iter().map(|(_, result)| result.estimate.clone()).collect();
            cell.notes.extend(Estimate::pooled_notes(&estimates));
            report.rows[search.row].cells[search.column] = cell;
            let RowReport { measure, .. } = &mut report.rows[search.row];
            *measure = format!("{}, {} × {} runs", search.question.measure, repeats.len(), search.budget.runs);
        }
        report.runs += results.iter().map(|result| result.runs).sum::<u64>();
        report.rows.push(RowReport {
            name: RANK_ROW.to_string(),
            measure: "rank among the columns, over all rows and repeats; 1 is best".to_string(),
            formula: None,
            note: None,
            cells: ranks.iter().map(|ranks| mean_cell(ranks, Unit::Count)).collect(),
            growth: None,
            claimed_basis: Basis::Measurement,
        });
    }
}

fn mean_cell(values: &[f64], unit: Unit) -> Cell {
    let moments = (!values.is_empty()).then(|| Moments::of(values));
    let interval =
        moments.map(|moments| moments.interval(Support::Real, 0.95)).filter(|interval| *interval != Interval::UNBOUNDED);
    Cell { measured: moments.map(|moments| moments.mean), interval, unit: Some(unit), ..Cell::default() }
}
