//! Builds the runs that tell whether the faults that last to the end of a run keep a check from holding: one in which those faults
//! end where the run ended, and one that never has them.

use quorate_engine::convergence::UpdateCoverage;
use quorate_engine::fault::timeline::{Episode, FaultTimeline, Impairment, Obstacle};
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::id::NodeSet;
use quorate_engine::outcome::{FaultRecord, Outcome};
use quorate_engine::random::Probability;
use quorate_engine::setup::{Extension, Setup};
use quorate_harness::liveness::{TOLERATED_LOSS, lossy_links};

const NAMED_MAX: usize = 5;

/// The lasting faults to take away.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Cuts, pauses, full disks, and the crashes of nodes that the protocol may need.
    Obstacles,
    /// Delay, slowness and partial loss, which includes the heavy loss of links without a fault.
    Hindrances,
    All,
}

pub(super) struct Repairs<'a> {
    setup: &'a Setup,
    outcome: &'a Outcome,
    scope: Scope,
    episodes: Vec<&'a Episode>,
}

impl<'a> Repairs<'a> {
    pub(super) fn of(setup: &'a Setup, outcome: &'a Outcome, scope: Scope) -> Repairs<'a> {
        let faults = outcome.faults();
        let is_in_scope = |episode: &&Episode| match scope {
            Scope::Obstacles => !faults.is_hindrance(episode),
            Scope::Hindrances => faults.is_hindrance(episode),
            Scope::All => true,
        };
        let needs_restarts = describe_outage(outcome).is_some() || faults.obstacle().as_ref().is_some_and(Obstacle::is_cut);
        let crashes = faults.lasting(&[Impairment::Crashed]).filter(|_| needs_restarts);
        let episodes = faults.lasting(Impairment::DISTURBANCES).chain(crashes).filter(is_in_scope).collect();
        Repairs { setup, outcome, scope, episodes }
    }

    /// Adds the crashes of a minority. `None` if there are none.
    pub(super) fn with_all_crashes(mut self) -> Option<Repairs<'a>> {
        let has_crashes = self.episodes.iter().any(|episode| episode.impairment == Impairment::Crashed);
        let count_before = self.episodes.len();
        self.episodes.extend(self.outcome.faults().lasting(&[Impairment::Crashed]).filter(|_| !has_crashes));
        (self.episodes.len() > count_before).then_some(self)
    }

    /// Whether no fault is left to end.
    pub(super) fn is_empty(&self) -> bool {
        self.episodes.iter().all(|episode| repair(self.outcome.faults(), episode).is_none())
    }

    /// The changes with which the faults end where the run has stopped.
    pub(super) fn at_end(&self) -> Extension {
        let repairs = self.episodes.iter().filter_map(|episode| repair(self.outcome.faults(), episode)).collect();
        Extension { repairs, lifts_losses: self.lifts_losses(), ..Extension::default() }
    }

    /// The setup without the faults.
    pub(super) fn without_faults(&self) -> Setup {
        let (faults, mut setup) = (self.outcome.faults(), self.setup.clone());
        let mut is_kept = self.outcome.strikes.iter().map(|record| !self.episodes.iter().any(|episode| began(record, episode)));
        setup.faults.retain(|_| is_kept.next().expect("each fault has a record"));
        // The setup does not list the faults of a preset, so these end at once. A restart would not undo a crash.
        for episode in self.episodes.iter().filter(|episode| episode.impairment != Impairment::Crashed) {
            setup.faults.extend(repair(faults, episode).map(|fault| ScheduledFault::new(episode.period.from + 1, fault)));
        }
        let lifts_losses = self.lifts_losses();
        for link in &mut setup.network.links {
            let is_mended = if link.loss.is_always() { self.scope != Scope::Hindrances } else { lifts_losses };
            if is_mended {
                link.loss = Probability::never();
                link.bursts = None;
                link.corruption = None;
            }
        }
        setup
    }

    fn lifts_losses(&self) -> bool {
        self.scope != Scope::Obstacles && has_heavy_loss(self.setup)
    }
}

/// Whether the links lose so many messages without a fault, though not all, that a run cannot wait for a protocol that repeats them.
pub(super) fn has_heavy_loss(setup: &Setup) -> bool {
    lossy_links(setup, TOLERATED_LOSS).is_some()
}

/// Names the nodes that are down at the end, if they may be what the protocol waits for. A protocol must cope with the loss of a
/// minority or say that it does not, unless that minority has the only copies of an update. What it says depends on the planned
/// faults, so it cannot cover the nodes that full disks have stopped.
pub(super) fn describe_outage(outcome: &Outcome) -> Option<String> {
    let faults = outcome.faults();
    let count = |impairment| faults.lasting(&[impairment]).count() as u32;
    let (crashed_count, member_count) = (count(Impairment::Crashed), faults.node_count() - count(Impairment::Absent));
    let is_stranded =
        |update: &UpdateCoverage| update.owed && update.holders == 0 && !(update.superseded || update.lost || update.gone);
    let down = faults.lasting(&[Impairment::Crashed]).filter_map(|episode| episode.node);
    let stopped = down.filter(|node| outcome.full_disk_stops.contains_key(node));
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

/// Whether the recorded fault began the episode.
fn began(record: &FaultRecord, episode: &Episode) -> bool {
    let has_node = episode.node.is_none_or(|node| record.changed_nodes.nodes().contains(node));
    let is_at_start = record.instants.iter().any(|(at, _)| *at == episode.period.from);
    record.planned.fault.name() == episode.impairment.name() && has_node && is_at_start
}
