//! Quorum rounds: a node sends a request to some or all nodes, and waits until enough of them have answered.

use quorate_engine::collections::ChunkMap;
use quorate_engine::{Actor, Context, NodeId};
use std::collections::BTreeMap;

/// The number of nodes in the smallest majority.
///
/// ```
/// # use quorate_harness::rounds::majority;
/// // Half of the nodes are not a majority, so four nodes tolerate no more crashes than three.
/// assert_eq!([3, 4, 5].map(majority), [2, 3, 3]);
/// ```
pub const fn majority(nodes: u32) -> u32 {
    nodes / 2 + 1
}

/// How many of the nodes of a round must answer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Quorum {
    /// More than half of them.
    Majority,
    /// All of them.
    All,
    /// This many of them, such as the R or the W of a quorum store.
    AtLeast(u32),
}

/// The quorum rounds that a node has in progress.
///
/// `K` identifies a round and is usually the client's operation id. `T` is the state that the caller needs to continue after the
/// round, `M` is the protocol's message type, and `V` is the payload of an answer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Rounds<K, T, M, V> {
    open: ChunkMap<K, Round<T, M, V>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Round<T, M, V> {
    task: T,
    request: M,
    /// The nodes that were asked, in ascending order. `None` stands for all nodes.
    members: Option<Vec<NodeId>>,
    quorum_size: u32,
    answers: BTreeMap<NodeId, V>,
}

impl<K, T, M, V> Default for Rounds<K, T, M, V> {
    fn default() -> Rounds<K, T, M, V> {
        Rounds { open: ChunkMap::new() }
    }
}

impl<K: Ord, T, M: Clone, V> Rounds<K, T, M, V> {
    /// Sends a request to all replicas, this one included, and waits for their answers. Replaces an open round with the same key.
    pub fn begin<A: Actor<Message = M>>(&mut self, ctx: &mut Context<'_, A>, key: K, task: T, request: M) {
        ctx.broadcast(request.clone());
        ctx.send(ctx.node(), request.clone());
        self.open
            .insert(key, Round { task, request, members: None, quorum_size: majority(ctx.nodes()), answers: BTreeMap::new() });
    }

    /// Like [`Rounds::begin`], but asks only `members`, which need not include this node, and waits for `quorum` of them.
    ///
    /// # Panics
    /// If the quorum is empty, or larger than the number of distinct members.
    #[track_caller]
    pub fn begin_among<A: Actor<Message = M>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        members: impl IntoIterator<Item = NodeId>,
        quorum: Quorum,
        key: K,
        task: T,
        request: M,
    ) {
        let mut members: Vec<NodeId> = members.into_iter().collect();
        members.sort_unstable();
        members.dedup();
        let member_count = members.len() as u32;
        let quorum_size = match quorum {
            Quorum::Majority => majority(member_count),
            Quorum::All => member_count,
            Quorum::AtLeast(count) => count,
        };
        assert!(
            (1..=member_count).contains(&quorum_size),
            "a round among {member_count} nodes cannot wait for {quorum_size} answers"
        );
        members.iter().for_each(|member| ctx.send(*member, request.clone()));
        self.open.insert(key, Round { task, request, members: Some(members), quorum_size, answers: BTreeMap::new() });
    }

    /// Records a node's answer. If it completes the quorum, ends the round and returns its task and all answers. Answers to
    /// finished rounds, and from nodes that were not asked, are ignored.
    pub fn answer<A: Actor<Message = M>>(
        &mut self,
        _ctx: &Context<'_, A>,
        key: &K,
        from: NodeId,
        answer: V,
    ) -> Option<(T, BTreeMap<NodeId, V>)> {
        self.answer_if(key, from, answer, |_, _| true)
    }

    /// Like [`Rounds::answer`], but the round ends only if `is_enough` also accepts its task and answers. This expresses weighted
    /// votes, grids, a majority in each region, or f + 1 equal answers.
    pub fn answer_if(
        &mut self,
        key: &K,
        from: NodeId,
        answer: V,
        is_enough: impl FnOnce(&T, &BTreeMap<NodeId, V>) -> bool,
    ) -> Option<(T, BTreeMap<NodeId, V>)> {
        let round = self.open.get_mut(key)?;
        if round.members.as_ref().is_some_and(|members| members.binary_search(&from).is_err()) {
            return None;
        }
        round.answers.insert(from, answer);
        let is_complete = round.answers.len() >= round.quorum_size as usize && is_enough(&round.task, &round.answers);
        if is_complete { self.abandon(key) } else { None }
    }

    /// Ends a round without a quorum, for example at a timeout. Returns its task and the answers so far.
    pub fn abandon(&mut self, key: &K) -> Option<(T, BTreeMap<NodeId, V>)> {
        self.open.remove(key).map(|round| (round.task, round.answers))
    }

    /// Whether no round is in progress.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Retransmits each open request to the nodes that have not answered. Call this from a timer if the network can lose
    /// messages.
    pub fn repeat<A: Actor<Message = M>>(&self, ctx: &mut Context<'_, A>) {
        for round in self.open.values() {
            let asked_nodes = round.members.clone().unwrap_or_else(|| ctx.others().iter().collect());
            for node in asked_nodes.into_iter().filter(|node| !round.answers.contains_key(node)) {
                ctx.resend(node, round.request.clone());
            }
        }
    }
}
