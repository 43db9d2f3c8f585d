//! One end of a TCP connection, with the timeouts of Linux. It has cumulative and delayed acknowledgements, flow control and slow
//! start, and retransmits only after a timeout.

use quorate_collections::ChunkMap;
use std::collections::VecDeque;
use std::net::SocketAddrV4;

use libc::*;

use crate::supervisor::Errno;
use crate::{Packet, PacketKind};

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1000 * MILLISECOND;

/// The size of each socket's buffer for sending, and of that for receiving.
pub(in crate::supervisor) const BUFFER_SIZE: usize = 128 << 10;
const SEGMENT_SIZE: u64 = 1460;
const ACK_DELAY: u64 = 40 * MILLISECOND;
/// tcp(7): "there is a 200 millisecond ceiling on the time for which output is corked".
const CORK_DELAY: u64 = 200 * MILLISECOND;
const TIMEOUT_MIN: u64 = 200 * MILLISECOND;
const TIMEOUT_MAX: u64 = 120 * SECOND;
const HANDSHAKE_RETRIES_MAX: u32 = 6;
const RETRIES_MAX: u32 = 15;
/// How long a closed socket waits for the end of the peer's stream.
const ORPHAN_TIMEOUT: u64 = 60 * SECOND;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::supervisor) struct Ends {
    pub(in crate::supervisor) local: SocketAddrV4,
    pub(in crate::supervisor) remote: SocketAddrV4,
    pub(super) id: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    Connecting,
    Accepting,
    Open,
    Aborted,
}

/// The socket options that concern a connection. Times are in ns.
#[derive(Clone, Copy, Default)]
pub(super) struct Tuning {
    /// The silence before the first probe, the time between probes, and their number.
    pub(super) keep_alive: Option<(u64, u64, u32)>,
    /// How long sent data may stay unacknowledged.
    pub(super) user_timeout: Option<u64>,
    pub(super) handshake_retries: Option<u32>,
    /// The socket is readable only with so many bytes.
    pub(super) low_water: usize,
    /// Whether a partial segment waits for more data.
    pub(super) is_corked: bool,
    /// How long a new connection may wait for data before `accept` returns it.
    pub(super) accept_delay: u64,
}

pub(super) struct Connection {
    ends: Ends,
    pub(super) phase: Phase,
    /// Reported once.
    pub(super) error: Option<Errno>,
    pub(super) tuning: Tuning,
    /// Whether the program has closed its socket.
    is_orphan: bool,
    /// Until this time, or until data arrives, the listening socket does not offer the connection.
    hidden_until: Option<u64>,
    /// A packet without payload that has to be sent.
    owed: Option<PacketKind>,

    /// The last bytes of the `written` ones: those that the peer has not acknowledged.
    unacknowledged: VecDeque<u8>,
    written: u64,
    has_ended: bool,
    /// Positions in the outgoing stream: `acknowledged <= next <= highest`. A timeout moves `next` back.
    acknowledged: u64,
    next: u64,
    highest: u64,
    limit: u64,
    congestion_window: u64,
    slow_start_threshold: u64,
    /// When a partial segment leaves despite the cork.
    uncork_at: Option<u64>,

    readable: VecDeque<u8>,
    received: u64,
    /// Segments beyond a gap, by position.
    early: ChunkMap<u64, Vec<u8>>,
    peer_end: Option<u64>,
    /// The `acknowledged` and the `limit` of the last packet sent.
    announced: (u64, u64),
    acknowledge_at: Option<u64>,

    /// The smoothed round-trip time and its variation (RFC 6298).
    round_trip: Option<(u64, u64)>,
    /// The position whose acknowledgement gives the next sample, and when it was sent.
    timed: Option<(u64, u64)>,
    retransmit_at: Option<u64>,
    /// The timeouts since the last progress, and the timeouts and probes since the peer was last heard.
    backoff: u32,
    unanswered: u32,
    heard_at: u64,
    waiting_since: u64,
}

