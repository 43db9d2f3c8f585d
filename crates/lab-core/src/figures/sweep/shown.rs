//! A value that a figure or a table shows at each point of a sweep, and its names: a measure, or the value that an expectation
//! judges.

use super::measure::{SweepMeasure, statistic_name};
use crate::figures::labels;
use crate::sweep::point_measures::FAILED;
use crate::sweep::{Column, Manifest};
use quorate_scenario::expect::{Claim, Comparison, Expectation, MetricRef, Statistic, Subject};
use quorate_scenario::metrics::Unit;
use quorate_scenario::statistics::{LatencyScope, Quantile};

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Shown {
    Measure(Box<SweepMeasure>),
    Expectation(Expectation),
}

impl Shown {
    /// What an expectation bounds, as a measure if it is one.
    pub(super) fn of_subject(manifest: &Manifest, expectation: &Expectation) -> Shown {
        match SweepMeasure::parse(manifest, subject_text(expectation), &|_| None) {
            Ok(measure) if measure.is_statistic() && !expectation.reading().is_some_and(MetricRef::is_per_second) => {
                Shown::Measure(Box::new(measure))
            }
            _ => Shown::Expectation(expectation.clone()),
        }
    }

    /// The metric whose values are shown. There is none for a share of the runs.
    pub(super) fn metric(&self) -> Option<&str> {
        match self {
            Shown::Measure(measure) => Some(measure.metric()).filter(|metric| *metric != FAILED),
            Shown::Expectation(expectation) => bounded_metric(expectation),
        }
    }

    pub(super) fn unit(&self) -> Unit {
        match self {
            Shown::Measure(measure) => measure.unit(),
            Shown::Expectation(expectation) => comparison(expectation).map_or(Unit::Ratio, |claim| claim.subject.unit()),
        }
    }

