//! Collects the data of the headline measures, which `docs/headlines.md` defines. Nothing here is generic, and nothing here can
//! change a run.
//!
//! The *connected* nodes are the largest group of running nodes that no partition divides. Work is *outstanding* while one of them
//! owes a client an answer, or a replica lags behind another on its side of the partitions. That decides which periodic traffic is the
//! cost of operations, and which is idle.

mod connectivity;
mod debts;
mod leader;
mod observed;
mod outages;
mod rest;
mod traffic;

use crate::base::activations::EndedActivations;
use crate::base::chain::Work;
use crate::base::collections::ChunkMap;
use crate::base::fact::Leadership;
use crate::base::id::{NodeId, NodeSet, OpId};
use crate::base::message::MessageKind;
use crate::base::operation_status::OperationStatus;
use crate::base::time::{Nanos, Time};
use crate::config::cuts::{as_cut, dead_links, reverse_cut};
use crate::config::fault::Fault;
use crate::config::leader_quorum::Voters;
use crate::config::setup::Setup;
use crate::measure::convergence::{Convergence, HeadlineWaits};
use crate::measure::outcome::OperationOutcome;
use connectivity::Connectivity;
use debts::{Debt, Debts};
pub use leader::LeaderLoss;
use leader::LeaderWatch;
use observed::ObservedStates;
use outages::Attempts;
pub use outages::Outage;
use traffic::Ending;
pub(crate) use traffic::TrafficMeter;
pub use traffic::{Amount, TrafficSplit, Unobserved};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Headlines {
    pub traffic: TrafficSplit,
    /// The time of the run, and the part in which nothing was outstanding, each summed over the running nodes, in ns.
    pub node_time: u128,
    pub idle_node_time: u128,
    /// The time in which something was outstanding.
    pub busy_time: Nanos,
    /// Whether the nodes were still sending for outstanding work when the run ended.
    pub is_busy_at_end: bool,
    pub operations: OperationTally,
    /// The longest one. It counts only the updates, unless the run has none.
    pub outage: Option<Outage>,
    pub leader_losses: Vec<LeaderLoss>,
    /// `None` if following the updates became too expensive.
    pub waits: Option<HeadlineWaits>,
    /// The distinct times of heals and restarts.
    pub repairs: Vec<Time>,
    /// When each node ceased to be connected, and was connected again, in turn. Kept only if no replica reports its state.
    connections: ChunkMap<NodeId, Vec<Time>>,
    /// `None` if the replicas report their own states.
    pub outside_view: Option<OutsideView>,
}

impl Headlines {
    /// The times at which the node ceased to be connected, for a protocol that times its own updates.
    pub fn disconnections(&self, node: NodeId) -> impl Iterator<Item = Time> {
        self.connections.get(&node).into_iter().flatten().step_by(2).copied()
    }

    /// Likewise, whether the node was connected at the end of an instant.
    pub fn is_connected(&self, node: NodeId, at: Time) -> bool {
        self.connections.get(&node).is_none_or(|changes| changes.partition_point(|change| *change <= at).is_multiple_of(2))
    }
}

/// How closely a run has watched nodes that report nothing themselves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OutsideView {
    /// The time between two looks at a node's state; `None` if there are none.
    pub probe_interval: Option<Nanos>,
    /// The same for whether a node leads.
    pub leader_interval: Nanos,
    /// Whether the times of propagation lack many updates, because later ones hid their arrival.
    pub omits_overlapped: bool,
    pub sees_forced_writes: bool,
}

/// Any operation other than a read counts as an update.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct OperationTally {
    pub has_updates: bool,
    pub successful_updates: u64,
    pub successful_reads: u64,
    pub last_request: Option<Time>,
}

/// What [`outages`] must know about an operation.
#[derive(Clone, Copy, Default)]
struct OperationNote {
    is_read: bool,
    /// Whether its replica was connected when it began or when it ended.
    is_at_connected_node: bool,
    debt: Option<Debt>,
}

