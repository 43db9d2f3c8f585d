//! Guesses a serial order greedily, as a starting point for the solver. Transactions run in order of *deadline*: the earliest
//! response time of the transaction or of any successor in the dependency graph. A write waits until all reads of the previous
//! version have run. A *chain* is a sequence of consecutive versions of one key, from its *head* to its *tail*.

use crate::budget::{Budget, Exhausted};
use crate::isolation::edges::Layout;
use crate::isolation::graph::Graph;
use crate::isolation::groups::Groups;
use crate::isolation::read::{NONE, TracedHistory};
use crate::isolation::versions::{Chain, Versions};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Returns the position of each graph node in a greedy schedule. Falls back to deadline order if the scheduler gives up.
pub(super) fn initial_positions(
    trace: &TracedHistory<'_>,
    versions: &Versions,
    graph: &Graph,
    layout: Layout,
    budget: &mut Budget<'_>,
) -> Result<Vec<u32>, Exhausted> {
    let deadlines = find_deadlines(trace, graph, layout);
    let schedule = Scheduler::new(trace, versions, graph, layout).run(&deadlines, budget)?;
    let order = schedule.or_else(|| graph.topological_order_by(|node| deadlines[node as usize]));
    Ok(positions_of(order.expect("an acyclic graph has a topological order")))
}

/// Returns the position of each graph node in a topological order that prefers early deadlines; `None` if there is a cycle.
pub(super) fn positions_by_time(trace: &TracedHistory<'_>, graph: &Graph, layout: Layout) -> Option<Vec<u32>> {
    graph.topological_order()?;
    let deadlines = find_deadlines(trace, graph, layout);
    graph.topological_order_by(|node| deadlines[node as usize]).map(positions_of)
}

/// Inverts an order: maps each node to its position.
pub(super) fn positions_of(order: Vec<u32>) -> Vec<u32> {
    let mut positions = vec![0; order.len()];
    order.into_iter().zip(0..).for_each(|(node, index)| positions[node as usize] = index);
    positions
}

/// A node's deadline is the response time of its transaction (the invocation time for a start node), lowered to the earliest
/// deadline of its successors.
fn find_deadlines(trace: &TracedHistory<'_>, graph: &Graph, layout: Layout) -> Vec<i64> {
    let transaction_count = trace.transactions.len() as u32;
    let response_of = |transaction: u32| trace.operation(transaction).response.unwrap_or(i64::MAX);
    let own_deadline = |node: u32| match layout {
        Layout::PerTransaction if node < transaction_count => response_of(node),
        Layout::StartAndCommit if node < 2 * transaction_count && node.is_multiple_of(2) => trace.operation(node / 2).invoke,
        Layout::StartAndCommit if node < 2 * transaction_count => response_of(node / 2),
        _ => i64::MAX,
    };
    let mut deadlines: Vec<i64> = (0..graph.node_count()).map(own_deadline).collect();
    for node in graph.topological_order().expect("an acyclic graph has a topological order").into_iter().rev() {
        let earliest_successor = graph.targets(node).iter().map(|target| deadlines[*target as usize]).min();
        deadlines[node as usize] = deadlines[node as usize].min(earliest_successor.unwrap_or(i64::MAX));
    }
    deadlines
}

/// Simulates a database that delays a write until all reads of the previous version are done.
struct Scheduler<'s> {
    graph: &'s Graph,
    layout: Layout,
    transaction_count: u32,
    /// The chains whose relative order is undecided.
    chains: Vec<Chain>,
    /// The chains whose first version each transaction writes.
    heads_written_by: Groups,
    /// The chains whose last version each transaction writes.
    tails_written_by: Groups,
    /// The chains whose last version each transaction reads.
    tails_read_by: Groups,
    /// For each chain, the number of pending reads of its last version.
    pending_reads: Vec<u32>,
    is_tail_written: Vec<bool>,
    /// For each chain, the chain of the same key that was started just before it, or [`NONE`].
    previous_chain: Vec<u32>,
    /// For each key, the chain that was started last, or [`NONE`].
    current_chain: Vec<u32>,
    /// For each key, the nodes that wait until the last version of the current chain is written and read.
    waiting: Vec<Vec<u32>>,
    /// The nodes whose predecessors have all run, as (deadline, node).
    ready_queue: BinaryHeap<Reverse<(i64, u32)>>,
}

/// The scheduler gives up after this many visits per node, on average.
const VISITS_PER_NODE_MAX: u64 = 32;

