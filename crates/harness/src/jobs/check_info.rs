//! The declaration of a check.

#![warn(missing_docs)]

pub use quorate_engine::rules::{CheckInfo, CheckKind};

/// Concatenates two arrays at compile time.
pub const fn concat_arrays<T: Copy, const FIRST: usize, const SECOND: usize, const TOTAL: usize>(
    first: [T; FIRST],
    second: [T; SECOND],
) -> [T; TOTAL] {
    let mut result = [first[0]; TOTAL];
    let mut index = 0;
    while index < TOTAL {
        result[index] = if index < FIRST { first[index] } else { second[index - FIRST] };
        index += 1;
    }
    result
}
