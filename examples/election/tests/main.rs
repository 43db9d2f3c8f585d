//! Tests that docs/how-to/rust-protocol.md matches this program, and that every command explains a panic.

mod mistakes;
#[path = "../src/protocol.rs"]
mod protocol;

use std::fs;
use std::path::Path;
use std::process::Command;

const PAGE: &str = "../../docs/how-to/rust-protocol.md";
const COMMAND_PREFIX: &str = "$ cargo run -- ";

fn code_blocks<'p>(page: &'p str, language: &str) -> Vec<&'p str> {
    page.split(&format!("```{language}\n")).skip(1).map(|block| block.split("```").next().unwrap()).collect()
}

/// Returns the exit status and the output, with the paths that it has in a crate of your own.
fn run(arguments: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_election"));
    // The page shows suggested commands in the syntax of a POSIX shell.
    let output = command.env("SHELL", "sh").args(arguments.split(' ')).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap().replace("examples/election/", ""))
}

#[test]
fn the_page_has_the_code_and_the_output_of_this_program() {
    let page = fs::read_to_string(PAGE).unwrap();
    let mut code = code_blocks(&page, "rust");
    assert!(include_str!("mistakes.rs").ends_with(code.pop().unwrap()), "the tests on the page differ from mistakes.rs");
    assert_eq!(code.join("\n"), include_str!("../src/protocol.rs"));
    assert_eq!(code_blocks(&page, "toml"), [include_str!("../scenario.toml")]);

    let mut regenerated = page.clone();
    for block in code_blocks(&page, "console") {
        let command = block.lines().next().unwrap();
        let (_, output) = run(command.strip_prefix(COMMAND_PREFIX).unwrap());
        // Of a report, the page shows the verdict and the evidence.
        let shown = output.split_once("\n  election ").map_or(output.clone(), |(start, _)| format!("{start}…\n"));
        regenerated = regenerated.replace(&format!("{block}```"), &format!("{command}\n{shown}```"));
    }
    if std::env::var_os("QUORATE_BLESS").is_some() {
        fs::write(PAGE, regenerated).unwrap();
    } else {
        assert_eq!(page, regenerated, "the page is out of date; rerun with QUORATE_BLESS=1 to update it");
    }
}

#[test]
fn the_reference_quotes_this_program() {
    let reference = fs::read_to_string("../../docs/protocols.md").unwrap();
    let block = code_blocks(&reference, "rust,ignore").into_iter().find(|block| block.contains("enum Rule")).unwrap();
    for excerpt in block.split("    // …\n}\n\n") {
        assert!(include_str!("../src/protocol.rs").contains(excerpt), "{excerpt}");
    }
}

#[test]
#[ignore = "slow: shrinking and explaining repeat the run many times"]
fn a_panic_is_traced_shrunk_explained_and_explored() {
    let small = Path::new(env!("CARGO_TARGET_TMPDIR")).join("election-search.toml");
    let search = "schema = 2\nname = 'search'\nduration = '2s'\nnodes = 3\nprotocol = 'election'\nexplore.timers = 1";
    fs::write(&small, search).unwrap();
    let mistake = "--set variant=expects-candidate";
    for (command, status, expected) in [
        (format!("run scenario.toml --seed 3 {mistake} --format json"), 1, "only a candidate gets votes"),
        (format!("trace scenario.toml --seed 3 {mistake} --to text"), 0, "n0 got vote from n1; violated no-panics"),
        (format!("shrink scenario.toml --seed 3 {mistake}"), 0, "no-panics still fails with 0 faults"),
        (format!("why scenario.toml --seed 3 {mistake}"), 0, "no-panics fails with seed 3"),
        (format!("explore {} {mistake}", small.display()), 1, "no-panics is violated on a path of"),
    ] {
        let (actual_status, output) = run(&command);
        assert!(output.contains(expected), "{command}\n{output}");
        assert_eq!(actual_status, status, "{command}\n{output}");
    }
}
