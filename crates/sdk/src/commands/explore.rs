//! `quorate explore`: tries every order of events within bounds, and reports what it has covered, or a counterexample.

use crate::built_in::library;
use crate::built_in::version::with_commit;
use crate::files::{diagram_beside, write_file};
use crate::flags::ExploreFlags;
use crate::loading::{Loader, ScenarioInput, programs};
use crate::resources::memory;
use crate::resources::parallel::progress_bar;
use crate::running::outcomes::{Question, report_found};
use crate::running::reproduction::property_flag;
use crate::running::story::{describe_run, format_story};
use crate::terminal::{
    CliError, Format, LABEL_WIDTH, PathText, Status, append_rows, append_wrapped, classify_failure, labelled_command, print,
    print_json,
};
use indicatif::ProgressBar;
use quorate_engine::exploration::{Coverage, Hints, SearchStop};
use quorate_engine::time::{Time, format_duration};
use quorate_engine::trace::TraceSelection;
use quorate_lab_core::explore::moment::starting_at;
use quorate_lab_core::explore::outcomes::FoundOutcomes;
use quorate_lab_core::explore::{Blocking, Counterexample, ExploreRequest, Explored, Search};
use quorate_run::describe::plan_to_toml;
use quorate_run::run::{RunFailure, trace_seed};
use quorate_scenario::escape::{self, one_line};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_trace::story::narrate;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// A search touches at most about 20 MB of new memory in this time.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// As much as the main thread usually has.
const STACK_BYTES: usize = 8 << 20;

