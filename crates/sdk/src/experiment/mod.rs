//! An *experiment* is a sweep with a verdict: `run` and `check` over cases or varied keys, or against a base. Each point is checked
//! like a file, and has its comparisons as further test cases.

mod against;
mod base;
mod collection;
mod coverage;
mod differences;
mod growing_sweep;
mod own_runs;
mod shared_code;
pub(crate) mod subjects;

use crate::loading::{Loader, ScenarioInput};
use crate::resources::spill;
use crate::running::verdicts::overview::{GateExtent, Overview};
use crate::running::verdicts::{CheckedFile, judge_runs};
use crate::sweeps::comparisons::{PairedRuns, compare_cases};
use crate::sweeps::measures::tabulate;
use crate::sweeps::merge::{merge_results, summarise_points};
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::stored_result::{Row, StoredResult};
use crate::sweeps::work::{Halts, NEVER};
use crate::sweeps::{Halt, all_set_args, plan_sweep, summary, varied_set_args};
use crate::terminal::{CliError, PathText};
use against::{Comparison, Findings, doubt_base};
use base::Base;
use collection::UnfitBase;
use growing_sweep::GrowingSweep;
use own_runs::{OwnRuns, OwnSeeds};
use quorate_lab::expect::{RunResults, StoppingRule, VerdictStatus::Failed};
use quorate_lab::internal::{NO_STORM, RunRow, RunSummary, has_hung, relative_bounds};
use quorate_lab::sweep::Sweep;
use std::path::Path;
use std::sync::Arc;

type Points<'p> = Vec<(CheckedFile, RunSummary<'p>)>;

pub(crate) struct Experiment {
    request: SweepRequest,
    sweep: Arc<Sweep>,
    own_seeds: OwnSeeds,
    base: Option<Base>,
    unfit_base: Option<UnfitBase>,
    /// The experiment with the scenario's own first seed, if a stored base has another.
    alone: Option<Box<Experiment>>,
}

/// The verdicts after some seeds, and the seeds that each side needs next.
struct Round<'p> {
    points: Points<'p>,
    seeds_wanted: u64,
    base_seeds_wanted: u64,
}

fn fails_by_hanging(run: &RunRow) -> bool {
    has_hung(run) && run.verdict == Failed
}

/// Whether the run had to be cut off, as each further one may.
fn is_endless(run: &RunRow) -> bool {
    fails_by_hanging(run) || run.check(NO_STORM).is_some()
}

