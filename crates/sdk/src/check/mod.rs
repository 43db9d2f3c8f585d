//! `quorate check`: tests scenarios in CI. Each expectation of a scenario and each check of its protocol is one test case. Files
//! run in parallel, each with as many seeds as it takes to decide its cases. Results do not depend on the number of threads, and
//! failed seeds are never retried.

mod github;
mod junit;
mod print;
pub(crate) mod scenario_run;
pub(crate) mod scenario_test;

use crate::files::{create_folder, refuse_foreign, write_file};
use crate::flags::{CheckFlags, Format, RunFlags};
use crate::output::{CliError, Status, print, print_json, print_to_stderr};
use crate::parallel::{run_jobs, run_until_error, stream_jobs_until};
use crate::programs::confirm_failure;
use crate::report::{self, ScenarioSource};
use crate::reproduction::Reproduction;
use crate::run::{classify_failure, run_error};
use crate::scenario_file::{self, SourceTexts};
use crate::spill;
use crate::validate::scenario_files;
use quorate_engine::outcome::Digest;
use quorate_harness::judge::Finding;
use quorate_harness::registry::Registry;
use quorate_lab::expect::{Claim, VerdictStatus};
use quorate_lab::plan::Plan;
use quorate_lab::report::cases::Case;
use quorate_lab::run::{Caveat, CheckSummary};
use quorate_lab::run::{MultiRunReport, RunAccumulator, RunFailure, StoppingTest, check_with_protocol, run_seed_result};
use quorate_lab::shrink::expectation_of_one_run;
use quorate_lab::text::{is_table, line_of};
use std::path::{Path, PathBuf};

/// The results for one scenario file.
struct CheckedFile {
    file: PathBuf,
    /// The name of the planted mistake, or "right" for the correct protocol.
    variant: &'static str,
    verdict: VerdictStatus,
    /// Number of seeds that ran.
    seeds: u64,
    /// Maximum number of seeds.
    seed_budget: u64,
    first_seed: u64,
    digest: String,
    cases: Vec<CheckedCase>,
    caveat: Option<Caveat>,
    /// The checks that have no case, because the protocol promised them in no run, and that a run violated.
    anomalies: Vec<Finding>,
}

/// The verdict on one expectation or check, with the details needed to investigate a failure.
struct CheckedCase {
    case: Case,
    /// The worst run, if the case failed.
    failure: Option<Failure>,
    /// The number of runs that miss the bound, if the case did not hold and a single run can miss it.
    missed: Option<u64>,
    /// Line of the expectation in its file.
    line: Option<usize>,
}

struct Failure {
    seed: u64,
    digest: String,
    /// Command that shows the verdict: it replays the run, or all runs if no single one fails.
    replay: String,
    /// Command that reduces the run to a small scenario, if the run fails by itself.
    shrink: Option<String>,
}

