//! A compact set of nodes, stored as a bitmask.

use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Wire)]
pub struct NodeBitSet {
    /// Node `i` is bit `i % 64` of word `i / 64`. Invariant: the last word is nonzero, so that equal sets have equal
    /// representations.
    words: Vec<u64>,
}

impl std::fmt::Debug for NodeBitSet {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_list().entries(self.iter()).finish()
    }
}

impl NodeBitSet {
    pub fn singleton(node: NodeId) -> NodeBitSet {
        NodeBitSet::from_iter([node])
    }

    pub fn range(start: u32, end: u32) -> NodeBitSet {
        let below = |bound: u32, word: u32| u64::MAX.checked_shr(64 - bound.saturating_sub(64 * word).min(64)).unwrap_or(0);
        let word_count = if start < end { end.div_ceil(64) } else { 0 };
        NodeBitSet { words: (0..word_count).map(|word| below(end, word) & !below(start, word)).collect() }
    }

    /// Adds a node. Returns whether it was newly added.
    pub fn insert(&mut self, node: NodeId) -> bool {
        let (word_index, mask) = (node.index() / 64, 1 << (node.0 % 64));
        if self.words.len() <= word_index {
            self.words.resize(word_index + 1, 0);
        }
        let is_new = self.words[word_index] & mask == 0;
        self.words[word_index] |= mask;
        is_new
    }

    /// Adds all nodes of `other`. Returns whether the set grew.
    pub fn insert_all(&mut self, other: &NodeBitSet) -> bool {
        if self.words.len() < other.words.len() {
            self.words.resize(other.words.len(), 0);
        }
        let mut has_grown = false;
        for (own_word, other_word) in self.words.iter_mut().zip(&other.words) {
            has_grown |= other_word & !*own_word != 0;
            *own_word |= other_word;
        }
        has_grown
    }

    pub fn remove(&mut self, node: NodeId) {
        if let Some(word) = self.words.get_mut(node.index() / 64) {
            *word &= !(1 << (node.0 % 64));
        }
        while self.words.last() == Some(&0) {
            self.words.pop();
        }
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.words.get(node.index() / 64).is_some_and(|word| word >> (node.0 % 64) & 1 == 1)
    }

    pub fn is_superset(&self, other: &NodeBitSet) -> bool {
        other.words.len() <= self.words.len()
            && other.words.iter().zip(&self.words).all(|(other_word, own_word)| other_word & !own_word == 0)
    }

    pub fn count(&self) -> u32 {
        self.words.iter().map(|word| word.count_ones()).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// The nodes in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> + '_ {
        (0..).zip(&self.words).flat_map(|(index, &word)| {
            let remainders = std::iter::successors(Some(word), |rest| Some(rest & rest.wrapping_sub(1)));
            remainders.take_while(|rest| *rest != 0).map(move |rest| NodeId(64 * index + rest.trailing_zeros()))
        })
    }
}

impl FromIterator<NodeId> for NodeBitSet {
    fn from_iter<Nodes: IntoIterator<Item = NodeId>>(nodes: Nodes) -> NodeBitSet {
        let mut set = NodeBitSet::default();
        nodes.into_iter().for_each(|node| _ = set.insert(node));
        set
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_the_nodes_between_its_bounds() {
        let bounds = [0, 1, 63, 64, 65, 128, 200];
        for (start, end) in bounds.into_iter().flat_map(|start| bounds.map(|end| (start, end))) {
            assert_eq!(NodeBitSet::range(start, end), (start..end).map(NodeId).collect());
        }
    }

    #[test]
    fn nodes_can_be_added_removed_and_compared() {
        let mut nodes = NodeBitSet::range(60, 70);
        assert!(!nodes.insert(NodeId(63)) && nodes.insert(NodeId(2)));
        assert_eq!(nodes.count(), 11);
        assert!(nodes.contains(NodeId(2)) && !nodes.contains(NodeId(3)) && !nodes.contains(NodeId(500)));
        assert!(nodes.is_superset(&NodeBitSet::singleton(NodeId(69))) && !nodes.is_superset(&NodeBitSet::range(60, 71)));
        assert!(nodes.insert_all(&NodeBitSet::singleton(NodeId(200))) && !nodes.insert_all(&NodeBitSet::singleton(NodeId(200))));
        nodes.remove(NodeId(200));
        nodes.remove(NodeId(2));
        assert_eq!(nodes, NodeBitSet::range(60, 70));
        assert_eq!(nodes.iter().map(|node| node.0).collect::<Vec<_>>(), (60..70).collect::<Vec<_>>());
    }
}
