//! Runs one seed, or many on all cores, and reports them. Results are processed in the order of their seeds, so they do not depend
//! on the number of threads.

use super::finding::Finding;
use super::guided::run_guided;
use super::inputs::{self, note_changes_since_shrinking, with_inputs};
use super::playground;
use super::repetition::{self, warn};
use super::reproduction::{Reproduction, latency_step};
use super::seed_tally::{SeedRange, SeedRun, SeedTally, take_history};
use super::stored_result::ResultWriter;
use super::verdicts::{unjudged_comparisons, write_junit};
use quorate_run::schedule::write_out_for_file;

use crate::built_in::planted;
use crate::built_in::version::with_commit;
use crate::files::write_file;
use crate::flags::{RunFlags, TableFormat};
use crate::loading::{ScenarioInput, programs};
use crate::resources::executor::stop_if;
use crate::resources::parallel::stream_jobs_until;
use crate::resources::spill;
use crate::terminal::{CliError, Status, labelled_command, print, print_json, print_to_stderr, report_style};
use quorate_lab_core::guide::Guide;
use quorate_run::describe::plan_to_toml;
use quorate_run::run::hangs::{has_any_run_hung, is_fatal_hang};
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunReport, RunSummary, Verify, check_with_protocol, run_seed_with_detail, simulate};
use quorate_run::value::Overloaded;
use quorate_scenario::expect::checks::has_hung;
use quorate_scenario::expect::{RunResults, StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::SOURCE_BYTES_MAX;
use serde_json::Value;
use std::cell::LazyCell;
use std::path::Path;

const SCREEN_LINES: usize = 24;
/// A suggested command with a long path takes two lines.
const COMMAND_LINES: usize = 2;

/// The file and the overrides are those of `scenario`, not of `flags`.
pub(crate) fn run_scenario(scenario: ScenarioInput<'_>, flags: &RunFlags) -> Result<Status, CliError> {
    let (plan, texts) = scenario.load_with_texts()?;
    let first_seed = flags.seed.unwrap_or(plan.seed);
    if flags.debug {
        let protocol = plan.protocol.0;
        if !protocol.has_outside_code || protocol.starts_programs {
            return Err(CliError::Input(
                "--debug needs a protocol in Python; step through others with quorate playground".to_string(),
            ));
        }
        quorate_python::debugger::debug_failures();
    }
    let repeating = [("--twice", flags.twice), ("--record", flags.record.is_some()), ("--guided", flags.guided)];
    for (flag, _) in repeating.iter().filter(|(_, is_set)| *is_set) {
        programs::require_repetition(&plan, flag)?;
    }
    if flags.out.is_some() {
        // An invalid scenario must not leave an empty folder behind.
        check_with_protocol(&plan).map_err(|failure| scenario.run_error(first_seed, &failure))?;
    }
    let out = flags.out.as_deref().map(|out| ResultWriter::begin(scenario, texts, &plan, out)).transpose()?;
    let status = match flags.seeds {
        None => run_one(scenario, flags, &plan, first_seed, out, None),
        Some(budget) if flags.guided => run_guided(scenario, flags, &plan, budget),
        Some(seed_count) => run_many(scenario, flags, &plan, first_seed, seed_count, out),
    }?;
    if !matches!(status, Status::Failed) && scenario.sets.is_empty() {
        note_changes_since_shrinking(scenario.path, &plan);
    }
    Ok(status)
}

/// Runs one seed, writes its files, and prints the report. `guide` is the search that found the run, if any.
pub(crate) fn run_one(
    scenario: ScenarioInput<'_>,
    flags: &RunFlags,
    plan: &Plan,
    seed: u64,
    out: Option<ResultWriter>,
    guide: Option<&Guide<'_>>,
) -> Result<Status, CliError> {
    let plan = &*plan.for_seed(seed);
    let mut report = run_seed(scenario, flags, plan, seed, ReportDetail::Evidence)?;
    let history = take_history(&mut report);
    let needs_confirmation = report.verdict == VerdictStatus::Failed && !has_hung(&report.checks);
    let doubt = needs_confirmation.then(|| repetition::confirm_failure(plan, seed, report.outcome.digest)).flatten();
    // With many faults, the JSON takes longer than the run, and the text report does not need it.
    let document = LazyCell::new(|| {
        let mut document = report.to_json();
        guide.iter().for_each(|guide| guide.add_to_json(&mut document));
        document_with_doubt(document, doubt.as_deref())
    });
    if let Some(path) = &flags.junit {
        let summary = RunSummary::of(plan, &[report.row()], StoppingRule::SingleRun);
        write_junit(path, scenario, &summary, &|_| Ok(report.outcome.digest), doubt.as_deref())?;
    }
    if let Some(out) = out {
        out.finish_one(plan, flags, &document, history.as_deref())?;
    }
    if let Some(path) = &flags.record {
        write_schedule(scenario, plan, &report, path)?;
    }
    let reproduction = Reproduction::of_run(&report);
    let link = || playground::link_line(scenario, flags, plan, seed, report.outcome.digest);
    let discovery = guide.map_or_else(String::new, |guide| format!("\n{}", guide.discovery_line()));
    let text = || match flags.full {
        true => report.to_text(report_style(), &run_command(scenario, flags, &reproduction).join(" ")) + &discovery + &link(),
        false => {
            let summary = report.to_summary(report_style()) + &discovery;
            let text = summary + &next_steps(scenario, flags, plan, report.verdict, &reproduction);
            let has_room = text.lines().count() + COMMAND_LINES <= SCREEN_LINES;
            let suggests_overload = has_room && report.metric(Overloaded::METRIC) == Some(1.0);
            text + &latency_step(scenario, plan, &report.expectations, seed, suggests_overload) + &link()
        }
    };
    let status = print_report(flags, plan, || &document, text, report.verdict)?;
    warn(doubt.clone());
    if let Some(finding) = Finding::of(scenario).filter(|finding| !finding.is_shown_by(&report)) {
        finding.note_absence(report.verdict, seed.saturating_add(1));
    }
    Ok(status)
}

/// Completes the JSON report. `doubt` says that the user's code does not repeat.
fn document_with_doubt(mut report: Value, doubt: Option<&str>) -> Value {
    if let Some(doubt) = doubt {
        report["does_not_repeat"] = doubt.into();
    }
    with_commit(report)
}

/// Writes the run as a schedule (a scenario with all random choices recorded), after verifying that it reproduces the digest.
fn write_schedule(scenario: ScenarioInput<'_>, plan: &Plan, report: &RunReport<'_>, path: &Path) -> Result<(), CliError> {
    let to_cli_error = |failure| scenario.run_error(report.seed, &failure);
    let mut schedule = write_out_for_file(plan, report.seed).map_err(to_cli_error)?;
    let (outcome, inputs) = with_inputs(|| simulate(&schedule, schedule.seed));
    if outcome.map_err(to_cli_error)?.digest != report.outcome.digest {
        return Err(CliError::System(format!(
            "seed {} has faults that a schedule cannot express, so --record wrote nothing; replay it with --seed instead",
            report.seed
        )));
    }
    programs::store_folder(&mut schedule, path);
    schedule.relocate_traces(|file| crate::built_in::library::portable_path(Path::new(file)));
    let text = plan_to_toml(&schedule) + &inputs::to_toml(&inputs);
    if text.len() > SOURCE_BYTES_MAX {
        return Err(CliError::Input(format!(
            "the schedule has {} bytes, but a scenario file may have at most {SOURCE_BYTES_MAX}; shorten the run",
            text.len()
        )));
    }
    write_file(path, &text)
}

/// Runs consecutive seeds in parallel, writes their files, and prints the summary.
fn run_many(
    scenario: ScenarioInput<'_>,
    flags: &RunFlags,
    plan: &Plan,
    first_seed: u64,
    seed_count: u32,
    out: Option<ResultWriter>,
) -> Result<Status, CliError> {
    if first_seed.checked_add(u64::from(seed_count) - 1).is_none() {
        return Err(CliError::Input(format!(
            "--seeds {seed_count} with first seed {first_seed} exceeds the largest possible seed, {}",
            u64::MAX
        )));
    }
    unjudged_comparisons(plan).for_each(|(_, note)| print_to_stderr(&format!("note: {note}\n")));
    let finding = Finding::of(scenario);
    let may_stop_early = flags.fail_fast || plan.protocol.has_outside_code;
    let seeds = SeedRange { first: first_seed, count: seed_count.into() };
    let run = |index: u64| {
        let mut is_finding = false;
        let mut run = SeedRun::of(plan, seeds, index, |plan, seed| {
            let report = run_seed(scenario, flags, plan, seed, ReportDetail::Metrics)?;
            is_finding = finding.as_ref().is_some_and(|finding| finding.is_shown_by(&report));
            Ok(report)
        })?;
        run.history = run.history.filter(|_| out.is_some());
        // Threads may run past the first failure or hang, and those seeds must leave no file.
        if let Some(out) = out.as_ref().filter(|_| !may_stop_early) {
            run.history.take().iter().try_for_each(|history| out.files.add_history(run.row.seed, history))?;
        }
        Ok((run, is_finding))
    };
    let mut tally = SeedTally::new(plan);
    let mut is_found = false;
    let mut stopping = quorate_run::run::StoppingTest::new(plan, seed_count.into(), true);
    let add_run = |(run, is_finding): (SeedRun, bool)| {
        is_found |= is_finding;
        if let Some(out) = &out {
            run.history.iter().try_for_each(|history| out.files.add_history(run.row.seed, history))?;
            out.files.add_run(&run.row.to_json(plan))?;
        }
        if flags.fail_fast {
            stopping.add_run(&run.row);
        }
        let is_last = flags.fail_fast && stopping.has_failed_for_good(&run.row);
        tally.add(run)?;
        Ok(stop_if(is_last))
    };
    stream_jobs_until(flags.threads, seeds.count, "seeds", run, |(run, _)| is_fatal_hang(plan, &run.row), add_run)?;
    let (summary, results) = tally.summarise()?;
    let has_hang = has_any_run_hung(&summary);
    if summary.seeds < u64::from(seed_count) {
        let cause = if flags.fail_fast { "--fail-fast stopped" } else { "a hang stopped the runs" };
        print_to_stderr(&format!("note: {cause} after {} of {seed_count} seeds\n", summary.seeds));
    }
    let reproduction = Reproduction::of_report(&summary);
    let digest_of = |seed| results.digest_of(seed).map_err(spill::error);
    let doubt = match summary.verdict {
        _ if has_hang => None,
        VerdictStatus::Failed => repetition::confirm_failure(plan, reproduction.seed, digest_of(reproduction.seed)?),
        _ => repetition::confirm_sample(plan, first_seed, digest_of(first_seed)?),
    };
    let document = document_with_doubt(summary.to_json(), doubt.as_deref());
    if let Some(out) = out {
        out.finish_many(plan, flags, &document)?;
    }
    flags.junit.iter().try_for_each(|path| write_junit(path, scenario, &summary, &digest_of, doubt.as_deref()))?;
    let text = || match flags.full {
        true => summary.to_text(report_style(), &|_| run_command(scenario, flags, &reproduction).join(" ")),
        false => {
            summary.to_summary(report_style())
                + &next_steps(scenario, flags, plan, summary.verdict, &reproduction)
                + &latency_step(scenario, plan, summary.expectation_verdicts(), first_seed, false)
        }
    };
    let text_with_link = || text() + &playground::link_line(scenario, flags, plan, first_seed, summary.digest);
    let status = print_report(flags, plan, || &document, text_with_link, summary.verdict)?;
    warn(doubt);
    if let Some(finding) = finding.filter(|_| !is_found) {
        finding.note_absence(summary.verdict, first_seed.saturating_add(summary.seeds));
    }
    Ok(status)
}

/// Prints a report in the requested format, and returns the exit status.
fn print_report<'d>(
    flags: &RunFlags,
    plan: &Plan,
    document: impl FnOnce() -> &'d Value,
    text: impl FnOnce() -> String,
    verdict: VerdictStatus,
) -> Result<Status, CliError> {
    match flags.format {
        TableFormat::Json => print_json(document())?,
        _ => print(&(text() + &planted_hint(plan, verdict)))?,
    }
    Ok(verdict.into())
}

