//! The faults that a protocol is designed to tolerate. A preset injects no others.

/// A class of faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum FaultClass {
    /// Any number of nodes crash, lose their unsynced records, and restart.
    Crashes,
    /// Partitions, and lost messages.
    Loss,
    Duplicates,
    /// Late and reordered messages, paused nodes and slow disks.
    Delays,
    /// Wall clocks jump forwards and backwards.
    ClockJumps,
    /// Some nodes lie; see [`FaultModel::with_byzantine`].
    Byzantine,
}

impl FaultClass {
    /// Each class with its name in scenario files.
    pub const NAMES: &[(&str, FaultClass)] = &[
        ("crashes", FaultClass::Crashes),
        ("loss", FaultClass::Loss),
        ("duplicates", FaultClass::Duplicates),
        ("delays", FaultClass::Delays),
        ("clock-jumps", FaultClass::ClockJumps),
        ("byzantine", FaultClass::Byzantine),
    ];
}

/// The faults under which a protocol keeps its guarantees.
///
/// ```
/// # use quorate_engine::nemesis::{FaultClass, FaultModel};
/// let model = FaultModel::CRASH_RECOVERY.without(FaultClass::ClockJumps);
/// assert!(model.tolerates(FaultClass::Loss) && !model.tolerates(FaultClass::ClockJumps));
/// assert!(!model.tolerates(FaultClass::Byzantine) && model.with_byzantine(1).tolerates(FaultClass::Byzantine));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FaultModel {
    /// One bit for each class that is not tolerated.
    excluded: u8,
    pub(super) byzantine_count: u32,
}

impl FaultModel {
    /// An asynchronous network and nodes that crash and restart: every class except [`FaultClass::Byzantine`].
    pub const CRASH_RECOVERY: FaultModel = FaultModel { excluded: 0, byzantine_count: 0 };

    #[must_use]
    pub const fn without(self, class: FaultClass) -> FaultModel {
        FaultModel { excluded: self.excluded | 1 << class as u8, ..self }
    }

    /// Also tolerates up to `count` byzantine nodes.
    #[must_use]
    pub const fn with_byzantine(self, count: u32) -> FaultModel {
        FaultModel { byzantine_count: count, ..self }
    }

    pub const fn tolerates(self, class: FaultClass) -> bool {
        self.excluded & 1 << class as u8 == 0 && (self.byzantine_count > 0 || !matches!(class, FaultClass::Byzantine))
    }
}
