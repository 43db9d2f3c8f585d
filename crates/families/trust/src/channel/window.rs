//! The sliding window against replays, as in IPsec (RFC 4303, section 3.4.3).

use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ReplayWindow {
    /// The accepted sequence numbers that are less than the window's size below the highest one.
    accepted: ChunkSet<u64>,
}

impl ReplayWindow {
    /// Whether the number is certain to be new. One that has left the window may be a replay, so it is rejected too.
    pub(super) fn accept(&mut self, number: u64, size: u64) -> bool {
        let highest = self.accepted.last().map_or(number, |last| number.max(*last));
        let is_new = highest - number < size && self.accepted.insert(number);
        while self.accepted.first().is_some_and(|lowest| highest - lowest >= size) {
            self.accepted.pop_first();
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_sequence_matches_a_receiver_that_forgets_nothing() {
        for (size, code) in (1..=4).flat_map(|size| (0..6u64.pow(5)).map(move |code| (size, code))) {
            let (mut window, mut seen) = (ReplayWindow::default(), Vec::new());
            for number in (0..5).map(|place| code / 6u64.pow(place) % 6) {
                let expected = seen.iter().all(|earlier| *earlier != number && *earlier < number + size);
                seen.push(number);
                assert_eq!(window.accept(number, size), expected, "{seen:?} in a window of {size}");
            }
        }
    }
}
