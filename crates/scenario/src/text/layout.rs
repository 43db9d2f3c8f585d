//! Parses `nodes` and `[roles]` for a protocol whose options decide them.

use super::error::ParseResult;
use super::protocol::ProtocolChoice;
use super::spanned_value::SpannedValue;
use quorate_engine::Roles;

/// The roles that follow from the protocol's options, if any do.
pub(super) fn implied_roles(root: &SpannedValue<'_>, choice: &ProtocolChoice) -> Option<Roles> {
    root.context.registry.layout(&choice.protocol, &choice.options)
}

/// Whether `nodes` leaves the number to the protocol.
pub(super) fn is_automatic(root: &SpannedValue<'_>) -> bool {
    root.get("nodes").is_some_and(|nodes| nodes.text().is_ok_and(|text| text == "auto")) && !root.context.parameters.has("auto")
}

/// Returns the number of nodes. `written` is `None` for `nodes = "auto"`.
pub(super) fn node_count(root: &SpannedValue<'_>, written: Option<u64>, implied: Option<&Roles>) -> ParseResult<u64> {
    let needed = implied.map(|roles| roles.iter().map(|(_, nodes)| nodes.len()).sum());
    match (written, needed) {
        (Some(written), Some(needed)) if written != needed => {
            Err(root.problem_at("nodes", format!("the protocol's options describe {needed} nodes; write nodes = \"auto\"")))
        }
        (Some(count), _) | (None, Some(count)) => Ok(count),
        (None, None) => Err(root.problem_at("nodes", "the protocol's options do not describe its nodes; write a number")),
    }
}

pub(super) fn roles(root: &SpannedValue<'_>, written: Roles, implied: Option<&Roles>) -> ParseResult<Roles> {
    match implied {
        None => Ok(written),
        Some(implied) if written.is_empty() || written == *implied => Ok(implied.clone()),
        Some(_) => Err(root.problem_at("roles", "the protocol's options give the nodes other roles; remove [roles]")),
    }
}
