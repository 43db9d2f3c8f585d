//! Detects the syntax (*layout*) of a Jepsen event log from the beginning of the file.

use super::event::{Event, Field};
use super::notation::{Cursor, ParseError};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::history) enum Layout {
    /// Maps in EDN or JSON, optionally enclosed in a list.
    Maps { is_json: bool },
    /// One tab-separated event per line, as in Jepsen's `history.txt`.
    Lines,
    /// A log file in which each such line is prefixed with the logger's name.
    Log,
}

/// The reason why no layout was detected.
pub(in crate::history) enum NoLayout {
    /// The file is not an event log, but may be in the native format `quorate/1`.
    NotAnEventLog,
    /// The file holds only white space and comments.
    Empty,
    /// The file is in a known format that cannot be read. Holds the message for the user.
    Foreign(&'static str),
    /// More input is needed to tell.
    TooShort,
}

/// The loggers that print events: `jepsen.print` since Jepsen 0.3.12, and `jepsen.util` before. `jepsen.core` prints none, but
/// identifies the log of a test without operations.
const LOGGERS: [&[u8]; 3] = [b"jepsen.print", b"jepsen.util", b"jepsen.core"];

const PORCUPINE_MESSAGE: &str = "the file holds operations of Porcupine, as in the robustness reports of etcd; only their Go model \
    defines Input and Output, so convert them to quorate/1: ClientId becomes \"process\", Call \"invoke\", Return \"return\", Input \
    \"op\" and \"value\", and Output \"result\"";

/// A file is recognized as [`Layout::Log`] only if a logger's name occurs within this many bytes.
const LOG_HEAD_BYTES: usize = 1 << 20;

impl Layout {
    /// Detects the layout from the first bytes of a file. `is_eof` is true if no more input follows.
    pub(in crate::history) fn recognize(bytes: &[u8], is_eof: bool) -> Result<Layout, NoLayout> {
        // Up to the first quotation mark, EDN and JSON look the same.
        let mut cursor = Cursor::new(bytes, 1, false, is_eof);
        let mut has_bracket = false;
        loop {
            match cursor.peek() {
                Ok(b'[' | b'(') => {
                    has_bracket = true;
                    cursor.skip();
                }
                Ok(b'{') => break,
                // An EDN tag or an empty list.
                Ok(b'#' | b']' | b')') => return Ok(Layout::Maps { is_json: false }),
                Ok(_) => return Layout::recognize_lines(bytes, is_eof),
                Err(ParseError::Incomplete) if is_eof && !has_bracket => return Err(NoLayout::Empty),
                Err(_) if is_eof => return Err(NoLayout::NotAnEventLog),
                Err(_) => return Err(NoLayout::TooShort),
            }
        }
        let map = &bytes[cursor.offset()..];
        match map[1..].trim_ascii_start().first() {
            Some(b'"') => {}
            Some(_) => return Ok(Layout::Maps { is_json: false }),
            None if is_eof => return Err(NoLayout::NotAnEventLog),
            None => return Err(NoLayout::TooShort),
        }
        let mut event = Event::default();
        match event.read_map(&mut Cursor::new(map, 1, true, is_eof)) {
            Ok(()) if event.field(Field::Type) != "null" => Ok(Layout::Maps { is_json: true }),
            Ok(()) if event.field(Field::ClientId) != "null" => Err(NoLayout::Foreign(PORCUPINE_MESSAGE)),
            Err(ParseError::Incomplete) if !is_eof => Err(NoLayout::TooShort),
            _ => Err(NoLayout::NotAnEventLog),
        }
    }

    fn recognize_lines(bytes: &[u8], is_eof: bool) -> Result<Layout, NoLayout> {
        let text = bytes.trim_ascii_start();
        let first_line = match text.iter().position(|byte| *byte == b'\n') {
            Some(length) => &text[..length],
            None if is_eof => text,
            None => return Err(NoLayout::TooShort),
        };
        let mut event = Event::default();
        if event.read_line(&mut Cursor::new(first_line, 1, false, true)).is_ok() && event.has_type() {
            return Ok(Layout::Lines);
        }
        match text_after_logger(&bytes[..bytes.len().min(LOG_HEAD_BYTES)]) {
            Some(_) => Ok(Layout::Log),
            None if is_eof || bytes.len() >= LOG_HEAD_BYTES => Err(NoLayout::NotAnEventLog),
            None => Err(NoLayout::TooShort),
        }
    }
}

/// Returns the text after the logger's name and its separators in a line such as `INFO  jepsen.util - 0  :invoke  :read  nil`.
pub(super) fn text_after_logger(line: &[u8]) -> Option<&[u8]> {
    let mut starts = (0..line.len()).filter(|start| line[*start] == b'j');
    let text = starts.find_map(|start| LOGGERS.iter().find_map(|logger| line[start..].strip_prefix(*logger)))?;
    let text = text.strip_prefix(b":").unwrap_or(text).trim_ascii_start();
    Some(text.strip_prefix(b"- ").unwrap_or(text))
}
