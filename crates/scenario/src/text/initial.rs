//! Parses `[initial]`. The protocol validates the values.

use super::error::ParseResult;
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::NodeId;
use quorate_engine::state::Datum;
use quorate_engine::state::initial::Initial;
use quorate_harness::registry::Protocol;

pub(super) fn parse_initial(section: &SpannedValue<'_>, protocol: &Protocol, node_count: u32) -> ParseResult<Option<Initial>> {
    let names: Vec<&str> = protocol.state.iter().filter(|variable| variable.is_initial).map(|variable| variable.name).collect();
    if names.is_empty() {
        let help = "raft, paxos, multi-paxos, the commit protocols, gossip, counters, sets and registers can; a class needs declared_state";
        return Err(section.problem(format!("{} cannot start from a given state", protocol.name)).with_help(help));
    }
    let parse_variable = |(name, value): (&str, SpannedValue<'_>)| match names.iter().find(|known| **known == name) {
        Some(name) => Ok((*name, parse_value(&value)?)),
        None => {
            let message = format!(
                "[initial] cannot give {} for {}{}",
                quoted(name),
                protocol.name,
                did_you_mean(name, names.iter().copied())
            );
            Err(value
                .problem(message)
                .with_help(format!("write NAME for all nodes or n0.NAME for one, with one of: {}", names.join(", "))))
        }
    };
    let mut initial = Initial::default();
    for (key, value) in section.entries() {
        match key.strip_prefix('n').and_then(|digits| digits.parse().ok()).map(NodeId).filter(|node| node.to_string() == key) {
            Some(node) if node.0 >= node_count => {
                return Err(value.problem(format!("{node} does not exist; the nodes are n0 to n{}", node_count - 1)));
            }
            Some(node) if !value.is_table() => {
                return Err(value.problem(format!("expected variables, as in {node}.{} = …", names[0])));
            }
            Some(node) => _ = initial.by_node.insert(node, value.entries().map(parse_variable).collect::<ParseResult<_>>()?),
            None => {
                let (name, value) = parse_variable((key, value))?;
                initial.common = initial.common.with(name, value);
            }
        }
    }
    Ok((initial != Initial::default()).then_some(initial))
}

fn parse_value(value: &SpannedValue<'_>) -> ParseResult<Datum> {
    Ok(match &value.node.content {
        Content::Text(text) | Content::Date(text) => text.as_str().into(),
        Content::Integer(_) => value.integer(i64::MIN..=i64::MAX)?.into(),
        Content::Float(_) => value.number()?.into(),
        Content::Boolean(flag) => (*flag).into(),
        Content::List(_) => Datum::List(value.items().iter().map(parse_value).collect::<ParseResult<_>>()?),
        Content::Table(_) => {
            let entry = |(key, value): (&str, _)| Ok((key.parse::<i64>().map_or(key.into(), Datum::from), parse_value(&value)?));
            Datum::Map(value.entries().map(entry).collect::<ParseResult<_>>()?)
        }
    })
}
