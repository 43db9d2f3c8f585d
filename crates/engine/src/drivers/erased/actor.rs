//! Type erasure for actors: an [`Actor`] that wraps another actor, whose type is known only at run time, and forwards all calls.

use super::monitor::ErasedMonitor;
use super::protocol::ErasedProtocol;
use crate::base::erased_values::{Comparable, ErasedFact, ErasedMessage, ErasedTimer, ErasedValue, compare_by_value, downcast};
use crate::base::fact::FactKind;
use crate::base::id::{NodeId, OpId};
use crate::base::message::MessageKind;
use crate::base::signature::SignatureCosts;
use crate::base::timers::{Timer, TimerSlot};
use crate::config::state::{InitialError, State};
use crate::devices::disk::Retention;
use crate::protocol::actions::{Checkers, CostModel};
use crate::protocol::actor::{Actor, ClientStep, UpdateGuarantee};
use crate::protocol::context::{Context, Embeds};
use crate::protocol::state_summary::StateSummary;
use std::rc::Rc;

/// A copy-on-write wrapper: clones share the actor until one of them handles an event, so exploration can copy states cheaply.
#[derive(Clone)]
pub(crate) struct ErasedActor(Rc<dyn ActorObject>);

compare_by_value!(ErasedActor);

/// The event that an actor must handle. Each variant corresponds to a handler of [`Actor`].
enum Input<'a> {
    Recover(&'a [ErasedValue]),
    Message(NodeId, ErasedMessage),
    Timer(ErasedTimer),
    Synced(u64),
    DiskFull(u64),
    Request(OpId, ErasedValue),
}

/// A message that has arrived at a crashed node, with its sender.
type Arrived<'a> = Option<(NodeId, &'a ErasedMessage)>;

/// A dyn-compatible version of the [`Actor`] methods that take `self`.
trait ActorObject: Comparable {
    fn deep_clone(&self) -> ErasedActor;
    fn handle(&mut self, ctx: &mut Context<'_, ErasedActor>, input: Input<'_>);
    fn state_digest(&self) -> Option<u64>;
    fn variables(&self, protocol: &ErasedProtocol) -> State;
    fn fields(&self, protocol: &ErasedProtocol) -> Option<String>;
    fn state_summary(&self) -> StateSummary;
    fn state_text(&self, protocol: &ErasedProtocol) -> Option<String>;
    fn ignores_for_ever(&self, protocol: &ErasedProtocol, from: NodeId, message: &ErasedMessage) -> bool;
    fn sent_while_down(&self, protocol: &ErasedProtocol, node: NodeId, arrived: Arrived<'_>) -> Vec<(NodeId, ErasedMessage)>;
}

impl<A: Actor> ActorObject for A {
    fn deep_clone(&self) -> ErasedActor {
        ErasedActor::wrap(self.clone())
    }

    fn handle(&mut self, ctx: &mut Context<'_, ErasedActor>, input: Input<'_>) {
        let protocol = ctx.options().typed::<A>();
        ctx.embed_with(&protocol.options, &mut protocol.effects.borrow_mut(), |ctx| match input {
            Input::Recover(records) => {
                let records: Vec<A::Record> = records.iter().map(|record| record.get::<A::Record>().clone()).collect();
                self.recover(ctx, &records);
            }
            Input::Message(from, message) => self.message(ctx, from, message.into_inner()),
            Input::Timer(timer) => self.timer(ctx, A::Timer::from_index(timer.0)),
            Input::Synced(upto) => self.synced(ctx, upto),
            Input::DiskFull(from) => self.disk_full(ctx, from),
            Input::Request(operation, request) => self.request(ctx, operation, request.into_inner()),
        });
    }

    fn state_digest(&self) -> Option<u64> {
        self.replica_digest()
    }

    fn state_summary(&self) -> StateSummary {
        self.summary()
    }

    fn state_text(&self, protocol: &ErasedProtocol) -> Option<String> {
        self.describe_state(&protocol.typed::<A>().options)
    }

    fn variables(&self, protocol: &ErasedProtocol) -> State {
        self.declared_state(&protocol.typed::<A>().options)
    }

