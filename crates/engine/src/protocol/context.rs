//! The context of a handler: the inputs that an actor may read, and the effects that it may request. Effects are plain data. The
//! simulator applies them after the handler returns (`world/apply.rs`).
//!
//! Some effects do not change the run, but report to the simulator's checks. The convergence check relies on [`Context::report_digest`]
//! (a hash of the replica's state), [`Context::report_accepted`] (a client's operation created an update), [`Context::report_applied`] (the replica
//! has applied an update) and [`Context::report_superseded`] (one update overwrote another). Monitors rely on [`Context::fact`].

#![warn(missing_docs)]

mod embedding;
mod peers;
mod repeats;
mod reports;
mod signing;

pub use embedding::Embeds;
pub use peers::Peers;

use crate::base::id::{NodeId, NodeSet, OpId, UpdateId};
use crate::base::meter::ProtocolQueues;
use crate::base::roles::Roles;
use crate::base::signature::Signatures;
use crate::base::time::{Nanos, Time};
use crate::base::wire::Wire;
use crate::config::setup::Setup;
use crate::devices::clock::Clock;
use crate::devices::disk::Damage;
use crate::devices::network::Links;
use crate::protocol::actor::Actor;
use crate::protocol::choices::ChoiceSource;
use crate::protocol::observations::{Metric, Observable, Observations};
use std::mem::ManuallyDrop;

/// An action that a handler requests from the simulator. Effects are applied in the order in which they were pushed.
// An explicit tag is faster to match than one that the compiler hides in the message.
#[derive(Clone, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Effect<A: Actor> {
    /// Send a message to one node.
    Send(NodeId, A::Message),
    /// Send a message to every other replica.
    Broadcast(A::Message),
    /// Add a recipient for the next multicast. A list of recipients would need heap memory and make effects costly to move.
    AddRecipient(NodeId),
    /// Send a message to the recipients added since the previous multicast.
    Multicast(A::Message),
    /// `SetTimer(timer, low, high)`: arm or re-arm a timer, with a delay drawn from `low..=high` ns on the monotonic clock.
    SetTimer(A::Timer, Nanos, Nanos),
    /// Disarm a timer. Does nothing if it is not armed.
    CancelTimer(A::Timer),
    /// Append a record to the node's log. It is not durable yet.
    Append(A::Record),
    /// Force all appended records to disk. [`Actor::synced`] follows.
    Sync,
    /// Respond to a client's operation.
    Reply(OpId, A::Response),
    /// Refuse a client's operation: it did not and will not take effect.
    Refuse(OpId),
    /// Report the digest (hash) of the replica's state. See [`Context::report_digest`].
    Publish(u64),
    /// Exclude this node from the convergence check until it publishes again.
    Withdraw,
    /// Report that the operation created this update, and that this replica has applied it. See [`Context::report_accepted`].
    Accept(OpId, UpdateId),
    /// `Holds(origin, first, last)`: report that this replica has applied the updates `first..=last` of `origin`.
    Holds(NodeId, u32, u32),
    /// `Supersede(old, new)`: report that `new` overwrote `old` in this replica's state.
    Supersede(UpdateId, UpdateId),
    /// Announce an event to the monitor, to triggers and to reports. See [`Context::fact`].
    Fact(A::Fact),
    /// Make the following effects causally depend on the operation's request. See [`Context::attribute_to`].
    AddCause(OpId),
    /// Redirect a client to another replica.
    Redirect(OpId, NodeId),
    /// Stop the node as a crash does. Later effects of the handler are discarded.
    Halt,
    /// Count the following messages as retries. See [`Context::repeating`].
    BeginRepeats,
    /// Undo one [`Effect::BeginRepeats`].
    EndRepeats,
    /// See [`Context::stand_aside`].
    StandAside,
    /// See [`Context::hand_over`].
    HandOver(NodeId),
    /// See [`Context::report_maintenance`].
    Maintenance,
    /// See [`Context::cancel_send`].
    CancelSend(NodeId, A::Message),
}

