//! The short report of one run.

use super::headlines::HeadlineText;
use super::rest_fact;
use super::rows::{Row, table};
use super::{
    Cause, LINES_MAX, Overview, default_part_fact, describe_evidence, describe_findings, describe_status, expectation_finding,
    locate, paragraph_with_label, refusals_fact, sentence_lines, unpromised_fact,
};
use crate::judge::assertions;
use crate::report::access::OperationCounts;
use crate::report::parts::PartTables;
use crate::report::synopsis::Synopsis;
use crate::report::text::footnotes::Marks;
use crate::report::text::key_metrics::{
    CommonMetrics, KeyMetric, harm_fact, is_bounded, key_metrics, shown_measures, twin_fact, unexplained_leader_changes,
    without_harm,
};
use crate::report::text::layout::Style;
use crate::report::text::{describe_held, describe_held_counts, draws, faults, headline, hosted, monitoring};
use crate::run::{Diagnosis, RunReport};
use crate::value::NoteKind;
use quorate_engine::collections::CompactSort;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_harness::hosted::PYTHON_CONDUCT;
use quorate_harness::judge::Status;
use quorate_harness::judge::describe;
use quorate_harness::run::CONVERGES;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::expect::checks::{is_assertion, premature_metric_reason};
use quorate_scenario::expect::{Expectation, RunResults, VerdictStatus};
use quorate_scenario::metrics;
use quorate_scenario::metrics::general::rest::REST_TIME;
use quorate_scenario::numbers::{self, format_nanos};

/// Warnings displace no more rows than leave so many.
const ROWS_MIN: usize = 2;
/// The tables of a protocol's parts are its main result.
const PART_LINES_MIN: usize = 8;

