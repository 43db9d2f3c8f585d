//! Finds the notes of a finished run: what its scenario planned in vain, and why a value is missing or says less than it seems to.

use super::event_measures::EventMeasures;
use super::faults::fault_totals::{FaultResult, ends_another_fault};
use super::faults::{describe_step, fault_text};
use super::headlines::HeadlineRun;
use super::{RunReport, cut_short};
use crate::measure::row::reading_of_open_check;
use crate::measure::{CaveatKind, Caveats, Concern, RunCaveat, RunNotes, RunRow};
use quorate_check::Verdict;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::outcome::{FaultRecord, Outcome, StopReason};
use quorate_engine::time::{Time, seconds};
use quorate_harness::hosted::PROBE_MESSAGES;
use quorate_harness::job::Check;
use quorate_harness::judge::finding_of;
use quorate_scenario::expect::RunResults;
use quorate_scenario::expect::checks::conduct_checks;
use quorate_scenario::metrics::{REST_TIME, SAMPLED_MAXIMA, headlines};
use quorate_scenario::numbers::{format_count, format_seconds};
use quorate_scenario::omissions::{Limit, Omission};
use quorate_scenario::plan::Plan;
use quorate_scenario::reading::Reading;
use std::sync::Arc;

/// The detail of a caveat names at most this many faults or steps.
const NAMED_MAX: usize = 2;

/// A fault that had no effect.
pub(super) struct IdleFault {
    /// Tells the fault from the others of its scenario, whatever the seed draws.
    pub(super) name: String,
    result: FaultResult,
    pub(super) description: String,
}

/// How and when a run ended.
pub(crate) struct Ending {
    pub(crate) at: Time,
    /// The check whose violation ended the run, as an exception in a class does.
    pub(crate) violated: Option<&'static str>,
    /// Why the simulator could not finish the run.
    pub(crate) cut_short: Option<&'static str>,
    stopped: StopReason,
}

impl Ending {
    pub(crate) fn of(checks: &[Check], outcome: &Outcome) -> Ending {
        let violations = checks.iter().filter(|check| matches!(check.verdict, Verdict::Violation(_)));
        let violated = violations.map(|check| check.name).find(|name| conduct_checks().any(|check| check == *name));
        let at = violated.and_then(|name| outcome.findings.iter().find(|finding| finding.check == name)?.times.first().copied());
        // A program's run ends just after its violation, but the engine lets that of a class idle until its duration.
        Ending {
            at: at.filter(|at| at.0 + 1 < outcome.ended.0).unwrap_or(outcome.ended),
            violated,
            cut_short: outcome.cut_short.as_ref().map(cut_short::name),
            stopped: outcome.stopped,
        }
    }

    pub(crate) fn cause(&self) -> String {
        let stop = self.cut_short.unwrap_or(self.stopped.name());
        self.violated.map_or_else(|| stop.to_string(), |check| format!("violation of {check}"))
    }
}

