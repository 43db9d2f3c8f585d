//! Plots operation latencies, pooled over the runs, as a cumulative distribution or by percentile. Every figure of a latency
//! states a large share of unanswered operations.

use super::run_data::{RunData, RunGroup};
use super::{Chart, format_seed_count, is_overloaded, line_name, scale_for};
use quorate_figure::{Axis, Curve, Mark, Plot, Point, Scale, Unit};
use quorate_run::run::Unanswered;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{PooledLatencies, Quantile, Support, error_bar};

/// The maximum number of points in a cumulative distribution. Additional points would not be visible.
const POINTS_MAX: usize = 400;
/// A note names at most this many points or cells with unanswered operations.
const PLACES_LISTED_MAX: usize = 3;
/// The percentiles to draw if there are enough operations, without their decimal point: "995" means 99.5 %.
const PERCENTILES: [&str; 16] =
    ["10", "25", "50", "75", "90", "95", "98", "99", "995", "998", "999", "9995", "9999", "99995", "99999", "999999"];

/// Draws the cumulative distribution function of the latencies.
pub(super) fn draw_distribution(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    let series = series_by_group(groups, Mark::Steps, |pooled| {
        let (steps, count) = (pooled.all().cumulative_counts(), pooled.all().count() as f64);
        let steps_per_point = steps.len().div_ceil(POINTS_MAX).max(1);
        let last = steps.len().saturating_sub(1);
        let first = steps.first().map(|(latency, _)| (*latency, 0));
        let is_drawn = |index: usize| index.is_multiple_of(steps_per_point) || index == last;
        let drawn = steps.into_iter().enumerate().filter(|(index, _)| is_drawn(*index)).map(|(_, step)| step);
        let point = |(latency, cumulative_count)| Point::new(latency, cumulative_count as f64 / count);
        first.into_iter().chain(drawn).map(point).collect()
    });
    let x = Axis::new("latency", Unit::Seconds, scale_for(&series, |point| point.x, 8.0)).with_tight_ends();
    let y = Axis::new("operations answered within this time", Unit::Share, Scale::Linear).including([0.0, 1.0]);
    latency_figure(plan, groups, Plot::new(x, y, series))
}

/// Draws the latency of each percentile, on an axis that magnifies the tail.
pub(super) fn draw_percentiles(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    let series = series_by_group(groups, Mark::Band, |pooled| {
        // Skip percentiles with fewer than two operations above them, which would only repeat the maximum.
        let is_meaningful = |quantile: &Quantile| (1.0 - quantile.to_f64()) * pooled.all().count() as f64 >= 2.0;
        let quantiles = PERCENTILES.into_iter().filter_map(Quantile::of_percent_digits).filter(is_meaningful);
        let point = |quantile: Quantile| {
            let interval = error_bar(pooled.interval(quantile, 0.95), Support::NonNegative);
            Some(Point::new(quantile.to_f64(), pooled.all().quantile(quantile)?).with_interval(interval))
        };
        quantiles.filter_map(point).collect()
    });
    let x = Axis::new("percentile", Unit::Share, Scale::Nines);
    let y = Axis::new("latency", Unit::Seconds, scale_for(&series, |point| point.y, 8.0));
    let mut figure = latency_figure(plan, groups, Plot::new(x, y, series))?;
    if groups.iter().any(|(_, runs)| runs.len() > 1) {
        figure.note += " Bands: 95 % intervals.";
    }
    Ok(figure)
}

fn series_by_group(groups: &[RunGroup], mark: Mark, points: impl Fn(&PooledLatencies<'_>) -> Vec<Point>) -> Vec<Curve> {
    let line = |((name, runs), style): (&RunGroup, usize)| {
        let pooled = PooledLatencies::of(runs.iter().map(|run| &run.latencies));
        let omitted =
            unanswered(runs.iter()).map_or_else(String::new, |omitted| format!(" ({} unanswered)", omitted.percentage()));
        let overloaded_runs = runs.iter().filter(|run| run.is_overloaded).count();
        let overloaded = if is_overloaded(overloaded_runs as u64, runs.len() as u64) { " (overloaded)" } else { "" };
        Curve::new(line_name(name) + overloaded + &omitted, style, mark, points(&pooled))
    };
    groups.iter().zip(0..).map(line).collect()
}

fn unanswered<'r>(runs: impl Iterator<Item = &'r RunData> + Clone) -> Option<Unanswered> {
    let answered: u64 = runs.clone().map(|run| run.latencies.count()).sum();
    Unanswered::from_counts(runs.map(|run| run.unanswered_count).sum(), answered)
}

/// Returns the start of a figure's note: the places at which latencies omit many operations. It is empty if there are none.
pub(super) fn describe_omissions(places: &[String]) -> String {
    if places.is_empty() { String::new() } else { format!("Latency excludes unanswered operations: {}. ", list_places(places)) }
}

pub(super) fn list_places(places: &[String]) -> String {
    let listed = &places[..places.len().min(PLACES_LISTED_MAX)];
    let more = if places.len() > listed.len() { format!("; and {} more", places.len() - listed.len()) } else { String::new() };
    listed.join("; ") + &more
}

/// Wraps the panel in a figure. Fails if no operation was answered.
fn latency_figure(plan: &Plan, groups: &[RunGroup], panel: Plot) -> Result<Chart, String> {
    let operations: u64 = groups.iter().flat_map(|(_, runs)| runs).map(|run| run.latencies.count()).sum();
    if operations == 0 {
        return Err("no operation was answered, so there are no latencies; try --kind convergence".to_string());
    }
    let seeds = format_seed_count(groups.first().map_or(0, |(_, runs)| runs.len()) as u64);
    let mut note = format!("Scenario {}, {seeds}: {} in total.", plan.name, count_with_noun(operations, "operation"));
    if let Some(unanswered) = unanswered(groups.iter().flat_map(|(_, runs)| runs)) {
        note += &format!(" The figure {unanswered}.");
    }
    if let [(_, runs)] = groups
        && is_overloaded(runs.iter().filter(|run| run.is_overloaded).count() as u64, runs.len() as u64)
    {
        note += " The system is overloaded: the backlog grows.";
    }
    Ok(Chart::new("How long clients wait for answers", note, vec![panel]))
}
