//! Tests that protocols, hosts and links behave as real ones do under slow links, crashes, pauses and long work.

use crate::common::{TestFolder, check, effort, items, sample, select, words};
use serde_json::{Value, json};

/// A folder with the scenario `s.toml`, which consists of a fixed header and `body`.
fn folder_with(body: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 1\nname = \"s\"\n{body}"))
}

/// Runs `s.toml` with the space-separated overrides, and asserts that its expectations and checks hold. The small size
/// runs only the first seed.
#[track_caller]
fn assert_holds(folder: &TestFolder, overrides: &str, seed_count: u32) {
    let overrides: String = words(overrides).iter().map(|setting| format!(" --set {setting}")).collect();
    let seed_count = effort(1, seed_count);
    let output = folder.run(&words(&format!("run s.toml --seeds {seed_count}{overrides}")));
    assert_eq!(output.status, 0, "{overrides}\n{}{}", output.stdout, output.stderr);
}

#[track_caller]
fn find_check<'a>(report: &'a Value, name: &str) -> &'a Value {
    items(&report["checks"]).iter().find(|check| check["name"] == name).unwrap()
}

/// Node 2 is behind a link of 100 KB/s, and misses 3,000 writes.
fn slow_catch_up(protocol: &str, expectations: &str) -> TestFolder {
    folder_with(&format!(
        r#"duration = "12s"
        nodes = 3
        protocol = {{ {protocol} }}
        network.links = [{{ name = "thin", between = [2, "0..2"], bandwidth = "100KB/s" }}]
        faults = [{{ at = "0s", for = "5s", crash = 2 }}]
        workload.clients = [{{ homes = 0, at = "1s", until = "4s", rate = "1000/s", mix = {{ updates = 1 }}, keys = 100000 }}]
        [expect]
        caught-up = "converges"
        {expectations}"#
    ))
}

#[test]
fn raft_sends_each_chunk_of_a_snapshot_once() {
    // The snapshot has 60 to 80 KB. One more chunk goes to the follower while it is down.
    let once = "once = \"messages(kind = installed) <= 4\"\nsent = \"messages(kind = install-snapshot) <= 5\"";
    assert_holds(&slow_catch_up("raft = { snapshot-chunk = 20000, snapshot-every = 2500, snapshot-tail = 0 }", once), "", 3);
}

#[test]
fn duplicates_do_not_multiply_the_chunks_of_a_snapshot() {
    let protocol = "raft = { snapshot-chunk = 1000, snapshot-every = 2500, snapshot-tail = 0 }";
    assert_holds(&slow_catch_up(protocol, "once = \"messages(kind = install-snapshot) <= 100\""), "network.duplication=0.3", 3);
}

#[test]
fn a_catch_up_over_a_slow_link_ends_without_a_storm() {
    let cases = [
        ("raft = { snapshots = false }", "messages(kind = append-again) <= 100"),
        // One snapshot from the leader, and up to two from the other server, which the follower asks as a candidate.
        ("multi-paxos = { snapshot-tail = 0 }", "messages(kind = install-snapshot) <= 3"),
        ("primary-backup = { mode = \"asynchronous\" }", "messages(kind = transfer) <= 2"),
    ];
    for (protocol, bound) in sample(1, cases) {
        assert_holds(&slow_catch_up(protocol, &format!("few = \"{bound}\"")), "", 3);
    }
}

#[test]
fn byzantine_protocols_back_off_with_large_state_transfers() {
    for (protocol, kind) in sample(1, [("hotstuff", "chain"), ("pbft", "state")]) {
        let folder = folder_with(&format!(
            r#"duration = "12s"
            nodes = 4
            protocol.{protocol} = {{}}
            network.links = [{{ name = "thin", between = [2, [0, 1, 3]], bandwidth = "20KB/s" }}]
            faults = [{{ at = "0s", for = "6s", crash = 2 }}]
            workload.clients = [{{ homes = 0, at = "1s", until = "5s", rate = "100/s", mix = {{ updates = 1 }}, keys = 1000 }}]
            expect.caught-up = "converges"
            expect.copies = "messages(kind = {kind}) <= 12""#
        ));
        assert_holds(&folder, "", 2);
    }
}

