//! Compares the queues of links and hosts with the closed-form results for M/D/1 and M/M/1 queues. The metric is the mean sojourn
//! time (waiting plus service) after a warm-up.

use super::messenger::*;
use crate::support::single_node;
use quorate_effort::{effort, sample};
use quorate_engine::latency::{Distribution, Sampler};
use quorate_engine::link::DropCause;
use quorate_engine::random::{Purpose, RandomStreams};
use quorate_engine::setup::{Bandwidth, HostGroup, Link, PlannedOperation, Setup, Sites};
use quorate_engine::time::{MICROSECOND, MILLISECOND, SECOND};
use quorate_engine::*;

const SERVICE_NS: u64 = MILLISECOND;
/// With this much padding, an encoded message takes 100 bytes.
const PADDING_BYTES: u16 = 96;
/// A request that a node answers without sending messages, so that only the queue of its host delays the response.
const LOCAL_REQUEST: Command = Command::ReadClocks;
/// The number of independent runs per measurement. Their means are approximately normal.
const RUNS: u64 = 24;

/// The number of initial operations that are not measured, because the queue has not reached its steady state.
fn warm_up_count() -> usize {
    effort(100, 5_000)
}

/// The number of measured operations per run. A high load needs more, because successive waits stay correlated for longer.
fn sample_count(load: f64) -> usize {
    if load > 0.9 { 300_000 } else { effort(2_000, 30_000) }
}

/// Requests at the times of a Poisson process with `load` requests per service time.
fn poisson_requests(seed: u64, load: f64, request: &Command) -> Vec<PlannedOperation<Command>> {
    let interarrival_times = Sampler::new(&Distribution::Exponential { mean_ns: (SERVICE_NS as f64 / load) as u64 });
    let key = RandomStreams::from_seed(seed).stream(Purpose::Workload);
    let mut at = 0;
    let next_request = |index| {
        at += interarrival_times.sample(key.draw(0, index));
        command(at, 0, request.clone())
    };
    (0..(warm_up_count() + sample_count(load)) as u32).map(next_request).collect()
}

/// Returns the mean sojourn time in units of the service time, and the half-width of its confidence interval at significance
/// level 1e-6.
fn measure_sojourn_time(setup: impl Fn() -> Setup, load: f64, request: &Command) -> (f64, f64) {
    let means: Vec<f64> = (0..RUNS)
        .map(|seed| {
            let setup = Setup { seed, duration: 1_000_000 * SECOND, ..setup() };
            let run =
                simulate::simulate::<Messenger>(&setup, &PADDING_BYTES, poisson_requests(1_000 + seed, load, request)).unwrap();
            let samples = &run.outcome.operations[warm_up_count()..];
            let times = samples.iter().map(|operation| operation.completed().unwrap().since(operation.invoked().unwrap()) as f64);
            times.sum::<f64>() / samples.len() as f64 / SERVICE_NS as f64
        })
        .collect();
    let mean = means.iter().sum::<f64>() / RUNS as f64;
    let variance = means.iter().map(|run_mean| (run_mean - mean) * (run_mean - mean)).sum::<f64>() / (RUNS - 1) as f64;
    // 6.6 is the two-sided critical value of Student's t with 23 degrees of freedom at significance level 1e-6.
    (mean, 6.6 * (variance / RUNS as f64).sqrt())
}

/// Compares the measured mean sojourn time with `exact_time`, which is a function of the load.
fn check_sojourn_time(name: &str, setup: impl Fn() -> Setup, request: &Command, exact_time: impl Fn(f64) -> f64) {
    for load in sample(1, [0.5, 0.8, 0.95]) {
        let (mean, half_width) = measure_sojourn_time(&setup, load, request);
        let exact = exact_time(load);
        println!("{name} at {load}: {mean:.4} +-{half_width:.4}, expected {exact:.4}");
        assert!((mean - exact).abs() <= half_width, "{name} at {load}: {mean} +-{half_width}, expected {exact}");
        assert!(half_width < 0.1 * exact, "{name} at {load}: the interval {half_width} is too wide");
    }
}

/// The Pollaczek-Khinchine formula for M/D/1, in units of the service time.
fn m_d_1_time(load: f64) -> f64 {
    1.0 + load / (2.0 * (1.0 - load))
}

/// The mean sojourn time of an M/M/1 queue, in units of the service time.
fn m_m_1_time(load: f64) -> f64 {
    1.0 / (1.0 - load)
}

/// A single node with this distribution of service times.
fn host_setup(service: Distribution) -> Setup {
    let mut setup = cluster_setup(1, 1);
    setup.hosts = vec![HostGroup { service: Some(service.into()), ..HostGroup::plain(NodeSet::range(0, 1)) }];
    setup
}

/// Messages of 100 bytes from node 0 to node 1 at 100 bytes per millisecond. Responses take no time.
fn link_setup() -> Setup {
    let mut setup = cluster_setup(2, 1);
    let no_latency = Link::faultless(Distribution::Constant { ns: 0 });
    let limited = Bandwidth { bytes_per_second: 100_000, queue_bytes: None };
    setup.network.links = vec![no_latency.clone(), Link { bandwidth: Some(limited), ..no_latency }];
    let members = (0..2).map(single_node).collect();
    // `between` holds the link index for each pair of sites, in row-major order. Only the link from 0 to 1 is limited.
    setup.network.sites = Sites { members, between: vec![0, 1, 0, 0] };
    setup
}

#[test]
fn hosts_with_constant_service_times_are_m_d_1_queues() {
    check_sojourn_time("M/D/1 host", || host_setup(Distribution::Constant { ns: SERVICE_NS }), &LOCAL_REQUEST, m_d_1_time);
}

#[test]
fn hosts_with_exponential_service_times_are_m_m_1_queues() {
    let setup = || host_setup(Distribution::Exponential { mean_ns: SERVICE_NS });
    check_sojourn_time("M/M/1 host", setup, &LOCAL_REQUEST, m_m_1_time);
}

#[test]
#[ignore = "slow: a narrow confidence interval needs 50,000 messages"]
fn links_with_limited_bandwidth_are_m_d_1_queues() {
    check_sojourn_time("M/D/1 link", link_setup, &Command::Call(NodeId(1)), m_d_1_time);
}

#[test]
fn egress_bandwidth_serialises_the_copies_of_a_broadcast() {
    let mut setup = cluster_setup(5, 2);
    let egress = Some(Bandwidth { bytes_per_second: 1_000_000, queue_bytes: Some(350) });
    setup.hosts = vec![HostGroup { egress, ..HostGroup::plain(single_node(0)) }];
    let run =
        run_checked(&setup, PADDING_BYTES, vec![command(SECOND, 0, Command::Broadcast), command(SECOND, 1, Command::Broadcast)]);
    let arrivals_from = |from| -> Vec<u64> {
        let facts =
            run.facts.iter().filter(|(_, _, event)| matches!(event, Event::Received { from: sender, .. } if sender.0 == from));
        facts.map(|(at, ..)| (at.0 - SECOND) / MICROSECOND).collect()
    };
    assert_eq!(arrivals_from(0), [10_100, 10_200, 10_300], "100 µs each; the queue has no space for the fourth");
    assert_eq!(arrivals_from(1), [10_000; 4], "node 1 has no bandwidth limit");
    assert_eq!(run.outcome.ledger.between_replicas().dropped[DropCause::Queue as usize], 1);
    assert_eq!(run.outcome.link_waits.longest, 200_000);
}
