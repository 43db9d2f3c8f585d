//! Earlier releases treated a run without a value differently in each command. Their fields of CSV and JSON must keep those values,
//! and their verdicts rest on them. This is the only place that knows how.

use super::Measure;
use crate::expect::{Infinite, RunResults, VerdictStatus};
use crate::methods::*;

/// What becomes of a run without a value. An expectation has the rule of [`Released::Worst`], by the direction of its bound.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Released {
    /// In figures and comparisons, it is left out.
    Omitted,
    /// In tables, it is left out too, except that it does not meet a comparison.
    Unmet,
    /// In searches, it counts as this infinity.
    Worst(f64),
}

impl Released {
    /// The value that one run contributes to a released field.
    pub fn value(self, measure: &Measure, run: &impl RunResults) -> Option<f64> {
        let is_complete = !measure.lacks_input(run);
        let has_open_check = measure.inputs.iter().any(|input| input.check().is_some() && run.metric(&input.name).is_none());
        match measure.claim.as_ref().filter(|_| self != Released::Omitted).map(|claim| claim.judge_run(run)) {
            Some(VerdictStatus::Undecided) => return None,
            Some(status) if is_complete => return Some(f64::from(status == VerdictStatus::Held)),
            _ => {}
        }
        let infinite = if self == Released::Omitted { Infinite::Times } else { Infinite::TimesAndCounts };
        let value = measure.formula.value(infinite, &|name| run.metric(name));
        value.or((self == Released::Unmet && measure.formula.is_condition && !has_open_check).then_some(0.0))
    }

    /// What stands in for a run that has no [`Released::value`].
    pub(crate) fn substitute(self, measure: &Measure) -> Option<f64> {
        let Released::Worst(worst) = self else { return None };
        Some(if measure.formula.is_condition { worst.clamp(0.0, 1.0) } else { worst })
    }
}
