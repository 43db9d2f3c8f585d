//! Tests `quorate advise` and comparisons: tables with one row per mechanism, which is a protocol with certain options.

use crate::common::{
    self, TestFolder, assert_contains, assert_fits_80_columns, collapse_whitespace, effort, is_thorough, items, json, root, run,
    sample, select,
};
use quorate_lab_core::table;
use quorate_scenario::text::Source;
use quorate_scenario::text::schema::{COMPARISON, Key, ValueShape};
use serde_json::Value;
use std::fs;

/// A comparison of two mechanisms that the built-in table `guarantees` declares.
const SMALL: &str = r#"schema = 1
name = "small"
summary = "Two mechanisms."
source = "Nobody"
from = "guarantees"
compare = ["no coordination", "Raft"]
quantities = [
    { name = "sent", shows = "messages" },
    { name = "price", shows = "dollars", network = "five-regions" },
    { name = "minority", shows = "minority-writes" },
    { name = "promise", shows = "guarantee" },
]

[[claims]]
says = "Raft sends 2(n-1)."
about = "sent"
values = { Raft = "2 * (n - 1)" }
"#;

/// [`SMALL`]. The small size leaves out the `unread` quantities.
fn small_without(unread: &[&str]) -> String {
    let is_unread = |line: &str| unread.iter().any(|name| line.contains(&format!("name = {name:?}")));
    select(SMALL.split_inclusive('\n'), |line| !is_unread(line)).concat()
}

fn run_small(table: &str, flags: &[&str]) -> Value {
    let output = TestFolder::with("small.toml", table).run(&[&["table", "small.toml", "--format", "json"], flags].concat());
    serde_json::from_str(&output.success()).unwrap()
}

fn cell<'d>(document: &'d Value, row: &str, column: &str) -> &'d Value {
    let column = items(&document["columns"]).iter().position(|name| name == column).expect(column);
    &items(&document["rows"]).iter().find(|other| other["name"] == row).expect(row)["cells"][column]
}

#[test]
fn every_protocol_is_in_the_table_of_guarantees() {
    let bytes = fs::read(root().join("scenarios/tables/guarantees.toml")).unwrap();
    let comparison = table::parse(&Source { name: "guarantees".to_string(), bytes: &bytes }).unwrap().comparison.unwrap();
    let registry = quorate::builtin();
    let missing: Vec<&str> = registry.names().filter(|name| comparison.protocols().all(|declared| declared != *name)).collect();
    assert!(missing.is_empty(), "add [[mechanisms]] with protocol = NAME to scenarios/tables/guarantees.toml for {missing:?}");
}

