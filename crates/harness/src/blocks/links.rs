//! Reliable FIFO links over a network that loses, duplicates and reorders messages (Bertsekas and Gallager, "Data Networks",
//! 1992, §2.4; Cachin, Guerraoui and Rodrigues, "Introduction to Reliable and Secure Distributed Programming", 2011, §2.4,
//! "perfect links"; Hadzilacos and Toueg 1994, §2). The sender numbers its messages to each peer from 1. The receiver delivers
//! them exactly once and in order, and sends cumulative acknowledgements. A single timer retransmits unacknowledged messages with
//! exponential backoff.
//!
//! An actor wraps its messages in [`Packet`]s and keeps a [`Links`] value in its state:
//!
//! ```standalone_crate
//! # extern crate quorate_harness as quorate;
//! use quorate::prelude::*;
//!
//! const LINKS: LinkOptions<Resend> =
//!     LinkOptions { uses_acks: true, is_fifo: true, resend_interval: 100_000_000, timer: Resend };
//!
//! #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
//! struct Resend;
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
//! enum Body {
//!     /// Required, so that reports count acknowledgements and retransmissions separately.
//!     #[kind(embedded)]
//!     Links(LinkKinds),
//!     Greeting,
//! }
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Default)]
//! struct Node {
//!     links: Links<Body>,
//! }
//!
//! impl Actor for Node {
//!     type Message = Packet<Body>;
//!     type Timer = Resend;
//! #   type Options = (); type Record = (); type Fact = (); type Request = (); type Response = (); type Monitor = ();
//! #   fn new(_: NodeId, _: u32, _: &()) -> Node { Node::default() }
//! #   fn request(&mut self, _: &mut Context<'_, Node>, _: OpId, _: ()) {}
//!
//!     fn recover(&mut self, ctx: &mut Context<'_, Node>, _: &[()]) {
//!         ctx.others().iter().for_each(|peer| self.links.send(ctx, &LINKS, peer, Body::Greeting));
//!     }
//!
//!     fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, packet: Packet<Body>) {
//!         for Body::Greeting in self.links.receive(ctx, &LINKS, from, packet) {
//!             // Answer the greeting.
//!         }
//!     }
//!
//!     fn timer(&mut self, ctx: &mut Context<'_, Node>, _: Resend) {
//!         self.links.resend(ctx, &LINKS);
//!     }
//! }
//! ```
//!
//! Links do not survive a crash: a restarted node has lost its sequence numbers, so they no longer match those of its peers. Use
//! links only if nodes never restart, or persist the state of the links.

#[cfg(test)]
mod tests;

use crate::blocks::retransmission::{Resends, is_resend_due};
use quorate_derive::Wire;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{Actor, Context, Message, MessageKind, MessagePurpose, Nanos, NodeId, Sink, Wire};
use std::collections::VecDeque;

/// A packet on a link. Sequence numbers start at 1 and are separate for each pair of sender and receiver.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Packet<B> {
    /// A cumulative acknowledgement of all messages up to this sequence number.
    Ack(u64),
    /// The first transmission of a protocol's message.
    Numbered { number: u64, body: B },
    /// A retransmission of an unacknowledged message.
    Again { number: u64, body: B },
}

/// Declares the message kinds for acknowledgements and retransmissions. It has no values, because both travel as [`Packet`]
/// variants.
///
/// `Packet::kind` assumes that these are the kinds 0 and 1 of the protocol's message enum, which must therefore embed this type
/// as its only `#[kind(embedded)]` variant. The derive numbers embedded kinds first, so the variant may stand anywhere in the
/// enum. A hand-written [`Message`] implementation must list them first in `KINDS`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum LinkKinds {}

