//! Records the events of a run for a trace. Writing events dominates the cost of recording, so events are kept small. Message
//! contents and facts (the events that actors announce) are stored as typed values, and formatted only on demand.

use super::added_causes::AddedCauses;
use super::causes::{Cause, MessageKey, PendingCauses};
use super::programs::ProgramDetails;
use super::stalls::Stalls;
use super::text::{LazyTexts, truncated_debug_text};
use super::twins::TwinEvents;
use super::{
    EVENTS_MAX, EventDetails, InitialState, LateFault, Trace, TraceEvent, TraceEventKind, TraceSelection, TracedOperation,
};
use crate::base::chain::Chain;
use crate::base::collections::ChunkMap;
use crate::base::fact::Fact;
use crate::base::id::{NodeId, OpId};
use crate::base::link::{DropCause, Endpoints};
use crate::base::time::Time;
use crate::base::violation::PropertyViolation;
use crate::base::wire::Wire;
use crate::base::wire::mentions::mentioned_operations;
use crate::config::fault::Fault;
use crate::config::setup::Settings;
use crate::config::state::log::StateRecorder;
use crate::measure::outcome::Outcome;
use crate::measure::retries::RetryCause;
use crate::protocol::actor::Actor;
use crate::protocol::reply::ReplyBody;
use crate::protocol::state_summary::StateSummary;
use crate::record::event_log::{EventLog, LogEntry};
use crate::record::waits::WaitRecorder;
use std::fmt::{Debug, Formatter};
use std::ops::Range;
use std::rc::Rc;

/// The limit on the total encoded size of recorded messages. Beyond the limit, events are counted but not stored.
const CONTENT_BYTES_MAX: u64 = 256 << 20;

/// The maximum number of injected faults that a trace keeps.
pub const FAULTS_MAX: usize = 10_000;

/// The maximum number of replicated states that a trace describes. A description takes time in proportion to the state's size.
const STATE_TEXTS_MAX: usize = 2_000;

/// The start-up of further nodes counts as their initial state, because its events alone would fill the trace.
const RECORDED_STARTS_MAX: u32 = 10_000;

/// The content of a message between replicas, of a request or of a response.
#[derive(Clone)]
pub(crate) enum MessageContent<A: Actor> {
    Message(A::Message),
    Request(OpId, A::Request),
    Response(OpId, ReplyBody<A::Response>),
}

