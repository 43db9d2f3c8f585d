//! A metric as a whole: its declaration, and the function that computes its value from a run.

use crate::analysis::account::MessageAccount;
use crate::analysis::headlines::HeadlineRun;
use crate::analysis::operations::{self, fault_times};
use crate::analysis::ranking::{OperationTimes, are_all_answered};
use crate::analysis::service::ServiceTimeline;
use crate::analysis::sides::Sides;
use crate::analysis::window::WindowedRun;
use crate::meaning::{LatencyScope, Meaning};
use crate::value::{Range, Value};
use quorate_engine::ledger::MessageCounts;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::outcome::{OperationOutcome, Outcome, StopReason};
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::job::ScheduledOperation;
use quorate_harness::measurements::Measured;
use quorate_harness::measurements::measured::notes_of;
use quorate_harness::metric_info::MetricInfo;
use quorate_harness::registry::Protocol;
use std::cell::OnceCell;
use std::ops::Deref;

#[derive(Clone, Copy, Debug)]
pub struct Metric {
    pub info: MetricInfo,
    pub meaning: Meaning,
    pub prominence: Prominence,
    pub twin: Option<Twin>,
    /// Its name in a figure, if the words of its name will not do.
    pub label: Option<&'static str>,
    /// Whether the remarks beside any verdict read it, so that every run must compute it.
    pub is_beside_verdicts: bool,
    /// Whether it depends on which traffic is idle, which may take a longer run to tell.
    pub needs_idle_rate: bool,
    function: Function,
}

