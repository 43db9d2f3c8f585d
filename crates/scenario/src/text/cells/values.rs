//! Tells the cells that hold a value from those that hold a name. That is how rows differ from headers, titles and comments.

use super::Cell;
use super::columns::Measure;
use super::dates::{is_date, is_day, is_time_of_day, parse_compact_date, parse_span};
use super::numbers::{NumberFormat, expand_exponent, is_unit, split_unit, starts_with_digit};

/// Whether the text is one number, with or without a unit.
pub(crate) fn is_number(text: &str) -> bool {
    let (number, unit) = split_unit(text.trim_start_matches(['-', '$']));
    let is_known = || unit.is_empty() || unit == "m" || is_unit(unit) || Measure::Duration("").unit(unit).is_some();
    starts_with_digit(number) && is_known() && expand_exponent(&NumberFormat::default().normalize(number)).is_some()
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Name,
    /// A number, or a duration.
    Number,
    /// A date, or a part of one.
    Date,
}

impl Kind {
    pub(super) fn of(text: &str) -> Kind {
        match text {
            _ if !text.contains(|character: char| character.is_ascii_digit()) => Kind::Name,
            _ if is_number(text) || parse_span(text).is_some() => Kind::Number,
            _ if is_date(text) || is_day(text) || is_time_of_day(text) || parse_compact_date(text).is_some() => Kind::Date,
            _ => Kind::Name,
        }
    }
}

pub(crate) fn is_value(text: &str) -> bool {
    Kind::of(text) != Kind::Name
}

pub(crate) fn has_value(row: &[Cell<'_>]) -> bool {
    row.iter().any(|cell| is_value(cell.text))
}

/// A name without the number at its end.
pub(crate) fn stem(text: &str) -> &str {
    text.trim_end_matches(|character: char| character.is_ascii_digit())
}
