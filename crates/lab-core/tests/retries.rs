//! Tests the counts of retries against a calculation from the trace, which knows a repeat only by its content.

use crate::common::parse_scenario;
use quorate_engine::trace::{Trace, TraceEventKind, TraceSelection};
use quorate_run::run::{Verify, run_seed, trace_seed};
use quorate_scenario::expect::RunResults;
use std::collections::{BTreeMap, BTreeSet};

/// Repeated requests have the kinds and the content of the first, and are answered at once.
const SCENARIO: &str = r#"
schema = 1
name = "retries"
duration = "8s"
nodes = 5
protocol.kademlia.rpc-timeout = "100ms"
network.latency = "10ms"
expect.ledger = "messages(role = retry) >= 0"
[[workload.clients]]
count = 5
until = "5s"
rate = "10/s"
mix = { reads = 1 }
"#;

/// Returns the retries by their ids, each with whether an earlier copy of its request, or an answer to one, was lost.
fn retries_by_content(trace: &Trace) -> BTreeMap<u32, bool> {
    let (mut retries, mut request_of) = (BTreeMap::new(), BTreeMap::new());
    let (mut sent, mut lost) = (BTreeSet::new(), BTreeSet::new());
    for event in &trace.events {
        let TraceEventKind::Send { message, to, fate, .. } = event.kind else { continue };
        if event.node.0.max(to.0) >= trace.nodes {
            continue;
        }
        let request = match event.cause.map(|cause| trace.events[cause as usize].kind) {
            Some(TraceEventKind::Receive { message: asked, from, .. }) if from == to && request_of.contains_key(&asked) => {
                retries.extend(retries.get(&asked).copied().map(|follows_loss| (message, follows_loss)));
                request_of[&asked]
            }
            _ => {
                let request = (event.node, to, trace.text(event));
                retries.extend((!sent.insert(request)).then(|| (message, lost.contains(&request))));
                request_of.insert(message, request);
                request
            }
        };
        lost.extend(fate.is_err().then_some(request));
    }
    retries
}

/// Returns the number of retries, and of the needless ones according to the engine and to the trace.
fn count(flags: &[&str]) -> [usize; 3] {
    let plan = parse_scenario(SCENARIO, flags).unwrap();
    let (run, trace) = trace_seed(&plan, 1, TraceSelection::default()).unwrap();
    assert_eq!(run.metrics, run_seed(&plan, 1, Verify::IfExpected).unwrap().metrics, "a trace avoids the fast path");
    let expected = retries_by_content(&trace);
    let marked = (0..trace.events.len() as u32).filter(|message| trace.retry_cause(*message).is_some());
    assert_eq!(marked.collect::<Vec<_>>(), expected.keys().copied().collect::<Vec<_>>());
    let metric = |name| run.metric(name).unwrap() as usize;
    assert_eq!(metric("messages(role = retry)"), expected.len());
    assert_eq!(metric("messages.after_loss") + metric("messages.needless"), expected.len());
    assert_eq!(metric("messages.own") + metric("messages.idle") + expected.len(), metric("messages.total"));
    [expected.len(), metric("messages.needless"), expected.values().filter(|follows_loss| !**follows_loss).count()]
}

#[test]
fn without_loss_every_retry_is_needless() {
    assert_eq!(count(&[]), [0; 3]);
    let [all, needless, expected] = count(&["network.latency=70ms"]);
    assert!(all > 100 && needless == all && expected == all, "{all} {needless} {expected}");
}

#[test]
fn with_a_long_timeout_every_retry_follows_a_loss() {
    let [all, needless, expected] = count(&["network.loss=0.1"]);
    assert!(all > 30 && needless == 0 && expected == 0, "{all} {needless} {expected}");
}

#[test]
fn with_loss_and_a_short_timeout_the_needless_retries_are_a_close_lower_bound() {
    let [_, needless, expected] = count(&["network.latency=70ms", "network.loss=0.01"]);
    assert!(needless <= expected && 10 * needless > 9 * expected, "{needless} {expected}");
}

#[test]
fn measures_of_events_agree_with_the_ledger_over_relays_too() {
    let agrees = "expect.events=messages(role = retry, during = 0s..8s) == messages(role = retry)";
    for world in ["network.loss=0.05", "network.topology=ring", "hosts.service=1ms"] {
        let plan = parse_scenario(SCENARIO, &["network.latency=70ms", world, agrees]).unwrap();
        let run = run_seed(&plan, 1, Verify::IfExpected).unwrap();
        assert!(run.metric("messages.needless") > Some(0.0), "{world}");
        assert!(run.expectations.iter().all(|verdict| verdict.standing.name() == "held"), "{world}: {:?}", run.failures());
    }
}
