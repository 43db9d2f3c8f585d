//! Tests of the load that a population (a group of clients with the same settings) generates: arrival rates, the mix of
//! operations, and the choice of replica.

use super::store::*;
use crate::support::{constant_ms, probability, single_node};
use quorate_effort::effort;
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::StopReason;
use quorate_engine::setup::{HostGroup, Population, Setup, StopCondition};
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::workload::{ClientOperation, KeyDistribution, LoadModel, OperationMix, ReplicaChoice, Zipf};
use quorate_engine::{NodeSet, Time};
use std::collections::{BTreeMap, BTreeSet};

fn open_loop(clients: u32, interval: Distribution) -> Population {
    Population::plain(0, clients, NodeSet::range(0, 2), LoadModel::Open { interval: interval.into() })
}

#[test]
fn open_loops_have_fixed_intervals_and_use_clients_round_robin() {
    let mut population = open_loop(3, constant_ms(10));
    (population.from, population.until) = (Time(100 * MILLISECOND), Time(151 * MILLISECOND));
    // The replicas never respond, so clients have several pending operations.
    let run = run_checked(&cluster_setup(2, 1, vec![population]), &Config { silent: vec![0, 1], ..Config::default() });
    let operations = &run.outcome.operations;
    assert_eq!(times_ms(operations), [110, 120, 130, 140, 150].map(|ms| (ms, None)));
    assert_eq!(operations.iter().map(|op| op.client).collect::<Vec<_>>(), [0, 1, 2, 0, 1]);
    assert_eq!(operations.iter().map(|op| op.to.0).collect::<Vec<_>>(), [0, 1, 0, 0, 1], "homes are assigned round robin");
    assert_eq!((run.outcome.stopped, run.outcome.ended), (StopReason::Quiet, Time(155 * MILLISECOND)));
}

#[test]
fn exponential_intervals_give_poisson_arrivals() {
    let (seconds, deviation) = effort((10, 71.0), (100, 224.0));
    let population = open_loop(10, Distribution::Exponential { mean_ns: 2 * MILLISECOND });
    let run = run_default(&cluster_setup(2, seconds, vec![population]));
    let request_times: Vec<u64> = run.outcome.operations.iter().map(|op| op.invoked().unwrap().0).collect();
    // The standard deviation is the square root of the expected count. Allow 4.9 of them (significance level 1e-6).
    assert!((request_times.len() as f64 - 500.0 * seconds as f64).abs() < 4.9 * deviation, "{}", request_times.len());
    // For a Poisson process, the counts in 1,000 equal windows have a variance equal to their mean. The dispersion statistic
    // is then chi-square with 999 degrees of freedom.
    let mut counts = [0.0f64; 1_000];
    request_times.iter().for_each(|at| counts[(at / (seconds * MILLISECOND)) as usize] += 1.0);
    let mean = request_times.len() as f64 / 1_000.0;
    let dispersion: f64 = counts.iter().map(|count| (count - mean) * (count - mean) / mean).sum();
    assert!((dispersion - 999.0).abs() < 4.9 * libm::sqrt(2.0 * 999.0), "{dispersion}");
}

/// The exact throughput, in operations per second, of `clients` that think for `think_s` seconds and share a server that needs
/// `service_s` seconds, both exponential: the machine repairman model (Kleinrock, Queueing Systems 1, 1975, §3.8).
fn expected_throughput(clients: u32, think_s: f64, service_s: f64) -> f64 {
    // `weight` is P(k clients are at the server) / P(the server is idle), for k = 0, 1, 2 and so on.
    let (mut weight, mut total_weight) = (1.0, 1.0);
    for waiting in 0..clients {
        weight *= f64::from(clients - waiting) * service_s / think_s;
        total_weight += weight;
    }
    (1.0 - 1.0 / total_weight) / service_s
}

