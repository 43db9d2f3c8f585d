//! The versions of the keys that a node owns. An answer that reveals a version waits until the version is durable, and until its
//! timestamp has passed. The two waits overlap.

use super::actor::Ctx;
use super::message::{Fact, Measure, Message, Timer, Version};
use super::options::{Mistake, Settings, Uncertainty};
use crate::estimate::Interval;
use crate::ns::Ns;
use quorate::journal::Journal;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Shard {
    journal: Journal,
    log: Vec<Version>,
    /// The indices in `log` of each key's versions. Their timestamps never decrease.
    by_key: ChunkMap<u32, Vec<usize>>,
    by_operation: ChunkMap<OpId, usize>,
    highest_stamp: Option<Ns>,
    /// Every read sees the versions up to this timestamp, which a bad clock may have put in the future.
    read_floor: Option<Ns>,
    /// Answers with their recipients, by the index of the version that they reveal.
    awaiting_disk: ChunkSet<(usize, NodeId, Message)>,
    /// The same, by its timestamp.
    awaiting_clock: ChunkSet<(Ns, NodeId, Message)>,
    /// The monotonic time at which each unacknowledged write was stamped.
    stamped_at: ChunkMap<OpId, Ns>,
}

/// The timestamp of an operation that begins `now`.
pub(super) fn choose_stamp(settings: &Settings, now: Interval) -> Ns {
    if settings.uncertainty == Uncertainty::CommitWait { now.latest() } else { now.time }
}

impl Shard {
    pub(super) fn recovered(records: &[Version]) -> Shard {
        let mut shard = Shard { journal: Journal::recovered(records.len()), ..Shard::default() };
        records.iter().for_each(|version| shard.insert(*version));
        shard
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.awaiting_clock.is_empty()
    }

    pub(super) fn raise_read_floor(&mut self) {
        self.read_floor = self.highest_stamp;
    }

    pub(super) fn write(&mut self, ctx: &mut Ctx<'_>, now: Interval, gateway: NodeId, operation: OpId, key: u32, value: u64) {
        if !self.by_operation.contains_key(&operation) {
            let stamp = choose_stamp(ctx.options(), now);
            let stamp = self.versions_of(key).last().map_or(stamp, |newest| stamp.max(self.log[*newest].stamp));
            let version = Version { key, value, stamp, earliest: now.earliest(), operation };
            ctx.fact(Fact::Stamped { value, stamp });
            self.insert(version);
            self.stamped_at.insert(operation, Ns::monotonic(ctx));
            self.journal.append(ctx, version);
            self.journal.sync_if_idle(ctx);
        }
        let index = self.by_operation[&operation];
        self.awaiting_disk.insert((index, gateway, Message::Written { stamp: self.log[index].stamp, operation }));
    }

    pub(super) fn read(&mut self, ctx: &mut Ctx<'_>, gateway: NodeId, operation: OpId, key: u32, stamp: Ns, latest: Ns) {
        let (settings, versions) = (ctx.options(), self.versions_of(key));
        let stamp = self.read_floor.map_or(stamp, |floor| floor.max(stamp));
        let (visible, later) = versions.split_at(versions.partition_point(|index| self.log[*index].stamp <= stamp));
        if settings.uncertainty == Uncertainty::ReadRestart
            && settings.mistake != Some(Mistake::ReadNoUncertainty)
            && let Some(uncertain) = later.iter().map(|index| &self.log[*index]).rfind(|version| version.earliest <= latest)
        {
            return ctx.send(gateway, Message::Uncertain { stamp: uncertain.stamp, operation });
        }
        let Some(&index) = visible.last() else { return ctx.send(gateway, Message::Found { value: None, operation }) };
        self.awaiting_disk.insert((index, gateway, Message::Found { value: Some(self.log[index].value), operation }));
    }

    pub(super) fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        self.journal.sync_if_idle(ctx);
    }

    pub(super) fn has_answers(&self) -> bool {
        self.is_waiting() || !self.awaiting_disk.is_empty()
    }

    /// Sends the answers whose waits are over.
    pub(super) fn release(&mut self, ctx: &mut Ctx<'_>, now: Interval) {
        self.release_durable(ctx);
        let passed = if ctx.options().mistake == Some(Mistake::HalfWait) { now.time } else { now.earliest() };
        while let Some(&(stamp, gateway, answer)) = self.awaiting_clock.first() {
            if stamp >= passed {
                // The timer only prompts a new look at the clock, which may jump in the meantime.
                return ctx.set_timer(Timer::WaitOver, (stamp - passed).0.unsigned_abs() + 1);
            }
            self.awaiting_clock.pop_first();
            self.send(ctx, gateway, answer);
        }
    }

    fn release_durable(&mut self, ctx: &mut Ctx<'_>) {
        let Settings { uncertainty, mistake, .. } = *ctx.options();
        while let Some(&(index, gateway, answer)) = self.awaiting_disk.first()
            && (self.journal.durable_count() > index as u64 || mistake == Some(Mistake::AnswerBeforeSync))
        {
            self.awaiting_disk.pop_first();
            let skips_wait = mistake == Some(Mistake::ReadDuringWait) && matches!(answer, Message::Found { .. });
            if uncertainty == Uncertainty::CommitWait && !skips_wait {
                self.awaiting_clock.insert((self.log[index].stamp, gateway, answer));
            } else {
                self.send(ctx, gateway, answer);
            }
        }
    }

    fn send(&mut self, ctx: &mut Ctx<'_>, gateway: NodeId, answer: Message) {
        if let Message::Written { operation, .. } = answer
            && let Some(stamped_at) = self.stamped_at.remove(&operation)
        {
            let waited = Ns::monotonic(ctx) - stamped_at;
            ctx.observe(Measure::CommitWait, waited.0);
        }
        ctx.send(gateway, answer);
    }

    fn versions_of(&self, key: u32) -> &[usize] {
        self.by_key.get(&key).map_or(&[], Vec::as_slice)
    }

    fn insert(&mut self, version: Version) {
        self.by_key.entry(version.key).or_default().push(self.log.len());
        self.by_operation.insert(version.operation, self.log.len());
        self.highest_stamp = self.highest_stamp.max(Some(version.stamp));
        self.log.push(version);
    }
}
