//! The ISIS actor. A handler changes the queue at once, and defers what others could see until the log is on disk.

use super::message::{Envelope, Fact, Message, Priority, Record, Resend};
use super::options::{Mistake, Options};
use super::queue::{HoldBackQueue, Status};
use crate::MessageId;
use crate::checks::{BroadcastActor, BroadcastEvent, DeliveryMonitor};
use crate::log::{Log, detect_lost_disk};
use crate::request::{Request, Response};
use crate::state::{DELIVERED, WAITING};
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate_engine::trace::list_briefly;
use std::ops::Bound::{Excluded, Unbounded};

/// A tick repeats only so many messages of each sender, the oldest, so that the traffic stays bounded while a process is down.
const REPEATS_MAX: usize = 128;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Process {
    queue: HoldBackQueue,
    /// The messages whose proposal is on disk, and that have no agreed number yet.
    open: ChunkMap<MessageId, Open>,
    /// For each operation that this process has broadcast, whether it has delivered it.
    own_operations: ChunkMap<OpId, bool>,
    delivered: Vec<Envelope>,
    digest: u64,
    log: Log<Deferred>,
    timer: ResendTimer,
    /// The own messages, which await proposals.
    copies: Resends<MessageId>,
    /// The proposals, which await agreed numbers. Those wait for the slowest process, so they have their own estimates.
    proposals: Resends<MessageId>,
    has_lost_disk: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Open {
    envelope: Envelope,
    /// The own proposal. At the sender, the highest proposal so far.
    highest: Priority,
    /// At the sender, the other processes that have proposed.
    proposers: ChunkSet<NodeId>,
    /// A new message skips one tick, so that it waits for at least a full interval.
    is_due: bool,
    /// The ticks since the last request at which it was not yet overdue.
    skipped_ticks: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Deferred {
    Start(Envelope, Priority),
    Announce(MessageId, Priority),
    Repeat(NodeId, Message),
    Deliver(Envelope),
}

/// Why a process sends its request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occasion {
    First,
    /// The sender has repeated its message.
    FurtherCopy,
    /// After a timeout or a restart.
    Reminder,
}

type Ctx<'a> = Context<'a, Process>;

impl Open {
    fn new(envelope: Envelope, proposal: Priority) -> Open {
        Open { envelope, highest: proposal, proposers: ChunkSet::new(), is_due: false, skipped_ticks: 0 }
    }

    /// The sender awaits the missing proposals, and a receiver the agreed number.
    fn awaited(&self, ctx: &Ctx<'_>) -> Vec<NodeId> {
        let origin = self.envelope.id.origin;
        if origin != ctx.node() {
            return vec![origin];
        }
        let asks_all = ctx.options().mistake == Some(Mistake::ResendsToAll);
        ctx.others().iter().filter(|peer| asks_all || !self.proposers.contains(peer)).collect()
    }

    fn ask(&self, ctx: &mut Ctx<'_>, peers: Vec<NodeId>, is_reminder: bool) {
        let id = self.envelope.id;
        if id.origin == ctx.node() {
            ctx.multicast(peers, Message::Data(self.envelope));
        } else if !peers.is_empty() {
            let is_reminder = is_reminder && ctx.options().adaptive_resend;
            ctx.send(id.origin, Message::Propose { id, number: self.highest.number, is_reminder });
        }
    }
}

fn extend_digest(digest: u64, envelope: &Envelope) -> u64 {
    (digest, envelope).wire_digest()
}

impl Process {
    pub(super) fn delivered_ids(&self) -> Vec<MessageId> {
        self.delivered.iter().map(|envelope| envelope.id).collect()
    }

    fn resends(&mut self, ctx: &Ctx<'_>, id: MessageId) -> &mut Resends<MessageId> {
        if id.origin == ctx.node() { &mut self.copies } else { &mut self.proposals }
    }

    /// Sends the request of an open message to all that owe an answer.
    fn ask(&mut self, ctx: &mut Ctx<'_>, id: MessageId, occasion: Occasion) {
        let is_repeat = occasion != Occasion::First;
        let open = self.open.get_mut(&id).expect("the message is open");
        open.skipped_ticks = 0;
        let peers = open.awaited(ctx);
        let note = if is_repeat { Resends::repeated } else { Resends::sent };
        for peer in &peers {
            note(self.resends(ctx, id), ctx, *peer, id, ctx.options().resend_interval);
        }
        ctx.repeating_if(is_repeat, |ctx| self.open[&id].ask(ctx, peers, occasion == Occasion::Reminder));
    }

    fn repeat_if_overdue(&mut self, ctx: &mut Ctx<'_>, id: MessageId) {
        let mut peers = self.open[&id].awaited(ctx);
        peers.retain(|peer| self.resends(ctx, id).try_resend(ctx, *peer, id, ctx.options().resend_interval));
        let open = self.open.get_mut(&id).expect("the message is open");
        let waited = u64::from(open.skipped_ticks).saturating_mul(ctx.options().resend_interval);
        let is_skipped = peers.is_empty() && id.origin != ctx.node();
        open.skipped_ticks = if is_skipped { open.skipped_ticks + 1 } else { 0 };
        if is_skipped && self.outlasts_agreement(ctx, waited) {
            return self.ask(ctx, id, Occasion::Reminder);
        }
        ctx.repeating(|ctx| self.open[&id].ask(ctx, peers, true));
    }

    /// An agreed number also waits for nodes that are down, which would make the links seem slow for long after. Without faults, it
    /// takes at most two of this node's slowest round trips.
    fn outlasts_agreement(&self, ctx: &Ctx<'_>, waited: u64) -> bool {
        let least = ctx.options().resend_interval;
        let unmeasured = Resends::<MessageId>::default().patience(ctx, ctx.node(), least);
        waited >= unmeasured && ctx.others().iter().all(|peer| waited >= 2 * self.copies.patience(ctx, peer, least))
    }

    fn broadcast(&mut self, ctx: &mut Ctx<'_>, operation: OpId, channel: u32, value: u64) {
        match self.own_operations.get(&operation) {
            Some(true) => ctx.reply(operation, Response::Done),
            Some(false) => {}
            None => {
                self.own_operations.insert(operation, false);
                let id = MessageId { origin: ctx.node(), number: self.own_operations.len() as u32 };
                self.propose(ctx, Envelope { id, operation, channel, value });
            }
        }
    }

    fn propose(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        let number = self.queue.highest_number().saturating_add(1);
        let proposal = Priority { number, by: ctx.node() };
        self.queue.insert(envelope, proposal);
        self.log.append_and_defer(ctx, Record::Proposed { envelope, number }, Deferred::Start(envelope, proposal));
    }

    fn start(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope, proposal: Priority) {
        if envelope.id.origin == ctx.node() {
            ctx.fact(Fact::Broadcast(envelope.id));
        }
        self.open.insert(envelope.id, Open::new(envelope, proposal));
        self.ask(ctx, envelope.id, Occasion::First);
        self.agree_if_all_proposed(ctx, envelope.id);
    }

    fn handle_proposal(&mut self, ctx: &mut Ctx<'_>, id: MessageId, proposal: Priority) {
        self.copies.answered(ctx, proposal.by, id);
        if let Some(open) = self.open.get_mut(&id) {
            open.highest = open.highest.max(proposal);
            open.proposers.insert(proposal.by);
            self.agree_if_all_proposed(ctx, id);
        } else if let Some(Status::Agreed(priority)) = self.queue.status(id) {
            self.log.defer_until_durable(Deferred::Repeat(proposal.by, Message::Agreed { id, priority }));
        }
    }

    fn agree_if_all_proposed(&mut self, ctx: &mut Ctx<'_>, id: MessageId) {
        let open = &self.open[&id];
        if open.proposers.len() == ctx.others().len() as usize {
            self.agree(ctx, id, open.highest);
        }
    }

    fn agree(&mut self, ctx: &mut Ctx<'_>, id: MessageId, priority: Priority) {
        if self.open.remove(&id).is_none() {
            return;
        }
        self.proposals.answered(ctx, id.origin, id);
        self.log.append(ctx, Record::Agreed { id, priority });
        if id.origin == ctx.node() {
            self.log.defer_until_durable(Deferred::Announce(id, priority));
        }
        for envelope in self.queue.agree(id, priority, ctx.options().mistake) {
            self.log.defer_until_durable(Deferred::Deliver(envelope));
        }
    }

    fn deliver(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        self.delivered.push(envelope);
        self.digest = extend_digest(self.digest, &envelope);
        ctx.report_accepted(envelope.operation, envelope.id);
        if envelope.id.origin == ctx.node() {
            self.own_operations.insert(envelope.operation, true);
        }
    }

    fn replay(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        match record {
            Record::Proposed { envelope, number } => {
                let proposal = Priority { number, by: ctx.node() };
                self.queue.insert(envelope, proposal);
                self.open.insert(envelope.id, Open::new(envelope, proposal));
                if envelope.id.origin == ctx.node() {
                    self.own_operations.insert(envelope.operation, false);
                    ctx.fact(Fact::RecoveredBroadcast(envelope.id));
                }
            }
            Record::Agreed { id, priority } => {
                self.open.remove(&id);
                for envelope in self.queue.agree(id, priority, ctx.options().mistake) {
                    self.deliver(ctx, envelope);
                    ctx.fact(Fact::RecoveredDelivery(envelope.id));
                }
            }
            Record::LostDisk => unreachable!("a process that has lost its disk replays nothing"),
        }
    }

    /// Ends each handler.
    fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(action) = self.log.pop_ready_action() {
            match action {
                Deferred::Start(envelope, proposal) => self.start(ctx, envelope, proposal),
                Deferred::Announce(id, priority) => ctx.broadcast(Message::Agreed { id, priority }),
                Deferred::Repeat(to, message) => ctx.resend(to, message),
                Deferred::Deliver(envelope) => {
                    self.deliver(ctx, envelope);
                    ctx.fact(Fact::Delivered(envelope.id));
                    ctx.report_digest(self.digest);
                    if envelope.id.origin == ctx.node() {
                        ctx.reply(envelope.operation, Response::Done);
                    }
                }
            }
        }
        self.log.force_if_needed(ctx);
        if !self.open.is_empty() {
            self.timer.arm(ctx, Resend, ctx.options().resend_interval);
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("messages without an agreed number", self.open.len()),
            ("messages to deliver", self.queue.waiting().count()),
        ])
    }
}