    /// What is counted, if the values are per second.
    pub(super) fn per_second(&self) -> Option<&'static str> {
        let meaning = match self {
            Shown::Measure(measure) if measure.expression.is_some() => return measure.parsed()?.period().map(|_| ""),
            Shown::Measure(measure) => measure.meaning(),
            Shown::Expectation(expectation) => expectation.reading()?.meaning,
        };
        labels::counted_per_second(meaning).filter(|_| matches!(self.unit(), Unit::Count | Unit::Bytes))
    }

    /// The metrics that the value is made of. A share of the runs has those of its condition.
    pub(super) fn inputs(&self) -> Vec<MetricRef> {
        match self {
            Shown::Measure(measure) if let Some(parsed) = measure.parsed() => parsed.sources.clone(),
            Shown::Measure(measure) => measure.manifest.columns.iter().map(Column::metric).collect(),
            Shown::Expectation(expectation) => match comparison(expectation).map(|claim| &claim.subject) {
                Some(Subject::Operations(_, scope)) => vec![MetricRef::of_latency(*scope)],
                _ => expectation.claim.inputs(),
            },
        }
    }

    pub(super) fn has_bytes(&self) -> bool {
        self.unit() == Unit::Bytes || self.inputs().iter().any(|input| input.unit == Unit::Bytes)
    }

    pub(super) fn is_cost(&self) -> bool {
        self.metric().is_some() && self.inputs().iter().any(|input| input.meaning.kind.is_cost())
    }

    /// Set if the value times only the operations that were answered.
    pub(super) fn latency_scope(&self) -> Option<LatencyScope> {
        self.metric()?;
        self.inputs().iter().find_map(|input| input.meaning.latency_scope())
    }

    /// The level of the intervals, in per cent.
    pub(super) fn confidence_percent(&self) -> f64 {
        let level = match self {
            Shown::Expectation(expectation) => comparison(expectation).and_then(|claim| claim.confidence),
            Shown::Measure(_) => None,
        };
        libm::round(level.unwrap_or(0.95) * 1e6) / 1e4
    }

    /// The text that follows a value.
    pub(super) fn period(&self) -> &'static str {
        match self {
            Shown::Expectation(expectation) if expectation.claim.event_rate().is_some() => "/h",
            _ => self.per_second().map_or("", |_| "/s"),
        }
    }

    /// The name as the user would type it, such as `p90(convergence.time)`.
    pub(super) fn heading(&self) -> String {
        match self {
            Shown::Measure(measure) if measure.statistic == Statistic::Mean || measure.is_named_whole => {
                measure.metric().to_string()
            }
            Shown::Measure(measure) => format!("{}({})", measure.statistic, measure.metric()),
            Shown::Expectation(_) => self.name(),
        }
    }

    /// The exact name, such as `mean of op.latency_p99`.
    pub(super) fn name(&self) -> String {
        let expectation = match self {
            Shown::Measure(measure) if measure.counts_failures() => return "the fraction of runs that fail alone".to_string(),
            Shown::Measure(measure) => {
                return match measure.condition() {
                    Some(condition) => format!("share of the runs in which {condition}"),
                    _ if measure.is_named_whole => measure.metric().to_string(),
                    _ => format!("{} of {}", measure.statistic_name(), measure.metric()),
                };
            }
            Shown::Expectation(expectation) => expectation,
        };
        let subject = subject_text(expectation).split_whitespace().collect::<Vec<_>>().join(" ");
        match &expectation.claim {
            Claim::Check(check) => format!("runs that violate {check}"),
            Claim::Compare(Comparison { subject: Subject::EachRun(_), .. }) => format!("{subject} in the worst run"),
            Claim::Compare(_) => subject,
        }
    }

    /// The name in plain words, such as `99th percentile latency`.
    pub(super) fn label(&self) -> String {
        match (self, self.quantity_and_statistic()) {
            (_, (quantity, None)) => quantity,
            (Shown::Measure(measure), _)
                if !matches!(measure.statistic, Statistic::Mean | Statistic::Quantile(Quantile::P50)) =>
            {
                format!("{} of {}", measure.statistic_name(), measure.quantity_label())
            }
            (_, (quantity, Some(statistic))) => format!("{statistic} {quantity}"),
        }
    }

    /// Splits the label, as in (`latency`, `99th percentile`), so that an axis can have the part that several labels share.
    pub(super) fn quantity_and_statistic(&self) -> (String, Option<String>) {
        let measure = match self {
            Shown::Measure(measure) => measure,
            Shown::Expectation(expectation) => {
                return match comparison(expectation).map(|claim| &claim.subject) {
                    Some(subject @ Subject::Operations(quantile, LatencyScope::Window)) => {
                        (labels::metric_label(subject.name()), Some(statistic_name(Statistic::Quantile(*quantile))))
                    }
                    Some(Subject::Operations(quantile, LatencyScope::Run)) => {
                        (labels::LATENCY.to_string(), labels::statistic_label(&quantile.to_string()))
                    }
                    Some(Subject::Statistic(statistic, metric)) => {
                        (labels::metric_label(&metric.name), Some(statistic_name(*statistic)))
                    }
                    Some(Subject::EachRun(metric)) => (format!("{} in the worst run", labels::metric_label(&metric.name)), None),
                    _ => (self.name(), None),
                };
            }
        };
        let (metric, is_mean) = (measure.metric(), measure.statistic == Statistic::Mean);
        match labels::latency_statistic(metric) {
            Some(statistic) if is_mean => (labels::LATENCY.to_string(), Some(statistic)),
            _ if measure.is_named_whole => (measure.quantity_label(), None),
            _ if is_mean && (metric == FAILED || self.per_second().is_some() || measure.needs_no_statistic()) => {
                (measure.quantity_label(), None)
            }
            // A percentile over the runs is easily taken for one within them.
            _ if matches!(measure.statistic, Statistic::Quantile(quantile) if quantile != Quantile::P50) => {
                (measure.quantity_label(), Some(format!("{} of the runs", measure.statistic_name())))
            }
            _ => (measure.quantity_label(), Some(measure.statistic_name())),
        }
    }
}

/// Finds an expectation by its name or by `expect.NAME`.
pub(super) fn find_expectation<'e>(expectations: &'e [Expectation], text: &str) -> Option<&'e Expectation> {
    expectations.iter().find(|expectation| expectation.name == text || Some(&*expectation.name) == text.strip_prefix("expect."))
}

pub(super) fn comparison(expectation: &Expectation) -> Option<&Comparison> {
    match &expectation.claim {
        Claim::Check(_) => None,
        Claim::Compare(comparison) => Some(comparison),
    }
}

/// The metric whose values an expectation bounds.
pub(super) fn bounded_metric(expectation: &Expectation) -> Option<&str> {
    comparison(expectation).filter(|claim| !matches!(claim.subject, Subject::Rate(_))).map(|claim| claim.subject.name())
}

/// The text of an expectation without its bound, such as `rate(convergence.time <= 3s)`.
pub(super) fn subject_text(expectation: &Expectation) -> &str {
    const COMPARATORS: [char; 3] = ['<', '>', '='];
    let (text, mut depth) = (expectation.text.trim(), 0);
    let end = text.find(|character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0 && COMPARATORS.contains(&character)
    });
    let Some((end, claim)) = end.zip(comparison(expectation)).filter(|_| !expectation.claim.is_condition()) else { return text };
    let (left, right) = text.split_at(end);
    let is_subject_first = right.starts_with(claim.comparator.symbol()) && left.contains(char::is_alphabetic);
    if is_subject_first { left.trim() } else { right.trim_start_matches(COMPARATORS).trim() }
}
