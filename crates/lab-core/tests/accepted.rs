//! Property test: every scenario that the parser accepts runs deterministically and without a panic. The inputs are the example
//! scenarios with a few values replaced at random.

use crate::common::{DISK_FAULTS, EVERYTHING, FAULTS, NEMESIS, WORLD, case_budget_percent, parse_scenario};
use proptest::prelude::*;
use quorate_scenario::plan::Plan;

proptest! {
    #![proptest_config(case_budget_percent(4))]

    #[test]
    fn valid_scenarios_run_without_a_panic(
        example in prop_oneof![Just(EVERYTHING), Just(WORLD), Just(WORLD), Just(FAULTS), Just(FAULTS), Just(DISK_FAULTS), Just(NEMESIS), Just(NEMESIS)],
        replacements in prop::collection::vec((any::<usize>(), any::<usize>()), 1..4),
    ) {
        let text = replacements.iter().fold(example.to_string(), |text, &(line, choice)| replace_value(&text, line, choice));
        if let Some(plan) = parse_scenario(text, &[]).ok().and_then(keep_if_fast) {
            let setup = plan.setup(plan.seed);
            let first = (plan.protocol.run)(&plan.job(&setup, &plan.options));
            let second = (plan.protocol.run)(&plan.job(&setup, &plan.options));
            match (first, second) {
                (Ok(first), Ok(second)) => {
                    prop_assert_eq!(&first.outcome, &second.outcome);
                    let total = first.outcome.ledger.between_replicas();
                    prop_assert!(total.sent + total.duplicated >= total.delivered + total.lost(), "{:?}", total);
                }
                (first, second) => prop_assert_eq!(format!("{:?}", first.err()), format!("{:?}", second.err())),
            }
        }
    }
}

/// Replacement values, many of them extreme.
#[rustfmt::skip]
const REPLACEMENT_VALUES: &[&str] = &[
    "\"0s\"", "\"1ns\"", "\"1us\"", "\"1ms\"", "\"300ms\"", "\"3s\"", "\"5s\"", "\"19s\"", "\"9999999h\"", "\"-3s\"", "\"876000h\"",
    "0", "1", "2", "3", "5", "11", "40", "0.0", "0.5", "1.0", "-100", "900000", "90000", "1000",
    "\"all\"", "\"0..6\"", "\"6..12\"", "[0, 5]", "\"region:eu\"", "\"region:us\"", "\"zone:eu/b\"", "\"fact:wrote\"", "[]",
    "\"1B/s\"", "\"1KB/s\"", "\"18446744073709551615B/s\"", "\"1B\"", "\"64KB\"",
    "\"mesh\"", "\"star\"", "\"line\"", "\"ring\"", "\"tree\"", "{ grid = { columns = 5 } }", "{ scale-free = { edges = 3 } }",
    "\"neighbours\"", "\"anyone\"", "\"push\"", "\"pull\"", "\"duration\"", "\"converged\"", "\"source\"", "\"wall-clock\"",
    "[[0, 1]]", "[[0, 1], [0, 2], [0, 3], [0, 4]]",
    "{ nodes = \"all\", to = \"empty\" }", "{ nodes = 0, to = \"1..12\" }",
    "{ isolate = [1, 2, 3] }", "{ isolate = \"there\" }", "{ isolate = \"there\", flapping = { down = \"500ms\", up = \"1ns\" } }",
    "{ ring-of-majorities = \"all\" }", "{ bridge = 0 }", "{ partial = [0, [1, 2]] }",
    "{ from = \"there\", to = \"all\", loss = 1.0 }",
    "{ around = \"there\", delay = \"1s\", corruption = { probability = 1.0, undetected = 1.0 } }",
    "{ within = \"all\", duplication = 1.0 }",
    "{ nodes = \"all\", behaviour = \"equivocating\" }", "{ nodes = \"there\", behaviour = { forging = 1.0 } }",
    "{ nodes = 3, behaviour = { replaying = 1.0 } }", "{ nodes = \"there\", behaviour = { delaying = \"9999999h\" } }",
    "{ nodes = [0, 5], factor = 1000000 }",
    "{ fact = \"wrote\", nth = \"every\" }", "{ sent = \"push\", nth = \"every\", after = \"1ms\" }",
    "{ received = \"push\", by = \"0..6\" }", "{ synced = true, nth = \"every\" }",
    "\"there\"", "\"crash\"",
    "{ begin = 1.0, end = 1.0, loss-bad = 1.0 }", "{ probability = 1.0, undetected = 1.0 }",
    "{ groups = [\"all\", 0] }", "{ from = \"all\", to = \"all\" }",
    "{ every = \"2ms\", lasts = \"1ms\", count = \"all\" }", "{ every = \"0s\", lasts = \"9999999h\" }",
    "{ every = { pareto = { scale = \"1ms\", shape = 0.1 } }, lasts = \"40s\", nodes = \"0..6\", count = \"majority\" }",
    "{ every = \"1s\", lasts = \"1s\", nodes = \"fact:wrote\" }",
    "{ every = \"1s\", lasts = \"3s\", ways = [\"ring-of-majorities\", \"bridge\", \"one-way\"] }",
    "{ every = \"1s\", lasts = \"3s\", gap = \"1ms\", down = \"1s\" }",
    "{ up = \"100ms\", away = \"100ms\" }", "{ up = \"100ms\", away = \"0s\", by = \"pause\" }",
    "{ every = \"0s\", lasts = \"1s\", of = \"everything\" }",
    "{ nodes = \"all\", count = \"minority\", behaviour = { forging = 1.0 } }",
    "{ nodes = \"all\", behaviour = { falsifying = 0.5 } }",
    "\"minority\"", "\"none\"", "\"majority\"", "true",
    "{ pareto = { scale = \"1ms\", shape = 0.1 } }", "{ exponential = { mean = \"10s\" } }", "{ uniform = [\"0s\", \"1s\"] }",
    "{ shifted = { by = \"9999999h\", latency = \"1ms\" } }",
    "{ rate = \"1B/s\", queue = \"1B\" }", "{ ppm = 90000, period = \"1ms\" }", "{ payload = \"1B\", header = \"4294967295B\" }",
];

