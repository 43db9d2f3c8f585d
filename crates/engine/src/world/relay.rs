//! Relays messages between replicas that are not neighbours. Each hop counts as a message. A multicast or broadcast follows the
//! sender's shortest-path tree and crosses each link once. `chain` has the messages that led to a hop.
//!
//! The network relays messages without involving the actor, and without processing delay. Until routing
//! [notices](super::rerouting) a crash, a message is lost at a relay that is down. A unicast is routed again at each hop. A multicast keeps the tree from the time of sending:
//! if a link of that tree has disappeared, the message counts as lost for every recipient below the link.
//!
//! A fault between the sender and a recipient acts on the last hop ([`Route`]). If other recipients of a multicast lie beyond that
//! hop, they get a message of their own, which the fault spares.

use super::hosts::Envelope;
use super::stream::WorldEvent;
use super::triggers::NodeAction;
use super::{Deferred, NodeStatus, World};
use crate::base::chain::Chain;
use crate::base::collections::ChunkMap;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints, LinkClass};
use crate::base::message::Message;
use crate::base::queue::Key;
use crate::base::route::Route;
use crate::config::named_steps::{any_step_names_ends, meet_steps};
use crate::config::topology::BroadcastTree;
use crate::devices::network::NextHop;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::record::trace::MessageHeader;
use crate::world::schedule::{DueEvent, Event, Schedule};
use std::sync::Arc;

/// A relayed message in flight on one hop of its path.
#[derive(Clone, Debug)]
pub(crate) struct RelayedMessage<M> {
    message: M,
    route: Route,
    to: Recipients,
    /// Whether the replica at which the hop ends gets the message, rather than only forwarding it.
    delivers: bool,
    /// The replica at which the hop starts.
    from: NodeId,
    class: LinkClass,
    key: Key,
}

impl<M: Message> RelayedMessage<M> {
    /// The event that this hop is lost at `relay`, where it ends.
    fn loss<A: Actor>(&self, relay: NodeId, cause: DropCause) -> WorldEvent<'static, A> {
        let header = MessageHeader::new(self.key.into(), (self.from, relay), self.message.kind());
        WorldEvent::Dropped { header, class: Some(self.class), cause, arrival: Some(self.key) }
    }
}

#[derive(Clone, Debug)]
enum Recipients {
    One(NodeId),
    /// The recipients in ascending order, and the original sender's tree.
    Subset(Vec<NodeId>, Arc<BroadcastTree>),
    All(Arc<BroadcastTree>),
}

impl Recipients {
    fn contains(&self, node: NodeId) -> bool {
        match self {
            Recipients::One(recipient) => *recipient == node,
            Recipients::Subset(recipients, _) => recipients.binary_search(&node).is_ok(),
            Recipients::All(_) => true,
        }
    }

