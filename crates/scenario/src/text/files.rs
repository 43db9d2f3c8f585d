//! Gives the parser access to the files that a scenario refers to: latency samples, edge lists, matrices and traces.
//! This crate does no I/O, so the caller of `parse` supplies the contents.

use super::Source;
use super::cells::source::{holds_rows, is_inline};
use super::cells::{Diagnostic, ping};
use super::error::{Origin, ParseResult, Problem, line_column};
use super::schema::{self, Key, ValueShape};
use super::spanned_value::SpannedValue;
use super::stored;
use super::tree::{Content, Position};
use crate::escape::one_line;
use crate::units::quoted;
use quorate_check::decode::{NOT_UTF8, Text, decode};
use quorate_engine::collections::ChunkMap;
use quorate_engine::workload::RequestTrace;
use std::sync::Arc;

/// Maximum size of an included file: 64 MiB.
pub const INCLUDED_BYTES_MAX: usize = 64 << 20;

/// A file that a scenario refers to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RequiredFile {
    /// The path as written in the scenario or override.
    pub path: String,
    /// The directory against which a relative path is resolved.
    pub base: PathBase,
}

/// The directory against which a relative path is resolved.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PathBase {
    /// The directory that contains the scenario.
    Scenario,
    /// The working directory, for paths in overrides.
    Working,
}

/// The contents of the files that a scenario refers to.
#[derive(Clone, Default, Debug)]
pub struct Files {
    contents: ChunkMap<RequiredFile, FileContent>,
    /// Long traces that have been read before, so that a scenario can refer to them without their files.
    traces: Vec<Arc<RequestTrace>>,
    /// Whether the scenario is the copy in a result, a sweep or a certificate, which must open as it ran.
    pub(super) is_stored: bool,
    /// The version of quorate that stored the copy, if it is the user's own text.
    pub(super) stored_by: Option<String>,
}

#[derive(Clone, Debug)]
struct FileContent {
    /// The file's name in error messages, usually the resolved path.
    name: String,
    /// The file's decoded content, or the reason why the file could not be read.
    text: Result<Arc<Text>, String>,
}

impl Files {
    /// No files yet, for the resolved scenario in a result.
    pub fn of_resolved_scenario() -> Files {
        Files { is_stored: true, ..Files::default() }
    }

    /// No files yet, for the text of a scenario in a sweep or a certificate that this version of quorate wrote.
    pub fn of_stored_text(version: &str) -> Files {
        Files { stored_by: Some(version.to_string()), ..Files::of_resolved_scenario() }
    }

    /// Adds the content of a file, or the reason why it could not be read. `name` is for error messages.
    pub fn add(&mut self, file: RequiredFile, name: impl Into<String>, bytes: Result<Vec<u8>, String>) {
        let text = bytes.map(|bytes| Arc::new(stored::as_it_was_decoded(decode(&bytes), &bytes, self)));
        self.contents.insert(file, FileContent { name: name.into(), text });
    }

    /// The decoded content of a file, or `None` if it was not added or could not be read.
    pub fn content(&self, file: &RequiredFile) -> Option<&[u8]> {
        self.contents.get(file)?.text.as_deref().ok().map(|text| &text.bytes[..])
    }

    pub(super) fn known_trace(&self, reference: &str) -> Option<&Arc<RequestTrace>> {
        self.traces.iter().find(|trace| trace.reference.as_deref() == Some(reference))
    }

    /// Returns the name and content of the file that a problem's span refers to: an included file or the scenario itself.
    pub fn source_of<'a>(&'a self, origin: &Origin, scenario: &Source<'a>) -> (String, &'a [u8]) {
        let included = match origin {
            Origin::Included(file) => self.contents.get(file),
            Origin::File | Origin::Flag(_) => None,
        };
        match included {
            Some(FileContent { name, text: Ok(text) }) => (name.clone(), &text.bytes),
            _ => (scenario.name.clone(), scenario.bytes),
        }
    }

    /// What is needed to parse the result of [`crate::plan::Plan::to_json`].
    pub fn of_plan(plan: &crate::plan::Plan) -> Files {
        Files { traces: plan.settings.request_traces.values().cloned().collect(), ..Files::default() }
    }
}

/// Formats a warning about the file `name` as one line, with its position.
pub fn format_warning(name: &str, bytes: &[u8], warning: &Diagnostic) -> String {
    let (line, column) = line_column(bytes, warning.span.start);
    format!("{}:{line}:{column}: warning: {}", one_line(name), one_line(&warning.message))
}

/// The content of an included file, with the value that refers to it.
pub(crate) struct IncludedFile<'a> {
    value: SpannedValue<'a>,
    required_file: RequiredFile,
    name: &'a str,
    text: &'a Text,
}

impl<'a> SpannedValue<'a> {
    /// Returns the string if it holds a JSON object instead of a path. Generated scenarios embed a file's content this way.
    pub(crate) fn inline_json(&self) -> Option<&'a str> {
        self.text().ok().filter(|text| text.trim_start().starts_with('{'))
    }

    /// Interprets the value as a path and looks up the file's content.
    pub(crate) fn included(&self) -> ParseResult<IncludedFile<'a>> {
        self.included_up_to(INCLUDED_BYTES_MAX)
    }

    pub(super) fn included_up_to(&self, bytes_max: usize) -> ParseResult<IncludedFile<'a>> {
        let file = parse_required_file(self)?;
        match self.context.files.contents.get(&file) {
            Some(FileContent { text: Ok(text), .. }) if text.bytes.len() > bytes_max => Err(self.problem(format!(
                "{} is too long: {} bytes; the maximum for an included file is {bytes_max} ({} MiB)",
                quoted(&file.path),
                text.bytes.len(),
                bytes_max >> 20
            ))),
            Some(FileContent { text: Ok(text), name }) => {
                Ok(IncludedFile { value: self.clone(), required_file: file, name, text })
            }
            Some(FileContent { text: Err(reason), name }) => Err(self.problem(format!("cannot read {name}: {reason}"))),
            None => Err(self.problem(format!("{} was not supplied with the scenario", quoted(&file.path)))),
        }
    }
}

