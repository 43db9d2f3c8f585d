//! Decides every history of a queue with distinct elements, in one pass.
//!
//! The k-th unclaimed element, by the response of its enqueue, gets the k-th dequeue with an unknown outcome. The pass then
//! dequeues as early and enqueues as late as possible. It fails in two cases, and no linearization exists in either:
//! - The enqueue of `x` precedes that of `y`, but the answered dequeue of `y` precedes that of `x`.
//! - At each instant of a dequeue that found nothing, some `x` was already enqueued and its dequeue was not yet invoked.
//!
//! No other assignment of the unknown dequeues avoids a failure. Both cases only need an `x` whose enqueue returned early enough
//! and whose dequeue began late enough. If `x` is the k-th unclaimed element, then any assignment gives one of the first k elements
//! the k-th dequeue, a later one or none, and that element can stand for `x`.

use super::Decision;
use super::lifetimes::{Interval, Lifetime, Lifetimes, NEVER};
use crate::budget::{Budget, Exhausted};
use quorate_collections::CompactSort;
use std::collections::VecDeque;

pub(super) fn decide(mut lifetimes: Lifetimes, budget: &mut Budget<'_>) -> Result<Decision, Exhausted> {
    budget.spend(lifetimes.claimed.len() as u64)?;
    let elements = assign_unknown_dequeues(&mut lifetimes);
    let pass = Pass {
        elements: &elements,
        is_enqueued: vec![false; elements.len()],
        enqueued_prefix: 0,
        queue: VecDeque::new(),
        empty_dequeues: &lifetimes.empty_removals,
        order: Vec::new(),
    };
    Ok(pass.run().map_or_else(|rank| lifetimes.no_order_near(rank), Decision::Order))
}

/// Returns all elements, sorted by the response of their dequeues.
fn assign_unknown_dequeues(lifetimes: &mut Lifetimes) -> Vec<Lifetime> {
    const NO_DEQUEUE: Interval = Interval { source: None, invoke: NEVER, response: NEVER };
    let mut elements = std::mem::take(&mut lifetimes.claimed);
    elements.compact_sort_by_key(|element| element.removal.response);
    lifetimes.unclaimed.compact_sort_by_key(|insertion| insertion.response);
    for (position, insertion) in lifetimes.unclaimed.iter().enumerate() {
        let removal = lifetimes.unknown_removals.get(position).copied().unwrap_or(NO_DEQUEUE);
        elements.push(Lifetime { insertion: *insertion, removal });
    }
    elements
}

/// Builds a linearization. Invariant: no element is ahead of one whose dequeue precedes its own, even of one not yet enqueued. So
/// every answered dequeue finds its element at the front in time.
struct Pass<'a> {
    elements: &'a [Lifetime],
    is_enqueued: Vec<bool>,
    /// The length of a prefix of `elements` that is wholly enqueued.
    enqueued_prefix: usize,
    queue: VecDeque<Interval>,
    /// The unplaced dequeues that found nothing.
    empty_dequeues: &'a [Interval],
    order: Vec<u32>,
}

impl Pass<'_> {
    /// Returns the linearization, or the rank of a response that contradicts the others.
    fn run(mut self) -> Result<Vec<u32>, u32> {
        // Each deadline is (rank of a response, the element that must be enqueued by then).
        let mut deadlines: Vec<(u32, Option<usize>)> = Vec::new();
        for (index, element) in self.elements.iter().enumerate() {
            deadlines.push((element.insertion.response, Some(index)));
            deadlines.push((element.removal.response, Some(index)));
        }
        deadlines.extend(self.empty_dequeues.iter().map(|dequeue| (dequeue.response, None)));
        deadlines.retain(|(rank, _)| *rank != NEVER);
        deadlines.compact_sort_by_key(|(rank, _)| *rank);
        for (now, element) in deadlines {
            self.dequeue_all_possible(now);
            if let Some(index) = element {
                self.enqueue_with_predecessors(index, now)?;
                self.dequeue_all_possible(now);
            } else if self.invoked_empty_dequeues(now).any(|dequeue| dequeue.response == now) {
                return Err(now);
            }
        }
        Ok(self.order)
    }

    fn invoked_empty_dequeues(&self, now: u32) -> impl Iterator<Item = &Interval> {
        self.empty_dequeues.iter().take_while(move |dequeue| dequeue.invoke < now)
    }

    fn dequeue_all_possible(&mut self, now: u32) {
        while let Some(dequeue) = self.queue.pop_front_if(|dequeue| dequeue.invoke < now) {
            self.order.extend(dequeue.source);
        }
        if self.queue.is_empty() {
            let (invoked, later) = self.empty_dequeues.split_at(self.invoked_empty_dequeues(now).count());
            self.order.extend(invoked.iter().filter_map(|dequeue| dequeue.source));
            self.empty_dequeues = later;
        }
    }

    /// Enqueues the element after all elements whose dequeues precede its own. These leave the queue before it can, so enqueuing
    /// them early never keeps the queue from becoming empty.
    fn enqueue_with_predecessors(&mut self, index: usize, now: u32) -> Result<(), u32> {
        let earliest_dequeue = self.elements[index].removal.invoke;
        while self.elements[self.enqueued_prefix].removal.response < earliest_dequeue {
            self.enqueue(self.enqueued_prefix, now)?;
            self.enqueued_prefix += 1;
        }
        self.enqueue(index, now)
    }

    fn enqueue(&mut self, index: usize, now: u32) -> Result<(), u32> {
        let Lifetime { insertion, removal } = self.elements[index];
        if insertion.invoke > now {
            return Err(removal.response);
        }
        if !self.is_enqueued[index] {
            self.is_enqueued[index] = true;
            self.order.extend(insertion.source);
            self.queue.push_back(removal);
        }
        Ok(())
    }
}
