//! A *measure* is one number for a set of runs, such as `p99(op.latency)`. A [`RunRow`] gives its reading in one run, a [`Sample`]
//! collects those of many, and an [`Estimate`] is the result that expectations, tables, searches, figures and comparisons show.

pub mod caveats;
pub mod columns;
mod coverage;
pub mod estimate;
mod missing_values;
pub mod notes;
pub(crate) mod phase;
pub mod row;
mod sample;
pub mod stored;
pub(crate) mod unanswered;
pub(crate) mod untested;

pub(crate) use caveats::RunCaveat;
pub use caveats::{CaveatKind, Caveats, Concern, MARK};
pub use coverage::Coverage;
pub use estimate::{Distribution, Estimate, Statistics};
pub use missing_values::MissingRule;
pub(crate) use missing_values::RuledValues;
pub use notes::RunNotes;
pub use row::RunRow;
pub use sample::Sample;
pub(crate) use sample::Shared;
pub use stored::{Refusal, StoredNames};
pub use unanswered::Unanswered;

use quorate_harness::registry::Protocol;
use quorate_scenario::arithmetic::{Dimension, ExpressionError, Node, Quantity};
use quorate_scenario::expect::{
    Aggregate, Claim, ClaimBuilder, Comparison, Expectation, Formula, MetricRef, NamedMeasure, Names, Place, RunResults,
    SIMULATED_TIME, Statistic, Subject, Term, VerdictStatus, dimension_of, in_unit, mentions_duration, unit_of,
};
use quorate_scenario::metrics::Unit;
use quorate_scenario::monitoring::check_inputs;
use quorate_scenario::omissions::Limit;
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::reading::Reading;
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
    sources: Vec<MetricRef>,
    /// Set if the measure times only the operations that were answered.
    pub latency_scope: Option<LatencyScope>,
    /// Whether an expectation bounds the measure, so that censored values count as the bound sees them.
    is_bounded: bool,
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
    /// Without the protocol, only its name shows that a metric is a latency.
    pub fn new(aggregate: Aggregate, formula: Formula, protocol: Option<&Protocol>) -> Measure {
        let inputs = formula.inputs();
        let sources: Vec<MetricRef> = inputs.iter().flat_map(MetricRef::inputs).collect();
        let is_share =
            aggregate == Aggregate::Statistic(Statistic::Mean) && formula.metric().is_some_and(|metric| metric.check().is_some());
        let aggregate = if is_share { Aggregate::Share } else { aggregate };
        let compares = formula.parts().any(|part| part.is_condition);
        let latency = sources.iter().find(|source| source.check().is_none() && Unanswered::affects_in(protocol, &source.name));
        Measure {
            aggregate,
            unit: formula.unit(),
            dimension: formula.dimension,
            latency_scope: latency.map(|metric| LatencyScope::of_metric(&metric.name)),
            is_bounded: false,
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
        let mut concern = Concern::of_metrics(self.sources.iter().map(|source| &*source.name));
        concern.has_tail |= matches!(self.aggregate, Aggregate::Pooled(quantile, _) if quantile.rank(100) >= 99);
        concern.uses_duration = self.uses_duration;
        concern
    }

    /// Whether an earlier release has stored the run, and defined one of the metrics in another way.
    pub fn is_outdated_in(&self, notes: &RunNotes) -> bool {
        self.sources.iter().any(|source| notes.has_limit(&source.name, Limit::EarlierDefinition))
    }

    /// A statistic of one metric.
    pub fn of_metric(statistic: Statistic, metric: &MetricRef, protocol: Option<&Protocol>) -> Measure {
        Measure::new(Aggregate::Statistic(statistic), Formula::of_metric(metric), protocol)
    }

    /// The value that an expectation bounds. For a bound on each run, that is the worst run. `None` for a check.
    pub(crate) fn of_expectation(expectation: &Expectation, protocol: Option<&Protocol>) -> Option<Measure> {
        let Claim::Compare(Comparison { subject, .. }) = &expectation.claim else { return None };
        let worst = if expectation.claim.is_lower_bound() { Statistic::Min } else { Statistic::Max };
        let mut measure = match subject {
            &Subject::Operations(quantile, scope) => {
                Measure::new(Aggregate::Pooled(quantile, scope), Formula::of_latency(scope), protocol)
            }
            Subject::Statistic(_, metric) if metric.is_event_rate() => {
                Measure { dimension: Dimension::Rate, ..Measure::new(Aggregate::EventRate, Formula::of_metric(metric), protocol) }
            }
            Subject::Statistic(statistic, metric) => Measure::of_metric(*statistic, metric, protocol),
            Subject::EachRun(metric) => Measure::of_metric(worst, metric, protocol),
            Subject::Rate(condition) => Measure::of_rate(condition, protocol),
        };
        measure.is_bounded = true;
        // The bound is a constant by now, so only the text shows where it came from.
        let is_time_or_condition = |metric: &MetricRef| metric.unit == Unit::Seconds || metric.is_condition();
        measure.uses_duration |= mentions_duration(&expectation.text) && !measure.inputs.iter().all(is_time_or_condition);
        Some(measure)
    }

    /// Takes the mean of a metric that is 0 or 1 as a share of the runs, which has an interval even if all agree.
    pub fn into_share(self) -> Measure {
        Measure { aggregate: Aggregate::Share, ..self }
    }

    fn of_rate(condition: &Claim, protocol: Option<&Protocol>) -> Measure {
        let metric = condition.check().map(MetricRef::of_check).or_else(|| condition.metric().cloned());
        let compared = metric.map_or_else(|| Formula::of_latency(LatencyScope::Run), |metric| Formula::of_metric(&metric));
        let formula = Formula { is_condition: true, dimension: dimension_of(Unit::Ratio), ..compared };
        Measure {
            unit: Unit::Ratio,
            claim: Some(Box::new(condition.clone())),
            ..Measure::new(Aggregate::Share, formula, protocol)
        }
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
        Ok(Measure { dimension: whole.dimension, ..Measure::new(aggregate, formula, names.protocol()) })
    }

    /// An expression such as `max(x) - min(x)`, in which each leaf is a measure of its own.
    fn combining(whole: &Formula, names: Names<'_>) -> Result<Measure, ExpressionError> {
        let leaves = whole.parts().filter_map(|part| Some((part.leaf()?, part)));
        let parts = leaves.map(|(term, part)| Ok((term.clone(), Measure::of_formula(part, names)?)));
        Ok(Measure {
            parts: parts.collect::<Result<_, _>>()?,
            ..Measure::new(Aggregate::Combined, whole.clone(), names.protocol())
        })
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

    /// The value of one run.
    pub fn read(&self, run: &RunRow) -> Reading {
        // A pooled quantile takes its values from the latencies.
        let is_censored = self.is_bounded && !matches!(self.aggregate, Aggregate::Pooled(..));
        let reading_of = |metric: &MetricRef| if is_censored { run.bounded_reading(metric) } else { run.reading(metric) };
        let Some(claim) = self.claim.as_deref() else { return self.formula.read(&reading_of) };
        match claim {
            Claim::Check(check) => run.reading_of_check(check),
            _ if claim.needs_several_runs() => Reading::Undefined,
            _ if claim.metric().is_some_and(|metric| run.censoring(&metric.name).is_some()) => match claim.judge_by_rank(run) {
                VerdictStatus::Undecided => Reading::Never(None),
                status => Reading::Number((status == VerdictStatus::Held).into()),
            },
            Claim::Compare(comparison) => match claim.metric().map(|metric| (metric, run.reading(metric))) {
                Some((metric, Reading::Never(_))) if metric.is_condition() => Reading::Never(None),
                Some((_, reading)) => {
                    let holds = reading.compared().map(|value| comparison.comparator.holds(value, comparison.bound));
                    holds.map_or(Reading::Undefined, |holds| Reading::Number(holds.into()))
                }
                None => Reading::Number((claim.judge_run(run) == VerdictStatus::Held).into()),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::run_set::RunSet;
    use quorate_check::Verdict;
    use quorate_harness::options::Values;
    use quorate_protocols::registry;
    use quorate_scenario::arithmetic::Parameters;
    use quorate_scenario::expect::{Rigour, Scope};
    use quorate_scenario::statistics::Latencies;

    /// A fake run: `(messages sent, seconds to converge, verdict of the check "converges")`.
    struct Run(f64, Option<f64>, Verdict);

    fn row(Run(messages, converged_after, verdict): &Run) -> RunRow {
        let holds = (!matches!(verdict, Verdict::Unknown(_))).then_some(f64::from(*verdict == Verdict::Ok));
        let never = converged_after.is_none().then(|| ("convergence.time".into(), Reading::Never(Some(3.5))));
        RunRow {
            checks: vec![("converges", verdict.clone())],
            metrics: vec![
                ("messages.total", Some(*messages)),
                ("convergence.time", *converged_after),
                ("op.latency", Some(0.0025)),
                ("availability.minority", Some(0.25)),
            ],
            slices: vec![("rate(converges)".into(), holds)],
            latencies: Latencies::of([1_000_000, 4_000_000]),
            notes: RunNotes { readings: never.into_iter().collect(), ..RunNotes::default() },
            ..RunRow::default()
        }
    }

    fn with_scope<T>(test: impl FnOnce(&Scope<'_>) -> T) -> T {
        let protocol = registry::find("gossip").unwrap();
        let options = Values::defaults(protocol.options);
        test(&Scope { protocol, options: &options, nodes: 4, parameters: &Parameters::default(), rtt: None, duration: 1 })
    }

    fn evaluate(text: &str, runs: &[Run]) -> Result<(Statistics, Unit), String> {
        set_of(text, runs).map(|(set, unit)| (set.statistics_by_rule(0, Rigour::REPORTED).unwrap(), unit))
    }

    fn set_of(text: &str, runs: &[Run]) -> Result<(RunSet<'static>, Unit), String> {
        with_scope(|scope| {
            let measure = Measure::in_table(text, Names::new(Place::Table, Some(*scope), &[]))
                .map_err(|error| format!("{:?}: {}", &text[error.span], error.message))?;
            let rows: Vec<RunRow> = runs.iter().map(row).collect();
            Ok((RunSet::in_memory(&[], Some((&measure, Some(MissingRule::Unmet))), &rows), measure.unit))
        })
    }

    fn four_runs() -> [Run; 4] {
        [
            Run(8.0, Some(1.5), Verdict::Ok),
            Run(12.0, None, Verdict::Violation("so".to_string())),
            Run(22.0, Some(0.5), Verdict::Ok),
            Run(2.0, Some(1.0), Verdict::Unknown("who knows".to_string())),
        ]
    }

    #[test]
    fn an_unfinished_run_ranks_above_every_number() {
        for (text, expected, note) in [
            ("p50(convergence.time)", "1s*", "1 of 4 runs unfinished, and ranked above every number"),
            ("p75(convergence.time)", "1.5s*", "1 of 4 runs unfinished, and ranked above every number"),
            ("p90(convergence.time)", "> 3.5s (1 of 4 unfinished)", ""),
            ("max(2 * convergence.time)", "> 7s (1 of 4 unfinished)", ""),
            ("convergence.time", "1s*", "1 of 4 runs unfinished, and left out"),
            ("rate(converges)", "0.5*", "1 of 4 runs undecided, and counted as not holding"),
            ("max(messages.total) - min(messages.total)", "20", ""),
        ] {
            let estimate = set_of(text, &four_runs()).unwrap().0.estimate(0).unwrap();
            assert_eq!((&*estimate.text(), &*estimate.notes().join("; ")), (expected, note), "{text}");
        }
    }

    #[test]
    fn measures_combine_the_values_of_runs() {
        let runs = four_runs();
        for (text, value, unit, missing) in [
            ("messages.total", 11.0, Unit::Count, 0),
            (" mean( messages.total ) ", 11.0, Unit::Count, 0),
            ("min(messages.total)", 2.0, Unit::Count, 0),
            ("p50(convergence.time)", 1.0, Unit::Seconds, 1),
            ("messages.total / (nodes - 2)", 5.5, Unit::Count, 0),
            ("max(messages.total / nodes)", 5.5, Unit::Count, 0),
            ("max(messages.total, 10)", 13.5, Unit::Count, 0),
            ("max(max(messages.total, 10))", 22.0, Unit::Count, 0),
            ("(messages.total) * 2 - floor(messages.total)", 11.0, Unit::Count, 0),
            ("floor(messages.total / 3)", 3.25, Unit::Count, 0),
            ("convergence.time / 2 + 1s", 1.5, Unit::Seconds, 1),
            ("max(3*convergence.time)", 4.5, Unit::Seconds, 1),
            ("messages.total / (messages.total - 2)", (8.0 / 6.0 + 1.2 + 1.1) / 3.0, Unit::Count, 1),
            ("rate(messages.total >= 2*nodes)", 0.75, Unit::Ratio, 0),
            ("rate(convergence.time <= 1s)", 0.5, Unit::Ratio, 0),
            ("rate(convergence.time > 1s)", 0.5, Unit::Ratio, 0),
            ("rate(1s >= convergence.time)", 0.5, Unit::Ratio, 0),
            ("rate(2s - convergence.time >= 1s)", 0.5, Unit::Ratio, 0),
            ("rate(convergence.rounds > 5)", 1.0, Unit::Ratio, 0),
            ("rate(availability > 0)", 0.0, Unit::Ratio, 0),
            ("rate(availability > 0 or messages.total > 10)", 0.5, Unit::Ratio, 0),
            ("rate(converges and messages.total < 10)", 0.25, Unit::Ratio, 0),
            ("rate(p99(convergence.time) <= 1s with 99% confidence)", 0.5, Unit::Ratio, 0),
            ("rate(p99(op.latency, over = operations) > 3ms)", 1.0, Unit::Ratio, 0),
            ("max(messages.total) * 2", 44.0, Unit::Count, 0),
            ("max(messages.total / convergence.time)", 44.0, Unit::Count, 1),
            ("min(ln(messages.total - 2) / ln(6))", 1.0, Unit::Count, 1),
            ("rate(converges)", 0.5, Unit::Ratio, 0),
            ("availability(minority)", 0.25, Unit::Ratio, 0),
            ("p99(op.latency, over = runs)", 0.0025, Unit::Seconds, 0),
            ("p99(op.latency)", 0.004, Unit::Seconds, 0),
            ("p90(availability(minority))", 0.25, Unit::Ratio, 0),
        ] {
            let (estimate, found) = evaluate(text, &runs).unwrap_or_else(|reason| panic!("{text}: {reason}"));
            let measured = estimate.value.unwrap();
            assert!((measured - value).abs() < 1e-9, "{text}: {measured}");
            assert_eq!((found, 4 - estimate.count), (unit, missing), "{text}");
        }
    }

    #[test]
    fn intervals_need_several_runs() {
        let run = || Run(8.0, None, Verdict::Ok);
        let one = evaluate("messages.total", &[run()]).unwrap().0;
        assert_eq!((one.value, one.interval, one.standard_error), (Some(8.0), None, None));
        let two = evaluate("messages.total", &[run(), run()]).unwrap().0;
        assert_eq!((two.interval.unwrap().high, two.standard_error), (f64::INFINITY, Some(0.0)));
        let never = evaluate("rate(messages.total > 9)", &[run(), run()]).unwrap().0;
        assert_eq!(never.value, Some(0.0));
        assert_eq!([0.5, 0.0].map(|expected| never.standard_error_under(expected)), [0.125f64.sqrt(), 0.0].map(Some));
        assert!(never.interval.is_some_and(|interval| interval.low == 0.0 && interval.high > 0.6), "{never:?}");
        let max = evaluate("max(messages.total)", &[run(), run()]).unwrap().0;
        assert_eq!((max.interval, max.standard_error), (None, None));
        let none = evaluate("convergence.time", &[run(), run()]).unwrap().0;
        assert_eq!((none.value, none.interval, none.count), (None, None, 0));
    }

    #[test]
    fn malformed_measures_are_rejected_with_a_position() {
        for (text, expected) in [
            ("messages.totl", r#""messages.totl": "messages.totl" is not a metric; did you mean "messages.total"?"#),
            ("men(messages.total)", r#""men": "men" is not a statistic or a function; did you mean "mean"?"#),
            ("p99(messages.total", r#""l": expected ")", found the end"#),
            ("max(messages.total", r#""l": expected ")", found the end"#),
            ("p99(messages.total) + 1", r#""p99(messages.total)": p99(messages.total) is not a metric of one run"#),
            ("p99(op.latency, over = operations 2)", r#""2": expected ")""#),
            ("mean()", r#"")": expected a metric"#),
            ("messages.total messages.total", r#""messages.total": unexpected "messages.total"; write one of"#),
            ("fanout + 1", r#""fanout + 1": the measure uses no metric"#),
            ("bytes.total * bytes.total", r#""bytes.total * bytes.total": cannot multiply a size by a size"#),
            ("rate(bytes.total)", r#""bytes.total": bytes.total does not count events"#),
            ("rate(1 < messages.total < 9)", r#""<": comparisons cannot be chained"#),
            ("rate(converges and ops.ok)", r#""ops.ok": "ops.ok" is not a condition"#),
            ("rate(ops.ok < op.latency)", r#""ops.ok < op.latency": cannot compare a plain number and a time"#),
            ("sqrt(bytes.total)", r#""bytes.total": sqrt takes a plain number, not a size"#),
            ("availability(both)", r#""both": "both" is neither a side nor a kind of operation"#),
        ] {
            match evaluate(text, &[]) {
                Err(error) => assert!(error.starts_with(expected), "{text}: {error}"),
                Ok(_) => panic!("{text} was accepted"),
            }
        }
        assert!(evaluate(&"(".repeat(100_000), &[]).is_err());
    }
}
