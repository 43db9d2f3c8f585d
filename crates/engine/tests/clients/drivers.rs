//! Tests of clients under exhaustive exploration, of duplicate updates, and of the memory used per operation.

use super::store::*;
use crate::support::{constant_ms, crash, fault_at, simulate, single_node};
use quorate_effort::effort;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::explore;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::{PlannedOperation, Population, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_engine::workload::RetryPolicy;
use quorate_engine::*;

/// Counts the updates that it accepts, and loses the count in a crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Counter {
    accepted: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct AcceptedCount(u32);

impl Fact for AcceptedCount {}

/// Fails if a replica accepts more updates than the options allow.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct UpdateLimit;

impl Monitor<Counter> for UpdateLimit {
    const PROPERTIES: &'static [&'static str] = &["at-most"];

    fn fact(&mut self, limit: &u32, _: NodeId, AcceptedCount(count): &AcceptedCount) -> Result<(), PropertyViolation> {
        let violation = || PropertyViolation { property: "at-most", evidence: format!("{count}") };
        if count > limit { Err(violation()) } else { Ok(()) }
    }
}

impl Actor for Counter {
    /// The limit that [`UpdateLimit`] enforces.
    type Options = u32;
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = ();
    type Fact = AcceptedCount;
    type Request = u64;
    type Response = ();
    type Monitor = UpdateLimit;

    fn new(_: NodeId, _: u32, _: &u32) -> Counter {
        Counter { accepted: 0 }
    }

    fn recover(&mut self, ctx: &mut Context<'_, Counter>, _: &[()]) {
        ctx.report_digest(0);
    }

    fn message(&mut self, _: &mut Context<'_, Counter>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, _: &mut Context<'_, Counter>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Counter>, operation: OpId, _: u64) {
        self.accepted += 1;
        ctx.fact(AcceptedCount(self.accepted));
        ctx.report_accepted(operation, UpdateId { origin: ctx.node(), number: self.accepted });
        ctx.reply(operation, ());
    }
}

/// Each request carries the number of its operation.
fn workload() -> setup::Workload<u64> {
    setup::Workload { planned: Vec::new(), make: std::rc::Rc::new(|number, _| number) }
}

/// Two attempts at different replicas, 1 ms apart.
const TWO_ATTEMPTS: RetryPolicy =
    RetryPolicy { attempts: 2, backoff: constant_backoff(1), use_next_replica: true, ..RETRY_POLICY };

#[test]
fn exploration_finds_the_effects_of_retries() {
    let setup_with = |operations, retries| {
        let population = Population { operations: Some(operations), retries, ..closed_loop(0, 1, 1, constant_ms(1)) };
        cluster_setup(1, 1, vec![population])
    };
    let bounds = SearchBounds { depth: 20, states: 100_000, losses: 0, duplications: 0, crashes: 0 };
    let search = |setup: &Setup, limit| explore::<Counter>(setup, &limit, workload(), &bounds);
    let without_retries = search(&setup_with(3, None), 3);
    // There are 10 states: the initial state, and three per operation (sent, accepted, completed).
    assert_eq!((without_retries.complete, without_retries.violation.is_none(), without_retries.states), (true, true, 10));
    let (violation, path) = search(&setup_with(3, None), 2).violation.expect("three operations exceed the limit of two");
    assert_eq!((violation.broken.property, path.len()), ("at-most", 8));
    let with_retries = setup_with(1, Some(TWO_ATTEMPTS));
    let (violation, path) = search(&with_retries, 1).violation.expect("the retry is accepted as a second update");
    // The five steps: the operation starts, the attempt times out, the client retries, and two requests arrive.
    assert_eq!(path.len(), 5);
    assert_eq!(explore::follow::<Counter>(&with_retries, &1, workload(), &path), Some(violation));
    let within_limit = search(&with_retries, 2);
    assert!(within_limit.complete && within_limit.violation.is_none());
    assert!(explore::<Counter>(&setup_with(1, None), &1, workload(), &bounds).violation.is_none());
}

#[test]
fn duplicate_update_numbers_are_violations() {
    let mut setup = Setup { clients: 1, ..Setup::plain(1, 2, time::SECOND, constant_ms(1)) };
    let update_at =
        |at_ms: u64, to| PlannedOperation { at: Time(at_ms * MILLISECOND), client: 0, to: NodeId(to), request: 0, timeout: None };
    setup.faults = vec![fault_at(20, crash(single_node(0))), fault_at(30, fault::Fault::Restart(single_node(0)))];
    let run = simulate::<Counter>(&setup, &9, vec![update_at(10, 0), update_at(40, 0), update_at(50, 1)]).unwrap();
    let [violation] = &run.outcome.violations[..] else { panic!("{:?}", run.outcome.violations) };
    assert_eq!((violation.broken.property, violation.at, violation.node), (UNIQUE_UPDATES, Time(40 * MILLISECOND), NodeId(0)));
    assert_eq!(violation.broken.evidence, "n0 assigned update n0#1 to operation 1, but it already belongs to operation 0");
    assert_eq!(run.outcome.convergence.updates.len(), 2, "the duplicate is ignored");
}

#[test]
fn retries_can_cause_several_updates() {
    // Responses take 10 ms, but the clients retry after 8 ms.
    let retries = RetryPolicy { attempt_timeout: 8 * MILLISECOND, ..TWO_ATTEMPTS };
    let population = Population { operations: Some(5), retries: Some(retries), ..closed_loop(0, 2, 2, constant_ms(1)) };
    let run = simulate::<Counter>(&cluster_setup(2, 1, vec![population]), &1_000, workload()).unwrap();
    assert_eq!((run.outcome.operations.len(), run.outcome.convergence.updates.len()), (10, 20));
    assert_eq!(run.outcome.convergence.unacknowledged, 10, "only the update of the first response to an operation counts");
}

#[test]
fn an_operation_record_takes_40_bytes() {
    // 8 of the 40 bytes order simultaneous events, which the strict history checkers need.
    assert_eq!(size_of::<outcome::OperationOutcome>(), 40);
    let setup = cluster_setup(3, 10, vec![closed_loop(0, effort(5, 100), 3, constant_ms(1))]);
    let outcome = simulate::<Counter>(&setup, &u32::MAX, workload()).unwrap().outcome;
    // Each of the clients completes one operation per 11 ms. The last responses arrive 1 ms before the end.
    assert_eq!(outcome.operations.len(), effort(5, 100) * 9_999 / 11);
    assert!(outcome.operations.iter().all(|operation| operation.status == OperationStatus::Ok));
}
