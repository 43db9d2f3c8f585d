//! Byzantine nodes. The protocol code on such a node is unchanged; a filter between the protocol and the network alters what the
//! node sends. A node that was byzantine at any time is excluded from convergence until the end of the run.

use super::hosts::Envelope;
use super::operations::ClientReply;
use super::twins::{TwinEvent, Twins};
use super::{NodeStatus, World};
use crate::base::chain::Chain;
use crate::base::collections::ChunkMap;
use crate::base::falsify::falsify;
use crate::base::id::NodeId;
use crate::base::latency::Sampler;
use crate::base::message::Message;
use crate::base::queue::Key;
use crate::base::random::{Draw, StreamKey, lane, mix};
use crate::base::signature::{Addition, Forger, SeenMessages};
use crate::base::time::Nanos;
use crate::base::wire::Wire;
use crate::base::wire::fields::Value;
use crate::config::fault::Behaviour;
use crate::measure::ledger::Observer;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::protocol::monitor::Monitor;
use crate::protocol::reply::ReplyBody;
use crate::protocol::wait_causes::Delay;
use crate::world::schedule::{Event, Schedule};
use std::cell::RefCell;
use std::collections::VecDeque;

/// The byzantine nodes, and all delayed sends. A send is delayed by a byzantine sender, or while any sender signs or verifies.
#[derive(Clone)]
pub(crate) struct ByzantineNodes<A: Actor> {
    /// The key of the random streams.
    key: StreamKey,
    active: ChunkMap<NodeId, ActiveBehaviour<A::Message>>,
    /// Delayed sends by number, each with its sender's incarnation (crash count), so that a crash can cancel the send.
    delayed: ChunkMap<u64, (u16, DelayedSend<A>)>,
    next_send_number: u64,
    /// The number of random values that each node has drawn.
    draw_counts: ChunkMap<NodeId, u32>,
    /// The number of messages that falsifying nodes have sent, by sender, recipient and kind. Each count has its own draws, so
    /// that a lie survives when shrinking removes unrelated messages.
    sent_counts: ChunkMap<(NodeId, NodeId, usize), u64>,
    ever_byzantine: Vec<NodeId>,
    seen_messages: SeenMessages<A::Message>,
    pub(super) twins: Twins<A>,
}

#[derive(Clone)]
pub(super) enum DelayedSend<A: Actor> {
    /// A message to another replica: recipient, chain and content.
    Message(NodeId, Chain, A::Message),
    /// A response to a client, with its chain.
    Reply(ClientReply<A>, Chain),
    /// A message that waits while its sender signs or verifies. The byzantine filter is applied when the wait ends.
    UnfilteredMessage(NodeId, Chain, A::Message),
    /// Like `UnfilteredMessage`, for a response to a client.
    UnfilteredReply(ClientReply<A>, Chain),
    /// A signed message in its host's outbox. The byzantine filter is applied when it leaves.
    OutgoingMessage(NodeId, Chain, A::Message),
    OutgoingReply(ClientReply<A>, Chain),
    /// An event of the node's twin. Like a send, it waits while the node is paused, and a crash cancels it.
    Twin(TwinEvent<A::Message>),
}

#[derive(Clone, Debug)]
struct ActiveBehaviour<M> {
    behaviour: Behaviour,
    delay: Option<Sampler>,
    /// The index in `fault_records` of the fault that made the node byzantine.
    fault_index: usize,
    /// Determines which nodes receive false messages, and their content.
    seed: u64,
    /// The most recently sent messages. Kept only for [`Behaviour::Replaying`].
    recent_messages: VecDeque<M>,
}

const RECENT_MESSAGES_MAX: usize = 32;

/// Takes the place of a node's id in the draws that all byzantine nodes share.
const SHARED_STREAM: u32 = u32::MAX;

impl<A: Actor> ByzantineNodes<A> {
    pub(super) fn new(key: StreamKey) -> ByzantineNodes<A> {
        ByzantineNodes {
            key,
            active: ChunkMap::new(),
            delayed: ChunkMap::new(),
            next_send_number: 0,
            draw_counts: ChunkMap::new(),
            sent_counts: ChunkMap::new(),
            ever_byzantine: Vec::new(),
            seen_messages: SeenMessages::new(),
            twins: Twins::new(key.draw(SHARED_STREAM, 0)),
        }
    }

