//! Tests how text and JSON reports show faults, and the availability on each side of a partition.

use crate::common::{parse_scenario, parse_valid};
use quorate_effort::effort;
use quorate_harness::judge::verdict_of;
use quorate_run::report::text::Style;
use quorate_run::run::{RunSummary, Verify, run_seed};
use quorate_scenario::expect::{StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;
use serde_json::{Value, json};

/// Returns a plan with five gossip nodes, plus `lines`. Each node has a client 2 ms away, which writes once a second from 1 s to
/// 30 s.
fn gossip_plan(lines: &str) -> Plan {
    parse_valid(format!(
        "schema = 1\nname = \"x\"\nduration = \"40s\"\nnodes = 5\n[protocol.gossip]\n[network]\nclient-latency = \"2ms\"\n\
         [[workload.updates]]\nat = \"1s\"\nfrom = \"all\"\ncount = 30\nevery = \"1s\"\ntimeout = \"500ms\"\n{lines}"
    ))
}

/// Runs seed 1, and returns the report as JSON and as text.
fn run_and_report(lines: &str) -> (Value, String) {
    let plan = gossip_plan(lines);
    let report = run_seed(&plan, 1, Verify::Always).unwrap();
    (report.to_json(), report.to_text(Style::Plain, "replay"))
}

/// Returns the section under `heading`, joined into one line.
fn section(text: &str, heading: &str) -> String {
    let after_heading = text.split(&format!("\n{heading}\n")).nth(1).unwrap_or_default();
    let lines = after_heading.lines().take_while(|line| !line.is_empty());
    lines.map(str::trim).collect::<Vec<_>>().join(" ")
}

#[test]
fn faults_without_effect_are_listed_with_the_reason() {
    let (json, text) = run_and_report(
        "[[faults]]\nat = \"2s\"\nfor = \"2s\"\ncrash = 3\n\
         [[faults]]\nwhen = { sent = \"pull\", nth = 3 }\nfor = \"2s\"\ncrash = \"there\"\n\
         [[faults]]\nat = \"500ms\"\nfor = \"1s\"\npause = \"fact:wrote\"\n\
         [[faults]]\nat = \"6s\"\nwhen = \"wrote\"\nrestart = \"all\"\n",
    );
    let faults = json["faults"].as_array().unwrap().iter();
    let listed =
        faults.map(|fault| (fault["fault"].as_str().unwrap(), fault["times"].as_u64().unwrap(), fault["never_because"].as_str()));
    let not_triggered = Some("its trigger did not fire");
    let no_target = Some("no node had stated \"wrote\"");
    let expected = [
        ("crash", 0, not_triggered),
        ("restart", 0, not_triggered),
        ("pause", 0, no_target),
        ("resume", 0, no_target),
        ("crash", 1, None),
        ("restart", 1, None),
        ("restart", 1, Some("it changed no node's state")),
    ];
    assert_eq!(listed.collect::<Vec<_>>(), expected);
    assert_eq!(section(&text, "Faults injected"), "2s  crash 3: 1 node affected 4s  restart 3: 1 node affected");
    let without_effect = section(&text, "Faults without effect");
    for line in [
        "0s  crash the triggering node when \"pull\" is sent, occurrence 3: its trigger did not fire",
        "500ms  pause the last node to state \"wrote\": no node had stated \"wrote\"",
        "6s  restart 0-4 when \"wrote\" is stated: it changed no node's state",
    ] {
        assert!(without_effect.contains(line), "{line} is not in {without_effect}");
    }
    assert_eq!(without_effect.matches(": ").count(), 3, "ends of such faults must not be listed: {without_effect}");
    let crash = json["faults_by_kind"].as_array().unwrap().iter().find(|kind| kind["fault"] == "crash").unwrap();
    let expected = json!({
        "fault": "crash", "planned": 2, "never": 1, "times": 1, "first": 2, "last": 2,
        "touched": 1, "nodes": "3", "messages_lost": 0, "messages_changed": 0, "records_lost": 0,
    });
    assert_eq!(crash.as_object().unwrap().len(), expected.as_object().unwrap().len());
    for (key, value) in expected.as_object().unwrap() {
        assert!(crash[key] == *value || crash[key].as_f64() == value.as_f64(), "{key} is {}", crash[key]);
    }
}

/// Partition `i` separates the last writer from node `i`. The partition in which node `i` is the last writer has no effect.
#[test]
fn a_dynamic_target_is_shown_with_the_node_that_it_resolved_to() {
    let partition =
        |node: u32| format!("[[faults]]\nat = \"5500ms\"\nfor = \"2s\"\npartition = {{ partial = [\"fact:wrote\", {node}] }}\n");
    let (json, text) = run_and_report(&(0..5).map(partition).collect::<String>());
    let faults = json["faults"].as_array().unwrap();
    let reason = "no node was on the other side";
    let ineffective: Vec<usize> = (0..5).filter(|&index| faults[index]["never_because"] == reason).collect();
    let [writer] = ineffective[..] else { panic!("{ineffective:?}") };
    let (injected, without_effect) = (section(&text, "Faults injected"), section(&text, "Faults without effect"));
    assert_eq!(without_effect, format!("5.5s  partition the last node to state \"wrote\" | {writer}: {reason}"));
    for node in (0..5).filter(|other| *other != writer) {
        let line = format!("partition {writer} | {node} (the last node to state \"wrote\": {writer}): 2 nodes affected");
        assert!(injected.contains(&line), "{line} is not in {injected}");
    }
    assert_eq!(injected.matches("heal").count(), 1, "simultaneous heals must share one line: {injected}");
}

/// Returns one line per period, with the operations `answered/sent` on each side. Also returns the totals as `[majority answered,
/// majority sent, minority answered, minority sent]`.
fn availability_by_side(json: &Value) -> (Vec<String>, [u64; 4]) {
    let format_side = |side: &Value| {
        let text = |key: &str| side[key].as_str().unwrap_or_default().to_string();
        format!("{} {{{}}} {}/{}", text("side"), text("nodes"), side["answered"], side["asked"])
    };
    let format_period = |period: &Value| {
        let sides: Vec<String> = period["sides"].as_array().unwrap().iter().map(format_side).collect();
        format!("{}-{} x{}: {}", period["from"], period["to"], period["times"], sides.join(", "))
    };
    let periods = json["availability"].as_array().unwrap().iter().map(format_period).collect();
    let by_side = &json["availability_by_side"];
    let totals = ["majority", "minority"].map(|side| ["answered", "asked"].map(|key| by_side[side][key].as_u64().unwrap()));
    (periods, [totals[0][0], totals[0][1], totals[1][0], totals[1][1]])
}

#[test]
fn availability_is_counted_by_side_for_all_kinds_of_faults() {
    for (faults, expected_periods, expected_totals) in [
        // Gossip keeps answering clients on both sides of a partition.
        (
            "at = \"4500ms\"\nfor = \"2s\"\npartition = { isolate = [0, 1] }",
            &["4.5-6.5 x1: minority {0..2} 4/4, majority {2..5} 6/6"][..],
            [6, 6, 4, 4],
        ),
        (
            "at = \"4500ms\"\nfor = \"2s\"\npartition = { from = 0, to = \"1..5\" }",
            &["4.5-6.5 x1: minority {0} 2/2, majority {1..5} 8/8"],
            [8, 8, 2, 2],
        ),
        (
            "at = \"4500ms\"\nfor = \"2s\"\npartition = { bridge = 2 }",
            &["4.5-6.5 x1: majority {0..2} 4/4, majority {2} 2/2, majority {3..5} 4/4"],
            [10, 10, 0, 0],
        ),
        ("at = \"4500ms\"\nfor = \"2s\"\ncrash = 3", &["4.5-6.5 x1: majority {0..3, 4} 8/8, down {3} 0/2"], [8, 8, 0, 2]),
        ("at = \"4500ms\"\nfor = \"2s\"\ncrash = \"1..4\"", &["4.5-6.5 x1: minority {0, 4} 4/4, down {1..4} 0/6"], [0, 0, 4, 10]),
        ("at = \"6500ms\"\njoin = 4", &["0.0-6.5 x1: majority {0..4} 24/24, down {4} 0/6"], [24, 24, 0, 6]),
        (
            "at = \"4500ms\"\nfor = \"4s\"\npartition = { isolate = 0, flapping = { down = \"1s\", up = \"1s\" } }",
            &["4.5-7.5 x2: minority {0} 2/2, majority {1..5} 8/8"],
            [8, 8, 2, 2],
        ),
        // A second fault during the partition starts a new period with different sides.
        (
            "at = \"4500ms\"\nfor = \"3s\"\npartition = { isolate = 0 }\n[[faults]]\nat = \"5500ms\"\nfor = \"1s\"\ncrash = \"1..3\"",
            &[
                "4.5-7.5 x2: minority {0} 2/2, majority {1..5} 8/8",
                "5.5-6.5 x1: minority {0} 1/1, minority {3..5} 2/2, down {1..3} 0/2",
            ],
            [8, 8, 5, 7],
        ),
    ] {
        let (json, text) = run_and_report(&format!("[[faults]]\n{faults}\n"));
        let (periods, totals) = availability_by_side(&json);
        assert_eq!(periods, expected_periods, "{faults}");
        assert_eq!(totals, expected_totals, "{faults}");
        let total: u64 = json["operations"]["total"].as_u64().unwrap();
        let over_time = &json["operations"]["over_time"];
        let sum = |key: &str| over_time[key].as_array().unwrap().iter().map(|count| count.as_u64().unwrap()).sum::<u64>();
        assert_eq!((sum("asked"), sum("ok") + sum("refused") + sum("unknown")), (total, total));
        assert_eq!((sum("ok"), over_time["slice"].as_f64()), (json["operations"]["ok"].as_u64().unwrap(), Some(1.0)));
        assert!(text.contains("operations by start time (one column is 1s; @ is 5 operations)"), "{text}");
    }
}

#[test]
fn expectations_can_apply_to_one_side() {
    let plan = gossip_plan(
        "[[faults]]\nat = \"4500ms\"\nfor = \"2s\"\ncrash = \"1..4\"\n[expect]\nno-majority = \"availability(minority) <= 40%\"\n\
         same = \"availability.minority >= 0.4\"\nof-many = \"max(availability(minority)) < 0.4\"\nnobody = \"availability(majority) >= 0\"\n",
    );
    let report = run_seed(&plan, 1, Verify::Always).unwrap();
    let verdicts: Vec<_> = report.expectations.iter().map(|verdict| (verdict.standing, verdict.observed.as_str())).collect();
    let reason = "this run has no availability.majority, which counts as a failure";
    let expected = [
        (VerdictStatus::Held, "0.4"),
        (VerdictStatus::Held, "0.4"),
        (VerdictStatus::Failed, "0.4"),
        (VerdictStatus::Failed, reason),
    ];
    assert_eq!(verdicts, expected);
}

#[test]
fn many_faults_are_summarized_by_kind() {
    let crash = |index| format!("[[faults]]\nat = \"{}ms\"\nfor = \"50ms\"\ncrash = {}\n", 2_000 + 100 * index, index % 5);
    let (json, text) = run_and_report(&(0..200).map(crash).collect::<String>());
    assert_eq!(json["faults"].as_array().unwrap().len(), 400);
    // The report merges repeated crashes of the same node into one line.
    assert!(section(&text, "Faults injected").contains("crash 0, 40 times until 21.5s: 1 node affected"), "{text}");
    let degrade = |index| {
        let (at, node, loss) = (2_000 + 100 * index, index % 5, index + 100);
        format!("[[faults]]\nat = \"{at}ms\"\nfor = \"50ms\"\ndegrade = {{ from = {node}, to = \"all\", loss = 0.{loss:03} }}\n")
    };
    let (_, text) = run_and_report(&(0..200).map(degrade).collect::<String>());
    let injected = section(&text, "Faults injected");
    assert!(injected.starts_with("2s  degrade, 200 times until 21.9s: 5 nodes affected, "), "{injected}");
    assert!(injected.contains("mend, 200 times until 21.95s: ended 200 degradations"), "{injected}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn a_check_that_does_not_apply_is_reported_as_not_judged() {
    let text = include_str!("../../../scenarios/replication/primary-backup.toml");
    let fewer_clients: &[&str] = effort(&["workload.clients[0].count=2"], &[]);
    let flags = [&["protocol.primary-backup.mode=asynchronous", "expect={}"], fewer_clients].concat();
    let plan = parse_scenario(text, &flags).unwrap_or_else(|errors| panic!("{errors}"));
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    let check = |name: &str| verdict_of(report.checks.of(name).unwrap());
    assert_eq!((check("linearizable").name(), check("nothing-lost").name()), ("not-judged", "not-judged"));
    let report_text = report.to_text(Style::Plain, "");
    let not_judged = "  -     nothing-lost\n          not judged: violated, but not promised because asynchronous mode";
    assert!(report_text.contains(not_judged), "{report_text}");
    let summary = RunSummary::of(&plan, &[report.row()], StoppingRule::FixedSample).to_json();
    let nothing_lost = summary["checks"].as_array().unwrap().iter().find(|check| check["name"] == "nothing-lost").unwrap();
    assert_eq!((nothing_lost["verdict"].as_str(), nothing_lost["not_judged"].as_u64()), (Some("not-judged"), Some(1)));
    assert!(nothing_lost["failures_below"].is_null());
}