#[test]
#[ignore = "slow: the snapshot must be large enough for its transfer to span several newer ones"]
fn a_snapshot_transfer_ends_although_the_leader_takes_newer_snapshots() {
    let folder = folder_with(
        r#"duration = "12s"
        nodes = 3
        protocol.raft = { snapshot-every = 100, snapshot-tail = 0, snapshot-chunk = 5000 }
        network.links = [{ name = "thin", between = [2, "0..2"], bandwidth = "50KB/s" }]
        faults = [{ at = "0s", for = "6s", crash = 2 }]
        workload.clients = [{ homes = 0, at = "1s", until = "11s", rate = "400/s", mix = { updates = 1 }, keys = 100000 }]"#,
    );
    // The transfer takes about a second, in which the leader takes four snapshots.
    let output = folder.run(&words("trace s.toml --to jsonl --nodes 2 --from 6s --until 9s")).success();
    assert!(output.lines().any(|event| event.contains("\"fact\"") && event.to_lowercase().contains("installed")));
}

#[test]
#[ignore = "slow: the leader must take many snapshots, which needs thousands of operations"]
fn a_distant_follower_gets_the_tail_of_the_log_instead_of_snapshots() {
    let folder = folder_with(
        r#"duration = "7s"
        nodes = 3
        protocol.raft = { snapshot-every = 200 }
        network.links = [{ name = "far", between = [2, "0..2"], latency = "60ms" }]
        workload.clients = [{ homes = 0, at = "1s", until = "6s", rate = "500/s", mix = { updates = 1 }, keys = 1000 }]
        expect.snapshots = "messages(kind = install-snapshot) == 0"
        expect.log = "raft.log_held < 1200""#,
    );
    assert_holds(&folder, "", 3);
    assert_eq!(folder.run(&words("run s.toml --set protocol.raft.snapshot-tail=0")).status, 1);
}

