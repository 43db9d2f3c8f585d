//! The state that a process keeps for one *channel*, an independently ordered stream of messages. An *epoch* is the term of one
//! sequencer. A message is *accepted* once it is stored under a sequence number, and *stable* once a majority has accepted it.

use super::epoch::{Epoch, OnGap};
use super::message::{Entry, Envelope, Progress};
use super::waits::Waits;
use crate::MessageId;
use quorate::candidate_backoff::CandidateBackoff;
use quorate::prelude::*;

/// One process's view of a channel.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Channel {
    /// The current epoch; `epoch.node` is the sequencer. Messages from earlier epochs are rejected.
    pub(super) epoch: Epoch,
    /// The latest epoch that this process has logged in answer to a `Seal` since it started. `epoch` may be later, because a
    /// process adopts an epoch from any message, without a record.
    pub(super) sealed_epoch: Epoch,
    /// Delivered (sequence number, message) pairs in ascending order. The last few may not be durable yet.
    pub(super) deliveries: Vec<(u64, Envelope)>,
    /// Length of the prefix of `deliveries` that is durable and has been reported to the monitor.
    pub(super) durable_delivery_count: usize,
    /// Messages accepted but not yet delivered, by sequence number.
    pub(super) accepted: ChunkMap<u64, AcceptedMessage>,
    /// The sequence number of every delivered or accepted message.
    pub(super) number_by_id: ChunkMap<MessageId, u64>,
    /// All messages up to this sequence number are stable.
    pub(super) stable_upto: u64,
    /// The highest sequence number known to have been assigned in this epoch.
    pub(super) highest_known_number: u64,
    /// The highest sequence number whose retransmission was requested in this heartbeat interval. Prevents repeated requests.
    pub(super) requested_upto: u64,
    /// The value of [`Channel::durable_upto`] when the sequencer's last heartbeat arrived. Used to detect a lost `Ack`.
    pub(super) durable_at_last_heartbeat: u64,
    /// Message bodies that are waiting for their sequence numbers.
    pub(super) unsequenced_bodies: ChunkMap<MessageId, Envelope>,
    /// Sequence numbers that are waiting for their message bodies.
    pub(super) numbers_awaiting_body: ChunkMap<u64, MessageId>,
    /// Heartbeat intervals since the last message from the sequencer.
    pub(super) missed_heartbeats: u32,
    pub(super) role: Role,
    pub(super) waits: Waits,
    /// Stretches the patience of a candidate that has met a higher rival, until there is a sequencer.
    pub(super) backoff: CandidateBackoff,
    checked: CheckedPrefix,
}

/// A shorter backlog is searched from its start, so that equal states of an exploration stay equal.
const CHECKED_BACKLOG_MIN: usize = 16;

/// Lower bounds on [`Channel::accepted_upto`] and [`Channel::durable_upto`] for one epoch, from which their searches resume.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
struct CheckedPrefix {
    epoch: Epoch,
    accepted_upto: u64,
    durable_upto: u64,
}

/// A message that has a sequence number but is not delivered yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct AcceptedMessage {
    pub(super) epoch: Epoch,
    pub(super) envelope: Envelope,
    pub(super) is_durable: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Role {
    #[default]
    Follower,
    /// Collecting promises to reject earlier epochs, in order to become the sequencer.
    TakingOver(Box<Takeover>),
    Sequencer(Box<SequencerState>),
}

/// The state of a candidate that wants to become the sequencer of `epoch`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Takeover {
    pub(super) epoch: Epoch,
    /// The accepted messages that each node reported with its promise.
    pub(super) promises: ChunkMap<NodeId, Vec<Entry>>,
    /// Heartbeat intervals since the takeover began.
    pub(super) elapsed_intervals: u32,
}

/// The state that only the channel's current sequencer keeps.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct SequencerState {
    /// The first sequence number assigned in this epoch.
    pub(super) first_number: u64,
    pub(super) next_number: u64,
    /// The sequence number up to which each replica has acknowledged all messages.
    pub(super) acked_upto: ChunkMap<NodeId, u64>,
    /// Messages waiting for the batch to fill. `batch_ids` holds their ids, to detect duplicates.
    pub(super) batch: Vec<Envelope>,
    pub(super) batch_ids: ChunkSet<MessageId>,
    /// Sequence numbers granted at a sender's request, for messages that have not arrived yet.
    pub(super) unused_grants: ChunkMap<MessageId, u64>,
    /// The lowest sequence number whose message had not arrived by the last heartbeat.
    pub(super) stalled_number: u64,
    /// For how many heartbeat intervals that message has been missing.
    pub(super) stalled_intervals: u32,
}

