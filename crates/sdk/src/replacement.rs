//! Decides whether an output may replace an existing file: only an earlier file of the output's own format, and never a scenario
//! that somebody wrote.

use crate::files::beginning;
use crate::loading::written_keys::parse_keys;
use crate::terminal::CliError;
use quorate_scenario::text::SOURCE_BYTES_MAX;
use std::path::Path;

/// The format of an output file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileFormat {
    name: &'static str,
    /// The first is the usual one.
    extensions: &'static [&'static str],
    /// How the files that quorate writes begin. Empty if they begin in any way, so that only the extension tells.
    starts: &'static [&'static str],
}

pub(crate) const SVG: FileFormat = FileFormat { name: "SVG", extensions: &["svg"], starts: &["<svg", "<?xml"] };
pub(crate) const HTML: FileFormat = FileFormat { name: "HTML", extensions: &["html", "htm"], starts: &["<!doctype html"] };
pub(crate) const XML: FileFormat = FileFormat { name: "XML", extensions: &["xml"], starts: &["<?xml"] };
pub(crate) const JSON: FileFormat = FileFormat { name: "JSON", extensions: &["json"], starts: &["{", "["] };
pub(crate) const JSON_LINES: FileFormat =
    FileFormat { name: "JSON Lines", extensions: &["jsonl", "ndjson", "json"], starts: &["{"] };
pub(crate) const EDN: FileFormat = FileFormat { name: "EDN", extensions: &["edn"], starts: &["{:"] };
pub(crate) const CSV: FileFormat = FileFormat { name: "CSV", extensions: &["csv"], starts: &[] };
pub(crate) const MARKDOWN: FileFormat = FileFormat { name: "Markdown", extensions: &["md", "markdown"], starts: &[] };
pub(crate) const TEXT: FileFormat =
    FileFormat { name: "text", extensions: &["txt", "log", "out", "text", "shiviz"], starts: &[] };
/// A recording or a shrunk run.
pub(crate) const RUN: FileFormat = FileFormat { name: "a scenario", extensions: &["toml"], starts: &[] };

/// The formats that an extension names. One such as `txt` says nothing about the content.
const FORMATS: [FileFormat; 9] = [SVG, HTML, XML, JSON, JSON_LINES, EDN, CSV, MARKDOWN, RUN];

/// The first words of a shrunk run, and of one whose shrinking was interrupted.
pub(crate) const SHRUNK_HEADER: &str = "# Shrunk from";
pub(crate) const CHECKPOINT_HEADER: &str = "# Shrinking has not finished";

/// Fails if the output that `label` names would destroy the file. That happens when the value of a flag is forgotten, as in
/// `quorate check --junit a.toml b.toml`.
pub(crate) fn refuse_other_content(label: &str, file: &Path, format: FileFormat) -> Result<(), CliError> {
    let text = beginning(file, SOURCE_BYTES_MAX as u64).unwrap_or_default();
    let text = text.trim_start_matches('\u{feff}').trim();
    let content = match content_of(file, text) {
        _ if text.is_empty() => return Ok(()),
        Content::Run if format == RUN => return Ok(()),
        Content::Source if format == RUN => "a scenario or table that is neither a recording nor a shrunk run".to_string(),
        Content::Run | Content::Source => "a scenario or table".to_string(),
        Content::Other if format != RUN && format.has_file(file, text) => return Ok(()),
        Content::Other => format!("a file of another kind with {}", format.name),
    };
    let extension = format.extensions[0];
    Err(CliError::Input(format!("{label} would overwrite {content}; write to another file, such as NAME.{extension}")))
}

enum Content {
    Run,
    /// Any other scenario, or a table.
    Source,
    Other,
}

fn content_of(file: &Path, text: &str) -> Content {
    let keys = parse_keys(file, text).unwrap_or_default();
    let has = |key: &&str| keys.contains_key(*key);
    let is_recording = keys.get("schedule").is_some_and(|schedule| schedule.get("digest").is_some());
    if is_recording || [SHRUNK_HEADER, CHECKPOINT_HEADER].iter().any(|header| text.starts_with(header)) {
        Content::Run
    } else if has(&"name") && ["schema", "protocol", "duration", "cases", "axes", "rows", "columns"].iter().any(has) {
        Content::Source
    } else {
        Content::Other
    }
}

impl FileFormat {
    /// An extension that names a format decides. Otherwise the content does.
    fn has_file(self, file: &Path, text: &str) -> bool {
        let extension = file.extension().map(|extension| extension.to_string_lossy().to_lowercase());
        let is_named = |format: &FileFormat| extension.as_deref().is_some_and(|extension| format.extensions.contains(&extension));
        let starts_with = |start: &&str| text.get(..start.len()).is_some_and(|first| first.eq_ignore_ascii_case(start));
        if is_named(&self) || FORMATS.iter().any(is_named) {
            return is_named(&self);
        }
        self.starts.iter().any(starts_with)
    }
}
