//! Maekawa's mutual exclusion algorithm. Each node has one vote, and needs the votes of its whole quorum to enter the critical
//! section. Any two quorums intersect, so two nodes can never both have all the votes that they need. To prevent deadlock, a
//! voter asks for its vote back when an older request arrives. The holder returns the vote if another voter has refused the
//! holder's request.
//!
//! | Maekawa 1985, §3 | here |
//! |---|---|
//! | `REQUEST`, `LOCKED`, `FAILED`, `INQUIRE`, `RELINQUISH`, `RELEASE` | [`Message`](enum@Message) |
//! | "locked for" | `voted_for` of the voter |
//! | `WAITING QUEUE` | `waiting_requests` |
//! | the set `S_i` of K members | the module `quorums` |
//!
//! The published algorithm can deadlock: when an older request overtakes a voter's oldest waiting request, the voter does not
//! send `FAILED` to the overtaken node. This implementation includes the fix from Sanders ("The information structure of
//! distributed mutual exclusion algorithms", 1987), which adds that message.

use super::invariants;
use super::node::Node;
use super::options::{Mistake, Options};
use super::{AlgorithmContext, MutexAlgorithm, Timestamp, quorums};
use quorate::prelude::*;
use serde_json::json;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Never constructed. Declares the link layer's message kinds, so that reports count them.
    #[kind(embedded)]
    Links(LinkKinds),
    /// Requests a vote. Contains the logical time of the request.
    Request(u64),
    /// Grants the vote.
    Locked,
    /// Denies the vote for now, because another request has priority.
    Failed,
    /// Asks for the vote back. The receiver returns it only once another voter prefers a different request. Contains the logical
    /// time of the request that holds the vote.
    Inquire(u64),
    /// Returns the vote.
    Relinquish,
    /// The sender has left the critical section.
    Release,
}

/// One node's state as a requester and, in `voter`, as a member of other nodes' quorums.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Maekawa {
    /// This node's request, kept until the node leaves the critical section.
    own_request: Option<Timestamp>,
    is_in_critical_section: bool,
    /// The highest logical time seen in any request.
    highest_clock: u64,
    /// Voters that have granted their vote to `own_request`.
    granting_voters: ChunkSet<NodeId>,
    /// Voters known to prefer another request. Invariant: disjoint from `granting_voters`.
    refusing_voters: ChunkSet<NodeId>,
    /// Voters that have sent `Inquire`. They get their votes back as soon as any voter is in `refusing_voters`.
    inquiring_voters: ChunkSet<NodeId>,
    quorum_size: usize,
    voter: VoterState,
}

/// A node's state in its role as a voter.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct VoterState {
    /// The request that currently holds this node's vote.
    voted_for: Option<Timestamp>,
    /// Whether this voter has asked for the vote back.
    has_inquired: bool,
    /// Requests waiting for the vote, oldest first. Invariant: every waiting node knows that it lacks this vote (it was sent
    /// `Failed`, or sent `Relinquish`). Exception: the first node, if its request is older than `voted_for`.
    waiting_requests: ChunkSet<Timestamp>,
}

impl VoterState {
    /// Grants the vote if it is free. Otherwise queues the request, and asks for the vote back if the new request is the oldest.
    fn handle_request(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>, request: Timestamp) {
        let Some(voted_for) = self.voted_for else {
            self.waiting_requests.insert(request);
            return self.vote_for_oldest(ctx);
        };
        let oldest_waiting = self.waiting_requests.first().copied();
        if request > voted_for || oldest_waiting.is_some_and(|oldest| request > oldest) {
            ctx.send(request.node, Message::Failed);
        } else {
            if !self.has_inquired && ctx.options.mistake != Some(Mistake::NoInquiry) {
                self.has_inquired = true;
                ctx.send(voted_for.node, Message::Inquire(voted_for.clock));
            }
            // An overtaken request that is older than `voted_for` has not received `Failed` yet. Send it now (Sanders 1987).
            let omits_failed = ctx.options.mistake == Some(Mistake::OmitsFailed);
            if let Some(overtaken) = oldest_waiting.filter(|oldest| *oldest < voted_for && !omits_failed) {
                ctx.send(overtaken.node, Message::Failed);
            }
        }
        self.waiting_requests.insert(request);
    }

    fn handle_relinquish(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>, from: NodeId) {
        if let Some(voted_for) = self.voted_for.take_if(|voted_for| voted_for.node == from) {
            self.waiting_requests.insert(voted_for);
            self.vote_for_oldest(ctx);
        }
    }

    fn handle_release(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>, from: NodeId) {
        if self.voted_for.take_if(|voted_for| voted_for.node == from).is_some() {
            self.vote_for_oldest(ctx);
        }
    }

    /// Grants the vote to the oldest waiting request, or leaves the vote free if none is waiting.
    fn vote_for_oldest(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>) {
        self.has_inquired = false;
        self.voted_for = self.waiting_requests.pop_first();
        if let Some(voted_for) = self.voted_for {
            ctx.send(voted_for.node, Message::Locked);
        }
    }
}

