//! Shortens a long story to two screens. It leaves out sentences from the middle, and the least important ones first.

use super::{Clause, Sentence, find_operation};
use quorate_engine::collections::CompactSort;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::trace::{Trace, TracedOperation};

/// With its headline and the commands below it, a story of this many lines fits two screens of 40 lines.
const LINES_MAX: usize = 66;

/// The width of a line, without the column of times.
const COLUMNS: usize = 68;

/// The lines of the sentence that counts what is left out.
const NOTE_LINES: usize = 4;

/// An operation is slow if its latency exceeds the median by this factor.
const SLOW_FACTOR: Nanos = 10;

/// The same for the slowest operation, which a bound on the latency is most likely about.
const SLOWEST_FACTOR: Nanos = 2;

/// What sentences are about, by falling importance.
const TOPICS: [&str; 6] = [
    "faults and evidence",
    "facts",
    "slow or failed operations",
    "losses during the slowest operation",
    "operations",
    "messages and the steps of nodes",
];

/// Returns the index in [`TOPICS`] for each clause.
fn topics(trace: &Trace, clauses: &[Clause]) -> Vec<usize> {
    let latency = |operation: &TracedOperation| {
        operation.completed.filter(|_| operation.status == OperationStatus::Ok).map(|at| at.since(operation.invoked))
    };
    let mut latencies: Vec<Nanos> = trace.operations.iter().filter_map(latency).collect();
    latencies.compact_sort();
    let median = latencies.get(latencies.len() / 2).copied().unwrap_or(0);
    let outliers = trace.operations.iter().filter(|operation| latency(operation) > Some(median.saturating_mul(SLOWEST_FACTOR)));
    let slowest = outliers.max_by_key(|operation| latency(operation));
    let is_slowest = |clause: &Clause| slowest.is_some_and(|slowest| clause.operation == Some(slowest.id));
    let is_during_slowest = |at: Time| slowest.is_some_and(|slowest| slowest.invoked <= at && Some(at) < slowest.completed);
    let topic = |clause: &Clause| match clause.operation.and_then(|id| find_operation(trace, id)).map(latency) {
        _ if clause.has_rare_fact && clause.is_routine => 1,
        _ if clause.is_loss && clause.is_routine && is_during_slowest(clause.at) => 3,
        _ if clause.is_routine => 5,
        Some(Some(latency)) if latency <= median.saturating_mul(SLOW_FACTOR) && !is_slowest(clause) => 4,
        Some(_) => 2,
        None => 0,
    };
    clauses.iter().map(topic).collect()
}

/// Turns the clauses into sentences that leave room for the conclusions.
pub(super) fn abridge(trace: &Trace, clauses: &[Clause], conclusions: &[Sentence]) -> Vec<Sentence> {
    let sentences: Vec<Sentence> = clauses.iter().map(Clause::to_sentence).collect();
    let lines: Vec<usize> = sentences.iter().map(count_lines).collect();
    let room = LINES_MAX.saturating_sub(conclusions.iter().map(count_lines).sum()).max(LINES_MAX / 2);
    let mut later_lines: usize = lines.iter().sum();
    if later_lines <= room {
        return sentences;
    }
    let (mut room, mut is_kept, mut counts) = (room - NOTE_LINES, vec![false; clauses.len()], Vec::new());
    let topics = topics(trace, clauses);
    for (topic, name) in TOPICS.iter().enumerate() {
        let indices: Vec<usize> = (0..clauses.len()).filter(|index| topics[*index] == topic).collect();
        later_lines -= indices.iter().map(|index| lines[*index]).sum::<usize>();
        // Less important topics keep up to a third of the room.
        let (share, mut used) = (room - later_lines.min(room / 3), 0);
        let mut keep = |index: &usize, limit: usize| {
            let fits = !is_kept[*index] && used + lines[*index] <= limit;
            if fits {
                is_kept[*index] = true;
                used += lines[*index];
            }
            fits
        };
        // The end of a story says more about the failure than its start.
        let first_count = indices.iter().take_while(|index| keep(index, share / 3)).count();
        let last_count = indices.iter().rev().take_while(|index| keep(index, share)).count();
        room -= used;
        let count = indices.len() - first_count - last_count;
        counts.extend((count > 0).then(|| format!("{count} about {name}")));
    }
    let left_out: Vec<usize> = (0..clauses.len()).filter(|index| !is_kept[*index]).collect();
    let (first, last) = (left_out[0], left_out[left_out.len() - 1]);
    let until = format_duration(clauses[last].at.0 / 1_000 * 1_000);
    let text = format!("(The story is abridged from here to {until}. Sentences left out: {}.)", counts.join(", "));
    let mut kept: Vec<Sentence> =
        sentences.into_iter().zip(is_kept).filter(|(_, is_kept)| *is_kept).map(|(kept, _)| kept).collect();
    kept.insert(first, Sentence { at: clauses[first].at, text });
    kept
}

/// The number of lines that the sentence takes if it is wrapped between words.
fn count_lines(sentence: &Sentence) -> usize {
    let (mut count, mut column) = (0, COLUMNS);
    for length in sentence.text.split_whitespace().map(|word| word.chars().count()) {
        column += 1 + length;
        if column > COLUMNS {
            count += 1;
            column = length;
        }
    }
    count
}
