//! Presents a *sweep* (runs over a grid of values for some scenario keys): as a figure of measures against a varied key or another
//! measure, with a line for each combination of the other keys, or as a table.

mod chart;
pub mod distribution;
mod expression;
pub(super) mod keys;
mod latex;
mod layout;
mod measure;
mod plots;
pub mod point_table;
mod shown;
pub mod source;
mod table;
mod unlike;
mod values;
mod verdicts;

use super::Figure;
use crate::sweep::{Manifest, PointSummariser, PointSummary};
pub use chart::SweepChart;
pub use keys::describe_point;
use layout::Layout;
pub use measure::SweepMeasure;
use quorate_scenario::expect::{Claim, Comparison, Expectation, MetricRef, Subject};
use shown::Shown;
use std::convert::Infallible;
pub use table::SweepTable;

const MEASURE_DEFAULT: &str = "mean(messages.total)";

/// Selects what a figure of a sweep shows. Unset fields use defaults.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SweepFigureOptions {
    /// The key on the horizontal axis.
    pub x: Option<String>,
    /// The measured value, such as `p99(op.latency)`. A metric alone stands for its mean.
    pub y: Option<String>,
    /// The figure has a separate line for each combination of values of these keys.
    pub by: Vec<String>,
    /// Keys that are fixed to one value: `key=value`.
    pub at: Vec<String>,
}

/// A [`SweepChart`] of one measure against a key. The caller summarises the listed points and passes the summaries to
/// [`SweepFigure::figure`].
#[derive(Clone, PartialEq, Debug)]
pub struct SweepFigure {
    /// The description of the sweep, with its metric columns reduced to the one that is drawn, if any.
    pub manifest: Manifest,
    /// The original index of that column. `None` if the figure shows the fraction of failed runs.
    pub column: Option<usize>,
    /// The numbers of the grid points that the caller must summarise, in order.
    pub points: Vec<u64>,
    measure: SweepMeasure,
    layout: Layout,
}

impl SweepFigure {
    /// Resolves `options` against the sweep's keys and metrics.
    ///
    /// # Errors
    /// Fails if a key or metric does not exist, or if the figure would have too many lines.
    pub fn new(manifest: &Manifest, options: &SweepFigureOptions) -> Result<SweepFigure, String> {
        let layout = Layout::new(&manifest.axes, options, false)?;
        let text = options.y.as_deref().unwrap_or(MEASURE_DEFAULT).trim();
        let measure =
            SweepMeasure::parse(manifest, text, &|_| None).map_err(|refusal| format!("--y {text}: {}", refusal.reason))?;
        if measure.expression.is_some() {
            return Err(format!("--y {text}: only a SweepChart can draw an expression"));
        }
        Ok(SweepFigure {
            manifest: measure.manifest.clone(),
            column: measure.column,
            points: layout.points.clone(),
            measure,
            layout,
        })
    }

    pub fn summariser(&self) -> PointSummariser {
        self.measure.summariser()
    }

    /// Draws the figure from the summaries of [`SweepFigure::points`].
    pub fn figure(&self, summaries: &[PointSummary]) -> Figure {
        let shown = Shown::Measure(Box::new(self.measure.clone()));
        let chart = SweepChart::of(self.manifest.clone(), self.layout.clone(), vec![shown]);
        let read =
            |measure: &SweepMeasure| Ok::<_, Infallible>(if *measure == self.measure { summaries.to_vec() } else { Vec::new() });
        let Ok(chart) = chart.draw(&[], read);
        chart.into_figure()
    }
}

/// Returns the default for `--y`: the first metric that has an expectation.
pub fn expected_measure(expectations: &[Expectation]) -> Option<String> {
    expectations.iter().find_map(|expectation| match &expectation.claim {
        claim if claim.metric().is_some_and(MetricRef::is_derived) => Some(format!("expect.{}", expectation.name)),
        Claim::Compare(Comparison { subject: Subject::Statistic(..), .. }) if expectation.claim.pools_latencies() => {
            Some("window.latency".to_string())
        }
        Claim::Compare(Comparison { subject: Subject::Statistic(statistic, metric), .. }) => {
            Some(format!("{statistic}({})", metric.name))
        }
        Claim::Compare(Comparison { subject: Subject::EachRun(metric), .. }) => Some(metric.name.to_string()),
        Claim::Compare(Comparison { subject: Subject::Operations(_), .. }) => Some("op.latency".to_string()),
        _ => None,
    })
}
