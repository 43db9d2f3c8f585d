//! Parses node sets: `7`, `"0..60"` (the end is exclusive), `"all"`, `"region:eu"`, `"role:server"`, `[1, 5, "10..20"]`,
//! shares such as `"10%"`, and expressions such as `"f..nodes"`.
//!
//! Every node in a set must exist. Also parses dynamic targets such as `"leader"`, which are resolved during the
//! run from facts: the statements that nodes make about themselves, such as "elected".

use super::error::{ParseResult, Problem};
use super::roles::parse_role;
use super::shares::{NodeShares, nearest, share_of};
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::arithmetic::Rational;
use crate::plan::Region;
use crate::suggest::did_you_mean;
use crate::units::{float_to_rational, quoted};
use quorate_engine::fault::TargetSelector;
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::{FactKind, Roles};
use quorate_harness::hosted;
use quorate_harness::registry::Protocol;

/// The scenario's node count, regions and protocol. Parsers use these to validate node sets and the names of facts and message
/// kinds.
#[derive(Clone, Copy)]
pub(crate) struct Cluster<'a> {
    pub(crate) count: u32,
    pub(crate) regions: &'a [Region],
    /// `None` while regions and roles are parsed.
    pub(crate) roles: Option<&'a Roles>,
    /// `None` if the scenario's protocol is invalid.
    pub(crate) protocol: Option<&'a Protocol>,
}

