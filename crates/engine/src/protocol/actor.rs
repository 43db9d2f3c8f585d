//! The interface between a protocol and the simulator. A protocol implements [`Actor`] and defines its message and timer types.
//! The simulator calls the handlers and applies the effects that they push to the [`Context`]. An actor has no other way to act,
//! read a clock or make a random choice, so it runs unchanged under every driver: simulation, exhaustive search and replay.

#![warn(missing_docs)]

use crate::base::fact::{Fact, FactKind};
use crate::base::id::{NodeId, OpId};
use crate::base::message::{Message, MessageKind};
use crate::base::signature::SignatureCosts;
use crate::base::timers::{Slots, Timer};
use crate::base::wire::Wire;
use crate::config::state::{InitialError, State, StateVariable};
use crate::devices::disk::Retention;
use crate::protocol::actions::{ActionCheck, Checkers, CostChecks, CostModel};
use crate::protocol::context::Context;
use crate::protocol::monitor::Monitor;
use crate::protocol::rules::{Rules, monitored_checks};
use crate::protocol::state_summary::StateSummary;
use std::fmt::Debug;
use std::hash::Hash;

/// The state machine that a protocol runs on each node.
///
/// The exhaustive search copies and compares states, hence `Clone + Eq + Hash`. Parameters that all nodes share belong in
/// [`Actor::Options`], not in the actor.
pub trait Actor: Clone + Eq + Hash + 'static {
    /// The protocol's parameters: shared by all nodes and constant in a run.
    type Options: Clone + 'static;
    /// The messages between replicas: one enum per protocol.
    type Message: Message;
    /// The timers that a node can arm.
    type Timer: Timer;
    /// The records of the node's log; `()` if the protocol writes none.
    type Record: Wire + Clone + Eq + Hash + Debug + 'static;
    /// Events that an actor announces about itself ("elected in term 4"), for monitors, fault triggers and reports.
    type Fact: Fact;
    /// A client's request.
    type Request: Wire + Clone + Eq + Hash + Debug + 'static;
    /// The response to a client.
    type Response: Wire + Clone + Eq + Hash + Debug + 'static;
    /// Checks safety properties against the facts during the run. Use `()` to check nothing.
    type Monitor: Monitor<Self>;

    /// The protocol's own checks: `Rule::ALL`, where `Rule` is an enum that derives `Checks`.
    const RULES: Rules<Self> = Rules::NONE;

    /// Further [checks of what nodes send](crate::actions), from a list that several protocols share.
    #[doc(hidden)]
    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[];

    /// What the protocol may send and force. A run judges only those of these checks that its scenario expects.
    const COST_CHECKS: CostChecks<Self> = CostChecks::NONE;

    /// Creates the initial state. [`Actor::recover`] is called next.
    fn new(node: NodeId, nodes: u32, options: &Self::Options) -> Self;

    /// Called at the start and after each restart, when volatile state is lost and no timer is armed. `records` holds the
    /// surviving log records in append order, and is empty at the first start. If a record is unreadable, the log is truncated
    /// before that record, and [`Context::disk_damage`] reports the damage.
    fn recover(&mut self, ctx: &mut Context<'_, Self>, records: &[Self::Record]);

    /// Handles a message.
    fn message(&mut self, ctx: &mut Context<'_, Self>, from: NodeId, message: Self::Message);

    /// Handles a timer that has fired. The timer is no longer armed.
    fn timer(&mut self, ctx: &mut Context<'_, Self>, timer: Self::Timer);

    /// Called when a forced write completes: the first `upto` records are now durable. `upto` counts from the start of the log,
    /// so it includes the records passed to the last [`Actor::recover`].
    fn synced(&mut self, _ctx: &mut Context<'_, Self>, _upto: u64) {}

    /// Tells a disk with a capacity which records are snapshots, and which records they replace. A durable snapshot frees their
    /// space. In a swarm, with `--verify` and with the key `withhold-freed`, [`Actor::recover`] does not get the freed records.
    fn retention(_options: &Self::Options, _record: &Self::Record) -> Retention {
        Retention::Forever
    }

    /// Whether the actor's `Resends` measure round trips, and repeat a message only when its answer is overdue.
    fn adapts_resends(_options: &Self::Options) -> bool {
        false
    }

    /// Called when the disk has no room for the record with index `from` (counted from 0). The record is not in the log, and the
    /// remaining effects of the handler that appended it were discarded, so no message claims that it was written. The next
    /// record reuses the index, so discard any state that waits for the lost record.
    ///
    /// By default the node halts. The node also halts if an append in this handler fails too.
    fn disk_full(&mut self, ctx: &mut Context<'_, Self>, _from: u64) {
        ctx.halt();
    }

    /// Handles a client's request. Answer with [`Context::reply`], now or later. A client that gets no response may retry, at
    /// this node or another, with the same [`OpId`].
    fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, request: Self::Request);

    /// Recomputes the digest of the replicated state from scratch. `--verify` compares it with the digest that the actor
    /// published. `None` if the protocol replicates nothing.
    fn replica_digest(&self) -> Option<u64> {
        None
    }

    /// Whether this node stores the replicated state. The convergence check ignores nodes that do not, such as a witness.
    fn keeps_state(_options: &Self::Options, _node: NodeId, _nodes: u32) -> bool {
        true
    }

    /// Which acknowledged updates the protocol promises to keep.
    fn update_guarantee(_options: &Self::Options) -> UpdateGuarantee {
        UpdateGuarantee::All
    }

    /// Chooses the replicas to which a client sends `request`, and pushes them to `targets`. The default is `preferred`, the
    /// client's own choice. This method and [`Actor::on_replies`] form the client side of the protocol, which may take several
    /// rounds.
    fn request_targets(
        _options: &Self::Options,
        _nodes: u32,
        _request: &Self::Request,
        preferred: NodeId,
        targets: &mut Vec<NodeId>,
    ) {
        targets.push(preferred);
    }

    /// Decides a client's next step. `replies` holds the current round's responses so far, in order of arrival. By default
    /// the first response completes the operation.
    fn on_replies(_options: &Self::Options, _request: &Self::Request, replies: &[(NodeId, Self::Response)]) -> ClientStep<Self> {
        ClientStep::Answer(replies[replies.len() - 1].1.clone())
    }

    /// Returns a falsified response for a byzantine node to send to a client. `choice` is a random number that selects among the
    /// possible falsifications. The default, `None`, sends the correct response.
    fn forge_response(_response: &Self::Response, _choice: u64) -> Option<Self::Response> {
        None
    }

    /// The size of a signature, and the processing time of [`Context::sign`] and [`Context::verify`].
    fn signature_costs(_options: &Self::Options) -> SignatureCosts {
        SignatureCosts::default()
    }

    /// Extracts (register, value) from a response. The client uses the value as the expected value of a later compare-and-set.
    /// For a lock, returns (lock, fencing token), with token 0 if the client does not hold the lock.
    fn observed_value(_request: &Self::Request, _response: &Self::Response) -> Option<(u32, u64)> {
        None
    }

    /// The part of the state that traces show.
    fn summary(&self) -> StateSummary {
        StateSummary::default()
    }

    /// The replicated state as a client would see it, in words that can follow "the node has": `{0, 3}`, `balance 20`. Stories and
    /// diagrams show this text for the digest that the node last published, so it must depend only on what the digest covers.
    /// Without it, diagrams name states by letters. [`crate::trace::list_briefly`] helps to keep the text short.
    fn describe_state(&self, _options: &Self::Options) -> Option<String> {
        None
    }

    /// The variables of [`Actor::declared_state`]. Users' files rely on their names. List the replicated data last.
    /// [`show_state!`](crate::show_state) writes this and that method, from the fields of a node that derives `NodeState`.
    const STATE: &'static [StateVariable] = &[];

    /// The values of [`Actor::STATE`]. Only a trace, a measure of state or a failed `converges` asks for them.
    fn declared_state(&self, _options: &Self::Options) -> State {
        State::default()
    }

    /// The durable records from which each node [recovers](Actor::recover) to its state in a scenario's `[initial]`. The states have
    /// only variables that are marked as [initial](StateVariable::initial), and may omit any.
    ///
    /// # Errors
    /// If a value is malformed, or the states break an invariant.
    fn initial_disks(_options: &Self::Options, _states: &[State]) -> Result<Vec<Vec<Self::Record>>, InitialError> {
        Ok(Vec::new())
    }

    /// The node's fields as `Debug` text, for display only. [`show_fields!`](crate::show_fields) implements this.
    fn private_fields(&self, _options: &Self::Options) -> Option<String> {
        None
    }

    /// The name of the timer with this index, for reports.
    fn timer_name(_options: &Self::Options, _node: NodeId, index: usize) -> String {
        format!("{:?}", Self::Timer::from_index(index))
    }

    /// Whether handlers read a clock under these options. If so, exploration includes the clocks in its states. If a handler
    /// reads a clock although this returns `false`, exploration starts again as if it had returned `true`.
    fn reads_clocks(_options: &Self::Options) -> bool {
        false
    }

    /// A hint for exploration: whether this node ignores `message` now and in every later state, until it crashes. To ignore a
    /// message is to change nothing and to request no effect. The search then discards the message, which can save most of its
    /// states. A wrong hint hides violations, so test it with `quorate explore --verify-hints`.
    fn is_obsolete(&self, _options: &Self::Options, _from: NodeId, _message: &Self::Message) -> bool {
        false
    }

    /// The messages that the machine of a crashed node sends to other nodes, with their recipients: once at the crash, when
    /// `arrived` is `None`, and for each message that arrives before the restart. `self` is the initial state.
    fn messages_while_down(
        &self,
        _options: &Self::Options,
        _node: NodeId,
        _arrived: Option<(NodeId, &Self::Message)>,
    ) -> Vec<(NodeId, Self::Message)> {
        Vec::new()
    }

    // The engine calls the following methods instead of using the associated types directly, because the type-erased actor of
    // `crate::erased` knows the wrapped protocol only at run time, from its options. Protocols should not override them.

    /// The kinds of [`Actor::Message`].
    fn message_kinds(_options: &Self::Options) -> &'static [MessageKind] {
        Self::Message::KINDS
    }

    /// The kinds of [`Actor::Fact`].
    fn fact_kinds(_options: &Self::Options) -> &'static [FactKind] {
        Self::Fact::KINDS
    }

    /// The timers of a node that starts.
    fn unarmed_timers(_options: &Self::Options) -> <Self::Timer as Timer>::Slots {
        Slots::UNARMED
    }

    /// The monitor at the start of a run.
    fn new_monitor(_options: &Self::Options) -> Self::Monitor {
        Self::Monitor::default()
    }

    /// Whether a check or the monitor may need to see each action.
    const MAY_WATCH_ACTIONS: bool =
        !Self::RULES.actions.is_empty() || !Self::ACTION_CHECKS.is_empty() || Self::Monitor::SEES_MESSAGES;

    /// The checkers of the messages and replies.
    fn new_checkers(_options: &Self::Options) -> Checkers<Self> {
        Checkers::declared()
    }

    /// Only the type-erased engine judges costs, so that they do not slow down the engine of a single protocol.
    const MAY_AUDIT_COSTS: bool = false;

    /// Whether the engine that is compiled for this actor can record a trace. [`crate::erased::trace`] records one of any actor, so
    /// the engine of a single protocol does without that code.
    const IS_TRACEABLE: bool = false;

    /// The model that judges the checks of cost, if there is one.
    fn new_cost_model(_options: &Self::Options) -> Option<Box<dyn CostModel<Self>>> {
        Self::COST_CHECKS.new_model.map(|new| new())
    }

    /// Whether the engine shows the monitor each message.
    fn monitor_sees_messages(_options: &Self::Options) -> bool {
        Self::Monitor::SEES_MESSAGES
    }

    /// The properties that the monitor checks.
    fn monitored_properties(_options: &Self::Options) -> Vec<&'static str> {
        monitored_checks::<Self>()
    }

    /// Calls [`Actor::forge_response`].
    fn forge_response_with(_options: &Self::Options, response: &Self::Response, choice: u64) -> Option<Self::Response> {
        Self::forge_response(response, choice)
    }

    /// Calls [`Actor::observed_value`].
    fn observed_value_with(_options: &Self::Options, request: &Self::Request, response: &Self::Response) -> Option<(u32, u64)> {
        Self::observed_value(request, response)
    }

    // The following items serve actors that stand for a real program. They have no effect on the type-erased engine.

    /// Whether the first violation ends the run.
    const STOPS_AT_VIOLATION: bool = false;

    /// What the firing of this timer means for causal chains and traces.
    fn timer_role(_timer: Self::Timer) -> TimerRole {
        TimerRole::Event
    }

    /// Completes a request from what its client knows at the moment of invocation.
    fn prepare_request(_options: &Self::Options, _client: u32, _request: &mut Self::Request) {}

    /// Whether the response says that the operation may or may not take effect. The client then stops waiting.
    fn is_indefinite(_response: &Self::Response) -> bool {
        false
    }
}

/// What the firing of a timer means for causal chains and traces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum TimerRole {
    /// The timer starts a new causal chain, and traces show it.
    Event,
    /// The timer starts a new causal chain, but traces omit it.
    Silent,
    /// The timer's handler continues the handler that armed it. An actor may have one such timer.
    Continuation,
}

/// A client's next step after a response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientStep<A: Actor> {
    /// Wait for more responses.
    Wait,
    /// The operation is complete, with this response.
    Answer(A::Response),
    /// Begin the next round with this request.
    Next(A::Request),
}

/// Which acknowledged updates a protocol promises to keep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UpdateGuarantee {
    /// Every live replica eventually holds every acknowledged update.
    All,
    /// An update that one live replica holds eventually reaches all live replicas. The update may be lost if all its holders
    /// crash, as with asynchronous replication or non-uniform broadcast.
    IfAnyCopySurvives,
    /// A failover may lose any update. The live replicas must still agree on a state.
    Nothing,
}
