//! Planted mistakes: deliberate bugs that scenarios can switch on to show that the checks catch them. The first three and the
//! last four are in the replication protocol; each of the others is specific to one data type. `caught_by`
//! names the check that must fail.

use super::data::CrdtKind;
use super::judge::NO_LOST_UPDATE_CHECK;
use super::monitor::Rule;
use super::types::{Clock, CrdtConfig, SetForm};
use quorate::costs::Cost;
use quorate_derive::Variant;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A replica merges a delta even though an earlier delta is missing.
    #[variant(caught_by = Rule::StronglyConverges)]
    #[exempt(worlds = "the replicas exchange full states", search = "the replicas exchange full states")]
    DeltaGap,
    /// A replica does not deduplicate operations: it applies each copy that arrives.
    #[variant("counter-dup-op", caught_by = Rule::StronglyConverges)]
    #[exempt(worlds = "the replicas exchange full states", search = "the replicas exchange full states")]
    ApplyTwice,
    /// A replica that lost its disk keeps its old id and numbers its operations from 1 again. An id that it uses twice
    /// violates unique-updates.
    #[variant(caught_by = Rule::NothingLost)]
    #[exempt(worlds = "no disk is lost", search = "no disk is lost")]
    ActorIdReuse,

    /// A merge adds counts instead of taking the maximum, so increments are counted more than once.
    #[variant(caught_by = Rule::StronglyConverges)]
    SumMerge,
    /// A reset sets the counts to zero, so the next merge, which takes the maximum, restores the old counts.
    #[variant("pncounter-reset", caught_by = Rule::StronglyConverges)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    ResetToZero,
    /// Timestamps come from the writer's wall clock, so a later write can lose to an earlier one.
    #[variant("lww-skew", caught_by = NO_LOST_UPDATE_CHECK.name)]
    #[exempt(search = "shows only at the end of a run")]
    WallClock,
    /// If two writes have equal timestamps, each replica keeps the one that it received first.
    #[variant("lww-tie", caught_by = Rule::StronglyConverges)]
    NoTieBreak,
    /// Values are versioned with one counter per server instead of one id (dot) per write. A write therefore also overwrites
    /// values on the same server that the writing client never read.
    #[variant("vv-per-server", caught_by = Rule::Specified)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    PerServerVersions,
    /// A removal deletes the element's tags without leaving a tombstone, so the next merge restores the element.
    #[variant("orset-no-tombstone", caught_by = Rule::StronglyConverges)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    MissingTombstone,
    /// A tombstone is discarded before all replicas have seen it, so the removed element reappears.
    #[variant("tombstone-doomstone", caught_by = Rule::StronglyConverges)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    EarlyTombstoneRemoval,
    /// All replicas use the same id, so a merge keeps only the larger of two concurrent counts.
    #[variant("cart-id", caught_by = Rule::Specified)]
    #[exempt(search = "shows only at the end of a run")]
    SharedReplicaId,
    /// A replica drops a removal that arrives before the matching addition.
    #[variant("remove-first", caught_by = Rule::StronglyConverges)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    DropEarlyRemoval,
    /// A negative count is shown as zero.
    #[variant("clamp", caught_by = Rule::Specified)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    ClampNegative,
    /// An insertion goes directly after its left neighbour without skipping concurrent insertions, so replicas diverge.
    #[variant("rga-no-skip", caught_by = Rule::StronglyConverges)]
    IgnoreConcurrentInserts,
    /// Characters are sorted by id instead of position, so replicas converge on a text that nobody typed.
    #[variant(caught_by = Rule::Specified)]
    #[exempt(worlds = "clients only add and read", search = "shows only at the end of a run")]
    SortById,
    /// Moves are applied in order of arrival, so two concurrent moves can create a cycle.
    #[variant("tree-move-cycle", caught_by = Rule::StronglyConverges)]
    #[exempt(search = "shows only at the end of a run")]
    UncheckedMove,
    /// A replica sends its whole state where a delta would do.
    #[variant(caught_by = Cost::Bytes.name())]
    StateForDelta,
    /// A replica keeps sending to a peer that has acknowledged all deltas.
    #[variant(caught_by = Cost::Messages.name())]
    IgnoresAcks,
    /// A comparison of Merkle trees also descends into equal subtrees.
    #[variant(caught_by = Cost::Bytes.name())]
    EqualSubtrees,
    /// A replica forces each merged state to disk, although a peer could send it again.
    #[variant(caught_by = Cost::Syncs.name())]
    ForcesMerges,
}

impl Mistake {
    /// Whether the mistake only wastes messages or forced writes.
    pub(super) fn is_waste(self) -> bool {
        matches!(self, Mistake::StateForDelta | Mistake::IgnoresAcks | Mistake::EqualSubtrees | Mistake::ForcesMerges)
    }
}

impl CrdtConfig {
    /// Switches to the wall clock if [`Mistake::WallClock`] is planted.
    pub(super) fn apply_clock_mistake(&mut self) {
        if self.mistake == Some(Mistake::WallClock) {
            self.clock = Clock::Wall;
        }
    }

    /// Returns `kind`, except that an add-wins set becomes a [`CrdtKind::TombstoneSet`] if tombstones are needed.
    pub(super) fn select_representation(&self, kind: CrdtKind) -> CrdtKind {
        let mistake_needs_tombstones = matches!(self.mistake, Some(Mistake::MissingTombstone | Mistake::EarlyTombstoneRemoval));
        let uses_tombstones = mistake_needs_tombstones || self.set_form == SetForm::Tombstones;
        if kind == CrdtKind::AddWinsSet && uses_tombstones { CrdtKind::TombstoneSet } else { kind }
    }
}
