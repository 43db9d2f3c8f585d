//! Fits a scaling law such as `2 (n − 1)` to costs measured at several numbers of nodes n.

use crate::table::GrowthOrder;
use quorate_figure::Point;

/// How a cost grows with the number of nodes n: `factor * formula(n) + constant`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct ScalingLaw {
    factor: f64,
    formula: Formula,
    constant: f64,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Formula {
    /// An index into [`TYPICAL_FORMULAS`].
    Typical(usize),
    /// n raised to this exponent.
    Power(f64),
    /// The order of growth that the table's report has already fitted.
    Order(GrowthOrder),
}

/// A formula as text and as a function of n.
type TypicalFormula = (&'static str, fn(f64) -> f64);

/// Common complexity classes of protocols. The first entry is the constant function.
const TYPICAL_FORMULAS: [TypicalFormula; 8] = [
    ("", |_| 1.0),
    ("log2 n", libm::log2),
    ("(n − 1)", |n| n - 1.0),
    ("n", |n| n),
    ("n log2 n", |n| n * libm::log2(n)),
    ("n (n − 1)", |n| n * (n - 1.0)),
    ("n²", |n| n * n),
    ("n³", |n| n * n * n),
];
/// A typical formula is accepted if the root mean square of its relative errors is at most this.
const RMS_ERROR_MAX: f64 = 0.03;

impl Formula {
    fn value_at(self, n: f64) -> f64 {
        match self {
            Formula::Typical(index) => TYPICAL_FORMULAS[index].1(n),
            Formula::Power(exponent) => libm::pow(n, exponent),
            Formula::Order(order) => order.value_at(n),
        }
    }
}

impl ScalingLaw {
    /// Fits only the constant factor of a given order. The points must have positive values.
    pub(super) fn of_order(order: GrowthOrder, points: &[Point]) -> ScalingLaw {
        let log_ratios: Vec<f64> = points.iter().map(|point| libm::log(point.y / order.value_at(point.x))).collect();
        ScalingLaw {
            factor: libm::exp(quorate_scenario::statistics::mean(&log_ratios)),
            formula: Formula::Order(order),
            constant: 0.0,
        }
    }

    /// Fits the best typical formula, or a power of n if none fits well. Returns `None` for fewer than three points, or if a
    /// coordinate is not positive.
    pub(super) fn fit(points: &[Point]) -> Option<ScalingLaw> {
        if points.len() < 3 || points.iter().any(|point| point.x <= 0.0 || point.y <= 0.0) {
            return None;
        }
        let count = points.len() as f64;
        let fit_formula = |formula: Formula| {
            let log_ratios: Vec<f64> = points.iter().map(|point| libm::log(point.y / formula.value_at(point.x))).collect();
            let mean = log_ratios.iter().sum::<f64>() / count;
            let error = libm::sqrt(log_ratios.iter().map(|ratio| (ratio - mean) * (ratio - mean)).sum::<f64>() / count);
            (error, ScalingLaw { factor: libm::exp(mean), formula, constant: 0.0 })
        };
        let typical =
            (0..TYPICAL_FORMULAS.len()).map(Formula::Typical).map(fit_formula).filter(|(error, _)| *error <= RMS_ERROR_MAX);
        if let Some((_, law)) = typical.min_by(|one, other| one.0.total_cmp(&other.0)) {
            return Some(law);
        }
        // Fall back to least-squares regression in log-log space, whose slope is the exponent.
        let logs: Vec<(f64, f64)> = points.iter().map(|point| (libm::log(point.x), libm::log(point.y))).collect();
        let mean = |coordinate: fn(&(f64, f64)) -> f64| logs.iter().map(coordinate).sum::<f64>() / count;
        let (mean_x, mean_y) = (mean(|log| log.0), mean(|log| log.1));
        let sum_xx: f64 = logs.iter().map(|log| (log.0 - mean_x) * (log.0 - mean_x)).sum();
        let sum_xy: f64 = logs.iter().map(|log| (log.0 - mean_x) * (log.1 - mean_y)).sum();
        (sum_xx > 0.0).then(|| fit_formula(Formula::Power(sum_xy / sum_xx)).1)
    }

    /// Fits a typical formula plus a constant. Without the constant, the factor of a slowly growing formula would absorb it.
    pub(super) fn fit_with_constant(points: &[Point]) -> Option<ScalingLaw> {
        let plain = ScalingLaw::fit(points)?;
        let is_exact = matches!(plain.formula, Formula::Typical(_)) && plain.rms_error(points) < 1e-9;
        if is_exact || plain.formula == Formula::Typical(0) {
            return Some(plain);
        }
        // With a constant, n − 1 is the same law as n.
        let formulas = (1..TYPICAL_FORMULAS.len()).filter(|index| TYPICAL_FORMULAS[*index].0 != "(n − 1)");
        let laws = formulas.map(|index| ScalingLaw::regression(Formula::Typical(index), points));
        let close = laws.filter(|law| law.factor > 0.0 && law.rms_error(points) <= RMS_ERROR_MAX);
        close.min_by(|one, other| one.rms_error(points).total_cmp(&other.rms_error(points)))
    }

    /// Least squares of the relative errors.
    fn regression(formula: Formula, points: &[Point]) -> ScalingLaw {
        let sum = |term: &dyn Fn(f64, f64) -> f64| {
            points.iter().map(|point| term(formula.value_at(point.x), point.y) / (point.y * point.y)).sum::<f64>()
        };
        let weight = sum(&|_, _| 1.0);
        let (mean_x, mean_y) = (sum(&|x, _| x) / weight, sum(&|_, y| y) / weight);
        let factor = sum(&|x, y| (x - mean_x) * (y - mean_y)) / sum(&|x, _| (x - mean_x) * (x - mean_x));
        ScalingLaw { factor, formula, constant: mean_y - factor * mean_x }
    }

    fn value_at(self, n: f64) -> f64 {
        self.factor * self.formula.value_at(n) + self.constant
    }

    fn rms_error(self, points: &[Point]) -> f64 {
        let errors = points.iter().map(|point| self.value_at(point.x) / point.y - 1.0);
        libm::sqrt(errors.map(|error| error * error).sum::<f64>() / points.len() as f64)
    }

    /// The law as text, such as `2 (n − 1)` or `1.13 n^1.57`.
    pub(super) fn text(self) -> String {
        let factor = quorate_figure::format_value(self.factor, quorate_figure::Unit::Count);
        let formula = match self.formula {
            Formula::Order(order) => return order.text(),
            Formula::Typical(0) => return factor,
            Formula::Typical(index) => TYPICAL_FORMULAS[index].0.to_string(),
            Formula::Power(exponent) => format!("n^{}", libm::round(exponent * 100.0) / 100.0),
        };
        let term = if factor == "1" { formula } else { format!("{factor} {formula}") };
        if self.constant == 0.0 {
            return term;
        }
        let sign = if self.constant < 0.0 { '−' } else { '+' };
        format!("{term} {sign} {}", quorate_figure::format_value(self.constant.abs(), quorate_figure::Unit::Count))
    }

    /// Samples the law from the smallest to the largest number of nodes in `points`.
    pub(super) fn curve(self, points: &[Point]) -> Vec<Point> {
        let (Some(first), Some(last)) = (points.first(), points.last()) else { return Vec::new() };
        // Space the points evenly on a logarithmic axis.
        let position = |step: f64| first.x * libm::pow(last.x / first.x, step / 40.0);
        let point = |x: f64| Point::new(x, self.value_at(x));
        (0..=40).map(|step| point(position(f64::from(step)))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typical_formulas_are_preferred_over_powers() {
        let text = |cost: fn(f64) -> f64| {
            let points = [2.0, 5.0, 10.0, 100.0].map(|x| Point::new(x, cost(x)));
            ScalingLaw::fit(&points).unwrap().text()
        };
        assert_eq!(text(|_| 7.0), "7");
        assert_eq!(text(|n| 2.0 * (n - 1.0)), "2 (n − 1)");
        assert_eq!(text(|n| n * (n - 1.0)), "n (n − 1)");
        assert_eq!(text(|n| 3.0 * n * libm::sqrt(n)), "3 n^1.5");
        assert_eq!(ScalingLaw::fit(&[Point::new(2.0, 1.0); 2]), None);
    }
}
