//! The lines of a table, as one separator divides them.

use super::comments::{Line, classify, cut_comment};
use super::numbers::is_missing;
use super::split::Splitter;
use super::values::{Kind, stem};
use super::{Cell, Diagnostic, SEPARATORS, SPACES, Sheet, filled, line_from};

/// The form of a table shows within this many rows.
pub(super) const HEAD_ROWS: usize = 32;

/// The search for rows without a `#` ends after this many with one.
const MARKED_ROWS_MAX: usize = 1_000;

/// What the first rows of a table have in common. Those that start with `#` do not count.
#[derive(Clone, Default)]
pub(super) struct Profile<'a> {
    pub(super) separator: Option<char>,
    /// The most cells in a row.
    pub(super) width: usize,
    /// The most frequent kind of row.
    usual_row: Vec<Kind>,
    /// The texts of the cells, without any digits at their end.
    stems: Vec<&'a str>,
}

impl<'a> Profile<'a> {
    pub(super) fn of(sheet: Sheet<'a>, separator: Option<char>) -> Profile<'a> {
        let unknown = Profile { separator, ..Profile::default() };
        let mut lines = Lines::new(sheet, &unknown, 0);
        let (mut rows, mut marked_count) = (Vec::new(), 0);
        // The reader of the rows reports an error.
        while let Ok(Some(line)) = lines.next()
            && rows.len() < HEAD_ROWS
            && marked_count < MARKED_ROWS_MAX
        {
            match line {
                Line::Row if first_marked(&lines.row).is_none() => rows.push(lines.row.clone()),
                Line::Row => marked_count += 1,
                _ => {}
            }
        }
        let kinds = Vec::from_iter(rows.iter().map(|row| Vec::from_iter(row.iter().map(|cell| Kind::of(cell.text)))));
        // Titles are narrow and few, and a header has no values.
        let weight = |row: &&Vec<Kind>| {
            let count = kinds.iter().filter(|other| other == row).count();
            let may_be_record = row.iter().any(|kind| *kind != Kind::Name) && (count > 1 || kinds.last() == Some(row));
            row.len() * count * if may_be_record { 2 } else { 1 }
        };
        Profile {
            separator,
            width: rows.iter().map(Vec::len).max().unwrap_or(0),
            usual_row: kinds.iter().max_by_key(weight).cloned().unwrap_or_default(),
            stems: rows.iter().flatten().map(|cell| stem(cell.text)).filter(|stem| !stem.is_empty()).collect(),
        }
    }

    pub(super) fn usual_width(&self) -> usize {
        self.usual_row.len()
    }

    pub(super) fn value_columns(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.usual_row.len()).filter(|index| self.usual_row[*index] != Kind::Name)
    }

    /// Whether the row has values where the others do, and of the same kind.
    pub(super) fn is_record(&self, row: &[Cell<'_>]) -> bool {
        let cells = self.value_columns().filter_map(|index| Some((row.get(index)?.text, self.usual_row[index])));
        let mut values = cells.filter(|(text, _)| !is_missing(text)).peekable();
        values.peek().is_some() && values.all(|(text, kind)| Kind::of(text) == kind)
    }

    /// Whether a cell has this text, perhaps with another number at its end.
    pub(super) fn has_name_like(&self, text: &str) -> bool {
        self.stems.contains(&stem(text))
    }
}

/// The first cell that is not empty, if it starts with `#`.
pub(super) fn first_marked<'r, 'a>(row: &'r [Cell<'a>]) -> Option<&'r Cell<'a>> {
    filled(row).next().filter(|cell| cell.text.starts_with('#'))
}

/// Reads one line after the other. A quoted cell may join several.
pub(super) struct Lines<'p, 'a> {
    sheet: Sheet<'a>,
    profile: &'p Profile<'a>,
    splitter: Splitter<'a>,
    /// The splitter of the last row that had another separator.
    other: Option<(char, Splitter<'a>)>,
    /// The offsets of the last line, and of the next.
    pub(super) start: usize,
    end: usize,
    /// The cells of the last line. They mean nothing if it is a comment.
    pub(super) row: Vec<Cell<'a>>,
}

impl<'p, 'a> Lines<'p, 'a> {
    pub(super) fn new(sheet: Sheet<'a>, profile: &'p Profile<'a>, start: usize) -> Lines<'p, 'a> {
        let splitter = Splitter::new(sheet.text, profile.separator);
        Lines { sheet, profile, splitter, other: None, start, end: start, row: Vec::new() }
    }

    /// `None` at the end of the text.
    pub(super) fn next(&mut self) -> Result<Option<Line>, Diagnostic> {
        let text = self.sheet.text;
        self.start = self.end;
        if self.start == text.len() {
            return Ok(None);
        }
        let end = self.splitter.split(self.start, &mut self.row);
        let first_byte = text[self.start..].bytes().find(|byte| !b" \t".contains(byte));
        let line = match first_byte {
            Some(b'%') if self.sheet.has_percent_comments => Line::Comment,
            // Excel may write such a line, as in `sep=;`.
            _ if self.start == 0 && text.trim_start_matches('"').starts_with("sep=") => Line::Blank,
            Some(b'#') if end.is_err() => Line::Comment,
            _ => end.as_ref().map(|_| self.classify()).map_err(Diagnostic::clone)?,
        };
        self.end = match (line, first_byte) {
            // A quote in a comment opens no cell.
            (Line::Comment, Some(b'#' | b'%')) => text.len().min(self.start + line_from(text, self.start).len() + 1),
            _ => end?,
        };
        if line == Line::Row && self.sheet.is_strict == Some(false) {
            cut_comment(text, &mut self.row, self.profile);
        }
        Ok(Some(line))
    }

    fn classify(&self) -> Line {
        let line = || line_from(self.sheet.text, self.start);
        let is_rule = || line().contains("---") && line().chars().all(|character| "-+|: ".contains(character));
        match filled(&self.row).next() {
            // In a single column, pandas writes a missing value as a pair of quotes.
            None if self.profile.separator.is_none() && line().contains('"') => Line::Row,
            None => Line::Blank,
            Some(first) if first.text.starts_with('#') => classify(first, &self.row, self.profile, self.sheet.is_strict),
            Some(first) if first.text.starts_with(['-', '+', ':']) && is_rule() => Line::Blank,
            Some(_) => Line::Row,
        }
    }

    /// Splits a row that lacks the table's separator at another one, as where files were joined, if that gives `width` cells.
    pub(super) fn split_otherwise(&mut self, width: usize) {
        let found = match &self.row[..] {
            [only] => SEPARATORS.into_iter().map(|(_, separator)| separator).find(|separator| only.text.contains(*separator)),
            row if self.profile.separator == Some(SPACES) => row.iter().any(|cell| cell.text.ends_with(',')).then_some(','),
            _ => None,
        };
        let Some(separator) = found else { return };
        self.other.take_if(|(known, _)| *known != separator);
        let (_, splitter) = self.other.get_or_insert_with(|| (separator, Splitter::new(self.sheet.text, Some(separator))));
        let mut row = Vec::new();
        let has_same_end = splitter.split(self.start, &mut row) == Ok(self.end);
        if self.sheet.is_strict == Some(false) {
            cut_comment(self.sheet.text, &mut row, &Profile { separator: Some(separator), ..Profile::default() });
        }
        if has_same_end && row.len() == width {
            self.row = row;
        }
    }
}
