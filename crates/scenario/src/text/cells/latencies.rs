//! Finds the column of latencies in a table, and reads their unit and their kind from its header.

use super::numbers::{self, header_words, is_missing, split_unit, starts_with_digit, time_unit, words};
use super::records::Records;
use super::{ColumnChoice, Diagnostic};
use crate::units::quoted;

const LATENCY_WORDS: [&str; 6] = ["rtt", "latency", "delay", "ping", "trip", "way"];
const DURATION_WORDS: [&str; 7] = ["latencies", "roundtrip", "oneway", "owd", "duration", "elapsed", "response"];
const TIME_WORDS: [&str; 9] = ["timestamp", "ts", "stamp", "date", "epoch", "start", "end", "at", "t"];

pub(crate) fn has_word(header: &str, wanted: &[&str]) -> bool {
    words(header).any(|word| wanted.iter().any(|wanted| word.eq_ignore_ascii_case(wanted)))
}

fn has_part(header: &str, wanted: &[&str]) -> bool {
    header_words(header).iter().any(|word| wanted.contains(&word.as_str()))
}

pub(crate) fn names_latency(header: &str) -> bool {
    has_part(header, &LATENCY_WORDS) || has_part(header, &DURATION_WORDS)
}

/// Whether the header names round trips. `None` if it names neither those nor one-way latencies.
pub(crate) fn names_round_trips(header: &str) -> Option<bool> {
    let is_one_way = has_part(header, &["way", "oneway", "owd", "half"]) || header.contains("/2");
    let is_round_trip = has_part(header, &["rtt", "rtts", "trip", "roundtrip", "ping"]);
    (is_one_way || is_round_trip).then_some(!is_one_way)
}

/// The column that the scenario has chosen, or else the only one that is not `taken`, is named like a latency, or has a unit of time.
pub(crate) fn find_latencies(records: &Records<'_>, choice: Option<&ColumnChoice>, taken: &[usize]) -> Result<usize, Diagnostic> {
    if let Some(choice) = choice {
        return choice.find(records.first_row(), "column");
    }
    let values = |index: usize| records.first_values(index).map(|cell| cell.text).filter(|text| !is_missing(text));
    let is_number = |text: &str| starts_with_digit(text) && split_unit(text).0.replace(',', "").parse::<f64>().is_ok();
    let has_numbers = |index: usize| values(index).any(is_number);
    let is_clock = |index: usize| {
        let numbers: Vec<f64> = values(index).filter_map(|text| text.replace(',', ".").parse().ok()).collect();
        has_part(records.header(index), &TIME_WORDS)
            || numbers.len() > 2 && numbers.is_sorted() && has_part(records.header(index), &["time"])
    };
    let has_unit = |index: usize| {
        header_unit(records.header(index)).is_ok_and(|unit| unit.is_some())
            || values(index).any(|text| time_unit(split_unit(text).1).is_some())
    };
    let rules: [&dyn Fn(usize) -> bool; 5] = [
        &|index| !records.first_row()[index].text.is_empty(),
        &|index| has_word(records.first_row()[index].text, &LATENCY_WORDS) && (has_numbers(index) || !taken.is_empty()),
        &|index| {
            has_numbers(index) && names_latency(records.header(index)) && !has_part(records.header(index), &["id", "seq", "code"])
        },
        &|index| has_numbers(index) && has_unit(index) && !is_clock(index),
        &|index| names_latency(records.header(index)),
    ];
    let free = records.columns().filter(|index| !taken.contains(index));
    let found = rules.map(|rule| Vec::from_iter(free.clone().filter(|index| rule(*index))));
    // A unit alone does not decide among several columns that are named like latencies.
    let decisive = if found[2].is_empty() { &found[..] } else { &found[..3] };
    if let Some(only) = decisive.iter().find(|found| found.len() == 1) {
        return Ok(only[0]);
    }
    let numeric = Vec::from_iter(free.filter(|index| has_numbers(*index)));
    let candidates = [&found[2], &found[3], &numeric].into_iter().find(|found| !found.is_empty()).unwrap_or(&found[0]);
    let choices: Vec<String> = candidates.iter().take(8).map(|index| records.choice(*index)).collect();
    let advice = if choices.is_empty() { "its name or number".to_string() } else { choices.join(" or ") };
    let needs_unit = taken.is_empty() && !candidates.iter().any(|index| has_unit(*index));
    let unit = if needs_unit { ", and a unit such as unit = \"ms\"" } else { "" };
    let message = format!("the column of the latencies is unknown; add column = {advice} beside \"file\"{unit}");
    Err(records.first_row()[0].diagnostic(message))
}

/// Extracts the unit from a header, as in `latency_ms` or `rtt [us]`. Fails if it is ambiguous or scaled.
pub(crate) fn header_unit(header: &str) -> Result<Option<&'static str>, String> {
    let mut words = words(header);
    let last_word = words.next_back().unwrap_or_default();
    let ambiguous =
        || Err(format!("the unit of {} is ambiguous; write latency_ms, or a unit on each line, such as 12.5m", quoted(header)));
    let unit = match time_unit(last_word) {
        _ if last_word.eq_ignore_ascii_case("m") => return ambiguous(),
        _ if last_word.eq_ignore_ascii_case("h") => Some("h"),
        // In `rtt ms eu-us`, the last word is a region.
        Some("us") if header.ends_with("us") && words.clone().any(|word| matches!(time_unit(word), Some("ns" | "ms"))) => {
            return ambiguous();
        }
        // A first line such as `<1 ms` is a sample.
        _ if words.clone().next().is_some() && words.clone().all(numbers::is_digits) => None,
        None => header_words(header).last().and_then(|word| time_unit(word)),
        unit => unit,
    };
    match unit {
        Some(unit) if is_scaled(header, words.next_back().unwrap_or_default()) => {
            Err(format!("the values under {} are not plain {unit}; convert them, and write latency_{unit}", quoted(header)))
        }
        unit => Ok(unit),
    }
}

/// Whether the word before the unit makes it a multiple or a rate, as in `rtt (0.1 ms)`, `x1000 ns` or `requests per s`.
fn is_scaled(header: &str, word: &str) -> bool {
    let is_multiple = match header.rsplit_once(['(', '[']) {
        Some((_, inside)) => {
            let mut factor = words(inside).rev().skip(1).peekable();
            factor.peek().is_some() && factor.all(|word| numbers::is_digits(word.trim_start_matches('x')))
        }
        None => ["10", "100", "1000"].contains(&word.trim_start_matches('x')) && !header.contains('_'),
    };
    let is_rate = word == "per" || ["ops", "req", "requests"].contains(&&*word.to_lowercase()) && header.contains('/');
    is_multiple || is_rate
}
