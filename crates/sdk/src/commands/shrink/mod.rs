//! `quorate shrink`: reduces a failing run to a small scenario. Also writes a diagram of the reduced run, and its story: a few
//! sentences that describe the events that led to the failure.

mod checkpoint;
mod progress;

use crate::built_in::library::{self, file_argument};
use crate::files::{diagram_beside, write_file};
use crate::flags::ShrinkFlags;
use crate::loading::{Loader, Parser, ScenarioInput, programs, scenario_file};
use crate::replacement::SHRUNK_HEADER;
use crate::resources::parallel::thread_pool;
use crate::resources::slow_build::after;
use crate::running::inputs::{self, with_inputs};
use crate::running::overview::{JournalledRun, run_with_journal, warn_unless_packets};
use crate::running::reproduction::property_flag;
use crate::running::story::{describe_run, format_story};
use crate::terminal::{
    CliError, Format, LABEL_WIDTH, PathText, Status, append_wrapped, hide_caught_panics, labelled_command, print, print_json,
    print_to_stderr, set_flags, shell_quoted, wrap_command,
};
use checkpoint::Checkpoint;
use progress::Progress;
use quorate_engine::trace::TraceSelection;
use quorate_lab_core::shrink::{HOSTED_RUNS_MAX, RUNS_MAX, Reduction, Request, first_failure, reduce};
use quorate_run::run::{RunFailure, RunReport, trace_seed};
use quorate_scenario::escape::{self, one_line};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;
use quorate_trace::diagram;
use quorate_trace::story::{Sentence, narrate, narrate_overview};
use rayon::prelude::*;
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// How many further seeds to suggest after one that shrank badly.
const SUGGESTED_SEEDS: u32 = 20;

/// How many controls the report names. The comment of the scenario has all.
const CONTROLS_SHOWN: usize = 3;

pub(crate) fn shrink_run(loader: &Loader, flags: &ShrinkFlags) -> Result<Status, CliError> {
    let scenario = ScenarioInput::new(loader, &flags.file, &flags.set);
    let (plan, texts) = scenario.load_with_texts()?;
    let mut plan = plan.applying_named(flags.property.as_deref());
    plan.relocate_traces(|file| crate::built_in::library::portable_path(Path::new(file)));
    programs::require_repetition(&plan, "shrink")?;
    let runs_max = flags.runs.unwrap_or(if plan.protocol.is_slow { HOSTED_RUNS_MAX } else { RUNS_MAX });
    let program_folder = flags.out.as_deref().and_then(|out| programs::folder_seen_from(&plan, out));
    let overrides = scenario_file::overrides(&flags.set)?;
    let holds_with = flags.holds_with.iter().map(|set| parse_holds_with(set)).collect::<Result<Vec<_>, _>>()?;
    let mut request = Request::default();
    (request.property, request.runs_max, request.source) = (flags.property.as_deref(), runs_max, Some(texts.source()));
    (request.overrides, request.holds_with, request.program_folder) = (&overrides, &holds_with, program_folder.as_deref());
    let parse_holding = || Parser::new(loader, &flags.file, &request.overrides_that_hold()).parse_and_check(texts.clone());
    let holding = (!holds_with.is_empty()).then(parse_holding).transpose()?;
    request.other_protocol = holding.as_ref().filter(|other| !std::ptr::eq(other.protocol.0, plan.protocol.0));
    let is_late = Arc::new(AtomicBool::new(flags.time_limit == Some(0)));
    let alarm = is_late.clone();
    let _timer = flags.time_limit.map(|limit| after(Duration::from_nanos(limit), move || alarm.store(true, Ordering::Relaxed)));
    request.stop = Some(&is_late);
    let checkpoint = flags.out.as_deref().and_then(Checkpoint::beside);
    let (seed, mut reduction) = hide_caught_panics(|| shrink_seeds(scenario, flags, &plan, &request, checkpoint.as_ref()))?;
    reduction.notes.extend(has_stopped(&request).then(|| "the time limit has passed, so a smaller run may exist.".to_string()));
    let shrunk = &reduction.shrunk;
    let (explanation, inputs) = with_inputs(|| explain(&shrunk.plan, &shrunk.property, flags.packets));
    let (report, story, picture) = explanation.map_err(|failure| scenario.run_error(seed, &failure))?;
    let text = header_comment(&reduction, &story, &library::display_name(&flags.file), seed)
        + &reduction.scenario
        + &inputs::to_toml(&inputs);
    let diagram = flags.out.as_deref().and_then(diagram_beside);
    flags.out.iter().try_for_each(|out| write_file(out, &text))?;
    checkpoint.into_iter().for_each(Checkpoint::remove);
    diagram.iter().try_for_each(|file| write_file(file, &picture))?;
    match (flags.format, &flags.out) {
        (Format::Json, _) => print_json(&to_json(&reduction, seed, &story, &text))?,
        (Format::Text, None) => print(&text)?,
        // The scenario went into a pipe or a device, so no command can read it again.
        (Format::Text, Some(_)) if diagram.is_none() => {}
        (Format::Text, Some(out)) => {
            let is_first_failure = first_failure(&report).as_ref() == Some(&shrunk.property);
            let steps = next_steps(loader, &reduction, out, is_first_failure);
            print(&format!("{}\n\n{}\n{steps}", headline(&reduction), format_story(&story, "")))?;
        }
    }
    print_to_stderr(&notes(scenario, flags, &reduction, seed, runs_max));
    Ok(Status::Held)
}

