//! Builds the fault sections of a report. Faults are listed individually, or grouped by kind if there are many. A *repair* is an
//! event that ends a fault: a restart, a heal (of a partition) or a mend (of a degraded link).

use crate::report::fault_text;
use crate::report::fault_totals::{FaultResult, FaultTotals, totals_by_kind};
use crate::report::section::{Part, Section};
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::fault::Behaviour;
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::groups::group_in_order;
use quorate_engine::outcome::{FaultRecord, Outcome};
use quorate_engine::time::format_duration;
use quorate_engine::{FactKind, Time};
use quorate_scenario::numbers::{count_with_noun, format_count, format_seconds};
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::faults::ends_another_fault;
use quorate_scenario::units::format_nanos;

/// The maximum number of faults that a section lists one by one.
const FAULTS_LISTED_MAX: usize = 24;

/// Returns the section "Faults injected" and, if needed, the section "Faults without effect".
pub(super) fn sections(plan: &Plan, outcome: &Outcome) -> Vec<Section> {
    let mut section = Section::new("Faults injected");
    let (effective, ineffective) = split_by_effect(outcome);
    let mut rows = network_changes(plan, outcome);
    let merged_faults = merge_equal_faults(&effective, outcome.ended, plan.protocol.facts);
    if merged_faults.len() <= FAULTS_LISTED_MAX {
        rows.extend(merged_faults.iter().map(|(description, totals, _)| describe_faults(description, totals)));
    } else {
        rows.extend(totals_by_kind(effective, outcome.ended).iter().map(|(kind, totals)| describe_faults(kind, totals)));
    }
    if rows.is_empty() {
        let has_commands = plan.protocol.starts_programs && plan.options.iter().any(|(path, _)| path.starts_with("fault."));
        section.add_text(if has_commands { "only commands, which trace --to logs lists" } else { "none" });
    }
    section.parts.extend(timestamped_paragraphs(rows));
    section.parts.extend(
        side_effects(outcome).into_iter().chain(cautions(plan, outcome)).map(|text| Part::Paragraph(" ".repeat(12), text)),
    );
    [section].into_iter().chain(ineffective_section(plan, outcome, &ineffective)).collect()
}