type Fact = (&'static str, String);

impl RunReport<'_> {
    /// Renders the short report. If it has too many lines, it loses the last rows that no expectation names, but no warning.
    pub fn to_summary(&self, style: Style) -> String {
        if let Some(result) = self.as_drawn(|run| run.to_summary(style)) {
            return result;
        }
        let (parts, causes) = (self.part_tables(), self.causes());
        let subject = format!("{}, seed {}", self.plan.name, self.seed);
        let mut head = headline(style, self.verdict, &subject, &self.short_reason(&causes));
        head += &describe_evidence(&causes, self.verdict);
        head += &sentence_lines(&Synopsis::of(self).sentences);
        let mut rows = self.rows();
        let rows_min = if self.verdict == VerdictStatus::Failed { 0 } else { ROWS_MIN };
        rows.extend(self.rows_of_metrics(&self.key_metrics(&parts)));
        let part_lines = parts.to_text(PART_LINES_MIN).lines().count();
        let mut remarks = self.remarks(&parts, &causes);
        // A table of parts shows what was made of the data files.
        remarks.retain(|(label, _)| {
            *label != "Data" || part_lines == 0 || head.lines().count() + part_lines + rows.len() < LINES_MAX
        });
        let tail: String = remarks.iter().map(|(label, text)| paragraph_with_label(label, text)).collect();
        let tail = if tail.is_empty() { tail } else { format!("\n{tail}") };
        let room = LINES_MAX.saturating_sub(head.lines().count() + tail.lines().count());
        while rows.len() > rows_min && table(&rows).lines().count() + part_lines > room {
            let is_optional = |row: &Row| {
                !is_bounded(self.plan, &row.label) && shown_measures(self.plan).all(|metric| *metric.name != *row.label)
            };
            let idle = rows
                .iter()
                .position(|row| row.name == "idle.*")
                .filter(|_| rows.iter().all(|row| !is_optional(row) || row.fact().is_some()));
            let Some(index) = idle.or(rows.iter().rposition(is_optional)) else { break };
            rows.remove(index);
        }
        let rows = table(&rows);
        let parts = parts.to_text(room.saturating_sub(rows.lines().count()).max(PART_LINES_MIN));
        head + &rows + &parts + &tail
    }

    /// Collects the content of the short report without laying it out.
    pub fn overview(&self) -> Overview {
        if let Some(result) = self.as_drawn(|run| run.overview()) {
            return result;
        }
        let (parts, causes) = (self.part_tables(), self.causes());
        let mut facts = Synopsis::of(self).sentences;
        facts.extend(self.rows().iter().filter_map(Row::fact));
        facts.extend(self.remarks(&parts, &causes));
        let measures = Vec::from_iter(self.rows_of_measures().map(|row| format!("{} {}", row.label, row.value)));
        facts.extend((!measures.is_empty()).then(|| ("Measures", measures.join(", "))));
        let (reason, evidence) = (self.short_reason(&causes), describe_evidence(&causes, self.verdict));
        let overview = Overview { reason, evidence, facts, metrics: self.key_metrics(&parts) };
        overview.with_worst_part(&parts, |name| self.metric(name))
    }

    fn short_reason(&self, causes: &[Cause]) -> String {
        describe_findings(causes, self.verdict)
            .unwrap_or_else(|| describe_held(self.plan, 1, &describe_held_counts(&self.expectations, &self.check_results())))
    }

    fn key_metrics(&self, parts: &PartTables<'_>) -> Vec<KeyMetric> {
        let has_cost = self.metric(quorate_scenario::metrics::headlines::COST_MESSAGES).is_some();
        let common = if has_cost { CommonMetrics::None } else { CommonMetrics::Totals };
        key_metrics(self.plan, parts, common, |name| self.metric(name))
    }

    /// The headline measures, with the latency after the costs.
    fn rows(&self) -> Vec<Row> {
        let mut rows = HeadlineText::of(self).map(|headlines| headlines.rows()).unwrap_or_default();
        let position = rows.iter().take_while(|row| matches!(row.name, "cost.*" | "idle.*")).count();
        rows.splice(position..position, self.latency_row());
        rows
    }

    /// Without a success, the times would be those of refusals.
    fn latency_row(&self) -> Option<Row> {
        let counts = Some(OperationCounts::of(&self.whole().operations)).filter(|counts| counts.ok > 0)?;
        let (median, p99) = self.metric("op.latency_p50").zip(self.metric("op.latency_p99")).filter(|(_, p99)| *p99 > 0.0)?;
        let value = match [median, p99].map(numbers::format_seconds) {
            [median, p99] if median == p99 => median,
            [median, p99] => format!("median {median}, p99 {p99}"),
        };
        let is_partial = self.unanswered().is_some();
        let refusals = refusals_fact(counts.ok as f64, counts.refused as f64).map(|(_, note)| note);
        let is_of_answers =
            ["op.latency_p50", "op.latency_p99"].iter().any(|name| self.notes.lists_only_answers(name, self.metric(name)));
        let label = if is_partial || is_of_answers { "latency of answers" } else { "latency" };
        let name = if is_of_answers { "" } else { "op.latency_*" };
        Some(Row { label: label.into(), value, name, notes: Vec::from_iter(refusals) })
    }

    /// The note of a value that rests on these metrics, if one is the latency of all answers, and many of those are refusals.
    fn note_on_refusals(&self, inputs: &[MetricRef]) -> Option<String> {
        inputs.iter().find(|input| input.meaning.kind == metrics::Kind::Latency)?;
        refusals_fact(self.metric("ops.ok")?, self.metric("ops.refused")?).map(|(_, note)| note)
    }

    fn rows_of_measures(&self) -> impl Iterator<Item = Row> {
        shown_measures(self.plan).map(|metric| {
            let value = self.metric(&metric.name).map_or_else(|| "has no value".to_string(), |value| metric.format(value));
            Row {
                label: self.label_of(&metric.name).into(),
                value,
                name: "",
                notes: Vec::from_iter(self.note_on_refusals(&metric.inputs())),
            }
        })
    }

    /// The scenario's own measures, and then its protocol's. With an ending of its own, the headline measures say enough.
    fn rows_of_metrics(&self, metrics: &[KeyMetric]) -> Vec<Row> {
        let marks = Marks::of_run(self);
        let says_enough = self.whole().ending.is_some();
        let is_shown = |metric: &KeyMetric| {
            !metrics::is_headline(self.plan.protocol.0, &metric.name) && (!says_enough || is_bounded(self.plan, &metric.name))
        };
        let refusals_in = |name: &str| self.note_on_refusals(&[MetricRef::of(metrics::find(self.plan.protocol.0, name)?)]);
        let row = |metric: KeyMetric| Row {
            value: numbers::format_value(metric.value, metric.unit),
            notes: marks.notes_on(&metric.name).into_iter().chain(refusals_in(&metric.name)).collect(),
            label: self.label_of(&metric.name).into(),
            name: "",
        };
        self.rows_of_measures().chain(without_harm(self.plan, metrics).into_iter().filter(is_shown).map(row)).collect()
    }

    /// What a reader must know beside the sentences and the table.
    fn remarks(&self, parts: &PartTables<'_>, causes: &[Cause]) -> Vec<Fact> {
        let mut facts = Vec::from_iter(draws::fact(self.plan));
        facts.extend(self.describe_misplaced_leader().map(|line| ("Leader", line)));
        facts.extend(self.describe_unstable_leader().map(|line| ("Leader", line)));
        facts.extend(super::order_fact(self.plan, &self.check_results()));
        facts.extend(crate::report::steps::describe_steps(self.plan, &self.outcome).map(|line| ("Steps", line)));
        let difference = self.whole().state_difference.clone().filter(|_| self.verdict != VerdictStatus::Held);
        facts.extend(difference.map(|line| ("Difference", line)));
        facts.extend(crate::report::data_files::facts(self.plan));
        facts.extend(hosted::course_facts(self.plan, &self.outcome));
        facts.extend(super::not_applied_fact(self.plan));
        // The table has the values that they bound.
        let unjudged_count = self.expectations.iter().filter(|verdict| verdict.is_unjudged).count() as u64;
        let unjudged = numbers::count_with_noun(unjudged_count, "statistic");
        facts.extend((unjudged_count > 0).then(|| ("Not judged", format!("{unjudged} over seeds; use quorate check"))));
        let is_opaque = self.plan.protocol.is_opaque;
        // The ending says who lacks what.
        let unpromised = self.checks.iter().filter(|finding| finding.status == Status::Unpromised).cloned();
        facts.extend(unpromised_fact(
            unpromised.filter(|finding| is_opaque || finding.check != CONVERGES.name || !finding.is_liveness),
        ));
        facts.extend(self.obstacle_of_bound().map(|obstacle| ("Obstacle", obstacle + ", which may be why")));
        facts.extend(self.describe_limits_of_after_heal().map(|content| ("Note", content)));
        let is_violated = |check: &str| causes.iter().any(|cause| cause.check == Some(check));
        if is_violated(UNIQUE_UPDATES) {
            facts.push(("Note", "convergence and propagation ignore the updates whose ids were already in use".to_string()));
        }
        if self.plan.protocol.hides_updates
            && self.whole().convergence.since.is_some()
            && self.whole().convergence.last_update.is_some()
            && self.metric("updates.lost").is_none()
        {
            facts.push(("Note", "a crash may have lost an update, which only applied_requests can tell".to_string()));
        }
        facts.extend(rest_fact(self.plan, self.metric(REST_TIME), ""));
        facts.extend(self.harm(parts));
        // Without any answer, the checks that held are probably not those that the user has in mind. A program has no others.
        let idle = self.checks.iter().filter(|finding| finding.status == Status::NothingSeen).map(|finding| finding.check);
        let idle: Vec<&str> = idle.filter(|check| !is_assertion(check)).collect();
        let has_ended_early = PYTHON_CONDUCT.iter().any(|conduct| is_violated(conduct.name)) || self.ending().cut_short.is_some();
        let lacks_success = OperationCounts::of(&self.whole().operations).ok == 0;
        if (lacks_success || self.plan.protocol.options_define_test) && !idle.is_empty() && !has_ended_early {
            facts.push(("Not judged", format!("for lack of cases: {}", idle.join(", "))));
        }
        facts.extend(assertions::fact(
            self.check_results().iter().map(|check| (check.name, check.is_judged.then_some(check.status))),
        ));
        facts.extend(hosted::facts(self.plan, |name| self.metric(name)));
        facts.extend(self.window_facts());
        facts.extend(self.diagnoses().iter().filter(|diagnosis| !diagnosis.is_expected).map(Diagnosis::fact));
        facts.extend(faults::remarks(self.plan, &self.outcome).map(|content| ("Faults", content)));
        // The lines on faults and steps, and the evidence of a violation, have the other caveats.
        for kind in [NoteKind::CutShort, NoteKind::StoppedAtConvergence, NoteKind::ProbeTraffic, NoteKind::Unjudged] {
            facts.extend(self.caveats().only(kind).lines().into_iter().map(|line| ("Caveat", line)));
        }
        facts.extend(monitoring::alert_facts(self.sampled()));
        facts.extend(default_part_fact(self.plan, parts));
        facts.extend(twin_fact(self.plan, |name| self.metric(name)));
        facts
    }

    /// Leaves out what is only held up: by the end of the run, by a lasting fault, or by participants that the ending names.
    fn harm(&self, parts: &PartTables<'_>) -> Option<Fact> {
        let is_spreading = self.checks.has(CONVERGES.name, Status::TooShort) || self.outcome.faults().lasting_fault().is_some();
        let has_blocked = self.whole().doubts.iter().any(|doubt| doubt.until.is_none());
        harm_fact(self.plan, parts, |name, unit| {
            let metric = MetricRef::of(metrics::find(self.plan.protocol.0, name)?);
            let is_premature = premature_metric_reason(&metric, self).is_some() || is_spreading && name == "updates.lost";
            let is_held_back = self.notes.has(name, NoteKind::HeldBack);
            let is_told = has_blocked && ["commit.undecided", "commit.locked"].contains(&name);
            let value = self.metric(name).filter(|value| *value > 0.0 && !is_premature && !is_held_back && !is_told)?;
            Some(numbers::format_value(value, unit))
        })
    }

    /// Returns the causes of the verdict in this order: checks other than `converges`, then `converges`, then expectations.
    fn causes(&self) -> Vec<Cause> {
        if self.verdict == VerdictStatus::Held {
            return Vec::new();
        }
        let mut checks: Vec<_> =
            self.checks.iter().filter(|finding| VerdictStatus::of_finding(finding) == self.verdict).collect();
        // Put `converges` last: diverged replicas are usually a consequence of another violation.
        checks.compact_sort_by_key(|finding| finding.check == "converges");
        let names: Vec<&str> = checks.iter().map(|finding| finding.check).collect();
        let check_findings = checks.iter().map(|finding| {
            let problem = format!("{} {}", finding.check, describe_status(self.verdict));
            let cause = Cause::of_check(self.plan, finding.check, self.verdict, problem, describe(finding));
            Cause { context: self.describe_change_of_leader(finding.check), ..cause }
        });
        let expectation_results = self.plan.expectations.iter().zip(&self.expectations);
        let expectation_results = expectation_results.filter(|(expectation, result)| {
            result.standing == self.verdict && !expectation.claim.check().is_some_and(|name| names.contains(&name))
        });
        let cause = |(expectation, result): (&Expectation, _)| expectation_finding(expectation, result, None);
        check_findings.chain(expectation_results.map(cause)).collect()
    }

    /// The last change of leader before a violation. One of liveness happens at the end of the run.
    fn describe_change_of_leader(&self, check: &str) -> Option<String> {
        let finding = self.checks.iter().find(|finding| finding.check == check && finding.status == Status::Violated)?;
        let completions = finding.operations.iter().filter_map(|id| self.whole().operations.get(id.index())?.completed());
        let at = match finding.is_liveness {
            true => self.whole().ended,
            false => finding.times.iter().copied().chain(completions).max()?,
        };
        let changes = &self.whole().leader_changes;
        let [.., (_, old), (since, new)] = changes[..changes.partition_point(|(since, _)| *since <= at)] else { return None };
        Some(format!("the last change of leader until then: from {old} to {new} at {}", format_nanos(since.0)))
    }

    fn describe_unstable_leader(&self) -> Option<String> {
        let changes = unexplained_leader_changes(self.plan, |name| self.metric(name))?;
        Some(format!("{}, more than the faults explain (leader.changes)", numbers::count_with_noun(changes as u64, "change")))
    }

    fn describe_misplaced_leader(&self) -> Option<String> {
        let first = self.outcome.first_leader.map(|(node, _)| node);
        let placed = locate(self.plan, self.plan.settings.first_leader.filter(|placed| Some(*placed) != first)?);
        let first = first.map_or_else(|| "no leader".to_string(), |node| format!("first leader {}", locate(self.plan, node)));
        Some(format!("{first}, although first-leader names {placed}"))
    }
}
