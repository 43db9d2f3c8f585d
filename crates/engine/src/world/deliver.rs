//! Dispatches due events to their nodes: messages, timers, requests and completed writes. A paused node defers its events, and a
//! node that is down drops them. A *trigger* is a condition, such as the receipt of a message, that starts a fault.

use super::actions::step;
use super::costs::audit;
use super::hosts::{Envelope, WorkItem};
use super::send::counted_class;
use super::stream::WorldEvent;
use super::{Deferred, NodeStatus, World};
use crate::base::chain::Chain;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, LinkClass};
use crate::base::message::Message;
use crate::base::panics::Blame;
use crate::base::queue::{Entry, Key};
use crate::base::timers::{Slots, Timer, TimerEntry};
use crate::base::wire::Wire;
use crate::config::named_steps::StepAction;
use crate::measure::ledger::Observer;
use crate::measure::periods::Firing;
use crate::protocol::actions::{CostEvent, Input};
use crate::protocol::actor::{Actor, TimerRole};
use crate::protocol::context::Effect;
use crate::record::trace::MessageHeader;
use crate::world::schedule::{Event, Schedule, TimedSchedule, chain_of_fast_message};

/// This constant is hashed into a node's event digest, to distinguish requests from other events.
const REQUEST_MARK: u64 = 3 << 56;

/// The trace keeps the cause of a continuation like that of a delayed send, whose numbers count up from 0.
pub(super) fn continuation_number(node: NodeId) -> u64 {
    u64::MAX - u64::from(node.0)
}

impl<A: Actor, O: Observer> World<A, O, TimedSchedule<A::Message>> {
    /// Forbids [`World::deliver_directly`] if hosts, triggers, a trace or the recording for a replay must see each delivery.
    /// No message then has a valid epoch, so [`World::is_deliverable`] needs no further test.
    pub(crate) fn restrict_direct_delivery(&mut self, is_recording_steps: bool) {
        if is_recording_steps || !self.delivers_on_arrival || self.inspects_states() {
            self.partitions.exhaust_epochs();
        }
    }

    /// Whether a message that was sent on the fast path is certain to reach the handler of `to` now: the node is up, and no
    /// partition has started since `partition_epoch`.
    #[inline(always)]
    pub(crate) fn is_deliverable(&self, to: NodeId, partition_epoch: u8) -> bool {
        self.partitions.none_started_since(partition_epoch) && self.nodes[to.index()].status == NodeStatus::Up
    }