    fn fields(&self, protocol: &ErasedProtocol) -> Option<String> {
        self.private_fields(&protocol.typed::<A>().options)
    }

    fn ignores_for_ever(&self, protocol: &ErasedProtocol, from: NodeId, message: &ErasedMessage) -> bool {
        self.is_obsolete(&protocol.typed::<A>().options, from, message.get())
    }

    fn sent_while_down(&self, protocol: &ErasedProtocol, node: NodeId, arrived: Arrived<'_>) -> Vec<(NodeId, ErasedMessage)> {
        let arrived = arrived.map(|(from, message)| (from, message.get()));
        let messages = self.messages_while_down(&protocol.typed::<A>().options, node, arrived);
        messages.into_iter().map(|(to, message)| (to, ErasedMessage::new(message))).collect()
    }
}

impl ErasedActor {
    pub(super) fn wrap<A: Actor>(actor: A) -> ErasedActor {
        ErasedActor(Rc::new(actor))
    }

    pub(super) fn into_inner<A: Actor>(self) -> A {
        downcast(self.0)
    }

    /// Whether a clone exists, and this copy has handled no event since it was made.
    pub(crate) fn is_shared(&self) -> bool {
        Rc::strong_count(&self.0) > 1
    }

    #[inline]
    fn dispatch(&mut self, ctx: &mut Context<'_, ErasedActor>, input: Input<'_>) {
        match Rc::get_mut(&mut self.0) {
            Some(actor) => actor.handle(ctx, input),
            None => self.unshare_and_dispatch(ctx, input),
        }
    }

    #[cold]
    fn unshare_and_dispatch(&mut self, ctx: &mut Context<'_, ErasedActor>, input: Input<'_>) {
        *self = self.0.deep_clone();
        Rc::get_mut(&mut self.0).expect("a fresh clone has one owner").handle(ctx, input);
    }
}

impl Actor for ErasedActor {
    type Options = ErasedProtocol;
    type Message = ErasedMessage;
    type Timer = ErasedTimer;
    type Record = ErasedValue;
    type Fact = ErasedFact;
    type Request = ErasedValue;
    type Response = ErasedValue;
    type Monitor = ErasedMonitor;

    const MAY_AUDIT_COSTS: bool = true;
    const MAY_WATCH_ACTIONS: bool = true;
    const IS_TRACEABLE: bool = true;

    fn new(node: NodeId, nodes: u32, protocol: &ErasedProtocol) -> ErasedActor {
        protocol.functions.new_actor(node, nodes)
    }

    fn recover(&mut self, ctx: &mut Context<'_, Self>, records: &[ErasedValue]) {
        self.dispatch(ctx, Input::Recover(records));
    }

    #[inline]
    fn message(&mut self, ctx: &mut Context<'_, Self>, from: NodeId, message: ErasedMessage) {
        self.dispatch(ctx, Input::Message(from, message));
    }

    fn timer(&mut self, ctx: &mut Context<'_, Self>, timer: ErasedTimer) {
        self.dispatch(ctx, Input::Timer(timer));
    }

    fn synced(&mut self, ctx: &mut Context<'_, Self>, upto: u64) {
        self.dispatch(ctx, Input::Synced(upto));
    }

    fn disk_full(&mut self, ctx: &mut Context<'_, Self>, from: u64) {
        self.dispatch(ctx, Input::DiskFull(from));
    }

    fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, request: ErasedValue) {
        self.dispatch(ctx, Input::Request(operation, request));
    }

    fn replica_digest(&self) -> Option<u64> {
        self.0.state_digest()
    }

    fn summary(&self) -> StateSummary {
        self.0.state_summary()
    }

    fn describe_state(&self, protocol: &ErasedProtocol) -> Option<String> {
        self.0.state_text(protocol)
    }

    fn declared_state(&self, protocol: &ErasedProtocol) -> State {
        self.0.variables(protocol)
    }

    fn private_fields(&self, protocol: &ErasedProtocol) -> Option<String> {
        self.0.fields(protocol)
    }

