//! Combines intervals of which some may be false (Marzullo, "Maintaining the time in a distributed system", 1984).

use crate::estimate::Interval;
use crate::ns::Ns;
use quorate_engine::collections::CompactSort;

/// The stretches between neighbouring ends of intervals, in ascending order: (start, end, number of intervals that cover it).
fn coverage(intervals: &[Interval]) -> Vec<(Ns, Ns, usize)> {
    // An answer that was meant for another node can give a negative round trip, and so an empty interval.
    let intervals = intervals.iter().filter(|one| one.error >= Ns::ZERO);
    // A start sorts before an end at the same time, because intervals include their ends.
    let mut edges: Vec<(Ns, bool)> = intervals.flat_map(|one| [(one.earliest(), false), (one.latest(), true)]).collect();
    edges.compact_sort();
    let mut count = 0;
    let stretches = edges.windows(2).map(|pair| {
        let (start, is_end) = pair[0];
        count = if is_end { count - 1 } else { count + 1 };
        (start, pair[1].0, count)
    });
    stretches.collect()
}

/// The stretch on which the most intervals agree, and their number. One false interval can make it miss the true time.
pub(crate) fn best_intersection(intervals: &[Interval]) -> Option<(Interval, usize)> {
    let (start, end, count) = coverage(intervals).into_iter().max_by_key(|(_, _, count)| *count)?;
    Some((Interval::between(start, end), count))
}

/// The smallest interval that contains the true time if at most `false_count` intervals miss it. `None` if all may be false, or
/// if more must be.
pub(crate) fn tolerant_intersection(intervals: &[Interval], false_count: usize) -> Option<Interval> {
    let true_count = intervals.len().checked_sub(false_count).filter(|count| *count > 0)?;
    let mut possible = coverage(intervals);
    possible.retain(|(_, _, count)| *count >= true_count);
    Some(Interval::between(possible.first()?.0, possible.last()?.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_interval_covers_nothing() {
        let [empty, real] = [(0, -5), (100, 10)].map(|(time, error)| Interval { time: Ns(time), error: Ns(error) });
        assert_eq!(tolerant_intersection(&[empty, real], 1), Some(real));
    }
}
