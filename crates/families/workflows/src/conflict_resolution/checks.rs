//! The checks of `conflict-resolution`. They compare the disks with the clients' requests and answers.

use super::answers::answers_true;
use super::document::{Item, Version};
use super::losses::Losses;
use super::message::Fact;
use super::node::Node;
use super::object::Action;
use super::options::{OldSchema, Settings, Strategy};
use super::specification::{Replay, Write, specified_value};
use crate::log_audit::{Audited, ensure};
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::trace::list_briefly;

pub(super) const STRATEGY_FOLLOWED: CheckInfo = CheckInfo::new(
    "strategy-followed",
    "each version is its client's edit of what the strategy makes of the versions that it replaces",
);
const EDITS_KEPT: CheckInfo =
    CheckInfo::new("edits-kept", "no item vanishes unless an edit removes it, and no removed item returns");
pub(super) const SITES_AGREE: CheckInfo =
    CheckInfo::new("sites-agree", "in the end, every site has the value that the strategy makes of all versions");
pub(super) const ANSWERS_TRUE: CheckInfo = CheckInfo::new(
    "answers-true",
    "acknowledged edits are written, at most once a site, and refused ones are not; reads include their own site's writes",
);
pub(super) const CAUSAL_TIMESTAMPS: CheckInfo =
    CheckInfo::new("causal-timestamps", "a version has a higher timestamp than those that it replaces");
pub(super) const SCHEMA_KEPT: CheckInfo =
    CheckInfo::new("schema-kept", "no document returns to an older schema, and old edits are migrated only if that is allowed");
pub(super) const POLICY_OBEYED: CheckInfo =
    CheckInfo::new("policy-obeyed", "edits of protected keys and merges of escalated conflicts follow the operator's approval");
pub(super) const CHECKS: &[CheckInfo] =
    &[STRATEGY_FOLLOWED, EDITS_KEPT, SITES_AGREE, ANSWERS_TRUE, CAUSAL_TIMESTAMPS, SCHEMA_KEPT, POLICY_OBEYED];

pub(super) fn judge(
    run: &RunView<'_, Node>,
    outcome: &Outcome,
    replay: &Replay<'_>,
    losses: &Losses<'_>,
) -> [(CheckInfo, Finding); 7] {
    let each_write = |rule: &dyn Fn(&Write<'_>) -> Audited| {
        replay.writes.iter().find_map(|write| Some(wrong_write(run, write.version, &rule(write).err()?))).into_finding()
    };
    [
        (STRATEGY_FOLLOWED, each_write(&|write| strategy_followed(run, write).and_then(|()| vector_is_true(write)))),
        (EDITS_KEPT, edits_kept(run.options.strategy, losses)),
        (SITES_AGREE, sites_agree(run, replay)),
        (ANSWERS_TRUE, answers_true(run, outcome, replay).into_finding()),
        (CAUSAL_TIMESTAMPS, each_write(&causal_timestamps)),
        (SCHEMA_KEPT, each_write(&|write| schema_kept(run.options, write))),
        (POLICY_OBEYED, each_write(&|write| policy_obeyed(run.options, write))),
    ]
}

/// `fault` completes the sentence "n1 writes ITEMS to key 0".
fn wrong_write(run: &RunView<'_, Node>, version: &Version, fault: &str) -> Finding {
    let author = version.dot.author;
    let is_its_fact =
        |fact: &Fact| matches!(*fact, Fact::Wrote { key, number, .. } if (key, number) == (version.key, version.dot.number));
    let fact = run.facts.iter().rfind(|(_, node, fact)| *node == author && is_its_fact(fact));
    let evidence = format!("{author} writes {} to key {} {fault}", list(&version.items), version.key);
    match fact {
        Some((at, ..)) => Finding::violated(format!("at {at} on {author}: {evidence}")).on(author).at(*at),
        None => Finding::violated(evidence),
    }
}

pub(super) fn list(items: &[Item]) -> String {
    format!("[{}]", list_briefly(items.iter().map(|item| item.value)))
}