#[test]
fn the_tail_decides_whether_a_restarted_follower_needs_a_snapshot() {
    for protocol in sample(1, ["raft", "multi-paxos"]) {
        // The follower misses about 300 writes.
        for (tail, snapshots) in [(500, "== 0"), (100, ">= 1")] {
            let folder = folder_with(&format!(
                r#"duration = "6s"
                nodes = 3
                protocol.{protocol} = {{ snapshot-every = 50, snapshot-tail = {tail} }}
                faults = [{{ at = "0s", for = "4s", crash = 2 }}]
                workload.clients = [{{ homes = 0, at = "1s", until = "4s", rate = "100/s", mix = {{ updates = 1 }} }}]
                expect.snapshots = "messages(kind = install-snapshot) {snapshots}""#
            ));
            assert_holds(&folder, "", 2);
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_crashed_leader_stops_sending_also_in_a_recorded_run() {
    let folder = folder_with(
        r#"duration = "6s"
        nodes = 3
        protocol.raft = {}
        hosts = [{ nodes = 0, egress = "20KB/s" }]
        faults = [{ at = "3s", crash = 0 }]
        workload.changes = [{ at = "1s", from = 0, lead = 0 }]
        workload.clients = [{ homes = 0, at = "2s", until = "3s", rate = "1000/s", mix = { updates = 1 } }]
        expect.failover = "leader.recovery <= 700ms""#,
    );
    assert_holds(&folder, "", 3);
    let report = folder.json(&words("run s.toml --record recorded.toml"));
    assert_eq!(folder.json(&words("run recorded.toml"))["digest"], report["digest"]);
}

#[test]
fn a_node_that_leaves_while_it_is_down_stays_away() {
    // The highest node wins a bully election, and the operator moves Raft's leader there.
    for protocol in ["protocol.bully = {}", "protocol.raft = {}\nworkload.changes = [{ at = \"1s\", from = 0, lead = 2 }]"] {
        let folder = folder_with(&format!(
            r#"duration = "20s"
            nodes = 3
            {protocol}
            faults = [{{ at = "2s", for = "5s", crash = "leader" }}, {{ at = "4s", leave = 2 }}]"#
        ));
        let report = folder.json(&words("run s.toml"));
        let effects: Vec<_> = items(&report["faults"]).iter().map(|fault| json!([fault["fault"], fault["nodes"]])).collect();
        assert_eq!(effects, [json!(["crash", "2"]), json!(["leave", "2"]), json!(["restart", ""])], "{protocol}");
        assert_eq!(report["verdict"], "held", "{protocol}");
    }
}

#[test]
fn only_a_command_that_can_leave_no_voter_is_rejected_before_the_run() {
    // Node 0 is down at 2 s, so a command at that time is refused.
    for (commands, refused_count) in [
        (["remove = 2", "lead = 2"], 1),
        (["remove = 2", "remove = 2"], 1),
        (["remove = [1, 2]", "remove = 0"], 1),
        (["add = 3", "lead = 3"], 2),
        (["add = 3", "remove = 3"], 1),
    ] {
        let [first, second] = commands;
        let folder = folder_with(&format!(
            r#"duration = "8s"
            nodes = 4
            protocol.raft = {{ members = 3 }}
            faults = [{{ at = "1500ms", for = "2s", crash = 0 }}]
            workload.changes = [{{ at = "2s", from = 0, {first} }}, {{ at = "5s", from = 0, {second} }}]
            expect.refused = "ops.refused == {refused_count}"
            expect.answered = "ops.unknown == 0""#
        ));
        assert_holds(&folder, "", 2);
    }
}

/// Two holders that each work for three leases, with `servers` lock servers.
fn long_work(protocol: &str, renew: &str, rest: &str) -> TestFolder {
    folder_with(&format!(
        r#"duration = "14s"
        nodes = 6
        protocol.{protocol} = {{ lease = "1500ms", hold = "4500ms", guard = "none", renew = "{renew}" }}
        workload.updates = [{{ at = "1s", from = 3 }}, {{ at = "2s", from = 4 }}]
        expect.writes = "lock.writes == 2"
        expect.leases = "lock.acquisitions == 2"
        expect.overlaps = "lock.overlaps == 0"
        {rest}"#
    ))
}

#[test]
fn work_that_outlasts_its_lease_loses_an_update_unless_the_lease_is_renewed() {
    for protocol in sample(1, ["lease-lock", "replicated-lock", "raft-lock", "redlock"]) {
        for (renew, lost_count) in [("0s", 1), ("400ms", 0), ("1500ms", 1)] {
            assert_holds(&long_work(protocol, renew, &format!("expect.lost = \"lock.lost_updates == {lost_count}\"")), "", 3);
        }
    }
}

#[test]
fn renewals_survive_a_crash_of_the_server_but_not_a_pause_of_the_holder() {
    let cases = [
        ("lease-lock", "crash = 0, for = \"200ms\"", 0),
        ("replicated-lock", "crash = 0", 0),
        ("raft-lock", "crash = \"leader\"", 0),
        ("redlock", "crash = 0", 0),
        ("lease-lock", "pause = 3, for = \"2s\"", 1),
    ];
    for (protocol, fault, lost_count) in sample(2, cases) {
        let rest = format!("faults = [{{ at = \"3s\", {fault} }}]\nexpect.lost = \"lock.lost_updates == {lost_count}\"");
        assert_holds(&long_work(protocol, "400ms", &rest), "", 3);
    }
}

/// Raft retransmits entries if appends overtake each other.
const JITTER: &str = r#"duration = "3s"
    nodes = 3
    protocol.raft = { pipeline = 100 }
    workload.clients = [{ homes = 0, at = "1s", until = "2s", rate = "300/s", mix = { updates = 1 } }]
    expect.retries = "messages(kind = append-again) <= 4"
    [network]
    latency = { uniform = ["1ms", "20ms"] }
    "#;

#[test]
fn ordered_links_keep_their_order_under_jitter() {
    let cases = [
        ("", 1),
        ("ordered = true", 0),
        ("links = [{ name = \"tcp\", within = \"all\", ordered = true }]", 0),
        ("ordered = true\nlinks = [{ name = \"slow\", within = \"all\", latency = { uniform = [\"2ms\", \"20ms\"] } }]", 0),
        ("ordered = true\nlinks = [{ name = \"udp\", within = \"all\", ordered = false }]", 1),
    ];
    for (keys, status) in select(cases, |(keys, _)| *keys == "ordered = true") {
        let folder = folder_with(&format!("{JITTER}{keys}").replace("300/s", effort("100/s", "300/s")));
        let report = folder.run(&words("run s.toml --format json --record recorded.toml"));
        assert_eq!(report.status, status, "{keys}: {}", report.stderr);
        folder.write("shown.toml", folder.run(&words("show s.toml")).success());
        assert_eq!(folder.read("recorded.toml").matches("ordered =").count(), keys.matches("ordered =").count(), "{keys}");
        for copy in ["recorded.toml", "shown.toml"] {
            assert_eq!(folder.json(&["run", copy])["digest"], report.json()["digest"], "{keys}: {copy}");
        }
    }
}

#[test]
fn link_entries_of_one_name_must_agree_on_their_order() {
    let links = "links = [{ name = \"a\", between = [0, 1], ordered = true }, { name = \"a\", between = [0, 2] }]";
    check(&folder_with(&format!("{JITTER}{links}")).run(&words("run s.toml")), 2, &["the entries called \"a\" differ"]);
}

#[test]
fn a_resumed_leader_that_answers_a_client_counts_as_a_leader() {
    // A lease holder checks its clock, and refuses.
    for (protocol, leaders_max) in [("ring-election", 2), ("bully", 2), ("consensus-election", 2), ("lease-election", 1)] {
        let folder = folder_with(&format!(
            r#"duration = "8s"
            nodes = 3
            protocol.{protocol} = {{}}
            faults = [{{ at = "2s", for = "3s", pause = "leader" }}]
            workload.updates = [{{ at = "2100ms", from = "all" }}]
            expect.leaders = "election.leaders_max == {leaders_max}"
            expect.overlap = "election.overlap {} 0s""#,
            if leaders_max == 1 { "==" } else { ">" }
        ));
        assert_holds(&folder, "", 5);
    }
}

#[test]
fn commit_when_calm_accuses_no_protocol_of_late_or_duplicated_messages() {
    let run = |extra: &str, seed: u32| {
        let line = format!(
            "run commit/healthy-swarm --seed {seed} --set network.duplication=0.05 --set network.reordering.probability=0.05 \
             --set network.reordering.extra={extra} --set protocol.two-phase-commit.concurrency=timeout \
             --set protocol.two-phase-commit.read-only=true --set draw=false"
        );
        TestFolder::new().json(&words(&line))
    };
    for seed in 1..=effort(1, 10) {
        assert_eq!(find_check(&run("100ms", seed), "commit-when-calm")["verdict"], "ok", "seed {seed}");
        assert_eq!(find_check(&run("3s", seed), "commit-when-calm")["verdict"], "not-judged", "seed {seed}");
    }
}

/// Without pre-vote, n0 has an old configuration and a fast clock. Only n4 can win, with the vote of n0, but n0 does not know n4 as
/// a member and so never tells it of a new term.
#[test]
#[ignore = "slow unless the command is optimised"]
fn a_stale_raft_server_does_not_keep_the_only_electable_one_a_term_behind() {
    let report = TestFolder::new().json(&words("run raft/swarm --seed 501"));
    assert_eq!((&report["verdict"], &report["metrics"]["consensus.unserved"]), (&json!("held"), &json!(0)));
}

/// Node 3 misses its removal, and the only other server of its configuration has been removed too.
#[test]
fn a_removed_raft_server_refers_another_to_the_members() {
    let report = TestFolder::new().json(&words("run museum/raft-config-on-commit --seed 527"));
    assert_eq!(report["verdict"], "held");
}
