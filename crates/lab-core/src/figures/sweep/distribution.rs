//! Plots the distributions of measures over the stored runs of a sweep, with a curve for each point.

use super::SweepMeasure;
use super::source::SweepSource;
use crate::figures::distribution::{NO_STATISTIC, Variable};
use quorate_scenario::expect::Statistic;

/// Returns the variable `text`, and the measure that reads it from the rows.
///
/// # Errors
/// Fails unless each stored run has its own value of `text`.
pub fn stored_variable(source: SweepSource<'_>, text: &str) -> Result<(Variable, SweepMeasure), String> {
    let measure = SweepMeasure::parse(source.manifest, text, source.plan_at)
        .map_err(|refusal| format!("--y {text}: {}", refusal.reason))?;
    if !measure.is_statistic() || measure.statistic != Statistic::Mean || measure.counts_failures() {
        return Err(format!("--y {text}: {NO_STATISTIC}"));
    }
    Ok((Variable::of_runs(text, measure.unit(), measure.meaning()), measure))
}
