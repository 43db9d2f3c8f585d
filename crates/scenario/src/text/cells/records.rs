//! A table with one record in each row, below an optional header.

use super::comments::{Line, ambiguous_line};
use super::dates::is_date;
use super::grid::{Lines, Profile, first_marked};
use super::numbers::{is_digits, is_missing, is_unit, starts_like_number, words};
use super::{Cell, Diagnostic, Repeated, SPACES, Sheet, cell_in, logs, trimmed};
use crate::plan::{ColumnUsage, Skipped};
use std::cell::Cell as Counter;

/// The choice of columns and units looks at this many rows.
const FIRST_ROWS: usize = 20;

pub struct Records<'a> {
    sheet: Sheet<'a>,
    /// `None` for a web server's log.
    profile: Option<Profile<'a>>,
    /// The offset of the first row.
    start: usize,
    /// Not empty. Includes the header.
    first_rows: Vec<Vec<Cell<'a>>>,
    /// What stands above the first row.
    skipped_above: Skipped,
    /// The number of comments that the last pass has met below the first row.
    comments_below: Counter<usize>,
    pub separator: Option<char>,
    /// Whether the reading fits only if the scenario or a usual name finds a column, and no guess.
    pub(crate) needs_usual_names: bool,
    /// Only the reader of a kind of table can tell.
    pub(crate) has_header: bool,
    /// Whether a row that equals the header is skipped, as where files were joined.
    pub(crate) skips_headers: bool,
}

