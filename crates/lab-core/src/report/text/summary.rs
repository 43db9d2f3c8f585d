//! Renders the short report, which fits one screen: the verdict, the failures with their evidence, convergence, faults and key
//! metrics. `to_text` renders the full report.

use super::key_metrics::{KeyMetric, grid, harm_fact, key_metrics, shorten, without_harm};
use super::layout::{Style, WIDTH, paragraph, table, wrap_after};
use super::{curve, describe_held, describe_held_counts, faults, hosted, monitoring, qualified_headline, verdict_mark};
use crate::escape::{escape_hidden, one_line};
use crate::expect::checks::{is_assertion, premature_metric_reason};
use crate::expect::{Claim, Comparison, Expectation, ExpectationVerdict, RunResults, Subject, VerdictStatus};
use crate::numbers;
use crate::plan::Plan;
use crate::report::access::OperationCounts;
use crate::report::parts::PartTables;
use crate::run::{Caveat, CheckSummary, MarkTally, MultiRunReport, RunReport, Unanswered, assertions, status_of_check};
use numbers::{count_with_noun, format_count, format_nanos};
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::Fault;
use quorate_engine::id::NodeId;
use quorate_engine::outcome::FaultRecord;
use quorate_harness::judge::{self, Status};

/// Character limits for the evidence of the first failure and of each further failure.
const FIRST_EVIDENCE_CHARS_MAX: usize = 300;
const FURTHER_EVIDENCE_CHARS_MAX: usize = 140;
const DRAWING_LINES_MAX: usize = 9;
const FURTHER_FAILURES_MAX: usize = 2;
const EXPECTATIONS_MAX: usize = 7;
const EXPECTATIONS_BESIDE_DRAWS_MAX: usize = 4;
/// The tables of parts leave room for this many metrics of several runs, if they can.
const METRIC_ROWS_RESERVED: usize = 4;
const METRIC_ROWS_MIN: usize = 2;
/// A chart with fewer points would add nothing to the sentence about convergence.
const CURVE_POINTS_MIN: usize = 4;

/// A check or expectation that failed or is undecided.
struct Cause {
    /// Name of the check, or `None` for an expectation.
    check: Option<&'static str>,
    /// A short statement of the problem, such as `linearizable is violated`.
    problem: String,
    /// The operations or values that demonstrate the problem. May span several lines and include a drawing.
    evidence: String,
}

/// The content of the short report, for front ends that lay it out themselves.
#[derive(Clone, PartialEq, Debug)]
pub struct Overview {
    /// The reason for the verdict, such as `linearizable is violated`.
    pub reason: String,
    /// The evidence of the failures, as indented lines. Empty if there is none.
    pub evidence: String,
    /// One `(label, sentence)` pair each for the protocol, convergence, operations, harm, omissions from the latency, an
    /// overload, the measurement window, faults, and each alert.
    pub facts: Vec<(&'static str, String)>,
    /// The most informative metrics. For several runs, the values are medians.
    pub metrics: Vec<KeyMetric>,
}

impl Overview {
    /// Renders the headline, the evidence and the facts, but not the metrics.
    fn to_text(&self, style: Style, verdict: VerdictStatus, caveat: Option<Caveat>, subject: &str) -> String {
        let facts: String = self.facts.iter().map(|(label, content)| paragraph_with_label(label, content)).collect();
        format!("{}{}\n{facts}", qualified_headline(style, verdict, caveat, subject, &self.reason), self.evidence)
    }

    fn with_worst_part(mut self, parts: &PartTables<'_>, value_of: impl Fn(&str) -> Option<f64>) -> Overview {
        let worst = parts.worst_metrics(value_of);
        self.metrics.retain(|metric| worst.iter().all(|other| other.name != metric.name));
        self.metrics.splice(..0, worst);
        self
    }
}

impl RunReport<'_> {
    /// Renders the short report, which fits on one screen.
    pub fn to_summary(&self, style: Style) -> String {
        if let Some(result) = self.as_drawn(|run| run.to_summary(style)) {
            return result;
        }
        let parts = self.part_tables();
        let overview = self.overview_beside(&parts);
        let mut text = overview.to_text(style, self.verdict, self.caveat(), &format!("{}, seed {}", self.plan.name, self.seed));
        text += &self.spread_chart();
        let metrics = without_harm(self.plan, &overview.metrics);
        let metrics = if metrics.is_empty() { String::new() } else { format!("\n{}", grid(&metrics)) };
        text += &parts.to_text(lines_max(self.verdict).saturating_sub(text.lines().count() + metrics.lines().count()));
        text + &metrics
    }

