//! How the verdicts of comparisons, tables and searches treat a run without a value. The values that they show are estimates.

use super::columns::{ColumnStore, MetricColumn};
use super::{Measure, RunRow, Sample, Shared, Statistics};
use quorate_scenario::expect::{Aggregate, Estimator, Infinite, Rigour, RunResults, Statistic, Term, VerdictStatus};
use std::io;

/// What becomes of a run without a value. An expectation has the rule of [`MissingRule::Worst`], by the direction of its bound.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum MissingRule {
    /// In figures and comparisons, it is left out.
    Omitted,
    /// In tables, it is left out too, except that it does not meet a comparison.
    Unmet,
    /// In searches, it counts as this infinity.
    Worst(f64),
}

impl MissingRule {
    /// The value that one run contributes to a field of CSV or JSON.
    pub fn value(self, measure: &Measure, run: &impl RunResults) -> Option<f64> {
        let is_complete = !measure.lacks_input(run);
        let has_open_check = measure.inputs.iter().any(|input| input.check().is_some() && run.metric(&input.name).is_none());
        match measure.claim.as_ref().filter(|_| self != MissingRule::Omitted).map(|claim| claim.judge_run(run)) {
            Some(VerdictStatus::Undecided) => return None,
            Some(status) if is_complete => return Some(f64::from(status == VerdictStatus::Held)),
            _ => {}
        }
        let infinite = if self == MissingRule::Omitted { Infinite::Times } else { Infinite::TimesAndCounts };
        let value = measure.formula.value(infinite, &|name| run.metric(name));
        value.or((self == MissingRule::Unmet && measure.formula.is_condition && !has_open_check).then_some(0.0))
    }

    /// What stands in for a run that has no [`MissingRule::value`].
    fn substitute(self, measure: &Measure) -> Option<f64> {
        let MissingRule::Worst(worst) = self else { return None };
        Some(if measure.formula.is_condition { worst.clamp(0.0, 1.0) } else { worst })
    }
}

impl Measure {
    /// The value that one run contributes to a field of CSV or JSON.
    pub fn value_by_rule(&self, run: &RunRow, rule: MissingRule) -> Option<f64> {
        if !self.parts.is_empty() {
            let part_of = |term: &Term| self.parts.iter().find(|(known, _)| known == term).map(|(_, part)| part);
            return self.formula.evaluate_with_infinity(&mut |term| part_of(term)?.value_by_rule(run, rule));
        }
        let is_same = self.claim.is_none() && run.notes.readings.is_empty() && !self.lacks_input(run);
        // The rate of a check is corrected in all fields.
        let has_check = self.formula.is_condition && self.sources.iter().any(|source| source.check().is_some());
        if !is_same && !has_check {
            return rule.value(self, run);
        }
        let reading = self.read(run);
        if self.formula.is_condition && reading.is_never() { Some(0.0) } else { reading.number() }
    }
}

/// The values of the runs of a [`Sample`] by a rule, for a caller that asks for them.
pub(crate) struct RuledValues {
    rule: MissingRule,
    /// `None` if they are the sample's own numbers.
    values: Option<MetricColumn>,
    parts: Vec<RuledValues>,
}

impl RuledValues {
    pub(crate) fn new(measure: &Measure, rule: MissingRule) -> RuledValues {
        let is_as_listed = measure.formula.metric().is_some_and(|metric| !metric.is_derived()) && !measure.formula.is_condition;
        let parts = measure.parts.iter().map(|(_, part)| RuledValues::new(part, rule)).collect();
        RuledValues { rule, values: (!is_as_listed).then(MetricColumn::new), parts }
    }

    pub(crate) fn add_run(&mut self, measure: &Measure, run: &RunRow, store: &mut ColumnStore) -> io::Result<()> {
        match &mut self.values {
            Some(values) if self.parts.is_empty() => values.push(measure.value_by_rule(run, self.rule), store),
            _ => self.parts.iter_mut().zip(&measure.parts).try_for_each(|(own, (_, part))| own.add_run(part, run, store)),
        }
    }

    /// The value of each run, before any substitute.
    pub(crate) fn iter<'s>(&'s self, sample: &'s Sample, store: &'s ColumnStore) -> impl Iterator<Item = Option<f64>> + Clone {
        self.values.as_ref().unwrap_or(&sample.numbers).iter(store)
    }

    pub(crate) fn statistics(&self, sample: &Sample, shared: Shared<'_>, rigour: Rigour) -> Statistics {
        let (measure, substitute) = (&sample.measure, self.rule.substitute(&sample.measure));
        let values = self.iter(sample, shared.store).filter_map(move |value| value.or(substitute));
        let of_values = || {
            let mut statistics = measure.statistics(measure.statistic(), values.clone(), rigour);
            if self.rule != MissingRule::Omitted && measure.statistic() == Statistic::Mean && statistics.value.is_some() {
                // Tables and searches keep the rounding error of a sum of equal values.
                statistics.value = Some(Estimator::new(values.clone(), measure.support()).estimate(Statistic::Mean, rigour).0);
            }
            statistics
        };
        match measure.aggregate {
            Aggregate::Combined => sample.combine(|index| self.parts[index].statistics(&sample.parts[index], shared, rigour)),
            Aggregate::Pooled(..) if values.clone().next().is_some() => sample.pool(shared, rigour.level),
            Aggregate::EventRate if of_values().value.is_some_and(f64::is_finite) => {
                Statistics { standard_error: of_values().standard_error, ..sample.pool(shared, rigour.level) }
            }
            _ => of_values(),
        }
    }
}
