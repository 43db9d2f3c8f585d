//! The facts (events) that nodes of the coordination patterns report, and a monitor that checks every acknowledgement against
//! what the nodes have actually stored. A *holder* is a node that has an update on disk.

use super::node::Node;
use super::node_bit_set::NodeBitSet;
use super::options::Options;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node stored an update on disk.
    #[fact("has")]
    #[story("stored {0} on disk")]
    Stored(OpId),
    /// A node learned that the given nodes have an update. This fact is frequent, so it is not stored for the report.
    #[fact(monitor_only)]
    #[story("learned that {1} have {0}")]
    LearnedHolders(OpId, NodeBitSet),
    /// A node learned that all nodes have an update.
    #[fact("knows-all")]
    #[story("learned that all nodes have {0}")]
    ConfirmedAll(OpId),
    /// A node told a client which nodes have the update.
    #[story("told the client that {1} have {0}")]
    Answered(OpId, NodeBitSet),
}

/// The name of the check that every node reported to have an update has had that update on disk.
pub const NO_FALSE_ACKNOWLEDGEMENT: &str = "no-false-acknowledgement";

/// Tracks which nodes have ever had each update on disk.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct AckMonitor {
    holders_by_update: ChunkMap<OpId, NodeBitSet>,
}

impl AckMonitor {
    /// Checks that every node in `claimed` has had the update on disk. `verb` describes the claim in the violation message.
    fn check_claim(&self, node: NodeId, operation: OpId, claimed: &NodeBitSet, verb: &str) -> Result<(), PropertyViolation> {
        let holders = self.holders_by_update.get(&operation);
        if claimed.is_empty() || holders.is_some_and(|holders| holders.is_superset(claimed)) {
            return Ok(());
        }
        let lacks_update = |other: &NodeId| holders.is_none_or(|holders| !holders.contains(*other));
        let false_holders: Vec<String> = claimed.iter().filter(lacks_update).map(|other| other.to_string()).collect();
        let evidence =
            format!("{node} {verb} that these nodes have update {}, but they do not: {}", operation.0, false_holders.join(", "));
        Err(PropertyViolation { property: NO_FALSE_ACKNOWLEDGEMENT, evidence })
    }
}

impl Monitor<Node> for AckMonitor {
    const PROPERTIES: &'static [&'static str] = &[NO_FALSE_ACKNOWLEDGEMENT];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Stored(operation) => {
                self.holders_by_update.entry(*operation).or_default().insert(node);
                Ok(())
            }
            Fact::LearnedHolders(operation, holders) => self.check_claim(node, *operation, holders, "believes"),
            Fact::Answered(operation, holders) => self.check_claim(node, *operation, holders, "told a client"),
            // Nothing to check: every holder was already checked in an earlier `LearnedHolders` fact.
            Fact::ConfirmedAll(_) => Ok(()),
        }
    }
}
