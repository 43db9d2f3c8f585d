//! Splits the tables that spreadsheets, pandas and measuring tools write into rows of cells. Matrices, samples, edge lists,
//! traces and price lists all use this reader, after [`quorate_check::decode`] has dealt with encodings and line ends.
//!
//! Samples, pairs of regions, traces and outages have a record in each row, and share more: `source` finds their text below any
//! `titles`, `records` yields their rows, `columns` and `latencies` choose among their columns, and `fields` reads their values.

pub(super) mod clock;
mod column_choice;
pub(super) mod columns;
mod comments;
pub(super) mod dates;
mod doubts;
pub(super) mod fields;
pub(super) mod latencies;
pub(super) mod logs;
pub mod numbers;
pub(super) mod ping;
pub(super) mod records;
mod sheet;
pub mod source;
mod titles;

pub(super) use column_choice::ColumnChoice;
use comments::Comments;
use doubts::Doubts;
use sheet::Dialect;
pub(crate) use sheet::Sheet;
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
        Some(Diagnostic::new(first.span, first.message + &others))
    }
}

/// The form of a table, which decides the meaning of white space.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// One value in each row. Spaces belong to the value.
    Column,
    /// Whole numbers, none of which is missing. Any run of tabs and spaces is one separator.
    Pairs,
    /// Several columns. Two tabs in a row enclose an empty cell.
    Grid,
}

/// Stands for any run of white space as a separator.
pub(crate) const SPACES: char = ' ';

/// Maximum number of cells in a row: the width of a sheet in Excel.
const CELLS_MAX: usize = 1 << 14;

/// Maximum length of a line: 1 MiB.
const LINE_BYTES_MAX: usize = 1 << 20;

