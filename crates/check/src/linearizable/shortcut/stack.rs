//! Decides histories of a stack with distinct elements.
//!
//! A pop that found nothing counts as the pop of an imaginary element, which was pushed before all others. [`Nesting`] decides
//! whether the claimed elements alone have a linearization, and finds the [`Frame`] in which each unclaimed element must be
//! pushed. Such an element must be taken by a pop with an unknown outcome before that frame ends.
//!
//! If enough unknown pops were invoked by the end of each frame, the nesting is a linearization. Otherwise there is a *shortage*:
//! by some rank, more unclaimed elements are due than unknown pops were invoked. In any linearization, one of these elements then
//! stays until the next unknown pop is invoked, and so does the bottom element of its frame. So it is exhaustive to delay the pop
//! of each possible bottom element in turn, and to nest again. Shortages are rare, and few pops are in progress at each.

mod coverage;
mod nesting;

use super::Decision;
use super::lifetimes::{BEFORE_ALL, Interval, Lifetime, Lifetimes, NEVER};
use crate::budget::{Budget, Exhausted};
use nesting::{Frame, Nesting};
use quorate_collections::CompactSort;

/// The number of nestings to try before the search takes over, in addition to one for each pop with an unknown outcome.
const NESTINGS_MIN: usize = 64;

/// Postpones the invocation of an element's pop, as (index of the element, rank).
type Delay = (usize, u32);

pub(super) fn decide(mut lifetimes: Lifetimes, budget: &mut Budget<'_>) -> Result<Decision, Exhausted> {
    let imaginary = lifetimes.empty_removals.iter().map(|removal| Lifetime { insertion: BEFORE_ALL, removal: *removal });
    lifetimes.claimed.extend(imaginary);
    lifetimes.claimed.compact_sort_by_key(|element| element.insertion.invoke);
    lifetimes.unclaimed.compact_sort_by_key(|push| push.invoke);
    let mut untried: Vec<Vec<Delay>> = vec![Vec::new()];
    let mut last_conflict = 0;
    for _ in 0..NESTINGS_MIN + lifetimes.unknown_removals.len() {
        let Some(delays) = untried.pop() else { break };
        budget.spend(lifetimes.claimed.len() as u64)?;
        let mut elements = lifetimes.claimed.clone();
        for (element, rank) in &delays {
            elements[*element].removal.invoke = *rank;
        }
        match attempt(&elements, &lifetimes, last_conflict) {
            Attempt::Order(order) => return Ok(Decision::Order(order)),
            Attempt::Conflict(rank) => last_conflict = rank,
            Attempt::Shortage(remedies) => untried.extend(remedies.into_iter().map(|delay| [&delays[..], &[delay]].concat())),
        }
    }
    Ok(if untried.is_empty() { lifetimes.no_order_near(last_conflict) } else { Decision::Undecided })
}

enum Attempt {
    Order(Vec<u32>),
    /// There is no linearization, because of the response with this rank.
    Conflict(u32),
    /// Every linearization respects one of these delays.
    Shortage(Vec<Delay>),
}

/// Nests the elements. Of several shortages, reports the one nearest to `last_conflict`, so that an incurable shortage is not
/// tried again under every combination of the remedies for the others.
fn attempt(elements: &[Lifetime], lifetimes: &Lifetimes, last_conflict: u32) -> Attempt {
    let nesting = match Nesting::new(elements, &lifetimes.unclaimed, lifetimes.times.len()) {
        Ok(nesting) => nesting,
        Err(rank) => return Attempt::Conflict(rank),
    };
    let unknown_pops = &lifetimes.unknown_removals;
    let invocation = |position: usize| unknown_pops.get(position).map_or(NEVER, |pop| pop.invoke);
    // One frame for each unclaimed element that must be popped.
    let mut due: Vec<&Frame> = nesting.unclaimed.iter().filter_map(|push| Some(&nesting.frames[push.frame?])).collect();
    due.compact_sort_by_key(|frame| frame.deadline);
    if let Some((_, frame)) = due.iter().enumerate().find(|(position, frame)| frame.deadline < invocation(*position)) {
        return Attempt::Conflict(frame.deadline);
    }
    due.compact_sort_by_key(|frame| frame.end);
    let shortages = (0..due.len()).filter(|position| due[*position].end < invocation(*position));
    let Some(shortage) = shortages.min_by_key(|position| due[*position].end.abs_diff(last_conflict)) else {
        return Attempt::Order(linearize(elements, &nesting, unknown_pops));
    };
    // Only `shortage` unknown pops were invoked before `rank`, and one more element than that is due.
    let rank = invocation(shortage);
    let mut remedies: Vec<Delay> = Vec::new();
    for frame in due[..=shortage].iter().filter(|frame| frame.deadline > rank) {
        let bottoms = nesting.possible_bottoms(frame, elements);
        remedies.extend(bottoms.filter(|element| elements[*element].removal.response > rank).map(|element| (element, rank)));
    }
    remedies.sort_unstable();
    remedies.dedup();
    assert!(!remedies.is_empty(), "a frame with a deadline after rank {rank} has a bottom element that can wait");
    Attempt::Shortage(remedies)
}

/// What happens within one gap, in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    EndFrame,
    PushUnclaimed,
    PushAndPop,
    StartFrame,
}

/// Turns a nesting without a shortage into an order of operations.
fn linearize(elements: &[Lifetime], nesting: &Nesting, unknown_pops: &[Interval]) -> Vec<u32> {
    // Each entry is (gap, action, index of the frame, push or element).
    let mut actions: Vec<(u32, Action, usize)> = Vec::new();
    for (index, frame) in nesting.frames.iter().enumerate() {
        actions.push((frame.start - 1, Action::StartFrame, index));
        actions.push((frame.end, Action::EndFrame, index));
    }
    actions.extend(nesting.unclaimed.iter().enumerate().map(|(index, push)| (push.gap, Action::PushUnclaimed, index)));
    for (index, element) in elements.iter().enumerate().filter(|(_, element)| !nesting::needs_frame(element)) {
        actions.push((element.insertion.invoke.max(element.removal.invoke), Action::PushAndPop, index));
    }
    actions.compact_sort_by_key(|action| *action);
    let mut unknown_pops = unknown_pops.iter();
    // The pop of each element on the stack; `None` if the element is unclaimed.
    let mut stack: Vec<Option<Interval>> = Vec::new();
    let mut order = Vec::new();
    for (_, action, index) in actions {
        match action {
            Action::StartFrame => {
                let element = elements[nesting.frames[index].bottom];
                order.extend(element.insertion.source);
                stack.push(Some(element.removal));
            }
            Action::PushUnclaimed => {
                order.extend(nesting.unclaimed[index].source);
                stack.push(None);
            }
            Action::PushAndPop => {
                order.extend(elements[index].insertion.source);
                order.extend(elements[index].removal.source);
            }
            Action::EndFrame => {
                while stack.pop_if(|pop| pop.is_none()).is_some() {
                    order.extend(unknown_pops.next().expect("there is no shortage").source);
                }
                order.extend(stack.pop().flatten().expect("a frame starts before it ends").source);
            }
        }
    }
    order
}
