//! The leader role of Paxos Commit. The leader of ballot 0 asks all participants to prepare, collects the acceptors' phase 2b
//! messages and announces the decision. The leader of a later ballot recovers the votes from a quorum of acceptors, and proposes
//! `Aborted` for every participant whose vote no acceptor in that quorum has accepted.

use super::acceptor::AcceptorState;
use super::message::{Message, Proposals, Vote};
use super::node::{Ctx, Node};
use super::options::Mistake;
use crate::{AbortReason, CommitActor, Decision, Fact, Reads, TimerId, Transaction, TxId, Value, Work};
use quorate::candidate_backoff::CandidateBackoff;
use quorate::prelude::*;
use quorate_consensus::paxos::ballot::{Ballot, Proposal};
use quorate_engine::collections::Entry;

/// The leader's state for one undecided transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct LeaderState {
    participants: Vec<NodeId>,
    stage: Stage,
    /// The highest round number in any ballot that this leader has seen.
    highest_round: u64,
    /// How many ballots this leader has started. The timeout doubles with each.
    ballots_started: u32,
    /// Under contention, the timeout keeps doubling beyond the limit of `retries`.
    backoff: CandidateBackoff<5>,
}

impl LeaderState {
    fn new(ctx: &Context<'_, Node>, participants: Vec<NodeId>, stage: Stage) -> LeaderState {
        LeaderState {
            participants,
            stage,
            highest_round: 0,
            ballots_started: 0,
            backoff: CandidateBackoff::new(ctx.options().candidate_backoff),
        }
    }

