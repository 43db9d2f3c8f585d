//! Finishes an instance whose coordinator seems to have failed, as EPaxos* does.
//!
//! An accepted value wins, as in Paxos. Without one, the command may still have been committed on the fast path, and a majority
//! cannot tell. Proposing it blindly could commit two conflicting commands that miss each other. So the recovery first *validates*
//! it: it asks its majority for such *rivals*. It proposes the command once no rival is left, and a no-op once it has proof that
//! there was no fast commit.

use super::message::{FIRST_BALLOT, Id, Message, Rivals, Value, Vote};
use super::monitor::Fact;
use super::options::{Mistake, Quorums};
use super::replica::{Ctx, Replica};
use super::rounds::{Round, Stage};
use crate::ballot::{Ballot, Proposal};
use quorate::prelude::{ChunkSet, NodeId};

const ACCEPTED: &str = "a recovery finds an accepted value";
const COORDINATOR_ANSWERS: &str = "a coordinator denies a fast commit";
const FEW_VOTES: &str = "a recovery finds too few fast votes";
const VALID: &str = "a command passes its validation";
const COMMITTED_RIVAL: &str = "a recovery meets a committed rival";
const OUTSIDE_RIVAL: &str = "a rival's coordinator is outside the recovery's majority";
const WAITS: &str = "a recovery waits for a rival";
const WAITING_RIVAL: &str = "a recovery yields to a waiting rival";

pub(super) const MARKS: &[&str] =
    &[ACCEPTED, COORDINATOR_ANSWERS, FEW_VOTES, VALID, COMMITTED_RIVAL, OUTSIDE_RIVAL, WAITS, WAITING_RIVAL];

const TIMEOUT_FACTOR_MAX: u64 = 8;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Validation {
    pub(super) value: Value,
    /// The majority that answered `Recover`. It does not include the coordinator.
    pub(super) quorum: ChunkSet<NodeId>,
    /// Whether it has more fast votes than a fast commit needs there.
    has_spare_votes: bool,
    rivals: ChunkSet<Id>,
}

impl Replica {
    /// The replica whose ballot this one has promised.
    pub(super) fn owner(&self, id: Id) -> NodeId {
        let promised = self.instances.promised(id);
        if promised == FIRST_BALLOT { id.origin } else { NodeId(promised.proposer) }
    }

    /// Makes sure that somebody finishes the instance.
    pub(super) fn watch(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        if !self.instances.is_committed(id) && !self.rounds.contains_key(&id) && !self.recoveries.contains(id) {
            self.restart_recovery_timeout(ctx, id);
        }
    }

    /// The replicas time out one after the other, starting behind the owner, so that their recoveries seldom compete.
    pub(super) fn restart_recovery_timeout(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        let nodes = u64::from(ctx.nodes());
        let rank = (u64::from(ctx.node().0) + nodes - 1 - u64::from(self.owner(id).0) % nodes) % nodes;
        let factor = self.instances.promised(id).round.clamp(1, TIMEOUT_FACTOR_MAX);
        let timeout = ctx.options().recovery_timeout.saturating_mul(factor).max(self.waits.patience_for(self.owner(id)));
        self.recoveries.set(ctx, id, timeout.saturating_add(timeout / nodes * rank));
    }

    pub(super) fn start_recovery(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        let ballot = Ballot { round: self.instances.promised(id).round.saturating_add(1), proposer: ctx.node().0 };
        ctx.fact(Fact::Recovering { id });
        self.start_round(ctx, id, ballot, Stage::Recover(Vec::new()));
    }

    pub(super) fn handle_recover_ok(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot, vote: Vote) {
        let Some(round) = self.round_in(id, ballot) else { return };
        match (&mut round.stage, vote) {
            (Stage::Recover(votes), vote) => {
                if !round.answered.insert(from) {
                    return;
                }
                votes.push(vote);
                if votes.len() == Quorums::of(ctx.nodes()).slow {
                    let votes = std::mem::take(votes);
                    self.weigh_votes(ctx, id, votes);
                } else if from == ctx.node() {
                    self.ask_peers(ctx, id);
                }
            }
            // The majority has accepted nothing, so only a fast commit is possible, and any accepted value agrees with that.
            (Stage::Validate(_), Vote::Accepted(proposal)) => self.start_accept(ctx, id, proposal.value),
            (Stage::Validate(_), _) if from == id.origin => self.abort(ctx, id, COORDINATOR_ANSWERS),
            _ => {}
        }
    }

