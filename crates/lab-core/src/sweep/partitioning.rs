//! Splits the rows of a sweep into parts (chunks of rows, one file each) and assigns the parts to shards (one process each).
//! The split is deterministic, so every machine computes the same parts and an interrupted sweep can resume elsewhere.

use std::ops::Range;

/// How the rows of a sweep are split into parts of equal size. The last part may be smaller.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Partitioning {
    /// Total number of rows, at least 1.
    pub rows: u64,
    /// Number of rows in each part but the last; a power of two.
    pub rows_per_part: u64,
}

/// Identifies the share of a sweep that one job computes: shard K of N.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    /// K, counted from 1.
    pub number: u64,
    /// N, the number of shards.
    pub of: u64,
}

impl Shard {
    /// Parses text such as `3/8`.
    ///
    /// # Errors
    /// Fails unless the text is `K/N` with 1 <= K <= N.
    pub fn parse(text: &str) -> Result<Shard, String> {
        let numbers = text.split_once('/').and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        match numbers {
            Some((number, of)) if number >= 1 && number <= of => Ok(Shard { number, of }),
            Some((_, of)) if of >= 1 => Err(format!("shards are numbered from 1; write 1/{of} to {of}/{of}")),
            _ => Err("write K/N, such as 3/8 for the third of eight shards".to_string()),
        }
    }
}

impl Partitioning {
    pub const ROWS_MAX: u64 = 1 << 48;
    /// Bounds memory use, because a part is buffered until it is written.
    const ROWS_PER_PART_MAX: u64 = 1 << 17;
    /// Soft limit on the number of parts. Takes precedence over `EVENTS_PER_PART`, but not over `ROWS_PER_PART_MAX`.
    const PARTS_SOFT_MAX: u64 = 1 << 13;
    /// Target number of events per part. Limits the work lost to an interruption to about ten seconds.
    const EVENTS_PER_PART: u64 = 1 << 24;

    /// Chooses the part size. It grows with the square root of the row count, which balances the work lost to an interruption
    /// against the number of files. Expensive runs get smaller parts.
    pub fn new(rows: u64, events_per_run: u64) -> Partitioning {
        let balanced_size = (4 * rows.isqrt()).next_power_of_two();
        let max_for_lost_work = (Partitioning::EVENTS_PER_PART / events_per_run.max(1)).max(1);
        let max_for_lost_work = 1 << max_for_lost_work.ilog2();
        let min_for_file_count = rows.div_ceil(Partitioning::PARTS_SOFT_MAX).next_power_of_two();
        Partitioning {
            rows,
            rows_per_part: balanced_size.min(max_for_lost_work).max(min_for_file_count).min(Partitioning::ROWS_PER_PART_MAX),
        }
    }

    pub fn parts(self) -> u64 {
        self.rows.div_ceil(self.rows_per_part)
    }

    pub fn rows_of(self, part: u64) -> Range<u64> {
        let first = part * self.rows_per_part;
        first..(first + self.rows_per_part).min(self.rows)
    }

    pub fn part_of(self, row: u64) -> u64 {
        row / self.rows_per_part
    }

    /// The consecutive parts assigned to `shard`. Shards differ by at most one part; some are empty if shards outnumber parts.
    pub fn parts_of(self, shard: Shard) -> Range<u64> {
        let end_of_shard = |number: u64| (u128::from(self.parts()) * u128::from(number) / u128::from(shard.of)) as u64;
        end_of_shard(shard.number - 1)..end_of_shard(shard.number)
    }
}

/// Formats ascending numbers in the syntax of Slurm's `--array`: `3,5-7`.
pub fn format_ranges(numbers: impl IntoIterator<Item = u64>) -> String {
    let mut ranges: Vec<(u64, u64)> = Vec::new();
    for number in numbers {
        match ranges.last_mut() {
            Some((_, last)) if *last + 1 == number => *last = number,
            _ => ranges.push((number, number)),
        }
    }
    let text = |(first, last): (u64, u64)| if first == last { first.to_string() } else { format!("{first}-{last}") };
    ranges.into_iter().map(text).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_cover_the_rows_and_shards_cover_the_parts() {
        let sizes = (1..=700).chain([4_095, 4_096, 4_097, 100_000, 1_000_003]);
        for rows in sizes {
            for events in [0, 1, 180, 16_000, 1_000_000, u64::MAX] {
                let partitioning = Partitioning::new(rows, events);
                let mut next = 0;
                for part in 0..partitioning.parts() {
                    let range = partitioning.rows_of(part);
                    assert!(range.start == next && range.end > range.start, "{partitioning:?}, part {part}: {range:?}");
                    let ends = [range.start, range.end - 1].map(|row| partitioning.part_of(row));
                    assert_eq!(ends, [part; 2], "{partitioning:?}");
                    next = range.end;
                }
                assert_eq!(next, rows, "{partitioning:?}");
                for of in [1, 2, 3, 7, 8, 64, 1_000] {
                    let mut next = 0;
                    for number in 1..=of {
                        let range = partitioning.parts_of(Shard { number, of });
                        let possible_ends = range.start..=range.start + partitioning.parts().div_ceil(of);
                        let is_valid = range.start == next && possible_ends.contains(&range.end);
                        assert!(is_valid, "{partitioning:?}, shard {number} of {of}: {range:?}");
                        next = range.end;
                    }
                    assert_eq!(next, partitioning.parts(), "{partitioning:?} in {of} shards");
                }
            }
        }
    }

    #[test]
    fn part_sizes_are_balanced() {
        for (rows, events, rows_per_part, parts) in [
            (1, 3, 4, 1),
            (1_000, 3, 128, 8),
            (100_000, 3, 2_048, 49),
            (1_000_000, 3, 4_096, 245),
            (1_000_000_000, 3, 131_072, 7_630),
            (100, 20_000_000, 1, 100),
            (1_000_000, 16_000, 1_024, 977),
            (1_000_000_000, 100_000, 131_072, 7_630),
        ] {
            let partitioning = Partitioning::new(rows, events);
            let found = (partitioning.rows_per_part, partitioning.parts());
            assert_eq!(found, (rows_per_part, parts), "{rows} rows of {events} events");
        }
        let largest = Partitioning::new(Partitioning::ROWS_MAX, 3);
        assert_eq!(largest.rows_of(largest.parts() - 1).end, Partitioning::ROWS_MAX);
    }

    #[test]
    fn shards_are_parsed_and_number_lists_are_formatted() {
        assert_eq!(Shard::parse("3/8"), Ok(Shard { number: 3, of: 8 }));
        for malformed in ["", "3", "/", "0/8", "9/8", "a/8", "3/0", "-1/8", "0/0", "3/8/2"] {
            assert!(Shard::parse(malformed).is_err(), "{malformed}");
        }
        for (numbers, text) in [(&[][..], ""), (&[3], "3"), (&[3, 5, 6, 7], "3,5-7"), (&[1, 2, 4, 6, 7], "1-2,4,6-7")] {
            assert_eq!(format_ranges(numbers.iter().copied()), text);
        }
    }
}
