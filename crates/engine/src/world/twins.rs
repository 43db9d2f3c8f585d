//! The byzantine behaviour `twins` (Bano et al.): a node runs two copies of its unchanged actor under one identity. The *original*
//! is the node as the rest of the engine knows it. The *twin* starts as a copy of the original, and has its own state, timers and
//! log. Both share the host, its clock and its links, so they crash and pause together.
//!
//! Every other node and every client is on the *side* of the original, of the twin, or of both, and exchanges messages only with
//! those copies. All twinned nodes see the same sides, and among them originals talk to originals and twins to twins.

use super::byzantine::DelayedSend;
use super::hosts::Envelope;
use super::{NodeStatus, World};
use crate::base::chain::Chain;
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, OpId};
use crate::base::panics::Blame;
use crate::base::random::{Draw, mix};
use crate::base::time::{Nanos, Time};
use crate::base::timers::{Slots, Timer};
use crate::base::wire::Wire;
use crate::config::script::NodeDraw;
use crate::devices::disk::{Damage, Disk};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::context::{Context, Effect};
use crate::world::schedule::Schedule;

/// Distinguishes the twin's events in the node's event digest.
const TWIN_MARK: u64 = 48 << 56;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Side {
    Original,
    Twin,
}

/// The sides that a node can be on, as (talks to the original, talks to the twin). All entries are equally likely.
const SIDES: [[bool; 2]; 5] = [[true, false], [true, false], [false, true], [false, true], [true, true]];

#[derive(Clone)]
pub(super) struct Twins<A: Actor> {
    /// Determines the sides.
    pub(super) seed: u64,
    nodes: ChunkMap<NodeId, TwinnedNode<A>>,
    /// How often each copy has sent a message that is in flight to another twinned node, by (sender, receiver, digest).
    in_flight: ChunkMap<(NodeId, NodeId, u64), [u32; 2]>,
    /// The last number given to a twin or to one of its timers.
    last_number: u64,
}

#[derive(Clone)]
struct TwinnedNode<A: Actor> {
    period: Nanos,
    /// The index in `fault_records` of the fault that started the behaviour.
    fault_index: usize,
    /// `None` until the original has been copied.
    twin: Option<Twin<A>>,
}

#[derive(Clone)]
pub(super) struct Twin<A: Actor> {
    /// Distinguishes the events of this twin from those of an earlier one.
    number: u64,
    /// `None` after the actor has halted.
    pub(super) actor: Option<A>,
    /// The node's incarnation when the twin started. The twin has crashed if the node has a later one.
    incarnation: u16,
    /// The node's next sequence number when the twin started. The original's earlier messages to itself reach both copies.
    first_sequence: u32,
    /// The armed timers by index, each with the number of its latest event.
    pub(super) timers: ChunkMap<usize, u64>,
    pub(super) records: Vec<A::Record>,
    /// The number of records that the original's disk had lost to a wipe when it was copied. The actor still counts them.
    wiped_count: u64,
    /// The number of freed records that the original did not get at its last restart. The actor does not count them.
    withheld_count: u64,
    durable_count: usize,
    /// When the last forced write completes.
    disk_free_at: Time,
}

#[derive(Clone)]
pub(super) enum TwinEvent<M> {
    /// Copies the original. This is an event of its own, because a fault may start in the middle of a handler's effects.
    Start,
    /// The timer with this index is due, unless it was armed again after it got this number.
    Timer(usize, u64),
    /// A forced write completes.
    Synced { twin: u64, upto: u64, chain: Chain },
    /// The twin's message to itself.
    Loopback { twin: u64, message: M, chain: Chain },
}

impl<A: Actor> Twins<A> {
    pub(super) fn new(seed: u64) -> Twins<A> {
        Twins { seed, nodes: ChunkMap::new(), in_flight: ChunkMap::new(), last_number: 0 }
    }

