//! Draws figures that have a line for each point of a grid, or for one scenario. They show what happens within the runs, or their
//! distribution.

use super::distribution::{self, PlannedDistribution};
use super::run_groups::{Origin, RunGroups};
use super::{Drawn, JoinedRuns, NAMED_BOUND, no_figure, reject_flags};
use crate::flags::{PlotFlags, PlotKind};
use crate::loading::{Loader, RunResult, ScenarioInput};
use crate::sweeps::all_set_args;
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::terminal::{CliError, PathText};
use quorate_lab_core::figures::{FigureKind, MetricsFigure, Place, RunData, draw, place_points};
use quorate_lab_core::sweep::{Axis, settings};
use quorate_playground::pictures::default_chart;
use quorate_scenario::plan::Plan;
use std::path::Path;

/// What a figure of runs shows.
enum Content {
    Distribution,
    Metrics,
    /// `None` for the default.
    Other(Option<FigureKind>),
}

/// Rejects the flags that the figure does not use.
fn choose_content(flags: &PlotFlags, plan: &Plan) -> Result<Content, CliError> {
    let content = match flags.kind() {
        None if plan.settings.monitoring.is_none() => Content::Other(None),
        None | Some(PlotKind::Metrics) => Content::Metrics,
        Some(PlotKind::Cdf | PlotKind::Latency | PlotKind::Percentiles) => Content::Distribution,
        Some(PlotKind::Convergence) => Content::Other(Some(FigureKind::Convergence)),
        Some(PlotKind::Availability) => Content::Other(Some(FigureKind::Availability)),
        Some(PlotKind::Sweep) => return Err(CliError::Input("--kind sweep: no key is varied; add --vary KEY=A,B,C".to_string())),
        Some(PlotKind::Claims | PlotKind::Costs) => {
            return Err(CliError::Input("--kind: only tables have claims and costs; see quorate list tables".to_string()));
        }
    };
    if matches!(content, Content::Other(_)) && flags.options().has_panel_for_each_measure() {
        return Err(no_figure(flags, "this kind of figure has one measure; give --panel a varied key"));
    }
    Ok(content)
}

/// The points of the grid that the figure shows. Rejects the flags of figures by a key.
pub(super) fn choose_points(flags: &PlotFlags, axes: &[Axis], unvaried: &str) -> Result<Vec<(u64, Place)>, CliError> {
    let reason = match flags.kind() {
        Some(PlotKind::Metrics) => "the figure shows metrics over time",
        Some(PlotKind::Cdf | PlotKind::Latency | PlotKind::Percentiles) => "the figure shows a distribution",
        Some(PlotKind::Convergence | PlotKind::Availability) => {
            reject_flags(flags, "this kind of figure has its own measure", &["--y"])?;
            "the figure shows a course over time"
        }
        _ => {
            reject_flags(flags, unvaried, &["--x", "--y"])?;
            unvaried
        }
    };
    reject_flags(flags, reason, &["--x", "--fit", NAMED_BOUND])?;
    reject_flags(flags, unvaried, if axes.is_empty() { &["--by", "--at"] } else { &[] })?;
    place_points(axes, &flags.options()).map_err(CliError::Input)
}

/// Fails if the measures of the figure do not suit the plans.
pub(super) fn check_measures(flags: &PlotFlags, mut plans: Vec<Plan>) -> Result<(), CliError> {
    match choose_content(flags, &plans[0])? {
        Content::Distribution => PlannedDistribution::new(flags, &mut plans).map(drop),
        Content::Metrics => plan_metrics(flags, &mut plans, &flags.y).map(drop),
        Content::Other(_) => Ok(()),
    }
}

/// Runs a scenario for each value of the varied keys, and draws the runs.
pub(super) fn draw_scenario(
    loader: &Loader,
    flags: &PlotFlags,
    request: &SweepRequest,
    axes: &[Axis],
) -> Result<Drawn, CliError> {
    let (path, mut groups) = (&request.file, RunGroups::default());
    for (point, place) in choose_points(flags, axes, "no key is varied (--vary KEY=A,B,C)")? {
        let varied = settings(axes, point).into_iter().map(|(key, value)| format!("{key}={value}"));
        let sets = Vec::from_iter(request.set.iter().cloned().chain(varied));
        let plan = ScenarioInput::new(loader, path, &sets).with_texts(&request.texts).load()?;
        let first_seed = flags.seed.unwrap_or(plan.seed);
        let run_error = Box::new(move |seed, failure: &_| ScenarioInput::new(loader, path, &sets).run_error(seed, failure));
        groups.add(plan, Origin { place, first_seed, seeds: flags.seeds.map(u64::from), run_error });
    }
    draw_groups(flags, &mut groups, true)
}

