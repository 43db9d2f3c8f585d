//! TCP, at the level of *flights*: bytes that a connection sends back to back. A flight passes the queues of its path as one
//! burst, and gets one acknowledgement for each *run* of segments that arrive together. So the events of a transfer grow with its
//! round trips and losses, and not with its segments.
//!
//! The fate of a flight is drawn when it is sent, or when it reaches an inbound queue. Both ends learn of it at once, each with the
//! time at which it takes effect. A message that fits the window therefore costs one event, its delivery. If a partition has begun
//! by then, the delivery is revoked, and the bytes count as lost.
//!
//! Flights keep their order, except for a *straggler*: one that its link delays so much that a copy could arrive first. A straggler
//! waits in its connection until no later flight can overtake it. So the receiver always sees flights in the order of their arrival.
//!
//! Each direction has its own connection. Nothing here knows the content of a message: the world keeps that as a *parcel*, and
//! learns what becomes of it from [`Notice`]s. `docs/tcp.md` describes the model for users.

mod acks;
mod bill;
mod connection;
mod flight;
mod handshake;
mod lifetime;
mod path;
mod ranges;
mod scoreboard;
mod sender;
mod shortcut;
mod stream;
mod table;
mod timer;
mod transit;
mod window;

use super::Links;
use crate::base::collections::HashSet;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints};
use crate::base::meter::InboundQueue;
use crate::base::time::Time;
use crate::config::partitions::Partitions;
use crate::config::script::ActiveScript;
use crate::config::transport::TransportCounts;
pub(crate) use bill::Bill;
use bill::WaitClocks;
use connection::Phase;
use flight::{Flight, FlightId};
pub(crate) use path::Path;
pub(crate) use shortcut::SmallMessage;
use slab::Slab;
use stream::Entry;
pub(crate) use stream::{ParcelId, Write};
use table::{ConnectionId, Table};

/// All connections of a run.
#[derive(Clone, Default, Debug)]
pub(crate) struct Connections {
    table: Table,
    /// The flights on their way to an inbound queue.
    queued_flights: Slab<(Flight, InboundQueue)>,
    /// Never iterated.
    down: HashSet<NodeId>,
    keeps_bills: bool,
    event_count: EventNumber,
    pub(crate) counts: TransportCounts,
    /// The owner must take these after each call of a [`Transport`].
    pub(crate) notices: Vec<Notice>,
}

/// Counts the events of all connections, and wraps around.
pub(crate) type EventNumber = u32;

/// An event that the connections have asked for. It is stale unless its connection still expects its number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum ConnectionEvent {
    /// An acknowledgement, a timeout, a turn, a straggler or a step of the handshake is due.
    Wake(ConnectionId, EventNumber),
    /// The flight reaches an inbound queue.
    FlightQueues(FlightId),
    /// The next message of a connection arrives.
    Delivery(ConnectionId, EventNumber),
}

#[derive(Clone, Debug)]
pub(crate) enum Notice {
    /// Such events must happen in the order of their numbers, after all others of their instant.
    Schedule(Time, EventNumber, ConnectionEvent),
    /// The event must take the place of the message among those of its instant.
    ScheduleDelivery(Time, ParcelId, ConnectionEvent),
    /// The message arrives now. Only a [`ConnectionEvent::Delivery`] gives this notice, and at most once.
    Delivered(Ended),
    /// The receiver is down, and has refused the connection. The message arrives there to be dropped.
    Refused(Ended),
    Dropped(Ended, DropCause),
    /// A partition between these nodes has begun to delay so many messages.
    Held(Endpoints, u64),
    /// The connection has timed out. Nothing that it has sent since this time was acknowledged.
    Stalled(Endpoints, Time),
    /// A connection that was stalled since the first time has got through at the second.
    Resumed(Endpoints, Time, Time),
    /// A stalled connection is reset now.
    Abandoned(Endpoints),
}

/// A message that has left its connection.
#[derive(Clone, Debug)]
pub(crate) struct Ended {
    pub(crate) parcel: ParcelId,
    /// `None` unless the connections keep bills.
    pub(crate) bill: Option<Box<Bill>>,
}

