//! Tests `quorate trace` on runs with known events. Each export format must follow its published specification.

use crate::common::{self, TestFolder, check, effort, items, parse_scenario, run, sample};
use quorate_engine::NodeId;
use quorate_engine::trace::{TraceEventKind, TraceSelection};
use quorate_run::run::{Verify, run_seed, trace_seed};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Files, Source};
use quorate_trace::shiviz::EXPRESSION;
use serde_json::Value;
use std::collections::BTreeMap;

/// The command for a run in which two participants abort, although the isolated coordinator has decided to commit.
const SPLIT_DECISION: [&str; 4] = ["trace", "commit/partition", "--set", "variant=unilateral-abort"];

/// Runs a command that must succeed, and returns its standard output.
#[track_caller]
fn run_successfully(args: &[&str], extra_args: &[&str]) -> String {
    run(&[args, extra_args].concat()).success()
}

fn load_plan(name: &str) -> Plan {
    let bytes = std::fs::read(common::scenario(&format!("{name}.toml"))).unwrap();
    parse_scenario(&Source { name: name.to_string(), bytes: &bytes }, &[], &Files::default())
        .unwrap_or_else(|_| panic!("{name} is invalid"))
}

#[test]
fn recording_does_not_change_the_run_and_is_bounded() {
    for name in sample(1, ["gossip/push-pull-100", "commit/coordinator-crash", "raft/minority-partition", "world/relay"]) {
        let plan = load_plan(name);
        let untraced = run_seed(&plan, 3, Verify::IfExpected).unwrap();
        let limited_selection = TraceSelection { events_max: 100, ..TraceSelection::default() };
        let (report, trace) = trace_seed(&plan, 3, limited_selection).unwrap();
        assert_eq!(report.to_json(), untraced.to_json(), "{name}");
        assert_eq!(trace.events.len(), 100);
        assert!(trace.omitted_events > 0);
    }
}

#[test]
fn events_have_their_causes() {
    let text = run_successfully(&SPLIT_DECISION, &["--to", "jsonl"]);
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let (header, events) = lines.split_first().unwrap();
    assert_eq!((&header["nodes"], &header["left_out"]), (&4.into(), &0.into()));
    assert_eq!(header["failures"][0]["check"], "atomic-agreement");
    let event_with_id = |id: &Value| &events[id.as_u64().unwrap() as usize];
    let mut receive_count = 0;
    for (id, event) in events.iter().enumerate() {
        assert_eq!(event["id"], id);
        if event["event"] == "receive" {
            let send_event = event_with_id(&event["cause"]);
            assert_eq!(send_event["event"], "send");
            assert_eq!((&send_event["message"], &send_event["to"]), (&event["message"], &event["node"]));
            assert_eq!(send_event["arrives_ns"], event["at_ns"]);
            receive_count += 1;
        }
    }
    assert!(receive_count > 10, "{receive_count}");
    // The causal past of a vote includes the client request and the disk write before the vote.
    let vote = events.iter().find(|event| event["kind"] == "vote").unwrap();
    let causal_chain: Vec<&str> = std::iter::successors(Some(vote), |event| event.get("cause").map(event_with_id))
        .map(|event| event["event"].as_str().unwrap())
        .collect();
    assert!(causal_chain.starts_with(&["send", "synced", "sync", "receive", "send"]), "{causal_chain:?}");
    assert_eq!(vote["operation"], 0);
    let causal_past = run_successfully(&SPLIT_DECISION, &["--to", "jsonl", "--past"]);
    let last: Value = serde_json::from_str(causal_past.lines().last().unwrap()).unwrap();
    assert_eq!((&last["event"], &last["check"]), (&"violation".into(), &"atomic-agreement".into()));
    assert!(causal_past.lines().count() < text.lines().count() / 2);
}

