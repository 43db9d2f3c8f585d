//! Tells who was cut off from whom: by a partition, by missing links, or by nodes that were down on every path.

use super::{FaultTimeline, Impairment};
use crate::base::collections::ChunkSet;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::config::cuts::{as_cut, reverse_cut};
use crate::config::fault::{Fault, Partition};
use crate::config::setup::NetworkChange;
use crate::config::topology::Graph;
use crate::config::topology::overlay::TopologyOverlay;
use std::borrow::Cow;

/// The links of a run over time.
#[derive(Clone, PartialEq, Default, Debug)]
pub(crate) struct LinkHistory {
    /// `None` in a full mesh.
    pub(crate) final_graph: Option<Graph>,
    /// `None` unless it differs from the final graph.
    pub(crate) initial_graph: Option<Graph>,
    pub(crate) changes: Vec<(Time, NetworkChange)>,
    /// Whether the scenario has links that lose every message.
    pub(crate) has_dead_links: bool,
    /// Those links as partitions.
    pub(crate) dead_links: Vec<Fault>,
}

impl LinkHistory {
    pub(super) fn change_times(&self) -> impl Iterator<Item = Time> {
        self.changes.iter().map(|(at, _)| *at)
    }

    fn graph_at(&self, at: Time) -> Option<Cow<'_, Graph>> {
        let Some(initial) = self.initial_graph.as_ref().filter(|_| self.change_times().any(|time| time > at)) else {
            return self.final_graph.as_ref().map(Cow::Borrowed);
        };
        let (mut graph, mut overlay) = (Cow::Borrowed(initial), TopologyOverlay::default());
        for (_, change) in self.changes.iter().take_while(|(time, _)| *time <= at) {
            let (added, removed) = overlay.apply(&graph, change);
            graph = Cow::Owned(graph.with_changes(&added, &removed));
        }
        Some(graph)
    }
}

impl FaultTimeline {
    /// The links at the start, and after each change. Empty for a full mesh.
    pub fn graphs_over_time(&self) -> impl Iterator<Item = (Time, Cow<'_, Graph>)> {
        [Time::ZERO].into_iter().chain(self.links.change_times()).filter_map(|at| Some((at, self.links.graph_at(at)?)))
    }

    /// The partitions in force after the changes of the instant `at`. [`Time::NEVER`] stands for the end of the run.
    pub fn partitions(&self, at: Time) -> impl Iterator<Item = &Partition> {
        let partitions = self.episodes.iter().filter(|episode| episode.impairment == Impairment::Partitioned);
        let in_force = partitions.filter(move |episode| {
            episode.period.from <= at && (at < episode.period.until || episode.period.until == Time::NEVER)
        });
        in_force.filter_map(|episode| {
            if let Some(Fault::Partition(_, partition)) = self.fault_of(episode) { Some(partition) } else { None }
        })
    }

    /// The partitions that last until the end, and as further ones the links that lose everything then.
    pub(super) fn lasting_cuts(&self) -> Vec<Partition> {
        let faults = self.lasting(&[Impairment::Partitioned, Impairment::Degraded]).filter_map(|episode| self.fault_of(episode));
        let cuts = faults.chain(&self.links.dead_links).flat_map(|fault| [as_cut(fault), reverse_cut(fault)]);
        cuts.filter_map(|cut| if let Some(Fault::Partition(_, partition)) = cut { Some(partition) } else { None }).collect()
    }

    /// The changes of the nodes, and those of [who is cut off](crate::cuts::as_cut) as partitions and heals.
    pub fn reachability_changes(&self) -> Vec<(Time, Fault)> {
        use Fault::*;
        let mut changes: Vec<(Time, Fault)> = self.links.dead_links.iter().map(|cut| (Time::ZERO, cut.clone())).collect();
        let mut cut_ids = ChunkSet::new();
        for (at, fault) in &self.changes {
            let change = match (fault, as_cut(fault)) {
                (Crash(..) | Restart(_) | Pause(_) | Resume(_) | Leave(_) | Join(_), _) => fault.clone(),
                (Mend(_), Some(Heal(id))) if !cut_ids.contains(&id) => continue,
                (_, Some(cut)) => cut,
                (_, None) => continue,
            };
            if let Fault::Partition(id, _) = change {
                cut_ids.insert(id);
            }
            changes.push((*at, change));
        }
        changes
    }

    /// Two nodes that run at the end without a path between them, in a network that is no full mesh.
    pub(super) fn disconnected_pair(&self) -> Option<(NodeId, NodeId)> {
        self.links.final_graph.as_ref()?;
        let paths = self.final_paths();
        let mut running = (0..self.node_count).map(NodeId).filter(|node| paths.group_of(*node).is_some());
        let first = running.next()?;
        let reached = paths.reached_from(first);
        Some((first, running.find(|node| !reached.contains(*node))?))
    }

    /// Whether the partition separates two nodes that run at the end.
    pub(super) fn splits_running_nodes(&self, partition: &Partition) -> bool {
        let running = partition.sets().into_iter().flat_map(NodeSet::iter).filter(|node| self.is_up(*node, Time::NEVER));
        // Nodes in the same sets are cut off from the same others, so two of each kind suffice.
        let mut samples: Vec<(u64, NodeId)> = Vec::new();
        for node in running {
            let sets = partition.containing_sets(node);
            if !samples.contains(&(sets, node)) && samples.iter().filter(|(other, _)| *other == sets).count() < 2 {
                samples.push((sets, node));
            }
        }
        samples.iter().any(|(_, from)| samples.iter().any(|(_, to)| from != to && partition.separates(*from, *to)))
    }
}
