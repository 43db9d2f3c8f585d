//! Passes each event of a run to the queries that select it.

use super::{EventValues, WaitEnd};
use crate::base::fact::FactKind;
use crate::base::id::{NodeId, OpId};
use crate::base::link::LinkClass;
use crate::base::message::{MessageKind, MessagePurpose};
use crate::base::operation_status::OperationStatus;
use crate::base::time::{Nanos, Time};
use crate::config::event_queries::{EventQueries, EventSource, EventStatus, NodeFilter, Query, Selection, fault_kind};
use crate::config::fault::Fault;
use crate::config::state::log::Snapshot;
use crate::config::workload::Access;
use crate::measure::convergence::Convergence;
use crate::measure::outcome::OperationOutcome;
use crate::measure::retries::{RetryCause, role_of};
use std::sync::Arc;

/// An event as the world reports it.
#[derive(Clone, Copy)]
pub(crate) enum Occurrence<'a> {
    /// `delay` is `None` if the message is dropped at once, or has yet to pass an inbound queue.
    Message {
        kind: usize,
        retry: Option<RetryCause>,
        from: NodeId,
        to: NodeId,
        class: LinkClass,
        bytes: u64,
        delay: Option<Nanos>,
    },
    SyncStarted(NodeId),
    SyncEnded {
        node: NodeId,
        requested_at: Time,
    },
    /// The start or the end of an operation. `generated` holds the kinds of all generated operations.
    Operation {
        id: OpId,
        outcome: &'a OperationOutcome,
        generated: &'a [Access],
        is_refused_while_down: bool,
    },
    Fact(NodeId, usize),
    /// A crash, restart, pause or resume, by its name.
    Status(NodeId, &'static str),
    /// A fault, with only the nodes that it changed.
    Fault(&'a Fault),
}

impl Occurrence<'_> {
    fn as_end(&self) -> WaitEnd {
        match *self {
            Occurrence::Message { kind, from, to, .. } => WaitEnd::Message { kind, from, to },
            Occurrence::SyncStarted(node) | Occurrence::SyncEnded { node, .. } => WaitEnd::ForcedWrite(node),
            Occurrence::Operation { id, .. } => WaitEnd::Operation(id),
            Occurrence::Fact(node, kind) => WaitEnd::Fact(node, kind),
            Occurrence::Status(..) | Occurrence::Fault(_) => WaitEnd::Fault,
        }
    }
}

/// The occasions on which the queries see an event.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// The event occurs.
    Event,
    /// A message that had no latency when it was sent has got one.
    LateLatency,
    /// The run has ended, and the operation is still open.
    OpenOperation,
}

impl Pass {
    fn concerns(self, query: &Query) -> bool {
        match self {
            Pass::Event => true,
            Pass::LateLatency => matches!(query, Query::Latencies(_) | Query::Waits(_)),
            Pass::OpenOperation => matches!(query, Query::Latencies(_) | Query::Waits(_) | Query::Sizes(_)),
        }
    }
}

/// An event as selections see it.
#[derive(Clone, Copy)]
struct Row {
    at: Time,
    leader: Option<NodeId>,
    source: EventSource,
    status: EventStatus,
    kind: &'static str,
    role: Option<MessagePurpose>,
    node: Option<NodeId>,
    to: Option<NodeId>,
    client: Option<NodeId>,
    link: &'static str,
    bytes: u64,
    latency: Option<Nanos>,
    is_refused_while_down: bool,
    end: WaitEnd,
}

impl Row {
    fn is_in(&self, selection: &Selection) -> bool {
        let passes = |filter: &Option<NodeFilter>, node| filter.as_ref().is_none_or(|filter| filter.selects(node, self.leader));
        selection.source == self.source
            && selection.period.contains(&self.at)
            && selection.statuses.contains(&self.status)
            && selection.kinds.as_ref().is_none_or(|kinds| kinds.contains(&self.kind))
            && selection.roles.as_ref().is_none_or(|roles| self.role.is_some_and(|role| roles.contains(&role)))
            && (passes(&selection.node, self.node) || passes(&selection.node, self.to))
            && passes(&selection.from, self.node)
            && passes(&selection.to, self.to)
            && passes(&selection.client, self.client)
            && selection.links.as_ref().is_none_or(|links| links.contains(&self.link))
    }
}

