//! Assigns replicas to sites, such as regions. The sites of two replicas determine which link definition applies between them.

use crate::base::id::{NodeId, NodeSet};
use crate::config::setup;

/// Finds the link between two replicas by their sites.
#[derive(Clone, Debug, Default)]
pub(super) struct Sites {
    /// The site of each replica, or the number of sites for a replica without one. Empty if there are no sites.
    site_of: Vec<u16>,
    /// Link indices by source and destination site, row-major. The last row and column are for replicas without a site.
    links: Vec<u32>,
    row_length: usize,
}

impl Sites {
    pub(super) fn new(sites: &setup::Sites, nodes: u32) -> Sites {
        let site_count = sites.members.len();
        if site_count == 0 {
            return Sites::default();
        }
        assert_eq!(sites.between.len(), site_count * site_count, "the matrix of links needs an entry for each pair of sites");
        let row_length = site_count + 1;
        let mut links = vec![0; row_length * row_length];
        for (from, row) in sites.between.chunks(site_count).enumerate() {
            links[from * row_length..from * row_length + site_count].copy_from_slice(row);
        }
        let mut site_of = vec![site_count as u16; nodes as usize];
        for (site, members) in sites.members.iter().enumerate() {
            members.iter().for_each(|node| site_of[node.index()] = site as u16);
        }
        Sites { site_of, links, row_length }
    }

    /// Index of the link from one replica to another, in the setup's list of links.
    #[inline]
    pub(super) fn link(&self, from: NodeId, to: NodeId) -> usize {
        if self.site_of.is_empty() {
            return 0;
        }
        let (from, to) = (self.site_of[from.index()], self.site_of[to.index()]);
        self.links[usize::from(from) * self.row_length + usize::from(to)] as usize
    }

    /// An index into [`setup::Sites::between`], if both replicas have a site.
    pub(super) fn pair(&self, from: NodeId, to: NodeId) -> Option<usize> {
        let site_count = self.row_length.checked_sub(1)?;
        let [from, to] = [from, to].map(|node| usize::from(self.site_of[node.index()]));
        (from.max(to) < site_count).then_some(from * site_count + to)
    }

    /// Moves replicas to `site`, or out of all sites if it is `None`.
    pub(super) fn move_to(&mut self, nodes: &NodeSet, site: Option<u16>) {
        let site = site.unwrap_or(self.row_length as u16 - 1);
        nodes.iter().for_each(|node| self.site_of[node.index()] = site);
    }
}
