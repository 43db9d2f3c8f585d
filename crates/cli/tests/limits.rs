//! Tests that input past a limit is refused with a sentence, and that a command never dies for lack of memory.

#![cfg(target_os = "linux")]

use crate::common::{Output, TestFolder, assert_contains, capture, check, root, run, sample, words};
use std::process::Command;

/// Runs `quorate` in an empty folder under `ulimit -v`.
fn run_within(kilobytes: u64, line: &str) -> Output {
    let folder = TestFolder::new();
    let script = format!("ulimit -v {kilobytes} && exec \"$0\" \"$@\"");
    capture(Command::new("sh").args(["-c", &script, crate::common::executable()]).args(words(line)).current_dir(folder.path("")))
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn input_past_a_limit_is_refused() {
    for (line, message) in [
        (
            "validate raft/steady --set nodes=100000",
            "100000 nodes of raft need about 336 GiB, but the limit is 16 GiB; write at most 21834",
        ),
        ("run raft/steady --set nodes=20000", "but the memory is limited to 4096 MB; use at most 10656 nodes"),
        ("run gossip/push --set nodes=40000000", "40000000 nodes of gossip need about 16000 MB"),
        ("run gossip/push --set nodes=1000000 --memory-limit 100MB", "use at most 250000 nodes"),
        ("plot gossip/push --seeds 4000000000 -o p.svg", "its limit is 10000000"),
        ("table raft-elections --seeds 4000000000", "its limit is 10000000"),
        ("report raft-elections --seeds 4000000000 --out r.html", "its limit is 10000000"),
        ("why gossip/clock-skew --set variant=wall-clock --seeds 4000000000", "its limit is 10000000"),
    ] {
        check(&run_within(4_000_000, line), 2, &[message]);
    }
}

#[test]
fn the_documentation_states_the_limit_on_nodes_of_every_protocol() {
    let page = std::fs::read_to_string(root().join("docs/catalogue.md")).unwrap().replace(',', "");
    for protocol in sample(4, crate::common::simulated_protocols()) {
        let name = protocol["name"].as_str().unwrap();
        let scenario = format!("schema = 1\nname = \"x\"\nduration = \"1s\"\nnodes = 50000000\nprotocol = \"{name}\"\n");
        let output = TestFolder::with("x.toml", scenario).run(&["validate", "x.toml"]);
        check(&output, 2, &[&format!("nodes of {name} need")]);
        let limit = output.stderr.split("write at most ").nth(1).unwrap().lines().next().unwrap();
        let row = page.lines().find(|line| line.starts_with(&format!("| `{name}` |"))).unwrap_or_default();
        assert_contains(row, &[&format!("| {limit} |")]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_that_outgrows_the_memory_ends_with_a_message() {
    let line = "run gossip/push --set duration=1000000s --set workload.updates={at=\"1s\",every=\"1ms\",count=9000000,from=0} --threads 1";
    check(&run(&words(&format!("{line} --memory-limit 100MB"))), 4, &["out of memory", "the limit of 100 MB"]);
    check(&run_within(400_000, line), 4, &["out of memory", "ulimit -v"]);
}