impl<A: Actor> Debug for MessageContent<A> {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> std::fmt::Result {
        match self {
            MessageContent::Message(message) => message.fmt(formatter),
            MessageContent::Request(_, request) => request.fmt(formatter),
            MessageContent::Response(_, ReplyBody::Response(response)) => response.fmt(formatter),
            MessageContent::Response(_, refusal) => refusal.fmt(formatter),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct MessageHeader {
    pub(crate) message: MessageKey,
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) kind: u16,
}

impl MessageHeader {
    #[inline]
    pub(crate) fn new(message: MessageKey, (from, to): Endpoints, kind: usize) -> MessageHeader {
        MessageHeader { message, from, to, kind: kind as u16 }
    }
}

/// The formatted request and response of an operation.
pub type OperationTexts = (String, Option<String>);

/// An optional [`Recording`]. Does nothing unless tracing is enabled.
#[derive(Clone)]
pub(crate) struct Recorder<A: Actor>(Option<Box<Recording<A>>>);

/// The events recorded so far, and the state needed to find their causes. Events outside `selection` are not stored.
#[derive(Clone)]
pub(crate) struct Recording<A: Actor> {
    selection: TraceSelection,
    events: Vec<TraceEvent>,
    causes: PendingCauses,
    /// The messages between replicas, in the order of the events.
    messages: Vec<A::Message>,
    /// The requests and responses, in the order of the events.
    client_messages: Vec<MessageContent<A>>,
    facts: Vec<A::Fact>,
    states: Vec<StateSummary>,
    state_texts: ChunkMap<u64, Option<String>>,
    has_described_all_nodes: bool,
    violations: Vec<PropertyViolation>,
    content_bytes: u64,
    omitted_events: u64,
    /// Indexed by node. Missing entries are the default.
    initial_states: Vec<InitialState>,
    /// The current state of each node. Empty while all states are the default.
    current_states: Vec<StateSummary>,
    faults: Vec<(Time, Fault)>,
    late_faults: Vec<LateFault>,
    stalls: Stalls,
    twins: TwinEvents,
    added_causes: AddedCauses,
    /// What a byzantine node has changed in the message that it sends next.
    pub(crate) next_lie: Option<String>,
    retries: ChunkMap<u32, RetryCause>,
    next_retry: Option<RetryCause>,
    lies: ChunkMap<u32, String>,
    /// Ignores `selection`.
    pub(crate) log: Option<EventLog>,
    /// Ignores `selection`.
    waits: Option<Box<WaitRecorder>>,
    state_recorder: Option<StateRecorder>,
    links_syncs_across_crashes: bool,
}

impl<A: Actor> Recorder<A> {
    /// Without a selection, nothing is recorded.
    pub(crate) fn new(selection: Option<TraceSelection>) -> Recorder<A> {
        if !A::IS_TRACEABLE {
            assert!(selection.is_none(), "this engine records no trace; use erased::trace, or set Actor::IS_TRACEABLE");
            return Recorder(None);
        }
        Recorder(selection.map(|selection| {
            Box::new(Recording {
                // Reserve up front: untouched pages cost nothing, whereas growing would copy.
                events: Vec::with_capacity(selection.events_max.min(EVENTS_MAX)),
                causes: PendingCauses::default(),
                messages: Vec::new(),
                client_messages: Vec::new(),
                facts: Vec::new(),
                states: Vec::new(),
                state_texts: ChunkMap::new(),
                has_described_all_nodes: false,
                violations: Vec::new(),
                content_bytes: 0,
                omitted_events: 0,
                initial_states: Vec::new(),
                current_states: Vec::new(),
                faults: Vec::new(),
                late_faults: Vec::new(),
                stalls: Stalls::default(),
                twins: TwinEvents::default(),
                added_causes: AddedCauses::default(),
                next_lie: None,
                retries: ChunkMap::new(),
                next_retry: None,
                lies: ChunkMap::new(),
                log: None,
                waits: None,
                state_recorder: None,
                links_syncs_across_crashes: false,
                selection,
            })
        }))
    }

    #[inline]
    pub(crate) fn is_enabled(&self) -> bool {
        A::IS_TRACEABLE && self.0.is_some()
    }

    /// Calls `add` with the recording, if tracing is enabled.
    #[inline(always)]
    pub(crate) fn record(&mut self, add: impl FnOnce(&mut Recording<A>)) {
        if A::IS_TRACEABLE
            && let Some(recording) = &mut self.0
        {
            mark_branch_as_cold();
            add(recording);
        }
    }

    /// Calls `add` with the event log, if the run keeps one.
    #[inline(always)]
    pub(crate) fn log(&mut self, add: impl FnOnce(&mut EventLog)) {
        self.record(|recording| recording.log(add));
    }

    /// Names a message that has arrived as the parent of what follows from it. Call this before its delivery is recorded.
    #[inline(always)]
    pub(crate) fn link_message(&mut self, mut chain: Chain, message: MessageKey) -> Chain {
        self.log(|log| chain = chain.with_parent(log.entry_of(message)));
        chain
    }

    /// Like [`Recorder::link_message`], for the forced write of `node` that has just completed.
    #[inline(always)]
    pub(crate) fn link_sync(&mut self, mut chain: Chain, node: NodeId) -> Chain {
        self.log(|log| chain = chain.with_parent(log.take_oldest_sync(node)));
        chain
    }

    /// Calls `add` if the run keeps a wait graph.
    #[inline(always)]
    pub(crate) fn waits(&mut self, add: impl FnOnce(&mut WaitRecorder)) {
        self.record(|recording| recording.waits(add));
    }

