//! Compares timestamps with the true causal order. An event has at most two direct causes: the previous event of its node, and the
//! event whose notice it receives. Both orders are transitive, so checking the direct causes covers all pairs of events.

use super::actor::{Fact, Message, Process};
use super::options::Settings;
use super::stamp::Stamp;
use crate::ns::Ns;
use quorate::prelude::*;
use quorate_engine::actions::Reply;
use quorate_engine::collections::HashSet;

pub(super) const CLOCK_CONDITION: CheckInfo =
    CheckInfo::new("clock-condition", "if one event happened before another, it has the lower timestamp");
pub(super) const EXACT_CAUSALITY: CheckInfo =
    CheckInfo::new("exact-causality", "a vector timestamp counts exactly its own event and those that happened before it");
pub(super) const NEAR_PHYSICAL: CheckInfo = CheckInfo::new(
    "near-physical",
    "a hybrid timestamp is never behind its node's wall clock, never ahead of all wall clocks, and at most max-offset ahead of the node's highest reading",
);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct CausalOrder {
    /// The timestamps of each node's events, without those that a crash erased before they reached the disk.
    events: ChunkMap<NodeId, Vec<Stamp>>,
    /// The highest reading of each wall clock, and of all.
    highest_walls: ChunkMap<NodeId, Ns>,
    highest_wall: Option<Ns>,
}

fn violation(check: CheckInfo, evidence: String) -> Result<(), PropertyViolation> {
    Err(PropertyViolation { property: check.name, evidence })
}

impl CausalOrder {
    /// `sent` is the node and the index of the event whose notice the new event receives.
    fn check_causes(&self, node: NodeId, stamp: &Stamp, sent: Option<(NodeId, u32)>) -> Result<(), PropertyViolation> {
        let previous = self.events.get(&node).and_then(|events| Some((node, events.last()?)));
        let sent = sent.and_then(|(from, event)| Some((from, self.events.get(&from)?.get(event as usize)?)));
        let causes = || previous.into_iter().chain(sent);
        if let Some((origin, cause)) = causes().find(|(_, cause)| !cause.precedes(stamp)) {
            let evidence =
                format!("{node} stamps an event with {stamp:?}, but it follows one that {origin} stamped with {cause:?}");
            return violation(CLOCK_CONDITION, evidence);
        }
        let Stamp::Vector(entries) = stamp else { return Ok(()) };
        for (index, entry) in entries.iter().enumerate() {
            let known = causes().map(|(_, cause)| if let Stamp::Vector(entries) = cause { entries[index] } else { 0 });
            let true_count = known.max().unwrap_or(0) + u32::from(index == node.index());
            if *entry != true_count {
                let evidence = format!("{node} counts {entry} events of n{index}, but its causal past has {true_count}");
                return violation(EXACT_CAUSALITY, evidence);
            }
        }
        Ok(())
    }

    fn check_distance(&mut self, settings: &Settings, node: NodeId, stamp: &Stamp, wall: Ns) -> Result<(), PropertyViolation> {
        let Stamp::Hybrid(time, _) = *stamp else { return Ok(()) };
        let highest_own = *self.highest_walls.entry(node).and_modify(|highest| *highest = wall.max(*highest)).or_insert(wall);
        self.highest_wall = self.highest_wall.max(Some(wall));
        if time < wall || time > highest_own + Ns::of(settings.max_offset) || Some(time) > self.highest_wall {
            return violation(
                NEAR_PHYSICAL,
                format!("{node} stamps an event with {stamp:?} while its wall clock reads {wall:?}"),
            );
        }
        Ok(())
    }
}

impl Monitor<Process> for CausalOrder {
    const PROPERTIES: &'static [&'static str] = &[CLOCK_CONDITION.name, EXACT_CAUSALITY.name, NEAR_PHYSICAL.name];

    fn fact(&mut self, settings: &Settings, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        let (stamp, wall, sent) = match fact {
            Fact::Stamped { stamp, wall, .. } => (stamp, *wall, None),
            Fact::Received { stamp, wall, from, event } => (stamp, *wall, Some((*from, *event))),
            Fact::Started { event_count } => {
                self.events.entry(node).and_modify(|events| events.truncate(*event_count as usize));
                return Ok(());
            }
            Fact::Rejected { .. } | Fact::Repaired { .. } => return Ok(()),
        };
        let result = self.check_causes(node, stamp, sent).and(self.check_distance(settings, node, stamp, wall));
        self.events.entry(node).or_default().push(stamp.clone());
        result
    }
}

/// The timestamps on a node's disk.
#[derive(Clone, Default)]
pub(super) struct OnDisk(HashSet<Stamp>);

impl OnDisk {
    fn require(&self, stamp: &Stamp) -> PromiseResult {
        require_durable(self.0.contains(stamp), format_args!("the timestamp {stamp:?}"))
    }
}

impl DurableState<Process> for OnDisk {
    fn add_record(&mut self, stamp: &Stamp) {
        self.0.insert(stamp.clone());
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        if let Message::Notice { stamp, .. } = message { self.require(stamp) } else { Ok(()) }
    }

    fn check_reply(&self, _: &Settings, reply: &Reply<'_, Process>) -> PromiseResult {
        self.require(reply.response)
    }
}