    pub(super) fn reseed(&mut self, key: StreamKey) {
        (self.key, self.twins.seed) = (key, key.draw(SHARED_STREAM, 0));
    }

    /// Whether no node is currently byzantine.
    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    pub(super) fn is_honest(&self, node: NodeId) -> bool {
        !self.active.contains_key(&node)
    }

    pub(super) fn draw(&mut self, node: NodeId) -> u64 {
        let count = self.draw_counts.entry(node).or_insert(0);
        *count = count.wrapping_add(1);
        self.key.draw(node.0, *count)
    }

    /// All nodes that were byzantine at any time, in ascending order.
    pub(crate) fn ever_byzantine(&self) -> &[NodeId] {
        &self.ever_byzantine
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Makes a node byzantine. Returns whether this changes its behaviour.
    pub(crate) fn set_byzantine(&mut self, id: NodeId, behaviour: &Behaviour, fault_index: usize) -> bool {
        let delay = if let Behaviour::Delaying(delay) = behaviour { Some(delay.sampler()) } else { None };
        let seed = self.byzantine.draw(id);
        let active_behaviour =
            ActiveBehaviour { behaviour: behaviour.clone(), delay, fault_index, seed, recent_messages: VecDeque::new() };
        let previous_behaviour = self.byzantine.active.insert(id, active_behaviour);
        if let Err(position) = self.byzantine.ever_byzantine.binary_search(&id) {
            self.byzantine.ever_byzantine.insert(position, id);
            self.convergence.exclude(self.now, id);
            self.signatures.compromise_key(id);
            self.monitor.byzantine(id);
        }
        let twins_period = if let Behaviour::Twins(period) = behaviour { Some(*period) } else { None };
        assert_ne!(twins_period, Some(0), "the period of twins must not be 0");
        self.set_twins(id, twins_period, fault_index);
        // From now on `deliver_to_byzantine` must see each delivery, even of messages that are in flight.
        self.partitions.exhaust_epochs();
        self.update_message_inspection();
        previous_behaviour.is_none_or(|previous| previous.behaviour != *behaviour)
    }

    /// Ends a node's byzantine behaviour. Returns whether it was byzantine.
    pub(super) fn set_honest(&mut self, id: NodeId) -> bool {
        let was_byzantine = self.byzantine.active.remove(&id).is_some();
        self.byzantine.twins.remove(id);
        self.update_message_inspection();
        was_byzantine
    }

    /// Shows a message to the adversary, and runs the handler of its byzantine receiver.
    #[cold]
    #[inline(never)]
    pub(super) fn deliver_to_byzantine(&mut self, envelope: Envelope<A::Message>, to: NodeId, chain: Chain) {
        self.byzantine.seen_messages.add(&envelope.message);
        if self.byzantine.twins.contains(to) {
            return self.deliver_to_twins(envelope, to, chain);
        }
        self.run_handler(to, chain, |actor, ctx| actor.message(ctx, envelope.origin, envelope.message));
    }

    /// Sends a byzantine node's message through its filter.
    #[cold]
    #[inline(never)]
    pub(super) fn send_byzantine(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        self.byzantine.seen_messages.add(&message);
        let (original, additions) = (message.clone(), RefCell::default());
        if let Some(message) = self.filter_message(from, to, chain, message, &additions) {
            self.route_message(from, to, chain, message);
            self.recorder.record(|trace| trace.next_lie = None);
        }
        for (to, addition) in additions.into_inner() {
            // A send may have triggered a fault that crashed the node or ended its behaviour.
            let is_up = self.nodes[from.index()].status != NodeStatus::Down;
            let Some(active_behaviour) = self.byzantine.active.get(&from).filter(|_| is_up) else { return };
            let Some(message) = addition.into_type_of(&original) else { continue };
            self.fault_records[active_behaviour.fault_index].messages_changed += 1;
            if to == from { self.send_loopback(from, chain, message) } else { self.route_message(from, to, chain, message) }
        }
    }

    /// Applies the behaviour of `from` to an outgoing message, and returns the message that the caller must route, if any. A
    /// replaying node routes the original here, and returns the replayed message. `additions` collects [`Forger::also_send`].
    fn filter_message(
        &mut self,
        from: NodeId,
        to: NodeId,
        chain: Chain,
        message: A::Message,
        additions: &RefCell<Vec<(NodeId, Addition)>>,
    ) -> Option<A::Message> {
        let draw = self.byzantine.draw(from);
        let active_behaviour = self.byzantine.active.get_mut(&from).expect("only messages of byzantine nodes are filtered");
        let record = &mut self.fault_records[active_behaviour.fault_index];
        let forger = Forger {
            sender: from,
            recipient: to,
            nodes: self.run.nodes,
            signatures: &self.signatures,
            seen_messages: &self.byzantine.seen_messages,
            shared_seed: self.byzantine.key.draw(SHARED_STREAM, 1),
            additions,
        };
        match active_behaviour.behaviour {
            Behaviour::Falsifying(probability) => {
                let count = self.byzantine.sent_counts.entry((from, to, message.kind())).or_insert(0);
                *count += 1;
                let draw = forger.shared_choice(&((from, to), message.kind() as u32, *count));
                if !probability.happens(draw) {
                    return Some(message);
                }
                // Half of the broadcasts have one lie for all recipients, so that honest nodes can agree on it.
                let common_choice = forger.shared_choice(&(message.wire_digest(), *count));
                let choice = if common_choice & 1 == 0 { common_choice } else { lane(draw, 0) };
                let is_bold = self.run.settings.has_bold_lies;
                let Some((falsified, lie)) = falsify(&message, &self.byzantine.seen_messages, &forger, is_bold, choice) else {
                    return Some(message);
                };
                record.messages_changed += 1;
                self.recorder.record(|trace| trace.next_lie = Some(lie.describe(Value::of(&message), Value::of(&falsified))));
                Some(falsified)
            }
            Behaviour::Twins(_) => Some(message),
            Behaviour::Silent => {
                record.messages_lost += 1;
                None
            }
            Behaviour::Delaying(_) => {
                record.messages_changed += 1;
                let delay = active_behaviour.delay.as_ref().expect("a delaying node has a sampler").sample(draw);
                self.delay_send(from, chain, delay, DelayedSend::Message(to, chain, message));
                None
            }
            Behaviour::Equivocating => {
                // The seed selects the odd or the even nodes to receive forgeries. They all get the same forged content.
                let receives_forgery = (active_behaviour.seed ^ u64::from(to.0)) & 1 != 0;
                let forge = || message.forge_signed(mix(message.wire_digest(), active_behaviour.seed), &forger);
                let forged = if receives_forgery { forge() } else { None };
                record.messages_changed += u64::from(forged.is_some());
                Some(forged.unwrap_or(message))
            }
            Behaviour::Forging(probability) => {
                let forged = if probability.happens(draw) { message.forge_signed(lane(draw, 0), &forger) } else { None };
                record.messages_changed += u64::from(forged.is_some());
                Some(forged.unwrap_or(message))
            }
            Behaviour::Replaying(probability) => {
                let replayed = if probability.happens(draw) && !active_behaviour.recent_messages.is_empty() {
                    let index = Draw(lane(draw, 0)).below(active_behaviour.recent_messages.len() as u64);
                    record.messages_changed += 1;
                    active_behaviour.recent_messages.get(index as usize).cloned()
                } else {
                    None
                };
                if active_behaviour.recent_messages.len() == RECENT_MESSAGES_MAX {
                    active_behaviour.recent_messages.pop_front();
                }
                active_behaviour.recent_messages.push_back(message.clone());
                self.route_message(from, to, chain, message);
                // Sending the original may have triggered a fault that crashed the node.
                replayed.filter(|_| self.nodes[from.index()].status != NodeStatus::Down)
            }
        }
    }

    /// Schedules `send` to happen after `delay`.
    pub(super) fn delay_send(&mut self, from: NodeId, chain: Chain, delay: Nanos, send: DelayedSend<A>) {
        let node = &mut self.nodes[from.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(from)) };
        // Exploration and replay choose the order of events themselves, so they ignore the delay.
        let key = Key::new((self.now + if S::TIMED { delay } else { 0 }).0, node.rank, sequence);
        let number = self.hold_send(from, send);
        self.schedule.push_event(key, from, chain, Event::DelayedSend(number));
    }

