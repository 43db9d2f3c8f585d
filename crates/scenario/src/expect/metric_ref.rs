//! Defines how an expectation refers to a value of a run.

use super::{Derivation, LATENCY, WINDOW_LATENCY};
use crate::events::EventCall;
use crate::metrics::{self, Direction, Kind, LatencyScope, Meaning, Metric, Unit};
use quorate_engine::message::{MessageKind, MessagePurpose};
use quorate_engine::retries::{Retries, role_of};
use std::sync::Arc;

/// A metric that an expectation or a table refers to.
#[derive(Clone, PartialEq, Debug)]
pub struct MetricRef {
    /// The metric's name. A filtered message count uses its canonical spelling, such as `messages(kind = append, per_op)`.
    pub name: Arc<str>,
    pub unit: Unit,
    pub meaning: Meaning,
    /// Where the value comes from.
    pub of: MetricSource,
}

#[derive(Clone, PartialEq, Debug)]
pub enum MetricSource {
    /// A metric from the registry, by name.
    Metric(&'static str),
    /// Counts the messages between replicas that match a filter.
    Messages(MessageFilter),
    /// The verdict of this check: 1 if it holds, and 0 if it is violated, whether or not the protocol promises it.
    Check(&'static str),
    Events(EventCall),
    /// A formula over other metrics, which is among the plan's derived metrics.
    Derived(Arc<Derivation>),
}

/// Selects messages between replicas.
#[derive(Clone, PartialEq, Debug)]
pub struct MessageFilter {
    pub kind: Option<&'static str>,
    /// The purpose of the messages, such as heartbeat or retry.
    pub role: Option<MessagePurpose>,
    /// Count bytes instead of messages.
    pub bytes: bool,
    /// Divide by the number of answered operations.
    pub per_op: bool,
}

impl MessageFilter {
    /// The selected part of the messages of one kind, or of their bytes.
    pub fn amount(&self, kind: &MessageKind, sent: u64, bytes: u64, retries: Retries) -> u64 {
        if kind.role == MessagePurpose::Client || self.kind.is_some_and(|name| name != kind.name) {
            return 0;
        }
        let (all, retried) = if self.bytes { (bytes, retries.bytes) } else { (sent, retries.sent()) };
        match self.role {
            None => all,
            Some(MessagePurpose::Retry) => retried,
            Some(role) if role == role_of(*kind, None) => all - retried,
            Some(_) => 0,
        }
    }
}

impl MetricRef {
    pub fn new(name: &'static str, unit: Unit, meaning: Meaning) -> MetricRef {
        MetricRef { name: Arc::from(name), unit, meaning, of: MetricSource::Metric(name) }
    }

    pub fn of(metric: &Metric) -> MetricRef {
        MetricRef::named(metric.name, metric)
    }

    /// The name may have a part, as `service.wait(db)` has.
    pub fn named(name: &'static str, metric: &Metric) -> MetricRef {
        MetricRef::new(name, Unit::of_metric(metric), metric.meaning)
    }

    /// The mean latency of a run.
    pub fn of_latency(scope: LatencyScope) -> MetricRef {
        let name = if scope == LatencyScope::Run { LATENCY } else { WINDOW_LATENCY };
        MetricRef::of(metrics::general_metrics().find(|metric| metric.name == name).expect("all protocols have the latencies"))
    }

    /// Whether this measures only a period of the run.
    pub(crate) fn has_period(&self) -> bool {
        self.event_call().is_some_and(|call| call.has_period)
    }

    /// Creates a reference to a filtered message count. Unfiltered counts are registered metrics; use [`MetricRef::of`] for
    /// them.
    pub fn messages(filter: MessageFilter) -> MetricRef {
        let mut filters = Vec::new();
        filters.extend(filter.kind.map(|kind| format!("kind = {kind}")));
        filters.extend(filter.role.map(|role| format!("role = {}", role.name())));
        filters.extend(filter.per_op.then(|| "per_op".to_string()));
        let (base, unit) = if filter.bytes { ("bytes", Unit::Bytes) } else { ("messages", Unit::Count) };
        let meaning = Meaning { is_in_every_run: !filter.per_op, ..Meaning::of(Kind::Traffic) };
        MetricRef {
            name: Arc::from(format!("{base}({})", filters.join(", "))),
            unit,
            meaning,
            of: MetricSource::Messages(filter),
        }
    }

    pub fn of_check(name: &'static str) -> MetricRef {
        let meaning = Meaning::PLAIN.better(Direction::HigherIsBetter);
        MetricRef { name: format!("rate({name})").into(), unit: Unit::Ratio, meaning, of: MetricSource::Check(name) }
    }

    pub(crate) fn of_events(call: EventCall, unit: Unit, meaning: Meaning) -> MetricRef {
        MetricRef { name: call.text.into(), unit, meaning, of: MetricSource::Events(call) }
    }

    pub(crate) fn derived(name: &str, unit: Unit, meaning: Meaning, derivation: Derivation) -> MetricRef {
        MetricRef { name: name.into(), unit, meaning, of: MetricSource::Derived(Arc::new(derivation)) }
    }

    /// The inverse of [`MetricRef::of_check`].
    pub fn check(&self) -> Option<&'static str> {
        if let MetricSource::Check(name) = self.of { Some(name) } else { None }
    }

    /// Whether the value is 1 or 0, for a check or a condition that holds or does not.
    pub(crate) fn is_truth(&self) -> bool {
        self.check().is_some() || self.is_condition()
    }

    pub fn derivation(&self) -> Option<&Derivation> {
        if let MetricSource::Derived(derivation) = &self.of { Some(derivation) } else { None }
    }

    pub fn is_derived(&self) -> bool {
        self.derivation().is_some()
    }

    pub fn event_call(&self) -> Option<EventCall> {
        if let MetricSource::Events(call) = self.of { Some(call) } else { None }
    }

    /// The name under which a run has the source of this value. A rate of events has that of its count.
    pub fn source_name(&self) -> Option<&'static str> {
        match self.of {
            MetricSource::Metric(name) | MetricSource::Check(name) => Some(name),
            MetricSource::Events(call) => Some(call.text),
            MetricSource::Messages(_) | MetricSource::Derived(_) => None,
        }
    }
}
