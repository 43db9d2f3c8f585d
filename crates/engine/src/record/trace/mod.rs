//! Traces: the events of a run with their causes, for diagrams and other tools.
//!
//! `recorder` stores the events during the run, and `causes` links each event to its cause.

mod added_causes;
mod causes;
pub mod programs;
mod recorder;
mod stalls;
mod text;
mod twins;

use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, NodeSet, OpId};
use crate::base::link::DropCause;
use crate::base::message::MessageKind;
use crate::base::operation_status::OperationStatus;
use crate::base::time::Time;
use crate::base::violation::PropertyViolation;
use crate::base::wire::fields::Value;
use crate::config::fault::Fault;
use crate::config::state::Datum;
use crate::config::state::log::StateLog;
use crate::measure::outcome::FormerTarget;
use crate::measure::retries::RetryCause;
use crate::protocol::state_summary::StateSummary;
use crate::record::event_log::EventLog;
use crate::record::waits::WaitGraph;
pub(crate) use causes::MessageKey;
pub use recorder::FAULTS_MAX;
pub use recorder::OperationTexts;
pub(crate) use recorder::{MessageContent, MessageHeader, Recorder};
pub use stalls::Stall;
use std::collections::BTreeSet;
use std::rc::Rc;
use text::LazyTexts;
pub(crate) use text::truncated_debug_text;
pub use text::{list_briefly, list_entries_briefly};

/// Selects the part of a run that a trace records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceSelection {
    /// Omit events before this time.
    pub from: Time,
    /// Omit events at and after this time.
    pub until: Time,
    /// Record only events at these nodes, and the messages that they send or receive. `None` selects all nodes.
    pub nodes: Option<NodeSet>,
    /// The maximum number of events to keep. Further events are counted but not stored.
    pub events_max: usize,
}

impl Default for TraceSelection {
    fn default() -> TraceSelection {
        TraceSelection { from: Time::ZERO, until: Time::NEVER, nodes: None, events_max: EVENTS_MAX }
    }
}

/// The default for [`TraceSelection::events_max`].
pub const EVENTS_MAX: usize = 200_000;

