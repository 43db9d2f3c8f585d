//! Reads the numbers in the cells of a table: decimal marks, thousands separators, exponents and units.

use super::{Cell, Diagnostic};
use crate::units::{self, quoted};
use quorate_engine::time::Nanos;

/// Characters that group thousands and are never a decimal mark. A plain space is missing, because it may separate two values.
const GROUP_MARKS: [char; 5] = ['\'', '’', '\u{a0}', '\u{202f}', '\u{2009}'];

/// How a table writes its numbers.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct NumberFormat {
    /// The mark that groups thousands in a number such as `72,240`. Any other mark in such a number is a decimal mark.
    thousands_mark: Option<char>,
}

/// What the digits of one number show about its points and commas.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Marks {
    /// No marks, or no number.
    None,
    /// The mark is a decimal mark: `0,240` or `72,24`.
    Decimal(char),
    /// The mark groups thousands: `1,072,240` or `1,072.24`.
    Thousands(char),
    /// The mark may be either: `72,240`.
    Ambiguous(char),
}

impl NumberFormat {
    /// Infers the format from all numbers of a table. If they leave the meaning of a mark open, that is an error or an
    /// [ambiguity](Diagnostic::is_ambiguity).
    pub fn detect<'c, 'a: 'c>(
        cells: impl Iterator<Item = &'c Cell<'a>>,
        separator: Option<char>,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<NumberFormat, Diagnostic> {
        let mut examples = MarkExamples::default();
        cells.for_each(|cell| examples.add(cell));
        examples.format(separator, warnings)
    }

    /// Rewrites the number in a cell with a decimal point and without thousands separators. Keeps any sign and unit.
    pub fn normalize(&self, cell: &str) -> String {
        let Some((prefix, digits, rest)) = split_number(cell) else { return cell.to_string() };
        let thousands_mark = match classify(digits, rest) {
            Marks::None => return cell.to_string(),
            Marks::Thousands(mark) => Some(mark),
            Marks::Ambiguous(_) => self.thousands_mark,
            Marks::Decimal(_) => None,
        };
        let digits = digits.replace(|c| Some(c) == thousands_mark || GROUP_MARKS.contains(&c), "").replace(',', ".");
        format!("{prefix}{digits}{rest}")
    }
}

/// The first number of a table with each use of marks.
#[derive(Default)]
pub(crate) struct MarkExamples<'a> {
    examples: Vec<(Marks, Cell<'a>)>,
    has_hundreds: bool,
}

impl<'a> MarkExamples<'a> {
    pub(crate) fn add(&mut self, cell: &Cell<'a>) {
        let marks = split_number(cell.text).map_or(Marks::None, |(_, digits, rest)| classify(digits, rest));
        self.has_hundreds |= cell.text.len() == 3 && is_digits(cell.text);
        if !self.examples.iter().any(|(seen, _)| *seen == marks) {
            self.examples.push((marks, cell.clone()));
        }
    }

    /// See [`NumberFormat::detect`].
    pub(crate) fn format(&self, separator: Option<char>, warnings: &mut Vec<Diagnostic>) -> Result<NumberFormat, Diagnostic> {
        let example = |wanted: Marks| self.examples.iter().find(|(marks, _)| *marks == wanted).map(|(_, cell)| cell);
        let mut thousands_mark = None;
        for (mark, other) in [(',', '.'), ('.', ',')] {
            let Some(cell) = example(Marks::Ambiguous(mark)) else { continue };
            let is_decimal = example(Marks::Decimal(mark)).or(example(Marks::Thousands(other))).is_some();
            let groups_thousands = example(Marks::Thousands(mark)).is_some();
            let other_is_decimal = example(Marks::Decimal(other)).is_some();
            let (whole, fraction) = (cell.text.replace(mark, ""), with_fourth_decimal(cell.text, mark));
            let problem = format!("{} is ambiguous: \"{mark}\" may mark thousands or decimals", quoted(cell.text));
            let problem = cell.diagnostic(format!("{problem}; write {whole} or {fraction}"));
            let is_doubtful = match (is_decimal, groups_thousands, other_is_decimal) {
                (true, false, _) => other_is_decimal,
                (false, true, _) => {
                    thousands_mark = Some(mark);
                    false
                }
                // Where 850 stands beside 1.250, the point may group thousands.
                (false, false, false) if mark == '.' => separator == Some(';') || separator != Some(',') && self.has_hundreds,
                (false, false, false) if separator.is_some_and(|separator| separator != ',') => true,
                _ => return Err(problem),
            };
            if is_doubtful {
                warnings.push(problem.into_ambiguity());
            }
        }
        Ok(NumberFormat { thousands_mark })
    }
}