/// Guesses the type of a TOML value, such as "time" or "set". The type of an inline table is its first key.
fn approximate_type(value: &str) -> String {
    let value = value.split(" #").next().unwrap_or(value).trim();
    let unit = value.trim_end_matches('"').trim_start_matches(|c: char| c == '"' || c == '-' || c == '.' || c.is_ascii_digit());
    match value.chars().next() {
        Some('"') if ["ns", "us", "ms", "s", "h"].contains(&unit) => "time".to_string(),
        Some('"' | '[') if value.contains("..") || value.contains(':') || value == "\"all\"" => "set".to_string(),
        Some(_) if value == "\"there\"" || value.starts_with("\"fact:") => "set".to_string(),
        Some('{') => value.split(" = ").next().unwrap_or_default().to_string(),
        Some(c) if c.is_ascii_digit() || c == '-' => "number".to_string(),
        _ => "other".to_string(),
    }
}

/// Replaces one value of the scenario with a value from another line or from [`REPLACEMENT_VALUES`]. `line` selects the line and
/// `choice` the new value; both wrap around.
fn replace_value(text: &str, line: usize, choice: usize) -> String {
    let mut lines: Vec<String> = text.lines().map(str::to_string).collect();
    let values: Vec<(usize, String)> =
        lines.iter().enumerate().filter_map(|(index, line)| Some((index, line.split_once(" = ")?.1.to_string()))).collect();
    let (index, old_value) = &values[line % values.len()];
    let index = *index;
    // Seven times out of eight, keep the value's type: a scenario that the parser rejects never runs.
    let all_values = values.iter().map(|(_, value)| value.as_str()).chain(REPLACEMENT_VALUES.iter().copied());
    let candidates: Vec<&str> = all_values
        .filter(|candidate| choice.is_multiple_of(8) || approximate_type(candidate) == approximate_type(old_value))
        .collect();
    let value = candidates[choice / 8 % candidates.len()];
    let key = lines[index].split_once(" = ").expect("the line has a value").0.to_string();
    lines[index] = format!("{key} = {value}");
    lines.join("\n")
}

/// Returns `None` if the plan would take too long to simulate in a test.
fn keep_if_fast(plan: Plan) -> Option<Plan> {
    let jumps_often =
        plan.clocks.iter().filter_map(|clocks| clocks.jumps.as_ref()).any(|jumps| jumps.every.distribution().mean() < 1e7);
    let rounds = plan.duration / plan.round_length(plan.seed).max(1);
    let is_small = plan.nodes <= 40 && rounds <= 500 && plan.workload.len() <= 1_000 && plan.options.integer("fanout") <= 8;
    (is_small && !jumps_often && plan.duration <= 200_000_000_000).then_some(plan)
}
