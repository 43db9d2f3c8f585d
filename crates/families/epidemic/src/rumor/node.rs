//! The rumor mongering actor (Demers et al. 1987, §1.4). For each rumor, a node is susceptible (has not heard it), infective
//! (spreads it) or removed (knows it but has lost interest). A contact is *necessary* if the recipient did not know the rumor.
//! In each *cycle*, a node evaluates the contacts of the previous cycle, and then contacts one random peer.

use super::message::{Counter, Cycle, LoggedRumor, Message};
use super::monitor::Fact;
use super::options::{Mistake, Mode, NecessityTest, Options, Removal, Start};
use crate::newest::{self, Entry, NewestEntryMonitor};
use crate::state::{self, DATA, TIMESTAMPS};
use quorate::costs::CostChecks;
use quorate::fingerprint::Fingerprint;
use quorate::judge::{Leftovers, Rest};
use quorate::objects::register::{Request, Response};
use quorate::sorted_map::SortedMap;
use quorate_engine::actions::ActionCheck;
use quorate_engine::collections::ChunkMap;
use quorate_engine::state::{Datum, InitialError, State, StateVariable};
use quorate_engine::trace::list_entries_briefly;
use quorate_engine::{Actor, Context, NodeId, OpId, StateSummary, UpdateId, Wire};
use std::collections::VecDeque;

type Ctx<'a> = Context<'a, Node>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    /// The newest durable rumor of each key.
    known: SortedMap<u32, Entry>,
    fingerprint: Fingerprint,
    /// The hot rumors, that is, those that the node is still spreading, by key.
    hot_rumors: ChunkMap<u32, HotRumor>,
    /// Logged rumors that are not yet durable. Invariant: each is newer than every earlier rumor of its key, queued or durable.
    pending_writes: VecDeque<LoggedRumor>,
    durable_record_count: u64,
    /// The number of client writes that this node has logged, durable or not.
    own_write_count: u32,
    is_cycle_scheduled: bool,
}

/// The contact statistics of a hot rumor, which determine when the node stops spreading the rumor.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
struct HotRumor {
    /// The number of unnecessary contacts so far. With `resets_counter`, a necessary contact resets this to 0.
    counter: Counter,
    /// Whether the node heard the rumor in the current cycle, and so did not know it when the cycle began.
    is_fresh: bool,
    /// Whether a recipient in this cycle did not know the rumor.
    had_necessary_contact: bool,
    /// Whether a recipient in this cycle knew the rumor already. Without feedback, every contact counts as unnecessary.
    had_unnecessary_contact: bool,
}

/// With staggered cycles: when the next cycle starts.
#[derive(Clone, Copy, PartialEq)]
enum NextCycle {
    AfterFullInterval,
    AtRandomOffset,
}

impl Node {
    /// The newest durable rumor of each key, ascending by key.
    pub fn known(&self) -> impl Iterator<Item = &Entry> {
        self.known.iter().map(|(_, rumor)| rumor)
    }

    /// The newest durable rumor of a key.
    pub(super) fn get(&self, key: u32) -> Option<Entry> {
        self.known.get(key).copied()
    }

    /// The newest rumor of a key, durable or not.
    fn newest(&self, key: u32) -> Option<&Entry> {
        let pending = self.pending_writes.iter().rev().map(|logged| &logged.rumor).find(|rumor| rumor.key == key);
        pending.or_else(|| self.known.get(key))
    }

    fn highest_lamport_time(&self) -> u64 {
        let pending = self.pending_writes.iter().map(|logged| &logged.rumor);
        self.known().chain(pending).map(|rumor| rumor.lamport_time).max().unwrap_or(0)
    }

