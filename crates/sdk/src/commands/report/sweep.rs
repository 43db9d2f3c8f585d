//! Builds the HTML report for a sweep.

use crate::loading::ScenarioInput;
use crate::running::page::{TracedRun, figures_html, render_page};
use crate::running::viewer::why_command;
use crate::sweeps::measures::{draw_summaries, tabulate};
use crate::sweeps::read::Results;
use crate::sweeps::{all_set_args, judge, merge, resume_command, varied_set_args};
use crate::terminal::{CliError, Status};
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_lab_core::figures::sweep::source::SweepSource;
use quorate_lab_core::figures::{Chart, SweepChart, SweepFigureOptions, expected_measure};
use quorate_lab_core::sweep::print::metrics_html;
use quorate_lab_core::sweep::{
    Manifest, PointSummary, PointVerdict, count_verdicts, missing_evidence_note, point_verdicts_html, rows_agree, verdicts_html,
};
use quorate_run::report::html::{Source, escape_markup};
use quorate_scenario::expect::VerdictStatus;
use std::path::Path;

/// Builds the page of a sweep, with a diagram of the first run that failed.
/// The page's command stores the runs in `folder`.
pub(super) fn sweep_page(results: Results, folder: &Path) -> Result<(String, Status), CliError> {
    let merge::Merged { results, digest, points, verdicts, comparisons, .. } = merge::summarise_points(results)?;
    let Results { manifest, loader, .. } = &results;
    let (plan, columns) = (results.plan(0), results.chosen_columns());
    let expectations = judge::expectations(&results, &mut results.reader(Vec::new()), 0)?.unwrap_or_default();
    let measure =
        expected_measure(&expectations).filter(|text| manifest.columns.iter().any(|column| text.contains(&column.name)));

    let last_seed = manifest.first_seed + (manifest.seeds - 1);
    let seeds_text = format!("seeds {} to {last_seed} at each of {} points", manifest.first_seed, manifest.points());
    let mut above = verdicts_section(manifest, &points, &verdicts, &seeds_text);
    let table = Some(tabulate(&results, &columns, &verdicts)?.grid());
    let comparisons = (!comparisons.is_empty()).then(|| ComparisonVerdict::tabulate(&comparisons));
    for (title, grid) in [("Measures", table), ("Comparisons", comparisons)] {
        above.extend(grid.map(|grid| {
            format!("<div class=\"parts\"><section class=\"wide\"><h2>{title}</h2>\n{}</section></div>\n", grid.to_html())
        }));
    }
    let source = SweepSource { manifest, expectations: &expectations, plan_at: &|point| results.plan(point) };
    let listed = columns.iter().flat_map(|list| source.items(list));
    let chosen = if columns.is_empty() { source.compared_measures() } else { listed.map(String::from).collect() };
    let mut measures = if chosen.is_empty() { vec![measure.clone()] } else { chosen.into_iter().map(Some).collect() };
    // Also draw the first bound that did not hold everywhere, and how often single runs failed.
    let findings = verdicts.iter().flat_map(|point| &point.findings);
    let mut missed =
        findings.filter(|finding| finding.verdict.standing != VerdictStatus::Held && finding.verdict.value.is_some());
    measures.extend(missed.next().map(|finding| Some(format!("expect.{}", finding.expectation.name))));
    if rows_agree(&points, &verdicts) && points.iter().any(|point| point.failed > 0) {
        measures.push(Some("failed".to_string()));
    }
    let mut figures = Vec::new();
    for measure in measures {
        let figure = figure(&results, measure, source, &verdicts)?;
        figures.extend(figure.filter(|figure| !figures.contains(figure)));
    }
    above += &figures_html(&figures);
    let metric_name = measure.as_deref().map(|measure| measure.rsplit('(').next().unwrap_or(measure).trim_end_matches(')'));
    let expanded_metrics: Vec<&str> = metric_name.into_iter().chain(["cost.messages", "propagation.p50"]).collect();
    above += &format!(
        "<div class=\"parts\"><section class=\"wide\"><h2>Metrics at each point</h2>\n{}</section></div>\n",
        metrics_html(manifest, &points, &verdicts, &expanded_metrics)
    );

    let first_failure = merge::first_failure(&results, &points, &verdicts);
    let failing_run =
        first_failure.as_ref().and_then(|failure| Some((failure.point, results.plan(failure.point)?, failure.seed?)));
    // If the run cannot be repeated, the page omits the diagram but still shows the replay command.
    let traced_run = failing_run.as_ref().and_then(|(point, plan, seed)| {
        let sets = all_set_args(manifest, *point);
        let why = why_command(ScenarioInput::new(loader, Path::new(&manifest.file), &sets), *seed);
        Some(TracedRun::record(plan, *seed, why).ok()?.at_point(&varied_set_args(manifest, *point)))
    });
    let mut commands = vec![("whole sweep".to_string(), resume_command(loader, manifest, folder))];
    commands.extend(first_failure.map(|failure| ("first failed run".to_string(), failure.command)));
    let source = Source {
        version: crate::built_in::version::version_text(),
        subject: format!("sweep of scenario {}, {seeds_text}", manifest.scenario),
        digest: digest.to_string(),
        commands,
        facts: vec![("plan", manifest.plan.to_string())],
        text: (
            "The scenario, without the sweep's overrides".to_string(),
            results
                .scenario_text()
                .unwrap_or_else(|| format!("{} has changed since the sweep, or can no longer be read.", manifest.file)),
        ),
    };
    let summary = plan.map_or(String::new(), |plan| plan.summary);
    let status = verdicts.iter().map(|point| point.verdict).max().map_or(Status::Undecided, Status::from);
    Ok((render_page(&manifest.scenario, &summary, &above, &source.to_html(), traced_run.as_ref()), status))
}

