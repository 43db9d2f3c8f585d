//! Tests what stories and diagrams tell a reader: real values, no debug text, and never an empty picture.

use crate::common::{self, TestFolder, assert_contains, check, effort, is_thorough, run, sample};
use regex_lite::Regex;
use serde_json::Value;

/// The number of messages that a diagram draws.
fn arrow_count(svg: &str) -> usize {
    svg.lines().filter(|line| line.starts_with("<g><title>") && line.contains(" sends ")).count()
}

/// The period that a diagram says it shows, in seconds.
fn shown_period(svg: &str) -> Option<(f64, f64)> {
    let seconds = |time: &str| {
        let (number, unit) = time.split_once(' ').unwrap();
        let units = [("ns", 1e-9), ("µs", 1e-6), ("ms", 1e-3), ("s", 1.0)];
        number.parse::<f64>().unwrap() * units.iter().find(|(name, _)| *name == unit).unwrap_or_else(|| panic!("{time}")).1
    };
    let (from, rest) = svg.lines().nth(2)?.split_once("Shown: ")?.1.split_once(", around ")?.0.split_once(" to ")?;
    Some((seconds(from), seconds(rest.split_once(" of ")?.0)))
}

/// Checks every second scenario, so that two tests share the work.
fn check_default_diagrams(first: usize) {
    let cheap = ["course/tab", "commit/partition", "local/baseline", "election/bully"].map(String::from);
    for name in effort(cheap.into(), common::fast_scenarios()).iter().skip(first).step_by(2) {
        let svg = run(&["trace", name]).success();
        assert!(shown_period(&svg).is_none_or(|(from, until)| from < until), "{name}: {:?}", svg.lines().nth(2));
        if arrow_count(&svg) == 0 {
            // Only a run without messages between replicas may have no arrows, and its diagram must show operations.
            let events = run(&["trace", name, "--to", "jsonl"]).success();
            let is_between_replicas = |line: &&str| line.contains("\"event\":\"send\"") && !line.contains("\"client-");
            let is_to_peer = |line: &str| serde_json::from_str::<Value>(line).is_ok_and(|event| event["node"] != event["to"]);
            assert!(!events.lines().skip(1).filter(is_between_replicas).any(is_to_peer), "{name} has an empty diagram");
            assert!(svg.contains("fill=\"#2f855a\""), "{name} shows no answered operation");
        }
    }
}

#[test]
fn no_default_diagram_is_empty_or_reversed_in_even_scenarios() {
    check_default_diagrams(0);
}

