//! A time is a statistic of a set of waits, some of which the end of the run may have cut off.

use super::measured::{Measured, noting};
use super::{MetricValue, Units, mean, percentile};
use quorate_engine::notes::Note;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, Time, seconds};

/// The waits of a run for one kind of event. The statistics are in seconds, and cover the finished waits. They have no value without
/// one. If a twentieth of the waits are unfinished, or one is older than any finished wait took, every output says so.
///
/// Waits that handlers [start](quorate_engine::Context::start_wait) and finish need no code in the report.
#[derive(Clone, Debug)]
pub struct Waits {
    end: Time,
    finished: Vec<Nanos>,
    unfinished_count: u64,
    oldest: Nanos,
}

impl Waits {
    /// No waits yet.
    pub fn new(outcome: &Outcome) -> Waits {
        Waits { end: outcome.end(), finished: Vec::new(), unfinished_count: 0, oldest: 0 }
    }

    /// Takes the start of each wait, and its end if it has one.
    pub fn of(outcome: &Outcome, waits: impl IntoIterator<Item = (Time, Option<Time>)>) -> Waits {
        let mut all = Waits::new(outcome);
        waits.into_iter().for_each(|(start, finish)| all.add(start, finish));
        all
    }

    /// Adds a wait, which has a `finish` unless it outlasted the run. Ignores an unfinished one that was to start only after the run.
    pub fn add(&mut self, start: Time, finish: Option<Time>) {
        match finish {
            Some(finish) => self.finished.push(finish.since(start)),
            None => self.add_unfinished([start]),
        }
    }

    /// Adds the waits with these starts, which outlasted the run.
    pub fn add_unfinished(&mut self, starts: impl IntoIterator<Item = Time>) {
        for start in starts.into_iter().filter(|start| *start <= self.end) {
            self.unfinished_count += 1;
            self.oldest = self.oldest.max(self.end.since(start));
        }
    }

    /// The lengths of the finished waits, in the order in which they were added.
    pub fn finished(&self) -> &[Nanos] {
        &self.finished
    }

    /// The mean.
    pub fn mean(&self) -> Measured {
        self.qualify(mean(self.finished.iter().copied().map(seconds)))
    }

    /// The percentile by nearest rank. `percent` must be in `1..=100`.
    pub fn percentile(&self, percent: usize) -> Measured {
        assert!((1..=100).contains(&percent), "there is no percentile {percent}");
        self.qualify(percentile(&self.finished, percent).map(seconds))
    }

    /// The maximum.
    pub fn longest(&self) -> Measured {
        self.qualify(self.longest_finished().map(seconds))
    }

    /// The maximum, if an unfinished wait counts until the end of the run.
    pub fn longest_so_far(&self) -> Measured {
        let oldest = (self.unfinished_count > 0).then_some(self.oldest);
        if oldest > self.longest_finished() {
            self.qualify(oldest.map(seconds))
        } else {
            noting(self.longest_finished().map(seconds), None)
        }
    }

    /// Any other value that rests on the finished waits.
    pub fn qualify(&self, value: impl MetricValue) -> Measured {
        let total = self.finished.len() as u64 + self.unfinished_count;
        noting(value, Note::of_waits(self.unfinished_count, total, self.oldest, self.longest_finished().unwrap_or(0)))
    }

    /// Each wait as a unit of work. The unfinished ones are undone.
    pub fn units(&self) -> Units {
        Units::completed(self.finished.len() as u64).and_undone(self.unfinished_count)
    }

    fn longest_finished(&self) -> Option<Nanos> {
        self.finished.iter().copied().max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::time::SECOND;

    /// Waits of one second, and unfinished ones of these ages in ms.
    fn waits(finished_count: usize, ages_ms: &[u64]) -> Waits {
        let end = Time(100 * SECOND);
        let mut waits = Waits { end, finished: vec![SECOND; finished_count], unfinished_count: 0, oldest: 0 };
        waits.add_unfinished(ages_ms.iter().map(|age| Time(end.0 - age * 1_000_000)).chain([end + 1]));
        waits
    }

    #[test]
    fn only_many_or_old_unfinished_waits_are_worth_a_remark() {
        let unfinished = |count, total, oldest| Some(Note::unfinished_waits(count, total, Some(oldest)));
        assert_eq!(waits(0, &[]).mean(), noting(None::<f64>, None));
        assert_eq!(waits(0, &[5]).mean(), noting(None::<f64>, unfinished(1, 1, 5_000_000)));
        assert_eq!(waits(20, &[1_000]).mean(), noting(1.0, None));
        assert_eq!(waits(19, &[1_000]).percentile(99), noting(1.0, unfinished(1, 20, SECOND)));
        assert_eq!(waits(99, &[2_000]).longest(), noting(1.0, unfinished(1, 100, 2 * SECOND)));
        assert_eq!(waits(99, &[2_000]).longest_so_far(), noting(2.0, unfinished(1, 100, 2 * SECOND)));
        assert_eq!(waits(1, &[500]).longest_so_far(), noting(1.0, None));
    }
}