impl<'s> Scheduler<'s> {
    fn new(trace: &TracedHistory<'_>, versions: &Versions, graph: &'s Graph, layout: Layout) -> Scheduler<'s> {
        let chains: Vec<Chain> = versions.chains_to_order().flatten().copied().collect();
        let (mut head_writers, mut tail_writers, mut tail_readers) = (Vec::new(), Vec::new(), Vec::new());
        for (chain, index) in chains.iter().zip(0..) {
            head_writers.push((versions.writer[chain.head as usize], index));
            tail_writers.push((versions.writer[chain.tail as usize], index));
            tail_readers.extend(versions.readers(chain.tail).iter().map(|reader| (*reader, index)));
        }
        let transaction_count = trace.transactions.len();
        Scheduler {
            graph,
            layout,
            transaction_count: transaction_count as u32,
            heads_written_by: Groups::new(transaction_count, head_writers.into_iter()),
            tails_written_by: Groups::new(transaction_count, tail_writers.into_iter()),
            tails_read_by: Groups::new(transaction_count, tail_readers.into_iter()),
            pending_reads: chains.iter().map(|chain| versions.readers(chain.tail).len() as u32).collect(),
            is_tail_written: vec![false; chains.len()],
            previous_chain: vec![NONE; chains.len()],
            current_chain: vec![NONE; trace.keys.len()],
            waiting: vec![Vec::new(); trace.keys.len()],
            ready_queue: BinaryHeap::new(),
            chains,
        }
    }

    /// Orders all nodes. Returns `None` if that takes more than [`VISITS_PER_NODE_MAX`] visits per node on average.
    fn run(mut self, deadlines: &[i64], budget: &mut Budget<'_>) -> Result<Option<Vec<u32>>, Exhausted> {
        let node_count = self.graph.node_count();
        let mut in_degrees = self.graph.in_degrees();
        let mut order = Vec::with_capacity(node_count as usize);
        let ready = (0..node_count).filter(|node| in_degrees[*node as usize] == 0);
        self.ready_queue = ready.map(|node| Reverse((deadlines[node as usize], node))).collect();
        let mut visits = 0;
        while order.len() < node_count as usize {
            let (node, is_forced) = match self.ready_queue.pop() {
                Some(Reverse((_, node))) => (node, false),
                None => {
                    budget.spend(self.waiting.len() as u64)?;
                    visits += self.waiting.len() as u64;
                    let Some(node) = self.unblock_most_urgent(deadlines) else { return Ok(None) };
                    (node, true)
                }
            };
            budget.spend(1)?;
            visits += 1;
            if visits > VISITS_PER_NODE_MAX * u64::from(node_count) {
                return Ok(None);
            }
            if !is_forced && let Some(key) = self.blocking_key(node) {
                self.waiting[key as usize].push(node);
                continue;
            }
            self.execute(node, deadlines);
            order.push(node);
            for target in self.graph.targets(node) {
                in_degrees[*target as usize] -= 1;
                if in_degrees[*target as usize] == 0 {
                    self.ready_queue.push(Reverse((deadlines[*target as usize], *target)));
                }
            }
        }
        Ok(Some(order))
    }

    /// Breaks a deadlock, which arises when an earlier guess was wrong. Releases only the node with the earliest deadline, so
    /// that the other nodes keep waiting.
    fn unblock_most_urgent(&mut self, deadlines: &[i64]) -> Option<u32> {
        let waiting_nodes = self.waiting.iter().zip(0..).flat_map(|(nodes, key)| nodes.iter().map(move |node| (*node, key)));
        let (node, key) = waiting_nodes.min_by_key(|(node, _)| (deadlines[*node as usize], *node))?;
        self.waiting[key as usize].retain(|other| *other != node);
        Some(node)
    }

    /// Returns (transaction, whether it starts at this node, whether it commits at this node); `None` if the node belongs to no
    /// transaction.
    fn transaction_at(&self, node: u32) -> Option<(u32, bool, bool)> {
        match self.layout {
            Layout::PerTransaction => (node < self.transaction_count).then_some((node, true, true)),
            Layout::StartAndCommit => {
                (node < 2 * self.transaction_count).then_some((node / 2, node.is_multiple_of(2), node % 2 == 1))
            }
        }
    }

    /// The key for which a node must wait, if any.
    fn blocking_key(&self, node: u32) -> Option<u32> {
        let (transaction, starts, commits) = self.transaction_at(node)?;
        let is_blocked = |chain: &&u32| {
            let current = self.current_chain[self.chains[**chain as usize].key as usize];
            // If this transaction has already started its chain, it waits for the chain before that one.
            let previous = if current == **chain { self.previous_chain[**chain as usize] } else { current };
            previous != NONE
                && ((starts && !self.is_tail_written[previous as usize])
                    || (commits && self.pending_reads[previous as usize] > 0))
        };
        let blocked_chain = self.heads_written_by.group(transaction).iter().find(is_blocked)?;
        Some(self.chains[*blocked_chain as usize].key)
    }

    /// Runs a node and updates the chains: a transaction reads at its start and writes at its commit.
    fn execute(&mut self, node: u32, deadlines: &[i64]) {
        let Some((transaction, starts, commits)) = self.transaction_at(node) else { return };
        if starts {
            for index in self.tails_read_by.range(transaction) {
                let chain = self.tails_read_by.items[index] as usize;
                self.pending_reads[chain] -= 1;
                if self.pending_reads[chain] == 0 {
                    self.wake(chain, deadlines);
                }
            }
            for &chain in self.heads_written_by.group(transaction) {
                let current = &mut self.current_chain[self.chains[chain as usize].key as usize];
                self.previous_chain[chain as usize] = std::mem::replace(current, chain);
            }
        }
        if commits {
            for index in self.tails_written_by.range(transaction) {
                let chain = self.tails_written_by.items[index] as usize;
                self.is_tail_written[chain] = true;
                self.wake(chain, deadlines);
            }
        }
    }

    /// Requeues the nodes that wait for the chain's key.
    fn wake(&mut self, chain: usize, deadlines: &[i64]) {
        let waiting = std::mem::take(&mut self.waiting[self.chains[chain].key as usize]);
        self.ready_queue.extend(waiting.into_iter().map(|node| Reverse((deadlines[node as usize], node))));
    }
}
