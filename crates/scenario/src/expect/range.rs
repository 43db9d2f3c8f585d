//! Detects bounds in expectations that are almost certainly mistakes.
//!
//! A bound outside the metric's range, such as 80 for a ratio between 0 and 1, probably uses the wrong unit and is an error. A
//! bound at the edge of the range that every run satisfies, such as `messages.total >= 0`, only causes a warning.

use super::{Comparator, Comparison, ExpressionError, Formula, Statistic, Subject};
use crate::arithmetic::{Node, Origin};
use crate::metrics::Unit;
use crate::statistics::Support;

pub(super) fn value_range(subject: &Subject) -> (f64, f64) {
    let support = match subject {
        Subject::Rate(_) => Support::Share,
        Subject::Operations(..) => Support::NonNegative,
        Subject::Statistic(Statistic::StandardDeviation, metric) if metric.unit != Unit::Ratio => Support::NonNegative,
        Subject::EachRun(metric) | Subject::Statistic(_, metric) => metric.support(),
    };
    match support {
        Support::Share => (0.0, 1.0),
        Support::NonNegative => (0.0, f64::INFINITY),
        Support::Real => (f64::NEG_INFINITY, f64::INFINITY),
    }
}

/// Rejects a bound that lies outside the subject's range or that no value satisfies. A bound computed from parameters is exempt,
/// because it may be meaningful for other parameter values.
pub(super) fn check_bound(
    subject: &Subject,
    comparator: Comparator,
    bound: f64,
    written: &Formula,
) -> Result<(), ExpressionError> {
    if matches!(subject, Subject::Rate(_)) && !(0.0..=1.0).contains(&bound) {
        return Err(written.error("a rate lies between 0 and 1; write a value such as \"99%\""));
    }
    let (low, high) = value_range(subject);
    let is_out_of_range = bound < low || bound > high;
    // `< low` and `> high` can never hold, even though their bounds lie within the range.
    let never_holds = is_out_of_range && !always_holds(comparator, bound, low, high)
        || comparator == Comparator::Less && bound == low
        || comparator == Comparator::Greater && bound == high;
    let is_computed = !matches!(written.node, Node::Constant(_, Origin::Literals));
    // A lone value above 1 for a ratio is a percentage without its `%`, so reject it even if it comes from a parameter.
    let looks_like_percentage = matches!(written.node, Node::Constant(_, Origin::Name)) && high == 1.0 && bound > 1.0;
    if !(is_out_of_range || never_holds) || is_computed && !looks_like_percentage {
        return Ok(());
    }
    let name = subject.name();
    let effect = if never_holds { "no value satisfies" } else { "every value satisfies" };
    let text = written.text.clone();
    let shown = if is_computed { format!("{text}, which is {bound}") } else { text };
    let (range, advice) = if high != 1.0 {
        ("is never below 0", "write a bound above 0".to_string())
    } else if bound > 1.0 && bound <= 100.0 {
        ("lies between 0 and 1", format!("write {bound}% or {}", round_off_noise(bound / 100.0)))
    } else {
        ("lies between 0 and 1", "write a bound between them, such as 99%".to_string())
    };
    Err(written.error(format!("{name} {range}, so {effect} {comparator} {shown}; {advice}")))
}

/// Whether all values from `low` to `high` satisfy the bound.
fn always_holds(comparator: Comparator, bound: f64, low: f64, high: f64) -> bool {
    comparator != Comparator::Equal && comparator.holds(low, bound) && comparator.holds(high, bound)
}

fn round_off_noise(value: f64) -> f64 {
    libm::round(value * 1e12) / 1e12
}

