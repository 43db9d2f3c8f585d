//! Parses `trace`, a table of recorded requests that a population of clients replays. `layout` finds the columns, `rows` reads
//! them, `keys` numbers their keys, and this module turns the recorded times into those of the run.

mod keys;
mod layout;
mod rows;
mod unused;

use super::cells::Diagnostic;
use super::cells::clock::ClockKeys;
use super::cells::records::is_json_lines;
use super::cells::source::is_inline;
use super::error::ParseResult;
use super::schema::{types, workload::TRANSACTION_LENGTH};
use super::spanned_value::SpannedValue;
use super::tree::Content;
use super::written::to_json;
use crate::plan::{DataContent, LISTED_ROWS_MAX, Reading, select_rows, with_mean_size};
use keys::KeyName;
pub(super) use keys::{highest_drawn_key, highest_planned_key, number_keys};
use layout::TraceChoices;
use quorate_engine::collections::CompactSort;
use quorate_engine::time::{Nanos, SECOND, format_duration};
use quorate_engine::wire::Wire;
use quorate_engine::workload::{OperationMix, RecordedOperation, RequestTrace};
use rows::{Rows, read_rows};
use std::sync::Arc;
pub(super) use unused::warn_of_unused_data;

/// Maximum size of the file of a trace: 1 GiB.
pub const TRACE_BYTES_MAX: usize = 1 << 30;

/// Times that begin below this count from the start of the recording. Later ones are those of a clock.
pub(crate) const CLOCK_TIME_MIN: Nanos = 60 * SECOND;

/// The words for each operation. The first is the one that quorate writes.
pub(crate) const OPERATION_WORDS: [(RecordedOperation, &[&str]); 3] = [
    (RecordedOperation::Read, &["read", "r", "get", "gets", "head", "options"]),
    (
        RecordedOperation::Update,
        &[
            "update", "write", "w", "set", "add", "replace", "append", "prepend", "cas", "incr", "decr", "put", "post", "patch",
            "insert",
        ],
    ),
    (RecordedOperation::Remove, &["remove", "delete", "del"]),
];

/// Whether a key with this type holds a trace: the path of its file, or its rows.
pub(crate) fn is_trace_key(key: &super::schema::Key) -> bool {
    [types::TRACE.text, types::TRACE_ROWS.text].contains(&key.takes.text)
}

/// Whether `workload.trace` is an editing session, which is JSON. A file that cannot be read counts as one.
pub(super) fn is_editing_session(value: &SpannedValue<'_>) -> bool {
    match value.text() {
        Ok(text) if is_inline(text) => value.inline_json().is_some(),
        Ok(path) => {
            let starts_as_json = |bytes: &[u8]| matches!(bytes.trim_ascii_start().first(), Some(b'{' | b'['));
            let is_session = |bytes: &[u8]| (path.contains(".json") || starts_as_json(bytes)) && !is_json_lines(bytes);
            value.included_up_to(TRACE_BYTES_MAX).map_or(true, |file| is_session(file.bytes()))
        }
        Err(_) => false,
    }
}

/// A trace whose keys are not final until [`number_keys`] has seen all traces of the scenario.
pub(super) struct ParsedTrace<'a> {
    pub(super) trace: Arc<RequestTrace>,
    /// What the keys stand for, by index. Empty if the keys are the recorded numbers.
    key_names: Vec<KeyName<'a>>,
    first_key: Option<u32>,
    value: SpannedValue<'a>,
    /// The scenario's table, without its speed.
    written: serde_json::Value,
    file_name: Option<&'a str>,
}

impl ParsedTrace<'_> {
    /// Whether a scenario that quorate writes refers to the file.
    fn is_long(&self) -> bool {
        self.file_name.is_some() && self.trace.row_count > LISTED_ROWS_MAX
    }

    /// Checks the digest, and completes the reference to the file of a long trace.
    pub(super) fn finish(mut self) -> ParseResult<Arc<RequestTrace>> {
        if self.trace.reference.is_some() {
            return Ok(self.trace);
        }
        let digest = digest(&self.trace);
        if let Some(expected) = self.value.get("digest").filter(|expected| expected.text().ok() != Some(&digest)) {
            return Err(expected.problem(format!("the rows have the digest \"{digest}\"; restore the file, or remove this key")));
        }
        if self.is_long() {
            (self.written["file"], self.written["digest"]) = (self.file_name.into(), digest.into());
            Arc::make_mut(&mut self.trace).reference = Some(self.written.to_string());
        }
        Ok(self.trace)
    }
}

