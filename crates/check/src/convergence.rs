//! Checks that the replicas of an eventually consistent object agree in the end: all final reads of a key return the same state.
//! The check does not ask which state, so it suits any rule for concurrent updates.
//!
//! An update with an unknown outcome may take effect between two final reads. A disagreement that such an update can explain makes
//! the verdict *unknown*, and so does an updated key or element that fewer than two final reads show.

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::describe::{describe_operation, describe_time};
use crate::final_reads::select::{FinalReads, is_update, last_update_end, updated_elements};
use crate::history::{Answer, Call, FinalMarks, History, Model, Operation, Outcome, Value};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::ChunkMap;

pub(crate) const MODELS: &[Model] =
    &[Model::Set, Model::Broadcast, Model::Counter, Model::Register, Model::CasRegister, Model::Kv];

/// Reports the fact `final_reads` (their number), or for a violation `operations` (two reads that disagree).
pub(crate) fn judge(history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("convergence", history.model);
    }
    // Without marks, only the end of all updates suggests that the replicas were given time to converge.
    let end_of_all_keys = last_update_end(history);
    check_each_key(history, budget, |history, budget| {
        budget.spend(sorting_steps(history.operations.len()))?;
        let update_end = if marks.is_empty() { end_of_all_keys } else { last_update_end(history) };
        let final_reads = FinalReads::with_lookups(history, marks, update_end);
        let judgement = compare(history, &final_reads, update_end.filter(|_| marks.is_empty()), budget)?;
        Ok(final_reads.qualify(judgement).with_fact("final_reads", final_reads.reads.len()))
    })
}

/// Two final reads that show different states of an element, or of the whole object if `element` is null.
struct Disagreement<'a> {
    element: Value,
    reads: [&'a Operation; 2],
}

/// `update_end` is set if the final reads are not marked.
fn compare(
    history: &History,
    final_reads: &FinalReads<'_>,
    update_end: Option<i64>,
    budget: &mut Budget<'_>,
) -> Result<Judgement, Exhausted> {
    let reads = &final_reads.reads;
    let (disagreements, is_compared) = match history.model {
        Model::Set | Model::Broadcast => compare_elements(history, reads, budget)?,
        _ => {
            let other = reads.iter().find(|read| read.answer() != reads[0].answer());
            (
                other.map(|other| Disagreement { element: Value::NULL, reads: [reads[0], other] }).into_iter().collect(),
                reads.len() > 1,
            )
        }
    };
    let element =
        |update: &Operation| if let Call::Add(element) | Call::Remove(element) = update.call { element } else { Value::NULL };
    let uncertain = history.operations.iter().filter(|operation| is_update(operation) && operation.outcome == Outcome::Unknown);
    let uncertain: ChunkMap<Value, &Operation> = uncertain.map(|update| (element(update), update)).collect();
    if let Some(disagreement) = disagreements.iter().find(|disagreement| !uncertain.contains_key(&disagreement.element)) {
        let mut evidence = describe(history, disagreement);
        if let Some(end) = update_end {
            evidence += &format!(
                "\nthe last update completed at {}; if the replicas needed more time, read later and mark those reads as final",
                describe_time(history, end)
            );
        }
        return Ok(Judgement::violation(evidence, &disagreement.reads.map(|read| read.id)));
    }
    let reason = match disagreements.first() {
        Some(disagreement) => {
            let update = describe_operation(history, uncertain[&disagreement.element], false);
            format!("{}, but {update} may have taken effect late", describe(history, disagreement))
        }
        None if is_compared || !history.operations.iter().any(is_update) => return Ok(Verdict::Ok.into()),
        None if reads.is_empty() => final_reads.describe_absence(),
        None => "there are too few final reads to compare; end the history with a read at each replica".to_string(),
    };
    Ok(Verdict::Unknown(reason).into())
}

