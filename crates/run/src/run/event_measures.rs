//! Asks the engine for the measures of events among a plan's slices, and reads their values from the outcome.

use super::horizons::Outcomes;
use super::parts::client_homes;
use super::{RunReport, back_to_normal};
use crate::value::note_on;
use quorate_engine::Time;
use quorate_engine::event_queries::{EventQueries, EventSource, EventStatus, Query, Selection};
use quorate_engine::events::EventValues;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;
use quorate_harness::hosted::intern;
use quorate_scenario::events::{EventMeasure, EventStatistic, Missing};
use quorate_scenario::expect::{Claim, ExpectationVerdict, RunResults, Statistic, VerdictStatus};
use quorate_scenario::metrics::analysis::ranking::{OperationTimes, are_all_answered};
use quorate_scenario::metrics::{Measurement, Range, RunFacts, Value};
use quorate_scenario::plan::distribution::DistributionSource;
use quorate_scenario::plan::{DEFAULT_CLASS, Plan, REGION_CLASSES};

/// An open operation has hung if it has waited this many times as long as the slowest answer took.
const HUNG_FACTOR: f64 = 2.0;

pub(super) struct EventMeasures<'p> {
    plan: &'p Plan,
    measures: Vec<EventMeasure>,
    /// Measures that differ only in their statistic share a query.
    queries: Vec<Query>,
}

impl<'p> EventMeasures<'p> {
    pub(super) fn of(plan: &'p Plan) -> EventMeasures<'p> {
        let measures: Vec<_> = plan.slices.iter().filter_map(|slice| plan.event_measure(slice)?.ok()).collect();
        let of_distributions = plan.distributions.iter().filter_map(|distribution| match distribution.source(plan).ok()? {
            DistributionSource::Query(query) => Some(*query),
            DistributionSource::Operations(_) => None,
        });
        let mut queries = Vec::new();
        let of_measures =
            measures.iter().flat_map(|measure| [Some(measure.query.clone()), later_operations(&measure.query)]).flatten();
        for query in of_measures.chain(of_distributions) {
            if !queries.contains(&query) {
                queries.push(query);
            }
        }
        if back_to_normal::is_named(plan) {
            queries.extend(back_to_normal::queries(plan));
        }
        EventMeasures { plan, measures, queries }
    }

    pub(super) fn ask(&self, setup: &mut Setup) {
        let planned_accesses = self.plan.workload.iter().map(|operation| operation.ask.access()).collect();
        let mut queries =
            EventQueries { queries: self.queries.clone(), planned_accesses, measures_headlines: true, ..EventQueries::default() };
        let selections = || self.queries.iter().flat_map(Query::selections);
        if selections().any(|selection| selection.client.is_some()) {
            queries.client_homes = client_homes(self.plan, setup);
        }
        if selections().any(|selection| selection.links.is_some()) {
            queries.link_classes = setup.network.classes.iter().map(|name| intern(name)).collect();
        }
        setup.settings.event_queries = Some(queries.into());
    }

    /// The value of the measure with this name, and its notes.
    pub(super) fn measure(&self, name: &str, outcomes: Outcomes<'_>, facts: &RunFacts<'_>) -> Measurement {
        let Some(measure) = self.measures.iter().find(|measure| measure.name == name) else { return Measurement::default() };
        let outcome = outcomes.of_query(&measure.query);
        let Some(answer) = self.answer(&measure.query, outcome) else { return Measurement::default() };
        let mut measurement = measure.measure(answer, outcome, facts);
        if !answer.operations.is_empty() && !are_all_answered(outcome) {
            let times = OperationTimes::of(outcomes.whole(), answer.operations.iter().copied());
            measurement.value = measurement.value.map(|value| count_unanswered(measure, value, times, facts));
        }
        measurement.value = measurement.value.map(|value| self.count_overdue(measure, value, answer, outcome).unwrap_or(value));
        measurement.with(measure.query.selections().find_map(|selection| self.limit_of(selection, outcome)))
    }

    /// A period has the operations that end in it. Those that are open at its end have waited in it too, so they may raise a latency.
    fn count_overdue(&self, measure: &EventMeasure, value: Value, answer: &EventValues, outcome: &Outcome) -> Option<Value> {
        let later = later_operations(&measure.query)?;
        let end = later.selections().next()?.period.start;
        let starts = self.answer(&later, outcome)?.operations.iter().filter_map(|id| outcome.operations[id.index()].invoked());
        let waits = starts.filter(|start| *start < end).map(|start| end.since(start));
        let statistic = ranked_statistic(measure).filter(|_| measure.statistic != EventStatistic::Sum)?;
        let low = OperationTimes::of(outcome, answer.operations.iter().copied()).with_waits(waits, statistic)?;
        (low > value.range.low).then(|| value.within(Range { low, high: low.max(value.range.high) }))
    }

    /// Says so if a selection looks as if it went by regions, but does not.
    fn limit_of(&self, selection: &Selection, outcome: &Outcome) -> Option<Note> {
        if let Some(links) = &selection.links {
            let mut names = self.plan.network.links.iter().map(|entry| entry.name.as_str());
            let omits_named = names.any(|name| name != DEFAULT_CLASS && links.iter().all(|link| *link != name));
            return NoteKind::NamedLinks.when(omits_named && links.iter().any(|link| REGION_CLASSES.contains(link)));
        }
        let goes_by_replica = selection.source == EventSource::Operations
            && selection.client.is_none()
            && selection.node.as_ref().is_some_and(|filter| !filter.includes_leader);
        let has_redirects = || outcome.operations.iter().any(|operation| operation.redirects > 0);
        NoteKind::ByReplica.when(goes_by_replica && self.plan.regions.len() > 1 && has_redirects())
    }

    fn answer<'o>(&self, query: &Query, outcome: &'o Outcome) -> Option<&'o EventValues> {
        outcome.event_answers.get(self.queries.iter().position(|asked| asked == query)?)
    }

    /// `None` if no measure of events has this name.
    pub(super) fn value(&self, name: &str, outcomes: Outcomes<'_>) -> Option<Result<f64, Missing>> {
        let measure = self.measures.iter().find(|measure| measure.name == name)?;
        let outcome = outcomes.of_query(&measure.query);
        Some(measure.value(self.answer(&measure.query, outcome)?, outcome.end(), outcome))
    }
}

