//! Runs every command of the lessons in `docs/course/` in an empty folder, and compares the exit status, the quoted report and
//! the picture. `QUORATE_BLESS=1 cargo test -p quorate --test cli course::` rewrites reports and pictures. It never changes a verdict,
//! because the text of a lesson depends on it: to quote a new report, write a `text` block with only `HELD` or `FAILED`.

use crate::common::{self, TestFolder, covers_all_golden_files, file_names};
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

/// The only lesson that runs at the small size.
const CHEAP_LESSON: &str = "4-clocks.md";
const STEPS: [&str; 4] = ["Predict", "Run", "Change", "Explain"];
/// The start of a collapsed section, which may precede a report or picture to hide the answer to a question.
const COLLAPSED_SECTION: &str = "\n<details>\n<summary>Answer</summary>\n";

fn course_folder() -> PathBuf {
    common::root().join("docs/course")
}

/// The file name and the text of each lesson.
fn lessons() -> Vec<(String, String)> {
    let names = file_names(&course_folder()).into_iter().filter(|name| name.starts_with(|first: char| first.is_ascii_digit()));
    let lessons: Vec<_> = names.map(|name| (name.clone(), fs::read_to_string(course_folder().join(name)).unwrap())).collect();
    assert!(!lessons.is_empty(), "docs/course has no lesson");
    lessons
}

/// Removes the suggestions of further commands from the end of a report. The lessons do not quote them.
fn without_suggestions(report: &str) -> &str {
    let start = ["\n  Replay ", "\n  Details ", "\n  Diagram "].iter().filter_map(|label| report.find(label)).min();
    &report[..start.unwrap_or(report.len())]
}

/// Runs a command whose report is quoted at the start of `following`, and returns `following` with the actual report.
fn check_report(args: &[&str], following: &str) -> String {
    let block = following.strip_prefix("\n```text\n").and_then(|rest| rest.split_once("```\n"));
    let (quoted, rest) = block.unwrap_or_else(|| panic!("{args:?}: a text block must follow the command"));
    let status = match (args[0], quoted.split_whitespace().next()) {
        ("explore", _) => i32::from(!quoted.contains("no violation")),
        ("why", _) | (_, Some("HELD")) => 0,
        (_, Some("FAILED")) => 1,
        (_, other) => panic!("{args:?}: the quoted report starts with {other:?}, not with HELD or FAILED"),
    };
    let output = TestFolder::new().run(args);
    common::check(&output, status, &[]);
    format!("\n```text\n{}```\n{rest}", without_suggestions(&output.stdout))
}

/// Runs a command whose picture is shown at the start of `following`.
fn check_picture(args: &[&str], file: &str, following: &str) {
    let image = following.trim_start().lines().next().unwrap_or_default();
    assert!(image.ends_with(&format!("](pictures/{file})")), "{args:?}: the picture must follow the command");
    let folder = TestFolder::new();
    common::check(&folder.run(args), 0, &[]);
    common::assert_golden(&course_folder().join("pictures").join(file), &folder.read(file));
}

#[test]
fn lessons_show_the_actual_reports_and_pictures() {
    let mut pictures = BTreeSet::new();
    for (name, text) in lessons().into_iter().filter(|(name, _)| covers_all_golden_files() || name == CHEAP_LESSON) {
        let mut parts = text.split("```sh\n");
        let mut actual = parts.next().unwrap().to_string();
        for part in parts {
            let (command, following) = part.split_once("\n```\n").unwrap_or_else(|| panic!("{name}: a block is not closed"));
            // Without special characters, every shell splits the command as this test does.
            let is_plain = command.chars().all(|character| character.is_ascii_alphanumeric() || " -./=".contains(character));
            assert!(is_plain, "{name}: {command:?} must be one line that needs no quotes");
            let words: Vec<&str> = command.split(' ').collect();
            let (section_start, following) =
                following.strip_prefix(COLLAPSED_SECTION).map_or(("", following), |rest| (COLLAPSED_SECTION, rest));
            let following = match words[..] {
                ["quorate", "run" | "explore" | "why", ..] => check_report(&words[1..], following),
                ["quorate", "trace", .., "--out", file] => {
                    assert!(pictures.insert(file.to_string()), "{name}: two commands write {file}");
                    check_picture(&words[1..], file, following);
                    following.to_string()
                }
                _ => panic!("{name}: {command:?} is not `quorate run`, `explore`, `why` or `trace ... --out FILE`"),
            };
            actual += &format!("```sh\n{command}\n```\n{section_start}{following}");
        }
        common::assert_golden(&course_folder().join(name), &actual);
    }
    assert!(!pictures.is_empty(), "{CHEAP_LESSON} is missing, or has no picture");
    if covers_all_golden_files() {
        assert_eq!(
            file_names(&course_folder().join("pictures")),
            Vec::from_iter(pictures),
            "every picture must come from a command"
        );
    }
}

#[test]
fn every_experiment_has_the_four_steps() {
    for (name, text) in lessons() {
        let headings: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("## ")).collect();
        assert!(!headings.is_empty(), "{name} has no experiment");
        for experiment in headings.chunks(STEPS.len()) {
            let title = experiment[0].split_once(": ").map_or("TITLE", |(_, title)| title);
            assert_eq!(experiment, STEPS.map(|step| format!("{step}: {title}")), "{name}");
        }
    }
}
