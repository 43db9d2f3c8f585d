//! Narrates a small run in plain sentences: faults, operations, the messages that mattered, changes of state, and facts. A fact is
//! a node's statement about itself.

mod abridge;
mod events;
pub(crate) mod faults;
mod opening;
mod overview;
mod program_messages;
mod programs;
mod stalls;
mod states;
pub mod steps;

use crate::describe::{describe_answer, describe_request};
use crate::program::has_programs;
use crate::words::{HASH_DIGITS_MIN, without_debug_text};
use crate::{RunInfo, node_name, with_reported_violations};
use abridge::abridge;
use events::event_clauses;
use faults::fault_sentence;
pub use overview::narrate_overview;
use programs::program_clauses;
use quorate_check::visible::one_line;
use quorate_check::wording::join_with_and;
use quorate_engine::collections::CompactSort;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::trace::{Trace, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, OpId, Time};

/// Up to this many sentences about stalls matter as much as faults. A lossy link has many more.
const RARE_STALLS_MAX: usize = 8;

/// A sentence of the story, and when it happens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sentence {
    pub at: Time,
    pub text: String,
}

/// Narrates a run up to the first violation that is among its failures, or else to its end. A long story is abridged.
pub fn narrate(trace: &Trace, run_info: &RunInfo) -> Vec<Sentence> {
    let trace = &*with_reported_violations(trace, run_info);
    let violation = trace.first_violation();
    let clauses = if has_programs(trace) { program_clauses(trace) } else { event_clauses(trace, violation) };
    let recorded = violation.and_then(|index| match trace.events[index].kind {
        TraceEventKind::Violation(violation) => Some((trace.events[index].at, &trace.violation(violation).evidence)),
        _ => None,
    });
    tell(trace, run_info, clauses, recorded, states::describe_disagreement(trace, violation))
}

/// Adds the faults and the conclusions to the clauses, and makes sentences of them. The story ends at the time of `violation`,
/// which also has its evidence.
fn tell(
    trace: &Trace,
    run_info: &RunInfo,
    mut clauses: Vec<Clause>,
    violation: Option<(Time, &String)>,
    disagreement: Option<String>,
) -> Vec<Sentence> {
    let end = violation.map_or(trace.ended, |(at, _)| at);
    clauses.extend(trace.faults.iter().filter_map(|timed @ (at, fault)| {
        let order = if has_programs(trace) { 0 } else { trace.events_before_fault(timed) };
        Some(Clause::standalone(*at, order, fault_sentence(trace, fault)?))
    }));
    let stalls = Vec::from_iter(stalls::stall_sentences(trace).into_iter().filter(|(at, _)| *at <= end));
    let is_routine = stalls.len() > RARE_STALLS_MAX;
    clauses.extend(stalls.into_iter().map(|(at, text)| Clause { is_routine, ..Clause::standalone(at, usize::MAX, text) }));
    if !has_programs(trace) {
        clauses.extend(trace.operations.iter().filter_map(|operation| result_clause(trace, operation)));
    }
    clauses.retain(|clause| clause.at <= end);
    clauses.compact_sort_by_key(|clause| (clause.at, clause.order));
    if !has_programs(trace) {
        opening::shorten(trace, &mut clauses);
    }
    let mut conclusions: Vec<String> = disagreement.into_iter().collect();
    conclusions.extend(describe_unanswered(trace).filter(|_| violation.is_none()));
    for (property, evidence) in &run_info.failures {
        // The recorded evidence lacks the time and the node, which the story has already told.
        let recorded = violation.map(|(_, recorded)| recorded).filter(|recorded| evidence.contains(*recorded));
        let evidence = recorded.unwrap_or(evidence);
        let evidence = match has_programs(trace) {
            // The further lines list and draw the operations, which the story has told.
            true if property == "linearizable" => evidence.lines().next().unwrap_or("").to_string(),
            true => evidence.clone(),
            false => without_debug_text(evidence),
        };
        conclusions.push(format!("{property} is violated: {}", evidence.trim_start_matches(&format!("{property}: "))));
    }
    conclusions.dedup();
    let texts: Vec<String> = if has_programs(trace) {
        // The evidence may quote lines of output.
        let lines = conclusions.iter().flat_map(|text| text.lines().enumerate());
        let texts = lines.map(|(index, line)| {
            format!("{}{}", one_line(line.trim()), if index == 0 && !line.ends_with(['.', ':']) { "." } else { "" })
        });
        texts.collect()
    } else {
        conclusions.into_iter().map(|text| text + ".").collect()
    };
    let conclusions: Vec<Sentence> = texts.into_iter().map(|text| Sentence { at: end, text }).collect();
    let mut sentences = abridge(trace, &merge_clauses(clauses), &conclusions);
    sentences.extend(conclusions);
    // In the output of a program, a long number may be the very id that repeats.
    if !has_programs(trace) {
        abbreviate_long_numbers(&mut sentences);
    }
    sentences
}

