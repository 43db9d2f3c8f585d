//! Finds the table in a text. The header is the first row that has the columns which the reader needs, and the separator is the one
//! that gives those columns.

use super::comments::Line;
use super::grid::{HEAD_ROWS, Lines, Profile, first_marked};
use super::records::{Records, is_json, is_units};
use super::values::{has_value, is_value};
use super::{Cell, Diagnostic, SEPARATORS, SPACES, filled, line_from, trimmed};
use crate::plan::Skipped;
use quorate_engine::collections::CompactSort;
use std::cmp::Reverse;

/// A title has at most this many rows.
const TITLE_ROWS_MAX: usize = 12;

/// The text of a table, and what the scenario says about its form.
#[derive(Clone, Copy)]
pub struct Sheet<'a> {
    pub(crate) text: &'a str,
    pub(super) separator: Option<char>,
    /// Whether a line that may be a row or a comment is a row. If it is false, a comment may also follow the cells of a row.
    pub(super) is_strict: Option<bool>,
    /// Whether a line that starts with `%` is a comment.
    pub(crate) has_percent_comments: bool,
}

impl<'a> From<&'a str> for Sheet<'a> {
    /// For a table of numbers and known names, in which every `#` starts a comment.
    fn from(text: &'a str) -> Sheet<'a> {
        Sheet { text, separator: None, is_strict: Some(false), has_percent_comments: false }
    }
}

impl<'a> Sheet<'a> {
    /// Returns the first reading that `fits`, which looks at the first rows only. If none does, returns the most likely one, in
    /// which the reader will find the error. `advice` says what to write into an empty file.
    ///
    /// # Errors
    /// Fails if the text has no rows.
    // The playground loads this code on demand, and finds it by its name.
    #[inline(never)]
    pub fn records(
        self,
        advice: &str,
        warnings: &mut Vec<Diagnostic>,
        fits: &dyn Fn(&mut Records<'a>) -> bool,
    ) -> Result<Records<'a>, Diagnostic> {
        if is_json(self.text) {
            return Err(Diagnostic::new(
                0..0,
                format!("this table cannot be JSON or JSON Lines; convert it to CSV, and {advice}"),
            ));
        }
        let separators = SEPARATORS.into_iter().map(|(_, separator)| Some(separator)).chain([None]);
        let allowed = separators.filter(|separator| self.separator.is_none() || *separator == self.separator);
        let heads = Vec::from_iter(allowed.map(|separator| Head::read(self, separator)));
        let readings = likely_readings(&heads);
        // A title may have words that suggest a column, so a header with the usual names comes first.
        for needs_usual_names in [true, false] {
            let fitting = |reading: &Reading<'_, 'a>| {
                let mut records = reading.records();
                records.needs_usual_names |= needs_usual_names;
                fits(&mut records).then_some(records)
            };
            let mut remaining = readings.iter().filter(|reading| !reading.starts_in_title() && !reading.starts_in_sentence());
            if let Some((reading, records)) = remaining.find_map(|reading| Some((reading, fitting(reading)?))) {
                let rival = remaining.find(|other| reading.is_as_likely_as(other) && fitting(other).is_some());
                warnings.extend(rival.map(|rival| reading.ambiguity(rival)));
                return Ok(records);
            }
        }
        if let Some(error) = heads.iter().find_map(|head| head.error.clone().filter(|_| head.rows.is_empty())) {
            return Err(error);
        }
        let likeliest =
            readings.iter().filter(|reading| reading.rank != Rank::CommentedHeader).min_by_key(|reading| reading.oddness());
        likeliest.map(Reading::records).ok_or_else(|| Diagnostic::new(0..0, format!("the file is empty; {advice}")))
    }
}

struct HeadRow<'a> {
    start: usize,
    cells: Vec<Cell<'a>>,
    /// Whether an empty line or a comment precedes the row.
    follows_gap: bool,
    comments_above: usize,
}

