//! Converts the bytes of a text file to UTF-8 with LF line ends. Histories and the data files of scenarios all pass through here.
//!
//! - A byte order mark selects UTF-8 or UTF-16, and is removed. A zero among the first two bytes also means UTF-16.
//! - Otherwise the first character outside ASCII decides: the file is UTF-8 if that character is, and else Windows-1252.
//! - LF, CRLF and CR each end a line. So does CRCRLF, which results when Windows translates CRLF a second time.
//!
//! Damage is never repaired: it yields invalid UTF-8, which the parser of the text reports with its line.

/// Decodes a whole file.
///
/// ```
/// assert_eq!(quorate_check::decode::decode(b"S\xe3o Paulo\r180\r\n"), "São Paulo\n180\n".as_bytes());
/// ```
pub fn decode(bytes: &[u8]) -> Vec<u8> {
    let (mut decoder, mut text) = (Decoder::default(), Vec::with_capacity(bytes.len()));
    // Chunks keep the decoder's buffers small.
    bytes.chunks(1 << 16).for_each(|chunk| decoder.push(chunk, &mut text));
    decoder.finish(&mut text);
    text
}

/// Decodes a file that arrives in chunks. The result does not depend on where the chunks end.
#[derive(Default)]
pub(crate) struct Decoder {
    encoding: Encoding,
    /// The end of the previous chunk, if it could not be decoded without the next.
    undecoded: Vec<u8>,
    /// Number of CRs that are held back because an LF may follow: at most 2.
    held_returns: usize,
}

#[derive(Clone, Copy, Default)]
enum Encoding {
    /// Too few bytes have arrived to recognise a byte order mark.
    #[default]
    Unknown,
    /// ASCII so far, which may turn out to be UTF-8 or Windows-1252.
    Ascii,
    Utf8,
    Utf16(fn([u8; 2]) -> u16),
    Windows1252,
}

/// Stands for a part of a UTF-16 file that is no character. This byte never occurs in UTF-8.
const INVALID: u8 = 0xff;

/// The bytes 0x80 to 0x9f of Windows-1252. Every other byte equals its code point.
const WINDOWS_1252: [char; 32] = [
    '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}', '\u{90}', '‘', '’', '“', '”',
    '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
];

impl Decoder {
    /// Appends the text of the next chunk to `text`.
    pub(crate) fn push(&mut self, chunk: &[u8], text: &mut Vec<u8>) {
        if self.undecoded.is_empty() {
            self.undecoded = self.convert(chunk, false, text).to_vec();
        } else {
            let joined = [&self.undecoded, chunk].concat();
            self.undecoded = self.convert(&joined, false, text).to_vec();
        }
    }

    /// Appends the text that was held back, after the last chunk.
    pub(crate) fn finish(&mut self, text: &mut Vec<u8>) {
        let undecoded = std::mem::take(&mut self.undecoded);
        self.convert(&undecoded, true, text);
        self.release_returns(text);
    }