    #[inline]
    pub(crate) fn states(&mut self) -> Option<(&mut StateRecorder, &TraceSelection)> {
        if !A::IS_TRACEABLE {
            return None;
        }
        let recording = self.0.as_mut()?;
        Some((recording.state_recorder.as_mut()?, &recording.selection))
    }

    /// The index of the node's latest event at this instant, unless events are being left out.
    pub(crate) fn latest_event(&self, at: Time, node: NodeId) -> Option<u32> {
        let recording = self.0.as_ref().filter(|recording| recording.omitted_events == 0)?;
        let index = recording.events.iter().rposition(|event| event.at < at || event.node == node)?;
        (recording.events[index].at == at).then_some(index as u32)
    }

    /// The trace, if one was recorded. `texts` describes each operation.
    pub(crate) fn finish(self, nodes: u32, outcome: &Outcome, texts: Vec<OperationTexts>) -> Option<Trace> {
        self.0.map(|recording| recording.finish(nodes, outcome, texts))
    }
}

/// Makes the compiler place the caller's branch apart from the code that runs without tracing, to spare the instruction cache.
#[cold]
#[inline]
fn mark_branch_as_cold() {}

impl<A: Actor> Recording<A> {
    pub(crate) fn configure(&mut self, settings: &Settings) {
        self.waits = settings.records_waits.then(WaitRecorder::new);
        self.state_recorder = settings.traced_states.map(|detail| StateRecorder::new(detail, settings.state_periods.clone()));
        self.links_syncs_across_crashes = settings.links_syncs_across_crashes;
    }

    #[inline(always)]
    fn waits(&mut self, add: impl FnOnce(&mut WaitRecorder)) {
        if let Some(waits) = &mut self.waits {
            add(waits);
        }
    }

    #[inline(always)]
    fn log(&mut self, add: impl FnOnce(&mut EventLog)) {
        if let Some(log) = &mut self.log {
            add(log);
        }
    }

    /// Returns whether to store an event that involves the two nodes. Counts selected events that exceed the size limits.
    #[inline]
    fn should_store(&mut self, at: Time, node: NodeId, other_node: NodeId) -> bool {
        let TraceSelection { from, until, nodes, events_max } = &self.selection;
        if at < *from || at >= *until || nodes.as_ref().is_some_and(|nodes| !nodes.contains(node) && !nodes.contains(other_node))
        {
            return false;
        }
        let has_room = self.events.len() < *events_max && self.content_bytes <= CONTENT_BYTES_MAX;
        self.omitted_events += u64::from(!has_room);
        has_room
    }

    /// Whether what a node reports now precedes the trace, and so belongs to its initial state.
    fn precedes_trace(&self, at: Time, node: NodeId) -> bool {
        at < self.selection.from
            || (at == Time::ZERO && node.0 >= RECORDED_STARTS_MAX && self.causes.handled_event(node, at).is_none())
    }

    fn initial_state(&mut self, node: NodeId) -> &mut InitialState {
        if self.initial_states.len() <= node.index() {
            self.initial_states.resize(node.index() + 1, InitialState::default());
        }
        &mut self.initial_states[node.index()]
    }

    /// Appends an event. If `operation` is `None`, the event inherits the operation of its cause.
    #[inline]
    fn push(&mut self, at: Time, node: NodeId, kind: TraceEventKind, cause: Option<Cause>, operation: Option<OpId>) -> Cause {
        let operation = operation.or(cause.and_then(|cause| cause.operation));
        let index = self.events.len() as u32;
        self.events.push(TraceEvent { at, node, kind, cause: cause.map(|cause| cause.index), operation });
        Cause { index, operation, is_at_twin: false }
    }

    /// Appends an event whose cause is the event that the node is handling.
    #[inline]
    fn push_effect(&mut self, at: Time, node: NodeId, kind: TraceEventKind) -> Cause {
        let cause = self.causes.handled_event(node, at);
        self.push(at, node, kind, cause, None)
    }

