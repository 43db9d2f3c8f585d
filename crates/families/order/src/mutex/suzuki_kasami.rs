//! The Suzuki-Kasami mutual exclusion algorithm. A single token starts at node 0, and its holder may enter the critical section
//! any number of times without sending messages. Other nodes do not know the holder, so they broadcast their requests. The token
//! carries the number of each node's last served request, and a queue of waiting nodes.
//!
//! | pseudocode in Suzuki and Kasami 1985 | here |
//! |---|---|
//! | `RN`, the largest request number received from each node | `highest_request_numbers` |
//! | `LN`, the request of each node that was served last | [`Token::last_served`] |
//! | `Q` | [`Token::queue`] |
//! | `HavePrivilege` | `token.is_some()` |
//! | `REQUEST(j, n)`, `PRIVILEGE(Q, LN)` | [`Message`](enum@Message) |

use super::invariants;
use super::node::Node;
use super::options::{Mistake, Options};
use super::{AlgorithmContext, MutexAlgorithm};
use quorate::prelude::*;
use serde_json::json;
use std::collections::VecDeque;

/// The permission to enter the critical section.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Token {
    /// The nodes that receive the token next, in order.
    pub queue: VecDeque<NodeId>,
    /// The number of each node's last served request, indexed by node.
    pub last_served: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Never constructed. Declares the link layer's message kinds, so that reports count them.
    #[kind(embedded)]
    Links(LinkKinds),
    /// Requests the token. Contains the request number, which counts the sender's requests.
    Request(u64),
    Token(Token),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SuzukiKasami {
    /// The highest request number seen from each node, indexed by node.
    highest_request_numbers: Vec<u64>,
    token: Option<Token>,
    /// Whether this node is waiting for the critical section or is inside it.
    is_requesting: bool,
}

impl SuzukiKasami {
    /// Whether `node`'s latest known request has not been served yet.
    fn has_unserved_request(&self, token: &Token, node: NodeId) -> bool {
        self.highest_request_numbers[node.index()] == token.last_served[node.index()].saturating_add(1)
    }

    fn send_token(&mut self, ctx: &mut AlgorithmContext<'_, SuzukiKasami>, to: NodeId) {
        let keeps_copy = ctx.options.mistake == Some(Mistake::KeepsTokenCopy);
        if let Some(token) = if keeps_copy { self.token.clone() } else { self.token.take() } {
            ctx.send(to, Message::Token(token));
        }
    }
}

impl MutexAlgorithm for SuzukiKasami {
    type Message = Message;

    const VARIANTS: &'static [Variant] = &[
        Mistake::KeepsTokenCopy.variant_info(),
        Mistake::IgnoresNewRequests.variant_info(),
        Mistake::ResendsTooSoon.variant_info(),
        Mistake::ResendsTooLate.variant_info(),
    ];
    const NAME: &'static str = "suzuki-kasami";
    const SUMMARY: &'static str = "mutual exclusion with a single token; a node broadcasts a request to obtain it";
    const SOURCE: &'static str = "Suzuki and Kasami, A distributed mutual exclusion algorithm, ACM TOCS 3(4), 1985";
    const SCENARIOS: &'static [&'static str] = &[
        "order/mutex-suzuki-kasami.toml",
        "order/mutex-suzuki-kasami-crash.toml",
        "order/mutex-suzuki-kasami-swarm.toml",
        "order/mutex-suzuki-kasami-cost-swarm.toml",
        "order/mutex-suzuki-kasami-stress-swarm.toml",
    ];
    const ACTION_CHECKS: &'static [ActionCheck<Node<Self>>] = &[invariants::check::<Self, invariants::SuzukiKasami>()];

    fn theoretical_cost(node_count: u32) -> serde_json::Value {
        json!({
            "messages_per_entry_of_the_holder": 0,
            "messages_per_entry_of_another": node_count,
            "sync_delay_in_message_delays": 1,
        })
    }

    fn new(node: NodeId, node_count: u32) -> SuzukiKasami {
        let zeros = vec![0; node_count as usize];
        let token = (node == NodeId(0)).then(|| Token { queue: VecDeque::new(), last_served: zeros.clone() });
        SuzukiKasami { highest_request_numbers: zeros, token, is_requesting: false }
    }

    fn request_entry(&mut self, ctx: &mut AlgorithmContext<'_, SuzukiKasami>) {
        self.is_requesting = true;
        if self.token.is_none() {
            let last_number = &mut self.highest_request_numbers[ctx.node.index()];
            *last_number += 1;
            ctx.broadcast(Message::Request(*last_number));
        }
    }

    fn handle_message(&mut self, ctx: &mut AlgorithmContext<'_, SuzukiKasami>, from: NodeId, message: Message) {
        match message {
            Message::Request(number) => {
                let last_number = &mut self.highest_request_numbers[from.index()];
                *last_number = number.max(*last_number);
                if !self.is_requesting && self.token.as_ref().is_some_and(|token| self.has_unserved_request(token, from)) {
                    self.send_token(ctx, from);
                }
            }
            Message::Token(token) => self.token = Some(token),
        }
    }

    fn may_enter(&self, _: &Options) -> bool {
        self.token.is_some()
    }

    fn leave(&mut self, ctx: &mut AlgorithmContext<'_, SuzukiKasami>) {
        self.is_requesting = false;
        let Some(mut token) = self.token.take() else { return };
        token.last_served[ctx.node.index()] = self.highest_request_numbers[ctx.node.index()];
        if ctx.options.mistake != Some(Mistake::IgnoresNewRequests) {
            for node in (0..ctx.node_count).map(NodeId) {
                if self.has_unserved_request(&token, node) && !token.queue.contains(&node) {
                    token.queue.push_back(node);
                }
            }
        }
        let next_holder = token.queue.pop_front();
        self.token = Some(token);
        if let Some(next_holder) = next_holder {
            self.send_token(ctx, next_holder);
        }
    }
}

impl Message {
    /// Returns a copy with request numbers that are too high, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let advance = |number: &mut u64| *number = number.saturating_add(1 + choice % 1024);
        let mut corrupted = self.clone();
        match corrupted {
            Message::Request(ref mut number) => advance(number),
            Message::Token(ref mut token) => token.last_served.iter_mut().for_each(advance),
        }
        Some(corrupted)
    }
}
