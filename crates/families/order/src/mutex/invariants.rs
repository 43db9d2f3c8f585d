//! The permissions that each algorithm needs and gives. A node's reply shows that it has been in the critical section, so a
//! missing permission fails the check even if no other node was there.

use super::node::{Node, Response};
use super::{MutexAlgorithm, Timestamp, lamport, maekawa, quorums, ricart_agrawala, suzuki_kasami};
use quorate::prelude::*;

pub(super) const PERMISSIONS: &str = "permissions";

pub(super) const fn check<A: MutexAlgorithm, R: Rules<A::Message>>() -> ActionCheck<Node<A>> {
    ActionCheck::invariant::<Permissions<A::Message, R>>(
        PERMISSIONS,
        "a node enters only with the permissions that its algorithm needs, and gives only those that the algorithm allows",
    )
}

/// What one node has received and sent. Its messages to itself do not appear.
pub(super) trait Rules<M>: Default + 'static {
    /// Messages come once each, in the order of their link.
    fn receive(&mut self, from: NodeId, message: M);
    fn check_send(&mut self, node: NodeId, to: NodeId, message: &M) -> Result<(), String>;
    fn check_exit(&mut self, node: NodeId, node_count: u32) -> Result<(), String>;
}

struct Permissions<M, R> {
    nodes: ChunkMap<NodeId, R>,
    /// By receiver and sender: the number of messages that have arrived without a gap, and the later ones.
    links: ChunkMap<(NodeId, NodeId), (u64, ChunkMap<u64, M>)>,
    /// A node repeats its reply to a client that retries.
    answered: ChunkSet<(NodeId, OpId)>,
}

impl<M, R> Default for Permissions<M, R> {
    fn default() -> Self {
        Permissions { nodes: ChunkMap::new(), links: ChunkMap::new(), answered: ChunkSet::new() }
    }
}

