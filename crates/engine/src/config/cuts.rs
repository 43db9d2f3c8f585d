//! The one relation of reachability behind all metrics: two nodes are *cut off* from each other if every message between them is
//! dropped, in either direction. A partition does that, and so do links that lose everything, with or without a fault.

use crate::base::activations::EndedActivations;
use crate::base::id::NodeSet;
use crate::config::fault::{Fault, Partition};
use crate::config::partitions::Partitions;
use crate::config::setup::{Link, Network};

/// Tells the id of a degradation from that of a partition.
const DEGRADATION_BIT: u32 = 1 << 31;
/// Marks the second direction of a degradation.
const REVERSE_BIT: u32 = 1 << 30;
/// The id of the links that never work. No fault ends them.
const DEAD_LINKS_ID: u32 = u32::MAX;

/// The fault as a partition or a heal, if it may cut nodes off or join them again.
pub fn as_cut(fault: &Fault) -> Option<Fault> {
    match fault {
        Fault::Partition(id, partition) => Some(Fault::Partition(id & !DEGRADATION_BIT, partition.clone())),
        Fault::Heal(id) => Some(Fault::Heal(id & !DEGRADATION_BIT)),
        Fault::Degrade(id, degradation) if degradation.loss.to_f64() >= 1.0 => {
            Some(Fault::Partition(id | DEGRADATION_BIT, Partition::OneWay(degradation.from.clone(), degradation.to.clone())))
        }
        Fault::Mend(id) => Some(Fault::Heal(id | DEGRADATION_BIT)),
        _ => None,
    }
}

/// [`as_cut`] gives one direction of a degradation, which is enough to cut nodes off. This gives the other.
pub(crate) fn reverse_cut(fault: &Fault) -> Option<Fault> {
    match (fault, as_cut(fault)?) {
        (Fault::Degrade(_, degradation), Fault::Partition(id, Partition::OneWay(from, to))) if degradation.both_ways => {
            Some(Fault::Partition(id | REVERSE_BIT, Partition::OneWay(to, from)))
        }
        (Fault::Mend(_), Fault::Heal(id)) => Some(Fault::Heal(id | REVERSE_BIT)),
        _ => None,
    }
}

/// The links of a network that lose everything, as partitions. Leaves out those between sites if the network changes.
pub(crate) fn dead_links(network: &Network, nodes: u32) -> Vec<Fault> {
    let is_dead = |link: &Link| link.loss.to_f64() >= 1.0;
    let cut = |from: &NodeSet, to: &NodeSet| Fault::Partition(DEAD_LINKS_ID, Partition::OneWay(from.clone(), to.clone()));
    if !network.links.iter().any(is_dead) {
        return Vec::new();
    }
    let (all, sites) = (NodeSet::range(0, nodes), &network.sites);
    if network.links.iter().all(is_dead) {
        return vec![cut(&all, &all)];
    }
    if !network.changes.is_empty() {
        return Vec::new();
    }
    let pairs = sites.members.iter().flat_map(|from| sites.members.iter().map(move |to| (from, to)));
    let dead_pairs = pairs.zip(&sites.between).filter(|(_, link)| is_dead(&network.links[**link as usize]));
    let mut cuts: Vec<Fault> = dead_pairs.map(|((from, to), _)| cut(from, to)).collect();
    let without_site = sites.members.iter().fold(all.clone(), |rest, site| rest.without(site));
    if is_dead(&network.links[0]) && !without_site.is_empty() {
        cuts.extend([cut(&without_site, &all), cut(&all, &without_site)]);
    }
    cuts
}

impl Partitions {
    /// Applies a result of [`as_cut`], and returns whether that has changed anything. A cut that would make too many classes is left
    /// out. If it is a partition, the run fails anyway.
    pub(crate) fn apply_cut(&mut self, cut: Fault, ended: EndedActivations) -> bool {
        match cut {
            Fault::Partition(id, partition) => self.add(id, partition, 0).is_ok(),
            Fault::Heal(id) => self.any_active && self.remove(id, ended),
            _ => unreachable!("{cut} is no cut"),
        }
    }
}
