//! Applies the effects that a handler has requested, such as sends, timers and log appends. No other code interprets effects.

use super::operations::ReplyBody;
use super::triggers::NodeAction;
use super::{FACTS_KEPT_MAX, World};
use crate::actor::{Actor, Fact, Timer};
use crate::context::Effect;
use crate::id::{NodeId, OpId, UpdateId};
use crate::ledger::Observer;
use crate::monitor::{Monitor, PropertyViolation, UNIQUE_UPDATES, Violation};
use crate::outcome::RunError;
use crate::queue::Key;
use crate::random::Draw;
use crate::schedule::Schedule;
use crate::script::NodeDraw;
use crate::time::Nanos;
use crate::timers::Slots;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Applies the pending effects of node `id` in order. `depth` is the handler's causal depth: the number of messages in the
    /// chain that led to the handler.
    #[inline(never)]
    pub(super) fn apply_effects(&mut self, id: NodeId, mut depth: u16) {
        self.handling_node = id;
        // Effects may be large, so they are matched in place. A crash or a full disk clears the list, which ends the loop. The
        // list cannot grow: the only handler that can run here is `disk_full`, which starts and ends with an empty list.
        let mut index = 0;
        while let Some(effect) = self.effects.get_mut(index) {
            match *effect {
                Effect::Send(..) => {
                    let Effect::Send(to, message) = take_effect(effect) else { unreachable!() };
                    self.send(id, to, depth.saturating_add(1), message);
                }
                Effect::SetTimer(timer, low, high) => self.set_timer(id, timer, low, high),
                _ => depth = self.apply_rare_effect(id, depth, index),
            }
            index += 1;
        }
        // Empty the list without running destructors. Applied effects own no memory, but `clear` would inspect each one.
        while self.effects.pop().map(std::mem::forget).is_some() {}
    }

    /// Equivalent to [`World::apply_effects`], but faster for a handler with at most one effect, which is the usual answer to a
    /// message. If the handler is inlined too, the compiler resolves the `match` and never reads the effect back.
    #[inline(always)]
    pub(super) fn apply_few_effects(&mut self, id: NodeId, depth: u16) {
        match self.effects[..] {
            [] => {}
            [Effect::Send(..)] => {
                let Some(Effect::Send(to, message)) = self.effects.pop() else { unreachable!() };
                self.send(id, to, depth.saturating_add(1), message);
            }
            [Effect::SetTimer(timer, low, high)] => {
                std::mem::forget(self.effects.pop());
                self.set_timer(id, timer, low, high);
            }
            _ => self.apply_effects(id, depth),
        }
    }

    /// Applies the less common effect at `index`, and returns the causal depth for the effects that follow. Never inlined, so
    /// that the hot path stays small.
    #[inline(never)]
    fn apply_rare_effect(&mut self, id: NodeId, depth: u16, index: usize) -> u16 {
        match take_effect(&mut self.effects[index]) {
            Effect::Send(..) | Effect::SetTimer(..) => unreachable!("`apply_effects` handles sends and timers"),
            Effect::Broadcast(message) => self.broadcast(id, depth.saturating_add(1), &message),
            Effect::AddRecipient(to) => self.multicast_recipients.push(to),
            Effect::Multicast(message) => {
                let to = std::mem::take(&mut self.multicast_recipients);
                self.multicast(id, to, depth.saturating_add(1), &message);
            }
            Effect::CancelTimer(timer) => self.nodes[id.index()].timers.slots_mut()[timer.index()].cancel(),
            Effect::Append(record) => self.append(id, depth, record),
            Effect::Sync => self.sync(id, depth),
            Effect::Reply(operation, response) => self.reply(id, operation, depth, ReplyBody::Response(response)),
            Effect::Refuse(operation) => self.reply(id, operation, depth, ReplyBody::Refusal),
            Effect::Redirect(operation, to) => self.reply(id, operation, depth, ReplyBody::Redirect(to)),
            Effect::Publish(digest) => {
                self.recorder.record(|trace| trace.add_publication(self.now, id, digest));
                self.convergence.publish(self.now, id, digest);
            }
            Effect::Withdraw => self.convergence.crash(self.now, id),
            Effect::Accept(operation, update) => self.accept_update(id, operation, update),
            Effect::Holds(origin, first, last) => self.convergence.record_held_updates(self.now, id, origin, first, last),
            Effect::Supersede(old, new) => self.convergence.supersede(self.now, id, old, new),
            Effect::Fact(fact) => self.record_fact(id, depth, fact),
            Effect::Halt => {
                self.crash(id);
            }
            Effect::AddCause(operation) => return depth.max(self.operations.outcomes[operation.index()].depth),
        }
        depth
    }

    /// Arms a timer with a random delay from `low` to `high` ns on the node's own clock.
    #[inline(always)]
    fn set_timer(&mut self, id: NodeId, timer: A::Timer, low: Nanos, high: Nanos) {
        let node = &mut self.nodes[id.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(id)) };
        // Exploration tries every order of the armed timers, so it needs no random delay.
        let delay = if low == high || !S::TIMED && self.exploration_script.is_some() {
            low
        } else {
            // Index the draw by `choices_drawn`, which only the node's own handlers advance. The sequence number is unsuitable,
            // because faults advance it too.
            let draw = self.stream_keys.timer.draw(id.0, node.choices_drawn);
            node.choices_drawn = node.choices_drawn.wrapping_add(1);
            let delay = if low == 0 && high == u64::MAX { draw } else { low + Draw(draw).below(high - low + 1) };
            match &mut self.active_script {
                None => delay,
                Some(script) => script.resolve_draw(NodeDraw::Timer, id, delay, low..=high),
            }
        };
        let due = match self.clocks.get(id.index()) {
            None => self.now + delay,
            Some(clock) => clock.deadline_after(self.now, delay),
        };
        // `u64::MAX` means "not armed", so use the last instant before it.
        let deadline = due.0.min(u64::MAX - 1);
        if node.timers.slots_mut()[timer.index()].arm(deadline, sequence) && S::TIMED {
            let key = Key::new(deadline, node.rank, sequence);
            self.schedule.push_timer(key, id, timer.index() as u8);
        }
    }

    /// Records that `operation` created `update`. Reports a violation if the update already belongs to another operation.
    fn accept_update(&mut self, id: NodeId, operation: OpId, update: UpdateId) {
        if let Err(first_operation) = self.convergence.accept(self.now, id, operation, update) {
            let (new, old) = (operation.0, first_operation.0);
            let evidence = format!("{id} assigned update {update} to operation {new}, but it already belongs to operation {old}");
            self.record_violation(id, PropertyViolation { property: UNIQUE_UPDATES, evidence });
        }
    }

    fn record_violation(&mut self, id: NodeId, violation: PropertyViolation) {
        self.recorder.record(|trace| trace.add_violation(self.now, id, &violation));
        if self.violations.len() < VIOLATIONS_KEPT_MAX {
            self.violations.push(Violation { at: self.now, node: id, broken: violation });
        }
    }

    /// Passes a fact (an event that the actor announced) to the trace, the monitor, the leader tracker and the fault triggers.
    fn record_fact(&mut self, id: NodeId, depth: u16, fact: A::Fact) {
        self.recorder.record(|trace| trace.add_fact(self.now, id, &fact));
        if let Err(violation) = self.monitor.fact(&self.options, id, &fact) {
            self.record_violation(id, violation);
        }
        if let Some(change) = fact.leadership() {
            self.record_leadership(id, change);
        }
        let kind = fact.kind();
        if self.facts.len() < FACTS_KEPT_MAX && fact.is_kept() {
            self.facts.push((self.now, id, fact));
            self.fact_depths.push(depth);
        }
        if let Some(kind) = kind {
            self.last_announcers[kind] = Some(id);
            self.notify_triggers(id, NodeAction::Fact(kind));
        }
    }
}

/// Moves an effect out of the list, and leaves a placeholder that owns no memory.
#[inline(always)]
fn take_effect<A: Actor>(effect: &mut Effect<A>) -> Effect<A> {
    std::mem::replace(effect, Effect::Sync)
}

/// Limits memory use if a protocol violates a property at every event.
const VIOLATIONS_KEPT_MAX: usize = 1_000;
