//! Drives an instance to its commit, by the fast or the slow path, and repeats unanswered requests.

use super::message::{FIRST_BALLOT, Id, Message, Value, Vote};
use super::monitor::Fact;
use super::options::{Mistake, Quorums};
use super::recovery::Validation;
use super::replica::{Ctx, Replica};
use super::waits::Awaited;
use crate::ballot::Ballot;
use quorate::machine::Command;
use quorate::prelude::{ChunkSet, NodeId, VersionVector};
use quorate::retransmission::Backoff;

/// A coordinator measures the late answers of only so many of its latest instances.
const MEASURED_INSTANCES_MAX: u32 = 1_024;

/// A request of this replica, and its answers so far.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Round {
    /// Invariant: the replica has promised no higher ballot.
    pub(super) ballot: Ballot,
    pub(super) stage: Stage,
    pub(super) answered: ChunkSet<NodeId>,
    backoff: Backoff<2>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Stage {
    /// `deps` is the union of the answers.
    PreAccept {
        initial: Value,
        deps: VersionVector,
    },
    /// The fast path ends with an acceptance by the coordinator alone. A recovery takes a coordinator without that record as proof
    /// that there was no fast commit.
    Accept {
        value: Value,
        is_fast: bool,
    },
    Recover(Vec<Vote>),
    Validate(Validation),
}

impl Round {
    fn request(&self, id: Id) -> Message {
        let ballot = self.ballot;
        match &self.stage {
            Stage::PreAccept { initial, .. } => Message::PreAccept { id, value: initial.clone() },
            Stage::Accept { value, .. } => Message::Accept { id, ballot, value: value.clone() },
            Stage::Recover(_) => Message::Recover { id, ballot },
            Stage::Validate(validation) => Message::Validate { id, ballot, value: validation.value.clone() },
        }
    }

    fn awaited(&self, id: Id) -> Awaited {
        match self.stage {
            Stage::PreAccept { .. } => Awaited::PreAccept(id),
            Stage::Accept { .. } => Awaited::Accept(id, self.ballot),
            Stage::Recover(_) => Awaited::Recover(id, self.ballot),
            Stage::Validate(_) => Awaited::Validate(id, self.ballot),
        }
    }

    fn awaits(&self, node: NodeId) -> bool {
        let is_asked = if let Stage::Validate(validation) = &self.stage { validation.quorum.contains(&node) } else { true };
        is_asked && !self.answered.contains(&node)
    }
}

impl Replica {
    pub(super) fn propose(&mut self, ctx: Ctx<'_, '_>, command: Command) {
        self.proposed_count += 1;
        let id = Id { origin: ctx.node(), number: self.proposed_count };
        let old = Id { number: id.number.saturating_sub(MEASURED_INSTANCES_MAX), ..id };
        if !self.rounds.contains_key(&old) {
            self.waits.forget_instance(ctx, old);
        }
        ctx.attribute_to(command.operation);
        ctx.fact(Fact::Proposed { id, command: command.clone() });
        self.in_flight.insert(id, command.clone());
        let mut initial = Value { command: Some(command), deps: VersionVector::default() };
        initial.deps = self.instances.index.latest_conflicts(&initial);
        let deps = initial.deps.clone();
        self.start_round(ctx, id, FIRST_BALLOT, Stage::PreAccept { initial, deps });
    }

    /// Asks only the replica's own acceptor. With a new instance or ballot, [`Replica::ask_peers`] must wait for that answer, or a
    /// restart could use the number again.
    pub(super) fn start_round(&mut self, ctx: Ctx<'_, '_>, id: Id, ballot: Ballot, stage: Stage) {
        let round = Round { ballot, stage, answered: ChunkSet::new(), backoff: Backoff::default() };
        let request = round.request(id);
        self.end_round(ctx, id);
        self.rounds.insert(id, round);
        self.recoveries.cancel(ctx, id);
        let me = ctx.node();
        self.dispatch(ctx, me, request);
    }

    pub(super) fn ask_peers(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        let round = &self.rounds[&id];
        let peers = Vec::from_iter(ctx.others().iter().filter(|peer| round.awaits(*peer)));
        for peer in &peers {
            self.waits.requests.sent(ctx, *peer, round.awaited(id), ctx.options().resend);
        }
        self.send_request(ctx, id, peers);
    }

    fn send_request(&mut self, ctx: Ctx<'_, '_>, id: Id, peers: Vec<NodeId>) {
        let round = self.rounds.get_mut(&id).expect("the round has started");
        ctx.multicast(peers, round.request(id));
        let wait = round.backoff.next_wait(ctx.options().resend);
        self.resends.set(ctx, id, wait);
    }

