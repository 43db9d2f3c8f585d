//! Multi-Paxos leader election: phase 1 for all slots at once ("Paxos made simple", §3). A server that hears from no leader for
//! an election timeout requests promises. With the option `check_quorum`, acceptors reject other candidates while they hear from
//! a leader ("Paxos made live", §5.2).

use super::leader::Leader;
use super::marks;
use super::message::{Message, Proposals, Record, Slot, Timer, Value};
use super::monitor::{Fact, WHOLE_LOG};
use super::options::ReadMode;
use super::server::{AfterSync, Candidate, Ctx, MultiPaxos, Role};
use crate::paxos::ballot::Ballot;
use crate::paxos::monitor::ProtocolStep;
use crate::round_trips::CAMPAIGN;
use quorate_engine::NodeId;

impl MultiPaxos {
    pub(super) fn handle_election_timeout(&mut self, ctx: Ctx<'_, '_>) {
        if !self.first_election.outlasts_timeout() {
            return self.start_election(ctx);
        }
        self.restart_election_timer(ctx);
        if let Role::Candidate(candidate) = &self.role
            && !candidate.has_quorum
            && self.journal.is_durable()
        {
            ctx.repeating(|ctx| ctx.broadcast(Message::Prepare(candidate.ballot, self.commit_index + 1)));
        }
    }

    /// Starts a ballot higher than any seen. The local acceptor promises last, so that the server can still follow another leader
    /// until the other acceptors have promised.
    pub(super) fn start_election(&mut self, ctx: Ctx<'_, '_>) {
        self.restart_election_timer(ctx);
        self.leader = None;
        let highest_round = self.highest_round.max(self.acceptor.promised_ballot().round);
        let ballot = Ballot::after_round(highest_round, self.me, ctx.options().mistake);
        self.highest_round = ballot.round;
        self.role = Role::Candidate(Candidate { ballot, ..Candidate::default() });
        self.journal.append(ctx, Record::Attempted(ballot.round));
        self.when_durable(ctx, AfterSync::SendPrepare(ballot));
    }

    /// Phase 1a: requests promises for all slots that are not yet known to be chosen (§3).
    pub(super) fn send_prepare(&mut self, ctx: Ctx<'_, '_>, ballot: Ballot) {
        if self.candidate_in(ballot).is_some() {
            ctx.fact(Fact::Candidate(ballot));
            self.round_trips.start_campaign(ctx);
            ctx.broadcast(Message::Prepare(ballot, self.commit_index + 1));
            self.promise_locally_if_quorum(ctx);
        }
    }

    /// Phase 1b: promises the ballot or refuses it.
    pub(super) fn handle_prepare(&mut self, ctx: Ctx<'_, '_>, from: NodeId, ballot: Ballot, first_slot: Slot) {
        self.highest_round = self.highest_round.max(ballot.round);
        // While the leader is alive, withhold the promise and tell the candidate who leads.
        // `leader` may come from an old hint, so it does not tell who holds a lease.
        let is_leader =
            self.leader == Some(from) && (ctx.options().read_mode != ReadMode::Lease || self.lease_holder == Some(from));
        if ctx.options().check_quorum && self.has_recent_leader_contact && !is_leader {
            if let Some(leader) = self.leader {
                ctx.send(from, Message::LeaderHint(leader));
            }
            return;
        }
        // Proposals covered by the snapshot have been discarded, so the candidate must install the snapshot before it can lead.
        if first_slot <= self.snapshot_last_slot() {
            ctx.reached(marks::LAGGING_CANDIDATE);
            return self.offer_snapshot(ctx, from, ballot, first_slot);
        }
        let previous_promise = self.acceptor.promised_ballot();
        if !self.acceptor.prepare(ballot) {
            return ctx.send(from, Message::Refuse { ballot, promised: previous_promise });
        }
        if ballot > previous_promise {
            self.yield_to(ctx, ballot);
            self.log_acceptor_state(ctx, Record::Promised(ballot));
        }
        if self.election_timer.support(from) {
            self.restart_election_timer(ctx);
        }
        let now = self.time_if_proposals_expire(ctx);
        let accepted = self.acceptor.accepted_in_range(first_slot.., now).collect();
        self.when_durable(ctx, AfterSync::SendPromise(from, ballot, accepted));
    }

