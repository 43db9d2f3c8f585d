//! The conditions on a run that several protocols of the family need for progress.

use crate::checks::{AGREEMENT, BroadcastActor};
use quorate::options::conditions::{Condition, Scope, custom, is};
use quorate::prelude::{NodeId, Report, RunView};
use quorate::run::CONVERGES;
use quorate_engine::NodeSet;
use quorate_engine::fault::Fault;
use quorate_engine::setup::{Link, Setup};

/// A protocol retransmits, or has no need to.
pub(crate) fn messages_arrive() -> Condition {
    is("links", "made").or(custom("a run without faults and lost messages", |scope| {
        let Setup { faults, network, .. } = scope.job.setup;
        let mut links = network.links.iter();
        faults.is_empty() && links.all(|link| link.loss.is_never() && link.bursts.is_none() && link.corruption.is_none())
    }))
}

pub(crate) fn all_survive() -> Condition {
    custom("all nodes up at the end, with their disks", |scope| lost_node_count(scope) == 0)
}

pub(crate) fn majority_survives() -> Condition {
    custom("a majority of nodes that keep their disks and are up at the end", |scope| {
        2 * lost_node_count(scope) < u64::from(scope.job.setup.nodes)
    })
}

/// Excuses the stalls of a protocol that promises progress only if [`all_survive`].
pub(crate) fn excuse_loss_of_any<A: BroadcastActor>(run: &RunView<'_, A>, report: &mut Report) {
    if lost_nodes(run).next().is_some() {
        excuse_stalls(report, "each delivery waits for every process, and one is down at the end or has lost its disk");
    }
}

/// The same for [`majority_survives`]. Crashes alone are left to the longer runs, which try whether restarts cure the stall.
pub(crate) fn excuse_loss_of_majority<A: BroadcastActor>(run: &RunView<'_, A>, report: &mut Report) {
    let is_for_good = lost_nodes(run).any(|node| report.outcome.faults().has_lost_disk(node));
    if is_for_good && 2 * lost_nodes(run).count() >= run.replicas.len() {
        excuse_stalls(report, "each delivery waits for a majority, and no majority is up at the end with its disks");
    }
}

fn lost_nodes<A: BroadcastActor>(run: &RunView<'_, A>) -> impl Iterator<Item = NodeId> {
    let nodes = (0..).map(NodeId).zip(run.replicas.iter());
    nodes.filter(|(_, process)| process.as_ref().is_none_or(A::has_withdrawn)).map(|(node, _)| node)
}

fn excuse_stalls(report: &mut Report, reason: &str) {
    for check in [AGREEMENT, CONVERGES.name] {
        report.revise(check, |finding| finding.stalled_unless(Some(reason)));
    }
}

/// An upper bound on the nodes that lose their disks or stay down.
pub(crate) fn lost_node_count(scope: &Scope<'_>) -> u64 {
    let setup = scope.job.setup;
    let (mut down, mut damaged) = (NodeSet::default(), NodeSet::default());
    // Only the run tells which nodes the faults with a target hit.
    let (mut targets_down, mut targets_damaged) = (0, 0);
    for scheduled in setup.faults.iter().filter(|scheduled| scheduled.at.0 < setup.duration) {
        let targets = scheduled.target.iter().flat_map(|target| &target.members).map(NodeSet::len).sum::<u64>().cast_signed();
        match &scheduled.fault {
            Fault::Crash(nodes, _) | Fault::Leave(nodes) => (down, targets_down) = (down.union(nodes), targets_down + targets),
            Fault::Restart(nodes) => (down, targets_down) = (down.without(nodes), targets_down - targets),
            // A node that joins has a new disk, so it withdraws.
            Fault::Join(nodes) => damaged = damaged.union(nodes),
            Fault::Wipe(nodes) | Fault::Corrupt(nodes, _) => {
                (damaged, targets_damaged) = (damaged.union(nodes), targets_damaged + targets);
            }
            _ => {}
        }
    }
    down.union(&damaged).len() + (targets_down.max(0) + targets_damaged).cast_unsigned()
}

/// The mean time in ns for a message over the slowest link, and a forced write on the slowest disk.
pub(crate) fn hop_time(scope: &Scope<'_>) -> f64 {
    let setup = scope.job.setup;
    let latency = setup.network.links.iter().map(|link| link.latency.mean() + hold_up(setup, link)).fold(0.0, f64::max);
    let syncs = setup.disks.iter().filter_map(|disk| disk.sync.as_ref());
    latency + syncs.map(|sync| sync.distribution().mean()).fold(0.0, f64::max)
}

/// The mean time in ns for which a late message holds back all that follow it. Only an ordered link does that.
fn hold_up(setup: &Setup, link: &Link) -> f64 {
    let is_ordered = setup.keeps_order(link);
    let reordering = link.reordering.as_ref().filter(|reordering| is_ordered && !reordering.probability.is_never());
    reordering.map_or(0.0, |reordering| reordering.extra.distribution().mean())
}
