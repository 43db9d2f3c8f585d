//! Renders the short report: the verdict, the failures with their evidence, up to three sentences, a table of measures, and any
//! warnings. `to_text` renders the full report.

mod after_heal;
pub(super) mod headlines;
mod many_runs;
mod one_run;
mod rows;

use super::key_metrics::KeyMetric;
use super::layout::{WIDTH, paragraph};
use super::{CheckResult, hosted};
use crate::estimate::Estimate;
use crate::report::parts::PartTables;
use crate::value::{Unanswered, refused_percent};
use numbers::count_with_noun;
use quorate_engine::abridge::abridge;
use quorate_engine::id::NodeId;
use quorate_engine::time::seconds;
use quorate_harness::delivery_order::DeliveryOrder;
use quorate_harness::judge::{self};
use quorate_harness::orders::promised_order;
use quorate_scenario::escape::{escape_hidden, one_line};
use quorate_scenario::expect::checks::TESTED;
use quorate_scenario::expect::{Claim, Expectation, ExpectationVerdict, VerdictStatus};
use quorate_scenario::numbers;
use quorate_scenario::plan::Plan;

/// Character limits for the evidence of the first failure and of each further failure.
const FIRST_EVIDENCE_CHARS_MAX: usize = 300;
const FURTHER_EVIDENCE_CHARS_MAX: usize = 200;
const DRAWING_LINES_MAX: usize = 9;
const FURTHER_FAILURES_MAX: usize = 2;

/// A check or expectation that failed or is undecided.
struct Cause {
    /// Name of the check, or `None` for an expectation.
    check: Option<&'static str>,
    /// A short statement of the problem, such as `linearizable is violated`.
    problem: String,
    /// The operations or values that demonstrate the problem. May span several lines and include a drawing.
    evidence: String,
    /// What a violated check requires.
    rule: Option<&'static str>,
    /// A line on the circumstances.
    context: Option<String>,
}

impl Cause {
    fn new(check: Option<&'static str>, problem: String, evidence: String) -> Cause {
        Cause { check, problem, evidence, rule: None, context: None }
    }

    /// A check with this verdict.
    fn of_check(plan: &Plan, name: &'static str, verdict: VerdictStatus, problem: String, evidence: String) -> Cause {
        let problem = if name == TESTED { "the scenario was not tested as written".to_string() } else { problem };
        // The checks of a user's own code have one summary for all, and their evidence quotes that code.
        let has_rule = verdict == VerdictStatus::Failed && !plan.protocol.has_outside_code;
        let info = plan.protocol.all_checks().find(|check| check.name == name);
        Cause { rule: info.filter(|_| has_rule).map(|check| check.summary), ..Cause::new(Some(name), problem, evidence) }
    }
}