impl Cluster<'_> {
    /// Creates a cluster with neither regions nor a protocol.
    pub(crate) fn without_regions(count: u32) -> Cluster<'static> {
        Cluster { count, regions: &[], roles: None, protocol: None }
    }

    pub(crate) fn all_nodes(&self) -> NodeSet {
        NodeSet::range(0, self.count)
    }

    /// Parses a dynamic target: `"leader"`, `"fact:NAME"` (the node that most recently stated the fact) or `"there"` (the node at
    /// which the trigger fired). An optional suffix, as in `"leader+1"`, selects nodes by their distance from the target, which
    /// is an offset added to its node number. Returns the selector and the set of distances.
    pub(crate) fn parse_selector(&self, value: &SpannedValue<'_>, has_trigger: bool) -> ParseResult<(TargetSelector, NodeSet)> {
        let text = value.text()?;
        let (name, distance) = text.split_once('+').map_or((text, None), |(name, distance)| (name, Some(distance)));
        let selector = match name {
            "there" if has_trigger => TargetSelector::TriggeringNode,
            "there" => {
                return Err(value.problem(
                    "\"there\" means the node where the trigger fired, but there is no trigger; add \"when\", or name the node",
                ));
            }
            name => TargetSelector::LastToState(self.find_target_fact(value, name.strip_prefix("fact:"))?),
        };
        let Some(distance) = distance else { return Ok((selector, NodeSet::one(NodeId(0)))) };
        let parse_number = |text: &str| text.parse::<u32>().ok();
        let range = match distance.split_once("..") {
            Some((low, high)) => parse_number(low).zip(parse_number(high)),
            None => parse_number(distance).and_then(|low| Some((low, low.checked_add(1)?))),
        };
        match range.filter(|(low, high)| low < high && (2..=self.count).contains(high)) {
            Some((low, high)) => Ok((selector, NodeSet::range(low, high))),
            None => Err(value.problem(format!(
                "invalid offset {} from {}; write \"{name}+1\" for the next node by number (up to \"{name}+{}\"), or \"{name}+1..3\" for two nodes",
                quoted(distance),
                quoted(name),
                self.count.saturating_sub(1).max(1)
            ))),
        }
    }

    /// Looks up the fact `name`. If `name` is `None`, returns the fact that a node states when it becomes leader.
    fn find_target_fact(&self, value: &SpannedValue<'_>, name: Option<&str>) -> ParseResult<&'static str> {
        let facts = self.facts();
        let fact = facts.iter().find(|fact| name.map_or(fact.leads, |name| fact.name == name));
        if let Some(fact) = fact {
            return Ok(fact.name);
        }
        let names: Vec<String> = facts.iter().map(|fact| format!("\"fact:{}\"", fact.name)).collect();
        let problem = match name {
            None if self.protocol.is_some_and(|protocol| protocol.starts_programs) => {
                value.problem("no command says which node leads; add the option leader, or name the nodes by number")
            }
            None => value.problem(format!("{} has no leader; name the nodes by number", self.protocol_name())),
            Some(name) => self.unknown_name_problem(value, "fact", name, &self.fact_names()),
        };
        Err(problem.with_names("available dynamic targets", &names))
    }

    pub(crate) fn parse_fact(&self, value: &SpannedValue<'_>) -> ParseResult<&'static str> {
        self.parse_name(value, "fact", &self.fact_names())
    }

    pub(crate) fn parse_message_kind(&self, value: &SpannedValue<'_>) -> ParseResult<&'static str> {
        if self.protocol.is_some_and(|protocol| protocol.has_open_names) {
            return value.text().map(hosted::intern);
        }
        let kinds = self.protocol.map_or(&[][..], |protocol| protocol.kinds);
        self.parse_name(value, "message", &kinds.iter().map(|kind| kind.name).collect::<Vec<_>>())
    }

    /// Parses a string that must be in `names`. `noun` is "fact" or "message", for the error message.
    fn parse_name(&self, value: &SpannedValue<'_>, noun: &str, names: &[&'static str]) -> ParseResult<&'static str> {
        let name = value.text()?;
        names.iter().copied().find(|known| *known == name).ok_or_else(|| {
            self.unknown_name_problem(value, noun, name, names).with_names(&format!("{noun}s of the protocol"), names)
        })
    }

    pub(super) fn unknown_name_problem(&self, value: &SpannedValue<'_>, noun: &str, name: &str, names: &[&str]) -> Box<Problem> {
        let suggestion = did_you_mean(name, names.iter().copied());
        value.problem(format!("{} has no {noun} {}{suggestion}", self.protocol_name(), quoted(name)))
    }

    /// Fails if the protocol never writes to disk. `purpose` completes the error message: "so there is no …".
    pub(crate) fn require_disk_usage(&self, value: &SpannedValue<'_>, purpose: &str) -> ParseResult<()> {
        match self.protocol {
            Some(protocol) if !protocol.records => {
                Err(value.problem(format!("{} writes nothing to disk, so there is no {purpose}; remove this key", protocol.name)))
            }
            _ => Ok(()),
        }
    }

    fn facts(&self) -> &'static [FactKind] {
        self.protocol.map_or(&[][..], |protocol| protocol.facts)
    }

    fn fact_names(&self) -> Vec<&'static str> {
        self.facts().iter().map(|fact| fact.name).collect()
    }

    fn protocol_name(&self) -> &'static str {
        self.protocol.map_or("the protocol", |protocol| protocol.name)
    }

    /// Parses `region:NAME` or `zone:NAME`. Returns `None` for values of any other form.
    pub(crate) fn parse_region<'s>(&self, value: &SpannedValue<'s>) -> ParseResult<Option<&'s str>> {
        let Content::Text(text) = &value.node.content else { return Ok(None) };
        let Some(name) = text.strip_prefix("region:").or_else(|| text.strip_prefix("zone:")) else { return Ok(None) };
        if self.regions.iter().any(|region| region.matches(name)) {
            return Ok(Some(name));
        }
        let mut names: Vec<&str> =
            self.regions.iter().flat_map(|region| [region.name.as_str(), Region::region_part(&region.name)]).collect();
        names.sort_unstable();
        names.dedup();
        let suggestion = did_you_mean(name, names.iter().copied());
        let problem = value.problem(format!("unknown region {}{suggestion}", quoted(name)));
        Err(if names.is_empty() {
            problem.with_help("the scenario has no regions; add them under [regions], such as eu = \"0..30\"")
        } else {
            problem.with_names("regions", &names)
        })
    }
}

