//! Builds the evidence for a violation of linearizability or sequential consistency: the first operation that cannot be
//! linearized (`unplaceable`), a valid order of the operations before it, the operations still in progress, and a timeline of a
//! reduced counterexample. A *part* is an independently checked subhistory, usually one key.
//!
//! An explanation may take about as many steps as the search did. If the steps run out, it is less detailed.

use super::part::{OrderConstraint, Part};
use super::refute::Contradiction;
use super::search::{DynSearch, SearchStatus};
use super::{shrink, timeline};
use crate::budget::Budget;
use crate::describe;
use crate::verdict::{Judgement, Verdict};
use crate::wording::{list_first, pluralize};
use serde_json::Value as Json;

/// The maximum number of operations shown of a valid order.
const OPERATIONS_SHOWN_MAX: usize = 5;
/// The maximum number of operations in each list of the machine-readable evidence.
const OPERATIONS_LISTED_MAX: usize = 100;
/// The step budget that every explanation gets, however short the search was.
const STEPS_MIN: u64 = 2_000_000;
/// Additional steps per operation: enough to search a correct history several times.
const STEPS_PER_OPERATION: u64 = 40;

/// Limits the search steps that an explanation may take out of the overall budget.
pub(super) struct StepBudget<'b, 'c> {
    budget: &'b mut Budget<'c>,
    steps_left: u64,
}

impl<'b, 'c> StepBudget<'b, 'c> {
    pub(super) fn new(budget: &'b mut Budget<'c>, part: &Part<'_>) -> StepBudget<'b, 'c> {
        let steps_min = STEPS_MIN + STEPS_PER_OPERATION * part.operations.len() as u64;
        let steps_left = budget.steps().saturating_add(steps_min);
        StepBudget { budget, steps_left }
    }

    /// Whether the operations have a valid order. Responses after `cutoff` count as unknown outcomes. Returns `None` if the steps
    /// run out.
    pub(super) fn has_order(&mut self, part: &Part<'_>, operations: &[u32], cutoff: Option<i64>) -> Option<bool> {
        let mut search = self.new_search(part, operations, cutoff)?;
        self.run(&mut *search)
    }

    /// Creates a search and charges for the setup, in proportion to the size of the operations. Returns `None` if the steps run
    /// out.
    fn new_search<'a>(&mut self, part: &Part<'a>, operations: &[u32], cutoff: Option<i64>) -> Option<Box<dyn DynSearch + 'a>> {
        const BYTES_PER_STEP: u64 = 64;
        let bytes: u64 = operations.iter().map(|index| part.history.operations[*index as usize].bytes()).sum();
        self.charge(bytes / BYTES_PER_STEP)?;
        Some(part.new_search(operations, cutoff))
    }

    /// Charges for scanning operations without a search. `None` if the steps run out.
    pub(super) fn charge_scan(&mut self, operations: usize) -> Option<()> {
        const SCANNED_PER_STEP: u64 = 16;
        self.charge(operations as u64 / SCANNED_PER_STEP + 1)
    }

    fn charge(&mut self, steps: u64) -> Option<()> {
        self.steps_left = self.steps_left.saturating_sub(steps);
        if self.budget.spend(steps).is_err() {
            self.steps_left = 0;
        }
        (self.steps_left > 0).then_some(())
    }

    /// Runs a search with the remaining steps. Returns whether it found an order, or `None` if the steps run out.
    fn run(&mut self, search: &mut dyn DynSearch) -> Option<bool> {
        let steps_before = self.budget.steps();
        let status = search.run(self.budget, self.steps_left, 0);
        // Even a search that tries no operation is charged one step.
        self.steps_left = self.steps_left.saturating_sub(self.budget.steps() - steps_before + 1);
        match status {
            Ok(SearchStatus::OrderFound) => Some(true),
            Ok(SearchStatus::NoOrder) => Some(false),
            Ok(SearchStatus::Unfinished) => None,
            Err(_) => {
                self.steps_left = 0;
                None
            }
        }
    }
}

/// Explains why a part of the history (usually one key) has no valid order, after the search found none.
pub(super) fn explain_no_order(part: &Part<'_>, search: &dyn DynSearch, budget: &mut Budget<'_>) -> Judgement {
    let hint = search.suspect_time().map_or(Hint::Linearized(search.progress().1), Hint::Near);
    let mut budget = StepBudget::new(budget, part);
    match part.constraint {
        OrderConstraint::RealTime => explain_real_time(part, hint, None, &mut budget),
        OrderConstraint::ProgramOrder => explain_program_order(part, None, &mut budget),
    }
}

