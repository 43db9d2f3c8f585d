//! Finds how long a run must go on for its bounds. A wait that is no open work, such as that for a leader, or one that is stuck, may be
//! open when the run rests. Its range then decides only the bounds that it has outlasted.

use super::RunReport;
use super::continuation::work;
use super::reruns::work_budget;
use quorate_engine::outcome::StopReason;
use quorate_engine::time::{Nanos, SECOND};
use quorate_scenario::expect::{Claim, RunResults, Statistic, Subject, VerdictStatus};
use quorate_scenario::metrics::{Horizon, Kind, Meaning, Unit};

/// The bounds of a run that open waits leave undecided.
pub(super) struct OpenWaits {
    /// The low end of each wait. If a longer run has the same, no further time can decide anything.
    pub(super) lows: Vec<f64>,
    /// The first further time to try.
    pub(super) quiet: Nanos,
    /// The longest further time that the run can afford.
    pub(super) quiet_max: Nanos,
}

impl RunReport<'_> {
    /// `None` if there are none, or the run cannot go on.
    pub(super) fn open_waits(&self) -> Option<OpenWaits> {
        let (whole, mut lows, mut quiet) = (self.whole(), Vec::new(), 0);
        if whole.cut_short.is_some() || whole.stopped != StopReason::Duration {
            return None;
        }
        for expectation in &self.plan.expectations {
            let claim = condition_of(&expectation.claim);
            let (Claim::Compare(comparison), count) = (claim, lows.len()) else { continue };
            // A wait that has missed the bound by itself may yet leave the mean of many runs within it.
            let needs_end = matches!(comparison.subject, Subject::Statistic(Statistic::Mean | Statistic::StandardDeviation, _));
            if !needs_end && claim.judge_run(self) != VerdictStatus::Undecided {
                continue;
            }
            let can_change = |meaning: Meaning| meaning.horizon == Horizon::Rest || meaning.kind == Kind::Latency;
            let inputs = claim.inputs().into_iter().filter(|input| input.check().is_none() && can_change(input.meaning));
            let values = inputs.map(|input| self.value(&input)).chain(claim.pools_latencies().then(|| comparison.value_in(self)));
            lows.extend(
                values
                    .flatten()
                    .filter(|value| value.range.high == f64::INFINITY && !value.range.is_point())
                    .map(|value| value.range.low),
            );
            if lows.len() > count {
                let is_time = comparison.subject.unit() == Unit::Seconds && comparison.bound > 0.0;
                quiet = quiet.max(if is_time { (comparison.bound * SECOND as f64) as Nanos } else { self.plan.duration });
            }
        }
        let quiet_max = self.plan.duration.saturating_mul(work_budget(self.plan, whole) / work(whole).max(1));
        (!lows.is_empty()).then_some(OpenWaits { lows, quiet: quiet.min(self.plan.duration), quiet_max })
    }
}

/// What a claim demands of one run.
fn condition_of(claim: &Claim) -> &Claim {
    match claim {
        Claim::Compare(comparison) if let Subject::Rate(condition) = &comparison.subject => condition_of(condition),
        _ => claim,
    }
}
