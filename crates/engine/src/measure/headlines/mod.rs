//! Collects the data of the headline measures, which `docs/headlines.md` defines. Nothing here is generic, and nothing here can
//! change a run.
//!
//! The *connected* nodes are the largest group of running nodes that no partition divides. Work is *outstanding* while one of them
//! owes a client an answer, or a replica lags behind another on its side of the partitions. That decides which periodic traffic is the
//! cost of operations, and which is idle.

mod debts;
mod observed;
mod outages;
mod rest;
mod traffic;

use crate::base::chain::Work;
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, OpId};
use crate::base::message::MessageKind;
use crate::base::operation_status::OperationStatus;
use crate::base::time::{Nanos, Time};
use crate::config::connectivity::Connectivity;
use crate::config::fault::Fault;
use crate::config::setup::Setup;
use crate::measure::convergence::{Convergence, HeadlineWaits};
use crate::measure::leaders::{LeaderLoss, LeaderTracker};
use crate::measure::outcome::OperationOutcome;
use debts::{Debt, Debts};
use observed::ObservedStates;
use outages::Attempts;
pub use outages::Outage;
use std::ops::Range;
pub use traffic::{Amount, TrafficSplit, Unobserved};
pub(crate) use traffic::{Ending, TrafficMeter};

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
    /// See [`Headlines::adopt_rest_of`].
    pub continuation: Option<Box<Headlines>>,
    /// What `traffic` was split from.
    meter: TrafficMeter,
    ending: Ending,
}

impl Headlines {
    pub fn end(&self) -> Time {
        self.ending.at
    }

    /// The last activity, with which the rest begins.
    pub fn rest_since(&self) -> Time {
        self.meter.rest.since()
    }

