//! Anti-entropy with Merkle trees (Merkle 1987; DeCandia et al. 2007, §4.7). A state is split into *pieces*, for example one per
//! key. The most significant bits of a piece's id select its leaf. Two replicas take turns descending into the subtrees whose
//! digests differ, and finally exchange the pieces in the differing leaves. The tree has a fanout of 16: the children of node n
//! are nodes 16n to 16n + 15 of the next level.

use super::super::types::Crdt;
use super::message::{MerkleNode, MerkleProgress, Message, SharedState};
use super::node::{Ctx, Replica};
use super::options::Comparison;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, Wire};
use std::rc::Rc;

/// For each level, root first: a map from node index to digest. An empty subtree has no entry, and its digest counts as 0.
type MerkleTree = Vec<ChunkMap<u32, u64>>;

impl MerkleProgress {
    /// The progress to send in a reply at `level`: the sender's and the receiver's digests are swapped.
    fn for_reply(self, level: u32) -> MerkleProgress {
        MerkleProgress { sender_digest: self.receiver_digest, receiver_digest: self.sender_digest, level }
    }
}

impl Replica {
    /// If a peer's state digest differs from the local one, starts comparing Merkle trees or sends the full state.
    pub(super) fn handle_digest(&mut self, ctx: &mut Ctx<'_>, from: NodeId, their_digest: u64) {
        let own_digest = self.state.digest();
        if own_digest == their_digest {
            return;
        }
        match ctx.options().comparison {
            Comparison::Merkle => {
                let root = nodes_with_child_digests(&self.build_tree(ctx.options().merkle_depth), 0, &[0]);
                let progress = MerkleProgress { sender_digest: own_digest, receiver_digest: their_digest, level: 0 };
                ctx.send(from, Message::MerkleNodes(progress, root));
            }
            Comparison::Full | Comparison::Digest => ctx.send(from, Message::PushPull(self.snapshot())),
        }
    }

    /// Compares a peer's child digests with the local tree. Replies with the next level below the differing children, or with the
    /// pieces themselves if those children are leaves.
    pub(super) fn handle_merkle_nodes(
        &mut self,
        ctx: &mut Ctx<'_>,
        from: NodeId,
        progress: MerkleProgress,
        nodes: &[MerkleNode],
    ) {
        if progress.receiver_digest != self.state.digest() {
            return; // the state changed during the comparison; a later round starts over
        }
        let depth = ctx.options().merkle_depth;
        let tree = self.build_tree(depth);
        let level = progress.level + 1;
        let differs = |(child, digest): &(u32, &u64)| tree[level as usize].get(child).copied().unwrap_or(0) != **digest;
        let their_children = nodes.iter().flat_map(|node| (node.index * 16..).zip(&node.children));
        let differing_children: Vec<u32> = their_children.filter(differs).map(|(child, _)| child).collect();
        let progress = progress.for_reply(level);
        if level == depth || differing_children.is_empty() {
            let leaves = if level == depth { differing_children } else { Vec::new() };
            let pieces = self.pieces_of_leaves(ctx, &leaves);
            return ctx.send(from, Message::Pieces { progress, leaves: Rc::new(leaves), pieces, wants_reply: true });
        }
        ctx.send(from, Message::MerkleNodes(progress, nodes_with_child_digests(&tree, level, &differing_children)));
    }

    /// Merges a peer's pieces of the differing leaves, and answers with this replica's pieces if the peer wants them.
    pub(super) fn handle_pieces(
        &mut self,
        ctx: &mut Ctx<'_>,
        from: NodeId,
        progress: MerkleProgress,
        leaves: &Rc<Vec<u32>>,
        their_pieces: &SharedState,
        wants_reply: bool,
    ) {
        if self.state.digest() != progress.receiver_digest {
            return; // the state changed during the comparison; a later round starts over
        }
        if wants_reply {
            let pieces = self.pieces_of_leaves(ctx, leaves);
            let progress = progress.for_reply(progress.level);
            ctx.send(from, Message::Pieces { progress, leaves: Rc::clone(leaves), pieces, wants_reply: false });
        }
        let (config, depth) = (&ctx.options().config, ctx.options().merkle_depth);
        let state_before = self.state.clone();
        self.state.merge_pieces(config, &their_pieces.data, &leaf_filter(leaves, depth));
        let new_data = self.state.minimal_delta(config, &state_before);
        if new_data.is_some() || !self.version_vector.covers(&their_pieces.version_vector) {
            self.finish_merge(ctx, new_data, &their_pieces.version_vector);
        }
    }

    /// Extracts the pieces of the local state that belong to `leaves`.
    fn pieces_of_leaves(&self, ctx: &Ctx<'_>, leaves: &[u32]) -> SharedState {
        self.with_version_vector(self.state.extract_pieces(&leaf_filter(leaves, ctx.options().merkle_depth)))
    }

    /// Builds the tree of the current state. A leaf's digest is the sum of its pieces' hashes. A parent's digest is the sum of
    /// its children's digests, each mixed with the child's index.
    fn build_tree(&self, depth: u32) -> MerkleTree {
        let mut leaves: ChunkMap<u32, u64> = ChunkMap::new();
        self.state.for_each_piece(&mut |piece_id, hash| {
            let sum = leaves.entry(leaf_index(piece_id, depth)).or_default();
            *sum = sum.wrapping_add(hash);
        });
        let mut levels = vec![leaves];
        for _ in 0..depth {
            let mut parents: ChunkMap<u32, u64> = ChunkMap::new();
            for (child, digest) in levels.last().expect("the leaf level is always present") {
                let sum = parents.entry(child / 16).or_default();
                *sum = sum.wrapping_add((u64::from(child % 16) ^ digest.rotate_left(17)).wire_digest());
            }
            levels.push(parents);
        }
        levels.reverse();
        levels
    }
}

/// Returns the nodes at `level` whose indices are in `parents`, each with the digests of its children.
fn nodes_with_child_digests(tree: &MerkleTree, level: u32, parents: &[u32]) -> Rc<Vec<MerkleNode>> {
    let next_level = &tree[level as usize + 1];
    let child_digests =
        |node: u32| std::array::from_fn(|child| next_level.get(&(node * 16 + child as u32)).copied().unwrap_or(0));
    Rc::new(parents.iter().map(|index| MerkleNode { index: *index, children: child_digests(*index) }).collect())
}

/// Returns a predicate that tests whether a piece id belongs to one of `leaves`. `leaves` must be sorted.
fn leaf_filter(leaves: &[u32], depth: u32) -> impl Fn(u64) -> bool {
    move |piece_id| leaves.binary_search(&leaf_index(piece_id, depth)).is_ok()
}

/// The index of the leaf that holds a piece: the top `4 * depth` bits of the piece's id.
fn leaf_index(piece_id: u64, depth: u32) -> u32 {
    (piece_id >> (64 - 4 * depth)) as u32
}
