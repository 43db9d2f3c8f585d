//! The faults that are still in effect at the end of a run. The checks of liveness must allow for them.

use quorate::prelude::*;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;

/// A protocol that repeats its messages must make progress on links that lose up to this share of them.
pub(crate) const TOLERATED_LOSS: f64 = 0.2;
const NORMAL_SPEED_PERMILLE: u32 = 1_000;

#[derive(Default)]
pub(crate) struct LastingFaults {
    partitions: ChunkMap<u32, Partition>,
    degradations: ChunkSet<u32>,
    /// Nodes that are up but may not answer, each with its condition.
    impaired: ChunkSet<(NodeId, &'static str)>,
    has_lossy_link: bool,
}

impl LastingFaults {
    pub(crate) fn of(setup: &Setup, outcome: &Outcome, tolerated_loss: f64) -> LastingFaults {
        let mut faults = Vec::new();
        for record in &outcome.strikes {
            faults.extend(record.instants.iter().map(|&(at, target)| (at, record.fault_at(target, setup.nodes))));
        }
        faults.compact_sort_by_key(|(at, _)| *at);
        let mut links = setup.network.links.iter();
        let has_lossy_link =
            links.any(|link| link.loss.to_f64() > tolerated_loss || link.bursts.is_some() || link.corruption.is_some());
        let mut lasting = LastingFaults { has_lossy_link, ..LastingFaults::default() };
        faults.into_iter().for_each(|(_, fault)| lasting.apply(fault));
        lasting
    }

    fn apply(&mut self, fault: Fault) {
        match fault {
            Fault::Partition(id, partition) => _ = self.partitions.insert(id, partition),
            Fault::Heal(id) => _ = self.partitions.remove(&id),
            Fault::Degrade(id, _) => _ = self.degradations.insert(id),
            Fault::Mend(id) => _ = self.degradations.remove(&id),
            Fault::Pause(nodes) => self.set_condition(&nodes, "is paused", true),
            Fault::Resume(nodes) | Fault::Crash(nodes, _) => self.set_condition(&nodes, "is paused", false),
            Fault::Slow(nodes, factor) => self.set_condition(&nodes, "is slow", factor > NORMAL_SPEED_PERMILLE),
            Fault::SlowDisk(nodes, factor) => self.set_condition(&nodes, "has a slow disk", factor > NORMAL_SPEED_PERMILLE),
            _ => {}
        }
    }

    fn set_condition(&mut self, nodes: &NodeSet, condition: &'static str, applies: bool) {
        self.impaired.retain(|(node, other)| *other != condition || !nodes.contains(*node));
        self.impaired.extend(nodes.iter().filter(|_| applies).map(|node| (node, condition)));
    }

    /// Whether a partition blocks either direction between two nodes.
    pub(crate) fn separates(&self, a: NodeId, b: NodeId) -> bool {
        self.partitions.values().any(|partition| {
            let (a_sets, b_sets) = (partition.containing_sets(a), partition.containing_sets(b));
            partition.blocks(a_sets, b_sets) || partition.blocks(b_sets, a_sets)
        })
    }

    /// Describes a fault other than a partition that may keep running nodes from answering.
    pub(crate) fn impairment(&self) -> Option<String> {
        let impaired_node = self.impaired.first().map(|(node, condition)| format!("{node} {condition} at the end"));
        impaired_node
            .or_else(|| (!self.degradations.is_empty()).then(|| "links are degraded at the end".to_string()))
            .or_else(|| self.has_lossy_link.then(|| "the links lose messages".to_string()))
    }

    /// Describes any fault that may keep running nodes from answering.
    pub(crate) fn obstacle(&self) -> Option<String> {
        self.impairment().or_else(|| (!self.partitions.is_empty()).then(|| "a partition lasts until the end".to_string()))
    }
}
