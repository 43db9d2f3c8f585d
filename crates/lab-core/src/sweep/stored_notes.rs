//! The notes of consecutive runs, as the evidence of a sweep keeps and stores them. Most runs have the same marks with other counts,
//! so a run has a *shape*, which is its notes with all numbers 0, and those numbers.

use super::evidence::{format_repetitions, parse_list, parse_repetitions};
use quorate_engine::collections::ChunkMap;
use quorate_run::value::RunNotes;
use serde_json::{Value, json};
use std::mem::take;

/// Comparing with this many shapes is quicker than a look-up.
const COMPARED_MAX: usize = 32;

/// Empty in the parts of earlier releases.
#[derive(Clone, Default, Debug)]
pub(super) struct StoredNotes {
    pub(super) shapes: Vec<RunNotes>,
    /// Finds a shape by its JSON while runs are added.
    indices: ChunkMap<String, usize>,
    /// For each run, an index into `shapes`.
    pub(super) runs: Vec<usize>,
    numbers: Vec<u64>,
    /// For each run, the index of its first number.
    starts: Vec<usize>,
}

fn notes_json(notes: &RunNotes) -> Value {
    let mut stored = json!({});
    notes.add_to_json(&mut stored);
    stored
}

impl StoredNotes {
    pub(super) fn add_run(&mut self, mut notes: RunNotes) {
        // Reading them back groups the marks by metric.
        notes.group();
        self.starts.push(self.numbers.len());
        notes.for_each_number(|number| self.numbers.push(take(number)));
        let index = self.index_of(notes);
        self.runs.push(index);
    }

    pub(super) fn append(&mut self, other: StoredNotes) {
        let indices: Vec<usize> = other.shapes.into_iter().map(|shape| self.index_of(shape)).collect();
        self.runs.extend(other.runs.iter().map(|index| indices[*index]));
        self.starts.extend(other.starts.iter().map(|start| self.numbers.len() + start));
        self.numbers.extend(other.numbers);
    }

    fn index_of(&mut self, shape: RunNotes) -> usize {
        if let Some(index) = self.shapes.iter().take(COMPARED_MAX).position(|known| *known == shape) {
            return index;
        }
        let next = self.shapes.len();
        let index = if next < COMPARED_MAX { next } else { *self.indices.entry(notes_json(&shape).to_string()).or_insert(next) };
        self.shapes.extend((index == next).then_some(shape));
        index
    }

    pub(super) fn of_run(&self, index: usize) -> Option<RunNotes> {
        let mut notes = self.shapes[*self.runs.get(index)?].clone();
        if let Some(start) = self.starts.get(index) {
            let mut numbers = self.numbers[*start..].iter();
            notes.for_each_number(|number| *number = *numbers.next().expect("each run has the numbers of its shape"));
        }
        Some(notes)
    }

    pub(super) fn to_json(&self) -> Value {
        let mut numbers = serde_json::to_string(&self.numbers).expect("numbers are valid JSON");
        numbers.retain(|character| !"[]".contains(character));
        let shapes: Value = self.shapes.iter().map(notes_json).collect();
        json!({ "shapes": shapes, "runs": format_repetitions(&self.runs), "numbers": numbers })
    }

    /// Returns `None` unless these are the notes of `run_count` runs.
    pub(super) fn from_json(stored: &Value, run_count: usize) -> Option<StoredNotes> {
        // An earlier release stored whole notes.
        let whole = stored.get("distinct");
        let shapes = parse_list(whole.unwrap_or(&stored["shapes"]), RunNotes::from_json)?;
        let runs = parse_repetitions(&stored["runs"], shapes.len(), run_count).filter(|runs| runs.len() == run_count)?;
        let mut notes = StoredNotes { shapes, runs, ..StoredNotes::default() };
        if whole.is_some() {
            return Some(notes);
        }
        notes.numbers =
            stored["numbers"].as_str()?.split_terminator(',').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let counts: Vec<usize> = notes.shapes.iter_mut().map(count_numbers).collect();
        let mut end = 0;
        for shape in &notes.runs {
            notes.starts.push(end);
            end += counts[*shape];
        }
        (end == notes.numbers.len()).then_some(notes)
    }
}

fn count_numbers(shape: &mut RunNotes) -> usize {
    let mut count = 0;
    shape.for_each_number(|_| count += 1);
    count
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_run::value::{Note, NoteKind, RunNote, Subject};

    fn notes(count: u64) -> RunNotes {
        let idle = |total| Note { count, total, ..Note::of(NoteKind::IdleTraffic) };
        let waits = Note::unfinished_waits(count, 7, count.is_multiple_of(2).then_some(count));
        let of_metric =
            |(name, note): (&str, Note)| RunNote { subject: Subject::Metric(name.into()), note, detail: String::new() };
        let mut notes = RunNotes::default();
        notes.notes.extend([("b", idle(900)), ("a", idle(901)), ("b", waits)].map(of_metric));
        notes
    }

    #[test]
    fn runs_that_differ_in_their_counts_share_a_shape() {
        let mut blocks = [StoredNotes::default(), StoredNotes::default()];
        (0..100).for_each(|run| blocks[run / 70].add_run(notes(run as u64)));
        let [mut stored, later] = blocks;
        stored.append(later);
        let loaded = StoredNotes::from_json(&stored.to_json(), 100).unwrap();
        assert_eq!(loaded.shapes.len(), 2);
        for run in 0..100 {
            let mut expected = notes(run as u64);
            expected.group();
            assert_eq!(loaded.of_run(run), Some(expected));
        }
    }

    #[test]
    fn whole_notes_of_an_earlier_release_keep_their_counts() {
        let stored = json!({ "distinct": [notes_json(&notes(4))], "runs": "0:2" });
        assert_eq!(StoredNotes::from_json(&stored, 2).unwrap().of_run(1), RunNotes::from_json(&stored["distinct"][0]));
    }
}
