//! Combines a table with its parsed scenarios ([`Plan`]s), and lists the runs as jobs. Parses each cell's *measure* (the
//! statistic to compute) and *closed form* (the formula that predicts it) against the cell's scenario.

use super::museum::BugRuns;
use super::parameters::{Point, format_parameter};
use super::scenarios::{CellRuns, SkipReason};
use super::{PerColumn, Setting, Table, TableScenario, TableScenarios, Tolerance, closed_form};
use crate::table::parse::UnparsedValue;
use quorate_engine::collections::ChunkSet;
use quorate_harness::run::DIGESTS_MATCH_STATES;
use quorate_run::estimate::Measure;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{PhaseProbe, RunFailure};
use quorate_run::value::Overloaded;
use quorate_run::value::RunRow;
use quorate_scenario::arithmetic::Quantity;
use quorate_scenario::expect::Statistic;
use quorate_scenario::expect::checks::SHARED;
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::scenario::{copy_for_cell, with_defaults};
use quorate_scenario::text::{Errors, Override, Problem, Source};

/// A table whose cells were all parsed successfully.
#[derive(Debug)]
pub struct TablePlan {
    pub(super) table: Table,
    pub(super) scenarios: Vec<PlannedScenario>,
    /// Indexed by row, then by column.
    pub(super) cells: Vec<Vec<PlannedCell>>,
    /// If the table is a list of published bugs, the runs of each bug.
    pub(super) bugs: Vec<BugRuns>,
}

#[derive(Debug)]
pub(super) struct PlannedScenario {
    pub(super) source: TableScenario,
    pub(super) plan: Plan,
    /// The metrics that the cells use.
    metrics: ChunkSet<&'static str>,
}

#[derive(Clone, Debug)]
pub(super) enum PlannedCell {
    Skipped(SkipReason),
    Measured(Box<MeasuredCell>),
}

/// What to measure for a cell, and what to compare the result with.
#[derive(Clone, Debug)]
pub(super) struct MeasuredCell {
    pub(super) runs: CellRuns,
    pub(super) measure: Measure,
    /// The claimed value. This field, `closed_form` and `margin` are in the unit of the measure.
    pub(super) claimed: Option<f64>,
    /// The claimed value as the file writes it; `None` for a formula.
    pub(super) claimed_text: Option<String>,
    /// Says why the row's claimed value or closed form does not apply.
    pub(super) note: Option<String>,
    pub(super) closed_form: Option<f64>,
    pub(super) margin: Margin,
    pub(super) tolerance: String,
}

/// A [`Tolerance`] in the unit of the measure.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Margin {
    Relative(f64),
    Absolute(f64),
    /// A number of standard errors of the mean.
    Sigmas(f64),
}

/// A run that a table needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Job {
    /// The index into the table's scenarios.
    pub scenario: usize,
    pub seed: u64,
}

impl Table {
    /// Only museums and comparisons rely on the expectations of their scenarios.
    fn judges_expectations(&self) -> bool {
        !self.bugs.is_empty() || self.comparison.is_some()
    }
}

