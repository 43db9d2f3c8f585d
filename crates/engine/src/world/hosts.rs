//! Models the processing time of hosts, the machines that run replicas. Messages and requests queue in an inbox and are served
//! one at a time in FIFO order. The handler runs when the service time has elapsed. A full inbox drops new arrivals or crashes
//! the host, depending on its overflow policy. `chain` has the messages that led to an event.

mod outbox;

use super::triggers::NodeAction;
use super::{NodeStatus, TimelineEvent, World};
use crate::base::chain::Chain;
use crate::base::histogram::WaitTimes;
use crate::base::id::{NodeId, OpId};
use crate::base::latency::{RandomDuration, Sampler};
use crate::base::link::{DropCause, LinkClass};
use crate::base::message::{Message, MessageKind};
use crate::base::meter::{Meter, MeteredLoad, QueueId};
use crate::base::queue::Key;
use crate::base::random::StreamKey;
use crate::base::service::Server;
use crate::base::time::{Nanos, Time};
use crate::config::script::NodeDraw;
use crate::config::setup::{HostGroup, KindService, OverflowPolicy, Setup, TimePerByte};
use crate::measure::ledger::Observer;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::MessageKey;
use crate::world::schedule::{Event, Schedule};
use outbox::{QueuedSend, SendTime};
use std::collections::VecDeque;

#[derive(Clone, Debug)]
pub(super) enum WorkItem<M> {
    Message(Envelope<M>),
    /// A client's request, with its message number.
    Request(OpId, u32),
}

impl<M: Message> WorkItem<M> {
    fn key(&self) -> MessageKey {
        match self {
            WorkItem::Request(_, number) => MessageKey::Request(*number),
            WorkItem::Message(envelope) => envelope.key.into(),
        }
    }

    /// An index into [`HostKind::services`].
    fn service_index(&self) -> usize {
        match self {
            WorkItem::Request(..) => 0,
            WorkItem::Message(envelope) => 1 + envelope.message.kind(),
        }
    }
}

/// A message that has arrived at its receiver.
#[derive(Clone, Debug)]
pub(crate) struct Envelope<M> {
    pub(crate) key: Key,
    pub(crate) class: LinkClass,
    /// The original sender, even if other replicas relayed the message.
    pub(crate) origin: NodeId,
    pub(crate) message: M,
}

#[derive(Clone, Debug)]
struct QueuedWork<M> {
    work: WorkItem<M>,
    chain: Chain,
    arrived_at: Time,
}

#[derive(Clone, Debug)]
pub(crate) struct HostStates<M> {
    /// The key of the random streams for service times.
    pub(super) key: StreamKey,
    kinds: Vec<HostKind>,
    /// One entry per replica. Empty if no host has a service time.
    by_node: Vec<Host<M>>,
    /// How long messages and requests waited before their service began.
    pub(crate) waits: WaitTimes,
    pub(super) meter: Meter,
}

#[derive(Clone, Debug)]
struct HostKind {
    /// The service times of clients' requests, and then of each kind of message. `None` bypasses the inbox.
    services: Vec<Option<Sampler>>,
    service_per_byte: Option<TimePerByte>,
    send_time: Option<SendTime>,
    inbox_capacity: Option<u32>,
    overflow: OverflowPolicy,
}

impl HostKind {
    fn new(hosts: &HostGroup, usual_service: &RandomDuration, names: &[&str]) -> HostKind {
        let service_of = |name: &&str| {
            let exception = hosts.services_by_kind.iter().find(|exception| exception.kind == *name);
            exception.map_or(Some(usual_service), |exception| exception.service.as_ref()).map(RandomDuration::sampler)
        };
        HostKind {
            services: names.iter().map(service_of).collect(),
            service_per_byte: hosts.service_per_byte,
            send_time: SendTime::new(hosts),
            inbox_capacity: hosts.inbox,
            overflow: hosts.overflow,
        }
    }
}

/// What a host's processor works on: the head of its inbox, or that of its outbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Job {
    Receiving,
    Sending { since: Time },
}

