//! Parses the keys of `[network]` that choose TCP and rerouting, and refuses those that they leave without effect.

use super::error::{ParseResult, Problems};
use super::network::{MESH_NODES_MAX, parse_message_kind};
use super::nodes::Cluster;
use super::schema::network::{TCP, TRANSPORTS};
use super::spanned_value::SpannedValue;
use crate::plan::NetworkPlan;
use quorate_engine::setup::{Link, Network, Routing};
use quorate_engine::topology::Topology;
use quorate_engine::transport::{Tcp, Transport};
use serde_json::{Value, json};

pub(crate) fn parse_transport(value: &SpannedValue<'_>) -> ParseResult<Transport> {
    if !value.is_table() {
        let word = value.one_of(TRANSPORTS.iter().map(|key| key.name))?;
        return Ok(if word == "tcp" { Transport::Tcp(Tcp::default()) } else { Transport::Datagram });
    }
    let ("tcp", table) = value.require_single_entry("a transport")? else { return Ok(Transport::Datagram) };
    let mut tcp = Tcp::default();
    TCP.read_into(&table, &mut tcp)?;
    Ok(Transport::Tcp(tcp))
}

pub(crate) fn transport_json(transport: &Transport) -> Value {
    match transport {
        Transport::Datagram => "datagram".into(),
        Transport::Tcp(tcp) => json!({ "tcp": TCP.write(tcp) }),
    }
}

/// Parses `priorities`, a list of kinds of message.
pub(super) fn parse_priorities(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<Vec<&'static str>> {
    let mut kinds = Vec::new();
    for item in value.items() {
        let kind = parse_message_kind(item.text()?, &item, cluster, &[])?;
        if kinds.contains(&kind) {
            return Err(item.problem(format!("{} is listed twice; remove one", item.describe())));
        }
        kinds.push(kind);
    }
    Ok(kinds)
}

/// `links` were built from `plan`, which was parsed from `section`.
pub(super) fn refuse_idle_keys(
    section: &SpannedValue<'_>,
    plan: &NetworkPlan,
    links: &Network,
    nodes: u32,
    problems: &mut Problems,
) {
    if let Some(priorities) = section.get("priorities").filter(|kinds| !kinds.items().is_empty() && !links.has_tcp()) {
        problems.add(priorities.problem("only messages in a TCP connection have priorities; add transport = \"tcp\""));
    }
    if let Some(delay) = section.get("reroute-after") {
        if plan.routing == Routing::Neighbours {
            problems.add(delay.problem("with routing = \"neighbours\" there are no routes; remove one of the two keys"));
        } else if plan.topology == Topology::Mesh && nodes > MESH_NODES_MAX {
            let advice = "choose another topology, such as \"ring\"";
            problems.add(delay.problem(format!("routes can heal only in a mesh of at most {MESH_NODES_MAX} nodes; {advice}")));
        }
    }
    let has_only_tcp = links.links.iter().all(|link| link.transport.is_tcp());
    if let Some(unit) = section.get("loss-per").filter(|unit| has_only_tcp && unit.text().is_ok_and(|unit| unit == "message")) {
        problems.add(unit.problem("TCP loses segments, and no messages; remove this key"));
    }
    // A link with TCP may inherit these keys, as long as they have an effect on another.
    refuse_datagram_faults(section, has_only_tcp.then_some(&plan.link), problems);
    for (value, entry) in section.list_at("links").iter().zip(&plan.links) {
        let mut link = plan.link.clone();
        entry.options.apply(&mut link);
        refuse_datagram_faults(value, link.transport.is_tcp().then_some(&link), problems);
    }
}

/// Refuses the keys of `table` that ask a link with TCP for what only a datagram can suffer.
fn refuse_datagram_faults(table: &SpannedValue<'_>, link_with_tcp: Option<&Link>, problems: &mut Problems) {
    let Some(link) = link_with_tcp else { return };
    if let Some(duplication) = table.get("duplication").filter(|_| !link.duplication.is_never()) {
        problems.add(duplication.problem("has no effect, because TCP discards duplicates; write 0, or remove the key"));
    }
    let is_undetected = link.corruption.is_some_and(|corruption| !corruption.undetected.is_never());
    if let Some(undetected) = table.get("corruption").and_then(|table| table.get("undetected")).filter(|_| is_undetected) {
        problems
            .add(undetected.problem("has no effect, because TCP repairs every corrupted segment; write 0, or remove the key"));
    }
}
