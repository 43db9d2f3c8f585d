//! The notes of a run in JSON. There are three versions:
//!
//! 1. Without any notes. [`presumed_notes`] and [`presume_waits`] stand in for them.
//! 2. With `caveats` and `qualifiers`, which has only the first note of each metric. The headline measures had other definitions.
//! 3. With all notes in `value_caveats`.

use crate::value::kinds::{KINDS, Words, info_of};
use crate::value::{FixedFaults, RunNote, RunNotes, RunRow, ShiftedRun, Subject, has_own_range};
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::setup::StopCondition;
use quorate_engine::time::{Nanos, SECOND, Time, seconds};
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::headlines::HEADLINES;
use quorate_scenario::metrics::{Range, Unanswered, Value};
use quorate_scenario::plan::Plan;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};

/// The tables are by metric. They keep their order, on which the numbers of a sweep's evidence depend.
#[derive(Default, Serialize, Deserialize)]
struct StoredNotes {
    caveats: Vec<StoredCaveat>,
    /// A [`StoredNote`] that says why a metric has no number, or else its first one.
    qualifiers: Map<String, Json>,
    /// Lists of [`StoredNote`].
    value_caveats: Option<Map<String, Json>>,
    /// Each is a [`StoredRange`].
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    censored: Map<String, Json>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    untested: Vec<StoredUntested>,
    #[serde(skip_serializing_if = "Option::is_none")]
    later_faults: Option<StoredShift>,
}

#[derive(Serialize, Deserialize)]
struct StoredCaveat {
    kind: String,
    detail: String,
}

/// Each kind has some of the fields.
#[derive(Deserialize)]
struct StoredNote {
    is: String,
    value: Option<f64>,
    exceeds: Option<f64>,
    #[serde(alias = "unfinished")]
    count: Option<u64>,
    #[serde(alias = "waits")]
    of: Option<u64>,
    #[serde(alias = "resolution")]
    oldest: Option<f64>,
}

#[derive(Serialize, Deserialize)]
struct StoredRange {
    certain: StoredNumber,
    possible: StoredNumber,
    unanswered: u64,
    operations: u64,
}

/// JSON has no number for an infinity.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum StoredNumber {
    Finite(f64),
    Other(String),
}

#[derive(Serialize, Deserialize)]
struct StoredUntested {
    #[serde(flatten)]
    subject: StoredSubject,
    reason: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum StoredSubject {
    Expectation(String),
    Part(String),
}

#[derive(Serialize, Deserialize)]
struct StoredShift {
    first_ns: Nanos,
    faults: u64,
    period_ns: Nanos,
    phase_permille: u64,
    delay_ns: Nanos,
    metrics: Map<String, Json>,
}

impl RunNotes {
    /// Adds the fields `caveats`, `qualifiers` and `value_caveats` to the object of a run, and `censored`, `untested` and
    /// `later_faults` if it has any.
    pub fn add_to_json(&self, run: &mut Json) {
        let (mut stored, mut lists) = (StoredNotes::default(), Map::new());
        for (name, value) in &self.values {
            stored.qualifiers.extend(store_listed(*value).map(|listed| (name.to_string(), listed)));
            stored.censored.extend(has_own_range(value).then(|| (name.to_string(), json!(store_range(*value)))));
        }
        for RunNote { subject, note, detail } in &self.notes {
            let untested = |subject| StoredUntested { subject, reason: detail.clone() };
            match subject {
                Subject::Run => {
                    stored.caveats.push(StoredCaveat { kind: info_of(note.kind).name.to_string(), detail: detail.clone() })
                }
                Subject::Metric(name) => {
                    stored.qualifiers.entry(&**name).or_insert_with(|| store_note(*note));
                    lists.entry(&**name).or_insert_with(|| self.notes_of(name).map(store_note).collect());
                }
                Subject::Expectation(name) => stored.untested.push(untested(StoredSubject::Expectation(name.clone()))),
                Subject::Part(name) => stored.untested.push(untested(StoredSubject::Part(name.clone()))),
            }
        }
        stored.value_caveats = Some(lists);
        stored.later_faults = self.shifted.as_deref().map(store_shift);
        let Json::Object(fields) = json!(stored) else { unreachable!("a struct is an object") };
        fields.into_iter().for_each(|(key, field)| run[key] = field);
    }

