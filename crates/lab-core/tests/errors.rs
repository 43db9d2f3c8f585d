//! Golden tests of the error messages for invalid scenarios. Each case makes one part of an example invalid.

use crate::common::{Case, TYPICAL, check_error_cases, check_errors, parse_scenario};

// Several cases replace these parts of the example.
const LATENCY: &str = "{ lognormal = { median = \"5ms\", p99 = \"40ms\" } }";
const FAULT_TIME: &str = "at = \"5s\"\n";
const FAULT: &str = "partition = { groups = [\"0..60\", \"60..100\"] }";
const EXPECTATION: &str = "\"messages.total <= nodes * 400\"";

#[rustfmt::skip]
const INVALID_KEYS: &[Case] = &[
    Case("fanout = 3", "fanuot = 3"),
    Case("seed = 42", "sede = 42"),
    Case("[network]", "[netwrok]"),
    Case("loss = 0.01", "corruption = 0.01"),
    Case("lognormal = { median", "pareto = { median"),
    Case("median = \"5ms\"", "mean = \"5ms\""),
    Case("duration = \"60s\"", ""),
    Case("at = \"6s\"", ""),
    Case("duration = \"60s\"", "duratoin = \"60s\""),
    Case("fanout = 3", "fanout = 3\nfanout = 4"),
    Case("[clocks]", "[network]"),
    Case("[protocol.gossip]", "[protocol.gosip]"),
    Case("[network]", "[protocol.other]\n[network]"),
    Case("[network]\n", "network = 3\n[other]\n"),
    Case("[[faults]]", "[faults]"),
    Case("[expect]", "[[expect]]"),
    Case("nodes = 100", "nodes = 100\nclocks = 5"),
];

#[rustfmt::skip]
const INVALID_VALUES: &[Case] = &[
    Case("schema = 1", "schema = 3"),
    Case("gossip-push-pull-100", "Gossip 100"),
    Case("seed = 42", "seed = -1"),
    Case("seed = 42", "seed = \"42\""),
    Case("seed = 42", "seed = 99999999999999999999999999999999999999999"),
    Case("nodes = 100", "nodes = 0"),
    Case("nodes = 100", "nodes = 1.5"),
    Case("nodes = 100", "nodes = 4_000_000_000"),
    Case("nodes = 100", "nodes = 18446744073709551615"),
    Case("duration = \"60s\"", "duration = 60"),
    Case("duration = \"60s\"", "duration = \"60\""),
    Case("duration = \"60s\"", "duration = \"-60s\""),
    Case("duration = \"60s\"", "duration = \"0s\""),
    Case("duration = \"60s\"", "duration = \"6000000h\""),
    Case("duration = \"60s\"", "duration = 60s"),
    Case("duration = \"60s\"", "duration = \"60sec\""),
    Case("duration = \"60s\"", "duration = [\"60s\"]"),
    Case("duration = \"60s\"", "duration = 07:32:00"),
    Case("variant = \"right\"", "variant = \"rigth\""),
    Case("variant = \"right\"", "until = \"forever\""),
    Case("variant = \"right\"", "ties = 1"),
    Case("mode = \"push-pull\"", "mode = \"pushpull\""),
    Case("fanout = 3", "fanout = 0"),
    Case("interval = \"1s\"", "interval = 1"),
    Case("loss = 0.01", "loss = 5"),
    Case("loss = 0.01", "loss = -0.5"),
    Case("loss = 0.01", "loss = nan"),
    Case("loss = 0.01", "loss = \"101%\""),
    Case("p99 = \"40ms\"", "p99 = \"4ms\""),
    Case("lognormal = { median = \"5ms\", p99 = \"40ms\" }", "uniform = [\"5ms\"]"),
    Case("{ lognormal = {", "{ constant = \"1ms\", lognormal = {"),
    Case("[\"-50ms\", \"50ms\"]", "[\"50ms\", \"-50ms\"]"),
    Case("[\"-50ms\", \"50ms\"]", "[-50, 50]"),
    Case("stddev = 20", "stddev = 200_000"),
    Case("stddev = 20", "stddev = 0.0001"),
    Case("stddev = 20", "stddev = -20"),
];

const MESH: &str = "topology = \"mesh\"";

