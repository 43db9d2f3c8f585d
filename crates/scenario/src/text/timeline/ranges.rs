//! Checks that the timeline is valid for every time that a seed may draw for a fault.

use crate::plan::{FaultAction, FaultEntry, TimelineEvent};
use crate::text::error::ParseResult;
use crate::text::faults::ParsedFault;
use quorate_engine::fault::Fault;
use quorate_engine::id::NodeSet;

/// `events` are in order, each at its earliest time.
pub(super) fn require_fixed_order(entries: &[ParsedFault<'_>], events: &[TimelineEvent]) -> ParseResult<()> {
    for (position, event) in events.iter().enumerate() {
        let parsed = &entries[event.entry_index];
        let latest = event.delayed(parsed.range_width);
        let mut passed = events[position + 1..].iter().take_while(|other| **other < latest);
        let conflicts = |other: &&TimelineEvent| {
            other.entry_index != event.entry_index && depend_on_order(&parsed.entry, &entries[other.entry_index].entry)
        };
        let Some(other) = passed.find(conflicts) else { continue };
        let message = format!(
            "this fault may {} before or after the {} of \"{}\" at {}, but their order must be the same in all seeds",
            phase(event),
            phase(other),
            entries[other.entry_index].entry.action.name(),
            other.at
        );
        let help = "narrow the range, or end the fault with \"for\"; [nemesis] draws faults in any order";
        return Err(parsed.time_value.problem(message).with_help(help));
    }
    Ok(())
}

fn phase(event: &TimelineEvent) -> &'static str {
    if event.is_start { "start" } else { "end" }
}

/// What a fault changes.
#[derive(PartialEq)]
enum Subject<'a> {
    Partitions,
    Degradations,
    /// `None` if only the run shows what happens to which nodes.
    Nodes(Option<&'a NodeSet>),
}

fn subject(entry: &FaultEntry) -> Subject<'_> {
    match &entry.action {
        FaultAction::HealAll | FaultAction::Single(Fault::Partition(..)) => Subject::Partitions,
        FaultAction::MendAll | FaultAction::Single(Fault::Degrade(..)) => Subject::Degradations,
        FaultAction::Single(_) if entry.target.is_some() || entry.trigger.is_some() => Subject::Nodes(None),
        FaultAction::Single(fault) => Subject::Nodes(fault.affected_nodes()),
    }
}

fn depend_on_order(first: &FaultEntry, second: &FaultEntry) -> bool {
    match (subject(first), subject(second)) {
        (Subject::Nodes(Some(first)), Subject::Nodes(Some(second))) => first.without(second).len() < first.len(),
        (Subject::Nodes(_), Subject::Nodes(_)) => true,
        (first, second) => first == second,
    }
}
