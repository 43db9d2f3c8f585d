//! Parses `[network]`: the links, their changes during the run, and the matrix of latencies.

use super::error::{ParseResult, Problem, Problems};
use super::is_plain_name;
use super::latency::parse_free_form_duration;
use super::matrix::parse_matrix;
use super::nodes::{Cluster, parse_node_set, parse_related_set};
use super::regions::parse_node_selection;
use super::schema::network::{LINKS, NETWORK_SECTION};
use super::shares::NodeShares;
use super::spanned_value::SpannedValue;
use super::topology::parse_topology;
use super::transport::parse_priorities;
use crate::plan::{
    ChangeEntry, ChangeKind, DEFAULT_CLASS, InvalidLinks, LINKS_MAX, LinkEntry, LinkOptions, LinkSelection, NetworkPlan,
    REGION_CLASSES,
};
use crate::units::quoted;
use quorate_engine::collections::ChunkMap;
use quorate_engine::fault::BurstLoss;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Bandwidth, LINK_CLASSES_MAX, Link, Routing, Settings};
use quorate_engine::time::Nanos;
use quorate_engine::topology::Topology;
use quorate_harness::hosted;
use serde_json::{Value, json};

/// Largest mesh whose links can change during the run. Such changes require an explicit graph of all node pairs.
pub(super) const MESH_NODES_MAX: u32 = 4_000;

/// Parses the section. If it is absent, returns a full mesh of default links.
pub(crate) fn parse_network(
    section: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    run_duration: Nanos,
    problems: &mut Problems,
) -> NetworkPlan {
    let topology = problems.optional(section, "topology", |value| parse_topology(value, cluster.count));
    let (topology, edge_entries) = topology.unwrap_or((Topology::Mesh, Vec::new()));
    let blank = NetworkPlan {
        topology,
        routing: Routing::FewestHops,
        reroute_after: None,
        link: Link::faultless(Distribution::Constant { ns: 0 }),
        client_latency: None,
        matrix: None,
        links: Vec::new(),
        changes: Vec::new(),
    };
    let mut network = NETWORK_SECTION.read_all(section, blank, problems);
    network.matrix = problems.optional(section, "matrix", |value| parse_matrix(value, cluster, section.get("latency").is_some()));
    for value in section.list_at("links") {
        network.links.extend(parse_link_entry(&value, cluster, problems));
    }
    let class_entries = network.links.iter().filter(|entry| entry.name != DEFAULT_CLASS).count();
    network.links.extend(edge_entries);
    let too_many = match class_entries {
        0..=CLASS_ENTRIES_MAX => check_entry_count(network.links.len(), cluster.count, "entries in links").err(),
        _ => Some(format!("too many entries in links: {class_entries}; write at most {CLASS_ENTRIES_MAX}")),
    };
    if let Some(message) = too_many {
        problems.add(section.problem(message));
        network.links.clear();
    }
    for value in section.list_at("changes") {
        let change = parse_change(&value, cluster, run_duration, network.topology == Topology::Mesh);
        network.changes.extend(problems.record(change));
    }
    network
}

/// Parses the keys of the section that the engine takes as [`Settings`].
pub(crate) fn parse_settings(section: &SpannedValue<'_>, cluster: &Cluster<'_>, problems: &mut Problems) -> Settings {
    let mut settings = NETWORK_SECTION.settings().read_all(section, Settings::default(), problems);
    let mut orders_by_name = ChunkMap::new();
    for entry in section.list_at("links") {
        let order = problems.optional(&entry, "ordered", SpannedValue::boolean);
        let Some(name) = entry.get("name").and_then(|name| parse_class_name(&name).ok()) else { continue };
        if *orders_by_name.entry(name.clone()).or_insert(order) != order {
            let name = quoted(&name);
            problems
                .add(entry.problem(format!("the entries called {name} differ in \"ordered\"; make them agree, or rename one")));
        }
        if let Some(is_ordered) = order {
            settings.ordered_classes.insert(name.to_string(), is_ordered);
        }
    }
    let parse_delay = |(name, value): (&str, SpannedValue<'_>)| {
        Ok((parse_message_kind(name, &value, cluster, &[])?, parse_free_form_duration(&value)?))
    };
    let delays = problems.optional(section, "delay-by-kind", |table| table.entries().map(parse_delay).collect());
    settings.delays_by_kind = delays.unwrap_or_default();
    settings.priorities = problems.optional(section, "priorities", |kinds| parse_priorities(kinds, cluster)).unwrap_or_default();
    settings
}

/// Looks up the key `name` of `value` among the protocol's kinds of message and `others`. A program may send any kind.
pub(super) fn parse_message_kind(
    name: &str,
    value: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    others: &[&'static str],
) -> ParseResult<&'static str> {
    let Some(protocol) = cluster.protocol else { return Err(value.problem("the kinds of message need a valid protocol")) };
    let kinds: Vec<&'static str> = protocol.kinds.iter().map(|kind| kind.name).chain(others.iter().copied()).collect();
    let own_kind = protocol.has_open_names.then(|| hosted::intern(name));
    own_kind
        .or(kinds.iter().copied().find(|kind| *kind == name))
        .ok_or_else(|| cluster.unknown_name_problem(value, "message", name, &kinds).with_names("kinds of message", &kinds))
}

