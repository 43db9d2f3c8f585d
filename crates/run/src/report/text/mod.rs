//! Renders reports as text of at most 80 columns, with the verdict first. The caller chooses whether to use colours and provides
//! the command that replays a run.

mod availability;
mod cost;
pub mod curve;
mod draws;
mod faults;
mod footnotes;
mod hosted;
mod key_metrics;
pub mod layout;
pub(crate) mod marks;
mod monitoring;
mod multi_run;
mod single_run;
mod summary;
pub mod window;

pub use key_metrics::KeyMetric;
pub use layout::Style;
use quorate_scenario::expect::judge::describe_check;
pub use quorate_scenario::numbers::format_value;
use std::borrow::Cow;
pub use summary::Overview;
pub(crate) use summary::describe_tested;
pub use summary::{describe_protocol, paragraph_with_label};

use layout::{WIDTH, heading, indent_lines, paragraph, wrap_after};
use quorate_engine::setup::StopCondition;
use quorate_engine::time::format_duration;
use quorate_harness::judge::Finding;
use quorate_harness::options::{OptionValue, table_keys};
use quorate_scenario::escape::{escape_hidden, one_line};
use quorate_scenario::expect::{Expectation, ExpectationVerdict, NotApplied, VerdictStatus};
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::Plan;

/// Formats the first line of a report: the verdict, the scenario and seeds, and the reason for the verdict.
pub fn headline(style: Style, status: VerdictStatus, subject: &str, reason: &str) -> String {
    let word = status.name().to_uppercase();
    wrap_after(&format!("{}  ", style.verdict(status, &word)), word.len() + 2, &format!("{subject}: {reason}"))
}

/// Explains a `held` verdict. If the run used a protocol variant with a planted (deliberate) mistake, points out that the
/// mistake went undetected. The correct variant is called "right".
fn describe_held(plan: &Plan, seeds: u64, summary: &str) -> String {
    match (plan.variant, seeds) {
        ("right", _) => summary.to_string(),
        (planted, 1) => format!("this seed does not expose the planted mistake {planted}; {summary}"),
        (planted, _) => format!("no seed exposes the planted mistake {planted}; {summary}"),
    }
}

fn scenario_lines(plan: &Plan, seed: Option<u64>) -> String {
    let summary = if plan.summary.is_empty() { String::new() } else { paragraph("", &plan.summary) };
    let workload = super::workload::describe_workload(plan).map(|line| paragraph("", &format!("Workload: {line}")));
    summary + &paragraph("", &describe_setting(plan, seed)) + &preset_lines(plan, seed) + &workload.unwrap_or_default()
}

/// Lists the options that presets set, one paragraph for each table.
fn preset_lines(plan: &Plan, seed: Option<u64>) -> String {
    let options = seed.map_or_else(|| plan.options.clone(), |seed| plan.options_of(seed));
    let values = plan.protocol.rules().preset_values(plan.protocol.options, &options);
    let split = |path: &'static str| path.rsplit_once('.').unwrap_or(("", path));
    let line = |values: &[(&'static str, OptionValue)]| {
        let settings: Vec<String> =
            values.iter().map(|(path, value)| format!("{} {}", split(path).1, brief_option(value))).collect();
        paragraph("", &format!("The preset of {} sets {}.", split(values[0].0).0, settings.join(", ")))
    };
    values.chunk_by(|(first, _), (second, _)| split(first).0 == split(second).0).map(line).collect()
}

/// Formats the value of an option. A long distribution, such as a list of samples, is described by its median.
fn brief_option(value: &OptionValue) -> String {
    const LENGTH_MAX: usize = 80;
    let text = quorate_scenario::resolved::layout::option_text(value);
    match value {
        OptionValue::Distribution(duration) if text.len() > LENGTH_MAX => {
            format!("with median {}", format_duration(duration.distribution().quantile(0.5) as u64))
        }
        _ => text,
    }
}

/// A run that stops at convergence may be shorter than its duration.
fn describe_duration(plan: &Plan) -> String {
    let limit = if plan.until == StopCondition::Converged { "up to " } else { "" };
    format!("{limit}{}", format_duration(plan.duration))
}

/// Describes the protocol, its options and the size of the run in one sentence. Randomised options show the value drawn for
/// `seed`, or all candidate values if `seed` is `None`.
pub fn describe_setting(plan: &Plan, seed: Option<u64>) -> String {
    let options = seed.map_or_else(|| plan.options.clone(), |seed| plan.options_of(seed));
    let option_text = |name: &str, value: &OptionValue| match plan.drawn.iter().find(|(random_name, _)| *random_name == name) {
        Some((_, values)) if seed.is_none() => values.iter().map(brief_option).collect::<Vec<_>>().join(" or "),
        _ => brief_option(value),
    };
    // The options of named tables are too many for a sentence, so it has only the names of the tables.
    let tables = table_keys(plan.protocol.options).into_iter().filter_map(|key| {
        let names: Vec<&str> = options.table_names(key).collect();
        (!names.is_empty()).then(|| format!("{key} {}", names.join(" + ")))
    });
    let own_options = options.iter().filter(|(name, _)| !options.is_in_table(name));
    let options: Vec<String> =
        own_options.map(|(name, value)| format!("{name} {}", option_text(name, &value))).chain(tables).collect();
    let mut description = plan.protocol.name.to_string();
    if !options.is_empty() {
        description += &format!(" ({})", options.join(", "));
    }
    if plan.variant != "right" {
        description += &format!(", planted mistake {}", plan.variant);
    }
    // Mention the topology only if it is not the usual full mesh.
    let topology_note = match plan.network.topology.name() {
        "mesh" => String::new(),
        name => format!(" ({name})"),
    };
    let (nodes, time) = (count_with_noun(plan.nodes.into(), "node"), describe_duration(plan));
    format!("{description}; {nodes}{topology_note}, {time} of simulated time.")
}

/// The result of a check, over one run or several.
struct CheckResult<'a> {
    name: &'static str,
    status: VerdictStatus,
    evidence: Cow<'a, str>,
    /// Whether the check was evaluated in at least one run.
    is_judged: bool,
}

