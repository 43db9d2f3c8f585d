//! Plots over time how many replicas hold the last update, and how many runs have converged.

use super::run_data::{RunData, RunGroup};
use super::{Chart, band_of_runs, format_seed_count};
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_figure::{Axis, Curve, Lane, Mark, Plot, Point, Scale, Unit};
use quorate_scenario::numbers::format_count;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Quantile, sorted};

const POINTS_MAX: u64 = 200;

/// Draws the fraction of runs that have converged and, if the update took several rounds to spread, the fraction of replicas that
/// hold it.
pub(super) fn draw(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    let all_runs = || groups.iter().flat_map(|(_, runs)| runs);
    if !all_runs().any(|run| run.has_replicated_state && (run.spread.is_some() || run.convergence_time.is_some())) {
        return Err(
            "there is no convergence to plot: the runs have no replicated state or no updates; try --kind latency".to_string()
        );
    }
    let has_spread_curve = all_runs().any(RunData::has_gradual_spread);
    let shows_only_runs = !has_spread_curve && all_runs().any(|run| run.convergence_time > Some(0));
    let last_change = |run: &RunData| (!shows_only_runs).then_some(run.spread.as_ref()?.holders.last()?.0);
    let end = all_runs().flat_map(|run| [last_change(run), run.convergence_time]).flatten().max().unwrap_or(0).max(1);
    // Leave a margin of 5 % after the last change.
    let end = end + end / 20 + 1;
    let has_several_runs = all_runs().count() > groups.len();
    let mut series = Vec::new();
    for ((group_name, runs), style) in groups.iter().zip(0..) {
        // With several groups, there is one line for each, named after the group.
        let mut add_line = |name: &str, style: usize, mark: Mark, points: Vec<Point>| {
            let name = if group_name.is_empty() { name } else { group_name }.to_string();
            series.push(Curve::new(name, style, mark, points));
        };
        if has_spread_curve {
            let band = if has_several_runs { " (median run; band: 90 % of runs)" } else { "" };
            let mark = if has_several_runs { Mark::Band } else { Mark::Line };
            add_line(&format!("replicas that hold the update{band}"), style, mark, spread_points(runs, plan.nodes, end));
        }
        if !has_spread_curve || has_several_runs && groups.len() == 1 {
            add_line("runs that have converged", style + usize::from(has_spread_curve), Mark::Steps, converged_points(runs, end));
        }
    }
    let label = if !has_spread_curve {
        "runs in which all replicas agree"
    } else if series.len() > groups.len() {
        "fraction of replicas or of runs"
    } else {
        "replicas that hold the update"
    };
    let x = Axis::new("time since the last update", Unit::Seconds, Scale::Linear).with_tight_ends().including([0.0]);
    let y = Axis::new(label, Unit::Share, Scale::Linear).including([0.0, 1.0]);
    let title = format!("How an update reaches {} replicas", format_count(plan.nodes.into()));
    let mut note = format!("Scenario {}, {}", plan.name, format_seed_count((all_runs().count() / groups.len()) as u64));
    note += if groups.len() > 1 && has_spread_curve && has_several_runs {
        " each. Lines: median run; bands: 90 % of the runs."
    } else {
        "."
    };
    if has_spread_curve {
        note += " Replicas are counted once a round, and straight lines join the counts.";
    }
    Ok(Chart::new(title, note, vec![Plot { lanes: fault_lanes(groups, end), ..Plot::new(x, y, series) }]))
}

/// Returns the fraction of replicas that hold the update at the ends of rounds. For several runs, returns the median with a band from the 5th
/// to the 95th percentile.
fn spread_points(runs: &[RunData], nodes: u32, end: Nanos) -> Vec<Point> {
    let holder_share =
        |run: &RunData, at: Nanos| run.spread.as_ref().map_or(0.0, |spread| spread.holders_at(at)) / f64::from(nodes);
    let round = runs.iter().filter_map(|run| Some(run.spread.as_ref()?.round)).min().unwrap_or(end);
    let step = round * (end / round).div_ceil(POINTS_MAX).max(1);
    let point = |at: Nanos| {
        let shares = sorted(&runs.iter().map(|run| holder_share(run, at)).collect::<Vec<_>>());
        let interval = (runs.len() > 1).then(|| band_of_runs(&shares));
        Point::new(seconds(at), Quantile::P50.of(&shares)).with_interval(interval)
    };
    (0..=end / step).map(|index| point(index * step)).collect()
}

/// Returns the cumulative fraction of runs that have converged, as a step curve over time.
fn converged_points(runs: &[RunData], end: Nanos) -> Vec<Point> {
    let mut times: Vec<Nanos> = runs.iter().filter_map(|run| run.convergence_time).collect();
    times.sort_unstable();
    let point = |at: Nanos, converged: usize| Point::new(seconds(at), converged as f64 / runs.len() as f64);
    let mut points = vec![point(0, 0)];
    // Downsample if there are many runs.
    let runs_per_point = (times.len() / POINTS_MAX as usize).max(1);
    for (index, time) in times.iter().enumerate() {
        // Among runs that converge at the same time, draw only the last, whose cumulative count includes the others.
        let is_last = times.get(index + 1) != Some(time);
        if is_last && (index % runs_per_point == 0 || index + 1 == times.len() || times.len() as u64 <= POINTS_MAX) {
            points.push(point(*time, index + 1));
        }
    }
    points.push(point(end, times.len()));
    points
}

/// Returns the fault periods relative to the time of the update. The result is empty if the periods differ between runs.
fn fault_lanes(groups: &[RunGroup], end: Nanos) -> Vec<Lane> {
    let mut runs = groups.iter().flat_map(|(_, runs)| runs);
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

#[cfg(test)]
mod tests {
    use crate::figures::run_data::Spread;

    #[test]
    fn the_curve_rises_during_the_round_in_which_replicas_got_the_update() {
        let spread = Spread { updated_at: super::Time::ZERO, round: 100, holders: vec![(0, 1), (100, 5), (400, 9)] };
        assert_eq!([0, 75, 100, 300, 350, 900].map(|at| spread.holders_at(at)), [1.0, 4.0, 5.0, 5.0, 7.0, 9.0]);
    }
}