impl TableScenarios {
    /// Parses every cell against its scenario. `plans` holds the plan for each element of [`TableScenarios::as_slice`], in order.
    ///
    /// # Errors
    /// All invalid measures, closed forms, claimed values and tolerances.
    pub fn plan(self, plans: Vec<Plan>) -> Result<TablePlan, Errors> {
        let TableScenarios { mut table, cells: runs_by_cell, bugs, scenarios } = self;
        assert_eq!(plans.len(), scenarios.len(), "each scenario needs a plan");
        let mut problems: Vec<Problem> = Vec::new();
        let mut planned_scenarios = Vec::new();
        for (source, mut plan) in scenarios.into_iter().zip(plans) {
            if table.judges_expectations() {
                // Without its symptom, a bug would count as not found.
                plan = plan.ignoring_changes();
            } else {
                // A cell may set options that give up a promise, so the checks that the scenario expects do not bind it.
                let runs_only_on_request =
                    |check: &str| SHARED.iter().chain([&DIGESTS_MATCH_STATES]).any(|known| known.name == check);
                plan.expectations.retain(|expectation| expectation.claim.check().is_none_or(runs_only_on_request));
            }
            if plan.seed.checked_add(u64::from(source.seeds).saturating_sub(1)).is_none() {
                let reason = "the seeds would exceed the largest possible seed; lower the scenario's seed or run fewer";
                problems.extend(source.unreadable_error(reason).problems);
            }
            planned_scenarios.push(PlannedScenario { source, plan, metrics: ChunkSet::new() });
        }
        let mut cells = Vec::new();
        for (row, runs_by_column) in runs_by_cell.into_iter().enumerate() {
            let mut planned = Vec::new();
            for (column, runs) in runs_by_column.into_iter().enumerate() {
                let runs = match runs {
                    Ok(runs) => runs,
                    Err(reason) => {
                        planned.push(PlannedCell::Skipped(reason));
                        continue;
                    }
                };
                let PlannedScenario { source, plan, metrics } = &mut planned_scenarios[runs.scenario];
                let point = Point { values: source.setting.parameters.clone(), overrides: Vec::new() };
                match plan_cell(&table, (row, column), &point, runs, plan) {
                    Ok(cell) => {
                        metrics.extend(cell.measure.metric_names());

                        metrics.insert(Overloaded::METRIC);
                        cell.measure.add_to(plan);
                        planned.push(PlannedCell::Measured(Box::new(cell)));
                    }
                    // The same mistake usually occurs in every column of a row. Report it once.
                    Err(problem)
                        if problems.iter().any(|existing| existing.span == problem.span && existing.path == problem.path) => {}
                    Err(problem) => problems.push(*problem),
                }
            }
            cells.push(planned);
        }
        if let Some(mut comparison) = table.comparison.take() {
            problems.extend(comparison.evaluate(&table, &planned_scenarios).err().map(|problem| *problem));
            table.comparison = Some(comparison);
        }
        if !problems.is_empty() {
            return Err(Errors::new(&table.file, problems));
        }
        Ok(TablePlan { table, scenarios: planned_scenarios, cells, bugs })
    }
}

/// Parses a cell's measure, claim, closed form and tolerance against the plan of its scenario.
fn plan_cell(
    table: &Table,
    (row, column): (usize, usize),
    point: &Point,
    runs: CellRuns,
    plan: &Plan,
) -> Result<MeasuredCell, Box<Problem>> {
    let cell_suffix = table.cell_suffix(row, column);
    let (row, column) = (&table.rows[row], &table.columns[column]);
    let cell_scope = PlanScope::of(plan);
    let scope = cell_scope.scope();
    let written = row.measures.at(column).expect("a cell without a measure is skipped");
    let measure = Measure::in_plan(written.text(), plan).map_err(|error| written.expression_problem(&cell_suffix, error))?;
    let convert = |quantity: Quantity, noun: &str| {
        let (expected, found) = (measure.dimension, quantity.dimension);
        if found != expected {
            return Err(format!("the measure is {}, but {noun} is {}{cell_suffix}", expected.describe(), found.describe()));
        }
        measure.in_unit(quantity).ok_or_else(|| format!("this duration is too large to represent{cell_suffix}"))
    };
    let evaluate = |formula: &UnparsedValue| {
        closed_form::evaluate(formula.text(), table, point, &scope)
            .map_err(|error| formula.expression_problem(&cell_suffix, error))
    };
    let (mut claim, mut formula, mut note) = (row.claimed.at(column), row.closed_forms.at(column), None);
    if let Some(condition) = &row.condition
        && evaluate(&condition.with_text(&format!("({})", condition.text())))?.value.is_zero()
    {
        (claim, formula) = (None, None);
        note = Some(format!("the formula needs {}", condition.text().trim()));
    }
    let is_for_all_columns = matches!(row.claimed, PerColumn::All(_));
    let claimed_number = claim.and_then(|claim| claim.quantity);
    if let Some(other) =
        claimed_number.and_then(|number| table.parameters.other_setting(point, number.dimension, is_for_all_columns))
    {
        claim = None;
        let in_file = other.in_file.first().map_or("the table's own".to_string(), |value| format_parameter(*value));
        note = Some(format!("the claimed value holds only if {} is {in_file}", other.name));
    }
    let claimed = claim.map(|claim| {
        let value = claim.quantity.map_or_else(|| evaluate(&claim.location), Ok)?;
        convert(value, "this value").map_err(|message| claim.location.problem(message))
    });
    let claimed_text = claim.filter(|claim| claim.quantity.is_some()).map(|claim| claim.location.describe());
    let closed_form =
        formula.map(|formula| convert(evaluate(formula)?, "this closed form").map_err(|message| formula.problem(message)));
    let tolerance = row.tolerance.at(column).unwrap_or(&Tolerance::Exact);
    let margin = match tolerance {
        Tolerance::Exact => Margin::Absolute(0.0),
        Tolerance::Relative(fraction) => Margin::Relative(*fraction),
        Tolerance::Absolute(value, location) => {
            Margin::Absolute(convert(*value, "this tolerance").map_err(|message| location.problem(message))?)
        }
        Tolerance::Sigmas(sigmas, location) => match measure.statistic() {
            Statistic::Mean => Margin::Sigmas(*sigmas),
            other => {
                return Err(
                    location.problem(format!("a tolerance in sigma needs a mean, but the measure is {other}{cell_suffix}"))
                );
            }
        },
    };
    let (claimed, closed_form) = (claimed.transpose()?, closed_form.transpose()?);
    Ok(MeasuredCell { runs, measure, claimed, claimed_text, note, closed_form, margin, tolerance: tolerance.describe() })
}

