//! Tests of latencies, faults and queues on the links from clients to remote replicas. A site is a group of nodes with the same
//! links, such as a region. Each client is at the site of its home replica.

use super::store::*;
use crate::support::{constant_ms, fault_at, probability, single_node};
use quorate_engine::fault::{Degradation, Fault, Partition};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::random::Probability;
use quorate_engine::setup::{Bandwidth, Link, NetworkChange, Population, ScheduledChange, Setup, Sites};
use quorate_engine::time::{MILLISECOND, Nanos};
use quorate_engine::workload::{OperationMix, ReplicaChoice, RetryPolicy};
use quorate_engine::{NodeSet, Time, Wire};

/// One-way latencies in ms between three sites with one replica each. Rows are senders.
const LATENCIES_MS: [[u64; 3]; 3] = [[1, 10, 40], [20, 1, 5], [30, 50, 1]];

/// Up to five attempts, each at the next replica, without backoff.
const NEXT_REPLICA: RetryPolicy =
    RetryPolicy { attempt_timeout: 100 * MILLISECOND, backoff: constant_backoff(0), use_next_replica: true, ..RETRY_POLICY };

/// Clients and replicas at three sites with [`LATENCIES_MS`] between them.
pub(crate) fn three_sites_setup(populations: Vec<Population>) -> Setup {
    let mut setup = cluster_setup(3, 2, populations);
    let network = &mut setup.network;
    network.client_latency = None;
    network.clients_at_sites = true;
    network.links = LATENCIES_MS.iter().flatten().map(|ms| Link::faultless(constant_ms(*ms))).collect();
    network.sites = Sites { members: (0..3).map(single_node).collect(), between: (0..9).collect() };
    setup
}

/// Clients at replica 0 that write to all replicas round robin, with a think time of 1 ms and a timeout of 200 ms.
fn round_robin(clients: u32, operations: u32) -> Population {
    Population {
        operations: Some(operations),
        replica_choice: ReplicaChoice::RoundRobin,
        mix: OperationMix { updates: 1, ..OperationMix::EMPTY },
        timeout: Some(200 * MILLISECOND),
        ..closed_loop(0, clients, 1, constant_ms(1))
    }
}

#[test]
fn clients_wait_for_the_links_between_sites() {
    let run_with_client_latency = |latency_ms: Option<u64>| {
        let mut setup = three_sites_setup(vec![round_robin(1, 3)]);
        setup.network.client_latency = latency_ms.map(|ms| constant_ms(ms).into());
        run_default(&setup)
    };
    let without_latency = run_with_client_latency(None);
    assert_eq!(times_ms(&without_latency.outcome.operations), [(1, Some(1)), (2, Some(32)), (33, Some(103))]);
    assert_eq!(without_latency.outcome.operations.iter().map(|op| op.delays).collect::<Vec<_>>(), [0, 2, 2]);
    let (requests, responses) = (message_counts(&without_latency, "request"), message_counts(&without_latency, "response"));
    assert_eq!((requests.sent, responses.delivered), (2, 2), "the home replica needs no messages");
    // The client's own latency of 5 ms is added in both directions.
    assert_eq!(times_ms(&run_with_client_latency(Some(5)).outcome.operations), [(1, Some(11)), (12, Some(52)), (53, Some(133))]);
}

#[test]
fn redirects_and_retries_use_the_links_of_their_replica() {
    let operation_times_ms = |options| {
        let population = Population { replica_choice: ReplicaChoice::Home, retries: Some(NEXT_REPLICA), ..round_robin(1, 1) };
        times_ms(&run_checked(&three_sites_setup(vec![population]), &options).outcome.operations)
    };
    let redirected = operation_times_ms(Config { redirects: vec![(0, 2)], ..Config::default() });
    assert_eq!(redirected, [(1, Some(71))], "40 ms for the request and 30 ms for the response");
    let retried = operation_times_ms(Config { silent: vec![0], ..Config::default() });
    assert_eq!(retried, [(1, Some(131))], "after 100 ms, 10 ms for the request and 20 ms for the response");
}

#[test]
fn clients_are_on_the_same_side_of_a_partition_as_their_home() {
    // The client sends a request to replica 1 at 2 ms. The request arrives at 12 ms, and the response at 32 ms. `expected` is
    // (status of this operation, writes at replica 1, lost messages).
    let check = |start_ms: u64, end_ms: u64, partition: Partition, expected: (OperationStatus, u32, u64)| {
        let mut setup = three_sites_setup(vec![round_robin(1, 2)]);
        setup.faults = vec![fault_at(start_ms, Fault::Partition(0, partition)), fault_at(end_ms, Fault::Heal(0))];
        let run = run_default(&setup);
        let [home_operation, remote_operation] = &run.outcome.operations[..] else { panic!("expected exactly two operations") };
        assert_eq!(home_operation.status, OperationStatus::Ok, "a partition does not separate a client from its home");
        let writes = run.replicas[1].as_ref().unwrap().writes;
        let lost = run.outcome.strikes[0].messages_lost;
        assert_eq!((remote_operation.status, writes, lost), expected, "partition from {start_ms} to {end_ms} ms");
        let dropped = |kind| message_counts(&run, kind).dropped[DropCause::Partition as usize];
        assert_eq!(dropped("request") + dropped("response"), lost);
    };
    let isolate_home = || Partition::Groups(vec![NodeSet::range(0, 1), NodeSet::range(1, 3)]);
    check(0, 5, isolate_home(), (OperationStatus::Unknown, 0, 1)); // active when the request is sent
    check(5, 15, isolate_home(), (OperationStatus::Unknown, 0, 1)); // active when the request arrives
    check(5, 10, isolate_home(), (OperationStatus::Ok, 1, 0)); // starts and ends while the request is in flight
    check(20, 40, isolate_home(), (OperationStatus::Unknown, 1, 1)); // active when the response arrives
    check(0, 500, Partition::OneWay(NodeSet::range(1, 2), NodeSet::range(0, 1)), (OperationStatus::Unknown, 1, 1));
    check(0, 500, Partition::Groups(vec![NodeSet::range(0, 2), NodeSet::range(2, 3)]), (OperationStatus::Ok, 1, 0));
}