    /// Gives way to another candidate. Only the lower of two rivals does: the higher has spoiled the lower ballot
    /// already, so neither would win.
    fn yield_to(&mut self, ctx: Ctx<'_, '_>, rival: Ballot) {
        if let Role::Candidate(candidate) = &self.role {
            if candidate.ballot > rival {
                return;
            }
            self.election_timer.note_contention(candidate.ballot.round);
        }
        self.become_follower(ctx, None);
    }

    pub(super) fn handle_promise(&mut self, ctx: Ctx<'_, '_>, from: NodeId, ballot: Ballot, accepted: Proposals) {
        if self.candidate_in(ballot).is_some() || self.leader_in(ballot).is_some() {
            self.round_trips.answered(ctx, from, CAMPAIGN);
        } else if self.leader.is_none() {
            self.election_timer.note_contention(ballot.round);
        }
        let Some(candidate) = self.candidate_in(ballot) else { return };
        candidate.promises.insert(from);
        candidate.merge_accepted(accepted);
        self.promise_locally_if_quorum(ctx);
    }

    /// Adds the local acceptor's promise if it completes a quorum. The server becomes leader once this promise is durable.
    fn promise_locally_if_quorum(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Candidate(candidate) = &mut self.role else { return };
        if candidate.has_quorum || candidate.promises.len() + 1 < self.quorums.phase_1(ctx.nodes()) {
            return;
        }
        let ballot = candidate.ballot;
        if !self.acceptor.prepare(ballot) {
            return self.become_follower(ctx, None);
        }
        candidate.has_quorum = true;
        self.log_acceptor_state(ctx, Record::Promised(ballot));
        self.when_durable(ctx, AfterSync::BecomeLeader(ballot));
    }

    /// Takes over as leader. Re-proposes every value that may have been chosen, and fills gaps with no-ops (§3).
    pub(super) fn become_leader(&mut self, ctx: Ctx<'_, '_>, ballot: Ballot) {
        let now = self.time_if_proposals_expire(ctx);
        let own_proposals = self.acceptor.accepted_in_range(self.commit_index + 1.., now).collect();
        let Some(candidate) = self.candidate_in(ballot).filter(|candidate| candidate.has_quorum) else { return };
        candidate.merge_accepted(own_proposals);
        let prior_proposals = std::mem::take(&mut candidate.highest_proposals);
        ctx.fact(Fact::Step(ProtocolStep::Promised { scope: WHOLE_LOG, ballot }));
        ctx.fact(Fact::Elected(ballot));
        let last_slot = prior_proposals.last_key_value().map_or(self.commit_index, |(slot, _)| (*slot).max(self.commit_index));
        self.role = Role::Leader(Box::new(Leader::new(ballot, ctx.others().iter(), self.commit_index, last_slot)));
        self.leader = Some(self.me);
        self.first_election.end();
        self.has_recent_leader_contact = true;
        ctx.cancel_timer(Timer::Election);
        ctx.cancel_timer(Timer::LeaderSilence);
        // If the promises needed longer timeouts, so do the first responses.
        ctx.set_timer(Timer::QuorumCheck, self.election_timer.scale(ctx.options().election_max));
        self.election_timer.end_backoff(ctx);
        let value_to_propose = |slot| {
            let prior = prior_proposals.get(&slot);
            ctx.reached(if prior.is_some() { marks::INHERITED_VALUE } else { marks::GAP });
            prior.map_or(Value::Noop, |proposal| proposal.value.clone())
        };
        let values: Vec<Value> = (self.commit_index + 1..=last_slot).map(value_to_propose).collect();
        for batch in values.chunks(ctx.options().batch_max) {
            self.propose(ctx, batch.to_vec());
        }
        self.send_heartbeats(ctx);
        for (operation, request) in self.requests_awaiting_leader.take() {
            self.handle_client_request(ctx, operation, request);
        }
    }

