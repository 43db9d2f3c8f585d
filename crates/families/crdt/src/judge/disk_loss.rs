//! Uses the simulator's fault records to tell whether a node may have lost durable data, so that checks need not trust the node.

use quorate_engine::NodeId;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::FaultRecord;

/// Whether a fault wiped, corrupted or replaced the disk of `node`. Crashes do not count: they lose only unsynced records.
pub(super) fn was_disk_destroyed(faults: &[FaultRecord], node: NodeId) -> bool {
    faults.iter().any(|record| match &record.planned.fault {
        Fault::Wipe(_) | Fault::Corrupt(..) | Fault::Leave(_) | Fault::Join(_) => record.changed_nodes.nodes().contains(node),
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::fault::{ScheduledFault, UnsyncedTail};
    use quorate_engine::{NodeSet, Time};

    /// The record of a fault that was applied once and affected `changed_nodes`.
    fn applied_fault(fault: Fault, changed_nodes: &NodeSet) -> FaultRecord {
        let mut record = FaultRecord {
            planned: ScheduledFault::new(Time::ZERO, fault),
            times: 1,
            first: Some(Time::ZERO),
            instants: vec![(Time::ZERO, None)],
            template: None,
            touched: changed_nodes.len(),
            changed_nodes: Default::default(),
            messages_lost: 0,
            messages_changed: 0,
            records_lost: 0,
        };
        record.changed_nodes.add(changed_nodes);
        record
    }

    #[test]
    fn only_faults_that_destroy_durable_records_count() {
        let (target, no_nodes) = (NodeSet::one(NodeId(1)), NodeSet::default());
        for (fault, changed_nodes, expected) in [
            (Fault::Wipe(target.clone()), &target, true),
            (Fault::Corrupt(target.clone(), 1), &target, true),
            (Fault::Join(target.clone()), &target, true),
            (Fault::Leave(target.clone()), &target, true),
            (Fault::Wipe(target.clone()), &no_nodes, false),
            (Fault::Crash(target.clone(), UnsyncedTail::Torn), &target, false),
        ] {
            let faults = [applied_fault(fault, changed_nodes)];
            assert_eq!([0, 1].map(|node| was_disk_destroyed(&faults, NodeId(node))), [false, expected], "{faults:?}");
        }
    }
}
