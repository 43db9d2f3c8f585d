//! Draws the figures that a scenario names, for the commands that write or verify a result folder.

use super::plot::{self, Figure, JoinedRuns, draw_figure};
use crate::files::figure_folder::{FigureFolder, file_names};
use crate::flags::{PlotFlags, TableFormat};
use crate::loading::figures::{NamedFigure, named_figures};
use crate::loading::stored_run::StoredReport;
use crate::loading::subject::Subject;
use crate::loading::{Loader, Permission, ScenarioInput};
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::{plan_sweep, sets_of_points, with_source};
use crate::terminal::{CliError, PathText, SourceTexts, Status, print, print_to_stderr, shell_quoted};
use quorate_lab_core::sweep::Sweep;
use quorate_scenario::suggest::did_you_mean;
use std::path::Path;
use std::sync::Arc;

/// Reads the figures before anything runs. Fails if one is invalid, or would replace a file of the user in the folder `out`.
/// Makes the request measure what they show.
pub(super) fn plan_figures(request: &mut SweepRequest, out: &Path) -> Result<Vec<NamedFigure>, CliError> {
    let figures = named_figures(&request.texts, &request.set, out)?;
    let folder = FigureFolder::of(out);
    figures.iter().flat_map(|figure| file_names(&figure.name)).try_for_each(|name| folder.refuse_foreign(&name))?;
    measure_figures(request, &figures)?;
    Ok(figures)
}

fn measure_figures(request: &mut SweepRequest, figures: &[NamedFigure]) -> Result<(), CliError> {
    let axes = request.axes()?;
    request.drawn_measures = figures.iter().flat_map(|figure| plot::stored_measures(&figure.flags, &axes)).collect();
    Ok(())
}

/// Fails if a figure does not suit the sweep, which has yet to run.
pub(super) fn check_figures(figures: &[NamedFigure], request: &SweepRequest, sweep: &Sweep) -> Result<(), CliError> {
    for NamedFigure { name, flags } in figures {
        with_source(sweep, |source| plot::check_figure(flags, &request.design.columns, source)).map_err(|error| {
            let advice = "correct the figure, or sweep without figures by --set 'figures={}'";
            CliError::Input(format!(
                "figures.{name}: {}
{advice}",
                error.reason()
            ))
        })?;
    }
    Ok(())
}

/// Warns of a figure that does not suit the grid of its file. That is no error, because `--vary` may complete the grid.
pub(super) fn warn_of_unfit_figures(loader: &Loader, mut request: SweepRequest) -> Result<(), CliError> {
    let figures = named_figures(&request.texts, &request.set, &request.file)?;
    if figures.is_empty() {
        return Ok(());
    }
    measure_figures(&mut request, &figures)?;
    let sweep = plan_sweep(loader, &request, &request.design.columns)?;
    if let Err(error) = check_figures(&figures, &request, &sweep) {
        print_to_stderr(&format!("{}: warning: {}\n", request.texts.name, error.reason()));
    }
    Ok(())
}

/// The figures of the scenario that a result folder has. `None` if that cannot be read.
pub(super) fn stored_figures(loader: &Loader, input: &Path) -> Result<Option<Vec<NamedFigure>>, CliError> {
    let (text, sets) = match Subject::find(input)? {
        Subject::Sweep(folder) => {
            let results = Results::open_unchecked(loader, &folder)?;
            (results.scenario_text(), results.manifest.set)
        }
        Subject::Result(report) => {
            let report = StoredReport::read(&report)?;
            (report.scenario.as_ref().and_then(|scenario| scenario.text().ok()), report.sets())
        }
        Subject::Scenario(_) | Subject::Table(_) => return Ok(None),
    };
    let name = format!("the scenario of {}", input.to_text());
    text.map(|text| named_figures(&SourceTexts::generated(&name, text), &sets, input)).transpose()
}

/// Returns the files of a figure, each with its name.
pub(super) fn draw(
    loader: &Loader,
    figure: NamedFigure,
    threads: Option<u16>,
    joined: Option<&JoinedRuns>,
) -> Result<[(String, String); 2], CliError> {
    // A figure may repeat runs, which `merge` otherwise does not.
    let permission = if loader.permission == Permission::Unneeded { Permission::Missing } else { loader.permission };
    let loader = Loader { permission, runs_seeds: true, ..loader.clone() };
    let Figure { svg, csv } = draw_figure(&loader, &PlotFlags { threads, ..figure.flags }, joined)?;
    let [svg_name, csv_name] = file_names(&figure.name);
    Ok([(svg_name, svg), (csv_name, csv)])
}

