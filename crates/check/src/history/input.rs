//! Reads a history, in the native format `quorate/1` or as a Jepsen event log, from chunks of any size.

use super::events::{EventReader, Guess, Layout, NoLayout};
use super::read::{LINE_MAX, Malformed, ReadError, Reader};
use super::{History, Model, Recording};
use crate::decode::{Decoder, NOT_UTF8, count_line_ends};

/// Detects the format of a history from its first bytes and delegates to the parser for that format.
pub struct HistoryReader {
    model: Option<Model>,
    /// The initial value, as JSON.
    init: Option<String>,
    bytes_max: u64,
    /// Whether a file without content is an event log.
    expects_events: bool,
    decoder: Decoder,
    /// The text received but not yet parsed.
    pending: Vec<u8>,
    /// Parsing is not retried until this many bytes are pending.
    retry_threshold: usize,
    /// `None` until the format is known.
    reader: Option<FormatReader>,
}

enum FormatReader {
    Quorate(Box<Reader>),
    Events(Box<EventReader>),
}

impl HistoryReader {
    /// Creates a reader that uses at most about `bytes_max` bytes of memory. `model` overrides the declared or guessed model.
    pub fn new(model: Option<Model>, bytes_max: u64) -> HistoryReader {
        HistoryReader {
            model,
            init: None,
            bytes_max,
            expects_events: false,
            decoder: Decoder::default(),
            pending: Vec::new(),
            retry_threshold: 0,
            reader: None,
        }
    }

    /// Sets the initial value, as JSON. It overrides the header of a native file, and is the only source for an event log.
    #[must_use]
    pub fn with_init(self, init: Option<String>) -> HistoryReader {
        HistoryReader { init, ..self }
    }

    /// Says that the name of the file suggests an event log. A file without content is then a test without operations, instead of
    /// a native file that lacks its header.
    #[must_use]
    pub fn expecting_events(self, expects_events: bool) -> HistoryReader {
        HistoryReader { expects_events, ..self }
    }

    /// The number of lines read so far.
    pub fn line_count(&self) -> u64 {
        match &self.reader {
            Some(FormatReader::Quorate(reader)) => reader.line_count(),
            Some(FormatReader::Events(reader)) => reader.line_count(),
            None => 0,
        }
    }

    /// Reads the next chunk of the file, in any encoding that [`crate::decode`] knows.
    pub fn read(&mut self, chunk: &[u8]) -> Result<(), ReadError> {
        self.decode(chunk, false)?;
        if self.pending.len() < self.retry_threshold { Ok(()) } else { self.read_pending(false) }
    }

    /// Returns the history after the last chunk, with a [`Guess`] if the model had to be guessed. Gives up once `is_late` reports
    /// that the deadline has passed.
    pub fn finish(self, is_late: &dyn Fn() -> bool) -> Result<(History, Option<Guess>), ReadError> {
        let recording = self.finish_recording(is_late)?;
        if recording.is_event_log && recording.history.operations.is_empty() {
            let message = "the file has no client operations (events with a numeric \"process\")".to_string();
            return Err(ReadError::Malformed(Malformed { line: 1, column: 1, message }));
        }
        Ok((recording.history, recording.guess))
    }

    /// Like [`HistoryReader::finish`], but also returns what else the file says, and accepts an event log without operations.
    pub fn finish_recording(mut self, is_late: &dyn Fn() -> bool) -> Result<Recording, ReadError> {
        self.decode(&[], true)?;
        self.read_pending(true)?;
        match self.reader.expect("the format is always known at the end of the input") {
            FormatReader::Quorate(reader) => reader.finish_recording().map_err(ReadError::Malformed),
            FormatReader::Events(reader) => reader.finish(self.model, self.init.as_deref(), self.bytes_max, is_late),
        }
    }

    fn decode(&mut self, chunk: &[u8], is_last: bool) -> Result<(), ReadError> {
        let Some(offset) = self.decoder.push(chunk, is_last, &mut self.pending) else { return Ok(()) };
        self.pending.truncate(offset);
        let line = self.line_count() + count_line_ends(&self.pending) + 1;
        // An earlier error comes first, wherever the chunks end.
        self.read_pending(false)?;
        Err(ReadError::Malformed(Malformed { line, column: 1, message: NOT_UTF8.to_string() }))
    }

    /// Reads as many pending bytes as possible.
    fn read_pending(&mut self, is_eof: bool) -> Result<(), ReadError> {
        if self.reader.is_none() {
            self.reader = self.recognize(is_eof)?;
        }
        let length = match &mut self.reader {
            None => 0,
            Some(FormatReader::Quorate(reader)) => read_lines(reader, &self.pending, is_eof)?,
            Some(FormatReader::Events(reader)) => {
                let length = reader.read(&self.pending, is_eof).map_err(ReadError::Malformed)?;
                if reader.bytes() > self.bytes_max {
                    return Err(ReadError::Memory { operations: reader.operation_count(), bytes: self.bytes_max });
                }
                length
            }
        };
        self.pending.drain(..length);
        if self.pending.len() > LINE_MAX {
            let message = format!("the line is longer than {LINE_MAX} bytes");
            return Err(ReadError::Malformed(Malformed { line: self.line_count() + 1, column: LINE_MAX, message }));
        }
        // If nothing could be parsed, wait for twice as many bytes before retrying. This keeps the total cost linear.
        self.retry_threshold = if length == 0 { (2 * self.pending.len()).min(LINE_MAX + 1) } else { 0 };
        Ok(())
    }

    /// Returns the reader for the format of the pending bytes, or `None` if they are too few to tell.
    fn recognize(&self, is_eof: bool) -> Result<Option<FormatReader>, ReadError> {
        let events = |layout| Ok(Some(FormatReader::Events(Box::new(EventReader::new(layout)))));
        match Layout::recognize(&self.pending, is_eof) {
            Ok(layout) => events(layout),
            Err(NoLayout::Empty) if self.expects_events => events(Layout::Maps { is_json: false }),
            Err(NoLayout::Empty | NoLayout::NotAnEventLog) => {
                let reader = Reader::new(self.model, self.bytes_max).with_init(self.init.clone());
                Ok(Some(FormatReader::Quorate(Box::new(reader))))
            }
            Err(NoLayout::Foreign(message)) => {
                Err(ReadError::Malformed(Malformed { line: 1, column: 1, message: message.to_string() }))
            }
            Err(NoLayout::TooShort) => Ok(None),
        }
    }
}

/// Parses all complete lines and returns the number of bytes consumed.
fn read_lines(reader: &mut Reader, bytes: &[u8], is_eof: bool) -> Result<usize, ReadError> {
    let mut end = 0;
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        if !is_eof && line.last() != Some(&b'\n') {
            break;
        }
        reader.line(line)?;
        end += line.len();
    }
    Ok(end)
}
