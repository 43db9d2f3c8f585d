//! The convergence results of a finished run.

use super::SpreadStep;
use crate::base::id::{OpId, UpdateId};
use crate::base::time::{Nanos, Time};

/// Whether and when the replicas converged, and how far each update spread. A replica *holds* an update if it has applied it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConvergenceOutcome {
    /// Whether the protocol reports digests of its replicated state at all. If not, the other fields are meaningless.
    pub replicated: bool,
    /// When the replicas converged for the rest of the run; `None` if the run ended without convergence.
    pub since: Option<Time>,
    /// When the last update was accepted.
    pub last_update: Option<Time>,
    /// When the last fault ended.
    pub last_heal: Option<Time>,
    /// The time from the last update to `since`, in ns; 0 if the replicas converged before the last update.
    pub time: Option<Nanos>,
    /// The time from the end of the last fault to `since`, in ns.
    pub after_heal: Option<Nanos>,
    /// `time` in rounds, rounded up.
    pub rounds: Option<u64>,
    /// The number of live replicas at the end.
    pub live: u32,
    /// The number of distinct states among the live replicas at the end.
    pub states: u32,
    /// The number of updates that were never acknowledged to their clients.
    pub unacknowledged: u32,
    /// The number of acknowledged updates for which some live replica holds neither the update nor a successor. Includes `lost`.
    pub missing: u32,
    /// The number of acknowledged updates that were overwritten by an older update.
    pub lost: u32,
    /// The number of acknowledged updates whose holders all crashed, as
    /// [`IfAnyCopySurvives`](crate::actor::UpdateGuarantee::IfAnyCopySurvives) allows. Not in `missing`.
    pub gone: u32,
    /// All updates in the order of acceptance.
    pub updates: Vec<UpdateCoverage>,
    /// How the last few of `updates` spread, by the rules of [`Query::Spread`](crate::event_queries::Query::Spread). Empty unless
    /// the run has measured its headlines, and has followed its updates to the end.
    pub recent_spreads: Vec<Vec<SpreadStep>>,
}

impl ConvergenceOutcome {
    /// Marks the replicas as not converged, because their states differ although their digests agree.
    pub fn mark_not_converged(&mut self) {
        (self.since, self.time, self.after_heal, self.rounds) = (None, None, None, None);
    }
}

/// How far an update spread.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateCoverage {
    pub update: UpdateId,
    pub operation: OpId,
    /// When the update was accepted.
    pub at: Time,
    /// Whether the client was told that the update took effect.
    pub acknowledged: bool,
    /// Whether the update is required in the final state, because it was acknowledged or replaced a required update.
    pub owed: bool,
    /// Whether a later or concurrent update replaced this update on some replica.
    pub superseded: bool,
    /// Whether an older update overwrote this update on some replica.
    pub lost: bool,
    /// Whether the update is counted in [`ConvergenceOutcome::gone`].
    pub gone: bool,
    /// The number of live replicas that hold the update at the end. Except under `UpdateGuarantee::All`, a replica also counts if
    /// its state equals a holder's state.
    pub holders: u32,
    /// The number of holders at the end of each round since acceptance; index 0 is the instant of acceptance. Empty for all but
    /// the first and the last [`CURVES_KEPT`](super::CURVES_KEPT) updates.
    pub by_round: Box<[u32]>,
}
