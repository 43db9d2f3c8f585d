//! What the answers of a replica promise to be on its disk.

use super::actor::Node;
use super::invariants::coordinators::QuorumsHeard;
use super::invariants::grace::GraceKept;
use super::invariants::replicas::NothingForgotten;
use super::invariants::{GRACE_KEPT, NOTHING_FORGOTTEN, QUORUMS_HEARD};
use super::message::{Message, Record};
use super::options::Settings;
use super::paxos::Ballot;
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::invariant::<NothingForgotten>(NOTHING_FORGOTTEN.name, NOTHING_FORGOTTEN.summary),
    ActionCheck::invariant::<QuorumsHeard>(QUORUMS_HEARD.name, QUORUMS_HEARD.summary),
    ActionCheck::invariant::<GraceKept>(GRACE_KEPT.name, GRACE_KEPT.summary),
];

#[derive(Clone, Default)]
struct OnDisk(ChunkMap<u32, Highest>);

/// The highest values among the durable records of one key.
#[derive(Clone, Copy, Default)]
struct Highest {
    timestamp: Option<i64>,
    promised: Option<Ballot>,
    accepted: Option<Ballot>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        let highest = self.0.entry(record.key()).or_default();
        match record {
            Record::Row(_, row) | Record::Hint(_, _, row) => highest.timestamp = highest.timestamp.max(row.timestamp()),
            Record::Promised(_, ballot) => highest.promised = highest.promised.max(Some(*ballot)),
            Record::Accepted(_, proposal) => highest.accepted = highest.accepted.max(Some(proposal.ballot)),
            Record::Purged(_) | Record::HintDelivered(..) | Record::HintExpired(..) => {}
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let highest = |key: u32| self.0.get(&key).copied().unwrap_or_default();
        let require_version =
            |key, timestamp| require_durable(highest(key).timestamp >= timestamp, format_args!("that version of key {key}"));
        match *message {
            Message::Data { ref value, key, .. } => require_version(key, value.timestamp()),
            Message::Ack { key, timestamp, .. } => require_version(key, timestamp),
            Message::HandoffAck { ref receipts } => {
                receipts.iter().try_for_each(|(key, timestamp, _)| require_version(*key, *timestamp))
            }
            Message::Promise { key, ballot, .. } => require_durable(highest(key).promised >= Some(ballot), "the promise"),
            Message::Accept { key, ballot, .. } => require_durable(highest(key).accepted >= Some(ballot), "the proposal"),
            _ => Ok(()),
        }
    }
}