/// Repeats the runs of a result, and draws them if they have the stored digest.
pub(super) fn draw_result(loader: &Loader, flags: &PlotFlags, path: &Path) -> Result<Drawn, CliError> {
    let reason = "this is a stored result";
    reject_flags(flags, reason, &["--seeds", "--seed", "--set", "--vary"])?;
    choose_points(flags, &[], reason)?;
    let result = RunResult::read(loader, path)?;
    let (mut groups, run_error) = (RunGroups::default(), Box::new(|seed, failure: &_| result.run_error(seed, failure)));
    groups.add(
        result.plan.clone(),
        Origin { place: Place::default(), first_seed: result.first_seed, seeds: result.seeds, run_error },
    );
    let drawn = draw_groups(flags, &mut groups, result.seeds.is_some())?;
    result.check_digest(drawn.digest)?;
    Ok(drawn)
}

/// Repeats the runs at some points of a sweep, and draws them if they have the stored digests.
pub(super) fn draw_points(
    flags: &PlotFlags,
    results: &Results,
    places: Vec<(u64, Place)>,
    joined: Option<&JoinedRuns>,
) -> Result<Drawn, CliError> {
    let (manifest, mut groups) = (&results.manifest, RunGroups::default());
    let seeds = flags.seeds.map_or(manifest.seeds, u64::from);
    if seeds > manifest.seeds {
        return Err(no_figure(flags, &format!("--seeds {seeds}: the sweep has only {}", manifest.seeds)));
    }
    let points = Vec::from_iter(places.iter().map(|(point, _)| *point));
    for (point, place) in places {
        let (file, sets) = (Path::new(&manifest.file), all_set_args(manifest, point));
        let run_error =
            Box::new(move |seed, failure: &_| ScenarioInput::new(&results.loader, file, &sets).run_error(seed, failure));
        groups.known_readings.push(joined.and_then(|joined| joined.take(point, manifest.first_seed, seeds)));
        groups.add(results.load_plan(point)?, Origin { place, first_seed: manifest.first_seed, seeds: Some(seeds), run_error });
    }
    let drawn = draw_groups(flags, &mut groups, true)?;
    let mut reader = results.reader(Vec::new());
    for (point, repeated) in points.into_iter().zip(&groups.digests) {
        let first_row = manifest.rows_of(point).start;
        reader.seek(first_row);
        while let Some(block) = reader.next(first_row + seeds)? {
            if !repeated[(block.first - first_row) as usize..].starts_with(&block.digests) {
                let folder = results.path().to_text();
                let advice = format!("quorate verify {folder} tells why");
                return Err(no_figure(
                    flags,
                    &format!("this figure repeats the runs, but they differ from the stored ones; {advice}"),
                ));
            }
        }
    }
    Ok(drawn)
}

/// Runs the groups, and draws the kind of figure that `--kind` selects, or else the default for these runs.
fn draw_groups(flags: &PlotFlags, groups: &mut RunGroups<'_>, can_add_seeds: bool) -> Result<Drawn, CliError> {
    let kind = match choose_content(flags, &groups.plans[0])? {
        Content::Distribution => return distribution::draw_runs(flags, groups, can_add_seeds),
        Content::Metrics => return draw_metrics(flags, groups, &flags.y),
        Content::Other(kind) => kind,
    };
    let runs = groups.collect(flags.threads, |_, report| RunData::of(report))?;
    let chart = match kind {
        Some(kind) => draw(kind, &groups.plans[0], &runs).map_err(|reason| no_figure(flags, &reason))?,
        None => match default_chart(&groups.plans[0], &runs) {
            Ok(chart) => chart,
            // Runs without operations or updates, such as elections, still have messages to show.
            Err(_) => return draw_metrics(flags, groups, &["rate(messages.total)".to_string()]),
        },
    };
    Ok(groups.finish(chart, &[], Vec::new()))
}

/// Returns a figure for each plan.
fn plan_metrics(flags: &PlotFlags, plans: &mut [Plan], chosen: &[String]) -> Result<Vec<MetricsFigure>, CliError> {
    let figures = plans.iter_mut().map(|plan| MetricsFigure::new(plan, chosen));
    let figures = figures.collect::<Result<Vec<_>, _>>().map_err(|reason| CliError::Input(format!("--y: {reason}")))?;
    if !figures.iter().all(|figure| figure.has_same_panels(&figures[0])) {
        return Err(no_figure(flags, "--vary changes the metrics or the alerts; choose common ones with --y"));
    }
    Ok(figures)
}

fn draw_metrics(flags: &PlotFlags, groups: &mut RunGroups<'_>, chosen: &[String]) -> Result<Drawn, CliError> {
    let figures = plan_metrics(flags, &mut groups.plans, chosen)?;
    let runs = groups.collect(flags.threads, |index, report| figures[index].measure(report))?;
    Ok(groups.finish(figures[0].draw(&runs).map_err(|reason| no_figure(flags, &reason))?, &[], Vec::new()))
}