/// Checks all files, writes the requested reports, and prints the verdicts.
pub(crate) fn check_scenarios(registry: &Registry, flags: &CheckFlags) -> Result<Status, CliError> {
    let plans = load_plans(registry, flags)?;
    flags.report.iter().try_for_each(|folder| prepare_pages(folder, &plans))?;
    let check = |index: u64| {
        let (file, plan) = &plans[index as usize];
        check_file(flags, file, plan)
    };
    let mut checked = Vec::new();
    if flags.fail_fast {
        let has_failed = |(file, _): &(CheckedFile, _)| file.verdict == VerdictStatus::Failed;
        stream_jobs_until(flags.threads, plans.len() as u64, "files", check, &has_failed, |result| {
            checked.push(result);
            Ok(())
        })?;
    } else {
        checked = run_jobs(flags.threads, plans.len() as u64, "files", check)?;
    }
    if checked.len() < plans.len() {
        print_to_stderr(&format!("note: --fail-fast stopped after {} of {} files\n", checked.len(), plans.len()));
    }
    let (checked, run_reports): (Vec<CheckedFile>, Vec<MultiRunReport<'_>>) = checked.into_iter().unzip();
    let counts = VerdictCounts::of(&checked);
    // Print the verdicts even if a report cannot be written.
    let write_result = write_reports(flags, &checked, &counts).and_then(|()| write_pages(flags, &plans, &run_reports));
    match flags.format {
        Format::Text => print(&print::text(&checked, &counts))?,
        Format::Json => print_json(&print::json(&checked, &counts))?,
    }
    write_result.map(|()| counts.status())
}

/// Writes the JUnit file and the Markdown summary, if requested, and reports to GitHub Actions.
fn write_reports(flags: &CheckFlags, checked: &[CheckedFile], counts: &VerdictCounts) -> Result<(), CliError> {
    if let Some(path) = &flags.junit {
        write_file(path, &junit::report(checked)?)?;
    }
    if let Some(path) = &flags.summary {
        write_file(path, &print::markdown(checked, counts, usize::MAX))?;
    }
    github::report(checked, counts)
}

/// Writes an HTML page for each scenario that failed.
fn write_pages(flags: &CheckFlags, plans: &[(PathBuf, Plan)], reports: &[MultiRunReport<'_>]) -> Result<(), CliError> {
    let Some(folder) = &flags.report else { return Ok(()) };
    let failed = plans.iter().zip(reports).filter(|(_, report)| report.verdict == VerdictStatus::Failed);
    for (page_index, ((file, plan), report)) in failed.enumerate() {
        let origin = ScenarioSource::File { path: file, sets: &flags.set };
        let run_error = |seed, failure: &RunFailure| run_error(file, &flags.set, seed, failure);
        let page = report::page(plan, report, &origin, flags.threads, &run_error)?;
        write_file(&page_path(folder, page_index, plan), &page)?;
    }
    Ok(())
}

/// The index keeps file names unique, because several scenarios may have the same name.
fn page_path(folder: &Path, page_index: usize, plan: &Plan) -> PathBuf {
    folder.join(format!("{:02}-{}.html", page_index + 1, report::safe_file_name(&plan.name)))
}

/// Creates the folder of the pages. Fails if any page could replace a file that quorate did not write.
fn prepare_pages(folder: &Path, plans: &[(PathBuf, Plan)]) -> Result<(), CliError> {
    let is_page = |text: &str| text.starts_with("<!doctype html>") && text.contains("quorate: a deterministic simulator");
    for (position, (_, plan)) in plans.iter().enumerate() {
        (0..=position).try_for_each(|page_index| refuse_foreign(&page_path(folder, page_index, plan), u64::MAX, is_page))?;
    }
    create_folder(folder)
}

/// Reads all scenarios. If any is invalid, nothing runs.
fn load_plans(registry: &Registry, flags: &CheckFlags) -> Result<Vec<(PathBuf, Plan)>, CliError> {
    let mut plans = Vec::new();
    let mut error_text = String::new();
    for path in &flags.paths {
        let is_folder = path.is_dir();
        for file in scenario_files(path).map_err(|error| CliError::io("read", path, &error))? {
            // Tables in folders are skipped: `quorate table` runs them.
            if is_folder && is_table(&SourceTexts::read(&file)?.source()) {
                continue;
            }
            match load_plan(registry, &file, &flags.set) {
                Ok(plan) if is_folder && plan.ci.skip => {}
                Ok(plan) => plans.push((file, plan)),
                Err(error @ CliError::System(_)) => return Err(error),
                Err(error) => error_text += &error.text(),
            }
        }
    }
    match (error_text.is_empty(), plans.is_empty()) {
        (false, _) => Err(CliError::Rendered(error_text)),
        (true, true) => Err(CliError::Input("no scenario to check: every file is a table or sets skip in [ci]".to_string())),
        (true, false) => Ok(plans),
    }
}

/// Loads a scenario and lets its protocol validate the options.
fn load_plan(registry: &Registry, file: &Path, sets: &[String]) -> Result<Plan, CliError> {
    let plan = scenario_file::load(registry, file, sets)?;
    match check_with_protocol(&plan) {
        Ok(()) => Ok(plan),
        Err(failure) => Err(scenario_file::locate_failure(file, sets, &failure)
            .unwrap_or_else(|| classify_failure(&failure, format!("{}: {failure}", file.display())))),
    }
}

/// Runs a scenario until its expectations are decided.
fn check_file<'p>(flags: &CheckFlags, file: &Path, plan: &'p Plan) -> Result<(CheckedFile, MultiRunReport<'p>), CliError> {
    let seed_budget = u64::from(flags.seeds.unwrap_or(plan.ci.seeds));
    let seeds = if flags.all { Seeds::All(seed_budget) } else { Seeds::UntilDecided(seed_budget) };
    let run_error = |seed, failure: &RunFailure| run_error(file, &flags.set, seed, failure);
    let (report, runs) = run_seeds(plan, seeds, flags.fail_fast, file, &run_error)?;
    let digest_of = |seed| runs.digest_of(seed).map_err(spill::error);
    let mut checked = describe_file(file, &flags.set, &report, seed_budget, &digest_of)?;
    let mut failed = checked.cases.iter().filter(|checked| checked.case.standing == VerdictStatus::Failed);
    if let Some(seed) = failed.find_map(|checked| checked.case.seed) {
        checked.add_doubt(confirm_failure(plan, seed, digest_of(seed)?).as_deref());
    }
    Ok((checked, report))
}

/// Looks up the digest of a seed that has run.
type DigestOf<'a> = &'a dyn Fn(u64) -> Result<Digest, CliError>;

/// Writes the verdicts of `quorate test` as JUnit XML. `doubt` says that the program does not repeat.
pub(crate) fn write_junit(
    path: &Path,
    flags: &RunFlags,
    report: &MultiRunReport<'_>,
    digest_of: DigestOf<'_>,
    doubt: Option<&str>,
) -> Result<(), CliError> {
    let mut checked = describe_file(&flags.file, &flags.set, report, report.seeds, digest_of)?;
    checked.add_doubt(doubt);
    // The scenario has no file, and so no lines.
    checked.file = report.plan.name.clone().into();
    checked.cases.iter_mut().for_each(|checked| checked.line = None);
    write_file(path, &junit::report(&[checked])?)
}

impl CheckedFile {
    /// What the cases do not show: that the verdict says little, and the violations that fail nothing.
    fn notes(&self) -> Vec<String> {
        let caveat = self.caveat.map(|caveat| format!("{}: {}", caveat.label(), caveat.explanation()));
        let anomaly = |finding: &Finding| format!("violated, but not promised: {} ({})", finding.check, finding.reason);
        caveat.into_iter().chain(self.anomalies.iter().map(anomaly)).collect()
    }

    /// Adds a remark to what was observed in each failed case.
    fn add_doubt(&mut self, doubt: Option<&str>) {
        for checked in self.cases.iter_mut().filter(|checked| checked.case.standing == VerdictStatus::Failed) {
            checked.case.observed.extend(doubt.map(|doubt| format!("\n{doubt}")));
        }
    }
}

/// Attaches the source line and replay commands to each case.
fn describe_file(
    file: &Path,
    sets: &[String],
    report: &MultiRunReport<'_>,
    seed_budget: u64,
    digest_of: DigestOf<'_>,
) -> Result<CheckedFile, CliError> {
    let source = SourceTexts::read(file)?;
    let overrides = scenario_file::overrides(sets)?;
    let add_replay = |case: Case| {
        let reproduction = Reproduction::of_case(report, &case);
        let describe_failure = |seed| {
            digest_of(seed).map(|digest| Failure {
                seed,
                digest: digest.to_string(),
                replay: reproduction.command("run", file, sets).join(" "),
                shrink: reproduction
                    .shrink_command(file, sets)
                    .filter(|_| case.standing == VerdictStatus::Failed)
                    .map(|words| words.join(" ")),
            })
        };
        let failure = case.seed.map(describe_failure).transpose()?;
        let line = case.expectation.as_ref().and_then(|name| line_of(&source.source(), &overrides, "expect", name));
        Ok(CheckedCase { missed: count_missed_runs(report, &case), case, failure, line })
    };
    Ok(CheckedFile {
        file: file.to_path_buf(),
        variant: report.plan.variant,
        verdict: report.verdict,
        seeds: report.seeds,
        seed_budget,
        first_seed: report.first_seed,
        digest: report.digest.to_string(),
        caveat: report.caveat(),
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
fn count_missed_runs(report: &MultiRunReport<'_>, case: &Case) -> Option<u64> {
    let mut judged = report.plan.expectations.iter().zip(&report.expectations);
    let (expectation, verdict) = judged.find(|(expectation, _)| Some(&expectation.name) == case.expectation.as_ref())?;
    let has_count = matches!(expectation.claim, Claim::Compare(_)) && expectation_of_one_run(expectation).is_some();
    // A single run leaves a rate undecided, and is not counted.
    let is_counted = case.standing == VerdictStatus::Failed || case.standing == VerdictStatus::Undecided && report.seeds > 1;
    (has_count && is_counted).then_some(verdict.failed)
}

/// How many seeds to run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Seeds {
    All(u64),
    /// Stop as soon as every expectation is decided, or at this limit.
    UntilDecided(u64),
}

/// Runs the seeds of a scenario. `run_error` builds the error for a seed that produces no report.
pub(crate) fn run_seeds<'p>(
    plan: &'p Plan,
    seeds: Seeds,
    stops_at_failure: bool,
    file: &Path,
    run_error: &(impl Fn(u64, &RunFailure) -> CliError + Sync),
) -> Result<(MultiRunReport<'p>, RunAccumulator<'p>), CliError> {
    /// Number of seeds that run in parallel before the expectations are tested again. Results after the deciding seed are
    /// discarded.
    const SEEDS_PER_BLOCK: u64 = 32;
    let (Seeds::All(seed_budget) | Seeds::UntilDecided(seed_budget)) = seeds;
    if plan.seed.checked_add(seed_budget - 1).is_none() {
        return Err(CliError::Input(format!(
            "{}: {seed_budget} seeds starting at {} exceed the largest possible seed",
            file.display(),
            plan.seed
        )));
    }
    // Results are added in seed order, so the stopping point does not depend on the number of threads.
    let mut stopping = StoppingTest::new(plan, seed_budget, matches!(seeds, Seeds::All(_)));
    let mut runs = spill::accumulator(plan);
    let (mut next_index, mut is_done) = (0, false);
    while !is_done {
        // A run of a real program is too expensive to discard many.
        let block_size =
            if plan.protocol.capabilities().is_slow { 2 * rayon::current_num_threads() as u64 } else { SEEDS_PER_BLOCK };
        let block = next_index..seed_budget.min(next_index + block_size);
        next_index = block.end;
        let run = |index: u64| {
            let seed = plan.seed + index;
            run_seed_result(plan, seed).map_err(|failure| run_error(seed, &failure))
        };
        for run in run_until_error(block, run) {
            let run = run?;
            stopping.add_run(&run);
            is_done = stopping.is_decided() || stops_at_failure && run.verdict == VerdictStatus::Failed;
            runs.add_run(run).map_err(spill::error)?;
            if is_done {
                break;
            }
        }
    }
    Ok((runs.summarise(stopping.rule()).map_err(spill::error)?, runs))
}

/// Number of cases by verdict, over all files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct VerdictCounts {
    passed: usize,
    failed: usize,
    undecided: usize,
}

impl VerdictCounts {
    fn of(checked: &[CheckedFile]) -> VerdictCounts {
        let all_cases = || checked.iter().flat_map(|file| &file.cases);
        let count = |status: VerdictStatus| all_cases().filter(|checked| checked.case.standing == status).count();
        let [passed, failed, undecided] = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided].map(count);
        VerdictCounts { passed, failed, undecided }
    }

    fn status(self) -> Status {
        match self {
            VerdictCounts { failed: 1.., .. } => Status::Failed,
            VerdictCounts { undecided: 1.., .. } => Status::Undecided,
            _ => Status::Held,
        }
    }

    /// The counts as text, such as `12 passed, 1 failed`. Undecided cases are mentioned only if there are any.
    fn describe(self) -> String {
        let VerdictCounts { passed, failed, undecided } = self;
        let undecided = if undecided > 0 { format!(", {undecided} undecided") } else { String::new() };
        format!("{passed} passed, {failed} failed{undecided}")
    }
}
