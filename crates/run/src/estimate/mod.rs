//! A *measure* is one number for a set of runs, such as `p99(op.latency)`. A run has its value, a `Sample`
//! collects those of many, and an [`Estimate`] is the result that expectations, tables, searches, figures and comparisons show.

pub mod columns;
mod coverage;
pub(crate) mod phase;
mod result;
mod sample;
mod stored_names;
#[cfg(test)]
mod tests;

pub use coverage::Coverage;
pub use result::{Distribution, Estimate, Statistics};
pub(crate) use sample::{Sample, Shared};
pub use stored_names::{Refusal, StoredNames, may_be_derived};

use crate::value::{Concern, NoteKind, RunNotes, Unanswered};
use quorate_scenario::arithmetic::{Dimension, ExpressionError, Node, Quantity};
use quorate_scenario::expect::{
    Aggregate, Claim, ClaimBuilder, Comparison, Expectation, Formula, MetricRef, NamedMeasure, Names, Place, RunResults,
    SIMULATED_TIME, Statistic, Subject, Term, dimension_of, in_unit, mentions_duration, unit_of,
};
use quorate_scenario::metrics::{Range, Unit, Value};
use quorate_scenario::monitoring::check_inputs;
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::statistics::{LatencyScope, Support};

#[derive(Clone, PartialEq, Debug)]
pub struct Measure {
    pub aggregate: Aggregate,
    /// The value that each run contributes.
    pub formula: Formula,
    pub unit: Unit,
    pub dimension: Dimension,
    pub inputs: Vec<MetricRef>,
    /// The inputs, with each derived one replaced by its own.
    pub sources: Vec<MetricRef>,
    /// Set if the measure times only the operations that were answered.
    pub latency_scope: Option<LatencyScope>,
    /// Whether an expectation bounds the measure, so that its values count as the bound sees them.
    is_bounded: bool,
    is_bounded_below: bool,
    /// Whether the formula has a condition, so that a run can count although it lacks a metric.
    compares: bool,
    /// Whether the value is wrong for a run that ends before the scenario's `duration`.
    pub(crate) uses_duration: bool,
    /// The condition of a rate, if it is one that an expectation can judge in each run.
    claim: Option<Box<Claim>>,
    /// For [`Aggregate::Combined`], the measure behind each leaf of the formula.
    parts: Vec<(Term, Measure)>,
}

impl Measure {
    pub fn new(aggregate: Aggregate, formula: Formula) -> Measure {
        let inputs = formula.inputs();
        let sources: Vec<MetricRef> = inputs.iter().flat_map(MetricRef::inputs).collect();
        let is_share =
            aggregate == Aggregate::Statistic(Statistic::Mean) && formula.metric().is_some_and(|metric| metric.check().is_some());
        let aggregate = if is_share { Aggregate::Share } else { aggregate };
        let compares = formula.parts().any(|part| part.is_condition);
        Measure {
            aggregate,
            unit: formula.unit(),
            dimension: formula.dimension,
            latency_scope: sources.iter().find_map(|source| source.meaning.latency_scope()),
            is_bounded: false,
            is_bounded_below: false,
            compares,
            uses_duration: formula.uses_duration(),
            inputs,
            sources,
            formula,
            claim: None,
            parts: Vec::new(),
        }
    }

    /// What decides which caveats of a run concern this measure.
    pub(crate) fn concern(&self) -> Concern {
        let mut concern = Concern::of_metrics(self.sources.iter().map(|source| source.meaning));
        concern.has_tail |= matches!(self.aggregate, Aggregate::Pooled(..)) && self.statistic().is_tail();
        concern.uses_duration = self.uses_duration;
        concern
    }

    /// Whether an earlier release has stored the run, and defined one of the metrics in another way.
    pub fn is_outdated_in(&self, notes: &RunNotes) -> bool {
        self.sources.iter().any(|source| notes.has(&source.name, NoteKind::EarlierDefinition))
    }

    /// A statistic of one metric.
    pub fn of_metric(statistic: Statistic, metric: &MetricRef) -> Measure {
        Measure::new(Aggregate::Statistic(statistic), Formula::of_metric(metric))
    }

