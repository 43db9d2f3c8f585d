//! Reads a matrix file that has one row for each pair of regions, such as `from,to,rtt_ms`.

use super::file::{Measurements, ValueFormat, is_name};
use crate::text::cells::numbers::{NumberFormat, is_digits, words};
use crate::text::cells::{self, Cell, ColumnChoice, Diagnostic, Shape};
use crate::text::regions::{REGIONS_MAX, normalize_region_name};
use crate::units::quoted;
use quorate_engine::collections::{ChunkMap, CompactSort};

const SENDER_WORDS: [&str; 5] = ["from", "src", "source", "sender", "origin"];
const RECEIVER_WORDS: [&str; 6] = ["to", "dst", "dest", "destination", "receiver", "target"];
const LATENCY_WORDS: [&str; 6] = ["rtt", "latency", "delay", "ping", "trip", "way"];

/// The columns of the two regions.
pub(super) struct PairLayout<'a> {
    first_row: Vec<Cell<'a>>,
    has_header: bool,
    from: usize,
    to: usize,
}

fn has_word(cell: &Cell<'_>, wanted: &[&str]) -> bool {
    words(cell.text).any(|word| wanted.iter().any(|wanted| word.eq_ignore_ascii_case(wanted)))
}

impl<'a> PairLayout<'a> {
    /// `None` unless the header names senders and receivers, or the rows begin with two names. No row of a square does that.
    pub(super) fn detect(text: &'a str) -> Option<PairLayout<'a>> {
        let (rows, _) = cells::first_records(text, Shape::Grid, 3).ok()?;
        let (first_row, last_row) = (rows.first()?.clone(), rows.last()?);
        let position = |wanted: &[&str]| first_row.iter().position(|cell| has_word(cell, wanted));
        let named = position(&SENDER_WORDS).zip(position(&RECEIVER_WORDS)).filter(|(from, to)| from != to);
        // The regions of a square may have such names too, but then the first of them labels a row.
        let labels_row = |index: usize| rows[1..].iter().any(|row| row[0].text == first_row[index].text);
        if let Some((from, to)) = named.filter(|(from, to)| !labels_row(*from) && !labels_row(*to)) {
            return Some(PairLayout { first_row, has_header: true, from, to });
        }
        let from = cells::unnamed_columns(&first_row);
        let has_two_names = |row: &Vec<Cell<'_>>| row.len() > from + 2 && is_name(&row[from]) && is_name(&row[from + 1]);
        let is_pairs = rows.iter().all(has_two_names) && !last_row[from + 2..].iter().all(is_name);
        let has_header = first_row.get(from + 2).is_some_and(is_name) && first_row[from + 2..].iter().all(is_name);
        (is_pairs && rows.len() > usize::from(has_header)).then_some(PairLayout { first_row, has_header, from, to: from + 1 })
    }

    /// `figures` and `column` are the scenario's keys.
    pub(super) fn read(
        &self,
        text: &'a str,
        figures: Option<ValueFormat>,
        column: Option<&ColumnChoice>,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Measurements, Diagnostic> {
        let column = column.map_or_else(|| self.find_latencies(), |column| column.find(&self.first_row, "column"))?;
        let format = self.format(&self.first_row[column], figures)?;
        let mut labels: Vec<String> = Vec::new();
        let mut values: ChunkMap<(usize, usize), Cell<'a>> = ChunkMap::new();
        let mut is_header = self.has_header;
        let separator = cells::for_each_row(text, Shape::Grid, warnings, |row| {
            if std::mem::take(&mut is_header) {
                return Ok(());
            }
            if row.len() <= self.from.max(self.to).max(column) || cells::trimmed(row).len() > self.first_row.len() {
                let message = format!("expected {} cells, as in the first row, found {}", self.first_row.len(), row.len());
                return Err(row[0].diagnostic(message));
            }
            let pair = (label_index(&mut labels, &row[self.from])?, label_index(&mut labels, &row[self.to])?);
            if values.insert(pair, row[column].clone()).is_some() {
                let (from, to) = (quoted(row[self.from].text), quoted(row[self.to].text));
                return Err(row[0].diagnostic(format!("a second row from {from} to {to}; keep one, such as their median")));
            }
            Ok(())
        })?;
        let numbers = NumberFormat::detect(values.values(), separator, warnings)?;
        // Numbers stand for the regions or nodes in their order.
        let mut order: Vec<usize> = (0..labels.len()).collect();
        if labels.iter().all(|label| is_digits(label)) {
            order.compact_sort_by_key(|index| labels[*index].parse::<u64>().ok());
        }
        let latency =
            |from: usize, to: usize| values.get(&(from, to)).map_or(Ok(None), |cell| format.parse_value(cell, &numbers));
        let one_way = order.iter().map(|from| order.iter().map(|to| latency(*from, *to)).collect()).collect::<Result<_, _>>()?;
        Ok(Measurements { regions: order.iter().map(|index| labels[*index].clone()).collect(), one_way, has_pair_rows: true })
    }

    /// The only column of values, or else the only one whose name speaks of latency.
    fn find_latencies(&self) -> Result<usize, Diagnostic> {
        let row = &self.first_row;
        let mut columns: Vec<usize> = (0..row.len()).filter(|index| ![self.from, self.to].contains(index)).collect();
        columns.retain(|index| !row[*index].text.is_empty());
        if columns.len() > 1 {
            columns.retain(|index| has_word(&row[*index], &LATENCY_WORDS));
        }
        match columns[..] {
            [only] => Ok(only),
            _ => Err(row[0].diagnostic(
                "this file has a row for each pair of regions; add column = the name or number of its latencies to the matrix",
            )),
        }
    }

    fn format(&self, header: &Cell<'_>, figures: Option<ValueFormat>) -> Result<ValueFormat, Diagnostic> {
        match figures {
            Some(format) if self.has_header => format.check_corner(header).map(|()| format),
            Some(format) => Ok(format),
            None => ValueFormat::parse(header.text).map_err(|_| {
                header.diagnostic(
                    "the kind and unit of the values are unknown; add figures = \"rtt ms\" or \"one-way ms\" to the matrix",
                )
            }),
        }
    }
}

fn label_index(labels: &mut Vec<String>, cell: &Cell<'_>) -> Result<usize, Diagnostic> {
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
