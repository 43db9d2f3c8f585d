//! The progress of a long shrink, as lines on standard error. A bar would not do: the number of runs is not known in advance.

use super::count;
use crate::terminal::print_to_stderr;
use quorate_engine::time::format_duration;
use quorate_lab_core::shrink::Shrunk;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(5);

pub(crate) struct Progress {
    started: Instant,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// What the shrinker is doing.
    activity: String,
    runs: u64,
    /// When the last line was printed, counted from the start.
    printed_at: Duration,
}

impl Progress {
    pub(crate) fn new() -> Progress {
        Progress { started: Instant::now(), state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn start_seed(&self, seed: u64) {
        self.state().activity = format!("looking for what cures seed {seed}");
    }

    pub(crate) fn set_smallest(&self, shrunk: &Shrunk) {
        let mut parts = vec![count(shrunk.faults(), "fault")];
        // Only listed operations are known without a run.
        parts.extend((shrunk.operations() > 0).then(|| count(shrunk.operations(), "operation")));
        parts.extend([count(shrunk.plan.nodes as usize, "node"), format_duration(shrunk.plan.duration)]);
        self.state().activity = format!("down to {}", parts.join(", "));
    }

    pub(crate) fn count_run(&self) {
        let line = self.state().count_run(self.started.elapsed());
        line.iter().for_each(|line| print_to_stderr(line));
    }
}

impl State {
    /// Returns a line if one is due. Lines become rarer as time passes.
    fn count_run(&mut self, elapsed: Duration) -> Option<String> {
        self.runs += 1;
        if elapsed < self.printed_at + INTERVAL.max(self.printed_at / 4) {
            return None;
        }
        self.printed_at = elapsed;
        Some(format!("{:>4}s  {} tried; {}\n", elapsed.as_secs(), count(self.runs as usize, "run"), self.activity))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_shrink_prints_lines() {
        let progress = Progress::new();
        progress.start_seed(7);
        let lines = [1, 4, 5, 9, 11].map(|seconds| progress.state().count_run(Duration::from_secs(seconds)));
        let expected =
            ["   5s  3 runs tried; looking for what cures seed 7\n", "  11s  5 runs tried; looking for what cures seed 7\n"];
        assert_eq!(lines.into_iter().flatten().collect::<Vec<_>>(), expected);
    }
}
