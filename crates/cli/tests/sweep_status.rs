//! Tests the exit statuses of `sweep` and `merge`, and that a folder keeps its failures.
#![cfg(feature = "parquet")]

use crate::common::{TestFolder, assert_says, check, sample, words};
use serde_json::Value;
use std::fs;

const SCENARIO: &str = "schema = 2\nname = 's'\nduration = '5s'\nuntil = 'converged'\nnodes = 4\n\
    protocol.gossip = { mode = 'push', fanout = 1, interval = '50ms' }\nworkload.updates = { at = '10ms', from = 0 }\n";
const CASES: &str = "cases.fast = {}\ncases.slow.protocol.gossip.interval = '400ms'\n";

fn remove_scenario(folder: &TestFolder) {
    ["s.toml", "out/scenario.toml"].iter().for_each(|name| fs::remove_file(folder.path(name)).unwrap());
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_sweep_and_its_merge_end_as_run_does() {
    // The further keys, the status of the whole sweep, and that of a shard.
    let cases = [
        ("", 0, 0),
        ("expect.few = 'messages.total <= 1'", 1, 1),
        ("expect.few = 'mean(messages.total) <= 1'", 1, 0),
        ("expect.few = 'messages.total <= 1 if nodes > 9'", 0, 0),
        ("expect.often = 'rate(converges) >= 99% with 95% confidence'", 3, 0),
        ("network.latency = '6h'", 3, 3),
    ];
    for (keys, status, status_of_shard) in cases {
        let folder = TestFolder::with("s.toml", format!("{SCENARIO}{keys}"));
        let status_of = |line: &str| folder.run(&words(&format!("{line} s.toml --vary nodes=4,5 --seeds 2"))).status;
        let statuses = ["run", "sweep --out out --shard 1/1", "sweep --out out"].map(status_of);
        assert_eq!(statuses, [status, status_of_shard, status], "{keys}");
        check(&folder.run(&words("merge out --format csv")), status, &[]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn merge_compares_cases_without_the_scenario() {
    let measures = "measures = { each = 'convergence.time / sqrt(nodes)', typical = 'p50(convergence.time)' }";
    let comparisons = [
        "each of slow < fast",
        "convergence.time of slow < 1.1 * fast + 1ms",
        "typical of slow < fast",
        "messages(per_op, kind = push) / nodes of slow > 9 * fast",
        "rate(converges and convergence.time < 300ms) of slow > fast",
    ];
    for comparison in sample(2, comparisons) {
        let folder = TestFolder::with("s.toml", format!("{SCENARIO}{CASES}{measures}\nexpect.order = '{comparison}'"));
        check(&folder.run(&words("sweep s.toml --seeds 12 --out out --shard 1/1")), 0, &[]);
        let with_scenario = folder.json(&words("merge out"));
        assert_eq!(with_scenario["comparisons"][0]["verdict"], "failed", "{comparison}");
        remove_scenario(&folder);
        fs::remove_file(folder.path("out/verdicts.csv")).unwrap();
        assert_eq!(folder.json(&words("merge out")), with_scenario, "{comparison}");
    }
}

#[test]
fn a_folder_without_stored_comparisons_keeps_their_failure() {
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}{CASES}expect.order = 'convergence.time of slow < fast'"));
    check(&folder.run(&words("sweep s.toml --seeds 8 --out out")), 1, &[]);
    let mut manifest: Value = folder.read("out/sweep.json").parse().unwrap();
    manifest.as_object_mut().unwrap().remove("comparisons").unwrap();
    folder.write("out/sweep.json", manifest.to_string());
    remove_scenario(&folder);
    let verdicts = folder.read("out/verdicts.csv");
    assert_says(&folder.run(&words("merge out")), 1, &["failed order: "]);
    assert_eq!(folder.read("out/verdicts.csv"), verdicts);
    fs::remove_file(folder.path("out/verdicts.csv")).unwrap();
    assert_says(&folder.run(&words("merge out")), 3, &["undecided comparisons: the folder does not store them"]);
}
