//! The result of a run, as plain data for reports and checkers. The same setup and seed always give the same result.

use crate::base::closed_form::ClosedForm;
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::histogram::WaitTimes;
use crate::base::id::{NodeId, NodeSetUnion, OpId};
use crate::base::meter::MeteredLoad;
use crate::base::operation_status::OperationStatus;
use crate::base::panics::Panic;
use crate::base::roles::Roles;
use crate::base::signature::SignatureTotals;
use crate::base::time::{Nanos, Time};
use crate::base::violation::Violation;
use crate::config::fault::timeline::FaultTimeline;
use crate::config::fault::{Fault, ScheduledFault};
use crate::config::named_steps::StepEffect;
use crate::config::partitions::PARTITION_CLASSES_MAX;
use crate::config::script::Record;
use crate::config::topology::InvalidTopology;
use crate::config::workload::Access;
use crate::devices::disk::DiskLoad;
use crate::measure::convergence::ConvergenceOutcome;
use crate::measure::deliveries::Deliveries;
use crate::measure::events::EventValues;
use crate::measure::headlines::Headlines;
use crate::measure::leaders::LeaderlessTime;
use crate::measure::ledger::Ledger;
use crate::measure::monitoring::Sample;
use crate::measure::notes::Note;
use crate::measure::retries::RetryCounts;
use crate::measure::rivals::ContestedAnswer;
use crate::measure::storm::Storm;
use crate::measure::timer_storm::TimerStorm;
use crate::measure::waiting::{Doubt, Lag};
use crate::protocol::counters::Exhaustion;
use crate::protocol::finding::Finding;
use crate::protocol::observations::Observations;
use std::collections::BTreeMap;
use std::fmt;

