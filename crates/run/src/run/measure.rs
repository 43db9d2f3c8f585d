//! Computes the values of a run: the metrics of its protocol, and those that its scenario asks for.

use super::event_measures::EventMeasures;
use super::horizons::Outcomes;
use super::notes::Ending;
use super::reruns::has_busy_clients;
use super::wanted::WantedMetrics;
use crate::value::{RunNote, RunRow};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;
use quorate_engine::time::Nanos;
use quorate_harness::job::Findings;
use quorate_harness::judge::Status;
use quorate_harness::run::CONVERGES;
use quorate_scenario::expect::{MessageFilter, MetricRef, MetricSource, RunResults};
use quorate_scenario::metrics::analysis::operations::per_operation;
use quorate_scenario::metrics::general::on_request;
use quorate_scenario::metrics::{self, Horizon, Meaning, MeasuredRun, Measurement, RunFacts};
use std::mem::take;

/// A run that has been judged, and has yet to be measured.
pub(super) struct FinishedRun<'r> {
    pub(super) outcomes: Outcomes<'r>,
    pub(super) seed: u64,
    pub(super) setup: &'r Setup,
    /// The numbers that the protocol has reported, and those of the samples.
    pub(super) reported: &'r [(&'static str, f64)],
    pub(super) rest_time: Option<Nanos>,
    pub(super) events: &'r EventMeasures<'r>,
    /// For each of the plan's slices, its number if it is a check.
    pub(super) of_checks: Vec<Option<f64>>,
}

/// What a report needs to know of its values beyond their row.
#[derive(Clone, Debug)]
pub(super) struct Circumstances {
    pub(super) reasons: Vec<Reasons>,
    pub(super) are_operations_stuck: bool,
}

/// Why a metric has no number, and why a bound on it would test nothing.
#[derive(Clone, Debug)]
pub(super) struct Reasons {
    pub(super) metric: &'static str,
    pub(super) lack: Option<&'static str>,
    pub(super) untested: Option<&'static str>,
}

