//! Renders the full text report for a single run.

use super::footnotes::Marks;
use super::key_metrics::is_by_access;
use super::key_metrics::is_unused_feature;
use super::layout::{Style, heading, paragraph};
use super::{
    CheckResult, UNJUDGED_MARK, availability, cost, curve, describe_causes, describe_held, describe_held_counts, describe_shown,
    faults, headline, marked_line, monitoring, not_applied_lines, replay_line, scenario_lines, unjudged_line, verdict_line,
    verdict_section, window,
};
use crate::report::access::summarise_latencies;
use crate::report::access::{self, OperationCounts};
use crate::report::operations_over_time::OperationsOverTime;
use crate::report::section::{Part, Section};
use crate::report::synopsis::Synopsis;
use crate::run::RunReport;
use crate::value::MARK;
use quorate_engine::collections::CompactSort;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::format_duration;
use quorate_engine::workload::Access;
use quorate_harness::judge::Status;
use quorate_harness::judge::describe;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::metrics::analysis::operations::message_delays;
use quorate_scenario::metrics::analysis::sides::Sides;
use quorate_scenario::metrics::general::convergence::is_required;
use quorate_scenario::metrics::general::rest::has_unreported_updates;
use quorate_scenario::metrics::{self, Metric, Unit};
use quorate_scenario::numbers::{self, count_with_noun, format_count, format_nanos};
use serde_json::Value;