/// How a protocol uses its links.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkOptions<T> {
    /// Whether messages are acknowledged and retransmitted. If false, the network must be lossless. Messages carry sequence
    /// numbers either way, for reordering and deduplication.
    pub uses_acks: bool,
    /// Whether messages are delivered in order. If not, each is delivered on arrival.
    pub is_fifo: bool,
    /// The retransmission interval: the time between two checks for unacknowledged messages, in ns.
    pub resend_interval: Nanos,
    /// The timer for these checks. When it fires, the protocol must call [`Links::resend`].
    pub timer: T,
}

/// A node's links to all of its peers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Links<B> {
    peers: ChunkMap<NodeId, Peer<B>>,
    is_timer_set: bool,
    resends: Resends<u64>,
}

impl<B> Default for Links<B> {
    fn default() -> Links<B> {
        Links { peers: ChunkMap::new(), is_timer_set: false, resends: Resends::default() }
    }
}

/// Both directions of the link to another node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Peer<B> {
    /// How many of the sent messages the peer has acknowledged.
    acknowledged: u64,
    /// The retransmission buffer: messages from sequence number `acknowledged + 1` on.
    unacknowledged: VecDeque<B>,
    /// Number of timer ticks since an acknowledgement last made progress, or since the buffer became non-empty.
    ticks: u32,
    /// Number of sent messages. Invariant: with acknowledgements, it equals `acknowledged + unacknowledged.len()`.
    sent: u64,
    /// Highest sequence number received without a gap.
    received: u64,
    /// Messages that arrived out of order, by sequence number.
    out_of_order: ChunkMap<u64, B>,
}

impl<B> Default for Peer<B> {
    fn default() -> Peer<B> {
        Peer { acknowledged: 0, unacknowledged: VecDeque::new(), ticks: 0, sent: 0, received: 0, out_of_order: ChunkMap::new() }
    }
}

/// Cap of the exponential backoff, in timer ticks. The backoff avoids flooding a peer that is down, and the cap ensures that the
/// peer is reached soon after it recovers.
const BACKOFF_TICKS_MAX: u64 = 16;

impl<B: Clone> Peer<B> {
    /// Stores a received message. Returns the messages that can be delivered now.
    fn accept(&mut self, ordered: bool, number: u64, body: B) -> Vec<B> {
        if number <= self.received || self.out_of_order.contains_key(&number) {
            return Vec::new();
        }
        if number == self.received + 1 && self.out_of_order.is_empty() {
            self.received = number;
            return vec![body];
        }
        let mut delivered = Vec::new();
        if !ordered {
            delivered.push(body.clone());
        }
        self.out_of_order.insert(number, body);
        while let Some(body) = self.out_of_order.remove(&(self.received + 1)) {
            self.received += 1;
            if ordered {
                delivered.push(body);
            }
        }
        delivered
    }

    /// Handles an acknowledgement of all messages up to `number`.
    fn acknowledge(&mut self, number: u64) {
        while self.acknowledged < number && self.unacknowledged.pop_front().is_some() {
            self.acknowledged += 1;
            self.ticks = 0;
        }
    }

    /// Counts a timer tick and returns whether to retransmit now. Retransmissions happen at ticks 2, 4, 8 and then every 16.
    /// Skipping tick 1 gives each message at least one full interval to be acknowledged.
    fn tick_backoff(&mut self) -> bool {
        self.ticks = self.ticks.saturating_add(1);
        self.ticks > 1 && is_resend_due(self.ticks.into(), BACKOFF_TICKS_MAX)
    }
}

