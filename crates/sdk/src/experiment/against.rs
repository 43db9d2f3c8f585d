//! Compares the runs of one point with those of the base.

use super::base::Base;
use super::coverage::{TELLING_RUNS_MIN, doubt_base, removed_checks, removed_expectations, removed_measures};
use super::differences::{self, Change};
use super::shared_code::runs_same_code;
use crate::running::verdicts::CheckedFile;
use crate::sweeps::comparisons::{NewViolation, PairedRuns};
use crate::sweeps::stored_result::Row;
use crate::terminal::CliError;
use quorate_engine::collections::ChunkMap;
use quorate_lab_core::compare::gate::Gate;
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_run::judge::has_only_rate_expectations;
use quorate_run::report::cases::Case;
use quorate_scenario::expect::VerdictStatus::{Failed, Held};
use quorate_scenario::expect::checks::NO_STORM;
use quorate_scenario::plan::Plan;
use std::path::Path;

/// What the comparison of a point with the base has found.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) comparisons: Vec<ComparisonVerdict>,
    pub(super) new_violations: Option<Case>,
    /// Whether the base violated a check that now holds.
    pub(super) is_repair: bool,
    /// Whether the base cannot show a change, so that no seed could decide a comparison.
    pub(super) is_in_doubt: bool,
    /// The seeds that the point, and the base, need for a final verdict.
    pub(super) seeds_wanted: u64,
    pub(super) base_seeds_wanted: u64,
}

impl Findings {
    fn has_failed(&self) -> bool {
        self.new_violations.iter().any(|case| case.standing == Failed) || self.comparisons.iter().any(|it| it.verdict == Failed)
    }
}

pub(super) struct Comparison<'a> {
    pub(super) base: &'a Base,
    pub(super) plan: &'a Plan,
    pub(super) paired: PairedRuns<'a>,
    /// The arguments of `--accept-removed`.
    pub(super) accepted: &'a [String],
}

