//! The simulated system: replicas, clients, links, disks, clocks and faults. The world defines what each event does; a driver
//! (simulation, exploration or replay) decides which event happens next.
//!
//! An event's causal `chain` has the messages that led to it. A *fact* is an event that an actor announces
//! about itself. A *trigger* is a condition that starts a fault. A *population* is a group of clients that generate operations.

mod actions;
mod apply;
mod attempts;
mod branches;
mod byzantine;
mod clients;
mod clocks;
mod connections;
mod costs;
mod deliver;
mod disks;
mod extension;
mod fast_send;
mod faults;
mod hosts;
mod inbound;
mod leadership;
mod operations;
mod panics;
mod populations;
mod relay;
mod rerouting;
mod resets;
mod retries;
mod sampling;
pub(crate) mod schedule;
mod send;
mod states;
mod step_log;
mod stream;
mod timeline;
mod triggers;
mod twins;
mod unsent;

use crate::base::chain::Chain;
use crate::base::collections::{ChunkMap, HashMap};
use crate::base::id::{NodeId, NodeSet};
use crate::base::link::LinkClass;
use crate::base::message::Message;
use crate::base::meter::Meter;
use crate::base::panics::Blame;
use crate::base::queue::Key;
use crate::base::random::{Permutation, Purpose, RandomStreams, StreamKey};
use crate::base::signature::Signatures;
use crate::base::time::Time;
use crate::base::timers::Timer;
use crate::base::violation::Violation;
use crate::base::wire::Wire;
use crate::config::branch::Priorities;
use crate::config::connectivity::Connectivity;
use crate::config::fault::absent_at_start;
use crate::config::fault::timeline::FaultLog;
use crate::config::named_steps::StepProgress;
use crate::config::partitions::Partitions;
use crate::config::script::{ActiveScript, NodeDraw};
use crate::config::setup::{Setup, TieBreak};
use crate::config::workload::{RequestFactory, Workload};
use crate::devices::clock::Clock;
use crate::devices::network::{Links, RoutingView};
use crate::measure::convergence::Convergence;
use crate::measure::events::Gatherer;
use crate::measure::headlines::HeadlineMeter;
use crate::measure::leaders::LeaderTracker;
use crate::measure::ledger::{CLIENT_KINDS, Observer};
use crate::measure::outcome::{DigestMismatch, FaultRecord, RunError};
use crate::measure::periods::PeriodFinder;
use crate::measure::retries::RetryTracker;
use crate::measure::rivals::RivalLeaders;
use crate::protocol::actor::Actor;
use crate::protocol::choices::{ChoiceScript, ChoiceSource};
use crate::protocol::context::{Context, Effect};
use crate::protocol::coverage::Coverage;
use crate::protocol::monitor::Monitor;
use crate::protocol::observations::Observations;
use crate::record::trace::Recorder;
use crate::world::schedule::{Event, Schedule};
pub(crate) use actions::Actions;
use actions::report_durable;
use byzantine::ByzantineNodes;
pub(crate) use clients::Client;
use clocks::{ClockBounds, JumpGenerator};
pub(crate) use connections::Arrival;
use connections::TcpState;
use disks::DiskStates;
pub(crate) use hosts::Envelope;
use hosts::HostStates;
pub(crate) use inbound::Admission;
pub(crate) use operations::{ClientPhase, Operations};
pub(crate) use populations::PopulationState;
use relay::RelayedMessage;
use sampling::Sampler;
use std::collections::VecDeque;
use std::ops::RangeInclusive;
pub(crate) use step_log::StepEntry;
pub(crate) use timeline::{Timeline, TimelineEvent};
use triggers::Triggers;
use unsent::UnsentMessages;

