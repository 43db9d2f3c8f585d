//! Remembers transitions. The real world computes each once, and the search notes which slots of the state the step has used. The
//! result then serves every state that has the same parts in these slots. Most steps use only one node.

use super::moves::{Input, Move};
use super::parts::{MessagePart, PartId, hash_of};
use super::space::{CHECKS, CLIENTS, FIRST_NODE, Space, TIME, slot_of};
use super::step::{Action, SearchWorld};
use crate::base::collections::ChunkSet;
use crate::base::id::NodeId;
use crate::base::random::mix;
use crate::base::time::Time;
use crate::measure::leaders::LeaderTracker;
use crate::measure::rivals::RivalLeaders;
use crate::protocol::choices::ChoiceScript;
use crate::world::{NodeStatus, StepEntry};
use std::ops::Range;

/// The combinations of random choices that are tried for one step.
pub(super) const COMBINATIONS_MAX: usize = 10_000;

pub(super) enum Memo {
    /// The transition also depends on these slots.
    DependsOn(Box<[u32]>),
    Known(Transition),
}

#[derive(Clone)]
pub(super) struct Transition {
    /// Indices into [`Space::outcomes`], one for each combination of the handler's choices.
    outcomes: Range<u32>,
    /// Whether no outcome changes anything.
    pub(super) is_idle: bool,
    /// Whether it depends only on the time and on one part.
    pub(super) is_local: bool,
}

impl Transition {
    pub(super) fn outcomes(&self) -> Range<usize> {
        self.outcomes.start as usize..self.outcomes.end as usize
    }
}

pub(super) struct Outcome {
    /// The slots that get another part.
    pub(super) changes: Box<[(u32, PartId)]>,
    pub(super) sends: Box<[PartId]>,
    pub(super) choices: Box<[u64]>,
    /// `None` if time passes or a node crashes, which affects further parts.
    pub(super) fingerprint_change: Option<u64>,
    pub(super) is_violation: bool,
}

/// An initial state without its budgets.
pub(super) struct Start {
    pub(super) state: Vec<u32>,
    pub(super) choices: Vec<u64>,
    pub(super) is_violation: bool,
}

impl Space {
    /// The initial state in which the nodes of the `unstarted` world make the choices of `script`, and the script of the next one.
    pub(super) fn start(&mut self, unstarted: &SearchWorld, script: ChoiceScript) -> (Start, Option<ChoiceScript>) {
        self.world = unstarted.clone();
        self.witness.digest.take();
        let script = self.world.perform(Action::Start, script).expect("nodes can always start");
        let mut state = vec![0; TIME];
        state.extend((TIME..self.first_message).map(|slot| self.store(slot, None)));
        state.extend(self.store_sends());
        self.has_coarse_draws |= script.is_coarse;
        (Start { state, choices: script.answers_given(), is_violation: !self.world.violations.is_empty() }, script.successor())
    }

    #[inline]
    pub(super) fn transition(&mut self, state: &[u32], input: Input) -> Transition {
        let mut key = hash_of((input, state[TIME], state[self.main_slot(input)]));
        let mut is_local = true;
        loop {
            match self.memos.get(&key) {
                Some(Memo::Known(transition)) => return transition.clone(),
                Some(Memo::DependsOn(slots)) => (key, is_local) = (extend_key(key, slots, state), false),
                None => return self.compute(state, input, key, is_local),
            }
        }
    }

    /// The slot on which a transition always depends.
    #[inline]
    fn main_slot(&self, input: Input) -> usize {
        match input {
            Input::Deliver(id) | Input::Forge(id, _) => slot_of(self.parts.message(id).sent.to),
            Input::Lose(_) => TIME,
            Input::Invoke | Input::Client(_) => CLIENTS,
            Input::Timer(node, _) | Input::Write(node) | Input::Crash(node) | Input::Restart(node) | Input::Expire(node) => {
                slot_of(node)
            }
        }
    }

