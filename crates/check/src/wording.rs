//! Counts and lists in the text of evidence.

/// The maximum number of items listed in a violation message.
pub(crate) const LISTED_MAX: usize = 5;

/// Formats a count with a noun that has a regular plural: `1 update`, `2 updates`.
pub(crate) fn pluralize(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Lists the first few items for evidence: `a, b, c, d, e and 2 more`.
pub(crate) fn list_first<T>(items: &[T], describe: impl Fn(&T) -> String) -> String {
    let names = items.iter().take(LISTED_MAX).map(describe).collect::<Vec<_>>().join(", ");
    match items.len().saturating_sub(LISTED_MAX) {
        0 => names,
        hidden_count => format!("{names} and {hidden_count} more"),
    }
}
