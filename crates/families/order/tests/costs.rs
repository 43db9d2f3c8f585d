//! Tests that slow or jittery networks do not inflate the costs of runs without faults.

use quorate_effort::sample;
use quorate_engine::MessagePurpose;
use quorate_harness::registry::Registry;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Override, Source};

const SCENARIO: &str = r#"
schema = 2
name = "costs"
duration = "30s"
nodes = 5
protocol = "best-effort-broadcast"
network.latency = { uniform = ["240ms", "360ms"] }
disks.sync = "1ms"
workload.clients = [{ count = 5, at = "1s", until = "21s", rate = "2/s", mix = { updates = 1 } }]
"#;

#[derive(PartialEq, Debug)]
struct Costs {
    /// All messages except idle ones, divided by the closed form.
    ratio: f64,
    retries: u64,
}

fn plan(changes: &[&str]) -> Plan {
    let (source, files) = (Source { name: "costs.toml".to_string(), bytes: SCENARIO.as_bytes() }, Files::default());
    let overrides: Vec<Override> = changes.iter().map(|change| Override::parse(change).unwrap()).collect();
    let registry = Registry::new().and_family(&quorate_order::FAMILY);
    parse_with(&registry, &source, &overrides, &files).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)))
}

fn costs(changes: &[&str]) -> Costs {
    let outcome = run_seed(&plan(changes), 1, Verify::IfExpected).unwrap().outcome;
    let form = outcome.closed_form.as_ref().unwrap();
    let counted = outcome.ledger.by_kind().filter(|(kind, _)| {
        !matches!(kind.role, MessagePurpose::Heartbeat | MessagePurpose::Client) && !form.idle_kinds.contains(&kind.name)
    });
    let sent: u64 = counted.map(|(_, counts)| counts.sent).sum();
    Costs { ratio: sent as f64 / (form.messages_per_unit * form.units as f64), retries: outcome.retries.total().sent() }
}

#[test]
fn a_broadcast_on_a_slow_network_costs_its_closed_form() {
    assert_eq!(costs(&[]), Costs { ratio: 1.0, retries: 0 });
    assert!(costs(&["adaptive-resend=false", "resend=100ms"]).ratio > 5.0);
}

#[test]
fn repeats_follow_the_round_trip() {
    let cases: [&[&str]; 8] = [
        &["protocol=fixed-sequencer"],
        &["protocol=lamport-broadcast"],
        &["protocol=delivery"],
        &["protocol=unique-ids"],
        &["protocol=ricart-agrawala"],
        &["protocol=token-ring", "protocol.token-ring.token-timeout=5s"],
        &["protocol=reliable-broadcast"],
        &["protocol=sequencer-per-channel"],
    ];
    for changes in sample(6, cases) {
        let measured = costs(changes);
        assert!(measured.ratio <= 1.1, "{changes:?}: {measured:?}");
    }
}

#[test]
fn repeats_end_although_the_first_timeout_is_too_short() {
    let slow = ["protocol=unique-ids", "resend=100ms", "network.latency=1500ms", "duration=200s"];
    let retries_until = |end| costs(&[slow.as_slice(), &[end]].concat()).retries;
    let early = retries_until("workload.clients[0].until=60s");
    assert!(early > 0);
    assert_eq!(retries_until("workload.clients[0].until=180s"), early);
}

#[test]
fn a_sequencer_waits_for_overtaken_messages() {
    let jittery = [
        "protocol=fixed-sequencer",
        r#"network.latency={ uniform = ["800us", "1200us"] }"#,
        "duration=2s",
        "workload.clients[0].until=1100ms",
        "workload.clients[0].rate=2000/s",
    ];
    assert_eq!(costs(&jittery).retries, 0);
    assert!(costs(&[jittery.as_slice(), &["protocol.fixed-sequencer.tolerate-reordering=false"]].concat()).retries > 100);
}

#[test]
fn first_acknowledgements_are_no_retries() {
    assert_eq!(costs(&["schema=1", "protocol=ricart-agrawala", "network.latency=1ms"]), Costs { ratio: 1.0, retries: 0 });
}

#[test]
fn a_sequencer_with_a_stalled_disk_may_replace_itself() {
    let stalls = ["network.latency=2ms", "disks.sync={lognormal={median='20ms',p99='900ms'}}", "duration=8s"];
    let load = ["workload.clients[0].until=5s", "workload.clients[0].rate=20/s"];
    let plan = plan(&[&stalls[..], &load, &["protocol=sequencer-per-channel", "expect.few=no-extra-messages"]].concat());
    let run = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert!(run.outcome.ledger.by_kind().any(|(kind, counts)| kind.name == "seal" && counts.sent > 0));
    assert_eq!(run.expectations[0].standing, VerdictStatus::Held, "{}", run.expectations[0].observed);
}

#[test]
fn a_sequencer_that_has_left_its_epoch_is_no_leader() {
    let plan = plan(&[
        "protocol=fixed-sequencer",
        "duration=17s",
        "network={latency={lognormal={median='5ms',p99='40ms'}},loss=0.01}",
        "workload={updates=[{at='1s',from=[0,4],count=3,every='7s'}]}",
        "faults=[{at='5s',for='10s',partition.groups=['0..3','3..5']}]",
        "measures.resumed='first(facts(kind = sequences, during = 1s..))'",
    ]);
    let run = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    let [resumed, gap] = ["resumed", "leader.longest_gap"].map(|name| run.metric(name).expect(name));
    // In the trace, the sequencer follows the minority's epoch from this instant, at which its first `refused` arrives.
    let left = 15.013_662_362;
    assert!(gap > 0.5 && (gap - (resumed - left)).abs() < 1e-9, "{resumed} {gap}");
}
