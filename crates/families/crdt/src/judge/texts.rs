//! Checks text CRDTs against the list specification (Attiya et al. 2016), using the edits that users made and the texts that
//! replicas displayed. A *recorded session* is a real editing trace, with its final text, that the scenario replays.

use super::super::monitor::TextEvent;
use super::super::replica::Replica;
use super::super::replica::recording::{Recording, ReplayStep};
use super::super::replica::texts::{CHECKED_TEXT_LENGTH_MAX, apply_edits, character_ids};
use super::super::types::{CrdtConfig, Dot, Text, VersionVector};
use quorate::run_view::RunView;
use quorate_check::Verdict;
use quorate_check::list::{Interleaving, ListMonitor};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use std::cell::OnceCell;

/// The list checker of a run. The first use builds it, and the check and the metrics share it.
#[derive(Default)]
pub(crate) struct TextChecker(OnceCell<Result<ListMonitor, String>>);

impl TextChecker {
    fn get(&self, run: &RunView<'_, Replica>) -> Result<&ListMonitor, String> {
        self.0.get_or_init(|| build_checker(run)).as_ref().map_err(String::clone)
    }
}

/// Checks that a single total order of all characters explains every text that a replica displayed. For a recorded session, also
/// checks that replicas end with the recorded text. Texts that are too long for the list checker are only compared with the
/// recorded text.
pub(super) fn check_texts(run: &RunView<'_, Replica>, checker: &TextChecker) -> Verdict {
    let Some((recording, recorded_text)) = run.options.recording.as_deref().zip(run.job.text) else {
        return checker.get(run).map_or_else(Verdict::Unknown, |checker| checker.judge());
    };
    let edit_count = recording.edits.len();
    let applied_edits: ChunkSet<Dot> = run.monitor.applied_operations().map(|(envelope, _)| envelope.dot).collect();
    let first_missing_index = recording.edits.iter().position(|edit| !applied_edits.contains(&edit.dot));
    let author_of = |edit_index: usize| recording.edits[edit_index].dot.origin.node;
    if run.monitor.refused_count > 0 {
        let index = first_missing_index.unwrap_or(0);
        let edit = format!("edit {} of the recorded session, at {}", index + 1, author_of(index));
        return Verdict::Violation(format!("{edit}, refers to a position outside that replica's text"));
    }
    let mut unfinished_reason = first_missing_index.map(author_of).map(|node| {
        let progress = format!("the run ended after {} of {edit_count} recorded edits", applied_edits.len());
        match run.replicas[node.index()] {
            Some(_) => format!("{progress}; {LONGER_RUN_ADVICE}"),
            None => format!("{progress}: {node}, which makes the next edit, is down; restart it earlier"),
        }
    });
    for (node, replica, text) in live_texts(run) {
        let final_text: String = text.characters().map(|(_, character)| character).collect();
        let Some(difference) = describe_difference(recorded_text, &final_text) else { continue };
        let missing_count = replica.missing_edit_count(recording);
        if missing_count == 0 {
            return Verdict::Violation(format!("n{node} ends with a different text: {difference}"));
        }
        let reason = format!("n{node} is still missing {missing_count} of the {edit_count} recorded edits; {LONGER_RUN_ADVICE}");
        unfinished_reason.get_or_insert(reason);
    }
    match (checker.get(run).map_or(Verdict::Ok, |checker| checker.judge()), unfinished_reason) {
        (Verdict::Ok, Some(reason)) => Verdict::Unknown(reason),
        (verdict, _) => verdict,
    }
}

/// Yields `(node id, replica, current text)` for each live replica.
fn live_texts<'a>(run: &'a RunView<'_, Replica>) -> impl Iterator<Item = (u32, &'a Replica, &'a Text)> {
    run.live().filter_map(|(node, replica)| Some((node, replica, replica.text()?)))
}

const LONGER_RUN_ADVICE: &str = "use a longer duration, or end the faults earlier";

/// The number of characters to quote from each text, starting at the first difference.
const QUOTE_LENGTH: usize = 30;

/// Describes where `text` first differs from `recorded`. Returns `None` if they are equal.
fn describe_difference(recorded: &str, text: &str) -> Option<String> {
    let common_length = recorded.chars().zip(text.chars()).take_while(|(a, b)| a == b).count();
    let quote = |text: &str| text.chars().skip(common_length).take(QUOTE_LENGTH).collect::<String>();
    let (actual, expected) = (quote(text), quote(recorded));
    (recorded != text).then(|| format!("at character {common_length} it has {actual:?}, but the recorded text has {expected:?}"))
}

