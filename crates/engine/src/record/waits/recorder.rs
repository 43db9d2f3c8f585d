//! Adds the steps of replicas to the wait graph: timers, disks, faults and updates.

use super::clients::WaitingClient;
use super::{Awaited, Owners, Step, StepId, WaitGraph};
use crate::base::collections::{ChunkMap, HashMap};
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::time::{Nanos, Time};
use crate::protocol::actor::TimerRole;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::{MessageKey, TraceEventKind};
use std::collections::VecDeque;

/// No hash map is iterated.
#[derive(Clone, Default)]
pub(crate) struct WaitRecorder {
    pub(super) graph: WaitGraph,
    nodes: Vec<NodeWaits>,
    pub(super) clients: ChunkMap<OpId, WaitingClient>,
    /// The last step of each undelivered message, and what delays it from then on.
    pub(super) messages: HashMap<MessageKey, (StepId, Delay)>,
    /// The stages of the message that is sent next, each with the time from the send to its end.
    pub(super) next_stages: Vec<(Delay, Nanos)>,
    /// Whether the message that is sent next enters a TCP connection, which gives its stages later.
    pub(super) enters_connection: bool,
    /// The last step of the message that was lost last.
    pub(super) last_loss: StepId,
    /// The step that set each timer, and its deadline.
    timers: HashMap<(NodeId, u8), (StepId, Time)>,
    delayed_sends: HashMap<u64, (StepId, Delay)>,
    /// When the message that is sent next entered its host's outbox, and when the host began to send it.
    pub(crate) next_sending: Option<(Time, Time)>,
}

/// A crash resets all fields.
#[derive(Clone, Default)]
pub(super) struct NodeWaits {
    pub(super) handler: StepId,
    /// The cause of the handler's next effect: the handler, or the step in which it has resumed an operation.
    pub(super) cause: StepId,
    pub(super) holds: ChunkMap<OpId, (StepId, Delay)>,
    /// The step that started each named timeout.
    pub(super) timeouts: ChunkMap<(OpId, &'static str), StepId>,
    /// The owners of the records that no forced write covers yet.
    appended: Vec<Owners>,
    /// The handler that appended the first of those records.
    first_appender: Option<StepId>,
    requested_writes: VecDeque<StepId>,
    /// The forced writes of which the node has not been told yet, each with the owners of the step that requested it.
    completed_writes: VecDeque<(StepId, Owners)>,
    disk_free_since: Time,
    digest: Option<u64>,
    last_crash: StepId,
}

impl WaitRecorder {
    pub(crate) fn new() -> Box<WaitRecorder> {
        let mut recorder = Box::<WaitRecorder>::default();
        recorder.graph.steps.push(Step {
            at: Time::ZERO,
            node: NodeId(0),
            previous: 0,
            delay: Delay::None,
            awaited: Awaited::Nothing,
            owners: Owners::default(),
            is_handler: false,
        });
        recorder
    }

    pub(crate) fn is_full(&self) -> bool {
        self.graph.steps.len() >= WaitGraph::STEPS_MAX || self.graph.owners.len() >= 8 * WaitGraph::STEPS_MAX
    }

    pub(crate) fn finish(mut self, ended: Time) -> WaitGraph {
        while let Some((&operation, _)) = self.clients.first_key_value() {
            self.end_client_wait(ended, operation, Delay::Unanswered);
            self.close_operation(operation);
        }
        self.graph
    }

    pub(super) fn node(&mut self, node: NodeId) -> &mut NodeWaits {
        if self.nodes.len() <= node.index() {
            self.nodes.resize_with(node.index() + 1, NodeWaits::default);
        }
        &mut self.nodes[node.index()]
    }

    /// A step that continues `previous`, for the same owners.
    pub(super) fn after(&self, previous: StepId, at: Time, node: NodeId, delay: Delay) -> Step {
        Step { at, node, previous, delay, is_handler: false, ..*self.graph.step(previous) }
    }

