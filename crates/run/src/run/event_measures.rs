//! Asks the engine for the measures of events among a plan's slices, and reads their values from the outcome.

use super::horizons::Outcomes;
use super::parts::client_homes;
use super::ranking::OperationTimes;
use super::{RunReport, back_to_normal};
use crate::measure::RunNotes;
use quorate_engine::event_queries::{EventQueries, EventSource, Query, Selection};
use quorate_engine::events::EventValues;
use quorate_engine::omissions::Limit;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;
use quorate_harness::hosted::intern;
use quorate_scenario::events::{EventMeasure, EventStatistic, Missing};
use quorate_scenario::expect::{Censoring, Claim, ExpectationVerdict, Statistic, VerdictStatus};
use quorate_scenario::omissions::Omission;
use quorate_scenario::plan::distribution::DistributionSource;
use quorate_scenario::plan::{DEFAULT_CLASS, Plan, REGION_CLASSES};
use std::sync::Arc;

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
        for query in measures.iter().map(|measure| measure.query.clone()).chain(of_distributions) {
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

    /// Adds what the run knows about its measures of events beyond their numbers.
    pub(super) fn add_notes(&self, outcomes: Outcomes<'_>, notes: &mut RunNotes) {
        for measure in self.measures.iter() {
            let outcome = outcomes.of_query(&measure.query);
            let Some(answer) = self.answer(measure, outcome) else { continue };
            let name = || Arc::from(&*measure.name);
            let limits = measure.query.selections().filter_map(|selection| self.limit_of(selection, outcome));
            let omissions = measure.omission(answer, outcome).into_iter().chain(limits.take(1).map(Omission::Limit));
            notes.readings.extend(measure.reading(answer, outcome).map(|reading| (name(), reading)));
            notes.omissions.extend(omissions.map(|omission| (name(), omission)));
        }
    }

    /// Ranks the operations without an answer in each latency that does not select by status, and adds the hung ones to each count
    /// that would have them if their clients gave up.
    pub(super) fn censored_operations(&self, outcomes: Outcomes<'_>) -> Vec<(Arc<str>, Censoring)> {
        let censor = |measure: &EventMeasure| {
            let outcome = outcomes.of_query(&measure.query);
            let answer = self.answer(measure, outcome)?;
            let times = OperationTimes::of(outcome, answer.operations.iter().copied());
            if matches!(measure.query, Query::Sizes(_)) && !answer.operations.is_empty() {
                let longest_answer = super::latencies(outcome).longest().unwrap_or(0.0);
                let hung_count = times.count_waiting_beyond(HUNG_FACTOR * longest_answer);
                let count = answer.count() as f64;
                return Some((Arc::from(&*measure.name), Censoring::open(count, count + hung_count as f64)));
            }
            let statistic = match measure.statistic {
                EventStatistic::Count | EventStatistic::Unfinished => return None,
                // A sum is infinite exactly if the mean is.
                EventStatistic::Sum if times.statistic(Statistic::Mean)?.certain.is_finite() => return None,
                EventStatistic::Sum | EventStatistic::Mean => Statistic::Mean,
                EventStatistic::Min => Statistic::Min,
                EventStatistic::Max => Statistic::Max,
                EventStatistic::Quantile(quantile) => Statistic::Quantile(quantile),
            };
            Some((Arc::from(&*measure.name), times.statistic(statistic)?))
        };
        self.measures.iter().filter_map(censor).collect()
    }

    /// Says so if a selection looks as if it went by regions, but does not.
    fn limit_of(&self, selection: &Selection, outcome: &Outcome) -> Option<Limit> {
        if let Some(links) = &selection.links {
            let mut names = self.plan.network.links.iter().map(|entry| entry.name.as_str());
            let omits_named = names.any(|name| name != DEFAULT_CLASS && links.iter().all(|link| *link != name));
            return (omits_named && links.iter().any(|link| REGION_CLASSES.contains(link))).then_some(Limit::NamedLinks);
        }
        let goes_by_replica = selection.source == EventSource::Operations
            && selection.client.is_none()
            && selection.node.as_ref().is_some_and(|filter| !filter.includes_leader);
        let has_redirects = || outcome.operations.iter().any(|operation| operation.redirects > 0);
        (goes_by_replica && self.plan.regions.len() > 1 && has_redirects()).then_some(Limit::ByReplica)
    }

    fn answer<'o>(&self, measure: &EventMeasure, outcome: &'o Outcome) -> Option<&'o EventValues> {
        outcome.event_answers.get(self.queries.iter().position(|query| *query == measure.query)?)
    }

    /// `None` if no measure of events has this name.
    pub(super) fn value(&self, name: &str, outcomes: Outcomes<'_>) -> Option<Result<f64, Missing>> {
        let measure = self.measures.iter().find(|measure| measure.name == name)?;
        let outcome = outcomes.of_query(&measure.query);
        Some(measure.value(self.answer(measure, outcome)?, outcome.end(), outcome))
    }
}

impl RunReport<'_> {
    /// Adds to a verdict why measures have no value.
    pub(super) fn add_missing_reasons(&self, claim: &Claim, verdict: &mut ExpectationVerdict) {
        if verdict.standing == VerdictStatus::Held {
            return;
        }
        let of_headlines = claim.inputs().into_iter().filter_map(|input| self.why_headline_is_missing(&input.name));
        for reason in self.missing_reasons(claim).iter().map(Missing::to_string).chain(of_headlines) {
            verdict.observed += &format!("; {reason}");
            verdict.remarks.push(reason);
        }
    }

    pub fn answer_to(&self, query: &Query) -> Option<&EventValues> {
        self.outcomes()
            .of_query(query)
            .event_answers
            .get(EventMeasures::of(self.plan).queries.iter().position(|asked| asked == query)?)
    }

    /// The reason for each of the claim's measures of events that has no value.
    pub fn missing_reasons(&self, claim: &Claim) -> Vec<Missing> {
        let measures = EventMeasures::of(self.plan);
        let reasons = claim.inputs().into_iter().filter_map(|input| measures.value(input.source_name()?, self.outcomes())?.err());
        reasons.collect()
    }
}
