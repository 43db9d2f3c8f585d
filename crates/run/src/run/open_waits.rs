//! Finds how long a run must last for its bounds on waits. A wait that is no open work, such as that for a leader, or one that is
//! stuck, may be open when the run rests. It says nothing about a bound that it has yet to reach.

use super::RunReport;
use super::continuation::work;
use super::reruns::work_budget;
use quorate_engine::outcome::StopReason;
use quorate_engine::time::{Nanos, SECOND, Time, seconds};
use quorate_scenario::expect::{Claim, Comparator, RunResults, Subject};
use quorate_scenario::metrics::{Horizon, REST_TIME, Trait, Unit};
use quorate_scenario::omissions::{Limit, Omission};
use quorate_scenario::reading::Reading;

impl RunReport<'_> {
    /// The time by which each open wait has ended or missed its bound. `None` if none is open, or the run cannot go on for so long.
    pub(super) fn end_of_open_waits(&self) -> Option<Time> {
        let whole = self.whole();
        if self.plan.protocol.is_opaque || whole.cut_short.is_some() || whole.stopped != StopReason::Duration {
            return None;
        }
        let affordable = self.plan.duration.saturating_mul(work_budget(self.plan, whole) / work(whole).max(1));
        let bounds = self.plan.expectations.iter().filter_map(|expectation| self.unreached_bound(&expectation.claim));
        let longest = bounds.map(|bound| (bound * SECOND as f64) as Nanos).filter(|bound| *bound <= affordable).max()?;
        // A run contains only the events before its end.
        Some(Time(whole.end().0.saturating_add(longest).saturating_add(1)))
    }

    /// The claim's upper bound in seconds, if it is on a wait that is open and not longer than that.
    fn unreached_bound(&self, claim: &Claim) -> Option<f64> {
        let Claim::Compare(comparison) = claim else { return None };
        let is_upper_bound = matches!(comparison.comparator, Comparator::Less | Comparator::AtMost);
        let waited = match &comparison.subject {
            Subject::Rate(condition) => return self.unreached_bound(condition),
            _ if !is_upper_bound => return None,
            Subject::Operations(..) => self.age_of_open_operations()?,
            Subject::EachRun(metric) | Subject::Statistic(_, metric) if metric.unit == Unit::Seconds => {
                self.age_of_open_wait(&metric.name)?
            }
            _ => return None,
        };
        (waited <= comparison.bound).then_some(comparison.bound)
    }

    fn age_of_open_wait(&self, metric: &str) -> Option<f64> {
        if metric == REST_TIME || Horizon::of_metric(self.plan.protocol.metrics, metric) != Horizon::Rest {
            return None;
        }
        if Trait::OperationLatency.is_of(metric) {
            return self.age_of_open_operations();
        }
        let Some(listed) = self.metric(metric) else {
            let Reading::Never(waited) = self.value_notes().reading(metric)? else { return None };
            return Some(waited.unwrap_or(0.0));
        };
        self.marks_of(metric).into_iter().find_map(|mark| match mark {
            Omission::UnfinishedWaits { oldest, .. } => Some(oldest.map_or(0.0, seconds)),
            Omission::Limit(Limit::LowerBound) => Some(listed),
            _ => None,
        })
    }

    /// How long the oldest has waited.
    fn age_of_open_operations(&self) -> Option<f64> {
        let whole = Some(self.whole()).filter(|whole| whole.open_work.operation_count > 0)?;
        let open = whole.operations.iter().filter(|operation| operation.ended().is_none());
        Some(seconds(whole.end().since(open.filter_map(|operation| operation.invoked()).min()?)))
    }
}
