//! Expands the ranges of `--vary`, `A..B step S` and `A..B log N`, into values as a user would type them. Both ends are included.
//! Steps are added as exact fractions, so `0..0.4 step 0.1` contains `0.3`.

use super::grid::parse_number;
use super::quantities::parse_quantity;
use quorate_engine::collections::CompactSort;
use quorate_scenario::arithmetic::{Dimension, Quantity, Rational};
use quorate_scenario::text::schema::needs_percent_sign;
use quorate_scenario::units::quoted;

const VALUES_MAX: u32 = 10_000;
const SYNTAX: &str = "write a range as in '0..0.4 step 0.1' or '1ms..1s log 7'";
const TOO_MANY_DIGITS: &str = "the values of the range have too many digits; write shorter numbers";
/// The most decimal places that a fraction of 128-bit integers can be parsed from.
const PLACES_MAX: usize = 38;

/// Returns the values of a range, or `None` if the text is a single value. A bare `A..B` is one, such as a set of nodes.
pub(super) fn expand(key: &str, text: &str) -> Option<Result<Vec<String>, String>> {
    let (start, rest) = text.split_once("..").filter(|_| !text.starts_with(['[', '{']) && !is_one_string(text))?;
    let start = start.trim();
    let split_at = |keyword| rest.split_once(keyword).filter(|(_, after)| after.is_empty() || after.starts_with(' '));
    if rest.starts_with(['/', '\\']) {
        // The value is a path, such as `../old log 2.csv`.
        return None;
    }
    let for_key =
        |values: Vec<String>| if needs_percent_sign(key) { values } else { values.into_iter().map(plain_fraction).collect() };
    if let Some((end, step)) = split_at(" step") {
        return Some(linear(start, end.trim(), step.trim()).map(for_key));
    }
    if let Some((end, count)) = split_at(" log") {
        return Some(logarithmic(start, end.trim(), count.trim()).map(for_key));
    }
    let (end, words) = rest.trim().split_once(' ')?;
    let is_misspelt = parse_quantity(start).is_ok() && parse_quantity(end).is_ok() && words.starts_with(char::is_alphanumeric);
    is_misspelt.then(|| Err(format!("unexpected {}; {SYNTAX}", quoted(words))))
}

fn is_one_string(text: &str) -> bool {
    ['"', '\''].into_iter().any(|quote| text.starts_with(quote) && text[1..].find(quote) == Some(text.len().saturating_sub(2)))
}

fn linear(start: &str, end: &str, step_text: &str) -> Result<Vec<String>, String> {
    let (notation, [first, last, step]) = Notation::of([start, end, step_text])?;
    if step.is_zero() {
        return Err("the step must not be 0".to_string());
    }
    let length = last.checked_sub(first).ok_or(TOO_MANY_DIGITS)?;
    if step.is_negative() && !length.is_negative() {
        return Err(format!("the step {step_text} leads away from {end}; write a positive step"));
    }
    let step = if length.is_negative() == step.is_negative() { step } else { step.negated() };
    let value = |index: i128| {
        let value = Rational::from_integer(index).and_then(|index| first.checked_add(step.checked_mul(index)?));
        value.and_then(|value| notation.format(value)).ok_or_else(|| TOO_MANY_DIGITS.to_string())
    };
    let steps = length.checked_div(step).ok_or(TOO_MANY_DIGITS)?;
    let whole_steps = steps.floor().numerator();
    if whole_steps >= VALUES_MAX.into() {
        let count = whole_steps.saturating_add(1);
        return Err(format!("the range has {count} values, but the maximum is {VALUES_MAX}; write a larger step"));
    }
    if whole_steps == 0 && !steps.is_zero() {
        return Err(format!("the step {step_text} is longer than the range; write a smaller step"));
    }
    if steps.to_integer().is_none() {
        let (before, after) = (value(whole_steps)?, value(whole_steps + 1)?);
        return Err(format!("steps of {step_text} from {start} miss {end}; end at {before} or {after}, or write another step"));
    }
    (0..=whole_steps).map(value).collect()
}

