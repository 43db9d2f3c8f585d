//! The short report of one run.

use super::headlines::HeadlineText;
use super::{
    Cause, Overview, default_part_fact, describe_evidence, describe_findings, describe_protocol, describe_status,
    expectation_finding, latency_fact, lines_max, locate, refusals_fact, unpromised_fact,
};
use crate::expect::checks::{has_status, is_assertion, premature_metric_reason};
use crate::expect::{RunResults, VerdictStatus};
use crate::measure::{CaveatKind, MARK};
use crate::methods::*;
use crate::metrics::headlines::PROPAGATION_MAX;
use crate::numbers;
use crate::report::access::OperationCounts;
use crate::report::parts::PartTables;
use crate::report::synopsis::Synopsis;
use crate::report::text::footnotes::Marks;
use crate::report::text::key_metrics::{
    CommonMetrics, grid, harm_fact, is_bounded, key_metrics, measures_fact, twin_fact, without_harm,
};
use crate::report::text::layout::{Style, paragraph};
use crate::report::text::{availability, curve, describe_held, describe_held_counts, draws, faults, hosted, monitoring};
use crate::run::{Diagnosis, RunReport, assertions, status_of_check};
use numbers::{count_with_noun, format_count, format_nanos};
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::Fault;
use quorate_engine::internal::{HasAdditions, Limit, Omission};
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::outcome::FaultRecord;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_harness::hosted::PYTHON_CONDUCT;
use quorate_harness::judge::Status;
use quorate_harness::run::CONVERGES;

/// A chart with fewer points would add nothing to the sentence about convergence.
const CURVE_POINTS_MIN: usize = 4;

