//! Indexes the additions and removals of each element of a set by time.

use crate::history::{Answer, Call, History, Operation, Value};
use quorate_collections::ChunkMap;
use std::cmp::Reverse;

/// The updates of one element that may have taken effect.
#[derive(Default)]
pub(super) struct Updates<'a> {
    /// Sorted by invocation. An initial element begins with `None`.
    additions: Vec<Option<&'a Operation>>,
    /// The number of each addition, by its id.
    numbers: ChunkMap<i64, usize>,
    /// Sorted by invocation.
    removals: Vec<Removal>,
    pub(super) has_uncertain_addition: bool,
    pub(super) has_uncertain_removal: bool,
}

struct Removal {
    invoke: i64,
    /// Of this removal and the earlier ones, the one that ended last, and the one of any other process that ended last, as
    /// (end, process).
    last_ends: [Option<(i64, i64)>; 2],
}

/// Whether a removal may have had an effect.
fn may_remove(removal: &Operation) -> bool {
    removal.answer() != Some(&Answer::Flag(false))
}

impl<'a> Updates<'a> {
    pub(super) fn of_each_element(history: &'a History) -> ChunkMap<Value, Updates<'a>> {
        let initial = |element: &Value| (*element, Updates { additions: vec![None], ..Updates::default() });
        let mut elements: ChunkMap<Value, Updates<'a>> = history.initial_elements().iter().map(initial).collect();
        for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
            match operation.call {
                Call::Add(element) => {
                    let updates = elements.entry(element).or_default();
                    updates.has_uncertain_addition |= !operation.is_ok();
                    updates.numbers.insert(operation.id, updates.additions.len());
                    updates.additions.push(Some(operation));
                }
                Call::Remove(element) if may_remove(operation) => elements.entry(element).or_default().add_removal(operation),
                _ => {}
            }
        }
        elements
    }

    fn add_removal(&mut self, removal: &Operation) {
        self.has_uncertain_removal |= !removal.is_ok();
        let [first, second] = self.removals.last().map_or([None; 2], |previous| previous.last_ends);
        let mut ends = [first, second, Some((removal.response.unwrap_or(i64::MAX), removal.process))];
        ends.sort_unstable_by_key(|end| Reverse(*end));
        let process = |end: Option<(i64, i64)>| end.map(|(_, process)| process);
        let of_other_process = ends.into_iter().find(|end| process(*end) != process(ends[0])).flatten();
        self.removals.push(Removal { invoke: removal.invoke, last_ends: [ends[0], of_other_process] });
    }

    pub(super) fn number_of(&self, addition: &Operation) -> usize {
        self.numbers[&addition.id]
    }

    /// `None` for the initial element.
    pub(super) fn operation_of(&self, addition: usize) -> Option<&'a Operation> {
        self.additions[addition]
    }

    /// When the addition with this number began; `None` if there is none.
    pub(super) fn start_of(&self, addition: usize) -> Option<i64> {
        self.additions.get(addition).map(|addition| addition.map_or(i64::MIN, |operation| operation.invoke))
    }

    /// Whether a process other than `excluded` ran a removal that can have seen an addition that began at `since`, and that `read`
    /// can have seen.
    pub(super) fn has_removal_between(&self, since: i64, read: &Operation, excluded: Option<i64>) -> bool {
        let begun = &self.removals[..self.removals.partition_point(|removal| Some(removal.invoke) <= read.response)];
        let mut ends = begun.last().into_iter().flat_map(|removal| removal.last_ends).flatten();
        ends.any(|(end, process)| end >= since && Some(process) != excluded)
    }
}
