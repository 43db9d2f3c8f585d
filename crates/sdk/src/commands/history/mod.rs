//! `quorate history`: checks history files from any system. Memory, search steps and optionally time are limited. A check that
//! exceeds a limit has the verdict *unknown*.

pub(crate) mod convert;
mod input;

use crate::files::write_file;
use crate::flags::{HistoryFlags, NilReads};
use crate::terminal::{CliError, Format, PathText, Status, append_wrapped, json_text, print, print_to_stderr};
use input::{LoadError, history_files, is_jepsen_test_folder, read_history};
use quorate_check::budget::{Budget, Exhausted};
use quorate_check::checks::{self, Check, Judgement};
use quorate_check::history::read::Malformed;
use quorate_check::history::{Guess, HistoryReader, Model};
use quorate_check::{Verdict, recorded};
use quorate_scenario::escape::{escape_hidden, one_line};
use quorate_trace::{html, violation};
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Checks all files and prints the verdicts. With a single file and check, JSON output is an object, otherwise a list.
pub(crate) fn check_histories(flags: &HistoryFlags) -> Result<Status, CliError> {
    let mut files = Vec::new();
    for path in &flags.paths {
        files.extend(history_files(path)?);
    }
    let is_single_result =
        flags.paths.len() == 1 && (!flags.paths[0].is_dir() || is_jepsen_test_folder(&flags.paths[0])) && flags.checks.len() <= 1;
    let mut summary = Summary::default();
    if let Some(page) = &flags.html {
        // The page is written before anything is printed.
        let results_by_file: Vec<(PathBuf, Vec<CheckResult>)> =
            files.into_iter().map(|path| (path.clone(), check_file(flags, &path))).collect();
        write_file(page, &render_html_page(&results_by_file))?;
        for (path, results) in results_by_file {
            summary.add(flags.format, &path, results)?;
        }
        return summary.finish(flags.format, is_single_result);
    }
    for path in files {
        let results = check_file(flags, &path);
        summary.add(flags.format, &path, results)?;
    }
    summary.finish(flags.format, is_single_result)
}

/// Renders the page for `--html`, with one section per check that ran.
fn render_html_page(results_by_file: &[(PathBuf, Vec<CheckResult>)]) -> String {
    let results = || results_by_file.iter().flat_map(|(_, results)| results);
    let violation_count = results().filter(|result| result.outcome.status() == Status::Failed).count();
    html::report(
        &html::Report {
            title: match violation_count {
                0 => "No violations".to_string(),
                1 => "1 violation".to_string(),
                count => format!("{count} violations"),
            },
            subtitle: format!("checks: {}, histories: {}", results().count(), results_by_file.len()),
            style: violation::STYLE.to_string(),
            above: results().filter_map(|result| result.html_section.as_deref()).collect(),
            below: String::new(),
        },
        None,
    )
}

/// The result of one check on one file.
struct CheckResult {
    model: Option<Model>,
    /// How the model was inferred, if the history does not declare one.
    guess: Option<Guess>,
    check: Option<&'static str>,
    operations: usize,
    /// What the user should know besides the verdict.
    notes: Vec<String>,
    outcome: CheckOutcome,
    /// The section for the HTML page. Set only with `--html`.
    html_section: Option<String>,
}

enum CheckOutcome {
    Judged(Judgement),
    Malformed(Malformed),
    /// The check does not support the model of the history.
    UnsuitableCheck(String),
    Unreadable(CliError),
}

impl CheckOutcome {
    fn status(&self) -> Status {
        match self {
            CheckOutcome::Judged(judgement) => match &judgement.verdict {
                Verdict::Ok | Verdict::NotJudged(_) => Status::Held,
                Verdict::Violation(_) => Status::Failed,
                Verdict::Unknown(_) => Status::Undecided,
            },
            CheckOutcome::Malformed(_) | CheckOutcome::UnsuitableCheck(_) => Status::InvalidInput,
            CheckOutcome::Unreadable(_) => Status::Unreadable,
        }
    }
}

impl From<LoadError> for CheckOutcome {
    fn from(error: LoadError) -> CheckOutcome {
        match error {
            LoadError::Malformed(malformed) => CheckOutcome::Malformed(malformed),
            LoadError::Limit(reason) => CheckOutcome::Judged(Verdict::Unknown(reason).into()),
            LoadError::Unreadable(error) => CheckOutcome::Unreadable(error),
        }
    }
}

