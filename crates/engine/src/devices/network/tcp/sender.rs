//! The sending end of a connection: decides which bytes may leave when. It knows offsets and times, but no messages.

use super::ranges::ByteRanges;
use super::window::Window;
use crate::base::time::{Nanos, SECOND, Time};
use crate::config::transport::{TIMEOUT_MARGIN, Tcp};
use std::collections::VecDeque;
use std::ops::Range;

const TIMEOUT_MAX: Nanos = 120 * SECOND;
/// A segment counts as lost once so many later ones are acknowledged.
const DUPLICATE_ACKS: u64 = 3;

/// The acknowledgements of segments that have arrived back to back.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ack {
    /// When the first reaches the sender. The sender acts on all of them then, and spreads what they release until `last_at`.
    pub(super) at: Time,
    pub(super) last_at: Time,
    pub(super) bytes: u64,
    /// The receiver has every byte before this offset.
    pub(super) cumulative: u64,
    /// The segments that have arrived up to the last of these.
    arrived_count: u64,
}

impl Ack {
    /// Whether the segments of `next` follow these in the stream, and keep their pace.
    fn is_continued_by(&self, next: &Ack, segment: u64) -> bool {
        let spacing = self.last_at.since(self.at) / (self.bytes / segment).saturating_sub(1).max(1);
        self.cumulative + next.bytes == next.cumulative && next.at.since(self.last_at) <= spacing.saturating_add(spacing / 2)
    }
}

/// Bytes that were lost, which the sender does not know yet.
#[derive(Clone, Debug)]
struct Hole {
    bytes: Range<u64>,
    /// When they left the queues of their path.
    sent_at: Time,
    /// The segments that arrived before them.
    arrived_count: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Sender {
    window: Window,
    segment: u64,
    /// The usual one, without queues.
    pub(super) round_trip: Nanos,
    /// The offset of the first byte that was never sent.
    sent: u64,
    /// The bytes of `acks`, of `holes`, and of flights whose fate is not known yet.
    in_flight: u64,
    last_sent_at: Time,
    /// In order of time. No event is scheduled for one unless something waits for it.
    acks: VecDeque<Ack>,
    /// The latest that the sender has seen.
    last_ack: Ack,
    /// When an acknowledgement last restarted the retransmission timer.
    last_progress_at: Time,
    arrived_count: u64,
    /// In order of sending.
    holes: VecDeque<Hole>,
    /// The bytes that the sender knows to be lost.
    to_resend: ByteRanges,
    /// The value of `sent` when the window was last halved. Losses below it belong to the same episode of congestion.
    recovery_end: u64,
    /// Set during fast recovery: the bytes that may still leave. Each acknowledged segment releases at most two (RFC 6937).
    recovery_credit: Option<u64>,
    /// Whether the next segment of `to_resend` may exceed the window.
    must_resend: bool,
    /// The timeouts since the last acknowledgement.
    backoffs: u32,
}

impl Sender {
    pub(super) fn new(tcp: &Tcp, segment: u64, round_trip: Nanos) -> Sender {
        Sender {
            window: Window::new(tcp, segment),
            segment,
            round_trip,
            sent: 0,
            in_flight: 0,
            last_sent_at: Time::ZERO,
            acks: VecDeque::new(),
            last_ack: Ack { at: Time::ZERO, last_at: Time::ZERO, bytes: 0, cumulative: 0, arrived_count: 0 },
            last_progress_at: Time::ZERO,
            arrived_count: 0,
            holes: VecDeque::new(),
            to_resend: ByteRanges::default(),
            recovery_end: 0,
            recovery_credit: None,
            must_resend: false,
            backoffs: 0,
        }
    }

    pub(super) fn sent(&self) -> u64 {
        self.sent
    }

    pub(super) fn initial_window(&self) -> u64 {
        self.window.initial()
    }

    /// Whether some lost bytes have not been sent again.
    pub(super) fn has_losses(&self) -> bool {
        !self.holes.is_empty() || !self.to_resend.is_empty()
    }

    pub(super) fn is_repairing(&self) -> bool {
        self.has_losses() || self.backoffs > 0
    }

    /// Whether the sender would behave like a new one from `now` on.
    pub(super) fn is_cold(&self, now: Time) -> bool {
        self.window.is_cold() && !self.has_losses() && self.acks.back().is_none_or(|ack| ack.last_at < now)
    }

