//! The sending end of a connection: decides which bytes may leave when. It knows offsets and times, but no messages.

use super::acks::{Ack, Acks};
use super::flight::Stamp;
use super::scoreboard::{Hole, Scoreboard};
use super::timer::{TIMEOUT_MARGIN, Timer};
use super::window::Window;
use crate::base::time::{Nanos, Time};
use crate::config::transport::Tcp;
use std::ops::Range;

/// An acknowledgement is *timely* if it follows its segment within the shortest timeout. The timer starts no earlier than the oldest
/// unacknowledged segment is sent, so it cannot expire while all are timely. Until then, neither the timer nor an acknowledgement
/// needs an event.
#[derive(Clone, Debug)]
pub(super) struct Sender {
    window: Window,
    segment: u64,
    scoreboard: Scoreboard,
    pub(super) timer: Timer,
    acks: Acks,
    /// From this time on, only timely acknowledgements are expected.
    overdue_until: Time,
    last_sent_at: Time,
    /// The end of the latest acknowledgements that the sender has seen.
    clocked_until: Time,
    /// The end of the sent bytes when the window was last halved. Losses below it belong to the same episode of congestion.
    recovery_end: u64,
    /// Set during fast recovery: the bytes that may still leave. Each acknowledged segment releases at most two (RFC 6937).
    recovery_credit: Option<u64>,
    /// Whether the next segment to be sent again may exceed the window.
    must_resend: bool,
}

impl Sender {
    pub(super) fn new(tcp: &Tcp, segment: u64, healthy_round_trip: Nanos) -> Sender {
        Sender {
            window: Window::new(tcp, segment),
            segment,
            scoreboard: Scoreboard::default(),
            timer: Timer::new(healthy_round_trip),
            acks: Acks::default(),
            overdue_until: Time::ZERO,
            last_sent_at: Time::ZERO,
            clocked_until: Time::ZERO,
            recovery_end: 0,
            recovery_credit: None,
            must_resend: false,
        }
    }

    pub(super) fn sent(&self) -> u64 {
        self.scoreboard.sent()
    }

    pub(super) fn initial_window(&self) -> u64 {
        self.window.initial()
    }

    pub(super) fn has_losses(&self) -> bool {
        self.scoreboard.has_losses()
    }

    #[inline]
    pub(super) fn is_repairing(&self) -> bool {
        self.has_losses() || self.timer.has_expired()
    }

    #[inline]
    fn may_time_out(&self, now: Time) -> bool {
        self.is_repairing() || now < self.overdue_until
    }

    /// Whether the sender would behave like a new one from `now` on.
    pub(super) fn is_cold(&self, now: Time) -> bool {
        self.window.is_cold() && !self.timer.has_measured() && !self.may_time_out(now) && self.acks.end_before(now)
    }

    #[inline]
    pub(super) fn decay_if_idle(&mut self, now: Time) {
        let idle_time = now.since(self.last_sent_at);
        if idle_time >= TIMEOUT_MARGIN && self.window.size() > self.window.initial() && self.scoreboard.in_flight() == 0 {
            self.window.decay(idle_time / self.timer.timeout());
        }
    }

    /// Chooses the next flight, of at most `limit` bytes. `unsent` bytes wait behind [`Sender::sent`].
    pub(super) fn next_flight(&self, now: Time, unsent: u64, limit: u64) -> Option<Range<u64>> {
        let wanted = self.scoreboard.first_to_resend().unwrap_or(self.sent()..self.sent() + unsent);
        let room = match (self.must_resend, self.timer.has_expired()) {
            (true, false) => self.room().min(limit).max(self.segment),
            (true, true) => self.segment,
            (false, false) => self.room().min(limit),
            (false, true) => 0,
        };
        if wanted.end - wanted.start <= room {
            return Some(wanted).filter(|wanted| !wanted.is_empty());
        }
        let size = room - room % self.segment;
        let is_deferred = !self.must_resend && self.room() < limit && self.would_splinter(now);
        (size > 0 && !is_deferred).then(|| wanted.start..wanted.start + size)
    }

    #[inline]
    fn room(&self) -> u64 {
        self.window.size().saturating_sub(self.scoreboard.in_flight()).min(self.recovery_credit.unwrap_or(u64::MAX))
    }

