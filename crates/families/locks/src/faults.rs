//! Looks up the injected faults that the checks must know about: crashes, disk corruption and clock drift.

use super::renewal::RenewingNode;
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::Outcome;

/// The crashes, corruptions and drift changes that took effect in one run, in chronological order.
pub(super) struct NodeFaults(Vec<(Time, Fault)>);

impl NodeFaults {
    pub(super) fn collect(outcome: &Outcome, node_count: u32) -> NodeFaults {
        let is_relevant =
            |fault: &Fault| matches!(fault, Fault::Crash(..) | Fault::Leave(_) | Fault::Corrupt(..) | Fault::Drift(..));
        let mut faults = Vec::new();
        // `strikes` has one record per planned fault, and `touched > 0` means that the fault took effect.
        for record in outcome.strikes.iter().filter(|record| record.touched > 0 && is_relevant(&record.planned.fault)) {
            faults.extend(record.instants.iter().map(|&(at, target)| (at, record.fault_at(target, node_count))));
        }
        faults.compact_sort_by_key(|(at, _)| *at);
        NodeFaults(faults)
    }

    fn affecting(&self, node: NodeId) -> impl Iterator<Item = &(Time, Fault)> {
        self.0.iter().filter(move |(_, fault)| fault.affected_nodes().is_some_and(|nodes| nodes.contains(node)))
    }

    pub(super) fn next_crash(&self, node: NodeId, since: Time) -> Option<Time> {
        let mut crashes = self.affecting(node).filter(|(_, fault)| matches!(fault, Fault::Crash(..) | Fault::Leave(_)));
        crashes.find(|(at, _)| *at >= since).map(|(at, _)| *at)
    }

    pub(super) fn first_corruption(&self, node: NodeId) -> Option<Time> {
        self.affecting(node).find(|(_, fault)| matches!(fault, Fault::Corrupt(..))).map(|(at, _)| *at)
    }

    /// An upper bound on how fast the node's clock ran: the option `drift-ppm`, or the clock's peak drift if that is higher.
    pub(super) fn drift_ppm_max(&self, run: &RunView<'_, RenewingNode>, node: NodeId) -> u64 {
        let injected_drifts_ppb =
            self.affecting(node).filter_map(|(_, fault)| if let Fault::Drift(_, ppb) = fault { Some(*ppb) } else { None });
        let drift_ppb_max = injected_drifts_ppb.fold(run.job.setup.usual_drift(node), i64::max);
        u64::try_from(drift_ppb_max).unwrap_or(0).div_ceil(1_000).max(run.options.drift_ppm)
    }
}
