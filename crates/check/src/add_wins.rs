//! Checks the history of an add-wins (observed-remove) set: an element is present if a visible addition has not been seen by any
//! visible removal (Burckhardt et al., "Replicated data types: specification, verification, optimality", POPL 2014).
//!
//! A history does not record what an operation saw, so the check reports only what no delivery of the updates can explain. It
//! assumes that no operation sees one that began after it ended, that a process keeps seeing what it has done and seen, and that a
//! final read sees all acknowledged updates. The anomalies are:
//!
//! - **phantom**, **duplicate**: a read returned an element that nobody had added, or returned it twice;
//! - **lost**: a read missed an element although it saw an addition that no removal can have seen;
//! - **resurrected**: a read returned an element although each of its additions was certainly cancelled. A process has certainly
//!   seen its own additions, and the only addition that explains an element that it read. These are cancelled once the process
//!   removes the element or finds it missing.
//!
//! The time is proportional to the size of the history, apart from sorting.

#[cfg(test)]
mod tests;
mod updates;

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::final_reads::select::{FinalReads, last_update_end};
use crate::history::{Answer, Call, FinalMarks, History, Operation, Value};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::{ChunkMap, ChunkSet, CompactSort};
use updates::Updates;

/// Reports the fact `final_reads` (their number), or for a violation `fault`, `element` and `operations`.
pub(crate) fn judge(history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Judgement {
    // Without marks, only the end of all updates suggests that the replicas were given time to converge.
    let end_of_all_keys = last_update_end(history);
    let judgement = check_each_key(history, budget, |history, budget| {
        let update_end = if marks.is_empty() { end_of_all_keys } else { last_update_end(history) };
        let final_reads = FinalReads::with_lookups(history, marks, update_end);
        let verdict = match check_set(history, &final_reads.reads, budget) {
            Err(Stop::Anomaly(judgement)) => return Ok(judgement),
            Err(Stop::Exhausted(exhausted)) => return Err(exhausted),
            Ok(()) if final_reads.reads.is_empty() && !history.operations.is_empty() => Verdict::Unknown(format!(
                "the reads of each process agree with its own updates, but {}",
                final_reads.describe_absence()
            )),
            Ok(()) => Verdict::Ok,
        };
        Ok(final_reads.qualify(verdict.into()).with_fact("final_reads", final_reads.reads.len()))
    });
    let assumptions = [
        "a process keeps seeing what it has done and seen, as if it stayed at one replica",
        "a final read sees all acknowledged updates",
    ];
    judgement.with_fact("inference", assumptions.to_vec())
}

enum Stop {
    Anomaly(Judgement),
    Exhausted(Exhausted),
}

impl From<Exhausted> for Stop {
    fn from(exhausted: Exhausted) -> Stop {
        Stop::Exhausted(exhausted)
    }
}

/// Proves that an addition was not cancelled by the earlier removals of the process that ran `operation`.
#[derive(Clone, Copy)]
struct Witness<'a> {
    /// The addition itself, or a read that returned the element. `None` for an initial element.
    operation: Option<&'a Operation>,
    /// The addition began at this time or later.
    since: i64,
}

/// An addition that found the element present need not have had any effect.
fn is_certain_addition(operation: &Operation) -> bool {
    matches!((&operation.call, operation.answer()), (Call::Add(_), Some(Answer::Done | Answer::Flag(true))))
}

/// What a reader certainly knows about one element. Additions are numbered as in [`Updates`].
#[derive(Default)]
struct Knowledge<'a> {
    /// The additions that the reader has seen, and that are not known to be cancelled.
    seen: Vec<usize>,
    /// Maps each cancelled addition to the operation that shows it.
    cancelled: ChunkMap<usize, &'a Operation>,
    /// Lower bounds on the first and the second addition that is not in `cancelled`.
    candidates: [usize; 2],
    witnesses: Vec<Witness<'a>>,
}

impl Knowledge<'_> {
    /// The first two additions that may be uncancelled. They need not exist.
    fn first_candidates(&mut self) -> [usize; 2] {
        let next = |start: usize| (start..).find(|addition| !self.cancelled.contains_key(addition)).expect("few are cancelled");
        let first = next(self.candidates[0]);
        self.candidates = [first, next(self.candidates[1].max(first + 1))];
        self.candidates
    }
}