/// Suggests follow-up commands. After a failure, the first command replays it.
fn next_steps(scenario: ScenarioInput<'_>, flags: &RunFlags, plan: &Plan, verdict: VerdictStatus, runs: &Reproduction) -> String {
    let with = |words: Vec<String>, flag: &str| [words, vec![flag.to_string()]].concat();
    let mut steps = match verdict {
        VerdictStatus::Failed if programs::repeats(plan) => {
            vec![("Replay", run_command(scenario, flags, runs)), ("Details", vec!["add --full".to_string()])]
        }
        _ => vec![("Details", vec!["add --full".to_string()])],
    };
    if plan.protocol.starts_programs && verdict == VerdictStatus::Held && flags.seeds.is_none() {
        steps.push(("More seeds", run_command(scenario, flags, &Reproduction::of_seeds(runs.seed, 20))));
    }
    // These commands read the scenario again, and standard input can be read only once.
    if scenario.path != Path::new("-") && programs::repeats(plan) {
        // They have no --verify, but an expectation on the check has the same effect.
        let needs_verified = flags.verify
            && plan.protocol.checks.iter().any(|check| check.name == "verified")
            && !plan.expectations.iter().any(|expectation| expectation.name == "verified");
        let sets: Vec<String> =
            scenario.sets.iter().cloned().chain(needs_verified.then(|| "expect.verified=verified".into())).collect();
        let scenario = ScenarioInput { sets: &sets, ..scenario };
        // The result must not replace the scenario, which may itself have been shrunk.
        let out = if scenario.path.ends_with("small.toml") { "--out smaller.toml" } else { "--out small.toml" };
        let shrink = runs.shrink_command(scenario).filter(|_| verdict == VerdictStatus::Failed);
        steps.extend(shrink.map(|words| ("Shrink", with(words, out))));
        steps.push(("Picture", with(runs.command("report", scenario), "--out report.html")));
    }
    format!("\n{}", steps.iter().map(|(label, words)| labelled_command(label, words)).collect::<String>())
}