    /// Marks the next message as a retry.
    pub(crate) fn announce_retry(&mut self, cause: RetryCause) {
        self.next_retry = Some(cause);
        self.log(|log| log.next_retry = Some(cause));
    }

    #[cold]
    pub(crate) fn add_send(
        &mut self,
        at: Time,
        header: MessageHeader,
        fate: Result<Time, DropCause>,
        content: impl Fn() -> MessageContent<A>,
    ) {
        self.waits.take_if(|waits| waits.is_full());
        self.waits(|waits| match content() {
            MessageContent::Message(mut message) => waits.send(at, header, fate, &mut || mentioned_operations(&mut message)),
            MessageContent::Request(operation, _) => waits.send_request(at, header, fate, operation),
            MessageContent::Response(operation, _) => waits.send_response(at, header, fate, operation),
        });
        let MessageHeader { message: key, from, to, kind } = header;
        let (lie, retry) = (self.next_lie.take(), self.next_retry.take());
        if !self.should_store(at, from, to) {
            return;
        }
        let content = content();
        let (content, operation) = match content {
            MessageContent::Message(message) => {
                self.content_bytes += message.wire_len();
                (push_detail(&mut self.messages, message), None)
            }
            MessageContent::Request(operation, _) | MessageContent::Response(operation, _) => {
                (push_detail(&mut self.client_messages, content), Some(operation))
            }
        };
        let message = self.causes.next_message_id();
        let cause = self.causes.handled_event(from, at);
        if cause.is_some_and(|cause| cause.is_at_twin) {
            self.twins.sent.insert(message);
        }
        if let Some(lie) = lie {
            self.lies.insert(message, lie);
        }
        self.retries.extend(retry.map(|cause| (message, cause)));
        self.added_causes.add_message(cause.map(|cause| cause.index), message);
        let send_event = self.push(at, from, TraceEventKind::Send { message, to, kind, fate, content }, cause, operation);
        if fate.is_ok() {
            self.causes.sent.insert(key, (message, send_event));
        }
    }

    /// Moves the scheduled arrival of a message in flight.
    #[cold]
    pub(crate) fn reschedule(&mut self, key: MessageKey, arrival: Time) {
        self.log(|log| log.postpone(key, arrival));
        let Some((_, sent)) = self.causes.sent.get(&key) else { return };
        match &mut self.events[sent.index as usize].kind {
            TraceEventKind::Send { fate, .. } => *fate = Ok(arrival),
            TraceEventKind::Copy { arrives, .. } => *arrives = arrival,
            other => unreachable!("{key:?} is in flight, but began with {other:?}"),
        }
    }

    #[cold]
    pub(crate) fn begin_stall(&mut self, endpoints: Endpoints, since: Time) {
        self.stalls.begin(endpoints, since, &self.selection);
    }

    #[cold]
    pub(crate) fn end_stall(&mut self, endpoints: Endpoints, at: Time) {
        self.stalls.end(endpoints, at, &self.selection);
    }

    /// Records that the running handler continues the work of an operation.
    #[cold]
    pub(crate) fn add_cause(&mut self, at: Time, node: NodeId, operation: OpId) {
        self.waits(|waits| waits.resume_operation(at, node, operation));
        if let Some(handled) = self.causes.handled_event(node, at) {
            self.added_causes.add_operation(handled.index, operation);
        }
    }

    /// Remembers the event that the node is handling as the cause of the delayed send with this number.
    #[cold]
    pub(crate) fn suspend_send(&mut self, at: Time, from: NodeId, number: u64) {
        self.causes.delayed_sends.extend(self.causes.handled_event(from, at).map(|cause| (number, cause)));
    }

    /// Restores the cause that [`Recording::suspend_send`] remembered, just before the delayed message is sent.
    #[cold]
    pub(crate) fn resume_send(&mut self, at: Time, from: NodeId, number: u64) {
        if let Some(cause) = self.causes.delayed_sends.remove(&number) {
            self.causes.start_handler(from, at, cause);
        }
    }

