//! The controller's records and messages. Its decisions are in [`super::repair`].

use super::Ctx;
use super::chunk::{Config, Configs, Member, Segment, Write};
use super::detector::Detector;
use super::messages::{Message, Record, Timer};
use super::options::Strategy;
use super::repair::Incident;
use quorate::lost_disk::detect_lost_disk;
use quorate::objects::register::Response;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Controller {
    pub(super) configs: Configs,
    /// The chunk of each decision. The length is the latest epoch.
    decided_chunks: Vec<u32>,
    /// The chunks whose latest configuration is not yet active.
    pub(super) pending: ChunkSet<u32>,
    backups: ChunkMap<u32, Vec<Write>>,
    pub(super) detector: Detector,
    pub(super) incidents: ChunkMap<u32, Incident>,
    pub(super) has_paged: bool,
    /// A controller that has forgotten decisions must take no more.
    pub(super) has_lost_disk: bool,
    pub(super) outbox: Outbox<Message, Response>,
}

impl Controller {
    fn apply(&mut self, record: &Record) {
        match record {
            Record::Decided(config) => {
                self.configs.update(config);
                self.decided_chunks.push(config.chunk);
                self.pending.insert(config.chunk);
            }
            Record::Activated(config) => {
                self.configs.update(config);
                self.pending.remove(&config.chunk);
            }
            Record::Writes(chunk, writes) => self.backups.entry(*chunk).or_default().extend(writes),
            Record::NewDisk(_) | Record::Joined(..) => {}
        }
    }

    fn write(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        self.apply(&record);
        self.outbox.append(ctx, record);
    }

    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        records.iter().for_each(|record| self.apply(record));
        self.outbox = Outbox::recovered(records);
        self.detector = Detector::new(ctx.nodes());
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::NewDisk(0));
        if !self.has_lost_disk && ctx.options().strategy != Strategy::Restart {
            ctx.set_timer(Timer::Tick, ctx.options().interval);
            if !records.is_empty() {
                self.open_incidents(ctx);
            }
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Timer::Tick, ctx.options().interval);
        ctx.repeating(|ctx| self.pending.clone().into_iter().for_each(|chunk| self.assign(ctx, chunk)));
        if self.detector.tick(ctx) {
            self.open_incidents(ctx);
        }
        self.inspect(ctx);
    }

    pub(super) fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        let is_current = |chunk, epoch| self.configs.get(ctx.options(), chunk).epoch == epoch;
        match message {
            _ if self.has_lost_disk => {}
            Message::Heartbeat { disk, epoch } => {
                self.detector.hear(Member { node: from, disk });
                self.send_routes(ctx, from, epoch);
            }
            Message::Activated { chunk, epoch } if self.pending.contains(&chunk) && is_current(chunk, epoch) => {
                let config = self.configs.get(ctx.options(), chunk);
                self.write(ctx, Record::Activated(Config { complete: config.members.len() as u32, ..config }));
                self.close_if_repaired(ctx, chunk);
            }
            Message::Ship { chunk, epoch, segment } if is_current(chunk, epoch) => {
                self.handle_ship(ctx, from, chunk, epoch, &segment)
            }
            _ => {}
        }
    }

    fn send_routes(&mut self, ctx: &mut Ctx<'_>, to: NodeId, since: u32) {
        let chunks = ChunkSet::from_iter(self.decided_chunks.get(since as usize..).unwrap_or_default());
        if !chunks.is_empty() {
            let configs = chunks.into_iter().map(|chunk| self.configs.get(ctx.options(), *chunk)).collect();
            self.outbox.send(ctx, to, Message::Routes { since, configs });
        }
    }

    fn handle_ship(&mut self, ctx: &mut Ctx<'_>, from: NodeId, chunk: u32, epoch: u32, segment: &Segment) {
        let length = self.backups.get(&chunk).map_or(0, Vec::len) as u32;
        let Some(missing) = segment.beyond(length) else { return };
        if !missing.is_empty() {
            self.write(ctx, Record::Writes(chunk, missing.to_vec()));
        }
        self.outbox.send(ctx, from, Message::Shipped { chunk, epoch, length: length.max(segment.end()) });
    }

    pub(super) fn next_epoch(&self) -> u32 {
        self.decided_chunks.len() as u32 + 1
    }

    pub(super) fn decide(&mut self, ctx: &mut Ctx<'_>, chunk: u32, members: Vec<Member>, complete: usize) {
        self.write(ctx, Record::Decided(Config { chunk, epoch: self.next_epoch(), members, complete: complete as u32 }));
        self.assign(ctx, chunk);
    }

    fn assign(&mut self, ctx: &mut Ctx<'_>, chunk: u32) {
        let config = self.configs.get(ctx.options(), chunk);
        let backup = (config.complete == 0).then(|| self.backups.get(&chunk).cloned().unwrap_or_default());
        self.outbox.send(ctx, config.primary().node, Message::Assign { config, backup });
    }
}