impl Connection {
    /// `phase` is `Connecting` or `Accepting`.
    pub(super) fn new(ends: Ends, phase: Phase, now: u64) -> Connection {
        let mut connection = Connection {
            ends,
            phase,
            error: None,
            tuning: Tuning::default(),
            is_orphan: false,
            hidden_until: None,
            owed: None,
            unacknowledged: VecDeque::new(),
            written: 0,
            has_ended: false,
            acknowledged: 0,
            next: 0,
            highest: 0,
            limit: 0,
            congestion_window: 10 * SEGMENT_SIZE,
            slow_start_threshold: u64::MAX,
            uncork_at: None,
            readable: VecDeque::new(),
            received: 0,
            early: ChunkMap::new(),
            peer_end: None,
            announced: (0, 0),
            acknowledge_at: None,
            round_trip: None,
            timed: Some((0, now)),
            retransmit_at: Some(now + SECOND),
            backoff: 0,
            unanswered: 0,
            heard_at: now,
            waiting_since: now,
        };
        connection.owed = connection.greeting();
        connection
    }

    fn greeting(&self) -> Option<PacketKind> {
        match self.phase {
            Phase::Connecting => Some(PacketKind::Syn),
            Phase::Accepting => Some(PacketKind::SynAck),
            Phase::Open | Phase::Aborted => None,
        }
    }

    fn peer_has_ended(&self) -> bool {
        self.peer_end.is_some_and(|end| self.received > end)
    }

    fn end_is_acknowledged(&self) -> bool {
        self.acknowledged > self.written
    }

    /// Whether nothing refers to the connection any more, and it has nothing left to do.
    pub(super) fn is_finished(&self) -> bool {
        self.is_orphan && (self.phase == Phase::Aborted || self.end_is_acknowledged() && self.peer_has_ended())
    }

    pub(super) fn readable_size(&self) -> usize {
        self.readable.len()
    }

    /// Whether the handshake is complete, and a listening socket may offer the connection.
    pub(super) fn is_established(&self) -> bool {
        self.phase == Phase::Open && self.hidden_until.is_none()
    }

    /// Whether a blocking read of `size` bytes has to wait for more than there are.
    pub(super) fn is_below_low_water(&self, size: usize) -> bool {
        self.phase == Phase::Open && !self.peer_has_ended() && self.readable.len() < self.tuning.low_water.min(size)
    }

    /// The events of `poll`.
    pub(super) fn readiness(&self) -> c_short {
        let when = |condition: bool, events: c_short| if condition { events } else { 0 };
        match self.phase {
            Phase::Connecting | Phase::Accepting => 0,
            Phase::Aborted => POLLIN | POLLOUT | POLLRDHUP | POLLHUP | when(self.error.is_some(), POLLERR),
            Phase::Open => {
                when(self.readable.len() >= self.tuning.low_water.max(1), POLLIN)
                    | when(self.peer_has_ended(), POLLIN | POLLRDHUP | when(self.has_ended, POLLHUP))
                    | when(self.has_ended || self.unacknowledged.len() <= BUFFER_SIZE * 2 / 3, POLLOUT)
            }
        }
    }

    /// Returns no bytes at the end of the stream.
    pub(super) fn read(&mut self, size: usize, peeks: bool) -> Result<Vec<u8>, Errno> {
        if self.readable.is_empty() && size > 0 && !self.peer_has_ended() {
            return if self.phase == Phase::Aborted { self.error.take().map_or(Ok(Vec::new()), Err) } else { Err(Errno(EAGAIN)) };
        }
        let size = size.min(self.readable.len());
        Ok(if peeks { self.readable.range(..size).copied().collect() } else { self.readable.drain(..size).collect() })
    }

    /// Returns how many bytes fit.
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<usize, Errno> {
        if self.phase == Phase::Aborted || self.has_ended {
            return Err(self.error.take().unwrap_or(Errno(EPIPE)));
        }
        if self.readiness() & POLLOUT == 0 {
            return Err(Errno(EAGAIN));
        }
        let size = bytes.len().min(BUFFER_SIZE - self.unacknowledged.len());
        self.unacknowledged.extend(&bytes[..size]);
        self.written += size as u64;
        Ok(size)
    }

    pub(super) fn end_writing(&mut self) {
        self.has_ended = true;
    }

    /// The program has closed the socket. Unread data resets the connection.
    pub(super) fn close(&mut self, resets: bool) {
        (self.is_orphan, self.has_ended) = (true, true);
        if self.phase != Phase::Aborted && (resets || self.phase != Phase::Open || !self.readable.is_empty()) {
            let was_answered = self.phase != Phase::Connecting;
            self.abort(None);
            self.owed = was_answered.then_some(PacketKind::Reset);
        }
    }