    /// Records that the network duplicated the message `original`.
    #[cold]
    pub(crate) fn add_copy(&mut self, at: Time, from: NodeId, original: MessageKey, copy: MessageKey, arrives: Time) {
        self.log(|log| log.add_copy(at, original, copy, arrives));
        self.waits(|waits| waits.duplicate(original, copy, arrives));
        if !self.should_store(at, from, from) {
            return;
        }
        let Some((copy_of, send_event)) = self.causes.sent.get(&original).copied() else { return };
        let message = self.causes.next_message_id();
        let copy_event = self.push(at, from, TraceEventKind::Copy { message, copy_of, arrives }, Some(send_event), None);
        self.causes.sent.insert(copy, (message, copy_event));
    }

    #[cold]
    pub(crate) fn add_receive(&mut self, at: Time, header: MessageHeader) {
        self.log(|log| log.end_message(at, header.message, None));
        self.waits(|waits| waits.receive(at, header));
        let MessageHeader { message: key, from, to, kind } = header;
        if self.should_store(at, to, from) {
            let sent = self.causes.sent.remove(&key);
            let message = sent.map_or_else(|| self.causes.next_message_id(), |(number, _)| number);
            let kind = TraceEventKind::Receive { message, from, kind };
            let arrival = self.push(at, to, kind, sent.map(|(_, send_event)| send_event), None);
            self.causes.start_handler(to, at, arrival);
        }
    }

    /// Attributes the further effects of the event that `node` is handling to its twin.
    #[cold]
    pub(crate) fn start_twin_handler(&mut self, at: Time, node: NodeId) {
        if let Some(cause) = self.causes.handled_event(node, at) {
            self.causes.start_handler(node, at, Cause { is_at_twin: true, ..cause });
        }
    }

    /// Records that the twin of `node` gets the message that has just arrived, and whether the original gets it too.
    #[cold]
    pub(crate) fn add_twin_receipt(&mut self, at: Time, node: NodeId, is_shared: bool) {
        let handled = self.causes.handled_event(node, at).map(|cause| self.events[cause.index as usize].kind);
        if let Some(TraceEventKind::Receive { message, .. }) = handled {
            self.twins.received.entry(message).or_insert(is_shared);
        }
    }

    #[cold]
    pub(crate) fn add_loss(&mut self, at: Time, to: NodeId, key: MessageKey, cause: DropCause) {
        self.log(|log| log.end_message(at, key, Some(cause)));
        self.waits(|waits| waits.lose(at, to, key, cause));
        // Losses of messages that were sent before the trace begins are left out.
        if let Some((message, send_event)) = self.causes.sent.remove(&key)
            && self.should_store(at, to, to)
        {
            self.push(at, to, TraceEventKind::Lose { message, cause }, Some(send_event), None);
        }
    }

    /// Makes the loss that was just recorded at the crashed `node` the cause of the message that its machine sends next.
    #[cold]
    pub(crate) fn answer_loss(&mut self, at: Time, node: NodeId) {
        self.waits(|waits| waits.answer_loss(node));
        if let Some(loss) = self.events.last().filter(|last| (last.at, last.node) == (at, node))
            && matches!(loss.kind, TraceEventKind::Lose { .. })
        {
            let cause = Cause { index: self.events.len() as u32 - 1, operation: loss.operation, is_at_twin: false };
            self.causes.start_handler(node, at, cause);
        }
    }

    #[cold]
    pub(crate) fn add_timer(&mut self, at: Time, node: NodeId, timer: u8) {
        self.waits.take_if(|waits| waits.is_full());
        if self.should_store(at, node, node) {
            let event = self.push(at, node, TraceEventKind::Timer(u32::from(timer)), None, None);
            self.causes.start_handler(node, at, event);
        }
    }