#[derive(Clone, Debug)]
struct Host<M> {
    /// An index into [`HostStates::kinds`]; `None` if the host has no service time.
    kind: Option<u32>,
    inbox: VecDeque<QueuedWork<M>>,
    outbox: VecDeque<QueuedSend>,
    job: Option<Job>,
    /// Tracks the remaining time of the job.
    server: Server,
    /// The number of services started. Indexes the random draws.
    services_started: u32,
    /// Incremented whenever a completion is scheduled. A completion event of an older generation is stale.
    completion_generation: u32,
    /// The total service time up to the last interruption.
    busy_ns: Nanos,
    /// Whether the host crashed on a full inbox and is due to restart automatically.
    restart_pending: bool,
    queue_id: QueueId,
}

impl<M> Host<M> {
    fn new(id: NodeId) -> Host<M> {
        Host {
            kind: None,
            inbox: VecDeque::new(),
            outbox: VecDeque::new(),
            job: None,
            server: Server::new(),
            services_started: 0,
            completion_generation: 0,
            busy_ns: 0,
            restart_pending: false,
            queue_id: QueueId::new(id, None),
        }
    }

    fn pause_server(&mut self, now: Time, meter: &mut Meter) {
        self.meter_service(now, meter);
        self.busy_ns = self.busy_ns.saturating_add(self.server.pause(now));
    }

    /// Reports the service time since the last interruption.
    fn meter_service(&mut self, now: Time, meter: &mut Meter) {
        meter.record_busy(&mut self.queue_id, Time(now.0 - self.server.busy_time(now)), now);
    }
}

impl<M> HostStates<M> {
    pub(super) fn new(run: &Setup, message_kinds: &[MessageKind], key: StreamKey) -> HostStates<M> {
        let names = || std::iter::once(KindService::CLIENT_REQUEST).chain(message_kinds.iter().map(|kind| kind.name));
        for KindService { kind, .. } in run.hosts.iter().flat_map(|hosts| &hosts.services_by_kind) {
            assert!(names().any(|name| name == *kind), "the protocol has no kind of message {kind:?}");
        }
        let (mut kinds, mut by_node) = (Vec::new(), Vec::new());
        for hosts in &run.hosts {
            let Some(service) = &hosts.service else { continue };
            by_node.extend((by_node.len() as u32..run.nodes).map(|id| Host::new(NodeId(id))));
            hosts.nodes.iter().for_each(|node| by_node[node.index()].kind = Some(kinds.len() as u32));
            kinds.push(HostKind::new(hosts, service, &names().collect::<Vec<_>>()));
        }
        HostStates { key, kinds, by_node, waits: WaitTimes::default(), meter: Meter::new(&run.settings.metered_periods) }
    }

    pub(crate) fn finish_metering(&mut self, now: Time) -> MeteredLoad {
        self.by_node.iter_mut().for_each(|host| host.meter_service(now, &mut self.meter));
        self.meter.finish()
    }

    #[inline(always)]
    pub(super) fn inbox_len(&self, id: NodeId) -> u32 {
        self.by_node.get(id.index()).map_or(0, |host| host.inbox.len() as u32)
    }

