//! Opens connections. In each round of a handshake, the sender repeats a request until the first answer arrives.

use super::connection::Phase;
use super::table::ConnectionId;
use super::timer::backed_off;
use super::{Ended, Notice, Transport};
use crate::base::time::{Nanos, SECOND, Time};

/// Linux repeats a SYN after this time, which doubles, and gives up at the seventh timeout, after 127 s.
const SYN_TIMEOUT: Nanos = SECOND;
const SYN_TIMEOUTS_MAX: u32 = 7;

/// A request or its answer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Packet {
    arrival: Time,
    requested_at: Time,
}

/// One round trip of a handshake.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Round {
    /// The request of round 0 is the SYN.
    index: u32,
    timeouts: u32,
    /// When the latest request was sent.
    requested_at: Time,
    deadline: Time,
    /// Those on their way, latest first.
    requests: Vec<Packet>,
    /// The earliest of those on their way.
    answer: Option<Packet>,
}

impl Round {
    pub(super) fn next_event(&self) -> Time {
        self.requests.last().into_iter().chain(&self.answer).map(|packet| packet.arrival).fold(self.deadline, Time::min)
    }
}

impl Transport<'_> {
    /// Takes the steps of the handshake that are due.
    pub(super) fn advance_handshake(&mut self, id: ConnectionId) {
        let connection = self.connections.table.at(id);
        if connection.phase == Phase::Closed && !connection.stream.is_empty() {
            return self.begin_round(id, 0);
        }
        let Phase::Opening(round) = &mut connection.phase else { return };
        if let Some(request) = round.requests.pop_if(|request| request.arrival <= self.now) {
            self.receive_request(id, request);
        } else if let Some(answer) = round.answer.filter(|answer| answer.arrival <= self.now) {
            self.receive_answer(id, answer);
        } else if round.deadline <= self.now {
            self.repeat_request(id);
        }
    }

    fn round(&mut self, id: ConnectionId) -> &mut Round {
        match &mut self.connections.table.at(id).phase {
            Phase::Opening(round) => round,
            other => panic!("a connection in the phase {other:?} has no handshake"),
        }
    }

    fn begin_round(&mut self, id: ConnectionId, index: u32) {
        let round = Round { index, timeouts: 0, requested_at: self.now, deadline: self.now, requests: Vec::new(), answer: None };
        self.connections.table.at(id).phase = Phase::Opening(Box::new(round));
        self.send_request(id);
    }

    fn send_request(&mut self, id: ConnectionId) {
        let (now, connection) = (self.now, self.connections.table.at(id));
        let (path, data_timeout) = (connection.path, connection.sender.timer.timeout());
        let draw = self.take_draw(id);
        let mut latency = None;
        if !self.hold_if_blocked(id, path) {
            let drawn = self.links.draw_segment(now, &path, draw, true);
            latency = self.follow_script(id, drawn);
        }
        let round = self.round(id);
        let first_timeout = if round.index == 0 { SYN_TIMEOUT } else { data_timeout };
        round.requested_at = now;
        round.deadline = now + backed_off(first_timeout, round.timeouts);
        if let Some(latency) = latency {
            let request = Packet { arrival: now + latency, requested_at: now };
            round.requests.insert(round.requests.partition_point(|other| *other > request), request);
        }
    }

    fn repeat_request(&mut self, id: ConnectionId) {
        let round = self.round(id);
        round.timeouts += 1;
        let (requested_at, is_last_syn) = (round.requested_at, round.index == 0 && round.timeouts == SYN_TIMEOUTS_MAX);
        if self.note_timeout(id, requested_at) || is_last_syn { self.give_up(id) } else { self.send_request(id) }
    }

    fn receive_request(&mut self, id: ConnectionId, request: Packet) {
        let path = self.connections.table.at(id).path;
        let back = path.reversed();
        if self.hold_if_blocked(id, path) || self.hold_if_blocked(id, back) || self.links.is_dead(&back) {
            return;
        }
        if self.connections.down.contains(&path.endpoints.1) {
            return self.refuse(id);
        }
        let answer = Packet { arrival: self.now + self.links.usual_latency(&back), ..request };
        let round = self.round(id);
        let is_first_syn = round.index == 0 && round.answer.is_none();
        round.answer = Some(round.answer.map_or(answer, |earlier| earlier.min(answer)));
        if answer.arrival <= round.deadline {
            self.end_stall(id, self.now);
        }
        if is_first_syn {
            self.accept(id);
        }
    }

    /// One handshake opens both directions.
    fn accept(&mut self, id: ConnectionId) {
        self.connections.counts.handshakes += 1;
        let back = self.connections.table.at(id).path.reversed();
        if self.links.tcp_on(&back).is_some() {
            let back_id = self.connections.table.find_or_add(self.links, back);
            let back = self.connections.table.at(back_id);
            if back.phase == Phase::Closed {
                back.phase = Phase::Open;
            }
        }
    }

    /// The machine of a crashed process refuses the connection.
    fn refuse(&mut self, id: ConnectionId) {
        self.end_stall(id, self.now);
        let connection = self.connections.table.at(id);
        connection.phase = Phase::Closed;
        self.connections.counts.resets += u64::from(!connection.stream.is_empty());
        let clocks = connection.clocks;
        let refused = connection.stream.truncate(0).map(|entry| Notice::Refused(Ended::abandoned(entry, self.now, clocks)));
        self.connections.notices.extend(refused);
    }

    fn receive_answer(&mut self, id: ConnectionId, answer: Packet) {
        self.end_stall(id, self.now);
        let next_index = self.round(id).index + 1;
        let connection = self.connections.table.at(id);
        connection.sender.measure(answer.arrival - answer.requested_at);
        if next_index < connection.tcp.handshakes {
            self.begin_round(id, next_index);
        } else {
            connection.phase = Phase::Open;
        }
    }
}
