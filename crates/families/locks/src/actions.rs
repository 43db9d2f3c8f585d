//! What the messages of lock servers and of the resource promise to be on disk, and which messages only a primary may send.

use super::message::{Access, Lease, LeaseId, Message, Record};
use super::options::{Options, Service};
use super::renewal::{self, RenewingNode};
use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate_consensus::raft::actions as raft;
use quorate_engine::actions::Reply;

pub(super) const CHECKS: &[ActionCheck<RenewingNode>] =
    &[ActionCheck::durable_promises::<OnDisk>(), ActionCheck::leader_actions::<Claims>(), super::lemmas::CHECK];

#[derive(Clone, Default)]
struct OnDisk {
    raft: raft::OnDisk,
    /// On the server of `lease-lock`: the highest token granted for each key.
    highest_tokens: ChunkMap<u32, u64>,
    /// On the resource: the leases under which it was read.
    readers: ChunkSet<LeaseId>,
    /// On the resource: the operations whose writes it has accepted, and each (key, value) written.
    written_operations: ChunkSet<OpId>,
    written_values: ChunkSet<(u32, i64)>,
    /// The operation that each lease has asked to write. `Written` may confirm its write under an earlier lease.
    requested_writes: ChunkMap<LeaseId, OpId>,
}

impl DurableState<RenewingNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Raft(ref inner) => self.raft.add_record(inner),
            Record::Granted(Lease { key, token, .. }) => {
                let highest = self.highest_tokens.entry(key).or_default();
                *highest = token.max(*highest);
            }
            Record::Accepted(Access { lease, write: None }) => _ = self.readers.insert(lease.id),
            Record::Accepted(Access { lease, write: Some((operation, value)) }) => {
                self.written_operations.insert(operation);
                self.written_values.insert((lease.key, value));
            }
            Record::LostDisk => {}
        }
    }

    fn check_message(&self, options: &Options, from: NodeId, to: NodeId, message: &renewal::Message) -> PromiseResult {
        let renewal::Message::Lock(message) = message else { return Ok(()) };
        match *message {
            Message::Raft(ref inner) => self.raft.check(from, to, inner),
            // Raft commits a grant on a majority, and the other services have no disks.
            Message::Granted(Lease { key, token, .. }) if matches!(options.service, Service::Single) => {
                let is_durable = self.highest_tokens.get(&key).is_some_and(|highest| *highest >= token);
                require_durable(is_durable, format_args!("the grant of token {token} for lock {key}"))
            }
            Message::Value { id, .. } => require_durable(self.readers.contains(&id), "the read"),
            Message::Written(id) => {
                let operation = self.requested_writes.get(&id);
                require_durable(operation.is_some_and(|operation| self.written_operations.contains(operation)), "the write")
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, RenewingNode>) -> PromiseResult {
        let (&Request::Read(key), &Response::Count(value)) = (reply.request, reply.response) else { return Ok(()) };
        require_durable(value == 0 || self.written_values.contains(&(key, value)), "a write of that value")
    }

    fn note_incoming(&mut self, _: &Options, message: &renewal::Message) {
        match message {
            renewal::Message::Lock(Message::Raft(inner)) => self.raft.note(inner),
            renewal::Message::Lock(Message::Write { lease, operation, .. }) => {
                _ = self.requested_writes.insert(lease.id, *operation)
            }
            _ => {}
        }
    }
}

struct Claims;

impl LeaderActions<RenewingNode> for Claims {
    fn claim_of_message(options: &Options, message: &renewal::Message) -> Option<LeaderClaim> {
        match message {
            renewal::Message::Lock(Message::Raft(inner)) => raft::claim_of(inner),
            renewal::Message::Lock(Message::Replicate { version, .. } | Message::PrimaryState { version, .. }) => {
                Some(LeaderClaim::LeaderOf(version.epoch.into()))
            }
            // A Raft leader may confirm a committed grant as it steps down.
            renewal::Message::Lock(Message::Granted(_)) | renewal::Message::Renewed(_) => {
                matches!(options.service, Service::Replicated(_)).then_some(LeaderClaim::Leader)
            }
            _ => None,
        }
    }
}
