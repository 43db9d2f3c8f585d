//! The replicas' disks: appends, forced writes (`fsync`) and disk faults.
//!
//! Forced writes that take time form a queue, and only the completion of the first is scheduled. A change of the disk's speed
//! therefore has to reschedule only that one event. `chain` has the messages that led to an event, and a
//! node's `incarnation` is its crash count.

use super::actions::{report_durable, step};
use super::costs::audit;
use super::stream::WorldEvent;
use super::triggers::NodeAction;
use super::{Deferred, NodeStatus, StepEntry, World};
use crate::base::chain::Chain;
use crate::base::histogram::WaitTimes;
use crate::base::id::NodeId;
use crate::base::latency::{RandomDuration, Sampler};
use crate::base::queue::Key;
use crate::base::random::{Draw, StreamKey};
use crate::base::time::{Nanos, Time};
use crate::base::wire::Wire;
use crate::config::fault::UnsyncedTail;
use crate::config::script::NodeDraw;
use crate::config::setup::Setup;
use crate::devices::disk::reclaim::without_freed;
use crate::devices::disk::{Damage, Disk, DiskLoad, PendingSync, frame_bytes};
use crate::measure::ledger::Observer;
use crate::measure::outcome::{DiskTotals, RunError};
use crate::protocol::actions::CostEvent;
use crate::protocol::actor::Actor;
use crate::world::schedule::{Event, Schedule};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// These constants are hashed into a node's event digest, to distinguish the kinds of disk event.
const SLOWED_MARK: u64 = 32 << 56;
const FILLED_MARK: u64 = 33 << 56;
const FREED_MARK: u64 = 34 << 56;
const CORRUPTED_MARK: u64 = 35 << 56;
const WIPED_MARK: u64 = 36 << 56;

#[derive(Clone, Debug)]
pub(crate) struct DiskStates<R> {
    pub(super) key: StreamKey,
    /// The configured kinds of disk. The first is the default: unlimited and instant.
    kinds: Arc<[DiskKind]>,
    /// One entry per replica. Allocated on first use.
    pub(crate) by_node: Vec<Disk<R>>,
    /// The queueing times of the forced writes that have started or were lost in a crash. `None` if writes take no time.
    waits: Option<WaitTimes>,
    pub(crate) totals: DiskTotals,
    /// When a full disk first stopped each node.
    pub(crate) stops: BTreeMap<NodeId, Time>,
    /// The number of freed records that each node did not get at its last restart. Its actor counts records without them.
    withheld_counts: BTreeMap<NodeId, u64>,
    pub(crate) withheld_total: u64,
    /// The replica whose `disk_full` handler is running.
    node_in_disk_full_handler: Option<NodeId>,
}

#[derive(Debug)]
struct DiskKind {
    sync_latency: Option<Sampler>,
    capacity_bytes: Option<u64>,
}

impl<R: Wire> DiskStates<R> {
    pub(super) fn new(run: &Setup, key: StreamKey) -> DiskStates<R> {
        let mut kinds = vec![DiskKind { sync_latency: None, capacity_bytes: None }];
        let mut by_node = Vec::new();
        for disks in &run.disks {
            by_node.resize_with(run.nodes as usize, || Disk::new(run.settings.usual_value_size()));
            disks.nodes.iter().for_each(|node| by_node[node.index()].kind = kinds.len() as u32);
            kinds.push(DiskKind {
                sync_latency: disks.sync.as_ref().map(RandomDuration::sampler),
                capacity_bytes: disks.capacity_bytes,
            });
        }
        let waits = kinds.iter().any(|kind| kind.sync_latency.is_some()).then(WaitTimes::default);
        DiskStates {
            key,
            kinds: kinds.into(),
            by_node,
            waits,
            totals: DiskTotals::default(),
            stops: BTreeMap::new(),
            withheld_counts: BTreeMap::new(),
            withheld_total: 0,
            node_in_disk_full_handler: None,
        }
    }

