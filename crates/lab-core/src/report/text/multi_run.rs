//! Renders the full text report for several runs.

use super::key_metrics::is_unused_feature;
use super::layout::{Style, paragraph};
use super::{
    CheckResult, describe_causes, describe_held, describe_held_counts, not_applied_lines, qualified_headline, replay_line,
    scenario_lines, unjudged_line, verdict_line, verdict_section, window,
};
use crate::escape::one_line;
use crate::expect::VerdictStatus;
use crate::metrics::{self, Unit};
use crate::numbers::{self, count_with_noun, format_count};
use crate::report::diagnoses::describe_split;
use crate::report::section::{Part, Section};
use crate::run::{CheckSummary, DiagnosisTally, MarkTally, MultiRunReport};
use crate::statistics::{Interval, MeanMethod, Summary};

impl MultiRunReport<'_> {
    /// Renders the full report. `replay_command` returns the command line that replays a given seed.
    pub fn to_text(&self, style: Style, replay_command: impl Fn(u64) -> String) -> String {
        self.to_text_with_marks(style, &MarkTally::default(), replay_command)
    }

    /// Like [`MultiRunReport::to_text`], with a section on the marks of the runs.
    pub fn to_text_with_marks(&self, style: Style, marks: &MarkTally, replay_command: impl Fn(u64) -> String) -> String {
        self.full_text(style, marks, &DiagnosisTally::default(), &replay_command)
    }

    pub(crate) fn full_text(
        &self,
        style: Style,
        marks: &MarkTally,
        diagnoses: &DiagnosisTally,
        replay_command: &dyn Fn(u64) -> String,
    ) -> String {
        let mut text = qualified_headline(style, self.verdict, self.caveat(), &self.subject(), &self.reason());
        text += &scenario_lines(self.plan, None);
        text += &self.verdicts(style);
        text.extend(self.draws_section().map(|section| section.to_text(style)));
        text.extend(crate::report::data_files::section(self.plan).map(|section| section.to_text(style)));
        text.extend(marks.section().map(|section| section.to_text(style)));
        text.extend(self.cost(diagnoses).map(|section| section.to_text(style)));
        text += &self.metrics().to_text(style);
        text += &format!("\ndigest {} over all runs in seed order\n", self.digest);
        if let Some(seed) = self.first_failed_seed {
            let first_failing_seed = |check: &CheckSummary| Some(format!("{} {}", check.name, check.first_failed_seed?));
            let seeds: Vec<String> = self.checks.iter().filter_map(first_failing_seed).collect();
            if seeds.len() > 1 {
                text += &paragraph("", &format!("first failing seeds: {}", seeds.join(", ")));
            }
            text += &replay_line(&replay_command(seed));
        }
        text
    }

    fn cost(&self, diagnoses: &DiagnosisTally) -> Option<Section> {
        let mut section = Section::new("Cost");
        if !self.plan.entry().capabilities.is_opaque {
            describe_split(|name| Some(self.summary_of(name)?.mean)).into_iter().for_each(|split| section.add_text(split));
        }
        diagnoses.0.iter().for_each(|runs| section.add_fact(runs.fact(self.seeds)));
        (!section.parts.is_empty()).then_some(section)
    }

    /// Names the scenario and the seed range for the headline.
    pub(super) fn subject(&self) -> String {
        let last_seed = self.first_seed + (self.seeds - 1);
        format!("{}, {} ({} to {last_seed})", self.plan.name, count_with_noun(self.seeds, "seed"), self.first_seed)
    }

    /// Explains the verdict for the headline.
    fn reason(&self) -> String {
        let checks = self.check_results();
        match self.verdict {
            VerdictStatus::Held => {
                describe_held(self.plan, self.seeds, &describe_held_counts(&self.expectations, &checks, self.caveat()))
            }
            verdict => describe_causes(self.plan, verdict, &self.expectations, &checks),
        }
    }

    pub(super) fn check_results(&self) -> Vec<CheckResult<'_>> {
        let checks = self.checks.iter().map(|CheckSummary { name, standing, evidence, not_judged, .. }| CheckResult {
            name,
            status: *standing,
            evidence,
            is_judged: *not_judged < self.seeds,
        });
        checks.collect()
    }

    fn verdicts(&self, style: Style) -> String {
        let expectations = self.plan.expectations.iter().zip(&self.expectations).map(|(expectation, result)| {
            let observation = format!("{}: {}", one_line(&expectation.text), result.observed);
            verdict_line(style, result.standing, &expectation.name, &observation)
        });
        let checks = self.checks.iter().map(|check| {
            if check.not_judged == self.seeds {
                unjudged_line(&check.unjudged_finding(), &check.evidence)
            } else {
                verdict_line(style, check.standing, check.name, &self.describe_check(check))
            }
        });
        verdict_section(style, "Expectations", expectations.chain(not_applied_lines(self.plan)))
            + &verdict_section(style, "Checks", checks)
    }

    /// Describes how often a check failed, with the evidence of the first failure.
    fn describe_check(&self, check: &CheckSummary) -> String {
        if let Some(reach) = check.describe_reach(self.seeds) {
            return reach;
        }
        let seeds = count_with_noun(self.seeds - check.not_judged, "seed");
        match (check.failures_below, check.first_failed_seed) {
            (Some(max), _) => {
                format!(
                    "0 failures in {seeds}: probability < {} (95 % confidence){}",
                    numbers::format_number(max),
                    check.caveat()
                )
            }
            (None, Some(seed)) => {
                let failures = count_with_noun(check.failed, "failure");
                format!("{failures} in {seeds}, first with seed {seed}: {}", check.evidence)
            }
            (None, None) if check.standing == VerdictStatus::Undecided => {
                format!("undecided in {} of {seeds}: {}", format_count(check.undecided), check.evidence)
            }
            (None, None) => String::new(),
        }
    }

    /// Builds the "Metrics" section: statistics of each metric across runs, and the pooled operation latencies.
    pub fn metrics(&self) -> Section {
        let mut rows = vec![["", "mean", "95 % of mean", "p50", "p90", "p99"].map(String::from).to_vec()];
        let mut missing_notes = Vec::new();
        let is_measured = |name: &str| self.metrics.iter().any(|(metric, summary)| *metric == name && summary.is_some());
        // Separate metrics for reads and writes would only repeat the overall metrics unless both kinds of operation occurred.
        let has_reads_and_writes = is_measured("reads.availability") && is_measured("writes.availability");
        for (metric, (name, summary)) in metrics::for_protocol(self.plan.protocol.0).zip(&self.metrics) {
            if !has_reads_and_writes && metrics::covers_reads_or_writes_only(name) || window::is_redundant(self.plan, name) {
                continue;
            }
            match summary {
                Some(summary) if is_unused_feature(name, Some(summary.max)) => {}
                Some(summary) => {
                    rows.push(metric_row(name, summary, Unit::of_metric(metric)));
                    if summary.count < self.seeds {
                        missing_notes.push(format!("{name} ({})", format_count(self.seeds - summary.count)));
                    }
                }
                None if is_unused_feature(name, None) => {}
                None => missing_notes.push(format!("{name} (all)")),
            }
        }
        let mut message_count_rows = Vec::new();
        for (message_count, summary) in self.plan.slices.iter().zip(&self.slices) {
            match summary {
                Some(summary) => {
                    message_count_rows.push(metric_row(&message_count.name, summary, message_count.unit));
                    if summary.count < self.seeds {
                        missing_notes.push(format!("{} ({})", message_count.name, format_count(self.seeds - summary.count)));
                    }
                }
                None => missing_notes.push(format!("{} (all)", message_count.name)),
            }
        }
        let is_shown = |marker: &str| rows.iter().chain(&message_count_rows).skip(1).any(|row| row[2].ends_with(marker));
        let shown_markers = INTERVAL_MARKERS.into_iter().filter(|(marker, _)| is_shown(marker));
        let footnotes: Vec<&str> = shown_markers.map(|(_, footnote)| footnote).collect();
        // Filtered message counts have long names, so they get a separate table to keep the main table narrow.
        let mut section = Section { heading: "Metrics", parts: vec![Part::Table(rows), Part::Rows(message_count_rows)] };
        let pooled = self.operations.as_ref().map(window::describe_pooled);
        section.parts.extend(pooled.map(|text| Part::Paragraph("  latency  ".to_string(), text)));
        self.unanswered().into_iter().for_each(|unanswered| section.add_text(format!("each latency {unanswered}")));
        self.window_facts().into_iter().for_each(|fact| section.add_fact(fact));
        if !footnotes.is_empty() {
            section.add_text(footnotes.join("; "));
        }
        if !missing_notes.is_empty() {
            section.add_text(format!("runs without a value: {}", missing_notes.join(", ")));
        }
        self.part_tables().add_to(&mut section);
        section
    }
}

