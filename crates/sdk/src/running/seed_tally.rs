//! Combines the runs of many seeds into their report. `run` does that, and `verify` does it again.

use crate::resources::spill;
use crate::terminal::CliError;
use quorate_check::history::write;
use quorate_run::run::diagnosis::DiagnosisTally;
use quorate_run::run::{MarkTally, PhaseProbe, PlanRuns, RunReport, RunSummary};
use quorate_run::value::RunRow;
use quorate_scenario::expect::StoppingRule;
use quorate_scenario::plan::{DrawnValue, Plan};

/// The seeds that a command was asked to run.
#[derive(Clone, Copy)]
pub(crate) struct SeedRange {
    pub(crate) first: u64,
    pub(crate) count: u64,
}

/// What remains of a run.
pub(crate) struct SeedRun {
    pub(crate) row: RunRow,
    pub(crate) history: Option<String>,
    marks: Vec<(&'static str, u64)>,
    diagnoses: DiagnosisTally,
    drawn: Option<Vec<DrawnValue>>,
}

impl SeedRun {
    /// `simulate` gets the plan of the seed with this index, and that seed.
    pub(crate) fn of(
        plan: &Plan,
        seeds: SeedRange,
        index: u64,
        simulate: impl FnOnce(&Plan, u64) -> Result<RunReport<'_>, CliError>,
    ) -> Result<SeedRun, CliError> {
        assert!(index < seeds.count, "there is no seed {index} among {}", seeds.count);
        let seed = seeds.first + index;
        let probe = PhaseProbe::new(plan, index, seeds.count);
        let plan = &*probe.plan_for(seed);
        let mut report = simulate(plan, seed)?;
        let history = take_history(&mut report);
        Ok(SeedRun {
            row: probe.row(&report),
            history,
            marks: report.outcome.observations.marks().to_vec(),
            diagnoses: DiagnosisTally::of(&report),
            drawn: (index < RunSummary::DRAWN_SEEDS_MAX).then(|| plan.drawn_values.clone()),
        })
    }
}

pub(crate) struct SeedTally<'p> {
    runs: PlanRuns<'p>,
    marks: MarkTally,
    diagnoses: DiagnosisTally,
    drawn: Vec<Vec<DrawnValue>>,
}

impl<'p> SeedTally<'p> {
    pub(crate) fn new(plan: &'p Plan) -> SeedTally<'p> {
        SeedTally {
            runs: spill::accumulator(plan),
            marks: MarkTally::default(),
            diagnoses: DiagnosisTally::default(),
            drawn: Vec::new(),
        }
    }

    /// Takes the runs in the order of their seeds.
    pub(crate) fn add(&mut self, run: SeedRun) -> Result<(), CliError> {
        self.drawn.extend(run.drawn);
        self.diagnoses.add(run.diagnoses);
        self.marks.add_run(&run.marks);
        self.runs.add_run(&run.row).map_err(spill::error)
    }

    pub(crate) fn summarise(self) -> Result<(RunSummary<'p>, PlanRuns<'p>), CliError> {
        let mut summary = self.runs.summarise(StoppingRule::FixedSample).map_err(spill::error)?;
        summary.marks = self.marks;
        summary.diagnoses = self.diagnoses;
        summary.drawn = self.drawn;
        Ok((summary, self.runs))
    }
}

/// Formats the history of client operations, if there were any.
pub(crate) fn take_history(report: &mut RunReport<'_>) -> Option<String> {
    // The operations of a program's own workload fit no model of histories.
    if let Some(entries) = report.evidence.get(quorate_program::HISTORY).filter(|_| report.plan.protocol.options_define_test) {
        let lines: String = entries.as_array().into_iter().flatten().map(|entry| format!("{entry}\n")).collect();
        report.evidence = serde_json::Value::Null;
        return Some(lines).filter(|lines| !lines.is_empty());
    }
    report.history.as_ref().filter(|history| !history.operations.is_empty()).map(write::text)
}
