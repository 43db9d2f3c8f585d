//! Decides whether the operations on a few elements of a set are linearizable. One pass over the events keeps every state that a
//! linearization can have reached, and places operations only when a response demands it.
//!
//! Four rules keep the states few, and lose no linearization:
//! - An operation that changes nothing is placed as soon as its answer fits.
//! - Of identical operations in progress, the one that returns first is placed first. The two can always trade places.
//! - A change with an unknown outcome is placed only just before an answer that needs it, because it can always wait until then.
//! - Identical changes with unknown outcomes are interchangeable once they are invoked. So a state only counts how many of each
//!   kind it has used, and is dropped if another state can reach the same members without using more of any kind.

use super::super::Decision;
use crate::budget::{Budget, Exhausted};
use quorate_collections::CompactSort;
use std::rc::Rc;

/// One bit for each element.
pub(super) type Members = u128;

/// The membership of the elements in `mask`. Invariant: `members` has no other bits.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Pattern {
    pub(super) mask: Members,
    pub(super) members: Members,
}

/// An operation. `needs` is the membership that its answer implies, and `writes` is the membership after it. An operation without
/// a response needs nothing, and writes one element.
#[derive(Clone, Copy)]
pub(super) struct Access {
    /// The index in the history.
    pub(super) source: u32,
    pub(super) invoke: i64,
    pub(super) response: Option<i64>,
    pub(super) needs: Pattern,
    pub(super) writes: Pattern,
}

/// The pass gives up once it has taken this many steps for each response so far, in addition to [`STEPS_MIN`].
const STEPS_PER_RESPONSE: u64 = 128;
const STEPS_MIN: u64 = 1 << 14;

#[derive(Clone)]
struct State {
    /// One bit for each placed operation in progress.
    placed: u64,
    members: Members,
    /// The number of placed changes with unknown outcomes, for each kind; see [`change_kinds`].
    unknown_counts: Rc<[u32]>,
    /// The index in [`Pass::trail`] of the last placed operation.
    last: Option<u32>,
}

/// The changes that give the elements in `mask` their membership in `members`. Removing element `e` has the kind `2e`, and adding
/// it has `2e + 1`.
fn change_kinds(mut mask: Members, members: Members) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let element = (mask != 0).then(|| mask.trailing_zeros())?;
        mask &= mask - 1;
        Some(2 * element as usize + (members >> element & 1) as usize)
    })
}

impl State {
    fn dominates(&self, other: &State) -> bool {
        let (counts, other_counts) = (&self.unknown_counts, &other.unknown_counts);
        self.placed == other.placed
            && change_kinds(self.members ^ other.members, other.members).all(|kind| counts[kind] < other_counts[kind])
            && counts.iter().zip(other_counts.iter()).all(|(count, other_count)| count <= other_count)
    }
}

struct Pass {
    /// The answered operations in progress with their bits, sorted by response.
    in_progress: Vec<(u64, Access)>,
    /// The invoked changes with unknown outcomes of each kind, by index in the history.
    unknown: Vec<Vec<u32>>,
    /// The orders of all states as a tree. Each entry is (index in the history, previous entry).
    trail: Vec<(u32, Option<u32>)>,
    steps_left: u64,
}

pub(super) fn decide(
    mut accesses: Vec<Access>,
    element_count: usize,
    members: Members,
    budget: &mut Budget<'_>,
) -> Result<Decision, Exhausted> {
    assert!(element_count <= Members::BITS as usize, "{element_count} elements do not fit");
    accesses.compact_sort_by_key(|access| access.invoke);
    let mut uninvoked = accesses.into_iter().peekable();
    let kind_count = 2 * element_count;
    let mut pass =
        Pass { in_progress: Vec::new(), unknown: vec![Vec::new(); kind_count], trail: Vec::new(), steps_left: STEPS_MIN };
    let mut states = vec![State { placed: 0, members, unknown_counts: vec![0; kind_count].into(), last: None }];
    loop {
        let next_response = pass.in_progress.first().and_then(|(_, access)| access.response);
        if let Some(access) = uninvoked.next_if(|access| next_response.is_none_or(|response| access.invoke <= response)) {
            if pass.invoke(access).is_none() {
                return Ok(Decision::Undecided);
            }
            continue;
        }
        let Some(response) = next_response else { return Ok(Decision::Order(pass.order(&states[0]))) };
        let Some(next_states) = pass.respond(states, budget)? else { return Ok(Decision::Undecided) };
        if next_states.is_empty() {
            return Ok(Decision::NoOrder { suspect_time: response });
        }
        states = next_states;
    }
}

