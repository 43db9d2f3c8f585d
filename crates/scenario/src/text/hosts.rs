//! Parses `[hosts]`: the processing time, inbox and network interface of the nodes' machines. Also provides the parser for
//! sections that configure groups of nodes, which `[disks]` and `[clocks]` share.

use super::error::{ParseResult, Problems};
use super::intervals::Intervals;
use super::latency::{parse_free_form_duration, parse_random_duration};
use super::network::{parse_bandwidth, parse_message_kind};
use super::nodes::{Cluster, parse_related_set};
use super::schema;
use super::shares::NodeShares;
use super::spanned_value::SpannedValue;
use crate::suggest::nearest;
use crate::units::{quoted, to_thousandths};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::RandomDuration;
use quorate_engine::setup::{HostGroup, KindService, OverflowPolicy, TimePerByte};

pub(crate) const SERVICE_BY_KIND: &str = "service-by-kind";

/// The service time of a kind of message that bypasses the inbox.
pub(crate) const IMMEDIATE: &str = "immediate";

/// Parses a section that is either one table or a list of tables. Each table configures a group of nodes, and the groups must be
/// disjoint.
pub(crate) fn parse_node_groups<T>(
    section: Option<SpannedValue<'_>>,
    cluster: &Cluster<'_>,
    problems: &mut Problems,
    parse_group: impl Fn(&SpannedValue<'_>, NodeSet) -> ParseResult<T>,
) -> Vec<T> {
    let mut used_nodes = Intervals::default();
    let shares = NodeShares::default();
    let mut groups = Vec::new();
    for value in section.iter().flat_map(SpannedValue::items) {
        let group = parse_group_nodes(&value, cluster, &used_nodes, &shares)
            .and_then(|nodes| Ok((parse_group(&value, nodes.clone())?, nodes)));
        if let Some((group, nodes)) = problems.record(group) {
            used_nodes.insert(&nodes);
            groups.push(group);
        }
    }
    groups
}

/// Unlike other durations, this one may have thousandths of a nanosecond.
fn parse_time_per_byte(value: &SpannedValue<'_>) -> ParseResult<TimePerByte> {
    if value.text().map_or(true, |text| text.ends_with("/B")) {
        return Err(value.problem(format!("expected the time for one byte, such as \"2ns\", found {}", value.describe())));
    }
    let nanoseconds = value.text().ok().and_then(|text| text.strip_suffix("ns")?.trim().parse::<f64>().ok());
    let picoseconds = match nanoseconds.filter(|number| number.fract() > 0.0) {
        Some(number) => to_thousandths(number).map(u64::from),
        None => value.duration()?.checked_mul(1_000),
    };
    let problem = || value.problem(format!("{} is out of range; write a short time in steps of 0.001ns", value.describe()));
    picoseconds.map(|picoseconds| TimePerByte { picoseconds }).ok_or_else(problem)
}

fn parse_kind_services(table: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<Vec<KindService>> {
    let parse_entry = |(name, value): (&str, SpannedValue<'_>)| {
        let kind = parse_message_kind(name, &value, cluster, &[KindService::CLIENT_REQUEST])?;
        let service = match value.text() {
            Ok(IMMEDIATE) => None,
            Ok(word) if nearest(word, [IMMEDIATE]).is_some() && !value.contains_parameter(word) => {
                return Err(value.problem(format!("unknown value {}; did you mean \"{IMMEDIATE}\"?", quoted(word))));
            }
            _ => Some(parse_free_form_duration(&value)?),
        };
        Ok(KindService { kind, service })
    };
    table.entries().map(parse_entry).collect()
}

pub(crate) fn parse_host_group(value: &SpannedValue<'_>, nodes: NodeSet, cluster: &Cluster<'_>) -> ParseResult<HostGroup> {
    let hosts = HostGroup {
        services_by_kind: value.optional(SERVICE_BY_KIND, |table| parse_kind_services(table, cluster))?.unwrap_or_default(),
        send: value.optional("send", parse_random_duration)?,
        send_per_byte: value.optional("send-per-byte", parse_time_per_byte)?,
        service_per_byte: value.optional("service-per-byte", parse_time_per_byte)?,
        ingress: value.optional("ingress", parse_bandwidth)?,
        ..HostGroup::plain(nodes)
    };
    // If any work takes time, all messages queue.
    let takes_time = hosts.has_transfer_time() || hosts.services_by_kind.iter().any(|kind| kind.service.is_some());
    let zero = takes_time.then(|| RandomDuration::constant(0));
    let service = value.optional("service", parse_random_duration)?.or(zero);
    if service.is_none() && !hosts.services_by_kind.is_empty() {
        let message = "every message is immediate without a processing time; add service = \"50us\"";
        return Err(value.problem_at(SERVICE_BY_KIND, message));
    }
    if let (Some(inbox), None) = (value.get("inbox"), &service) {
        return Err(inbox.problem("an inbox never fills without a processing time; add service = \"50us\""));
    }
    let inbox = value.optional("inbox", |inbox| inbox.integer(1..=u32::MAX))?;
    let overflow = parse_overflow(value)?;
    let egress = value.optional("egress", parse_bandwidth)?;
    if service.is_none() && egress.is_none() && hosts.ingress.is_none() {
        return Err(value.problem("the entry has no effect; write service = \"50us\" or egress = \"125MB/s\""));
    }
    Ok(HostGroup { service, inbox, overflow, egress, ..hosts })
}

/// Parses `overflow`, the policy that a host applies when its inbox is full.
fn parse_overflow(value: &SpannedValue<'_>) -> ParseResult<OverflowPolicy> {
    let Some(overflow) = value.get("overflow") else { return Ok(OverflowPolicy::Shed) };
    if value.get("inbox").is_none() {
        return Err(overflow.problem("an unlimited inbox never overflows; add a size, such as inbox = 100"));
    }
    if !overflow.is_table() {
        let word = overflow.one_of(schema::OVERFLOW.iter().map(|key| key.name))?;
        return Ok(if word == "crash" { OverflowPolicy::Crash { restart_after: None } } else { OverflowPolicy::Shed });
    }
    match overflow.require_single_entry("an overflow")? {
        ("crash", crash) => {
            let restart_after = crash.optional("restart-after", SpannedValue::positive_duration)?;
            Ok(OverflowPolicy::Crash { restart_after })
        }
        _ => Ok(OverflowPolicy::Shed),
    }
}

/// Parses a group's `nodes`, which default to all nodes. Fails if the group overlaps `used_nodes`, the nodes of earlier groups.
fn parse_group_nodes(
    value: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    used_nodes: &Intervals,
    shares: &NodeShares,
) -> ParseResult<NodeSet> {
    let nodes =
        value.optional("nodes", |nodes| parse_related_set(nodes, cluster, shares))?.unwrap_or_else(|| cluster.all_nodes());
    let (already_used, _) = used_nodes.split(&nodes);
    match already_used.iter().next() {
        Some(node) => Err(value.problem_at(
            "nodes",
            format!("node {} is already in an earlier entry; give each entry its own nodes, such as nodes = \"0..3\"", node.0),
        )),
        None => Ok(nodes),
    }
}