impl Ended {
    fn abandoned(mut entry: Entry, now: Time, clocks: WaitClocks) -> Ended {
        entry.bill.iter_mut().for_each(|bill| bill.abandon(now, clocks));
        Ended { parcel: entry.write.parcel, bill: entry.bill }
    }
}

impl Connections {
    pub(crate) fn keep_bills(&mut self) {
        self.keeps_bills = true;
    }

    pub(crate) fn restart(&mut self, node: NodeId) {
        self.down.remove(&node);
    }

    /// The messages whose times of arrival are known, with those.
    pub(crate) fn complete_messages(&self) -> impl Iterator<Item = (ParcelId, Time)> {
        self.table.iter().flat_map(|connection| connection.stream.complete()).map(|entry| (entry.write.parcel, entry.arrival))
    }

    /// Since when the connections are stalled that only wait for their next timeout, because nothing blocks them any more.
    pub(crate) fn needless_stalls(&self, links: &Links, partitions: &Partitions) -> impl Iterator<Item = Time> {
        let works = move |path: Path| path.blocked_leg(partitions).is_none() && !links.is_dead(&path);
        let unblocked = self.table.iter().filter(move |connection| works(connection.path) && works(connection.path.reversed()));
        unblocked.filter_map(|connection| connection.stalled_since)
    }

    fn take_event_number(&mut self) -> EventNumber {
        self.event_count = self.event_count.wrapping_add(1);
        self.event_count
    }
}

/// The connections at one instant, with the parts of the world that they use.
pub(crate) struct Transport<'w> {
    pub(crate) now: Time,
    pub(crate) connections: &'w mut Connections,
    pub(crate) links: &'w mut Links,
    pub(crate) partitions: &'w Partitions,
    /// Its fates on a link with TCP are those of segments.
    pub(crate) script: Option<&'w mut ActiveScript>,
}