impl Maekawa {
    fn own_quorum(ctx: &AlgorithmContext<'_, Maekawa>) -> Vec<NodeId> {
        match ctx.options.mistake {
            Some(Mistake::ColumnsOnly) => quorums::column(ctx.node, ctx.node_count),
            _ => quorums::row_and_column(ctx.node, ctx.node_count),
        }
    }

    /// Gives back the votes that voters have inquired about, but only once some voter prefers another request.
    fn relinquish_if_failed(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>) {
        if self.refusing_voters.is_empty() {
            return;
        }
        for voter in std::mem::take(&mut self.inquiring_voters) {
            self.granting_voters.remove(&voter);
            self.refusing_voters.insert(voter);
            ctx.send(voter, Message::Relinquish);
        }
    }
}

impl MutexAlgorithm for Maekawa {
    type Message = Message;

    const VARIANTS: &'static [Variant] = &[
        Mistake::NoInquiry.variant_info(),
        Mistake::OmitsFailed.variant_info(),
        Mistake::ColumnsOnly.variant_info(),
        Mistake::ResendsTooSoon.variant_info(),
        Mistake::ResendsTooLate.variant_info(),
    ];
    const NAME: &'static str = "maekawa";
    const SUMMARY: &'static str =
        "mutual exclusion by votes from a quorum of about 2√n nodes; voters recall votes to prevent deadlock";
    const SOURCE: &'static str = "Maekawa, A square root n algorithm for mutual exclusion in decentralized systems, ACM TOCS 3(2), 1985; Sanders, ACM TOCS 5(3), 1987";
    const SCENARIOS: &'static [&'static str] = &[
        "order/mutex-maekawa.toml",
        "order/mutex-maekawa-crash.toml",
        "order/mutex-maekawa-swarm.toml",
        "order/mutex-maekawa-cost-swarm.toml",
        "order/mutex-maekawa-stress-swarm.toml",
    ];
    const ACTION_CHECKS: &'static [ActionCheck<Node<Self>>] = &[invariants::check::<Self, invariants::Maekawa>()];

    fn theoretical_cost(node_count: u32) -> serde_json::Value {
        let sizes: Vec<usize> = (0..node_count).map(|node| quorums::row_and_column(NodeId(node), node_count).len()).collect();
        let (min, max) = (sizes.iter().min().copied().unwrap_or(0), sizes.iter().max().copied().unwrap_or(0));
        json!({
            "quorum_size": { "least": min, "most": max },
            "messages_per_entry_alone": { "least": 3 * min.saturating_sub(1), "most": 3 * max.saturating_sub(1) }, // uncontended
            "sync_delay_in_message_delays": 2,
        })
    }

    fn new(_: NodeId, _: u32) -> Maekawa {
        Maekawa::default()
    }

    fn request_entry(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>) {
        self.highest_clock = self.highest_clock.saturating_add(1);
        let request = Timestamp { clock: self.highest_clock, node: ctx.node };
        self.own_request = Some(request);
        let quorum = Maekawa::own_quorum(ctx);
        self.quorum_size = quorum.len();
        ctx.multicast(quorum, Message::Request(request.clock));
    }

    fn handle_message(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>, from: NodeId, message: Message) {
        match message {
            Message::Request(clock) => {
                self.highest_clock = self.highest_clock.max(clock);
                self.voter.handle_request(ctx, Timestamp { clock, node: from });
            }
            Message::Locked => {
                self.refusing_voters.remove(&from);
                self.granting_voters.insert(from);
            }
            Message::Failed => {
                self.refusing_voters.insert(from);
                self.relinquish_if_failed(ctx);
            }
            Message::Inquire(clock) => {
                // Ignore the inquiry if this node has already entered, or if the inquiry refers to an earlier request.
                let is_waiting = !self.is_in_critical_section && self.own_request.is_some_and(|request| request.clock == clock);
                if is_waiting && self.granting_voters.contains(&from) {
                    self.inquiring_voters.insert(from);
                    self.relinquish_if_failed(ctx);
                }
            }
            Message::Relinquish => self.voter.handle_relinquish(ctx, from),
            Message::Release => self.voter.handle_release(ctx, from),
        }
    }

    fn may_enter(&self, _: &Options) -> bool {
        self.granting_voters.len() == self.quorum_size
    }

    fn enter(&mut self) {
        self.is_in_critical_section = true;
        self.inquiring_voters.clear();
    }

    fn leave(&mut self, ctx: &mut AlgorithmContext<'_, Maekawa>) {
        self.own_request = None;
        self.is_in_critical_section = false;
        self.granting_voters.clear();
        ctx.multicast(Maekawa::own_quorum(ctx), Message::Release);
    }
}

impl Message {
    /// Returns a request or an inquiry with a logical time that is too high, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let advance = |clock: u64| clock.saturating_add(1 + choice % 1024);
        match *self {
            Message::Request(clock) => Some(Message::Request(advance(clock))),
            Message::Inquire(clock) => Some(Message::Inquire(advance(clock))),
            _ => None,
        }
    }
}
