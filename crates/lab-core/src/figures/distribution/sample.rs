//! Pools the values of many runs, and makes the points of a curve of them.

use super::variable::Reading;
use quorate_engine::time::{SECOND, seconds};
use quorate_figure::Point;
use quorate_scenario::metrics::Unit;
use quorate_scenario::statistics::{
    BoundMet, End, Interval, Latencies, MergedLatencies, Quantile, Support, error_bar, quantile_interval, sorted,
};
use std::borrow::Cow;

/// A curve with more steps keeps only those that rise by at least one part in so many.
const STEPS_MAX: usize = 1_000;
/// Unless intervals need them, the histograms of this many runs become one.
const RUNS_APART_MAX: usize = 64;
/// The percentiles to draw if there are enough values, without their decimal point: "995" means 99.5 %.
const PERCENTILES: [&str; 16] =
    ["10", "25", "50", "75", "90", "95", "98", "99", "995", "998", "999", "9995", "9999", "99995", "99999", "999999"];
const CONFIDENCE: f64 = 0.95;

/// The values of one variable in the runs of one group. At most one of the lists has entries.
#[derive(Clone, PartialEq, Default, Debug)]
pub(super) struct Sample {
    /// An unfinished run is infinite.
    of_runs: Vec<f64>,
    /// The runs that had nothing to measure. They are left out, as in every statistic.
    pub(super) undefined_count: u64,
    within_runs: Vec<Latencies>,
}

/// The values up to `value` are `met_count` of `count`.
#[derive(Clone, Copy)]
struct Step {
    value: f64,
    met_count: u64,
    count: u64,
}

impl Step {
    fn share(self) -> f64 {
        self.met_count as f64 / self.count as f64
    }
}

/// A sample's distribution function.
pub(super) struct Pooled {
    steps: Vec<Step>,
    /// All individuals, also those without a value.
    pub(super) count: u64,
    pub(super) unfinished_count: u64,
    /// Those of the unfinished ones that the curve leaves out at its end, because they had not waited as long.
    pub(super) recent_count: u64,
}

impl Sample {
    pub(super) fn add(&mut self, reading: Reading, keeps_runs_apart: bool) {
        match reading {
            Reading::OfRun(Some(value)) => self.of_runs.push(value),
            Reading::OfRun(None) => self.undefined_count += 1,
            Reading::WithinRun(values) => self.within_runs.push(values),
            Reading::Absent => {}
        }
        if !keeps_runs_apart && self.within_runs.len() == RUNS_APART_MAX {
            self.within_runs = vec![Latencies::pool(&self.within_runs)];
        }
    }

    pub(super) fn pool(&self, unit: Unit) -> Pooled {
        let (steps, count) = if self.within_runs.is_empty() { self.steps_of_runs() } else { self.steps_within_runs(unit) };
        let unfinished_count = count - steps.last().map_or(0, |last| last.met_count);
        Pooled { recent_count: steps.last().map_or(0, |last| count - last.count), steps, count, unfinished_count }
    }

    fn steps_of_runs(&self) -> (Vec<Step>, u64) {
        let (count, mut met_count) = (self.of_runs.len() as u64, 0);
        let step = |equal: &[f64]| {
            met_count += equal.len() as u64;
            Step { value: equal[0], met_count, count }
        };
        (sorted(&self.of_runs).chunk_by(f64::eq).map(step).filter(|step| step.value.is_finite()).collect(), count)
    }

    fn steps_within_runs(&self, unit: Unit) -> (Vec<Step>, u64) {
        let all = Latencies::pool(&self.within_runs);
        let step = |BoundMet { bound, met_count, count }| Step {
            value: if unit == Unit::Seconds { seconds(bound) } else { bound as f64 },
            met_count,
            count,
        };
        let without_latency_count = all.unserved().map_or(0, |unserved| unserved.abandoned_count + unserved.in_flight.count());
        (all.bounds_met().into_iter().map(step).collect(), all.count() + without_latency_count)
    }

    /// The value of each percentile with its interval, and the percentiles that fall on an individual without a value.
    pub(super) fn percentiles(&self, pooled: &Pooled, unit: Unit) -> (Vec<Point>, Vec<f64>) {
        // A percentile with fewer than two values above it would only repeat the maximum.
        let is_meaningful = |quantile: &Quantile| pooled.count - quantile.rank(pooled.count) >= 2;
        let (of_runs, mut points, mut missing) = (sorted(&self.of_runs), Vec::new(), Vec::new());
        for quantile in PERCENTILES.into_iter().filter_map(Quantile::of_percent_digits).filter(is_meaningful) {
            let Some(step) = pooled.steps.iter().find(|step| step.met_count >= quantile.rank(step.count)) else {
                missing.push(quantile.to_f64());
                continue;
            };
            let interval = match of_runs.is_empty() {
                true => error_bar(self.interval_within_runs(quantile, unit), Support::NonNegative),
                false => error_bar(quantile_interval(&of_runs, quantile, CONFIDENCE), Support::Real),
            };
            points.push(Point::new(quantile.to_f64(), step.value).with_interval(interval));
        }
        (points, missing)
    }

