//! The statistics that combine many values into one.

use std::fmt;

/// Combines the values of several runs, or of the operations of one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Statistic {
    Mean,
    Min,
    Max,
    StandardDeviation,
    /// A quantile, by nearest rank.
    Quantile(Quantile),
}

impl Statistic {
    /// Parses a name such as `mean`, `median` or `p99`.
    pub fn from_name(name: &str) -> Option<Statistic> {
        Some(match name {
            "mean" => Statistic::Mean,
            "min" => Statistic::Min,
            "max" => Statistic::Max,
            "median" => Statistic::Quantile(Quantile::P50),
            "stddev" => Statistic::StandardDeviation,
            _ => Statistic::Quantile(Quantile::of_percent_digits(name.strip_prefix('p')?)?),
        })
    }

    /// The statistic of these values; `None` if there are none.
    pub(crate) fn of(self, mut values: Vec<f64>) -> Option<f64> {
        let last = values.len().checked_sub(1)?;
        let index = match self {
            Statistic::Mean => return Some(mean(&values)),
            Statistic::Min => return values.into_iter().reduce(f64::min),
            Statistic::Max => return values.into_iter().reduce(f64::max),
            Statistic::Quantile(quantile) => quantile.rank(last as u64 + 1) as usize - 1,
            Statistic::StandardDeviation => unreachable!("no metric is the deviation of a run's values"),
        };
        Some(*values.select_nth_unstable_by(index, f64::total_cmp).1)
    }

    /// Whether only the highest hundredth of the values decides it.
    pub fn is_tail(self) -> bool {
        self == Statistic::Max || matches!(self, Statistic::Quantile(quantile) if quantile.rank(100) >= 99)
    }

    /// Whether only the order of the values matters, so that some may be infinite.
    pub fn is_rank(self) -> bool {
        matches!(self, Statistic::Min | Statistic::Max | Statistic::Quantile(_))
    }
}

impl fmt::Display for Statistic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Statistic::Mean => f.write_str("mean"),
            Statistic::Min => f.write_str("min"),
            Statistic::Max => f.write_str("max"),
            Statistic::StandardDeviation => f.write_str("stddev"),
            Statistic::Quantile(quantile) => quantile.fmt(f),
        }
    }
}

/// A quantile as an exact ratio, strictly between 0 and 1.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Quantile {
    pub numerator: u64,
    pub denominator: u64,
}

impl Quantile {
    pub const P50: Quantile = Quantile { numerator: 1, denominator: 2 };
    pub const P90: Quantile = Quantile { numerator: 9, denominator: 10 };
    pub const P99: Quantile = Quantile { numerator: 99, denominator: 100 };

    /// Parses the digits that follow `p` in a quantile's name: `99` is 99 %, and both `999` and `99.9` are 99.9 %. Returns `None`
    /// if the digits are malformed or denote 0 % or 100 %.
    pub fn of_percent_digits(digits: &str) -> Option<Quantile> {
        let (whole, fraction) = match digits.split_once('.') {
            Some((whole, fraction)) if !fraction.is_empty() && whole.len() <= 2 => (whole, fraction),
            Some(_) => return None,
            None => digits.split_at_checked(digits.len().min(2))?,
        };
        let text = format!("{whole}{fraction}");
        let all_digits = !whole.is_empty() && text.len() <= 12 && text.bytes().all(|byte| byte.is_ascii_digit());
        let numerator = if all_digits { text.parse::<u64>().ok()? } else { return None };
        // `p100` must be rejected explicitly, because it would otherwise be read as 10.0 %.
        if numerator == 0 || digits == "100" {
            return None;
        }
        let denominator = 10u64.pow(2 + fraction.len() as u32);
        let divisor = gcd(numerator, denominator);
        Some(Quantile { numerator: numerator / divisor, denominator: denominator / divisor })
    }

    pub fn to_f64(self) -> f64 {
        self.numerator as f64 / self.denominator as f64
    }

    /// The quantile of values in ascending order, by nearest rank: the smallest value such that at least this fraction of the
    /// values is less than or equal to it. There is no interpolation, so infinite values are allowed. `sorted` must not be empty.
    pub fn of(self, sorted: &[f64]) -> f64 {
        assert!(!sorted.is_empty(), "the quantile of an empty sample is undefined");
        sorted[self.rank(sorted.len() as u64) as usize - 1]
    }

    /// The 1-based rank of the quantile among `count` values in ascending order.
    pub fn rank(self, count: u64) -> u64 {
        (u128::from(count) * u128::from(self.numerator)).div_ceil(u128::from(self.denominator)) as u64
    }
}

impl fmt::Display for Quantile {
    /// Writes the name, such as `p99` or `p99.9`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent_numerator = u128::from(self.numerator) * 100;
        let denominator = u128::from(self.denominator);
        write!(f, "p{}", percent_numerator / denominator)?;
        let mut remainder = percent_numerator % denominator;
        if remainder > 0 {
            f.write_str(".")?;
        }
        while remainder > 0 {
            write!(f, "{}", remainder * 10 / denominator)?;
            remainder = remainder * 10 % denominator;
        }
        Ok(())
    }
}

pub fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

/// Returns the arithmetic mean. Panics if `values` is empty.
pub fn mean(values: &[f64]) -> f64 {
    assert!(!values.is_empty(), "the mean of an empty sample is undefined");
    values.iter().sum::<f64>() / values.len() as f64
}
