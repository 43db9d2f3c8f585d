//! Decides the linearizability of queues and stacks with distinct elements, and of sets, without trying orders one by one. The
//! search is exponential on these objects, because a wrong choice may show only thousands of operations later.
//!
//! A shortcut never guesses. The search replays each order that a shortcut finds, each refutation follows from an argument in its
//! module, and the search continues if the shortcut cannot decide.

mod lifetimes;
mod queue;
mod set;
mod stack;

use super::search::{DynSearch, SearchStatus};
use crate::budget::{Budget, Exhausted};
use crate::history::{Answer, Call, History, Model, ValueTable};
use lifetimes::Lifetimes;

/// The search runs first, in slices of this many steps. It stalls if a slice linearizes fewer than [`SLICE_RESPONSES_MIN`] responses.
const SLICE_STEPS: u64 = 1 << 12;
const SLICE_RESPONSES_MIN: usize = 64;

/// The result of a shortcut.
#[derive(Debug)]
pub(super) enum Decision {
    /// A linearization, by index in the history.
    Order(Vec<u32>),
    /// There is no linearization. The history probably stops being linearizable at about `suspect_time`.
    NoOrder {
        suspect_time: i64,
    },
    Undecided,
}

/// The operations on one object. An operation that returned after `cutoff` counts as having an unknown outcome.
pub(super) struct Subhistory<'a> {
    pub(super) history: &'a History,
    /// Indices into the history, in ascending order.
    pub(super) operations: Vec<u32>,
    pub(super) cutoff: Option<i64>,
}

/// An operation as of the cutoff. `answer` and `response` are `None` if its outcome is unknown.
struct Observed<'a> {
    /// The index in the history.
    source: u32,
    call: &'a Call,
    answer: Option<&'a Answer>,
    invoke: i64,
    response: Option<i64>,
}

impl<'a> Subhistory<'a> {
    pub(super) fn decide(&self, budget: &mut Budget<'_>) -> Result<Decision, Exhausted> {
        budget.spend(self.operations.len() as u64)?;
        let decide_lifetimes = match self.history.model {
            Model::Set => return set::decide(self, budget),
            Model::Queue => queue::decide,
            Model::Stack => stack::decide,
            model => unreachable!("model {} has no shortcut", model.name()),
        };
        match Lifetimes::new(self) {
            Ok(lifetimes) => decide_lifetimes(lifetimes, budget),
            Err(decision) => Ok(decision),
        }
    }

    fn observed(&self) -> impl Iterator<Item = Observed<'a>> {
        self.operations.iter().map(|source| {
            let operation = &self.history.operations[*source as usize];
            let answer = operation.answer();
            let response = operation.response.filter(|response| self.cutoff.is_none_or(|cutoff| *response <= cutoff));
            Observed {
                source: *source,
                call: &operation.call,
                answer: response.and(answer),
                invoke: operation.invoke,
                response: answer.and(response),
            }
        })
    }
}

/// Adds the shortcut to a search in real-time order, if the model has one.
pub(super) fn add_to_search<'a>(
    search: Box<dyn DynSearch + 'a>,
    history: &'a History,
    operations: &[u32],
    cutoff: Option<i64>,
) -> Box<dyn DynSearch + 'a> {
    if !matches!(history.model, Model::Queue | Model::Stack | Model::Set) {
        return search;
    }
    let untried = Some(Subhistory { history, operations: operations.to_vec(), cutoff });
    Box::new(SearchWithShortcut { search, untried, suspect_time: None })
}

struct SearchWithShortcut<'a> {
    search: Box<dyn DynSearch + 'a>,
    /// The input of the shortcut, until the search stalls.
    untried: Option<Subhistory<'a>>,
    suspect_time: Option<i64>,
}

impl DynSearch for SearchWithShortcut<'_> {
    fn run(&mut self, budget: &mut Budget<'_>, turn_steps: u64, other_bytes: u64) -> Result<SearchStatus, Exhausted> {
        let turn_end = budget.steps().saturating_add(turn_steps);
        while self.untried.is_some() && budget.steps() < turn_end {
            let progress_before = self.search.progress().1;
            let slice_steps = SLICE_STEPS.min(turn_end - budget.steps());
            let status = self.search.run(budget, slice_steps, other_bytes)?;
            if status != SearchStatus::Unfinished {
                return Ok(status);
            }
            let has_stalled = slice_steps == SLICE_STEPS && self.search.progress().1 < progress_before + SLICE_RESPONSES_MIN;
            let Some(subhistory) = self.untried.take_if(|_| has_stalled) else { continue };
            match subhistory.decide(budget)? {
                Decision::Order(order) => {
                    self.search.replay(&order);
                    return Ok(SearchStatus::OrderFound);
                }
                Decision::NoOrder { suspect_time } => {
                    self.suspect_time = Some(suspect_time);
                    return Ok(SearchStatus::NoOrder);
                }
                Decision::Undecided => {}
            }
        }
        self.search.run(budget, turn_end.saturating_sub(budget.steps()), other_bytes)
    }

    fn replay(&mut self, order: &[u32]) {
        self.search.replay(order);
    }

    fn bytes(&self) -> u64 {
        self.search.bytes()
    }

    fn progress(&self) -> (usize, usize) {
        self.search.progress()
    }

    fn suspect_time(&self) -> Option<i64> {
        self.suspect_time
    }

    fn order(&self) -> Vec<u32> {
        self.search.order()
    }

    fn describe_state(&self, names: &ValueTable) -> String {
        self.search.describe_state(names)
    }
}