    /// Keeps a send with its cause, and returns its number for [`World::release_delayed`].
    pub(super) fn hold_send(&mut self, from: NodeId, send: DelayedSend<A>) -> u64 {
        use DelayedSend::*;
        let number = self.byzantine.next_send_number;
        self.byzantine.next_send_number += 1;
        if !matches!(send, Message(..) | Reply(..)) {
            self.recorder.record(|trace| trace.suspend_send(self.now, from, number));
        }
        if S::TIMED && matches!(send, Message(..) | UnfilteredMessage(..) | OutgoingMessage(..)) {
            self.retries.suspend(number);
        }
        let reason = match send {
            UnfilteredMessage(..) | UnfilteredReply(..) => Delay::Signatures,
            OutgoingMessage(..) | OutgoingReply(..) => Delay::Sending,
            Message(..) | Reply(..) | Twin(_) => Delay::Byzantine,
        };
        self.recorder.waits(|waits| waits.delay_send(from, number, reason));
        self.byzantine.delayed.insert(number, (self.nodes[from.index()].incarnation, send));
        number
    }

    pub(super) fn discard_held_send(&mut self, number: u64) {
        self.byzantine.delayed.remove(&number);
    }

    /// Applies a byzantine node's behaviour to its response, which may be dropped, delayed or [forged](Actor::forge_response).
    #[cold]
    #[inline(never)]
    pub(super) fn reply_byzantine(&mut self, from: NodeId, chain: Chain, reply: ClientReply<A>) {
        let active_behaviour = &self.byzantine.active[&from];
        let fault_index = active_behaviour.fault_index;
        match active_behaviour.behaviour {
            Behaviour::Silent => self.fault_records[fault_index].messages_lost += 1,
            Behaviour::Delaying(_) => {
                self.fault_records[fault_index].messages_changed += 1;
                let draw = self.byzantine.draw(from);
                let delay = self.byzantine.active[&from].delay.as_ref().expect("a delaying node has a sampler").sample(draw);
                self.delay_send(from, chain, delay, DelayedSend::Reply(reply, chain));
            }
            Behaviour::Replaying(_) | Behaviour::Twins(_) => self.send_reply(reply, chain),
            Behaviour::Equivocating | Behaviour::Forging(_) | Behaviour::Falsifying(_) => {
                // Do not advance the node's draw counter, so that responses do not affect the draws for other messages.
                let draw = mix(active_behaviour.seed, u64::from(reply.operation.0));
                let should_forge = match active_behaviour.behaviour {
                    Behaviour::Forging(probability) | Behaviour::Falsifying(probability) => probability.happens(draw),
                    _ => (active_behaviour.seed ^ u64::from(self.operations.outcomes[reply.operation.index()].client)) & 1 != 0,
                };
                let forged = match &reply.body {
                    ReplyBody::Response(response) if should_forge => {
                        A::forge_response_with(&self.options, response, lane(draw, 0))
                    }
                    _ => None,
                };
                self.fault_records[fault_index].messages_changed += u64::from(forged.is_some());
                self.send_reply(ClientReply { body: forged.map_or(reply.body, ReplyBody::Response), ..reply }, chain);
            }
        }
    }

