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
    for protocol in ["gossip = {}", "rumor-mongering = {}"] {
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
    for (protocol, is_too_short) in [("flooding-broadcast = {}", false), ("flooding-broadcast.resend = '100ms'", true)] {
        let scenario = format!(
            "nodes = 3
            duration = '6s'
            protocol.{protocol}
            network.latency = '300ms'
            workload.clients = [{{ count = 3, until = '2s', rate = '10/s', mix.updates = 1 }}]"
        );
        if is_too_short {
            check(1, &scenario, "messages(role = retry, during = 1500ms..) > 0");
            check(2, &scenario, "messages(role = retry, during = 1500ms..) == 0");
        } else {
            [1, 2].into_iter().for_each(|schema| check(schema, &scenario, "messages(role = retry) == 0"));
        }
    }
}
