//! Reads and writes the event logs of Jepsen, Maelstrom, Elle and Porcupine. A log has one event for the invocation of each
//! operation and one for its completion, in chronological order. The positions of these events serve as the operation's times.

mod converter;
mod event;
mod finish;
mod key_spaces;
mod layout;
mod notation;
mod order;
mod pairing;
mod shape;
#[cfg(test)]
mod tests;
mod texts;
mod workloads;
mod write;

use super::read::{EVENT_EXAMPLE, Malformed, ReadError};
use super::{Model, Recording};
use crate::wording::pluralize;
use event::Event;
pub use finish::Guess;
use layout::text_after_logger;
pub(super) use layout::{Layout, NoLayout};
use notation::{Cursor, ParseError};
use pairing::Pairing;
pub(super) use write::events_with_marks;
pub use write::{EventFormat, Events, events};

/// An incremental parser that accepts an event log in chunks.
pub(super) struct EventReader {
    layout: Layout,
    /// The expected closing bracket, while the parser is inside a top-level list of events.
    closing_bracket: Option<u8>,
    /// The 1-based line number of the next event.
    line: u64,
    /// The number of bytes already consumed from the current line.
    column: usize,
    event: Event,
    /// Whether the latest event carried an error message, which may continue on the following lines.
    may_continue_error: bool,
    /// The first line that begins like an event but cannot be read, and the number of such lines.
    damaged_lines: Option<(u64, u64)>,
    pairing: Pairing,
}

impl EventReader {
    pub(super) fn new(layout: Layout) -> EventReader {
        EventReader {
            layout,
            closing_bracket: None,
            line: 1,
            column: 0,
            event: Event::default(),
            may_continue_error: false,
            damaged_lines: None,
            pairing: Pairing::default(),
        }
    }

    pub(super) fn line_count(&self) -> u64 {
        self.line - 1
    }

