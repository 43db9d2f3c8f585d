//! Pairs the insertion and the removal of each element of a queue or stack.
//!
//! An element is *unclaimed* if its insertion was answered, but no answered removal returned it. Either a removal with an unknown
//! outcome took it, or it stays for ever. An insertion with an unknown outcome whose element no removal returned is dropped: a
//! linearization remains valid without that element and without the removal that took it.
//!
//! Times are replaced by distinct *ranks*. At equal times, invocations rank before responses, so precedence does not change.

use super::{Decision, Subhistory};
use crate::history::{Answer, Call, Value};
use quorate_collections::ChunkMap;

/// The rank of an event that never happens.
pub(super) const NEVER: u32 = u32::MAX;

/// The ranks of an operation's invocation and response.
#[derive(Clone, Copy)]
pub(super) struct Interval {
    /// The index in the history; `None` for an imaginary operation, such as the insertion of an initial element.
    pub(super) source: Option<u32>,
    pub(super) invoke: u32,
    pub(super) response: u32,
}

/// An imaginary operation that precedes all others, even the insertions of the initial elements.
pub(super) const BEFORE_ALL: Interval = Interval { source: None, invoke: 0, response: 1 };

/// Invariant: the insertion was invoked before the removal returned.
#[derive(Clone, Copy)]
pub(super) struct Lifetime {
    pub(super) insertion: Interval,
    pub(super) removal: Interval,
}

pub(super) struct Lifetimes {
    /// The elements that an answered removal returned.
    pub(super) claimed: Vec<Lifetime>,
    /// The insertions of the unclaimed elements.
    pub(super) unclaimed: Vec<Interval>,
    /// The removals that found the object empty, sorted by invocation.
    pub(super) empty_removals: Vec<Interval>,
    /// The removals with unknown outcomes, sorted by invocation.
    pub(super) unknown_removals: Vec<Interval>,
    /// The time of each rank.
    pub(super) times: Vec<i64>,
}

impl Lifetimes {
    /// Fails with `Undecided` if an element is inserted twice, and with `NoOrder` if a removal has no insertion of its own.
    pub(super) fn new(subhistory: &Subhistory<'_>) -> Result<Lifetimes, Decision> {
        let mut times = vec![i64::MIN; BEFORE_ALL.response as usize + 1];
        let mut insertions: Vec<(Value, Interval)> = Vec::new();
        for element in subhistory.history.initial_elements() {
            let invoke = times.len() as u32;
            insertions.push((*element, Interval { source: None, invoke, response: invoke + 1 }));
            times.extend([i64::MIN; 2]);
        }
        let intervals = rank_events(subhistory, &mut times);
        let mut removals: Vec<(Value, Interval)> = Vec::new();
        let mut empty_removals = Vec::new();
        let mut unknown_removals = Vec::new();
        for (operation, interval) in subhistory.observed().zip(intervals) {
            match (operation.call, operation.answer) {
                (Call::Insert(element), _) => insertions.push((*element, interval)),
                (Call::Take, None) => unknown_removals.push(interval),
                (Call::Take, Some(Answer::Value(Value::NULL))) => empty_removals.push(interval),
                (Call::Take, Some(Answer::Value(element))) => removals.push((*element, interval)),
                _ => return Err(Decision::Undecided),
            }
        }
        let mut unpaired: ChunkMap<Value, Interval> = ChunkMap::new();
        for (element, insertion) in insertions {
            if unpaired.insert(element, insertion).is_some() {
                return Err(Decision::Undecided);
            }
        }
        let mut claimed = Vec::with_capacity(removals.len());
        for (element, removal) in removals {
            match unpaired.remove(&element) {
                Some(insertion) if insertion.invoke < removal.response => claimed.push(Lifetime { insertion, removal }),
                _ => return Err(Decision::NoOrder { suspect_time: times[removal.response as usize] }),
            }
        }
        let unclaimed = unpaired.values().copied().filter(|insertion| insertion.response != NEVER).collect();
        Ok(Lifetimes { claimed, unclaimed, empty_removals, unknown_removals, times })
    }

    pub(super) fn no_order_near(&self, rank: u32) -> Decision {
        Decision::NoOrder { suspect_time: self.times[rank as usize] }
    }
}

/// Appends the times of all events to `times` in order, and returns the interval of each operation.
fn rank_events(subhistory: &Subhistory<'_>, times: &mut Vec<i64>) -> Vec<Interval> {
    let mut intervals = Vec::with_capacity(subhistory.operations.len());
    // Each event is (time, whether it is a response, position of the operation).
    let mut events: Vec<(i64, bool, u32)> = Vec::with_capacity(2 * subhistory.operations.len());
    for (operation, position) in subhistory.observed().zip(0..) {
        intervals.push(Interval { source: Some(operation.source), invoke: NEVER, response: NEVER });
        events.push((operation.invoke, false, position));
        events.extend(operation.response.map(|response| (response, true, position)));
    }
    events.sort_unstable();
    for (time, is_response, position) in events {
        let interval = &mut intervals[position as usize];
        let rank = if is_response { &mut interval.response } else { &mut interval.invoke };
        *rank = times.len() as u32;
        times.push(time);
    }
    intervals
}
