//! The acknowledgements on their way to a sender.

use super::flight::Stamp;
use crate::base::time::{Nanos, Time};
use std::collections::VecDeque;
use std::ops::Range;

/// The acknowledgements of segments that have arrived back to back.
#[derive(Clone, Debug)]
pub(super) struct Ack {
    /// When the first reaches the sender. The sender acts on all of them then, and spreads what they release until `last_at`.
    pub(super) at: Time,
    pub(super) last_at: Time,
    /// Empty if a partition has caught the segments after all.
    pub(super) bytes: Range<u64>,
    /// The receiver has every byte before this offset.
    pub(super) cumulative: u64,
    /// That of the first segment.
    pub(super) stamp: Stamp,
    /// Whether the first segment is that of its flight. Only then does the stamp have its exact time.
    pub(super) leads_flight: bool,
}

impl Ack {
    #[inline]
    pub(super) fn size(&self) -> u64 {
        self.bytes.end - self.bytes.start
    }

    pub(super) fn round_trip(&self) -> Nanos {
        self.at.since(self.stamp.at)
    }

    /// Whether the segments of `next` follow these in the stream, and keep their pace.
    fn is_continued_by(&self, next: &Ack, segment: u64) -> bool {
        let spacing = self.last_at.since(self.at) / (self.size() / segment).saturating_sub(1).max(1);
        let follows = self.bytes.end == next.bytes.start && self.cumulative + next.size() == next.cumulative;
        follows && next.at.since(self.last_at) <= spacing.saturating_add(spacing / 2)
    }

    /// Keeps the acknowledgements of the first `count` segments, and returns the others. The segments must have arrived in order.
    pub(super) fn split_off(&mut self, count: u64, segment: u64) -> Ack {
        let total = self.size().div_ceil(segment);
        assert!((1..total).contains(&count) && self.cumulative == self.bytes.end, "{count} segments are no part of {self:?}");
        let time_of =
            |index: u64| self.at + (u128::from(self.last_at - self.at) * u128::from(index) / u128::from(total - 1)) as u64;
        let boundary = self.bytes.start + count * segment;
        let stamp = self.stamp.after(count);
        let rest = Ack { at: time_of(count), bytes: boundary..self.bytes.end, stamp, leads_flight: false, ..*self };
        self.last_at = time_of(count - 1);
        self.bytes.end = boundary;
        self.cumulative = boundary;
        rest
    }
}

/// In order of time.
#[derive(Clone, Default, Debug)]
pub(super) struct Acks {
    queue: VecDeque<Ack>,
    /// No further acknowledgement arrives before this time.
    earliest_at: Time,
}

impl Acks {
    #[inline]
    pub(super) fn next_at(&self) -> Option<Time> {
        self.queue.front().map(|ack| ack.at)
    }

    pub(super) fn end_before(&self, now: Time) -> bool {
        self.queue.back().is_none_or(|ack| ack.last_at < now)
    }

    #[inline]
    pub(super) fn pop_if(&mut self, is_due: impl FnOnce(Time) -> bool) -> Option<Ack> {
        self.queue.pop_front_if(|ack| is_due(ack.at))
    }

    /// Returns when the acknowledgement arrives. Later ones stay behind it, unless it `straggles`.
    #[inline]
    pub(super) fn push(&mut self, mut ack: Ack, straggles: bool) -> Time {
        let at = ack.at.max(self.earliest_at);
        ack.at = at;
        ack.last_at = ack.last_at.max(at);
        if !straggles {
            self.earliest_at = at;
        }
        if self.queue.back().is_none_or(|last| last.at <= at) {
            self.queue.push_back(ack);
        } else {
            self.queue.insert(self.queue.partition_point(|other| other.at <= at), ack);
        }
        at
    }

    /// Joins the acknowledgements of two pieces of a flight, unless something has come between them. Returns whether it did.
    pub(super) fn join(&mut self, later: &Ack, segment: u64) -> bool {
        let earlier_count = self.queue.partition_point(|other| other.at <= later.at);
        let latest = self.queue.range_mut(..earlier_count).next_back();
        let Some(earlier) = latest.filter(|earlier| earlier.is_continued_by(later, segment)) else { return false };
        earlier.last_at = later.last_at;
        earlier.bytes.end = later.bytes.end;
        earlier.cumulative = later.cumulative;
        true
    }

    /// Takes back what [`Ack::split_off`] has left over.
    pub(super) fn put_back(&mut self, rest: Ack) {
        self.queue.insert(self.queue.partition_point(|other| other.at < rest.at), rest);
    }

    /// Lets no acknowledgement claim these bytes.
    pub(super) fn revoke(&mut self, bytes: &Range<u64>) {
        for ack in &mut self.queue {
            ack.cumulative = ack.cumulative.min(bytes.start);
            if ack.bytes.start < bytes.end {
                ack.bytes.end = ack.bytes.end.min(bytes.start.max(ack.bytes.start));
            }
        }
    }
}
