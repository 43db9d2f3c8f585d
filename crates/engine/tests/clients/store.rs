//! A test protocol without replication. Each replica has its own registers, and responds, refuses, redirects or stays silent as
//! configured.

use crate::support::{constant_ms, simulate_and_replay};
use quorate_engine::latency::Distribution;
use quorate_engine::ledger::MessageCounts;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::{Population, Setup, Workload};
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::workload::{Backoff, ClientOperation, LoadModel, RetryPolicy};
use quorate_engine::*;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(crate) struct Config {
    /// Whether replicas execute repeated requests of an operation only once.
    pub(crate) deduplicates: bool,
    /// Replicas that never respond.
    pub(crate) silent: Vec<u32>,
    /// Replicas that refuse every operation.
    pub(crate) refusing: Vec<u32>,
    /// Each pair `(from, to)` makes replica `from` redirect clients to replica `to`.
    pub(crate) redirects: Vec<(u32, u32)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Store {
    registers: BTreeMap<u32, u64>,
    /// Operations that were executed, to recognize repeated requests.
    executed_operations: BTreeSet<OpId>,
    pub(crate) writes: u32,
}

/// A requested operation with its unique number, from which the written value is derived.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Request {
    pub(crate) number: u64,
    pub(crate) operation: ClientOperation,
}

impl Wire for Request {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u64(self.number);
        sink.bytes(format!("{:?}", self.operation).as_bytes());
    }
}

impl Actor for Store {
    type Options = Config;
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = ();
    type Fact = ();
    type Request = Request;
    /// The register's value after the operation, and a flag that is 1 if a compare-and-set failed.
    type Response = (u64, u64);
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Config) -> Store {
        Store { registers: BTreeMap::new(), executed_operations: BTreeSet::new(), writes: 0 }
    }

    fn recover(&mut self, _: &mut Context<'_, Store>, _: &[()]) {}

    fn message(&mut self, _: &mut Context<'_, Store>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, _: &mut Context<'_, Store>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Store>, operation: OpId, request: Request) {
        let (me, options) = (ctx.node().0, ctx.options());
        if options.silent.contains(&me) {
            return;
        }
        if options.refusing.contains(&me) {
            return ctx.refuse(operation);
        }
        if let Some((_, to)) = options.redirects.iter().find(|(from, _)| *from == me) {
            return ctx.redirect(operation, NodeId(*to));
        }
        let is_repeated = options.deduplicates && !self.executed_operations.insert(operation);
        let (key, is_write, cas_failed) = match request.operation {
            ClientOperation::Read { key } => (key, false, 0),
            ClientOperation::Update { key, .. } => (key, true, 0),
            ClientOperation::CompareAndSet { key, expected } => {
                let is_equal = expected == self.registers.get(&key).copied();
                (key, is_equal, u64::from(!is_equal))
            }
            // Locks are always granted. The token is derived from the number of the operation.
            ClientOperation::Acquire { .. } | ClientOperation::Release { .. } => {
                return ctx.reply(operation, (request.number + 1, 0));
            }
            _ => return ctx.reply(operation, (0, 0)),
        };
        if is_write && !is_repeated {
            self.writes += 1;
            self.registers.insert(key, request.number + 1);
        }
        ctx.reply(operation, (self.registers.get(&key).copied().unwrap_or(0), cas_failed));
    }

    fn observed_value(request: &Request, (value, _): &(u64, u64)) -> Option<(u32, u64)> {
        match request.operation {
            ClientOperation::Read { key } | ClientOperation::Update { key, .. } | ClientOperation::CompareAndSet { key, .. } => {
                Some((key, *value)).filter(|(_, value)| *value > 0)
            }
            ClientOperation::Acquire { key, .. } => Some((key, *value)),
            ClientOperation::Release { key, .. } => Some((key, 0)),
            _ => None,
        }
    }
}

/// Replicas with a latency of 5 ms to their clients and 10 ms to each other.
pub(crate) fn cluster_setup(nodes: u32, seconds: u64, populations: Vec<Population>) -> Setup {
    let mut setup = Setup::plain(1, nodes, seconds * SECOND, constant_ms(10));
    setup.network.client_latency = Some(constant_ms(5).into());
    Setup { populations, ..setup }
}

/// Closed-loop clients, which wait for each response and then for a think time. Their homes are the first `home_count` replicas.
/// `number` identifies the population.
pub(crate) fn closed_loop(number: u32, clients: u32, home_count: u32, think: Distribution) -> Population {
    Population::plain(number, clients, NodeSet::range(0, home_count), LoadModel::Closed { think_time: think.into() })
}

/// Up to five attempts at the same replica. Refused operations are not retried.
pub(crate) const RETRY_POLICY: RetryPolicy = RetryPolicy {
    attempts: 5,
    attempt_timeout: 30 * MILLISECOND,
    backoff: Backoff { initial: 10 * MILLISECOND, factor: 2_000, max: 35 * MILLISECOND, jitter: false },
    use_next_replica: false,
    retry_refused: false,
    budget: None,
};

pub(crate) const fn constant_backoff(wait_ms: u64) -> Backoff {
    Backoff { initial: wait_ms * MILLISECOND, factor: 1_000, max: wait_ms * MILLISECOND, jitter: false }
}

/// Runs the scenario, and checks that it can be replayed and that the history is consistent.
pub(crate) fn run_checked(setup: &Setup, options: &Config) -> Run<Store> {
    let make_request = |number, operation: &ClientOperation| Request { number, operation: operation.clone() };
    let run = simulate_and_replay::<Store>(setup, options, Workload { planned: Vec::new(), make: Rc::new(make_request) });
    for (entry, operation) in run.history().zip(&run.outcome.operations) {
        assert_eq!(entry.answer.is_some(), entry.status == OperationStatus::Ok);
        assert_eq!(entry.returned.is_some(), matches!(entry.status, OperationStatus::Ok | OperationStatus::Refused));
        assert!(entry.returned.is_none_or(|at| at >= entry.invoked) && operation.attempts > 0);
    }
    run
}

/// Like [`run_checked`], with replicas that execute every request.
pub(crate) fn run_default(setup: &Setup) -> Run<Store> {
    run_checked(setup, &Config::default())
}

pub(crate) fn message_counts<A: Actor>(run: &Run<A>, kind: &str) -> MessageCounts {
    run.outcome.ledger.by_kind().find(|(message_kind, _)| message_kind.name == kind).unwrap().1
}

pub(crate) fn count_with_status(outcome: &Outcome, status: OperationStatus) -> usize {
    outcome.operations.iter().filter(|operation| operation.status == status).count()
}

/// The start and end of each operation in ms.
pub(crate) fn times_ms(operations: &[OperationOutcome]) -> Vec<(u64, Option<u64>)> {
    let ms = |time: Time| time.0 / MILLISECOND;
    operations.iter().map(|operation| (ms(operation.invoked().unwrap()), operation.completed().map(ms))).collect()
}

/// The operations of the clients `first_client..first_client + clients`: one list per client, in order of invocation.
pub(crate) fn operations_by_client(run: &Run<Store>, first_client: u32, clients: u32) -> Vec<Vec<ClientOperation>> {
    let mut operations = vec![Vec::new(); clients as usize];
    for entry in run.history().filter(|entry| (first_client..first_client + clients).contains(&entry.client)) {
        operations[(entry.client - first_client) as usize].push(entry.request.operation.clone());
    }
    operations
}
