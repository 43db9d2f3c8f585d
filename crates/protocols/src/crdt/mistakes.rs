//! Deliberate bugs that scenarios can switch on to show that the checks catch them. The first three are in the replication
//! protocol; the others are specific to one data type. `caught_by` names the check that must fail.

use super::data::CrdtKind;
use super::judge::{NO_LOST_UPDATE_CHECK, NOTHING_LOST_CHECK, SPECIFICATION_CHECK};
use super::monitor::STRONGLY_CONVERGES;
use super::types::{Clock, CrdtConfig, SetForm};
use quorate_derive::Variant;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A delta is merged although an earlier one is missing.
    #[variant(caught_by = STRONGLY_CONVERGES)]
    DeltaGap,
    /// An operation is applied each time that it arrives.
    #[variant("counter-dup-op", caught_by = STRONGLY_CONVERGES)]
    ApplyTwice,
    /// A replica that lost its disk keeps its old id and numbers its operations from 1 again.
    #[variant(caught_by = NOTHING_LOST_CHECK.name)]
    ActorIdReuse,

    /// A merge adds counts instead of taking the maximum, so increments are counted again.
    #[variant(caught_by = STRONGLY_CONVERGES)]
    SumMerge,
    /// A reset writes zeros, and a merge by maximum restores the old count.
    #[variant("pncounter-reset", caught_by = STRONGLY_CONVERGES)]
    ResetToZero,
    /// Timestamps come from the writer's wall clock, so a later write can lose to an earlier one.
    #[variant("lww-skew", caught_by = NO_LOST_UPDATE_CHECK.name)]
    WallClock,
    /// If two writes have equal timestamps, each replica keeps the one that it received first.
    #[variant("lww-tie", caught_by = STRONGLY_CONVERGES)]
    NoTieBreak,
    /// Versions use one counter per server instead of dots, so a write also overwrites values on the same server that its client
    /// never read.
    #[variant("vv-per-server", caught_by = SPECIFICATION_CHECK.name)]
    PerServerVersions,
    /// A removal clears the tags locally, and a merge takes the union: the element comes back.
    #[variant("orset-no-tombstone", caught_by = STRONGLY_CONVERGES)]
    MissingTombstone,
    /// A tombstone is dropped before all replicas have seen it: the element comes back.
    #[variant("tombstone-doomstone", caught_by = STRONGLY_CONVERGES)]
    EarlyTombstoneRemoval,
    /// All replicas count under one shared id, so a merge keeps only the larger of two concurrent counts.
    #[variant("cart-id", caught_by = SPECIFICATION_CHECK.name)]
    SharedCartId,
    /// A removal that arrives before its addition is dropped.
    #[variant("remove-first", caught_by = STRONGLY_CONVERGES)]
    DropEarlyRemoval,
    /// A negative count is shown as zero.
    #[variant("clamp", caught_by = SPECIFICATION_CHECK.name)]
    ClampNegative,
    /// An insertion is placed directly after its origin without regard to concurrent insertions there, so replicas diverge.
    #[variant("rga-no-skip", caught_by = STRONGLY_CONVERGES)]
    IgnoreConcurrentInserts,
    /// Characters are sorted by their ids: replicas converge on a text that nobody typed.
    #[variant(caught_by = SPECIFICATION_CHECK.name)]
    SortById,
    /// Moves are applied in order of arrival: two concurrent moves can put each node below the other.
    #[variant("tree-move-cycle", caught_by = STRONGLY_CONVERGES)]
    UncheckedMove,
}

impl CrdtConfig {
    /// Switches to the wall clock if [`Mistake::WallClock`] is planted.
    pub(super) fn apply_clock_mistake(&mut self) {
        if self.mistake == Some(Mistake::WallClock) {
            self.clock = Clock::Wall;
        }
    }

    /// Returns [`CrdtKind::TombstoneSet`] for an add-wins set if the planted mistake or [`CrdtConfig::set_form`] requires
    /// tombstones, and `kind` otherwise.
    pub(super) fn select_representation(&self, kind: CrdtKind) -> CrdtKind {
        let needs_tombstones = matches!(self.mistake, Some(Mistake::MissingTombstone | Mistake::EarlyTombstoneRemoval));
        match kind {
            CrdtKind::AddWinsSet if needs_tombstones || self.set_form == SetForm::Tombstones => CrdtKind::TombstoneSet,
            _ => kind,
        }
    }
}
