//! Leader election (Raft paper, §5.2, §5.4.1), with pre-vote (Ongaro's thesis, §9.6) and leader stickiness: voters ignore
//! candidates while they hear from a leader (thesis §4.2.3).

use super::config::Server;
use super::leader::Leader;
use super::log::{Payload, Position, Term};
use super::message::{Message, Timer, Vote};
use super::monitor::Fact;
use super::options::{Mistake, ReadMode};
use super::server::{AfterSync, Ctx, Raft, Role};
use crate::round_trips::CAMPAIGN;
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkSet;
use quorate_engine::leaders::report_voters;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ElectionCause {
    Timeout,
    /// The leader asked for the election (thesis §3.10).
    Transfer,
}

impl Raft {
    /// "If election timeout elapses without receiving AppendEntries RPC from current leader or granting vote to candidate:
    /// convert to candidate" (figure 2). With pre-vote, the server first asks whether it could win.
    pub(super) fn handle_election_timeout(&mut self, ctx: Ctx<'_, '_>) {
        self.restart_election_timer(ctx);
        if self.first_election.outlasts_timeout() {
            return ctx.repeating(|ctx| self.repeat_vote_request(ctx));
        }
        // Forget the leader even on learners and removed servers, so that they stop redirecting clients there.
        self.leader = None;
        if !self.may_start_election(ctx) {
            return self.ask_whether_removed(ctx);
        }
        if self.is_own_vote_pending() {
            return;
        }
        let (term, last) = (self.term + 1, self.log.last_position());
        let pre_vote_request = Message::RequestVote { term, last, is_pre_vote: true, is_transfer: false };
        // Also ask the voters that `Removed` messages have named. Their responses may reveal a newer configuration.
        ctx.multicast(std::mem::take(&mut self.known_voters), pre_vote_request.clone());
        let may_be_behind = std::mem::take(&mut self.has_refused_newer_outsider);
        // A server that is not a member always uses pre-vote, to avoid disrupting a working leader.
        if !ctx.options().pre_vote && self.is_member && !may_be_behind {
            return self.start_election(ctx, ElectionCause::Timeout);
        }
        self.role = Role::PreCandidate(ChunkSet::from([self.me]));
        self.send_to_voters(ctx, pre_vote_request);
        self.advance_if_quorum_voted(ctx);
    }

    /// A voter learns of its removal from the answers to its campaign. A learner never campaigns, so it asks for a pre-vote in
    /// term 0, which nobody grants.
    fn ask_whether_removed(&mut self, ctx: Ctx<'_, '_>) {
        if self.is_member && self.term > 0 && !ctx.options().has_mistake(Mistake::LearnerNeverAsks) {
            let request = Message::RequestVote { term: 0, last: self.log.last_position(), is_pre_vote: true, is_transfer: false };
            let members = self.configuration.members().map(|server| server.node);
            ctx.multicast(members.chain(std::mem::take(&mut self.known_voters)), request);
        }
    }

    /// "On conversion to candidate, start election: increment currentTerm, vote for self, reset election timer, send RequestVote
    /// RPCs to all other servers" (figure 2).
    pub(super) fn start_election(&mut self, ctx: Ctx<'_, '_>, cause: ElectionCause) {
        self.set_term_and_vote(ctx, self.term + 1, Some(self.me.node));
        self.leader = None;
        self.role = Role::Candidate(ChunkSet::new());
        ctx.fact(Fact::Candidate(self.term));
        self.restart_election_timer(ctx);
        self.when_durable(ctx, AfterSync::RequestVotes { term: self.term, is_transfer: cause == ElectionCause::Transfer });
    }

    /// Called once the candidate's vote for itself is durable. Sends RequestVote to the other voters.
    pub(super) fn request_votes(&mut self, ctx: Ctx<'_, '_>, term: Term, is_transfer: bool) {
        if let Role::Candidate(votes) = &mut self.role
            && term == self.term
        {
            votes.insert(self.me);
            self.round_trips.start_campaign(ctx);
            ctx.fact(Fact::Voted { term, candidate: self.me.node });
            let last = self.log.last_position();
            self.send_to_voters(ctx, Message::RequestVote { term, last, is_pre_vote: false, is_transfer });
            self.advance_if_quorum_voted(ctx);
        }
    }