/// The knowledge of one process, or of a final read.
struct View<'a, 'u> {
    history: &'a History,
    updates: &'u ChunkMap<Value, Updates<'a>>,
    elements: ChunkMap<Value, Knowledge<'a>>,
    /// The elements whose absence from a read would tell something.
    expected: ChunkSet<Value>,
}

fn check_set(history: &History, final_reads: &[&Operation], budget: &mut Budget<'_>) -> Result<(), Stop> {
    budget.spend(sorting_steps(history.operations.len()))?;
    let updates = Updates::of_each_element(history);
    let new_view = || View { history, updates: &updates, elements: ChunkMap::new(), expected: ChunkSet::new() };
    let mut settled = new_view();
    let mut operations: Vec<&Operation> = history.operations.iter().filter(|operation| operation.is_possible()).collect();
    operations.compact_sort_by_key(|operation| operation.process);
    for session in operations.chunk_by(|operation, next| operation.process == next.process) {
        let mut view = new_view();
        budget.spend(history.initial_elements().len() as u64)?;
        for element in history.initial_elements() {
            view.see(*element, Some(0), Witness { operation: None, since: i64::MIN });
        }
        session.iter().try_for_each(|operation| view.apply(operation, budget))?;
        settled.learn_from(view);
    }
    for read in final_reads {
        for (element, is_present) in settled.observations(read, budget)? {
            let knowledge = settled.elements.get(&element).map_or(&[][..], |knowledge| &knowledge.witnesses);
            budget.spend(knowledge.len() as u64)?;
            if is_present { settled.check_present(element, read).map(drop) } else { settled.check_absent(element, read) }?;
        }
    }
    Ok(())
}

