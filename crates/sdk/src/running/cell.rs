//! The run that stands for a cell of a table.

use super::emphasis::{counted_svg, path_svg};
use super::story::describe_run;
use quorate_engine::Time;
use quorate_engine::trace::TraceSelection;
use quorate_lab_core::table::counted::MeasuredPart;
use quorate_lab_core::table::{SelectedCell, TablePlan};
use quorate_lab_core::why::bill::BilledRun;
use quorate_run::run::{RunFailure, Verify, judge_seed, run_seed, trace_seed};
use quorate_scenario::plan::Plan;
use quorate_trace::describe::describe_request;
use quorate_trace::{diagram, selection_for};

pub(crate) struct CellRun {
    pub(crate) plan: Plan,
    pub(crate) seed: u64,
    /// When the measurement starts, unless it covers the whole run.
    pub(crate) start: Option<Time>,
    pub(crate) measured: Option<MeasuredPart>,
}

impl CellRun {
    /// Chooses one of the cell's seeds unless `seed` is given.
    pub(crate) fn new(table: &TablePlan, cell: &SelectedCell, seed: Option<u64>) -> Result<CellRun, RunFailure> {
        let seed = seed.map_or_else(|| table.seed_to_show(cell), Ok)?;
        let (_, plan) = table.scenarios().nth(cell.scenario).expect("a cell has a scenario");
        let run = cell.measures_last_operation.then(|| run_seed(plan, seed, Verify::IfExpected)).transpose()?;
        let start = run.and_then(|run| run.outcome.operations.last()?.invoked());
        let mut plan = plan.clone();
        // The summary of the file describes the scenario before the table has changed it.
        plan.summary = format!("{}: {}", table.name(), cell.name);
        Ok(CellRun { plan, seed, start, measured: table.measured_part(cell, seed)? })
    }

    /// A diagram that marks the messages or the path that the cell measures, if it measures either.
    pub(crate) fn marked_svg(&self) -> Result<Option<String>, RunFailure> {
        let (plan, seed) = (&*self.plan.for_seed(self.seed), self.seed);
        match &self.measured {
            Some(MeasuredPart::Messages(counted)) => counted_svg(plan, seed, counted).map(Some),
            Some(MeasuredPart::Path(subject)) => {
                let run = BilledRun::new(plan, seed, describe_request)?;
                run.bill(subject).ok().map(|bill| path_svg(plan, seed, &bill, &format!("{}: ", plan.summary))).transpose()
            }
            None => Ok(None),
        }
    }

    pub(crate) fn svg(&self) -> Result<String, RunFailure> {
        if let Some(svg) = self.marked_svg()? {
            return Ok(svg);
        }
        let plan = &*self.plan.for_seed(self.seed);
        let selection = match self.start {
            Some(from) => TraceSelection { from, ..TraceSelection::default() },
            None => judge_seed(plan, self.seed, Verify::IfExpected).map(|run| selection_for(run.whole(), &run.checks, None))?,
        };
        let (report, trace) = trace_seed(plan, self.seed, selection)?;
        Ok(diagram::svg(&trace, &describe_run(plan, &report)))
    }
}
