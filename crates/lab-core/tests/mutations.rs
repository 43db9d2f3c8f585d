//! Property tests: the parser returns a plan or errors with valid positions for any input, and never panics. The inputs are
//! randomly mutated scenarios and included files, and random expressions. `QUORATE_MUTATIONS` sets the total number of cases.

use crate::common::{
    DISK_FAULTS, EVERYTHING, FAULTS, NEMESIS, TYPICAL, WORLD, case_budget_percent, parse_scenario, parse_with_files,
};
use proptest::prelude::*;
use quorate_effort::{effort, sample};
use quorate_scenario::text::{Files, PathBase, RequiredFile};

const PARAMETERS: &str = include_str!("data/parameters.toml");
const TYPICAL_JSON: &str = include_str!("data/design.json");
const EVERYTHING_JSON: &str = include_str!("data/everything.json");

/// Tokens to insert: fragments of the scenario format, and inputs that often break parsers.
#[rustfmt::skip]
const TOKENS: &[&str] = &[
    "\"", "'", "[", "]", "[[", "{", "}", "=", ".", "..", "\n", "#", "\"\"\"", "-", "0", "-1", "1e999", "nan", "inf", "0x7f",
    "18446744073709551616", "340282366920938463463374607431768211456", "0.0000000000000000000001",
    "\"9999999999h\"", "\"18446744073709551615ns\"", "\"0s\"", "\"-1s\"", "true", "\"all\"",
    "\"0..4294967295\"", "\"0..4294967296\"", "\"5..5\"", "[]", "{}", "[[]]",
    "nodes", "nodes = 4294967295", "nodes = 1", "duration = \"18446744073709551615ns\"",
    "count = 4294967295", "every = \"0s\"", "every = \"18446744073709551615ns\"",
    "for = \"18446744073709551615ns\"", "at = \"18446744073709551614ns\"",
    "heal = \"all\"", "crash = \"all\"", "restart = \"all\"", "pause = 0", "partition = { groups = [0, 0] }",
    "drift_ppm", "offset", "stddev = 1e300", "p99",
    "(", "))", "p999(", "nodes-nodes", "1/0", "%", "≤", "with 99% confidence", "\u{feff}", "\u{0}", "ü", "\\u00e9", "1979-05-27",
    "[protocol.gossip]", "[[faults]]", "[workload.updates]", "[[workload.updates]]", "[expect]", "[parameters]",
    "f = 1", "\"3*f+1\"", "\"f/0\"", "\"f..3*f+1\"", "\"((((1))))\"", "\"170141183460469231731687303715884105727*f\"",
    "\"1/3*rtt\"", "\"10MB/s\"", "\"1/170141183460469231731687303715884105727/h\"", "\"floor(\"",
    "*", "/", "+", ",", ":", "null", "\\ud800", "1E400", "01", "//", "/*",
    "{\"a\":{\"a\":{\"a\":{\"a\":[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[",
    "file = \"latency.csv\"", "\"region:eu\"", "\"zone:eu/a\"", "\"leader\"", "\"fact:wrote\"", "eu = []", "isolate = 0",
    "[[network.links]]", "[[network.changes]]", "move = { nodes = \"all\", to = \"empty\" }",
    "attach = { nodes = 0, to = \"all\" }", "add = [[0, 1]]",
    "topology = \"star\"", "topology = { grid = { columns = 5 } }", "topology = { scale-free = { edges = 3 } }",
    "routing = \"neighbours\"", "\"1B/s\"", "\"18446744073709551615B/s\"", "queue = \"1B\"",
    "inbox = 1", "service = \"18446744073709551615ns\"", "service = \"0s\"",
    "wander = { ppm = 90000, period = \"1ms\" }", "ppm = 900000", "period = \"18446744073709551615ns\"", "by = \"876000h\"",
    "{ pareto = { scale = \"1ms\", shape = 0.1 } }", "{ shifted = { by = \"9999999h\", latency = \"1ms\" } }",
    "tail = 1000", "tail = \"torn\"",
    "when = \"wrote\"", "when = { sent = \"push\", nth = 4294967295 }",
    "{ fact = \"wrote\", nth = \"every\", after = \"18446744073709551615ns\" }", "{ sync = true }", "\"there\"",
    "join = 0", "join = \"all\"", "leave = \"all\"", "mend = \"all\"",
    "slow = { nodes = \"all\", factor = 1000000 }", "factor = 1.001", "full-disk = \"all\"",
    "degrade = { around = \"there\", loss = 1.0 }", "degrade = { within = \"all\", bursts = { begin = 1, end = 1 } }",
    "byzantine = { nodes = 0, behaviour = \"equivocating\" }", "behaviour = { delaying = \"18446744073709551615ns\" }",
    "partition = { ring-of-majorities = \"all\" }", "partition = { bridge = 0 }", "partition = { partial = [0, 1] }",
    "flapping = { down = \"1ns\", up = \"1ns\" }",
    "flapping = { down = \"18446744073709551615ns\", up = \"18446744073709551615ns\" }",
    "overflow = \"crash\"", "bound = \"18446744073709551615ns\"",
];

