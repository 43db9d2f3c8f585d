//! Tests `[[workload.clients]]` (client populations): parsing, unsupported operations, and operation counts in reports.

use crate::common::{assert_round_trips, parse_scenario, parse_valid};
use quorate_engine::exploration::SearchBounds;
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::time::{MILLISECOND, Nanos, SECOND, Time};
use quorate_engine::workload::{Backoff, KeyDistribution, LoadModel, OperationMix, Population, ReplicaChoice, RetryPolicy, Zipf};
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::plan::Plan;

const HEADER: &str = "schema = 1\nname = \"x\"\nduration = \"20s\"\nnodes = 4\n[protocol.local]\n";

/// Parses [`HEADER`] followed by `lines`.
fn parse_plan(lines: &str) -> Plan {
    let plan = parse_valid(format!("{HEADER}{lines}"));
    assert_round_trips(&plan);
    plan
}

/// Parses `lines` as the body of a single `[[workload.clients]]` entry.
fn parse_population(lines: &str) -> Population {
    let mut plan = parse_plan(&format!("[[workload.clients]]\n{lines}\n"));
    assert_eq!(plan.populations.len(), 1);
    plan.populations.remove(0).population
}

fn check_population(lines: &str, expected: &Population) {
    assert_eq!(parse_population(lines), *expected, "{lines}");
}

/// The population that the parser returns when an entry sets only its load model.
fn default_population(load_model: LoadModel) -> Population {
    let mix = OperationMix { transaction_length: (2, 2), ..OperationMix::READS_AND_UPDATES };
    Population { mix, until: Time(20 * SECOND), ..Population::plain(0, 1, NodeSet::range(0, 4), load_model) }
}

fn closed_loop() -> Population {
    default_population(LoadModel::Closed { think_time: Distribution::Constant { ns: SECOND }.into() })
}

#[test]
fn the_load_is_set_by_a_rate_an_interval_or_a_think_time() {
    check_population("think = \"1s\"", &closed_loop());
    let poisson = |mean_ns| default_population(LoadModel::Open { interval: Distribution::Exponential { mean_ns }.into() });
    for (rate, mean_ns) in [
        ("500/s", 2 * MILLISECOND),
        ("0.5/s", 2 * SECOND),
        ("2/min", 30 * SECOND),
        ("3/s", 333_333_333),
        ("2 * 250/s", 2 * MILLISECOND),
        ("1000000000/s", 1),
    ] {
        // Without `operations`, the highest rate would exceed the limit of ten million operations per run.
        check_population(&format!("operations = 9\nrate = \"{rate}\""), &Population { operations: Some(9), ..poisson(mean_ns) });
    }
    let every = Distribution::Uniform { low_ns: 0, high_ns: SECOND };
    check_population("every = { uniform = [\"0s\", \"1s\"] }", &default_population(LoadModel::Open { interval: every.into() }));
}

#[test]
fn every_key_sets_its_population_field() {
    let base = closed_loop();
    for (lines, expected) in [
        ("count = 7", Population { clients: 7, ..base.clone() }),
        ("homes = [1, 3]", Population { homes: NodeSet::from_ranges([(1, 2), (3, 4)]), ..base.clone() }),
        ("at = \"2s\"", Population { from: Time(2 * SECOND), ..base.clone() }),
        ("until = \"3s\"", Population { until: Time(3 * SECOND), ..base.clone() }),
        ("until = \"3h\"", base.clone()),
        ("operations = 5", Population { operations: Some(5), ..base.clone() }),
        ("keys = 9", Population { keys: KeyDistribution::Uniform { keys: 9 }, ..base.clone() }),
        ("keys = { count = 9 }", Population { keys: KeyDistribution::Uniform { keys: 9 }, ..base.clone() }),
        ("keys = { count = 9, zipf = 0.5 }", Population { keys: KeyDistribution::Zipf(Zipf::new(9, 0.5)), ..base.clone() }),
        ("ask = \"any\"", Population { replica_choice: ReplicaChoice::Random, ..base.clone() }),
        ("ask = \"turn\"", Population { replica_choice: ReplicaChoice::RoundRobin, ..base.clone() }),
        ("ask = \"sticky\"", Population { replica_choice: ReplicaChoice::Sticky, ..base.clone() }),
        ("timeout = \"2s\"", Population { timeout: Some(2 * SECOND), ..base.clone() }),
        (
            "mix = { reads = 1, updates = 2, removes = 5, cas = 3, transactions = 4, locks = 7, joins = 8, leaves = 9, transfers = 10, length = [5, 6] }",
            Population {
                mix: OperationMix {
                    reads: 1,
                    updates: 2,
                    removes: 5,
                    cas: 3,
                    transactions: 4,
                    locks: 7,
                    joins: 8,
                    leaves: 9,
                    transfers: 10,
                    transaction_length: (5, 6),
                },
                ..base.clone()
            },
        ),
    ] {
        check_population(&format!("think = \"1s\"\n{lines}"), &expected);
    }
}