/// Checks the rules of ShiViz (<https://github.com/DistributedClocks/shiviz>). Its `regexp.js` replaces named groups with plain
/// groups, and `parser.js` matches one event at a time. `modelGraph.js` requires that each host numbers its own events from 1,
/// and that no vector clock names a host without events. On upload, `shiviz.js` takes the first line as the expression, puts it
/// between `^` and `$`, and takes the second line as the delimiter of executions.
#[test]
fn shiviz_reads_the_log() {
    let log = run_successfully(&["trace", "crdt/alice-and-bob"], &["--to", "shiviz"]);
    assert!(include_str!("../../../docs/traces.md").contains(EXPRESSION));
    let (first_line, log) = log.split_once("\n\n").unwrap();
    assert_eq!(first_line, EXPRESSION);
    let expression = regex_lite::Regex::new(&format!("(?m)^{}$", first_line.replace("{.*}", r"\{.*\}"))).unwrap();
    let mut clocks: BTreeMap<String, BTreeMap<String, u64>> = BTreeMap::new();
    let mut event_count = 0;
    for entry in expression.captures_iter(log) {
        let clock: BTreeMap<String, u64> = serde_json::from_str(&entry["clock"]).unwrap();
        let previous_clock = clocks.insert(entry["host"].to_string(), clock.clone()).unwrap_or_default();
        assert_eq!(clock[&entry["host"]], previous_clock.get(&entry["host"]).copied().unwrap_or(0) + 1);
        assert!(previous_clock.iter().all(|(host, count)| clock[host] >= *count), "{previous_clock:?} {clock:?}");
        // Clocks never refer to later events.
        assert!(clock.iter().all(|(host, count)| clocks[host][host] >= *count), "{clock:?}");
        event_count += 1;
    }
    assert_eq!(event_count * 2, log.lines().count());
}

/// Checks Chrome's trace event format as Perfetto implements it in `json_trace_parser_impl.cc` and `process_tracker.cc`. Perfetto
/// sorts events stably by time, rounds times down to nanoseconds, and attaches the end of a flow arrow to the last slice that
/// began on its track.
#[test]
fn perfetto_reads_the_trace() {
    let trace: Value = serde_json::from_str(&run_successfully(&["trace", "crdt/alice-and-bob"], &["--to", "chrome"])).unwrap();
    let events = items(&trace["traceEvents"]);
    let number = |event: &Value, key: &str| event[key].as_u64().unwrap_or_else(|| panic!("{event} has no {key}"));
    let nanos = |event: &Value, key: &str| match event[key].as_u64() {
        Some(micros) => micros * 1_000,
        None => (event[key].as_f64().unwrap_or_else(|| panic!("{event} has no {key}")) * 1_000.0) as u64,
    };
    // Every process and thread has a name and a unique id. `names` maps each thread id to `(process id, name)`.
    let mut names: BTreeMap<u64, (u64, &str)> = BTreeMap::new();
    for named_event in events.iter().filter(|event| event["ph"] == "M" && event["args"]["name"].is_string()) {
        let previous =
            names.insert(number(named_event, "tid"), (number(named_event, "pid"), named_event["args"]["name"].as_str().unwrap()));
        assert!(previous.is_none(), "{named_event} after {previous:?}");
    }
    assert!(["n0", "n1", "n2", "faults", "operations"].iter().all(|name| names.values().any(|(_, other)| other == name)));
    for event in events {
        assert_eq!(names[&number(event, "tid")].0, number(event, "pid"), "{event}");
        assert!(names.contains_key(&number(event, "pid")), "{event}");
    }
    let mut timed: Vec<&Value> = events.iter().filter(|event| event["ph"] != "M").collect();
    timed.sort_by_key(|event| nanos(event, "ts"));
    // The latest slice of each track, as `(start, end)` in ns.
    let mut slices: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let mut arrow_starts: BTreeMap<u64, u64> = BTreeMap::new();
    let mut arrow_count = 0;
    for event in timed {
        let (at, track) = (nanos(event, "ts"), number(event, "tid"));
        // The phase is "X" for a slice, "s" for the start of an arrow, and "f" for its end.
        match event["ph"].as_str().unwrap() {
            "X" => {
                let previous = slices.insert(track, (at, at + nanos(event, "dur")));
                assert!(previous.is_none_or(|(_, until)| until <= at), "{event} begins before {previous:?} ends");
            }
            "s" => {
                assert_eq!(slices[&track].0, at, "{event}");
                assert!(arrow_starts.insert(number(event, "id"), at).is_none(), "{event}");
            }
            "f" => {
                assert_eq!((slices[&track].0, &event["bp"]), (at, &"e".into()), "{event}");
                assert!(arrow_starts[&number(event, "id")] <= at, "{event}");
                arrow_count += 1;
            }
            "b" | "e" | "i" => {}
            other => panic!("{other}"),
        }
    }
    assert!(arrow_count > 100, "{arrow_count}");
}

