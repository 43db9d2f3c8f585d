//! A server as the primary of a chunk. Each round carries a batch of requests to all members. The first round of an epoch, or
//! after a restart, carries the whole log.

use super::chunk::{Config, Write};
use super::messages::{Message, Record, RoundId, Timer};
use super::options::Restore;
use super::server::Server;
use super::{CONTROLLER, Ctx, Mistake};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use quorate::retransmission::is_resend_due;

/// Repetitions back off to this many intervals, because a whole log may need several to cross its link.
const BACKOFF_TICKS_MAX: u64 = 8;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Primary {
    queue: Vec<(OpId, Request)>,
    round: Option<Round>,
    /// The length of the log that all members have, once a round has ended.
    committed: Option<u32>,
    /// The length of the log that the controller's backup should have, and that it has.
    backup_target: u32,
    backed_up: u32,
    /// Without fencing: the members that this primary has given up on.
    abandoned: Vec<NodeId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Round {
    id: RoundId,
    append: Message,
    requests: Vec<(OpId, Request)>,
    awaited: Vec<NodeId>,
    ticks: u64,
}

impl Server {
    pub(super) fn request(&mut self, ctx: &mut Ctx<'_>, chunk: u32, operation: OpId, request: Request) {
        let primary = self.routes.primary(ctx.options(), chunk);
        if primary != self.member(ctx) {
            return ctx.redirect(operation, if primary.node == ctx.node() { CONTROLLER } else { primary.node });
        }
        self.replicas.entry(chunk).or_default();
        if matches!(request, Request::Read(_)) && ctx.options().has(Mistake::UnfencedReads) {
            return self.answer(ctx, chunk, operation, request);
        }
        self.primaries.entry(chunk).or_default().queue.push((operation, request));
        self.start_round(ctx, chunk);
    }

    pub(super) fn handle_assign(&mut self, ctx: &mut Ctx<'_>, config: Config, backup: Option<Vec<Write>>) {
        let Config { chunk, epoch, .. } = config;
        if config.primary() != self.member(ctx) || epoch < self.routes.get(ctx.options(), chunk).epoch {
            return;
        }
        let primary = self.primaries.entry(chunk).or_default();
        if epoch > self.replicas.entry(chunk).or_default().epoch {
            let interrupted = primary.round.take().into_iter().flat_map(|round| round.requests);
            *primary = Primary { queue: interrupted.chain(primary.queue.drain(..)).collect(), ..Primary::default() };
            self.write(ctx, Record::Joined(config, backup));
            self.start_round(ctx, chunk);
        } else if primary.committed.is_some() {
            self.outbox.send(ctx, CONTROLLER, Message::Activated { chunk, epoch });
        }
    }

    /// Does nothing unless the server is the primary of the latest epoch that it knows, and no round is under way.
    pub(super) fn start_round(&mut self, ctx: &mut Ctx<'_>, chunk: u32) {
        let config = self.routes.get(ctx.options(), chunk);
        if config.primary() != self.member(ctx) || config.epoch != self.replicas[&chunk].epoch {
            return;
        }
        let primary = self.primaries.entry(chunk).or_default();
        if primary.round.is_some() {
            return;
        }
        let (requests, start) = (std::mem::take(&mut primary.queue), primary.committed.unwrap_or(0));
        let backups = config.members[1..].iter().map(|member| member.node);
        let awaited: Vec<NodeId> = backups.filter(|node| !primary.abandoned.contains(node)).collect();
        self.log_writes(ctx, chunk, &requests);
        self.round_count += 1;
        let (id, replica) = ((ctx.restarts(), self.round_count), &self.replicas[&chunk]);
        let append = Message::Append { config, segment: replica.segment(start, replica.length()), round: id };
        awaited.iter().for_each(|node| self.outbox.send(ctx, *node, append.clone()));
        self.primaries.entry(chunk).or_default().round = Some(Round { id, append, requests, awaited, ticks: 0 });
        self.finish_round(ctx, chunk);
    }

    fn log_writes(&mut self, ctx: &mut Ctx<'_>, chunk: u32, requests: &[(OpId, Request)]) {
        for &(operation, request) in requests {
            if let Request::Write(key, value) = request
                && !self.replicas[&chunk].operations.contains(&operation)
            {
                self.write(ctx, Record::Writes(chunk, vec![Write { key, value, operation }]));
            }
        }
    }

    pub(super) fn handle_appended(&mut self, ctx: &mut Ctx<'_>, from: NodeId, chunk: u32, id: RoundId) {
        if let Some(Primary { round: Some(round), .. }) = self.primaries.get_mut(&chunk)
            && round.id == id
        {
            round.awaited.retain(|node| *node != from);
            self.finish_round(ctx, chunk);
        }
    }

    pub(super) fn repeat_round(&mut self, ctx: &mut Ctx<'_>, chunk: u32) {
        let Some(Primary { round: Some(round), abandoned, .. }) = self.primaries.get_mut(&chunk) else { return };
        round.ticks += 1;
        if !ctx.options().fencing && round.ticks > ctx.options().timeout_ticks() {
            abandoned.append(&mut round.awaited);
            self.finish_round(ctx, chunk);
        } else if round.ticks > 1 && is_resend_due(round.ticks, BACKOFF_TICKS_MAX) {
            round.awaited.iter().for_each(|node| ctx.repeating(|ctx| self.outbox.send(ctx, *node, round.append.clone())));
        }
    }

    /// Does nothing unless all members have confirmed.
    fn finish_round(&mut self, ctx: &mut Ctx<'_>, chunk: u32) {
        let Some(primary) = self.primaries.get_mut(&chunk) else { return };
        let Some(round) = primary.round.take_if(|round| round.awaited.is_empty()) else { return };
        let (replica, has_more) = (&self.replicas[&chunk], !primary.queue.is_empty());
        if primary.committed.replace(replica.length()).is_none() && replica.epoch > 0 {
            self.outbox.send(ctx, CONTROLLER, Message::Activated { chunk, epoch: replica.epoch });
        }
        if ctx.options().restore == Restore::Reconstruction {
            primary.backup_target = replica.length();
        }
        round.requests.into_iter().for_each(|(operation, request)| self.answer(ctx, chunk, operation, request));
        if has_more {
            self.start_round(ctx, chunk);
        }
    }

    fn answer(&mut self, ctx: &mut Ctx<'_>, chunk: u32, operation: OpId, request: Request) {
        let response = match request {
            Request::Write(..) => Response::Done,
            Request::Read(key) => Response::Value(self.replicas[&chunk].values.get(&key).copied()),
        };
        self.outbox.reply(ctx, operation, response);
    }

    pub(super) fn back_up(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Timer::Backup, ctx.options().backup_every);
        self.primaries.values_mut().for_each(|primary| primary.backup_target = primary.committed.unwrap_or(0));
    }

    pub(super) fn ship(&mut self, ctx: &mut Ctx<'_>, chunk: u32) {
        let (primary, replica) = (&self.primaries[&chunk], &self.replicas[&chunk]);
        if primary.backed_up < primary.backup_target {
            let segment = replica.segment(primary.backed_up, primary.backup_target);
            self.outbox.send(ctx, CONTROLLER, Message::Ship { chunk, epoch: replica.epoch, segment });
        }
    }

    pub(super) fn handle_shipped(&mut self, chunk: u32, epoch: u32, length: u32) {
        if let Some(primary) = self.primaries.get_mut(&chunk).filter(|_| self.replicas[&chunk].epoch == epoch) {
            primary.backed_up = primary.backed_up.max(length);
        }
    }
}