    /// The queueing times of all forced writes up to `now`, including writes that are still queued. `None` if they take no time.
    pub(crate) fn waits(&self, now: Time) -> Option<WaitTimes> {
        let mut waits = self.waits.clone()?;
        self.by_node.iter().flat_map(|disk| disk.wait_times(now)).for_each(|wait| waits.record(wait));
        Some(waits)
    }

    pub(crate) fn slowest(&mut self) -> Option<(NodeId, DiskLoad)> {
        let loads = (0..).zip(&mut self.by_node).filter_map(|(node, disk)| Some((NodeId(node), disk.existing_queue()?.load)));
        loads.filter(|(_, load)| load.writes > 0).min_by_key(|(_, load)| Reverse(load.busy.saturating_add(load.waited)))
    }

    /// The time of a forced write on a node's disk at normal speed; `None` if writes take no time.
    pub(crate) fn sync_latency(&self, id: NodeId) -> Option<&Sampler> {
        self.kinds[self.by_node.get(id.index())?.kind as usize].sync_latency.as_ref()
    }

    pub(super) fn withheld_count(&self, id: NodeId) -> u64 {
        self.withheld_counts.get(&id).copied().unwrap_or(0)
    }

    /// A random draw for a fault. Faults use odd counters and forced writes even ones, so that a fault does not change the
    /// durations of writes.
    fn draw_fault(&mut self, id: NodeId) -> Draw {
        let counter = self.by_node[id.index()].next_fault_draw().wrapping_mul(2) | 1;
        Draw(self.key.draw(id.0, counter))
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// The disk of a replica. Creates the disks of all replicas on first use.
    fn disk(&mut self, id: NodeId) -> &mut Disk<A::Record> {
        if self.disks.by_node.is_empty() {
            self.disks.by_node.resize_with(self.nodes.len(), || Disk::new(self.links.value_size));
        }
        &mut self.disks.by_node[id.index()]
    }

    pub(crate) fn set_initial_records(&mut self, id: NodeId, records: Vec<A::Record>) {
        self.disk(id).set_initial_records(records);
    }

    pub(super) fn initial_records(&self, id: NodeId) -> Vec<A::Record> {
        self.disks.by_node.get(id.index()).map_or_else(Vec::new, |disk| disk.records().to_vec())
    }

    pub(super) fn append(&mut self, id: NodeId, chain: Chain, record: A::Record) {
        audit!(self, id, CostEvent::Appended(&record));
        let bytes = frame_bytes(&record, self.links.value_size);
        let kind = self.disk(id).kind;
        let is_limited = |_: &u64| self.run.settings.unlimited_disks_from.is_none_or(|from| self.now < from);
        let capacity = self.disks.kinds[kind as usize].capacity_bytes.filter(is_limited);
        if capacity.is_some() {
            self.reclaim_space(id);
        }
        let disk = self.disk(id);
        let record_number = disk.appended_count();
        if disk.append(record, bytes, capacity) {
            self.disks.totals.records += 1;
            self.disks.totals.bytes += bytes;
            self.recorder.waits(|waits| waits.append(id));
        } else {
            self.handle_full_disk(id, chain, record_number);
        }
    }

    #[cold]
    fn reclaim_space(&mut self, id: NodeId) {
        self.disks.by_node[id.index()].reclaim(|record| A::retention(&self.options, record));
    }

    /// The records from which a node recovers, or `None` if it gets all. A search compares states without knowing what was withheld.
    pub(super) fn withhold_freed(&mut self, id: NodeId, records: &[A::Record]) -> Option<Vec<A::Record>> {
        let is_requested = self.run.settings.withholds_freed_records || self.run.verify;
        self.disks.withheld_counts.remove(&id);
        if !(is_requested && S::TIMED) {
            return None;
        }
        let kept = without_freed(records, |record| A::retention(&self.options, record))?;
        let withheld_count = (records.len() - kept.len()) as u64;
        self.disks.withheld_counts.insert(id, withheld_count);
        self.disks.withheld_total += withheld_count;
        Some(kept)
    }

    /// Handles a record that did not fit on the disk. Discards the handler's remaining effects, which may rely on the record.
    #[cold]
    fn handle_full_disk(&mut self, id: NodeId, chain: Chain, record_number: u64) {
        self.effects.clear();
        self.multicast_recipients.clear();
        self.retries.end_scope();
        self.disks.totals.refused += 1;
        // If the `disk_full` handler itself appends a record that does not fit, crash the node.
        if self.disks.node_in_disk_full_handler.replace(id) == Some(id) {
            self.crash(id);
        } else {
            let from = record_number - self.disks.withheld_count(id);
            self.run_handler(id, chain, |actor, ctx| actor.disk_full(ctx, from));
            self.disks.node_in_disk_full_handler = None;
        }
        if self.nodes[id.index()].status == NodeStatus::Down {
            self.disk(id).record_node_stop();
            self.disks.stops.entry(id).or_insert(self.now);
        }
    }

    /// Requests a forced write of all records appended so far.
    #[inline(never)]
    pub(super) fn sync(&mut self, id: NodeId, chain: Chain) {
        audit!(self, id, CostEvent::Sync);
        let disk = self.disk(id);
        let (upto, draw_index, kind) = (disk.appended_count() as u32, disk.start_sync(), disk.kind);
        let node = &mut self.nodes[id.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(id)) };
        let chain = self.classify_work(chain, None);
        self.emit(WorldEvent::SyncRequested { node: id, records: upto, chain });
        let node = &self.nodes[id.index()];
        let DiskStates { key, kinds, .. } = &self.disks;
        // Exploration chooses which write completes next, so it needs no durations.
        match kinds[kind as usize].sync_latency.as_ref().filter(|_| self.exploration_script.is_none()) {
            None => {
                let key = Key::new(self.now.0, node.rank, sequence);
                let completion = Event::Synced(node.incarnation, upto);
                self.schedule.push_event(key, id, chain, completion);
                self.log_step(|_| StepEntry::Write(id, completion));
            }
            Some(latency) => {
                let drawn = latency.sample(key.draw(id.0, draw_index.wrapping_mul(2)));
                let duration = self.resolve_draw(NodeDraw::Write, id, drawn, 0..=Nanos::MAX);
                let write = PendingSync { upto, chain, sequence, requested_at: self.now, duration };
                if self.disks.by_node[id.index()].queue().push(write) {
                    self.start_write(id);
                }
            }
        }
        self.notify_triggers(id, NodeAction::Sync);
    }

