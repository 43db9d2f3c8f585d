//! Repeats messages until their recipients answer. Unlike those of `Rounds`, they leave only when the log is durable.

use super::messages::{Message, Timer};
use super::storage::{ItemId, Version};
use super::{Ctx, Mistake, Node, Role};
use quorate::prelude::*;
use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Topic {
    Replicate(u32, Version),
    Notice(u32, Version),
    Store(ItemId),
    ReadThrough(ItemId),
    Repair(ItemId),
    Rebuild,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Delivery {
    message: Message,
    awaited: ChunkSet<NodeId>,
    /// Whether the message will have waited a whole interval when the timer next fires.
    is_due: bool,
}

impl Node {
    /// Sends a message to the other nodes in the range, unless its topic is already under way.
    pub(super) fn deliver(&mut self, ctx: &mut Ctx<'_>, topic: Topic, to: Range<u32>, message: Message) {
        // Only a node that has nobody else to wait for sends to itself: a primary without backups.
        let awaited: ChunkSet<NodeId> = to.clone().map(NodeId).filter(|node| *node != ctx.node() || to.len() == 1).collect();
        if awaited.is_empty() || self.deliveries.contains_key(&topic) {
            return;
        }
        awaited.iter().for_each(|node| self.outbox.send(ctx, *node, message.clone()));
        self.deliveries.insert(topic, Delivery { message, awaited, is_due: !self.resend_timer.is_armed() });
        self.resend_timer.arm(ctx, Timer::Resend, ctx.options().interval);
    }

    /// Returns whether this answer was the last one missing.
    pub(super) fn acknowledge(&mut self, topic: Topic, from: NodeId) -> bool {
        let Some(delivery) = self.deliveries.get_mut(&topic) else { return false };
        delivery.awaited.remove(&from);
        delivery.awaited.is_empty() && self.deliveries.remove(&topic).is_some()
    }

    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>) {
        let references = &self.storage.references;
        self.deliveries.retain(|topic, _| match *topic {
            Topic::Notice(key, revision) => references[&key].revision == revision && !ctx.options().has(Mistake::NoticeOnce),
            Topic::Store(id) | Topic::ReadThrough(id) => references[&id.key].id == id,
            Topic::Repair(id) => self.role == Role::Archive || self.storage.refers_to_own_copy(id),
            Topic::Replicate(..) | Topic::Rebuild => true,
        });
        for delivery in self.deliveries.values_mut() {
            if std::mem::replace(&mut delivery.is_due, true) {
                delivery
                    .awaited
                    .iter()
                    .for_each(|node| ctx.repeating(|ctx| self.outbox.send(ctx, *node, delivery.message.clone())));
            }
        }
        self.resend_timer.fired();
        if !self.deliveries.is_empty() {
            self.resend_timer.arm(ctx, Timer::Resend, ctx.options().interval);
        }
    }
}