/// The state of one query.
#[derive(Clone, Default)]
struct Progress {
    values: EventValues,
    /// The time from which [`Query::First`] or [`Query::Last`] counts now.
    start: Option<Time>,
    /// For [`Query::Last`], the latest event since `start`.
    latest: Option<(Time, WaitEnd)>,
    /// For [`Query::Waits`], the number of selected events.
    event_count: u64,
    /// For [`Query::Waits`], the operations that are open at the end.
    open_operations: Vec<OpId>,
    /// For [`Query::Totals`], by node. It grows as needed.
    totals: Vec<u64>,
}

impl Progress {
    fn add_to_waits(&mut self, pass: Pass, row: &Row, selection: &Selection) {
        if let (Pass::OpenOperation, WaitEnd::Operation(id)) = (pass, row.end) {
            return self.open_operations.push(id);
        }
        self.event_count += u64::from(pass == Pass::Event);
        // Such a refusal is no answer, unless the selection asks for refusals by their status.
        let is_unserved = row.is_refused_while_down && selection.statuses.contains(&EventStatus::Unknown);
        if let Some(latency) = row.latency.filter(|_| !is_unserved) {
            self.values.add(latency);
        }
    }

    fn finish_waits(&mut self, operations: &[OperationOutcome], end: Time) {
        self.values.unfinished_count = self.event_count.saturating_sub(self.values.count());
        for start in self.open_operations.iter().filter_map(|id| operations[id.index()].invoked()) {
            self.values.add_open_waits(start, end, 1);
        }
    }

    fn add_to_total(&mut self, node: NodeId, amount: u64) {
        if self.totals.len() <= node.index() {
            self.totals.resize(node.index() + 1, 0);
        }
        self.totals[node.index()] += amount;
    }

    fn keep_latest(&mut self) {
        if let (Some(start), Some((at, end))) = (self.start, self.latest.take()) {
            self.values.add_ended_by(start, Some(at), end);
        }
    }
}

#[derive(Clone)]
pub(crate) struct Gatherer {
    asked: Arc<EventQueries>,
    /// One entry for each query.
    progress: Vec<Progress>,
    /// Has a bit for each [`EventSource`] that a query selects from.
    sources: u8,
    message_kinds: &'static [MessageKind],
    fact_kinds: &'static [FactKind],
}

impl Gatherer {
    pub(crate) fn start(
        asked: &Arc<EventQueries>,
        message_kinds: &'static [MessageKind],
        fact_kinds: &'static [FactKind],
    ) -> Box<Gatherer> {
        let begin = |query: &Query| {
            let counts_from_zero = matches!(query, Query::First { since: None, .. } | Query::Last { since: None, .. });
            Progress { start: counts_from_zero.then_some(Time::ZERO), ..Progress::default() }
        };
        Box::new(Gatherer {
            asked: asked.clone(),
            sources: asked
                .queries
                .iter()
                .flat_map(Query::selections)
                .fold(0, |bits, selection| bits | 1 << selection.source as u8),
            progress: asked.queries.iter().map(begin).collect(),
            message_kinds,
            fact_kinds,
        })
    }

    pub(crate) fn keep_waits(&mut self) {
        self.progress.iter_mut().for_each(|progress| progress.values.waits = Some(Vec::new()));
    }

    pub(crate) fn answer_with_states(&mut self, query: usize, states: Snapshot) {
        self.progress[query].values.states = states;
    }

    pub(crate) fn answer_with_sent_bytes(&mut self, bytes_by_node: &mut dyn Iterator<Item = u64>) {
        if let Some(query) = self.asked.queries.iter().position(|query| *query == Query::SentBytes) {
            bytes_by_node.for_each(|bytes| self.progress[query].values.add(bytes));
        }
    }

    pub(crate) fn needs_messages(&self) -> bool {
        self.selects(EventSource::Messages)
    }

    #[inline]
    fn selects(&self, source: EventSource) -> bool {
        self.sources >> source as u8 & 1 != 0
    }

