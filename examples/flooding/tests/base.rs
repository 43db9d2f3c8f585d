//! Tests of a crate's own protocol against a base.

#[path = "../src/protocol.rs"]
mod protocol;

use quorate::ScenarioTest;
use std::path::{Path, PathBuf};
use std::process::Command;

const SCENARIO: &str = "tests/calm.toml";

fn scenario() -> ScenarioTest {
    quorate::scenario(SCENARIO).with(&protocol::PROTOCOL)
}

fn store_base(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = std::fs::remove_dir_all(&folder);
    let mut command = Command::new(env!("CARGO_BIN_EXE_flooding"));
    command.args(["run", SCENARIO, "--seeds", "8", "--out"]).arg(&folder);
    assert!(command.output().unwrap().status.success());
    folder
}

#[test]
fn the_same_code_holds_against_its_stored_result() {
    scenario().against(store_base("same")).assert_holds();
}

#[test]
fn slower_disks_fail_against_a_stored_result() {
    scenario().set("disks.sync=20ms").against(store_base("slower")).assert_finds("op.latency_p99");
}

#[test]
#[should_panic(expected = "both sides run the same build of your code")]
fn a_scenario_is_no_base_for_the_code() {
    scenario().against(SCENARIO).assert_holds();
}