    /// The value that an expectation bounds. For a bound on each run, that is the worst run. `None` for a check.
    pub(crate) fn of_expectation(expectation: &Expectation) -> Option<Measure> {
        let Claim::Compare(Comparison { subject, comparator, bound, .. }) = &expectation.claim else { return None };
        let worst = if expectation.claim.is_lower_bound() { Statistic::Min } else { Statistic::Max };
        let mut measure = match subject {
            &Subject::Operations(quantile, scope) => Measure::new(Aggregate::Pooled(quantile, scope), Formula::of_latency(scope)),
            Subject::Statistic(_, metric) if metric.is_event_rate() => {
                Measure { dimension: Dimension::Rate, ..Measure::new(Aggregate::EventRate, Formula::of_metric(metric)) }
            }
            Subject::Statistic(statistic, metric) => Measure::of_metric(*statistic, metric),
            Subject::EachRun(metric) => Measure::of_metric(worst, metric),
            Subject::Rate(condition) => Measure::of_rate(condition),
        };
        // No value can miss an infinite bound, which therefore only measures.
        measure.is_bounded = bound.is_finite();
        measure.is_bounded_below = !comparator.is_upper_bound();
        // The bound is a constant by now, so only the text shows where it came from.
        let is_time_or_condition = |metric: &MetricRef| metric.unit == Unit::Seconds || metric.is_condition();
        measure.uses_duration |= mentions_duration(&expectation.text) && !measure.inputs.iter().all(is_time_or_condition);
        Some(measure)
    }

    /// Takes the mean of a metric that is 0 or 1 as a share of the runs, which has an interval even if all agree.
    pub fn into_share(self) -> Measure {
        Measure { aggregate: Aggregate::Share, ..self }
    }

    fn of_rate(condition: &Claim) -> Measure {
        let metric = condition.check().map(MetricRef::of_check).or_else(|| condition.metric().cloned());
        let compared = metric.map_or_else(|| Formula::of_latency(LatencyScope::Run), |metric| Formula::of_metric(&metric));
        let formula = Formula { is_condition: true, dimension: dimension_of(Unit::Ratio), ..compared };
        Measure { unit: Unit::Ratio, claim: Some(Box::new(condition.clone())), ..Measure::new(Aggregate::Share, formula) }
    }

    /// Parses a measure for a scenario, and makes its runs measure what it needs.
    pub fn for_plan(text: &str, plan: &mut Plan) -> Result<Measure, ExpressionError> {
        let measure = Measure::in_plan(text, plan)?;
        measure.add_to(plan);
        Ok(measure)
    }

    /// Makes the runs of a scenario measure what this needs.
    pub fn add_to(&self, plan: &mut Plan) {
        plan.add_inputs_of(&self.formula);
    }

    pub fn in_plan(text: &str, plan: &Plan) -> Result<Measure, ExpressionError> {
        let measure = Measure::in_table(text, PlanScope::of(plan).names(Place::Table))?;
        check_inputs(plan, &measure.inputs).map_err(|message| ExpressionError::new(message, 0..text.len()))?;
        Ok(measure)
    }

    /// Like [`Measure::in_plan`], but refuses a statistic over runs.
    pub fn of_one_run(text: &str, plan: &Plan) -> Result<Measure, ExpressionError> {
        if let Some((_, inner)) = PlanScope::of(plan).names(Place::Table).parse(text)?.over_runs() {
            let message = format!("{text} is a statistic over many runs; write a value of one run, such as {}", inner.text);
            return Err(ExpressionError::new(message, 0..text.len()));
        }
        Measure::in_plan(text, plan)
    }

    fn in_table(text: &str, names: Names<'_>) -> Result<Measure, ExpressionError> {
        let mut measure = Measure::parse(text, names)?;
        if measure.formula.is_condition && measure.parts.is_empty() {
            let claim = ClaimBuilder::new(names).claim(&measure.formula)?;
            if measure.formula.as_bound().is_some() && !claim.metric().is_some_and(MetricRef::is_derived) {
                measure.claim = Some(Box::new(claim));
            }
        } else if measure.formula.metric().is_none() {
            // A table shows an expression over shares as a plain number.
            measure.unit = unit_of(measure.dimension);
        }
        Ok(measure)
    }

    fn parse(text: &str, names: Names<'_>) -> Result<Measure, ExpressionError> {
        Measure::of_formula(&names.parse(text)?, names)
    }

    /// A value of one run stands for its mean, and a condition for its rate.
    fn of_formula(whole: &Formula, names: Names<'_>) -> Result<Measure, ExpressionError> {
        let (aggregate, formula) = match whole.over_runs() {
            Some(parts) => parts,
            None if names.may_combine(whole) => return Measure::combining(whole, names),
            None => whole.require_value_of_run().map(|()| (Aggregate::Statistic(Statistic::Mean), whole))?,
        };
        let mut formula = formula.clone();
        // Each run has computed a named measure, with the values that its seed drew.
        if let Some(derived) = names.named(&formula.text).and_then(NamedMeasure::derived_metric)
            && !formula.is_condition
            && aggregate != Aggregate::EventRate
        {
            formula.node = Node::Leaf(Box::new(Term::Metric(derived.metric)));
        }
        Ok(Measure { dimension: whole.dimension, ..Measure::new(aggregate, formula) })
    }

