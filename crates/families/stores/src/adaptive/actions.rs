//! What the messages and replies of `adaptive-store` promise to be on disk, and which of them only a leader may send.

use super::actor::Node;
use super::invariants::{PATHS_KEPT, PathsKept};
use super::message::{Message, Record, Update};
use super::options::Settings;
use crate::log_claims::{LogClaims, VERSIONS_TRUE};
use quorate::prelude::*;
use quorate_consensus::raft::actions as raft;
use quorate_engine::actions::Reply;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::leader_actions::<Claims>(),
    ActionCheck::invariant::<LogClaims<i64>>(VERSIONS_TRUE.name, VERSIONS_TRUE.summary),
    ActionCheck::invariant::<PathsKept>(PATHS_KEPT.name, PATHS_KEPT.summary),
];

#[derive(Clone, Default)]
struct OnDisk {
    raft: raft::OnDisk,
    deposits: ChunkSet<OpId>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Raft(inner) => self.raft.add_record(inner),
            Record::Deposit(update) => _ = self.deposits.insert(update.operation),
        }
    }

    fn check_message(&self, _: &Settings, from: NodeId, to: NodeId, message: &Message) -> PromiseResult {
        let require = |update: &Update| require_durable(self.deposits.contains(&update.operation), "the deposit");
        match message {
            Message::Raft(inner) => self.raft.check(from, to, inner),
            Message::Deposit(update) => require(update),
            Message::Missed(updates) | Message::Replay(updates) => updates.iter().try_for_each(require),
            _ => Ok(()),
        }
    }

    fn check_reply(&self, options: &Settings, reply: &Reply<'_, Node>) -> PromiseResult {
        let is_local_deposit = reply.request.may_change_state() && !options.is_coordinated(reply.request);
        require_durable(!is_local_deposit || self.deposits.contains(&reply.operation), "the deposit")
    }

    fn note_incoming(&mut self, _: &Settings, message: &Message) {
        if let Message::Raft(inner) = message {
            self.raft.note(inner);
        }
    }
}

struct Claims;

impl LeaderActions<Node> for Claims {
    fn claim_of_message(_: &Settings, message: &Message) -> Option<LeaderClaim> {
        if let Message::Raft(inner) = message { raft::claim_of(inner) } else { None }
    }
}