#[test]
fn no_default_diagram_is_empty_or_reversed_in_odd_scenarios() {
    check_default_diagrams(1);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_steady_run_shows_its_first_operations_in_the_report_too() {
    let shorter = effort(&["--set", "duration=3s"][..], &[]);
    let svg = run(&[&["trace", "raft/steady"], shorter].concat()).success();
    let (from, until) = shown_period(&svg).unwrap();
    assert!((1.0..1.02).contains(&from) && from < until && until < 1.2, "{from} to {until}");
    assert!(arrow_count(&svg) >= 60 && svg.contains("around the first operations"), "{svg}");
    let folder = TestFolder::new();
    folder.run(&[&["report", "raft/steady", "--seed", "1", "--seeds", "1", "--out", "report.html"], shorter].concat());
    assert!(folder.read("report.html").contains(&svg));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn diagrams_of_many_nodes_have_a_limit() {
    let nodes = effort(310, 12000);
    let lighter = crate::common::words(effort("--set protocol.gossip.fanout=1 --set duration=500ms", ""));
    let trace =
        |flags: &[&str]| run(&[&["trace", "gossip/bench", "--set", &format!("nodes={nodes}")], &lighter[..], flags].concat());
    let (svg, page) = (trace(&[]).success(), trace(&["--to", "html"]).success());
    for text in [&svg, &page] {
        assert_contains(text, &[&format!("at most 300 nodes, so it shows 300 of {nodes}"), "--nodes"]);
    }
    assert!(svg.len() < 400_000 && arrow_count(&svg) >= 30, "{} bytes, {} arrows", svg.len(), arrow_count(&svg));
    assert!(!trace(&["--nodes", "0..300"]).success().contains("at most 300 nodes"));
}

#[test]
fn logs_for_shiviz_have_a_limit() {
    let nodes = effort(130, 300);
    let trace =
        |flags: &[&str]| run(&[&["trace", "gossip/bench", "--set", &format!("nodes={nodes}"), "--to", "shiviz"], flags].concat());
    check(&trace(&[]), 2, &[&format!("at most 128 nodes, not {nodes}"), "--nodes"]);
    check(&trace(&["--nodes", "0..129"]), 2, &["at most 128 nodes, not 129"]);
    let selected = trace(&["--nodes", "0..20"]);
    check(&selected, 0, &["only the selected nodes"]);
    let hosts: std::collections::BTreeSet<_> =
        selected.stdout.lines().skip(2).step_by(2).map(|line| line.split(' ').next()).collect();
    assert_eq!(hosts.len(), 20);
}

/// Shrinks a run, and returns its story and its diagram.
fn shrink(folder: &TestFolder, args: &[&str]) -> (String, String) {
    let result = folder.json(&[&["shrink", "--out", "small.toml"], args].concat());
    let sentences: Vec<&str> =
        common::items(&result["story"]).iter().map(|sentence| sentence["text"].as_str().unwrap()).collect();
    (sentences.join(" "), folder.read("small.svg"))
}

#[test]
fn the_story_says_that_a_removed_element_came_back() {
    let scenario = r#"
        schema = 1
        name = "returns"
        duration = "5s"
        nodes = 2
        variant = "orset-no-tombstone"
        protocol.or-set = { spread = "anti-entropy", interval = "500ms" }
        network.latency = "5ms"
        workload.updates = [{ at = "1s", from = 1, key = 7 }]
        workload.removes = [{ at = "2s", from = 1, key = 7 }]
        expect.same = "strongly-converges"
    "#;
    let folder = TestFolder::with("returns.toml", scenario);
    // The first merge after the removal shows the mistake, and the seed decides at which replica it happens.
    let tell = |seed| {
        let (story, svg) = shrink(&folder, &["returns.toml", "--seed", seed, "--runs", "1"]);
        assert_contains(&story, &["now has {7}.", "now has {}."]);
        assert_contains(&svg, &[">{7}<", ">{}<"]);
        story
    };
    let stories: Vec<String> = sample(1, ["1", "2", "3", "4", "5", "6"]).into_iter().map(tell).collect();
    let endings = ["n1 now has {7}: element 7 came back.", "Element 7, which n1 removed, survives at n0."];
    assert!(stories.iter().all(|story| endings.iter().any(|ending| story.contains(ending))), "{stories:#?}");
    let seen_count = endings.iter().filter(|ending| stories.concat().contains(**ending)).count();
    assert!(seen_count >= effort(1, endings.len()), "{stories:#?}");
}

#[test]
fn a_missed_bound_is_explained_in_a_sentence() {
    let duel = ["course/duel", "--set", "protocol.paxos.backoff-max=10ms"];
    let sentence = "there are no keys whose chosen value is known to a live node";
    if is_thorough() {
        let (story, svg) = shrink(&TestFolder::new(), &[&duel[..], &["--runs", "20"]].concat());
        assert_contains(&story, &[sentence, "expected paxos.decided == 1"]);
        assert_contains(&svg, &[sentence]);
    }
    let svg = run(&[&["trace"], &duel[..], &["--until", "1650ms"]].concat()).success();
    assert_contains(&svg, &[sentence, ">proposer, ballot 1<", ">proposer, ballot 3<"]);
    let costly = run(&["trace", "crdt/alice-and-bob", "--set", "expect.cheap=messages.total < 5"]).success();
    assert_contains(
        &costly,
        &["messages.total is ", "measures messages sent between replicas", "expected messages.total &lt; 5"],
    );
}

#[test]
#[ignore = "slow: each case records and shrinks the whole run that catches its mistake"]
fn stories_and_diagrams_of_planted_mistakes_have_values_and_no_debug_text() {
    // Names of types, fields, hashes, unfilled placeholders and letters for states.
    let debug_text = Regex::new(r"[a-z][A-Z]|[A-Z]\w*(\(| \{)|[a-z]_[a-z]|\d{12}|hash|[ (]…[ .,;)]|^[A-T]$").unwrap();
    let svg_text = Regex::new(r">([^<>]+)</(text|title)>").unwrap();
    let cases = [
        ("gossip", "wall-clock", "now has {0: "),
        ("flooding-broadcast", "no-resend", "broadcast "),
        ("event-log", "actor-id-reuse", "now has balance "),
        ("mv-register", "vv-per-server", ": write 2 (operation 1)"),
        ("shopping-cart", "cart-id", "now has {"),
        ("payments", "without-ids", "charged "),
        ("riak-counter", "actor-id-reuse", " as actor "),
        ("primary-backup", "answer-before-sync", "became the primary of view "),
        ("two-phase-commit", "unilateral-abort", "voted yes on operation "),
        ("paxos", "accept-no-promise", "accepted ballot "),
        ("raft", "commit-earlier-term", "became the leader of term "),
        ("pbft", "three-f", " for sequence "),
        ("bully", "no-halt", "became leader"),
        ("lease-lock", "no-fencing", " with token "),
        ("causal-broadcast", "causal-no-wait", "now has deliveries {n"),
        ("ricart-agrawala", "answers-always", "After reply (number "),
        ("coordination-pattern", "ack-early", "learned that [n"),
    ];
    for (protocol, variant, words) in cases {
        let run = quorate_protocols::FAMILIES.iter().find_map(|family| family.planted_run(protocol, variant)).unwrap();
        let args = [run.scenario, "--set", &format!("variant={variant}"), "--seed", &run.seed.to_string(), "--runs", "100"];
        let (story, svg) = shrink(&TestFolder::new(), &args);
        assert!(story.contains(words) && !debug_text.is_match(&story), "{protocol}: {story}");
        for text in svg_text.captures_iter(&svg) {
            assert!(!debug_text.is_match(&text[1]), "{protocol}: {}", &text[1]);
        }
    }
}

/// The visible texts of a diagram in the order of drawing, with spaces between them.
fn visible_text(svg: &str) -> String {
    Regex::new(r">([^<>]+)</text>").unwrap().captures_iter(svg).map(|text| text[1].to_string()).collect::<Vec<_>>().join(" ")
}

#[test]
fn labels_show_tokens_and_values_and_call_no_waiting_node_the_holder() {
    for (scenario, labels) in [
        ("course/tab", &["granted: token 1", "granted: token 2", "value: 10", "value 15"][..]),
        ("course/asleep", &["granted: token 2", "write: token 1", "value 15"]),
    ] {
        let svg = run(&["trace", scenario]).success();
        assert_contains(&visible_text(&svg), labels);
        assert!(!svg.contains("holder n"), "{svg}");
    }
}

#[test]
fn the_wait_before_a_failure_is_wider_than_any_message() {
    let command = "trace course/transfer --set variant=unilateral-abort --seed 6 --from 2.28s --until 2.65s";
    let svg = run(&common::words(command)).success();
    let number = |text: &str| text.parse::<f64>().unwrap();
    let wait = Regex::new(r##"width="([\d.]+)" height="[\d.]+" fill="#f0f3f7""##).unwrap();
    let wait_widths: Vec<f64> = wait.captures_iter(&svg).map(|found| number(&found[1])).collect();
    assert!(wait_widths.len() == 1 && svg.contains(">245 ms<"), "{svg}");
    let message = Regex::new(r#"</title>\n<line x1="([\d.]+)" y1="[\d.]+" x2="([\d.]+)""#).unwrap();
    let widest = message.captures_iter(&svg).map(|found| number(&found[2]) - number(&found[1])).fold(0.0, f64::max);
    assert!(0.0 < widest && widest < wait_widths[0], "{widest} against {wait_widths:?}");
}

#[test]
fn a_title_of_wide_letters_is_wrapped() {
    // In bold DejaVu Sans, a W is 1.1 times as wide as the font is high, and a space 0.35 times.
    let svg = run(&["trace", "course/tab", "--set", &format!("summary=\"{}\"", ["WWWW"; 20].join(" "))]).success();
    let title = Regex::new(r#"font-size="(\d+)" font-weight="600">([W ]+)<"#).unwrap();
    for line in title.captures_iter(&svg) {
        let width: f64 = line[2].chars().map(|letter| if letter == 'W' { 1.1 } else { 0.35 }).sum();
        assert!(width * line[1].parse::<f64>().unwrap() <= 1_152.0, "{}", &line[0]);
    }
    assert_eq!(visible_text(&svg).matches("WWWW").count(), 20);
}
