//! The Ricart-Agrawala mutual exclusion algorithm, in which one reply replaces Lamport's acknowledgement and release. A node asks
//! all others for permission and enters once all have replied. A node that is in the critical section, or is waiting with an
//! older request, defers its reply until it leaves the critical section. The resulting 2(n-1) messages per entry are the minimum
//! for a symmetric algorithm in which all nodes decide concurrently.
//!
//! | pseudocode in Ricart and Agrawala 1981 | here |
//! |---|---|
//! | `Our_Sequence_Number`, `Requesting_Critical_Section` | `own_request` |
//! | `Highest_Sequence_Number` | `highest_sequence_number` |
//! | `Outstanding_Reply_Count` | `outstanding_reply_count` |
//! | `Reply_Deferred` | `deferred_requesters` |
//! | `REQUEST`, `REPLY` | [`Message`](enum@Message) |

use super::invariants;
use super::node::Node;
use super::options::{Mistake, Options};
use super::{AlgorithmContext, MutexAlgorithm, Timestamp};
use quorate::prelude::*;
use serde_json::json;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Never constructed. Declares the link layer's message kinds, so that reports count them.
    #[kind(embedded)]
    Links(LinkKinds),
    /// Requests the critical section, with this sequence number.
    Request(u64),
    /// Grants permission.
    Reply,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct RicartAgrawala {
    /// This node's request, kept until the node leaves the critical section.
    own_request: Option<Timestamp>,
    is_in_critical_section: bool,
    highest_sequence_number: u64,
    outstanding_reply_count: u32,
    /// Nodes to which this node replies only after it leaves the critical section.
    deferred_requesters: ChunkSet<NodeId>,
}

impl RicartAgrawala {
    /// Whether the reply to this request must wait until this node has left the critical section.
    fn must_defer(&self, options: &Options, request: Timestamp) -> bool {
        let Some(own_request) = self.own_request else { return false };
        match options.mistake {
            Some(Mistake::RepliesWhileWaiting) => self.is_in_critical_section,
            Some(Mistake::NoTieBreak) => self.is_in_critical_section || own_request.clock < request.clock,
            _ => own_request < request,
        }
    }
}

impl MutexAlgorithm for RicartAgrawala {
    type Message = Message;

    const VARIANTS: &'static [Variant] = &[
        Mistake::RepliesWhileWaiting.variant_info(),
        Mistake::NoTieBreak.variant_info(),
        Mistake::ResendsTooSoon.variant_info(),
        Mistake::ResendsTooLate.variant_info(),
    ];
    const NAME: &'static str = "ricart-agrawala";
    const SUMMARY: &'static str =
        "mutual exclusion with permission from all nodes; a node with an older request defers its reply";
    const SOURCE: &'static str =
        "Ricart and Agrawala, An optimal algorithm for mutual exclusion in computer networks, CACM 24(1), 1981";
    const SCENARIOS: &'static [&'static str] = &[
        "order/mutex-ricart-agrawala.toml",
        "order/mutex-ricart-agrawala-crash.toml",
        "order/mutex-ricart-agrawala-swarm.toml",
        "order/mutex-ricart-agrawala-cost-swarm.toml",
        "order/mutex-ricart-agrawala-stress-swarm.toml",
    ];
    const ACTION_CHECKS: &'static [ActionCheck<Node<Self>>] = &[invariants::check::<Self, invariants::RicartAgrawala>()];

    fn theoretical_cost(node_count: u32) -> serde_json::Value {
        json!({ "messages_per_entry": 2 * (node_count - 1), "sync_delay_in_message_delays": 1 })
    }

    fn new(_: NodeId, _: u32) -> RicartAgrawala {
        RicartAgrawala::default()
    }

    fn request_entry(&mut self, ctx: &mut AlgorithmContext<'_, RicartAgrawala>) {
        let sequence_number = self.highest_sequence_number.saturating_add(1);
        self.own_request = Some(Timestamp { clock: sequence_number, node: ctx.node });
        self.outstanding_reply_count = ctx.node_count - 1;
        ctx.broadcast(Message::Request(sequence_number));
    }

    fn handle_message(&mut self, ctx: &mut AlgorithmContext<'_, RicartAgrawala>, from: NodeId, message: Message) {
        match message {
            Message::Request(sequence_number) => {
                self.highest_sequence_number = self.highest_sequence_number.max(sequence_number);
                if self.must_defer(ctx.options, Timestamp { clock: sequence_number, node: from }) {
                    self.deferred_requesters.insert(from);
                } else {
                    ctx.send(from, Message::Reply);
                }
            }
            Message::Reply => self.outstanding_reply_count = self.outstanding_reply_count.saturating_sub(1),
        }
    }

    fn may_enter(&self, _: &Options) -> bool {
        self.outstanding_reply_count == 0
    }

    fn enter(&mut self) {
        self.is_in_critical_section = true;
    }

    fn leave(&mut self, ctx: &mut AlgorithmContext<'_, RicartAgrawala>) {
        self.own_request = None;
        self.is_in_critical_section = false;
        ctx.multicast(std::mem::take(&mut self.deferred_requesters), Message::Reply);
    }
}

impl Message {
    /// Returns a request with a sequence number that is too high, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let Message::Request(sequence_number) = self else { return None };
        Some(Message::Request(sequence_number.saturating_add(1 + choice % 1024)))
    }
}
