//! One node's state for one update, and the messages that each coordination pattern sends to spread the update. In a tree, a
//! *branch* is the set of nodes that a node reaches through one neighbour.

use super::message::{CounterUpdate, Message};
use super::monitor::Fact;
use super::node::Ctx;
use super::node_bit_set::NodeBitSet;
use super::options::{Mistake, Options, Pattern};
use super::tree::Tree;
use crate::sums::Response;
use quorate_engine::NodeId;
use quorate_epidemic::gossip::actor::draw_distinct;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct UpdateState {
    pub(super) update: CounterUpdate,
    /// Whether the update is on this node's disk.
    pub(super) is_durable: bool,
    /// Whether the update came from a client, which makes this node responsible for spreading the update, even after a restart.
    pub(super) is_from_client: bool,
    pub(super) has_waiting_client: bool,
    /// Whether this node knows that all nodes have the update.
    pub(super) is_held_by_all: bool,
    /// The nodes that are known to have the update.
    pub(super) holders: NodeBitSet,
    /// Tree neighbours that are waiting for this node's acknowledgement.
    pub(super) neighbours_owed_ack: NodeBitSet,
    /// The nodes to which this node has sent the update.
    pub(super) sent_to: NodeBitSet,
    /// If true, the next timer tick skips retransmission, because acknowledgements may still be in flight.
    pub(super) was_sent_recently: bool,
    /// Whether the update was read from the log after a restart. If so, sending it counts as a retransmission.
    pub(super) is_recovered: bool,
    /// Number of timer ticks since the client's request.
    pub(super) ticks_since_request: u32,
}

impl UpdateState {
    pub(super) fn new(update: CounterUpdate) -> UpdateState {
        UpdateState {
            update,
            is_durable: false,
            is_from_client: false,
            has_waiting_client: false,
            is_held_by_all: false,
            holders: NodeBitSet::default(),
            neighbours_owed_ack: NodeBitSet::default(),
            sent_to: NodeBitSet::default(),
            was_sent_recently: false,
            is_recovered: false,
            ticks_since_request: 0,
        }
    }

    /// Whether the update may be sent and acknowledged. Unless the deliberate bug is enabled, it must be durable first.
    pub(super) fn is_sendable(&self, options: &Options) -> bool {
        self.is_durable || options.mistake == Some(Mistake::SendsBeforeSync)
    }

    /// Whether this node still needs its timer for the update.
    pub(super) fn has_pending_work(&self, options: &Options) -> bool {
        match options.pattern {
            Pattern::None => false,
            Pattern::Master | Pattern::Tree => self.must_confirm() || !self.neighbours_owed_ack.is_empty(),
            Pattern::Mesh | Pattern::Gossip => !self.is_held_by_all,
        }
    }

    /// Whether this node is responsible for confirming that all nodes have the update.
    fn must_confirm(&self) -> bool {
        self.has_waiting_client || self.is_from_client && !self.is_held_by_all
    }

    pub(super) fn add_holders(&mut self, ctx: &mut Ctx<'_>, holders: &NodeBitSet) {
        if self.holders.insert_all(holders) {
            ctx.fact(Fact::LearnedHolders(self.update.operation, holders.clone()));
        } else if ctx.options().mistake == Some(Mistake::CountsDuplicateAcks)
            // The deliberate bug: credit a duplicate acknowledgement to a node that has not acknowledged.
            && let Some(other) = (0..ctx.nodes()).map(NodeId).find(|other| !self.holders.contains(*other))
        {
            self.holders.insert(other);
            ctx.fact(Fact::LearnedHolders(self.update.operation, self.holders.clone()));
        }
    }

    /// Forwards the update as the pattern prescribes, but never twice to one node. In a tree, also sends due acknowledgements.
    pub(super) fn propagate(&mut self, ctx: &mut Ctx<'_>) {
        let options = ctx.options();
        if let Some(tree) = options.tree(ctx.nodes()) {
            self.send_to_neighbours(ctx, tree);
            self.send_due_acks(ctx, tree);
            return;
        }
        match options.pattern {
            Pattern::Mesh if self.sent_to.is_empty() => {
                self.sent_to = NodeBitSet::range(0, ctx.nodes());
                self.was_sent_recently = true;
                ctx.broadcast(Message::Update { update: self.update, is_retry: self.is_recovered });
            }
            Pattern::Gossip if self.sent_to.is_empty() => self.gossip(ctx),
            _ => {}
        }
    }

