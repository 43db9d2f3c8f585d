//! The state of one direction of a connection.

use super::EventNumber;
use super::bill::WaitClocks;
use super::flight::{Flight, FlightId};
use super::handshake::Round;
use super::path::Path;
use super::sender::Sender;
use super::stream::Stream;
use crate::base::time::{MILLISECOND, Nanos, Time};
use crate::config::setup::Packets;
use crate::config::transport::{Sharing, Tcp};
use crate::devices::network::Links;
use std::collections::VecDeque;
use std::ops::Range;

/// With fair sharing, a connection occupies its host's interface for this long, or for its initial window if that takes longer.
const TURN: Nanos = 10 * MILLISECOND;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    Closed,
    Opening(Box<Round>),
    Open,
    /// The connection was reset. It sends nothing, but may still have messages in flight.
    Orphaned,
}

/// A connection's share of its host's interface.
#[derive(Clone, Copy, Debug)]
pub(super) struct Turn {
    bytes: u64,
    bytes_left: u64,
    /// When the interface has transmitted all that the connection gave it. The next turn begins then.
    pub(super) ends_at: Time,
}

impl Turn {
    pub(super) fn bytes_left(&mut self, now: Time) -> u64 {
        if now >= self.ends_at {
            self.bytes_left = self.bytes;
        }
        self.bytes_left
    }

    pub(super) fn spend(&mut self, bytes: u64, ends_at: Time) {
        self.bytes_left = self.bytes_left.saturating_sub(bytes);
        self.ends_at = ends_at;
    }
}

#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub(super) path: Path,
    pub(super) tcp: Tcp,
    pub(super) segments: Packets,
    pub(super) phase: Phase,
    pub(super) sender: Sender,
    pub(super) stream: Stream,
    /// `None` if the connection need not take turns.
    pub(super) turn: Option<Turn>,
    /// The random number of the next flight. The first after a pause takes that of its message.
    pub(super) draw: u64,
    /// When the head of the latest flight reaches the end of its link, not counting `stragglers`. No later flight overtakes it.
    pub(super) last_head: Time,
    /// The stragglers that later flights can still overtake, in order of their heads.
    pub(super) stragglers: VecDeque<Flight>,
    /// The flights on their way to the first inbound queue. Only the first has an event.
    pub(super) approaching: VecDeque<FlightId>,
    /// When the latest flight has left the sender's queues.
    pub(super) last_departure: Time,
    /// The flights that have an inbound queue ahead of them.
    pub(super) queued_flight_count: u32,
    /// The time and the number of the scheduled wake-up.
    pub(super) wake: Option<(Time, EventNumber)>,
    /// The number of the scheduled delivery of the next complete message.
    pub(super) delivery: Option<EventNumber>,
    /// Whether the receiver has crashed. What is in flight is then lost when it arrives.
    pub(super) has_lost_receiver: bool,
    /// Set from a timeout until something is acknowledged: when the unanswered segment was sent.
    pub(super) stalled_since: Option<Time>,
    pub(super) clocks: WaitClocks,
    clocks_read_at: Time,
}

impl Connection {
    pub(super) fn new(links: &Links, path: Path, tcp: Tcp, phase: Phase) -> Connection {
        let segments = links.segments_on(&path);
        let segment = u64::from(segments.payload_bytes);
        let sender = Sender::new(&tcp, segment, links.healthy_round_trip(&path));
        let turn = links.egress_on(&path).filter(|_| tcp.sharing == Sharing::Fair).map(|egress| {
            let wanted = (egress.bytes_in(TURN) / segments.full_bytes()).max(sender.initial_window() / segment);
            let fitting = egress.queue_bytes.map_or(wanted, |queue| wanted.min(queue / segments.full_bytes()));
            Turn { bytes: fitting.max(1) * segment, bytes_left: 0, ends_at: Time::ZERO }
        });
        Connection {
            path,
            tcp,
            segments,
            phase,
            sender,
            stream: Stream::default(),
            turn,
            draw: 0,
            last_head: Time::ZERO,
            stragglers: VecDeque::new(),
            approaching: VecDeque::new(),
            last_departure: Time::ZERO,
            queued_flight_count: 0,
            wake: None,
            delivery: None,
            has_lost_receiver: false,
            stalled_since: None,
            clocks: WaitClocks::default(),
            clocks_read_at: Time::ZERO,
        }
    }

    /// Charges the time since the last call to what the connection has waited for. Call this before its state changes.
    pub(super) fn advance_clocks(&mut self, now: Time) {
        let since = std::mem::replace(&mut self.clocks_read_at, now);
        if !matches!(self.phase, Phase::Open | Phase::Orphaned) {
            self.clocks.handshake += now - since;
        } else if self.sender.is_repairing() {
            self.clocks.repair += now - since;
        } else if self.stream.unsent_bytes() > 0 {
            self.clocks.window += now.since(since.max(self.last_departure));
        }
    }

    /// Charges all time since a straggler was sent to repair, if these bytes are about to replace some of it.
    pub(super) fn charge_replaced_straggler(&mut self, now: Time, bytes: &Range<u64>) {
        if let Some(straggler) = self.stragglers.iter().find(|straggler| straggler.bytes.contains(&bytes.start)) {
            self.clocks.repair = self.clocks.repair.max(straggler.clocks.repair + now.since(straggler.stamp.at));
        }
    }

    /// Whether the fate of some flight is not known yet.
    #[inline]
    pub(super) fn has_pending_flights(&self) -> bool {
        self.queued_flight_count > 0 || !self.stragglers.is_empty()
    }

    /// When the connection must act next.
    pub(super) fn next_event(&self, now: Time) -> Time {
        let of_phase = match &self.phase {
            Phase::Closed | Phase::Orphaned => Time::NEVER,
            Phase::Opening(round) => round.next_event(),
            Phase::Open => {
                let has_unsent = self.stream.unsent_bytes() > 0;
                let awaited_turn = self.turn.filter(|turn| turn.ends_at > now && (has_unsent || self.sender.has_losses()));
                self.sender.next_event(now, has_unsent).min(awaited_turn.map_or(Time::NEVER, |turn| turn.ends_at))
            }
        };
        self.stragglers.front().map_or(of_phase, |straggler| of_phase.min(straggler.burst.head))
    }

    /// Whether forgetting the connection would change nothing, if a new one would begin in `first_phase`.
    pub(super) fn is_forgettable(&self, now: Time, first_phase: Phase) -> bool {
        let is_like_new = self.phase == first_phase && self.sender.is_cold(now) && self.stream.last_arrival < now;
        self.stream.is_empty() && !self.has_pending_flights() && (is_like_new || self.phase == Phase::Orphaned)
    }
}