#[derive(Clone)]
pub(crate) struct HeadlineMeter {
    pub(crate) traffic: TrafficMeter,
    connectivity: Connectivity,
    /// What the other fields know of the connectivity.
    is_connected: Vec<bool>,
    running_count: u32,
    has_cut: bool,
    connections: ChunkMap<NodeId, Vec<Time>>,
    leader: LeaderWatch,
    debts: Debts,
    has_lagging_replica: bool,
    observed: ObservedStates,
    has_observed_lag: bool,
    /// Indexed by operation.
    notes: Vec<OperationNote>,
    tally: OperationTally,
    /// The distinct times of the faults that may interrupt the service.
    fault_times: Vec<Time>,
    repair_times: Vec<Time>,
    /// The three times are complete up to this one.
    counted_until: Time,
    node_time: u128,
    idle_node_time: u128,
    busy_time: Nanos,
}

impl HeadlineMeter {
    pub(crate) fn start(
        run: &Setup,
        kinds: &[MessageKind],
        absent: &NodeSet,
        convergence: &mut Convergence,
    ) -> Box<HeadlineMeter> {
        let nodes = run.nodes;
        let mut meter = Box::new(HeadlineMeter {
            traffic: TrafficMeter::new(nodes, kinds, run.settings.is_quiescent, run.duration),
            connectivity: Connectivity::new(nodes, absent.len() as u32),
            is_connected: vec![true; nodes as usize],
            running_count: nodes,
            has_cut: false,
            connections: ChunkMap::new(),
            leader: LeaderWatch::new(run.settings.leader_quorum),
            debts: Debts::default(),
            has_lagging_replica: false,
            observed: ObservedStates::default(),
            has_observed_lag: false,
            notes: Vec::new(),
            tally: OperationTally::default(),
            fault_times: Vec::new(),
            repair_times: Vec::new(),
            counted_until: Time::ZERO,
            node_time: 0,
            idle_node_time: 0,
            busy_time: 0,
        });
        absent.iter().for_each(|node| meter.set_running(Time::ZERO, node, false, convergence));
        for cut in dead_links(&run.network, nodes) {
            let changed = meter.connectivity.apply_cut(Some(cut), EndedActivations::All, absent.len() as u32);
            meter.apply_connections(Time::ZERO, changed, convergence);
        }
        meter
    }

    /// Call this whenever the replicas may have changed.
    #[inline]
    pub(crate) fn update_lag(&mut self, now: Time, convergence: &mut Convergence) {
        if convergence.changed_at == now {
            self.traffic.rest.note_activity(now);
        }
        let has_lagging_replica = convergence.has_lagging_replica();
        if has_lagging_replica != self.has_lagging_replica {
            self.has_lagging_replica = has_lagging_replica;
            self.update_outstanding(now);
        }
    }

    #[inline(never)]
    pub(crate) fn receive_request(&mut self, now: Time, node: NodeId, operation: OpId) {
        if self.is_connected[node.index()] {
            let note = &mut self.notes[operation.index()];
            let replaced = note.debt.replace(self.debts.add(node, note.is_read));
            replaced.into_iter().for_each(|debt| self.debts.remove(debt, note.is_read));
            self.update_outstanding(now);
        }
    }

    /// A response may also be a refusal or a redirect. A faulty protocol may answer an operation that has not started.
    #[inline(never)]
    pub(crate) fn send_response(&mut self, now: Time, node: NodeId, operation: OpId) {
        if self.notes.get(operation.index()).and_then(|note| note.debt).is_some_and(|debt| debt.node == node) {
            self.settle(now, operation);
        }
    }

    #[inline(never)]
    pub(crate) fn start_operation(&mut self, now: Time, operation: OpId, replica: NodeId, is_read: bool) {
        if self.notes.len() <= operation.index() {
            self.notes.resize(operation.index() + 1, OperationNote::default());
        }
        self.notes[operation.index()] =
            OperationNote { is_read, is_at_connected_node: self.is_connected[replica.index()], debt: None };
        if !is_read {
            self.traffic.rest.note_activity(now);
        }
        self.tally.has_updates |= !is_read;
        self.tally.last_request = Some(now);
    }

    /// The operation must have started.
    #[inline]
    pub(crate) fn is_read(&self, operation: OpId) -> bool {
        self.notes[operation.index()].is_read
    }

