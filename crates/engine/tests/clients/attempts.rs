//! Tests of client retries, timeouts, redirects and retry budgets. A client's home is the replica that it contacts first.

use super::store::*;
use crate::support::{constant_ms, crash, fault_at, probability, single_node};
use quorate_effort::effort;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::link::DropCause;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::{Population, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::time::MILLISECOND;
use quorate_engine::workload::{Backoff, LoadModel, OperationMix, RetryPolicy};
use quorate_engine::{NodeSet, Time};

const ONLY_WRITES: OperationMix = OperationMix { updates: 1, ..OperationMix::EMPTY };

/// One client that sends a single write, at 1 ms.
fn single_write(retries: Option<RetryPolicy>) -> Population {
    Population { operations: Some(1), mix: ONLY_WRITES, retries, ..closed_loop(0, 1, 1, constant_ms(1)) }
}

/// Open-loop clients whose home is replica 0. Together they start one operation every `interval_ms`.
fn open_loop(clients: u32, interval_ms: u64, retries: RetryPolicy) -> Population {
    let load_model = LoadModel::Open { interval: constant_ms(interval_ms).into() };
    Population { retries: Some(retries), ..Population::plain(0, clients, NodeSet::range(0, 1), load_model) }
}

fn with_silent_replicas(nodes: &[u32]) -> Config {
    Config { silent: nodes.to_vec(), ..Config::default() }
}

fn count_retries(run: &Run<Store>) -> u64 {
    run.outcome.operations.iter().map(|operation| u64::from(operation.retries())).sum()
}

/// The arrival times of all requests in ms, determined by running the scenario up to each millisecond.
fn request_arrivals_ms(setup: &Setup, options: &Config) -> Vec<u64> {
    let mut arrivals_ms = Vec::new();
    for ms in 0..setup.duration / MILLISECOND {
        let run = run_checked(&Setup { duration: ms * MILLISECOND + 1, ..setup.clone() }, options);
        arrivals_ms.resize(message_counts(&run, "request").delivered as usize, ms);
    }
    arrivals_ms
}

#[test]
fn retries_happen_at_the_configured_times() {
    let silent_replica = with_silent_replicas(&[0]);
    let mut setup = cluster_setup(1, 1, vec![single_write(Some(RETRY_POLICY))]);
    setup.duration = 400 * MILLISECOND;
    // A request takes 5 ms and times out after 30 ms. The backoffs between attempts are 10, 20, 35 and 35 ms.
    assert_eq!(request_arrivals_ms(&setup, &silent_replica), [6, 46, 96, 161, 226]);
    let run = run_checked(&setup, &silent_replica);
    let op = &run.outcome.operations[0];
    assert_eq!((op.status, op.attempts, op.retries(), op.completed()), (OperationStatus::Unknown, 5, 4, None));
    assert_eq!(run.outcome.ended, Time(251 * MILLISECOND), "the client gives up after the fifth attempt");
    // The operation's timeout also ends a pending attempt or backoff. The second attempt would start after 40 ms, but a timeout
    // at the same instant takes precedence.
    for (timeout_ms, attempts) in [(39, 1), (40, 1), (100, 3)] {
        let population = Population { timeout: Some(timeout_ms * MILLISECOND), ..single_write(Some(RETRY_POLICY)) };
        let outcome = run_checked(&cluster_setup(1, 1, vec![population]), &silent_replica).outcome;
        assert_eq!((outcome.operations[0].status, outcome.operations[0].attempts), (OperationStatus::Unknown, attempts));
    }
}

#[test]
fn jitter_gives_uniform_waits() {
    let backoff = Backoff { jitter: true, ..constant_backoff(40) };
    let retries = RetryPolicy { attempts: 2, backoff, use_next_replica: true, ..RETRY_POLICY };
    let run = run_checked(&cluster_setup(2, effort(2, 20), vec![open_loop(10, 1, retries)]), &with_silent_replicas(&[0]));
    // The first attempt fails after 30 ms, the jittered backoff is up to 40 ms, and the second attempt takes 10 ms.
    let durations = run.outcome.operations.iter().filter_map(|op| Some(op.completed()?.since(op.invoked()?)));
    let mut waits: Vec<f64> = durations.map(|nanos| nanos as f64 / (40 * MILLISECOND) as f64 - 1.0).collect();
    waits.sort_by(f64::total_cmp);
    assert!(waits[0] >= 0.0 && waits[waits.len() - 1] <= 1.0);
    let sample_count = waits.len() as f64;
    assert!(sample_count > effort(1_900.0, 19_000.0));
    // Kolmogorov-Smirnov test against the uniform distribution. The critical value at significance level 1e-6 is 2.69 / sqrt(n).
    let ks_statistic =
        waits.iter().enumerate().map(|(index, wait)| (wait - index as f64 / sample_count).abs()).fold(0.0, f64::max);
    assert!(ks_statistic < 2.69 / libm::sqrt(sample_count), "{ks_statistic}");
}

#[test]
fn retries_can_use_another_replica_and_the_first_response_counts() {
    let retries = RetryPolicy { use_next_replica: true, ..RETRY_POLICY };
    let run = run_checked(&cluster_setup(3, 1, vec![single_write(Some(retries))]), &with_silent_replicas(&[0]));
    let op = &run.outcome.operations[0];
    assert_eq!((op.status, op.to.0, op.attempts, op.delays), (OperationStatus::Ok, 1, 2, 2));
    assert_eq!(times_ms(&run.outcome.operations), [(1, Some(51))]);
    // Both replicas respond slowly. The first response completes the operation, and the second is ignored.
    let short_timeout = RetryPolicy { attempt_timeout: 25 * MILLISECOND, attempts: 2, ..retries };
    let mut slow_setup = cluster_setup(2, 1, vec![single_write(Some(short_timeout))]);
    slow_setup.network.client_latency = Some(constant_ms(20).into());
    let run = run_default(&slow_setup);
    assert_eq!(times_ms(&run.outcome.operations), [(1, Some(41))]);
    let responses = message_counts(&run, "response");
    assert_eq!((responses.sent, responses.delivered), (2, 2));
    assert_eq!(run.replicas.iter().map(|store| store.as_ref().unwrap().writes).collect::<Vec<_>>(), [1, 1]);
    let repeated_op = &run.outcome.operations[0];
    assert_eq!((repeated_op.attempts, repeated_op.status), (2, OperationStatus::Ok));
}

#[test]
fn refused_operations_are_only_retried_if_configured() {
    let next_replica = RetryPolicy { use_next_replica: true, ..RETRY_POLICY };
    let retry_refused = RetryPolicy { retry_refused: true, ..next_replica };
    let two_attempts = RetryPolicy { attempts: 2, ..retry_refused };
    // The first two of three replicas refuse. Each attempt takes 10 ms, and the backoffs after them are 10 and 20 ms.
    let refusing = Config { refusing: vec![0, 1], ..Config::default() };
    // The silent replica may have executed the first attempt, so the result is unknown even though the second is refused.
    let silent_then_refusing = Config { silent: vec![0], refusing: vec![1], ..Config::default() };
    // `expected` is (status, number of attempts, completion time in ms).
    for (options, retries, expected) in [
        (&refusing, None, (OperationStatus::Refused, 1, Some(11))),
        (&refusing, Some(next_replica), (OperationStatus::Refused, 1, Some(11))),
        (&refusing, Some(retry_refused), (OperationStatus::Ok, 3, Some(61))),
        (&refusing, Some(two_attempts), (OperationStatus::Refused, 2, Some(31))),
        (&silent_then_refusing, Some(two_attempts), (OperationStatus::Unknown, 2, None)),
    ] {
        let operations = run_checked(&cluster_setup(3, 1, vec![single_write(retries)]), options).outcome.operations;
        assert_eq!((operations[0].status, operations[0].attempts, times_ms(&operations)[0].1), expected, "{retries:?}");
    }
}

#[test]
fn redirects_are_followed_up_to_a_limit() {
    // Returns (status, last replica, attempts, redirects, message delays, completion time in ms, requests sent).
    let run_with_redirects = |redirects: Vec<(u32, u32)>, retries| {
        let run = run_checked(&cluster_setup(4, 1, vec![single_write(retries)]), &Config { redirects, ..Config::default() });
        let (op, completed_ms) = (&run.outcome.operations[0], times_ms(&run.outcome.operations)[0].1);
        (op.status, op.to.0, op.attempts, op.redirects, op.delays, completed_ms, message_counts(&run, "request").sent)
    };
    assert_eq!(run_with_redirects(vec![(0, 2), (2, 3)], None), (OperationStatus::Ok, 3, 1, 2, 6, Some(31), 3));
    // In a redirect loop, the client follows eight redirects and gives up at the ninth. The operation has no effect.
    assert_eq!(run_with_redirects(vec![(0, 1), (1, 0)], None), (OperationStatus::Refused, 0, 1, 8, 18, Some(91), 9));
    // The second attempt uses another replica outside the loop.
    let retries = RetryPolicy { attempts: 2, use_next_replica: true, attempt_timeout: 20 * MILLISECOND, ..RETRY_POLICY };
    assert_eq!(run_with_redirects(vec![(0, 3), (3, 0)], Some(retries)), (OperationStatus::Ok, 1, 2, 8, 2, Some(111), 10));
}

#[test]
fn retry_budgets_are_exact() {
    // All 1,000 operations fail. The token bucket starts full with 10 tokens, so the first operation adds none; each of the other
    // 999 adds `budget`.
    for (budget, expected_retries) in [(0.0, 10), (0.25, 10 + 999 / 4), (1.0, 1_000)] {
        let retries =
            RetryPolicy { attempts: 2, attempt_timeout: MILLISECOND, budget: Some(probability(budget)), ..RETRY_POLICY };
        let population = Population { until: Time(100_000 * MILLISECOND + 1), ..open_loop(7, 100, retries) };
        let run = run_checked(&cluster_setup(1, 200, vec![population]), &with_silent_replicas(&[0]));
        assert_eq!((run.outcome.operations.len(), count_retries(&run)), (1_000, expected_retries), "budget {budget}");
        assert_eq!(message_counts(&run, "request").sent, 1_000 + expected_retries);
        assert_eq!(count_with_status(&run.outcome, OperationStatus::Unknown), 1_000);
    }
}

#[test]
fn the_retry_budget_does_not_grow_beyond_its_capacity() {
    // After 1,000 successful operations, all fail. The budget allows ten retries, plus one for every ten further operations.
    let retries = RetryPolicy { attempts: 2, budget: Some(probability(0.1)), ..RETRY_POLICY };
    let mut setup = cluster_setup(1, 150, vec![open_loop(1, 100, retries)]);
    setup.faults = vec![fault_at(100_050, crash(single_node(0)))];
    let run = run_default(&setup);
    // The bucket is still full at the first failed operation.
    let failed_count = 1_499 - 1_000;
    assert_eq!(count_retries(&run), 10 + (failed_count - 1) / 10);
}

#[test]
fn clients_retry_during_a_partition() {
    let retries = RetryPolicy { attempts: 20, ..RETRY_POLICY };
    let mut setup = cluster_setup(2, 1, vec![single_write(Some(retries))]);
    // Clients are numbered after the replicas, so the client is node 2.
    let partition = Partition::Groups(vec![single_node(0), single_node(2)]);
    setup.faults = vec![fault_at(0, Fault::Partition(0, partition)), fault_at(100, Fault::Heal(0))];
    let run = run_default(&setup);
    // The attempts at 1, 41 and 91 ms fail, and the one at 156 ms succeeds.
    assert_eq!((times_ms(&run.outcome.operations), run.outcome.operations[0].attempts), (vec![(1, Some(166))], 4));
    let requests = message_counts(&run, "request");
    assert_eq!((requests.sent, requests.dropped[DropCause::Partition as usize], requests.delivered), (4, 3, 1));
}

#[test]
fn colocated_clients_detect_the_crash_of_their_replica() {
    let retries = RetryPolicy { retry_refused: true, use_next_replica: true, ..RETRY_POLICY };
    let mut setup = cluster_setup(2, 1, vec![single_write(Some(retries))]);
    setup.network.client_latency = None;
    setup.faults = vec![fault_at(0, crash(NodeSet::range(0, 1)))];
    let run = run_default(&setup);
    assert_eq!(times_ms(&run.outcome.operations), [(1, Some(11))], "refused at once, and retried at another replica after 10 ms");
    assert_eq!(run.outcome.operations[0].delays, 0);
}

#[test]
fn deduplication_makes_retries_exactly_once() {
    let retries = RetryPolicy { attempts: 50, ..RETRY_POLICY };
    // Returns the number of executed writes and the number of attempts.
    let run_with_loss = |deduplicates| {
        let clients = closed_loop(0, 10, 1, constant_ms(1));
        let population = Population { operations: Some(100), mix: ONLY_WRITES, retries: Some(retries), ..clients };
        let mut setup = cluster_setup(1, 100, vec![population]);
        setup.network.links[0].loss = probability(0.2);
        let run = run_checked(&setup, &Config { deduplicates, ..Config::default() });
        assert_eq!(count_with_status(&run.outcome, OperationStatus::Ok), 1_000);
        let attempts: u64 = run.outcome.operations.iter().map(|op| u64::from(op.attempts)).sum();
        assert_eq!(attempts, message_counts(&run, "request").sent);
        // An attempt succeeds with probability 0.8 * 0.8 = 0.64, so attempts per operation are geometric. Allow 4.9 standard
        // deviations (significance level 1e-6).
        assert!((attempts as f64 - 1_000.0 / 0.64).abs() < 4.9 * libm::sqrt(1_000.0 * 0.36) / 0.64, "{attempts}");
        (run.replicas[0].as_ref().unwrap().writes, attempts)
    };
    let (writes, _) = run_with_loss(true);
    assert_eq!(writes, 1_000);
    let (writes, attempts) = run_with_loss(false);
    // Without deduplication, every request that arrives takes effect: 0.8 of the attempts.
    let expected = attempts as f64 * 0.8;
    assert!(writes > 1_000 && (f64::from(writes) - expected).abs() < 4.9 * libm::sqrt(attempts as f64 * 0.16), "{writes}");
}