    /// Steps down, because an acceptor has promised a higher ballot. With `check_quorum`, a leader then starts a new ballot at
    /// once, because its followers still consider it alive and would refuse any other candidate.
    pub(super) fn handle_ballot_refused(&mut self, ctx: Ctx<'_, '_>, ballot: Ballot, promised: Ballot) {
        self.highest_round = self.highest_round.max(promised.round);
        if self.leader_in(ballot).is_some() {
            ctx.reached(marks::REFUSED_LEADER);
            self.become_follower(ctx, None);
            if ctx.options().check_quorum {
                self.start_election(ctx);
            }
        } else if self.candidate_in(ballot).is_some() {
            self.yield_to(ctx, promised);
        }
    }

    /// Handles a rejection from a server that still hears from `leader`. Redirects waiting clients to `leader`, but keeps
    /// campaigning, because a majority may have lost contact with `leader`, as this candidate has.
    pub(super) fn handle_leader_hint(&mut self, ctx: Ctx<'_, '_>, from: NodeId, leader: NodeId) {
        self.request_catch_up(ctx, from);
        if self.leader.is_none() && leader != self.me {
            self.leader = Some(leader);
            self.redirect_waiting_clients(ctx, leader);
        }
    }

    /// The candidate state, if this server is campaigning in `ballot`.
    fn candidate_in(&mut self, ballot: Ballot) -> Option<&mut Candidate> {
        match &mut self.role {
            Role::Candidate(candidate) if candidate.ballot == ballot => Some(candidate),
            _ => None,
        }
    }
}

impl Candidate {
    /// Merges an acceptor's accepted proposals, keeping the highest ballot for each slot.
    fn merge_accepted(&mut self, accepted: Proposals) {
        for (slot, proposal) in accepted {
            let highest = self.highest_proposals.get(&slot);
            if highest.is_none_or(|highest| highest.ballot < proposal.ballot) {
                self.highest_proposals.insert(slot, proposal);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::options::Options;
    use super::*;
    use quorate::job::{Job, ReportDetail};
    use quorate::options::{Options as _, Values};
    use quorate_engine::bench::Bench;
    use quorate_engine::latency::Distribution;
    use quorate_engine::setup::Setup;
    use quorate_engine::time::SECOND;

    #[test]
    fn a_hint_does_not_end_a_lease_from_before_a_restart() {
        let (setup, values) = (Setup::plain(1, 3, SECOND, Distribution::Constant { ns: 0 }), Values::defaults(Options::FIELDS));
        let job =
            Job { setup: &setup, options: &values, variant: "right", workload: &[], text: None, keep: ReportDetail::Metrics };
        let options = Options { read_mode: ReadMode::Lease, check_quorum: true, ..Options::from_job(&job).unwrap() };
        let mut bench = Bench::<MultiPaxos>::new(&options, vec![Vec::new(); 3]);
        let ([holder, acceptor, candidate], low, high) =
            ([0, 1, 2].map(NodeId), Ballot { round: 1, proposer: 0 }, Ballot { round: 2, proposer: 2 });
        bench.inject(holder, acceptor, Message::Heartbeat { ballot: low, round: 1, leader_commit: 0 });
        while bench.complete_write(acceptor) {}
        assert!(bench.crash(acceptor) && bench.restart(acceptor));
        bench.inject(holder, acceptor, Message::LeaderHint(candidate));
        bench.inject(candidate, acceptor, Message::Prepare(high, 1));
        assert_eq!(bench.replica(acceptor).acceptor.promised_ballot(), low);
        assert!(bench.fire_timer(acceptor, Timer::LeaderSilence));
        bench.inject(candidate, acceptor, Message::Prepare(high, 1));
        assert_eq!(bench.replica(acceptor).acceptor.promised_ballot(), high);
    }
}