impl<'a> View<'a, '_> {
    /// Checks the next operation of a process, and learns from it.
    fn apply(&mut self, operation: &'a Operation, budget: &mut Budget<'_>) -> Result<(), Stop> {
        for (element, is_present) in self.observations(operation, budget)? {
            if is_present {
                let (only_addition, since) = self.check_present(element, operation)?;
                self.see(element, only_addition, Witness { operation: Some(operation), since });
            } else {
                self.check_absent(element, operation)?;
                self.cancel(element, operation);
            }
        }
        match (&operation.call, operation.answer()) {
            (Call::Add(element), _) if is_certain_addition(operation) => {
                let addition = self.updates[element].number_of(operation);
                self.see(*element, Some(addition), Witness { operation: Some(operation), since: operation.invoke });
            }
            (Call::Remove(element), Some(_)) => self.cancel(*element, operation),
            (Call::Remove(element), None) => self.elements.entry(*element).or_default().witnesses.clear(),
            _ => {}
        }
        Ok(())
    }

    /// The elements that an operation found present or absent. A read of the whole set lists only the expected absent ones.
    fn observations(&self, operation: &Operation, budget: &mut Budget<'_>) -> Result<Vec<(Value, bool)>, Stop> {
        Ok(match (&operation.call, operation.answer()) {
            (Call::Contains(element) | Call::Remove(element), Some(Answer::Flag(flag))) => vec![(*element, *flag)],
            (Call::Add(element), Some(Answer::Flag(has_changed))) => vec![(*element, !has_changed)],
            (Call::Read, Some(Answer::Values(values))) => {
                budget.spend((values.len() + self.expected.len()) as u64)?;
                let mut present = values.to_vec();
                present.sort_unstable();
                if let Some(pair) = present.windows(2).find(|pair| pair[0] == pair[1]) {
                    return Err(self.anomaly("duplicate", pair[0], operation, ["returned", " twice"], &[]));
                }
                let absent = self.expected.iter().filter(|element| present.binary_search(element).is_err());
                present.iter().map(|element| (*element, true)).chain(absent.map(|element| (*element, false))).collect()
            }
            _ => Vec::new(),
        })
    }

    fn see(&mut self, element: Value, addition: Option<usize>, witness: Witness<'a>) {
        let knowledge = self.elements.entry(element).or_default();
        knowledge.seen.extend(addition.filter(|addition| knowledge.seen.last() != Some(addition)));
        // The later an addition began, the fewer removals can have seen it.
        if knowledge.witnesses.first().is_none_or(|known| known.since < witness.since) {
            knowledge.witnesses = vec![witness];
        }
        self.expected.insert(element);
    }

    /// Records that `operation` removed the element or found it missing.
    fn cancel(&mut self, element: Value, operation: &'a Operation) {
        let Some(knowledge) = self.elements.get_mut(&element) else { return };
        knowledge.cancelled.extend(knowledge.seen.drain(..).map(|addition| (addition, operation)));
        knowledge.witnesses.clear();
        self.expected.remove(&element);
    }

    /// Adds what a process knew at its end, as far as it rests on acknowledged updates, which all final reads see.
    fn learn_from(&mut self, process: View<'a, '_>) {
        for (element, knowledge) in process.elements {
            let Some(updates) = self.updates.get(&element) else { continue };
            let settled = self.elements.entry(element).or_default();
            if !updates.has_uncertain_removal {
                settled.cancelled.extend(knowledge.cancelled);
            }
            let is_acknowledged = |witness: &Witness<'_>| witness.operation.is_none_or(is_certain_addition);
            let witnesses = knowledge.witnesses.into_iter();
            settled.witnesses.extend(witnesses.filter(|witness| is_acknowledged(witness) || !updates.has_uncertain_addition));
            self.expected.extend(settled.witnesses.first().map(|_| element));
        }
    }

    /// Checks that some addition explains the element. Returns that addition if there is only one, and when the first began.
    fn check_present(&mut self, element: Value, read: &Operation) -> Result<(Option<usize>, i64), Stop> {
        let start =
            |addition: usize| self.updates.get(&element)?.start_of(addition).filter(|start| Some(*start) <= read.response);
        let knowledge = self.elements.entry(element).or_default();
        let [first, second] = knowledge.first_candidates();
        if let Some(since) = start(first) {
            return Ok((start(second).is_none().then_some(first), since));
        }
        let Some((addition, proof)) = knowledge.cancelled.range(..first).rfind(|(addition, _)| start(**addition).is_some())
        else {
            return Err(self.anomaly("phantom", element, read, ["found", ", which nobody had added"], &[]));
        };
        let (addition, proof) = (self.updates[&element].operation_of(*addition), *proof);
        let reason = format!(
            ", although all its additions were cancelled: {} had seen {} when it {} in operation {}",
            proof.process_name(),
            addition.map_or("the initial element".to_string(), |addition| format!("the last one (operation {})", addition.id)),
            if matches!(proof.call, Call::Remove(_)) { "removed the element" } else { "found the element missing" },
            proof.id
        );
        Err(self.anomaly("resurrected", element, read, ["found", &reason], &[addition, Some(proof)]))
    }

    /// Checks that some removal can have seen each addition that the read must see.
    fn check_absent(&self, element: Value, read: &Operation) -> Result<(), Stop> {
        let witnesses = self.elements.get(&element).map_or(&[][..], |knowledge| &knowledge.witnesses);
        let is_explained = |witness: &&Witness<'_>| {
            let process = witness.operation.map(|operation| operation.process);
            self.updates[&element].has_removal_between(witness.since, read, process)
        };
        let Some(Witness { operation, .. }) = witnesses.iter().find(|witness| !is_explained(witness)) else { return Ok(()) };
        let reason = match operation {
            None => ", although it was present initially and nobody had removed it".to_string(),
            Some(witness) => format!(
                ", although operation {} ({}) had {} it, and no removal can have seen that addition",
                witness.id,
                witness.process_name(),
                if is_certain_addition(witness) { "added" } else { "found" }
            ),
        };
        Err(self.anomaly("lost", element, read, ["did not find", &reason], &[*operation]))
    }

    /// Builds a violation. Its sentence has the element between `verb` and `rest`.
    fn anomaly(
        &self,
        name: &str,
        element: Value,
        read: &Operation,
        [verb, rest]: [&str; 2],
        causes: &[Option<&Operation>],
    ) -> Stop {
        let names = &self.history.names;
        let text = format!("{name}: operation {} ({}) {verb} {}{rest}", read.id, read.process_name(), names.describe(element));
        let ids: Vec<i64> = causes.iter().flatten().map(|operation| operation.id).chain([read.id]).collect();
        Stop::Anomaly(Judgement::violation(text, &ids).with_fact("fault", name).with_fact("element", names.json(element)))
    }
}
