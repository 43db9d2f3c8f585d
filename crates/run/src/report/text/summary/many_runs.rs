//! The short report of many runs.

use super::headlines::gloss;
use super::rest_fact;
use super::{
    Cause, FURTHER_EVIDENCE_CHARS_MAX, FURTHER_FAILURES_MAX, LINES_MAX, Overview, default_part_fact, describe_evidence,
    describe_findings, describe_status, expectation_finding, latency_fact, paragraph_with_label, refusals_fact, sentence_lines,
    unpromised_fact,
};
use crate::estimate::Estimate;
use crate::judge::CheckSummary;
use crate::judge::assertions;
use crate::report::grid::Footnotes;
use crate::report::parts::PartTables;
use crate::report::text::key_metrics::{
    CommonMetrics, KeyMetric, harm_fact, is_bounded, is_covered, key_metrics, measures_fact, shorten, twin_fact, without_harm,
};
use crate::report::text::layout::{Style, paragraph, table, wrap_after};
use crate::report::text::{describe_held, describe_held_counts, headline, hosted, verdict_mark};
use crate::run::RunSummary;
use crate::value::{MARK, NoteKind};
use numbers::format_count;
use quorate_engine::abridge::abridge;
use quorate_engine::collections::CompactSort;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::expect::{IN_THE_FIRST, VerdictStatus};
use quorate_scenario::metrics::general::rest::REST_TIME;
use quorate_scenario::metrics::{Unit, headlines};
use quorate_scenario::numbers;
use std::cmp::Reverse;

const EXPECTATIONS_MAX: usize = 7;
const EXPECTATIONS_BESIDE_DRAWS_MAX: usize = 4;
/// The tables of parts leave room for this many metrics of several runs, if they can.
const METRIC_ROWS_RESERVED: usize = 4;
const METRIC_ROWS_MIN: usize = 4;
/// A higher bound on the probability of a failure says nothing.
const FAILURE_BOUND_MAX: f64 = 0.5;
const SENTENCES: [&str; 3] = ["Run", "Clients", "Checks"];

