//! Wing and Gong's backtracking search for a valid order of the operations on one object. It appends ("places") a candidate
//! operation, continues with the rest, and backtracks when no candidate is left. Memoization ensures that each combination of
//! placed operations and object state is visited once (Lowe 2017, §4).
//!
//! Four rules avoid most of the work without changing the verdict:
//! - A read-only candidate with an answer is placed as soon as it is applicable. Every later operation can still follow it.
//! - An operation with an unknown outcome is placed only if it changes the state and the next operation depends on the change.
//!   Otherwise the operation is not needed, or can be placed later. For a set in real-time order, the change must be the next one
//!   that an answered candidate needs; see [`Object::needed_change`].
//! - Identical operations are called twins. Among twins with unknown outcomes, the earliest is placed first, because it can
//!   replace any later twin. In real-time order, the same holds for the answered twin that returned first.
//! - For objects that hold single values, [`ValueDemand`] prunes further. If all written values are distinct, little search
//!   remains, as Gibbons and Korach ("Testing shared memories", 1997, §5) suggest.

use super::demand::ValueDemand;
use super::fingerprint::{HashDomain, zobrist};
use super::memo::Memo;
use super::object::Object;
use super::order::{CandidateOrder, NONE, Times};
use crate::budget::{Budget, Exhausted};
use crate::history::ValueTable;

/// An operation to place.
pub(super) struct Entry<Op> {
    pub(super) op: Op,
    pub(super) times: Times,
    /// The operation's index in the history.
    pub(super) source: u32,
}

/// The state of a search, which can be interrupted and resumed.
pub(super) struct Search<O: Object, T: CandidateOrder> {
    object: O,
    entries: Vec<Entry<O::Op>>,
    /// For each operation with an unknown outcome, its nearest earlier twin, or [`NONE`].
    unknown_twins: Vec<u32>,
    /// For each answered operation, the twin that returned most recently before it, or [`NONE`]. Computed only in real-time
    /// order, and only once the search has visited many states.
    answered_twins: Vec<u32>,
    is_placed: Vec<bool>,
    order: T,
    demand: Option<ValueDemand>,
    /// The candidate to try next.
    next_candidate: u32,
    /// Whether the search has just entered the current state and has not tried any candidate yet.
    is_new_state: bool,
    /// The last placed operation if its outcome is unknown, or else [`NONE`]. The next operation must depend on its effect.
    pending_unknown: u32,
    /// The changes that the answered candidates need in the current state; `None` if not computed yet.
    needed_changes: Option<Vec<O::Op>>,
    placed: Vec<Placed<O::Undo>>,
    /// The Zobrist hash of the set of placed operations.
    placed_hash: u128,
    answered_count: usize,
    /// The search succeeds when this reaches 0; operations with unknown outcomes may stay unplaced.
    unplaced_answered_count: usize,
    visited: Memo,
    steps: u64,
    /// The highest value of [`CandidateOrder::progress`].
    progress_max: usize,
}

/// A placed operation, with the data to undo it.
struct Placed<U> {
    operation: u32,
    undo: U,
    /// Whether a pruning rule placed the operation, so that backtracking need not try alternatives.
    is_forced: bool,
    /// The value of [`Search::pending_unknown`] before this operation was placed.
    pending_unknown: u32,
}

/// The result of running a search for a limited number of steps (one turn).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SearchStatus {
    OrderFound,
    NoOrder,
    /// The turn's steps ran out before the search finished.
    Unfinished,
}

