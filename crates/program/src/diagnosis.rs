//! Finds the lines that say why a server has ended or does not get ready. The end of its output often does not: a stack trace
//! follows the cause, a line of JSON has the message far back, or the server logs to a file.

use crate::envelope::{excerpt, shorten};
use crate::output::without_colours;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use walkdir::{DirEntry, WalkDir};

/// In lower case, and by falling severity. The quoted ones are MongoDB's levels.
const SIGNS: [&[&str]; 2] = [
    &["fatal", "panic:", "panic\"", "panicked", "[emerg", "[crit", "assertion", "\"s\":\"f\""],
    &["error", "exception", "failed", "cannot", "can't", "could not", "unable to", "\"s\":\"e\""],
];
/// For each severity.
const ALARMS_MAX: usize = 3;
const LINE_LENGTH_MAX: usize = 500;

const LOG_EXTENSIONS: [&str; 3] = ["log", "err", "out"];
const FILES_MAX: usize = 3;
const FILE_LINES_MAX: usize = 5;
const FILE_BYTES_MAX: u64 = 64 << 10;

/// The last lines of a log that look like errors.
#[derive(Default)]
pub(crate) struct Alarms {
    /// For each severity, lines with their numbers.
    lines: [VecDeque<(usize, String)>; 2],
    line_count: usize,
}

impl Alarms {
    pub(crate) fn add(&mut self, line: &str) {
        self.line_count += 1;
        // The frames of a stack trace are indented.
        if line.starts_with(char::is_whitespace) {
            return;
        }
        let lower = line.to_ascii_lowercase();
        if let Some(severity) = SIGNS.iter().position(|signs| signs.iter().any(|sign| lower.contains(sign))) {
            let lines = &mut self.lines[severity];
            lines.push_back((self.line_count, shorten(&without_colours(line), LINE_LENGTH_MAX)));
            lines.drain(..lines.len().saturating_sub(ALARMS_MAX));
        }
    }

    fn in_order(&self) -> Vec<&(usize, String)> {
        let mut lines: Vec<_> = self.lines.iter().flatten().collect();
        lines.sort_unstable();
        lines
    }

    /// Text to append to `evidence`, without the lines that it has whole. `folder` is that of a machine.
    pub(crate) fn explain(&self, evidence: &str, folder: Option<&Path>) -> String {
        let lines = self.in_order().into_iter().map(|(_, line)| line.as_str()).filter(|line| !evidence.contains(line));
        let mut text = quote("Lines of its standard error that may say why", lines);
        let Some(folder) = folder else { return text };
        let logs = log_files(folder).into_iter().filter_map(|path| quote_file(&path, folder));
        text.extend(logs.take(FILES_MAX));
        text.replace(&*folder.to_string_lossy(), ".")
    }
}

/// Whether the errors of a program that has ended leave open that it could not find a file.
pub(crate) fn may_lack_a_file(errors: &str) -> bool {
    let lower = errors.to_ascii_lowercase();
    lower.is_empty() || ["no such file", "not found", "not find", "enoent", "open"].iter().any(|sign| lower.contains(sign))
}

fn quote<'l>(caption: &str, lines: impl Iterator<Item = &'l str>) -> String {
    let lines: String = lines.map(|line| format!("\n  | {}", without_colours(line))).collect();
    if lines.is_empty() { lines } else { format!("\n{caption}:{lines}") }
}

/// Sorted by path.
fn log_files(folder: &Path) -> Vec<PathBuf> {
    let is_log = |path: &PathBuf| path.extension().is_some_and(|own| LOG_EXTENSIONS.iter().any(|other| own == *other));
    let files = WalkDir::new(folder).sort_by_file_name().into_iter().flatten().filter(|entry| entry.file_type().is_file());
    files.map(DirEntry::into_path).filter(is_log).collect()
}

/// The alarms and the last lines of a file. `None` if it is empty or no text, like a write-ahead log.
fn quote_file(path: &Path, folder: &Path) -> Option<String> {
    let (mut file, mut bytes) = (File::open(path).ok()?, Vec::new());
    let start = file.metadata().ok()?.len().saturating_sub(FILE_BYTES_MAX);
    file.seek(SeekFrom::Start(start)).and_then(|_| file.read_to_end(&mut bytes)).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().skip(usize::from(start > 0)).filter(|line| !line.trim().is_empty()).collect();
    if lines.is_empty() || bytes.contains(&0) {
        return None;
    }
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(FILE_LINES_MAX));
    let mut alarms = Alarms::default();
    earlier.iter().for_each(|line| alarms.add(line));
    let last: Vec<String> = last.iter().map(|line| shorten(line, LINE_LENGTH_MAX)).collect();
    let lines = alarms.in_order().into_iter().map(|(_, line)| line).chain(&last);
    Some(quote(
        &format!("From its file {}", excerpt(&path.strip_prefix(folder).ok()?.to_string_lossy())),
        lines.map(String::as_str),
    ))
}
