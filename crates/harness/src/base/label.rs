//! A string literal as part of a key. Most comparisons need not read its text.

use std::cmp::Ordering;

/// Ordered by length, then by text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Label(pub &'static str);

impl Ord for Label {
    #[inline]
    fn cmp(&self, other: &Label) -> Ordering {
        let by_text = || if std::ptr::eq(self.0, other.0) { Ordering::Equal } else { self.0.cmp(other.0) };
        self.0.len().cmp(&other.0.len()).then_with(by_text)
    }
}

impl PartialOrd for Label {
    #[inline]
    fn partial_cmp(&self, other: &Label) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_does_not_depend_on_addresses() {
        let text = "abab";
        let parts = [text, &text[..2], &text[1..3], &text[2..]];
        for one in parts {
            for other in parts {
                assert_eq!(Label(one).cmp(&Label(other)), (one.len(), one).cmp(&(other.len(), other)));
            }
        }
    }
}
