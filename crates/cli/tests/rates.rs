//! Tests that `rate(CHECK)` judges the check in every run, also where the protocol does not promise it, in every command.

use crate::common::{TestFolder, assert_contains, check, items, sample, scenario, words};
use serde_json::Value;

/// In some runs, the partition cuts n0 off between its vote and the decision. It then guesses wrong, and money is lost, which the
/// protocol does not promise to avoid.
const SCENARIO: &str = "schema = 1\nname = \"guess\"\nduration = \"20s\"\nnodes = 3\n\
    [protocol.two-phase-commit]\nparticipants = 2\nheuristic = \"abort\"\nheuristic-after = \"2s\"\n\
    [network]\nlatency = { uniform = [\"1ms\", \"100ms\"] }\n\
    [[workload.transactions]]\nat = \"1s\"\nfrom = 2\nupdates = 2\n\
    [[faults]]\nat = \"1100ms\"\npartition = { groups = [0, \"1..3\"] }\nfor = \"5s\"\n";
const EXPECTATION: &str = "expect.kept=rate(money-conserved)>=90%";

/// The share of 20 runs from `first_seed` on without a wrong guess, which a metric tells independently of the check.
fn share_without_damage(folder: &TestFolder, first_seed: u64) -> f64 {
    folder.run(&words(&format!("run guess.toml --seed {first_seed} --seeds 20 --out result"))).success();
    let is_undamaged = |line: &&str| line.parse::<Value>().unwrap()["metrics"]["commit.damaged"] == 0;
    let count = folder.read("result/runs.jsonl").lines().filter(is_undamaged).count();
    assert!((1..18).contains(&count), "the runs must differ, and miss the expectation");
    count as f64 / 20.0
}

/// The only cell of a table over 20 seeds.
fn measure(folder: &TestFolder, scenario: &str, measure: &str) -> Value {
    let table = format!(
        "schema = 1\nname = \"t\"\nsummary = \"s\"\nsource = \"s\"\nscenario = {scenario:?}\nseeds = 20\n\
         [[columns]]\nname = \"a\"\n[[rows]]\nname = \"b\"\nmeasure = \"{measure}\"\n"
    );
    folder.write("table.toml", table);
    folder.json(&["table", "table.toml"])["rows"][0]["cells"][0].clone()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn expectations_count_unpromised_violations() {
    let folder = TestFolder::with("guess.toml", SCENARIO);
    let share = share_without_damage(&folder, 1);
    let run = |command: &str| folder.run(&words(&format!("{command} guess.toml --seeds 20 --set {EXPECTATION}")));
    for (command, observed) in [("run", format!("{} of 20", share * 20.0)), ("check --all", format!("observed {share} "))] {
        let output = run(command);
        check(&output, 1, &[]);
        assert_contains(&output.stdout, &[&observed]);
    }
    run("plot --vary nodes=3,4 --y kept --data rates.csv -o rates.svg");
    assert_contains(&folder.read("rates.csv"), &[&format!(",3,{share},")]);
}

#[test]
fn a_table_counts_unpromised_violations_and_reports_no_failure() {
    let folder = TestFolder::with("guess.toml", SCENARIO);
    let cell = measure(&folder, "guess.toml", "rate(money-conserved)");
    assert_eq!(cell["measured"], share_without_damage(&folder, 1), "{cell}");
    assert!(items(&cell["failed_checks"]).is_empty() && !cell["note"].to_string().contains("value"), "{cell}");
}

#[test]
fn a_rate_counts_checks_that_held_without_a_promise_or_run_only_on_request() {
    let folder = TestFolder::new();
    // Both participants guess wrong in the same way, so no money is lost.
    let cases = [("commit/heuristic", "money-conserved"), ("commit/cost", "answered"), ("gossip/two-writers", "verified")];
    for (file, name) in sample(1, cases) {
        let file = scenario(&format!("{file}.toml"));
        assert_eq!(measure(&folder, &file, &format!("rate({name})"))["measured"], 1.0, "{name}");
        check(&folder.run(&["run", &file, "--seeds", "2", "--set", &format!("expect.always=rate({name}) >= 100%")]), 0, &[]);
    }
}

#[test]
fn a_search_counts_unpromised_violations_and_does_not_fail_for_them() {
    let folder = TestFolder::with("guess.toml", SCENARIO);
    // A run without a value would count as the worst case: 1 for a minimum.
    let line = "search guess.toml --vary duration=20s,21s --minimise rate(money-conserved) --runs 240 --format json";
    let output = folder.run(&words(line));
    check(&output, 0, &[]);
    let report = output.json();
    assert_eq!(report["value"], share_without_damage(&folder, report["best"]["first_seed"].as_u64().unwrap()), "{report}");
}