    /// Like Linux, the sender waits for a third of the window if more is about to be acknowledged. Otherwise each flight would
    /// split into ever smaller ones, down to an event for each segment.
    fn would_splinter(&self, now: Time) -> bool {
        let is_ack_near = self.acks.next_at().is_some_and(|at| at.since(now) < self.timer.healthy_round_trip / 8);
        self.room() < self.window.size() / 3 && is_ack_near
    }

    /// Sends a flight of [`Sender::next_flight`], for which the timer runs from `timed_from`. Returns its stamp, and when its last
    /// segment is released: acknowledgements clock it out.
    pub(super) fn send(&mut self, now: Time, flight: Range<u64>, timed_from: Time) -> (Stamp, Time) {
        let size = flight.end - flight.start;
        let clocked_time = self.clocked_until.since(now);
        let is_clocked = clocked_time > 0 && size > self.segment;
        let spread = if is_clocked { u128::from(clocked_time) * u128::from(size) / u128::from(self.room().max(size)) } else { 0 };
        self.must_resend = false;
        self.recovery_credit = self.recovery_credit.map(|credit| credit.saturating_sub(size));
        if timed_from > now {
            self.timer.postpone(flight.clone(), timed_from);
        }
        let stamp = self.put_in_flight(now, flight, size.div_ceil(self.segment), timed_from);
        (stamp, now + spread as u64)
    }

    /// Sends one segment whose timely acknowledgement arrives `at` that time, if the window has room. Returns whether it had.
    #[inline]
    pub(super) fn send_acknowledged(&mut self, now: Time, size: u64, at: Time) -> bool {
        if self.may_time_out(now) || self.recovery_credit.is_some() || size > self.room() {
            return false;
        }
        let bytes = self.sent()..self.sent() + size;
        let stamp = self.put_in_flight(now, bytes.clone(), 1, now);
        self.acks.push(Ack { at, last_at: at, cumulative: bytes.end, bytes, stamp, leads_flight: true }, false);
        while self.receive_ack(now) {}
        true
    }

    #[inline]
    fn put_in_flight(&mut self, now: Time, bytes: Range<u64>, segment_count: u64, timed_from: Time) -> Stamp {
        if bytes.start == self.scoreboard.acknowledged() {
            self.timer.start(timed_from);
        }
        let number = self.scoreboard.send(bytes, segment_count);
        self.window.note_in_flight(self.scoreboard.in_flight());
        self.last_sent_at = now;
        Stamp { at: timed_from, number }
    }

    /// Notes that a segment is not acknowledged before `at`. Returns whether that is still timely.
    pub(super) fn expect_wait(&mut self, stamp: Stamp, at: Time) -> bool {
        let is_timely = at.since(stamp.at) <= self.timer.timeout_min();
        if !is_timely {
            self.overdue_until = self.overdue_until.max(at);
        }
        is_timely
    }

    /// Notes that acknowledgements are on their way, which later ones may overtake if they `straggle`. Returns whether they are timely.
    pub(super) fn expect_ack(&mut self, ack: Ack, straggles: bool) -> bool {
        let stamp = ack.stamp;
        let at = self.acks.push(ack, straggles);
        self.expect_wait(stamp, at)
    }

    /// Adds the acknowledgements of a piece of a flight to those of the previous piece, if possible. Returns whether it was.
    pub(super) fn join_ack(&mut self, ack: &Ack) -> bool {
        self.acks.join(ack, self.segment)
    }

    /// Notes that no acknowledgement will come for these bytes of a flight.
    pub(super) fn expect_silence(&mut self, hole: Hole) {
        self.scoreboard.add_hole(hole);
    }

    /// Notes that later flights may overtake the one just sent, which reaches the end of its link `at` this time.
    pub(super) fn expect_straggler(&mut self, hole: Hole, at: Time) {
        self.expect_wait(hole.stamp, at);
        self.scoreboard.add_late_hole(hole);
    }

    /// Like [`Sender::expect_silence`], for bytes that were expected to arrive.
    pub(super) fn revoke(&mut self, bytes: Range<u64>, sent_at: Time) {
        self.acks.revoke(&bytes);
        self.scoreboard.revoke(bytes, sent_at);
    }

