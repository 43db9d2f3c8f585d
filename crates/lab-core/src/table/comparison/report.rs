//! Computes the cells of a comparison from its runs. Each row is a *mechanism* (a protocol with options), and each column is a
//! quantity. A *guarantee* is a named set of checks, and a *liar* is a byzantine node.

use super::claims::ClaimVerdict;
use super::cost::{ADDED_BYTES, CHANGE_BYTES, IDLE_BYTES_PER_SECOND};
use super::evidence::{EVIDENCE, UNTESTED};
use super::faults::{AVAILABILITY_LEVELS, GUARANTEE_WITHOUT_LIAR, all_check_names, combine_availability};
use super::grid::{Block, format_cell};
use super::plan::CellIndex;
use super::probe::Probe;
use super::{Comparison, QuantityColumn, QuantityKind, replica_count};
use crate::table::parameters::NODES;
use crate::table::plan::Margin;
use crate::table::report::{provenance_cell, skipped_cell};
use crate::table::{Basis, Cell, CellVerdict, RowReport, TablePlan, TableReport};
use quorate_engine::collections::ChunkMap;
use quorate_run::value::RunRow;
use quorate_scenario::arithmetic::NameResolver;
use quorate_scenario::expect::RunResults;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::statistics::{Interval, Moments, Support, mean};

const SECONDS_PER_MONTH: f64 = 30.0 * 86_400.0;

/// Costs that differ by less than this factor count as equal, so that a few bytes or microseconds do not decide dominance.
const TIE_FACTOR: f64 = 1.05;

/// The parts of a table's report that only comparisons have.
#[derive(Clone, PartialEq, Debug)]
pub struct ComparisonReport {
    /// The number of replicas; `None` if it is varied, or every column sets its own.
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
    /// For [`QuantityKind::DominatedBy`], the indices of the columns by which mechanisms are compared.
    pub(crate) criteria: Vec<usize>,
}

/// A cell with a number that orders it within its column. A lower rank is better.
#[derive(Clone, Default)]
pub(super) struct RankedCell {
    pub(super) cell: Cell,
    pub(super) rank: Option<f64>,
}

pub(super) type Cells = ChunkMap<CellIndex, RankedCell>;

impl Comparison {
    /// Fills in the report's `columns`, `rows` and `comparison`.
    pub(in crate::table) fn fill_report(&self, plan: &TablePlan, runs: &[&[RunRow]], report: &mut TableReport) {
        let mut cells: Cells = self.planned.cells.keys().map(|&cell| (cell, self.measure(cell, plan, runs))).collect();
        let rows: Vec<usize> = self.rows.iter().filter_map(|name| self.mechanism_index(name).ok()).collect();
        let quantity = |column: &QuantityColumn| QuantityReport {
            kind: column.kind,
            criteria: column.criteria.iter().map(|name| self.column_index(name)).collect(),
        };
        let quantities: Vec<QuantityReport> = self.quantities.iter().map(quantity).collect();
        for (column, quantity) in quantities.iter().enumerate().filter(|(_, quantity)| quantity.kind == QuantityKind::DominatedBy)
        {
            for &row in &rows {
                let winner = find_dominating_row(row, &rows, &quantity.criteria, &cells);
                let word = winner.map(|winner| winner.map_or(NOT_DOMINATED, |winner| self.mechanisms[winner].name()).to_string());
                cells.insert((row, column), RankedCell { cell: Cell { word, ..Cell::default() }, rank: None });
            }
        }
        let claims = self.judge_claims(&mut cells);
        let row_report = |&row: &usize| RowReport {
            growth: None,
            claimed_basis: Basis::CommonClaim,
            name: self.mechanisms[row].name().to_string(),
            measure: self.mechanisms[row].protocol.clone(),
            formula: None,
            note: None,
            cells: (0..self.quantities.len()).map(|column| cells[&(row, column)].cell.clone()).collect(),
        };
        report.columns = self.quantities.iter().map(|column| column.name.clone()).collect();
        report.rows = rows.iter().map(row_report).collect();
        report.comparison = Some(ComparisonReport {
            nodes: self.common_nodes(),
            quantities,
            claims,
            guarantees: self.guarantees.iter().map(|guarantee| guarantee.name.clone()).collect(),
            extra_nodes: rows.iter().map(|&row| self.mechanisms[row].nodes_before + self.mechanisms[row].nodes_after).collect(),
            blocks: self.blocks(&rows, &cells),
        });
    }

    fn common_nodes(&self) -> Option<u32> {
        let mut sizes = self.quantities.iter().filter_map(|column| column.point.value(NODES));
        let first = sizes.next()?;
        replica_count(first).filter(|_| sizes.all(|size| size == first))
    }