/// Runs the plan, and returns the story and the diagram of the failure of `property`.
fn explain<'p>(
    plan: &'p Plan,
    property: &str,
    shows_packets: bool,
) -> Result<(RunReport<'p>, Vec<Sentence>, String), RunFailure> {
    if !shows_packets
        && let Some(JournalledRun { report, run_info, overview: Some(overview) }) =
            run_with_journal(plan, plan.seed, TraceSelection::default(), Some(property))?
    {
        return Ok((report, narrate_overview(&overview, &run_info), diagram::overview_svg(&overview, &run_info)));
    }
    let (report, trace) = trace_seed(plan, plan.seed, TraceSelection::default())?;
    if shows_packets {
        warn_unless_packets(&trace);
    }
    let mut run_info = describe_run(plan, &report);
    run_info.failures.retain(|(name, _)| name == property);
    Ok((report, narrate(&trace, &run_info), diagram::svg(&trace, &run_info)))
}

fn parse_holds_with(set: &str) -> Result<Override, CliError> {
    Override::parse(set)
        .ok_or_else(|| CliError::Input(format!("--holds-with {set}: write KEY=VALUE, such as --holds-with network.loss=0")))
}

/// Shrinks the failing seeds in order, until one shrinks well. Returns the best result and the seed that it came from.
fn shrink_seeds(
    scenario: ScenarioInput<'_>,
    flags: &ShrinkFlags,
    plan: &Plan,
    request: &Request<'_>,
    checkpoint: Option<&Checkpoint>,
) -> Result<(u64, Reduction), CliError> {
    let pool = thread_pool(flags.threads)?;
    let progress = Progress::new();
    // The search is parallel but returns the lowest matching index, so the result does not depend on the number of threads.
    let find_first = |count: u64, test: &(dyn Fn(u64) -> bool + Sync)| {
        let indices = (0..count as usize).into_par_iter().by_exponential_blocks();
        let counted_test = |index: &u64| {
            progress.count_run();
            test(*index)
        };
        pool.install(|| indices.map(|index| index as u64).find_first(counted_test))
    };
    let first_seed = flags.seed.unwrap_or(plan.seed);
    let last_seed = first_seed.saturating_add(u64::from(flags.seeds) - 1);
    let rank =
        |result: &Reduction| (result.is_cut_off, !result.is_small(), result.faults + result.operations, result.shrunk.plan.nodes);
    let (mut best, mut first_error): (Option<(u64, Reduction)>, _) = (None, None);
    for seed in first_seed..=last_seed {
        if best.is_some() && has_stopped(request) {
            break;
        }
        // Further seeds must show the same failure as the first one that fails.
        let mut request = request.clone();
        request.property = request.property.or(best.as_ref().map(|(_, best)| best.shrunk.property.as_str()));
        progress.start_seed(seed);
        let on_progress = |shrunk: &_| {
            progress.set_smallest(shrunk);
            checkpoint.iter().for_each(|checkpoint| checkpoint.offer(seed, shrunk));
        };
        match reduce(plan, seed, &request, &find_first, &on_progress) {
            Ok(result) if is_good(&result) => return Ok((seed, result)),
            Ok(result) if best.as_ref().is_none_or(|(_, best)| rank(&result) < rank(best)) => best = Some((seed, result)),
            Ok(_) => {}
            // The errors about a flag mean that this seed does not show the failure.
            Err(failure) if failure.path.starts_with("--") => drop(first_error.get_or_insert(failure)),
            Err(failure) => return Err(scenario.run_error(seed, &failure)),
        }
    }
    best.ok_or_else(|| {
        let mut failure = first_error.expect("a seed without a result has an error");
        if last_seed > first_seed {
            failure.message += &format!(". The seeds up to {last_seed} have no failure to shrink either");
        }
        scenario.run_error(first_seed, &failure)
    })
}

fn has_stopped(request: &Request<'_>) -> bool {
    request.stop.is_some_and(|stop| stop.load(Ordering::Relaxed))
}

fn is_good(reduction: &Reduction) -> bool {
    reduction.is_small() && !reduction.is_cut_off
}

