//! The layout of a state, its fingerprint, and its successors.
//!
//! A state is a list of words. It begins with *slots* at fixed positions: the remaining budgets, and the ids of the time, the
//! clients, the checks and each node. The ids of the messages in flight follow, in the order of sending.

use super::moves::Move;
use super::parts::{MessagePart, PartId, Parts};
use super::step::SearchWorld;
use super::transitions::{Memo, Outcome};
use super::witness::Witness;
use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use crate::base::random::mix;
use crate::config::exploration::{Exploration, Hints};
use crate::drivers::erased::ErasedJob;
use crate::protocol::actor::Actor;
use crate::world::NodeStatus;

pub(super) const LOSSES: usize = 0;
pub(super) const DUPLICATIONS: usize = 1;
pub(super) const CRASHES: usize = 2;
pub(super) const TIMERS: usize = 3;
pub(super) const LIES: usize = 4;
/// 1 once the path has passed a state at which the [watcher](super::moments) begins. A fingerprint treats it like a budget.
pub(super) const HAS_BEGUN: usize = 5;
pub(super) const TIME: usize = 6;
pub(super) const CLIENTS: usize = 7;
pub(super) const CHECKS: usize = 8;
pub(super) const FIRST_NODE: usize = 9;

/// A budget that is never used up.
pub(super) const UNLIMITED: u32 = u32::MAX;

pub(super) fn slot_of(node: NodeId) -> usize {
    FIRST_NODE + node.index()
}

/// What one unit of a budget adds to a fingerprint.
fn budget_fingerprint(slot: usize) -> u64 {
    mix(slot as u64, 1) | 1
}

/// For a position in `messages`, the number of earlier messages with the same key.
#[inline]
pub(super) fn count_earlier(messages: &[PartId], key: impl Fn(PartId) -> u64) -> impl Fn(usize) -> usize {
    /// Up to this length, a scan for each message is faster than a table.
    const SCAN_MAX: usize = 64;
    let mut table: Vec<usize> = Vec::new();
    if messages.len() > SCAN_MAX {
        let mut counts: HashMap<u64, usize> = HashMap::default();
        table.extend(messages.iter().map(|id| *counts.entry(mix(key(*id), 0)).and_modify(|count| *count += 1).or_insert(0)));
    }
    move |position| {
        let scan = || messages[..position].iter().filter(|id| key(**id) == key(messages[position])).count();
        table.get(position).copied().unwrap_or_else(scan)
    }
}

/// The parts and the transitions that a search has met.
pub(super) struct Space {
    pub(super) settings: Exploration,
    /// Whether events that take no time in a run come first.
    pub(super) has_urgent_events: bool,
    pub(super) first_message: usize,
    pub(super) parts: Parts,
    /// The world in which unknown transitions are computed.
    pub(super) world: SearchWorld,
    pub(super) witness: Witness,
    /// For each slot, the part that `world` holds, if any.
    pub(super) loaded: Vec<Option<PartId>>,
    pub(super) memos: HashMap<u64, Memo>,
    pub(super) outcomes: Vec<Outcome>,
    pub(super) has_untried_choices: bool,
    pub(super) has_coarse_draws: bool,
    /// Whether a message on an ordered link has been sent.
    pub(super) has_ordered_messages: bool,
}

impl Space {
    pub(super) fn new(job: &ErasedJob) -> Space {
        let exploration = job.run.settings.exploration.clone();
        let is_detailed = exploration.is_some();
        let watcher = exploration.as_ref().and_then(|exploration| exploration.watcher.clone());
        let without_reductions = || Exploration { skips_idle_deliveries: false, hints: Hints::Ignore, ..Exploration::default() };
        let (mut world, witness) = (job.new_world(), Witness::default());
        world.actions.add_listener(Box::new(witness.clone()));
        let first_message = FIRST_NODE + world.nodes.len();
        Space {
            settings: exploration.unwrap_or_else(without_reductions),
            has_urgent_events: is_detailed,
            first_message,
            parts: Parts::new(is_detailed, watcher),
            world,
            witness,
            loaded: vec![None; first_message],
            memos: HashMap::default(),
            outcomes: Vec::new(),
            has_untried_choices: false,
            has_coarse_draws: false,
            has_ordered_messages: false,
        }
    }

