//! Tests cost tables with a student's own numbers. The expected values are the textbook's formulas, worked out separately.
//! `scripts/check-cost-tables` runs all cost tables.

use crate::common::{TestFolder, assert_contains, check, items, json, run, words};
use regex_lite::Regex;
use serde_json::{Value, json};

fn table(arguments: &str) -> Value {
    json(&words(&format!("table {arguments} --format json")))
}

fn cells<'a>(document: &'a Value, row: &str) -> &'a [Value] {
    let found = items(&document["rows"]).iter().find(|found| found["name"] == row);
    items(&found.unwrap_or_else(|| panic!("there is no row {row}"))["cells"])
}

fn measured(document: &Value, row: &str) -> Vec<f64> {
    cells(document, row).iter().map(|cell| cell["measured"].as_f64().unwrap_or_else(|| panic!("{row}: {cell}"))).collect()
}

/// A comparison of built-in mechanisms, which is much smaller than `costs`. `rest` is appended to the file.
fn comparison(mechanisms: &[&str], shows: &[&str], rest: &str) -> TestFolder {
    let quantities: Vec<String> = shows.iter().map(|shows| format!("{{ name = {shows:?}, shows = {shows:?} }}")).collect();
    let header = "name = 'small'\nsummary = 'Small.'\nsource = 'Nobody'\nfrom = 'guarantees'";
    TestFolder::with(
        "small.toml",
        format!("{header}\ncompare = {mechanisms:?}\nquantities = [{}]\n{rest}", quantities.join(", ")),
    )
}