    fn timeout(&self) -> Nanos {
        let first = self.round_trip.saturating_add(TIMEOUT_MARGIN);
        first.saturating_mul(1 << self.backoffs.min(32)).min(TIMEOUT_MAX.max(first))
    }

    #[inline]
    pub(super) fn decay_if_idle(&mut self, now: Time) {
        let idle_time = now.since(self.last_sent_at);
        if self.in_flight == 0 && idle_time >= TIMEOUT_MARGIN && self.window.size() > self.window.initial() {
            self.window.decay(idle_time / self.timeout());
        }
    }

    /// Chooses the next flight, of at most `limit` bytes. `unsent` bytes wait behind [`Sender::sent`].
    pub(super) fn next_flight(&self, now: Time, unsent: u64, limit: u64) -> Option<Range<u64>> {
        let wanted = self.to_resend.first().unwrap_or(self.sent..self.sent + unsent);
        let room = match (self.must_resend, self.backoffs) {
            (true, 0) => self.room().min(limit).max(self.segment),
            (true, _) => self.segment,
            (false, 0) => self.room().min(limit),
            (false, _) => 0,
        };
        if wanted.end - wanted.start <= room {
            return Some(wanted).filter(|wanted| !wanted.is_empty());
        }
        let size = room - room % self.segment;
        let is_deferred = !self.must_resend && self.room() < limit && self.would_splinter(now);
        (size > 0 && !is_deferred).then(|| wanted.start..wanted.start + size)
    }

    fn room(&self) -> u64 {
        self.window.size().saturating_sub(self.in_flight).min(self.recovery_credit.unwrap_or(u64::MAX))
    }

    /// Like Linux, the sender waits for a third of the window if more is about to be acknowledged. Otherwise each flight would
    /// split into ever smaller ones, down to an event for each segment.
    fn would_splinter(&self, now: Time) -> bool {
        let is_ack_near = self.acks.front().is_some_and(|ack| ack.at.since(now) < self.round_trip / 8);
        self.room() < self.window.size() / 3 && is_ack_near
    }

    /// Sends a flight of [`Sender::next_flight`]. Returns when its last segment is released: acknowledgements clock it out.
    pub(super) fn send(&mut self, now: Time, flight: Range<u64>) -> Time {
        let size = flight.end - flight.start;
        let clocked_time = self.last_ack.last_at.since(now);
        let is_clocked = clocked_time > 0 && size > self.segment;
        let spread = if is_clocked { u128::from(clocked_time) * u128::from(size) / u128::from(self.room().max(size)) } else { 0 };
        self.sent = self.sent.max(flight.end);
        self.to_resend.remove(flight);
        self.must_resend = false;
        self.recovery_credit = self.recovery_credit.map(|credit| credit.saturating_sub(size));
        self.put_in_flight(now, size);
        now + spread as u64
    }

    /// Sends one segment that will be acknowledged `at` that time, if the window has room. Returns whether it had.
    #[inline]
    pub(super) fn send_acknowledged(&mut self, now: Time, bytes: u64, at: Time) -> bool {
        if self.is_repairing() || self.recovery_credit.is_some() || bytes > self.room() {
            return false;
        }
        self.sent += bytes;
        self.put_in_flight(now, bytes);
        self.expect_ack((at, at), bytes, self.sent);
        while self.receive_ack(now) {}
        true
    }

    #[inline]
    fn put_in_flight(&mut self, now: Time, bytes: u64) {
        self.in_flight += bytes;
        self.window.note_in_flight(self.in_flight);
        self.last_sent_at = now;
    }

    /// Notes that `bytes` of a flight have arrived back to back, and when their acknowledgements will.
    #[inline]
    pub(super) fn expect_ack(&mut self, (first_at, last_at): (Time, Time), bytes: u64, cumulative: u64) {
        self.arrived_count += if bytes <= self.segment { 1 } else { bytes.div_ceil(self.segment) };
        let at = self.acks.back().map_or(first_at, |earlier| earlier.at.max(first_at));
        self.acks.push_back(Ack { at, last_at: last_at.max(at), bytes, cumulative, arrived_count: self.arrived_count });
    }