/// The first rows of the text, as one separator divides them.
struct Head<'a> {
    sheet: Sheet<'a>,
    profile: Profile<'a>,
    rows: Vec<HeadRow<'a>>,
    /// The last comment above the rows.
    last_comment: Option<HeadRow<'a>>,
    /// The error that has ended the rows.
    error: Option<Diagnostic>,
}

impl<'a> Head<'a> {
    fn read(sheet: Sheet<'a>, separator: Option<char>) -> Head<'a> {
        let profile = Profile::of(sheet, separator);
        let mut lines = Lines::new(sheet, &profile, 0);
        let (mut rows, mut last_comment, mut error) = (Vec::new(), None, None);
        let (mut follows_gap, mut comments_above) = (false, 0);
        while rows.len() < HEAD_ROWS {
            let Some(line) = lines.next().unwrap_or_else(|found| error.replace(found).and(None)) else { break };
            let row = HeadRow { start: lines.start, cells: lines.row.clone(), follows_gap, comments_above };
            // Spreadsheets call a column of row numbers `#`.
            let is_header =
                row.cells.len() > 1 && row.cells[0].text == "#" && separator != Some(SPACES) && !has_value(&row.cells);
            let is_row = line == Line::Row || is_header && rows.is_empty() && sheet.is_strict != Some(false);
            follows_gap = !is_row;
            if is_row {
                rows.push(row);
            } else if line != Line::Blank {
                comments_above += 1;
                last_comment = if rows.is_empty() { Some(row) } else { last_comment };
            }
        }
        Head { sheet, profile, rows, last_comment, error }
    }

    fn readings(&self) -> impl Iterator<Item = Reading<'_, 'a>> {
        let starts = (0..self.rows.len().min(TITLE_ROWS_MAX + 1)).filter(|start| self.is_title(*start));
        let plain = starts.filter_map(|start| {
            let (title, rows) = self.rows.split_at(start);
            Some(Reading { head: self, title, first: &rows[0], rest: &rows[1..], rank: self.rank(rows)? })
        });
        let names_columns = |row: &&HeadRow<'_>| first_marked(&row.cells).is_some() && !has_value(&row.cells);
        let commented = self.last_comment.as_ref().filter(names_columns).filter(|_| !self.rows.is_empty());
        let commented = commented.filter(|_| self.rank(&self.rows).is_some());
        plain.chain(commented.map(|first| Reading {
            head: self,
            title: &[],
            first,
            rest: &self.rows,
            rank: Rank::CommentedHeader,
        }))
    }

    /// Whether the rows above this one may be a title. No record may vanish as one, not even a damaged one.
    fn is_title(&self, start: usize) -> bool {
        let (title, first) = (&self.rows[..start], &self.rows[start]);
        match has_value(&first.cells) {
            true => title.iter().all(|row| self.may_precede_record(row, first)),
            // A row of units belongs to the header above it.
            false if first.cells.len() > 1 && is_units(&first.cells) => title.is_empty(),
            false => title.iter().all(|row| self.may_precede_header(row, first)),
        }
    }

    fn may_precede_header(&self, row: &HeadRow<'_>, header: &HeadRow<'_>) -> bool {
        let starts_with_name = filled(&row.cells).next().is_some_and(|cell| !is_value(cell.text));
        let is_narrow = filled(&row.cells).count() == 1 && header.cells.len() > 1;
        let has_other_form = starts_with_name || row.cells.len() != header.cells.len();
        !self.profile.is_record(&row.cells) || is_narrow || header.follows_gap && has_other_form
    }

    /// Without a header, only its own form or an empty line sets a title apart.
    fn may_precede_record(&self, row: &HeadRow<'_>, record: &HeadRow<'_>) -> bool {
        let is_caption = |row: &HeadRow<'_>| match self.profile.separator {
            None => row.cells[0].text.contains(' '),
            Some(SPACES) => row.cells.len() != record.cells.len(),
            Some(_) => filled(&row.cells).count() == 1,
        };
        // The row may be a record with another separator.
        let words = row.cells[0].text.split([' ', '\t', ',', ';', '|']).filter(|word| !word.is_empty());
        let starts_with_value = words.clone().next().is_some_and(is_value);
        let has_only_values = starts_with_value && words.clone().all(is_value);
        let is_shorter = filled(&row.cells).count() < filled(&record.cells).count();
        let is_apart = match record.follows_gap {
            true => {
                is_shorter || is_caption(&self.rows[0]) || self.profile.separator.is_none() || row.cells[0].text.contains(' ')
            }
            false => is_caption(row) && !starts_with_value,
        };
        is_apart && !has_only_values && !self.profile.is_record(&row.cells)
    }

