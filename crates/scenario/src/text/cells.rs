//! Reads the tables that spreadsheets, pandas and measuring tools write. Matrices, samples, edge lists, traces, outages and price
//! lists all use this reader, after [`quorate_check::decode`] has dealt with encodings and line ends.
//!
//! `source` finds the text, and `sheet` the separator and the header that give the columns which a reader needs. `split` and `grid`
//! divide the text into cells, and `comments` tells comments from rows. `records` yields the rows, `columns` and `latencies` choose
//! among their columns, and `fields` reads their values.

pub(super) mod clock;
mod column_choice;
pub(super) mod columns;
mod comments;
pub(super) mod dates;
pub(super) mod fields;
mod grid;
pub(super) mod latencies;
pub(super) mod logs;
pub mod numbers;
pub(super) mod ping;
pub mod records;
mod sheet;
pub mod source;
mod split;
pub(super) mod values;

pub(super) use column_choice::ColumnChoice;
pub(super) use comments::refuse_error_value;
pub use sheet::Sheet;
use std::ops::Range;

/// The text of a cell, stripped of surrounding whitespace and quotes, and its byte range in the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cell<'a> {
    pub text: &'a str,
    pub(crate) span: Range<usize>,
}

/// An error or warning about a byte range of a data file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Diagnostic {
    pub span: Range<usize>,
    pub message: String,
    /// Whether a warning says that the text has two readings. Only a stored run may keep the one that it took.
    pub(crate) is_ambiguity: bool,
}

impl Diagnostic {
    pub(crate) fn new(span: Range<usize>, message: impl Into<String>) -> Diagnostic {
        Diagnostic { span, message: message.into(), is_ambiguity: false }
    }

    fn into_ambiguity(self) -> Diagnostic {
        Diagnostic { is_ambiguity: true, ..self }
    }
}

impl Cell<'_> {
    pub fn diagnostic(&self, message: impl Into<String>) -> Diagnostic {
        Diagnostic::new(self.span.clone(), message)
    }
}

/// Counts the instances of one warning, which is then shown once, at the first.
#[derive(Default)]
pub(crate) struct Repeated {
    first: Option<Diagnostic>,
    count: usize,
}

impl Repeated {
    pub(crate) fn add(&mut self, warning: impl FnOnce() -> Diagnostic) {
        self.first.get_or_insert_with(warning);
        self.count += 1;
    }

    pub(crate) fn into_warning(self) -> Option<Diagnostic> {
        let first = self.first?;
        let others = if self.count > 1 { format!(" (and {} more like it)", self.count - 1) } else { String::new() };
        Some(Diagnostic { message: first.message + &others, ..first })
    }
}

/// Stands for any run of spaces and tabs as a separator.
pub(crate) const SPACES: char = ' ';

/// The separators in the order of their precedence, each with its word for the key `separator`. A comma may also be a decimal
/// mark, and spaces occur within cells.
const SEPARATORS: [(&str, char); 5] = [(";", ';'), ("tab", '\t'), ("|", '|'), (",", ','), ("space", SPACES)];

/// Returns the row without the empty cells that spreadsheets add at its end, but with at least one cell.
pub fn trimmed<'r, 'a>(row: &'r [Cell<'a>]) -> &'r [Cell<'a>] {
    &row[..=row.iter().rposition(|cell| !cell.text.is_empty()).unwrap_or(0)]
}

/// The cells that are not empty.
pub(crate) fn filled<'r, 'a>(row: &'r [Cell<'a>]) -> impl Iterator<Item = &'r Cell<'a>> + Clone {
    row.iter().filter(|cell| !cell.text.is_empty())
}

/// Counts the columns that have no name at the start of a header: the index that pandas and R write, or an empty margin.
pub fn unnamed_columns(header: &[Cell<'_>]) -> usize {
    header.iter().take_while(|cell| cell.text.is_empty()).count()
}

/// Returns the cells from the first to the last as one.
pub fn joined<'a>(text: &'a str, cells: &[Cell<'a>]) -> Cell<'a> {
    let span = cells[0].span.start..cells[cells.len() - 1].span.end;
    Cell { text: &text[span.clone()], span }
}

/// `part` must be a subslice of `text`.
pub(super) fn cell_in<'a>(text: &'a str, part: &str) -> Cell<'a> {
    let start = part.as_ptr().addr() - text.as_ptr().addr();
    let span = start..start + part.len();
    Cell { text: &text[span.clone()], span }
}

/// The text from the offset to the end of its line.
fn line_from(text: &str, start: usize) -> &str {
    text[start..].split('\n').next().unwrap_or_default()
}
