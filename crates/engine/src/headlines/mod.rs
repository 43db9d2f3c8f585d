//! Collects the data of the headline measures, which `docs/headlines.md` defines. Nothing here is generic, and nothing here can
//! change a run.
//!
//! The *connected* nodes are the largest group of running nodes that no partition divides. Work is *outstanding* while one of them
//! owes a client an answer, or lags behind another. That decides which traffic is the cost of operations, and which is idle.

mod connectivity;
mod debts;
mod late_updates;
mod leader;
mod observed;
mod outages;
mod traffic;

use crate::activations::EndedActivations;
use crate::actor::{Leadership, MessageKind};
use crate::chain::Work;
use crate::convergence::Convergence;
use crate::cuts::{as_cut, dead_links};
use crate::description::RunDescription;
use crate::events::EventValues;
use crate::fault::Fault;
use crate::id::{NodeId, NodeSet, OpId};
use crate::outcome::{OperationOutcome, OperationStatus};
use crate::time::{Nanos, Time};
use connectivity::Connectivity;
use debts::{Debt, Debts};
use late_updates::{IdleTotals, LateUpdates};
pub use leader::LeaderLoss;
use leader::LeaderWatch;
use observed::ObservedStates;
pub use outages::Outage;
pub(crate) use traffic::TrafficMeter;
pub use traffic::{Amount, TrafficSplit};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Headlines {
    pub traffic: TrafficSplit,
    /// The time of the run, and the part in which nothing was outstanding, each summed over the connected nodes, in ns.
    pub node_time: u128,
    pub idle_node_time: u128,
    /// The part of the idle time before the first request, if no replica had sent anything by then.
    pub silent_node_time: u128,
    /// The time in which something was outstanding.
    pub busy_time: Nanos,
    pub is_busy_at_end: bool,
    pub operations: OperationTally,
    /// They count only the updates, unless the run has none.
    pub outages: Vec<Outage>,
    pub leader_losses: Vec<LeaderLoss>,
    /// Both are `None` if following the updates became too expensive, or if some are unseen.
    pub propagation: Option<EventValues>,
    pub catch_up: Option<EventValues>,
    /// Whether an update was reported before any state had it, so that nothing tells when it reached a replica.
    pub has_unseen_updates: bool,
    /// `None` if the replicas report their own states.
    pub outside_view: Option<OutsideView>,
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
    leader: LeaderWatch,
    late_updates: LateUpdates,
    debts: Debts,
    has_lagging_replica: bool,
    observed: ObservedStates,
    has_observed_lag: bool,
    /// Indexed by operation.
    notes: Vec<OperationNote>,
    tally: OperationTally,
    /// The distinct times of the faults that may interrupt the service.
    fault_times: Vec<Time>,
    /// The three times are complete up to this one.
    counted_until: Time,
    node_time: u128,
    idle_node_time: u128,
    busy_time: Nanos,
    silent_node_time: u128,
}