    fn weigh_votes(&mut self, ctx: Ctx<'_, '_>, id: Id, votes: Vec<Vote>) {
        let mut highest = None;
        let mut fast_votes = Vec::new();
        for vote in votes {
            match vote {
                Vote::Accepted(proposal) => Proposal::keep_higher(&mut highest, proposal),
                Vote::Fast(value) => fast_votes.push(value),
                Vote::Neither => {}
            }
        }
        if let Some(proposal) = highest {
            ctx.reached(ACCEPTED);
            return self.start_accept(ctx, id, proposal.value);
        }
        let Round { ballot, answered: quorum, .. } = self.rounds[&id].clone();
        if quorum.contains(&id.origin) {
            return self.abort(ctx, id, COORDINATOR_ANSWERS);
        }
        let needed = Quorums::of(ctx.nodes()).overlap;
        if fast_votes.len() < needed {
            return self.abort(ctx, id, FEW_VOTES);
        }
        let has_spare_votes = fast_votes.len() > needed;
        let value = fast_votes.pop().expect("quorums overlap");
        if ctx.options().mistake == Some(Mistake::SkipValidation) {
            return self.start_accept(ctx, id, value);
        }
        let validation = Validation { value, quorum, has_spare_votes, rivals: ChunkSet::new() };
        self.start_round(ctx, id, ballot, Stage::Validate(validation));
        self.ask_peers(ctx, id);
        // Unlike the other stages, this one needs particular replicas. If one fails, only a new ballot helps.
        self.restart_recovery_timeout(ctx, id);
    }

    pub(super) fn handle_validate_ok(&mut self, ctx: Ctx<'_, '_>, from: NodeId, id: Id, ballot: Ballot, rivals: Rivals) {
        let Some(Round { stage: Stage::Validate(validation), answered, .. }) = self.round_in(id, ballot) else { return };
        if !answered.insert(from) {
            return;
        }
        let Rivals::Open(rivals) = rivals else { return self.abort(ctx, id, COMMITTED_RIVAL) };
        // Without spare votes, a fast quorum has every replica outside the majority. But a rival's coordinator knew the rival
        // before this command, and cannot have cast a fast vote.
        if !validation.has_spare_votes && rivals.iter().any(|rival| !validation.quorum.contains(&rival.origin)) {
            return self.abort(ctx, id, OUTSIDE_RIVAL);
        }
        validation.rivals.extend(rivals);
        if *answered != validation.quorum {
            return;
        }
        for rival in validation.rivals.clone() {
            self.watch(ctx, rival);
        }
        self.awaiting_rivals.insert(id);
        self.review_rivals(ctx, id);
        if self.awaiting_rivals.contains(&id) {
            ctx.reached(WAITS);
            self.announce_wait(ctx, id);
        }
    }

    /// Breaks cycles of recoveries that wait for each other. A recovery without spare votes is on no lasting cycle: the coordinators
    /// of its rivals have answered it, and their answers end the recoveries of those rivals.
    fn announce_wait(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        if matches!(&self.rounds[&id].stage, Stage::Validate(validation) if validation.has_spare_votes) {
            ctx.broadcast(Message::Waiting { id });
            self.handle_waiting(ctx, id);
        }
    }

    pub(super) fn repeat_while_waiting(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        if self.awaiting_rivals.contains(&id) {
            let coordinator = ctx.others().iter().filter(|peer| *peer == id.origin);
            ctx.multicast(coordinator, Message::Recover { id, ballot: self.rounds[&id].ballot });
            self.announce_wait(ctx, id);
        }
    }

    pub(super) fn handle_waiting(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        if !self.instances.is_committed(id) && self.announced_waits.insert(id) {
            self.review_waits_for(ctx, id);
        }
    }

    pub(super) fn review_waits_for(&mut self, ctx: Ctx<'_, '_>, rival: Id) {
        for id in self.awaiting_rivals.clone() {
            if matches!(&self.rounds[&id].stage, Stage::Validate(validation) if validation.rivals.contains(&rival)) {
                self.review_rivals(ctx, id);
            }
        }
    }

    fn review_rivals(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        let Some(Round { stage: Stage::Validate(Validation { value, rivals, .. }), .. }) = self.rounds.get_mut(&id) else {
            unreachable!("{id} waits for rivals without a validation");
        };
        rivals.retain(|rival| self.instances.committed.get(rival).is_none_or(|committed| committed.misses(id)));
        if rivals.is_empty() {
            ctx.reached(VALID);
            let value = value.clone();
            self.start_accept(ctx, id, value);
        } else if rivals.iter().any(|rival| self.instances.is_committed(*rival)) {
            self.abort(ctx, id, COMMITTED_RIVAL);
        } else if !rivals.is_disjoint(&self.announced_waits) {
            self.abort(ctx, id, WAITING_RIVAL);
        }
    }

    /// `proof` is the mark of the reason why there was no fast commit.
    fn abort(&mut self, ctx: Ctx<'_, '_>, id: Id, proof: &'static str) {
        ctx.reached(proof);
        self.start_accept(ctx, id, Value::default());
    }
}