/// Explains a violation that was found without a search, because an operation has an impossible answer.
pub(super) fn explain_impossible_answer(parts: &[Part<'_>], contradiction: Contradiction, budget: &mut Budget<'_>) -> Judgement {
    let part =
        parts.iter().find(|part| part.operations.contains(&contradiction.operation)).expect("every operation belongs to a part");
    let mut budget = StepBudget::new(budget, part);
    match part.constraint {
        OrderConstraint::RealTime => {
            explain_real_time(part, Hint::Impossible(contradiction.operation), Some(&contradiction), &mut budget)
        }
        OrderConstraint::ProgramOrder => explain_program_order(part, Some(&contradiction), &mut budget),
    }
}

/// A starting point for finding the first response at which the history stops being linearizable.
enum Hint {
    /// The search linearized this many responses.
    Linearized(usize),
    /// The response of this operation cannot be linearized.
    Impossible(u32),
    /// The response is probably shortly before or after this time.
    Near(i64),
}

/// The operations that were invoked by some time, as indices into the history.
pub(super) struct Prefix {
    pub(super) operations: Vec<u32>,
    /// The time at which the prefix is cut off; `None` if it covers the whole history.
    pub(super) end: Option<i64>,
}

/// Explains why a part is not linearizable. Finds the earliest response at which it stops being linearizable, and describes the
/// history at that time. `impossible` is a contradiction found without a search, if any.
fn explain_real_time(
    part: &Part<'_>,
    hint: Hint,
    impossible: Option<&Contradiction>,
    budget: &mut StepBudget<'_, '_>,
) -> Judgement {
    let history = part.history;
    let operation = |index: u32| &history.operations[index as usize];
    let response_times = collect_response_times(part);
    let first_failing_index = find_first_failing_response(part, &response_times, &hint, budget);
    let end_index = match (first_failing_index, impossible) {
        (Some(first), _) => first,
        (None, Some(contradiction)) => response_time_index(part, &response_times, contradiction.operation),
        (None, None) => {
            let text = format!(
                "{}the history is not linearizable; the budget ran out before the offending operation was found",
                name_prefix(part)
            );
            return Verdict::Violation(text).into();
        }
    };
    let ResponseTime { time: end_time, operation: culprit, .. } = response_times[end_index];
    let culprit = match first_failing_index {
        Some(_) => find_culprit(part, end_time, culprit, budget),
        None => culprit,
    };
    let is_at_end = |contradiction: &&Contradiction| operation(contradiction.operation).response == Some(end_time);
    let unplaceable = impossible.filter(is_at_end).map_or(culprit, |contradiction| contradiction.operation);
    let with_key = part.keys.len() > 1;
    let mut text = match impossible.filter(|contradiction| contradiction.operation == unplaceable) {
        Some(contradiction) => contradiction.reason.clone(),
        None => format!(
            "{}{} cannot be linearized",
            name_prefix(part),
            describe::describe_operation(history, operation(unplaceable), with_key)
        ),
    };
    let mut judgement = Judgement::from(Verdict::Ok).with_fact("unplaceable", operation(unplaceable).id);
    if first_failing_index.is_some() {
        let previous_response = end_index.checked_sub(1).map(|previous_index| &response_times[previous_index]);
        judgement = judgement.with_fact("prefix", previous_response.map_or(0, |end| end.returned_count));
        text += &describe_prefix(part, previous_response, end_time, unplaceable, &mut judgement, budget);
    }
    let prefix = Prefix { operations: invoked_by(part, end_time), end: Some(end_time) };
    if let Some(minimal) = shrink::shrink_around(part, &prefix, unplaceable, budget) {
        text += &draw_counterexample(part, &minimal, Some(unplaceable), &mut judgement);
    }
    judgement.verdict = Verdict::Violation(text);
    judgement
}

/// Picks the operation to blame among those that returned at `end`: one whose removal makes the prefix linearizable, or else
/// `last_to_return`.
fn find_culprit(part: &Part<'_>, end: i64, last_to_return: u32, budget: &mut StepBudget<'_, '_>) -> u32 {
    const CANDIDATES_MAX: usize = 8;
    let operation = |index: u32| &part.history.operations[index as usize];
    let invoked = invoked_by(part, end);
    let returned_at_end = |index: &u32| operation(*index).is_ok() && operation(*index).response == Some(end);
    let candidates: Vec<u32> = invoked.iter().copied().filter(returned_at_end).collect();
    if candidates.len() == 1 {
        return last_to_return;
    }
    let has_order_without = |index: &u32| {
        let others: Vec<u32> = invoked.iter().copied().filter(|other| other != index).collect();
        budget.has_order(part, &others, Some(end)) == Some(true)
    };
    candidates.into_iter().take(CANDIDATES_MAX).find(has_order_without).unwrap_or(last_to_return)
}

/// A time at which one or more operations returned. `operation` is the last of them in the history.
struct ResponseTime {
    time: i64,
    operation: u32,
    /// The number of operations that had returned by `time`, inclusive.
    returned_count: usize,
}

/// The distinct response times of the part's successful operations, in ascending order.
fn collect_response_times(part: &Part<'_>) -> Vec<ResponseTime> {
    let operation = |index: u32| &part.history.operations[index as usize];
    let successful = part.operations.iter().filter(|index| operation(**index).is_ok());
    let mut responses: Vec<(i64, u32)> = successful.filter_map(|index| Some((operation(*index).response?, *index))).collect();
    responses.sort_unstable();
    let mut response_times: Vec<ResponseTime> = Vec::new();
    for ((time, operation), returned_count) in responses.into_iter().zip(1..) {
        match response_times.last_mut().filter(|last| last.time == time) {
            Some(last) => *last = ResponseTime { time, operation, returned_count },
            None => response_times.push(ResponseTime { time, operation, returned_count }),
        }
    }
    response_times
}

/// The index of the operation's response time in `response_times`.
fn response_time_index(part: &Part<'_>, response_times: &[ResponseTime], operation: u32) -> usize {
    let response = part.history.operations[operation as usize].response;
    response_times.iter().position(|end| Some(end.time) == response).expect("the operation has a response")
}

/// Finds, by binary search, the index of the first response time whose prefix has no valid order. Returns `None` if the steps run
/// out.
fn find_first_failing_response(
    part: &Part<'_>,
    response_times: &[ResponseTime],
    hint: &Hint,
    budget: &mut StepBudget<'_, '_>,
) -> Option<usize> {
    let mut has_order = |count: usize| {
        budget.has_order(part, &invoked_by(part, response_times[count - 1].time), Some(response_times[count - 1].time))
    };
    // Invariant: the first `ordered_count` response times have a valid order, and the first `unordered_count` do not.
    let (mut ordered_count, mut unordered_count) = (0, response_times.len());
    match *hint {
        Hint::Linearized(linearized_count) => {
            ordered_count =
                response_times.partition_point(|end| end.returned_count <= linearized_count).min(response_times.len() - 1);
            // The failure is probably shortly after the responses that the search linearized, so use exponential search.
            let mut step = 1;
            while ordered_count + step < unordered_count {
                match has_order(ordered_count + step)? {
                    true => ordered_count += step,
                    false => unordered_count = ordered_count + step,
                }
                step *= 2;
            }
        }
        Hint::Near(time) => {
            // Move towards the failure in doubling steps, until a step leaves the remaining range.
            let mut count = response_times.partition_point(|end| end.time <= time).min(unordered_count - 1).max(1);
            let mut step = 1;
            while ordered_count < count && count < unordered_count {
                if has_order(count)? {
                    ordered_count = count;
                    count += step;
                } else {
                    unordered_count = count;
                    count = count.saturating_sub(step);
                }
                step *= 2;
            }
        }
        Hint::Impossible(impossible) => {
            unordered_count = 1 + response_time_index(part, response_times, impossible);
            if unordered_count > 1 && has_order(unordered_count - 1)? {
                ordered_count = unordered_count - 1;
            }
        }
    }
    while ordered_count + 1 < unordered_count {
        let middle = ordered_count + (unordered_count - ordered_count) / 2;
        if has_order(middle)? { ordered_count = middle } else { unordered_count = middle }
    }
    Some(ordered_count)
}

/// The operations that had begun by the given time.
fn invoked_by(part: &Part<'_>, time: i64) -> Vec<u32> {
    let has_begun = |index: &u32| part.history.operations[*index as usize].invoke <= time;
    part.operations.iter().copied().filter(has_begun).collect()
}

/// Describes a linearization of the operations that returned before `end`, and lists the operations in progress at `end`. Adds
/// the facts `order` and `open` to `judgement`.
fn describe_prefix(
    part: &Part<'_>,
    previous_response: Option<&ResponseTime>,
    end: i64,
    unplaceable: u32,
    judgement: &mut Judgement,
    budget: &mut StepBudget<'_, '_>,
) -> String {
    let history = part.history;
    let with_key = part.keys.len() > 1;
    let cutoff = previous_response.map_or(i64::MIN, |end| end.time);
    let returned_count = previous_response.map_or(0, |end| end.returned_count);
    let mut others = invoked_by(part, end);
    others.retain(|index| *index != unplaceable);
    let mut find_order = |operations: &[u32]| {
        let mut search = budget.new_search(part, operations, Some(cutoff))?;
        (budget.run(&mut *search) == Some(true)).then_some(search)
    };
    let mut search = find_order(&others);
    if search.is_none() {
        // Other operations may have observed the effect of `unplaceable` before its response.
        others = invoked_by(part, end);
        search = find_order(&others);
    }
    let Some(search) = search else { return String::new() };
    let order = search.order();
    let ids = |operations: &[u32]| -> Json {
        operations.iter().map(|index| history.operations[*index as usize].id).collect::<Vec<i64>>().into()
    };
    judgement.facts.insert("order".to_string(), ids(&order[order.len().saturating_sub(OPERATIONS_LISTED_MAX)..]));
    let describe_at = |index: &u32| describe::describe_operation(history, &history.operations[*index as usize], with_key);
    let (end_time, state) = (describe::describe_time(history, end), search.describe_state(&history.names));
    let mut text = if returned_count == 0 {
        format!("\nno operation completed before {end_time}; initially, {state}")
    } else {
        let hidden_count = order.len().saturating_sub(OPERATIONS_SHOWN_MAX);
        let hidden = (hidden_count > 0).then(|| pluralize(hidden_count as u64, "earlier operation"));
        let describe_placed = |index: &u32| describe_as_of(part, *index, cutoff);
        let items: Vec<String> = hidden.into_iter().chain(order[hidden_count..].iter().map(describe_placed)).collect();
        let completed = pluralize(returned_count as u64, "completed operation");
        format!(
            "\nbefore {end_time} the history is linearizable ({completed}), in this order: {}; after that, {state}",
            items.join(", ")
        )
    };
    let mut placed = order;
    placed.sort_unstable();
    let is_in_progress = |index: &u32| {
        let has_ended = history.operations[*index as usize].response.is_some_and(|response| response <= cutoff);
        !has_ended && placed.binary_search(index).is_err()
    };
    let in_progress: Vec<u32> = others.iter().copied().filter(is_in_progress).filter(|index| *index != unplaceable).collect();
    judgement.facts.insert("open".to_string(), ids(&in_progress[in_progress.len().saturating_sub(OPERATIONS_LISTED_MAX)..]));
    if !in_progress.is_empty() {
        let latest_first: Vec<u32> = in_progress.into_iter().rev().collect();
        text += &format!("\nstill in progress at {end_time}: {}", list_first(&latest_first, describe_at));
    }
    text
}

/// The search up to `cutoff` does not know a later answer, so its order may give that operation another result.
fn describe_as_of(part: &Part<'_>, index: u32, cutoff: i64) -> String {
    let operation = &part.history.operations[index as usize];
    let with_key = part.keys.len() > 1;
    if operation.response.is_none_or(|response| response <= cutoff) {
        return describe::describe_operation(part.history, operation, with_key);
    }
    describe::describe_open_operation(part.history, operation, with_key)
}

/// Explains why a part is not sequentially consistent.
fn explain_program_order(part: &Part<'_>, impossible: Option<&Contradiction>, budget: &mut StepBudget<'_, '_>) -> Judgement {
    let mut text = match impossible {
        Some(contradiction) => contradiction.reason.clone(),
        None => format!(
            "{}not sequentially consistent: no order of the operations explains all responses and respects each process's order",
            name_prefix(part)
        ),
    };
    let mut judgement = Judgement::from(Verdict::Ok);
    let prefix = Prefix { operations: part.operations.clone(), end: None };
    let culprit = impossible.map(|contradiction| contradiction.operation);
    if let Some(minimal) = shrink::shrink_anywhere(part, &prefix, culprit, budget) {
        text += &draw_counterexample(part, &minimal, culprit, &mut judgement);
    }
    judgement.verdict = Verdict::Violation(text);
    judgement
}

/// Draws the reduced counterexample, and lists its operations in the fact `minimal`.
fn draw_counterexample(part: &Part<'_>, minimal: &[u32], unplaceable: Option<u32>, judgement: &mut Judgement) -> String {
    let ids: Vec<i64> = minimal.iter().map(|index| part.history.operations[*index as usize].id).collect();
    judgement.facts.insert("minimal".to_string(), ids.into());
    timeline::draw(part, minimal, unplaceable)
}

/// Returns the prefix `key x: ` for evidence about a part, or an empty string if the part is the whole history.
pub(super) fn name_prefix(part: &Part<'_>) -> String {
    let name = part.name();
    if name.is_empty() { name } else { format!("{name}: ") }
}
