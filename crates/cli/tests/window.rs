//! Tests the measurement window: its rates, utilisations and latencies, and the mark "overloaded".

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, effort, items, sample, words};
use serde_json::{Value, json};

/// One server that takes 1 ms for each request, at half of its capacity.
const SERVER: &str = r#"
schema = 1
name = "server"
duration = "12s"
nodes = 1
protocol = "local"

[hosts]
service = "1ms"

[[workload.clients]]
at = "1s"
until = "5s"
every = "2ms"
mix = { updates = 1 }
keys = 1000
"#;

/// Each request takes 100 us of at least one host, so no protocol can serve more than 10,000 a second.
const CLUSTER: &str = r#"
schema = 1
name = "cluster"
duration = "4s"
nodes = 4

[protocol]
use = "raft"
pbft = { batch = 200, sign-time = "0s", verify-time = "0s" }
hotstuff = { batch = 400, sign-time = "0s", verify-time = "0s" }

[network]
latency = "2ms"
client-latency = "1ms"

[hosts]
service = "100us"
"#;

const MARGINS: &str = r#"window={ warm-up = "1s", cool-down = "1s" }"#;
/// The server stands still for half of the warm-up, and has caught up at its end.
const SLOW_START: &str = r#"faults=[{ at = "1s", for = "400ms", pause = 0 }]"#;

