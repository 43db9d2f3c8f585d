//! Faults, described as plain data with a start time. The `world` module applies them.

mod behaviour;
mod degradation;
mod partition;
mod target;
pub mod timeline;
mod trigger;

use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Time, format_signed_duration};
pub use behaviour::Behaviour;
pub use degradation::{BurstLoss, Corruption, Degradation};
pub use partition::Partition;
use std::fmt;
pub use target::{DynamicTarget, TargetSelector};
pub use trigger::{Trigger, TriggerEvent};

#[derive(Clone, PartialEq, Debug)]
pub struct ScheduledFault {
    /// When the fault happens or, if it has a trigger, when the trigger is armed.
    pub at: Time,
    /// If set, the fault waits for this event, which counts only from `at` onwards.
    pub trigger: Option<Trigger>,
    /// A node, such as the leader, that is looked up when the fault happens and then added to the fault's node sets.
    pub target: Option<DynamicTarget>,
    pub fault: Fault,
}

impl ScheduledFault {
    pub fn new(at: Time, fault: Fault) -> ScheduledFault {
        ScheduledFault { at, trigger: None, target: None, fault }
    }
}

/// An event that breaks or repairs something. The `u32` in `Partition` and `Degrade` is an id chosen by the scenario; a later
/// `Heal` or `Mend` with the same id ends the fault.
#[derive(Clone, PartialEq, Debug)]
pub enum Fault {
    /// Starts a partition, which lasts until it is healed.
    Partition(u32, Partition),
    /// Ends the partition with this id.
    Heal(u32),
    /// Stops the nodes. Volatile state, armed timers and queued messages are lost; the [`UnsyncedTail`] says what happens to
    /// unsynced records.
    Crash(NodeSet, UnsyncedTail),
    /// Restarts crashed nodes from the records on their disks. Has no effect on nodes that are not crashed, or that have left.
    Restart(NodeSet),
    /// Suspends the nodes: messages and timers queue up, while the clocks keep running.
    Pause(NodeSet),
    /// Resumes paused nodes, which first handle all queued events in order. Has no effect on nodes that are not paused.
    Resume(NodeSet),
    /// Stops the nodes and erases their disks. The nodes are not members until they join again.
    Leave(NodeSet),
    /// Starts the nodes with empty disks. A node whose first fault is `Join` is absent at the start of the run.
    Join(NodeSet),
    /// Multiplies the service times of the nodes' hosts, including work in progress, by a factor in thousandths (1000 is normal).
    Slow(NodeSet, u32),
    /// Starts a degradation of links, which lasts until the matching [`Fault::Mend`].
    Degrade(u32, Degradation),
    /// Ends the degradation with this id.
    Mend(u32),
    /// Multiplies the duration of forced writes (`fsync`), including pending ones, by a factor in thousandths (1000 is normal).
    SlowDisk(NodeSet, u32),
    /// Makes the disks reject new records: see [`crate::Actor::disk_full`].
    FullDisk(NodeSet),
    /// Frees disk space: existing records no longer count against the capacity. Nodes that stopped because their disk was full
    /// restart. Has no effect on nodes whose disk was not full.
    RoomOnDisk(NodeSet),
    /// Flips this many random bits on each node's disk, among all durable records and their frames. Recovery detects the damage.
    Corrupt(NodeSet, u32),
    /// Erases the disks. Running nodes continue and only notice at their next recovery.
    Wipe(NodeSet),
    /// Moves the wall clocks by an offset in ns.
    ClockJump(NodeSet, i64),
    /// Sets the clocks' drift, in parts per billion.
    Drift(NodeSet, i64),
    /// Restores each clock's initial drift.
    UsualDrift(NodeSet),
    Byzantine(NodeSet, Behaviour),
    /// Ends byzantine behaviour.
    Honest(NodeSet),
}

/// The nodes that are absent at the start of a run, because the first fault that affects them is [`Fault::Join`]. A crash or a
/// restart with a trigger does not count, since it may strike after the join.
pub fn absent_at_start<'a>(faults: impl IntoIterator<Item = &'a ScheduledFault>) -> NodeSet {
    let (mut seen_earlier, mut absent) = (NodeSet::default(), NodeSet::default());
    // Skip faults whose nodes are only known during the run.
    for scheduled_fault in faults.into_iter().filter(|fault| fault.target.is_none()) {
        let (Fault::Crash(nodes, _) | Fault::Restart(nodes) | Fault::Leave(nodes) | Fault::Join(nodes)) = &scheduled_fault.fault
        else {
            continue;
        };
        match scheduled_fault.fault {
            Fault::Join(_) => absent.assign(&nodes.without(&seen_earlier), true),
            Fault::Crash(..) | Fault::Restart(_) if scheduled_fault.trigger.is_some() => continue,
            _ => {}
        }
        seen_earlier.assign(nodes, true);
    }
    absent
}