    fn repeat_vote_request(&self, ctx: Ctx<'_, '_>) {
        if matches!(self.role, Role::Candidate(_)) && !self.is_own_vote_pending() {
            let (term, last) = (self.term, self.log.last_position());
            self.send_to_voters(ctx, Message::RequestVote { term, last, is_pre_vote: false, is_transfer: false });
        }
    }

    fn send_to_voters(&self, ctx: Ctx<'_, '_>, request: Message) {
        let voters = self.configuration.voters.union(&self.configuration.outgoing);
        ctx.multicast(voters.map(|server| server.node), request);
    }

    /// Handles a pre-vote request: replies whether this server would grant its vote, without changing its term or vote.
    pub(super) fn handle_pre_vote_request(&mut self, ctx: Ctx<'_, '_>, from: NodeId, term: Term, last: Position) {
        self.notify_if_removed(ctx, from);
        if ctx.options().has_mistake(Mistake::PreVoteCountsAsHeartbeat) && self.leader == Some(from) {
            self.handle_leader_contact(ctx, from);
        }
        let is_granted = term > self.term && self.is_candidate_up_to_date(ctx, last) && !self.has_recent_leader_contact;
        let term = if is_granted { term } else { self.term };
        let leader = self.leader.filter(|_| !is_granted && self.has_recent_leader_contact);
        ctx.send(from, Message::Vote(Vote { term, generation: self.me.generation, is_granted, is_pre_vote: true, leader }));
    }

    /// Handles RequestVote (figure 2).
    pub(super) fn handle_vote_request(&mut self, ctx: Ctx<'_, '_>, from: NodeId, term: Term, last: Position, is_transfer: bool) {
        self.notify_if_removed(ctx, from);
        // "If a server receives a RequestVote request within the minimum election timeout of hearing from a current leader, it
        // does not update its term or grant its vote" (thesis §4.2.3).
        // Another message may have raised the term already. That does not end the lease of an earlier term's leader.
        let is_first_vote_of_term = term == self.term && self.voted_for.is_none();
        let would_break_lease = ctx.options().read_mode == ReadMode::Lease && is_first_vote_of_term && term > self.lease_term;
        if ctx.options().check_quorum && !is_transfer && (term > self.term || would_break_lease) && self.has_recent_leader_contact
        {
            return ctx.send(from, Message::Vote(Vote { leader: self.leader, ..self.refusal() }));
        }
        self.observe_term(ctx, term);
        if is_transfer {
            self.note_transfer_election(from, term);
        }
        // "Reply false if term < currentTerm." "If votedFor is null or candidateId, and candidate's log is at least as up-to-date
        // as receiver's log, grant vote."
        let can_vote = self.voted_for.is_none_or(|candidate| candidate == from);
        if term == self.term && can_vote && matches!(self.role, Role::Follower) && self.is_candidate_up_to_date(ctx, last) {
            if self.voted_for.is_none() {
                self.set_term_and_vote(ctx, term, Some(from));
            }
            if self.election_timer.support(from) {
                self.restart_election_timer(ctx);
            }
            self.when_durable(ctx, AfterSync::Vote(term, from));
        } else {
            self.has_refused_newer_outsider |=
                last > self.log.last_position() && self.configuration.members().all(|server| server.node != from);
            self.when_durable(ctx, AfterSync::Send(from, Message::Vote(self.refusal())));
        }
    }

    /// The negative response to RequestVote in the current term.
    fn refusal(&self) -> Vote {
        Vote { term: self.term, generation: self.me.generation, is_granted: false, is_pre_vote: false, leader: None }
    }

    /// Called once a granted vote is durable. Sends the vote, unless the term has changed in the meantime.
    pub(super) fn send_vote(&mut self, ctx: Ctx<'_, '_>, term: Term, candidate: NodeId) {
        if term == self.term {
            ctx.fact(Fact::Voted { term, candidate });
            ctx.send(candidate, Message::Vote(Vote { is_granted: true, ..self.refusal() }));
        }
    }