    /// Approximate memory use in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.pairing.bytes()
    }

    pub(super) fn operation_count(&self) -> usize {
        self.pairing.operations.len()
    }

    /// Parses all complete events and returns the number of bytes consumed. `is_eof` is true if no more input follows.
    pub(super) fn read(&mut self, bytes: &[u8], is_eof: bool) -> Result<usize, Malformed> {
        let first_line = self.line;
        let result = match self.layout {
            Layout::Maps { is_json } => self.read_maps(bytes, is_json, is_eof),
            Layout::Lines | Layout::Log => self.read_lines(bytes, is_eof),
        };
        match result {
            Ok(length) => {
                let line_start = bytes[..length].iter().rposition(|byte| *byte == b'\n');
                self.column = line_start.map_or(self.column + length, |newline| length - newline - 1);
                Ok(length)
            }
            Err(malformed) if malformed.line == first_line => {
                Err(Malformed { column: self.column + malformed.column, ..malformed })
            }
            Err(malformed) => Err(malformed),
        }
    }

    fn read_maps(&mut self, bytes: &[u8], is_json: bool, is_eof: bool) -> Result<usize, Malformed> {
        let mut cursor = Cursor::new(bytes, self.line, is_json, is_eof);
        let mut end = 0;
        while !matches!(cursor.peek(), Err(ParseError::Incomplete)) {
            let start = cursor.offset();
            match self.read_map_or_bracket(&mut cursor) {
                Ok(()) => (end, self.line) = (cursor.offset(), cursor.line()),
                Err(ParseError::Incomplete) if is_eof => {
                    return Err(cursor.malformed(start, "the file is truncated in the middle of this event".to_string()));
                }
                Err(ParseError::Incomplete) => return Ok(end),
                Err(ParseError::Invalid { at, message }) => return Err(cursor.malformed(at, message)),
            }
        }
        match self.closing_bracket {
            Some(bracket) if is_eof => {
                let message = format!("the file is truncated: the closing {} is missing", char::from(bracket));
                Err(cursor.malformed(bytes.len(), message))
            }
            _ => Ok(if is_eof { bytes.len() } else { end }),
        }
    }

    /// Reads one event, or the opening or closing bracket of a list that encloses all events.
    fn read_map_or_bracket(&mut self, cursor: &mut Cursor<'_>) -> Result<(), ParseError> {
        match (cursor.peek()?, self.closing_bracket) {
            (b'{', _) => {
                let (start, line) = (cursor.offset(), cursor.line());
                self.event.read_map(cursor)?;
                return self.pairing.add(&self.event, line).map_err(|message| ParseError::Invalid { at: start, message });
            }
            (b'#', _) => return cursor.skip_tag(),
            (b'[', None) => self.closing_bracket = Some(b']'),
            (b'(', None) => self.closing_bracket = Some(b')'),
            (byte, Some(end)) if byte == end => self.closing_bracket = None,
            _ => return Err(cursor.invalid(format!("expected an event, which is a map such as {EVENT_EXAMPLE}"))),
        }
        cursor.skip();
        Ok(())
    }

    fn read_lines(&mut self, bytes: &[u8], is_eof: bool) -> Result<usize, Malformed> {
        let mut end = 0;
        while end < bytes.len() {
            let rest = &bytes[end..];
            let length = match rest.iter().position(|byte| *byte == b'\n') {
                Some(newline) => newline + 1,
                None if is_eof => rest.len(),
                None => break,
            };
            self.read_line(&rest[..length])?;
            self.line += 1;
            end += length;
        }
        Ok(end)
    }

    /// Reads one line of Jepsen's `history.txt`, or of its log file.
    fn read_line(&mut self, line: &[u8]) -> Result<(), Malformed> {
        let event_text = match self.layout {
            Layout::Log => match text_after_logger(line) {
                Some(text) => text,
                None => return Ok(()),
            },
            _ => line,
        };
        if event_text.trim_ascii().is_empty() {
            return Ok(());
        }
        let mut cursor = Cursor::new(event_text, self.line, false, true);
        let is_event = self.event.read_line(&mut cursor).is_ok() && self.event.has_type();
        // Tolerate lines that are not events: an event's error message may span several lines, and a log has other messages too.
        if is_event {
            self.may_continue_error = cursor.peek().is_ok();
            self.pairing.add(&self.event, self.line).map_err(|message| cursor.malformed(0, message))
        } else if self.may_continue_error || self.layout == Layout::Log {
            if begins_like_event(event_text) {
                self.damaged_lines.get_or_insert((self.line, 0)).1 += 1;
            }
            Ok(())
        } else {
            let message =
                "expected an event: process, type, operation and value, separated by tabs, such as 0\t:invoke\t:read\tnil";
            Err(cursor.malformed(0, message.to_string()))
        }
    }

    /// Builds the history after the last event. `model` overrides the model guessed from the operations, and `init` is the
    /// initial value as JSON. Gives up once `is_late` reports that the deadline has passed.
    pub(super) fn finish(
        self,
        model: Option<Model>,
        init: Option<&str>,
        bytes_max: u64,
        is_late: &dyn Fn() -> bool,
    ) -> Result<Recording, ReadError> {
        let misplaced = self.pairing.misplaced;
        let mut recording = self.pairing.finish(model, init, bytes_max, is_late)?;
        recording.notes.extend(misplaced.map(|(first, count)| {
            let problem =
                format!("the times of {} contradict the order of the file, first on line {first}", pluralize(count, "event"));
            format!("{problem}; the verdict follows the order, so sort the events by time if one clock gave all times")
        }));
        recording.notes.extend(self.damaged_lines.map(|(first, count)| {
            format!("skipped {} whose value cannot be read, the first on line {first}", pluralize(count, "event"))
        }));
        Ok(recording)
    }
}

/// Whether a line begins with the number of a process and the type of an event.
fn begins_like_event(line: &[u8]) -> bool {
    let mut words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    words.next().is_some_and(|process| process.iter().all(u8::is_ascii_digit))
        && matches!(words.next(), Some(b":invoke" | b":ok" | b":fail" | b":info"))
}
