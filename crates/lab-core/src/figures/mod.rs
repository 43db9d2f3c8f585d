//! Turns the results of runs, sweeps and tables into figures: series of points with axes. `quorate-figure` draws them.
//!
//! The default layout follows these rules:
//!
//! - One run with up to 12 operations gets a timeline, and one with fewer than 300 the latency of each. With more, it gets
//!   availability over time, or the distribution of latencies if nothing went wrong. Runs without operations or updates get
//!   messages over time.
//! - Overloaded points extend an axis at most to twice the largest other value, or to ten times that value if it is logarithmic.
//! - Times under load get a logarithmic axis if the points that are not overloaded differ more than twelvefold.
//! - Values of a key that would crowd together are spaced evenly, and the note says so.
//! - Panels that together would be higher than 9 inches stand side by side, across both columns. The rows of a long table
//!   continue in the second column and move closer together. If that is not enough, its panels share their labels and shrink, to
//!   no less than 55 %.

mod appearance;
mod availability;
mod claims;
mod comparison;
mod convergence;
mod cost;
pub mod distribution;
mod group;
mod inevitability;
mod labels;
mod operations;
mod over_time;
pub mod run_data;
mod scaling_law;
pub mod sweep;

pub use appearance::{Appearance, AxisAppearance, AxisRange, BoundRequest};
pub use claims::claims_figure;
pub use comparison::comparison_figure;
pub use cost::costs_figure;
pub use group::{Group, Place};
pub use over_time::{MetricsFigure, MetricsRun};
pub use quorate_figure::{Caption, Chart, Width, dark_page_css};
pub use run_data::{FigureKind, RunData, RunGroup, default_kind, draw};
pub use sweep::{
    SweepChart, SweepFigureOptions, SweepMeasure, SweepSource, SweepTable, describe_point, expected_measure, place_points,
};

use quorate_engine::Time;
use quorate_engine::outcome::Digest;
use quorate_figure::{Curve, Lane, Mark, NEUTRAL, Point, Scale};
use quorate_run::value::Overloaded;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::statistics::Quantile;

/// The metric that is 1 in a run whose backlog grows.
const OVERLOADED_METRIC: &str = Overloaded::METRIC;
/// The number of dash patterns, which tell measures apart.
const MEASURES_MAX: usize = 5;
/// A note names at most this many points or cells.
const PLACES_LISTED_MAX: usize = 3;

/// Creates an empty series whose only purpose is to explain a mark in the legend.
fn legend_entry(name: &str, mark: Mark) -> Curve {
    Curve::new(name.to_string(), NEUTRAL, mark, Vec::new())
}

/// Chooses a logarithmic scale if all values are positive and the largest exceeds `log_ratio_min` times the smallest.
fn scale_for(series: &[Curve], value: fn(&Point) -> f64, log_ratio_min: f64) -> Scale {
    let values = || series.iter().flat_map(|series| &series.points).map(value);
    let (smallest, largest) = (values().fold(f64::INFINITY, f64::min), values().fold(0.0, f64::max));
    if smallest > 0.0 && largest > log_ratio_min * smallest { Scale::Log } else { Scale::Linear }
}

fn is_overloaded(overloaded_runs: u64, runs: u64) -> bool {
    Overloaded::from_mean(overloaded_runs as f64 / runs as f64, runs).is_some_and(Overloaded::is_typical)
}

/// Combines the digests of several runs, in their order, like the digest that `quorate run --seeds` prints.
pub fn combined_digest(digests: &[Digest]) -> Digest {
    quorate_run::run::combined_digest(digests.iter().copied())
}

/// Returns the 5th and 95th percentiles of the sorted values, which enclose 90 % of the runs.
fn band_of_runs(sorted: &[f64]) -> (f64, f64) {
    let quantile = |digits: &str| Quantile::of_percent_digits(digits).map_or(0.0, |quantile| quantile.of(sorted));
    (quantile("05"), quantile("95"))
}

fn check_measure_count(count: usize) -> Result<(), String> {
    if count > MEASURES_MAX {
        return Err(format!("--y: the figure would have {count} measures, but the limit is {MEASURES_MAX}"));
    }
    Ok(())
}

/// Returns the start of a figure's note: the places at which latencies omit many operations. It is empty if there are none.
fn describe_omissions(places: &[String]) -> String {
    if places.is_empty() { String::new() } else { format!("Latency excludes unanswered operations: {}. ", list_places(places)) }
}

fn list_places(places: &[String]) -> String {
    let listed = &places[..places.len().min(PLACES_LISTED_MAX)];
    let more = if places.len() > listed.len() { format!("; and {} more", places.len() - listed.len()) } else { String::new() };
    listed.join("; ") + &more
}

fn format_seed_count(count: u64) -> String {
    count_with_noun(count, "seed")
}

fn fault_lane((name, periods): &(&str, Vec<(Time, Time)>)) -> Lane {
    Lane { name: name.to_string(), spans: periods.iter().map(|(from, until)| (from.seconds(), until.seconds())).collect() }
}
