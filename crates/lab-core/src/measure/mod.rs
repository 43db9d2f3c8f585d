//! A *measure* is one number for a set of runs, such as `p99(op.latency)`. Tables, searches, figures and comparisons show measures.

pub(crate) mod stored;

pub(crate) use stored::{Refusal, StoredNames};

use crate::arithmetic::{Dimension, ExpressionError, Node, Quantity};
use crate::expect::{
    Aggregate, ClaimBuilder, Estimator, EventCounts, Expectation, Formula, Infinite, MetricRef, MetricSource, NamedMeasure,
    Names, Place, Rigour, RunResults, Statistic, Term, VerdictStatus, in_unit, unit_of,
};
use crate::metrics::Unit;
use crate::monitoring::check_inputs;
use crate::plan::{Plan, PlanScope};
use crate::run::Unanswered;
use crate::statistics::{Interval, Latencies, LatencyScope, MeanMethod, PooledLatencies, Support, standard_error};
use std::borrow::Cow;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Measure {
    pub(crate) aggregate: Aggregate,
    /// The value that each run contributes.
    pub(crate) formula: Formula,
    pub(crate) unit: Unit,
    pub(crate) dimension: Dimension,
    pub(crate) inputs: Vec<MetricRef>,
    /// In a table or a search, the condition of a rate as an expectation, if it bounds one metric.
    bound: Option<Box<Expectation>>,
}

/// What becomes of a run without a value.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Missing {
    /// In figures and comparisons, it is left out.
    Omitted,
    /// In tables, it is left out too, except that it does not meet a comparison.
    Unmet,
    /// In searches, it counts as this infinity.
    Worst(f64),
}

/// The result of a measure over the runs of a cell.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub(crate) struct Estimate {
    /// The point estimate; `None` if no run has a value.
    pub(crate) value: Option<f64>,
    /// The 95 % confidence interval, if the statistic has one and there are enough runs.
    pub(crate) interval: Option<Interval>,
    /// The method of `interval`, if the statistic is a mean.
    pub(crate) method: Option<MeanMethod>,
    /// The 99.9 % confidence interval, if known.
    pub(crate) wide_interval: Option<Interval>,
    /// The standard error, if the statistic is a mean.
    standard_error: Option<f64>,
    /// The number of trials, if the result is a proportion of runs.
    trials: Option<usize>,
    /// The number of runs without a value.
    pub(crate) missing_count: usize,
    /// The number of further runs that lack a metric, but count for or against a condition.
    pub(crate) incomplete_count: usize,
}

/// The confidence level of reported intervals.
const LEVEL: f64 = 0.95;
/// The confidence level for declaring that a cell differs from its expected value. It is higher than [`LEVEL`], because a table
/// makes dozens of comparisons.
const WIDE_LEVEL: f64 = 0.999;

impl Measure {
    /// Parses a measure for a scenario, and makes its runs measure what it needs.
    pub(crate) fn for_plan(text: &str, plan: &mut Plan) -> Result<Measure, ExpressionError> {
        let measure = Measure::in_plan(text, plan)?;
        measure.add_to(plan);
        Ok(measure)
    }

    /// Makes the runs of a scenario measure what this needs.
    pub(crate) fn add_to(&self, plan: &mut Plan) {
        plan.add_inputs_of(&self.formula);
    }

    pub(crate) fn in_plan(text: &str, plan: &Plan) -> Result<Measure, ExpressionError> {
        let measure = Measure::in_table(text, PlanScope::of(plan).names(Place::Table))?;
        check_inputs(plan, &measure.inputs).map_err(|message| ExpressionError::new(message, 0..text.len()))?;
        Ok(measure)
    }

