//! The leader asks all participants to prepare, collects the acceptors' reports and announces the decision. The leader of a later
//! ballot recovers the votes from the acceptors, and proposes `Aborted` for every vote that none of them has seen.

use super::acceptor::AcceptorState;
use super::message::{Message, Proposals, Vote};
use super::node::{Alarm, Ctx, Node};
use super::options::Mistake;
use crate::commit::{AbortReason, CommitActor, Decision, Fact, Reads, Transaction, Tx, Value, Work};
use crate::consensus::paxos::ballot::{Ballot, Proposal};
use quorate::prelude::*;
use std::collections::btree_map::Entry;

/// The leader's state for one undecided transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct LeaderState {
    participants: Vec<NodeId>,
    stage: Stage,
    /// The highest ballot round that this leader has seen.
    pub(super) round: u64,
    /// Number of ballots that this leader has started; determines the back-off.
    ballots_started: u32,
}

impl LeaderState {
    fn new(participants: Vec<NodeId>, stage: Stage) -> LeaderState {
        LeaderState { participants, stage, round: 0, ballots_started: 0 }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Stage {
    /// Ballot 0. Holds the acceptors that have accepted a yes vote from every participant.
    Voting(BTreeSet<NodeId>),
    /// Phase 1 of a later ballot. Holds the proposals that came with the promise of each acceptor.
    AwaitingPromises(Ballot, BTreeMap<NodeId, Proposals>),
    /// Phase 2 of a later ballot. Holds the proposed votes, and the acceptors that have accepted them.
    AwaitingAcceptances(Ballot, Vec<(NodeId, Vote)>, BTreeSet<NodeId>),
}

/// Turns an outcome into a decision. An abort is reported as a conflict, so that the operation can be retried.
fn commit_or_conflict(commit: bool) -> Decision {
    if commit { Decision::Commit } else { Decision::Abort(Some(AbortReason::Conflict)) }
}

impl Node {
    /// Handles `Begin`: asks the other participants to prepare.
    pub(super) fn handle_begin(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, transaction: &Transaction, values: Vec<Value>) {
        let options = ctx.options();
        let parts = transaction.by_participant(options.common.participant_count);
        let participants: Vec<NodeId> = parts.keys().copied().collect();
        // `Begin` may arrive twice, or after a later ballot has found the outcome.
        let is_new = !self.leader_states.contains_key(&tx)
            && !self.known_outcomes.contains_key(&tx)
            && !self.acceptor_states.contains_key(&tx);
        if is_new {
            let stage = Stage::Voting(BTreeSet::new());
            self.leader_states.insert(tx, LeaderState::new(participants.clone(), stage));
            self.alarms.set(ctx, Alarm::BallotTimeout(tx), options.prepare_timeout);
            for (node, parts) in parts.into_iter().filter(|(node, _)| *node != from) {
                let work = Work { parts, participants: participants.clone(), ..Work::default() };
                self.send_or_handle(ctx, node, Message::Prepare(tx, Box::new(work)));
            }
        }
        self.handle_vote(ctx, from, tx, &participants, values);
    }

    /// Handles a no vote. Only the participant can propose `Prepared` for its own instance, so aborting is safe without the
    /// acceptors.
    pub(super) fn handle_refuse(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, abort_reason: AbortReason) {
        if self.leader_states.get(&tx).is_some_and(|leader_state| matches!(leader_state.stage, Stage::Voting(_))) {
            self.decide(ctx, tx, Decision::Abort(Some(abort_reason)), Some(from));
        }
    }

    /// Handles the report of an acceptor that has accepted all votes in the first ballot.
    pub(super) fn handle_accepted(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx) {
        let Some(LeaderState { stage: Stage::Voting(acceptors), .. }) = self.leader_states.get_mut(&tx) else { return };
        acceptors.insert(from);
        if acceptors.len() >= ctx.options().quorum() {
            self.decide(ctx, tx, Decision::Commit, None);
        }
    }

    /// Ends ballot 0 for the leader in Faster Paxos Commit. The acceptors inform the participants directly, and a participant
    /// that misses their messages sends `Inquire`.
    pub(super) fn stop_leading_first_ballot(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        if self.leader_states.get(&tx).is_some_and(|leader_state| matches!(leader_state.stage, Stage::Voting(_))) {
            self.leader_states.remove(&tx);
            self.alarms.cancel(ctx, Alarm::BallotTimeout(tx));
        }
    }

    /// Announces a decision to all participants except `informed`, which already knows it.
    fn decide(&mut self, ctx: Ctx<'_, '_>, tx: Tx, decision: Decision, informed: Option<NodeId>) {
        let Some(leader_state) = self.leader_states.remove(&tx) else { return };
        self.alarms.cancel(ctx, Alarm::BallotTimeout(tx));
        let commit = decision == Decision::Commit;
        ctx.add_cause(tx.operation);
        ctx.fact(Fact::Decided { tx, commit });
        self.known_outcomes.insert(tx, commit);
        let again = !matches!(leader_state.stage, Stage::Voting(_));
        for node in leader_state.participants.into_iter().filter(|node| Some(*node) != informed) {
            self.send_decision(ctx, node, tx, decision, again);
        }
    }

    /// Sends a decision. The participant that answers the client also gets the values read.
    fn send_decision(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: Tx, decision: Decision, again: bool) {
        let state = self.acceptor_states.get(&tx).filter(|_| to == tx.origin && decision == Decision::Commit);
        let reads = state.map_or_else(Reads::new, |state| state.reads.clone());
        self.send_or_handle(ctx, to, Message::Decision { tx, decision, again, reads });
    }

    /// Handles `Inquire`: replies with the decision if this node knows it, and otherwise starts a new ballot.
    pub(super) fn handle_inquire(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, participants: Vec<NodeId>) {
        if let Some(commit) = self.known_outcomes.get(&tx) {
            // The reason for an abort is not stored. Report a conflict, so that the transaction's origin retries.
            return self.send_decision(ctx, from, tx, commit_or_conflict(*commit), true);
        }
        if let Entry::Vacant(vacant) = self.leader_states.entry(tx) {
            let stage = Stage::AwaitingPromises(Ballot::default(), BTreeMap::new());
            vacant.insert(LeaderState::new(participants, stage));
            ctx.fact(Fact::Suspected(tx));
            self.start_ballot(ctx, tx);
        }
    }

    /// Handles a timeout while waiting for votes or acceptors: starts a higher ballot.
    pub(super) fn handle_ballot_timeout(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        ctx.fact(Fact::Suspected(tx));
        match ctx.options().mistake == Some(Mistake::LeaderAbortsAlone) {
            true => self.decide(ctx, tx, Decision::Abort(Some(AbortReason::Conflict)), None),
            false => self.start_ballot(ctx, tx),
        }
    }

    /// Starts a ballot higher than any that this node has seen. The local acceptor persists its promise first, so that no ballot
    /// is reused, even after a restart.
    fn start_ballot(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        let options = ctx.options();
        let promised = self.acceptor_states.get(&tx).map_or(Ballot::default(), AcceptorState::promised_ballot);
        let Some(leader_state) = self.leader_states.get_mut(&tx) else { return };
        let ballot = Ballot::above(leader_state.round.max(promised.round), self.me, None);
        leader_state.round = ballot.round;
        leader_state.stage = Stage::AwaitingPromises(ballot, BTreeMap::new());
        let wait = options.retry.backoff_after(options.commit_timeout, leader_state.ballots_started);
        leader_state.ballots_started += 1;
        let participants = leader_state.participants.clone();
        // Stagger the timeout by acceptor, so that two leaders do not keep preempting each other.
        let acceptor_index = u64::from(options.acceptor_index(self.me).unwrap_or_default());
        self.alarms.set(ctx, Alarm::BallotTimeout(tx), wait + wait / (2 * u64::from(options.faults) + 1) * acceptor_index);
        self.handle_phase_1a(ctx, self.me, tx, ballot, &participants);
    }

    /// Sends phase 1a to the other acceptors. Called once the local acceptor has promised.
    fn send_phase_1a(&mut self, ctx: Ctx<'_, '_>, tx: Tx, ballot: Ballot) {
        let Some(leader_state) = self.leader_states.get(&tx) else { return };
        let participants = leader_state.participants.clone();
        for acceptor in ctx.options().acceptors().filter(|acceptor| *acceptor != self.me) {
            ctx.send(acceptor, Message::Phase1a(tx, ballot, participants.clone()));
        }
    }

    /// Handles a promise. Once a quorum has promised, proposes for each participant the vote accepted in the highest ballot, or
    /// `Aborted` if no vote was accepted.
    pub(super) fn handle_phase_1b(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, ballot: Ballot, accepted: Proposals) {
        let options = ctx.options();
        let Some(leader_state) = self.leader_states.get_mut(&tx) else { return };
        let Stage::AwaitingPromises(current_ballot, promises) = &mut leader_state.stage else { return };
        if *current_ballot != ballot {
            return;
        }
        promises.insert(from, accepted);
        if promises.len() < options.quorum() {
            if from == self.me {
                self.send_phase_1a(ctx, tx, ballot);
            }
            return;
        }
        let reported = promises.values().flatten().filter(|_| options.mistake != Some(Mistake::PhaseOneIgnored));
        let mut highest_proposals: BTreeMap<NodeId, Option<Proposal<Vote>>> = BTreeMap::new();
        for (participant, proposal) in reported {
            Proposal::keep_higher(highest_proposals.entry(*participant).or_default(), proposal.clone());
        }
        let vote = |participant: &NodeId| {
            let highest = highest_proposals.get(participant).and_then(Option::as_ref);
            (*participant, highest.map_or(Vote::Aborted, |proposal| proposal.value))
        };
        let votes: Vec<(NodeId, Vote)> = leader_state.participants.iter().map(vote).collect();
        leader_state.stage = Stage::AwaitingAcceptances(ballot, votes.clone(), BTreeSet::new());
        for acceptor in options.acceptors() {
            self.send_or_handle(ctx, acceptor, Message::Phase2a(tx, ballot, votes.clone()));
        }
    }

    /// Handles phase 2b. Once a quorum has accepted, the votes are chosen, and the transaction commits if all are `Prepared`.
    pub(super) fn handle_phase_2b(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, ballot: Ballot) {
        let Some(leader_state) = self.leader_states.get_mut(&tx) else { return };
        let Stage::AwaitingAcceptances(current_ballot, votes, acceptors) = &mut leader_state.stage else { return };
        if *current_ballot != ballot {
            return;
        }
        acceptors.insert(from);
        if acceptors.len() >= ctx.options().quorum() {
            let commit = votes.iter().all(|(_, vote)| *vote == Vote::Prepared);
            self.decide(ctx, tx, commit_or_conflict(commit), None);
        }
    }
}