impl<'a> Records<'a> {
    /// A row must begin at `start`.
    pub(super) fn of_table(sheet: Sheet<'a>, profile: Profile<'a>, start: usize, skipped_above: Skipped) -> Records<'a> {
        let separator = profile.separator;
        let mut records = Records { profile: Some(profile), start, skipped_above, separator, ..Records::empty(sheet) };
        let mut rows = Vec::new();
        // The pass over all rows reports an error.
        drop(records.visit_rows(FIRST_ROWS, &mut Vec::new(), &mut |row| {
            rows.push(row.to_vec());
            Ok(())
        }));
        assert!(!rows.is_empty(), "no row begins at byte {start}");
        records.first_rows = rows;
        records
    }

    /// `None` unless the text is the log of a web server.
    pub(crate) fn of_access_log(text: &'a str) -> Option<Records<'a>> {
        logs::is_access_log(text).then(|| {
            let header = logs::REQUEST_COLUMNS.map(|name| Cell { text: name, span: 0..0 });
            let requests = text.lines().filter_map(|line| logs::split_request(text, line));
            let first_rows = [header].into_iter().chain(requests).take(FIRST_ROWS).map(Vec::from).collect();
            let skipped_above = Skipped { title: None, comments: text.lines().filter(|line| line.starts_with('#')).count() };
            Records { first_rows, skipped_above, has_header: true, ..Records::empty(text.into()) }
        })
    }

    fn empty(sheet: Sheet<'a>) -> Records<'a> {
        Records {
            sheet,
            profile: None,
            start: 0,
            first_rows: Vec::new(),
            skipped_above: Skipped::default(),
            comments_below: Counter::new(0),
            separator: None,
            needs_usual_names: false,
            has_header: false,
            skips_headers: true,
        }
    }

    pub(crate) fn is_log(&self) -> bool {
        self.profile.is_none()
    }

    /// The whole text of the file.
    pub(crate) fn text(&self) -> &'a str {
        self.sheet.text
    }

    /// The lines that are skipped without a warning. Complete after a pass over all rows.
    pub(crate) fn skipped(&self) -> Skipped {
        Skipped { comments: self.skipped_above.comments + self.comments_below.get(), ..self.skipped_above.clone() }
    }

    /// The header, if there is one, and the first records.
    pub fn first_rows(&self) -> &[Vec<Cell<'a>>] {
        &self.first_rows
    }

    pub(crate) fn first_record(&self) -> Option<&[Cell<'a>]> {
        self.first_rows.get(usize::from(self.has_header)).map(Vec::as_slice)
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

    /// Whether the first row has neither numbers nor dates, or only the numbers of its columns.
    pub(crate) fn starts_with_names(&self) -> bool {
        self.starts_with_column_numbers()
            || !self.first_row().iter().any(|cell| starts_like_number(cell.text) || is_date(cell.text))
    }

    /// pandas calls columns without a name 0, 1, and so on, and writes its index below an empty cell.
    pub(crate) fn starts_with_column_numbers(&self) -> bool {
        let (corner, numbers) = self.first_row().split_first().expect("a row has a cell");
        let is_counting = !numbers.is_empty() && numbers.iter().zip(0..).all(|(cell, number)| cell.text.parse() == Ok(number));
        corner.text.is_empty() && is_counting && is_digits(self.sample()[0].text)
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
        if self.is_log() {
            return logs::for_each_request(self.sheet.text, warnings, visit);
        }
        let (header, mut is_first) = (self.first_row(), true);
        self.for_each_row(warnings, |row| {
            let repeats_header =
                || self.skips_headers && row.iter().map(|cell| cell.text).eq(header.iter().map(|cell| cell.text));
            if self.has_header && (std::mem::take(&mut is_first) || repeats_header()) {
                return Ok(());
            }
            let advice = "put a cell that contains the separator in quotes, and a # before a title";
            // What stands beyond the last column is no cell, so there a `#` starts a comment.
            let result = match trimmed(row).get(header.len()..).filter(|extra| first_marked(extra).is_none()) {
                Some([extra, ..]) => Err(extra.diagnostic(format!("the first row has only {} cells; {advice}", header.len()))),
                _ => visit(row),
            };
            result.map_err(|error| match row.len() > 1 && is_units(row) {
                true => row[0].diagnostic("this row has only units; move them into the header, as in latency_ms"),
                false => error,
            })
        })
    }

    /// Calls `visit` for each row, also for the header, and stops at the first error. Holds one row at a time.
    ///
    /// # Errors
    /// Fails if `visit` does, or if a row cannot be split.
    pub fn for_each_row(
        &self,
        warnings: &mut Vec<Diagnostic>,
        mut visit: impl FnMut(&[Cell<'a>]) -> Result<(), Diagnostic>,
    ) -> Result<(), Diagnostic> {
        self.visit_rows(usize::MAX, warnings, &mut visit)
    }

    fn visit_rows(
        &self,
        count_max: usize,
        warnings: &mut Vec<Diagnostic>,
        visit: &mut dyn FnMut(&[Cell<'a>]) -> Result<(), Diagnostic>,
    ) -> Result<(), Diagnostic> {
        let mut lines = Lines::new(self.sheet, self.profile.as_ref().expect("a log has no rows of cells"), self.start);
        // The first row is one even if it looks like a comment.
        if lines.next()? != Some(Line::Row) {
            self.uncomment(&mut lines.row);
        }
        visit(&lines.row)?;
        let width = lines.row.len();
        let (mut row_count, mut comment_count, mut ambiguous) = (1, 0, Repeated::default());
        while row_count < count_max
            && let Some(line) = lines.next()?
        {
            match line {
                Line::Blank => {}
                Line::Comment if self.sheet.is_strict != Some(true) || first_marked(&lines.row).is_none() => comment_count += 1,
                Line::Ambiguous => ambiguous.add(|| ambiguous_line(first_marked(&lines.row).expect("the line has a #"))),
                Line::Row | Line::Comment => {
                    if width > 1 {
                        lines.split_otherwise(width);
                    }
                    visit(&lines.row)?;
                    row_count += 1;
                }
            }
        }
        self.comments_below.set(comment_count);
        warnings.extend(ambiguous.into_warning());
        Ok(())
    }

    /// Removes the `#` before a header, unless it is the name of a column.
    fn uncomment(&self, header: &mut Vec<Cell<'a>>) {
        match header[0].text.trim_start_matches('#').trim_start() {
            "" if self.separator == Some(SPACES) && header.len() > 1 => drop(header.remove(0)),
            "" => {}
            name => header[0] = cell_in(self.sheet.text, name),
        }
    }
}

pub(super) fn is_units(row: &[Cell<'_>]) -> bool {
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
    const SPREADS: [&str; 7] = ["std", "stdev", "stddev", "deviation", "variance", "minimum", "maximum"];
    let is_label = |word: &str| LABELS.iter().chain(&SPREADS).any(|label| word.eq_ignore_ascii_case(label));
    let is_attribute = |word: &str| ["grand", "standard"].iter().any(|attribute| word.eq_ignore_ascii_case(attribute));
    let mut texts = row.iter().filter(|cell| cell.text.starts_with(char::is_alphabetic));
    let label =
        texts.next().filter(|cell| words(cell.text).skip_while(|word| is_attribute(word)).map(is_label).min() == Some(true))?;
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
