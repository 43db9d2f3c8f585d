//! `quorate explore`: tries every order of events within bounds, and reports what it has covered, or a counterexample.

use crate::command_line::{command_start, wrap_command};
use crate::files::{diagram_beside, write_file};
use crate::flags::{ExploreFlags, Format};
use crate::layout::{append_rows, append_wrapped};
use crate::output::{CliError, Status, print, print_json};
use crate::parallel::progress_bar;
use crate::reproduction::property_flag;
use crate::run::{classify_failure, run_error};
use crate::shrink::format_story;
use crate::trace::describe_run;
use crate::version::with_commit;
use crate::{library, memory, scenario_file};
use indicatif::ProgressBar;
use quorate_engine::explore::{Coverage, Hints, SearchStop};
use quorate_engine::trace::TraceSelection;
use quorate_harness::registry::Registry;
use quorate_lab::describe::plan_to_toml;
use quorate_lab::explore::{Counterexample, ExploreRequest, Explored, explore};
use quorate_lab::plan::Plan;
use quorate_lab::report::escape::{self, one_line};
use quorate_lab::run::{RunFailure, trace_seed};
use quorate_trace::story::narrate;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

pub(crate) fn explore_scenario(registry: &Registry, flags: &ExploreFlags) -> Result<Status, CliError> {
    let shortcuts = [("crashes", flags.crashes), ("timers", flags.timers), ("states", flags.states)];
    let mut sets = flags.set.clone();
    sets.extend(shortcuts.into_iter().filter_map(|(key, bound)| Some(format!("explore.{key}={}", bound?))));
    let plan = scenario_file::load(registry, &flags.file, &sets)?;
    let seed = flags.seed.unwrap_or(plan.seed);
    // A plain run of the seed would not repeat a panic on some path, so its error names no command.
    let to_cli_error = |failure: RunFailure| match failure.path.is_empty() {
        true => classify_failure(&failure, format!("{}: {failure}", flags.file.display())),
        false => run_error(&flags.file, &sets, seed, &failure),
    };
    let (explored, interruption) = search(&plan, seed, flags).map_err(to_cli_error)?;
    let (mut text, mut document) = (String::new(), explored.to_json(interruption));
    append_wrapped(&mut text, "", &format!("{}: {}", plan.name, explored.headline()));
    if let Some(found) = &explored.counterexample {
        let (report, trace) = trace_seed(&found.plan, seed, TraceSelection::default()).map_err(to_cli_error)?;
        let mut run_info = describe_run(&found.plan, &report);
        run_info.failures.retain(|(property, _)| property == found.property);
        let story = narrate(&trace, &run_info);
        let source = one_line(&library::display_name(&flags.file)).into_owned();
        let header = format!("# Found by a search of {source}: {}\n#\n{}#\n", explored.headline(), format_story(&story, "#"));
        let scenario = escape::log(&header).into_owned() + &plan_to_toml(&found.plan);
        flags.out.iter().try_for_each(|out| write_file(out, &scenario))?;
        document["counterexample"]["scenario"] = scenario.into();
        text += &format!("\n{}\n{}", format_story(&story, ""), next_steps(found, flags));
    } else if !matches!(explored.coverage.stop, Some(SearchStop::WrongHint(_))) {
        text.push('\n');
        append_rows(&mut text, 2, &explored.rows(interruption));
        append_unconfirmed(&mut text, &explored);
    }
    match flags.format {
        Format::Text => print(&text)?,
        Format::Json => print_json(&with_commit(document))?,
    }
    Ok(explored.verdict().into())
}

/// Also returns the sentence that says why the search was interrupted, if it was.
fn search(plan: &Plan, seed: u64, flags: &ExploreFlags) -> Result<(Explored, &'static str), RunFailure> {
    let mut request = ExploreRequest::new(seed);
    if flags.no_reductions {
        (request.skips_idle_deliveries, request.hints) = (false, Hints::Ignore);
    } else if flags.verify_hints {
        request.hints = Hints::Verify;
    }
    let progress = progress_bar(quorate_lab::explore::state_limit(plan), "states at most");
    let (started, time_limit) = (Instant::now(), flags.time_limit.map(Duration::from_nanos));
    let interruption = Arc::new(OnceLock::new());
    let (bar, reason) = (AssertUnwindSafe(progress.clone()), interruption.clone());
    let proceed = move |coverage: &Coverage| {
        ProgressBar::set_position(&bar, coverage.states);
        if time_limit.is_some_and(|limit| started.elapsed() > limit) {
            _ = reason.set("The time is up; raise --time-limit, or lower a bound.");
        } else if memory::is_scarce() {
            _ = reason.set("Half of the memory is used, and a table may double; raise --memory-limit, or lower a bound.");
        }
        reason.get().is_none()
    };
    let explored = explore(plan, &request, Box::new(proceed));
    progress.finish_and_clear();
    Ok((explored?, interruption.get().copied().unwrap_or_default()))
}

fn next_steps(found: &Counterexample, flags: &ExploreFlags) -> String {
    const LABEL_WIDTH: usize = 13;
    let mut text = String::new();
    let mut add_note = |note: &str| append_wrapped(&mut text, &format!("  {:<LABEL_WIDTH$}", "Note"), note);
    if found.late_timer_count() > 0 {
        add_note(&format!("Timers that are late in this run, as on a stalled machine: {}.", found.late_timer_count()));
    }
    if found.needs_continuation {
        add_note("The violation shows after the path, when all nodes are up and the run goes on without faults.");
    }
    match &flags.out {
        None => add_note("--out FILE writes this run as a scenario."),
        // The scenario went into a pipe or a device, so no command can read it again.
        Some(out) if diagram_beside(out).is_none() => {}
        Some(out) => {
            let shrink = [command_start("shrink", out), vec![property_flag(found.property)]].concat();
            for (label, words) in [("Replay", command_start("replay", out)), ("Shrink", shrink)] {
                text += &format!("  {label:<LABEL_WIDTH$}{}\n", wrap_command(&words, 2 + LABEL_WIDTH));
            }
        }
    }
    text
}

fn append_unconfirmed(text: &mut String, explored: &Explored) {
    let Some((violation, path)) = &explored.unconfirmed else { return };
    text.push('\n');
    let (property, evidence) = (violation.broken.property, &violation.broken.evidence);
    append_wrapped(text, "", &format!("The first unconfirmed violation, of {property}: {evidence}"));
    (1..).zip(path).for_each(|(number, step)| append_wrapped(text, &format!("{number:>5}  "), &step.to_string()));
}