/// A random edit of a file. Byte positions (`at`) and indices into [`TOKENS`] (`token`) wrap around.
#[derive(Clone, Debug)]
enum Mutation {
    Delete { at: usize, length: usize },
    Insert { at: usize, byte: u8 },
    Replace { at: usize, byte: u8 },
    InsertToken { at: usize, token: usize },
    ReplaceWithToken { at: usize, length: usize, token: usize },
    SwapWords(usize, usize),
    SwapLines(usize, usize),
}

fn mutation() -> impl Strategy<Value = Mutation> {
    let position = any::<usize>;
    prop_oneof![
        (position(), 1..40usize).prop_map(|(at, length)| Mutation::Delete { at, length }),
        (position(), any::<u8>()).prop_map(|(at, byte)| Mutation::Insert { at, byte }),
        (position(), any::<u8>()).prop_map(|(at, byte)| Mutation::Replace { at, byte }),
        (position(), position()).prop_map(|(at, token)| Mutation::InsertToken { at, token }),
        (position(), 1..20usize, position()).prop_map(|(at, length, token)| Mutation::ReplaceWithToken { at, length, token }),
        (position(), position()).prop_map(|(first, second)| Mutation::SwapWords(first, second)),
        (position(), position()).prop_map(|(first, second)| Mutation::SwapLines(first, second)),
    ]
}

fn apply(bytes: &mut Vec<u8>, mutation: &Mutation) {
    let size = bytes.len().max(1);
    match *mutation {
        Mutation::Delete { at, length } => drop(bytes.drain(at % size..(at % size + length).min(bytes.len()))),
        Mutation::Insert { at, byte } => bytes.insert(at % size, byte),
        Mutation::Replace { at, byte } => bytes[at % size] = byte,
        Mutation::InsertToken { at, token } => drop(bytes.splice(at % size..at % size, TOKENS[token % TOKENS.len()].bytes())),
        Mutation::ReplaceWithToken { at, length, token } => {
            let end = (at % size + length).min(bytes.len());
            drop(bytes.splice(at % size..end, TOKENS[token % TOKENS.len()].bytes()));
        }
        Mutation::SwapWords(first, second) => *bytes = with_swapped_parts(bytes, b' ', first, second),
        Mutation::SwapLines(first, second) => *bytes = with_swapped_parts(bytes, b'\n', first, second),
    }
    if bytes.is_empty() {
        bytes.push(b'x');
    }
}

/// Splits `bytes` at `separator`, and swaps the parts with the indices `first` and `second`, which wrap around.
fn with_swapped_parts(bytes: &[u8], separator: u8, first: usize, second: usize) -> Vec<u8> {
    let mut parts: Vec<&[u8]> = bytes.split(|&byte| byte == separator).collect();
    let count = parts.len();
    parts.swap(first % count, second % count);
    parts.join(&separator)
}

proptest! {
    #![proptest_config(case_budget_percent(60))]

    #[test]
    fn mutated_scenarios_do_not_panic(
        example in prop_oneof![
            Just(TYPICAL), Just(EVERYTHING), Just(PARAMETERS), Just(WORLD), Just(FAULTS), Just(DISK_FAULTS), Just(NEMESIS), Just(TYPICAL_JSON), Just(EVERYTHING_JSON),
        ],
        mutations in prop::collection::vec(mutation(), 1..6),
    ) {
        let mut bytes = example.as_bytes().to_vec();
        mutations.iter().for_each(|mutation| apply(&mut bytes, mutation));
        if let Ok(plan) = parse_scenario(&bytes, &[]) {
            let setup = plan.setup(plan.seed);
            prop_assert!(setup.nodes >= 1 && setup.duration >= 1 && setup.round >= 1);
            prop_assert!(setup.faults.windows(2).all(|pair| pair[0].at <= pair[1].at));
            prop_assert!(setup.faults.iter().all(|scheduled| scheduled.at.0 <= plan.duration && scheduled.fault.highest_node().is_none_or(|node| node.0 < plan.nodes)));
            prop_assert!(plan.workload.windows(2).all(|pair| pair[0].at <= pair[1].at));
            prop_assert!(plan.workload.iter().all(|operation| operation.at.0 < plan.duration && operation.client < plan.clients && operation.to.0 < plan.nodes));
            prop_assert_eq!(parse_scenario(plan.to_json().to_string(), &[]), Ok(plan), "the plan does not round-trip");
        }
    }
}

