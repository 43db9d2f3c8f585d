//! Sends requests as the page does. `scripts/check-playground` tests the page and the WebAssembly build in a browser.

use quorate_effort::{is_thorough, sample};
use serde_json::{Value, json};
use std::path::Path;

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)).unwrap()
}

/// The answers to a request for a built-in scenario, with `fields` added.
fn ask(scenario: &str, fields: Value) -> Vec<Value> {
    let files = json!({ "data/five.edges": read("scenarios/data/five.edges") });
    let mut request = json!({ "scenario": scenario, "text": read(&format!("scenarios/{scenario}.toml")), "files": files });
    request.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let mut messages = Vec::new();
    quorate_web::answer(request.to_string().as_bytes(), &mut |message| messages.push(message));
    messages
}

fn kinds(messages: &[Value]) -> Vec<&str> {
    messages.iter().map(|message| message["kind"].as_str().unwrap()).collect()
}

fn control<'m>(messages: &'m [Value], key: &str) -> Option<&'m Value> {
    messages[0]["controls"].as_array().unwrap().iter().find(|control| control["key"] == key)
}

const SMALL: &str = r#"schema = 1
name = "small"
duration = "10s"
nodes = 5
[protocol.gossip]
fanout = 1
[network]
latency = { lognormal = { median = "5ms", p99 = "40ms" } }
[workload.updates]
at = "1s"
from = 0
"#;

fn ask_edited(text: &str, mut fields: Value) -> Vec<Value> {
    (fields["text"], fields["edited"]) = (text.into(), true.into());
    ask("gossip/push", fields)
}

#[test]
fn a_run_has_the_golden_digest() {
    let golden =
        ["epidemic", "commit"].map(|family| read(&format!("crates/families/{family}/tests/golden-digests.txt"))).concat();
    for scenario in sample(1, ["commit/coordinator-crash", "gossip/push-pull-100"]) {
        let messages = ask(scenario, json!({}));
        assert_eq!(kinds(&messages), ["scenario", "run", "diagram"]);
        assert!(golden.contains(&format!("{scenario}.toml {}\n", messages[1]["digest"].as_str().unwrap())), "{scenario}");
        assert!(messages[2]["run"]["steps"][0].is_u64());
    }
}

#[test]
fn a_page_with_another_protocol_is_told_which_to_load() {
    assert_eq!(ask("gossip/push", json!({ "loaded": "" })), [json!({ "kind": "needs", "protocol": "gossip" })]);
}

#[test]
fn wrong_input_is_reported_at_its_line() {
    let check = |text: &str, fields: Value, line: Option<u64>, expected: &str| {
        let messages = ask_edited(text, fields);
        let problem = &messages.last().unwrap()["problems"][0];
        assert!(problem["text"].as_str().is_some_and(|text| text.contains(expected)), "{expected}: {problem}");
        assert_eq!(problem["line"].as_u64(), line, "{problem}");
    };
    check(&SMALL.replace("fanout", "fanuot"), json!({}), Some(6), "gossip/push.toml:6:1: protocol.gossip");
    check(&SMALL.replace("nodes = 5", "nodes = "), json!({}), Some(4), "gossip/push.toml:4:");
    let contradictory = SMALL.replace("[protocol.gossip]\nfanout = 1", "[protocol.raft]\nelection-max = \"1ms\"");
    check(&contradictory, json!({}), Some(6), "protocol.raft.election-max");
    check("", json!({}), None, "the file is empty");
    check(SMALL, json!({ "set": ["network.loss=2"] }), None, "--set network.loss=2");
    check(SMALL, json!({ "set": ["loss"] }), None, "write KEY=VALUE");
    check(SMALL, json!({ "set": ["network.topology={edge-list={file=\"mine.edges\"}}"] }), None, "only the built-in data files");
    check(SMALL, json!({ "seed": "-1" }), None, "seed: write a whole number");
    check(SMALL, json!({ "seeds": "0" }), None, "seeds: write a whole number");
    check(SMALL, json!({ "seeds": "2", "seed": u64::MAX.to_string() }), None, "beyond the last seed");
    check(SMALL, json!({ "from": "2s", "until": "1s" }), None, "from must be before until");
    check(SMALL, json!({ "nodes": "3..6" }), None, "there is no node 5");
    check(SMALL, json!({ "past": "yes" }), None, "violates no check");
}