/// If a planted mistake (a deliberate bug) is enabled but the run passed, returns a hint with a command that exposes the mistake.
fn planted_hint(plan: &Plan, verdict: VerdictStatus) -> String {
    let example = planted::example(plan.protocol.name, plan.variant)
        .filter(|_| verdict == VerdictStatus::Held && plan.protocol.family != "own");
    example.map_or_else(String::new, |example| format!("\nA run that exposes {}:\n{}", plan.variant, example.command()))
}

/// Runs a seed. With `--twice`, runs it again and fails if the two results differ.
fn run_seed<'p>(
    scenario: ScenarioInput<'_>,
    flags: &RunFlags,
    plan: &'p Plan,
    seed: u64,
    detail: ReportDetail,
) -> Result<RunReport<'p>, CliError> {
    let verify = if flags.verify { Verify::Always } else { Verify::IfExpected };
    let detail = match (&flags.out, flags.twice) {
        (Some(_), _) => ReportDetail::History,
        (None, true) => detail.max(ReportDetail::Evidence),
        (None, false) => detail,
    };
    let run = || {
        run_seed_with_detail(plan, seed, verify, detail, &WantedMetrics::All)
            .map_err(|failure| scenario.run_error(seed, &failure))
    };
    let report = run()?;
    if flags.twice && !has_hung(&report.checks) {
        let second_report = run()?;
        if report.to_json() != second_report.to_json() {
            return Err(CliError::System(format!(
                "seed {seed} gave two different results, with digests {} and {}{}",
                report.outcome.digest,
                second_report.outcome.digest,
                describe_divergence(plan, seed)
            )));
        }
    }
    Ok(report)
}

/// Describes the first event that differs, to help locate the nondeterminism.
fn describe_divergence(plan: &Plan, seed: u64) -> String {
    let is_users = plan.protocol.has_outside_code || repetition::is_own_crate(plan);
    match repetition::describe_difference(plan, seed) {
        Some(difference) => format!(". {difference}. {}", repetition::remedy(plan)),
        None if is_users => format!(". {}", repetition::remedy(plan)),
        None => ": this is a bug in quorate; please report it with the scenario".to_string(),
    }
}

/// The words of the command that repeats runs with the same flags.
pub(crate) fn run_command(scenario: ScenarioInput<'_>, flags: &RunFlags, runs: &Reproduction) -> Vec<String> {
    let mut words = runs.command("run", scenario);
    words.extend(flags.verify.then(|| "--verify".to_string()));
    words
}
