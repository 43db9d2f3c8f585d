//! Ends the paths of a search for outcomes, once their outcome is fixed.

use super::parts::{PartId, hash_of};
use super::space::{CHECKS, FIRST_NODE, Space};
use crate::base::collections::HashMap;
use crate::config::exploration::Fixation;
use crate::config::state::Datum;
use crate::protocol::actor::Actor;
use crate::world::NodeStatus;

/// The hash of the decision in each state of a node that was asked for one.
#[derive(Default)]
pub(super) struct Decisions(HashMap<PartId, Option<u64>>);

impl Decisions {
    /// A hash that differs between outcomes, if the state has a fixed one.
    pub(super) fn fixed_outcome(&mut self, space: &Space, state: &[u32]) -> Option<u64> {
        let Fixation::Decision(path) = space.settings.fixation.as_ref()? else {
            return Some(space.parts.checks(state[CHECKS]).inputs.leaderships).filter(|hash| *hash != 0);
        };
        let decision_of = |part: PartId| {
            let node = Some(&space.parts.node(part).node).filter(|node| node.status != NodeStatus::Down)?;
            match path.read(&node.actor.declared_state(&space.world.options)) {
                Datum::Null | Datum::Map(_) | Datum::List(_) => None,
                value => Some(hash_of(value.to_string())),
            }
        };
        state[FIRST_NODE..space.first_message].iter().find_map(|part| *self.0.entry(*part).or_insert_with(|| decision_of(*part)))
    }
}
