//! A *measure* is the statistic that a table cell computes from its runs, such as `p99(op.latency)`.

mod names;
mod parse;

pub(crate) use names::to_rational;
pub(crate) use parse::{parse, unit_of};

use crate::arithmetic::{self, ExpressionError};
use crate::expect::{Expectation, MetricRef, MetricSource, RunResults, Scope, Statistic, VerdictStatus, in_unit};
use crate::metrics::{self, Unit};
use crate::monitoring::check_alert_exists;
use crate::plan::{Plan, PlanScope};
use crate::run::{SeedResult, Unanswered};
use crate::statistics::{
    Interval, Latencies, LatencyScope, MeanMethod, Moments, PooledLatencies, Quantile, Support, mean, quantile_interval, sorted,
    standard_deviation, standard_error,
};
use names::MetricNames;
use std::borrow::Cow;

/// A measure, parsed for the scenario of one cell.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Measure {
    /// How the values of the runs are combined.
    pub(crate) statistic: Statistic,
    pub(crate) unit: Unit,
    per_run: RunValue,
}

/// The value that each run contributes.
#[derive(Clone, PartialEq, Debug)]
enum RunValue {
    Metric(MetricRef),
    /// An expression, with the metrics that it uses.
    Expression(String, Vec<&'static str>),
    /// 1 if the check holds, otherwise 0; see [`MetricRef::of_check`].
    Check(MetricRef),
    /// 1 if the comparison holds, otherwise 0.
    Condition(Box<Expectation>),
    /// A latency quantile over the pooled operations of all runs.
    PooledLatency(Quantile, LatencyScope),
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
        self.metric().into_iter().for_each(|metric| plan.add_message_count(metric));
        for name in self.metric_names().into_iter().filter(|name| metrics::program_part(name).is_some()) {
            plan.add_message_count(&MetricRef::metric(name, Unit::Count));
        }
    }

    pub(crate) fn in_plan(text: &str, plan: &Plan) -> Result<Measure, ExpressionError> {
        let measure = parse(text, &PlanScope::of(plan).scope())?;
        check_alert_exists(plan, measure.metric()).map_err(|message| ExpressionError::new(message, 0..text.len()))?;
        Ok(measure)
    }

    /// The value and its 95 % interval, if a run without a value counts as `worst`, which is infinite.
    pub(crate) fn estimate_with_worst_case(&self, runs: &[SeedResult], plan: &Plan, worst: f64) -> (f64, Option<Interval>) {
        let cell_scope = PlanScope::of(plan);
        let is_rate = matches!(self.per_run, RunValue::Check(_) | RunValue::Condition(_));
        let missing = if is_rate { worst.clamp(0.0, 1.0) } else { worst };
        let values = runs.iter().map(|run| self.value(run, &cell_scope.scope()).unwrap_or(missing)).collect();
        let estimate = self.estimate_from(values, runs);
        (estimate.value.filter(|value| !value.is_nan()).unwrap_or(worst), estimate.interval)
    }

