//! `quorate check`: tests scenarios in CI. Files run in parallel, and the results do not depend on the number of threads.

mod grading;
mod submissions;
mod worker;

use crate::experiment::subjects::{Subject, check_collection, load_subjects};
use crate::files::{create_folder, refuse_foreign, write_file};
use crate::flags::{CheckFlags, TableFormat};
use crate::loading::{Loader, ScenarioInput};
use crate::resources::executor::stop_if;
use crate::resources::parallel::stream_jobs;
use crate::running::inputs::note_changes_since_shrinking;
use crate::running::page::{ScenarioSource, page, safe_file_name};
use crate::running::verdicts::score::{Grade, Score};
use crate::running::verdicts::{CheckedFile, VerdictCounts, github, junit, print};
use crate::terminal::{CliError, Status, print, print_json, print_to_stderr};
use quorate_lab_core::figures::sweep::point_table::PointTable;
use quorate_run::run::{RunFailure, RunSummary};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use std::path::{Path, PathBuf};

/// Checks all files, writes the requested reports, and prints the verdicts.
pub(crate) fn check_scenarios(loader: &Loader, flags: &CheckFlags) -> Result<Status, CliError> {
    if let Some(job) = worker::job_of_this_process() {
        return worker::answer(loader, flags, &job);
    }
    if let Some(folder) = &flags.submissions {
        let scores = grading::grade_all(loader, flags, folder).inspect_err(|error| report_error(flags, error))?;
        return grading::report(flags, &scores);
    }
    let subjects = load_subjects(loader, flags).inspect_err(|error| report_error(flags, error))?;
    flags.report.iter().try_for_each(|folder| prepare_pages(folder, &subjects))?;
    let checked = check_subjects(loader, flags, &subjects).inspect_err(|error| report_error(flags, error))?;
    if checked.len() < subjects.len() {
        print_to_stderr(&format!("note: --fail-fast stopped after {} of {} files\n", checked.len(), subjects.len()));
    }
    let score = score_of(&subjects, &checked);
    let (mut checked, run_reports): (Vec<CheckedFile>, Vec<RunSummary<'_>>) = checked.into_iter().flatten().unzip();
    // This comes last, because it has no report.
    checked.extend(check_collection(flags, &subjects));
    let counts = VerdictCounts::of(&checked);
    let score_text = score.as_ref().map(Score::to_text).unwrap_or_default();
    // Print the verdicts even if a report cannot be written.
    let write_result = write_reports(flags, &checked, &counts, score.as_slice())
        .and_then(|()| write_pages(loader, flags, &checked, &run_reports));
    let tables = |format: fn(&PointTable) -> String| {
        print_to_stderr(&(print::findings(&checked, false, false) + &score_text));
        print::overviews(&checked).map(|overview| format(&overview.table)).collect::<Vec<_>>().join("\n")
    };
    match flags.format {
        TableFormat::Text => print(&(print::text(&checked, &counts, score.is_some()) + &score_text))?,
        TableFormat::Json => {
            let mut document = print::json(&checked, &counts);
            if let Some(score) = &score {
                document["score"] = score.to_json();
            }
            print_json(&document)?;
        }
        TableFormat::Md => print(&summary(&checked, &counts, score.as_slice()))?,
        TableFormat::Csv => print(&tables(PointTable::to_csv))?,
        TableFormat::Latex => print(&tables(PointTable::to_latex))?,
    }
    for (file, report) in
        checked.iter().zip(&run_reports).filter(|(file, _)| file.verdict != VerdictStatus::Failed && flags.set.is_empty())
    {
        note_changes_since_shrinking(&file.file, report.plan);
    }
    write_result.map(|()| counts.status())
}

/// The results for the points of one file.
type Points<'p> = Vec<(CheckedFile, RunSummary<'p>)>;

