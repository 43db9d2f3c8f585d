//! Judges all points of an experiment on the seeds that have run so far, and says which seeds are still wanted.

use super::against::{Comparison, Findings};
use super::coverage::doubt_base;
use super::own_runs::OwnRuns;
use super::{Experiment, Points};
use crate::loading::{Loader, ScenarioInput};
use crate::running::verdicts::overview::{GateExtent, Overview};
use crate::running::verdicts::{CheckedFile, judge_runs};
use crate::sweeps::comparisons::{PairedRuns, compare_cases};
use crate::sweeps::measures::tabulate;
use crate::sweeps::merge::{merge_results, summarise_points};
use crate::sweeps::read::{Reader, Results};
use crate::sweeps::stored_result::{Row, StoredResult};
use crate::sweeps::varied_set_args;
use crate::terminal::{CliError, PathText};
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_lab_core::sweep::PointVerdict;
use quorate_run::run::RunSummary;
use quorate_scenario::expect::VerdictStatus::{Failed, Held};
use std::sync::Arc;

pub(super) struct Round<'e, 'r> {
    pub(super) experiment: &'e Experiment,
    pub(super) loader: &'r Loader,
    pub(super) results: &'r Results,
    /// The runs of the base.
    pub(super) before: Option<&'r StoredResult>,
    pub(super) is_test: bool,
}

/// What the next round needs.
pub(super) struct Wanted {
    /// The fewest seeds, beyond those that have run, with which a verdict may change.
    pub(super) seeds: Option<u64>,
    pub(super) base_seeds: u64,
}

/// What the points have in common.
#[derive(Default)]
struct Tally {
    comparisons: Vec<ComparisonVerdict>,
    seeds_wanted: Vec<u64>,
    base_seeds_wanted: u64,
    /// Whether a point fails whatever the base has.
    has_failed_alone: bool,
}

