//! The timeline of faults: who was down, paused, slow or cut off from whom, and when. The engine logs each change as it applies it,
//! so the timeline also has the crashes that no scenario planned, and lacks the faults that changed nothing. Checks and reports
//! ask it through [`Outcome::faults`](crate::outcome::Outcome::faults).

#![warn(missing_docs)]

mod cuts;
mod log;
mod paths;

use super::Fault;
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Nanos, Time, format_duration};
pub(crate) use cuts::LinkHistory;
pub(crate) use log::FaultLog;
pub use paths::Paths;
use std::fmt;

/// A state that a fault causes, and that lasts until something ends it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Impairment {
    /// The node has crashed, or has stopped itself.
    Crashed,
    /// The node has left, or has not joined yet.
    Absent,
    /// The node is paused. A crash ends a pause.
    Paused,
    /// The node's host is slower than usual. A crash does not end this.
    SlowHost,
    /// The node's disk is slower than usual.
    SlowDisk,
    /// The node's disk rejects records.
    FullDisk,
    /// The node is byzantine.
    Byzantine,
    /// The node's clock has a drift that a fault has set.
    Drifting,
    /// A partition drops messages.
    Partitioned,
    /// Links lose, delay or change more messages than usual.
    Degraded,
    /// A relay is down, and has dropped a message between two running nodes.
    RelayDown,
}

impl Impairment {
    /// The states in which a node does not run.
    pub const DOWN: &[Impairment] = &[Impairment::Crashed, Impairment::Absent];
    /// The states in which running nodes may fail to hear each other in time.
    pub const DISTURBANCES: &[Impairment] = {
        use Impairment::*;
        &[Partitioned, RelayDown, Paused, FullDisk, Degraded, SlowHost, SlowDisk]
    };

    /// The name of the fault that causes the state, as in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            Impairment::Crashed | Impairment::RelayDown => "crash",
            Impairment::Absent => "leave",
            Impairment::Paused => "pause",
            Impairment::SlowHost => "slow",
            Impairment::SlowDisk => "slow-disk",
            Impairment::FullDisk => "full-disk",
            Impairment::Byzantine => "byzantine",
            Impairment::Drifting => "drift",
            Impairment::Partitioned => "partition",
            Impairment::Degraded => "degrade",
        }
    }
}

/// A stretch of time that includes both ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Period {
    /// The start.
    pub from: Time,
    /// The end, or [`Time::NEVER`].
    pub until: Time,
}

impl Period {
    /// The period that consists of one instant.
    pub fn instant(at: Time) -> Period {
        Period { from: at, until: at }
    }

    /// The period of `length` ns that ends at `until`.
    pub fn before(until: Time, length: Nanos) -> Period {
        Period { from: Time(until.0.saturating_sub(length)), until }
    }
}

/// One impairment of one node, or one partition or degradation, from its start to its end.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Episode {
    /// What was wrong.
    pub impairment: Impairment,
    /// The impaired node; `None` for a partition or a degradation.
    pub node: Option<NodeId>,
    /// When it was wrong. It lasts until [`Time::NEVER`] if the run ended first.
    pub period: Period,
    /// For a partition or a degradation, its index in [`FaultTimeline::changes`].
    change: Option<usize>,
}

/// A fault that lasts until the end of a run.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Obstacle {
    /// An episode that has not ended, with its fault if that is a partition or a degradation.
    Lasting(Episode, Option<Box<Fault>>),
    /// No path of running nodes joins these two.
    Disconnected(NodeId, NodeId),
    /// Some links lose every message, even without a fault.
    DeadLinks,
}