#[test]
fn a_diagram_shows_what_happened() {
    let svg = run_successfully(&SPLIT_DECISION, &[]);
    assert_eq!(svg, run_successfully(&SPLIT_DECISION, &[]), "the same seed must give the same diagram");
    for label in [
        ">atomic-agreement is violated here<",
        ">in doubt, locks held<",
        ">partition: no messages pass for 20 s<",
        ">vote 3<",
        ">decision 3, 3 lost<",
    ] {
        assert_eq!(svg.matches(label).count(), 1, "{label}: {svg}");
    }
}

/// In this variant, followers truncate entries that do not conflict with the leader's message. Of the run's 39 messages, the
/// diagram shows only the five that led to the violation.
#[test]
#[ignore = "slow: the labels are those of one whole run of a swarm"]
fn the_diagram_shows_only_the_causes_of_a_violation() {
    let svg =
        run_successfully(&["trace", "raft/swarm", "--set", "variant=truncate-always", "--set", "draw=false", "--seed", "8"], &[]);
    for label in [
        ">truncated its log from entry 2 in term 1<",
        ">leader, term 1<",
        ">committed-kept is violated here<",
        "5 of 39 messages that led to it",
    ] {
        assert!(svg.contains(label), "{label}: {svg}");
    }
    let tooltips = svg.split("<title>").skip(1).filter_map(|rest| rest.split('<').next());
    assert_eq!(tooltips.filter(|tooltip| tooltip.contains(" sends ")).count(), 5, "{svg}");
}

#[test]
fn node_states_have_the_names_from_the_papers() {
    let cases = [
        ("paxos/steady", &["candidate, round 1", "leader, round 1"][..]),
        ("paxos/dueling", &["proposer"]),
        ("replication/primary-backup", &["primary, view 1", "backup, view 1", "view server, view 1"]),
        ("commit/three-phase", &["voted yes, locks held", "precommitted, locks held"]),
        ("commit/paxos-commit", &["prepared, locks held"]),
        ("order/mutex-maekawa --set duration=5s", &["waiting to enter", "in the critical section"]),
        ("order/token-ring --set duration=3s", &["holds the token"]),
        ("order/fixed-sequencer", &["sequencer, epoch"]),
        ("order/broadcast-causal", &["delivered 1"]),
        ("gossip/push", &["entries 1"]),
        ("gossip/rumor", &["infective", "removed"]),
        ("crdt/counter-partition", &["value 1"]),
    ];
    for &(scenario, states) in effort(&cases[9..10], &cases[..]) {
        let text = run_successfully(&["trace"], &[&scenario.split(' ').collect::<Vec<_>>()[..], &["--to", "jsonl"]].concat());
        for state in states {
            assert!(text.contains(&format!("\"state\":\"{state}")), "{scenario}: {state}");
        }
    }
}