impl<'e> Round<'e, '_> {
    /// `is_kept` says that the results are the user's folder, which also gets their summary.
    pub(super) fn judge(&self, is_kept: bool) -> Result<(Points<'e>, Wanted), CliError> {
        let (Experiment { request, base, accepted, .. }, results) = (self.experiment, self.results);
        let seeds = results.manifest.seeds;
        let mut verdicts = if is_kept { merge_results(results.clone()) } else { summarise_points(results.clone()) }?.verdicts;
        let mut reader = results.reader((0..results.manifest.columns.len()).collect());
        let (after, mut tally) = (StoredResult::Sweep(Box::new(results.clone())), Tally::default());
        let judge = |point| self.judge_point(point, &after, &mut reader, &mut tally);
        let mut points = verdicts.iter_mut().map(judge).collect::<Result<Points<'e>, _>>()?;
        if let (Some(base), Some((first, _))) = (base, points.first_mut()) {
            base.removed_values.iter().for_each(|removal| removal.add_to(first, accepted));
        }
        let verdict = points.iter().map(|(point, _)| point.verdict).fold(Held, Ord::max);
        let wanted = Wanted {
            seeds: tally.seeds_wanted.into_iter().filter(|wanted| *wanted > seeds && verdict != Failed).min(),
            base_seeds: if tally.has_failed_alone { 0 } else { tally.base_seeds_wanted },
        };
        let overview = Arc::new(Overview {
            file: request.file.to_text(),
            base: base.as_ref().map(|base| base.path.to_text()),
            extent: self.describe_extent(),
            table: tabulate(results, &request.columns, &verdicts)?,
            shows_table: tally.comparisons.is_empty() || !request.vary.is_empty() || !request.columns.is_empty(),
            comparisons: tally.comparisons,
            gate: base.as_ref().map(|base| GateExtent {
                seeds: base.within_stored_seeds(seeds),
                seed_limit: base.within_stored_seeds(base.looks.limit()),
                verdict,
                base_seeds_wanted: Some(wanted.base_seeds).filter(|wanted| base.within_stored_seeds(*wanted) < *wanted),
            }),
        });
        points.iter_mut().for_each(|(point, _)| point.overview = Some(overview.clone()));
        Ok((points, wanted))
    }

    fn judge_point(
        &self,
        verdict: &mut PointVerdict,
        after: &StoredResult,
        reader: &mut Reader<'_>,
        tally: &mut Tally,
    ) -> Result<(CheckedFile, RunSummary<'e>), CliError> {
        let (Experiment { request, sweep, own_seeds, base, unfit_base, accepted, .. }, results) = (self.experiment, self.results);
        let (plan, seeds) = (&sweep.plans()[verdict.point as usize], results.manifest.seeds);
        let settings = varied_set_args(&results.manifest, verdict.point);
        let sets = [&request.set[..], &settings].concat();
        let scenario = ScenarioInput::new(self.loader, &request.file, &sets).with_texts(&request.texts);
        let before = self.before.zip(base.as_ref().and_then(|base| base.counterpart(&sets)));
        let paired = before.map(|before| PairedRuns::new(self.loader, [before, (after, settings.join(" "))])).transpose()?;

        let has_base_failed = paired.as_ref().is_some_and(|paired| paired.rows[0].iter().any(Row::has_failed));
        let OwnRuns { runs, report, seeds_wanted, warning } =
            own_seeds.judge(plan, (results, verdict.point), reader, has_base_failed)?;
        // Runs that judge nothing themselves still test something if they are compared.
        let is_compared = base.is_some() || sweep.plans().iter().any(|plan| !plan.relative_bounds.is_empty());
        let is_only_compared = is_compared && plan.expectations.is_empty() && report.judged_check_count() == 0;
        let report = if self.is_test && !is_only_compared { report.into_test() } else { report };
        let mut point = judge_runs(scenario, &report, &runs, report.seeds)?;
        point.settings = settings;
        point.warnings.extend(warning);
        tally.has_failed_alone |= point.verdict == Failed;

        let mut comparisons = compare_cases(results, verdict.point)?;
        let mut found = Findings::default();
        if let Some(base) = base {
            tally.seeds_wanted.extend(comparisons.iter().any(ComparisonVerdict::wants_seeds).then(|| base.looks.after(seeds)));
            match paired {
                Some(paired) => {
                    found = Comparison { base, plan, paired: paired.with_all_columns()?, accepted }.judge(&mut point)?
                }
                None => {
                    point.remarks.push(format!("not compared: the base has other points, such as {}", base.points[0].join(" ")))
                }
            }
        }
        unfit_base.iter().for_each(|unfit| doubt_base(&mut point, &unfit.reason, std::slice::from_ref(&request.file), accepted));
        tally.seeds_wanted.extend([seeds_wanted, found.seeds_wanted]);
        tally.base_seeds_wanted = tally.base_seeds_wanted.max(found.base_seeds_wanted);
        found.comparisons.iter().for_each(|comparison| comparison.add_to(verdict));
        comparisons.append(&mut found.comparisons);

        found.new_violations.into_iter().try_for_each(|case| point.add_case(scenario, &runs, case, None, seeds))?;
        // A gate that stops early leaves comparisons open, which is no finding beside the reason for which it stopped.
        let has_stopped =
            base.is_some() && (found.is_in_doubt || !point.has_held() || comparisons.iter().any(|it| it.verdict == Failed));
        for comparison in comparisons.iter().filter(|comparison| !has_stopped || !comparison.is_open_default()) {
            let bound = comparison.worst.as_ref().and_then(|worst| worst.bound.as_deref());
            point.add_case(scenario, &runs, comparison.to_case(), bound, seeds)?;
        }
        if !found.is_repair {
            point.note_unjudged_comparisons(plan);
        }
        verdict.verdict = point.verdict;
        tally.comparisons.append(&mut comparisons);
        Ok((point, report))
    }

    fn describe_extent(&self) -> String {
        let (Experiment { request, base, .. }, manifest) = (self.experiment, &self.results.manifest);
        let (first, count) = (manifest.first_seed, manifest.seeds);
        let points = if manifest.points() > 1 { format!("{} points, ", manifest.points()) } else { String::new() };
        let seeds = if count > 1 { format!("seeds {first} to {}", first + (count - 1)) } else { format!("seed {first}") };
        let is_listed = !request.set.is_empty() && base.is_none();
        let settings = if is_listed { format!(", with {}", request.set.join(" ")) } else { String::new() };
        points + &seeds + &settings
    }
}