impl Actor for Process {
    type Options = Options;
    type Message = Message;
    type Timer = Resend;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = DeliveryMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("highest", "The highest number that the node has proposed, or has seen agreed."),
        StateVariable::new("numbers", "By waiting message, its number and proposer, such as 3.1, with ? until it is agreed."),
        WAITING,
        DELIVERED,
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Options) -> State {
        let numbers = self.queue.waiting().map(|(id, status)| match status {
            Status::Proposed(priority) => (id, format!("{priority}?")),
            Status::Agreed(priority) => (id, priority.to_string()),
        });
        State::default()
            .with("highest", self.queue.highest_number())
            .with("numbers", Datum::map(numbers))
            .with(WAITING.name, Datum::list(self.queue.waiting().map(|(id, _)| id)))
            .with(DELIVERED.name, Datum::list(self.delivered_ids()))
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Process {
        Process::default()
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::LostDisk);
        if self.has_lost_disk {
            return ctx.exclude_from_convergence();
        }
        self.log = Log::recovered(records.len());
        records.iter().for_each(|record| self.replay(ctx, *record));
        ctx.report_digest(self.digest);
        for id in Vec::from_iter(self.open.keys().copied()) {
            self.ask(ctx, id, Occasion::Reminder);
            // A process without peers has nobody to wait for.
            self.agree_if_all_proposed(ctx, id);
        }
        self.make_progress(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            _ if self.has_lost_disk => ctx.refuse(operation),
            Request::Broadcast { channel, value } => self.broadcast(ctx, operation, channel, value),
            Request::Read { channel } => {
                let deliveries = self.delivered.iter().filter(|envelope| envelope.channel == channel);
                ctx.reply(operation, Response::Values(deliveries.map(|envelope| envelope.value).collect()));
            }
        }
        self.make_progress(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            _ if self.has_lost_disk => {}
            // Only a byzantine process sends the message of another.
            Message::Data(envelope) if envelope.id.origin != from => {}
            Message::Data(envelope) if self.queue.status(envelope.id).is_none() => self.propose(ctx, envelope),
            Message::Data(envelope) if self.open.contains_key(&envelope.id) => self.ask(ctx, envelope.id, Occasion::FurtherCopy),
            Message::Data(_) => {}
            Message::Propose { id, number, is_reminder } => {
                if is_reminder {
                    self.copies.forget(from, id);
                }
                self.handle_proposal(ctx, id, Priority { number, by: from });
            }
            Message::Agreed { id, priority } => self.agree(ctx, id, priority),
        }
        self.make_progress(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Resend) {
        self.timer.fired();
        let mut due = Vec::new();
        let mut next = self.open.keys().next().copied();
        while let Some(first) = next {
            let last = MessageId { number: u32::MAX, ..first };
            for (id, open) in self.open.range_mut(first..=last).take(REPEATS_MAX) {
                due.extend(std::mem::replace(&mut open.is_due, true).then_some(*id));
            }
            next = self.open.range((Excluded(last), Unbounded)).next().map(|(id, _)| *id);
        }
        due.into_iter().for_each(|id| self.repeat_if_overdue(ctx, id));
        self.make_progress(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        if !self.has_lost_disk {
            self.log.handle_synced(upto);
            self.make_progress(ctx);
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("deliveries [{}]", list_briefly(self.delivered_ids())))
    }

    fn replica_digest(&self) -> Option<u64> {
        (!self.has_lost_disk).then(|| self.delivered.iter().fold(0, extend_digest))
    }
}

impl BroadcastActor for Process {
    /// All channels share one order, so the checks see them as one.
    fn to_broadcast_event(fact: &Fact) -> Option<BroadcastEvent> {
        Some(match *fact {
            Fact::Broadcast(id) | Fact::RecoveredBroadcast(id) => BroadcastEvent::broadcast(id, 0),
            Fact::Delivered(id) => BroadcastEvent::delivered(id, 0, None),
            Fact::RecoveredDelivery(id) => BroadcastEvent::recovered(id, 0, None),
        })
    }

    fn has_withdrawn(&self) -> bool {
        self.has_lost_disk
    }
}
