//! A server: its copies, its routes, and its part as a backup of other primaries.

use super::chunk::{Config, Configs, Member, Replica, Segment};
use super::messages::{Message, Record, RoundId, Timer};
use super::options::Restore;
use super::primary::Primary;
use super::{CONTROLLER, Ctx, Mistake};
use quorate::lost_disk::is_disk_lost;
use quorate::objects::register::Response;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Server {
    pub(super) disk: u32,
    pub(super) replicas: ChunkMap<u32, Replica>,
    pub(super) routes: Configs,
    /// The routes include all decisions up to this epoch.
    routes_epoch: u32,
    pub(super) primaries: ChunkMap<u32, Primary>,
    pub(super) round_count: u32,
    pub(super) outbox: Outbox<Message, Response>,
}

impl Server {
    fn apply(&mut self, record: &Record) {
        match record {
            Record::NewDisk(disk) => (self.disk, self.replicas) = (*disk, ChunkMap::new()),
            Record::Joined(config, log) => {
                self.routes.update(config);
                let replica = self.replicas.entry(config.chunk).or_default();
                if let Some(log) = log {
                    *replica = Replica::default();
                    replica.extend(log);
                }
                replica.epoch = config.epoch;
            }
            Record::Writes(chunk, writes) => self.replicas.entry(*chunk).or_default().extend(writes),
            Record::Decided(_) | Record::Activated(_) => {}
        }
    }

    pub(super) fn write(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        self.apply(&record);
        self.outbox.append(ctx, record);
    }

    pub(super) fn member(&self, ctx: &Ctx<'_>) -> Member {
        Member { node: ctx.node(), disk: self.disk }
    }

    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        records.iter().for_each(|record| self.apply(record));
        self.outbox = Outbox::recovered(records);
        if is_disk_lost(ctx) && !ctx.options().has(Mistake::TrustsEmptyDisk) {
            self.write(ctx, Record::NewDisk(ctx.restarts()));
        }
        ctx.set_timer_within(Timer::Tick, 0, ctx.options().interval);
        if ctx.options().restore == Restore::Rollback {
            ctx.set_timer_within(Timer::Backup, 0, ctx.options().backup_every);
        }
        for chunk in Vec::from_iter(self.replicas.keys().copied()) {
            self.start_round(ctx, chunk);
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Timer::Tick, ctx.options().interval);
        self.outbox.send(ctx, CONTROLLER, Message::Heartbeat { disk: self.disk, epoch: self.routes_epoch });
        for chunk in Vec::from_iter(self.primaries.keys().copied()) {
            self.repeat_round(ctx, chunk);
            self.ship(ctx, chunk);
        }
    }

    pub(super) fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Routes { since, configs } if since <= self.routes_epoch => {
                for config in configs {
                    self.routes_epoch = self.routes_epoch.max(config.epoch);
                    self.learn(ctx, &config);
                }
            }
            Message::Assign { config, backup } => self.handle_assign(ctx, config, backup),
            Message::Append { config, segment, round } => self.handle_append(ctx, config, segment, round),
            Message::Appended { chunk, round, .. } => self.handle_appended(ctx, from, chunk, round),
            Message::Shipped { chunk, epoch, length } => self.handle_shipped(chunk, epoch, length),
            _ => {}
        }
    }

    /// Notes a route, and steps down if it names another primary. The waiting clients get no answer: their writes may survive.
    fn learn(&mut self, ctx: &Ctx<'_>, config: &Config) {
        if self.routes.update(config) && config.primary() != self.member(ctx) {
            self.primaries.remove(&config.chunk);
        }
    }

    fn handle_append(&mut self, ctx: &mut Ctx<'_>, config: Config, segment: Segment, round: RoundId) {
        let (chunk, epoch, primary, length) = (config.chunk, config.epoch, config.primary().node, segment.end());
        let replica = self.replicas.entry(chunk).or_default();
        let (own_epoch, own_length) = (replica.epoch, replica.length());
        if epoch < own_epoch || !config.members.contains(&self.member(ctx)) {
            return;
        }
        let Some(missing) = segment.beyond(if epoch > own_epoch { 0 } else { own_length }) else { return };
        if epoch > own_epoch {
            self.primaries.remove(&chunk);
            self.write(ctx, Record::Joined(config, Some(missing.to_vec())));
        } else if !missing.is_empty() {
            self.write(ctx, Record::Writes(chunk, missing.to_vec()));
        }
        let answer = Message::Appended { chunk, epoch, length, round };
        if ctx.options().has(Mistake::CopyAckBeforeSync) {
            ctx.send(primary, answer)
        } else {
            self.outbox.send(ctx, primary, answer)
        }
    }
}