    #[cold]
    #[inline(never)]
    pub(crate) fn add(&mut self, at: Time, leader: Option<NodeId>, event: &Occurrence<'_>, convergence: &mut Convergence) {
        let source = match event {
            Occurrence::Message { .. } => EventSource::Messages,
            Occurrence::SyncStarted(_) | Occurrence::SyncEnded { .. } => EventSource::ForcedWrites,
            Occurrence::Operation { .. } => EventSource::Operations,
            Occurrence::Fact(..) => EventSource::Facts,
            Occurrence::Status(..) | Occurrence::Fault(_) => EventSource::Faults,
        };
        if self.selects(source) {
            self.add_to(Pass::Event, at, leader, event, convergence);
        }
    }

    /// Adds the latency of a message that was added without one.
    pub(crate) fn add_latency(
        &mut self,
        at: Time,
        leader: Option<NodeId>,
        event: &Occurrence<'_>,
        convergence: &mut Convergence,
    ) {
        self.add_to(Pass::LateLatency, at, leader, event, convergence);
    }

    /// Shows the queries of latencies and counts each operation that is still open at `end`, as if its client had just given up.
    pub(crate) fn add_open_operations(
        &mut self,
        end: Time,
        leader: Option<NodeId>,
        (outcomes, generated): (&[OperationOutcome], &[Access]),
        convergence: &mut Convergence,
    ) {
        if !self.selects(EventSource::Operations) {
            return;
        }
        // A period excludes its end.
        let last_instant = Time(end.0.saturating_sub(1));
        let operations = (0..).map(OpId).zip(outcomes);
        for (id, open) in operations.filter(|(_, outcome)| outcome.invoked().is_some() && outcome.ended().is_none()) {
            let mut outcome = open.clone();
            outcome.record_giving_up(end);
            let event = Occurrence::Operation { id, outcome: &outcome, generated, is_refused_while_down: false };
            self.add_to(Pass::OpenOperation, last_instant, leader, &event, convergence);
        }
    }

    fn add_to(&mut self, pass: Pass, at: Time, leader: Option<NodeId>, event: &Occurrence<'_>, convergence: &mut Convergence) {
        let status = EventStatus::Started;
        let row = |source, kind, node| Row {
            at,
            leader,
            source,
            status,
            kind,
            role: None,
            node,
            to: None,
            client: None,
            link: "",
            bytes: 0,
            latency: None,
            is_refused_while_down: false,
            end: event.as_end(),
        };
        let row = match *event {
            Occurrence::Message { kind, .. } if self.message_kinds[kind].role == MessagePurpose::Client => return,
            Occurrence::Message { kind, retry, from, to, class, bytes, delay } => Row {
                role: Some(role_of(self.message_kinds[kind], retry)),
                to: Some(to),
                link: self.asked.link_classes.get(usize::from(class.0 - LinkClass::FIRST.0)).copied().unwrap_or_default(),
                bytes,
                latency: delay,
                ..row(EventSource::Messages, self.message_kinds[kind].name, Some(from))
            },
            Occurrence::SyncStarted(node) => row(EventSource::ForcedWrites, "", Some(node)),
            Occurrence::SyncEnded { node, requested_at } => {
                let latency = Some(at.since(requested_at));
                Row { status: EventStatus::Ok, latency, ..row(EventSource::ForcedWrites, "", Some(node)) }
            }
            Occurrence::Operation { id, outcome, generated, is_refused_while_down } => {
                let planned = &self.asked.planned_accesses;
                let access = planned.get(id.index()).or_else(|| generated.get(id.index() - planned.len()));
                let kind = access.map_or("", |access| Selection::OPERATION_KINDS[*access as usize]);
                let latency = outcome.completed().zip(outcome.invoked()).map(|(end, start)| end.since(start));
                let client = self.asked.client_homes.get(outcome.client as usize).copied().flatten();
                let row = row(EventSource::Operations, kind, Some(outcome.to));
                Row { status: status_of(outcome), latency, client, is_refused_while_down, ..row }
            }
            Occurrence::Fact(node, kind) => row(EventSource::Facts, self.fact_kinds[kind].name, Some(node)),
            Occurrence::Status(node, kind) => row(EventSource::Faults, kind, Some(node)),
            Occurrence::Fault(fault) => match (fault_kind(fault), fault.affected_nodes()) {
                (None, _) => return,
                (Some(kind), None) => row(EventSource::Faults, kind, None),
                (Some(kind), Some(nodes)) => {
                    return nodes
                        .iter()
                        .for_each(|node| self.add_row(pass, &row(EventSource::Faults, kind, Some(node)), convergence));
                }
            },
        };
        self.add_row(pass, &row, convergence);
    }

