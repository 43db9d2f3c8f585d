//! Sends flights through the queues and over the link of their connection, and lands them at its receiver.

use super::connection::Phase;
use super::flight::{Flight, FlightId};
use super::table::ConnectionId;
use super::{ConnectionEvent, Notice, Transport};
use crate::base::link::{DropCause, Transit};
use crate::base::meter::InboundQueue;
use crate::base::random::lane;
use crate::base::time::{MILLISECOND, Nanos, Time};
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
        }
        let tail = connection.sender.send(now, bytes.clone());
        let burst =
            Burst { head: now, tail, bytes: wire_bytes, packet_bytes: segments.full_bytes(), waited: 0, is_divisible: true };
        let clocks = connection.clocks;
        let mut flight = Flight {
            connection: id,
            bytes,
            carried_count: count,
            burst,
            lost: Vec::new(),
            departure: now,
            latency: 0,
            follows_piece: false,
            clocks,
        };
        let has_sender_queues = self.links.has_sender_queues(&path);
        if has_sender_queues {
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
        let queue = self.links.first_inbound_queue_on(&path);
        let arrives_whole = queue.is_none() && flight.lost.is_empty() && flight.carried_count == count;
        if is_new && !arrives_whole {
            connection.stream.mark_missing(flight.bytes.clone());
        }
        if let Some(queue) = queue {
            connection.queued_flight_count += 1;
            return self.approach(flight, queue);
        }
        if has_sender_queues {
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
        let head = flight.burst.head + latency.unwrap_or_else(|| self.links.usual_latency(&path));
        flight.latency = head - flight.burst.head;
        flight.burst.head = head.max(connection.last_head);
        flight.burst.tail = (flight.burst.tail + flight.latency).max(flight.burst.head);
        if latency.is_some() {
            connection.last_head = flight.burst.head;
        } else {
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
        let burst = &mut self.connections.queued_flights[index as usize].0.burst;
        // The connection's previous flight may have lasted beyond this one's head.
        burst.head = burst.head.max(self.now);
        burst.tail = burst.tail.max(burst.head);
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
        if let Some(next) = self.links.next_inbound_queue(queue, endpoints.1) {
            let index = self.connections.queued_flights.insert((flight, next));
            return self.schedule_entry(index as FlightId);
        }
        self.links.record_total_wait(flight.burst.waited);
        self.catch_up(id);
        self.connections.table.at(id).queued_flight_count -= 1;
        self.land(flight);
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
        connection.sender.round_trip = ack_latency.saturating_add(links.usual_latency(&path));
        let arrival_of = |index: u64| flight.time_of(index);
        let index_of = |offset: u64| (offset - flight.bytes.start) / segment;
        let sent_at = |offset: u64| Time(arrival_of(index_of(offset)).0 - flight.latency);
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
                connection.sender.expect_silence(settled..bytes.start, sent_at(settled));
            }
            let times = (arrival_of(run.start) + ack_latency, arrival_of(run.end - 1) + ack_latency);
            connection.sender.expect_ack(times, bytes.end - bytes.start, cumulative);
            if flight.follows_piece && run.start == 0 {
                connection.sender.join_last_acks();
            }
            settled = bytes.end;
        }
        if settled < flight.bytes.end {
            connection.sender.expect_silence(settled..flight.bytes.end, sent_at(settled));
        }
        if connection.phase == Phase::Orphaned && connection.sender.has_losses() {
            let complete_count = connection.stream.complete_count();
            self.drop_messages(id, complete_count, DropCause::Reset);
        } else if settled > flight.bytes.start {
            self.end_stall(id, Time(flight.burst.head.0 - flight.latency));
        }
    }
}
