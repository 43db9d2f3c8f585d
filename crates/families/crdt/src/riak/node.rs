//! A Riak node, which coordinates client requests and stores the counters of its *vnodes* (virtual nodes, each a replica
//! of some keys). A key's *preference list* names the nodes that store the key. A *put* is an increment, and a *get* is a read.

use super::message::{Call, Message, Record, Request, Response, Tick};
use super::monitor::{CounterMonitor, Fact};
use super::options::{Mistake, Options};
use crate::types::{Crdt, CrdtConfig, Origin, PnCounter, Tally};
use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;
use quorate::serial::Serial;
use quorate_engine::collections::Entry;

type Ctx<'a> = Context<'a, RiakNode>;

/// A physical node. The counters of all its vnodes share one map.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RiakNode {
    /// Identifies this node's entry in every counter. The id includes a generation, which changes when the node loses its disk.
    actor_id: Origin,
    /// The counters by key. Only durable changes are applied to these counters.
    pub(super) counters: ChunkMap<u32, PnCounter>,
    /// The ids of the client requests in the log, for deduplicating retries.
    logged_request_ids: ChunkSet<OpId>,
    journal: Journal,
    /// Changes that take effect when their records are durable.
    awaiting_sync: SyncQueue<LoggedChange>,
    /// Increments that have not reached the write quorum yet, by request id.
    pending_puts: ChunkMap<OpId, PendingPut>,
    /// Reads that are still waiting for some vnode, by read number.
    pending_gets: ChunkMap<u32, PendingGet>,
    read_numbers: Serial<16>,
    /// Increments forwarded to another node and not yet acknowledged, as `(key, amount)`.
    pending_forwards: ChunkMap<OpId, (u32, i64)>,
    /// The latest generation that each peer has reported. A missing entry means generation 0.
    peer_generations: ChunkMap<NodeId, u8>,
    resends: Resends<Call>,
}

/// A logged change that is applied and acknowledged once its record is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum LoggedChange {
    /// A client's increment. `is_new` is false for a retry, which is acknowledged but not applied again.
    Increment { request_id: OpId, key: u32, amount: i64, is_new: bool, requester: Requester },
    /// A counter from another vnode. `reply_to` holds the sender and the request id if the sender expects an acknowledgement.
    Merged { key: u32, counter: PnCounter, reply_to: Option<(NodeId, OpId)> },
}

/// Where an increment came from, and therefore where its acknowledgement goes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Requester {
    Client,
    Node(NodeId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingPut {
    key: u32,
    /// The nodes that have the increment on disk.
    stored_on: ChunkSet<NodeId>,
    requester: Requester,
}

/// A read in progress. The entry outlives the response to the client, because read repair needs the states of all vnodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingGet {
    request_id: OpId,
    key: u32,
    /// The counters received so far, by vnode, including the coordinator's own counter if it is in the preference list.
    replies: ChunkMap<NodeId, PnCounter>,
    has_responded: bool,
}

impl RiakNode {
    pub fn counter(&self, key: u32) -> PnCounter {
        self.counters.get(&key).cloned().unwrap_or_default()
    }

    /// Handles a client's increment locally if this node is in the key's preference list, and forwards it otherwise.
    fn start_put(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, key: u32, amount: i64) {
        if ctx.options().stores(ctx.node(), key) {
            return self.log_increment(ctx, request_id, key, amount, Requester::Client);
        }
        let is_repeat = self.pending_forwards.insert(request_id, (key, amount)).is_some();
        ctx.repeating_if(is_repeat, |ctx| self.forward(ctx, request_id, key, amount));
        self.note_sent(ctx, &[ctx.options().forward_target(request_id, key)], Call::Forward(request_id));
    }

    fn note_sent(&mut self, ctx: &mut Ctx<'_>, peers: &[NodeId], call: Call) {
        peers.iter().for_each(|peer| self.resends.sent(ctx, *peer, call, ctx.options().anti_entropy_interval));
    }

    fn forward(&self, ctx: &mut Ctx<'_>, request_id: OpId, key: u32, amount: i64) {
        let target = ctx.options().forward_target(request_id, key);
        let generation = self.peer_generations.get(&target).copied().unwrap_or(0);
        ctx.send(target, Message::Forward { request_id, key, amount, generation });
    }

    /// Logs an increment unless it is a duplicate. The increment is applied and replicated once it is durable.
    fn log_increment(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, key: u32, amount: i64, requester: Requester) {
        let is_new = self.logged_request_ids.insert(request_id);
        if is_new {
            self.journal.append(ctx, Record::Increment { request_id, key, amount, generation: self.actor_id.generation });
        }
        self.apply_once_durable(ctx, LoggedChange::Increment { request_id, key, amount, is_new, requester });
    }

