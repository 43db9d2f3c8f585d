//! Matches the roles of a scenario with those that its protocol declares.

use crate::jobs::job::JobError;
use crate::jobs::options::OptionError;
use quorate_engine::setup::Setup;
use quorate_engine::{NodeSet, Roles};

/// Ensures that every node has one of the `declared` roles, and every role has a node. Accepts any roles if the protocol declares
/// none.
pub(crate) fn assign(mut run: Setup, declared: &[&str]) -> Result<Setup, JobError> {
    let invalid = |message| JobError::Options(OptionError { field: "roles", message });
    match declared {
        [] => {}
        _ if run.settings.roles.is_empty() => run.settings.roles = default_roles(run.nodes, declared).map_err(invalid)?,
        _ => validate(&run.settings.roles, run.nodes, declared).map_err(invalid)?,
    }
    Ok(run)
}

/// Gives one node to each role, and the remaining nodes to the last role.
fn default_roles(node_count: u32, declared: &[&str]) -> Result<Roles, String> {
    let role_count = declared.len() as u32;
    if node_count < role_count {
        let names = declared.join(", ");
        return Err(format!("the protocol needs a node for each of its roles ({names}); write at least nodes = {role_count}"));
    }
    let nodes_of = |index: u32| NodeSet::range(index, if index + 1 == role_count { node_count } else { index + 1 });
    Ok((0..).zip(declared).fold(Roles::default(), |roles, (index, role)| roles.with(role, nodes_of(index))))
}

fn validate(roles: &Roles, node_count: u32, declared: &[&str]) -> Result<(), String> {
    let names = declared.join(", ");
    if let Some((unknown, _)) = roles.iter().find(|(role, _)| !declared.contains(role)) {
        return Err(format!("the protocol has no role \"{unknown}\"; its roles are: {names}"));
    }
    if let Some(missing) = declared.iter().find(|role| roles.get(role).is_none_or(NodeSet::is_empty)) {
        return Err(format!("the protocol needs the role \"{missing}\"; give it at least one node, such as {missing} = 0"));
    }
    let unassigned = roles.iter().fold(NodeSet::range(0, node_count), |rest, (_, nodes)| rest.without(nodes));
    match unassigned.nth(0) {
        Some(node) => Err(format!("node {} has no role; add it to one of: {names}", node.0)),
        None => Ok(()),
    }
}