#[test]
fn retry_and_backoff_keys_set_the_retry_policy() {
    // `factor` is in thousandths.
    let backoff = |initial_ms: Nanos, factor, max, jitter| Backoff { initial: initial_ms * MILLISECOND, factor, max, jitter };
    for (backoff_line, backoff) in [
        ("", backoff(0, 1_000, 0, false)),
        ("backoff = \"20ms\"", backoff(20, 1_000, 20 * MILLISECOND, false)),
        ("backoff = { first = \"20ms\" }", backoff(20, 2_000, u64::MAX, true)),
        ("backoff = { first = \"20ms\", factor = 1.5, most = \"1s\", jitter = false }", backoff(20, 1_500, SECOND, false)),
    ] {
        let retries = RetryPolicy {
            attempts: 3,
            attempt_timeout: SECOND,
            backoff,
            use_next_replica: false,
            retry_refused: true,
            budget: None,
        };
        let lines = "think = \"1s\"\nretries.attempts = 3\nretries.patience = \"1s\"\n";
        let lines = if backoff_line.is_empty() { lines.to_string() } else { format!("{lines}retries.{backoff_line}\n") };
        check_population(&lines, &Population { retries: Some(retries), ..closed_loop() });
        let all_options =
            RetryPolicy { use_next_replica: true, retry_refused: false, budget: Probability::from_f64(0.25).ok(), ..retries };
        let lines = format!("{lines}retries.elsewhere = true\nretries.refusals = false\nretries.budget = 0.25\n");
        check_population(&lines, &Population { retries: Some(all_options), ..closed_loop() });
    }
}

#[test]
fn the_id_of_a_named_population_is_independent_of_other_entries() {
    let numbers =
        |lines: &str| -> Vec<u32> { parse_plan(lines).populations.iter().map(|entry| entry.population.number).collect() };
    let entry = |name: &str| format!("[[workload.clients]]\n{name}\nthink = \"1s\"\n");
    let numbers_of_both = numbers(&(entry("") + &entry("name = \"readers\"")));
    assert_eq!(numbers_of_both[0], 0);
    assert_eq!(numbers(&entry("name = \"readers\"")), numbers_of_both[1..]);
    assert!(numbers_of_both[1] >= 1 << 31, "the number of a named population must not collide with the index of an unnamed one");
}

#[test]
fn too_many_operations_are_rejected_in_advance() {
    let is_accepted = |lines: &str| parse_scenario(format!("{HEADER}{lines}"), &[]).is_ok();
    let clients = |count: u32, lines: &str| {
        format!("[network]\nclient-latency = \"1ms\"\n[[workload.clients]]\ncount = {count}\n{lines}\n")
    };
    // With no think time and a 2 ms round trip, each client completes 10,000 operations in 20 s. The limit is ten million.
    assert!(is_accepted(&clients(990, "think = \"0s\"")));
    assert!(!is_accepted(&clients(1_001, "think = \"0s\"")));
    assert!(is_accepted(&clients(1_001, "think = \"0s\"\noperations = 9000")));
    assert!(is_accepted(&clients(1, "rate = \"490000/s\"")));
    assert!(!is_accepted(&clients(1, "rate = \"500000/s\"")));
    assert!(is_accepted(&clients(1, "rate = \"500000/s\"\nuntil = \"19s\"")));
}

