//! Tests that a number, sentence or picture says what happened, on small scenarios whose right answer can be worked out by hand.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, effort, sample, words};
use serde_json::Value;

fn scenario(keys: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 1\nname = \"s\"\n{keys}\n"))
}

fn metrics(folder: &TestFolder, flags: &str) -> Value {
    folder.json(&words(&format!("run s.toml {flags}")))["metrics"].take()
}

/// The output of a command, as one line.
fn text(folder: &TestFolder, line: &str) -> String {
    collapse_whitespace(&folder.run(&words(line)).stdout)
}

const CUT_OFF_LEADER: &str = r#"duration = "3s"
nodes = 5
first-leader = 0
protocol.raft = { election-min = "150ms", election-max = "300ms", heartbeat = "50ms", pre-vote = false, check-quorum = false }
network.latency = "10ms"
faults = [{ at = "1s", for = "1s", partition = { groups = ["0..2", "2..5"] } }]
workload.updates = [{ at = "800ms", from = 0 }, { at = "1100ms", from = 0 }, { at = "1600ms", from = 3 }]"#;

#[test]
fn a_request_that_waits_for_the_heal_is_not_answered_by_the_minority() {
    let folder = scenario(CUT_OFF_LEADER);
    assert_contains(&text(&folder, "run s.toml --full"), &["minority (0-1) answered 0 of 1; majority (2-4) answered 1 of 1"]);
    assert_contains(&text(&folder, "trace s.toml --to svg"), &["write 2: ok at n"]);
    assert_contains(&text(&folder, "run s.toml"), &["without a leader 208.8ms"]);
}

#[test]
fn a_report_counts_the_requests_that_another_node_took() {
    let folder = scenario(
        r#"duration = "2s"
nodes = 3
protocol = "register"
workload.updates = { at = "1s", from = 2 }"#,
    );
    assert_contains(&text(&folder, "run s.toml --full"), &["1 in total: 1 ok", "1 redirect"]);
    assert!(!text(&folder, "run s.toml --full --set workload.updates.from=0").contains("1 redirect"));
}

#[test]
fn an_update_that_a_cut_off_replica_lacks_is_not_simply_called_lost() {
    let lasting = text(&scenario(CUT_OFF_LEADER), "run s.toml --set faults=[{at='1s',partition={isolate=4}}]");
    assert!(
        lasting.contains("n4 has not applied at least 1 update while it is cut off") && !lasting.contains("lost"),
        "{lasting}"
    );
    let healed = text(&scenario(DEPOSED_PRIMARY), "run s.toml");
    assert!(healed.contains("updates.lost") && !healed.contains("held up"), "{healed}");
}

#[test]
fn a_report_says_that_convergence_ignores_an_update_with_a_used_id() {
    let folder = scenario(
        r#"duration = "10s"
nodes = 2
protocol = "g-counter"
workload.updates = [{ at = "1s", from = 0, amount = 20 }, { at = "5001ms", from = 0, amount = 5 }]
faults = [{ at = "4s", for = "1s", crash = 0 }, { at = "4500ms", wipe = 0 }]"#,
    );
    assert_contains(&text(&folder, "run s.toml --set variant=actor-id-reuse"), &["ids were already in use"]);
    assert!(!text(&folder, "run s.toml").contains("already in use"));
    let checked = text(&folder, "check s.toml --set variant=actor-id-reuse --seeds 1");
    assert_contains(&checked, &["FAIL unique-updates", "OPEN nothing-lost", "OPEN converges"]);
    assert_contains(&text(&folder, "describe unique-updates"), &["the same update id"]);
}

#[test]
fn a_share_of_no_runs_or_of_all_has_an_interval() {
    // Clopper-Pearson for 5 of 5 begins at 0.025^(1/5) = 0.4782.
    let table = text(&scenario(CUT_OFF_LEADER), "run s.toml --seeds 5 --columns rate(ops.ok>3),rate(ops.ok<=3)");
    assert_contains(&table, &["0 [0, 0.53]", "1 [0.47, 1]"]);
}

