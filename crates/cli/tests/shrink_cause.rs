//! Tests that `shrink` and `why` keep the cause of a failure: the small run fails, for a bound by a measured value, and holds once
//! the setting that caused the failure is restored.

use crate::common::{Output, TestFolder, assert_contains, check, collapse_whitespace, effort, items, sample, words};
use serde_json::json;

const GOSSIP: &str = r#"schema = 1
name = "gossip"
duration = "8s"
nodes = 8

[parameters]
outage = "500ms"

[protocol.gossip]
fanout = 2
interval = "100ms"

[network]
latency = { uniform = ["1ms", "10ms"] }

[[faults]]
at = "200ms"
for = "300ms"
pause = 7

[[faults]]
at = "1s"
for = "outage"
partition = { groups = ["0..4", "4..8"] }

[[workload.updates]]
at = "1.1s"
from = 0
count = 3
every = "100ms"
"#;

const RAFT: &str = r#"schema = 1
name = "raft"
duration = "5s"
nodes = 3

[parameters]
down = 1

[protocol.raft]

[network]
latency = "5ms"

[[faults]]
at = "1.5s"
for = "1.5s"
crash = "0..down"

[[workload.clients]]
count = 2
at = "1s"
until = "3.5s"
rate = "10/s"
timeout = "1s"
retries = { attempts = 5, patience = "200ms", elsewhere = true }
"#;

/// The scenario, a bound that it meets, a key, the value with which it misses the bound, and the key's original value.
const CASES: [(&str, &str, &str, &str, &str); 24] = [
    (GOSSIP, "convergence.time <= 1s", "parameters.outage", "3s", "500ms"),
    (GOSSIP, "convergence.after_heal <= 400ms", "protocol.gossip.interval", "900ms", "100ms"),
    (GOSSIP, "convergence.rounds <= 10", "faults[1].for", "3s", "500ms"),
    (GOSSIP, "messages.total <= 3000", "protocol.gossip.fanout", "6", "2"),
    (GOSSIP, "messages.per_op <= 1000", "protocol.gossip.fanout", "6", "2"),
    (GOSSIP, "messages.dropped <= 100", "network.loss", "0.4", "0"),
    (GOSSIP, "messages.delivered >= 2000", "network.loss", "0.4", "0"),
    (GOSSIP, "messages.duplicated == 0", "network.duplication", "0.3", "0"),
    (GOSSIP, "messages.to_convergence <= 700", "protocol.gossip.fanout", "6", "2"),
    (GOSSIP, "bytes.total <= 100KB", "nodes", "16", "8"),
    (GOSSIP, "links.wait_max <= 5ms", "network.bandwidth", "2KB/s", "1GB/s"),
    (RAFT, "availability >= 50%", "parameters.down", "2", "1"),
    (RAFT, "availability.longest_gap <= 1s", "parameters.down", "2", "1"),
    (RAFT, "availability.recovery <= 1s", "parameters.down", "2", "1"),
    (RAFT, "leader.longest_gap <= 1s", "parameters.down", "2", "1"),
    (RAFT, "ops.ok >= 10", "parameters.down", "2", "1"),
    (RAFT, "ops.throughput >= 2", "workload.clients[0].rate", "2/s", "10/s"),
    (RAFT, "ops.retries == 0", "network.latency", "30ms", "5ms"),
    (RAFT, "op.latency <= 20ms", "network.latency", "30ms", "5ms"),
    (RAFT, "op.latency_p99 <= 50ms", "disks.sync", "30ms", "1us"),
    (RAFT, "hosts.busy_max <= 10%", "hosts.service", "8ms", "1us"),
    (RAFT, "disk.forced_writes <= 50", "workload.clients[0].rate", "40/s", "10/s"),
    (RAFT, "messages(role = heartbeat) <= 600", "protocol.raft.heartbeat", "10ms", "50ms"),
    (RAFT, "raft.messages_per_commit <= 15", "protocol.raft.heartbeat", "10ms", "50ms"),
];