    /// Like [`Measure::in_plan`], but refuses a statistic over runs.
    pub(crate) fn of_one_run(text: &str, plan: &Plan) -> Result<Measure, ExpressionError> {
        if let Some((_, inner)) = PlanScope::of(plan).names(Place::Table).parse(text)?.over_runs() {
            let message = format!("{text} is a statistic over many runs; write a value of one run, such as {}", inner.text);
            return Err(ExpressionError::new(message, 0..text.len()));
        }
        Measure::in_plan(text, plan)
    }

    fn in_table(text: &str, names: Names<'_>) -> Result<Measure, ExpressionError> {
        let mut measure = Measure::parse(text, names)?;
        if measure.formula.is_condition {
            let claim = ClaimBuilder::new(names).claim(&measure.formula)?;
            if measure.formula.as_bound().is_some() && !claim.metric().is_some_and(MetricRef::is_derived) {
                measure.bound = Some(Box::new(Expectation { name: String::new(), text: text.to_string(), claim }));
            }
        } else if measure.formula.metric().is_none() {
            // A table shows an expression over shares as a plain number.
            measure.unit = unit_of(measure.dimension);
        }
        Ok(measure)
    }

    /// A value of one run stands for its mean, and a condition for its rate.
    fn parse(text: &str, names: Names<'_>) -> Result<Measure, ExpressionError> {
        let whole = names.parse(text)?;
        let (aggregate, formula) = match whole.over_runs() {
            Some(parts) => parts,
            None => whole.require_value_of_run().map(|()| (Aggregate::Statistic(Statistic::Mean), &whole))?,
        };
        let mut formula = formula.clone();
        // Each run has computed a named measure, with the values that its seed drew.
        if let Some(derived) = names.named(&formula.text).and_then(NamedMeasure::derived_metric)
            && !formula.is_condition
            && aggregate != Aggregate::EventRate
        {
            formula.node = Node::Leaf(Box::new(Term::Metric(derived.metric)));
        }
        Ok(Measure {
            aggregate,
            unit: formula.unit(),
            dimension: whole.dimension,
            inputs: formula.inputs(),
            formula,
            bound: None,
        })
    }

    pub(crate) fn statistic(&self) -> Statistic {
        match self.aggregate {
            Aggregate::Statistic(statistic) => statistic,
            Aggregate::Pooled(quantile, _) => Statistic::Quantile(quantile),
            Aggregate::Share | Aggregate::EventRate => Statistic::Mean,
        }
    }