#[test]
fn closed_loops_match_the_machine_repairman_model() {
    let seconds = effort(40, 2_000);
    for (clients, think_ms, service_ms) in [(1, 30, 10), (5, 30, 10), (20, 100, 10)] {
        let think = Distribution::Exponential { mean_ns: think_ms * MILLISECOND };
        let mut setup = cluster_setup(1, seconds, vec![closed_loop(0, clients, 1, think)]);
        setup.network.client_latency = None;
        let service = Distribution::Exponential { mean_ns: service_ms * MILLISECOND };
        setup.hosts = vec![HostGroup { service: Some(service.into()), ..HostGroup::plain(NodeSet::range(0, 1)) }];
        let run = run_default(&setup);
        let completed_count = count_with_status(&run.outcome, OperationStatus::Ok) as f64;
        let expected = seconds as f64 * expected_throughput(clients, think_ms as f64 / 1e3, service_ms as f64 / 1e3);
        // The variance is lower than that of a Poisson distribution, because the loop is closed.
        assert!((completed_count - expected).abs() < 4.9 * libm::sqrt(expected), "{clients}: {completed_count}, not {expected}");
        // Little's law with measured values: N = X (R + Z). Only operations that are pending at the end are missing.
        let durations = run.outcome.operations.iter().filter_map(|op| Some(op.completed()?.since(op.invoked()?)));
        let total_response_time: f64 = durations.map(|nanos| nanos as f64 / SECOND as f64).sum();
        let mut total_think_time = 0.0;
        let mut last_completions: BTreeMap<u32, Time> = BTreeMap::new();
        for op in &run.outcome.operations {
            let previous_completion =
                last_completions.insert(op.client, op.completed().unwrap_or(Time::NEVER)).unwrap_or(Time::ZERO);
            total_think_time += op.invoked().unwrap().since(previous_completion) as f64 / SECOND as f64;
        }
        let active_clients = (total_response_time + total_think_time) / seconds as f64;
        let active_share = active_clients / f64::from(clients);
        assert!(active_share <= 1.0 && active_share > effort(0.95, 0.999), "{active_share} of {clients} clients are active");
        // The mean think time must match its distribution.
        let mean_think_time = total_think_time / run.outcome.operations.len() as f64;
        let deviation = think_ms as f64 / 1e3 / libm::sqrt(completed_count);
        assert!((mean_think_time - think_ms as f64 / 1e3).abs() < 4.9 * deviation, "{mean_think_time}");
    }
}

#[test]
fn closed_loops_end_after_the_configured_operations() {
    let setup = cluster_setup(2, 10, vec![Population { operations: Some(3), ..closed_loop(0, 2, 2, constant_ms(20)) }]);
    let outcome = run_default(&setup).outcome;
    // Each client thinks for 20 ms and waits 10 ms for the response.
    assert_eq!(times_ms(&outcome.operations), [20, 20, 50, 50, 80, 80].map(|start_ms| (start_ms, Some(start_ms + 10))));
    assert_eq!((outcome.stopped, outcome.ended), (StopReason::Quiet, Time(90 * MILLISECOND)));
    let until_converged = run_default(&Setup { until: StopCondition::Converged, ..setup }).outcome;
    assert_eq!(until_converged.digest, outcome.digest);
}

/// Clients that issue reads, updates, compare-and-set operations and transactions.
fn mixed_population(number: u32, clients: u32) -> Population {
    let mix = OperationMix { reads: 5, updates: 3, cas: 1, transactions: 1, transaction_length: (2, 4), ..OperationMix::EMPTY };
    let keys = KeyDistribution::Zipf(Zipf::new(50, 0.99));
    Population { mix, keys, ..closed_loop(number, clients, 2, Distribution::Exponential { mean_ns: 10 * MILLISECOND }) }
}

/// Like [`operations_by_client`], but clears the expected values of compare-and-set operations, which depend on timing.
fn requests_by_client(run: &Run<Store>, first_client: u32, clients: u32) -> Vec<Vec<ClientOperation>> {
    let mut operations = operations_by_client(run, first_client, clients);
    for operation in operations.iter_mut().flatten() {
        if let ClientOperation::CompareAndSet { expected, .. } = operation {
            *expected = None;
        }
    }
    operations
}

/// Asserts that each client sends the same operations in both runs, up to the length of the shorter list.
fn assert_common_prefixes_equal(first_run: &[Vec<ClientOperation>], second_run: &[Vec<ClientOperation>]) {
    for (first, second) in first_run.iter().zip(second_run) {
        let common_length = first.len().min(second.len());
        assert!(common_length > 50);
        assert_eq!(first[..common_length], second[..common_length]);
    }
}

