//! Builds the HTML page about the runs of a scenario, and the parts that other pages share with it.

use super::reproduction::Reproduction;
use super::seeds::extract_from_seeds;
use super::story::format_story;
use super::viewer::{embedded_run, why_command};
use crate::loading::{Loader, ScenarioInput, programs};
use crate::terminal::{CliError, shell_quoted};
use quorate_engine::state::log::StateDetail;
use quorate_engine::trace::Trace;
use quorate_lab_core::figures::{Chart, Group, RunData, dark_page_css, default_kind};
use quorate_playground::pictures::{default_chart, viewed_selection};
use quorate_run::describe::plan_to_toml;
use quorate_run::report::cases::Case;
use quorate_run::report::html::{self, Source, verdicts};
use quorate_run::report::section::Section;
use quorate_run::report::text::describe_setting;
use quorate_run::run::states::trace_with_states;
use quorate_run::run::{RunFailure, RunReport, RunSummary, Verify, run_seed};
use quorate_run::value::MARK;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::RIGHT_VARIANT;
use quorate_trace::RunInfo;
use quorate_trace::story::narrate_failure;
use std::path::Path;

/// Where a reader of the page can find the scenario. This determines the replay commands.
pub(crate) enum ScenarioSource<'a> {
    File(ScenarioInput<'a>),
    /// The copy of the scenario embedded in the page.
    Page(&'a Loader),
}

impl ScenarioSource<'_> {
    fn with_input<T>(&self, plan: &Plan, action: impl FnOnce(ScenarioInput<'_>) -> T) -> T {
        match self {
            ScenarioSource::File(scenario) => action(*scenario),
            ScenarioSource::Page(loader) => action(ScenarioInput::new(loader, Path::new(&saved_file_name(plan)), &[])),
        }
    }

    fn replay(&self, plan: &Plan, runs: &Reproduction) -> String {
        self.with_input(plan, |scenario| runs.command("run", scenario).join(" "))
    }
}

/// Returns the file name that the page suggests for saving the embedded scenario.
fn saved_file_name(plan: &Plan) -> String {
    format!("{}.toml", safe_file_name(&plan.name))
}

/// Removes special characters from a name, for use in a file name.
pub(crate) fn safe_file_name(name: &str) -> String {
    name.chars().filter(|letter| letter.is_ascii_alphanumeric() || *letter == '-').take(80).collect()
}

/// Maximum number of runs in a figure. These runs are repeated, because the report does not keep the data that figures need.
const DRAWN_RUNS_MAX: u64 = 1_000;

/// The captions of a page, whose reader may not know how it was made.
pub(crate) fn page_captions(plan: &Plan, run_info: RunInfo) -> RunInfo {
    match plan.variant {
        RIGHT_VARIANT => run_info,
        variant => RunInfo { protocol: format!("{} (planted mistake: {variant})", run_info.protocol), ..run_info },
    }
}

/// Builds the page of a scenario, with a diagram of a failing run or else of the first run. `seed_budget` is the most seeds that
/// could have run.
pub(crate) fn page(
    plan: &Plan,
    report: &RunSummary<'_>,
    seed_budget: u64,
    comparisons: &[Case],
    origin: &ScenarioSource<'_>,
    threads: Option<u16>,
    run_error: &(impl Fn(u64, &RunFailure) -> CliError + Sync),
) -> Result<String, CliError> {
    let cases = [&report.cases_for_page(), comparisons].concat();
    let failed_cases = cases.iter().filter(|case| case.standing == VerdictStatus::Failed);
    let failing_run = failed_cases.map(|case| Reproduction::of_case(report, case)).find(|runs| runs.seeds == 1);
    let failing_seed = failing_run.as_ref().map(|run| run.seed);
    let seed = failing_seed.unwrap_or(report.first_seed);
    let drawn_plan = plan.for_seed(seed);
    let why = origin.with_input(plan, |scenario| why_command(scenario, seed));
    let traced_run = TracedRun::record(&drawn_plan, seed, why).map_err(|failure| run_error(seed, &failure))?;
    let last_seed = report.first_seed + (report.seeds - 1);
    let seeds_text = if report.seeds == 1 {
        format!("seed {last_seed}")
    } else {
        format!("{} seeds, {} to {last_seed}", report.seeds, report.first_seed)
    };

    let mut drawn_runs = vec![vec![RunData::of(&traced_run.run)]];
    if report.seeds > 1 {
        let drawn_seeds = report.seeds.min(DRAWN_RUNS_MAX);
        drawn_runs.insert(0, extract_from_seeds(plan, report.first_seed, drawn_seeds, threads, run_error, RunData::of)?);
    }
    let (mut figures, mut kinds) = (Vec::new(), Vec::new());
    for runs in drawn_runs {
        let kind = default_kind(plan, &runs);
        // Skip the traced run's figure if the figure of all runs is of the same kind, because that already includes its curve.
        if !kinds.contains(&kind) {
            figures.extend(default_chart(plan, &[Group::alone(runs)]));
            kinds.push(kind);
        }
    }

    let verdict = comparisons.iter().map(|case| case.standing).fold(report.verdict, Ord::max);
    let mut results = verdicts(verdict, &seeds_text, &cases);
    if report.seeds < seed_budget {
        let skipped_count = seed_budget - report.seeds;
        results += &format!("<p>That decided the verdict, so {skipped_count} of {seed_budget} seeds did not run.</p>\n");
    }
    results.extend(
        plan.not_applied().iter().map(|entry| format!("<p>Not applied: {}</p>\n", html::escape_markup(&entry.to_string()))),
    );
    results.extend(report.caveats.lines().iter().map(|line| format!("<p>{MARK} {}</p>\n", html::escape_markup(line))));
    results += &figures_html(&figures);
    let mut sections: String = traced_run.run.sections().iter().map(Section::to_html).collect();
    sections += &format!(
        "<section><h2>Setting</h2>\n<p>{}</p></section>\n",
        html::escape_markup(&describe_setting(&drawn_plan, Some(seed)))
    );
    if report.seeds > 1 {
        let reason = match cases.iter().find(|case| case.seed.is_some()).map(|case| case.standing) {
            Some(VerdictStatus::Failed) => "which fails",
            Some(VerdictStatus::Undecided) => "the worst for an undecided expectation",
            _ => "the first one",
        };
        results +=
            &format!("<section id=\"of\"><p>The sections below describe the run with seed {seed}, {reason}.</p></section>\n");
        sections += &Section { heading: "Metrics of all seeds", ..report.metrics() }.to_html();
    }
    let (above, below) = match &failing_run {
        Some(run) => (
            origin.with_input(plan, |scenario| failure_html(scenario, run, &cases, &traced_run)),
            format!("<div class=\"wide results\">{results}</div>\n{sections}"),
        ),
        None => (results, sections),
    };

    let mut saved_plan = plan.clone();
    saved_plan.seed = seed;
    let mut commands =
        vec![(format!("seed {seed}"), origin.replay(plan, &failing_run.unwrap_or(Reproduction::of_seeds(seed, 1))))];
    if report.seeds > 1 {
        let all_seeds_command = origin.replay(plan, &Reproduction::of_seeds(report.first_seed, report.seeds));
        commands.insert(0, ("all seeds".to_string(), all_seeds_command));
    }
    if report.seeds < seed_budget {
        let budget_command = origin.replay(plan, &Reproduction::of_seeds(report.first_seed, seed_budget));
        commands.push(("without stopping early".to_string(), budget_command));
    }
    let caption = match origin {
        ScenarioSource::File(_) => "The scenario as it was run".to_string(),
        ScenarioSource::Page(_) => format!("The scenario as it was run: save it as {}", shell_quoted(&saved_file_name(plan))),
    };
    let run_digest = traced_run.run.outcome.digest.to_string();
    let (digest, facts) = match report.seeds {
        1 => (run_digest, Vec::new()),
        _ => (report.digest.to_string(), vec![("digest of the run shown", run_digest)]),
    };
    let source = Source {
        version: crate::built_in::version::version_text(),
        subject: format!("scenario {}, {seeds_text}", plan.name),
        digest,
        commands,
        facts,
        text: (caption, plan_to_toml(&saved_plan)),
    };
    Ok(render_page(&plan.name, &plan.summary, &above, &(below + &source.to_html()), Some(&traced_run)))
}

/// What failed, the commands that go further, and the story.
fn failure_html(scenario: ScenarioInput<'_>, run: &Reproduction, cases: &[Case], traced: &TracedRun<'_>) -> String {
    let failed = Vec::from_iter(cases.iter().filter(|case| case.standing == VerdictStatus::Failed).map(|case| &*case.text));
    let mut text = format!("<p class=\"failed\"><strong>failed</strong> {}</p>\n", html::escape_markup(&failed.join("; ")));
    let out = if scenario.path.ends_with("small.toml") { "--out smaller.toml" } else { "--out small.toml" };
    let commands = [
        ("Replay", Some(run.command("run", scenario))),
        ("Shrink", run.shrink_command(scenario).map(|words| [words, vec![out.to_string()]].concat())),
        ("Steer", Some(scenario.command_words("playground", run.seed))),
    ];
    let can_repeat = scenario.path != Path::new("-") && programs::repeats(traced.run.plan);
    for (label, words) in commands.into_iter().filter_map(|(label, words)| Some((label, words.filter(|_| can_repeat)?))) {
        text += &format!("<p class=\"entry\"><span>{label}</span> <code>{}</code></p>\n", html::escape_markup(&words.join(" ")));
    }
    let story = html::preformatted(&format_story(&narrate_failure(&traced.trace, &traced.run_info), ""));
    format!("<div class=\"parts\"><section>{text}</section>\n<section id=\"story\">{story}</section></div>\n")
}

/// A run with its trace, for the diagram on the page.
pub(crate) struct TracedRun<'p> {
    run: RunReport<'p>,
    trace: Trace,
    run_info: RunInfo,
    why_command: Option<String>,
}

