//! What probes show of a program: its convergence, its headline measures, and their comparison with a base.

use super::node::{kind, receive, reply, send};
use super::{RunsLines, assert_says, folder, metric};
use crate::common::{Output, is_thorough, sample};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::net::UdpSocket;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

pub(crate) const TESTS: [(&str, fn()); 9] = named![
    a_node_that_fails_hangs_or_wavers_has_not_converged,
    a_lasting_fault_excuses_only_what_it_prevents,
    the_messages_of_probes_are_named,
    probes_give_the_headline_measures,
    a_counter_is_timed_without_its_overlapped_updates,
    a_late_read_is_only_a_bound,
    a_log_line_is_no_regression,
    the_same_program_on_both_sides_shows_no_change,
    headers_count_once,
];

pub(crate) fn run(init: &Value, arguments: &[&str]) {
    reply(init, json!({}));
    match arguments {
        ["push", interval_ms, quirks @ ..] => push(init, Duration::from_millis(interval_ms.parse().unwrap()), quirks),
        [mode] => serve_views(mode),
        other => panic!("there is no node {other:?}"),
    }
}

/// Sends its set to all other nodes in each round. As a counter, it counts the additions in that set.
fn push(init: &Value, interval: Duration, quirks: &[&str]) {
    let (me, nodes) = (init["dest"].clone(), init["body"]["node_ids"].as_array().unwrap().clone());
    let known = Arc::new(Mutex::new(BTreeSet::<u64>::new()));
    let socket = quirks.contains(&"udp").then(|| UdpSocket::bind("0.0.0.0:7000").unwrap());
    let (shared, source) = (known.clone(), me.clone());
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(interval);
            for (index, node) in nodes.iter().enumerate().filter(|(_, node)| **node != source) {
                match &socket {
                    Some(socket) => _ = socket.send_to(b"abc", format!("10.0.0.{}:7000", index + 1)).unwrap(),
                    None => send(&source, node, json!({ "type": "gossip", "values": *shared.lock().unwrap() })),
                }
            }
        }
    });
    loop {
        let (message, mut known) = (receive(), known.lock().unwrap());
        let body = &message["body"];
        if quirks.contains(&"verbose") {
            eprintln!("got {}", kind(&message));
        }
        match kind(&message) {
            "gossip" => known.extend(body["values"].as_array().unwrap().iter().filter_map(Value::as_u64)),
            "read" if quirks.contains(&"counter") => reply(&message, json!({ "value": known.len() })),
            "read" => reply(&message, json!({ "messages": *known })),
            _ => {
                known.extend(body["message"].as_u64().or(body["delta"].as_u64().and(message["id"].as_u64())));
                reply(&message, json!({}));
            }
        }
    }
}

fn serve_views(mode: &str) {
    let start = Instant::now();
    loop {
        let message = receive();
        let (is_first, elapsed_ms) = (message["dest"] == "n0", start.elapsed().as_millis());
        let is_broken = is_first && elapsed_ms > 1_000;
        let value = match mode {
            _ if kind(&message) != "view" => continue,
            "fails" if is_broken => json!({ "type": "error", "code": 13, "text": "corrupt" }),
            "stutters" if is_broken && elapsed_ms / 100 % 4 == 1 => json!({ "type": "error", "code": 13 }),
            "hangs" if is_broken => continue,
            "swaps" => json!({ "value": u8::from(is_first && elapsed_ms / 300 % 2 == 0) }),
            "swaps-slowly" => json!({ "value": u8::from(is_first && elapsed_ms % 2_000 < 300) }),
            "differs" => json!({ "value": u8::from(is_first) }),
            "moves" => json!({ "value": elapsed_ms / 450 }),
            _ => json!({ "value": 0 }),
        };
        if mode == "asks" {
            send(&message["dest"], &json!(if is_first { "n1" } else { "n0" }), json!({ "type": "ask" }));
        }
        reply(&message, value);
    }
}

