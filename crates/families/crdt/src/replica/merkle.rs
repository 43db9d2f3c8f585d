//! Anti-entropy with Merkle trees (Merkle 1987; DeCandia et al. 2007, §4.7). A state is split into *pieces*, for example one per
//! key. The most significant bits of a piece's id select its leaf. Two replicas take turns descending into the subtrees whose
//! digests differ, and finally exchange the pieces in the differing leaves. The tree has a fanout of 16: the children of node n
//! are nodes 16n to 16n + 15 of the next level.
//!
//! Each replica compares a snapshot, taken when it first looks at its tree, so writes neither abort a comparison nor hide a
//! difference. The two snapshots are equal outside the differing leaves. A replica's snapshot and the peer's pieces therefore
//! give the join of both snapshots, which is a whole state, and safe to merge into any later state. The pieces alone are not:
//! their causal context also covers the keys that they omit.

use super::super::types::Crdt;
use super::merkle_tree::leaf_filter;
use super::message::{MerkleNode, MerkleProgress, Message, SharedState, VersionedState};
use super::node::{Ctx, Replica};
use super::options::Comparison;
use super::states::part_to_merge;
use crate::mistakes::Mistake;
use quorate_engine::{NodeId, SharedContent};
use std::rc::Rc;

impl Replica {
    /// If a peer's state digest differs from the local one, starts comparing Merkle trees or sends the full state.
    pub(super) fn handle_digest(&mut self, ctx: &mut Ctx<'_>, from: NodeId, their_digest: u64) {
        let own_digest = self.state.digest();
        if own_digest == their_digest {
            return;
        }
        match ctx.options().comparison {
            Comparison::Merkle => {
                let trees = &mut self.pinned.get_or_insert_default().trees;
                let root = trees.tree_of(&self.state, own_digest, ctx.options().merkle_depth).nodes(0, &[0]);
                let progress = MerkleProgress { sender_digest: own_digest, receiver_digest: their_digest, level: 0 };
                ctx.send(from, Message::MerkleNodes(progress, root));
                let snapshot = self.snapshot();
                self.pinned.get_or_insert_default().pin(from, snapshot);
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
        // At the root, no subtree has been skipped yet, so the comparison can use the current state.
        let snapshot = if progress.level == 0 { Some(self.snapshot()) } else { self.compared_snapshot(from, progress) };
        let Some(snapshot) = snapshot else { return };
        let own_digest = snapshot.data.digest();
        if own_digest == progress.sender_digest {
            return;
        }
        let pinned = self.pinned.get_or_insert_default();
        pinned.pin(from, snapshot.clone());
        let depth = ctx.options().merkle_depth;
        let tree = pinned.trees.tree_of(&snapshot.data, own_digest, depth);
        let level = progress.level + 1;
        let skips_nothing = level < depth && ctx.options().config.mistake == Some(Mistake::EqualSubtrees);
        let mut differing_children = Vec::new();
        for node in nodes {
            let own_children = tree.child_digests(progress.level, node.index);
            let differing = (0..16).filter(|&child| skips_nothing || own_children[child] != node.children[child]);
            differing_children.extend(differing.map(|child| node.index * 16 + child as u32));
        }
        let progress = progress_of_reply(progress, &snapshot, level);
        if level == depth || differing_children.is_empty() {
            let leaves = if level == depth { differing_children } else { Vec::new() };
            let pieces = pieces_of_leaves(&snapshot, &leaves, depth);
            return ctx.send(from, Message::Pieces { progress, leaves: Rc::new(leaves), pieces, wants_reply: true });
        }
        ctx.send(from, Message::MerkleNodes(progress, tree.nodes(level, &differing_children)));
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
        let Some(snapshot) = self.compared_snapshot(from, progress) else { return };
        let (config, depth) = (&ctx.options().config, ctx.options().merkle_depth);
        if wants_reply {
            let pieces = pieces_of_leaves(&snapshot, leaves, depth);
            let progress = progress_of_reply(progress, &snapshot, progress.level);
            ctx.send(from, Message::Pieces { progress, leaves: Rc::clone(leaves), pieces, wants_reply: false });
        }
        let mut joined = snapshot.data.clone();
        joined.merge_pieces(config, &their_pieces.data, &leaf_filter(leaves, depth));
        let new_data = joined.minimal_delta(config, &self.state);
        if self.state.digest() == progress.receiver_digest {
            self.state = joined;
        } else if new_data.is_some() {
            self.state.merge(config, part_to_merge(&joined, new_data.as_ref()));
        }
        if new_data.is_some() || !self.version_vector.covers(&their_pieces.version_vector) {
            self.finish_merge(ctx, new_data, &their_pieces.version_vector);
        }
    }

    /// The snapshot to which a peer's answer refers. `None` if this replica no longer has it; a later round then starts over.
    fn compared_snapshot(&mut self, peer: NodeId, progress: MerkleProgress) -> Option<SharedState> {
        let pinned = self.pinned.as_mut().and_then(|pinned| pinned.unpin(peer, progress.receiver_digest));
        if self.state.digest() == progress.receiver_digest { Some(self.snapshot()) } else { pinned }
    }
}

fn progress_of_reply(received: MerkleProgress, snapshot: &SharedState, level: u32) -> MerkleProgress {
    MerkleProgress { sender_digest: snapshot.data.digest(), receiver_digest: received.sender_digest, level }
}

fn pieces_of_leaves(snapshot: &SharedState, leaves: &[u32], depth: u32) -> SharedState {
    let data = snapshot.data.extract_pieces(&leaf_filter(leaves, depth));
    SharedContent::new(VersionedState { data, version_vector: snapshot.version_vector.clone() })
}
