//! The Gossip Glomers of Fly.io and Kyle Kingsbury, as flags of `quorate test` and limits.

use super::{Concurrency, NemesisKind, ProgramTest, TestFlags};
use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Args, FromArgMatches};
use quorate_engine::time::{MILLISECOND, SECOND};

#[derive(Clone, Copy)]
struct Challenge {
    name: &'static str,
    title: &'static str,
    workload: &'static str,
    nodes: u32,
    seconds: u64,
    rate: f64,
    latency_ms: u64,
    clients_per_node: u32,
    is_partitioned: bool,
    is_totally_available: bool,
    consistency_model: Option<&'static str>,
    /// Expectations as (name, condition). They apply to a network without faults.
    limits: &'static [(&'static str, &'static str)],
}

const fn challenge(name: &'static str, title: &'static str, workload: &'static str, nodes: u32, rate: f64) -> Challenge {
    Challenge {
        name,
        title,
        workload,
        nodes,
        seconds: 20,
        rate,
        latency_ms: 0,
        clients_per_node: 1,
        is_partitioned: false,
        is_totally_available: false,
        consistency_model: None,
        limits: &[],
    }
}

const fn kafka(name: &'static str, title: &'static str, nodes: u32) -> Challenge {
    Challenge { clients_per_node: 2, ..challenge(name, title, "kafka", nodes, 1000.0) }
}

const fn transactions(name: &'static str, title: &'static str, nodes: u32, model: &'static str) -> Challenge {
    let base = challenge(name, title, "txn-rw-register", nodes, 1000.0);
    Challenge {
        clients_per_node: 2,
        is_partitioned: nodes > 1,
        is_totally_available: true,
        consistency_model: Some(model),
        ..base
    }
}

const fn efficient(name: &'static str, title: &'static str, limits: &'static [(&'static str, &'static str)]) -> Challenge {
    Challenge { latency_ms: 100, limits, ..challenge(name, title, "broadcast", 25, 100.0) }
}

#[rustfmt::skip]
const CHALLENGES: [Challenge; 14] = [
    Challenge { seconds: 10, ..challenge("1", "Echo", "echo", 1, 5.0) },
    Challenge { seconds: 30, is_partitioned: true, is_totally_available: true, ..challenge("2", "Unique ids", "unique-ids", 3, 1000.0) },
    challenge("3a", "Broadcast on one node", "broadcast", 1, 10.0),
    challenge("3b", "Broadcast on five nodes", "broadcast", 5, 10.0),
    Challenge { is_partitioned: true, ..challenge("3c", "Broadcast under partitions", "broadcast", 5, 10.0) },
    efficient("3d", "Broadcast with low latency", &[
        ("messages", "per_op.server_messages < 30"), ("median", "stable.latency_p50 < 400ms"), ("maximum", "stable.latency_max < 600ms"),
    ]),
    efficient("3e", "Broadcast with few messages", &[
        ("messages", "per_op.server_messages < 20"), ("median", "stable.latency_p50 < 1s"), ("maximum", "stable.latency_max < 2s"),
    ]),
    Challenge { is_partitioned: true, ..challenge("4", "A counter that only grows", "g-counter", 3, 100.0) },
    kafka("5a", "Logs on one node", 1),
    kafka("5b", "Logs on two nodes", 2),
    kafka("5c", "The same as 5b; compare the messages per operation", 2),
    transactions("6a", "Transactions on one node", 1, "read-uncommitted"),
    transactions("6b", "Read uncommitted, totally available", 2, "read-uncommitted"),
    transactions("6c", "Read committed, totally available", 2, "read-committed"),
];

pub(super) fn challenge_names() -> PossibleValuesParser {
    PossibleValuesParser::new(CHALLENGES.map(|challenge| PossibleValue::new(challenge.name).help(challenge.title)))
}

/// The test of a known challenge with a program, and the flags that ask for it.
pub(crate) fn challenge_test(name: &str, command: &[&str]) -> (ProgramTest, Vec<String>) {
    let words: Vec<String> = ["--challenge", name, "--bin"].iter().chain(command).map(ToString::to_string).collect();
    let matches = TestFlags::augment_args(clap::Command::new("test").no_binary_name(true)).get_matches_from(&words);
    (ProgramTest::from_arg_matches(&matches).expect("the flags were just parsed"), words)
}

/// Fills in the flags of the test's challenge, if it has one, and returns the limits that apply.
pub(crate) fn apply_challenge(test: &mut ProgramTest) -> &'static [(&'static str, &'static str)] {
    let Some(challenge) = CHALLENGES.iter().find(|challenge| test.challenge.as_deref() == Some(challenge.name)) else {
        return &[];
    };
    test.workload = Some(challenge.workload.to_string());
    test.node_count = test.node_count.or(test.nodes.is_empty().then_some(challenge.nodes));
    test.time_limit.get_or_insert(challenge.seconds * SECOND);
    test.rate.get_or_insert(challenge.rate);
    test.latency.get_or_insert(challenge.latency_ms * MILLISECOND);
    test.concurrency.get_or_insert(Concurrency::PerNode(challenge.clients_per_node));
    test.availability = test.availability.or(challenge.is_totally_available.then_some(1.0));
    if test.consistency_models.is_empty() {
        test.consistency_models.extend(challenge.consistency_model.map(String::from));
    }
    if test.nemesis.is_empty() && challenge.is_partitioned {
        test.nemesis.push(NemesisKind::Partition);
    }
    if test.nemesis.is_empty() { challenge.limits } else { &[] }
}