impl RunReport<'_> {
    /// Renders the full report. `replay_command` is the command line that replays this seed.
    pub fn to_text(&self, style: Style, replay_command: &str) -> String {
        if let Some(result) = self.as_drawn(|run| run.to_text(style, replay_command)) {
            return result;
        }
        let subject = format!("{}, seed {}", self.plan.name, self.seed);
        let mut text = headline(style, self.verdict, &subject, &self.reason());
        text += &scenario_lines(self.plan, Some(self.seed));
        text.extend(crate::report::steps::describe_steps(self.plan, &self.outcome).map(|line| paragraph("Steps: ", &line)));
        let first_leader = self.outcome.first_leader;
        text.extend(first_leader.map(|(node, _)| paragraph("First leader: ", &super::summary::locate(self.plan, node))));
        let Synopsis { safety, progress, .. } = Synopsis::of(self);
        text += &paragraph("Safety: ", &safety.text);
        text += &paragraph("Progress: ", &progress.text);
        text.extend(super::draws::section(self.plan).map(|section| section.to_text(style)));
        text.extend(crate::report::data_files::section(self.plan).map(|section| section.to_text(style)));
        text += &self.convergence().to_text(style);
        text += &cost::section(self).to_text(style);
        text += &faults::sections(self.plan, &self.outcome).iter().map(|faults| faults.to_text(style)).collect::<String>();
        text += &self.operations().to_text(style);
        text.extend(monitoring::sections(self.sampled()).iter().map(|section| section.to_text(style)));
        text += &self.verdicts(style);
        text.extend(self.whole().state_difference.iter().map(|line| paragraph("  The states differ in ", line)));
        text += &self.metrics().to_text(style);
        text += &evidence_section(style, &self.evidence);
        let outcome = &self.outcome;
        let (ended, reason) = (numbers::format_seconds(self.ending().at.seconds()), self.ending().cause());
        let events = count_with_noun(outcome.events, "event");
        let rest = match self.whole().end() {
            end if end > outcome.end() => format!(", and went on until {} to finish its work", format_nanos(end.0)),
            _ => String::new(),
        };
        text += &format!("\nThe run ended at {ended} ({reason}) after {events}{rest}.\ndigest {}\n", outcome.digest);
        text + &replay_line(replay_command)
    }

    /// Returns all sections of the report except those with the verdicts of expectations and checks.
    pub fn sections(&self) -> Vec<Section> {
        let mut sections = vec![cost::section(self), self.operations()];
        sections.extend(faults::sections(self.plan, &self.outcome));
        sections.extend(monitoring::sections(self.sampled()));
        sections.extend([self.convergence(), self.metrics()]);
        sections.extend(crate::report::data_files::section(self.plan));
        sections
    }

    /// Explains the verdict for the headline.
    fn reason(&self) -> String {
        let checks = self.check_results();
        if self.verdict != VerdictStatus::Held {
            let causes = describe_causes(self.plan, self.verdict, &self.expectations, &checks);
            return self.obstacle_of_bound().map_or(causes.clone(), |obstacle| format!("{causes}; {obstacle}"));
        }
        let mut summary = describe_held_counts(&self.expectations, &checks);
        let convergence = &self.whole().convergence;
        if let Some(time) = convergence.time.filter(|_| convergence.last_update.is_some()) {
            let bound = if self.plan.protocol.is_opaque { "at most " } else { "" };
            summary = format!("converged {bound}{} after the last update; {summary}", format_nanos(time));
        }
        describe_held(self.plan, 1, &summary)
    }

    /// The lasting fault that may have made the run miss a bound.
    pub(super) fn obstacle_of_bound(&self) -> Option<String> {
        let mut expectations = self.plan.expectations.iter().zip(&self.expectations);
        let has_missed =
            expectations.any(|(expected, result)| result.standing == VerdictStatus::Failed && expected.claim.check().is_none());
        Some(has_missed.then(|| self.outcome.faults().lasting_fault())??.to_string())
    }

    pub(super) fn check_results(&self) -> Vec<CheckResult<'_>> {
        let checks = self.checks.iter().map(|finding| CheckResult {
            name: finding.check,
            status: VerdictStatus::of_finding(finding),
            evidence: describe(finding).into(),
            is_judged: finding.status.is_judged(),
        });
        checks.collect()
    }

    /// Builds the "Convergence" section: when the replicas agreed and how the last update spread.
    fn convergence(&self) -> Section {
        let convergence = &self.whole().convergence;
        let mut section = Section::new("Convergence");
        if !convergence.replicated {
            section.add_text("the protocol has no replicated state to compare");
            return section;
        }
        let round_length = self.plan.round_length(self.seed);
        let live_replicas = count_with_noun(convergence.live.into(), "live replica");
        let count_updates = |count: u32| count_with_noun(count.into(), "acknowledged update");
        let gone = match convergence.gone {
            0 => String::new(),
            gone => format!("; {} survived on no live replica", count_updates(gone)),
        };
        if let (Some(since), Some(time)) = (convergence.since, convergence.time) {
            let rounds = convergence.rounds.map(|rounds| count_with_noun(rounds, "round"));
            let rounds = rounds.map_or_else(String::new, |rounds| format!(" ({rounds} of {})", format_duration(round_length)));
            let completeness_note = match (convergence.missing, convergence.gone) {
                _ if has_unreported_updates(self.plan.protocol.0, &self.plan.workload, self.whole()) => String::new(),
                (0, 0) => " and held every acknowledged update".to_string(),
                (0, _) => " and held every acknowledged update that survived".to_string(),
                (missing, _) => format!(" on a state without {}, which the protocol may lose", count_updates(missing)),
            };
            let (time, since) = (format_nanos(time), format_nanos(since.0));
            let origin = if has_unreported_updates(self.plan.protocol.0, &self.plan.workload, self.whole()) {
                "the start"
            } else {
                "the last update"
            };
            section.add_text(format!(
                "{time} after {origin}{rounds}: from {since} on, {live_replicas} agreed{completeness_note}{gone}"
            ));
        } else {
            section.add_text(format!(
                "{}: {live_replicas} ended in {}; {} missing on some replica, {} overwritten by older ones{gone}",
                self.describe_non_convergence(),
                count_with_noun(convergence.states.into(), "state"),
                count_updates(convergence.missing),
                format_count(convergence.lost.into()),
            ));
        }
        if let Some(updates) = self.describe_missing_successors() {
            section.add_text(format!("some replica lacks {updates}"));
        }
        if let Some(after_heal) = convergence.after_heal {
            section.add_text(format!("{} after the last heal, restart or resume", format_nanos(after_heal)));
        }
        if let Some(update) = curve::update_to_show(&convergence.updates).filter(|_| self.plan.nodes > 1) {
            let update_name = if convergence.updates.len() == 1 { "the update" } else { "the last update" };
            let caption = format!("nodes that hold {update_name} ({}, made at {}):", update.update, format_nanos(update.at.0));
            section.parts.push(Part::Drawing(caption, curve::full_chart(update, self.plan.nodes, round_length)));
        }
        section
    }

    /// The updates that all replicas owe although no client was told of them, if only those are missing.
    pub(super) fn describe_missing_successors(&self) -> Option<String> {
        let convergence = &self.whole().convergence;
        let successors = convergence.updates.iter().filter(|update| is_required(update) && !update.acknowledged);
        let count = successors.filter(|update| update.lost || update.holders < convergence.live).count() as u64;
        (count > 0 && convergence.missing == 0)
            .then(|| format!("{} that had replaced an acknowledged one", count_with_noun(count, "unacknowledged update")))
    }

    /// Answers "when did the replicas converge?" for a run in which they did not.
    pub(super) fn describe_non_convergence(&self) -> &'static str {
        match self.check("converges") {
            None if self.plan.protocol.is_opaque => "never",
            Some(finding) if finding.status == Status::TooShort => "not yet, because the run is too short",
            Some(finding) if finding.status.is_judged() => "never",
            _ => "never, which the protocol does not promise",
        }
    }

    /// Builds the "Operations" section: counts by status, latency, and availability during partitions and crashes.
    fn operations(&self) -> Section {
        let operations = &self.whole().operations;
        let mut section = Section::new("Operations");
        if operations.is_empty() {
            section.add_text("none");
            return section;
        }
        section.add_text(availability::operation_counts(&OperationCounts::of(operations)));
        self.reads_and_writes().into_iter().for_each(|line| section.add_text(line));
        let sum = |field: fn(&OperationOutcome) -> u64| operations.iter().map(field).sum::<u64>();
        let retries = sum(|operation| u64::from(operation.retries()));
        let redirects = sum(|operation| u64::from(operation.redirects));
        if retries + redirects > 0 {
            let attempts = count_with_noun(sum(|operation| u64::from(operation.attempts)), "attempt");
            let (retries, redirects) = (format_count(retries), count_with_noun(redirects, "redirect"));
            section.add_text(format!("{attempts}, {retries} of them retries; {redirects} followed"));
        }
        if let Some(latency) = summarise_latencies(self.whole()) {
            let [mean, p50, p99, max] = [latency.mean, latency.p50, latency.p99, latency.max].map(numbers::format_seconds);
            let delays = message_delays(self.plan.protocol.0, self.whole()).max();
            let delays =
                delays.map_or_else(String::new, |most| format!("; at most {}", count_with_noun(most.into(), "message delay")));
            let omitted = self.unanswered().map_or_else(String::new, |unanswered| format!("; {unanswered}"));
            let is_of_answers = self.notes.lists_only_answers("op.latency_max", Some(latency.max));
            let label = if is_of_answers { "latency of answers" } else { "latency" };
            section.add_text(format!("{label}: mean {mean}, p50 {p50}, p99 {p99}, max {max}{delays}{omitted}"));
        }
        self.window_facts().into_iter().for_each(|fact| section.add_fact(fact));
        let sides = Sides::with_limit(self.plan.nodes, self.whole(), availability::COUNTED_PERIODS_MAX);
        let had_disruption =
            !sides.periods.is_empty() || operations.iter().any(|operation| operation.status != OperationStatus::Ok);
        let show_heat_map = had_disruption && operations.len() >= HEAT_MAP_OPERATIONS_MIN;
        let over_time = OperationsOverTime::of(self.whole()).filter(|_| show_heat_map);
        section.parts.extend(over_time.iter().map(availability::over_time));
        availability::by_side(&sides).into_iter().for_each(|line| section.add_text(line));
        section
    }

    /// Returns one line for reads and one for writes. The result is empty unless the run had both kinds of operation.
    fn reads_and_writes(&self) -> Vec<String> {
        let count = |access| OperationCounts::of(access::operations(self.plan, self.whole(), access));
        let (reads, writes) = (count(Access::Read), count(Access::Write));
        if reads.total == 0 || writes.total == 0 {
            return Vec::new();
        }
        let describe = |name: &str, counts: &OperationCounts| {
            let longest_gap = self.metric(&format!("{name}.longest_gap"));
            let longest_gap = longest_gap.map_or_else(|| "-".to_string(), numbers::format_seconds);
            format!("{name}: {}; longest time without a success: {longest_gap}", availability::operation_counts(counts))
        };
        vec![describe("reads", &reads), describe("writes", &writes)]
    }

    fn verdicts(&self, style: Style) -> String {
        let expectations = self.plan.expectations.iter().zip(&self.expectations).map(|(expectation, result)| {
            let text = one_line(&expectation.text);
            if result.is_unjudged {
                return marked_line(
                    UNJUDGED_MARK.to_string(),
                    &expectation.name,
                    &format!("not judged: {}", describe_shown(expectation, result)),
                );
            }
            let observation = match (result.value, result.standing) {
                (None, VerdictStatus::Held) => text.into_owned(),
                _ => format!("{text}: {}", result.observed),
            };
            verdict_line(style, result.standing, &expectation.name, &observation)
        });
        let checks = self.checks.iter().map(|finding| match finding.status {
            Status::Held => {
                let cases = finding.cases.map(|count| count_with_noun(count, "case"));
                verdict_line(style, VerdictStatus::Held, finding.check, &cases.unwrap_or_default())
            }
            status if status.is_judged() => {
                verdict_line(style, VerdictStatus::of_finding(finding), finding.check, &describe(finding))
            }
            _ => unjudged_line(finding),
        });
        verdict_section(style, "Expectations", expectations.chain(not_applied_lines(self.plan)))
            + &verdict_section(style, "Checks", checks)
    }

    fn metrics(&self) -> Section {
        let marks = Marks::of_run(self);
        let row = |name: &str, value: Option<f64>, unit: Unit| {
            vec![
                self.label_of(name),
                value.map_or_else(|| "-".to_string(), |value| numbers::format_value(value, unit)) + marks.of(name),
            ]
        };
        // Separate metrics for reads and writes would only repeat the overall metrics unless both kinds of operation occurred.
        let has_reads_and_writes = ["reads.availability", "writes.availability"].iter().all(|kind| self.metric(kind).is_some());
        let is_shown = |metric: &Metric, value: Option<f64>| {
            !is_unused_feature(metric, value)
                && !window::is_redundant(self.plan, metric)
                && (has_reads_and_writes || !is_by_access(metric))
        };
        let metrics = metrics::for_protocol(self.plan.protocol.0).zip(self.metrics.iter().map(|(_, value)| *value));
        let mut metrics: Vec<_> = metrics.filter(|(metric, value)| is_shown(metric, *value)).collect();
        metrics.compact_sort_by_key(|(metric, _)| !metric.is_headline());
        let rows = Vec::from_iter(metrics.iter().map(|(metric, value)| row(metric.name, *value, Unit::of_metric(metric))));
        // Filtered message counts have long names, so they get a separate table to keep the main table narrow.
        let counts = self.plan.slices.iter().zip(&self.slices);
        let count_rows: Vec<Vec<String>> = counts.map(|(count, (name, value))| row(name, *value, count.unit)).collect();
        let remarks =
            marks.explain(metrics.iter().map(|(metric, _)| metric.name).chain(self.plan.slices.iter().map(|slice| &*slice.name)));
        let mut section = Section { heading: "Metrics", parts: vec![Part::Rows(rows), Part::Rows(count_rows)] };
        remarks.into_iter().for_each(|remark| section.add_text(format!("{MARK} {remark}")));
        self.unanswered().into_iter().for_each(|unanswered| section.add_text(format!("each latency {unanswered}")));
        self.part_tables().add_to(&mut section);
        section
    }
}

