//! Describes faults for text reports. Node ranges are inclusive. A node that was selected during the run is described by its
//! role, such as "the leader". A *repair* is an event that ends a fault, such as a restart.

use super::fault_totals::ends_another_fault;
use quorate_engine::FactKind;
use quorate_engine::collections::ChunkSet;
use quorate_engine::fault::{DynamicTarget, Fault, ScheduledFault, TargetSelector};
use quorate_engine::id::NodeSet;
use quorate_engine::outcome::FaultRecord;
use quorate_scenario::plan::{FaultAction, FaultEntry};

/// Describes an injected fault and the nodes that it hit. `facts` lists the statements that the protocol's nodes can make about
/// themselves, such as "elected"; a fault can select its target by such a statement.
pub fn describe_injected(record: &FaultRecord, facts: &[FactKind]) -> String {
    // `fault` holds the most recently selected nodes; `template` is the fault as written in the scenario.
    let ScheduledFault { target, fault, .. } = &record.planned;
    let (Some(target), Some(template)) = (target, &record.template) else { return describe_planned(&record.planned, facts) };
    let hit_nodes: ChunkSet<u32> = record.instants.iter().filter_map(|(_, selected)| Some(selected.as_ref()?.0)).collect();
    let hit_nodes = NodeSet::from_ranges(hit_nodes.into_iter().map(|node| (node, node + 1)));
    // For a repair, do not name the role: the role may have moved to another node since the fault began.
    let role = if ends_another_fault(fault) { "the same node".to_string() } else { describe_selector(target.selector, facts) };
    // A repeated fault may have hit a different node each time.
    let description = match hit_nodes.len() {
        0 | 1 if ends_another_fault(fault) => fault.describe(describe_fixed_set),
        0 | 1 if fault.affected_nodes() == Some(&hit_nodes) => format!("{} ({role})", fault.describe(describe_fixed_set)),
        0 | 1 => format!("{} ({role}: {hit_nodes:#})", fault.describe(describe_fixed_set)),
        _ => {
            format!("{} ({hit_nodes:#} in turn)", template.describe(|index, set| describe_dynamic_set(target, &role, index, set)))
        }
    };
    with_trigger(description, &record.planned)
}

/// Describes a fault as scheduled. Nodes that are chosen during the run are named by their role.
pub fn describe_planned(scheduled: &ScheduledFault, facts: &[FactKind]) -> String {
    let description = match &scheduled.target {
        None => scheduled.fault.describe(describe_fixed_set),
        Some(target) => {
            let role = describe_selector(target.selector, facts);
            scheduled.fault.describe(|index, set| describe_dynamic_set(target, &role, index, set))
        }
    };
    with_trigger(description, scheduled)
}

fn with_trigger(description: String, scheduled: &ScheduledFault) -> String {
    scheduled.trigger.as_ref().map_or(description.clone(), |trigger| format!("{description} when {trigger:#}"))
}

fn describe_fixed_set(_: usize, set: &NodeSet) -> String {
    format!("{set:#}")
}

/// Describes the role that selects a target, such as "the leader".
fn describe_selector(selector: TargetSelector, facts: &[FactKind]) -> String {
    match selector {
        TargetSelector::LastToState(name) if facts.iter().any(|fact| fact.leads && fact.name == name) => "the leader".to_string(),
        TargetSelector::LastToState(name) => format!("the last node to state \"{name}\""),
        TargetSelector::TriggeringNode => "the triggering node".to_string(),
    }
}

/// Describes node set `index` of a fault with a dynamic target: first the members given as offsets from the selected node (`the
/// leader +1`), then the fixed nodes in `set`.
fn describe_dynamic_set(target: &DynamicTarget, role: &str, index: usize, set: &NodeSet) -> String {
    let offsets = target.members.get(index).map_or(&[][..], NodeSet::ranges);
    let describe_offsets = |range: &(u32, u32)| match *range {
        (0, 1) => role.to_string(),
        (low, high) if high - low == 1 => format!("{role} +{low}"),
        (low, high) => format!("{role} +{low} to +{}", high - 1),
    };
    let mut parts: Vec<String> = offsets.iter().map(describe_offsets).collect();
    match set.len() {
        0 => {}
        // The selected node is excluded from the groups that do not name it, so call their members "others".
        2.. if offsets.is_empty() => parts.push(format!("others of {set:#}")),
        _ => parts.push(format!("{set:#}")),
    }
    parts.join(", ")
}

/// Describes a fault without its time.
pub fn describe_fault(entry: &FaultEntry, facts: &[FactKind]) -> String {
    // The IDs of `Heal` and `Mend` are placeholders.
    let fault = match &entry.action {
        FaultAction::Single(fault) => fault.clone(),
        FaultAction::HealAll => Fault::Heal(0),
        FaultAction::MendAll => Fault::Mend(0),
    };
    describe_planned(&ScheduledFault { at: entry.at, trigger: entry.trigger.clone(), target: entry.target.clone(), fault }, facts)
}