    #[inline]
    pub(super) fn fingerprint_of(&self, part: PartId) -> u64 {
        self.parts.fingerprints[part as usize]
    }

    pub(super) fn fingerprint(&self, state: &[u32]) -> u64 {
        let budgets = (0..TIME).map(|slot| budget_fingerprint(slot).wrapping_mul(state[slot].into()));
        let messages_ahead = self.messages_ahead(state);
        let parts = (TIME..state.len()).map(|index| match messages_ahead(index) {
            0 => self.fingerprint_of(state[index]),
            count => mix(self.fingerprint_of(state[index]), count as u64),
        });
        budgets.chain(parts).fold(0, u64::wrapping_add)
    }

    /// For the index of a part, the number of messages that must arrive before it, because it is a message on an ordered link.
    #[inline]
    pub(super) fn messages_ahead(&self, state: &[u32]) -> impl Fn(usize) -> usize {
        let messages = if self.has_ordered_messages { &state[self.first_message..] } else { &[] };
        let earlier_on_link = count_earlier(messages, |id| {
            let sent = &self.parts.message(id).sent;
            (u64::from(sent.from.0) << 32) | u64::from(sent.to.0)
        });
        move |index| match index.checked_sub(self.first_message) {
            Some(position) if !messages.is_empty() && self.parts.message(messages[position]).is_ordered => {
                earlier_on_link(position)
            }
            _ => 0,
        }
    }

    /// Derives the fingerprint of a successor from that of `state`, without building the successor. `None` if that is impossible.
    #[inline]
    pub(super) fn next_fingerprint(&self, state: &[u32], fingerprint: u64, step: &Move, outcome: usize) -> Option<u64> {
        let change = self.outcomes[outcome].fingerprint_change.filter(|_| !self.has_ordered_messages)?;
        let consumed = step.consumes.map_or(0, |index| self.fingerprint_of(state[index]));
        let spent = step.budget.filter(|slot| state[*slot] != UNLIMITED).map_or(0, budget_fingerprint);
        Some(fingerprint.wrapping_add(change).wrapping_sub(consumed).wrapping_sub(spent))
    }

    pub(super) fn build_successor(&mut self, state: &[u32], step: &Move, outcome: usize, next: &mut Vec<u32>) {
        next.clear();
        next.extend_from_slice(state);
        if let Some(index) = step.consumes {
            next.remove(index);
        }
        if let Some(slot) = step.budget.filter(|slot| state[*slot] != UNLIMITED) {
            next[slot] -= 1;
        }
        let Outcome { changes, sends, .. } = &self.outcomes[outcome];
        for &(slot, part) in changes {
            next[slot as usize] = part;
            if slot as usize >= FIRST_NODE && self.parts.node(part).node.status == NodeStatus::Down {
                // A node's messages to itself do not survive its crash.
                let node = NodeId(slot - FIRST_NODE as u32);
                let is_loopback =
                    |id: &mut u32| [self.parts.message(*id).sent.from, self.parts.message(*id).sent.to] == [node; 2];
                next.extract_if(self.first_message.., is_loopback).for_each(drop);
            }
        }
        next.extend_from_slice(sends);
        if next[TIME] != state[TIME] {
            self.expire_deadlines(next);
        }
    }

    /// Discards the messages that their receivers call obsolete, or marks them for a test. Returns whether there were any.
    pub(super) fn apply_hints(&mut self, state: &mut Vec<u32>) -> bool {
        // After a crash, a node may accept what it ignores now.
        if self.settings.hints == Hints::Ignore || state[CRASHES] > 0 {
            return false;
        }
        let mut has_changed = false;
        for index in (self.first_message..state.len()).rev() {
            let part @ MessagePart { sent, is_ordered: false, is_under_test: false } = self.parts.message(state[index]) else {
                continue;
            };
            let receiver = &self.parts.node(state[slot_of(sent.to)]).node;
            if receiver.status == NodeStatus::Down || !receiver.actor.is_obsolete(&self.world.options, sent.from, &sent.message) {
                continue;
            }
            has_changed = true;
            if self.settings.hints == Hints::Verify {
                let marked = MessagePart { is_under_test: true, ..part.clone() };
                state[index] = self.parts.store_message(&marked);
            } else {
                state.remove(index);
            }
        }
        has_changed
    }
}
