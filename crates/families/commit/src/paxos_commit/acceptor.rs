//! The acceptor role of Paxos Commit (Gray and Lamport, "Consensus on transaction commit", 2006). An acceptor takes part in one
//! Paxos instance for each participant's vote. All instances of a transaction share their log records and messages.

use super::message::{Message, Proposals, Record, Vote};
use super::node::{Ctx, Node, Task};
use super::options::Mistake;
use crate::{CommitActor, Reads, TxId, Value};
use quorate_consensus::paxos::acceptor::Acceptor;
use quorate_consensus::paxos::ballot::{Ballot, Proposal};
use quorate_engine::NodeId;

/// A yes vote. Ballot 0 of each instance is reserved for the participant, which proposes its own vote without a phase 1.
const YES_VOTE: Proposal<Vote> = Proposal { ballot: Ballot { round: 0, proposer: 0 }, value: Vote::Prepared };

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct AcceptorState {
    pub(super) participants: Vec<NodeId>,
    /// The promised ballot, and the vote accepted for each participant.
    acceptor: Acceptor<NodeId, Vote>,
    /// Each participant's read results. They are not logged, so a restart loses them.
    pub(super) reads: Reads,
}

impl AcceptorState {
    pub(super) fn from_record(participants: &[NodeId], promised: Ballot, accepted: &Proposals) -> AcceptorState {
        let mut acceptor = Acceptor::default();
        acceptor.prepare(promised);
        for (participant, proposal) in accepted {
            acceptor.force_accept(*participant, proposal.clone());
        }
        AcceptorState { participants: participants.to_vec(), acceptor, reads: Reads::new() }
    }

    pub(super) fn promised_ballot(&self) -> Ballot {
        self.acceptor.promised_ballot()
    }

    fn accepted_votes(&self) -> Proposals {
        self.acceptor.accepted_in_range(.., None).collect()
    }

    /// Whether this acceptor has accepted `Prepared` from every participant in ballot 0.
    fn has_all_yes_votes(&self) -> bool {
        self.participants.iter().all(|participant| self.acceptor.accepted_proposal(*participant) == Some(&YES_VOTE))
    }
}

impl Node {
    /// Returns the acceptor state for `tx`, creating it on first use.
    fn acceptor_state(&mut self, tx: TxId, participants: &[NodeId]) -> &mut AcceptorState {
        let new_state = || AcceptorState { participants: participants.to_vec(), ..AcceptorState::default() };
        self.acceptor_states.entry(tx).or_insert_with(new_state)
    }

    /// Handles a yes vote (phase 2a of ballot 0). Waits for all participants' votes, and logs them in one write (§4.2).
    pub(super) fn handle_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, participants: &[NodeId], values: Vec<Value>) {
        let ignores_promise = ctx.options().mistake == Some(Mistake::VoteAfterPromise);
        let state = self.acceptor_state(tx, participants);
        if state.acceptor.accepted_proposal(from).is_some() {
            return;
        }
        if !state.acceptor.accept(from, YES_VOTE, 0, None) {
            // This acceptor has promised a higher ballot, so it rejects the vote unless the deliberate bug is enabled.
            if !ignores_promise {
                return;
            }
            state.acceptor.force_accept(from, YES_VOTE);
        }
        state.reads.insert(from, values);
        if state.has_all_yes_votes() {
            self.log_acceptor_state(ctx, tx);
            match ctx.options().mistake == Some(Mistake::AckBeforeSync) {
                true => self.run_task(ctx, Task::SendAccepted(tx)),
                false => self.when_durable(ctx, Task::SendAccepted(tx)),
            }
        }
    }

    /// Called once the accepted votes are durable. Sends phase 2b of ballot 0 to the leader or, in Faster Paxos Commit, to every
    /// participant. Only `tx.origin` answers the client, so only that participant receives the read results.
    pub(super) fn send_accepted(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.acceptor_states.get(&tx) else { return };
        let options = ctx.options();
        ctx.attribute_to(tx.operation);
        if !options.faster {
            return self.send_or_handle(ctx, options.first_leader(tx), Message::Accepted(tx, Reads::new()));
        }
        let (participants, reads) = (state.participants.clone(), state.reads.clone());
        self.stop_leading_first_ballot(ctx, tx);
        for participant in participants {
            let included_reads = if participant == tx.origin { reads.clone() } else { Reads::new() };
            self.send_or_handle(ctx, participant, Message::Accepted(tx, included_reads));
        }
    }

    fn log_acceptor_state(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.acceptor_states.get(&tx) else { return };
        let (participants, promised) = (state.participants.clone(), state.promised_ballot());
        self.journal.append(ctx, Record::Acceptor { tx, participants, promised, accepted: state.accepted_votes() });
    }

    /// Handles phase 1a: promises to reject lower ballots, and reports the votes accepted so far.
    pub(super) fn handle_phase_1a(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, ballot: Ballot, participants: &[NodeId]) {
        let state = self.acceptor_state(tx, participants);
        if !state.acceptor.prepare(ballot) {
            let promised = state.promised_ballot();
            return self.send_or_handle(ctx, from, Message::Preempted(tx, promised));
        }
        let accepted = state.accepted_votes();
        self.log_acceptor_state(ctx, tx);
        self.when_durable(ctx, Task::Send(from, Message::Phase1b(tx, ballot, accepted)));
    }

    /// Handles phase 2a of a later ballot: accepts all proposed votes, unless this acceptor has promised a higher ballot.
    pub(super) fn handle_phase_2a(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, ballot: Ballot, votes: &[(NodeId, Vote)]) {
        let participants: Vec<NodeId> = votes.iter().map(|(participant, _)| *participant).collect();
        let state = self.acceptor_state(tx, &participants);
        let promised = state.promised_ballot();
        if promised > ballot {
            return self.send_or_handle(ctx, from, Message::Preempted(tx, promised));
        }
        for (participant, vote) in votes {
            state.acceptor.accept(*participant, Proposal { ballot, value: *vote }, 0, None);
        }
        self.log_acceptor_state(ctx, tx);
        self.when_durable(ctx, Task::Send(from, Message::Phase2b(tx, ballot)));
    }
}