/// Parses a trace. Unless it `is_timed`, the clients have a pace of their own, and the recorded times are unused.
pub(super) fn parse_trace<'a>(value: &SpannedValue<'a>, is_timed: bool) -> ParseResult<ParsedTrace<'a>> {
    let mut timing_keys =
        ["time", "gap", "time-unit", "date-order", "origin", "spread", "speed"].into_iter().filter_map(|key| value.get(key));
    if let Some(key) = timing_keys.find(|key| !is_timed && !matches!(key.node.content, Content::Boolean(false))) {
        return Err(key.problem("has no effect, because \"rate\", \"every\" or \"think\" sets the pace; remove one of the keys"));
    }
    let clock_keys = ClockKeys::parse(value)?;
    let speed_ppm = clock_keys.speed_ppm;
    let mut written = if value.is_table() { to_json(value.node) } else { serde_json::json!({}) };
    written.as_object_mut().and_then(|table| table.shift_remove("speed"));
    if let Some(known) = value.context.files.known_trace(&written.to_string()) {
        let is_same = known.speed_ppm == speed_ppm;
        let trace = if is_same { known.clone() } else { Arc::new(RequestTrace { speed_ppm, ..RequestTrace::clone(known) }) };
        return Ok(ParsedTrace { trace, key_names: Vec::new(), first_key: None, value: value.clone(), written, file_name: None });
    }
    let (choices, spread) = (TraceChoices::parse(value, is_timed)?, value.optional("spread", SpannedValue::boolean)?);
    let source = if value.is_table() { value.require("file")? } else { value.clone() };
    let (trace, key_names) = source.read_file_or_rows(value, TRACE_BYTES_MAX, |sheet, warnings| {
        let Rows { trace, has_gaps, key_names, columns, skipped } = read_rows(sheet, &choices, &clock_keys, warnings)?;
        let trace = RequestTrace { speed_ppm, ..arrange(trace, has_gaps, clock_keys.origin, spread, warnings)? };
        let reading = Reading { rows: trace.row_count as usize, columns, skipped, content: summarize(&trace) };
        Ok(((trace, key_names), reading))
    })?;
    let file_name = source.included_up_to(TRACE_BYTES_MAX).ok().map(|file| file.name());
    let first_key = value.optional("first-key", |first_key| match trace.keys.is_empty() {
        true => Err(first_key.problem("has no effect, because the trace has no column of keys; remove this key")),
        false => first_key.integer(0..=u32::MAX),
    })?;
    Ok(ParsedTrace { trace: Arc::new(trace), key_names, first_key, value: value.clone(), written, file_name })
}

fn summarize(trace: &RequestTrace) -> DataContent {
    let count = |wanted| trace.operations.iter().filter(|operation| **operation == wanted).count() as u64;
    let mut keys = trace.keys.clone();
    keys.sort_unstable();
    keys.dedup();
    DataContent::Requests {
        span: trace.offset(0).zip(trace.offset(trace.row_count as usize - 1)).map(|(first, last)| last - first),
        mix: (!trace.operations.is_empty()).then(|| OPERATION_WORDS.map(|(operation, _)| count(operation))),
        keys: (!keys.is_empty()).then_some(keys.len()),
    }
}

fn digest(trace: &RequestTrace) -> String {
    let operations: Vec<u8> = trace.operations.iter().map(|operation| *operation as u8).collect();
    let columns = ((&trace.times, &operations), (&trace.keys, &trace.sizes), &trace.service_times);
    format!("{:016x}", columns.wire_digest())
}