    /// Backs off if an answer belongs to a ballot that this leader has given up.
    fn note_answer(&mut self, answered: Ballot) {
        if let Stage::AwaitingPromises { ballot, .. } | Stage::AwaitingAcceptances { ballot, .. } = self.stage
            && answered < ballot
        {
            self.backoff.note_contention(self.ballots_started.into());
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Stage {
    /// Ballot 0. Holds the acceptors that have accepted a yes vote from every participant.
    Voting(ChunkSet<NodeId>),
    /// Phase 1 of a later ballot. Each acceptor's promise lists the proposals that it has accepted.
    AwaitingPromises { ballot: Ballot, promises: ChunkMap<NodeId, Proposals> },
    /// Phase 2 of a later ballot, in which the leader has proposed `votes`.
    AwaitingAcceptances { ballot: Ballot, votes: Vec<(NodeId, Vote)>, accepted_by: ChunkSet<NodeId> },
}

fn commit_or_retryable_abort(commit: bool) -> Decision {
    if commit { Decision::Commit } else { Decision::RETRYABLE_ABORT }
}

impl Node {
    /// Handles `Begin`: asks the other participants to prepare, and accepts the sender's yes vote with its read `values`.
    pub(super) fn handle_begin(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, request: &Transaction, values: Vec<Value>) {
        let options = ctx.options();
        let accesses = request.by_participant(options.common.participant_count);
        let participants: Vec<NodeId> = accesses.keys().copied().collect();
        let acceptors = self.early_acceptances.remove(&tx).unwrap_or_default();
        // `Begin` may be a duplicate, or may arrive after a later ballot has determined the outcome. Then send no `Prepare`.
        let is_known = self.leader_states.contains_key(&tx) || self.known_outcomes.contains_key(&tx);
        if !is_known && !self.acceptor_states.contains_key(&tx) {
            self.leader_states.insert(tx, LeaderState::new(ctx, participants.clone(), Stage::Voting(acceptors)));
            self.timers.set(ctx, TimerId::BallotTimeout(tx), options.prepare_timeout);
            for (node, accesses) in accesses.into_iter().filter(|(node, _)| *node != from) {
                self.send_or_handle(ctx, node, Message::Prepare(tx, Box::new(Work::new(accesses, participants.clone()))));
            }
        }
        self.handle_vote(ctx, from, tx, &participants, values);
    }

    /// Handles a no vote by aborting without the acceptors. This is safe because only the participant itself may propose
    /// `Prepared` in its Paxos instance, so no ballot can choose a yes vote.
    pub(super) fn handle_no_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, abort_reason: AbortReason) {
        let Some(LeaderState { stage: Stage::Voting(_), participants, .. }) = self.leader_states.get_mut(&tx) else { return };
        // The sender has already aborted, so it needs no decision.
        participants.retain(|node| *node != from);
        self.decide(ctx, tx, Decision::abort(abort_reason));
    }

    /// Handles phase 2b of ballot 0: the acceptor `from` has accepted a yes vote from every participant.
    pub(super) fn handle_accepted(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId) {
        if !self.acceptor_states.contains_key(&tx) && ctx.options().tolerate_reordering {
            self.early_acceptances.entry(tx).or_default().insert(from);
        }
        let Some(LeaderState { stage: Stage::Voting(acceptors), .. }) = self.leader_states.get_mut(&tx) else { return };
        acceptors.insert(from);
        if acceptors.len() >= ctx.options().quorum_size() {
            self.decide(ctx, tx, Decision::Commit);
        }
    }

    /// Ends ballot 0 for the leader in Faster Paxos Commit. The acceptors inform the participants directly, and a participant
    /// that misses their messages sends `Inquire`.
    pub(super) fn stop_leading_first_ballot(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        if self.leader_states.get(&tx).is_some_and(|state| matches!(state.stage, Stage::Voting(_))) {
            self.leader_states.remove(&tx);
            self.timers.cancel(ctx, TimerId::BallotTimeout(tx));
        }
    }

    fn decide(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision) {
        let Some(state) = self.leader_states.remove(&tx) else { return };
        self.timers.cancel(ctx, TimerId::BallotTimeout(tx));
        let commit = decision.is_commit();
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Decided { tx, commit });
        self.known_outcomes.insert(tx, commit);
        let is_recovery = !matches!(state.stage, Stage::Voting(_));
        for node in state.participants {
            self.send_decision(ctx, node, tx, decision, is_recovery);
        }
    }

    /// Sends a decision. `tx.origin` answers the client, so a commit sent to that node includes the read results.
    fn send_decision(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: TxId, decision: Decision, is_recovery: bool) {
        let needs_reads = to == tx.origin || ctx.options().mistake == Some(Mistake::ReadsToAll);
        let state = self.acceptor_states.get(&tx).filter(|_| needs_reads && decision.is_commit());
        let reads = state.map_or_else(Reads::new, |state| state.reads.clone());
        self.send_or_handle(ctx, to, Message::Decision { tx, decision, is_recovery, reads });
    }

    /// Handles `Inquire`: replies with the decision if this node knows it, and otherwise starts a new ballot.
    pub(super) fn handle_inquire(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, participants: Vec<NodeId>) {
        if let Some(commit) = self.known_outcomes.get(&tx) {
            // The reason for an abort is not stored. Report a retryable abort, so that the node that started `tx` retries.
            let decision = commit_or_retryable_abort(*commit);
            return ctx.repeating_if(from != ctx.node(), |ctx| self.send_decision(ctx, from, tx, decision, true));
        }
        if let Entry::Vacant(vacant) = self.leader_states.entry(tx) {
            let stage = Stage::AwaitingPromises { ballot: Ballot::default(), promises: ChunkMap::new() };
            vacant.insert(LeaderState::new(ctx, participants, stage));
            ctx.fact(Fact::TimedOut(tx));
            self.start_ballot(ctx, tx);
        }
    }

    /// Starts a higher ballot, because votes or responses from acceptors did not arrive in time.
    pub(super) fn handle_ballot_timeout(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        ctx.fact(Fact::TimedOut(tx));
        match ctx.options().mistake == Some(Mistake::LeaderAbortsAlone) {
            true => self.decide(ctx, tx, Decision::RETRYABLE_ABORT),
            false => self.start_ballot(ctx, tx),
        }
    }

    /// Starts a ballot higher than any that this node has seen. The local acceptor persists its promise first, so that no ballot
    /// is reused, even after a restart.
    fn start_ballot(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let options = ctx.options();
        let promised = self.acceptor_states.get(&tx).map_or(Ballot::default(), AcceptorState::promised_ballot);
        let Some(state) = self.leader_states.get_mut(&tx) else { return };
        let ballot = Ballot::after_round(state.highest_round.max(promised.round), ctx.node(), None);
        state.highest_round = ballot.round;
        state.stage = Stage::AwaitingPromises { ballot, promises: ChunkMap::new() };
        let delay = options
            .retry
            .backoff_delay(options.commit_timeout, state.ballots_started)
            .max(state.backoff.scale(options.commit_timeout));
        state.ballots_started += 1;
        let participants = state.participants.clone();
        // Give each acceptor a different timeout, so that two leaders do not keep preempting each other.
        let acceptor_index = u64::from(options.acceptor_index(ctx.node()).unwrap_or_default());
        self.timers.set(ctx, TimerId::BallotTimeout(tx), delay + delay / u64::from(options.acceptor_count()) * acceptor_index);
        self.handle_phase_1a(ctx, ctx.node(), tx, ballot, &participants);
    }

    /// Handles a promise. Once a quorum has promised, proposes for each participant the vote accepted in the highest ballot, or
    /// `Aborted` if no vote was accepted.
    pub(super) fn handle_phase_1b(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, ballot: Ballot, accepted: Proposals) {
        let options = ctx.options();
        let Some(state) = self.leader_states.get_mut(&tx) else { return };
        state.note_answer(ballot);
        let Stage::AwaitingPromises { ballot: current_ballot, promises } = &mut state.stage else { return };
        if *current_ballot != ballot {
            return;
        }
        promises.insert(from, accepted);
        if promises.len() < options.quorum_size() {
            // Ask the other acceptors only once the local acceptor's promise is durable, so that the ballot is never reused.
            if from == ctx.node() {
                for acceptor in options.acceptors().filter(|acceptor| *acceptor != from) {
                    let request = Message::Phase1a(tx, ballot, state.participants.clone());
                    ctx.repeating_if(state.ballots_started > 1, |ctx| ctx.send(acceptor, request));
                }
            }
            return;
        }
        let reported_proposals = promises.values().flatten().filter(|_| options.mistake != Some(Mistake::PhaseOneIgnored));
        let mut highest_proposals: ChunkMap<NodeId, Option<Proposal<Vote>>> = ChunkMap::new();
        for (participant, proposal) in reported_proposals {
            Proposal::keep_higher(highest_proposals.entry(*participant).or_default(), proposal.clone());
        }
        let choose_vote = |participant: &NodeId| {
            let highest = highest_proposals.get(participant).and_then(Option::as_ref);
            (*participant, highest.map_or(Vote::Aborted, |proposal| proposal.value))
        };
        let votes: Vec<(NodeId, Vote)> = state.participants.iter().map(choose_vote).collect();
        state.stage = Stage::AwaitingAcceptances { ballot, votes: votes.clone(), accepted_by: ChunkSet::new() };
        for acceptor in options.acceptors() {
            self.send_or_handle(ctx, acceptor, Message::Phase2a(tx, ballot, votes.clone()));
        }
    }

    /// Another node leads a higher ballot. Remembers its round, so that this node's next ballot exceeds it.
    pub(super) fn handle_preempted(&mut self, tx: TxId, ballot: Ballot) {
        let Some(state) = self.leader_states.get_mut(&tx) else { return };
        state.highest_round = state.highest_round.max(ballot.round);
        state.backoff.note_contention(state.ballots_started.into());
    }

    /// Handles phase 2b. Once a quorum has accepted, the votes are chosen, and the transaction commits if all are `Prepared`.
    pub(super) fn handle_phase_2b(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, ballot: Ballot) {
        let Some(state) = self.leader_states.get_mut(&tx) else { return };
        state.note_answer(ballot);
        let Stage::AwaitingAcceptances { ballot: current_ballot, votes, accepted_by } = &mut state.stage else { return };
        if *current_ballot != ballot {
            return;
        }
        accepted_by.insert(from);
        if accepted_by.len() >= ctx.options().quorum_size() {
            let commit = votes.iter().all(|(_, vote)| *vote == Vote::Prepared);
            self.decide(ctx, tx, commit_or_retryable_abort(commit));
        }
    }
}