proptest! {
    #![proptest_config(case_budget_percent(20))]

    #[test]
    fn random_expressions_do_not_panic(text in prop_oneof![expression(), prop::collection::vec(prop::sample::select(EXPRESSION_FRAGMENTS), 1..12).prop_map(|parts| parts.concat())]) {
        let keys = ["nodes", "network.loss", "duration", "network.bandwidth.rate", "faults[1].crash", "expect.cheap", "parameters.third"];
        for key in keys {
            let prefix = if key == "expect.cheap" { "messages.total <= " } else { "" };
            if let Ok(plan) = parse_scenario(PARAMETERS, &[&format!("{key}={prefix}{text}")]) {
                prop_assert_eq!(parse_scenario(plan.to_json().to_string(), &[]), Ok(plan));
            }
        }
    }
}

proptest! {
    #![proptest_config(case_budget_percent(10))]

    #[test]
    fn mutated_included_files_do_not_panic(
        samples in prop_oneof![Just("# x\nrtt_ms\n0.412\n1.5\n\n12\n"), Just("5ms\n1.5ms # two\n900us")],
        edges in Just("# x\n0 1\n1,2 # two\n\n2 99\n"),
        mutations in prop::collection::vec(mutation(), 1..6),
    ) {
        let text = TYPICAL
            .replace("lognormal = { median = \"5ms\", p99 = \"40ms\" }", "empirical = { file = \"samples\" }")
            .replace("\"mesh\"", "{ edge-list = { file = \"edges\" } }");
        let mut files = Files::default();
        for (name, contents) in [("samples", samples), ("edges", edges)] {
            let mut bytes = contents.as_bytes().to_vec();
            mutations.iter().for_each(|mutation| apply(&mut bytes, mutation));
            files.add(RequiredFile { path: name.to_string(), base: PathBase::Scenario }, name, Ok(bytes));
        }
        if let Ok(plan) = parse_with_files(text, &[], &files) {
            prop_assert_eq!(parse_scenario(plan.to_json().to_string(), &[]), Ok(plan));
        }
    }
}

#[rustfmt::skip]
const OPERANDS: &[&str] = &[
    "f", "f", "p", "third", "rtt", "size", "pace", "line-speed", "0", "1", "3", "0.5", "5ms", "2KB", "10MB/s", "50%",
];

/// Generates syntactically valid expressions, whose units may be incompatible.
fn expression() -> impl Strategy<Value = String> {
    let atom = prop::sample::select(OPERANDS);
    atom.prop_map(str::to_string).prop_recursive(4, 24, 3, |inner| {
        prop_oneof![
            (inner.clone(), prop::sample::select(vec!["+", "-", "*", "/", " - ", " + "]), inner.clone())
                .prop_map(|(a, operator, b)| format!("{a}{operator}{b}")),
            inner.clone().prop_map(|inner| format!("({inner})")),
            inner.clone().prop_map(|inner| format!("-{inner}")),
            inner.clone().prop_map(|inner| format!("ceil({inner})")),
            (inner.clone(), inner).prop_map(|(a, b)| format!("max({a}, {b})")),
        ]
    })
}

/// Fragments to concatenate into expressions, most of which are then malformed.
#[rustfmt::skip]
const EXPRESSION_FRAGMENTS: &[&str] = &[
    "f", "rtt", "p", "third", "size", "pace", "line-speed", "nodes", "interval", "x",
    "-", "+", "*", "/", "(", ")", ",", " ", "min(", "max(", "floor(", "ceil(",
    "0", "1", "3", "0.5", "5ms", "1ns", "2KB", "7/s", "2/min", "10MB/s", "50%", "1e9", "..",
    "170141183460469231731687303715884105727", "340282366920938463463374607431768211456",
    "0.00000000000000000000000000000000000001", "µs", "^", "\u{a0}",
];

proptest! {
    #![proptest_config(case_budget_percent(10))]

    #[test]
    fn random_overrides_do_not_panic(key in "[a-z.\\[\\]0-9=-]{0,24}", value in ".{0,24}") {
        let flag = format!("{key}={value}");
        let _ = parse_scenario(TYPICAL, &[&flag]);
        let _ = parse_scenario(TYPICAL, &[&format!("network.loss={value}"), &format!("expect.x={value}"), &format!("faults[0].at={value}")]);
    }
}

#[test]
fn parsing_never_panics_for_any_key_and_token() {
    let mut cases = Vec::new();
    for example in [TYPICAL, EVERYTHING, FAULTS, DISK_FAULTS, NEMESIS, PARAMETERS, WORLD] {
        for (index, line) in example.lines().enumerate() {
            let Some((key, _)) = line.split_once('=') else { continue };
            cases.extend(TOKENS.iter().map(|token| (example, index, key, token)));
        }
    }
    let mut accepted = 0;
    for (example, index, key, token) in sample(151, cases) {
        let mut lines: Vec<&str> = example.lines().collect();
        let changed = format!("{key}= {token}");
        lines[index] = &changed;
        accepted += u32::from(parse_scenario(lines.join("\n"), &[]).is_ok());
    }
    assert!(accepted > effort(0, 20), "only {accepted} mutated files were accepted, too few for useful coverage");
}
