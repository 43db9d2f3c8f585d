//! Golden tests of error messages. Each invalid scenario in `tests/wrong/` must be rejected at the position given in its first
//! line. `tests/wrong-tables/` holds invalid tables. `QUORATE_BLESS=1 cargo test -p quorate --test cli -- --include-ignored wrong_files::` updates the
//! expected messages.

use crate::common::{assert_golden, capture, file_names, is_thorough, quorate, root, sample};
use quorate_testkit::golden::is_blessing;
use std::path::{Path, PathBuf};

fn invalid_scenarios_folder() -> PathBuf {
    root().join("crates/cli/tests/wrong")
}

/// The expected error positions in JSON files, which cannot state them in a comment.
const JSON_POSITIONS: [(&str, &str); 4] =
    [("json-comma.json", "6:31"), ("json-twice.json", "7:3"), ("json-unknown-key.json", "7:3"), ("json-value.json", "7:24")];

/// Lists the TOML and JSON files of a folder, sorted by name. Skips the data files that they include.
fn invalid_files(folder: &Path) -> Vec<String> {
    file_names(folder).into_iter().filter(|name| name.ends_with(".toml") || name.ends_with(".json")).collect()
}

/// Windows has the same code for a missing file, but other words.
fn with_posix_errors(messages: &str) -> String {
    let not_found = std::io::Error::from_raw_os_error(2).to_string();
    messages.replace(&not_found, "No such file or directory (os error 2)")
}

/// Compares what `reject` prints for each file with the folder's `golden.txt`. The small size compares a sample of its entries.
fn assert_golden_messages(folder: &Path, files: &[String], reject: impl Fn(&String) -> String) {
    let entry = |file: &String| format!("== {file}\n{}\n", with_posix_errors(&reject(file)));
    let path = folder.join("golden.txt");
    if is_thorough() || is_blessing() {
        return assert_golden(&path, &files.iter().map(entry).collect::<String>());
    }
    let golden = std::fs::read_to_string(path).unwrap() + "== ";
    for entry in sample(files.len() / 8, files).into_iter().map(entry) {
        assert!(golden.contains(&format!("{entry}== ")), "golden.txt differs; if that is intended, use QUORATE_BLESS=1\n{entry}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn invalid_scenarios_are_rejected_with_the_golden_messages() {
    let files = invalid_files(&invalid_scenarios_folder());
    assert!(files.len() >= 60, "only {} invalid scenarios", files.len());
    assert_golden_messages(&invalid_scenarios_folder(), &files, |file| {
        let output = capture(quorate(&["validate", file]).current_dir(invalid_scenarios_folder()));
        assert_eq!((output.status, output.stdout.as_str()), (2, ""), "{file}: {}", output.stderr);
        // `# 3:5` is a position in the file itself, and `# other.csv:3:5` is a position in an included file.
        let text = std::fs::read_to_string(invalid_scenarios_folder().join(file)).unwrap();
        let position = match text.lines().next().and_then(|line| line.strip_prefix("# ")) {
            Some(position) if position.contains('.') => position.to_string(),
            Some(position) => format!("{file}:{position}"),
            None => {
                let known = JSON_POSITIONS.iter().find(|(name, _)| name == file);
                format!("{file}:{}", known.expect("the position of the JSON file in JSON_POSITIONS").1)
            }
        };
        assert!(output.stderr.starts_with(&format!("{position}: error: ")), "{position}:\n{}", output.stderr);
        output.stderr
    });
}

/// Invalid tables whose error has no line, because it concerns the whole file or another file.
const ERRORS_WITHOUT_LINE: [&str; 4] = ["empty", "rows-missing", "scenario-itself", "source-missing"];

/// The scenarios that the tables refer to are in a subfolder, so they are not mistaken for tables.
#[test]
fn invalid_tables_are_rejected_with_the_golden_messages() {
    let folder = root().join("crates/cli/tests/wrong-tables");
    let files = invalid_files(&folder);
    assert!(files.len() >= 40, "only {} invalid tables", files.len());
    assert_golden_messages(&folder, &files, |file| {
        let output = capture(quorate(&["table", file]).current_dir(&folder));
        assert_eq!((output.status, output.stdout.as_str()), (2, ""), "{file}: {}", output.stderr);
        let line = output.stderr.split(':').nth(1).and_then(|line| line.parse::<u32>().ok());
        let has_line = !ERRORS_WITHOUT_LINE.iter().any(|name| *file == format!("{name}.toml"));
        assert_eq!(line.is_some(), has_line, "{file}: {}", output.stderr);
        output.stderr
    });
}