impl Obstacle {
    /// Whether missing links or nodes that are down separate running nodes.
    pub fn is_cut(&self) -> bool {
        matches!(self, Obstacle::Disconnected(..) | Obstacle::Lasting(Episode { impairment: Impairment::RelayDown, .. }, _))
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (episode, fault) = match self {
            Obstacle::Lasting(episode, fault) => (episode, fault.as_deref()),
            Obstacle::DeadLinks => return f.write_str("some links lose every message"),
            Obstacle::Disconnected(from, to) => {
                return write!(f, "a cut lasts until the end, and no path of running nodes leads from {from} to {to}");
            }
        };
        let (name, since) = (episode.impairment.name(), format_duration(episode.period.from.0));
        match (episode.impairment, episode.node, fault) {
            (Impairment::RelayDown, Some(node), _) => {
                write!(f, "a cut lasts until the end, since the relay {node} is down and has dropped messages from {since} on")
            }
            (_, Some(node), _) => write!(f, "the fault \"{name}\" of {node} at {since} lasts until the end"),
            (_, None, Some(partition @ Fault::Partition(..))) => write!(f, "the {partition:#} at {since} lasts until the end"),
            _ => write!(f, "the fault \"{name}\" at {since} lasts until the end"),
        }
    }
}

/// The faults of a finished run.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct FaultTimeline {
    node_count: u32,
    changes: Vec<(Time, Fault)>,
    /// In the order of their starts.
    episodes: Vec<Episode>,
    /// The periods in which each node was crashed or absent. Has entries only for the nodes that were ever down.
    outages: ChunkMap<NodeId, Vec<Period>>,
    absent_at_start: NodeSet,
    last_fault: Option<Time>,
    /// When TCP connections waited for a timeout, unless in vain.
    stalls: Vec<Period>,
    links: LinkHistory,
}

/// No probability is NaN.
impl Eq for FaultTimeline {}

impl FaultTimeline {
    /// The number of nodes of the run.
    pub fn node_count(&self) -> u32 {
        self.node_count
    }

    /// Each fault and repair that changed something, in the order of the run, with only the nodes that it changed. A node that
    /// stops or restarts by itself, as on a full disk, appears as a crash or a restart.
    pub fn changes(&self) -> &[(Time, Fault)] {
        &self.changes
    }

    /// All episodes, in the order of their starts.
    pub fn episodes(&self) -> &[Episode] {
        &self.episodes
    }

    /// The partition or degradation of an episode.
    pub fn fault_of(&self, episode: &Episode) -> Option<&Fault> {
        episode.change.map(|index| &self.changes[index].1)
    }

    /// The nodes whose first fault is a join.
    pub fn absent_at_start(&self) -> &NodeSet {
        &self.absent_at_start
    }

    /// The last time at which the scenario injected or repaired a fault, or changed the network, even if that had no effect.
    pub fn last_fault(&self) -> Option<Time> {
        self.last_fault
    }

    /// The time from which nothing happened to the nodes and the network: [`FaultTimeline::last_fault`], or a later change.
    pub fn calm_since(&self) -> Time {
        self.last_fault.max(self.changes.last().map(|(at, _)| *at)).unwrap_or(Time::ZERO)
    }

    /// Like [`FaultTimeline::last_fault`], but a fault lasts until the TCP connections that it has stalled resume.
    pub fn last_disruption(&self) -> Option<Time> {
        self.last_fault.map(|at| self.after_stalls(at))
    }

    /// The same for [`FaultTimeline::calm_since`]. A deadline for progress counts from this time.
    pub fn timely_since(&self) -> Time {
        self.after_stalls(self.calm_since())
    }

    /// When the connections resumed that were stalled `at` this time.
    fn after_stalls(&self, at: Time) -> Time {
        self.stalls.iter().filter(|stall| stall.from <= at).map(|stall| stall.until).fold(at, Time::max)
    }

    /// The episodes of these kinds that last until the end of the run.
    pub fn lasting<'a>(&'a self, impairments: &'a [Impairment]) -> impl Iterator<Item = &'a Episode> + Clone {
        self.episodes.iter().filter(|episode| episode.period.until == Time::NEVER && impairments.contains(&episode.impairment))
    }

    /// A fault that prevents the progress of some running nodes until the end: a separation, a pause or a full disk. A node that is down
    /// is no obstacle, unless it cuts others off: only the protocol knows which nodes it needs.
    pub fn obstacle(&self) -> Option<Obstacle> {
        use Impairment::*;
        // Nothing tells which nodes the dead links of a changing network join.
        let has_unknown_cuts = self.links.has_dead_links && !self.links.changes.is_empty();
        self.cut()
            .filter(|_| self.final_paths().is_split())
            .or_else(|| self.obstacle_among(&[RelayDown, Paused, FullDisk]))
            .or_else(|| self.disconnected_pair().map(|(from, to)| Obstacle::Disconnected(from, to)))
            .or(has_unknown_cuts.then_some(Obstacle::DeadLinks))
    }