    /// The interval with which an expectation would judge the quantile.
    fn interval_within_runs(&self, quantile: Quantile, unit: Unit) -> Interval {
        // The histograms report in seconds whatever they hold.
        let in_unit = |end: f64| if unit == Unit::Seconds { end } else { libm::round(end * SECOND as f64) };
        let interval_at = |end: End| {
            let runs = Vec::from_iter(self.within_runs.iter().map(|run| Latencies::at(Cow::Borrowed(run), end)));
            let runs = runs.iter().map(|run| Cow::Borrowed(&**run));
            MergedLatencies::of(runs.clone()).interval(runs, quantile, CONFIDENCE)
        };
        let low = interval_at(End::Low);
        let high = if self.within_runs.iter().all(Latencies::is_exact) { low } else { interval_at(End::High) };
        Interval { low: in_unit(low.low), high: in_unit(high.high) }
    }
}

impl Pooled {
    pub(super) fn largest(&self) -> Option<f64> {
        self.steps.last().map(|step| step.value)
    }

    /// The corners of the distribution function. If it ends below 100 %, it goes on to `end`.
    pub(super) fn cumulative(&self, end: f64) -> Vec<Point> {
        let (Some(first), Some(last)) = (self.steps.first(), self.steps.last()) else { return Vec::new() };
        let rise_min = if self.steps.len() > STEPS_MAX { 1.0 / STEPS_MAX as f64 } else { 0.0 };
        let mut points = vec![Point::new(first.value, 0.0)];
        for step in &self.steps {
            if step.share() - points[points.len() - 1].y >= rise_min || step.value == last.value {
                points.push(Point::new(step.value, step.share()));
            }
        }
        points.extend((last.met_count < last.count && last.value < end).then(|| Point::new(end, last.share())));
        points
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::mix;
    use quorate_scenario::statistics::Unserved;

    fn corners(readings: impl IntoIterator<Item = Reading>, end: f64) -> Vec<(f64, f64)> {
        let mut sample = Sample::default();
        readings.into_iter().for_each(|reading| sample.add(reading, false));
        assert!(sample.within_runs.len() < RUNS_APART_MAX);
        sample.pool(Unit::Count).cumulative(end).iter().map(|point| (point.x, point.y)).collect()
    }

    #[test]
    fn unfinished_runs_keep_the_curve_below_the_top_and_undefined_ones_do_not() {
        let readings = [Some(3.0), Some(f64::INFINITY), None, Some(1.0), None, Some(f64::INFINITY)].map(Reading::OfRun);
        assert_eq!(corners(readings, 5.0), [(1.0, 0.0), (1.0, 0.25), (3.0, 0.5), (5.0, 0.5)]);
    }

    #[test]
    fn an_open_wait_counts_against_the_times_that_it_has_outlasted() {
        let unserved = Unserved { abandoned_count: 1, in_flight: Latencies::of([1, 15, 99]), ..Unserved::default() };
        let run = Reading::WithinRun(Latencies::of([10, 10, 20]).with_unserved(unserved));
        assert_eq!(corners(vec![run; 200], 20.0), [(10.0, 0.0), (10.0, 2.0 / 6.0), (20.0, 3.0 / 5.0)]);
    }

    #[test]
    fn a_thinned_curve_is_within_a_thousandth_of_the_exact_one() {
        // A third of the values are equal.
        let values = Vec::from_iter((0..9_000).map(|run| if run % 3 == 0 { 500.5 } else { (mix(run, 1) % 100_000) as f64 }));
        let corners = corners(values.iter().map(|value| Reading::OfRun(Some(*value))), 0.0);
        assert!(corners.len() <= STEPS_MAX + 2);
        for at in (0..200).map(|step| 500.5 * f64::from(step)) {
            let exact = values.iter().filter(|value| **value <= at).count() as f64 / 9_000.0;
            let drawn = corners.iter().rfind(|(x, _)| *x <= at).map_or(0.0, |(_, y)| *y);
            assert!((0.0..=0.001).contains(&(exact - drawn)), "at {at}: {drawn} instead of {exact}");
        }
    }
}