impl SequencerState {
    pub(super) fn new(first_number: u64) -> SequencerState {
        SequencerState { first_number, next_number: first_number, ..SequencerState::default() }
    }

    /// Records that `number` was granted to the message `id`.
    pub(super) fn record_grant(&mut self, id: MessageId, number: u64) {
        self.unused_grants.insert(id, number);
        self.next_number = self.next_number.max(number + 1);
    }
}

impl Channel {
    pub(super) fn new(sequencer: NodeId) -> Channel {
        Channel { epoch: Epoch { round: 0, node: sequencer }, ..Channel::default() }
    }

    /// The durable deliveries, as (sequence number, message).
    pub(super) fn durable_deliveries(&self) -> &[(u64, Envelope)] {
        &self.deliveries[..self.durable_delivery_count]
    }

    /// The highest delivered sequence number, including deliveries that are still being logged.
    pub(super) fn last_delivered(&self) -> u64 {
        self.deliveries.last().map_or(0, |(number, _)| *number)
    }

    /// The highest sequence number up to which every message is delivered or was accepted in `epoch`.
    pub(super) fn accepted_upto(&self, epoch: Epoch) -> u64 {
        self.contiguous_upto(self.checked_in(epoch).accepted_upto, |accepted| accepted.epoch == epoch)
    }

    /// Like [`Channel::accepted_upto`], but counts only durable messages.
    pub(super) fn durable_upto(&self, epoch: Epoch) -> u64 {
        self.contiguous_upto(self.checked_in(epoch).durable_upto, |accepted| accepted.epoch == epoch && accepted.is_durable)
    }

    fn checked_in(&self, epoch: Epoch) -> CheckedPrefix {
        if self.checked.epoch == epoch { self.checked } else { CheckedPrefix::default() }
    }

    fn extend_checked_prefix(&mut self) {
        if self.accepted.len() >= CHECKED_BACKLOG_MIN {
            let epoch = self.epoch;
            self.checked =
                CheckedPrefix { epoch, accepted_upto: self.accepted_upto(epoch), durable_upto: self.durable_upto(epoch) };
        }
    }

    fn contiguous_upto(&self, checked_upto: u64, is_included: impl Fn(&AcceptedMessage) -> bool) -> u64 {
        let mut upto = self.last_delivered().max(checked_upto);
        while self.accepted.get(&(upto + 1)).is_some_and(&is_included) {
            upto += 1;
        }
        upto
    }

    /// Builds the progress report that the sequencer sends. `channel` is the index of this channel.
    pub(super) fn progress(&self, channel: u32) -> Progress {
        Progress { channel, epoch: self.epoch, durable_upto: self.durable_upto(self.epoch), stable_upto: self.stable_upto }
    }

    /// Whether the slot `number` is undelivered, and is empty or holds a message from an epoch before `epoch`.
    pub(super) fn can_accept(&self, number: u64, epoch: Epoch) -> bool {
        number > self.last_delivered() && self.accepted.get(&number).is_none_or(|accepted| accepted.epoch < epoch)
    }

    /// Stores an accepted message, replacing any message that an earlier epoch put at the same sequence number.
    pub(super) fn insert_accepted(&mut self, number: u64, accepted: AcceptedMessage) {
        self.discard_accepted(number);
        self.number_by_id.insert(accepted.envelope.id, number);
        self.unsequenced_bodies.remove(&accepted.envelope.id);
        self.numbers_awaiting_body.remove(&number);
        self.highest_known_number = self.highest_known_number.max(number);
        if let Some(sequencer) = self.sequencer_state_mut() {
            sequencer.unused_grants.remove(&accepted.envelope.id);
        }
        self.accepted.insert(number, accepted);
        self.extend_checked_prefix();
    }

