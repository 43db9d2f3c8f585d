//! Turns the results of a table's runs into a report, with a verdict and notes for each cell. The verdict compares the measured
//! value with the claimed value, or with a *closed form* (a formula that predicts the value).

use super::parameters::LATENCY;
use super::plan::{Margin, MeasuredCell, PlannedCell, PlannedScenario, TablePlan};
use super::print::CellText;
use super::scenarios::SkipReason;
use super::{Answer, Basis, museum};
use super::{CellSetting, ClaimedValue, ComparisonReport, EXPONENT_COLUMN, GrowthFit, Setting, SourceKind};
use quorate_engine::outcome::Digest;
use quorate_run::estimate::{Estimate, Statistics};
use quorate_run::judge::{CheckSummary, summarise_checks};
use quorate_run::judge::{NO_IO, RunSet};
use quorate_run::run::digest_of_runs;
use quorate_run::value::Overloaded;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{VerdictStatus, in_unit, unit_of};
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::format_count;
use quorate_scenario::statistics::Rigour;
use quorate_scenario::statistics::{Interval, MeanMethod, Support, error_bar};

/// With fewer seeds than the table asks for, a difference within the interval of this level may be chance.
const NOISE_LEVEL: f64 = 0.999;

/// The results of a table. The descriptive fields are copied from the [`super::Table`].
#[derive(Clone, PartialEq, Debug)]
pub struct TableReport {
    pub name: String,
    pub summary: String,
    pub question: Option<String>,
    /// The file's answer to `question`. `None` if there is none, or if flags changed the runs.
    pub(super) answer_template: Option<Answer>,
    pub source: String,
    pub source_kind: SourceKind,
    pub note: Option<String>,
    pub setting: Setting,
    pub columns: Vec<String>,
    pub rows: Vec<RowReport>,
    /// Whether the table is a *museum*, whose rows are published bugs.
    pub is_museum: bool,
    pub comparison: Option<ComparisonReport>,
    /// Total number of runs. A run shared by several cells counts once.
    pub runs: u64,
}

#[derive(Clone, PartialEq, Debug)]
pub struct RowReport {
    /// A description of the measured quantity.
    pub name: String,
    pub measure: String,
    /// The closed form or the claimed formula, if all columns have the same.
    pub(super) formula: Option<String>,
    pub note: Option<String>,
    pub cells: Vec<Cell>,
    pub growth: Option<GrowthFit>,
    /// Where the claimed values of `cells` and `growth` come from.
    pub(super) claimed_basis: Basis,
}

/// The results of a cell. Values are in `unit`.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Cell {
    /// `None` if there is nothing to compare with.
    pub verdict: Option<CellVerdict>,
    /// The claimed value, and its text in the file.
    pub claimed: Option<(f64, String)>,
    pub closed_form: Option<f64>,
    /// The result of the runs; `None` if nothing ran or no run has a value.
    pub measured: Option<f64>,
    /// Replaces `measured` in print: a result of a comparison, such as `works`, a value with a mark, or one that falls on an
    /// unfinished run.
    pub word: Option<String>,
    /// The 95 % confidence interval of `measured`. An end may be infinite.
    pub interval: Option<Interval>,
    /// `None` if nothing ran and nothing is claimed.
    pub unit: Option<Unit>,
    /// The allowed difference: `exact`, `3 %`, `10ms`, `3 sigma`.
    pub tolerance: Option<String>,
    /// Warnings and caveats, one sentence each.
    pub notes: Vec<String>,
    pub failed_checks: Vec<FailedCheck>,
    /// The runs that produced the measured value; `None` if nothing ran.
    pub provenance: Option<Provenance>,
    /// What qualifies `measured`. The cells of museums, comparisons and searches have none.
    pub estimate: Option<Estimate>,
    /// Whether at least half of the cell's runs are overloaded.
    pub is_overloaded: bool,
}

