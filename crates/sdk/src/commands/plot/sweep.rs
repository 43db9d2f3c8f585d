//! Draws figures of sweeps. Columns are read in blocks, so memory use does not grow with the number of rows.

use super::{Drawn, NAMED_BOUND, SEEDS_DEFAULT, caveats_of_runs, distributed_metric, reject_flags};
use crate::flags::{PlotFlags, PlotKind};
use crate::loading::Loader;
use crate::running::repetition::warn_unless_repeating;
use crate::sweeps::judge::{self, judge_points};
use crate::sweeps::measures::draw_summaries;
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::{plan_sweep, run_whole, with_source};
use crate::terminal::CliError;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::sweep::distribution::SweepDistribution;
use quorate_lab_core::figures::sweep::source::SweepSource;
use quorate_lab_core::figures::{SweepChart, SweepFigureOptions, expected_measure};
use quorate_lab_core::sweep::RowDigest;
use std::path::Path;

pub(super) fn draw_folder(loader: &Loader, flags: &PlotFlags, folder: &Path) -> Result<Drawn, CliError> {
    reject_flags(flags, "this is the result of a sweep", &["--seeds", "--seed", "--set", "--vary"])?;
    let results = Results::open(loader, folder)?;
    let expectations = judge::expectations(&results, &mut results.reader(Vec::new()), 0)?.unwrap_or_default();
    let source = SweepSource { manifest: &results.manifest, expectations: &expectations, plan_at: &|point| results.plan(point) };
    if flags.kind == Some(PlotKind::Cdf) {
        return draw_distribution(flags, &results, source);
    }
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
    if !matches!(flags.kind, None | Some(PlotKind::Sweep)) {
        let hint = "for other kinds, plot the scenario instead, as in quorate plot FILE --vary KEY=A,B --kind latency";
        return Err(CliError::Input(format!("--kind: the figure of a sweep shows statistics by a varied key; {hint}")));
    }
    let is_known =
        |text: &String| text.starts_with("expect.") || manifest.columns.iter().any(|column| text.contains(&column.name));
    let y = (!measures.is_empty()).then(|| measures.join(",")).or_else(|| source.compared_measures().into_iter().next());
    let y = y.or(expected_measure(expectations).filter(is_known));
    let options = SweepFigureOptions { x: flags.x.clone(), y, by: flags.by.clone(), at: flags.at.clone() };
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

/// Unlike the other figures, a distribution keeps one value of each of its runs in memory.
fn draw_distribution(flags: &PlotFlags, results: &Results, source: SweepSource<'_>) -> Result<Drawn, CliError> {
    reject_flags(flags, "the figure shows a distribution", &["--x", "--by", "--fit", NAMED_BOUND])?;
    let figure = SweepDistribution::new(source, distributed_metric(flags)?, &flags.at).map_err(CliError::Input)?;
    let (mut reader, mut groups, mut notes) = (results.reader(figure.measure.source_columns()), Vec::new(), Vec::new());
    for &point in &figure.points {
        let (rows, mut values) = (results.manifest.rows_of(point), Vec::new());
        reader.seek(rows.start);
        while let Some(block) = reader.next(rows.end)? {
            notes.extend(reader.notes(&block)?);
            values.extend(figure.measure.evaluate(point, block).values.into_iter().flatten());
        }
        groups.push(values);
    }
    let [mut chart, mut data] = figure.draw(groups).map_err(CliError::Input)?;
    let caveats = caveats_of_runs(notes.iter(), distributed_metric(flags)?);
    chart.add_caveats(caveats.clone());
    data.add_caveats(caveats);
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
