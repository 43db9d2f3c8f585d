//! The events (*facts*) that vnodes report, and a monitor that detects reused actor ids and tracks each disk's contents. A
//! *vnode* is a replica of a key. A counter has one entry, or *tally*, per *actor* (writer): the actor's running totals.

use super::node::RiakNode;
use super::options::Options;
use crate::types::{Origin, Tally};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A vnode durably applied a client's increment.
    #[fact("counted")]
    #[story("added {amount} to counter {key} as actor {actor}")]
    Incremented {
        request_id: OpId,
        key: u32,
        amount: i64,
        /// The actor id under which the vnode records its increments.
        actor: Origin,
        /// The actor's tally after the increment.
        tally: Tally,
    },
    /// A vnode merged the counts of other vnodes.
    Merged { key: u32, changed_entries: Vec<(Origin, Tally)> },
    /// A read detected a stale vnode and repaired it.
    #[story("repaired counter {key} at {vnode}")]
    Repaired { key: u32, vnode: NodeId },
    /// A node restarted after losing its disk.
    #[story("found its disk lost")]
    LostDisk,
}

#[derive(Clone, Copy, Checks)]
#[checks(of = RiakNode)]
pub enum Rule {
    /// A vnode never reuses an actor id with a lower count than that id had reached.
    #[check(monitor, facts = [Fact::Incremented])]
    UniqueActors,
    /// At the end each vnode of a key has the sum of all acknowledged increments, except those lost with disks.
    #[check(report, facts = [Fact::Incremented])]
    BucketValue,
    /// At the end each vnode of a key has every increment that survived on any disk.
    #[check(report, facts = [Fact::Incremented])]
    SurvivorsKept,
    /// An increment is acknowledged once w vnodes have it on disk, and a read returns the join of r vnodes' counters.
    #[check(invariant = super::invariants::Quorums, facts = [Fact::Incremented])]
    QuorumsMet,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct CounterMonitor {
    /// The latest tally that each actor has written, by `(key, actor)`.
    latest_tallies: ChunkMap<(u32, Origin), Tally>,
    /// The tallies on each disk, by `(key, actor, node that owns the disk)`.
    pub(super) tallies_on_disk: ChunkMap<(u32, Origin, NodeId), Tally>,
    /// Increments and disk losses, in chronological order.
    pub(super) events: Vec<Event>,
    pub(super) read_repair_count: u64,
}

/// An event from which the check after the run infers which increments may have been lost with a disk.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Event {
    Incremented(OpId, NodeId),
    LostDisk(NodeId),
}

/// The sum of a tally's increments and decrements. Unlike their difference, this sum never decreases.
pub(super) fn gross_total(tally: &Tally) -> u64 {
    tally.added.saturating_add(tally.removed)
}

impl Monitor<RiakNode> for CounterMonitor {
    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Incremented { request_id, key, amount, actor, tally } => {
                self.events.push(Event::Incremented(*request_id, node));
                self.tallies_on_disk.insert((*key, *actor, node), *tally);
                let previous_total = self.latest_tallies.insert((*key, *actor), *tally).map_or(0, |before| gross_total(&before));
                let expected_total = previous_total.saturating_add(amount.unsigned_abs());
                let new_total = gross_total(tally);
                if new_total < expected_total {
                    let evidence = format!(
                        "{node} reuses actor id {actor}: adding {amount} to counter {key} brings its entry to {new_total}, but that id \
                         has counted {expected_total} in total"
                    );
                    return Err(Rule::UniqueActors.violated(evidence));
                }
            }
            Fact::Merged { key, changed_entries } => {
                self.tallies_on_disk.extend(changed_entries.iter().map(|(actor, tally)| ((*key, *actor, node), *tally)));
            }
            Fact::Repaired { .. } => self.read_repair_count += 1,
            Fact::LostDisk => {
                self.events.push(Event::LostDisk(node));
                self.tallies_on_disk.retain(|(_, _, disk_owner), _| *disk_owner != node);
            }
        }
        Ok(())
    }
}