/// The comparison of a measured value with the claim, or with the closed form if there is no claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CellVerdict {
    /// The difference is within the tolerance.
    Agrees,
    Differs,
    /// The difference exceeds the tolerance, but could be sampling noise, because fewer seeds ran than the table asks for.
    Undecided,
    /// The cell's protocol is not in the registry, so nothing ran.
    NotBuilt,
    /// The row cannot take the column's parameters, so nothing ran.
    Skipped,
}

/// A check that found violations in the runs of a cell.
#[derive(Clone, PartialEq, Debug)]
pub struct FailedCheck {
    pub name: &'static str,
    /// The number of runs in which the check failed.
    pub failed: u64,
    pub first_failed_seed: Option<u64>,
}

/// The information needed to reproduce the runs of a cell.
#[derive(Clone, PartialEq, Debug)]
pub struct Provenance {
    /// A name by which a command in any folder finds the scenario.
    pub scenario: String,
    pub setting: CellSetting,
    /// Changes to the scenario as `key=value`, in the form that `--set` accepts.
    pub set: Vec<String>,
    /// Number of seeds, at least 1.
    pub seeds: u32,
    /// The first seed; the others follow consecutively.
    pub first_seed: u64,
    /// Combines the digests of the runs, in seed order.
    pub digest: Digest,
}

impl CellVerdict {
    pub fn name(self) -> &'static str {
        match self {
            CellVerdict::Agrees => "agrees",
            CellVerdict::Differs => "differs",
            CellVerdict::Undecided => "undecided",
            CellVerdict::NotBuilt => "not-built",
            CellVerdict::Skipped => "skipped",
        }
    }
}

impl TableReport {
    pub fn count(&self, verdict: CellVerdict) -> usize {
        self.rows.iter().flat_map(|row| self.named_cells(row)).filter(|(_, cell)| cell.verdict == Some(verdict)).count()
    }

    pub fn has_growth(&self) -> bool {
        self.rows.iter().any(|row| row.growth.is_some())
    }

    /// The cells of a row with the names of their columns, followed by the row's fitted exponent, if it has one.
    pub(super) fn named_cells<'a>(&'a self, row: &'a RowReport) -> impl Iterator<Item = (&'a str, &'a Cell)> {
        let exponent = row.growth.iter().map(|fit| (EXPONENT_COLUMN, &fit.cell));
        self.columns.iter().map(String::as_str).zip(&row.cells).chain(exponent)
    }
}

impl TablePlan {
    /// Creates the report from the results of [`TablePlan::jobs`], in the same order.
    pub fn report(&self, results: &[RunRow]) -> TableReport {
        let table = &self.table;
        let runs_by_scenario = self.runs_by_scenario(results);
        let rows = (0..table.rows.len()).map(|row| self.row_report(row, &runs_by_scenario));
        let bugs = table.bugs.iter().zip(&self.bugs).map(|(bug, runs)| self.bug_row(bug, runs, &runs_by_scenario));
        let is_museum = !table.bugs.is_empty();
        let columns = match is_museum {
            true => museum::COLUMNS.iter().map(|(name, _)| name.to_string()).collect(),
            false => table.columns.iter().map(|column| column.name.clone()).collect(),
        };
        let mut report = TableReport {
            name: table.name.clone(),
            summary: table.summary.clone(),
            question: table.question.clone(),
            answer_template: table.answer.clone(),
            source: table.source.clone(),
            source_kind: table.source_kind,
            note: self.note(),
            setting: self.setting(),
            columns,
            rows: rows.chain(bugs).collect(),
            is_museum,
            comparison: None,
            runs: results.len() as u64,
        };
        table.comparison.iter().for_each(|comparison| comparison.fill_report(self, &runs_by_scenario, &mut report));
        report
    }

    /// The table's note, which may state timers, and what has become of those.
    fn note(&self) -> Option<String> {
        let mut scales: Vec<u32> = self.plans().map(|plan| plan.timer_scale).filter(|scale| *scale > 1).collect();
        scales.sort_unstable();
        scales.dedup();
        let has_other_latency = self.table.parameters.get(LATENCY).is_some_and(|latency| latency.flag.is_some());
        if scales.is_empty() || !has_other_latency {
            return self.table.note.clone();
        }
        let scales: Vec<String> = scales.into_iter().map(|scale| format_count(scale.into())).collect();
        let remark = format!("To suit the latency, timers, timeouts and the runs are {} times as long.", scales.join(" or "));
        let separator = if self.table.comparison.is_some() { "\n" } else { " " };
        Some(self.table.note.iter().cloned().chain([remark]).collect::<Vec<_>>().join(separator))
    }

