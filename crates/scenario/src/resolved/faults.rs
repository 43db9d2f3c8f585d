//! Serializes `[[faults]]` as JSON. A fault may have a *dynamic target*: a node, such as the current leader, that is looked up
//! during the run.

use super::{JsonTable, as_list, items_and_nodes_json, nodes_json};
use crate::plan::{FaultAction, FaultEntry, Plan};
use crate::text::clocks::ppm_json;
use crate::text::divisions::needs_lists;
use crate::text::latency::random_duration_json;
use crate::text::schema::faults::{BITS, DEGRADE, FLAPPING};
use quorate_engine::fault::{
    Behaviour, Degradation, DynamicTarget, Fault, Partition, TargetSelector, Trigger, TriggerEvent, UnsyncedTail,
};
use quorate_engine::id::NodeSet;
use quorate_engine::time::{Nanos, format_duration, format_signed_duration};
use serde_json::{Value, json};

pub(super) fn faults_json(plan: &Plan) -> Vec<Value> {
    plan.faults.iter().enumerate().map(|(index, entry)| fault_json(entry, plan.fault_range_width(index), plan.nodes)).collect()
}

fn fault_json(entry: &FaultEntry, range_width: Option<Nanos>, node_count: u32) -> Value {
    let earliest = format_duration(entry.at.0);
    let at = match range_width {
        Some(width) => json!({ "uniform": [earliest, format_duration(entry.at.0 + width)] }),
        None => earliest.into(),
    };
    JsonTable::default()
        .with("at", at)
        .with_some("when", entry.trigger.as_ref().map(trigger_json))
        .with_some("for", entry.duration.map(format_duration))
        .with(entry.action.name(), action_json(entry, node_count))
        .into()
}

fn trigger_json(trigger: &Trigger) -> Value {
    let table = JsonTable::default();
    let table = match trigger.event {
        TriggerEvent::Fact(name) => table.with("fact", name),
        TriggerEvent::Sent(kind) => table.with("sent", kind),
        TriggerEvent::Received(kind) => table.with("received", kind),
        TriggerEvent::SyncStarted => table.with("sync", true),
        TriggerEvent::SyncCompleted => table.with("synced", true),
    };
    table
        .with_some("by", trigger.nodes.as_ref().map(nodes_json))
        .with("nth", trigger.occurrence.map_or("every".into(), Value::from))
        .with("after", format_duration(trigger.delay))
        .into()
}

/// Serializes the value of the key that names the fault, such as `crash` or `partition`.
fn action_json(entry: &FaultEntry, node_count: u32) -> Value {
    let FaultAction::Single(fault) = &entry.action else { return "all".into() };
    let target = entry.target.as_ref();
    let set_json = |set: &NodeSet| node_set_json(target, 0, set);
    match fault {
        Fault::Partition(_, partition) => partition_json(entry, partition, node_count),
        Fault::Crash(set, UnsyncedTail::Lost) => set_json(set),
        Fault::Crash(set, UnsyncedTail::Torn) => json!({ "nodes": set_json(set), "tail": "torn" }),
        Fault::Restart(set)
        | Fault::Pause(set)
        | Fault::Resume(set)
        | Fault::Leave(set)
        | Fault::Join(set)
        | Fault::FullDisk(set)
        | Fault::Wipe(set) => set_json(set),
        Fault::Slow(set, factor) | Fault::SlowDisk(set, factor) => {
            json!({ "nodes": set_json(set), "factor": number_from_thousandths(*factor) })
        }
        Fault::Degrade(_, degradation) => degradation_json(target, degradation),
        Fault::Corrupt(set, bits) => JsonTable::default().with("nodes", set_json(set)).with_key(&BITS, bits).into(),
        Fault::ClockJump(set, by) => json!({ "nodes": set_json(set), "by": format_signed_duration(*by) }),
        Fault::Drift(set, ppb) => json!({ "nodes": set_json(set), "ppm": ppm_json(*ppb) }),
        Fault::Byzantine(set, behaviour) => json!({ "nodes": set_json(set), "behaviour": behaviour_json(behaviour) }),
        Fault::Heal(_) | Fault::Mend(_) | Fault::RoomOnDisk(_) | Fault::Honest(_) | Fault::UsualDrift(_) => {
            unreachable!("this fault only ends another fault, so it cannot be an entry of [[faults]]")
        }
    }
}

