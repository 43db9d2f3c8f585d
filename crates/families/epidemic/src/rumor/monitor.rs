//! The facts (events) that nodes report about rumors, and the monitor that checks them. A node that never hears a rumor violates
//! no property; the metric `rumor.residue` measures how often that happens.

use super::node::Node;
use super::options::Options;
use crate::newest::{Entry, NEWEST_WINS, NO_FORGETTING, NewestEntryMonitor};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node heard a new rumor and started to spread it.
    #[story("heard the rumor {write_id} with Lamport time {lamport_time}")]
    Heard(Entry),
    /// A node stopped spreading a rumor.
    #[fact("removed")]
    #[story("stopped spreading {0}")]
    StoppedSpreading(UpdateId),
    /// A node restarted and recovered the rumors in its log.
    #[story(skip)]
    Restarted {
        /// The newest rumor of each key, sorted by key.
        known_rumors: Vec<Entry>,
        disk_is_new: bool,
    },
}

impl Monitor<Node> for NewestEntryMonitor {
    const PROPERTIES: &'static [&'static str] = &[NEWEST_WINS, NO_FORGETTING];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Heard(rumor) => self.record(node, rumor),
            Fact::StoppedSpreading(_) => Ok(()),
            Fact::Restarted { known_rumors, disk_is_new } => self.record_restart(node, known_rumors, *disk_is_new),
        }
    }
}