/// Lists the files that were written, and the commands that use them.
fn next_steps(loader: &Loader, reduction: &Reduction, out: &Path, is_first_failure: bool) -> String {
    let command = |subcommand: &str| loader.command_start(subcommand, out);
    let mut steps = vec![("Scenario", command("run"))];
    steps.extend(reduction.holds_with.first().map(|sets| ("Holds", [command("run"), set_flags(sets)].concat())));
    steps.push(("Diagram", vec![one_line(&out.with_extension("svg").to_text()).into_owned()]));
    let property = &reduction.shrunk.property;
    let mut why = command("why");
    why.extend((!is_first_failure && !property.contains('\0')).then(|| property_flag(property)));
    steps.push(("Faults", why));
    let mut text = String::new();
    append_wrapped(&mut text, &format!("  {:<LABEL_WIDTH$}", "Control"), &describe_controls(reduction, CONTROLS_SHOWN));
    if !reduction.drawn.is_empty() {
        append_wrapped(&mut text, &format!("  {:<LABEL_WIDTH$}", "Drawn"), &reduction.drawn.join("; "));
    }
    text.extend(steps.iter().map(|(label, words)| labelled_command(label, words)));
    text
}

/// Says under which changes both the original run and the small one hold.
fn describe_controls(reduction: &Reduction, shown_max: usize) -> String {
    let (shown, others) = reduction.controls.split_at(shown_max.min(reduction.controls.len()));
    if shown.is_empty() {
        return if reduction.is_guessed { "none found" } else { "not searched for; name one with --holds-with" }.to_string();
    }
    let more = if others.is_empty() { String::new() } else { format!("; {} more in the file", others.len()) };
    format!("{}{}{more}", if reduction.is_guessed { "guessed: " } else { "" }, shown.join("; "))
}

/// Formats the reasons to distrust the result. After a seed that shrank badly, suggests a command that tries others.
fn notes(scenario: ScenarioInput<'_>, flags: &ShrinkFlags, reduction: &Reduction, seed: u64, runs_max: u64) -> String {
    let mut text = String::new();
    reduction.notes.iter().for_each(|note| append_wrapped(&mut text, "note: ", note));
    if reduction.is_small() {
        return text;
    }
    let budget = if reduction.shrunk.runs >= runs_max { " The budget of runs is spent; --runs raises it." } else { "" };
    let subject = if flags.seeds > 1 { format!("the best of {} seeds, {seed},", flags.seeds) } else { format!("seed {seed}") };
    append_wrapped(&mut text, "note: ", &format!("{subject} shrank badly: {} remain.{budget}", size(reduction)));
    if flags.seeds == 1 && flags.file != Path::new("-") {
        let mut words = scenario.command_words("shrink", seed);
        words.push(format!("--seeds {SUGGESTED_SEEDS}"));
        words.extend(flags.property.as_deref().map(property_flag));
        words.extend(flags.holds_with.iter().map(|set| format!("--holds-with {}", shell_quoted(set))));
        words.extend(flags.runs.map(|runs| format!("--runs {runs}")));
        words.extend(flags.packets.then(|| "--packets".to_string()));
        words.extend(flags.out.iter().map(|out| format!("--out {}", file_argument(out))));
        text += &format!("      To try other failing seeds:\n      {}\n", wrap_command(&words, 6));
    }
    text
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

fn size(reduction: &Reduction) -> String {
    let nodes = count(reduction.shrunk.plan.nodes as usize, "node");
    format!("{}, {} and {nodes}", count(reduction.faults, "fault"), count(reduction.operations, "operation"))
}

fn headline(reduction: &Reduction) -> String {
    format!(
        "{} still fails with {}, after {} runs.",
        one_line(&reduction.shrunk.property),
        size(reduction),
        reduction.shrunk.runs
    )
}

/// Formats the comment at the top of the shrunk scenario.
fn header_comment(reduction: &Reduction, story: &[Sentence], name: &str, seed: u64) -> String {
    let mut text = format!("{SHRUNK_HEADER} {}, seed {seed}: {}\n", one_line(name), headline(reduction));
    let mut controls = String::new();
    append_wrapped(&mut controls, "Control: ", &describe_controls(reduction, usize::MAX));
    if !reduction.drawn.is_empty() {
        append_wrapped(&mut controls, "Drawn: ", &reduction.drawn.join("; "));
    }
    text.extend(controls.lines().map(|line| format!("# {line}\n")));
    if let Some(sets) = reduction.holds_with.first() {
        text += &format!("# It holds with {}\n", set_flags(sets).join(" "));
    }
    escape::log(&format!("{text}#\n{}#\n", format_story(story, "#"))).into_owned()
}

fn to_json(reduction: &Reduction, original_seed: u64, story: &[Sentence], scenario: &str) -> Value {
    let shrunk = &reduction.shrunk;
    json!({
        "property": shrunk.property,
        "seed": shrunk.plan.seed,
        "original_seed": original_seed,
        "runs": shrunk.runs,
        "faults": reduction.faults,
        "messages": shrunk.messages(),
        "operations": reduction.operations,
        "nodes": shrunk.plan.nodes,
        "small": reduction.is_small(),
        "holds_with": reduction.holds_with,
        "controls": reduction.controls,
        "controls_guessed": reduction.is_guessed,
        "drawn": reduction.drawn,
        "notes": reduction.notes,
        "story": story.iter().map(|sentence| json!({ "at_ns": sentence.at.0, "text": sentence.text })).collect::<Vec<_>>(),
        "scenario": scenario,
    })
}