    /// The host with the longest total service time up to `now`, and that time.
    pub(crate) fn busiest(&self, now: Time) -> Option<(NodeId, Nanos)> {
        let busy_time =
            |(id, host): (usize, &Host<M>)| (NodeId(id as u32), host.busy_ns.saturating_add(host.server.busy_time(now)));
        let serving = self.by_node.iter().enumerate().filter(|(_, host)| host.kind.is_some());
        serving.map(busy_time).max_by_key(|&(id, busy)| (busy, std::cmp::Reverse(id)))
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Queues a message or request in the host's inbox, or handles it immediately if it has no service time.
    #[cold]
    #[inline(never)]
    pub(super) fn enqueue_work(&mut self, id: NodeId, chain: Chain, work: WorkItem<A::Message>) {
        // Exploration may deliver any message next, so it needs no queues.
        let host = self.hosts.by_node.get_mut(id.index()).filter(|_| self.exploration_script.is_none());
        let Some((host, kind)) = host.and_then(|host| host.kind.map(|kind| (host, kind))) else {
            return self.perform_work(id, chain, work);
        };
        let HostKind { services, inbox_capacity, overflow, .. } = &self.hosts.kinds[kind as usize];
        if services[work.service_index()].is_none() {
            return self.perform_work(id, chain, work);
        }
        if inbox_capacity.is_some_and(|capacity| host.inbox.len() >= capacity as usize) {
            let overflow = *overflow;
            self.hosts.meter.record_drop(&mut host.queue_id, self.now);
            self.drop_work(id, work, DropCause::Inbox);
            return self.handle_overflow(id, overflow);
        }
        self.recorder.waits(|waits| waits.advance(self.now, id, work.key(), Delay::HostQueue));
        host.inbox.push_back(QueuedWork { work, chain, arrived_at: self.now });
        if host.job.is_none() {
            self.start_service(id);
        }
    }

    /// Starts serving the head of the inbox, if any.
    fn start_service(&mut self, id: NodeId) {
        let host = &mut self.hosts.by_node[id.index()];
        let (Some(head), Some(kind)) = (host.inbox.front(), host.kind) else { return };
        self.recorder.waits(|waits| waits.advance(self.now, id, head.work.key(), Delay::Processing));
        self.hosts.waits.record(self.now.since(head.arrived_at));
        self.hosts.meter.record_job(&mut host.queue_id, self.now, self.now.since(head.arrived_at));
        let kind = &self.hosts.kinds[kind as usize];
        let service = kind.services[head.work.service_index()].as_ref();
        let service = service.expect("work without a service time is never queued");
        let recorded = match head.work {
            WorkItem::Request(operation, _) => self.links.recorded.service_time(operation),
            WorkItem::Message(_) => None,
        };
        let drawn = recorded.unwrap_or_else(|| service.sample(self.hosts.key.draw(id.0, host.services_started)));
        let bytes = || match &head.work {
            WorkItem::Request(operation, number) => self.links.wire_len(&self.operations.request(*operation, *number)),
            WorkItem::Message(envelope) => self.links.wire_len(&envelope.message),
        };
        let time_of_bytes = kind.service_per_byte.map_or(0, |time| time.of(bytes()));
        self.start_job(id, Job::Receiving, drawn, time_of_bytes);
    }

    fn start_job(&mut self, id: NodeId, job: Job, drawn: Nanos, time_of_bytes: Nanos) {
        let host = &mut self.hosts.by_node[id.index()];
        host.job = Some(job);
        host.services_started = host.services_started.wrapping_add(1);
        let duration = self.resolve_draw(NodeDraw::Service, id, drawn, 0..=Nanos::MAX).saturating_add(time_of_bytes);
        let end = self.hosts.by_node[id.index()].server.start_job(self.now, duration);
        self.schedule_service(id, end);
    }

    fn resume_service(&mut self, id: NodeId) {
        let end = self.hosts.by_node[id.index()].server.resume(self.now);
        self.schedule_service(id, end);
    }

    /// Schedules the end of the current service, and invalidates any completion scheduled earlier.
    fn schedule_service(&mut self, id: NodeId, end: Time) {
        let host = &mut self.hosts.by_node[id.index()];
        host.completion_generation = host.completion_generation.wrapping_add(1);
        let generation = host.completion_generation;
        let node = &mut self.nodes[id.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(id)) };
        let key = Key::new(end.0, node.rank, sequence);
        self.schedule.push_event(key, id, Chain::EMPTY, Event::ServiceDone(generation));
    }

    /// Handles the end of a service, unless the host was interrupted since this event was scheduled.
    #[inline(never)]
    pub(super) fn finish_service(&mut self, id: NodeId, generation: u32) {
        let host = &mut self.hosts.by_node[id.index()];
        if host.completion_generation != generation || !host.server.is_working() {
            return;
        }
        host.pause_server(self.now, &mut self.hosts.meter);
        if let Some(Job::Sending { since }) = host.job.take() {
            self.finish_send(id, since);
        } else {
            let job = host.inbox.pop_front().expect("the message being handled is still in the inbox");
            if !self.has_send_time(id) {
                self.start_service(id);
            }
            self.perform_work(id, job.chain, job.work);
        }
        self.start_next_job(id);
    }

