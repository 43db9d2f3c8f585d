//! Asks the engine for the measures of events among a plan's slices, and reads their values from the outcome.

use super::RunReport;
use super::measure::end_of;
use crate::events::{EventMeasure, Missing};
use crate::expect::{MetricRef, MetricSource};
use crate::plan::Plan;
use quorate_engine::internal::{EventQueries, Query, event_answers, set_event_queries};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;

pub(super) struct EventMeasures<'p> {
    plan: &'p Plan,
    measures: Vec<EventMeasure>,
    /// Measures that differ only in their statistic share a query.
    queries: Vec<Query>,
}

impl<'p> EventMeasures<'p> {
    pub(super) fn of(plan: &'p Plan) -> EventMeasures<'p> {
        let measures: Vec<_> = plan.slices.iter().filter_map(|slice| plan.event_measure(slice)?.ok()).collect();
        let mut queries = Vec::new();
        for measure in &measures {
            if !queries.contains(&measure.query) {
                queries.push(measure.query.clone());
            }
        }
        EventMeasures { plan, measures, queries }
    }

    pub(super) fn ask(&self, setup: &mut Setup) {
        if !self.queries.is_empty() {
            let planned_accesses = self.plan.workload.iter().map(|operation| operation.ask.access()).collect();
            set_event_queries(setup.settings_mut(), EventQueries { queries: self.queries.clone(), planned_accesses });
        }
    }

    /// `None` if no measure of events has this name.
    pub(super) fn value(&self, name: &str, outcome: &Outcome) -> Option<Result<f64, Missing>> {
        let measure = self.measures.iter().find(|measure| measure.name == name)?;
        let (_, answer) = self.queries.iter().zip(event_answers(outcome)).find(|(query, _)| **query == measure.query)?;
        Some(measure.value(answer, end_of(self.plan, outcome), !outcome.convergence.updates.is_empty()))
    }
}

impl RunReport<'_> {
    /// Why the run has no value for `metric`, if that is a measure of events.
    pub(crate) fn missing_reason(&self, metric: &MetricRef) -> Option<Missing> {
        let MetricSource::Metric(name) = metric.of else { return None };
        EventMeasures::of(self.plan).value(name, &self.outcome)?.err()
    }
}