impl TestFolder {
    fn with_bound(scenario: &str, bound: &str) -> TestFolder {
        TestFolder::with("large.toml", format!("{scenario}\n[expect]\nbound = \"{bound}\"\n"))
    }

    /// Shrinks `large.toml` to `small.toml`.
    fn shrink(&self, flags: &str) -> Output {
        let runs = effort(20, 300);
        let output = self.run(&words(&format!("shrink large.toml --runs {runs} --out small.toml {flags}")));
        check(&output, 0, &[]);
        output
    }

    /// Asserts that `small.toml` fails by a measured value of `metric`, and holds with the override. Returns the value.
    #[track_caller]
    fn check_cause(&self, metric: &str, restored: &str) -> f64 {
        let small = self.read("small.toml");
        let report = self.json(&["run", "small.toml"]);
        assert_eq!(report["expectations"][0]["verdict"], "failed", "{small}");
        let restored = self.run(&["run", "small.toml", "--set", restored]);
        assert_eq!(restored.status, 0, "{}{}{small}", restored.stdout, restored.stderr);
        report["metrics"][metric].as_f64().unwrap_or_else(|| panic!("{metric} has no value: {small}"))
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_shrunk_run_misses_the_bound_and_holds_without_the_cause() {
    for (scenario, bound, key, failing, original) in sample(1, CASES) {
        let folder = TestFolder::with_bound(scenario, bound);
        check(&folder.run(&["run", "large.toml"]), 0, &[]);
        let output = folder.shrink(&format!("--set {key}={failing}"));
        let metric = bound.rsplitn(3, ' ').last().unwrap();
        let value = folder.check_cause(metric, &format!("{key}={original}"));
        println!("{bound}, {key}={failing}: {value}; {}", output.stdout.lines().next().unwrap());
    }
}

#[test]
#[ignore = "slow: the guess tries the settings of the scenario one by one"]
fn a_cause_in_the_file_is_guessed_or_named() {
    let cases = [
        (RAFT, "availability.longest_gap <= 1s", ("down = 1", "down = 2"), "parameters.down=1"),
        (RAFT, "ops.ok >= 10", ("down = 1", "down = 2"), "parameters.down=1"),
        (GOSSIP, "convergence.time <= 1s", ("outage = \"500ms", "outage = \"3s"), "parameters.outage=500ms"),
        (GOSSIP, "messages.per_op <= 1000", ("fanout = 2", "fanout = 4"), "protocol.gossip.fanout=2"),
    ];
    for (scenario, bound, (from, to), restored) in cases {
        let folder = TestFolder::with_bound(&scenario.replace(from, to), bound);
        for flags in [String::new(), format!("--holds-with {restored}")] {
            folder.shrink(&flags);
            folder.check_cause(words(bound)[0], restored);
        }
        check(&folder.run(&words("shrink large.toml --holds-with ties=source")), 2, &["does not hold with"]);
        check(&folder.run(&words("shrink large.toml --holds-with nodez=3")), 2, &["nodez"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_parameter_still_selects_the_crashed_nodes() {
    let folder = TestFolder::new();
    let result = folder.json(&words("shrink course/committee --set parameters.crashes=2 --out small.toml"));
    assert_eq!((&result["faults"], &result["operations"]), (&json!(1), &json!(1)));
    assert_eq!(result["holds_with"], json!([["parameters.crashes=1"]]));
    assert!(folder.check_cause("commit.blocked", "parameters.crashes=1") > 3.0);
}

#[test]
#[ignore = "slow: both runs must be shrunk and lengthened"]
fn an_operation_that_the_end_cuts_off_is_another_failure() {
    let scenario = RAFT.replace("retries = ", "# ").replace("latency = ", "client-latency = \"5ms\"\nlatency = ");
    let folder = TestFolder::with_bound(&scenario, "ops.unknown == 0");
    folder.shrink("");
    for (change, status) in [("duration=20s", 1), ("faults=[]", 0)] {
        check(&folder.run(&["run", "small.toml", "--set", change]), status, &[]);
    }
    // If the original run fails for that reason only, a note says so.
    let folder = TestFolder::with_bound(RAFT, "ops.unknown == 0");
    let output = folder.shrink("--set faults=[] --set duration=3.5s --set network.client-latency=80ms");
    assert_contains(&collapse_whitespace(&output.stderr), &["holds if the original run goes on for 3.5s"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_that_converges_after_its_duration_keeps_its_cause() {
    let folder = TestFolder::with_bound(&GOSSIP.replace("8s", "2s"), "convergence.time <= 500ms");
    let slow = "--set protocol.gossip.interval=1s";
    assert!(folder.json(&words(&format!("run large.toml {slow}")))["metrics"]["rest.time"].as_f64() > Some(0.0));
    folder.shrink(&format!("{slow} --property bound"));
    assert!(folder.check_cause("convergence.time", "protocol.gossip.interval=100ms") > 0.5);
}

#[test]
fn why_does_not_count_a_missing_value_as_the_failure() {
    let folder = TestFolder::with_bound(GOSSIP, "convergence.after_heal <= 400ms");
    let only_partition = r#"faults=[{at="1s",for="500ms",partition={groups=["0..4","4..8"]}}]"#;
    let why = ["why", "large.toml", "--set", "protocol.gossip.interval=900ms", "--set", only_partition];
    let result = folder.json(&why);
    assert_eq!(result["with_all"]["result_in_seed"], "fails");
    assert_eq!(items(&result["faults"])[0]["without"], json!({ "in_seed": false, "in_others": 0, "result_in_seed": "no value" }));
    assert_contains(&folder.run(&why).stdout, &["  no value   0 fail "]);
}

#[test]
fn a_seed_that_shrinks_badly_is_reported() {
    let folder = TestFolder::new();
    let shrink = |flags: &str| folder.run(&words(&format!("shrink {flags} --format json")));
    let bad = shrink("course/dinner --set nodes=30 --set expect.quiet=messages.total<1 --runs 0");
    assert_eq!(bad.json()["small"], false);
    assert_contains(&collapse_whitespace(&bad.stderr), &["seed 1 shrank badly", "budget of runs is spent", "--seeds 20"]);
    check(&shrink("gossip/push --seeds 3"), 2, &["The seeds up to 3 have no failure"]);
}

#[test]
#[ignore = "slow: the run of a swarm must shrink until it counts as small"]
fn other_seeds_can_be_tried() {
    let folder = TestFolder::new();
    let shrink = |flags: &str| folder.run(&words(&format!("shrink {flags} --format json")));
    // Seed 5 holds, and seed 6 fails.
    let planted = "paxos/swarm --set variant=acceptor-amnesia --property promise-monotone --runs 200 --seed 5";
    check(&shrink(planted), 2, &["\"promise-monotone\" does not fail"]);
    let result = shrink(&format!("{planted} --seeds 5")).json();
    assert_eq!((&result["original_seed"], &result["small"]), (&json!(6), &json!(true)));
}

/// n3, which stores no key, holds a hint for n2 and is then away for longer than `gc-grace`. With three nodes the removed value
/// returns too, but because a replica misses the removal.
const OLD_HINT: &str = r#"schema = 1
name = "old-hint"
duration = "120s"
nodes = 4
variant = "delivers-expired-hints"
protocol.quorum-store = { coordinators = 1, gc-grace = "20s" }
faults = [{ at = "1s", for = "4s", crash = 2 }, { at = "4s", for = "60s", crash = 3 }]
workload.updates = { at = "2s", from = 3 }
workload.removes = { at = "10s", from = 0 }
workload.reads = { at = "100s", from = 1 }
expect.stays-deleted = "fresh-reads"
"#;

/// An invalidation overtakes the answer to a miss.
const STALE_FILL: &str = r#"schema = 1
name = "stale-fill"
duration = "4s"
nodes = 3
protocol.cache.leases = false
network.delay-by-kind = { rows = "500ms" }
workload.updates = { at = "1100ms", from = 2 }
workload.reads = { at = "1s", from = 1, count = 3, every = "1s" }
expect.fresh = "stays-invalidated"
"#;

/// Only the restart of the seed nodes is necessary, but a smaller cluster misses the bound with the other crash too.
const RESTARTED_SEEDS: &str = r#"schema = 1
name = "restarted-seeds"
duration = "400s"
nodes = 40
protocol.swim.reconnect-interval = "0s"
network.latency = { uniform = ["200us", "2ms"] }
faults = [
  { at = "5s", for = "40s", degrade = { within = "all", loss = 0.45 } },
  { at = "70s", for = "51s", crash = "30..40" },
  { at = "120s", for = "500ms", crash = "0..3" },
]
"#;

/// The balancer may draw the hung host twice, and so loses the clients of a closed loop one by one.
const HUNG_HOST: &str = r#"schema = 1
name = "hung-host"
duration = "8s"
nodes = "auto"
faults = [{ at = "1s", for = "6s", pause = 1 }]
workload.clients = [{ count = 12, think = "1ms" }]

[protocol.services.service]
proxy.call.app = { preset = "envoy", balancer = "two-choices", attempts = 1, deadline = "30s", eject-after = 0 }
app = { replicas = 4, workers = 50, service-time = { exponential = { mean = "50ms" } } }
"#;

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_option_that_cures_a_violation_is_guessed() {
    let folder = TestFolder::with("large.toml", STALE_FILL);
    assert_contains(&folder.shrink("").stdout, &["  Control      guessed: "]);
    let cure = "protocol.cache.leases=true";
    assert_contains(&folder.read("small.toml"), &[cure]);
    check(&folder.run(&["run", "small.toml"]), 1, &[]);
    check(&folder.run(&["run", "small.toml", "--set", cure]), 0, &[]);
}

#[test]
#[ignore = "slow: a few attempts would not shrink the run far enough to lose its cause"]
fn an_old_hint_stays_the_cause_of_a_value_that_returns() {
    let folder = TestFolder::with("large.toml", OLD_HINT);
    assert_contains(&folder.shrink("").stdout, &["  Control      variant=right\n"]);
    check(&folder.run(&["run", "small.toml"]), 1, &[]);
    check(&folder.run(&["run", "small.toml", "--set", "protocol.quorum-store.hinted-handoff=false"]), 0, &[]);
}

#[test]
#[ignore = "slow: the cause shows only in a cluster of 40 nodes that runs for minutes"]
fn a_necessary_fault_is_kept() {
    let folder = TestFolder::with_bound(RESTARTED_SEEDS, "membership.settled <= 10s");
    let result = folder.json(&words("shrink large.toml --runs 60"));
    assert_contains(&result["controls"].to_string(), &["without crash 0-2 at 120s"]);
    assert_contains(result["scenario"].as_str().unwrap(), &["crash = \"0..3\""]);
}

#[test]
#[ignore = "slow: the story must come from a run with hundreds of operations, and shrinking must finish"]
fn a_closed_loop_stays_closed_and_its_story_fits_two_screens() {
    let folder = TestFolder::with_bound(HUNG_HOST, "availability.longest_gap <= 1s");
    let cure = "protocol.services.service.proxy.call.app.distinct-choices=true";
    for flags in [String::new(), format!("--holds-with {cure}")] {
        let output = folder.shrink(&flags);
        folder.check_cause("availability.longest_gap", cure);
        assert_contains(&folder.read("small.toml"), &["think = \"1ms\""]);
        assert!(!output.stderr.contains("shrank badly"), "{}", output.stderr);
    }
    let unshrunk = folder.run(&words("shrink large.toml --runs 0 --out small.toml")).stdout;
    assert!(unshrunk.lines().count() <= 80, "{unshrunk}");
    assert_contains(&unshrunk, &["n1 pauses", "n1 resumes", "Sentences left out", "bound is violated"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_report_names_the_control_or_says_that_there_is_none() {
    let folder = TestFolder::with_bound(GOSSIP, "messages.total >= 1000000000");
    let output = folder.shrink("");
    assert_contains(&output.stdout, &["  Control      none found\n"]);
    assert_contains(&output.stderr, &["no setting was found"]);
    let size = effort("--runs 5 --set nodes=3", "--runs 400");
    // The check must hold under the control, and not only be left without a case.
    let planted =
        folder.run(&words(&format!("shrink gossip/clock-skew --set variant=wall-clock --seed 4 {size} --out small.toml")));
    assert_contains(&planted.stdout, &["  Control      variant=right\n"]);
    check(&folder.run(&words("run small.toml --set variant=right")), 0, &[]);
}

#[test]
#[ignore = "slow: a guess is dropped only after many other seeds have run"]
fn a_guess_that_no_other_seed_confirms_is_not_recommended() {
    // Fewer than one seed in a hundred splits the vote twice. Another heartbeat changes only which seeds do.
    let scenario = r#"schema = 1
name = "failover"
duration = "4s"
nodes = 5
protocol.raft = { election-min = "150ms", election-max = "300ms", heartbeat = "75ms" }
network.latency = "7.5ms"
faults = [{ at = "2s", crash = "leader" }]
expect.back = "leader.recovery <= 400ms"
"#;
    let result = TestFolder::with("s.toml", scenario).json(&words("shrink s.toml --seed 197 --runs 100"));
    assert_eq!((&result["controls_guessed"], &result["holds_with"]), (&json!(true), &json!([])));
    assert_contains(&result["controls"].to_string(), &["heartbeat"]);
}

#[test]
#[ignore = "slow: the scenario is minimal, and why runs it without each fault"]
fn a_run_that_excuses_a_promised_check_does_not_fail_in_the_same_way() {
    // The primary forgets an item that the archive lacks. While the archive is down, no write is promised to be kept.
    let scenario = r#"schema = 1
name = "early-removal"
duration = "2s"
nodes = 3
variant = "remove-before-confirm"
protocol.archive = { archive-after = "500ms", interval = "100ms" }
network.latency = "1ms"
faults = [{ at = "500ms", crash = 2 }, { at = "1100ms", for = "10ms", crash = 0 }, { at = "1300ms", restart = 2 }]
workload.updates = [{ at = "100ms", from = 0 }]
expect.kept = "writes-kept"
"#;
    let why = TestFolder::with("s.toml", scenario).json(&words("why s.toml --seeds 2"));
    assert_eq!(why["with_all"]["result_in_seed"], "fails");
    assert_eq!(why["faults"][2]["without"]["result_in_seed"], "undecided");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_stopped_or_killed_search_leaves_a_failing_run() {
    let (folder, line) = (
        TestFolder::with("small.partial", "mine"),
        "shrink museum/raft-fig8 --seed 1 --set variant=commit-earlier-term --out small.toml",
    );
    check(&folder.run(&words(&format!("{line} --time-limit 0s"))), 0, &["the time limit has passed"]);
    check(&folder.run(&words("run small.toml")), 1, &[]);
    assert!(!folder.path("small.partial2").exists());
    let mut search = folder.command(&words(line)).spawn().unwrap();
    while !folder.path("small.partial2").exists() && search.try_wait().unwrap().is_none() {
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    search.kill().and_then(|()| search.wait()).unwrap();
    check(&folder.run(&words("run small.partial2")), 1, &[]);
    assert_eq!(folder.read("small.partial"), "mine");
}