    /// Sends a delayed message, unless the node has crashed since.
    pub(super) fn release_delayed(&mut self, from: NodeId, number: u64) {
        // Without timing, the same event may be run again in another order, so the send stays in the map.
        let sends = &mut self.byzantine.delayed;
        let delayed = if S::TIMED { sends.remove(&number) } else { sends.get(&number).cloned() };
        let (incarnation, delayed) = delayed.expect("a delayed send is released only once");
        self.recorder.record(|trace| trace.resume_send(self.now, from, number));
        self.recorder.waits(|waits| waits.release_send(self.now, from, number));
        self.retries.resume(number);
        let node = &self.nodes[from.index()];
        match delayed {
            _ if node.status == NodeStatus::Down || node.incarnation != incarnation => {}
            DelayedSend::Message(to, chain, message) => self.route_message(from, to, chain, message),
            DelayedSend::Reply(reply, chain) => self.send_reply(reply, chain),
            DelayedSend::UnfilteredMessage(to, chain, message) => self.send_through_host(from, to, chain, message),
            DelayedSend::UnfilteredReply(reply, chain) => self.reply_through_host(reply, chain),
            DelayedSend::OutgoingMessage(to, chain, message) => self.filter_and_route(from, to, chain, message),
            DelayedSend::OutgoingReply(reply, chain) => self.filter_and_reply(reply, chain),
            DelayedSend::Twin(event) => self.handle_twin_event(from, event),
        }
        self.retries.end_scope();
    }
}
