//! Decides which reads are *final*: made after the system had time to recover, so that they must show its settled state.
//!
//! If the file marks reads as final, as Maelstrom does, those are the final reads. Otherwise the last read of each process and key
//! is, unless the process later tried in vain to read, or ended with an unknown outcome: its client then meant to go on. In both
//! cases the read must begin after all acknowledged updates have completed.

use crate::history::{Call, FinalMarks, History, Operation, Outcome, Value};
use crate::verdict::{Judgement, Verdict};
use quorate_collections::{ChunkMap, ChunkSet, CompactSort};

pub(crate) fn is_update(operation: &Operation) -> bool {
    !matches!(operation.call, Call::Read | Call::Contains(_))
}

/// When the last acknowledged update completed.
pub(crate) fn last_update_end(history: &History) -> Option<i64> {
    history
        .operations
        .iter()
        .filter(|operation| is_update(operation) && operation.is_ok())
        .filter_map(|update| update.response)
        .max()
}

/// The indices of the reads that are final if they began late enough, sorted by process.
pub(crate) fn last_reads(history: &History, marks: &FinalMarks) -> Vec<usize> {
    last_of(history, marks, |call| (*call == Call::Read).then_some(Value::NULL))
}

/// Like [`last_reads`], for the calls for which `subject` names what they read.
fn last_of(history: &History, marks: &FinalMarks, subject: impl Fn(&Call) -> Option<Value>) -> Vec<usize> {
    let operations = &history.operations;
    let reads =
        operations.iter().enumerate().filter_map(|(index, read)| Some(((read.process, read.key, subject(&read.call)?), index)));
    let mut last: Vec<usize> = if marks.is_empty() {
        let replaced = operations.iter().filter(|operation| operation.outcome == Outcome::Unknown);
        let replaced: ChunkSet<i64> = replaced.map(|operation| operation.process).collect();
        let mut latest = ChunkMap::new();
        latest.extend(reads.filter(|((process, ..), _)| !replaced.contains(process)));
        latest.into_values().collect()
    } else {
        reads.map(|(_, index)| index).filter(|index| marks.contains(&operations[*index].id)).collect()
    };
    last.retain(|index| operations[*index].is_ok());
    last.compact_sort_by_key(|index| operations[*index].process);
    last
}

/// The final reads of a history.
pub(crate) struct FinalReads<'a> {
    /// Sorted by process.
    pub(crate) reads: Vec<&'a Operation>,
    is_marked: bool,
    /// A read that is marked as final, but began before the updates had completed.
    early_read: Option<&'a Operation>,
}

impl<'a> FinalReads<'a> {
    /// Selects the reads of whole objects that began after `update_end`.
    pub(crate) fn new(history: &'a History, marks: &FinalMarks, update_end: Option<i64>) -> FinalReads<'a> {
        let mut final_reads = FinalReads { reads: Vec::new(), is_marked: !marks.is_empty(), early_read: None };
        final_reads.reads = final_reads.keep_late(history, last_reads(history, marks), update_end);
        final_reads
    }

    /// Like [`FinalReads::new`], for a history of one set. Also selects lookups (`contains`): the marked ones, or else those of each
    /// process that looked up every element, which amounts to a read of the set.
    pub(crate) fn with_lookups(history: &'a History, marks: &FinalMarks, update_end: Option<i64>) -> FinalReads<'a> {
        let mut final_reads = FinalReads::new(history, marks, update_end);
        let element = |call: &Call| if let Call::Contains(element) = call { Some(*element) } else { None };
        let lookups = final_reads.keep_late(history, last_of(history, marks, element), update_end);
        let elements = updated_elements(history);
        let readers: ChunkSet<i64> = final_reads.reads.iter().map(|read| read.process).collect();
        for lookups in lookups.chunk_by(|lookup, next| lookup.process == next.process) {
            let looked_up = lookups.iter().filter_map(|lookup| element(&lookup.call));
            let is_complete = looked_up.filter(|element| elements.contains(element)).count() == elements.len();
            if final_reads.is_marked || is_complete && !readers.contains(&lookups[0].process) {
                final_reads.reads.extend(lookups);
            }
        }
        final_reads.reads.compact_sort_by_key(|read| read.process);
        final_reads
    }

    fn keep_late(&mut self, history: &'a History, indices: Vec<usize>, update_end: Option<i64>) -> Vec<&'a Operation> {
        let reads = indices.into_iter().map(|index| &history.operations[index]);
        let (late, early): (Vec<_>, Vec<_>) = reads.partition(|read| Some(read.invoke) > update_end);
        self.early_read = self.early_read.or(early.first().copied().filter(|_| self.is_marked));
        late
    }

    /// Explains why there are no final reads.
    pub(crate) fn describe_absence(&self) -> String {
        let reason = match self.is_marked {
            true => "no read that is marked as final succeeded and",
            false => "no process ended with a successful read that",
        };
        format!("there is no final read: {reason} began after all acknowledged updates had completed")
    }

    /// Turns *ok* into *unknown* if a marked read could not be checked.
    pub(crate) fn qualify(&self, judgement: Judgement) -> Judgement {
        let Some(read) = self.early_read.filter(|_| judgement.verdict == Verdict::Ok) else { return judgement };
        let reason = format!(
            "operation {} ({}) is marked as final, but began before all acknowledged updates had completed",
            read.id,
            read.process_name()
        );
        Judgement { verdict: Verdict::Unknown(reason), ..judgement }
    }
}

/// The elements that were, or may have been, added to a set or removed from it.
pub(crate) fn updated_elements(history: &History) -> ChunkSet<Value> {
    let element = |operation: &Operation| match operation.call {
        Call::Add(element) | Call::Remove(element) if operation.is_possible() => Some(element),
        _ => None,
    };
    history.operations.iter().filter_map(element).collect()
}
