//! What a triggered pattern does to the node at which its event occurs. One reaction consists of up to two overlapping faults.

use super::FaultClass;
use super::draws::{self, EpisodeDraws};
use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::RandomDuration;
use crate::base::time::Nanos;
use crate::config::fault::{Degradation, Fault, Partition, UnsyncedTail};

/// The faults with which a [`super::TriggeredKind`] answers an event. "The node" is the one at which the event occurred.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Reaction {
    /// Cuts the node off.
    Isolate,
    /// Drops only the node's outgoing or only its incoming messages.
    OneWay,
    /// Cuts the node and some others off from the rest.
    Split,
    Pause,
    Crash,
    /// Crashes all nodes.
    Outage,
    /// Stalls the node's disk, and crashes the node before its forced writes complete.
    CrashBeforeSync,
    /// Stalls all disks, and crashes all nodes before their forced writes complete.
    OutageBeforeSync,
    /// Holds back the messages that the node sends or is sent for a moment. Later messages overtake them.
    Hold,
    /// Like `Hold`, and the node crashes and restarts while these messages are in flight.
    RestartAndHold,
}

/// The slowdown of a stalled disk, in thousandths.
const STALL_FACTOR: u32 = 100_000_000;

/// A fault of a reaction, and the fault that ends it.
#[derive(Clone, Debug)]
pub(super) struct Step {
    /// Measured from the event.
    pub(super) delay: Nanos,
    pub(super) duration: Nanos,
    pub(super) fault: Fault,
    pub(super) end: Fault,
    /// See [`crate::fault::DynamicTarget::members`]. Empty if the fault names its nodes.
    pub(super) members: Vec<NodeSet>,
}

/// The circumstances of one reaction.
pub(super) struct Occasion<'a> {
    pub(super) draws: EpisodeDraws,
    /// How long the reaction lasts, unless `time_left` is shorter.
    pub(super) duration: Nanos,
    /// The time until the nemesis ends.
    pub(super) time_left: Nanos,
    pub(super) node_count: u32,
    /// The nodes that an outage may crash.
    pub(super) running: &'a dyn Fn() -> NodeSet,
    /// The id of a partition or degradation.
    pub(super) id: u32,
}

impl Reaction {
    /// Each reaction with its name in scenario files.
    pub const NAMES: &[(&str, Reaction)] = &[
        ("isolate", Reaction::Isolate),
        ("one-way", Reaction::OneWay),
        ("split", Reaction::Split),
        ("pause", Reaction::Pause),
        ("crash", Reaction::Crash),
        ("outage", Reaction::Outage),
        ("crash-before-sync", Reaction::CrashBeforeSync),
        ("outage-before-sync", Reaction::OutageBeforeSync),
        ("hold", Reaction::Hold),
        ("restart-and-hold", Reaction::RestartAndHold),
    ];

