//! Parquet's RLE/bit-packing hybrid encoding, which stores definition levels and dictionary indices. The data is a sequence of
//! runs. A run either repeats one value or holds groups of eight bit-packed values; the lowest bit of its header says which.

const GROUP: usize = 8;
/// The usual size of a repeated run, plus the header of the bit-packed run that follows it.
const REPEATED_RUN_BYTES: usize = 3;

/// Appends values of `bit_width` bits each, from 1 to 8.
pub(super) fn push_values(output: &mut Vec<u8>, values: &[u8], bit_width: usize) {
    let (mut packed_start, mut position) = (0, 0);
    while let Some(&value) = values.get(position) {
        let (groups, _) = values[position..].as_chunks::<GROUP>();
        let equal_groups = groups.iter().take_while(|group| **group == [value; GROUP]).count();
        if equal_groups * bit_width > REPEATED_RUN_BYTES {
            push_packed(output, &values[packed_start..position], bit_width);
            push_repeated(output, value, equal_groups * GROUP, bit_width);
            position += equal_groups * GROUP;
            packed_start = position;
        } else {
            position += GROUP;
        }
    }
    push_packed(output, &values[packed_start..], bit_width);
}

/// Appends a run of equal values. With a `bit_width` of 0 the value is implied.
pub(super) fn push_repeated(output: &mut Vec<u8>, value: u8, count: usize, bit_width: usize) {
    push_uleb128(output, count << 1);
    output.extend((bit_width > 0).then_some(value));
}

/// Pads an incomplete group with zeros, which is allowed only at the end of the data.
fn push_packed(output: &mut Vec<u8>, values: &[u8], bit_width: usize) {
    if values.is_empty() {
        return;
    }
    push_uleb128(output, values.len().div_ceil(GROUP) << 1 | 1);
    let mut push_group = |group: &[u8]| {
        let packed = group.iter().rev().fold(0, |packed, value| packed << bit_width | u64::from(*value));
        // Copying a fixed number of bytes avoids a call to `memcpy`.
        output.extend_from_slice(&packed.to_le_bytes());
        output.truncate(output.len() - GROUP + bit_width);
    };
    let (groups, rest) = values.as_chunks::<GROUP>();
    groups.iter().for_each(|group| push_group(group));
    if !rest.is_empty() {
        push_group(rest);
    }
}

fn push_uleb128(output: &mut Vec<u8>, mut number: usize) {
    while number >= 0x80 {
        output.push(number as u8 | 0x80);
        number >>= 7;
    }
    output.push(number as u8);
}
