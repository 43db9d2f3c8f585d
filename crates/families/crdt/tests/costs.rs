//! Tests that load, latency and jitter do not distort what the protocols cost.

use crate::SUITE;
use quorate_harness::registry::Registry;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};

/// Runs a scenario, which must pass all its checks and meet the expectation.
fn check(schema: u32, scenario: &str, expectation: &str) {
    let text = format!("schema = {schema}\nname = 'costs'\nexpect.cost = '{expectation}'\n{scenario}");
    let (source, files) = (Source { name: "costs.toml".to_string(), bytes: text.as_bytes() }, Files::default());
    let plan = parse_with(&Registry::new().and_family(SUITE.family), &source, &[], &files);
    let plan = plan.unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)));
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(report.verdict, VerdictStatus::Held, "{text}\n{:?}", report.failures());
}

#[test]
fn writes_that_arrive_during_a_forced_write_share_the_next() {
    for protocol in ["g-counter = {}", "or-set = { replication = 'operation', spread = 'direct' }"] {
        let scenario = format!(
            "nodes = 3
            duration = '8s'
            protocol.{protocol}
            disks.sync = '5ms'
            workload.clients = [{{ count = 3, until = '150ms', rate = '1000/s', mix.updates = 1 }}]"
        );
        check(1, &scenario, "op.latency_p50 > 20ms");
        check(2, &scenario, "op.latency_max <= 10ms");
    }
}

#[test]
fn a_slow_network_without_loss_gets_repeats_only_until_it_is_measured() {
    for (protocol, is_too_short) in [
        ("payments = {}", false),
        ("riak-counter = { w = 2, interval = '200ms' }", true),
        ("g-counter = { replication = 'delta', interval = '200ms' }", true),
    ] {
        let scenario = format!(
            "nodes = 3
            duration = '6s'
            protocol.{protocol}
            network.latency = '300ms'
            workload.clients = [{{ count = 3, until = '3s', rate = '10/s', mix.updates = 1 }}]"
        );
        if is_too_short {
            check(1, &scenario, "messages(role = retry, during = 2500ms..) > 0");
            check(2, &scenario, "messages(role = retry, during = 2500ms..) == 0");
        } else {
            check(2, &scenario, "messages(role = retry) == 0");
        }
    }
}

#[test]
fn merkle_trees_spread_updates_while_writes_go_on() {
    // In the last case, a round trip outlasts the first lifetime of a snapshot.
    for (protocol, interval, latency) in
        [("g-counter", "500ms", "100ms"), ("or-set", "500ms", "100ms"), ("g-counter", "20ms", "200ms")]
    {
        let scenario = format!(
            "nodes = 2
            duration = '7s'
            protocol.{protocol} = {{ spread = 'anti-entropy', summary = 'merkle', interval = '{interval}' }}
            network.latency = '{latency}'
            workload.clients = [{{ count = 2, until = '4s', rate = '40/s', mix.updates = 1, keys = 20 }}]"
        );
        check(1, &scenario, "spread() <= 2s");
    }
}

#[test]
fn each_optimisation_of_deltas_saves_bytes() {
    for (options, expectation) in [
        ("", "bytes.total < 29KB"),
        (", avoid-back-propagation = false", "bytes.total > 30KB"),
        (", remove-redundancy = false", "bytes.total > 100KB"),
    ] {
        let scenario = format!(
            "nodes = 7
            duration = '20s'
            protocol.g-set = {{ replication = 'delta', fanout = 4{options} }}
            network.topology.ring.reach = 2
            workload.clients = [{{ count = 7, until = '15s', think = '1s', mix.updates = 1, keys = 1000000 }}]"
        );
        check(1, &scenario, expectation);
    }
}

#[test]
fn an_overtaken_acknowledgement_costs_no_whole_state() {
    let scenario = "nodes = 2
        duration = '4s'
        protocol.g-set = { replication = 'delta', spread = 'direct' }
        network.latency.uniform = ['1ms', '20ms']
        workload.clients = [{ until = '2s', rate = '200/s', mix.updates = 1, keys = 1000000 }]";
    check(1, scenario, "bytes.per_op > 200B");
    check(2, scenario, "bytes.per_op < 80B");
}