/// A [`Search`] with its object type erased.
pub(super) trait DynSearch {
    /// Continues the search for about `turn_steps` steps. `other_bytes` is the memory used by other searches, in bytes.
    fn run(&mut self, budget: &mut Budget<'_>, turn_steps: u64, other_bytes: u64) -> Result<SearchStatus, Exhausted>;
    /// Replaces the placed operations with `order`, by index in the history. Panics unless that order is valid and complete.
    fn replay(&mut self, order: &[u32]);
    fn bytes(&self) -> u64;
    /// Returns (number of answered operations, highest [`CandidateOrder::progress`] reached).
    fn progress(&self) -> (usize, usize);
    /// If no order exists, an estimate of the time at which the history stops being linearizable.
    fn suspect_time(&self) -> Option<i64> {
        None
    }
    /// The placed operations in order, by index in the history.
    fn order(&self) -> Vec<u32>;
    fn describe_state(&self, names: &ValueTable) -> String;
}

impl<O: Object, T: CandidateOrder> Search<O, T> {
    /// Starts with the initial state of the object. The entries must be sorted by invocation.
    pub(super) fn new(object: O, entries: Vec<Entry<O::Op>>) -> Search<O, T> {
        let times: Vec<Times> = entries.iter().map(|entry| entry.times).collect();
        let order = T::new(&times);
        let operations = entries.iter().map(|entry| (&entry.op, entry.times.response.is_some()));
        let answered_count = times.iter().filter(|times| times.response.is_some()).count();
        Search {
            demand: ValueDemand::new(&object, operations),
            unknown_twins: find_unknown_twins(&entries),
            answered_twins: Vec::new(),
            is_placed: vec![false; entries.len()],
            next_candidate: NONE,
            is_new_state: true,
            pending_unknown: NONE,
            needed_changes: None,
            placed: Vec::with_capacity(entries.len()),
            placed_hash: 0,
            answered_count,
            unplaced_answered_count: answered_count,
            visited: Memo::default(),
            steps: 0,
            progress_max: 0,
            order,
            object,
            entries,
        }
    }

    /// Enters a new state. Places a forced operation if there is one; otherwise records the state as visited and starts on its
    /// candidates. Returns `false` if the state was visited before.
    fn enter_state(&mut self, budget: &mut Budget<'_>, other_bytes: u64) -> Result<bool, Exhausted> {
        if let Some((operation, undo)) = self.find_forced(budget)? {
            self.place(operation, undo, true);
            return Ok(true);
        }
        if self.visited.needs_growth() {
            budget.check_memory(other_bytes + self.bytes() + 2 * self.visited.bytes())?;
            if T::IS_REAL_TIME && self.answered_twins.is_empty() && self.visited.bytes() > HARD_SEARCH_MEMO_BYTES {
                self.answered_twins = find_answered_twins(&self.entries);
            }
        }
        let pending_unknown_hash =
            if self.pending_unknown == NONE { 0 } else { zobrist(HashDomain::Flag, u64::from(self.pending_unknown)) };
        if !self.visited.insert(self.placed_hash ^ self.object.fingerprint() ^ pending_unknown_hash) {
            return Ok(false);
        }
        self.is_new_state = false;
        self.next_candidate = self.order.first_candidate();
        Ok(true)
    }

    /// Finds a candidate with an answer that can be placed without trying alternatives.
    fn find_forced(&mut self, budget: &mut Budget<'_>) -> Result<Option<(u32, O::Undo)>, Exhausted> {
        let mut operation = self.order.first_candidate();
        while operation != NONE {
            if !self.is_answered(operation) {
                if T::ANSWERED_FIRST {
                    break;
                }
                operation = self.order.next_candidate(operation);
                continue;
            }
            let is_unobservable_now =
                self.pending_unknown == NONE && self.demand.as_ref().is_some_and(|demand| demand.is_unobservable(operation));
            if (is_unobservable_now || O::is_read_only(&self.entries[operation as usize].op))
                && let Some(undo) = self.apply(operation, budget)?
            {
                return Ok(Some((operation, undo)));
            }
            operation = self.order.next_candidate(operation);
        }
        Ok(None)
    }

    /// Tries the next candidate. Returns `false` if none is left.
    fn try_candidate(&mut self, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        let operation = self.next_candidate;
        if operation == NONE {
            self.progress_max = self.progress_max.max(self.order.progress());
            return Ok(false);
        }
        if self.is_worth_trying(operation, budget)?
            && let Some(undo) = self.apply(operation, budget)?
        {
            self.place(operation, undo, false);
        } else {
            self.next_candidate = self.order.next_candidate(operation);
        }
        Ok(true)
    }

    /// Whether the search must try the operation in this state, because no pruning rule excludes it.
    fn is_worth_trying(&mut self, operation: u32, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        if !O::HAS_NEEDED_CHANGES || !T::IS_REAL_TIME || self.is_answered(operation) {
            return Ok(self.passes_general_rules(operation));
        }
        if !self.is_first_unknown_twin(operation) {
            return Ok(false);
        }
        // Hundreds of unknown changes may be rejected here in each state, so each costs a step.
        self.steps += 1;
        budget.spend(1)?;
        Ok(self.is_needed_change(operation))
    }