    /// The slots that the keys on the way to `last_key` cover.
    fn covered_slots(&self, state: &[u32], input: Input, last_key: u64) -> Vec<u32> {
        let mut key = hash_of((input, state[TIME], state[self.main_slot(input)]));
        let mut covered = vec![TIME as u32, self.main_slot(input) as u32];
        while let Some(Memo::DependsOn(slots)) = self.memos.get(&key).filter(|_| key != last_key) {
            covered.extend_from_slice(slots);
            key = extend_key(key, slots, state);
        }
        covered
    }

    #[inline(never)]
    fn compute(&mut self, state: &[u32], input: Input, mut key: u64, mut is_local: bool) -> Transition {
        let first = self.outcomes.len();
        let (mut used, mut is_idle) = (ChunkSet::new(), true);
        let mut next_script = Some(ChoiceScript::default());
        while let Some(script) = next_script.take_if(|_| self.outcomes.len() - first < COMBINATIONS_MAX) {
            self.load(state);
            let Some(script) = self.execute(input, script) else { break };
            let slots = self.used_slots(input);
            let outcome = self.store_outcome(state, &slots, &script);
            let is_same = |&(slot, part): &(u32, PartId)| self.fingerprint_of(part) == self.fingerprint_of(state[slot as usize]);
            is_idle &= outcome.sends.is_empty() && !outcome.is_violation && outcome.changes.iter().all(is_same);
            self.outcomes.push(outcome);
            used.extend(slots);
            self.has_coarse_draws |= script.is_coarse;
            next_script = script.successor();
        }
        self.has_untried_choices |= next_script.is_some();
        let covered = self.covered_slots(state, input, key);
        let further: Box<[u32]> = used.into_iter().map(|slot| slot as u32).filter(|slot| !covered.contains(slot)).collect();
        if !further.is_empty() {
            let next_key = extend_key(key, &further, state);
            self.memos.insert(key, Memo::DependsOn(further));
            (key, is_local) = (next_key, false);
        }
        let end = u32::try_from(self.outcomes.len()).expect("a search remembers fewer than 2^32 transitions");
        let transition = Transition { outcomes: first as u32..end, is_idle, is_local };
        self.memos.insert(key, Memo::Known(transition.clone()));
        transition
    }

    /// Puts a state into the world, without its messages, and resets the statistics that assume that time never goes back.
    fn load(&mut self, state: &[u32]) {
        let Space { parts, world, witness, loaded, .. } = self;
        for slot in CLIENTS..self.first_message {
            match slot {
                _ if loaded[slot].replace(state[slot]) == Some(state[slot]) => {}
                CLIENTS => parts.load_clients(world, state[slot]),
                CHECKS => parts.load_checks(world, witness, state[slot]),
                _ => parts.load_node(world, NodeId((slot - FIRST_NODE) as u32), state[slot]),
            }
        }
        world.now = *parts.time(state[TIME]);
        (world.leaders, world.rivals) = (LeaderTracker::default(), RivalLeaders::default());
        world.signatures.forget_work();
        world.facts.clear();
        world.fact_depths.clear();
        world.violations.clear();
        world.step_log.clear();
        witness.was_called.set(false);
    }

    fn execute(&mut self, input: Input, script: ChoiceScript) -> Option<ChoiceScript> {
        match input {
            Input::Expire(_) => return Some(script),
            Input::Deliver(id) | Input::Forge(id, _) | Input::Lose(id) => {
                let sent = self.parts.message(id).sent.clone();
                self.world.schedule.messages.insert((sent.from, 0), sent);
            }
            _ => {}
        }
        let action = self.action_in(&self.world, &Move::free(input)).expect("a move is possible in the state that lists it");
        self.world.perform(action, script)
    }

