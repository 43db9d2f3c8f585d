//! Removes `#` comments from the lines of a table. Spreadsheets also write cells that start with `#`: error values such as
//! `#N/A`, and `########` for a number that does not fit its column. Those must not vanish as comments.

use super::{Cell, Diagnostic, Repeated};
use crate::units::quoted;

const SEPARATORS: [char; 5] = [',', ';', '\t', '|', '"'];

#[derive(Default)]
pub(super) struct Comments {
    /// Comments that may be cells.
    doubtful: Repeated,
    /// Whether a comment with text precedes the first row. Lines of `#` there are its frame.
    has_title: bool,
    /// Whether a `#` within a word belongs to that word.
    spares_words: bool,
}

impl Comments {
    pub(super) fn between_words() -> Comments {
        Comments { spares_words: true, ..Comments::default() }
    }

    pub(super) fn start_in(&self, line: &str) -> Option<usize> {
        comment_start(line, self.spares_words)
    }

    /// Returns the line without its comment. The line begins at byte `line_start` of the file.
    pub(super) fn strip<'a>(&mut self, line: &'a str, line_start: usize, is_before_rows: bool) -> Result<&'a str, Diagnostic> {
        let Some(start) = self.start_in(line) else { return Ok(line) };
        let (content, comment) = line.split_at(start);
        let (word, rest) =
            comment.split_at(comment.find(|c: char| c.is_whitespace() || SEPARATORS.contains(&c)).unwrap_or(comment.len()));
        let diagnostic = |message: String| Diagnostic::new(line_start + start..line_start + start + word.len(), message);
        if is_error_value(word, rest) {
            return Err(diagnostic(format!("{word} {SPREADSHEET_ERROR}")));
        }
        let is_whole_line = content.trim().trim_start_matches('"').is_empty();
        let is_hashes = word.len() > 1 && word.bytes().all(|byte| byte == b'#');
        let has_only_numbers = || rest.chars().all(|c| c.is_ascii_digit() || c.is_whitespace() || "#.,;|\"".contains(c));
        let starts_cell = !is_whole_line && content.trim_end_matches(' ').ends_with(SEPARATORS);
        if is_hashes && has_only_numbers() {
            let precedes_number = rest.starts_with(SEPARATORS) && rest.contains(|c: char| c.is_ascii_digit());
            if starts_cell || precedes_number {
                return Err(diagnostic(format!("{} is not a value; {WIDEN}", quoted(word))));
            }
            if is_whole_line && !(is_before_rows && self.has_title) {
                self.doubtful.add(|| diagnostic(format!("{} is skipped as a comment; if it is a cell, {WIDEN}", quoted(word))));
            }
        } else if is_whole_line && is_before_rows {
            *self = Comments { doubtful: Repeated::default(), has_title: true, spares_words: self.spares_words };
        } else if starts_cell && word.len() > 1 && content.ends_with([',', ';', '"']) {
            self.doubtful.add(|| diagnostic(format!("{} starts a comment, so this cell counts as empty", quoted(word))));
        }
        // A spreadsheet puts a comment into quotes if it contains a separator.
        Ok(if content.matches('"').count() % 2 == 1 { &content[..content.len() - 1] } else { content })
    }

    pub(super) fn into_warning(self) -> Option<Diagnostic> {
        self.doubtful.into_warning()
    }
}

/// Where `#` is text, a cell still must not be what a spreadsheet writes in place of a value.
pub(super) fn refuse_error_value(cell: &Cell<'_>) -> Result<(), Diagnostic> {
    match cell.text.strip_prefix('#') {
        Some(_) if is_error_value(cell.text, "") => Err(cell.diagnostic(format!("{} {SPREADSHEET_ERROR}", cell.text))),
        Some(rest) if !rest.is_empty() && rest.bytes().all(|byte| byte == b'#') => {
            Err(cell.diagnostic(format!("{} is not a value; {WIDEN}", quoted(cell.text))))
        }
        _ => Ok(()),
    }
}

const SPREADSHEET_ERROR: &str = "is a spreadsheet error; replace it with a value, or remove the row";
const WIDEN: &str = "widen its column in the spreadsheet, and export the file again";

/// Finds the first `#` that is outside quotes, or at the start of a quoted cell.
fn comment_start(line: &str, spares_words: bool) -> Option<usize> {
    let (mut in_quotes, mut previous) = (false, b'\n');
    line.bytes().position(|byte| {
        let is_in_word = || !previous.is_ascii_whitespace() && !SEPARATORS.contains(&char::from(previous));
        let is_start = byte == b'#' && (!in_quotes || previous == b'"') && !(spares_words && is_in_word());
        in_quotes ^= byte == b'"';
        previous = byte;
        is_start
    })
}

/// Recognises the error values of spreadsheets, in any language: `#DIV/0!`, `#NAME?`, `#N/A`, `#N/D`, `#NV`. `rest` follows the word,
/// and distinguishes a comment such as `#I/O times`.
fn is_error_value(word: &str, rest: &str) -> bool {
    if !(3..=40).contains(&word.len()) || word.contains(char::is_lowercase) {
        return false;
    }
    let is_initials = word[1..].split_once('/').is_some_and(|(first, second)| {
        [first, second].iter().all(|part| part.chars().count() == 1 && part.starts_with(char::is_alphabetic))
    });
    let is_whole_cell = rest.trim().is_empty() || rest.starts_with(SEPARATORS);
    word.ends_with(['!', '?'])
        || ["#N/A", "#NV"].contains(&word)
        || is_whole_cell && (is_initials || ["#NA", "#GETTING_DATA"].contains(&word))
}