    /// Starts the forced write at the head of the disk's queue, if any.
    #[inline(always)]
    fn start_write(&mut self, id: NodeId) {
        let DiskStates { by_node, waits, .. } = &mut self.disks;
        if let Some(wait) = by_node[id.index()].queue().start_first(self.now) {
            waits.iter_mut().for_each(|waits| waits.record(wait));
            self.schedule_write(id);
        }
    }

    /// Schedules the completion of the forced write in progress, if any.
    #[inline]
    fn schedule_write(&mut self, id: NodeId) {
        let Some((write, end)) = self.disks.by_node[id.index()].queue().current() else { return };
        let node = &self.nodes[id.index()];
        let key = Key::new(end.0, node.rank, write.sequence);
        self.schedule.push_event(key, id, write.chain, Event::Synced(node.incarnation, write.upto));
    }

    /// Handles the completion of a forced write, unless the node has crashed since. A paused node is notified when it resumes.
    #[inline(never)]
    pub(super) fn complete_write(&mut self, id: NodeId, mut chain: Chain, incarnation: u16, mut upto: u32) {
        if self.nodes[id.index()].incarnation != incarnation {
            return;
        }
        let mut requested_at = self.now;
        if let Some(queue) = self.disks.by_node[id.index()].existing_queue().filter(|_| self.exploration_script.is_none()) {
            // If no write ends now, this event is stale: the disk's speed has changed since it was scheduled.
            let Some(write) = queue.finish(self.now) else { return };
            (chain, upto, requested_at) = (write.chain, write.upto, write.requested_at);
            self.start_write(id);
        }
        let chain = self.recorder.link_sync(chain, id);
        self.emit(WorldEvent::SyncCompleted { node: id, requested_at });
        let disk = &mut self.disks.by_node[id.index()];
        let durable_before = disk.durable_count();
        disk.complete_sync(u64::from(upto));
        let violations =
            report_durable(&mut self.monitor, &mut self.actions, &step!(self, id), disk.durable_since(durable_before));
        self.record_new_violations(id, violations);
        if self.audits_costs() {
            for record in &self.disks.by_node[id.index()].durable_since(durable_before).to_vec() {
                audit!(self, id, CostEvent::Durable(record));
            }
        }
        self.notify_triggers(id, NodeAction::Synced);
        if self.nodes[id.index()].status == NodeStatus::Paused {
            let event = Event::Synced(incarnation, upto);
            return self.deferred.entry(id).or_default().push(Deferred::Event(event, chain));
        }
        self.notify_synced(id, chain, incarnation, upto);
    }