#[test]
fn a_response_in_flight_at_the_heal_is_answered_by_the_minority() {
    let folder = scenario(
        r#"duration = "4s"
nodes = 3
protocol = "gossip"
network.client-latency = "10ms"
faults = [{ at = "1s", for = "1s", partition = { isolate = 0 } }]
workload.updates = [{ at = "1500ms", from = 0 }, { at = "1985ms", from = 0 }]"#,
    );
    assert_eq!(metrics(&folder, "")["availability.minority"], 1.0);
}

#[test]
fn an_outage_ends_when_clients_stop_waiting() {
    let folder = scenario(
        r#"duration = "20s"
nodes = 3
protocol = "raft"
faults = [{ at = "3s", for = "5s", crash = "all" }]
workload.clients = [{ at = "1s", until = "5s", rate = "50/s", timeout = "1s" }, { at = "15s", until = "18s", rate = "50/s" }]"#,
    );
    let gap = metrics(&folder, "")["availability.longest_gap"].as_f64().unwrap();
    assert!((1.8..3.1).contains(&gap), "{gap}");
    assert!(!text(&folder, "run s.toml").contains("until the end"));
    assert_contains(&text(&folder, "run s.toml --set faults=[{at='3s',crash='all'}]"), &["without service until the end"]);
}

#[test]
fn a_service_is_overloaded_although_its_callers_time_out() {
    let folder = scenario(
        r#"duration = "30s"
nodes = "auto"
protocol.services.service.front.call.back = { timeout = "1s", attempts = 1 }
protocol.services.service.back = { workers = 5, service-time = "100ms" }
workload.clients = [{ rate = "100/s" }]"#,
    );
    let shorter = effort("--set duration=6s", "");
    let (queue, below_capacity) = ("--set protocol.services.service.back.queue-limit=3", "--set workload.clients[0].rate=40/s");
    let cases = [("", 1.0), (queue, 1.0), (below_capacity, 0.0), (&format!("{queue} {below_capacity}"), 0.0)];
    for (flags, expected) in sample(2, cases) {
        assert_eq!(metrics(&folder, &format!("{flags} {shorter}"))["ops.overloaded"].as_f64(), Some(expected), "{flags}");
    }
}

const DEPOSED_PRIMARY: &str = r#"duration = "12s"
nodes = 3
protocol.primary-backup = { mode = "asynchronous", failover = "view-server" }
faults = [{ at = "2s", for = "5s", partition = { isolate = 0 } }]
workload.clients = [{ homes = 0, at = "2s", until = "3s", rate = "20/s", mix = { updates = 1 }, keys = 1000000000 }]"#;

#[test]
fn writes_that_a_deposed_primary_discards_are_lost() {
    let folder = scenario(DEPOSED_PRIMARY);
    let metrics = metrics(&folder, "");
    assert!(metrics["updates.lost"].as_f64() > Some(5.0) && metrics["updates.lost"] == metrics["replication.lost_writes"]);
    check(&folder.run(&words("run s.toml --set expect.a=handed-over")), 3, &[]);
}

#[test]
fn a_short_history_shows_its_anomaly_without_a_promise() {
    let folder = scenario(
        r#"duration = "400ms"
nodes = 3
protocol.quorum-store = { r = 2, w = 2, read-repair = "none" }
network = { latency = "10ms", delay-by-kind = { write = "200ms" }, links = [{ name = "far", between = [0, 2], latency = "30ms" }] }
workload.updates = [{ at = "10ms", from = 0 }]
workload.reads = [{ at = "40ms", from = 0 }, { at = "120ms", from = 2 }]"#,
    );
    assert_contains(&text(&folder, "run s.toml"), &["HELD", "violated, but not promised: linearizable"]);
}

#[test]
fn a_distribution_has_a_step_for_each_run() {
    let folder = scenario(CUT_OFF_LEADER);
    folder.run(&words("plot s.toml --kind cdf --y leader.recovery --seeds 4 -o f.svg --data f.csv")).success();
    let data = folder.read("f.csv");
    let column = |index: usize| data.lines().skip(2).map(move |line| line.split(',').nth(index).unwrap().parse::<f64>().unwrap());
    let recovery = |seed| metrics(&folder, &format!("--seed {seed}"))["leader.recovery"].as_f64().unwrap();
    let mut expected = [1, 2, 3, 4].map(recovery);
    expected.sort_by(f64::total_cmp);
    assert_eq!(column(3).collect::<Vec<_>>(), [0.25, 0.5, 0.75, 1.0]);
    assert!(column(2).zip(expected).all(|(drawn, run)| (drawn - run).abs() < 1e-5), "{data}");
}

