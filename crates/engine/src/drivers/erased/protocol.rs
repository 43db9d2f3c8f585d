//! Type erasure for the parts of an [`Actor`] that belong to no single node: its options and its associated functions.

use super::actions::{TypedCostModel, erased_checkers};
use super::actor::ErasedActor;
use super::monitor::ErasedMonitor;
use crate::base::erased_values::{ErasedValue, downcast_ref};
use crate::base::fact::FactKind;
use crate::base::id::NodeId;
use crate::base::message::MessageKind;
use crate::base::signature::SignatureCosts;
use crate::base::timers;
use crate::config::state::{InitialError, State};
use crate::devices::disk::Retention;
use crate::protocol::actions::{Checkers, CostModel};
use crate::protocol::actor::{Actor, ClientStep, UpdateGuarantee};
use crate::protocol::context::Effect;
use crate::protocol::rules::action_check_names;
use crate::record::trace::Trace;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// A protocol's options, functions and constants. They are the [`Actor::Options`] of the type-erased actor.
#[derive(Clone)]
pub struct ErasedProtocol {
    pub(super) functions: Rc<dyn ProtocolFunctions>,
    pub(super) message_kinds: &'static [MessageKind],
    pub(super) fact_kinds: &'static [FactKind],
    pub(super) timer_count: usize,
    pub(super) update_guarantee: UpdateGuarantee,
    pub(super) signature_costs: SignatureCosts,
    /// A search sets this when a handler reads a clock.
    pub(crate) reads_clocks: Rc<Cell<bool>>,
    pub(super) new_checkers: fn() -> Checkers<ErasedActor>,
    pub(super) monitor_sees_messages: bool,
    pub(super) name_timers: fn(&mut Trace),
    /// The names of the monitor's properties and of the checks of actions.
    pub(crate) monitored_checks: Vec<&'static str>,
}

impl ErasedProtocol {
    pub fn new<A: Actor>(options: A::Options) -> ErasedProtocol {
        let mut monitored_checks = A::monitored_properties(&options);
        monitored_checks.append(&mut action_check_names::<A>(false));
        ErasedProtocol {
            message_kinds: A::message_kinds(&options),
            fact_kinds: A::fact_kinds(&options),
            timer_count: timers::count::<A::Timer>(),
            update_guarantee: A::update_guarantee(&options),
            signature_costs: A::signature_costs(&options),
            reads_clocks: Rc::new(Cell::new(A::reads_clocks(&options))),
            new_checkers: erased_checkers::<A>,
            monitor_sees_messages: A::monitor_sees_messages(&options),
            name_timers: Trace::name_timers::<A::Timer>,
            monitored_checks,
            functions: Rc::new(TypedProtocol::<A> { options, effects: RefCell::default() }),
        }
    }

    /// Drops the effects of a handler that has panicked. All worlds of a search share their buffer.
    pub(crate) fn discard_effects(&self) {
        self.functions.discard_effects();
    }

    #[inline]
    pub(super) fn typed<A: Actor>(&self) -> &TypedProtocol<A> {
        downcast_ref(&*self.functions)
    }
}

pub(super) struct TypedProtocol<A: Actor> {
    pub(super) options: A::Options,
    /// A buffer that all handlers reuse for their effects. It is empty between handlers.
    pub(super) effects: RefCell<Vec<Effect<A>>>,
}

/// A dyn-compatible version of the [`Actor`] functions that take no `self`.
pub(super) trait ProtocolFunctions: Any {
    fn new_actor(&self, node: NodeId, nodes: u32) -> ErasedActor;
    fn new_monitor(&self) -> ErasedMonitor;
    fn new_cost_model(&self) -> Option<Box<dyn CostModel<ErasedActor>>>;
    fn keeps_state(&self, node: NodeId, nodes: u32) -> bool;
    fn request_targets(&self, nodes: u32, request: &ErasedValue, preferred: NodeId, targets: &mut Vec<NodeId>);
    fn on_replies(&self, request: &ErasedValue, replies: &[(NodeId, ErasedValue)]) -> ClientStep<ErasedActor>;
    fn forge_response(&self, response: &ErasedValue, choice: u64) -> Option<ErasedValue>;
    fn observed_value(&self, request: &ErasedValue, response: &ErasedValue) -> Option<(u32, u64)>;
    fn retention(&self, record: &ErasedValue) -> Retention;
    fn initial_disks(&self, states: &[State]) -> Result<Vec<Vec<ErasedValue>>, InitialError>;
    fn timer_name(&self, node: NodeId, index: usize) -> String;
    fn discard_effects(&self);
}

impl<A: Actor> ProtocolFunctions for TypedProtocol<A> {
    fn new_actor(&self, node: NodeId, nodes: u32) -> ErasedActor {
        ErasedActor::wrap(A::new(node, nodes, &self.options))
    }

    fn new_monitor(&self) -> ErasedMonitor {
        ErasedMonitor::wrap::<A>(A::new_monitor(&self.options))
    }

    fn new_cost_model(&self) -> Option<Box<dyn CostModel<ErasedActor>>> {
        Some(Box::new(TypedCostModel(A::new_cost_model(&self.options)?)))
    }

    fn keeps_state(&self, node: NodeId, nodes: u32) -> bool {
        A::keeps_state(&self.options, node, nodes)
    }

    fn request_targets(&self, nodes: u32, request: &ErasedValue, preferred: NodeId, targets: &mut Vec<NodeId>) {
        A::request_targets(&self.options, nodes, request.get(), preferred, targets);
    }

    fn on_replies(&self, request: &ErasedValue, replies: &[(NodeId, ErasedValue)]) -> ClientStep<ErasedActor> {
        let restore = |(from, response): &(NodeId, ErasedValue)| (*from, response.get::<A::Response>().clone());
        let step = match replies {
            // Avoid allocating a vector in the common case of a single response.
            [only] => A::on_replies(&self.options, request.get(), &[restore(only)]),
            _ => A::on_replies(&self.options, request.get(), &replies.iter().map(restore).collect::<Vec<_>>()),
        };
        match step {
            ClientStep::Wait => ClientStep::Wait,
            ClientStep::Answer(response) => ClientStep::Answer(ErasedValue::new(response)),
            ClientStep::Next(request) => ClientStep::Next(ErasedValue::new(request)),
        }
    }

    fn forge_response(&self, response: &ErasedValue, choice: u64) -> Option<ErasedValue> {
        A::forge_response(response.get(), choice).map(ErasedValue::new)
    }

    fn observed_value(&self, request: &ErasedValue, response: &ErasedValue) -> Option<(u32, u64)> {
        A::observed_value(request.get(), response.get())
    }

    fn retention(&self, record: &ErasedValue) -> Retention {
        A::retention(&self.options, record.get())
    }

    fn initial_disks(&self, states: &[State]) -> Result<Vec<Vec<ErasedValue>>, InitialError> {
        // Loops compile faster than iterators, and this is compiled for each protocol.
        let mut disks = Vec::new();
        for records in &A::initial_disks(&self.options, states)? {
            let mut erased = Vec::new();
            for record in records {
                erased.push(ErasedValue::new(record.clone()));
            }
            disks.push(erased);
        }
        Ok(disks)
    }

    fn timer_name(&self, node: NodeId, index: usize) -> String {
        A::timer_name(&self.options, node, index)
    }

    fn discard_effects(&self) {
        self.effects.borrow_mut().clear();
    }
}