    /// Reads the fields of [`RunNotes::add_to_json`]. Returns `None` if they are missing or malformed.
    pub fn from_json(run: &Json) -> Option<RunNotes> {
        let (stored, mut notes) = (StoredNotes::deserialize(run).ok()?, RunNotes::default());
        for StoredCaveat { kind, detail } in stored.caveats {
            notes.notes.push(RunNote::of_run(kind_named(&kind)?, detail));
        }
        let is_version_2 = stored.value_caveats.is_none();
        for (name, qualifier) in &stored.qualifiers {
            let qualifier = StoredNote::deserialize(qualifier).ok()?;
            match &*qualifier.is {
                "never" => notes.set_value(name, Value::unfinished(qualifier.exceeds, Range::ENDLESS)),
                "number" if !stored.censored.contains_key(name) => notes.set_value(name, Value::point(qualifier.value?)),
                "number" | "undefined" | "undefined-time" => {}
                _ if !is_version_2 || HEADLINES.iter().any(|headline| headline.name == name) => {}
                _ => notes.notes.push(RunNote::of_metric(name.as_str().into(), load_note(&qualifier))),
            }
        }
        let outdated = HEADLINES.iter().filter(|_| is_version_2);
        notes.notes.extend(outdated.map(|metric| RunNote::of_metric(metric.name.into(), Note::of(NoteKind::EarlierDefinition))));
        for (name, list) in stored.value_caveats.iter().flatten() {
            let list = Vec::<StoredNote>::deserialize(list).ok()?;
            notes.notes.extend(list.iter().map(|note| RunNote::of_metric(name.as_str().into(), load_note(note))));
        }
        for (name, range) in &stored.censored {
            let StoredRange { certain, possible, unanswered, operations } = StoredRange::deserialize(range).ok()?;
            let range = Range { low: load_number(certain)?, high: load_number(possible)? };
            let unanswered = Unanswered { count: unanswered, total: operations };
            let value = notes.value(name).unwrap_or(Value { listed: None, ..Value::UNDECIDED });
            notes.set_value(name, Value { range, unanswered, ..value });
        }
        notes.notes.extend(stored.untested.into_iter().map(|StoredUntested { subject, reason }| match subject {
            StoredSubject::Expectation(name) => RunNote::untested(Subject::Expectation(name), reason),
            StoredSubject::Part(name) => RunNote::untested(Subject::Part(name), reason),
        }));
        if let Some(shift) = stored.later_faults {
            notes.shifted = Some(Box::new(load_shift(shift)?));
        }
        Some(notes)
    }

    /// Whether an earlier release measured any metric in another way.
    pub fn has_earlier_definition(&self) -> bool {
        self.notes.iter().any(|entry| entry.note.kind == NoteKind::EarlierDefinition)
    }
}

/// The notes of a run of version 1. They name only the caveats that such a run can have had. `plan` is `None` if the scenario can no
/// longer be read.
pub fn presumed_notes(plan: Option<&Plan>) -> RunNotes {
    let has_faults = |plan: &Plan| {
        !plan.timeline.is_empty()
            || !plan.network.changes.is_empty()
            || !plan.settings.steps.is_empty()
            || plan.has_fixed_nemesis()
    };
    let possible = [
        NoteKind::UnknownEffects.when(plan.is_none_or(has_faults)),
        NoteKind::UnknownEnd.when(plan.is_none_or(|plan| plan.until == StopCondition::Converged)),
    ];
    let notes = possible.into_iter().flatten().map(|note| RunNote::of_run(note.kind, String::new()));
    RunNotes { notes: notes.collect(), ..RunNotes::default() }
}

/// A run of version 1 does not say why it lacks a value. It counts as unfinished in those of the `waits` that it lacks. A wait that no
/// run has should not be among them, because the protocol may have nothing to wait for.
pub fn presume_waits<'w>(run: &mut RunRow, waits: impl Iterator<Item = &'w str>) {
    for wait in waits {
        if run.metric(wait).is_none() {
            run.notes.set_value(wait, Value::unfinished(None, Range::ENDLESS));
        }
    }
}

fn kind_named(name: &str) -> Option<NoteKind> {
    KINDS.iter().find(|known| known.name == name).map(|known| known.kind)
}