/// Runs the requested checks on a file, or the model's default check if none is requested.
fn check_file(flags: &HistoryFlags, path: &Path) -> Vec<CheckResult> {
    let started = Instant::now();
    let time_limit = flags.budget.map(Duration::from_nanos);
    let is_past_deadline = || time_limit.is_some_and(|allowed| started.elapsed() >= allowed);
    let reader = HistoryReader::new(flags.model, flags.memory).with_init(flags.init.clone());
    let mut recording = match read_history(path, reader, &is_past_deadline) {
        Ok(recording) => recording,
        Err(error) => {
            let check = flags.checks.first().map(|name| find_check(name).name);
            return vec![CheckResult {
                model: flags.model,
                guess: None,
                check,
                operations: 0,
                notes: Vec::new(),
                outcome: error.into(),
                html_section: None,
            }];
        }
    };
    // An event log without operations gives no model, and so no default check.
    let has_model = flags.model.is_some() || !recording.is_event_log || recording.guess.is_some();
    if flags.nil_reads == NilReads::Any {
        recording.drop_nil_reads();
    }
    let (history, guess, notes) = (&recording.history, &recording.guess, recorded::notes(&recording));
    let check_names: Vec<&str> = match &flags.checks[..] {
        [] => vec![guess.as_ref().map_or(history.model.info().check, |guess| guess.check)],
        names => names.iter().map(String::as_str).collect(),
    };
    // The history itself counts towards the memory limit.
    let history_bytes = history.names.bytes() + history.operations.iter().map(|operation| operation.bytes()).sum::<u64>();
    let results = check_names.into_iter().map(find_check).map(|check| {
        let is_suitable = !has_model || check.models.contains(&history.model);
        let outcome = if is_past_deadline() && is_suitable {
            LoadError::Limit(Exhausted::Time { steps: 0 }.to_string()).into()
        } else if is_suitable {
            let budget = Budget::new(flags.steps, flags.memory);
            let mut budget = budget.with_other_bytes(history_bytes).with_deadline(&is_past_deadline);
            CheckOutcome::Judged(recorded::judge(&recording, check, flags.key_order, &mut budget))
        } else {
            CheckOutcome::UnsuitableCheck(unsuitable_check_message(check, history.model))
        };
        let html_section = match &outcome {
            CheckOutcome::Judged(judgement) if flags.html.is_some() => {
                let heading = format!("{}: {} is {}", path.to_text(), check.name, judgement.verdict.name());
                Some(violation::section(history, judgement, &heading))
            }
            _ => None,
        };
        CheckResult {
            model: has_model.then_some(history.model),
            guess: guess.clone(),
            check: (has_model || !flags.checks.is_empty()).then_some(check.name),
            operations: history.operations.len(),
            notes: notes.clone(),
            outcome,
            html_section,
        }
    });
    results.collect()
}

fn find_check(name: &str) -> &'static Check {
    checks::find_check_or_alias(name).expect("the flag accepts only known names")
}

/// Formats a path for a line of output. A file name may contain line breaks and escape sequences.
fn path_text(path: &Path) -> String {
    escape_hidden(&path.to_text()).replace('\n', r"\u{a}").replace('\t', r"\u{9}")
}

fn unsuitable_check_message(check: &Check, model: Model) -> String {
    let suitable: Vec<&str> =
        checks::CHECKS.iter().filter(|check| check.models.contains(&model)).map(|check| check.name).collect();
    format!("{} does not support {} histories; the checks for this model are: {}", check.name, model.name(), suitable.join(", "))
}

/// Accumulates results for the summary line, the JSON output and the exit status.
#[derive(Default)]
struct Summary {
    documents: Vec<Value>,
    /// Number of results by [`Status`].
    counts: [usize; 5],
    worst: Option<Status>,
}