fn args<'a>(command: &'a str, settings: &[&'a str]) -> Vec<&'a str> {
    words(command).into_iter().chain(settings.iter().flat_map(|setting| ["--set", setting])).collect()
}

fn metrics(scenario: &str, settings: &[&str]) -> Value {
    let output = TestFolder::with("s.toml", scenario).run(&args("run s.toml --format json", settings));
    assert!(output.status != 2, "{settings:?}: {}", output.stderr);
    output.json()["metrics"].take()
}

#[track_caller]
fn number(metrics: &Value, name: &str) -> f64 {
    metrics[name].as_f64().unwrap_or_else(|| panic!("no {name} in {metrics}"))
}

#[track_caller]
fn assert_near(metrics: &Value, expected: &[(&str, f64)]) {
    for (name, value) in expected {
        assert!((number(metrics, name) - value).abs() <= 0.003 * value, "{name} is {}, not {value}", metrics[name]);
    }
}

fn is_windowed(name: &str) -> bool {
    let rates = ["ops.goodput", "ops.offered", "ops.unanswered", "ops.overloaded"];
    name.starts_with("window.") || name.ends_with(".utilisation") || rates.contains(&name)
}

#[test]
fn the_window_leaves_out_the_warm_up_and_changes_nothing_else() {
    let (whole, cut) = (metrics(SERVER, &[SLOW_START]), metrics(SERVER, &[SLOW_START, MARGINS]));
    assert!(number(&whole, "op.latency_p99") > 0.3 && whole["window.latency_p99"] == whole["op.latency_p99"], "{whole}");
    assert_near(&whole, &[("ops.offered", 500.0), ("ops.goodput", 500.0), ("hosts.utilisation", 0.5)]);
    assert_near(&cut, &[("window.latency_p99", 0.001), ("window.answered", 1_001.0), ("ops.unanswered", 0.0)]);
    assert_near(&cut, &[("ops.offered", 500.0), ("ops.goodput", 500.0), ("hosts.utilisation", 0.5)]);
    for (name, value) in whole.as_object().unwrap().iter().filter(|(name, _)| !is_windowed(name)) {
        assert_eq!(&cut[name], value, "{name}");
    }
}

#[test]
fn the_window_follows_the_clients() {
    let limited = "workload.clients[0].operations=1500";
    let second = r#"workload.clients=[{ at = "1s", until = "3s", every = "2ms" }, { at = "8s", until = "10s", every = "2ms" }]"#;
    let cases =
        [&[limited][..], &[limited, MARGINS], &[second], &[second, MARGINS], &[r#"workload.reads=[{ at = "11s", from = 0 }]"#]];
    for settings in sample(2, cases) {
        assert_near(&metrics(SERVER, settings), &[("ops.offered", 500.0), ("ops.goodput", 500.0), ("hosts.utilisation", 0.5)]);
    }
    let too_few = ["workload.clients[0].operations=100", MARGINS];
    assert!(metrics(SERVER, &too_few)["ops.goodput"].is_null());
    assert_contains(&TestFolder::with("s.toml", SERVER).run(&args("run s.toml", &too_few)).stdout, &["Window       empty"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_link_is_as_busy_as_its_bytes_require() {
    let every = effort("40ms", "10ms");
    let clients = &format!(r#"workload.clients=[{{ until = "4s", every = "{every}", mix = {{ updates = 1 }}, homes = 0 }}]"#);
    let data = "expect.counted=bytes(kind = data) > 0B";
    let run =
        |bandwidth: &str| metrics(CLUSTER, &["protocol=best-effort-broadcast", "nodes=2", "hosts=[]", clients, data, bandwidth]);
    let fast = run("network.bandwidth=100KB/s");
    assert_near(&fast, &[("links.utilisation", number(&fast, "bytes(kind = data)") / 400_000.0), ("ops.overloaded", 0.0)]);
    // The clients get their answers at once, and only the link's queue shows the backlog.
    assert_near(&run("network.bandwidth=100B/s"), &[("ops.unanswered", 0.0), ("ops.overloaded", 1.0)]);
}

/// Runs `CLUSTER` with clients that send for 3.2 s. `load` sets their number and speed.
fn run_cluster(load: &str, settings: &[&str]) -> Value {
    let clients = format!(
        r#"workload.clients=[{{ at = "500ms", until = "3700ms", mix = {{ updates = 1 }}, keys = 1000, ask = "sticky", {load} }}]"#
    );
    let found = metrics(CLUSTER, &[settings, &[&clients]].concat());
    assert!(number(&found, "window.answered") + number(&found, "window.unknown") >= 10_000.0, "{settings:?}, {load}: {found}");
    found
}

/// With at most `batch` requests in a proposal, the busiest host can serve `capacity` a second, and `clients` in a closed loop
/// saturate it.
fn check_goodput(protocol: &str, batch: u32, capacity: f64, clients: u32) {
    let windows = [r#"window={ warm-up = "300ms", cool-down = "100ms" }"#, "window={}"];
    let (chosen, batch) = (format!("protocol={protocol}"), format!("protocol.{protocol}.batch={batch}"));
    let open_loop = (r#"count = 8, rate = "4000/s""#, format!(r#"count = 8, rate = "{}/s""#, 1.1 * capacity));
    let closed_loop =
        (r#"count = 400, think = { exponential = { mean = "50ms" } }"#, format!(r#"count = {clients}, think = "0s""#));
    for (index, (light, heavy)) in [open_loop, closed_loop].into_iter().enumerate() {
        for window in windows {
            let below = run_cluster(light, &[&chosen, window]);
            let share = number(&below, "ops.goodput") / number(&below, "ops.offered");
            assert!((share - 1.0).abs() <= 0.02 && below["ops.overloaded"] == 0.0, "{light}, {window}: {below}");
            let above = run_cluster(&heavy, &[&chosen, &batch, window]);
            let (goodput, is_open_loop) = (number(&above, "ops.goodput"), index == 0);
            assert!(goodput <= capacity && number(&above, "hosts.utilisation") > 0.8, "{heavy}, {window}: {above}");
            assert!(is_open_loop || goodput > 0.8 * capacity, "{heavy}, {window}: {above}");
            assert_eq!(above["ops.overloaded"] == 1.0, is_open_loop, "{heavy}, {window}");
        }
    }
}

#[test]
#[ignore = "slow: the bounds on the rates need 10,000 operations in each run"]
fn goodput_of_raft_is_the_offered_rate_up_to_the_capacity() {
    check_goodput("raft", 64, 10_000.0, 2_000);
}

#[test]
#[ignore = "slow: the bounds on the rates need 10,000 operations in each run"]
fn goodput_of_multi_paxos_is_the_offered_rate_up_to_the_capacity() {
    check_goodput("multi-paxos", 64, 10_000.0, 2_000);
}

/// For each batch of four, the primary handles four requests, three prepares and three commits.
#[test]
#[ignore = "slow: the bounds on the rates need 10,000 operations in each run"]
fn goodput_of_pbft_is_the_offered_rate_up_to_the_capacity() {
    check_goodput("pbft", 4, 4_000.0, 400);
}

#[test]
#[ignore = "slow: the bounds on the rates need 10,000 operations in each run"]
fn goodput_of_hotstuff_is_the_offered_rate_up_to_the_capacity() {
    check_goodput("hotstuff", 2_000, 10_000.0, 2_000);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn overload_is_told_from_saturation_and_from_faults() {
    let clients = |load: &str| format!(r#"workload.clients=[{{ at = "1s", until = "5s", keys = 1000, {load} }}]"#);
    let (near, over) = (clients(r#"rate = "950/s""#), clients(r#"rate = "1200/s""#));
    let (light, closed) = (clients(r#"rate = "600/s""#), clients(r#"count = 200, think = "0s""#));
    let late = r#"workload.clients=[{ at = "1s", until = "5s", every = "2ms" }, { at = "4s", until = "5s", every = "1ms" }]"#;
    let spike = r#"workload.clients=[{ at = "1s", until = "5s", every = "2ms" }, { at = "2s", until = "3s", every = "1ms" }]"#;
    let (random, timeout) = (r#"hosts.service={ exponential = { mean = "1ms" } }"#, "workload.clients[0].timeout=50ms");
    let lossy = ["network.client-latency=1ms", "network.loss=0.2"];
    let cases = [
        (vec![&*near, random], false),
        (vec![&*near, random, timeout], false),
        (vec![&*closed, random], false),
        (vec![&*light, random, "hosts.inbox=2"], false),
        (vec![&*light, lossy[0], lossy[1]], false),
        (vec![spike], false),
        (vec![&*near, r#"faults=[{ at = "2s", for = "1s", pause = 0 }]"#], false),
        (vec![&*light, r#"faults=[{ at = "3500ms", for = "1s", pause = 0 }]"#], false),
        (vec![&*light, r#"faults=[{ at = "2s", for = "2s", pause = 0 }]"#, "hosts.inbox=50"], false),
        (vec![&*light, r#"faults=[{ at = "3s", crash = 0 }]"#], false),
        (vec![&*over], true),
        (vec![&*over, "duration=5s"], true),
        (vec![&*over, timeout], true),
        (vec![&*over, "hosts.inbox=50"], true),
        (vec![&*over, "hosts.inbox=3", lossy[0], timeout], true),
        (vec![&*over, "hosts.inbox=50", "hosts.overflow=crash"], true),
        (vec![late], true),
    ];
    for (settings, is_overloaded) in effort(&cases[9..11], &cases[..]) {
        let seeds = effort("2", "40");
        let report = TestFolder::with("s.toml", SERVER).json(&[&args("run s.toml", settings)[..], &["--seeds", seeds]].concat());
        // The rule allows for chance, so it errs in a few runs of a hundred.
        let share = number(&report["metrics"]["ops.overloaded"], "mean");
        assert!((share - f64::from(*is_overloaded)).abs() <= 0.05, "{settings:?}: {share}");
    }
}

#[test]
fn timeouts_do_not_hide_a_queue_inside_the_protocol() {
    let (until, shorter) = effort(("1s", &["duration=1300ms"][..]), ("3s", &[]));
    let clients =
        &format!(r#"workload.clients=[{{ until = "{until}", rate = "300/s", mix = {{ updates = 1 }}, timeout = "200ms" }}]"#);
    let cases = [("batch=64", false), ("batch=1", true), ("verify-time=5ms", true)];
    for &(option, is_overloaded) in effort(&cases[1..2], &cases[..]) {
        let found = metrics(
            CLUSTER,
            &[&["protocol=hotstuff", &format!("protocol.hotstuff.{option}"), "hosts=[]", clients], shorter].concat(),
        );
        let seen = [found["ops.overloaded"] == 1.0, number(&found, "ops.unanswered") > 0.5];
        assert_eq!(seen, [is_overloaded; 2], "{option}: {found}");
        assert_eq!(number(&found, "hosts.utilisation") > 0.99, option.starts_with("verify"), "{option}: {found}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn latencies_of_the_window_are_pooled_alike_in_runs_tables_and_sweeps() {
    let random = SERVER.replace("every = \"2ms\"", effort("rate = \"30/s\"", "rate = \"300/s\""));
    let scenario = format!("{random}[[faults]]\nat = \"1s\"\nfor = \"400ms\"\npause = 0\n[window]\nwarm-up = \"1s\"\n");
    let expectations = "[expect]\nwindow = \"p50(window.latency) <= 20ms\"\n\
        all = \"p99(op.latency, over = operations) <= 20ms\"\n";
    let folder = TestFolder::with("s.toml", &scenario);
    folder.write("e.toml", scenario + expectations);
    let report = folder.json(&words("run e.toml --seeds 3"));
    let p99 = |pooled: &str| report[pooled]["latency"]["p99"].clone();
    let judged =
        |report: &Value| items(&report["expectations"]).iter().map(|e| json!([e["verdict"], e["value"]])).collect::<Value>();
    assert_eq!(judged(&report), json!([["held", report["window"]["latency"]["p50"]], ["failed", p99("operations")]]));
    assert_eq!(number(&report["window"], "answered"), (3.0 * number(&report["metrics"]["window.answered"], "mean")).round());
    assert_eq!(judged(&folder.json(&words("run e.toml")))[0][0], "held");
    for name in ["s", "e"] {
        let text = folder.run(&words(&format!("sweep {name}.toml --seeds 3 --out {name}"))).with_any_verdict();
        assert_contains(&text, &["window.latency over "]);
        let point = folder.json(&["merge", name])["verdicts"][0].take();
        assert_eq!(point["window"], report["window"], "{name}");
        assert!(name == "s" || judged(&point) == judged(&report), "{point}");
    }
    folder.write("t.toml", table("3", "p99(window.latency, over = operations)"));
    assert_eq!(folder.json(&["table", "t.toml"])["rows"][0]["cells"][0]["measured"], p99("window"));
}

fn table(seeds: &str, measure: &str) -> String {
    format!(
        "schema = 1\nname = \"t\"\nsummary = \"Latency\"\nsource = \"none\"\nscenario = \"s.toml\"\nseeds = {seeds}\n\
         [[columns]]\nname = \"one\"\n[[rows]]\nname = \"tail\"\nmeasure = \"{measure}\"\n"
    )
}

#[test]
fn a_burst_that_outlasts_its_window_is_overload() {
    let burst = "schema = 1\nname = 'burst'\nduration = '60s'\nnodes = 'auto'\nprotocol.services.service.app.service-time = '30ms'\n\
                 [[workload.clients]]\nrate = '2000/s'\nuntil = '100ms'\n";
    let (ample, fast) = ("protocol.services.service.app.workers=1000", "protocol.services.service.app.service-time=100us");
    let random = "protocol.services.service.app.service-time={ exponential = { mean = '1s' } }";
    let cases = [
        (vec![], true),
        (vec!["duration=500ms"], true),
        (vec!["workload.clients[0].timeout=200ms"], true),
        (vec![random], true),
        (vec![ample], false),
        (vec![ample, random, "workload.clients[0].rate=20000/s", "workload.clients[0].until=10ms"], false),
        (vec![fast, "network.client-latency=1s"], false),
        (vec![fast, "faults=[{ at = '10ms', for = '1s', pause = 0 }]"], false),
    ];
    for (settings, is_overloaded) in sample(2, cases) {
        let report = TestFolder::with("s.toml", burst).json(&[&args("run s.toml", &settings)[..], &["--seeds", "4"]].concat());
        assert_eq!(number(&report["metrics"]["ops.overloaded"], "mean"), f64::from(is_overloaded), "{settings:?}");
    }
}

#[test]
fn overload_and_unanswered_operations_are_shown_with_the_results() {
    let heavy = SERVER.replace("2ms", "500us").replace("5s", "2s") + "timeout = \"300.25ms\"\n[window]\nwarm-up = \"200ms\"\n";
    let folder = TestFolder::with("s.toml", heavy + "[expect]\nfast = \"window.answered > 0\"\n");
    folder.write("t.toml", table("1", "window.latency_p99"));
    let (one_run, two_runs) =
        ("excludes 1,400 of 1,600 operations of the window", "excludes 2,800 of 3,200 operations of the window");
    let sweep = "sweep s.toml --vary workload.clients[0].every=2ms,500us --seeds 2 --out sweep";
    let cases = [
        ("run s.toml", None, &["Overloaded the wait in a host's inbox keeps growing", "goodput 500/s", one_run][..]),
        ("run s.toml --full", None, &["overloaded: the wait", one_run]),
        ("run s.toml --seeds 2", None, &["Overloaded in 2 of 2 runs", two_runs]),
        ("run s.toml --seeds 2 --full", None, &["overloaded: in 2 of 2 runs", two_runs]),
        ("run s.toml --seeds 2 --format json", None, &["\"overloaded\": true"]),
        ("table t.toml", None, &["299ms* (overloaded)", one_run]),
        ("table t.toml --format json", None, &["\"overloaded\": true"]),
        ("table t.toml --format csv", None, &["overloaded in 1 of 1 run"]),
        (sweep, None, &["every=2ms: held window", "every=500us: held, overloaded in 2 of 2 runs", two_runs]),
        ("merge sweep", Some("sweep/summary.md"), &["| overloaded |", "| 87.5 % | 2 of 2 runs |"]),
        ("merge sweep", Some("sweep/summary.csv"), &["max,overloaded,", ",false,0.002,", ",true,0.0005,"]),
        ("merge sweep --format json", None, &["\"overloaded\": false", "\"overloaded\": true"]),
    ];
    for (command, file, phrases) in sample(2, cases) {
        let output = folder.run(&words(command));
        check(&output, 0, &[]);
        assert_contains(&collapse_whitespace(&file.map_or(output.stdout, |file| folder.read(file))), phrases);
    }
    assert!(!folder.run(&args("run s.toml", &["workload.clients[0].every=2ms"])).stdout.contains("verloaded"));
}

#[test]
fn a_window_without_room_is_an_error() {
    let folder = TestFolder::with("s.toml", SERVER);
    for (settings, message) in [
        (&["window.warm-up=3s", "window.cool-down=1s"][..], "leave nothing of the 4s in which clients are active"),
        (&["window.warm-up=1s", "workload={}"], "no clients send over a period of time"),
        (&["window.warmup=1s"], "did you mean \"warm-up\""),
        (&["expect.x=p99(window.latency_p99, over = operations) < 1s"], "write p99(window.latency)"),
    ] {
        check(&folder.run(&args("run s.toml", settings)), 2, &[message]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn copies_of_a_scenario_measure_the_same() {
    let folder = TestFolder::with("s.toml", SERVER.replace("every = \"2ms\"", effort("rate = \"5/s\"", "rate = \"30/s\"")));
    let windowed = |report: Value| {
        let metrics = report["metrics"].as_object().unwrap();
        metrics.iter().filter(|(name, _)| is_windowed(name)).map(|(_, value)| value.clone()).collect::<Value>()
    };
    let original = windowed(folder.json(&args("run s.toml --record recorded.toml", &[MARGINS])));
    folder.write("shown.toml", folder.run(&args("show s.toml", &[MARGINS])).success());
    for copy in ["recorded.toml", "shown.toml"] {
        assert_eq!(windowed(folder.json(&["run", copy])), original, "{copy}");
    }
    // The smallest run that fails has no room for the window.
    check(&folder.run(&args("shrink s.toml --out small.toml", &[MARGINS, "expect.none=ops.ok == 0"])), 0, &[]);
}

#[test]
fn a_run_that_is_metered_again_keeps_its_findings() {
    let scenario = SERVER.replace("until = \"5s\"", "operations = 100");
    let command = words("run s.toml --format json --set window.cool-down=50ms --set expect.a=answered");
    let report: Value = serde_json::from_str(&TestFolder::with("s.toml", scenario).run(&command).success()).unwrap();
    assert_eq!(items(&report["checks"]).iter().find(|check| check["name"] == "answered").unwrap()["cases"], 100);
}
