//! Plots the cumulative distribution of a metric over the runs.

use super::labels::{capitalise, expression_label, metric_label};
use super::{Chart, format_seed_count, scale_for};
use quorate_figure::{Axis, Curve, Mark, Plot, Point, Scale};
use quorate_harness::hosted::intern;
use quorate_scenario::expect::{ClaimBuilder, Place};
use quorate_scenario::metrics::Unit;
use quorate_scenario::monitoring::check_inputs;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::statistics::sorted;

/// The maximum number of steps of a curve. More would not be visible.
const STEPS_MAX: usize = 400;

pub(super) const NO_STATISTIC: &str = "a distribution shows the value of each run; name one metric, without a statistic";

/// The figure of one metric.
pub struct DistributionFigure {
    pub(super) metric: &'static str,
    pub(super) unit: Unit,
}

impl DistributionFigure {
    /// Makes the runs of the plan measure a metric or an expression.
    ///
    /// # Errors
    /// Fails unless each run has its own value of `text`.
    pub fn new(plan: &mut Plan, text: &str) -> Result<DistributionFigure, String> {
        let scope = PlanScope::of(plan);
        let names = scope.names(Place::Result);
        let formula = names.parse(text).map_err(|error| error.describe(text))?;
        if formula.over_runs().is_some() {
            return Err(NO_STATISTIC.to_string());
        }
        check_inputs(plan, &formula.inputs())?;
        let mut builder = ClaimBuilder::new(names);
        let metric = builder.metric(&formula).map_err(|error| error.describe(text))?;
        match builder.derived {
            Some(derived) => plan.add_derived_metric(derived),
            None => plan.add_message_count(&metric),
        }
        Ok(DistributionFigure { metric: intern(&metric.name), unit: metric.unit })
    }

    pub fn metric(&self) -> &'static str {
        self.metric
    }

    /// Draws a curve for each named group of runs. A run without a value counts as beyond all others, so its curve ends below 100 %.
    ///
    /// # Errors
    /// Fails if no run has a value.
    pub fn draw(&self, scenario: &str, groups: &[(String, Vec<Option<f64>>)]) -> Result<Chart, String> {
        let line = |((name, values), style): (&(String, Vec<Option<f64>>), usize)| {
            let label = if name.is_empty() { "all runs" } else { name };
            Curve::new(label.to_string(), style, Mark::Steps, steps(values)).listed_if(!name.is_empty())
        };
        let series: Vec<Curve> = groups.iter().zip(0..).map(line).collect();
        if series.iter().all(|series| series.points.is_empty()) {
            return Err(format!("no run has a value of {}", self.metric));
        }
        let label = if self.metric.contains(['(', ' ']) { expression_label(self.metric) } else { metric_label(self.metric) };
        let x = Axis::new(label.clone(), self.unit.into(), scale_for(&series, |point| point.x, 8.0)).with_tight_ends();
        let y = Axis::new("runs with at most this value", quorate_figure::Unit::Share, Scale::Linear).including([0.0, 1.0]);
        let seeds = format_seed_count(groups[0].1.len() as u64);
        let mut note = format!("Scenario {scenario}: {}, {seeds} per curve.", self.metric);
        let missing = groups.iter().flat_map(|(_, values)| values).filter(|value| !value.is_some_and(f64::is_finite)).count();
        if missing > 0 {
            note += &format!(" Curves end below 100 % because of {} without a value.", count_with_noun(missing as u64, "run"));
        }
        Ok(Chart::new(capitalise(&label), note, vec![Plot::new(x, y, series)]))
    }
}

fn steps(values: &[Option<f64>]) -> Vec<Point> {
    let finite = sorted(&values.iter().flatten().copied().filter(|value| value.is_finite()).collect::<Vec<_>>());
    let stride = finite.len().div_ceil(STEPS_MAX);
    let drawn = (1..).zip(&finite).filter(|(count, _)| count % stride == 0 || *count == finite.len());
    let point = |(count, value): (usize, &f64)| Point::new(*value, count as f64 / values.len() as f64);
    finite.first().map(|first| (0, first)).into_iter().chain(drawn).map(point).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn runs_without_a_value_keep_the_curve_below_the_top() {
        let steps = super::steps(&[Some(3.0), None, Some(1.0), Some(f64::INFINITY)]);
        assert_eq!(steps.iter().map(|point| (point.x, point.y)).collect::<Vec<_>>(), [(1.0, 0.0), (1.0, 0.25), (3.0, 0.5)]);
    }
}