/// Renders the overall verdict and those of the points.
fn verdicts_section(manifest: &Manifest, points: &[PointSummary], verdicts: &[PointVerdict], seeds_text: &str) -> String {
    let total = |count: fn(&PointSummary) -> u64| points.iter().map(count).sum::<u64>();
    let (failed, undecided) = (total(|point| point.failed), total(|point| point.undecided));
    let verdict_of_runs = match (failed, undecided) {
        (1.., _) => VerdictStatus::Failed,
        _ => VerdictStatus::Undecided,
    };
    let verdict = verdicts.iter().map(|point| point.verdict).max().unwrap_or(verdict_of_runs).name();
    let (mut counts, mut details) = (Vec::new(), String::new());
    details.extend(missing_evidence_note(verdicts).map(|note| format!("<p>{}</p>\n", escape_markup(note))));
    if !verdicts.is_empty() {
        counts.push(format!("points: {}", count_verdicts(verdicts)));
        details += &point_verdicts_html(manifest, verdicts);
    }
    if rows_agree(points, verdicts) {
        let undecided_text = if undecided > 0 { format!(", {undecided} are undecided") } else { String::new() };
        counts.insert(0, format!("{failed} of {} runs failed{undecided_text}", manifest.rows()));
        details += &verdicts_html(manifest, points);
    }
    let counts = escape_markup(&format!("{}; {seeds_text}", counts.join("; ")));
    format!("<section id=\"verdicts\"><p class=\"{verdict}\"><strong>{verdict}</strong>: {counts}</p>\n{details}</section>\n")
}

/// Draws `measure`, or the default metric, over the grid. Returns `None` if no key varies. If there would be too many lines, pins
/// keys to their first value, starting with the last key.
fn figure(
    results: &Results,
    measure: Option<String>,
    source: SweepSource<'_>,
    verdicts: &[PointVerdict],
) -> Result<Option<Chart>, CliError> {
    let mut options = SweepFigureOptions { y: measure, ..SweepFigureOptions::default() };
    for axis in results.manifest.axes.iter().filter(|axis| axis.values.len() > 1).rev() {
        if let Ok(figure) = SweepChart::new(source, &options) {
            let mut drawn: Vec<PointVerdict> =
                figure.points().iter().filter_map(|point| verdicts.get(*point as usize)).cloned().collect();
            judge::add_probes(results, &figure.probes, &mut drawn)?;
            return draw_summaries(results, &figure, &drawn).map(|[chart, _]| Some(chart));
        }
        options.at.push(format!("{}={}", axis.key, axis.values[0]));
    }
    Ok(None)
}