#[test]
fn operations_of_a_client_are_independent_of_others_and_of_timing() {
    let both_populations = run_default(&cluster_setup(2, 5, vec![mixed_population(3, 4), mixed_population(8, 5)]));
    let second_operations = requests_by_client(&both_populations, 4, 5);
    let second_alone = run_default(&cluster_setup(2, 5, vec![mixed_population(8, 5)]));
    assert_eq!(requests_by_client(&second_alone, 0, 5), second_operations, "removing the other population changes nothing");
    let fewer_clients = run_default(&cluster_setup(2, 5, vec![mixed_population(3, 4), mixed_population(8, 3)]));
    assert_common_prefixes_equal(&requests_by_client(&fewer_clients, 4, 3), &second_operations);
    let mut slow_setup = cluster_setup(2, 5, vec![mixed_population(3, 4), mixed_population(8, 5)]);
    slow_setup.network.client_latency = Some(constant_ms(20).into());
    assert_common_prefixes_equal(&requests_by_client(&run_default(&slow_setup), 4, 5), &second_operations);
    let first_operations = requests_by_client(&both_populations, 0, 4);
    let mut pairs = first_operations.iter().zip(&second_operations);
    assert!(pairs.all(|(first, second)| first[..20] != second[..20]), "populations have separate random draws");
    assert!(first_operations[0][..20] != first_operations[1][..20], "clients have separate random draws");
}

#[test]
fn network_effects_on_a_population_are_independent_of_others() {
    let run_with_loss = |populations| {
        let mut setup = cluster_setup(2, 5, populations);
        setup.network.links[0].loss = probability(0.2);
        run_default(&setup)
    };
    let with_timeout = |number, clients| Population { timeout: Some(50 * MILLISECOND), ..mixed_population(number, clients) };
    // The client, start and end of each operation of the clients numbered `first_client` and above.
    let operation_times = |run: &Run<Store>, first_client: u32| -> Vec<_> {
        let operations = run.outcome.operations.iter().filter(|op| op.client >= first_client);
        operations.map(|op| (op.client - first_client, op.invoked(), op.completed())).collect()
    };
    let both_populations = run_with_loss(vec![with_timeout(3, 4), with_timeout(8, 5)]);
    assert_eq!(operation_times(&both_populations, 4), operation_times(&run_with_loss(vec![with_timeout(8, 5)]), 0));
    assert!(count_with_status(&both_populations.outcome, OperationStatus::Unknown) > 100);
}

#[test]
fn operations_and_keys_have_the_configured_frequencies() {
    let run = run_default(&cluster_setup(2, effort(3, 100), vec![mixed_population(0, 20)]));
    let operations: Vec<ClientOperation> = operations_by_client(&run, 0, 20).into_iter().flatten().collect();
    let count_if = |matches: fn(&ClientOperation) -> bool| operations.iter().filter(|op| matches(op)).count() as f64;
    let assert_share = |actual: f64, total: f64, share: f64| {
        let deviation = libm::sqrt(total * share * (1.0 - share));
        assert!((actual - total * share).abs() < 4.9 * deviation, "{actual} of {total}, not {share}");
    };
    let operation_count = operations.len() as f64;
    assert_share(count_if(|op| matches!(op, ClientOperation::Read { .. })), operation_count, 0.5);
    assert_share(count_if(|op| matches!(op, ClientOperation::Update { amount: 1, .. })), operation_count, 0.3);
    assert_share(count_if(|op| matches!(op, ClientOperation::CompareAndSet { .. })), operation_count, 0.1);
    let transactions: Vec<&Vec<ClientOperation>> = operations
        .iter()
        .filter_map(|op| if let ClientOperation::Transaction(parts) = op { Some(parts) } else { None })
        .collect();
    assert_share(transactions.len() as f64, operation_count, 0.1);
    for length in 2..=4 {
        let with_length = transactions.iter().filter(|parts| parts.len() == length).count();
        assert_share(with_length as f64, transactions.len() as f64, 1.0 / 3.0);
    }
    let parts: Vec<&ClientOperation> = transactions.into_iter().flatten().collect();
    let reads = parts.iter().filter(|part| matches!(part, ClientOperation::Read { .. })).count();
    assert_share(reads as f64, parts.len() as f64, 5.0 / 8.0);
    let reads_of_first_key = operations.iter().filter(|op| matches!(op, ClientOperation::Read { key: 0 })).count() as f64;
    let zipf_normalizer: f64 = (1..=50).map(|key| libm::pow(f64::from(key), -0.99)).sum();
    assert_share(reads_of_first_key, count_if(|op| matches!(op, ClientOperation::Read { .. })), 1.0 / zipf_normalizer);
}

#[test]
fn compare_and_set_expects_the_value_last_seen() {
    let mix = OperationMix { cas: 1, ..OperationMix::EMPTY };
    let single_client = Population { mix, operations: Some(20), ..closed_loop(0, 1, 1, constant_ms(1)) };
    let uncontended_run = run_default(&cluster_setup(1, 5, vec![single_client.clone()]));
    let failed_count = uncontended_run.history().filter(|entry| entry.answer.unwrap().1 == 1).count();
    let writes = uncontended_run.replicas[0].as_ref().unwrap().writes;
    assert_eq!((failed_count, writes), (0, 20), "a single client always knows the current value");
    let other_client = Population { number: 1, ..single_client.clone() };
    let contended_run = run_default(&cluster_setup(1, 5, vec![single_client, other_client]));
    // Both clients send operations at the same times. In each pair, the first succeeds, and the second one learns the new value.
    let writes = contended_run.replicas[0].as_ref().unwrap().writes;
    assert!((20..40).contains(&writes), "{writes}");
}

