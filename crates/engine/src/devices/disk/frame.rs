//! The on-disk format of a record: the payload length (4 bytes) and a checksum (8 bytes), both little-endian, followed by the
//! payload. Only records that a fault affects are actually encoded.

use crate::base::random::Hasher64;
use crate::base::wire::{Sink, ValueSize, Wire};
use std::hash::Hasher;

/// The size of a frame's header, which holds the length and the checksum.
pub const FRAME_BYTES: u64 = 12;

/// The size of a record on disk, including the header.
pub(crate) fn frame_bytes(record: &impl Wire, value_size: ValueSize) -> u64 {
    FRAME_BYTES + value_size.wire_len(record)
}

pub(super) fn encode_frame(record: &impl Wire, value_size: ValueSize) -> Vec<u8> {
    let mut payload = EncodedBytes(Vec::new());
    record.encode(&mut payload);
    let EncodedBytes(mut payload) = payload;
    // Only the checksum reads the payload, so it does not matter where the values' bytes are added or removed.
    payload.resize(value_size.wire_len(record) as usize, 0);
    let length = u32::try_from(payload.len()).expect("a record is smaller than 4 GiB");
    let mut bytes = Vec::with_capacity(FRAME_BYTES as usize + payload.len());
    bytes.extend(length.to_le_bytes());
    bytes.extend(checksum(&payload).to_le_bytes());
    bytes.extend(payload);
    bytes
}

/// Whether these bytes are a complete frame with the right checksum. The checksum detects every change within a single word, and
/// misses other changes with a probability of 2^-64.
pub(super) fn is_intact(bytes: &[u8]) -> bool {
    let Some((length, rest)) = bytes.split_first_chunk::<4>() else { return false };
    let Some((stored_checksum, payload)) = rest.split_first_chunk::<8>() else { return false };
    u32::from_le_bytes(*length) as usize == payload.len() && u64::from_le_bytes(*stored_checksum) == checksum(payload)
}

fn checksum(payload: &[u8]) -> u64 {
    let mut hasher = Hasher64::new();
    hasher.write(payload);
    hasher.finish64()
}

/// A [`Sink`] that collects the encoding as bytes.
struct EncodedBytes(Vec<u8>);

impl Sink for EncodedBytes {
    fn u8(&mut self, value: u8) {
        self.0.push(value);
    }
    fn u32(&mut self, value: u32) {
        self.0.extend(value.to_le_bytes());
    }
    fn u64(&mut self, value: u64) {
        self.0.extend(value.to_le_bytes());
    }
    fn bytes(&mut self, value: &[u8]) {
        self.u32(value.len() as u32);
        self.0.extend(value);
    }
    /// Writes `length` bytes derived from the digest. Different contents give different bytes, which suffices for a checksum.
    fn add_size_and_digest(&mut self, length: u64, digest: u64) {
        self.0.extend(digest.to_le_bytes().iter().cycle().take(length as usize));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::wire::SharedContent;

    fn encode_frame(record: &impl Wire) -> Vec<u8> {
        super::encode_frame(record, ValueSize::default())
    }

    fn frame_bytes(record: &impl Wire) -> u64 {
        super::frame_bytes(record, ValueSize::default())
    }

    #[test]
    fn a_frame_consists_of_length_checksum_and_payload() {
        let bytes = encode_frame(&(7u32, "ab".to_string()));
        assert_eq!(bytes[..4], [10, 0, 0, 0]);
        assert_eq!(bytes[12..], [7, 0, 0, 0, 2, 0, 0, 0, b'a', b'b']);
        assert_eq!(bytes[4..12], 0x4651_1ca6_6c85_2699_u64.to_le_bytes(), "{:x?}", &bytes[4..12]);
    }

    #[test]
    fn frame_bytes_equals_the_encoded_length() {
        let (text, content) = ("the quick brown fox".to_string(), SharedContent::new("the quick brown fox".to_string()));
        assert_eq!(
            (encode_frame(&text).len() as u64, encode_frame(&content).len() as u64),
            (frame_bytes(&text), frame_bytes(&content))
        );
        assert_eq!(encode_frame(&()).len() as u64, FRAME_BYTES);
        assert!([encode_frame(&text), encode_frame(&content), encode_frame(&())].iter().all(|bytes| is_intact(bytes)));
    }

    #[test]
    fn every_flipped_bit_and_every_truncation_is_detected() {
        for record in [String::new(), "a".to_string(), "the quick brown fox".to_string()] {
            let intact_frame = encode_frame(&record);
            for length in 0..intact_frame.len() {
                assert!(!is_intact(&intact_frame[..length]), "{length} bytes of {record:?}");
            }
            for bit in 0..intact_frame.len() * 8 {
                let mut bytes = intact_frame.clone();
                bytes[bit / 8] ^= 1 << (bit % 8);
                assert!(!is_intact(&bytes), "bit {bit} of {record:?}");
            }
        }
    }
}
