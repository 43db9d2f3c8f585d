//! Judges scenarios as tests. Each expectation of a scenario and each check of its protocol is one test case. A scenario runs with
//! as many seeds as it takes to decide its cases, and failed seeds are never retried.

mod cause;
pub(crate) mod github;
pub(crate) mod junit;
pub(crate) mod overview;
pub(crate) mod print;
pub(crate) mod score;

use super::repetition::{confirm_failure, confirm_sample};
use super::reproduction::Reproduction;
use super::seeds::{SeedRuns, Seeds, run_seeds};
use crate::files::write_file;
use crate::flags::CheckFlags;
use crate::loading::{Loader, ScenarioInput, scenario_file};
use crate::resources::spill;
use crate::terminal::{CliError, PathText, Status};
use overview::Overview;
use quorate_engine::outcome::Digest;
use quorate_harness::judge::Finding;
use quorate_lab_core::shrink::expectation_of_one_run;
use quorate_run::estimate::Estimate;
use quorate_run::judge::CheckSummary;
use quorate_run::judge::ExpectationResult;
use quorate_run::report::cases::Case;
use quorate_run::run::RunFailure;
use quorate_run::run::hangs::has_any_run_hung;
use quorate_run::run::reservations::reservations;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{PlanRuns, RunSummary};
use quorate_run::value::{Caveats, MARK};
use quorate_scenario::expect::proviso::NotApplied;
use quorate_scenario::expect::relative::RelativeBound;
use quorate_scenario::expect::{Claim, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::line_of;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The results for one scenario file, or for one point of its experiment.
#[derive(Default)]
pub(crate) struct CheckedFile {
    pub(crate) file: PathBuf,
    /// The varied keys at the point, as `KEY=VALUE`.
    pub(crate) settings: Vec<String>,
    /// All points of an experiment share it.
    pub(crate) overview: Option<Arc<Overview>>,
    /// How the runs differ from those of the base.
    pub(crate) difference: Option<String>,
    /// Whether `--against` has nothing for the file.
    lacks_base: bool,
    /// What was not compared, and why.
    pub(crate) remarks: Vec<String>,
    /// Why the verdicts, or the comparisons with the base, may mislead.
    pub(crate) warnings: Vec<String>,
    /// Whether a seed gave another run the second time.
    pub(crate) does_not_repeat: bool,
    /// The name of the planted mistake, or "right" for the correct protocol.
    variant: &'static str,
    pub(crate) verdict: VerdictStatus,
    /// Number of seeds that ran.
    seeds: u64,
    /// Maximum number of seeds.
    pub(crate) seed_budget: u64,
    first_seed: u64,
    digest: String,
    pub(crate) cases: Vec<CheckedCase>,
    not_applied: Vec<NotApplied>,
    caveats: Caveats,
    reservations: Vec<String>,
    /// The checks that have no case, because the protocol promised them in no run, and that a run violated.
    anomalies: Vec<Finding>,
}

/// The verdict on one expectation or check, with the details needed to investigate a failure.
pub(crate) struct CheckedCase {
    pub(crate) case: Case,
    /// The worst run, if the case failed.
    failure: Option<Failure>,
    /// The number of runs that miss the bound, if the case did not hold and a single run can miss it.
    missed: Option<u64>,
    /// Line of the expectation in its file.
    line: Option<usize>,
    /// The value that the expectation bounds.
    estimate: Option<Estimate>,
    /// For a comparison: its seeds, which may be more than those of the file.
    seeds: Option<u64>,
}

struct Failure {
    seed: u64,
    digest: String,
    /// Command that shows the verdict: it replays the run, or all runs if no single one fails.
    replay: String,
    /// Command that reduces the run to a small scenario, if the run fails by itself.
    shrink: Option<String>,
    /// Lines that say where the time went, for the first bound on a time that a file misses.
    cause: Vec<String>,
}

/// Runs a scenario until its expectations are decided.
pub(crate) fn check_file<'p>(
    loader: &Loader,
    flags: &CheckFlags,
    file: &Path,
    plan: &'p Plan,
) -> Result<(CheckedFile, RunSummary<'p>), CliError> {
    let seeds = match flags.seeds {
        count if flags.all => Seeds::All(count.unwrap_or(plan.ci.seeds).into()),
        Some(count) => Seeds::UntilDecided(count.into()),
        None => Seeds::OfScenario,
    };
    let scenario = ScenarioInput::new(loader, file, &flags.set);
    let run_error = |seed, failure: &RunFailure| scenario.run_error(seed, failure);
    let wanted = if flags.report.is_some() { WantedMetrics::All } else { WantedMetrics::for_verdicts(plan) };
    let SeedRuns { summary, runs, budget } = run_seeds(plan, seeds, &wanted, flags.fail_fast, file, &run_error)?;
    let report = summary.into_test();
    let mut checked = judge_runs(scenario, &report, &runs, budget)?;
    checked.note_unjudged_comparisons(plan);
    Ok((checked, report))
}