    pub(super) fn handle_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, vote: &Vote) {
        if !vote.is_pre_vote {
            let is_current = vote.is_granted && vote.term == self.term;
            if is_current {
                self.round_trips.answered(ctx, from, CAMPAIGN);
            }
            let is_useful = is_current && matches!(self.role, Role::Candidate(_));
            if !is_useful && self.leader.is_none() && vote.leader.is_none() {
                self.election_timer.note_contention(vote.term);
            }
        }
        if vote.is_granted { self.handle_vote_granted(ctx, from, vote) } else { self.handle_vote_refused(ctx, vote) }
    }

    /// Handles a refused vote. If the response names a leader and this server knows none, redirects waiting clients there.
    /// The election continues, because a majority may have lost contact with that leader, as this server has.
    fn handle_vote_refused(&mut self, ctx: Ctx<'_, '_>, vote: &Vote) {
        self.observe_term(ctx, vote.term);
        if let Some(leader) = vote.leader.filter(|leader| self.leader.is_none() && *leader != self.me.node) {
            self.leader = Some(leader);
            self.redirect_waiting_clients(ctx);
        }
    }

    fn handle_vote_granted(&mut self, ctx: Ctx<'_, '_>, from: NodeId, vote: &Vote) {
        let voter = Server { node: from, generation: vote.generation };
        match &mut self.role {
            Role::PreCandidate(votes) if vote.is_pre_vote && vote.term == self.term + 1 => votes.insert(voter),
            Role::Candidate(votes) if !vote.is_pre_vote && vote.term == self.term => votes.insert(voter),
            _ => return,
        };
        self.advance_if_quorum_voted(ctx);
    }

    /// "If votes received from majority of servers: become leader" (figure 2). A majority of pre-votes starts the election.
    fn advance_if_quorum_voted(&mut self, ctx: Ctx<'_, '_>) {
        let (Role::PreCandidate(votes) | Role::Candidate(votes)) = &self.role else { return };
        if self.configuration.is_quorum(|server| votes.contains(&server)) {
            match self.role {
                Role::PreCandidate(_) => self.start_election(ctx, ElectionCause::Timeout),
                _ => self.become_leader(ctx),
            }
        }
    }

    /// Takes over as leader. Appends a no-op entry if the option `leader_noop` is set or a joint configuration must be completed.
    fn become_leader(&mut self, ctx: Ctx<'_, '_>) {
        let unapplied_entries = self.log.iter().filter(|(index, _)| *index > self.last_applied);
        let unapplied_operations = unapplied_entries.filter_map(|(_, entry)| entry.operation()).collect();
        // `Leader::durable_index` starts at 0, because the log may not be on disk yet. `LogDurable` below raises the index.
        self.role = Role::Leader(Box::new(Leader { term: self.term, unapplied_operations, ..Leader::default() }));
        self.leader = Some(self.me.node);
        self.first_election.end();
        self.update_followers(ctx);
        self.has_recent_leader_contact = true;
        ctx.cancel_timer(Timer::Election);
        ctx.cancel_timer(Timer::LeaderSilence);
        // If the votes needed longer timeouts, so do the first responses.
        ctx.set_timer(Timer::QuorumCheck, self.election_timer.scale(ctx.options().election_max));
        self.election_timer.end_backoff(ctx);
        report_voters(ctx, self.configuration.voting_nodes());
        ctx.fact(Fact::Elected(self.term));
        if ctx.options().leader_noop || self.configuration.is_joint() {
            self.append_entry(ctx, Payload::Noop);
        }
        self.when_durable(ctx, AfterSync::LogDurable(self.term, self.log.last_index()));
        self.send_heartbeats(ctx);
        self.serve_waiting_requests(ctx);
    }

    /// Whether this candidate's vote for itself is not yet durable. If so, the server must not start another term: a hung disk
    /// would let the term grow without bound, and that high term would depose the leader once the disk recovers.
    fn is_own_vote_pending(&self) -> bool {
        matches!(&self.role, Role::Candidate(votes) if !votes.contains(&self.me))
    }

    /// "If the logs have last entries with different terms, then the log with the later term is more up-to-date. If the logs end
    /// with the same term, then whichever log is longer is more up-to-date" (§5.4.1).
    fn is_candidate_up_to_date(&self, ctx: Ctx<'_, '_>, last_entry: Position) -> bool {
        let compares_length_only = ctx.options().has_mistake(Mistake::VoteByLength);
        if compares_length_only { last_entry.index >= self.log.last_index() } else { last_entry >= self.log.last_position() }
    }
}
