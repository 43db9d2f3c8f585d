//! Turns the runs of a comparison into its cells.

use super::claims::ClaimVerdict;
use super::cost::{ADDED_BYTES, CHANGE_BYTES, IDLE_BYTES_PER_SECOND};
use super::faults::{AVAILABILITY_WORDS, GUARANTEE_WITHOUT_LIAR, all_check_names, combine_availability};
use super::grid::{Block, format_cell};
use super::plan::CellIndex;
use super::probe::Probe;
use super::{Comparison, QuantityColumn, QuantityKind};
use crate::expect::RunResults;
use crate::run::SeedResult;
use crate::statistics::{Interval, Moments, Support, mean};
use crate::table::plan::Margin;
use crate::table::report::runs_cell;
use crate::table::{Cell, CellVerdict, RowReport, TablePlan, TableReport};
use std::collections::BTreeMap;

const SECONDS_PER_MONTH: f64 = 30.0 * 86_400.0;

/// Numbers that differ by less than this factor tie, so that a few bytes or microseconds beat nobody.
const TIE_FACTOR: f64 = 1.05;

/// What the report of a comparison has beyond its cells.
#[derive(Clone, PartialEq, Debug)]
pub struct ComparisonReport {
    /// The number of replicas; `None` if every column has its own.
    pub nodes: Option<u32>,
    pub quantities: Vec<QuantityReport>,
    pub claims: Vec<ClaimVerdict>,
    /// The names of the guarantees, the strongest first.
    pub guarantees: Vec<String>,
    /// For each row, the number of nodes besides the replicas, such as a view server.
    pub extra_nodes: Vec<u32>,
    pub(super) blocks: Vec<Block>,
}

/// A column of a comparison.
#[derive(Clone, PartialEq, Debug)]
pub struct QuantityReport {
    pub(crate) kind: QuantityKind,
    /// The indices of the columns in which mechanisms compete.
    pub(crate) criteria: Vec<usize>,
}

/// A cell with its position in an order of all cells of its column, in which less is better.
#[derive(Clone, Default)]
pub(super) struct RankedCell {
    pub(super) cell: Cell,
    pub(super) rank: Option<f64>,
}

pub(super) type Cells = BTreeMap<CellIndex, RankedCell>;

impl Comparison {
    /// Fills in the columns and rows of the report, and what only a comparison has.
    pub(in crate::table) fn fill_report(&self, plan: &TablePlan, runs: &[&[SeedResult]], report: &mut TableReport) {
        let mut cells: Cells = self.planned.cells.keys().map(|&cell| (cell, self.measure(cell, plan, runs))).collect();
        let rows: Vec<usize> = self.rows.iter().filter_map(|name| self.mechanism_index(name).ok()).collect();
        let quantity = |column: &QuantityColumn| QuantityReport {
            kind: column.kind,
            criteria: column.criteria.iter().map(|name| self.column_index(name)).collect(),
        };
        let quantities: Vec<QuantityReport> = self.quantities.iter().map(quantity).collect();
        for (column, quantity) in quantities.iter().enumerate().filter(|(_, quantity)| quantity.kind == QuantityKind::BeatenBy) {
            for &row in &rows {
                let winner = beaten_by(row, &rows, &quantity.criteria, &cells);
                let word = winner.map(|winner| winner.map_or(NOT_BEATEN, |winner| self.mechanisms[winner].name()).to_string());
                cells.insert((row, column), RankedCell { cell: Cell { word, ..Cell::default() }, rank: None });
            }
        }
        let claims = self.judge_claims(&mut cells);
        let row_report = |&row: &usize| RowReport {
            growth: None,
            name: self.mechanisms[row].name().to_string(),
            measure: self.mechanisms[row].protocol.clone(),
            note: None,
            cells: (0..self.quantities.len()).map(|column| cells[&(row, column)].cell.clone()).collect(),
        };
        report.columns = self.quantities.iter().map(|column| column.name.clone()).collect();
        report.rows = rows.iter().map(row_report).collect();
        report.comparison = Some(ComparisonReport {
            nodes: self.quantities.iter().any(|column| column.nodes.is_none()).then_some(self.nodes),
            quantities,
            claims,
            guarantees: self.guarantees.iter().map(|guarantee| guarantee.name.clone()).collect(),
            extra_nodes: rows.iter().map(|&row| self.mechanisms[row].nodes_before + self.mechanisms[row].nodes_after).collect(),
            blocks: self.blocks(&rows, &cells),
        });
    }