/// Sorts the rows by time, and makes their times count from the origin.
fn arrange(
    mut trace: RequestTrace,
    has_gaps: bool,
    origin: Option<Nanos>,
    spread: Option<bool>,
    warnings: &mut Vec<Diagnostic>,
) -> Result<RequestTrace, Diagnostic> {
    if !trace.times.is_sorted() {
        let mut order: Vec<u32> = (0..trace.row_count).collect();
        order.compact_sort_by_key(|row| trace.times[*row as usize]);
        trace = select_rows(&trace, &order);
    }
    let clock_time = trace.times.first().copied().filter(|first| !has_gaps && *first >= CLOCK_TIME_MIN);
    let origin = origin.or(clock_time).unwrap_or(0);
    let first_row = trace.times.partition_point(|time| *time < origin) as u32;
    if first_row == trace.row_count {
        return Err(Diagnostic::new(0..0, "every row lies before \"origin\"; write an earlier one"));
    }
    if first_row > 0 {
        trace = select_rows(&trace, &Vec::from_iter(first_row..trace.row_count));
    }
    trace.times.iter_mut().for_each(|time| *time -= origin);
    match spread {
        Some(true) => spread_ties(&mut trace.times),
        None if !has_gaps && is_coarse(&trace.times) => warnings.push(Diagnostic::new(
            0..0,
            format!(
                "most rows share their time, so they arrive in bursts; write spread = true to space them over {}, or spread = false",
                format_duration(resolution(&trace.times))
            ),
        )),
        _ => {}
    }
    Ok(with_mean_size(trace))
}

/// Whether most rows have the time of the row before.
pub(crate) fn is_coarse(times: &[Nanos]) -> bool {
    2 * times.windows(2).filter(|pair| pair[0] == pair[1]).count() > times.len()
}

/// The tick of the clock that recorded these ascending times: the greatest common divisor of their gaps, or else a second.
fn resolution(times: &[Nanos]) -> Nanos {
    let common_divisor = |mut first: Nanos, mut second: Nanos| {
        while second > 0 {
            (first, second) = (second, first % second);
        }
        first
    };
    let divisor = times.windows(2).map(|pair| pair[1] - pair[0]).fold(0, common_divisor);
    if divisor == 0 { SECOND } else { divisor }
}

/// Spaces the rows of each time evenly over one tick.
fn spread_ties(times: &mut [Nanos]) {
    let tick = u128::from(resolution(times));
    for tied in times.chunk_by_mut(|first, second| first == second) {
        let count = tied.len() as u128;
        tied.iter_mut().zip(0..).for_each(|(time, index)| *time = time.saturating_add((tick * index / count) as Nanos));
    }
}

/// The mix of clients that replay the trace, unless it is the usual default. Its weights say only which operations occur.
pub(super) fn implied_mix(trace: &RequestTrace) -> Option<OperationMix> {
    let empty = OperationMix { transaction_length: TRANSACTION_LENGTH.default(), ..OperationMix::EMPTY };
    if trace.operations.is_empty() {
        return (!trace.keys.is_empty()).then_some(OperationMix { reads: 1, ..empty });
    }
    let [reads, updates, removes] = OPERATION_WORDS.map(|(operation, _)| u32::from(trace.operations.contains(&operation)));
    Some(OperationMix { reads, updates, removes, ..empty })
}

/// Fails if a key of the population's `entry` asks for something that the trace decides.
pub(super) fn check_entry(entry: &SpannedValue<'_>, trace: &RequestTrace, mix: &OperationMix) -> ParseResult<()> {
    for (key, column, is_recorded) in
        [("mix", "operation", !trace.operations.is_empty()), ("keys", "key", !trace.keys.is_empty())]
    {
        if let Some(value) = entry.get(key).filter(|_| is_recorded) {
            let advice = match value.get("first") {
                Some(first) => {
                    format!("for a range of their own, remove this key and write first-key = {} in \"trace\"", first.describe())
                }
                None => format!("remove this key, or write {column} = false in \"trace\""),
            };
            return Err(value.problem(format!("has no effect, because the trace has the {column} of each row; {advice}")));
        }
    }
    let has_others = OperationMix { reads: 0, updates: 0, removes: 0, cas: 0, ..*mix }.weights().iter().any(|weight| *weight > 0);
    if has_others && !trace.keys.is_empty() {
        return Err(
            entry.problem_at("mix", "the keys of a trace serve only reads, updates, removes and cas; remove the other weights")
        );
    }
    Ok(())
}
