//! Parses the numbers and dates in the cells of a trace, exactly: a float cannot hold the nanoseconds since 1970.

use crate::text::cells::numbers::{expand_exponent, is_digits};
use quorate_engine::time::{Nanos, SECOND};

/// Multiplies a plain decimal by its unit, and truncates the product.
pub(super) fn parse_scaled(number: &str, unit: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    let fraction = &fraction[..fraction.len().min(18)];
    let part = u128::from(fraction.parse::<u64>().ok()?) * u128::from(unit) / 10u128.pow(fraction.len() as u32);
    whole.parse::<u64>().ok()?.checked_mul(unit)?.checked_add(part as u64)
}

/// The unit of a column of times that starts with this one: the unit that makes it a time since 1970 between 2001 and 2096, or
/// else seconds. `None` if it is too large for seconds.
pub(super) fn unit_of_clock(first: &str) -> Option<Nanos> {
    let Some(number) = expand_exponent(&first.replace(',', ".")).and_then(|number| parse_scaled(&number, 1)) else {
        return Some(SECOND);
    };
    let is_date = |unit: &Nanos| (1_000_000_000..4_000_000_000).contains(&(number / (SECOND / unit)));
    [1, 1_000, 1_000_000].into_iter().find(is_date).or((number < 4_000_000_000).then_some(SECOND))
}

/// Parses a date with a time of day, such as `2023-11-16 18:15:46.68` or `2023-11-16T19:15:46+01:00`. Returns the time since 1970.
/// Without a zone, the date is in UTC.
pub(super) fn parse_date(text: &str) -> Option<Nanos> {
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
pub(super) fn parse_compact_date(text: &str) -> Option<Nanos> {
    let (day, time) = text.split_at_checked(8).filter(|(day, _)| is_digits(day))?;
    let (time, rest) = time.trim_start_matches(['T', ' ']).split_at_checked(6).filter(|(time, _)| is_digits(time))?;
    let point = if rest.len() == 3 && is_digits(rest) { "." } else { "" };
    // Any other number of digits is a count of some unit.
    if point.is_empty() && rest.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    parse_day_and_time(day, &format!("{}:{}:{}{point}{rest}", &time[..2], &time[2..4], &time[4..]))
}

/// Parses a day such as `2023-11-16` or `20231116` with a time of day such as `18:15:46.68`.
pub(super) fn parse_day_and_time(day: &str, time: &str) -> Option<Nanos> {
    match day.len() == 8 && is_digits(day) {
        true => parse_date(&format!("{}-{}-{} {time}", &day[..4], &day[4..6], &day[6..])),
        false => parse_date(&format!("{day} {time}")),
    }
}

pub(super) fn is_day(text: &str) -> bool {
    parse_day_and_time(text, "00:00").is_some()
}

pub(super) fn is_time_of_day(text: &str) -> bool {
    text.contains(':') && parse_day_and_time("2000-01-01", text).is_some()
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
        ] {
            assert_eq!(parse_date(date), Some(nanos), "{date}");
        }
        for date in ["2023-02-29 00:00:00", "2023-11-16", "2023-11-16 24:00:00", "2023-11-16 06:15:46 PM", "1970-01-01 00:00+01"]
        {
            assert_eq!(parse_date(date), None, "{date}");
        }
    }
}