    /// Collects the content of the short report without laying it out.
    pub fn overview(&self) -> Overview {
        if let Some(result) = self.as_drawn(|run| run.overview()) {
            return result;
        }
        let parts = self.part_tables();
        self.overview_beside(&parts).with_worst_part(&parts, |name| self.metric(name))
    }

    fn overview_beside(&self, parts: &PartTables<'_>) -> Overview {
        let findings = self.causes();
        let reason = describe_findings(&findings, self.verdict).unwrap_or_else(|| {
            describe_held(self.plan, 1, &describe_held_counts(&self.expectations, &self.check_results(), self.caveat()))
        });
        let mut facts = vec![("Protocol", describe_protocol(self.plan) + &self.describe_first_leader())];
        facts.extend(super::draws::fact(self.plan));
        facts.extend(unpromised_fact(self.findings().filter(|finding| finding.status == Status::Unpromised)));
        facts.extend(self.obstacle_of_bound().map(|obstacle| ("Obstacle", obstacle)));
        // If `converges` failed, its evidence already describes the replicas' states in more detail.
        let is_convergence_violated = findings.iter().any(|finding| finding.check == Some("converges"));
        let convergence = self.describe_convergence().filter(|_| !is_convergence_violated);
        let shown_elsewhere: &[&str] = if convergence.is_some() { &["convergence.time", "convergence.after_heal"] } else { &[] };
        facts.extend(convergence.map(|content| ("Convergence", content)));
        let counts = OperationCounts::of(&self.outcome.operations);
        if counts.total > 1 || counts.ok < counts.total {
            facts.push(("Operations", super::availability::operation_counts(&counts)));
        }
        facts.extend(harm_fact(self.plan, parts, |name, unit| {
            let value = self.metric(name).filter(|value| *value > 0.0 && premature_metric_reason(name, self).is_none())?;
            Some(numbers::format_value(value, unit))
        }));
        // Without any answer, the checks that held are probably not those that the user has in mind.
        let idle = self.findings().filter(|finding| finding.status == Status::NothingSeen).map(|finding| finding.check);
        let idle: Vec<&str> = idle.filter(|check| !is_assertion(check)).collect();
        if counts.ok == 0 && !idle.is_empty() {
            facts.push(("Not judged", format!("for lack of cases: {}", idle.join(", "))));
        }
        facts.extend(assertions::fact(
            self.check_results().iter().map(|check| (check.name, check.is_judged.then_some(check.status))),
        ));
        facts.extend(hosted::facts(self.plan, |name| self.metric(name)));
        facts.extend(self.unanswered().filter(|_| counts.ok + counts.refused > 0).map(latency_fact));
        facts.extend(self.window_facts());
        facts.extend(faults::summary(self.plan, &self.outcome).map(|content| ("Faults", content)));
        facts.extend(monitoring::alert_facts(self.sampled()));
        facts.extend(default_part_fact(self.plan, parts));
        let metrics = key_metrics(self.plan, parts, shown_elsewhere, |name| self.metric(name));
        Overview { reason, evidence: describe_evidence(&findings, self.verdict), facts, metrics }
    }

    /// Returns the causes of the verdict in this order: checks other than `converges`, then `converges`, then expectations.
    fn causes(&self) -> Vec<Cause> {
        if self.verdict == VerdictStatus::Held {
            return Vec::new();
        }
        let mut checks: Vec<_> = self.checks.iter().filter(|check| status_of_check(&check.verdict) == self.verdict).collect();
        // Put `converges` last: diverged replicas are usually a consequence of another violation.
        checks.compact_sort_by_key(|check| check.name == "converges");
        let names: Vec<&str> = checks.iter().map(|check| check.name).collect();
        let check_findings = checks.iter().map(|check| Cause {
            check: Some(check.name),
            problem: format!("{} {}", check.name, describe_status(self.verdict)),
            evidence: check.verdict.evidence().to_string(),
        });
        let expectation_results = self.plan.expectations.iter().zip(&self.expectations);
        let expectation_results = expectation_results.filter(|(expectation, result)| {
            result.standing == self.verdict && !expectation.claim.check().is_some_and(|name| names.contains(&name))
        });
        check_findings.chain(expectation_results.map(|(expectation, result)| expectation_finding(expectation, result))).collect()
    }