    /// An expression such as `max(x) - min(x)`, in which each leaf is a measure of its own.
    fn combining(whole: &Formula, names: Names<'_>) -> Result<Measure, ExpressionError> {
        let leaves = whole.parts().filter_map(|part| Some((part.leaf()?, part)));
        let parts = leaves.map(|(term, part)| Ok((term.clone(), Measure::of_formula(part, names)?)));
        Ok(Measure { parts: parts.collect::<Result<_, _>>()?, ..Measure::new(Aggregate::Combined, whole.clone()) })
    }

    pub fn statistic(&self) -> Statistic {
        match self.aggregate {
            Aggregate::Statistic(statistic) => statistic,
            Aggregate::Pooled(quantile, _) => Statistic::Quantile(quantile),
            Aggregate::Share | Aggregate::EventRate => Statistic::Mean,
            // Like an extreme, it has no interval.
            Aggregate::Combined => Statistic::Max,
        }
    }

    /// The period to which the values of a rate or a bandwidth refer.
    pub fn period(&self) -> Option<&'static str> {
        self.dimension.is_per_second().then_some(if self.aggregate == Aggregate::EventRate { "hour" } else { "second" })
    }

    /// The text that follows a value.
    pub(crate) fn period_suffix(&self) -> &'static str {
        self.period().map_or("", |_| if self.aggregate == Aggregate::EventRate { "/h" } else { "/s" })
    }

    /// Converts a quantity of the measure's dimension to the unit of its values.
    pub fn in_unit(&self, quantity: Quantity) -> Option<f64> {
        Some(in_unit(quantity, self.unit)? * if self.aggregate == Aggregate::EventRate { 3_600.0 } else { 1.0 })
    }

    /// The registered metrics that a run must keep for this measure.
    pub fn metric_names(&self) -> Vec<&'static str> {
        let metrics = self.sources.iter().filter(|metric| metric.check().is_none());
        let names = metrics.filter_map(MetricRef::source_name);
        names.chain(self.latency_scope.into_iter().flat_map(Unanswered::metrics_behind)).collect()
    }

    /// Whether the measure reads the stored column of this name.
    pub fn needs(&self, column: &str) -> bool {
        self.inputs.iter().chain(&self.sources).any(|metric| *metric.name == *column)
            || self.aggregate == Aggregate::EventRate && column == SIMULATED_TIME
            || self.latency_scope.into_iter().flat_map(Unanswered::metrics_behind).any(|name| name == column)
    }

    /// The range of values that the interval of a mean assumes.
    fn support(&self) -> Support {
        let of_expression = if self.unit == Unit::Ratio { Support::Share } else { Support::Real };
        self.formula.metric().filter(|_| self.unit != Unit::Ratio).map_or(of_expression, MetricRef::support)
    }

    /// The range of values that a run can contribute.
    fn range(&self) -> Support {
        if self.support() == Support::Real && !self.formula.is_signed() { Support::NonNegative } else { self.support() }
    }

    pub fn lacks_input(&self, run: &impl RunResults) -> bool {
        self.inputs.iter().any(|input| run.metric(&input.name).is_none())
    }

    /// The value of one run; `None` if it had nothing to measure.
    pub fn read(&self, run: &impl RunResults) -> Option<Value> {
        let value = match self.claim.as_deref() {
            None => self.formula.read(true, &|metric| run.value(metric)).filter(|value| !value.is_absent())?,
            Some(Claim::Check(check)) => run.value_of_check(check)?,
            Some(claim) if claim.needs_several_runs() || claim.lacks_subject(run) => return None,
            Some(Claim::Compare(comparison)) => {
                let is_time = comparison.subject.unit() == Unit::Seconds;
                let range = comparison.value_in(run).map(|value| value.range).or(is_time.then_some(Range::ENDLESS))?;
                comparison.judge(range).into()
            }
        };
        Some(match self.formula.is_condition {
            true if value.range.is_point() => Value::point(value.range.low),
            true => Value::UNDECIDED,
            // A pooled quantile takes its values from the latencies.
            false if self.is_bounded && !matches!(self.aggregate, Aggregate::Pooled(..)) => value.as_judged(),
            false => value,
        })
    }

    /// The number that one run contributes. An undecided condition does not hold.
    pub fn number_in(&self, run: &impl RunResults) -> Option<f64> {
        if !self.parts.is_empty() {
            let part_of = |term: &Term| self.parts.iter().find(|(known, _)| known == term).map(|(_, part)| part);
            return self.formula.evaluate_with_infinity(&mut |term| part_of(term)?.number_in(run));
        }
        self.read(run)?.number().or(self.formula.is_condition.then_some(0.0))
    }
}
