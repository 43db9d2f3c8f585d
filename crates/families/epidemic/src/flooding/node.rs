//! The flooding actor: logs each new entry, delivers the entry once durable, and forwards it until all neighbours acknowledge.

use super::message::{Entry, Message, Resend};
use super::options::{Mistake, Options};
use quorate::journal::{Journal, SyncQueue};
use quorate::objects::broadcast::{Request, Response};
use quorate::prelude::*;
use quorate_engine::trace::list_briefly;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Node {
    /// The durable entries, by id.
    delivered: ChunkMap<UpdateId, Entry>,
    /// The sum of the delivered entries' hashes. Nodes that have delivered the same entries in any order have the same sum.
    digest: u64,
    /// The ids of all entries in the log, durable or not.
    logged_ids: ChunkSet<UpdateId>,
    /// Number of entries that clients have submitted to this node.
    own_entry_count: u32,
    /// The entries that each neighbour has yet to acknowledge.
    unacknowledged: ChunkMap<(NodeId, UpdateId), Retransmission>,
    resends: Resends<UpdateId>,
    journal: Journal,
    /// Received entries that wait for the log to become durable.
    awaiting_sync: SyncQueue<(Entry, Sender)>,
}

/// Whether the next timer tick retransmits an entry. A new entry skips one tick, so that it waits at least a full interval.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Retransmission {
    NotYetDue,
    Due,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Sender {
    Client,
    Neighbour { node: NodeId, is_retry: bool },
}

type Ctx<'a> = Context<'a, Node>;

impl Node {
    fn receive(&mut self, ctx: &mut Ctx<'_>, entry: Entry, sender: Sender) {
        if self.logged_ids.insert(entry.id) {
            self.journal.append(ctx, entry);
            self.journal.sync_if_idle(ctx);
        }
        self.awaiting_sync.push(&self.journal, (entry, sender));
        self.deliver_durable_entries(ctx);
    }

    fn deliver_durable_entries(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((entry, sender)) = self.awaiting_sync.pop_durable(&self.journal) {
            if !self.delivered.contains_key(&entry.id) {
                self.deliver(ctx, entry);
                ctx.report_digest(self.digest);
                self.forward(ctx, entry, sender);
            }
            match sender {
                Sender::Client => ctx.reply(entry.operation, Response::Accepted),
                Sender::Neighbour { node, is_retry } => ctx.send(node, Message::Ack { id: entry.id, is_retry }),
            }
        }
    }

    fn deliver(&mut self, ctx: &mut Ctx<'_>, entry: Entry) {
        self.delivered.insert(entry.id, entry);
        self.digest = self.digest.wrapping_add(entry.wire_digest());
        ctx.report_accepted(entry.operation, entry.id);
    }

    fn forward(&mut self, ctx: &mut Ctx<'_>, entry: Entry, sender: Sender) {
        for neighbour in ctx.neighbours().iter() {
            let is_source = matches!(sender, Sender::Neighbour { node, .. } if node == neighbour);
            if !is_source || ctx.options().mistake == Some(Mistake::Echoes) {
                ctx.send(neighbour, Message::Flood { entry, is_retry: false });
                self.resends.sent(ctx, neighbour, entry.id, ctx.options().resend_interval);
                self.schedule_retransmission(ctx, neighbour, entry.id, Retransmission::NotYetDue);
            }
        }
    }

    fn schedule_retransmission(&mut self, ctx: &mut Ctx<'_>, neighbour: NodeId, id: UpdateId, retransmission: Retransmission) {
        if self.unacknowledged.is_empty() && ctx.options().mistake != Some(Mistake::NoResend) {
            ctx.set_timer(Resend, ctx.options().resend_interval);
        }
        self.unacknowledged.insert((neighbour, id), retransmission);
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![("messages that await acknowledgements", self.unacknowledged.len())])
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Resend;
    type Record = Entry;
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[StateVariable::new("delivered", "By message, the value delivered.")];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default().with("delivered", Datum::map(self.delivered.values().map(|entry| (entry.id, entry.payload))))
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node::default()
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Entry]) {
        self.journal = Journal::recovered(records.len());
        for entry in records {
            self.logged_ids.insert(entry.id);
            if entry.id.origin == ctx.node() {
                self.own_entry_count = self.own_entry_count.max(entry.id.number);
            }
            self.deliver(ctx, *entry);
            if ctx.options().mistake != Some(Mistake::NoResendAfterRestart) {
                for neighbour in ctx.neighbours().iter() {
                    self.schedule_retransmission(ctx, neighbour, entry.id, Retransmission::Due);
                }
            }
        }
        ctx.report_digest(self.digest);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Broadcast(payload) => {
                self.own_entry_count += 1;
                let id = UpdateId { origin: ctx.node(), number: self.own_entry_count };
                self.receive(ctx, Entry { id, operation, payload }, Sender::Client);
            }
            Request::Read => {
                // A client's retry creates a second entry with the same payload, so remove duplicate payloads.
                let payloads: ChunkSet<u64> = self.delivered.values().map(|entry| entry.payload).collect();
                ctx.reply(operation, Response::Delivered(payloads.into_iter().collect()));
            }
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Flood { entry, is_retry } => self.receive(ctx, entry, Sender::Neighbour { node: from, is_retry }),
            Message::Ack { id, .. } => {
                self.resends.answered(ctx, from, id);
                if self.unacknowledged.remove(&(from, id)).is_some() && self.unacknowledged.is_empty() {
                    ctx.cancel_timer(Resend);
                }
            }
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Resend) {
        for ((neighbour, id), retransmission) in &mut self.unacknowledged {
            let is_due = std::mem::replace(retransmission, Retransmission::Due) == Retransmission::Due
                && self.resends.try_resend(ctx, *neighbour, *id, ctx.options().resend_interval);
            if is_due || ctx.options().mistake == Some(Mistake::EagerResend) {
                ctx.send(*neighbour, Message::Flood { entry: self.delivered[id], is_retry: true });
            }
        }
        ctx.set_timer(Resend, ctx.options().resend_interval);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        self.journal.sync_if_idle(ctx);
        self.deliver_durable_entries(ctx);
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("{{{}}}", list_briefly(self.delivered.values().map(|entry| entry.payload))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.delivered.values().fold(0, |sum: u64, entry| sum.wrapping_add(entry.wire_digest())))
    }
}
