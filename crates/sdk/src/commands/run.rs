//! `quorate run`: runs a scenario with one seed or many, and prints a report. With cases or varied keys, it prints their table.

use super::figures::{Destination, plan_figures, store_figures};
use crate::built_in::features::require_parquet;
use crate::built_in::version::with_commit;
use crate::experiment::Experiment;
use crate::files::write_file;
use crate::flags::{RunFlags, TableFormat};
use crate::loading::{Loader, ScenarioInput};
use crate::running::outcomes::count_outcomes;
use crate::running::run::run_scenario;
use crate::running::verdicts::{CheckedFile, VerdictCounts, junit, print};
use crate::sweeps::folder::MANIFEST_FILE;
use crate::sweeps::request::SweepRequest;
use crate::terminal::{CliError, Status, print, print_json, print_to_stderr};
use quorate_run::report::grid::Grid;
use serde_json::json;

pub(crate) fn run_file(loader: &Loader, flags: &RunFlags) -> Result<Status, CliError> {
    if let Some(asked) = &flags.outcomes {
        return count_outcomes(loader, flags, asked);
    }
    let mut request = SweepRequest::read(&flags.file, &flags.set, &flags.vary, &flags.columns)?;
    let figures = flags.out.as_deref().map(|out| plan_figures(&mut request, out)).transpose()?;
    let is_one_point =
        request.vary.is_empty() && flags.columns.is_empty() && matches!(flags.format, TableFormat::Text | TableFormat::Json);
    let status = match is_one_point {
        true => run_scenario(ScenarioInput::new(loader, &flags.file, &flags.set).with_texts(&request.texts), flags)?,
        false => run_points(loader, flags, request)?,
    };
    // If a sweep shares the folder with a single point, the figures are those of the sweep.
    match flags.out.as_deref().filter(|out| !is_one_point || !out.join(MANIFEST_FILE).exists()).zip(figures) {
        Some((folder, figures)) => {
            let destination = Destination { folder, threads: flags.threads, format: flags.format, is_sweep: false, joined: &[] };
            store_figures(loader, figures, destination, status)
        }
        None => Ok(status),
    }
}

fn run_points(loader: &Loader, flags: &RunFlags, request: SweepRequest) -> Result<Status, CliError> {
    reject_flags_of_one_point(flags)?;
    flags.out.iter().try_for_each(|_| require_parquet())?;
    let experiment = Experiment::plan(loader, request.with_seeds(flags.seed, flags.seeds))?;
    let points: Vec<CheckedFile> =
        experiment.run(loader, flags.threads, flags.out.as_deref(), false)?.into_iter().map(|(point, _)| point).collect();
    flags.junit.iter().try_for_each(|path| write_file(path, &junit::report(&points, &[])?))?;
    // After a hang, there is no table.
    let overview = points[0].overview.as_ref();
    let verdict = points.iter().map(|point| point.verdict).fold(points[0].verdict, Ord::max);
    match flags.format {
        TableFormat::Text => print(&format!("{}  {}", print::headline(verdict), print::experiment(&points, flags.full)))?,
        TableFormat::Json => {
            let mut document = json!({ "quorate": env!("CARGO_PKG_VERSION"), "verdict": verdict.name() });
            let fields = overview.map(|overview| overview.to_json()).unwrap_or_default();
            fields.as_object().into_iter().flatten().for_each(|(key, value)| document[key] = value.clone());
            document["points"] = print::json(&points, &VerdictCounts::of(&points))["files"].take();
            print_json(&with_commit(document))?
        }
        TableFormat::Md => overview.map_or(Ok(()), |overview| print(&overview.format(Grid::to_markdown)))?,
        TableFormat::Csv => overview.map_or(Ok(()), |overview| print(&overview.table.to_csv()))?,
        TableFormat::Latex => overview.map_or(Ok(()), |overview| print(&overview.table.to_latex()))?,
    }
    if !matches!(flags.format, TableFormat::Text | TableFormat::Json) {
        print_to_stderr(&print::findings(&points, false, false));
    }
    Ok(verdict.into())
}

fn reject_flags_of_one_point(flags: &RunFlags) -> Result<(), CliError> {
    let given = [
        ("--record", flags.record.is_some()),
        ("--guided", flags.guided),
        ("--twice", flags.twice),
        ("--verify", flags.verify),
        ("--fail-fast", flags.fail_fast),
        ("--playground", flags.playground.is_some()),
    ];
    given.iter().find(|(_, is_given)| *is_given).map_or(Ok(()), |(flag, _)| {
        Err(CliError::Input(format!("{flag} does not work with a table of points; choose one point with --case and --set")))
    })
}
