//! Type erasure for monitors: a [`Monitor`] that wraps a protocol's own monitor, whose type is known only at run time.

use super::actor::ErasedActor;
use super::protocol::ErasedProtocol;
use crate::base::erased_values::{Comparable, ErasedFact, ErasedMessage, ErasedValue, compare_by_value, downcast};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::violation::PropertyViolation;
use crate::config::setup::Setup;
use crate::protocol::actor::Actor;
use crate::protocol::monitor::Monitor;
use std::fmt::{self, Debug, Formatter};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// A copy-on-write wrapper: clones share the monitor until one of them changes it, so exploration can copy states cheaply.
#[derive(Clone)]
pub(crate) struct ErasedMonitor(Rc<dyn MonitorObject>);

compare_by_value!(ErasedMonitor);

impl ErasedMonitor {
    pub(super) fn wrap<A: Actor>(monitor: A::Monitor) -> ErasedMonitor {
        ErasedMonitor(Rc::new(TypedMonitor::<A>(monitor)))
    }

    pub(super) fn into_inner<A: Actor>(self) -> A::Monitor {
        downcast::<TypedMonitor<A>>(self.0).0
    }

    /// Whether a clone exists, and this copy has seen nothing since it was made.
    pub(crate) fn is_shared(&self) -> bool {
        Rc::strong_count(&self.0) > 1
    }

    fn make_mut(&mut self) -> &mut dyn MonitorObject {
        if self.is_shared() {
            *self = self.0.deep_clone();
        }
        Rc::get_mut(&mut self.0).expect("a fresh clone has one owner")
    }
}

/// A placeholder that `mem::take` leaves behind. A run gets its monitor from [`Actor::new_monitor`].
impl Default for ErasedMonitor {
    fn default() -> ErasedMonitor {
        ErasedMonitor(Rc::new(()))
    }
}

impl Debug for ErasedMonitor {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.write_str("ErasedMonitor")
    }
}

impl Monitor<ErasedActor> for ErasedMonitor {
    fn start(&mut self, run: &Setup) {
        self.make_mut().on_start(run);
    }

    fn fact_at(
        &mut self,
        protocol: &ErasedProtocol,
        now: Time,
        node: NodeId,
        fact: &ErasedFact,
    ) -> Result<(), PropertyViolation> {
        self.make_mut().on_fact(protocol, now, node, fact)
    }

    fn durable(&mut self, node: NodeId, records: &[ErasedValue]) {
        self.make_mut().on_durable(node, records);
    }

    fn message_sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &ErasedMessage) {
        self.make_mut().on_message_sent(at, from, to, message);
    }

    fn byzantine(&mut self, node: NodeId) {
        self.make_mut().on_byzantine(node);
    }

    fn sees_crashes(&self) -> bool {
        self.0.wants_crashes()
    }

    fn crashed(&mut self, node: NodeId) {
        self.make_mut().on_crash(node);
    }
}

/// A dyn-compatible version of [`Monitor`]. The default methods do nothing, and serve the placeholder `()`.
trait MonitorObject: Comparable {
    fn deep_clone(&self) -> ErasedMonitor {
        ErasedMonitor::default()
    }

    fn on_start(&mut self, _run: &Setup) {}

    fn on_fact(
        &mut self,
        _protocol: &ErasedProtocol,
        _now: Time,
        _node: NodeId,
        _fact: &ErasedFact,
    ) -> Result<(), PropertyViolation> {
        Ok(())
    }

    fn on_durable(&mut self, _node: NodeId, _records: &[ErasedValue]) {}

    fn on_message_sent(&mut self, _at: Time, _from: NodeId, _to: NodeId, _message: &ErasedMessage) {}

    fn on_byzantine(&mut self, _node: NodeId) {}

    fn wants_crashes(&self) -> bool {
        false
    }

    fn on_crash(&mut self, _node: NodeId) {}
}

impl MonitorObject for () {}

#[derive(Clone, PartialEq, Eq)]
struct TypedMonitor<A: Actor>(A::Monitor);

impl<A: Actor> Hash for TypedMonitor<A> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.hash(hasher);
    }
}

impl<A: Actor> MonitorObject for TypedMonitor<A> {
    fn deep_clone(&self) -> ErasedMonitor {
        ErasedMonitor::wrap::<A>(self.0.clone())
    }

    fn on_start(&mut self, run: &Setup) {
        self.0.start(run);
    }

    fn on_fact(
        &mut self,
        protocol: &ErasedProtocol,
        now: Time,
        node: NodeId,
        fact: &ErasedFact,
    ) -> Result<(), PropertyViolation> {
        self.0.fact_at(&protocol.typed::<A>().options, now, node, fact.get())
    }

    /// Passes the records one at a time, because building a typed slice would require cloning them.
    fn on_durable(&mut self, node: NodeId, records: &[ErasedValue]) {
        for record in records {
            self.0.durable(node, std::slice::from_ref(record.get()));
        }
    }

    fn on_message_sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &ErasedMessage) {
        self.0.message_sent(at, from, to, message.get());
    }

    fn on_byzantine(&mut self, node: NodeId) {
        self.0.byzantine(node);
    }

    fn wants_crashes(&self) -> bool {
        self.0.sees_crashes()
    }

    fn on_crash(&mut self, node: NodeId) {
        self.0.crashed(node);
    }
}
