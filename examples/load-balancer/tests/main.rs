//! Tests the example, and through it the parts of the library that it uses.

mod commands;
mod hooks;
mod page;
#[path = "../src/protocol.rs"]
mod protocol;
mod theory;

use quorate::serde_json::{self, Value};
use std::path::Path;
use std::process::{Command, Output};

/// Runs the program in the example's folder. `line` is split at spaces, and `TMP` stands for a folder of temporary files.
fn execute(line: &str) -> Output {
    let arguments = line.split(' ').map(|argument| argument.replace("TMP", env!("CARGO_TARGET_TMPDIR")));
    Command::new(env!("CARGO_BIN_EXE_load-balancer")).args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap()
}

/// The output of a command that must not fail for any reason but an expectation.
#[track_caller]
fn output_of(line: &str) -> String {
    let output = execute(line);
    assert!(matches!(output.status.code(), Some(0 | 1 | 3)), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn json_of(line: &str) -> Value {
    serde_json::from_str(&output_of(&format!("{line} --format json"))).unwrap()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}
