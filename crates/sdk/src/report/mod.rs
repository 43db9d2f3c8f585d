//! `quorate report`: writes an HTML page about a run, a check, a sweep or a table. Verdicts come first, then figures, costs and
//! faults, a diagram of a failing run, and the commands to reproduce everything.

mod runs;
mod sweep;
mod table;

pub(crate) use runs::{ScenarioSource, page, safe_file_name};

use crate::files::write_file;
use crate::flags::ReportFlags;
use crate::output::{CliError, Status};
use crate::subject::{self, Subject};
use quorate_engine::trace::Trace;
use quorate_harness::registry::Registry;
use quorate_lab::figures::{Chart, dark_page_css};
use quorate_lab::plan::Plan;
use quorate_lab::report::html;
use quorate_lab::run::{RunFailure, RunReport, Verify, run_seed, trace_seed};
use quorate_trace::{RunInfo, selection_for};

/// Writes the page. For a scenario or a stored result, the exit status reflects the verdict.
pub(crate) fn write_report(registry: &Registry, flags: &ReportFlags) -> Result<Status, CliError> {
    let (page, status) = match Subject::find(&flags.input)? {
        Subject::Scenario(path) => runs::scenario_page(registry, flags, &path)?,
        Subject::Result(path) => runs::result_page(registry, flags, &path)?,
        Subject::Table(path) => (table::table_page(registry, flags, &path)?, Status::Held),
        Subject::Sweep(folder) => (sweep::sweep_page(registry, flags, &folder)?, Status::Held),
    };
    write_file(&flags.out, &page)?;
    Ok(status)
}

/// Rejects `--seed`, `--seeds` and `--set`, which cannot change a stored result.
fn reject_run_flags(flags: &ReportFlags, reason: &str) -> Result<(), CliError> {
    let given = [("--seeds", flags.seeds.is_some()), ("--seed", flags.seed.is_some()), ("--set", !flags.set.is_empty())];
    subject::reject_flags(&flags.input, reason, &given)
}

/// A run with its trace, for the diagram on the page.
struct TracedRun<'p> {
    run: RunReport<'p>,
    trace: Trace,
    run_info: RunInfo,
}

impl TracedRun<'_> {
    /// Runs the seed twice: first to choose which time range to trace, then to record it.
    fn record(plan: &Plan, seed: u64) -> Result<TracedRun<'_>, RunFailure> {
        let outcome = run_seed(plan, seed, Verify::IfExpected)?.outcome;
        let (run, trace) = trace_seed(plan, seed, selection_for(&outcome, None))?;
        let run_info = crate::trace::describe_run(plan, &run);
        Ok(TracedRun { run, trace, run_info })
    }

    fn sections(&self) -> String {
        self.run.sections().iter().map(|section| section.to_html()).collect()
    }
}

/// Builds the page. `above` and `below` are the HTML before and after the diagram.
fn render_page(title: &str, subtitle: &str, above: &str, below: &str, traced_run: Option<&TracedRun<'_>>) -> String {
    let report = quorate_trace::html::Report {
        title: title.to_string(),
        subtitle: subtitle.to_string(),
        style: format!("{}{}", html::STYLE, dark_page_css("plots")),
        above: above.to_string(),
        below: format!("<div class=\"parts\">\n{below}</div>\n"),
    };
    quorate_trace::html::report(&report, traced_run.map(|traced| (&traced.trace, &traced.run_info)))
}

/// Renders the figures as HTML, or returns an empty string if there are none.
fn figures_html(figures: &[impl Clone + Into<Chart>]) -> String {
    let figure_html = |figure: Chart| format!("<figure>{}</figure>\n", figure.to_element());
    match figures {
        [] => String::new(),
        figures => format!(
            "<div class=\"plots\">\n{}</div>\n",
            figures.iter().cloned().map(Into::into).map(figure_html).collect::<String>()
        ),
    }
}