    #[inline(never)]
    pub(crate) fn end_operation(
        &mut self,
        now: Time,
        operation: OpId,
        outcome: &OperationOutcome,
        convergence: &mut Convergence,
    ) {
        self.notes[operation.index()].is_at_connected_node |= self.is_connected[outcome.to.index()];
        self.settle(now, operation);
        if !self.is_read(operation) {
            self.traffic.rest.note_activity(now);
        }
        if outcome.status != OperationStatus::Ok {
            return;
        }
        self.update_lag(now, convergence);
        if self.is_read(operation) {
            self.tally.successful_reads += 1;
            return;
        }
        self.tally.successful_updates += 1;
        self.observed.acknowledge_update(outcome.to);
        self.update_observed_lag(now);
    }

    #[inline(never)]
    pub(crate) fn observe_state(&mut self, now: Time, node: NodeId, part: usize, value: usize) {
        if self.observed.observe(node, part, value) {
            self.traffic.rest.note_activity(now);
        }
        self.update_observed_lag(now);
    }

    fn update_observed_lag(&mut self, now: Time) {
        let has_lag_on = |side| self.observed.has_lag(|node| self.connectivity.side_of(node) == Some(side));
        self.has_observed_lag =
            self.observed.has_lag(|node| self.is_connected[node.index()]) || self.connectivity.sides().any(has_lag_on);
        self.update_outstanding(now);
    }

    #[inline(never)]
    pub(crate) fn change_leadership(&mut self, now: Time, node: NodeId, change: Leadership) {
        self.leader.announce(now, node, change, &self.connectivity);
    }

    pub(crate) fn hand_over_leadership(&mut self, now: Time, node: NodeId, successor: NodeId) {
        self.leader.note_successor(node, successor);
        self.leader.update(now, &self.connectivity);
    }

    pub(crate) fn change_voters(&mut self, now: Time, voters: Voters) {
        self.leader.voters = Some(voters);
        self.leader.update(now, &self.connectivity);
    }

    pub(crate) fn crash(&mut self, now: Time, node: NodeId, convergence: &mut Convergence) {
        self.leader.forget(node);
        self.observed.forget(node);
        self.pause(now, node, convergence);
    }

    pub(crate) fn pause(&mut self, now: Time, node: NodeId, convergence: &mut Convergence) {
        self.note_fault(now);
        self.set_running(now, node, false, convergence);
    }

    fn note_fault(&mut self, now: Time) {
        self.leader.note_fault(now);
        add_instant(&mut self.fault_times, now);
    }

    pub(crate) fn note_repair(&mut self, now: Time, convergence: &mut Convergence) {
        convergence.start_headline_catch_up(now);
        add_instant(&mut self.repair_times, now);
    }

    #[inline(never)]
    pub(crate) fn set_running(&mut self, now: Time, node: NodeId, is_running: bool, convergence: &mut Convergence) {
        let changed = self.connectivity.set_running(node, is_running);
        self.apply_connections(now, changed, convergence);
    }

    /// `absent_count` is the number of nodes that are not members after the fault.
    #[inline(never)]
    pub(crate) fn apply_fault(
        &mut self,
        now: Time,
        fault: &Fault,
        ended: EndedActivations,
        absent_count: u32,
        convergence: &mut Convergence,
    ) {
        if outages::may_interrupt(fault) {
            self.note_fault(now);
        }
        // This comes only with a cut in the first direction, which reports the changed nodes.
        self.connectivity.apply_cut(reverse_cut(fault), ended, absent_count);
        let changed = self.connectivity.apply_cut(as_cut(fault), ended, absent_count);
        self.apply_connections(now, changed, convergence);
    }