/// A statement in the story. Clauses are merged before they become sentences.
struct Clause {
    at: Time,
    /// Breaks ties within an instant: the number of events up to this one. The results of operations come last.
    order: usize,
    /// An opening phrase that names the triggering message, such as `After vote from n1, `. May be empty.
    cause: String,
    /// The nodes that the statement is about. Empty if the statement is already a whole sentence.
    subjects: Vec<String>,
    /// The text that follows the subjects. It begins with a space, `:` or `'s`.
    statement: String,
    /// Whether a long story leaves the statement out before others.
    is_routine: bool,
    /// Whether it has a fact of a kind that is rare in the run, which outlasts other routine statements.
    has_rare_fact: bool,
    /// Whether it says that a link has lost a message.
    is_loss: bool,
    /// For a request or a result that is not evidence: its operation.
    operation: Option<OpId>,
}

impl Clause {
    fn standalone(at: Time, order: usize, sentence: String) -> Clause {
        Clause {
            at,
            order,
            cause: String::new(),
            subjects: Vec::new(),
            statement: sentence,
            is_routine: false,
            has_rare_fact: false,
            is_loss: false,
            operation: None,
        }
    }

    fn to_sentence(&self) -> Sentence {
        const PLURALS: [(&str, &str); 5] = [
            (" crashes", " crash"),
            (" restarts", " restart"),
            (" pauses", " pause"),
            (" resumes", " resume"),
            (" now has", " now have"),
        ];
        let plurals = PLURALS.iter().filter(|_| self.subjects.len() > 1);
        // One handler may take dozens of steps, such as applying a whole log.
        let statement = match &self.statement.split("; ").collect::<Vec<_>>()[..] {
            [first, second, third, middle @ .., before_last, last] if middle.len() > 2 => {
                format!("{first}; {second}; {third}; took {} more steps; {before_last}; {last}", middle.len())
            }
            _ => self.statement.clone(),
        };
        let statement = plurals.fold(statement, |text, (singular, plural)| text.replace(singular, plural));
        Sentence { at: self.at, text: format!("{}{}{statement}.", self.cause, join_names(self.subjects.iter().cloned())) }
    }
}

/// Merges simultaneous clauses: consecutive statements by one node, and then identical statements by several nodes.
fn merge_clauses(mut clauses: Vec<Clause>) -> Vec<Clause> {
    clauses.dedup_by(|next, last| {
        let continues =
            !next.subjects.is_empty() && next.cause.is_empty() && (last.at, &last.subjects) == (next.at, &next.subjects);
        if continues {
            last.statement += &as_continuation(&next.statement);
            last.is_routine &= next.is_routine;
            last.has_rare_fact |= next.has_rare_fact;
        }
        continues
    });
    let mut merged: Vec<Clause> = Vec::new();
    for clause in clauses {
        let has_same_statement = |other: &&mut Clause| {
            !clause.subjects.is_empty()
                && (&other.cause, &other.statement) == (&clause.cause, &clause.statement)
                && other.subjects.last() != clause.subjects.last()
        };
        let mut simultaneous = merged.iter_mut().rev().take_while(|other| other.at == clause.at);
        match simultaneous.find(has_same_statement) {
            Some(other) => {
                other.subjects.extend(clause.subjects);
                other.is_routine &= clause.is_routine;
            }
            None => merged.push(clause),
        }
    }
    merged
}

