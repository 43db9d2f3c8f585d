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

#[derive(Clone, Copy, Checks)]
#[checks(of = Replica)]
pub enum Rule {
    /// An overwritten value never replaces the write that overwrote it.
    #[check(monitor, facts = [Fact::Wrote])]
    NoLostUpdate,
    /// Each register's final value comes from a write that no acknowledged write replaced.
    #[check(at_end = super::report::check_registers, facts = [Fact::Wrote])]
    Register,
}

/// Tracks the chains of overwrites.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct OverwriteMonitor {
    /// Maps each write to the write that it overwrote. A write is reported after its predecessor, and `record_write` removes the
    /// entries of reused ids. Only byzantine nodes cause cycles: a twin spreads ids that its original reports later.
    predecessors: ChunkMap<UpdateId, Link>,
    /// The sequence number of each node's latest write. The number decreases when a node loses its disk and reuses ids.
    last_write_numbers: ChunkMap<NodeId, u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Link {
    overwritten: UpdateId,
    /// The number of writes before this one in its chain, when it was recorded. It exceeds the depth of `overwritten`.
    depth: u32,
}

impl OverwriteMonitor {
    fn depth(&self, update: UpdateId) -> u32 {
        self.predecessors.get(&update).map_or(0, |link| link.depth)
    }

    /// Whether `descendant` has overwritten `ancestor`, directly or transitively.
    fn has_overwritten(&self, descendant: UpdateId, ancestor: UpdateId) -> bool {
        // A chain is as long as the run, so stop at the depth of `ancestor`.
        let ancestor_depth = self.depth(ancestor);
        let links = std::iter::successors(self.predecessors.get(&descendant), |link| self.predecessors.get(&link.overwritten));
        // Brent's algorithm: a walk in a cycle returns to the write that it passed at the last power of two.
        let mut passed = descendant;
        for (link, step) in links.take_while(|link| link.depth > ancestor_depth).zip(1_u64..) {
            if link.overwritten == ancestor || link.overwritten == passed {
                return link.overwritten == ancestor;
            }
            if step.is_power_of_two() {
                passed = link.overwritten;
            }
        }
        false
    }

    /// Records a write and the write that it overwrites, if any.
    fn record_write(&mut self, update: UpdateId, overwritten: Option<UpdateId>) {
        let was_id_seen = self.last_write_numbers.get(&update.origin).is_some_and(|latest| *latest >= update.number);
        if was_id_seen && self.predecessors.get(&update).map(|link| link.overwritten) == overwritten {
            return; // A duplicate, replayed from the log after a restart.
        }
        self.last_write_numbers.insert(update.origin, update.number);
        // A node that lost its disk restarts its sequence numbers at 1, so forget the earlier writes whose ids it will reuse.
        let will_be_reused = |write: &UpdateId| write.origin == update.origin && write.number >= update.number;
        if was_id_seen {
            self.predecessors.retain(|update, link| !will_be_reused(update) && !will_be_reused(&link.overwritten));
        }
        if let Some(overwritten) = overwritten.filter(|overwritten| !will_be_reused(overwritten)) {
            self.predecessors.insert(update, Link { overwritten, depth: self.depth(overwritten) + 1 });
        }
    }
}

impl Monitor<Replica> for OverwriteMonitor {
    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match *fact {
            Fact::Wrote { update, overwritten } => self.record_write(update, overwritten),
            Fact::Replaced { old, new } if self.has_overwritten(old, new) => {
                let evidence = format!("{node} restored {new} in place of {old}, which had overwritten it");
                return Err(Rule::NoLostUpdate.violated(evidence));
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
    fn only_writes_of_the_same_chain_are_ancestors() {
        // Write n overwrites write n / 2, which makes a binary tree.
        let mut monitor = OverwriteMonitor::default();
        (1..32).for_each(|number| monitor.record_write(write(0, number), (number > 1).then(|| write(0, number / 2))));
        for (descendant, ancestor) in (1..32).flat_map(|descendant| (1..32).map(move |ancestor| (descendant, ancestor))) {
            let expected = (1..5).any(|steps| descendant >> steps == ancestor);
            assert_eq!(monitor.has_overwritten(write(0, descendant), write(0, ancestor)), expected, "{descendant} {ancestor}");
        }
    }

    #[test]
    fn the_search_ends_in_a_cycle_that_a_twin_has_caused() {
        let mut monitor = OverwriteMonitor::default();
        monitor.record_write(write(1, 1), Some(write(0, 1)));
        monitor.record_write(write(0, 1), Some(write(1, 1)));
        monitor.record_write(write(2, 1), Some(write(0, 1)));
        assert!(!monitor.has_overwritten(write(2, 1), write(3, 1)));
        assert!(monitor.has_overwritten(write(2, 1), write(1, 1)));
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
