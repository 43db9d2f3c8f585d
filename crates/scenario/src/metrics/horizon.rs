//! Says up to when each metric observes a run. See "The end of a run" in `docs/expectations.md`.

use super::naming::{follows_window, is_named_loss, suffix_of_statistic};
use super::traits::{Trait, traits_of};
use quorate_engine::Time;
use quorate_engine::event_queries::{EventSource, Query, Selection};
use quorate_harness::metric_info::{MetricInfo, Nature};

/// How long after its duration a run came to rest.
pub const REST_TIME: &str = "rest.time";

/// The times of protocols that are totals or samples, and no waits.
const TOTAL_TIMES: [&str; 9] = [
    "chain.interval",
    "clock.bound",
    "clock.error_final",
    "clock.skew_final",
    "election.leaderless",
    "election.overlap",
    "ids.waited",
    "speculation.wasted",
    "tendermint.block_interval",
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Horizon {
    /// Totals, rates, shares of the run, and what is open at its duration.
    Duration,
    /// Waits, losses and the outcomes of operations.
    Rest,
}

impl Horizon {
    /// `own` are the metrics of the protocol. The name may have a part, as `service.wait(db)` has.
    pub fn of_metric(own: &[MetricInfo], name: &str) -> Horizon {
        let name = name.split_once('(').map_or(name, |(metric, _)| metric);
        let reaches_rest = match own.iter().find(|metric| metric.name == name) {
            None => traits_of(name).is_some_and(|traits| traits.contains(&Trait::UntilRest)),
            Some(_) if follows_window(name) || TOTAL_TIMES.contains(&name) => false,
            Some(metric) if metric.nature == Nature::Latency => true,
            // An observed quantity may be a sample, which the run would go on taking.
            Some(_) if suffix_of_statistic(own, name).is_some() => false,
            Some(metric) => metric.nature == Nature::Duration || is_named_loss(name),
        };
        if reaches_rest { Horizon::Rest } else { Horizon::Duration }
    }

    pub fn of_query(query: &Query) -> Horizon {
        // A period is a part of the duration, even if its end is open.
        let has_outcomes =
            |events: &Selection| events.source == EventSource::Operations && events.period == (Time::ZERO..Time::NEVER);
        match query {
            Query::Spread { .. } | Query::Arrivals { .. } | Query::CatchUp { .. } | Query::First { .. } => Horizon::Rest,
            _ if query.selections().next().is_some_and(has_outcomes) => Horizon::Rest,
            _ => Horizon::Duration,
        }
    }

    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Horizon::Duration => "duration",
            Horizon::Rest => "rest",
        }
    }
}
