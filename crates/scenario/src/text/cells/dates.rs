//! Parses the dates and spans of time in the cells of a table, with `jiff`. They are exact: a float cannot hold the nanoseconds
//! since 1970.

use super::numbers::is_digits;
use jiff::civil::{Date, Time};
use jiff::fmt::strtime::{self, BrokenDownTime};
use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;
use jiff::{Span, SpanRelativeTo};
use quorate_engine::time::Nanos;

/// The meaning of a date such as `01/02/03`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DateOrder {
    Day,
    Month,
    Year,
}

/// The words of the key `date-order`.
pub(super) const ORDERS: [(&str, DateOrder); 3] =
    [("day-first", DateOrder::Day), ("month-first", DateOrder::Month), ("year-first", DateOrder::Year)];

/// The formats of a day, with spaces in place of its punctuation.
const NAMED_MONTH: &[&str] = &["%d %b %Y", "%b %d %Y", "%Y %b %d", "%d %b %y", "%b %d %y"];
const FULL_YEAR_FIRST: &[&str] = &["%Y %m %d"];
const DAY_FIRST: &[&str] = &["%d %m %Y", "%d %m %y"];
const MONTH_FIRST: &[&str] = &["%m %d %Y", "%m %d %y"];
const SHORT_YEAR_FIRST: &[&str] = &["%y %m %d"];

/// The formats of a time of day, each with characters of which it needs one. A format that fails costs an allocation.
const TIMES: [(&str, &[char]); 5] = [
    ("%I:%M:%S%.f %p", &['m', 'M']),
    ("%I:%M %p", &['m', 'M']),
    ("%H:%M:%S,%f", &[',']),
    ("%H:%M:%S%.f", &[':']),
    ("%H:%M", &[':']),
];

const OFFSETS: [&str; 2] = ["%z", "%:::z"];

/// Parses a date with a time of day, as ISO 8601, web servers, mail, `date` and spreadsheets write it. Returns the time since 1970.
/// Without a zone, the date is in UTC.
// The playground loads this code on demand, and finds it by its name.
#[inline(never)]
pub(crate) fn parse_date(text: &str, order: DateOrder) -> Option<Nanos> {
    let time_start = find_time(text)?;
    let iso_date = || (text.as_bytes().get(4) == Some(&b'-')).then(|| parse_iso_date(text))?;
    iso_date().or_else(|| parse_day_and_time(&text[..time_start], &text[time_start..], order))
}

/// The offset of the time of day in a date.
fn find_time(text: &str) -> Option<usize> {
    let colon = text.find(':')?;
    let start = text[..colon].trim_end_matches(|c: char| c.is_ascii_digit()).len();
    // A web server joins the year and the hour with a colon.
    Some(if colon - start == 4 { colon + 1 } else { start })
}

fn parse_iso_date(text: &str) -> Option<Nanos> {
    let pieces = Pieces::parse(text).ok()?;
    // The name of a zone means nothing without a database.
    let offset = pieces.to_numeric_offset().or(pieces.time_zone_annotation().is_none().then_some(Offset::UTC))?;
    since_1970(pieces.date(), pieces.time()?, offset)
}

/// Parses a date without separators, such as `20231116181546`, `20231116181546680` or `20231116T181546.68Z`.
#[inline(never)]
pub(crate) fn parse_compact_date(text: &str) -> Option<Nanos> {
    let (day, time) = text.split_at_checked(8).filter(|(day, _)| is_digits(day))?;
    let (time, rest) = time.trim_start_matches(['T', ' ']).split_at_checked(6).filter(|(time, _)| is_digits(time))?;
    let point = if rest.len() == 3 && is_digits(rest) { "." } else { "" };
    // Any other number of digits is a count of some unit.
    if point.is_empty() && rest.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    parse_day_and_time(day, &format!("{}:{}:{}{point}{rest}", &time[..2], &time[2..4], &time[4..]), DateOrder::Day)
}

