//! A monitor that checks, during the run, that all nodes agree on the leader of each epoch.

use super::{ConsensusNode, Options};
use crate::role::Fact;
use quorate::prelude::*;

pub(super) const ONE_LEADER_PER_EPOCH: CheckInfo =
    CheckInfo::new("one-leader-per-epoch", "all nodes agree on the leader of each epoch");

/// Maps each epoch to (leader, first node that reported this leader).
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct EpochLeaderMonitor(ChunkMap<u64, (NodeId, NodeId)>);

impl Monitor<ConsensusNode> for EpochLeaderMonitor {
    const PROPERTIES: &'static [&'static str] = &[ONE_LEADER_PER_EPOCH.name];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        // The facts that all election protocols share call the epoch `term`.
        let (epoch, leader) = match *fact {
            Fact::Elected { term } => (term, node),
            Fact::Follows { leader, term } => (term, leader),
            _ => return Ok(()),
        };
        let (first_leader, first_reporter) = *self.0.entry(epoch).or_insert((leader, node));
        if first_leader == leader {
            return Ok(());
        }
        let evidence = format!("{node} names {leader} as the leader of epoch {epoch}, but {first_reporter} named {first_leader}");
        Err(PropertyViolation { property: ONE_LEADER_PER_EPOCH.name, evidence })
    }
}
