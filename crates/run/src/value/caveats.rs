//! Counts the notes of many runs by their kinds. A *caveat* is the line that explains one kind.

use super::kinds::{Concern, Withholds, Words, info_of, note_on};
use super::notes::{RunNote, Subject};
use quorate_engine::notes::{Note, NoteKind};
use quorate_scenario::numbers::{count_with_noun, format_count};
use serde_json::{Value, json};

/// Follows a value that has a caveat, and begins the line that explains it.
pub const MARK: &str = "*";

/// A smaller share of unfinished waits is not reported. The end of a run usually cuts off a few.
const UNFINISHED_SHARE_MIN: f64 = 0.05;

/// The runs that have one kind of note.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Occurrences {
    runs: u64,
    /// Has the sums of the counts, and the longest time.
    pooled: Note,
    first_seed: u64,
    first_detail: String,
}

/// The notes of some runs, in the order of their kinds.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Caveats {
    runs: u64,
    kinds: Vec<Occurrences>,
}

impl Caveats {
    /// Adds the run of a later seed, with its notes about itself.
    pub fn add_run(&mut self, seed: u64, notes: &[RunNote]) {
        self.runs += 1;
        for caveat in notes.iter().filter(|note| note.subject == Subject::Run) {
            self.count(&Occurrences { runs: 1, pooled: caveat.note, first_seed: seed, first_detail: caveat.detail.clone() });
        }
    }

    /// Counts the notes of one value in one run. A kind that several metrics of a formula share counts once.
    pub(crate) fn add_value(&mut self, notes: impl Iterator<Item = Note>) {
        let mut seen = 0_u64;
        for pooled in notes {
            if seen & 1 << pooled.kind as u8 == 0 {
                self.count(&Occurrences { runs: 1, pooled, first_seed: 0, first_detail: String::new() });
            }
            seen |= 1 << pooled.kind as u8;
        }
    }

    /// Adds the runs of another point.
    pub(crate) fn merge(&mut self, other: &Caveats) {
        self.runs += other.runs;
        other.kinds.iter().for_each(|occurrences| self.count(occurrences));
    }

    fn count(&mut self, new: &Occurrences) {
        let known = match self.kinds.binary_search_by_key(&new.pooled.kind, |known| known.pooled.kind) {
            Ok(index) => &mut self.kinds[index],
            Err(index) => return self.kinds.insert(index, new.clone()),
        };
        known.runs += new.runs;
        known.pooled.count += new.pooled.count;
        known.pooled.total += new.pooled.total;
        known.pooled.time = known.pooled.time.max(new.pooled.time);
    }

    /// The same notes, as those of so many runs.
    pub(crate) fn among(&self, runs: u64) -> Caveats {
        Caveats { runs, ..self.clone() }
    }

    pub fn concerning(&self, value: Concern) -> Caveats {
        self.filter(|kind| info_of(kind).marks(value))
    }

    pub fn only(&self, wanted: NoteKind) -> Caveats {
        self.filter(|kind| kind == wanted)
    }

    fn filter(&self, is_kept: impl Fn(NoteKind) -> bool) -> Caveats {
        Caveats { runs: self.runs, kinds: self.kinds.iter().filter(|it| is_kept(it.pooled.kind)).cloned().collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty()
    }

    pub(crate) fn has(&self, kind: NoteKind) -> bool {
        self.kinds.iter().any(|it| it.pooled.kind == kind)
    }

    /// The reason why no statistic over these runs has a verdict, if there is one.
    pub(crate) fn reason_against_statistics(&self) -> Option<String> {
        self.kinds.iter().find(|it| info_of(it.pooled.kind).withholds == Withholds::Verdict).map(|it| note_on(it.pooled))
    }

    /// One line for each kind, such as `in 22 of 40 runs, a step had no effect (seed 1: …)`.
    pub fn lines(&self) -> Vec<String> {
        self.notable().map(|occurrences| self.line(occurrences)).collect()
    }

    /// Like [`Caveats::lines`], without the examples, for a figure.
    pub fn short_lines(&self) -> Vec<String> {
        self.notable().map(|occurrences| self.short_line(occurrences)).collect()
    }

    fn notable(&self) -> impl Iterator<Item = &Occurrences> {
        let is_few =
            |Note { count, total, time, .. }: Note| time.is_none() && (count as f64) < UNFINISHED_SHARE_MIN * total as f64;
        self.kinds.iter().filter(move |it| it.pooled.kind != NoteKind::UnfinishedWaits || !is_few(it.pooled))
    }

    fn short_line(&self, Occurrences { runs, pooled, .. }: &Occurrences) -> String {
        let has_scope = match info_of(pooled.kind).words {
            Words::OfRun(_) => self.runs > 1,
            Words::Resolution => false,
            _ => *runs < self.runs,
        };
        if has_scope { format!("in {}, {}", runs_among(*runs, self.runs), note_on(*pooled)) } else { note_on(*pooled) }
    }

    fn line(&self, occurrences: &Occurrences) -> String {
        match occurrences.first_detail.as_str() {
            "" => self.short_line(occurrences),
            detail if self.runs == 1 => format!("{} ({detail})", self.short_line(occurrences)),
            detail => format!("{} (seed {}: {detail})", self.short_line(occurrences), occurrences.first_seed),
        }
    }

    pub fn to_json(&self) -> Value {
        let entry = |it: &Occurrences| json!({ "kind": info_of(it.pooled.kind).name, "runs": it.runs, "first_seed": it.first_seed, "text": self.line(it) });
        self.kinds.iter().map(entry).collect()
    }
}

/// Such as `19 of 40 runs`.
pub(crate) fn runs_among(count: u64, runs: u64) -> String {
    format!("{} of {}", format_count(count), count_with_noun(runs, "run"))
}
