//! Converts `[network]` to the engine's network model. Nodes that have identical links to all other nodes form a *site*, and the
//! engine stores one link per ordered pair of sites.

use super::network::{ChangeKind, LinkSelection, MatrixIndices, NetworkPlan, NodeSelection, Region};
use super::shared_links::{SharedBandwidths, SitePair};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::setup::{Link, Network, NetworkChange, ScheduledChange};
use quorate_engine::time::Time;

/// The link class of nodes that belong to no region. Message statistics are broken down by link class.
pub const DEFAULT_CLASS: &str = "plain";
/// The link classes of nodes in regions, from nearest to farthest.
pub const REGION_CLASSES: [&str; 3] = ["in-zone", "in-region", "between-regions"];

/// Groups the nodes into sites and builds the link between each pair of sites.
///
/// # Errors
/// Fails if there are too many distinct links, or if an entry of `[[network.links]]` has no effect.
pub(crate) fn engine_network(
    plan: &NetworkPlan,
    regions: &[Region],
    node_count: u32,
    shared: &SharedBandwidths,
) -> Result<Network, InvalidLinks> {
    let mut layout = SiteLayout::new(plan, regions, node_count);
    let changes = scheduled_changes(plan, &mut layout);
    let mut network = Network {
        topology: plan.topology.clone(),
        routing: plan.routing,
        reroute_after: plan.reroute_after,
        client_latency: plan.client_latency.clone(),
        clients_at_sites: !regions.is_empty(),
        changes,
        ..Network::mesh(plan.link.clone())
    };
    // Without regions or link entries, all pairs of nodes use the default link.
    if layout.sites.is_empty() {
        return Ok(network);
    }
    network.classes.extend(REGION_CLASSES.map(str::to_string));
    for entry in &plan.links {
        if !network.classes.contains(&entry.name) {
            network.classes.push(entry.name.clone());
        }
    }
    let mut index_by_key: ChunkMap<LinkKey, usize> = ChunkMap::new();
    let mut distinct_links = DistinctLinks::new(plan.link.clone());
    let mut pairs = Vec::new();
    for from in &layout.sites {
        let candidates = (0..plan.links.len()).filter(|&index| layout.selects(index, &plan.links[index].ends, from));
        let (plain, named): (Vec<usize>, Vec<usize>) = candidates.partition(|&index| plan.links[index].name == DEFAULT_CLASS);
        for to in &layout.sites {
            let first_match = |indices: &[usize]| {
                indices.iter().copied().find(|&index| layout.matches(index, &plan.links[index].ends, from, to))
            };
            let key =
                LinkKey { from: from.zone, to: to.zone, plain_index: first_match(&plain), entry_index: first_match(&named) };
            let index =
                *index_by_key.entry(key).or_insert_with(|| distinct_links.intern(layout.build_link(plan, key, &network.classes)));
            if index >= LINKS_MAX {
                return Err(InvalidLinks::TooManyLinks);
            }
            network.sites.between.push(index as u32);
            pairs.extend((*shared != SharedBandwidths::default()).then(|| layout.pair(plan, key, from, to)));
        }
    }
    shared.add_to(&mut network, &pairs);
    let is_entry_used = |entry: &usize| {
        plan.links[*entry].name == DEFAULT_CLASS || index_by_key.keys().any(|key| key.entry_index == Some(*entry))
    };
    if let Some(entry) = (0..plan.links.len()).find(|entry| !is_entry_used(entry)) {
        return Err(InvalidLinks::EntryWithoutEffect(entry));
    }
    network.links = distinct_links.links;
    network.sites.members = layout.sites.into_iter().map(|site| site.members).collect();
    Ok(network)
}

/// Maximum number of distinct links. A link takes 1 KB, or 25 KB if its latency needs a sampling table.
pub(crate) const LINKS_MAX: usize = 1 << 18;

/// Interns links, so that equal links share their sampling tables.
struct DistinctLinks {
    links: Vec<Link>,
    /// Maps a link's `Debug` text to its index. `Link` implements neither `Ord` nor `Hash`, so it cannot be the key.
    indices: ChunkMap<String, usize>,
}

impl DistinctLinks {
    fn new(first: Link) -> DistinctLinks {
        DistinctLinks { indices: [(format!("{first:?}"), 0)].into(), links: vec![first] }
    }

    /// Returns the index of the link, adding the link if it is new.
    fn intern(&mut self, link: Link) -> usize {
        *self.indices.entry(format!("{link:?}")).or_insert_with(|| {
            self.links.push(link);
            self.links.len() - 1
        })
    }
}

/// The reason why a network cannot be converted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InvalidLinks {
    /// There are more than [`LINKS_MAX`] distinct links.
    TooManyLinks,
    /// The entry of `[[network.links]]` at this index is shadowed: earlier entries match all of its links.
    EntryWithoutEffect(usize),
}

/// Everything that determines a link: the zones of its endpoints and the matching entries of `[[network.links]]`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LinkKey {
    from: Option<u16>,
    to: Option<u16>,
    /// The first matching entry with the name of the default class. Such entries lie beneath all others.
    plain_index: Option<usize>,
    /// The first matching entry with any other name.
    entry_index: Option<usize>,
}

