//! Kinds and wire encodings for the messages of `omnipaxos`, so that reports can count them and their bytes.

use crate::storage::Entry;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message as Content;
use omnipaxos::messages::ballot_leader_election::HeartbeatMsg;
use omnipaxos::messages::sequence_paxos::PaxosMsg;
use omnipaxos::util::{LogSync, SequenceNumber};
use quorate::prelude::*;
use std::hash::{Hash, Hasher};

/// Wraps an `omnipaxos` message, so that it can implement quorate's traits.
#[derive(Clone, Debug)]
pub struct Packet(pub Content<Entry>);

const fn kind(name: &'static str, purpose: MessagePurpose) -> MessageKind {
    MessageKind { name, role: purpose }
}

impl Message for Packet {
    const KINDS: &'static [MessageKind] = &[
        kind("heartbeat-request", MessagePurpose::Heartbeat),
        kind("heartbeat-reply", MessagePurpose::Heartbeat),
        kind("prepare-request", MessagePurpose::Recovery),
        kind("prepare", MessagePurpose::Protocol),
        kind("promise", MessagePurpose::Protocol),
        kind("accept-sync", MessagePurpose::Recovery),
        kind("accept-decide", MessagePurpose::Protocol),
        kind("accepted", MessagePurpose::Protocol),
        kind("not-accepted", MessagePurpose::Protocol),
        kind("decide", MessagePurpose::Protocol),
        kind("proposal-forward", MessagePurpose::Protocol),
    ];

    fn kind(&self) -> usize {
        match &self.0 {
            Content::BLE(message) => match message.msg {
                HeartbeatMsg::Request(_) => 0,
                HeartbeatMsg::Reply(_) => 1,
            },
            Content::SequencePaxos(message) => match message.msg {
                PaxosMsg::PrepareReq(_) => 2,
                PaxosMsg::Prepare(_) => 3,
                PaxosMsg::Promise(_) => 4,
                PaxosMsg::AcceptSync(_) => 5,
                PaxosMsg::AcceptDecide(_) => 6,
                PaxosMsg::Accepted(_) => 7,
                PaxosMsg::NotAccepted(_) => 8,
                PaxosMsg::Decide(_) => 9,
                PaxosMsg::ProposalForward(_) => 10,
                PaxosMsg::Compaction(_) | PaxosMsg::AcceptStopSign(_) | PaxosMsg::ForwardStopSign(_) => never_sent(),
            },
        }
    }
}

fn never_sent() -> ! {
    unreachable!("the replica asks the crate neither to compact the log nor for another configuration")
}

/// Encodes the kind, the sender and the receiver, and then the message's fields in declaration order.
impl Wire for Packet {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u8(self.kind() as u8);
        sink.u64(self.0.get_sender());
        sink.u64(self.0.get_receiver());
        match &self.0 {
            Content::BLE(message) => match &message.msg {
                HeartbeatMsg::Request(request) => sink.u32(request.round),
                HeartbeatMsg::Reply(reply) => {
                    sink.u32(reply.round);
                    Round(reply.ballot).encode(sink);
                    Round(reply.leader).encode(sink);
                    reply.happy.encode(sink);
                }
            },
            Content::SequencePaxos(message) => encode_paxos(&message.msg, sink),
        }
    }
}

fn encode_paxos(message: &PaxosMsg<Entry>, sink: &mut impl Sink) {
    match message {
        PaxosMsg::PrepareReq(request) => Round(request.n).encode(sink),
        PaxosMsg::Prepare(prepare) => {
            Round(prepare.n).encode(sink);
            sink.u64(prepare.decided_idx as u64);
            Round(prepare.n_accepted).encode(sink);
            sink.u64(prepare.accepted_idx as u64);
        }
        PaxosMsg::Promise(promise) => {
            Round(promise.n).encode(sink);
            Round(promise.n_accepted).encode(sink);
            sink.u64(promise.decided_idx as u64);
            sink.u64(promise.accepted_idx as u64);
            sink.u8(u8::from(promise.log_sync.is_some()));
            promise.log_sync.iter().for_each(|log| encode_log_sync(log, sink));
        }
        PaxosMsg::AcceptSync(accept) => {
            Round(accept.n).encode(sink);
            encode_sequence_number(accept.seq_num, sink);
            sink.u64(accept.decided_idx as u64);
            encode_log_sync(&accept.log_sync, sink);
        }
        PaxosMsg::AcceptDecide(accept) => {
            Round(accept.n).encode(sink);
            encode_sequence_number(accept.seq_num, sink);
            sink.u64(accept.decided_idx as u64);
            accept.entries.encode(sink);
        }
        PaxosMsg::Accepted(accepted) => {
            Round(accepted.n).encode(sink);
            sink.u64(accepted.accepted_idx as u64);
        }
        PaxosMsg::NotAccepted(refusal) => Round(refusal.n).encode(sink),
        PaxosMsg::Decide(decide) => {
            Round(decide.n).encode(sink);
            encode_sequence_number(decide.seq_num, sink);
            sink.u64(decide.decided_idx as u64);
        }
        PaxosMsg::ProposalForward(entries) => entries.encode(sink),
        PaxosMsg::Compaction(_) | PaxosMsg::AcceptStopSign(_) | PaxosMsg::ForwardStopSign(_) => never_sent(),
    }
}

/// The snapshot and the stop sign (a reconfiguration) are always absent, and each absence is encoded as a zero byte.
fn encode_log_sync(log: &LogSync<Entry>, sink: &mut impl Sink) {
    sink.u8(0);
    log.suffix.encode(sink);
    sink.u64(log.sync_idx as u64);
    sink.u8(0);
}

fn encode_sequence_number(number: SequenceNumber, sink: &mut impl Sink) {
    sink.u64(number.session);
    sink.u64(number.counter);
}

/// `omnipaxos` messages do not implement `PartialEq`, so this compares the digests of their encodings.
impl PartialEq for Packet {
    fn eq(&self, other: &Packet) -> bool {
        self.wire_digest() == other.wire_digest()
    }
}

impl Eq for Packet {}

impl Hash for Packet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.wire_digest());
    }
}

/// Wraps an `omnipaxos` ballot, so that it can implement `Wire` and `Hash`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Round(pub Ballot);

impl Wire for Round {
    fn encode(&self, sink: &mut impl Sink) {
        let Ballot { config_id, n, priority, pid } = self.0;
        sink.u32(config_id);
        sink.u32(n);
        sink.u32(priority);
        sink.u64(pid);
    }
}

impl Hash for Round {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.wire_digest());
    }
}
