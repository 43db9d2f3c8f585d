//! Tests declared state, `[initial]`, `[[steps]]` and `--outcomes`.

use crate::common::{self, TestFolder, assert_contains, check, collapse_whitespace, effort, items, sample, words};
use regex_lite::{Captures, Regex};
use serde_json::{Value, json};

const LOGS: &str = "initial = { n0.log = [1], n1.log = [1, 1, 2], n2.log = [1, 1, 3] }";

fn folder(protocol: &str, rest: &str) -> TestFolder {
    TestFolder::with(
        "s.toml",
        format!("schema = 2\nname = \"s\"\nduration = \"3s\"\nnodes = 3\nprotocol.use = \"{protocol}\"\n{rest}"),
    )
}

fn outcomes(folder: &TestFolder, command: &str) -> Vec<String> {
    let output = folder.run(&words(&format!("{command} --format json")));
    check(&output, 0, &[]);
    items(&output.json()["outcomes"]["values"]).iter().map(|row| row["value"].as_str().unwrap().to_string()).collect()
}

fn text(folder: &TestFolder, command: &str) -> String {
    let output = folder.run(&words(command));
    collapse_whitespace(&(output.stdout + &output.stderr))
}

fn lines(folder: &TestFolder, arguments: &str) -> Vec<Value> {
    let text = folder.run(&words(&format!("trace {arguments} --to jsonl --values"))).success();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_manual_and_the_exercises_show_the_actual_outcomes_and_reports() {
    let files = Regex::new(r"```toml\n# (\S+)\n([^`]+)```").unwrap();
    let commands = Regex::new(r"(```sh\nquorate (.+)\n```[^`]+```text\n)[^`]*").unwrap();
    for page in
        ["crates/cli/tests/data/outcomes.md", "crates/cli/tests/data/reports.md", "docs/state.md", "docs/course/puzzles.md"]
            .map(|page| common::root().join(page))
    {
        let (folder, written) = (TestFolder::new(), std::fs::read_to_string(&page).unwrap());
        files.captures_iter(&written).for_each(|file| folder.write(&file[1], &file[2]));
        let run = |found: &Captures<'_>| {
            let output = folder.run_line(&found[2]);
            assert!(!output.stdout.is_empty(), "{}: {}", &found[2], output.stderr);
            found[1].to_string() + &output.stdout
        };
        common::assert_golden(&page, &commands.replace_all(&written, run));
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn each_possible_leader_has_a_run_that_shows_it() {
    let folder = folder("raft", LOGS);
    assert_eq!(outcomes(&folder, "explore s.toml --outcomes leader --timers 1 --out runs"), ["n1", "n2"]);
    assert_eq!(outcomes(&folder, "run runs/outcome-1.toml --outcomes log"), ["[1, 1, 2, 4]"]);
    assert_eq!(outcomes(&folder, "run runs/outcome-2.toml --outcomes log"), ["[1, 1, 3, 4]"]);
    assert_contains(&text(&folder, "explore s.toml --outcomes leader --states 5"), &["may be incomplete"]);
    assert_contains(
        &text(
            &folder,
            "explore s.toml --outcomes messages.total --timers 1 --set protocol.raft.pre-vote=false --set duration=10ms",
        ),
        &["depends on the path"],
    );
    assert_contains(&text(&folder, "run s.toml --full"), &["needs the past", "more entries, which --format json has"]);
}

#[test]
fn a_search_starts_from_a_moment_of_a_run() {
    let run = "first-leader = 0\nfaults = [{ at = \"500ms\", crash = 2 }]\nworkload.updates = { at = \"1s\", from = 0 }";
    let folder = folder("raft", run);
    assert_eq!(outcomes(&folder, "explore s.toml --from 400ms --outcomes leader --timers 1"), ["n0", "n1", "n2"]);
    assert_eq!(outcomes(&folder, "explore s.toml --from 2s --outcomes leader --timers 1"), ["n0", "n1"]);
}

#[test]
fn a_value_that_a_majority_has_accepted_is_the_only_outcome() {
    for (acceptors, expected) in [(&[][..], &["9"][..]), (&[2], &["7", "9"]), (&[0, 2], &["7"])] {
        let initial = Vec::from_iter(
            acceptors.iter().map(|node| format!("initial.n{node}.accepted = {{ ballot = \"1.0\", value = 7 }}\n")),
        );
        let folder = folder("paxos", &(initial.concat() + "workload.updates = { at = \"0s\", from = 1, value = 9 }"));
        assert_eq!(outcomes(&folder, "explore s.toml --outcomes chosen.0 --timers 0"), expected);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn given_states_end_as_their_protocols_demand() {
    for (protocol, initial, variable, expected) in [
        ("multi-paxos", "accepted.2 = { ballot = \"1.0\", value = 7 }", "chosen", "[no-op, 7]"),
        (
            "multi-paxos",
            "accepted = [{ ballot = \"2.1\", value = 7 }, { ballot = \"1.0\", value = 8 }], n1.chosen = [7]",
            "data",
            "{0: 8}",
        ),
        ("two-phase-commit", "stage = \"prepared\"", "stage", "aborted"),
        ("two-phase-commit", "stage = \"prepared\", n2.stage = \"committed\"", "stage", "committed"),
        ("three-phase-commit", "stage = \"precommitted\", n1.stage = \"prepared\"", "stage", "committed"),
        ("paxos-commit", "stage = \"prepared\", n2.stage = \"committed\"", "stage", "committed"),
        ("paxos-commit", "stage = \"prepared\", n2.stage = \"aborted\"", "stage", "aborted"),
        ("gossip", "n0 = { data = 7, timestamps = 3 }, n1.data = { 0 = 9, 4 = 1 }", "data", "{0: 7, 4: 1}"),
        ("rumor-mongering", "data = 7", "data", "{0: 7}"),
        ("pn-counter", "n0.increments = [3, 1], n1 = { increments = [2, 4], decrements.n1 = 1 }", "value", "6"),
        ("bounded-counter", "value = 50", "value", "50"),
        ("or-set", "value = [1], n1.value = [1, 5]", "value", "[1, 5]"),
        ("lww-register", "n0 = { value = 7, timestamps = 5 }, n2.value = 9", "value", "{0: 7}"),
        ("mv-register", "n0.value = 7, n2.value = 9", "value", "{0: [7, 9]}"),
    ] {
        let folder = folder(protocol, &format!("initial = {{ {initial} }}"));
        assert_eq!(
            outcomes(&folder, &format!("run s.toml --set duration=30s --seeds 3 --outcomes {variable}")),
            [expected],
            "{protocol}: {initial}"
        );
    }
}

#[test]
fn an_impossible_state_is_refused_with_its_rule() {
    for (protocol, initial, rule) in [
        ("raft", "n0.log = [2, 1]", "never decrease"),
        ("raft", "n0.log = [1, 3], n1.log = [2, 3]", "Log Matching"),
        ("raft", "term = 1, n0 = { term = 2, log = [2] }", "Election Safety"),
        ("raft", "n0 = { term = 1, log = [2] }", "at least that of its last entry"),
        ("raft", "n3.log = [1]", "n3 does not exist"),
        ("raft", "n0.role = \"leader\"", "term, voted-for, log"),
        ("paxos", "accepted = { ballot = \"1.0\", value = 7 }, n2.accepted = { ballot = \"2.1\", value = 8 }", "(P2)"),
        ("paxos", "n0.accepted = { ballot = 1, value = 7 }, n2.accepted = { ballot = 1, value = 8 }", "a ballot has one value"),
        ("multi-paxos", "n0.chosen = [7]", "only if a quorum has accepted it"),
        ("two-phase-commit", "n0.stage = \"committed\"", "every participant's yes vote"),
        ("g-counter", "n0.increments = [1, 2]", "only n1 raises its counts"),
        ("swim", "n0.term = 1", "cannot start from a given state"),
    ] {
        check(&folder(protocol, &format!("initial = {{ {initial} }}")).run(&words("validate s.toml")), 2, &[rule]);
    }
}

#[test]
fn measures_read_states_and_do_not_change_the_run() {
    let cases = [
        ("state(log, at = 1ms, statistic = sum)", json!(7.0)),
        ("state(log.3, node = 2, at = 0s)", json!(3.0)),
        ("state(log, at = 1ms)", Value::Null),
        ("state(role, is = follower)", json!(2.0)),
        ("state(commit-index, node = leader)", json!(4.0)),
        ("state(term, at = 9s)", Value::Null),
        ("state(term, is = 999)", json!(0.0)),
        ("state(term, is = two)", Value::Null),
        ("state(term.value, statistic = count)", Value::Null),
        ("state(role, term = two, statistic = count)", Value::Null),
    ];
    let measures = Vec::from_iter(cases.iter().enumerate().map(|(index, (call, _))| format!("measures.m{index} = \"{call}\"\n")));
    let [plain, measured] = [String::new(), measures.concat()]
        .map(|more| folder("raft", &(more + LOGS)).run(&words("run s.toml --format json")).json());
    let folder = folder("raft", LOGS);
    check(&folder.run(&words("run s.toml --outcomes state(role,is=leeder)")), 2, &["is not a value of role"]);
    assert_contains(&text(&folder, "run s.toml --outcomes log.0"), &["No run has a value: n0 has log [1, 1,"]);
    assert_eq!(plain["digest"].as_str().unwrap(), measured["digest"]);
    for (index, (call, expected)) in cases.iter().enumerate() {
        assert_eq!(measured["metrics"][format!("m{index}")].as_f64(), expected.as_f64(), "{call}");
    }
}

#[test]
fn steps_fire_lose_and_delay_and_a_recording_repeats_them() {
    let steps = r#"protocol.raft.pre-vote = false
steps = [
  { at = "10ms", fire = "election", node = 2 },
  { lose = "vote", from = 0 },
  { delay = "vote", by = "20ms", count = 1 },
  { fire = "heartbeat", node = 1 },
]"#;
    let folder = folder("raft", steps);
    let effects = "fired election at n2; lost 1 vote message; delayed 1 vote message; NO EFFECT: heartbeat was not armed at n1";
    assert_contains(&text(&folder, "run s.toml --record r.toml"), &[effects]);
    for file in ["s.toml", "r.toml"] {
        assert_eq!(outcomes(&folder, &format!("run {file} --outcomes first(facts(kind=elected))==32ms")), ["true"]);
    }
    check(&folder.run(&words("replay r.toml")), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_changes_in_a_trace_add_up_to_the_final_states() {
    let folder = folder("raft", &format!("{LOGS}\nfaults = [{{ at = \"1s\", for = \"1s\", crash = \"leader\" }}]"));
    for period in ["", "--from 1500ms --until 2500ms"] {
        let (lines, mut states) = (lines(&folder, &format!("s.toml {period}")), json!({}));
        for line in items(&lines[0]["states_at_start"]).iter().chain(&lines[1..]) {
            line["changes"]
                .as_object()
                .into_iter()
                .flatten()
                .for_each(|(name, value)| states[line["node"].as_str().unwrap()][name] = value.clone());
        }
        assert_eq!(states, lines[0]["states_at_end"]);
        assert!(lines.iter().any(|line| line["value"].is_object()));
    }
    assert_contains(
        &text(&folder, "trace s.toml --to text --until 900ms"),
        &["(Without any change, up to", "State at 900ms", "commit-index 4"],
    );
    assert_contains(&text(&folder, "trace s.toml --to html"), &[r#"[3,[\"1\",\"1\",\"3\"]]"#, "armed timers"]);
    assert_contains(&text(&folder, "trace s.toml"), &["with the logs from entry 1"]);
    assert_contains(&text(&folder, "trace crdt/book-cart --from 12s --to html"), &["{1: 4, 2: -1}"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_protocol_shows_its_fields_and_only_the_variables_that_it_declares() {
    let mut checked_count = 0;
    for protocol in sample(20, quorate_protocols::PROTOCOLS) {
        // Some protocols need further keys.
        let output = folder(protocol.name, "").run(&words("trace s.toml --set duration=1ms --set nodes=8 --to jsonl --values"));
        let Some(header) = output.stdout.lines().next() else { continue };
        let start = &serde_json::from_str::<Value>(header).unwrap()["states_at_start"][0];
        assert!(!common::keys(&start["private"]["fields"]).is_empty(), "{}", protocol.name);
        let (mut names, declared) = (start["changes"].as_object().into_iter().flatten(), protocol.state);
        assert!(names.all(|(name, _)| declared.iter().any(|variable| variable.name == name)), "{}", protocol.name);
        checked_count += 1;
    }
    assert!(checked_count >= effort(14, 90), "{checked_count}");
}

#[test]
fn diagrams_show_what_decides() {
    let commit = folder("two-phase-commit", "workload.transactions = { at = \"1s\", from = 0, updates = 3 }\nroles.front = 0");
    assert_contains(&text(&commit, "trace s.toml"), &[">vote: yes", ">decision: commit", ">front<"]);
    let paxos = text(&folder("paxos", "workload.updates = { at = \"10ms\", from = 0, value = 7 }"), "trace s.toml");
    assert!(paxos.contains(">accept: value 7") && !paxos.contains(">ask"));
    let map =
        folder("mv-register", "workload = { updates = { at = \"0s\", from = 0, value = 4 }, reads = { at = \"1s\", from = 0 } }");
    assert_contains(lines(&map, "s.toml")[0]["operations"][1]["answer"].as_str().unwrap(), &["4"]);
}

#[test]
fn stories_name_requests_by_their_meaning_and_mark_what_they_leave_out() {
    for (protocol, update, expected) in [
        ("mv-register", "value = 4", "(write 4)"),
        ("or-map", "amount = 3", "(+3)"),
        ("resettable-counter", "amount = 3", "(+3)"),
        ("text", "count = 1", "(insert a letter)"),
    ] {
        let folder = folder(protocol, &format!("workload.updates = {{ at = '0s', from = 0, {update} }}"));
        assert_contains(&text(&folder, "trace s.toml --to text --until 1ms"), &[expected]);
    }
    assert_contains(&text(&TestFolder::new(), "trace order/by-hand --to text"), &["first 1, …)"]);
}

#[test]
fn replicas_that_do_not_converge_are_compared() {
    let folder =
        folder("gossip", "initial = { data = { 0 = 1, 1 = 2 }, n2.data = { 0 = 1, 1 = 3 } }\nsteps = [{ lose = \"all\" }]");
    for flags in ["", "--full", "--format json"] {
        assert_contains(&text(&folder, &format!("run s.toml {flags}")), &["data without equal entries: n0 {1: 2}, n2 {1: 3}"]);
    }
}

#[test]
fn mistaken_counters_and_outcomes_are_refused() {
    for initial in ["value = -3", "n0.decrements = [1]"] {
        check(&folder("g-counter", &format!("initial.{initial}")).run(&["run", "s.toml"]), 2, &["cannot decrease"]);
    }
    let folder = folder("gossip", "expect.even = 'stddev(messages.total) >= 1000'");
    check(&folder.run(&words("run s.toml --outcomes max(messages.total)")), 2, &["statistic over many runs"]);
    let judged = folder.run(&words("run s.toml --outcomes messages.total --seeds 5"));
    check(&judged, 1, &[]);
    assert_contains(&judged.stdout, &["FAILED"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_step_chooses_one_message_also_of_a_recorded_run() {
    let folder = folder("raft", "first-leader = 0\nsteps = [{ delay = 'vote', by = '5ms' }]");
    folder.run(&words("run s.toml --record r.toml")).success();
    folder.run(&words("replay r.toml")).success();
    let step = "--set steps=[{lose='heartbeat',to=1,nth=3}]";
    for file in ["s.toml", "r.toml"] {
        let events = lines(&folder, &format!("{file} {step}"));
        let sent = events.iter().filter(|event| event["event"] == "send" && event["kind"] == "heartbeat" && event["to"] == "n1");
        assert_eq!(Vec::from_iter(sent.take(4).map(|event| event["lost"].is_string())), [false, false, true, false]);
    }
}

#[test]
fn a_counterexample_names_the_message_that_overtook_another() {
    let scenario = "schema = 2\nname = 'isis'\nprotocol = 'isis-broadcast'\nnodes = 2\nduration = '5s'\nexpect.f = 'fifo-order'\n\
        workload.updates = { at = '1s', from = 0, count = 2, every = '1ms' }";
    let story = TestFolder::with("s.toml", scenario).run(&words("explore s.toml --timers 0 --crashes 0")).stdout;
    assert_contains(&collapse_whitespace(&story), &["overtaken by data (n0#2"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_long_story_keeps_a_rare_fact_from_its_middle() {
    let rest = "first-leader = 0\nfaults = [{ at = '1s', crash = 0 }]\nexpect.quiet = 'messages.total <= 1'\n\
        workload.updates = { at = '500ms', from = 1, every = '50ms', count = 45 }";
    let folder = folder("raft", rest);
    check(&folder.run(&words("report s.toml --seed 1 --out r.html")), 1, &[]);
    let page = folder.read("r.html");
    let story = page.split_once("id=\"story\"").unwrap().1.split_once("</pre>").unwrap().0;
    assert_contains(&collapse_whitespace(story), &["Sentences left out", "became the leader of term 2"]);
}

#[test]
fn a_long_story_keeps_its_slowest_operation_and_the_losses_meanwhile() {
    let scenario = "schema = 2\nname = 'slow'\nnodes = 2\nduration = '4s'\nprotocol = 'raft'\nfirst-leader = 0\n\
        network.latency = '5ms'\nworkload.updates = { at = '1s', from = 0, every = '40ms', count = 60 }\n\
        faults = [{ at = '2003ms', for = '5ms', degrade = { from = [1], to = [0], loss = 0.99 } }]\n\
        expect.fast = 'op.latency_max <= 20ms'";
    let folder = TestFolder::with("s.toml", scenario);
    let story = collapse_whitespace(&folder.run(&words("shrink s.toml --seed 1 --runs 0 --out small.toml")).stdout);
    assert_contains(&story, &["Sentences left out", "(operation 25)", "from n1 to n0 is lost", "operation 25 is done"]);
}

#[test]
fn a_trace_shows_what_the_links_hold_back() {
    let scenario = r#"
        schema = 2
        name = "overtaking"
        duration = "1s"
        nodes = 2
        protocol.ricart-agrawala.links = "given"
        network.latency = "10ms"
        workload.updates = [{ at = "100ms", from = 0 }, { at = "120ms", from = 1 }]
        steps = [{ delay = "reply", from = 1, to = 0, by = "100ms", count = 1 }]
    "#;
    let story = text(&TestFolder::with("s.toml", scenario), "trace s.toml --to text");
    assert_contains(&story, &["n0 got request from n1; now has held-back [request from n1]", "held-back []"]);
}
