//! Tests of nodes with a simulated network and disk.

use crate::common::{Output, TestFolder, effort, is_thorough, sample};
use crate::{RunsLines, assert_says, folder, metric};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::TcpListener;

/// A scenario in which node 0 echoes, and node 1 runs `server`.
fn scenario(server: &str, rest: &str) -> TestFolder {
    let folder = folder();
    folder.write("note", "{name}-of-{first:{address}}");
    let text = format!(
        "schema = 1\nname = \"machines\"\nduration = \"300s\"\nnodes = 2\nroles = {{ first = 0 }}\n{rest}\n[protocol.program]\n\
         server = \"./node --server {server}\"\nfiles = [\"note\"]\nrole.first.server = \"./node --server echo\"\n"
    );
    folder.write("run.toml", text);
    folder
}

fn run(folder: &TestFolder, flags: &str) -> Output {
    folder.line(&format!("run run.toml --allow-programs {flags}"))
}

/// What the server has printed between angle brackets.
fn report(output: &Output) -> String {
    let text = output.stdout.split_once("| <").and_then(|(_, rest)| rest.split_once('>'));
    text.unwrap_or_else(|| panic!("{}{}", output.stdout, output.stderr)).0.to_string()
}

pub(crate) fn sockets_work_through_a_faulty_network() {
    let faults = "network = { latency = { uniform = [\"1ms\", \"9ms\"] }, loss = 0.02, duplication = 0.02 }\n\
                  faults = [{ at = \"150ms\", for = \"2s\", partition = { isolate = 0 } }]";
    let folder = scenario("talk", faults);
    let [first, second] = [(), ()].map(|()| run(&folder, "--format json"));
    assert_eq!(report(&first), "10.0.0.2 n1-of-10.0.0.1 hell");
    assert_eq!(first.json()["digest"], second.json()["digest"]);
    assert!(metric(&first.json(), "bytes.total") > (2 * 300_000 + (128 << 10)) as f64);
}

pub(crate) fn a_restarted_peer_resets_its_connections() {
    let folder = scenario("outlive", "faults = [{ at = \"1s\", for = \"1s\", crash = 0 }]");
    let output = run(&folder, "--format json");
    assert_eq!(report(&output), "ConnectionReset");
    assert!((2.0..3.0).contains(&output.json()["ended"]["at"].as_f64().unwrap()));
}

pub(crate) fn epoll_and_select_see_sockets_beside_pipes() {
    let output = run(&scenario("multiplex", "network.latency = \"5ms\""), "");
    assert_eq!(report(&output), "[] [1] after 10ms, level [1], edge [1] [], both [1, 2], select 2 0");
}

pub(crate) fn a_story_leaves_out_handshakes() {
    let folder = scenario("outlive", "faults = [{ at = \"1s\", for = \"1s\", crash = 0 }]");
    let story = folder.line("shrink run.toml --allow-programs --runs 1 --packets --out small.toml --format json").json()["story"]
        .to_string();
    assert!(story.contains("n0 crashes (memory is lost, synced files survive)") && story.contains("n0 is down"), "{story}");
    assert!(!story.contains("syn-ack") && !story.contains("ack (port"), "{story}");
}

pub(crate) fn the_real_network_is_out_of_reach() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let folder = scenario(&format!("trespass {}", listener.local_addr().unwrap()), "");
    assert_eq!(report(&run(&folder, "")), "ConnectionRefused");
    listener.set_nonblocking(true).unwrap();
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

/// The different reports of a server that crashes at the given time.
fn outcomes(server: &str, at: &str, seeds: u32) -> BTreeSet<String> {
    let folder = scenario(server, &format!("faults = [{{ at = \"{at}\", for = \"1s\", crash = 1 }}]"));
    (1..=seeds).map(|seed| report(&run(&folder, &format!("--seed {seed}")))).collect()
}

/// The last of the `possible` outcomes has lost nothing. A few seeds must show a loss, and all seeds every outcome.
#[track_caller]
fn assert_outcomes(found: BTreeSet<&str>, possible: &[&str]) {
    assert!(found.iter().all(|outcome| possible.contains(outcome)), "{found:?}");
    assert!(found.iter().any(|outcome| Some(outcome) != possible.last()), "{found:?}");
    assert!(found.len() >= effort(1, possible.len()), "{found:?}");
}

pub(crate) fn a_crash_loses_mapped_writes_that_were_not_synced() {
    assert_outcomes(outcomes("map", "1s", effort(2, 30)).iter().map(String::as_str).collect(), &["a--", "ab-", "abc"]);
    if is_thorough() {
        assert_eq!(outcomes("map", "41s", 5), ["abc".to_string()].into());
    }
}

pub(crate) fn a_crash_loses_only_what_was_not_synced() {
    let early = outcomes("store", "1s", effort(2, 30));
    let (logs, states): (BTreeSet<&str>, BTreeSet<&str>) = early.iter().filter_map(|outcome| outcome.split_once(',')).unzip();
    assert_outcomes(logs, &["a", "ab", "abc"]);
    assert_outcomes(states, &["old", "new"]);
    assert_eq!(outcomes("store", "40s", effort(1, 3)), ["abc,new".to_string()].into());
}

pub(crate) fn a_forced_write_takes_the_disks_time_or_fails() {
    let faults = "disks.sync = \"5ms\"\nfaults = [{ at = \"1500ms\", for = \"1s\", slow-disk = { nodes = 1, factor = 10 } }, \
                  { at = \"2500ms\", for = \"1s\", full-disk = 1 }]";
    assert_eq!(report(&run(&scenario("sync", faults), "")), "5ms 50ms StorageFull 5ms");
}

pub(crate) fn a_missing_call_is_named() {
    let folder = scenario("watch", "");
    let advice = "made the system call inotify_init1, which is not simulated and failed with ENOSYS; if that matters, switch off";
    assert_says(&run(&folder, ""), 1, &["n1 has a server that exited with status 0", "<Unsupported>", advice]);
    assert_says(&run(&folder, "--set protocol.program.restart-after=100s"), 0, &[advice]);
}

pub(crate) fn wrong_roles_and_files_are_refused() {
    let cases = [
        ("", "--set protocol.program.role.second.server=x", "no node has the role \"second\""),
        ("", "--set protocol.program.files=missing", "cannot read"),
        ("", "--set protocol.program.files=../note", "no path within"),
        ("", "--set protocol.program.server=./missing", "there is no file missing"),
        ("", "--set protocol.program.real-time=true", "need simulated time"),
        ("disks.capacity = \"1MB\"", "", "has no size"),
        ("workload.updates = { at = \"1s\", from = 0 }", "", "has no command to answer it"),
    ];
    for (rest, flags, message) in sample(2, cases) {
        assert_says(&run(&scenario("echo", rest), flags), 2, &[message]);
    }
}

pub(crate) fn socket_options_have_their_effect_or_are_named() {
    let output = run(&scenario("options", ""), "--format json");
    assert_eq!(report(&output), "false false (2, true) [false, true] [true, true, false] [-1, -1]");
    assert_says(&output, 1, &["setsockopt with SO_TIMESTAMP, which is not simulated and failed with ENOPROTOOPT"]);
}

pub(crate) fn the_times_of_files_survive_a_crash() {
    assert_eq!(outcomes("times", "9s", 1), ["8 7".to_string()].into());
}