/// The name of each comparison, and what to say if its reference has not run.
pub(crate) fn unjudged_comparisons(plan: &Plan) -> impl Iterator<Item = (&String, String)> {
    plan.relative_bounds.iter().map(|RelativeBound { name, text, reference_case, .. }| {
        let need = reference_case.as_ref().map_or("check --against BASE".to_string(), |case| format!("the case {case}"));
        (name, format!("not compared: {text} (it needs {need})"))
    })
}

/// Turns the report on `runs` into test cases.
pub(crate) fn judge_runs(
    scenario: ScenarioInput<'_>,
    report: &RunSummary<'_>,
    runs: &PlanRuns<'_>,
    seed_budget: u64,
) -> Result<CheckedFile, CliError> {
    let digest_of = |seed| runs.digest_of(seed).map_err(spill::error);
    let mut checked = describe_file(scenario, report, seed_budget, &digest_of)?;
    // What follows repeats a run, which would hang again.
    if has_any_run_hung(report) {
        return Ok(checked);
    }
    let mut failed = checked.cases.iter().filter(|checked| checked.case.standing == VerdictStatus::Failed);
    let doubt = match failed.find_map(|checked| checked.case.seed) {
        Some(seed) => confirm_failure(report.plan, seed, digest_of(seed)?),
        None => confirm_sample(report.plan, report.first_seed, digest_of(report.first_seed)?),
    };
    checked.add_doubt(doubt.as_deref());
    cause::add_to(&mut checked, report.plan);
    Ok(checked)
}

/// Looks up the digest of a seed that has run.
type DigestOf<'a> = &'a dyn Fn(u64) -> Result<Digest, CliError>;

/// Writes the verdicts of `quorate run` or `quorate test` as JUnit XML. `doubt` says that the program does not repeat.
pub(crate) fn write_junit(
    path: &Path,
    scenario: ScenarioInput<'_>,
    report: &RunSummary<'_>,
    digest_of: DigestOf<'_>,
    doubt: Option<&str>,
) -> Result<(), CliError> {
    let mut checked = describe_file(scenario, report, report.seeds, digest_of)?;
    checked.add_doubt(doubt);
    if scenario.generated.is_some() {
        // The scenario has no file, and so no lines.
        checked.file = report.plan.name.clone().into();
        checked.cases.iter_mut().for_each(|checked| checked.line = None);
    }
    write_file(path, &junit::report(&[checked], &[])?)
}

impl CheckedFile {
    /// Stands for a folder of bases, which has no runs of its own.
    pub(crate) fn of_bases(folder: &Path) -> CheckedFile {
        CheckedFile { file: folder.to_path_buf(), variant: "right", verdict: VerdictStatus::Held, ..CheckedFile::default() }
    }

    pub(crate) fn has_held(&self) -> bool {
        self.verdict == VerdictStatus::Held
    }

    /// Adds an undecided test case that no run is behind.
    pub(crate) fn add_open_case(&mut self, text: String, observed: String) {
        let case = Case { text, expectation: None, standing: VerdictStatus::Undecided, observed, seed: None };
        self.verdict = self.verdict.max(case.standing);
        self.cases.push(CheckedCase { case, failure: None, missed: None, line: None, estimate: None, seeds: Some(0) });
    }

