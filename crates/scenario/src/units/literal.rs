//! Parses literals that consist of a number and a unit. Error messages suggest the literal that the user probably meant.

use super::decimal::{Decimal, ScaleError};
use super::{Rational, quoted, too_many_digits_message};

/// The units of one kind of quantity, and the wording of its error messages.
pub(super) struct Units {
    /// The name of the quantity, such as "duration".
    quantity: &'static str,
    /// A small and a large unit, used as examples in error messages.
    examples: [&'static str; 2],
    /// Each unit's name and its size in base units.
    pub(super) units: &'static [(&'static str, i128)],
    /// The list of units that error messages show.
    pub(super) unit_list: &'static str,
    base_unit: &'static str,
}

pub(super) const DURATION_UNITS: Units = Units {
    quantity: "duration",
    examples: ["ms", "s"],
    units: &[
        ("ns", 1),
        ("us", 1_000),
        ("µs", 1_000),
        ("μs", 1_000),
        ("ms", 1_000_000),
        ("s", 1_000_000_000),
        ("m", 60_000_000_000),
        ("h", 3_600_000_000_000),
        ("d", 86_400_000_000_000),
    ],
    unit_list: "ns, us, ms, s, m, h, d",
    base_unit: "nanosecond",
};

pub(super) const BYTE_UNITS: Units = Units {
    quantity: "size",
    examples: ["B", "KB"],
    units: &[
        ("B", 1),
        ("KB", 1_000),
        ("MB", 1_000_000),
        ("GB", 1_000_000_000),
        ("TB", 1_000_000_000_000),
        ("KiB", 1 << 10),
        ("MiB", 1 << 20),
        ("GiB", 1 << 30),
        ("TiB", 1 << 40),
    ],
    unit_list: "B, KB, MB, GB, TB (powers of 1000), KiB, MiB, GiB, TiB (powers of 1024)",
    base_unit: "byte",
};

impl Units {
    /// Returns the size of `unit` in base units, or `None` if the unit is unknown.
    pub(super) fn scale(&self, unit: &str) -> Option<i128> {
        self.units.iter().find(|(name, _)| *name == unit).map(|&(_, scale)| scale)
    }

    /// Parses a literal. Returns the value in the base unit.
    pub(super) fn parse(&self, text: &str) -> Result<i128, String> {
        let (number, unit) = split_number(text);
        let Some(decimal) = Decimal::parse(number) else { return Err(self.invalid_literal_message(text)) };
        if unit.is_empty() {
            return Err(self.missing_unit_message(text));
        }
        let Some(scale) = self.scale(unit) else { return Err(self.unknown_unit_message(text, number, unit)) };
        decimal.multiply(scale).map_err(|error| match error {
            ScaleError::NotWhole => {
                format!("{} is not a whole number of {}s; write fewer decimals", quoted(text), self.base_unit)
            }
            ScaleError::Overflow => self.too_large_message(text),
        })
    }

    /// Parses a literal as a fraction, for expressions.
    pub(super) fn parse_rational(&self, text: &str) -> Result<Rational, String> {
        Rational::from_integer(self.parse(text)?).ok_or_else(|| too_many_digits_message(text))
    }

    pub(super) fn too_large_message(&self, text: &str) -> String {
        match self.quantity {
            "duration" => format!("{} is longer than the maximum of 584 years", quoted(text)),
            quantity => format!("{} is too large; write a smaller {quantity}", quoted(text)),
        }
    }

    fn invalid_literal_message(&self, text: &str) -> String {
        let [small, large] = self.examples;
        if text.trim().is_empty() {
            return format!("the {} is empty; write a number with a unit, such as \"5{small}\" or \"5{large}\"", self.quantity);
        }
        format!("invalid {} {}; write a number with a unit, such as \"5{small}\" or \"1.5{large}\"", self.quantity, quoted(text))
    }

    pub(super) fn missing_unit_message(&self, text: &str) -> String {
        let [small, large] = self.examples;
        let quoted = quoted(text);
        let number = quoted.trim_matches('"');
        format!("\"{number}\" has no unit; write \"{number}{small}\" or \"{number}{large}\"")
    }

