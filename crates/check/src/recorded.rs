//! Judges a history that was read from a file. Unlike a bare check, this uses the marks of final reads, does not call a test
//! without answers a success, and adds hints to a violation that may come from a misunderstanding.

mod hints;

use crate::budget::Budget;
use crate::checks::Check;
use crate::history::{Answer, Call, FinalMarks, History, Operation, Recording, write};
use crate::isolation::{self, KeyOrder, Level};
use crate::verdict::{Judgement, Verdict};
use crate::wording::pluralize;
use crate::{add_wins, convergence, final_reads, membership};
use quorate_collections::ChunkMap;

/// Runs a check that supports the model of the history. `key_order` applies to isolation levels.
pub fn judge(recording: &Recording, check: &Check, key_order: KeyOrder, budget: &mut Budget<'_>) -> Judgement {
    let (history, marks) = (&recording.history, &recording.final_marks);
    if recording.is_event_log && history.operations.is_empty() {
        return Verdict::Unknown("the test recorded no operations".to_string()).into();
    }
    let mut judgement = match (check.name, Level::named(check.name)) {
        (_, Some(level)) => isolation::judge_with_key_order(history, level, key_order, budget),
        ("final-reads", _) => judge_final_reads(history, marks, budget),
        ("nothing-lost", _) => membership::nothing_lost_with_marks(history, marks, budget),
        ("convergence", _) => convergence::judge(history, marks, budget),
        ("add-wins", _) => add_wins::judge(history, marks, budget),
        _ => (check.judge)(history, budget),
    };
    if let Some(reason) = describe_lack_of_answers(history).filter(|_| !matches!(judgement.verdict, Verdict::Violation(_))) {
        return Verdict::Unknown(reason).into();
    }
    let hints = hints::find(recording, check, &judgement, budget);
    if let Verdict::Violation(evidence) | Verdict::Unknown(evidence) = &mut judgement.verdict {
        evidence.extend(hints.iter().map(|hint| format!("\nhint: {hint}")));
    }
    judgement
}

/// `final-reads` orders the updates of a set by time. A file does not say whether its set promises that, so a history that is right
/// for an add-wins set is no violation.
fn judge_final_reads(history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Judgement {
    let judgement = final_reads::judge_with_marks(history, marks, budget);
    match &judgement.verdict {
        Verdict::Violation(evidence)
            if has_removals(history)
                && add_wins::judge(history, marks, budget).verdict == Verdict::Ok
                && !matches!(convergence::judge(history, marks, budget).verdict, Verdict::Violation(_)) =>
        {
            let reason = format!("{evidence}; this is wrong only if the set orders its updates by time");
            Judgement { verdict: Verdict::Unknown(reason), ..judgement }
        }
        _ => judgement,
    }
}

fn has_removals(history: &History) -> bool {
    history.operations.iter().any(|operation| matches!(operation.call, Call::Remove(_)) && operation.is_possible())
}

/// What the user should know about a history, whichever check judges it: the parts of the file that were skipped, and each kind of
/// operation that never succeeded.
pub fn notes(recording: &Recording) -> Vec<String> {
    let history = &recording.history;
    let mut counts: ChunkMap<&str, (u64, bool)> = ChunkMap::new();
    if describe_lack_of_answers(history).is_none() {
        for operation in &history.operations {
            let (count, has_succeeded) = counts.entry(write::name(history.model, &operation.call)).or_default();
            (*count, *has_succeeded) = (*count + 1, *has_succeeded || operation.is_ok());
        }
    }
    let failures = counts.into_iter().filter(|(_, (_, has_succeeded))| !has_succeeded);
    let failures =
        failures.map(|(name, (count, _))| format!("0 of {} succeeded", pluralize(count, &format!("{name} operation"))));
    let emptiness =
        (history.operations.is_empty() && !recording.is_event_log).then(|| "the history has no operations".to_string());
    recording.notes.iter().cloned().chain(failures).chain(emptiness).collect()
}

/// Explains why the history shows nothing of the state of the system, if that is so.
fn describe_lack_of_answers(history: &History) -> Option<String> {
    let operations = &history.operations;
    let is_read = |operation: &&Operation| matches!(operation.call, Call::Read | Call::Contains(_) | Call::Take | Call::Poll);
    let read_count = operations.iter().filter(is_read).count() as u64;
    let shows_state = |operation: &Operation| match operation.call {
        Call::Send(_) => operation.is_ok(),
        _ => operation.answer().is_some_and(|answer| *answer != Answer::Done),
    };
    let unanswered = match operations.len() as u64 {
        0 => return None,
        count if !operations.iter().any(Operation::is_ok) => pluralize(count, "operation"),
        _ if read_count > 0 && !operations.iter().any(shows_state) => pluralize(read_count, "read"),
        _ => return None,
    };
    Some(format!("0 of {unanswered} completed successfully, so there is nothing to check"))
}
