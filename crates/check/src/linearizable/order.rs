//! Determines which operations the linearizability search can place next, in real-time order or in program order.
//!
//! To *place* an operation is to append it to the order being built; a *candidate* may be placed next. Both orders keep doubly
//! linked lists of the unplaced operations. The search backtracks in reverse order of placement, so a removed link still points
//! to its neighbours and can be restored in constant time ("dancing links").

use quorate_collections::CompactSort;

/// The process and times of an operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    pub(super) process: i64,
    pub(super) invoke: i64,
    /// `None` if the outcome is unknown.
    pub(super) response: Option<i64>,
}

/// Determines which operations can be placed next. Operations are numbered in the order of their invocations.
pub(super) trait CandidateOrder {
    /// Whether the iteration yields all candidates with a response before those without.
    const ANSWERED_FIRST: bool;
    /// Whether only invocation and response times constrain the order, so that identical operations are interchangeable.
    const IS_REAL_TIME: bool;
    /// Starts with no operation placed.
    fn new(operations: &[Times]) -> Self;
    /// The first candidate, or [`NONE`].
    fn first_candidate(&self) -> u32;
    /// The candidate after this one, or [`NONE`].
    fn next_candidate(&self, operation: u32) -> u32;
    /// Whether the operation is a candidate, provided that it is not placed.
    fn is_candidate(&self, operation: u32) -> bool;
    /// Removes a candidate because the search placed it, which may turn other operations into candidates.
    fn place(&mut self, operation: u32);
    /// Reverts [`CandidateOrder::place`] for the most recently placed operation.
    fn unplace(&mut self, operation: u32);
    /// Measures how far the search got. In real-time order, this is the number of responses before the first unplaced response.
    /// In program order, it is the number of placed operations.
    fn progress(&self) -> usize;
}

/// Marks the absence of an operation.
pub(super) const NONE: u32 = u32::MAX;

#[derive(Clone, Copy)]
struct Link {
    operation: u32,
    previous: u32,
    next: u32,
}

/// Real-time order: an operation is a candidate unless an unplaced operation returned before its invocation. At equal times,
/// invocations come before responses.
pub(super) struct RealTime {
    /// Three circular lists, each with a sentinel head: invocations of answered operations, responses, and invocations of
    /// operations with unknown outcomes. Invariant: after the heads, the links are stored in time order, so link indices compare
    /// like times.
    links: Vec<Link>,
    /// For each operation, the link indices of its (invocation, response). The response index is 0 if there is no response.
    event_links: Vec<(u32, u32)>,
    /// For each link, the number of responses that precede it in time.
    responses_before: Vec<u32>,
}

const ANSWERED_HEAD: u32 = 0;
const RESPONSE_HEAD: u32 = 1;
const UNKNOWN_HEAD: u32 = 2;
const HEAD_COUNT: u32 = 3;

impl RealTime {
    /// The link of the earliest unplaced response, or `u32::MAX` if there is none. Operations invoked before that response are
    /// candidates.
    fn first_response_link(&self) -> u32 {
        match self.links[RESPONSE_HEAD as usize].next {
            RESPONSE_HEAD => u32::MAX,
            link => link,
        }
    }

    /// The operation at an invocation link if it is a candidate, or else [`NONE`]. After the last answered candidate, moves on to
    /// the operations without a response.
    fn candidate_at(&self, link: u32) -> u32 {
        let first_response = self.first_response_link();
        let link = match link {
            UNKNOWN_HEAD => return NONE,
            // No further answered operation is a candidate.
            link if self.is_answered(link) && (link == ANSWERED_HEAD || link > first_response) => {
                self.links[UNKNOWN_HEAD as usize].next
            }
            link => link,
        };
        if link == UNKNOWN_HEAD || link > first_response { NONE } else { self.links[link as usize].operation }
    }

