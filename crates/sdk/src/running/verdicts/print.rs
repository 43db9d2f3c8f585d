//! Formats the verdicts of `quorate check` as terminal text, Markdown or JSON.

use super::overview::Overview;
use super::{CheckedCase, CheckedFile, VerdictCounts};
use crate::built_in::version::with_commit;
use crate::terminal::{PathText, uses_colour};
use quorate_engine::abridge::abridge;
use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_run::estimate::Estimate;
use quorate_run::report::grid::Grid;
use quorate_scenario::escape::{self, one_line};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::expect::proviso::NotApplied;
use quorate_scenario::numbers::count_with_noun;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::sync::Arc;

fn status_word(status: VerdictStatus) -> &'static str {
    match status {
        VerdictStatus::Held => "PASS",
        VerdictStatus::Failed => "FAIL",
        VerdictStatus::Undecided => "OPEN",
    }
}

fn coloured(word: &str, status: VerdictStatus, is_coloured: bool) -> String {
    let ansi_colour = match status {
        VerdictStatus::Held => 32,
        VerdictStatus::Failed => 31,
        VerdictStatus::Undecided => 33,
    };
    if is_coloured { format!("\x1b[{ansi_colour}m{word}\x1b[0m") } else { word.to_string() }
}

pub(crate) fn headline(verdict: VerdictStatus) -> String {
    coloured(&verdict.name().to_uppercase(), verdict, uses_colour(&std::io::stdout()))
}

/// The points of each experiment, and each other file alone.
fn groups(checked: &[CheckedFile]) -> impl Iterator<Item = &[CheckedFile]> {
    checked.chunk_by(|one, other| {
        one.overview.as_ref().zip(other.overview.as_ref()).is_some_and(|(one, other)| Arc::ptr_eq(one, other))
    })
}

pub(crate) fn overviews(checked: &[CheckedFile]) -> impl Iterator<Item = &Overview> {
    groups(checked).filter_map(|group| group[0].overview.as_deref())
}

/// Tells the test cases of different points apart.
pub(super) fn at_point(file: &CheckedFile, text: &str) -> String {
    if file.settings.is_empty() { text.to_string() } else { format!("[{}] {text}", file.settings.join(" ")) }
}

/// How the points differ from the base, in one line for all or one for each. A gate adds a line.
fn differences(points: &[CheckedFile]) -> Vec<String> {
    let mut lines = match points.iter().all(|point| point.difference == points[0].difference) {
        true => Vec::from_iter(points[0].difference.clone()),
        false => points.iter().filter_map(|point| Some(at_point(point, point.difference.as_ref()?))).collect(),
    };
    lines.extend(overviews(points).filter_map(Overview::describe_gate));
    lines
}