    /// The classes of the faults that the reaction consists of.
    pub(super) fn classes(self) -> &'static [FaultClass] {
        match self {
            Reaction::Isolate | Reaction::OneWay | Reaction::Split => &[FaultClass::Loss],
            Reaction::Pause | Reaction::Hold => &[FaultClass::Delays],
            Reaction::Crash | Reaction::Outage => &[FaultClass::Crashes],
            Reaction::CrashBeforeSync | Reaction::OutageBeforeSync | Reaction::RestartAndHold => {
                &[FaultClass::Crashes, FaultClass::Delays]
            }
        }
    }

    /// Why the reaction is impossible in a cluster, if it is. `has_slow_disks` says that every node's forced writes take time.
    pub fn obstacle(self, node_count: u32, has_slow_disks: bool, max_unavailable: Option<u32>) -> Option<String> {
        let (nodes_min, unavailable) = match self {
            Reaction::Isolate | Reaction::OneWay | Reaction::RestartAndHold => (2, 1),
            Reaction::Split => (3, if node_count == 3 { 1 } else { 2 }),
            Reaction::Pause | Reaction::Crash | Reaction::CrashBeforeSync => (1, 1),
            Reaction::Outage | Reaction::OutageBeforeSync => (1, node_count),
            Reaction::Hold => (2, 0),
        };
        if node_count < nodes_min {
            Some(format!("it needs {nodes_min} nodes"))
        } else if max_unavailable.is_some_and(|max| max < unavailable) {
            Some(format!("it needs a \"spare\" of at least {unavailable}"))
        } else if matches!(self, Reaction::CrashBeforeSync | Reaction::OutageBeforeSync) && !has_slow_disks {
            Some("it needs a protocol that writes to disk, and a write latency on every node: [disks] sync = \"2ms\"".to_string())
        } else {
            None
        }
    }

    /// The reaction's faults. `None` if the nemesis ends too soon for them.
    pub(super) fn steps(self, occasion: &Occasion<'_>) -> Option<Vec<Step>> {
        let Occasion { draws, duration, node_count, id, .. } = *occasion;
        // The protocol's round trips and write latencies are unknown, so short times are spread over several orders of magnitude.
        let fraction = |lane, halvings_min: u64| (duration >> (halvings_min + draws.below(lane, 8))).max(2);
        let delay = if draws.below(draws::IMMEDIACY_LANE, 2) == 0 { 0 } else { fraction(draws::DELAY_LANE, 3) };
        let (none, all) = (NodeSet::default, NodeSet::range(0, node_count));
        let (there, others) = (NodeSet::one(NodeId(0)), NodeSet::range(1, node_count));
        let tail = if draws.below(draws::TAIL_LANE, 2) == 0 { UnsyncedTail::Lost } else { UnsyncedTail::Torn };
        let (victims, members) = match self {
            Reaction::Outage | Reaction::OutageBeforeSync => ((occasion.running)(), Vec::new()),
            _ => (none(), vec![there.clone()]),
        };
        let on_victims = |delay, duration, fault, end| Step { delay, duration, fault, end, members: members.clone() };
        let crash =
            |delay, duration| on_victims(delay, duration, Fault::Crash(victims.clone(), tail), Fault::Restart(victims.clone()));
        let cut =
            |partition, members| Step { delay, duration, fault: Fault::Partition(id, partition), end: Fault::Heal(id), members };
        let one_direction = |is_outgoing| {
            if is_outgoing { vec![there.clone(), others.clone()] } else { vec![others.clone(), there.clone()] }
        };
        let hold = |window: Nanos| {
            let lateness = duration.min(occasion.time_left.checked_sub(window)?).max(1);
            let (links, members) = match draws.below(draws::SIDE_LANE, 3) {
                0 => (Degradation::without_effect(none(), all.clone()), vec![there.clone(); 2]),
                side => {
                    (Degradation { both_ways: false, ..Degradation::without_effect(none(), none()) }, one_direction(side == 1))
                }
            };
            let fault = Fault::Degrade(id, Degradation { delay: Some(RandomDuration::constant(lateness)), ..links });
            Some(Step { delay: 0, duration: window, fault, end: Fault::Mend(id), members })
        };
        let steps = match self {
            Reaction::Isolate => vec![cut(Partition::Groups(vec![none(), all.clone()]), vec![there.clone()])],
            Reaction::OneWay => {
                vec![cut(Partition::OneWay(none(), none()), one_direction(draws.below(draws::SIDE_LANE, 2) == 0))]
            }
            Reaction::Split => {
                let count = 1 + draws.below(draws::SHAPE_LANE, u64::from((node_count / 2).min(node_count - 2))) as u32;
                let first = 1 + draws.below(draws::SIDE_LANE, u64::from(node_count - count)) as u32;
                vec![cut(Partition::Groups(vec![none(), all.clone()]), vec![there.union(&NodeSet::range(first, first + count))])]
            }
            Reaction::Pause => vec![on_victims(delay, duration, Fault::Pause(none()), Fault::Resume(none()))],
            Reaction::Crash | Reaction::Outage => vec![crash(delay, duration)],
            Reaction::CrashBeforeSync | Reaction::OutageBeforeSync => {
                let stall = fraction(draws::WINDOW_LANE, 0);
                let (slow, normal) = (Fault::SlowDisk(victims.clone(), STALL_FACTOR), Fault::SlowDisk(victims.clone(), 1_000));
                // The disks recover just after the crash, so that no write completes in between.
                vec![on_victims(0, stall + 1, slow, normal), crash(stall, duration)]
            }
            Reaction::Hold => vec![hold(fraction(draws::WINDOW_LANE, 1))?],
            Reaction::RestartAndHold => {
                let window = fraction(draws::WINDOW_LANE, 2);
                vec![hold(window)?, crash(if delay == 0 { 0 } else { window / 2 }, window / 2)]
            }
        };
        let within_nemesis = |step: Step| {
            let duration = step.duration.min(occasion.time_left.checked_sub(step.delay)?);
            (duration > 0).then_some(Step { duration, ..step })
        };
        steps.into_iter().map(within_nemesis).collect()
    }
}
