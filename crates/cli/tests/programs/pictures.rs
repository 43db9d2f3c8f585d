//! Tests the stories, diagrams, pages and exports of real programs.

use super::common::{TestFolder, assert_contains, is_thorough, items, sample, words};
use super::{RunsLines, folder};
use serde_json::Value;

const UPDATE: &str = "[workload.updates]\nat = \"500ms\"\nfrom = 0\n";
const FINAL_READS: &str = "[workload.reads]\nat = \"6s\"\nfrom = \"all\"\n";

/// A folder with the scenario `run.toml` of two nodes. `rest` continues the options of the program.
fn scenario(workload: &str, command: &str, rest: &[&str]) -> TestFolder {
    let folder = folder();
    let settle = if ["broadcast", "g-set", "g-counter"].contains(&workload) { "settle = \"1s\"\n" } else { "" };
    let head = format!(
        "schema = 1\nname = \"run\"\nduration = \"7s\"\nnodes = 2\n[network]\nlatency = \"5ms\"\n[protocol.program]\n\
         command = {command}\nworkload = \"{workload}\"\n{settle}environment = [\"NODE_WORKLOAD={workload}\"]\n"
    );
    folder.write("run.toml", head + &rest.concat());
    folder
}

fn node(arguments: &str) -> String {
    format!("\"./node --node {arguments}\"")
}

/// The sentences about the first failing seed, without shrinking it. Also writes `small.toml` and `small.svg`.
fn story(folder: &TestFolder) -> Vec<String> {
    let result = folder.line("shrink run.toml --allow-programs --runs 1 --seeds 20 --out small.toml --format json").json();
    items(&result["story"]).iter().map(|sentence| sentence["text"].as_str().unwrap().to_string()).collect()
}

fn trace(folder: &TestFolder, flags: &str) -> String {
    folder.line(&format!("trace run.toml --allow-programs {flags}")).success()
}

