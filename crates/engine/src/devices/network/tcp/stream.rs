//! The messages of a connection, and their places in its byte stream. A message arrives with its last byte, after all earlier bytes.

use super::bill::Bill;
use super::ranges::ByteRanges;
use crate::base::time::{Nanos, Time};
use std::collections::VecDeque;
use std::ops::Range;

/// Names a message for the owner of the connections, who keeps its content.
pub(crate) type ParcelId = u32;

/// A message as it is written to a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Write {
    pub(crate) parcel: ParcelId,
    /// Without headers.
    pub(crate) bytes: u64,
    /// A message goes before those with a higher number that have not begun.
    pub(crate) priority: usize,
    /// Delays the message, and so all later ones, at the receiver.
    pub(crate) extra_delay: Nanos,
    pub(crate) loses_first_segment: bool,
    /// The random number of the message.
    pub(crate) draw: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) write: Write,
    /// The offset behind its last byte; 0 until the message has begun.
    pub(super) end: u64,
    /// When its last byte leaves the sender; [`Time::NEVER`] until that byte is sent.
    pub(super) departure: Time,
    /// Valid once the message is complete.
    pub(super) arrival: Time,
    /// The offset of the first of its bytes that arrive together with the last. Valid once the message is complete.
    last_run_start: u64,
    /// Whether a partition has been blamed for delaying it.
    is_held: bool,
    /// `None` unless the run records waits.
    pub(super) bill: Option<Box<Bill>>,
}

impl Entry {
    fn has_begun(&self) -> bool {
        self.end > 0
    }
}

/// `entries` has the *complete* messages, whose time of arrival is known, then the others that have *begun*, and then those that
/// wait, by priority.
#[derive(Clone, Default, Debug)]
pub(super) struct Stream {
    entries: VecDeque<Entry>,
    complete_count: usize,
    /// Includes the complete messages.
    begun_count: usize,
    /// The bytes of all messages that were never sent.
    unsent_bytes: u64,
    /// The bytes that were sent, but are lost or have a queue ahead of them.
    missing: ByteRanges,
    /// When the last complete message arrives.
    pub(super) last_arrival: Time,
}

impl Stream {
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn unsent_bytes(&self) -> u64 {
        self.unsent_bytes
    }

    pub(super) fn push(&mut self, write: Write, bill: Option<Box<Bill>>) {
        assert!(write.bytes > 0, "a message needs a place in the stream");
        let stays_ahead = |entry: &Entry| entry.has_begun() || entry.write.priority <= write.priority;
        let position = if self.entries.back().is_none_or(stays_ahead) {
            self.entries.len()
        } else {
            self.entries.partition_point(stays_ahead)
        };
        let entry =
            Entry { write, end: 0, departure: Time::NEVER, arrival: Time::NEVER, last_run_start: 0, is_held: false, bill };
        self.entries.insert(position, entry);
        self.unsent_bytes += write.bytes;
    }

    /// Removes the first message that has not begun and is `chosen`.
    pub(super) fn cancel(&mut self, is_chosen: &dyn Fn(ParcelId) -> bool) -> Option<Entry> {
        let position = self.entries.range(self.begun_count..).position(|entry| is_chosen(entry.write.parcel))?;
        let entry = self.entries.remove(self.begun_count + position)?;
        self.unsent_bytes -= entry.write.bytes;
        Some(entry)
    }

    /// Gives messages their places, until they cover the new bytes of `flight`. Returns the offsets at which those begin that
    /// lose their first segment.
    pub(super) fn begin(&mut self, flight: &Range<u64>) -> Vec<u64> {
        self.unsent_bytes -= flight.end - flight.start;
        let last_begun = self.begun_count.checked_sub(1).map(|index| self.entries[index].end);
        let mut covered = last_begun.unwrap_or(flight.start);
        let mut doomed = Vec::new();
        while covered < flight.end {
            let entry = &mut self.entries[self.begun_count];
            if entry.write.loses_first_segment {
                doomed.push(covered);
            }
            covered += entry.write.bytes;
            entry.end = covered;
            self.begun_count += 1;
        }
        doomed
    }

