//! Builds the HTML report for a sweep.

use super::{TracedRun, figures_html, reject_run_flags, render_page};
use crate::flags::ReportFlags;
use crate::output::CliError;
use crate::plot::sweep::draw_summaries;
use crate::sweep::read::Results;
use crate::sweep::{merge, replay_command, resume_command, scenario_copy};
use quorate_harness::registry::Registry;
use quorate_lab::figures::{Figure, SweepFigure, SweepFigureOptions, default_measure};
use quorate_lab::report::html::{Source, escape_markup};
use quorate_lab::sweep::{Manifest, metrics_html, verdicts_html};
use std::path::Path;

/// Builds the page of a sweep, with a diagram of the first run that failed.
pub(super) fn sweep_page(registry: &Registry, flags: &ReportFlags, folder: &Path) -> Result<String, CliError> {
    reject_run_flags(flags, "this is the result of a sweep")?;
    let results = Results::open(folder)?;
    let (digest, points) = merge::summarise_points(&results)?;
    let manifest = &results.manifest;
    let plan = scenario_copy::plan(registry, folder, manifest, 0);
    let measure = plan.as_ref().and_then(default_measure);

    let [failed, undecided] =
        [points.iter().map(|point| point.failed).sum::<u64>(), points.iter().map(|point| point.undecided).sum()];
    let verdict = match (failed, undecided) {
        (1.., _) => "failed",
        (0, 1..) => "undecided",
        (0, 0) => "held",
    };
    let last_seed = manifest.first_seed + (manifest.seeds - 1);
    let seeds_text = format!("seeds {} to {last_seed} at each of {} points", manifest.first_seed, manifest.points());
    let undecided_text = if undecided > 0 { format!(", {undecided} are undecided") } else { String::new() };
    let counts = format!("{failed} of {} runs failed{undecided_text}; {seeds_text}", manifest.rows());
    let mut above =
        format!("<section id=\"verdicts\"><p class=\"{verdict}\"><strong>{verdict}</strong>: {}</p>\n", escape_markup(&counts));
    above += &format!("{}</section>\n", verdicts_html(manifest, &points));
    let mut figures = vec![figure(&results, measure.clone())?];
    if failed > 0 {
        figures.push(figure(&results, Some("failed".to_string()))?);
    }
    above += &figures_html(&figures.into_iter().flatten().collect::<Vec<Figure>>());
    let metric_name = measure.as_deref().map(|measure| measure.rsplit('(').next().unwrap_or(measure).trim_end_matches(')'));
    let expanded_metrics: Vec<&str> = metric_name.into_iter().chain(["messages.total"]).collect();
    above += &format!(
        "<div class=\"parts\"><section class=\"wide\"><h2>Metrics at each point</h2>\n{}</section></div>\n",
        metrics_html(manifest, &points, &expanded_metrics)
    );

    let first_failure = points.iter().find_map(|point| Some((point.point, point.first_failed_seed?)));
    let failing_run =
        first_failure.and_then(|(point, seed)| Some((scenario_copy::plan(registry, folder, manifest, point)?, seed)));
    // If the run cannot be repeated, the page omits the diagram but still shows the replay command.
    let traced_run = failing_run.as_ref().and_then(|(plan, seed)| TracedRun::record(plan, *seed).ok());
    let mut commands = vec![("whole sweep".to_string(), resume_command(manifest, folder))];
    commands.extend(first_failure.map(|(point, seed)| ("first failed run".to_string(), replay_command(manifest, point, seed))));
    let source = Source {
        version: crate::version::VERSION_TEXT,
        subject: format!("sweep of scenario {}, {seeds_text}", manifest.scenario),
        digest: digest.to_string(),
        commands,
        facts: vec![("plan", manifest.plan.to_string())],
        text: (
            "The scenario, without the sweep's overrides".to_string(),
            scenario_copy::text(folder, manifest)
                .unwrap_or_else(|| format!("{} has changed since the sweep, or can no longer be read.", manifest.file)),
        ),
    };
    let summary = plan.map_or(String::new(), |plan| plan.summary);
    Ok(render_page(&manifest.scenario, &summary, &above, &source.to_html(), traced_run.as_ref()))
}

/// Draws `measure`, or the default metric, over the grid. Returns `None` if no key varies. If there would be too many lines, pins
/// keys to their first value, starting with the last key.
fn figure(results: &Results, measure: Option<String>) -> Result<Option<Figure>, CliError> {
    let Manifest { axes, columns, .. } = &results.manifest;
    let is_known = |text: &String| text == "failed" || columns.iter().any(|column| text.contains(&column.name));
    let mut options = SweepFigureOptions { y: measure.filter(is_known), ..SweepFigureOptions::default() };
    let varying: Vec<_> = axes.iter().filter(|axis| axis.values.len() > 1).collect();
    if varying.is_empty() {
        return Ok(None);
    }
    for axis in varying.iter().skip(1).rev() {
        if let Ok(figure) = SweepFigure::new(&results.manifest, &options) {
            return draw_summaries(results, &figure).map(Some);
        }
        options.at.push(format!("{}={}", axis.key, axis.values[0]));
    }
    let figure = SweepFigure::new(&results.manifest, &options).map_err(CliError::Input)?;
    draw_summaries(results, &figure).map(Some)
}