    /// Returns `false` if the message is delivered, or if one from another epoch has replaced it.
    pub(super) fn mark_durable(&mut self, number: u64, epoch: Epoch) -> bool {
        let Some(accepted) = self.accepted.get_mut(&number).filter(|accepted| accepted.epoch == epoch) else { return false };
        accepted.is_durable = true;
        self.extend_checked_prefix();
        true
    }

    /// Discards the accepted message at `number`, so that the number can be reassigned.
    pub(super) fn discard_accepted(&mut self, number: u64) {
        let Some(discarded) = self.accepted.remove(&number) else { return };
        if number <= self.checked.accepted_upto {
            self.checked = CheckedPrefix::default();
        }
        if self.number_by_id.get(&discarded.envelope.id) == Some(&number) {
            self.number_by_id.remove(&discarded.envelope.id);
        }
    }

    /// The message at `number`, if that message is delivered or was accepted in the current epoch.
    pub(super) fn message_at(&self, number: u64) -> Option<Envelope> {
        let delivered = self.deliveries.binary_search_by_key(&number, |(number, _)| *number).ok();
        let accepted = self.accepted.get(&number).filter(|accepted| accepted.epoch == self.epoch);
        delivered.map(|index| self.deliveries[index].1).or(accepted.map(|accepted| accepted.envelope))
    }

    /// Moves accepted messages to `deliveries` in sequence order while `may_deliver` allows. Returns whether any message was
    /// moved.
    pub(super) fn deliver_accepted(&mut self, on_gap: OnGap, may_deliver: impl Fn(u64, &AcceptedMessage) -> bool) -> bool {
        let length_before = self.deliveries.len();
        while let Some((&number, &accepted)) = self.accepted.first_key_value()
            && (number == self.last_delivered() + 1 || on_gap == OnGap::Skip)
            && may_deliver(number, &accepted)
        {
            if number <= self.last_delivered() {
                self.checked = CheckedPrefix::default();
            }
            self.accepted.remove(&number);
            self.deliveries.push((number, accepted.envelope));
        }
        self.deliveries.len() > length_before
    }

    /// All delivered and accepted entries with a sequence number above `number`. Delivered entries are final, and have no epoch.
    pub(super) fn entries_after(&self, number: u64) -> Vec<Entry> {
        let first = self.deliveries.partition_point(|(delivered, _)| *delivered <= number);
        let delivered = self.deliveries[first..].iter().map(|&(number, envelope)| Entry { number, epoch: None, envelope });
        let accepted = self.accepted.range(number + 1..);
        let accepted =
            accepted.map(|(&number, &AcceptedMessage { epoch, envelope, .. })| Entry { number, epoch: Some(epoch), envelope });
        delivered.chain(accepted).collect()
    }

    /// Becomes a follower in a later epoch and resets the per-epoch state.
    pub(super) fn follow_epoch(&mut self, epoch: Epoch) {
        self.epoch = epoch;
        self.role = Role::Follower;
        self.missed_heartbeats = 0;
        self.requested_upto = 0;
        self.durable_at_last_heartbeat = 0;
        self.highest_known_number = self.last_delivered();
        self.numbers_awaiting_body.clear();
        self.waits.restart();
    }

    pub(super) fn sequencer_state_mut(&mut self) -> Option<&mut SequencerState> {
        if let Role::Sequencer(sequencer) = &mut self.role { Some(sequencer) } else { None }
    }

    pub(super) fn is_sequencer(&self) -> bool {
        matches!(self.role, Role::Sequencer(_))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn searches_of_a_backlog_resume_and_notice_a_new_gap() {
        let mut channel = Channel::new(NodeId(0));
        let epoch = channel.epoch;
        for number in 1..=100 {
            let envelope = Envelope { id: MessageId { origin: NodeId(0), number }, channel: 0, value: 0 };
            channel.insert_accepted(number.into(), AcceptedMessage { epoch, envelope, is_durable: false });
        }
        assert!((1..=60).all(|number| channel.mark_durable(number, epoch)));
        assert_eq!(channel.checked, CheckedPrefix { epoch, accepted_upto: 100, durable_upto: 60 });
        assert_eq!(channel.accepted_upto(Epoch { round: 1, ..epoch }), 0);
        channel.discard_accepted(30);
        assert_eq!((channel.accepted_upto(epoch), channel.durable_upto(epoch)), (29, 29));
    }
}
