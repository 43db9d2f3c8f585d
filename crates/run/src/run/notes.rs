//! Finds the notes of a finished run: what its scenario planned in vain, and how it ended.

use super::faults::fault_totals::{FaultResult, ends_another_fault};
use super::faults::{describe_step, fault_text};
use super::{RunReport, cut_short};
use crate::value::{Caveats, Concern, NoteKind, RunNote, RunRow};
use quorate_engine::fault::ScheduledFault;
use quorate_engine::outcome::{FaultRecord, Outcome, StopReason};
use quorate_engine::time::Time;
use quorate_harness::hosted::PROBE_MESSAGES;
use quorate_harness::job::Findings;
use quorate_scenario::expect::RunResults;
use quorate_scenario::numbers::{format_count, format_seconds};

/// The detail of a caveat names at most this many faults or steps.
const NAMED_MAX: usize = 2;

/// A fault, a change of the network or a step that had no effect.
pub(super) struct IdlePart {
    /// Tells it from the others of its scenario, whatever the seed draws.
    pub(super) name: String,
    kind: NoteKind,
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
    pub(crate) fn of(checks: &Findings, outcome: &Outcome) -> Ending {
        let violation = checks.fatal_violation();
        let (violated, at) =
            (violation.map(|finding| finding.check), violation.and_then(|finding| finding.times.first().copied()));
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
        caveats.concerning(Concern::any(crate::judge::uses_duration(self.plan)))
    }

    pub(super) fn idle_parts(&self) -> Vec<IdlePart> {
        let mut parts = self.faults_without_effect();
        for (number, change) in (1..).zip(&self.plan.network.changes).filter(|(_, change)| change.at >= self.outcome.ended) {
            let description = format!("{change:#}: the run had already ended");
            parts.push(IdlePart { name: format!("change {number}"), kind: NoteKind::FaultWithoutEffect, description });
        }
        let steps = (1..).zip(self.plan.settings.steps.iter().zip(&self.outcome.step_effects));
        for (number, (step, effect)) in steps.filter(|(_, (_, effect))| effect.count == 0) {
            parts.push(IdlePart {
                name: format!("step {number}"),
                kind: NoteKind::StepWithoutEffect,
                description: describe_step(step, effect),
            });
        }
        parts
    }

    /// Lists the faults of `[[faults]]` that had no effect. Random faults often have none, so they count only if none of them has.
    fn faults_without_effect(&self) -> Vec<IdlePart> {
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
            let (kind, description) = match result {
                FaultResult::NotTriggered => (NoteKind::TriggerWithoutEffect, format!("from {at}, {fault}")),
                _ => (NoteKind::FaultWithoutEffect, format!("at {at}, {fault}: {}", result.reason(&planned)?)),
            };
            Some(IdlePart { name, kind, description })
        };
        idle().filter_map(describe).collect()
    }

    /// Reduces the report to what summaries of many runs need.
    pub fn row(&self) -> RunRow {
        let claims = self.plan.expectations.iter().map(|expectation| &expectation.claim);
        let statuses = claims.filter(|claim| !claim.is_over_seeds()).map(|claim| claim.judge_run(self));
        let verdict = self.combined_verdict(statuses);
        let mut notes = self.notes.clone();
        notes.notes.extend(self.run_caveats().into_iter().chain(self.untested()));
        RunRow {
            seed: self.seed,
            digest: self.outcome.digest,
            verdict,
            checks: self.own_checks().cloned().collect(),
            metrics: self.metrics.clone(),
            slices: self.slices.clone(),
            latencies: self.latencies().into_owned(),
            notes,
        }
    }

    pub fn run_caveats(&self) -> Vec<RunNote> {
        let mut caveats = Vec::new();
        if let Ending { at, violated: Some(check), .. } = self.ending() {
            let detail = format!("{check} is violated at {}", format_seconds(at.seconds()));
            caveats.push(RunNote::of_run(NoteKind::EndedEarly, detail));
        }
        // A panic has ended the run as a violation.
        let cause = self.outcome.cut_short.as_ref().filter(|_| self.outcome.panic().is_none());
        caveats.extend(cause.map(|cause| RunNote::of_run(NoteKind::CutShort, cut_short::describe(cause))));
        let idle = self.idle_parts();
        for kind in [NoteKind::FaultWithoutEffect, NoteKind::TriggerWithoutEffect, NoteKind::StepWithoutEffect] {
            caveats.extend(listing(
                kind,
                idle.iter().filter(|part| part.kind == kind).map(|part| part.description.clone()).collect(),
            ));
        }
        let causes = self.causes_of_marks();
        for kind in [NoteKind::LimitedByOption, NoteKind::LimitedTail, NoteKind::NeedlessRetries] {
            let of_kind = causes.iter().filter(|cause| cause.symptom.caveat() == Some(kind));
            caveats.extend(listing(kind, of_kind.map(|cause| cause.text.clone()).collect()));
        }
        caveats.extend(self.plan.only_measures.then(|| RunNote::of_run(NoteKind::Unjudged, String::new())));
        let probe_messages = self.metric(PROBE_MESSAGES).filter(|count| *count > 0.0 && self.plan.has_probes());
        let probe_traffic = probe_messages.map(|count| format!("{PROBE_MESSAGES} is {}", format_count(count as u64)));
        caveats.extend(probe_traffic.map(|detail| RunNote::of_run(NoteKind::ProbeTraffic, detail)));
        caveats.extend(
            (self.outcome.stopped == StopReason::Converged)
                .then(|| RunNote::of_run(NoteKind::StoppedAtConvergence, String::new())),
        );
        caveats
    }
}

/// `None` without items.
fn listing(kind: NoteKind, mut items: Vec<String>) -> Option<RunNote> {
    items.dedup();
    let further = items.len().saturating_sub(NAMED_MAX);
    items.truncate(NAMED_MAX);
    items.extend((further > 0).then(|| format!("and {} more", format_count(further as u64))));
    (!items.is_empty()).then(|| RunNote::of_run(kind, items.join("; ")))
}
