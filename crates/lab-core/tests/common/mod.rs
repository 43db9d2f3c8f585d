//! Example scenarios, parsing helpers and golden-file assertions that the tests share.

#![allow(dead_code, reason = "each test file uses only some of the helpers")]

use proptest::prelude::ProptestConfig;
use proptest::test_runner::RngSeed;
use quorate_effort::effort;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Errors, Files, Origin, Override, PathBase, RequiredFile, Source, required_files};
use std::path::{Path, PathBuf};

/// A typical scenario.
pub(crate) const TYPICAL: &str = include_str!("../data/design.toml");

/// A scenario that uses most keys of the format.
pub(crate) const EVERYTHING: &str = include_str!("../data/everything.toml");

/// A scenario that uses every network, host and clock key.
pub(crate) const WORLD: &str = include_str!("../data/world.toml");

/// A scenario with every kind of fault except disk faults.
pub(crate) const FAULTS: &str = include_str!("../data/faults.toml");

/// A scenario with every kind of disk fault.
pub(crate) const DISK_FAULTS: &str = include_str!("../data/disk-faults.toml");

/// A scenario with every pattern of the nemesis (the random fault injector).
pub(crate) const NEMESIS: &str = include_str!("../data/nemesis.toml");

/// Configures a property test to run the given percentage of the total case budget, which `QUORATE_MUTATIONS` overrides.
pub(crate) fn case_budget_percent(percent: u32) -> ProptestConfig {
    let total_cases = std::env::var_os("QUORATE_MUTATIONS").and_then(|value| value.to_str()?.parse::<u32>().ok());
    let cases = total_cases.unwrap_or(effort(100, 12_000)) / 100 * percent;
    ProptestConfig { cases, failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() }
}

/// Parses a scenario. `flags` are `KEY=VALUE` overrides, as for `--set`. Errors are rendered as plain text.
pub(crate) fn parse_scenario(text: impl AsRef<[u8]>, flags: &[&str]) -> Result<Plan, String> {
    parse_with_files(text, flags, &Files::default())
}

/// Like [`parse_scenario`], for a scenario that includes `files`. Also asserts that every error has a valid span.
pub(crate) fn parse_with_files(text: impl AsRef<[u8]>, flags: &[&str], files: &Files) -> Result<Plan, String> {
    let overrides: Vec<_> = flags.iter().map(|flag| Override::parse(flag).expect("an override has the form KEY=VALUE")).collect();
    let source = Source { name: "x.toml".to_string(), bytes: text.as_ref() };
    parse(&source, &overrides, files).map_err(|errors| {
        for problem in &errors.problems {
            let (_, bytes) = files.source_of(&problem.origin, &source);
            assert!(
                problem.span.is_none() || !matches!(problem.origin, Origin::Flag(_)),
                "an error in an override must not have a span: {problem}"
            );
            let span = problem.span.clone().unwrap_or(0..0);
            assert!(span.start <= span.end && span.end <= bytes.len(), "{span:?} is outside the file: {problem}");
            if let Ok(text) = std::str::from_utf8(bytes) {
                assert!(text.get(span.clone()).is_some(), "{span:?} splits a character: {problem}");
            }
        }
        errors.plain(&source, files)
    })
}