    /// Adds a node's request for a forced write of its first `upto` records.
    #[cold]
    pub(crate) fn add_sync_request(&mut self, at: Time, node: NodeId, upto: u32) {
        self.waits(|waits| waits.request_write(at, node));
        if self.should_store(at, node, node) {
            let request = self.push_effect(at, node, TraceEventKind::Sync(upto));
            self.causes.sync_requests.entry(node).or_default().entry(upto).or_insert(request);
        }
    }

    /// Adds the completion of a forced write: a node's first `upto` records are durable.
    #[cold]
    pub(crate) fn add_synced(&mut self, at: Time, node: NodeId, upto: u32) {
        self.waits(|waits| waits.notify_of_write(at, node));
        if self.should_store(at, node, node) {
            let request = self.causes.sync_requests.get_mut(&node).and_then(|requests| requests.remove(&upto));
            let event = self.push(at, node, TraceEventKind::Synced(upto), request, None);
            self.causes.start_handler(node, at, event);
        }
    }

    #[cold]
    pub(crate) fn add_fact(&mut self, at: Time, node: NodeId, fact: &A::Fact) {
        self.waits(|waits| waits.state_fact(node, fact.kind()));
        if !self.precedes_trace(at, node) && self.should_store(at, node, node) {
            let fact = push_detail(&mut self.facts, fact.clone());
            if self.causes.handled_event(node, at).is_some_and(|cause| cause.is_at_twin) {
                self.twins.facts.insert(fact);
            }
            self.push_effect(at, node, TraceEventKind::Fact(fact));
        }
    }

    #[cold]
    pub(crate) fn add_violation(&mut self, at: Time, node: NodeId, violation: &PropertyViolation) {
        if self.should_store(at, node, node) {
            let violation = push_detail(&mut self.violations, violation.clone());
            self.push_effect(at, node, TraceEventKind::Violation(violation));
        }
    }

    /// Adds a node's state after a handler or a crash, if it has changed.
    #[inline(always)]
    pub(crate) fn add_state(&mut self, at: Time, node: NodeId, state: StateSummary) {
        // For protocols without a state summary, `state.is_empty()` is a constant, so this check is nearly free.
        if !(state.is_empty() && self.current_states.is_empty()) {
            self.update_state(at, node, state);
        }
    }

    #[cold]
    fn update_state(&mut self, at: Time, node: NodeId, state: StateSummary) {
        if self.current_states.len() <= node.index() {
            self.current_states.resize(node.index() + 1, StateSummary::default());
        }
        let current_state = &mut self.current_states[node.index()];
        if current_state.is_same(&state) {
            return;
        }
        *current_state = state;
        if self.precedes_trace(at, node) {
            self.initial_state(node).summary = state;
        } else if self.should_store(at, node, node) {
            let state = push_detail(&mut self.states, state);
            self.push_effect(at, node, TraceEventKind::State(state));
        }
    }

    /// Records that a replica published a digest of its state.
    #[cold]
    pub(crate) fn add_publication(&mut self, at: Time, node: NodeId, digest: u64) {
        self.log(|log| log.add(at, LogEntry::Published(node, digest)));
        self.waits(|waits| waits.publish(at, node, Some(digest)));
        if self.precedes_trace(at, node) {
            self.initial_state(node).published = Some(digest);
        } else if self.should_store(at, node, node) {
            self.push_effect(at, node, TraceEventKind::Publish(digest));
        }
    }

    /// The indices of the nodes whose replicated states to describe after a handler of `node`: all when the selection begins, and
    /// later only that node.
    pub(crate) fn nodes_to_describe(&mut self, at: Time, node: NodeId, node_count: usize) -> Range<usize> {
        if !(self.selection.from..self.selection.until).contains(&at) || self.omitted_events > 0 {
            return 0..0;
        }
        if std::mem::replace(&mut self.has_described_all_nodes, true) { node.index()..node.index() + 1 } else { 0..node_count }
    }

    /// Stores the description of the replicated state that has this digest, unless it is known.
    pub(crate) fn add_state_text(&mut self, digest: u64, describe: &dyn Fn() -> Option<String>) {
        if self.state_texts.len() < STATE_TEXTS_MAX {
            let truncated_text = || describe().map(|text| truncated_debug_text(&format_args!("{text}")));
            self.state_texts.entry(digest).or_insert_with(truncated_text);
        }
    }

