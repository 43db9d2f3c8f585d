//! A table with one record in each row, below an optional header.

use super::comments::Comments;
use super::dates::is_date;
use super::numbers::{is_missing, is_unit, starts_like_number, words};
use super::{Cell, Diagnostic, SPACES, Shape, Sheet, first_records, logs, trimmed, visit_rows};
use crate::plan::ColumnUsage;

/// The choice of columns and units looks at this many rows.
const FIRST_ROWS: usize = 20;

pub(crate) struct Records<'a> {
    sheet: Sheet<'a>,
    /// `None` for a web server's log.
    shape: Option<Shape>,
    /// Not empty. Includes the header.
    first_rows: Vec<Vec<Cell<'a>>>,
    pub(crate) separator: Option<char>,
    /// Only the reader of a kind of table can tell.
    pub(crate) has_header: bool,
    /// Whether a `#` within a word, as in `user#7`, belongs to that word.
    pub(crate) has_free_text: bool,
    /// Whether a row that equals the header is skipped, as where files were joined.
    pub(crate) skips_headers: bool,
}

impl<'a> Records<'a> {
    /// `example` is a header for the message about an empty file.
    pub(crate) fn of_table(sheet: Sheet<'a>, example: &str) -> Result<Records<'a>, Diagnostic> {
        if is_json(sheet.text) {
            let message = format!("this table cannot be JSON or JSON Lines; convert it to CSV with a header such as {example}");
            return Err(Diagnostic::new(0..0, message));
        }
        // In a single column, spaces and commas belong to the value, as in `gap (ms)` and `0,5`.
        let shape = match first_records(sheet, Shape::Grid, 2) {
            Ok((rows, Some(SPACES))) if rows.iter().any(|row| row.len() == 1) => Shape::Column,
            _ => Shape::Grid,
        };
        let (first_rows, separator) = first_records(sheet, shape, FIRST_ROWS)?;
        if first_rows.is_empty() {
            return Err(Diagnostic::new(0..0, format!("the file is empty; start with a header such as {example}")));
        }
        Ok(Records {
            sheet,
            shape: Some(shape),
            first_rows,
            separator,
            has_header: false,
            has_free_text: true,
            skips_headers: true,
        })
    }

    /// `None` unless the text is the log of a web server.
    pub(crate) fn of_access_log(text: &'a str) -> Option<Records<'a>> {
        logs::is_access_log(text).then(|| {
            let header = logs::REQUEST_COLUMNS.map(|name| Cell { text: name, span: 0..0 });
            let requests = text.lines().filter_map(|line| logs::split_request(text, line));
            let first_rows = [header].into_iter().chain(requests).take(FIRST_ROWS).map(Vec::from).collect();
            Records {
                sheet: text.into(),
                shape: None,
                first_rows,
                separator: None,
                has_header: true,
                has_free_text: true,
                skips_headers: false,
            }
        })
    }

    pub(crate) fn is_log(&self) -> bool {
        self.shape.is_none()
    }

    pub(crate) fn first_row(&self) -> &[Cell<'a>] {
        &self.first_rows[0]
    }

    /// The second row, which is a record in any case, or else the only one.
    pub(crate) fn sample(&self) -> &[Cell<'a>] {
        self.first_rows.get(1).unwrap_or(&self.first_rows[0])
    }

    /// The cells of a column in the first records, unless they are empty.
    pub(crate) fn first_values(&self, index: usize) -> impl Iterator<Item = &Cell<'a>> + Clone {
        let rows = self.first_rows[usize::from(self.has_header)..].iter();
        rows.filter_map(move |row| row.get(index)).filter(|cell| !cell.text.is_empty())
    }

    /// Whether the first row has neither numbers nor dates.
    pub(crate) fn starts_with_names(&self) -> bool {
        !self.first_row().iter().any(|cell| starts_like_number(cell.text) || is_date(cell.text))
    }

    /// The name of a column in the header. Empty if there is none.
    pub(crate) fn header(&self, index: usize) -> &'a str {
        if self.has_header { self.first_row()[index].text } else { "" }
    }

    /// The indices of the columns, without an index or a margin.
    pub(crate) fn columns(&self) -> impl Iterator<Item = usize> + Clone {
        let has_values = |index: usize| !self.has_header && self.first_values(index).next().is_some();
        (0..self.first_row().len()).filter(move |index| !self.first_row()[*index].text.is_empty() || has_values(*index))
    }

    /// How a key of the scenario would choose the column: by its name in quotes, or by its number.
    pub(crate) fn choice(&self, index: usize) -> String {
        if self.header(index).is_empty() { (index + 1).to_string() } else { crate::units::quoted(self.header(index)) }
    }