    /// Logs a rumor and forces it. The node accepts and spreads the rumor only once the record is durable.
    fn log_and_sync_rumor(&mut self, ctx: &mut Ctx<'_>, logged: LoggedRumor) {
        ctx.append(logged);
        // A sync is in progress exactly if a rumor is pending.
        if self.pending_writes.is_empty() || !ctx.options().group_commit {
            ctx.sync();
        }
        self.pending_writes.push_back(logged);
        if ctx.options().mistake == Some(Mistake::AcknowledgesBeforeSync) {
            self.accept_durable(ctx, self.durable_record_count + self.pending_writes.len() as u64);
        }
    }

    /// Accepts the rumors in the first `upto` records, which are durable.
    fn accept_durable(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        while self.durable_record_count < upto
            && let Some(logged) = self.pending_writes.pop_front()
        {
            self.durable_record_count += 1;
            self.become_infective(ctx, logged);
        }
        self.schedule_cycle(ctx, NextCycle::AtRandomOffset);
    }

    fn store_rumor(&mut self, ctx: &mut Ctx<'_>, rumor: Entry, operation: Option<OpId>) {
        self.fingerprint.replace(rumor.key, self.known.get(rumor.key), Some(&rumor));
        newest::apply_entry(ctx, &mut self.known, rumor, operation);
    }

    /// Accepts a rumor and starts to spread it: the node becomes infective.
    fn become_infective(&mut self, ctx: &mut Ctx<'_>, LoggedRumor { operation, rumor }: LoggedRumor) {
        self.store_rumor(ctx, rumor, operation);
        self.hot_rumors.insert(rumor.key, HotRumor { is_fresh: true, ..HotRumor::default() });
        ctx.fact(Fact::Heard(rumor));
        self.fingerprint.report(ctx, &self.known);
        if let Some(operation) = operation {
            ctx.reply(operation, Response::Done);
        }
    }

    /// Whether a received rumor is newer than the local rumor with the same key.
    fn is_newer(&self, options: &Options, rumor: &Entry) -> bool {
        match self.newest(rumor.key) {
            None => true,
            Some(local) if options.mistake == Some(Mistake::OlderOverwritesNewer) => rumor.write_id != local.write_id,
            Some(local) => rumor.timestamp() > local.timestamp(),
        }
    }

    /// Whether the node first heard this rumor in the current cycle. A rumor that is not durable yet counts as fresh.
    fn is_fresh(&self, rumor: &Entry) -> bool {
        self.newest(rumor.key) == Some(rumor)
            && (self.get(rumor.key) != Some(*rumor) || self.hot_rumors.get(&rumor.key).is_some_and(|stats| stats.is_fresh))
    }

    /// Handles a rumor from a node whose counter for the rumor is `their_counter`.
    fn handle_rumor(&mut self, ctx: &mut Ctx<'_>, from: NodeId, rumor: Entry, their_counter: Counter) {
        let options = ctx.options();
        let is_new = self.is_newer(options, &rumor);
        let was_necessary = is_new || options.necessity_test == NecessityTest::AtCycleStart && self.is_fresh(&rumor);
        let mut counter = Counter::MAX;
        // Minimization: if both nodes know the rumor, only the node with the smaller counter counts the contact. If the counters
        // are equal, both nodes count it.
        let uses_minimization = options.mode == Mode::PushPull && !was_necessary;
        if uses_minimization && let Some(stats) = self.hot_rumor(rumor.key, rumor.write_id) {
            counter = stats.counter;
            stats.had_unnecessary_contact |= counter <= their_counter;
        }
        if options.uses_feedback {
            ctx.send(from, Message::Feedback { key: rumor.key, rumor_id: rumor.write_id, was_necessary, counter });
        }
        if is_new {
            self.log_and_sync_rumor(ctx, LoggedRumor { operation: None, rumor });
        } else if let Some(local) = self.get(rumor.key).filter(|local| local.timestamp() > rumor.timestamp()) {
            // The received rumor is stale: tell the engine that the local rumor has replaced it.
            ctx.report_superseded(rumor.write_id, local.write_id);
        }
    }

