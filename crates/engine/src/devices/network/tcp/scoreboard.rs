//! What a sender knows about the bytes that it has sent (RFC 6675). Each is acknowledged, presumed lost, or in flight.

use super::acks::Ack;
use super::flight::Stamp;
use super::ranges::ByteRanges;
use crate::base::time::Time;
use std::collections::VecDeque;
use std::ops::Range;

/// A segment counts as lost once so many later ones are acknowledged.
const DUPLICATE_ACKS: usize = 3;

/// Bytes whose acknowledgement will not come in its turn, which the sender does not know yet.
#[derive(Clone, Debug)]
pub(super) struct Hole {
    pub(super) bytes: Range<u64>,
    /// That of the last segment.
    pub(super) stamp: Stamp,
}

#[derive(Clone, Default, Debug)]
pub(super) struct Scoreboard {
    /// The offset of the first byte that was never sent.
    sent: u64,
    /// The offset of the first byte that is not acknowledged.
    acknowledged: u64,
    /// The further acknowledged bytes. They lie between those offsets.
    selected: ByteRanges,
    /// The bytes that are presumed lost. They lie between those offsets, and outside `selected`.
    to_resend: ByteRanges,
    /// The number of the next segment to be sent.
    next_number: u64,
    /// Of lost segments and lost acknowledgements, in order of sending.
    holes: VecDeque<Hole>,
    /// Of stragglers, in order of sending.
    late_holes: VecDeque<Hole>,
    /// The highest numbers of acknowledged segments, descending. Only kept up while there are holes.
    latest_numbers: [u64; DUPLICATE_ACKS],
    /// Each segment with a lower number was acknowledged or presumed lost, so its fate is no news.
    first_open_number: u64,
}

impl Scoreboard {
    #[inline]
    pub(super) fn sent(&self) -> u64 {
        self.sent
    }

    #[inline]
    pub(super) fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    #[inline]
    pub(super) fn in_flight(&self) -> u64 {
        self.sent - self.acknowledged - self.selected.size() - self.to_resend.size()
    }

    pub(super) fn first_to_resend(&self) -> Option<Range<u64>> {
        self.to_resend.first()
    }

    /// Whether some bytes that are lost, or presumed lost, have not been sent again.
    #[inline]
    pub(super) fn has_losses(&self) -> bool {
        !self.holes.is_empty() || !self.to_resend.is_empty()
    }

    /// When the oldest hole was sent.
    pub(super) fn silent_since(&self) -> Option<Time> {
        self.holes.front().into_iter().chain(self.late_holes.front()).map(|hole| hole.stamp.at).min()
    }

    /// Returns the number of the first of the `count` segments that carry these bytes.
    #[inline]
    pub(super) fn send(&mut self, bytes: Range<u64>, count: u64) -> u64 {
        self.sent = self.sent.max(bytes.end);
        self.to_resend.remove(bytes);
        self.next_number += count;
        self.next_number - count
    }

    pub(super) fn add_hole(&mut self, hole: Hole) {
        if hole.stamp.number >= self.first_open_number && hole.bytes.end > self.acknowledged {
            self.holes.insert(self.holes.partition_point(|other| other.stamp.number <= hole.stamp.number), hole);
        }
    }

    pub(super) fn add_late_hole(&mut self, hole: Hole) {
        self.late_holes.push_back(hole);
    }

    /// Makes a hole of bytes that were expected to arrive, and may already count as acknowledged.
    pub(super) fn revoke(&mut self, bytes: Range<u64>, sent_at: Time) {
        self.acknowledged = self.acknowledged.min(bytes.start);
        self.selected.remove(bytes.clone());
        let number = self.send(bytes.clone(), 1);
        self.add_hole(Hole { bytes, stamp: Stamp { at: sent_at, number } });
    }

    /// Returns by how many bytes the cumulative acknowledgement advances.
    #[inline]
    pub(super) fn acknowledge(&mut self, ack: &Ack, segment: u64) -> u64 {
        let advance = ack.cumulative.saturating_sub(self.acknowledged);
        self.acknowledged += advance;
        self.selected.remove(0..self.acknowledged);
        self.to_resend.remove(0..self.acknowledged);
        if ack.bytes.end > self.acknowledged && !ack.bytes.is_empty() {
            self.selected.insert(ack.bytes.start.max(self.acknowledged)..ack.bytes.end);
            self.to_resend.remove(ack.bytes.clone());
        }
        if !self.holes.is_empty() || !self.late_holes.is_empty() {
            self.note_arrivals(ack.stamp.number..ack.stamp.number + ack.size().div_ceil(segment));
        }
        advance
    }

    #[cold]
    fn note_arrivals(&mut self, numbers: Range<u64>) {
        for number in numbers.rev().take(DUPLICATE_ACKS) {
            let Some(rank) = self.latest_numbers.iter().position(|latest| *latest < number) else { break };
            self.latest_numbers[rank..].rotate_right(1);
            self.latest_numbers[rank] = number;
        }
        self.first_open_number = self.first_open_number.max(self.latest_numbers[DUPLICATE_ACKS - 1]);
    }

    /// Presumes the holes lost that later segments have overtaken. Returns the highest offset at which such a loss begins.
    #[inline]
    pub(super) fn detect_losses(&mut self) -> Option<u64> {
        let (first_open_number, acknowledged) = (self.first_open_number, self.acknowledged);
        let is_settled = |hole: &mut Hole| hole.stamp.number < first_open_number || hole.bytes.end <= acknowledged;
        let mut latest_loss = None;
        while let Some(hole) = self.holes.pop_front_if(is_settled).or_else(|| self.late_holes.pop_front_if(is_settled)) {
            latest_loss = latest_loss.max(self.presume_lost(hole.bytes));
        }
        latest_loss
    }

    /// The answer to a timeout.
    pub(super) fn presume_all_lost(&mut self) {
        self.holes.clear();
        self.late_holes.clear();
        self.first_open_number = self.next_number;
        self.presume_lost(self.acknowledged..self.sent);
    }

    /// Leaves out the acknowledged bytes. Returns the offset of the first of the others.
    #[cold]
    fn presume_lost(&mut self, bytes: Range<u64>) -> Option<u64> {
        let mut first = None;
        for lost in self.selected.gaps(bytes.start.max(self.acknowledged)..bytes.end) {
            first.get_or_insert(lost.start);
            self.to_resend.insert(lost);
        }
        first
    }
}