#[test]
fn traces_escape_names() {
    let hostile = r#"</script><script>alert(1)</script>\"'&\u202E\u001B]]>"#;
    let scenario_text = std::fs::read_to_string(common::scenario("crdt/alice-and-bob.toml")).unwrap();
    let summary = scenario_text.lines().find(|line| line.starts_with("summary")).unwrap();
    let hostile_text = scenario_text.replace(summary, &format!("summary = \"{hostile}\"")).replace("#:schema", "#");
    let folder = TestFolder::with("hostile.toml", hostile_text);
    let path = folder.path("hostile.toml");
    for format in ["svg", "html"] {
        let text = run_successfully(&["trace", path.to_str().unwrap()], &["--to", format]);
        assert!(!text.contains("<script>alert") && !text.contains(['\u{202e}', '\u{1b}']), "{format}");
        assert!(text.contains("&lt;/script&gt;&lt;script&gt;alert(1)"), "{format}");
    }
    let page = run_successfully(&["trace", path.to_str().unwrap()], &["--to", "html"]);
    assert_eq!(page.matches("</script>").count(), 2);
    let (_, data) = page.split_once("id=\"data\">").unwrap();
    let (data, _) = data.split_once("</script>").unwrap();
    let title = serde_json::from_str::<Value>(data).unwrap()["title"].clone();
    assert_eq!(title, "</script><script>alert(1)</script>\"'&\u{202e}\u{1b}]]>");
    assert!(page.len() - data.len() < 100_000, "the page is too large even without its events");
}

#[test]
fn invalid_flags_are_reported() {
    for (flags, message) in [
        (&["--from", "2s", "--until", "1s"][..], "--from must be before --until"),
        (&["--nodes", "7"], "--nodes includes 7, but the last node of the scenario is 2"),
        (&["--nodes", "3..1"], "write numbers and ranges, such as 0,3..6"),
        (&["--past"], "has no violation"),
    ] {
        check(&run(&[&["trace", "crdt/alice-and-bob"], flags].concat()), 2, &[message]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn events_can_be_selected_by_time_and_node() {
    let plan = load_plan("raft/minority-partition");
    let (from, until) = (quorate_engine::Time(6_000_000_000), quorate_engine::Time(6_100_000_000));
    let nodes = Some(quorate_engine::NodeSet::one(NodeId(1)));
    let (_, trace) = trace_seed(&plan, 1, TraceSelection { from, until, nodes, ..TraceSelection::default() }).unwrap();
    assert!(!trace.events.is_empty());
    for event in &trace.events {
        assert!((from..until).contains(&event.at));
        let peer = match event.kind {
            TraceEventKind::Send { to, .. } => Some(to),
            TraceEventKind::Receive { from, .. } => Some(from),
            _ => None,
        };
        assert!(event.node == NodeId(1) || peer == Some(NodeId(1)), "{event:?}");
    }
    assert_eq!(trace.initial_states[4].summary.role, "leader", "n4 must be the leader when the selection begins");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_extension_of_the_output_file_selects_the_format() {
    let folder = TestFolder::new();
    for (file, format) in sample(2, [("run.html", "html"), ("run.jsonl", "jsonl"), ("run.svg", "svg"), ("run", "svg")]) {
        check(&folder.run(&["trace", "crdt/alice-and-bob", "--out", file]), 0, &[]);
        let expected = run_successfully(&["trace", "crdt/alice-and-bob"], &["--to", format]);
        assert_eq!(folder.read(file), expected, "{file}");
    }
}

#[test]
fn diagrams_of_replicated_data_types_are_drawn() {
    let names = ["crdt/merkle", "crdt/plus-one"];
    for name in effort(&names[1..], &names[..]) {
        assert!(run_successfully(&["trace", name], &[]).contains("</svg>"), "{name}");
    }
}

#[test]
#[ignore = "slow: the command chooses a period only if a run has too many events to keep"]
fn the_header_counts_the_events_before_a_period_that_the_command_chose() {
    let scenario = "schema = 1\nname = \"late\"\nduration = \"30s\"\nnodes = 200\nprotocol = \"gossip\"\n\
                    faults = [{ at = \"29s\", crash = 0 }]\nworkload.updates = { at = \"0s\", from = 0 }";
    let folder = TestFolder::with("late.toml", scenario);
    let counts = |flags: &str| {
        let log = folder.run(&common::words(&format!("trace late.toml --to jsonl {flags}"))).success();
        let header: Value = serde_json::from_str(log.lines().next().unwrap()).unwrap();
        ["events", "left_out"].map(|key| header[key].as_u64().unwrap())
    };
    let [events, left_out] = counts("--seed 1");
    assert!(left_out > 0);
    assert_eq!(counts("--from 0s"), [events + left_out, 0]);
}
