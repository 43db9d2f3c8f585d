//! Runs the commands of `docs/how-to/experiments.md` in an empty folder. Only a thorough test runs them at their full size.

#![cfg(all(unix, feature = "parquet"))]

use crate::common::{TestFolder, assert_contains, capture, collapse_whitespace, effort, is_thorough, root};
use std::path::Path;
use std::process::Command;

/// Runs the shell block of the section with this heading, and returns its standard output. `smaller` replaces parts of the block.
fn run_section(folder: &TestFolder, heading: &str, smaller: &[(&str, &str)]) -> String {
    let page = std::fs::read_to_string(root().join("docs/how-to/experiments.md")).unwrap();
    let (_, section) = page.split_once(&format!("\n## {heading}\n")).expect("the page has the section");
    let mut script = section.split_once("```sh\n").unwrap().1.split_once("```").unwrap().0.to_string();
    assert!(script.matches("quorate ").count() <= 2, "{script}");
    for (full, small) in smaller {
        assert!(script.contains(full), "{full} is not in {script}");
        script = script.replace(full, effort(small, full));
    }
    let programs = Path::new(crate::common::executable()).parent().unwrap();
    let output =
        capture(Command::new("/bin/sh").args(["-ec", &script]).current_dir(folder.path("")).env_clear().env("PATH", programs));
    assert_eq!(output.status, 0, "{}{}", output.stdout, output.stderr);
    collapse_whitespace(&output.stdout)
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn two_commands_give_the_figure_and_the_table_of_latency_against_throughput() {
    let folder = TestFolder::new();
    let smaller = [("--seeds 3", "--seeds 1"), ("100/s,500/s..4500/s step 500/s", "2/s,4/s")];
    run_section(&folder, "How does latency grow with throughput?", &smaller);
    assert_contains(&folder.read("latency.svg"), &["Raft", "Multi-Paxos", "PBFT", "HotStuff", "ops/s"]);
    assert_contains(&folder.read("compared.tex"), &["\\toprule", "chained-hotstuff"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn one_command_finds_the_best_timeout() {
    let smaller = [(
        "--runs 4000",
        "--runs 100 --set duration=15s --set 'faults[0].at=7s' --set nodes=3 --set 'expect.stable=raft.needless_elections <= 2'",
    )];
    let text = run_section(&TestFolder::new(), "Which election timeout is best?", &smaller);
    assert_contains(&text, &["HELD", "Best parameters.timeout=", "fresh seeds"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn one_command_brackets_the_tolerable_loss() {
    let text = run_section(&TestFolder::new(), "How much loss is tolerable?", &[("--runs 20000", "--runs 500")]);
    let (_, bracket) = text.split_once("is between ").unwrap();
    let [low, "and", high, ..] = bracket.split(' ').collect::<Vec<_>>()[..] else { panic!("{text}") };
    assert!((low.parse::<f64>().unwrap()..high.parse().unwrap()).contains(&0.01048), "{text}");
    // The page quotes the bracket of the full budget.
    if is_thorough() {
        assert_contains(
            &std::fs::read_to_string(root().join("docs/how-to/experiments.md")).unwrap(),
            &[&format!("{low} to {high}")],
        );
    }
}