#[test]
fn later_partitions_do_not_affect_messages_at_a_paused_replica() {
    let mut setup = three_sites_setup(vec![round_robin(1, 2)]);
    let partition = Fault::Partition(0, Partition::OneWay(single_node(0), single_node(1)));
    setup.faults =
        vec![fault_at(5, Fault::Pause(single_node(1))), fault_at(20, partition), fault_at(50, Fault::Resume(single_node(1)))];
    let run = run_default(&setup);
    assert_eq!(times_ms(&run.outcome.operations)[1], (2, Some(70)));
}

#[test]
fn degraded_links_affect_client_messages() {
    let run_degraded = |degradation: Degradation| {
        let mut setup = three_sites_setup(vec![round_robin(1, 2)]);
        setup.faults = vec![fault_at(0, Fault::Degrade(0, degradation))];
        run_default(&setup).outcome
    };
    let link_to = |node| Degradation::without_effect(NodeSet::range(0, 1), single_node(node));
    let delayed_outcome = run_degraded(Degradation { delay: Some(constant_ms(7).into()), ..link_to(1) });
    assert_eq!((times_ms(&delayed_outcome.operations)[1], delayed_outcome.strikes[0].messages_changed), ((2, Some(46)), 2));
    let lossy_outcome = run_degraded(Degradation { loss: Probability::always(), ..link_to(1) });
    assert_eq!((lossy_outcome.operations[1].status, lossy_outcome.strikes[0].messages_lost), (OperationStatus::Unknown, 1));
    let other_link_outcome = run_degraded(Degradation { loss: Probability::always(), ..link_to(2) });
    assert_eq!(times_ms(&other_link_outcome.operations)[1], (2, Some(32)));
}

#[test]
fn clients_move_with_their_home() {
    let mut setup = three_sites_setup(vec![round_robin(1, 2)]);
    setup.network.changes = vec![ScheduledChange { at: Time(0), change: NetworkChange::Move(NodeSet::range(0, 1), Some(2)) }];
    let operations = run_default(&setup).outcome.operations;
    assert_eq!(times_ms(&operations), [(1, Some(1)), (2, Some(57))], "requests take 50 ms and responses 5 ms");
}

#[test]
fn clients_have_separate_queues() {
    let bandwidth = Bandwidth { bytes_per_second: 1_000, queue_bytes: None };
    let mut setup = three_sites_setup(vec![round_robin(2, 2)]);
    setup.network.links.iter_mut().for_each(|link| link.bandwidth = Some(bandwidth));
    setup.populations[0].timeout = None;
    let run = run_default(&setup);
    let remote_entries: Vec<_> = run.history().filter(|entry| entry.invoked == Time(2 * MILLISECOND)).collect();
    assert_eq!(remote_entries.len(), 2);
    for entry in remote_entries {
        // The encoding of a response has an additional byte for its kind.
        let response_bytes = entry.answer.unwrap().wire_len() + 1;
        let transmission_time: Nanos =
            bandwidth.transmission_time(entry.request.wire_len()) + bandwidth.transmission_time(response_bytes);
        assert_eq!(entry.returned.unwrap().since(entry.invoked), 30 * MILLISECOND + transmission_time);
    }
}

#[test]
fn other_populations_do_not_affect_the_operations_of_a_client() {
    let latency = Distribution::Exponential { mean_ns: 20 * MILLISECOND };
    let link = Link { loss: probability(0.2), ..Link::faultless(latency) };
    let first_population = Population { retries: Some(NEXT_REPLICA), timeout: None, ..round_robin(3, 20) };
    let first_population_outcomes = |others: Vec<Population>| {
        let mut setup = three_sites_setup([vec![first_population.clone()], others].concat());
        setup.network.links = vec![link.clone(); 9];
        setup.duration *= 20;
        let run = run_default(&setup);
        let first_operations = run.outcome.operations.iter().filter(|op| op.client < 3);
        let mut outcomes: Vec<_> = first_operations.map(|op| (op.client, op.invoked(), op.completed(), op.attempts)).collect();
        outcomes.sort();
        outcomes
    };
    let without_others = first_population_outcomes(Vec::new());
    assert!(without_others.len() == 60 && without_others.iter().any(|(.., attempts)| *attempts > 1));
    assert_eq!(first_population_outcomes(vec![Population { number: 1, ..round_robin(5, 30) }]), without_others);
}
