//! Compares any measure between two stored results.

use super::{Compared, ComparisonRules, MetricComparison};
use crate::arithmetic::{Binary, Comparator, Node, Unary};
use crate::events::EventMeasure;
use crate::expect::{Aggregate, Formula, MetricRef, RunResults, SIMULATED_TIME, Statistic};
use crate::measure::{Measure, Missing, StoredNames};
use crate::metrics::{self, Direction};
use crate::plan::Plan;
use crate::statistics::{Interval, Latencies};
use crate::sweep::{Column, Evidence};
use quorate_check::Verdict;
use std::borrow::Cow;

/// A measure, and the stored values that it needs of each run.
pub struct MeasuredRuns {
    pub(super) measure: Measure,
    pub(super) direction: Direction,
    pub(super) is_censored: bool,
    /// The text that a named measure stands for, without spaces.
    pub(super) definition: String,
    /// The caller fills in the values of each named column.
    pub columns: Vec<(String, Vec<Option<f64>>)>,
    latencies: Vec<Latencies>,
}

/// The run with this index.
#[derive(Clone, Copy)]
struct Run<'a>(&'a MeasuredRuns, usize);

impl RunResults for Run<'_> {
    fn metric(&self, name: &str) -> Option<f64> {
        self.0.columns.iter().find(|(column, _)| column == name)?.1[self.1]
    }

    fn check(&self, _: &str) -> Option<&Verdict> {
        None
    }

    fn latencies(&self) -> Cow<'_, Latencies> {
        self.0.latencies.get(self.1).map(Cow::Borrowed).unwrap_or_default()
    }
}

impl MeasuredRuns {
    /// A column has a unit of `None` if the result does not store it.
    ///
    /// # Errors
    /// Fails if the text is no measure, or needs something that the runs did not measure.
    pub fn new(text: &str, columns: Vec<(String, Option<metrics::Unit>)>, plan: Option<&Plan>) -> Result<MeasuredRuns, String> {
        let unit_in_plan = |name: &str| {
            let slice = plan?.slices.iter().find(|slice| *slice.name == *name);
            slice.map(|slice| slice.unit).or(metrics::unit_of([plan?.protocol.0], name))
        };
        let columns = columns.into_iter().filter_map(|(name, unit)| Some(Column { unit: unit_in_plan(&name).or(unit)?, name }));
        let measure = StoredNames::new(&columns.collect::<Vec<_>>()).parse(text, plan).map_err(|refusal| refusal.reason)?;
        let time = (measure.aggregate == Aggregate::EventRate).then_some(SIMULATED_TIME);
        let columns =
            measure.inputs.iter().map(|input| &*input.name).chain(time).map(|name| (name.to_string(), Vec::new())).collect();
        let (direction, is_censored) = (direction_of(&measure.formula, plan), is_censored(&measure.formula, plan));
        let named = measure.formula.metric().and_then(|metric| formula_of(metric, plan));
        let definition = named.unwrap_or(&measure.formula).text.replace(' ', "");
        Ok(MeasuredRuns { measure, direction, is_censored, definition, columns, latencies: Vec::new() })
    }

    pub fn needs_latencies(&self) -> bool {
        matches!(self.measure.aggregate, Aggregate::Pooled(..))
    }

    /// Adds the latencies of the next run, which is this row of a sweep.
    pub fn add_latencies(&mut self, evidence: &Evidence, point: u64, row: u64) {
        self.latencies.push(evidence.latencies(point, row).cloned().unwrap_or_default());
    }

    /// Whether the run with this index has no value of the measure, or of one of its metrics.
    pub fn lacks_value(&self, index: usize) -> bool {
        self.value(index).is_none() || self.measure.lacks_input(&Run(self, index))
    }

    /// The statistic over the runs with these indices, and its interval.
    pub(super) fn estimate(&self, indices: impl Iterator<Item = usize>, level: f64) -> Option<(f64, Interval)> {
        let runs: Vec<Run<'_>> = indices.map(|index| Run(self, index)).collect();
        let estimate = self.measure.estimate_with_wide_level(&runs, Missing::Omitted, level);
        Some((estimate.value?, estimate.wide_interval.unwrap_or(Interval::UNBOUNDED)))
    }

    /// Whether the measure times only the operations that were answered.
    pub fn omits_unanswered(&self) -> bool {
        self.measure.latency_scope().is_some()
    }

    pub(super) fn value(&self, index: usize) -> Option<f64> {
        self.measure.value(&Run(self, index), Missing::Omitted)
    }

