//! The text of a table, with the rules by which it divides into rows.

use super::{Diagnostic, offset_in};

#[derive(Clone, Copy)]
pub struct Sheet<'a> {
    pub(crate) text: &'a str,
    pub(crate) dialect: Dialect,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// `#` starts a comment, and each line is a row.
    Comments,
    /// The same, with a warning wherever [`Dialect::Strict`] would give other cells.
    Assumed,
    /// The same, but `#` is text in a row that has begun, if only then the row has all its cells.
    FullRows,
    /// RFC 4180: `#` is text, and a quoted cell may have line breaks.
    Strict,
}

impl<'a> From<&'a str> for Sheet<'a> {
    fn from(text: &'a str) -> Sheet<'a> {
        Sheet { text, dialect: Dialect::Comments }
    }
}

impl<'a> Sheet<'a> {
    /// Takes the text of one row from the front of `rest`, which is an end of the sheet.
    pub(super) fn take_row(self, rest: &mut &'a str) -> Result<&'a str, Diagnostic> {
        let length = match self.dialect {
            Dialect::Strict => row_length(rest).map_err(|quote| {
                let start = offset_in(self.text, rest) + quote;
                Diagnostic::new(start..start + 1, "this quoted cell never ends; add \" after it")
            })?,
            _ => rest.find('\n').unwrap_or(rest.len()),
        };
        let row = &rest[..length];
        *rest = &rest[rest.len().min(length + 1)..];
        Ok(row.strip_suffix('\r').unwrap_or(row))
    }
}

/// The length up to the first line break outside a quoted cell. The error is the offset of a quote that is never closed.
pub(super) fn row_length(text: &str) -> Result<usize, usize> {
    // A doubled quote closes the cell, and opens it again.
    let (mut open_quote, mut may_open) = (None, true);
    for (offset, byte) in text.bytes().enumerate() {
        match (open_quote, byte) {
            (Some(_), b'"') => (open_quote, may_open) = (None, true),
            (Some(_), _) | (None, b' ') => {}
            (None, b'\n') => return Ok(offset),
            (None, b'"') if may_open => open_quote = Some(offset),
            (None, _) => may_open = b",;\t|".contains(&byte),
        }
    }
    open_quote.map_or(Ok(text.len()), Err)
}