/// A group of nodes that have identical links to all other nodes.
struct Site {
    /// Index into [`SiteLayout::regions`], or `None` if the nodes belong to no region.
    zone: Option<u16>,
    /// One flag per element of [`SiteLayout::sets`]: whether that set contains the site's nodes.
    in_sets: Vec<bool>,
    members: NodeSet,
}

/// The division of the nodes into sites.
struct SiteLayout<'a> {
    regions: &'a [Region],
    /// The nodes that entries of `[[network.links]]` select by number rather than by region: one or two sets per entry.
    sets: Vec<&'a NodeSet>,
    /// For each entry of `[[network.links]]`, the index of its first set in `sets`.
    first_set_indices: Vec<usize>,
    /// The position of each region in the latency matrix.
    matrix_indices: Vec<MatrixIndices>,
    sites: Vec<Site>,
}

impl<'a> SiteLayout<'a> {
    fn new(plan: &'a NetworkPlan, regions: &'a [Region], node_count: u32) -> SiteLayout<'a> {
        let (mut sets, mut first_set_indices) = (Vec::new(), Vec::new());
        for entry in &plan.links {
            first_set_indices.push(sets.len());
            sets.extend(entry.ends.sets().into_iter().map(|selection| &selection.nodes));
        }
        let indices = |region: &Region| plan.matrix.as_ref().map_or([None; 2], |matrix| matrix.indices(&region.name));
        let matrix_indices = regions.iter().map(indices).collect();
        let mut layout = SiteLayout { regions, sets, first_set_indices, matrix_indices, sites: Vec::new() };
        if regions.is_empty() && layout.sets.is_empty() {
            return layout;
        }
        // Membership changes only at a range boundary, so all nodes between two consecutive boundaries share a site.
        let node_sets = regions.iter().map(|region| &region.nodes).chain(layout.sets.iter().copied());
        let mut boundaries: Vec<u32> = node_sets.flat_map(|set| set.ranges()).flat_map(|&(low, high)| [low, high]).collect();
        boundaries.extend([0, node_count]);
        boundaries.sort_unstable();
        boundaries.dedup();
        let mut members: ChunkMap<_, Vec<(u32, u32)>> = ChunkMap::new();
        for pair in boundaries.windows(2) {
            let node = NodeId(pair[0]);
            members.entry((layout.initial_zone(node), layout.set_membership(node))).or_default().push((pair[0], pair[1]));
        }
        let to_site = |((zone, in_sets), ranges)| Site { zone, in_sets, members: NodeSet::from_ranges(ranges) };
        layout.sites = members.into_iter().map(to_site).collect();
        layout
    }

    /// Returns the index of the node's region or zone at the start of the run.
    fn initial_zone(&self, node: NodeId) -> Option<u16> {
        self.regions.iter().position(|region| region.nodes.contains(node)).map(|zone| zone as u16)
    }

    /// Returns one flag per element of [`SiteLayout::sets`]: whether that set contains the node.
    fn set_membership(&self, node: NodeId) -> Vec<bool> {
        self.sets.iter().map(|set| set.contains(node)).collect()
    }

    /// Returns the index of the site with this zone and set membership, creating an empty site if necessary.
    fn site_index(&mut self, zone: Option<u16>, in_sets: Vec<bool>) -> u16 {
        let existing = self.sites.iter().position(|site| site.zone == zone && site.in_sets == in_sets);
        let index = existing.unwrap_or_else(|| {
            self.sites.push(Site { zone, in_sets, members: NodeSet::default() });
            self.sites.len() - 1
        });
        index as u16
    }

    /// Whether the site is at either end of the links of an entry.
    fn selects(&self, entry_index: usize, ends: &LinkSelection, site: &Site) -> bool {
        ends.sets().into_iter().enumerate().any(|(side, selection)| self.side_selects(entry_index, side, selection, site))
    }

    fn side_selects(&self, entry_index: usize, side: usize, selection: &NodeSelection, site: &Site) -> bool {
        let is_in_region = |zone: u16| selection.regions.iter().any(|name| self.regions[usize::from(zone)].matches(name));
        site.in_sets[self.first_set_indices[entry_index] + side] || site.zone.is_some_and(is_in_region)
    }

    /// Whether an entry of `[[network.links]]` matches the links from one site to another.
    fn matches(&self, entry_index: usize, ends: &LinkSelection, from: &Site, to: &Site) -> bool {
        let selects_site = |side, selection, site| self.side_selects(entry_index, side, selection, site);
        match ends {
            LinkSelection::OneWay(first, second) => selects_site(0, first, from) && selects_site(1, second, to),
            LinkSelection::Between(first, second) => {
                (selects_site(0, first, from) && selects_site(1, second, to))
                    || (selects_site(1, second, from) && selects_site(0, first, to))
            }
            LinkSelection::Within(selection) => selects_site(0, selection, from) && selects_site(0, selection, to),
        }
    }

    fn pair(&self, plan: &'a NetworkPlan, key: LinkKey, from: &Site, to: &Site) -> SitePair<'a> {
        let is_reversed = |index: usize| match &plan.links[index].ends {
            LinkSelection::Between(first, second) => {
                !(self.side_selects(index, 0, first, from) && self.side_selects(index, 1, second, to))
            }
            _ => false,
        };
        SitePair {
            entry: key.entry_index.map(|index| (&plan.links[index], is_reversed(index))),
            zones: key.from.zip(key.to).map(|(from, to)| [from, to].map(|zone| &self.regions[usize::from(zone)])),
        }
    }

    /// Starts from the default link, then applies the latency matrix, then the matching entries.
    fn build_link(&self, plan: &NetworkPlan, key: LinkKey, classes: &[String]) -> Link {
        let mut link = plan.link.clone();
        let mut class = DEFAULT_CLASS;
        if let (Some(from), Some(to)) = (key.from, key.to) {
            let indices = (self.matrix_indices[usize::from(from)], self.matrix_indices[usize::from(to)]);
            let (from, to) = (&self.regions[usize::from(from)].name, &self.regions[usize::from(to)].name);
            let has_zone = from.contains('/');
            // Links within a region that has no zones count as "in-region", not "in-zone".
            class = if Region::region_part(from) != Region::region_part(to) {
                REGION_CLASSES[2]
            } else if from == to && has_zone {
                REGION_CLASSES[0]
            } else {
                REGION_CLASSES[1]
            };
            if let Some(latency) = plan.matrix.as_ref().and_then(|matrix| matrix.between(indices.0, indices.1)) {
                link.latency = latency.clone();
            }
        }
        if let Some(index) = key.plain_index {
            plan.links[index].options.apply(&mut link);
        }
        if let Some(entry) = key.entry_index.map(|index| &plan.links[index]) {
            class = &entry.name;
            entry.options.apply(&mut link);
        }
        link.class = classes.iter().position(|name| name == class).expect("every link class is in `classes`") as u8;
        link
    }
}

