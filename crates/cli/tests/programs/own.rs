//! Operations, checks and convergence that a scenario states itself, and shrunk runs as regression tests.

use super::node::{kind, receive, reply, send};
use super::{RunsLines, assert_says, folder, metric};
use crate::common::{TestFolder, assert_contains, check, is_thorough, sample};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub(crate) const TESTS: [(&str, fn()); 11] = named![
    clients_draw_own_operations_by_their_weights,
    an_own_check_fails_shrinks_and_holds_once_mended,
    a_command_judges_the_history,
    a_named_field_converges_or_not,
    agreement_is_judged_without_any_update,
    a_crash_is_one_failure_and_its_shrunk_run_has_final_reads,
    a_missed_bound_shrinks_to_one_update_and_a_few_reads,
    own_operations_join_a_built_in_workload,
    a_check_that_cannot_judge_does_not_hold,
    mistaken_operations_and_checks_are_refused,
    only_its_own_check_finds_the_mistake_of_the_job_queue,
];

/// Sells tickets, or with the argument `judge` is the command of a check.
pub(crate) fn run(mistake: &str) {
    if mistake == "judge" {
        let entries = std::io::stdin().lock().lines().map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
        let sold: i64 =
            entries.filter(|entry| entry["outcome"] == "ok").filter_map(|entry| entry["request"]["seats"].as_i64()).sum();
        println!("{sold} seats are sold");
        std::process::exit(i32::from(sold > 30));
    }
    sell_tickets(mistake);
}

/// Each node has a share of 30 seats, and asks the next one for half of its own if it runs out. `add` and `read` count without a limit.
fn sell_tickets(mistake: &str) {
    let init = receive();
    let (me, nodes) = (init["dest"].clone(), init["body"]["node_ids"].as_array().unwrap().clone());
    reply(&init, json!({}));
    let next = nodes[(nodes.iter().position(|node| *node == me).unwrap() + 1) % nodes.len()].clone();
    let (mut share, mut grants) = (30 / nodes.len() as i64, BTreeSet::new());
    let (name, sold) = (me.as_str().unwrap().to_string(), Arc::new(Mutex::new(BTreeMap::<String, i64>::new())));
    let interval = Duration::from_millis(if mistake == "slow" { 3_000 } else { 300 });
    let (source, shared, is_silent) = (me.clone(), sold.clone(), mistake == "silent");
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(interval);
            let body = json!({ "type": "gossip", "sold": *shared.lock().unwrap() });
            nodes.iter().filter(|node| **node != source && !is_silent).for_each(|node| send(&source, node, body.clone()));
        }
    });
    for serial in 0.. {
        let (message, mut sold) = (receive(), sold.lock().unwrap());
        let (body, total) = (&message["body"], sold.values().sum::<i64>());
        let seats = body["seats"].as_i64().or(body["delta"].as_i64()).unwrap_or(0);
        match kind(&message) {
            "reserve" if seats > share => {
                send(&me, &next, json!({ "type": "want" }));
                reply(&message, json!({ "type": "error", "code": 14 }));
            }
            "reserve" | "add" => {
                share -= seats;
                *sold.entry(name.clone()).or_default() += seats;
                assert!(mistake != "crash" || share >= 0);
                reply(&message, json!({}));
            }
            "status" => reply(&message, json!({ "sold": total })),
            "who" => reply(&message, json!({ "leader": if mistake == "split" { &name } else { "n0" } })),
            "read" => reply(&message, json!({ "value": total })),
            "want" => {
                send(&me, &message["src"], json!({ "type": "grant", "name": format!("{name}-{serial}"), "seats": share / 2 }));
                share -= share / 2;
            }
            "grant" if grants.insert(body["name"].to_string()) || mistake == "twice" => share += seats,
            "gossip" => body["sold"].as_object().unwrap().iter().for_each(|(node, count)| {
                let known = sold.entry(node.clone()).or_default();
                *known = count.as_i64().unwrap().max(*known);
            }),
            _ => {}
        }
    }
}

const TICKETS: &str = r#"
schema = 1
name = "tickets"
duration = "8s"
nodes = 3
workload.clients = [{ count = 3, rate = "10/s", until = "3s", timeout = "1s" }]
[protocol.program]
command = ["./node", "--own", "right"]
settle = "4s"
operation.reserve = { weight = 3, body = { seats = { range = [1, 10] }, order = { unique = "o-" }, row = { any = ["a", "b"] } } }
operation.status = { converges = "sold" }
check.never-oversold.expression = "sum(reserve.request.seats) <= 30"
[expect]
agreement = "convergence.time <= 2s"
"#;