    /// Lets an idle host empty its outbox before it turns to its inbox, as a single thread does.
    fn start_next_job(&mut self, id: NodeId) {
        let host = &self.hosts.by_node[id.index()];
        if host.job.is_some() || self.nodes[id.index()].status != NodeStatus::Up {
            return;
        }
        if host.outbox.is_empty() { self.start_service(id) } else { self.start_send(id) }
    }

    /// Passes a message or request to its handler. Cold, so that handlers are inlined into [`World::deliver_or_enqueue`] instead.
    #[cold]
    #[inline(never)]
    pub(super) fn perform_work(&mut self, id: NodeId, chain: Chain, work: WorkItem<A::Message>) {
        match work {
            WorkItem::Message(envelope) => {
                let (kind, class) = (envelope.message.kind(), envelope.class);
                self.deliver(envelope, id, chain);
                if class.joins_replicas() {
                    self.notify_triggers(id, NodeAction::Received(kind));
                }
            }
            WorkItem::Request(operation, number) => self.handle_request(id, chain, operation, number),
        }
    }

    fn drop_work(&mut self, id: NodeId, work: WorkItem<A::Message>, cause: DropCause) {
        match work {
            WorkItem::Message(envelope) => self.drop_message(&envelope, id, cause),
            WorkItem::Request(operation, number) => self.reject_request(id, operation, number, cause),
        }
    }

    /// Crashes a host with a full inbox, if that is its policy.
    fn handle_overflow(&mut self, id: NodeId, overflow: OverflowPolicy) {
        let OverflowPolicy::Crash { restart_after } = overflow else { return };
        self.overflows += 1;
        self.crash(id);
        if let Some(delay) = restart_after {
            self.hosts.by_node[id.index()].restart_pending = true;
            let incarnation = self.nodes[id.index()].incarnation;
            self.timeline.add(self.now + delay, TimelineEvent::HostRestart(id, incarnation));
        }
    }

    /// Restarts a host that crashed because of a full inbox, unless a fault keeps it down.
    pub(super) fn restart_overflowed_host(&mut self, id: NodeId, incarnation: u16) {
        // If the host has crashed again since this event was scheduled, its pending restart belongs to the later crash.
        if self.nodes[id.index()].incarnation == incarnation && self.cancel_overflow_restart(id) {
            self.restart(id);
        }
    }

    /// Cancels the automatic restart of a host that crashed on a full inbox. Returns whether a restart was pending.
    pub(super) fn cancel_overflow_restart(&mut self, id: NodeId) -> bool {
        self.hosts.by_node.get_mut(id.index()).is_some_and(|host| std::mem::take(&mut host.restart_pending))
    }

    /// Scales the service time by `permille` / 1000, even for the service in progress. Returns whether the speed changed.
    pub(super) fn slow_host(&mut self, id: NodeId, permille: u32) -> bool {
        let Some(host) = self.hosts.by_node.get_mut(id.index()).filter(|host| host.kind.is_some()) else { return false };
        let was_working = host.server.is_working();
        host.pause_server(self.now, &mut self.hosts.meter);
        let changed = host.server.set_slowdown(permille);
        if was_working {
            self.resume_service(id);
        }
        changed
    }

    pub(super) fn pause_host(&mut self, id: NodeId) {
        self.hosts.by_node.get_mut(id.index()).into_iter().for_each(|host| host.pause_server(self.now, &mut self.hosts.meter));
    }

    pub(super) fn resume_host(&mut self, id: NodeId) {
        let Some(host) = self.hosts.by_node.get(id.index()) else { return };
        if host.job.is_some() { self.resume_service(id) } else { self.start_next_job(id) }
    }

    /// Empties the inbox and the outbox of a crashed host. The senders are not notified.
    pub(super) fn crash_host(&mut self, id: NodeId) {
        let Some(host) = self.hosts.by_node.get_mut(id.index()) else { return };
        host.pause_server(self.now, &mut self.hosts.meter);
        host.job = None;
        for job in std::mem::take(&mut host.inbox) {
            self.drop_work(id, job.work, DropCause::Down);
        }
        self.clear_outbox(id);
    }
}
