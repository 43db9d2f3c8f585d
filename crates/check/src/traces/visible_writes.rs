//! Finds the writes that each read must see, and the order of the writes that follows. The causal and session checkers supply a
//! graph whose first nodes are the events, and in which each event reaches the writes that it must see.

use super::graph::{CompactGraph, Components, Graph, shortest_path, shortest_path_to_any};
use super::pasts::Pasts;
use super::{AccessTrace, Source};
use crate::budget::{Budget, Exhausted};
use crate::history::Value;
use quorate_collections::{ChunkMap, CompactSort};
use std::ops::Range;

/// A node of a chain (see [`Pasts`]). Reaching it means seeing `event` if that is a write, and else the writes that it returned.
pub(crate) struct Link {
    pub(crate) node: usize,
    pub(crate) event: usize,
}

/// The first position in a chain that makes a write visible.
#[derive(Clone, Copy)]
struct Sighting {
    chain: u32,
    position: u32,
    write: u32,
}

pub(crate) struct VisibleWrites<'a> {
    trace: &'a AccessTrace<'a>,
    components: Components,
    pasts: Pasts,
    /// Sorted by key, chain and position.
    sightings: Vec<Sighting>,
    /// For each key, the range of `sightings` of each chain that has any.
    runs: ChunkMap<Value, Vec<Range<usize>>>,
}