#[test]
fn a_folder_may_hold_the_files_of_other_tools() {
    let folder = scenario("duration = \"1s\"\nnodes = 3\nprotocol = \"raft\"\nci.seeds = 1");
    folder.write("pyproject.toml", "[project]\nname = \"mine\"\n");
    folder.write("package.json", "{\"name\": \"mine\"}");
    check(&folder.run(&words("check .")), 0, &[]);
    folder.write("typo.toml", "shema = 1\nnodes = 3\n");
    check(&folder.run(&words("check .")), 2, &["typo.toml"]);
}

#[test]
fn clients_that_wait_in_vain_are_an_outage() {
    let folder = scenario(
        r#"duration = "20s"
nodes = "auto"
protocol.services.service.task = { replicas = 30, call.db = { timeout = "1s", attempts = 1000 } }
protocol.services.service.db.service-time = "200ms"
workload.updates = { at = "1s", from = "role:task" }"#,
    );
    assert!(metrics(&folder, "")["availability.longest_gap"].as_f64() > Some(17.0));
    assert!(metrics(&folder, "--set faults=[{at='1500ms',crash='role:db'}]")["availability.recovery"].is_null());
}

#[test]
fn a_run_without_a_value_counts_against_a_rate_of_harm() {
    let folder = scenario(
        r#"duration = "3s"
nodes = 3
protocol = "raft"
faults = [{ at = "0s", crash = [1, 2] }]
workload.updates = { at = "1s", from = 0, timeout = "1s" }"#,
    );
    for (expectation, status) in
        [("rate(op.latency>=500ms)<=5%", 1), ("rate(op.latency<500ms)>=95%", 1), ("rate(op.latency<500ms)<=75%", 0)]
    {
        check(&folder.run(&words(&format!("run s.toml --seeds 3 --set expect.slow={expectation}"))), status, &[]);
    }
}

#[test]
fn a_diagram_has_the_message_that_is_held_back() {
    let diagram = text(&TestFolder::new(), "trace order/broadcast-causal --to svg");
    assert_contains(&diagram, &["n1 sends data to n2"]);
}

#[test]
fn a_sweep_names_what_is_violated_without_a_promise() {
    let folder = scenario(DEPOSED_PRIMARY);
    let output = text(&folder, "sweep s.toml --vary protocol.primary-backup.mode=asynchronous,synchronous --seeds 2 --out sweep");
    assert_contains(&output, &["=asynchronous: held; violated, but not promised: nothing-lost", "=synchronous: held "]);
}

#[test]
fn faults_that_nobody_noticed_are_named() {
    let folder = scenario("duration = \"2s\"\nnodes = 4\nprotocol = \"raft\"");
    assert_contains(&text(&folder, "run s.toml --set faults=[{at='1900ms',wipe='all'}]"), &["none followed"]);
    let liar = "run s.toml --set faults=[{at='1s',byzantine={nodes=0,behaviour={forging=0.000001}}}]";
    assert_contains(&text(&folder, liar), &["changed no message"]);
}

#[test]
fn an_invalid_scenario_replaces_the_last_junit_report() {
    let folder = scenario("duration = \"1s\"\nnodes = 3\nprotocol = \"raft\"\nci.seeds = 1");
    check(&folder.run(&words("check s.toml --junit j.xml")), 0, &[]);
    check(&folder.run(&words("check s.toml --junit j.xml --set nodse=3")), 2, &[]);
    assert_contains(&folder.read("j.xml"), &["errors=\"1\"", "nodse"]);
}

#[test]
fn the_latency_of_clients_that_give_up_is_marked() {
    let folder = scenario(
        r#"duration = "3s"
nodes = 3
protocol = "raft"
faults = [{ at = "1s", crash = 0 }]
workload.clients = [{ rate = "50/s", retries = { attempts = 3, patience = "500ms", elsewhere = true, refusals = false } }]"#,
    );
    assert_contains(&collapse_whitespace(&folder.run(&words("run s.toml")).success()), &["includes refusals"]);
}

