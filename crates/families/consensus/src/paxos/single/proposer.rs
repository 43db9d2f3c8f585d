//! The proposer (Lamport, "Paxos made simple", §2.2), one per key. It retransmits requests while replies are missing.
//! A preempted proposer backs off for a random time, so that duelling proposers do not livelock (§2.4).

use super::message::{LastAccepted, Message, PROPOSERS_MAX, Record, Timer};
use super::node::{AfterSync, Ctx, Fact, Paxos};
use crate::paxos::ballot::{Ballot, Proposal};
use crate::paxos::monitor::ProtocolStep;
use crate::paxos::options::Mistake;
use quorate::candidate_backoff::CandidateBackoff;
use quorate::machine::{Command, Response};
use quorate_engine::collections::ChunkSet;
use quorate_engine::{NodeId, OpId, Wire};

/// With the default `backoff-max`, the longest wait then outlasts a ballot between continents.
pub(super) const BACKOFF_DOUBLINGS_MAX: u8 = 4;

/// The proposer for one key. It starts ballots until a value is chosen.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Proposer {
    /// The index of this proposer's timer. A node has `PROPOSERS_MAX` such timer slots.
    pub(super) timer_slot: u8,
    pub(super) ballot: Ballot,
    /// The highest `Ballot::round` that the proposer has seen for this key.
    highest_round: u64,
    phase: Phase,
    backoff: CandidateBackoff<BACKOFF_DOUBLINGS_MAX>,
    /// Reads that arrived before the current ballot started. If phase 1 finds no accepted value, these reads return "no value".
    reads: Vec<OpId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
enum Phase {
    /// Waiting for the local acceptor's promise to become durable.
    PersistingPromise,
    /// Phase 1. Holds the acceptors that have promised, and the highest proposal that they reported.
    Preparing(ChunkSet<NodeId>, LastAccepted),
    /// Phase 2. Holds the proposed value, and the acceptors that have accepted it.
    Accepting(Command, ChunkSet<NodeId>),
    /// Backing off before the next ballot.
    #[default]
    Preempted,
}

impl Paxos {
    /// Starts a proposer for `key` unless one is running. If all timer slots are in use, queues the key.
    pub(super) fn propose(&mut self, ctx: Ctx<'_, '_>, key: u32) {
        if self.proposers.contains_key(&key) || self.waiting_keys.contains(&key) {
            return;
        }
        let used_slots: ChunkSet<u8> = self.proposers.values().map(|proposer| proposer.timer_slot).collect();
        let Some(timer_slot) = (0..PROPOSERS_MAX).find(|timer_slot| !used_slots.contains(timer_slot)) else {
            return self.waiting_keys.push_back(key);
        };
        self.proposers.insert(
            key,
            Proposer { timer_slot, backoff: CandidateBackoff::new(ctx.options().candidate_backoff), ..Proposer::default() },
        );
        self.start_ballot(ctx, key);
    }

    /// Starts a ballot higher than any seen. The local acceptor promises the ballot first. Once that promise is durable, this
    /// node can never reuse the ballot (§2.5).
    fn start_ballot(&mut self, ctx: Ctx<'_, '_>, key: u32) {
        let options = ctx.options();
        let acceptor = self.acceptors.entry(key).or_default();
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        let ballot = Ballot::after_round(proposer.highest_round.max(acceptor.promised_ballot().round), self.me, options.mistake);
        acceptor.prepare(ballot);
        (proposer.ballot, proposer.phase) = (ballot, Phase::PersistingPromise);
        let clients = self.waiting_clients.get(&key).into_iter().flatten();
        proposer.reads = clients.filter(|(_, request)| !request.may_change_state()).map(|(operation, _)| *operation).collect();
        ctx.set_timer_within(Timer::Proposer(proposer.timer_slot), options.retry_min, options.retry_max);
        ctx.fact(Fact::BallotStarted(ballot));
        self.log_acceptor_state(ctx, Record::Promised(key, ballot));
        self.when_durable(ctx, AfterSync::Prepare(key, ballot));
    }