    /// The fast path of [`World::handle_arrival`]. The caller must have checked [`World::is_deliverable`].
    #[inline(always)]
    pub(crate) fn deliver_directly(&mut self, Entry { key, destination, tag, payload }: Entry) {
        let (from, to, chain) = (NodeId(self.ranks.id(key.rank())), NodeId(destination), chain_of_fast_message(tag));
        self.nodes[to.index()].count_delivery(
            &mut self.observer,
            key,
            LinkClass::FIRST,
            chain.depth(),
            self.schedule.message(&payload),
        );
        self.events += 1;
        let blame = Blame(to);
        if self.actions.has_invariants() {
            self.actions.note(&step!(self, to), &Input::Message(from, self.schedule.message(&payload)));
        }
        audit!(self, to, CostEvent::Received(from, self.schedule.message(&payload)));
        // Besides checking invariants, this lets the compiler count the effects of an inlined handler.
        assert!(self.effects.is_empty(), "the effects of the previous handler were not applied");
        assert!(self.effects.capacity() > 0, "`World::new` makes room for effects");
        let (actor, mut ctx, schedule) = self.handler_parts(to);
        actor.message(&mut ctx, from, schedule.unpack_message(payload));
        self.apply_few_effects(to, chain);
        blame.release();
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Handles a message that has reached the end of its link.
    #[inline(never)]
    pub(crate) fn handle_arrival(&mut self, envelope: Envelope<A::Message>, to: NodeId, chain: Chain) {
        let node = &mut self.nodes[to.index()];
        if node.status != NodeStatus::Up {
            return self.handle_arrival_while_paused_or_down(envelope, to, chain);
        }
        // A partition never blocks a loopback message, even a one-way partition with the node on both sides.
        if envelope.class != LinkClass::LOCAL && self.partitions.blocks(envelope.origin, to) {
            return self.drop_at_partition(&envelope, to);
        }
        self.deliver_or_enqueue(envelope, to, chain);
    }

    /// Delivers a message immediately, or through the inbox if hosts have a service time or a trigger waits for a delivery.
    #[inline(always)]
    pub(super) fn deliver_or_enqueue(&mut self, envelope: Envelope<A::Message>, to: NodeId, chain: Chain) {
        if self.delivers_on_arrival || envelope.class == LinkClass::LOCAL {
            return self.deliver(envelope, to, chain);
        }
        self.enqueue_work(to, chain, WorkItem::Message(envelope));
    }

    /// Runs the receiver's message handler.
    #[inline(always)]
    pub(super) fn deliver(&mut self, envelope: Envelope<A::Message>, to: NodeId, chain: Chain) {
        let (key, from, class, message) = (envelope.key, envelope.origin, envelope.class, &envelope.message);
        let chain = self.recorder.link_message(chain, key.into());
        self.emit(WorldEvent::Delivered { key, from, to, class, depth: chain.depth(), message, only_relays: false });
        self.retries.receive(envelope.key, (envelope.origin, to));
        if self.byzantine.is_honest(to) {
            let Envelope { origin, message, .. } = envelope;
            self.run_handler(to, chain, |actor, ctx| actor.message(ctx, origin, message));
        } else {
            self.deliver_to_byzantine(envelope, to, chain);
        }
        self.retries.end_scope();
    }

    pub(super) fn drop_message(&mut self, envelope: &Envelope<A::Message>, to: NodeId, cause: DropCause) {
        let header = MessageHeader::new(envelope.key.into(), (envelope.origin, to), envelope.message.kind());
        let class = counted_class(envelope.class, &envelope.message);
        self.emit(WorldEvent::Dropped { header, class: Some(class), cause, arrival: Some(envelope.key) });
    }

    /// Drops a message because a partition began while it was in flight.
    #[cold]
    fn drop_at_partition(&mut self, envelope: &Envelope<A::Message>, to: NodeId) {
        self.drop_message(envelope, to, DropCause::Partition);
        self.blame_partition(envelope.origin, to);
    }

    #[cold]
    fn handle_arrival_while_paused_or_down(&mut self, envelope: Envelope<A::Message>, to: NodeId, chain: Chain) {
        if self.nodes[to.index()].status == NodeStatus::Down {
            self.drop_message(&envelope, to, DropCause::Down);
            if !self.partitions.blocks(envelope.origin, to) {
                self.refuse_connection(to, envelope.origin, chain.depth(), &envelope.message);
            }
            return;
        }
        // Check partitions on arrival, not when the node resumes.
        if envelope.class != LinkClass::LOCAL && self.partitions.blocks(envelope.origin, to) {
            return self.drop_at_partition(&envelope, to);
        }
        self.deferred.entry(to).or_default().push(Deferred::Message(envelope, chain));
    }

    /// Handles a timer's queue entry, which may be stale or need requeueing. Returns whether the timer was due.
    #[inline]
    pub(crate) fn handle_timer_entry(&mut self, key: Key, id: NodeId, timer: u8) -> bool {
        let node = &mut self.nodes[id.index()];
        match node.timers.slots_mut()[usize::from(timer)].check_entry(key.time(), key.sequence()) {
            TimerEntry::Stale => return false,
            TimerEntry::Requeue(deadline, sequence) => {
                let key = Key::new(deadline, node.rank, sequence);
                self.schedule.push_timer(key, id, timer);
                return false;
            }
            TimerEntry::Fires => {}
        }
        self.handle_due_timer(id, timer);
        true
    }

    /// Fires a due timer, or defers it if the node is paused. An earlier deferred event may then still reset or cancel it.
    #[inline(always)]
    pub(crate) fn handle_due_timer(&mut self, id: NodeId, timer: u8) {
        let node = &mut self.nodes[id.index()];
        if node.status == NodeStatus::Paused {
            self.deferred.entry(id).or_default().push(Deferred::Event(Event::Timer(timer), Chain::EMPTY));
        } else {
            node.timers.slots_mut()[usize::from(timer)].cancel();
            self.fire_timer(id, timer);
        }
    }

    /// Fires the timer of a named step now, if it is armed at a running node.
    #[cold]
    pub(super) fn fire_named_timer(&mut self, step: usize) {
        let StepAction::Fire { node, timer } = self.run.settings.steps[step].action.clone() else { return };
        let armed = if self.nodes[node.index()].status == NodeStatus::Up { self.armed_timers(node) } else { Vec::new() };
        if let Some(index) = self.named_steps.effects[step].choose_timer(&timer, armed) {
            self.handle_due_timer(node, index);
        }
    }

    /// Runs a timer's handler. A timer starts a new chain, unless it is a continuation.
    #[inline(always)]
    pub(crate) fn fire_timer(&mut self, id: NodeId, index: u8) {
        let blame = Blame(id);
        self.emit(WorldEvent::TimerFired(id, index));
        let timer = A::Timer::from_index(usize::from(index));
        let chain = match A::timer_role(timer) {
            TimerRole::Continuation => self.continuation_chains.remove(&id).unwrap_or(Chain::EMPTY),
            TimerRole::Event | TimerRole::Silent => Chain::EMPTY,
        };
        let (actor, mut ctx, _) = self.handler_parts(id);
        actor.timer(&mut ctx, timer);
        if self.periods.is_some() {
            self.record_firing(id, index);
        }
        self.finish_handler(id, chain);
        blame.release();
    }

    /// Call this between a timer's handler and its effects.
    #[cold]
    #[inline(never)]
    fn record_firing(&mut self, id: NodeId, timer: u8) {
        let is_send = |effect: &Effect<A>| matches!(effect, Effect::Send(..) | Effect::Broadcast(_) | Effect::Multicast(_));
        let is_idle = |effect: &Effect<A>| matches!(effect, Effect::SetTimer(..) | Effect::CancelTimer(_) | Effect::Maintenance);
        let firing = if self.effects.iter().any(is_send) {
            Firing::Sending
        } else if self.effects.iter().all(is_idle) {
            Firing::Idle
        } else {
            Firing::Local
        };
        if let Some(periods) = &mut self.periods {
            periods.add_firing(self.now, id, timer, firing);
        }
    }

    /// Remembers the cause of the running handler for the node's continuation.
    pub(super) fn suspend_handler(&mut self, id: NodeId, chain: Chain) {
        self.continuation_chains.insert(id, chain);
        self.recorder.record(|trace| trace.suspend_send(self.now, id, continuation_number(id)));
    }

    /// Handles the events that the main loop does not dispatch itself.
    #[inline]
    pub(crate) fn handle_event(&mut self, to: NodeId, chain: Chain, event: Event) {
        match event {
            Event::ReplyArrival(number) => return self.receive_reply(number, chain),
            Event::Timeout(operation) => return self.time_out_operation(operation),
            Event::WaitOver(operation, wait_generation) => return self.handle_wait_expiry(operation, wait_generation),
            Event::NextOperation => return self.start_next_operation(to.0 - self.run.nodes),
            Event::HopArrival(number) => return self.receive_hop(to, chain, number),
            Event::ServiceDone(number) => return self.finish_service(to, number),
            Event::ClockJump => return self.apply_random_jump(to),
            Event::Synced(incarnation, upto) => return self.complete_write(to, chain, incarnation, upto),
            Event::RequestArrival(operation, number)
                if self.partitions.any_active && self.drop_request_if_partitioned(to, operation, number) =>
            {
                return;
            }
            Event::Timer(_) | Event::RequestArrival(..) | Event::DelayedSend(_) => {}
            Event::Connection(_) => unreachable!("the simulator passes these to the connections"),
        }
        match self.nodes[to.index()].status {
            NodeStatus::Up => self.handle_replica_event(to, chain, event),
            NodeStatus::Paused => self.deferred.entry(to).or_default().push(Deferred::Event(event, chain)),
            NodeStatus::Down => self.drop_event(to, event),
        }
    }

    /// Handles a timer, a request or a delayed send at a replica that is up.
    #[inline(never)]
    fn handle_replica_event(&mut self, id: NodeId, chain: Chain, event: Event) {
        let now = self.now.0;
        match event {
            Event::Timer(timer) => {
                let slot = &mut self.nodes[id.index()].timers.slots_mut()[usize::from(timer)];
                if slot.is_armed() && slot.deadline <= now {
                    slot.cancel();
                    self.fire_timer(id, timer);
                }
            }
            Event::RequestArrival(operation, number) => {
                let digest = self.operations.request(operation, number).wire_digest();
                self.add_to_digest(id, REQUEST_MARK ^ digest ^ u64::from(operation.0));
                let outcome = &mut self.operations.outcomes[operation.index()];
                outcome.depth = outcome.depth.max(chain.depth());
                let request = WorkItem::Request(operation, number);
                if self.delivers_on_arrival {
                    return self.perform_work(id, chain, request);
                }
                self.enqueue_work(id, chain, request);
            }
            Event::DelayedSend(number) => self.release_delayed(id, number),
            _ => unreachable!("`handle_event` handles all other events"),
        }
    }

    /// Handles the deferred events of a resumed node in order of arrival. Any of them may pause or crash the node again.
    pub(super) fn process_deferred(&mut self, id: NodeId) {
        let incarnation = self.nodes[id.index()].incarnation;
        for event in self.deferred.remove(&id).unwrap_or_default() {
            let node = &self.nodes[id.index()];
            match (node.status, event) {
                (NodeStatus::Paused, event) => self.deferred.entry(id).or_default().push(event),
                (status, event) if status == NodeStatus::Down || node.incarnation != incarnation => {
                    self.drop_deferred_item(id, event)
                }
                (_, Deferred::Message(envelope, chain)) => self.deliver_or_enqueue(envelope, id, chain),
                (_, Deferred::Hop(message, chain)) => self.handle_hop(id, chain, message),
                (_, Deferred::Event(Event::Synced(incarnation, upto), chain)) => self.notify_synced(id, chain, incarnation, upto),
                (_, Deferred::Event(event, chain)) => self.handle_replica_event(id, chain, event),
            }
        }
    }

    /// Drops the deferred events of a paused node that crashes.
    pub(super) fn drop_deferred(&mut self, id: NodeId) {
        for event in self.deferred.remove(&id).unwrap_or_default() {
            self.drop_deferred_item(id, event);
        }
    }

    fn drop_deferred_item(&mut self, id: NodeId, event: Deferred<A::Message>) {
        match event {
            Deferred::Message(envelope, _) => self.drop_message(&envelope, id, DropCause::Down),
            Deferred::Hop(message, _) => self.drop_hop(id, &message),
            Deferred::Event(event, _) => self.drop_event(id, event),
        }
    }

    /// Drops an event for a node that is down.
    fn drop_event(&mut self, id: NodeId, event: Event) {
        match event {
            Event::RequestArrival(operation, number) => self.reject_request(id, operation, number, DropCause::Down),
            Event::DelayedSend(number) => self.release_delayed(id, number),
            _ => {}
        }
    }
}