/// A liar can grant what nobody has asked for, so the rules apply only to runs without one.
impl<A: MutexAlgorithm, R: Rules<A::Message>> Invariant<Node<A>> for Permissions<A::Message, R> {
    fn note(&mut self, step: &Step<'_, Node<A>>, input: &Input<'_, Node<A>>) {
        let Input::Message(from, Packet::Numbered { number, body } | Packet::Again { number, body }) = *input else { return };
        let (count, later) = self.links.entry((step.node, from)).or_default();
        if number > count {
            later.entry(*number).or_insert_with(|| body.clone());
        }
        while let Some(message) = later.remove(&(*count + 1)) {
            *count += 1;
            self.nodes.entry(step.node).or_default().receive(from, message);
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node<A>>, to: NodeId, packet: &Packet<A::Message>) -> Result<(), String> {
        match packet {
            Packet::Numbered { body, .. } if step.byzantine.is_empty() => {
                self.nodes.entry(step.node).or_default().check_send(step.node, to, body)
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node<A>>, reply: &Reply<'_, Node<A>>) -> Result<(), String> {
        if *reply.response != Response::Done || !step.byzantine.is_empty() || !self.answered.insert((step.node, reply.operation))
        {
            return Ok(());
        }
        self.nodes.entry(step.node).or_default().check_exit(step.node, step.nodes)
    }
}

fn require(holds: bool, reason: impl std::fmt::Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(reason.to_string()) }
}

/// Requires a permission from each of `peers` other than `node`.
fn require_all(node: NodeId, mut peers: impl Iterator<Item = NodeId>, has_given: impl Fn(NodeId) -> bool) -> Result<(), String> {
    match peers.find(|peer| *peer != node && !has_given(*peer)) {
        Some(peer) => Err(format!("it has entered without the permission of {peer}")),
        None => Ok(()),
    }
}

#[derive(Default)]
pub(super) struct Lamport {
    own_request: Option<Timestamp>,
    /// By peer: its highest clock, and that of its unreleased request.
    peers: ChunkMap<NodeId, (u64, Option<u64>)>,
    highest_clock: u64,
}

impl Rules<lamport::Message> for Lamport {
    fn receive(&mut self, from: NodeId, message: lamport::Message) {
        use lamport::Message::{Release, Reply, Request};
        let (Request(clock) | Reply(clock) | Release(clock)) = message;
        let (latest, request) = self.peers.entry(from).or_default();
        match message {
            // After a corrupted clock, an older request can arrive too late.
            Request(_) if clock > *latest => *request = Some(clock),
            Release(_) => *request = None,
            _ => {}
        }
        *latest = clock.max(*latest);
        self.highest_clock = self.highest_clock.max(clock);
    }

    fn check_send(&mut self, node: NodeId, _: NodeId, message: &lamport::Message) -> Result<(), String> {
        let lamport::Message::Request(clock) = *message else { return Ok(()) };
        self.own_request = Some(Timestamp { clock, node });
        require(clock > self.highest_clock, format_args!("it has received the clock {}", self.highest_clock))
    }

    fn check_exit(&mut self, node: NodeId, node_count: u32) -> Result<(), String> {
        let Some(own) = self.own_request.take() else { return require(node_count == 1, "it has sent no request") };
        require_all(node, (0..node_count).map(NodeId), |peer| {
            let is_later = |clock| Timestamp { clock, node: peer } > own;
            self.peers.get(&peer).is_some_and(|(latest, request)| is_later(*latest) && request.is_none_or(is_later))
        })
    }
}

#[derive(Default)]
pub(super) struct RicartAgrawala {
    own_request: Option<Timestamp>,
    unanswered: ChunkMap<NodeId, Timestamp>,
    replied: ChunkSet<NodeId>,
    highest_clock: u64,
}

impl Rules<ricart_agrawala::Message> for RicartAgrawala {
    fn receive(&mut self, from: NodeId, message: ricart_agrawala::Message) {
        if let ricart_agrawala::Message::Request(clock) = message {
            self.unanswered.insert(from, Timestamp { clock, node: from });
            self.highest_clock = self.highest_clock.max(clock);
        } else {
            self.replied.insert(from);
        }
    }

    fn check_send(&mut self, node: NodeId, to: NodeId, message: &ricart_agrawala::Message) -> Result<(), String> {
        if let ricart_agrawala::Message::Request(clock) = *message {
            self.own_request = Some(Timestamp { clock, node });
            return require(clock > self.highest_clock, format_args!("it has received the number {}", self.highest_clock));
        }
        let request = self.unanswered.remove(&to).ok_or_else(|| format!("{to} has no unanswered request"))?;
        require(self.own_request.is_none_or(|own| request < own), "its own request is older")
    }

    fn check_exit(&mut self, node: NodeId, node_count: u32) -> Result<(), String> {
        self.own_request = None;
        let replied = std::mem::take(&mut self.replied);
        require_all(node, (0..node_count).map(NodeId), |peer| replied.contains(&peer))
    }
}

/// The number of times that the node has received the token, minus those that it has sent it.
#[derive(Default)]
pub(super) struct SuzukiKasami(i64);

impl SuzukiKasami {
    fn require_token(&self, node: NodeId) -> Result<(), String> {
        require(self.0 + i64::from(node == NodeId(0)) > 0, "it does not hold the token")
    }
}

impl Rules<suzuki_kasami::Message> for SuzukiKasami {
    fn receive(&mut self, _: NodeId, message: suzuki_kasami::Message) {
        self.0 += i64::from(matches!(message, suzuki_kasami::Message::Token(_)));
    }

    fn check_send(&mut self, node: NodeId, _: NodeId, message: &suzuki_kasami::Message) -> Result<(), String> {
        if matches!(message, suzuki_kasami::Message::Token(_)) {
            self.require_token(node)?;
            self.0 -= 1;
        }
        Ok(())
    }

    fn check_exit(&mut self, node: NodeId, _: u32) -> Result<(), String> {
        self.require_token(node)
    }
}

#[derive(Default)]
pub(super) struct Maekawa {
    /// The other voters whose votes the node holds.
    votes: ChunkSet<NodeId>,
    /// The other node that holds this node's vote.
    voted_for: Option<NodeId>,
    requesters: ChunkSet<NodeId>,
}

impl Rules<maekawa::Message> for Maekawa {
    fn receive(&mut self, from: NodeId, message: maekawa::Message) {
        use maekawa::Message::{Locked, Release, Relinquish, Request};
        match message {
            Request(_) => _ = self.requesters.insert(from),
            Locked => _ = self.votes.insert(from),
            Release => _ = self.requesters.remove(&from),
            _ => {}
        }
        self.voted_for.take_if(|holder| *holder == from && matches!(message, Release | Relinquish));
    }

    fn check_send(&mut self, _: NodeId, to: NodeId, message: &maekawa::Message) -> Result<(), String> {
        match message {
            maekawa::Message::Locked => match self.voted_for.replace(to) {
                Some(holder) => Err(format!("{holder} holds its vote")),
                None => require(self.requesters.contains(&to), format_args!("{to} has not asked for it")),
            },
            maekawa::Message::Relinquish => require(self.votes.remove(&to), "it does not hold that vote"),
            _ => Ok(()),
        }
    }

    fn check_exit(&mut self, node: NodeId, node_count: u32) -> Result<(), String> {
        let votes = std::mem::take(&mut self.votes);
        require_all(node, quorums::row_and_column(node, node_count).into_iter(), |voter| votes.contains(&voter))
    }
}