    /// A partition or a total loss between running nodes that lasts until the end. It is an obstacle only if no way leads around it.
    pub fn cut(&self) -> Option<Obstacle> {
        let mut cuts =
            self.lasting(&[Impairment::Partitioned, Impairment::Degraded]).filter(|episode| !self.is_hindrance(episode));
        let lasting = cuts.find(|episode| self.is_harmful(episode)).map(|episode| self.to_obstacle(episode));
        lasting.or((!self.links.dead_links.is_empty()).then_some(Obstacle::DeadLinks))
    }

    /// A delay, a slowdown or a partial loss that lasts until the end. It may make progress slow, but does not prevent it.
    pub fn hindrance(&self) -> Option<Obstacle> {
        let mut hindrances = self.lasting(Impairment::DISTURBANCES).filter(|episode| self.is_hindrance(episode));
        hindrances.find(|episode| self.is_harmful(episode)).map(|episode| self.to_obstacle(episode))
    }

    /// An [obstacle](FaultTimeline::obstacle), a [cut](FaultTimeline::cut) or a [hindrance](FaultTimeline::hindrance).
    pub fn lasting_fault(&self) -> Option<Obstacle> {
        self.obstacle().or_else(|| self.cut()).or_else(|| self.hindrance())
    }

    /// Whether the episode is a delay, a slowdown or a partial loss.
    pub fn is_hindrance(&self, episode: &Episode) -> bool {
        match self.fault_of(episode) {
            Some(Fault::Degrade(_, degradation)) => !degradation.loss.is_always(),
            _ => matches!(episode.impairment, Impairment::SlowHost | Impairment::SlowDisk),
        }
    }

    /// The first lasting episode of the first of these kinds that has one. Ignores those that harm no running node.
    pub fn obstacle_among(&self, impairments: &[Impairment]) -> Option<Obstacle> {
        let episode = impairments.chunks(1).find_map(|impairment| self.lasting(impairment).find(|it| self.is_harmful(it)))?;
        Some(self.to_obstacle(episode))
    }

    fn is_harmful(&self, episode: &Episode) -> bool {
        match (episode.impairment, self.fault_of(episode)) {
            (_, Some(Fault::Partition(_, partition))) => self.splits_running_nodes(partition),
            (_, Some(Fault::Degrade(_, degradation))) => !degradation.only_duplicates(),
            (Impairment::SlowHost | Impairment::SlowDisk, _) => episode.node.is_some_and(|node| self.is_up(node, Time::NEVER)),
            _ => true,
        }
    }

    fn to_obstacle(&self, episode: &Episode) -> Obstacle {
        Obstacle::Lasting(episode.clone(), self.fault_of(episode).cloned().map(Box::new))
    }

    /// When the network settled (the global stabilisation time), or `None` if an [obstacle](FaultTimeline::obstacle) remains.
    pub fn settled_at(&self) -> Option<Time> {
        self.obstacle().is_none().then(|| self.last_benign_change())
    }

    /// The last change of the nodes or the network, other than a node that turns byzantine or honest, or else the end of the
    /// stalls that outlast it. 0 if there is none.
    pub fn last_benign_change(&self) -> Time {
        let is_benign = |(_, fault): &&(Time, Fault)| !matches!(fault, Fault::Byzantine(..) | Fault::Honest(_));
        let last_change = self.changes.iter().rfind(is_benign).map(|(at, _)| *at).max(self.links.change_times().max());
        last_change.map_or(Time::ZERO, |at| self.after_stalls(at))
    }

    /// The periods in which any episode of these kinds was under way.
    pub fn periods(&self, impairments: &[Impairment]) -> Periods {
        self.episodes.iter().filter(|episode| impairments.contains(&episode.impairment)).map(|episode| episode.period).collect()
    }

