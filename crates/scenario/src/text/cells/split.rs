//! Splits one row into cells. The parser of `csv` finds the end of each cell, and the cells borrow their text from the file.

use super::numbers::{is_unit, starts_with_digit};
use super::{Cell, Diagnostic, SPACES, cell_in, joined};
use csv_core::{ReadFieldResult, ReaderBuilder, Terminator};

/// Maximum number of cells in a row: the width of a sheet in Excel.
const CELLS_MAX: usize = 1 << 14;

/// Maximum length of a row: 1 MiB.
const ROW_BYTES_MAX: usize = 1 << 20;

/// The delimiter of a single column. This byte never occurs in UTF-8.
const NO_DELIMITER: u8 = 0xff;

const UNCLOSED_QUOTE: &str = "this quoted cell never ends; add \" after it";

pub(super) struct Splitter<'a> {
    text: &'a str,
    separator: Option<char>,
    parser: csv_core::Reader,
    /// Receives the parser's copy of a cell, which nobody reads.
    scratch: [u8; 256],
}

impl<'a> Splitter<'a> {
    pub(super) fn new(text: &'a str, separator: Option<char>) -> Splitter<'a> {
        assert!(separator.is_none_or(|separator| separator.is_ascii()), "the separator {separator:?} must be one byte");
        let delimiter = separator.map_or(NO_DELIMITER, |separator| separator as u8);
        let parser = ReaderBuilder::new().delimiter(delimiter).terminator(Terminator::Any(b'\n')).build();
        Splitter { text, separator, parser, scratch: [0; 256] }
    }

    /// Replaces the content of `row` with the cells, at least one, that begin at `start`. Returns the offset of the next row.
    pub(super) fn split(&mut self, start: usize, row: &mut Vec<Cell<'a>>) -> Result<usize, Diagnostic> {
        let bytes = self.text.as_bytes();
        let mut position = start;
        row.clear();
        loop {
            // The parser would take a quote after a space for text.
            position += bytes[position..].iter().take_while(|byte| self.is_padding(**byte)).count();
            let end = position + self.cell_length(&bytes[position..]);
            let cell = self.cell(start, position, end)?;
            if row.len() == CELLS_MAX {
                return Err(cell.diagnostic(format!("too many cells in this row; write at most {CELLS_MAX}")));
            }
            match row.last_mut() {
                Some(_) if self.separator == Some(SPACES) && end == position => {}
                Some(number) if self.separator == Some(SPACES) && starts_with_digit(number.text) && is_unit(cell.text) => {
                    *number = joined(self.text, &[number.clone(), cell]);
                }
                _ => row.push(cell),
            }
            position = bytes.len().min(end + 1);
            if bytes.get(end).is_none_or(|byte| *byte == b'\n') {
                return Ok(position);
            }
        }
    }

    fn is_padding(&self, byte: u8) -> bool {
        byte == b' ' || byte == b'\t' && self.separator != Some('\t')
    }

    /// The length of the cell at the start of `rest`, with its quotes. Stops soon after the limit of a row.
    fn cell_length(&mut self, rest: &[u8]) -> usize {
        let rest = &rest[..rest.len().min(ROW_BYTES_MAX + 1)];
        match rest.first() {
            // The parser would skip an empty line.
            None | Some(b'\n') => return 0,
            Some(b'"') => {}
            Some(_) if self.separator != Some(SPACES) => {}
            // Words are no CSV: tabs separate them too.
            Some(_) => return rest.iter().take_while(|byte| !b" \t\n".contains(byte)).count(),
        }
        self.parser.reset();
        let mut length = 0;
        while length < rest.len() {
            let (result, consumed, _) = self.parser.read_field(&rest[length..], &mut self.scratch);
            length += consumed;
            if matches!(result, ReadFieldResult::Field { .. }) {
                // The parser has consumed the separator or the line end.
                return length - 1;
            }
        }
        length
    }

    /// The cell from `start` to `end`, of the row that begins at `row_start`.
    fn cell(&self, row_start: usize, start: usize, end: usize) -> Result<Cell<'a>, Diagnostic> {
        let bytes = &self.text.as_bytes()[start..end];
        let is_quoted = bytes.first() == Some(&b'"');
        if is_quoted && !bytes.iter().filter(|byte| **byte == b'"').count().is_multiple_of(2) && self.may_hide_rows(start, end) {
            return Err(Diagnostic::new(start..start + 1, UNCLOSED_QUOTE));
        }
        if end - row_start > ROW_BYTES_MAX {
            let message = "this line is longer than the limit of 1 MiB; write each row on a line of its own";
            return Err(Diagnostic::new(row_start..row_start, message));
        }
        let raw = self.text[start..end].trim();
        let unquoted = raw.strip_prefix('"').and_then(|inner| inner.strip_suffix('"'));
        Ok(cell_in(self.text, unquoted.map_or(raw, str::trim)))
    }

    /// Whether the cell has a line break, or ends the file.
    fn may_hide_rows(&self, start: usize, end: usize) -> bool {
        end == self.text.len() || self.text.as_bytes()[start..end].contains(&b'\n')
    }
}