/// Serializes one of the fault's node sets, including nodes given as an offset from the dynamic target (`"fact:NAME+1"`).
/// `index` is the position of the set within the fault.
fn node_set_json(target: Option<&DynamicTarget>, index: usize, set: &NodeSet) -> Value {
    let Some((target, offsets)) = target.and_then(|target| Some((target, target.members.get(index)?))) else {
        return nodes_json(set);
    };
    let name = match target.selector {
        TargetSelector::LastToState(fact) => format!("fact:{fact}"),
        TargetSelector::TriggeringNode => "there".to_string(),
    };
    let names = offsets.ranges().iter().map(|range| match *range {
        (0, 1) => name.clone(),
        (low, high) if high - low == 1 => format!("{name}+{low}"),
        (low, high) => format!("{name}+{low}..{high}"),
    });
    items_and_nodes_json(names.map(Value::from).collect(), set)
}

fn partition_json(entry: &FaultEntry, partition: &Partition, node_count: u32) -> Value {
    let side_json = |index: usize, set: &NodeSet| node_set_json(entry.target.as_ref(), index, set);
    let table = match partition {
        // This is how the parser represents `isolate` with a dynamic target: the first group has no fixed nodes, and the second
        // group contains all nodes.
        Partition::Groups(groups) if matches!(&groups[..], [target, others] if target.is_empty() && *others == NodeSet::range(0, node_count)) => {
            JsonTable::default().with("isolate", side_json(0, &groups[0]))
        }
        Partition::Groups(groups) => {
            let is_listed = needs_lists(&Vec::from_iter(groups), node_count);
            let sides = groups.iter().enumerate().map(|(index, group)| side_json(index, group));
            let groups: Vec<Value> = sides.map(|side| if is_listed { as_list(side) } else { side }).collect();
            JsonTable::default().with("groups", groups)
        }
        Partition::OneWay(from, to) => JsonTable::default().with("from", side_json(0, from)).with("to", side_json(1, to)),
    };
    table.with_some("flapping", entry.flapping.as_ref().map(FLAPPING.write)).into()
}

fn degradation_json(target: Option<&DynamicTarget>, degradation: &Degradation) -> Value {
    let Degradation { from, to, both_ways, .. } = degradation;
    let side_json = |index: usize, set: &NodeSet| node_set_json(target, index, set);
    let both_sides_have_target = target.is_some_and(|target| target.members[0] == target.members[1]);
    let table = if !both_ways {
        JsonTable::default().with("from", side_json(0, from)).with("to", side_json(1, to))
    } else if from == to && (both_sides_have_target || target.is_none()) {
        JsonTable::default().with("within", side_json(0, from))
    } else if both_sides_have_target {
        // The second side consists of all nodes, including the target. Only "around" can express that.
        JsonTable::default().with("around", side_json(0, from))
    } else {
        JsonTable::default().with("between", json!([side_json(0, from), side_json(1, to)]))
    };
    table.with_section(&DEGRADE, degradation).into()
}

pub(super) fn behaviour_json(behaviour: &Behaviour) -> Value {
    match behaviour {
        Behaviour::Silent | Behaviour::Equivocating => behaviour.name().into(),
        Behaviour::Delaying(by) => json!({ "delaying": random_duration_json(by) }),
        Behaviour::Replaying(probability) => json!({ "replaying": probability.to_f64() }),
        Behaviour::Forging(probability) => json!({ "forging": probability.to_f64() }),
        Behaviour::Twins(period) => json!({ "twins": format_duration(*period) }),
        Behaviour::Falsifying(probability) => json!({ "falsifying": probability.to_f64() }),
    }
}

/// Converts thousandths to a JSON number, using an integer where possible.
pub(super) fn number_from_thousandths(thousandths: u32) -> Value {
    if thousandths.is_multiple_of(1_000) { (thousandths / 1_000).into() } else { (f64::from(thousandths) / 1e3).into() }
}