    fn passes_general_rules(&self, operation: u32) -> bool {
        let entry = &self.entries[operation as usize];
        let is_answered = entry.times.response.is_some();
        if let Some(pending_unknown) = self.entries.get(self.pending_unknown as usize) {
            // If two operations with unknown outcomes can be swapped, try only the order of their invocations.
            let is_in_invocation_order = is_answered || operation < self.pending_unknown;
            if O::overwrites(&entry.op, &pending_unknown.op)
                || is_in_invocation_order && O::commutes(&entry.op, &pending_unknown.op)
            {
                return false;
            }
        }
        if let Some(demand) = &self.demand
            && (demand.destroys_needed_value(operation) || !is_answered && demand.is_unneeded(operation))
        {
            return false;
        }
        if is_answered { self.is_first_answered_twin(operation) } else { self.is_first_unknown_twin(operation) }
    }

    fn is_needed_change(&mut self, operation: u32) -> bool {
        let needed_changes = self.needed_changes.get_or_insert_with(|| {
            let mut changes = Vec::new();
            let mut candidate = self.order.first_candidate();
            while let Some(entry) = self.entries.get(candidate as usize).filter(|entry| entry.times.response.is_some()) {
                changes.extend(self.object.needed_change(&entry.op));
                candidate = self.order.next_candidate(candidate);
            }
            changes
        });
        needed_changes.contains(&self.entries[operation as usize].op)
    }

    /// Whether no twin that returned earlier is also a candidate. Such a twin has the tighter deadline, and can always take this
    /// operation's place.
    fn is_first_answered_twin(&self, operation: u32) -> bool {
        let Some(twin) = self.answered_twins.get(operation as usize) else { return true };
        let (mut twin, invoke) = (*twin, self.entries[operation as usize].times.invoke);
        // Twins that returned before this operation was invoked are already placed, so stop there.
        while twin != NONE && self.entries[twin as usize].times.response >= Some(invoke) {
            if !self.is_placed[twin as usize] && self.order.is_candidate(twin) {
                return false;
            }
            twin = self.answered_twins[twin as usize];
        }
        true
    }

    /// Whether no twin that was invoked earlier is also a candidate. The operation must have an unknown outcome.
    fn is_first_unknown_twin(&self, operation: u32) -> bool {
        let mut twin = self.unknown_twins[operation as usize];
        while twin != NONE {
            if !self.is_placed[twin as usize] && self.order.is_candidate(twin) {
                return false;
            }
            twin = self.unknown_twins[twin as usize];
        }
        true
    }

    /// Applies the operation if possible. An operation with an unknown outcome must also change the state.
    fn apply(&mut self, operation: u32, budget: &mut Budget<'_>) -> Result<Option<O::Undo>, Exhausted> {
        self.steps += 1;
        budget.spend(1)?;
        if self.demand.as_ref().is_some_and(|demand| !demand.is_applicable(operation)) {
            return Ok(None);
        }
        let is_answered = self.is_answered(operation);
        let op = &self.entries[operation as usize].op;
        if is_answered {
            return Ok(self.object.apply(op));
        }
        let fingerprint_before = self.object.fingerprint();
        let Some(undo) = self.object.apply(op) else { return Ok(None) };
        if self.object.fingerprint() == fingerprint_before {
            self.object.undo(op, undo);
            return Ok(None);
        }
        Ok(Some(undo))
    }

    fn is_answered(&self, operation: u32) -> bool {
        self.entries[operation as usize].times.response.is_some()
    }

    /// Appends an operation to the order. The caller has already applied it to the object.
    fn place(&mut self, operation: u32, undo: O::Undo, is_forced: bool) {
        self.placed.push(Placed { operation, undo, is_forced, pending_unknown: self.pending_unknown });
        self.placed_hash ^= zobrist(HashDomain::Operation, u64::from(operation));
        self.order.place(operation);
        self.is_placed[operation as usize] = true;
        if let Some(demand) = &mut self.demand {
            demand.place(operation);
        }
        let is_answered = self.is_answered(operation);
        self.unplaced_answered_count -= usize::from(is_answered);
        self.pending_unknown = if is_answered { NONE } else { operation };
        self.needed_changes = None;
        self.is_new_state = true;
    }

