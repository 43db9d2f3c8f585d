//! The fault patterns that a nemesis (a generator of random faults) can inject. An episode is one occurrence of a pattern.

use super::partitions::PartitionShape;
use super::planned_fault::{DiskDamage, NodeState};
use super::{PatternGenerator, churn, crashes, links, nodes, partitions};
use crate::base::id::NodeSet;
use crate::base::latency::RandomDuration;
use crate::base::spread::Spread;
use crate::config::fault::{Behaviour, Degradation, UnsyncedTail};

/// The nodes that a kind of fault may affect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TargetNodes {
    /// Random nodes of this set.
    Nodes(NodeSet),
    /// The replica that last reported a fact (such as "elected") with this name, looked up for each fault. Not supported by
    /// [`Pattern::RollingRestart`], [`Pattern::Churn`], [`PartitionShape::RingOfMajorities`] and [`PartitionShape::Region`]. A
    /// fault of another kind that hits the same replica may end this fault early.
    LastToState(&'static str),
}

/// The way in which a node is unavailable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Absence {
    Paused,
    Crashed(UnsyncedTail),
    /// The node left the cluster and lost its disk.
    Left,
}

/// What a kind of fault does in each episode.
#[derive(Clone, PartialEq, Debug)]
pub enum Pattern {
    /// A partition with one of these shapes, chosen at random.
    Partition(Vec<PartitionShape>),
    /// The link between two nodes repeatedly fails and recovers.
    FlappingLink {
        /// Duration of each failure.
        down: RandomDuration,
        /// Time between failures.
        up: RandomDuration,
    },
    /// Degrades the links between the affected nodes and all others. The node sets of this template are ignored.
    Degrade(Degradation),
    /// Nodes crash, and restart at the end of the episode.
    Crash(UnsyncedTail),
    /// Nodes crash one after another. Several may be down at once.
    CrashStorm {
        /// Time from one crash to the next.
        gap: RandomDuration,
        /// How long each node stays down.
        down: RandomDuration,
        tail: UnsyncedTail,
    },
    /// Each node restarts once, in order of id, and stays down for [`super::FaultKind::duration`].
    RollingRestart {
        /// Time from the restart of one node to the crash of the next.
        gap: RandomDuration,
        tail: UnsyncedTail,
    },
    /// A region or all nodes crash at once.
    Outage {
        /// Whether one random region crashes, rather than all nodes.
        of_region: bool,
        tail: UnsyncedTail,
    },
    /// Each node alternates between `up` and `away` periods, independently of the others. `how` is the kind of absence.
    Churn { up: RandomDuration, away: RandomDuration, how: Absence },
    /// Nodes pause, and resume at the end of the episode.
    Pause,
    /// Multiplies the service times of hosts by a factor in thousandths.
    Slow(u32),
    /// Multiplies the duration of forced writes (`fsync`) by a factor in thousandths.
    SlowDisk(u32),
    /// Disks reject new records.
    FullDisk,
    /// Flips this many bits of durable records on each disk.
    Corrupt(u32),
    /// Deletes the content of disks.
    Wipe,
    /// Each wall clock jumps by its own random offset.
    ClockJump {
        /// Offset in ns.
        by_ns: Spread,
        /// Whether the clocks jump back at the end of the episode.
        back: bool,
    },
    /// Each clock drifts at its own random rate, in parts per billion.
    Drift(Spread),
    /// One random set of nodes is byzantine for the whole duration of the nemesis.
    Byzantine(Behaviour),
}