    fn abort(&mut self, error: Option<c_int>) {
        (self.phase, self.error) = (Phase::Aborted, error.map(Errno));
        (self.owed, self.retransmit_at, self.acknowledge_at) = (None, None, None);
        (self.uncork_at, self.hidden_until) = (None, None);
    }

    pub(super) fn receive(&mut self, packet: Packet, now: u64) {
        (self.heard_at, self.unanswered) = (now, 0);
        match (self.phase, packet.kind) {
            (Phase::Aborted, PacketKind::Reset) => return,
            (Phase::Aborted, _) => return self.owed = Some(PacketKind::Reset),
            (Phase::Connecting, PacketKind::Reset) => return self.abort(Some(ECONNREFUSED)),
            (_, PacketKind::Reset) if self.peer_has_ended() => return self.abort((!self.has_ended).then_some(EPIPE)),
            (_, PacketKind::Reset) => return self.abort(Some(ECONNRESET)),
            (_, PacketKind::Syn) => return self.owed = self.owed.or(self.greeting()),
            (Phase::Connecting | Phase::Accepting, _) => {
                (self.phase, self.owed, self.retransmit_at, self.backoff) = (Phase::Open, None, None, 0);
                self.hidden_until = Some(now + self.tuning.accept_delay).filter(|until| *until > now);
            }
            (Phase::Open, _) => {}
        }
        self.take_acknowledgement(&packet, now);
        match packet.kind {
            PacketKind::Data if self.is_orphan && packet.sequence >= self.received => self.close(true),
            PacketKind::Data | PacketKind::Fin => self.take_segment(packet, now),
            PacketKind::SynAck | PacketKind::Probe => self.owed = Some(PacketKind::Ack),
            _ => {}
        }
    }

    fn take_acknowledgement(&mut self, packet: &Packet, now: u64) {
        if let Some((_, sent_at)) = self.timed.take_if(|(position, _)| *position <= packet.acknowledged) {
            let sample = now.saturating_sub(sent_at);
            let smooth = |(mean, variation): (u64, u64)| ((7 * mean + sample) / 8, (3 * variation + mean.abs_diff(sample)) / 4);
            self.round_trip = Some(self.round_trip.map_or((sample, sample / 2), smooth));
        }
        let progress = packet.acknowledged.saturating_sub(self.acknowledged);
        if progress > 0 || packet.limit > self.limit && self.acknowledged == self.highest {
            (self.retransmit_at, self.backoff) = (None, 0);
        }
        self.limit = self.limit.max(packet.limit);
        self.unacknowledged.drain(..self.unacknowledged.len().min(progress as usize));
        self.acknowledged += progress;
        self.next = self.next.max(self.acknowledged);
        let is_slow_start = self.congestion_window < self.slow_start_threshold;
        let growth = if is_slow_start { progress } else { progress * SEGMENT_SIZE / self.congestion_window };
        self.congestion_window = (self.congestion_window + growth).min(BUFFER_SIZE as u64);
    }

    fn take_segment(&mut self, packet: Packet, now: u64) {
        self.hidden_until = None;
        let is_plain = packet.kind == PacketKind::Data && packet.sequence == self.received && self.early.is_empty();
        if packet.kind == PacketKind::Fin {
            self.peer_end = Some(packet.sequence);
        } else if self.early.get(&packet.sequence).is_none_or(|known| known.len() < packet.payload.len()) {
            self.early.insert(packet.sequence, packet.payload);
        }
        while let Some(segment) = self.early.first_entry().filter(|segment| *segment.key() <= self.received) {
            let (position, bytes) = segment.remove_entry();
            let fresh = bytes.get((self.received - position) as usize..).unwrap_or_default();
            self.readable.extend(fresh);
            self.received += fresh.len() as u64;
        }
        self.received += u64::from(self.peer_end == Some(self.received));
        if is_plain && !self.peer_has_ended() && self.received - self.announced.0 < 2 * SEGMENT_SIZE {
            self.acknowledge_at.get_or_insert(now + ACK_DELAY);
        } else {
            self.owed = Some(PacketKind::Ack);
        }
    }

    fn timeout(&self) -> u64 {
        let base = self.round_trip.map_or(SECOND, |(mean, variation)| mean + TIMEOUT_MIN.max(4 * variation));
        base.saturating_mul(1 << self.backoff.min(RETRIES_MAX)).min(TIMEOUT_MAX)
    }