    /// `None` if the separator does not divide these rows.
    fn rank(&self, rows: &[HeadRow<'_>]) -> Option<Rank> {
        let (first, rest) = (&rows[0].cells, &rows[1..]);
        let Some(separator) = self.profile.separator else { return Some(Rank::Incidental) };
        let divides_rest = rest.is_empty() || rest.iter().any(|row| row.cells.len() > 1);
        let rest_has_other_separator = || match separator {
            SPACES => first.iter().all(|cell| is_value(cell.text)),
            _ => !is_value(rest[0].cells[0].text),
        };
        let mut neighbours = rows.iter().flat_map(|row| filled(&row.cells).zip(filled(&row.cells).skip(1)));
        match separator {
            _ if self.sheet.separator.is_some() => Some(Rank::Certain),
            _ if first.len() == 1 => None,
            _ if !divides_rest => rest_has_other_separator().then_some(Rank::Incidental),
            '\t' if neighbours.clone().all(are_aligned) => neighbours.next().is_none().then_some(Rank::Incidental),
            ',' if neighbours.all(are_parts_of_number) => Some(Rank::Incidental),
            SPACES if first.iter().zip(&first[1..]).all(are_aligned) => None,
            SPACES => Some(Rank::Incidental),
            _ => Some(Rank::Certain),
        }
    }
}

/// Whether the white space between two cells stands beside another separator.
fn are_aligned((left, right): (&Cell<'_>, &Cell<'_>)) -> bool {
    left.text.ends_with([',', ';', '|']) || right.text.starts_with([',', ';', '|'])
}

/// Whether the comma between two cells stands between digits.
fn are_parts_of_number((left, right): (&Cell<'_>, &Cell<'_>)) -> bool {
    let is_digit = |character: char| character.is_ascii_digit();
    left.span.end + 1 == right.span.start && left.text.ends_with(is_digit) && right.text.starts_with(is_digit)
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// The separator occurs where it is no part of a value.
    Certain,
    /// Spaces, commas between digits, or no separator.
    Incidental,
    /// The header is written as a comment, as numpy does.
    CommentedHeader,
}

/// A separator, and the row at which the table starts.
struct Reading<'h, 'a> {
    head: &'h Head<'a>,
    title: &'h [HeadRow<'a>],
    first: &'h HeadRow<'a>,
    rest: &'h [HeadRow<'a>],
    rank: Rank,
}

/// The readings that are worth a try, the likeliest first.
fn likely_readings<'h, 'a>(heads: &'h [Head<'a>]) -> Vec<Reading<'h, 'a>> {
    let mut readings = Vec::from_iter(heads.iter().flat_map(Head::readings));
    // Commas come last among readings that are equally likely.
    readings.compact_sort_by_key(|reading| {
        let width = if reading.rank == Rank::Certain { 0 } else { reading.first.cells.len() };
        (reading.rank, reading.first.start, Reverse(width), reading.separator() == Some(','))
    });
    // A plain table is no single column, and no words either if it has a header.
    let mut tables =
        readings.iter().filter(|reading| reading.rank == Rank::Certain && reading.is_regular() && !reading.rest.is_empty());
    let is_table = tables.clone().next().is_some();
    let has_header = tables.any(|reading| !has_value(&reading.first.cells) && has_value(&reading.rest[0].cells));
    readings.retain(|reading| match reading.separator() {
        None => !is_table,
        Some(SPACES) => !has_header || reading.rank == Rank::Certain,
        Some(_) => true,
    });
    readings
}

