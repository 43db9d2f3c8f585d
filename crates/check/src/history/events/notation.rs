//! Translates EDN, Clojure's data notation, to JSON one value at a time, without building a tree. JSON input passes through
//! unchanged, so one reader serves both formats.
//!
//! Keywords, symbols and characters become strings; vectors, lists and sets become arrays; tags are dropped. A map key that is
//! not a string becomes a string that holds its JSON.

use crate::history::read::Malformed;

/// A position in EDN or JSON text.
pub(super) struct Cursor<'a> {
    bytes: &'a [u8],
    offset: usize,
    /// The line number at `line_offset`. Lines are counted lazily, in [`Cursor::line`].
    line: u64,
    line_offset: usize,
    /// In JSON, a colon separates a key from its value. In EDN, it begins a keyword.
    is_json: bool,
    /// Whether no input follows `bytes`. If more may follow, a number or word at the end may be incomplete.
    is_eof: bool,
    /// The current nesting depth.
    depth: usize,
    /// The number of map keys that enclose the current value.
    key_depth: usize,
}

/// The reason why a value could not be read.
#[derive(Debug)]
pub(super) enum ParseError {
    /// The text ends before the value does.
    Incomplete,
    /// The text is invalid at the byte offset `at`.
    Invalid { at: usize, message: String },
}

/// The maximum nesting depth. Like serde_json's limit, it prevents a stack overflow.
const DEPTH_MAX: usize = 120;

/// The maximum number of map keys around a value. Each of them may double the length of its JSON, by escaping it once more.
const KEY_DEPTH_MAX: usize = 3;

/// An integer with more digits may not fit into 64 bits, so it becomes a string.
const DIGITS_MAX: usize = 18;