    /// Logs a received counter. Once the record is durable, merges the counter and acknowledges the request in `reply_to`.
    fn log_merge(&mut self, ctx: &mut Ctx<'_>, key: u32, counter: PnCounter, reply_to: Option<(NodeId, OpId)>) {
        let current = self.counter(key);
        if join_counters(&current, &counter) != current {
            self.journal.append(ctx, Record::Merged(key, counter.clone()));
        }
        self.apply_once_durable(ctx, LoggedChange::Merged { key, counter, reply_to });
    }

    fn apply_once_durable(&mut self, ctx: &mut Ctx<'_>, change: LoggedChange) {
        self.awaiting_sync.push(&self.journal, change);
        self.journal.sync_if_idle(ctx);
        self.apply_durable_changes(ctx);
    }

    /// Applies and acknowledges the changes whose log records have become durable.
    fn apply_durable_changes(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(change) = self.awaiting_sync.pop_durable(&self.journal) {
            match change {
                LoggedChange::Increment { request_id, key, amount, is_new, requester } => {
                    if is_new {
                        self.add_to_own_entry(key, amount);
                        let tally = self.counter(key).tally(self.actor_id);
                        ctx.fact(Fact::Incremented { request_id, key, amount, actor: self.actor_id, tally });
                    }
                    ctx.repeating_if(!is_new, |ctx| self.replicate(ctx, request_id, key, requester));
                }
                LoggedChange::Merged { key, counter, reply_to } => {
                    self.apply_merge(ctx, key, &counter);
                    if let Some((from, request_id)) = reply_to {
                        ctx.send(from, Message::Stored(request_id));
                    }
                }
            }
        }
    }

    fn add_to_own_entry(&mut self, key: u32, amount: i64) {
        // `apply` takes an operation id (dot), but a counter uses only the id's actor, so the sequence number 0 is a dummy.
        self.counters.entry(key).or_default().apply(&CrdtConfig::default(), self.actor_id.dot(0), &amount);
    }

    /// Merges a counter whose log record is durable, and reports the changed entries to the monitor.
    fn apply_merge(&mut self, ctx: &mut Ctx<'_>, key: u32, counter: &PnCounter) {
        let current = self.counter(key);
        let joined = join_counters(&current, counter);
        let is_changed = |(actor, tally): &(Origin, Tally)| current.tally(*actor) != *tally;
        let changed: Vec<(Origin, Tally)> = joined.tallies().map(|(actor, tally)| (actor, *tally)).filter(is_changed).collect();
        if !changed.is_empty() {
            ctx.fact(Fact::Merged { key, changed_entries: changed });
            self.counters.insert(key, joined);
        }
    }

    /// Sends the counter to the other vnodes of the preference list, and starts waiting for the write quorum.
    fn replicate(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, key: u32, requester: Requester) {
        let (this_node, options) = (ctx.node(), ctx.options());
        let needs_acknowledgements = options.write_quorum > 1;
        let message = Message::Store(key, self.counter(key), needs_acknowledgements.then_some(request_id));
        let peers = other_vnodes(ctx, key);
        if needs_acknowledgements {
            self.note_sent(ctx, &peers, Call::Store(request_id));
        }
        ctx.multicast(peers, message);
        self.pending_puts.insert(request_id, PendingPut { key, stored_on: ChunkSet::from([this_node]), requester });
        self.try_complete_put(ctx, request_id);
    }

    /// Acknowledges an increment if a write quorum of vnodes has stored it.
    fn try_complete_put(&mut self, ctx: &mut Ctx<'_>, request_id: OpId) {
        let Entry::Occupied(put) = self.pending_puts.entry(request_id) else { return };
        if put.get().stored_on.len() >= ctx.options().write_quorum as usize {
            match put.remove().requester {
                Requester::Client => ctx.reply(request_id, Response::Done),
                Requester::Node(node) => ctx.send(node, Message::ForwardReply(request_id)),
            }
        }
    }

    /// Starts a read by requesting the counter from all vnodes of the preference list.
    fn start_get(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, key: u32) {
        let (this_node, read_number) = (ctx.node(), self.read_numbers.next(ctx, "numbers for reads"));
        let mut preference_list = ctx.options().preference_list(key);
        let replies = preference_list.contains(&this_node).then(|| (this_node, self.counter(key))).into_iter().collect();
        preference_list.retain(|node| *node != this_node);
        self.note_sent(ctx, &preference_list, Call::Get(read_number));
        ctx.multicast(preference_list, Message::Get { read_number, key });
        self.pending_gets.insert(read_number, PendingGet { request_id, key, replies, has_responded: false });
        self.try_complete_get(ctx, read_number);
    }