    /// Phase 1a: asks the other acceptors for promises. A ballot without a client only asks again for an overdue decision.
    pub(super) fn send_prepare(&mut self, ctx: Ctx<'_, '_>, key: u32, ballot: Ballot) {
        let now = self.time_if_proposals_expire(ctx);
        let acceptor = self.acceptors.entry(key).or_default();
        let Some(proposer) = self.proposers.get_mut(&key).filter(|proposer| proposer.ballot == ballot) else { return };
        let promised = acceptor.promised_ballot();
        if promised != ballot {
            return self.handle_refuse(ctx, key, ballot, promised);
        }
        let own_proposal = acceptor.accepted_in_range(.., now).next().map(|(_, proposal)| proposal);
        proposer.phase = Phase::Preparing(ChunkSet::from([self.me]), own_proposal);
        ctx.fact(Fact::Step(ProtocolStep::Promised { scope: key.into(), ballot }));
        self.open_phases.sent(ctx, self.me, key, ctx.options().retry_min);
        ctx.repeating_if(!self.waiting_clients.contains_key(&key), |ctx| ctx.broadcast(Message::Prepare(key, ballot)));
        self.propose_if_quorum_promised(ctx, key);
    }

    pub(super) fn handle_promise(&mut self, ctx: Ctx<'_, '_>, from: NodeId, key: u32, ballot: Ballot, accepted: LastAccepted) {
        let Some(proposer) = self.proposers.get_mut(&key).filter(|proposer| proposer.ballot == ballot) else { return };
        let Phase::Preparing(promises, highest) = &mut proposer.phase else { return };
        promises.insert(from);
        if let Some(accepted) = accepted {
            Proposal::keep_higher(highest, accepted);
        }
        self.propose_if_quorum_promised(ctx, key);
    }

    /// Starts phase 2a if a quorum has promised. The proposal has "a value v, where v is the value of the highest-numbered
    /// proposal among the responses, or is any value if the responses reported no proposals".
    fn propose_if_quorum_promised(&mut self, ctx: Ctx<'_, '_>, key: u32) {
        let options = ctx.options();
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        let Phase::Preparing(promises, highest) = &mut proposer.phase else { return };
        if promises.len() < self.quorums.phase_1(ctx.nodes()) {
            return;
        }
        self.open_phases.answered(ctx, self.me, key);
        let accepted = highest.take().map(|proposal| proposal.value);
        let mut waiting_clients = self.waiting_clients.get(&key).into_iter().flatten();
        let first_update = || {
            let (operation, request) = waiting_clients.find(|(_, request)| request.may_change_state())?;
            Some(Command { operation: *operation, request: request.clone() })
        };
        let Some(value) = accepted.or_else(first_update) else { return self.answer_reads_with_no_value(ctx, key) };
        let (ballot, digest) = (proposer.ballot, value.wire_digest());
        proposer.phase = Phase::Accepting(value.clone(), ChunkSet::new());
        ctx.set_timer_within(Timer::Proposer(proposer.timer_slot), options.retry_min, options.retry_max);
        ctx.fact(Fact::Step(ProtocolStep::Proposed { instance: key.into(), ballot, value: Some(digest) }));
        let proposal = Proposal { ballot, value };
        self.open_phases.sent(ctx, self.me, key, ctx.options().retry_min);
        ctx.repeating_if(!self.waiting_clients.contains_key(&key), |ctx| ctx.broadcast(Message::Accept(key, proposal.clone())));
        self.handle_accept(ctx, self.me, key, proposal);
    }

    /// Returns "no value" to the reads that arrived before the ballot started, and starts a new ballot for later requests. The
    /// answer is safe: a quorum had accepted nothing and rejects lower ballots, so no value was chosen before this ballot.
    fn answer_reads_with_no_value(&mut self, ctx: Ctx<'_, '_>, key: u32) {
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        proposer.backoff.reset();
        let waiting_clients = self.waiting_clients.entry(key).or_default();
        for (operation, _) in waiting_clients.extract_if(.., |(operation, _)| proposer.reads.contains(operation)) {
            ctx.reply(operation, Response::Value(None));
        }
        if waiting_clients.is_empty() {
            self.waiting_clients.remove(&key);
            self.stop_proposing(ctx, key);
        } else {
            self.start_ballot(ctx, key);
        }
    }

    /// Counts an acceptance. Once a quorum has accepted, announces the chosen value as the distinguished learner (§2.3).
    pub(super) fn handle_accepted(&mut self, ctx: Ctx<'_, '_>, from: NodeId, key: u32, ballot: Ballot) {
        let Some(proposer) = self.proposers.get_mut(&key).filter(|proposer| proposer.ballot == ballot) else { return };
        let Phase::Accepting(value, acceptors) = &mut proposer.phase else { return };
        acceptors.insert(from);
        if acceptors.len() >= self.quorums.awaited_acceptances(ctx.nodes(), ctx.options().mistake) {
            let value = value.clone();
            self.open_phases.answered(ctx, self.me, key);
            ctx.fact(Fact::Decided { key });
            ctx.broadcast(Message::Chosen(key, value.clone()));
            self.learn_chosen(ctx, key, value);
        }
    }

