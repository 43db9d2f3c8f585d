//! Parses the values that a search may give a key, `KEY=LOW..HIGH`, `KEY=LOW..HIGH log` or `KEY=A,B,C`, and maps positions between
//! 0 and 1 to them. Numbers are rounded, so that a result is short and a command with it reproduces the runs.

use crate::sweep::Axis;
use libm::{exp, floor, log, log10, pow, round};
use quorate_engine::collections::CompactSort;
use quorate_scenario::arithmetic::{Dimension, Quantity, Rational};
use quorate_scenario::text::Override;
use quorate_scenario::text::schema::needs_percent_sign;
use quorate_scenario::units::{float_to_rational, parse_any_quantity, quoted};

#[derive(Clone, Debug)]
pub(super) struct Range {
    pub(super) key: String,
    values: Values,
}

#[derive(Clone, Debug)]
enum Values {
    /// At least two. Numbers are in ascending order.
    List(Vec<String>),
    Numbers(Numbers),
}

/// Amounts are in nanoseconds, in bytes, or per second.
#[derive(Clone, Debug)]
struct Numbers {
    ends: [Quantity; 2],
    low: f64,
    high: f64,
    is_logarithmic: bool,
    is_whole: bool,
    is_percentage: bool,
    /// Neighbouring values differ by about 10^-digits of the range.
    digits: i32,
}

const FORMS: &str = "write KEY=LOW..HIGH, KEY=LOW..HIGH log or KEY=A,B,C, such as network.loss=0..0.2";

impl Range {
    /// `accepts` says whether the scenario is valid with a value. It decides whether `0..1` has only whole numbers.
    pub(super) fn parse(text: &str, digits: i32, accepts: &dyn Fn(Override) -> bool) -> Result<Range, String> {
        let Some((key, values)) = text.split_once('=') else { return Err(FORMS.to_string()) };
        let (key, values) = (key.trim().to_string(), values.trim());
        let (bounds, is_logarithmic) = values.strip_suffix(" log").map_or((values, false), |bounds| (bounds, true));
        let is_one_range =
            !bounds.contains([',', '"', '\'', '[', '{']) && !bounds.contains(" step ") && !bounds.contains(" log ");
        let Some((low, high)) = bounds.split_once("..").filter(|_| is_one_range) else {
            return Ok(Range { key, values: parse_list(text)? });
        };
        let mut numbers = Numbers::parse(low.trim(), high.trim(), is_logarithmic, digits)?;
        numbers.is_percentage = high.trim().ends_with('%') && needs_percent_sign(&key);
        if numbers.ends[0].dimension == Dimension::Plain && !low.contains(['.', '%']) && !high.contains(['.', '%']) {
            let Numbers { low, high, .. } = numbers;
            let fractions = [low, floor(low.midpoint(high)), high - 1.0].map(|whole| format!("{:.2}", whole + 0.37));
            numbers.is_whole = !fractions.into_iter().any(|value| accepts(Override { key: key.clone(), value }));
        }
        Ok(Range { key, values: Values::Numbers(numbers) })
    }

    /// The number of values; `usize::MAX` if there are many.
    pub(super) fn value_count(&self) -> usize {
        match &self.values {
            Values::List(values) => values.len(),
            Values::Numbers(Numbers { low, high, is_whole: true, is_logarithmic: false, .. }) if high - low < 100.0 => {
                (high - low) as usize + 1
            }
            Values::Numbers(_) => usize::MAX,
        }
    }

    /// Whether the values are all numbers between two ends, and not a list.
    pub(super) fn is_interval(&self) -> bool {
        matches!(self.values, Values::Numbers(_))
    }

    pub(super) fn setting_at(&self, position: f64) -> Override {
        let value = match &self.values {
            Values::List(values) => values[index_at(position, values.len())].clone(),
            Values::Numbers(numbers) => numbers.literal(numbers.amount_at(position)),
        };
        Override { key: self.key.clone(), value }
    }

    /// The exact position of the value at `position`.
    pub(super) fn snap(&self, position: f64) -> f64 {
        match &self.values {
            Values::List(values) => index_at(position, values.len()) as f64 / (values.len() - 1) as f64,
            Values::Numbers(numbers) => {
                let [amount, low, high] =
                    [numbers.amount_at(position), numbers.low, numbers.high].map(|amount| numbers.scaled(amount));
                (amount - low) / (high - low)
            }
        }
    }
}

fn index_at(position: f64, count: usize) -> usize {
    ((position * count as f64) as usize).min(count - 1)
}