/// Calls `visit` for each row that is neither blank nor a comment, and stops at the first error. Holds one row at a time.
/// Returns the separator of the first row, or `None` if that row has a single cell.
pub fn for_each_row<'a>(
    sheet: Sheet<'a>,
    shape: Shape,
    warnings: &mut Vec<Diagnostic>,
    visit: impl FnMut(&[Cell<'a>]) -> Result<(), Diagnostic>,
) -> Result<Option<char>, Diagnostic> {
    visit_rows(sheet, shape, Comments::default(), usize::MAX, warnings, visit)
}

/// The first `count` rows, and their separator. A `#` within a word, as in `user#7`, starts no comment.
pub(crate) fn first_records(
    sheet: Sheet<'_>,
    shape: Shape,
    count: usize,
) -> Result<(Vec<Vec<Cell<'_>>>, Option<char>), Diagnostic> {
    let mut rows = Vec::new();
    let separator = visit_rows(sheet, shape, Comments::between_words(), count, &mut Vec::new(), |row| {
        rows.push(row.to_vec());
        Ok(())
    })?;
    Ok((rows, separator))
}

fn visit_rows<'a>(
    sheet: Sheet<'a>,
    shape: Shape,
    mut comments: Comments,
    mut rows_left: usize,
    warnings: &mut Vec<Diagnostic>,
    mut visit: impl FnMut(&[Cell<'a>]) -> Result<(), Diagnostic>,
) -> Result<Option<char>, Diagnostic> {
    let (mut row, mut first_separator, mut is_first_row) = (Vec::new(), None, true);
    let (text, is_strict) = (sheet.text, sheet.dialect == Dialect::Strict);
    let mut doubts = matches!(sheet.dialect, Dialect::Assumed | Dialect::FullRows).then(|| Doubts::new(text));
    let mut rest = text.trim_start_matches('\u{feff}');
    // Excel may write a line such as `sep=;` before the first row.
    if rest.trim_start_matches('"').starts_with("sep=") {
        rest = rest.trim_start_matches(|c| c != '\n');
    }
    while !rest.is_empty() {
        let line = sheet.take_row(&mut rest)?;
        let start = offset_in(text, line);
        if line.len() > LINE_BYTES_MAX {
            return Err(Diagnostic::new(
                start..start,
                "this line is longer than the limit of 1 MiB; write each row on a line of its own",
            ));
        }
        let needs_comment =
            |doubts: &Doubts<'a>| comments.start_in(line).is_some_and(|start| doubts.cuts_row(line, &line[..start]));
        let is_text = is_strict || sheet.dialect == Dialect::FullRows && doubts.as_ref().is_some_and(needs_comment);
        let content = if is_text { line } else { comments.strip(line, start, is_first_row)? };
        doubts.iter_mut().for_each(|doubts| doubts.add_line(line, content));
        if content.trim().is_empty() {
            continue;
        }
        let separator = match first_separator {
            Some(SPACES) => detect_separator(content, Shape::Pairs),
            Some(separator) if content.contains(separator) => Some(separator),
            _ => detect_separator(content, shape),
        };
        split_cells(text, content, separator, &mut row)?;
        if is_text {
            row.iter().try_for_each(comments::refuse_error_value)?;
        }
        // In a single column, pandas writes a missing value as a pair of quotes.
        let is_missing_value = shape == Shape::Column && !is_first_row && content.trim() == "\"\"";
        if row.iter().any(|cell| !cell.text.is_empty()) || is_missing_value {
            if std::mem::take(&mut is_first_row) {
                first_separator = separator;
                doubts.iter_mut().for_each(|doubts| doubts.set_first_row(separator, row.len()));
            }
            visit(&row)?;
            rows_left -= 1;
            if rows_left == 0 {
                break;
            }
        }
    }
    warnings.extend(comments.into_warning());
    warnings.extend(doubts.into_iter().flat_map(Doubts::into_warnings));
    Ok(first_separator)
}

/// Returns the row without the empty cells that spreadsheets add at its end, but with at least one cell.
pub fn trimmed<'r, 'a>(row: &'r [Cell<'a>]) -> &'r [Cell<'a>] {
    &row[..=row.iter().rposition(|cell| !cell.text.is_empty()).unwrap_or(0)]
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

/// Semicolons and tabs take precedence over commas, which may be decimal marks.
fn detect_separator(line: &str, shape: Shape) -> Option<char> {
    let (mut has_semicolon, mut has_tab, mut has_bar) = (false, false, false);
    let (mut has_comma_in_number, mut has_other_comma) = (false, false);
    let is_digit_at = |offset: usize| line.as_bytes().get(offset).is_some_and(u8::is_ascii_digit);
    for (offset, character) in unquoted(line) {
        match character {
            ';' => has_semicolon = true,
            '\t' => has_tab = true,
            '|' => has_bar = true,
            ',' if offset > 0 && is_digit_at(offset - 1) && is_digit_at(offset + 1) => has_comma_in_number = true,
            ',' => has_other_comma = true,
            _ => {}
        }
    }
    // A tab next to a comma, or around a row with commas, only aligns the text.
    let is_tab_alignment = || has_other_comma && (line.contains(",\t") || line.contains("\t,") || !line.trim().contains('\t'));
    let has_spaced_numbers = || line.split_whitespace().filter(|word| numbers::starts_with_digit(word)).nth(1).is_some();
    match shape {
        _ if has_semicolon => Some(';'),
        Shape::Column | Shape::Grid if has_tab && !is_tab_alignment() => Some('\t'),
        _ if has_other_comma => Some(','),
        _ if has_bar => Some('|'),
        Shape::Column => None,
        _ if has_comma_in_number && !has_spaced_numbers() => Some(','),
        _ => Some(SPACES),
    }
}

/// Iterates over the characters outside quotes, and outside the braces in which networkx writes the attributes of an edge.
fn unquoted(line: &str) -> impl Iterator<Item = (usize, char)> {
    let (mut closing, ends_with_brace) = (None, line.trim_end().ends_with('}'));
    line.char_indices().filter(move |&(_, character)| {
        let is_outside = closing.is_none();
        match (closing, character) {
            (None, '"') => closing = Some('"'),
            (None, '{') if ends_with_brace => closing = Some('}'),
            _ if closing == Some(character) => closing = None,
            _ => {}
        }
        is_outside
    })
}

/// Replaces the content of `row` with the cells of `line`, which is a part of `text`.
fn split_cells<'a>(text: &'a str, line: &'a str, separator: Option<char>, row: &mut Vec<Cell<'a>>) -> Result<(), Diagnostic> {
    let is_spaced = separator == Some(SPACES);
    let separators = unquoted(line).filter(|&(_, c)| if is_spaced { c.is_whitespace() } else { Some(c) == separator });
    let mut start = 0;
    row.clear();
    for (end, character) in separators.chain([(line.len(), '\n')]) {
        let raw = line[start..end].trim();
        start = end + character.len_utf8();
        if is_spaced && raw.is_empty() {
            continue;
        }
        let content = raw.strip_prefix('"').and_then(|inner| inner.strip_suffix('"')).unwrap_or(raw).trim();
        let offset = offset_in(text, content);
        let cell = Cell { text: content, span: offset..offset + content.len() };
        if row.len() == CELLS_MAX {
            return Err(cell.diagnostic(format!("too many cells in this row; write at most {CELLS_MAX}")));
        }
        match row.last_mut() {
            Some(number) if is_spaced && numbers::is_unit(raw) && numbers::starts_with_digit(number.text) => {
                *number = joined(text, &[number.clone(), cell]);
            }
            _ => row.push(cell),
        }
    }
    Ok(())
}

/// `part` must be a subslice of `text`.
fn cell_in<'a>(text: &'a str, part: &'a str) -> Cell<'a> {
    let start = offset_in(text, part);
    Cell { text: part, span: start..start + part.len() }
}

/// Returns the byte offset of `part` within `text`. `part` must be a subslice of `text`.
fn offset_in(text: &str, part: &str) -> usize {
    part.as_ptr() as usize - text.as_ptr() as usize
}
