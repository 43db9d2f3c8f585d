//! An *experiment* is a sweep with a verdict: `run` and `check` over cases or varied keys, or against a base. Each point is checked
//! like a file, and has its comparisons as further test cases.

mod base;
mod differences;
pub(crate) mod subjects;

use crate::loading::{Loader, ScenarioInput};
use crate::resources::spill;
use crate::running::verdicts::overview::Overview;
use crate::running::verdicts::{CheckedFile, judge_runs};
use crate::sweeps::comparisons::{PairedRuns, compare_cases};
use crate::sweeps::measures::tabulate;
use crate::sweeps::merge::{merge_results, summarise_points};
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::stored_result::StoredResult;
use crate::sweeps::{plan_sweep, run_whole, summary, varied_set_args};
use crate::terminal::{CliError, PathText};
use base::Base;
use quorate_lab::expect::StoppingRule;
use quorate_lab::internal::{ComparisonVerdict, headline_bounds, relative_bounds, stored_runs};
use quorate_lab::internal::{PlanRuns, RunSummary};
use quorate_lab::sweep::Sweep;
use std::path::Path;
use std::sync::Arc;

pub(crate) struct Experiment {
    request: SweepRequest,
    sweep: Arc<Sweep>,
    base: Option<Base>,
}

impl Experiment {
    /// Finds every error of the input before anything runs.
    pub(crate) fn plan(loader: &Loader, request: SweepRequest) -> Result<Experiment, CliError> {
        let sweep = plan_sweep(loader, &request, &request.columns)?;
        summary::check_columns(&request.columns, &sweep)?;
        Ok(Experiment { request, sweep: Arc::new(sweep), base: None })
    }

    /// Runs all seeds at all points. `out` keeps them as the folder of a sweep.
    pub(crate) fn run(
        &self,
        loader: &Loader,
        threads: Option<u16>,
        out: Option<&Path>,
    ) -> Result<Vec<(CheckedFile, RunSummary<'_>)>, CliError> {
        let results = run_whole(loader, &self.request, self.sweep.clone(), threads, out)?;
        let base = self.base.as_ref().map(|base| base.runs(loader, threads)).transpose()?;
        let mut verdicts =
            if out.is_some() { merge_results(results.clone()) } else { summarise_points(results.clone()) }?.verdicts;
        let (mut checked, mut comparisons) = (Vec::new(), Vec::new());
        for verdict in &mut verdicts {
            let settings = varied_set_args(&results.manifest, verdict.point);
            let sets = [&self.request.set[..], &settings].concat();
            let scenario = ScenarioInput::new(loader, &self.request.file, &sets).with_texts(&self.request.texts);
            let runs = self.read_runs(&results, verdict.point)?;
            let report = runs.summarise(StoppingRule::FixedSample).map_err(spill::error)?;
            let mut point = judge_runs(scenario, &report, &runs, report.seeds)?;
            point.settings = settings;
            let mut own = compare_cases(&results, verdict.point)?;
            if let Some((base, before)) = self.base.as_ref().zip(base.as_ref()) {
                let against_base = compare_with_base(base, before, &results, &mut point, &report, scenario, &runs)?;
                against_base.iter().for_each(|comparison| comparison.add_to(verdict));
                own.extend(against_base);
            }
            for comparison in &own {
                let bound = comparison.worst.as_ref().and_then(|worst| worst.bound.as_deref());
                point.add_case(scenario, &runs, comparison.to_case(), bound)?;
            }
            point.note_unjudged_comparisons(report.plan);
            verdict.verdict = point.verdict;
            comparisons.extend(own);
            checked.push((point, report));
        }
        let overview = Arc::new(Overview {
            file: self.request.file.to_text(),
            base: self.base.as_ref().map(|base| base.path.to_text()),
            extent: self.describe_extent(),
            table: tabulate(&results, &self.request.columns, &verdicts)?,
            shows_table: comparisons.is_empty() || !self.request.vary.is_empty() || !self.request.columns.is_empty(),
            comparisons,
        });
        checked.iter_mut().for_each(|(point, _)| point.overview = Some(overview.clone()));
        Ok(checked)
    }

    fn read_runs(&self, results: &Results, point: u64) -> Result<PlanRuns<'_>, CliError> {
        let mut runs = spill::accumulator(&self.sweep.plans()[point as usize]);
        let (mut reader, rows) = (results.reader((0..results.manifest.columns.len()).collect()), results.manifest.rows_of(point));
        reader.seek(rows.start);
        while let Some(block) = reader.next(rows.end)? {
            let stored = reader.evidence()?.and_then(|evidence| stored_runs(&self.sweep, &block, evidence));
            let stored =
                stored.ok_or_else(|| CliError::System("the stored runs lack the verdicts of their checks".to_string()))?;
            stored.iter().try_for_each(|run| runs.add_run(run)).map_err(spill::error)?;
        }
        Ok(runs)
    }

    fn describe_extent(&self) -> String {
        let (manifest, first) = (&self.sweep.manifest, self.sweep.manifest.first_seed);
        let points = if manifest.points() > 1 { format!("{} points, ", manifest.points()) } else { String::new() };
        let seeds = if manifest.seeds > 1 {
            format!("seeds {first} to {}", first + (manifest.seeds - 1))
        } else {
            format!("seed {first}")
        };
        let is_listed = !self.request.set.is_empty() && self.base.is_none();
        let settings = if is_listed { format!(", with {}", self.request.set.join(" ")) } else { String::new() };
        points + &seeds + &settings
    }
}

/// Also adds a test case for the checks that newly fail.
fn compare_with_base(
    base: &Base,
    before: &StoredResult,
    results: &Results,
    point: &mut CheckedFile,
    report: &RunSummary<'_>,
    scenario: ScenarioInput<'_>,
    runs: &PlanRuns<'_>,
) -> Result<Vec<ComparisonVerdict>, CliError> {
    let Some(counterpart) = base.counterpart(scenario.sets) else {
        point.remarks.push(format!("not compared: the base has other points, such as {}", base.points[0].join(" ")));
        return Ok(Vec::new());
    };
    let after = StoredResult::Sweep(Box::new(results.clone()));
    let paired = PairedRuns::new(scenario.loader, [(before, counterpart), (&after, point.settings.join(" "))])?;
    let count = paired.pairs.len() as u64;
    if count < report.seeds {
        let note =
            format!("not compared: {} seeds, since the base has only {count}; store it with more --seeds", report.seeds - count);
        point.remarks.push(note);
    }
    point.difference = Some(differences::describe_difference(&paired));
    point.add_case(scenario, runs, base::case_of_new_violations(&paired), None)?;
    let mut bounds: Vec<_> =
        relative_bounds(report.plan).iter().filter(|bound| bound.reference_case.is_none()).cloned().collect();
    if bounds.is_empty() || base.margin.is_some() {
        bounds.extend(headline_bounds(base.margin.unwrap_or(base::DEFAULT_MARGIN), &|metric| paired.means(metric)));
    }
    let mut verdicts = bounds.iter().map(|bound| paired.judge(bound)).collect::<Result<Vec<_>, _>>()?;
    verdicts.iter_mut().for_each(|verdict| verdict.point.clone_from(&point.settings));
    Ok(verdicts)
}