impl<'a> Cursor<'a> {
    /// Creates a cursor at the start of `bytes`, which begin on line `line` of the file.
    pub(super) fn new(bytes: &'a [u8], line: u64, is_json: bool, is_eof: bool) -> Cursor<'a> {
        Cursor { bytes, offset: 0, line, line_offset: 0, is_json, is_eof, depth: 0, key_depth: 0 }
    }

    pub(super) fn offset(&self) -> usize {
        self.offset
    }

    /// The line of the next byte.
    pub(super) fn line(&mut self) -> u64 {
        self.line += count_lines(&self.bytes[self.line_offset..self.offset]);
        self.line_offset = self.offset;
        self.line
    }

    /// Builds an error for the offset `at`, which must not precede the position of the last call to [`Cursor::line`].
    pub(super) fn malformed(&self, at: usize, message: String) -> Malformed {
        let line = self.line + count_lines(&self.bytes[self.line_offset..at]);
        let line_start = self.bytes[..at].iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
        Malformed { line, column: at - line_start + 1, message }
    }

    /// Skips whitespace, commas, comments and values discarded with `#_`, and returns the next byte without consuming it.
    pub(super) fn peek(&mut self) -> Result<u8, ParseError> {
        loop {
            match self.bytes.get(self.offset) {
                Some(b' ' | b'\n' | b'\t' | b'\r' | b',' | b'\x0c') => self.offset += 1,
                Some(b':') if self.is_json => self.offset += 1,
                Some(b';') => self.offset += self.length_until(|byte| byte == b'\n'),
                Some(b'#') if self.bytes.get(self.offset + 1) == Some(&b'_') => {
                    self.offset += 2;
                    self.write_value(&mut Vec::new())?;
                }
                Some(byte) => return Ok(*byte),
                None => return Err(ParseError::Incomplete),
            }
        }
    }

    /// Consumes the byte that [`Cursor::peek`] returned.
    pub(super) fn skip(&mut self) {
        self.offset += 1;
    }

    /// Skips a tag, such as the `#jepsen.history.Op` in `#jepsen.history.Op{…}`.
    pub(super) fn skip_tag(&mut self) -> Result<(), ParseError> {
        self.take_word().map(|_| ())
    }

    /// Appends the next value as JSON.
    pub(super) fn write_value(&mut self, json: &mut Vec<u8>) -> Result<(), ParseError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(self.invalid("the values are nested too deeply"));
        }
        match self.peek()? {
            b'"' => self.write_quoted(json),
            b'[' => self.write_array(json, b']'),
            b'(' => self.write_array(json, b')'),
            b'{' => self.write_object(json),
            b']' | b')' | b'}' => Err(self.invalid("a value is missing before this bracket")),
            b'#' => {
                self.skip();
                match self.bytes.get(self.offset) {
                    None => Err(ParseError::Incomplete),
                    Some(b'{') => self.write_array(json, b'}'),
                    Some(b'"') => self.write_quoted(json),
                    // ##NaN, ##Inf, and a var such as #'my.client/write
                    Some(b'#' | b'\'') => self.write_word(json),
                    Some(b'<') => self.write_unreadable(json),
                    Some(_) => {
                        self.take_word()?;
                        self.write_value(json)
                    }
                }
            }
            b'^' => {
                // Discard Clojure metadata, and keep the value that it annotates.
                self.skip();
                self.write_value(&mut Vec::new())?;
                self.write_value(json)
            }
            b'\'' | b'@' if matches!(self.bytes.get(self.offset + 1), Some(b'(' | b'[' | b'{' | b'#')) => {
                self.skip();
                self.write_value(json)
            }
            _ => self.write_word(json),
        }?;
        self.depth -= 1;
        Ok(())
    }

    fn write_array(&mut self, json: &mut Vec<u8>, end: u8) -> Result<(), ParseError> {
        self.skip();
        json.push(b'[');
        let start = json.len();
        while self.peek()? != end {
            if json.len() > start {
                json.push(b',');
            }
            self.write_value(json)?;
        }
        self.skip();
        json.push(b']');
        Ok(())
    }

    fn write_object(&mut self, json: &mut Vec<u8>) -> Result<(), ParseError> {
        self.skip();
        json.push(b'{');
        let start = json.len();
        while self.peek()? != b'}' {
            if json.len() > start {
                json.push(b',');
            }
            let key_start = json.len();
            self.key_depth += 1;
            if self.key_depth > KEY_DEPTH_MAX {
                return Err(self.invalid(format!("the keys of maps are nested more than {KEY_DEPTH_MAX} deep")));
            }
            self.write_value(json)?;
            self.key_depth -= 1;
            if json[key_start] != b'"' {
                let key = json.split_off(key_start);
                write_json_string(json, &key);
            }
            json.push(b':');
            self.write_value(json)?;
        }
        self.skip();
        json.push(b'}');
        Ok(())
    }

    /// Appends a quoted string. EDN and JSON share their escapes, but JSON also requires control characters to be escaped.
    fn write_quoted(&mut self, json: &mut Vec<u8>) -> Result<(), ParseError> {
        self.skip();
        json.push(b'"');
        loop {
            let length = self.length_until(|byte| byte == b'"' || byte == b'\\' || byte < b' ');
            json.extend_from_slice(&self.bytes[self.offset..self.offset + length]);
            self.offset += length;
            match (self.bytes.get(self.offset), self.bytes.get(self.offset + 1)) {
                (Some(b'"'), _) => break,
                (Some(b'\\'), Some(escaped)) => {
                    json.extend([b'\\', *escaped]);
                    self.offset += 2;
                }
                (Some(b'\\') | None, _) => return Err(ParseError::Incomplete),
                (Some(control), _) => {
                    json.extend(format!("\\u{control:04x}").bytes());
                    self.offset += 1;
                }
            }
        }
        self.skip();
        json.push(b'"');
        Ok(())
    }

    /// Appends an object that Clojure printed as `#<Class text>`, as a string.
    fn write_unreadable(&mut self, json: &mut Vec<u8>) -> Result<(), ParseError> {
        let (rest, mut open_count) = (&self.bytes[self.offset..], 0);
        let is_end = |byte: &u8| {
            open_count += i32::from(*byte == b'<') - i32::from(*byte == b'>');
            open_count == 0
        };
        let length = 1 + rest.iter().position(is_end).ok_or(ParseError::Incomplete)?;
        write_json_string(json, &rest[..length]);
        self.offset += length;
        Ok(())
    }

    /// Appends an unquoted token: a number, `nil` or a boolean keeps its type, and any other token becomes a string.
    fn write_word(&mut self, json: &mut Vec<u8>) -> Result<(), ParseError> {
        let word = match self.take_word()? {
            [b'+', number @ ..] if number.first().is_some_and(u8::is_ascii_digit) => number,
            word => word,
        };
        let digits = word.strip_prefix(b"-").unwrap_or(word);
        let is_short_number = digits.iter().all(u8::is_ascii_digit) && (1..=DIGITS_MAX).contains(&digits.len());
        match word {
            _ if is_short_number && (digits[0] != b'0' || digits.len() == 1) => json.extend_from_slice(word),
            b"nil" | b"null" => json.extend(b"null"),
            b"true" | b"false" => json.extend_from_slice(word),
            [b':' | b'\\', name @ ..] => write_json_string(json, name),
            _ if digits.first().is_some_and(u8::is_ascii_digit) => {
                // 5N and 5.0M are a big integer and a big decimal.
                let number = word.strip_suffix(b"N").or(word.strip_suffix(b"M")).unwrap_or(word);
                let is_long = number.iter().all(|byte| byte.is_ascii_digit() || *byte == b'-') && number.len() > DIGITS_MAX;
                match !is_long && serde_json::from_slice::<serde_json::Number>(number).is_ok() {
                    true => json.extend_from_slice(number),
                    false => write_json_string(json, number),
                }
            }
            _ => write_json_string(json, word),
        }
        Ok(())
    }

    /// Consumes and returns an unquoted token: a number, a keyword, a symbol, a tag or a character.
    fn take_word(&mut self) -> Result<&'a [u8], ParseError> {
        let start = self.offset;
        if self.bytes.get(self.offset) == Some(&b'\\') {
            // Skip the character literal unconditionally, because it may be a delimiter such as `\]`.
            self.offset = (self.offset + 2).min(self.bytes.len());
        }
        let is_json = self.is_json;
        self.offset += self.length_until(|byte| match byte {
            b' ' | b'\n' | b'\t' | b'\r' | b',' | b'\x0c' | b'"' | b'(' | b')' | b'[' | b']' | b'{' | b'}' | b';' => true,
            b':' => is_json,
            _ => false,
        });
        match self.offset == self.bytes.len() && !self.is_eof {
            true => Err(ParseError::Incomplete),
            false => Ok(&self.bytes[start..self.offset]),
        }
    }

    /// Returns the number of bytes before the first byte that satisfies `is_end`, or before the end of the input.
    fn length_until(&self, is_end: impl Fn(u8) -> bool) -> usize {
        let rest = &self.bytes[self.offset..];
        rest.iter().position(|byte| is_end(*byte)).unwrap_or(rest.len())
    }

    pub(super) fn invalid(&self, message: impl Into<String>) -> ParseError {
        ParseError::Invalid { at: self.offset, message: message.into() }
    }
}

fn count_lines(bytes: &[u8]) -> u64 {
    bytes.iter().map(|byte| u64::from(*byte == b'\n')).sum()
}

/// Appends `text` in quotes, with escapes.
fn write_json_string(json: &mut Vec<u8>, text: &[u8]) {
    json.push(b'"');
    for byte in text {
        match byte {
            b'"' | b'\\' => json.extend([b'\\', *byte]),
            byte if *byte < b' ' => json.extend(format!("\\u{byte:04x}").bytes()),
            byte => json.push(*byte),
        }
    }
    json.push(b'"');
}