/// Parses a day such as `2023-11-16` or `20231116` with a time of day such as `18:15:46.68`. A zone may follow the time, and so may
/// words of the day, as in `Nov 16 18:15:46 UTC 2023`.
#[inline(never)]
pub(crate) fn parse_day_and_time(day: &str, time: &str, order: DateOrder) -> Option<Nanos> {
    // Newer locales put a narrow space before AM and PM.
    let spaced = (!time.is_ascii()).then(|| time.replace(char::is_whitespace, " "));
    let (time, rest) = parse_time(spaced.as_deref().unwrap_or(time))?;
    let (mut offset, mut day) = (Offset::UTC, day.to_string());
    for word in rest.split([' ', ']']).map(without_utc).filter(|word| !word.is_empty()) {
        match word.starts_with(['+', '-']) {
            true => offset = OFFSETS.iter().find_map(|format| strtime::parse(format, word).ok()?.offset())?,
            false => day.extend([" ", word]),
        }
    }
    since_1970(parse_day(&day, order)?, time, offset)
}

/// The time of day at the start of the text, and the rest.
fn parse_time(text: &str) -> Option<(Time, &str)> {
    let mut formats = TIMES.iter().filter(|(_, needed)| text.contains(*needed));
    let (parsed, length) = formats.find_map(|(format, _)| BrokenDownTime::parse_prefix(format, text).ok())?;
    // `jiff` reads nine decimals, and any further ones are below a nanosecond.
    let is_surplus = |c: char| c.is_ascii_digit() && parsed.subsec_nanosecond().is_some();
    Some((parsed.to_time().ok()?, text[length..].trim_start_matches(is_surplus)))
}

fn without_utc(word: &str) -> &str {
    let has_prefix = |name: &&str| word.get(..name.len()).is_some_and(|prefix| prefix.eq_ignore_ascii_case(name));
    ["UTC", "GMT", "Z"].into_iter().find(has_prefix).map_or(word, |name| &word[name.len()..])
}

/// The year, the month and the day as the text orders them, or one word for all. A name has its first three letters.
fn day_words(text: &str) -> Vec<&str> {
    let words = text.split(|c: char| c.is_whitespace() || "/-.".contains(c));
    let words = words.map(|word| word.trim_matches(['[', ',', ':'])).filter(|word| !word.is_empty() && *word != "at");
    let mut words = Vec::from_iter(words.map(|word| match word.starts_with(char::is_alphabetic) {
        true => word.get(..3).unwrap_or(word),
        false => word.trim_end_matches('T'),
    }));
    if words.len() == 4 {
        words.retain(|word| strtime::parse("%a", word).is_err());
    }
    words
}

#[inline(never)]
pub(super) fn parse_day(text: &str, order: DateOrder) -> Option<Date> {
    let words = day_words(text);
    let formats = match (&words[..], order) {
        ([only], _) if only.len() == 8 => FULL_YEAR_FIRST,
        ([_, _, _], _) if !words.iter().all(|word| is_digits(word)) => NAMED_MONTH,
        ([year, _, _], _) if year.len() == 4 => FULL_YEAR_FIRST,
        ([year, _, day], DateOrder::Year) if year.len() == 2 && day.len() <= 2 => SHORT_YEAR_FIRST,
        // With points, the month is never first.
        ([_, _, _], DateOrder::Month) if !text.contains('.') => MONTH_FIRST,
        ([_, _, _], DateOrder::Day | DateOrder::Month) => DAY_FIRST,
        _ => return None,
    };
    let plain = words.join(" ");
    // `%Y` also takes a year of two digits, as it stands.
    formats.iter().find_map(|format| Date::strptime(format, &plain).ok().filter(|date| date.year() >= 1970))
}

/// The part of a date before its time of day, or after it if nothing precedes it.
pub(super) fn day_part(text: &str) -> &str {
    match find_time(text) {
        None => text,
        Some(0) => parse_time(text).map_or("", |(_, rest)| rest),
        Some(time_start) => &text[..time_start],
    }
}

/// Whether the meaning of a day depends on the [`DateOrder`], or only one order fits it.
pub(super) fn needs_order(day: &str) -> bool {
    let words = day_words(day);
    words.len() == 3 && words[0].len() <= 2 && words.iter().all(|word| is_digits(word))
}

fn since_1970(date: Date, time: Time, offset: Offset) -> Option<Nanos> {
    Nanos::try_from(offset.to_timestamp(date.to_datetime(time)).ok()?.as_nanosecond()).ok()
}

/// The start of a day that has no time of day.
pub(crate) fn parse_midnight(text: &str, order: DateOrder) -> Option<Nanos> {
    // Most cells are numbers or whole dates.
    if text.contains(':') || text.parse::<f64>().is_ok() && text.len() != 8 {
        return None;
    }
    since_1970(parse_day(text, order)?, Time::midnight(), Offset::UTC)
}

