//! Plots over time how many replicas hold the last update, and how many runs have converged.

use super::group::{captioned_curve, panels};
use super::run_data::{RunData, RunGroup};
use super::{Chart, band_of_runs, format_seed_count};
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_figure::{Axis, Curve, Lane, Mark, Plot, Point, Scale, Unit};
use quorate_scenario::numbers::format_count;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Quantile, sorted};

const POINTS_MAX: usize = 400;

/// Draws the fraction of the replicas that hold the update, and the fraction of runs that have converged.
pub(super) fn draw(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    let all_runs = || groups.iter().flat_map(|group| &group.runs);
    if !all_runs().any(|run| run.has_replicated_state && (run.spread.is_some() || run.convergence_time.is_some())) {
        return Err(
            "there is no convergence to plot: the runs have no replicated state or no updates; try --kind latency".to_string()
        );
    }
    let shows_replicas = all_runs().any(|run| run.spread.is_some());
    let has_several_runs = all_runs().count() > groups.len();
    let has_lines = groups.len() > panels(groups).count();
    let shows_runs = !shows_replicas || has_several_runs && !has_lines;
    let last_change = |run: &RunData| Some(run.spread.as_ref()?.shares.last()?.0);
    let ends = all_runs().flat_map(|run| [last_change(run), run.convergence_time]);
    let end = ends.flatten().max().unwrap_or(0).max(1);
    // Leave a margin of 5 % after the last change.
    let end = end + end / 20 + 1;
    let curves = |(group, style): (&RunGroup, usize)| {
        let curve = |name: &str, style, points| captioned_curve(&group.place.line, name, style, Mark::Steps, points);
        let band = if has_several_runs { " (median run; band: 90 % of runs)" } else { "" };
        let replicas = shows_replicas
            .then(|| curve(&format!("replicas that hold the update{band}"), style, spread_points(&group.runs, end)));
        let runs = shows_runs
            .then(|| curve("runs that have converged", style + usize::from(shows_replicas), converged_points(&group.runs, end)));
        replicas.into_iter().chain(runs).collect::<Vec<Curve>>()
    };
    let label = match (shows_replicas, shows_runs) {
        (false, _) => "runs in which all replicas agree",
        (true, true) => "fraction of replicas or of runs",
        (true, false) => "replicas that hold the update",
    };
    let x = Axis::new("time since the last update", Unit::Seconds, Scale::Linear).with_tight_ends().including([0.0]);
    let y = Axis::new(label, Unit::Share, Scale::Linear).including([0.0, 1.0]);
    let plots = panels(groups).map(|(caption, groups)| {
        let plot = Plot::new(x.clone(), y.clone(), groups.iter().zip(0..).flat_map(curves).collect());
        Plot { lanes: fault_lanes(groups, end), ..plot }.in_panel(caption, 0)
    });
    let is_one_size = all_runs().all(|run| run.node_count == plan.nodes);
    let title =
        format!("How an update reaches {} replicas", if is_one_size { format_count(plan.nodes.into()) } else { "the".into() });
    let mut note = format!("Scenario {}, {}", plan.name, format_seed_count((all_runs().count() / groups.len()) as u64));
    note +=
        if has_lines && shows_replicas && has_several_runs { " each. Lines: median run; bands: 90 % of the runs." } else { "." };
    match all_runs().filter(|run| run.spread.is_none()).count() {
        0 => {}
        _ if !shows_replicas => note += " The runs do not show when each replica got the update.",
        count => note += &format!(" The curve of the replicas omits the runs that show no update's arrivals: {count}."),
    }
    Ok(Chart::new(title, note, plots.collect()))
}

/// Returns the fraction of the live replicas that hold the update, at times at which it changed in some run. For several runs,
/// returns the median with a band from the 5th to the 95th percentile.
fn spread_points(runs: &[RunData], end: Nanos) -> Vec<Point> {
    let spreads = Vec::from_iter(runs.iter().filter_map(|run| run.spread.as_ref()));
    let mut changes = Vec::from_iter(spreads.iter().flat_map(|spread| &spread.shares).map(|(at, _)| *at));
    changes.sort_unstable();
    let Some(&last_change) = changes.last() else { return Vec::new() };
    // Times at evenly spaced ranks are dense wherever the curve is steep.
    let mut times = Vec::from_iter(changes.iter().copied().step_by(changes.len().div_ceil(POINTS_MAX)).chain([last_change, end]));
    times.dedup();
    let point = |at: Nanos| {
        let shares = sorted(&Vec::from_iter(spreads.iter().map(|spread| spread.share_at(at))));
        Point::new(seconds(at), Quantile::P50.of(&shares)).with_interval((runs.len() > 1).then(|| band_of_runs(&shares)))
    };
    times.into_iter().map(point).collect()
}

/// Returns the cumulative fraction of runs that have converged, as a step curve over time.
fn converged_points(runs: &[RunData], end: Nanos) -> Vec<Point> {
    let mut times: Vec<Nanos> = runs.iter().filter_map(|run| run.convergence_time).collect();
    times.sort_unstable();
    let point = |at: Nanos, converged: usize| Point::new(seconds(at), converged as f64 / runs.len() as f64);
    let mut points = vec![point(0, 0)];
    // Downsample if there are many runs.
    let runs_per_point = times.len().div_ceil(POINTS_MAX);
    let mut drawn_count = 0;
    for (index, time) in times.iter().enumerate() {
        // Among runs that converge at the same time, draw only the last, whose cumulative count includes the others.
        let is_last = times.get(index + 1) != Some(time);
        if is_last && (index + 1 - drawn_count >= runs_per_point || index + 1 == times.len()) {
            drawn_count = index + 1;
            points.push(point(*time, drawn_count));
        }
    }
    points.push(point(end, times.len()));
    points
}

/// Returns the fault periods relative to the time of the update. The result is empty if the periods differ between runs.
fn fault_lanes(groups: &[RunGroup], end: Nanos) -> Vec<Lane> {
    let mut runs = groups.iter().flat_map(|group| &group.runs);
    let Some(first) = runs.next() else { return Vec::new() };
    let Some(spread) = &first.spread else { return Vec::new() };
    let updated_at = spread.updated_at;
    if !runs.all(|run| run.faults == first.faults && run.spread.as_ref().is_some_and(|spread| spread.updated_at == updated_at)) {
        return Vec::new();
    }
    let since_update = |at: Time| seconds(at.0.saturating_sub(updated_at.0).min(end));
    let lanes = first.faults.iter().map(|(name, periods)| {
        let visible = periods.iter().filter(|(from, to)| *to >= updated_at && from.0 <= updated_at.0 + end);
        Lane { name: name.to_string(), spans: visible.map(|(from, to)| (since_update(*from), since_update(*to))).collect() }
    });
    lanes.filter(|lane| !lane.spans.is_empty()).collect()
}
