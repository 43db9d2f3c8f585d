//! Measures a run within its measurement window: rates, latencies and the utilisation of hosts and links.

use super::goodput::goodput;
use super::overload::{OverloadSign, find_overload};
use quorate_engine::meter::{MeteredLoad, MeteredPeriod, QueueLoad};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time, seconds};

/// The measurement window of a run.
pub struct Window {
    /// The parts of the window, which may overlap. Rates are per second of their union.
    pub periods: Vec<MeteredPeriod>,
    /// The end of the warm-up, or 0 if there is none.
    pub opens: Time,
    /// The start of the cool-down, or [`Time::NEVER`] if there is none.
    pub closes: Time,
}

/// A run, seen through its measurement window.
pub struct WindowedRun<'r> {
    pub setup: &'r Setup,
    pub outcome: &'r Outcome,
    pub window: Window,
    /// The disjoint parts of the window as `(from, until)`, in ascending order. Empty if the window is.
    pub periods: Vec<(Time, Time)>,
}

impl<'r> WindowedRun<'r> {
    pub fn new(window: Window, setup: &'r Setup, outcome: &'r Outcome) -> WindowedRun<'r> {
        WindowedRun { setup, outcome, periods: MeteredPeriod::union(&window.periods), window }
    }

    /// The operations that were requested between the warm-up and the cool-down.
    pub fn operations(&self) -> impl Iterator<Item = &'r OperationOutcome> + Clone + use<'r> {
        let range = self.window.opens..=self.window.closes;
        self.outcome.operations.iter().filter(move |operation| operation.invoked().is_some_and(|at| range.contains(&at)))
    }

    pub fn has_requested(&self, operation: &OperationOutcome) -> bool {
        operation.invoked().is_some_and(|at| (self.window.opens..=self.window.closes).contains(&at))
    }

    /// The latencies of those [`WindowedRun::operations`] that were answered, however late.
    pub fn latencies(&self) -> impl Iterator<Item = Nanos> + use<'r> {
        self.operations().filter_map(|operation| Some(operation.completed()?.since(operation.invoked()?)))
    }

    pub fn unanswered_count(&self) -> usize {
        self.operations().filter(|operation| operation.status == OperationStatus::Unknown).count()
    }

    /// The length of the window; `None` if it is empty.
    pub fn length(&self) -> Option<Nanos> {
        Some(self.periods.iter().map(|(from, until)| until.since(*from)).sum()).filter(|length| *length > 0)
    }

    pub fn contains(&self, time: Time) -> bool {
        self.periods.get(self.periods.partition_point(|(_, until)| *until < time)).is_some_and(|(from, _)| *from <= time)
    }

    /// How many of the instants lie in the window, per second.
    pub(crate) fn rate_of(&self, instants: impl Iterator<Item = Time>) -> Option<f64> {
        let length = self.length()?;
        Some(instants.filter(|at| self.contains(*at)).count() as f64 / seconds(length))
    }

    pub(crate) fn offered_rate(&self) -> Option<f64> {
        self.rate_of(self.outcome.operations.iter().filter_map(OperationOutcome::invoked))
    }

    /// The share of the window in which the busiest queue was at work.
    pub fn utilisation(&self, load: &MeteredLoad) -> Option<f64> {
        let busy = busiest_queue(load).map_or(0, |queue| queue.busy);
        // A link books its time in advance, so it can book beyond the last operation of a population.
        Some((busy as f64 / self.length()? as f64).min(1.0))
    }

    pub fn loads(&self) -> [&'r MeteredLoad; 3] {
        [&self.outcome.link_load, &self.outcome.signature_load, &self.outcome.host_load]
    }

    /// The load on the hosts' inboxes, or that of their signatures if it is higher.
    pub fn host_load(&self) -> &'r MeteredLoad {
        let [_, signatures, inboxes] = self.loads();
        std::cmp::max_by_key(signatures, inboxes, |load| busiest_queue(load).map(|queue| queue.busy))
    }

    /// The busiest of all hosts and links, with its utilisation.
    pub fn bottleneck(&self) -> Option<(&'r QueueLoad, f64)> {
        let queues = self.loads().into_iter().filter_map(|load| busiest_queue(load).zip(self.utilisation(load)));
        queues.max_by_key(|(queue, _)| queue.busy)
    }

    pub fn overload(&self) -> Option<OverloadSign> {
        find_overload(self)
    }

    pub fn goodput(&self, is_overloaded: bool) -> Option<f64> {
        goodput(self, is_overloaded)
    }
}

/// Ties go to the queue that was used first.
pub fn busiest_queue(load: &MeteredLoad) -> Option<&QueueLoad> {
    load.queues.iter().rev().max_by_key(|queue| queue.busy)
}