fn parse_list(text: &str) -> Result<Values, String> {
    let mut values = Axis::parse(text)?.values;
    if values.len() < 2 {
        return Err(format!("this is a single value; {FORMS}"));
    }
    if values.iter().all(|value| number_of(value).is_some()) {
        values.compact_sort_by(|one, other| number_of(one).unwrap_or_default().total_cmp(&number_of(other).unwrap_or_default()));
    }
    Ok(Values::List(values))
}

/// A value as a number: in seconds, in bytes, or per second. `None` if it is no quantity.
pub(super) fn number_of(value: &str) -> Option<f64> {
    let quantity = parse_any_quantity(value).ok()?;
    Some(if quantity.dimension == Dimension::Time { amount_of(quantity) / 1e9 } else { amount_of(quantity) })
}

/// Quantities hold rates per nanosecond.
fn base_units_per_amount(dimension: Dimension) -> Rational {
    let divisor = if matches!(dimension, Dimension::Rate | Dimension::Bandwidth) { 1_000_000_000 } else { 1 };
    Rational::new(1, divisor).expect("the divisor is not 0")
}

fn amount_of(quantity: Quantity) -> f64 {
    quantity.value.checked_div(base_units_per_amount(quantity.dimension)).map_or(f64::INFINITY, Rational::to_f64)
}

impl Numbers {
    fn parse(low_text: &str, high_text: &str, is_logarithmic: bool, digits: i32) -> Result<Numbers, String> {
        let parse_end = |text: &str| match text {
            "" => Err(format!("an end of the range is missing; {FORMS}")),
            _ if text.starts_with(char::is_alphabetic) => Err(format!("{} is not a number; {FORMS}", quoted(text))),
            _ => parse_any_quantity(text),
        };
        let mut ends = [parse_end(low_text)?, parse_end(high_text)?];
        // 0 needs no unit.
        if ends[0].value.is_zero() && ends[0].dimension == Dimension::Plain {
            ends[0].dimension = ends[1].dimension;
        }
        let ([low, high], dimension) = (ends.map(amount_of), ends[0].dimension);
        if dimension != ends[1].dimension {
            let kinds = ends.map(|end| end.dimension.describe());
            return Err(format!(
                "{low_text} is {}, but {high_text} is {}; give both ends a unit of one kind",
                kinds[0], kinds[1]
            ));
        }
        if low >= high {
            return Err(format!("{low_text} is not below {high_text}; write the smaller value first"));
        }
        if low.abs().max(high.abs()) > 1e18 || high - low < 1e-9 * high.abs().max(1e-3) {
            return Err("the ends are too large or too close together to search between them".to_string());
        }
        if is_logarithmic && low <= 0.0 {
            return Err(format!("a logarithmic range cannot start at {low_text}; start above 0, or remove log"));
        }
        let is_whole = matches!(dimension, Dimension::Time | Dimension::Data | Dimension::Bandwidth);
        Ok(Numbers { ends, low, high, is_logarithmic, is_whole, is_percentage: false, digits })
    }

    fn scaled(&self, amount: f64) -> f64 {
        if self.is_logarithmic { log(amount) } else { amount }
    }

    fn amount_at(&self, position: f64) -> f64 {
        let Numbers { low, high, .. } = *self;
        if position <= 0.0 || position >= 1.0 {
            return if position <= 0.0 { low } else { high };
        }
        let scaled = self.scaled(low) + position * (self.scaled(high) - self.scaled(low));
        let (amount, span) = if self.is_logarithmic { (exp(scaled), exp(scaled).min(high - low)) } else { (scaled, high - low) };
        let step = pow(10.0, floor(log10(span) + 1e-9) - f64::from(self.digits)).max(if self.is_whole { 1.0 } else { 1e-15 });
        // Going through decimal digits removes the rounding error of the product.
        let rounded: f64 = format!("{:.14e}", round(amount / step) * step).parse().unwrap_or(amount);
        rounded.clamp(low, high)
    }

    fn literal(&self, amount: f64) -> String {
        let dimension = self.ends[0].dimension;
        let value = || float_to_rational(amount + 0.0)?.checked_mul(base_units_per_amount(dimension));
        let quantity = match amount {
            _ if amount == self.low => self.ends[0],
            _ if amount == self.high => self.ends[1],
            _ => value().map_or(self.ends[0], |value| Quantity { value, dimension }),
        };
        match Rational::from_integer(100).and_then(|hundred| quantity.value.checked_mul(hundred)) {
            Some(percent) if self.is_percentage => Quantity::plain(percent).to_literal() + "%",
            _ => quantity.to_literal(),
        }
    }
}