impl TablePlan {
    pub fn name(&self) -> &str {
        &self.table.name
    }

    pub fn setting(&self) -> Setting {
        Setting::of(&self.table)
    }

    /// The number of nodes in the runs of a cell; `None` if the cell has no runs.
    pub fn nodes(&self, row: usize, column: usize) -> Option<u32> {
        match self.cells.get(row)?.get(column)? {
            PlannedCell::Measured(cell) => Some(self.scenarios[cell.runs.scenario].plan.nodes),
            PlannedCell::Skipped(_) => None,
        }
    }

    pub fn scenarios(&self) -> impl Iterator<Item = (&TableScenario, &Plan)> {
        self.scenarios.iter().map(|scenario| (&scenario.source, &scenario.plan))
    }

    /// A copy of a scenario that needs no other file. `measure` becomes its measure `cell`.
    pub fn scenario_text(&self, index: usize, file: &Source<'_>, measure: Option<&str>) -> Result<String, Errors> {
        let PlannedScenario { source, plan, .. } = &self.scenarios[index];
        let copy = if self.table.judges_expectations() { with_defaults } else { copy_for_cell };
        let measure =
            measure.map(|text| Override { key: "measures.cell".to_string(), value: toml::Value::from(text).to_string() });
        copy(plan, file, &source.overrides.iter().cloned().chain(measure).collect::<Vec<_>>())
    }

    /// All runs, ordered by scenario and seed.
    pub fn jobs(&self) -> Vec<Job> {
        let jobs_of = |(index, scenario): (usize, &PlannedScenario)| {
            let first_seed = scenario.plan.seed;
            (0..u64::from(scenario.source.seeds)).map(move |offset| Job { scenario: index, seed: first_seed + offset })
        };
        self.scenarios.iter().enumerate().flat_map(jobs_of).collect()
    }

    /// Runs one job and keeps only the metrics that the cells use.
    ///
    /// # Errors
    /// Like [`quorate_run::run::run_seed`].
    pub fn run(&self, job: Job) -> Result<RunRow, RunFailure> {
        let scenario = &self.scenarios[job.scenario];
        if let Some(comparison) = &self.table.comparison {
            return comparison.run(&scenario.plan, job);
        }
        let wanted = WantedMetrics::for_verdicts_and(&scenario.plan, &Vec::from_iter(scenario.metrics.iter().copied()));
        // A bug of the museum has only a verdict.
        let seeds = if self.bugs.is_empty() { scenario.source.seeds.into() } else { 1 };
        let probe = PhaseProbe::new(&scenario.plan, job.seed.wrapping_sub(scenario.plan.seed), seeds);
        let mut result = probe.run(job.seed, &wanted)?;
        if !self.bugs.is_empty() {
            self.reduce_to_verdict(job, &mut result);
        }
        result.metrics.retain(|(name, _)| scenario.metrics.contains(name));
        Ok(result)
    }

    pub fn plans(&self) -> impl Iterator<Item = &Plan> {
        self.scenarios.iter().map(|scenario| &scenario.plan)
    }
}
