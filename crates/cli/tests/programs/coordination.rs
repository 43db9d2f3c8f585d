//! Tests the workloads for queues, locks, leases and watches.

use crate::common::{TestFolder, assert_contains, check, effort, sample};
use crate::{RunsLines, assert_says, folder};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{SystemTime, UNIX_EPOCH};

pub(crate) const WORKLOADS: [&str; 5] = ["queue", "lock", "fenced-lock", "lease", "watch"];

pub(crate) const TESTS: [(&str, fn()); 5] = [
    ("coordination::refusals_of_locks_are_told", refusals_of_locks_are_told),
    ("coordination::right_services_hold_under_faults", right_services_hold_under_faults),
    ("coordination::mistakes_are_named", mistakes_are_named),
    ("coordination::a_queue_needs_a_drain_and_shrinks", a_queue_needs_a_drain_and_shrinks),
    ("coordination::an_own_check_may_have_the_name_of_another_workloads", an_own_check_may_have_the_name_of_another_workloads),
];

/// The sequential specification, with the mistake that the environment names.
pub(crate) fn apply(state: &mut Value, body: &Value) -> Value {
    static WATCHED: AtomicUsize = AtomicUsize::new(0);
    let is = |mistake: &str| std::env::var("NODE_MISTAKE").is_ok_and(|chosen| chosen == mistake);
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64;
    let (key, mut items) = (body["key"].to_string(), state["items"].as_array().cloned().unwrap_or_default());
    let is_taken = state[&key]["until"].as_u64() > Some(now_ms);
    let next_number = state["count"].as_u64().unwrap_or(0) + 1;
    let reply = match body["type"].as_str().unwrap() {
        "enqueue" if is("drop") && body["element"] == 3 => json!({}),
        "enqueue" => {
            items.push(if is("invent") { json!("x") } else { body["element"].clone() });
            json!({})
        }
        "dequeue" if is("fumble") && items.first() == Some(&json!(3)) => {
            items.remove(0);
            json!({ "type": "error", "code": 0 })
        }
        "dequeue" => json!({ "element": (!items.is_empty()).then(|| items.remove(0)) }),
        "acquire" if is_taken && state[&key]["owner"] != body["owner"] => json!({ "type": "error", "code": 22 }),
        "acquire" => {
            let token = if is("same-token") {
                1
            } else if is("own-token") {
                body["owner"].as_str().unwrap()[1..].parse::<u64>().unwrap() + 1
            } else if is("falling-token") {
                1000 - next_number
            } else {
                next_number
            };
            let until = if is("expire") { now_ms + 20 } else { u64::MAX };
            (state[&key], state["count"]) =
                (json!({ "owner": body["owner"], "token": token, "until": until }), next_number.into());
            json!({ "token": token })
        }
        "release" if state[&key]["token"] != body["token"] => json!({ "type": "error", "code": 22 }),
        "release" => {
            state[&key] = Value::Null;
            json!({})
        }
        "renew" => {
            let lease = if is_taken { state[&key]["lease"].clone() } else { next_number.into() };
            let until = now_ms + 1 + body["ttl_ms"].as_u64().unwrap() / if is("expire") { 4 } else { 1 };
            (state[&key], state["count"]) = (json!({ "lease": lease, "until": until }), next_number.into());
            json!({ "lease": lease })
        }
        "lookup" => json!({ "lease": is_taken.then(|| &state[&key]["lease"]) }),
        "watch" => {
            WATCHED.store(if is("rewind") { 0 } else { body["after"].as_u64().unwrap() as usize }, Relaxed);
            json!({})
        }
        "write" => {
            items.push(json!([items.len() + 1, body["value"]]));
            json!({ "revision": if is("shift") { items.len() + 1 } else { items.len() } })
        }
        _ => {
            let is_delivered = |event: &&Value| !(is("drop") && event[0] == 3 || is("stall") && event[0].as_u64() > Some(3));
            json!({ "events": items[WATCHED.swap(items.len(), Relaxed)..].iter().filter(is_delivered).collect::<Vec<_>>() })
        }
    };
    state["items"] = items.into();
    reply
}

