//! A history together with what else its file says.

use super::events::events_with_marks;
use super::{Act, Answer, Call, EventFormat, Events, Guess, History, Model, Operation, Outcome, ReadResult, Value, write};
use crate::wording::pluralize;
use quorate_collections::ChunkSet;

/// The ids of the reads that a file marks as final. Empty if the file marks none.
pub(crate) type FinalMarks = ChunkSet<i64>;

/// A history that was read from a file. [`crate::recorded::judge`] checks it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recording {
    /// The operations of the clients.
    pub history: History,
    /// How the model was inferred, if neither the file nor the caller named one.
    pub guess: Option<Guess>,
    /// Describes each part of the file that is left out of the history.
    pub notes: Vec<String>,
    /// Whether the file held events, as Jepsen writes them.
    pub is_event_log: bool,
    pub(crate) final_marks: FinalMarks,
}

impl Recording {
    /// Marks on operations other than reads mean nothing, and are dropped.
    pub(super) fn new(history: History, marks: FinalMarks) -> Recording {
        let reads = history.operations.iter().filter(|operation| matches!(operation.call, Call::Read | Call::Contains(_)));
        let final_marks = reads.map(|read| read.id).filter(|id| marks.contains(id)).collect();
        Recording { history, guess: None, notes: Vec::new(), is_event_log: false, final_marks }
    }

    /// Formats the history as `quorate/1`, like [`write::text`] but with the marks of final reads.
    pub fn text(&self) -> String {
        write::text_with_marks(&self.history, &self.final_marks)
    }

    /// Converts the history to events, like [`super::events`] but with the marks of final reads.
    pub fn events(&self, format: EventFormat) -> Result<Events, String> {
        events_with_marks(&self.history, &self.final_marks, format)
    }

    /// Removes the reads of registers that returned `nil`, because Knossos lets such a read match every value. Adds a note.
    pub fn drop_nil_reads(&mut self) {
        if !matches!(self.history.model, Model::Register | Model::CasRegister | Model::MultiRegister | Model::RwRegister) {
            return;
        }
        let operations = &mut self.history.operations;
        let count_before = operations.len();
        operations.retain(|operation| operation.answer() != Some(&Answer::Value(Value::NULL)));
        let count = count_before - operations.len() + operations.iter_mut().map(drop_nil_accesses).sum::<usize>();
        if count > 0 {
            self.notes.push(format!("skipped {} of nil", pluralize(count as u64, "read")));
        }
    }
}

/// Removes the reads of `nil` from a transaction, and returns their number.
fn drop_nil_accesses(operation: &mut Operation) -> usize {
    const NIL: ReadResult = ReadResult::Value(Value::NULL);
    let (Call::Transaction(accesses), Outcome::Ok(Answer::Found(results))) = (&mut operation.call, &mut operation.outcome) else {
        return 0;
    };
    let (count_before, mut remaining) = (results.len(), results.iter());
    *accesses = accesses.iter().copied().filter(|access| access.act != Act::Read || remaining.next() != Some(&NIL)).collect();
    *results = results.iter().filter(|result| **result != NIL).cloned().collect();
    count_before - results.len()
}