    /// Responds to the client once a read quorum has answered, and performs read repair once all vnodes have answered.
    fn try_complete_get(&mut self, ctx: &mut Ctx<'_>, read_number: u32) {
        let options = ctx.options();
        let Some(get) = self.pending_gets.get_mut(&read_number) else { return };
        let joined = get.replies.values().fold(PnCounter::default(), |all, counter| join_counters(&all, counter));
        if !get.has_responded && get.replies.len() >= options.read_quorum as usize {
            get.has_responded = true;
            ctx.reply(get.request_id, Response::Value(joined.sum()));
        }
        if get.replies.len() < options.preference_list(get.key).len() {
            return;
        }
        let Some(get) = self.pending_gets.remove(&read_number) else { return };
        let repairs_all = ctx.options().mistake == Some(Mistake::RepairsAll);
        for (node, _) in get.replies.into_iter().filter(|(_, counter)| repairs_all || *counter != joined) {
            ctx.fact(Fact::Repaired { key: get.key, vnode: node });
            if node == ctx.node() {
                self.log_merge(ctx, get.key, joined.clone(), None);
            } else {
                ctx.send(node, Message::Store(get.key, joined.clone(), None));
            }
        }
    }

    /// `(key, digest of our counter)` for each key that `peer` also stores.
    fn shared_digests(&self, ctx: &Ctx<'_>, peer: NodeId) -> Vec<(u32, u64)> {
        let shared = self.counters.iter().filter(|(key, _)| ctx.options().stores(peer, **key));
        shared.map(|(key, counter)| (*key, counter.wire_digest())).collect()
    }

    /// Anti-entropy: compares a peer's digests with the local digests, and sends the peer each counter that differs.
    fn handle_digests(&mut self, ctx: &mut Ctx<'_>, from: NodeId, theirs: Vec<(u32, u64)>) {
        let (ours, theirs) = (ChunkSet::from_iter(self.shared_digests(ctx, from)), ChunkSet::from_iter(theirs));
        let differing: ChunkSet<u32> = ours.difference(&theirs).chain(theirs.difference(&ours)).map(|(key, _)| *key).collect();
        for key in differing {
            ctx.send(from, Message::Exchange(key, self.counter(key)));
        }
    }

    /// Retransmits unanswered requests. A read whose client already has a response is dropped instead, and skips read repair.
    fn retransmit(&mut self, ctx: &mut Ctx<'_>) {
        let interval = ctx.options().anti_entropy_interval;
        self.pending_gets.retain(|_, get| !get.has_responded);
        self.resends.retain(|_, call| match call {
            Call::Forward(request_id) => self.pending_forwards.contains_key(&request_id),
            Call::Store(request_id) => self.pending_puts.contains_key(&request_id),
            Call::Get(read_number) => self.pending_gets.contains_key(&read_number),
        });
        for (&read_number, get) in &self.pending_gets {
            let mut overdue = other_vnodes(ctx, get.key);
            overdue.retain(|node| {
                !get.replies.contains_key(node) && self.resends.try_resend(ctx, *node, Call::Get(read_number), interval)
            });
            ctx.multicast(overdue, Message::Get { read_number, key: get.key });
        }
        for (&request_id, put) in &self.pending_puts {
            let mut overdue = other_vnodes(ctx, put.key);
            overdue.retain(|node| {
                !put.stored_on.contains(node) && self.resends.try_resend(ctx, *node, Call::Store(request_id), interval)
            });
            ctx.multicast(overdue, Message::Store(put.key, self.counter(put.key), Some(request_id)));
        }
        for (&request_id, &(key, amount)) in &self.pending_forwards {
            if self.resends.try_resend(ctx, ctx.options().forward_target(request_id, key), Call::Forward(request_id), interval) {
                self.forward(ctx, request_id, key, amount);
            }
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("open writes", self.pending_puts.len() + self.pending_forwards.len()),
            ("open reads", self.pending_gets.len()),
        ])
    }
}

fn other_vnodes(ctx: &Ctx<'_>, key: u32) -> Vec<NodeId> {
    ctx.options().preference_list(key).into_iter().filter(|node| *node != ctx.node()).collect()
}

pub(super) fn join_counters(ours: &PnCounter, theirs: &PnCounter) -> PnCounter {
    ours.merged(&CrdtConfig::default(), theirs)
}

impl Actor for RiakNode {
    type Options = Options;
    type Message = Message;
    type Timer = Tick;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = CounterMonitor;