#[rustfmt::skip]
const INVALID_TOPOLOGIES: &[Case] = &[
    Case(MESH, "topology = \"mush\""),
    Case(MESH, "topology = { smallworld = { degree = 6 } }"),
    Case(MESH, "topology = 3"),
    Case(MESH, "topology = { ring = {}, line = {} }"),
    Case(MESH, "topology = {}"),
    Case(MESH, "topology = { ring = 3 }"),
    Case(MESH, "topology = { ring = { branching = 2 } }"),
    Case(MESH, "topology = { line = { reach = 2 } }"),
    Case(MESH, "topology = \"random-regular\""),
    Case(MESH, "topology = { small-world = { degree = 6 } }"),
    Case(MESH, "topology = { star = { hub = 100 } }"),
    Case(MESH, "topology = { tree = { branching = 0 } }"),
    Case(MESH, "topology = { ring = { reach = 51 } }"),
    Case(MESH, "topology = { grid = { columns = 101 } }"),
    Case(MESH, "topology = { grid = { wraps = 1 } }"),
    Case(MESH, "topology = { two-level = { groups = 101 } }"),
    Case(MESH, "topology = { two-level = { groups = 30, gateways = 4 } }"),
    Case(MESH, "topology = { two-level = { groups = 30, inside = \"ring\" } }"),
    Case(MESH, "topology = { random-regular = { degree = 100 } }"),
    Case(MESH, "topology = { random-regular = { degree = 0 } }"),
    Case(MESH, "topology = { random-regular = { degree = 1 } }"),
    Case(MESH, "topology = { small-world = { degree = 5, rewire = 0.1 } }"),
    Case(MESH, "topology = { small-world = { degree = 6, rewire = 10 } }"),
    Case(MESH, "topology = { erdos-renyi = { probability = 0.1, mean-degree = 5 } }"),
    Case(MESH, "topology = { erdos-renyi = { seed = 5 } }"),
    Case(MESH, "topology = { erdos-renyi = { mean-degree = 99.5 } }"),
    Case(MESH, "topology = { scale-free = { edges = 100 } }"),
    Case(MESH, "topology = { scale-free = { edges = 3, seed = -1 } }"),
    Case(MESH, "topology = { edge-list = { edges = [] } }"),
    Case(MESH, "topology = { edge-list = { edges = \"0 1\" } }"),
    Case(MESH, "topology = { edge-list = { edges = [[0, 1, 2]] } }"),
    Case(MESH, "topology = { edge-list = { edges = [[0, 1], [1, 100]] } }"),
    Case(MESH, "topology = { edge-list = { edges = [[0, 1], [1, -1]] } }"),
    Case(MESH, "topology = { edge-list = { edges = [[0, 1], [2, 2]] } }"),
    Case(MESH, "topology = { edge-list = { edges = [[0, 1], [1, 2], [1, 0]] } }"),
];

#[rustfmt::skip]
const INVALID_LATENCIES: &[Case] = &[
    Case(LATENCY, "{ pareto = { scale = \"235us\" } }"),
    Case(LATENCY, "{ pareto = { scale = \"235us\", shape = 0 } }"),
    Case(LATENCY, "{ pareto = { scale = \"235us\", shape = \"10\" } }"),
    Case(LATENCY, "{ pareto = { scale = \"0s\", shape = 10 } }"),
    Case(LATENCY, "{ normal = { mean = \"-5ms\", stddev = \"1ms\" } }"),
    Case(LATENCY, "{ normal = { mean = \"5ms\", sttdev = \"1ms\" } }"),
    Case(LATENCY, "{ normla = { mean = \"5ms\", stddev = \"1ms\" } }"),
    Case(LATENCY, "{ mixture = [] }"),
    Case(LATENCY, "{ mixture = \"5ms\" }"),
    Case(LATENCY, "{ mixture = [\"5ms\"] }"),
    Case(LATENCY, "{ mixture = [{ weight = 1 }] }"),
    Case(LATENCY, "{ mixture = [{ weight = 1, latency = \"1ms\" }, { weight = -2, latency = \"5ms\" }] }"),
    Case(LATENCY, "{ mixture = [{ weight = nan, latency = \"1ms\" }] }"),
    Case(LATENCY, "{ mixture = [{ weight = 1e15, latency = \"1ms\" }, { weight = 2, latency = \"5ms\" }] }"),
    Case(LATENCY, "{ mixture = [{ weight = 1, latency = { uniform = [\"2ms\", \"1ms\"] } }] }"),
    Case(LATENCY, "{ mixture = [{ weight = 1, latency = { unifrom = [\"1ms\", \"2ms\"] } }] }"),
    Case(LATENCY, "{ empirical = { samples = [] } }"),
    Case(LATENCY, "{ empirical = { samples = [\"1ms\", 2] } }"),
    Case(LATENCY, "{ empirical = { samples = \"1ms\" } }"),
    Case(LATENCY, "{ empirical = [\"1ms\"] }"),
    Case(LATENCY, "{ shifted = { by = \"2ms\" } }"),
    Case(LATENCY, "{ shifted = { by = \"5000000h\", latency = \"1000000h\" } }"),
    Case(LATENCY, "{ truncated = { latency = { exponential = { mean = \"1ms\" } } } }"),
    Case(LATENCY, "{ truncated = { low = \"2ms\", high = \"1ms\", latency = { exponential = { mean = \"1ms\" } } } }"),
    Case(LATENCY, "{ truncated = { low = \"20ms\", latency = { exponential = { mean = \"1ms\" } } } }"),
    Case(LATENCY, "{ truncated = { low = \"6ms\", high = \"9ms\", latency = \"5ms\" } }"),
    Case(LATENCY, "{ truncated = { low = \"6ms\", latency = {} } }"),
];