/// Counts how often concurrent typing at the same position ended up interleaved.
pub(crate) fn count_interleaving(run: &RunView<'_, Replica>, checker: &TextChecker) -> Option<Interleaving> {
    let (_, _, text) = live_texts(run).next()?;
    checker.get(run).ok().map(|checker| checker.count_interleaving(&character_ids(text)))
}

/// Builds a list checker from the run's edits, deliveries and texts. An error explains why the run cannot be checked.
fn build_checker(run: &RunView<'_, Replica>) -> Result<ListMonitor, String> {
    let too_long_reason =
        || format!("texts of more than {CHECKED_TEXT_LENGTH_MAX} characters are not checked against the list specification");
    if live_texts(run).any(|(_, _, text)| text.length() > CHECKED_TEXT_LENGTH_MAX) {
        return Err(too_long_reason());
    }
    let mut checker = match run.options.recording.as_deref().filter(|recording| recording.has_precomputed_operations()) {
        Some(recording) => checker_for_recording(recording, &run.options.config).ok_or_else(too_long_reason)?,
        None => ListMonitor::default(),
    };
    let mut delivered_by_replica: ChunkMap<u32, VersionVector> = ChunkMap::new();
    // Records the operations that a replica has received since it last displayed a text.
    let mut record_deliveries = |checker: &mut ListMonitor, replica: u32, version_vector: &VersionVector| {
        let previous = delivered_by_replica.entry(replica).or_default();
        for (origin, count) in version_vector.iter() {
            (previous.count(origin) + 1..=count).for_each(|number| checker.record_delivery(replica, origin.dot(number).to_u64()));
        }
        *previous = version_vector.clone();
    };
    for event in &run.monitor.text_events {
        match event {
            TextEvent::Edited(node, dot, changes) => {
                checker.record_edit(node.0, dot.to_u64(), changes.as_ref().ok_or_else(too_long_reason)?)
            }
            TextEvent::Started(node, version_vector) => {
                // After a start, a replica has only the operations on its disk. Clear its deliveries, then record those again.
                checker.record_restart(node.0, []);
                record_deliveries(&mut checker, node.0, &VersionVector::default());
                record_deliveries(&mut checker, node.0, version_vector);
            }
            TextEvent::Shown(node, version_vector, displayed_ids) => {
                record_deliveries(&mut checker, node.0, version_vector);
                checker.record_list(node.0, displayed_ids);
            }
        }
    }
    for (node, replica, text) in live_texts(run) {
        record_deliveries(&mut checker, node, &replica.version_vector);
        checker.record_list(node, &character_ids(text));
    }
    Ok(checker)
}

/// Builds a list checker from the edits and texts that the authors of a recorded session saw. `None` if a text is too long.
///
/// Each replica plays one author, but may receive edits earlier than that author did. So the checker takes the edits from the
/// recording and then resets every replica. The caller records the simulated run as deliveries only.
fn checker_for_recording(recording: &Recording, config: &CrdtConfig) -> Option<ListMonitor> {
    let (mut checker, mut is_checkable) = (ListMonitor::default(), true);
    recording.replay_offline(config, &mut |author, step, text| {
        is_checkable &= text.length() <= CHECKED_TEXT_LENGTH_MAX;
        if !is_checkable {
            return;
        }
        if !matches!(step, ReplayStep::Received(_)) {
            checker.record_list(author.0, &character_ids(text));
        }
        match step {
            ReplayStep::Received(dot) => checker.record_delivery(author.0, dot.to_u64()),
            ReplayStep::BeforeEdit(edit) => {
                let changes = apply_edits(&mut character_ids(text), edit.dot, &edit.text_edits);
                checker.record_edit(author.0, edit.dot.to_u64(), &changes);
            }
            ReplayStep::AfterEdit => {}
        }
    });
    (0..recording.author_count()).for_each(|author| checker.record_restart(author, []));
    is_checkable.then_some(checker)
}

#[cfg(test)]
mod tests {
    use super::describe_difference;

    #[test]
    fn the_first_difference_is_quoted() {
        assert_eq!(describe_difference("a\u{308}b", "a\u{308}b"), None);
        let difference = |recorded, text| describe_difference(recorded, text).unwrap();
        assert_eq!(difference("abc", "abd"), "at character 2 it has \"d\", but the recorded text has \"c\"");
        assert_eq!(difference("äbc", "äb"), "at character 2 it has \"\", but the recorded text has \"c\"");
    }
}
