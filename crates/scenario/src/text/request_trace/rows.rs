//! Reads the rows of a trace into columns, one row at a time.

use super::keys::{KeyName, KeyNames};
use super::layout::{GAP, Layout, TraceChoices};
use crate::plan::{ColumnUsage, Skipped};
use crate::text::cells::clock::ClockKeys;
use crate::text::cells::columns::used_columns;
use crate::text::cells::fields::{Field, read_fields};
use crate::text::cells::records::summary_warning;
use crate::text::cells::{Cell, Diagnostic, Repeated, Sheet};
use crate::units::quoted;
use quorate_engine::time::Nanos;
use quorate_engine::workload::{RecordedOperation, RequestTrace};

/// The rows in the order of the file, with the times as recorded.
pub(super) struct Rows<'a> {
    pub(super) trace: RequestTrace,
    /// Whether the times are sums of gaps.
    pub(super) has_gaps: bool,
    /// What the keys stand for, unless they are all numbers.
    pub(super) key_names: Vec<KeyName<'a>>,
    pub(super) columns: ColumnUsage,
    pub(super) skipped: Skipped,
}

pub(super) fn read_rows<'a>(
    sheet: Sheet<'a>,
    choices: &TraceChoices,
    clock_keys: &ClockKeys,
    warnings: &mut Vec<Diagnostic>,
) -> Result<Rows<'a>, Diagnostic> {
    let Layout { records, columns, may_guess } = choices.layout(sheet, warnings)?;
    let clock = clock_keys.detect(&records, &columns, may_guess, warnings)?;
    let Reader { mut trace, key_names, unsorted, summaries, .. } =
        read_fields(&records, &columns, clock, warnings, |reader: &mut Reader<'a>, fields, row| {
            reader.add_row(choices, fields, row)
        })?;
    if trace.row_count == 0 {
        return Err(records.first_row()[0].diagnostic("the trace has no rows to replay"));
    }
    warnings.extend([unsorted, summaries].into_iter().filter_map(Repeated::into_warning));
    trace.times.shrink_to_fit();
    trace.operations.shrink_to_fit();
    trace.keys.shrink_to_fit();
    trace.sizes.shrink_to_fit();
    trace.service_times.shrink_to_fit();
    let usage = records.usage(&used_columns(&columns));
    Ok(Rows { trace, has_gaps: columns[GAP].is_some(), key_names, columns: usage, skipped: records.skipped() })
}

#[derive(Default)]
struct Reader<'a> {
    trace: RequestTrace,
    /// The latest time so far, or the sum of the gaps.
    clock: Nanos,
    key_indices: KeyNames<'a>,
    key_names: Vec<KeyName<'a>>,
    unsorted: Repeated,
    summaries: Repeated,
}

impl<'a> Reader<'a> {
    fn add_row(
        &mut self,
        choices: &TraceChoices,
        fields: &mut [Option<Field<'a>>; 6],
        row: &[Cell<'a>],
    ) -> Result<(), Diagnostic> {
        let [times, gaps, operations, keys, sizes, service_times] = fields;
        let (mut time, mut is_read) = (None, false);
        if let Some(field) = times {
            let recorded = match field.time(row) {
                Ok(time) => time,
                Err(error) => {
                    let warning = summary_warning(row).ok_or(error)?;
                    self.summaries.add(|| warning);
                    return Ok(());
                }
            };
            if recorded < self.clock {
                self.unsorted
                    .add(|| field.cell(row).diagnostic("this row is earlier than one before it, and is replayed at its time"));
            }
            (time, self.clock) = (Some(recorded), self.clock.max(recorded));
        }
        if let Some(field) = gaps {
            self.clock = self.clock.saturating_add(field.number(row)?);
            time = Some(self.clock);
        }
        if let Some(field) = operations {
            let cell = field.require(row)?;
            let Some(operation) = choices.meaning(cell.text).ok_or_else(|| unknown_operation(&cell))? else { return Ok(()) };
            is_read = operation != RecordedOperation::Update;
            self.trace.operations.push(operation);
        }
        if let Some(field) = keys {
            self.key_indices.push(field.require(row)?.text, &mut self.trace.keys, &mut self.key_names);
        }
        if let Some(field) = sizes {
            let cell = field.cell(row);
            // Many traces have no size for a request that carries no value.
            let size = if is_read && ["", "-"].contains(&cell.text) { 0 } else { field.number(row)? };
            self.trace
                .sizes
                .push(u32::try_from(size).map_err(|_| cell.diagnostic("this size is too large; write less than 4 GiB"))?);
        }
        if let Some(field) = service_times {
            self.trace.service_times.push(field.number(row)?);
        }
        self.trace.times.extend(time);
        self.trace.row_count += 1;
        Ok(())
    }
}

fn unknown_operation(cell: &Cell<'_>) -> Diagnostic {
    let word = quoted(cell.text);
    cell.diagnostic(format!(
        "unknown operation {word}; add reads = [{word}] to the trace, or list it in updates, removes or skip"
    ))
}