/// Parses a scenario, and panics if it is invalid.
pub(crate) fn parse_valid(text: impl AsRef<[u8]>) -> Plan {
    parse_scenario(text, &[]).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Asserts that the plan round-trips: serialising it as JSON or TOML and parsing the result gives an equal plan.
pub(crate) fn assert_round_trips(plan: &Plan) {
    let scenario = plan.to_json();
    let table: toml::Table = serde_json::from_value(scenario.clone()).unwrap();
    for text in [scenario.to_string(), toml::to_string(&table).unwrap()] {
        assert_eq!(parse_scenario(&text, &[]).as_ref(), Ok(plan), "the plan does not round-trip: {text}");
    }
}

/// An error case, as `Case(original, invalid)`. `original` must occur exactly once in the example, and `invalid` replaces it.
pub(crate) struct Case(pub(crate) &'static str, pub(crate) &'static str);

/// Applies each case to `example`, and compares the errors with the golden file `tests/data/errors/NAME.txt`.
pub(crate) fn check_error_cases(name: &str, example: &str, cases: &[Case]) {
    let results = cases.iter().map(|Case(original, invalid)| {
        assert_eq!(example.matches(original).count(), 1, "the example must contain {original:?} exactly once");
        (invalid.to_string(), parse_scenario(example.replace(original, invalid), &[]))
    });
    check_errors(name, results);
}

/// Asserts that every labelled result is an error, and compares the errors with the golden file `tests/data/errors/NAME.txt`.
/// Truncates long lines, because some messages list every protocol or metric.
pub(crate) fn check_errors<T>(name: &str, results: impl IntoIterator<Item = (String, Result<T, String>)>) {
    let mut text = String::new();
    for (label, result) in results {
        let errors = result.err().unwrap_or_else(|| panic!("{name}: {label:?} was accepted, but should be an error"));
        if !text.is_empty() {
            text.push('\n');
        }
        for line in format!("== {label:?}\n{}\n", errors.trim_end()).lines() {
            let ellipsis = if line.chars().count() > 300 { "…" } else { "" };
            text += &format!("{}{ellipsis}\n", line.chars().take(300).collect::<String>());
        }
    }
    check_golden(&format!("errors/{name}.txt"), &text);
}

/// Compares a text with a golden file in `tests/data`. To update the files, run
/// `QUORATE_BLESS=1 cargo test -p quorate-lab-core --test lab`, and read the diff.
pub(crate) fn check_golden(path: &str, text: &str) {
    let path = format!("{}/tests/data/{path}", env!("CARGO_MANIFEST_DIR"));
    if std::env::var_os("QUORATE_BLESS").is_some_and(|value| value == "1") {
        std::fs::write(&path, text).unwrap();
    }
    let golden = std::fs::read_to_string(&path).unwrap();
    assert!(text == golden, "the output differs from {path}. Actual output:\n{text}");
}

/// Returns a file set with one file, whose `path` is relative to the scenario.
pub(crate) fn single_file(path: &str, content: impl Into<Vec<u8>>) -> Files {
    let mut files = Files::default();
    let file = RequiredFile { path: path.to_string(), base: PathBase::Scenario };
    files.add(file, format!("dir/{path}"), Ok(content.into()));
    files
}

/// Reads from `folder` the files that the scenario in `bytes` includes.
pub(crate) fn read_included_files(bytes: &[u8], folder: &Path) -> Files {
    let mut files = Files::default();
    for file in required_files(&Source { name: "x.toml".to_string(), bytes }, &[]).unwrap() {
        let path = folder.join(&file.path);
        let content = std::fs::read(&path).map_err(|error| error.to_string());
        files.add(file, path.display().to_string(), content);
    }
    files
}

/// Parses a scenario file with the files that it includes, and panics if it is invalid.
pub(crate) fn load_plan(path: &Path, flags: &[&str]) -> Plan {
    let text = std::fs::read(path).unwrap();
    let files = read_included_files(&text, path.parent().unwrap());
    parse_with_files(&text, flags, &files).unwrap_or_else(|errors| panic!("{}: {errors}", path.display()))
}

/// Loads `scenarios/NAME` with the given variant of its protocol.
pub(crate) fn load_variant(name: &str, variant: &str) -> Plan {
    load_plan(&scenarios_folder().join(name), &[&format!("variant={variant}")])
}

/// Returns the path of the repository's `scenarios/` folder.
pub(crate) fn scenarios_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios")
}

/// Lists the scenario files in a folder, recursively.
pub(crate) fn scenario_paths(folder: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        // The TOML files in `tables/` and `classic/` are not single scenarios.
        if path.is_dir() && !path.ends_with("tables") && !path.ends_with("classic") {
            paths.extend(scenario_paths(&path));
        } else if path.extension().is_some_and(|extension| extension == "toml") {
            paths.push(path);
        }
    }
    // A sample must not depend on the order of the file system.
    paths.sort();
    paths
}

/// Parses a scenario of a built-in protocol.
pub(crate) fn parse(source: &Source<'_>, overrides: &[Override], files: &Files) -> Result<Plan, Errors> {
    parse_with(&quorate_protocols::registry::builtin(), source, overrides, files)
}