    fn row_report(&self, index: usize, runs_by_scenario: &[&[RunRow]]) -> RowReport {
        let row = &self.table.rows[index];
        let mut cells = Vec::new();
        let mut measurements = Vec::new();
        for (column, cell) in self.cells[index].iter().enumerate() {
            let claim = row.claimed.at(&self.table.columns[column]);
            cells.push(match cell {
                PlannedCell::Skipped(SkipReason::NotBuilt(reason)) => not_built_cell(claim, reason),
                PlannedCell::Skipped(SkipReason::Unfit(reason)) => skipped_cell(reason),
                PlannedCell::Skipped(SkipReason::LeftOut) => Cell::default(),
                PlannedCell::Measured(_) if row.search.is_some() => Cell::default(),
                PlannedCell::Measured(cell) => {
                    let runs = &runs_by_scenario[cell.runs.scenario][..cell.runs.seeds as usize];
                    let measured = measured_cell(self, cell, runs);
                    measurements.extend(self.nodes(index, column).map(f64::from).zip(measured.measured));
                    measured
                }
            });
        }
        RowReport {
            name: row.name.clone(),
            measure: row.describe_measures(),
            formula: row.formula().map(str::to_string),
            note: row.note.as_deref().map(|note| self.table.parameters.fill_in(note)),
            cells,
            growth: row.growth.map(|order| order.fit(&measurements)),
            claimed_basis: row.claimed_basis,
        }
    }

    /// Splits the results of [`TablePlan::jobs`] by scenario.
    pub(super) fn runs_by_scenario<'r>(&self, results: &'r [RunRow]) -> Vec<&'r [RunRow]> {
        let mut remaining = results;
        let mut runs_by_scenario = Vec::new();
        for scenario in &self.scenarios {
            let (runs, others) = remaining.split_at(scenario.source.seeds as usize);
            runs_by_scenario.push(runs);
            remaining = others;
        }
        assert!(remaining.is_empty(), "{} results do not belong to any scenario of {}", remaining.len(), self.table.name);
        runs_by_scenario
    }
}

/// Builds a cell that shows only the claimed value, because its protocol is not in the registry.
fn not_built_cell(claim: Option<&ClaimedValue>, reason: &str) -> Cell {
    // The protocol's metrics are unknown, so the unit comes from the claim.
    let claim = claim.and_then(|claim| Some((claim.quantity?, claim.location.describe())));
    let unit = claim.as_ref().map(|(quantity, _)| unit_of(quantity.dimension));
    let claimed = claim.zip(unit).and_then(|((quantity, shown), unit)| Some((in_unit(quantity, unit)?, shown)));
    Cell { verdict: Some(CellVerdict::NotBuilt), claimed, unit, notes: vec![reason.to_string()], ..Cell::default() }
}

pub(super) fn skipped_cell(reason: &str) -> Cell {
    Cell { verdict: Some(CellVerdict::Skipped), notes: vec![reason.to_string()], ..Cell::default() }
}