/// The names of all patterns in scenario files, each with a description.
pub const PATTERNS: &[(&str, &str)] = &[
    ("partition", "Partitions the network, each time in a random shape from a list."),
    ("flapping-link", "The link between two nodes repeatedly fails and recovers for a while."),
    ("degrade", "Messages of some nodes are lost, delayed, duplicated, reordered or corrupted for a while."),
    ("crash", "Random nodes or the leader crash and later restart."),
    ("crash-storm", "Nodes crash in quick succession for a while."),
    ("rolling-restart", "Every node restarts once, one at a time."),
    ("outage", "All nodes of one region, or of the whole cluster, crash at once."),
    ("churn", "Each node repeatedly leaves and returns, independently of the others."),
    ("pause", "Random nodes or the leader pause for a while."),
    ("slow", "Nodes process their work more slowly for a while."),
    ("slow-disk", "Forced writes (fsync) take longer for a while."),
    ("full-disk", "Disks reject new records for a while."),
    ("corrupt", "Random bits flip in the records on disk."),
    ("wipe", "Disks lose all their records."),
    ("clock-jump", "Wall clocks jump by a random offset."),
    ("drift", "Clocks run fast or slow for a while."),
    ("byzantine", "A fixed set of nodes stays silent, equivocates, or delays, replays or forges messages."),
];

impl Pattern {
    /// The name in scenario files and reports.
    pub fn name(&self) -> &'static str {
        match self {
            Pattern::Partition(_) => "partition",
            Pattern::FlappingLink { .. } => "flapping-link",
            Pattern::Degrade(_) => "degrade",
            Pattern::Crash(_) => "crash",
            Pattern::CrashStorm { .. } => "crash-storm",
            Pattern::RollingRestart { .. } => "rolling-restart",
            Pattern::Outage { .. } => "outage",
            Pattern::Churn { .. } => "churn",
            Pattern::Pause => "pause",
            Pattern::Slow(_) => "slow",
            Pattern::SlowDisk(_) => "slow-disk",
            Pattern::FullDisk => "full-disk",
            Pattern::Corrupt(_) => "corrupt",
            Pattern::Wipe => "wipe",
            Pattern::ClockJump { .. } => "clock-jump",
            Pattern::Drift(_) => "drift",
            Pattern::Byzantine(_) => "byzantine",
        }
    }

    /// Whether the pattern has episodes, separated by [`super::FaultKind::interval`].
    pub fn has_episodes(&self) -> bool {
        !matches!(self, Pattern::Churn { .. } | Pattern::Byzantine(_))
    }

    /// Whether episodes have a duration, given by [`super::FaultKind::duration`].
    pub fn has_duration(&self) -> bool {
        let is_instant = matches!(self, Pattern::Corrupt(_) | Pattern::Wipe | Pattern::ClockJump { back: false, .. });
        self.has_episodes() && !is_instant
    }

    pub(super) fn generate(&self, generator: &mut PatternGenerator<'_>) {
        match self {
            Pattern::Partition(shapes) => partitions::generate(generator, shapes),
            Pattern::FlappingLink { down, up } => partitions::flapping_link(generator, down, up),
            Pattern::Degrade(template) => links::degrade(generator, template),
            Pattern::Crash(tail) => nodes::set_state(generator, &NodeState::Unavailable(Absence::Crashed(*tail))),
            Pattern::CrashStorm { gap, down, tail } => crashes::crash_storm(generator, gap, down, *tail),
            Pattern::RollingRestart { gap, tail } => crashes::rolling_restart(generator, gap, *tail),
            Pattern::Outage { of_region, tail } => crashes::outage(generator, *of_region, *tail),
            Pattern::Churn { up, away, how } => churn::generate(generator, up, away, *how),
            Pattern::Pause => nodes::set_state(generator, &NodeState::Unavailable(Absence::Paused)),
            Pattern::Slow(factor) => nodes::set_state(generator, &NodeState::Slow(*factor)),
            Pattern::SlowDisk(factor) => nodes::set_state(generator, &NodeState::SlowDisk(*factor)),
            Pattern::FullDisk => nodes::set_state(generator, &NodeState::FullDisk),
            Pattern::Corrupt(bits) => nodes::damage_disks(generator, DiskDamage::Corrupt(*bits)),
            Pattern::Wipe => nodes::damage_disks(generator, DiskDamage::Wiped),
            Pattern::ClockJump { by_ns, back } => nodes::jump_clocks(generator, by_ns, *back),
            Pattern::Drift(ppb) => nodes::drift(generator, ppb),
            Pattern::Byzantine(behaviour) => nodes::byzantine(generator, behaviour),
        }
    }
}