    fn initial_disks(protocol: &ErasedProtocol, states: &[State]) -> Result<Vec<Vec<ErasedValue>>, InitialError> {
        protocol.functions.initial_disks(states)
    }

    fn timer_name(protocol: &ErasedProtocol, node: NodeId, index: usize) -> String {
        protocol.functions.timer_name(node, index)
    }

    fn is_obsolete(&self, protocol: &ErasedProtocol, from: NodeId, message: &ErasedMessage) -> bool {
        self.0.ignores_for_ever(protocol, from, message)
    }

    fn messages_while_down(&self, protocol: &ErasedProtocol, node: NodeId, arrived: Arrived<'_>) -> Vec<(NodeId, ErasedMessage)> {
        self.0.sent_while_down(protocol, node, arrived)
    }

    fn keeps_state(protocol: &ErasedProtocol, node: NodeId, nodes: u32) -> bool {
        protocol.functions.keeps_state(node, nodes)
    }

    fn update_guarantee(protocol: &ErasedProtocol) -> UpdateGuarantee {
        protocol.update_guarantee
    }

    fn request_targets(protocol: &ErasedProtocol, nodes: u32, request: &ErasedValue, preferred: NodeId, to: &mut Vec<NodeId>) {
        protocol.functions.request_targets(nodes, request, preferred, to);
    }

    fn on_replies(protocol: &ErasedProtocol, request: &ErasedValue, replies: &[(NodeId, ErasedValue)]) -> ClientStep<Self> {
        protocol.functions.on_replies(request, replies)
    }

    fn signature_costs(protocol: &ErasedProtocol) -> SignatureCosts {
        protocol.signature_costs
    }

    fn reads_clocks(protocol: &ErasedProtocol) -> bool {
        protocol.reads_clocks.get()
    }

    fn message_kinds(protocol: &ErasedProtocol) -> &'static [MessageKind] {
        protocol.message_kinds
    }

    fn fact_kinds(protocol: &ErasedProtocol) -> &'static [FactKind] {
        protocol.fact_kinds
    }

    fn unarmed_timers(protocol: &ErasedProtocol) -> Vec<TimerSlot> {
        vec![TimerSlot::UNARMED; protocol.timer_count]
    }

    fn new_monitor(protocol: &ErasedProtocol) -> ErasedMonitor {
        protocol.functions.new_monitor()
    }

    fn new_checkers(protocol: &ErasedProtocol) -> Checkers<ErasedActor> {
        (protocol.new_checkers)()
    }

    fn new_cost_model(protocol: &ErasedProtocol) -> Option<Box<dyn CostModel<ErasedActor>>> {
        protocol.functions.new_cost_model()
    }

    fn monitor_sees_messages(protocol: &ErasedProtocol) -> bool {
        protocol.monitor_sees_messages
    }

    fn forge_response_with(protocol: &ErasedProtocol, response: &ErasedValue, choice: u64) -> Option<ErasedValue> {
        protocol.functions.forge_response(response, choice)
    }

    fn retention(protocol: &ErasedProtocol, record: &ErasedValue) -> Retention {
        protocol.functions.retention(record)
    }

    fn observed_value_with(protocol: &ErasedProtocol, request: &ErasedValue, response: &ErasedValue) -> Option<(u32, u64)> {
        protocol.functions.observed_value(request, response)
    }
}

impl<A: Actor> Embeds<A> for ErasedActor {
    fn inner_options(protocol: &ErasedProtocol) -> &A::Options {
        &protocol.typed::<A>().options
    }

    fn wrap_message(inner: A::Message) -> ErasedMessage {
        ErasedMessage::new(inner)
    }

    fn wrap_timer(inner: A::Timer) -> ErasedTimer {
        ErasedTimer(inner.index())
    }

    fn wrap_record(inner: A::Record) -> ErasedValue {
        ErasedValue::new(inner)
    }

    fn wrap_fact(inner: A::Fact) -> Option<ErasedFact> {
        Some(ErasedFact::new(inner))
    }

    fn wrap_response(inner: A::Response) -> ErasedValue {
        ErasedValue::new(inner)
    }
}