impl Transport<'_> {
    /// Adds a message to the connection of a path with TCP.
    pub(crate) fn write(&mut self, path: Path, mut write: Write) {
        self.connections.table.sweep_if_grown(self.now);
        let id = self.connections.table.find_or_add(self.links, path);
        self.catch_up(id);
        let connection = self.connections.table.at(id);
        write.bytes = write.bytes.max(1);
        let bill = self.connections.keeps_bills.then(|| Box::new(Bill::new(self.now, connection.clocks)));
        let unsent_bytes = connection.stream.unsent_bytes();
        if unsent_bytes == 0 {
            connection.draw = write.draw;
            if connection.tcp.resets_when_idle {
                connection.sender.decay_if_idle(self.now);
            }
        } else if connection.tcp.send_buffer_bytes.is_some_and(|capacity| unsent_bytes.saturating_add(write.bytes) > capacity) {
            self.connections.notices.push(Notice::Dropped(Ended { parcel: write.parcel, bill }, DropCause::Queue));
            return self.proceed(id);
        }
        connection.stream.push(write, bill);
        self.hold_if_blocked(id, path);
        self.proceed(id);
    }

    /// Drops the first message between these nodes that `is_chosen` and has not begun.
    pub(crate) fn cancel(&mut self, endpoints: Endpoints, is_chosen: &dyn Fn(ParcelId) -> bool) {
        let Some(id) = self.connections.table.find(endpoints) else { return };
        self.catch_up(id);
        let connection = self.connections.table.at(id);
        if let Some(entry) = connection.stream.cancel(is_chosen) {
            self.connections.counts.cancelled_bytes += connection.segments.bytes(entry.write.bytes);
            self.connections
                .notices
                .push(Notice::Dropped(Ended::abandoned(entry, self.now, connection.clocks), DropCause::Cancelled));
        }
        self.proceed(id);
    }

    pub(crate) fn handle(&mut self, event: ConnectionEvent) {
        match event {
            ConnectionEvent::Wake(id, number) => self.wake(id, number),
            ConnectionEvent::FlightQueues(index) => self.enter_inbound_queue(index),
            ConnectionEvent::Delivery(id, number) => self.deliver(id, number),
        }
    }

    fn wake(&mut self, id: ConnectionId, number: EventNumber) {
        if self.connections.table.get(id).is_some_and(|connection| connection.wake == Some((self.now, number))) {
            self.connections.table.at(id).wake = None;
            self.catch_up(id);
            self.proceed(id);
        }
    }

    fn deliver(&mut self, id: ConnectionId, number: EventNumber) {
        if self.connections.table.get(id).is_none_or(|connection| connection.delivery != Some(number)) {
            return;
        }
        let connection = self.connections.table.at(id);
        connection.delivery = None;
        if connection.path.blocked_leg(self.partitions).is_some() {
            return self.revoke_deliveries(id);
        }
        // A receiver that is still down drops the message itself.
        if connection.has_lost_receiver && !self.connections.down.contains(&connection.path.endpoints.1) {
            self.drop_messages(id, 0, DropCause::Reset);
            self.connections.counts.resets += 1;
            return;
        }
        let Entry { write, bill, .. } = connection.stream.pop_complete();
        self.connections.notices.push(Notice::Delivered(Ended { parcel: write.parcel, bill }));
        self.schedule_delivery(id);
    }

    /// A partition has begun while the connection's complete messages were in flight.
    #[cold]
    fn revoke_deliveries(&mut self, id: ConnectionId) {
        self.catch_up(id);
        let connection = self.connections.table.at(id);
        let (path, is_orphaned) = (connection.path, connection.phase == Phase::Orphaned);
        let bytes = connection.stream.revoke(self.now);
        connection.sender.revoke(bytes, Time(self.now.0.saturating_sub(self.links.usual_latency(&path))));
        self.hold_if_blocked(id, path);
        if is_orphaned {
            self.drop_messages(id, 0, DropCause::Reset);
        }
        self.proceed(id);
    }

    /// Returns whether a partition blocks `path`, which is the connection's or its reverse. That delays the connection's messages.
    #[inline]
    fn hold_if_blocked(&mut self, id: ConnectionId, path: Path) -> bool {
        let Some(leg) = path.blocked_leg(self.partitions) else { return false };
        let count = self.connections.table.at(id).stream.hold();
        self.connections.notices.push(Notice::Held(leg, count));
        true
    }

    /// Brings a connection up to now.
    #[inline]
    fn catch_up(&mut self, id: ConnectionId) {
        let connection = self.connections.table.at(id);
        if self.connections.keeps_bills {
            connection.advance_clocks(self.now);
        }
        connection.sender.receive_earlier_acks(self.now);
    }

    /// Does all that is due now, and schedules the connection's next events.
    fn proceed(&mut self, id: ConnectionId) {
        match self.connections.table.at(id).phase {
            Phase::Open => self.release_stragglers(id, self.now),
            Phase::Closed | Phase::Opening(_) => self.advance_handshake(id),
            Phase::Orphaned => {
                self.discard_superseded_stragglers(id);
                self.release_stragglers(id, self.now);
                self.drop_stranded_messages(id);
            }
        }
        while self.connections.table.at(id).phase == Phase::Open {
            self.send_flights(id);
            let sender = &mut self.connections.table.at(id).sender;
            if sender.receive_ack(self.now) {
                if !sender.timer.has_expired() {
                    self.end_stall(id, self.now);
                }
                continue;
            }
            let Some(sent_at) = sender.time_out(self.now) else { break };
            if self.note_timeout(id, sent_at) {
                self.give_up(id);
            }
        }
        self.schedule_delivery(id);
        let connection = self.connections.table.at(id);
        let next_event = connection.next_event(self.now);
        if next_event < connection.wake.map_or(Time::NEVER, |(at, _)| at) {
            let number = self.connections.take_event_number();
            self.connections.table.at(id).wake = Some((next_event, number));
            self.connections.notices.push(Notice::Schedule(next_event, number, ConnectionEvent::Wake(id, number)));
        }
    }

    /// Only the next message has an event, so nothing can overtake it.
    #[inline]
    fn schedule_delivery(&mut self, id: ConnectionId) {
        let connection = self.connections.table.at(id);
        let Some(entry) = connection.stream.next_complete().filter(|_| connection.delivery.is_none()) else { return };
        let (arrival, parcel) = (entry.arrival, entry.write.parcel);
        let number = self.connections.take_event_number();
        self.connections.table.at(id).delivery = Some(number);
        self.connections.notices.push(Notice::ScheduleDelivery(arrival, parcel, ConnectionEvent::Delivery(id, number)));
    }
}
