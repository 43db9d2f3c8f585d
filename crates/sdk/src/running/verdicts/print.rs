//! Formats the verdicts of `quorate check` as terminal text, Markdown or JSON.

use super::{CheckedCase, CheckedFile, VerdictCounts};
use crate::built_in::version::with_commit;
use crate::terminal::{PathText, uses_colour};
use quorate_lab::expect::VerdictStatus;
use quorate_lab::internal::NotApplied;
use quorate_lab::report::escape::{self, one_line};
use serde_json::{Value, json};

fn status_word(status: VerdictStatus) -> &'static str {
    match status {
        VerdictStatus::Held => "PASS",
        VerdictStatus::Failed => "FAIL",
        VerdictStatus::Undecided => "OPEN",
    }
}

/// Formats the verdicts for a terminal: one line per case, grouped by file, followed by the totals.
pub(crate) fn text(checked: &[CheckedFile], counts: &VerdictCounts) -> String {
    let is_coloured = uses_colour(&std::io::stdout());
    let mut text = String::new();
    for file in checked {
        text += &format!("{}\n", file_heading(file));
        for checked_case in &file.cases {
            let standing = checked_case.case.standing;
            let ansi_colour = match standing {
                VerdictStatus::Held => 32,
                VerdictStatus::Failed => 31,
                VerdictStatus::Undecided => 33,
            };
            let word = status_word(standing);
            let word = if is_coloured { format!("\x1b[{ansi_colour}m{word}\x1b[0m") } else { word.to_string() };
            text += &format!("  {word} {}\n", line(file, checked_case));
            text.extend(evidence_lines(checked_case).iter().map(|line| format!("       {line}\n")));
        }
        text.extend(file.not_applied.iter().map(|entry| format!("  SKIP not applied: {entry}\n")));
        text.extend(file.notes().iter().map(|note| format!("  NOTE {}\n", one_line(note))));
    }
    let mut failures = checked.iter().flat_map(|file| &file.cases).filter_map(|checked_case| checked_case.failure.as_ref());
    let shrink = failures.find_map(|failure| failure.shrink.as_ref());
    let hint = shrink.map_or_else(String::new, |shrink| format!("Reduce the first failure to a small scenario: {shrink}\n"));
    text + &hint + &counts.describe() + "\n"
}

/// Returns the file name, and the planted mistake (a deliberate bug) if one is enabled, because a pass then says nothing about
/// the correct protocol.
fn file_heading(file: &CheckedFile) -> String {
    let name = file.file.to_text();
    let name = one_line(&name);
    if file.variant == "right" { name.into_owned() } else { format!("{name}, planted variant {}", file.variant) }
}

/// Formats a case as one line: the expectation, the observed value, and the command that replays a failure.
pub(super) fn line(file: &CheckedFile, checked_case: &CheckedCase) -> String {
    let text = one_line(&checked_case.case.text);
    let mut line = format!("{text}  observed {}  seeds {}", shorten(&checked_case.case.observed), seeds(file));
    if let Some(culprit) = culprit(file, checked_case) {
        line += &format!("  {culprit}");
    }
    if let Some(failure) = &checked_case.failure {
        line += &format!("  worst seed {}  replay: {}", failure.seed, failure.replay);
    }
    line
}

/// Names an expectation that did not hold, and says how many runs missed its bound: `expectation soon: 12 of 40 runs missed`.
pub(super) fn culprit(file: &CheckedFile, checked_case: &CheckedCase) -> Option<String> {
    let name = checked_case.case.expectation.as_ref().filter(|_| checked_case.case.standing != VerdictStatus::Held)?;
    let runs = if file.seeds == 1 { "run" } else { "runs" };
    let missed = checked_case.missed.map_or_else(String::new, |missed| format!(": {missed} of {} {runs} missed", file.seeds));
    Some(escape::log(&format!("expectation {}{missed}", one_line(name))).into_owned())
}

/// Formats the number of seeds that ran, as `312 of 1000` if the check stopped early.
pub(super) fn seeds(file: &CheckedFile) -> String {
    if file.seeds == file.seed_budget { file.seeds.to_string() } else { format!("{} of {}", file.seeds, file.seed_budget) }
}

/// Maximum length of the text that describes an observed value. Replaying the run shows the full text.
const OBSERVED_CHARS_MAX: usize = 160;

/// The first line, with an ellipsis if more follow. Joined, two lines would read as one sentence.
pub(super) fn first_line(observed: &str) -> String {
    observed.trim().split_once('\n').map_or_else(|| observed.to_string(), |(first, _)| format!("{first} …"))
}

/// Truncates the first line to [`OBSERVED_CHARS_MAX`].
fn shorten(observed: &str) -> String {
    let words = first_line(observed).split_whitespace().map(escape::escape_hidden).collect::<Vec<_>>().join(" ");
    match words.char_indices().nth(OBSERVED_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &words[..end]),
        None => words,
    }
}

/// The most lines of evidence that follow a failure, and their length.
const EVIDENCE_LINES_MAX: usize = 26;
const EVIDENCE_CHARS_MAX: usize = 400;