impl RunSummary<'_> {
    /// Renders the short report, which fits on one screen.
    pub fn to_summary(&self, style: Style) -> String {
        let parts = self.part_tables();
        let mut overview = self.overview_beside(&parts);
        overview.facts.extend(self.marks.fact().filter(|_| self.plan.nemesis.is_some()));
        // The list of expectations would only repeat why several are undecided.
        if self.verdict == VerdictStatus::Undecided && matches!(self.causes()[..], [Cause { check: None, .. }, _, ..]) {
            overview.evidence.clear();
        }
        let (sentences, remarks): (Vec<_>, Vec<_>) =
            overview.facts.iter().cloned().partition(|(label, _)| SENTENCES.contains(label));
        let mut text = headline(style, self.verdict, &self.subject(), &overview.reason);
        text += &overview.evidence;
        text += &sentence_lines(&sentences);
        text.extend((!remarks.is_empty()).then_some("\n"));
        text.extend(remarks.iter().map(|(label, content)| paragraph_with_label(label, content)));
        text += &self.expectation_lines(style);
        let is_headline = |name: &str| quorate_scenario::metrics::is_headline(self.plan.protocol.0, name);
        let row = |metric: &KeyMetric| {
            let gloss =
                gloss(&metric.name, self.summary_of("writes.availability").is_some()).filter(|_| is_headline(&metric.name));
            let label = gloss.map_or_else(|| self.label_of(&metric.name), |gloss| format!("{} ({gloss})", metric.name));
            if let Some(distribution) = self.distribution_of(&metric.name) {
                let (mean, [_, p50, _, p99, _]) = (&distribution.mean, &distribution.ranks);
                let text = |estimate: &Estimate| estimate.value_text(|value| numbers::format_value(value, metric.unit)) + MARK;
                return Some(vec![label, text(mean), text(p50), text(p99)]);
            }
            let summary = self.summary_of(&metric.name)?;
            let values = [summary.mean, summary.p50, summary.p99]
                .map(|value| numbers::format_value(value, metric.unit) + self.mark(&metric.name));
            let run_count = summary.count + summary.censored;
            let scope = if run_count < self.seeds { format!(" (in {} runs)", format_count(run_count)) } else { String::new() };
            Some([label + &scope].into_iter().chain(values).collect())
        };
        let mut metrics = without_harm(self.plan, &overview.metrics);
        if is_covered(self.plan, |name| self.summary_of(name).map(|summary| summary.p50)) {
            let is_own = |name: &str| self.plan.protocol.metrics.iter().any(|own| name.starts_with(own.name));
            metrics.retain(|metric| !is_own(&metric.name) || is_bounded(self.plan, &metric.name));
        }
        self.add_unfinished_headlines(&mut metrics);
        // The table of metrics also has an empty line and a heading.
        let note_lines = self.notes_on(&metrics).lines().count();
        let room = |text: &str| LINES_MAX.saturating_sub(text.lines().count() + 2 + note_lines);
        text += &parts.to_text(room(&text).saturating_sub(metrics.len().min(METRIC_ROWS_RESERVED)));
        shorten(self.plan, &mut metrics, room(&text).max(METRIC_ROWS_MIN));
        metrics.compact_sort_by_key(|metric| {
            (!is_headline(&metric.name), self.plan.protocol.metrics.iter().any(|own| metric.name.starts_with(own.name)))
        });
        let mut rows: Vec<Vec<String>> = metrics.iter().filter_map(row).collect();
        if !rows.is_empty() {
            rows.insert(0, ["Metrics", "mean", "median", "p99"].map(String::from).to_vec());
            text.push('\n');
            text += &table(&rows);
        }
        text + &self.notes_on(&metrics)
    }

    /// A wait that no run finished has no number by which it could be selected, but must not vanish.
    fn add_unfinished_headlines(&self, metrics: &mut Vec<KeyMetric>) {
        let is_shown = |name: &str| metrics.iter().any(|metric| metric.name == name);
        let is_unfinished = |name: &str| self.distribution_of(name).is_some_and(|it| it.mean.coverage.never > 0);
        let names = [headlines::PROPAGATION_MAX, headlines::FAILOVER_TIME, headlines::FAILOVER_LEADER];
        let lacking = names.into_iter().filter(|name| is_unfinished(name) && !is_shown(name));
        let lacking: Vec<KeyMetric> =
            lacking.map(|name| KeyMetric { name: name.to_string(), unit: Unit::Seconds, value: f64::INFINITY }).collect();
        let after_cost =
            metrics.iter().position(|metric| metric.name == headlines::COST_MESSAGES).map_or(metrics.len(), |index| index + 1);
        metrics.splice(after_cost..after_cost, lacking);
    }

    /// The lines that explain the marks on these metrics. Metrics with the same remark share one.
    fn notes_on(&self, metrics: &[KeyMetric]) -> String {
        let mut remarks = Footnotes::default();
        for distribution in metrics.iter().filter_map(|metric| self.distribution_of(&metric.name)) {
            remarks.add(&distribution.name, distribution.remark());
        }
        remarks.lines().iter().map(|line| paragraph(&format!("  {MARK} "), line)).collect()
    }

    /// Collects the content of the short report, except for the list of expectations.
    pub fn overview(&self) -> Overview {
        let parts = self.part_tables();
        self.overview_beside(&parts).with_worst_part(&parts, |name| self.summary_of(name).map(|summary| summary.p50))
    }

    /// The check with which the report begins, and the first seed that violates it.
    pub fn headline_violation(&self) -> Option<(&'static str, u64)> {
        let name = self.causes().first()?.check.filter(|_| self.verdict == VerdictStatus::Failed)?;
        Some((name, self.checks.iter().find(|check| check.name == name)?.first_failed_seed?))
    }

    /// Bounds the probability that a check fails, for those that never did.
    fn describe_bounds_on_failures(&self) -> Option<String> {
        let promised = self.checks.iter().filter(|check| check.unpromised_violation().is_none());
        let bounds: Vec<f64> = promised.filter_map(|check| check.failures_below).collect();
        let highest_below = |limit: f64| bounds.iter().copied().filter(|bound| *bound <= limit).reduce(f64::max);
        let percent = |bound: f64| {
            numbers::format_number(if bound < 0.1 { libm::ceil(bound * 1e4) / 100.0 } else { libm::ceil(bound * 100.0) })
        };
        // A check that few runs have judged must not hide what is known of the others.
        let usual = highest_below(4.0 * bounds.iter().copied().reduce(f64::min)?).filter(|bound| *bound <= FAILURE_BOUND_MAX)?;
        let scope = match bounds.iter().filter(|bound| **bound > usual).count() {
            0 => String::new(),
            count => format!(", or {} % for {count} that few runs judged", percent(highest_below(1.0)?)),
        };
        Some(format!("A check that held fails in under {} % of all runs{scope} (95 % confidence).", percent(usual)))
    }

    fn overview_beside(&self, parts: &PartTables<'_>) -> Overview {
        let findings = self.causes();
        let reason = describe_findings(&findings, self.verdict).unwrap_or_else(|| {
            describe_held(self.plan, self.seeds, &describe_held_counts(self.expectation_verdicts(), &self.check_results()))
        });
        let faults = if self.plan.nemesis.is_some() {
            ", under random faults"
        } else if self.plan.timeline.is_empty() && self.plan.faults.is_empty() {
            ""
        } else {
            ", under faults"
        };
        let mut facts = vec![("Run", format!("{}{faults}.", crate::report::synopsis::describe_world(self.plan)))];
        facts.extend(self.describe_operations().map(|content| ("Clients", content)));
        facts.extend(self.draws_fact());
        facts.extend(super::order_fact(self.plan, &self.check_results()));
        if self.caveats.only(NoteKind::StepWithoutEffect).is_empty() {
            facts.extend(crate::report::steps::describe_steps_of_seed(self.plan, self.first_seed).map(|line| ("Steps", line)));
        }
        facts.extend(self.caveats.lines().into_iter().map(|line| ("Caveat", format!("{MARK} {line}"))));
        facts.extend(crate::report::data_files::facts(self.plan));
        facts.extend(self.describe_bounds_on_failures().map(|content| ("Checks", content)));
        facts.extend(super::not_applied_fact(self.plan));
        facts.extend(unpromised_fact(self.checks.iter().filter_map(CheckSummary::unpromised_violation)));
        let is_still_spreading =
            self.checks.iter().any(|check| check.name == "converges" && check.standing == VerdictStatus::Undecided);
        facts.extend(harm_fact(self.plan, parts, |name, unit| {
            let summary =
                self.summary_of(name).filter(|summary| summary.max > 0.0 && !(is_still_spreading && name == "updates.lost"))?;
            let [mean, max] = [summary.mean, summary.max].map(|value| numbers::format_value(value, unit));
            Some(if summary.min == summary.max { mean } else { format!("{mean} (mean; up to {max})") })
        }));
        facts.extend(assertions::fact(
            self.check_results().iter().map(|check| (check.name, check.is_judged.then_some(check.status))),
        ));
        let of_all_runs = |name: &str| self.summary_of(name).filter(|summary| summary.count == self.seeds);
        let medians = hosted::facts(self.plan, |name| of_all_runs(name).map(|summary| summary.p50));
        facts.extend(medians.into_iter().map(|(label, sentence)| (label, sentence + " (medians over the runs)")));
        facts.extend(self.operations.as_ref().and(self.unanswered()).map(latency_fact));
        let [ok, refused] = ["ops.ok", "ops.refused"].map(|name| self.summary_of(name).map_or(0.0, |summary| summary.mean));
        facts.extend(refusals_fact(ok, refused));
        facts.extend(self.window_facts());
        facts.extend(rest_fact(self.plan, self.summary_of(REST_TIME).map(|summary| summary.max), "up to "));
        facts.extend(self.alert_facts());
        let mean_of = |metric: &MetricRef| match (self.distribution_of(&metric.name), self.summary_of(&metric.name)) {
            (Some(it), _) => format!("{}{MARK} ({})", it.mean.value_text(|value| metric.format(value)), it.remark()),
            (None, Some(summary)) => metric.format(summary.mean) + if self.caveats.is_empty() { "" } else { MARK },
            (None, None) => "has no value".to_string(),
        };
        let means = measures_fact(self.plan, |metric| format!("{} {}", self.label_of(&metric.name), mean_of(metric)));
        facts.extend(means.map(|(label, values)| (label, format!("means: {values}"))));
        facts.extend(default_part_fact(self.plan, parts));
        facts.extend(twin_fact(self.plan, |name| self.summary_of(name).map(|summary| summary.mean)));
        facts.extend(self.diagnoses.notable_facts(self.seeds, &self.caveats));
        // The author of a protocol wants to see its metrics, even one that is 0 in most runs.
        let is_own =
            |name: &str| self.plan.protocol.has_outside_code && self.plan.protocol.metrics.iter().any(|own| own.name == name);
        let typical = |name: &str| {
            self.summary_of(name).map(|summary| if is_own(name) && summary.p50 == 0.0 { summary.mean } else { summary.p50 })
        };
        let metrics = key_metrics(self.plan, parts, CommonMetrics::Headlines, typical);
        Overview { reason, evidence: describe_evidence(&findings, self.verdict), facts, metrics }
    }

    /// Describes the operations of the mean run by their status.
    fn describe_operations(&self) -> Option<String> {
        let statuses = [("ops.ok", "succeeded"), ("ops.refused", "got a refusal"), ("ops.unknown", "got no answer")];
        let means = statuses.iter().filter_map(|(name, words)| Some((self.summary_of(name)?.mean, words)));
        let clause = |(index, (mean, words)): (usize, (f64, &&str))| {
            let noun = if index > 0 {
                ""
            } else if mean == 1.0 {
                " operation"
            } else {
                " operations"
            };
            format!("{}{noun} {words}", numbers::format_number(mean))
        };
        let clauses = Vec::from_iter(means.filter(|(mean, _)| *mean > 0.0).enumerate().map(clause));
        (!clauses.is_empty()).then(|| format!("In the mean run, {}.", quorate_check::wording::join_with_and(&clauses)))
    }

    /// Returns the checks that caused the verdict, the most frequent first. Expectations have their own section, so they are returned only if no check is
    /// responsible.
    fn causes(&self) -> Vec<Cause> {
        if self.verdict == VerdictStatus::Held {
            return Vec::new();
        }
        let mut checks: Vec<_> = self.checks.iter().filter(|check| check.standing == self.verdict).collect();
        let run_count = |check: &CheckSummary| if self.verdict == VerdictStatus::Failed { check.failed } else { check.undecided };
        checks.compact_sort_by_key(|check| (check.is_unreached(), Reverse(run_count(check)), check.name == "converges"));
        let finding = |check: &CheckSummary| {
            if check.is_unreached() {
                let problem = format!("no run reaches {}", check.name);
                return Cause::new(Some(check.name), problem, check.evidence.clone());
            }
            let runs = format_count(run_count(check));
            let judged_runs = format_count(self.seeds - check.not_judged);
            let problem = format!("{} {} in {runs} of {judged_runs} runs", check.name, describe_status(self.verdict));
            let seed = check.first_failed_seed.map_or_else(|| IN_THE_FIRST.to_string(), |seed| format!("seed {seed}: "));
            Cause::of_check(self.plan, check.name, self.verdict, problem, format!("{seed}{}", check.evidence))
        };
        let mut findings: Vec<Cause> = checks.into_iter().map(finding).collect();
        if findings.is_empty() {
            let expectation_results = self.expectations().filter(|(_, result)| result.standing == self.verdict);
            findings.extend(
                expectation_results
                    .map(|(expectation, result)| expectation_finding(expectation, result, self.estimate_of(&expectation.name))),
            );
        }
        findings
    }

    /// Lists the expectations that did not hold, unless the evidence has told of them, and then the statistics that did.
    fn expectation_lines(&self, style: Style) -> String {
        let shown_max = if self.plan.draws.is_some() { EXPECTATIONS_BESIDE_DRAWS_MAX } else { EXPECTATIONS_MAX };
        let mut ordered: Vec<_> = self.expectations().collect();
        ordered.retain(|(expectation, result)| result.standing != VerdictStatus::Held || !expectation.claim.binds_each_run());
        let told = Vec::from_iter(self.causes().iter().take(1 + FURTHER_FAILURES_MAX).filter_map(|cause| cause.check));
        ordered.retain(|(expectation, result)| {
            let check = expectation.claim.check().filter(|_| expectation.claim.binds_each_run());
            result.standing != self.verdict || check.is_none_or(|check| !told.contains(&check))
        });
        ordered.compact_sort_by_key(|(_, result)| result.standing == VerdictStatus::Held);
        let mut text = if ordered.is_empty() { String::new() } else { "\n".to_string() };
        for (expectation, result) in ordered.iter().take(shown_max) {
            let observation = match (result.standing, &expectation.claim) {
                (_, claim) if claim.event_rate().is_some() => Some(result.observed.clone()),
                (VerdictStatus::Held, claim) if !claim.binds_each_run() => self.bounded_value(expectation, result, false),
                (VerdictStatus::Held, _) => None,
                (_, claim) => Some(abridge(&result.without_example(claim, self.seeds), FURTHER_EVIDENCE_CHARS_MAX)),
            };
            let observation = observation.map_or_else(String::new, |observed| format!(": {observed}"));
            // The observation on a statistic that did not hold already has the remarks.
            let is_short = result.standing == VerdictStatus::Held || expectation.claim.binds_each_run();
            let remarks = self.estimate_of(&expectation.name).filter(|_| is_short).map(Estimate::remarks).unwrap_or_default();
            let missing = if remarks.is_empty() { String::new() } else { format!(" ({})", remarks.join("; ")) };
            let line = format!("{}{observation}{missing}", one_line(expectation.text.trim()));
            text += &wrap_after(&verdict_mark(style, result.standing), 8, &line);
        }
        match ordered.len().saturating_sub(shown_max) {
            0 => text,
            more => text + &format!("  and {} more\n", format_count(more as u64)),
        }
    }
}