    /// Describes the columns, given the role and the index of those that are used.
    pub(crate) fn usage(&self, used: &[(&'static str, usize)]) -> ColumnUsage {
        let name = |index: usize| match self.header(index) {
            "" => format!("column {}", index + 1),
            name => name.to_string(),
        };
        ColumnUsage {
            used: used.iter().map(|(role, index)| (*role, name(*index))).collect(),
            ignored: self.columns().filter(|index| used.iter().all(|(_, used)| used != index)).map(name).collect(),
        }
    }

    /// Calls `visit` for each record, and stops at the first error. Holds one row at a time.
    pub(crate) fn for_each(
        &self,
        warnings: &mut Vec<Diagnostic>,
        mut visit: impl FnMut(&[Cell<'a>]) -> Result<(), Diagnostic>,
    ) -> Result<(), Diagnostic> {
        let Some(shape) = self.shape else { return logs::for_each_request(self.sheet.text, warnings, visit) };
        let (header, mut is_first, mut open_quote) = (self.first_row(), true, None);
        let comments = if self.has_free_text { Comments::between_words() } else { Comments::default() };
        let visit_record = |row: &[Cell<'a>]| {
            let repeats_header =
                || self.skips_headers && row.iter().map(|cell| cell.text).eq(header.iter().map(|cell| cell.text));
            if self.has_header && (std::mem::take(&mut is_first) || repeats_header()) {
                return Ok(());
            }
            let advice = "put a cell that contains the separator in quotes, and a # before a title";
            let result = match trimmed(row).get(header.len()) {
                Some(extra) => Err(extra.diagnostic(format!("the first row has only {} cells; {advice}", header.len()))),
                None => visit(row),
            };
            let opens_quote = row.last().filter(|cell| cell.text.starts_with('"') && !cell.text[1..].contains('"'));
            let earlier_quote = std::mem::replace(&mut open_quote, opens_quote.cloned());
            result.map_err(|error| match opens_quote.or(earlier_quote.as_ref()) {
                Some(cell) => cell.diagnostic("this quoted cell continues on the next line; add strict = true beside \"file\""),
                None if is_units(row) => {
                    row[0].diagnostic("this row has only units; move them into the header, as in latency_ms")
                }
                None => error,
            })
        };
        visit_rows(self.sheet, shape, comments, usize::MAX, warnings, visit_record).map(drop)
    }
}

fn is_units(row: &[Cell<'_>]) -> bool {
    let is_unit = |cell: &Cell<'_>| is_unit(cell.text.trim_matches(['(', ')', '[', ']']));
    row.iter().any(is_unit) && row.iter().all(|cell| is_unit(cell) || is_missing(cell.text))
}

/// The cell of a column. A short row ends with empty cells.
pub(crate) fn cell_at<'a>(row: &[Cell<'a>], index: usize) -> Cell<'a> {
    let end = row[row.len() - 1].span.end;
    row.get(index).cloned().unwrap_or(Cell { text: "", span: end..end })
}

/// A warning if the row holds a statistic of the others, as spreadsheets add one below a table.
pub(crate) fn summary_warning(row: &[Cell<'_>]) -> Option<Diagnostic> {
    const LABELS: [&str; 11] = ["total", "totals", "subtotal", "sum", "average", "avg", "mean", "median", "min", "max", "count"];
    let is_label = |word: &str| LABELS.iter().any(|label| word.eq_ignore_ascii_case(label));
    let mut texts = row.iter().filter(|cell| cell.text.starts_with(char::is_alphabetic));
    let label = texts.next().filter(|cell| words(cell.text).all(|word| is_label(word) || word.eq_ignore_ascii_case("grand")))?;
    let is_first = row.iter().find(|cell| !cell.text.is_empty()) == Some(label);
    (is_first && texts.next().is_none()).then(|| label.diagnostic("this row sums up the others, and is skipped"))
}

/// Whether the first two lines each hold an object, which no JSON document does.
pub(crate) fn is_json_lines(bytes: &[u8]) -> bool {
    let lines = bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).take(2);
    lines.filter(|line| line.starts_with(b"{") && line.ends_with(b"}")).count() == 2
}

pub(crate) fn is_json(text: &str) -> bool {
    let object = text.trim_start_matches(['[', ' ', '\t', '\r', '\n']).strip_prefix('{');
    is_json_lines(text.as_bytes()) || object.is_some_and(|object| object.trim_start().starts_with('"'))
}
