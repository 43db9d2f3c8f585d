//! Reads the table that a key of the scenario names or holds, and notes what was understood.

use super::{Diagnostic, SEPARATORS, Sheet, comments};
use crate::plan::{DataFile, Reading};
use crate::text::error::{ParseResult, line_column};
use crate::text::schema::{Key, types};
use crate::text::spanned_value::SpannedValue;

/// The keys beside `file` that describe the form of a table.
pub(crate) const FORM_KEYS: [&str; 2] = ["separator", "strict"];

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
    pub(in crate::text) fn read_sheet<T>(
        &self,
        keys: &SpannedValue<'_>,
        bytes_max: usize,
        read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<T, Diagnostic>,
    ) -> ParseResult<T> {
        let form = parse_form(keys)?;
        self.included_up_to(bytes_max)?.parse(|text, warnings| self.read_unambiguous(Sheet { text, ..form }, warnings, read))
    }

    /// Like [`SpannedValue::read_sheet`], and notes what `read` has understood.
    pub(in crate::text) fn read_file<T>(
        &self,
        keys: &SpannedValue<'_>,
        bytes_max: usize,
        read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<(T, Reading), Diagnostic>,
    ) -> ParseResult<T> {
        let (content, reading) = self.read_sheet(keys, bytes_max, read)?;
        self.note_data_file(self.text().ok(), reading);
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
        let sheet = Sheet { text, ..parse_form(keys)? };
        let locate = |found: Diagnostic| format!("line {}: {}", line_column(text.as_bytes(), found.span.start).0, found.message);
        let mut warnings = Vec::new();
        let (content, reading) =
            self.read_unambiguous(sheet, &mut warnings, read).map_err(|error| self.problem(locate(error)))?;
        warnings.into_iter().for_each(|warning| self.warn(&locate(warning)));
        self.note_data_file(None, reading);
        Ok(content)
    }

    /// Refuses a text that has two readings, unless the scenario describes past runs.
    // The playground loads this code on demand, and finds it by its name.
    #[inline(never)]
    fn read_unambiguous<T>(
        &self,
        sheet: Sheet<'a>,
        warnings: &mut Vec<Diagnostic>,
        mut read: impl FnMut(Sheet<'a>, &mut Vec<Diagnostic>) -> Result<T, Diagnostic>,
    ) -> Result<T, Diagnostic> {
        let stated = [sheet.is_strict];
        let rules = if sheet.is_strict.is_some() { &stated } else { self.context.comment_rules };
        let mut read_with = |is_strict: &Option<bool>| {
            warnings.clear();
            read(Sheet { is_strict: *is_strict, ..sheet }, warnings)
        };
        let content = read_with(&rules[0]).or_else(|error| rules[1..].iter().find_map(|rule| read_with(rule).ok()).ok_or(error));
        // An ambiguity may be the cause of an error.
        let ambiguity = warnings.iter().find(|warning| warning.is_ambiguity && !self.context.is_stored).cloned();
        warnings.retain(|warning| !warning.is_ambiguity);
        ambiguity.map_or_else(|| content.map_err(|error| comments::explain(sheet.text, error)), Err)
    }

    fn note_data_file(&self, path: Option<&str>, reading: Reading) {
        let mut files = self.context.data_files.borrow_mut();
        // Some values are parsed twice.
        files.retain(|file| file.key != self.path);
        files.push(DataFile { key: self.path.clone(), path: path.map(String::from), reading });
    }
}

/// Parses [`FORM_KEYS`], for a sheet that has no text yet.
fn parse_form(keys: &SpannedValue<'_>) -> ParseResult<Sheet<'static>> {
    let [separator, strict] = FORM_KEYS;
    Ok(Sheet {
        text: "",
        separator: keys.optional(separator, |word| word.choice(&SEPARATORS))?,
        is_strict: keys.optional(strict, SpannedValue::boolean)?,
        has_percent_comments: false,
    })
}
