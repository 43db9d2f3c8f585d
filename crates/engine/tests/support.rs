//! Helpers that the engine's test suites share.

use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::outcome::RunError;
use quorate_engine::random::Probability;
use quorate_engine::setup::{Setup, Workload};
use quorate_engine::simulate::Run;
use quorate_engine::time::MILLISECOND;
use quorate_engine::{Actor, IS_OPTIMISED, NodeId, NodeSet, Time, erased};

pub(crate) fn constant_ms(ms: u64) -> Distribution {
    Distribution::Constant { ns: ms * MILLISECOND }
}

pub(crate) fn probability(value: f64) -> Probability {
    Probability::from_f64(value).unwrap()
}

pub(crate) fn single_node(node: u32) -> NodeSet {
    NodeSet::one(NodeId(node))
}

pub(crate) fn fault_at(at_ms: u64, fault: Fault) -> ScheduledFault {
    ScheduledFault::new(Time(at_ms * MILLISECOND), fault)
}

/// A crash in which the nodes lose all records that are not durable.
pub(crate) fn crash(nodes: NodeSet) -> Fault {
    Fault::Crash(nodes, UnsyncedTail::Lost)
}

/// Like `Protocol::of`, only an optimised build compiles an engine for each actor. `world.rs` and `actions.rs` always have their own.
pub(crate) fn simulate<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
) -> Result<Run<A>, RunError> {
    let simulate = const { if IS_OPTIMISED { quorate_engine::simulate::simulate::<A> } else { erased::simulate::<A> } };
    simulate(setup, options, workload.into())
}

/// Simulates a run, and asserts that a replay gives the same run.
pub(crate) fn simulate_and_replay<A: Actor>(setup: &Setup, options: &A::Options, workload: Workload<A::Request>) -> Run<A> {
    let (_, difference) = erased::replay::<A>(setup, options, workload.clone()).unwrap();
    assert_eq!(difference, None, "under {:?}", setup.faults);
    simulate::<A>(setup, options, workload).unwrap()
}

/// The number of messages between replicas that were dropped for this cause.
pub(crate) fn count_dropped<A: Actor>(run: &Run<A>, cause: DropCause) -> u64 {
    run.outcome.ledger.between_replicas().dropped[cause as usize]
}
