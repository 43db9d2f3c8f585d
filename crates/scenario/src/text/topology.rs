//! Parses `network.topology`: a plain name, or a table `{ NAME = { options } }`.

mod declared;
mod dot;
mod edge_list;
mod file;
mod gml;
mod graph;
mod graphml;
mod names;

use super::INCLUDED_BYTES_MAX;
use super::cells::source::FORM_KEYS;
use super::error::ParseResult;
use super::schema::TOPOLOGY;
use super::schema::types::GROUP_LINKS;
use super::spanned_value::SpannedValue;
use crate::plan::LinkEntry;
use crate::units::quoted;
use quorate_engine::id::NodeId;
use quorate_engine::topology::{EdgeDensity, GroupLinks, InvalidTopology, RandomGraphModel, Topology};
use std::ops::RangeFrom;

/// Parses a topology and validates it against the node count. A validation error points at the offending option. Also returns
/// the link entries for a file whose edges have latencies or losses.
pub(crate) fn parse_topology(value: &SpannedValue<'_>, node_count: u32) -> ParseResult<(Topology, Vec<LinkEntry>)> {
    // For a plain name, every option lookup returns `None`, so the defaults apply.
    let (name, options) = if value.is_table() {
        value.require_single_entry("a topology")?
    } else {
        (value.one_of(TOPOLOGY.iter().map(|key| key.name))?, value.clone())
    };
    let options = TopologyOptions { name, value: options };
    if let (Some(file), None) = (options.get("file"), options.get("edges")) {
        let first = options.integer_or("first", 0.., 0)?;
        return file.read_sheet(&options.value, INCLUDED_BYTES_MAX, |sheet, warnings| {
            file::parse_topology_file(sheet, first, node_count, warnings)
        });
    }
    let topology = parse_options(&options)?;
    topology.validate(node_count).map_err(|invalid| find_invalid_option(value, &invalid).problem(invalid.to_string()))?;
    Ok((topology, Vec::new()))
}

fn parse_options(options: &TopologyOptions<'_>) -> ParseResult<Topology> {
    Ok(match options.name {
        "mesh" => Topology::Mesh,
        "star" => Topology::Star { hub: NodeId(options.integer_or("hub", 0.., 0)?) },
        "tree" => Topology::Tree { branching: options.integer_or("branching", 1.., 2)? },
        "ring" => Topology::Ring { reach: options.integer_or("reach", 1.., 1)? },
        "line" => Topology::Line,
        "grid" => Topology::Grid {
            columns: options.value.optional("columns", |columns| columns.integer(1..=u32::MAX))?,
            wraps: options.flag_or("wraps", false)?,
        },
        "two-level" => Topology::TwoLevel {
            groups: options.positive_integer("groups")?,
            gateways: options.integer_or("gateways", 1.., 1)?,
            inside: options.value.optional("inside", GROUP_LINKS.read)?.unwrap_or(GroupLinks::Mesh),
        },
        "random-regular" => {
            parse_random_graph(options, RandomGraphModel::Regular { degree: options.positive_integer("degree")? })?
        }
        "erdos-renyi" => parse_random_graph(options, RandomGraphModel::ErdosRenyi(parse_density(options)?))?,
        "small-world" => {
            let (degree, rewire) = (options.positive_integer("degree")?, options.require("rewire")?.probability()?);
            parse_random_graph(options, RandomGraphModel::SmallWorld { degree, rewire })?
        }
        "scale-free" => parse_random_graph(options, RandomGraphModel::ScaleFree { edges: options.positive_integer("edges")? })?,
        "edge-list" => Topology::Edges(parse_edges(options)?.into()),
        other => return Err(options.value.problem(format!("unknown topology {}", quoted(other)))),
    })
}

/// Parses the options that all random graph models share.
fn parse_random_graph(options: &TopologyOptions<'_>, model: RandomGraphModel) -> ParseResult<Topology> {
    let seed = options.value.optional("seed", |seed| seed.integer(0..=u64::MAX))?;
    // Sparse Erdős-Rényi graphs are almost never connected, so they do not require connectivity by default.
    let connected_by_default = !matches!(model, RandomGraphModel::ErdosRenyi(_));
    Ok(Topology::Random { model, connected: options.flag_or("connected", connected_by_default)?, seed })
}