    /// Says where the first leader was, and whether the scenario wanted it elsewhere.
    fn describe_first_leader(&self) -> String {
        let first = self.outcome.ledger.first_leader().map(|(node, _)| node);
        let missed = self.plan.settings().first_leader.filter(|placed| Some(*placed) != first);
        match (first.map(|node| locate(self.plan, node)), missed.map(|node| locate(self.plan, node))) {
            (Some(first), None) => format!("; first leader {first}"),
            (Some(first), Some(placed)) => format!("; first leader {first}, although first-leader names {placed}"),
            (None, Some(placed)) => format!("; no leader, although first-leader names {placed}"),
            (None, None) => String::new(),
        }
    }

    /// Describes when the replicas converged. Returns `None` if the run had no replicated state or no updates.
    fn describe_convergence(&self) -> Option<String> {
        let convergence = &self.outcome.convergence;
        let last_update = convergence.last_update.filter(|_| convergence.replicated)?;
        if self.plan.protocol.capabilities().is_opaque && !self.plan.has_repeated_reads() {
            return None;
        }
        let live_replicas = count_with_noun(convergence.live.into(), "live replica");
        let (Some(time), true) = (convergence.time, convergence.since.is_some()) else {
            let never = self.describe_non_convergence();
            let missing = count_with_noun(convergence.missing.into(), "acknowledged update");
            return Some(match convergence.states {
                0 | 1 => format!("{never}: {live_replicas} ended without {missing}"),
                states => format!("{never}: {live_replicas} ended in {states} different states"),
            });
        };
        if self.plan.protocol.capabilities().is_opaque {
            return Some(format!("reads show that {live_replicas} agreed at most {} after the last update", format_nanos(time)));
        }
        let mut text = format!("{live_replicas} agreed {} after the last update", format_nanos(time));
        if let (Some(after_heal), Some(healed_at)) =
            (convergence.after_heal, convergence.last_heal.filter(|healed_at| *healed_at > last_update))
        {
            let ends_outage = |fault: &Fault| matches!(fault, Fault::Heal(_) | Fault::Restart(_) | Fault::Resume(_));
            let was_last_heal = |record: &&FaultRecord| {
                ends_outage(&record.planned.fault) && record.instants.iter().any(|(at, _)| *at == healed_at)
            };
            if after_heal > 0 {
                let last_heal = self.outcome.strikes.iter().rfind(was_last_heal);
                let name = last_heal.map_or("repair", |record| record.planned.fault.name());
                text += &format!(", {} after the last {name}", format_nanos(after_heal));
            }
        }
        if convergence.missing + convergence.gone > 0 {
            text +=
                &format!(", without {}", count_with_noun((convergence.missing + convergence.gone).into(), "acknowledged update"));
        }
        Some(text)
    }

    /// Charts how the last update spread. Returns an empty string if it spread within very few rounds.
    fn spread_chart(&self) -> String {
        let Some(update) = curve::update_to_show(&self.outcome.convergence) else { return String::new() };
        if curve::rounds_to_show(&update.by_round, usize::MAX).len() < CURVE_POINTS_MIN {
            return String::new();
        }
        let update_name = if self.outcome.convergence.updates.len() == 1 { "the update" } else { "the last update" };
        let bars = curve::compact_chart(update, self.plan.nodes, self.plan.round_length(self.seed));
        format!("\n  Replicas that hold {update_name}:\n{bars}")
    }
}

