//! One request of a coordinator to the replicas of a key. The client's operation goes on once a quorum has answered. The round
//! stays open for the other replicas, which get a hint or a read repair if they need one.

use super::actor::{Ctx, Node};
use super::coordinator::{Step, Task};
use super::level::{Level, Quorum};
use super::message::{Fact, Message, RoundId, Timer};
use super::options::{Mistake, ReadRepair, Settings};
use super::paxos::{Ballot, Proposal};
use super::row::Row;
use quorate::prelude::*;
use std::rc::Rc;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Reply {
    Data(Row),
    Promise(Option<Rc<Proposal>>),
    Ack,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Round {
    task: Task,
    /// The step that waits for the quorum; `None` once the operation has gone on.
    step: Option<Step>,
    request: Message,
    quorum: Quorum,
    slots: Vec<Slot>,
    /// When to deal with the silent replicas, on the monotonic clock.
    due: Nanos,
}

/// A replica's place in the quorum.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Slot {
    replica: NodeId,
    /// The nodes that were asked in place of the replica.
    stand_ins: Vec<NodeId>,
    /// The first answer of the replica or a stand-in, with its sender.
    reply: Option<(NodeId, Reply)>,
}

impl Round {
    pub(super) fn replies(&self) -> impl Iterator<Item = &(NodeId, Reply)> {
        self.slots.iter().filter_map(|slot| slot.reply.as_ref())
    }

    fn rows(&self) -> impl Iterator<Item = (NodeId, &Row)> {
        self.replies().filter_map(|(from, reply)| if let Reply::Data(row) = reply { Some((*from, row)) } else { None })
    }

    pub(super) fn merged_row(&self, options: &Settings) -> Row {
        let rows = self.rows().map(|(_, row)| row.clone());
        rows.reduce(|merged, row| merged.merge(&row, options.versioning)).unwrap_or_default()
    }

    pub(super) fn all_returned(&self, row: &Row) -> bool {
        self.rows().all(|(_, other)| other == row)
    }

    fn silent_slots(&self) -> impl Iterator<Item = &Slot> {
        self.slots.iter().filter(|slot| slot.reply.is_none())
    }

    fn has_quorum(&self, ctx: &Ctx<'_>) -> bool {
        let placement = &ctx.options().placement;
        let is_halved = ctx.options().has(Mistake::HalfQuorum);
        let quorum = if is_halved { Quorum::Total(placement.replica_count() / 2) } else { self.quorum };
        quorum.is_met(placement, ctx.node(), self.slots.iter().filter(|slot| slot.reply.is_some()).map(|slot| slot.replica))
    }