/// The engine counts messages per link class. Each named entry may add a class to the default class and the region classes.
const CLASS_ENTRIES_MAX: usize = LINK_CLASSES_MAX - REGION_CLASSES.len() - 1;

/// Limits the number of link entries. With many entries each node becomes a site, and the engine stores each pair of sites.
pub(super) fn check_entry_count(count: usize, node_count: u32, entries: &str) -> Result<(), String> {
    const ENTRIES_MAX: usize = 10_000;
    const NODES_MAX: u32 = 1_000;
    if count <= CLASS_ENTRIES_MAX || count <= ENTRIES_MAX && node_count <= NODES_MAX {
        return Ok(());
    }
    Err(format!(
        "too many {entries}; write at most {ENTRIES_MAX}, or {CLASS_ENTRIES_MAX} if there are more than {NODES_MAX} nodes"
    ))
}

pub(super) fn check_bursts(value: &SpannedValue<'_>, bursts: &BurstLoss) -> ParseResult<()> {
    for (name, probability, consequence) in [
        ("begin", bursts.good_to_bad, "links would never turn bad"),
        ("end", bursts.bad_to_good, "bad links would never recover"),
    ] {
        if probability.is_never() {
            return Err(value.require(name)?.problem(format!("if this is 0, {consequence}; write a probability above 0")));
        }
    }
    if bursts.loss_bad.to_f64() <= bursts.loss_good.to_f64() {
        let key = if value.get("loss-bad").is_some() { "loss-bad" } else { "loss-good" };
        let message = "a bad link must lose more messages than a good one; raise loss-bad, or write loss instead of bursts";
        return Err(value.problem_at(key, message));
    }
    Ok(())
}

pub(super) fn parse_packet_bytes(value: &SpannedValue<'_>, min_bytes: u32) -> ParseResult<u32> {
    match u32::try_from(value.bytes()?) {
        Ok(bytes) if bytes >= min_bytes => Ok(bytes),
        _ => Err(value.problem(format!("{} is out of range; write a size from {min_bytes} B to 4 GB", value.describe()))),
    }
}

/// Parses a bandwidth: either a plain rate, or a table with a rate and a queue size.
pub(crate) fn parse_bandwidth(value: &SpannedValue<'_>) -> ParseResult<Bandwidth> {
    if !value.is_table() {
        return Ok(Bandwidth { bytes_per_second: value.bytes_per_second()?, queue_bytes: None });
    }
    let queue_bytes = value.optional("queue", |queue| match queue.bytes()? {
        0 => Err(queue.problem("the queue must have room for a message; write at least the size of one message")),
        bytes => Ok(bytes),
    })?;
    Ok(Bandwidth { bytes_per_second: value.require("rate")?.bytes_per_second()?, queue_bytes })
}

pub(crate) fn bandwidth_json(bandwidth: &Bandwidth) -> Value {
    let rate = format!("{}B/s", bandwidth.bytes_per_second);
    match bandwidth.queue_bytes {
        None => rate.into(),
        Some(queue) => json!({ "rate": rate, "queue": format!("{queue}B") }),
    }
}

/// Parses an entry of `[[network.links]]`. A missing name yields `None` silently, because `check_keys` has already reported it.
fn parse_link_entry(value: &SpannedValue<'_>, cluster: &Cluster<'_>, problems: &mut Problems) -> Option<LinkEntry> {
    let name = problems.record(parse_class_name(&value.require("name").ok()?));
    let ends = problems.record(parse_link_selection(value, cluster));
    let options = LINKS.read_all(value, LinkOptions::default(), problems);
    Some(LinkEntry { name: name?, ends: ends?, options })
}

/// Converts an error from building the engine's network to a problem at the responsible section.
pub(crate) fn invalid_links_problem(root: &SpannedValue<'_>, invalid: InvalidLinks) -> Box<Problem> {
    let network = root.get("network").unwrap_or_else(|| root.clone());
    match invalid {
        InvalidLinks::TooManyLinks => {
            let regions = root.get("regions").unwrap_or(network);
            regions
                .problem(format!("the regions and link entries define more than {LINKS_MAX} distinct links; use fewer regions"))
        }
        InvalidLinks::EntryWithoutEffect(entry) => {
            let value = network.list_at("links").into_iter().nth(entry).unwrap_or(network);
            value.problem("has no effect, because earlier entries match all of its links; move it before them")
        }
    }
}

/// Parses the name of a link class, under which the report counts the messages of the entry's links.
fn parse_class_name(value: &SpannedValue<'_>) -> ParseResult<String> {
    let name = value.text()?;
    if !is_plain_name(name) {
        return Err(value.problem(format!("invalid name {}; use only a-z, 0-9 and -", value.describe())));
    }
    if REGION_CLASSES.contains(&name) || ["local", "client"].contains(&name) {
        return Err(value.problem(format!("the name {} is reserved; choose another name", quoted(name))));
    }
    Ok(name.to_string())
}