#[test]
fn a_sweep_draws_a_rate_beside_its_formula() {
    let folder = scenario("duration = \"3s\"\nnodes = 3\nprotocol = \"raft\"\nworkload.updates = { at = \"2s\", from = 0 }");
    let line = "plot s.toml --vary nodes=1,2 --seeds 2 --y rate(messages.total>0) --y nodes-1 -o f.svg --data f.csv";
    folder.run(&words(line)).success();
    let data = folder.read("f.csv");
    let rows: Vec<Vec<&str>> = data.lines().skip(1).map(|line| line.split(',').collect()).collect();
    assert!(rows.iter().all(|row| row[0] == rows[0][0]), "{data}");
    assert_eq!(rows.iter().map(|row| row[3]).collect::<Vec<_>>(), ["0", "1", "0", "1"], "{data}");
}

#[test]
fn a_caption_does_not_put_all_nodes_into_the_critical_section() {
    let shorter = effort("--set duration=5s", "");
    let diagram = text(&TestFolder::new(), &format!("trace order/mutex-ricart-agrawala --to svg {shorter}"));
    assert_contains(&diagram, &["in the critical section for up to"]);
}

#[test]
fn a_backup_that_was_rebuilt_without_an_item_stores_it_before_it_confirms_it() {
    // The primary's copy rots at 1 s, so its snapshot lacks the item. The message that it repeats still has it.
    // With some other seeds, the spare copy rots instead.
    let folder = scenario(
        r#"duration = "5s"
seed = 4
nodes = 4
protocol.archive = { replicas = 2, archives = 2, archive-after = "1h", rot-count = 1, rot-every = "1s", scrub-every = "200ms", interval = "100ms" }
network.latency = "1ms"
faults = [{ at = "50ms", for = "1080ms", crash = 1 }, { at = "60ms", wipe = 1 }]
workload.updates = [{ at = "100ms", from = 0, timeout = "3s" }]"#,
    );
    let metrics = metrics(&folder, "");
    assert_eq!([&metrics["ops.ok"], &metrics["archive.lost_keys"]].map(Value::as_f64), [Some(1.0), Some(0.0)]);
}

