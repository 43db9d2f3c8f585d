//! Leadership transfer to a server with an up-to-date log (Ongaro's thesis on Raft, §3.10, the source of the quotations).

use super::config::Server;
use super::election::ElectionCause;
use super::log::{Entry, Term};
use super::message::{Message, Timer};
use super::monitor::Fact;
use super::options::Mistake;
use super::server::{Ctx, Raft, Role};
use quorate::machine::Response;
use quorate_engine::{NodeId, OpId};

/// A leadership transfer. The leader appends no commands during the transfer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Transfer {
    pub(super) to: NodeId,
    /// The operator's request, which awaits a response. `None` if the leader hands over because it no longer votes (§4.2.2).
    pub(super) operation: Option<OpId>,
    has_sent_timeout_now: bool,
    /// Whether no earlier transfer of this term has sent TimeoutNow.
    is_first: bool,
}

/// An operator's transfer whose outcome was still unknown when the leader stepped down.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct UnconfirmedTransfer {
    pub(super) operation: OpId,
    to: NodeId,
    /// The term of the election that this transfer's TimeoutNow starts, unless another transfer may have started that too.
    election_term: Option<Term>,
    /// Whether the target is known to have started that election. Only then is its leadership newer than the request.
    has_caused_election: bool,
}

impl Transfer {
    /// What remains of the transfer when the leader of `term` steps down.
    pub(super) fn unconfirmed(&self, term: Term) -> Option<UnconfirmedTransfer> {
        let election_term = (self.has_sent_timeout_now && self.is_first).then_some(term + 1);
        Some(UnconfirmedTransfer { operation: self.operation?, to: self.to, election_term, has_caused_election: false })
    }
}

impl Raft {
    /// Starts a transfer to `to` if `to` is a voter and no other transfer is in progress. Ignores a retry of the current request.
    pub(super) fn handle_transfer_request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, to: NodeId) {
        let Role::Leader(leader) = &mut self.role else { return };
        let is_voter = self.configuration.voters.iter().any(|server| server.node == to && leader.progress_of(*server).is_some());
        match &leader.transfer {
            Some(transfer) if transfer.operation == Some(operation) => {}
            None if is_voter => self.start_transfer(ctx, to, Some(operation)),
            _ => ctx.refuse(operation),
        }
    }

    pub(super) fn start_transfer(&mut self, ctx: Ctx<'_, '_>, to: NodeId, operation: Option<OpId>) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.transfer = Some(Transfer { to, operation, has_sent_timeout_now: false, is_first: !leader.is_lease_void });
        if !ctx.options().has_mistake(Mistake::EndlessTransfer) {
            ctx.set_timer(Timer::Transfer, ctx.options().election_max);
        }
        self.send_timeout_now_if_ready(ctx);
    }

    /// "The prior leader sends a TimeoutNow request to the target server" once the target has the whole log.
    pub(super) fn send_timeout_now_if_ready(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(transfer) = &mut leader.transfer else { return };
        let Some(target) = leader.followers.get(transfer.to) else { return };
        // A removed leader will not hear from its successor, so wait until the client commands of this term are committed and
        // answered. Do not wait for entries of earlier terms, which this leader may be unable to commit.
        let is_own_command = |entry: &Entry| entry.term == self.term && entry.operation().is_some();
        if !self.is_member && self.log.iter().any(|(index, entry)| index > self.commit_index && is_own_command(entry)) {
            return;
        }
        if !transfer.has_sent_timeout_now && target.match_index == self.log.last_index() {
            transfer.has_sent_timeout_now = true;
            leader.is_lease_void = true;
            let (to, is_operator_request) = (transfer.to, transfer.operation.is_some());
            ctx.fact(Fact::TimeoutNowSent(to));
            ctx.send(to, Message::TimeoutNow { term: self.term });
            if !is_operator_request {
                // Step down. A removed leader presumes that the target will lead, because no leader contacts a non-member.
                self.become_follower(ctx, (!self.is_member).then_some(to));
            }
        }
    }

    /// "If leadership transfer does not complete after about an election timeout, the prior leader aborts the transfer."
    pub(super) fn abort_transfer(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        match leader.transfer.take() {
            Some(Transfer { operation: Some(operation), .. }) => ctx.refuse(operation),
            // The leader is still not a voter, so `advance_membership` must start another transfer.
            Some(Transfer { operation: None, .. }) => leader.reconsider_membership(),
            None => {}
        }
        self.advance_membership(ctx);
        self.append_queued_commands(ctx);
    }

    /// Starts an election immediately, if the request comes from the current leader.
    pub(super) fn handle_timeout_now(&mut self, ctx: Ctx<'_, '_>, from: NodeId, term: Term) {
        if term == self.term && self.leader == Some(from) && self.may_start_election(ctx) {
            self.start_election(ctx, ElectionCause::Transfer);
        }
    }

    /// Notes that `candidate` has started the election of `term` after a TimeoutNow.
    pub(super) fn note_transfer_election(&mut self, candidate: NodeId, term: Term) {
        if let Some(transfer) = &mut self.unconfirmed_transfer {
            transfer.has_caused_election |= transfer.to == candidate && transfer.election_term == Some(term);
        }
    }

    /// Called once the next leader is known. Confirms the transfer if that has made `leader` the leader. Otherwise redirects the
    /// operator, because a late message may come from a target that was deposed again before the request.
    pub(super) fn answer_transfer_request(&mut self, ctx: Ctx<'_, '_>, leader: NodeId) {
        match self.unconfirmed_transfer.take() {
            Some(transfer) if transfer.to == leader && transfer.has_caused_election => {
                ctx.reply(transfer.operation, Response::Done)
            }
            Some(transfer) => ctx.redirect(transfer.operation, leader),
            None => {}
        }
    }

    /// Picks the voter, other than this leader, whose log is most up to date.
    pub(super) fn choose_successor(&self) -> Option<NodeId> {
        let Role::Leader(leader) = &self.role else { return None };
        let match_index = |server: &&Server| leader.match_index_of(self.me, **server);
        let others = self.configuration.voters.iter().filter(|server| **server != self.me);
        others.max_by_key(match_index).map(|server| server.node)
    }

    /// Steps down immediately because the leader's disk hangs, and tells the most up-to-date voter to start an election.
    pub(super) fn step_down_on_hung_disk(&mut self, ctx: Ctx<'_, '_>) {
        if let Some(target) = self.choose_successor() {
            ctx.fact(Fact::TimeoutNowSent(target));
            ctx.send(target, Message::TimeoutNow { term: self.term });
        }
        self.become_follower(ctx, None);
    }
}