    /// Sends the update into each branch that is not known to have it. Skips a branch unless this node must confirm the update,
    /// or owes an acknowledgement to a neighbour outside that branch.
    fn send_to_neighbours(&mut self, ctx: &mut Ctx<'_>, tree: Tree) {
        let (me, options) = (ctx.node(), ctx.options());
        for neighbour in tree.neighbours(me) {
            let is_needed = self.must_confirm() || self.neighbours_owed_ack.iter().any(|waiting| waiting != neighbour);
            if !is_needed || self.holders.is_superset(&tree.reachable_via(me, neighbour)) {
                continue;
            }
            if self.sent_to.insert(neighbour) {
                self.was_sent_recently = true;
                ctx.send(neighbour, Message::Update { update: self.update, is_retry: self.is_recovered });
            }
            // In sequential mode, stop and wait for this neighbour, unless it is waiting for this node: that would deadlock.
            if options.is_sequential && !self.neighbours_owed_ack.contains(neighbour) {
                break;
            }
        }
    }

    /// Acknowledges the update to each waiting neighbour once all nodes that the neighbour reaches through this node have it.
    fn send_due_acks(&mut self, ctx: &mut Ctx<'_>, tree: Tree) {
        let (me, options) = (ctx.node(), ctx.options());
        for neighbour in self.neighbours_owed_ack.clone().iter() {
            let nodes_on_own_side = tree.reachable_via(neighbour, me);
            let mut holders = self.holders.clone();
            if options.mistake == Some(Mistake::AcksBeforeSubtree) {
                holders.insert_all(&nodes_on_own_side);
            }
            if holders.is_superset(&nodes_on_own_side) {
                self.neighbours_owed_ack.remove(neighbour);
                ctx.send(neighbour, Message::Ack { operation: self.update.operation, holders, is_retry: false });
            }
        }
    }

    /// Sends the update to `fanout` distinct random peers.
    fn gossip(&mut self, ctx: &mut Ctx<'_>) {
        let others = ctx.others();
        let peer_count = ctx.options().fanout.min(others.len()) as usize;
        draw_distinct(ctx, others.len(), peer_count, |ctx, index| {
            self.sent_to.insert(others.get(index));
            ctx.send(others.get(index), Message::Rumor(self.update, self.holders.clone()));
        });
    }

    /// Retransmits unacknowledged messages or starts the next gossip round. Answers the client once `reply_timeout` has expired.
    pub(super) fn handle_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.ticks_since_request += 1;
        let skips_retransmission = std::mem::take(&mut self.was_sent_recently);
        let (me, options) = (ctx.node(), ctx.options());
        if options.pattern == Pattern::Gossip {
            self.gossip(ctx);
        } else if options.is_retransmission_enabled && !skips_retransmission {
            let tree = options.tree(ctx.nodes());
            let lacks_ack = |node: &NodeId| match tree {
                Some(tree) => !self.holders.is_superset(&tree.reachable_via(me, *node)),
                None => !self.holders.contains(*node),
            };
            let unacked_peers = self.sent_to.iter().filter(lacks_ack);
            unacked_peers.for_each(|node| ctx.send(node, Message::Update { update: self.update, is_retry: true }));
        }
        let ticks_max = options.reply_timeout.div_ceil(options.timer_interval());
        if self.has_waiting_client && u64::from(self.ticks_since_request) > ticks_max {
            let counts_silent_nodes = options.mistake == Some(Mistake::CountsSilentNodes);
            let holders = if counts_silent_nodes { NodeBitSet::range(0, ctx.nodes()) } else { self.holders.clone() };
            self.reply_to_client(ctx, holders);
        }
    }

    /// Tells the client how many nodes have the update.
    pub(super) fn reply_to_client(&mut self, ctx: &mut Ctx<'_>, holders: NodeBitSet) {
        self.has_waiting_client = false;
        let operation = self.update.operation;
        ctx.reply(operation, Response::Added(holders.count()));
        ctx.fact(Fact::Answered(operation, holders));
    }
}
