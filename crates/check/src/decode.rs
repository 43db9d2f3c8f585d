//! Converts the bytes of a text file to UTF-8 with LF line ends. Histories and the data files of scenarios all pass through here.
//!
//! A file is UTF-8, unless a byte order mark says UTF-16. LF, CRLF and CR each end a line. So does CRCRLF, which results when
//! Windows translates CRLF a second time.

use encoding_rs::{CoderResult, Encoding, UTF_8, WINDOWS_1252};

/// The message for a line that does not decode.
pub const NOT_UTF8: &str = "this line is not UTF-8; save the file as UTF-8, which a spreadsheet may call \"CSV UTF-8\"";

/// A decoded file.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Text {
    /// Valid UTF-8, with U+FFFD in place of the bytes that did not decode.
    pub bytes: Vec<u8>,
    /// The offset of the first such place, or of a NUL, of which UTF-16 without a mark is full.
    pub first_error: Option<usize>,
}

impl Text {
    /// The bytes, or the message with the line of the first error.
    ///
    /// # Errors
    /// Fails if the file did not decode.
    pub fn into_valid(self) -> Result<Vec<u8>, String> {
        match self.first_error {
            Some(offset) => Err(format!("line {}: {NOT_UTF8}", count_line_ends(&self.bytes[..offset]) + 1)),
            None => Ok(self.bytes),
        }
    }
}

pub(crate) fn count_line_ends(bytes: &[u8]) -> u64 {
    bytes.iter().filter(|byte| **byte == b'\n').count() as u64
}

/// Decodes a whole file.
///
/// ```
/// use quorate_check::decode::decode;
///
/// assert_eq!(decode(b"\xff\xfeS\0\xe3\0o\0\r\0").into_valid().unwrap(), "São\n".as_bytes());
/// assert_eq!(decode(b"S\xe3o").first_error, Some(1));
/// ```
pub fn decode(bytes: &[u8]) -> Text {
    decode_as(UTF_8, bytes)
}

/// Decodes a file of a stored run that was read as Windows-1252.
pub fn decode_windows_1252(bytes: &[u8]) -> Text {
    decode_as(WINDOWS_1252, bytes)
}

fn decode_as(encoding: &'static Encoding, bytes: &[u8]) -> Text {
    let mut decoder = Decoder::new(encoding);
    let mut text = Text { bytes: Vec::with_capacity(bytes.len()), first_error: None };
    // Chunks keep the decoder's buffer small. An empty one ends the file.
    for chunk in bytes.chunks(1 << 16).chain([&[][..]]) {
        let error = decoder.push(chunk, chunk.is_empty(), &mut text.bytes);
        text.first_error = text.first_error.or(error);
    }
    text
}

/// Decodes a file that arrives in chunks. The result does not depend on where the chunks end.
pub(crate) struct Decoder {
    decoder: encoding_rs::Decoder,
    /// Number of CRs that are held back because an LF may follow: at most 2.
    held_returns: usize,
}

impl Default for Decoder {
    fn default() -> Decoder {
        Decoder::new(UTF_8)
    }
}

impl Decoder {
    fn new(encoding: &'static Encoding) -> Decoder {
        Decoder { decoder: encoding.new_decoder(), held_returns: 0 }
    }

    /// Appends the text of the next chunk to `text`. Returns the offset in `text` of the chunk's first error.
    // The playground loads this code on demand, and finds it by its name.
    #[inline(never)]
    pub(crate) fn push(&mut self, chunk: &[u8], is_last: bool, text: &mut Vec<u8>) -> Option<usize> {
        let capacity = self.decoder.max_utf8_buffer_length(chunk.len()).expect("a chunk is far smaller than the address space");
        let mut decoded = String::with_capacity(capacity);
        let (result, _, had_errors) = self.decoder.decode_to_string(chunk, &mut decoded, is_last);
        assert_eq!(result, CoderResult::InputEmpty, "the buffer holds the longest possible text");
        let replaced = had_errors.then(|| decoded.find(char::REPLACEMENT_CHARACTER)).flatten();
        let error = replaced.into_iter().chain(decoded.find('\0')).min();
        let (valid, rest) = decoded.split_at(error.unwrap_or(decoded.len()));
        self.append(valid, text);
        // What follows the returns is an error or the end of the file, and so no LF.
        if is_last || error.is_some() {
            self.release_returns(text);
        }
        let error = error.map(|_| text.len());
        self.append(rest, text);
        if is_last {
            self.release_returns(text);
        }
        error
    }

    /// Appends a piece, and converts its line ends.
    fn append(&mut self, piece: &str, text: &mut Vec<u8>) {
        for (index, part) in piece.split('\r').enumerate() {
            match self.held_returns {
                _ if index == 0 => {}
                2 => text.push(b'\n'),
                _ => self.held_returns += 1,
            }
            match part.as_bytes().first() {
                None => {}
                Some(b'\n') => self.held_returns = 0,
                Some(_) => self.release_returns(text),
            }
            text.extend_from_slice(part.as_bytes());
        }
    }

    fn release_returns(&mut self, text: &mut Vec<u8>) {
        text.extend(std::iter::repeat_n(b'\n', std::mem::take(&mut self.held_returns)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_is_the_same_for_any_chunks() {
        let cases: [(&[u8], &str, Option<usize>); 9] = [
            (b"", "", None),
            (b"a\r", "a\n", None),
            (b"a\rb\r\nc\r\r\nd\r\re\r\r\rf\n\r", "a\nb\nc\nd\n\ne\n\n\nf\n\n", None),
            (b"\xef\xbb\xbfa\xef\xbf\xbd", "a\u{fffd}", None),
            (b"abc\xf0\x9f\x98\x80\xe4", "abc😀\u{fffd}", Some(7)),
            (b"a\r\xfc\r\xc3\xa4\r", "a\n\u{fffd}\nä\n", Some(2)),
            (b"\xff\xfea\0\r\0\n\0\x3d\xd8\x00\xde", "a\n😀", None),
            (b"\xfe\xff\0a\xd8\x3d\0b", "a\u{fffd}b", Some(1)),
            (b"a\0b\0", "a\0b\0", Some(1)),
        ];
        for (bytes, expected, expected_error) in cases {
            for size in 1..=bytes.len().max(1) {
                let (mut decoder, mut text, mut error) = (Decoder::default(), Vec::new(), None);
                for chunk in bytes.chunks(size).chain([&[][..]]) {
                    error = error.or(decoder.push(chunk, chunk.is_empty(), &mut text));
                }
                assert_eq!((&text[..], error), (expected.as_bytes(), expected_error), "{bytes:?} in chunks of {size}");
            }
        }
    }
}