/// A handler's interface to the simulator: provides its inputs and collects its effects.
///
/// The examples of the methods show handlers of an [`Actor`], and then what happens in a simulation of that actor. In them,
/// `run` is the finished [`Run`](crate::simulate::Run), and `Message` and `Fact` are the protocol's own enums. Records, requests
/// and responses are `u64`s. Units such as `MILLISECOND` are in [`crate::time`].
pub struct Context<'a, A: Actor> {
    pub(crate) node: NodeId,
    pub(crate) run: &'a Setup,
    pub(crate) links: &'a Links,
    pub(crate) now: Time,
    /// `None` if all clocks of the run show true time.
    pub(crate) clock: Option<&'a Clock>,
    /// Counts the handler's reads of clocks, so that exploration can check [`Actor::reads_clocks`].
    pub(crate) clock_reads: &'a mut u32,
    pub(crate) clock_bound: Option<u64>,
    pub(crate) damage: Option<Damage>,
    pub(crate) disk_is_new: bool,
    pub(crate) is_repeating: bool,
    pub(crate) restarts: u32,
    pub(crate) inbox_len: u32,
    pub(crate) options: &'a A::Options,
    pub(crate) choices: ChoiceSource<'a>,
    pub(crate) signatures: &'a mut Signatures,
    pub(crate) observations: &'a mut Observations,
    pub(crate) effects: &'a mut Vec<Effect<A>>,
}

impl<'a, A: Actor> Context<'a, A> {
    /// Adds an effect. `Vec::push` alone would have to drop the effect if growing panics, so the compiler would build the effect on
    /// the stack and copy it. This way, it writes the fields directly into the list.
    #[inline(always)]
    pub(crate) fn push(&mut self, effect: Effect<A>) {
        let effect = ManuallyDrop::new(effect);
        while self.effects.len() == self.effects.capacity() {
            grow(self.effects);
        }
        self.effects.push(ManuallyDrop::into_inner(effect));
    }

    /// The node that runs the handler.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The number of replicas. Their ids are `0..nodes`.
    pub fn nodes(&self) -> u32 {
        self.run.nodes
    }

