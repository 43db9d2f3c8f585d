//! Counts what a statistic over many runs rests on, and what it leaves out.

use crate::value::{Caveats, FixedFaults, Unanswered, refused_percent, runs_among};
use quorate_scenario::metrics::Value;
use quorate_scenario::statistics::LatencyScope;

/// Each count is one of runs, unless it says otherwise.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Coverage {
    pub runs: u64,
    /// The value is *never*.
    pub never: u64,
    /// A statistic that falls on those runs exceeds this. Meaningless unless there are any.
    pub exceeded: Option<f64>,
    /// The run has a number, but its formula has taken a value that is *never* as infinite.
    pub(crate) compared_never: u64,
    /// A condition has a value although one of its metrics is undefined.
    pub(crate) incomplete: u64,
    pub(crate) undecided: u64,
    pub undefined: u64,
    /// The notes about the value. They take their number of runs from `runs`.
    pub(crate) notes: Caveats,
    /// Only for a latency: the operations of all runs that it omits, if they are many.
    pub unanswered: Option<Unanswered>,
    /// Only for a latency: the percentage of refusals among the answers, if it is large.
    pub(crate) refused: Option<f64>,
    /// Only for a latency: the operations that no running node has answered, and their share.
    unserved_count: u64,
    pub unserved_share: f64,
    /// The faults whose fixed time biases the statistic, and the runs of the points at which it does.
    pub(super) biased: Option<(FixedFaults, u64)>,
}

impl Coverage {
    pub(crate) fn complete(runs: u64) -> Coverage {
        Coverage { runs, ..Coverage::default() }
    }

    pub(crate) fn without_operations(self) -> Coverage {
        Coverage { unanswered: None, refused: None, ..self }
    }

    pub(crate) fn add_run(&mut self, value: Option<Value>) {
        self.runs += 1;
        self.unserved_count += value.map_or(0, |value| value.unanswered.count);
        match value {
            Some(value) if value.is_unfinished() => self.add_never(1, value.exceeds),
            value => self.undefined += u64::from(value.and_then(Value::number).is_none()),
        }
    }

    fn add_never(&mut self, count: u64, exceeded: Option<f64>) {
        self.exceeded = if self.never == 0 { exceeded } else { self.exceeded.zip(exceeded).map(|(one, other)| one.min(other)) };
        self.never += count;
    }

    /// Notes what a latency omits and includes. `total_of` sums a metric over the runs.
    pub(crate) fn add_operations(&mut self, scope: LatencyScope, total_of: impl Fn(&str) -> f64) {
        self.unanswered = Unanswered::in_scope(scope, &total_of);
        let [ok, refused] = ["ops.ok", "ops.refused"].map(|name| total_of(name) / self.runs as f64);
        self.refused = refused_percent(ok, refused);
        let requested: f64 = Unanswered::metrics_of(scope).iter().map(|name| total_of(name)).sum();
        self.unserved_share = (self.unserved_count as f64 / requested.max(1.0)).min(1.0);
    }

    /// Adds the runs of another point, without their operations.
    pub(crate) fn merge(&mut self, other: &Coverage) {
        if other.never > 0 {
            self.add_never(other.never, other.exceeded);
        }
        self.runs += other.runs;
        self.compared_never += other.compared_never;
        self.incomplete += other.incomplete;
        self.undecided += other.undecided;
        self.undefined += other.undefined;
        self.notes.merge(&other.notes);
        if let Some((faults, runs)) = other.biased {
            let (known, known_runs) = self.biased.unwrap_or((faults, 0));
            // A range that is shorter than a period leaves the bias in place.
            self.biased = Some((if faults.period > known.period { faults } else { known }, known_runs + runs));
        }
    }

    pub(crate) fn unfinished(&self) -> u64 {
        self.never + self.compared_never
    }

    /// Whether every run has a number of its own, so that no rule for missing values applies.
    pub(crate) fn is_complete(&self) -> bool {
        self.unfinished() + self.incomplete + self.undecided + self.undefined == 0
    }

    /// The clause on the unfinished runs. `is_ranked` says whether the statistic counts them.
    pub(crate) fn remark_on_unfinished(&self, is_ranked: bool) -> Option<String> {
        let treatment = if is_ranked { "ranked above every number" } else { "left out" };
        (self.unfinished() > 0).then(|| format!("{} unfinished, and {treatment}", runs_among(self.unfinished(), self.runs)))
    }

    /// One clause for each other thing that is amiss.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let counted = [
            (self.undecided, "undecided, and counted as not holding"),
            (self.undefined, if self.undefined == self.runs { "without a value" } else { "without a value, and left out" }),
            (self.incomplete, "counted although a metric has no value, with a missing time as infinite"),
        ];
        let counted = counted.into_iter().filter(|(count, _)| *count > 0);
        let mut remarks: Vec<String> =
            counted.map(|(count, words)| format!("{} {words}", runs_among(count, self.runs))).collect();
        remarks.extend(self.notes.among(self.runs).short_lines());
        remarks.extend(self.unanswered.map(|unanswered| format!("the latency {unanswered}")));
        remarks
            .extend(self.refused.map(|percent| format!("the latency includes refusals, which are {percent} % of the answers")));
        remarks.extend(self.remark_on_phase());
        remarks
    }

    /// The clause on faults whose fixed time biases the statistic.
    pub fn remark_on_phase(&self) -> Option<String> {
        self.biased.map(|(faults, runs)| self.scope_of(runs) + &faults.note())
    }

    /// The start of a remark that is about only so many of the runs.
    fn scope_of(&self, runs: u64) -> String {
        if runs < self.runs { format!("in {}, ", runs_among(runs, self.runs)) } else { String::new() }
    }
}
