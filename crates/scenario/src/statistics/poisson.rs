//! The confidence interval of the mean of a Poisson count (Garwood, Biometrika 28, 1936).

use super::Interval;
use super::bisection::bisect;
use libm::{exp, lgamma, log, sqrt};
use quorate_engine::latency::normal_quantile;

/// The exact interval of the expected number of events, given that `events` were seen. The number need not be whole.
pub(crate) fn poisson_interval(events: f64, level: f64) -> Interval {
    let (events, tail) = (events.max(0.0), (1.0 - level) / 2.0);
    Interval {
        low: if events > 0.0 { gamma_quantile(tail, events) } else { 0.0 },
        high: gamma_quantile(1.0 - tail, events + 1.0),
    }
}

fn gamma_quantile(probability: f64, shape: f64) -> f64 {
    // From here on the approximation of Wilson and Hilferty (PNAS 17, 1931) has five correct digits.
    if shape > 1_000.0 {
        let root = 1.0 - 1.0 / (9.0 * shape) + normal_quantile(probability) / (3.0 * sqrt(shape));
        return shape * root * root * root;
    }
    bisect(0.0, shape + 12.0 * sqrt(shape) + 40.0, |x| gamma_cdf(x, shape) < probability).0
}

/// The regularised incomplete gamma function, from the series DLMF 8.7.1.
fn gamma_cdf(x: f64, shape: f64) -> f64 {
    let (mut sum, mut term, mut divisor) = (0.0, 1.0, shape);
    while term > sum * 1e-16 {
        sum += term;
        divisor += 1.0;
        term *= x / divisor;
    }
    sum * exp(shape * log(x) - x - lgamma(shape + 1.0))
}
