//! Builds the HTML report for a table.

use crate::built_in::library::file_argument;
use crate::flags::ReportFlags;
use crate::loading::Loader;
use crate::loading::subject::reject_flags;
use crate::loading::table_plan::{TableChanges, load_plan};
use crate::running::cell::CellRun;
use crate::running::page::{TracedRun, figures_html, render_page};
use crate::running::table::{default_figure, run_plan, with_caveats};
use crate::terminal::{CliError, SourceTexts, program, shell_quoted};
use quorate_lab_core::figures::{combined_digest, costs_figure};
use quorate_lab_core::table::{Cell, CellVerdict, Provenance, TablePlan, TableReport, TableScenario};
use quorate_run::report::html::{Source, escape_markup};
use quorate_scenario::plan::Plan;
use std::path::Path;

/// Runs a table and builds its page, with a diagram of the first run that failed a check.
pub(super) fn table_page(loader: &Loader, flags: &ReportFlags, path: &Path) -> Result<String, CliError> {
    let seed_flag = [("--seed", flags.seed.is_some())];
    reject_flags(&flags.input, "this is a table, whose scenarios set their own seeds", &seed_flag)?;
    let plan = load_plan(loader, path, TableChanges { set: &flags.set, seeds: flags.seeds, ..TableChanges::default() })?;
    let report = run_plan(&plan, flags.threads, "runs")?;

    let labels = [
        (CellVerdict::Differs, "differ"),
        (CellVerdict::Undecided, "are undecided"),
        (CellVerdict::Agrees, "agree"),
        (CellVerdict::NotBuilt, "are not built"),
        (CellVerdict::Skipped, "are skipped"),
    ];
    let counts = labels.map(|(verdict, label)| (report.count(verdict), label)).into_iter().filter(|(count, _)| *count > 0);
    let counts: Vec<String> = counts.map(|(count, label)| format!("{count} {label}")).collect();
    let summary = match &counts[..] {
        [] => "No cell has a value to compare with".to_string(),
        counts => format!("Of the cells, {}", counts.join(", ")),
    };
    let mut above = "<section id=\"verdicts\">".to_string();
    above.extend(report.question.iter().map(|question| format!("<h2 class=\"question\">{}</h2>\n", escape_markup(question))));
    above.extend(report.answer().iter().map(|answer| format!("<p class=\"answer\">{}</p>\n", escape_markup(answer))));
    let mut diagrams = Vec::new();
    above += &report.to_html(&mut |row, column| {
        let id = format!("run-{}", diagrams.len());
        diagrams.push(cell_diagram(&plan, &format!("{row} | {}", report.columns[column]), &id)?);
        Some(id)
    });
    above += &format!("<p>{}; {} runs.</p></section>\n{}", escape_markup(&summary), report.runs, diagrams.concat());
    // If the table fits growth exponents, the default figure already shows the costs.
    let costs = costs_figure(&plan, &report, "").ok().filter(|_| !report.has_growth());
    let figures = default_figure(&plan, &report, "").into_iter().chain(costs);
    let figures = Vec::from_iter(figures.map(|figure| with_caveats(figure, &report, "")));
    above += &figures_html(&figures);

    let failing_run = first_failed_run(&plan, &report);
    let traced_run = failing_run.and_then(|(plan, seed)| TracedRun::record(plan, seed, None).ok());
    let mut command = format!("{} table {}", program(), file_argument(&flags.input));
    flags.seeds.iter().for_each(|seeds| command += &format!(" --seeds {seeds}"));
    flags.set.iter().for_each(|set| command += &format!(" --set {}", shell_quoted(set)));
    let digests: Vec<_> = provenance(&report).map(|provenance| provenance.digest).collect();
    let source = Source {
        version: crate::built_in::version::version_text(),
        subject: format!("table {}, {} runs", report.name, report.runs),
        digest: combined_digest(&digests).to_string(),
        commands: vec![("whole table".to_string(), command)],
        facts: vec![("source", report.source.clone())],
        text: ("The table".to_string(), String::from_utf8_lossy(SourceTexts::read(path)?.source().bytes).into_owned()),
    };
    Ok(render_page(&report.name, &report.summary, &above, &source.to_html(), traced_run.as_ref()))
}

/// A diagram that covers the page while the address names `id`. `None` for a cell without runs.
fn cell_diagram(plan: &TablePlan, name: &str, id: &str) -> Option<String> {
    let cell = plan.select_cell(name).ok()?;
    let svg = CellRun::new(plan, &cell, None).and_then(|run| run.svg()).ok()?;
    let note = escape_markup(cell.note.as_deref().unwrap_or_default());
    Some(format!("<div class=\"cell-run\" id=\"{id}\"><p><a href=\"#table\">← Back to the table</a> {note}</p>{svg}</div>\n"))
}

/// Yields the record of which runs produced each measured cell.
fn provenance(report: &TableReport) -> impl Iterator<Item = &Provenance> {
    report.rows.iter().flat_map(|row| &row.cells).filter_map(|cell| cell.provenance.as_ref())
}

/// The plan and the seed of the first run that failed a check.
fn first_failed_run<'p>(plan: &'p TablePlan, report: &TableReport) -> Option<(&'p Plan, u64)> {
    let first_failed_seed = |cell: &Cell| cell.failed_checks.iter().find_map(|check| check.first_failed_seed);
    let mut cells = report.rows.iter().flat_map(|row| &row.cells);
    let (provenance, seed) = cells.find_map(|cell| Some((cell.provenance.as_ref()?, first_failed_seed(cell)?)))?;
    let is_scenario_of_cell = |scenario: &TableScenario| {
        let set = scenario.overrides.iter().map(|change| format!("{}={}", change.key, change.value));
        scenario.name == provenance.scenario && set.eq(provenance.set.iter().cloned())
    };
    plan.scenarios().find(|(scenario, _)| is_scenario_of_cell(scenario)).map(|(_, plan)| (plan, seed))
}
