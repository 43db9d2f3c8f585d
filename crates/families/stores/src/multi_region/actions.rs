//! What the messages and replies of `multi-region` promise to be on disk.

use super::actor::Replica;
use super::invariants::{QUORUMS_HEARD, QuorumsHeard};
use super::message::{Change, Message, Update};
use super::options::Settings;
use crate::log_claims::{LogClaims, VERSIONS_TRUE};
use quorate::prelude::*;
use quorate_engine::actions::Reply;

pub(super) const CHECKS: &[ActionCheck<Replica>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::invariant::<LogClaims<Change>>(VERSIONS_TRUE.name, VERSIONS_TRUE.summary),
    ActionCheck::invariant::<QuorumsHeard>(QUORUMS_HEARD.name, QUORUMS_HEARD.summary),
];

#[derive(Clone, Default)]
struct OnDisk {
    updates: ChunkSet<UpdateId>,
    operations: ChunkSet<OpId>,
}

impl DurableState<Replica> for OnDisk {
    fn add_record(&mut self, update: &Update) {
        self.updates.insert(update.id);
        self.operations.insert(update.operation);
    }

    fn check_message(&self, _: &Settings, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let require = |id: UpdateId| require_durable(self.updates.contains(&id), format_args!("the update {id}"));
        match message {
            Message::Stored { id, .. } => require(*id),
            Message::Replicate(update) | Message::Store { update, .. } if update.id.origin == from => require(update.id),
            Message::Found { updates, .. } | Message::Missed(updates) => updates.iter().try_for_each(|update| require(update.id)),
            _ => Ok(()),
        }
    }

    fn check_reply(&self, _: &Settings, reply: &Reply<'_, Replica>) -> PromiseResult {
        require_durable(!reply.request.may_change_state() || self.operations.contains(&reply.operation), "the write")
    }
}