/// What a crash does to the records that were appended to the log but not yet synced to disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnsyncedTail {
    Lost,
    /// A random prefix of the unsynced bytes survives. Recovery detects a partially written record.
    Torn,
}

/// The shared body of [`Fault::affected_nodes`] and [`Fault::affected_nodes_mut`].
macro_rules! affected_nodes {
    ($fault:expr) => {
        match $fault {
            Fault::Partition(..) | Fault::Heal(_) | Fault::Degrade(..) | Fault::Mend(_) => None,
            Fault::Crash(nodes, _)
            | Fault::Restart(nodes)
            | Fault::Pause(nodes)
            | Fault::Resume(nodes)
            | Fault::Leave(nodes)
            | Fault::Join(nodes)
            | Fault::Slow(nodes, _)
            | Fault::SlowDisk(nodes, _)
            | Fault::FullDisk(nodes)
            | Fault::RoomOnDisk(nodes)
            | Fault::Corrupt(nodes, _)
            | Fault::Wipe(nodes)
            | Fault::ClockJump(nodes, _)
            | Fault::Drift(nodes, _)
            | Fault::UsualDrift(nodes)
            | Fault::Byzantine(nodes, _)
            | Fault::Honest(nodes) => Some(nodes),
        }
    };
}

impl Fault {
    /// Whether the fault makes nodes [falsify](Behaviour::Falsifying) their messages.
    pub fn is_falsifying(&self) -> bool {
        matches!(self, Fault::Byzantine(_, Behaviour::Falsifying(_)))
    }

    /// The factor of [`Fault::Slow`] and [`Fault::SlowDisk`] at which a node runs at its usual speed.
    pub const NORMAL_SPEED_PERMILLE: u32 = 1_000;

    /// Returns a copy of the fault with its dynamic target resolved to `target_node`.
    pub fn with_target(&self, target: &DynamicTarget, target_node: NodeId, node_count: u32) -> Fault {
        let mut fault = self.clone();
        target.resolve(fault.sets_mut(), target_node, node_count);
        fault
    }

    /// All node sets of the fault: the sides of a partition, the ends of degraded links, or the affected nodes.
    pub fn sets_mut(&mut self) -> Vec<&mut NodeSet> {
        match self {
            Fault::Partition(_, Partition::Groups(groups)) => groups.iter_mut().collect(),
            Fault::Partition(_, Partition::OneWay(from, to)) | Fault::Degrade(_, Degradation { from, to, .. }) => vec![from, to],
            fault => fault.affected_nodes_mut().into_iter().collect(),
        }
    }

    /// The affected nodes; `None` for partitions and link degradations.
    pub fn affected_nodes(&self) -> Option<&NodeSet> {
        affected_nodes!(self)
    }

    /// The mutable version of [`Fault::affected_nodes`].
    pub fn affected_nodes_mut(&mut self) -> Option<&mut NodeSet> {
        affected_nodes!(self)
    }

