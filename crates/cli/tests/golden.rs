//! Golden tests of the README, the schema files, and the digests of the scenarios that belong to no family.
//! `QUORATE_BLESS=1 cargo test -p quorate --test cli -- --include-ignored golden::` updates the files. Say in the commit message why digests changed.

use crate::common::{self, TestFolder, covers_all_golden_files};
use regex_lite::Regex;
use std::fmt::Write as _;
use std::path::Path;

#[test]
#[ignore = "slow unless the command is optimised"]
fn digests_of_the_scenarios_of_costs_are_unchanged() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden-digests.txt");
    let mut digests = String::new();
    for name in common::scenarios().into_iter().filter(|name| name.starts_with("costs/")) {
        let report = common::json(&["run", &common::scenario(&name), "--format", "json"]);
        assert_eq!(report["verdict"], "held", "{name}: {}", report["expectations"]);
        writeln!(digests, "{name} {}", report["digest"].as_str().unwrap()).unwrap();
    }
    common::assert_golden(&golden, &digests);
}

/// Splits a command line into its arguments. A part between single quotes is one argument.
pub(crate) fn quoted_words(line: &str) -> Vec<&str> {
    let parts = line.split('\'').enumerate();
    parts.flat_map(|(index, part)| if index % 2 == 1 { vec![part] } else { common::words(part) }).collect()
}

/// Runs a command of the README, which must succeed, and returns its standard output.
fn run_readme_command(folder: &TestFolder, line: &str) -> String {
    let words = quoted_words(line);
    let output = match words.as_slice() {
        // That command runs this test.
        ["cargo", "test", "--workspace"] => return String::new(),
        ["cargo", "run", "--", arguments @ ..] => common::run(arguments),
        // The run needs etcd, so it is left to `scripts/check-servers`.
        ["quorate", "run", "my-etcd/scenario.toml", ..] => folder.run(&["validate", "my-etcd/scenario.toml", "--allow-programs"]),
        // A protocol in Python needs an interpreter.
        ["quorate", arguments @ ..] => {
            common::capture(folder.command(arguments).envs(common::variables(&["PATH", "QUORATE_PYTHON"])))
        }
        _ => panic!("the test cannot run this command of the README: {line}"),
    };
    common::check(&output, 0, &[]);
    output.stdout
}

/// The lines of a command's output that a `console` block of the README shows.
fn excerpt(command: &str, output: &str) -> String {
    let pattern = match common::words(command)[1] {
        "run" => r"(?m)^.*verdict\n(?:.+\n)*",
        "table" => r"(?m)^.*closed\n(?:.+\n)*",
        "check" => r".*p99\(convergence\.time\).*\n",
        _ => return output.to_string(),
    };
    let found = Regex::new(pattern).unwrap().find(output);
    found.unwrap_or_else(|| panic!("{command} prints no {pattern}:\n{output}")).as_str().to_string()
}

/// Replaces the number that precedes `noun` in a text.
fn with_count(text: &str, noun: &str, count: usize) -> String {
    let phrase = Regex::new(&format!(r"\d+ {noun}")).unwrap();
    let found = phrase.find(text).unwrap_or_else(|| panic!("the README does not count the {noun}"));
    text.replace(found.as_str(), &format!("{count} {noun}"))
}

/// An `sh` block has commands, and a `toml` block is the file that its first line names. A `console` block has one command,
/// followed by an excerpt of its output.
#[test]
#[ignore = "slow unless the command is optimised"]
fn the_readme_shows_the_actual_output() {
    let (folder, path) = (TestFolder::new(), common::root().join("README.md"));
    let readme = std::fs::read_to_string(&path).unwrap();
    let code_block = Regex::new(r"(?s)```(\w*)\n(.*?)```").unwrap();
    let mut updated = readme.clone();
    for block in code_block.captures_iter(&readme) {
        let (language, content) = (&block[1], &block[2]);
        let actual = match language {
            "sh" => {
                for line in content.lines() {
                    run_readme_command(&folder, line);
                }
                continue;
            }
            "toml" => {
                let name = content.lines().next().and_then(|line| line.strip_prefix("# ")).expect("a file name after #");
                folder.write(name, content);
                continue;
            }
            "console" => {
                let command = content.lines().next().and_then(|line| line.strip_prefix("$ ")).expect("a command after $");
                format!("$ {command}\n{}", excerpt(command, &run_readme_command(&folder, command)))
            }
            _ => panic!("the test cannot check a block of the kind {language:?} in the README"),
        };
        updated = updated.replace(&block[0], &format!("```{language}\n{actual}```"));
        // The small size ends with the comparison of protocols.
        if !covers_all_golden_files() && content.starts_with("$ quorate run") {
            break;
        }
    }
    let protocols = quorate_protocols::PROTOCOLS;
    let mistake_count: usize = protocols.iter().map(|protocol| protocol.variants.len()).sum();
    updated = with_count(&updated, "built-in protocols", protocols.len());
    updated = with_count(&updated, "planted mistakes", mistake_count);
    common::assert_golden(&path, &updated);

    let (pictures, first_scenario) = (common::root().join("docs/pictures"), "scenarios/course/booking.toml");
    common::assert_contains(&readme, &[&format!("cargo run -- run {first_scenario}\n")]);
    common::assert_golden(&pictures.join("booking.svg"), &common::run(&["trace", first_scenario]).stdout);
    if covers_all_golden_files() {
        common::assert_golden(&pictures.join("gossip.svg"), &folder.read("gossip.svg"));
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn schema_files_are_up_to_date() {
    for (kind, file) in [("scenario", "scenarios/scenario.schema.json"), ("table", "scenarios/tables/table.schema.json")] {
        common::assert_golden(&common::root().join(file), &common::run(&["schema", kind]).stdout);
    }
}

/// Every scenario file is listed exactly once, under a protocol that the file runs. The scenarios in `costs/` belong to no
/// protocol: tables run every protocol on them.
#[test]
fn the_registry_lists_all_scenarios() {
    let mut listed: Vec<String> = Vec::new();
    for protocol in common::simulated_protocols() {
        let name = protocol["name"].as_str().unwrap();
        let scenarios = protocol["scenarios"].as_array().unwrap();
        assert!(!scenarios.is_empty(), "{name} has no scenario");
        for scenario in scenarios {
            let file = scenario.as_str().unwrap();
            let text = std::fs::read_to_string(common::scenario(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
            let declarations = [
                format!("[protocol.{name}]"),
                format!("[protocol.{name}."),
                format!("[protocol]\nuse = \"{name}\""),
                format!("protocol = \"{name}\""),
            ];
            assert!(declarations.iter().any(|declaration| text.contains(declaration)), "{file} does not run {name}");
            listed.push(file.to_string());
        }
    }
    listed.sort();
    let mut on_disk = common::scenarios();
    on_disk.retain(|file| !file.starts_with("costs/"));
    assert_eq!(listed, on_disk);
}