impl<'a> Reading<'_, 'a> {
    fn separator(&self) -> Option<char> {
        self.head.profile.separator
    }

    fn is_regular(&self) -> bool {
        self.rest.iter().all(|row| row.cells.len() == self.first.cells.len())
    }

    fn is_as_likely_as(&self, other: &Reading<'_, '_>) -> bool {
        let is_as_wide = self.rank == Rank::Certain || self.first.cells.len() == other.first.cells.len();
        (self.rank, self.first.start) == (other.rank, other.first.start) && is_as_wide && self.is_regular() && other.is_regular()
    }

    fn ambiguity(&self, other: &Reading<'_, '_>) -> Diagnostic {
        let describe = |reading: &Reading<'_, '_>| {
            let (word, _) =
                SEPARATORS.into_iter().find(|(_, separator)| Some(*separator) == reading.separator()).unwrap_or_default();
            let cells = Vec::from_iter(reading.first.cells.iter().take(4).map(|cell| crate::units::quoted(cell.text)));
            format!("separator = \"{word}\" for the cells {}", cells.join(", "))
        };
        let message = format!("the separator is ambiguous; beside \"file\", add {}, or {}", describe(self), describe(other));
        self.first.cells[0].diagnostic(message).into_ambiguity()
    }

    /// Whether the first row with a value is a short one of another kind, above an empty line, such as `Exported,2024-05-01`.
    fn starts_in_title(&self) -> bool {
        let mut rows = [self.first].into_iter().chain(self.rest).skip_while(|row| !has_value(&row.cells));
        let profile = &self.head.profile;
        let is_other = |row: &HeadRow<'_>| filled(&row.cells).count() < profile.usual_width() && !profile.is_record(&row.cells);
        rows.next().is_some_and(is_other) && rows.next().is_some_and(|row| row.follows_gap)
    }

    /// Whether the first row has more words than any other, above an empty line, and no value tells the rows apart. A row is data if
    /// one of its first two words recurs below, as with the only edge that has a label.
    fn starts_in_sentence(&self) -> bool {
        let is_narrower = |row: &HeadRow<'_>| row.cells.len() < self.first.cells.len() && !has_value(&row.cells);
        let Some(next) = self.rest.first().filter(|row| row.follows_gap) else { return false };
        let is_in_first_row = |word: &str| self.first.cells.iter().take(2).any(|cell| cell.text == word);
        self.separator() == Some(SPACES)
            && !has_value(&self.first.cells)
            && self.rest.iter().all(is_narrower)
            && !self.head.sheet.text[next.start..].split_whitespace().any(is_in_first_row)
    }

    /// Orders the readings that do not fit. A full header comes first, then one above a record, and a likely title last.
    fn oddness(&self) -> [bool; 3] {
        let (profile, next) = (&self.head.profile, self.rest.first());
        let width = trimmed(&self.first.cells).len();
        let is_title = width < profile.width.min(2) || next.is_some_and(|row| row.follows_gap);
        let has_names = !is_title && !has_value(&self.first.cells);
        let is_full_header = has_names && width > 1 && width >= profile.usual_width() && self.rank == Rank::Certain;
        let is_above_record = has_names && next.is_some_and(|row| profile.is_record(&row.cells));
        [!is_full_header, !is_full_header && !is_above_record, is_title]
    }

    fn records(&self) -> Records<'a> {
        let (text, first) = (self.head.sheet.text, self.first);
        let title = self.title.first().map(|row| line_from(text, row.start));
        let title = title.map(|line| line.trim_matches(|c: char| c.is_whitespace() || ",;|\"".contains(c)).to_string());
        let skipped = Skipped { title, comments: first.comments_above };
        let mut records = Records::of_table(self.head.sheet, self.head.profile.clone(), first.start, skipped);
        let is_as_wide = |row: &HeadRow<'_>| filled(&row.cells).count() >= filled(&first.cells).count();
        // The last row of the title may be the real header, above a damaged record.
        records.needs_usual_names = !first.follows_gap && self.title.last().is_some_and(is_as_wide);
        records
    }
}