#[rustfmt::skip]
const INVALID_FAULTS: &[Case] = &[
    Case(FAULT_TIME, "at = \"5\"\n"),
    Case(FAULT_TIME, "at = \"60s\"\n"),
    Case("for = \"10s\"", "for = \"56s\""),
    Case("for = \"10s\"", "for = \"0s\""),
    Case(FAULT, ""),
    Case(FAULT, "crash = 1\npause = 2"),
    Case(FAULT, "heal = \"all\""),
    Case("for = \"10s\"\npartition = { groups = [\"0..60\", \"60..100\"] }", "heal = \"all\""),
    Case("\"60..100\"", "\"60..120\""),
    Case("\"60..100\"", "[1, 100]"),
    Case("\"60..100\"", "[]"),
    Case("\"60..100\"", "\"100..60\""),
    Case("\"60..100\"", "\"leadr\""),
    Case("\"60..100\"", "\"60-100\""),
    Case("\"60..100\"", "[3, 3]"),
    Case("\"60..100\"", "-1"),
    Case("[\"0..60\", \"60..100\"]", "[\"0..60\"]"),
    Case("[\"0..60\", \"60..100\"]", "\"all\""),
    Case("groups = [\"0..60\", \"60..100\"]", "from = 1, isolate = 2"),
    Case("groups = [\"0..60\", \"60..100\"]", "from = 1, to = 1"),
    Case("for = \"10s\"\npartition = { groups = [\"0..60\", \"60..100\"] }", "restart = [4, 5]"),
    Case("for = \"10s\"\npartition = { groups = [\"0..60\", \"60..100\"] }", "resume = \"all\""),
    Case(FAULT, "crash = 3\n[[faults]]\nat = \"6s\"\ncrash = \"2..4\"\n[[faults]]\nat = \"7s\"\ncrash = 3"),
    Case(FAULT, "crash = 3\n[[faults]]\nat = \"6s\"\nrestart = 3"),
    Case(FAULT, "partition = { groups = [[0], [1]] }\n[[faults]]\nat = \"6s\"\nheal = \"all\""),
    Case("for = \"10s\"\npartition = { groups = [\"0..60\", \"60..100\"] }", "clock-jump = { nodes = 3, by = \"0s\" }"),
    Case("for = \"10s\"\npartition = { groups = [\"0..60\", \"60..100\"] }", "drift = { nodes = 3, ppm = 2e6 }"),
    Case(FAULT, "crash = 3\n[[faults]]\nat = \"6s\"\npause = [2, 3]"),
    Case(FAULT, "pause = 3\n[[faults]]\nat = \"6s\"\ncrash = 3"),
    Case(FAULT, "churn = 3"),
    Case(FAULT_TIME, "at = \"5s\"\nwhen = \"leader-elected\"\n"),
];

#[rustfmt::skip]
const INVALID_WORKLOADS: &[Case] = &[
    Case("at = \"6s\"", "at = \"61s\""),
    Case("from = 0", "from = 100"),
    Case("from = 0", "from = 0\ncount = 5"),
    Case("from = 0", "from = 0\ncount = 0"),
    Case("from = 0", "from = 0\nevery = \"1s\""),
    Case("from = 0", "from = 0\ncount = 55\nevery = \"1s\""),
    Case("from = 0", "from = \"all\"\ncount = 4000000000\nevery = \"1ns\""),
    Case("from = 0", "from = 0\ntimeout = \"0s\""),
    Case("from = 0", "from = 0\nkey = -1"),
    Case("[workload.updates]", "[workload.reads]\namount = 3"),
    Case("[expect]", "[ci]\nseeds = 0\n[expect]"),
];

