//! The discrete-event simulator: handles events in time order. The order is total, so a seed has exactly one result.

use super::livelock::{EVENTS_PER_LIVELOCK_CHECK, LivelockDetector};
use super::rest::RestWatch;
pub use super::run::{HistoryEntry, Run, RunState, history};
use crate::base::chain::Chain;
use crate::base::id::{NodeId, OpId};
use crate::base::message::Message;
use crate::base::operation_status::OperationStatus;
use crate::base::panics::{Panic, catch_if};
use crate::base::queue::{Entry, Key, Payload, Tag};
use crate::base::random::{Purpose, RandomStreams, mix};
use crate::base::time::Time;
use crate::base::timers::{Slots, TimerSlot};
use crate::base::wire::Wire;
use crate::config::fault::absent_at_start;
use crate::config::setup::{Extension, Pause, Setup, StopCondition, Workload};
use crate::devices::network::tcp::ConnectionEvent;
use crate::measure::ledger::{Ledger, Observer};
use crate::measure::outcome::{CutShort, Digest, NodeTotals, Outcome, RunError, StopReason};
use crate::measure::storm::{Census, ENTRIES_PER_STORM_CHECK, StormDetector};
use crate::measure::timer_storm::{Firing, HandledEntry, Progress, TimerStorm, TimerStormDetector};
use crate::protocol::actor::Actor;
use crate::record::event_log::EventLog;
use crate::record::trace::{OperationTexts, Recorder, Trace, TraceSelection};
use crate::world::schedule::{DueEvent, Event, Schedule, TimedSchedule, chain_of, partition_epoch, timer_index};
use crate::world::{Admission, Arrival, Envelope, NodeStatus, TimelineEvent, World};

/// Simulates protocol `A` under `setup` until the run ends.
///
/// # Errors
/// Returns a [`RunError`] if the run is aborted, for example by a livelock.
pub fn simulate<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
) -> Result<Run<A>, RunError> {
    Simulation::<A, Ledger>::new(setup, options, workload).complete()
}

/// A run in progress.
pub struct Simulation<A: Actor, O: Observer> {
    world: World<A, O, TimedSchedule<A::Message>>,
    stop_reason: Option<StopReason>,
    /// When the replicas converged, and the number of messages that they had sent each other by then.
    converged_at: Option<(Time, u64)>,
    /// The events so far, if they are recorded for a replay.
    steps: Option<Vec<Step>>,
    cut_short: Option<CutShort>,
    /// The number of the setup's extensions that have begun.
    extension_count: usize,
    /// `Some` during an extension that waits for the open work.
    rest_watch: Option<RestWatch>,
}

/// A handled event, recorded for replay.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Step {
    pub at: Time,
    pub(crate) kind: StepKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum StepKind {
    Arrive { from: NodeId, to: NodeId, sequence: u32 },
    TimerFires { node: NodeId, timer: u8 },
    EventHandled { to: NodeId, chain: Chain, event: Event },
    TimelineEvent(TimelineEvent),
}

/// Prefetching is enabled if the nodes together take more memory than this. Smaller systems fit in the processor's cache.
const PREFETCH_BYTES_MIN: usize = 512 << 10;

impl<A: Actor, O: Observer> Simulation<A, O> {
    pub fn new(setup: &Setup, options: &A::Options, workload: impl Into<Workload<A::Request>>) -> Simulation<A, O> {
        Simulation::start(setup.clone(), options, workload.into(), None)
    }

