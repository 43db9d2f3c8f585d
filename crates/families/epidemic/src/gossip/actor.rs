//! The gossip actor. In every round, a replica contacts `fanout` random peers and exchanges its full state (a key-value store)
//! with them. The exchange tolerates lost, delayed and reordered messages.

use super::message::{Message, Tick};
use super::monitor::{Fact, OverwriteMonitor};
use super::options::{Mode, Partners, Reply, Rounds, Start};
use super::store::{Store, Write};
use super::{ClockKind, Mistake, Options};
use crate::state::{self, DATA, TIMESTAMPS};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use quorate::sorted_map::Merged;
use quorate_engine::SharedContent;
use quorate_engine::state::past_operation;
use quorate_engine::trace::list_entries_briefly;
use std::borrow::Cow;
use std::collections::VecDeque;

pub(super) type Ctx<'a> = Context<'a, Replica>;

/// The maximum number of peers that a replica contacts in one round.
pub const FANOUT_MAX: usize = 32;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Replica {
    /// `None` stands for an empty store and avoids an allocation.
    state: Option<SharedContent<Store>>,
    /// The state at the start of the latest round. Kept only if replies use it ([`Reply::RoundStart`]).
    round_start_state: Option<SharedContent<Store>>,
    /// The number of client writes that this replica has accepted. This always equals the number of durable log records.
    write_count: u32,
    pending_write: Option<Box<PendingWrite>>,
}

/// The writes that are logged but not yet durable, and the write requests queued behind them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingWrite {
    writes: Vec<Write>,
    queued: VecDeque<WriteRequest>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct WriteRequest {
    operation: OpId,
    key: u32,
    value: u64,
}

impl Replica {
    pub fn store(&self) -> &Store {
        static EMPTY: Store = Store::EMPTY;
        self.state.as_deref().unwrap_or(&EMPTY)
    }

    /// Replaces the state, and reports the new digest (hash) to the simulator, which compares digests to detect convergence.
    fn replace_state(&mut self, ctx: &mut Ctx<'_>, new_state: SharedContent<Store>) {
        ctx.report_digest(new_state.digest());
        self.state = Some(new_state);
    }

    #[inline]
    fn merge(&mut self, ctx: &mut Ctx<'_>, theirs: Option<SharedContent<Store>>) {
        let Some(theirs) = theirs else { return };
        if let Some(ours) = &self.state
            && (ours.shares_allocation_with(&theirs) || ours.digest() == theirs.digest())
        {
            return;
        }
        self.merge_different(ctx, theirs);
    }

    /// Merges a state that differs from this replica's.
    fn merge_different(&mut self, ctx: &mut Ctx<'_>, theirs: SharedContent<Store>) {
        let new_state = match &self.state {
            None => theirs,
            Some(ours) => match ours.merge(&theirs, ctx.options()) {
                Merged::Ours => return theirs.report_discarded_entries(ctx, ours),
                Merged::Theirs => theirs,
                Merged::New(merged) => {
                    theirs.report_discarded_entries(ctx, &merged);
                    SharedContent::new(merged)
                }
            },
        };
        self.store().report_merged_entries(ctx, &new_state);
        self.replace_state(ctx, new_state);
    }

    /// The state to send in a reply, according to the option `reply`.
    fn reply_state(&self, reply: Reply) -> Option<SharedContent<Store>> {
        match reply {
            Reply::Live => self.state.clone(),
            Reply::RoundStart => self.round_start_state.clone(),
        }
    }

    /// Exchanges states with one peer, in the direction that the option `mode` selects.
    #[inline]
    fn exchange_with(&self, ctx: &mut Ctx<'_>, peer: NodeId) {
        match ctx.options().rounds.mode {
            Mode::Push if self.state.is_none() => {} // Nothing to push.
            Mode::Push => ctx.send(peer, Message::Push(self.state.clone())),
            Mode::Pull => ctx.send(peer, Message::Pull),
            Mode::PushPull => ctx.send(peer, Message::PushPull(self.state.clone())),
        }
    }

    /// Logs the first queued write or, with group commit, all of them, and forces the log. A write takes effect only when it is durable.
    fn start_writes(&mut self, ctx: &mut Ctx<'_>, mut queued: VecDeque<WriteRequest>) {
        let count = if ctx.options().group_commit { queued.len() } else { 1 };
        let mut writes: Vec<Write> = Vec::with_capacity(count);
        // Each write must follow the earlier ones of its group.
        let mut store = Cow::Borrowed(self.store());
        for request in queued.drain(..count) {
            if let Some(previous) = writes.last() {
                let update = UpdateId { origin: ctx.node(), number: self.write_count + writes.len() as u32 };
                store.to_mut().apply(ctx.options(), previous, update);
            }
            let write = store.prepare_write(ctx, request.operation, request.key, request.value);
            ctx.append(write);
            writes.push(write);
        }
        ctx.sync();
        if ctx.options().mistake == Some(Mistake::ForcesTwice) {
            ctx.sync();
        }
        self.pending_write = Some(Box::new(PendingWrite { writes, queued }));
    }
}

impl Actor for Replica {
    type Options = Options;
    type Message = Message;
    type Timer = Tick;
    type Record = Write;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = OverwriteMonitor;