    /// When a connection on which nothing is under way probes its peer or gives up.
    fn idle_deadline(&self) -> Option<u64> {
        if self.phase != Phase::Open || self.retransmit_at.is_some() || self.end_is_acknowledged() && self.peer_has_ended() {
            return None;
        }
        let probe = self.tuning.keep_alive.map(|(idle, interval, _)| idle + interval * u64::from(self.unanswered));
        Some(self.heard_at + if self.is_orphan { ORPHAN_TIMEOUT } else { probe? })
    }

    fn user_deadline(&self) -> Option<u64> {
        self.retransmit_at.and(self.tuning.user_timeout).map(|timeout| self.waiting_since + timeout)
    }

    /// When [`Connection::expire`] or [`Connection::transmit`] has work, at the latest.
    pub(super) fn deadline(&self) -> Option<u64> {
        let delays = [self.acknowledge_at, self.uncork_at, self.hidden_until];
        [self.retransmit_at, self.idle_deadline(), self.user_deadline()].into_iter().chain(delays).flatten().min()
    }

    /// Acts on the timeouts that have passed.
    pub(super) fn expire(&mut self, now: u64) {
        let is_due = |deadline: Option<u64>| deadline.is_some_and(|deadline| deadline <= now);
        self.hidden_until.take_if(|until| *until <= now);
        let retries_max = if is_due(self.user_deadline()) {
            0
        } else if is_due(self.retransmit_at) {
            self.backoff += 1;
            (self.retransmit_at, self.timed) = (Some(now + self.timeout()), None);
            if self.highest > self.acknowledged {
                self.slow_start_threshold = ((self.highest - self.acknowledged) / 2).max(2 * SEGMENT_SIZE);
                (self.next, self.congestion_window) = (self.acknowledged, SEGMENT_SIZE);
            } else {
                self.owed = self.greeting().or(Some(PacketKind::Probe));
            }
            if self.phase == Phase::Open { RETRIES_MAX } else { self.tuning.handshake_retries.unwrap_or(HANDSHAKE_RETRIES_MAX) }
        } else if is_due(self.idle_deadline()) {
            self.owed = Some(PacketKind::Probe);
            self.tuning.keep_alive.filter(|_| !self.is_orphan).map_or(0, |(.., count)| count)
        } else {
            return;
        };
        self.unanswered += 1;
        if self.unanswered > retries_max {
            self.abort(Some(ETIMEDOUT));
        }
    }

    /// Appends the packets that may leave now.
    pub(super) fn transmit(&mut self, now: u64, packets: &mut Vec<Packet>) {
        if self.phase == Phase::Open {
            self.transmit_stream(now, packets);
            let has_more_room = self.receive_limit() >= self.announced.1 + BUFFER_SIZE as u64 / 2;
            if has_more_room || self.acknowledge_at.is_some_and(|deadline| deadline <= now) {
                self.owed.get_or_insert(PacketKind::Ack);
            }
        }
        if let Some(kind) = self.owed.take() {
            packets.push(self.packet(kind));
        }
    }

    fn transmit_stream(&mut self, now: u64, packets: &mut Vec<Packet>) {
        let corked = self.corked_size(now);
        let end = self.written + u64::from(self.has_ended) - corked;
        while self.next < end {
            let size = (self.written - corked).min(self.limit).saturating_sub(self.next).min(SEGMENT_SIZE);
            if size == 0 && self.next < self.written || self.next + size > self.acknowledged + self.congestion_window {
                break;
            }
            let mut packet = self.packet(if size == 0 { PacketKind::Fin } else { PacketKind::Data });
            let start = (self.next - self.acknowledged) as usize;
            packet.payload.extend(self.unacknowledged.range(start..start + size as usize));
            packets.push(packet);
            self.next += size.max(1);
            if self.next > self.highest && self.backoff == 0 {
                self.timed.get_or_insert((self.next, now));
            }
            self.highest = self.highest.max(self.next);
        }
        if self.acknowledged < end && self.retransmit_at.is_none() {
            (self.retransmit_at, self.waiting_since) = (Some(now + self.timeout()), now);
        }
    }

    /// The number of the last written bytes that the cork holds back.
    fn corked_size(&mut self, now: u64) -> u64 {
        let partial = self.written.saturating_sub(self.highest) % SEGMENT_SIZE;
        let is_corked = self.tuning.is_corked && !self.has_ended && partial > 0;
        self.uncork_at = Some(self.uncork_at.unwrap_or(now + CORK_DELAY)).filter(|at| is_corked && *at > now);
        if self.uncork_at.is_some() { partial } else { 0 }
    }

