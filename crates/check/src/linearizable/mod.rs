//! Checks linearizability (Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects", TOPLAS 1990). A
//! history is linearizable if its operations have a total order that respects real time and in which a sequential object gives
//! the recorded answers. Also checks sequential consistency (Lamport, "How to make a multiprocessor computer that correctly
//! executes multiprocess programs", 1979), where the order need only respect the program order of each process.
//!
//! [`judge`] uses the backtracking search of Wing and Gong ("Testing and verifying concurrent objects", 1993), with Lowe's
//! memoization of visited states ("Testing for linearizability", 2017). Independent parts of a history, such as keys, are
//! searched round-robin in turns of growing length, so that a hard part does not delay finding an easy violation in another.
//! Queues, stacks and sets also have a `shortcut`, which decides most of their histories in nearly linear time.
//!
//! An operation with an unknown outcome may take effect at any time after its invocation, or never. Failed operations have no
//! effect. One budget step is one attempt to append an operation to the order. Transactions are atomic here, so their
//! linearizability is strict serializability, with one difference: if a process invokes an operation at the instant when its
//! previous operation returned, this check treats the two as concurrent.

mod demand;
mod easy_keys;
mod excess_removals;
mod explain;
mod fingerprint;
#[cfg(test)]
mod generate;
mod memo;
mod object;
mod objects;
#[cfg(test)]
mod oracle;
mod order;
mod part;
pub mod refute;
mod search;
mod shortcut;
mod shrink;
mod stale;
pub(crate) mod steps;
#[cfg(test)]
mod tests;
mod timeline;

use quorate_collections::ChunkMap;
pub use refute::judge_written_values;
pub(crate) use refute::{for_each_observed, for_each_written};

use crate::budget::{Budget, Exhausted};
use crate::history::{History, Model};
use crate::verdict::{Judgement, Verdict};
pub use easy_keys::without_easy_keys;
use part::{OrderConstraint, Part};
use refute::Contradiction;
use search::{DynSearch, SearchStatus};

/// The models whose histories can be checked.
pub const MODELS: &[Model] = &[
    Model::Register,
    Model::CasRegister,
    Model::MultiRegister,
    Model::Kv,
    Model::Mutex,
    Model::Queue,
    Model::Stack,
    Model::Set,
    Model::Counter,
    Model::ListAppend,
    Model::RwRegister,
    Model::OwnedMutex,
    Model::ReentrantMutex,
    Model::FencedMutex,
    Model::Semaphore,
];

/// The number of search steps that each part gets in its first turn.
const FIRST_TURN_STEPS: u64 = 1 << 12;

/// Checks that every independent part of the history has a linearization.
///
/// Every verdict reports the fact `steps` (the budget steps used). A violation adds the following facts, which refer to
/// operations by id:
/// - `unplaceable`: the operation that cannot be linearized.
/// - `prefix`: the number of operations that had returned before it.
/// - `order`: the last operations of a linearization of that prefix.
/// - `open`: the other operations in progress.
/// - `minimal`: a reduced counterexample.
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge_order(history, OrderConstraint::RealTime, budget)
}

/// Like [`judge`], but skips the evidence of a violation, which often takes longer to compute than the verdict.
pub fn decide(history: &History, budget: &mut Budget<'_>) -> Verdict {
    search_parts(history, OrderConstraint::RealTime, Evidence::Omitted, budget).verdict
}

/// Checks that the whole history has an order that respects the program order of each process. The facts are `minimal` and
/// `steps`, as in [`judge`].
pub fn judge_sequential(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge_order(history, OrderConstraint::ProgramOrder, budget)
}

fn judge_order(history: &History, constraint: OrderConstraint, budget: &mut Budget<'_>) -> Judgement {
    let steps_before = budget.steps();
    let judgement = match constraint == OrderConstraint::ProgramOrder && is_quickly_linearizable(history, budget) {
        true => Verdict::Ok.into(),
        false => search_parts(history, constraint, Evidence::Needed, budget),
    };
    let steps = budget.steps() - steps_before;
    judgement.with_fact("steps", steps)
}

/// A fast path for sequential consistency: tries to find a linearization on a small budget, which often succeeds because keys are
/// searched independently. A linearization proves sequential consistency, unless a process invoked an operation at the instant
/// when its previous operation returned.
fn is_quickly_linearizable(history: &History, budget: &mut Budget<'_>) -> bool {
    let mut last_responses: ChunkMap<i64, i64> = ChunkMap::new();
    for operation in &history.operations {
        if last_responses.insert(operation.process, operation.response.unwrap_or(i64::MAX)) == Some(operation.invoke) {
            return false;
        }
    }
    let mut trial_budget = budget.sub_budget(QUICK_STEPS + 64 * history.operations.len() as u64);
    let verdict = decide(history, &mut trial_budget);
    // If the budget is exceeded here, the following search reports it.
    verdict == Verdict::Ok && budget.spend(trial_budget.steps()).is_ok()
}

