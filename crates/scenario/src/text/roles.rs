//! Parses `[roles]`, which names the groups of nodes that do different work. The protocol checks that it knows them.

use super::divisions::require_plain_division;
use super::error::{ParseResult, Problems};
use super::is_plain_name;
use super::nodes::{Cluster, parse_related_set};
use super::shares::NodeShares;
use super::spanned_value::SpannedValue;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::{NodeSet, Roles};

/// Each role is compared with all others, and an actor finds its own by a linear search.
const ROLES_MAX: usize = 1_000;

/// Parses the roles in file order. Returns `None` if there is a problem, to avoid follow-up errors in the sets that name a role.
pub(crate) fn parse_roles(section: Option<SpannedValue<'_>>, cluster: &Cluster<'_>, problems: &mut Problems) -> Option<Roles> {
    let Some(section) = section else { return Some(Roles::default()) };
    let count = section.entries().count();
    if count > ROLES_MAX {
        problems.add(section.problem(format!("too many roles: {count}; write at most {ROLES_MAX}")));
        return None;
    }
    let (mut roles, shares) = (Roles::default(), NodeShares::default());
    for (name, value) in section.entries() {
        if let Some(nodes) = problems.record(parse_members(name, &value, cluster, &roles, &shares)) {
            roles = roles.with(name, nodes);
        }
    }
    let items: Vec<SpannedValue<'_>> = section.entries().map(|(_, nodes)| nodes).collect();
    let sets: Vec<&NodeSet> = section.entries().map(|(name, _)| roles.get(name)).collect::<Option<_>>()?;
    problems.record(require_plain_division(&section, &items, &sets, cluster.count))?;
    Some(roles)
}

fn parse_members(
    name: &str,
    value: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    earlier: &Roles,
    shares: &NodeShares,
) -> ParseResult<NodeSet> {
    if !is_plain_name(name) {
        return Err(value.problem(format!("invalid name {}; use only a-z, 0-9 and -, such as server", quoted(name))));
    }
    let nodes = parse_related_set(value, cluster, shares)?;
    for (other, other_nodes) in earlier.iter() {
        if let Some(node) = nodes.without(&nodes.without(other_nodes)).nth(0) {
            return Err(value.problem(format!("node {} already has the role {}; give it only one", node.0, quoted(other))));
        }
    }
    Ok(nodes)
}

/// Parses `role:NAME`. Returns `None` for values of any other form.
pub(super) fn parse_role<'c>(value: &SpannedValue<'_>, cluster: &Cluster<'c>) -> ParseResult<Option<&'c NodeSet>> {
    let Some(name) = value.text().ok().and_then(|text| text.strip_prefix("role:")) else { return Ok(None) };
    let Some(roles) = cluster.roles else {
        return Err(value.problem("a role cannot define a region or another role; write node numbers, such as \"0..3\""));
    };
    roles.get(name).map(Some).ok_or_else(|| {
        let names: Vec<&str> = roles.iter().map(|(name, _)| name).collect();
        let problem = value.problem(format!("unknown role {}{}", quoted(name), did_you_mean(name, names.iter().copied())));
        if names.is_empty() {
            problem.with_help("the scenario has no roles; add them under [roles], such as server = \"1..5\"")
        } else {
            problem.with_names("roles", &names)
        }
    })
}