#[rustfmt::skip]
const INVALID_EXPECTATIONS: &[Case] = &[
    Case("\"converges\"", "\"convergse\""),
    Case("\"converges\"", "true"),
    Case("\"converges\"", "\" \""),
    Case("\"converges\"", "\"availability\""),
    Case("p99(convergence.time)", "p99(convergence.tiem)"),
    Case("p99(", "p100("),
    Case("p99(convergence.time) <= 30s", "availability(minorty) == 0"),
    Case("p99(", "average("),
    Case("p99(convergence.time) <= 30s", "p99(convergence.time) <= 30"),
    Case("<= 30s", "<= 30x"),
    Case("p99(convergence.time) <= 30s", "rate(converges) >= 150%"),
    Case("<= 30s", "= 30s"),
    Case("<= 30s", "<= 30s with 99 confidence"),
    Case("<= 30s", "<= 30s 5"),
    Case("<= 30s", "<="),
    Case("<= 30s", "<= (30s"),
    Case("<= 30s", "<= 30s * 2s"),
    Case("<= 30s", "<= 30s + 2"),
    Case(EXPECTATION, "\"messages.total <= node * 400\""),
    Case(EXPECTATION, "\"messages.total <= nodes / 0\""),
    Case(EXPECTATION, "\"messages.total <= 400s\""),
    Case(EXPECTATION, "\"messages.total <= 400 with 99% confidence\""),
    Case(EXPECTATION, "\"\\u006Dessages.totla <= 400\""),
];

#[test]
fn invalid_parts_are_reported() {
    for (name, cases) in [
        ("keys", INVALID_KEYS),
        ("values", INVALID_VALUES),
        ("topologies", INVALID_TOPOLOGIES),
        ("latencies", INVALID_LATENCIES),
        ("faults", INVALID_FAULTS),
        ("workloads", INVALID_WORKLOADS),
        ("expectations", INVALID_EXPECTATIONS),
    ] {
        check_error_cases(name, TYPICAL, cases);
    }
}

#[test]
fn topologies_that_do_not_fit_the_number_of_nodes_are_reported() {
    let cases = [("101", "{ random-regular = { degree = 3 } }"), ("1000000", "{ two-level = { groups = 100 } }")];
    let results = cases.map(|(nodes, topology)| {
        let text = TYPICAL.replace("nodes = 100", &format!("nodes = {nodes}")).replace("\"mesh\"", topology);
        (topology.to_string(), parse_scenario(text, &[]))
    });
    check_errors("topology-sizes", results);
}

#[test]
fn invalid_files_are_reported() {
    let too_long = vec![b'#'; (16 << 20) + 1];
    let nested_lists = format!("a = {}1{}", "[".repeat(60), "]".repeat(60));
    // 0xfc is "ü" in Latin-1, and invalid in UTF-8.
    let latin1: Vec<u8> =
        TYPICAL.replace("One update", "@ne update").bytes().map(|byte| if byte == b'@' { 0xfc } else { byte }).collect();
    let cases: [(&str, &[u8]); 8] = [
        ("empty", b""),
        ("only a comment", b"# a comment\n"),
        ("too long", &too_long),
        ("Latin-1", &latin1),
        ("no closing quote", b"schema = 1\nname = \"a\n"),
        ("two keys on a line", b"schema = 1 name = 2"),
        ("a null byte", b"\x00"),
        ("too deep", nested_lists.as_bytes()),
    ];
    check_errors("files", cases.map(|(label, bytes)| (label.to_string(), parse_scenario(bytes, &[]))));
}

#[test]
fn invalid_overrides_are_reported() {
    let cases = [
        &["network.loss=2"][..],
        &["network.lsos=0.1"],
        &["duration=5"],
        &["variant=wrong"],
        &["faults[1].at=3s"],
        &["faults=3"],
        &["faults=[{},{}]", "faults.at=3s"],
        &["nodes.x=3"],
        &["nodes[0]=3"],
        &["a..b=3"],
        &["faults[x].at=3"],
        &["network.latency={constant=5ms}"],
        &["network.latency.constant=5ms"],
        &["expect.new=messages.totl < 5"],
        &["nodes=50"],
        &["=3"],
        &["seed=1", "seed=2"],
    ];
    check_errors("overrides", cases.map(|flags| (flags.join(" "), parse_scenario(TYPICAL, flags))));
}

#[test]
fn several_problems_are_reported_together() {
    let misspelt_keys = TYPICAL.replace("fanout", "fanuot").replace("loss", "lsos").replace("at = \"6s\"", "att = \"6s\"");
    let invalid_values = TYPICAL.replace("0.01", "5").replace("\"60..100\"", "\"60..101\"").replace("<= 30s", "<= 30");
    let cases = [("keys", misspelt_keys), ("values", invalid_values)];
    check_errors("several", cases.map(|(label, text)| (label.to_string(), parse_scenario(text, &[]))));
    let unknown_keys: String = (0..1_000).map(|index| format!("unknown{index} = 1\n")).collect();
    let errors = parse_scenario(unknown_keys + TYPICAL, &[]).unwrap_err();
    assert!(errors.matches("unknown key").count() == 50 && errors.ends_with("and 950 more\n"), "{errors}");
}
