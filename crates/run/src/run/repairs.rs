//! Tells whether a fault that lasts to the end of a run is what keeps a check from holding.
//!
//! A released verdict does not say whether it is about liveness, and a protocol need not say how many nodes it needs. So this module
//! repeats the run, ends the lasting faults where it ended, and lets it go on. A check that holds then waited for the repair.

use quorate_engine::convergence::UpdateCoverage;
use quorate_engine::fault::timeline::{Episode, FaultTimeline, Impairment, Obstacle};
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::id::NodeSet;
use quorate_engine::internal::HasAdditions;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::Time;
use quorate_harness::judge::Finding;

const NAMED_MAX: usize = 5;

/// The faults that may have kept a check from holding.
pub(super) struct Repairs {
    /// Why the check is not promised.
    pub(super) reason: String,
    pub(super) faults: Vec<ScheduledFault>,
    /// Whether nodes that are down may be what the protocol waits for.
    has_outage: bool,
}

impl Repairs {
    /// `None` if nothing lasts that prevents progress. A protocol must cope with the loss of a minority or say that it does not,
    /// unless that minority has the only copies of an update. What it says depends on the planned faults, so it cannot
    /// cover the nodes that full disks have stopped.
    pub(super) fn of(outcome: &Outcome, at: Time) -> Option<Repairs> {
        let faults = outcome.faults();
        let outage = describe_outage(outcome);
        let (obstacle, has_outage) = (faults.obstacle(), outage.is_some());
        let needs_restarts = has_outage || obstacle.as_ref().is_some_and(Obstacle::is_cut);
        let liar = || faults.obstacle_among(&[Impairment::Byzantine]).map(|liar| liar.to_string());
        let reason = obstacle.map(|obstacle| obstacle.to_string()).or(outage).or_else(liar)?;
        let crashes = faults.lasting(&[Impairment::Crashed]).filter(|_| needs_restarts);
        let repairs = faults.lasting(Impairment::OBSTACLES).chain(crashes).filter_map(|episode| repair(faults, episode));
        Some(Repairs { reason, faults: repairs.map(|fault| ScheduledFault::new(at, fault)).collect(), has_outage })
    }

    /// Whether only a run can tell if these faults explain the finding. A check that states its findings has marked those about
    /// liveness, and the harness has excused them under an obstacle.
    pub(super) fn may_explain(&self, finding: &Finding) -> bool {
        !self.faults.is_empty() && (!finding.is_stated || finding.is_liveness && self.has_outage)
    }
}

/// Names the nodes that are down at the end, if they may be what the protocol waits for.
pub(super) fn describe_outage(outcome: &Outcome) -> Option<String> {
    let faults = outcome.faults();
    let count = |impairment| faults.lasting(&[impairment]).count() as u32;
    let (crashed_count, member_count) = (count(Impairment::Crashed), faults.node_count() - count(Impairment::Absent));
    let is_stranded =
        |update: &UpdateCoverage| update.owed && update.holders == 0 && !(update.superseded || update.lost || update.gone);
    let down = faults.lasting(&[Impairment::Crashed]).filter_map(|episode| episode.node);
    let stopped = down.filter(|node| outcome.additions().full_disk_stops.contains_key(node));
    let stopped: Vec<String> = stopped.take(NAMED_MAX).map(|node| node.to_string()).collect();
    match crashed_count {
        _ if outcome.convergence.replicated && outcome.convergence.live == 0 => {
            Some("all replicas are down until the end".to_string())
        }
        0 => None,
        _ if 2 * crashed_count >= member_count => Some(format!("{crashed_count} of {member_count} nodes are down until the end")),
        _ if !stopped.is_empty() => Some(format!("full disks have stopped {} until the end", stopped.join(", "))),
        _ => outcome
            .convergence
            .updates
            .iter()
            .any(is_stranded)
            .then(|| "the nodes with an update are down until the end".to_string()),
    }
}

fn repair(faults: &FaultTimeline, episode: &Episode) -> Option<Fault> {
    let node = || episode.node.map(NodeSet::one);
    Some(match (episode.impairment, faults.fault_of(episode)) {
        (_, Some(Fault::Partition(id, _))) => Fault::Heal(*id),
        (_, Some(Fault::Degrade(id, _))) => Fault::Mend(*id),
        (Impairment::Crashed, _) => Fault::Restart(node()?),
        (Impairment::Paused, _) => Fault::Resume(node()?),
        (Impairment::FullDisk, _) => Fault::RoomOnDisk(node()?),
        (Impairment::SlowHost, _) => Fault::Slow(node()?, Fault::NORMAL_SPEED_PERMILLE),
        (Impairment::SlowDisk, _) => Fault::SlowDisk(node()?, Fault::NORMAL_SPEED_PERMILLE),
        _ => return None,
    })
}
