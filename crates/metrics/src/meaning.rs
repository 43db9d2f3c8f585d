//! What a metric means beyond its unit. Code that treats some metrics in a special way asks this, and never a name.

use crate::statistic::Statistic;
use quorate_engine::Time;
use quorate_engine::event_queries::{EventSource, Query, Selection};
use quorate_engine::workload::Access;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Meaning {
    pub kind: Kind,
    pub better: Direction,
    pub horizon: Horizon,
    /// Set for a rate.
    pub per: Option<Period>,
    /// How the value combines the waits or the operations of one run.
    pub statistic: Statistic,
    /// Set if the metric covers only reads or only writes.
    pub access: Option<Access>,
    pub scope: LatencyScope,
    /// Whether a run may end while it is still waiting for the value.
    pub is_wait: bool,
    /// Whether the value describes the end of the run, and so is premature while the replicas still converge.
    pub is_at_end: bool,
    pub is_signed: bool,
    /// Whether every run has a value.
    pub is_in_every_run: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    #[default]
    Other,
    /// Messages or bytes that the protocol has spent.
    Traffic,
    /// Any other cost, such as the work of disks.
    Cost,
    /// The traffic of a system that has nothing to do.
    Idle,
    /// The outcomes of the clients' operations, and the gaps between them.
    Operations,
    /// A statistic of the latencies of all operations.
    Latency,
    /// A value of the completed operations that does not say which ones it lacks.
    OfAnswers,
    /// When or how far the replicas agreed.
    Convergence,
}

impl Kind {
    pub fn is_cost(self) -> bool {
        matches!(self, Kind::Traffic | Kind::Cost)
    }

    /// Whether the listed number leaves out the operations without an answer.
    pub fn omits_unanswered(self) -> bool {
        matches!(self, Kind::Latency | Kind::OfAnswers)
    }
}

/// Which direction of change is an improvement.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub enum Direction {
    #[serde(rename = "lower")]
    LowerIsBetter,
    #[serde(rename = "higher")]
    HigherIsBetter,
    /// Neither direction is known to be better.
    #[default]
    #[serde(rename = "neither")]
    Neutral,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Period {
    Second,
    Hour,
}

/// The operations that a metric covers.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LatencyScope {
    #[default]
    Run,
    /// Those that were requested in the measurement window.
    Window,
}

impl LatencyScope {
    pub const ALL: [LatencyScope; 2] = [LatencyScope::Run, LatencyScope::Window];
}

/// Up to when a metric observes a run. See "The end of a run" in `docs/expectations.md`.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Horizon {
    /// Totals, rates, shares of the run, and what is open at its duration.
    #[default]
    Duration,
    /// Waits, losses and the outcomes of operations.
    Rest,
}

impl Horizon {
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

impl Meaning {
    /// A number of which nothing is known.
    pub const PLAIN: Meaning = Meaning {
        kind: Kind::Other,
        better: Direction::Neutral,
        horizon: Horizon::Duration,
        per: None,
        statistic: Statistic::Mean,
        access: None,
        scope: LatencyScope::Run,
        is_wait: false,
        is_at_end: false,
        is_signed: false,
        is_in_every_run: false,
    };

    /// A number of this kind, of which less is better.
    pub const fn of(kind: Kind) -> Meaning {
        Meaning { kind, better: Direction::LowerIsBetter, ..Meaning::PLAIN }
    }

    pub const fn better(self, better: Direction) -> Meaning {
        Meaning { better, ..self }
    }

    pub(crate) const fn until_rest(self) -> Meaning {
        Meaning { horizon: Horizon::Rest, ..self }
    }

    /// A wait always reaches the rest.
    pub const fn wait(self) -> Meaning {
        Meaning { is_wait: true, ..self.until_rest() }
    }

    pub const fn at_end(self) -> Meaning {
        Meaning { is_at_end: true, ..self }
    }

    pub const fn per_second(self) -> Meaning {
        Meaning { per: Some(Period::Second), ..self }
    }

    pub(crate) const fn in_every_run(self) -> Meaning {
        Meaning { is_in_every_run: true, ..self }
    }

    pub const fn in_window(self) -> Meaning {
        Meaning { scope: LatencyScope::Window, ..self }
    }

    pub const fn only(self, access: Access) -> Meaning {
        Meaning { access: Some(access), ..self }
    }

    pub const fn statistic(self, statistic: Statistic) -> Meaning {
        Meaning { statistic, ..self }
    }

    pub fn is_per_second(&self) -> bool {
        self.per == Some(Period::Second)
    }

    /// Set if the listed number covers only the operations that were answered.
    pub fn latency_scope(&self) -> Option<LatencyScope> {
        self.kind.omits_unanswered().then_some(self.scope)
    }

    /// Whether this is a latency of the slowest few operations.
    pub fn is_tail(&self) -> bool {
        self.kind == Kind::Latency && self.statistic.is_tail()
    }
}
