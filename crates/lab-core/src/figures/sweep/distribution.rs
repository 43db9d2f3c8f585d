//! Plots the distribution of a metric over the stored runs of a sweep, with a curve for each point.

use super::layout::Layout;
use super::source::SweepSource;
use super::{SweepFigureOptions, SweepMeasure, describe_point, name_point};
use crate::figures::Chart;
use crate::figures::distribution::{DistributionFigure, NO_STATISTIC};
use quorate_harness::hosted::intern;
use quorate_scenario::expect::Statistic;

const CURVES_MAX: usize = 6;

pub struct SweepDistribution {
    pub measure: SweepMeasure,
    pub points: Vec<u64>,
}

impl SweepDistribution {
    /// `at` fixes keys, as in [`SweepFigureOptions`].
    ///
    /// # Errors
    /// Fails unless each stored run has its own value of `text`, or if there would be too many curves.
    pub fn new(source: SweepSource<'_>, text: &str, at: &[String]) -> Result<SweepDistribution, String> {
        let measure = SweepMeasure::parse(source.manifest, text, source.plan_at)
            .map_err(|refusal| format!("--y {text}: {}", refusal.reason))?;
        if !measure.is_statistic() || measure.statistic != Statistic::Mean || measure.counts_failures() {
            return Err(format!("--y {text}: {NO_STATISTIC}"));
        }
        let axes = &source.manifest.axes;
        let options = SweepFigureOptions { at: at.to_vec(), ..SweepFigureOptions::default() };
        let points = if axes.is_empty() && at.is_empty() { vec![0] } else { Layout::new(axes, &options, true)?.points };
        if points.len() > CURVES_MAX {
            return Err(format!(
                "the figure would have {} curves, but the limit is {CURVES_MAX}; add --at KEY=VALUE",
                points.len()
            ));
        }
        Ok(SweepDistribution { measure, points })
    }

    /// Draws the values of the runs at each of [`SweepDistribution::points`]. Returns the figure, and the source of its CSV.
    ///
    /// # Errors
    /// Fails if no run has a value.
    pub fn draw(&self, values: Vec<Vec<Option<f64>>>) -> Result<[Chart; 2], String> {
        let manifest = &self.measure.manifest;
        let figure = DistributionFigure { metric: intern(self.measure.metric()), unit: self.measure.unit() };
        let mut groups: Vec<_> = self.points.iter().map(|point| describe_point(&manifest.axes, *point)).zip(values).collect();
        let chart = figure.draw(&manifest.scenario, &groups)?;
        groups.iter_mut().zip(&self.points).for_each(|((name, _), point)| *name = name_point(&manifest.axes, *point));
        Ok([chart, figure.draw(&manifest.scenario, &groups)?])
    }
}
