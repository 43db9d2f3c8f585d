//! Linearizable reads (Raft paper, §8; Ongaro's thesis, §6.4), and the leader's periodic quorum check. A read goes through the
//! log, relies on a lease, or waits until a quorum has acknowledged a *round*: one numbered broadcast of heartbeats.

use super::log::Entries;
use super::marks;
use super::message::Timer;
use super::options::{Mistake, ReadMode};
use super::server::{Ctx, Raft, Role};
use quorate::machine::Request;
use quorate_engine::{OpId, SharedContent};

impl Raft {
    /// Handles a client's request as the leader. A retry of an applied operation gets the cached response.
    pub(super) fn handle_client_request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        if let Some(answer) = self.machine.cached_response(operation) {
            return ctx.reply(operation, answer.clone());
        }
        if let Request::Change(change) = request {
            return self.handle_admin_command(ctx, operation, change);
        }
        let options = ctx.options();
        if request.may_change_state() || (options.read_mode == ReadMode::Log && !options.has_mistake(Mistake::LocalRead)) {
            return self.handle_command(ctx, operation, request);
        }
        if options.has_mistake(Mistake::LocalRead) {
            return ctx.reply(operation, self.machine.read(&request));
        }
        let Role::Leader(leader) = &mut self.role else { return };
        leader.reads.push(operation, request);
        self.answer_reads(ctx);
    }

    /// Calls [`Raft::answer_pending_reads`] if this server leads and has any.
    #[inline]
    pub(super) fn answer_reads(&mut self, ctx: Ctx<'_, '_>) {
        if matches!(&self.role, Role::Leader(leader) if !leader.reads.is_empty()) {
            self.answer_pending_reads(ctx);
        }
    }

    /// Answers the reads that are ready. If the remaining reads need an entry of this term or a new heartbeat round, appends that
    /// entry or starts that round. The numbered steps quote thesis §6.4.
    fn answer_pending_reads(&mut self, ctx: Ctx<'_, '_>) {
        let has_committed_own_term = self.has_committed_own_term();
        let Role::Leader(leader) = &mut self.role else { return };
        // 1. "If the leader has not yet marked an entry from its current term committed, it waits until it has done so."
        if !has_committed_own_term && !ctx.options().has_mistake(Mistake::ReadBeforeOwnTerm) {
            ctx.reached(marks::EARLY_READ);
            return self.ensure_entry_of_own_term(ctx);
        }
        // 2. "The leader saves its current commit index in a local variable readIndex."
        leader.reads.set_read_index(self.commit_index);
        let has_lease = ctx.options().read_mode == ReadMode::Lease && self.has_lease(ctx);
        self.answer_ready_reads(ctx, has_lease);
        // 3. "The leader issues a new round of heartbeats and waits for acknowledgments from a majority."
        let Role::Leader(leader) = &mut self.role else { return };
        if !has_lease && leader.reads.needs_round() {
            self.begin_round(ctx);
            let Role::Leader(leader) = &mut self.role else { return };
            leader.reads.assign_round();
            let no_entries = SharedContent::new(Entries::default());
            for follower in ctx.others().iter() {
                self.send_heartbeat(ctx, follower, &no_entries);
            }
            self.answer_ready_reads(ctx, has_lease); // a single-server cluster confirms the round immediately
        }
    }

    /// Answers reads in arrival order. A read is ready once its read index is applied and a round or the lease has confirmed the
    /// leadership. Stops at the first read that is not ready.
    fn answer_ready_reads(&mut self, ctx: Ctx<'_, '_>, has_lease: bool) {
        let Role::Leader(leader) = &self.role else { return };
        let may_be_confirmed = |round| leader.may_have_quorum(&self.configuration, |progress| progress.acked_round >= round);
        if !has_lease && !leader.reads.awaited_round().is_some_and(may_be_confirmed) {
            return;
        }
        let confirmed_round = self.confirmed_round();
        let Role::Leader(leader) = &mut self.role else { return };
        while let Some((operation, request)) = leader.reads.pop_ready(self.last_applied, confirmed_round, has_lease) {
            ctx.reply(operation, self.machine.read(&request));
        }
    }

    /// Begins a new heartbeat round. An acknowledgement of this round proves that the follower had not yet left this leader.
    pub(super) fn begin_round(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let now = (ctx.options().read_mode == ReadMode::Lease).then(|| ctx.monotonic_clock());
        leader.reads.begin_round(now);
    }

    /// The latest round that a quorum has acknowledged.
    fn confirmed_round(&self) -> u64 {
        let Role::Leader(leader) = &self.role else { return 0 };
        let acked_round = |server| match server == self.me {
            true => leader.reads.latest_round(),
            false => leader.progress_of(server).map_or(0, |progress| progress.acked_round),
        };
        self.configuration.reached_by_quorum(acked_round)
    }

    /// Whether the leader holds a lease. By acknowledging a round, a server promises not to vote for another candidate for the
    /// minimum election timeout. The lease counts from the start of the latest round that a quorum has acknowledged.
    fn has_lease(&mut self, ctx: Ctx<'_, '_>) -> bool {
        let (confirmed_round, now, duration) = (self.confirmed_round(), ctx.monotonic_clock(), ctx.options().lease_duration());
        let Role::Leader(leader) = &mut self.role else { return false };
        !leader.is_lease_void && leader.reads.has_lease(confirmed_round, now, duration)
    }

    /// Implements the deliberate bug [`Mistake::LeaseStartsAtResponse`]: the lease starts now, not when the round began.
    pub(super) fn restart_lease(&mut self, ctx: Ctx<'_, '_>) {
        let confirmed_round = self.confirmed_round();
        if let Role::Leader(leader) = &mut self.role
            && ctx.options().read_mode == ReadMode::Lease
        {
            leader.reads.restart_lease(confirmed_round, ctx.monotonic_clock());
        }
    }

    /// The periodic quorum check. The leader steps down if no majority has responded for an election timeout (thesis §6.2). The
    /// leader also steps down if its disk hangs while the followers commit entries on their own, because those followers can also
    /// elect a new leader.
    pub(super) fn handle_quorum_check(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        ctx.set_timer(Timer::QuorumCheck, ctx.options().election_max);
        let responders = leader.take_responders();
        if ctx.options().check_quorum && !self.configuration.is_quorum(|server| server == self.me || responders.contains(&server))
        {
            ctx.reached(marks::LOST_QUORUM);
            return self.become_follower(ctx, None);
        }
        leader.stall_detector.check(&self.journal);
        let checks_per_timeout = 1;
        if leader.stall_detector.is_hung(checks_per_timeout) && self.commit_index > leader.durable_index {
            return self.step_down_on_hung_disk(ctx);
        }
        // Append a no-op if this term has no entry yet, because entries of earlier terms commit only through one (§8). Otherwise
        // an idle cluster without `leader_noop` would never apply those entries or answer their clients. Skip the first check: a
        // leader that was cut off right after its election still passes that check, but could not commit the no-op.
        let has_checked_before = std::mem::replace(&mut leader.has_checked_quorum, true);
        if has_checked_before && leader.transfer.is_none() {
            self.ensure_entry_of_own_term(ctx);
        }
        self.refuse_stalled_change(ctx, &responders);
    }
}