/// Appends a zero to the decimals, which makes the number unambiguous.
fn with_fourth_decimal(cell: &str, mark: char) -> String {
    let (before, after) = cell.split_at(cell.find(mark).map_or(0, |offset| offset + 4));
    format!("{before}0{after}")
}

/// Splits a cell into the text before its number, the digits with the marks between them, and the rest.
fn split_number(cell: &str) -> Option<(&str, &str, &str)> {
    let (prefix, number) = cell.split_at(cell.find(|c: char| c.is_ascii_digit())?);
    let length = number.find(|c: char| !c.is_ascii_digit() && !is_mark(c)).unwrap_or(number.len());
    let (digits, rest) = number.split_at(number[..length].trim_end_matches(is_mark).len());
    (!prefix.contains(['.', ','])).then_some((prefix, digits, rest))
}

fn is_mark(character: char) -> bool {
    character == '.' || character == ',' || GROUP_MARKS.contains(&character)
}

/// `rest` is the text after the digits. Marks in impossible places yield [`Marks::None`], so that parsing fails later.
fn classify(digits: &str, rest: &str) -> Marks {
    let mut marks = digits.chars().filter(|c| is_mark(*c));
    let Some(first) = marks.next() else { return Marks::None };
    let is_grouped = |whole: &str| {
        let mut groups = whole.split(first);
        groups.next().is_some_and(|head| head.len() <= 3 && is_digits(head) && !head.starts_with('0'))
            && groups.all(|group| group.len() == 3 && is_digits(group))
    };
    let can_be_decimal = |mark: char| !GROUP_MARKS.contains(&mark);
    match marks.next_back() {
        None if can_be_decimal(first) && is_grouped(digits) && !rest.starts_with(['e', 'E']) => Marks::Ambiguous(first),
        None if can_be_decimal(first) => Marks::Decimal(first),
        _ if is_grouped(digits) => Marks::Thousands(first),
        Some(last) if last != first && can_be_decimal(last) => match digits.rsplit_once(last) {
            Some((whole, _)) if is_grouped(whole) && can_be_decimal(first) => Marks::Thousands(first),
            Some((whole, _)) if is_grouped(whole) => Marks::Decimal(last),
            _ => Marks::None,
        },
        _ => Marks::None,
    }
}

pub(crate) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

pub fn starts_with_digit(text: &str) -> bool {
    text.as_bytes().first().is_some_and(u8::is_ascii_digit)
}

pub(crate) fn starts_like_number(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit() || first == '-' || first == '.')
}

/// Whether the cell marks a value that was not measured.
pub(crate) fn is_missing(text: &str) -> bool {
    ["", "-", "–", "—", "nan", "na", "n/a", "null", "none"].iter().any(|mark| text.eq_ignore_ascii_case(mark))
}

/// Whether the texts count 0, 1, 2 or 1, 2, 3, like the labels that pandas and R give to rows without names.
pub(crate) fn is_counting<'a>(texts: impl Iterator<Item = &'a str> + Clone) -> bool {
    (0..=1).any(|first: usize| texts.clone().zip(first..).all(|(text, number)| text.parse() == Ok(number)))
}

/// Splits a header into words of letters and digits.
pub fn words(header: &str) -> impl DoubleEndedIterator<Item = &str> + Clone {
    header.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// Splits `serviceTimeMs` as well as `service_time (ms)` into words in lower case.
pub(crate) fn header_words(header: &str) -> Vec<String> {
    let mut spaced = String::new();
    for character in header.replace("iB", "ib").replace("kB", "kb").chars() {
        if character.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(character);
    }
    words(&spaced).map(str::to_lowercase).collect()
}

/// Returns the symbol of a unit of latencies, however the file spells it. Minutes are missing, because `m` is probably a mistake.
pub fn time_unit(word: &str) -> Option<&'static str> {
    Some(match &*word.to_lowercase() {
        "ns" | "nsec" | "nanos" | "nanosecond" | "nanoseconds" => "ns",
        // The micro sign and the Greek letter mu look alike.
        "us" | "\u{b5}s" | "\u{3bc}s" | "usec" | "micros" | "microsecond" | "microseconds" => "us",
        "ms" | "msec" | "millis" | "millisecond" | "milliseconds" => "ms",
        "s" | "sec" | "secs" | "second" | "seconds" => "s",
        _ => return None,
    })
}