    /// What the cases do not show: the violations that fail nothing, and why a verdict may mislead.
    fn notes(&self) -> Vec<String> {
        let anomaly = |finding: &Finding| {
            // The points of an experiment share a note only if its words are the same.
            let has_evidence = self.overview.is_none() && !finding.evidence.is_empty();
            let evidence = if has_evidence { format!(": {}", print::first_line(&finding.evidence)) } else { String::new() };
            format!("violated, but not promised: {} ({}){evidence}", finding.check, finding.reason)
        };
        self.anomalies
            .iter()
            .map(anomaly)
            .chain(self.warnings.iter().map(|warning| format!("warning: {warning}")))
            .chain(self.remarks.iter().chain(&self.reservations).cloned())
            .chain(self.caveat_lines().into_iter().filter(|_| self.overview.is_none()))
            .collect()
    }

    /// The tables of an experiment have these lines, so its notes do not.
    fn caveat_lines(&self) -> Vec<String> {
        self.caveats.lines().iter().map(|line| format!("{MARK} {line}")).collect()
    }

    /// The file with the settings of the point.
    fn title(&self) -> String {
        [&[self.file.to_text()], &self.settings[..]].concat().join(" ")
    }

    /// Adds the test case of a comparison. Its run replays with the expectation `bound`, which it misses.
    pub(crate) fn add_case(
        &mut self,
        scenario: ScenarioInput<'_>,
        runs: &PlanRuns<'_>,
        case: Case,
        bound: Option<&str>,
        seeds: u64,
    ) -> Result<(), CliError> {
        let sets: Vec<String> =
            scenario.sets.iter().cloned().chain(bound.map(|bound| format!("expect.in-this-run={bound}"))).collect();
        let describe_failure = |seed| {
            let replay = ScenarioInput { sets: &sets, ..scenario }.command_words("run", seed).join(" ");
            runs.digest_of(seed).map(|digest| Failure {
                seed,
                digest: digest.to_string(),
                replay,
                shrink: None,
                cause: Vec::new(),
            })
        };
        let failure = case.seed.map(describe_failure).transpose().map_err(spill::error)?;
        let (source, overrides) = (scenario.read()?, scenario_file::overrides(scenario.sets)?);
        let line = case.expectation.as_ref().and_then(|name| line_of(&source.source(), &overrides, "expect", name));
        self.verdict = self.verdict.max(case.standing);
        self.cases.push(CheckedCase { case, failure, missed: None, line, estimate: None, seeds: Some(seeds) });
        Ok(())
    }

    pub(crate) fn note_missing_base(&mut self, against: &Path) {
        self.lacks_base = true;
        self.remarks.push(format!("not compared: {} has no scenario or result with this name", against.to_text()));
    }

    pub(crate) fn note_unjudged_comparisons(&mut self, plan: &Plan) {
        let is_judged = |name: &String| self.cases.iter().any(|checked| checked.case.expectation.as_ref() == Some(name));
        self.remarks.extend(unjudged_comparisons(plan).filter(|(name, _)| !is_judged(name)).map(|(_, note)| note));
    }

    /// Says that the user's code does not repeat: in each failed case, or else as a warning.
    fn add_doubt(&mut self, doubt: Option<&str>) {
        let Some(doubt) = doubt else { return };
        self.does_not_repeat = true;
        let mut failed = self.cases.iter_mut().filter(|checked| checked.case.standing == VerdictStatus::Failed).peekable();
        if failed.peek().is_none() {
            self.warnings.push(doubt.to_string());
        }
        failed.for_each(|checked| checked.case.observed += &format!("\n{doubt}"));
    }
}

