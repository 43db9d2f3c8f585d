//! Measures of events, such as `messages(during = 3s..4s)` and `catch_up()`. A measure is a [`Query`] that the engine answers during
//! the run, and a statistic that makes one number of the answer. `docs/event-measures.md` has the definitions.

mod arguments;
mod calls;
mod state;
mod value;

use crate::arithmetic::NameResolver;
use crate::metrics::{Direction, Horizon, Kind, Meaning, Unit};
use crate::statistics::Quantile;
pub use calls::FUNCTIONS;
pub(crate) use calls::{MESSAGE_ROLES, parse_call};
use quorate_engine::Time;
use quorate_engine::event_queries::EventSource;
use quorate_engine::event_queries::Query;
use quorate_engine::id::NodeSet;
use quorate_harness::hosted::intern;
use quorate_harness::registry::Protocol;
pub use state::StateReading;
pub use value::{Missing, has_unseen_updates};

#[derive(Clone, PartialEq, Debug)]
pub struct EventMeasure {
    /// The call with its arguments evaluated and in a fixed order.
    pub name: String,
    pub unit: Unit,
    pub query: Query,
    pub statistic: EventStatistic,
    /// Whether the call has the argument `statistic`.
    pub(crate) has_stated_statistic: bool,
    /// Replaces `statistic` in a measure of state.
    pub state: Option<StateReading>,
}

/// A measure of events before a plan has resolved its groups of nodes and its classes of links.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct EventCall {
    /// The canonical spelling, without parameters.
    pub text: &'static str,
    /// Whether it measures only a period of the run.
    pub(crate) has_period: bool,
}

impl EventMeasure {
    pub(crate) fn call(&self) -> EventCall {
        let mut periods = self.query.selections().map(|selection| &selection.period).chain(self.query.period_of_updates());
        EventCall { text: intern(&self.name), has_period: periods.any(|period| *period != (Time::ZERO..Time::NEVER)) }
    }

    pub(crate) fn meaning(&self) -> Meaning {
        let is_time = self.unit == Unit::Seconds;
        let waits =
            matches!(self.query, Query::First { .. } | Query::Spread { .. } | Query::Arrivals { .. } | Query::CatchUp { .. });
        let is_amount = matches!(self.query, Query::Sizes(_));
        let kind = match self.query.selections().next().map(|selection| selection.source) {
            Some(EventSource::Messages) if is_amount => Kind::Traffic,
            Some(EventSource::ForcedWrites) if is_amount => Kind::Cost,
            Some(EventSource::Operations) if is_amount => Kind::Operations,
            Some(EventSource::Operations) if is_time && !waits => Kind::OfAnswers,
            _ => Kind::Other,
        };
        let is_lower_better = is_time || kind == Kind::Traffic || self.statistic == EventStatistic::Unfinished;
        Meaning {
            kind,
            better: if is_lower_better { Direction::LowerIsBetter } else { Direction::Neutral },
            horizon: Horizon::of_query(&self.query),
            is_wait: waits && is_time,
            is_in_every_run: kind == Kind::Traffic,
            ..Meaning::PLAIN
        }
    }
}

/// Combines the values of one run.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum EventStatistic {
    Count,
    Unfinished,
    Sum,
    Mean,
    Min,
    Max,
    Quantile(Quantile),
}

/// The names that the arguments of a call may use.
#[derive(Clone, Copy)]
pub(crate) struct EventScope<'a> {
    pub(crate) protocol: &'a Protocol,
    pub(crate) constants: &'a dyn NameResolver,
    pub(crate) nodes: u32,
    /// `None` until the whole scenario is known. Any group is accepted then, and stands for no nodes.
    pub(crate) groups: Option<&'a [NodeGroup<'a>]>,
    /// Likewise.
    pub(crate) link_classes: Option<&'a [&'a str]>,
}

/// Nodes that belong to `role(NAME)` or `region(NAME)`. A region has one entry for each of its zones.
pub(crate) struct NodeGroup<'a> {
    pub(crate) function: &'static str,
    pub(crate) name: &'a str,
    pub(crate) nodes: &'a NodeSet,
}