    /// Tells the actor that its first `upto` records are durable, unless the node has crashed since it requested the write.
    #[inline]
    pub(super) fn notify_synced(&mut self, id: NodeId, chain: Chain, incarnation: u16, upto: u32) {
        if self.nodes[id.index()].incarnation == incarnation {
            self.emit(WorldEvent::SyncNotified { node: id, records: upto });
            let upto = u64::from(upto) - self.disks.withheld_count(id);
            self.run_handler(id, chain, |actor, ctx| actor.synced(ctx, upto));
        }
    }

    /// Discards the unsynced records after a crash. With [`UnsyncedTail::Torn`], a random prefix of their bytes survives.
    pub(super) fn crash_disk(&mut self, id: NodeId, tail: UnsyncedTail, fault: Option<usize>) {
        let Some(disk) = self.disks.by_node.get(id.index()) else { return };
        let torn_bytes_max = if tail == UnsyncedTail::Torn { disk.unsynced_bytes() } else { 0 };
        let kept_bytes = if torn_bytes_max > 0 { self.disks.draw_fault(id).below(torn_bytes_max + 1) } else { 0 };
        if let DiskStates { by_node, waits: Some(waits), .. } = &mut self.disks {
            by_node[id.index()].wait_times(self.now).for_each(|wait| waits.record(wait));
        }
        let disk = &mut self.disks.by_node[id.index()];
        let durable_before = disk.durable_count();
        let (lost, interrupted) = disk.crash(kept_bytes, fault);
        let violations =
            report_durable(&mut self.monitor, &mut self.actions, &step!(self, id), disk.durable_since(durable_before));
        self.record_new_violations(id, violations);
        self.disks.totals.writes_cut += interrupted;
        self.record_lost_records(lost, fault);
    }

    /// Counts lost records, and attributes them to the fault that caused the loss.
    fn record_lost_records(&mut self, lost: u64, fault_index: Option<usize>) {
        self.disks.totals.records_lost += lost;
        if let Some(fault) = fault_index {
            self.fault_records[fault].records_lost += lost;
        }
    }

    /// Cuts the log down to its readable records. Returns (damage found, whether the disk was replaced since the last start).
    pub(super) fn read_disk(&mut self, id: NodeId) -> (Option<Damage>, bool) {
        audit!(self, id, CostEvent::Restart);
        let Some(disk) = self.disks.by_node.get_mut(id.index()) else {
            self.actions.note_restart(&step!(self, id), 0);
            return (None, false);
        };
        let report = disk.recover();
        let (record_count, is_new) = (disk.records().len(), disk.is_new_at_start());
        self.actions.note_restart(&step!(self, id), record_count);
        self.disks.totals.torn += report.torn;
        self.disks.totals.corrupt += report.corrupt;
        self.record_lost_records(report.lost, report.fault);
        (report.damage, is_new)
    }