/// Evaluates a cell over `runs`, the prefix of its scenario's runs that the cell uses.
fn measured_cell(plan: &TablePlan, cell: &MeasuredCell, runs: &[RunRow]) -> Cell {
    let scenario = &plan.scenarios[cell.runs.scenario];
    let set = RunSet::in_memory(&[], Some(&cell.measure), runs);
    let estimate = set.estimate(0).expect(NO_IO);
    let base_cell = provenance_cell(scenario, runs);
    let mut notes = base_cell.notes;
    notes.extend(cell.note.clone());
    notes.extend(scenario.source.fixed_parameters.iter().map(|name| format!("this row has its own {name}")));
    notes.extend(estimate.notes());
    notes.extend(cell.measure.period().map(|period| format!("the values are per {period}")));
    let overloaded = Overloaded::of_runs(runs).filter(|overloaded| overloaded.is_typical());
    notes.extend(overloaded.map(|overloaded| overloaded.to_string()));
    notes.extend(match estimate.statistics.method {
        Some(MeanMethod::RoughStudent) => Some("the interval is rough: too few runs for Student's t".to_string()),
        Some(MeanMethod::Hoeffding) => Some("the interval is Hoeffding's: a few runs lie far from the others".to_string()),
        _ => None,
    });
    let verdict = compare(cell, &estimate, || set.statistics(0, Rigour::decisive(NOISE_LEVEL), None).expect(NO_IO).interval);
    if verdict == Some(CellVerdict::Undecided) && !estimate.is_unfinished() && !estimate.omits_unfinished() {
        let (ran, wanted) = (format_count(cell.runs.seeds.into()), format_count(cell.runs.seeds_in_file.into()));
        notes.push(format!("too few seeds to decide: ran {ran} of the table's {wanted}"));
    } else {
        notes.extend(describe_disagreement(cell, &estimate.statistics));
    }
    let measured = Cell {
        verdict,
        claimed: cell
            .claimed
            .map(|value| (value, cell.claimed_text.clone().unwrap_or_else(|| CellText::of_value(value, cell.measure.unit)))),
        closed_form: cell.closed_form,
        measured: estimate.number(),
        interval: estimate.statistics.interval,
        unit: Some(cell.measure.unit),
        tolerance: cell.claimed.or(cell.closed_form).map(|_| cell.tolerance.clone()),
        notes,
        is_overloaded: overloaded.is_some(),
        ..base_cell
    };
    let word = (!estimate.suffix().is_empty()).then(|| CellText::of_estimate(&measured, &estimate));
    Cell { word, estimate: Some(estimate), ..measured }
}

/// Returns a cell with only its provenance and failed checks filled in.
pub(super) fn provenance_cell(scenario: &PlannedScenario, runs: &[RunRow]) -> Cell {
    let checks = summarise_checks(runs);
    let failed_checks = checks.iter().filter(|check| check.failed > 0).map(|check| {
        let CheckSummary { name, failed, first_failed_seed, .. } = *check;
        FailedCheck { name, failed, first_failed_seed }
    });
    Cell {
        notes: checks.iter().filter_map(|check| describe_failed_check(check, runs.len())).collect(),
        failed_checks: failed_checks.collect(),
        provenance: Some(Provenance {
            scenario: scenario.source.name.clone(),
            setting: scenario.source.setting.clone(),
            set: scenario.source.overrides.iter().map(|change| format!("{}={}", change.key, change.value)).collect(),
            seeds: runs.len() as u32,
            first_seed: scenario.plan.seed,
            digest: digest_of_runs(runs),
        }),
        ..Cell::default()
    }
}

/// Compares with the claim, or with the closed form if there is no claim.
fn compare(cell: &MeasuredCell, estimate: &Estimate, wide_interval: impl Fn() -> Option<Interval>) -> Option<CellVerdict> {
    let expected = cell.claimed.or(cell.closed_form)?;
    let is_accepted = |value: f64| cell.margin.accepts(value, expected, estimate.statistics.standard_error_under(expected));
    // With fewer seeds than the table asks for, a difference may be chance.
    let may_be_noise = || {
        cell.runs.seeds < cell.runs.seeds_in_file
            && wide_interval().is_none_or(|wide_interval| is_accepted(wide_interval.nearest(expected)))
    };
    // Longer runs could only raise a value that falls on an unfinished run.
    let may_be_reached = |exceeded: f64| exceeded <= expected || is_accepted(exceeded);
    Some(match estimate.number() {
        None if estimate.exceeds().is_some_and(may_be_reached) => CellVerdict::Undecided,
        None if estimate.is_unfinished() => CellVerdict::Differs,
        Some(_) if estimate.omits_unfinished() => CellVerdict::Undecided,
        Some(value) if is_accepted(value) => CellVerdict::Agrees,
        _ if may_be_noise() => CellVerdict::Undecided,
        _ => CellVerdict::Differs,
    })
}