pub(crate) fn explore_scenario(loader: &Loader, flags: &ExploreFlags) -> Result<Status, CliError> {
    let started = Instant::now();
    let shortcuts = [("crashes", flags.crashes), ("timers", flags.timers), ("states", flags.states)];
    let mut sets = flags.set.clone();
    sets.extend(shortcuts.into_iter().filter_map(|(key, bound)| Some(format!("explore.{key}={}", bound?))));
    sets.extend(flags.no_restarts.then(|| "explore.restarts=false".to_string()));
    let scenario = ScenarioInput::new(loader, &flags.file, &sets);
    let plan = scenario.load()?;
    let seed = flags.seed.unwrap_or(plan.seed);
    // A plain run of the seed would not repeat a panic on some path, so its error names no command.
    let to_cli_error = |failure: RunFailure| match failure.path.is_empty() {
        true => classify_failure(&failure, format!("{}: {failure}", flags.file.to_text())),
        false => scenario.run_error(seed, &failure),
    };
    let question = flags
        .outcomes
        .as_ref()
        .map(|asked| Question::parse(asked, flags.any_moment, flags.after.as_deref(), &plan))
        .transpose()?;
    if flags.from.is_some() && question.as_ref().is_some_and(|question| !question.survives_restart(&plan)) {
        return Err(CliError::Input(
            "--from keeps only the variables of [initial]; ask for one of them, or for leader".to_string(),
        ));
    }
    let plan = match flags.from {
        Some(at) => starting_at(&plan, seed, Time(at)).map_err(to_cli_error)?,
        None => plan,
    };
    let (explored, interruption) = search(&plan, seed, flags, question.as_ref(), started).map_err(to_cli_error)?;
    let (mut text, mut document) = (describe_start(&plan, flags), explored.to_json(interruption));
    let flags = &mut flags.clone();
    if let Some(question) = &question {
        let found = FoundOutcomes::of(&explored, &question.subject, flags.any_moment, interruption);
        let notes = question.notes(&plan, seed, found.values.len(), flags.from.is_none());
        let (list, outcomes) = report_found(loader, &plan.name, question, &found, &notes, flags.out.as_deref())?;
        (text, document["outcomes"]) = (text + &list, outcomes);
        flags.out.iter_mut().for_each(|folder| folder.push("violation.toml"));
    }
    if question.is_none() || explored.verdict() == VerdictStatus::Failed {
        append_wrapped(&mut text, "", &format!("{}: {}", plan.name, explored.headline()));
        explored.caveats().iter().for_each(|caveat| append_wrapped(&mut text, "", caveat));
    }
    if let Some(found) = &explored.counterexample {
        let (report, trace) = trace_seed(&found.plan, seed, TraceSelection::default()).map_err(to_cli_error)?;
        let mut run_info = describe_run(&found.plan, &report);
        run_info.failures.retain(|(property, _)| property == found.property);
        let story = narrate(&trace, &run_info);
        let source = one_line(&library::display_name(&flags.file)).into_owned();
        let header = format!("# Found by a search of {source}: {}\n#\n{}#\n", explored.headline(), format_story(&story, "#"));
        let mut stored = found.plan.clone();
        flags.out.iter().for_each(|out| programs::store_folder(&mut stored, out));
        let scenario = escape::log(&header).into_owned() + &plan_to_toml(&stored);
        flags.out.iter().try_for_each(|out| write_file(out, &scenario))?;
        document["counterexample"]["scenario"] = scenario.into();
        text += &format!("\n{}\n{}", format_story(&story, ""), next_steps(loader, found, flags));
    } else if question.is_none() && !matches!(explored.coverage.stop, Some(SearchStop::WrongHint(_))) {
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

/// Says from where the search starts, if a reader could expect otherwise.
fn describe_start(plan: &Plan, flags: &ExploreFlags) -> String {
    let mut text = String::new();
    let has_faults = !plan.faults.is_empty() || plan.nemesis.is_some();
    if let (Some(at), Some(initial)) = (flags.from, plan.settings.initial.as_ref()) {
        text += &format!("All nodes restart from their disks as of {}, with no message in flight:\n", Time(at));
        initial
            .by_node
            .iter()
            .for_each(|(node, state)| append_wrapped(&mut text, &format!("  {node}: "), &format!("{state:.20}")));
        text.push('\n');
    } else if flags.outcomes.is_some() && has_faults || !plan.settings.steps.is_empty() {
        text += "The search ignores the scenario's faults and steps; see --from and --crashes.\n\n";
    }
    text
}

/// Also returns the sentence that explains an interruption.
///
/// The search has a thread of its own. This one leaves it behind at a limit, because no step of a search has a bound on its time or
/// memory, and freeing the states takes long too.
fn search(
    plan: &Plan,
    seed: u64,
    flags: &ExploreFlags,
    question: Option<&Question>,
    started: Instant,
) -> Result<(Explored, &'static str), RunFailure> {
    let mut request = ExploreRequest::new(seed);
    if flags.no_reductions {
        (request.skips_idle_deliveries, request.hints) = (false, Hints::Ignore);
    } else if flags.verify_hints {
        request.hints = Hints::Verify;
    }
    let progress = progress_bar(quorate_lab_core::explore::state_limit(plan), "states at most");
    let time_limit = flags.time_limit.map_or(Duration::MAX, Duration::from_nanos);
    let time_left = move || time_limit.saturating_sub(started.elapsed());
    let lacks_memory = Arc::new(AtomicBool::new(false));
    let (bar, must_stop) = (AssertUnwindSafe(progress.clone()), lacks_memory.clone());
    let proceed = move |coverage: &Coverage| {
        ProgressBar::set_position(&bar, coverage.states);
        !time_left().is_zero() && !must_stop.load(Ordering::Relaxed)
    };
    let mut search = Search::new(plan, &request, Box::new(proceed))?;
    match question {
        Some(Question { moments: Some(moments), .. }) => search.collect_moments(moments),
        Some(question) => search.collect_outcomes(&question.subject)?,
        None => {}
    }
    let search = Arc::new(search);
    let (running, (sender, receiver)) = (search.clone(), mpsc::channel());
    let worker = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || drop(sender.send(running.run())));
    let mut gauge = memory::Gauge::default();
    let explored = loop {
        match receiver.recv_timeout(time_left().min(POLL_INTERVAL)) {
            Ok(explored) => break explored,
            Err(RecvTimeoutError::Timeout) if time_left().is_zero() => break Ok(search.abandon()),
            Err(RecvTimeoutError::Timeout) if gauge.is_scarce() => {
                lacks_memory.store(true, Ordering::Relaxed);
                break Ok(search.abandon());
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => match worker.map(JoinHandle::join) {
                Ok(Err(panic)) => resume_unwind(panic),
                // The system has refused a thread.
                _ => break search.run(),
            },
        }
    };
    progress.finish_and_clear();
    let interruption = match lacks_memory.load(Ordering::Relaxed) {
        true => "Half of the memory is used, and a table may double; raise --memory-limit, or lower a bound.",
        false => "The time is up; raise --time-limit, or lower a bound.",
    };
    Ok((explored?, interruption))
}

fn describe_blocking(Blocking { down, waited, ends_with_restart, .. }: &Blocking) -> String {
    let nodes = down.iter().map(|node| node.to_string()).collect::<Vec<_>>().join(", ");
    let remedy = match ends_with_restart {
        true => format!(" They decide after a restart of {nodes}."),
        false => String::new(),
    };
    format!(
        "The live nodes still wait after {}, although every message arrives and every timer fires.{remedy}",
        format_duration(*waited)
    )
}

fn next_steps(loader: &Loader, found: &Counterexample, flags: &ExploreFlags) -> String {
    let mut text = String::new();
    let mut add_note = |note: &str| append_wrapped(&mut text, &format!("  {:<LABEL_WIDTH$}", "Note"), note);
    if found.late_timer_count() > 0 {
        add_note(&format!(
            "Timers that fire late in this run or are overdue at its end, as on a stalled machine: {}. The violation need not depend \
             on them.",
            found.late_timer_count()
        ));
    }
    if let Some(blocking) = &found.blocking {
        add_note(&describe_blocking(blocking));
    } else if found.needs_continuation {
        add_note("The violation shows after the path, when the run goes on without further faults.");
    }
    match &flags.out {
        None => add_note("--out FILE writes this run as a scenario."),
        // The scenario went into a pipe or a device, so no command can read it again.
        Some(out) if diagram_beside(out).is_none() => {}
        Some(out) => {
            let shrink = [loader.command_start("shrink", out), vec![property_flag(found.property)]].concat();
            // Shrinking would end the run before any node can decide, which shows no blocking.
            let shrink = found.blocking.is_none().then_some(("Shrink", shrink));
            for (label, words) in std::iter::once(("Replay", loader.command_start("replay", out))).chain(shrink) {
                text += &labelled_command(label, &words);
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