    /// The name in scenario files and reports.
    pub fn name(&self) -> &'static str {
        match self {
            Fault::Partition(..) => "partition",
            Fault::Heal(_) => "heal",
            Fault::Crash(..) => "crash",
            Fault::Restart(_) => "restart",
            Fault::Pause(_) => "pause",
            Fault::Resume(_) => "resume",
            Fault::Leave(_) => "leave",
            Fault::Join(_) => "join",
            Fault::Slow(..) => "slow",
            Fault::Degrade(..) => "degrade",
            Fault::Mend(_) => "mend",
            Fault::SlowDisk(..) => "slow-disk",
            Fault::FullDisk(_) => "full-disk",
            Fault::RoomOnDisk(_) => "room-on-disk",
            Fault::Corrupt(..) => "corrupt",
            Fault::Wipe(_) => "wipe",
            Fault::ClockJump(..) => "clock-jump",
            Fault::Drift(..) | Fault::UsualDrift(_) => "drift",
            Fault::Byzantine(..) => "byzantine",
            Fault::Honest(_) => "honest",
        }
    }

    /// Describes the fault for a report. `describe_set` formats each of the fault's node sets, given its index and members.
    pub fn describe(&self, describe_set: impl Fn(usize, &NodeSet) -> String) -> String {
        // Link faults have several node sets, which their match arms format individually.
        let affected = self.affected_nodes().map_or_else(String::new, |set| describe_set(0, set));
        let to_factor = |thousandths: u32| f64::from(thousandths) / 1e3;
        match self {
            Fault::Partition(_, Partition::Groups(groups)) => {
                let sides: Vec<String> = groups.iter().enumerate().map(|(index, group)| describe_set(index, group)).collect();
                format!("partition {}", sides.join(" | "))
            }
            Fault::Partition(_, Partition::OneWay(from, to)) => {
                format!("one-way partition {} -/-> {}", describe_set(0, from), describe_set(1, to))
            }
            Fault::Heal(_) => "heal".to_string(),
            Fault::Crash(_, UnsyncedTail::Lost) => format!("crash {affected}"),
            Fault::Crash(_, UnsyncedTail::Torn) => format!("crash {affected}, unsynced records torn"),
            Fault::Restart(_) => format!("restart {affected}"),
            Fault::Pause(_) => format!("pause {affected}"),
            Fault::Resume(_) => format!("resume {affected}"),
            Fault::Leave(_) => format!("leave {affected}"),
            Fault::Join(_) => format!("join {affected}"),
            Fault::Slow(_, 1_000) => format!("hosts {affected} back to normal speed"),
            Fault::Slow(_, thousandths) => format!("hosts {affected} slower by a factor of {}", to_factor(*thousandths)),
            Fault::Degrade(_, degradation) => {
                let arrow = if degradation.both_ways { "<->" } else { "->" };
                let (from, to) = (describe_set(0, &degradation.from), describe_set(1, &degradation.to));
                format!("degrade {from} {arrow} {to}{}", degradation.effects())
            }
            Fault::Mend(_) => "mend".to_string(),
            Fault::SlowDisk(_, 1_000) => format!("disks {affected} back to normal speed"),
            Fault::SlowDisk(_, thousandths) => format!("disks {affected} slower by a factor of {}", to_factor(*thousandths)),
            Fault::FullDisk(_) => format!("disks {affected} full"),
            Fault::RoomOnDisk(_) => format!("disks {affected} no longer full"),
            Fault::Corrupt(_, 1) => format!("a bit flips on each disk of {affected}"),
            Fault::Corrupt(_, bits) => format!("{bits} bits flip on each disk of {affected}"),
            Fault::Wipe(_) => format!("wipe disks {affected}"),
            Fault::ClockJump(_, by_ns) => {
                format!("wall clocks {affected} jump by {}", format_signed_duration(*by_ns))
            }
            Fault::Drift(_, ppb) => format!("clocks {affected} drift at {ppb} ppb"),
            Fault::UsualDrift(_) => format!("clocks {affected} back to normal drift"),
            Fault::Byzantine(_, behaviour) => format!("byzantine {affected} ({behaviour})"),
            Fault::Honest(_) => format!("{affected} no longer byzantine"),
        }
    }

    /// The highest node id that the fault mentions, for validation against the node count.
    pub fn highest_node(&self) -> Option<NodeId> {
        match self {
            Fault::Partition(_, partition) => partition.sets().into_iter().filter_map(NodeSet::last).max(),
            Fault::Degrade(_, Degradation { from, to, .. }) => from.last().max(to.last()),
            fault => fault.affected_nodes().and_then(NodeSet::last),
        }
    }
}

/// The kinds of fault whose events have no node.
pub const NETWORK_FAULT_KINDS: &[&str] = &["partition", "heal", "degrade", "mend"];
/// The kinds of fault whose events have a node.
#[rustfmt::skip]
pub const NODE_FAULT_KINDS: &[&str] = &[
    "crash", "restart", "pause", "resume", "leave", "join", "slow", "usual-speed", "slow-disk", "usual-disk-speed", "full-disk",
    "room-on-disk", "corrupt", "wipe", "clock-jump", "drift", "usual-drift", "byzantine", "honest",
];