    /// The protocol's parameters.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # use samples::Fact;
    /// #[derive(Clone)]
    /// struct Settings {
    ///     timeout: Nanos,
    /// }
    ///
    /// # impl Handlers for Node {
    /// fn recover(&mut self, ctx: &mut Context<'_, Self>, _: &[u64]) {
    ///     ctx.set_timer(SingleTimer, ctx.options().timeout);
    /// }
    ///
    /// fn timer(&mut self, ctx: &mut Context<'_, Self>, _: SingleTimer) {
    ///     ctx.fact(Fact::TimedOut);
    /// }
    /// # }
    /// # fn main() {
    ///
    /// let settings = Settings { timeout: 150 * MILLISECOND };
    /// # let run = Cluster::new(1).run(&settings);
    /// // In a run with these settings:
    /// assert_eq!(run.facts, [(Time(150 * MILLISECOND), NodeId(0), Fact::TimedOut)]);
    /// # }
    /// ```
    pub fn options(&self) -> &'a A::Options {
        self.options
    }

    /// The node that the scenario wants as the first leader, if it names one. The protocol brings that about with its own
    /// messages, for example by letting that node start the first election.
    pub fn first_leader(&self) -> Option<NodeId> {
        self.run.settings.first_leader
    }

    /// The node's state in `[initial]`, until its first crash.
    pub fn initial_state(&self) -> Option<crate::config::state::State> {
        let initial = self.run.settings.initial.as_ref().filter(|_| self.restarts() == 0)?;
        Some(initial.state(self.node))
    }

    /// The size of clients' values in this run. An actor that decides by sizes measures with [`crate::wire::ValueSize::wire_len`].
    pub fn value_size(&self) -> crate::base::wire::ValueSize {
        self.links.value_size
    }

    /// The service time that a recorded workload gives to this operation, if any.
    pub fn recorded_service_time(&self, operation: OpId) -> Option<Nanos> {
        self.links.recorded.service_time(operation)
    }

    /// The roles of all nodes.
    pub fn roles(&self) -> &'a Roles {
        &self.run.settings.roles
    }

    /// This node's role, if it has one.
    pub fn role(&self) -> Option<&'a str> {
        self.roles().role_of(self.node)
    }

    /// The nodes of a role, whether up or down.
    ///
    /// # Panics
    /// If the run has no such role. [`Roles::get`] looks up an optional role.
    #[track_caller]
    pub fn nodes_of(&self, role: &str) -> &'a NodeSet {
        self.roles().nodes_of(role)
    }

    /// The name of a node's region in the scenario, without its zone.
    pub fn region_of(&self, node: NodeId) -> Option<&'a str> {
        self.run.settings.regions.iter().find(|(_, nodes)| nodes.contains(node)).map(|(name, _)| name.as_str())
    }

    /// The number of messages and requests in this node's inbox, waiting or in service. The one that this handler handles has
    /// left the inbox. Always 0 on a host without a service time, and during exploration.
    pub fn inbox_len(&self) -> u32 {
        self.inbox_len
    }

    /// Records one value of a metric; a duration is in ns. The run reports statistics over the values of all nodes. Observing
    /// does not change the run, and a crash loses no value.
    ///
    /// # Panics
    /// If the value is negative, not finite, or a ratio above 1.
    #[track_caller]
    pub fn observe(&mut self, metric: impl Metric, value: impl Observable) {
        let role = self.run.settings.monitoring.as_ref().and_then(|_| self.roles().role_of(self.node));
        self.observe_as(role.unwrap_or_default(), metric, value);
    }

    /// Like [`Context::observe`], but metrics over time attribute the value to `role` instead of this node's role. For a protocol
    /// whose options divide the nodes into groups.
    ///
    /// # Panics
    /// Like [`Context::observe`].
    #[track_caller]
    pub fn observe_as(&mut self, role: &str, metric: impl Metric, value: impl Observable) {
        let (name, value) = (metric.name(), value.to_f64());
        assert!(
            (0.0..=metric.limit()).contains(&value),
            "{} observed {value} for {name}; a value must be finite and at least 0, and a ratio at most 1",
            self.node
        );
        if !self.choices.is_exploring() {
            self.observations.record(name, value);
            if self.run.settings.monitoring.is_some() {
                self.observations.record_in_interval(name, role, value);
            }
        }
    }

    /// Starts a wait, unless one with this metric and key is under way. The metric must be a duration. Any node may
    /// [finish](Context::finish_wait) the wait. If none does, the metric's values say how many waits outlasted the run, and how old
    /// they were, and the maximum counts them until the end. Waits are timed by the true time, do not change the run, and survive crashes.
    pub fn start_wait(&mut self, metric: impl Metric, key: impl Wire) {
        if !self.choices.is_exploring() {
            self.observations.start_wait(metric.name(), key.wire_digest(), self.now);
        }
    }

    /// Ends a wait, and [observes](Context::observe) its length. Does nothing unless the wait is under way.
    pub fn finish_wait(&mut self, metric: impl Metric, key: impl Wire) {
        if let Some(start) = self.observations.remove_wait(metric.name(), key.wire_digest()) {
            self.observe(metric, self.now.since(start));
        }
    }

    /// Forgets a wait whose event is no longer due, such as that of a refused job.
    pub fn cancel_wait(&mut self, metric: impl Metric, key: impl Wire) {
        self.observations.remove_wait(metric.name(), key.wire_digest());
    }

    /// Reports that a job has left a queue that this node keeps itself, so that reports can tell whether the run is overloaded.
    /// `busy` is the job's service time, divided by the number of workers that serve the queue.
    pub fn meter_job(&mut self, wait: Nanos, busy: Nanos) {
        let (node, now) = (self.node, self.now);
        self.protocol_queues().into_iter().for_each(|queues| queues.record_job(node, now, wait, busy));
    }

    /// Reports that the queue of [`Context::meter_job`] has turned a job away.
    pub fn meter_drop(&mut self) {
        let (node, now) = (self.node, self.now);
        self.protocol_queues().into_iter().for_each(|queues| queues.record_drop(node, now));
    }

    fn protocol_queues(&mut self) -> Option<&mut ProtocolQueues> {
        let new = || Box::new(ProtocolQueues::new(&self.run.settings.metered_periods, self.run.nodes));
        if self.choices.is_exploring() { None } else { Some(self.observations.queues.get_or_insert_with(new)) }
    }

    /// Marks a branch of the code that tests should reach, with a phrase such as "a follower overwrites entries". A swarm reports
    /// the declared marks that no run reached, and guided runs branch where a mark was reached. A mark does not change the run.
    pub fn reached(&mut self, mark: &'static str) {
        if !self.choices.is_exploring() {
            self.observations.reach(self.now, self.node, mark);
        }
    }

    /// The replicas that currently have a direct link to this one. In a full mesh, these are all other replicas.
    pub fn neighbours(&self) -> Peers<'a> {
        Peers { node: self.node, nodes: self.run.nodes, neighbours: self.links.neighbours(self.node) }
    }

    /// All other replicas, whether neighbours or not.
    pub fn others(&self) -> Peers<'a> {
        Peers { node: self.node, nodes: self.run.nodes, neighbours: None }
    }

    /// Reads the node's wall clock, in ns since the run began. With offset, drift and jumps, it may be negative or go back.
    pub fn wall_clock(&mut self) -> i64 {
        *self.clock_reads += 1;
        self.clock.unwrap_or(&Clock::TRUE).wall(self.now)
    }

    /// Reads the node's monotonic clock, in ns. It drifts, but never jumps or goes backwards, even across restarts.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # #[derive(Clone, PartialEq, Eq, Hash, Default)]
    /// struct Node {
    ///     monotonic: u64,
    ///     wall: i64,
    /// }
    ///
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, _: OpId, _: u64) {
    ///     self.monotonic = ctx.monotonic_clock();
    ///     self.wall = ctx.wall_clock();
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // At 50 ms, a fault sets the node's clock back by one second. At 100 ms, a request arrives.
    /// # let jump = Fault::ClockJump(NodeSet::one(NodeId(0)), -1_000_000_000);
    /// # let run = Cluster::new(1).fault(50, jump).request(100, NodeId(0), 0).run(&());
    /// let node = run.replicas[0].as_ref().unwrap();
    /// assert_eq!(node.monotonic, 100_000_000);
    /// assert_eq!(node.wall, -900_000_000);
    /// # }
    /// ```
    pub fn monotonic_clock(&mut self) -> u64 {
        *self.clock_reads += 1;
        self.clock.unwrap_or(&Clock::TRUE).elapsed(self.now)
    }

    /// The true time, for error messages. An actor must not act on it.
    pub fn true_time(&self) -> Time {
        self.now
    }

    /// The configured bound on the error of this node's wall clock, in ns, if there is one. The real error may exceed it.
    pub fn clock_bound(&self) -> Option<u64> {
        self.clock_bound
    }

    /// The damage to the log that recovery found, if any: the first unreadable record. Later restarts report the same damage
    /// until the node has a new record on disk. Always `None` outside [`Actor::recover`].
    pub fn disk_damage(&self) -> Option<Damage> {
        self.damage
    }

    /// Whether the disk was replaced since the node last started, so that earlier records are missing. Remains `true` at later
    /// restarts until the node has forced a record to the new disk. Always `false` at the first start and outside
    /// [`Actor::recover`].
    pub fn disk_is_new(&self) -> bool {
        self.disk_is_new
    }

    /// The number of times that this node has restarted. The counter survives the loss of the disk, so identifiers that include
    /// it are unique across restarts. It wraps after 65,536 restarts.
    pub fn restarts(&self) -> u32 {
        self.restarts + self.observations.counters.carried_restarts(self.node)
    }

    /// Returns a uniform random number below `bound`. Exploration tries every answer. See [`Context::draw`] and
    /// [`Context::chance`] for other distributions.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, _: u64) {
    ///     let roll = 1 + ctx.choose(6);
    ///     ctx.reply(operation, roll);
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // `rolls(seed)` returns the responses to 100 requests. The same seed gives the same numbers.
    /// # let rolls = |seed| -> Vec<u64> {
    /// #     let mut cluster = (0..100).fold(Cluster::new(1), |cluster, at_ms| cluster.request(at_ms, NodeId(0), 0));
    /// #     cluster.setup.seed = seed;
    /// #     cluster.run(&()).answers.iter().map(|(_, roll)| roll.unwrap()).collect()
    /// # };
    /// assert!(rolls(1).iter().all(|roll| (1..=6).contains(roll)));
    /// assert_eq!(rolls(1), rolls(1));
    /// assert_ne!(rolls(1), rolls(2));
    /// # }
    /// ```
    ///
    /// # Panics
    /// If `bound` is 0.
    #[inline]
    #[track_caller]
    pub fn choose(&mut self, bound: u64) -> u64 {
        // Here, a panic names the caller's line.
        assert!(bound > 0, "a choice needs at least one option");
        self.choices.choose(self.node, bound)
    }

    /// Sends a message to one replica. A node's messages to itself are free, immediate and never lost. If the recipient is not a
    /// neighbour, other replicas relay the message, and each hop counts as a message. Without a path, the message is lost.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # use samples::{Fact, Message};
    /// # impl Handlers for Node {
    /// fn recover(&mut self, ctx: &mut Context<'_, Self>, _: &[u64]) {
    ///     ctx.send(NodeId(0), Message::Ping);
    /// }
    ///
    /// fn message(&mut self, ctx: &mut Context<'_, Self>, from: NodeId, message: Message) {
    ///     match message {
    ///         Message::Ping => ctx.send(from, Message::Pong),
    ///         Message::Pong => ctx.fact(Fact::Answered { by: from }),
    /// #       _ => unreachable!(),
    ///     }
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // With two nodes and a latency of 10 ms, only the round trip of node 1 takes time and counts as messages.
    /// # let run = Cluster::new(2).run(&());
    /// assert_eq!(run.facts[0], (Time::ZERO, NodeId(0), Fact::Answered { by: NodeId(0) }));
    /// assert_eq!(run.facts[1], (Time(20 * MILLISECOND), NodeId(1), Fact::Answered { by: NodeId(0) }));
    /// assert_eq!(run.outcome.ledger.between_replicas().sent, 2);
    /// # }
    /// ```
    #[inline]
    pub fn send(&mut self, to: NodeId, message: A::Message) {
        self.push(Effect::Send(to, message));
    }

    /// Withdraws a message for `to` that equals this one, if it still waits in a TCP connection and none of its bytes has been
    /// sent. Otherwise nothing happens, so the message may arrive anyway. The ledger counts it as sent, and dropped as `cancelled`.
    pub fn cancel_send(&mut self, to: NodeId, message: A::Message) {
        self.push(Effect::CancelSend(to, message));
    }

    /// Sends a message to the given replicas, skipping this node. In a mesh, each recipient gets a separate message; otherwise
    /// the message crosses each necessary link of the shortest-path tree once.
    pub fn multicast(&mut self, to: impl IntoIterator<Item = NodeId>, message: A::Message) {
        self.effects.extend(to.into_iter().map(Effect::AddRecipient));
        self.push(Effect::Multicast(message));
    }

    /// Sends a message to every other replica. It is routed like a [`Context::multicast`].
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # use samples::Message;
    /// # #[derive(Clone, PartialEq, Eq, Hash, Default)]
    /// struct Node {
    ///     received_count: u32,
    /// }
    ///
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, _: OpId, value: u64) {
    ///     ctx.broadcast(Message::Update(value));
    /// }
    ///
    /// fn message(&mut self, _: &mut Context<'_, Self>, _: NodeId, _: Message) {
    ///     self.received_count += 1;
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // Node 0 of four gets a request. It does not receive its own broadcast.
    /// # let run = Cluster::new(4).request(1, NodeId(0), 7).run(&());
    /// let counts: Vec<u32> = run.replicas.iter().flatten().map(|node| node.received_count).collect();
    /// assert_eq!(counts, [0, 1, 1, 1]);
    /// # }
    /// ```
    pub fn broadcast(&mut self, message: A::Message) {
        self.push(Effect::Broadcast(message));
    }

    /// Arms `timer` to fire `delay` ns from now on the monotonic clock. If it is armed, its deadline moves.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # use samples::Fact;
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, _: OpId, _: u64) {
    ///     ctx.set_timer(SingleTimer, 100 * MILLISECOND);
    /// }
    ///
    /// fn timer(&mut self, ctx: &mut Context<'_, Self>, _: SingleTimer) {
    ///     ctx.fact(Fact::TimedOut);
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // Requests arrive at 10 ms and at 60 ms. The timer fires once, 100 ms after the second.
    /// # let run = Cluster::new(1).request(10, NodeId(0), 0).request(60, NodeId(0), 0).run(&());
    /// assert_eq!(run.facts, [(Time(160 * MILLISECOND), NodeId(0), Fact::TimedOut)]);
    /// # }
    /// ```
    #[inline]
    pub fn set_timer(&mut self, timer: A::Timer, delay: Nanos) {
        self.push(Effect::SetTimer(timer, delay, delay));
    }

    /// Arms `timer` as [`Context::set_timer`] does, with a delay drawn uniformly from `low..=high` ns.
    ///
    /// # Panics
    /// If `low > high`.
    #[inline]
    pub fn set_timer_within(&mut self, timer: A::Timer, low: Nanos, high: Nanos) {
        assert!(low <= high, "the timer's minimum delay ({low} ns) exceeds its maximum ({high} ns)");
        self.push(Effect::SetTimer(timer, low, high));
    }

    /// Disarms `timer`.
    pub fn cancel_timer(&mut self, timer: A::Timer) {
        self.push(Effect::CancelTimer(timer));
    }

    /// Appends a record to the node's log. It is durable only after a [`Context::sync`] that includes it has completed.
    pub fn append(&mut self, record: A::Record) {
        self.push(Effect::Append(record));
    }

    /// Forces all appended records to disk, like `fsync`. [`Actor::synced`] is called on completion.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # #[derive(Clone, PartialEq, Eq, Hash, Default)]
    /// struct Node {
    ///     recovered: Vec<u64>,
    /// }
    ///
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, _: OpId, value: u64) {
    ///     ctx.append(value);
    ///     ctx.sync();
    /// }
    ///
    /// fn recover(&mut self, _: &mut Context<'_, Self>, records: &[u64]) {
    ///     self.recovered = records.to_vec();
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // A forced write takes 2 ms. The value 7 arrives at 10 ms, and 8 at 20 ms. The node crashes at 21 ms, and restarts.
    /// # let cluster = Cluster::new(1).request(10, NodeId(0), 7).request(20, NodeId(0), 8);
    /// # let run = cluster.crash(21, NodeId(0)).restart(30, NodeId(0)).run(&());
    /// assert_eq!(run.replicas[0].as_ref().unwrap().recovered, [7]);
    /// # }
    /// ```
    pub fn sync(&mut self) {
        self.push(Effect::Sync);
    }

    /// Responds to an operation. The response causally depends on both this handler and the operation's request.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, value: u64) {
    ///     let leader = NodeId(0);
    ///     if ctx.node() != leader {
    ///         return ctx.redirect(operation, leader);
    ///     }
    ///     match value.checked_mul(2) {
    ///         Some(double) => ctx.reply(operation, double),
    ///         None => ctx.refuse(operation),
    ///     }
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // One client sends 21 to node 1, and another sends `u64::MAX` to node 0.
    /// # let run = Cluster::new(2).request(1, NodeId(1), 21).request(2, NodeId(0), u64::MAX).run(&());
    /// assert_eq!(run.answers, [(21, Some(42)), (u64::MAX, None)]);
    /// assert_eq!(run.outcome.operations[0].redirects, 1);
    /// assert_eq!(run.outcome.operations[1].status, OperationStatus::Refused);
    /// # }
    /// ```
    pub fn reply(&mut self, operation: OpId, response: A::Response) {
        self.push(Effect::Reply(operation, response));
    }

    /// Refuses an operation: it did not take effect and never will.
    pub fn refuse(&mut self, operation: OpId) {
        self.push(Effect::Refuse(operation));
    }

    /// Tells a client to contact another replica. The operation did not and will not take effect here. A client follows only a
    /// limited number of redirects per attempt; after that the attempt fails.
    pub fn redirect(&mut self, operation: OpId, to: NodeId) {
        self.push(Effect::Redirect(operation, to));
    }

    /// Stops this node as if it had crashed, until the simulator restarts it. Later effects of this handler are discarded.
    pub fn halt(&mut self) {
        self.push(Effect::Halt);
    }

    /// Reports a digest (hash) of this replica's state to the convergence check; no message is sent. Call this whenever the
    /// replicated state changes. Replicas agree if their latest digests are equal.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # use samples::Message;
    /// # use quorate_engine::Wire;
    /// # #[derive(Clone, PartialEq, Eq, Hash, Default)]
    /// struct Node {
    ///     largest: u64,
    /// }
    ///
    /// impl Node {
    ///     fn merge(&mut self, ctx: &mut Context<'_, Self>, value: u64) {
    ///         self.largest = self.largest.max(value);
    ///         ctx.report_digest(self.largest.wire_digest());
    ///     }
    /// }
    ///
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, _: OpId, value: u64) {
    ///     self.merge(ctx, value);
    ///     ctx.broadcast(Message::Update(value));
    /// }
    ///
    /// fn message(&mut self, ctx: &mut Context<'_, Self>, _: NodeId, message: Message) {
    ///     let Message::Update(value) = message else { return };
    ///     self.merge(ctx, value);
    /// }
    /// # }
    /// # fn main() {
    ///
    /// // One of three nodes gets a request at 100 ms. The latency is 10 ms.
    /// # let run = Cluster::new(3).request(100, NodeId(0), 7).run(&());
    /// assert_eq!(run.outcome.convergence.since, Some(Time(110 * MILLISECOND)));
    /// # }
    /// ```
    #[inline]
    pub fn report_digest(&mut self, digest: u64) {
        self.push(Effect::Publish(digest));
    }

    /// Reports that the client's `operation` created `update`, and that this replica has applied it. Once the client has its
    /// response, the convergence check expects the update at every live replica (see [`Actor::update_guarantee`]). Other replicas
    /// may report the same pair. One operation may create several updates, for example if the client retries at another replica.
    ///
    /// Reusing an update for a different operation violates [`crate::monitor::UNIQUE_UPDATES`], and only the first operation
    /// counts. A replica that could forget the update's number in a crash must therefore make that number durable first.
    pub fn report_accepted(&mut self, operation: OpId, update: UpdateId) {
        self.push(Effect::Accept(operation, update));
    }

    /// Reports to the convergence check that this replica has applied `update`. Call this when an update arrives from another
    /// replica, and again after recovery, because a crash clears these reports. `update` must have been [accepted](Self::report_accepted).
    #[inline]
    pub fn report_applied(&mut self, update: UpdateId) {
        self.push(Effect::Holds(update.origin, update.number, update.number));
    }

    /// Calls [`Context::report_applied`] for the updates `first..=last` of `origin`.
    pub fn report_applied_range(&mut self, origin: NodeId, first: u32, last: u32) {
        if first <= last {
            self.push(Effect::Holds(origin, first, last));
        }
    }

    /// Reports that `new` overwrote `old` in this replica's state, as a later write to a register does. The convergence check
    /// then expects `new` instead of `old`. If the author of `old` had already seen `new`, `old` counts as a lost update.
    pub fn report_superseded(&mut self, old: UpdateId, new: UpdateId) {
        self.push(Effect::Supersede(old, new));
    }

    /// Announces an event of the protocol, such as "elected in term 4"; no message is sent. The [monitor](Actor::Monitor) checks
    /// the fact at once, faults can be triggered by it, and reports and traces show it.
    ///
    /// ```
    /// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/doctests/node.rs"));
    /// # use samples::Fact;
    /// # use quorate_engine::{Monitor, PropertyViolation};
    /// # type NodeMonitor = Leaders;
    /// # enum Rule { OneLeader }
    /// # impl Rule {
    /// #     fn violated(self, evidence: String) -> PropertyViolation { PropertyViolation { property: "one-leader", evidence } }
    /// # }
    /// # impl Handlers for Node {
    /// fn request(&mut self, ctx: &mut Context<'_, Self>, _: OpId, _: u64) {
    ///     // The bug: a node makes itself the leader without asking for votes.
    ///     ctx.fact(Fact::Elected { term: 1 });
    /// }
    /// # }
    ///
    /// #[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
    /// struct Leaders {
    ///     terms: Vec<u64>,
    /// }
    ///
    /// impl Monitor<Node> for Leaders {
    ///     fn fact(&mut self, _: &Settings, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
    ///         let Fact::Elected { term } = *fact else { return Ok(()) };
    ///         if self.terms.contains(&term) {
    ///             let evidence = format!("{node} is the second leader of term {term}");
    ///             return Err(Rule::OneLeader.violated(evidence));
    ///         }
    ///         self.terms.push(term);
    ///         Ok(())
    ///     }
    /// }
    /// # fn main() {
    ///
    /// // `Leaders` is the actor's monitor, and `Rule` derives `Checks`. Node 0 gets a request, and then node 1.
    /// # let run = Cluster::new(2).request(1, NodeId(0), 0).request(2, NodeId(1), 0).run(&());
    /// assert_eq!(run.outcome.violations[0].broken.evidence, "n1 is the second leader of term 1");
    /// # }
    /// ```
    pub fn fact(&mut self, fact: A::Fact) {
        self.push(Effect::Fact(fact));
    }

    /// Excludes this replica from the convergence check until its next [`Context::report_digest`]. Call this while it is not a member.
    pub fn exclude_from_convergence(&mut self) {
        self.push(Effect::Withdraw);
    }

    /// Makes the remaining effects of this handler causally depend on the request of `operation`, so that its message delays are
    /// counted. Call this when resuming an operation that had to wait. [`Context::reply`] does so automatically.
    pub fn attribute_to(&mut self, operation: OpId) {
        self.push(Effect::AddCause(operation));
    }
}

#[cold]
#[inline(never)]
fn grow<T>(list: &mut Vec<T>) {
    list.reserve(1);
}
