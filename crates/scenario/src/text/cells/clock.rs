//! Finds out how a table writes its times, and parses the keys that turn them into times of the run.

use super::columns::{Column, DAY, Measure};
use super::dates::{DateOrder, ORDERS, day_part, needs_order, parse_compact_date, parse_date, parse_day, parse_midnight};
use super::numbers::{expand_exponent, header_words, parse_scaled};
use super::records::{Records, cell_at};
use super::{Cell, Diagnostic};
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::Content;
use crate::units::quoted;
use jiff::civil::Date;
use quorate_engine::collections::HashSet;
use quorate_engine::time::{Nanos, SECOND};

/// Spreadsheets count days from 1899-12-30, which is this long before 1970.
pub(super) const SERIAL_EPOCH: Nanos = 25_569 * DAY;

/// The keys that traces and outages share.
#[derive(Clone, Copy)]
pub(crate) struct ClockKeys {
    order: Option<DateOrder>,
    pub(crate) origin: Option<Nanos>,
    /// In millionths of the recorded speed. `None`: as recorded.
    pub(crate) speed_ppm: Option<u64>,
}

/// How the times of a table are read.
#[derive(Clone, Copy)]
pub(crate) struct Clock {
    pub(super) order: DateOrder,
    /// The unit of times for which nothing states one, if it is known before the first row.
    pub(super) unit: Option<Nanos>,
    /// Whether numbers of days are the serial dates of a spreadsheet.
    pub(super) has_serial_dates: bool,
}

impl ClockKeys {
    pub(in crate::text) fn parse(value: &SpannedValue<'_>) -> ParseResult<ClockKeys> {
        Ok(ClockKeys {
            order: value.optional("date-order", |order| order.choice(&ORDERS))?,
            origin: value.optional("origin", parse_origin)?,
            speed_ppm: value.optional("speed", parse_speed)?.filter(|speed_ppm| *speed_ppm != 1_000_000),
        })
    }