impl Pass {
    /// Returns `None` if no bit is free.
    fn invoke(&mut self, access: Access) -> Option<()> {
        if access.response.is_none() {
            let kind = change_kinds(access.writes.mask, access.writes.members).next().expect("only changes may lack an answer");
            self.unknown[kind].push(access.source);
            return Some(());
        }
        let used_bits = self.in_progress.iter().fold(0, |bits, (bit, _)| bits | bit);
        let bit = 1u64.checked_shl(used_bits.trailing_ones())?;
        let position = self.in_progress.partition_point(|(_, other)| other.response <= access.response);
        self.in_progress.insert(position, (bit, access));
        Some(())
    }

    /// Extends the states in every way until the next operation to return is placed. Returns `None` if the pass gives up.
    fn respond(&mut self, states: Vec<State>, budget: &mut Budget<'_>) -> Result<Option<Vec<State>>, Exhausted> {
        const COMPARISONS_PER_STEP: u64 = 64;
        self.steps_left += STEPS_PER_RESPONSE;
        let returning_bit = self.in_progress[0].0;
        let mut pending = std::collections::VecDeque::from(states);
        let mut reached: Vec<State> = Vec::new();
        while let Some(mut state) = pending.pop_front() {
            let steps = 1 + reached.len() as u64 / COMPARISONS_PER_STEP;
            budget.spend(steps)?;
            let Some(steps_left) = self.steps_left.checked_sub(steps) else { return Ok(None) };
            self.steps_left = steps_left;
            self.place_lookups(&mut state);
            if reached.iter().any(|other| other.dominates(&state)) {
                continue;
            }
            reached.retain(|other| !state.dominates(other));
            if state.placed & returning_bit == 0 {
                pending.extend((0..self.in_progress.len()).filter_map(|index| self.successor(&state, index)));
            }
            reached.push(state);
        }
        budget.check_memory(size_of_val(&self.trail[..]) as u64)?;
        self.in_progress.remove(0);
        reached.retain(|state| state.placed & returning_bit != 0);
        reached.iter_mut().for_each(|state| state.placed ^= returning_bit);
        Ok(Some(reached))
    }

    fn place_lookups(&mut self, state: &mut State) {
        for index in 0..self.in_progress.len() {
            let (bit, Access { source, needs, writes, .. }) = self.in_progress[index];
            if state.placed & bit == 0 && writes.mask == 0 && state.members & needs.mask == needs.members {
                state.placed |= bit;
                self.append(state, source);
            }
        }
    }

    /// Places an operation in progress, after the changes with unknown outcomes that it needs.
    fn successor(&mut self, state: &State, index: usize) -> Option<State> {
        let (bit, Access { source, needs, writes, .. }) = self.in_progress[index];
        let is_unplaced_twin =
            |(bit, other): &(u64, Access)| state.placed & bit == 0 && other.needs == needs && other.writes == writes;
        let needed_kinds = || change_kinds((state.members ^ needs.members) & needs.mask, needs.members);
        let is_used_up = |kind: usize| state.unknown_counts[kind] as usize == self.unknown[kind].len();
        if state.placed & bit != 0 || self.in_progress[..index].iter().any(is_unplaced_twin) || needed_kinds().any(is_used_up) {
            return None;
        }
        let mut successor = state.clone();
        for kind in needed_kinds() {
            Rc::make_mut(&mut successor.unknown_counts)[kind] += 1;
            self.append(&mut successor, self.unknown[kind][state.unknown_counts[kind] as usize]);
        }
        for pattern in [needs, writes] {
            successor.members = successor.members & !pattern.mask | pattern.members;
        }
        successor.placed |= bit;
        self.append(&mut successor, source);
        Some(successor)
    }

    fn append(&mut self, state: &mut State, source: u32) {
        let previous = state.last.replace(self.trail.len() as u32);
        self.trail.push((source, previous));
    }

    fn order(&self, state: &State) -> Vec<u32> {
        let entries = std::iter::successors(state.last, |entry| self.trail[*entry as usize].1);
        let mut order: Vec<u32> = entries.map(|entry| self.trail[entry as usize].0).collect();
        order.reverse();
        order
    }
}