#[derive(Clone, Copy, Debug)]
enum Function {
    Number(fn(&MeasuredRun<'_>) -> Option<f64>),
    Value(fn(&MeasuredRun<'_>, &Metric) -> Measurement),
}

/// When a report shows a metric.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Prominence {
    /// It comes first, if it has a value. `docs/headlines.md` defines these.
    Headline,
    Always,
    IfPresent,
    /// Only if it is neither missing nor zero.
    IfNotZero,
}

/// The headline measure that a reader of a metric probably means.
#[derive(Clone, Copy, Debug)]
pub struct Twin {
    pub headline: &'static str,
    /// Follows the metric's name, and says how it differs.
    pub difference: &'static str,
    /// Whether both have the same value in a simple run.
    pub is_comparable: bool,
}

impl Twin {
    /// A sentence without its full stop.
    pub fn describe(&self, metric: &str) -> String {
        format!("{metric} {}; see {}", self.difference, self.headline)
    }
}

impl Metric {
    /// A metric whose value is always a point without notes.
    pub(crate) const fn of_number(info: MetricInfo, meaning: Meaning, function: fn(&MeasuredRun<'_>) -> Option<f64>) -> Metric {
        Metric::new(info, meaning, Function::Number(function))
    }

    pub(crate) const fn of_value(
        info: MetricInfo,
        meaning: Meaning,
        function: fn(&MeasuredRun<'_>, &Metric) -> Measurement,
    ) -> Metric {
        Metric::new(info, meaning, Function::Value(function))
    }

    const fn new(info: MetricInfo, meaning: Meaning, function: Function) -> Metric {
        let prominence = Prominence::Always;
        Metric { info, meaning, prominence, twin: None, label: None, is_beside_verdicts: false, needs_idle_rate: false, function }
    }

    pub(crate) const fn shown(self, prominence: Prominence) -> Metric {
        Metric { prominence, ..self }
    }

    pub(crate) const fn labelled(self, label: &'static str) -> Metric {
        Metric { label: Some(label), ..self }
    }

    pub(crate) const fn minor(self) -> Metric {
        self.shown(Prominence::IfNotZero)
    }

    pub(crate) const fn beside_verdicts(self) -> Metric {
        Metric { is_beside_verdicts: true, ..self }
    }

    pub(crate) const fn with_idle_rate(self) -> Metric {
        Metric { needs_idle_rate: true, ..self }
    }

    pub(crate) const fn resembles(self, headline: &'static str, difference: &'static str) -> Metric {
        Metric { twin: Some(Twin { headline, difference, is_comparable: false }), ..self }
    }

    /// Like [`Metric::resembles`], if both have the same value in a simple run.
    pub(crate) const fn rivals(self, headline: &'static str, difference: &'static str) -> Metric {
        Metric { twin: Some(Twin { headline, difference, is_comparable: true }), ..self }
    }

    pub fn is_headline(&self) -> bool {
        self.prominence == Prominence::Headline
    }

    /// `run` must end at the metric's horizon.
    pub fn measure(&self, run: &MeasuredRun<'_>) -> Measurement {
        match self.function {
            Function::Number(function) => Measurement::of(function(run).filter(|number| !number.is_nan())),
            Function::Value(function) => function(run, self),
        }
    }
}

impl Deref for Metric {
    type Target = MetricInfo;

    fn deref(&self) -> &MetricInfo {
        &self.info
    }
}

/// What the function of a metric returns: a value with its notes.
#[derive(Clone, Default, Debug)]
pub struct Measurement {
    /// `None` if the run had nothing to measure.
    pub value: Option<Value>,
    pub notes: Vec<Note>,
    /// Why no run like this one could miss a bound on the metric.
    pub untested: Option<&'static str>,
    /// Why there is no number.
    pub lack: Option<&'static str>,
}

impl Measurement {
    pub fn of(number: Option<f64>) -> Measurement {
        Measurement { value: number.map(Value::point), ..Measurement::default() }
    }

    pub(crate) fn of_time(time: Option<Nanos>) -> Measurement {
        Measurement::of(time.map(seconds))
    }

    pub(crate) fn lacking(reason: &'static str) -> Measurement {
        Measurement { lack: Some(reason), ..Measurement::default() }
    }

    pub fn number(&self) -> Option<f64> {
        self.value?.number()
    }

    #[must_use]
    pub fn with(mut self, note: Option<Note>) -> Measurement {
        self.notes.extend(note);
        self
    }

    /// Adds a note that is about the number, if there is one.
    pub(crate) fn noting(self, note: impl FnOnce(f64) -> Option<Note>) -> Measurement {
        let note = self.number().and_then(note);
        self.with(note)
    }

    /// Says that the true value may be as high as this.
    pub(crate) fn up_to(mut self, high: Option<f64>) -> Measurement {
        self.value = self.value.map(|value| value.within(high.map_or(value.range, |high| value.range.including(high))));
        self
    }

    /// Likewise, if that is costly to find.
    pub(crate) fn up_to_if_bounded(
        self,
        run: &MeasuredRun<'_>,
        metric: &Metric,
        high: impl FnOnce() -> Option<f64>,
    ) -> Measurement {
        let high = self.number().filter(|_| run.is_bounded(metric)).and_then(|number| high().filter(|high| *high > number));
        self.up_to(high)
    }

    /// Makes the number a lower bound if the run has ended before it was final.
    pub(crate) fn too_low_if(self, is_open: bool) -> Measurement {
        self.up_to(is_open.then_some(f64::INFINITY)).noting(|_| NoteKind::LowerBound.when(is_open))
    }

    pub(crate) fn untested_if(self, is_untested: bool, reason: &'static str) -> Measurement {
        Measurement { untested: self.untested.or(is_untested.then_some(reason)), ..self }
    }
}

impl From<Value> for Measurement {
    fn from(value: Value) -> Measurement {
        Measurement { value: Some(value), ..Measurement::default() }
    }
}

impl From<Measured> for Measurement {
    fn from(measured: Measured) -> Measurement {
        let notes = notes_of(measured).filter(|_| measured.value().is_some());
        Measurement { notes: notes.collect(), ..Measurement::of(measured.value()) }
    }
}

/// What the metrics of both horizons know of a run beyond their outcome.
pub struct RunFacts<'r> {
    pub protocol: &'r Protocol,
    pub workload: &'r [ScheduledOperation],
    /// The values that the protocol has reported.
    pub reported: &'r [(&'static str, f64)],
    /// The names of the metrics that a bound may judge. Only they need the ranges that are costly to find.
    pub bounded: &'r [&'r str],
    pub at_duration: &'r Outcome,
    /// The outcome when the run had come to rest, or given up on that.
    pub whole: &'r Outcome,
    /// When the last wait could have ended. A violation may have ended the run before the engine did.
    pub end: Time,
    /// The time from the duration to the last progress. `None` if the run has not come to rest.
    pub rest_time: Option<Nanos>,
    /// Whether longer runs have confirmed that the replicas do not converge.
    pub has_diverged_for_good: bool,
    pub has_probes: bool,
    /// Whether some clients send until the duration.
    pub has_busy_clients: bool,
    /// The protocol's interval, if it has rounds.
    pub interval: Option<Nanos>,
    pub round_length: Nanos,
}

/// A run up to one horizon, with the intermediate results that several metrics share. The costly ones wait for their first use.
pub struct MeasuredRun<'r> {
    pub facts: &'r RunFacts<'r>,
    pub(crate) outcome: &'r Outcome,
    pub(crate) window: WindowedRun<'r>,
    pub(crate) messages: OnceCell<MessageCounts>,
    headlines: OnceCell<Option<HeadlineRun<'r>>>,
    account: OnceCell<MessageAccount<'r>>,
    sides: OnceCell<Sides>,
    fault_times: OnceCell<Vec<Time>>,
    /// Of all operations, the reads and the writes.
    services: [OnceCell<ServiceTimeline>; 3],
    recoveries: [OnceCell<Option<Nanos>>; 3],
    /// For each scope, and in it likewise.
    times: [[OnceCell<Option<OperationTimes>>; 3]; 2],
    window_latencies: OnceCell<Vec<f64>>,
    is_overloaded: OnceCell<bool>,
}

