//! Writes verdicts as JUnit XML: one test suite per file or point, and one test case per expectation or check. Timings are omitted, so that
//! the output is deterministic.

use super::print::{at_point, culprit, first_line, seeds};
use super::score::{Outcome, Score};
use super::{CheckedCase, CheckedFile};
use crate::terminal::{CliError, PathText};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use quorate_run::value::MARK;
use quorate_scenario::escape::{self, one_line};
use quorate_scenario::expect::VerdictStatus;
use std::path::{Component, Path};

/// Renders the verdicts of all files as XML, followed by a suite for each score.
pub(crate) fn report(checked: &[CheckedFile], scores: &[Score]) -> Result<String, CliError> {
    let mut report = Report::new("quorate check");
    for file in checked {
        let mut suite = TestSuite::new(one_line(&file.title()));
        suite.add_property(("seeds", &*seeds(file)));
        suite.add_property(("first-seed", &*file.first_seed.to_string()));
        suite.add_property(("digest", &*file.digest));
        suite.add_test_cases(file.cases.iter().map(|checked_case| test_case(file, checked_case)));
        for entry in &file.not_applied {
            let mut case = skipped_case(file, &entry.text);
            case.status.set_message(one_line(&format!("not applied: {}", entry.reason)));
            suite.add_test_case(case);
        }
        let of_experiment = file.caveat_lines().into_iter().filter(|_| file.overview.is_some());
        suite.add_test_cases(file.notes().into_iter().chain(of_experiment).map(|note| skipped_case(file, &note)));
        report.add_test_suite(suite);
    }
    report.add_test_suites(scores.iter().map(score_suite));
    render(&report)
}

/// Has a test case for each scenario. Jenkins's schema allows properties only on suites.
fn score_suite(score: &Score) -> TestSuite {
    let name = score.submission.as_deref().unwrap_or("points");
    let mut suite = TestSuite::new(one_line(name));
    suite.add_property(("points", &*score.earned().to_string()));
    suite.add_property(("possible-points", &*score.possible().to_string()));
    for grade in &score.grades {
        let mut status = match grade.outcome {
            Outcome::Held => TestCaseStatus::success(),
            Outcome::Failed => TestCaseStatus::non_success(NonSuccessKind::Failure),
            Outcome::Undecided | Outcome::Error => TestCaseStatus::non_success(NonSuccessKind::Error),
        };
        if let Some(reason) = &grade.reason {
            let details = grade.details().join("\n");
            status
                .set_message(one_line(&first_line(reason)))
                .set_type(grade.outcome.name())
                .set_description(escape::log(&details));
        }
        suite.add_property((&*format!("points:{}", one_line(&grade.file)), &*grade.earned().to_string()));
        let mut case = TestCase::new(one_line(&grade.file), status);
        case.set_classname(one_line(name));
        case.set_system_out(format!("{} of {} points", grade.earned(), grade.possible));
        suite.add_test_case(case);
    }
    suite
}

/// A report for scenarios that could not run, so that a pipeline does not publish an earlier one.
pub(crate) fn error_report(error: &CliError) -> Result<String, CliError> {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status
        .set_message("the scenarios could not run")
        .set_type("error")
        .set_description(escape::log(&escape::escape_hidden(&error.text())));
    let (mut report, mut suite) = (Report::new("quorate check"), TestSuite::new("quorate check"));
    suite.add_test_case(TestCase::new("scenarios run", status));
    report.add_test_suite(suite);
    render(&report)
}

fn render(report: &Report) -> Result<String, CliError> {
    let text = report.to_string().map_err(|error| CliError::System(format!("cannot write the JUnit report: {error}")))?;
    // Remove `skipped` from the root element: Jenkins's schema allows it only on suites, and the xUnit plugin rejects invalid
    // files.
    Ok(text.replacen(&format!(" skipped=\"{}\"", report.skipped), "", 1) + "\n")
}

/// Converts an expectation or check to a JUnit test case. JUnit has no undecided status, so undecided cases become errors.
fn test_case(file: &CheckedFile, checked_case: &CheckedCase) -> TestCase {
    let kind = match checked_case.case.standing {
        VerdictStatus::Held => None,
        VerdictStatus::Failed => Some((NonSuccessKind::Failure, "failed")),
        VerdictStatus::Undecided => Some((NonSuccessKind::Error, "undecided")),
    };
    let mut status = TestCaseStatus::success();
    if let Some((kind, type_name)) = kind {
        status = TestCaseStatus::non_success(kind);
        let mut text = format!("observed {}\nseeds {}\n", checked_case.case.observed, seeds(file));
        if let Some(line) = checked_case.line {
            text += &format!("line {line} of {}\n", file.file.to_text());
        }
        let mut message = first_line(&checked_case.case.observed);
        if let Some(culprit) = culprit(file, checked_case) {
            message += &format!("; {culprit}");
            text += &format!("{culprit}\n");
        }
        if let Some(failure) = &checked_case.failure {
            message += &format!("; worst seed {}", failure.seed);
            text += &format!("worst seed {}\ndigest {}\nreplay: {}\n", failure.seed, failure.digest, failure.replay);
            text.extend(failure.cause.iter().map(|line| format!("{}\n", one_line(line))));
        }
        let text = escape::escape_hidden(&text);
        status.set_message(one_line(&message)).set_type(type_name).set_description(escape::log(&text));
    }
    let mut case = TestCase::new(one_line(&at_point(file, &checked_case.case.text)), status);
    if let Some(estimate) = checked_case.estimate.as_ref().filter(|estimate| !estimate.mark().is_empty()) {
        let notes: String = estimate.notes().iter().map(|note| format!("{MARK} {}\n", one_line(note))).collect();
        case.set_system_out(escape::log(&format!("observed {}\n{notes}", estimate.text())));
    }
    case.set_classname(one_line(&class_name(&file.file)));
    case
}

/// Readers of JUnit files show little but test cases.
fn skipped_case(file: &CheckedFile, note: &str) -> TestCase {
    let mut case = TestCase::new(one_line(&at_point(file, note)), TestCaseStatus::skipped());
    case.set_classname(one_line(&class_name(&file.file)));
    case
}

/// The class name for the cases of a file, such as `scenarios.raft.swarm` for scenarios/raft/swarm.toml. Tools that read JUnit
/// files show the part before the last dot as a package.
fn class_name(file: &Path) -> String {
    let path = file.with_extension("");
    let names = path.components().filter_map(|part| match part {
        Component::Normal(name) => Some(name.to_string_lossy().replace('.', "_")),
        _ => None,
    });
    names.collect::<Vec<_>>().join(".")
}