impl<'a> IncludedFile<'a> {
    /// The file's name in error messages, usually the resolved path.
    pub(crate) fn name(&self) -> &'a str {
        self.name
    }

    pub(super) fn bytes(&self) -> &'a [u8] {
        &self.text.bytes
    }

    /// Passes the file's text to `parse`, and attributes the resulting error or warnings to this file.
    pub(super) fn parse<T>(&self, parse: impl FnOnce(&'a str, &mut Vec<Diagnostic>) -> Result<T, Diagnostic>) -> ParseResult<T> {
        let text = std::str::from_utf8(self.bytes()).expect("the decoder writes UTF-8");
        // Windows writes the output of `ping` in a code page, but its numbers are ASCII.
        if let Some(offset) = self.text.first_error.filter(|_| !self.value.context.is_stored && !ping::is_output(text)) {
            let span = offset..text.ceil_char_boundary(offset + 1);
            return Err(self.with_origin(Problem::without_position(NOT_UTF8).with_span(span).with_label("not UTF-8")));
        }
        let mut warnings = Vec::new();
        let parsed = parse(text, &mut warnings).map_err(|error| {
            self.with_origin(Problem::without_position(error.message).with_span(error.span).with_label("here"))
        })?;
        let lines = warnings.iter().map(|warning| format_warning(self.name, self.bytes(), warning));
        self.value.context.warnings.borrow_mut().extend(lines);
        Ok(parsed)
    }

    /// Attributes the problem to this file instead of the scenario.
    fn with_origin(&self, mut problem: Box<Problem>) -> Box<Problem> {
        problem.origin = Origin::Included(self.required_file.clone());
        problem.path = self.value.path.clone();
        problem
    }
}

/// Returns the files that a scenario refers to, sorted and deduplicated. Invalid paths are skipped here and reported during
/// parsing.
pub(super) fn collect_required_files(root: &SpannedValue<'_>) -> Vec<RequiredFile> {
    let mut files = Vec::from_iter(referring_values(root).into_iter().map(|(file, _)| file));
    files.sort_unstable();
    files.dedup();
    files
}

/// Each value that names a file, as that file and the value's position.
pub(crate) fn referring_values(root: &SpannedValue<'_>) -> Vec<(RequiredFile, Position)> {
    let mut files = Vec::new();
    collect_from_table(root, schema::SCENARIO, &mut files);
    files
}

pub(super) fn collect_traces(root: &SpannedValue<'_>) -> Vec<RequiredFile> {
    let Some(workload) = root.get("workload") else { return Vec::new() };
    let traces = workload.list_at("clients").into_iter().chain([workload]).filter_map(|table| table.get("trace"));
    traces.filter_map(|trace| trace_file(&trace.get("file").unwrap_or(trace))).collect()
}

fn trace_file(value: &SpannedValue<'_>) -> Option<RequiredFile> {
    parse_required_file(value).ok().filter(|file| !is_inline(&file.path))
}

/// Recursively adds the files that a table refers to.
fn collect_from_table(value: &SpannedValue<'_>, keys: &[Key], files: &mut Vec<(RequiredFile, Position)>) {
    for key in keys {
        let Some(child) = value.get(key.name) else { continue };
        let placed = |file| (file, child.node.position.clone());
        match key.shape {
            _ if holds_rows(key) && !child.is_table() => files.extend(trace_file(&child).map(placed)),
            ValueShape::File if child.inline_json().is_some() => {}
            ValueShape::File => files.extend(parse_required_file(&child).ok().map(placed)),
            ValueShape::Table(keys)
            | ValueShape::Tables(keys)
            | ValueShape::TableOrTables(keys)
            | ValueShape::ValueOrTable(keys) => child.items().iter().for_each(|item| collect_from_table(item, keys, files)),
            ValueShape::Rows(keys) => {
                let rows = child.list().unwrap_or_default();
                rows.iter()
                    .flat_map(|row| row.list().unwrap_or_default())
                    .for_each(|cell| collect_from_table(&cell, keys, files));
            }
            ValueShape::Protocol | ValueShape::Names => collect_from_free_form(&child, files),
            ValueShape::Value => {}
        }
    }
}

/// Adds the files of the latencies anywhere below a table whose keys the schema does not know.
fn collect_from_free_form(value: &SpannedValue<'_>, files: &mut Vec<(RequiredFile, Position)>) {
    if value.get("empirical").is_some() {
        collect_from_table(value, schema::LATENCY, files);
    }
    value.entries().flat_map(|(_, child)| child.items()).for_each(|item| collect_from_free_form(&item, files));
}

fn parse_required_file(value: &SpannedValue<'_>) -> ParseResult<RequiredFile> {
    let Content::Text(path) = &value.node.content else {
        return Err(value.problem(format!("expected the path of a file, such as \"latency.csv\", found {}", value.describe())));
    };
    if path.is_empty() || path.contains('\0') {
        return Err(value.problem(format!("invalid path {}; write a path relative to the scenario", quoted(path))));
    }
    let base = match value.node.position {
        Position::File(_) | Position::Migration => PathBase::Scenario,
        Position::Override(_) => PathBase::Working,
    };
    Ok(RequiredFile { path: path.clone(), base })
}