    /// The statistics of a rumor, or `None` if the node is not spreading it.
    fn hot_rumor(&mut self, key: u32, rumor_id: UpdateId) -> Option<&mut HotRumor> {
        self.known.get(key).filter(|rumor| rumor.write_id == rumor_id)?;
        self.hot_rumors.get_mut(&key)
    }

    /// Answers a pull request with the rumors that the node spreads, except those that the requester has just `pushed`.
    fn handle_pull(&mut self, ctx: &mut Ctx<'_>, from: NodeId, pushed: &[UpdateId]) {
        let options = ctx.options();
        for (key, stats) in &mut self.hot_rumors {
            let rumor = *self.known.get(*key).expect("every hot rumor is known");
            // A rumor heard during this cycle is not spread until the next cycle.
            let is_too_new = options.necessity_test == NecessityTest::AtCycleStart && stats.is_fresh;
            if !is_too_new && !pushed.contains(&rumor.write_id) {
                ctx.send(from, Message::PullReply(rumor, stats.counter));
                stats.had_unnecessary_contact |= !options.uses_feedback;
            }
        }
    }

    /// Updates the counters from the last cycle's contacts, and stops spreading the rumors in which the node has lost interest.
    fn evaluate_contacts(&mut self, ctx: &mut Ctx<'_>) {
        if self.hot_rumors.is_empty() {
            return; // The common case in pull mode.
        }
        let options = ctx.options();
        let known = &self.known;
        self.hot_rumors.retain(|key, stats| {
            let HotRumor { had_necessary_contact, had_unnecessary_contact, counter, .. } = *stats;
            let was_unnecessary = had_unnecessary_contact && !had_necessary_contact;
            let counter = if had_necessary_contact && options.resets_counter { 0 } else { counter + u32::from(was_unnecessary) };
            *stats = HotRumor { counter, ..HotRumor::default() };
            let is_removed = match options.removal {
                Removal::Counter => counter >= options.k,
                Removal::Coin => was_unnecessary && ctx.choose(u64::from(options.k)) == 0,
            };
            if is_removed {
                ctx.fact(Fact::StoppedSpreading(known.get(*key).expect("every hot rumor is known").write_id));
            }
            !is_removed
        });
    }

    fn contact_random_node(&mut self, ctx: &mut Ctx<'_>) {
        let (options, others) = (ctx.options(), ctx.others());
        if others.is_empty() || options.mode == Mode::Push && self.hot_rumors.is_empty() {
            return;
        }
        let peer = others.get(ctx.choose(u64::from(others.len())) as u32);
        let mut pushed = Vec::new();
        if options.mode != Mode::Pull {
            for (key, stats) in &mut self.hot_rumors {
                let rumor = *self.known.get(*key).expect("every hot rumor is known");
                ctx.send(peer, Message::Rumor(rumor, stats.counter));
                stats.had_unnecessary_contact |= !options.uses_feedback;
                pushed.push(rumor.write_id);
            }
        }
        if options.mode != Mode::Push {
            ctx.send(peer, Message::Pull(pushed));
        }
    }

