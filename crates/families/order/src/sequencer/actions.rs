//! The checks of the sequencer protocols, and what their messages and deliveries promise to be on disk.

use super::epoch::Epoch;
use super::fact::Fact;
use super::message::{Entry, Envelope, Message, Record};
use super::node::Process;
use super::options::Options;
use crate::checks;
use crate::epoch_lemmas::{self, EpochLemmas};
use crate::sequencing::{Logged, Sealing, Sequencing};
use crate::stored_by_majority::{self, Copies};
use quorate::dense_map::DenseMap;
use quorate::prelude::*;

#[derive(Clone, Copy, Checks)]
#[checks(of = Process)]
pub(super) enum Rule {
    #[check(monitor, shared = checks::NO_CREATION_CHECK, facts = [Fact::Delivered])]
    NoCreation,
    #[check(monitor, shared = checks::NO_DUPLICATION_CHECK, facts = [Fact::Delivered])]
    NoDuplication,
    #[check(monitor, shared = checks::ORDERED_CHECK, facts = [Fact::Delivered])]
    Ordered,
    #[check(report, shared = checks::AGREEMENT_CHECK, facts = [Fact::Delivered])]
    Agreement,
    #[check(durable_state = OnDisk)]
    DurablePromises,
    #[check(invariant = Copies, shared = stored_by_majority::CHECK, facts = [Fact::Delivered])]
    StoredByMajority,
    #[check(invariant = EpochLemmas, shared = epoch_lemmas::CHECK, facts = [Fact::SealedEpoch])]
    Lemmas,
}

impl Sequencing for Process {
    fn logged(options: &Options, record: &Record) -> Option<Logged> {
        match *record {
            _ if !options.allows_takeover() => None,
            Record::Accepted(Entry { number, epoch, envelope }) => {
                Some(Logged::Accepted((envelope.channel, number), epoch.unwrap_or_default(), envelope.id))
            }
            Record::Delivered { channel, upto } => Some(Logged::DeliveredUpto((channel, upto))),
            _ => None,
        }
    }

    fn sealing(message: &Message) -> Option<(u32, Epoch, Sealing)> {
        match *message {
            Message::Seal { channel, epoch, delivered_upto } => Some((channel, epoch, Sealing::Request(delivered_upto))),
            Message::Sealed { channel, epoch, ref entries } => {
                Some((channel, epoch, Sealing::Promise(entries.iter().map(|entry| (entry.number, entry.envelope.id)).collect())))
            }
            _ => None,
        }
    }

    fn started_epoch(fact: &Fact) -> Option<(u32, Epoch)> {
        if let Fact::BecameSequencer { channel, epoch } = *fact { Some((channel, epoch)) } else { None }
    }

    fn replicas(options: &Options, channel: u32) -> Option<&[NodeId]> {
        Some(options.placement.replicas(channel))
    }
}

#[derive(Clone, Default)]
struct OnDisk {
    /// The number of this process's latest message.
    sent_upto: u32,
    channels: DenseMap<u64, ChannelOnDisk>,
}

#[derive(Clone, Copy, Default)]
struct ChannelOnDisk {
    /// The latest epoch that the process has promised, or in which it has accepted a message.
    epoch: Epoch,
    highest_accepted: u64,
    highest_granted: u64,
    /// The highest number that other processes have reported to be on their disks, by a majority or to this sequencer. A process
    /// may deliver such a message, and count it in its acknowledgements, before its own copy is durable.
    highest_reported: u64,
}

impl OnDisk {
    fn channel(&self, channel: u32) -> ChannelOnDisk {
        self.channels.get(&channel.into()).copied().unwrap_or_default()
    }

    fn require_assigned(&self, channel: u32, number: u64) -> PromiseResult {
        let ChannelOnDisk { highest_accepted, highest_granted, .. } = self.channel(channel);
        require_durable(highest_accepted.max(highest_granted) >= number, format_args!("the assignment of number {number}"))
    }
}

impl DurableState<Process> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Sent(envelope) => self.sent_upto = self.sent_upto.max(envelope.id.number),
            Record::Promised { channel, epoch } => {
                let state = self.channels.get_or_insert_default(channel.into());
                state.epoch = state.epoch.max(epoch);
            }
            Record::Accepted(entry) => {
                let state = self.channels.get_or_insert_default(entry.envelope.channel.into());
                state.epoch = state.epoch.max(entry.epoch.unwrap_or_default());
                state.highest_accepted = state.highest_accepted.max(entry.number);
            }
            Record::Granted { channel, number, .. } => {
                let state = self.channels.get_or_insert_default(channel.into());
                state.highest_granted = state.highest_granted.max(number);
            }
            Record::Delivered { .. } => {}
        }
    }

    fn check_message(&self, options: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        // Without takeovers, a sequencer resumes its epoch after a restart, so it must remember the numbers that it has assigned.
        let resumes = |epoch: Epoch| epoch.node == from && !options.allows_takeover();
        match *message {
            Message::Submit { envelope: Envelope { id, .. }, .. }
            | Message::Body { envelope: Envelope { id, .. }, .. }
            | Message::RequestNumber { id, .. }
                if id.origin == from =>
            {
                require_durable(self.sent_upto >= id.number, format_args!("its message {}", id.number))
            }
            Message::Ack { channel, upto, .. } => {
                let ChannelOnDisk { highest_accepted, highest_reported, .. } = self.channel(channel);
                require_durable(highest_accepted.max(highest_reported) >= upto, format_args!("the message with number {upto}"))
            }
            Message::Sealed { channel, epoch, .. } => {
                require_durable(self.channel(channel).epoch >= epoch, format_args!("the promise of {epoch:?}"))
            }
            Message::Grant { channel, epoch, number, .. } if resumes(epoch) => self.require_assigned(channel, number),
            Message::Sequenced { channel, epoch, first, ref messages, .. } if resumes(epoch) => {
                self.require_assigned(channel, first + messages.len() as u64 - 1)
            }
            Message::SequenceNumbers { channel, epoch, first, ref ids } if resumes(epoch) => {
                self.require_assigned(channel, first + ids.len() as u64 - 1)
            }
            _ => Ok(()),
        }
    }

    fn note_incoming(&mut self, _: &Options, message: &Message) {
        let mut note = |channel: u32, upto: u64| {
            let state = self.channels.get_or_insert_default(channel.into());
            state.highest_reported = state.highest_reported.max(upto);
        };
        match message {
            Message::Ack { channel, upto, .. } => note(*channel, *upto),
            Message::Stable(progress) => note(progress.channel, progress.stable_upto),
            Message::Heartbeat(channels) => channels.iter().for_each(|progress| note(progress.channel, progress.stable_upto)),
            _ => {}
        }
    }
}