/// A simulated system that runs the protocol `A`, reports to the observer `O` and keeps its pending events in `S`.
#[derive(Clone)]
pub(crate) struct World<A: Actor, O: Observer, S> {
    pub(crate) run: Setup,
    pub(crate) options: A::Options,
    pub(crate) now: Time,
    pub(crate) nodes: Vec<Node<A, O>>,
    pub(crate) clients: Vec<Client>,
    pub(crate) populations: Vec<PopulationState>,
    make_request: RequestFactory<A::Request>,
    pub(crate) operations: Operations<A>,
    /// Operations that have started but not ended.
    pub(crate) open_operation_count: u32,
    /// Operations of populations that are scheduled but have not started.
    pub(crate) scheduled_operation_count: u32,
    /// The last value that each compare-and-set client saw in each register, keyed by (client, register).
    pub(crate) last_values: ChunkMap<(u32, u32), u64>,
    /// Maps a client to (requested lock, fencing token). The token is 0 until the client learns that it holds the lock.
    pub(crate) requested_locks: ChunkMap<u32, (u32, u64)>,
    /// The pending messages, timers and other events at nodes.
    pub(crate) schedule: S,
    /// The pending faults, network changes and planned operations.
    pub(crate) timeline: Timeline,
    pub(crate) observer: O,
    pub(crate) recorder: Recorder<A>,
    pub(crate) convergence: Convergence,
    pub(crate) monitor: A::Monitor,
    pub(crate) actions: Actions<A>,
    pub(crate) auditor: Option<Box<costs::Auditor<A>>>,
    pub(crate) violations: Vec<Violation>,
    pub(crate) facts: Vec<(Time, NodeId, A::Fact)>,
    /// The causal depth of each entry of `facts`.
    pub(crate) fact_depths: Vec<u16>,
    /// For each kind of fact, the node that last announced one.
    last_announcers: Vec<Option<NodeId>>,
    /// For each kind of fact, how many were announced. The last entry counts those without a kind.
    pub(crate) fact_counts: Vec<u64>,
    pub(crate) leaders: LeaderTracker,
    /// `None` unless a simulation has leaders or headline measures.
    connectivity: Option<Box<Connectivity>>,
    pub(crate) rivals: RivalLeaders,
    /// Nodes that have left or have not joined yet.
    absent: NodeSet,
    triggers: Triggers,
    pub(crate) byzantine: ByzantineNodes<A>,
    pub(crate) signatures: Signatures,
    pub(crate) observations: Observations,
    /// `None` unless the run is monitored.
    sampler: Option<Box<Sampler>>,
    /// `None` unless the run has queries about its events.
    gatherer: Option<Box<Gatherer>>,
    /// `None` unless the run was asked for the headline measures.
    headlines: Option<Box<HeadlineMeter>>,
    /// Whether the run has a recorder, a sampler or a gatherer.
    has_optional_observers: bool,
    pub(crate) deliveries: Option<Box<crate::measure::deliveries::Deliveries>>,
    pub(crate) periods: Option<Box<PeriodFinder>>,
    /// Whether messages can bypass the inbox: no host has a service time, and no trigger waits for a delivery.
    delivers_on_arrival: bool,
    /// The number of crashes caused by a full inbox.
    pub(crate) overflows: u32,
    /// The targets that faults chose at run time, by target number. A recurring fault has one entry per activation, oldest first.
    dynamic_targets: ChunkMap<u32, VecDeque<Option<NodeId>>>,
    pub(crate) fault_records: Vec<FaultRecord>,
    pub(crate) fault_log: FaultLog,
    pub(crate) mismatches: Vec<DigestMismatch>,
    /// The number of messages delivered and timers fired.
    pub(crate) events: u64,
    /// The number of published state digests that were recomputed and compared.
    pub(crate) verified: u64,
    pub(crate) error: Option<RunError>,
    /// The answers that exploration dictates for a handler's random choices. `Some` only during exploration.
    pub(crate) exploration_script: Option<ChoiceScript>,
    /// Empty except during exploration.
    pub(crate) step_log: Vec<StepEntry>,
    /// Overrides and records random draws. `None` if the setup has no script and the run is not recorded.
    pub(crate) active_script: Option<Box<ActiveScript>>,
    /// Counts the handlers' reads of clocks, so that exploration can correct [`Actor::reads_clocks`].
    pub(crate) clock_reads: u32,
    pub(crate) clock_bounds: ClockBounds,
    pub(crate) links: Links,
    /// The faults as they were at some recent instants, of which routing has yet to learn.
    routing_views: VecDeque<(Time, RoutingView)>,
    unsent: UnsentMessages,
    /// One entry for each named step.
    pub(crate) named_steps: StepProgress,
    /// By [`Key::identity`]. Never iterated.
    inbound: HashMap<(u32, u32), inbound::InboundMessage>,
    /// `None` unless a link has TCP.
    tcp: Option<Box<TcpState<A::Message>>>,
    pub(crate) retries: RetryTracker,
    /// Relayed messages in flight, by hop number.
    hops_in_flight: HashMap<u64, RelayedMessage<A::Message>>,
    /// The number of the next hop. Always even: the following odd number is reserved for a duplicate.
    next_hop_number: u64,
    pub(crate) hosts: HostStates<A::Message>,
    stream_keys: StreamKeys,
    /// `Some` while a branch with priorities is in force.
    priorities: Option<Priorities>,
    /// Maps a node to its rank, which breaks ties between events at the same instant.
    pub(crate) ranks: Permutation,
    partitions: Partitions,
    /// Empty if all clocks show true time throughout the run.
    pub(crate) clocks: Vec<Clock>,
    /// The clocks with random jumps, ordered by node.
    jump_generators: Vec<(NodeId, JumpGenerator)>,
    pub(crate) disks: DiskStates<A::Record>,
    /// The events that wait for each paused node, in order of arrival.
    deferred: ChunkMap<NodeId, Vec<Deferred<A::Message>>>,
    /// The chain of the handler that armed each node's [continuation](crate::actor::TimerRole::Continuation).
    continuation_chains: ChunkMap<NodeId, Chain>,
    /// The effects that the running handler has pushed and that have not been applied yet.
    effects: Vec<Effect<A>>,
    /// The node whose effects are being applied.
    pub(crate) handling_node: NodeId,
    multicast_recipients: Vec<NodeId>,
    /// A reusable buffer for the recipients of a client's requests.
    request_targets: Vec<NodeId>,
}