pub(crate) fn is_day(text: &str) -> bool {
    ORDERS.iter().any(|(_, order)| parse_midnight(text, *order).is_some())
}

/// Whether the text is a date with a time of day, in any order.
pub(crate) fn is_date(text: &str) -> bool {
    ORDERS.iter().any(|(_, order)| parse_date(text, *order).is_some())
}

pub(crate) fn is_time_of_day(text: &str) -> bool {
    text.contains(':') && parse_day_and_time("2000-01-01", text, DateOrder::Day).is_some()
}

/// Parses `1:30:00`, `1h 30m`, `PT90M`, or `2 days 01:30:00` as pandas writes it. `1:30` may be hours or minutes, and `5m` may be
/// meant as milliseconds, so both are refused.
#[inline(never)]
pub(crate) fn parse_span(text: &str) -> Option<Nanos> {
    let text = text.to_lowercase();
    if text.strip_suffix('m').is_some_and(|number| number.trim_end().parse::<f64>().is_ok()) {
        return None;
    }
    let duration = text.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    Nanos::try_from(duration.as_nanos()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::time::SECOND;

    #[test]
    fn dates_count_from_1970() {
        for (date, nanos) in [
            ("1970-01-01T00:00:00Z", 0),
            ("2023-11-16 18:15:46.6805900", 1_700_158_546_680_590_000),
            ("2023-11-16T19:45:46,5+01:30", 1_700_158_546_500_000_000),
            ("2023/11/16 10:15:46 -0800", 1_700_158_546 * SECOND),
            ("2024-02-29 00:00 UTC", 1_709_164_800 * SECOND),
            ("2100-03-01 00:00:00", 4_107_542_400 * SECOND),
            ("[16/Nov/2023:11:15:46 -0700]", 1_700_158_546 * SECOND),
            ("Thu, 16 Nov 2023 18:15:46 GMT", 1_700_158_546 * SECOND),
            ("Thu Nov 16 18:15:46 UTC 2023", 1_700_158_546 * SECOND),
            ("November 16, 2023 6:15:46pm", 1_700_158_546 * SECOND),
            ("16.11.2023 18:15:46,5", 1_700_158_546_500_000_000),
            ("11/16/23 6:15:46 PM", 1_700_158_546 * SECOND),
            ("2024-02-29 12:00 AM", 1_709_164_800 * SECOND),
            ("2023-11-16 8:15:46.1234567891", 1_700_122_546_123_456_789),
            ("Thu 11/16/2023 6:15:46\u{202f}PM", 1_700_158_546 * SECOND),
            ("Thursday, 16. November 2023 at 19:15:46 GMT+0100", 1_700_158_546 * SECOND),
            ("Thu Nov 16 19:15:46 2023 +01", 1_700_158_546 * SECOND),
            ("16-Nov-23 18:15:46", 1_700_158_546 * SECOND),
            ("18:15:46 11/16/2023", 1_700_158_546 * SECOND),
            ("2023.11.16T18:15:46z", 1_700_158_546 * SECOND),
        ] {
            assert_eq!(parse_date(date, DateOrder::Month), Some(nanos), "{date}");
        }
        for date in [
            "2023-02-29 00:00:00",
            "2023-11-16",
            "2023-11-16 24:00:00",
            "16/11/2023 06:15",
            "2023-11-16 06:15 CST",
            "1970-01-01 00:00+01",
            "2023-11-16 13:15 PM",
            "2023-11-16 06:15:61",
            "2023-11-16T06:15[Europe/Oslo]",
        ] {
            assert_eq!(parse_date(date, DateOrder::Month), None, "{date}");
        }
    }

    #[test]
    fn spans_have_several_units() {
        for span in ["1:30:00", "1h 30m", "1 Hour, 30 Mins", "0 days 01:30:00.000", "PT90M"] {
            assert_eq!(parse_span(span), Some(5_400 * SECOND), "{span}");
        }
        assert_eq!(parse_span("1 day, 26:00:00"), Some(180_000 * SECOND));
        for span in ["1:30", "5m", "-1h 30m", "1 month", "soon"] {
            assert_eq!(parse_span(span), None, "{span}");
        }
    }
}