    /// Handles the acknowledgements before this instant. No event was scheduled for them, so nothing has waited for them.
    #[inline]
    pub(super) fn receive_earlier_acks(&mut self, now: Time) {
        while let Some(ack) = self.acks.pop_if(|at| at < now) {
            self.handle_ack(&ack);
        }
    }

    /// Handles the next acknowledgement. Returns whether one was due.
    #[inline]
    pub(super) fn receive_ack(&mut self, now: Time) -> bool {
        let Some(mut ack) = self.acks.pop_if(|at| at <= now) else { return false };
        if let Some(lost) = self.scoreboard.first_to_resend() {
            self.stop_short_of(lost.start, &mut ack);
        }
        self.handle_ack(&ack);
        true
    }

    /// The acknowledgements of a late flight arrive one by one, and each makes room to send segments again whose own acknowledgements
    /// are still to come. So the sender must not see those from the offset `lost` on at once, or it would waste too little.
    #[cold]
    fn stop_short_of(&mut self, lost: u64, ack: &mut Ack) {
        let count = lost.saturating_sub(ack.bytes.start).div_ceil(self.segment).max(1);
        if ack.cumulative == ack.bytes.end && count * self.segment < ack.size() {
            self.acks.put_back(ack.split_off(count, self.segment));
        }
    }

    #[inline]
    fn handle_ack(&mut self, ack: &Ack) {
        let advance = self.scoreboard.acknowledge(ack, self.segment);
        if advance > 0 {
            if ack.leads_flight {
                self.measure(ack.round_trip());
            }
            self.timer.restart(ack.last_at, ack.cumulative);
            self.recovery_credit.take_if(|_| ack.cumulative >= self.recovery_end);
            if self.recovery_credit.is_none() {
                self.window.grow(advance);
            }
        }
        self.clocked_until = ack.last_at;
        if self.scoreboard.detect_losses().is_some_and(|offset| self.note_congestion(offset)) {
            self.recovery_credit = Some(0);
            self.must_resend = true;
        }
        self.recovery_credit = self.recovery_credit.map(|credit| credit + 2 * ack.size().max(self.segment));
    }

    /// A cold sender ignores timely round trips. So it stays like a new one, and can be forgotten.
    #[inline]
    pub(super) fn measure(&mut self, round_trip: Nanos) {
        if self.timer.has_measured() || round_trip > self.timer.timeout_min() || !self.window.is_cold() {
            self.timer.measure(round_trip);
        }
    }

    /// Returns whether the loss of the byte at this offset begins an episode of congestion.
    #[cold]
    fn note_congestion(&mut self, offset: u64) -> bool {
        let is_new_episode = offset >= self.recovery_end;
        if is_new_episode {
            self.window.halve();
            self.recovery_end = self.sent();
        }
        is_new_episode
    }

    #[inline]
    fn deadline(&self, now: Time) -> Time {
        let is_running = self.may_time_out(now) && self.scoreboard.acknowledged() < self.sent();
        if is_running { self.timer.deadline() } else { Time::NEVER }
    }

    /// Handles the retransmission timer. If it has expired, returns since when the receiver has left some bytes unanswered.
    pub(super) fn time_out(&mut self, now: Time) -> Option<Time> {
        if now < self.deadline(now) {
            return None;
        }
        let silent_since = self.scoreboard.silent_since().unwrap_or(Time::NEVER).min(self.timer.started_at());
        self.note_congestion(self.scoreboard.acknowledged());
        self.scoreboard.presume_all_lost();
        self.window.collapse();
        self.recovery_end = self.sent();
        self.recovery_credit = None;
        self.must_resend = true;
        self.timer.back_off(now);
        Some(silent_since)
    }

    /// When the sender must act next, if `has_unsent` bytes.
    pub(super) fn next_event(&self, now: Time, has_unsent: bool) -> Time {
        let awaited_ack = self.acks.next_at().filter(|_| has_unsent || self.may_time_out(now));
        awaited_ack.unwrap_or(Time::NEVER).min(self.deadline(now))
    }
}