    /// Starts a run. With a `selection`, it records those events for [`Simulation::complete_trace`].
    ///
    /// # Panics
    /// If there is a `selection`, but the actor is not [traceable](Actor::IS_TRACEABLE).
    pub fn start(run: Setup, options: &A::Options, workload: Workload<A::Request>, selection: Option<TraceSelection>) -> Self {
        let mut world = World::<A, O, TimedSchedule<A::Message>>::new(run, options, workload);
        world.recorder = Recorder::new(selection);
        world.recorder.record(|trace| trace.log = EventLog::start::<A>(&world.run, options));
        world.recorder.record(|trace| trace.configure(&world.run.settings));
        world.recorder.waits(|_| world.observations.holds = Some(Vec::new()));
        if size_of_val(world.nodes.as_slice()) > PREFETCH_BYTES_MIN {
            world.schedule.prefetch_from(&world.nodes);
        }
        world.keep_bills_of_connections();
        world.start_sampling();
        world.start_gathering();
        world.start_connectivity();
        world.start_headlines();
        world.plan_probes();
        let mut simulation = Simulation {
            world,
            stop_reason: None,
            converged_at: None,
            steps: None,
            cut_short: None,
            extension_count: 0,
            rest_watch: None,
        };
        simulation.stop_at_panic(|simulation| simulation.world.start());
        simulation.note_convergence();
        simulation
    }

    pub(crate) fn start_recording(&mut self) {
        self.steps = Some(Vec::new());
    }

    pub(crate) fn take_steps(&mut self) -> Vec<Step> {
        self.steps.take().unwrap_or_default()
    }

