//! The shortcut for the common case: a message of one segment that meets no queue, no loss and no fault. Its arrival is known when
//! it is sent, so the caller schedules it like a datagram. [`Transport::write`](super::Transport::write) would give the same result.

use super::Connections;
use super::connection::{Connection, Phase};
use super::path::{Path, straggles};
use super::table::Slot;
use crate::base::time::{Nanos, Time};
use crate::config::transport::Tcp;
use crate::devices::network::Links;

/// One segment that is certain to arrive, and to be acknowledged before any timeout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SmallMessage {
    pub(crate) sent_at: Time,
    pub(crate) bytes: u32,
    pub(crate) latency: Nanos,
    pub(crate) ack_latency: Nanos,
}

impl SmallMessage {
    /// Unless it must wait for an earlier message.
    pub(super) fn acknowledged_at(&self) -> Time {
        self.sent_at + self.latency + self.ack_latency
    }

    /// Whether the message would leave a new connection cold.
    fn is_negligible(&self, tcp: &Tcp, segment: u32) -> bool {
        2 * u64::from(self.bytes) <= tcp.max_window_bytes.min(u64::from(tcp.initial_window) * u64::from(segment))
    }
}

impl Connection {
    /// Returns when the message arrives; `None` if it has to wait in the connection.
    #[inline]
    pub(super) fn send_small(&mut self, message: SmallMessage) -> Option<Time> {
        let (now, bytes) = (message.sent_at, u64::from(message.bytes));
        if self.phase != Phase::Open || !self.stream.is_empty() || self.has_pending_flights() || self.stalled_since.is_some() {
            return None;
        }
        self.sender.receive_earlier_acks(now);
        if self.tcp.resets_when_idle {
            self.sender.decay_if_idle(now);
        }
        let head = self.last_head.max(now + message.latency);
        self.sender.send_acknowledged(now, bytes, head + message.ack_latency).then_some(())?;
        self.last_head = head;
        self.stream.last_arrival = self.stream.last_arrival.max(head);
        Some(self.stream.last_arrival)
    }
}

impl Connections {
    /// Returns when the message arrives. `None` if it must be written instead. No fault may begin before `calm_until`.
    #[inline]
    pub(crate) fn send_small(&mut self, links: &Links, path: Path, message: SmallMessage, calm_until: Time) -> Option<Time> {
        assert!(!self.keeps_bills, "a message that takes the shortcut has no bill");
        let own_arrival = Some(message.sent_at + message.latency).filter(|arrival| *arrival < calm_until)?;
        let (tcp, segment) = (links.tcp_on(&path)?, links.segments_on(&path).payload_bytes);
        self.table.sweep_if_grown(message.sent_at);
        let may_stay_lone = message.is_negligible(tcp, segment) && self.table.opens_at_start(tcp, path.endpoints);
        let id = match self.table.slot(path.endpoints, may_stay_lone.then_some(message)) {
            Slot::Lone => return Some(own_arrival),
            Slot::Connection(id) => id,
            Slot::Missing => self.table.find_or_add(links, path),
        };
        let connection = self.table.at(id);
        (connection.last_head.max(connection.stream.last_arrival) < calm_until).then(|| connection.send_small(message))?
    }
}

impl Links {
    /// The message as [`Connections::send_small`] takes it, if it is one segment that nothing but its latency delays.
    pub(crate) fn draw_small_message(&mut self, now: Time, path: &Path, bytes: u64, draw: u64) -> Option<SmallMessage> {
        let back = path.reversed();
        let has_queue = self.has_sender_queues(path) || self.first_inbound_queue_on(path).is_some();
        // These would make a draw change more than its own result.
        let has_state = self.has_degradations() || self.kind_on(path).rules.has_bursts() || self.kinds[0].rules.has_bursts();
        if bytes > self.segments_on(path).payload_bytes.into() || has_queue || has_state || self.is_dead(&back) {
            return None;
        }
        let latency =
            self.draw_segment(now, path, draw, true).filter(|latency| !straggles(*latency, self.healthy_latency(path)))?;
        Some(SmallMessage { sent_at: now, bytes: bytes.max(1) as u32, latency, ack_latency: self.usual_latency(&back) })
    }

    /// Like [`Links::draw_small_message`], for a message to which the fast path has given this latency.
    #[inline]
    pub(crate) fn small_message_on_fast_path(&self, now: Time, bytes: u64, latency: Nanos) -> Option<SmallMessage> {
        let kind = &self.kinds[0];
        let is_plain = bytes <= kind.segments().payload_bytes.into() && !straggles(latency, kind.median);
        is_plain.then_some(SmallMessage { sent_at: now, bytes: bytes.max(1) as u32, latency, ack_latency: kind.median })
    }
}
