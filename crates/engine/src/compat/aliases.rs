//! Names from version 0.1, kept for existing programs. Each module here holds the aliases that the public module of the same name
//! re-exports, and each method forwards to its current name. `crates/lab/tests/released*.rs` use the old names.

use crate::bench::Bench;
use crate::clock::{Clock, Spread};
use crate::disk::Damage;
use crate::fault::{Degradation, Fault, Partition, TargetSelector, TriggerEvent};
use crate::latency::{Distribution, RandomDuration};
use crate::nemesis::Pattern;
use crate::outcome::{FaultRecord, OperationOutcome, OperationStatus};
use crate::random::{Probability, Purpose, RandomStreams};
use crate::setup::Bandwidth;
use crate::topology::{BroadcastTree, Graph, Routes};
use crate::workload::ReplicaChoice;
use crate::{Actor, Context, MessageKind, Nanos, NodeId, NodeSet, OpId, Peers, SharedContent, Time, UpdateId};
use rand_chacha::rand_core::Rng;

pub(crate) mod actor {
    pub use crate::actor::{ClientStep as Heard, MessageKind as Kind, MessagePurpose as Role};
}

pub(crate) mod convergence {
    pub use crate::convergence::{ConvergenceOutcome as Converged, UpdateCoverage as Coverage};
}

pub(crate) mod explore {
    pub use crate::explore::{PathStep as Choice, SearchBounds as Bounds, SearchResult as Explored};
}

pub(crate) mod fault {
    pub use crate::fault::{
        BurstLoss as Bursts, DynamicTarget as Whom, ScheduledFault as Timed, TargetSelector as Who, TriggerEvent as On,
        UnsyncedTail as Tail,
    };
}

pub(crate) mod histogram {
    pub use crate::histogram::WaitTimes as Waits;
}

pub(crate) mod id {
    pub use crate::id::UpdateId as Update;
}

pub(crate) mod latency {
    pub use crate::latency::RandomDuration as Span;
}

pub(crate) mod ledger {
    pub use crate::ledger::{DropCause as Cause, MessageCounts as Tally, NodeLedger as Observed, NullObserver as Blind};
}

pub(crate) mod monitor {
    pub use crate::monitor::PropertyViolation as Broken;
}

pub(crate) mod nemesis {
    pub use crate::nemesis::{
        Absence as Away, FAULT_KINDS_MAX as KINDS_MAX, FaultKind as Kind, NemesisContext as Scene, PartitionShape as Cut,
        TargetNodes as Whose,
    };
}

pub(crate) mod outcome {
    pub use crate::outcome::{
        APPLICATIONS_KEPT_MAX as INSTANTS_KEPT_MAX, DigestMismatch as Mismatch, FaultRecord as Strike, StopReason as Stop,
    };
}

pub(crate) mod random {
    pub use crate::random::{InvalidProbability as NotAProbability, RandomStreams as Keys, StableHasherBuilder as Pinned};
}

pub(crate) mod replay {
    pub use crate::replay::Recording as Record;
}

pub(crate) mod setup {
    pub use crate::setup::{
        ClockGroup as Clocks, ClockJumps as Jumps, DiskGroup as Disks, HostGroup as Hosts, LINK_CLASSES_MAX as CLASSES_MAX,
        LinkTableCache as Prepared, NetworkChange as Changed, OverflowPolicy as Overflow, PlannedOperation as Planned,
        ScheduledChange as Change, StopCondition as Until, TieBreak as Ties,
    };
}

pub(crate) mod simulate {
    pub use crate::simulate::HistoryEntry as Exchange;
}

pub(crate) mod time {
    pub use crate::time::format_duration as show;
}

pub(crate) mod topology {
    pub use crate::topology::{BroadcastTree as Tree, EdgeDensity as Density, GroupLinks as Inside, RandomGraphModel as Law};
}

pub(crate) mod wire {
    pub use crate::wire::SharedContent as Content;
}

pub(crate) mod workload {
    pub use crate::workload::{
        AdminCommand as Change, ClientOperation as Ask, KeyDistribution as KeyChoice, LoadModel as Pace, OperationMix as Mix,
        PlannedOperation as Planned, ReplicaChoice as Aim, RequestFactory as Make, RetryPolicy as Retries, TextEdit as Edit,
    };
}

/// The name of [`crate::partitions`] in version 0.1.
pub mod reach {
    pub use crate::partitions::PARTITION_CLASSES_MAX as CLASSES_MAX;
}