/// Runs with fewer operations get no heat map of operations over time.
const HEAT_MAP_OPERATIONS_MIN: usize = 20;

/// Maximum number of lines of protocol-specific evidence. The JSON report has all of it.
const EVIDENCE_LINES_MAX: usize = 16;

/// Renders the protocol-specific JSON evidence as `path: value` lines.
fn evidence_section(style: Style, evidence: &Value) -> String {
    let mut rows = Vec::new();
    add_evidence_lines("", evidence, &mut rows);
    if rows.len() > EVIDENCE_LINES_MAX + 1 {
        let count = rows.drain(EVIDENCE_LINES_MAX..).count();
        rows.push(format!("  and {count} more entries, which --format json has\n"));
    }
    if rows.is_empty() { String::new() } else { heading(style, "Evidence") + &rows.concat() }
}

/// Evidence lists with more characters appear only in the JSON report.
const LIST_CHARS_MAX: usize = 200;

/// Formats a short list of scalars. Returns `None` for nested or long lists, which appear only in the JSON report.
fn short_list(items: &[Value]) -> Option<String> {
    let is_flat = items.iter().all(|item| !item.is_array() && !item.is_object());
    let words: Vec<String> = items.iter().map(Value::to_string).collect();
    let text = format!("[{}]", words.join(", "));
    (is_flat && text.len() <= LIST_CHARS_MAX).then_some(text)
}

/// Adds a line for each leaf of a JSON value, labelled with its dotted path.
fn add_evidence_lines(path: &str, value: &Value, rows: &mut Vec<String>) {
    match value {
        Value::Object(entries) => {
            for (key, value) in entries {
                let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
                add_evidence_lines(&path, value, rows);
            }
        }
        Value::Array(items) => rows.extend(short_list(items).map(|items| paragraph(&format!("  {path}: "), &items))),
        Value::Null => {}
        Value::String(text) => rows.push(paragraph(&format!("  {path}: "), text)),
        Value::Number(number) => {
            let shown = number.as_f64().map_or_else(|| number.to_string(), numbers::format_number);
            rows.push(format!("  {path}: {shown}\n"));
        }
        Value::Bool(flag) => rows.push(format!("  {path}: {flag}\n")),
    }
}
