//! Reads the table that a key of the scenario names or holds, and notes what was understood.

use super::Diagnostic;
use super::titles::read_below_title;
use crate::plan::{DataFile, Reading};
use crate::text::error::{ParseResult, line_column};
use crate::text::schema::{Key, types};
use crate::text::spanned_value::SpannedValue;

/// Whether a key takes the path of a file or, instead, its rows.
pub(crate) fn holds_rows(key: &Key) -> bool {
    [types::TRACE.text, types::OUTAGES.text, types::TRACE_ROWS.text].contains(&key.takes)
}

/// Whether the text is the content of a file, and no path.
pub(crate) fn is_inline(text: &str) -> bool {
    text.contains('\n') || text.trim_start().starts_with('{')
}

impl<'a> SpannedValue<'a> {
    /// Passes the text of the file that this value names to `read`.
    pub(in crate::text) fn read_file<T>(
        &self,
        bytes_max: usize,
        read: impl FnMut(&'a str, &mut Vec<Diagnostic>) -> Result<(T, Reading), Diagnostic>,
    ) -> ParseResult<T> {
        let file = self.included_up_to(bytes_max)?;
        let ((content, reading), title) = file.parse(|text, warnings| read_below_title(text, warnings, read))?;
        self.note_data_file(self.text().ok(), title, reading);
        Ok(content)
    }

    /// Like [`SpannedValue::read_file`], but the value may also hold the rows. Their positions in the scenario are unknown, so a
    /// message names the line within the text.
    pub(in crate::text) fn read_file_or_rows<T>(
        &self,
        bytes_max: usize,
        read: impl FnMut(&'a str, &mut Vec<Diagnostic>) -> Result<(T, Reading), Diagnostic>,
    ) -> ParseResult<T> {
        let Some(text) = self.text().ok().filter(|text| is_inline(text)) else { return self.read_file(bytes_max, read) };
        let locate = |found: Diagnostic| format!("line {}: {}", line_column(text.as_bytes(), found.span.start).0, found.message);
        let mut warnings = Vec::new();
        let ((content, reading), title) =
            read_below_title(text, &mut warnings, read).map_err(|error| self.problem(locate(error)))?;
        warnings.into_iter().for_each(|warning| self.warn(&locate(warning)));
        self.note_data_file(None, title, reading);
        Ok(content)
    }

    pub(in crate::text) fn note_data_file(&self, path: Option<&str>, title: Option<&str>, reading: Reading) {
        let mut files = self.context.data_files.borrow_mut();
        // Some values are parsed twice.
        files.retain(|file| file.key != self.path);
        files.push(DataFile { key: self.path.clone(), path: path.map(String::from), title: title.map(String::from), reading });
    }
}
