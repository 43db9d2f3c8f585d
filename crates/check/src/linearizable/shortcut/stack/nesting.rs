//! Nests the lifetimes of a stack's claimed elements, from the bottom up.
//!
//! Operations take effect in *gaps*; gap `g` lies between the ranks `g` and `g + 1`. An element *covers* the gaps from the response
//! of its push to the invocation of its pop, because it is certainly on the stack then. An element that covers no gap can be
//! pushed and popped at once.
//!
//! Take any set of elements, and a maximal run of gaps that they cover. In every linearization, some of them is on the stack at
//! each instant of the run, so the lowest one stays throughout. If no element can be pushed before the run and popped after it,
//! there is no linearization. Otherwise any such element can enclose all others in the run, which are nested in the same way
//! without it. So no choice is ever revised.

use super::super::lifetimes::{Interval, Lifetime};
use super::coverage::Coverage;
use quorate_collections::{ChunkSet, CompactSort};
use std::cmp::Reverse;

/// A run of covered gaps, `start..end`. Its bottom element is pushed in the gap `start - 1`, and popped in the gap `end`.
pub(super) struct Frame {
    pub(super) start: u32,
    pub(super) end: u32,
    /// The index of the bottom element.
    pub(super) bottom: usize,
    /// In every linearization, an element that is pushed during the run is popped before this rank.
    pub(super) deadline: u32,
    /// The frame's own index.
    index: usize,
}

/// The push of an unclaimed element, placed as low on the stack as possible.
pub(super) struct UnclaimedPush {
    pub(super) source: Option<u32>,
    pub(super) gap: u32,
    /// The innermost frame that contains the whole interval of the push.
    pub(super) frame: Option<usize>,
}

pub(super) struct Nesting {
    /// Sorted by start; a frame precedes those that it encloses.
    pub(super) frames: Vec<Frame>,
    pub(super) unclaimed: Vec<UnclaimedPush>,
}

pub(super) fn needs_frame(element: &Lifetime) -> bool {
    element.insertion.response < element.removal.invoke
}

impl Nesting {
    /// Both lists must be sorted by the invocation of the push. Fails with the rank of a pop's response if there is no nesting.
    pub(super) fn new(elements: &[Lifetime], unclaimed: &[Interval], rank_count: usize) -> Result<Nesting, u32> {
        assert!(elements.is_sorted_by_key(|element| element.insertion.invoke));
        assert!(unclaimed.is_sorted_by_key(|push| push.invoke));
        let frames = find_frames(elements, rank_count)?;
        let unclaimed = place_unclaimed(&frames, unclaimed);
        Ok(Nesting { frames, unclaimed })
    }

    /// The elements of the frame that can be pushed before it starts.
    pub(super) fn possible_bottoms(&self, frame: &Frame, elements: &[Lifetime]) -> impl Iterator<Item = usize> {
        let enclosed = self.frames[frame.index..].iter().take_while(|inner| inner.start < frame.end);
        enclosed.map(|inner| inner.bottom).filter(|element| elements[*element].insertion.invoke < frame.start)
    }
}

fn find_frames(elements: &[Lifetime], rank_count: usize) -> Result<Vec<Frame>, u32> {
    let covered_gaps = |element: usize| elements[element].insertion.response..elements[element].removal.invoke;
    let mut by_start: Vec<usize> = (0..elements.len()).filter(|element| needs_frame(&elements[*element])).collect();
    let mut uninvoked = by_start.clone().into_iter().peekable();
    by_start.compact_sort_by_key(|element| covered_gaps(*element).start);
    let mut coverage = Coverage::new(rank_count, by_start.iter().map(|element| covered_gaps(*element)));
    // The elements without a frame whose push was invoked before the current run, by the response of the pop, latest first.
    let mut candidates: ChunkSet<(Reverse<u32>, usize)> = ChunkSet::new();
    let mut has_frame = vec![false; elements.len()];
    let mut frames: Vec<Frame> = Vec::with_capacity(by_start.len());
    // The (end, deadline) of the frames around the current run.
    let mut enclosing: Vec<(u32, u32)> = Vec::new();
    for first in by_start {
        let start = covered_gaps(first).start;
        while let Some(element) = uninvoked.next_if(|element| elements[*element].insertion.invoke < start) {
            candidates.insert((Reverse(elements[element].removal.response), element));
        }
        while !has_frame[first] {
            let end = coverage.first_uncovered_from(start);
            let candidate = candidates.iter().find(|(_, element)| covered_gaps(*element).start < end);
            let (Reverse(response), bottom) = *candidate.expect("the first element of the run is a candidate");
            if response < end {
                return Err(response);
            }
            candidates.remove(&(Reverse(response), bottom));
            coverage.remove(covered_gaps(bottom));
            has_frame[bottom] = true;
            enclosing.truncate(enclosing.partition_point(|(outer_end, _)| *outer_end > start));
            let deadline = enclosing.last().map_or(response, |(_, outer_deadline)| response.min(*outer_deadline));
            enclosing.push((end, deadline));
            frames.push(Frame { start, end, bottom, deadline, index: frames.len() });
        }
    }
    Ok(frames)
}

fn place_unclaimed(frames: &[Frame], pushes: &[Interval]) -> Vec<UnclaimedPush> {
    let mut unstarted = frames.iter().peekable();
    // The frames that cover the first gap of the current push, outermost first.
    let mut open: Vec<&Frame> = Vec::new();
    let mut placed = Vec::with_capacity(pushes.len());
    for push in pushes {
        while let Some(frame) = unstarted.next_if(|frame| frame.start <= push.invoke) {
            open.truncate(open.partition_point(|outer| outer.end > frame.start));
            open.push(frame);
        }
        open.truncate(open.partition_point(|frame| frame.end > push.invoke));
        let (containing, escapable) = open.split_at(open.partition_point(|frame| frame.end >= push.response));
        let gap = escapable.first().map_or(push.invoke, |frame| frame.end);
        placed.push(UnclaimedPush { source: push.source, gap, frame: containing.last().map(|frame| frame.index) });
    }
    placed
}