const COUNTER: &str = r#"
schema = 1
name = "counter"
duration = "8s"
nodes = 3
protocol.program = { command = ["./node", "--own", "right"], workload = "g-counter", settle = "4s" }
workload.clients = [{ count = 3, rate = "20/s", until = "3s", timeout = "1s" }]
workload.updates = { at = "3.5s", from = 0 }
workload.reads = { at = "3.5s", from = "all", count = 41, every = "100ms" }
expect.agreement = "convergence.time <= 1s"
"#;

fn with(scenario: &str, mistake: &str) -> TestFolder {
    let folder = folder();
    folder.write("s.toml", scenario.replace("\"right\"", &format!("{mistake:?}")));
    folder
}

fn run_mended(folder: &TestFolder, mistake: &str) {
    check(&folder.line("run small.toml --allow-programs"), 1, &[]);
    folder.write("mended.toml", folder.read("small.toml").replace(&format!("{mistake:?}"), "\"right\""));
    assert_says(&folder.line("run mended.toml --allow-programs"), 0, &["HELD"]);
}

fn clients_draw_own_operations_by_their_weights() {
    let folder = with(&TICKETS.replace("10/s", "200/s"), "right");
    check(&folder.line("run s.toml --allow-programs --twice --out result --record recorded.toml"), 0, &[]);
    let history: Vec<Value> =
        folder.read("result/history.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let reserves: Vec<&Value> = history.iter().filter(|entry| entry["type"] == "reserve").collect();
    let distinct = |field: &str| reserves.iter().map(|entry| entry["request"][field].to_string()).collect::<BTreeSet<_>>().len();
    assert!((0.66..0.84).contains(&(reserves.len() as f64 / history.len() as f64)), "{} of {}", reserves.len(), history.len());
    assert_eq!(["seats", "row", "order"].map(distinct), [10, 2, reserves.len()]);
    assert!(reserves.iter().any(|entry| entry["outcome"] == "failed" && entry["reply"]["code"] == 14));
    assert_contains(&folder.read("recorded.toml"), &["order = \"o-1\""]);
    assert_eq!(folder.line("replay recorded.toml --allow-programs").stderr, "");
    folder.write("shown.toml", folder.line("show s.toml").success());
    let digest = |file: &str| folder.line(&format!("run {file} --allow-programs --format json")).json()["digest"].clone();
    assert!(digest("s.toml").is_string() && digest("s.toml") == digest("shown.toml"));
}

fn agreement_is_judged_without_any_update() {
    let scenario = r#"
schema = 1
name = "who-leads"
duration = "2s"
nodes = 2
faults = [{ at = "300ms", for = "200ms", partition = { isolate = 0 } }]
protocol.program = { command = ["./node", "--own", "right"], settle = "1s", operation.who.converges = "leader" }
expect.soon = "convergence.after_heal <= 1s"
"#;
    assert_says(&with(scenario, "right").line("run s.toml --allow-programs"), 0, &["HELD"]);
    assert_says(&with(scenario, "split").line("run s.toml --allow-programs"), 1, &["converges is violated"]);
}

fn an_own_check_fails_shrinks_and_holds_once_mended() {
    let scenario = TICKETS.replace("nodes = 3", "nodes = 3\nnetwork.duplication = 0.5");
    check(&with(&scenario, "right").line("run s.toml --allow-programs --seeds 10"), 0, &[]);
    let folder = with(&scenario, "twice");
    let failed = folder.line("run s.toml --allow-programs --seeds 10");
    check(&folder.line("check s.toml --allow-programs --seeds 10 --junit junit.xml"), 1, &[]);
    assert_says(&failed, 1, &["never-oversold is violated", "sum(reserve.request.seats) <= 30 is false"]);
    assert_contains(&folder.read("junit.xml"), &["never-oversold", "<failure"]);
    let shrunk = folder.line("shrink s.toml --allow-programs --seeds 10 --out small.toml --format json").json();
    assert!(shrunk["operations"].as_u64().unwrap() <= 6, "{}", folder.read("small.toml"));
    run_mended(&folder, "twice");
}

fn a_command_judges_the_history() {
    let judged = |command: &str| {
        let check = format!("check.judged.command = {command}\n[expect]");
        TICKETS.replace("nodes = 3", "nodes = 3\nnetwork.duplication = 1.0").replace("[expect]", &check)
    };
    let command = r#"["./node", "--own", "judge"]"#;
    let report = with(&judged(command), "twice").line("run s.toml --allow-programs --full");
    assert_says(&report, 1, &["judged", "seats are sold"]);
    if is_thorough() {
        check(&with(&judged(command), "right").line("run s.toml --allow-programs"), 0, &[]);
        let undecided = with(&judged(r#"["/bin/sh", "-c", "echo too few; exit 3"]"#), "right");
        assert_says(&undecided.line("run s.toml --allow-programs"), 3, &["too few"]);
    }
    assert_says(
        &with(&judged(r#"["./missing"]"#), "right").line("run s.toml --allow-programs"),
        2,
        &["there is no file missing"],
    );
    let marking = with(&judged(r#"["/bin/sh", "-c", "echo > \"$0\"", "./s.toml"]"#), "right");
    check(&marking.line("show s.toml"), 0, &[]);
    check(&marking.line("run s.toml"), 2, &[]);
    assert_contains(&marking.read("s.toml"), &["tickets"]);
}

fn a_named_field_converges_or_not() {
    let one_update = TICKETS.replace(
        r#"workload.clients = [{ count = 3, rate = "10/s", until = "3s", timeout = "1s" }]"#,
        r#"workload.updates = { at = "1s", from = 0, body = { type = "reserve", seats = 2 } }"#,
    );
    // The next gossip leaves at 1.2 s, or at 3 s.
    for (mistake, status, gossip) in sample(1, [("right", 0, 0.2), ("slow", 1, 2.0)]) {
        let report = with(&one_update, mistake).line("run s.toml --allow-programs --format json");
        check(&report, status, &[]);
        assert!((gossip..gossip + 0.11).contains(&metric(&report.json(), "convergence.time")), "{}", report.stdout);
        assert_eq!(metric(&report.json(), "ops.ok"), 1.0);
    }
    let silent = with(&one_update, "silent");
    assert_says(&silent.line("run s.toml --allow-programs"), 1, &["sold is 2 at n0, 0 at n1, 0 at n2"]);
    if is_thorough() {
        assert_says(&silent.line("run s.toml --allow-programs --set duration=2s"), 3, &["raise duration to 5s"]);
        check(&silent.line("run s.toml --allow-programs --set protocol.program.probe-every=20s"), 3, &[]);
        let delayed =
            one_update.replace("nodes = 3", "nodes = 3\nfaults = [{ at = \"2s\", degrade = { around = 1, delay = \"1ms\" } }]");
        let unbounded = with(&delayed.replace("agreement = \"convergence.time <= 2s\"", ""), "silent");
        assert_says(&unbounded.line("run s.toml --allow-programs"), 1, &["sold is 2 at n0"]);
        let misspelled = with(&one_update.replace("\"sold\"", "\"sould\""), "right").line("run s.toml --allow-programs");
        assert_says(&misspelled, 3, &["has no field sould"]);
    }
}

fn a_crash_is_one_failure_and_its_shrunk_run_has_final_reads() {
    let folder = with(COUNTER, "crash");
    let report = folder.line("check s.toml --allow-programs --seeds 1 --junit junit.xml");
    assert_says(&report, 1, &["keeps-running"]);
    assert_contains(&folder.read("junit.xml"), &["not judged, because the run ended early"]);
    check(&folder.line("shrink s.toml --allow-programs --out small.toml"), 0, &[]);
    let small = folder.read("small.toml");
    assert!(small.contains("delta = 4") && !small.contains("delta = 0"), "{small}");
    run_mended(&folder, "crash");
}

fn a_missed_bound_shrinks_to_one_update_and_a_few_reads() {
    let folder = with(COUNTER, "slow");
    let shrunk = folder.line("shrink s.toml --allow-programs --out small.toml --format json").json();
    assert!(shrunk["operations"].as_u64().unwrap() <= 7, "{}", folder.read("small.toml"));
    run_mended(&folder, "slow");
}

fn own_operations_join_a_built_in_workload() {
    let own =
        r#", operation.status.read-only = true, check.bounded.expression = "max(status.reply.sold) <= sum(add.request.delta)" }"#;
    let scenario = COUNTER.replace("\"4s\" }", &format!("\"4s\"{own}"));
    assert_says(&with(&scenario, "right").line("run s.toml --allow-programs --full"), 0, &["bounded", "final-reads"]);
    if is_thorough() {
        let lower = with(&scenario.replace("<= sum", "< sum").replace("status.reply.sold", "read.reply.value"), "right");
        assert_says(&lower.line("run s.toml --allow-programs"), 1, &["bounded is violated"]);
    }
}

fn a_check_that_cannot_judge_does_not_hold() {
    let misspelled = with(&TICKETS.replace("request.seats", "request.seat"), "right");
    assert_says(&misspelled.line("run s.toml --allow-programs"), 3, &["has no field seat"]);
    if is_thorough() {
        let idle = TICKETS.replace("sum(reserve.request.seats) <= 30", "all(r.start < 0 for r in reserve if r.node == 'node-0')");
        assert_says(&with(&idle, "right").line("run s.toml --allow-programs"), 3, &["never-oversold"]);
        for (seats, status) in [(2, 3), (11, 0)] {
            let update =
                format!("workload.updates = {{ at = \"1s\", from = 0, body = {{ type = \"reserve\", seats = {seats} }} }}");
            let listed =
                idle.replace(r#"workload.clients = [{ count = 3, rate = "10/s", until = "3s", timeout = "1s" }]"#, &update);
            let listed = listed.replace("converges = \"sold\"", "read-only = true").replace("agreement =", "# agreement =");
            check(&with(&listed, "right").line("run s.toml --allow-programs"), status, &[]);
        }
        let unanswered = TICKETS.replace("operation.reserve", "operation.book").replace("sum(reserve", "sum(book");
        assert_says(&with(&unanswered, "right").line("run s.toml --allow-programs"), 1, &["no book succeeded"]);
    }
}

fn mistaken_operations_and_checks_are_refused() {
    let cases = [
        ("range = [1, 10]", "range = [10, 1]", "seats: [10,1] is no range"),
        ("any = ", "choice = ", "choice draws nothing"),
        ("sum(reserve", "sum(reserv", "reserv is no type of request"),
        ("<= 30", "<=", "expected a value after <=, found the end"),
        ("check.never-oversold", "check.succeeds", "succeeds is a built-in check"),
        ("[expect]", "check.never-oversold.command = [\"true\"]\n[expect]", "exactly one of expression, command and client"),
        ("[expect]", "check.both.command = \"a && b\"\n[expect]", "only a shell understands &&"),
        ("until = \"3s\"", "mix = { reads = 1 }", "no client sends it"),
        ("until = \"3s\"", "mix = { updates = 1, cas = 1 }", "has only reads and updates"),
        ("nodes = 3", "nodes = 3\nworkload.updates = { at = \"1s\", from = 0, body = { seats = 1 } }", "a body needs a type"),
    ];
    for (right, wrong, message) in sample(3, cases) {
        assert_says(&with(&TICKETS.replace(right, wrong), "right").line("run s.toml --allow-programs"), 2, &[message]);
    }
    let body = "schema = 1\nname = \"g\"\nduration = \"1s\"\nnodes = 2\nprotocol = \"gossip\"\n\
                workload.updates = { at = \"0s\", from = 0, body = { type = \"add\" } }";
    assert_says(&with(body, "right").line("run s.toml"), 2, &["only the protocol program takes the body"]);
}

fn only_its_own_check_finds_the_mistake_of_the_job_queue() {
    let folder = folder();
    for name in ["library.py", "jobs.py", "jobs_check.py", "jobs.toml"] {
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/programs").join(name);
        folder.write(
            name,
            std::fs::read_to_string(path).unwrap().replace("\"python3\"", &format!("{:?}", *super::assertions::PYTHON)),
        );
    }
    check(&folder.line("run jobs.toml --allow-programs"), 0, &[]);
    folder.write("wrong.toml", folder.read("jobs.toml").replace("\"jobs.py\"", "\"jobs.py\", \"--mistake\", \"requeue\""));
    assert_says(&folder.line("run wrong.toml --allow-programs --seeds 3"), 1, &["in-order", "was still waiting"]);
}