fn compare(folder: &TestFolder, flags: &str) -> Value {
    folder.json(&words(&format!("table small.toml {flags}")))
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn rows_equal_their_formulas_with_seven_nodes_on_a_slow_network() {
    let tables: [(&str, &[(&str, f64)]); 6] = [
        ("isis", &[("ISIS, messages", 18.0), ("ISIS, time", 0.24), ("sequencer, messages", 7.0)]),
        ("commit-costs", &[("two-phase commit, messages", 20.0)]),
        ("agreement-costs --quick", &[("messages: Raft", 12.0), ("messages: PBFT", 84.0), ("delays: HotStuff", 9.0)]),
        ("election-costs --quick", &[("ring, worst order: election messages", 28.0), ("bully, worst case: messages", 51.0)]),
        (
            "mutex-costs",
            &[
                ("Lamport, alone", 18.0),
                ("Ricart and Agrawala, alone", 12.0),
                ("Suzuki and Kasami, in a crowd", 7.0),
                ("Ricart and Agrawala, synchronisation delay", 1.0),
                ("Maekawa, synchronisation delay", 2.0),
            ],
        ),
        ("cost-multiplication --quick", &[("consensus: round trips", 1.0)]),
    ];
    for (name, rows) in tables {
        let document = table(&format!("{name} --set nodes=7 --set latency=80ms"));
        assert_eq!(document["parameters"]["nodes"], json!([7]), "{name}");
        for (row, expected) in rows {
            assert_eq!(measured(&document, row), [*expected], "{name}: {row}");
            let cell = &cells(&document, row)[0];
            assert!(cell["verdict"] == "agrees" || cell["closed_form"] == cell["measured"], "{name}: {row}: {cell}");
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn closed_forms_follow_the_parameters() {
    for (arguments, row, expected) in [
        ("election-costs --set nodes=7", "ring, random order: election messages", 18.15),
        ("all-succeed --set nodes=3 --set network.loss=0.1", "runs in which all have it", 0.729),
        ("majority-availability --set nodes=9", "each up 80 %", 0.019_581_44),
    ] {
        let document = table(&format!("{arguments} --seeds 1"));
        let closed_form = cells(&document, row)[0]["closed_form"].as_f64().unwrap();
        assert!((closed_form - expected).abs() < 1e-9, "{row}: {closed_form}");
    }
}

#[test]
fn every_spelling_of_a_parameter_gives_the_same_table() {
    let document = table("isis --vary nodes=4,7 --set latency=80ms");
    assert_eq!(document["columns"], json!(["n = 4", "n = 7"]));
    assert_eq!(measured(&document, "ISIS, messages"), [9.0, 18.0]);
    for flags in ["--vary n=4,7 --set network.latency=80ms", "--vary parameters.n=4,7 --set parameters.latency=80ms"] {
        assert_eq!(table(&format!("isis {flags}"))["rows"], document["rows"], "{flags}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn counts_do_not_depend_on_the_latency_the_timers_or_the_duration() {
    let folder = comparison(&["Raft", "quorum, Paxos", "PBFT"], &["messages", "delays"], "");
    for flags in ["latency=80ms", "network.latency=400ms", "latency=400ms --set wait=1s", "wait=3s", "duration=60s"] {
        let document = compare(&folder, &format!("--set nodes=7 --set {flags}"));
        for (row, expected) in [("Raft", [12.0, 4.0]), ("quorum, Paxos", [30.0, 6.0]), ("PBFT", [84.0, 5.0])] {
            assert_eq!(measured(&document, row), expected, "{row} with {flags}");
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn with_loss_a_cell_is_a_mean_with_its_interval() {
    let folder = comparison(&["leader, synchronous"], &["messages", "delays"], "");
    let document = compare(&folder, "--set nodes=3 --set network.loss=0.05 --quick");
    let [messages, delays] = measured(&document, "leader, synchronous")[..] else { panic!("{document}") };
    assert!(messages > 4.0 && delays >= 4.0, "{messages} messages in {delays} delays");
    let cell = &cells(&document, "leader, synchronous")[0];
    assert!(cell["seeds"] == 20 && cell["interval"].is_array(), "{cell}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn no_guarantee_gets_stronger_with_other_parameters() {
    let folder = comparison(&["leader, asynchronous", "riak-counter"], &["guarantee"], "");
    for flags in ["latency=400ms", "nodes=4", "nodes=9"] {
        let document = compare(&folder, &format!("--set {flags}"));
        assert_eq!(cells(&document, "leader, asynchronous")[0]["word"], "eventual", "{flags}");
        assert_eq!(cells(&document, "riak-counter")[0]["word"], "right sum in the end", "{flags}");
    }
}

#[test]
fn runs_in_which_clients_get_no_answer_support_no_guarantee() {
    let document = compare(&comparison(&["leader, asynchronous"], &["guarantee"], ""), "--set network.client-latency=400ms");
    assert_eq!(cells(&document, "leader, asynchronous")[0]["word"], "untested");
}

#[test]
fn a_cell_that_contradicts_its_closed_form_supports_no_claim() {
    let judged = |closed_form: &str| {
        let claim = "claims = [{ says = 'Quadratic.', about = 'messages', values = { mine = 'n^2' }, factor = 2 }]";
        let mechanism =
            format!("mechanisms = [{{ name = 'mine', protocol = 'multi-paxos', closed.messages = '{closed_form}' }}]");
        compare(&comparison(&["mine"], &["messages"], &format!("{claim}\n{mechanism}")), "--set latency=80ms")["claims"][0]
            .clone()
    };
    let (usual, contradicted) = (judged("2 * (n - 1)"), judged("n"));
    assert_eq!(usual["verdict"], "wrong");
    assert_contains(usual["evidence"].as_str().unwrap(), &["mine = 8 (claimed: 25)"]);
    assert_eq!(contradicted["verdict"], "untested", "{contradicted}");
}

/// Its rows have a number for the size in the file, a formula, and a workload that needs five nodes.
const OWN_TABLE: &str = r#"
name = "own"
summary = "One entry."
source = "Nobody"
note = "A round trip takes {2 * latency}."
scenario = "order/mutex-cost"
set = { protocol = { ricart-agrawala = { links = "given" } } }
parameters = { nodes = [5], latency = "10ms" }
rows = [
    { name = "figure", measure = "mutex.messages_per_entry", claimed = [8] },
    { name = "formula", measure = "mutex.messages_per_entry", claimed = "2 * (n - 1)" },
    { name = "fifth node", measure = "mutex.messages_per_entry", set = { "workload.updates[0].from" = 4 } },
]
"#;

#[test]
fn a_figure_has_a_verdict_only_in_its_setting_and_an_unfit_row_is_skipped() {
    let folder = TestFolder::with("own.toml", OWN_TABLE);
    let document = folder.json(&words("table own.toml --vary nodes=3,5"));
    let verdicts = |row: &str| cells(&document, row).iter().map(|cell| cell["verdict"].clone()).collect::<Value>();
    assert_eq!(verdicts("figure"), json!([null, "agrees"]));
    assert_eq!(verdicts("formula"), json!(["agrees", "agrees"]));
    assert_eq!(verdicts("fifth node"), json!(["skipped", null]));
    assert_contains(&folder.run_line("table own.toml --set latency=80ms").success(), &["A round trip takes 160ms."]);
}

#[test]
fn a_flag_that_would_falsify_the_table_is_refused() {
    for (arguments, message) in [
        ("light --set network.latency=80ms", "the columns define this key"),
        ("isis --set nodes=4,7", "write --vary in place of --set"),
        ("isis --set nodes=4 --set n=5", "has already set nodes"),
        ("isis --set latency=80", "write a time with its unit"),
        ("costs --set nodes=2", "write a whole number from 3"),
    ] {
        check(&run(&words(&format!("table {arguments}"))), 2, &[message]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_export_states_its_parameters() {
    let folder = TestFolder::new();
    let export = |format: &str| {
        let flags = "--set nodes=7 --set latency=87ms --set seed=3 --plot figure.svg";
        folder.run_line(&format!("table isis {flags} --format {format}")).success()
    };
    let description = "nodes = 7; latency = 87ms; seed = 3";
    for format in ["text", "md", "latex"] {
        assert_contains(&export(format), &[description]);
    }
    // The caption wraps anywhere.
    assert_contains(&folder.read("figure.svg"), &["Parameters:", "87ms"]);
    assert_contains(&export("csv"), &[",nodes,latency,set\n", ",7,0.087,seed=3\n"]);
    let document: Value = serde_json::from_str(&export("json")).unwrap();
    assert_eq!(document["parameters"], json!({ "nodes": [7], "latency": [0.087] }));
    assert_eq!(document["overrides"], json!(["seed=3"]));

    let cell = &cells(&document, "ISIS, messages")[0];
    let mut repeat = vec!["run", cell["scenario"].as_str().unwrap(), "--seeds", "1"];
    repeat.extend(items(&cell["set"]).iter().flat_map(|flag| ["--set", flag.as_str().unwrap()]));
    assert_eq!(folder.json(&repeat)["digest"], cell["digest"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_scenario_of_a_cell_shows_its_number() {
    let folder = TestFolder::new();
    let cell_line = Regex::new(r"\n  cell +(.*)\n").unwrap();
    for (cell, expected) in
        [("Raft | messages", "8"), ("Raft | bytes", "740 B"), ("Raft | delays", "4"), ("PBFT | messages", "40")]
    {
        folder.write("cell.toml", folder.run(&["table", "costs", "--cell", cell]).success());
        let report = folder.run_line("run cell.toml").success();
        assert_eq!(cell_line.captures(&report).map(|line| line[1].to_string()).as_deref(), Some(expected), "{cell}\n{report}");
    }
}