/// Where and how a command stores its figures.
pub(super) struct Destination<'a> {
    pub(super) folder: &'a Path,
    pub(super) threads: Option<u16>,
    pub(super) format: TableFormat,
    /// Whether the command has only stored or merged a sweep. `run` may have chosen one point of many, which not every figure
    /// suits, and may have replaced another result.
    pub(super) is_sweep: bool,
    /// For each figure, what the runs of the sweep have read for it. May be empty.
    pub(super) joined: &'a [Option<Arc<JoinedRuns>>],
}

/// Draws the figures into the folder, and says so. Returns the worse of `status` and its own.
pub(super) fn store_figures(
    loader: &Loader,
    figures: Vec<NamedFigure>,
    Destination { folder, threads, format, is_sweep, joined }: Destination<'_>,
    status: Status,
) -> Result<Status, CliError> {
    let folder = FigureFolder::of(folder);
    let (mut files, mut kept, mut paths, mut status) = (Vec::new(), Vec::new(), Vec::new(), status);
    for (index, figure) in figures.into_iter().enumerate() {
        let name = figure.name.clone();
        match draw(loader, figure, threads, joined.get(index).and_then(Option::as_deref)) {
            Ok(drawn) => {
                paths.push(shell_quoted(&folder.path.join(&drawn[0].0).to_text()));
                files.extend(drawn);
            }
            Err(error) if is_sweep => {
                let own = if matches!(error, CliError::System(_)) { Status::Unreadable } else { Status::InvalidInput };
                status = status.max(own);
                // The rows are the same, and the cause may be a missing permission.
                kept.extend(file_names(&name));
                print_to_stderr(&format!("error: cannot draw the figure {name}: {}\n", error.reason()));
            }
            Err(error) => print_to_stderr(&format!("note: the figure {name} is not drawn: {}\n", error.reason())),
        }
    }
    folder.replace(&files, &kept)?;
    let line = format!("figures, each with its data as CSV: {}\n", paths.join(", "));
    match format {
        _ if paths.is_empty() => {}
        TableFormat::Text => print(&line)?,
        _ => print_to_stderr(&line),
    }
    Ok(status)
}

/// `quorate plot`. With `--figure`, the scenario has the flags that describe the figure.
pub(super) fn write_figure(loader: &Loader, flags: &PlotFlags) -> Result<Status, CliError> {
    let Some(name) = &flags.figure else { return plot::write_figure(loader, flags) };
    let refusal = |reason: String| CliError::Input(format!("--figure {name}: {reason}"));
    let mut seeds = flags.seeds;
    let figures = match Subject::find(&flags.input)? {
        Subject::Scenario(path) if path == Path::new("-") => {
            return Err(refusal("standard input cannot be read twice; name a file".to_string()));
        }
        Subject::Scenario(path) => {
            let request = SweepRequest::read(&path, &flags.set, &flags.vary, &[])?;
            // The figure has the seeds that it has in a sweep.
            if seeds.is_none() {
                let first_point = sets_of_points(&request)?.swap_remove(0);
                seeds = Some(
                    ScenarioInput::new(loader, &path, &first_point).with_texts(&request.texts).load_without_warnings()?.ci.seeds,
                );
            }
            Some(named_figures(&request.texts, &flags.set, &flags.input)?)
        }
        _ => stored_figures(loader, &flags.input)?,
    };
    let figures =
        figures.ok_or_else(|| refusal(format!("{} has no intact scenario that could name it", flags.input.to_text())))?;
    let names: Vec<String> = figures.iter().map(|figure| figure.name.clone()).collect();
    let Some(figure) = figures.into_iter().find(|figure| figure.name == *name) else {
        return Err(refusal(match &names[..] {
            [] => format!("the scenario names no figure; add a table [figures.{name}]"),
            _ => format!("the scenario has only {}{}", names.join(", "), did_you_mean(name, names.iter().map(String::as_str))),
        }));
    };
    let flags = PlotFlags {
        out: flags.out.clone(),
        data: flags.data.clone(),
        set: flags.set.clone(),
        vary: flags.vary.clone(),
        seed: flags.seed,
        seeds,
        threads: flags.threads,
        ..figure.flags
    };
    plot::write_figure(loader, &flags)
}