    const RULES: Rules<Self> = super::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[StateVariable::new("value", "By key, the value of its counter at this replica.")];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default().with("value", Datum::map(self.counters.iter().map(|(key, counter)| (*key, counter.sum()))))
    }

    fn summary(&self) -> StateSummary {
        let values = [("increments", self.logged_request_ids.len() as u64), ("unfinished", self.pending_puts.len() as u64)];
        StateSummary::without_role(values)
    }

    fn new(node: NodeId, _: u32, _: &Options) -> RiakNode {
        RiakNode {
            actor_id: Origin::initial(node),
            counters: ChunkMap::new(),
            logged_request_ids: ChunkSet::new(),
            journal: Journal::recovered(0),
            awaiting_sync: SyncQueue::default(),
            pending_puts: ChunkMap::new(),
            pending_gets: ChunkMap::new(),
            read_numbers: Serial::default(),
            pending_forwards: ChunkMap::new(),
            peer_generations: ChunkMap::new(),
            resends: Resends::default(),
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    /// A replacement disk may contain the tail of the lost disk's log. The node keeps those increments under their old actor id,
    /// and counts new increments under a new id.
    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.journal = Journal::recovered(records.len());
        for record in records {
            match record {
                Record::Increment { request_id, key, amount, generation } => {
                    // The `Generation` record may have been lost, so every increment also records its generation.
                    self.actor_id.generation = *generation;
                    self.logged_request_ids.insert(*request_id);
                    self.add_to_own_entry(*key, *amount);
                }
                Record::Merged(key, counter) => self.counters.entry(*key).or_default().merge(&CrdtConfig::default(), counter),
                Record::Generation(generation) => self.actor_id.generation = *generation,
            }
        }
        if ctx.disk_is_new() {
            ctx.fact(Fact::LostDisk);
            if ctx.options().mistake != Some(Mistake::ActorIdReuse) {
                self.actor_id.generation = crate::generations::unused_generation(ctx);
                self.journal.append(ctx, Record::Generation(self.actor_id.generation));
                self.journal.sync_if_idle(ctx);
            }
        }
        ctx.set_timer_within(Tick, 0, ctx.options().anti_entropy_interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if let Some(call) = message.answered_call() {
            self.resends.answered(ctx, from, call);
        }
        match message {
            Message::Forward { request_id, key, amount, generation } if generation == self.actor_id.generation => {
                self.log_increment(ctx, request_id, key, amount, Requester::Node(from));
            }
            Message::Forward { .. } => ctx.send(from, Message::StaleGeneration(self.actor_id.generation)),
            Message::ForwardReply(request_id) => {
                if self.pending_forwards.remove(&request_id).is_some() {
                    ctx.reply(request_id, Response::Done);
                }
            }
            Message::StaleGeneration(generation) => {
                // The peer may have counted the forwarded increments before losing its disk, so a retry could count them twice.
                // Drop them without replying to the clients.
                self.peer_generations.insert(from, generation);
                let options = ctx.options();
                self.pending_forwards.retain(|request_id, (key, _)| options.forward_target(*request_id, *key) != from);
            }
            Message::Store(key, counter, request_id) => self.log_merge(ctx, key, counter, Some(from).zip(request_id)),
            Message::Stored(request_id) => {
                if let Some(put) = self.pending_puts.get_mut(&request_id) {
                    put.stored_on.insert(from);
                }
                self.try_complete_put(ctx, request_id);
            }
            Message::Get { read_number, key } => ctx.send(from, Message::GetReply { read_number, counter: self.counter(key) }),
            Message::GetReply { read_number, counter } => {
                if let Some(get) = self.pending_gets.get_mut(&read_number) {
                    get.replies.insert(from, counter);
                }
                self.try_complete_get(ctx, read_number);
            }
            Message::Digests(theirs) => self.handle_digests(ctx, from, theirs),
            Message::Exchange(key, theirs) => {
                let joined = join_counters(&self.counter(key), &theirs);
                if joined != theirs {
                    ctx.send(from, Message::Store(key, joined, None));
                }
                self.log_merge(ctx, key, theirs, None);
            }
        }
    }

    /// Starts an anti-entropy exchange with a random peer, and retransmits unanswered requests.
    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Tick) {
        let others = ctx.others();
        if !others.is_empty() {
            let peer = others.get(ctx.choose(u64::from(others.len())) as u32);
            ctx.send(peer, Message::Digests(self.shared_digests(ctx, peer)));
        }
        ctx.repeating(|ctx| self.retransmit(ctx));
        ctx.set_timer(Tick, ctx.options().anti_entropy_interval);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, request: Request) {
        match request {
            Request::Add { key, amount } => self.start_put(ctx, request_id, key, amount),
            Request::Read(key) => self.start_get(ctx, request_id, key),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, durable_count: u64) {
        self.journal.synced(durable_count);
        self.apply_durable_changes(ctx);
        self.journal.sync_if_idle(ctx);
    }
}
