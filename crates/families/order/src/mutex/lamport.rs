//! Lamport's mutual exclusion algorithm. Every node keeps all requests in a queue ordered by timestamp, and acknowledges each
//! request. A node enters the critical section when its own request is at the head of the queue and every other node has sent it
//! a message with a higher timestamp. Because links are FIFO, no older request can then be in flight.
//!
//! | Lamport 1978, p. 561 | here |
//! |---|---|
//! | rule 1, "the message T_m:P_i requests resource" | [`Message::Request`] |
//! | rule 2, "a (timestamped) acknowledgment message" | [`Message::Reply`] |
//! | rules 3 and 4, "P_i releases resource" | [`Message::Release`] |
//! | rule 5 (i), (ii) | [`Lamport::may_enter`] |
//! | "request queue" | `request_queue` |

use super::invariants;
use super::node::Node;
use super::options::{Mistake, Options};
use super::{AlgorithmContext, MutexAlgorithm, Timestamp};
use quorate::prelude::*;
use serde_json::json;

/// Messages between nodes. Each one carries the sender's logical clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Never constructed. Declares the link layer's message kinds, so that reports count them.
    #[kind(embedded)]
    Links(LinkKinds),
    Request(u64),
    /// Acknowledges a request.
    Reply(u64),
    /// The sender has left the critical section, so its request must be removed from the queue.
    Release(u64),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Lamport {
    clock: u64,
    /// This node's request, kept until the node leaves the critical section.
    own_request: Option<Timestamp>,
    /// The request queue, oldest first. Holds at most one request per node.
    request_queue: ChunkSet<Timestamp>,
    /// The latest timestamp received from each other node.
    latest_timestamps: ChunkMap<NodeId, Timestamp>,
}

impl Lamport {
    /// Advances the logical clock, and returns the new time.
    fn tick(&mut self) -> u64 {
        self.clock = self.clock.saturating_add(1);
        self.clock
    }
}

impl MutexAlgorithm for Lamport {
    type Message = Message;

    const VARIANTS: &'static [Variant] = &[
        Mistake::NoFifo.variant_info(),
        Mistake::EntersWithoutReplies.variant_info(),
        Mistake::ResendsTooSoon.variant_info(),
        Mistake::ResendsTooLate.variant_info(),
    ];
    const NAME: &'static str = "lamport-mutex";
    const SUMMARY: &'static str = "mutual exclusion with a replicated request queue, ordered by logical clocks";
    const SOURCE: &'static str =
        "Lamport, Time, clocks, and the ordering of events in a distributed system, CACM 21(7), 1978, pp. 561-562";
    const SCENARIOS: &'static [&'static str] = &[
        "order/mutex-lamport.toml",
        "order/mutex-lamport-crash.toml",
        "order/mutex-lamport-swarm.toml",
        "order/mutex-lamport-cost-swarm.toml",
        "order/mutex-nofifo.toml",
        "order/mutex-cost.toml",
        "order/mutex-handover.toml",
        "order/mutex-crowd.toml",
        "museum/lamport-mutex-nofifo.toml",
        "order/mutex-lamport-stress-swarm.toml",
        "order/mutex-lamport-loss-swarm.toml",
    ];
    const ACTION_CHECKS: &'static [ActionCheck<Node<Self>>] = &[invariants::check::<Self, invariants::Lamport>()];

    fn has_fifo_links(options: &Options) -> bool {
        options.mistake != Some(Mistake::NoFifo)
    }

    fn theoretical_cost(node_count: u32) -> serde_json::Value {
        json!({ "messages_per_entry": 3 * (node_count - 1), "sync_delay_in_message_delays": 1 })
    }

    fn new(node: NodeId, node_count: u32) -> Lamport {
        let initial_timestamps =
            (0..node_count).map(NodeId).filter(|other| *other != node).map(|other| (other, Timestamp { clock: 0, node: other }));
        Lamport { clock: 0, own_request: None, request_queue: ChunkSet::new(), latest_timestamps: initial_timestamps.collect() }
    }

    fn request_entry(&mut self, ctx: &mut AlgorithmContext<'_, Lamport>) {
        let request = Timestamp { clock: self.tick(), node: ctx.node };
        self.own_request = Some(request);
        self.request_queue.insert(request);
        ctx.broadcast(Message::Request(request.clock));
    }

    fn handle_message(&mut self, ctx: &mut AlgorithmContext<'_, Lamport>, from: NodeId, message: Message) {
        let (Message::Request(clock) | Message::Reply(clock) | Message::Release(clock)) = message;
        self.clock = self.clock.max(clock);
        self.tick();
        let timestamp = Timestamp { clock, node: from };
        if let Some(latest) = self.latest_timestamps.get_mut(&from) {
            *latest = timestamp.max(*latest);
        }
        match message {
            Message::Request(_) => {
                self.request_queue.insert(timestamp);
                ctx.send(from, Message::Reply(self.tick()));
            }
            Message::Reply(_) => {}
            Message::Release(_) => self.request_queue.retain(|request| request.node != from),
        }
    }

    fn may_enter(&self, options: &Options) -> bool {
        let is_oldest_request = self.own_request.is_some() && self.own_request == self.request_queue.first().copied();
        // Links are FIFO, so no older request can arrive from a node that has sent a higher timestamp.
        let has_heard_from_all = || self.latest_timestamps.values().all(|latest| Some(*latest) > self.own_request);
        is_oldest_request && (options.mistake == Some(Mistake::EntersWithoutReplies) || has_heard_from_all())
    }

    fn leave(&mut self, ctx: &mut AlgorithmContext<'_, Lamport>) {
        if let Some(request) = self.own_request.take() {
            self.request_queue.remove(&request);
        }
        ctx.broadcast(Message::Release(self.tick()));
    }
}

impl Message {
    /// Returns a copy with a logical clock that is too high, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let mut corrupted = *self;
        let (Message::Request(ref mut clock) | Message::Reply(ref mut clock) | Message::Release(ref mut clock)) = corrupted;
        *clock = clock.saturating_add(1 + choice % 1024);
        Some(corrupted)
    }
}