    fn measure(&self, index: CellIndex, plan: &TablePlan, runs_by_scenario: &[&[SeedResult]]) -> RankedCell {
        let column = &self.quantities[index.1];
        let mut cell = Cell::default();
        let (mut runs, mut liar_runs): (Vec<&SeedResult>, Vec<&SeedResult>) = (Vec::new(), Vec::new());
        for cell_runs in &self.planned.cells[&index] {
            let results = &runs_by_scenario[cell_runs.scenario][..cell_runs.seeds as usize];
            let of_probe = runs_cell(&plan.scenarios[cell_runs.scenario], results);
            cell.provenance = cell.provenance.or(of_probe.provenance);
            if self.planned.probes[cell_runs.scenario].probe == Probe::Liar {
                // A check that a liar breaks costs the guarantee, and is not reported as a defect of the protocol.
                liar_runs.extend(results);
                continue;
            }
            runs.extend(results);
            cell.notes.extend(of_probe.notes);
            cell.failed_checks.extend(of_probe.failed_checks);
        }
        let indices_in = |runs: &[&SeedResult]| -> Vec<usize> {
            runs.iter().filter_map(|run| run.metric(column.kind.name())).map(|index| index as usize).collect()
        };
        let (rank, word) = match column.kind {
            QuantityKind::Availability(..) => {
                let word = combine_availability(&indices_in(&runs));
                // Refusing and waiting are equally unavailable.
                (word.map(|word| word.min(2)), word.map(|word| AVAILABILITY_WORDS[word]))
            }
            QuantityKind::Guarantee => {
                let index = self.combine_guarantees(&runs, &liar_runs);
                (Some(index), Some(self.guarantees.get(index).map_or("none", |guarantee| &guarantee.name)))
            }
            QuantityKind::Refuted if !runs.is_empty() => {
                let weakest = indices_in(&runs).into_iter().max();
                let word = weakest.map_or("nothing", |index| all_check_names(&self.guarantees)[index]);
                (Some(weakest.map_or(0, |index| index + 1)), Some(word))
            }
            QuantityKind::Refuted | QuantityKind::BeatenBy => (None, None),
            _ => {
                self.measure_number(index, &runs, &mut cell);
                return RankedCell { rank: cell.measured, cell };
            }
        };
        RankedCell { cell: Cell { word: word.map(str::to_string), ..cell }, rank: rank.map(|rank| rank as f64) }
    }

    /// The weakest of the guarantees that the runs earned. A guarantee against a liar also needs all runs with a liar,
    /// and is not granted without such runs.
    fn combine_guarantees(&self, runs: &[&SeedResult], liar_runs: &[&SeedResult]) -> usize {
        let weakest = |runs: &[&SeedResult], metric: &str| {
            runs.iter().filter_map(|run| run.metric(metric)).map(|index| index as usize).max().unwrap_or(self.guarantees.len())
        };
        let earned = weakest(runs, QuantityKind::Guarantee.name());
        let needs_liar = self.guarantees.get(earned).is_some_and(|guarantee| guarantee.needs_liar);
        if needs_liar && weakest(liar_runs, QuantityKind::Guarantee.name()) > earned {
            weakest(runs, GUARANTEE_WITHOUT_LIAR)
        } else {
            earned
        }
    }