    /// Backs off after a refusal. If an acceptor has promised a higher ballot, "it is probably a good idea to abandon a proposal"
    /// (§2.2).
    pub(super) fn handle_refuse(&mut self, ctx: Ctx<'_, '_>, key: u32, ballot: Ballot, promised: Ballot) {
        let Some(proposer) = self.proposers.get_mut(&key).filter(|proposer| proposer.ballot == ballot) else { return };
        proposer.highest_round = proposer.highest_round.max(promised.round);
        if proposer.phase != Phase::Preempted {
            proposer.phase = Phase::Preempted;
            self.open_phases.forget(self.me, key);
            let (options, backoff) = (ctx.options(), proposer.backoff);
            ctx.set_timer_within(
                Timer::Proposer(proposer.timer_slot),
                backoff.scale(options.backoff_min),
                backoff.scale(options.backoff_max),
            );
            proposer.backoff.note_contention(ballot.round);
            ctx.fact(Fact::Preempted(ballot));
            ctx.report_backlog("backoff-max", (key, ballot), 1);
        }
    }

    /// Handles a proposer's timeout: retransmits to the acceptors that have not replied, or starts a new ballot after a backoff.
    pub(super) fn handle_proposer_timeout(&mut self, ctx: Ctx<'_, '_>, timer_slot: u8) {
        let owner = self.proposers.iter().find(|(_, proposer)| proposer.timer_slot == timer_slot);
        let Some((&key, proposer)) = owner else { return };
        let others = ctx.others();
        let silent_nodes = |responders| others.iter().filter(move |node| !ChunkSet::contains(responders, node));
        match &proposer.phase {
            // Without a client, it leaves the key to its rival. If that fails, the catch-up timer proposes again.
            Phase::Preempted if proposer.backoff.is_on() && !self.waiting_clients.contains_key(&key) => {
                return self.stop_proposing(ctx, key);
            }
            Phase::Preempted => {
                ctx.report_backlog("backoff-max", (key, proposer.ballot), 0);
                return self.start_ballot(ctx, key);
            }
            Phase::PersistingPromise if ctx.options().mistake == Some(Mistake::ForgottenTimer) => return,
            Phase::PersistingPromise => {}
            _ if !self.open_phases.try_resend(ctx, self.me, key, ctx.options().retry_min) => {}
            Phase::Preparing(promises, _) => {
                ctx.repeating(|ctx| ctx.multicast(silent_nodes(promises), Message::Prepare(key, proposer.ballot)))
            }
            Phase::Accepting(value, acceptors) => {
                let proposal = Proposal { ballot: proposer.ballot, value: value.clone() };
                ctx.repeating(|ctx| ctx.multicast(silent_nodes(acceptors), Message::Accept(key, proposal)));
            }
        }
        ctx.set_timer_within(Timer::Proposer(timer_slot), ctx.options().retry_min, ctx.options().retry_max);
    }

    /// Whether a message answers a phase that is over. A later ballot has a higher round than the local acceptor's promise.
    pub(super) fn is_obsolete_response(&self, message: &Message) -> bool {
        let (Message::Promise(key, ballot, _) | Message::Accepted(key, ballot) | Message::Refuse { key, ballot, .. }) = message
        else {
            return false;
        };
        match self.proposers.get(key).filter(|proposer| proposer.ballot == *ballot) {
            Some(proposer) => matches!(
                (message, &proposer.phase),
                (Message::Promise(..), Phase::Accepting(..) | Phase::Preempted) | (Message::Accepted(..), Phase::Preempted)
            ),
            None => self.acceptors.get(key).is_some_and(|acceptor| ballot.round <= acceptor.promised_ballot().round),
        }
    }

    /// Removes the proposer for `key`, and gives its timer slot to the next queued key.
    pub(super) fn stop_proposing(&mut self, ctx: Ctx<'_, '_>, key: u32) {
        self.waiting_keys.retain(|waiting_key| *waiting_key != key);
        let Some(proposer) = self.proposers.remove(&key) else { return };
        self.open_phases.forget(self.me, key);
        ctx.cancel_timer(Timer::Proposer(proposer.timer_slot));
        if let Some(next_key) = self.waiting_keys.pop_front() {
            self.propose(ctx, next_key);
        }
    }
}