impl MultiRunReport<'_> {
    /// Renders the short report, which fits on one screen.
    pub fn to_summary(&self, style: Style) -> String {
        self.to_summary_with_marks(style, &MarkTally::default())
    }

    /// Like [`MultiRunReport::to_summary`]. For a scenario with random faults, also names the marks that no run reached.
    pub fn to_summary_with_marks(&self, style: Style, marks: &MarkTally) -> String {
        let parts = self.part_tables();
        let mut overview = self.overview_beside(&parts);
        overview.facts.extend(marks.fact().filter(|_| self.plan.nemesis.is_some()));
        // The list of expectations would only repeat why several are undecided.
        if self.verdict == VerdictStatus::Undecided && matches!(self.causes()[..], [Cause { check: None, .. }, _, ..]) {
            overview.evidence.clear();
        }
        let mut text = overview.to_text(style, self.verdict, self.caveat(), &self.subject());
        text += &self.expectation_lines(style);
        let row = |metric: &KeyMetric| {
            let summary = self.summary_of(&metric.name)?;
            let values = [summary.mean, summary.p50, summary.p99].map(|value| numbers::format_value(value, metric.unit));
            Some([metric.name.clone()].into_iter().chain(values).collect())
        };
        let mut metrics = without_harm(self.plan, &overview.metrics);
        // The table of metrics also has an empty line and a heading.
        let room = |text: &str| lines_max(self.verdict).saturating_sub(text.lines().count() + 2);
        text += &parts.to_text(room(&text).saturating_sub(metrics.len().min(METRIC_ROWS_RESERVED)));
        shorten(self.plan, &mut metrics, room(&text).max(METRIC_ROWS_MIN));
        let mut rows: Vec<Vec<String>> = metrics.iter().filter_map(row).collect();
        if !rows.is_empty() {
            rows.insert(0, ["Metrics", "mean", "median", "p99"].map(String::from).to_vec());
            text.push('\n');
            text += &table(&rows);
        }
        text
    }

    /// Collects the content of the short report, except for the list of expectations.
    pub fn overview(&self) -> Overview {
        let parts = self.part_tables();
        self.overview_beside(&parts).with_worst_part(&parts, |name| self.summary_of(name).map(|summary| summary.p50))
    }

    /// Bounds the probability that a check fails, for those that never did.
    fn describe_bounds_on_failures(&self) -> Option<String> {
        let promised = self.checks.iter().filter(|check| check.unpromised_violation().is_none());
        let bounds: Vec<f64> = promised.filter_map(|check| check.failures_below).collect();
        let highest_below = |limit: f64| bounds.iter().copied().filter(|bound| *bound <= limit).reduce(f64::max);
        let percent = |bound: f64| numbers::format_number(libm::ceil(bound * 1e4) / 100.0);
        // A check that few runs have judged must not hide what is known of the others.
        let usual = highest_below(4.0 * bounds.iter().copied().reduce(f64::min)?)?;
        let scope = match bounds.iter().filter(|bound| **bound > usual).count() {
            0 => "each".to_string(),
            count => format!("each, or {}% for {count} that few runs judged", percent(highest_below(1.0)?)),
        };
        Some(format!("{} never failed: failure probability below {}% {scope} (95% confidence)", bounds.len(), percent(usual)))
    }

    fn overview_beside(&self, parts: &PartTables<'_>) -> Overview {
        let findings = self.causes();
        let reason = describe_findings(&findings, self.verdict).unwrap_or_else(|| {
            describe_held(self.plan, self.seeds, &describe_held_counts(&self.expectations, &self.check_results(), self.caveat()))
        });
        let placed = self.plan.settings().first_leader;
        let placed = placed.map_or_else(String::new, |node| format!("; first leader placed on {}", locate(self.plan, node)));
        let mut facts = vec![("Protocol", describe_protocol(self.plan) + &placed)];
        facts.extend(self.draws_fact());
        facts.extend(self.describe_bounds_on_failures().map(|content| ("Checks", content)));
        facts.extend(unpromised_fact(self.checks.iter().filter_map(CheckSummary::unpromised_violation)));
        facts.extend(self.describe_operations().map(|content| ("Operations", content)));
        facts.extend(harm_fact(self.plan, parts, |name, unit| {
            let summary = self.summary_of(name).filter(|summary| summary.max > 0.0)?;
            let [mean, max] = [summary.mean, summary.max].map(|value| numbers::format_value(value, unit));
            Some(if summary.min == summary.max { mean } else { format!("{mean} (mean; up to {max})") })
        }));
        facts.extend(assertions::fact(
            self.check_results().iter().map(|check| (check.name, check.is_judged.then_some(check.status))),
        ));
        let medians = hosted::facts(self.plan, |name| self.summary_of(name).map(|summary| summary.p50));
        facts.extend(medians.into_iter().map(|(label, sentence)| (label, sentence + " (medians over the runs)")));
        facts.extend(self.operations.as_ref().and(self.unanswered()).map(latency_fact));
        facts.extend(self.window_facts());
        facts.extend(self.alert_facts());
        facts.extend(default_part_fact(self.plan, parts));
        let metrics = key_metrics(self.plan, parts, &[], |name| self.summary_of(name).map(|summary| summary.p50));
        Overview { reason, evidence: describe_evidence(&findings, self.verdict), facts, metrics }
    }

    /// Describes the operations of the mean run by their status. Returns `None` if each run had at most one, and none failed.
    fn describe_operations(&self) -> Option<String> {
        let [ok, refused, unknown] =
            ["ops.ok", "ops.refused", "ops.unknown"].map(|name| self.summary_of(name).map_or(0.0, |summary| summary.mean));
        let (total, unsuccessful) = (ok + refused + unknown, refused + unknown);
        let format = numbers::format_number;
        if unsuccessful == 0.0 {
            return (total > 1.0).then(|| format!("{} a run, all ok", format(total)));
        }
        let statuses = [(refused, "refused"), (unknown, "unknown")].into_iter().filter(|(count, _)| *count > 0.0);
        let statuses: Vec<String> = statuses.map(|(count, status)| format!("{} {status}", format(count))).collect();
        let availability = self.summary_of("availability")?;
        let worst = Some(availability.min).filter(|min| *min < availability.max);
        // Rounded down like the share of unanswered operations, so that 100 % means all.
        let permille = unsuccessful / total * 1e3;
        let percent = if permille < 1.0 { permille } else { libm::floor(permille + 1e-9) } / 10.0;
        Some(format!(
            "{} a run, {} ({} %) not ok: {}; availability {}{}",
            format(total),
            format(unsuccessful),
            format(percent),
            statuses.join(", "),
            format(availability.mean),
            worst.map_or_else(String::new, |worst| format!(", in the worst run {}", format(worst))),
        ))
    }

    /// Returns the checks that caused the verdict. Expectations have their own section, so they are returned only if no check is
    /// responsible.
    fn causes(&self) -> Vec<Cause> {
        if self.verdict == VerdictStatus::Held {
            return Vec::new();
        }
        let mut checks: Vec<_> = self.checks.iter().filter(|check| check.standing == self.verdict).collect();
        checks.compact_sort_by_key(|check| (check.is_unreached(), check.name == "converges"));
        let finding = |check: &CheckSummary| {
            if check.is_unreached() {
                let problem = format!("no run reaches {}", check.name);
                return Cause { check: Some(check.name), problem, evidence: check.evidence.clone() };
            }
            let runs = format_count(if self.verdict == VerdictStatus::Failed { check.failed } else { check.undecided });
            let judged_runs = format_count(self.seeds - check.not_judged);
            let problem = format!("{} {} in {runs} of {judged_runs} runs", check.name, describe_status(self.verdict));
            let seed = check.first_failed_seed.map_or_else(String::new, |seed| format!("seed {seed}: "));
            Cause { check: Some(check.name), problem, evidence: format!("{seed}{}", check.evidence) }
        };
        let mut findings: Vec<Cause> = checks.into_iter().map(finding).collect();
        if findings.is_empty() {
            let expectation_results = self.plan.expectations.iter().zip(&self.expectations);
            let expectation_results = expectation_results.filter(|(_, result)| result.standing == self.verdict);
            findings.extend(expectation_results.map(|(expectation, result)| expectation_finding(expectation, result)));
        }
        findings
    }

    /// Lists the verdict of each expectation. If the list must be truncated, failed and undecided expectations come first.
    fn expectation_lines(&self, style: Style) -> String {
        if self.expectations.is_empty() {
            return String::new();
        }
        let shown_max = if self.plan.draws().is_some() { EXPECTATIONS_BESIDE_DRAWS_MAX } else { EXPECTATIONS_MAX };
        let mut ordered: Vec<_> = self.plan.expectations.iter().zip(&self.expectations).collect();
        if ordered.len() > shown_max {
            ordered.compact_sort_by_key(|(_, result)| result.standing == VerdictStatus::Held);
        }
        let mut text = "\n  Expectations\n".to_string();
        for (expectation, result) in ordered.iter().take(shown_max) {
            let observation = match (result.standing, &expectation.claim) {
                (_, claim) if claim.event_rate().is_some() => Some(result.observed.clone()),
                (
                    VerdictStatus::Held,
                    Claim::Compare(Comparison { subject: subject @ (Subject::Statistic(..) | Subject::Operations(_)), .. }),
                ) => result.value.map(|value| numbers::format_value(value, subject.unit())),
                (VerdictStatus::Held, _) => None,
                _ => {
                    let without_example = result.observed.split("; in the first: ").next();
                    without_example.map(|observed| truncate_at_word(observed, FURTHER_EVIDENCE_CHARS_MAX))
                }
            };
            let observation = observation.map_or_else(String::new, |observed| format!(": {observed}"));
            let line = format!("{}{observation}", one_line(expectation.text.trim()));
            text += &wrap_after(&verdict_mark(style, result.standing), 8, &line);
        }
        match ordered.len().saturating_sub(shown_max) {
            0 => text,
            more => text + &format!("  and {} more\n", format_count(more as u64)),
        }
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

/// Tables lose rows beyond this length. The suggested commands need the rest of a screen of 32 lines.
fn lines_max(verdict: VerdictStatus) -> usize {
    if verdict == VerdictStatus::Failed { 24 } else { 27 }
}

/// Warns of the first expectation that judges only one of several parts, although it names none.
fn default_part_fact(plan: &Plan, parts: &PartTables<'_>) -> Option<(&'static str, String)> {
    let mut referenced = plan.expectations.iter().filter_map(|expectation| expectation.claim.metric());
    Some(("Note", referenced.find_map(|metric| parts.describe_default(&metric.name))?))
}

fn latency_fact(unanswered: Unanswered) -> (&'static str, String) {
    ("Latency", unanswered.to_string())
}

/// Returns the verb phrase for a check or expectation that did not hold.
fn describe_status(verdict: VerdictStatus) -> &'static str {
    match verdict {
        VerdictStatus::Undecided => "is undecided",
        _ => "is violated",
    }
}

