//! Tests `--any-moment` and `--after`, and what `--outcomes` says about the end and the start.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, items};
use quorate_testkit::effort;
use serde_json::Value;
use std::collections::BTreeSet;

const RIVALS: &str = "first-leader = 0\nnetwork.ordered = true\nprotocol.raft = { pre-vote = false, check-quorum = false }";
const PROPOSERS: &str =
    "protocol = 'paxos'\nworkload.updates = [{ at = '1ms', from = 0, value = 9 }, { at = '2ms', from = 1, value = 7 }]";

fn folder(rest: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 2\nname = 's'\nduration = '1s'\nnodes = 3\n{rest}"))
}

fn ask(folder: &TestFolder, command: &str) -> Value {
    let output = folder.run_line(&format!("{command} --format json"));
    check(&output, 0, &[]);
    output.json()["outcomes"].clone()
}

fn values(outcomes: &Value) -> BTreeSet<String> {
    items(&outcomes["values"]).iter().map(|row| row["value"].as_str().unwrap().to_string()).collect()
}

fn text(folder: &TestFolder, command: &str) -> String {
    collapse_whitespace(&folder.run_line(command).stdout)
}

/// A model of `crdt/by-hand` that tries every order and merges nothing. Node i adds 2^i, so a sum is also a set of operations.
/// `pasts` has the sum that each operation so far depends on.
fn enumerate(sums: [u8; 3], waiting: [u8; 3], pasts: &[u8], awaited: Option<[u8; 3]>, found: &mut BTreeSet<[u8; 3]>) {
    let awaited = awaited.filter(|awaited| *awaited != sums);
    found.extend(awaited.is_none().then_some(sums));
    if let Some(past) = sums.get(pasts.len()) {
        let mut next = sums;
        next[pasts.len()] |= 1 << pasts.len();
        enumerate(next, waiting, &[pasts, &[*past]].concat(), awaited, found);
    }
    for node in 0..3 {
        for arriving in (0..pasts.len()).filter(|operation| (sums[node] | waiting[node]) & (1 << operation) == 0) {
            let (mut sums, mut waiting) = (sums, waiting);
            waiting[node] |= 1 << arriving;
            for (operation, past) in pasts.iter().enumerate() {
                if past & !sums[node] == 0 {
                    sums[node] |= waiting[node] & (1 << operation);
                }
            }
            enumerate(sums, waiting, pasts, awaited, found);
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_search_lists_exactly_the_values_of_a_model_without_reductions() {
    let reads = [0, 1, 2].map(|node| format!("state(value, node = {node})"));
    for awaited in [[3, 2, 2], [1, 3, 0], [0, 0, 0]].into_iter().take(effort(2, 3)) {
        let mut expected = BTreeSet::new();
        enumerate([0; 3], [0; 3], &[], Some(awaited), &mut expected);
        let after = Vec::from_iter(reads.iter().zip(awaited).map(|(read, sum)| format!("{read} == {sum}"))).join(" and ");
        let found = ask(
            &TestFolder::new(),
            &format!("explore crdt/by-hand --outcomes '{}' --any-moment --after '{after}' --crashes 0", reads.join(",")),
        );
        assert_eq!(values(&found), expected.iter().map(|[a, b, c]| format!("{a} | {b} | {c}")).collect(), "{after}");
        assert!(found["complete"] == true && expected.len() > 1, "{}", found["scope"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn hints_and_skipped_deliveries_hide_no_value_and_seeds_find_no_other() {
    let folder = folder(&format!("{PROPOSERS}\nnetwork.latency = {{ uniform = ['100us', '9ms'] }}"));
    let question = "s.toml --outcomes accepted.0.value --any-moment --set nodes=2";
    let reduced = values(&ask(&folder, &format!("explore {question} --timers 0")));
    assert_eq!(reduced, values(&ask(&folder, &format!("explore {question} --timers 0 --no-reductions"))));
    let without_retries = "--set protocol.paxos.backoff-min=100ms --set duration=90ms";
    let sampled = folder.run_line(&format!("run {question} --seeds {} {without_retries} --format json", effort(20, 500))).json();
    let sampled = values(&sampled["outcomes"]);
    assert!(sampled.len() > 2 && sampled.is_subset(&reduced), "{sampled:?} {reduced:?}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn each_number_of_leaders_has_a_run_that_has_it_at_the_stated_time() {
    let folder = folder(RIVALS);
    let found = ask(&folder, "explore s.toml --outcomes 'state(role, is = leader)' --any-moment --timers 1 --out runs");
    assert_eq!(Vec::from_iter(values(&found)), ["0", "1", "2"]);
    for (number, row) in (1..).zip(items(&found["values"])) {
        let again = format!("run runs/outcome-{number}.toml --outcomes 'state(role, is = leader, at = {}ns)'", row["until_ns"]);
        assert_eq!(ask(&folder, &again)["values"][0]["value"], row["value"]);
    }
}

#[test]
fn a_list_is_not_complete_if_the_own_run_has_more_or_values_last_no_time() {
    let folder = folder(&format!("{RIVALS}\nfaults = [{{ at = '100ms', for = '700ms', partition.isolate = [0] }}]"));
    let report = text(&folder, "explore s.toml --outcomes 'state(role, is = leader)' --any-moment --timers 0");
    assert_contains(&report, &["(3) 2 (from", "of the scenario's own run)", "may be incomplete"]);
    let report = text(&folder, "explore commit/by-hand --outcomes 'state(stage, node = 0)' --any-moment --timers 0");
    assert_contains(&report, &["working (between two events at", "may be incomplete"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_list_of_final_values_is_complete_only_if_seeds_find_no_other() {
    let simultaneous = "order/by-hand --set nodes=3 --set network.latency=0s --outcomes delivered \
        --set 'workload.updates=[{at=\"100ms\",from=0},{at=\"100ms\",from=1}]'";
    let late_write = "gossip/by-hand --set nodes=2 --outcomes data.0 \
        --set 'workload.updates=[{at=\"50ms\",from=1,value=9},{at=\"500ms\",from=0,value=7}]'";
    for (question, remedy, reason) in [
        (simultaneous, "--timers 0 --set network.client-latency=1ms", "the same time start in only one order"),
        (late_write, "--timers 1", "own run has values that no path reaches"),
    ] {
        let folder = TestFolder::new();
        let narrow = ask(&folder, &format!("explore {question} --timers 0"));
        assert_eq!(narrow["complete"], false);
        assert_contains(narrow["scope"].as_str().unwrap(), &[reason, "Not covered: "]);
        let wide = ask(&folder, &format!("explore {question} {remedy}"));
        let sampled = values(&ask(&folder, &format!("run {question} --seeds 20")));
        assert!(wide["complete"] == true && sampled.is_subset(&values(&wide)), "{sampled:?} {wide}");
    }
    let placed = text(&TestFolder::new(), "explore raft/by-hand --outcomes leader --timers 0");
    assert_contains(&placed, &["may be incomplete", "first-leader makes the other nodes wait"]);
}

#[test]
fn values_of_one_instant_are_listed_in_their_order() {
    let found = ask(&TestFolder::new(), "run commit/by-hand --outcomes 'state(stage, node = 0)' --any-moment");
    let listed = Vec::from_iter(items(&found["values"]).iter().map(|row| row["value"].as_str().unwrap()));
    assert_eq!(listed, ["none", "working", "prepared", "committed"]);
}

#[test]
fn a_node_that_is_down_has_no_value() {
    let folder = folder(&format!("{RIVALS}\nfaults = [{{ at = '100ms', for = '50ms', crash = 2 }}]"));
    let found = ask(&folder, "run s.toml --outcomes 'state(role, node = 2)' --any-moment");
    let down = &found["values"][1];
    assert!(down["value"] == "none" && down["from_ns"] == 100_000_000 && down["until_ns"] == 150_000_000, "{found}");
}

#[test]
fn a_report_says_that_it_reads_the_end_and_what_the_start_assumes() {
    let folder = folder("protocol = 'paxos'\ninitial.n0.accepted = { ballot = '5.1', value = 7 }\ninitial.n1.promised = '6.1'");
    for command in ["run", "explore --timers 0"] {
        let report = text(&folder, &format!("{command} s.toml --outcomes accepted.0.value"));
        assert_contains(
            &report,
            &["at the end of a run", "--any-moment", "no earlier message is in flight", "add: promised {0: 5.1} at n0, n2."],
        );
    }
}

#[test]
fn a_question_that_no_moment_answers_is_refused() {
    let folder = folder(RIVALS);
    for (question, reason) in [
        ("leader", "first leader of a whole run"),
        ("messages.total", "belongs to a whole run"),
        ("'state(term, at = 5ms)'", "one fixed moment"),
        ("'state(term, node = leader)'", "several leaders"),
        ("'state(term, role = leeder)'", "is not a value of role"),
        ("term --after 'state(term)'", "is not a condition"),
    ] {
        check(&folder.run_line(&format!("explore s.toml --any-moment --outcomes {question}")), 2, &[reason]);
    }
    assert_contains(&text(&folder, "run s.toml --any-moment --outcomes term --after 'state(term) > 9'"), &["never held"]);
}

#[test]
fn a_path_that_no_node_has_gets_a_note() {
    let ask = |path| text(&folder(PROPOSERS), &format!("run s.toml --any-moment --outcomes state({path},is=5)>0"));
    assert_contains(&ask("accepted.value"), &["Check the path accepted.value"]);
    assert!(!ask("accepted.0.value").contains("Check the path"));
}
