//! Tells in constant time and memory whether all digests of a changing collection are equal.
//!
//! Read each digest as a point whose coordinates are its two halves. The points are all equal exactly if their variance is 0, that
//! is, if `n * Σ(x² + y²) = (Σx)² + (Σy)²`. The sums are exact integers, so the test is exact too.

#[derive(Clone, Default, Debug)]
pub(super) struct Agreement {
    count: u32,
    /// The sums of the high and of the low halves.
    sums: [u64; 2],
    sum_of_squares: u128,
    unanimous_count: u32,
}

impl Agreement {
    /// Removes the digest `old`, which must be in the collection, and adds `new`.
    #[inline]
    pub(super) fn replace(&mut self, old: Option<u64>, new: Option<u64>) {
        let halves = |digest: u64| [digest >> 32, digest & u64::from(u32::MAX)];
        let halves_of_both = halves(old.unwrap_or(0)).into_iter().zip(halves(new.unwrap_or(0)));
        for (sum, (old, new)) in self.sums.iter_mut().zip(halves_of_both) {
            *sum = *sum - old + new;
            self.sum_of_squares = self.sum_of_squares - u128::from(old * old) + u128::from(new * new);
        }
        self.count = self.count - u32::from(old.is_some()) + u32::from(new.is_some());
        self.unanimous_count = if are_equal(self.count, self.sums, self.sum_of_squares) { self.count } else { 0 };
    }

    #[inline]
    pub(super) fn is_unanimous(&self) -> bool {
        self.unanimous_count == self.count
    }

    /// Whether the digests that are not in `part` are all equal. That is true of none.
    #[inline]
    pub(super) fn is_unanimous_without(&self, part: &Agreement) -> bool {
        if part.count == 0 {
            return self.is_unanimous();
        }
        let sums = [self.sums[0] - part.sums[0], self.sums[1] - part.sums[1]];
        are_equal(self.count - part.count, sums, self.sum_of_squares - part.sum_of_squares)
    }

    /// The number of digests if they are all equal, and otherwise 0.
    #[inline]
    pub(super) fn unanimous_count(&self) -> u32 {
        self.unanimous_count
    }
}

#[inline]
fn are_equal(count: u32, sums: [u64; 2], sum_of_squares: u128) -> bool {
    // The two sides differ by at most n² * 2^63, so they are equal if they are equal modulo 2^128.
    let [high, low] = sums.map(u128::from);
    sum_of_squares.wrapping_mul(count.into()) == (high * high).wrapping_add(low * low)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_comparing_all_digests() {
        // These include digests with the same mean as others, with swapped halves, and the extremes.
        let values = [None, Some(0), Some(1), Some(2), Some(1 << 32), Some(u64::MAX - 1), Some(u64::MAX)];
        let (mut agreement, mut digests) = (Agreement::default(), [None; 4]);
        for combination in 0..values.len().pow(4) {
            for (position, digest) in (0..).zip(&mut digests) {
                let new = values[combination / values.len().pow(position) % values.len()];
                agreement.replace(std::mem::replace(digest, new), new);
            }
            let present: Vec<u64> = digests.into_iter().flatten().collect();
            let expected = if present.iter().all(|digest| *digest == present[0]) { present.len() } else { 0 };
            assert_eq!(agreement.unanimous_count() as usize, expected, "{digests:?}");
        }
    }
}
