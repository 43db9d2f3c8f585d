//! The sentences about faults.

use super::join_names;
use crate::node_name;
use crate::program::replica_count;
use crate::twins::twin_of;
use quorate_engine::fault::Behaviour;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::id::NodeSet;
use quorate_engine::time::format_duration;
use quorate_engine::trace::Trace;

/// Describes a fault. Returns `None` for crashes, restarts, pauses and resumes, which are narrated from their trace events.
pub(crate) fn fault_sentence(trace: &Trace, fault: &Fault) -> Option<String> {
    let list_nodes = |nodes: &NodeSet| join_names(nodes.iter().map(|node| node_name(trace, node)));
    Some(match fault {
        Fault::Partition(_, Partition::Groups(groups)) => match &groups[..] {
            [one, other] if one.len() + other.len() == u64::from(replica_count(trace)) && one.without(other) == *one => {
                let (smaller_side, larger_side) = if one.len() <= other.len() { (one, other) } else { (other, one) };
                format!("A partition cuts {} off from {}", list_nodes(smaller_side), list_nodes(larger_side))
            }
            groups => {
                let sides: Vec<String> = groups.iter().map(|group| format!("{{{}}}", list_nodes(group))).collect();
                format!("A partition leaves only these groups connected: {}", sides.join(", "))
            }
        },
        Fault::Partition(_, Partition::OneWay(from, to)) => {
            format!("Messages from {} to {} no longer arrive", list_nodes(from), list_nodes(to))
        }
        Fault::Heal(_) => "The partition heals".to_string(),
        Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_) => return None,
        Fault::Leave(nodes) => format!("The disks of {} are removed with their nodes", list_nodes(nodes)),
        Fault::Join(nodes) => format!("New disks and nodes replace {}", list_nodes(nodes)),
        Fault::Wipe(nodes) => format!("The disks of {} are erased", list_nodes(nodes)),
        Fault::ClockJump(nodes, by_ns) => {
            let direction = if *by_ns < 0 { "back" } else { "ahead" };
            format!("The wall clocks of {} jump {direction} by {}", list_nodes(nodes), format_duration(by_ns.unsigned_abs()))
        }
        Fault::Drift(nodes, ppb) => {
            let direction = if *ppb < 0 { "slower" } else { "faster" };
            format!("The clocks of {} run {} % {direction}", list_nodes(nodes), ppb.unsigned_abs() as f64 / 1e7)
        }
        Fault::UsualDrift(nodes) => format!("The clocks of {} return to their normal rate", list_nodes(nodes)),
        Fault::Byzantine(nodes, Behaviour::Twins(_)) => format!(
            "From now on {} beside {}, with the same identity; each other node and client talks to one copy or to both",
            match join_names(nodes.iter().map(|node| node_name(trace, twin_of(node)))) {
                twin if nodes.len() == 1 => format!("the twin {twin} runs"),
                twins => format!("the twins {twins} run"),
            },
            list_nodes(nodes)
        ),
        Fault::Byzantine(nodes, _) if fault.is_falsifying() => {
            format!("From now on, messages of {} may have a false field", list_nodes(nodes))
        }
        fault => format!("Fault: {fault}"),
    })
}