/// Two nodes keep their state in `lin-kv`, and each crashes once.
fn scenario(workload: &str, mistake: &str) -> TestFolder {
    let (options, mix, reads) = match workload {
        "queue" | "watch" => {
            ("settle = '200ms'", "reads = 1, updates = 2", "reads = { from = 'all', at = '1.5s', timeout = '900ms' }")
        }
        "lease" => ("lease-ttl = '200ms'", "reads = 1, updates = 1", ""),
        _ => ("", "locks = 1", ""),
    };
    let text = format!(
        "schema = 1\nname = 'x'\nduration = '2.5s'\nnodes = 2\nnetwork.latency = '1ms'\n\
         faults = [{{ at = '400ms', for = '100ms', crash = 0 }}, {{ at = '700ms', for = '100ms', crash = 1 }}]\n\
         [protocol.program]\ncommand = ['./node', '--node', 'store', 'lin-kv']\nworkload = '{workload}'\n{options}\n\
         environment = ['NODE_WORKLOAD={workload}', 'NODE_MISTAKE={mistake}']\n\
         [workload]\n{reads}\n\
         clients = [{{ count = 3, until = '1s', think = {{ exponential = {{ mean = '60ms' }} }}, mix = {{ {mix} }}, timeout = '100ms' }}]\n"
    );
    let folder = folder();
    folder.write("x.toml", text);
    folder
}

fn right_services_hold_under_faults() {
    let checks = ["total-queue", "mutual-exclusion", "fencing", "lease-kept", "reliable-watch"];
    for (workload, name) in sample(1, WORKLOADS.into_iter().zip(checks)) {
        // With tokens, a lock may expire.
        let folder = scenario(workload, if workload == "fenced-lock" { "expire" } else { "" });
        check(&folder.line(&format!("run x.toml --allow-programs --seeds {}", effort(1, 5))), 0, &[]);
        let report = folder.line("run x.toml --allow-programs --format json").json();
        let found = report["checks"].as_array().unwrap().iter().find(|found| found["name"] == name);
        assert_eq!(found.unwrap()["status"], "held", "{workload}");
    }
}

fn mistakes_are_named() {
    let cases = [
        ("queue", "invent", "dequeued x at"),
        ("lock", "expire", "and had not released it when c"),
        ("fenced-lock", "same-token", "two clients must not get the same token"),
        ("fenced-lock", "own-token", "it had released the lock in between"),
        ("fenced-lock", "falling-token", "a later token must be higher"),
        ("lease", "expire", "of key 0 for 200ms at"),
        ("watch", "rewind", "got 0 as revision 1"),
        ("watch", "drop", "and has missed that n"),
        ("watch", "shift", "acknowledged 0 as revision 2"),
        ("watch", "stall", "lacked it in its final read at 1.5s"),
    ];
    for (workload, mistake, evidence) in sample(1, cases) {
        assert_says(&scenario(workload, mistake).line("run x.toml --allow-programs"), 1, &[evidence]);
    }
}

fn refusals_of_locks_are_told() {
    let folder = scenario("fenced-lock", "expire");
    check(&folder.line("trace x.toml --allow-programs --out run.html"), 0, &[]);
    assert_contains(&folder.read("run.html"), &["error 22 (taken)", "error 22 (not held)"]);
    assert_says(&folder.line("describe fenced-lock"), 0, &["fencing tokens"]);
}

fn a_queue_needs_a_drain_and_shrinks() {
    let folder = scenario("queue", "drop");
    let run = |flags: &str| folder.line(&format!("run x.toml --allow-programs --set faults=[] {flags}"));
    assert_says(&run("--out result"), 1, &["acknowledged the enqueue of 3 at", "found the queue empty at 1.5s"]);
    assert_says(&folder.line("history check result/history.jsonl --check total-queue"), 1, &["3 was lost"]);
    assert_says(&run("--set protocol.program.settle=1s"), 3, &["but no dequeue returned it", "none is final"]);
    let report = run("--set workload.clients=[] --format json").json();
    let found = report["checks"].as_array().unwrap().iter().find(|found| found["name"] == "total-queue");
    assert_eq!(found.unwrap()["status"], "nothing-seen");
    assert_says(&run("--set workload.clients=[{mix={reads=1},count=1,think=\"50ms\"}]"), 0, &["for lack of cases: total-queue"]);
    let fumbling = scenario("queue", "fumble").line("run x.toml --allow-programs --set faults=[]");
    assert_says(&fumbling, 0, &["Tolerated 1 acknowledged element missing"]);
    let shrunk = folder.line("shrink x.toml --allow-programs --set faults=[] --runs 40 --out small.toml");
    assert_says(&shrunk, 0, &["enqueue 3", "dequeue until empty"]);
    let mended = "--set protocol.program.environment=[\"NODE_WORKLOAD=queue\"]";
    check(&folder.line(&format!("run small.toml --allow-programs {mended}")), 0, &[]);
}

fn an_own_check_may_have_the_name_of_another_workloads() {
    let folder = scenario("lock", "");
    let run =
        |name: &str| folder.line(&format!("run x.toml --allow-programs --set protocol.program.check.{name}.expression=1>2"));
    assert_says(&run("fencing"), 1, &["fencing is violated", "1>2 is false"]);
    assert_says(&run("mutual-exclusion"), 2, &["is a built-in check"]);
}