fn logarithmic(start: &str, end: &str, count_text: &str) -> Result<Vec<String>, String> {
    let (notation, [first, last]) = Notation::of([start, end])?;
    let Some(count) = count_text.parse().ok().filter(|count| (2..=VALUES_MAX).contains(count)) else {
        return Err(format!("log takes the number of values, from 2 to {VALUES_MAX}, as in '1ms..1s log 7'"));
    };
    if let Some((text, _)) = [(start, first), (end, last)].into_iter().find(|(_, end)| end.is_zero() || end.is_negative()) {
        return Err(format!(
            "a logarithmic range cannot include {text}; write ends above 0, and list other values beside it, as in '0,0.001..0.1 log 3'"
        ));
    }
    if first == last {
        return Err("the ends of the range are equal; write one value".to_string());
    }
    let is_integer = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_');
    let range = LogRange { notation, first, last, has_integer_ends: is_integer(start) && is_integer(end) };
    let values = (0..count).map(|index| range.value(index, count - 1)).collect::<Option<Vec<_>>>().ok_or(TOO_MANY_DIGITS)?;
    if let Some(pair) = values.windows(2).find(|pair| pair[0] == pair[1]) {
        let repeated = range.notation.format(pair[0]).ok_or(TOO_MANY_DIGITS)?;
        let hint = if range.has_integer_ends { format!(", or {start}.0..{end}.0 for fractions") } else { String::new() };
        return Err(format!("rounded to whole numbers, the values repeat {repeated}; write fewer than {count} values{hint}"));
    }
    let format = |value| range.notation.format(value).ok_or_else(|| TOO_MANY_DIGITS.to_string());
    values.into_iter().map(format).collect()
}

/// Converts a percentage to a fraction, so that the results have a column of numbers.
fn plain_fraction(text: String) -> String {
    let fraction = text.ends_with('%').then(|| parse_quantity(&text).ok()?.value.to_decimal_string(PLACES_MAX));
    fraction.flatten().unwrap_or(text)
}

struct LogRange<'t> {
    notation: Notation<'t>,
    first: Rational,
    last: Rational,
    has_integer_ends: bool,
}

impl LogRange<'_> {
    /// The value after `index` of `steps` steps: exact if it can be written, as 2048 in `1..4096 log 13`, and rounded otherwise.
    fn value(&self, index: u32, steps: u32) -> Option<Rational> {
        let (ratio, exponent) = (self.last.checked_div(self.first)?, Rational::new(index.into(), steps.into())?);
        let exact = exact_power(ratio, exponent).and_then(|factor| self.first.checked_mul(factor));
        if let Some(exact) = exact.filter(|exact| self.is_whole_enough(*exact) && self.notation.format(*exact).is_some()) {
            return Some(exact);
        }
        let value = self.first.to_f64() * libm::pow(ratio.to_f64(), exponent.to_f64());
        // Rounding moves a value by at most a twentieth of the distance to its neighbour.
        let spacing = libm::log(ratio.to_f64()).abs() / f64::from(steps);
        let digits = (2.0 - libm::floor(libm::log10(spacing))).clamp(3.0, 15.0) as i32;
        let in_unit = round(value, self.notation.unit_for(value).size, digits, None)?;
        match self.resolution() {
            Some(resolution) if !self.is_whole_enough(in_unit) => round(value, resolution, digits, Some(0)),
            _ => Some(in_unit),
        }
    }

    /// The amount of which all values must be multiples, in the base unit of the dimension.
    fn resolution(&self) -> Option<Rational> {
        match self.notation.dimension {
            Dimension::Plain if !self.has_integer_ends => None,
            Dimension::Rate => None,
            Dimension::Plain | Dimension::Time | Dimension::Data => Rational::from_integer(1),
            Dimension::Bandwidth => Rational::new(1, 1_000_000_000),
        }
    }

    fn is_whole_enough(&self, value: Rational) -> bool {
        self.resolution().is_none_or(|resolution| value.checked_div(resolution).and_then(Rational::to_integer).is_some())
    }
}

/// Raises a positive fraction to a power from 0 to 1. Returns `None` if the result is irrational.
fn exact_power(base: Rational, exponent: Rational) -> Option<Rational> {
    let (power, degree) = (exponent.numerator() as u32, exponent.denominator() as u32);
    let raise = |number: i128| {
        let root = if degree == 1 { number } else { libm::round(libm::pow(number as f64, 1.0 / f64::from(degree))) as i128 };
        (root.checked_pow(degree)? == number).then(|| root.pow(power))
    };
    Rational::new(raise(base.numerator())?, raise(base.denominator())?)
}