/// The tables of an experiment, followed by its findings. Against a base, the findings come first, and have the failed rows.
pub(crate) fn experiment(points: &[CheckedFile], lists_held: bool) -> String {
    let findings = findings(points, lists_held, uses_colour(&std::io::stdout()));
    let differences = differences(points).iter().map(|line| format!("  {}\n", one_line(line))).collect();
    let tables =
        overviews(points).map(|overview| format!("{}\n\n{}", one_line(&overview.heading()), overview.format(Grid::to_text)));
    let mut parts = Vec::from_iter(tables.chain([differences]));
    parts.insert(if has_failed_against_base(points) { 0 } else { parts.len() }, findings);
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

fn has_failed_against_base(points: &[CheckedFile]) -> bool {
    overviews(points).any(|overview| overview.base.is_some()) && points.iter().any(|point| point.verdict == VerdictStatus::Failed)
}

/// The cases of a file, the worst first. Built-in checks that held are only counted.
fn listed_cases(file: &CheckedFile) -> (Vec<&CheckedCase>, Option<String>) {
    let is_counted = |checked: &&CheckedCase| checked.case.standing == VerdictStatus::Held && checked.case.expectation.is_none();
    let (counted, mut listed): (Vec<&CheckedCase>, Vec<&CheckedCase>) = file.cases.iter().partition(is_counted);
    // That a check has newly failed is no further news.
    let has_failed = |checked: &CheckedCase| checked.case.standing == VerdictStatus::Failed;
    if listed.iter().any(|checked| has_failed(checked) && checked.seeds.is_none()) {
        listed.retain(|checked| !has_failed(checked) || checked.seeds.is_none() || checked.case.expectation.is_some());
    }
    listed.compact_sort_by_key(|checked| {
        (Reverse(checked.case.standing), checked.seeds.is_some() && checked.case.expectation.is_some())
    });
    (listed, (!counted.is_empty()).then(|| count_with_noun(counted.len() as u64, "built-in check")))
}

fn case_lines(file: &CheckedFile, checked_case: &CheckedCase, is_coloured: bool) -> String {
    let standing = checked_case.case.standing;
    let first = format!("  {} {}\n", coloured(status_word(standing), standing, is_coloured), observation(file, checked_case));
    let further = explanation_lines(checked_case).into_iter().chain(way_to_failure(file, checked_case));
    further.fold(first, |text, line| format!("{text}       {line}\n"))
}

/// One line for each case, below its file or point. A note that all of several points have stands once. Without
/// `lists_held`, an expectation that is not applied stands only at its first such point.
pub(crate) fn findings(checked: &[CheckedFile], lists_held: bool, is_coloured: bool) -> String {
    let skip_line = |entry: &NotApplied| format!("  SKIP not applied: {entry}\n");
    let notes_of = |file: &CheckedFile| {
        let notes = file.notes().into_iter().map(|note| format!("  NOTE {}\n", one_line(&note)));
        file.not_applied.iter().map(skip_line).chain(notes).collect::<Vec<_>>()
    };
    let mut skipped = ChunkSet::new();
    let mut shared = checked.get(1).map(notes_of).unwrap_or_default();
    shared.retain(|note| checked.iter().all(|file| notes_of(file).contains(note)));
    let mut text = shared.concat();
    let pass = coloured(status_word(VerdictStatus::Held), VerdictStatus::Held, is_coloured);
    for file in checked {
        let (mut lines, mut bounds) = (String::new(), ChunkSet::new());
        let (listed, counted) = listed_cases(file);
        for checked_case in listed.into_iter().filter(|checked| lists_held || checked.case.standing != VerdictStatus::Held) {
            let case = &checked_case.case;
            let is_bound_on_failures = case.standing == VerdictStatus::Held && checked_case.estimate.is_none();
            lines += &match is_bound_on_failures && !bounds.insert(&case.observed) {
                true => format!("  {pass} {}  seeds {}\n", one_line(&case.text), seeds(file)),
                false => case_lines(file, checked_case, is_coloured),
            };
        }
        lines.extend(counted.filter(|_| lists_held).map(|checks| format!("  {pass} {checks}  seeds {}\n", seeds(file))));
        let repeated: Vec<String> =
            file.not_applied.iter().filter(|entry| !lists_held && !skipped.insert(&entry.name)).map(skip_line).collect();
        lines.extend(notes_of(file).into_iter().filter(|note| !shared.contains(note) && !repeated.contains(note)));
        if lists_held || !lines.is_empty() {
            text += &format!("{}\n{lines}", file_heading(file));
        }
    }
    text
}

/// The files that did not hold come first.
fn groups_by_verdict(checked: &[CheckedFile]) -> Vec<&[CheckedFile]> {
    let mut groups = Vec::from_iter(groups(checked));
    groups.compact_sort_by_key(|group| Reverse(group.iter().map(|file| file.verdict).max()));
    groups
}

/// Formats the verdicts for a terminal, grouped by file, followed by the totals. Beside a table of points, one failure is enough.
pub(crate) fn text(checked: &[CheckedFile], counts: &VerdictCounts, is_graded: bool) -> String {
    let is_coloured = uses_colour(&std::io::stdout());
    let group_text = |group: &[CheckedFile]| match group[0].overview {
        Some(_) => experiment(group, false) + "\n",
        None => findings(group, true, is_coloured),
    };
    let first_failure = || {
        let (file, case) = checked.iter().find_map(|file| super::score::gravest_case(&[file]))?;
        Some(format!("{}\n{}", file_heading(file), case_lines(file, case, is_coloured)))
    };
    let text: String = if is_graded {
        first_failure().unwrap_or_default()
    } else {
        groups_by_verdict(checked).into_iter().map(group_text).collect()
    };
    let mut failures = checked.iter().flat_map(|file| &file.cases).filter_map(|checked_case| checked_case.failure.as_ref());
    let shrink = failures.find_map(|failure| failure.shrink.as_ref());
    let hint = shrink.map_or_else(String::new, |shrink| format!("Reduce the first failure to a small scenario: {shrink}\n"));
    missing_bases(checked) + &text + &hint + &counts.describe() + "\n"
}

/// The first line, if the base lacks a file.
fn missing_bases(checked: &[CheckedFile]) -> String {
    let files = Vec::from_iter(groups(checked).filter(|group| group[0].lacks_base).map(|group| group[0].file.to_text()));
    if files.is_empty() {
        return String::new();
    }
    format!("Not compared, because the base lacks the scenario: {}\n\n", one_line(&files.join(", ")))
}

/// Returns the file name, and the planted mistake (a deliberate bug) if one is enabled, because a pass then says nothing about
/// the correct protocol.
fn file_heading(file: &CheckedFile) -> String {
    let name = file.title();
    let name = one_line(&name);
    if file.variant == "right" { name.into_owned() } else { format!("{name}, planted mistake {}", file.variant) }
}

/// Formats a case as one line: the expectation, the observed value, and the command that replays a failure.
pub(super) fn line(file: &CheckedFile, checked_case: &CheckedCase) -> String {
    let way = way_to_failure(file, checked_case).map_or_else(String::new, |way| format!("  {way}"));
    observation(file, checked_case) + &way
}

/// With fewer, a bound on the rate of failures exceeds a half.
const BOUNDING_SEEDS_MIN: u64 = 5;

fn observation(file: &CheckedFile, checked_case: &CheckedCase) -> String {
    if checked_case.seeds == Some(0) {
        return format!("{}  observed {}", one_line(&checked_case.case.text), shorten(&checked_case.case.observed));
    }
    let seeds = checked_case.seeds.map_or_else(|| seeds(file), |seeds| seeds.to_string());
    if checked_case.case.standing == VerdictStatus::Held && checked_case.estimate.is_none() && file.seeds < BOUNDING_SEEDS_MIN {
        return format!("{}  seeds {seeds}", one_line(&checked_case.case.text));
    }
    format!("{}  observed {}  seeds {seeds}", one_line(&checked_case.case.text), shorten(&checked_case.case.observed))
}

fn way_to_failure(file: &CheckedFile, checked_case: &CheckedCase) -> Option<String> {
    let replay = checked_case.failure.as_ref().map(|failure| format!("worst seed {}  replay: {}", failure.seed, failure.replay));
    let parts = Vec::from_iter(culprit(file, checked_case).into_iter().chain(replay));
    (!parts.is_empty()).then(|| parts.join("  "))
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
    abridge(&words, OBSERVED_CHARS_MAX)
}

/// The most lines of evidence that follow a failure, and their length.
const EVIDENCE_LINES_MAX: usize = 26;
const EVIDENCE_CHARS_MAX: usize = 400;

/// The evidence of a failure that its line cuts off. A long one keeps its start, and its end, where a program's error stands.
fn evidence_lines(checked_case: &CheckedCase) -> Vec<String> {
    let case = &checked_case.case;
    // The table of comparisons has all that their lines cut off.
    let is_comparison = checked_case.seeds.is_some() && case.expectation.is_some();
    if case.standing == VerdictStatus::Held || is_comparison || !shorten(&case.observed).contains('…') {
        return Vec::new();
    }
    let cut = |line: &str| escape::log(&escape::escape_hidden(&abridge(line, EVIDENCE_CHARS_MAX))).into_owned();
    let mut lines: Vec<String> = case.observed.lines().map(cut).collect();
    if lines.len() > EVIDENCE_LINES_MAX {
        lines.splice(EVIDENCE_LINES_MAX / 2..=lines.len() - EVIDENCE_LINES_MAX / 2, ["…".to_string()]);
    }
    lines
}

/// The evidence of a failure, and its cause.
fn explanation_lines(checked_case: &CheckedCase) -> Vec<String> {
    let cause = checked_case.failure.iter().flat_map(|failure| &failure.cause);
    let mut lines = evidence_lines(checked_case);
    lines.extend(cause.map(|line| escape::log(&one_line(line)).into_owned()));
    lines
}

/// Formats one Markdown table per file, failing files first. Files are omitted once the text would exceed `bytes_max`.
pub(crate) fn markdown(checked: &[CheckedFile], counts: &VerdictCounts, bytes_max: usize) -> String {
    let mut text = format!("## quorate check: {}\n", counts.describe());
    let files = groups_by_verdict(checked);
    for (index, file) in files.iter().enumerate() {
        let omission_note = format!(
            "\n{} more files are omitted because the summary is too long; `--summary FILE` writes all of them.\n",
            files.len() - index
        );
        let section = markdown_of_group(file);
        if text.len() + section.len() + omission_note.len() > bytes_max {
            return if text.len() + omission_note.len() > bytes_max { String::new() } else { text + &omission_note };
        }
        text += &section;
    }
    text
}

/// An experiment has its tables, and a section for each point with a finding.
fn markdown_of_group(group: &[CheckedFile]) -> String {
    let tables =
        overviews(group).map(|it| format!("\n### {}\n\n{}", escape::markdown(&it.heading()), it.format(Grid::to_markdown)));
    let listed = group.iter().filter(|file| group.len() == 1 || file.verdict != VerdictStatus::Held || !file.notes().is_empty());
    let differences = differences(group).into_iter().map(|line| format!("\n{}\n", escape::markdown(&line)));
    let [tables, sections]: [String; 2] = [tables.chain(differences).collect(), listed.map(markdown_section).collect()];
    if has_failed_against_base(group) { sections + &tables } else { tables + &sections }
}

/// Formats the table of one file, followed by the commands that replay its failures.
fn markdown_section(file: &CheckedFile) -> String {
    let extent = if file.seeds == 0 { String::new() } else { format!(" ({} seeds)", seeds(file)) };
    let mut text = format!("\n### {}{extent}\n\n", escape::markdown(&file_heading(file)));
    text += "| | expectation | observed | worst seed |\n|---|---|---|---|\n";
    let (listed, counted) = listed_cases(file);
    // The table of comparisons has those that held.
    let is_in_table = |checked: &&CheckedCase| checked.seeds.is_some() && checked.case.standing == VerdictStatus::Held;
    for checked_case in listed.into_iter().filter(|checked| !is_in_table(checked)) {
        let seed = checked_case.failure.as_ref().map_or_else(String::new, |failure| failure.seed.to_string());
        let culprit = culprit(file, checked_case).map_or_else(String::new, |culprit| format!("; {culprit}"));
        let observed = escape::markdown(&(shorten(&checked_case.case.observed) + &culprit));
        let expectation = escape::markdown_code(&checked_case.case.text);
        text += &format!("| {} | {expectation} | {observed} | {seed} |\n", status_word(checked_case.case.standing));
    }
    text.extend(counted.map(|checks| format!("| PASS | {checks} | | |\n")));
    for NotApplied { text: claim, reason, .. } in &file.not_applied {
        text += &format!("| SKIP | {} | not applied: {} | |\n", escape::markdown_code(claim), escape::markdown(reason));
    }
    text.extend(file.notes().iter().map(|note| format!("| NOTE | | {} | |\n", escape::markdown(note))));
    for lines in file.cases.iter().map(explanation_lines).filter(|lines| !lines.is_empty()) {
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
            "estimate": checked_case.estimate.as_ref().map(Estimate::to_json),
            "missed": checked_case.missed,
            "line": checked_case.line,
            "worst": checked_case.failure.as_ref().map(|failure| json!({
                "seed": failure.seed,
                "digest": failure.digest,
                "replay": failure.replay,
                "shrink": failure.shrink,
                "cause": failure.cause,
            })),
        })
    };
    let file = |file: &CheckedFile| {
        let mut entry = json!({
                   "file": file.file.to_text(),
                   "vary": file.settings,
                   "difference": file.difference,
                   "not_compared": file.remarks,
        "warnings": file.warnings,
                   "variant": file.variant,
                   "verdict": file.verdict.name(),
                   "caveats": file.caveats.to_json(),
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
        "experiments": overviews(checked).map(Overview::to_json).collect::<Value>(),
    }))
}
