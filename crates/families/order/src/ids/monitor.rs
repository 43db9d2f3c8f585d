//! The facts of the unique-id protocol (events that nodes report), and a monitor that checks that no id is issued twice.

use super::node::Node;
use super::options::Options;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node issued an id.
    // The report reads the ids from the monitor.
    #[fact("gave", not_stored)]
    #[story("issued the id {0}")]
    Issued(u64),
    /// The allocator reserved this many more ids on disk.
    #[fact("set-aside")]
    #[story("reserved {0} more ids on disk")]
    Reserved(u64),
    /// A node finished waiting for its clock to catch up, after this long.
    #[story("waited {0} ns for its clock to catch up")]
    Waited(Nanos),
    /// A node lost its disk, and with it the record of its ids, so it stops issuing ids.
    #[fact("stays-out")]
    LostDisk,
}

/// The name of the check that no id is issued twice.
pub const ISSUED_ONCE: &str = "given-once";

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct UniquenessMonitor {
    pub(super) issuer_by_id: ChunkMap<u64, NodeId>,
}

impl Monitor<Node> for UniquenessMonitor {
    const PROPERTIES: &'static [&'static str] = &[ISSUED_ONCE];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        let Fact::Issued(id) = *fact else { return Ok(()) };
        let Some(first_issuer) = self.issuer_by_id.insert(id, node) else { return Ok(()) };
        let evidence = format!("{node} issues {id}, which {first_issuer} has issued before");
        Err(PropertyViolation { property: ISSUED_ONCE, evidence })
    }
}