/// Names the orders of delivery that held: the one that the protocol promises, and those that the scenario expects.
fn order_fact(plan: &Plan, checks: &[CheckResult<'_>]) -> Option<(&'static str, String)> {
    let has_held = |name| checks.iter().any(|check| check.name == name && check.is_judged && check.status == VerdictStatus::Held);
    let promised = promised_order(plan.protocol.rules()).filter(|_| has_held("ordered"));
    let held = DeliveryOrder::ALL.into_iter().filter(|order| promised == Some(*order) || has_held(order.check()));
    let names = Vec::from_iter(held.map(DeliveryOrder::adjective));
    let (last, others) = names.split_last()?;
    let others = if others.is_empty() { String::new() } else { others.join(", ") + " and " };
    Some(("Order", format!("{others}{last} order held")))
}

/// The content of the short report, for front ends that lay it out themselves.
#[derive(Clone, PartialEq, Debug)]
pub struct Overview {
    /// The reason for the verdict, such as `linearizable is violated`.
    pub reason: String,
    /// The evidence of the failures, as indented lines. Empty if there is none.
    pub evidence: String,
    /// One `(label, text)` pair for each sentence, headline measure and warning.
    pub facts: Vec<(&'static str, String)>,
    /// The most informative metrics. For several runs, the values are medians.
    pub metrics: Vec<KeyMetric>,
}

impl Overview {
    fn with_worst_part(mut self, parts: &PartTables<'_>, value_of: impl Fn(&str) -> Option<f64>) -> Overview {
        let worst = parts.worst_metrics(value_of);
        self.metrics.retain(|metric| worst.iter().all(|other| other.name != metric.name));
        self.metrics.splice(..0, worst);
        self
    }
}

/// Names the violated checks that do not fail the run, so that nobody takes "held" to cover them, and gives the reason of the first.
fn unpromised_fact(findings: impl Iterator<Item = judge::Finding>) -> Option<(&'static str, String)> {
    let findings: Vec<judge::Finding> = findings.collect();
    let (first, names) = (findings.first()?, findings.iter().map(|finding| finding.check).collect::<Vec<_>>().join(", "));
    let subject =
        if findings.iter().all(|finding| finding.reason == first.reason) { String::new() } else { format!("{}: ", first.check) };
    Some(("Anomalies", format!("violated, but not promised: {names} ({subject}{})", first.reason)))
}

/// Names the expectations that do not apply. Neighbours with the same reason share it.
fn not_applied_fact(plan: &Plan) -> Option<(&'static str, String)> {
    let entries = plan.not_applied();
    let groups = entries.chunk_by(|one, other| one.reason == other.reason).map(|group| {
        let names: Vec<&str> = group.iter().map(|entry| entry.name.as_str()).collect();
        format!("{} ({})", names.join(", "), group[0].reason)
    });
    let list = groups.collect::<Vec<_>>().join("; ");
    (!list.is_empty()).then(|| ("Expected", format!("not applied: {}", quorate_scenario::escape::one_line(&list))))
}

/// With the suggested commands, a report then has 20 lines.
const LINES_MAX: usize = 16;

/// Each sentence begins a line.
fn sentence_lines(sentences: &[(&'static str, String)]) -> String {
    sentences.iter().fold("\n".to_string(), |text, (_, sentence)| text + &paragraph("  ", sentence))
}

/// Warns of the first expectation that judges only one of several parts, although it names none.
fn default_part_fact(plan: &Plan, parts: &PartTables<'_>) -> Option<(&'static str, String)> {
    let mut referenced = plan.measured_expectations().into_iter().flat_map(|expectation| expectation.claim.inputs());
    Some(("Note", referenced.find_map(|metric| parts.describe_default(&metric.name))?))
}

fn latency_fact(unanswered: Unanswered) -> (&'static str, String) {
    ("Latency", unanswered.to_string())
}

fn refusals_fact(ok: f64, refused: f64) -> Option<(&'static str, String)> {
    // A run without any success says so elsewhere.
    let percent = refused_percent(ok, refused).filter(|_| ok > 0.0)?;
    Some(("Latency", format!("includes refusals, which are {percent} % of the answers")))
}

/// Returns the verb phrase for a check or expectation that did not hold.
fn describe_status(verdict: VerdictStatus) -> &'static str {
    match verdict {
        VerdictStatus::Undecided => "is undecided",
        _ => "is violated",
    }
}

/// Builds the finding for an expectation that did not hold, with the measured value if there is one.
fn expectation_finding(expectation: &Expectation, result: &ExpectationVerdict, estimate: Option<&Estimate>) -> Cause {
    let (text, evidence) = (one_line(expectation.text.trim()), result.observed.clone());
    if result.standing == VerdictStatus::Undecided {
        return Cause::new(None, format!("{text} is undecided"), evidence);
    }
    // The evidence explains a value that has remarks.
    let is_plain = estimate.is_none_or(|estimate| estimate.coverage.is_complete());
    match (&expectation.claim, result.value.filter(|value| value.is_finite() && is_plain)) {
        (Claim::Compare(comparison), Some(value)) if !expectation.claim.is_condition() => {
            let value = numbers::format_value(value, comparison.subject.unit()) + expectation.claim.period_suffix();
            Cause::new(None, format!("expected {text}, measured {value}"), String::new())
        }
        _ => Cause::new(None, format!("expected {text}"), evidence),
    }
}

/// Describes the first finding and counts the rest. Returns `None` if there are no findings.
fn describe_findings(findings: &[Cause], verdict: VerdictStatus) -> Option<String> {
    let (first, others) = findings.split_first()?;
    Some(match others.len() {
        0 => first.problem.clone(),
        count => format!("{}, and {}", first.problem, count_further(count, verdict)),
    })
}

fn count_further(count: usize, verdict: VerdictStatus) -> String {
    count_with_noun(count as u64, if verdict == VerdictStatus::Undecided { "more undecided result" } else { "more failure" })
}

/// Formats the evidence: in detail for the first finding, briefly for the next few. Further checks are only named.
fn describe_evidence(findings: &[Cause], verdict: VerdictStatus) -> String {
    let Some((first, further_findings)) = findings.split_first() else { return String::new() };
    let mut text = String::new();
    if !first.evidence.is_empty() {
        text.push('\n');
        text.extend(first.rule.map(|rule| paragraph("  the rule: ", rule)));
        let mut evidence_lines = first.evidence.lines();
        text += &paragraph("  ", &abridge(evidence_lines.next().unwrap_or_default(), FIRST_EVIDENCE_CHARS_MAX));
        // The first line of the evidence states the problem. If an indented drawing follows, show the drawing and the caption
        // line above it. Otherwise show only the second line.
        let rest: Vec<&str> = evidence_lines.collect();
        let is_quote = |line: &&str| line.starts_with("  | ");
        if let Some(last) = rest.iter().rposition(is_quote).filter(|_| rest.get(1).is_some_and(is_quote)) {
            // Of the streams of a program, the ends matter.
            let blocks = rest[..=last].chunk_by(|line, next| is_quote(line) == is_quote(next));
            text.extend(blocks.flat_map(abridge_quote).map(format_drawing_line));
        } else if let Some(drawing_start) = rest.iter().position(|line| line.starts_with(' ')) {
            // A drawing ends with the operation that is at fault.
            let drawn = &rest[drawing_start..];
            let drawn = &drawn[..drawn.iter().take_while(|line| line.starts_with(' ')).count()];
            let is_cut = drawn.len() > DRAWING_LINES_MAX;
            let drawn = is_cut
                .then_some(&"  …")
                .into_iter()
                .chain(&drawn[drawn.len().saturating_sub(DRAWING_LINES_MAX - usize::from(is_cut))..]);
            let caption = rest[drawing_start.saturating_sub(1)..drawing_start].iter();
            text += &caption.chain(drawn).map(|line| format_drawing_line(line)).collect::<String>();
        } else if let Some(line) = rest.first() {
            text += &paragraph("  ", &abridge(line, FIRST_EVIDENCE_CHARS_MAX));
        }
    }
    text.extend(first.context.iter().map(|context| paragraph("  ", context)));
    if !further_findings.is_empty() {
        text += "\n  Also:\n";
    }
    for finding in further_findings.iter().take(FURTHER_FAILURES_MAX) {
        let content = match finding.evidence.lines().next() {
            Some(line) => format!("{}: {line}", finding.problem),
            None => finding.problem.clone(),
        };
        text += &paragraph("  - ", &abridge(&content, FURTHER_EVIDENCE_CHARS_MAX));
    }
    let rest = further_findings.get(FURTHER_FAILURES_MAX..).unwrap_or_default();
    let (checks, expectations): (Vec<&Cause>, Vec<&Cause>) = rest.iter().partition(|finding| finding.check.is_some());
    text.extend(checks.iter().map(|finding| paragraph("  - ", &finding.problem)));
    text.extend((!expectations.is_empty()).then(|| format!("  - and {}\n", count_further(expectations.len(), verdict))));
    text
}

/// Keeps the end of a stream. Earlier lines about an error displace some of it, since a test runner ends with its statistics.
fn abridge_quote<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(DRAWING_LINES_MAX));
    let is_error = |line: &&&str| line.to_ascii_lowercase().contains("error");
    let errors: Vec<&str> =
        earlier.iter().filter(is_error).filter(|_| !last.iter().any(|line| is_error(&line))).take(3).copied().collect();
    errors.iter().chain(&last[errors.len()..]).copied().collect()
}

/// Formats one line of a drawing, wrapping it only if it is too wide.
fn format_drawing_line(line: &str) -> String {
    if line.chars().count() + 2 > WIDTH { paragraph("    ", line.trim_start()) } else { format!("  {}\n", escape_hidden(line)) }
}

/// The protocol or program, with any planted (deliberate) mistake. The correct variant is "right".
pub(crate) fn describe_tested(plan: &Plan) -> String {
    let variant = if plan.variant == "right" { String::new() } else { format!(" (planted mistake: {})", plan.variant) };
    let name = if plan.protocol.starts_programs { hosted::describe_program(plan) } else { plan.protocol.name.to_string() };
    name + &variant
}

/// Adds the size of the run.
pub fn describe_protocol(plan: &Plan) -> String {
    let nodes = count_with_noun(plan.nodes.into(), "node");
    format!("{}, {nodes}, {} simulated", describe_tested(plan), super::describe_duration(plan))
}

/// Names a node and the region in which it starts.
pub(super) fn locate(plan: &Plan, node: NodeId) -> String {
    let region = plan.regions.iter().find(|region| region.nodes.contains(node));
    region.map_or_else(|| node.to_string(), |region| format!("{node} in {}", region.name))
}

pub fn paragraph_with_label(label: &str, content: &str) -> String {
    paragraph(&format!("  {label:<13}"), content)
}

/// Says so if the open work took more than a tenth of the duration. `bound` precedes the time.
fn rest_fact(plan: &Plan, rest_time_s: Option<f64>, bound: &str) -> Option<(&'static str, String)> {
    let time = numbers::format_seconds(rest_time_s.filter(|time| *time > seconds(plan.duration) / 10.0)?);
    Some(("Rest", format!("the open work took {bound}{time} after the duration (rest.time)")))
}
#[cfg(test)]
mod tests {
    use super::*;

    fn check(findings: &[(&str, &str)], expected: &str) {
        let finding = |(problem, evidence): &(&str, &str)| Cause::new(None, problem.to_string(), evidence.to_string());
        assert_eq!(describe_evidence(&findings.iter().map(finding).collect::<Vec<_>>(), VerdictStatus::Failed), expected);
    }

    #[test]
    fn evidence_keeps_its_first_line_and_its_drawing() {
        let drawn =
            "a read fits into no order\n9 operations had ended\nthese are a violation:\n  p1  |-read 1-|\n  p2 |-write 2-|\nmore";
        check(
            &[("linearizable is violated", drawn)],
            "\n  a read fits into no order\n  these are a violation:\n    p1  |-read 1-|\n    p2 |-write 2-|\n",
        );
        check(&[("x is violated", "one"), ("y is violated", "two\nthree")], "\n  one\n\n  Also:\n  - y is violated: two\n");
        check(&[("expected a <= 1, measured 2", "")], "");
        check(&[], "");
    }
}