impl Comparison<'_> {
    /// Adds its notes to the point, which has the verdict of its own expectations and checks.
    pub(super) fn judge(&self, point: &mut CheckedFile) -> Result<Findings, CliError> {
        let Comparison { base, plan, paired, accepted } = self;
        let gate = Gate { plan, margin: base.margin, looks: &base.looks, means: &|metric| paired.means(metric) };
        let mut comparisons: Vec<ComparisonVerdict> =
            gate.comparisons().iter().map(|(bound, terms)| paired.judge(bound, *terms)).collect::<Result<_, _>>()?;
        comparisons.iter_mut().for_each(|comparison| comparison.point.clone_from(&point.settings));
        let mut found = Findings { comparisons, new_violations: Some(case_of_new_violations(paired)), ..Findings::default() };
        let changes = differences::changes(paired);
        point.difference = Some(differences::describe_difference(changes.as_deref(), paired, point.does_not_repeat));
        let mut removals = removed_expectations(paired, plan)?;
        // A failure may end the runs before a check has a case, or a measure a value.
        if point.verdict != Failed {
            removals.extend(removed_checks(paired));
            removals.extend(removed_measures(paired, &mut found.comparisons));
        }
        let mut doubts = self.doubt_sides(&changes.unwrap_or_default(), &point.file, &mut found);
        doubts.extend(match self.repaired_checks() {
            Some(checks) => self.judge_repair(&checks, point, &mut found),
            None => self.judge_change(&gate, point, &mut found),
        });
        if !doubts.is_empty() {
            (found.seeds_wanted, found.base_seeds_wanted) = (0, 0);
            found.is_in_doubt = true;
        }
        let file = [point.file.clone()];
        doubts.iter().for_each(|reason| doubt_base(point, reason, &file, accepted));
        removals.iter().for_each(|removal| removal.add_to(point, accepted));
        Ok(found)
    }

    /// Withdraws the comparisons. Returns the doubt if the repair does nothing.
    fn judge_repair(&self, checks: &str, point: &mut CheckedFile, found: &mut Findings) -> Option<String> {
        let worse = found.comparisons.drain(..).filter(|comparison| comparison.verdict == Failed);
        let worse = Vec::from_iter(worse.map(|comparison| comparison.describe_change()));
        let worse = if worse.is_empty() { String::new() } else { format!("; worse now: {}", worse.join(", ")) };
        point.remarks.push(format!("the base violated {checks}, so its costs were not compared{worse}"));
        found.is_repair = true;
        // The repair must hold in every seed in which the base may have failed.
        let seeds_of_base = self.rows_of_base().map(|row| row.seed - self.paired.rows[1][0].seed + 1);
        found.seeds_wanted = seeds_of_base.fold(self.base.looks.passing_seeds, u64::max);
        (self.paired.means("availability")[1] == Some(0.0)).then(|| "no operation succeeds now".to_string())
    }

    /// Chooses the next seeds. Returns the doubt if the measures of the base cannot show a change.
    fn judge_change(&self, gate: &Gate<'_>, point: &mut CheckedFile, found: &mut Findings) -> Option<String> {
        let (seeds, pairs) = (self.paired.rows[1].len() as u64, self.paired.pairs.len() as u64);
        point.warnings.extend(gate.coarse_probes());
        let old = "not compared: some measures, since an earlier release stored the base; store it again";
        point.remarks.extend(gate.is_base_incomplete().then(|| old.to_string()));
        let few = format!("not compared: {} seeds, since the base has only {pairs}; store it with more --seeds", seeds - pairs);
        point.remarks.extend((pairs < seeds).then_some(few));
        let is_open = found.comparisons.iter().any(ComparisonVerdict::wants_seeds) && !found.has_failed();
        // Even a failure needs the seeds of a pass from the base, since one of them may show that the change is a repair.
        found.base_seeds_wanted = seeds.max(if is_open { gate.looks.after(pairs) } else { gate.looks.passing_seeds });
        found.seeds_wanted = self.base.within_stored_seeds(found.base_seeds_wanted);

        let means = ["ops.ok", "messages.total"].map(|metric| self.paired.means(metric).map(|mean| mean.unwrap_or(0.0)));
        if means.into_iter().find(|means| *means != [0.0; 2]).is_some_and(|[before, _]| before == 0.0) {
            found.comparisons.iter_mut().for_each(ComparisonVerdict::leave_open);
            return Some("nothing succeeded in the runs of the base; see whether it can run this scenario".to_string());
        }
        let no_measure = "its runs have no headline measure to compare; give the scenario a workload";
        gate.unmeasured_convergence().or(found.comparisons.is_empty().then_some(no_measure)).map(String::from)
    }

    /// Those within the gate's limit, also if the checked scenario has not run their seeds yet.
    fn rows_of_base(&self) -> impl Iterator<Item = &Row> {
        let first_seed = self.paired.rows[1][0].seed;
        self.paired.rows[0].iter().filter(move |row| (0..self.base.looks.limit()).contains(&row.seed.wrapping_sub(first_seed)))
    }

    /// Describes the checks that the base violated, and that hold now.
    fn repaired_checks(&self) -> Option<String> {
        let mut counts: ChunkMap<&str, usize> = ChunkMap::new();
        for row in self.rows_of_base() {
            for (check, _) in row.checks().filter(|(check, standing)| *standing == Failed || *check == NO_STORM) {
                *counts.entry(check).or_default() += 1;
            }
        }
        let now = || self.paired.rows[1].iter().flat_map(Row::checks);
        // A run without a storm does not have that check, and one with a storm halts the experiment.
        let holds = |check| check == NO_STORM || now().any(|it| it == (check, Held)) && now().all(|it| it != (check, Failed));
        // A few violations that the scenario tolerates are no broken base.
        let is_chance =
            |check: &str, count| count < TELLING_RUNS_MIN && has_only_rate_expectations(&self.plan.expectations, check);
        let total = self.rows_of_base().count();
        let repaired = counts.into_iter().filter(|(check, count)| holds(*check) && !is_chance(check, *count));
        let repaired = Vec::from_iter(repaired.map(|(check, count)| format!("{check} in {count} of {total} runs")));
        (!repaired.is_empty()).then(|| repaired.join(", "))
    }

    /// Why the two sides cannot show a change, whatever their runs measure.
    fn doubt_sides(&self, changes: &[Change], file: &Path, found: &mut Findings) -> Vec<String> {
        let mut doubts = Vec::new();
        let is_stored = self.base.stored_seeds().is_some();
        let sections = differences::changed_experiment(changes, self.base.is_looked_up && is_stored);
        if !sections.is_empty() {
            found.comparisons.iter_mut().for_each(ComparisonVerdict::leave_open);
            doubts.push(format!("the base differs in {}, so the two sides do not measure the same", sections.join(" and ")));
        }
        // Two scenarios of one folder that differ in their settings are meant to compare those.
        let folder_of = |file: &Path| Some(file.canonicalize().ok()?.parent()?.to_path_buf());
        let compares_settings = !changes.is_empty() && folder_of(&self.base.path) == folder_of(file);
        let base_plan = self.paired.plans()[0].as_ref().filter(|_| !is_stored && !compares_settings);
        if base_plan.is_some_and(|base_plan| runs_same_code(base_plan, self.plan)) {
            let advice = "store a result of the base's own build with run --seeds N --out DIR, and check against that";
            doubts.push(format!("both sides run the same build of your code, so a change of it cannot show; {advice}"));
        }
        doubts
    }
}

/// Fails even if an expectation tolerates some violations.
fn case_of_new_violations(paired: &PairedRuns<'_>) -> Case {
    let (violations, count) = (paired.new_violations(), paired.pairs.len());
    let describe =
        |NewViolation { check, seeds }: &NewViolation| format!("{check} in {} of {count} runs, and in none before", seeds.len());
    let observed = violations.iter().map(describe).collect::<Vec<_>>().join("; ");
    Case {
        text: "no check newly fails".to_string(),
        expectation: None,
        standing: if violations.is_empty() { Held } else { Failed },
        observed: if violations.is_empty() { "none".to_string() } else { observed },
        seed: violations.first().map(|violation| violation.seeds[0]),
    }
}