#[test]
fn clients_choose_replicas_as_configured() {
    let operations_with = |replica_choice, options: &Config| {
        let population = Population { replica_choice, operations: Some(60), ..closed_loop(0, 1, 1, constant_ms(1)) };
        let setup = cluster_setup(5, 10, vec![Population { homes: single_node(3), ..population }]);
        run_checked(&setup, options).outcome.operations
    };
    let chosen_replicas = |replica_choice, options: &Config| -> Vec<u32> {
        operations_with(replica_choice, options).iter().map(|op| op.to.0).collect()
    };
    let options = Config::default();
    assert_eq!(chosen_replicas(ReplicaChoice::Home, &options), [3; 60]);
    assert_eq!(chosen_replicas(ReplicaChoice::RoundRobin, &options), (0..60).map(|number| (3 + number) % 5).collect::<Vec<_>>());
    let random_replicas = chosen_replicas(ReplicaChoice::Random, &options);
    assert!((0..5).all(|node| random_replicas.iter().filter(|to| **to == node).count() > 2), "{random_replicas:?}");
    assert_eq!(chosen_replicas(ReplicaChoice::Sticky, &options), [3; 60]);
    let redirecting = Config { redirects: vec![(3, 1)], ..Config::default() };
    assert_eq!(chosen_replicas(ReplicaChoice::Sticky, &redirecting), [1; 60]);
    let redirects = |replica_choice| operations_with(replica_choice, &redirecting).into_iter().map(|op| op.redirects);
    assert!(redirects(ReplicaChoice::Sticky).eq([1].into_iter().chain([0; 59])), "sticky clients remember the redirect");
    assert!(redirects(ReplicaChoice::Home).eq([1; 60]), "clients that always start at home are redirected each time");
}

#[test]
fn clients_alternate_acquire_and_release_and_repeat_unanswered_acquires() {
    let mix = OperationMix { locks: 1, ..OperationMix::EMPTY };
    let keys = KeyDistribution::Uniform { keys: 1_000 };
    let population =
        Population { mix, keys, operations: Some(20), timeout: Some(30 * MILLISECOND), ..closed_loop(0, 2, 1, constant_ms(1)) };
    let answered_run = run_default(&cluster_setup(1, 5, vec![population.clone()]));
    for (client, operations) in (0..).zip(operations_by_client(&answered_run, 0, 2)) {
        use ClientOperation::{Acquire, Release};
        let mut keys = BTreeSet::new();
        for pair in operations.chunks(2) {
            let [Acquire { key, owner }, Release { key: released_key, owner: releaser, token }] = pair else {
                panic!("{pair:?}")
            };
            assert!((key, *owner, *releaser) == (released_key, client, client) && *token > 0, "{pair:?}");
            keys.insert(*key);
        }
        assert!(keys.len() > 1, "{keys:?}");
    }
    let unanswered_run = run_checked(&cluster_setup(1, 5, vec![population]), &Config { silent: vec![0], ..Config::default() });
    for operations in operations_by_client(&unanswered_run, 0, 2) {
        assert!(matches!(operations[0], ClientOperation::Acquire { .. }) && operations == vec![operations[0].clone(); 20]);
    }
}

#[test]
fn a_pool_keeps_its_rate_until_all_clients_are_busy() {
    let run = |timeout_ms: u64| {
        let population =
            Population { until: Time(SECOND), timeout: Some(timeout_ms * MILLISECOND), ..open_loop(3, constant_ms(10)) };
        let mut setup = cluster_setup(2, 1, vec![population]);
        setup.populations[0].is_one_at_a_time = true;
        // The replicas never respond, so each operation lasts until its timeout.
        let operations = run_checked(&setup, &Config { silent: vec![0, 1], ..Config::default() }).outcome.operations;
        for client in 0..3 {
            let starts: Vec<Time> = operations.iter().filter(|op| op.client == client).filter_map(|op| op.invoked()).collect();
            assert!(starts.len() > 5 && starts.windows(2).all(|pair| pair[1].since(pair[0]) >= timeout_ms * MILLISECOND));
        }
        operations.len()
    };
    assert_eq!((run(15), run(100)), (99, 30));
}