/// Explains a failed or undecided verdict by its first cause (an expectation or a check) and the number of further causes. Uses
/// only the first line of the evidence, which summarises the problem.
fn describe_causes<'v>(
    plan: &Plan,
    verdict: VerdictStatus,
    expectations: impl IntoIterator<Item = &'v ExpectationVerdict>,
    checks: &[CheckResult<'_>],
) -> String {
    let expectations = plan.expectations.iter().zip(expectations).filter(|(_, result)| result.standing == verdict);
    let expectations = expectations.map(|(expectation, result)| match one_line(&expectation.text) {
        text if expectation.text == result.observed => text.into_owned(),
        text => format!("{text}: {}", result.observed),
    });
    let has_expectation =
        |check: &CheckResult<'_>| plan.expectations.iter().any(|expectation| expectation.text.trim() == check.name);
    let checks = checks.iter().filter(|check| check.status == verdict && !has_expectation(check));
    let checks = checks.map(|check| format!("{}: {}", check.name, check.evidence));
    let causes: Vec<String> = expectations.chain(checks).collect();
    let first = causes.first().and_then(|cause| cause.lines().next()).unwrap_or_default();
    match causes.len() {
        0 | 1 => first.to_string(),
        count => format!("{first}; and {} more below", count - 1),
    }
}

/// Formats the number of expectations and checks that held.
fn describe_held_counts<'v>(verdicts: impl IntoIterator<Item = &'v ExpectationVerdict>, checks: &[CheckResult<'_>]) -> String {
    let expectations = Vec::from_iter(verdicts);
    let check_count = checks.iter().filter(|check| check.is_judged).count() as u64;
    if check_count == 0 && expectations.is_empty() {
        return "only measured: nothing is expected, and no check had a case".to_string();
    }
    let judged_count = expectations.iter().filter(|verdict| !verdict.is_unjudged).count() as u64;
    format!("{} and {} held", count_with_noun(judged_count, "expectation"), count_with_noun(check_count, "check"))
}

/// Formats a titled section from the verdict lines of expectations or checks.
fn verdict_section(style: Style, title: &str, lines: impl Iterator<Item = String>) -> String {
    let lines: String = lines.collect();
    heading(style, title) + if lines.is_empty() { "  none\n" } else { &lines }
}

fn verdict_line(style: Style, status: VerdictStatus, name: &str, evidence: &str) -> String {
    marked_line(verdict_mark(style, status), name, evidence)
}

/// Formats `ok`, `FAIL` or `open` (undecided), padded to 8 columns.
fn verdict_mark(style: Style, status: VerdictStatus) -> String {
    let mark = match status {
        VerdictStatus::Held => "ok",
        VerdictStatus::Failed => "FAIL",
        VerdictStatus::Undecided => "open",
    };
    format!("  {}{}", style.verdict(status, mark), " ".repeat(6 - mark.len()))
}

/// Formats a verdict's mark, followed by the first line of `text`.
pub fn expectation_line(style: Style, status: VerdictStatus, text: &str) -> String {
    wrap_after(&verdict_mark(style, status), 8, text.lines().next().unwrap_or_default())
}

const UNJUDGED_MARK: &str = "  -     ";

/// A statistic over seeds, with the value that a single run has shown.
fn describe_shown(expectation: &Expectation, verdict: &ExpectationVerdict) -> String {
    let shown = match (expectation.claim.metric(), verdict.value) {
        (Some(metric), Some(value)) if value.is_finite() && !expectation.claim.needs_several_runs() => {
            format_value(value, metric.unit) + expectation.claim.period_suffix()
        }
        _ => verdict.observed.lines().next().unwrap_or_default().to_string(),
    };
    format!("{} is over many seeds; this one has {shown}", one_line(expectation.text.trim()))
}

fn unjudged_line(finding: &Finding) -> String {
    marked_line(UNJUDGED_MARK.to_string(), finding.check, &describe_check(finding))
}

fn not_applied_lines(plan: &Plan) -> impl Iterator<Item = String> {
    let line =
        |entry: NotApplied| marked_line(UNJUDGED_MARK.to_string(), &entry.name, &format!("{}: {entry}", NotApplied::LABEL));
    plan.not_applied().into_iter().map(line)
}

/// Formats a [`verdict_mark`], a name and the evidence on one line. Evidence that does not fit is indented below.
fn marked_line(mark: String, name: &str, evidence: &str) -> String {
    let name = one_line(name);
    let line = format!("{name}  {}", escape_hidden(evidence));
    if 8 + line.chars().count() <= WIDTH && !evidence.contains('\n') {
        return format!("{mark}{}\n", line.trim_end());
    }
    format!("{mark}{name}\n{}", indent_lines("          ", evidence))
}

fn replay_line(command: &str) -> String {
    format!("\nreplay: {command}\n")
}