    pub(super) fn end_round(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        if let Some(round) = self.rounds.remove(&id).filter(|round| round.ballot != FIRST_BALLOT) {
            self.waits.forget(ctx, round.awaited(id));
        }
        self.awaiting_rivals.remove(&id);
        self.resends.cancel(ctx, id);
    }

    pub(super) fn handle_resend_timeout(&mut self, ctx: Ctx<'_, '_>) {
        let (id, resend) = (self.resends.pop(ctx), ctx.options().resend);
        let round = &self.rounds[&id];
        let asks_all = ctx.options().mistake == Some(Mistake::ResendsToAll);
        let mut overdue = Vec::from_iter(ctx.others().iter().filter(|peer| asks_all || round.awaits(*peer)));
        let awaits_answers = !overdue.is_empty();
        overdue.retain(|peer| self.waits.requests.try_resend(ctx, *peer, round.awaited(id), resend));
        if matches!(round.stage, Stage::PreAccept { .. }) && round.answered.len() >= Quorums::of(ctx.nodes()).slow {
            self.waits.silent.extend(overdue.iter().copied());
        }
        if self.try_choose_path(ctx, id) {
            return;
        }
        self.ask_for_patience(ctx);
        if awaits_answers && overdue.is_empty() {
            return self.resends.set(ctx, id, resend);
        }
        ctx.repeating(|ctx| {
            self.send_request(ctx, id, overdue);
            self.repeat_while_waiting(ctx, id);
        });
    }

    pub(super) fn handle_pre_accept_ok(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, answer: &VersionVector) {
        let Some(Round { stage: Stage::PreAccept { deps, .. }, answered, .. }) = self.rounds.get_mut(&id) else { return };
        let completes_majority = answered.insert(from) && answered.len() == Quorums::of(ctx.nodes()).slow;
        deps.merge(answer);
        if from == ctx.node() {
            self.ask_peers(ctx, id);
        }
        // The wait for a fast quorum starts only now, or a slow network would never see the fast path.
        if !self.try_choose_path(ctx, id) && completes_majority {
            let wait = ctx.options().resend;
            self.resends.set(ctx, id, wait);
        }
    }

    /// After an answer with another dependency, the coordinator does not hope for a fast quorum among the more distant replicas.
    /// Nor does it hope for one that needs a silent replica.
    fn try_choose_path(&mut self, ctx: Ctx<'_, '_>, id: Id) -> bool {
        let Round { stage: Stage::PreAccept { initial, deps }, answered, .. } = &self.rounds[&id] else { return false };
        let quorums = Quorums::of(ctx.nodes());
        let is_unanimous = initial.deps == *deps;
        let hoped_for = ctx.nodes() as usize - self.waits.silent.iter().filter(|peer| !answered.contains(peer)).count();
        let awaits_all = ctx.options().mistake == Some(Mistake::AwaitsAll);
        let fast = if awaits_all { hoped_for.max(quorums.fast) } else { quorums.fast };
        let is_fast = is_unanimous && answered.len() >= fast;
        let is_slow = (!is_unanimous || hoped_for < fast) && answered.len() >= quorums.slow;
        if is_fast {
            let value = initial.clone();
            self.start_round(ctx, id, FIRST_BALLOT, Stage::Accept { value, is_fast });
        } else if is_slow {
            let value = Value { command: initial.command.clone(), deps: deps.clone() };
            self.start_accept(ctx, id, value);
        }
        is_fast || is_slow
    }

    /// Asks a majority to accept `value` in the ballot of the current round.
    pub(super) fn start_accept(&mut self, ctx: Ctx<'_, '_>, id: Id, value: Value) {
        let ballot = self.rounds[&id].ballot;
        self.start_round(ctx, id, ballot, Stage::Accept { value, is_fast: false });
        self.ask_peers(ctx, id);
    }

    pub(super) fn handle_accept_ok(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot) {
        let Some(Round { stage: Stage::Accept { value, is_fast }, answered, .. }) = self.round_in(id, ballot) else { return };
        answered.insert(from);
        if !*is_fast && answered.len() < Quorums::of(ctx.nodes()).slow {
            return;
        }
        ctx.fact(match &value.command {
            None => Fact::Aborted { id },
            Some(_) if *is_fast => Fact::FastCommit { id },
            Some(_) if ballot == FIRST_BALLOT => Fact::SlowCommit { id },
            Some(_) => Fact::Recovered { id },
        });
        let value = value.clone();
        ctx.broadcast(Message::Commit { id, value: value.clone() });
        self.commit(ctx, id, value);
    }

    pub(super) fn round_in(&mut self, id: Id, ballot: Ballot) -> Option<&mut Round> {
        self.rounds.get_mut(&id).filter(|round| round.ballot == ballot)
    }
}