impl<'a> VisibleWrites<'a> {
    pub(crate) fn new(
        trace: &'a AccessTrace<'a>,
        graph: &CompactGraph,
        chains: &[Vec<Link>],
        budget: &mut Budget<'_>,
    ) -> Result<VisibleWrites<'a>, Exhausted> {
        let components = Components::new(graph);
        let nodes: Vec<Vec<usize>> = chains.iter().map(|links| links.iter().map(|link| link.node).collect()).collect();
        let pasts = Pasts::new(graph, &components, &nodes, budget)?;
        let (mut sightings, mut latest_chains) = (Vec::new(), vec![None; trace.events.len()]);
        for (links, chain) in chains.iter().zip(0..) {
            for (Link { event, .. }, position) in links.iter().zip(0..) {
                let writes = if trace.is_write(*event) { std::slice::from_ref(event) } else { trace.writes_returned(*event) };
                let new_writes = writes.iter().filter(|write| latest_chains[**write].replace(chain) != Some(chain));
                sightings.extend(new_writes.map(|write| Sighting { chain, position, write: *write as u32 }));
            }
        }
        let key = |sighting: &Sighting| trace.events[sighting.write as usize].key;
        sightings.compact_sort_by_key(key);
        let (mut runs, mut start) = (ChunkMap::<_, Vec<_>>::new(), 0);
        for run in sightings.chunk_by(|one, next| (key(one), one.chain) == (key(next), next.chain)) {
            runs.entry(key(&run[0])).or_default().push(start..start + run.len());
            start += run.len();
        }
        Ok(VisibleWrites { trace, components, pasts, sightings, runs })
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.pasts.bytes() + size_of_val(&self.sightings[..]) as u64
    }

    /// Whether `node` reaches `target`, which must belong to a chain.
    pub(crate) fn reaches(&self, node: usize, target: usize) -> bool {
        self.pasts.reaches(node, target)
    }

    /// The first event for which `is_wanted` holds and that reaches itself.
    pub(crate) fn first_on_cycle(&self, is_wanted: impl Fn(usize) -> bool) -> Option<usize> {
        self.components.nodes_on_cycles().filter(|node| *node < self.trace.events.len() && is_wanted(*node)).min()
    }

    /// The writes to the key of `read` that it must see. A write may occur once for each chain.
    pub(crate) fn seen_by(
        &self,
        read: usize,
        budget: &mut Budget<'_>,
    ) -> Result<impl Iterator<Item = usize> + use<'_, 'a>, Exhausted> {
        let prefixes: Vec<Range<usize>> = self.prefixes(read, |sighting| self.is_reached(read, sighting), budget)?.collect();
        budget.spend(prefixes.iter().map(|prefix| prefix.len() as u64).sum())?;
        Ok(prefixes.into_iter().flatten().map(|index| self.sightings[index].write as usize))
    }

    /// Like [`VisibleWrites::seen_by`], but only the last write of each chain.
    pub(crate) fn latest_seen_by(
        &self,
        read: usize,
        budget: &mut Budget<'_>,
    ) -> Result<impl Iterator<Item = usize> + use<'_, 'a>, Exhausted> {
        let prefixes = self.prefixes(read, move |sighting| self.is_reached(read, sighting), budget)?;
        Ok(prefixes.map(|prefix| self.sightings[prefix.end - 1].write as usize))
    }

    /// The last write of each chain to the key of `read` for which `is_seen` holds. It must hold for a prefix of each chain.
    pub(crate) fn latest_where(
        &self,
        read: usize,
        is_seen: impl Fn(usize) -> bool,
        budget: &mut Budget<'_>,
    ) -> Result<Vec<usize>, Exhausted> {
        let prefixes = self.prefixes(read, |sighting| is_seen(sighting.write as usize), budget)?;
        Ok(prefixes.map(|prefix| self.sightings[prefix.end - 1].write as usize).collect())
    }

    fn is_reached(&self, node: usize, sighting: &Sighting) -> bool {
        sighting.position < self.pasts.reached_count(node, sighting.chain)
    }

    /// For each chain, the first sightings of the key of `read` for which `is_seen` holds, if there are any.
    fn prefixes<F: Fn(&Sighting) -> bool>(
        &self,
        read: usize,
        is_seen: F,
        budget: &mut Budget<'_>,
    ) -> Result<impl Iterator<Item = Range<usize>> + use<'_, 'a, F>, Exhausted> {
        let runs = self.runs.get(&self.trace.events[read].key).map_or(&[][..], Vec::as_slice);
        budget.spend(1 + runs.len() as u64)?;
        let prefixes = runs.iter().map(move |run| run.start..run.start + self.sightings[run.clone()].partition_point(&is_seen));
        Ok(prefixes.filter(|prefix| !prefix.is_empty()))
    }

    /// Finds a cycle in the order of the writes. `graph` must be the acyclic graph from which `self` was built. In addition to its
    /// edges, the write that a read returned follows the other writes that the read must see, and each element of a list follows
    /// the previous one. Each node of the result follows the next, and the last follows the first.
    pub(crate) fn find_order_cycle(
        &self,
        graph: &CompactGraph,
        budget: &mut Budget<'_>,
    ) -> Result<Option<Vec<usize>>, Exhausted> {
        let order = self.order_graph(graph, budget)?;
        let is_write = |node: &usize| *node < self.trace.events.len() && self.trace.is_write(*node);
        // A write may reach itself through the sightings of a read that returned it, so a cycle needs a second write.
        let components = Components::new(&order);
        let cyclic = components.iter().filter(|nodes| nodes.len() > 1);
        let mut writes = cyclic.map(|nodes| nodes.iter().map(|node| *node as usize).filter(is_write).collect::<Vec<_>>());
        let Some(mut writes) = writes.find(|writes| writes.len() > 1) else { return Ok(None) };
        writes.sort_unstable();
        let is_other_write = |node: usize| writes[1..].binary_search(&node).is_ok();
        let mut cycle = shortest_path_to_any(&order, writes[0], is_other_write, budget)?.expect("a component is connected");
        let other_write = cycle.pop().expect("a path has an end");
        cycle.extend(shortest_path(&order, other_write, writes[0], budget)?.expect("a component is connected"));
        cycle.pop();
        cycle.retain(|node| *node < graph.node_count());
        Ok(Some(cycle))
    }

    /// Extends `graph` by the edges that reads imply. Each sighting gets a node that reaches its write and the previous sighting
    /// of its key and chain, so a read adds at most one edge per chain.
    fn order_graph(&self, graph: &CompactGraph, budget: &mut Budget<'_>) -> Result<CompactGraph, Exhausted> {
        const BYTES_PER_EDGE: u64 = 24;
        let sighting_node = |index: usize| graph.node_count() + index;
        let mut edges: Vec<(u32, u32)> = Vec::new();
        for read in 0..self.trace.events.len() {
            match self.trace.source(read) {
                Some(Source::Write(source)) => {
                    let latest =
                        self.prefixes(read, |sighting| self.is_reached(read, sighting), budget)?.map(|seen| seen.end - 1);
                    let is_new = |index: &usize| !self.is_reached(*source, &self.sightings[*index]);
                    edges.extend(latest.filter(is_new).map(|index| (*source as u32, sighting_node(index) as u32)));
                }
                Some(Source::List(list)) => edges.extend(list.windows(2).map(|pair| (pair[1] as u32, pair[0] as u32))),
                _ => continue,
            }
            budget.check_memory(self.bytes() + BYTES_PER_EDGE * edges.len() as u64)?;
        }
        edges.sort_unstable();
        edges.dedup();
        let (mut order, mut rest) = (CompactGraph::default(), &edges[..]);
        for node in 0..graph.node_count() {
            let added;
            (added, rest) = rest.split_at(rest.iter().take_while(|(from, _)| *from as usize == node).count());
            order.add_node(graph.successors(node).iter().chain(added.iter().map(|(_, to)| to)).map(|next| *next as usize));
        }
        for run in self.runs.values().flatten() {
            for index in run.clone() {
                let previous = (index > run.start).then(|| sighting_node(index - 1));
                order.add_node(previous.into_iter().chain([self.sightings[index].write as usize]));
            }
        }
        Ok(order)
    }
}