/// The protocol-independent result of a run.
#[derive(Clone, PartialEq, Debug)]
pub struct Outcome {
    /// A hash of every node's events, of the operations, and of the state digests that the replicas published.
    pub digest: Digest,
    /// When the run ended.
    pub ended: Time,
    /// The reason why the run stopped.
    pub stopped: StopReason,
    pub open_work: OpenWork,
    /// The number of messages delivered and timers fired.
    pub events: u64,
    /// The counts of messages, bytes and forced writes.
    pub ledger: Ledger,
    /// The node with the most messages sent and received.
    pub busiest: (NodeId, NodeTotals),
    /// How long messages queued for links and interfaces with limited bandwidth.
    pub link_waits: WaitTimes,
    /// How long messages and requests queued in inboxes.
    pub host_waits: WaitTimes,
    /// The host with the longest total service time. `None` if no host has a service time.
    pub busiest_host: Option<(NodeId, Nanos)>,
    /// The number of crashes caused by a full inbox.
    pub overflows: u32,
    /// One entry per clock with a configured error bound.
    pub clock_bounds: Vec<ClockBound>,
    /// All nodes that were byzantine at any time. Convergence ignores them.
    pub faulty: Vec<NodeId>,
    pub signatures: SignatureTotals,
    pub disks: DiskTotals,
    /// How long forced writes queued, at disks where they take time.
    pub disk_waits: WaitTimes,
    pub convergence: ConvergenceOutcome,
    /// The number of messages sent between replicas until they converged for the last time; `None` if they did not converge.
    pub messages_to_convergence: Option<u64>,
    /// Indexed by [`crate::OpId`]: first the operations listed in the workload, then generated operations in order of invocation.
    pub operations: Vec<OperationOutcome>,
    /// When each fault was applied and what it changed, in the order of [`crate::setup::Setup::faults`].
    pub strikes: Vec<FaultRecord>,
    /// How each generated operation accesses the replicated state, in order of invocation. Operations listed in the workload are
    /// not included, because the caller already knows them.
    pub accesses: Vec<Access>,
    /// The periods without a leader. Meaningful only if the protocol announces its leaders.
    pub leaderless: LeaderlessTime,
    pub violations: Vec<Violation>,
    /// The number of published state digests that were recomputed because [`crate::setup::Setup::verify`] is set.
    pub verified: u64,
    /// Published digests that differ from the recomputed ones.
    pub mismatches: Vec<DigestMismatch>,
    /// The outcomes of all random draws, if [`crate::setup::Setup::records`] is set.
    pub record: Option<Box<Record>>,
    /// The number of cases that each expected check of cost has judged, or why it had none.
    pub cost_cases: Vec<Finding>,
    pub(crate) faults: FaultTimeline,
    /// How often the nodes announced each kind of fact, including the facts that the run does not keep. Facts without a kind have
    /// the name "".
    pub fact_counts: Vec<(&'static str, u64)>,
    /// The first node that announced itself as a leader, and when it did.
    pub first_leader: Option<(NodeId, Time)>,
    /// The latest deadline of the timers that running nodes had armed when the run ended.
    pub last_timer: Option<Time>,
    /// Empty unless [`crate::setup::Settings::finds_periods`] is set.
    pub periodic_timers: Vec<crate::measure::periods::PeriodicTimer>,
    pub(crate) other_responders: ChunkMap<OpId, NodeId>,
    /// Ordered by operation, and then by time.
    pub(crate) former_targets: Vec<FormerTarget>,
    /// For each operation that got a response after its client had given up, the time of the first such response.
    pub late_responses: BTreeMap<OpId, Time>,
    /// The operations that ended with the refusal of a replica that was down.
    pub refused_while_down: ChunkSet<OpId>,
    /// The answers that a leader gave while another running node also led, in order of time. Includes only each leader's first
    /// answer after a node became leader, or resumed as one.
    pub contested_answers: Vec<ContestedAnswer>,
    /// The load on hosts with a service time, within [`crate::setup::Settings::metered_periods`].
    pub host_load: MeteredLoad,
    /// The same for the time that hosts spend on signing and verifying, which has a queue of its own.
    pub signature_load: MeteredLoad,
    /// The same for links and network interfaces with a limited bandwidth.
    pub link_load: MeteredLoad,
    /// The same for the queues that the protocol keeps itself.
    pub protocol_load: MeteredLoad,
    /// The disk whose forced writes took the longest in total, with their waits.
    pub slowest_disk: Option<(NodeId, DiskLoad)>,
    /// When a full disk first stopped each node.
    pub full_disk_stops: BTreeMap<NodeId, Time>,
    /// The freed records that recoveries did not get, summed over all restarts.
    pub records_withheld: u64,
    /// Each time that another node became the leader, from the first leader on.
    pub leader_changes: Vec<(Time, NodeId)>,
    /// The later ones of those, without the turns that a leader [handed over](crate::Context::hand_over).
    pub takeover_count: u64,
    pub retries: RetryCounts,
    pub closed_form: Option<ClosedForm>,
    /// The values that handlers passed to [`crate::Context::observe`].
    pub observations: Observations,
    /// The intervals of a run with [`crate::setup::Settings::monitoring`], in order of time.
    pub samples: Vec<Sample>,
    pub step_effects: Vec<StepEffect>,
    /// If `converges` found different states: how they differ.
    pub state_difference: Option<String>,
    /// Empty if the run has too many nodes to name them.
    pub lags: Vec<Lag>,
    /// The long doubts of running participants, and those that last until the end.
    pub doubts: Vec<Doubt>,
    /// What the family says about the final states, as a clause in the present tense. Only a run with evidence has it.
    pub ending: Option<String>,
    /// The roles that the protocol gave its nodes without the scenario's `roles`, for pictures.
    pub implied_roles: Roles,
    /// The answer to each of the run's queries about events.
    pub event_answers: Vec<EventValues>,
    /// `None` unless the run was asked to measure them.
    pub headlines: Option<Box<Headlines>>,
    pub(crate) end: Time,
    /// For each response that a retry has led to: the length of its chain, with the messages before the retry.
    pub(crate) retried_delays: ChunkMap<OpId, u16>,
    /// What the protocol says about the values of metrics, by their names.
    pub notes: Vec<(&'static str, Note)>,
    /// An option that has bounded the latency although few requests waited for it, and the words for how.
    pub bounding_option: Option<(&'static str, &'static str)>,
    /// Whether the recorded script passed [its limit](crate::setup::Settings::script_bytes_max), and was discarded.
    pub is_script_too_long: bool,
    pub cut_short: Option<CutShort>,
    /// `None` unless the run [expects an order](crate::setup::Settings::expected_orders).
    pub deliveries: Option<Box<Deliveries>>,
}

/// What a run has begun and not finished. Periodic traffic is no work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OpenWork {
    /// The operations whose clients still wait.
    pub operation_count: u32,
    /// Whether a replica is behind another on its side of the partitions.
    pub has_lag: bool,
    /// When a replica last published another digest.
    pub changed_at: Time,
}

impl OpenWork {
    pub fn is_empty(self) -> bool {
        self.operation_count == 0 && !self.has_lag
    }
}

/// Why the simulator has ended a run that it could not finish.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CutShort {
    Storm(Storm),
    TimerStorm(TimerStorm),
    Exhaustion(Exhaustion),
    Panic(Panic),
}