    /// The slots that the last step has read or written. Actors and monitors are copied on their first use, which shows it.
    fn used_slots(&self, input: Input) -> Vec<usize> {
        let (world, main_slot) = (&self.world, self.main_slot(input));
        let has_entry = |is_wanted: fn(&StepEntry) -> bool| world.step_log.iter().any(is_wanted);
        let is_used = |slot: &usize| match *slot {
            slot if slot == main_slot || slot == TIME => true,
            CLIENTS => has_entry(|entry| matches!(entry, StepEntry::Replied)),
            CHECKS => {
                let has_accepted = has_entry(|entry| matches!(entry, StepEntry::Accepted(..)));
                has_accepted || !world.monitor.is_shared() || self.witness.was_called.get()
            }
            // A request to a node that is down runs no handler.
            slot => {
                let node = &world.nodes[slot - FIRST_NODE];
                !node.actor.is_shared() || (main_slot == CLIENTS && node.status == NodeStatus::Down)
            }
        };
        (TIME..self.first_message).filter(is_used).collect()
    }

    fn store_outcome(&mut self, state: &[u32], used_slots: &[usize], script: &ChoiceScript) -> Outcome {
        let sends: Box<[PartId]> = self.store_sends().into();
        let mut change = sends.iter().fold(0u64, |sum, id| sum.wrapping_add(self.fingerprint_of(*id)));
        let (mut changes, mut is_incremental) = (Vec::new(), true);
        for &slot in used_slots {
            let part = self.store(slot, Some(state[CHECKS]));
            if part != state[slot] {
                changes.push((slot as u32, part));
                change = change.wrapping_add(self.fingerprint_of(part)).wrapping_sub(self.fingerprint_of(state[slot]));
                is_incremental &= slot != TIME && (slot < FIRST_NODE || self.parts.node(part).node.status == NodeStatus::Up);
            }
        }
        Outcome {
            changes: changes.into(),
            sends,
            choices: script.answers_given().into(),
            fingerprint_change: is_incremental.then_some(change),
            is_violation: !self.world.violations.is_empty(),
        }
    }

    /// Stores the part that the world has in a slot. `checks` is the part of the checks before the last step.
    fn store(&mut self, slot: usize, checks: Option<PartId>) -> PartId {
        let Space { parts, world, witness, .. } = self;
        self.loaded[slot] = None;
        match slot {
            TIME => parts.store_time(world.now),
            CLIENTS => parts.store_clients(world),
            CHECKS => {
                let mut updates = checks.map_or_else(ChunkSet::new, |id| parts.checks(id).updates.clone());
                for entry in &world.step_log {
                    if let StepEntry::Accepted(operation, update) = entry {
                        updates.insert((*operation, *update));
                    }
                }
                if world.now > Time::ZERO {
                    let times = &mut witness.digest.borrow_mut().times;
                    *times = times.wrapping_add(mix(world.now.0, world.handling_node.0.into()));
                }
                parts.store_checks(world, witness, &updates)
            }
            _ => parts.store_node(world, NodeId((slot - FIRST_NODE) as u32)),
        }
    }

    /// Takes the messages that the last step has sent out of the world.
    fn store_sends(&mut self) -> Vec<PartId> {
        let messages = std::mem::take(&mut self.world.schedule.messages);
        let store = |sent: crate::world::schedule::SentMessage<_>| {
            let is_ordered = self.world.links.order.covers(sent.class) || (self.has_urgent_events && sent.from == sent.to);
            self.has_ordered_messages |= is_ordered;
            self.parts.store_message(&MessagePart { sent, is_ordered, is_under_test: false })
        };
        messages.into_values().map(store).collect()
    }

    /// After time has passed, removes the differences between timers that are overdue.
    pub(super) fn expire_deadlines(&mut self, state: &mut [u32]) {
        for node in (0..self.world.run.nodes).map(NodeId) {
            let outcome = self.transition(state, Input::Expire(node)).outcomes().start;
            self.outcomes[outcome].changes.iter().for_each(|&(slot, part)| state[slot as usize] = part);
        }
    }
}

#[inline]
fn extend_key(key: u64, slots: &[u32], state: &[u32]) -> u64 {
    slots.iter().fold(key, |key, slot| mix(key, state[*slot as usize].into()))
}