fn store_listed(value: Value) -> Option<Json> {
    value.listed?;
    Some(match value.number() {
        Some(number) => json!({ "is": "number", "value": number }),
        None => json!({ "is": "never", "exceeds": value.exceeds }),
    })
}

fn store_note(Note { kind, count, total, time }: Note) -> Json {
    let (info, time) = (info_of(kind), time.map(seconds));
    match info.words {
        Words::Resolution => json!({ "is": info.name, "resolution": time }),
        Words::Waits => json!({ "is": info.name, "unfinished": count, "waits": total, "oldest": time }),
        Words::Share(_) => json!({ "is": info.name, "count": count, "of": total }),
        Words::OfValue(_) | Words::OfRun(_) => json!({ "is": info.name }),
    }
}

/// A name that this release no longer has stands for an earlier definition.
fn load_note(stored: &StoredNote) -> Note {
    let Some(kind) = kind_named(&stored.is) else { return Note::of(NoteKind::EarlierDefinition) };
    let time = stored.oldest.map(|seconds| libm::round(seconds * SECOND as f64) as Nanos);
    Note { kind, count: stored.count.unwrap_or(0), total: stored.of.unwrap_or(0), time }
}

fn store_range(Value { range, unanswered, .. }: Value) -> StoredRange {
    let store = |end: f64| if end.is_finite() { StoredNumber::Finite(end) } else { StoredNumber::Other(end.to_string()) };
    StoredRange {
        certain: store(range.low),
        possible: store(range.high),
        unanswered: unanswered.count,
        operations: unanswered.total,
    }
}

fn load_number(stored: StoredNumber) -> Option<f64> {
    match stored {
        StoredNumber::Finite(number) => Some(number),
        StoredNumber::Other(text) => text.parse().ok(),
    }
}

fn store_shift(ShiftedRun { faults, phase_permille, delay, values }: &ShiftedRun) -> StoredShift {
    StoredShift {
        first_ns: faults.first.0,
        faults: faults.count,
        period_ns: faults.period,
        phase_permille: *phase_permille,
        delay_ns: *delay,
        metrics: values.iter().map(|(name, value)| (name.to_string(), json!(value))).collect(),
    }
}

fn load_shift(stored: StoredShift) -> Option<ShiftedRun> {
    stored.first_ns.checked_add(stored.period_ns)?;
    Some(ShiftedRun {
        faults: FixedFaults { first: Time(stored.first_ns), count: stored.faults, period: stored.period_ns },
        phase_permille: stored.phase_permille,
        delay: stored.delay_ns,
        values: stored.metrics.iter().map(|(name, value)| (name.as_str().into(), value.as_f64())).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_note_and_range_loads_as_it_was_stored() {
        let mut notes = RunNotes::default();
        for info in KINDS.iter().filter(|info| info.kind != NoteKind::Untested) {
            let note = match info.words {
                Words::Resolution => Note::upper_bound(123_456_789),
                Words::Waits => Note::unfinished_waits(1, 3, Some(7)),
                Words::Share(_) => Note { count: 1, total: 3, ..Note::of(info.kind) },
                Words::OfValue(_) => Note::of(info.kind),
                Words::OfRun(_) => {
                    notes.notes.push(RunNote::of_run(info.kind, "why".into()));
                    continue;
                }
            };
            notes.notes.push(RunNote::of_metric("m".into(), note));
        }
        notes.group();
        notes.notes.push(RunNote::untested(Subject::Part("crash 1".into()), "why".into()));
        notes.set_value("endless", Value::unfinished(Some(2.0), Range::ENDLESS));
        notes.set_value("open", Value::unfinished(Some(2.0), Range::at_least(2.0)));
        notes.set_value(
            "lost",
            Value { listed: None, unanswered: Unanswered { count: 1, total: 9 }, ..Value::point(f64::INFINITY) },
        );
        let mut stored = json!({});
        notes.add_to_json(&mut stored);
        assert_eq!(RunNotes::from_json(&stored), Some(notes));
    }

    #[test]
    fn a_kind_that_no_longer_exists_stands_for_an_earlier_definition() {
        let stored = json!({ "caveats": [], "qualifiers": {}, "value_caveats": { "m": [{ "is": "omits-cut-off" }] } });
        assert!(RunNotes::from_json(&stored).unwrap().has("m", NoteKind::EarlierDefinition));
    }
}