    /// The period to which the values of a rate or a bandwidth refer.
    pub(crate) fn period(&self) -> Option<&'static str> {
        self.dimension.is_per_second().then_some(if self.aggregate == Aggregate::EventRate { "hour" } else { "second" })
    }

    /// Converts a quantity of the measure's dimension to the unit of its values.
    pub(crate) fn in_unit(&self, quantity: Quantity) -> Option<f64> {
        Some(in_unit(quantity, self.unit)? * if self.aggregate == Aggregate::EventRate { 3_600.0 } else { 1.0 })
    }

    /// The registered metrics that the measure uses.
    pub(crate) fn metric_names(&self) -> Vec<&'static str> {
        let metrics = self.inputs.iter().flat_map(MetricRef::inputs).filter(|metric| metric.check().is_none());
        metrics.filter_map(|metric| if let MetricSource::Metric(name) = metric.of { Some(name) } else { None }).collect()
    }

    /// Returns `None` unless the measure times only the operations that were answered.
    pub(crate) fn latency_scope(&self) -> Option<LatencyScope> {
        self.metric_names().into_iter().find(|name| Unanswered::affects(name)).map(LatencyScope::of_metric)
    }

    /// The range of values that a run can contribute.
    fn support(&self) -> Support {
        let of_expression = if self.unit == Unit::Ratio { Support::Share } else { Support::Real };
        self.formula.metric().map_or(of_expression, MetricRef::support)
    }

    pub(crate) fn lacks_input(&self, run: &impl RunResults) -> bool {
        self.inputs.iter().any(|input| run.metric(&input.name).is_none())
    }

    /// The value that one run contributes.
    pub(crate) fn value(&self, run: &impl RunResults, missing: Missing) -> Option<f64> {
        match self.bound.as_ref().map(|bound| bound.judge_one(run).standing) {
            Some(VerdictStatus::Undecided) => return None,
            Some(status) if !self.lacks_input(run) => return Some(f64::from(status == VerdictStatus::Held)),
            _ => {}
        }
        let infinite = if missing == Missing::Omitted { Infinite::Times } else { Infinite::TimesAndCounts };
        self.formula.value(infinite, &|name| run.metric(name)).or_else(|| {
            let is_undecided = self.inputs.iter().any(|input| input.check().is_some() && run.metric(&input.name).is_none());
            (missing == Missing::Unmet && self.formula.is_condition && !is_undecided).then_some(0.0)
        })
    }

    pub(crate) fn estimate(&self, runs: &[impl RunResults], missing: Missing) -> Estimate {
        self.estimate_with_wide_level(runs, missing, WIDE_LEVEL)
    }

    pub(crate) fn estimate_with_wide_level(&self, runs: &[impl RunResults], missing: Missing, wide_level: f64) -> Estimate {
        let (mut values, mut estimate) = (Vec::new(), Estimate::default());
        for run in runs {
            let value = self.value(run, missing);
            estimate.missing_count += usize::from(value.is_none());
            estimate.incomplete_count += usize::from(value.is_some() && self.lacks_input(run));
            values.extend(match missing {
                Missing::Worst(worst) => value.or(Some(if self.formula.is_condition { worst.clamp(0.0, 1.0) } else { worst })),
                Missing::Omitted | Missing::Unmet => value,
            });
        }
        if values.is_empty() {
            return estimate;
        }
        let (support, levels) = (self.support(), [LEVEL, wide_level]);
        let estimator = Estimator::new(values.iter().copied(), support);
        let (value, intervals) = match self.aggregate {
            Aggregate::Pooled(quantile, scope) => {
                let latencies: Vec<Cow<'_, Latencies>> = runs.iter().map(|run| scope.select(run.latencies())).collect();
                let pooled = PooledLatencies::of(latencies.iter().map(|run| &**run));
                (pooled.all().quantile(quantile), levels.map(|level| Some(pooled.interval(quantile, level))))
            }
            Aggregate::EventRate if estimator.moments.mean.is_finite() => {
                let mut counts = EventCounts::default();
                runs.iter().for_each(|run| counts.add_run(&self.inputs[0].name, run));
                estimate.standard_error = standard_error(&values);
                (Some(counts.estimate(LEVEL).0), levels.map(|level| Some(counts.estimate(level).1)))
            }
            _ => {
                if self.statistic() == Statistic::Mean {
                    let is_proportion = support == Support::Share && estimator.moments.is_binary && values.len() > 1;
                    estimate.method = estimator.moments.method(support);
                    estimate.standard_error = standard_error(&values);
                    estimate.trials = is_proportion.then_some(values.len());
                }
                let at = |level, is_decisive| {
                    estimator.estimate(self.statistic(), Rigour { level, is_decisive, is_sequential: false })
                };
                let (value, interval) = at(LEVEL, false);
                // Hoeffding's interval around equal shares would suggest a variation that no run showed.
                let is_constant_share = support == Support::Share && estimate.method == Some(MeanMethod::EqualValues);
                (Some(value), [interval.filter(|_| !is_constant_share), at(wide_level, true).1])
            }
        };
        let [interval, wide_interval] = intervals.map(|interval| interval.filter(|interval| *interval != Interval::UNBOUNDED));
        Estimate { value, interval, wide_interval, ..estimate }
    }
}

impl Estimate {
    pub(crate) fn describe_incomplete_runs(&self, runs: usize) -> Option<String> {
        let count = self.incomplete_count;
        (count > 0).then(|| format!("{count} of {runs} runs count although a metric of the condition has no value"))
    }