fn views(mode: &str, flags: &str) -> Output {
    let folder = folder();
    let scenario = format!(
        "schema = 1\nname = 's'\nduration = '5950ms'\nnodes = 2\n[protocol.program]\ncommand = ['./node', '--node', 'probed', '{mode}']
        settle = '1s'\noperation.view = {{ weight = 0, converges = 'value' }}"
    );
    folder.write("s.toml", scenario);
    folder.line(&format!("run s.toml --allow-programs {flags}"))
}

fn a_node_that_fails_hangs_or_wavers_has_not_converged() {
    assert_says(&views("right", ""), 0, &["HELD"]);
    let cases = [
        ("fails", "n0 answered no view after"),
        ("hangs", "n0 answered no view after"),
        ("stutters", "n0 still failed a view at"),
        ("swaps", "value still changed at"),
        ("swaps-slowly", "value still changed at 4."),
        ("moves", "value still changed at"),
    ];
    for (mode, evidence) in sample(1, cases) {
        assert_says(&views(mode, ""), 1, &["converges is violated", evidence]);
    }
    if is_thorough() {
        assert_says(&views("moves", "--set settle=10s"), 3, &["must then keep their answers"]);
    }
}

fn a_lasting_fault_excuses_only_what_it_prevents() {
    for fault in sample(1, ["degrade={between=[1,2],loss=0.01}", "partition={from=1,to=2}", "partition={isolate=2}"]) {
        let flags = format!("--set nodes=3 --set duration=1950ms --set faults=[{{at='1ms',{fault}}}]");
        assert_says(&views("differs", &flags), 1, &["converges is violated"]);
    }
    if is_thorough() {
        let right = PUSH.replace("workload.reads", "# workload.reads");
        let report =
            pushed(&right, "--set probe=true --set faults=[{at='1ms',degrade={around=2,loss=0.9999}}] --format json").json();
        let converges = report["checks"].as_array().unwrap().iter().find(|check| check["name"] == "converges").unwrap();
        assert_eq!(converges["status"], "undecided");
    }
}

fn the_messages_of_probes_are_named() {
    let report = views("asks", "--format json").json();
    assert_eq!((metric(&report, "probes.messages") / metric(&report, "messages.total") * 10.0).round(), 10.0);
    assert_says(&views("asks", ""), 0, &["probes made the nodes send messages", "may have spread updates"]);
}

const PUSH: &str = "schema = 1\nname = 's'\nduration = '3s'\nnodes = 3\nnetwork.latency = '10ms'
workload.updates = { at = '550ms', from = 0 }\nworkload.reads = { at = '2900ms', from = 'all' }
[protocol.program]\ncommand = ['./node', '--node', 'probed', 'push', '200']\nworkload = 'broadcast'\nsettle = '500ms'\n";
const PROBED: &str = "--set probe=true --set probe-every=20ms";

fn pushed(scenario: &str, flags: &str) -> Output {
    let folder = folder();
    folder.write("s.toml", scenario);
    folder.line(&format!("run s.toml --allow-programs {flags}"))
}

#[track_caller]
fn assert_within(report: &Value, name: &str, range: std::ops::Range<f64>) {
    assert!(range.contains(&metric(report, name)), "{name} is {}, not in {range:?}", metric(report, name));
}

fn probes_give_the_headline_measures() {
    // The next round is at 600 ms, and takes 10 ms. Each round has six messages.
    let report = pushed(PUSH, &format!("{PROBED} --format json")).json();
    assert_within(&report, "propagation.max", 0.06..0.083);
    assert_within(&report, "cost.messages", 6.0..6.1);
    assert_within(&report, "idle.messages", 8.5..10.5);
    assert_eq!(report["qualifiers"]["propagation.max"], json!({ "is": "upper-bound", "resolution": 0.02 }));
    assert_eq!((metric(&report, "probes.messages"), &report["metrics"]["convergence.rounds"]), (0.0, &Value::Null));
    if is_thorough() {
        // The first round after the repair is at 1,400 ms.
        let parted = PUSH.replace("nodes = 3", "nodes = 3\nfaults = [{ at = '500ms', for = '750ms', partition.isolate = 2 }]");
        let report = pushed(&parted, &format!("{PROBED} --format json")).json();
        assert_within(&report, "catchup.time", 0.16..0.183);
        assert_within(&report, "propagation.max", 0.86..0.883);
        assert_eq!(report["qualifiers"]["catchup.time"], json!({ "is": "upper-bound", "resolution": 0.02 }));
        assert_says(&pushed(&PUSH.replace("'broadcast'", "'echo'"), PROBED), 2, &["no request of the workload echo returns"]);
    }
}

