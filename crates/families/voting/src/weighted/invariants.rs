//! Compares each vote and answer of a node with the proposals and votes that it has received.

use super::{Message, Motion, Voter};
use crate::clients::{Request, Response};
use crate::verdicts::ensure;
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const VOTES_COUNTED: ActionCheck<Voter> = ActionCheck::invariant::<Counts>(
    "votes-counted",
    "a node votes only for a value that it was sent, and answers with the first value for which it has received a quorum of the weight",
);

#[derive(Default)]
pub(super) struct Counts {
    proposed: ChunkSet<(NodeId, Motion, i64)>,
    /// What each node has received since its restart.
    nodes: ChunkMap<NodeId, Received>,
}

#[derive(Default)]
struct Received {
    tallies: ChunkMap<(Motion, i64), (ChunkSet<NodeId>, u64)>,
    passed: ChunkMap<Motion, i64>,
}

impl Invariant<Voter> for Counts {
    fn note(&mut self, step: &Step<'_, Voter>, input: &Input<'_, Voter>) {
        match *input {
            Input::Message(from, &Message::Vote { motion, value }) => {
                let Received { tallies, passed } = self.nodes.entry(step.node).or_default();
                if passed.contains_key(&motion) {
                    return;
                }
                let (voters, weight) = tallies.entry((motion, value)).or_default();
                *weight += if voters.insert(from) { step.options.weights.of(from) } else { 0 };
                if *weight >= step.options.weights.quorum {
                    tallies.remove(&(motion, value));
                    passed.insert(motion, value);
                }
            }
            Input::Message(_, &(Message::Propose { motion, value } | Message::ProposeAgain { motion, value })) => {
                self.proposed.insert((step.node, motion, value));
            }
            Input::Restart { .. } => _ = self.nodes.remove(&step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Voter>, _: NodeId, message: &Message) -> Result<(), String> {
        let Message::Vote { motion, value } = *message else { return Ok(()) };
        let is_proposed = step.options.is_attacker(step.node) || self.proposed.contains(&(step.node, motion, value));
        ensure(is_proposed, "nobody has proposed that value to it")
    }

    fn check_reply(&mut self, step: &Step<'_, Voter>, reply: &Reply<'_, Voter>) -> Result<(), String> {
        let passed = &self.nodes.entry(step.node).or_default().passed;
        let value = match reply.request {
            Request::Propose(_) => passed.get(&Motion { operation: reply.operation, proposer: step.node }),
            _ => passed.values().next_back(),
        };
        let expected = value.copied().map_or(Response::Nothing, Response::Value);
        ensure(*reply.response == expected, format_args!("the votes that it has received give {expected:?}"))
    }
}