impl Summary {
    /// Prints the results of a file and counts them. For JSON, only errors are printed immediately.
    fn add(&mut self, format: Format, path: &Path, results: Vec<CheckResult>) -> Result<(), CliError> {
        for result in results {
            let status = result.outcome.status();
            self.counts[status as usize] += 1;
            self.worst = self.worst.max(Some(status));
            match &result.outcome {
                CheckOutcome::Malformed(malformed) => {
                    let Malformed { line, column, message } = malformed;
                    print_to_stderr(&format!("error: {}:{line}:{column}: {}\n", path_text(path), one_line(message)));
                }
                CheckOutcome::UnsuitableCheck(reason) => print_to_stderr(&format!("error: {}: {reason}\n", path_text(path))),
                CheckOutcome::Unreadable(error) => print_to_stderr(&format!("error: {}\n", one_line(&error.reason()))),
                CheckOutcome::Judged(judgement) if format == Format::Text => print(&result_text(path, &result, judgement))?,
                CheckOutcome::Judged(_) => {}
            }
            if format == Format::Json {
                self.documents.push(result_json(path, result));
            }
        }
        Ok(())
    }

    /// Prints the JSON output or the summary line, and returns the worst status.
    fn finish(self, format: Format, is_single_result: bool) -> Result<Status, CliError> {
        match format {
            Format::Json if is_single_result && self.documents.len() == 1 => print(&json_text(&self.documents[0]))?,
            Format::Json => print(&json_text(&self.documents.into()))?,
            Format::Text if self.counts.iter().sum::<usize>() > 1 => {
                // In the order of `Status`.
                let status_names = ["ok", "unknown", "violated", "not checked", "unreadable"];
                let parts = status_names.iter().zip(self.counts).filter(|(_, count)| *count > 0);
                let parts: Vec<String> = parts.map(|(word, count)| format!("{count} {word}")).collect();
                print(&format!("{}\n", parts.join(", ")))?;
            }
            Format::Text => {}
        }
        Ok(self.worst.unwrap_or(Status::Held))
    }
}

/// Formats a result as `ok  linearizable  FILE (77 operations, cas-register)`, followed by the evidence.
fn result_text(path: &Path, result: &CheckResult, judgement: &Judgement) -> String {
    let size_text = match (result.model, result.operations) {
        (Some(model), 1..) => format!(" ({} operations, {})", result.operations, model.name()),
        _ => String::new(),
    };
    let check = result.check.unwrap_or("-");
    let mut text = format!("{:9}  {check}  {}{size_text}\n", judgement.verdict.name(), path_text(path));
    if let (Some(model), Some(guess)) = (result.model, &result.guess) {
        let key_note = if guess.has_keys { " for each key" } else { "" };
        let guess = format!("guessed from {}: {}{key_note}; use --model to override", guess.operations.join(", "), model.name());
        append_wrapped(&mut text, "  ", &guess);
    }
    for line in judgement.verdict.evidence().lines() {
        let words = line.trim_start();
        let indent = " ".repeat(2 + line.len() - words.len());
        // Timeline drawings fit into 80 columns, so only prose is wrapped.
        match indent.len() + words.chars().count() {
            0..=80 => text.push_str(&format!("  {}\n", escape_hidden(line))),
            _ => append_wrapped(&mut text, &indent, words),
        }
    }
    if let Some(Value::Array(rules)) = judgement.facts.get("inference") {
        let rules: Vec<&str> = rules.iter().filter_map(Value::as_str).collect();
        append_wrapped(&mut text, "  assumptions: ", &rules.join("; "));
    }
    for note in &result.notes {
        append_wrapped(&mut text, "  note: ", note);
    }
    text
}

fn result_json(path: &Path, result: CheckResult) -> Value {
    let mut document = json!({
        "file": path.to_text(),
        "model": result.model.map(Model::name),
        "check": result.check,
        "verdict": null,
        "evidence": null,
    });
    if let Some(guess) = result.guess {
        document["guessed_from"] = guess.operations.into();
    }
    if !result.notes.is_empty() {
        document["notes"] = result.notes.into();
    }
    match result.outcome {
        CheckOutcome::Judged(judgement) => {
            document["verdict"] = judgement.verdict.name().into();
            let mut evidence = Map::new();
            if !judgement.verdict.evidence().is_empty() {
                evidence.insert("text".to_string(), judgement.verdict.evidence().into());
            }
            evidence.extend(judgement.facts);
            document["evidence"] = evidence.into();
        }
        CheckOutcome::Malformed(Malformed { line, column, message }) => {
            document["error"] = json!({ "line": line, "column": column, "message": message });
        }
        CheckOutcome::UnsuitableCheck(message) => document["error"] = json!({ "line": null, "column": null, "message": message }),
        CheckOutcome::Unreadable(error) => {
            document["error"] = json!({ "line": null, "column": null, "message": error.reason() });
        }
    }
    document
}