fn parse_link_selection(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<LinkSelection> {
    let shares = NodeShares::default();
    let parse_side = |side: &SpannedValue<'_>| parse_node_selection(side, cluster, &shares);
    match (value.get("from"), value.get("to"), value.get("between"), value.get("within")) {
        (Some(from), Some(to), None, None) => Ok(LinkSelection::OneWay(parse_side(&from)?, parse_side(&to)?)),
        (None, None, Some(between), None) => {
            let [first, second] = between.pair("[\"region:eu\", \"region:us\"]")?;
            Ok(LinkSelection::Between(parse_side(&first)?, parse_side(&second)?))
        }
        (None, None, None, Some(within)) => Ok(LinkSelection::Within(parse_side(&within)?)),
        _ => {
            Err(value
                .problem("select the links in exactly one way: from = SET and to = SET, between = [SET, SET], or within = SET"))
        }
    }
}

fn parse_change(value: &SpannedValue<'_>, cluster: &Cluster<'_>, run_duration: Nanos, is_mesh: bool) -> ParseResult<ChangeEntry> {
    let at = value.require("at")?.time_before(run_duration)?;
    let change = parse_change_kind(value, cluster, is_mesh)?;
    if let (Some((key, duration_value)), ChangeKind::Attach(..)) = (value.lifetime_entry(), &change) {
        return Err(duration_value.problem(format!(
            "\"attach\" cannot have a duration; remove \"{key}\", and add another entry that restores the links"
        )));
    }
    Ok(ChangeEntry { at, duration: value.lifetime(at, run_duration)?, change })
}

fn parse_change_kind(value: &SpannedValue<'_>, cluster: &Cluster<'_>, is_mesh: bool) -> ParseResult<ChangeKind> {
    let given_kinds: Vec<_> =
        ["add", "remove", "attach", "move"].into_iter().filter_map(|kind| Some((kind, value.get(kind)?))).collect();
    let [(kind, change_value)] = &given_kinds[..] else {
        return Err(value.problem("a change needs exactly one of add, remove, attach or move; write one entry per change"));
    };
    if is_mesh && *kind != "move" && cluster.count > MESH_NODES_MAX {
        return Err(change_value.problem(format!(
            "links can change only in a mesh of at most {MESH_NODES_MAX} nodes; choose another topology, such as \"ring\""
        )));
    }
    Ok(match *kind {
        "add" => ChangeKind::Add(parse_links(change_value, cluster.count)?),
        "remove" => ChangeKind::Remove(parse_links(change_value, cluster.count)?),
        "attach" => parse_attach(change_value, cluster)?,
        _ => {
            let to = change_value.require("to")?;
            let name = to.text()?;
            if !cluster.regions.iter().any(|region| region.name == name) {
                let names: Vec<&str> = cluster.regions.iter().map(|region| region.name.as_str()).collect();
                return Err(to.problem(format!("unknown region {}", quoted(name))).with_names("regions", &names));
            }
            ChangeKind::Move(parse_node_set(&change_value.require("nodes")?, cluster)?, name.to_string())
        }
    })
}

/// Maximum number of links that one `attach` may create.
const ATTACHED_LINKS_MAX: u64 = 10_000_000;

/// Parses `attach`, which replaces all links of `nodes` with links to the nodes in `to`.
fn parse_attach(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<ChangeKind> {
    let shares = NodeShares::default();
    let nodes = parse_related_set(&value.require("nodes")?, cluster, &shares)?;
    let to = parse_related_set(&value.require("to")?, cluster, &shares)?;
    if to.len() == 1 && nodes.iter().any(|node| to.contains(node)) {
        return Err(value.problem("a node cannot be linked only to itself; add another node to \"to\""));
    }
    let link_count = nodes.len().saturating_mul(to.len());
    if link_count > ATTACHED_LINKS_MAX {
        let message = format!("too many new links: {link_count}; the maximum is {ATTACHED_LINKS_MAX}, so list fewer nodes");
        return Err(value.problem(message));
    }
    Ok(ChangeKind::Attach(nodes, to))
}

fn parse_links(value: &SpannedValue<'_>, node_count: u32) -> ParseResult<Vec<(u32, u32)>> {
    let Some(items) = value.list().filter(|items| !items.is_empty()) else {
        return Err(value.problem("expected a list of links, such as [[0, 1], [1, 2]]"));
    };
    let parse_link = |item: &SpannedValue<'_>| -> ParseResult<(u32, u32)> {
        let [a, b] = item.pair("[0, 1]")?;
        let (a, b) = (a.integer(0..=node_count - 1)?, b.integer(0..=node_count - 1)?);
        if a == b { Err(item.problem("a node has no link to itself; write two different nodes")) } else { Ok((a, b)) }
    };
    items.iter().map(parse_link).collect()
}
