//! The Plumtree actor.

use super::id_set::IdSet;
use super::message::{Entry, Fact, Measure, Message, Timer};
use super::options::{Mistake, Options};
use super::overlay::{Mode, Overlay};
use super::summary::Digests;
use crate::entry_log::{EntryLog, Record};
use quorate::objects::broadcast::{Request, Response};
use quorate::prelude::*;
use quorate_engine::trace::list_briefly;

/// The most missing ids that a node takes from one range. It asks for the rest after later heartbeats.
const CATCH_UP_IDS_MAX: usize = 4_096;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Node {
    overlay: Overlay,
    /// The entries of the log, durable or not.
    received: ChunkMap<UpdateId, Received>,
    delivered: IdSet,
    digests: Digests,
    own_entry_count: u32,
    /// The ids that were announced and not received. Each has a timeout in `graft_timeouts`.
    missing: ChunkMap<UpdateId, Missing>,
    graft_timeouts: TimerQueue<UpdateId, Timer>,
    log: EntryLog<Entry>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Received {
    entry: Entry,
    /// The neighbour that sent the first copy. `None` for a client, and after a restart.
    parent: Option<NodeId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Missing {
    /// The neighbours that have announced the id, in order.
    announcers: Vec<NodeId>,
    /// How many of them have had their turn.
    tried_count: usize,
}

pub(super) type Ctx<'a> = Context<'a, Node>;

fn digest_of(entry: &Entry) -> u64 {
    (entry.id, entry.payload).wire_digest()
}

fn gossip(entry: Entry) -> Message {
    Message::Gossip(Entry { hops: entry.hops.saturating_add(1), ..entry })
}

impl Node {
    fn store(&mut self, ctx: &mut Ctx<'_>, entry: Entry, parent: Option<NodeId>) {
        self.received.insert(entry.id, Received { entry, parent });
        self.missing.remove(&entry.id);
        self.graft_timeouts.cancel(ctx, entry.id);
        self.log.append(ctx, entry);
    }

    fn deliver(&mut self, ctx: &mut Ctx<'_>, entry: Entry) {
        self.delivered.insert(entry.id);
        self.digests.add(entry.time, digest_of(&entry));
        ctx.report_accepted(entry.operation, entry.id);
    }

    fn forward(&self, ctx: &mut Ctx<'_>, entry: Entry, parent: Option<NodeId>) {
        for peer in ctx.neighbours().iter().filter(|peer| Some(*peer) != parent) {
            match self.overlay.mode(peer) {
                Mode::Eager => ctx.send(peer, gossip(entry)),
                Mode::Lazy => ctx.send(peer, Message::Announce(entry.id)),
                Mode::Down => {}
            }
        }
    }

    fn handle_gossip(&mut self, ctx: &mut Ctx<'_>, from: NodeId, entry: Entry) {
        match self.received.get(&entry.id) {
            None => {
                self.overlay.set(from, Mode::Eager);
                self.store(ctx, entry, Some(from));
            }
            // A second copy on the same link is no sign of a cycle.
            Some(first) if first.parent == Some(from) => {}
            Some(_) => {
                self.overlay.set(from, Mode::Lazy);
                ctx.send(from, Message::Prune);
            }
        }
    }

    fn handle_announcement(&mut self, ctx: &mut Ctx<'_>, from: NodeId, id: UpdateId) {
        let is_ignored = match ctx.options().mistake {
            Some(Mistake::NoGraft) => true,
            Some(Mistake::SkipsGaps) => id.number < self.delivered.highest_number(id.origin),
            _ => false,
        };
        if is_ignored || self.received.contains_key(&id) {
            return;
        }
        let announcers = &mut self.missing.entry(id).or_default().announcers;
        if announcers.is_empty() {
            self.graft_timeouts.set(ctx, id, ctx.options().graft_after);
        }
        if !announcers.contains(&from) {
            announcers.push(from);
        }
    }

    /// Asks the next announcer. After the last, the node forgets the id until a heartbeat shows the gap again.
    fn graft(&mut self, ctx: &mut Ctx<'_>, id: UpdateId) {
        let missing = self.missing.get_mut(&id).expect("only a missing id has a timeout");
        let is_repeat = missing.tried_count > 0;
        while let Some(&peer) = missing.announcers.get(missing.tried_count) {
            missing.tried_count += 1;
            if self.overlay.mode(peer) != Mode::Down {
                self.overlay.set(peer, Mode::Eager);
                ctx.repeating_if(is_repeat, |ctx| ctx.send(peer, Message::Graft(id)));
                return self.graft_timeouts.set(ctx, id, ctx.options().regraft_after);
            }
        }
        self.missing.remove(&id);
    }

    fn send_heartbeats(&mut self, ctx: &mut Ctx<'_>) {
        self.overlay.detect_failures(ctx);
        let summary = self.digests.next_summary();
        for peer in ctx.neighbours().iter() {
            ctx.send(peer, Message::Heartbeat(summary));
        }
        ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat);
    }

    fn delivered_entries(&self) -> impl Iterator<Item = &Entry> {
        self.received.values().map(|received| &received.entry).filter(|entry| self.delivered.contains(entry.id))
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![("announced messages that it lacks", self.missing.len())])
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record<Entry>;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("eager", "The neighbours that get payloads."),
        StateVariable::new("lazy", "The neighbours that get only ids."),
        StateVariable::new("missing", "The messages of which the node has only the id."),
        StateVariable::new("delivered", "By message, the value delivered."),
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Options) -> State {
        State::default()
            .with("eager", Datum::list(self.overlay.peers(Mode::Eager)))
            .with("lazy", Datum::list(self.overlay.peers(Mode::Lazy)))
            .with("missing", Datum::list(self.missing.keys().copied()))
            .with("delivered", Datum::map(self.delivered_entries().map(|entry| (entry.id, entry.payload))))
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node {
            overlay: Overlay::default(),
            received: ChunkMap::new(),
            delivered: IdSet::default(),
            digests: Digests::default(),
            own_entry_count: 0,
            missing: ChunkMap::new(),
            graft_timeouts: TimerQueue::new(Timer::Graft),
            log: EntryLog::default(),
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record<Entry>]) {
        for entry in self.log.recover(ctx, records) {
            self.received.insert(entry.id, Received { entry, parent: None });
            self.deliver(ctx, entry);
        }
        self.own_entry_count = self.delivered.highest_number(ctx.node());
        for peer in ctx.neighbours().iter() {
            self.overlay.set(peer, Mode::Eager);
        }
        ctx.report_digest(self.digests.total());
        ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Broadcast(_) if self.log.has_lost_disk() => ctx.refuse(operation),
            Request::Broadcast(payload) => {
                self.own_entry_count = self.own_entry_count.saturating_add(1);
                let id = UpdateId { origin: ctx.node(), number: self.own_entry_count };
                let time = self.digests.highest_time().saturating_add(1);
                self.store(ctx, Entry { id, operation, payload, time, hops: 0 }, None);
            }
            Request::Read => {
                // A client's retry creates a second entry with the same payload.
                let payloads: ChunkSet<u64> = self.delivered_entries().map(|entry| entry.payload).collect();
                ctx.reply(operation, Response::Delivered(payloads.into_iter().collect()));
            }
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        self.overlay.heard_from(ctx, from);
        match message {
            Message::Gossip(entry) => self.handle_gossip(ctx, from, entry),
            Message::Announce(id) => self.handle_announcement(ctx, from, id),
            Message::Graft(id) => {
                self.overlay.set(from, Mode::Eager);
                if self.delivered.contains(id) {
                    ctx.send(from, gossip(self.received[&id].entry));
                }
            }
            Message::Prune if ctx.options().mistake == Some(Mistake::IgnoresPrune) => {}
            Message::Prune => self.overlay.set(from, Mode::Lazy),
            Message::Heartbeat(summary) if self.digests.matches(summary) => {}
            Message::Heartbeat(_) => ctx.send(from, Message::AskIds),
            Message::AskIds => ctx.send(from, Message::Ids(self.delivered.ranges())),
            Message::Ids(ranges) => {
                let lacking = ranges.into_iter().flat_map(|range| self.delivered.lacking(range).take(CATCH_UP_IDS_MAX));
                for id in Vec::from_iter(lacking) {
                    self.handle_announcement(ctx, from, id);
                }
            }
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Graft => {
                let id = self.graft_timeouts.pop(ctx);
                self.graft(ctx, id);
            }
            Timer::Heartbeat => self.send_heartbeats(ctx),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        for logged in self.log.synced(ctx, upto) {
            let Received { entry, parent } = self.received[&logged.id];
            self.deliver(ctx, entry);
            ctx.report_digest(self.digests.total());
            self.forward(ctx, entry, parent);
            match parent {
                None => ctx.reply(entry.operation, Response::Accepted),
                Some(_) => ctx.observe(Measure::Hops, entry.hops),
            }
        }
    }

    fn reads_clocks(_: &Options) -> bool {
        true
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("{{{}}}", list_briefly(self.delivered_entries().map(|entry| entry.payload))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.delivered_entries().map(digest_of).fold(0, u64::wrapping_add))
    }
}