    /// Takes the idle traffic from the same run with a quiet period at its end, which shows better which kinds are periodic.
    pub fn adopt_rest_of(&mut self, longer: Box<Headlines>) {
        assert!(longer.end() >= self.end(), "the continuation ends at {}, before the run at {}", longer.end(), self.end());
        self.traffic = self.meter.split(self.ending, &longer.meter.periodic_kinds(longer.ending)).0;
        self.continuation = Some(longer);
    }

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
    /// What the other fields know of the connectivity.
    is_connected: Vec<bool>,
    running_count: u32,
    has_cut: bool,
    connections: ChunkMap<NodeId, Vec<Time>>,
    debts: Debts,
    has_lagging_replica: bool,
    observed: ObservedStates,
    pub(crate) has_observed_lag: bool,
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
        connectivity: &Connectivity,
        convergence: &mut Convergence,
    ) -> Box<HeadlineMeter> {
        let nodes = run.nodes;
        let mut meter = Box::new(HeadlineMeter {
            traffic: TrafficMeter::new(nodes, kinds, run.settings.is_quiescent, run.duration),
            is_connected: vec![true; nodes as usize],
            running_count: nodes,
            has_cut: false,
            connections: ChunkMap::new(),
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
        if connectivity.has_cut() || connectivity.running_count() < nodes {
            meter.apply_connections(Time::ZERO, connectivity.nodes(), connectivity, convergence);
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
        connectivity: &Connectivity,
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
        self.update_observed_lag(now, connectivity);
    }

    #[inline(never)]
    pub(crate) fn observe_state(&mut self, now: Time, node: NodeId, part: usize, value: usize, connectivity: &Connectivity) {
        if self.observed.observe(node, part, value) {
            self.traffic.rest.note_activity(now);
        }
        self.update_observed_lag(now, connectivity);
    }

    fn update_observed_lag(&mut self, now: Time, connectivity: &Connectivity) {
        let has_lag_on = |side| self.observed.has_lag(|node| connectivity.side_of(node) == Some(side));
        self.has_observed_lag =
            self.observed.has_lag(|node| self.is_connected[node.index()]) || connectivity.sides().any(has_lag_on);
        self.update_outstanding(now);
    }

    pub(crate) fn note_stop(&mut self, now: Time, node: NodeId, is_crash: bool) {
        if is_crash {
            self.observed.forget(node);
        }
        add_instant(&mut self.fault_times, now);
    }

    pub(crate) fn note_fault(&mut self, now: Time, fault: &Fault) {
        if outages::may_interrupt(fault) {
            add_instant(&mut self.fault_times, now);
        }
    }

    pub(crate) fn note_repair(&mut self, now: Time, convergence: &mut Convergence) {
        convergence.start_headline_catch_up(now);
        add_instant(&mut self.repair_times, now);
    }

    /// `changed` are the nodes whose connection may have changed.
    #[inline(never)]
    pub(crate) fn apply_connections(
        &mut self,
        now: Time,
        changed: Range<u32>,
        connectivity: &Connectivity,
        convergence: &mut Convergence,
    ) {
        self.count_time(now);
        let was_undisturbed = !self.has_cut && self.running_count as usize == self.is_connected.len();
        let mut has_changed = self.has_cut != connectivity.has_cut();
        self.has_cut = connectivity.has_cut();
        self.running_count = connectivity.running_count();
        self.traffic.rest.note_activity(now);
        for node in changed.map(NodeId) {
            convergence.set_side(node, connectivity.side_of(node));
            let is_connected = connectivity.is_connected(node);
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
        self.update_observed_lag(now, connectivity);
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

    fn longest_outage(&self, end: Time, operations: &[OperationOutcome], leader_losses: &[LeaderLoss]) -> Option<Outage> {
        let considered = operations.iter().zip(&self.notes).filter(|(_, note)| note.is_read != self.tally.has_updates);
        let with_connections = considered.map(|(outcome, note)| {
            (outcome, note.is_at_connected_node || outcome.ended().is_none() && self.is_connected[outcome.to.index()])
        });
        let attempts = Attempts::new(with_connections, *self.fault_times.first()?);
        let outage = attempts.longest_outage(&self.fault_times, &self.repair_times, end)?;
        let length_if_missed = |loss: &LeaderLoss| {
            let until = loss.until.filter(|until| !outage.is_final && !attempts.has_request(loss.from, *until))?;
            Some(until.since(loss.from))
        };
        let length_max = leader_losses.iter().filter_map(length_if_missed).fold(outage.length_max, Nanos::max);
        Some(Outage { length_max, is_coarse: outage.is_coarse || length_max > outage.length, ..outage })
    }

    /// The part of the ending that this meter knows.
    pub(crate) fn state_at_end(&self) -> Ending {
        let (is_busy, has_disconnected_node) = (self.traffic.is_busy(), self.is_connected.contains(&false));
        Ending { running_count: self.running_count, is_busy, has_disconnected_node, ..Ending::default() }
    }

    pub(crate) fn finish(
        mut self,
        ending: Ending,
        operations: &[OperationOutcome],
        leaders: &LeaderTracker,
        convergence: &mut Convergence,
    ) -> Headlines {
        let end = ending.at;
        self.count_time(end);
        let leader_losses = self.fault_times.first().map_or_else(Vec::new, |first_fault| leaders.losses_from(*first_fault));
        let (traffic, is_busy_at_end) = self.traffic.split(ending, &self.traffic.periodic_kinds(ending));
        Headlines {
            traffic,
            node_time: self.node_time,
            idle_node_time: self.idle_node_time,
            busy_time: self.busy_time,
            is_busy_at_end,
            operations: self.tally,
            outage: self.longest_outage(end, operations, &leader_losses),
            leader_losses,
            waits: convergence.finish_headline_arrivals(operations, end),
            repairs: self.repair_times,
            connections: self.connections,
            outside_view: None,
            continuation: None,
            meter: self.traffic,
            ending,
        }
    }
}

fn add_instant(times: &mut Vec<Time>, now: Time) {
    if times.last() != Some(&now) {
        times.push(now);
    }
}
