//! A comparison of Merkle trees enters only the subtrees that differ (DeCandia et al. 2007, §4.7). The digests on both sides
//! follow from a message and its answer.

use super::super::merkle_tree::{add_child_digest, leaf_digests, leaf_filter};
use super::super::message::{MerkleNode, SharedState};
use crate::types::Crdt;
use crate::types::causal::CONTEXT_PIECE_ID;
use quorate_epidemic::costs::require;

pub(super) fn check_subtrees(theirs: &[MerkleNode], sent: &[MerkleNode]) -> Result<(), String> {
    require(sent.is_sorted_by(|a, b| a.index < b.index), "a subtree appears twice")?;
    sent.iter().try_for_each(|node| {
        let children = (0..).zip(node.children).filter(|(_, digest)| *digest != 0);
        check_differs(theirs, node.index, children.fold(0, |sum, (child, digest)| add_child_digest(sum, child, digest)))
    })
}

pub(super) fn check_leaves(theirs: &[MerkleNode], leaves: &[u32], pieces: &SharedState, depth: u32) -> Result<(), String> {
    let digests = leaf_digests(&pieces.data, depth);
    let digest_of = |leaf| digests.binary_search_by_key(leaf, |(leaf, _)| *leaf).map_or(0, |index| digests[index].1);
    leaves.iter().try_for_each(|leaf| check_differs(theirs, *leaf, digest_of(leaf)))?;
    check_pieces(leaves, pieces, depth)
}

pub(super) fn check_pieces(leaves: &[u32], pieces: &SharedState, depth: u32) -> Result<(), String> {
    let (is_wanted, mut extra_count) = (leaf_filter(leaves, depth), 0);
    pieces.data.for_each_piece(&mut |id, _| extra_count += u32::from(id != CONTEXT_PIECE_ID && !is_wanted(id)));
    require(extra_count == 0, format_args!("{extra_count} of the pieces lie in equal leaves"))
}

/// A parent that `theirs` omits is equal on both sides.
fn check_differs(theirs: &[MerkleNode], index: u32, digest: u64) -> Result<(), String> {
    let parent = theirs.binary_search_by_key(&(index / 16), |node| node.index);
    let differs = parent.is_ok_and(|parent| theirs[parent].children[index as usize % 16] != digest);
    require(differs, format_args!("subtree {index} is equal on both sides"))
}
