//! The checks of `obligations`.

use super::REGISTRY;
use super::history::{Entry, Head};
use super::message::Record;
use super::node::Node;
use super::object::Response;
use super::timeline::Timeline;
use crate::log_audit::{Audited, ensure};
use quorate::prelude::*;
use quorate_engine::outcome::{Outcome, StopReason};

pub(super) const HONOURED: CheckInfo =
    CheckInfo::new("obligations-honoured", "every obligation whose grace period has ended is done in the end");
pub(super) const DONE_ONCE: CheckInfo = CheckInfo::new("done-once", "no obligation takes effect twice");
pub(super) const NEVER_EARLY: CheckInfo = CheckInfo::new(
    "never-early",
    "in true time, no obligation takes effect before it is due, or is escalated before its grace period ends",
);
pub(super) const ONE_WORKER: CheckInfo =
    CheckInfo::new("one-worker", "only one worker gets an obligation until the visibility timeout after its due time");
pub(super) const MISSED_ESCALATES: CheckInfo =
    CheckInfo::new("missed-escalates", "the recipient gets an escalation for every obligation that was not done in time");
pub(super) const HISTORY_IMMUTABLE: CheckInfo = CheckInfo::new(
    "history-immutable",
    "every audit sees a prefix of the registry's final history that includes earlier audits, and no entry is backdated",
);
pub(super) const CHECKS: &[CheckInfo] = &[HONOURED, DONE_ONCE, NEVER_EARLY, ONE_WORKER, MISSED_ESCALATES, HISTORY_IMMUTABLE];

/// The time up to which the run shows what happens. Nothing follows a run that has no events left.
pub(super) fn horizon(outcome: &Outcome) -> Time {
    if outcome.stopped == StopReason::Quiet { Time::NEVER } else { outcome.ended }
}

pub(super) fn judge(run: &RunView<'_, Node>, outcome: &Outcome, timelines: &[Timeline]) -> [(CheckInfo, Finding); 6] {
    let options = run.options;
    let missed = || timelines.iter().filter(|timeline| timeline.is_missed(options.grace, horizon(outcome)));
    let is_down = |node: NodeId| run.replicas[node.index()].is_none();
    let outage = (is_down(REGISTRY) || is_down(options.recipient())).then_some("the registry or the recipient stays down");
    let no_worker = (1..=options.worker_count()).map(NodeId).all(is_down).then_some("all workers stay down");
    let repeats = (!options.idempotent_recipient).then_some("the recipient is not idempotent");
    let mut all_honoured = Finding::stalled_if(missed().try_for_each(honoured).err()).unless(outage.or(no_worker));
    if !timelines.is_empty() && missed().next().is_none() && timelines.iter().all(|timeline| timeline.done.is_none()) {
        all_honoured = Finding::undecided("the run ended before any obligation was done or missed; raise duration");
    }
    let each = |rule: &dyn Fn(&Timeline) -> Option<Finding>| timelines.iter().find_map(rule).into_finding();
    let escalations = Finding::stalled_if(missed().try_for_each(|timeline| escalated(timeline, options.grace)).err());
    [
        (HONOURED, all_honoured),
        (DONE_ONCE, each(&done_once).unless(repeats)),
        (NEVER_EARLY, each(&|timeline| never_early(timeline, options.grace))),
        (ONE_WORKER, each(&|timeline| one_worker(timeline, options.visibility_timeout))),
        (MISSED_ESCALATES, escalations.unless(outage)),
        (HISTORY_IMMUTABLE, durable_heads(run).and_then(|heads| audits_match(run, outcome, &heads)).into_finding()),
    ]
}

fn honoured(Timeline { id, due, done, .. }: &Timeline) -> Audited {
    ensure!(done.is_some(), "obligation {id} was due at {due}, and was never done");
    Ok(())
}

fn done_once(Timeline { id, due, last_effect, effect_count, .. }: &Timeline) -> Option<Finding> {
    if *effect_count <= 1 {
        return None;
    }
    let evidence = format!("obligation {id}, due at {due}, took effect {effect_count} times");
    Some(match last_effect {
        Some(at) => Finding::violated(format!("{evidence}, last at {at}")).at(*at),
        None => Finding::violated(evidence),
    })
}

fn never_early(timeline: &Timeline, grace: Nanos) -> Option<Finding> {
    let Timeline { id, due, done, escalated, .. } = *timeline;
    if let Some(at) = done.filter(|at| timeline.clearly_precedes(*at, due)) {
        return Some(Finding::violated(format!("obligation {id} took effect at {at}, but was not due until {due}")).at(at));
    }
    let at = escalated.filter(|at| timeline.clearly_precedes(*at, due + grace))?;
    Some(Finding::violated(format!("obligation {id} was escalated at {at}, but had time until {}", due + grace)).at(at))
}

fn one_worker(timeline: &Timeline, visibility_timeout: Nanos) -> Option<Finding> {
    let &(_, first) = timeline.assignments.first()?;
    let &(at, second) = timeline.assignments.iter().find(|(_, worker)| *worker != first)?;
    let (id, until) = (timeline.id, timeline.due + visibility_timeout);
    let describe = || format!("at {at} on {second}: {second} gets obligation {id}, which {first} holds until {until}");
    timeline.clearly_precedes(at, until).then(|| Finding::violated(describe()).on(second).at(at))
}

fn escalated(timeline: &Timeline, grace: Nanos) -> Audited {
    let (id, deadline) = (timeline.id, timeline.due + grace);
    ensure!(timeline.is_escalation_received, "obligation {id} was not done by {deadline}, but no escalation arrived");
    Ok(())
}

/// The head of each prefix of the history on the registry's disk.
fn durable_heads(run: &RunView<'_, Node>) -> Result<Vec<Head>, String> {
    let (mut heads, mut last_date) = (vec![Head::default()], None);
    for (_, record) in &run.monitor.0 {
        let Record::Entry(entry @ Entry { date, .. }) = record else { continue };
        let (number, before) = (heads.len(), last_date.replace(date).unwrap_or(date));
        ensure!(before <= date, "entry {number} of the history is dated {date:?}, but follows one dated {before:?}");
        heads.push(heads[number - 1].followed_by(entry));
    }
    Ok(heads)
}

fn audits_match(run: &RunView<'_, Node>, outcome: &Outcome, heads: &[Head]) -> Audited {
    // (time, whether the audit ends, the length that it saw)
    let mut events = Vec::new();
    for ((_, response), operation) in run.client_calls.iter().zip(&outcome.operations) {
        let (Some(Response::History(head)), Some(began), Some(ended)) = (response, operation.invoked(), operation.completed())
        else {
            continue;
        };
        let length = head.length;
        ensure!(
            heads.get(length as usize) == Some(head),
            "the audit at {ended} saw {length} entries, but not the first {length} that were logged"
        );
        events.extend([(began, false, length), (ended, true, length)]);
    }
    events.compact_sort();
    let mut longest = 0;
    for (at, is_end, length) in events {
        if is_end {
            longest = length.max(longest);
        } else {
            ensure!(length >= longest, "the audit at {at} saw {length} entries, but an earlier one saw {longest}");
        }
    }
    Ok(())
}
