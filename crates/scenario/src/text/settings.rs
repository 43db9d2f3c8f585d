//! Parses the settings of the top level and of `[workload]`. `first-leader` and `workload.value-size` mean the same in every
//! protocol, but need its cooperation.

use super::error::{ParseResult, Problems};
use super::nodes::{Cluster, parse_node_set};
use super::other_protocol::ignores_first_leader;
use super::regions::normalize_region_name;
use super::schema::{scenario::TOP_LEVEL, workload::WORKLOAD};
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::plan::VALUE_BYTES_MAX;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::id::NodeId;
use quorate_engine::setup::Settings;
use quorate_engine::wire::ValueSize;
use quorate_harness::settings::FIRST_LEADER;

pub(super) fn add_protocol_settings(
    settings: Settings,
    root: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    problems: &mut Problems,
) -> Settings {
    let is_used =
        |value: &SpannedValue<'_>| !cluster.protocol.is_some_and(|protocol| ignores_first_leader(root, value, protocol));
    let first_leader =
        root.get(FIRST_LEADER).filter(is_used).and_then(|value| problems.record(parse_first_leader(&value, cluster)));
    let settings = WORKLOAD.settings().read_all(&root.table_or_empty("workload"), settings, problems);
    TOP_LEVEL.settings().read_all(root, Settings { first_leader, ..settings }, problems)
}

fn parse_first_leader(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<NodeId> {
    if let Some(protocol) = cluster.protocol.filter(|protocol| !protocol.facts.iter().any(|fact| fact.leads)) {
        return Err(value.problem(format!("{} has no leader; remove this key", protocol.name)));
    }
    let text = match &value.node.content {
        Content::Text(text) => text.as_str(),
        _ => "",
    };
    let name = cluster.parse_region(value)?.map_or_else(|| normalize_region_name(text), str::to_string);
    let regions = cluster.regions.iter().filter(|region| region.matches(&name));
    if regions.clone().next().is_some() {
        let lowest = regions.filter_map(|region| region.nodes.iter().next()).min();
        return lowest.ok_or_else(|| value.problem(format!("the region {} has no nodes; choose another region", quoted(&name))));
    }
    let is_word = text.starts_with(char::is_alphabetic) && !value.contains_parameter(text);
    match parse_node_set(value, cluster) {
        Ok(nodes) if nodes.len() == 1 => Ok(NodeId(nodes.ranges()[0].0)),
        Ok(nodes) => Err(value.problem(format!("{} is {} nodes; write one node, or a region", value.describe(), nodes.len()))),
        Err(_) if is_word && !text.ends_with(|character: char| character.is_ascii_digit()) => {
            let names: Vec<&str> = cluster.regions.iter().map(|region| region.name.as_str()).collect();
            let advice = Some(did_you_mean(&name, names.iter().copied())).filter(|suggestion| !suggestion.is_empty());
            let advice = advice.unwrap_or_else(|| "; write the number of a node, or one of the scenario's regions".to_string());
            Err(value.problem(format!("unknown region {}{advice}", quoted(text))).with_names("regions", &names))
        }
        Err(problem) => Err(problem),
    }
}

pub(super) fn parse_value_size(value: &SpannedValue<'_>) -> ParseResult<ValueSize> {
    let bytes = u32::try_from(value.bytes()?).ok().filter(|bytes| *bytes <= VALUE_BYTES_MAX);
    bytes.map(ValueSize::new).ok_or_else(|| value.problem(format!("{} is too large; write at most \"4MiB\"", value.describe())))
}