/// A replica that a client contacted before a redirect or a retry took it to another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FormerTarget {
    pub operation: OpId,
    pub replica: NodeId,
    /// When the client turned to the next replica.
    pub until: Time,
}

impl FormerTarget {
    /// Selects those of one operation from a list that is ordered by operation.
    pub(crate) fn of(all: &[FormerTarget], operation: OpId) -> &[FormerTarget] {
        let later = &all[all.partition_point(|target| target.operation < operation)..];
        &later[..later.partition_point(|target| target.operation == operation)]
    }
}

impl Outcome {
    /// Who was down, paused, slow or cut off from whom, and when.
    pub fn faults(&self) -> &FaultTimeline {
        &self.faults
    }

    /// The end of the time that the run stands for, which every metric should use. It is later than [`Outcome::ended`] if no
    /// event was left, because nothing happens then until the duration is over.
    pub fn end(&self) -> Time {
        self.ended.max(self.end)
    }

    /// The replica whose response the client took. After a retry, that may not be [`OperationOutcome::to`], which is the result for
    /// an operation without a response.
    pub fn responder(&self, operation: OpId) -> NodeId {
        self.other_responders.get(&operation).copied().unwrap_or(self.operations[operation.index()].to)
    }

    /// The replicas that the client contacted before [`OperationOutcome::to`], in order of time.
    pub fn former_targets(&self, operation: OpId) -> &[FormerTarget] {
        FormerTarget::of(&self.former_targets, operation)
    }

    /// The message delays of an operation. Unlike in [`OperationOutcome::delays`], which the digest covers, a retry continues the
    /// chain of its original.
    pub fn delays_of(&self, operation: OpId) -> u16 {
        let with_retries = self.retried_delays.get(&operation).copied();
        self.operations[operation.index()].delays.max(with_retries.unwrap_or(0))
    }

    /// The panic of the protocol that has ended the run, if any.
    pub fn panic(&self) -> Option<&Panic> {
        if let Some(CutShort::Panic(panic)) = &self.cut_short { Some(panic) } else { None }
    }

    /// Whether a disk lost durable records, by a wipe or by corruption.
    pub fn has_lost_disk(&self) -> bool {
        self.disks.wiped + self.disks.corrupt > 0
    }
}

/// One replica's traffic with other replicas: messages sent, messages received, and bytes sent.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct NodeTotals {
    pub sent: u32,
    pub received: u32,
    pub bytes: u64,
}

/// The configured error bound of a wall clock, and the error that the clock actually had.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClockBound {
    pub node: NodeId,
    pub bound_ns: u64,
    /// The maximum error, sampled at every change of the clock and at the end of the run.
    pub most_ns: u64,
    /// The time at which the error first exceeded the bound; `None` if it never did.
    pub broken: Option<Time>,
}

