//! Counts interleaving anomalies: text that two users typed concurrently at the same position and that ended up mixed.

use super::Change;
use quorate_collections::{ChunkMap, ChunkSet};
use std::collections::VecDeque;

/// Counts of the pairs of typing runs (consecutively typed elements) that two authors began concurrently at the same position.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Interleaving {
    /// The number of pairs in which both runs still have elements in the list.
    pub pairs: u64,
    /// The number of those pairs in which neither run is entirely before the other.
    pub interleaved: u64,
}

/// Elements that one author typed without moving the cursor, forwards or backwards.
#[derive(Clone, Debug)]
struct TypingRun {
    author: u32,
    first_edit: u64,
    /// The earlier runs in the same gap that the author had seen when this run began.
    known_runs: ChunkSet<usize>,
    /// The elements in list order. Invariant: not empty.
    elements: VecDeque<u64>,
}

/// An insertion point, identified by the elements before and after it.
type Gap = (Option<u64>, Option<u64>);

/// All typing runs. Other fields refer to a run by its index in `runs`.
#[derive(Clone, Debug, Default)]
pub(super) struct TypingRuns {
    runs: Vec<TypingRun>,
    /// The runs that began between the same two elements.
    by_gap: ChunkMap<Gap, Vec<usize>>,
    /// The run that each author is typing.
    current: ChunkMap<u32, usize>,
}

impl TypingRuns {
    /// Extends the author's current run, or starts a new run. `seen_edits` holds the edits that the author had already delivered.
    pub(super) fn record(&mut self, author: u32, edit: u64, change: &Change, seen_edits: &ChunkSet<u64>) {
        if change.inserted.is_empty() {
            return;
        }
        if let Some(run) = self.current.get(&author).map(|run| &mut self.runs[*run]) {
            if change.previous.is_some() && run.elements.back().copied() == change.previous {
                run.elements.extend(&change.inserted);
                return;
            }
            if change.next.is_some() && run.elements.front().copied() == change.next {
                change.inserted.iter().rev().for_each(|element| run.elements.push_front(*element));
                return;
            }
        }
        let gap_runs = self.by_gap.entry((change.previous, change.next)).or_default();
        let known_runs = gap_runs.iter().copied().filter(|run| seen_edits.contains(&self.runs[*run].first_edit)).collect();
        gap_runs.push(self.runs.len());
        self.current.insert(author, self.runs.len());
        let elements = change.inserted.iter().copied().collect();
        self.runs.push(TypingRun { author, first_edit: edit, known_runs, elements });
    }

    pub(super) fn end_run(&mut self, author: u32) {
        self.current.remove(&author);
    }

    pub(super) fn count_interleaving(&self, list: &[u64]) -> Interleaving {
        let positions: ChunkMap<u64, usize> = list.iter().zip(0..).map(|(element, position)| (*element, position)).collect();
        let mut count = Interleaving::default();
        for gap_runs in self.by_gap.values() {
            let with_span = |run: &usize| self.runs[*run].span(&positions).map(|span| (*run, span));
            let visible_runs: Vec<(usize, (usize, usize))> = gap_runs.iter().filter_map(with_span).collect();
            for (index, (run, (first, last))) in visible_runs.iter().enumerate() {
                let run = &self.runs[*run];
                // Earlier runs cannot have seen this run, so it suffices to check whether this run saw them.
                let is_concurrent = |other: &usize| self.runs[*other].author != run.author && !run.known_runs.contains(other);
                for (_, (other_first, other_last)) in visible_runs[..index].iter().filter(|(other, _)| is_concurrent(other)) {
                    count.pairs += 1;
                    count.interleaved += u64::from(other_first < last && first < other_last);
                }
            }
        }
        count
    }
}

impl TypingRun {
    /// Returns the positions of the run's first and last element in the list, or `None` if all were deleted.
    fn span(&self, positions: &ChunkMap<u64, usize>) -> Option<(usize, usize)> {
        let positions_in_list = || self.elements.iter().filter_map(|element| positions.get(element).copied());
        Some((positions_in_list().min()?, positions_in_list().max()?))
    }
}
