//! Converts the digests and verdicts of rows to and from the text stored in Parquet columns.

use quorate_engine::outcome::Digest;
use quorate_lab::expect::VerdictStatus;

const HEX_DIGITS: usize = 32;
const DIGITS: &[u8; 16] = b"0123456789abcdef";

/// The two hexadecimal digits of each byte.
const DIGIT_PAIRS: [[u8; 2]; 256] = {
    let (mut pairs, mut byte) = ([[0; 2]; 256], 0);
    while byte < 256 {
        pairs[byte] = [DIGITS[byte >> 4], DIGITS[byte & 15]];
        byte += 1;
    }
    pairs
};

/// The value of each hexadecimal digit, and 255 for other bytes. The digits of a hash are random, so a branch between numerals
/// and letters would often be mispredicted.
const DIGIT_VALUES: [u8; 256] = {
    let (mut values, mut value) = ([u8::MAX; 256], 0);
    while value < 16 {
        values[DIGITS[value] as usize] = value as u8;
        values[DIGITS[value].to_ascii_uppercase() as usize] = value as u8;
        value += 1;
    }
    values
};

pub(super) const VERDICTS: [VerdictStatus; 3] = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided];

/// Appends text in Parquet's plain encoding, which is its length in four bytes followed by the text.
#[inline]
pub(super) fn push_plain_text(output: &mut Vec<u8>, text: &[u8]) {
    output.extend_from_slice(&(text.len() as u32).to_le_bytes());
    output.extend_from_slice(text);
}

/// Formats the digests as hexadecimal text in Parquet's plain encoding.
pub(super) fn plain_digests(digests: &[Digest]) -> Vec<u8> {
    let mut output = Vec::with_capacity(digests.len() * (4 + HEX_DIGITS));
    for Digest(digest) in digests {
        push_plain_text(&mut output, digest.to_be_bytes().map(|byte| DIGIT_PAIRS[usize::from(byte)]).as_flattened());
    }
    output
}

/// Parses a digest. `None` unless there are exactly 32 hexadecimal digits.
pub(super) fn parse_hex(text: &[u8]) -> Option<Digest> {
    let text: &[u8; HEX_DIGITS] = text.try_into().ok()?;
    let mut seen_bits = 0;
    let mut parse_half = |digits: &[u8]| {
        digits.iter().fold(0, |half, digit| {
            let value = u64::from(DIGIT_VALUES[usize::from(*digit)]);
            seen_bits |= value;
            half << 4 | value
        })
    };
    let (high, low) = (parse_half(&text[..HEX_DIGITS / 2]), parse_half(&text[HEX_DIGITS / 2..]));
    (seen_bits < 16).then_some(Digest(u128::from(high) << 64 | u128::from(low)))
}

pub(super) fn parse_verdict(name: &[u8]) -> Option<VerdictStatus> {
    VERDICTS.into_iter().find(|verdict| verdict.name().as_bytes() == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_stored_as_they_are_printed() {
        let digest = Digest(0x0123_4567_89ab_cdef_f0e1_d2c3_b4a5_9687);
        let text = digest.to_string().into_bytes();
        assert_eq!(plain_digests(&[digest]), [&[32, 0, 0, 0], &text[..]].concat());
        assert_eq!(parse_hex(&text), Some(digest));
        assert_eq!(parse_hex(&text[1..]), None);
        for position in 0..HEX_DIGITS {
            for byte in 0..=u8::MAX {
                let mut changed = text.clone();
                changed[position] = byte;
                assert_eq!(parse_hex(&changed).is_some(), byte.is_ascii_hexdigit(), "byte {byte} at {position}");
            }
        }
    }
}