    fn receive_limit(&self) -> u64 {
        self.received + (BUFFER_SIZE - self.readable.len()) as u64
    }

    /// Each packet also acknowledges.
    fn packet(&mut self, kind: PacketKind) -> Packet {
        (self.announced, self.acknowledge_at) = ((self.received, self.receive_limit()), None);
        self.owed.take_if(|owed| *owed == PacketKind::Ack);
        let (Ends { local, remote, id }, (acknowledged, limit)) = (self.ends, self.announced);
        Packet { sequence: self.next, acknowledged, limit, ..Packet::new(kind, local, remote, id) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::supervisor::random::Random;
    use quorate_effort::effort;

    fn connection(phase: Phase) -> Connection {
        let address = SocketAddrV4::new([10, 0, 0, 1].into(), 1);
        Connection::new(Ends { local: address, remote: address, id: 0 }, phase, 0)
    }

    #[test]
    fn both_streams_arrive_whole_despite_loss_duplicates_reordering_and_slow_readers() {
        for seed in 0..effort(3, 20) {
            let mut random = Random::new(seed);
            let streams = [0, 1].map(|_| {
                let size = random.within(0..3 * BUFFER_SIZE as u64);
                random.bytes(size as usize)
            });
            let mut ends = [Phase::Connecting, Phase::Accepting].map(connection);
            let (mut sent, mut read, mut is_over) = ([0, 0], [Vec::new(), Vec::new()], [false, false]);
            let (mut under_way, mut now) = (Vec::<(u64, usize, Packet)>::new(), 0);
            while is_over != [true, true] {
                now += 10 * MILLISECOND;
                assert!(now < 3600 * SECOND, "seed {seed} is stuck");
                under_way.extract_if(.., |(at, ..)| *at <= now).for_each(|(_, to, packet)| ends[to].receive(packet, now));
                for (side, end) in ends.iter_mut().enumerate() {
                    end.expire(now);
                    sent[side] += end.write(&streams[side][sent[side]..]).unwrap_or(0);
                    if sent[side] == streams[side].len() {
                        end.end_writing();
                    }
                    if random.one_in(1 + seed % 3 * 200) {
                        match end.read(random.within(1..100_000) as usize, false) {
                            Ok(bytes) if bytes.is_empty() => is_over[side] = true,
                            Ok(bytes) => read[1 - side].extend(bytes),
                            Err(error) => assert_eq!(error, Errno(EAGAIN), "seed {seed}"),
                        }
                    }
                    let mut packets = Vec::new();
                    end.transmit(now, &mut packets);
                    assert!(end.deadline().is_none_or(|deadline| deadline > now));
                    for packet in packets {
                        for _ in 0..random.choose(&[0, 1, 1, 1, 1, 1, 1, 2]) {
                            under_way.push((now + random.within(0..50 * MILLISECOND), 1 - side, packet.clone()));
                        }
                    }
                }
            }
            assert!(read == streams, "seed {seed}");
        }
    }

    #[test]
    fn a_silent_peer_is_given_up_when_linux_would() {
        let seconds_until_timeout = |is_open: bool, bytes: &[u8], tuning: Tuning| {
            let (mut end, mut now) = (connection(Phase::Connecting), 0);
            end.tuning = tuning;
            if is_open {
                end.receive(connection(Phase::Accepting).packet(PacketKind::SynAck), 0);
                end.write(bytes).unwrap();
            }
            while end.error.is_none() {
                end.transmit(now, &mut Vec::new());
                now = end.deadline()?;
                end.expire(now);
            }
            assert_eq!(end.error, Some(Errno(ETIMEDOUT)));
            Some(now / SECOND)
        };
        let default = Tuning::default();
        assert_eq!(seconds_until_timeout(false, b"", default), Some(127));
        assert_eq!(seconds_until_timeout(true, b"x", default), Some(924));
        assert_eq!(seconds_until_timeout(true, b"", default), None);
        assert_eq!(seconds_until_timeout(true, b"x", Tuning { user_timeout: Some(5 * SECOND), ..default }), Some(5));
        assert_eq!(seconds_until_timeout(true, b"", Tuning { keep_alive: Some((10 * SECOND, SECOND, 3)), ..default }), Some(13));
    }
}