#[test]
fn every_step_of_a_control_runs_and_is_then_the_chosen_one() {
    let original = ask_edited(SMALL, json!({}));
    for key in ["nodes", "network.loss", "network.latency", "protocol.gossip.fanout", "protocol.gossip.mode", "variant"] {
        let before = control(&original, key).unwrap();
        assert_eq!(before["own"], before["chosen"]);
        for (index, step) in sample(2, before["steps"].as_array().unwrap().iter().enumerate()) {
            let messages =
                ask_edited(SMALL, json!({ "set": [format!("{key}={}", step["value"].as_str().unwrap())], "seeds": "1" }));
            assert_eq!(kinds(&messages), ["scenario", "seed", "seeds"], "{key}, {step}: {:?}", messages.last());
            let after = control(&messages, key).unwrap();
            assert_eq!((&after["steps"], &after["chosen"]), (&before["steps"], &json!(index)));
        }
    }
    let latency = control(&original, "network.latency").unwrap();
    assert_eq!(latency["steps"][4]["value"], r#"{lognormal={median="10ms",p99="80ms"}}"#);
}

#[test]
fn options_follow_their_parameters() {
    let messages = ask("raft/wan-failover", json!({ "set": ["parameters.timeout=200ms"], "seeds": "1" }));
    let option = control(&messages, "protocol.raft.election-max").unwrap();
    assert_eq!(option["steps"][option["chosen"].as_u64().unwrap() as usize]["label"], "400ms");
    assert!(control(&messages, "network.latency").is_none());
}

#[test]
fn the_slider_for_nodes_keeps_the_nodes_that_the_scenario_names() {
    let messages = ask_edited(&SMALL.replace("from = 0", "from = 3"), json!({}));
    assert_eq!(control(&messages, "nodes").unwrap()["steps"][0]["value"], "4");
}

#[test]
fn a_saved_scenario_needs_neither_data_files_nor_overrides() {
    let with_file = SMALL.replace(
        "[network]",
        "[network]\ntopology = { edge-list = { file = \"../data/five.edges\" } }\nrouting = \"fewest-hops\"",
    );
    let messages = ask_edited(&with_file, json!({ "set": ["network.loss=0.1"] }));
    assert_eq!(messages[1]["command"], "quorate run small-edited.toml --seed 1");
    let file = ask_edited(&with_file, json!({ "set": ["network.loss=0.1"], "part": "file" }));
    let saved = ask_edited(file[0]["content"].as_str().unwrap(), json!({ "files": {} }));
    assert_eq!(saved[1]["digest"], messages[1]["digest"]);
}

#[test]
fn histograms_count_every_seed_and_name_the_extremes() {
    let messages = ask_edited(SMALL, json!({ "seed": "5", "seeds": "30" }));
    assert_eq!(kinds(&messages).iter().filter(|kind| **kind == "seed").count(), 30);
    let summary = messages.last().unwrap();
    assert_eq!(summary["command"], "quorate run small-edited.toml --seed 5 --seeds 30");
    let metrics = summary["metrics"].as_array().unwrap();
    assert!(metrics.iter().any(|metric| metric["histogram"]["bins"].as_array().unwrap().len() > 1));
    for metric in sample(2, metrics) {
        let histogram = &metric["histogram"];
        assert_eq!(histogram["bins"].as_array().unwrap().iter().map(|bin| bin["count"].as_u64().unwrap()).sum::<u64>(), 30);
        for extreme in [&histogram["lowest"], &histogram["highest"]] {
            let run = &ask_edited(SMALL, json!({ "seed": extreme["seed"] }))[1];
            assert_eq!(run["values"][metric["name"].as_str().unwrap()], extreme["value"]);
        }
    }
}

/// The time, the node and the words of each handler.
fn handlers(messages: &[Value]) -> Vec<(u64, u64, &Value)> {
    assert_eq!(kinds(messages), ["scenario", "run", "diagram"], "{}", messages[messages.len() - 1]);
    let (run, mut at) = (&messages[2]["run"], 0);
    let handler = |row: &[Value]| {
        at += row[0].as_u64().unwrap();
        Some((at, row[1].as_u64()?, &run["texts"][row[3].as_u64()? as usize]))
    };
    run["steps"].as_array().unwrap().chunks(7).filter_map(handler).collect()
}

#[test]
fn steering_keeps_the_past_and_gives_an_ordinary_scenario() {
    let random = "[nemesis]\npreset = 'harsh'\n[[workload.clients]]\ncount = 2\nthink = '700ms'\n";
    let planned = "[[faults]]\nat = '1s'\nfor = '8s'\npartition.isolate = 4\n[[faults]]\nat = '7s'\npause = 1\n";
    let cases = [
        (random, json!({ "crash": 1 }), ""),
        (random, json!({ "update": 0, "to": 1 }), ""),
        (planned, json!({ "heal": "all" }), "no longer ends by itself"),
        (planned, json!({ "crash": 1 }), "no longer possible"),
        (planned, json!({ "lose": "all", "nth": 3, "from": 0, "to": "1..4" }), "lost 1 message"),
    ];
    for (rest, mut intervention, note) in sample(1, cases) {
        intervention["at"] = "4s".into();
        let text = format!("{}{rest}", SMALL.replace("fanout = 1", "fanout = 2"));
        let steer = [intervention.to_string()];
        let (before, after) = (ask_edited(&text, json!({})), ask_edited(&text, json!({ "steer": steer })));
        let past = |messages| Vec::from_iter(handlers(messages).into_iter().filter(|(at, ..)| *at < 4_000_000_000));
        assert!(past(&before).len() > 20);
        assert_eq!(past(&before), past(&after), "{intervention}");
        assert_ne!(before[1]["digest"], after[1]["digest"], "{intervention}");
        assert!(after[1]["changes"]["notes"].to_string().contains(note), "{}", after[1]["changes"]);
        let file = ask_edited(&text, json!({ "steer": steer, "part": "file" }));
        assert_eq!(ask_edited(file[0]["content"].as_str().unwrap(), json!({}))[1]["digest"], after[1]["digest"]);
    }
}

#[test]
fn impossible_interventions_are_refused() {
    for (intervention, reason) in [
        (r#"{"at":"1s","restart":0}"#, "is not down"),
        (r#"{"at":"1h","crash":0}"#, "end of the run"),
        (r#"{"at":"1s","to":0,"update":{"run":"x"}}"#, "write one of"),
        ("[]", "needs a time"),
        ("{", "EOF"),
    ] {
        let problems = ask_edited(SMALL, json!({ "steer": [intervention] }))[1]["problems"].to_string();
        assert!(problems.contains(reason), "{intervention}: {problems}");
    }
}

#[test]
fn sliders_show_the_values_of_the_run() {
    for (set, n, nodes) in [("n=3", "3", "4"), ("parameters.n=3", "3", "4"), ("n=17", "17", "18"), ("nodes=n + 2", "5", "7")] {
        let messages = ask("commit/cost", json!({ "set": [set], "seeds": "1" }));
        for (key, value) in [("parameters.n", n), ("nodes", nodes), ("protocol.two-phase-commit.participants", n)] {
            let control = control(&messages, key).unwrap();
            let steps = control["steps"].as_array().unwrap();
            assert_eq!(steps[control["chosen"].as_u64().unwrap() as usize]["label"], value, "{set}: {key}");
            assert!(steps.is_sorted_by_key(|step| step["label"].as_str().unwrap().parse::<u64>().unwrap()), "{set}: {key}");
        }
    }
}

/// `expected` is the grade and the start of the sentence, which the report must have too. Returns the mark's moment.
#[track_caller]
fn check_mark(mark: &str, scenario: &str, set: &[&str], expected: &str) -> Option<u64> {
    let run = &ask(scenario, json!({ "set": set }))[1];
    let [grade, text] = ["grade", "text"].map(|field| run["synopsis"][mark][field].as_str().unwrap());
    assert!(format!("{grade}: {text}").starts_with(expected), "{set:?}: {grade}: {text}");
    assert!(Vec::from_iter(run["report"].as_str().unwrap().split_whitespace()).join(" ").contains(text), "{text}");
    run["synopsis"][mark]["at"].as_u64()
}

#[test]
fn a_blocked_commit_is_safe_but_makes_no_progress() {
    let cases = [
        ("faults=[]", "held: 1 transaction is committed; 1 operation succeeded"),
        ("faults=[{at='1003ms',crash=3}]", "failed: n0, n1 and n2 are blocked and hold their locks while n3 is down"),
        ("faults=[{at='1003ms',crash='1..4'}]", "failed: n0 is blocked and holds its locks while n1, n2 and n3 are down"),
        ("faults=[{at='1003ms',crash='all'}]", "failed: every node is down"),
        ("duration=1003ms", "held: 1 transaction is committed; 1 operation succeeded"),
    ];
    for (set, expected) in sample(2, cases) {
        check_mark("progress", "commit/cost", &["n=3", set], expected);
        check_mark("safety", "commit/cost", &["n=3", set], "held");
    }
}

#[test]
fn progress_names_who_waits() {
    let cases = [
        (
            "faults=[{at='200ms',partition.isolate=2}]",
            "limited: n2 has not applied 1 update while it is cut off; 2 log entries are committed",
            500..521,
        ),
        ("faults=[{at='200ms',crash=2}]", "held: 2 log entries are committed and applied on all live nodes", 520..600),
        ("faults=[{at='200ms',crash='0..2'}]", "failed: no leader has been available since 200ms; n0 and n1 are down", 200..201),
        ("duration=530ms", "limited: n1 and n2 have not applied 1 update when the run ends", 500..521),
    ];
    for (set, expected, at_ms) in sample(1, cases) {
        assert!(at_ms.contains(&(check_mark("progress", "raft/by-hand", &[set], expected).unwrap() / 1_000_000)), "{set}");
    }
    if is_thorough() {
        let cut = ["faults=[{at='50ms',partition.isolate=0}]"];
        check_mark("progress", "paxos/by-hand", &cut, "limited: 1 operation got no result; n0 is cut off");
        // n2 makes two of the six updates.
        let cut = ["faults=[{at='1ms',partition.isolate=2}]"];
        check_mark("progress", "crdt/book-cart", &cut, "limited: n0, n1 and n2 each lack at least 2 updates while n2 is cut off");
    }
}

#[test]
fn a_later_fault_is_not_taken_for_the_cause() {
    let lost_update = ("crdt/by-hand", "steps=[{lose='operations',to=2,count=1}]");
    let lost_decisions = ("commit/by-hand", "steps=[{lose='all',from=3,to=1,at='115ms'}]");
    let lost_answers = ("paxos/by-hand", "steps=[{lose='accepted'}]");
    let cases = [
        (lost_update, "at='510ms',crash=1", "failed: n2 lacks 1 update while n1 is down;"),
        (
            lost_update,
            "at='3s',partition.isolate=2",
            "failed: n2 lacks 1 update while it is cut off, but the problem began earlier, at 100ms",
        ),
        (
            lost_decisions,
            "at='1s',crash=0",
            "failed: n1 is blocked and holds its locks while n0 is down, but the problem began earlier, at 110ms",
        ),
        (lost_update, "at='3s',crash=1},{at='4s',for='1ms',crash=2", "failed: n2 lacks 1 update while n1 is down;"),
        (lost_answers, "at='4s',crash=2", "limited: 1 operation got no result; n2 is down, but the problem began earlier"),
    ];
    for ((scenario, steps), fault, expected) in sample(2, cases) {
        check_mark("progress", scenario, &[steps, &format!("faults=[{{{fault}}}]")], expected);
    }
}

#[test]
fn safety_has_its_reason_and_its_moment() {
    let at = check_mark(
        "safety",
        "commit/partition",
        &["variant=unilateral-abort"],
        "failed: atomic-agreement is violated: at 6.003s",
    );
    assert_eq!(at, Some(6_003_000_000));
    if is_thorough() {
        check_mark("safety", "order/mutex-handover", &["faults=[{at='1ms',partition.isolate=1}]"], "not-judged");
    }
}

#[test]
fn a_commit_that_has_recovered_is_not_stuck() {
    for scenario in ["commit/coordinator-steps", "commit/heuristic"] {
        check_mark("progress", scenario, &[], "limited");
    }
}

#[test]
fn a_violation_is_where_its_evidence_says() {
    let cases = [
        ("commit/partition", "variant=unilateral-abort", "atomic-agreement", ("s", 1e9)),
        ("museum/cache-stampede", "variant=stampede", "one-fetch", ("ms", 1e6)),
    ];
    for (scenario, set, check, (unit, nanos)) in sample(1, cases) {
        let messages = ask(scenario, json!({ "set": [set], "seed": "1" }));
        let (safety, first) = (&messages[1]["synopsis"]["safety"], &messages[2]["run"]["violations"][0]);
        assert_eq!((&first["check"], &first["at"]), (&json!(check), &safety["at"]));
        let at = first["at"].as_f64().unwrap() / nanos;
        assert!(safety["text"].as_str().unwrap().starts_with(&format!("{check} is violated: at {at}{unit}")), "{safety}");
    }
}

#[test]
fn a_saved_file_keeps_its_comments_and_needs_no_flags() {
    let text = format!(
        "{}[expect]\nfew = 'messages.total <= 1 if unchanged'\n# Mine.\n",
        SMALL.replace("nodes = 5", "nodes = 5 # Few.")
    );
    let cases = [
        (&["nodes=7", "network.loss=0.1", "duration=8s", "protocol.gossip.fanout=2"][..], true),
        (&[], true),
        (&["fanout=2"], false),
        (&["network.latency={uniform=['1ms','9ms']}"], true),
    ];
    for (set, keeps_comments) in sample(2, cases) {
        let shown = &ask_edited(&text, json!({ "set": set, "seed": "7" }))[1];
        let file = ask_edited(&text, json!({ "set": set, "seed": "7", "part": "file" }));
        let file = file[0]["content"].as_str().unwrap();
        let saved = &ask_edited(file, json!({}))[1];
        assert_eq!((&saved["digest"], &saved["verdict"]), (&shown["digest"], &shown["verdict"]), "{file}");
        assert_eq!(file.contains("# Few.") && file.contains("# Mine."), keeps_comments, "{file}");
    }
}

#[test]
fn a_seed_fails_only_what_it_alone_refutes() {
    let clients = "[[workload.clients]]\nat = '1s'\nuntil = '1500ms'\nrate = '20/s'\n";
    for (claim, fails_seeds) in [
        ("p50(messages.total) <= 1", false),
        ("rate(messages.total <= 1) >= 50%", false),
        ("p50(op.latency) >= 1h", false),
        ("max(messages.total) <= 1", true),
        ("messages.total <= 1", true),
    ] {
        let messages = ask_edited(&format!("{SMALL}{clients}[expect]\nx = '{claim}'\n"), json!({ "seeds": "2" }));
        assert_eq!(kinds(&messages), ["scenario", "seed", "seed", "seeds"], "{}", messages[0]);
        assert_eq!(messages[1]["verdict"] == "failed", fails_seeds, "{claim}");
    }
}
