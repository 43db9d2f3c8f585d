//! Sends flights through the queues and over the link of their connection, and lands them at its receiver.

use super::acks::Ack;
use super::flight::{Flight, FlightId};
use super::path::straggles;
use super::table::ConnectionId;
use super::{ConnectionEvent, Notice, Transport};
use crate::base::link::{DropCause, Transit};
use crate::base::meter::InboundQueue;
use crate::base::random::lane;
use crate::base::time::{MILLISECOND, Nanos, Time};
use crate::config::transport::Sharing;
use crate::devices::network::Burst;
use std::ops::Range;

/// The lanes from this one on are those of a flight's further segments. Lower ones belong to the effects on its first segment.
const SEGMENT_LANES: u32 = 1 << 17;
const NEXT_FLIGHT_LANE: u32 = SEGMENT_LANES - 1;

/// A flight enters its first inbound queue in pieces that take about this long there, so that it mingles with those of other senders.
const PIECE_TIME: Nanos = MILLISECOND;
const PIECE_SEGMENTS_MIN: u64 = 4;

impl Transport<'_> {
    /// Sends all that the window and the turn allow.
    pub(super) fn send_flights(&mut self, id: ConnectionId) {
        loop {
            let connection = self.connections.table.at(id);
            let limit = connection.turn.as_mut().map_or(u64::MAX, |turn| turn.bytes_left(self.now));
            let Some(bytes) = connection.sender.next_flight(self.now, connection.stream.unsent_bytes(), limit) else { return };
            self.send_flight(id, bytes);
        }
    }

    fn send_flight(&mut self, id: ConnectionId, bytes: Range<u64>) {
        let (now, connection) = (self.now, self.connections.table.at(id));
        let (path, segments) = (connection.path, connection.segments);
        let (size, segment) = (bytes.end - bytes.start, u64::from(segments.payload_bytes));
        let count = segments.count_for(size);
        let wire_bytes = size + count * u64::from(segments.header_bytes);
        let is_new = bytes.start >= connection.sender.sent();
        let doomed = if is_new { connection.stream.begin(&bytes) } else { Vec::new() };
        if !is_new {
            self.connections.counts.resent_bytes += wire_bytes;
            if self.connections.keeps_bills {
                connection.charge_replaced_straggler(now, &bytes);
            }
        }
        // Linux does not resend a segment that is still in a queue of its own host.
        let has_own_queue = connection.tcp.sharing != Sharing::Router && self.links.egress_on(&path).is_some();
        let timed_from = if has_own_queue { now.max(self.links.egress_free_at(&path)) } else { now };
        connection.sender.timer.healthy_round_trip = self.links.healthy_round_trip(&path);
        let (stamp, tail) = connection.sender.send(now, bytes.clone(), timed_from);
        let burst =
            Burst { head: now, tail, bytes: wire_bytes, packet_bytes: segments.full_bytes(), waited: 0, is_divisible: true };
        let clocks = connection.clocks;
        let mut flight = Flight {
            connection: id,
            bytes,
            stamp,
            carried_count: count,
            burst,
            lost: Vec::new(),
            departure: now,
            latency: 0,
            follows_piece: false,
            clocks,
        };
        if self.links.has_sender_queues(&path) {
            flight.leave_queue(self.links.pass_sender_queues(&path, burst));
            connection.turn.iter_mut().for_each(|turn| turn.spend(size, self.links.egress_free_at(&path)));
        }
        flight.departure = flight.burst.tail;
        connection.last_departure = connection.last_departure.max(flight.departure);
        let index_of = |offset: u64| (offset - flight.bytes.start) / segment;
        if is_new {
            connection.stream.depart(&flight.bytes, |end| flight.time_of(index_of(end - 1)));
        }
        let doomed: Vec<u64> = doomed.into_iter().map(index_of).collect();
        self.cross_link(&mut flight, &doomed);
        let connection = self.connections.table.at(id);
        let is_straggler = straggles(flight.latency, self.links.healthy_latency(&path));
        let lands_now = !is_straggler && self.links.first_inbound_queue_on(&path).is_none();
        let arrives_whole = lands_now && flight.lost.is_empty() && flight.carried_count == count;
        // Stragglers may land first, and must not complete these bytes.
        if is_new && (!arrives_whole || !connection.stragglers.is_empty()) {
            connection.stream.mark_missing(flight.bytes.clone());
        }
        let head = flight.burst.head;
        if is_straggler {
            connection.sender.expect_straggler(flight.hole(flight.bytes.clone(), segment), head);
            let position = connection.stragglers.partition_point(|other| other.burst.head <= head);
            return connection.stragglers.insert(position, flight);
        }
        if flight.carried_count > 0 {
            connection.last_head = head;
            self.release_stragglers(id, head);
        }
        self.leave_link(flight);
    }

    /// Passes on the stragglers whose heads arrive by `until`. No further flight may arrive before that time.
    #[inline]
    pub(super) fn release_stragglers(&mut self, id: ConnectionId, until: Time) {
        while let Some(flight) = self.connections.table.at(id).stragglers.pop_front_if(|flight| flight.burst.head <= until) {
            self.leave_link(flight);
        }
    }

    fn leave_link(&mut self, flight: Flight) {
        let connection = self.connections.table.at(flight.connection);
        if let Some(queue) = self.links.first_inbound_queue_on(&connection.path) {
            connection.queued_flight_count += 1;
            return self.approach(flight, queue);
        }
        if self.links.has_sender_queues(&connection.path) {
            self.links.record_total_wait(flight.burst.waited);
        }
        self.land(flight);
    }

    /// Draws the latency of a flight and the segments that it loses. Those with a `doomed` index are lost in any case.
    fn cross_link(&mut self, flight: &mut Flight, doomed: &[u64]) {
        let id = flight.connection;
        let path = self.connections.table.at(id).path;
        let draw = self.take_draw(id);
        if self.hold_if_blocked(id, path) {
            flight.carried_count = 0;
        }
        let has_one_fate = !self.links.may_lose_segments(&path) && self.script.is_none() && doomed.is_empty();
        let drawn_count = if has_one_fate { flight.carried_count.min(1) } else { flight.carried_count };
        let mut latency = None;
        for index in 0..drawn_count {
            let draw = if index == 0 { draw } else { lane(draw, SEGMENT_LANES.wrapping_add(index as u32)) };
            let drawn = self.links.draw_segment(self.now, &path, draw, latency.is_none());
            // The first segment that arrives gives the flight its latency.
            let fate = self.follow_script(id, drawn.map(|own| latency.unwrap_or(own)));
            match fate.filter(|_| doomed.binary_search(&index).is_err()) {
                Some(own) => latency = latency.max(Some(own)),
                None => flight.lose(index),
            }
        }
        let connection = self.connections.table.at(id);
        let head = flight.burst.head + latency.unwrap_or_else(|| self.links.healthy_latency(&path));
        flight.latency = head - flight.burst.head;
        flight.burst.head = head.max(connection.last_head);
        flight.burst.tail = (flight.burst.tail + flight.latency).max(flight.burst.head);
        if latency.is_none() {
            flight.carried_count = 0;
        }
    }

    pub(super) fn take_draw(&mut self, id: ConnectionId) -> u64 {
        let draw = &mut self.connections.table.at(id).draw;
        std::mem::replace(draw, lane(*draw, NEXT_FLIGHT_LANE))
    }

    /// Returns the scripted latency of the connection's next segment, or else `drawn`. `None` stands for a loss.
    pub(super) fn follow_script(&mut self, id: ConnectionId, drawn: Option<Nanos>) -> Option<Nanos> {
        let Some(script) = &mut self.script else { return drawn };
        let fate =
            script.resolve_fate(self.connections.table.at(id).path.endpoints, drawn.map(Transit::after).ok_or(DropCause::Loss));
        fate.ok().filter(|transit| transit.corruption.is_none()).map(|transit| transit.delay)
    }

    fn approach(&mut self, flight: Flight, queue: InboundQueue) {
        let approaching = &mut self.connections.table.at(flight.connection).approaching;
        let index = self.connections.queued_flights.insert((flight, queue)) as FlightId;
        approaching.push_back(index);
        if approaching.len() == 1 {
            self.schedule_entry(index);
        }
    }

    fn schedule_entry(&mut self, index: FlightId) {
        let Flight { connection, stamp, burst, .. } = &mut self.connections.queued_flights[index as usize].0;
        // The connection's previous flight may have lasted beyond this one's head.
        burst.head = burst.head.max(self.now);
        burst.tail = burst.tail.max(burst.head);
        self.connections.table.at(*connection).sender.expect_wait(*stamp, burst.head);
        let (head, number) = (burst.head, self.connections.take_event_number());
        self.connections.notices.push(Notice::Schedule(head, number, ConnectionEvent::FlightQueues(index)));
    }

    /// Takes what enters a queue now: a flight that has passed another, or the next piece of its connection.
    fn take_entering(&mut self, index: FlightId) -> (Flight, InboundQueue) {
        let (flight, queue) = &mut self.connections.queued_flights[index as usize];
        let connection = self.connections.table.at(flight.connection);
        if connection.approaching.front() != Some(&index) {
            return self.connections.queued_flights.remove(index as usize);
        }
        let rate = self.links.inbound_bandwidth(*queue, connection.path.endpoints.1);
        let piece_count = (rate.bytes_in(PIECE_TIME) / flight.burst.packet_bytes).max(PIECE_SEGMENTS_MIN);
        let entering = if piece_count < flight.carried_count {
            connection.queued_flight_count += 1;
            (flight.split_off_front(piece_count, connection.segments.payload_bytes.into()), *queue)
        } else {
            connection.approaching.pop_front();
            self.connections.queued_flights.remove(index as usize)
        };
        if let Some(&next) = connection.approaching.front() {
            self.schedule_entry(next);
        }
        entering
    }

    /// Passes a flight through the inbound queue that its head has reached.
    pub(super) fn enter_inbound_queue(&mut self, index: FlightId) {
        let (mut flight, queue) = self.take_entering(index);
        let id = flight.connection;
        let endpoints = self.connections.table.at(id).path.endpoints;
        if flight.carried_count > 0 {
            flight.leave_queue(self.links.enqueue_inbound(flight.burst, queue, endpoints));
        }
        self.catch_up(id);
        if let Some(next) = self.links.next_inbound_queue(queue, endpoints.1) {
            let index = self.connections.queued_flights.insert((flight, next));
            self.schedule_entry(index as FlightId);
        } else {
            self.links.record_total_wait(flight.burst.waited);
            self.connections.table.at(id).queued_flight_count -= 1;
            self.land(flight);
        }
        self.proceed(id);
    }

    /// Tells both ends what becomes of a flight, now that nothing can change its times.
    fn land(&mut self, flight: Flight) {
        let id = flight.connection;
        let path = self.connections.table.at(id).path;
        let is_acknowledged =
            flight.carried_count > 0 && !self.hold_if_blocked(id, path.reversed()) && !self.links.is_dead(&path.reversed());
        let connection = self.connections.table.at(id);
        let (links, segments) = (&*self.links, connection.segments);
        let segment = u64::from(segments.payload_bytes);
        let ack_latency = links.usual_latency(&path.reversed());
        let ack_straggles = straggles(ack_latency, links.healthy_latency(&path.reversed()));
        let arrival_of = |index: u64| flight.time_of(index);
        let index_of = |offset: u64| (offset - flight.bytes.start) / segment;
        let mut has_timely_ack = false;
        // Bytes before this offset have an acknowledgement or a hole.
        let mut settled = flight.bytes.start;
        for run in flight.runs() {
            let bytes = flight.bytes.start + run.start * segment..flight.bytes.end.min(flight.bytes.start + run.end * segment);
            let cumulative = connection.stream.receive(bytes.clone(), connection.sender.sent(), |entry, end| {
                let arrival = if end == bytes.end { arrival_of(run.end - 1) } else { arrival_of(index_of(end - 1)) };
                entry.departure = entry.departure.max(flight.departure.min(Time(arrival.0 - flight.latency)));
                if let Some(bill) = &mut entry.bill {
                    let (extra, wire_bytes) = (entry.write.extra_delay, segments.bytes(entry.write.bytes));
                    bill.settle(
                        arrival + extra,
                        flight.latency.saturating_add(extra),
                        links.transmission_times(&path, wire_bytes),
                        flight.clocks,
                    );
                }
                arrival
            });
            if !is_acknowledged {
                continue;
            }
            if settled < bytes.start {
                connection.sender.expect_silence(flight.hole(settled..bytes.start, segment));
            }
            settled = bytes.end;
            let ack = Ack {
                at: arrival_of(run.start) + ack_latency,
                last_at: arrival_of(run.end - 1) + ack_latency,
                bytes,
                cumulative,
                stamp: flight.stamp.after(run.start),
                leads_flight: run.start == 0 && !flight.follows_piece,
            };
            let is_joined = run.start == 0 && flight.follows_piece && connection.sender.join_ack(&ack);
            if !is_joined {
                has_timely_ack |= connection.sender.expect_ack(ack, ack_straggles);
            }
        }
        if settled < flight.bytes.end {
            connection.sender.expect_silence(flight.hole(settled..flight.bytes.end, segment));
        }
        if has_timely_ack {
            self.end_stall(id, Time(flight.burst.head.0 - flight.latency));
        }
    }
}