/// The keys of the run's independent random streams.
#[derive(Clone, Copy)]
struct StreamKeys {
    network: StreamKey,
    actor: StreamKey,
    timer: StreamKey,
    jumps: StreamKey,
    /// Determines the initial state of the clocks, so no branch replaces it.
    clock: StreamKey,
}

impl StreamKeys {
    fn new(streams: &RandomStreams, clock: StreamKey, jumps: StreamKey) -> StreamKeys {
        let [network, actor, timer] = [Purpose::Network, Purpose::Actor, Purpose::Timer].map(|purpose| streams.stream(purpose));
        StreamKeys { network, actor, timer, jumps, clock }
    }
}

/// A replica's actor and its bookkeeping. They are adjacent, so that an event touches a single cache line if the actor is small.
#[derive(Clone)]
#[repr(align(64))]
pub(crate) struct Node<A: Actor, O: Observer> {
    pub(crate) actor: A,
    pub(crate) timers: <A::Timer as Timer>::Slots,
    /// The next sequence number for a message or timer. Always even: the following odd number is reserved for a duplicate.
    pub(crate) next_sequence: u32,
    /// The number of messages sent to other replicas. Also indexes the random draws for links.
    pub(crate) sent: u32,
    /// The number of messages received from other replicas.
    pub(crate) received: u32,
    /// The number of random choices and timer delays drawn so far.
    choices_drawn: u32,
    /// The node's position in the order that breaks ties between events at the same instant.
    rank: u32,
    pub(crate) status: NodeStatus,
    /// Incremented at each crash, so that events from before the crash can be recognised as stale.
    pub(crate) incarnation: u16,
    /// The observer's state for this node.
    pub(crate) observer_state: O::Node,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum NodeStatus {
    Up,
    Down,
    Paused,
}

/// An event that waits for a paused node to resume, with its chain.
#[derive(Clone)]
enum Deferred<M> {
    Message(Envelope<M>, Chain),
    Hop(RelayedMessage<M>, Chain),
    Event(Event, Chain),
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Creates the replicas, but does not start them.
    pub(crate) fn new(description: Setup, options: &A::Options, workload: Workload<A::Request>) -> World<A, O, S> {
        let run = &description;
        assert!(run.nodes > 0, "a setup needs at least one replica");
        let highest_node = run.node_sets().filter_map(NodeSet::last).max();
        assert!(
            highest_node.is_none_or(|highest_node| highest_node.0 < run.nodes),
            "the setup refers to {highest_node:?}, but has only {} replicas",
            run.nodes
        );
        let streams = RandomStreams::from_seed(run.seed);
        let clock_key = streams.stream(Purpose::Clock);
        let ranks = match run.ties {
            // Exploration and replay read a sender's id from its rank, so they need the identity permutation.
            TieBreak::Permuted if S::TIMED => Permutation::new(streams.stream(Purpose::Order)),
            _ => Permutation::identity(),
        };
        let mut kinds = A::message_kinds(options).to_vec();
        kinds.extend(CLIENT_KINDS);
        let new_node = |id: u32| Node {
            actor: A::new(NodeId(id), run.nodes, options),
            timers: A::unarmed_timers(options),
            next_sequence: 0,
            sent: 0,
            received: 0,
            choices_drawn: 0,
            rank: ranks.rank(id),
            status: NodeStatus::Up,
            incarnation: 0,
            observer_state: O::Node::default(),
        };
        let planned_events = timeline::planned_events(run, &workload.planned);
        let triggers = Triggers::new(run, A::message_kinds(options), A::fact_kinds(options));
        let (links, error) = match Links::new(run, A::message_kinds(options)) {
            Ok(links) => (links, None),
            Err(invalid) => (Links::placeholder(run, A::message_kinds(options)), Some(RunError::Topology(invalid))),
        };
        let deliveries = (S::TIMED && !run.settings.expected_orders.is_empty()).then(Box::default);
        let mut observations = Observations::default();
        observations.coverage = run.settings.records_features.then(|| Box::new(Coverage::new(run.nodes)));
        let active_script = ActiveScript::new(run);
        let signatures = Signatures::new(A::signature_costs(options), Meter::new(&run.settings.metered_periods));
        let (populations, clients) = populations::build_populations(run, &workload.planned, &streams, &ranks);
        let mut monitor = A::new_monitor(options);
        monitor.start(run);
        World {
            now: Time::ZERO,
            nodes: (0..run.nodes).map(new_node).collect(),
            partitions: Partitions::new(run.nodes as usize + clients.len()),
            clients,
            populations,
            make_request: workload.make,
            operations: Operations::new(workload.planned),
            open_operation_count: 0,
            scheduled_operation_count: 0,
            last_values: ChunkMap::new(),
            requested_locks: ChunkMap::new(),
            schedule: S::new(),
            timeline: Timeline::new(planned_events, run.duration),
            observer: O::new(kinds, &run.network.classes),
            recorder: Recorder::new(None),
            convergence: Convergence::new(run.nodes, run.round, A::update_guarantee(options)),
            monitor,
            actions: Actions::new(run, options),
            auditor: costs::Auditor::new(run, options),
            violations: Vec::new(),
            facts: Vec::new(),
            fact_depths: Vec::new(),
            last_announcers: vec![None; A::fact_kinds(options).len()],
            fact_counts: vec![0; if S::TIMED { A::fact_kinds(options).len() + 1 } else { 0 }],
            delivers_on_arrival: run.hosts.iter().all(|hosts| hosts.service.is_none()) && !triggers.has_receipt_triggers(),
            leaders: LeaderTracker::default(),
            connectivity: None,
            rivals: RivalLeaders::default(),
            absent: absent_at_start(&run.faults),
            triggers,
            byzantine: ByzantineNodes::new(streams.stream(Purpose::Byzantine)),
            signatures,
            observations,
            sampler: None,
            gatherer: None,
            headlines: None,
            has_optional_observers: false,
            periods: None,
            deliveries,
            overflows: 0,
            dynamic_targets: ChunkMap::new(),
            fault_records: run.faults.iter().map(FaultRecord::new).collect(),
            fault_log: FaultLog::default(),
            mismatches: Vec::new(),
            events: 0,
            verified: 0,
            error,
            exploration_script: None,
            step_log: Vec::new(),
            active_script,
            clock_reads: 0,
            clock_bounds: ClockBounds::new(run),
            links,
            routing_views: VecDeque::new(),
            unsent: UnsentMessages::default(),
            inbound: HashMap::default(),
            tcp: TcpState::new(run, A::message_kinds(options)),
            named_steps: StepProgress::new(&run.settings.steps),
            retries: RetryTracker::new(A::message_kinds(options)),
            hops_in_flight: HashMap::default(),
            next_hop_number: 0,
            hosts: HostStates::new(run, A::message_kinds(options), streams.stream(Purpose::Service)),
            stream_keys: StreamKeys::new(&streams, clock_key, clock_key),
            priorities: None,
            ranks,
            jump_generators: JumpGenerator::build_all(run),
            clocks: clocks::build_clocks(run, clock_key),
            disks: DiskStates::new(run, streams.stream(Purpose::Disk)),
            deferred: ChunkMap::new(),
            continuation_chains: ChunkMap::new(),
            effects: Vec::with_capacity(8),
            handling_node: NodeId(0),
            multicast_recipients: Vec::new(),
            request_targets: Vec::new(),
            options: options.clone(),
            run: description,
        }
    }

