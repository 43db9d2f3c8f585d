//! Fits a power law to a table row whose columns vary the number of nodes n, and compares the fitted exponent with a claimed
//! order of growth, such as O(n log n).

use super::{Cell, CellVerdict};
use quorate_scenario::metrics::Unit;
use quorate_scenario::statistics::{Interval, fit_exponent};

/// The name of the extra column that holds a row's fitted exponent.
pub(crate) const EXPONENT_COLUMN: &str = "exponent";

/// A wider confidence interval cannot distinguish n from n^1.5, so it confirms no claim.
const INTERVAL_WIDTH_MAX: f64 = 0.5;

/// `n^exponent`, times `log n` if `has_logarithm`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct GrowthOrder {
    pub exponent: f64,
    pub has_logarithm: bool,
}

/// A claimed order of growth and the result of the fit.
#[derive(Clone, PartialEq, Debug)]
pub struct GrowthFit {
    pub claimed: GrowthOrder,
    /// The fitted exponent of n. If the claim has a factor log n, the measurements are divided by it first.
    pub cell: Cell,
}

impl GrowthOrder {
    /// Parses `1`, `n`, `n^2`, `log n`, `n log n` or `n^0.5 log n`.
    pub(crate) fn parse(text: &str) -> Option<GrowthOrder> {
        let text = text.trim();
        let before_logarithm = text.strip_suffix("log n");
        let exponent = match before_logarithm.unwrap_or(text).trim() {
            "" if before_logarithm.is_some() => 0.0,
            "1" => 0.0,
            "n" => 1.0,
            power => power.strip_prefix("n^")?.parse().ok().filter(|exponent| (-100.0..=100.0).contains(exponent))?,
        };
        Some(GrowthOrder { exponent, has_logarithm: before_logarithm.is_some() })
    }

    /// Formats the order in the syntax of `GrowthOrder::parse`.
    pub fn text(self) -> String {
        let power = match self.exponent {
            0.0 if self.has_logarithm => return "log n".to_string(),
            0.0 => "1".to_string(),
            1.0 => "n".to_string(),
            exponent => format!("n^{exponent}"),
        };
        if self.has_logarithm { power + " log n" } else { power }
    }

    pub(crate) fn value_at(self, n: f64) -> f64 {
        libm::pow(n, self.exponent) * self.log_factor(n)
    }

    fn log_factor(self, n: f64) -> f64 {
        if self.has_logarithm { libm::log2(n) } else { 1.0 }
    }

    /// Fits the exponent to measurements `(nodes, value)`, in the order of the columns.
    pub(super) fn fit(self, measurements: &[(f64, f64)]) -> GrowthFit {
        let claimed = Some((self.exponent, format!("O({})", self.text())));
        let cell = Cell { claimed, unit: Some(Unit::Count), ..Cell::default() };
        let cell = match self.estimate(measurements) {
            Ok((exponent, interval)) => {
                Cell { measured: Some(exponent), interval: Some(interval), verdict: Some(self.compare(interval)), ..cell }
            }
            Err(reason) => Cell { verdict: Some(CellVerdict::Undecided), notes: vec![format!("no fit: {reason}")], ..cell },
        };
        GrowthFit { claimed: self, cell }
    }

    fn estimate(self, measurements: &[(f64, f64)]) -> Result<(f64, Interval), &'static str> {
        if measurements.windows(2).any(|pair| pair[0].0 >= pair[1].0) {
            return Err("the number of nodes must increase from column to column");
        }
        // A log-log fit is undefined at 0. A cost that is always 0 is constant, so fit the constant 1 instead.
        let is_always_zero = measurements.iter().all(|(_, value)| *value == 0.0);
        let divide = |&(n, value): &(f64, f64)| (n, if is_always_zero { 1.0 } else { value } / self.log_factor(n));
        let points: Vec<(f64, f64)> = measurements.iter().map(divide).collect();
        if points.iter().any(|(_, value)| !value.is_finite() || *value <= 0.0) {
            return Err("the values must be finite and positive, or all 0");
        }
        fit_exponent(&points, 0.95).ok_or("fewer than three columns have a value")
    }

    fn compare(self, interval: Interval) -> CellVerdict {
        // Allow for floating-point error, because an exact power law has an interval of width 0.
        if (interval.nearest(self.exponent) - self.exponent).abs() > 1e-9 {
            CellVerdict::Differs
        } else if interval.high - interval.low > INTERVAL_WIDTH_MAX {
            CellVerdict::Undecided
        } else {
            CellVerdict::Agrees
        }
    }
}

impl GrowthFit {
    /// The claimed order with the fitted exponent, rounded to two decimals.
    pub fn fitted(&self) -> Option<GrowthOrder> {
        Some(GrowthOrder { exponent: libm::round(self.cell.measured? * 100.0) / 100.0, ..self.claimed })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_are_parsed_as_they_are_printed() {
        for text in ["1", "n", "n^2", "n^0.5", "log n", "n log n", "n^2 log n"] {
            assert_eq!(GrowthOrder::parse(text).unwrap().text(), text);
        }
        for text in ["", "2", "O(n)", "n^", "n^inf", "n^nan", "log n log n", "m"] {
            assert_eq!(GrowthOrder::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_claim_agrees_only_within_a_narrow_interval() {
        for (claim, values, verdict) in [
            ("n", &[4.0, 8.0, 16.0, 32.0][..], CellVerdict::Agrees),
            ("n^2", &[4.0, 8.0, 16.0, 32.0], CellVerdict::Differs),
            ("n log n", &[2.0, 8.0, 24.0, 64.0], CellVerdict::Agrees),
            ("1", &[0.0, 0.0, 0.0, 0.0], CellVerdict::Agrees),
            ("n", &[0.0, 0.0, 0.0, 0.0], CellVerdict::Differs),
            ("n", &[4.0, 5.0, 20.0, 32.0], CellVerdict::Undecided),
            ("n", &[0.0, 8.0, 16.0, 32.0], CellVerdict::Undecided),
            ("n", &[4.0, 8.0], CellVerdict::Undecided),
        ] {
            let measurements: Vec<(f64, f64)> = [2.0, 4.0, 8.0, 16.0].into_iter().zip(values.iter().copied()).collect();
            let fit = GrowthOrder::parse(claim).unwrap().fit(&measurements);
            assert_eq!(fit.cell.verdict, Some(verdict), "{claim} for {values:?}");
        }
    }
}