    pub(crate) fn add_fault(&mut self, at: Time, fault: &Fault) {
        self.log(|log| log.add(at, LogEntry::ApplyingFault(Box::new(fault.clone()))));
        if self.faults.len() < FAULTS_MAX {
            self.faults.push((at, fault.clone()));
            let events_before = self.events.len() - self.events.partition_point(|event| event.at < at);
            self.late_faults.extend((events_before > 0).then(|| LateFault { at, fault: fault.clone(), events_before }));
        }
    }

    /// Records a crash, restart, pause or resume.
    #[cold]
    pub(crate) fn add_status(&mut self, at: Time, node: NodeId, change: TraceEventKind) {
        self.log(|log| log.add_status(at, node, change));
        self.waits(|waits| waits.change_status(at, node, change));
        if change == TraceEventKind::Crash && !self.links_syncs_across_crashes {
            self.causes.sync_requests.remove(&node);
        }
        if at < self.selection.from {
            let state = self.initial_state(node);
            match change {
                TraceEventKind::Crash => state.is_down = true,
                TraceEventKind::Restart => state.is_down = false,
                TraceEventKind::Pause => state.is_paused = true,
                _ => state.is_paused = false,
            }
        } else if self.should_store(at, node, node) {
            let event = self.push(at, node, change, None, None);
            if change == TraceEventKind::Restart {
                self.causes.start_handler(node, at, event);
            }
        }
    }

    fn finish(mut self, nodes: u32, outcome: &Outcome, texts: Vec<OperationTexts>) -> Trace {
        self.initial_states.resize(nodes as usize, InitialState::default());
        let operations = (0..).zip(&outcome.operations).zip(texts).filter_map(|((id, outcome), (request, response))| {
            Some(TracedOperation {
                id: OpId(id),
                client: outcome.client,
                to: outcome.to,
                request,
                response,
                invoked: outcome.invoked()?,
                completed: outcome.completed(),
                status: outcome.status,
            })
        });
        let unanswered = (0..).zip(&outcome.operations).filter(|(_, operation)| operation.completed().is_none());
        let given_up = unanswered.filter_map(|(id, operation)| Some((OpId(id), operation.ended()?))).collect();
        Trace {
            nodes,
            kinds: outcome.ledger.kinds().to_vec(),
            has_tcp: outcome.ledger.transport.is_some(),
            stalls: self.stalls.finish(),
            selection: self.selection,
            ended: outcome.ended,
            events: self.events,
            omitted_events: self.omitted_events,
            initial_states: self.initial_states,
            faults: self.faults,
            operations: operations.collect(),
            state_log: self.state_recorder.map(|recorder| Rc::new(recorder.log)),
            program_names: None,
            program_details: ProgramDetails::default(),
            blamed_operations: Vec::new(),
            details: Rc::new(EventDetails {
                given_up,
                late_faults: self.late_faults,
                former_targets: outcome.former_targets.clone(),
                messages: LazyTexts::of_messages(self.messages),
                client_messages: LazyTexts::new(self.client_messages),
                fact_summaries: self.facts.iter().map(Fact::summary).collect(),
                fact_stories: self.facts.iter().map(Fact::story).collect(),
                facts: LazyTexts::new(self.facts),
                timers: LazyTexts::of_timers::<A::Timer>(),
                states: self.states,
                state_texts: self.state_texts,
                violations: self.violations,
                twins: self.twins,
                lies: self.lies,
                retries: self.retries,
                log: self.log,
                waits: self.waits.map(|waits| waits.finish(outcome.ended)),
                added_causes: self.added_causes.links,
            }),
        }
    }
}

/// Appends to a side table and returns the index, which the event stores.
fn push_detail<T>(details: &mut Vec<T>, detail: T) -> u32 {
    details.push(detail);
    details.len() as u32 - 1
}
