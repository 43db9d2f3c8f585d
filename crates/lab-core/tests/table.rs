//! Tests that parsing and planning a table file returns a table or errors with valid positions, and never panics. A table file
//! compares published values with measurements, and each of its cells runs a scenario.

use crate::common::{parse, scenarios_folder};
use quorate_effort::{effort, sample};
use quorate_lab_core::table::{self, ScenarioFile, TableScenarios};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Errors, Files, Override, Problem, Source};

const SCENARIO: &str = "schema = 1\nname = \"small\"\nduration = \"5s\"\nnodes = 4\n\n[parameters]\nf = 1\n\n\
    [protocol.gossip]\nfanout = \"f\"\n\n[workload.updates]\nat = \"1s\"\nfrom = 0\n";

/// A table with every key of the format.
const EVERYTHING: &str = r#"
schema = 1
name = "everything"
summary = "Every key."
source = "Nobody, Nothing, 1900, table 3"
claimed = "published"
note = "A note."
scenario = "small.toml"
seeds = 2
set = { "network.loss" = 0.1, "network.latency" = { uniform = ["1ms", "2ms"] } }

[where]
n = "nodes - 1"
twice = "2*n"

[[columns]]
name = "one"
scenario = "small.toml"
seeds = 3

[[columns]]
name = "two"
set = { "parameters.f" = 2, nodes = 6 }

[[rows]]
name = "messages"
measure = "max(messages.total / (nodes - 1))"
claimed = [3, "10%"]
closed = "twice + fanout"
tolerance = ["exact", 0.2]
note = "Of a row."

[[rows]]
name = "time"
measure = "convergence.time"
claimed = ["430ms", ""]
basis = "simulation"
closed = ["", "3*interval"]
tolerance = ["3 sigma", "10ms"]
seeds = 1
scenario = "small.toml"
set = { "network.loss" = 0.2 }

[[rows]]
name = "later"
measure = "rate(views.split == 0)"
set = { protocol = "viewstamped" }
"#;

/// A museum (a table of published bugs) with every key of the format.
const MUSEUM: &str = r#"
schema = 1
name = "museum"
summary = "Every key."
source = "Nobody, Nothing, 1900"
note = "A note."
seeds = 2
set = { "network.loss" = 0.1 }

[[bugs]]
name = "clocks"
source = "Nobody, Nothing, 1900, page 1"
scenario = "small.toml"
set = { variant = "wall-clock" }
faults = 3
"#;

/// Parses [`SCENARIO`], which every cell runs, with a cell's overrides.
fn parse_cell_scenario(overrides: &[Override]) -> Result<Plan, Errors> {
    parse(&Source { name: "small.toml".to_string(), bytes: SCENARIO.as_bytes() }, overrides, &Files::default())
}

/// Parses a table and lists the scenarios that it runs.
fn parse_table(text: &[u8]) -> Result<TableScenarios, Errors> {
    let table = table::parse(&Source { name: "x.toml".to_string(), bytes: text })?;
    table.scenarios(
        &quorate_protocols::registry::builtin(),
        &|path| ScenarioFile { name: path.to_string(), parameters: Vec::new() },
        None,
    )
}

/// Returns whether a table parses and can be planned. Panics if an error has a span outside the file.
fn is_valid(text: &[u8]) -> bool {
    let assert_valid_spans = |errors: Errors| {
        assert!(!errors.problems.is_empty());
        let is_inside =
            |problem: &Problem| problem.span.as_ref().is_none_or(|span| span.start <= span.end && span.end <= text.len());
        assert!(errors.problems.iter().all(is_inside), "{errors:?}");
    };
    let Ok(scenarios) = parse_table(text).map_err(assert_valid_spans) else { return false };
    let mut plans = Vec::new();
    for scenario in scenarios.as_slice() {
        match parse_cell_scenario(&scenario.overrides) {
            Ok(plan) => plans.push(plan),
            Err(errors) => {
                scenario.errors_in_table(&errors).into_iter().for_each(assert_valid_spans);
                return false;
            }
        }
    }
    scenarios.plan(plans).map(|_| ()).map_err(assert_valid_spans).is_ok()
}

