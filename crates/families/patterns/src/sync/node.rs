//! The actor of state synchronisation: a replica of a set of last-writer-wins registers. It forwards updates, and periodically
//! announces its *version* (a digest of the registers) so that peers can repair differences by anti-entropy.

use super::message::{AnnounceVersion, Message, Record, State};
use super::monitor::Fact;
use super::options::{AnnounceTo, Mistake, OnUpdate, Options};
use crate::coordination::tree::Tree;
use quorate::journal::Journal;
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use quorate_engine::SharedContent;
use quorate_engine::trace::list_entries_briefly;
use quorate_epidemic::newest::{self, Entry, NewestEntryMonitor, Timestamp};
use std::collections::VecDeque;

type Ctx<'a> = Context<'a, Node>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    /// The newest durable entry of each register.
    registers: State,
    /// The digest of `registers`. The node announces this digest as its version.
    digest: u64,
    /// Logged entries that are not durable yet. Invariant: each is newer than every earlier entry for its key, whether pending or
    /// in `registers`.
    pending_entries: VecDeque<PendingEntry>,
    durable_record_count: u64,
    journal: Journal,
    /// Number of logged client writes that originated at this node, durable or not.
    own_write_count: u32,
}

/// A log record that is not durable yet, and how to forward its entry afterwards.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingEntry {
    record: Record,
    /// The peer that sent the entry. Forwarding along a tree skips this peer. `None` for a local write.
    from: Option<NodeId>,
    /// Whether to forward the entry. False for entries received through anti-entropy.
    should_forward: bool,
}

/// The kind of message in which entries arrived from a peer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    State,
    Delta,
    Repair,
}