    fn apply_connections(&mut self, now: Time, changed: std::ops::Range<u32>, convergence: &mut Convergence) {
        self.count_time(now);
        let was_undisturbed = !self.has_cut && self.running_count as usize == self.is_connected.len();
        let mut has_changed = self.has_cut != self.connectivity.has_cut();
        self.has_cut = self.connectivity.has_cut();
        self.running_count = self.connectivity.running_count();
        self.traffic.rest.note_activity(now);
        for node in changed.map(NodeId) {
            convergence.set_side(node, self.connectivity.side_of(node));
            let is_connected = self.connectivity.is_connected(node);
            if std::mem::replace(&mut self.is_connected[node.index()], is_connected) == is_connected {
                continue;
            }
            has_changed = true;
            self.debts.cancel_all(node);
            convergence.set_connected(now, node, is_connected);
            if !convergence.is_replicated() {
                self.connections.entry(node).or_default().push(now);
            }
        }
        if has_changed {
            self.traffic.change_disturbance(was_undisturbed);
        }
        self.has_lagging_replica = convergence.has_lagging_replica();
        self.update_observed_lag(now);
        self.leader.update(now, &self.connectivity);
    }

    fn settle(&mut self, now: Time, operation: OpId) {
        let note = &mut self.notes[operation.index()];
        if let Some(debt) = note.debt.take() {
            self.debts.remove(debt, note.is_read);
            self.update_outstanding(now);
        }
    }

    fn update_outstanding(&mut self, now: Time) {
        let unrequested = if self.has_lagging_replica || self.has_observed_lag || self.debts.has_update() {
            Work::PENDING_UPDATE
        } else if self.debts.has_read() {
            Work::PENDING_READ
        } else if self.tally.successful_updates > 0 {
            Work::LATE
        } else {
            Work::IDLE
        };
        if unrequested.is_passed_on() != self.traffic.is_busy() {
            self.count_time(now);
        }
        self.traffic.set_outstanding(unrequested, self.debts.has_read());
    }

    fn count_time(&mut self, now: Time) {
        let elapsed = now.since(self.counted_until);
        let node_time = u128::from(elapsed) * u128::from(self.running_count);
        self.counted_until = now;
        self.node_time += node_time;
        if self.traffic.is_busy() {
            self.busy_time += elapsed;
        } else {
            self.idle_node_time += node_time;
        }
    }

    fn longest_outage(&self, end: Time, operations: &[OperationOutcome]) -> Option<Outage> {
        let considered = operations.iter().zip(&self.notes).filter(|(_, note)| note.is_read != self.tally.has_updates);
        let with_connections = considered.map(|(outcome, note)| {
            (outcome, note.is_at_connected_node || outcome.ended().is_none() && self.is_connected[outcome.to.index()])
        });
        let attempts = Attempts::new(with_connections, *self.fault_times.first()?);
        let outage = attempts.longest_outage(&self.fault_times, &self.repair_times, end)?;
        let is_missed = |loss: &LeaderLoss| {
            loss.until.is_some_and(|until| until.since(loss.from) > outage.length && !attempts.has_request(loss.from, until))
        };
        Some(Outage { is_coarse: outage.is_coarse || !outage.is_final && self.leader.losses.iter().any(is_missed), ..outage })
    }

    /// `is_quiet` says whether the run has ended because no event was pending.
    pub(crate) fn finish(
        mut self,
        end: Time,
        is_quiet: bool,
        has_lost_messages: bool,
        armed_timers: u64,
        operations: &[OperationOutcome],
        convergence: &mut Convergence,
    ) -> Headlines {
        self.count_time(end);
        self.leader.losses.retain(|loss| loss.until != Some(loss.from));
        let (is_busy, has_disconnected_node) = (self.traffic.is_busy(), self.is_connected.contains(&false));
        let running_count = self.running_count;
        let ending = Ending { at: end, running_count, is_quiet, is_busy, has_disconnected_node, has_lost_messages, armed_timers };
        let (traffic, is_busy_at_end) = self.traffic.split(ending);
        Headlines {
            traffic,
            node_time: self.node_time,
            idle_node_time: self.idle_node_time,
            busy_time: self.busy_time,
            is_busy_at_end,
            operations: self.tally,
            outage: self.longest_outage(end, operations),
            leader_losses: self.leader.losses,
            waits: convergence.finish_headline_arrivals(operations, end),
            repairs: self.repair_times,
            connections: self.connections,
            outside_view: None,
        }
    }
}

fn add_instant(times: &mut Vec<Time>, now: Time) {
    if times.last() != Some(&now) {
        times.push(now);
    }
}