#[test]
fn all_keys_are_accepted_and_cells_share_runs() {
    assert!(is_valid(EVERYTHING.as_bytes()), "{:?}", parse_table(EVERYTHING.as_bytes()).err());
    let scenarios = parse_table(EVERYTHING.as_bytes()).unwrap();
    let override_and_seed_counts: Vec<(usize, u32)> =
        scenarios.as_slice().iter().map(|scenario| (scenario.overrides.len(), scenario.seeds)).collect();
    assert_eq!(override_and_seed_counts, [(2, 3), (4, 2), (2, 1), (4, 1)]);
    let plans = scenarios.as_slice().iter().map(|scenario| parse_cell_scenario(&scenario.overrides).unwrap()).collect();
    let plan = scenarios.plan(plans).unwrap();
    assert_eq!(plan.jobs().len(), 7);
    let results: Vec<_> = plan.jobs().into_iter().map(|job| plan.run(job).unwrap()).collect();
    assert!(results.iter().all(|result| result.metrics.len() <= 2), "a run keeps only the metrics that cells use");
    let report = plan.report(&results);
    assert_eq!(report.to_json(), plan.report(&results).to_json());
    assert_eq!(report.rows[1].cells[1].closed_form, Some(3.0), "three rounds of 1 s");
    assert_eq!(report.rows[0].cells[1].closed_form, Some(12.0), "2 * (6 - 1) + 2");
}

#[rustfmt::skip]
const REPLACEMENT_VALUES: &[&str] = &[
    "0", "-1", "1e999", "nan", "true", "\"\"", "\"\\u0000\"", "\"(\"", "\"ü%\"", "\"% sigma\"", "\"-3%\"", "\"1/0\"", "\"nodes\"",
    "\"messages.total\"", "\"rate()\"", "\"p0(messages.total)\"",
    "[]", "[[]]", "{}", "{ a = 1 }", "{ \"a.b\" = {} }", "[\"\", \"\"]", "{ nodes = 0 }", "{ protocol = 3 }", "{ protocol = \"\" }",
    "{ seed = 18446744073709551615 }", "1979-05-27", "4294967296", "340282366920938463463374607431768211456", "{ name = 1979-05-27 }",
];

#[test]
fn mutated_tables_do_not_panic() {
    assert!(count_valid_mutations(EVERYTHING) > effort(1, 30));
    assert!(count_valid_mutations(MUSEUM) > effort(0, 10));
    assert!(!is_valid(b"") && !is_valid(b"\xff") && !is_valid(SCENARIO.as_bytes()));
    for opener in ["[", "{ a = "] {
        assert!(!is_valid(format!("set = {}", opener.repeat(10_000)).as_bytes()));
    }
}

/// Mutates each line in turn: deletes it, truncates it at every position, and replaces its value. Returns how many of the mutated
/// tables are valid.
fn count_valid_mutations(table: &str) -> usize {
    let lines: Vec<&str> = table.lines().collect();
    let with_line = |index: usize, changed_line: &str| {
        let mut changed_lines = lines.clone();
        changed_lines[index] = changed_line;
        changed_lines.join("\n")
    };
    let mut mutated = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let without_line = [&lines[..index], &lines[index + 1..]].concat().join("\n");
        mutated.push(without_line);
        for length in (0..line.len()).filter(|&length| line.is_char_boundary(length)) {
            mutated.push(with_line(index, &line[..length]));
        }
        let Some((key, _)) = line.split_once(" = ") else { continue };
        for value in REPLACEMENT_VALUES {
            mutated.push(with_line(index, &format!("{key} = {value}")));
        }
    }
    sample(100, mutated).iter().filter(|text| is_valid(text.as_bytes())).count()
}

#[test]
fn all_tables_of_the_repository_are_valid() {
    let folder = scenarios_folder().join("tables");
    let mut count = 0;
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "toml") {
            continue;
        }
        let bytes = std::fs::read(&path).unwrap();
        let source = Source { name: path.display().to_string(), bytes: &bytes };
        let parsed = table::parse(&source).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &Files::default())));
        assert_eq!(Some(parsed.name.as_str()), path.file_stem().and_then(|stem| stem.to_str()));
        count += 1;
    }
    assert!(count > 0);
}