impl RunReport<'_> {
    /// Renders the short report, which fits on one screen. If it would not, it loses what matters least.
    pub fn to_summary(&self, style: Style) -> String {
        if let Some(result) = self.as_drawn(|run| run.to_summary(style)) {
            return result;
        }
        let parts = self.part_tables();
        let mut overview = self.overview_beside(&parts);
        let is_too_long = |overview: &Overview| self.lay_out(overview, &parts, style).lines().count() > lines_max(self.verdict);
        let drop_lines = |overview: &mut Overview, labels: [&str; 2]| {
            for label in labels {
                if is_too_long(overview) {
                    overview.facts.retain(|(other, _)| *other != label);
                }
            }
        };
        drop_lines(&mut overview, ["Idle", "Catch-up"]);
        if is_too_long(&overview) {
            overview.metrics.retain(|metric| is_bounded(self.plan, &metric.name));
        }
        drop_lines(&mut overview, ["Failover", "Propagation"]);
        let synopsis = Synopsis::of(self);
        if synopsis.has_waiting_nodes {
            overview.facts.splice(..0, [("Safety", synopsis.safety.text), ("Progress", synopsis.progress.text)]);
            drop_lines(&mut overview, ["Safety", "Progress"]);
        }
        self.lay_out(&overview, &parts, style)
    }

    fn lay_out(&self, overview: &Overview, parts: &PartTables<'_>, style: Style) -> String {
        let mut text = overview.to_text(style, self.verdict, self.caveat(), &format!("{}, seed {}", self.plan.name, self.seed));
        text += &self.spread_chart();
        let metrics = without_harm(self.plan, &overview.metrics);
        let marks = Marks::of_run(self);
        let remarks = marks.explain(metrics.iter().map(|metric| &*metric.name));
        let remarks: String = remarks.iter().map(|remark| paragraph(&format!("  {MARK} "), remark)).collect();
        let metrics = if metrics.is_empty() { String::new() } else { format!("\n{}{remarks}", grid(&metrics, &marks)) };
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
        facts.extend(draws::fact(self.plan));
        facts.extend(crate::report::workload::describe_workload(self.plan).map(|line| ("Workload", line)));
        facts.extend(super::order_fact(self.plan, &self.check_results()));
        facts.extend(crate::report::steps::describe_steps(self.plan, &self.outcome).map(|line| ("Steps", line)));
        facts.extend(self.outcome.additions().state_difference.clone().map(|line| ("Difference", line)));
        facts.extend(crate::report::data_files::facts(self.plan));
        facts.extend(hosted::course_facts(self.plan, &self.outcome));
        facts.extend(super::not_applied_fact(self.plan));
        facts.extend(unpromised_fact(self.findings().filter(|finding| finding.status == Status::Unpromised)));
        facts.extend(self.obstacle_of_bound().map(|obstacle| ("Obstacle", obstacle + ", which may be why")));
        // If `converges` failed, its evidence already describes the replicas' states in more detail.
        let is_convergence_violated = findings.iter().any(|finding| finding.check == Some("converges"));
        let mut convergence = self.describe_convergence().filter(|_| !is_convergence_violated);
        let has_convergence = convergence.is_some();
        let headlines = HeadlineText::of(self);
        let counts = OperationCounts::of(&self.outcome.operations);
        let cost = headlines.as_ref().and_then(HeadlineText::cost);
        let has_cost = cost.is_some();
        facts.extend(cost);
        facts.extend(headlines.as_ref().and_then(HeadlineText::idle));
        facts.extend(self.describe_latency(&counts, headlines.is_some()).map(|content| ("Latency", content)));
        if let Some(headlines) = &headlines {
            let is_repeated = self.convergence_since_request().is_some_and(|time| headlines.has_only_propagation(seconds(time)));
            match convergence.as_mut().filter(|_| is_repeated) {
                Some(sentence) => *sentence += &format!(" ({PROPAGATION_MAX})"),
                None => facts.extend(headlines.propagation().filter(|_| !is_convergence_violated)),
            }
            facts.extend(headlines.failover());
            facts.extend(headlines.catch_up().filter(|_| !is_convergence_violated));
        }
        facts.extend(convergence.map(|content| ("Convergence", content)));
        facts.extend(self.describe_limits_of_after_heal().map(|content| ("Note", content)));
        if has_convergence && findings.iter().any(|finding| finding.check == Some(UNIQUE_UPDATES)) {
            facts.push(("Note", "convergence and propagation ignore the updates whose ids were already in use".to_string()));
        }
        let redirected = self.outcome.operations.iter().filter(|operation| operation.redirects > 0).count() as u64;
        if counts.total > 1 || counts.ok < counts.total || redirected > 0 {
            let redirects = if redirected > 0 { format!("; {} redirected", format_count(redirected)) } else { String::new() };
            facts.push(("Operations", availability::operation_counts(&counts) + &redirects));
        }
        facts.extend(self.outage().map(|outage| {
            let period = outage.until.map_or_else(|| "the end".to_string(), |until| format_nanos(until.0));
            ("Outage", format!("no {} succeeded from {} to {period}", outage.of, format_nanos(outage.from.0)))
        }));
        let is_still_spreading = has_status(self, CONVERGES.name, Status::TooShort);
        facts.extend(harm_fact(self.plan, parts, |name, unit| {
            let is_premature = premature_metric_reason(name, self).is_some() || is_still_spreading && name == "updates.lost";
            let value = self.metric(name).filter(|value| *value > 0.0 && !is_premature)?;
            let is_held_back = self.omissions().any(|omission| omission == (name, Omission::Limit(Limit::HeldBack)));
            let remark = if is_held_back { " (or only held up by a fault that lasts until the end)" } else { "" };
            Some(numbers::format_value(value, unit) + remark)
        }));
        // Without any answer, the checks that held are probably not those that the user has in mind. A program has no others.
        let idle = self.findings().filter(|finding| finding.status == Status::NothingSeen).map(|finding| finding.check);
        let idle: Vec<&str> = idle.filter(|check| !is_assertion(check)).collect();
        let has_raised = PYTHON_CONDUCT.iter().any(|conduct| findings.iter().any(|finding| finding.check == Some(conduct.name)));
        let has_ended_early = has_raised || self.ending().cut_short.is_some();
        if (counts.ok == 0 || self.plan.entry().capabilities.options_define_test) && !idle.is_empty() && !has_ended_early {
            facts.push(("Not judged", format!("for lack of cases: {}", idle.join(", "))));
        }
        facts.extend(assertions::fact(
            self.check_results().iter().map(|check| (check.name, check.is_judged.then_some(check.status))),
        ));
        facts.extend(hosted::facts(self.plan, |name| self.metric(name)));
        facts.extend(self.window_facts());
        facts.extend(self.diagnoses().iter().filter(|diagnosis| !diagnosis.is_expected).map(Diagnosis::fact));
        facts.extend(faults::summary(self.plan, &self.outcome).map(|content| ("Faults", content)));
        // The lines on faults and steps, and the evidence of a violation, have the other caveats.
        for kind in [
            CaveatKind::CutShort,
            CaveatKind::SharedMemory,
            CaveatKind::StoppedAtConvergence,
            CaveatKind::ProbeTraffic,
            CaveatKind::Unjudged,
        ] {
            facts.extend(self.caveats().only(kind).lines().into_iter().map(|line| ("Caveat", line)));
        }
        facts.extend(monitoring::alert_facts(self.sampled()));
        facts.extend(measures_fact(self.plan, |metric| Some(metric.format(self.metric(&metric.name)?))));
        facts.extend(default_part_fact(self.plan, parts));
        facts.extend(twin_fact(self.plan, |name| self.metric(name)));
        let common = if has_cost { CommonMetrics::None } else { CommonMetrics::Totals };
        let metrics = key_metrics(self.plan, parts, common, |name| self.metric(name));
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
        let check_findings = checks.iter().map(|check| {
            let problem = format!("{} {}", check.name, describe_status(self.verdict));
            let cause = Cause::of_check(self.plan, check.name, self.verdict, problem, check.verdict.evidence().to_string());
            Cause { context: self.describe_change_of_leader(check.name), ..cause }
        });
        let expectation_results = self.plan.expectations.iter().zip(&self.expectations);
        let expectation_results = expectation_results.filter(|(expectation, result)| {
            result.standing == self.verdict && !expectation.claim.check().is_some_and(|name| names.contains(&name))
        });
        check_findings
            .chain(expectation_results.map(|(expectation, result)| expectation_finding(expectation, result, None)))
            .collect()
    }

    /// The last change of leader before a violation. One of liveness happens at the end of the run.
    fn describe_change_of_leader(&self, check: &str) -> Option<String> {
        let finding = self.findings().find(|finding| finding.check == check && finding.status == Status::Violated)?;
        let completions = finding.operations.iter().filter_map(|id| self.outcome.operations.get(id.index())?.completed());
        let at = match finding.is_liveness {
            true => self.outcome.ended,
            false => finding.times.iter().copied().chain(completions).max()?,
        };
        let changes = &self.outcome.additions().leader_changes;
        let [.., (_, old), (since, new)] = changes[..changes.partition_point(|(since, _)| *since <= at)] else { return None };
        Some(format!("the last change of leader until then: from {old} to {new} at {}", format_nanos(since.0)))
    }

    /// Says where the first leader was, and whether the scenario wanted it elsewhere.
    fn describe_first_leader(&self) -> String {
        let first = self.outcome.additions().first_leader.map(|(node, _)| node);
        let missed = self.plan.settings().first_leader.filter(|placed| Some(*placed) != first);
        match (first.map(|node| locate(self.plan, node)), missed.map(|node| locate(self.plan, node))) {
            (Some(first), None) => format!("; first leader {first}"),
            (Some(first), Some(placed)) => format!("; first leader {first}, although first-leader names {placed}"),
            (None, Some(placed)) => format!("; no leader, although first-leader names {placed}"),
            (None, None) => String::new(),
        }
    }

    /// The median and the 99th percentile, if the line `has_values`, and what the latencies omit or include.
    fn describe_latency(&self, counts: &OperationCounts, has_values: bool) -> Option<String> {
        let quantiles =
            self.metric("op.latency_p50").zip(self.metric("op.latency_p99")).filter(|(_, p99)| has_values && *p99 > 0.0);
        let values = quantiles.map(|(median, p99)| match [median, p99].map(numbers::format_seconds) {
            [median, p99] if median == p99 => format!("{median} (op.latency_p99)"),
            [median, p99] => format!("median {median}, p99 {p99} (op.latency_p99)"),
        });
        let unanswered = self.unanswered().filter(|_| counts.ok + counts.refused > 0).map(latency_fact);
        let remarks = unanswered.into_iter().chain(refusals_fact(counts.ok as f64, counts.refused as f64));
        let clauses: Vec<String> = values.into_iter().chain(remarks.map(|(_, remark)| remark)).collect();
        (!clauses.is_empty()).then(|| clauses.join("; "))
    }

    /// The latest request of an operation that made an update.
    fn last_update_request(&self) -> Option<Time> {
        let updates = self.outcome.convergence.updates.iter();
        updates.filter_map(|update| self.outcome.operations.get(update.operation.index())?.invoked()).max()
    }

    fn convergence_since_request(&self) -> Option<Nanos> {
        let convergence = &self.outcome.convergence;
        Some(convergence.since?.since(self.last_update_request().or(convergence.last_update)?))
    }

    /// Describes when the replicas converged. Returns `None` if the run had no replicated state or no updates.
    fn describe_convergence(&self) -> Option<String> {
        let convergence = &self.outcome.convergence;
        let last_update = convergence.last_update.filter(|_| convergence.replicated)?;
        let last_request = self.last_update_request().unwrap_or(last_update);
        if self.plan.entry().capabilities.is_opaque && !self.plan.has_repeated_reads() {
            return None;
        }
        let live_replicas = count_with_noun(convergence.live.into(), "live replica");
        let Some(time) = self.convergence_since_request() else {
            let never = self.describe_non_convergence();
            let missing = count_with_noun(convergence.missing.into(), "acknowledged update");
            return Some(match convergence.states {
                1 if convergence.missing == 0 && self.plan.has_probes() => format!("{never}: {live_replicas} had not settled"),
                _ if convergence.live == 0 => "never: no replica is live at the end".to_string(),
                1 if convergence.missing == 0 && self.plan.entry().capabilities.is_opaque => {
                    format!("{never}: {live_replicas} ended with more than the updates add up to")
                }
                1 if convergence.missing == 0 => match self.describe_missing_successors() {
                    Some(updates) => format!("{never}: {live_replicas} ended without {updates}"),
                    None => format!("{never}: {live_replicas} did not all report the same updates and state"),
                },
                0 | 1 => format!("{never}: {live_replicas} ended without {missing}"),
                states => format!("{never}: {live_replicas} ended in {states} different states"),
            });
        };
        if self.plan.entry().capabilities.is_opaque {
            return Some(format!(
                "{} show that {live_replicas} agreed at most {} after the last update's request",
                if self.plan.has_probes() { "probes" } else { "reads" },
                format_nanos(time)
            ));
        }
        let mut unanswered = self.outcome.operations.iter().filter(|operation| operation.status == OperationStatus::Unknown);
        let request = match unanswered.any(|operation| operation.invoked() > convergence.since) {
            true => "the last applied update's request",
            false => "the last update's request",
        };
        let mut text = format!("{live_replicas} agreed {} after {request}", format_nanos(time));
        if let (Some(after_heal), Some(healed_at)) =
            (convergence.after_heal, convergence.last_heal.filter(|healed_at| *healed_at > last_request))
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
        let unseen = self.plan.entry().capabilities.hides_updates && self.metric("updates.lost").is_none();
        text.extend(unseen.then_some("; a crash may have lost an update, which only applied_requests can tell"));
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