/// For the latency of all operations in a period: that of the operations which end after it.
fn later_operations(query: &Query) -> Option<Query> {
    let Query::Latencies(events) = query else { return None };
    let has_all = events.source == EventSource::Operations && events.statuses.contains(&EventStatus::Unknown);
    let later = Selection { period: events.period.end..Time::NEVER, ..events.clone() };
    (has_all && events.period.end != Time::NEVER).then_some(Query::Latencies(later))
}

fn ranked_statistic(measure: &EventMeasure) -> Option<Statistic> {
    match measure.statistic {
        EventStatistic::Count | EventStatistic::Unfinished => None,
        EventStatistic::Sum | EventStatistic::Mean => Some(Statistic::Mean),
        EventStatistic::Min => Some(Statistic::Min),
        EventStatistic::Max => Some(Statistic::Max),
        EventStatistic::Quantile(quantile) => Some(Statistic::Quantile(quantile)),
    }
}

/// Ranks the operations without an answer in a latency that does not select by status, and adds the hung ones to a count that would
/// have them if their clients gave up.
fn count_unanswered(measure: &EventMeasure, value: Value, times: OperationTimes, facts: &RunFacts<'_>) -> Value {
    if let (Query::Sizes(_), Some(count)) = (&measure.query, value.number()) {
        let hung_count = times.count_waiting_beyond(HUNG_FACTOR * super::latencies(facts.whole).longest().unwrap_or(0.0));
        return value.within(Range { low: count, high: count + hung_count as f64 });
    }
    let Some(statistic) = ranked_statistic(measure) else { return value };
    let Some(ranked) = times.stuck_if(facts.are_operations_stuck()).value(value.number(), statistic) else { return value };
    if measure.statistic != EventStatistic::Sum {
        return ranked;
    }
    // A sum is infinite exactly if the mean is.
    let end = |mean: f64| if mean.is_finite() { value.range.low } else { mean };
    ranked.within(Range { low: end(ranked.range.low), high: end(ranked.range.high) })
}

impl RunReport<'_> {
    /// Adds to a verdict why measures have no value.
    pub(super) fn add_missing_reasons(&self, claim: &Claim, verdict: &mut ExpectationVerdict) {
        if verdict.standing == VerdictStatus::Held {
            return;
        }
        let of_metrics = claim
            .inputs()
            .into_iter()
            .filter(|input| input.event_call().is_none())
            .filter_map(|input| self.why_missing(&input.name));
        for reason in self.missing_reasons(claim).iter().map(Missing::to_string).chain(of_metrics) {
            verdict.observed += &format!("; {reason}");
            verdict.remarks.push(reason);
        }
    }

    fn why_missing(&self, name: &str) -> Option<String> {
        if self.metric(name).is_some() {
            return None;
        }
        let lack = self.circumstances.reasons.iter().find(|it| it.metric == name).and_then(|it| it.lack).map(str::to_string);
        lack.or_else(|| self.notes.notes_of(name).next().filter(|_| self.notes.value(name).is_none()).map(note_on))
    }

    pub fn answer_to(&self, query: &Query) -> Option<&EventValues> {
        EventMeasures::of(self.plan).answer(query, self.outcomes().of_query(query))
    }

    /// The reason for each of the claim's measures of events that has no value.
    pub fn missing_reasons(&self, claim: &Claim) -> Vec<Missing> {
        let measures = EventMeasures::of(self.plan);
        let reasons = claim.inputs().into_iter().filter_map(|input| measures.value(input.source_name()?, self.outcomes())?.err());
        reasons.collect()
    }
}