    /// Like [`FaultTimeline::periods`], and with an instant for every other change of the nodes or the network. A stalled TCP
    /// connection counts as a partition.
    pub fn disturbances(&self, impairments: &[Impairment]) -> Periods {
        let instants = self.changes.iter().map(|(at, _)| *at).chain(self.links.change_times()).map(Period::instant);
        let stalls = self.stalls.iter().copied().filter(|_| impairments.contains(&Impairment::Partitioned));
        instants.chain(stalls).chain(self.periods(impairments).0).collect()
    }

    /// The periods in which each node was crashed or absent, by node.
    pub fn outages(&self) -> impl Iterator<Item = (NodeId, Period)> {
        self.outages.iter().flat_map(|(node, periods)| periods.iter().map(|period| (*node, *period)))
    }

    /// The node's latest outage that began no later than `at`. A node that joins late is down from time 0.
    pub fn last_outage(&self, node: NodeId, at: Time) -> Option<Period> {
        begun_by(self.outages.get(&node)?, at).last().copied()
    }

    /// Whether the node was running or paused after the changes of the instant `at`. [`Time::NEVER`] stands for the end of the run.
    pub fn is_up(&self, node: NodeId, at: Time) -> bool {
        self.last_outage(node, at).is_none_or(|outage| outage.until <= at && outage.until != Time::NEVER)
    }

    /// Whether the node was down at no instant of the period.
    pub fn is_up_throughout(&self, node: NodeId, period: Period) -> bool {
        self.last_outage(node, period.until).is_none_or(|outage| outage.until < period.from)
    }

    /// The time of the node's crash, if it was down for the whole period.
    pub fn down_since(&self, node: NodeId, period: Period) -> Option<Time> {
        let covers = |outage: &Period| outage.from < period.from && period.until < outage.until;
        self.last_outage(node, period.until).filter(covers).map(|outage| outage.from)
    }

    /// The changes of one node.
    pub fn changes_of(&self, node: NodeId) -> impl Iterator<Item = &(Time, Fault)> {
        self.changes.iter().filter(move |(_, fault)| fault.affected_nodes().is_some_and(|nodes| nodes.contains(node)))
    }

    /// Whether a fault wiped, corrupted or replaced the node's disk.
    pub fn has_lost_disk(&self, node: NodeId) -> bool {
        self.changes_of(node)
            .any(|(_, fault)| matches!(fault, Fault::Wipe(_) | Fault::Corrupt(..) | Fault::Leave(_) | Fault::Join(_)))
    }

    /// The drifts that faults gave to clocks up to the time `until`, in parts per billion.
    pub fn injected_drifts(&self, until: Time) -> impl Iterator<Item = i64> {
        let earlier = self.changes.iter().take_while(move |(at, _)| *at <= until);
        earlier.filter_map(|(_, fault)| if let Fault::Drift(_, ppb) = fault { Some(*ppb) } else { None })
    }
}

/// Periods that do not overlap, in ascending order.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Periods(Vec<Period>);

impl FromIterator<Period> for Periods {
    /// Merges the periods that overlap or touch.
    fn from_iter<I: IntoIterator<Item = Period>>(periods: I) -> Periods {
        let mut periods: Vec<Period> = periods.into_iter().collect();
        periods.sort_unstable_by_key(|period| period.from);
        periods.dedup_by(|next, merged| {
            let overlaps = next.from <= merged.until;
            if overlaps {
                merged.until = merged.until.max(next.until);
            }
            overlaps
        });
        Periods(periods)
    }
}

impl Periods {
    /// All periods.
    pub fn all(&self) -> &[Period] {
        &self.0
    }

    /// The end of the latest period that began no later than `at`. Lies after `at` if that period was still under way.
    pub fn last_end(&self, at: Time) -> Option<Time> {
        begun_by(&self.0, at).last().map(|period| period.until)
    }

    /// The time for which the periods overlap another.
    pub fn overlap(&self, other: Period) -> Nanos {
        let overlapping = begun_by(&self.0, other.until).iter().rev().take_while(|period| period.until >= other.from);
        overlapping.map(|period| period.until.min(other.until).since(period.from.max(other.from))).sum()
    }
}

fn begun_by(periods: &[Period], at: Time) -> &[Period] {
    &periods[..periods.partition_point(|period| period.from <= at)]
}
