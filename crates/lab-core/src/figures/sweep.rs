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

pub use chart::SweepChart;
pub use keys::describe_point;
pub use layout::place_points;
pub use measure::SweepMeasure;
use quorate_scenario::expect::{Claim, Comparison, Expectation, MetricRef, Subject};
use quorate_scenario::statistics::LatencyScope;
pub use source::SweepSource;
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
    /// The figure has a separate panel for each combination of values of these keys. The word `measure` stands for the measures.
    pub panel: Vec<String>,
}

impl SweepFigureOptions {
    const MEASURE: &str = "measure";

    pub fn has_panel_for_each_measure(&self) -> bool {
        self.panel.iter().any(|key| key == Self::MEASURE)
    }

    pub fn panel_keys(&self) -> impl Iterator<Item = &String> {
        self.panel.iter().filter(|key| *key != Self::MEASURE)
    }
}

/// Returns the default for `--y`: the first metric that has an expectation.
pub fn expected_measure(expectations: &[Expectation]) -> Option<String> {
    expectations.iter().find_map(|expectation| match &expectation.claim {
        claim if claim.metric().is_some_and(MetricRef::is_derived) => Some(format!("expect.{}", expectation.name)),
        Claim::Compare(Comparison { subject: Subject::Operations(_, LatencyScope::Window), .. }) => {
            Some("window.latency".to_string())
        }
        Claim::Compare(Comparison { subject: Subject::Statistic(statistic, metric), .. }) => {
            Some(format!("{statistic}({})", metric.name))
        }
        Claim::Compare(Comparison { subject: Subject::EachRun(metric), .. }) => Some(metric.name.to_string()),
        Claim::Compare(Comparison { subject: Subject::Operations(..), .. }) => Some("op.latency".to_string()),
        _ => None,
    })
}