#[test]
fn clients_that_use_locks_must_wait_for_responses() {
    let lines = "[[workload.clients]]\nrate = \"1/s\"\nmix.locks = 1\n";
    let errors = parse_scenario(format!("{HEADER}{lines}"), &[]).unwrap_err();
    assert!(errors.contains("write think"), "{errors}");
}

#[test]
fn unsupported_operations_are_rejected_before_the_run() {
    for (protocol, mix, expected) in [
        ("gossip", "cas = 1", "compare-and-set"),
        ("local", "transactions = 1", "a transaction"),
        ("gossip", "reads = 9, transactions = 1", "a transaction"),
        ("register", "locks = 1", "a lock"),
    ] {
        let lines = format!("[[workload.clients]]\nthink = \"1s\"\n[[workload.clients]]\nthink = \"1s\"\nmix = {{ {mix} }}\n");
        let plan = parse_valid(HEADER.replace("local", protocol) + &lines);
        let failure = run_seed(&plan, 1, Verify::IfExpected).map(|_| ()).unwrap_err();
        let message = failure.to_string();
        assert!(message.contains("workload.clients[1]") && message.contains(expected), "{message}");
    }
}

#[test]
fn reports_count_operations_by_outcome_and_attempts() {
    let plan = parse_plan(
        "[network]\nclient-latency = \"5ms\"\nloss = 0.2\n[[workload.clients]]\ncount = 10\nrate = \"50/s\"\nkeys = 10\n\
         retries = { attempts = 4, patience = \"50ms\" }\n",
    );
    let report = run_seed(&plan, 7, Verify::Always).unwrap();
    let json = report.to_json();
    let operation_count = |name: &str| json["operations"][name].as_u64().unwrap();
    let metric = |name: &str| json["metrics"][name].as_f64().unwrap();
    assert!(operation_count("ok") > 700 && operation_count("unknown") > 0 && operation_count("refused") == 0);
    assert_eq!(operation_count("total"), operation_count("ok") + operation_count("unknown"));
    assert_eq!(metric("ops.ok"), operation_count("ok") as f64);
    assert_eq!(metric("ops.unknown"), operation_count("unknown") as f64);
    assert_eq!(metric("ops.retries"), (operation_count("attempts") - operation_count("total")) as f64);
    assert_eq!(metric("ops.throughput"), operation_count("ok") as f64 / report.outcome.ended.seconds());
    let text = report.to_text(quorate_run::report::text::Style::Plain, "replay");
    let line = format!("{} of them retries; 0 redirects followed", metric("ops.retries"));
    assert!(text.contains(&line), "{line}\n{text}");
}

#[test]
fn replay_and_exploration_support_populations() {
    let plan = parse_plan(
        "[network]\nclient-latency = \"5ms\"\n[[workload.clients]]\ncount = 3\nthink = \"1s\"\noperations = 2\nask = \"any\"\n\
         retries = { attempts = 2, patience = \"8ms\", elsewhere = true }\n",
    );
    let setup = plan.setup(3);
    let replayed = (plan.protocol.replay)(&plan.job(&setup, &plan.options)).unwrap();
    assert!(replayed.steps > 6 * 3 && replayed.difference.is_none(), "{replayed:?}");
    let bounds = SearchBounds { depth: 6, states: 100_000, losses: 0, duplications: 0, crashes: 0 };
    let explored = (plan.protocol.explore)(&plan.job(&setup, &plan.options), &bounds).unwrap();
    assert!(explored.complete && explored.states > 100 && explored.violation.is_none(), "{explored:?}");
}