    /// The standard error under the hypothesis that the true mean is `expected`. For a proportion this is the binomial standard
    /// error; otherwise it is the sample's.
    pub(crate) fn standard_error_under(&self, expected: f64) -> Option<f64> {
        match self.trials {
            Some(count) if (0.0..=1.0).contains(&expected) => Some(libm::sqrt(expected * (1.0 - expected) / count as f64)),
            _ => self.standard_error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arithmetic::Parameters;
    use crate::expect::Scope;
    use quorate_check::Verdict;
    use quorate_harness::options::Values;
    use quorate_protocols::registry;

    /// A fake run: `(messages sent, seconds to converge, verdict of the check "converges")`.
    struct Run(f64, Option<f64>, Verdict);

    impl RunResults for Run {
        fn metric(&self, name: &str) -> Option<f64> {
            match name {
                "messages.total" => Some(self.0),
                "convergence.time" => self.1,
                "op.latency" => Some(0.0025),
                "availability.minority" => Some(0.25),
                "rate(converges)" if !matches!(self.2, Verdict::Unknown(_)) => Some(f64::from(self.2 == Verdict::Ok)),
                _ => None,
            }
        }

        fn check(&self, name: &str) -> Option<&Verdict> {
            (name == "converges").then_some(&self.2)
        }

        fn latencies(&self) -> Cow<'_, Latencies> {
            Cow::Owned(Latencies::of([1_000_000, 4_000_000]))
        }
    }

    fn with_scope<T>(test: impl FnOnce(&Scope<'_>) -> T) -> T {
        let protocol = registry::find("gossip").unwrap();
        let options = Values::defaults(protocol.options);
        test(&Scope { protocol, options: &options, nodes: 4, parameters: &Parameters::default(), rtt: None })
    }

    fn evaluate(text: &str, runs: &[Run]) -> Result<(Estimate, Unit), String> {
        with_scope(|scope| {
            let measure = Measure::in_table(text, Names::new(Place::Table, Some(*scope), &[]))
                .map_err(|error| format!("{:?}: {}", &text[error.span], error.message))?;
            Ok((measure.estimate(runs, Missing::Unmet), measure.unit))
        })
    }

    #[test]
    fn measures_combine_the_values_of_runs() {
        let violation = || Verdict::Violation("so".to_string());
        let runs = [
            Run(8.0, Some(1.5), Verdict::Ok),
            Run(12.0, None, violation()),
            Run(22.0, Some(0.5), Verdict::Ok),
            Run(2.0, Some(1.0), Verdict::Unknown("who knows".to_string())),
        ];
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
            ("rate(converges and messages.total < 10)", 1.0 / 3.0, Unit::Ratio, 1),
            ("rate(p99(convergence.time) <= 1s with 99% confidence)", 0.5, Unit::Ratio, 0),
            ("rate(p99(op.latency, over = operations) > 3ms)", 1.0, Unit::Ratio, 0),
            ("max(messages.total) * 2", 22.0, Unit::Count, 0),
            ("max(messages.total / convergence.time)", 44.0, Unit::Count, 1),
            ("min(ln(messages.total - 2) / ln(6))", 1.0, Unit::Count, 1),
            ("rate(converges)", 2.0 / 3.0, Unit::Ratio, 1),
            ("availability(minority)", 0.25, Unit::Ratio, 0),
            ("p99(op.latency, over = operations)", 0.004, Unit::Seconds, 0),
            ("p90(availability(minority))", 0.25, Unit::Ratio, 0),
        ] {
            let (estimate, found) = evaluate(text, &runs).unwrap_or_else(|reason| panic!("{text}: {reason}"));
            let measured = estimate.value.unwrap();
            assert!((measured - value).abs() < 1e-9, "{text}: {measured}");
            assert_eq!((found, estimate.missing_count), (unit, missing), "{text}");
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
        assert_eq!((none.value, none.interval, none.missing_count), (None, None, 2));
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
