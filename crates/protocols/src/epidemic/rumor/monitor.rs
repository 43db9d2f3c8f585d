//! The facts that nodes report about rumors, and the monitor that checks them. A node that misses a rumor violates no property;
//! the metric `rumor.residue` measures how often that happens.

use super::node::Node;
use super::options::Options;
use crate::epidemic::newest::{Entry, LatestEntries, NEWEST_WINS, NO_FORGETTING};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node heard a new rumor and started to spread it.
    Heard(Entry),
    /// A node stopped spreading a rumor.
    Removed(Update),
    /// A node restarted and recovered the rumors in its log.
    Restarted {
        /// The newest rumor of each key, ascending by key.
        known: Vec<Entry>,
        disk_is_new: bool,
    },
}

impl Monitor<Node> for LatestEntries {
    const PROPERTIES: &'static [&'static str] = &[NEWEST_WINS, NO_FORGETTING];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Heard(rumor) => self.record(node, rumor),
            Fact::Removed(_) => Ok(()),
            Fact::Restarted { known, disk_is_new } => self.record_restart(node, known, *disk_is_new),
        }
    }
}
