//! Splits the output of a process into lines, and notices floods.

use crate::envelope::{excerpt, shorten};
use quorate_engine::time::SECOND;
use std::collections::VecDeque;

/// What a node may write within a simulated second, or without ending the line.
const BYTES_MAX: usize = 256 << 20;

/// A smaller backlog of input is no flood, even if it grows.
const BACKLOG_MIN: usize = 1 << 20;

/// How many lines of standard error to keep for the evidence of a failure.
const RECENT_LINES_MAX: usize = 7;
/// A server's lines begin with a long stamp.
const RECENT_LINE_LENGTH_MAX: usize = 240;

#[derive(Default)]
pub(crate) struct Output {
    /// The last line of each stream, while it lacks its end.
    unfinished: [Vec<u8>; 2],
    recent_errors: VecDeque<String>,
    /// The simulated second to which the following counts apply.
    second: u64,
    line_count: u64,
    byte_count: usize,
    /// The unread input at the start of the last three seconds.
    backlogs: [usize; 3],
}

#[derive(Clone, Copy)]
pub(crate) enum Stream {
    Messages,
    Errors,
}

/// Other control codes stay, and are shown escaped.
pub(crate) fn without_colours(line: &str) -> String {
    const START: &str = "\u{1b}[";
    let mut parts = line.split(START);
    let mut plain = parts.next().unwrap_or_default().to_string();
    for part in parts {
        match part.trim_start_matches(|letter| matches!(letter, '0'..='9' | ';' | ':')).strip_prefix('m') {
            Some(text) => plain.push_str(text),
            None => plain.extend([START, part]),
        }
    }
    plain
}

impl Output {
    /// `at` is the node's monotonic clock, and `backlog` the size of its unread input.
    pub(crate) fn start_slice(&mut self, at: u64, backlog: usize) {
        if std::mem::replace(&mut self.second, at / SECOND) != at / SECOND {
            (self.line_count, self.byte_count) = (0, 0);
            self.backlogs = [self.backlogs[1], self.backlogs[2], backlog];
        }
    }

    /// Returns the lines that `bytes` completes.
    pub(crate) fn add(&mut self, stream: Stream, bytes: &[u8]) -> Vec<String> {
        let (unfinished, mut lines) = (&mut self.unfinished[stream as usize], Vec::new());
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            unfinished.extend_from_slice(part);
            if part.ends_with(b"\n") {
                lines.push(String::from_utf8_lossy(&std::mem::take(unfinished)).trim_end_matches(['\r', '\n']).to_string());
            }
        }
        self.line_count += lines.len() as u64;
        self.byte_count += bytes.len();
        if matches!(stream, Stream::Errors) {
            // The frames within Node.js would push out those of the program.
            let is_own = |line: &&String| !(line.trim_start().starts_with("at ") && line.contains("node:"));
            self.recent_errors
                .extend(lines.iter().filter(is_own).map(|line| shorten(&without_colours(line), RECENT_LINE_LENGTH_MAX)));
            self.recent_errors.drain(..self.recent_errors.len().saturating_sub(RECENT_LINES_MAX));
        }
        lines
    }

    /// Takes what follows the last end of a line.
    pub(crate) fn finish(&mut self, stream: Stream) -> String {
        String::from_utf8_lossy(&std::mem::take(&mut self.unfinished[stream as usize])).into_owned()
    }

    /// Describes the flood, if there is one, in words that follow the node's name.
    pub(crate) fn flood(&self, lines_max: u64) -> Option<String> {
        if self.line_count > lines_max {
            return Some(format!("wrote more than {lines_max} lines in one simulated second (the limit lines-per-second)"));
        }
        if self.backlogs[0] > BACKLOG_MIN && self.backlogs.is_sorted_by(|earlier, later| earlier < later) {
            return Some(format!("gets input faster than it reads it, and is {} MiB behind", self.backlogs[2] >> 20));
        }
        let byte_count = self.unfinished.iter().map(Vec::len).fold(self.byte_count, usize::max);
        (byte_count > BYTES_MAX).then(|| format!("wrote more than {} MiB in one simulated second or one line", BYTES_MAX >> 20))
    }

    /// What the node has written to standard output since the last end of a line.
    pub(crate) fn unfinished_message(&self) -> Option<String> {
        let bytes = &self.unfinished[Stream::Messages as usize];
        (!bytes.is_empty()).then(|| excerpt(&String::from_utf8_lossy(bytes)))
    }

    /// The same for standard error, in full.
    pub(crate) fn unfinished_error(&self) -> Option<String> {
        let bytes = &self.unfinished[Stream::Errors as usize];
        (!bytes.is_empty()).then(|| String::from_utf8_lossy(bytes).into_owned())
    }

    /// The last lines of standard error, to be appended to evidence. Empty if there are none.
    pub(crate) fn quote_errors(&self) -> String {
        let unfinished = excerpt(&without_colours(&self.unfinished_error().unwrap_or_default()));
        let lines = self.recent_errors.iter().chain([&unfinished]).filter(|line| !line.trim().is_empty());
        lines.map(|line| format!("\n  | {line}")).collect()
    }
}
