//! Detects lost updates in gossip: once write B has overwritten write A, no replica may replace B with A. A separate check,
//! `converges`, catches replicas that merely lack a write.

use super::Options;
use super::actor::Replica;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A local write took effect. `overwritten` is the write that the key held on this replica before.
    #[story("applied its write {update}")]
    Wrote { update: UpdateId, overwritten: Option<UpdateId> },
    /// A replica resolved a conflict between two writes to one key, and discarded the losing write.
    #[story("discarded the write {old} in favour of {new}")]
    Replaced { old: UpdateId, new: UpdateId },
}

/// Once write B has overwritten write A, directly or transitively, no replica replaces B with A.
pub const NO_LOST_UPDATE: &str = "no-lost-update";

/// Tracks the chains of overwrites.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct OverwriteMonitor {
    /// Maps each write to the write that it overwrote. There are no cycles: a write is reported after its predecessor, and
    /// `record_write` removes the entries of reused ids.
    predecessors: BTreeMap<UpdateId, UpdateId>,
    /// The sequence number of each node's latest write. The number decreases when a node loses its disk and reuses ids.
    last_write_numbers: BTreeMap<NodeId, u32>,
}

impl OverwriteMonitor {
    /// Whether `descendant` has overwritten `ancestor`, directly or transitively.
    fn has_overwritten(&self, descendant: UpdateId, ancestor: UpdateId) -> bool {
        std::iter::successors(self.predecessors.get(&descendant), |update| self.predecessors.get(update))
            .any(|update| *update == ancestor)
    }

    /// Records a write and the write that it overwrites, if any.
    fn record_write(&mut self, update: UpdateId, overwritten: Option<UpdateId>) {
        let was_id_seen = self.last_write_numbers.get(&update.origin).is_some_and(|latest| *latest >= update.number);
        if was_id_seen && self.predecessors.get(&update) == overwritten.as_ref() {
            return; // A duplicate, replayed from the log after a restart.
        }
        self.last_write_numbers.insert(update.origin, update.number);
        // A node that lost its disk restarts its sequence numbers at 1, so forget the earlier writes whose ids it will reuse.
        let will_be_reused = |write: &UpdateId| write.origin == update.origin && write.number >= update.number;
        if was_id_seen {
            self.predecessors.retain(|update, overwritten| !will_be_reused(update) && !will_be_reused(overwritten));
        }
        if let Some(overwritten) = overwritten.filter(|overwritten| !will_be_reused(overwritten)) {
            self.predecessors.insert(update, overwritten);
        }
    }
}

impl Monitor<Replica> for OverwriteMonitor {
    const PROPERTIES: &'static [&'static str] = &[NO_LOST_UPDATE];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match *fact {
            Fact::Wrote { update, overwritten } => self.record_write(update, overwritten),
            Fact::Replaced { old, new } if self.has_overwritten(old, new) => {
                let evidence = format!("{node} restored {new} in place of {old}, which had overwritten it");
                return Err(PropertyViolation { property: NO_LOST_UPDATE, evidence });
            }
            Fact::Replaced { .. } => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(origin: u32, number: u32) -> UpdateId {
        UpdateId { origin: NodeId(origin), number }
    }

    #[test]
    fn reusing_a_write_id_discards_its_old_ancestors() {
        let mut monitor = OverwriteMonitor::default();
        monitor.record_write(write(0, 1), None);
        monitor.record_write(write(1, 1), Some(write(0, 1)));
        monitor.record_write(write(0, 2), Some(write(1, 1)));
        assert!(monitor.has_overwritten(write(0, 2), write(0, 1)));
        // Node 0 has lost its disk, and overwrites a write that it has received from node 1.
        monitor.record_write(write(0, 1), Some(write(1, 1)));
        assert!(monitor.has_overwritten(write(0, 1), write(1, 1)));
        assert!(!monitor.has_overwritten(write(1, 1), write(0, 1)) && !monitor.has_overwritten(write(0, 2), write(1, 1)));
        // The id (0, 9) dates from before the disk loss and will be reused, so the monitor records no predecessor.
        monitor.record_write(write(0, 2), Some(write(0, 9)));
        assert_eq!(monitor.predecessors.len(), 1, "{monitor:?}");
    }
}