    /// Whether a hop to the recipient `relay` also serves others.
    fn has_any_beyond(&self, relay: NodeId) -> bool {
        match self {
            Recipients::One(_) => false,
            Recipients::Subset(recipients, _) => recipients.len() > 1,
            Recipients::All(tree) => !tree.children(relay).is_empty(),
        }
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Whether relayed messages are simulated hop by hop. Exploration skips the hops, because it tries every order anyway.
    pub(super) fn relays_hop_by_hop(&self) -> bool {
        self.links.forwards_messages() && self.exploration_script.is_none()
    }

    /// Sends a message to a replica that is not a neighbour.
    pub(super) fn send_relayed(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        self.forward(from, Route::new(from), Recipients::One(to), chain, message);
    }

    pub(super) fn broadcast(&mut self, from: NodeId, chain: Chain, message: &A::Message) {
        let everyone = (0..self.run.nodes).map(NodeId);
        let Some(tree) = self.multicast_tree(from) else { return self.send_to_each(everyone, from, chain, message) };
        let chain = self.classify_message(message.kind(), (from, from), chain);
        for to in everyone.filter(|to| *to != from && tree.parent(*to).is_none()) {
            self.send_outside_tree(from, to, chain, message);
        }
        let recipient_count = self.run.nodes - 1;
        self.forward(from, Route::new(from), Recipients::All(tree), chain, message.clone());
        self.notify_sends(from, message.kind(), recipient_count as usize);
    }

    /// Sends a message to these replicas, except the sender. Leaves the list empty.
    pub(super) fn multicast(&mut self, from: NodeId, to: &mut Vec<NodeId>, chain: Chain, message: &A::Message) {
        to.sort_unstable();
        to.dedup();
        to.retain(|to| *to != from);
        let Some(tree) = self.multicast_tree(from) else { return self.send_to_each(to.drain(..), from, chain, message) };
        let chain = self.classify_message(message.kind(), (from, from), chain);
        let recipient_count = to.len();
        let (reachable, unreachable_recipients): (Vec<NodeId>, Vec<NodeId>) =
            to.drain(..).partition(|to| tree.parent(*to).is_some());
        for to in unreachable_recipients {
            self.send_outside_tree(from, to, chain, message);
        }
        self.forward(from, Route::new(from), Recipients::Subset(reachable, tree), chain, message.clone());
        self.notify_sends(from, message.kind(), recipient_count);
    }

    /// Serves a recipient that a multicast's tree lacks. A tree of detours lacks those to which only the usual route leads.
    fn send_outside_tree(&mut self, from: NodeId, to: NodeId, chain: Chain, message: &A::Message) {
        if self.links.has_detours() {
            return self.send_relayed(from, to, chain, message.clone());
        }
        self.record_missing_route(from, to, chain, message);
    }

    /// Notifies the fault triggers of one send per recipient. Stops if a triggered fault crashes the sender.
    fn notify_sends(&mut self, from: NodeId, kind: usize, recipient_count: usize) {
        if !self.triggers.has_send_triggers() {
            return;
        }
        for _ in 0..recipient_count {
            self.notify_triggers(from, NodeAction::Sent(kind));
            if self.nodes[from.index()].status == NodeStatus::Down {
                return;
            }
        }
    }

    /// The tree for relaying a multicast from `origin`. `None` if each recipient needs a separate message: if nothing is relayed,
    /// if the sender is byzantine and may equivocate, or if its messages must wait for signatures or for its host.
    fn multicast_tree(&mut self, origin: NodeId) -> Option<Arc<BroadcastTree>> {
        let leaves_at_once = || self.signature_backlog(origin).is_none() && !self.has_send_time(origin);
        if self.relays_hop_by_hop() && self.byzantine.is_honest(origin) && leaves_at_once() {
            self.links.broadcast_tree(origin)
        } else {
            None
        }
    }

    fn send_to_each(&mut self, to: impl Iterator<Item = NodeId>, from: NodeId, chain: Chain, message: &A::Message) {
        for to in to.filter(|to| *to != from) {
            self.send(from, to, chain, message.clone());
            if self.nodes[from.index()].status == NodeStatus::Down {
                return; // a trigger crashed the sender
            }
        }
    }

    /// Sends a message over the next links of its path.
    fn forward(&mut self, relay: NodeId, route: Route, to: Recipients, chain: Chain, message: A::Message) {
        let origin = route.origin;
        match to {
            Recipients::One(to) if to == relay => {}
            Recipients::One(to) => match self.links.next_hop(relay, to) {
                NextHop::Direct => self.cross_link((relay, to), route, Recipients::One(to), chain, message),
                NextHop::Via(next) => self.cross_link((relay, next), route, Recipients::One(to), chain, message),
                NextHop::Unreachable => self.record_relay_loss(relay, origin, &[to], chain, &message),
            },
            Recipients::Subset(recipients, tree) => {
                for (next, subtree_recipients) in split_by_child(&tree, relay, recipients) {
                    if self.links.are_neighbours(relay, next) {
                        let subtree_recipients = Recipients::Subset(subtree_recipients, tree.clone());
                        self.cross_link((relay, next), route.clone(), subtree_recipients, chain, message.clone());
                    } else {
                        self.record_relay_loss(relay, origin, &subtree_recipients, chain, &message);
                    }
                }
            }
            Recipients::All(tree) => {
                for &next in tree.children(relay) {
                    if self.links.are_neighbours(relay, next) {
                        self.cross_link((relay, next), route.clone(), Recipients::All(tree.clone()), chain, message.clone());
                    } else {
                        self.record_relay_loss(relay, origin, &tree.with_descendants(next), chain, &message);
                    }
                }
            }
        }
    }

    /// Records the message as lost for recipients that have become unreachable.
    fn record_relay_loss(&mut self, relay: NodeId, origin: NodeId, to: &[NodeId], chain: Chain, message: &A::Message) {
        for recipient in to {
            if relay != origin {
                self.emit(WorldEvent::Relaying);
            }
            self.record_missing_route(relay, *recipient, chain, message);
        }
    }

    /// Sends a message over one link of its path.
    fn cross_link(&mut self, link: Endpoints, mut route: Route, to: Recipients, chain: Chain, message: A::Message) {
        let (next, steps) = (link.1, &self.run.settings.steps);
        let kind = A::message_kinds(&self.options)[message.kind()].name;
        self.links.meet_degradations(&mut route, link);
        meet_steps(steps, kind, &mut route, link);
        let delivers = to.contains(next) && next != route.origin;
        if delivers && to.has_any_beyond(next) && self.has_fault_between_ends(&route, link, kind) {
            self.send_hop(link, route.clone(), Recipients::One(next), true, chain, message.clone());
            return self.send_hop(link, route, to, false, chain, message);
        }
        self.send_hop(link, route, to, delivers, chain, message);
    }

    /// Whether a fault acts on the last hop only because it names the sender and the recipient.
    fn has_fault_between_ends(&self, route: &Route, last_link: Endpoints, kind: &str) -> bool {
        let (relay, recipient) = last_link;
        if self.partitions.blocks(relay, recipient) {
            return false;
        }
        self.is_cut_from_origin(route, recipient)
            || self.links.degrades_by_ends(route, last_link)
            || any_step_names_ends(&self.run.settings.steps, self.now, kind, route, last_link)
    }

    fn send_hop(
        &mut self,
        (relay, next): Endpoints,
        route: Route,
        to: Recipients,
        delivers: bool,
        chain: Chain,
        message: A::Message,
    ) {
        if relay != route.origin {
            self.emit(WorldEvent::Relaying);
        }
        self.retries.pool_allowances();
        // Lost messages get numbers too, because a replay does not know which were lost and must assign the same numbers.
        let number = self.next_hop_number;
        self.next_hop_number += 2;
        let chain = self.classify_work(chain, Some(message.kind()));
        let last_hop = delivers.then_some(&route);
        if self.sends_over_tcp(relay, next, last_hop) {
            let Some(outgoing) = self.start_streaming(relay, next, last_hop, chain, &message) else { return };
            let (class, key) = (self.links.class(relay, next), outgoing.key);
            self.hops_in_flight.insert(number, RelayedMessage { message, route, to, delivers, from: relay, class, key });
            return self.stream(outgoing, chain, DueEvent::Event(Event::HopArrival(number)));
        }
        let Some((arrival, message)) = self.send_over_link(relay, next, last_hop, chain, message) else { return };
        let hop = RelayedMessage { message, route, to, delivers, from: relay, class: arrival.class, key: arrival.key };
        if let Some(key) = arrival.copy_key {
            self.hops_in_flight.insert(number | 1, RelayedMessage { key, ..hop.clone() });
            self.schedule.push_event(key, next, chain, Event::HopArrival(number | 1));
        }
        self.hops_in_flight.insert(number, hop);
        self.schedule.push_event(arrival.key, next, chain, Event::HopArrival(number));
    }

    /// Gives a hop the key under which its connection delivers it.
    pub(super) fn time_hop(&mut self, number: u64, key: Key) {
        self.hops_in_flight.get_mut(&number).expect("a hop arrives only once").key = key;
    }

    /// Whether a partition between the ends of a route keeps its message from `recipient`. One between neighbours only cuts their
    /// link, if routes can avoid that.
    #[inline]
    pub(super) fn is_cut_from_origin(&self, route: &Route, recipient: NodeId) -> bool {
        let can_avoid_link = || self.run.network.reroute_after.is_some() && self.links.are_neighbours(route.origin, recipient);
        self.partitions.blocks(route.origin, recipient) && !can_avoid_link()
    }

    pub(crate) fn relayed_message(&self, number: u64) -> Option<&A::Message> {
        self.hops_in_flight.get(&number).map(|hop| &hop.message)
    }

    /// Handles the arrival of the hop with this number at `relay`.
    #[inline(never)]
    pub(super) fn receive_hop(&mut self, relay: NodeId, chain: Chain, number: u64) {
        // A replay does not know which messages were duplicated, so it keeps each one for a possible duplicate (odd number).
        let hops = &mut self.hops_in_flight;
        let hop = if S::TIMED { hops.remove(&number) } else { hops.get(&(number & !1)).cloned() };
        let mut hop = hop.expect("a hop arrives only once");
        let origin = hop.route.origin;
        let is_cut_from_origin = hop.delivers && self.is_cut_from_origin(&hop.route, relay);
        if self.nodes[relay.index()].status == NodeStatus::Down {
            self.drop_hop(relay, &hop);
            if hop.delivers && !is_cut_from_origin && !self.partitions.blocks(hop.from, relay) {
                self.refuse_connection(relay, origin, chain.depth(), &hop.message);
            }
            return;
        }
        if self.partitions.blocks(hop.from, relay) {
            self.emit(hop.loss(relay, DropCause::Partition));
            return self.blame_partition(hop.from, relay);
        }
        // The partition has begun during the last hop.
        if is_cut_from_origin {
            self.blame_partition(origin, relay);
            if !hop.to.has_any_beyond(relay) {
                return self.emit(hop.loss(relay, DropCause::Partition));
            }
            hop.delivers = false;
        }
        if self.nodes[relay.index()].status == NodeStatus::Paused {
            return self.deferred.entry(relay).or_default().push(Deferred::Hop(hop, chain));
        }
        self.handle_hop(relay, chain, hop);
    }

    /// Forwards a message, and also delivers it if this replica is a recipient.
    pub(super) fn handle_hop(&mut self, relay: NodeId, chain: Chain, hop: RelayedMessage<A::Message>) {
        let RelayedMessage { message, route, to, delivers, from, class, key } = hop;
        let origin = route.origin;
        let chain = self.recorder.link_message(chain, key.into());
        self.retries.start_relaying(key);
        if !delivers {
            self.retries.forget(key);
            self.emit(WorldEvent::Delivered {
                key,
                from,
                to: relay,
                class,
                depth: chain.depth(),
                message: &message,
                only_relays: true,
            });
            return self.forward(relay, route, to, chain.extended(), message);
        }
        self.recorder.waits(|waits| waits.relay(self.now, relay, key.into()));
        self.forward(relay, route, to, chain.extended(), message.clone());
        self.deliver_or_enqueue(Envelope { key, class, origin, message }, relay, chain);
    }

    pub(super) fn drop_hop(&mut self, relay: NodeId, hop: &RelayedMessage<A::Message>) {
        self.emit(hop.loss(relay, DropCause::Down));
        let is_up = |node: &NodeId| self.nodes[node.index()].status != NodeStatus::Down;
        let misses_running_node = match &hop.to {
            Recipients::One(to) => is_up(to),
            Recipients::Subset(recipients, _) => recipients.iter().any(is_up),
            Recipients::All(tree) => tree.children(relay).iter().any(is_up),
        };
        // Routes that heal make the loss a passing one.
        if S::TIMED && misses_running_node && !is_up(&relay) && self.run.network.reroute_after.is_none() {
            self.fault_log.add_relay_loss(self.now, relay, self.nodes[relay.index()].incarnation);
        }
    }
}

/// Groups the recipients by the child of `relay` whose subtree contains them. Preserves their ascending order.
fn split_by_child(tree: &BroadcastTree, relay: NodeId, to: Vec<NodeId>) -> ChunkMap<NodeId, Vec<NodeId>> {
    let mut branches: ChunkMap<NodeId, Vec<NodeId>> = ChunkMap::new();
    for recipient in to {
        // Walk up from the recipient to the child of `relay`. Recipients that are not below `relay` are skipped.
        let ancestors = std::iter::successors(Some(recipient), |node| tree.parent(*node));
        if let Some(next) = ancestors.take_while(|node| *node != relay).last().filter(|next| tree.parent(*next) == Some(relay)) {
            branches.entry(next).or_default().push(recipient);
        }
    }
    branches
}
