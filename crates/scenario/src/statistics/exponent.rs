//! Estimates the exponent of a power law, with a confidence interval.

use super::interval::student_interval;
use super::{Interval, mean, standard_error};

/// Fits `y = c * x^exponent` to points `(x, y)` with positive coordinates and ascending `x`. Returns the exponent with its
/// interval at `level`, or `None` for fewer than three points.
///
/// The estimate is the mean of the slopes between neighbouring points on log-log axes, and the interval is Student's t interval
/// for that mean. A least-squares fit would assume independent errors. Here, most of the error comes from lower-order terms, such
/// as the 1 in `n - 1`, which bias all small sizes in the same direction, so a least-squares interval would be too narrow.
pub fn fit_exponent(points: &[(f64, f64)], level: f64) -> Option<(f64, Interval)> {
    if points.len() < 3 {
        return None;
    }
    let slope = |pair: &[(f64, f64)]| libm::log(pair[1].1 / pair[0].1) / libm::log(pair[1].0 / pair[0].0);
    let slopes: Vec<f64> = points.windows(2).map(slope).collect();
    let error = standard_error(&slopes)?;
    let exponent = mean(&slopes);
    Some((exponent, student_interval(exponent, error, slopes.len() as f64, level)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_contains_the_true_exponent_and_detects_log_factors() {
        type Cost = fn(f64) -> f64;
        let cases: [(Cost, f64, bool); 6] = [
            (|_| 7.0, 0.0, true),
            (|n| 2.0 * (n - 1.0), 1.0, true),
            (|n| n * (n - 1.0), 2.0, true),
            (|n| n * (n - 1.0), 1.9, false),
            (|n| n * libm::log(n), 1.0, false),
            (|n| n / libm::log(n), 1.0, false),
        ];
        for (cost, exponent, is_contained) in cases {
            let points: Vec<(f64, f64)> = (3..=12).map(|power| f64::from(1 << power)).map(|n| (n, cost(n))).collect();
            let (_, interval) = fit_exponent(&points, 0.95).unwrap();
            assert_eq!(interval.nearest(exponent) == exponent, is_contained, "{exponent} in {interval:?}");
        }
        for count in 0..3 {
            assert_eq!(fit_exponent(&[(1.0, 1.0), (2.0, 2.0)][..count], 0.95), None);
        }
    }
}