    fn measure(&self, index: CellIndex, plan: &TablePlan, runs_by_scenario: &[&[RunRow]]) -> RankedCell {
        let column = &self.quantities[index.1];
        if let Some(reason) = self.planned.skipped.get(&index) {
            return RankedCell { cell: skipped_cell(reason), rank: None };
        }
        let mut cell = Cell::default();
        let is_evidence = |run: &&RunRow| run.metric(EVIDENCE) == Some(1.0);
        let mut has_evidence = true;
        let (mut runs, mut liar_runs): (Vec<&RunRow>, Vec<&RunRow>) = (Vec::new(), Vec::new());
        for cell_runs in &self.planned.cells[&index] {
            let results = &runs_by_scenario[cell_runs.scenario][..cell_runs.seeds as usize];
            let probe_cell = provenance_cell(&plan.scenarios[cell_runs.scenario], results);
            cell.provenance = cell.provenance.or(probe_cell.provenance);
            if self.planned.probes[cell_runs.scenario].probe == Probe::Byzantine {
                // A violation that a liar causes only rules out the guarantee. It is not reported as a bug in the protocol.
                if results.iter().any(|run| is_evidence(&run)) {
                    liar_runs.extend(results);
                }
                continue;
            }
            has_evidence &= results.iter().any(|run| is_evidence(&run));
            runs.extend(results);
            cell.notes.extend(probe_cell.notes);
            cell.failed_checks.extend(probe_cell.failed_checks);
        }
        let indices_in = |runs: &[&RunRow]| -> Vec<usize> {
            runs.iter().filter_map(|run| run.metric(column.kind.name())).map(|index| index as usize).collect()
        };
        let (rank, word) = match column.kind {
            QuantityKind::Availability(..) => {
                let level = combine_availability(&indices_in(&runs));
                // "refuses" (2) and "waits" (3) are equally unavailable, so they share a rank.
                (level.map(|level| level.min(2)), level.map(|level| AVAILABILITY_LEVELS[level]))
            }
            QuantityKind::Guarantee => {
                let index = self.combine_guarantees(&runs, &liar_runs);
                match self.guarantees.get(index) {
                    Some(guarantee) if !has_evidence && guarantee.rests_on_history() => (None, Some(UNTESTED)),
                    guarantee => (Some(index), Some(guarantee.map_or("none", |guarantee| &guarantee.name))),
                }
            }
            QuantityKind::ViolatedCheck if !runs.is_empty() => {
                let weakest = indices_in(&runs).into_iter().max();
                match weakest {
                    Some(index) => (Some(index + 1), Some(all_check_names(&self.guarantees)[index])),
                    None if has_evidence => (Some(0), Some("nothing")),
                    None => (None, Some(UNTESTED)),
                }
            }
            QuantityKind::ViolatedCheck | QuantityKind::DominatedBy => (None, None),
            _ => {
                self.measure_number(index, &runs, &mut cell);
                return RankedCell { rank: cell.measured, cell };
            }
        };
        if word == Some(UNTESTED) {
            cell.notes.push("too few operations were answered for these runs to refute a guarantee".to_string());
        }
        RankedCell { cell: Cell { word: word.map(str::to_string), ..cell }, rank: rank.map(|rank| rank as f64) }
    }

    /// Returns the index of the strongest guarantee that every run met. A guarantee that requires tolerating a liar is granted
    /// only if there are runs with a liar and all of them met it too.
    fn combine_guarantees(&self, runs: &[&RunRow], liar_runs: &[&RunRow]) -> usize {
        let weakest = |runs: &[&RunRow], metric: &str| {
            runs.iter().filter_map(|run| run.metric(metric)).map(|index| index as usize).max().unwrap_or(self.guarantees.len())
        };
        let met_by_all = weakest(runs, QuantityKind::Guarantee.name());
        let needs_liar = self.guarantees.get(met_by_all).is_some_and(|guarantee| guarantee.needs_liar);
        if needs_liar && weakest(liar_runs, QuantityKind::Guarantee.name()) > met_by_all {
            weakest(runs, GUARANTEE_WITHOUT_LIAR)
        } else {
            met_by_all
        }
    }

    fn measure_number(&self, index: CellIndex, runs: &[&RunRow], cell: &mut Cell) {
        let column = &self.quantities[index.1];
        let values: Vec<f64> = runs.iter().filter_map(|run| self.value_in(run, column)).collect();
        let failed = runs.iter().filter(|run| run.metrics.is_empty()).count();
        if failed > 0 {
            cell.notes
                .push(format!("the change failed or timed out in {failed} of {}", count_with_noun(runs.len() as u64, "run")));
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

    fn value_in(&self, run: &RunRow, column: &QuantityColumn) -> Option<f64> {
        let Some(price_file) = self.price_file_of(column) else { return run.metric(column.kind.name()) };
        let mut bytes = CHANGE_BYTES.map(|_| 0.0);
        for (class, bytes) in bytes.iter_mut().enumerate() {
            *bytes = match column.kind {
                QuantityKind::MonthlyTotalPrice => {
                    run.metric(ADDED_BYTES[class])? * self.changes_per_month as f64
                        + run.metric(IDLE_BYTES_PER_SECOND[class])? * SECONDS_PER_MONTH
                }
                _ => run.metric(CHANGE_BYTES[class])? * self.changes_per_month as f64,
            };
        }
        Some(self.prices.get(price_file)?.dollars(bytes))
    }
}

/// The text of a `beaten-by` cell for a mechanism on the Pareto front.
pub(crate) const NOT_DOMINATED: &str = "nothing";

/// Finds a row that dominates `row`, preferably one on the Pareto front. Returns `Some(None)` if no row dominates it, and `None`
/// if `row` lacks a value in one of the `criteria` columns.
fn find_dominating_row(row: usize, rows: &[usize], criteria: &[usize], cells: &Cells) -> Option<Option<usize>> {
    let ranks = |row: usize| -> Option<Vec<f64>> {
        // A text cell's rank is an index. Use 2^index, so that adjacent indices never fall within `TIE_FACTOR`.
        let rank = |cell: &RankedCell| cell.rank.map(|rank| if cell.cell.word.is_some() { libm::exp2(rank) } else { rank });
        criteria.iter().map(|column| rank(&cells[&(row, *column)])).collect()
    };
    let beats =
        |winner: usize, loser: usize| ranks(winner).zip(ranks(loser)).is_some_and(|(winner, loser)| dominates(&winner, &loser));
    ranks(row)?;
    let winners = rows.iter().copied().filter(|other| beats(*other, row));
    Some(winners.min_by_key(|winner| rows.iter().any(|other| beats(*other, *winner))))
}

/// Whether `first` is lower than `second` in at least one cost and higher in none, ignoring differences below [`TIE_FACTOR`].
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