    pub(crate) fn detect(
        &self,
        records: &Records<'_>,
        columns: &[Option<Column>],
        may_guess: bool,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Clock, Diagnostic> {
        let times: Vec<&Column> =
            columns.iter().flatten().filter(|column| matches!(column.role.measure, Measure::Instant(_))).collect();
        let order = self.order.map_or_else(|| self.detect_order(records, &times, warnings), Ok)?;
        let mut clock = Clock { order, unit: None, has_serial_dates: false };
        let values = times.iter().flat_map(|column| records.first_values(column.index));
        let (Some(column), Some(first)) = (times.first(), values.clone().next()) else { return Ok(clock) };
        let serial_dates: Vec<SerialDate> = values.map(SerialDate::parse).collect::<Option<_>>().unwrap_or_default();
        let has_decimals = |count: usize| serial_dates.iter().any(|date| date.decimals >= count);
        if column.unit.is_some() {
            clock.has_serial_dates = column.counts_days && !serial_dates.is_empty() && self.origin.is_none_or(is_since_1970);
        } else if may_guess && has_decimals(6) && serial_dates.iter().all(SerialDate::is_on_tick) {
            (clock.unit, clock.has_serial_dates) = (Some(DAY), true);
        } else if has_decimals(5) {
            let problem = format!("{} counts as seconds, but may be a spreadsheet's date, which counts days", quoted(first.text));
            warnings.push(first.diagnostic(format!("{problem}; write time-unit = \"d\" or \"s\"")));
        } else if let Some(word) = header_words(records.header(column.index)).pop()
            && column.role.measure.unit(&word).is_some()
            && first.text.parse::<f64>().is_ok()
        {
            let message = format!("the unit in this header is not applied; write time-unit = {} or \"s\"", quoted(&word));
            warnings.push(records.first_row()[column.index].diagnostic(message));
        }
        Ok(clock)
    }

    /// Finds the order in which every day of the file exists. Several may fit, if they give the same distances between the days.
    fn detect_order(
        &self,
        records: &Records<'_>,
        times: &[&Column],
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<DateOrder, Diagnostic> {
        let columns = || times.iter().map(|column| column.split_time.map_or(column.index, |[day, _]| day));
        let mut first_values = columns().flat_map(|index| records.first_values(index));
        let Some(first) = first_values.find(|cell| needs_order(day_part(cell.text))) else { return Ok(DateOrder::Day) };
        let (mut days, mut seen) = (vec![day_part(first.text)], HashSet::default());
        records.for_each(&mut Vec::new(), |row| {
            let found = columns().map(|index| day_part(cell_at(row, index).text));
            days.extend(found.filter(|day| seen.insert(*day)));
            Ok(())
        })?;
        // The reader of the rows reports a day that exists in no order.
        days.retain(|day| ORDERS.iter().any(|(_, order)| parse_day(day, *order).is_some()));
        let readings = Vec::from_iter(ORDERS.into_iter().filter_map(|(word, order)| DayReading::of(&days, word, order)));
        let Some((reading, others)) = readings.split_first() else { return Ok(DateOrder::Day) };
        // Points nearly always follow a day, so the year may be first only if that brings the days closer together.
        let is_plausible = |other: &DayReading| !days[0].contains('.') || other.span() < reading.span();
        let differs =
            |other: &DayReading| other.distances != reading.distances || self.origin.is_some() && other.first != reading.first;
        let rivals = Vec::from_iter(others.iter().filter(|other| is_plausible(other) && differs(other)));
        if !rivals.is_empty() {
            let describe = |reading: &DayReading| format!("date-order = \"{}\" for {}", reading.word, reading.first);
            let advice = Vec::from_iter([reading].into_iter().chain(rivals).map(describe)).join(", or ");
            warnings.push(first.diagnostic(format!("{} is ambiguous; add {advice}", quoted(first.text))).into_ambiguity());
        }
        Ok(reading.order)
    }
}

/// The distinct days of a file, in one order.
struct DayReading {
    word: &'static str,
    order: DateOrder,
    first: Date,
    /// The hours from the first day to each.
    distances: Vec<i64>,
}

impl DayReading {
    /// `None` if a day does not exist in this order.
    fn of(days: &[&str], word: &'static str, order: DateOrder) -> Option<DayReading> {
        let first = parse_day(days.first()?, order)?;
        let distances = days.iter().map(|day| Some(parse_day(day, order)?.duration_since(first).as_hours()));
        Some(DayReading { word, order, first, distances: distances.collect::<Option<_>>()? })
    }

    fn span(&self) -> Option<i64> {
        Some(self.distances.iter().max()? - self.distances.iter().min()?)
    }
}

/// Whether a time is so late that it must be a date: ten years.
pub(crate) fn is_since_1970(time: Nanos) -> bool {
    time >= 3_650 * DAY
}

/// A number that would be a date from 1982 to 2064 in a spreadsheet.
struct SerialDate {
    nanos: Nanos,
    decimals: usize,
}

impl SerialDate {
    fn parse(cell: &Cell<'_>) -> Option<SerialDate> {
        let number = cell.text.replace(',', ".");
        let nanos = parse_scaled(&number, DAY).filter(|nanos| (30_000 * DAY..60_000 * DAY).contains(nanos))?;
        Some(SerialDate { nanos, decimals: number.split_once('.').map_or(0, |(_, fraction)| fraction.len()) })
    }

    /// Whether the number is a whole second or millisecond, rounded to its decimals. Few numbers of seconds are, read as days.
    fn is_on_tick(&self) -> bool {
        let tick = if self.decimals >= 10 { SECOND / 1_000 } else { SECOND };
        let error = DAY / 10u64.pow(self.decimals.min(10) as u32);
        (self.nanos % tick).min(tick - self.nanos % tick) <= error
    }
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

fn parse_speed(value: &SpannedValue<'_>) -> ParseResult<u64> {
    match value.number()? {
        speed if (1e-6..=1e9).contains(&speed) => Ok(libm::round(speed * 1e6) as u64),
        _ => Err(value.problem(format!("{} is out of range; write a factor from 0.000001 to 1e9, such as 2", value.describe()))),
    }
}

fn parse_origin(value: &SpannedValue<'_>) -> ParseResult<Nanos> {
    let (Content::Text(text) | Content::Date(text)) = &value.node.content else { return value.duration() };
    let order = DateOrder::Day;
    let date = parse_date(text, order).or_else(|| parse_compact_date(text)).or_else(|| parse_midnight(text, order));
    let day = day_part(text);
    match date {
        _ if needs_order(day) && !day.contains('.') => Err(value.problem("write the year first, as in 2023-11-16 18:15:46")),
        Some(date) => Ok(date),
        None => value.duration(),
    }
}