    /// Appends as much of `bytes` as can be decoded, and returns the rest.
    fn convert<'a>(&mut self, bytes: &'a [u8], is_eof: bool, text: &mut Vec<u8>) -> &'a [u8] {
        let (encoding, rest) = match self.encoding {
            Encoding::Unknown if bytes.len() < 3 && !is_eof => return bytes,
            Encoding::Unknown => match bytes {
                [0xef, 0xbb, 0xbf, rest @ ..] => (Encoding::Utf8, rest),
                [0xff, 0xfe, rest @ ..] => (Encoding::Utf16(u16::from_le_bytes), rest),
                [0xfe, 0xff, rest @ ..] => (Encoding::Utf16(u16::from_be_bytes), rest),
                [1..=0x7f, 0, ..] => (Encoding::Utf16(u16::from_le_bytes), bytes),
                [0, 1..=0x7f, ..] => (Encoding::Utf16(u16::from_be_bytes), bytes),
                _ => (Encoding::Ascii, bytes),
            },
            Encoding::Ascii if !bytes.is_ascii() => {
                let (ascii, rest) = bytes.split_at(bytes.iter().take_while(|byte| byte.is_ascii()).count());
                self.append(ascii, text);
                match std::str::from_utf8(&rest[..rest.len().min(4)]) {
                    Err(error) if error.valid_up_to() == 0 && error.error_len().is_none() && !is_eof => return rest,
                    Err(error) if error.valid_up_to() == 0 => (Encoding::Windows1252, rest),
                    _ => (Encoding::Utf8, rest),
                }
            }
            Encoding::Ascii | Encoding::Utf8 => {
                self.append(bytes, text);
                return &[];
            }
            Encoding::Windows1252 => {
                let character = |&byte: &u8| match byte {
                    0x80..=0x9f => WINDOWS_1252[usize::from(byte - 0x80)],
                    _ => char::from(byte),
                };
                self.append(bytes.iter().map(character).collect::<String>().as_bytes(), text);
                return &[];
            }
            Encoding::Utf16(to_unit) => {
                let (converted, rest) = convert_utf16(bytes, to_unit, is_eof);
                self.append(&converted, text);
                return rest;
            }
        };
        self.encoding = encoding;
        self.convert(rest, is_eof, text)
    }

    /// Appends UTF-8, and converts its line ends.
    fn append(&mut self, bytes: &[u8], text: &mut Vec<u8>) {
        if self.held_returns == 0 && !bytes.contains(&b'\r') {
            return text.extend_from_slice(bytes);
        }
        for (index, part) in bytes.split(|byte| *byte == b'\r').enumerate() {
            match self.held_returns {
                _ if index == 0 => {}
                2 => text.push(b'\n'),
                _ => self.held_returns += 1,
            }
            match part.first() {
                None => {}
                Some(b'\n') => self.held_returns = 0,
                Some(_) => self.release_returns(text),
            }
            text.extend_from_slice(part);
        }
    }

    fn release_returns(&mut self, text: &mut Vec<u8>) {
        text.extend(std::iter::repeat_n(b'\n', std::mem::take(&mut self.held_returns)));
    }
}

/// Returns the UTF-8 of the complete characters, and the bytes of an incomplete last one.
fn convert_utf16(bytes: &[u8], to_unit: fn([u8; 2]) -> u16, is_eof: bool) -> (Vec<u8>, &[u8]) {
    let (mut pairs, _) = bytes.as_chunks::<2>();
    if let [complete @ .., last] = pairs
        && (0xd800..0xdc00).contains(&to_unit(*last))
    {
        pairs = complete;
    }
    let mut converted = Vec::with_capacity(pairs.len());
    for character in char::decode_utf16(pairs.iter().copied().map(to_unit)) {
        match character {
            Ok(character) => converted.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
            Err(_) => converted.push(INVALID),
        }
    }
    let rest = &bytes[2 * pairs.len()..];
    if is_eof && !rest.is_empty() {
        converted.push(INVALID);
    }
    (converted, rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_is_the_same_for_any_chunks() {
        let cases: [(&[u8], &[u8]); 10] = [
            (b"", b""),
            (b"a\r", b"a\n"),
            (b"a\rb\r\nc\r\r\nd\r\re\r\r\rf\n\r", b"a\nb\nc\nd\n\ne\n\n\nf\n\n"),
            (b"\xef\xbb\xbfa\xff", b"a\xff"),
            (b"abc\xf0\x9f\x98\x80\xe4", b"abc\xf0\x9f\x98\x80\xe4"),
            (b"abc\xe4\x80\r\xc3\xa4", "abcä€\nÃ¤".as_bytes()),
            (b"abc\xe4", "abcä".as_bytes()),
            (b"\xff\xfea\0\r\0\n\0\x3d\xd8\x00\xde", "a\n😀".as_bytes()),
            (b"\0a\xd8\x3d\0b", b"a\xffb"),
            (b"a\0b", b"a\xff"),
        ];
        for (bytes, expected) in cases {
            for size in 1..=bytes.len().max(1) {
                let (mut decoder, mut text) = (Decoder::default(), Vec::new());
                bytes.chunks(size).for_each(|chunk| decoder.push(chunk, &mut text));
                decoder.finish(&mut text);
                assert_eq!(text, expected, "{bytes:?} in chunks of {size}");
            }
        }
    }
}