    /// Lends a node's log to `read`, which must not use the disk. A copy would take as long as most recoveries.
    pub(super) fn lend_records<R>(&mut self, id: NodeId, read: impl FnOnce(&mut Self, &[A::Record]) -> R) -> R {
        let mut records = Vec::new();
        let swap = |world: &mut Self, records: &mut Vec<A::Record>| {
            world.disks.by_node.get_mut(id.index()).into_iter().for_each(|disk| disk.swap_records(records));
        };
        swap(self, &mut records);
        let result = read(self, &records);
        swap(self, &mut records);
        result
    }

    /// Flips random bits on a disk. Returns whether it flipped any.
    pub(super) fn corrupt_disk(&mut self, id: NodeId, bit_count: u32, fault: usize) -> bool {
        let slot_ends = self.disk(id).slot_ends();
        let Some(&size_bytes) = slot_ends.last() else { return false };
        for _ in 0..bit_count {
            let bit = self.disks.draw_fault(id).below(size_bytes * 8);
            self.disk(id).flip_bit(bit, &slot_ends, Some(fault));
        }
        self.disks.totals.bits_flipped += u64::from(bit_count);
        self.add_to_digest(id, CORRUPTED_MARK | u64::from(bit_count));
        bit_count > 0
    }

    /// Erases a disk. Returns whether the disk held any data. A running node does not notice.
    pub(super) fn wipe_disk(&mut self, id: NodeId, fault: Option<usize>) -> bool {
        // A running node will still be told that its pending writes are durable, so tell the monitor the same.
        let durable_count = self.disk(id).durable_count();
        let pending = &self.disks.by_node[id.index()].records()[durable_count..];
        let violations = report_durable(&mut self.monitor, &mut self.actions, &step!(self, id), pending);
        self.record_new_violations(id, violations);
        let Some(lost) = self.disk(id).wipe() else { return false };
        self.disks.totals.wiped += 1;
        self.record_lost_records(lost, fault);
        self.add_to_digest(id, WIPED_MARK);
        true
    }

    /// Installs a new, empty disk when a node leaves or joins.
    pub(super) fn replace_disk(&mut self, id: NodeId, fault: Option<usize>) {
        if !self.disks.by_node.is_empty() {
            self.wipe_disk(id, fault);
            self.disk(id).replace();
        }
    }

    /// Scales write durations by `permille` / 1000, even for the write in progress. Returns whether the speed changed.
    pub(super) fn slow_disk(&mut self, id: NodeId, permille: u32) -> bool {
        let (now, kind) = (self.now, self.disk(id).kind);
        let changed = self.disks.kinds[kind as usize].sync_latency.is_some() && self.disk(id).queue().set_slowdown(now, permille);
        if changed {
            self.schedule_write(id);
            self.add_to_digest(id, SLOWED_MARK | u64::from(permille));
        }
        changed
    }

    /// Fills a disk. Returns `false` if it was already full.
    pub(super) fn fill_disk(&mut self, id: NodeId) -> bool {
        let had_room = self.disk(id).fill_up();
        if had_room {
            self.add_to_digest(id, FILLED_MARK);
        }
        had_room
    }

    /// Frees space on a full disk, and restarts the node if the full disk had stopped it. Returns whether the disk was full.
    pub(super) fn free_disk(&mut self, id: NodeId) -> bool {
        let had_stopped = self.disk(id).cancel_restart();
        let was_full = self.disk(id).free_space() || had_stopped;
        if was_full {
            self.add_to_digest(id, FREED_MARK);
        }
        if had_stopped {
            self.restart(id);
        }
        was_full
    }

    /// Cancels the automatic restart of a node that halted on a full disk. Returns whether a restart was pending.
    pub(super) fn cancel_disk_restart(&mut self, id: NodeId) -> bool {
        self.disks.by_node.get_mut(id.index()).is_some_and(Disk::cancel_restart)
    }
}
