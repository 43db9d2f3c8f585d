//! An *experiment* is a sweep with a verdict: `run` and `check` over cases or varied keys, or against a base. Each point is checked
//! like a file, and has its comparisons as further test cases.

mod against;
mod base;
mod collection;
mod coverage;
mod differences;
mod growing_sweep;
mod own_runs;
mod round;
mod shared_code;
pub(crate) mod subjects;

use crate::loading::{Loader, ScenarioInput};
use crate::resources::spill;
use crate::running::verdicts::{CheckedFile, judge_runs};
use crate::sweeps::request::SweepRequest;
use crate::sweeps::work::{Halt, Halts, NEVER};
use crate::sweeps::{all_set_args, plan_sweep, summary, varied_set_args};
use crate::terminal::CliError;
use base::Base;
use collection::UnfitBase;
use growing_sweep::GrowingSweep;
use own_runs::OwnSeeds;
use quorate_lab_core::sweep::Sweep;
use quorate_run::run::RunSummary;
use quorate_run::run::hangs::is_fatal_hang;
use quorate_run::value::RunRow;
use quorate_scenario::expect::checks::NO_STORM;
use quorate_scenario::expect::{RunResults, StoppingRule};
use quorate_scenario::plan::Plan;
use round::Round;
use std::path::Path;
use std::sync::Arc;

type Points<'p> = Vec<(CheckedFile, RunSummary<'p>)>;

pub(crate) struct Experiment {
    request: SweepRequest,
    sweep: Arc<Sweep>,
    own_seeds: OwnSeeds,
    base: Option<Base>,
    unfit_base: Option<UnfitBase>,
    /// The arguments of `--accept-removed`.
    accepted: Vec<String>,
    /// The experiment as it runs without a base, if a stored one brings other seeds or points.
    alone: Option<Box<Experiment>>,
}

/// Whether the run had to be cut off, as each further one may.
fn is_endless(plan: &Plan, run: &RunRow) -> bool {
    is_fatal_hang(plan, run) || run.check(NO_STORM).is_some()
}

impl Experiment {
    /// Finds every error of the input before anything runs.
    pub(crate) fn plan(loader: &Loader, request: SweepRequest) -> Result<Experiment, CliError> {
        let sweep = plan_sweep(loader, &request, &request.columns)?;
        summary::check_columns(&request.columns, &sweep)?;
        let own_seeds = OwnSeeds { budget: sweep.manifest.seeds, is_sequential: false, may_grow: false };
        Ok(Experiment {
            request,
            sweep: Arc::new(sweep),
            own_seeds,
            base: None,
            unfit_base: None,
            accepted: Vec::new(),
            alone: None,
        })
    }

    /// Runs all seeds at all points, and as many more as the gate needs. `out` keeps them as the folder of a sweep; otherwise, a
    /// hang leaves only the point that has it. A test that expects nothing must still judge something.
    pub(crate) fn run(
        &self,
        loader: &Loader,
        threads: Option<u16>,
        out: Option<&Path>,
        is_test: bool,
    ) -> Result<Points<'_>, CliError> {
        let alone = self.alone.as_ref().map(|alone| alone.run(loader, threads, None, is_test)).transpose()?;
        if let Some(points) = alone.filter(|points| points.iter().any(|(point, _)| !point.has_held())) {
            return Ok(points);
        }
        let halts: Halts = match out {
            Some(_) => NEVER,
            None if is_test => is_endless,
            None => is_fatal_hang,
        };
        let mut seeds = self.base.as_ref().map_or(self.own_seeds.budget, |base| base.within_stored_seeds(base.looks.after(0)));
        let mut base_seeds = 0;
        let mut own_runs = GrowingSweep::new(loader, &self.request, &self.sweep, threads);
        let mut base_runs = self.base.as_ref().map(|base| base.runs(loader, threads));
        loop {
            let results = match own_runs.run(seeds, out, halts)? {
                Ok(results) => results,
                Err(halt) => return self.judge_halt(loader, &halt),
            };
            let before = base_runs.as_mut().map(|runs| runs.up_to(base_seeds.max(seeds))).transpose()?;
            let (points, wanted) = Round { experiment: self, loader, results: &results, before, is_test }.judge(out.is_some())?;
            if let Some(next) = wanted.seeds {
                seeds = next;
            } else if base_runs.as_ref().is_some_and(|runs| runs.can_grow_to(wanted.base_seeds)) {
                base_seeds = wanted.base_seeds;
            } else {
                return Ok(points);
            }
        }
    }

    fn judge_halt(&self, loader: &Loader, halt: &Halt) -> Result<Points<'_>, CliError> {
        let mut runs = spill::accumulator(&self.sweep.plans()[halt.point as usize]);
        runs.add_run(&halt.run).map_err(spill::error)?;
        let report = runs.summarise(StoppingRule::SingleRun).map_err(spill::error)?;
        let sets = all_set_args(&self.sweep.manifest, halt.point);
        let scenario = ScenarioInput::new(loader, &self.request.file, &sets).with_texts(&self.request.texts);
        let mut point = judge_runs(scenario, &report, &runs, 1)?;
        point.settings = varied_set_args(&self.sweep.manifest, halt.point);
        Ok(vec![(point, report)])
    }
}
