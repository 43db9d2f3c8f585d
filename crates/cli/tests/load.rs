//! Tests what quorate says about runs that end while clients are active or hosts are overloaded: liveness checks, the check
//! `answered`, `ops.goodput`, and the unanswered operations behind a latency.

use crate::common::{self, TestFolder, assert_contains, collapse_whitespace, effort, is_thorough, items, sample, select};
use serde_json::Value;

/// Clients write until the last instant.
const BUSY: &str = r#"
schema = 1
name = "busy"
duration = "2s"
nodes = 4
protocol = "raft"

[network]
latency = "20ms"

[[workload.clients]]
count = 4
at = "1s"
rate = "200/s"
mix = { updates = 1 }
keys = 50
"#;

/// One server that takes 1 ms for each request.
const SERVER: &str = r#"
schema = 1
name = "server"
duration = "40s"
nodes = 1
protocol = "local"

[hosts]
service = "1ms"

[[workload.clients]]
at = "1s"
until = "3s"
every = "500us"
mix = { updates = 1 }
timeout = "100.25ms"

[expect]
fast = "op.latency_p99 <= 1s"
"#;

fn args<'a>(command: &[&'a str], settings: &[&'a str]) -> Vec<&'a str> {
    command.iter().copied().chain(settings.iter().flat_map(|setting| ["--set", setting])).collect()
}

fn run(scenario: &str, settings: &[&str]) -> Value {
    let output = TestFolder::with("s.toml", scenario).run(&args(&["run", "s.toml", "--format", "json"], settings));
    assert!(output.status != 2, "{settings:?}: {}", output.stderr);
    output.json()
}

/// The verdict and the evidence of a check.
fn check<'r>(report: &'r Value, name: &str) -> (&'r str, &'r str) {
    let check = items(&report["checks"]).iter().find(|check| check["name"] == name).unwrap_or_else(|| panic!("no check {name}"));
    (check["verdict"].as_str().unwrap(), check["evidence"].as_str().unwrap_or_default())
}

