//! Sends messages over the links that have TCP. The [connections](crate::devices::network::tcp) decide when each arrives. Until
//! then, the world keeps it as a *parcel*. Untimed drivers see only the arrival, as with any other message.

use super::World;
use super::inbound::Sending;
use super::stream::{Content, Sent, WorldEvent};
use crate::base::chain::Chain;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, LinkClass, Transit};
use crate::base::message::MessageKind;
use crate::base::queue::Key;
use crate::base::time::Time;
use crate::config::script::Fate;
use crate::config::setup::{NetworkChange, OverflowPolicy, Setup};
use crate::devices::network::tcp::{
    Bill, ConnectionEvent, Connections, Ended, Notice, ParcelId, Path, SmallMessage, Transport, Write,
};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::MessageHeader;
use crate::world::schedule::{DueEvent, Event, Schedule};
use slab::Slab;

/// The rank of the connections' own events, which so follow all others of their instant. They take no sequence number from a node,
/// because a replay does not have them.
const CONNECTION_RANK: u32 = u32::MAX;

#[derive(Clone)]
pub(super) struct TcpState<M> {
    connections: Connections,
    parcels: Slab<Parcel<M>>,
    /// The names of [`Settings::priorities`](crate::setup::Settings::priorities), as indices of kinds.
    urgent_kinds: Vec<usize>,
    /// The deliveries in the event queue.
    delivery_count: usize,
    /// No fault begins or ends before this time, as far as it is still ahead. `None` if that is never certain.
    calm_until: Option<Time>,
}

#[derive(Clone)]
struct Parcel<M> {
    arrival: Arrival<M>,
    sending: Sending,
}

/// What happens at the end of a link.
#[derive(Clone)]
pub(crate) struct Arrival<M> {
    pub(crate) key: Key,
    pub(crate) to: NodeId,
    pub(crate) chain: Chain,
    pub(crate) event: DueEvent<M>,
}

/// A message that has been reported as sent, and is about to enter its connection.
pub(super) struct Outgoing {
    pub(super) key: Key,
    path: Path,
    write: Write,
    sending: Sending,
}

/// What a connection needs to know about a message.
pub(super) struct StreamedMessage<'a, A: Actor> {
    /// Its time does not matter.
    pub(super) key: Key,
    pub(super) header: MessageHeader,
    pub(super) class: LinkClass,
    /// Without headers.
    pub(super) bytes: u64,
    pub(super) draw: u64,
    /// What faults and steps do to the message as a whole. A loss only takes its first segment.
    pub(super) fate: Fate,
    pub(super) content: Content<'a, A>,
}

impl<M> TcpState<M> {
    /// `None` unless a link has TCP.
    pub(super) fn new(run: &Setup, kinds: &[MessageKind]) -> Option<Box<TcpState<M>>> {
        let index_of = |name: &&str| {
            let index = kinds.iter().position(|kind| kind.name == *name);
            index.unwrap_or_else(|| panic!("the protocol has no kind of message {name:?}"))
        };
        run.network.has_tcp().then(|| {
            let urgent_kinds = run.settings.priorities.iter().map(index_of).collect();
            let (connections, calm_until) = (Connections::default(), is_predictable(run).then_some(Time::ZERO));
            Box::new(TcpState { connections, parcels: Slab::new(), urgent_kinds, delivery_count: 0, calm_until })
        })
    }
}