impl Node {
    /// The registers, in ascending order of keys.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.registers.iter().map(|(_, entry)| entry)
    }

    /// The newest entry of a register, durable or not.
    fn newest_entry(&self, key: u32) -> Option<&Entry> {
        let mut pending = self.pending_entries.iter().map(|pending| &pending.record.entry);
        pending.rfind(|entry| entry.key == key).or_else(|| self.registers.get(key))
    }

    /// The highest Lamport time of any entry, durable or not.
    fn highest_lamport_time(&self) -> u64 {
        let pending = self.pending_entries.iter().map(|pending_entry| &pending_entry.record.entry);
        self.entries().chain(pending).map(|entry| entry.lamport_time).max().unwrap_or(0)
    }

    /// Appends an entry to the log. The caller must call `force_log`.
    fn append_entry(&mut self, ctx: &mut Ctx<'_>, pending_entry: PendingEntry) {
        self.journal.append(ctx, pending_entry.record);
        self.pending_entries.push_back(pending_entry);
    }

    /// Forces the log to disk. Entries are applied and forwarded only once they are durable.
    fn force_log(&mut self, ctx: &mut Ctx<'_>) {
        self.journal.request_sync(ctx, ctx.options().group_commit);
        if ctx.options().mistake == Some(Mistake::SendsBeforeSync) {
            self.apply_durable_entries(ctx, self.durable_record_count + self.pending_entries.len() as u64);
        }
    }

    /// Applies and forwards the entries in the first `upto` log records, which are now durable.
    fn apply_durable_entries(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        let mut has_update_to_forward = false;
        while self.durable_record_count < upto
            && let Some(pending_entry) = self.pending_entries.pop_front()
        {
            self.durable_record_count += 1;
            let Record { entry, operation } = pending_entry.record;
            newest::apply_entry(ctx, &mut self.registers, entry, operation);
            ctx.fact(Fact::Stored(entry));
            if let Some(operation) = operation {
                ctx.reply(operation, Response::Done);
            }
            if pending_entry.should_forward {
                has_update_to_forward = true;
                self.forward_delta(ctx, entry, pending_entry.from);
            }
        }
        let digest = self.registers.wire_digest();
        if digest != self.digest {
            self.digest = digest;
            ctx.report_digest(digest);
        }
        // One full-state broadcast covers all the new entries.
        if has_update_to_forward && ctx.options().on_update == OnUpdate::FullState {
            ctx.broadcast(Message::State(SharedContent::new(self.registers.clone())));
        }
    }

    /// Forwards a changed entry if the option `on-update` selects deltas. `from` is the peer that sent the entry, if any.
    fn forward_delta(&self, ctx: &mut Ctx<'_>, entry: Entry, from: Option<NodeId>) {
        let (me, options) = (ctx.node(), ctx.options());
        match options.on_update {
            OnUpdate::Delta if from.is_none() => ctx.broadcast(Message::Delta(entry)),
            OnUpdate::Nothing | OnUpdate::FullState | OnUpdate::Delta => {}
            OnUpdate::Tree => {
                let tree = Tree { node_count: ctx.nodes(), branching: options.branching };
                let receivers = tree.neighbours(me).filter(|neighbour| Some(*neighbour) != from);
                ctx.multicast(receivers, Message::Delta(entry));
            }
        }
    }

    /// Logs each of a peer's entries that is newer than the local entry for its key.
    fn log_newer<'a>(&mut self, ctx: &mut Ctx<'_>, from: NodeId, entries: impl Iterator<Item = &'a Entry>, source: Source) {
        let overwrites_newer = source == Source::Delta && ctx.options().mistake == Some(Mistake::DeltaOverwritesNewer);
        let pending_count_before = self.pending_entries.len();
        for entry in entries {
            let replaces =
                |local: &Entry| local.timestamp() < entry.timestamp() || overwrites_newer && local.write_id != entry.write_id;
            if self.newest_entry(entry.key).is_none_or(replaces) {
                let record = Record { entry: *entry, operation: None };
                self.append_entry(ctx, PendingEntry { record, from: Some(from), should_forward: source != Source::Repair });
            } else if let Some(stored) = self.registers.get(entry.key).filter(|stored| stored.timestamp() > entry.timestamp()) {
                // Tell the simulator that a newer entry has replaced the received entry.
                ctx.report_superseded(entry.write_id, stored.write_id);
            }
        }
        if self.pending_entries.len() > pending_count_before {
            self.force_log(ctx);
        }
    }

    /// Anti-entropy: compares a peer's (key, timestamp) list with the local registers. Sends the entries that are newer locally,
    /// and requests those that are newer at the peer.
    fn handle_compare(&self, ctx: &mut Ctx<'_>, from: NodeId, peer_timestamps: &[(u32, Timestamp)]) {
        let peer_timestamp =
            |key: u32| peer_timestamps.binary_search_by_key(&key, |(key, _)| *key).ok().map(|index| peer_timestamps[index].1);
        let is_newer_locally = |local: &&Entry| peer_timestamp(local.key).is_none_or(|timestamp| timestamp < local.timestamp());
        let entries: Vec<Entry> = self.entries().filter(is_newer_locally).copied().collect();
        let is_newer_at_peer =
            |(key, timestamp): &&(u32, Timestamp)| self.newest_entry(*key).is_none_or(|local| local.timestamp() < *timestamp);
        let requested_keys: Vec<u32> = peer_timestamps.iter().filter(is_newer_at_peer).map(|(key, _)| *key).collect();
        if !entries.is_empty() || !requested_keys.is_empty() {
            ctx.send(from, Message::Repair { entries: SharedContent::new(entries), requested_keys });
        }
    }

    /// Sends the digest of the registers to all peers or to a random one. A peer with a different digest starts anti-entropy.
    fn announce_version(&self, ctx: &mut Ctx<'_>) {
        let version = Message::Version { digest: self.digest, highest_lamport_time: self.highest_lamport_time() };
        let others = ctx.others();
        match ctx.options().announce_to {
            AnnounceTo::All => ctx.broadcast(version),
            AnnounceTo::One if !others.is_empty() => {
                let peer = others.get(ctx.choose(u64::from(others.len())) as u32);
                ctx.send(peer, version);
            }
            AnnounceTo::One | AnnounceTo::Nobody => {}
        }
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = AnnounceVersion;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = NewestEntryMonitor;

    quorate_engine::show_fields!();

    fn summary(&self) -> StateSummary {
        StateSummary::without_role([("registers", self.registers.len() as u64)])
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node { digest: State::default().wire_digest(), ..Node::default() }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.journal = Journal::recovered(records.len());
        self.durable_record_count = records.len() as u64;
        for Record { entry, operation } in records {
            self.own_write_count += u32::from(operation.is_some());
            newest::apply_entry(ctx, &mut self.registers, *entry, *operation);
        }
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted { entries: self.entries().copied().collect(), disk_is_new: ctx.disk_is_new() });
        }
        self.digest = self.registers.wire_digest();
        ctx.report_digest(self.digest);
        if ctx.options().announce_to != AnnounceTo::Nobody {
            // Spread the announcements of all nodes over the interval.
            ctx.set_timer_within(AnnounceVersion, 0, ctx.options().announce_interval - 1);
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            // Fast path: an update causes n(n-1) full-state messages, and nearly all of them contain nothing new.
            Message::State(state) if state.digest() == self.digest => {}
            Message::State(state) => self.log_newer(ctx, from, state.iter().map(|(_, entry)| entry), Source::State),
            Message::Delta(entry) => self.log_newer(ctx, from, [&entry].into_iter(), Source::Delta),
            Message::Version { digest, .. } => {
                if digest != self.digest && ctx.options().mistake != Some(Mistake::NoRepair) {
                    let timestamps = self.entries().map(|entry| (entry.key, entry.timestamp())).collect();
                    ctx.send(from, Message::Compare(SharedContent::new(timestamps)));
                }
            }
            Message::Compare(peer_timestamps) => self.handle_compare(ctx, from, &peer_timestamps),
            Message::Repair { entries, requested_keys } => {
                self.log_newer(ctx, from, entries.iter(), Source::Repair);
                let entries: Vec<Entry> = requested_keys.iter().filter_map(|key| self.registers.get(*key).copied()).collect();
                if !entries.is_empty() {
                    ctx.send(from, Message::Repair { entries: SharedContent::new(entries), requested_keys: Vec::new() });
                }
            }
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: AnnounceVersion) {
        self.announce_version(ctx);
        ctx.set_timer(AnnounceVersion, ctx.options().announce_interval);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Read(key) => ctx.reply(operation, Response::Value(self.registers.get(key).map(|entry| entry.value))),
            Request::Write(key, value) => {
                self.own_write_count += 1;
                let write_id = UpdateId { origin: ctx.node(), number: self.own_write_count };
                let entry = Entry { key, value, lamport_time: self.highest_lamport_time().saturating_add(1), write_id };
                let record = Record { entry, operation: Some(operation) };
                self.append_entry(ctx, PendingEntry { record, from: None, should_forward: true });
                self.force_log(ctx);
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        self.journal.sync_if_idle(ctx);
        self.apply_durable_entries(ctx, upto);
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(list_entries_briefly(self.registers.iter().map(|(key, entry)| (key, entry.value))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.registers.wire_digest())
    }
}