/// Builds the finding for an expectation that did not hold, with the measured value if there is one.
fn expectation_finding(expectation: &Expectation, result: &ExpectationVerdict) -> Cause {
    let (text, evidence) = (one_line(expectation.text.trim()), result.observed.clone());
    if result.standing == VerdictStatus::Undecided {
        return Cause { check: None, problem: format!("{text} is undecided"), evidence };
    }
    match (&expectation.claim, result.value.filter(|value| value.is_finite())) {
        (Claim::Compare(comparison), Some(value)) => {
            let per_hour = if expectation.claim.event_rate().is_some() { "/h" } else { "" };
            let value = numbers::format_value(value, comparison.subject.unit()) + per_hour;
            Cause { check: None, problem: format!("expected {text}, measured {value}"), evidence: String::new() }
        }
        _ => Cause { check: None, problem: format!("expected {text}"), evidence },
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

/// Formats the evidence: in detail for the first finding, briefly for the next few.
fn describe_evidence(findings: &[Cause], verdict: VerdictStatus) -> String {
    let Some((first, further_findings)) = findings.split_first() else { return String::new() };
    let mut text = String::new();
    if !first.evidence.is_empty() {
        text.push('\n');
        let mut evidence_lines = first.evidence.lines();
        text += &paragraph("  ", &truncate_at_word(evidence_lines.next().unwrap_or_default(), FIRST_EVIDENCE_CHARS_MAX));
        // The first line of the evidence states the problem. If an indented drawing follows, show the drawing and the caption
        // line above it. Otherwise show only the second line.
        let rest: Vec<&str> = evidence_lines.collect();
        let is_quote = |line: &&str| line.starts_with("  | ");
        if let Some(last) = rest.iter().rposition(is_quote).filter(|_| rest.get(1).is_some_and(is_quote)) {
            // Of the streams of a program, the ends matter.
            let blocks = rest[..=last].chunk_by(|line, next| is_quote(line) == is_quote(next));
            let lines = blocks.flat_map(|block| &block[block.len().saturating_sub(DRAWING_LINES_MAX)..]);
            text.extend(lines.map(|line| format_drawing_line(line)));
        } else if let Some(drawing_start) = rest.iter().position(|line| line.starts_with(' ')) {
            let drawn = rest[drawing_start..].iter().take_while(|line| line.starts_with(' ')).take(DRAWING_LINES_MAX);
            let caption = rest[drawing_start.saturating_sub(1)..drawing_start].iter();
            text += &caption.chain(drawn).map(|line| format_drawing_line(line)).collect::<String>();
        } else if let Some(line) = rest.first() {
            text += &paragraph("  ", &truncate_at_word(line, FIRST_EVIDENCE_CHARS_MAX));
        }
    }
    if !further_findings.is_empty() {
        text += "\n  Also:\n";
    }
    for finding in further_findings.iter().take(FURTHER_FAILURES_MAX) {
        let content = match finding.evidence.lines().next() {
            Some(line) => format!("{}: {line}", finding.problem),
            None => finding.problem.clone(),
        };
        text += &paragraph("  - ", &truncate_at_word(&content, FURTHER_EVIDENCE_CHARS_MAX));
    }
    match further_findings.len().saturating_sub(FURTHER_FAILURES_MAX) {
        0 => text,
        more => text + &format!("  - and {}\n", count_further(more, verdict)),
    }
}

/// Formats one line of a drawing, wrapping it only if it is too wide.
fn format_drawing_line(line: &str) -> String {
    if line.chars().count() + 2 > WIDTH { paragraph("    ", line.trim_start()) } else { format!("  {}\n", escape_hidden(line)) }
}

/// Truncates text at a word boundary to at most `chars_max` characters, and appends an ellipsis.
fn truncate_at_word(text: &str, chars_max: usize) -> String {
    let Some((end, _)) = text.char_indices().nth(chars_max) else { return text.to_string() };
    let cut = if text[end..].starts_with(' ') { end } else { text[..end].rfind(' ').unwrap_or(end) };
    format!("{} …", text[..cut].trim_end_matches([',', ' ']))
}

/// Describes the protocol, its planted (deliberate) mistake if any, and the size of the run. The correct variant is "right".
pub(crate) fn describe_protocol(plan: &Plan) -> String {
    let variant = if plan.variant == "right" { String::new() } else { format!(" (planted mistake: {})", plan.variant) };
    let nodes = count_with_noun(plan.nodes.into(), "node");
    let name = if plan.protocol.capabilities().starts_programs {
        hosted::describe_program(plan)
    } else {
        plan.protocol.name.to_string()
    };
    format!("{name}{variant}, {nodes}, {} simulated", super::describe_duration(plan))
}

/// Names a node and the region in which it starts.
fn locate(plan: &Plan, node: NodeId) -> String {
    let region = plan.regions.iter().find(|region| region.nodes.contains(node));
    region.map_or_else(|| node.to_string(), |region| format!("{node} in {}", region.name))
}

pub(crate) fn paragraph_with_label(label: &str, content: &str) -> String {
    paragraph(&format!("  {label:<13}"), content)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(findings: &[(&str, &str)], expected: &str) {
        let finding = |(problem, evidence): &(&str, &str)| Cause {
            check: None,
            problem: problem.to_string(),
            evidence: evidence.to_string(),
        };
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

    #[test]
    fn long_texts_are_cut_between_words() {
        assert_eq!(truncate_at_word("one, two, three", 9), "one, two …");
        assert_eq!(truncate_at_word("one, two", 9), "one, two");
        assert_eq!(truncate_at_word("ééééé", 3), "ééé …");
    }
}