    /// Compares the pairs of runs with these indices, before and after a change.
    ///
    /// # Errors
    /// Fails if the two scenarios give the name different kinds of meaning.
    pub fn compare(
        sides: [&MeasuredRuns; 2],
        pairs: &[[usize; 2]],
        name: &str,
        rules: &ComparisonRules,
    ) -> Result<MetricComparison, String> {
        let [measure, other] = sides.map(|side| &side.measure);
        if (measure.aggregate, measure.dimension) != (other.aggregate, other.dimension) {
            return Err(format!("{name} has another unit or statistic in each result"));
        }
        let [before, after] = sides.map(|side| &side.definition);
        if before != after {
            return Err(format!(
                "{name} is {before} in one result, and {after} in the other; choose what to compare with --metric"
            ));
        }
        let values = [0, 1].map(|side| pairs.iter().map(|pair| sides[side].value(pair[side])).collect::<Vec<_>>());
        // The two intervals share the error probability, so that their difference holds whatever the runs have in common.
        let estimate = |side: usize| {
            let complete = (0..pairs.len()).filter(|index| values.iter().all(|values| values[*index].is_some()));
            sides[side].estimate(complete.map(|index| pairs[index][side]), f64::midpoint(rules.level(), 1.0))
        };
        let statistic = match measure.aggregate {
            Aggregate::Statistic(Statistic::Mean) | Aggregate::Share => None,
            _ => estimate(0).zip(estimate(1)).map(|((before, old), (after, new))| {
                ((before, after), Interval { low: new.low - old.high, high: new.high - old.low })
            }),
        };
        let direction = rules.direction(name, sides[0].direction);
        let is_censored = direction == Direction::LowerIsBetter && sides[0].is_censored;
        let metric = Compared { name, unit: Some(measure.unit), direction, is_censored };
        Ok(rules.compare_values(metric, [&values[0], &values[1]], statistic))
    }
}

/// The direction in which a formula moves if all its metrics improve, where its form shows that.
fn direction_of(formula: &Formula, plan: Option<&Plan>) -> Direction {
    let oriented = |part: &Formula, is_rising: bool| match direction_of(part, plan) {
        Direction::LowerIsBetter if !is_rising => Direction::HigherIsBetter,
        Direction::HigherIsBetter if !is_rising => Direction::LowerIsBetter,
        direction => direction,
    };
    let (operator, [left, right]) = match &formula.node {
        Node::Constant(..) | Node::Unary(Unary::Abs, _) => return Direction::Neutral,
        Node::Leaf(_) => return formula.metric().map_or(Direction::Neutral, |metric| direction_of_metric(metric, plan)),
        Node::Unary(operator, operand) => return oriented(operand, !matches!(operator, Unary::Negate | Unary::Not)),
        Node::Binary(operator, sides) => (operator, &**sides),
    };
    let (rises_with_left, rises_with_right) = match operator {
        Binary::Multiply | Binary::Divide if left.is_signed() || right.is_signed() => return Direction::Neutral,
        Binary::Power | Binary::Compare(Comparator::Equal) => return Direction::Neutral,
        Binary::Compare(Comparator::Less | Comparator::AtMost) => (false, true),
        Binary::Compare(_) | Binary::Subtract | Binary::Divide => (true, false),
        Binary::Add | Binary::Multiply | Binary::Min | Binary::Max | Binary::And | Binary::Or => (true, true),
    };
    match (oriented(left, rises_with_left), oriented(right, rises_with_right)) {
        (one, other) if one == other || right.constant().is_some() => one,
        (_, other) if left.constant().is_some() => other,
        _ => Direction::Neutral,
    }
}

fn direction_of_metric(metric: &MetricRef, plan: Option<&Plan>) -> Direction {
    match formula_of(metric, plan) {
        Some(formula) => direction_of(formula, plan),
        None if metric.check().is_some() => Direction::HigherIsBetter,
        None if event_measure(metric, plan).is_some_and(|measure| measure.is_better_if_lower()) => Direction::LowerIsBetter,
        None => metrics::direction(&metric.name),
    }
}

fn is_censored(formula: &Formula, plan: Option<&Plan>) -> bool {
    formula.parts().filter_map(Formula::metric).any(|metric| match formula_of(metric, plan) {
        Some(formula) => is_censored(formula, plan),
        None => metrics::is_censored(&metric.name) || event_measure(metric, plan).is_some_and(|measure| measure.is_censored()),
    })
}

fn formula_of<'p>(metric: &MetricRef, plan: Option<&'p Plan>) -> Option<&'p Formula> {
    plan?.additions().derived_metrics.iter().find(|derived| derived.metric == *metric).map(|derived| &derived.formula)
}

fn event_measure(metric: &MetricRef, plan: Option<&Plan>) -> Option<EventMeasure> {
    plan?.event_measure(metric)?.ok()
}
