//! The declaration of a check.

#![warn(missing_docs)]

/// The name and description of a check.
#[derive(Clone, Copy, Debug)]
pub struct CheckInfo {
    /// The name in expectations and reports.
    pub name: &'static str,
    /// The property that the check verifies.
    pub summary: &'static str,
}

impl CheckInfo {
    /// Declares a check. `summary` states the property, such as `no id is issued twice`.
    pub const fn new(name: &'static str, summary: &'static str) -> CheckInfo {
        CheckInfo { name, summary }
    }
}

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