impl HeadlineMeter {
    pub(crate) fn start(
        run: &RunDescription,
        kinds: &[MessageKind],
        absent: &NodeSet,
        convergence: &mut Convergence,
    ) -> Box<HeadlineMeter> {
        let nodes = run.nodes;
        let mut meter = Box::new(HeadlineMeter {
            traffic: TrafficMeter::new(nodes, kinds, run.is_quiescent),
            connectivity: Connectivity::new(nodes, absent.len() as u32),
            leader: LeaderWatch::default(),
            late_updates: LateUpdates::default(),
            debts: Debts::default(),
            has_lagging_replica: false,
            observed: ObservedStates::default(),
            has_observed_lag: false,
            notes: Vec::new(),
            tally: OperationTally::default(),
            fault_times: Vec::new(),
            counted_until: Time::ZERO,
            node_time: 0,
            idle_node_time: 0,
            busy_time: 0,
            silent_node_time: 0,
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
        let has_lagging_replica = convergence.has_lagging_replica();
        if has_lagging_replica != self.has_lagging_replica {
            self.has_lagging_replica = has_lagging_replica;
            self.update_outstanding(now);
        }
    }

    #[inline(never)]
    pub(crate) fn receive_request(&mut self, now: Time, node: NodeId, operation: OpId) {
        if self.traffic.is_connected(node) {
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
            OperationNote { is_read, is_at_connected_node: self.traffic.is_connected(replica), debt: None };
        if self.tally.last_request.is_none() && self.traffic.is_silent() {
            self.count_time(now);
            self.silent_node_time = self.idle_node_time;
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
        self.notes[operation.index()].is_at_connected_node |= self.traffic.is_connected(outcome.to);
        self.settle(now, operation);
        if outcome.status != OperationStatus::Ok {
            return;
        }
        self.update_lag(now, convergence);
        if self.is_read(operation) {
            self.tally.successful_reads += 1;
            return;
        }
        self.tally.successful_updates += 1;
        if !self.observed.is_empty() {
            self.observed.acknowledge_update(outcome.to);
            self.update_observed_lag(now);
        }
        if convergence.is_replicated() && !convergence.has_update(operation) {
            let totals = self.idle_totals(now);
            self.late_updates.acknowledge(operation, totals);
        }
    }

    #[inline(never)]
    pub(crate) fn observe_state(&mut self, now: Time, node: NodeId, part: usize, value: usize) {
        self.observed.observe(node, part, value);
        self.update_observed_lag(now);
    }

    fn update_observed_lag(&mut self, now: Time) {
        self.has_observed_lag = self.observed.has_lag(|node| self.traffic.is_connected(node));
        self.update_outstanding(now);
    }

    /// Notes that a replica has reported an update of this operation.
    #[inline(never)]
    pub(crate) fn report_update(&mut self, now: Time, operation: OpId) {
        if self.late_updates.awaits(operation) {
            let totals = self.idle_totals(now);
            self.late_updates.report(operation, totals);
        }
    }

    #[inline(never)]
    pub(crate) fn change_leadership(&mut self, now: Time, node: NodeId, change: Leadership) {
        self.leader.announce(now, node, change, &self.connectivity);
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
        if self.fault_times.last() != Some(&now) {
            self.fault_times.push(now);
        }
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
        let changed = self.connectivity.apply_cut(as_cut(fault), ended, absent_count);
        self.apply_connections(now, changed, convergence);
    }

    fn apply_connections(&mut self, now: Time, changed: std::ops::Range<u32>, convergence: &mut Convergence) {
        self.count_time(now);
        for node in changed.map(NodeId) {
            let is_connected = self.connectivity.is_connected(node);
            if is_connected != self.traffic.is_connected(node) {
                self.debts.cancel_all(node);
                self.traffic.set_connected(node, is_connected);
                convergence.set_connected(node, is_connected);
            }
        }
        self.has_lagging_replica = convergence.has_lagging_replica();
        self.update_observed_lag(now);
        self.leader.update_after_fault(now, &self.connectivity);
    }

    fn settle(&mut self, now: Time, operation: OpId) {
        let note = &mut self.notes[operation.index()];
        if let Some(debt) = note.debt.take() {
            self.debts.remove(debt, note.is_read);
            self.update_outstanding(now);
        }
    }

    fn update_outstanding(&mut self, now: Time) {
        let outstanding = if self.has_lagging_replica || self.has_observed_lag || self.debts.has_update() {
            Work::PENDING_UPDATE
        } else if self.debts.has_read() {
            Work::PENDING_READ
        } else {
            Work::IDLE
        };
        if outstanding != self.traffic.outstanding() {
            self.count_time(now);
            self.traffic.set_outstanding(outstanding);
        }
    }

    fn count_time(&mut self, now: Time) {
        let elapsed = now.since(self.counted_until);
        let node_time = u128::from(elapsed) * u128::from(self.traffic.connected_count());
        self.counted_until = now;
        self.node_time += node_time;
        if self.traffic.outstanding() == Work::IDLE {
            self.idle_node_time += node_time;
        } else {
            self.busy_time += elapsed;
        }
    }

    fn idle_totals(&mut self, now: Time) -> IdleTotals {
        self.count_time(now);
        IdleTotals { amount: self.traffic.idle_without_heartbeats(), node_time: self.idle_node_time }
    }

    pub(crate) fn finish(mut self, end: Time, operations: &[OperationOutcome], convergence: &mut Convergence) -> Headlines {
        self.count_time(end);
        let counts = |(outcome, note): &(&OperationOutcome, &OperationNote)| {
            let waits_at_connected_node = outcome.ended().is_none() && self.traffic.is_connected(outcome.to);
            note.is_at_connected_node || waits_at_connected_node
        };
        let considered = || operations.iter().zip(&self.notes).filter(|(_, note)| note.is_read != self.tally.has_updates);
        let mut outages = outages::find(&self.fault_times, considered().filter(counts).map(|(outcome, _)| outcome), end);
        outages::note_misdirected(&mut outages, considered().filter(|pair| !counts(pair)).map(|(outcome, _)| outcome));
        self.leader.losses.retain(|loss| loss.until != Some(loss.from));
        let for_late_updates = self.late_updates.total();
        let (propagation, catch_up) = convergence.finish_headline_arrivals(operations).map(Into::into).unzip();
        Headlines {
            traffic: self.traffic.split(for_late_updates.amount),
            node_time: self.node_time,
            idle_node_time: self.idle_node_time - for_late_updates.node_time,
            silent_node_time: self.silent_node_time,
            busy_time: self.busy_time,
            is_busy_at_end: self.traffic.outstanding() != Work::IDLE,
            operations: self.tally,
            outages,
            leader_losses: self.leader.losses,
            propagation,
            catch_up,
            has_unseen_updates: false,
            outside_view: None,
        }
    }
}