    /// Starts all populations and all replicas, in ascending order. Each replica recovers from its disk, which is empty unless a
    /// driver has set its records.
    pub(crate) fn start(&mut self) {
        self.has_optional_observers =
            self.recorder.is_enabled() || self.sampler.is_some() || self.gatherer.is_some() || self.deliveries.is_some();
        if self.run.settings.finds_periods {
            self.periods = Some(Box::new(PeriodFinder::new(self.run.faults.iter().map(|fault| fault.at).collect())));
        }
        self.update_message_inspection();
        self.write_initial_disks();
        self.schedule_first_jumps();
        self.start_populations();
        for node in (0..self.run.nodes).map(NodeId) {
            if !A::keeps_state(&self.options, node, self.run.nodes) {
                self.convergence.exclude(self.now, node);
            }
        }
        let absent = self.absent.clone();
        for node in absent.iter() {
            self.nodes[node.index()].status = NodeStatus::Down;
            self.convergence.crash(self.now, node);
            self.crash_connections(node, None);
        }
        if self.run.network.reroute_after.is_some() {
            self.links.reroute(self.routing_view());
        }
        for node in (0..self.run.nodes).filter(|node| !absent.contains(NodeId(*node))) {
            let records = self.initial_records(NodeId(node));
            // No step of the run has led to these records, so nothing can justify them.
            _ = report_durable(&mut self.monitor, &mut self.actions, &actions::step!(self, NodeId(node)), &records);
            let blame = Blame(NodeId(node));
            let (actor, mut ctx, _) = self.handler_parts(NodeId(node));
            actor.recover(&mut ctx, &records);
            self.silence_if_given_as_down(NodeId(node));
            self.finish_handler(NodeId(node), Chain::EMPTY);
            blame.release();
        }
    }

