//! The parsed entries of `[[faults]]`. The engine's fault timeline is built from these entries.

use quorate_engine::fault::{DynamicTarget, Fault, Trigger};
use quorate_engine::time::{Nanos, Time};

/// An entry of `[[faults]]`.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultEntry {
    /// When the fault happens or, if it has a trigger, when the trigger is armed. Always before the end of the run.
    pub at: Time,
    pub trigger: Option<Trigger>,
    /// If set, the fault ends automatically after this time, and no later than the end of the run.
    pub duration: Option<Nanos>,
    /// A node, such as the leader, that is resolved during the run and added to the fault's node sets. The target's `number` is
    /// the index of this entry.
    pub target: Option<DynamicTarget>,
    /// Set if the partition repeatedly heals and returns during `duration`.
    pub flapping: Option<Flapping>,
    pub action: FaultAction,
}

/// The effect of an entry of `[[faults]]`.
#[derive(Clone, PartialEq, Debug)]
#[expect(clippy::large_enum_variant, reason = "a scenario has few faults, and they are read once")]
pub enum FaultAction {
    /// A single fault. A partition or link degradation is identified by the index of its entry.
    Single(Fault),
    /// Ends all active partitions.
    HealAll,
    /// Ends all active link degradations.
    MendAll,
}

/// The two phases of a flapping partition, which starts with `down`. Both durations are positive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Flapping {
    /// How long the nodes are cut off in each cycle.
    pub down: Nanos,
    /// How long the nodes are connected in each cycle.
    pub up: Nanos,
}

impl FaultEntry {
    /// The earliest time at which the fault can begin, in ns.
    pub fn earliest_start(&self) -> Nanos {
        self.at.0.saturating_add(self.trigger.as_ref().map_or(0, |trigger| trigger.delay))
    }
}

impl FaultAction {
    /// The key of this action in scenario files.
    pub fn name(&self) -> &'static str {
        match self {
            FaultAction::Single(fault) => fault.name(),
            FaultAction::HealAll => "heal",
            FaultAction::MendAll => "mend",
        }
    }
}

/// Whether the fault leaves a node's presence as it is. A nemesis draws such faults for absent nodes too.
pub fn is_of_machine(fault: &Fault) -> bool {
    !matches!(fault, Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_) | Fault::Leave(_) | Fault::Join(_))
}

/// Whether the fault undoes an earlier fault, as a heal undoes a partition. Slowdown factors are in thousandths, so 1,000
/// restores normal speed.
pub fn ends_another_fault(fault: &Fault) -> bool {
    match fault {
        Fault::Slow(_, factor) | Fault::SlowDisk(_, factor) => *factor == 1_000,
        Fault::Heal(_)
        | Fault::Mend(_)
        | Fault::Restart(_)
        | Fault::Resume(_)
        | Fault::RoomOnDisk(_)
        | Fault::Honest(_)
        | Fault::UsualDrift(_) => true,
        _ => false,
    }
}
