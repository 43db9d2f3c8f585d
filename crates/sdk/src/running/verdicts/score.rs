//! Awards the points of `ci.points`. A scenario earns all of them if everything that it expects was judged and held, and else none.

use super::print::{at_point, first_line};
use super::{CheckedCase, CheckedFile};
use crate::terminal::PathText;
use quorate_engine::abridge::abridge;
use quorate_harness::hosted::PYTHON_CONDUCT;
use quorate_run::report::grid::Grid;
use quorate_scenario::escape::{escape_hidden, markdown};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::expect::checks::NO_STORM;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::path::Path;

/// How much of a reason stands in a table, and in the details. JSON has all of it.
const CELL_CHARS_MAX: usize = 60;
const DETAIL_CHARS_MAX: usize = 400;
const DETAIL_LINES_MAX: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Outcome {
    Held,
    /// Nothing failed, but something was not decided or not judged.
    Undecided,
    Failed,
    /// The submission could not run to the end.
    Error,
}

impl Outcome {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Outcome::Held => "held",
            Outcome::Undecided => "undecided",
            Outcome::Failed => "failed",
            Outcome::Error => "error",
        }
    }
}

/// The result of one scenario with points.
#[derive(Serialize, Deserialize)]
pub(crate) struct Grade {
    pub(crate) file: String,
    pub(crate) possible: u32,
    pub(crate) outcome: Outcome,
    /// Present unless the scenario held.
    pub(crate) reason: Option<String>,
    replay: Option<String>,
}

impl Grade {
    /// `results` has an entry for each point of the file's grid, or none if the file did not run.
    pub(crate) fn of(file: &Path, possible: u32, results: &[&CheckedFile]) -> Grade {
        let Some((result, CheckedCase { case, failure, .. })) = gravest_case(results) else {
            let reason = find_unjudged(results);
            let outcome = if reason.is_some() { Outcome::Undecided } else { Outcome::Held };
            return Grade { file: file.to_text(), possible, outcome, reason, replay: None };
        };
        Grade {
            file: file.to_text(),
            possible,
            outcome: if case.standing == VerdictStatus::Failed { Outcome::Failed } else { Outcome::Undecided },
            reason: Some(at_point(result, &format!("{}: {}", case.text, case.observed))),
            replay: failure.as_ref().map(|failure| failure.replay.clone()),
        }
    }

    pub(crate) fn of_error(file: &Path, possible: u32, reason: String) -> Grade {
        Grade { file: file.to_text(), possible, outcome: Outcome::Error, reason: Some(reason), replay: None }
    }

    pub(crate) fn earned(&self) -> u32 {
        if self.outcome == Outcome::Held { self.possible } else { 0 }
    }

    /// The outcome with the first line of its reason.
    pub(crate) fn summary(&self) -> String {
        let reason = self.reason.as_ref().map(|reason| format!(": {}", abridge(&first_line(reason), DETAIL_CHARS_MAX)));
        format!("{}{}", self.outcome.name(), reason.unwrap_or_default())
    }

    /// The lines of the reason, and the command that shows it.
    pub(crate) fn details(&self) -> Vec<String> {
        let lines = self.reason.iter().flat_map(|reason| reason.lines()).take(DETAIL_LINES_MAX);
        let lines = lines.map(|line| escape_hidden(&abridge(line, DETAIL_CHARS_MAX)).into_owned());
        lines.chain(self.replay.iter().map(|replay| format!("replay: {replay}"))).collect()
    }

    fn to_json(&self) -> Value {
        json!({
            "file": self.file,
            "points": self.earned(),
            "possible": self.possible,
            "verdict": self.outcome.name(),
            "reason": self.reason,
            "replay": self.replay,
        })
    }
}

/// An exception or a storm explains all other results of its run, and a violated check says more than a missed bound.
pub(super) fn gravest_case<'a>(results: &[&'a CheckedFile]) -> Option<(&'a CheckedFile, &'a CheckedCase)> {
    let cases = results.iter().flat_map(|&result| result.cases.iter().map(move |checked| (result, checked)));
    cases.filter(|(_, checked)| checked.case.standing != VerdictStatus::Held).min_by_key(|(_, checked)| {
        let is_conduct = checked.case.text == NO_STORM || PYTHON_CONDUCT.iter().any(|check| check.name == checked.case.text);
        Reverse((checked.case.standing, is_conduct, checked.estimate.is_none()))
    })
}

/// Says why results whose cases all held still prove too little.
fn find_unjudged(results: &[&CheckedFile]) -> Option<String> {
    if results.is_empty() {
        return Some("not run, because an earlier scenario failed".to_string());
    }
    let cases = || results.iter().flat_map(|result| &result.cases);
    let is_judged = |name: &String| cases().any(|checked| checked.case.expectation.as_ref() == Some(name));
    if let Some(entry) = results.iter().flat_map(|result| &result.not_applied).find(|entry| !is_judged(&entry.name)) {
        return Some(format!("not applied: {entry}"));
    }
    for result in results {
        if let Some(reason) = result.remarks.first() {
            return Some(at_point(result, reason));
        }
    }
    // A class chooses its own checks, and may choose none.
    let expects_nothing = cases().all(|checked| checked.case.expectation.is_none());
    expects_nothing.then(|| "the scenario expects nothing; name the checks that earn its points in [expect]".to_string())
}

/// The grades of one solution.
pub(crate) struct Score {
    /// `None` for the protocol that the scenarios themselves name.
    pub(crate) submission: Option<String>,
    pub(crate) grades: Vec<Grade>,
}

impl Score {
    pub(crate) fn earned(&self) -> u64 {
        self.grades.iter().map(|grade| u64::from(grade.earned())).sum()
    }

    pub(crate) fn possible(&self) -> u64 {
        self.grades.iter().map(|grade| u64::from(grade.possible)).sum()
    }

    pub(crate) fn heading(&self) -> String {
        let name = self.submission.as_ref().map(|name| format!("{name}: ")).unwrap_or_default();
        format!("{name}{} of {} points", self.earned(), self.possible())
    }

    fn grid(&self, chars_max: usize) -> Grid {
        let mut grid = Grid::new(["scenario", "points", "verdict"]).with_numbers_in([1]);
        for grade in &self.grades {
            let points = format!("{} of {}", grade.earned(), grade.possible);
            grid.add_row([grade.file.clone(), points, abridge(&grade.summary(), chars_max)]);
        }
        grid
    }

    pub(crate) fn to_text(&self) -> String {
        format!("\n{}{}\n", self.grid(CELL_CHARS_MAX).to_text(), self.heading())
    }

    pub(crate) fn to_markdown(&self) -> String {
        format!("\n### {}\n\n{}", markdown(&self.heading()), self.grid(DETAIL_CHARS_MAX).to_markdown())
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            "submission": self.submission,
            "points": self.earned(),
            "possible": self.possible(),
            "scenarios": self.grades.iter().map(Grade::to_json).collect::<Value>(),
        })
    }
}