fn json_lines(folder: &TestFolder, flags: &str) -> Vec<Value> {
    trace(folder, &format!("--to jsonl {flags}")).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

pub(crate) fn a_story_names_the_dropped_message() {
    let partition = "[[faults]]\nat = \"400ms\"\nfor = \"1s\"\npartition = { groups = [0, 1] }\n";
    let folder =
        scenario("broadcast", &node("gossip once"), &["node-names = [\"ann\", \"bob\"]\n", UPDATE, FINAL_READS, partition]);
    let told = [
        "A partition cuts ann off from bob.",
        "asks ann: broadcast 0",
        "The message gossip (messages 0) from ann to bob is dropped by the partition. ann never sends it again.",
        "bob logs \"",
    ];
    assert_contains(&story(&folder).join("\n"), &told);
    assert_contains(&folder.read("small.svg"), &[">bob<", "gossip: messages 0", "read → []", "nothing-lost is violated here"]);
}

pub(crate) fn a_story_counts_periodic_messages() {
    let crash = "[[faults]]\nat = \"4s\"\nfor = \"1ms\"\ncrash = \"all\"\n";
    let folder = scenario("broadcast", &node("gossip retries"), &[UPDATE, FINAL_READS, crash]);
    let story = story(&folder);
    assert_contains(
        &story.join("\n"),
        &["n1 receives gossip (messages 0) from n0.", "more repetitions of gossip", "n0 and n1 crash"],
    );
    assert!(json_lines(&folder, "").iter().filter(|event| event["event"] == "send" && event["kind"] == "gossip").count() > 15);
    assert_eq!(story.iter().filter(|sentence| sentence.contains("gossip")).count(), 3, "{story:#?}");
}

pub(crate) fn a_story_names_stale_answers_and_overlaps() {
    let folder = scenario("g-counter", &node("store seq-kv"), &[UPDATE, "count = 2\nevery = \"1ms\"\n", FINAL_READS]);
    let told = [
        "while n0 is still handling operation",
        "seq-kv answers read (key state) from n1 with ",
        "n1 gets a stale answer from seq-kv, where \"state\" already holds {\"sum\":2}.",
    ];
    assert_contains(&story(&folder).join("\n"), &told);
    assert_contains(&folder.read("small.svg"), &[">seq-kv<", "gets a stale answer from seq-kv"]);
}

/// The node's ids are its wall clock in tenths of a second, so they show whether the story has the offsets that the engine drew.
pub(crate) fn a_story_tells_the_offsets_of_clocks() {
    let clocks = "[clocks]\noffset = { uniform = [\"-9s\", \"9s\"] }\n";
    let updates = "[workload.updates]\nat = \"500ms\"\nfrom = \"all\"\ncount = 2\nevery = \"1ms\"\n";
    let folder = scenario("unique-ids", &node("misbehave clock"), &[clocks, updates]);
    let sentence = story(&folder).remove(0);
    let header = folder.line("trace small.toml --allow-programs --to jsonl").success();
    let header: Value = serde_json::from_str(header.lines().next().unwrap()).unwrap();
    let clock_start = |node: &str| {
        let operation = items(&header["operations"]).iter().find(|operation| operation["to"] == node).unwrap();
        let words = words(sentence.split(&format!("{node} is ")).nth(1).expect(&sentence));
        let (unit, sign) = (if words[1] == "ms" { 1e-3 } else { 1.0 }, if words[2].starts_with("ahead") { 1.0 } else { -1.0 });
        let offset = words[0].parse::<f64>().unwrap() * unit * sign;
        operation["answer"].as_str().unwrap().parse::<f64>().unwrap() / 10.0 - offset
    };
    assert!((clock_start("n0") - clock_start("n1")).abs() < 0.15, "{sentence}\n{header}");
}

pub(crate) fn a_service_is_a_node_of_its_own() {
    let folder = scenario("g-counter", &node("store lin-kv"), &[UPDATE, "count = 20\nevery = \"5ms\"\n", FINAL_READS]);
    trace(&folder, "--to csv --out events");
    assert_contains(&folder.read("events/messages.csv"), &[",field.key,", ",to.lin-kv,", ",from.lin-kv,"]);
    for flags in sample(1, ["", "--nodes 1"]) {
        let lines = json_lines(&folder, flags);
        let (header, events) = lines.split_first().unwrap();
        assert_eq!((&header["nodes"], items(&header["services"])), (&2.into(), &["lin-kv".into()][..]));
        assert!(events.iter().any(|event| event["node"] == "lin-kv" && event["kind"] == "read_ok"));
        for event in events {
            let cause = event["cause"].as_u64().map(|cause| &events[cause as usize]);
            match (event["event"].as_str().unwrap(), cause) {
                ("receive", Some(send)) => assert_eq!((&send["node"], &send["to"]), (&event["from"], &event["node"])),
                ("send", _) => {
                    assert!(event["to"] != event["node"] && cause.is_none_or(|cause| cause["node"] == event["node"]), "{event}");
                    assert!(serde_json::from_str::<Value>(event["content"].as_str().unwrap()).unwrap()["type"].is_string());
                }
                other => panic!("unexpected {other:?}"),
            }
        }
    }
    if is_thorough() {
        assert_contains(&trace(&folder, "--to shiviz"), &["\nlin-kv {\"n0\":2,\"lin-kv\":1,", "sends cas_ok to n0: {\"type\""]);
        assert_contains(&trace(&folder, "--to chrome"), &["{\"name\":\"lin-kv\"}"]);
    }
}

pub(crate) fn standard_error_is_exported_and_escaped() {
    let command = r#"["/bin/sh", "-c", 'printf "\033[31m</script><img src=x> Bad(1) \342\200\256\n" >&2; exit 1']"#;
    let folder = scenario("echo", command, &[UPDATE]);
    let events = json_lines(&folder, "");
    assert!(
        events.iter().any(|event| event["event"] == "log" && event["line"] == "\u{1b}[31m</script><img src=x> Bad(1) \u{202e}")
    );
    let formats = ["svg", "html", "jsonl", "shiviz", "chrome"];
    let mut outputs =
        Vec::from_iter(sample(1, formats).into_iter().map(|format| (format, trace(&folder, &format!("--to {format}")))));
    folder.line("report run.toml --allow-programs --out report.html");
    outputs.extend([("html", folder.read("report.html")), ("story", story(&folder).join("\n"))]);
    for (format, output) in outputs {
        assert!(output.contains("Bad(1)") && !output.contains(['\u{1b}', '\u{202e}']), "{format}: {output}");
        assert!(!["svg", "html"].contains(&format) || !output.contains("<img"), "{format}: {output}");
    }
}
