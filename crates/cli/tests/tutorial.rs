//! Follows the tutorial, the how-to guides and the concepts as a reader would, each page in an empty folder.
//!
//! | block | meaning |
//! |---|---|
//! | `toml` that starts with `# NAME` | a file to save |
//! | `jsonl` | the file `history.jsonl` |
//! | `diff` | a path, a line of that file, and its replacement |
//! | `console` | commands after `$`, each with excerpts of its output between lines of `…` |
//!
//! Other blocks are not run. `QUORATE_BLESS` changes no page, because the text around an output depends on it.

use crate::common::{self, TestFolder, collapse_whitespace, file_names, is_thorough, root, sample};
use crate::golden::quoted_words;
use regex_lite::Regex;

/// Runs the command in the first line of `transcript`, and looks for the excerpts in the further lines.
fn check_command(folder: &TestFolder, page: &str, transcript: &str) {
    let (line, quoted) = transcript.split_once('\n').unwrap();
    let (command, status) = line.split_once("# exit status ").unwrap_or((line, "0"));
    let output = common::capture(folder.command(&quoted_words(command)).envs(common::variables(&["PATH", "QUORATE_PYTHON"])));
    let context = format!("{page}: quorate {command}\n{}{}", output.stdout, output.stderr);
    assert_eq!(output.status, status.parse::<i32>().unwrap(), "{context}");
    let printed = collapse_whitespace(&output.stdout);
    for excerpt in quoted.split("…\n") {
        assert!(printed.contains(&collapse_whitespace(excerpt)), "{context}\nlacks this excerpt:\n{excerpt}");
    }
}

fn apply_diff(folder: &TestFolder, diff: &str) {
    let parts = Regex::new(r"^--- (.+)\n-(.+)\n\+(.+)\n$").unwrap().captures(diff).expect("a diff of one line");
    let text = folder.read(&parts[1]);
    assert_eq!(text.matches(&parts[2]).count(), 1, "{diff}");
    folder.write(&parts[1], text.replace(&parts[2], &parts[3]));
}

/// `page` is relative to `docs/`. Runs at most `commands_max` commands, and returns their number.
fn follow(page: &str, commands_max: usize) -> usize {
    let text = std::fs::read_to_string(root().join("docs").join(page)).unwrap();
    let code_block = Regex::new(r"(?s)```(\w*)\n(.*?)```").unwrap();
    let (folder, mut command_count) = (TestFolder::new(), 0);
    for block in code_block.captures_iter(&text) {
        let (language, content) = (&block[1], &block[2]);
        let file_name = content.lines().next().and_then(|line| line.strip_prefix("# "));
        match (language, file_name) {
            ("toml", Some(name)) => folder.write(name, content),
            ("jsonl", _) => folder.write("history.jsonl", content),
            ("diff", _) => apply_diff(&folder, content),
            ("console", _) => {
                for transcript in content.split("$ quorate ").skip(1) {
                    check_command(&folder, page, transcript);
                    command_count += 1;
                    if command_count == commands_max {
                        return command_count;
                    }
                }
            }
            _ => {}
        }
    }
    command_count
}

#[test]
fn the_tutorial_shows_the_actual_output() {
    let commands_max = if is_thorough() { usize::MAX } else { 2 };
    assert!(follow("tutorial.md", commands_max) >= 2, "the tutorial has too few commands");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_guides_and_concepts_show_the_actual_output() {
    let mut pages: Vec<String> = Vec::new();
    for part in ["concepts", "how-to"] {
        pages.extend(file_names(&root().join("docs").join(part)).iter().map(|name| format!("{part}/{name}")));
    }
    for page in sample(2, pages) {
        follow(&page, usize::MAX);
    }
}