    fn measure_number(&self, index: CellIndex, runs: &[&SeedResult], cell: &mut Cell) {
        let column = &self.quantities[index.1];
        let values: Vec<f64> = runs.iter().filter_map(|run| self.value_in(run, column)).collect();
        let failed = runs.iter().filter(|run| run.metrics.is_empty()).count();
        if failed > 0 {
            cell.notes.push(format!("the change did not succeed in time in {failed} of {} runs", runs.len()));
        }
        cell.unit = column.kind.unit();
        cell.closed_form = self.planned.closed_forms.get(&index).copied();
        if values.is_empty() {
            return;
        }
        let is_constant = values.iter().all(|value| *value == values[0]);
        let measured = if is_constant { values[0] } else { mean(&values) };
        cell.measured = Some(measured);
        let interval = (!is_constant).then(|| Moments::of(&values).interval(Support::NonNegative, 0.95));
        cell.interval = interval.filter(|interval| *interval != Interval::UNBOUNDED);
        if let Some(closed_form) = cell.closed_form {
            let agrees = Margin::Absolute(0.0).accepts(measured, closed_form, None);
            cell.verdict = Some(if agrees { CellVerdict::Agrees } else { CellVerdict::Differs });
            cell.tolerance = Some("exact".to_string());
            if !agrees {
                let shown = format_cell(&Cell { measured: Some(closed_form), ..cell.clone() }, column.kind);
                cell.notes.push(format!("the closed form gives {shown}"));
            }
        }
    }

    fn value_in(&self, run: &SeedResult, column: &QuantityColumn) -> Option<f64> {
        let Some(price_file) = self.price_file_of(column) else { return run.metric(column.kind.name()) };
        let mut bytes = CHANGE_BYTES.map(|_| 0.0);
        for (class, bytes) in bytes.iter_mut().enumerate() {
            *bytes = match column.kind {
                QuantityKind::Bill => {
                    run.metric(ADDED_BYTES[class])? * self.changes as f64
                        + run.metric(IDLE_BYTES_PER_SECOND[class])? * SECONDS_PER_MONTH
                }
                _ => run.metric(CHANGE_BYTES[class])? * self.changes as f64,
            };
        }
        Some(self.prices.get(price_file)?.dollars(bytes))
    }
}

/// The word for a mechanism on the Pareto front.
pub(crate) const NOT_BEATEN: &str = "nothing";

/// Finds a mechanism that dominates `row`, preferably one that nothing dominates. `None` if the row lacks a value.
fn beaten_by(row: usize, rows: &[usize], criteria: &[usize], cells: &Cells) -> Option<Option<usize>> {
    let ranks = |row: usize| -> Option<Vec<f64>> {
        // Words are ranked by their index, which must not tie with the next one.
        let rank = |cell: &RankedCell| cell.rank.map(|rank| if cell.cell.word.is_some() { libm::exp2(rank) } else { rank });
        criteria.iter().map(|column| rank(&cells[&(row, *column)])).collect()
    };
    let beats =
        |winner: usize, loser: usize| ranks(winner).zip(ranks(loser)).is_some_and(|(winner, loser)| dominates(&winner, &loser));
    ranks(row)?;
    let winners = rows.iter().copied().filter(|other| beats(*other, row));
    Some(winners.min_by_key(|winner| rows.iter().any(|other| beats(*other, *winner))))
}

/// Whether the first costs are clearly lower in one place, and clearly higher in none.
fn dominates(first: &[f64], second: &[f64]) -> bool {
    let is_better_somewhere = |a: &[f64], b: &[f64]| a.iter().zip(b).any(|(a, b)| a * TIE_FACTOR < *b);
    is_better_somewhere(first, second) && !is_better_somewhere(second, first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dominance_needs_a_clear_gain_and_no_clear_loss() {
        for (first, second, expected) in [
            ([1.0, 5.0], [2.0, 5.0], true),
            ([0.0, 5.1], [0.1, 5.0], true),
            ([1.0, 6.0], [2.0, 5.0], false),
            ([1.0, 5.0], [1.02, 5.0], false),
            ([0.0, 0.0], [0.0, 0.0], false),
        ] {
            assert_eq!(dominates(&first, &second), expected, "{first:?} against {second:?}");
        }
    }
}
