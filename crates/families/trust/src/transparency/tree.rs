//! Merkle trees and proofs by RFC 6962, from the crate ct-merkle, as values that nodes can hold and send.

use ct_merkle::mem_backed_tree::MemoryBackedTree;
use ct_merkle::{ConsistencyProof, HashableLeaf, InclusionProof, RootHash};
use quorate::prelude::*;
use quorate_engine::wire::FieldVisitor;
use sha2::Sha256;
use std::fmt;
use std::hash::{Hash, Hasher};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Root([u8; 32]);

impl Wire for Root {
    fn encode(&self, sink: &mut impl Sink) {
        self.0.iter().for_each(|byte| sink.u8(*byte));
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        self.0[..].wire_fields(visitor);
    }
}

/// The first digits tell the roots in a diagram apart.
impl fmt::Debug for Root {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:02x}{:02x}", self.0[0], self.0[1])
    }
}

/// The concatenated hashes of a proof of inclusion or consistency.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(crate) struct Proof(Vec<u8>);

impl Wire for Proof {
    fn encode(&self, sink: &mut impl Sink) {
        sink.bytes(&self.0);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        self.0.wire_fields(visitor);
    }

    fn wire_copy(&self) -> Option<Box<Self>> {
        Some(Box::new(self.clone()))
    }
}

/// Written like a hash, which diagrams leave out.
impl fmt::Debug for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}_hashes", self.0.len() / 32)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Head {
    pub(super) size: u64,
    pub(super) root: Root,
}

impl Head {
    fn to_root_hash(self) -> RootHash<Sha256> {
        RootHash::new(self.root.0.into(), self.size)
    }

    pub(super) fn includes(self, leaf: &impl HashableLeaf, index: u64, proof: &Proof) -> bool {
        let proof = InclusionProof::try_from_bytes(proof.0.clone());
        proof.is_ok_and(|proof| self.to_root_hash().verify_inclusion(leaf, index, &proof).is_ok())
    }

    pub(super) fn extends(self, old: Head, proof: &Proof) -> bool {
        let is_valid = |proof| self.to_root_hash().verify_consistency(&old.to_root_hash(), &proof).is_ok();
        old.size == 0 || old == self || ConsistencyProof::try_from_bytes(proof.0.clone()).is_ok_and(is_valid)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Tree<T: HashableLeaf>(MemoryBackedTree<Sha256, T>);

impl<T: HashableLeaf> Tree<T> {
    pub(super) fn new() -> Tree<T> {
        Tree(MemoryBackedTree::new())
    }

    pub(super) fn push(&mut self, leaf: T) {
        self.0.push(leaf);
    }

    pub(super) fn leaves(&self) -> &[T] {
        self.0.items()
    }

    pub(super) fn head(&self) -> Head {
        Head { size: self.0.len(), root: Root((*self.0.root().as_bytes()).into()) }
    }

    /// The proof is empty if the tree has no such index.
    pub(super) fn prove_inclusion(&self, index: u64) -> Proof {
        if index >= self.0.len() {
            return Proof::default();
        }
        Proof(self.0.prove_inclusion(index as usize).as_bytes().to_vec())
    }

    /// The proof is empty if none is needed, or if the tree is smaller than `old_size`.
    pub(super) fn prove_consistency(&self, old_size: u64) -> Proof {
        if old_size == 0 || old_size >= self.0.len() {
            return Proof::default();
        }
        Proof(self.0.prove_consistency((self.0.len() - old_size) as usize).as_bytes().to_vec())
    }
}

impl<T: HashableLeaf> PartialEq for Tree<T> {
    fn eq(&self, other: &Tree<T>) -> bool {
        self.head() == other.head()
    }
}

impl<T: HashableLeaf> Eq for Tree<T> {}

impl<T: HashableLeaf> Hash for Tree<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.head().hash(state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree_of<T: HashableLeaf>(leaves: impl IntoIterator<Item = T>) -> Tree<T> {
        let mut tree = Tree::new();
        leaves.into_iter().for_each(|leaf| tree.push(leaf));
        tree
    }

    /// The leaves and roots are those with which transparency-dev tests its implementations of RFC 6962.
    #[test]
    fn roots_are_those_of_rfc_6962() {
        let leaves: [&[u8]; 8] = [b"", b"\x00", b"\x10", b" !", b"01", b"@ABC", b"PQRSTUVW", b"`abcdefghijklmno"];
        for (size, expected) in [
            (0, "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
            (3, "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77"),
            (8, "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328"),
        ] {
            let root = tree_of(leaves[..size].iter().copied()).head().root;
            assert_eq!(root.0.map(|byte| format!("{byte:02x}")).concat(), expected, "{size} leaves");
        }
    }

    /// A tree that repeats the last hash of an odd level gives these lists one root (CVE-2012-2459).
    #[test]
    fn repeated_last_leaves_change_the_root() {
        let root = |leaves: &[u8]| tree_of(leaves.iter().map(|leaf| [*leaf])).head().root;
        assert_ne!(root(&[1, 2, 3, 4, 5, 6]), root(&[1, 2, 3, 4, 5, 6, 5, 6]));
    }

    #[test]
    fn proofs_hold_exactly_for_true_statements() {
        let list = |size: u8, changed: Option<u8>| tree_of((0..size).map(|leaf| [leaf, u8::from(changed == Some(leaf))]));
        for (size, other) in (0..12).flat_map(|size| (0..12).map(move |other| (size, other))) {
            let tree = list(size, None);
            let (inclusion, consistency) = (tree.prove_inclusion(other.into()), tree.prove_consistency(other.into()));
            assert_eq!(tree.head().includes(&[other, 0], other.into(), &inclusion), other < size);
            assert!(!tree.head().includes(&[other, 1], other.into(), &inclusion));
            assert_eq!(tree.head().extends(list(other, None).head(), &consistency), other <= size);
            assert!((0..other).all(|changed| !tree.head().extends(list(other, Some(changed)).head(), &consistency)));
        }
    }
}
