//! Finds the lines that RFC 4180 would read differently, in a file that does not say which rules it follows.

use super::dates::is_date;
use super::numbers::starts_like_number;
use super::sheet::row_length;
use super::{Cell, Diagnostic, Repeated, SPACES, offset_in, split_cells};

const ADVICE: &str = "beside \"file\", add strict = true if so, or else strict = false";

/// So many comments above the first row are judged.
const EARLY_COMMENTS_MAX: usize = 1000;

pub(super) struct Doubts<'a> {
    text: &'a str,
    /// The separator and the number of cells of the first row.
    layout: Option<(Option<char>, usize)>,
    early_comments: Vec<&'a str>,
    comments: Repeated,
    open_quotes: Repeated,
}

impl<'a> Doubts<'a> {
    pub(super) fn new(text: &'a str) -> Doubts<'a> {
        Doubts { text, layout: None, early_comments: Vec::new(), comments: Repeated::default(), open_quotes: Repeated::default() }
    }

    /// `content` is the line without its comment.
    pub(super) fn add_line(&mut self, line: &'a str, content: &'a str) {
        if content.contains('"')
            && let Err(quote) = row_length(content)
        {
            let start = offset_in(self.text, line) + quote;
            let message = || format!("this quoted cell ends with its line, but may go on in the next; {ADVICE}");
            self.open_quotes.add(|| Diagnostic::new(start..start + 1, message()));
        }
        match self.layout {
            _ if content.len() == line.len() => {}
            Some(_) => self.judge_comment(line, content),
            None if content.trim().is_empty() && self.early_comments.len() < EARLY_COMMENTS_MAX => self.early_comments.push(line),
            None => {}
        }
    }

    pub(super) fn set_first_row(&mut self, separator: Option<char>, width: usize) {
        self.layout = Some((separator, width));
        for line in std::mem::take(&mut self.early_comments) {
            self.judge_comment(line, &line[..0]);
        }
    }

    /// The number of cells of the first row, if spaces do not separate them.
    fn width(&self) -> Option<usize> {
        self.layout.filter(|(separator, _)| separator.is_some_and(|c| c != SPACES)).map(|(_, width)| width)
    }

    fn cells_of(&self, part: &'a str) -> Vec<Cell<'a>> {
        let (mut cells, separator) = (Vec::new(), self.layout.and_then(|(separator, _)| separator));
        split_cells(self.text, part, separator, &mut cells).map(|()| cells).unwrap_or_default()
    }

    /// Whether `content` is a row that has begun, and lacks cells that the whole line has.
    pub(super) fn cuts_row(&self, line: &'a str, content: &'a str) -> bool {
        let has_begun = !content.trim().trim_start_matches('"').is_empty();
        has_begun && self.width().is_some_and(|width| self.cells_of(line).len() == width && self.cells_of(content).len() < width)
    }

    fn judge_comment(&mut self, line: &'a str, content: &'a str) {
        let Some(width) = self.width() else { return };
        let cells = self.cells_of(line);
        let has_value = cells.iter().any(|cell| starts_like_number(cell.text) || is_date(cell.text));
        // In `1,2,rack #1`, the comment takes no cell away, but the end of one.
        let is_glued = line[content.len()..].strip_prefix('#').is_some_and(|rest| rest.starts_with(char::is_alphanumeric));
        let cuts_last_cell = is_glued && cells.last().is_some_and(|cell| !cell.text.starts_with('#'));
        if cells.len() == width && (self.cells_of(content).len() < width || cuts_last_cell) && has_value {
            let start = offset_in(self.text, line) + content.len();
            let message = || format!("this is skipped as a comment, but may be cells of a row; {ADVICE}");
            self.comments.add(|| Diagnostic::new(start..start + 1, message()));
        }
    }

    pub(super) fn into_warnings(self) -> impl Iterator<Item = Diagnostic> {
        [self.comments, self.open_quotes].into_iter().filter_map(Repeated::into_warning)
    }
}