/// Returns a note if the closed form disagrees with the claimed or the measured value. The verdict compares only those two.
fn describe_disagreement(cell: &MeasuredCell, estimate: &Statistics) -> Option<String> {
    let (claimed, closed_form) = (cell.claimed?, cell.closed_form?);
    let agree = |value: f64, expected: f64| cell.margin.accepts(value, expected, estimate.standard_error_under(expected));
    match (agree(closed_form, claimed), estimate.value.is_some_and(|value| agree(value, closed_form))) {
        (true, true) => None,
        (true, false) => Some("the measured value differs from the closed form".to_string()),
        (false, true) => Some("the closed form differs from the claimed value and agrees with the measured value".to_string()),
        (false, false) => Some("the closed form differs from both the claimed and the measured value".to_string()),
    }
}

fn describe_failed_check(check: &CheckSummary, runs: usize) -> Option<String> {
    match check.standing {
        VerdictStatus::Held => None,
        VerdictStatus::Failed => {
            let seed = check.first_failed_seed.unwrap_or_default();
            Some(format!("{} FAILED in {} of {runs} runs, first with seed {seed}: {}", check.name, check.failed, check.evidence))
        }
        VerdictStatus::Undecided => {
            Some(format!("{} is undecided in {} of {runs} runs: {}", check.name, check.undecided, check.evidence))
        }
    }
}

impl Margin {
    /// Whether `value` is within this margin of `expected`.
    pub(super) fn accepts(self, value: f64, expected: f64, standard_error: Option<f64>) -> bool {
        // Allow for floating-point error, so that a value exactly at the edge of the margin is accepted.
        let epsilon = 1e-12 * expected.abs();
        let allowed = match self {
            Margin::Relative(fraction) => fraction * expected.abs(),
            Margin::Absolute(amount) => amount,
            Margin::Sigmas(sigmas) => sigmas * standard_error.unwrap_or(0.0),
        };
        (value - expected).abs() <= allowed + epsilon
    }
}

impl Cell {
    /// The interval, within the range of the measure.
    pub(crate) fn error_bar(&self) -> Option<(f64, f64)> {
        let (value, unit) = (self.measured?, self.unit?);
        let support = match self.estimate.as_ref().map_or(Support::of(unit, value < 0.0), |estimate| estimate.support) {
            Support::Share if value > 1.0 => Support::NonNegative,
            support => support,
        };
        error_bar(self.interval?, support)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_edge_of_a_tolerance_is_within_it() {
        for (margin, value, expected, error, is_accepted) in [
            (Margin::Absolute(0.0), 14.0, 14.0, None, true),
            (Margin::Absolute(0.0), 14.000_001, 14.0, None, false),
            (Margin::Absolute(0.1), 0.3, 0.2, None, true),
            (Margin::Absolute(0.1), 0.1, 0.2, None, true),
            (Margin::Absolute(0.1), 0.300_001, 0.2, None, false),
            (Margin::Relative(0.03), 0.4171, 0.43, None, true),
            (Margin::Relative(0.03), 0.4429, 0.43, None, true),
            (Margin::Relative(0.03), 0.4170, 0.43, None, false),
            (Margin::Relative(0.03), -1.02, -1.0, None, true),
            (Margin::Relative(0.03), 0.0, 0.0, None, true),
            (Margin::Relative(0.03), 1e-9, 0.0, None, false),
            (Margin::Sigmas(3.0), 1.3, 1.0, Some(0.1), true),
            (Margin::Sigmas(3.0), 1.31, 1.0, Some(0.1), false),
            (Margin::Sigmas(3.0), 1.0, 1.0, None, true),
            (Margin::Sigmas(3.0), 1.1, 1.0, None, false),
            (Margin::Relative(9.0), f64::INFINITY, 1.0, None, false),
        ] {
            assert_eq!(margin.accepts(value, expected, error), is_accepted, "{value} for {expected}: {margin:?}");
        }
    }
}
