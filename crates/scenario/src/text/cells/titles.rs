//! Finds the title that people put above a table.

use super::dates::is_date;
use super::numbers::starts_like_number;
use super::records::is_json;
use super::{Cell, Diagnostic, SPACES, Shape, Sheet, first_records, offset_in};

/// A title has at most this many lines that are not empty.
const TITLE_LINES_MAX: usize = 12;

struct Line<'a> {
    text: &'a str,
    /// The number of cells that are not empty. A line that only spaces separate is one cell.
    width: usize,
    starts_with_value: bool,
    has_value: bool,
    follows_gap: bool,
}

/// Calls `read` with the text, and if that fails, with the text below its title. Also returns the first line of a skipped title.
/// A file that can be read as it is has no title.
pub(super) fn read_below_title<'a, T>(
    sheet: Sheet<'a>,
    warnings: &mut Vec<Diagnostic>,
    mut read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<T, Diagnostic>,
) -> Result<(T, Option<&'a str>), Diagnostic> {
    let error = match read(sheet, warnings) {
        Ok(content) => return Ok((content, None)),
        Err(error) if is_json(sheet.text) => return Err(error),
        Err(error) => error,
    };
    let (text, lines) = (sheet.text, first_lines(sheet));
    let start = offset_in(text, lines[first_line_of_table(&lines).ok_or(error)?].text);
    let shift = |found: Diagnostic| Diagnostic::new(start + found.span.start..start + found.span.end, found.message);
    let mut found = Vec::new();
    let content = read(Sheet { text: &text[start..], ..sheet }, &mut found).map_err(shift)?;
    *warnings = found.into_iter().map(shift).collect();
    Ok((content, Some(lines[0].text.trim_matches(|c: char| c.is_whitespace() || ",;|\"".contains(c)))))
}

fn first_lines(sheet: Sheet<'_>) -> Vec<Line<'_>> {
    let (mut lines, mut follows_gap) = (Vec::new(), false);
    for line in sheet.text.lines() {
        let Ok((rows, separator)) = first_records(Sheet { text: line, ..sheet }, Shape::Grid, 1) else { break };
        let Some(row) = rows.first() else {
            follows_gap = true;
            continue;
        };
        let filled: Vec<&Cell<'_>> = row.iter().filter(|cell| !cell.text.is_empty()).collect();
        let is_value = |cell: &&Cell<'_>| starts_like_number(cell.text) || is_date(cell.text);
        let is_text = filled.len() > 1 && separator == Some(SPACES) && !filled[1..].iter().any(is_value);
        lines.push(Line {
            text: line,
            width: if separator == Some(SPACES) { 1 } else { filled.len() },
            starts_with_value: is_value(&filled[0]) && !is_text,
            has_value: filled.iter().any(is_value),
            follows_gap: std::mem::take(&mut follows_gap),
        });
        if lines.len() == 2 * TITLE_LINES_MAX {
            break;
        }
    }
    lines
}

/// The index of the header or, if there is none, of the first row. `None` unless lines that look like a title precede it.
fn first_line_of_table(lines: &[Line<'_>]) -> Option<usize> {
    let width = lines[lines.len() / 2..].iter().map(|line| line.width).max()?;
    let text_count = lines.iter().take(TITLE_LINES_MAX).take_while(|line| !line.starts_with_value).count();
    let mut starts = 1..lines.len().min(text_count + 1);
    let is_narrow = |start: usize| lines[..start].iter().all(|line| line.width < width);
    let is_header = |start: &usize| {
        let (line, precedes_values) = (&lines[*start], lines.get(start + 1).is_some_and(|next| next.has_value));
        let has_names = !line.has_value && (precedes_values && line.width + 1 >= width || line.width >= width.max(2));
        has_names && (is_narrow(*start) || line.follows_gap || width == 1)
    };
    let is_first_row = |start: &usize| {
        let (title, line) = (&lines[..*start], &lines[*start]);
        match width {
            1 => line.follows_gap && line.has_value && title.iter().all(|line| !line.has_value),
            _ => {
                // A single word is more likely to be a header.
                let is_apart = line.follows_gap || width > 2 && title[0].text.trim().contains(' ');
                title.iter().all(|line| line.width == 1) && line.width > 1 && is_apart
            }
        }
    };
    starts.clone().find(is_header).or_else(|| starts.find(is_first_row))
}
