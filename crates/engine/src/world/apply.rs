//! Applies the effects that a handler has requested, such as sends, timers and log appends. No other code interprets effects.

mod twin;

use super::costs::audit;
use super::stream::{ReplicaReport, WorldEvent};
use super::triggers::NodeAction;
use super::{StepEntry, World};
use crate::base::chain::{Chain, Work};
use crate::base::fact::Fact;
use crate::base::hint::cold_path;
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::message::Message;
use crate::base::queue::Key;
use crate::base::random::Draw;
use crate::base::time::{Nanos, Time};
use crate::base::timers::{Slots, Timer};
use crate::base::violation::{PropertyViolation, Violation};
use crate::config::script::NodeDraw;
use crate::measure::ledger::Observer;
use crate::measure::outcome::{RunError, VIOLATIONS_KEPT_MAX};
use crate::protocol::actions::CostEvent;
use crate::protocol::actor::{Actor, TimerRole};
use crate::protocol::context::Effect;
use crate::protocol::reply::ReplyBody;
use crate::world::schedule::{Event, Schedule};

/// Like [`take_effect`] for an effect whose variant is known, but moves only the one field that may own memory. Safe code would
/// copy the whole effect to the stack first.
macro_rules! take_content {
    ($effect:expr, $pattern:pat => $content:ident) => {{
        let effect: &mut Effect<A> = $effect;
        let $pattern = &*effect else { unreachable!("the effect was matched before") };
        // SAFETY: the pointer comes from a reference. The original is forgotten in the next statement, which cannot panic, so
        // the copy is the only owner.
        let content = unsafe { std::ptr::read($content) };
        std::mem::forget(take_effect(effect));
        content
    }};
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Applies the pending effects of node `id` in order. `chain` has led to the handler.
    #[inline(never)]
    pub(super) fn apply_effects(&mut self, id: NodeId, mut chain: Chain) {
        self.handling_node = id;
        // Effects may be large, so they are matched in place. A crash or a full disk clears the list, which ends the loop. The
        // list cannot grow: the only handler that can run here is `disk_full`, which starts and ends with an empty list.
        let mut index = 0;
        let watches_actions = self.watches_actions();
        while let Some(effect) = self.effects.get_mut(index) {
            match *effect {
                // One at a time, because a send can trigger a crash, after which the next message does not leave.
                Effect::Send(to, _) if watches_actions => {
                    self.check_message(id, to, index);
                    let message = take_content!(&mut self.effects[index], Effect::Send(_, message) => message);
                    self.send(id, to, chain.extended(), message);
                }
                Effect::Send(..) => {
                    index = self.apply_sends(id, chain, index);
                    continue;
                }
                Effect::SetTimer(timer, low, high) => self.set_timer(id, chain, timer, low, high),
                Effect::AddCause(operation) if self.run.settings.is_past(operation) => {}
                Effect::AddCause(operation) => {
                    self.recorder.record(|trace| trace.add_cause(self.now, id, operation));
                    chain = chain.at_least(self.operations.outcomes[operation.index()].depth);
                }
                Effect::Maintenance if self.headlines.is_none() => {}
                Effect::Maintenance => chain = chain.with_work(Work::MAINTENANCE),
                _ => self.apply_other_effect(id, chain, index),
            }
            index += 1;
        }
        self.forget_effects();
    }

    /// Applies the send at `index`, and the sends that directly follow it if they take the fast path. Returns the next index.
    #[inline(always)]
    fn apply_sends(&mut self, id: NodeId, chain: Chain, mut index: usize) -> usize {
        if let Some((mut sender, effects)) = self.fast_sender(id, chain.extended()) {
            loop {
                let Some(effect) = effects.get_mut(index) else { return index };
                let Effect::Send(to, message) = &*effect else { return index };
                let Some(arrival) = sender.draw_arrival(*to, message.kind()) else { break };
                sender.send(arrival, take_content!(effect, Effect::Send(_, message) => message));
                index += 1;
            }
        }
        self.apply_slow_send(id, chain, index);
        index + 1
    }

    #[cold]
    #[inline(never)]
    fn apply_slow_send(&mut self, id: NodeId, chain: Chain, index: usize) {
        let Effect::Send(to, _) = self.effects[index] else { unreachable!("the effect was matched before") };
        let message = take_content!(&mut self.effects[index], Effect::Send(_, message) => message);
        self.send_slow_path(id, to, chain.extended(), message);
    }

    /// Equivalent to [`World::apply_effects`], but faster for a handler with at most one effect, which is the usual answer to a
    /// message. If the handler is inlined too, the compiler knows the number of effects.
    #[inline(always)]
    pub(super) fn apply_few_effects(&mut self, id: NodeId, chain: Chain) {
        match self.effects[..] {
            [] => {}
            [Effect::Send(to, _)] if !self.watches_actions() => {
                let message = take_content!(&mut self.effects[0], Effect::Send(_, message) => message);
                self.forget_effects();
                self.send(id, to, chain.extended(), message);
            }
            [Effect::SetTimer(timer, low, high)] => {
                self.forget_effects();
                self.set_timer(id, chain, timer, low, high);
            }
            _ => self.apply_effects(id, chain),
        }
    }

    /// Empties the list without running destructors. Applied effects own no memory, but `clear` would inspect each one.
    #[inline(always)]
    fn forget_effects(&mut self) {
        // SAFETY: shortening a vector exposes no uninitialised memory.
        unsafe { self.effects.set_len(0) };
    }

    /// Applies the effect at `index`, unless `apply_effects` handles it. Never inlined, so that the hot path stays
    /// small. Each arm only calls another function, so that this one needs no stack frame.
    #[inline(never)]
    fn apply_other_effect(&mut self, id: NodeId, chain: Chain, index: usize) {
        match self.effects[index] {
            Effect::Fact(_) => self.record_fact(id, chain, index),
            Effect::Append(_) => self.apply_append(id, chain, index),
            Effect::Sync => self.sync(id, chain),
            Effect::Publish(digest) => self.publish(id, digest),
            Effect::Accept(operation, _) if self.has_no_client(operation) => {}
            Effect::Accept(operation, update) => self.accept_update(id, operation, update),
            Effect::Holds(origin, first, last) => self.record_held_updates(id, origin, first, last),
            Effect::Supersede(old, new) => self.supersede(id, old, new),
            _ => self.apply_rare_effect(id, chain, index),
        }
    }

    /// Whether the operation precedes the run, or a byzantine node may have invented it.
    fn has_no_client(&self, operation: OpId) -> bool {
        let is_unknown = operation.index() >= self.operations.outcomes.len();
        self.run.settings.is_past(operation) || (is_unknown && !self.byzantine.ever_byzantine().is_empty())
    }

    #[inline(never)]
    fn apply_rare_effect(&mut self, id: NodeId, chain: Chain, index: usize) {
        if let Effect::Reply(operation, _) | Effect::Refuse(operation) | Effect::Redirect(operation, _) = self.effects[index]
            && self.has_no_client(operation)
        {
            return drop(take_effect(&mut self.effects[index]));
        }
        if self.watches_actions() {
            self.check_action(id, index);
        }
        match take_effect(&mut self.effects[index]) {
            Effect::Broadcast(message) => self.broadcast(id, chain.extended(), &message),
            Effect::CancelSend(to, message) => self.cancel_send(id, to, &message),
            Effect::StandAside => self.record_standing_aside(id),
            Effect::HandOver(successor) => self.record_hand_over(id, successor),
            Effect::BeginRepeats => self.retries.nest(1),
            Effect::EndRepeats => self.retries.nest(-1),
            Effect::AddRecipient(to) => self.multicast_recipients.push(to),
            Effect::Multicast(message) => {
                let mut to = std::mem::take(&mut self.multicast_recipients);
                self.multicast(id, &mut to, chain.extended(), &message);
                self.multicast_recipients = to;
            }
            Effect::CancelTimer(timer) => self.nodes[id.index()].timers.slots_mut()[timer.index()].cancel(),
            Effect::Reply(operation, response) => self.reply(id, operation, chain, ReplyBody::Response(response)),
            Effect::Refuse(operation) => self.reply(id, operation, chain, ReplyBody::Refusal),
            Effect::Redirect(operation, to) => self.reply(id, operation, chain, ReplyBody::Redirect(to)),
            Effect::Withdraw => self.emit(WorldEvent::Reported(id, ReplicaReport::Withdrew)),
            Effect::Halt => {
                self.crash(id);
                if S::TIMED && self.observations.counters.exhaustion.is_some() {
                    self.timeline.end_run();
                }
            }
            _ => unreachable!("the callers handle all other effects"),
        }
    }

    #[inline(never)]
    fn apply_append(&mut self, id: NodeId, chain: Chain, index: usize) {
        let record = take_content!(&mut self.effects[index], Effect::Append(record) => record);
        self.append(id, chain, record);
    }

    #[inline(never)]
    fn publish(&mut self, id: NodeId, digest: u64) {
        self.emit(WorldEvent::Reported(id, ReplicaReport::Published(digest)));
    }

    #[inline(never)]
    fn record_held_updates(&mut self, node: NodeId, origin: NodeId, first: u32, last: u32) {
        self.emit(WorldEvent::Reported(node, ReplicaReport::Holds { origin, first, last }));
    }

    #[inline(never)]
    fn supersede(&mut self, node: NodeId, old: UpdateId, new: UpdateId) {
        self.emit(WorldEvent::Reported(node, ReplicaReport::Superseded { old, new }));
    }

    /// Arms a timer with a random delay from `low` to `high` ns on the node's own clock.
    #[inline(always)]
    fn set_timer(&mut self, id: NodeId, chain: Chain, timer: A::Timer, low: Nanos, high: Nanos) {
        audit!(self, id, CostEvent::TimerSet(timer, high));
        if A::timer_role(timer) == TimerRole::Continuation {
            self.suspend_handler(id, chain);
        }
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
                Some(script) => {
                    cold_path();
                    script.resolve_draw(NodeDraw::Timer, id, delay, low..=high)
                }
            }
        };
        // `u64::MAX` means "not armed", so the last instant is the one before it.
        let deadline = match self.now.0.checked_add(delay) {
            Some(deadline) if deadline < u64::MAX && self.clocks.is_empty() => deadline,
            _ => {
                cold_path();
                let due = self.clocks.get(id.index()).map_or(self.now + delay, |clock| clock.deadline_after(self.now, delay));
                let due = self.active_script.as_mut().map_or(due, |script| due.max(self.now + script.least_timer_duration(id)));
                due.0.min(u64::MAX - 1)
            }
        };
        if node.timers.slots_mut()[timer.index()].arm(deadline, sequence) && S::TIMED {
            let key = Key::new(deadline, node.rank, sequence);
            self.schedule.push_timer(key, id, timer.index() as u8);
        }
        if let Some(meter) = self.headlines.as_mut().filter(|_| S::TIMED) {
            meter.traffic.rest.note_timer(self.now, timer.index(), Time(deadline));
        }
        self.recorder.waits(|waits| waits.set_timer(id, timer.index() as u8, Time(deadline)));
        self.log_step(|now| StepEntry::Wait(id, Event::Timer(timer.index() as u8), deadline - now.0, low..=high));
    }

    /// Records that `operation` created `update`.
    #[inline(never)]
    fn accept_update(&mut self, id: NodeId, operation: OpId, update: UpdateId) {
        self.log_step(|_| StepEntry::Accepted(operation, update));
        self.emit(WorldEvent::Reported(id, ReplicaReport::Accepted(operation, update)));
    }

    #[cold]
    pub(super) fn record_violation(&mut self, id: NodeId, violation: PropertyViolation) {
        if self.run.settings.initial.as_ref().is_some_and(|initial| initial.unjudged_checks.contains(&violation.property)) {
            return;
        }
        if self.run.settings.untraced_checks.iter().all(|check| check != violation.property) {
            self.recorder.record(|trace| trace.add_violation(self.now, id, &violation));
        }
        self.sample(|sampler| sampler.current.violations += 1);
        if self.run.settings.final_check == Some(violation.property) {
            self.timeline.set_end(self.timeline.end().min(self.now + 1));
        }
        let is_first_of_property = || self.violations.iter().rev().all(|kept| kept.broken.property != violation.property);
        if self.violations.len() < VIOLATIONS_KEPT_MAX || is_first_of_property() {
            self.violations.push(Violation { at: self.now, node: id, broken: violation });
        }
        if A::STOPS_AT_VIOLATION {
            self.timeline.end_run();
        }
    }

    /// Passes a fact (an event that the actor announced) to the observers, the leader tracker and the fault triggers.
    #[inline(never)]
    fn record_fact(&mut self, id: NodeId, chain: Chain, index: usize) {
        let fact = take_content!(&mut self.effects[index], Effect::Fact(fact) => fact);
        if let Some(voters) = self.observations.voters.take() {
            self.record_voters(voters);
        }
        self.emit(WorldEvent::Fact(id, &fact));
        let kind = fact.kind();
        if let Some(change) = fact.leadership() {
            self.record_leadership(id, change);
        }
        if S::TIMED && fact.ends_run() {
            self.timeline.end_run();
        }
        if S::TIMED {
            self.fact_counts[kind.unwrap_or(self.last_announcers.len())] += 1;
        }
        if fact.is_kept() {
            self.facts.push((self.now, id, fact));
            self.fact_depths.push(chain.full_depth());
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