/// Attaches the source line and replay commands to each case.
fn describe_file(
    scenario: ScenarioInput<'_>,
    report: &RunSummary<'_>,
    seed_budget: u64,
    digest_of: DigestOf<'_>,
) -> Result<CheckedFile, CliError> {
    let source = scenario.read()?;
    let overrides = scenario_file::overrides(scenario.sets)?;
    let add_replay = |case: Case| {
        let reproduction = Reproduction::of_case(report, &case);
        let describe_failure = |seed| {
            digest_of(seed).map(|digest| Failure {
                seed,
                digest: digest.to_string(),
                replay: reproduction.command("run", scenario).join(" "),
                cause: Vec::new(),
                shrink: reproduction
                    .shrink_command(scenario)
                    .filter(|_| case.standing == VerdictStatus::Failed)
                    .map(|words| words.join(" ")),
            })
        };
        let failure = case.seed.map(describe_failure).transpose()?;
        let line = case.expectation.as_ref().and_then(|name| line_of(&source.source(), &overrides, "expect", name));
        let estimate = case.expectation.as_ref().and_then(|name| report.estimate_of(name)).cloned();
        Ok(CheckedCase { missed: count_missed_runs(report, &case), case, failure, line, estimate, seeds: None })
    };
    Ok(CheckedFile {
        file: scenario.path.to_path_buf(),
        settings: Vec::new(),
        overview: None,
        difference: None,
        lacks_base: false,
        remarks: Vec::new(),
        warnings: Vec::new(),
        does_not_repeat: false,
        variant: report.plan.variant,
        verdict: report.verdict,
        seeds: report.seeds,
        seed_budget,
        first_seed: report.first_seed,
        digest: report.digest.to_string(),
        not_applied: report.plan.not_applied(),
        caveats: report.caveats.clone(),
        reservations: reservations(report),
        anomalies: report
            .checks
            .iter()
            .filter(|check| check.not_judged == report.seeds)
            .filter_map(CheckSummary::unpromised_violation)
            .collect(),
        cases: report.cases().into_iter().map(add_replay).collect::<Result<_, CliError>>()?,
    })
}

/// Counts the runs that miss the bound of a case that did not hold. The evidence of a check already has that number.
fn count_missed_runs(report: &RunSummary<'_>, case: &Case) -> Option<u64> {
    let ExpectationResult { expectation, verdict, .. } = report.finding(case.expectation.as_ref()?)?;
    let has_count = matches!(expectation.claim, Claim::Compare(_)) && expectation_of_one_run(expectation).is_some();
    // A single run leaves a rate undecided, and is not counted.
    let is_counted = case.standing == VerdictStatus::Failed || case.standing == VerdictStatus::Undecided && report.seeds > 1;
    (has_count && is_counted).then_some(verdict.failed)
}

/// Number of cases by verdict, over all files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct VerdictCounts {
    passed: usize,
    failed: usize,
    undecided: usize,
    not_applied: usize,
    not_compared: usize,
}

impl VerdictCounts {
    pub(crate) fn of(checked: &[CheckedFile]) -> VerdictCounts {
        let all_cases = || checked.iter().flat_map(|file| &file.cases);
        let count = |status: VerdictStatus| all_cases().filter(|checked| checked.case.standing == status).count();
        let [passed, failed, undecided] = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided].map(count);
        let not_applied = checked.iter().map(|file| file.not_applied.len()).sum();
        VerdictCounts {
            passed,
            failed,
            undecided,
            not_applied,
            not_compared: checked.iter().map(|file| file.remarks.len()).sum(),
        }
    }

    pub(crate) fn status(self) -> Status {
        match self {
            VerdictCounts { failed: 1.., .. } => Status::Failed,
            VerdictCounts { undecided: 1.., .. } => Status::Undecided,
            _ => Status::Held,
        }
    }

    /// The counts as text, such as `12 passed, 1 failed`. The others are mentioned only if there are any.
    fn describe(self) -> String {
        let others = [(self.undecided, "undecided"), (self.not_applied, "not applied"), (self.not_compared, "not compared")];
        let others = others.iter().filter(|(count, _)| *count > 0).map(|(count, words)| format!(", {count} {words}"));
        format!("{} passed, {} failed{}", self.passed, self.failed, others.collect::<String>())
    }
}