impl RunReport<'_> {
    pub(crate) fn ending(&self) -> Ending {
        let whole = Ending::of(&self.checks, self.whole());
        if whole.violated.is_some() { whole } else { Ending::of(&self.checks, &self.outcome) }
    }

    /// The caveats of this run alone, as far as they concern its scenario's measures.
    pub(crate) fn caveats(&self) -> Caveats {
        let mut caveats = Caveats::default();
        caveats.add_run(self.seed, &self.run_caveats());
        caveats.concerning(Concern::any(super::run_set::uses_duration(self.plan)))
    }

    /// Lists the faults of `[[faults]]` that had no effect. Random faults often have none, so they count only if none of them has.
    pub(super) fn faults_without_effect(&self) -> Vec<IdleFault> {
        let result_of = |record: &FaultRecord| FaultResult::of(record, self.outcome.ended);
        let starts = || self.outcome.strikes.iter().filter(|record| !ends_another_fault(&record.planned.fault));
        let idle = || starts().filter(|record| result_of(record) != FaultResult::Effective);
        if idle().next().is_none() || self.plan.timeline.is_empty() && !self.plan.has_fixed_nemesis() {
            return Vec::new();
        }
        let plan = self.plan.for_seed(self.seed);
        let counts_all = plan.nemesis.is_none() || plan.has_fixed_nemesis() && idle().count() == starts().count();
        let describe = |record: &FaultRecord| {
            let planned = ScheduledFault {
                fault: record.template.as_ref().unwrap_or(&record.planned.fault).clone(),
                ..record.planned.clone()
            };
            let name = match plan.timeline.iter().position(|known| *known == planned) {
                Some(index) => {
                    let kind = planned.fault.name();
                    format!("{kind} {}", plan.timeline[..=index].iter().filter(|known| known.fault.name() == kind).count())
                }
                None if counts_all => "nemesis".to_string(),
                None => return None,
            };
            let (result, at) = (result_of(record), format_seconds(planned.at.seconds()));
            let fault = fault_text::describe_planned(&planned, plan.protocol.facts);
            let description = match result {
                FaultResult::NotTriggered => format!("from {at}, {fault}"),
                _ => format!("at {at}, {fault}: {}", result.reason(&planned)?),
            };
            Some(IdleFault { name, result, description })
        };
        idle().filter_map(describe).collect()
    }

    /// The readings and marks of single values, without the caveats of the whole run.
    pub(crate) fn value_notes(&self) -> RunNotes {
        let mut notes = RunNotes::default();
        let missing = self.metrics.iter().filter(|(_, value)| value.is_none());
        for (name, waited) in missing.filter_map(|(name, _)| Some((*name, self.wait_behind(name)?))) {
            notes.readings.push((name.into(), Reading::Never(waited)));
            // A gap that the run ended in would have grown.
            notes.omissions.extend(gaps_until(name).iter().map(|gap| (Arc::from(*gap), Omission::Limit(Limit::LowerBound))));
        }
        for metric in headlines::of_protocol(self.plan.protocol.0) {
            let Some(run) = HeadlineRun::of(self.outcomes().of_metric(metric.name)) else { continue };
            let value = run.value(metric.name);
            notes.readings.extend(value.reading.is_never().then(|| (metric.name.into(), value.reading)));
            notes.omissions.extend(value.omissions().map(|omission| (metric.name.into(), omission)));
        }
        notes.omissions.extend(self.omissions().map(|(name, omission)| (name.into(), omission)));
        for (metric, (name, value)) in self.plan.slices.iter().zip(&self.slices) {
            match (metric.check(), value) {
                (Some(check), None) => notes.readings.push((name.clone(), reading_of_open_check(self, check))),
                (None, Some(_)) if SAMPLED_MAXIMA.contains(&&**name) && self.plan.is_sampled(metric) => {
                    notes.omissions.push((name.clone(), Omission::Limit(Limit::LargestSample)));
                }
                _ => {}
            }
        }
        let mut answers = self.outcome.event_answers.iter().chain(&self.whole().event_answers);
        if answers.any(|answer| answer.unfinished_count > 0 || answer.count() == 0 || !self.plan.regions.is_empty()) {
            EventMeasures::of(&self.plan.for_seed(self.seed)).add_notes(self.outcomes(), &mut notes);
        }
        notes
    }

    /// For a metric without a value: `Some` if the run was still waiting for it, with the value that it had reached, if that is known.
    fn wait_behind(&self, metric: &str) -> Option<Option<f64>> {
        let convergence = &self.whole().convergence;
        let has_diverged = convergence.replicated && convergence.since.is_none();
        let waited_since = |start: Option<Time>| {
            let end = self.ending().violated.map_or_else(|| self.whole().end(), |_| self.ending().at);
            end.since(start.unwrap_or(Time::ZERO))
        };
        let has_any = |name: &str| self.metric(name).is_some_and(|count| count > 0.0);
        match metric {
            "convergence.time" if has_diverged => Some(Some(seconds(waited_since(convergence.last_update)))),
            "convergence.after_heal" if has_diverged => convergence.last_heal.map(|heal| Some(seconds(waited_since(Some(heal))))),
            "convergence.rounds" if has_diverged && !self.plan.protocol.is_opaque => {
                let round_length = self.plan.for_seed(self.seed).round_length(self.seed);
                Some(waited_since(convergence.last_update).checked_div(round_length).map(|rounds| rounds as f64))
            }
            "messages.to_convergence" if has_diverged => Some(None),
            REST_TIME => Some(None),
            "availability.recovery" | "reads.recovery" | "writes.recovery" | "leader.recovery" => Some(None),
            "availability.after_heal" => {
                let heal = convergence.last_heal?;
                let is_tried = self.outcome.operations.iter().any(|operation| operation.invoked() >= Some(heal));
                is_tried.then(|| Some(seconds(waited_since(Some(heal)))))
            }
            "op.latency" | "op.latency_p50" | "op.latency_p99" | "op.latency_max" => has_any("ops.unknown").then_some(None),
            "window.latency" | "window.latency_p50" | "window.latency_p90" | "window.latency_p99" => {
                has_any("window.unknown").then_some(None)
            }
            _ => None,
        }
    }

    /// Reduces the report to what summaries of many runs need.
    pub fn row(&self) -> RunRow {
        let claims = self.plan.expectations.iter().map(|expectation| &expectation.claim);
        let statuses = claims.filter(|claim| !claim.is_over_seeds()).map(|claim| claim.judge_run(self));
        let verdict = self.combined_verdict(statuses);
        let open_checks = self.own_checks().filter(|check| check.verdict != Verdict::Ok);
        let mut row = RunRow {
            seed: self.seed,
            digest: self.outcome.digest,
            verdict,
            checks: self.own_checks().map(|check| (check.name, check.verdict.clone())).collect(),
            findings: open_checks.map(|check| finding_of(check, &self.outcome)).collect(),
            metrics: self.metrics.clone(),
            slices: self.slices.clone(),
            latencies: self.latencies().into_owned(),
            notes: RunNotes {
                caveats: self.run_caveats(),
                censored: self.censored.clone(),
                untested: self.untested(),
                ..self.value_notes()
            },
        };
        let lacks_slice = row.slices.iter().any(|(_, value)| value.is_none());
        if !self.plan.derived_metrics.is_empty() && (lacks_slice || row.notes.noted_metrics().next().is_some()) {
            qualify_derived_metrics(&self.plan.for_seed(self.seed), &mut row);
        }
        row
    }

    pub fn run_caveats(&self) -> Vec<RunCaveat> {
        let mut caveats = Vec::new();
        if let Ending { at, violated: Some(check), .. } = self.ending() {
            let detail = format!("{check} is violated at {}", format_seconds(at.seconds()));
            caveats.push(RunCaveat { kind: CaveatKind::EndedEarly, detail });
        }
        // A panic has ended the run as a violation.
        let cause = self.outcome.cut_short.as_ref().filter(|_| self.outcome.panic().is_none());
        caveats.extend(cause.map(|cause| RunCaveat { kind: CaveatKind::CutShort, detail: cut_short::describe(cause) }));
        let idle = self.faults_without_effect().into_iter().map(|fault| (fault.result, fault.description));
        let (untriggered, mut faults): (Vec<_>, Vec<_>) = idle.partition(|(result, _)| *result == FaultResult::NotTriggered);
        let late_changes = self.plan.network.changes.iter().filter(|change| change.at >= self.outcome.ended);
        faults.extend(late_changes.map(|change| (FaultResult::TooLate, format!("{change:#}: the run had already ended"))));
        caveats.extend(listing(CaveatKind::FaultWithoutEffect, faults.into_iter().map(|(_, text)| text).collect()));
        caveats.extend(listing(CaveatKind::TriggerWithoutEffect, untriggered.into_iter().map(|(_, text)| text).collect()));
        let steps = self.plan.settings.steps.iter().zip(&self.outcome.step_effects);
        let idle_steps = steps.filter(|(_, effect)| effect.count == 0).map(|(step, effect)| describe_step(step, effect));
        caveats.extend(listing(CaveatKind::StepWithoutEffect, idle_steps.collect()));
        let causes = self.causes_of_marks();
        for kind in [CaveatKind::LimitedByOption, CaveatKind::LimitedTail, CaveatKind::NeedlessRetries] {
            let of_kind = causes.iter().filter(|cause| cause.symptom.caveat() == Some(kind));
            caveats.extend(listing(kind, of_kind.map(|cause| cause.text.clone()).collect()));
        }
        caveats.extend(self.plan.only_measures.then(|| RunCaveat::plain(CaveatKind::Unjudged)));
        let probe_messages = self.metric(PROBE_MESSAGES).filter(|count| *count > 0.0 && self.plan.has_probes());
        let probe_traffic = probe_messages.map(|count| format!("{PROBE_MESSAGES} is {}", format_count(count as u64)));
        caveats.extend(probe_traffic.map(|detail| RunCaveat { kind: CaveatKind::ProbeTraffic, detail }));
        caveats
            .extend((self.outcome.stopped == StopReason::Converged).then(|| RunCaveat::plain(CaveatKind::StoppedAtConvergence)));
        caveats
    }
}

/// The metrics of the gaps that end with this recovery.
fn gaps_until(recovery: &str) -> &'static [&'static str] {
    match recovery {
        "availability.recovery" => &["availability.longest_gap"],
        "reads.recovery" => &["reads.longest_gap"],
        "writes.recovery" => &["writes.longest_gap"],
        "leader.recovery" => &["leader.longest_gap", "leader.total_gap"],
        _ => &[],
    }
}

/// The listed value of a derived metric follows the fixed rules for missing inputs. Notes its reading where that differs.
fn qualify_derived_metrics(plan: &Plan, row: &mut RunRow) {
    for derived in &plan.derived_metrics {
        let reading = derived.formula.read(&|metric| row.reading(metric));
        if reading != row.reading(&derived.metric) {
            row.notes.readings.push((derived.metric.name.clone(), reading));
        }
    }
}

/// `None` without items.
fn listing(kind: CaveatKind, mut items: Vec<String>) -> Option<RunCaveat> {
    items.dedup();
    let further = items.len().saturating_sub(NAMED_MAX);
    items.truncate(NAMED_MAX);
    items.extend((further > 0).then(|| format!("and {} more", format_count(further as u64))));
    (!items.is_empty()).then(|| RunCaveat { kind, detail: items.join("; ") })
}
