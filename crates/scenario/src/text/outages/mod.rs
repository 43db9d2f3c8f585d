//! Parses `outages`, a table of recorded failures, into crashes that last. `rows` reads the table, `nodes` finds the nodes that it
//! names, and this module turns the recorded times into those of the run.

mod nodes;
mod rows;

use super::INCLUDED_BYTES_MAX;
use super::cells::Diagnostic;
use super::cells::clock::{ClockKeys, is_since_1970};
use super::error::ParseResult;
use super::faults::{FaultContext, ParsedFault};
use super::spanned_value::SpannedValue;
use crate::numbers::{format_count, format_nanos};
use crate::plan::{DataContent, FaultAction, FaultEntry, Reading};
use nodes::NodeKeys;
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::{Fault, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::time::{Nanos, Time};
use rows::{NEVER, Outage, OutageChoices, Rows};

/// A scenario that quorate writes lists the outages as faults, and this many fit its size limit.
const OUTAGES_MAX: usize = 100_000;

pub(super) fn parse_outages<'a>(value: &SpannedValue<'a>, context: FaultContext<'_>) -> ParseResult<Vec<ParsedFault<'a>>> {
    let (choices, clock_keys) = (OutageChoices::parse(value)?, ClockKeys::parse(value)?);
    let node_keys = NodeKeys::parse(value, context.cluster)?;
    let source = if value.is_table() { value.require("file")? } else { value.clone() };
    let entries = source.read_file_or_rows(value, INCLUDED_BYTES_MAX, |sheet, warnings| {
        let Rows { mut outages, labels, columns, skipped, count } = rows::read_rows(sheet, &choices, &clock_keys, warnings)?;
        let assignment = node_keys.assign(&labels, context.cluster, warnings)?;
        outages.retain(|outage| !assignment.nodes[outage.label].is_empty());
        let span = to_run_time(&mut outages, &clock_keys)?;
        join_overlaps(&mut outages);
        warnings.extend(late_outages(&outages, span, context.duration));
        outages.retain(|outage| outage.start < context.duration);
        if outages.len() > OUTAGES_MAX {
            let message =
                format!("the run has {} outages, but the limit is {OUTAGES_MAX}; lower duration or speed", outages.len());
            return Err(Diagnostic::new(0..0, message));
        }
        let ranges = outages.iter().flat_map(|outage| assignment.nodes[outage.label].ranges());
        let nodes = NodeSet::from_ranges(ranges.copied()).len();
        let entries: Vec<FaultEntry> =
            outages.iter().map(|outage| to_entry(outage, &assignment.nodes[outage.label], context.duration)).collect();
        let content = DataContent::Outages { span, replayed: entries.len(), nodes, names: assignment.names };
        Ok((entries, Reading { rows: count, columns, skipped, content }))
    })?;
    let with_source = |entry| ParsedFault {
        entry,
        range_width: 0,
        time_value: source.clone(),
        duration_value: source.clone(),
        action_value: source.clone(),
    };
    Ok(entries.into_iter().map(with_source).collect())
}

/// Makes the times count from the origin, at the speed of the replay. Returns the last of them.
fn to_run_time(outages: &mut Vec<Outage>, keys: &ClockKeys) -> Result<Nanos, Diagnostic> {
    let first = outages.iter().map(|outage| outage.start).min();
    let origin = keys.origin.or(first.filter(|first| is_since_1970(*first))).unwrap_or(0);
    outages.retain(|outage| outage.end > origin);
    let convert = |time: Nanos| {
        let scaled = u128::from(time.saturating_sub(origin)) * 1_000_000 / u128::from(keys.speed_ppm.unwrap_or(1_000_000));
        Nanos::try_from(scaled).ok().filter(|_| time != NEVER).unwrap_or(NEVER)
    };
    for outage in outages.iter_mut() {
        outage.start = convert(outage.start);
        outage.end = convert(outage.end).max(outage.start.saturating_add(1));
    }
    let last = outages.iter().map(|outage| if outage.end == NEVER { outage.start } else { outage.end }).max();
    last.ok_or_else(|| Diagnostic::new(0..0, "no outage is left to replay; check \"origin\" and \"names\""))
}

/// Makes one outage of those of a node that overlap or touch, and sorts all by their start.
fn join_overlaps(outages: &mut Vec<Outage>) {
    outages.compact_sort_by_key(|outage| (outage.label, outage.start));
    outages.dedup_by(|later, earlier| {
        let overlaps = later.label == earlier.label && later.start <= earlier.end;
        if overlaps {
            earlier.end = earlier.end.max(later.end);
        }
        overlaps
    });
    outages.compact_sort_by_key(|outage| outage.start);
}

fn late_outages(outages: &[Outage], span: Nanos, run_duration: Nanos) -> Option<Diagnostic> {
    let late_count = outages.iter().filter(|outage| outage.start >= run_duration).count();
    let (late, all) = (format_count(late_count as u64), format_count(outages.len() as u64));
    let problem = format!("the run ends before {late} of the {all} outages, which last until {}", format_nanos(span));
    let advice = format!("raise duration, or multiply speed by {}", span / run_duration + 1);
    (late_count > 0).then(|| Diagnostic::new(0..0, format!("{problem}; {advice}")))
}

fn to_entry(outage: &Outage, nodes: &NodeSet, run_duration: Nanos) -> FaultEntry {
    FaultEntry {
        at: Time(outage.start),
        trigger: None,
        duration: (outage.end <= run_duration).then(|| outage.end - outage.start),
        target: None,
        flapping: None,
        action: FaultAction::Single(Fault::Crash(nodes.clone(), UnsyncedTail::Lost)),
    }
}