    const RULES: Rules<Self> = super::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[TIMESTAMPS, DATA];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default()
            .with(TIMESTAMPS.name, Datum::map(self.store().entries().map(|(key, entry)| (key, entry.timestamp))))
            .with(DATA.name, Datum::map(self.store().entries().map(|(key, entry)| (key, entry.value))))
    }

    fn initial_disks(_: &Options, states: &[State]) -> Result<Vec<Vec<Write>>, InitialError> {
        state::initial_disks(states, Write::given)
    }

    fn summary(&self) -> StateSummary {
        let values = [("entries", self.store().entries().count() as u64), ("updates", u64::from(self.write_count))];
        StateSummary::without_role(values)
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Replica {
        Replica::default()
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Write]) {
        let rounds = &ctx.options().rounds;
        let mut store = Store::EMPTY;
        for write in records {
            if write.operation >= past_operation(0) {
                store.replay(ctx, write, state::past_update(write.operation));
                continue;
            }
            self.write_count += 1;
            let update = UpdateId { origin: ctx.node(), number: self.write_count };
            // A logged write takes effect even if the replica crashed before acknowledging the write.
            ctx.report_accepted(write.operation, update);
            store.replay(ctx, write, update);
        }
        if records.is_empty() {
            ctx.report_digest(store.wire_digest());
        } else {
            Store::EMPTY.report_merged_entries(ctx, &store);
            self.replace_state(ctx, SharedContent::new(store));
            self.round_start_state = self.state.clone().filter(|_| rounds.reply == Reply::RoundStart);
        }
        rounds.schedule_first(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Tick) {
        let rounds = &ctx.options().rounds;
        if rounds.reply == Reply::RoundStart {
            self.round_start_state = self.state.clone();
        }
        if rounds.mode != Mode::Push || self.state.is_some() {
            let fanout = rounds.fanout + usize::from(ctx.options().mistake == Some(Mistake::ExtraPeer));
            rounds.contact_peers(ctx, fanout, |ctx, peer| self.exchange_with(ctx, peer));
        }
        ctx.set_timer(Tick, rounds.interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        let reply = ctx.options().rounds.reply;
        match message {
            Message::Push(theirs) | Message::PullReply(theirs) | Message::PushPullReply(theirs) => self.merge(ctx, theirs),
            Message::Pull => ctx.send(from, Message::PullReply(self.reply_state(reply))),
            Message::PushPull(theirs) => {
                self.merge(ctx, theirs);
                ctx.send(from, Message::PushPullReply(self.reply_state(reply)));
            }
        }
    }

    /// Answers a read immediately. Starts a write, or queues it if another write is not durable yet.
    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match (request, &mut self.pending_write) {
            (Request::Read(key), _) => ctx.reply(operation, Response::Value(self.store().get(key).map(|entry| entry.value))),
            (Request::Write(key, value), Some(pending)) => pending.queued.push_back(WriteRequest { operation, key, value }),
            (Request::Write(key, value), None) => {
                self.start_writes(ctx, VecDeque::from([WriteRequest { operation, key, value }]))
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        if upto <= u64::from(self.write_count) {
            return;
        }
        let Some(pending) = self.pending_write.take() else { return };
        let PendingWrite { writes, queued } = *pending;
        for write in writes {
            self.write_count += 1;
            let update = UpdateId { origin: ctx.node(), number: self.write_count };
            ctx.report_accepted(write.operation, update);
            let new_state = self.store().apply_durable(ctx, &write, update);
            self.replace_state(ctx, SharedContent::new(new_state));
            ctx.reply(write.operation, Response::Done);
        }
        if !queued.is_empty() {
            self.start_writes(ctx, queued);
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(list_entries_briefly(self.store().entries().map(|(key, entry)| (key, entry.value))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.store().wire_digest())
    }

    fn reads_clocks(options: &Options) -> bool {
        options.clock == ClockKind::Hybrid || options.mistake == Some(Mistake::WallClock)
    }
}

impl Rounds {
    /// Sets the timer for a replica's first round.
    pub fn schedule_first<A: Actor<Timer = Tick>>(&self, ctx: &mut Context<'_, A>) {
        match self.start {
            Start::Aligned => ctx.set_timer(Tick, self.interval),
            Start::Staggered => ctx.set_timer_within(Tick, 0, self.interval - 1),
        }
    }

    /// Calls `contact` for `fanout` distinct random peers, or for all peers if there are at most `fanout`.
    #[inline]
    pub fn contact_peers<A: Actor>(
        &self,
        ctx: &mut Context<'_, A>,
        fanout: usize,
        mut contact: impl FnMut(&mut Context<'_, A>, NodeId),
    ) {
        let peers = match self.partners {
            Partners::Neighbours => ctx.neighbours(),
            Partners::Anyone => ctx.others(),
        };
        if fanout as u32 >= peers.len() {
            peers.iter().for_each(|peer| contact(ctx, peer));
        } else {
            draw_distinct(ctx, peers.len(), fanout, |ctx, index| contact(ctx, peers.get(index)));
        }
    }
}

/// Samples `count` numbers from `0..bound` without replacement, and calls `visit` with each. Uses one random choice per number,
/// and every ordered sample is equally likely.
#[inline]
pub fn draw_distinct<A: Actor>(
    ctx: &mut Context<'_, A>,
    bound: u32,
    count: usize,
    mut visit: impl FnMut(&mut Context<'_, A>, u32),
) {
    // Keep the numbers drawn so far in sorted order, on the stack if they fit.
    let (mut stack_buffer, mut heap_buffer) = ([0u32; FANOUT_MAX], Vec::new());
    let drawn_numbers = if count <= FANOUT_MAX {
        &mut stack_buffer[..]
    } else {
        heap_buffer.resize(count, 0);
        &mut heap_buffer[..]
    };
    for drawn_count in 0..count {
        // Draw a rank among the remaining numbers, then skip the numbers already drawn to find the one with that rank.
        let mut number = ctx.choose(u64::from(bound - drawn_count as u32)) as u32;
        let mut index = 0;
        while index < drawn_count && drawn_numbers[index] <= number {
            number += 1;
            index += 1;
        }
        drawn_numbers.copy_within(index..drawn_count, index + 1);
        drawn_numbers[index] = number;
        visit(ctx, number);
    }
}