#[doc(hidden)]
impl<'a, A: Actor> Context<'a, A> {
    pub fn peers(&self) -> Peers<'a> {
        self.neighbours()
    }

    pub fn wall(&mut self) -> i64 {
        self.wall_clock()
    }

    pub fn elapsed(&mut self) -> u64 {
        self.monotonic_clock()
    }

    pub fn publish(&mut self, digest: u64) {
        self.report_digest(digest);
    }

    pub fn accept(&mut self, operation: OpId, update: UpdateId) {
        self.report_accepted(operation, update);
    }

    pub fn holds(&mut self, update: UpdateId) {
        self.report_applied(update);
    }

    pub fn holds_range(&mut self, origin: NodeId, first: u32, last: u32) {
        self.report_applied_range(origin, first, last);
    }

    pub fn supersede(&mut self, old: UpdateId, new: UpdateId) {
        self.report_superseded(old, new);
    }

    pub fn withdraw(&mut self) {
        self.exclude_from_convergence();
    }

    pub fn damage(&self) -> Option<Damage> {
        self.disk_damage()
    }

    pub fn rejoin(&mut self, operation: OpId) {
        self.attribute_to(operation);
    }
}

#[doc(hidden)]
impl MessageKind {
    pub const fn after<const N: usize>(inner: &[MessageKind], own: &[MessageKind]) -> [MessageKind; N] {
        Self::concat(inner, own)
    }
}

#[doc(hidden)]
impl<T> SharedContent<T> {
    pub fn same(&self, other: &SharedContent<T>) -> bool {
        self.shares_allocation_with(other)
    }
}

#[doc(hidden)]
impl OperationOutcome {
    pub fn places(&self) -> (u32, u32) {
        self.client_event_numbers()
    }
}

#[doc(hidden)]
impl FaultRecord {
    pub fn struck(&self) -> bool {
        self.was_applied()
    }
}

#[doc(hidden)]
impl<A: Actor> Bench<A> {
    pub fn lose(&mut self, from: NodeId, number: u32) -> bool {
        self.drop_message(from, number)
    }

    pub fn fire(&mut self, node: NodeId, timer: A::Timer) -> bool {
        self.fire_timer(node, timer)
    }

    pub fn write(&mut self, node: NodeId) -> bool {
        self.complete_write(node)
    }

    pub fn client(&mut self) -> bool {
        self.run_client_event()
    }

    pub fn ask(&mut self, node: NodeId, request: A::Request) -> OpId {
        self.send_request(node, request)
    }

    pub fn known(&self, operation: OpId) -> (OperationStatus, Option<&A::Response>) {
        self.operation_state(operation)
    }
}

#[doc(hidden)]
impl Clock {
    pub fn after(&self, now: Time, delay: Nanos) -> Time {
        self.deadline_after(now, delay)
    }
}

#[doc(hidden)]
impl Spread {
    pub fn at(&self, draw: u64) -> i64 {
        self.value_at(draw)
    }
}

#[doc(hidden)]
impl Fault {
    pub fn nodes(&self) -> Option<&NodeSet> {
        self.affected_nodes()
    }

    pub fn nodes_mut(&mut self) -> Option<&mut NodeSet> {
        self.affected_nodes_mut()
    }

    pub fn last_node(&self) -> Option<NodeId> {
        self.highest_node()
    }
}

#[doc(hidden)]
impl Degradation {
    pub fn nothing(from: NodeSet, to: NodeSet) -> Degradation {
        Self::without_effect(from, to)
    }
}

#[doc(hidden)]
impl Partition {
    pub fn place(&self, node: NodeId) -> u64 {
        self.containing_sets(node)
    }

    pub fn cuts(&self, from: u64, to: u64) -> bool {
        self.blocks(from, to)
    }
}

#[doc(hidden)]
impl TriggerEvent {
    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Sync: TriggerEvent = TriggerEvent::SyncStarted;

    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Synced: TriggerEvent = TriggerEvent::SyncCompleted;
}

#[doc(hidden)]
impl TargetSelector {
    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const There: TargetSelector = TargetSelector::TriggeringNode;
}

#[doc(hidden)]
impl Pattern {
    pub fn comes_again(&self) -> bool {
        self.has_episodes()
    }

    pub fn lasts(&self) -> bool {
        self.has_duration()
    }
}

#[doc(hidden)]
impl RandomDuration {
    pub fn of(distribution: Distribution) -> RandomDuration {
        Self::new(distribution)
    }
}

#[doc(hidden)]
impl Probability {
    pub const fn strikes(self, draw: u64) -> bool {
        self.happens(draw)
    }
}

#[doc(hidden)]
impl RandomStreams {
    pub fn chacha(&self, purpose: Purpose) -> impl Rng + Clone + use<> {
        self.sequential_generator(purpose)
    }
}

#[doc(hidden)]
impl Bandwidth {
    pub fn takes(&self, bytes: u64) -> Nanos {
        self.transmission_time(bytes)
    }
}

#[doc(hidden)]
impl Routes {
    pub fn next(&mut self, graph: &Graph, from: NodeId, to: NodeId) -> Option<NodeId> {
        self.next_hop(graph, from, to)
    }
}

#[doc(hidden)]
impl BroadcastTree {
    pub fn below(&self, node: NodeId) -> Vec<NodeId> {
        self.with_descendants(node)
    }
}

#[doc(hidden)]
impl ReplicaChoice {
    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Any: ReplicaChoice = ReplicaChoice::Random;

    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Turn: ReplicaChoice = ReplicaChoice::RoundRobin;
}
