//! The places of databases, leaders and masters.

use super::options::Settings;
use crate::regions::find_regions;
use quorate::prelude::*;
use quorate_engine::setup::Setup;

#[derive(Clone, Debug)]
pub(super) struct Region {
    pub nodes: NodeSet,
    leader_count: u32,
}

impl Region {
    pub(super) fn database(&self) -> NodeId {
        self.nth(0)
    }

    pub(super) fn leader(&self, key: u32) -> NodeId {
        self.nth(1 + key % self.leader_count)
    }

    /// Wraps around, so that a single node runs all tiers of its region.
    fn nth(&self, position: u32) -> NodeId {
        self.nodes.nth(u64::from(position) % self.nodes.len()).expect("the position is below the number of nodes")
    }
}

#[derive(Clone, Default, Debug)]
pub(super) struct Layout {
    /// The master region comes first.
    pub regions: Vec<Region>,
    master_count: usize,
}

impl Layout {
    pub(super) fn new(setup: &Setup, settings: &Settings) -> Result<Layout, OptionError> {
        let mut groups = find_regions(setup, "master")?;
        groups.compact_sort_by_key(|nodes| (!nodes.contains(NodeId(settings.master)), nodes.nth(0)));
        let master_count = if settings.spread_masters { groups.len() } else { 1 };
        Ok(Layout {
            regions: groups.into_iter().map(|nodes| Region { nodes, leader_count: settings.leaders }).collect(),
            master_count,
        })
    }

    pub(super) fn region_of(&self, node: NodeId) -> &Region {
        self.regions.iter().find(|region| region.nodes.contains(node)).expect("the regions cover all nodes")
    }

    pub(super) fn master_of(&self, key: u32) -> &Region {
        &self.regions[key as usize % self.master_count]
    }
}
