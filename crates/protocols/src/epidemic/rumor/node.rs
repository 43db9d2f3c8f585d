//! The rumor mongering actor (Demers et al. 1987, §1.4). For each rumor, a node is susceptible (has not heard it), infective
//! (spreads it) or removed (knows it but has lost interest). A contact is *necessary* if the recipient did not know the rumor.
//! The contacts of one cycle are evaluated at the start of the next cycle.

use super::message::{Counter, Cycle, LoggedRumor, Message};
use super::monitor::Fact;
use super::options::{JudgedState, Mistake, Mode, Options, Removal, Start};
use crate::epidemic::newest::{self, Entry, LatestEntries};
use crate::registers::{Request, Response};
use crate::sorted::Sorted;
use quorate_engine::trace::StateSummary;
use quorate_engine::{Actor, Context, NodeId, OpId, Update, Wire};
use std::collections::{BTreeMap, VecDeque};

type Ctx<'a> = Context<'a, Node>;

#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Node {
    /// The newest durable rumor of each key.
    known: Sorted<u32, Entry>,
    /// The hot rumors, that is, those that the node is still spreading, by key.
    hot_rumors: BTreeMap<u32, HotRumor>,
    /// Rumors that are logged but not yet durable. Invariant: each is newer than all known and earlier queued rumors of its key.
    pending_writes: VecDeque<LoggedRumor>,
    durable_records: u64,
    /// The number of client writes that this node has logged, durable or not.
    own_write_count: u32,
    is_cycle_scheduled: bool,
}

/// The contact statistics of a hot rumor, which decide when the node stops spreading it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
struct HotRumor {
    /// The number of unnecessary contacts so far. If the option `reset` is set, only those since the last necessary one.
    counter: Counter,
    /// Whether the node heard the rumor in the current cycle, and so did not know it when the cycle began.
    is_fresh: bool,
    /// Whether a recipient in this cycle did not know the rumor.
    had_necessary_contact: bool,
    /// Whether a recipient in this cycle knew the rumor already. Without feedback, every contact counts as unnecessary.
    had_unnecessary_contact: bool,
}

/// With `start = "spread"`: whether the next cycle follows a full interval after the current one, or gets a new random offset.
#[derive(Clone, Copy, PartialEq)]
enum CyclePhase {
    Kept,
    New,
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

    fn highest_stamp(&self) -> u64 {
        let pending = self.pending_writes.iter().map(|logged| &logged.rumor);
        self.known().chain(pending).map(|rumor| rumor.stamp).max().unwrap_or(0)
    }

    /// Logs a rumor and starts a sync. The node accepts and spreads the rumor only once it is durable.
    fn log_and_sync_rumor(&mut self, ctx: &mut Ctx<'_>, logged: LoggedRumor) {
        ctx.append(logged);
        ctx.sync();
        self.pending_writes.push_back(logged);
        if ctx.options().mistake == Some(Mistake::AcknowledgesBeforeSync) {
            self.accept_durable(ctx, self.durable_records + self.pending_writes.len() as u64);
        }
    }

    /// Accepts the rumors in the first `upto` records, which are durable.
    fn accept_durable(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        while self.durable_records < upto
            && let Some(logged) = self.pending_writes.pop_front()
        {
            self.durable_records += 1;
            self.become_infective(ctx, logged);
        }
        self.schedule_cycle(ctx, CyclePhase::New);
    }

    /// Accepts a rumor and starts to spread it: the node becomes infective.
    fn become_infective(&mut self, ctx: &mut Ctx<'_>, LoggedRumor { operation, rumor }: LoggedRumor) {
        newest::store(ctx, &mut self.known, rumor, operation);
        self.hot_rumors.insert(rumor.key, HotRumor { is_fresh: true, ..HotRumor::default() });
        ctx.fact(Fact::Heard(rumor));
        ctx.report_digest(self.known.wire_digest());
        if let Some(operation) = operation {
            ctx.reply(operation, Response::Done);
        }
    }

    /// Whether a received rumor is newer than the local rumor with the same key.
    fn is_newer(&self, options: &Options, rumor: &Entry) -> bool {
        match self.newest(rumor.key) {
            None => true,
            Some(own) if options.mistake == Some(Mistake::OlderOverwritesNewer) => rumor.update != own.update,
            Some(own) => rumor.timestamp() > own.timestamp(),
        }
    }

    /// Whether the node has heard this rumor since the current cycle began.
    fn is_fresh(&self, rumor: &Entry) -> bool {
        self.newest(rumor.key) == Some(rumor)
            && (self.get(rumor.key) != Some(*rumor) || self.hot_rumors.get(&rumor.key).is_some_and(|stats| stats.is_fresh))
    }

    /// Handles a rumor from a node whose counter for the rumor is `their_counter`.
    fn handle_rumor(&mut self, ctx: &mut Ctx<'_>, from: NodeId, rumor: Entry, their_counter: Counter) {
        let options = ctx.options();
        let is_new = self.is_newer(options, &rumor);
        let was_necessary = is_new || options.judged_state == JudgedState::CycleStart && self.is_fresh(&rumor);
        let mut counter = Counter::MAX;
        // Minimization: if both nodes know the rumor, only the node with the smaller counter counts the contact. If the counters
        // are equal, both nodes count it.
        let minimizes = options.mode == Mode::PushPull && !was_necessary;
        if minimizes && let Some(stats) = self.hot_rumor(rumor.key, rumor.update) {
            counter = stats.counter;
            stats.had_unnecessary_contact |= counter <= their_counter;
        }
        if options.uses_feedback {
            ctx.send(from, Message::Feedback { key: rumor.key, update: rumor.update, was_necessary, counter });
        }
        if is_new {
            self.log_and_sync_rumor(ctx, LoggedRumor { operation: None, rumor });
        } else if let Some(own) = self.get(rumor.key).filter(|known| known.update != rumor.update) {
            // The received rumor is stale: tell the engine that the local rumor supersedes it.
            ctx.report_superseded(rumor.update, own.update);
        }
    }

