//! Tests that names and summaries from user files are escaped in all output, so that terminals, CI runners, spreadsheets and
//! Markdown renderers show them as plain text.

use crate::common::{Output, TestFolder, capture};
use serde_json::Value;

/// Combines a spreadsheet formula, GitHub Actions workflow commands, markup, 7-bit and 8-bit escape sequences, and a
/// right-to-left override.
const HOSTILE: &str =
    "=1+1\n::error::one\r\n  ::error::two | <b>bold</b> `code` ##[error]three \u{1b}[31mred\u{9b}32m \u{202e}txt.exe";

/// A short form of [`HOSTILE`], because row and column names are limited to 40 characters.
const HOSTILE_NAME: &str = "=1+1\n::error::one | <b>two</b>\u{1b}[31m\u{202e}";

impl TestFolder {
    /// A folder with a scenario and a table that contain hostile text.
    fn hostile() -> TestFolder {
        let [text, name] = [HOSTILE, HOSTILE_NAME].map(|text| Value::from(text).to_string());
        TestFolder::with_hostile_texts(&text, &name)
    }

    /// Runs a command that may fail only on an expectation. Asserts that both output streams are harmless, and returns standard
    /// output.
    fn run_and_check_escaping(&self, args: &[&str]) -> String {
        let Output { status, stdout, stderr } = self.run(args);
        assert!(status <= 1, "{args:?}: {stderr}");
        assert_harmless(&format!("{args:?}"), &stdout);
        assert_harmless(&format!("{args:?}"), &stderr);
        stdout
    }

    /// Like `run_and_check_escaping`, with `--format json`. Parses the output.
    fn escaped_json(&self, args: &[&str]) -> Value {
        serde_json::from_str(&self.run_and_check_escaping(&[args, &["--format", "json"]].concat())).unwrap()
    }
}

/// Asserts that neither a terminal nor GitHub Actions would interpret the text.
#[track_caller]
fn assert_harmless(description: &str, text: &str) {
    let is_interpreted = |character: char| (character.is_control() && character != '\n') || character == '\u{202e}';
    assert!(!text.contains(is_interpreted), "{description}: {text:?}");
    assert!(!text.contains("##["), "{description}: {text}");
    assert!(!text.lines().any(|line| line.trim_start().starts_with("::")), "{description}: {text}");
}

/// Asserts that HTML is escaped, and that each row of a table has as many cells as its header.
#[track_caller]
fn assert_plain_markdown(text: &str) {
    assert_harmless("Markdown", text);
    assert!(!text.replace("\\<", "").contains("<b>"), "{text}");
    let separator_count = |line: &str| line.replace("\\|", "").matches('|').count();
    let mut header_width = None;
    for line in text.lines() {
        if line.starts_with('|') {
            assert_eq!(separator_count(line), *header_width.get_or_insert(separator_count(line)), "{line}");
        } else {
            header_width = None;
        }
    }
}

#[test]
fn text_of_scenarios_is_escaped_in_every_format() {
    let folder = TestFolder::hostile();
    for args in [&["run", "hostile.toml"][..], &["run", "hostile.toml", "--seeds", "3"], &["check", "hostile.toml"]] {
        let text = folder.run_and_check_escaping(args);
        assert!(text.contains("messages.total <="), "{text}");
        let document = folder.escaped_json(args).to_string();
        assert!(document.contains(&Value::from(HOSTILE).to_string()), "{args:?}: JSON must preserve the name exactly");
    }
    let text = folder.run_and_check_escaping(&["run", "hostile.toml", "--full"]);
    assert!(text.contains(r"\u{1b}[31mred\u{9b}32m \u{202e}txt.exe"), "{text}");
    folder.run_and_check_escaping(&["validate", "hostile.toml"]);
    for format in ["toml", "json"] {
        let shown = folder.run_and_check_escaping(&["show", "hostile.toml", "--format", format]);
        folder.write("shown", &shown);
        assert_eq!(folder.run_and_check_escaping(&["show", "shown", "--format", format]), shown);
        let document = folder.escaped_json(&["show", "shown"]);
        assert_eq!((document["summary"].as_str(), document["expect"].get(HOSTILE).is_some()), (Some(HOSTILE), true));
    }
}

#[test]
#[cfg(unix)]
fn text_of_scenarios_is_escaped_by_shrink_and_why() {
    use crate::common::{effort, sample};
    let folder = TestFolder::hostile();
    let (file, out) = ("in\n\u{1b}[31m.toml", "out\n\u{1b}[31m.toml");
    folder.write(file, folder.read("hostile.toml"));
    folder.run_and_check_escaping(&["shrink", file, "--runs", effort("3", "20"), "--out", out]);
    assert_harmless("the scenario", &folder.read(out));
    folder.write("printed.toml", folder.run_and_check_escaping(&["shrink", file, "--runs", effort("3", "20")]));
    for shrunk in sample(1, [out, "printed.toml"]) {
        folder.run_and_check_escaping(&["why", shrunk, "--seeds", "1"]);
        assert_eq!(folder.escaped_json(&["why", shrunk, "--seeds", "1"])["property"], HOSTILE);
    }
}

#[test]
fn text_of_scenarios_is_escaped_in_ci_files() {
    let folder = TestFolder::hostile();
    folder.run_and_check_escaping(&["check", "hostile.toml", "--junit", "junit.xml", "--summary", "summary.md"]);
    assert_harmless("JUnit", &folder.read("junit.xml"));
    assert_plain_markdown(&folder.read("summary.md"));
    let job = capture(folder.command(&["check", "hostile.toml"]).env("GITHUB_STEP_SUMMARY", "job.md"));
    assert_plain_markdown(&folder.read("job.md"));
    let annotations: Vec<&str> = job.stderr.lines().collect();
    assert!(annotations.len() == 1 && annotations[0].starts_with("::error file=hostile.toml,line="), "{}", job.stderr);
    assert_harmless("the annotation", annotations[0].trim_start_matches(':'));
    folder.run_and_check_escaping(&["sweep", "hostile.toml", "--vary", "nodes=3,4", "--seeds", "2", "--out", "sweep"]);
    assert_harmless("summary.csv", &folder.read("sweep/summary.csv"));
    assert_plain_markdown(&folder.read("sweep/summary.md"));
}

#[test]
fn text_of_tables_is_escaped_in_every_format() {
    let folder = TestFolder::hostile();
    folder.run_and_check_escaping(&["table", "table.toml"]);
    assert_plain_markdown(&folder.run_and_check_escaping(&["table", "table.toml", "--format", "md"]));
    let csv = folder.run_and_check_escaping(&["table", "table.toml", "--format", "csv"]);
    let lines: Vec<&str> = csv.lines().collect();
    assert!(lines.len() == 2 && lines[1].starts_with("table,'=1+1 ::error::one | <b>two</b>"), "{csv}");
    assert!(!csv.contains(",="), "{csv}");
    let document = folder.escaped_json(&["table", "table.toml"]);
    assert_eq!((document["summary"].as_str(), document["rows"][0]["name"].as_str()), (Some(HOSTILE), Some(HOSTILE_NAME)));
}