/// What happened at a node. Larger data is referenced by index: see [`Trace::text`], [`Trace::state`], [`Trace::violation`].
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum TraceEventKind {
    Send {
        /// The message's id. Ids increase in the order of sending.
        message: u32,
        to: NodeId,
        /// An index into [`Trace::kinds`].
        kind: u16,
        /// The scheduled arrival time, or why the message was dropped when sent. A scheduled message may still be lost later.
        fate: Result<Time, DropCause>,
        /// The index of the message's content; see [`Trace::text`].
        content: u32,
    },
    /// The network duplicated a message that the node sent.
    Copy {
        /// The id of the duplicate.
        message: u32,
        copy_of: u32,
        arrives: Time,
    },
    Receive {
        message: u32,
        from: NodeId,
        /// An index into [`Trace::kinds`].
        kind: u16,
    },
    /// A message to the node was lost.
    Lose {
        message: u32,
        cause: DropCause,
    },
    /// The timer with this index fired.
    Timer(u32),
    /// The node requested a forced write (`fsync`) that covers this many records.
    Sync(u32),
    /// The forced write that covers this many records completed.
    Synced(u32),
    /// The node announced a fact, such as "elected in term 4". Holds the fact's index.
    Fact(u32),
    /// The node's [`StateSummary`] changed. Holds the index for [`Trace::state`].
    State(u32),
    /// The node published this digest of its replicated state.
    Publish(u64),
    Crash,
    Restart,
    Pause,
    Resume,
    /// The node violated a property. Holds the index for [`Trace::violation`].
    Violation(u32),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct TraceEvent {
    pub at: Time,
    /// Where the event happened. Client ids follow the replica ids.
    pub node: NodeId,
    pub kind: TraceEventKind,
    /// The index of the causing event: the send for a receive, and the handled event for a handler's effect.
    pub cause: Option<u32>,
    /// The operation that led to this event, if its causes lead back to a client.
    pub operation: Option<OpId>,
}

// A run has many events, and writing them is most of the cost of a trace.
const _: () = assert!(size_of::<TraceEvent>() <= 64);

/// The last two entries of [`Trace::kinds`] are client requests and responses.
const CLIENT_KIND_COUNT: usize = 2;

/// The texts and states that events refer to by their indices.
#[derive(PartialEq, Debug)]
struct EventDetails {
    messages: LazyTexts,
    client_messages: LazyTexts,
    facts: LazyTexts,
    fact_summaries: Vec<&'static str>,
    fact_stories: Vec<Option<&'static str>>,
    timers: LazyTexts,
    states: Vec<StateSummary>,
    /// The descriptions of replicated states, by digest.
    state_texts: ChunkMap<u64, Option<String>>,
    violations: Vec<PropertyViolation>,
    twins: twins::TwinEvents,
    /// By the id of the message.
    lies: ChunkMap<u32, String>,
    /// By the id of the message.
    retries: ChunkMap<u32, RetryCause>,
    added_causes: Vec<(u32, OpId)>,
    former_targets: Vec<FormerTarget>,
    /// When clients gave up on operations without a result.
    given_up: ChunkMap<OpId, Time>,
    late_faults: Vec<LateFault>,
    log: Option<EventLog>,
    waits: Option<WaitGraph>,
}

/// A fault that followed other events of its instant, as one does that waits for a trigger.
#[derive(Clone, PartialEq, Debug)]
struct LateFault {
    at: Time,
    fault: Fault,
    events_before: usize,
}

/// The state of a node at the start of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct InitialState {
    pub summary: StateSummary,
    /// The state digest that the node had last published.
    pub published: Option<u64>,
    pub is_down: bool,
    pub is_paused: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub struct TracedOperation {
    pub id: OpId,
    pub client: u32,
    /// The replica contacted last.
    pub to: NodeId,
    pub request: String,
    pub response: Option<String>,
    pub invoked: Time,
    /// When the client learned the result.
    pub completed: Option<Time>,
    pub status: OperationStatus,
}

/// The recorded events of a run, or of a part of it.
#[derive(Clone, PartialEq, Debug)]
pub struct Trace {
    pub nodes: u32,
    /// The kinds of message: the protocol's, then requests and responses.
    pub kinds: Vec<MessageKind>,
    pub selection: TraceSelection,
    /// When the run ended.
    pub ended: Time,
    /// In order of time.
    pub events: Vec<TraceEvent>,
    /// The number of selected events that were not kept.
    pub omitted_events: u64,
    /// The state of each replica at the start of the selection.
    pub initial_states: Vec<InitialState>,
    /// The faults of the run with their targets resolved, each with the time at which it was applied.
    pub faults: Vec<(Time, Fault)>,
    /// If so, a message that is still in its connection when the run ends has that end as its arrival.
    pub has_tcp: bool,
    /// In the order of their beginnings.
    pub stalls: Vec<Stall>,
    pub operations: Vec<TracedOperation>,
    details: Rc<EventDetails>,
    pub(crate) state_log: Option<Rc<StateLog>>,
    program_names: Option<ProgramNames>,
    program_details: programs::ProgramDetails,
    /// The operations in the evidence of the checks that failed.
    pub blamed_operations: Vec<OpId>,
}

/// The names in a trace of real programs.
#[derive(Clone, PartialEq, Debug)]
pub struct ProgramNames {
    /// One name for each id below [`Trace::nodes`].
    pub names: Vec<String>,
    /// How many of the last ids are services outside the cluster, which no fault affects.
    pub service_count: u32,
    /// Whether the nodes are machines, whose messages are packets and whose crashes lose unsynced changes.
    pub has_machines: bool,
}

impl Trace {
    /// `None` unless the nodes are real programs, whose messages are JSON.
    pub fn program_names(&self) -> Option<&ProgramNames> {
        self.program_names.as_ref()
    }

    pub fn set_program_names(&mut self, names: ProgramNames) {
        self.program_names = Some(names);
    }

    /// The number of events that precede one of [`Trace::faults`].
    pub fn events_before_fault(&self, &(at, ref fault): &(Time, Fault)) -> usize {
        let late_faults = &self.details.late_faults;
        let of_instant = late_faults[late_faults.partition_point(|late| late.at < at)..].iter().take_while(|late| late.at == at);
        let within_instant = of_instant.filter(|late| late.fault == *fault).map(|late| late.events_before).next().unwrap_or(0);
        let earlier = self.events.partition_point(|event| event.at < at);
        // An excerpt has fewer events.
        self.events.partition_point(|event| event.at <= at).min(earlier + within_instant)
    }

    /// `None` unless the message with this id is a retry.
    pub fn retry_cause(&self, message: u32) -> Option<RetryCause> {
        self.details.retries.get(&message).copied()
    }

    /// The content of a message between replicas, if the event is its sending.
    pub fn message_value(&self, event: &TraceEvent) -> Option<Datum> {
        let TraceEventKind::Send { kind, content, .. } = event.kind else { return None };
        let is_of_protocol = usize::from(kind) < self.kinds.len() - CLIENT_KIND_COUNT && self.program_names.is_none();
        is_of_protocol.then(|| self.details.messages.datum(content))
    }

    /// `None` unless the run had [`crate::setup::Settings::records_waits`] and stayed below [`WaitGraph::STEPS_MAX`].
    pub fn wait_graph(&self) -> Option<&WaitGraph> {
        self.details.waits.as_ref()
    }

    /// `None` unless the run had [`crate::setup::Settings::traced_states`].
    pub fn state_log(&self) -> Option<&StateLog> {
        self.state_log.as_deref()
    }

    /// Keeps the changes of state in step with events that have been removed. `new_index` maps the old index of an event.
    pub fn renumber_states(&mut self, new_index: &dyn Fn(u32) -> Option<u32>) {
        if let Some(log) = self.state_log.as_mut().map(Rc::make_mut) {
            log.changes.retain(|change| change.event.is_none_or(|event| new_index(event).is_some()));
            log.changes.iter_mut().for_each(|change| change.event = change.event.and_then(new_index));
        }
    }

    /// `None` unless the run had [`crate::setup::Settings::logs_events`].
    pub fn event_log(&self) -> Option<&EventLog> {
        self.details.log.as_ref()
    }

    /// When the client stopped waiting, with or without a result; `None` if it still waited at the end of the run.
    pub fn end_of(&self, operation: &TracedOperation) -> Option<Time> {
        operation.completed.or_else(|| self.details.given_up.get(&operation.id).copied())
    }

    /// The replicas that the client contacted before [`TracedOperation::to`], in order of time.
    pub fn former_targets(&self, operation: OpId) -> &[FormerTarget] {
        FormerTarget::of(&self.details.former_targets, operation)
    }

    /// Sets the names of the timers. Needed after a type-erased run, whose actor knows its timers only by index.
    pub(crate) fn name_timers<T: crate::base::timers::Timer>(&mut self) {
        Rc::get_mut(&mut self.details).expect("a fresh trace has no clones").timers = LazyTexts::of_timers::<T>();
    }

    /// Names the timers by their indices, for a protocol that declares none.
    pub fn set_timer_names(&mut self, names: Vec<impl std::fmt::Debug + 'static>) {
        Rc::get_mut(&mut self.details).expect("a fresh trace has no clones").timers = LazyTexts::new(names);
    }

    /// The text of an event: the content of a sent message, the name of a timer, or a fact. Empty for other events.
    pub fn text(&self, event: &TraceEvent) -> &str {
        match event.kind {
            TraceEventKind::Send { kind, content, .. } if usize::from(kind) < self.kinds.len() - CLIENT_KIND_COUNT => {
                self.details.messages.get(content)
            }
            TraceEventKind::Send { content, .. } => self.details.client_messages.get(content),
            TraceEventKind::Timer(timer) => self.details.timers.get(timer),
            TraceEventKind::Fact(fact) => self.details.facts.get(fact),
            _ => "",
        }
    }

    /// The fields of the message that the event sends to a replica. `None` for other events, and if the [text](Trace::text) must
    /// word the message: it is cut, or a hand-written `Debug` or a field with `#[wire(skip)]` makes it differ from the fields.
    pub fn fields(&self, event: &TraceEvent) -> Option<Value<'static>> {
        let TraceEventKind::Send { kind, content, .. } = event.kind else { return None };
        if usize::from(kind) < self.kinds.len() - CLIENT_KIND_COUNT { self.details.messages.fields(content) } else { None }
    }

    /// What a [falsifying](crate::fault::Behaviour::Falsifying) node changed in the message that the event sends, such as
    /// `vote.view changed from 3 to 4`.
    pub fn lie(&self, event: &TraceEvent) -> Option<&str> {
        let TraceEventKind::Send { message, .. } = event.kind else { return None };
        self.details.lies.get(&message).map(String::as_str)
    }

    /// The description of a [`TraceEventKind::Fact`], with the node as its implied subject. May be empty.
    pub fn fact_summary(&self, fact: u32) -> &'static str {
        self.details.fact_summaries[fact as usize]
    }

    /// The [story](crate::Fact::story) of a [`TraceEventKind::Fact`].
    pub fn fact_story(&self, fact: u32) -> Option<&'static str> {
        self.details.fact_stories[fact as usize]
    }

    /// The [description](crate::Actor::describe_state) of the replicated state that has this digest. `None` if the protocol gives
    /// none, if the state did not outlast its handler, or if the trace has too many states.
    pub fn state_text(&self, digest: u64) -> Option<&str> {
        self.details.state_texts.get(&digest)?.as_deref()
    }

    /// The operations that the sender of a message named as further causes before it sent the message.
    pub fn added_causes(&self, message: u32) -> impl Iterator<Item = OpId> {
        let links = &self.details.added_causes;
        let later_links = links[links.partition_point(|(other, _)| *other < message)..].iter();
        later_links.take_while(move |(other, _)| *other == message).map(|(_, operation)| *operation)
    }

    /// The new state of a [`TraceEventKind::State`].
    pub fn state(&self, index: u32) -> &StateSummary {
        &self.details.states[index as usize]
    }

    /// The property and the evidence of a [`TraceEventKind::Violation`].
    pub fn violation(&self, index: u32) -> &PropertyViolation {
        &self.details.violations[index as usize]
    }

    /// Keeps only the [causal past](Trace::causal_past) of `event`.
    pub fn retain_causal_past(&mut self, event: usize) {
        let past = self.causal_past(event);
        let mut new_indices = vec![None; self.events.len()];
        for (new_index, old_index) in (0..).zip(&past) {
            new_indices[*old_index] = Some(new_index);
        }
        // A change belongs to the last event of its handler, which may be gone although the first one stays.
        let causes: Vec<Option<u32>> = self
            .events
            .iter()
            .map(|event| {
                event.cause.filter(|_| !matches!(event.kind, TraceEventKind::Receive { .. } | TraceEventKind::Synced(_)))
            })
            .collect();
        self.renumber_states(&|event| new_indices[event as usize].or_else(|| new_indices[causes[event as usize]? as usize]));
        self.omitted_events += (self.events.len() - past.len()) as u64;
        self.events = past.iter().map(|index| self.events[*index]).collect();
        for event in &mut self.events {
            event.cause = event.cause.and_then(|cause| new_indices[cause as usize]);
        }
    }

    /// The indices of `event` and of all events that precede it in Lamport's happens-before relation.
    pub fn causal_past(&self, event: usize) -> BTreeSet<usize> {
        let mut past = BTreeSet::new();
        // If an event is in the causal past, so are all earlier events at its node. One backward pass therefore suffices.
        let mut nodes_in_past = ChunkSet::from([self.events[event].node]);
        let mut causes = ChunkSet::new();
        for index in (0..=event).rev() {
            let TraceEvent { node, cause, .. } = &self.events[index];
            if index == event || nodes_in_past.contains(node) || causes.contains(&(index as u32)) {
                past.insert(index);
                nodes_in_past.insert(*node);
                causes.extend(*cause);
            }
        }
        past
    }

    pub fn first_violation(&self) -> Option<usize> {
        self.events.iter().position(|event| matches!(event.kind, TraceEventKind::Violation(_)))
    }
}