    /// Handles events until the run ends, with all its extensions.
    ///
    /// # Errors
    /// See [`simulate`].
    pub fn run(&mut self) -> Result<(), RunError> {
        self.run_events(u64::MAX)?;
        while self.cut_short.is_none()
            && let Some(extension) = self.world.run.settings.extensions.get(self.extension_count).cloned()
        {
            self.begin_extension(&extension);
            self.run_events(u64::MAX)?;
        }
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn begin_extension(&mut self, extension: &Extension) {
        let start = self.end();
        self.world.extend(extension, start);
        self.rest_watch =
            extension.rest_limits.map(|limits| RestWatch::new(limits, start, extension.until, self.world.open_work()));
        if let Some(watch) = &self.rest_watch {
            self.world.timeline.set_end(watch.end());
        }
        self.extension_count += 1;
        self.stop_reason = None;
    }

    #[cold]
    #[inline(never)]
    fn watch_for_rest(&mut self) {
        let Some(watch) = self.rest_watch.as_mut().filter(|_| self.stop_reason.is_none()) else { return };
        let world = &mut self.world;
        if watch.note(world.now, world.open_work(), world.events) {
            // The instant is completed, so that the run equals one that was planned to end here.
            world.timeline.set_end(watch.end().min(world.now + 1).max(world.now));
            self.rest_watch = None;
        } else {
            world.timeline.set_end(watch.end());
        }
    }

    /// The end of the time that a stopped run stands for. A quiet system stays as it is.
    fn end(&self) -> Time {
        if self.stop_reason == Some(StopReason::Quiet) { self.world.timeline.end() } else { self.world.now }
    }

    /// Handles roughly `events` more events. Returns whether the run has ended.
    ///
    /// # Errors
    /// See [`simulate`].
    pub fn run_events(&mut self, events: u64) -> Result<bool, RunError> {
        if let Some(error) = &self.world.error {
            return Err(error.clone());
        }
        self.world.restrict_direct_delivery(self.steps.is_some());
        self.stop_at_panic(|simulation| simulation.handle_events(events));
        self.world.error.clone().map_or(Ok(self.stop_reason.is_some()), Err)
    }

    /// Runs `work`, and ends the run if the protocol panics in it.
    fn stop_at_panic(&mut self, mut work: impl FnMut(&mut Self)) {
        let Some(panic) = catch_if(self.world.run.settings.catches_panics, &mut || work(self)) else { return };
        self.world.record_panic(&panic);
        // A run contains only the events before its end.
        self.world.now += 1;
        self.stop_early(CutShort::Panic(panic));
    }

    /// The panic that has ended the run, if any.
    pub(crate) fn panic(&self) -> Option<&Panic> {
        if let Some(CutShort::Panic(panic)) = &self.cut_short { Some(panic) } else { None }
    }

    fn handle_events(&mut self, events: u64) {
        let limit = self.world.events.saturating_add(events);
        let mut popped_count = 0;
        let mut livelock_detector = LivelockDetector::default();
        let (run, end) = (&self.world.run, self.world.timeline.end().0);
        let mut storm_detector = StormDetector::new(run.nodes, end, run.settings.storm_queue_max);
        let mut timer_detector = TimerStormDetector::new(run.nodes, end, run.settings.timer_storm_limits);
        while self.stop_reason.is_none() && self.world.events < limit {
            let until_check = ENTRIES_PER_STORM_CHECK - popped_count % ENTRIES_PER_STORM_CHECK;
            let count = if self.rest_watch.is_some() { 1 } else { until_check.min(limit - self.world.events) };
            let popped = match timer_detector.is_following() {
                true => self.follow_entries(count, popped_count, &mut timer_detector),
                false => self.process_entries(count),
            };
            popped_count += popped;
            if self.rest_watch.is_some() {
                self.watch_for_rest();
            }
            if self.world.error.is_some() {
                break;
            }
            if popped < until_check {
                continue;
            }
            if storm_detector.wants_census(self.pending()) {
                self.look_for_storm(&mut storm_detector);
            }
            timer_detector.check_pace(self.progress(popped_count));
            // Unlike a livelock, a storm names its timer.
            if popped_count.is_multiple_of(EVENTS_PER_LIVELOCK_CHECK) && !timer_detector.has_chain() {
                let system_size = self.world.nodes.len() + self.pending();
                if let Err(livelock) = livelock_detector.check(self.world.now, system_size) {
                    self.world.fail(livelock);
                }
            }
        }
    }

    #[cold]
    fn look_for_storm(&mut self, detector: &mut StormDetector) {
        let world = &self.world;
        let mut census = Census::new(world.now, self.pending());
        let mut count = |message: &A::Message, chain: Chain| census.add(message.kind(), chain.depth(), &|| message.wire_digest());
        world.schedule.visit_messages(&|number| world.relayed_message(number), &mut count);
        for Arrival { event, chain, .. } in world.parcels() {
            let message = match event {
                DueEvent::Message(_, message) => Some(message),
                DueEvent::Event(Event::HopArrival(number)) => world.relayed_message(*number),
                DueEvent::Event(_) => None,
            };
            message.into_iter().for_each(|message| count(message, *chain));
        }
        if let Some(storm) = detector.judge(census, &|kind| A::message_kinds(&world.options)[kind].name) {
            self.stop_early(CutShort::Storm(storm));
        }
    }

    fn stop_early(&mut self, cause: CutShort) {
        self.cut_short = Some(cause);
        // Reports name the cause from `Outcome::cut_short`.
        self.stop_reason = Some(StopReason::Duration);
    }

    fn progress(&self, popped_count: u64) -> Progress {
        Progress {
            at: self.world.now,
            scheduled_count: popped_count + self.pending() as u64,
            operation_count: self.world.operations.outcomes.len() as u64,
        }
    }

    /// Like [`Self::process_entries`], but shows each entry to the detector. The run has popped `popped_count` entries before.
    #[cold]
    #[inline(never)]
    fn follow_entries(&mut self, count: u64, popped_count: u64, detector: &mut TimerStormDetector) -> u64 {
        let mut popped = 0;
        while popped < count && self.stop_reason.is_none() {
            let (key, node, timer) = match self.world.schedule.peek() {
                Some((key, node, timer)) if key.time() < self.world.timeline.horizon() => (key, node, timer),
                _ => return popped + self.process_entries(1),
            };
            // A client is no node.
            let next_sequence = |world: &World<A, O, _>| world.nodes.get(node.index()).map_or(0, |node| node.next_sequence);
            let (first_sequence, events_before) = (next_sequence(&self.world), self.world.events);
            popped += self.process_entries(1);
            let entry = HandledEntry {
                source: (NodeId(self.world.ranks.id(key.rank())), key.sequence()),
                node,
                fired_timer: timer.filter(|_| self.world.events > events_before),
                sequences: first_sequence..next_sequence(&self.world),
            };
            if let Some(Firing { node, timer, delay }) = detector.follow(entry, self.progress(popped_count + popped)) {
                let timer = A::timer_name(&self.world.options, node, timer.into());
                self.stop_early(CutShort::TimerStorm(TimerStorm { node, timer, delay }));
            }
        }
        popped
    }

    /// The main loop. Pops up to `count` queue entries and returns how many it popped. Returns early if the run may have ended.
    #[inline(never)]
    fn process_entries(&mut self, count: u64) -> u64 {
        for popped in 0..count {
            let Some(entry) = self.world.schedule.pop() else {
                self.handle_empty_schedule();
                return popped;
            };
            // The horizon is the time of the next timeline event (such as a fault) or the end of the run, which must go first.
            if entry.key.time() >= self.world.timeline.horizon() {
                self.world.schedule.put_back(entry.key, entry.destination, entry.tag, entry.payload);
                if self.world.take_due_sample() || self.world.take_due_probe(false) {
                    return popped;
                }
                self.process_timeline();
                self.check_convergence();
                return popped + 1;
            }
            self.world.now = Time(entry.key.time());
            self.process_entry(entry);
            if self.check_convergence() {
                return popped + 1;
            }
        }
        count
    }

    #[inline(always)]
    fn process_entry(&mut self, entry: Entry) {
        let world = &mut self.world;
        let to = NodeId(entry.destination);
        // Only a message from the fast path has a valid epoch.
        if world.is_deliverable(to, partition_epoch(entry.tag)) {
            return world.deliver_directly(entry);
        }
        if let Some(timer) = timer_index(entry.tag) {
            if world.handle_timer_entry(entry.key, to, timer) {
                self.record_step(|| StepKind::TimerFires { node: to, timer });
            }
            return;
        }
        self.process_other_entry(entry.key, to, entry.tag, entry.payload);
    }

    /// Processes an entry that holds neither a timer nor a message from the fast path. Never inlined, to keep the main loop small.
    #[inline(never)]
    fn process_other_entry(&mut self, key: Key, to: NodeId, tag: Tag, payload: Payload) {
        let chain = chain_of(tag);
        let is_cancelled = match self.world.admit(key) {
            Admission::Postponed(later) => return self.world.schedule.put_back(later, to.0, tag, payload),
            admission => admission == Admission::Lost,
        };
        match self.world.schedule.unpack(tag, payload) {
            DueEvent::Message(..) if is_cancelled => {}
            DueEvent::Event(event) if is_cancelled => self.world.discard_arrival(event),
            DueEvent::Event(Event::Connection(event)) => self.process_connection_event(event),
            event => self.dispatch(Arrival { key, to, chain, event }),
        }
    }

    #[inline(never)]
    fn process_connection_event(&mut self, event: ConnectionEvent) {
        if let Some(arrival) = self.world.handle_connection_event(event) {
            self.dispatch(arrival);
        }
    }

    #[inline(always)]
    fn dispatch(&mut self, Arrival { key, to, chain, event }: Arrival<A::Message>) {
        match event {
            DueEvent::Message(class, message) => {
                let from = NodeId(self.world.ranks.id(key.rank()));
                self.record_step(|| StepKind::Arrive { from, to, sequence: key.sequence() });
                self.world.handle_arrival(Envelope { key, class, origin: from, message }, to, chain);
            }
            DueEvent::Event(event) => {
                self.record_step(|| StepKind::EventHandled { to, chain, event });
                self.world.handle_event(to, chain, event);
            }
        }
    }

    #[inline]
    fn record_step(&mut self, kind: impl FnOnce() -> StepKind) {
        if let Some(steps) = &mut self.steps {
            push_step(steps, self.world.now, kind());
        }
    }

    #[cold]
    fn process_timeline(&mut self) {
        let Some((at, event)) = self.world.timeline.pop() else { return self.stop(StopReason::Duration) };
        self.world.now = at;
        self.world.handle_timeline_event(event);
        self.record_step(|| StepKind::TimelineEvent(event));
    }

    fn handle_empty_schedule(&mut self) {
        if self.world.timeline.is_empty() {
            self.stop_reason = Some(StopReason::Quiet);
        } else if !self.world.take_due_sample() && !self.world.take_due_probe(false) {
            self.process_timeline();
            self.note_convergence();
        }
    }

    fn stop(&mut self, reason: StopReason) {
        if reason == StopReason::Duration {
            self.world.now = self.world.timeline.end();
        }
        self.stop_reason = Some(reason);
    }

    /// Records the message count after the event that made the replicas converge. One event may also end and renew their agreement.
    #[inline]
    fn note_convergence(&mut self) {
        let since = self.world.convergence.converged_since();
        if since != self.converged_at.map(|(at, _)| at) {
            let sent = self.world.observer.ledger().map_or(0, Ledger::sent_between_replicas);
            self.converged_at = since.map(|since| (since, sent));
        }
    }

    /// Stops the run if convergence is its stop condition. Returns whether it did.
    #[inline]
    fn check_convergence(&mut self) -> bool {
        self.note_convergence();
        let should_stop = self.world.run.until == StopCondition::Converged
            && self.converged_at.is_some()
            && self.world.timeline.is_empty()
            && self.world.open_operation_count == 0
            && self.world.scheduled_operation_count == 0;
        if should_stop {
            self.stop(StopReason::Converged);
        }
        should_stop
    }

    /// The digest of all events so far.
    pub fn digest(&self) -> Digest {
        let key = RandomStreams::from_seed(self.world.run.seed).stream(Purpose::Digest);
        let mut sum = 0u128;
        // Each node and each operation adds one term. Node positions count up from 0, operation positions down from 2^32 - 1.
        let mut add_term = |position: u32, content: u64| {
            let (low, high) = (key.draw(position, 0), key.draw(position, 1));
            sum = sum.wrapping_add(u128::from(mix(low ^ content, high)) << 64 | u128::from(mix(high ^ content, low)));
        };
        for (index, node) in self.world.nodes.iter().enumerate() {
            let published = self.world.convergence.published_digest(NodeId(index as u32));
            let published = match published {
                Some(_) if self.world.run.settings.allows_fingerprints => node.actor.replica_digest().unwrap_or(0),
                _ => published.unwrap_or(0),
            };
            add_term(index as u32, mix(O::node_totals(&node.observer_state).chain ^ published, u64::from(node.received) + 1));
        }
        let operations = &self.world.operations;
        for (index, (outcome, first_reply)) in operations.outcomes.iter().zip(&operations.first_reply_digests).enumerate() {
            let status = match outcome.status {
                OperationStatus::Unsent => 0,
                OperationStatus::Unknown if operations.open.contains_key(&OpId(index as u32)) => 1,
                OperationStatus::Ok => 2,
                OperationStatus::Refused => 3,
                OperationStatus::Unknown => 4,
            };
            let completed = outcome.completed().map_or(u64::MAX, |at| at.0);
            add_term(u32::MAX - index as u32, mix(first_reply ^ status, mix(completed, u64::from(outcome.delays) + 1)));
        }
        Digest(sum)
    }

    /// The number of events handled so far.
    pub fn events(&self) -> u64 {
        self.world.events
    }

    /// The number of events in the queue, and of messages in TCP connections.
    pub fn pending(&self) -> usize {
        self.world.schedule.len() + self.world.unscheduled_parcel_count()
    }

    /// The memory allocated for nodes and pending events, in bytes.
    pub fn footprint_bytes(&self) -> usize {
        self.world.nodes.capacity() * size_of_val(&self.world.nodes[0]) + self.world.schedule.footprint_bytes()
    }
}

impl<A: Actor> Simulation<A, Ledger> {
    /// Runs to the end, as [`simulate`] does.
    pub fn complete(mut self) -> Result<Run<A>, RunError> {
        self.run()?;
        Ok(self.finish())
    }

