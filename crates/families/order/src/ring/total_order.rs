//! One process's view of the total order: the message at each sequence number, the epoch in which each message was accepted, and
//! the delivered prefix.
//!
//! Each regenerated token starts a new *epoch*. A new epoch may reassign a sequence number, unless a majority has accepted that
//! number and all lower numbers within one epoch. The message with such a number is *stable*: every later regeneration finds the
//! message, because any two majorities intersect.

use super::message::{Entry, Envelope};
use crate::MessageId;
use crate::epoch::{Epoch, OnGap, recover_order};
use quorate::prelude::*;
use std::ops::RangeInclusive;

/// Whether a message's sequence number is known to be final.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stability {
    /// A later epoch may still give the number to another message.
    Tentative,
    Stable,
}

impl Stability {
    pub(super) fn of(entry: &Entry) -> Stability {
        if entry.epoch.is_none() { Stability::Stable } else { Stability::Tentative }
    }
}

/// A message stored under a sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct AcceptedMessage {
    epoch: Epoch,
    envelope: Envelope,
    is_stable: bool,
    is_durable: bool,
}

impl AcceptedMessage {
    /// Whether the message keeps its sequence number in `epoch`: the message is stable or was accepted in `epoch`.
    fn is_valid_in(&self, epoch: Epoch) -> bool {
        self.is_stable || self.epoch == epoch
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct TotalOrder {
    accepted: ChunkMap<u64, AcceptedMessage>,
    /// Every message up to this number is delivered, or its delivery is being logged.
    pub(super) delivered_upto: u64,
    /// Ids of the messages up to `delivered_upto`.
    delivered_ids: ChunkSet<MessageId>,
    /// The latest epoch for which this process has learned how far messages are stable.
    stable_epoch: Epoch,
    /// Messages accepted in `stable_epoch` are stable up to this sequence number.
    stable_upto: u64,
}

impl TotalOrder {
    /// The highest number that this process knows to be stable.
    pub(super) fn highest_stable(&self) -> u64 {
        self.stable_upto.max(self.delivered_upto)
    }

    /// Whether the message is delivered, or its delivery is being logged.
    pub(super) fn is_delivered(&self, id: MessageId) -> bool {
        self.delivered_ids.contains(&id)
    }

    /// Stores a message under its sequence number. Returns whether the entry is new, and so must be logged.
    pub(super) fn store(&mut self, number: u64, epoch: Epoch, envelope: Envelope, stability: Stability) -> bool {
        if number <= self.delivered_upto {
            return false;
        }
        let is_stable = stability == Stability::Stable || (self.stable_epoch == epoch && number <= self.stable_upto);
        match self.accepted.get_mut(&number) {
            // A stable message is final.
            Some(accepted) if accepted.is_stable => return false,
            // The same message is already in the log, so only record that it is now stable.
            Some(accepted) if is_stable && accepted.envelope == envelope => {
                accepted.is_stable = true;
                return false;
            }
            // Keep the stored message unless the new one comes from a later epoch.
            Some(accepted) if !is_stable && accepted.epoch >= epoch => return false,
            _ => {}
        }
        self.accepted.insert(number, AcceptedMessage { epoch, envelope, is_stable, is_durable: false });
        true
    }

    /// Marks the message at `number` as durable, unless a message from another epoch has replaced it.
    pub(super) fn mark_durable(&mut self, number: u64, epoch: Epoch) {
        if let Some(accepted) = self.accepted.get_mut(&number) {
            accepted.is_durable |= accepted.epoch == epoch;
        }
    }

    /// Marks the messages that were accepted in `epoch` as stable, up to sequence number `upto`.
    pub(super) fn mark_stable(&mut self, epoch: Epoch, upto: u64) {
        if (epoch, upto) <= (self.stable_epoch, self.stable_upto) {
            return;
        }
        let marked_upto = if epoch == self.stable_epoch { self.highest_stable() } else { self.delivered_upto };
        (self.stable_epoch, self.stable_upto) = (epoch, upto);
        for (_, accepted) in self.accepted.range_mut(marked_upto + 1..).take_while(|(number, _)| **number <= upto) {
            accepted.is_stable |= accepted.epoch == epoch;
        }
    }

    /// Converts a stored message to its wire form, in which a stable message carries no epoch.
    fn to_entry(&self, number: u64, accepted: &AcceptedMessage) -> Entry {
        let is_stable = accepted.is_stable || number <= self.delivered_upto;
        Entry { number, epoch: (!is_stable).then_some(accepted.epoch), envelope: accepted.envelope }
    }

    /// The message at `number`, if that message is stable or was accepted in `epoch`.
    pub(super) fn entry(&self, number: u64, epoch: Epoch) -> Option<Entry> {
        let entry = self.to_entry(number, self.accepted.get(&number)?);
        entry.epoch.is_none_or(|accepted_in| accepted_in == epoch).then_some(entry)
    }

    /// All stored messages with sequence numbers above `number`.
    pub(super) fn entries_after(&self, number: u64) -> Vec<Entry> {
        self.accepted.range(number + 1..).map(|(number, accepted)| self.to_entry(*number, accepted)).collect()
    }

    /// The ids in `range` of the undelivered messages that are stable or were accepted in `epoch`.
    pub(super) fn undelivered_ids(&self, epoch: Epoch, range: RangeInclusive<MessageId>) -> ChunkSet<MessageId> {
        let undelivered = self.accepted.range(self.delivered_upto + 1..).map(|(_, accepted)| accepted);
        let in_range = undelivered.filter(|accepted| range.contains(&accepted.envelope.id));
        in_range.filter(|accepted| accepted.is_valid_in(epoch)).map(|accepted| accepted.envelope.id).collect()
    }

    /// The highest sequence number up to which every message is delivered, or is durable locally and valid in `epoch`.
    pub(super) fn durable_upto(&self, epoch: Epoch) -> u64 {
        let is_durable = |accepted: &AcceptedMessage| accepted.is_durable && accepted.is_valid_in(epoch);
        let mut upto = self.delivered_upto;
        while self.accepted.get(&(upto + 1)).is_some_and(is_durable) {
            upto += 1;
        }
        upto
    }

    /// The sequence numbers below `end` for which this process has no message that is valid in `epoch`.
    pub(super) fn missing_numbers(&self, epoch: Epoch, end: u64) -> impl Iterator<Item = u64> {
        (self.delivered_upto + 1..end).filter(move |number| self.entry(*number, epoch).is_none())
    }

    /// Returns the next message to deliver, with its number. A message is ready once it has the `required` stability.
    pub(super) fn next_delivery(&self, epoch: Epoch, required: Stability, on_gap: OnGap) -> Option<(u64, Envelope)> {
        let is_ready =
            |accepted: &AcceptedMessage| accepted.is_stable || (required == Stability::Tentative && accepted.epoch == epoch);
        let next = self.delivered_upto + 1;
        let (number, accepted) = match on_gap {
            OnGap::Skip => self.accepted.range(next..).find(|(_, accepted)| is_ready(accepted))?,
            OnGap::Stop => self.accepted.get_key_value(&next).filter(|(_, accepted)| is_ready(accepted))?,
        };
        Some((*number, accepted.envelope))
    }

    /// Marks the message at `number` as delivered and returns it. The record of the delivery need not be durable yet.
    pub(super) fn mark_delivered(&mut self, number: u64) -> Option<Envelope> {
        let envelope = self.accepted.get(&number)?.envelope;
        self.delivered_upto = number;
        self.delivered_ids.insert(envelope.id);
        Some(envelope)
    }

    /// Computes the entries that a new token must preserve, from the `accepted` entries that a majority has reported.
    pub(super) fn recover_order<'a>(&self, accepted: impl Iterator<Item = &'a Entry>) -> Vec<Entry> {
        recover_order(self.delivered_upto, self.delivered_ids.iter().copied().collect(), accepted, |envelope| envelope.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::OpId;

    fn envelope(number: u32) -> Envelope {
        let id = MessageId { origin: NodeId(0), number };
        Envelope { id, operation: OpId(number), channel: 0, value: u64::from(number) }
    }

    fn epoch(round: u32) -> Epoch {
        Epoch { round, node: NodeId(1) }
    }

    fn next_stable_delivery(order: &TotalOrder, epoch: Epoch) -> Option<(u64, Envelope)> {
        order.next_delivery(epoch, Stability::Stable, OnGap::Stop)
    }

    #[test]
    fn a_stable_number_covers_only_messages_of_the_same_epoch() {
        let mut order = TotalOrder::default();
        assert!(order.store(1, epoch(1), envelope(7), Stability::Tentative));
        order.mark_stable(epoch(2), 1);
        assert_eq!(next_stable_delivery(&order, epoch(2)), None, "the later token may have given the number to another message");
        assert_eq!(order.missing_numbers(epoch(2), 2).collect::<Vec<u64>>(), [1]);
        assert!(order.store(1, epoch(2), envelope(8), Stability::Tentative));
        assert_eq!(next_stable_delivery(&order, epoch(2)), Some((1, envelope(8))));
        assert!(!order.store(1, epoch(3), envelope(9), Stability::Tentative), "a stable message is never replaced");
    }

    #[test]
    fn gaps_block_delivery_and_the_durable_prefix() {
        let mut order = TotalOrder::default();
        order.store(2, epoch(1), envelope(8), Stability::Stable);
        assert_eq!(next_stable_delivery(&order, epoch(1)), None);
        assert_eq!(order.durable_upto(epoch(1)), 0);
        order.store(1, epoch(1), envelope(7), Stability::Stable);
        assert_eq!(order.durable_upto(epoch(1)), 0, "the messages are not durable yet");
        [1, 2].iter().for_each(|number| order.mark_durable(*number, epoch(1)));
        assert_eq!(order.durable_upto(epoch(1)), 2);
        assert_eq!(order.mark_delivered(1), Some(envelope(7)));
        assert_eq!(next_stable_delivery(&order, epoch(1)), Some((2, envelope(8))));
    }
}
