//! Parses the dates in the cells of a table, exactly: a float cannot hold the nanoseconds since 1970.

use super::numbers::{is_digits, parse_scaled};
use quorate_engine::time::{Nanos, SECOND};

/// The meaning of a date such as `01/02/2024`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DateOrder {
    DayFirst,
    MonthFirst,
}

const MONTHS: [&str; 12] =
    ["january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// Parses a date with a time of day, as ISO 8601, web servers, mail, `date` and spreadsheets write it. Returns the time since 1970.
/// Without a zone, the date is in UTC.
pub(crate) fn parse_date(text: &str, order: DateOrder) -> Option<Nanos> {
    parse_iso_date(text).or_else(|| parse_iso_date(&to_iso_date(text, order)?))
}

/// Rewrites a date such as `[10/Oct/2000:13:55:36 -0700]`, `Tue, 10 Oct 2000 13:55:36 GMT` or `10/10/2000 1:55 PM`.
fn to_iso_date(text: &str, order: DateOrder) -> Option<String> {
    let mut text = text.contains(':').then(|| text.trim_matches(['[', ']']).to_lowercase())?;
    // A web server joins the year and the hour with a colon.
    if text.split([' ', ':']).next()?.contains('/') && text.split(' ').next()?.contains(':') {
        text = text.replacen(':', " ", 1);
    }
    let text = text.replace("am", " am").replace("pm", " pm");
    let position = |names: &[&str], word: &str| names.iter().position(|name| word.len() >= 3 && name.starts_with(word));
    let (mut parts, mut time, mut zone, mut is_afternoon) = (Vec::new(), None, "", None);
    for word in text.split_whitespace().map(|word| word.trim_end_matches([',', '.'])) {
        match word.trim_start_matches("gmt").trim_start_matches("utc") {
            "" | "z" | "at" => {}
            "am" | "pm" => is_afternoon = Some(word == "pm"),
            offset if offset.starts_with(['+', '-']) => zone = offset,
            _ if word.contains(':') && time.is_none() => time = word.split_once(':'),
            _ if position(&WEEKDAYS, word).is_some() => {}
            _ => parts.extend(word.split(['/', '-', '.'])),
        }
    }
    let [first, second, third] = parts[..] else { return None };
    let is_day_first = order == DateOrder::DayFirst || leading_numbers(&text).is_none();
    let (year, month, day) = match first.len() {
        4 if is_digits(first) => (first, second, third),
        _ if is_digits(first) && is_day_first => (third, second, first),
        _ => (third, first, second),
    };
    let month = position(&MONTHS, month).map_or_else(|| field(month, 1, 12), |index| Some(index as u64 + 1))?;
    let century = if year.len() != 2 {
        ""
    } else if year < "70" {
        "20"
    } else {
        "19"
    };
    let (hour, rest) = time?;
    let hour = match is_afternoon {
        Some(is_afternoon) => field(hour, 1, 12)? % 12 + 12 * u64::from(is_afternoon),
        None => field(hour, 0, 23)?,
    };
    Some(format!("{century}{year}-{month}-{day} {hour}:{}{zone}", rest.to_uppercase()))
}

/// The first two numbers of a date whose meaning depends on the [`DateOrder`]. With points, the day is always first.
pub(super) fn leading_numbers(text: &str) -> Option<[u64; 2]> {
    let mut parts = text.trim_start_matches('[').splitn(3, ['/', '-']);
    let numbers = [field(parts.next()?, 1, 31)?, field(parts.next()?, 1, 31)?];
    parts.next().map(|_| numbers)
}

/// Parses a date such as `2023-11-16 18:15:46.68` or `2023-11-16T19:15:46+01:00`.
fn parse_iso_date(text: &str) -> Option<Nanos> {
    if !matches!(text.as_bytes().get(4), Some(b'-' | b'/')) {
        return None;
    }
    let (date, time) = text.split_once([' ', 'T'])?;
    let (time, zone) = time.split_at(time.find(['Z', 'U', '+', '-', ' ']).unwrap_or(time.len()));
    let (mut date, mut time) = (date.splitn(3, ['-', '/']), time.splitn(3, ':'));
    let (year, month) = (field(date.next()?, 1970, 2500)?, field(date.next()?, 1, 12)?);
    let day = field(date.next()?, 1, days_in_month(year, month))?;
    let (hour, minute) = (field(time.next()?, 0, 23)?, field(time.next()?, 0, 59)?);
    // A leap second is the 60th.
    let nanos = parse_scaled(&time.next().unwrap_or("0").replace(',', "."), SECOND).filter(|nanos| *nanos < 61 * SECOND)?;
    let leap_days = |year: u64| year / 4 - year / 100 + year / 400;
    let earlier_months: u64 = (1..month).map(|month| days_in_month(year, month)).sum();
    let days = (year - 1970) * 365 + leap_days(year - 1) - leap_days(1969) + earlier_months + day - 1;
    let minutes = ((days * 24 + hour) * 60 + minute).checked_add_signed(-zone_minutes(zone.trim())?)?;
    Some(minutes * 60 * SECOND + nanos)
}

/// Parses a date without separators, such as `20231116181546`, `20231116181546680` or `20231116T181546.68Z`.
pub(crate) fn parse_compact_date(text: &str) -> Option<Nanos> {
    let (day, time) = text.split_at_checked(8).filter(|(day, _)| is_digits(day))?;
    let (time, rest) = time.trim_start_matches(['T', ' ']).split_at_checked(6).filter(|(time, _)| is_digits(time))?;
    let point = if rest.len() == 3 && is_digits(rest) { "." } else { "" };
    // Any other number of digits is a count of some unit.
    if point.is_empty() && rest.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    parse_day_and_time(day, &format!("{}:{}:{}{point}{rest}", &time[..2], &time[2..4], &time[4..]), DateOrder::DayFirst)
}

/// Parses a day such as `2023-11-16` or `20231116` with a time of day such as `18:15:46.68`.
pub(crate) fn parse_day_and_time(day: &str, time: &str, order: DateOrder) -> Option<Nanos> {
    match day.len() == 8 && is_digits(day) {
        true => parse_date(&format!("{}-{}-{} {time}", &day[..4], &day[4..6], &day[6..]), order),
        false => parse_date(&format!("{day} {time}"), order),
    }
}

pub(crate) fn is_day(text: &str) -> bool {
    [DateOrder::DayFirst, DateOrder::MonthFirst].into_iter().any(|order| parse_day_and_time(text, "00:00", order).is_some())
}

/// Whether the text is a date with a time of day, in either order.
pub(crate) fn is_date(text: &str) -> bool {
    [DateOrder::DayFirst, DateOrder::MonthFirst].into_iter().any(|order| parse_date(text, order).is_some())
}

pub(crate) fn is_time_of_day(text: &str) -> bool {
    text.contains(':') && parse_day_and_time("2000-01-01", text, DateOrder::DayFirst).is_some()
}

fn field(text: &str, min: u64, max: u64) -> Option<u64> {
    text.parse().ok().filter(|number| is_digits(text) && (min..=max).contains(number))
}

fn days_in_month(year: u64, month: u64) -> u64 {
    match month {
        2 if year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400)) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// The minutes by which a zone such as `Z`, `+01`, `+0100` or `-08:00` is ahead of UTC.
fn zone_minutes(zone: &str) -> Option<i64> {
    if ["", "Z", "UTC"].contains(&zone) {
        return Some(0);
    }
    let (hours, minutes) = zone.strip_prefix(['+', '-'])?.split_at_checked(2)?;
    let minutes = if minutes.is_empty() { 0 } else { field(minutes.trim_start_matches(':'), 0, 59)? };
    let offset = (field(hours, 0, 23)? * 60 + minutes) as i64;
    Some(if zone.starts_with('-') { -offset } else { offset })
}

#[cfg(test)]
mod tests {
    use super::*;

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
        ] {
            assert_eq!(parse_date(date, DateOrder::MonthFirst), Some(nanos), "{date}");
        }
        for date in [
            "2023-02-29 00:00:00",
            "2023-11-16",
            "2023-11-16 24:00:00",
            "16/11/2023 06:15",
            "2023-11-16 06:15 CST",
            "1970-01-01 00:00+01",
        ] {
            assert_eq!(parse_date(date, DateOrder::MonthFirst), None, "{date}");
        }
    }
}