/// The base step budget of [`is_quickly_linearizable`], which adds an allowance per operation.
const QUICK_STEPS: u64 = 10_000;

/// A part whose search has not finished.
struct UndecidedPart<'a> {
    part: Part<'a>,
    /// Created at the part's first turn, so that parts that finish in one turn never hold memory at the same time.
    search: Option<Box<dyn DynSearch + 'a>>,
}

/// Whether the caller wants an explanation of a violation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    Needed,
    Omitted,
}

/// Searches the parts round-robin until all are decided or one fails. Each round allows four times as many steps per part.
fn search_parts(history: &History, constraint: OrderConstraint, evidence: Evidence, budget: &mut Budget<'_>) -> Judgement {
    let parts = part::split(history, constraint);
    let contradiction = match find_contradiction(history, constraint, budget) {
        Ok(contradiction) => contradiction,
        Err(exhausted) => return exhausted.into(),
    };
    match contradiction {
        None => {}
        Some(_) if evidence == Evidence::Omitted => return Verdict::Violation(String::new()).into(),
        Some(contradiction) => return explain::explain_impossible_answer(&parts, contradiction, budget),
    }
    let mut undecided_parts: Vec<UndecidedPart<'_>> =
        parts.into_iter().map(|part| UndecidedPart { part, search: None }).collect();
    let (mut total_bytes, mut turn_steps) = (0, FIRST_TURN_STEPS);
    while !undecided_parts.is_empty() {
        let mut still_undecided = Vec::new();
        let mut left_in_round_count = undecided_parts.len();
        for UndecidedPart { part, search } in undecided_parts {
            // Creating a search costs time but no steps, so check the deadline explicitly.
            if search.is_none()
                && let Err(exhausted) = budget.check_time()
            {
                return exhausted.into();
            }
            total_bytes -= search.as_ref().map_or(0, |search| search.bytes());
            left_in_round_count -= 1;
            let mut search = search.unwrap_or_else(|| part.new_search(&refute::observable_operations(&part), None));
            match search.run(budget, turn_steps, total_bytes) {
                Ok(SearchStatus::OrderFound) => {}
                Ok(SearchStatus::NoOrder) if evidence == Evidence::Omitted => return Verdict::Violation(String::new()).into(),
                Ok(SearchStatus::NoOrder) => return explain::explain_no_order(&part, &*search, budget),
                Ok(SearchStatus::Unfinished) => {
                    total_bytes += search.bytes();
                    still_undecided.push(UndecidedPart { part, search: Some(search) });
                }
                Err(exhausted) => {
                    return unknown_judgement(&part, &*search, exhausted, left_in_round_count + still_undecided.len());
                }
            }
        }
        undecided_parts = still_undecided;
        turn_steps = turn_steps.saturating_mul(4);
    }
    Verdict::Ok.into()
}

/// Runs the cheap checks that can find an impossible answer without a search.
fn find_contradiction(
    history: &History,
    constraint: OrderConstraint,
    budget: &Budget<'_>,
) -> Result<Option<Contradiction>, Exhausted> {
    budget.check_time()?;
    let unwritten_value = refute::find_unwritten_value(history, constraint);
    if unwritten_value.is_some() || constraint == OrderConstraint::ProgramOrder {
        return Ok(unwritten_value);
    }
    budget.check_time()?;
    Ok(stale::find_stale_read(history).or_else(|| excess_removals::find_excess_removal(history)))
}

/// Reports how far the search of `part` got before the budget ran out. `other_count` is the number of other undecided parts.
fn unknown_judgement(part: &Part<'_>, search: &dyn DynSearch, exhausted: Exhausted, other_count: usize) -> Judgement {
    let (answered_count, ordered_count) = search.progress();
    let progress = match part.constraint {
        OrderConstraint::RealTime => {
            format!("the search linearized {ordered_count} of {answered_count} completed operations")
        }
        OrderConstraint::ProgramOrder => {
            format!("the search ordered at most {ordered_count} operations; {answered_count} had completed")
        }
    };
    let others_note = match other_count {
        0 => String::new(),
        1 => "; 1 other key or key group is also undecided".to_string(),
        count => format!("; {count} other keys or key groups are also undecided"),
    };
    Judgement::from(Verdict::Unknown(format!("{}{exhausted}: {progress}{others_note}", explain::name_prefix(part))))
}
