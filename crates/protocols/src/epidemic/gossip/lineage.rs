//! The lost-update monitor: once write B has overwritten write A, no replica may replace B with A. The `converges` check catches
//! replicas that merely lack a write.

use super::Options;
use super::actor::Replica;
use quorate_derive::Fact;
use quorate_engine::{Monitor, NodeId, PropertyViolation, Update};
use std::collections::BTreeMap;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A local write took effect.
    Wrote {
        update: Update,
        /// The write that the author held under the key. The new write overwrites it.
        overwritten: Option<Update>,
    },
    /// A write replaced another that it met.
    Replaced { old: Update, new: Update },
}

/// The property that an overwritten write never replaces a write that overwrote it, directly or through other writes.
pub const NO_LOST_UPDATE: &str = "no-lost-update";

/// Tracks which write each write has overwritten.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct OverwriteMonitor {
    /// Maps each write to the write that it overwrote. Invariant: a write is reported after its predecessor, so there is no
    /// cycle.
    overwritten: BTreeMap<Update, Update>,
    /// The sequence number of each node's latest write. The number goes back when a node loses its disk and reuses ids.
    latest: BTreeMap<NodeId, u32>,
}

impl OverwriteMonitor {
    /// Whether `descendant` has overwritten `ancestor`, directly or through other writes.
    fn has_overwritten(&self, descendant: Update, ancestor: Update) -> bool {
        std::iter::successors(self.overwritten.get(&descendant), |update| self.overwritten.get(update))
            .any(|update| *update == ancestor)
    }

    /// Records a write and the write that it overwrites, if any.
    fn record_write(&mut self, update: Update, overwritten: Option<Update>) {
        let is_known = self.latest.get(&update.origin).is_some_and(|latest| *latest >= update.number);
        if is_known && self.overwritten.get(&update) == overwritten.as_ref() {
            return; // a duplicate, replayed from the log after a restart
        }
        let is_reused = |write: &Update| write.origin == update.origin && write.number >= update.number;
        // A node that lost its disk restarts its sequence numbers at 1, so forget the earlier writes whose ids it reuses.
        self.latest.insert(update.origin, update.number);
        if is_known {
            self.overwritten.retain(|update, overwritten| !is_reused(update) && !is_reused(overwritten));
        }
        if let Some(overwritten) = overwritten.filter(|overwritten| !is_reused(overwritten)) {
            self.overwritten.insert(update, overwritten);
        }
    }
}

impl Monitor<Replica> for OverwriteMonitor {
    const PROPERTIES: &'static [&'static str] = &[NO_LOST_UPDATE];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match *fact {
            Fact::Wrote { update, overwritten } => {
                self.record_write(update, overwritten);
                Ok(())
            }
            Fact::Replaced { old, new } if self.has_overwritten(old, new) => Err(PropertyViolation {
                property: NO_LOST_UPDATE,
                evidence: format!("{node} restored {new} in place of {old}, which had overwritten it"),
            }),
            Fact::Replaced { .. } => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(origin: u32, number: u32) -> Update {
        Update { origin: NodeId(origin), number }
    }

    #[test]
    fn a_reused_id_loses_the_ancestors_of_the_former_write() {
        let mut monitor = OverwriteMonitor::default();
        monitor.record_write(write(0, 1), None);
        monitor.record_write(write(1, 1), Some(write(0, 1)));
        monitor.record_write(write(0, 2), Some(write(1, 1)));
        assert!(monitor.has_overwritten(write(0, 2), write(0, 1)));
        // Node 0 has lost its disk, and overwrites a write that it has received.
        monitor.record_write(write(0, 1), Some(write(1, 1)));
        assert!(monitor.has_overwritten(write(0, 1), write(1, 1)));
        assert!(!monitor.has_overwritten(write(1, 1), write(0, 1)) && !monitor.has_overwritten(write(0, 2), write(1, 1)));
        // The node receives a write of its own from before it lost its disk.
        monitor.record_write(write(0, 2), Some(write(0, 9)));
        assert_eq!(monitor.overwritten.len(), 1, "{monitor:?}");
    }
}