impl FinishedRun<'_> {
    /// The row has the checks, the wanted metrics in the order of [`metrics::for_protocol`], the plan's slices, and their notes.
    pub(super) fn measure(mut self, checks: Findings, wanted: &WantedMetrics) -> (RunRow, Circumstances) {
        let (outcomes, plan, of_checks) = (self.outcomes, self.outcomes.plan, take(&mut self.of_checks));
        let bounded: Vec<&str> = match wanted {
            WantedMetrics::AllWithRanges => metrics::for_protocol(plan.protocol.0).map(|metric| metric.name).collect(),
            _ => plan.judged_inputs().filter_map(|input| input.source_name()).collect(),
        };
        let facts = self.facts(&checks, &bounded);
        let [at_duration, at_rest] = [Some(outcomes.at_duration), outcomes.at_rest]
            .map(|outcome| outcome.map(|outcome| MeasuredRun::new(&facts, plan.windowed(self.setup, outcome))));
        let run_for = |meaning: &Meaning| {
            let at_rest = at_rest.as_ref().filter(|_| meaning.horizon == Horizon::Rest);
            at_rest.or(at_duration.as_ref()).expect("every run has an outcome at its duration")
        };
        let (mut row, mut reasons) = (RunRow { checks, ..RunRow::default() }, Vec::new());
        let of_protocol = outcomes.at_duration.notes.iter();
        row.notes.notes.extend(of_protocol.map(|(name, note)| RunNote::of_metric((*name).into(), *note)));
        for (_, metric) in metrics::for_protocol(plan.protocol.0).enumerate().filter(|(index, _)| wanted.includes(*index)) {
            let measurement = metric.measure(run_for(&metric.meaning));
            let Measurement { lack, untested, .. } = measurement;
            reasons.extend(lack.or(untested).map(|_| Reasons { metric: metric.name, lack, untested }));
            row.metrics.push((metric.name, row.notes.add(metric.name, measurement)));
        }
        // A derived metric may use any slice but a later derived one.
        for (slice, of_check) in plan.slices.iter().zip(of_checks) {
            let measurement = match slice.check() {
                Some(check) if of_check.is_none() => Measurement { value: open_check(&row, check), ..Measurement::default() },
                Some(_) => Measurement::of(of_check),
                None => self.measure_slice(slice, &row, run_for(&slice.meaning)),
            };
            row.slices.push((slice.name.clone(), row.notes.add(&slice.name, measurement)));
        }
        for derived in &plan.derived_metrics {
            let Some(index) = plan.slices.iter().position(|slice| slice.name == derived.metric.name) else { continue };
            let measurement = Measurement { value: derived.value_in(&row), ..Measurement::default() };
            row.slices[index].1 = row.notes.add(&derived.metric.name, measurement);
        }
        let are_operations_stuck = facts.are_operations_stuck();
        (row, Circumstances { reasons, are_operations_stuck })
    }

    fn facts<'f>(&'f self, checks: &Findings, bounded: &'f [&'f str]) -> RunFacts<'f> {
        let (plan, whole) = (self.outcomes.plan, self.outcomes.whole());
        let ending = Ending::of(checks, whole);
        RunFacts {
            protocol: plan.protocol.0,
            workload: &plan.workload,
            reported: self.reported,
            bounded,
            at_duration: self.outcomes.at_duration,
            whole,
            end: if ending.violated.is_some() { ending.at } else { whole.end() },
            rest_time: self.rest_time,
            has_diverged_for_good: checks.has(CONVERGES.name, Status::Violated),
            has_probes: plan.has_probes(),
            has_busy_clients: has_busy_clients(plan),
            interval: plan.interval(self.seed),
            round_length: self.setup.round,
        }
    }

    /// `row` has the metrics of the protocol.
    fn measure_slice(&self, slice: &MetricRef, row: &RunRow, run: &MeasuredRun<'_>) -> Measurement {
        let outcome = self.outcomes.at_duration;
        let measurement = match &slice.of {
            MetricSource::Metric(name) => self.measure_named(name, row, run),
            MetricSource::Events(call) => self.events.measure(call.text, self.outcomes, run.facts),
            MetricSource::Messages(filter) => Measurement::of(message_count(outcome, filter)),
            MetricSource::Check(_) | MetricSource::Derived(_) => Measurement::default(),
        };
        if !slice.is_event_rate() {
            return measurement;
        }
        Measurement::of(measurement.number().and_then(|count| MetricRef::events_per_hour(count, outcome.end().seconds())))
    }

    fn measure_named(&self, name: &'static str, row: &RunRow, run: &MeasuredRun<'_>) -> Measurement {
        if let Some((_, number)) = row.metrics.iter().find(|(listed, _)| *listed == name) {
            return Measurement::of(*number);
        }
        if let Some(metric) = on_request::PLAIN.iter().chain(on_request::SAMPLED).find(|metric| metric.name == name) {
            return metric.measure(run);
        }
        match metrics::find(run.facts.protocol, name) {
            Some(metric) => metric.measure_part(run, name),
            None => Measurement::of(self.reported.iter().find(|(known, _)| *known == name).map(|(_, number)| *number)),
        }
    }
}

/// The value of a check that a measure names, if it neither held nor was violated.
fn open_check(run: &RunRow, check: &str) -> Option<metrics::Value> {
    run.value_of_check(check).map(|_| metrics::Value::UNDECIDED)
}

/// Computes a filtered message count, such as `messages(kind = append)`.
fn message_count(outcome: &Outcome, filter: &MessageFilter) -> Option<f64> {
    let (kinds, retries) = (outcome.ledger.by_kind().enumerate(), &outcome.retries);
    let amount = kinds.map(|(index, (kind, all))| filter.amount(&kind, all.sent, all.bytes, retries.of_kind(index))).sum();
    if filter.per_op { per_operation(amount, outcome) } else { Some(amount as f64) }
}
