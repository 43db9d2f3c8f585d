//! The facts (events) that nodes report about their registers. The monitor checks that no value is rolled back or forgotten.

use super::node::Node;
use super::options::Options;
use quorate::prelude::*;
use quorate_epidemic::newest::{Entry, NEWEST_WINS, NO_FORGETTING, NewestEntryMonitor};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node stored a newer value for a key.
    #[fact("has")]
    #[story("stored update {write_id} with Lamport time {lamport_time}")]
    Stored(Entry),
    /// A node restarted and restored its registers from its log.
    #[story(skip)]
    Restarted {
        /// The restored entries, sorted by key.
        entries: Vec<Entry>,
        disk_is_new: bool,
    },
}

impl Monitor<Node> for NewestEntryMonitor {
    const PROPERTIES: &'static [&'static str] = &[NEWEST_WINS, NO_FORGETTING];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Stored(entry) => self.record(node, entry),
            Fact::Restarted { entries, disk_is_new } => self.record_restart(node, entries, *disk_is_new),
        }
    }
}
