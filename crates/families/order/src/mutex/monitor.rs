//! The facts (reported events) about the critical section, and a monitor that checks mutual exclusion.

use super::MutexAlgorithm;
use super::node::Node;
use super::options::Options;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node requested the critical section.
    #[fact("asked")]
    Requested,
    /// A node entered the critical section.
    Entered,
    /// A node left the critical section.
    Left,
    /// A node restarted after a crash and takes no further part.
    #[fact("stays-out")]
    Withdrew,
}

/// The name of the check that at most one node is in the critical section.
pub const MUTUAL_EXCLUSION: &str = "mutual-exclusion";

/// Tracks the nodes in the critical section. A node that crashes there remains an occupant, because no other node can know that
/// it has stopped.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct MutualExclusionMonitor {
    occupants: ChunkSet<NodeId>,
}

impl<A: MutexAlgorithm> Monitor<Node<A>> for MutualExclusionMonitor {
    const PROPERTIES: &'static [&'static str] = &[MUTUAL_EXCLUSION];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Requested | Fact::Withdrew => {}
            Fact::Left => _ = self.occupants.remove(&node),
            Fact::Entered => {
                let occupant = self.occupants.first().copied();
                self.occupants.insert(node);
                if let Some(occupant) = occupant {
                    let evidence = format!("{node} entered the critical section while {occupant} was in it");
                    return Err(PropertyViolation { property: MUTUAL_EXCLUSION, evidence });
                }
            }
        }
        Ok(())
    }
}