    /// Notes when the messages that end within a new flight leave. `departure_of` takes the offset behind a byte.
    pub(super) fn depart(&mut self, flight: &Range<u64>, departure_of: impl Fn(u64) -> Time) {
        let latest_first = self.entries.range_mut(..self.begun_count).rev();
        for entry in latest_first.take_while(|entry| entry.end > flight.start).filter(|entry| entry.end <= flight.end) {
            entry.departure = departure_of(entry.end);
        }
    }

    pub(super) fn mark_missing(&mut self, bytes: Range<u64>) {
        self.missing.insert(bytes);
    }

    /// Notes that a run of bytes arrives, and returns the offset before which the receiver then has every byte. `sent` is the end of
    /// the stream so far. `complete` takes each message that this completes, with the offset behind the byte of the run that does
    /// so, and returns when that byte arrives.
    pub(super) fn receive(&mut self, run: Range<u64>, sent: u64, mut complete: impl FnMut(&mut Entry, u64) -> Time) -> u64 {
        self.missing.remove(run.clone());
        let cumulative = self.missing.first().map_or(sent, |first| first.start);
        for entry in self.entries.range_mut(self.complete_count..self.begun_count).take_while(|entry| entry.end <= cumulative) {
            let offset = entry.end.clamp(run.start + 1, run.end);
            entry.arrival = self.last_arrival.max(complete(entry, offset) + entry.write.extra_delay);
            entry.last_run_start = run.start.clamp(entry.end - entry.write.bytes, entry.end - 1);
            self.last_arrival = entry.arrival;
            self.complete_count += 1;
        }
        cumulative
    }

    /// The message that arrives next, if its time is known.
    pub(super) fn next_complete(&self) -> Option<&Entry> {
        self.entries.front().filter(|_| self.complete_count > 0)
    }

    pub(super) fn complete(&self) -> impl Iterator<Item = &Entry> {
        self.entries.range(..self.complete_count)
    }

    pub(super) fn pop_complete(&mut self) -> Entry {
        self.complete_count -= 1;
        self.begun_count -= 1;
        self.entries.pop_front().expect("a message is complete")
    }

    /// Loses the bytes on which the complete messages still depend at `now`, and returns them.
    pub(super) fn revoke(&mut self, now: Time) -> Range<u64> {
        assert!(self.complete_count > 0, "no message is complete");
        let bytes = self.entries[0].last_run_start..self.entries[self.complete_count - 1].end;
        self.missing.insert(bytes.clone());
        self.complete_count = 0;
        self.last_arrival = now;
        bytes
    }

    /// Marks the messages that are not complete as held by a partition. Returns how many were not so before.
    pub(super) fn hold(&mut self) -> u64 {
        let latest_first = self.entries.range_mut(self.complete_count..).rev();
        latest_first.take_while(|entry| !entry.is_held).map(|entry| entry.is_held = true).count() as u64
    }

    pub(super) fn complete_count(&self) -> usize {
        self.complete_count
    }

    /// The number of messages at the front that have left the sender by `now`.
    pub(super) fn departed_count(&self, now: Time) -> usize {
        self.entries.iter().take_while(|entry| entry.departure <= now).count()
    }

    /// Removes all but the first `count` messages, and gives up the bytes that are unsent.
    pub(super) fn truncate(&mut self, count: usize) -> impl Iterator<Item = Entry> {
        self.complete_count = self.complete_count.min(count);
        self.begun_count = self.begun_count.min(count);
        self.unsent_bytes = 0;
        self.last_arrival = self.complete_count.checked_sub(1).map_or(Time::ZERO, |last| self.entries[last].arrival);
        self.entries.drain(count..)
    }
}