/// An experiment has all cores to itself.
fn check_subjects<'p>(loader: &Loader, flags: &CheckFlags, subjects: &'p [Subject]) -> Result<Vec<Points<'p>>, CliError> {
    let has_failed = |points: &Points<'p>| points.iter().any(|(point, _)| point.verdict == VerdictStatus::Failed);
    let mut checked = Vec::new();
    for group in subjects.chunk_by(|one, other| matches!((one, other), (Subject::Scenario(..), Subject::Scenario(..)))) {
        let check = |index: u64| group[index as usize].check(loader, flags);
        match group {
            _ if flags.fail_fast && checked.last().is_some_and(has_failed) => break,
            [Subject::Experiment(_)] => checked.push(check(0)?),
            _ => stream_jobs(flags.threads, group.len() as u64, "files", check, |points| {
                let is_last = flags.fail_fast && has_failed(&points);
                checked.push(points);
                Ok(stop_if(is_last))
            })?,
        }
    }
    Ok(checked)
}

/// Returns `None` if no scenario has points. `checked` lacks the files that `--fail-fast` has left out.
fn score_of(subjects: &[Subject], checked: &[Points<'_>]) -> Option<Score> {
    let mut grades = Vec::new();
    for (index, subject) in subjects.iter().enumerate().filter(|(_, subject)| subject.possible_points() > 0) {
        let results: Vec<&CheckedFile> = checked.get(index).into_iter().flatten().map(|(result, _)| result).collect();
        grades.push(Grade::of(subject.file(), subject.possible_points(), &results));
    }
    (!grades.is_empty()).then_some(Score { submission: None, grades })
}

fn summary(checked: &[CheckedFile], counts: &VerdictCounts, scores: &[Score]) -> String {
    print::markdown(checked, counts, usize::MAX) + &scores.iter().map(Score::to_markdown).collect::<String>()
}

/// Replaces the reports of an earlier check. The error itself matters more than any failure to write them.
fn report_error(flags: &CheckFlags, error: &CliError) {
    let _ = flags.junit.iter().try_for_each(|path| write_file(path, &junit::error_report(error)?));
    let _ = flags
        .summary
        .iter()
        .try_for_each(|path| write_file(path, "## quorate check: the scenarios could not run; see the log\n"));
}

/// Writes the JUnit file and the Markdown summary, if requested, and reports to GitHub Actions.
fn write_reports(flags: &CheckFlags, checked: &[CheckedFile], counts: &VerdictCounts, scores: &[Score]) -> Result<(), CliError> {
    if let Some(path) = &flags.junit {
        write_file(path, &junit::report(checked, scores)?)?;
    }
    if let Some(path) = &flags.summary {
        write_file(path, &summary(checked, counts, scores))?;
    }
    github::report(checked, counts)
}

/// Writes an HTML page for each scenario that failed.
fn write_pages(loader: &Loader, flags: &CheckFlags, checked: &[CheckedFile], reports: &[RunSummary<'_>]) -> Result<(), CliError> {
    let Some(folder) = &flags.report else { return Ok(()) };
    let failed = checked.iter().zip(reports).filter(|(checked, _)| checked.verdict == VerdictStatus::Failed);
    for (page_index, (checked, report)) in failed.enumerate() {
        let (plan, sets) = (report.plan, [&flags.set[..], &checked.settings].concat());
        let scenario = ScenarioInput::new(loader, &checked.file, &sets);
        let run_error = |seed, failure: &RunFailure| scenario.run_error(seed, failure);
        let comparisons: Vec<_> = checked.cases.iter().skip(report.cases().len()).map(|checked| checked.case.clone()).collect();
        let page =
            page(plan, report, checked.seed_budget, &comparisons, &ScenarioSource::File(scenario), flags.threads, &run_error)?;
        write_file(&page_path(folder, page_index, plan), &page)?;
    }
    Ok(())
}

/// The index keeps file names unique, because several scenarios may have the same name.
fn page_path(folder: &Path, page_index: usize, plan: &Plan) -> PathBuf {
    folder.join(format!("{:02}-{}.html", page_index + 1, safe_file_name(&plan.name)))
}

/// Creates the folder of the pages. Fails if any page could replace a file that quorate did not write.
fn prepare_pages(folder: &Path, subjects: &[Subject]) -> Result<(), CliError> {
    let is_page = |text: &str| text.starts_with("<!doctype html>") && text.contains("quorate: a deterministic simulator");
    for (position, plan) in subjects.iter().flat_map(Subject::plans).enumerate() {
        (0..=position).try_for_each(|page_index| refuse_foreign(&page_path(folder, page_index, plan), u64::MAX, is_page))?;
    }
    create_folder(folder)
}
