//! Makes the value of a measure from the engine's answer, or gives the reason why the run has none.

use super::{EventMeasure, EventStatistic};
use crate::metrics::{Measurement, Range, RunFacts, Unit, Value};
use crate::numbers::{count_with_noun, format_count};
use quorate_engine::NodeId;
use quorate_engine::event_queries::Query;
use quorate_engine::events::EventValues;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{SECOND, Time, seconds};
use std::fmt;

/// Why a run has no value for a measure.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Missing {
    /// The run ended at this time.
    PeriodNotOver(Time),
    NoUpdate,
    UnseenUpdates,
    NoEvent,
    NoStart,
    NoFollowingEvent(Time),
    NotSpread {
        count: u64,
        total: u64,
        first: Time,
    },
    NotArrived {
        count: u64,
        total: u64,
    },
    NotCaughtUp(Time),
    NoNode,
    NoMatch,
    NoSelector,
    NoSingleValue,
    NoSuchField,
    NoSuchValue,
    NoNumber(NodeId),
    NodesDiffer,
}

/// Whether the run cannot tell when its updates reached a replica.
pub fn has_unseen_updates(outcome: &Outcome) -> bool {
    outcome.headlines.as_ref().and_then(|data| data.waits.as_ref()).is_some_and(|waits| waits.unseen.median)
}

impl EventMeasure {
    /// `end` is the time until which the run counts as observed.
    pub fn value(&self, answer: &EventValues, end: Time, outcome: &Outcome) -> Result<f64, Missing> {
        if let Some(reading) = &self.state {
            let is_too_late = self.query.time_of_state().is_some_and(|at| at > end && at != Time::NEVER);
            return if is_too_late { Err(Missing::PeriodNotOver(end)) } else { reading.value(&answer.states) };
        }
        let own_period = self.query.period_of_updates();
        let mut periods = self.query.selections().map(|selection| &selection.period).chain(own_period);
        if periods.any(|period| period.start >= end.max(Time(1)) || period.end > end && period.end != Time::NEVER) {
            return Err(Missing::PeriodNotOver(end));
        }
        let follows_updates = own_period.is_some() || matches!(self.query, Query::CatchUp { .. });
        if follows_updates && outcome.convergence.updates.is_empty() {
            return Err(Missing::NoUpdate);
        }
        if follows_updates && has_unseen_updates(outcome) {
            return Err(Missing::UnseenUpdates);
        }
        let count = answer.count();
        let value = match self.statistic {
            EventStatistic::Count => Some(count as f64),
            EventStatistic::Unfinished => Some(answer.unfinished_count as f64),
            EventStatistic::Sum => answer.sum(),
            EventStatistic::Mean => answer.sum().filter(|_| count > 0).map(|sum| sum / count as f64),
            EventStatistic::Min => answer.min.map(|min| min as f64),
            EventStatistic::Max => answer.at_rank(count),
            EventStatistic::Quantile(quantile) => answer.at_rank(quantile.rank(count)),
        };
        let value = value.ok_or(match (&self.query, answer.first_unfinished) {
            (Query::Spread { .. }, Some(first)) => Missing::NotSpread { count: answer.unfinished_count, total: count, first },
            (Query::Arrivals { .. }, Some(_)) => Missing::NotArrived { count: answer.unfinished_count, total: count },
            (Query::Spread { .. } | Query::Arrivals { .. }, None) => Missing::NoUpdate,
            (Query::CatchUp { .. }, Some(start)) => Missing::NotCaughtUp(start),
            (Query::First { since: Some(_), .. }, Some(start)) => Missing::NoFollowingEvent(start),
            (Query::CatchUp { .. } | Query::First { since: Some(_), .. }, None) => Missing::NoStart,
            _ => Missing::NoEvent,
        })?;
        Ok(if self.unit == Unit::Seconds { value / SECOND as f64 } else { value })
    }

    /// The [`EventMeasure::value`] with its notes. It is unfinished if the run ended first.
    pub fn measure(&self, answer: &EventValues, outcome: &Outcome, facts: &RunFacts<'_>) -> Measurement {
        let oldest = answer.first_unfinished.map(|start| seconds(outcome.end().since(start)));
        // Of several waits, only the longest is known. It has its share in a mean, and a quantile may fall on it.
        let waited = oldest.filter(|_| self.statistic == EventStatistic::Max || answer.unfinished_count == 1);
        let divisor = if self.statistic == EventStatistic::Mean { answer.count().max(1) } else { 1 };
        let low = oldest.unwrap_or(0.0) / divisor as f64;
        match self.value(answer, outcome.end(), outcome) {
            Ok(number) => {
                let is_partial = self.unit == Unit::Seconds && answer.unfinished_count > 0;
                Measurement::of(Some(number))
                    .with(is_partial.then(|| Note::unfinished_waits(answer.unfinished_count, answer.count(), None)))
            }
            Err(Missing::NotSpread { .. } | Missing::NotArrived { .. } | Missing::NotCaughtUp(_)) => {
                Value::unfinished(waited, facts.open_work(low)).into()
            }
            Err(Missing::NoFollowingEvent(_)) => Value::unfinished(waited, facts.open_wait(low)).into(),
            Err(Missing::NoEvent) if matches!(self.query, Query::First { .. }) => {
                let has_end = self.query.selections().all(|selection| selection.period.end != Time::NEVER);
                Value::unfinished(None, if has_end { Range::ENDLESS } else { facts.open_wait(outcome.end().seconds()) }).into()
            }
            Err(missing) => Measurement::default().with(NoteKind::UnseenUpdates.when(missing == Missing::UnseenUpdates)),
        }
    }
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Missing::PeriodNotOver(end) => write!(f, "the run ended at {end}, and so does not cover the period"),
            Missing::NoUpdate => f.write_str("the replicas reported no acknowledged update to measure"),
            Missing::UnseenUpdates => f.write_str("the class did not apply each update in on_request; define applied_requests"),
            Missing::NoSingleValue => {
                f.write_str("is compares one value, not a list or table; choose an entry, as in NAME.KEY; lists count from 1")
            }
            Missing::NoSuchField => f.write_str("no node's state has this field; correct the name after the dot"),
            Missing::NoSuchValue => f.write_str("the variable can never have this value; write true or false, or a number"),
            Missing::NoNode => f.write_str("none of these nodes is up"),
            Missing::NoMatch => f.write_str("no node that is up has the values that select it"),
            Missing::NoSelector => f.write_str("a list or table cannot select nodes; use a variable with one value"),
            Missing::NoNumber(node) => write!(f, "{node} has no number there; is = VALUE counts the nodes that have a value"),
            Missing::NodesDiffer => f.write_str("the nodes differ; add node = 0, or statistic = min or max"),
            Missing::NoEvent => f.write_str("no event matches"),
            Missing::NoStart => f.write_str("no event occurred from which to count"),
            Missing::NoFollowingEvent(start) => write!(f, "no matching event followed the one at {start}"),
            Missing::NotSpread { count, total, first } => {
                let (count, total) = (format_count(count), count_with_noun(total, "update"));
                write!(f, "{count} of {total} had not spread when the run ended; the earliest began at {first}")
            }
            Missing::NotArrived { count, total } => {
                let (count, total) = (format_count(count), count_with_noun(total, "arrival"));
                write!(f, "{count} of {total} of an update at a replica had not happened when the run ended")
            }
            Missing::NotCaughtUp(start) => {
                write!(f, "until the run ended, the live replicas never all held what was acknowledged before {start}")
            }
        }
    }
}