    fn request_to_stand_in(&self, replica: NodeId) -> Message {
        match self.request.clone() {
            Message::Write { value, key, round, .. } => Message::Hint { value, replica, key, round },
            read => read,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct OpenRounds {
    by_id: ChunkMap<RoundId, Box<Round>>,
    /// Also has entries of rounds that have ended or moved, which [`OpenRounds::pop_due`] skips.
    by_due: ChunkSet<(Nanos, RoundId)>,
}

impl OpenRounds {
    pub(super) fn count(&self) -> usize {
        self.by_id.len()
    }

    /// Adds a round that is due after `delay`, or at its operation's deadline.
    fn schedule(&mut self, ctx: &mut Ctx<'_>, id: RoundId, mut round: Box<Round>, delay: Nanos) {
        let now = ctx.monotonic_clock();
        round.due = now.saturating_add(delay).min(round.task.deadline);
        if self.by_due.first().is_none_or(|(earliest, _)| round.due < *earliest) {
            ctx.set_timer(Timer::Round, round.due.saturating_sub(now));
        }
        self.by_due.insert((round.due, id));
        self.by_id.insert(id, round);
    }

    /// Removes a round that is due. If there is none, arms the timer for the next.
    fn pop_due(&mut self, ctx: &mut Ctx<'_>) -> Option<(RoundId, Box<Round>)> {
        let now = ctx.monotonic_clock();
        while let Some(&(due, id)) = self.by_due.first() {
            let is_current = self.by_id.get(&id).is_some_and(|round| round.due == due);
            if is_current && due > now {
                ctx.set_timer(Timer::Round, due - now);
                break;
            }
            self.by_due.pop_first();
            if is_current {
                return self.by_id.remove_entry(&id);
            }
        }
        None
    }
}

impl Node {
    pub(super) fn begin_round(
        &mut self,
        ctx: &mut Ctx<'_>,
        task: Task,
        step: Step,
        quorum: Quorum,
        request: impl FnOnce(u32, RoundId) -> Message,
    ) {
        let (placement, key) = (&ctx.options().placement, task.request.key());
        let id = RoundId { number: self.ids.next(ctx), operation: task.operation };
        let request = request(key, id);
        let mut replicas = placement.replicas(key);
        // A write goes to all regions, whichever it waits for.
        if matches!(quorum, Quorum::Local(_)) && !matches!(request, Message::Write { .. }) {
            replicas.retain(|replica| placement.region_of(*replica) == placement.region_of(ctx.node()));
        }
        replicas.iter().for_each(|replica| ctx.send(*replica, request.clone()));
        let slots = replicas.into_iter().map(|replica| Slot { replica, stand_ins: Vec::new(), reply: None }).collect();
        let mut round = Box::new(Round { task, step: Some(step), request, quorum, slots, due: 0 });
        self.ask_stand_ins(ctx, &mut round);
        self.rounds.schedule(ctx, id, round, ctx.options().silent_after);
    }

    pub(super) fn handle_reply(&mut self, ctx: &mut Ctx<'_>, from: NodeId, id: RoundId, reply: Reply) {
        let Some(mut round) = self.rounds.by_id.remove(&id) else { return };
        if let Some(slot) = round.slots.iter_mut().find(|slot| slot.replica == from || slot.stand_ins.contains(&from)) {
            slot.reply.get_or_insert((from, reply));
        }
        if round.step.as_ref().is_some_and(|step| !matches!(step, Step::Backoff(_)))
            && round.has_quorum(ctx)
            && let Some(step) = round.step.take()
        {
            self.advance(ctx, round.task, step, &round);
        }
        if round.step.is_none() && round.silent_slots().next().is_none() {
            self.close_round(ctx, &round);
        } else {
            self.rounds.by_id.insert(id, round);
        }
    }

    pub(super) fn handle_reject(&mut self, ctx: &mut Ctx<'_>, id: RoundId, promised: Ballot) {
        let Some(mut round) = self.rounds.by_id.remove(&id) else { return };
        match round.step {
            None => {}
            Some(Step::Backoff(_)) => _ = self.rounds.by_id.insert(id, round),
            Some(_) => {
                ctx.fact(Fact::Preempted { key: round.task.request.key() });
                round.step = Some(Step::Backoff(promised));
                ctx.report_backoff("contention-backoff", (ctx.node(), id), 1);
                let delay = ctx.draw(&ctx.options().contention_backoff);
                self.rounds.schedule(ctx, id, round, delay);
            }
        }
    }

    pub(super) fn handle_due_rounds(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        while let Some((id, round)) = self.rounds.pop_due(ctx) {
            ctx.report_backoff("contention-backoff", (ctx.node(), id), 0);
            if !matches!(round.step, Some(Step::Backoff(_))) {
                for node in round.silent_slots().flat_map(|slot| slot.stand_ins.iter().chain([&slot.replica])) {
                    self.silent_since.entry(*node).or_insert(now);
                }
            }
            match round.step {
                None => self.close_round(ctx, &round),
                Some(_) if now >= round.task.deadline => {
                    self.close_round(ctx, &round);
                    self.time_out(ctx, round.task);
                }
                Some(Step::Backoff(rival)) => self.prepare(ctx, round.task, Some(rival)),
                Some(_) => self.repeat_round(ctx, id, round),
            }
        }
    }

    fn repeat_round(&mut self, ctx: &mut Ctx<'_>, id: RoundId, mut round: Box<Round>) {
        for slot in round.silent_slots() {
            ctx.resend(slot.replica, round.request.clone());
            slot.stand_ins.iter().for_each(|node| ctx.resend(*node, round.request_to_stand_in(slot.replica)));
        }
        self.ask_stand_ins(ctx, &mut round);
        self.rounds.schedule(ctx, id, round, ctx.options().silent_after);
    }

    /// Asks one more node in place of each silent replica, if the options allow that.
    fn ask_stand_ins(&self, ctx: &mut Ctx<'_>, round: &mut Round) {
        for index in 0..round.slots.len() {
            let replica = round.slots[index].replica;
            if round.slots[index].reply.is_none()
                && self.silent_since.contains_key(&replica)
                && let Some(node) = self.choose_stand_in(ctx, round, replica)
            {
                ctx.send(node, round.request_to_stand_in(replica));
                round.slots[index].stand_ins.push(node);
            }
        }
    }

    fn choose_stand_in(&self, ctx: &Ctx<'_>, round: &Round, replica: NodeId) -> Option<NodeId> {
        let (options, request) = (ctx.options(), round.task.request);
        let is_unused = |node: &NodeId| round.slots.iter().all(|slot| slot.replica != *node && !slot.stand_ins.contains(node));
        let is_write = !request.is_read() && matches!(round.request, Message::Write { .. });
        if is_write && (options.write_level == Level::Any || options.has(Mistake::CountsHints)) {
            return Some(ctx.node()).filter(is_unused);
        }
        if !options.sloppy_quorum || options.serial_quorum(request).is_some() {
            return None;
        }
        let candidates = || options.placement.fallbacks(request.key(), replica).filter(is_unused);
        candidates().find(|node| !self.silent_since.contains_key(node)).or_else(|| candidates().next())
    }

    fn close_round(&mut self, ctx: &mut Ctx<'_>, round: &Round) {
        let options = ctx.options();
        match round.request {
            Message::Write { ref value, key, .. } if options.hinted_handoff => {
                for slot in round.silent_slots() {
                    if self.downtime(ctx, slot.replica) < options.max_hint_window && slot.replica != ctx.node() {
                        self.replica.store_hint(ctx, slot.replica, key, value);
                    }
                }
            }
            Message::Read { key, .. } if options.read_repair == ReadRepair::Background && round.task.request.is_read() => {
                let merged = round.merged_row(options);
                let is_replica = |node| round.slots.iter().any(|slot| slot.replica == node);
                for (replica, _) in round.rows().filter(|(node, row)| **row != merged && is_replica(*node)) {
                    ctx.send(replica, Message::ReadRepair { value: merged.clone(), key });
                }
            }
            _ => {}
        }
    }
}
