//! Reads a matrix file that has one row for each pair of regions, such as `from,to,rtt_ms`.

use super::file::{Measurements, ValueFormat, is_name};
use crate::text::cells::latencies::{find_latencies, has_word};
use crate::text::cells::numbers::{NumberFormat, is_digits, is_missing};
use crate::text::cells::records::{Records, cell_at, summary_warning};
use crate::text::cells::values::is_number;
use crate::text::cells::{self, Cell, ColumnChoice, Diagnostic, Repeated, refuse_error_value};
use crate::text::regions::{REGIONS_MAX, normalize_region_name};
use crate::units::quoted;
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::latency::Distribution;

const SENDER_WORDS: [&str; 5] = ["from", "src", "source", "sender", "origin"];
const RECEIVER_WORDS: [&str; 6] = ["to", "dst", "dest", "destination", "receiver", "target"];

/// The columns of the two regions.
pub(super) struct PairLayout {
    has_header: bool,
    from: usize,
    to: usize,
}

impl PairLayout {
    /// `None` unless the header names senders and receivers, or the rows begin with two names. No row of a square does that.
    pub(super) fn detect(records: &Records<'_>) -> Option<PairLayout> {
        let rows = &records.first_rows()[..records.first_rows().len().min(3)];
        let (first_row, last_row) = (rows.first()?, rows.last()?);
        let position = |wanted: &[&str]| first_row.iter().position(|cell| has_word(cell.text, wanted));
        let named = position(&SENDER_WORDS).zip(position(&RECEIVER_WORDS)).filter(|(from, to)| from != to);
        // The regions of a square may have such names too, but then the first of them labels a row.
        let labels_row = |index: usize| rows[1..].iter().any(|row| row[0].text == first_row[index].text);
        if let Some((from, to)) = named.filter(|(from, to)| !labels_row(*from) && !labels_row(*to)) {
            return Some(PairLayout { has_header: true, from, to });
        }
        let from = cells::unnamed_columns(first_row);
        let has_two_names = |row: &Vec<Cell<'_>>| row.len() > from + 2 && is_name(&row[from]) && is_name(&row[from + 1]);
        let is_pairs = rows.iter().all(has_two_names) && !last_row[from + 2..].iter().all(is_name);
        let has_header = first_row.get(from + 2).is_some_and(is_name) && first_row[from + 2..].iter().all(is_name);
        (is_pairs && rows.len() > usize::from(has_header)).then_some(PairLayout { has_header, from, to: from + 1 })
    }

    /// Whether the first pair has a latency.
    pub(super) fn has_latencies(&self, records: &mut Records<'_>, column: Option<&ColumnChoice>) -> bool {
        records.has_header = self.has_header;
        let found = find_latencies(records, column, &[self.from, self.to]).ok().zip(records.first_record());
        found.map(|(index, row)| cell_at(row, index).text).is_some_and(|text| is_number(text) || is_missing(text))
    }

    /// `figures` and `column` are the scenario's keys.
    pub(super) fn read(
        &self,
        mut records: Records<'_>,
        figures: Option<ValueFormat>,
        column: Option<&ColumnChoice>,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Measurements, Diagnostic> {
        records.has_header = self.has_header;
        let column = find_latencies(&records, column, &[self.from, self.to])?;
        let format = self.format(&records.first_row()[column], figures)?;
        let mut labels: Vec<String> = Vec::new();
        let mut values: ChunkMap<(usize, usize), Vec<Cell<'_>>> = ChunkMap::new();
        let (mut repeats, mut summaries) = (Repeated::default(), Repeated::default());
        records.for_each(warnings, |row| {
            if row.len() <= self.from.max(self.to).max(column) {
                let message = format!("expected {} cells, as in the first row, found {}", records.first_row().len(), row.len());
                return Err(row[0].diagnostic(message));
            }
            if let Some(warning) = summary_warning(row).filter(|_| row[self.from].text.is_empty() || row[self.to].text.is_empty())
            {
                summaries.add(|| warning);
                return Ok(());
            }
            let pair = (label_index(&mut labels, &row[self.from])?, label_index(&mut labels, &row[self.to])?);
            let cells = values.entry(pair).or_default();
            let describe_pair = || format!("from {} to {}", quoted(row[self.from].text), quoted(row[self.to].text));
            if cells.len() == Distribution::SAMPLES_MAX {
                return Err(row[0].diagnostic(format!("too many rows {}; keep at most {}", describe_pair(), cells.len())));
            } else if !cells.is_empty() {
                let advice = "add repeats = \"median\" to the matrix, or repeats = \"samples\" to draw from them";
                repeats.add(|| row[0].diagnostic(format!("a second row {}, so the median applies; {advice}", describe_pair())));
            }
            cells.push(row[column].clone());
            Ok(())
        })?;
        warnings.extend(summaries.into_warning());
        let numbers = NumberFormat::detect(values.values().flatten(), records.separator, warnings)?;
        // Numbers stand for the regions or nodes in their order.
        let mut order: Vec<usize> = (0..labels.len()).collect();
        if labels.iter().all(|label| is_digits(label)) {
            order.compact_sort_by_key(|index| labels[*index].parse::<u64>().ok());
        }
        let latencies = |from: usize, to: usize| -> Result<Vec<_>, _> {
            values
                .get(&(from, to))
                .into_iter()
                .flatten()
                .filter_map(|cell| format.parse_value(cell, &numbers).transpose())
                .collect()
        };
        Ok(Measurements {
            regions: order.iter().map(|index| labels[*index].clone()).collect(),
            one_way: order.iter().map(|from| order.iter().map(|to| latencies(*from, *to)).collect()).collect::<Result<_, _>>()?,
            format,
            row_count: values.values().map(Vec::len).sum(),
            pair_columns: Some(records.usage(&[("from", self.from), ("to", self.to), ("latency", column)])),
            skipped: records.skipped(),
            repeats: repeats.into_warning(),
        })
    }

    fn format(&self, header: &Cell<'_>, figures: Option<ValueFormat>) -> Result<ValueFormat, Diagnostic> {
        match figures {
            Some(format) if self.has_header => format.check_corner(header).map(|()| format),
            Some(format) => Ok(format),
            None => ValueFormat::of_header(header.text).map_err(|_| {
                header.diagnostic(
                    "the kind and unit of the values are unknown; add figures = \"rtt ms\" or \"one-way ms\" to the matrix",
                )
            }),
        }
    }
}

fn label_index(labels: &mut Vec<String>, cell: &Cell<'_>) -> Result<usize, Diagnostic> {
    refuse_error_value(cell)?;
    let label = normalize_region_name(cell.text);
    match labels.iter().position(|known| *known == label) {
        Some(index) => Ok(index),
        None if label.is_empty() => Err(cell.diagnostic("the region is missing; write it, or remove the row")),
        None if labels.len() == REGIONS_MAX => Err(cell.diagnostic(format!("too many regions; keep at most {REGIONS_MAX}"))),
        None => {
            labels.push(label);
            Ok(labels.len() - 1)
        }
    }
}