/// Whether the word is a unit of time or data.
pub(crate) fn is_unit(word: &str) -> bool {
    !starts_with_digit(word) && (time_unit(word).is_some() || units::bytes_per_unit(word).is_some())
}

/// Splits `0.9 ms` into the number and the unit, which may be empty.
pub fn split_unit(cell: &str) -> (&str, &str) {
    let (number, unit) = cell.split_at(cell.trim_end_matches(char::is_alphabetic).len());
    (number.trim_end(), unit)
}

/// Parses a duration with a decimal point. Its unit is the cell's own, as in `0.9 ms`, or else `default_unit`. Truncates to whole
/// nanoseconds. Returns `None` if the cell is not a number, or has no known unit.
pub(crate) fn parse_duration_in(cell: &str, default_unit: Option<&str>) -> Option<Result<Nanos, String>> {
    let (number, cell_unit) = split_unit(cell);
    let unit = if cell_unit.is_empty() { default_unit? } else { time_unit(cell_unit)? };
    let decimal = expand_exponent(number)?;
    let parse = |number: &str| units::parse_duration(&format!("{number}{unit}"));
    let decimals_max = match unit {
        "ns" => 0,
        "us" => 3,
        "ms" => 6,
        _ => 9,
    };
    let (whole, fraction) = decimal.split_once('.').unwrap_or((&decimal, ""));
    let truncated = format!("{whole}.{:0<1}", &fraction[..fraction.len().min(decimals_max)]);
    // If the truncated number is 0 or invalid, parse the full number, so that an error message quotes all its digits.
    Some(parse(&truncated).ok().filter(|nanos| *nanos > 0).map_or_else(|| parse(&decimal), Ok))
}

/// Multiplies a plain decimal by its unit, and truncates the product.
pub(crate) fn parse_scaled(number: &str, unit: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    let fraction = &fraction[..fraction.len().min(18)];
    let part = u128::from(fraction.parse::<u64>().ok()?) * u128::from(unit) / 10u128.pow(fraction.len() as u32);
    whole.parse::<u64>().ok()?.checked_mul(unit)?.checked_add(part as u64)
}

/// Converts scientific notation to a plain decimal: `8.5e-05` becomes `0.000085`.
pub fn expand_exponent(number: &str) -> Option<String> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let exponent: i32 = exponent.parse().ok().filter(|exponent| (-30..=30).contains(exponent))?;
    // networkx writes `5.E-05`.
    let mantissa = mantissa.strip_suffix('.').filter(|_| mantissa.len() < number.len()).unwrap_or(mantissa);
    let (sign, unsigned) = mantissa.split_at(usize::from(mantissa.starts_with('-')));
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    if !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    if exponent == 0 {
        return Some(mantissa.to_string());
    }
    // Pad both sides with 30 zeros, so that the decimal point can shift by any accepted exponent.
    let zeros = "0".repeat(30);
    let digits = format!("{zeros}{whole}{fraction}{zeros}");
    let (whole, fraction) = digits.split_at((30 + whole.len()).checked_add_signed(exponent as isize)?);
    Some(format!("{sign}0{}.{fraction}0", whole.trim_start_matches('0')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_accept_units_and_exponents() {
        for (cell, unit, nanos) in [
            ("12.5", "ms", 12_500_000),
            ("0.9 ms", "s", 900_000),
            ("8.5e-05", "s", 85_000),
            ("5.E-05", "s", 50_000),
            ("1.25E+1", "us", 12_500),
            ("0.00012345678901234567", "s", 123_456),
            ("0", "ns", 0),
            ("0.000", "ms", 0),
        ] {
            assert_eq!(parse_duration_in(cell, Some(unit)), Some(Ok(nanos)), "{cell}");
        }
        for cell in ["", "x", "1m", "1.", ".5", "1e", "1e99", "1,5", "nan", "1 2"] {
            assert_eq!(parse_duration_in(cell, Some("ms")), None, "{cell}");
        }
        assert!(parse_duration_in("-5", Some("ms")).unwrap().unwrap_err().contains("is negative"));
        assert!(parse_duration_in("0.5", Some("ns")).unwrap().unwrap_err().contains("is not a whole number of nanoseconds"));
    }
}