/// Rounds a positive value to `digits` significant digits of `unit`, and to no more than `places_max` decimal places.
fn round(value: f64, unit: Rational, digits: i32, places_max: Option<i32>) -> Option<Rational> {
    let number = value / unit.to_f64();
    let places = (digits - 1 - libm::floor(libm::log10(number)) as i32).min(places_max.unwrap_or(i32::MAX));
    let (mantissa, scale) =
        (libm::round(number * libm::exp10(places.into())) as i128, 10i128.checked_pow(places.unsigned_abs())?);
    let rounded = if places < 0 { Rational::from_integer(mantissa.checked_mul(scale)?) } else { Rational::new(mantissa, scale) };
    rounded?.checked_mul(unit)
}

#[derive(Clone, Copy, PartialEq)]
struct Unit<'t> {
    name: &'t str,
    /// In the base unit of the dimension.
    size: Rational,
}

/// Writes values in the units in which the user wrote the range.
struct Notation<'t> {
    dimension: Dimension,
    /// In ascending order of size. Never empty.
    units: Vec<Unit<'t>>,
}

impl<'t> Notation<'t> {
    /// Parses the numbers of a range, which must be of one kind. A bare 0 fits every kind.
    fn of<const N: usize>(texts: [&'t str; N]) -> Result<(Notation<'t>, [Rational; N]), String> {
        let (mut values, mut units) = ([Rational::ZERO; N], Vec::new());
        let mut first: Option<(&str, &str, Dimension)> = None;
        for (text, value) in texts.into_iter().zip(&mut values) {
            let text = text.trim_matches(['"', '\'']);
            if text.is_empty() {
                return Err(format!("a number is missing; {SYNTAX}"));
            }
            if !text.starts_with(|first: char| first.is_ascii_digit() || matches!(first, '-' | '+')) {
                return Err(format!("{} is not a number; {SYNTAX}", quoted(text)));
            }
            let Quantity { value: parsed, dimension } = parse_quantity(text)
                .map_err(|error| if parse_number(text).is_some() { TOO_MANY_DIGITS.to_string() } else { error })?;
            *value = parsed;
            let is_bare = dimension == Dimension::Plain && !text.ends_with('%');
            if is_bare && parsed.is_zero() {
                continue;
            }
            let kind = if text.ends_with('%') { "a percentage" } else { dimension.describe() };
            let (first_text, first_kind, _) = *first.get_or_insert((text, kind, dimension));
            if kind != first_kind {
                return Err(format!("{first_text} is {first_kind}, but {text} is {kind}; write both with the same kind of unit"));
            }
            let name = if is_bare { "" } else { text.trim_start_matches(|c: char| c.is_ascii_digit() || "-.".contains(c)) };
            units.push(Unit { name, size: parse_quantity(&format!("1{name}"))?.value });
        }
        if units.is_empty() {
            units.extend(Rational::from_integer(1).map(|size| Unit { name: "", size }));
        }
        units.compact_sort_by(|left, right| left.size.to_f64().total_cmp(&right.size.to_f64()));
        units.dedup();
        Ok((Notation { dimension: first.map_or(Dimension::Plain, |(_, _, dimension)| dimension), units }, values))
    }

    /// The largest unit of which the value has at least one, or else the smallest.
    fn unit_for(&self, value: f64) -> Unit<'t> {
        *self.units.iter().rfind(|unit| value.abs() >= unit.size.to_f64()).unwrap_or(&self.units[0])
    }

    /// Returns `None` if no literal has exactly this value.
    fn format(&self, value: Rational) -> Option<String> {
        let in_unit = |unit: Unit<'_>| Some(value.checked_div(unit.size)?.to_decimal_string(PLACES_MAX)? + unit.name);
        let typed = in_unit(self.unit_for(value.to_f64())).or_else(|| in_unit(self.units[0]));
        // Another unit may be shorter: 10ms in `1us..1s log 7`, or 3240B in `1KiB..10KiB log 3`.
        let has_long_fraction = typed.as_ref().is_none_or(|text| text.split('.').nth(1).is_some_and(|places| places.len() > 6));
        let may_change_unit =
            matches!(self.dimension, Dimension::Time | Dimension::Data) && (self.units.len() > 1 || has_long_fraction);
        let usual = may_change_unit.then(|| Quantity { value, dimension: self.dimension }.to_literal());
        typed.into_iter().chain(usual.filter(|_| !value.is_zero())).min_by_key(|text| text.chars().count())
    }
}