    /// The statistics of a rumor, or `None` if the node is not spreading it.
    fn hot_rumor(&mut self, key: u32, update: Update) -> Option<&mut HotRumor> {
        self.known.get(key).filter(|rumor| rumor.update == update)?;
        self.hot_rumors.get_mut(&key)
    }

    /// Answers a pull request with the rumors that the node spreads, except those in `pushed`, which the requesting node has.
    fn handle_pull(&mut self, ctx: &mut Ctx<'_>, from: NodeId, pushed: &[Update]) {
        let options = ctx.options();
        for (key, stats) in &mut self.hot_rumors {
            let rumor = *self.known.get(*key).expect("every hot rumor is known");
            // A rumor heard during this cycle is not spread until the next cycle.
            let is_too_new = options.judged_state == JudgedState::CycleStart && stats.is_fresh;
            if !is_too_new && !pushed.contains(&rumor.update) {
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
                ctx.fact(Fact::Removed(known.get(*key).expect("every hot rumor is known").update));
            }
            !is_removed
        });
    }

    fn contact_random_node(&mut self, ctx: &mut Ctx<'_>) {
        let (options, others) = (ctx.options(), ctx.others());
        if others.is_empty() || options.mode == Mode::Push && self.hot_rumors.is_empty() {
            return;
        }
        let partner = others.get(ctx.choose(u64::from(others.len())) as u32);
        let mut pushed = Vec::new();
        if options.mode != Mode::Pull {
            for (key, stats) in &mut self.hot_rumors {
                let rumor = *self.known.get(*key).expect("every hot rumor is known");
                ctx.send(partner, Message::Rumor(rumor, stats.counter));
                stats.had_unnecessary_contact |= !options.uses_feedback;
                pushed.push(rumor.update);
            }
        }
        if options.mode != Mode::Push {
            ctx.send(partner, Message::Pull(pushed));
        }
    }

    /// Sets the timer for the next cycle, unless the node only pushes and has nothing to spread.
    fn schedule_cycle(&mut self, ctx: &mut Ctx<'_>, phase: CyclePhase) {
        let options = ctx.options();
        if self.is_cycle_scheduled || options.mode == Mode::Push && self.hot_rumors.is_empty() {
            return;
        }
        self.is_cycle_scheduled = true;
        match options.start {
            Start::Together => {
                // Cycles begin at multiples of the interval.
                let time_into_cycle = ctx.elapsed_clock() % options.interval;
                ctx.set_timer(Cycle, options.interval - time_into_cycle);
            }
            Start::Spread if phase == CyclePhase::Kept => ctx.set_timer(Cycle, options.interval),
            Start::Spread => ctx.set_timer_within(Cycle, 0, options.interval - 1),
        }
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
    type Monitor = LatestEntries;

    fn summary(&self) -> StateSummary {
        // The roles of Demers et al. 1987, §1.4.
        let role = match (self.known.is_empty(), self.hot_rumors.is_empty()) {
            (true, _) => "susceptible",
            (false, false) => "infective",
            (false, true) => "removed",
        };
        let values = [("rumors", self.known.len() as u64), ("spreads", self.hot_rumors.len() as u64), ("", 0)];
        StateSummary { role, is_highlighted: false, values }
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node::default()
    }

    /// Restores the rumors from the log. The counters are lost, so the node spreads all rumors again.
    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[LoggedRumor]) {
        self.durable_records = records.len() as u64;
        for LoggedRumor { operation, rumor } in records {
            self.own_write_count += u32::from(operation.is_some());
            newest::store(ctx, &mut self.known, *rumor, *operation);
            self.hot_rumors.insert(rumor.key, HotRumor::default());
        }
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted { known: self.known().copied().collect(), disk_is_new: ctx.disk_is_new() });
        }
        ctx.report_digest(self.known.wire_digest());
        self.schedule_cycle(ctx, CyclePhase::New);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Cycle) {
        self.is_cycle_scheduled = false;
        self.evaluate_contacts(ctx);
        self.contact_random_node(ctx);
        self.schedule_cycle(ctx, CyclePhase::Kept);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Rumor(rumor, counter) | Message::PullReply(rumor, counter) => self.handle_rumor(ctx, from, rumor, counter),
            Message::Pull(pushed) => self.handle_pull(ctx, from, &pushed),
            Message::Feedback { key, update, was_necessary, counter } => {
                if let Some(stats) = self.hot_rumor(key, update) {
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
                let update = Update { origin: ctx.node(), number: self.own_write_count };
                let rumor = Entry { key, value, stamp: self.highest_stamp().saturating_add(1), update };
                self.log_and_sync_rumor(ctx, LoggedRumor { operation: Some(operation), rumor });
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.accept_durable(ctx, upto);
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.known.wire_digest())
    }

    fn reads_clocks(options: &Options) -> bool {
        options.start == Start::Together
    }
}
