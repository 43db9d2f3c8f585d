//! Draws figures of sweeps. Columns are read in blocks, so memory use does not grow with the number of rows.

use super::{Drawn, JoinedRuns, SEEDS_DEFAULT, check_kind, distribution, is_by_key, reject_flags, runs};
use crate::flags::PlotFlags;
use crate::loading::Loader;
use crate::running::repetition::warn_unless_repeating;
use crate::sweeps::judge::{self, judge_points};
use crate::sweeps::measures::draw_summaries;
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::{plan_sweep, run_whole, with_source};
use crate::terminal::CliError;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::sweep::source::SweepSource;
use quorate_lab_core::figures::{SweepChart, SweepFigureOptions, expected_measure};
use quorate_lab_core::sweep::{Axis, RowDigest};
use std::path::Path;

const UNVARIED: &str = "this sweep varies no key for a horizontal axis";

/// The measures that the rows of a sweep must have for a figure. Other figures repeat the runs if they need more.
pub(crate) fn stored_measures(flags: &PlotFlags, axes: &[Axis]) -> Vec<String> {
    if is_by_key(flags, axes) { [&flags.y[..], flags.x.as_slice()].concat() } else { Vec::new() }
}

/// Fails if a figure does not suit a sweep that has yet to run. `columns` are those of its scenario.
pub(crate) fn check_figure(flags: &PlotFlags, columns: &[String], source: SweepSource<'_>) -> Result<(), CliError> {
    check_kind(flags)?;
    if is_by_key(flags, &source.manifest.axes) {
        return plan_figure(flags, if flags.y.is_empty() { columns } else { &flags.y }, source).map(drop);
    }
    let places = runs::choose_points(flags, &source.manifest.axes, UNVARIED)?;
    runs::check_measures(flags, places.into_iter().filter_map(|(point, _)| (source.plan_at)(point)).collect())
}

pub(super) fn draw_folder(
    loader: &Loader,
    flags: &PlotFlags,
    folder: &Path,
    joined: Option<&JoinedRuns>,
) -> Result<Drawn, CliError> {
    reject_flags(flags, "this is the result of a sweep", &["--seed", "--set", "--vary"])?;
    let results = Results::open(loader, folder)?;
    let expectations = judge::expectations(&results, &mut results.reader(Vec::new()), 0)?.unwrap_or_default();
    let source = SweepSource { manifest: &results.manifest, expectations: &expectations, plan_at: &|point| results.plan(point) };
    if !is_by_key(flags, &results.manifest.axes) {
        let places = runs::choose_points(flags, &results.manifest.axes, UNVARIED)?;
        let chart = match distribution::stored_variables(flags, source) {
            Some(variables) => distribution::draw_rows(flags, &results, variables, places)?,
            None => runs::draw_points(flags, &results, places, joined)?.chart,
        };
        return Ok(Drawn { chart, data: None, digest: digest_of_rows(flags, &results)? });
    }
    reject_flags(flags, "this is the result of a sweep", &["--seeds"])?;
    let measures = if flags.y.is_empty() { results.written_columns() } else { flags.y.clone() };
    draw_results(flags, &results, &plan_figure(flags, &measures, source)?)
}

/// Runs a scenario over a grid and draws the result.
pub(super) fn draw_scenario(loader: &Loader, flags: &PlotFlags, request: SweepRequest) -> Result<Drawn, CliError> {
    // An experiment in a file has the same seeds in its figure as in its table.
    let is_written = request.design.has_open_axis() || !request.design.vary.is_empty();
    let seeds = flags.seeds.map(u64::from).or((!is_written).then_some(SEEDS_DEFAULT));
    let request = SweepRequest { seed: flags.seed, seeds, ..request };
    let sweep = plan_sweep(loader, &request, &[&request.columns[..], flags.x.as_slice()].concat())?;
    // Validate the figure's flags before running anything.
    let figure = with_source(&sweep, |source| plan_figure(flags, &request.columns, source))?;
    warn_unless_repeating(sweep.plans());
    draw_results(flags, &run_whole(loader, &request, sweep.into(), flags.threads)?, &figure)
}

/// Decides what to draw from the flags, and rejects flags that do not fit the sweep. The expectations determine the default.
fn plan_figure(flags: &PlotFlags, measures: &[String], source: SweepSource<'_>) -> Result<SweepChart, CliError> {
    let SweepSource { manifest, expectations, .. } = source;
    let is_known =
        |text: &String| text.starts_with("expect.") || manifest.columns.iter().any(|column| text.contains(&column.name));
    let y = (!measures.is_empty()).then(|| measures.join(",")).or_else(|| source.compared_measures().into_iter().next());
    let y = y.or(expected_measure(expectations).filter(is_known));
    let options = SweepFigureOptions { y, ..flags.options() };
    let figure = SweepChart::new(source, &options).map_err(CliError::Input)?;
    let figure = if flags.fit { figure.with_fitted_laws(source).map_err(CliError::Input)? } else { figure };
    figure.prepare_for(&flags.appearance.appearance(), expectations).map_err(CliError::Input)
}

fn draw_results(flags: &PlotFlags, results: &Results, figure: &SweepChart) -> Result<Drawn, CliError> {
    let mut verdicts = judge_points(results, figure.points())?;
    judge::add_probes(results, &figure.probes, &mut verdicts)?;
    let [chart, data] = draw_summaries(results, figure, &verdicts)?;
    Ok(Drawn { chart, data: Some(data), digest: digest_of_rows(flags, results)? })
}

/// Computes the digest over all rows and columns, as `quorate merge` prints it, if the figure shows it.
fn digest_of_rows(flags: &PlotFlags, results: &Results) -> Result<Digest, CliError> {
    if !flags.digest {
        return Ok(Digest(0));
    }
    let manifest = &results.manifest;
    let mut reader = results.reader((0..manifest.columns.len()).collect());
    let mut digest = RowDigest::EMPTY;
    while let Some(block) = reader.next(manifest.rows())? {
        digest.add(manifest, &block);
    }
    Ok(digest.finish(manifest))
}
