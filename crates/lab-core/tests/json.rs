//! Tests that a JSON scenario gives the same plan as its TOML equivalent, and that JSON errors have positions.

use crate::common::{
    Case, EVERYTHING, TYPICAL, assert_round_trips, check_error_cases, check_errors, parse_scenario, parse_valid,
    parse_with_files, read_included_files, scenario_paths, scenarios_folder,
};
use quorate_effort::sample;
use std::path::PathBuf;

const PARAMETERS: &str = include_str!("data/parameters.toml");

fn toml_to_json(text: &str) -> String {
    let table: toml::Table = toml::from_str(text).unwrap();
    serde_json::to_string_pretty(&table).unwrap()
}

#[test]
fn json_and_toml_give_the_same_plan() {
    let scenarios = scenario_paths(&scenarios_folder());
    assert!(scenarios.len() > 5);
    let examples = [("design", TYPICAL), ("everything", EVERYTHING), ("parameters", PARAMETERS)];
    let examples = examples.map(|(name, text)| (PathBuf::from(name), text.to_string()));
    let files = sample(5, scenarios).into_iter().map(|path| (path.clone(), std::fs::read_to_string(path).unwrap()));
    for (path, text) in examples.into_iter().chain(files) {
        let name = path.display();
        let files = read_included_files(text.as_bytes(), path.parent().unwrap());
        let plan = parse_with_files(&text, &[], &files).unwrap_or_else(|errors| panic!("{name}: {errors}"));
        assert_eq!(parse_with_files(toml_to_json(&text), &[], &files).as_ref(), Ok(&plan), "{name}");
        // A serialised plan inlines the included files, so it parses without them.
        assert_round_trips(&plan);
        let pretty = serde_json::to_string_pretty(&plan.to_json()).unwrap();
        assert_eq!(parse_scenario(pretty, &[]).as_ref(), Ok(&plan), "{name}, from the plan");
    }
}

#[test]
fn an_initial_state_with_a_table_before_a_list_round_trips() {
    let scenario = "schema = 2\nname = 'given'\nduration = '1s'\nnodes = 3\nprotocol = 'multi-paxos'";
    let initial = "initial = { accepted.1 = { ballot = '1.0', value = 5 }, chosen = [5] }";
    assert_round_trips(&parse_scenario(format!("{scenario}\n{initial}"), &[]).unwrap());
}

#[test]
fn overrides_apply_to_json() {
    let flags = ["network.loss=0.05", "faults[0].at=3s", "network.latency={constant=\"2ms\"}", "expect.x=availability >= 0"];
    assert_eq!(parse_scenario(toml_to_json(TYPICAL), &flags), parse_scenario(TYPICAL, &flags));
}

#[test]
fn numbers_are_exact_to_128_bits() {
    let example = toml_to_json(TYPICAL);
    let parse_with_seed = |seed: &str| parse_scenario(example.replace("\"seed\": 42", &format!("\"seed\": {seed}")), &[]);
    assert_eq!(parse_with_seed("18446744073709551615").unwrap().seed, u64::MAX);
    assert_eq!(parse_with_seed("-0").unwrap().seed, 0);
    let seeds = [
        "18446744073709551616",
        "170141183460469231731687303715884105727",
        "170141183460469231731687303715884105728",
        "42.0",
        "1e2",
        "1e400",
    ];
    check_errors("json-numbers", seeds.map(|seed| (seed.to_string(), parse_with_seed(seed))));
}

const SHORT_SCENARIO: &str = "{
  \"schema\": 1,
  \"name\": \"short\",
  \"duration\": \"1s\",
  \"nodes\": 3,
  \"protocol\": { \"gossip\": { \"fanout\": 2 } },
  \"network\": { \"loss\": 0.1 },
  \"expect\": { \"cheap\": \"messages.total <= nodes\" }
}";

#[rustfmt::skip]
const INVALID: &[Case] = &[
    Case("\"nodes\": 3", "\"nodes\": \"3\""),
    Case("\"duration\": \"1s\"", "\"duratoin\": \"1s\""),
    Case("\"duration\": \"1s\",", ""),
    Case("\"loss\": 0.1", "\"loss\": 5"),
    Case("\"nodes\": 3", "\"nodes\": 3, \"nodes\": 4"),
    Case("\"nodes\": 3", "\"nodes\": 3, \"n\\u006fdes\": 4"),
    Case("\"nodes\": 3", "\"nodes\": null"),
    Case("<= nodes", "<= nodse"),
    Case("messages.total <= nodes", "messages.total \\u003c= nodse"),
    Case("\"network\": {", "\"network\": ["),
    Case("\"network\": { \"loss\": 0.1 }", "\"network\": 5"),
    Case("\"nodes\": 3,", "\"nodes\": 3"),
    Case("\"loss\": 0.1", "\"loss\": 0.1,"),
    Case("\"nodes\": 3,", "\"nodes\": 3, // three"),
    Case("\"nodes\": 3,", "\"nodes\": 3, /* three */"),
    Case("\"nodes\": 3", "nodes: 3"),
    Case("\"nodes\": 3", "'nodes': 3"),
    Case("\"nodes\": 3", "\"nodes\": 0x3"),
    Case("\"nodes\": 3", "\"nodes\": +3"),
    Case("\"nodes\": 3", "\"nodes\": 03"),
    Case("\"nodes\": 3", "\"nodes\": .3"),
    Case("\"nodes\": 3", "\"nodes\": NaN"),
    Case("\"nodes\": 3", "\"nodes\": three"),
    Case("\"nodes\": 3", "\"nodes\" 3"),
    Case("\"nodes\": 3", "\"nodes\":\u{a0}3"),
    Case("\"short\"", "\"sho\trt\""),
    Case("\"short\"", "\"sho\\xrt\""),
    Case("\"short\"", "\"\\ud800\""),
    Case("\"short\"", "\"short"),
    Case("nodes\" }\n}", "nodes\" }\n}\n{}"),
    Case("nodes\" }\n}", "nodes\" }\n"),
];

#[test]
fn invalid_json_is_reported() {
    parse_valid(SHORT_SCENARIO);
    check_error_cases("json", SHORT_SCENARIO, INVALID);
}

#[test]
fn invalid_json_files_are_reported() {
    let nested = |open: &str, close: &str, depth: usize| format!("{{\"a\": {}1{}}}", open.repeat(depth), close.repeat(depth));
    let unclosed = "[".repeat(100_000);
    let cases = [
        "{}".to_string(),
        " \n\t{ } ".to_string(),
        "{".to_string(),
        nested("[", "]", 31),
        nested("[", "]", 33),
        nested("{\"a\":", "}", 33),
        nested("[", "]", 100_000),
        nested("{\"a\":", "}", 100_000),
        format!("{{\"a\": {unclosed}"),
        "{\"a".to_string(),
    ];
    check_errors("json-files", cases.map(|text| (text.clone(), parse_scenario(text, &[]))));
    // A byte order mark changes neither the plan nor the positions of errors.
    assert_eq!(parse_scenario(format!("\u{feff}{SHORT_SCENARIO}"), &[]), parse_scenario(SHORT_SCENARIO, &[]));
    let errors = parse_scenario(format!("\u{feff}{}", SHORT_SCENARIO.replace("0.1", "7")), &[]).unwrap_err();
    assert!(errors.contains("x.toml:7:24: network.loss: 7 is not a probability"), "{errors}");
}
