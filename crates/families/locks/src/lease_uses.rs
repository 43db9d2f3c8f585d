//! Records when nodes access the resource as lock holders, so that the checks need not trust what holders report.

use super::fact::Fact;
use super::message::{Lease, LeaseId, Message};
use super::options::Options;
use super::renewal::{self, RenewingNode};
use quorate::prelude::*;
use std::hash::{Hash, Hasher};

/// A read or a write that a holder sent to the resource.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeaseUse {
    pub(super) at: Time,
    pub(super) lease: Lease,
    /// True for the first write under a lease. It ends the work, which may outlast the lease. A holder sends all other accesses
    /// only while it considers the lease valid.
    pub(super) may_be_late: bool,
}

/// A monitor that only records. No property depends on it during a run, so all values are equal for exploration.
#[derive(Clone, Default, Debug)]
pub(super) struct LeaseUses {
    pub(super) uses: Vec<LeaseUse>,
    /// The lease of each holder's latest write.
    last_writes: ChunkMap<NodeId, LeaseId>,
}

impl Monitor<RenewingNode> for LeaseUses {
    const PROPERTIES: &'static [&'static str] = &[];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Options, _: NodeId, _: &Fact) -> Result<(), PropertyViolation> {
        Ok(())
    }

    fn message_sent(&mut self, at: Time, from: NodeId, _: NodeId, message: &renewal::Message) {
        let (lease, may_be_late) = match *message {
            renewal::Message::Lock(Message::Read(lease)) => (lease, false),
            renewal::Message::Lock(Message::Write { lease, .. }) => {
                (lease, self.last_writes.insert(from, lease.id) != Some(lease.id))
            }
            _ => return,
        };
        self.uses.push(LeaseUse { at, lease, may_be_late });
    }
}

impl PartialEq for LeaseUses {
    fn eq(&self, _: &LeaseUses) -> bool {
        true
    }
}

impl Eq for LeaseUses {}

impl Hash for LeaseUses {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