/// Parses a set of nodes, which must not be empty.
pub(crate) fn parse_node_set(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<NodeSet> {
    parse_related_set(value, cluster, &NodeShares::default())
}

/// Parses one of several sets that divide the nodes, and therefore have the same `shares`.
pub(crate) fn parse_related_set(value: &SpannedValue<'_>, cluster: &Cluster<'_>, shares: &NodeShares) -> ParseResult<NodeSet> {
    parse_union(value, &value.items(), cluster, shares)
}

/// Returns the union of the list's items. Fails if the list is empty or contains a node twice.
pub(super) fn parse_union(
    value: &SpannedValue<'_>,
    items: &[SpannedValue<'_>],
    cluster: &Cluster<'_>,
    shares: &NodeShares,
) -> ParseResult<NodeSet> {
    if items.is_empty() {
        return Err(value.problem("the set of nodes is empty; write at least one, such as [0] or \"0..3\""));
    }
    let mut listed_ranges = Vec::new();
    for item in items {
        if let Some(share) = shares.take(item, cluster.count)? {
            listed_ranges.push(share);
            continue;
        }
        let ranges = parse_ranges(item, cluster)?;
        ranges.iter().for_each(|range| shares.skip(*range, cluster.count));
        listed_ranges.extend(ranges);
    }
    let mut sorted = listed_ranges.clone();
    sorted.sort_unstable();
    match sorted.windows(2).find(|pair| pair[1].0 < pair[0].1) {
        Some(pair) => Err(value.problem(format!("node {} occurs twice; remove one", pair[1].0))),
        None => Ok(NodeSet::from_ranges(listed_ranges)),
    }
}

/// Parses a single item (a role, a region, a node, a range or `"all"`) into half-open ranges of node numbers.
fn parse_ranges(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<Vec<(u32, u32)>> {
    if let Some(nodes) = parse_role(value, cluster)? {
        return Ok(nodes.ranges().to_vec());
    }
    let Some(name) = cluster.parse_region(value)? else { return Ok(vec![parse_range(value, cluster)?]) };
    let regions = cluster.regions.iter().filter(|region| region.matches(name));
    let ranges: Vec<_> = regions.flat_map(|region| region.nodes.ranges()).copied().collect();
    if ranges.is_empty() {
        return Err(
            value.problem(format!("the region {} has no nodes at the start of the run; choose another region", quoted(name)))
        );
    }
    Ok(ranges)
}

fn parse_range(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<(u32, u32)> {
    let node_count = cluster.count;
    match &value.node.content {
        Content::Integer(Some(number)) => single_node_range(value, *number, node_count),
        Content::Integer(None) => single_node_range(value, i128::MAX, node_count),
        Content::Text(text) if names_dynamic_target(text) => Err(fixed_nodes_problem(value, text, cluster)),
        Content::Text(text) => parse_range_text(value, text, node_count).map_err(|problem| {
            let advice = working_form(value, text, cluster);
            advice.map_or(problem, |advice| value.problem(format!("invalid set of nodes {}; {advice}", quoted(text))))
        }),
        Content::Float(share) if *share > 0.0 && *share < 1.0 => {
            let percent = float_to_rational(*share).and_then(|share| share.checked_mul(Rational::from_integer(100)?));
            let advice =
                percent.map_or(NODE_SET_FORMS.to_string(), |percent| format!("write \"{percent}%\" for a share of the nodes"));
            Err(value.problem(format!("invalid set of nodes {}; {advice}", value.describe())))
        }
        _ => Err(invalid_set_problem(value)),
    }
}

/// Whether the value is a dynamic target, such as `"leader"`, which is looked up during the run.
pub(super) fn is_dynamic_target(value: &SpannedValue<'_>) -> bool {
    matches!(&value.node.content, Content::Text(text) if names_dynamic_target(text))
}

fn names_dynamic_target(text: &str) -> bool {
    let name = text.split('+').next().unwrap_or_default();
    name == "leader" || name == "there" || name.starts_with("fact:")
}

const NODE_SET_FORMS: &str =
    "write 7, \"0..60\" (excludes node 60), \"10%\", \"all\", \"region:NAME\", \"zone:NAME\", \"role:NAME\", or a list of these";

/// Parses `"all"`, a node or a range.
fn parse_range_text(value: &SpannedValue<'_>, text: &str, node_count: u32) -> ParseResult<(u32, u32)> {
    if text == "all" {
        return Ok((0, node_count));
    }
    if let Some(Ok(number)) = digits_of_node_name(text).filter(|_| !value.contains_parameter(text)).map(str::parse) {
        return single_node_range(value, number, node_count);
    }
    if parse_inclusive_range(text).is_some() && !value.contains_parameter(text) {
        return Err(invalid_set_problem(value));
    }
    let Some((low, high)) = text.split_once("..") else {
        let is_single_node = is_digits(text) || value.contains_parameter(text) || text.contains(['+', '*', '/', '(']);
        return if is_single_node {
            single_node_range(value, parse_bound(value, text, 0)?, node_count)
        } else {
            Err(invalid_set_problem(value))
        };
    };
    let has_only_digits = is_digits(low) && is_digits(high);
    let parse_end = |part: &str, offset: usize, if_omitted: u32| match share_of(value, part, node_count)? {
        Some(share) => Ok(nearest(share).into()),
        None if part.is_empty() && text != ".." => Ok(if_omitted.into()),
        None => parse_bound(value, part, offset),
    };
    let (low, high) = (parse_end(low, 0, 0)?, parse_end(high, text.len() - high.len(), node_count)?);
    let range_text = if has_only_digits { quoted(text) } else { format!("{}, which is {low}..{high},", quoted(text)) };
    if low >= high {
        return Err(value.problem(format!("{range_text} is empty, because a range excludes its end; raise the end")));
    }
    if low < 0 || high > i128::from(node_count) {
        return Err(value.problem(format!("{range_text} includes nodes that do not exist; {}", describe_valid_nodes(node_count))));
    }
    Ok((low as u32, high as u32))
}

/// The error for a dynamic target in a key that needs its nodes before the run.
fn fixed_nodes_problem(value: &SpannedValue<'_>, text: &str, cluster: &Cluster<'_>) -> Box<Problem> {
    let key = value.path.rsplit('.').next().filter(|key| !key.ends_with(']'));
    let node = key.map_or("0".to_string(), |key| format!("{key} = 0"));
    let reason = format!("{} is known only during the run, so only faults can strike it", quoted(text));
    let can_choose_leader = cluster.protocol.is_some_and(|protocol| !protocol.has_outside_code);
    if text != "leader" || cluster.protocol.is_none() {
        value.problem(format!("{reason}; write a number, such as {node}"))
    } else if !cluster.facts().iter().any(|fact| fact.leads) {
        value.problem(format!("{} has no leader; write a number, such as {node}", cluster.protocol_name()))
    } else {
        let choice =
            if can_choose_leader { ", and make that node the leader with first-leader = 0 at the top of the file" } else { "" };
        let problem = value.problem(format!("{reason}; write {node}{choice}"));
        match value.path.split('.').next() {
            Some("workload") => {
                problem.with_help("[[workload.clients]] with ask = \"sticky\" follow the redirects to each new leader")
            }
            Some("network") => {
                problem.with_help("the fault degrade = { from = \"leader\", delay = \"50ms\" } changes a leader's links")
            }
            _ => problem,
        }
    }
}

/// Says what to write instead of a set in a common notation that scenarios lack.
fn working_form(value: &SpannedValue<'_>, text: &str, cluster: &Cluster<'_>) -> Option<String> {
    if value.contains_parameter(text) {
        return None;
    }
    if let Some((low, high)) = parse_inclusive_range(text) {
        return Some(format!("write \"{low}..{}\" for nodes {low} to {high}", high + 1));
    }
    let items: Vec<&str> = text.split([',', ' ']).filter(|item| !item.is_empty()).collect();
    if items.len() > 1 && items.iter().all(|item| item.split("..").all(|end| is_digits(digits_of_node_name(end).unwrap_or(end))))
    {
        let items: Vec<String> = items.iter().map(|item| if is_digits(item) { item.to_string() } else { quoted(item) }).collect();
        return Some(format!("write a list: [{}]", items.join(", ")));
    }
    Some(match text {
        _ if cluster.regions.iter().any(|region| region.matches(text)) => format!("write \"region:{text}\""),
        _ if cluster.roles.is_some_and(|roles| roles.get(text).is_some()) => format!("write \"role:{text}\""),
        "*" | "everyone" | "every" => "write \"all\"".to_string(),
        "half" => "write \"50%\"".to_string(),
        "first" => "write 0".to_string(),
        "last" => "write \"nodes-1\"".to_string(),
        "quorum" => "write \"majority\"".to_string(),
        "primary" | "master" | "coordinator" => "in a fault, write \"leader\"".to_string(),
        "follower" | "backup" => "in a fault, write \"leader+1\" for the node after the leader".to_string(),
        "followers" | "backups" => format!("in a fault, write \"leader+1..{}\"", cluster.count),
        "random" | "any" if value.path.starts_with("workload") => {
            "write a number, or use [[workload.clients]] with ask = \"any\"".to_string()
        }
        "random" | "any" => {
            "write a number, or let [nemesis] choose, as in crash = { every = \"10s\", lasts = \"2s\", count = 1 }".to_string()
        }
        _ => return None,
    })
}

pub(super) fn is_node_name(text: &str) -> bool {
    digits_of_node_name(text).is_some()
}

/// Extracts the digits from a node name: `n1` as reports print it, or `node1`.
fn digits_of_node_name(text: &str) -> Option<&str> {
    let number = text.strip_prefix("node").or_else(|| text.strip_prefix('n'))?;
    is_digits(number).then_some(number)
}

/// Recognises the unsupported notations `0-2` and `0..=2`. Returns the first and the last node.
fn parse_inclusive_range(text: &str) -> Option<(u32, u32)> {
    let (low, high) = text.split_once("..=").or_else(|| text.split_once('-'))?;
    let number = |part: &str| digits_of_node_name(part.trim()).unwrap_or(part.trim()).parse::<u32>().ok();
    let (low, high) = (number(low)?, number(high)?);
    (low <= high && high < u32::MAX).then_some((low, high))
}

/// Parses a range bound, which is a number or an expression. `offset` is the bound's byte offset in the string.
fn parse_bound(value: &SpannedValue<'_>, part: &str, offset: usize) -> ParseResult<i128> {
    let part = digits_of_node_name(part).filter(|_| !value.contains_parameter(part)).unwrap_or(part);
    if is_digits(part) {
        // Saturate on overflow: such a number is out of range anyway.
        return Ok(part.parse::<i128>().unwrap_or(i128::MAX));
    }
    value.evaluate_substring(part, offset)?.ok_or_else(|| invalid_set_problem(value))
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit()) && !text.is_empty()
}

/// Builds the error for a value that is not a node set.
fn invalid_set_problem(value: &SpannedValue<'_>) -> Box<Problem> {
    let suggestion = match &value.node.content {
        Content::Text(text) => did_you_mean(text, ["all", "leader", "there", "majority", "minority"]),
        _ => String::new(),
    };
    let hint = if suggestion.is_empty() { format!("; {NODE_SET_FORMS}") } else { suggestion };
    value.problem(format!("invalid set of nodes {}{hint}", value.describe()))
}

/// Returns the half-open range that contains only node `number`. Fails if that node does not exist.
fn single_node_range(value: &SpannedValue<'_>, number: i128, node_count: u32) -> ParseResult<(u32, u32)> {
    if let Some(node) = u32::try_from(number).ok().filter(|node| *node < node_count) {
        return Ok((node, node + 1));
    }
    let evaluated_note = match &value.node.content {
        Content::Text(text) if !is_digits(text) => format!(", which is {number},"),
        _ => String::new(),
    };
    let written = value.describe();
    Err(value.problem(format!(
        "node {}{evaluated_note} does not exist; {}",
        written.trim_matches('"'),
        describe_valid_nodes(node_count)
    )))
}

/// Describes the valid node numbers for error messages.
fn describe_valid_nodes(node_count: u32) -> String {
    match node_count {
        1 => "the only node is 0".to_string(),
        _ => format!("the nodes are 0 to {}", node_count - 1),
    }
}