impl Experiment {
    /// Finds every error of the input before anything runs.
    pub(crate) fn plan(loader: &Loader, request: SweepRequest) -> Result<Experiment, CliError> {
        let sweep = plan_sweep(loader, &request, &request.columns)?;
        summary::check_columns(&request.columns, &sweep)?;
        let own_seeds = OwnSeeds { budget: sweep.manifest.seeds, is_sequential: false, may_grow: false };
        Ok(Experiment { request, sweep: Arc::new(sweep), own_seeds, base: None, unfit_base: None, alone: None })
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
            None => fails_by_hanging,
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
            let round = self.judge(loader, &results, before, out.is_some(), is_test)?;
            if round.seeds_wanted > seeds {
                seeds = round.seeds_wanted;
            } else if base_runs.as_ref().is_some_and(|runs| runs.can_grow_to(round.base_seeds_wanted)) {
                base_seeds = round.base_seeds_wanted;
            } else {
                return Ok(round.points);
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

    fn judge(
        &self,
        loader: &Loader,
        results: &Results,
        before: Option<&StoredResult>,
        is_kept: bool,
        is_test: bool,
    ) -> Result<Round<'_>, CliError> {
        let seeds = results.manifest.seeds;
        let after = StoredResult::Sweep(Box::new(results.clone()));
        let mut verdicts = if is_kept { merge_results(results.clone()) } else { summarise_points(results.clone()) }?.verdicts;
        // A comparison has a case of its own.
        let is_compared = before.is_some() || self.sweep.plans().iter().any(|plan| !relative_bounds(plan).is_empty());
        let (mut points, mut comparisons, mut wanted) = (Vec::new(), Vec::new(), Vec::new());
        let (mut base_seeds_wanted, mut has_failed_alone) = (0, false);
        let mut reader = results.reader((0..results.manifest.columns.len()).collect());
        for verdict in &mut verdicts {
            let (plan, settings) =
                (&self.sweep.plans()[verdict.point as usize], varied_set_args(&results.manifest, verdict.point));
            let sets = [&self.request.set[..], &settings].concat();
            let scenario = ScenarioInput::new(loader, &self.request.file, &sets).with_texts(&self.request.texts);
            let counterpart = self.base.as_ref().and_then(|base| base.counterpart(&sets));
            let sides = before.zip(counterpart).map(|before| [before, (&after, settings.join(" "))]);
            let paired = sides.map(|sides| PairedRuns::new(loader, sides)).transpose()?;
            let has_base_failed = paired.as_ref().is_some_and(|paired| paired.rows[0].iter().any(Row::has_failed));
            let OwnRuns { runs, report, seeds_wanted, excused_count } =
                self.own_seeds.judge(plan, (results, verdict.point), &mut reader, has_base_failed)?;
            let report = if is_test && !is_compared { report.into_test() } else { report };
            let mut point = judge_runs(scenario, &report, &runs, report.seeds)?;
            point.settings = settings;
            has_failed_alone |= point.verdict == Failed;
            if excused_count > 0 {
                point
                    .warnings
                    .push(format!("{excused_count} of the gate's further runs miss an expectation, as runs of the base do"));
            }
            let found = match (&self.base, paired) {
                (Some(base), Some(paired)) => Comparison { base, plan, paired }.judge(&mut point)?,
                (base, _) => {
                    let remark =
                        |base: &Base| format!("not compared: the base has other points, such as {}", base.points[0].join(" "));
                    point.remarks.extend(base.as_ref().map(remark));
                    Findings::default()
                }
            };
            wanted.extend([seeds_wanted, found.seeds_wanted]);
            base_seeds_wanted = base_seeds_wanted.max(found.base_seeds_wanted);
            let mut own = compare_cases(results, verdict.point)?;
            wanted.extend(self.base.iter().filter(|_| own.iter().any(|it| it.wants_seeds())).map(|base| base.looks.after(seeds)));
            for mut comparison in found.comparisons {
                comparison.point.clone_from(&point.settings);
                comparison.add_to(verdict);
                own.push(comparison);
            }
            // A gate that stops early leaves comparisons open, which is no finding.
            let has_stopped = found.seeds_wanted == 0 || point.verdict == Failed || own.iter().any(|it| it.verdict == Failed);
            self.unfit_base.iter().for_each(|unfit| doubt_base(&mut point, unfit.reason.clone()));
            found.new_violations.into_iter().try_for_each(|case| point.add_case(scenario, &runs, case, None, seeds))?;
            for comparison in own.iter().filter(|comparison| !has_stopped || !comparison.is_open_default()) {
                let bound = comparison.worst.as_ref().and_then(|worst| worst.bound.as_deref());
                point.add_case(scenario, &runs, comparison.to_case(), bound, seeds)?;
            }
            if !found.is_repair {
                point.note_unjudged_comparisons(plan);
            }
            verdict.verdict = point.verdict;
            comparisons.extend(own);
            points.push((point, report));
        }
        if let (Some(base), Some((first, _))) = (&self.base, points.first_mut()) {
            base.removed_values.iter().for_each(|removal| removal.add_to(first, &base.accepted));
        }
        let has_failed = points.iter().any(|(point, _)| point.verdict == Failed);
        let base_seeds_wanted = if has_failed_alone { 0 } else { base_seeds_wanted };
        let overview = Arc::new(Overview {
            file: self.request.file.to_text(),
            base: self.base.as_ref().map(|base| base.path.to_text()),
            extent: self.describe_extent(seeds),
            table: tabulate(results, &self.request.columns, &verdicts)?,
            shows_table: comparisons.is_empty() || !self.request.vary.is_empty() || !self.request.columns.is_empty(),
            comparisons,
            gate: self.base.as_ref().map(|base| GateExtent {
                seeds: base.within_stored_seeds(seeds),
                seed_limit: base.within_stored_seeds(base.looks.limit()),
                has_failed,
                base_seeds_wanted: Some(base_seeds_wanted).filter(|wanted| base.within_stored_seeds(*wanted) < *wanted),
            }),
        });
        points.iter_mut().for_each(|(point, _)| point.overview = Some(overview.clone()));
        let seeds_wanted = wanted.into_iter().filter(|wanted| *wanted > seeds && !has_failed).min().unwrap_or(seeds);
        Ok(Round { points, seeds_wanted, base_seeds_wanted })
    }

    fn describe_extent(&self, seeds: u64) -> String {
        let (manifest, first) = (&self.sweep.manifest, self.sweep.manifest.first_seed);
        let points = if manifest.points() > 1 { format!("{} points, ", manifest.points()) } else { String::new() };
        let seeds = if seeds > 1 { format!("seeds {first} to {}", first + (seeds - 1)) } else { format!("seed {first}") };
        let is_listed = !self.request.set.is_empty() && self.base.is_none();
        let settings = if is_listed { format!(", with {}", self.request.set.join(" ")) } else { String::new() };
        points + &seeds + &settings
    }
}
