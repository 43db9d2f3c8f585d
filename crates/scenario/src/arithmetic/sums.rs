//! The sums that textbook formulas need.

use crate::statistics::beta_cdf;

/// Bounds the work for a harmonic number.
const TERMS_MAX: f64 = 1e6;

fn is_count(number: f64) -> bool {
    (0.0..=TERMS_MAX).contains(&number) && number == libm::trunc(number)
}

/// 1 + 1/2 + … + 1/n.
pub(super) fn harmonic(arguments: &[f64]) -> Option<f64> {
    let &[n] = arguments else { return None };
    is_count(n).then(|| (1..=n as u32).rev().fold(0.0, |sum, term| sum + 1.0 / f64::from(term)))
}

/// The probability of at most k successes in n trials, each of which succeeds with probability p.
pub(super) fn binomial(arguments: &[f64]) -> Option<f64> {
    let &[k, n, p] = arguments else { return None };
    let is_valid = is_count(k) && is_count(n) && (0.0..=1.0).contains(&p);
    is_valid.then(|| if k >= n { 1.0 } else { beta_cdf(1.0 - p, n - k, k + 1.0) })
}