    /// The registered metrics that the measure uses.
    pub(crate) fn metric_names(&self) -> Vec<&'static str> {
        match (&self.per_run, self.metric()) {
            (RunValue::Expression(_, names), _) => names.clone(),
            (RunValue::Check(_), _) => Vec::new(),
            (_, Some(MetricRef { of: MetricSource::Metric(name), .. })) => vec![name],
            _ => Vec::new(),
        }
    }

    /// Returns `None` unless the measure times only the operations that were answered.
    pub(crate) fn latency_scope(&self) -> Option<LatencyScope> {
        match self.per_run {
            RunValue::PooledLatency(_, scope) => Some(scope),
            _ => self.metric_names().into_iter().find(|name| Unanswered::affects(name)).map(LatencyScope::of_metric),
        }
    }

    /// Returns the underlying metric, or `None` if the measure is an expression or a pooled quantile.
    pub(crate) fn metric(&self) -> Option<&MetricRef> {
        match &self.per_run {
            RunValue::Metric(metric) | RunValue::Check(metric) => Some(metric),
            RunValue::Condition(expectation) => expectation.reading(),
            RunValue::Expression(..) | RunValue::PooledLatency(..) => None,
        }
    }

    /// The range of values that a run can contribute.
    fn support(&self) -> Support {
        match &self.per_run {
            RunValue::Metric(metric) => metrics::support(&metric.name, metric.unit),
            RunValue::Check(_) | RunValue::Condition(_) => Support::Share,
            RunValue::Expression(..) => Support::Real,
            RunValue::PooledLatency(..) => Support::NonNegative,
        }
    }

    /// Evaluates the measure over the runs of a cell.
    pub(crate) fn estimate<S: RunResults>(&self, runs: &[S], scope: &Scope<'_>) -> Estimate {
        self.estimate_from(runs.iter().filter_map(|run| self.value(run, scope)).collect(), runs)
    }

    fn estimate_from<S: RunResults>(&self, values: Vec<f64>, runs: &[S]) -> Estimate {
        let estimate = Estimate { missing_count: runs.len() - values.len(), ..Estimate::default() };
        if values.is_empty() {
            return estimate;
        }
        let if_bounded = |interval: Interval| Some(interval).filter(|interval| *interval != Interval::UNBOUNDED);
        if let RunValue::PooledLatency(quantile, covered) = self.per_run {
            let latencies: Vec<Cow<'_, Latencies>> = runs.iter().map(|run| covered.select(run.latencies())).collect();
            let pooled = PooledLatencies::of(latencies.iter().map(|run| &**run));
            let [interval, wide_interval] = [LEVEL, WIDE_LEVEL].map(|level| if_bounded(pooled.interval(quantile, level)));
            return Estimate { value: pooled.all().quantile(quantile), interval, wide_interval, ..estimate };
        }
        let sorted_values = sorted(&values);
        match self.statistic {
            Statistic::Mean => {
                let (moments, support) = (Moments::of(&values), self.support());
                let is_proportion = support == Support::Share && moments.is_binary && values.len() > 1;
                let method = moments.method(support);
                // Hoeffding's interval around equal shares would suggest a variation that no run showed.
                let is_constant_share = support == Support::Share && method == Some(MeanMethod::EqualValues);
                Estimate {
                    value: Some(mean(&values)),
                    interval: if_bounded(moments.interval(support, LEVEL)).filter(|_| !is_constant_share),
                    method,
                    wide_interval: if_bounded(moments.conservative_interval(support, WIDE_LEVEL)),
                    standard_error: standard_error(&values),
                    trials: is_proportion.then_some(values.len()),
                    ..estimate
                }
            }
            Statistic::Min => Estimate { value: Some(sorted_values[0]), ..estimate },
            Statistic::Max => Estimate { value: Some(sorted_values[sorted_values.len() - 1]), ..estimate },
            Statistic::StandardDeviation => Estimate { value: Some(standard_deviation(&values).unwrap_or(0.0)), ..estimate },
            Statistic::Quantile(quantile) => {
                let [interval, wide_interval] =
                    [LEVEL, WIDE_LEVEL].map(|level| if_bounded(quantile_interval(&sorted_values, quantile, level)));
                Estimate { value: Some(quantile.of(&sorted_values)), interval, wide_interval, ..estimate }
            }
        }
    }

    /// The value that one run contributes.
    fn value(&self, run: &impl RunResults, scope: &Scope<'_>) -> Option<f64> {
        match &self.per_run {
            RunValue::Metric(metric) | RunValue::Check(metric) => run.metric(&metric.name),
            RunValue::PooledLatency(quantile, covered) => covered.select(run.latencies()).quantile(*quantile),
            RunValue::Condition(expectation) => match expectation.judge_one(run).standing {
                VerdictStatus::Held => Some(1.0),
                VerdictStatus::Failed => Some(0.0),
                VerdictStatus::Undecided => None,
            },
            RunValue::Expression(text, _) => {
                let names = MetricNames { scope, value_in_run: Some(&|name| run.metric(name)) };
                in_unit(arithmetic::evaluate(text, &names).ok()?, self.unit)
            }
        }
    }
}

impl Estimate {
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
            let measure = parse(text, scope).map_err(|error| format!("{:?}: {}", &text[error.span], error.message))?;
            Ok((measure.estimate(runs, scope), measure.unit))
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
            ("men(messages.total)", r#""men": "men" is not a statistic; did you mean "mean"?"#),
            ("p99(messages.total", r#""p99": unknown function "p99""#),
            ("max(messages.total", r#""l": expected ")", found the end"#),
            ("p99(messages.total) + 1", r#""p99": unknown function "p99""#),
            ("p99(op.latency, over = operations 2)", r#""2": expected ")""#),
            ("mean()", r#""mean()": the measure uses no metric"#),
            ("messages.total messages.total", r#""messages.total": unexpected "messages.total"; write one of"#),
            ("fanout + 1", r#""fanout + 1": the measure uses no metric"#),
            ("bytes.total * bytes.total", r#""bytes.total * bytes.total": cannot multiply a size by a size"#),
            ("rate(messages.total)", r#""messages.total": messages.total is a metric; compare it with a bound"#),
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