    /// Whether an invocation's link is in the list of operations with a response.
    fn is_answered(&self, link: u32) -> bool {
        link == ANSWERED_HEAD || link >= HEAD_COUNT && self.event_links[self.links[link as usize].operation as usize].1 != 0
    }
}

/// All invocations and responses in time order, as (is a response, operation). Each kind is nearly sorted already, so sorting
/// them separately and merging is faster than one sort.
fn events_by_time(operations: &[Times]) -> Vec<(bool, u32)> {
    let sorted_times = |time_of: fn(&Times) -> Option<i64>| {
        let mut times: Vec<(i64, u32)> = Vec::with_capacity(operations.len());
        times.extend(operations.iter().zip(0..).filter_map(|(operation, index)| Some((time_of(operation)?, index))));
        times.compact_sort_by_key(|(time, _)| *time);
        times.into_iter()
    };
    let mut responses = sorted_times(|operation| operation.response).peekable();
    let mut events = Vec::with_capacity(operations.len() + responses.len());
    for (invoke, operation) in sorted_times(|operation| Some(operation.invoke)) {
        while let Some((_, returned)) = responses.next_if(|(time, _)| *time < invoke) {
            events.push((true, returned));
        }
        events.push((false, operation));
    }
    events.extend(responses.map(|(_, returned)| (true, returned)));
    events
}

impl CandidateOrder for RealTime {
    const ANSWERED_FIRST: bool = true;
    const IS_REAL_TIME: bool = true;

    fn new(operations: &[Times]) -> RealTime {
        let events = events_by_time(operations);
        let new_head = |head: u32| Link { operation: NONE, previous: head, next: head };
        let mut links = Vec::with_capacity(HEAD_COUNT as usize + events.len());
        links.extend([ANSWERED_HEAD, RESPONSE_HEAD, UNKNOWN_HEAD].map(new_head));
        let mut responses_before = Vec::with_capacity(links.capacity());
        responses_before.resize(links.len(), 0);
        let mut event_links = vec![(0, 0); operations.len()];
        let mut response_count = 0;
        for (is_response, operation) in events {
            let head = match (is_response, operations[operation as usize].response) {
                (true, _) => RESPONSE_HEAD,
                (false, Some(_)) => ANSWERED_HEAD,
                (false, None) => UNKNOWN_HEAD,
            };
            let link = links.len() as u32;
            let last_link = std::mem::replace(&mut links[head as usize].previous, link);
            links[last_link as usize].next = link;
            links.push(Link { operation, previous: last_link, next: head });
            let event_link = &mut event_links[operation as usize];
            *(if is_response { &mut event_link.1 } else { &mut event_link.0 }) = link;
            responses_before.push(response_count);
            response_count += u32::from(is_response);
        }
        RealTime { links, event_links, responses_before }
    }

    fn first_candidate(&self) -> u32 {
        self.candidate_at(self.links[ANSWERED_HEAD as usize].next)
    }

    fn next_candidate(&self, operation: u32) -> u32 {
        self.candidate_at(self.links[self.event_links[operation as usize].0 as usize].next)
    }

    fn is_candidate(&self, operation: u32) -> bool {
        self.event_links[operation as usize].0 < self.first_response_link()
    }

    fn place(&mut self, operation: u32) {
        let (invocation, response) = self.event_links[operation as usize];
        unlink(&mut self.links, invocation);
        if response != 0 {
            unlink(&mut self.links, response);
        }
    }

    fn unplace(&mut self, operation: u32) {
        let (invocation, response) = self.event_links[operation as usize];
        if response != 0 {
            relink(&mut self.links, response);
        }
        relink(&mut self.links, invocation);
    }

    fn progress(&self) -> usize {
        match self.first_response_link() {
            u32::MAX => self.event_links.iter().filter(|(_, response)| *response != 0).count(),
            link => self.responses_before[link as usize] as usize,
        }
    }
}