/// Whether the setup lists the times of all partitions and restarts, and each pair keeps its link.
fn is_predictable(run: &Setup) -> bool {
    run.faults.iter().all(|fault| fault.trigger.is_none())
        && !run.settings.may_add_faults()
        && run.hosts.iter().all(|hosts| hosts.overflow == OverflowPolicy::Shed)
        && !run.network.changes.iter().any(|change| matches!(change.change, NetworkChange::Move(..)))
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[inline]
    pub(super) fn has_tcp_on(&self, path: &Path) -> bool {
        self.tcp.is_some() && self.links.tcp_on(path).is_some()
    }

    pub(crate) fn keep_bills_of_connections(&mut self) {
        self.recorder.waits(|_| self.tcp.iter_mut().for_each(|tcp| tcp.connections.keep_bills()));
    }

    /// Completes the ledger and the log of faults. As for a datagram, a latency counts if it is known, even if it ends after the run.
    pub(crate) fn finish_connections(&mut self) {
        let Some(tcp) = self.tcp.take() else { return };
        for (parcel, at) in tcp.connections.complete_messages() {
            let Parcel { arrival, sending } = &tcp.parcels[parcel as usize];
            self.recorder.record(|trace| trace.reschedule(sending.header.message, at));
            self.record_latency(arrival.key.at(at.0), *sending);
        }
        for since in tcp.connections.needless_stalls(&self.links, &self.partitions) {
            self.fault_log.add_stall(since, self.now);
        }
        self.observer.ledger_mut().into_iter().for_each(|ledger| ledger.transport = Some(tcp.connections.counts));
    }

    /// The messages in connections, in no particular order.
    pub(crate) fn parcels(&self) -> impl Iterator<Item = &Arrival<A::Message>> {
        self.tcp.iter().flat_map(|tcp| &tcp.parcels).map(|(_, parcel)| &parcel.arrival)
    }

    /// The messages in connections that have no event in the queue.
    pub(crate) fn unscheduled_parcel_count(&self) -> usize {
        self.tcp.as_ref().map_or(0, |tcp| tcp.parcels.len().saturating_sub(tcp.delivery_count))
    }

    /// Returns when a message arrives that needs no parcel. `None` if it needs one, because a trace or a script must see it, a fault
    /// may catch it, or its connection is busy.
    #[inline]
    pub(super) fn take_shortcut(&mut self, path: Path, message: SmallMessage) -> Option<Time> {
        let is_watched = !S::TIMED || self.recorder.is_enabled() || self.active_script.is_some();
        let is_blocked = || path.blocked_leg(&self.partitions).or(path.reversed().blocked_leg(&self.partitions)).is_some();
        if is_watched || self.partitions.any_active && is_blocked() {
            return None;
        }
        let tcp = self.tcp.as_deref_mut()?;
        let calm_until = tcp.calm_until.as_mut()?;
        if *calm_until < self.now {
            let next_fault = self.run.faults.get(self.run.faults.partition_point(|fault| fault.at < self.now));
            *calm_until = next_fault.map_or(Time::NEVER, |fault| fault.at);
        }
        tcp.connections.send_small(&self.links, path, message, *calm_until)
    }

    /// Reports a message as sent over a path with TCP. The caller must then [`stream`](World::stream) it.
    pub(super) fn report_streamed(&mut self, path: Path, message: StreamedMessage<'_, A>) -> Outgoing {
        let StreamedMessage { key, header, class, bytes, draw, fate, content } = message;
        let wire_bytes = self.links.segments_on(&path).bytes(bytes);
        self.recorder.waits(|waits| waits.plan_connection());
        // For all that the observers know, the message stays in flight until the run ends.
        let delay = Ok(self.timeline.end().since(self.now));
        self.emit(WorldEvent::Sent(Sent { header, class: Some(class), bytes: wire_bytes, delay, is_queued: true, content }));
        self.recorder.log(|log| log.postpone(header.message, Time::NEVER));
        let urgent_kinds = &self.tcp.as_ref().expect("the path has TCP").urgent_kinds;
        let priority = urgent_kinds.iter().position(|kind| *kind == usize::from(header.kind)).unwrap_or(urgent_kinds.len());
        let extra_delay = fate.map_or(0, |transit: Transit| transit.delay);
        let write = Write { parcel: 0, bytes, priority, extra_delay, loses_first_segment: fate.is_err(), draw };
        Outgoing { key, path, write, sending: self.sending(header, class, wire_bytes) }
    }

    /// Puts a message into its connection. `event` happens when it arrives.
    pub(super) fn stream(&mut self, outgoing: Outgoing, chain: Chain, event: DueEvent<A::Message>) {
        let Outgoing { key, path, write, sending } = outgoing;
        let to = path.endpoints.1;
        if !S::TIMED {
            return self.schedule.push(key, to, chain, event);
        }
        let is_plain = write.extra_delay == 0 && !write.loses_first_segment && self.tcp().calm_until.is_some();
        let small = is_plain.then(|| self.links.draw_small_message(self.now, &path, write.bytes, write.draw)).flatten();
        if let Some(at) = small.and_then(|small| self.take_shortcut(path, small)) {
            let Arrival { key, event, .. } =
                self.time_arrival(Parcel { arrival: Arrival { key, to, chain, event }, sending }, at);
            return self.schedule.push(key, to, chain, event);
        }
        let parcels = &mut self.tcp().parcels;
        let parcel = parcels.insert(Parcel { arrival: Arrival { key, to, chain, event }, sending });
        let parcel = ParcelId::try_from(parcel).expect("memory ends before 2^32 messages");
        self.with_transport(None, |transport, _| transport.write(path, Write { parcel, ..write }));
    }

    /// Withdraws a message for `to` that equals this one, if it waits in its connection and has not begun.
    #[cold]
    pub(super) fn cancel_send(&mut self, from: NodeId, to: NodeId, message: &A::Message) {
        self.with_transport(None, |transport, parcels| {
            let is_equal =
                |id: ParcelId| matches!(&parcels[id as usize].arrival.event, DueEvent::Message(_, sent) if sent == message);
            transport.cancel((from, to), &is_equal);
        });
    }

    /// Resets the connections of a node that has crashed or is absent. Attributes the lost messages to `fault_index`, if given.
    pub(super) fn crash_connections(&mut self, id: NodeId, fault_index: Option<usize>) {
        self.with_transport(fault_index, |transport, _| transport.crash(id));
    }

    pub(super) fn accept_connections(&mut self, id: NodeId) {
        self.tcp.iter_mut().for_each(|tcp| tcp.connections.restart(id));
    }

    /// Returns the message that arrives now, if the event is the delivery of one.
    pub(crate) fn handle_connection_event(&mut self, event: ConnectionEvent) -> Option<Arrival<A::Message>> {
        self.tcp().delivery_count -= usize::from(matches!(event, ConnectionEvent::Delivery(..)));
        self.with_transport(None, |transport, _| transport.handle(event))
    }

    /// Lets the connections act, if the run has any and is timed, and follows their notices.
    #[inline]
    fn with_transport(
        &mut self,
        fault_index: Option<usize>,
        act: impl FnOnce(&mut Transport<'_>, &Slab<Parcel<A::Message>>),
    ) -> Option<Arrival<A::Message>> {
        let TcpState { connections, parcels, .. } = self.tcp.as_deref_mut().filter(|_| S::TIMED)?;
        let script = self.active_script.as_deref_mut();
        act(&mut Transport { now: self.now, connections, links: &mut self.links, partitions: &self.partitions, script }, parcels);
        self.follow_notices(fault_index)
    }

    fn tcp(&mut self) -> &mut TcpState<A::Message> {
        self.tcp.as_mut().expect("the run has TCP")
    }

    /// Returns the message that is delivered, if there is one.
    #[inline(never)]
    fn follow_notices(&mut self, fault_index: Option<usize>) -> Option<Arrival<A::Message>> {
        let mut notices = std::mem::take(&mut self.tcp().connections.notices);
        let mut delivered = None;
        for notice in notices.drain(..) {
            match notice {
                Notice::Schedule(at, number, event) => {
                    let key = Key::new(at.0, CONNECTION_RANK, number);
                    self.schedule.push_event(key, NodeId(0), Chain::EMPTY, Event::Connection(event));
                }
                Notice::ScheduleDelivery(at, parcel, event) => {
                    self.tcp().delivery_count += 1;
                    let Arrival { key, to, .. } = self.tcp().parcels[parcel as usize].arrival;
                    self.schedule.push_event(key.at(at.0), to, Chain::EMPTY, Event::Connection(event));
                }
                Notice::Delivered(ended) => delivered = Some(self.take_arrived(ended)),
                Notice::Refused(ended) => {
                    let Arrival { key, to, chain, event } = self.take_arrived(ended);
                    self.schedule.push(key, to, chain, event);
                }
                Notice::Dropped(ended, cause) => self.drop_parcel(ended, cause, fault_index),
                Notice::Held((from, to), count) => {
                    self.fault_records[self.partitions.responsible_fault(from, to)].messages_changed += count;
                }
                Notice::Stalled(endpoints, since) => self.recorder.record(|trace| trace.begin_stall(endpoints, since)),
                Notice::Resumed(endpoints, since, at) => {
                    self.fault_log.add_stall(since, at);
                    self.recorder.record(|trace| trace.end_stall(endpoints, at));
                }
                Notice::Abandoned(endpoints) => self.recorder.record(|trace| trace.end_stall(endpoints, self.now)),
            }
        }
        self.tcp().connections.notices = notices;
        delivered
    }

    /// Removes a parcel, and tells the wait graph how the message has spent its time.
    #[inline]
    fn take_parcel(&mut self, Ended { parcel, bill }: Ended) -> Parcel<A::Message> {
        let parcel = self.tcp().parcels.remove(parcel as usize);
        let header = parcel.sending.header;
        if let Some(bill) = bill {
            self.recorder
                .waits(|waits| waits.leave_connection(self.now, header, &stages_of(&bill), (bill.flight, bill.reception)));
        }
        parcel
    }

    fn take_arrived(&mut self, ended: Ended) -> Arrival<A::Message> {
        let parcel = self.take_parcel(ended);
        self.time_arrival(parcel, self.now)
    }

    /// Fixes the time at which a message arrives.
    #[inline]
    fn time_arrival(&mut self, Parcel { mut arrival, sending }: Parcel<A::Message>, at: Time) -> Arrival<A::Message> {
        arrival.key = arrival.key.at(at.0);
        self.recorder.record(|trace| trace.reschedule(sending.header.message, at));
        self.record_latency(arrival.key, sending);
        if let DueEvent::Event(Event::HopArrival(number)) = arrival.event {
            self.time_hop(number, arrival.key);
        }
        arrival
    }

    #[cold]
    fn drop_parcel(&mut self, ended: Ended, cause: DropCause, fault_index: Option<usize>) {
        let Parcel { arrival, sending: Sending { header, class, .. } } = self.take_parcel(ended);
        self.emit(WorldEvent::Dropped { header, class: Some(class), cause, arrival: Some(arrival.key) });
        if let Some(index) = fault_index {
            self.fault_records[index].messages_lost += 1;
        }
        if let DueEvent::Event(event) = arrival.event {
            self.discard_arrival(event);
        }
    }
}

/// The waits of a message before its flight.
fn stages_of(bill: &Bill) -> [(Delay, u64); 5] {
    [
        (Delay::Handshake, bill.waits.handshake),
        (Delay::Window, bill.waits.window),
        (Delay::Repair, bill.waits.repair),
        (Delay::LinkQueue, bill.queue),
        (Delay::Transmission, bill.transmission),
    ]
}
