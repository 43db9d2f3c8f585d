//! `quorate table`: loads a table and its scenarios, runs them on all cores, and prints the results, which do not depend on the
//! number of threads.

mod servers;

use crate::built_in::version::with_commit;
use crate::files::{check_extension, write_file};
use crate::flags::{TableFlags, TableFormat};
use crate::loading::table_plan::{LoadedTable, TableChanges, load_plan, scenario_path, select_cell};
use crate::loading::{Loader, tables};
use crate::running::table::{default_figure, run_plan, with_caveats};
use crate::terminal::{
    CliError, Format, ListRequest, SourceTexts, Status, classify_failure, print, print_json, program, shell_quoted,
};
use quorate_check::visible::one_line;
use quorate_figure::wrap;
use quorate_lab_core::figures::{Chart, Width};
use std::path::{Path, PathBuf};

const PARAMETER_HINT: &str = "For other parameters, add --set NAME=VALUE, or --vary NAME=VALUE,VALUE.\n";
const CELL_HINT: &str = "To print the scenario of a cell, add --cell 'ROW | COLUMN' (names or numbers).\n\
    To draw its run, give the table and that flag to the command trace.\n";

/// Runs a table and prints its report; without a name, lists the tables.
pub(crate) fn run_table(loader: &Loader, flags: &TableFlags) -> Result<Status, CliError> {
    if flags.all {
        return run_all(loader, flags);
    }
    let Some(name_or_path) = &flags.table else {
        let format = if flags.format == TableFormat::Json { Format::Json } else { Format::Text };
        let request = ListRequest { list: "tables", words: &[], family: None, families: &[], is_whole: false, format };
        return tables::list(&tables::load_all()?, &request);
    };
    let entries = tables::museum_entries(&name_or_path.to_string_lossy())?;
    if !entries.is_empty() {
        return servers::run_entries(loader, &entries, flags);
    }
    let plan = load_plan_for_flags(loader, &tables::resolve(name_or_path)?, flags)?;
    if let Some(cell) = &flags.cell {
        return print_cell(&plan, cell);
    }
    flags.plot.iter().try_for_each(|file| check_extension("--plot", file))?;
    let report = run_plan(&plan, flags.threads, "runs")?;
    match flags.format {
        TableFormat::Text if report.setting.parameters.is_empty() => print(&format!("{}\n{CELL_HINT}", report.to_text()))?,
        TableFormat::Text => print(&format!("{}\n{PARAMETER_HINT}{CELL_HINT}", report.to_text()))?,
        TableFormat::Md => print(&report.to_markdown())?,
        TableFormat::Csv => print(&report.to_csv())?,
        TableFormat::Latex => print(&report.to_latex())?,
        TableFormat::Json => print_json(&with_commit(report.to_json()))?,
    }
    if let Some(file) = &flags.plot {
        let figure = default_figure(&plan, &report, "").map_err(|reason| CliError::Input(format!("--plot: {reason}")))?;
        write_file(file, &with_caveats(Chart { width: Width::Double, ..figure }, &report, "").to_svg())?;
    }
    Ok(Status::Held)
}

/// Prints the scenario of a cell, below comments that say how the cell uses it.
fn print_cell(table: &LoadedTable, text: &str) -> Result<Status, CliError> {
    let cell = select_cell(table, text)?;
    let (scenario, plan) = table.scenarios().nth(cell.scenario).expect("a cell has a scenario");
    let measure = table.measure_of_run(&cell, plan.seed);
    let measure = measure.map_err(|failure| classify_failure(&failure, format!("{}: {failure}", table.name())))?;
    let texts = SourceTexts::read(&scenario_path(&table.folder, &scenario.path))?;
    let copy = table.scenario_text(cell.scenario, &texts.source(), measure.as_deref());
    let copy = copy.map_err(|errors| CliError::InvalidFile(errors, Box::new(texts.clone())))?;
    let mut comments = vec![format!("The cell \"{}\" of the table {}.", cell.name, table.name())];
    comments.extend(table.setting().sentence().into_iter().chain(cell.note.clone()));
    let statistic = table.statistic_of(&cell).map_or_else(String::new, |text| format!(" --columns {}", shell_quoted(text)));
    let number = match (cell.measures_last_operation, cell.seeds) {
        (false, _) => "The report shows the number of the table as the measure \"cell\".",
        (true, 1) => "The measure \"cell\" is the number of the table. The other lines of the report include the warm-up.",
        (true, _) => "The table shows a mean. The measure \"cell\" is the value of the first seed, whose times it names.",
    };
    comments.extend(measure.filter(|_| statistic.is_empty()).map(|_| number.to_string()));
    let seeds = if cell.measures_last_operation { 1 } else { cell.seeds };
    comments.extend((cell.seeds > 0).then(|| format!("To repeat its runs: {} run FILE --seeds {seeds}{statistic}", program())));
    let lines = comments.iter().flat_map(|comment| wrap::lines(one_line(comment).split(' '), &[78]));
    print(&format!("# {}\n{copy}", lines.collect::<Vec<_>>().join("\n# ")))?;
    Ok(Status::Held)
}

/// Runs every table. All formats but JSON are printed as each table ends, so that a log shows the progress.
fn run_all(loader: &Loader, flags: &TableFlags) -> Result<Status, CliError> {
    // Load all tables first, so that an error in the last one is reported at once, not after minutes of runs.
    let load = |path: &PathBuf| load_plan_for_flags(loader, path, flags);
    let plans = tables::files_by_name()?.values().map(load).collect::<Result<Vec<_>, _>>()?;
    let mut documents = Vec::new();
    for (index, plan) in plans.iter().enumerate() {
        let label = format!("runs of {} ({}/{})", plan.name(), index + 1, plans.len());
        let report = run_plan(plan, flags.threads, &label)?;

        let separator = if index == 0 { "" } else { "\n" };
        match flags.format {
            TableFormat::Text => print(&format!("{separator}{}", report.to_text()))?,
            TableFormat::Md => print(&format!("{separator}{}", report.to_markdown()))?,
            // LaTeX can hold only a few dozen floats that wait for a page.
            TableFormat::Latex => print(&format!("{separator}{}\\clearpage\n", report.to_latex()))?,
            TableFormat::Csv => {
                let repeated_headers = usize::from(index > 0);
                print(&report.to_csv().split_inclusive('\n').skip(repeated_headers).collect::<String>())?;
            }
            TableFormat::Json => documents.push(with_commit(report.to_json())),
        }
    }
    if flags.format == TableFormat::Json {
        print_json(&documents.into())?;
    }
    Ok(Status::Held)
}

fn load_plan_for_flags(loader: &Loader, path: &Path, flags: &TableFlags) -> Result<LoadedTable, CliError> {
    load_plan(loader, path, TableChanges { set: &flags.set, vary: &flags.vary, seeds: flags.seeds, is_quick: flags.quick })
}
