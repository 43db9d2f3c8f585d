//! The options that a report names when they make a run slow or costly.

use super::OptionRules;
use crate::retransmission::ADAPTIVE_RESEND;
use crate::retransmission::reordering::TOLERATE_REORDERING;

/// How an option affects the cost of a run. The first three are durations that must exceed a round trip, and the fourth is a number.
/// The others are cures: a report proposes their default in the latest schema, or `true`, if the run has another value and shows the
/// symptom.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Tuning {
    /// After this time without an answer, a node sends a message again.
    ResendInterval,
    /// After this time without an answer, a node gives up, aborts or suspects its peer.
    Timeout,
    /// A bound of the time after which a node starts an election.
    ElectionTimeout,
    /// Limits the work in flight, and so the throughput at a given round trip.
    InFlightLimit,
    /// Makes repeats wait for the measured round trip.
    AdaptiveResend,
    /// Makes a node wait for a message that another has overtaken.
    Patience,
    /// Makes a candidate wait longer after each failed election.
    Backoff,
    /// Lets the records that arrive during a forced write share the next one.
    GroupCommit,
    /// Frees the disk space of records that a snapshot replaces.
    FreesDisk,
}

impl OptionRules {
    /// Declares how an option affects the cost of a run.
    pub fn tunes(&mut self, option: &'static str, tuning: Tuning) {
        if !self.tunings.contains(&(option, tuning)) {
            self.tunings.push((option, tuning));
        }
    }
}

/// Does nothing for a flag of the protocol's own.
pub(super) fn declare_shared_cure(rules: &mut OptionRules, flag: &str) {
    let cures = [(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend), (TOLERATE_REORDERING.name, Tuning::Patience)];
    if let Some((name, cure)) = cures.into_iter().find(|(name, _)| *name == flag) {
        rules.tunes(name, cure);
    }
}

pub fn tunings(rules: &OptionRules) -> &[(&'static str, Tuning)] {
    &rules.tunings
}