fn a_counter_is_timed_without_its_overlapped_updates() {
    let updates = "workload.updates = { at = '450ms', from = 0, count = 2, every = '100ms', amount = 1 }";
    let counter = PUSH.replace("'broadcast'", "'g-counter'").replace("workload.updates = { at = '550ms', from = 0 }", updates);
    let report = pushed(&counter.replace("'200'", "'200', 'counter'"), &format!("{PROBED} --format json")).json();
    assert_within(&report, "propagation.max", 0.06..0.083);
    assert_eq!(report["qualifiers"]["propagation.max"]["is"], "overlapped-updates");
}

fn against(change: (&str, &str), flags: &str) -> Output {
    let folder = folder();
    folder.write("base.toml", PUSH);
    folder.write("s.toml", PUSH.replace(change.0, change.1));
    folder.line(&format!("check s.toml --against base.toml --allow-programs --seeds 6 {flags}"))
}

fn a_late_read_is_only_a_bound() {
    assert_says(&pushed(PUSH, "--columns convergence.time --seeds 1"), 0, &["2.35s*", "up to 2.35s too high"]);
    if is_thorough() {
        assert_says(&against(("'200'", "'800'"), ""), 3, &["one late read cannot measure", "probe = true"]);
    }
}

fn a_log_line_is_no_regression() {
    let document = against(("'200'", "'200', 'verbose'"), "--format json").json();
    let comparisons = document["experiments"][0]["comparisons"].as_array().unwrap();
    assert!(comparisons.iter().all(|comparison| comparison["verdict"] == "held"), "{comparisons:?}");
    assert!(comparisons.iter().any(|comparison| comparison["remarks"][0] == "within the resolution of 1ms"));
    let demands_gain = against(("'200'", "'200', 'verbose'"), "--set expect.faster=op.latency<base");
    assert!(
        ["FAIL", "OPEN"].iter().any(|word| demands_gain.stdout.contains(&format!("{word} op.latency<base"))),
        "{}",
        demands_gain.stdout
    );
}

fn the_same_program_on_both_sides_shows_no_change() {
    let folder = folder();
    let scenario = format!("{PUSH}probe = true\n").replace("./node", &std::env::current_exe().unwrap().to_string_lossy());
    ["s.toml", "base/s.toml"].iter().for_each(|file| folder.write(file, &scenario));
    let line = "check s.toml --against base --allow-programs --seeds 6";
    assert_says(&folder.line(line), 3, &["both sides run the same build of your code"]);
}

fn headers_count_once() {
    let cases = "[cases.json]\n[cases.udp.protocol.program]\ncommand = ['./node', '--node', 'probed', 'push', '200', 'udp']\nmachines = true";
    let scenario = format!("{}{cases}", PUSH.replace("workload.updates = { at = '550ms', from = 0 }", ""));
    let table = |flags: &str| pushed(&scenario, &format!("--seeds 1 --columns bytes.total/messages.total {flags}")).stdout;
    let udp_row = |table: &str| table.lines().find(|line| line.trim_start().starts_with("udp")).unwrap_or_default().to_string();
    let real = table("");
    assert!(udp_row(&real).contains("31 B") && real.contains("The bytes are not alike"), "{real}");
    if is_thorough() {
        let replaced = table("--set network.packets={payload='1460B',header='40B'}");
        assert!(udp_row(&replaced).contains("43 B") && !replaced.contains("not alike"), "{replaced}");
    }
}