    pub(super) fn push(&mut self, step: Step) -> StepId {
        let id = self.graph.steps.len() as StepId;
        let WaitGraph { steps, owners, visits, .. } = &mut self.graph;
        steps.push(step);
        if step.is_handler && !self.clients.is_empty() {
            let operations = &owners[step.owners.start as usize..][..step.owners.count as usize];
            for operation in operations.iter().filter(|operation| self.clients.contains_key(*operation)) {
                visits.entry((*operation, step.node)).or_default().push(id);
            }
        }
        id
    }

    /// Adds a step unless it would take no time.
    pub(super) fn extend(&mut self, previous: StepId, at: Time, node: NodeId, delay: Delay) -> StepId {
        if at > self.graph.step(previous).at { self.push(self.after(previous, at, node, delay)) } else { previous }
    }

    pub(super) fn start_handler(&mut self, step: Step) -> StepId {
        let id = self.push(Step { is_handler: true, ..step });
        let node = self.node(step.node);
        (node.handler, node.cause) = (id, id);
        id
    }

    /// The further effects of the running handler work for this operation.
    pub(crate) fn resume_operation(&mut self, at: Time, node: NodeId, operation: OpId) {
        let (handler, owners) = (self.node(node).handler, self.graph.add_owners(vec![operation]));
        let step = Step { owners, awaited: Awaited::Nothing, is_handler: true, ..self.after(handler, at, node, Delay::None) };
        self.node(node).cause = self.push(step);
    }

    pub(crate) fn set_timer(&mut self, node: NodeId, timer: u8, deadline: Time) {
        let cause = self.node(node).cause;
        self.timers.insert((node, timer), (cause, deadline));
    }

    pub(crate) fn fire_timer(&mut self, at: Time, node: NodeId, timer: u8, role: TimerRole) {
        let (cause, deadline) = self.timers.remove(&(node, timer)).unwrap_or((0, at));
        let pause = self.graph.pauses.get(&node).and_then(|pauses| pauses.last()).filter(|(_, resumed)| *resumed == at);
        let due = pause.map_or(at, |(paused, _)| deadline.clamp(*paused, at));
        let mut step = self.after(cause, due, node, Delay::Timer);
        if role == TimerRole::Continuation {
            (step.delay, step.awaited) = (Delay::Processing, Awaited::Nothing);
        } else {
            let is_periodic = step.awaited == Awaited::Timer(timer);
            step.owners = if is_periodic { Owners::default() } else { Owners { are_uncertain: true, ..step.owners } };
            step.awaited = Awaited::Timer(timer);
        }
        if due < at {
            let fired = self.push(step);
            step = self.after(fired, at, node, Delay::Paused);
        }
        self.start_handler(step);
    }

    pub(crate) fn delay_send(&mut self, node: NodeId, number: u64, reason: Delay) {
        let cause = self.node(node).cause;
        self.delayed_sends.insert(number, (cause, reason));
    }

    pub(crate) fn release_send(&mut self, at: Time, node: NodeId, number: u64) {
        let Some((cause, reason)) = self.delayed_sends.remove(&number) else { return };
        let released = match reason {
            // This time becomes a part of the message.
            Delay::Sending => cause,
            _ => self.push(Step { awaited: Awaited::Nothing, ..self.after(cause, at, node, reason) }),
        };
        let node = self.node(node);
        (node.handler, node.cause) = (released, released);
    }

    pub(crate) fn append(&mut self, node: NodeId) {
        let NodeWaits { handler, cause, .. } = *self.node(node);
        self.node(node).first_appender.get_or_insert(handler);
        let owners = self.graph.step(cause).owners;
        let appended = &mut self.node(node).appended;
        if appended.last() != Some(&owners) {
            appended.push(owners);
        }
    }

