//! The invariant of `archive`: the primary changes a key one confirmed step at a time. It assumes that no node lies.
//!
//! A node's messages and replies leave in the order in which it decided on them, so the last step that the primary has sent is the
//! one on which its next action relies.

use super::messages::{Message, Request};
use super::options::Options;
use super::storage::{Item, ItemId, Phase, Reference};
use super::{Node, PRIMARY};
use crate::verdicts::require;
use quorate::invariants::{Input, Reply, Step, Support, Unique};
use quorate::objects::register::Response;
use quorate::prelude::*;

pub(super) const STEPS_CONFIRMED: ActionCheck<Node> = ActionCheck::invariant::<Steps>(
    "steps-confirmed",
    "the primary answers, notifies or takes a key's next step only when all replicas have confirmed the last; nodes pass on only unchanged items, and ignore a primary that has been rebuilt since",
);

#[derive(Default)]
struct Steps {
    /// The last step of each key since the primary's start, and the nodes that have confirmed it.
    last_steps: ChunkMap<u32, Reference>,
    replicated: Support<u32>,
    stored: Support<ItemId>,
    items: Unique<ItemId, Item>,
    /// The primary's count of restarts in the last snapshot that each node has sent it.
    fences: ChunkMap<NodeId, u32>,
}

impl Steps {
    fn check_confirmed(&self, options: &Options, key: u32) -> Result<(), String> {
        // A primary without backups confirms its steps itself.
        let needed = (options.replicas as usize - 1).max(1);
        self.replicated.check(&key, needed, format_args!("a confirmation of the last step of key {key}"))
    }

    fn check_step(&mut self, options: &Options, next: Reference) -> Result<(), String> {
        let key = next.id.key;
        let last = self.last_steps.insert(key, next);
        if last == Some(next) {
            return Ok(());
        }
        let confirmed = self.check_confirmed(options, key);
        self.replicated.forget(&key);
        if next.phase >= Phase::Switched {
            self.stored.check(
                &next.id,
                options.archives as usize,
                format_args!("a confirmation that {} is archived", next.id),
            )?;
        }
        let Some(last) = last else { return Ok(()) };
        let is_next = match (last.phase, next.phase) {
            (Phase::Mutable | Phase::Removed, Phase::Mutable) => next.id > last.id,
            (Phase::Mutable, Phase::Frozen) | (Phase::Frozen, Phase::Mutable | Phase::Switched) => next.id == last.id,
            (Phase::Switched, Phase::Removed) => next.id == last.id,
            _ => false,
        };
        require(is_next && next.revision > last.revision, format_args!("that cannot follow {last:?}")).and(confirmed)
    }

    fn check_item(&mut self, step: &Step<'_, Node>, item: &Item) -> Result<(), String> {
        self.items.check(item.id, *item, step.node, step.at, item.id)
    }
}

impl Invariant<Node> for Steps {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(from, &Message::Replicated { key, revision })
                if self.last_steps.get(&key).is_some_and(|last| last.revision == revision) =>
            {
                self.replicated.add(key, from);
            }
            Input::Message(from, &Message::Stored(id)) => self.stored.add(id, from),
            Input::Restart { .. } if step.node == PRIMARY => self.last_steps.clear(),
            Input::Restart { has_lost_records: true } => _ = self.fences.remove(&step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        match message {
            _ if !step.byzantine.is_empty() => Ok(()),
            Message::Replicate(reference, item) => {
                self.check_step(step.options, *reference).and(item.iter().try_for_each(|item| self.check_item(step, item)))
            }
            Message::Replicated { revision, .. } => {
                let is_current = self.fences.get(&step.node).is_none_or(|fence| revision.restarts >= *fence);
                require(is_current, "it has since helped to rebuild the primary without that step")
            }
            Message::Store(item) | Message::Found(item) => self.check_item(step, item),
            Message::Notice(reference) => {
                let is_last = self.last_steps.get(&reference.id.key) == Some(reference);
                require(is_last && reference.phase == Phase::Removed, "the key's last step is not that removal")?;
                self.check_confirmed(step.options, reference.id.key)
            }
            Message::Snapshot { restarts, contents, .. } => {
                if to == PRIMARY {
                    let fence = self.fences.entry(step.node).or_default();
                    *fence = *restarts.max(fence);
                }
                contents.iter().flat_map(|(_, item)| item).try_for_each(|item| self.check_item(step, item))
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let key = reply.request.key();
        let Some(last) = self.last_steps.get(&key).filter(|_| step.byzantine.is_empty()) else { return Ok(()) };
        self.check_confirmed(step.options, key)?;
        let (Request::Read(_), Some(item)) = (reply.request, self.items.get(&last.id)) else { return Ok(()) };
        require(*reply.response == Response::Value(item.visible_value()), format_args!("the key's last step has {item:?}"))
    }
}
