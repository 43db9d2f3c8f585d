//! Tells comments from rows. A `#` in a cell is text, so only a line that starts with one, and cannot be a row, is a comment.
//! Spreadsheets also write cells that start with `#`: error values such as `#N/A`, and `########` for a number that does not fit
//! its column. Those must not vanish.

use super::grid::Profile;
use super::values::{has_value, is_value};
use super::{Cell, Diagnostic, SPACES, cell_in, filled, trimmed};
use crate::units::quoted;

/// What a line of a table is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Line {
    Blank,
    Comment,
    /// A row that may have been commented out.
    Ambiguous,
    Row,
}

/// Classifies a row whose `first` cell starts with `#`. `is_strict` is the scenario's key.
pub(super) fn classify(first: &Cell<'_>, row: &[Cell<'_>], profile: &Profile<'_>, is_strict: Option<bool>) -> Line {
    let is_alone = filled(row).count() == 1;
    let content = &first.text[1..];
    let line = match profile.separator {
        _ if is_error_value(first.text) => return Line::Row,
        Some(SPACES) if content.bytes().all(|byte| byte == b'#') => Line::Comment,
        _ if is_overflow(first.text) && has_value(row) => return Line::Row,
        _ if is_overflow(first.text) && is_alone && profile.value_columns().count() == 1 && profile.width == 1 => Line::Ambiguous,
        _ if !may_be_row(first, row, profile) => Line::Comment,
        _ if content.is_empty() || content.starts_with([' ', '\t', '#']) => match is_alone {
            true => Line::Comment,
            false => Line::Ambiguous,
        },
        _ if profile.has_name_like(content) => Line::Ambiguous,
        _ => Line::Row,
    };
    match (is_strict, line) {
        (Some(false), _) => Line::Comment,
        (Some(true), Line::Ambiguous) => Line::Row,
        _ => line,
    }
}

/// Whether the row has the form of the others, if its `#` is text.
fn may_be_row(first: &Cell<'_>, row: &[Cell<'_>], profile: &Profile<'_>) -> bool {
    let mut cells = profile.value_columns().filter_map(|index| row.get(index));
    match profile.value_columns().next() {
        _ if profile.width == 0 => row.len() > 1,
        None => row.len() == profile.width,
        Some(_) if trimmed(row).len() > profile.width || cells.clone().any(|cell| cell == first) => false,
        Some(_) => cells.any(|cell| is_value(cell.text)),
    }
}

pub(super) fn ambiguous_line(first: &Cell<'_>) -> Diagnostic {
    let other = match is_overflow(first.text) {
        true => format!("a number that is too wide; add strict = false beside \"file\" if it is a comment, or else {WIDEN}"),
        false => "a row; add strict = false beside \"file\" if it is a comment, or strict = true if it is a row".to_string(),
    };
    first.diagnostic(format!("this line is ambiguous: it may be a comment, or {other}")).into_ambiguity()
}

/// Removes a comment after the cells of a row, for `strict = false`. A `#` stays text if only then the row has all its cells.
pub(super) fn cut_comment<'a>(text: &'a str, row: &mut Vec<Cell<'a>>, profile: &Profile<'_>) {
    let content_of = |cell: &Cell<'a>| {
        let is_quoted = text[..cell.span.start].ends_with('"');
        let mut parts = cell.text.match_indices('#').map(|(offset, _)| &cell.text[..offset]);
        parts.find(|before| before.is_empty() || !is_quoted && (before.ends_with([' ', '\t']) || before.parse::<f64>().is_ok()))
    };
    let Some((index, content)) = row.iter().enumerate().find_map(|(index, cell)| Some((index, content_of(cell)?.trim_end())))
    else {
        return;
    };
    let is_spaced = profile.separator == Some(SPACES);
    let is_needed = !is_spaced && row.len() == profile.width && index + 1 < row.len() && !is_value(content);
    if is_needed || is_error_value(row[index].text) || is_overflow(row[index].text) && !is_spaced {
        return;
    }
    row.truncate(index);
    row.extend((!is_spaced || !content.is_empty() || index == 0).then(|| cell_in(text, content)));
}

/// Fails if a spreadsheet has written the cell in place of a value.
pub(crate) fn refuse_error_value(cell: &Cell<'_>) -> Result<(), Diagnostic> {
    match cell.text {
        text if is_error_value(text) => {
            Err(cell.diagnostic(format!("{text} is a spreadsheet error; replace it with a value, or remove the row")))
        }
        text if is_overflow(text) => Err(cell.diagnostic(format!("{} is not a value; {WIDEN}", quoted(text)))),
        _ => Ok(()),
    }
}

/// Names the cause of an error about a cell with a `#`.
pub(super) fn explain(text: &str, mut error: Diagnostic) -> Diagnostic {
    let Some(cell) = text.get(error.span.clone()).map(|part| cell_in(text, part)) else { return error };
    if cell.text.split_once('#').is_some_and(|(before, _)| is_value(before.trim_end())) {
        error.message += "; a # in a cell is text, so move a comment to a line of its own, or add strict = false beside \"file\"";
    }
    refuse_error_value(&cell).err().unwrap_or(error)
}

const WIDEN: &str = "widen its column in the spreadsheet, and export the file again";

fn is_overflow(text: &str) -> bool {
    text.len() > 1 && text.bytes().all(|byte| byte == b'#')
}

/// Recognises the error values of spreadsheets, in any language: `#DIV/0!`, `#NAME?`, `#N/A`, `#N/D`, `#NV`.
fn is_error_value(text: &str) -> bool {
    let Some(word) = text.strip_prefix('#') else { return false };
    let is_initials =
        matches!(word.as_bytes(), [first, b'/', second] if first.is_ascii_uppercase() && second.is_ascii_uppercase());
    let is_exclaimed = word.len() > 1 && word.ends_with(['!', '?']) && !word.contains(|c: char| c.is_lowercase() || c == ' ');
    is_initials || is_exclaimed || ["NV", "NA", "GETTING_DATA"].contains(&word)
}