    /// Takes further extensions from `setup`, and when to pause.
    ///
    /// # Panics
    /// If the extensions do not begin with those that the run has had.
    pub fn follow(&mut self, setup: &Setup) {
        let settings = &mut self.world.run.settings;
        assert!(setup.settings.extensions.starts_with(&settings.extensions), "a run cannot take back an extension");
        settings.extensions.clone_from(&setup.settings.extensions);
        settings.pause = setup.settings.pause;
    }

    /// Whether the setup asks to [`Pause`] the run in its current state, and the run can be forked.
    pub fn should_pause(&mut self) -> bool {
        let world = &mut self.world;
        let has_diverged = world.convergence.is_replicated() && !world.convergence.has_converged();
        let is_wanted = match world.run.settings.pause {
            Pause::Never => false,
            Pause::IfUnfinished => has_diverged || !world.open_work().is_empty(),
            Pause::Always => true,
        };
        is_wanted && world.auditor.is_none() && self.cut_short.is_none()
    }

    /// A copy that has the same future, but judges no invariants.
    #[inline(never)]
    pub fn fork(&self) -> Self {
        Simulation { world: self.world.fork(), steps: None, cut_short: self.cut_short.clone(), ..*self }
    }

    /// Runs to the end, and returns the trace too. Tracing changes neither the result nor the digest. `describe_operations` formats
    /// the request and the response of each operation.
    pub fn complete_trace(
        mut self,
        describe_operations: impl FnOnce(&[(A::Request, Option<A::Response>)]) -> Vec<OperationTexts>,
    ) -> Result<(Run<A>, Trace), RunError> {
        self.run()?;
        while self.world.take_due_probe(true) {}
        self.world.finish_connections();
        let (recorder, nodes) = (std::mem::replace(&mut self.world.recorder, Recorder::new(None)), self.world.run.nodes);
        let run = self.finish();
        let trace = recorder.finish(nodes, &run.outcome, describe_operations(&run.answers));
        Ok((run, trace.expect("the run was started with a selection")))
    }