/// The evidence of a failure that its line cuts off. A long one keeps its start, and its end, where a program's error stands.
fn evidence_lines(checked_case: &CheckedCase) -> Vec<String> {
    let case = &checked_case.case;
    if case.standing == VerdictStatus::Held || !shorten(&case.observed).ends_with('…') {
        return Vec::new();
    }
    let cut = |line: &str| {
        let shown: String = line.chars().take(EVIDENCE_CHARS_MAX).collect();
        format!("{}{}", escape::log(&escape::escape_hidden(&shown)), if shown.len() < line.len() { "…" } else { "" })
    };
    let mut lines: Vec<String> = case.observed.lines().map(cut).collect();
    if lines.len() > EVIDENCE_LINES_MAX {
        lines.splice(EVIDENCE_LINES_MAX / 2..=lines.len() - EVIDENCE_LINES_MAX / 2, ["…".to_string()]);
    }
    lines
}

/// Formats one Markdown table per file, failing files first. Files are omitted once the text would exceed `bytes_max`.
pub(crate) fn markdown(checked: &[CheckedFile], counts: &VerdictCounts, bytes_max: usize) -> String {
    let mut text = format!("## quorate check: {}\n", counts.describe());
    let files_by_result = |has_held: bool| checked.iter().filter(move |file| (file.verdict == VerdictStatus::Held) == has_held);
    let files: Vec<&CheckedFile> = files_by_result(false).chain(files_by_result(true)).collect();
    for (index, file) in files.iter().enumerate() {
        let omission_note = format!(
            "\n{} more files are omitted because the summary is too long; `--summary FILE` writes all of them.\n",
            files.len() - index
        );
        let section = markdown_section(file);
        if text.len() + section.len() + omission_note.len() > bytes_max {
            return if text.len() + omission_note.len() > bytes_max { String::new() } else { text + &omission_note };
        }
        text += &section;
    }
    text
}

/// Formats the table of one file, followed by the commands that replay its failures.
fn markdown_section(file: &CheckedFile) -> String {
    let mut text = format!("\n### {} ({} seeds)\n\n", escape::markdown(&file_heading(file)), seeds(file));
    text += "| | expectation | observed | worst seed |\n|---|---|---|---|\n";
    for checked_case in &file.cases {
        let seed = checked_case.failure.as_ref().map_or_else(String::new, |failure| failure.seed.to_string());
        let culprit = culprit(file, checked_case).map_or_else(String::new, |culprit| format!("; {culprit}"));
        let observed = escape::markdown(&(shorten(&checked_case.case.observed) + &culprit));
        let expectation = escape::markdown_code(&checked_case.case.text);
        text += &format!("| {} | {expectation} | {observed} | {seed} |\n", status_word(checked_case.case.standing));
    }
    for NotApplied { text: claim, reason, .. } in &file.not_applied {
        text += &format!("| SKIP | {} | not applied: {} | |\n", escape::markdown_code(claim), escape::markdown(reason));
    }
    text.extend(file.notes().iter().map(|note| format!("| NOTE | | {} | |\n", escape::markdown(note))));
    for lines in file.cases.iter().map(evidence_lines).filter(|lines| !lines.is_empty()) {
        // An indented block needs no escapes, because no text can end it.
        text += &format!("\n{}", lines.iter().map(|line| format!("    {line}\n")).collect::<String>());
    }
    let replay_commands: Vec<&str> =
        file.cases.iter().filter_map(|checked_case| Some(checked_case.failure.as_ref()?.replay.as_str())).collect();
    if !replay_commands.is_empty() {
        text += "\n```sh\n";
        // Several cases may have the same worst seed.
        for (index, replay) in replay_commands.iter().enumerate() {
            if !replay_commands[..index].contains(replay) {
                text += &format!("{replay}\n");
            }
        }
        text += "```\n";
    }
    text
}

pub(crate) fn json(checked: &[CheckedFile], counts: &VerdictCounts) -> Value {
    let case = |checked_case: &CheckedCase| {
        json!({
            "text": checked_case.case.text,
            "expectation": checked_case.case.expectation,
            "verdict": checked_case.case.standing.name(),
            "observed": checked_case.case.observed,
            "missed": checked_case.missed,
            "line": checked_case.line,
            "worst": checked_case.failure.as_ref().map(|failure| json!({
                "seed": failure.seed,
                "digest": failure.digest,
                "replay": failure.replay,
                "shrink": failure.shrink,
            })),
        })
    };
    let file = |file: &CheckedFile| {
        let mut entry = json!({
            "file": file.file.to_text(),
            "variant": file.variant,
            "verdict": file.verdict.name(),
            "caveat": file.caveat.map(quorate_lab::run::Caveat::label),
            "seeds": file.seeds,
            "budget": file.seed_budget,
            "first_seed": file.first_seed,
            "digest": file.digest,
            "cases": file.cases.iter().map(case).collect::<Vec<_>>(),
        });
        NotApplied::add_to_json(&file.not_applied, &mut entry);
        entry
    };
    with_commit(json!({
        "quorate": env!("CARGO_PKG_VERSION"),
        "passed": counts.passed,
        "failed": counts.failed,
        "undecided": counts.undecided,
        "files": checked.iter().map(file).collect::<Vec<_>>(),
    }))
}
