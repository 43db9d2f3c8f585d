//! Quorum rounds: a node sends a request to all replicas and waits until a majority has answered.

use quorate_engine::{Actor, Context, NodeId};
use std::collections::BTreeMap;

/// The number of nodes in the smallest majority.
pub const fn majority(nodes: u32) -> u32 {
    nodes / 2 + 1
}

/// The quorum rounds that a node has in progress.
///
/// `K` identifies a round and is usually the client's operation id. `T` is the state that the caller needs to continue after the
/// round, `M` is the protocol's message type, and `V` is the payload of an answer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Rounds<K, T, M, V> {
    open: BTreeMap<K, Round<T, M, V>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Round<T, M, V> {
    task: T,
    request: M,
    answers: BTreeMap<NodeId, V>,
}

impl<K, T, M, V> Default for Rounds<K, T, M, V> {
    fn default() -> Rounds<K, T, M, V> {
        Rounds { open: BTreeMap::new() }
    }
}

impl<K: Ord, T, M: Clone, V> Rounds<K, T, M, V> {
    /// Sends a request to all replicas, this one included, and waits for their answers. Replaces an open round with the same key.
    pub fn begin<A: Actor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, key: K, task: T, request: M) {
        ctx.broadcast(request.clone());
        ctx.send(ctx.node(), request.clone());
        self.open.insert(key, Round { task, request, answers: BTreeMap::new() });
    }

    /// Records a node's answer. If it completes a majority, ends the round and returns its task and all answers. Answers to
    /// finished rounds are ignored.
    pub fn answer<A: Actor<Message = M>>(
        &mut self,
        ctx: &Context<'_, A>,
        key: &K,
        from: NodeId,
        answer: V,
    ) -> Option<(T, BTreeMap<NodeId, V>)> {
        let round = self.open.get_mut(key)?;
        round.answers.insert(from, answer);
        if round.answers.len() < majority(ctx.nodes()) as usize {
            return None;
        }
        self.open.remove(key).map(|round| (round.task, round.answers))
    }

    /// Retransmits each open request to the nodes that have not answered. Call this from a timer if the network can lose
    /// messages.
    pub fn repeat<A: Actor<Message = M>>(&self, ctx: &mut Context<'_, A>) {
        for round in self.open.values() {
            let unanswered_nodes = ctx.others().iter().filter(|node| !round.answers.contains_key(node));
            for node in unanswered_nodes {
                ctx.send(node, round.request.clone());
            }
        }
    }
}