impl TracedRun<'_> {
    /// Runs the seed twice: first to choose which time range to trace, then to record it.
    pub(crate) fn record(plan: &Plan, seed: u64, why_command: Option<String>) -> Result<TracedRun<'_>, RunFailure> {
        let selection = viewed_selection(&run_seed(plan, seed, Verify::IfExpected)?, None);
        let (run, trace) = trace_with_states(plan, seed, selection, StateDetail::Private)?;
        let run_info = page_captions(plan, crate::running::story::describe_run(plan, &run));
        Ok(TracedRun { run, trace, run_info, why_command })
    }

    /// Names the settings of a sweep's point in the captions.
    pub(crate) fn at_point(mut self, settings: &[String]) -> Self {
        self.run_info.name = [std::slice::from_ref(&self.run_info.name), settings].concat().join(", ");
        self
    }
}

/// Builds the page. `above` and `below` are the HTML before and after the diagram.
pub(crate) fn render_page(title: &str, subtitle: &str, above: &str, below: &str, traced_run: Option<&TracedRun<'_>>) -> String {
    let report = quorate_trace::html::Report {
        title: title.to_string(),
        subtitle: subtitle.to_string(),
        style: format!("{}{}", html::STYLE, dark_page_css("plots")),
        above: above.to_string(),
        below: format!("<div class=\"parts\">\n{below}</div>\n"),
    };
    let data = traced_run.map(|traced| embedded_run(&traced.run, &traced.trace, &traced.run_info, traced.why_command.as_deref()));
    let run = traced_run.zip(data.as_ref()).map(|(traced, data)| (&traced.trace, &traced.run_info, data));
    quorate_trace::html::render_page(Some(&report), run)
}

/// Renders the figures as HTML, or returns an empty string if there are none.
pub(crate) fn figures_html(figures: &[Chart]) -> String {
    let figure_html = |figure: &Chart| format!("<figure>{}</figure>\n", figure.to_element());
    match figures {
        [] => String::new(),
        figures => format!("<div class=\"plots\">\n{}</div>\n", figures.iter().map(figure_html).collect::<String>()),
    }
}
