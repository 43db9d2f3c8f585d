//! Tests of protocols whose clients combine several responses: either f + 1 matching responses, or two majority rounds with a
//! write-back.

use super::store::{RETRY_POLICY, closed_loop, cluster_setup, constant_backoff, message_counts};
use crate::support::{constant_ms, probability, simulate_and_replay};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::{Population, Setup, Workload};
use quorate_engine::simulate::Run;
use quorate_engine::time::MILLISECOND;
use quorate_engine::workload::{Backoff, ClientOperation, RetryPolicy};
use quorate_engine::*;
use std::rc::Rc;

#[derive(Clone, Copy, Debug)]
enum QuorumRule {
    /// Contacts all replicas, and waits for this many equal responses.
    Matching(usize),
    /// The algorithm of Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems", JACM 42(1), 1995: read
    /// the values of a majority, then write the newest one to a majority.
    TwoRounds,
}

#[derive(Clone, Debug)]
struct Options {
    rule: QuorumRule,
    /// Number of replicas that return wrong values.
    faulty_count: u32,
    /// A replica that responds slowly to writes, as (node, delay in ms).
    slow_replica: Option<(u32, u64)>,
}

/// A write's (timestamp, value). A greater version is newer.
type Version = (u64, u64);

/// A replica of a single register.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Register {
    version: Version,
    /// Responses to send when the timer fires.
    delayed_responses: Vec<(OpId, Version)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Request {
    /// The first request of every operation, which reads the version. `Some` carries the value that a write operation will store.
    Read(Option<u64>),
    /// Store this version, unless the current one is newer.
    Store(Version),
}

impl Wire for Request {
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            Request::Read(value) => value.encode(sink),
            Request::Store(version) => version.encode(sink),
        }
    }
}

impl Actor for Register {
    type Options = Options;
    type Message = NoMessage;
    type Timer = SingleTimer;
    type Record = ();
    type Fact = ();
    type Request = Request;
    type Response = Version;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Options) -> Register {
        Register { version: (0, 0), delayed_responses: Vec::new() }
    }

    fn recover(&mut self, _: &mut Context<'_, Register>, _: &[()]) {}

    fn message(&mut self, _: &mut Context<'_, Register>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, ctx: &mut Context<'_, Register>, _: SingleTimer) {
        self.delayed_responses.drain(..).for_each(|(operation, version)| ctx.reply(operation, version));
    }

    fn request(&mut self, ctx: &mut Context<'_, Register>, operation: OpId, request: Request) {
        let response = match (request, ctx.options().rule) {
            (Request::Read(Some(value)), QuorumRule::Matching(_)) => {
                self.version = (self.version.0 + 1, value);
                self.version
            }
            (Request::Read(_), _) => self.version,
            (Request::Store(version), _) => {
                self.version = self.version.max(version);
                if let Some((_, ms)) = ctx.options().slow_replica.filter(|(slow, _)| *slow == ctx.node().0) {
                    self.delayed_responses.push((operation, version));
                    return ctx.set_timer(SingleTimer, ms * MILLISECOND);
                }
                version
            }
        };
        // Each faulty replica returns a different wrong value.
        let is_faulty = ctx.node().0 < ctx.options().faulty_count;
        ctx.reply(operation, if is_faulty { (response.0, response.1 + 1_000_000 + u64::from(ctx.node().0)) } else { response });
    }

    fn request_targets(_: &Options, nodes: u32, _: &Request, _: NodeId, to: &mut Vec<NodeId>) {
        to.extend((0..nodes).map(NodeId));
    }

    fn on_replies(options: &Options, request: &Request, responses: &[(NodeId, Version)]) -> ClientStep<Register> {
        let latest = responses[responses.len() - 1].1;
        match (options.rule, request) {
            (QuorumRule::Matching(needed), _) => match responses.iter().filter(|(_, response)| *response == latest).count() {
                equal_count if equal_count >= needed => ClientStep::Answer(latest),
                _ => ClientStep::Wait,
            },
            // Three of five replicas are a majority.
            (QuorumRule::TwoRounds, _) if responses.len() < 3 => ClientStep::Wait,
            (QuorumRule::TwoRounds, Request::Read(write)) => {
                let newest = responses.iter().map(|(_, response)| *response).max().expect("a majority has responded");
                ClientStep::Next(Request::Store(match write {
                    Some(value) => (newest.0 + 1, *value),
                    None => newest,
                }))
            }
            (QuorumRule::TwoRounds, Request::Store(version)) => ClientStep::Answer(*version),
        }
    }
}

