//! The notes of consecutive runs, as the evidence of a sweep keeps and stores them.

use super::evidence::{format_repetitions, parse_list, parse_repetitions};
use crate::measure::RunNotes;
use quorate_engine::collections::ChunkMap;
use serde_json::{Value, json};

/// Empty in the parts of earlier releases.
#[derive(Clone, Default, Debug)]
pub(super) struct StoredNotes {
    pub(super) distinct: Vec<RunNotes>,
    /// Finds an entry of `distinct` by its JSON while runs are added.
    indices: ChunkMap<String, usize>,
    /// For each run, an index into `distinct`.
    pub(super) runs: Vec<usize>,
}

fn notes_json(notes: &RunNotes) -> Value {
    let mut stored = json!({});
    notes.add_to_json(&mut stored);
    stored
}

impl StoredNotes {
    pub(super) fn add_run(&mut self, notes: RunNotes) {
        let index = self.index_of(notes);
        self.runs.push(index);
    }

    pub(super) fn append(&mut self, other: StoredNotes) {
        let indices: Vec<usize> = other.distinct.into_iter().map(|notes| self.index_of(notes)).collect();
        self.runs.extend(other.runs.iter().map(|index| indices[*index]));
    }

    fn index_of(&mut self, notes: RunNotes) -> usize {
        // Most points have only one or two kinds of run, which spares them the look-up.
        if let Some(index) = self.distinct.iter().take(4).position(|known| *known == notes) {
            return index;
        }
        let next = self.distinct.len();
        let index = if next < 4 { next } else { *self.indices.entry(notes_json(&notes).to_string()).or_insert(next) };
        self.distinct.extend((index == next).then_some(notes));
        index
    }

    pub(super) fn of_run(&self, index: usize) -> Option<&RunNotes> {
        self.runs.get(index).map(|index| &self.distinct[*index])
    }

    pub(super) fn to_json(&self) -> Value {
        json!({ "distinct": self.distinct.iter().map(notes_json).collect::<Value>(), "runs": format_repetitions(&self.runs) })
    }

    /// Returns `None` unless these are the notes of `run_count` runs.
    pub(super) fn from_json(stored: &Value, run_count: usize) -> Option<StoredNotes> {
        let distinct = parse_list(&stored["distinct"], RunNotes::from_json)?;
        let runs = parse_repetitions(&stored["runs"], distinct.len(), run_count).filter(|runs| runs.len() == run_count)?;
        Some(StoredNotes { distinct, indices: ChunkMap::new(), runs })
    }
}