#[test]
#[ignore = "slow: one size and one seed already run every mechanism of the table"]
fn costs_match_their_closed_forms_at_several_sizes() {
    for nodes in sample(1, ["nodes=4", "nodes=7"]) {
        let document = json(&["table", "costs", "--set", nodes, "--seeds", "1", "--format", "json"]);
        let cells = items(&document["rows"]).iter().flat_map(|row| items(&row["cells"]));
        let with_closed_form: Vec<&Value> = cells.filter(|cell| !cell["closed_form"].is_null()).collect();
        assert!(with_closed_form.len() >= 15, "{nodes}: {}", with_closed_form.len());
        with_closed_form.iter().for_each(|cell| assert_eq!(cell["measured"], cell["closed_form"], "{nodes}: {cell}"));
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn availability_and_guarantees_are_derived_from_the_runs() {
    let labels = |document: &Value, row: &str| ["minority", "promise"].map(|column| cell(document, row, column)["word"].clone());
    let correct = run_small(SMALL, &[]);
    assert_eq!(labels(&correct, "no coordination"), ["works", "own writes only"]);
    assert_eq!(cell(&correct, "Raft", "promise")["word"], "linearizable");
    assert_ne!(cell(&correct, "Raft", "minority")["word"], "works");

    if is_thorough() {
        // A failover loses acknowledged writes, so clients do not even read their own.
        let asynchronous = run_small(&SMALL.replace("no coordination", "leader, asynchronous"), &[]);
        assert_eq!(labels(&asynchronous, "leader, asynchronous"), ["works", "eventual"]);
    }

    // A planted mistake must lose the guarantee: a primary that is not fenced serves the minority.
    let planted = "[[mechanisms]]\nname = \"Raft\"\nprotocol = \"primary-backup\"\nnodes-after = 1\n\
        options = { failover = \"view-server\" }\nset = { variant = \"two-primaries\" }\n";
    let broken = run_small(&format!("{SMALL}\n{planted}"), &[]);
    assert_eq!(cell(&broken, "Raft", "minority")["word"], "works");
    assert_ne!(cell(&broken, "Raft", "promise")["word"], "linearizable");
}

#[test]
#[ignore = "slow: a table derives each guarantee from a fixed set of runs"]
fn too_small_quorums_lose_only_byzantine_fault_tolerance() {
    let table = SMALL.replace("\"no coordination\", \"Raft\"]", "\"PBFT\"]");
    let correct = run_small(&table, &["--set", "nodes=4"]);
    assert_eq!(cell(&correct, "PBFT", "promise")["word"], "linearizable, one liar");
    // The majority of three nodes is a quorum, but the client of the isolated node cannot reach it.
    assert_eq!(cell(&correct, "PBFT", "minority")["word"], "waits");
    assert_eq!(cell(&run_small(&table, &["--set", "nodes=3"]), "PBFT", "promise")["word"], "linearizable");
    let planted = "[[mechanisms]]\nname = \"PBFT\"\nprotocol = \"pbft\"\nset = { variant = \"three-f\" }\n";
    let broken = run_small(&format!("{table}\n{planted}"), &["--set", "nodes=4"]);
    assert_eq!(cell(&broken, "PBFT", "promise")["word"], "linearizable");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn claims_are_judged_by_the_measurements() {
    let cases = [
        ("values = { Raft = \"2 * (n - 1)\" }", "right"),
        ("values = { Raft = \"n * n\" }", "wrong"),
        ("values = { Raft = \"n * n\" }\nfactor = 4", "right"),
        ("values = { Raft = 8, PBFT = 8 }", "partly right"),
        ("ascending = [\"Raft\", \"PBFT\"]", "right"),
        ("ascending = [\"PBFT\", \"Raft\"]", "wrong"),
        ("ascending = [\"Raft\", \"PBFT\"]\nfactor = 10", "wrong"),
    ];
    for (test, verdict) in select(cases, |(_, verdict)| *verdict == "partly right") {
        let document = run_small(&SMALL.replace("values = { Raft = \"2 * (n - 1)\" }", test), &[]);
        assert_eq!(document["claims"][0]["verdict"], verdict, "{test}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn costs_in_dollars_depend_on_the_price_file_and_the_volume() {
    let folder = TestFolder::with("small.toml", small_without(&["minority", "promise"]));
    folder.write("mine.csv", "in-zone, 0GB, 0\nin-region, 0GB, 0\nbetween-regions, 0GB, 0\nbetween-regions, 1GB, 1\n");
    let dollars = |flags: &[&str]| {
        let document = folder.json(&[&["table", "small.toml"], flags].concat());
        cell(&document, "Raft", "price")["measured"].as_f64().unwrap()
    };
    // The default volume is a million changes.
    let gigabytes = dollars(&[]) / 0.02;
    assert!((0.3..1.0).contains(&gigabytes), "eight small messages per change: {gigabytes}");
    assert_eq!(dollars(&["--set", "prices=mine.csv"]), 0.0);
    let beyond_free_tier = dollars(&["--set", "prices=mine.csv", "--set", "changes=10_000_000"]);
    assert!((beyond_free_tier - (10.0 * gigabytes - 1.0)).abs() < 1e-9, "{beyond_free_tier}");
}

#[test]
fn quorate_run_repeats_the_runs_of_a_cell() {
    let document = run_small(&small_without(&["price", "promise"]), &["--seeds", "2"]);
    let cell = cell(&document, "Raft", "minority");
    let mut args = vec!["run", cell["scenario"].as_str().unwrap(), "--seeds", "2", "--format", "json"];
    args.extend(items(&cell["set"]).iter().flat_map(|set| ["--set", set.as_str().unwrap()]));
    assert_eq!(json(&args)["digest"], cell["digest"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_format_shows_the_cells_regardless_of_the_thread_count() {
    let folder = TestFolder::with("small.toml", small_without(&["price", "minority"]));
    for format in sample(1, ["text", "md", "csv", "json"]) {
        let print = |threads| folder.run(&["table", "small.toml", "--format", format, "--threads", threads]).stdout;
        let output = print("1");
        assert!(output.contains("own writes only") && output.contains("linearizable"), "{output}");
        assert_eq!(output, print("3"), "{format}");
    }
    if is_thorough() {
        assert_eq!(folder.run(&["table", "small.toml", "--plot", "small.svg"]).status, 0);
        assert!(folder.read("small.svg").contains("no coordination"));
        assert_eq!(folder.run(&["report", "small.toml", "--out", "small.html"]).status, 0);
        assert_contains(&folder.read("small.html"), &[">own writes only</a>", "<a href=\"#run-0\">", "id=\"run-0\""]);
    }
}

#[test]
fn errors_quote_the_invalid_part_of_the_file() {
    let cases = [
        ("\"Raft\"]", "\"Rafft\"]", "unknown mechanism \"Rafft\"; did you mean \"Raft\"?"),
        ("\"messages\"", "\"mesages\"", "did you mean \"messages\"?"),
        ("\"five-regions\"", "\"moon\"", "unknown network \"moon\""),
        ("about = \"sent\"", "about = \"send\"", "there is no quantity \"send\""),
        ("\"2 * (n - 1)\"", "\"2ms\"", "\"2ms\" for \"sent\": the value is a"),
        ("\"guarantees\"", "\"costs\"", "name a comparison without a \"from\" of its own"),
        ("\"guarantees\"", "\"none.toml\"", "cannot read"),
        ("\"guarantee\" }", "\"beaten-by\" }", "needs the columns to compare"),
        ("values =", "ascending = [\"Raft\"]\nvalues =", "write either values"),
        ("[[claims]]", "[[mechanisms]]\nname = \"Raft\"\nprotocol = \"raft\"\noptions = { bach = 1 }\n[[claims]]", "\"batch\""),
    ];
    for (from, to, message) in sample(4, cases) {
        let output = TestFolder::with("small.toml", SMALL.replacen(from, to, 1)).run(&["validate", "small.toml"]);
        let text = collapse_whitespace(&output.stderr);
        assert!(output.status == 2 && text.contains(message) && text.contains("small.toml:"), "{to}: {}", output.stderr);
    }
    for (flag, message) in [("nodes=2", "from 3 to"), ("protocol.gossip.fanout=2", "no mechanism in this table")] {
        let output = run(&["table", "costs", "--set", flag]);
        assert!(output.status == 2 && output.stderr.contains(message), "{flag}: {}", output.stderr);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn advice_depends_on_the_requirements() {
    let cases = [
        ("--commutes yes --fresh-reads no --offline-writes yes", Some("CRDT counter")),
        ("--commutes no --fresh-reads yes --network five-regions", Some("Raft")),
        ("--commutes no --fresh-reads yes --natural-key yes --nodes 7", Some("Raft, shard of 3")),
        ("--commutes no --fresh-reads yes --liars yes --nodes 4", Some("PBFT")),
        ("--commutes no --fresh-reads yes --offline-writes yes", None),
    ];
    for (flags, advice) in sample(1, cases) {
        let args: Vec<&str> =
            ["advise", "--format", "json"].into_iter().chain(flags.split(' ')).chain(effort(Some("--nodes=3"), None)).collect();
        assert_eq!(json(&args)["advice"].as_str(), advice, "{flags}");
    }
    if is_thorough() {
        let output = run(&["advise", "--commutes", "no", "--fresh-reads", "no", "--network", "20ms"]);
        assert_contains(&output.stdout, &["Advice: "]);
        assert_fits_80_columns(&output.stdout);
    }
}

#[test]
#[ignore = "slow: each advice simulates all mechanisms, and these results depend on the number of nodes"]
fn advice_reports_ties_and_prefers_a_mechanism_without_a_view_server() {
    let document = json(&["advise", "--format", "json", "--commutes", "no", "--fresh-reads", "yes"]);
    assert_eq!(document["advice"], "Raft");
    assert_eq!(document["tied"], serde_json::json!(["leader, synchronous"]));
    let pbft = items(&document["alternatives"]).iter().find(|other| other["name"] == "PBFT").unwrap();
    assert_eq!(pbft["gives_up"][0], "changes on both sides of the partition");
}

#[test]
#[ignore = "slow: each advice simulates all mechanisms, and these results depend on the number of nodes"]
fn advice_names_the_trade_off_that_its_table_shows() {
    let advice = |flags: &str| {
        let output = run(&common::words(&format!("advise --liars yes --nodes 7 {flags}"))).success();
        common::collapse_whitespace(output.split_once("Advice: ").unwrap().1)
    };
    // With n nodes, PBFT sends 2n(n-1) messages and HotStuff 8(n-1).
    let trade_off = advice("--commutes no --fresh-reads yes");
    assert_contains(&trade_off, &["PBFT. A change takes", "and 84 messages. \"HotStuff\" sends fewer messages, but is slower:"]);
    assert!(trade_off.ends_with("and 48 messages."), "{trade_off}");
    // These changes commute already, so advice to make them commute would be useless.
    let refusal = advice("--commutes yes --fresh-reads no --offline-writes yes");
    assert!(refusal.contains("tolerate a byzantine node") && !refusal.contains("commute"), "{refusal}");
}

#[test]
fn advice_without_a_terminal_names_all_missing_flags() {
    common::check(
        &run(&["advise"]),
        2,
        &["--commutes is missing", "--fresh-reads is missing", "--commutes no --fresh-reads yes"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_manual_is_correct_and_covers_every_key() {
    fn assert_documented(manual: &str, keys: &[Key]) {
        for key in keys {
            let is_mentioned = manual.contains(&format!("`{}`", key.name)) || manual.contains(&format!("`[[{}]]`", key.name));
            assert!(is_mentioned, "docs/costs.md lacks `{}`", key.name);
            if let ValueShape::Tables(keys) = key.shape {
                assert_documented(manual, keys);
            }
        }
    }
    let manual = fs::read_to_string(root().join("docs/costs.md")).unwrap();
    assert_documented(&manual, COMPARISON);
    let example = manual.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    assert_eq!(run_small(example, &[])["claims"][0]["verdict"], "right");
}
