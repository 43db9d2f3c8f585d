//! The value of a measure over many runs, with all that qualifies it. Every output takes its words and fields from here.

use super::coverage::Coverage;
use crate::value::{Caveats, MARK, NoteKind};
use quorate_scenario::metrics::{Direction, Unit};
use quorate_scenario::numbers::{format_count, format_value, interval_json, number_json};
use quorate_scenario::statistics::{Interval, MeanMethod, Support, error_bar};
use serde_json::{Value, json};

/// A statistic over some numbers.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct Statistics {
    /// `None` if there are no numbers.
    pub value: Option<f64>,
    /// The confidence interval, if the statistic has one and there are enough runs.
    pub interval: Option<Interval>,
    /// The method of `interval`, if the statistic is a mean.
    pub method: Option<MeanMethod>,
    /// The number of runs that count.
    pub count: u64,
    /// The number of operations that count, in a quantile over operations.
    pub operation_count: u64,
    /// Whether this is the mean of several equal values, whose interval would depend only on their number.
    pub is_constant: bool,
    /// The standard error, if the statistic is a mean.
    pub standard_error: Option<f64>,
    /// Whether this is a share of several runs.
    pub is_proportion: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Estimate {
    /// The value is infinite if it falls on an unfinished run.
    pub statistics: Statistics,
    pub coverage: Coverage,
    pub caveats: Caveats,
    /// Whether unfinished runs count, as they do in a quantile or a rate. A mean has to leave them out.
    pub is_ranked: bool,
    pub unit: Unit,
    /// Follows a value, as `/s` does.
    pub period: &'static str,
    pub support: Support,
    pub direction: Direction,
}

impl Statistics {
    pub(super) fn without_unbounded_interval(self) -> Statistics {
        Statistics { interval: self.interval.filter(|interval| *interval != Interval::UNBOUNDED), ..self }
    }

    /// The standard error under the hypothesis that the true mean is `expected`. For a proportion this is the binomial standard
    /// error; otherwise it is the sample's.
    pub fn standard_error_under(&self, expected: f64) -> Option<f64> {
        let is_binomial = self.is_proportion && (0.0..=1.0).contains(&expected);
        if is_binomial { Some(libm::sqrt(expected * (1.0 - expected) / self.count as f64)) } else { self.standard_error }
    }

    /// The interval within the range of the measure, unless all runs agree.
    pub fn error_bar(&self, support: Support) -> Option<(f64, f64)> {
        error_bar(self.interval.filter(|_| !self.is_constant)?, support)
    }
}

impl Estimate {
    /// A statistic whose runs are not at hand.
    pub fn of(statistics: Statistics, unit: Unit, support: Support) -> Estimate {
        Estimate {
            statistics,
            coverage: Coverage::complete(statistics.count),
            caveats: Caveats::default(),
            is_ranked: true,
            unit,
            period: "",
            support,
            direction: Direction::Neutral,
        }
    }

    /// Whether the statistic falls on an unfinished run.
    pub fn is_unfinished(&self) -> bool {
        self.statistics.value == Some(f64::INFINITY) && self.coverage.never > 0
    }

    pub fn number(&self) -> Option<f64> {
        self.statistics.value.filter(|_| !self.is_unfinished())
    }

    /// What an unfinished statistic is known to exceed.
    pub fn exceeds(&self) -> Option<f64> {
        self.coverage.exceeded.filter(|_| self.is_unfinished())
    }

    pub fn error_bar(&self) -> Option<(f64, f64)> {
        self.statistics.error_bar(self.support)
    }

    /// Whether this is a mean of only the finished runs.
    pub fn omits_unfinished(&self) -> bool {
        !self.is_ranked && self.coverage.never > 0
    }

    /// The statistic as data has it. No mark can qualify a number there, so a mean of only the finished runs has no value.
    pub fn of_all_runs(&self) -> Statistics {
        if self.omits_unfinished() && !self.is_unfinished() { Statistics::default() } else { self.statistics }
    }

    /// Whether another estimator has given another value.
    pub fn differs_from(&self, other: Option<f64>) -> bool {
        let is_close = |(one, other): (f64, f64)| one == other || (one / other - 1.0).abs() <= 1e-9;
        self.statistics.value != other && !self.statistics.value.zip(other).is_some_and(is_close)
    }

