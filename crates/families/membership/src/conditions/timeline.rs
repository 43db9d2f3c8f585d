//! Replays the engine's record of faults: when each node was up, and when any fault was in effect.

use quorate::prelude::*;
use quorate_engine::fault::{Fault, absent_at_start};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;

/// The slowdown factor of a host at normal speed.
const NORMAL_SPEED_PERMILLE: u32 = 1_000;

/// A period that includes both ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Period {
    pub(crate) from: Time,
    pub(crate) until: Time,
}

impl Period {
    pub(crate) fn instant(at: Time) -> Period {
        Period { from: at, until: at }
    }

    pub(crate) fn before(until: Time, length: Nanos) -> Period {
        Period { from: Time(until.0.saturating_sub(length)), until }
    }
}

/// Ascending periods. The last one lasts until [`Time::NEVER`] if it has not ended.
#[derive(Default)]
struct Periods(Vec<Period>);

impl Periods {
    fn set(&mut self, at: Time, is_active: bool) {
        match self.0.last_mut().filter(|last| last.until == Time::NEVER) {
            Some(open) if !is_active => open.until = at,
            None if is_active => self.0.push(Period { from: at, until: Time::NEVER }),
            _ => {}
        }
    }

    fn begun_by(&self, at: Time) -> &[Period] {
        &self.0[..self.0.partition_point(|period| period.from <= at)]
    }
}

#[derive(Default)]
pub(crate) struct FaultTimeline {
    /// Has entries only for the nodes that were ever down.
    outages: ChunkMap<NodeId, Periods>,
    /// Partitions, degraded links and stalls count while they last. All other faults count as instants.
    disturbances: Periods,
    /// Periods with a paused or slow node.
    stalls: Periods,
}

/// The faults in effect at one point of the replay.
#[derive(Default)]
struct ActiveFaults {
    absent: NodeSet,
    paused: NodeSet,
    slow: NodeSet,
    /// One id for each activation.
    partitions: Vec<u32>,
    degradations: Vec<u32>,
}

impl ActiveFaults {
    fn apply(&mut self, fault: &Fault, is_triggered: bool) {
        // A triggered repair ends one activation, and a timed one ends all.
        let repair = |ids: &mut Vec<u32>, id: &u32| match ids.iter().position(|other| other == id) {
            Some(index) if is_triggered => _ = ids.remove(index),
            _ => ids.retain(|other| other != id),
        };
        match fault {
            Fault::Partition(id, _) => self.partitions.push(*id),
            Fault::Degrade(id, _) => self.degradations.push(*id),
            Fault::Heal(id) => repair(&mut self.partitions, id),
            Fault::Mend(id) => repair(&mut self.degradations, id),
            Fault::Pause(nodes) => self.paused = self.paused.union(nodes),
            Fault::Resume(nodes) | Fault::Crash(nodes, _) => self.paused = self.paused.without(nodes),
            Fault::Leave(nodes) => (self.absent, self.paused) = (self.absent.union(nodes), self.paused.without(nodes)),
            Fault::Join(nodes) => self.absent = self.absent.without(nodes),
            Fault::Slow(nodes, factor) if *factor > NORMAL_SPEED_PERMILLE => self.slow = self.slow.union(nodes),
            Fault::Slow(nodes, _) => self.slow = self.slow.without(nodes),
            _ => {}
        }
    }
}

impl FaultTimeline {
    pub(super) fn new(setup: &Setup, outcome: &Outcome) -> FaultTimeline {
        let changes = setup.network.changes.iter().filter(|change| change.at <= outcome.ended);
        let mut events: Vec<(Time, Option<(Fault, bool)>)> = changes.map(|change| (change.at, None)).collect();
        for record in outcome.strikes.iter().filter(|record| record.touched > 0) {
            let event = |&(at, target): &_| (at, Some((record.fault_at(target, setup.nodes), record.planned.trigger.is_some())));
            events.extend(record.instants.iter().map(event));
        }
        events.compact_sort_by_key(|(at, _)| *at);

        let mut active = ActiveFaults { absent: absent_at_start(&setup.faults), ..ActiveFaults::default() };
        let mut timeline = FaultTimeline::default();
        timeline.set_down(Time::ZERO, &active.absent, true);
        for (at, event) in events {
            if let Some((fault, is_triggered)) = event {
                active.apply(&fault, is_triggered);
                match &fault {
                    Fault::Crash(nodes, _) | Fault::Leave(nodes) => timeline.set_down(at, nodes, true),
                    Fault::Restart(nodes) | Fault::Join(nodes) => timeline.set_down(at, &nodes.without(&active.absent), false),
                    _ => {}
                }
            }
            let is_stalled = !active.paused.is_empty() || !active.slow.is_empty();
            timeline.stalls.set(at, is_stalled);
            timeline.disturbances.set(at, true);
            timeline.disturbances.set(at, is_stalled || !active.partitions.is_empty() || !active.degradations.is_empty());
        }
        timeline
    }

    fn set_down(&mut self, at: Time, nodes: &NodeSet, is_down: bool) {
        nodes.iter().for_each(|node| self.outages.entry(node).or_default().set(at, is_down));
    }

    /// The node's latest outage that began no later than `at`. A node that joins late is down from time 0.
    pub(crate) fn last_outage(&self, node: NodeId, at: Time) -> Option<Period> {
        self.outages.get(&node)?.begun_by(at).last().copied()
    }

    pub(crate) fn is_up_throughout(&self, node: NodeId, period: Period) -> bool {
        self.last_outage(node, period.until).is_none_or(|outage| outage.until < period.from)
    }

    /// The time of the node's crash, if it was down for the whole period.
    pub(crate) fn down_since(&self, node: NodeId, period: Period) -> Option<Time> {
        let covers = |outage: &Period| outage.from < period.from && period.until < outage.until;
        self.last_outage(node, period.until).filter(covers).map(|outage| outage.from)
    }

    pub(crate) fn outages(&self) -> impl Iterator<Item = (NodeId, Period)> {
        self.outages.iter().flat_map(|(node, periods)| periods.0.iter().map(|period| (*node, *period)))
    }

    /// The end of the latest fault that began no later than `at`. Lies after `at` if that fault is still in effect.
    pub(crate) fn last_fault_end(&self, at: Time) -> Option<Time> {
        self.disturbances.begun_by(at).last().map(|period| period.until)
    }

    /// The time within the period for which messages may have waited at a paused or slow node.
    pub(crate) fn stall_time(&self, period: Period) -> Nanos {
        let stalls = self.stalls.begun_by(period.until).iter().rev().take_while(|stall| stall.until >= period.from);
        stalls.map(|stall| stall.until.min(period.until).since(stall.from.max(period.from))).sum()
    }
}