    /// Runs a handler of replica `id` at the end of `chain`, and applies its effects.
    #[inline]
    fn run_handler(&mut self, id: NodeId, chain: Chain, handler: impl FnOnce(&mut A, &mut Context<'_, A>)) {
        let blame = Blame(id);
        let (actor, mut ctx, _) = self.handler_parts(id);
        handler(actor, &mut ctx);
        self.finish_handler(id, chain);
        blame.release();
    }

    #[inline(always)]
    fn finish_handler(&mut self, id: NodeId, chain: Chain) {
        self.recorder.waits(|waits| waits.take_holds(self.now, id, &mut self.observations.holds));
        if !self.effects.is_empty() {
            self.apply_effects(id, chain);
        }
        if self.inspects_states() {
            self.inspect_state(id);
        }
    }

    /// Borrows a replica's actor and the context for its handler, which collects effects in `self.effects`. The schedule is
    /// returned too, so that a message can move from there straight into the handler.
    #[inline(always)]
    fn handler_parts(&mut self, id: NodeId) -> (&mut A, Context<'_, A>, &mut S) {
        let node = &mut self.nodes[id.index()];
        let choices = ChoiceSource {
            key: &self.stream_keys.actor,
            counter: &mut node.choices_drawn,
            active_script: self.active_script.as_deref_mut(),
            exploration_script: if S::TIMED { None } else { self.exploration_script.as_mut() },
        };
        let ctx = Context {
            node: id,
            run: &self.run,
            links: &self.links,
            now: self.now,
            clock: self.clocks.get(id.index()),
            clock_reads: &mut self.clock_reads,
            clock_bound: self.clock_bounds.bound_of(id),
            damage: None,
            disk_is_new: false,
            is_repeating: false,
            restarts: u32::from(node.incarnation),
            inbox_len: self.hosts.inbox_len(id),
            options: &self.options,
            choices,
            signatures: &mut self.signatures,
            observations: &mut self.observations,
            effects: &mut self.effects,
        };
        (&mut node.actor, ctx, &mut self.schedule)
    }

    /// Whether [`World::inspect_state`] must be called after each handler.
    #[inline]
    fn inspects_states(&self) -> bool {
        self.recorder.is_enabled() || self.run.verify
    }

    /// Adds the replica's current state to the trace, and occasionally verifies its published digest.
    #[cold]
    #[inline(never)]
    fn inspect_state(&mut self, id: NodeId) {
        self.recorder.record(|trace| {
            trace.add_state(self.now, id, self.nodes[id.index()].actor.summary());
            for index in trace.nodes_to_describe(self.now, id, self.nodes.len()) {
                let node = &self.nodes[index];
                let published = self.convergence.published_digest(NodeId(index as u32));
                if let Some(digest) = published.filter(|_| node.status != NodeStatus::Down) {
                    trace.add_state_text(digest, &|| node.actor.describe_state(&self.options));
                }
            }
        });
        self.trace_state(id);
        if self.run.verify && self.events.is_multiple_of(EVENTS_PER_VERIFICATION) {
            self.verify(id);
        }
    }

    /// Returns the script's value for the node's next draw if the script has one within `valid_range`, otherwise `drawn`.
    #[inline]
    fn resolve_draw(&mut self, draw: NodeDraw, node: NodeId, drawn: u64, valid_range: RangeInclusive<u64>) -> u64 {
        match &mut self.active_script {
            None => drawn,
            Some(script) => script.resolve_draw(draw, node, drawn, valid_range),
        }
    }

    /// Compares the digest that a replica published with one computed from its state.
    pub(crate) fn verify(&mut self, id: NodeId) {
        let node = &self.nodes[id.index()];
        let computed = node.actor.replica_digest();
        let published = self.convergence.published_digest(id);
        // Convergence drops the digests of a node that was byzantine.
        let is_excluded = node.status == NodeStatus::Down || self.byzantine.ever_byzantine().binary_search(&id).is_ok();
        if is_excluded || (computed.is_none() && published.is_none()) {
            return;
        }
        self.verified += 1;
        if computed != published && self.mismatches.len() < MISMATCHES_KEPT_MAX {
            self.mismatches.push(DigestMismatch { at: self.now, node: id, published, computed });
        }
    }

    /// Enables the fast path for sending only while nothing besides the link may affect or record messages.
    fn update_message_inspection(&mut self) {
        let needs_inspection = self.triggers.has_send_triggers()
            || !self.byzantine.is_empty()
            || self.signatures.has_processing_cost()
            || self.links.has_degradations()
            || self.active_script.is_some()
            || self.priorities.is_some()
            || !self.named_steps.effects.is_empty()
            || self.gatherer.as_deref().is_some_and(Gatherer::needs_messages)
            || self.recorder.is_enabled();
        self.links.inspect_every_message(needs_inspection);
    }

    /// Fails the run. Only the first error is kept.
    pub(crate) fn fail(&mut self, error: RunError) {
        self.error.get_or_insert(error);
        // This stops the main loop at its next entry, so that the loop need not test for errors.
        self.timeline.end_run();
    }
}

/// `--verify` recomputes a digest once per this many events.
const EVENTS_PER_VERIFICATION: u64 = 64;
const MISMATCHES_KEPT_MAX: usize = 100;

impl<A: Actor, O: Observer> Node<A, O> {
    /// Counts and hashes a message that the node receives.
    #[inline(always)]
    fn count_delivery(&mut self, observer: &mut O, key: Key, class: LinkClass, depth: u16, message: &A::Message) {
        let class = send::counted_class(class, message);
        observer.on_delivery(&mut self.observer_state, message.kind(), class, key, depth, || message.wire_digest());
        self.received = self.received.wrapping_add(u32::from(class != LinkClass::LOCAL));
    }

    /// Allocates the sequence number for the node's next message or timer; `None` on overflow.
    #[inline]
    fn take_sequence(&mut self) -> Option<u32> {
        let sequence = self.next_sequence;
        self.next_sequence = sequence.checked_add(2)?;
        Some(sequence)
    }
}