impl<B: Clone> Links<B> {
    /// Sends a message to another node.
    pub fn send<A: Actor<Message = Packet<B>>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        options: &LinkOptions<A::Timer>,
        to: NodeId,
        body: B,
    ) {
        let peer = self.peers.entry(to).or_default();
        peer.sent += 1;
        if options.uses_acks {
            if peer.unacknowledged.is_empty() {
                peer.ticks = 0;
            }
            peer.unacknowledged.push_back(body.clone());
            self.resends.sent(ctx, to, peer.sent, options.resend_interval);
            if !self.is_timer_set {
                self.is_timer_set = true;
                ctx.set_timer(options.timer, options.resend_interval);
            }
        }
        ctx.send(to, Packet::Numbered { number: peer.sent, body });
    }

    /// Handles a packet. Returns the messages that can be delivered now, in order.
    pub fn receive<A: Actor<Message = Packet<B>>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        options: &LinkOptions<A::Timer>,
        from: NodeId,
        packet: Packet<B>,
    ) -> Vec<B> {
        let peer = self.peers.entry(from).or_default();
        match packet {
            Packet::Ack(number) => {
                peer.acknowledge(number);
                self.resends.answered_upto(ctx, from, number);
                Vec::new()
            }
            Packet::Numbered { number, body } | Packet::Again { number, body } => {
                let delivered = peer.accept(options.is_fifo, number, body);
                if options.uses_acks {
                    // Acknowledge duplicates as well: the first acknowledgement may have been lost.
                    ctx.send(from, Packet::Ack(peer.received));
                }
                delivered
            }
        }
    }

    /// Handles the timer: retransmits messages that have waited long enough.
    pub fn resend<A: Actor<Message = Packet<B>>>(&mut self, ctx: &mut Context<'_, A>, options: &LinkOptions<A::Timer>) {
        self.is_timer_set = false;
        for (to, peer) in &mut self.peers {
            if peer.unacknowledged.is_empty() {
                continue;
            }
            self.is_timer_set = true;
            if peer.tick_backoff() {
                let mut has_repeated = false;
                for (body, number) in peer.unacknowledged.iter().zip(peer.acknowledged + 1..) {
                    if self.resends.try_resend(ctx, *to, number, options.resend_interval) {
                        ctx.send(*to, Packet::Again { number, body: body.clone() });
                        has_repeated = true;
                    }
                }
                // The backoff pauses until a message is overdue. Otherwise, the two waits would add up.
                peer.ticks -= u32::from(!has_repeated);
            }
        }
        if self.is_timer_set {
            ctx.set_timer(options.timer, options.resend_interval);
        }
    }
}

pub mod inspection {
    use super::{Links, Message, NodeId};

    /// The sender and the kind of each message that has overtaken a missing one. FIFO links have not delivered these yet.
    pub fn early_arrivals<B: Message>(links: &Links<B>) -> impl Iterator<Item = (NodeId, &'static str)> {
        links
            .peers
            .iter()
            .flat_map(|(from, peer)| peer.out_of_order.values().map(move |body| (*from, B::KINDS[body.kind()].name)))
    }
}

impl Message for LinkKinds {
    const KINDS: &'static [MessageKind] =
        &[MessageKind::protocol("ack"), MessageKind { name: "again", role: MessagePurpose::Retry }];

    fn kind(&self) -> usize {
        match *self {}
    }
}

impl Wire for LinkKinds {
    fn encode(&self, _: &mut impl Sink) {
        match *self {}
    }
}

impl<B: Message> Message for Packet<B> {
    const KINDS: &'static [MessageKind] = B::KINDS;

    fn kind(&self) -> usize {
        // 0 and 1 are the indices in `LinkKinds::KINDS`, which must come first in `B::KINDS`.
        match self {
            Packet::Ack(_) => 0,
            Packet::Again { .. } => 1,
            Packet::Numbered { body, .. } => body.kind(),
        }
    }

    /// For a byzantine sender: forges the body of a message, or acknowledges messages that never arrived.
    fn forge(&self, choice: u64) -> Option<Packet<B>> {
        Some(match self {
            Packet::Ack(number) => Packet::Ack(number.saturating_add(1 + choice % 4)),
            Packet::Numbered { number, body } => Packet::Numbered { number: *number, body: body.forge(choice)? },
            Packet::Again { number, body } => Packet::Again { number: *number, body: body.forge(choice)? },
        })
    }
}