    pub(crate) fn request_write(&mut self, at: Time, node: NodeId) {
        let (cause, appended) = (self.node(node).cause, std::mem::take(&mut self.node(node).appended));
        let owners = match appended[..] {
            [] => self.graph.step(cause).owners,
            [owners] => owners,
            _ => {
                let all = appended.iter().flat_map(|owners| self.graph.operations(*owners)).copied().collect();
                Owners { are_uncertain: appended.iter().all(|owners| owners.are_uncertain), ..self.graph.add_owners(all) }
            }
        };
        let request = self.push(Step { owners, awaited: Awaited::ForcedWrite, ..self.after(cause, at, node, Delay::None) });
        self.node(node).requested_writes.push_back(request);
        let (handler, first_appender) = (self.node(node).handler, self.node(node).first_appender.take());
        if self.graph.step(handler).awaited == Awaited::ForcedWrite && first_appender.is_some_and(|first| first != handler) {
            self.graph.grouped_writes.insert(request);
        }
    }

    /// A disk completes its writes in the order of their requests.
    pub(crate) fn complete_write(&mut self, at: Time, node: NodeId) {
        let Some(request) = self.node(node).requested_writes.pop_front() else { return };
        let free_since = std::mem::replace(&mut self.node(node).disk_free_since, at);
        let started = self.extend(request, free_since, node, Delay::DiskQueue);
        let completed = self.push(self.after(started, at, node, Delay::Disk));
        let requesters = self.graph.step(self.graph.step(request).previous).owners;
        self.node(node).completed_writes.push_back((completed, requesters));
    }

    pub(crate) fn notify_of_write(&mut self, at: Time, node: NodeId) {
        let Some((completed, requesters)) = self.node(node).completed_writes.pop_front() else { return };
        let handler = self.start_handler(self.after(completed, at, node, Delay::Paused));
        // A write also takes along records for which nobody waits, so it need not have advanced their operations.
        for operation in Vec::from(self.graph.operations(self.graph.step(handler).owners)) {
            if self.graph.operations(requesters).binary_search(&operation).is_err() {
                self.forget_visit(operation, node, handler);
            }
        }
    }

    pub(super) fn forget_visit(&mut self, operation: OpId, node: NodeId, handler: StepId) {
        self.graph.visits.entry((operation, node)).or_default().pop_if(|visit| *visit == handler);
    }

    pub(crate) fn change_status(&mut self, at: Time, node: NodeId, change: TraceEventKind) {
        if let Some((_, resumed)) = self.graph.pauses.get_mut(&node).and_then(|pauses| pauses.last_mut()) {
            *resumed = at.min(*resumed);
        }
        match change {
            TraceEventKind::Crash => {
                *self.node(node) = NodeWaits::default();
                self.node(node).last_crash = self.start_handler(self.after(0, at, node, Delay::UntilCrash));
                self.gain(at, node, None);
            }
            TraceEventKind::Restart => {
                let crash = self.node(node).last_crash;
                self.start_handler(self.after(crash, at, node, Delay::Down));
            }
            TraceEventKind::Pause => self.graph.pauses.entry(node).or_default().push((at, Time::NEVER)),
            _ => {}
        }
    }

    pub(crate) fn state_fact(&mut self, node: NodeId, kind: Option<usize>) {
        let cause = self.node(node).cause;
        self.graph.facts.extend(kind.map(|kind| (cause, kind)));
    }

    /// `None` if the replica has withdrawn.
    pub(crate) fn publish(&mut self, at: Time, node: NodeId, digest: Option<u64>) {
        if std::mem::replace(&mut self.node(node).digest, digest) != digest {
            self.gain(at, node, None);
        }
    }

    /// Ignores an update that the replica has held since its last crash.
    pub(crate) fn gain(&mut self, at: Time, node: NodeId, update: Option<UpdateId>) {
        let NodeWaits { handler, last_crash, .. } = *self.node(node);
        let gains = self.graph.gains.entry((update, node)).or_default();
        if update.is_none() || gains.last().is_none_or(|gain| *gain < last_crash) {
            gains.push(handler);
            self.graph.gains_by_time.insert((at, update, handler));
        }
    }
}