#[test]
fn a_chain_grows_from_what_a_crash_has_left_of_it() {
    // The crash loses 200 blocks, and about as many follow.
    let folder = scenario(
        r#"duration = "400s"
nodes = 3
protocol.proof-of-work.interval = "1s"
disks.sync = "10ms"
faults = [{ at = "1s", for = "200s", slow-disk = { nodes = "all", factor = 1000000 } }, { at = "200s", for = "2s", crash = "all" }]"#,
    );
    check(&folder.run(&words("run s.toml --set expect.grows=chain-growth")), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_chain_grows_no_faster_than_its_blocks_spread() {
    let nodes = effort(4, 10);
    // Of the 100 blocks of a second, 20 are found while one spreads.
    let folder = scenario(&format!(
        "duration = \"11s\"\nnodes = {nodes}\nprotocol.proof-of-work.interval = \"10ms\"\nnetwork.latency = \"200ms\""
    ));
    assert_contains(&text(&folder, "run s.toml --full"), &["ok chain-growth 1 case"]);
    // Sixteen blocks may take 600ms each to spread, so even a chain that never grew would pass a shorter run.
    assert_contains(
        &text(&folder, "run s.toml --full --set duration=4s"),
        &["chain-growth not judged: the run must last 10.15s"],
    );
}

#[test]
fn a_no_vote_that_overtakes_the_request_aborts_a_decentralised_transaction() {
    // Node 1 votes no at 110ms. Node 2 has that vote at 120ms, and is asked for its own at 150ms.
    let folder = scenario(
        r#"duration = "1s"
nodes = 3
protocol.two-phase-commit = { participants = 3, form = "decentralised", presumption = "remember", commit-timeout = "200ms" }
network = { latency = "10ms", links = [{ name = "slow", from = 0, to = 2, latency = "50ms" }] }
workload.transactions = [{ at = "100ms", from = 0, key = 1, updates = 3, amount = 1000 }]"#,
    );
    // Only node 0 is ever in doubt, from its own vote until that of node 1 arrives.
    assert_eq!(metrics(&folder, "")["commit.blocked"], 0.02);
}

#[test]
fn an_overdraft_is_not_retried_whichever_no_vote_arrives_first() {
    let folder = scenario(
        r#"duration = "2s"
nodes = 5
protocol.two-phase-commit = { participants = 4, form = "decentralised", presumption = "remember" }
network.latency = { uniform = ["1ms", "50ms"] }
workload.transactions = [{ at = "100ms", from = 4, key = 1, updates = 4, amount = 1000 }]
expect = { once = "commit.transactions == 1", refused = "ops.refused == 1" }"#,
    );
    assert_contains(&text(&folder, &format!("run s.toml --seeds {}", effort(30, 300))), &["HELD"]);
}

#[test]
fn reports_of_many_runs_name_the_first_undecided_seed() {
    let folder = scenario(
        r#"duration = "1s"
nodes = 3
seed = 7
protocol.gossip.interval = "1s"
network.latency = "1h"
workload.updates = [{ at = "900ms", from = 0 }]
expect.converges = "converges"
ci.seeds = 3"#,
    );
    for command in ["run s.toml --seeds 3", "run s.toml --seeds 3 --full", "check s.toml"] {
        assert_contains(&text(&folder, command), &["with seed 7, the run is too short: "]);
    }
    let refusal = collapse_whitespace(&folder.run(&words("shrink s.toml --property converges")).stderr);
    assert_contains(&refusal, &["converges is undecided in this run: the run is too short: "]);
}

#[test]
fn commits_still_count_after_all_servers_have_restarted() {
    let folder = scenario(
        r#"duration = "1s"
nodes = 3
first-leader = 0
protocol = "raft"
workload.updates = { at = "500ms", from = 0 }
faults = [{ at = "900ms", for = "90ms", crash = "all" }]"#,
    );
    // The leader's empty entry, and the write.
    assert_eq!(metrics(&folder, "")["raft.committed"], 2.0);
}

#[test]
fn writes_that_a_slow_clock_discards_are_counted() {
    let folder = scenario(
        r#"duration = "10s"
nodes = 3
protocol.lww-register = { clock = "wall", spread = "direct" }
clocks = [{ nodes = 2, offset = "-2500ms" }]
workload.updates = [{ at = "4s", from = 0 }, { at = "5s", from = 2, count = 4, every = "1s" }]"#,
    );
    // The timestamps of n2 are 2.5s, 3.5s, 4.5s and 5.5s.
    assert_eq!(metrics(&folder, "")["crdt.backdated_writes"], 2.0);
    assert_eq!(metrics(&folder, "--set protocol.lww-register.clock=hybrid")["crdt.backdated_writes"], 0.0);
}

#[test]
fn an_automatic_restart_is_a_repair() {
    let folder = scenario(
        r#"duration = "2s"
nodes = 3
protocol = "gossip"
hosts = { service = "1ms", inbox = 4, overflow = { crash = { restart-after = "200ms" } } }
workload.updates = [{ at = "100ms", from = 0, count = 6, every = "1us" }, { at = "1s", from = 0 }]"#,
    );
    // The host is back at 0.3s, and answers the update of 1s.
    let wait = metrics(&folder, "")["availability.after_heal"].as_f64().unwrap();
    assert!((0.7..0.71).contains(&wait), "{wait}");
}

#[test]
fn messages_to_convergence_are_those_before_the_time_of_convergence() {
    assert_eq!(metrics(&scenario("duration = '2s'\nnodes = 3\nprotocol = 'gossip'"), "")["messages.to_convergence"], 0.0);
    let restart = "faults = [{ at = '1s', for = '1s', crash = 1 }]\nmeasures.before = 'messages(during = ..2s)'";
    let metrics = metrics(&scenario(&format!("duration = '3s'\nnodes = 3\nprotocol = 'raft'\n{restart}")), "");
    assert_eq!(metrics["convergence.time"], 2.0);
    assert_eq!(metrics["messages.to_convergence"], metrics["before"]);
}

#[test]
fn a_second_copy_of_a_rumor_that_waits_for_the_disk_loses_no_update() {
    assert_eq!(TestFolder::new().json(&["run", "gossip/rumor-swarm"])["convergence"]["lost"], 0);
}