    /// What is amiss with this value alone, unless [`Estimate::text`] says it. One clause each.
    pub fn remarks(&self) -> Vec<String> {
        let unfinished = self.coverage.remark_on_unfinished(self.is_ranked).filter(|_| !self.is_unfinished());
        unfinished.into_iter().chain(self.coverage.remarks()).collect()
    }

    /// The lines that explain the mark: the remarks, then the caveats of the runs.
    pub fn notes(&self) -> Vec<String> {
        [self.remarks(), self.caveats.lines()].concat()
    }

    /// Like [`Estimate::notes`], for an output that describes the operations behind a latency by itself.
    pub fn notes_on_runs(&self) -> Vec<String> {
        Estimate { coverage: self.coverage.clone().without_operations(), ..self.clone() }.notes()
    }

    /// The notes of several points as if their runs were one set, without examples and operations.
    pub fn pooled_notes(estimates: &[Estimate]) -> Vec<String> {
        let (mut coverage, mut caveats) = (Coverage::default(), Caveats::default());
        for estimate in estimates {
            coverage.merge(&estimate.coverage);
            caveats.merge(&estimate.caveats);
        }
        let unfinished = coverage.remark_on_unfinished(!estimates.iter().any(Estimate::omits_unfinished));
        unfinished.into_iter().chain(coverage.remarks()).chain(caveats.short_lines()).collect()
    }

    /// Of the [`Estimate::pooled_notes`], the one on faults whose fixed time biases the values.
    pub fn pooled_note_on_phase(estimates: &[Estimate]) -> Option<String> {
        let mut coverage = Coverage::default();
        estimates.iter().for_each(|estimate| coverage.merge(&estimate.coverage));
        coverage.remark_on_phase()
    }

    /// [`MARK`], or nothing if there are no notes.
    pub fn mark(&self) -> &'static str {
        if self.caveats.is_empty() && self.remarks().is_empty() { "" } else { MARK }
    }

    pub fn format(&self, number: f64) -> String {
        format_value(number, self.unit) + self.period
    }

    /// The value without its mark, such as `3.2s` or `> 3.5s`.
    pub fn value_text(&self, format: impl Fn(f64) -> String) -> String {
        match (self.number(), self.exceeds()) {
            (Some(number), _) => format(number),
            (None, Some(exceeded)) => format!("> {}", format(exceeded)),
            (None, None) => if self.is_unfinished() { "never" } else { "-" }.to_string(),
        }
    }

    /// What follows the value: its mark, and the number of unfinished runs if it falls on one.
    pub fn suffix(&self) -> String {
        let Coverage { never, runs, .. } = self.coverage;
        match self.is_unfinished() {
            true => format!("{} ({} of {} unfinished)", self.mark(), format_count(never), format_count(runs)),
            false => self.mark().to_string(),
        }
    }

    /// Such as `3.2s`, `3.2s*` or `> 3.5s (19 of 40 unfinished)`.
    pub fn text(&self) -> String {
        self.value_text(|number| self.format(number)) + &self.suffix()
    }

    /// Like [`Estimate::text`], with the interval in brackets.
    pub fn text_with_interval(&self) -> String {
        let end = |value: f64| if value.is_finite() { self.format(value) } else { "…".to_string() };
        self.text() + &self.error_bar().map_or_else(String::new, |(low, high)| format!(" [{}, {}]", end(low), end(high)))
    }

    /// The value, and its mark with its interval, in the digits that the interval supports: `43ms` and ` ±6ms`.
    pub fn rounded_text(&self) -> [String; 2] {
        let (Some(value), Some((low, high))) = (self.number(), self.error_bar()) else {
            return self.exact_text();
        };
        if !low.is_finite() || !high.is_finite() || low == high {
            return self.exact_text();
        }
        let power_below = |number: f64| libm::pow(10.0, libm::floor(libm::log10(number)));
        // A leading 1 takes a second digit. The value keeps two to four.
        let size = power_below(value.abs().max(high.abs()) * (1.0 - 1e-9));
        let step = power_below((high - low) / 4.0).clamp(size / 1e3, size / 10.0);
        let [below, above] = [value - low, high - value].map(|reach| libm::round(reach / step).max(1.0));
        let format = |steps: f64| self.format(steps * step);
        let interval = match below == above && low < value && value < high {
            true => format!(" ±{}", format(above)),
            false => format!(" [{}, {}]", format(libm::floor(low / step + 1e-9)), format(libm::ceil(high / step - 1e-9))),
        };
        [format(libm::round(value / step)), self.suffix() + &interval]
    }

    fn exact_text(&self) -> [String; 2] {
        let (value, whole) = (self.value_text(|number| self.format(number)), self.text_with_interval());
        [value.clone(), whole[value.len()..].to_string()]
    }

    /// The cell of CSV for [`Estimate::of_all_runs`]. It is `inf` if the value falls on an unfinished run.
    pub fn csv_value(&self) -> String {
        number_cell(self.of_all_runs().value)
    }

    /// The cells of CSV on the runs without a number: what an `inf` is known to exceed, the unfinished runs, and the others.
    pub fn csv_fields(&self) -> [String; 3] {
        [number_cell(self.exceeds()), self.coverage.unfinished().to_string(), self.coverage.undefined.to_string()]
    }

    /// The names of [`Estimate::csv_fields`].
    pub const CSV_FIELDS: [&str; 3] = ["exceeds", "unfinished", "undefined"];

    pub fn to_json(&self) -> Value {
        let kind = match self.number() {
            Some(_) if self.coverage.notes.has(NoteKind::LowerBound) => "lower-bound",
            Some(_) => "number",
            None if self.is_unfinished() => "never",
            None => "undefined",
        };
        let better = match self.direction {
            Direction::LowerIsBetter => Some("lower"),
            Direction::HigherIsBetter => Some("higher"),
            Direction::Neutral => None,
        };
        json!({
            "is": kind,
            "value": self.number().map(number_json),
            "exceeds": self.exceeds().map(number_json),
            "interval": self.error_bar().map(|(low, high)| interval_json(Interval { low, high })),
            "better": better,
            "runs": self.coverage.runs,
            "unfinished": self.coverage.unfinished(),
            "undecided": self.coverage.undecided,
            "undefined": self.coverage.undefined,
            "text": self.text(),
            "caveats": self.notes(),
        })
    }
}