    /// Undoes placements up to and including the last unforced one, and moves on to the next candidate there. Returns `false` if
    /// no such placement exists.
    fn backtrack(&mut self) -> bool {
        self.needed_changes = None;
        while let Some(Placed { operation, undo, is_forced, pending_unknown }) = self.placed.pop() {
            self.object.undo(&self.entries[operation as usize].op, undo);
            self.placed_hash ^= zobrist(HashDomain::Operation, u64::from(operation));
            self.order.unplace(operation);
            self.is_placed[operation as usize] = false;
            if let Some(demand) = &mut self.demand {
                demand.unplace(operation);
            }
            self.unplaced_answered_count += usize::from(self.is_answered(operation));
            self.pending_unknown = pending_unknown;
            if !is_forced {
                self.is_new_state = false;
                self.next_candidate = self.order.next_candidate(operation);
                return true;
            }
        }
        false
    }
}

/// Computes [`Search::unknown_twins`].
fn find_unknown_twins<Op: PartialEq>(entries: &[Entry<Op>]) -> Vec<u32> {
    let mut twins = vec![NONE; entries.len()];
    let unknown: Vec<usize> = (0..entries.len()).filter(|index| entries[*index].times.response.is_none()).collect();
    for (position, index) in unknown.iter().enumerate() {
        let earlier = &unknown[position.saturating_sub(TWIN_DISTANCE_MAX)..position];
        let twin = earlier.iter().rev().find(|before| entries[**before].op == entries[*index].op);
        twins[*index] = twin.map_or(NONE, |twin| *twin as u32);
    }
    twins
}

/// The memo size above which a search is hard enough to justify computing answered twins.
const HARD_SEARCH_MEMO_BYTES: u64 = 1 << 16;

/// Computes [`Search::answered_twins`].
fn find_answered_twins<Op: PartialEq>(entries: &[Entry<Op>]) -> Vec<u32> {
    let mut by_response: Vec<(i64, u32)> =
        entries.iter().zip(0..).filter_map(|(entry, index)| Some((entry.times.response?, index))).collect();
    by_response.sort_unstable();
    let mut twins = vec![NONE; entries.len()];
    for (position, (_, index)) in by_response.iter().enumerate() {
        let earlier = &by_response[position.saturating_sub(TWIN_DISTANCE_MAX)..position];
        let twin = earlier.iter().rev().find(|(_, other)| entries[*other as usize].op == entries[*index as usize].op);
        twins[*index as usize] = twin.map_or(NONE, |(_, twin)| *twin);
    }
    twins
}

/// How many earlier operations are scanned for a twin. Missing a twin only slows the search down.
const TWIN_DISTANCE_MAX: usize = 256;

impl<O: Object, T: CandidateOrder> DynSearch for Search<O, T> {
    fn run(&mut self, budget: &mut Budget<'_>, turn_steps: u64, other_bytes: u64) -> Result<SearchStatus, Exhausted> {
        let limit = self.steps.saturating_add(turn_steps);
        while self.unplaced_answered_count > 0 {
            if self.steps >= limit {
                return Ok(SearchStatus::Unfinished);
            }
            let can_continue =
                if self.is_new_state { self.enter_state(budget, other_bytes)? } else { self.try_candidate(budget)? };
            if !can_continue && !self.backtrack() {
                return Ok(SearchStatus::NoOrder);
            }
        }
        Ok(SearchStatus::OrderFound)
    }

    fn replay(&mut self, order: &[u32]) {
        while self.backtrack() {}
        for source in order {
            let index = self.entries.binary_search_by_key(source, |entry| entry.source).expect("the operation has an entry");
            assert!(!self.is_placed[index] && self.order.is_candidate(index as u32), "operation {source} is out of order");
            let Some(undo) = self.object.apply(&self.entries[index].op) else { panic!("operation {source} does not apply") };
            self.place(index as u32, undo, true);
        }
        assert_eq!(self.unplaced_answered_count, 0, "the order omits answered operations");
    }

    fn bytes(&self) -> u64 {
        let entry_bytes = size_of::<Entry<O::Op>>() + size_of::<Placed<O::Undo>>() + 64;
        self.visited.bytes() + (self.entries.len() * entry_bytes) as u64
    }

    fn progress(&self) -> (usize, usize) {
        (self.answered_count, self.progress_max.max(self.order.progress()))
    }

    fn order(&self) -> Vec<u32> {
        self.placed.iter().map(|placed| self.entries[placed.operation as usize].source).collect()
    }

    fn describe_state(&self, names: &ValueTable) -> String {
        self.object.describe(names)
    }
}