impl Comparison {
    /// Returns a warning if no run can fail this comparison. A missing value counts as a failure, so this applies only to metrics
    /// that every run has.
    pub fn never_fails(&self) -> Option<String> {
        let (low, high) = value_range(&self.subject);
        let is_in_every_run = match &self.subject {
            Subject::Rate(_) => true,
            Subject::EachRun(metric) | Subject::Statistic(_, metric) => metric.meaning.is_in_every_run && !metric.has_period(),
            Subject::Operations(..) => false,
        };
        let name = self.subject.name();
        (is_in_every_run && always_holds(self.comparator, self.bound, low, high)).then(|| {
            let impossible_range = if self.comparator.is_upper_bound() { "above 1" } else { "below 0" };
            format!("{name} is never {impossible_range}, so this expectation cannot fail; write a stricter bound, or remove it")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Expectation, Scope};
    use crate::arithmetic::Parameters;
    use quorate_harness::options::Values;
    use quorate_protocols::registry;

    #[track_caller]
    fn check_rejected(cases: &[(&str, &str)]) {
        for (text, expected) in cases {
            match parse(text) {
                Err(error) => assert!(error.starts_with(expected), "{text}: {error}"),
                Ok(_) => panic!("{text} was accepted"),
            }
        }
    }

    fn parse(text: &str) -> Result<Expectation, String> {
        let protocol = registry::find("pn-counter").unwrap();
        let options = Values::defaults(protocol.options);
        let mut parameters = Parameters::default();
        let mut add = |name: &str, text: &str| parameters.add(name, crate::units::parse_any_quantity(text).unwrap());
        add("limit", "80");
        add("none", "0");
        let scope = Scope { protocol, options: &options, nodes: 10, parameters: &parameters, rtt: None, duration: 1 };
        Expectation::parse("e", text, &scope).map_err(|error| format!("{}: {}", &text[error.span], error.message))
    }

    #[test]
    fn bounds_outside_the_range_are_rejected_with_advice() {
        check_rejected(&[
            ("hosts.busy_max <= 80", "80: hosts.busy_max lies between 0 and 1, so every value satisfies <= 80; write 80% or 0.8"),
            ("availability < 99", "99: availability lies between 0 and 1, so every value satisfies < 99; write 99% or 0.99"),
            (
                "availability >= 99.9",
                "99.9: availability lies between 0 and 1, so no value satisfies >= 99.9; write 99.9% or 0.999",
            ),
            ("mean(availability) > 100%", "100%: availability lies between 0 and 1, so no value satisfies > 100%; write a bound"),
            ("rate(availability < 99) >= 90%", "99: availability lies between"),
            (
                "availability <= limit",
                "limit: availability lies between 0 and 1, so every value satisfies <= limit, which is 80; write 80%",
            ),
            ("messages.total > -1", "-1: messages.total is never below 0, so every value satisfies > -1; write a bound above 0"),
            ("messages.total == -1", "-1: messages.total is never below 0, so no value satisfies == -1"),
            ("convergence.time <= -1s", "-1s: convergence.time is never below 0, so no value satisfies <= -1s"),
            ("messages(role = retry) < 0", "0: messages(role = retry) is never below 0, so no value satisfies < 0"),
            ("stddev(convergence.time) > -1ms", "-1ms: convergence.time is never below 0"),
            ("p99(op.latency, over = operations) < 0s", "0s: op.latency is never below 0, so no value satisfies < 0s"),
        ]);
    }

    #[test]
    fn expectations_that_cannot_fail_are_accepted_with_a_warning() {
        for (text, expects_warning) in [
            ("availability >= 1", false),
            ("availability == 100%", false),
            ("updates.lost <= 0", false),
            ("updates.lost == 0", false),
            ("crdt.missing > -1", false),
            ("crdt.least_sum >= 0", false),
            // A run that never converges fails this.
            ("convergence.time >= 0s", false),
            ("availability <= 1", false),
            // A computed bound may be meaningful for other parameter values.
            ("messages.total >= nodes - 11", true),
            ("messages.total >= none", true),
            ("messages.relayed >= 0", true),
            ("rate(converges) <= 100%", true),
            ("hosts.busy_max <= 1", true),
        ] {
            let expectation = parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(expectation.never_fails().is_some(), expects_warning, "{text}");
        }
    }

    #[test]
    fn only_latency_quantiles_can_be_taken_over_operations() {
        check_rejected(&[
            (
                "p99(messages.total, over = operations) <= 4",
                "over: messages.total is not measured per operation; write p99(op.latency",
            ),
            ("mean(op.latency, over = operations) <= 4s", "over: mean cannot be taken over operations"),
            ("p99(op.latency, over = seeds) <= 4s", "seeds: a statistic cannot be taken over \"seeds\""),
            ("p99(op.latency, operations) <= 4s", "operations: expected \"over\", found \"operations\""),
        ]);
    }
}
