//! The released [`crate::RunInfo`] holds the evidence of a failure as text, so titles recognise its parts by their symbols.

/// Whether the line is a row in a drawing of operations.
pub(crate) fn is_drawing(line: &str) -> bool {
    line.contains("|-")
}

/// Whether the line is a cycle of transactions.
pub(crate) fn is_cycle(line: &str) -> bool {
    line.contains(" -> ")
}
