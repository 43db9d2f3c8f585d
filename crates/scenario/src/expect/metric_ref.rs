//! Defines how an expectation refers to a value of a run.

use super::Derivation;
use crate::events::EventCall;
use crate::metrics::Unit;
use crate::reading::Reading;
use quorate_engine::message::{MessageKind, MessagePurpose};
use quorate_engine::retries::{Retries, role_of};
use std::sync::Arc;

/// A metric that an expectation or a table refers to.
#[derive(Clone, PartialEq, Debug)]
pub struct MetricRef {
    /// The metric's name. A filtered message count uses its canonical spelling, such as `messages(kind = append, per_op)`.
    pub name: Arc<str>,
    pub unit: Unit,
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
    pub fn metric(name: &'static str, unit: Unit) -> MetricRef {
        MetricRef { name: Arc::from(name), unit, of: MetricSource::Metric(name) }
    }

    /// Whether this is a filtered message count or the metric of a named table, which runs keep only on request.
    pub(crate) fn is_filtered(&self) -> bool {
        matches!(self.of, MetricSource::Messages(_)) || self.name.ends_with(')')
    }

    /// Whether this measures only a period of the run.
    pub(crate) fn has_period(&self) -> bool {
        self.name.contains("during = ")
    }

    /// Creates a reference to a filtered message count. Unfiltered counts are registered metrics; use [`MetricRef::metric`] for
    /// them.
    pub fn messages(filter: MessageFilter) -> MetricRef {
        let mut filters = Vec::new();
        filters.extend(filter.kind.map(|kind| format!("kind = {kind}")));
        filters.extend(filter.role.map(|role| format!("role = {}", role.name())));
        filters.extend(filter.per_op.then(|| "per_op".to_string()));
        let (base, unit) = if filter.bytes { ("bytes", Unit::Bytes) } else { ("messages", Unit::Count) };
        MetricRef { name: Arc::from(format!("{base}({})", filters.join(", "))), unit, of: MetricSource::Messages(filter) }
    }

    /// The reading of a run that has no value of this metric, and does not say why.
    pub fn reading_if_missing(&self) -> Reading {
        if self.unit == Unit::Seconds && !self.is_derived() { Reading::NoTime } else { Reading::Undefined }
    }

    pub fn of_check(name: &'static str) -> MetricRef {
        MetricRef { name: format!("rate({name})").into(), unit: Unit::Ratio, of: MetricSource::Check(name) }
    }

    pub(crate) fn of_events(call: EventCall, unit: Unit) -> MetricRef {
        MetricRef { name: call.text.into(), unit, of: MetricSource::Events(call) }
    }

    pub(crate) fn derived(name: &str, unit: Unit, derivation: Derivation) -> MetricRef {
        MetricRef { name: name.into(), unit, of: MetricSource::Derived(Arc::new(derivation)) }
    }

    /// The inverse of [`MetricRef::of_check`].
    pub fn check(&self) -> Option<&'static str> {
        if let MetricSource::Check(name) = self.of { Some(name) } else { None }
    }

    pub fn derivation(&self) -> Option<&Derivation> {
        if let MetricSource::Derived(derivation) = &self.of { Some(derivation) } else { None }
    }

    pub fn is_derived(&self) -> bool {
        self.derivation().is_some()
    }

    pub(crate) fn event_call(&self) -> Option<EventCall> {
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