fn run_register(setup: &Setup, options: Options) -> Run<Register> {
    let read_or_write =
        |value, operation: &ClientOperation| Request::Read(matches!(operation, ClientOperation::Update { .. }).then_some(value));
    simulate_and_replay(setup, &options, Workload { planned: Vec::new(), make: Rc::new(read_or_write) })
}

fn matching(needed: usize, faulty_count: u32) -> Options {
    Options { rule: QuorumRule::Matching(needed), faulty_count, slow_replica: None }
}

#[test]
fn equal_responses_outvote_faulty_replicas() {
    let clients = Population { operations: Some(10), ..closed_loop(0, 1, 1, constant_ms(1)) };
    let setup = cluster_setup(4, 5, vec![clients]);
    let run_with_faulty = |faulty_count| {
        let run = run_register(&setup, matching(2, faulty_count));
        let responses: Vec<Version> = run.history().map(|entry| *entry.answer.expect("two equal responses are enough")).collect();
        assert_eq!((message_counts(&run, "request").sent, message_counts(&run, "response").delivered), (40, 40));
        assert!(run.outcome.operations.iter().all(|operation| operation.delays == 2 && operation.attempts == 1));
        responses
    };
    assert_eq!(run_with_faulty(1), run_with_faulty(0));
    // Faulty replicas return different values, so the two correct ones decide.
    assert_eq!(run_with_faulty(2), run_with_faulty(0));
    let run = run_register(&setup, matching(2, 3));
    assert!(run.outcome.operations.iter().all(|operation| operation.status == OperationStatus::Unknown));
}

#[test]
fn quorum_latency_is_that_of_the_slowest_required_response() {
    let clients = Population { operations: Some(1), ..closed_loop(0, 1, 1, constant_ms(1)) };
    for (needed, ms) in [(1, 0), (2, 30), (3, 70)] {
        let setup = super::distance::three_sites_setup(vec![clients.clone()]);
        let run = run_register(&setup, matching(needed, 0));
        let operation = &run.outcome.operations[0];
        assert_eq!(operation.completed().unwrap().since(operation.invoked().unwrap()), ms * MILLISECOND, "{needed} of three");
    }
}

fn two_rounds_setup() -> Setup {
    let clients = Population { operations: Some(50), ..closed_loop(0, 5, 5, constant_ms(3)) };
    cluster_setup(5, 20, vec![clients])
}

const TWO_ROUNDS: Options = Options { rule: QuorumRule::TwoRounds, faulty_count: 0, slow_replica: None };

/// Checks real-time order: if one operation returned before another was invoked, the later one must not return an older version.
fn assert_atomic(run: &Run<Register>) {
    let completed_operations: Vec<_> =
        run.history().filter_map(|entry| Some((entry.invoked, entry.returned?, *entry.answer?))).collect();
    for (invoked, _, version) in &completed_operations {
        let earlier_versions =
            completed_operations.iter().filter(|(_, returned, _)| returned < invoked).map(|(.., version)| version);
        let newest = earlier_versions.max();
        assert!(newest.is_none_or(|newest| version >= newest), "{version:?} at {invoked} after {newest:?}");
    }
}

#[test]
fn two_round_operations_are_atomic_and_take_four_delays() {
    let run = run_register(&two_rounds_setup(), TWO_ROUNDS);
    assert_eq!(run.outcome.operations.len(), 250);
    assert!(run.outcome.operations.iter().all(|operation| (operation.status, operation.delays) == (OperationStatus::Ok, 4)));
    // The responses of the two slower replicas arrive late but are counted as well.
    assert_eq!((message_counts(&run, "request").delivered, message_counts(&run, "response").delivered), (2_500, 2_500));
    assert_atomic(&run);
}

#[test]
fn lost_rounds_are_retried_and_late_responses_are_ignored() {
    let backoff = Backoff { jitter: true, ..constant_backoff(1) };
    let mut setup = two_rounds_setup();
    setup.populations[0].retries = Some(RetryPolicy { attempts: 60, backoff, ..RETRY_POLICY });
    setup.network.client_latency = Some(latency::Distribution::Uniform { low_ns: MILLISECOND, high_ns: 40 * MILLISECOND }.into());
    setup.network.links[0].loss = probability(0.3);
    setup.duration *= 20;
    let run = run_register(&setup, Options { slow_replica: Some((4, 15)), ..TWO_ROUNDS });
    assert!(run.outcome.operations.iter().all(|operation| operation.status == OperationStatus::Ok));
    let retried_count = run.outcome.operations.iter().filter(|operation| operation.retries() > 0).count();
    assert!(retried_count > 100, "{retried_count}");
    assert_atomic(&run);
}