    fn add_row(&mut self, pass: Pass, row: &Row, convergence: &mut Convergence) {
        for (index, (query, progress)) in self.asked.queries.iter().zip(&mut self.progress).enumerate() {
            match query {
                _ if !pass.concerns(query) => {}
                Query::Sizes(events) if pass == Pass::OpenOperation => {
                    if let (WaitEnd::Operation(id), true) = (row.end, row.is_in(events)) {
                        progress.values.operations.push(id);
                    }
                }
                Query::Sizes(events) if row.is_in(events) => progress.values.add(row.bytes),
                Query::Latencies(events) if row.is_in(events) => {
                    if let WaitEnd::Operation(id) = row.end
                        && events.statuses.contains(&EventStatus::Unknown)
                    {
                        progress.values.operations.push(id);
                    }
                    if let Some(latency) = row.latency {
                        // A message is an event when it leaves, and the others when they end.
                        let start = if row.source == EventSource::Messages { row.at } else { Time(row.at.0 - latency) };
                        progress.values.add_ended_by(start, Some(start + latency), row.end);
                    }
                }
                Query::Waits(events) if row.is_in(events) => progress.add_to_waits(pass, row, events),
                Query::Totals { events, is_of_bytes, is_by_receiver, .. } if row.is_in(events) => {
                    if let Some(node) = if *is_by_receiver { row.to } else { row.node } {
                        progress.add_to_total(node, if *is_of_bytes { row.bytes } else { 1 });
                    }
                }
                Query::First { events, since } => {
                    if let Some(start) = progress.start.take_if(|_| row.is_in(events)) {
                        progress.values.add_ended_by(start, Some(row.at), row.end);
                    }
                    if since.as_ref().is_some_and(|since| row.is_in(since)) {
                        progress.start.get_or_insert(row.at);
                    }
                }
                Query::Last { events, since } => {
                    if row.is_in(events) {
                        progress.latest = Some((row.at, row.end));
                    }
                    if since.as_ref().is_some_and(|since| row.is_in(since)) {
                        progress.keep_latest();
                        progress.start = Some(row.at);
                    }
                }
                Query::CatchUp { since, .. } if row.is_in(since) => convergence.start_catch_up(row.at, index),
                _ => {}
            }
        }
    }

    /// The answer to each query.
    pub(crate) fn finish(
        &mut self,
        convergence: &mut Convergence,
        operations: &[OperationOutcome],
        end: Time,
    ) -> Vec<EventValues> {
        let mut answers = Vec::new();
        for (query, mut progress) in self.asked.queries.iter().zip(self.progress.drain(..)) {
            progress.keep_latest();
            match (query, progress.start) {
                (Query::First { .. }, Some(start)) => progress.values.add_wait(start, None),
                (Query::Waits(_), _) => progress.finish_waits(operations, end),
                (Query::Totals { nodes, .. }, _) => {
                    nodes.iter().for_each(|node| progress.values.add(progress.totals.get(node.index()).copied().unwrap_or(0)));
                }
                _ => {}
            }
            answers.push(progress.values);
        }
        convergence.finish_arrivals(&mut answers, operations, end);
        answers
    }
}

fn status_of(operation: &OperationOutcome) -> EventStatus {
    match operation.status {
        _ if operation.ended().is_none() => EventStatus::Started,
        OperationStatus::Ok => EventStatus::Ok,
        OperationStatus::Refused => EventStatus::Refused,
        OperationStatus::Unknown | OperationStatus::Unsent => EventStatus::Unknown,
    }
}