/// Program order: an operation is a candidate if all earlier operations of its process are placed. An operation with an unknown
/// outcome is the last of its process, so it blocks no other.
pub(super) struct ProgramOrder {
    /// A circular list of the next operation of each process, sorted by invocation. The last entry is the head.
    links: Vec<Link>,
    /// The next operation of the same process, or [`NONE`].
    next_in_process: Vec<u32>,
    /// Whether all earlier operations of the same process are placed.
    is_next_in_process: Vec<bool>,
    placed_count: usize,
}

impl CandidateOrder for ProgramOrder {
    const ANSWERED_FIRST: bool = false;
    const IS_REAL_TIME: bool = false;

    fn new(operations: &[Times]) -> ProgramOrder {
        let head = operations.len() as u32;
        let mut links = vec![Link { operation: NONE, previous: head, next: head }; operations.len() + 1];
        let mut next_in_process = vec![NONE; operations.len()];
        let mut is_next = vec![false; operations.len()];
        let mut by_process: Vec<(i64, u32)> = operations.iter().zip(0..).map(|(times, index)| (times.process, index)).collect();
        by_process.sort_unstable();
        for (position, (process, operation)) in by_process.iter().enumerate() {
            let previous = position
                .checked_sub(1)
                .map(|previous_position| by_process[previous_position])
                .filter(|before| before.0 == *process);
            match previous {
                Some((_, previous_operation)) => next_in_process[previous_operation as usize] = *operation,
                None => is_next[*operation as usize] = true,
            }
        }
        for operation in (0..head).filter(|operation| is_next[*operation as usize]) {
            let last_link = std::mem::replace(&mut links[head as usize].previous, operation);
            links[last_link as usize].next = operation;
            links[operation as usize] = Link { operation, previous: last_link, next: head };
        }
        ProgramOrder { links, next_in_process, is_next_in_process: is_next, placed_count: 0 }
    }

    fn first_candidate(&self) -> u32 {
        let head = self.links.len() - 1;
        self.links[self.links[head].next as usize].operation
    }

    fn next_candidate(&self, operation: u32) -> u32 {
        self.links[self.links[operation as usize].next as usize].operation
    }

    fn is_candidate(&self, operation: u32) -> bool {
        self.is_next_in_process[operation as usize]
    }

    fn place(&mut self, operation: u32) {
        self.placed_count += 1;
        // Replace the operation with the next operation of its process, keeping the list sorted by invocation.
        let mut successor = self.links[operation as usize].next;
        unlink(&mut self.links, operation);
        let next_operation = self.next_in_process[operation as usize];
        if next_operation == NONE {
            return;
        }
        self.is_next_in_process[next_operation as usize] = true;
        // Links are in the order of invocations, and the head has the largest index, so the loop ends there at the latest.
        while successor < next_operation {
            successor = self.links[successor as usize].next;
        }
        let previous = self.links[successor as usize].previous;
        self.links[next_operation as usize] = Link { operation: next_operation, previous, next: successor };
        relink(&mut self.links, next_operation);
    }

    fn unplace(&mut self, operation: u32) {
        self.placed_count -= 1;
        let next_operation = self.next_in_process[operation as usize];
        if next_operation != NONE {
            self.is_next_in_process[next_operation as usize] = false;
            unlink(&mut self.links, next_operation);
        }
        relink(&mut self.links, operation);
    }

    fn progress(&self) -> usize {
        self.placed_count
    }
}

/// Removes a link from its list. The link keeps pointing to its neighbours, for [`relink`].
fn unlink(links: &mut [Link], link: u32) {
    let Link { previous, next, .. } = links[link as usize];
    links[previous as usize].next = next;
    links[next as usize].previous = previous;
}

/// Puts a link back between its neighbours.
fn relink(links: &mut [Link], link: u32) {
    let Link { previous, next, .. } = links[link as usize];
    links[previous as usize].next = link;
    links[next as usize].previous = link;
}