fn index_of(access: Option<Access>) -> usize {
    access.map_or(0, |access| if access == Access::Read { 1 } else { 2 })
}

impl<'r> MeasuredRun<'r> {
    pub fn new(facts: &'r RunFacts<'r>, window: WindowedRun<'r>) -> MeasuredRun<'r> {
        MeasuredRun {
            facts,
            outcome: window.outcome,
            window,
            messages: OnceCell::new(),
            headlines: OnceCell::new(),
            recoveries: Default::default(),
            account: OnceCell::new(),
            sides: OnceCell::new(),
            fault_times: OnceCell::new(),
            services: Default::default(),
            times: Default::default(),
            window_latencies: OnceCell::new(),
            is_overloaded: OnceCell::new(),
        }
    }

    pub(crate) fn is_bounded(&self, metric: &Metric) -> bool {
        self.facts.bounded.contains(&metric.name)
    }

    pub(crate) fn headlines(&self) -> Option<HeadlineRun<'r>> {
        *self.headlines.get_or_init(|| HeadlineRun::of(self.outcome))
    }

    /// `None` if the service never came back.
    pub(crate) fn recovery(&self, access: Option<Access>) -> Option<Nanos> {
        *self.recoveries[index_of(access)].get_or_init(|| self.service(access).recovery(self.fault_times()))
    }

    pub(crate) fn account(&self) -> &MessageAccount<'r> {
        self.account.get_or_init(|| MessageAccount::of(self.outcome))
    }

    pub(crate) fn sides(&self) -> &Sides {
        self.sides.get_or_init(|| Sides::totals(self.window.setup.nodes, self.outcome))
    }

    pub(crate) fn fault_times(&self) -> &[Time] {
        self.fault_times.get_or_init(|| fault_times(self.outcome))
    }

    /// All operations, or those with this access.
    pub(crate) fn operations(&self, access: Option<Access>) -> impl Iterator<Item = &'r OperationOutcome> + use<'r> {
        operations::with_access(self.facts.workload, self.outcome, access).map(|(_, operation)| operation)
    }

    pub(crate) fn service(&self, access: Option<Access>) -> &ServiceTimeline {
        let new = || ServiceTimeline::new(self.window.setup, self.operations(access), self.outcome.end());
        self.services[index_of(access)].get_or_init(new)
    }

    /// What became of the operations that a metric covers, by the end of the whole run. `None` if all were answered in time.
    pub(crate) fn operation_times(&self, meaning: &Meaning) -> Option<&OperationTimes> {
        let is_in_window = meaning.scope == LatencyScope::Window;
        let new = || {
            let all = operations::with_access(self.facts.workload, self.facts.whole, meaning.access);
            let in_scope = all.filter(|(_, operation)| !is_in_window || self.window.has_requested(operation));
            let times =
                || OperationTimes::of(self.facts.whole, in_scope.map(|(id, _)| id)).stuck_if(self.facts.are_operations_stuck());
            (!are_all_answered(self.outcome)).then(times)
        };
        self.times[usize::from(is_in_window)][index_of(meaning.access)].get_or_init(new).as_ref()
    }

    /// In seconds.
    pub(crate) fn window_latencies(&self) -> &[f64] {
        self.window_latencies.get_or_init(|| self.window.latencies().map(seconds).collect())
    }

    pub(crate) fn is_overloaded(&self) -> bool {
        *self.is_overloaded.get_or_init(|| self.window.overload().is_some())
    }
}

impl RunFacts<'_> {
    /// The range of a wait that is open after `waited`. Only a run without further events shows that it never ends.
    pub fn open_wait(&self, waited: f64) -> Range {
        if self.whole.stopped == StopReason::Quiet { Range::ENDLESS } else { Range::at_least(waited) }
    }

    /// Likewise, for a wait on operations or updates. The run has gone on for those, so they are stuck if it has come to rest.
    pub fn open_work(&self, waited: f64) -> Range {
        if self.rest_time.is_some() || self.has_diverged_for_good { Range::ENDLESS } else { self.open_wait(waited) }
    }

    /// Whether the operations that are in flight at the end would never get an answer.
    pub fn are_operations_stuck(&self) -> bool {
        let has_ended_early =
            self.whole.stopped == StopReason::Converged || self.whole.cut_short.is_some() || self.end < self.whole.end();
        !has_ended_early && (self.rest_time.is_some() || self.whole.stopped == StopReason::Quiet)
    }

    /// The value of such a wait that began at `start`.
    pub(crate) fn unfinished_work(&self, start: Time) -> Value {
        let waited = seconds(self.end.since(start));
        Value::unfinished(Some(waited), self.open_work(waited))
    }
}
