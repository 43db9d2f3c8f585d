//! A flight, and what its path has done to it so far.

use super::bill::WaitClocks;
use super::scoreboard::Hole;
use super::table::ConnectionId;
use crate::base::time::{Nanos, Time};
use crate::devices::network::Burst;
use std::ops::Range;

/// Names a flight that has an inbound queue ahead of it.
pub(crate) type FlightId = u32;

/// Identifies one transmission of a segment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stamp {
    /// When the retransmission timer begins to run for its flight.
    pub(super) at: Time,
    /// Counts the segments of the connection, also those that are sent again.
    pub(super) number: u64,
}

impl Stamp {
    /// The stamp of a later segment of the same flight.
    pub(super) fn after(self, count: u64) -> Stamp {
        Stamp { number: self.number + count, ..self }
    }
}

/// Bytes that a connection has sent back to back.
#[derive(Clone, Debug)]
pub(super) struct Flight {
    pub(super) connection: ConnectionId,
    pub(super) bytes: Range<u64>,
    /// That of the first segment.
    pub(super) stamp: Stamp,
    /// The segments that no queue has dropped, which are the first ones.
    pub(super) carried_count: u64,
    /// Their times at the current stage.
    pub(super) burst: Burst,
    /// Ascending indices of segments.
    pub(super) lost: Vec<Range<u64>>,
    pub(super) departure: Time,
    pub(super) latency: Nanos,
    /// Whether an earlier piece of the same flight has gone ahead.
    pub(super) follows_piece: bool,
    /// The connection's at the time of sending.
    pub(super) clocks: WaitClocks,
}

impl Flight {
    /// When the segment with this index passes the current stage. For one that is not carried, when the last one does.
    pub(super) fn time_of(&self, index: u64) -> Time {
        if index + 1 >= self.carried_count {
            return self.burst.tail;
        }
        self.burst.head + (u128::from(self.burst.spread()) * u128::from(index) / u128::from(self.carried_count - 1)) as u64
    }

    /// Removes the first `count` segments, which have `segment` bytes each, and returns them as a flight of their own.
    pub(super) fn split_off_front(&mut self, count: u64, segment: u64) -> Flight {
        assert!((1..self.carried_count).contains(&count), "{count} of {} segments are no proper part", self.carried_count);
        let boundary = self.bytes.start + count * segment;
        let burst = Burst { tail: self.time_of(count - 1), bytes: count * self.burst.packet_bytes, ..self.burst };
        let lost = self.lost.iter().take_while(|lost| lost.start < count).map(|lost| lost.start..lost.end.min(count)).collect();
        let front = Flight { bytes: self.bytes.start..boundary, carried_count: count, burst, lost, ..*self };
        self.burst.head = self.time_of(count);
        self.burst.bytes -= burst.bytes;
        self.bytes.start = boundary;
        self.stamp = self.stamp.after(count);
        self.carried_count -= count;
        self.follows_piece = true;
        self.lost.retain(|lost| lost.end > count);
        self.lost.iter_mut().for_each(|lost| *lost = lost.start.saturating_sub(count)..lost.end - count);
        front
    }

    /// Some of the flight's bytes, as a hole. Its segments have `segment` bytes each.
    pub(super) fn hole(&self, bytes: Range<u64>, segment: u64) -> Hole {
        Hole { stamp: self.stamp.after((bytes.end - 1 - self.bytes.start) / segment), bytes }
    }

    /// Takes what a queue has made of the burst.
    pub(super) fn leave_queue(&mut self, left: Option<Burst>) {
        match left {
            Some(left) if left.bytes < self.burst.bytes => self.carried_count = left.bytes / left.packet_bytes,
            Some(_) => {}
            None => self.carried_count = 0,
        }
        self.burst = left.unwrap_or(self.burst);
    }

    pub(super) fn lose(&mut self, index: u64) {
        match self.lost.last_mut() {
            Some(last) if last.end == index => last.end += 1,
            _ => self.lost.push(index..index + 1),
        }
    }

    /// The runs of segments that arrive back to back.
    pub(super) fn runs(&self) -> impl Iterator<Item = Range<u64>> {
        let starts = std::iter::once(0).chain(self.lost.iter().map(|lost| lost.end));
        let ends = self.lost.iter().map(|lost| lost.start).chain([u64::MAX]);
        starts.zip(ends).map(|(start, end)| start..end.min(self.carried_count)).filter(|run| !run.is_empty())
    }
}
