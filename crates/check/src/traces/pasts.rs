//! Reachability in a graph, as vector clocks. Only the nodes of *chains* are recorded: sequences of nodes in which each node
//! reaches the previous one. Every node therefore reaches a prefix of each chain, and its clock holds the length of that prefix.
//!
//! A client that times out continues as a new process, so a history may have thousands of short chains. These get one bit per
//! node instead of a counter, so a clock is at most twice as large as a bit set of the recorded nodes.

use super::graph::{Components, Graph};
use crate::budget::{Budget, Exhausted};

const WORD_BITS: usize = u32::BITS as usize;

/// Where a clock stores the length of a chain's prefix.
#[derive(Clone, Copy)]
enum Slot {
    Counter {
        word: usize,
    },
    /// One bit per node of the chain, starting at the bit `first`.
    Bits {
        word: usize,
        first: usize,
        count: usize,
    },
}

/// The clocks of all nodes.
pub(super) struct Pasts {
    slots: Vec<Slot>,
    /// The chain and the 0-based position of each recorded node.
    places: Vec<Option<(u32, u32)>>,
    /// A clock begins with this many counters. Its other words hold bits.
    counter_count: usize,
    words_per_clock: usize,
    clocks: Vec<u32>,
}

impl Pasts {
    /// Computes the clocks. A path needs at least one edge, so a node reaches itself only if it lies on a cycle.
    pub(super) fn new(
        graph: &impl Graph,
        components: &Components,
        chains: &[Vec<usize>],
        budget: &mut Budget<'_>,
    ) -> Result<Pasts, Exhausted> {
        let mut pasts = Pasts::without_clocks(graph.node_count(), chains);
        let words = pasts.words_per_clock;
        budget.check_memory(pasts.bytes())?;
        pasts.clocks = vec![0; graph.node_count() * words];
        let mut clock = vec![0; words];
        for nodes in components.iter() {
            clock.fill(0);
            for next in nodes.iter().flat_map(|node| graph.successors(*node as usize)) {
                budget.spend(1 + words as u64 / 2)?;
                pasts.add_node(&mut clock, *next as usize);
            }
            for node in nodes {
                pasts.clocks[*node as usize * words..][..words].copy_from_slice(&clock);
            }
        }
        Ok(pasts)
    }

    fn without_clocks(node_count: usize, chains: &[Vec<usize>]) -> Pasts {
        let is_long = |chain: &&Vec<usize>| chain.len() > WORD_BITS / 2;
        let counter_count = chains.iter().filter(is_long).count();
        let (mut next_counter, mut next_bit) = (0, counter_count * WORD_BITS);
        let (mut slots, mut places) = (Vec::with_capacity(chains.len()), vec![None; node_count]);
        for (chain, index) in chains.iter().zip(0..) {
            chain.iter().zip(0..).for_each(|(node, position)| places[*node] = Some((index, position)));
            if is_long(&chain) {
                slots.push(Slot::Counter { word: next_counter });
                next_counter += 1;
            } else {
                if next_bit % WORD_BITS + chain.len() > WORD_BITS {
                    next_bit = next_bit.next_multiple_of(WORD_BITS);
                }
                slots.push(Slot::Bits { word: next_bit / WORD_BITS, first: next_bit % WORD_BITS, count: chain.len() });
                next_bit += chain.len();
            }
        }
        Pasts { slots, places, counter_count, words_per_clock: next_bit.div_ceil(WORD_BITS), clocks: Vec::new() }
    }

    /// Adds a node and its past to `clock`.
    fn add_node(&self, clock: &mut [u32], node: usize) {
        let (counters, bits) = clock.split_at_mut(self.counter_count);
        let (other_counters, other_bits) = self.clock(node).split_at(self.counter_count);
        counters.iter_mut().zip(other_counters).for_each(|(counter, other)| *counter = (*counter).max(*other));
        bits.iter_mut().zip(other_bits).for_each(|(word, other)| *word |= other);
        match self.places[node].map(|(chain, position)| (self.slots[chain as usize], position)) {
            Some((Slot::Counter { word }, position)) => clock[word] = clock[word].max(position + 1),
            Some((Slot::Bits { word, first, .. }, position)) => clock[word] |= 1 << (first + position as usize),
            None => {}
        }
    }

    fn clock(&self, node: usize) -> &[u32] {
        &self.clocks[node * self.words_per_clock..][..self.words_per_clock]
    }

    /// The number of nodes of a chain that `node` reaches. The chain must not be empty.
    pub(super) fn reached_count(&self, node: usize, chain: u32) -> u32 {
        match self.slots[chain as usize] {
            Slot::Counter { word } => self.clock(node)[word],
            Slot::Bits { word, first, count } => (self.clock(node)[word] >> first & ((1 << count) - 1)).trailing_ones(),
        }
    }

    /// Whether `node` reaches `target`, which must belong to a chain.
    pub(super) fn reaches(&self, node: usize, target: usize) -> bool {
        let (chain, position) = self.places[target].expect("the target belongs to a chain");
        position < self.reached_count(node, chain)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.places.len() as u64 * (size_of::<Option<(u32, u32)>>() + self.words_per_clock * size_of::<u32>()) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Random, unlimited_budget};
    use crate::traces::graph::tests::transitive_closure;
    use quorate_effort::effort;

    #[test]
    fn clocks_of_short_and_long_chains_agree_with_the_transitive_closure() {
        for seed in 0..effort(50, 500) {
            let mut random = Random::new(seed);
            let (mut graph, mut chains): (Vec<Vec<u32>>, Vec<Vec<usize>>) = Default::default();
            for _ in 0..=random.below(8) {
                let nodes = graph.len()..graph.len() + 1 + random.below(40) as usize;
                graph.extend(nodes.clone().map(|node| if node > nodes.start { vec![node as u32 - 1] } else { Vec::new() }));
                chains.push(nodes.filter(|_| !random.one_in(4)).collect());
            }
            let node_count = graph.len() as u64;
            for _ in 0..random.below(20) {
                graph[random.below(node_count) as usize].push(random.below(node_count) as u32);
            }
            let pasts = Pasts::new(&graph, &Components::new(&graph), &chains, &mut unlimited_budget()).expect("no limit");
            for (node, reached) in transitive_closure(&graph).iter().enumerate() {
                assert!(chains.iter().flatten().all(|target| pasts.reaches(node, *target) == reached[*target]), "seed {seed}");
            }
        }
    }
}