fn strategy_followed(run: &RunView<'_, Node>, Write { version, replaced, .. }: &Write<'_>) -> Audited {
    let options = run.options;
    let request = version.origin.map(|(operation, _)| run.client_calls[operation.index()].0);
    ensure!(request.is_none_or(|request| request.key == version.key), "for a request about another key");
    ensure!(options.strategy != Strategy::Reject || version.dot.author == options.home(version.key), "outside its home site");
    let before = specified_value(options.strategy, replaced);
    let (kept_count, added) = match request.map(|request| request.action) {
        Some(Action::Add(value)) => {
            (before.len().min(options.items_max as usize - 1), Some(Item { value, added_by: version.dot }))
        }
        Some(Action::Remove) => (before.len().saturating_sub(1), None),
        Some(Action::Read) | None => (before.len(), None),
    };
    let (removed, kept) = before.split_at(before.len() - kept_count);
    let mut expected = [kept, added.as_slice()].concat();
    expected.compact_sort();
    ensure!(version.items == expected, "instead of {}; the document was {}", list(&expected), list(&before));
    ensure!(version.removed == removed, "and claims to remove {} from {}", list(&version.removed), list(&before));
    Ok(())
}

/// The other checks rely on the vectors.
fn vector_is_true(Write { version, replaced, .. }: &Write<'_>) -> Audited {
    let mut expected = VersionVector::default();
    replaced.iter().for_each(|sibling| expected.merge(&sibling.vector));
    let number = expected.increment(version.dot.author);
    ensure!(
        (&version.vector, version.dot.number) == (&expected, number),
        "with the vector {:?}, not {expected:?}",
        version.vector
    );
    Ok(())
}

fn causal_timestamps(Write { version, replaced, .. }: &Write<'_>) -> Audited {
    for Version { stamp, dot, .. } in replaced {
        ensure!(
            *stamp < version.stamp,
            "with the timestamp {:?}, over a version by {} with {stamp:?}",
            version.stamp,
            dot.author
        );
    }
    Ok(())
}

fn schema_kept(options: &Settings, Write { version, replaced, .. }: &Write<'_>) -> Audited {
    let before = replaced.iter().map(|sibling| sibling.schema).max().unwrap_or(0);
    let submitted = version.origin.map_or(before, |(_, gateway)| options.schema_of(gateway));
    let expected = before.max(submitted);
    ensure!(version.schema == expected, "in schema {} instead of {expected}", version.schema);
    ensure!(submitted >= before || options.old_schema == OldSchema::Migrate, "instead of rejecting the edit's old schema");
    Ok(())
}

fn policy_obeyed(options: &Settings, Write { version, replaced, was_approved, .. }: &Write<'_>) -> Audited {
    let is_merge = version.origin.is_none();
    let needs_approval = is_merge || version.key < options.protected_keys;
    ensure!(*was_approved || !needs_approval, "without the operator's approval");
    ensure!(is_merge || options.strategy != Strategy::Escalate || replaced.len() <= 1, "before the operator has merged it");
    Ok(())
}

fn edits_kept(strategy: Strategy, losses: &Losses<'_>) -> Finding {
    let first = |lost: &[(Item, &Version)], edit: &str, fate: &str| match lost.first() {
        Some((item, version)) => {
            Err(format!("{} {edit} item {item:?} of key {}, but it {fate}", version.dot.author, version.key))
        }
        None => Ok(()),
    };
    let (additions, removals) = (first(&losses.additions, "added", "vanished"), first(&losses.removals, "removed", "returned"));
    match strategy {
        Strategy::Crdt | Strategy::Reject | Strategy::Escalate => additions.and(removals).into_finding(),
        Strategy::Union if additions.is_err() => additions.into_finding(),
        Strategy::Intersection if removals.is_err() => removals.into_finding(),
        _ => additions.and(removals).into_finding().unless(Some("the strategy discards such edits in a conflict")),
    }
}

fn sites_agree(run: &RunView<'_, Node>, replay: &Replay<'_>) -> Finding {
    let mut excused = Ok(());
    for (&key, siblings) in &replay.last_siblings {
        let finding = owners_have(run, key, &specified_value(run.options.strategy, siblings));
        if siblings.iter().any(|sibling| run.replicas[sibling.dot.author.index()].is_none()) {
            excused = excused.and(finding);
        } else if finding.is_err() {
            return Finding::stalled_if(finding.err());
        }
    }
    Finding::stalled_if(excused.err()).unless(Some("the author of a version stays down"))
}

fn owners_have(run: &RunView<'_, Node>, key: u32, expected: &[Item]) -> Audited {
    for owner in run.options.owners(key) {
        let Some(node) = &run.replicas[owner.index()] else { continue };
        let actual = node.documents.get(&key).map(|document| document.value(run.options)).unwrap_or_default();
        ensure!(
            actual == expected,
            "{owner} ends with {} for key {key}, but all versions give {}",
            list(&actual),
            list(expected)
        );
    }
    Ok(())
}