/// Asserts that the run is too short for the check, and that the check holds with the settings that the report names.
fn check_too_short(scenario: &str, settings: &[&str], name: &str) {
    let report = run(scenario, settings);
    let (verdict, evidence) = check(&report, name);
    assert_eq!((report["verdict"].as_str(), verdict), (Some("undecided"), "unknown"), "{settings:?}: {evidence}");
    let advice = evidence.lines().next().unwrap().split_once(" with ").unwrap().1;
    let key = |setting: &str| setting.split('=').next().unwrap().to_string();
    let kept = settings.iter().copied().filter(|setting| advice.split(", ").all(|advised| key(advised) != key(setting)));
    let longer = run(scenario, &kept.chain(advice.split(", ")).collect::<Vec<_>>());
    assert_eq!(check(&longer, name).0, "ok", "{settings:?}, {advice}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn no_protocol_is_accused_because_clients_ran_until_the_end() {
    for protocol in sample(4, &common::simulated_protocols()) {
        let name = protocol["name"].as_str().unwrap();
        // This type loses concurrent additions by design.
        if name == "read-add-write" {
            continue;
        }
        let report = run(BUSY, &[&format!("protocol={name}"), "nodes=7"]);
        assert_ne!(report["verdict"], "failed", "{name}: {}", report["checks"]);
    }
}

#[test]
fn a_run_that_is_too_short_names_the_settings_that_decide_it() {
    let backlog =
        ["protocol={hotstuff={batch=1}}", "duration=15s", "workload.clients[0].until=2s", "workload.clients[0].timeout=1s"];
    let cases = [
        (&["protocol=gossip", "hosts.service=100ms"][..], "converges"),
        (&["protocol=or-set", "hosts.service=100ms"], "nothing-lost"),
        (&backlog, "termination"),
        (&["expect.all=answered", "hosts.service=10ms"], "answered"),
    ];
    for (settings, name) in sample(1, cases) {
        check_too_short(BUSY, settings, name);
    }
    if is_thorough() {
        // Retransmissions arrive faster than the hosts handle them, so the queues never drain.
        let collapsed = run(BUSY, &["protocol=reliable-broadcast", "hosts.service=20ms"]);
        assert_eq!(collapsed["verdict"], "undecided");
        assert_contains(check(&collapsed, "agreement").1, &["a backlog remains", "lower the load"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_bound_on_convergence_is_decided_whether_or_not_clients_send() {
    let cases = [("convergence.time <= 1ms", 1), ("p50(convergence.time) <= 1ms", 1), ("updates.lost == 0", 0)];
    for (bound, status) in sample(1, cases) {
        for until in ["2s", "1990ms"] {
            let settings = [&format!("expect.soon={bound}"), &format!("workload.clients[0].until={until}"), "protocol=gossip"];
            for seeds in ["1", "3"] {
                let output = TestFolder::with("s.toml", BUSY).run(&args(&["run", "s.toml", "--seeds", seeds], &settings));
                assert_eq!(output.status, status, "{settings:?}, {seeds} seeds: {}", output.stdout);
            }
        }
    }
}

#[test]
fn a_violation_that_time_does_not_mend_still_fails() {
    let partition = r#"faults=[{ at = "1500ms", partition = { isolate = 0 } }]"#;
    for settings in
        sample(1, [["protocol=gossip", partition], ["protocol=raft", partition], ["protocol=lww-register", partition]])
    {
        assert_eq!(check(&run(BUSY, &settings), "converges").0, "not-judged", "{settings:?}");
        let expected = [&settings[..], &["expect.it=converges"]].concat();
        assert_eq!(check(&run(BUSY, &expected), "converges").0, "violation", "{settings:?}");
    }
    if is_thorough() {
        let livelock = ["protocol.paxos.backoff-max=10ms", "expect.all=answered"];
        let report = common::json(&args(&["run", "course/duel", "--format", "json"], &livelock));
        assert_eq!(check(&report, "answered").0, "violation");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn answered_covers_the_operations_after_the_last_fault() {
    let stopping = ["expect.all=answered", "duration=6s", "workload.clients[0].until=4s", "workload.clients[0].timeout=1s"];
    let cases = [
        ("seed=1", "ok", ""),
        (r#"faults=[{ at = "1s", for = "2s", crash = "all" }]"#, "ok", ""),
        (
            r#"faults=[{ at = "1s", for = "4s", crash = "all" }]"#,
            "unknown",
            "no operation started after the last fault or repair at 5s",
        ),
        (r#"faults=[{ at = "2s", pause = "all" }]"#, "unknown", "the fault \"pause\" of n0 at 2s lasts until the end"),
        (r#"faults=[{ at = "2s", crash = "all" }]"#, "unknown", "was refused"),
        ("hosts.service=100ms", "violation", "with a timeout of 1s"),
    ];
    for (setting, verdict, evidence) in sample(3, cases) {
        let report = run(BUSY, &[&stopping[..], &["protocol=gossip", setting]].concat());
        let found = check(&report, "answered");
        assert!(found.0 == verdict && found.1.contains(evidence), "{setting}: {found:?}");
    }
    assert!(items(&run(BUSY, &[])["checks"]).iter().all(|check| check["name"] != "answered"));
}

#[test]
fn an_expected_check_is_judged_even_if_the_protocol_does_not_promise_it() {
    let scenario = r#"
        schema = 1
        name = "failover"
        duration = "12s"
        nodes = 3
        protocol.primary-backup = { mode = "asynchronous", failover = "view-server" }
        faults = [{ at = "2s", for = "4s", partition = { isolate = 0 } }]
        workload.updates = [{ at = "2200ms", from = 0 }]
        workload.reads = [{ at = "9s", from = 1 }]
    "#;
    let expected = ["expect.order=linearizable", "expect.kept=nothing-lost"];
    for (settings, overall, verdict) in [
        (&[][..], "held", "not-judged"),
        (&expected, "failed", "violation"),
        (&[expected[0], expected[1], "workload.updates[0].at=1s"], "held", "ok"),
    ] {
        let report = run(scenario, settings);
        let found = (report["verdict"].as_str().unwrap(), check(&report, "linearizable").0, check(&report, "nothing-lost").0);
        assert_eq!(found, (overall, verdict, verdict), "{settings:?}");
    }
    for (scenario, setting, name) in
        [("locks/failover", "seed=1", "mutual-exclusion"), ("crdt/clocks", "protocol.lww-register.clock=wall", "no-lost-update")]
    {
        let verdict = |expect: &str| {
            check(&common::json(&args(&["run", scenario, "--format", "json"], &[setting, expect])), name).0.to_string()
        };
        assert_eq!([verdict("expect={}"), verdict(&format!("expect.it={name}"))], ["not-judged", "violation"], "{scenario}");
    }
}

#[test]
fn an_undecided_result_is_not_called_a_failure() {
    let output = TestFolder::with("s.toml", BUSY).run(&args(&["run", "s.toml"], &["protocol=or-set", "hosts.service=100ms"]));
    common::check(&output, 3, &[]);
    assert_contains(
        &collapse_whitespace(&output.stdout),
        &["is undecided, and 1 more undecided result", "the run is too short: "],
    );
    assert!(!output.stdout.contains("fail") && !output.stdout.contains("violated"), "{}", output.stdout);
}

#[test]
fn goodput_is_the_offered_rate_up_to_the_capacity() {
    let patient = ["workload.clients[0].timeout=30s", "workload.clients[0].until=21s"];
    let far =
        ["hosts.service=1us", r#"network.client-latency={ uniform = ["50ms", "250ms"] }"#, "workload.clients[0].every=200us"];
    let read_at_the_end = r#"workload.reads=[{ at = "39s", from = 0 }]"#;
    let cases = [
        (vec![patient[0], patient[1], "workload.clients[0].every=2ms"], 499.0, 501.0),
        (vec![patient[0], patient[1], "workload.clients[0].every=2ms", read_at_the_end], 499.0, 501.0),
        // The latency is 15 % of the time for which the clients send.
        ([&far[..], &[patient[0]]].concat(), 4_950.0, 5_050.0),
        ([&far[..], &[patient[0], "duration=3s"]].concat(), 4_900.0, 5_100.0),
        // The clients offer twice the capacity. The backlog is served later, is cut off, or is dropped.
        (vec![patient[0], "workload.clients[0].until=6s"], 990.0, 1_000.0),
        (vec![patient[0], "workload.clients[0].until=6s", "duration=6s"], 990.0, 1_000.0),
        (vec![patient[0], "workload.clients[0].until=6s", "hosts.inbox=1000"], 990.0, 1_000.0),
        // Only the first 200 operations are answered before their timeout.
        (vec![], 98.0, 101.0),
    ];
    for (settings, low, high) in select(cases, |(settings, ..)| settings.is_empty()) {
        let goodput = run(SERVER, &settings)["metrics"]["ops.goodput"].as_f64().unwrap();
        assert!((low..=high).contains(&goodput), "{settings:?}: {goodput}");
    }
}

#[test]
fn tables_and_figures_name_a_large_share_of_refusals() {
    // Each transfer takes 1 from the same account, so a balance of 5 leaves 15 of the 20 refused.
    let scenario =
        "schema = 2\nname = 's'\nduration = '1s'\nnodes = 3\nprotocol.two-phase-commit = { object = 'bank', balance = 5 }
        workload.transactions = [{ at = '0s', from = 0, count = 20, every = '20ms', updates = 2, amount = 1 }]";
    let folder = TestFolder::with("s.toml", scenario);
    for (command, phrase) in [("run --columns", "held; 75 % refused"), ("plot --width double --y", "refusals: up to 100 %")] {
        let text = folder.run(&common::words(&format!("{command} op.latency s.toml --vary balance=0,5,99 --seeds 2"))).success();
        assert!(text.contains(phrase), "{text}");
    }
    let changed = folder.run(&common::words("validate s.toml --set protocol=three-phase-commit --set balance=5")).stderr;
    assert!(changed.contains("does not use these options (object)"), "{changed}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_latency_comes_with_a_large_share_of_unanswered_operations() {
    // About a tenth of the time and of the timeout leaves the same share unanswered.
    let shorter = SERVER.replace("\"3s\"", "\"1200.5ms\"").replace("100.25ms", "10.75ms");
    let folder = TestFolder::with("s.toml", effort(shorter.as_str(), SERVER));
    let table = "schema = 1\nname = \"t\"\nsummary = \"Latency\"\nsource = \"none\"\nscenario = \"s.toml\"\nseeds = 1\n\
        [[columns]]\nname = \"one\"\n[[rows]]\nname = \"tail\"\nmeasure = \"op.latency_p99\"\n";
    folder.write("t.toml", table);
    let (light, loads) = ("workload.clients[0].every=2ms", "workload.clients[0].every=2ms,500us");
    let (one_run, two_runs) = effort(
        ("excludes 380 of 400 operations (95 %)", "excludes 760 of 800 operations (95 %)"),
        ("excludes 3,800 of 3,999 operations (95 %)", "excludes 7,600 of 7,998 operations (95 %)"),
    );
    // Each case has a command, the file that it writes (or none for standard output), a phrase, and the number of its occurrences.
    for (command, file, phrase, count) in [
        ("run s.toml --out after", None, effort("380 updates got no answer", "3,800 updates got no answer"), 1),
        ("run s.toml --full", None, one_run, 2),
        ("run s.toml --seeds 2", None, two_runs, 1),
        ("run s.toml --seeds 2 --full", None, two_runs, 1),
        ("check s.toml --seeds 2 --all", None, "operations got no answer", 1),
        (&format!("run s.toml --set {light} --full --out before"), None, "no answer", 0),
        ("diff before after", None, &format!("each latency now {one_run}"), 1),
        ("report s.toml --seed 1 --out r.html", Some("r.html"), one_run, 1),
        (&format!("plot s.toml --vary {loads} --kind latency --out l.svg"), Some("l.svg"), "(95 % unanswered)", 1),
        (&format!("sweep s.toml --vary {loads} --seeds 2 --out sweep"), Some("sweep/summary.md"), "| 95 % |", 4),
        ("plot sweep --out s.svg", Some("s.svg"), "Latency excludes unanswered operations: 95 % at", 1),
        ("table t.toml", None, one_run, 1),
        ("plot t.toml --out t.svg", Some("t.svg"), "Latency excludes unanswered operations: 95 % in tail", 1),
    ] {
        let output = folder.run(&common::words(command));
        let statuses = if command.starts_with("diff") { 3..=3 } else { 0..=1 };
        assert!(statuses.contains(&output.status), "{command}: {}", output.stderr);
        let text = collapse_whitespace(&file.map_or(output.stdout, |file| folder.read(file)));
        let found = text.matches(phrase).count();
        assert!(found >= count && (found == 0) == (count == 0), "{command}: {found} times \"{phrase}\" in {text}");
    }
}
