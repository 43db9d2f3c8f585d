//! An in-memory replica, scripted two-replica tests and request builders, shared by the unit tests of the data types.

use super::{Crdt, CrdtConfig, Dot, Mistake, Origin, PrepareContext, PrepareResult, Request, Value};
use quorate_engine::NodeId;

/// A replica without network or disk, for scripted tests.
#[derive(Clone)]
pub(super) struct TestReplica<T: Crdt> {
    pub(super) state: T,
    config: CrdtConfig,
    /// The id of the replica's next operation.
    next_dot: Dot,
    /// The wall clock reading in ns.
    pub(super) wall_clock: i64,
}

impl<T: Crdt + Default> TestReplica<T> {
    pub(super) fn new(node: u32, config: &CrdtConfig) -> TestReplica<T> {
        let next_dot = Origin::initial(NodeId(node)).dot(1);
        TestReplica { state: T::default(), config: config.clone(), next_dot, wall_clock: 1 }
    }

    /// Executes a request, and panics if the replica refuses it.
    #[track_caller]
    pub(super) fn execute(&mut self, request: Request) {
        let result = self.try_execute(request.clone());
        assert!(result.is_ok(), "{request:?}: {result:?}");
    }

    pub(super) fn try_execute(&mut self, request: Request) -> PrepareResult<T::Operation> {
        let mut context = PrepareContext { dot: self.next_dot, wall_clock: self.wall_clock, random_below: &mut |_| 0 };
        let operation = self.state.prepare(&self.config, &request, &mut context)?;
        self.state.apply(&self.config, self.next_dot, &operation);
        self.next_dot.number += 1;
        Ok(operation)
    }

    pub(super) fn merge(&mut self, other: &TestReplica<T>) {
        self.state.merge(&self.config, &other.state);
    }

    pub(super) fn value(&self) -> Value {
        self.state.value(&self.config)
    }

    pub(super) fn read(&self, key: u32) -> Value {
        self.state.read(&self.config, key)
    }
}

pub(super) fn config_with(mistake: Option<Mistake>) -> CrdtConfig {
    CrdtConfig { mistake, ..CrdtConfig::default() }
}

pub(super) fn two_replicas<T: Crdt + Default>(config: &CrdtConfig) -> [TestReplica<T>; 2] {
    [0, 1].map(|node| TestReplica::new(node, config))
}

/// A step of a scripted test with two replicas.
pub(super) enum Step {
    /// The replica with this index executes the request.
    OnReplica(usize, Request),
    /// Both replicas merge each other's state.
    Exchange,
}

#[track_caller]
pub(super) fn replicas_after<T: Crdt + Default>(
    config: &CrdtConfig,
    steps: impl IntoIterator<Item = Step>,
) -> [TestReplica<T>; 2] {
    let mut replicas = two_replicas::<T>(config);
    for step in steps {
        match step {
            Step::OnReplica(replica, request) => replicas[replica].execute(request),
            Step::Exchange => exchange_states(&mut replicas),
        }
    }
    replicas
}

/// Merges each replica's state into the other, and asserts that their values are then equal.
#[track_caller]
pub(super) fn exchange_states<T: Crdt + Default>([first, second]: &mut [TestReplica<T>; 2]) {
    first.merge(second);
    second.merge(first);
    assert_eq!(first.value(), second.value());
}

/// Adds an amount to a counter or an entry, or adds an element to a set.
pub(super) fn add(key: u32, amount: i64) -> Request {
    Request::Add { key, amount, value: 0 }
}

/// Removes an amount from a counter or an entry, or removes an element from a set.
pub(super) fn remove(key: u32, amount: i64) -> Request {
    Request::Remove { key, amount }
}

/// Writes a register. Registers treat the generic update [`Request::Add`] as a write.
pub(super) fn write(key: u32, value: u64) -> Request {
    Request::Add { key, amount: 1, value }
}
