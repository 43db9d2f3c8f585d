//! `quorate check --submissions`: grades each submission in each scenario that has points, and reports the scores.

use super::submissions::{self, GradedClass};
use super::worker::{self, Job};
use crate::built_in::version::with_commit;
use crate::experiment::subjects::{Subject, load_subjects};
use crate::files::{scenario_files, write_file};
use crate::flags::{CheckFlags, TableFormat};
use crate::loading::Loader;
use crate::resources::parallel::{print_above_progress, run_jobs};
use crate::running::verdicts::junit;
use crate::running::verdicts::score::{Grade, Outcome, Score};
use crate::terminal::{CliError, PathText, Status, print, print_json, print_to_stderr};
use quorate_engine::time::{Nanos, SECOND};
use quorate_run::report::grid::Grid;
use quorate_scenario::escape::one_line;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const TIME_LIMIT: Nanos = 120 * SECOND;

/// Returns at least one score. All have the same scenarios.
pub(super) fn grade_all(loader: &Loader, flags: &CheckFlags, folder: &Path) -> Result<Vec<Score>, CliError> {
    // This comes first, because it protects the submissions from the report of any later error.
    let submissions = submissions::list(folder)?;
    if flags.format == TableFormat::Latex {
        return Err(CliError::Input("--submissions has no --format latex; choose text, md, csv or json".to_string()));
    }
    if flags.time_limit == Some(0) {
        return Err(CliError::Input("--time-limit must not be 0; write a time such as 5m".to_string()));
    }
    check_scenario_paths(&flags.paths, &submissions)?;
    let subjects = load_graded_subjects(loader, flags)?;
    let classes = subjects.iter().map(GradedClass::of).collect::<Result<Vec<_>, _>>()?;
    let time_limit = flags.time_limit.unwrap_or(TIME_LIMIT);
    run_jobs(flags.threads, submissions.len() as u64, "submissions", |index| {
        let score = score(&subjects, &classes, &submissions[index as usize], time_limit)?;
        // An interrupt then loses no finished work.
        print_above_progress(&format!("{}\n", one_line(&score.heading())));
        Ok(score)
    })
}

/// Fails unless each scenario is a file of the teacher, which workers can read again, and counts once.
fn check_scenario_paths(paths: &[PathBuf], submissions: &[PathBuf]) -> Result<(), CliError> {
    let submissions: Vec<PathBuf> = submissions.iter().filter_map(|path| path.canonicalize().ok()).collect();
    let mut earlier = Vec::new();
    for path in paths {
        for file in scenario_files(path).map_err(|error| CliError::io("read", path, &error))? {
            let error = |problem: &str| CliError::Input(format!("{} cannot grade submissions: {problem}", file.to_text()));
            let real = file.canonicalize().ok().filter(|real| real.is_file()).ok_or_else(|| error("there is no such file"))?;
            if submissions.iter().any(|submission| real.starts_with(submission)) {
                return Err(error("it is part of a submission; keep your scenarios and the submissions in separate folders"));
            }
            if earlier.contains(&real) {
                return Err(error("it is named twice"));
            }
            earlier.push(real);
        }
    }
    Ok(())
}

/// Loads the scenarios with the teacher's own class, so that a mistake in them is an error, and costs no student points.
fn load_graded_subjects(loader: &Loader, flags: &CheckFlags) -> Result<Vec<Subject>, CliError> {
    let (graded, others): (Vec<_>, Vec<_>) =
        load_subjects(loader, flags)?.into_iter().partition(|subject| subject.possible_points() > 0);
    if graded.is_empty() {
        let advice = "name the folder ladder of an exercise, or write points = 1 under [ci]";
        return Err(CliError::Input(format!("--submissions: no scenario has points; {advice}")));
    }
    for subject in others {
        print_to_stderr(&format!("note: {} has no points, and does not run\n", subject.file().to_text()));
    }
    Ok(graded)
}