fn parse_density(options: &TopologyOptions<'_>) -> ParseResult<EdgeDensity> {
    match (options.get("probability"), options.get("mean-degree")) {
        (Some(probability), None) => Ok(EdgeDensity::Probability(probability.probability()?)),
        (None, Some(mean)) => Ok(EdgeDensity::MeanDegree(mean.plain_number()?)),
        (Some(_), Some(mean)) => Err(mean.problem("cannot be combined with \"probability\"; remove one")),
        (None, None) => Err(options.value.problem("needs \"probability\" or \"mean-degree\"")),
    }
}

/// Parses an edge list that is written in the scenario.
fn parse_edges(options: &TopologyOptions<'_>) -> ParseResult<Vec<(u32, u32)>> {
    match (options.get("edges"), options.get("file")) {
        (Some(edges), None) => match ["first"].into_iter().chain(FORM_KEYS).find_map(|key| options.get(key)) {
            Some(key) => Err(key.problem("applies to \"file\" only; remove it, and number the nodes from 0")),
            None => parse_inline_edges(&edges),
        },
        _ => Err(options.value.problem("needs either edges = [[0, 1], [1, 2]] or file = \"edges.csv\"")),
    }
}

fn parse_inline_edges(value: &SpannedValue<'_>) -> ParseResult<Vec<(u32, u32)>> {
    let items = value.list().ok_or_else(|| value.problem("expected a list of edges, such as [[0, 1], [1, 2]]"))?;
    let parse_edge = |item: &SpannedValue<'_>| {
        let [a, b] = item.pair("[0, 1]")?;
        Ok((a.integer(0..=u32::MAX)?, b.integer(0..=u32::MAX)?))
    };
    items.iter().map(parse_edge).collect()
}

/// The options of a topology, with typed accessors.
struct TopologyOptions<'a> {
    name: &'a str,
    /// The table of options, or the name itself if the scenario gives no table.
    value: SpannedValue<'a>,
}

impl<'a> TopologyOptions<'a> {
    fn get(&self, option: &str) -> Option<SpannedValue<'a>> {
        self.value.get(option)
    }

    fn require(&self, option: &str) -> ParseResult<SpannedValue<'a>> {
        self.get(option).ok_or_else(|| {
            let name = self.name;
            let table = format!("topology = {{ {name} = {{ {option} = … }} }}");
            self.value.problem(format!("the topology \"{name}\" needs \"{option}\"; write {table}"))
        })
    }

    fn positive_integer(&self, option: &str) -> ParseResult<u32> {
        self.require(option)?.integer(1..=u32::MAX)
    }

    fn integer_or(&self, option: &str, allowed: RangeFrom<u32>, default: u32) -> ParseResult<u32> {
        Ok(self.value.optional(option, |value| value.integer(allowed.start..=u32::MAX))?.unwrap_or(default))
    }

    fn flag_or(&self, option: &str, default: bool) -> ParseResult<bool> {
        Ok(self.value.optional(option, SpannedValue::boolean)?.unwrap_or(default))
    }
}

/// Returns the option that an error should point at, or the whole topology if the scenario does not set that option.
fn find_invalid_option<'a>(value: &SpannedValue<'a>, invalid: &InvalidTopology) -> SpannedValue<'a> {
    let option = match invalid {
        InvalidTopology::Hub { .. } => "hub",
        InvalidTopology::NoBranching => "branching",
        InvalidTopology::Reach { .. } => "reach",
        InvalidTopology::Columns { .. } => "columns",
        InvalidTopology::Groups { .. } => "groups",
        InvalidTopology::Gateways { .. } => "gateways",
        InvalidTopology::NoDegree
        | InvalidTopology::DegreeTooLarge { .. }
        | InvalidTopology::OddDegree { .. }
        | InvalidTopology::OddDegreeSum { .. }
        | InvalidTopology::SeparatePairs { .. } => "degree",
        InvalidTopology::MeanDegree { .. } => "mean-degree",
        InvalidTopology::EdgesPerNode { .. }
        | InvalidTopology::NoEdges
        | InvalidTopology::UnknownNode { .. }
        | InvalidTopology::SelfLoop { .. }
        | InvalidTopology::RepeatedEdge { .. } => "edges",
        InvalidTopology::Unconnected { .. } => "connected",
        InvalidTopology::TooManyEdges { .. } => "",
    };
    let Some((_, table)) = value.entries().next() else { return value.clone() };
    let Some(option_value) = table.get(option) else { return table };
    match *invalid {
        InvalidTopology::UnknownNode { index, .. }
        | InvalidTopology::SelfLoop { index, .. }
        | InvalidTopology::RepeatedEdge { index, .. } => {
            option_value.list().and_then(|edges| edges.into_iter().nth(index)).unwrap_or(option_value)
        }
        _ => option_value,
    }
}
