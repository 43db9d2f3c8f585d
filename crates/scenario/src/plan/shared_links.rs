//! Decides which pairs of nodes share a link.

use super::network::{LinkEntry, Region};
use quorate_engine::collections::ChunkMap;
use quorate_engine::setup::{Bandwidth, Network, SharedLink};

/// The shared bandwidths as a scenario writes them.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct SharedBandwidths {
    pub(crate) between_regions: Option<Bandwidth>,
    /// By the name of entries of `[[network.links]]`.
    pub(crate) by_name: ChunkMap<String, Bandwidth>,
}

/// The way from one site to another.
pub(super) struct SitePair<'a> {
    /// The entry that applies, and whether the way leads from its second set to its first.
    pub(super) entry: Option<(&'a LinkEntry, bool)>,
    pub(super) zones: Option<[&'a Region; 2]>,
}

impl SharedBandwidths {
    /// `pairs` are in the order of the engine's matrix of sites.
    pub(super) fn add_to(&self, network: &mut Network, pairs: &[SitePair<'_>]) {
        let mut indices = ChunkMap::new();
        for pair in pairs {
            let index = self.link_of(pair).map(|link| {
                *indices.entry(link.name.clone()).or_insert_with(|| {
                    network.shared_links.push(link);
                    network.shared_links.len() as u32 - 1
                })
            });
            network.shared_between.push(index);
        }
    }

    fn link_of(&self, pair: &SitePair<'_>) -> Option<SharedLink> {
        if let Some((entry, is_reversed)) = pair.entry
            && let Some(&bandwidth) = self.by_name.get(&entry.name)
        {
            let direction = if is_reversed { " in reverse" } else { "" };
            return Some(SharedLink {
                name: format!("{}{direction}", entry.name),
                key: "network.links.shared-bandwidth",
                bandwidth,
            });
        }
        let [from, to] = pair.zones?.map(|zone| Region::region_part(&zone.name));
        let bandwidth = self.between_regions.filter(|_| from != to)?;
        Some(SharedLink { name: format!("{from} to {to}"), key: "network.region-bandwidth", bandwidth })
    }
}
