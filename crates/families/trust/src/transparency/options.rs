//! The options and planted mistakes of `transparency-log`.

use super::monitor::{ACCUSATIONS_TRUE, APPEND_ONLY, ENTRIES_INCLUDED, SPOT_CHECKS_ANSWERED};
use super::report::SPLIT_EXPOSED;
use crate::judging::validate;
use quorate::options::conditions::{Condition, above, is};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// How the log, which is node 0, cheats. Its victims are the auditors with odd numbers.
    #[option(default = Attack::None)]
    pub(super) attack: Attack,
    /// The log is honest until it has this many entries, and begins to split, rewrite or omit with the next.
    #[option(default = 2, range = 1..=1_000_000_000, when = is_any("attack", &["split-view", "rewrite", "omit"]))]
    pub(super) attack_after: u32,
    /// A tampering log has forged one in this many stored entries, beginning with the first.
    #[option(default = 100, range = 1..=1_000_000_000, when = checks_tampering())]
    pub(super) tamper_every: u64,
    /// How a tampering log answers the spot check of a forged entry.
    #[option(default = CoverUp::None, when = checks_tampering())]
    pub(super) cover_up: CoverUp,
    /// The number of entries that the log has at the start.
    #[option(default = 0, range = 0..=1_048_576)]
    pub(super) initial_entries: u32,
    /// The time between two audits, in which an auditor asks for the newest head, makes its spot checks, and gossips.
    #[option(default = "200ms")]
    pub(super) interval: Nanos,
    /// Whether auditors verify the proofs of inclusion and consistency.
    #[option(default = true)]
    pub(super) verify_proofs: bool,
    /// Whether an audit sends the auditor's head, or its evidence against the log, to a random other auditor.
    #[option(default = true, when = custom("a second auditor", |scope| scope.job.setup.nodes > 2))]
    pub(super) gossip: bool,
    /// The number of random old entries that an audit fetches with their proofs. They are drawn with replacement, and
    /// every query repeats them until the log has answered.
    #[option(default = 0, range = 0..=131_072)]
    pub(super) spot_checks: u32,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

fn checks_tampering() -> Condition {
    is("attack", "tamper").and(above("spot-checks", 0))
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let (needed, auditors) = if settings.attack == Attack::SplitView { (3, "two auditors") } else { (2, "an auditor") };
    validate(job.setup.nodes >= needed, "attack", || format!("the log needs {auditors}; write at least nodes = {needed}"))
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Attack {
    /// The log is honest.
    None,
    /// It keeps one tree for its victims and another for the rest. Each tree only grows.
    SplitView,
    /// It changes its first entry and builds the tree again.
    Rewrite,
    /// It confirms the entries of its victims without appending them.
    Omit,
    /// It serves forged old entries, but leaves the tree as it was.
    Tamper,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum CoverUp {
    /// It sends the forged entry, whose proof fails.
    None,
    /// It leaves the entry out.
    Omit,
    /// It sends the next entry instead, with a valid proof.
    Swap,
    /// It answers as if the query had not asked for the entry.
    Deny,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The log sends a signed head before its entries are on disk. After a crash it contradicts that head.
    #[variant(caught_by = ACCUSATIONS_TRUE.name)]
    #[exempt(search = "needs more than eight steps")]
    AnswersBeforeSync,
    /// An auditor takes the log's word that an entry is included.
    #[variant(caught_by = ENTRIES_INCLUDED.name)]
    #[exempt(search = "needs a log that cheats")]
    SkipsInclusionProof,
    /// An auditor forgets its head when it restarts, and then trusts any history.
    #[variant(caught_by = APPEND_ONLY.name)]
    #[exempt(search = "needs more than eight steps")]
    ForgetsHead,
    /// An auditor ignores a gossiped head unless it has the size of its own, so views of different sizes never meet.
    #[variant(caught_by = SPLIT_EXPOSED.name)]
    #[exempt(search = "shows only at the end of a run")]
    ComparesEqualSizes,
    /// An auditor verifies the proofs that it gets, but does not notice a missing one.
    #[variant(caught_by = SPOT_CHECKS_ANSWERED.name)]
    #[exempt(search = "needs a log that cheats")]
    IgnoresMissingProof,
    /// An auditor counts the proofs, but does not compare their indexes with those of its spot checks.
    #[variant(caught_by = SPOT_CHECKS_ANSWERED.name)]
    #[exempt(search = "needs a log that cheats")]
    CountsProofs,
    /// Each audit draws new spot checks, so the log can ignore those that would expose it.
    #[variant(caught_by = SPOT_CHECKS_ANSWERED.name)]
    #[exempt(search = "needs a log that cheats")]
    RedrawsSpotChecks,
}