fn number_cell(number: Option<f64>) -> String {
    number.map_or_else(String::new, |number| number.to_string())
}

/// The estimates of one metric that a list of metrics shows.
#[derive(Clone, PartialEq, Debug)]
pub struct Distribution {
    pub name: String,
    pub mean: Estimate,
    /// The minimum, the median, the 90th and the 99th percentile, and the maximum.
    pub ranks: [Estimate; 5],
}

impl Distribution {
    /// The names of the mean and of [`Distribution::ranks`].
    pub(crate) const NAMES: [&str; 6] = ["mean", "min", "p50", "p90", "p99", "max"];

    pub(crate) fn all(&self) -> impl Iterator<Item = &Estimate> {
        [&self.mean].into_iter().chain(&self.ranks)
    }

    /// Whether the fixed time of a fault biases the mean.
    pub fn is_biased(&self) -> bool {
        self.mean.coverage.biased.is_some()
    }

    /// What is amiss with the metric, in one line.
    pub fn remark(&self) -> String {
        let coverage = &self.mean.coverage;
        let unfinished = coverage.remark_on_unfinished(true).map(|remark| match self.mean.number() {
            Some(_) if coverage.never > 0 => remark + "; the mean leaves them out",
            _ => remark,
        });
        unfinished.into_iter().chain(coverage.remarks()).collect::<Vec<_>>().join("; ")
    }

    /// The fields of a metric's summary that depend on its unfinished runs, if it has some.
    pub(crate) fn to_summary_json(&self) -> Value {
        assert!(self.mean.omits_unfinished(), "{} has no unfinished run", self.name);
        let never = self.mean.coverage.never;
        let mut summary = json!({ "never": never, "ci95": [null, null], "ci95_method": null, "doubtful_below": null });
        for (name, estimate) in Distribution::NAMES.into_iter().zip(self.all()) {
            summary[name] = estimate.of_all_runs().value.map(number_json).into();
        }
        summary
    }

    pub(crate) fn to_json(&self) -> Value {
        Value::Object(Distribution::NAMES.into_iter().map(String::from).zip(self.all().map(Estimate::to_json)).collect())
    }
}