/// Markers that can appear in the confidence interval column, as `(marker, footnote)`.
const INTERVAL_MARKERS: [(&str, &str); 4] = [
    ("-", "-: no interval, because all runs are equal or a value is infinite"),
    ("?", "?: rough: with so few runs, Student's t holds only for normally distributed values"),
    ("exact", "exact: Clopper-Pearson, for a count of runs"),
    ("Hoeffding", "Hoeffding: a wider bound, because a few runs lie far from the others"),
];

fn metric_row(name: &str, summary: &Summary, unit: Unit) -> Vec<String> {
    let Interval { low, high } = summary.ci95;
    let (margin_below, margin_above) = (summary.mean - low, high - summary.mean);
    // The confidence interval of a proportion is asymmetric, so show its wider side.
    let sign = match (margin_below > 0.0, margin_above > 0.0) {
        (true, false) => "-",
        (false, true) => "+",
        _ => "+-",
    };
    let margin = margin_below.max(margin_above);
    let interval = match summary.method().filter(|method| *method != MeanMethod::EqualValues && margin.is_finite()) {
        Some(method) => format!("{sign}{}{}", numbers::format_value(margin, unit), method.mark()),
        None => "-".to_string(),
    };
    let percentiles = [summary.p50, summary.p90, summary.p99].map(|value| numbers::format_value(value, unit));
    let mut row = vec![name.to_string(), numbers::format_value(summary.mean, unit), interval];
    row.extend(percentiles);
    row
}