/// The names of all faults in scenario files, each with a description.
pub const FAULTS: &[(&str, &str)] = &[
    ("partition", "Drops messages between groups of nodes, or only from one set to another (one-way)."),
    ("heal", "Ends all current partitions."),
    ("crash", "Stops the nodes, which lose their volatile state, pending timers and unsynced records."),
    ("restart", "Restarts crashed nodes from the records on their disks."),
    ("pause", "Suspends the nodes: messages and timers queue up, and the clocks keep running."),
    ("resume", "Resumes paused nodes, which handle all queued events in order."),
    ("leave", "Stops the nodes and erases their disks; they are not members until they rejoin."),
    ("join", "Starts the nodes with empty disks; a node whose first fault is a join is absent at the start."),
    ("slow", "Makes the nodes process their work more slowly."),
    ("degrade", "Makes links lose, delay, duplicate, reorder or corrupt more messages than usual."),
    ("mend", "Ends all current link degradations."),
    ("slow-disk", "Makes forced writes (fsync) take longer."),
    ("full-disk", "Makes the disks reject new records; a node stops if its protocol must write."),
    ("corrupt", "Flips bits in the records on disk; recovery detects the damage by checksums."),
    ("wipe", "Erases the disks; running nodes notice only at their next recovery."),
    ("clock-jump", "Moves the wall clocks; monotonic clocks and timers are not affected."),
    ("drift", "Makes the clocks, and therefore the timers, run fast or slow from now on."),
    ("byzantine", "Makes the nodes stay silent, equivocate, or delay, replay or forge messages."),
];

/// With `{:#}`, nodes are written as in reports: `0-2` instead of `{0..3}`.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = self.affected_nodes().map_or(String::new(), |nodes| format_set(nodes, f));
        match self {
            Fault::Partition(_, partition) => partition.fmt(f),
            Fault::Heal(_) => f.write_str("heal"),
            Fault::Crash(_, UnsyncedTail::Lost) => write!(f, "crash {nodes}"),
            Fault::Crash(_, UnsyncedTail::Torn) => write!(f, "crash {nodes}, unsynced records torn"),
            Fault::Restart(_) => write!(f, "restart {nodes}"),
            Fault::Pause(_) => write!(f, "pause {nodes}"),
            Fault::Resume(_) => write!(f, "resume {nodes}"),
            Fault::Leave(_) => write!(f, "{nodes} leave"),
            Fault::Join(_) => write!(f, "{nodes} join"),
            Fault::Slow(_, 1000) => write!(f, "hosts of {nodes} as fast as usual"),
            Fault::Slow(_, factor) => write!(f, "hosts of {nodes} {} times as slow", format_thousandths(*factor)),
            Fault::Degrade(_, degradation) => degradation.fmt(f),
            Fault::Mend(_) => f.write_str("mend"),
            Fault::SlowDisk(_, 1000) => write!(f, "disks of {nodes} as fast as usual"),
            Fault::SlowDisk(_, factor) => write!(f, "disks of {nodes} {} times as slow", format_thousandths(*factor)),
            Fault::FullDisk(_) => write!(f, "disks of {nodes} full"),
            Fault::RoomOnDisk(_) => write!(f, "disks of {nodes} no longer full"),
            Fault::Corrupt(_, 1) => write!(f, "a bit flips on each disk of {nodes}"),
            Fault::Corrupt(_, bits) => write!(f, "{bits} bits flip on each disk of {nodes}"),
            Fault::Wipe(_) => write!(f, "wipe the disks of {nodes}"),
            Fault::ClockJump(_, by_ns) => write!(f, "wall clocks of {nodes} jump by {}", format_signed_duration(*by_ns)),
            Fault::Drift(_, ppb) => write!(f, "clocks of {nodes} drift at {ppb} ppb"),
            Fault::UsualDrift(_) => write!(f, "clocks of {nodes} drift as usual"),
            Fault::Byzantine(_, behaviour) => write!(f, "{nodes} byzantine: {behaviour}"),
            Fault::Honest(_) => write!(f, "{nodes} honest again"),
        }
    }
}

fn format_set(nodes: &NodeSet, f: &fmt::Formatter<'_>) -> String {
    if f.alternate() { format!("{nodes:#}") } else { format!("{{{nodes}}}") }
}

/// Formats a factor in thousandths as a decimal number: 1500 as `1.5`.
fn format_thousandths(factor: u32) -> String {
    let text = format!("{}.{:03}", factor / 1000, factor % 1000);
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}
