//! The words that accompany the diagram of a run.

use crate::terminal::append_wrapped;
use quorate_engine::time::format_duration;
use quorate_engine::trace::Trace;
pub(crate) use quorate_playground::pictures::describe_run;
use quorate_run::report::steps::describe_steps;
use quorate_run::report::synopsis::Synopsis;
use quorate_run::run::RunReport;
use quorate_scenario::escape;
use quorate_trace::RunInfo;
use quorate_trace::story::Sentence;
use quorate_trace::story::steps::{describe_final_states, narrate_steps};

/// Formats the story with timestamps, starting each line with `line_prefix`.
pub(crate) fn format_story(story: &[Sentence], line_prefix: &str) -> String {
    let mut text = String::new();
    for Sentence { at, text: sentence } in story {
        append_wrapped(&mut text, &format!("{:>10}  ", format_duration(at.0 / 1_000 * 1_000)), sentence);
    }
    text.lines().map(|line| format!("{line_prefix}{line}\n")).collect()
}

/// The text of `trace --to text`.
pub(crate) fn tell_run(trace: &Trace, run_info: &RunInfo, report: &RunReport<'_>) -> String {
    let mut text = format!("{}, {}, seed {}: {}\n", run_info.protocol, run_info.name, run_info.seed, report.verdict.name());
    describe_steps(report.plan, &report.outcome).iter().for_each(|steps| append_wrapped(&mut text, "Steps: ", steps));
    text += &format!("\n{}", format_story(&narrate_steps(trace, run_info), ""));
    let is_whole = trace.selection.until.0 >= report.plan.duration;
    for (_, ending) in Synopsis::of(report).sentences.iter().filter(|(label, _)| *label == "Ending" && is_whole) {
        text.push('\n');
        append_wrapped(&mut text, "", ending);
    }
    let states = describe_final_states(trace);
    if !states.is_empty() {
        let moment = if is_whole { "the end".to_string() } else { trace.selection.until.to_string() };
        text += &format!("\nState at {moment}\n");
        states.iter().for_each(|(nodes, state)| append_wrapped(&mut text, "  ", &format!("{nodes}: {state}")));
    }
    escape::log(&text).into_owned()
}