/// Converts `[[network.changes]]` to engine changes, sorted by time. An entry with a duration also yields a change that undoes
/// it. If several active entries affect the same link or node, the most recent entry wins.
fn scheduled_changes(plan: &NetworkPlan, layout: &mut SiteLayout<'_>) -> Vec<ScheduledChange> {
    // Each event is (time, is_start, entry index).
    let mut events: Vec<(Time, bool, usize)> = Vec::new();
    for (index, entry) in plan.changes.iter().enumerate() {
        events.push((entry.at, true, index));
        events.extend(entry.duration.map(|duration| (entry.at + duration, false, index)));
    }
    // Since false < true, ends sort before starts at the same time.
    events.compact_sort();
    // For each node, the stack of active moves as (entry index, destination zone).
    let mut moves_by_node: ChunkMap<NodeId, Vec<(usize, Option<u16>)>> = ChunkMap::new();
    let mut scheduled = Vec::new();
    for (at, is_start, index) in events {
        let change_number = index as u32;
        let changes = match (&plan.changes[index].change, is_start) {
            (ChangeKind::Add(links), true) => vec![NetworkChange::Links(change_number, true, links.clone())],
            (ChangeKind::Remove(links), true) => vec![NetworkChange::Links(change_number, false, links.clone())],
            (ChangeKind::Add(_) | ChangeKind::Remove(_), false) => vec![NetworkChange::Undo(change_number)],
            (ChangeKind::Attach(nodes, to), _) => vec![NetworkChange::Attach(nodes.clone(), to.clone())],
            (ChangeKind::Move(nodes, name), _) => {
                let zone = layout.regions.iter().position(|region| region.name == *name).map(|zone| zone as u16);
                for node in nodes.iter() {
                    let active_moves = moves_by_node.entry(node).or_default();
                    if is_start { active_moves.push((index, zone)) } else { active_moves.retain(|(entry, _)| *entry != index) }
                }
                let zone_of =
                    |node: NodeId| moves_by_node[&node].last().map_or_else(|| layout.initial_zone(node), |(_, zone)| *zone);
                let destinations: Vec<_> = nodes.iter().map(|node| (node, zone_of(node))).collect();
                move_changes(&destinations, layout)
            }
        };
        scheduled.extend(changes.into_iter().map(|change| ScheduledChange { at, change }));
    }
    scheduled
}

/// Groups the moved nodes by destination site and returns one change per site.
fn move_changes(destinations: &[(NodeId, Option<u16>)], layout: &mut SiteLayout<'_>) -> Vec<NetworkChange> {
    let mut by_site: ChunkMap<u16, Vec<(u32, u32)>> = ChunkMap::new();
    for &(node, zone) in destinations {
        let in_sets = layout.set_membership(node);
        by_site.entry(layout.site_index(zone, in_sets)).or_default().push((node.0, node.0 + 1));
    }
    by_site.into_iter().map(|(site, ranges)| NetworkChange::Move(NodeSet::from_ranges(ranges), Some(site))).collect()
}
