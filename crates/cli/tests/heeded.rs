//! Tests that what the user wrote takes effect, or is named.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, words};

const GOSSIP: &str = "schema = 2\nname = 's'\nduration = '5s'\nnodes = 4\nprotocol = 'gossip'\n";
const UPDATE: &str = "workload.updates = { at = '1s', from = 0 }\n";

fn folder(keys: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("{GOSSIP}{keys}"))
}

#[test]
fn nodes_that_no_group_lists_are_named() {
    let folder = folder("faults = [{ at = '1s', for = '1s', partition.groups = ['0..2', '2..4'] }]");
    assert_eq!(folder.run(&words("validate s.toml")).stderr, "");
    check(&folder.run(&words("validate s.toml --set nodes=9")), 0, &["no group lists the nodes 4..9"]);
    let relative = "validate s.toml --set protocol=raft --set faults.0.partition.groups=['leader','leader+1']";
    check(&folder.run(&words(relative)), 0, &["no group lists 2 of the nodes"]);
}

#[test]
fn a_rate_among_planned_operations_gets_one_error_with_the_form_that_works() {
    let output = folder("workload.updates.rate = '5/s'").run(&words("validate s.toml"));
    check(&output, 2, &["[[workload.clients]] with rate = \"5/s\" and mix = { updates = 1 }"]);
    assert_eq!(output.stderr.matches("error:").count(), 1, "{}", output.stderr);
    folder("[[workload.clients]]\nrate = '5/s'\nmix = { updates = 1 }").run(&words("validate s.toml")).success();
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_bound_that_the_user_names_is_applied() {
    let folder = folder(&format!("{UPDATE}expect.cheap = 'messages.total <= 1 if unchanged'"));
    folder.run(&words("run s.toml --set nodes=5")).success();
    folder.run(&words("why s.toml --set nodes=5 --property cheap")).success();
    check(&folder.run(&words("shrink s.toml --set nodes=5 --property cheap --runs 20 --out small.toml")), 0, &[]);
    let small = folder.run(&words("run small.toml"));
    check(&small, 1, &[]);
    assert_contains(&small.stdout, &["expected messages.total <= 1"]);
}

#[test]
fn a_history_whose_times_contradict_its_order_gets_a_note() {
    let operation = |process: u32, name: &str, value: u32, time: u32| {
        let event =
            |kind: &str, time: u32| format!("{{:type :{kind} :f :{name} :value {value} :process {process} :time {time}}}\n");
        event("invoke", time) + &event("ok", time + 1)
    };
    let report = |time_of_last: u32| {
        let history = operation(0, "write", 1, 10) + &operation(0, "read", 1, 70) + &operation(1, "write", 2, time_of_last);
        let output = TestFolder::with("h.edn", history).run(&words("history check h.edn"));
        collapse_whitespace(&(output.stdout + &output.stderr))
    };
    assert_contains(&report(30), &["the times of 2 events contradict the order of the file, first on line 5"]);
    assert!(!report(90).contains("contradict"));
}

const DRAWN_CRASH: &str = "{ at.uniform = ['1s', '2s'], for = '500ms', crash = 0 }";

#[test]
#[ignore = "slow unless the command is optimised"]
fn each_seed_draws_the_time_of_a_fault() {
    let folder = folder(&format!("{UPDATE}faults = [{DRAWN_CRASH}, {{ at = '1.5s', crash = 1 }}]"));
    folder.write("copy.toml", folder.run(&words("show s.toml")).stdout);
    let start_in = |seed: u32| {
        let report = folder.json(&words(&format!("run s.toml --seed {seed} --record {seed}.toml")));
        assert_eq!(folder.json(&words(&format!("replay {seed}.toml")))["digest"], report["digest"]);
        assert_eq!(folder.json(&words(&format!("run copy.toml --seed {seed}")))["digest"], report["digest"]);
        let times = report["faults"].as_array().unwrap().iter().map(|fault| fault["at"].as_f64().unwrap());
        let drawn: Vec<f64> = times.filter(|at| (at - 1.5).abs() > 1e-9).collect();
        assert!((1.0..=2.0).contains(&drawn[0]) && (drawn[1] - drawn[0] - 0.5).abs() < 1e-9, "{drawn:?}");
        drawn[0]
    };
    let starts: Vec<f64> = (1..=8).map(start_in).collect();
    assert!(starts.iter().any(|at| *at < 1.5) && starts.iter().any(|at| *at > 1.5), "{starts:?}");
}

#[test]
fn a_range_of_times_must_be_valid_for_all_seeds() {
    for (faults, message) in [
        (&*format!("{DRAWN_CRASH}, {{ at = '2.2s', pause = 0 }}"), "may end before or after the start of \"pause\" at 2.2s"),
        ("{ at.uniform = ['1s', '4s'], for = '2s', crash = 0 }", "2s starting at 4s outlasts the run"),
        ("{ at.uniform = ['1s', '2s'], until = '3s', crash = 0 }", "write how long it lasts"),
        ("{ at.uniform = ['2s', '1s'], crash = 0 }", "write the earlier time first"),
    ] {
        check(&folder(&format!("faults = [{faults}]")).run(&words("validate s.toml")), 2, &[message]);
    }
}