/// Totals over the disks of all replicas. For the number of forced writes, see [`Ledger::forced_writes`].
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct DiskTotals {
    /// Records appended.
    pub records: u64,
    /// The size of the appended records, including their framing.
    pub bytes: u64,
    /// Records rejected by a full disk.
    pub refused: u64,
    /// Records lost to crashes, corruption and wiped disks. A torn record is attributed to the crash that interrupted its write.
    pub records_lost: u64,
    /// Forced writes interrupted by a crash.
    pub writes_cut: u64,
    pub bits_flipped: u64,
    /// Records that recovery could not read because a crash had interrupted their write.
    pub torn: u64,
    /// Records that recovery could not read because of flipped bits.
    pub corrupt: u64,
    /// The number of times that a non-empty disk was erased.
    pub wiped: u64,
}

/// A hash of a run. It detects accidental differences; it is not cryptographic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Digest(pub u128);

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// The configured duration had elapsed.
    Duration,
    /// No event was pending.
    Quiet,
    /// The scenario asked to stop at convergence, and the replicas had converged.
    Converged,
}

impl StopReason {
    pub fn name(self) -> &'static str {
        match self {
            StopReason::Duration => "duration",
            StopReason::Quiet => "quiet",
            StopReason::Converged => "converged",
        }
    }
}

/// The result of an operation. Kept small, because a run may have millions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationOutcome {
    /// The client that invoked the operation. In an open loop it may have several in progress.
    pub client: u32,
    /// The replica contacted in the last attempt.
    pub to: NodeId,
    /// [`Time::NEVER`] if the run ended before the invocation.
    invoked: Time,
    /// When the client got the response or gave up; [`Time::NEVER`] if it did neither.
    ended: Time,
    /// See [`OperationOutcome::client_event_numbers`].
    client_event_numbers: (u32, u32),
    /// The number of message delays: the longest chain of messages from the start of the last attempt to the response. Exact if
    /// no other operation ran concurrently.
    pub delays: u16,
    /// The length of the longest chain of messages from the start of the last attempt to the request's arrival at a replica. A
    /// deferred response continues this chain.
    pub(crate) depth: u16,
    /// The number of attempts, including the first.
    pub attempts: u16,
    pub redirects: u8,
    pub status: OperationStatus,
}

impl OperationOutcome {
    pub(crate) fn unsent(client: u32, to: NodeId) -> OperationOutcome {
        OperationOutcome {
            client,
            to,
            invoked: Time::NEVER,
            ended: Time::NEVER,
            client_event_numbers: (0, 0),
            delays: 0,
            depth: 0,
            attempts: 0,
            redirects: 0,
            status: OperationStatus::Unsent,
        }
    }

    pub(crate) fn record_invocation(&mut self, now: Time, event_number: u32) {
        (self.invoked, self.client_event_numbers.0) = (now, event_number);
        self.status = OperationStatus::Unknown;
    }

    pub(crate) fn record_response(&mut self, now: Time, event_number: u32) {
        (self.ended, self.client_event_numbers.1) = (now, event_number);
    }

    pub(crate) fn record_giving_up(&mut self, now: Time) {
        self.ended = now;
    }

    /// Records that the client gave up because a replica refused the last attempt. To keep the struct small, the flag is stored
    /// as a sentinel in the response's event number, which is unused without a response.
    pub(crate) fn record_final_refusal(&mut self) {
        self.client_event_numbers.1 = u32::MAX;
    }

    /// Whether the client gave up because a replica refused the last attempt, while an earlier attempt may have taken effect.
    pub fn ended_by_refusal(&self) -> bool {
        self.status == OperationStatus::Unknown && self.client_event_numbers.1 == u32::MAX
    }

    /// The run-wide sequence numbers of the invocation and the response, which order events at the same instant. The second
    /// number is meaningless if there was no response.
    pub fn client_event_numbers(&self) -> (u32, u32) {
        self.client_event_numbers
    }

    pub fn invoked(&self) -> Option<Time> {
        Some(self.invoked).filter(|at| *at != Time::NEVER)
    }

    /// When the client knew the result; `None` if it never did.
    pub fn completed(&self) -> Option<Time> {
        self.ended().filter(|_| self.status != OperationStatus::Unknown)
    }