    fn unknown_unit_message(&self, text: &str, number: &str, unit: &str) -> String {
        let lowercase = unit.trim().to_lowercase();
        let intended = self.units.iter().find(|(name, _)| name.to_lowercase() == lowercase);
        let correction = intended.map_or(String::new(), |(name, _)| format!("; write \"{number}{name}\""));
        format!("unknown unit in {}{correction}; units are {}", quoted(text), self.unit_list)
    }
}

/// Maps spelled-out unit names, in the singular, to their symbols.
const UNIT_WORDS: [(&str, &str); 14] = [
    ("nanosecond", "ns"),
    ("nsec", "ns"),
    ("microsecond", "us"),
    ("usec", "us"),
    ("millisecond", "ms"),
    ("msec", "ms"),
    ("second", "s"),
    ("sec", "s"),
    ("minute", "m"),
    ("min", "m"),
    ("hour", "h"),
    ("hr", "h"),
    ("day", "d"),
    ("byte", "B"),
];

/// Corrects common misspellings of a quantity: a decimal comma, `_` between digits, a spelled-out unit or typographic quotes. For
/// example, `0,5 seconds` becomes `0.5s`. Returns `None` if there is nothing to correct. A comma before three digits is kept,
/// because it may be a thousands separator.
pub(crate) fn corrected_spelling(text: &str) -> Option<String> {
    let written = text.trim();
    let text = written.trim_matches(['“', '”', '„', '‘', '’']);
    let (number, unit) = text.split_at(text.find(|c: char| !(c.is_ascii_digit() || "-.,_".contains(c))).unwrap_or(text.len()));
    let mut corrected_number = number.replace('_', "");
    if let Some((whole, fraction)) = corrected_number.split_once(',')
        && !corrected_number.contains('.')
        && fraction.len() != 3
    {
        corrected_number = format!("{whole}.{fraction}");
    }
    let lowercase_unit = unit.trim().to_lowercase();
    let singular = lowercase_unit.strip_suffix('s').unwrap_or(&lowercase_unit);
    let unit_symbol = UNIT_WORDS.iter().find(|(long_name, _)| *long_name == singular).map(|(_, symbol)| *symbol);
    (corrected_number != number || unit_symbol.is_some() || text != written)
        .then(|| format!("{corrected_number}{}", unit_symbol.unwrap_or(unit.trim())))
}

/// Rewrites a duration in a notation that scenarios lack as an expression: `1h30m` becomes `1h + 30m`, and `2 weeks` becomes `2 * 7d`.
pub(crate) fn duration_as_expression(text: &str) -> Option<String> {
    let (mut terms, mut rest) = (Vec::new(), text.trim());
    while !rest.is_empty() {
        let (number, after) = split_number(rest);
        let (unit, after) = after.split_at(after.find(|c: char| c.is_ascii_digit()).unwrap_or(after.len()));
        Decimal::parse(number).filter(|_| !number.starts_with('-'))?;
        terms.push(match unit.trim() {
            "w" | "week" | "weeks" => format!("{number} * 7d"),
            "y" | "year" | "years" => format!("{number} * 365d"),
            unit => DURATION_UNITS.scale(unit).map(|_| format!("{number}{unit}"))?,
        });
        rest = after;
    }
    Some(terms.join(" + ")).filter(|expression| expression.contains(' '))
}

pub(super) fn split_number(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !(c.is_ascii_digit() || c == '.' || c == '-')).unwrap_or(text.len());
    text.split_at(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_misspellings_are_corrected() {
        for (text, expected) in [
            ("10 seconds", Some("10s")),
            ("5min", Some("5m")),
            ("0,5ms", Some("0.5ms")),
            ("1_000ms", Some("1000ms")),
            ("2 Hours", Some("2h")),
            ("1,5MB/s", Some("1.5MB/s")),
            ("“5ms”", Some("5ms")),
            ("1,000ms", None),
            ("5ms", None),
            ("5 ms", None),
        ] {
            assert_eq!(corrected_spelling(text).as_deref(), expected, "{text}");
        }
    }
}