    /// Joins the acknowledgements of two pieces of a flight, unless something has come between them.
    pub(super) fn join_last_acks(&mut self) {
        let later = self.acks.pop_back().expect("the later piece is acknowledged");
        let earlier = self.acks.pop_back_if(|earlier| earlier.is_continued_by(&later, self.segment));
        self.acks.push_back(earlier.map_or(later, |earlier| Ack { at: earlier.at, bytes: earlier.bytes + later.bytes, ..later }));
    }

    /// Notes that no acknowledgement will come for these bytes of a flight.
    pub(super) fn expect_silence(&mut self, bytes: Range<u64>, sent_at: Time) {
        self.holes.push_back(Hole { bytes, sent_at, arrived_count: self.arrived_count });
    }

    /// Like [`Sender::expect_silence`], for bytes that were expected to arrive.
    pub(super) fn revoke(&mut self, bytes: Range<u64>, sent_at: Time) {
        // Their acknowledgements still take them out of flight once.
        self.in_flight += bytes.end - bytes.start;
        self.expect_silence(bytes, sent_at);
    }

    /// Handles the acknowledgements before this instant. No event was scheduled for them, so nothing has waited for them.
    #[inline]
    pub(super) fn receive_earlier_acks(&mut self, now: Time) {
        while let Some(ack) = self.acks.pop_front_if(|ack| ack.at < now) {
            self.handle_ack(ack);
        }
    }

    /// Handles the next acknowledgement. Returns whether one was due.
    #[inline]
    pub(super) fn receive_ack(&mut self, now: Time) -> bool {
        self.acks.pop_front_if(|ack| ack.at <= now).map(|ack| self.handle_ack(ack)).is_some()
    }

    #[inline]
    fn handle_ack(&mut self, ack: Ack) {
        self.in_flight -= ack.bytes;
        self.backoffs = 0;
        if ack.cumulative > self.last_ack.cumulative {
            self.last_progress_at = ack.last_at;
            self.recovery_credit.take_if(|_| ack.cumulative >= self.recovery_end);
            if self.recovery_credit.is_none() {
                self.window.grow(ack.cumulative - self.last_ack.cumulative);
            }
        }
        // A revoked delivery takes back bytes that were already counted.
        self.last_ack = Ack { cumulative: ack.cumulative.max(self.last_ack.cumulative), ..ack };
        while let Some(hole) = self.holes.pop_front_if(|hole| hole.arrived_count + DUPLICATE_ACKS <= ack.arrived_count) {
            if self.notice(hole) {
                self.recovery_credit = Some(0);
            }
        }
        self.recovery_credit = self.recovery_credit.map(|credit| credit + 2 * ack.bytes.max(self.segment));
    }

    /// Returns whether the loss begins an episode of congestion.
    #[cold]
    fn notice(&mut self, hole: Hole) -> bool {
        let is_new_episode = hole.bytes.start >= self.recovery_end;
        if is_new_episode {
            self.window.halve();
            self.recovery_end = self.sent;
            self.must_resend = true;
        }
        self.in_flight -= hole.bytes.end - hole.bytes.start;
        self.to_resend.insert(hole.bytes);
        is_new_episode
    }

    fn deadline(&self) -> Option<Time> {
        Some(self.holes.front()?.sent_at.max(self.last_progress_at) + self.timeout())
    }

    /// Handles the retransmission timer. If it has expired, returns when the oldest lost bytes were sent.
    pub(super) fn time_out(&mut self, now: Time) -> Option<Time> {
        self.deadline().filter(|deadline| *deadline <= now)?;
        let silent_since = self.holes[0].sent_at;
        while let Some(hole) = self.holes.pop_front() {
            self.notice(hole);
        }
        self.window.collapse();
        self.recovery_end = self.sent;
        self.recovery_credit = None;
        self.must_resend = true;
        self.backoffs += 1;
        Some(silent_since)
    }

    /// When the sender must act next, if `has_unsent` bytes.
    pub(super) fn next_event(&self, has_unsent: bool) -> Time {
        let awaited_ack = self.acks.front().filter(|_| has_unsent || self.has_losses());
        awaited_ack.map_or(Time::NEVER, |ack| ack.at).min(self.deadline().unwrap_or(Time::NEVER))
    }
}