fn score(subjects: &[Subject], classes: &[GradedClass], submission: &Path, time_limit: Nanos) -> Result<Score, CliError> {
    let (mut grades, mut moved_files) = (Vec::new(), Vec::new());
    for (subject, class) in subjects.iter().zip(classes) {
        let (scenario, possible) = (subject.file(), subject.possible_points());
        let file = match class.find_in(submission) {
            Ok(file) => file,
            Err(reason) => {
                grades.push(Grade::of_error(scenario, possible, reason));
                continue;
            }
        };
        let job = Job { file: scenario.to_text(), possible, sets: class.overrides(submission, &file) };
        let lone_file = (file == submission).then_some(submission);
        grades.push(worker::grade(&job, lone_file, time_limit).map_err(|error| CliError::io("check", submission, &error))?);
        if !class.is_in_place(submission, &file) && !moved_files.contains(&file) {
            print_above_progress(&format!("note: grading {}\n", one_line(&file.to_text())));
            moved_files.push(file);
        }
    }
    Ok(Score { submission: Some(submissions::name_of(submission)), grades })
}

/// Prints the scores even if a file cannot be written.
pub(super) fn report(flags: &CheckFlags, scores: &[Score]) -> Result<Status, CliError> {
    let junit_result = flags.junit.iter().try_for_each(|path| write_file(path, &junit::report(&[], scores)?));
    let summary_result = flags.summary.iter().try_for_each(|path| write_file(path, &markdown(scores)));
    match flags.format {
        TableFormat::Text => print(&(scores.iter().map(describe_losses).collect::<String>() + &table(scores, false).to_text()))?,
        TableFormat::Md => print(&markdown(scores))?,
        TableFormat::Csv => print(&table(scores, true).to_csv())?,
        TableFormat::Json => {
            let submissions: Value = scores.iter().map(Score::to_json).collect();
            print_json(&with_commit(json!({ "quorate": env!("CARGO_PKG_VERSION"), "submissions": submissions })))?;
        }
        TableFormat::Latex => unreachable!("grade_all refuses this format"),
    }
    junit_result.and(summary_result)?;
    let statuses = scores.iter().flat_map(|score| &score.grades).map(|grade| match grade.outcome {
        Outcome::Held => Status::Held,
        Outcome::Undecided => Status::Undecided,
        Outcome::Failed | Outcome::Error => Status::Failed,
    });
    Ok(statuses.fold(Status::Held, Status::max))
}

fn losses(score: &Score) -> impl Iterator<Item = &Grade> {
    score.grades.iter().filter(|grade| grade.outcome != Outcome::Held)
}

fn describe_losses(score: &Score) -> String {
    let mut text = String::new();
    let losses: Vec<&Grade> = losses(score).collect();
    for alike in losses.chunk_by(|one, other| one.details() == other.details()) {
        text.extend(alike.iter().map(|grade| format!("  {}: {}\n", one_line(&grade.file), grade.outcome.name())));
        text.extend(alike[0].details().iter().map(|line| format!("    {line}\n")));
    }
    if text.is_empty() { text } else { format!("{}\n{text}\n", one_line(&score.heading())) }
}

fn markdown(scores: &[Score]) -> String {
    let sections: String = scores.iter().map(Score::to_markdown).collect();
    format!("## quorate check: points\n\n{}{sections}", table(scores, false).to_markdown())
}

/// Has a row for each submission, and a column for each scenario.
fn table(scores: &[Score], has_reasons: bool) -> Grid {
    let scenarios = &scores[0].grades;
    let mut headings = vec!["submission", "points", "possible"];
    headings.extend(scenarios.iter().map(|grade| short_name(grade, scenarios)));
    let numeric_columns = 1..headings.len();
    headings.extend(has_reasons.then_some("reasons"));
    let mut grid = Grid::new(headings).with_numbers_in(numeric_columns);
    for score in scores {
        let mut row =
            vec![score.submission.clone().unwrap_or_default(), score.earned().to_string(), score.possible().to_string()];
        row.extend(score.grades.iter().map(|grade| grade.earned().to_string()));
        if has_reasons {
            let reasons = losses(score).map(|grade| format!("{} {}", short_name(grade, scenarios), grade.summary()));
            row.push(reasons.collect::<Vec<_>>().join(" | "));
        }
        grid.add_row(row);
    }
    grid
}

/// The stem of the scenario's file, unless another has it too.
fn short_name<'a>(grade: &'a Grade, all: &[Grade]) -> &'a str {
    let stem = Path::new(&grade.file).file_stem();
    let is_unique = all.iter().filter(|other| Path::new(&other.file).file_stem() == stem).count() == 1;
    stem.and_then(|stem| stem.to_str()).filter(|_| is_unique).unwrap_or(&grade.file)
}