/// What the faults did beyond, or short of, what a reader would assume.
pub(super) fn remarks(plan: &Plan, outcome: &Outcome) -> Option<String> {
    let (_, ineffective) = split_by_effect(outcome);
    let mut parts = [side_effects(outcome), cautions(plan, outcome)].concat();
    let ineffective_count = ineffective.iter().filter(|record| !ends_another_fault(&record.planned.fault)).count();
    if ineffective_count > 0 {
        parts.push(format!("{} without effect", count_with_noun(ineffective_count as u64, "fault")));
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Splits the run's faults into those that had an effect and those that did not.
fn split_by_effect(outcome: &Outcome) -> (Vec<&FaultRecord>, Vec<&FaultRecord>) {
    outcome.strikes.iter().partition(|record| FaultResult::of(record, outcome.ended) == FaultResult::Effective)
}

/// Returns the time and description of each network change that happened before the run ended.
fn network_changes(plan: &Plan, outcome: &Outcome) -> Vec<(Time, String)> {
    let changes = plan.network.changes.iter().filter(|change| change.at < outcome.ended);
    changes.map(|change| (change.at, format!("{change:#}"))).collect()
}

/// Converts rows to paragraphs, sorted by time and labelled with the time.
fn timestamped_paragraphs(mut rows: Vec<(Time, String)>) -> impl Iterator<Item = Part> {
    rows.compact_sort_by_key(|(at, _)| *at);
    rows.into_iter().map(|(at, text)| Part::Paragraph(format!("  {:>8}  ", format_time(at)), text))
}

fn format_time(at: Time) -> String {
    format_seconds(at.seconds())
}

/// Merges faults with the same description, such as the repeated partitions of a flapping link. Returns each description with its
/// totals.
fn merge_equal_faults<'r>(
    records: &[&'r FaultRecord],
    ended: Time,
    facts: &[FactKind],
) -> Vec<(String, FaultTotals, &'r FaultRecord)> {
    let mut groups: Vec<(String, FaultTotals, &'r FaultRecord)> = Vec::new();
    let mut indices = ChunkMap::new();
    for record in records {
        let description = fault_text::describe_injected(record, facts);
        // Heals of different partitions share a description, so this first pass also groups by the ID of the partition. The
        // second pass then merges groups whose first and last injections coincide.
        let fault_id = match record.planned.fault {
            Fault::Heal(fault_id) | Fault::Mend(fault_id) => Some(fault_id),
            _ => None,
        };
        let index = *indices.entry((description.clone(), fault_id)).or_insert(groups.len());
        if index == groups.len() {
            groups.push((description, FaultTotals::default(), record));
        }
        groups[index].1.add(record, ended);
    }
    let mut merged: Vec<(String, FaultTotals, &'r FaultRecord)> = Vec::new();
    let mut indices = ChunkMap::new();
    for (description, totals, record) in groups {
        let index = *indices.entry((description.clone(), totals.first, totals.last)).or_insert(merged.len());
        match merged.get_mut(index) {
            Some((_, existing, _)) => existing.merge(&totals),
            None => merged.push((description, totals, record)),
        }
    }
    merged
}

/// Returns the time of the first injection and a description of the faults' effects.
fn describe_faults(description: &str, totals: &FaultTotals) -> (Time, String) {
    let repetition = match totals.last.filter(|last| totals.injections > 1 && Some(*last) != totals.first) {
        Some(last) => format!(", {} times until {}", format_count(totals.injections), format_time(last)),
        None => String::new(),
    };
    // The first word of a description is the name of the fault. Each affected node counts once, however often it was hit.
    let changed = match description.split([' ', ',']).next() {
        Some("heal") => format!("ended {}", count_with_noun(totals.changed_count, "partition")),
        Some("mend") => format!("ended {}", count_with_noun(totals.changed_count, "degradation")),
        _ => format!("{} affected", count_with_noun(totals.changed_nodes.nodes().len(), "node")),
    };
    let effects: Vec<String> = [changed].into_iter().chain(message_and_record_effects(totals)).collect();
    (totals.first.unwrap_or(Time::ZERO), format!("{description}{repetition}: {}", effects.join(", ")))
}

fn message_and_record_effects(totals: &FaultTotals) -> impl Iterator<Item = String> + use<> {
    let effects = [
        (totals.messages_lost, "message", "lost"),
        (totals.messages_changed, "message", "delayed, duplicated or altered"),
        (totals.records_lost, "record", "lost"),
    ];
    let effects = effects.into_iter().filter(|(count, ..)| *count > 0);
    effects.map(|(count, noun, effect)| format!("{} {effect}", count_with_noun(count, noun)))
}

/// Names the faults that were injected, but did less than a reader would assume.
fn cautions(plan: &Plan, outcome: &Outcome) -> Vec<String> {
    let (changes, protocol) = (outcome.faults().changes(), plan.protocol.0);
    let lies = || {
        let may_lie = |record: &&FaultRecord| matches!(&record.planned.fault, Fault::Byzantine(_, how) if !matches!(how, Behaviour::Twins(_)));
        outcome.strikes.iter().filter(may_lie).filter(|record| record.touched > 0)
    };
    let is_harmless = lies().next().is_some() && lies().all(|record| record.messages_lost + record.messages_changed == 0);
    let starts_later = |since: Time, node| {
        changes.iter().any(|(at, fault)| *at >= since && matches!(fault, Fault::Restart(nodes) if nodes.contains(node)))
    };
    let is_unseen_wipe = |(at, fault): &(Time, Fault)| matches!(fault, Fault::Wipe(nodes) if nodes.iter().all(|node| outcome.faults().is_up(node, *at) && !starts_later(*at, node)));
    let is_early = |(at, fault): &(Time, Fault)| *at == Time::ZERO && matches!(fault, Fault::Byzantine(..) | Fault::Crash(..));
    let is_own_protocol = protocol.has_outside_code && !protocol.starts_programs;
    let has_full_disk = protocol.starts_programs && changes.iter().any(|(_, fault)| matches!(fault, Fault::FullDisk(_)));
    let cautions = [
        (is_harmless, "the byzantine nodes changed no message"),
        (changes.iter().any(is_unseen_wipe), "a wipe shows only at a node's next start, and none followed"),
        (is_own_protocol && changes.iter().any(is_early), "nodes start, and may send, before the faults of 0s"),
        (has_full_disk, "on a full disk only syncs fail, and writes succeed"),
    ];
    cautions.into_iter().filter(|(applies, _)| *applies).map(|(_, caution)| caution.to_string()).collect()
}

/// Describes failures caused by load or clock drift rather than by an injected fault.
fn side_effects(outcome: &Outcome) -> Vec<String> {
    let mut lines = Vec::new();
    if outcome.overflows > 0 {
        lines.push(format!("{} because an inbox was full", count_with_noun(outcome.overflows.into(), "crash")));
    }
    if let withheld @ 1.. = outcome.records_withheld {
        lines.push(format!("{} withheld from recovery", count_with_noun(withheld, "freed record")));
    }
    let mut exceeded_bounds: Vec<_> = outcome.clock_bounds.iter().filter_map(|bound| Some((bound.broken?, bound))).collect();
    exceeded_bounds.compact_sort_by_key(|(at, bound)| (*at, bound.node));
    if let Some((at, first)) = exceeded_bounds.first() {
        let more = match exceeded_bounds.len() - 1 {
            0 => String::new(),
            more => format!("; {} exceeded the bound too", count_with_noun(more as u64, "other clock")),
        };
        lines.push(format!(
            "the clock of {} exceeded its error bound of {} at {} and was off by up to {}{more}",
            first.node,
            format_nanos(first.bound_ns.into()),
            format_time(*at),
            format_duration(first.most_ns)
        ));
    }
    lines
}

/// Lists the faults that had no effect, each with the reason. Groups them by reason if there are many.
fn ineffective_section(plan: &Plan, outcome: &Outcome, ineffective: &[&FaultRecord]) -> Option<Section> {
    // If a fault has a trigger or selects its target during the run, list only its start and omit the matching repair.
    let starts = outcome.strikes.iter().filter(|record| !ends_another_fault(&record.planned.fault));
    let start_keys: ChunkSet<String> = starts.filter_map(|record| pair_key(&record.planned)).collect();
    let is_listed = |record: &&&FaultRecord| {
        !ends_another_fault(&record.planned.fault) || pair_key(&record.planned).is_none_or(|key| !start_keys.contains(&key))
    };
    // Each entry is (scheduled time, description, reason for having no effect).
    let mut listed: Vec<(Time, String, String)> = Vec::new();
    let mut listed_keys = ChunkSet::new();
    let facts = plan.protocol.facts;
    for record in ineffective.iter().filter(is_listed) {
        let mut planned = record.planned.clone();
        planned.fault = record.template.clone().unwrap_or(planned.fault);
        let description = fault_text::describe_planned(&planned, facts);
        // A fault and its repair wait for the same trigger and differ only in the delay. Ignore the delay to list the pair once.
        planned.trigger.iter_mut().for_each(|trigger| trigger.delay = 0);
        let reason = FaultResult::of(record, outcome.ended).reason(&planned).unwrap_or_default();
        if listed_keys.insert((fault_text::describe_planned(&planned, facts), reason.clone(), planned.at)) {
            listed.push((planned.at, description, reason));
        }
    }
    let late_changes = plan.network.changes.iter().filter(|change| change.at >= outcome.ended);
    let late_changes = late_changes.map(|change| (change.at, format!("{change:#}: the run had already ended")));
    let mut rows: Vec<(Time, String)> = if listed.len() <= FAULTS_LISTED_MAX {
        listed.into_iter().map(|(at, description, reason)| (at, format!("{description}: {reason}"))).collect()
    } else {
        let by_reason = group_in_order(listed.into_iter().map(|(at, _, reason)| (reason, at)));
        let describe = |(reason, times): (String, Vec<Time>)| {
            (times[0], format!("{}: {reason}", count_with_noun(times.len() as u64, "fault")))
        };
        by_reason.into_iter().map(describe).collect()
    };
    rows.extend(late_changes);
    let section = Section { heading: "Faults without effect", parts: timestamped_paragraphs(rows).collect() };
    (!section.parts.is_empty()).then_some(section)
}

/// Returns a key that pairs a triggered or targeted fault with the fault that ends it. Returns `None` for other faults.
fn pair_key(scheduled: &ScheduledFault) -> Option<String> {
    let ScheduledFault { at, trigger, target, .. } = scheduled;
    let target = target.as_ref().map(|target| (target.selector, target.number));
    match (trigger, target) {
        (Some(trigger), _) => Some(format!("{at} {:?} {:?} {:?} {target:?}", trigger.event, trigger.nodes, trigger.occurrence)),
        (None, Some(target)) => Some(format!("{target:?}")),
        (None, None) => None,
    }
}