/// Rewrites a statement so that it can be appended to another statement about the same node.
fn as_continuation(statement: &str) -> String {
    match statement.strip_prefix("'s") {
        Some(property) => format!("; its{property}"),
        None => format!(";{}", statement.trim_start_matches(':')),
    }
}

/// Joins names as an English list: `n1`, `n1 and n2`, `n1, n2 and n3`. Counts the rest of a long list.
fn join_names(names: impl Iterator<Item = String>) -> String {
    const NAMES_MAX: usize = 8;
    let mut names: Vec<String> = names.collect();
    if names.len() > NAMES_MAX {
        let other_count = names.drain(NAMES_MAX - 1..).count();
        names.push(format!("{other_count} others"));
    }
    join_with_and(&names)
}

/// Replaces long numeric ids by `#1`, `#2` and so on, in order of first appearance.
fn abbreviate_long_numbers(sentences: &mut [Sentence]) {
    let mut seen_numbers: Vec<String> = Vec::new();
    for sentence in sentences {
        let mut text = String::new();
        let mut rest = sentence.text.as_str();
        while let Some(start) = rest.find(|letter: char| letter.is_ascii_digit()) {
            let length = rest[start..].find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len() - start);
            let (before, number, after) = (&rest[..start], &rest[start..start + length], &rest[start + length..]);
            text += before;
            if length < HASH_DIGITS_MIN {
                text += number;
            } else {
                let index = seen_numbers.iter().position(|other| other == number).unwrap_or(seen_numbers.len());
                if index == seen_numbers.len() {
                    seen_numbers.push(number.to_string());
                }
                text += &format!("#{}", index + 1);
            }
            rest = after;
        }
        sentence.text = text + rest;
    }
}

fn find_operation(trace: &Trace, id: OpId) -> Option<&TracedOperation> {
    trace.operations.binary_search_by_key(&id, |operation| operation.id).ok().map(|index| &trace.operations[index])
}

/// Describes the result that the client received, or returns `None` if it received none.
fn result_clause(trace: &Trace, operation: &TracedOperation) -> Option<Clause> {
    let client = node_name(trace, NodeId(trace.nodes + operation.client));
    let result = match (operation.status, describe_answer(operation)) {
        (OperationStatus::Ok, Some(response)) => format!("returns {response}"),
        (OperationStatus::Ok, _) => "is done".to_string(),
        (OperationStatus::Refused, _) => "is refused".to_string(),
        _ => return None,
    };
    let sentence = format!("{client} learns that operation {} {result}", operation.id.0);
    Some(Clause { operation: Some(operation.id), ..Clause::standalone(operation.completed?, usize::MAX, sentence) })
}

/// Names the operations that have no answer at the end of the run.
fn describe_unanswered(trace: &Trace) -> Option<String> {
    let unanswered = trace.operations.iter().filter(|operation| operation.completed.is_none());
    let names = join_names(unanswered.map(|operation| format!("operation {} ({})", operation.id.0, describe_request(operation))));
    (!names.is_empty()).then(|| format!("The run ends without an answer to {names}"))
}

/// Like [`narrate`], but it tells only the first failure, and of a long run only what its diagram shows.
pub fn narrate_failure(trace: &Trace, run_info: &RunInfo) -> Vec<Sentence> {
    let run_info = &RunInfo { failures: Vec::from_iter(run_info.failures.first().cloned()), ..run_info.clone() };
    let trace = &*crate::with_reported_violations(trace, run_info);
    let evidence = (!crate::program::has_programs(trace))
        .then(|| crate::evidence::select_evidence(trace, &crate::arrows::collect_arrows(trace)));
    evidence.flatten().map_or_else(|| narrate(trace, run_info), |evidence| narrate(&evidence.trace, run_info))
}
