//! `quorate shrink`: reduces a failing run to a small scenario. Also writes a diagram of the reduced run, and its story: a few
//! sentences that describe the events that led to the failure.

use crate::command_line::{program, shell_quoted};
use crate::files::{diagram_beside, write_file};
use crate::flags::{Format, ShrinkFlags};
use crate::layout::append_wrapped;
use crate::library;
use crate::output::{CliError, Status, print, print_json};
use crate::parallel::thread_pool;
use crate::run::run_error;
use crate::scenario_file;
use crate::trace::describe_run;
use quorate_engine::time::format_duration;
use quorate_engine::trace::TraceSelection;
use quorate_harness::registry::Registry;
use quorate_lab::run::trace_seed;
use quorate_lab::shrink::{Shrunk, shrink_with};
use quorate_trace::diagram;
use quorate_trace::story::{Sentence, narrate};
use rayon::prelude::*;
use serde_json::{Value, json};

pub(crate) fn shrink_run(registry: &Registry, flags: &ShrinkFlags) -> Result<Status, CliError> {
    let plan = scenario_file::load(registry, &flags.file, &flags.set)?;
    let seed = flags.seed.unwrap_or(plan.seed);
    let pool = thread_pool(flags.threads)?;
    // The search is parallel but returns the lowest matching index, so the result does not depend on the number of threads.
    let find_first = |count: u64, test: &(dyn Fn(u64) -> bool + Sync)| {
        let indices = (0..count as usize).into_par_iter().by_exponential_blocks();
        pool.install(|| indices.map(|index| index as u64).find_first(|index| test(*index)))
    };
    let to_cli_error = |failure| run_error(&flags.file, &flags.set, seed, &failure);
    let shrunk = shrink_with(&plan, seed, flags.property.as_deref(), flags.runs, &find_first).map_err(to_cli_error)?;
    let (report, trace) = trace_seed(&shrunk.plan, shrunk.plan.seed, TraceSelection::default()).map_err(to_cli_error)?;
    let mut run_info = describe_run(&shrunk.plan, &report);
    run_info.failures.retain(|(property, _)| *property == shrunk.property);
    let story = narrate(&trace, &run_info);
    let text =
        format!("{}{}", header_comment(&headline(&shrunk), &story, &library::display_name(&flags.file), seed), shrunk.scenario());
    let diagram = flags.out.as_deref().and_then(diagram_beside);
    flags.out.iter().try_for_each(|out| write_file(out, &text))?;
    diagram.iter().try_for_each(|file| write_file(file, &diagram::svg(&trace, &run_info)))?;
    match (flags.format, &flags.out) {
        (Format::Json, _) => print_json(&to_json(&shrunk, &story, &text))?,
        (Format::Text, None) => print(&text)?,
        // The scenario went into a pipe or a device, so no command can read it again.
        (Format::Text, Some(_)) if diagram.is_none() => {}
        (Format::Text, Some(out)) => {
            let mut summary = format!("{}\n\n{}\n", headline(&shrunk), format_story(&story, ""));
            let file = shell_quoted(&out.display().to_string());
            let diagram = out.with_extension("svg").display().to_string();
            for (label, value) in [
                ("Scenario", format!("{} run {file}", program())),
                ("Diagram", diagram),
                ("Faults", format!("{} why {file}", program())),
            ] {
                summary += &format!("  {label:<13}{value}\n");
            }
            print(&summary)?;
        }
    }
    Ok(Status::Held)
}

fn headline(shrunk: &Shrunk) -> String {
    let count = |number: usize, noun: &str| format!("{number} {noun}{}", if number == 1 { "" } else { "s" });
    format!(
        "{} still fails with {}, {} and {}, after {} runs.",
        shrunk.property,
        count(shrunk.faults(), "fault"),
        count(shrunk.operations(), "operation"),
        count(shrunk.plan.nodes as usize, "node"),
        shrunk.runs
    )
}

/// Formats the story with timestamps, starting each line with `line_prefix`.
fn format_story(story: &[Sentence], line_prefix: &str) -> String {
    let mut text = String::new();
    for Sentence { at, text: sentence } in story {
        append_wrapped(&mut text, &format!("{:>10}  ", format_duration(at.0 / 1_000 * 1_000)), sentence);
    }
    text.lines().map(|line| format!("{line_prefix}{line}\n")).collect()
}

/// Formats the comment at the top of the shrunk scenario.
fn header_comment(headline: &str, story: &[Sentence], name: &str, seed: u64) -> String {
    format!("# Shrunk from {name}, seed {seed}: {headline}\n#\n{}#\n", format_story(story, "#"))
}

fn to_json(shrunk: &Shrunk, story: &[Sentence], scenario: &str) -> Value {
    json!({
        "property": shrunk.property,
        "seed": shrunk.plan.seed,
        "runs": shrunk.runs,
        "faults": shrunk.faults(),
        "messages": shrunk.messages(),
        "operations": shrunk.operations(),
        "nodes": shrunk.plan.nodes,
        "story": story.iter().map(|sentence| json!({ "at_ns": sentence.at.0, "text": sentence.text })).collect::<Vec<_>>(),
        "scenario": scenario,
    })
}
