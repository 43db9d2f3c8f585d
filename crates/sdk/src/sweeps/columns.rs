//! Converts the digests and verdicts of rows to and from the text stored in Parquet columns.

use bytes::Bytes;
use parquet::data_type::ByteArray;
use quorate_engine::outcome::Digest;
use quorate_scenario::expect::VerdictStatus;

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

/// Formats the digests as hexadecimal texts, which share one allocation.
pub(super) fn digest_texts(digests: &[Digest]) -> Vec<ByteArray> {
    let mut digits = Vec::with_capacity(digests.len() * HEX_DIGITS);
    for Digest(digest) in digests {
        digits.extend_from_slice(digest.to_be_bytes().map(|byte| DIGIT_PAIRS[usize::from(byte)]).as_flattened());
    }
    let mut digits = Bytes::from(digits);
    digests.iter().map(|_| digits.split_to(HEX_DIGITS).into()).collect()
}

pub(super) fn verdict_texts(verdicts: &[VerdictStatus]) -> Vec<ByteArray> {
    verdicts.iter().map(|verdict| Bytes::from_static(verdict.name().as_bytes()).into()).collect()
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
        assert_eq!(digest_texts(&[Digest(0), digest])[1].data(), text);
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