    /// Sets the timer for the next cycle, unless the node only pushes and has nothing to spread.
    fn schedule_cycle(&mut self, ctx: &mut Ctx<'_>, next_cycle: NextCycle) {
        let options = ctx.options();
        if self.is_cycle_scheduled || options.mode == Mode::Push && self.hot_rumors.is_empty() {
            return;
        }
        self.is_cycle_scheduled = true;
        match options.start {
            Start::Aligned => {
                // Cycles begin at multiples of the interval.
                let time_into_cycle = ctx.monotonic_clock() % options.interval;
                ctx.set_timer(Cycle, options.interval - time_into_cycle);
            }
            Start::Staggered if next_cycle == NextCycle::AfterFullInterval => ctx.set_timer(Cycle, options.interval),
            Start::Staggered => ctx.set_timer_within(Cycle, 0, options.interval - 1),
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        // Only a contact cools a rumor.
        if rest.run.job.setup.nodes == 1 {
            return Vec::new();
        }
        rest.if_all_up(vec![("hot rumors", self.hot_rumors.len())])
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Cycle;
    type Record = LoggedRumor;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = NewestEntryMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("role", "susceptible, infective or removed.").one_of(&["susceptible", "infective", "removed"]),
        StateVariable::new("hot", "The keys whose rumors the node spreads. Those in [initial] are hot."),
        TIMESTAMPS,
        DATA,
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default()
            .with("role", self.summary().role)
            .with("hot", Datum::list(self.hot_rumors.keys().copied()))
            .with(TIMESTAMPS.name, Datum::map(self.known.iter().map(|(key, entry)| (key, entry.lamport_time))))
            .with(DATA.name, Datum::map(self.known.iter().map(|(key, entry)| (key, entry.value))))
    }

    fn initial_disks(_: &Options, states: &[State]) -> Result<Vec<Vec<LoggedRumor>>, InitialError> {
        state::initial_disks(states, |given| {
            let (lamport_time, write_id) = (given.timestamp.cast_unsigned(), state::past_update(given.operation));
            LoggedRumor { operation: None, rumor: Entry { key: given.key, value: given.value, lamport_time, write_id } }
        })
    }

    fn summary(&self) -> StateSummary {
        // The roles of Demers et al. 1987, §1.4.
        let role = match (self.known.is_empty(), self.hot_rumors.is_empty()) {
            (true, _) => "susceptible",
            (false, false) => "infective",
            (false, true) => "removed",
        };
        StateSummary::new(role, [("rumors", self.known.len() as u64), ("spreads", self.hot_rumors.len() as u64)])
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node::default()
    }

    /// Restores the rumors from the log. The counters are lost, so the node spreads all rumors again.
    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[LoggedRumor]) {
        self.durable_record_count = records.len() as u64;
        for LoggedRumor { operation, rumor } in records {
            self.own_write_count += u32::from(operation.is_some());
            self.store_rumor(ctx, *rumor, *operation);
            self.hot_rumors.insert(rumor.key, HotRumor::default());
        }
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted { known_rumors: self.known().copied().collect(), disk_is_new: ctx.disk_is_new() });
        }
        self.fingerprint.report(ctx, &self.known);
        self.schedule_cycle(ctx, NextCycle::AtRandomOffset);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Cycle) {
        self.is_cycle_scheduled = false;
        self.evaluate_contacts(ctx);
        self.contact_random_node(ctx);
        self.schedule_cycle(ctx, NextCycle::AfterFullInterval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Rumor(rumor, counter) | Message::PullReply(rumor, counter) => self.handle_rumor(ctx, from, rumor, counter),
            Message::Pull(pushed) => self.handle_pull(ctx, from, &pushed),
            Message::Feedback { .. } if ctx.options().mistake == Some(Mistake::IgnoresFeedback) => {}
            Message::Feedback { key, rumor_id, was_necessary, counter } => {
                if let Some(stats) = self.hot_rumor(key, rumor_id) {
                    stats.had_necessary_contact |= was_necessary;
                    stats.had_unnecessary_contact |= !was_necessary && stats.counter <= counter;
                }
            }
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Read(key) => ctx.reply(operation, Response::Value(self.get(key).map(|rumor| rumor.value))),
            Request::Write(key, value) => {
                self.own_write_count += 1;
                let write_id = UpdateId { origin: ctx.node(), number: self.own_write_count };
                let rumor = Entry { key, value, lamport_time: self.highest_lamport_time().saturating_add(1), write_id };
                self.log_and_sync_rumor(ctx, LoggedRumor { operation: Some(operation), rumor });
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.accept_durable(ctx, upto);
        if !self.pending_writes.is_empty() && ctx.options().group_commit {
            ctx.sync();
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(list_entries_briefly(self.known.iter().map(|(key, entry)| (key, entry.value))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.known.wire_digest())
    }

    fn reads_clocks(options: &Options) -> bool {
        options.start == Start::Aligned
    }
}