    /// Ends the run and collects its results.
    pub fn finish(mut self) -> Run<A> {
        while self.world.take_due_probe(true) {}
        if self.world.run.verify && self.panic().is_none() {
            (0..self.world.run.nodes).for_each(|node| self.world.verify(NodeId(node)));
        }
        self.world.check_all_clock_bounds();
        self.world.links.degradation_stats().into_iter().for_each(|stats| self.world.record_degradation(stats));
        // A quiet system stays as it is for the rest of the duration, during which an alert may still fire.
        let end = if self.stop_reason == Some(StopReason::Quiet) { Time::NEVER } else { self.world.now + 1 };
        let end_of_run = self.end();
        let world = &mut self.world;
        let open_work = world.open_work();
        let fact_names = A::fact_kinds(&world.options).iter().map(|kind| kind.name).chain([""]);
        let (absent, mut links) = (absent_at_start(&world.run.faults), world.links.take_history());
        links.has_dead_links = world.run.network.links.iter().any(|link| link.loss.to_f64() >= 1.0);
        links.dead_links = crate::config::cuts::dead_links(&world.run.network, world.run.nodes);
        world.finish_connections();
        let event_answers = world.finish_gathering(end_of_run);
        let mut former_targets = std::mem::take(&mut world.operations.former_targets);
        former_targets.sort_by_key(|target| target.operation);
        let cost_cases = world.finish_audit();
        let host_load = world.hosts.finish_metering(world.now);
        let lags = world.convergence.lags();
        let samples = world.finish_sampling(end.min(world.timeline.end()));
        let headlines = world.finish_headlines(end_of_run, end == Time::NEVER);
        let digest = self.digest();
        let mut world = self.world;
        // The remaining events will not happen. Free their memory.
        drop(std::mem::replace(&mut world.schedule, TimedSchedule::new()));
        let convergence = world.convergence.finish();
        let accesses = std::mem::take(&mut world.operations.accesses);
        let (now, nodes) = (world.now, &world.nodes);
        let totals_of = |index: usize| {
            let node = &nodes[index];
            NodeTotals { sent: node.sent, received: node.received, bytes: Ledger::node_totals(&node.observer_state).bytes }
        };
        // Ties go to the node with the lowest id.
        let busiest = (0..nodes.len())
            .max_by_key(|&node| (u64::from(totals_of(node).sent) + u64::from(totals_of(node).received), usize::MAX - node))
            .expect("a run has at least one node");
        let busiest = (NodeId(busiest as u32), totals_of(busiest));
        let outcome = Outcome {
            is_script_too_long: world.active_script.as_ref().is_some_and(|script| script.is_too_long),
            cost_cases,
            contested_answers: std::mem::take(&mut world.rivals.contested_answers),
            first_leader: world.leaders.first,
            host_load,
            signature_load: world.signatures.meter.finish(),
            link_load: world.links.meter().finish(),
            protocol_load: world.observations.queues.take().map(|mut queues| queues.meter.finish()).unwrap_or_default(),
            slowest_disk: world.disks.slowest(),
            full_disk_stops: std::mem::take(&mut world.disks.stops),
            records_withheld: world.disks.withheld_total,
            takeover_count: world.leaders.takeover_count,
            leader_changes: std::mem::take(&mut world.leaders.changes),
            retries: std::mem::take(&mut world.retries.counts),
            closed_form: None,
            step_effects: std::mem::take(&mut world.named_steps.effects),
            state_difference: None,
            lags,
            doubts: Vec::new(),
            ending: None,
            implied_roles: crate::base::roles::Roles::default(),
            late_responses: std::mem::take(&mut world.operations.late_responses),
            refused_while_down: std::mem::take(&mut world.operations.refused_while_down),
            samples,
            event_answers,
            headlines,
            end: end_of_run,
            retried_delays: std::mem::take(&mut world.operations.retried_delays),
            notes: Vec::new(),
            bounding_option: None,
            cut_short: self.cut_short.take().or(world.observations.counters.exhaustion.map(CutShort::Exhaustion)),
            observations: std::mem::take(&mut world.observations),
            former_targets,
            faults: std::mem::take(&mut world.fault_log).finish(world.run.nodes, absent, links),
            fact_counts: fact_names.zip(world.fact_counts.iter().copied()).collect(),
            other_responders: std::mem::take(&mut world.operations.other_responders),
            last_timer: world.nodes.iter().flat_map(|node| node.timers.slots()).filter_map(TimerSlot::due_at).max(),
            periodic_timers: world.periods.as_ref().map_or_else(Vec::new, |periods| periods.finish()),
            deliveries: world.deliveries.take(),
            digest,
            ended: now,
            stopped: self.stop_reason.unwrap_or(StopReason::Duration),
            open_work,
            events: world.events,
            ledger: world.observer,
            busiest,
            link_waits: world.links.queueing_times().clone(),
            host_waits: world.hosts.waits.clone(),
            busiest_host: world.hosts.busiest(now),
            overflows: world.overflows,
            leaderless: world.leaders.leaderless_time(end_of_run),
            clock_bounds: world.clock_bounds.outcomes(),
            faulty: world.byzantine.ever_byzantine().to_vec(),
            signatures: world.signatures.totals,
            disks: world.disks.totals,
            disk_waits: world.disks.waits(world.now).unwrap_or_default(),
            convergence,
            messages_to_convergence: self.converged_at.map(|(_, sent)| sent),
            operations: std::mem::take(&mut world.operations.outcomes),
            accesses,
            strikes: std::mem::take(&mut world.fault_records),
            violations: std::mem::take(&mut world.violations),
            verified: world.verified,
            mismatches: std::mem::take(&mut world.mismatches),
            record: world.active_script.take().and_then(|script| script.record).map(Box::new),
        };
        let exchanges = std::mem::take(&mut world.operations.exchanges);
        let facts = std::mem::take(&mut world.facts);
        let fact_depths = std::mem::take(&mut world.fact_depths);
        let replicas = world.nodes.drain(..).map(|node| (node.status != NodeStatus::Down).then_some(node.actor)).collect();
        let monitor = std::mem::take(&mut world.monitor);
        Run { outcome, replicas, answers: exchanges, facts, depths: fact_depths, monitor }
    }

    /// The counts of messages, bytes and forced writes so far.
    pub fn ledger(&self) -> &Ledger {
        &self.world.observer
    }

    pub(crate) fn replicas(&self) -> impl Iterator<Item = (&A, NodeStatus)> {
        self.world.nodes.iter().map(|node| (&node.actor, node.status))
    }
}

#[cold]
#[inline(never)]
fn push_step(steps: &mut Vec<Step>, at: Time, kind: StepKind) {
    steps.push(Step { at, kind });
}
