//! Renders the full text report for several runs.

use super::key_metrics::is_by_access;
use super::key_metrics::is_unused_feature;
use super::layout::{Style, paragraph};
use super::{
    CheckResult, describe_causes, describe_held, describe_held_counts, headline, not_applied_lines, replay_line, scenario_lines,
    unjudged_line, verdict_line, verdict_section, window,
};
use crate::estimate::Distribution;
use crate::judge::CheckSummary;
use crate::report::diagnoses::describe_split;
use crate::report::section::{Part, Section};
use crate::run::RunSummary;
use crate::value::{Concern, MARK};
use quorate_engine::collections::CompactSort;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Meaning;
use quorate_scenario::metrics::{self, Unit};
use quorate_scenario::numbers::{self, count_with_noun, format_count};
use quorate_scenario::statistics::{Interval, MeanMethod, Summary};

impl RunSummary<'_> {
    /// Renders the full report. `replay_command` returns the command line that replays a given seed.
    pub fn to_text(&self, style: Style, replay_command: &dyn Fn(u64) -> String) -> String {
        let mut text = headline(style, self.verdict, &self.subject(), &self.reason());
        text += &scenario_lines(self.plan, None);
        text.extend(self.caveats.lines().iter().map(|line| paragraph(&format!("  {MARK} "), line)));
        text += &self.verdicts(style);
        text.extend(self.draws_section().map(|section| section.to_text(style)));
        text.extend(crate::report::data_files::section(self.plan).map(|section| section.to_text(style)));
        text.extend(self.marks.section().map(|section| section.to_text(style)));
        text.extend(self.cost().map(|section| section.to_text(style)));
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

    fn cost(&self) -> Option<Section> {
        let mut section = Section::new("Cost");
        if !self.plan.protocol.is_opaque {
            describe_split(|name| Some(self.summary_of(name)?.mean)).into_iter().for_each(|split| section.add_text(split));
        }
        self.diagnoses.0.iter().for_each(|runs| section.add_fact(runs.fact(self.seeds)));
        (!section.parts.is_empty()).then_some(section)
    }

    /// The mark of a metric that only the caveats of the runs concern.
    pub(super) fn mark(&self, metric: &str) -> &'static str {
        let meaning = self.plan.metric(metric).map_or(Meaning::PLAIN, |metric| metric.meaning);
        if self.caveats.concerning(Concern::of_metrics([meaning].into_iter())).is_empty() { "" } else { MARK }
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
                describe_held(self.plan, self.seeds, &describe_held_counts(self.expectation_verdicts(), &checks))
            }
            verdict => describe_causes(self.plan, verdict, self.expectation_verdicts(), &checks),
        }
    }

    pub(super) fn check_results(&self) -> Vec<CheckResult<'_>> {
        let checks = self.checks.iter().map(|CheckSummary { name, standing, evidence, not_judged, .. }| CheckResult {
            name,
            status: *standing,
            evidence: evidence.into(),
            is_judged: *not_judged < self.seeds,
        });
        checks.collect()
    }

    fn verdicts(&self, style: Style) -> String {
        let expectations = self.expectations().map(|(expectation, result)| {
            let observation = format!("{}: {}", one_line(&expectation.text), result.observed);
            verdict_line(style, result.standing, &expectation.name, &observation)
        });
        let checks = self.checks.iter().map(|check| {
            if check.not_judged == self.seeds {
                unjudged_line(&check.unjudged)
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
        let mut remarks = Vec::new();
        let mut row_of = |name: &str, summary: &Option<Summary>, unit: Unit| {
            if let Some(distribution) = self.distribution_of(name) {
                remarks.push(format!("{MARK} {name}: {}", distribution.remark()));
                return Some(qualified_row(self.label_of(name), distribution));
            }
            match summary.map(|summary| self.seeds - summary.count) {
                Some(0) => {}
                missing => missing_notes.push(format!("{name} ({})", missing.map_or("all".to_string(), format_count))),
            }
            summary.as_ref().map(|summary| metric_row(&self.label_of(name), summary, unit, self.mark(name)))
        };
        let mut all: Vec<_> = metrics::for_protocol(self.plan.protocol.0).zip(&self.metrics).collect();
        all.compact_sort_by_key(|(metric, _)| !metric.is_headline());
        for (metric, (name, summary)) in all {
            let is_redundant = !has_reads_and_writes && is_by_access(metric) || window::is_redundant(self.plan, metric);
            let is_unused = is_unused_feature(metric, summary.map(|summary| summary.max))
                && !(metric.is_headline() && self.distribution_of(name).is_some());
            if !is_redundant && !is_unused {
                rows.extend(row_of(name, summary, Unit::of_metric(metric)));
            }
        }
        let slices = self.plan.slices.iter().zip(&self.slices);
        let message_count_rows = Vec::from_iter(slices.filter_map(|(slice, summary)| row_of(&slice.name, summary, slice.unit)));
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
        remarks.into_iter().for_each(|remark| section.add_text(remark));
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

fn metric_row(name: &str, summary: &Summary, unit: Unit, mark: &str) -> Vec<String> {
    let [mean, p50, p90, p99] =
        [summary.mean, summary.p50, summary.p90, summary.p99].map(|value| numbers::format_value(value, unit));
    vec![name.to_string(), mean + mark, margin_text(summary.mean, summary.ci95, summary.method, unit), p50, p90, p99]
}

fn qualified_row(name: String, Distribution { mean, ranks: [_, p50, p90, p99, _], .. }: &Distribution) -> Vec<String> {
    let statistics = mean.statistics;
    let interval = statistics.interval.unwrap_or(Interval::UNBOUNDED);
    let margin = margin_text(statistics.value.unwrap_or(f64::NAN), interval, statistics.method, mean.unit);
    let [mean, p50, p90, p99] =
        [mean, p50, p90, p99].map(|estimate| estimate.value_text(|value| numbers::format_value(value, estimate.unit)));
    vec![name.clone(), mean + MARK, margin, p50, p90, p99]
}

fn margin_text(mean: f64, Interval { low, high }: Interval, method: Option<MeanMethod>, unit: Unit) -> String {
    let (margin_below, margin_above) = (mean - low, high - mean);
    // The confidence interval of a proportion is asymmetric, so show its wider side.
    let sign = match (margin_below > 0.0, margin_above > 0.0) {
        (true, false) => "-",
        (false, true) => "+",
        _ => "+-",
    };
    let margin = margin_below.max(margin_above);
    match method.filter(|method| *method != MeanMethod::EqualValues && margin.is_finite()) {
        Some(method) => format!("{sign}{}{}", numbers::format_value(margin, unit), method.mark()),
        None => "-".to_string(),
    }
}