    /// When the client stopped waiting, with or without a result; `None` if it never began, or still waited at the end of the run.
    pub fn ended(&self) -> Option<Time> {
        Some(self.ended).filter(|at| *at != Time::NEVER)
    }

    /// The number of attempts after the first.
    pub fn retries(&self) -> u16 {
        self.attempts.saturating_sub(1)
    }
}

/// The history of one configured fault: when it was applied, and what it changed.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultRecord {
    /// The fault as configured. If its target is chosen at run time, `planned.fault` names the most recently chosen nodes.
    pub planned: ScheduledFault,
    /// How often the fault was applied. 0 if the run ended first, the trigger never fired, or no node matched the target.
    pub times: u32,
    /// The time of the first application.
    pub first: Option<Time>,
    /// The time of each application, and its target if that was chosen at run time.
    pub instants: Vec<(Time, Option<NodeId>)>,
    /// If the target is chosen at run time: the fault before any target was filled in.
    pub template: Option<Fault>,
    /// The number of nodes affected, summed over all applications. For a fault that repairs links: the faults that it ended.
    pub touched: u64,
    pub changed_nodes: NodeSetUnion,
    pub messages_lost: u64,
    /// Messages that the fault delayed, duplicated or falsified.
    pub messages_changed: u64,
    pub records_lost: u64,
}

/// Limits memory use if a protocol violates a property at every event. Beyond this number of violations, [`Outcome::violations`]
/// gets only the first one of each further property.
pub const VIOLATIONS_KEPT_MAX: usize = 1_000;

impl FaultRecord {
    pub(crate) fn new(scheduled_fault: &ScheduledFault) -> FaultRecord {
        FaultRecord {
            planned: scheduled_fault.clone(),
            times: 0,
            first: None,
            instants: Vec::new(),
            template: scheduled_fault.target.is_some().then(|| scheduled_fault.fault.clone()),
            touched: 0,
            changed_nodes: NodeSetUnion::default(),
            messages_lost: 0,
            messages_changed: 0,
            records_lost: 0,
        }
    }

    /// The fault of one application, given the node that was chosen as its target, if any. `nodes` is the number of replicas.
    pub fn fault_at(&self, target_node: Option<NodeId>, nodes: u32) -> Fault {
        match (&self.template, &self.planned.target, target_node) {
            (Some(template), Some(target), Some(chosen_node)) => template.with_target(target, chosen_node, nodes),
            _ => self.planned.fault.clone(),
        }
    }

    /// Whether the fault was applied at least once.
    pub fn was_applied(&self) -> bool {
        self.times > 0
    }
}

/// A state digest that a replica published, but that differs from the digest recomputed from its state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DigestMismatch {
    pub at: Time,
    pub node: NodeId,
    pub published: Option<u64>,
    pub computed: Option<u64>,
}

/// An error that aborts a run.
#[derive(Clone, PartialEq, Debug)]
pub enum RunError {
    /// The topology does not fit the number of nodes, or no suitable random graph was found.
    Topology(InvalidTopology),
    /// A node sent messages and armed timers more than 2^31 times in total.
    SequenceOverflow(NodeId),
    /// The active partitions split the nodes into too many groups.
    PartitionClasses {
        at: Time,
        /// A lower bound on the number of groups.
        classes: usize,
    },
    /// Events kept occurring without time advancing.
    Livelock { at: Time, events: u64 },
}

impl fmt::Display for RunError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunError::Topology(invalid) => write!(f, "invalid topology: {invalid}"),
            RunError::SequenceOverflow(node) => {
                write!(f, "{node} sent messages and armed timers more than 2^31 times; shorten the run")
            }
            RunError::PartitionClasses { at, classes } => write!(
                f,
                "the partitions active at {at} split the nodes into {classes} or more groups, but the limit is \
                 {PARTITION_CLASSES_MAX}; use fewer overlapping partitions"
            ),
            RunError::Livelock { at, events } => write!(
                f,
                "time does not advance beyond {at} after {events} events: the protocol keeps sending messages or arming timers \
                 with zero delay; give the network a latency"
            ),
        }
    }
}

impl std::error::Error for RunError {}
