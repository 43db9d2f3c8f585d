//! Reads the table that a key of the scenario names or holds, and notes what was understood.

use super::sheet::row_length;
use super::titles::read_below_title;
use super::{Diagnostic, Dialect, Sheet};
use crate::plan::{DataFile, Reading, Skipped};
use crate::text::error::{ParseResult, line_column};
use crate::text::schema::{Key, types};
use crate::text::spanned_value::SpannedValue;

const STRICT: &str = "strict";

/// Whether a key takes the path of a file or, instead, its rows.
pub(crate) fn holds_rows(key: &Key) -> bool {
    [types::TRACE.text, types::OUTAGES.text, types::TRACE_ROWS.text].contains(&key.takes.text)
}

/// Whether the text is the content of a file, and no path.
pub(crate) fn is_inline(text: &str) -> bool {
    text.contains('\n') || text.trim_start().starts_with('{')
}

impl<'a> SpannedValue<'a> {
    /// Passes the text of the file that this value names to `read`. `keys` are those beside `file`.
    pub(in crate::text) fn read_file<T>(
        &self,
        keys: &SpannedValue<'_>,
        bytes_max: usize,
        read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<(T, Reading), Diagnostic>,
    ) -> ParseResult<T> {
        let is_strict = keys.optional(STRICT, SpannedValue::boolean)?;
        let file = self.included_up_to(bytes_max)?;
        let ((content, reading), skipped) =
            file.parse(|text, warnings| self.read_unambiguous(text, is_strict, warnings, read))?;
        self.note_data_file(self.text().ok(), skipped, reading);
        Ok(content)
    }

    /// Like [`SpannedValue::read_file`], but the value may also hold the rows. Their positions in the scenario are unknown, so a
    /// message names the line within the text.
    pub(in crate::text) fn read_file_or_rows<T>(
        &self,
        keys: &SpannedValue<'_>,
        bytes_max: usize,
        read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<(T, Reading), Diagnostic>,
    ) -> ParseResult<T> {
        let Some(text) = self.text().ok().filter(|text| is_inline(text)) else { return self.read_file(keys, bytes_max, read) };
        let is_strict = keys.optional(STRICT, SpannedValue::boolean)?;
        let locate = |found: Diagnostic| format!("line {}: {}", line_column(text.as_bytes(), found.span.start).0, found.message);
        let mut warnings = Vec::new();
        let ((content, reading), skipped) =
            self.read_unambiguous(text, is_strict, &mut warnings, read).map_err(|error| self.problem(locate(error)))?;
        warnings.into_iter().for_each(|warning| self.warn(&locate(warning)));
        self.note_data_file(None, skipped, reading);
        Ok(content)
    }

    /// Refuses a number that has two readings, unless the scenario describes past runs.
    fn read_unambiguous<T>(
        &self,
        text: &'a str,
        is_strict: Option<bool>,
        warnings: &mut Vec<Diagnostic>,
        read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<T, Diagnostic>,
    ) -> Result<(T, Skipped), Diagnostic> {
        let content = read_sheet(text, is_strict, warnings, read)?;
        let ambiguity = warnings.iter().find(|warning| warning.is_ambiguity).cloned();
        warnings.retain(|warning| !warning.is_ambiguity);
        ambiguity.filter(|_| !self.context.is_stored).map_or(Ok(content), Err)
    }

    fn note_data_file(&self, path: Option<&str>, skipped: Skipped, reading: Reading) {
        let mut files = self.context.data_files.borrow_mut();
        // Some values are parsed twice.
        files.retain(|file| file.key != self.path);
        files.push(DataFile { key: self.path.clone(), path: path.map(String::from), skipped, reading });
    }
}

/// Without the key `strict`, a file has comments if it can be read so, and otherwise follows RFC 4180.
fn read_sheet<'a, T>(
    text: &'a str,
    is_strict: Option<bool>,
    warnings: &mut Vec<Diagnostic>,
    mut read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<T, Diagnostic>,
) -> Result<(T, Skipped), Diagnostic> {
    let mut read_as = |dialect| {
        warnings.clear();
        let (content, title) = read_below_title(Sheet { text, dialect }, warnings, &mut read)?;
        let comments = text.lines().filter(|line| dialect != Dialect::Strict && line.trim_start().starts_with('#')).count();
        Ok((content, Skipped { title: title.map(String::from), comments }))
    };
    if let Some(is_strict) = is_strict {
        return read_as(if is_strict { Dialect::Strict } else { Dialect::Comments });
    }
    // If `#` as text makes a row invalid, it was a comment after all.
    if let Some(Ok(content)) = text.contains('#').then(|| read_as(Dialect::FullRows)) {
        return Ok(content);
    }
    read_as(Dialect::Assumed).or_else(|error: Diagnostic| {
        if !text.lines().any(depends_on_dialect) {
            return Err(error);
        }
        // The second error is the real one if the dialect alone caused the first.
        let line = if error.span == (0..0) { "" } else { line_at(text, error.span.start) };
        let is_real = |second: &Diagnostic| row_length(line).is_err() || line.contains('#') && second.span.start > error.span.end;
        read_as(Dialect::Strict).map_err(|second| if is_real(&second) { second } else { error.clone() })
    })
}

fn depends_on_dialect(line: &str) -> bool {
    line.contains('#') || row_length(line).is_err()
}

fn line_at(text: &str, offset: usize) -> &str {
    let start = text.get(..offset).and_then(|before| before.rfind('\n')).map_or(0, |newline| newline + 1);
    text[start..].lines().next().unwrap_or_default()
}