/// Returns a disagreement for each element that has one, and whether at least two reads show each updated element. The first read
/// of a disagreement returned the element.
fn compare_elements<'a>(
    history: &History,
    reads: &[&'a Operation],
    budget: &mut Budget<'_>,
) -> Result<(Vec<Disagreement<'a>>, bool), Exhausted> {
    let mut full_reads: Vec<(&Operation, Vec<Value>)> = Vec::new();
    let mut lookups: ChunkMap<Value, Vec<(&Operation, bool)>> = ChunkMap::new();
    let mut elements = updated_elements(history);
    for read in reads {
        match (&read.call, read.answer()) {
            (Call::Contains(element), Some(Answer::Flag(is_present))) => {
                elements.insert(*element);
                lookups.entry(*element).or_default().push((read, *is_present));
            }
            (_, Some(Answer::Values(values))) => {
                let mut sorted = values.to_vec();
                sorted.sort_unstable();
                elements.extend(values);
                full_reads.push((read, sorted));
            }
            _ => {}
        }
    }
    let (mut disagreements, mut is_compared) = (Vec::new(), true);
    for element in elements {
        let in_full_reads = full_reads.iter().map(|(read, values)| (*read, values.binary_search(&element).is_ok()));
        let states: Vec<(&Operation, bool)> = in_full_reads.chain(lookups.remove(&element).unwrap_or_default()).collect();
        budget.spend(1 + states.len() as u64)?;
        is_compared &= states.len() > 1;
        let first_with = |wanted: bool| states.iter().find(|(_, is_present)| *is_present == wanted).map(|(read, _)| *read);
        disagreements.extend(first_with(true).zip(first_with(false)).map(|reads| Disagreement { element, reads: reads.into() }));
    }
    Ok((disagreements, is_compared))
}

fn describe(history: &History, disagreement: &Disagreement<'_>) -> String {
    let [first, second] = disagreement.reads.map(|read| describe_operation(history, read, false));
    match disagreement.element {
        Value::NULL => format!("the final reads disagree: {first} and {second}"),
        element => {
            format!("the final reads disagree on {}: {first} found it, and {second} did not", history.names.describe(element))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{assert_verdict, parse_set_or_counter, unlimited_budget};

    #[track_caller]
    fn check(model: Model, lines: &[&str], marks: &[i64], expected: &str) {
        let history = parse_set_or_counter(model, lines);
        assert_verdict(&judge(&history, &marks.iter().copied().collect(), &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn final_reads_must_agree() {
        let updates = ["0 1-2 add 1", "1 3-4 remove 1"];
        let disagreement = "violation: the final reads disagree on 1";
        for (reads, marks, expected) in [
            (&["0 5-6 read 1", "1 7-8 read 1"][..], &[][..], "ok"),
            (&["0 5-6 read", "1 7-8 read"], &[], "ok"),
            (&["0 5-6 read 1", "1 7-8 read"], &[], disagreement),
            (&["0 5-6 read 1", "1 7-8 read", "0 9-10 read"], &[], "ok"),
            (&["0 5-6 read 1", "1 7-8 read", "2 9-10 read"], &[3, 4], "ok"),
            (&["0 5-6 has 1", "1 7-8 has 1"], &[], "ok"),
            (&["0 5-6 has 1", "1 7-8 read"], &[], disagreement),
            (&["0 5-6 has 1", "1 7-8 lacks 1"], &[], disagreement),
            // Neither process has looked up element 2.
            (&["2 1-2 add 2", "0 5-6 has 1", "1 7-8 lacks 1"], &[], "unknown: there is no final read"),
            (&["2 1-2 add 2", "0 5-6 has 1", "1 7-8 lacks 1"], &[3, 4], disagreement),
            (&["0 5-6 read 1"], &[], "unknown: there are too few final reads"),
            (&["0 4-6 read 1", "1 7-8 read", "2 7-8 read"], &[2, 3, 4], "unknown: operation 2 (process 0) is marked as final"),
            (&["2 1-? add 1", "0 5-6 read 1", "1 7-8 read"], &[], "unknown: the final reads disagree on 1"),
            (&["2 1-? add 2", "0 5-6 read 1,2", "1 7-8 read"], &[], disagreement),
        ] {
            check(Model::Set, &[&updates, reads].concat(), marks, expected);
        }
        check(Model::Counter, &["0 1-2 add 5", "0 3-4 read 4", "1 3-4 read 4"], &[], "ok");
        check(Model::Counter, &["0 1-2 add 5", "0 3-4 read 5", "1 3-4 read 4"], &[], "violation: the final reads disagree: ");
    }
}
