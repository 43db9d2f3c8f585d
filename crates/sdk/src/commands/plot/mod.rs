//! `quorate plot`: reads a result, a sweep, a scenario or a table, runs it if necessary, and writes a figure.
//! [`quorate_lab_core::figures`] draws it.

mod distribution;
mod joined;
mod run_groups;
mod runs;
mod sweep;
mod table;

use crate::files::{check_extension, write_file};
use crate::flags::{PlotFlags, PlotKind, PlotWidth};
use crate::loading::Loader;
use crate::loading::subject::{self, Subject};
use crate::sweeps::request::SweepRequest;
use crate::terminal::{CliError, PathText, Status, print};
pub(super) use joined::JoinedRuns;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::{Chart, Width};
use quorate_lab_core::sweep::Axis;
use quorate_run::value::{Caveats, Concern};
use quorate_scenario::expect::mentions_duration;
use std::io::IsTerminal;
pub(super) use sweep::{check_figure, stored_measures};

/// Only the figure of a sweep can draw the bound of an expectation.
const NAMED_BOUND: &str = "--bound with a name instead of a value";

/// Default number of seeds for each point of a sweep, and for each curve of a distribution.
const SEEDS_DEFAULT: u64 = 100;

/// A figure and its data.
pub(crate) struct Figure {
    pub(crate) svg: String,
    pub(crate) csv: String,
}

struct Drawn {
    chart: Chart,
    /// The source of the CSV, which lacks the values that only a mark or a label makes true.
    data: Option<Chart>,
    digest: Digest,
}

/// Draws a figure of the scenario, result, sweep or table that the argument names. Writes it as SVG and, if requested, as CSV.
pub(crate) fn write_figure(loader: &Loader, flags: &PlotFlags) -> Result<Status, CliError> {
    check_output(flags)?;
    let Figure { svg, csv } = draw_figure(loader, flags, None)?;
    if let Some(data) = &flags.data {
        write_file(data, &csv)?;
    }
    match &flags.out {
        Some(out) => write_file(out, &svg)?,
        None => print(&svg)?,
    }
    Ok(Status::Held)
}

/// Draws the figure that the flags describe, and writes no file. `joined` has what the runs of a sweep have read for it.
pub(crate) fn draw_figure(loader: &Loader, flags: &PlotFlags, joined: Option<&JoinedRuns>) -> Result<Figure, CliError> {
    check_kind(flags)?;
    let Drawn { mut chart, data, digest } = match Subject::find(&flags.input)? {
        Subject::Result(report) => runs::draw_result(loader, flags, &report)?,
        Subject::Table(path) => table::draw_table(loader, flags, &path)?,
        Subject::Scenario(path) => {
            let request = SweepRequest::read(&path, &flags.set, &flags.vary, &flags.y)?;
            match request.axes()? {
                axes if is_by_key(flags, &axes) => sweep::draw_scenario(loader, flags, request)?,
                axes => runs::draw_scenario(loader, flags, &request, &axes)?,
            }
        }
        Subject::Sweep(folder) => sweep::draw_folder(loader, flags, &folder, joined)?,
    };
    chart.note.extend((!flags.at.is_empty()).then(|| format!(" Only {}.", flags.at.join(", "))));
    // The no-break space keeps the digest on the line of its name.
    chart.corner_text =
        flags.digest.then(|| format!("quorate {}, digest\u{a0}{digest}", crate::built_in::version::short_commit()));
    chart.width = match flags.width {
        Some(PlotWidth::Single) => Width::Single,
        Some(PlotWidth::Double) => Width::Double,
        None => chart.natural_width(),
    };
    let appearance = flags.appearance.appearance();
    let mut data = data.unwrap_or_else(|| chart.clone());
    [&mut chart, &mut data].into_iter().try_for_each(|chart| appearance.add_bounds(chart)).map_err(CliError::Input)?;
    // The data keeps its own names and units, whatever the labels say.
    let csv = data.to_csv();
    appearance.restyle(&mut chart).map_err(CliError::Input)?;
    Ok(Figure { svg: chart.to_svg(), csv })
}

/// Whether the figure shows measures as functions of a varied key. Otherwise, it has a line for each point.
fn is_by_key(flags: &PlotFlags, axes: &[Axis]) -> bool {
    let has_only_panels = axes.iter().all(|axis| flags.panel.contains(&axis.key)) && flags.x.is_none() && flags.y.is_empty();
    !axes.is_empty() && flags.kind().map_or(!has_only_panels, |kind| kind == PlotKind::Sweep)
}

fn check_kind(flags: &PlotFlags) -> Result<(), CliError> {
    match flags.kind() {
        Some(PlotKind::Cdf | PlotKind::Latency | PlotKind::Percentiles) => Ok(()),
        _ => reject_flags(flags, "only --kind cdf, latency and percentiles show a distribution", &["--over"]),
    }
}

fn no_figure(flags: &PlotFlags, reason: &str) -> CliError {
    CliError::Input(format!("{}: {reason}", flags.input.to_text()))
}

/// Rejects unusable output destinations before anything runs.
fn check_output(flags: &PlotFlags) -> Result<(), CliError> {
    flags.out.iter().try_for_each(|out| check_extension("-o", out))?;
    if flags.out.is_none() && std::io::stdout().is_terminal() {
        return Err(CliError::Input("a terminal cannot show the figure; write it to a file, such as -o figure.svg".to_string()));
    }
    Ok(())
}

/// Fails if any flag in `rejected` was given. `reason` explains why those flags do not apply.
fn reject_flags(flags: &PlotFlags, reason: &str, rejected: &[&str]) -> Result<(), CliError> {
    let mut given = vec![
        ("--seeds", flags.seeds.is_some()),
        ("--seed", flags.seed.is_some()),
        ("--set", !flags.set.is_empty()),
        ("--vary", !flags.vary.is_empty()),
        ("--x", flags.x.is_some()),
        ("--y", !flags.y.is_empty()),
        ("--by", !flags.by.is_empty()),
        ("--over", flags.over.is_some()),
        ("--fit", flags.fit),
        ("--at", !flags.at.is_empty()),
        (NAMED_BOUND, flags.appearance.appearance().expectation_bounds().next().is_some()),
    ];
    given.retain(|(flag, _)| rejected.contains(flag));
    subject::reject_flags(&flags.input, reason, &given)
}

/// The caveats of the runs that concern a figure. `measures` are those that it shows, if the user wrote any.
fn caveat_lines(caveats: &Caveats, measures: &[String]) -> Vec<String> {
    caveats.concerning(Concern::any(measures.iter().any(|text| mentions_duration(text)))).short_lines()
}