    #[inline]
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.nodes.contains_key(&node)
    }

    /// Discards the node's twin. The original carries on.
    pub(super) fn remove(&mut self, node: NodeId) {
        if self.nodes.remove(&node).is_some() {
            self.in_flight.retain(|(from, to, _), _| *from != node && *to != node);
        }
    }

    fn take_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Whether `peer` now talks to the original of `node`, and whether it talks to the twin. The periods count from the start of
    /// the run, so that the sides stay the same if a shrinker moves the fault.
    fn sides(&self, node: NodeId, peer: NodeId, now: Time) -> [bool; 2] {
        match self.nodes.get(&node) {
            Some(TwinnedNode { period, twin: Some(_), .. }) => {
                SIDES[Draw(mix(mix(self.seed, now.0 / period), u64::from(peer.0))).below(SIDES.len() as u64) as usize]
            }
            _ => [true, false],
        }
    }

    /// Finds the copy of `from` that sent a message to the twinned node `to`. `None` if `from` is not twinned, and for duplicates.
    fn take_sender(&mut self, from: NodeId, to: NodeId, message: &impl Wire) -> Option<Side> {
        let key = (from, to, self.contains(from).then(|| message.wire_digest())?);
        let counts = self.in_flight.get_mut(&key)?;
        let side = if counts[Side::Original as usize] > 0 { Side::Original } else { Side::Twin };
        counts[side as usize] -= 1;
        if *counts == [0, 0] {
            self.in_flight.remove(&key);
        }
        Some(side)
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Gives a node a twin, or takes it away if `period` is `None`. A node that has a twin keeps it.
    pub(super) fn set_twins(&mut self, id: NodeId, period: Option<Nanos>, fault_index: usize) {
        let twins = &mut self.byzantine.twins;
        let Some(period) = period else { return twins.remove(id) };
        let twin = twins.nodes.remove(&id).and_then(|twinned| twinned.twin);
        twins.nodes.insert(id, TwinnedNode { period, fault_index, twin });
        self.delay_send(id, Chain::EMPTY, 0, DelayedSend::Twin(TwinEvent::Start));
    }

    /// The node's twin, unless it has crashed or halted.
    pub(super) fn running_twin(&mut self, id: NodeId) -> Option<&mut Twin<A>> {
        let twin = self.byzantine.twins.nodes.get_mut(&id)?.twin.as_mut()?;
        (twin.actor.is_some() && twin.incarnation == self.nodes[id.index()].incarnation).then_some(twin)
    }

    /// Installs a twin with this actor, whose log has only durable records.
    fn install_twin(&mut self, id: NodeId, actor: A, records: Vec<A::Record>) -> &mut Twin<A> {
        let (twins, node) = (&mut self.byzantine.twins, &self.nodes[id.index()]);
        let twin = Twin {
            number: twins.take_number(),
            actor: Some(actor),
            incarnation: node.incarnation,
            first_sequence: node.next_sequence,
            timers: ChunkMap::new(),
            wiped_count: 0,
            withheld_count: 0,
            durable_count: records.len(),
            records,
            disk_free_at: self.now,
        };
        twins.nodes.get_mut(&id).expect("only a twinned node gets a twin").twin.insert(twin)
    }

    /// Copies the original with its log, its armed timers and its pending forced writes.
    fn copy_original(&mut self, id: NodeId) {
        let (node, disk) = (&self.nodes[id.index()], self.disks.by_node.get(id.index()));
        let (actor, timers) = (node.actor.clone(), node.timers.clone());
        let (appended_count, durable_count) = disk.map_or((0, 0), |disk| (disk.appended_count(), disk.durable_count()));
        let is_writing = disk.is_some_and(Disk::has_pending_syncs);
        let withheld_count = self.disks.withheld_count(id);
        let twin = self.install_twin(id, actor, self.initial_records(id));
        twin.withheld_count = withheld_count;
        (twin.wiped_count, twin.durable_count) = (appended_count - twin.records.len() as u64, durable_count);
        for (index, slot) in timers.slots().iter().enumerate().filter(|(_, slot)| slot.is_armed()) {
            self.arm_twin_timer(id, index, Time(slot.deadline));
        }
        if is_writing {
            self.sync_twin(id, Chain::EMPTY);
        }
    }

    /// Restarts the twin from its own log, after the original has restarted from `record_count` records. The twin gets those if
    /// it has no log, or if the disk was replaced.
    pub(super) fn restart_twin(&mut self, id: NodeId, record_count: usize, damage: Option<Damage>, disk_is_new: bool) {
        let is_down = self.nodes[id.index()].status == NodeStatus::Down;
        let Some(twinned) = self.byzantine.twins.nodes.get_mut(&id).filter(|_| !is_down) else { return };
        let (records, damage, disk_is_new) = match twinned.twin.take() {
            Some(mut twin) if !disk_is_new => {
                twin.records.truncate(twin.durable_count);
                (twin.records, None, twin.wiped_count > 0)
            }
            _ => {
                let mut records = self.initial_records(id);
                records.truncate(record_count);
                (records, damage, disk_is_new)
            }
        };
        self.install_twin(id, A::new(id, self.run.nodes, &self.options), records.clone());
        self.run_twin_handler(id, Chain::EMPTY, |actor, ctx| {
            (ctx.damage, ctx.disk_is_new) = (damage, disk_is_new);
            actor.recover(ctx, &records);
        });
    }

    /// Runs a handler of the node's twin, if that is running, and applies its effects.
    fn run_twin_handler(&mut self, id: NodeId, chain: Chain, handler: impl FnOnce(&mut A, &mut Context<'_, A>)) {
        let Some(mut actor) = self.running_twin(id).and_then(|twin| twin.actor.take()) else { return };
        self.recorder.record(|trace| trace.start_twin_handler(self.now, id));
        // A fault may restart this node while the effects of another node are being applied.
        let outer_effects = std::mem::take(&mut self.effects);
        let blame = Blame(id);
        let (_, mut ctx, _) = self.handler_parts(id);
        handler(&mut actor, &mut ctx);
        let effects = std::mem::replace(&mut self.effects, outer_effects);
        let twin = self.byzantine.twins.nodes.get_mut(&id).and_then(|twinned| twinned.twin.as_mut());
        twin.expect("a handler cannot remove the twin").actor = Some(actor);
        // Stored digests depend on this count, which omits hand-overs.
        let effect_count = effects.iter().filter(|effect| !matches!(effect, Effect::HandOver(_))).count();
        let mark = TWIN_MARK | effect_count as u64;
        self.observer.on_event(&mut self.nodes[id.index()].observer_state, self.now.0, mark);
        self.apply_twin_effects(id, chain, effects);
        blame.release();
    }

    pub(super) fn handle_twin_event(&mut self, id: NodeId, event: TwinEvent<A::Message>) {
        let has_no_twin = self.byzantine.twins.nodes.get(&id).is_some_and(|twinned| twinned.twin.is_none());
        match (event, self.running_twin(id)) {
            (TwinEvent::Start, _) if has_no_twin => self.copy_original(id),
            (TwinEvent::Timer(index, number), Some(twin)) if twin.timers.get(&index) == Some(&number) => {
                twin.timers.remove(&index);
                self.recorder.record(|trace| trace.add_timer(self.now, id, index as u8));
                self.events += 1;
                self.run_twin_handler(id, Chain::EMPTY, |actor, ctx| actor.timer(ctx, A::Timer::from_index(index)));
            }
            (TwinEvent::Synced { twin: number, upto, chain }, Some(twin)) if twin.number == number => {
                twin.durable_count = (upto - twin.wiped_count) as usize;
                let upto = upto - twin.withheld_count;
                self.run_twin_handler(id, chain, |actor, ctx| actor.synced(ctx, upto));
            }
            (TwinEvent::Loopback { twin: number, message, chain }, Some(twin)) if twin.number == number => {
                self.events += 1;
                self.run_twin_handler(id, chain, |actor, ctx| actor.message(ctx, id, message));
            }
            _ => {}
        }
    }

    pub(super) fn arm_twin_timer(&mut self, id: NodeId, index: usize, deadline: Time) {
        let number = self.byzantine.twins.take_number();
        let Some(twin) = self.running_twin(id) else { return };
        twin.timers.insert(index, number);
        let delay = deadline.0.min(u64::MAX - 1).saturating_sub(self.now.0);
        self.delay_send(id, Chain::EMPTY, delay, DelayedSend::Twin(TwinEvent::Timer(index, number)));
    }

    /// Forces the twin's log to disk. The write takes as long as one of the original, but no fault of the disk affects it.
    pub(super) fn sync_twin(&mut self, id: NodeId, chain: Chain) {
        let draw = self.byzantine.draw(id);
        let drawn = self.disks.sync_latency(id).map(|latency| latency.sample(draw));
        let duration = drawn.map_or(0, |drawn| self.resolve_draw(NodeDraw::Write, id, drawn, 0..=Nanos::MAX));
        let now = self.now;
        let Some(twin) = self.running_twin(id) else { return };
        twin.disk_free_at = twin.disk_free_at.max(now) + duration;
        let event = TwinEvent::Synced { twin: twin.number, upto: twin.wiped_count + twin.records.len() as u64, chain };
        let delay = twin.disk_free_at.since(now);
        self.delay_send(id, chain, delay, DelayedSend::Twin(event));
    }

    pub(super) fn send_as_twin(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        assert!(to.0 < self.run.nodes, "{from} sent a message to {to}, but there are only {} replicas", self.run.nodes);
        let Some(twin) = self.running_twin(from).map(|twin| twin.number) else { return };
        if to == from {
            self.delay_send(from, chain, 0, DelayedSend::Twin(TwinEvent::Loopback { twin, message, chain }));
        } else if self.admit_twin_message(from, Side::Twin, to, &message) {
            self.send_after_signing(from, to, chain, message);
        }
    }

    /// Whether a copy of the twinned node `from` may send this message.
    #[cold]
    pub(super) fn admit_twin_message(&mut self, from: NodeId, side: Side, to: NodeId, message: &A::Message) -> bool {
        if self.byzantine.twins.contains(to) {
            self.byzantine.twins.in_flight.entry((from, to, message.wire_digest())).or_default()[side as usize] += 1;
            return true;
        }
        self.admit_to_side(from, side, to)
    }

    /// Whether a copy of the twinned node `from` may reply to this operation.
    #[cold]
    pub(super) fn admit_twin_reply(&mut self, from: NodeId, side: Side, operation: OpId) -> bool {
        self.admit_to_side(from, side, self.client_node_of(operation))
    }

    /// Whether `peer` is on this side. The fault's record counts withheld messages as lost, and those of the twin as changed.
    fn admit_to_side(&mut self, id: NodeId, side: Side, peer: NodeId) -> bool {
        let twins = &self.byzantine.twins;
        let is_admitted = twins.sides(id, peer, self.now)[side as usize];
        let record = &mut self.fault_records[twins.nodes[&id].fault_index];
        record.messages_lost += u64::from(!is_admitted);
        record.messages_changed += u64::from(is_admitted && side == Side::Twin);
        is_admitted
    }

    /// Passes a message to the copies of `to` that its sender talks to.
    pub(super) fn deliver_to_twins(&mut self, envelope: Envelope<A::Message>, to: NodeId, chain: Chain) {
        let Envelope { key, origin, message, .. } = envelope;
        let [to_original, to_twin] = if origin == to {
            [true, self.running_twin(to).is_some_and(|twin| key.sequence() < twin.first_sequence)]
        } else if let Some(side) = self.byzantine.twins.take_sender(origin, to, &message) {
            [side == Side::Original, side == Side::Twin]
        } else {
            self.byzantine.twins.sides(to, origin, self.now)
        };
        if to_original {
            self.run_handler(to, chain, |actor, ctx| actor.message(ctx, origin, message.clone()));
        }
        if to_twin {
            self.recorder.record(|trace| trace.add_twin_receipt(self.now, to, to_original));
            self.run_twin_handler(to, chain, |actor, ctx| actor.message(ctx, origin, message));
        }
    }

    /// Passes a request to the copies of `id` that its client talks to.
    #[cold]
    pub(super) fn pass_request_to_twins(&mut self, id: NodeId, chain: Chain, operation: OpId, request: A::Request) {
        let client = self.client_node_of(operation);
        let [to_original, to_twin] = self.byzantine.twins.sides(id, client, self.now);
        if to_original {
            self.run_request_handler(id, chain, operation, request.clone());
        }
        if to_twin {
            self.recorder.record(|trace| trace.add_twin_receipt(self.now, id, to_original));
            self.run_twin_handler(id, chain, |actor, ctx| {
                ctx.signatures.start_request(client, operation, &request);
                actor.request(ctx, operation, request);
                ctx.signatures.end_request();
            });
        }
    }
}
