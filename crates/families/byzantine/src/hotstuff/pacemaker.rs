//! The HotStuff pacemaker synchronises the views of honest replicas. When its view timer expires, a replica broadcasts a
//! `Timeout` that requests the next leader's view. A replica also requests any view that f+1 replicas have requested, and enters
//! a view once 2f+1 have requested it. The f byzantine replicas can thus neither force a view change nor split the honest ones.

use super::message::{Message, Qc};
use super::replica::{Ctx, Replica};
use crate::monitor::Fact;
use crate::service::Timer;
use crate::vote::highest_view_reached_by;
use quorate::prelude::NodeId;

impl Replica {
    /// Leaders rotate in node order. Views count from 1.
    pub(super) fn leader_of(&self, view: u32) -> NodeId {
        let turn = view.saturating_sub(1) / self.views_per_leader % self.node_count;
        NodeId((turn + self.service.first_leader.0) % self.node_count)
    }

    /// The first view of the next leader.
    pub(super) fn first_view_of_next_leader(&self) -> u32 {
        self.hard_state.view.div_ceil(self.views_per_leader).saturating_mul(self.views_per_leader).saturating_add(1)
    }

    /// Restarts the view timer in each new view, and cancels the timer while no request is pending.
    pub(super) fn update_view_timer(&mut self, ctx: &mut Ctx<'_>) {
        let wanted_timer_view = (!self.service.pending_requests.is_empty()).then_some(self.hard_state.view);
        match wanted_timer_view {
            _ if wanted_timer_view == self.timer_view => {}
            Some(_) => ctx.set_timer(Timer::View, ctx.options().view_timeout_after(self.failed_view_count)),
            None => ctx.cancel_timer(Timer::View),
        }
        self.timer_view = wanted_timer_view;
    }

    /// Broadcasts a `Timeout` that requests `view`, unless this replica has already requested that view or a later one.
    pub(super) fn request_view_change(&mut self, ctx: &mut Ctx<'_>, view: u32) {
        if view > self.hard_state.requested_view {
            ctx.fact(Fact::Suspects { view });
            self.hard_state.requested_view = view;
            self.persist_hard_state(ctx);
            self.service.broadcast_including_self(ctx, &Message::Timeout { requested_view: view });
        }
    }

    /// Records the sender's request. Then requests any view that f+1 replicas want, and enters any view that a quorum wants.
    pub(super) fn handle_timeout(&mut self, ctx: &mut Ctx<'_>, from: NodeId, requested_view: u32) {
        self.requested_views[from.index()] = requested_view.max(self.requested_views[from.index()]);
        if requested_view <= self.hard_state.view {
            return;
        }
        let [weak_quorum_view, quorum_view] = [ctx.options().weak_quorum(), ctx.options().quorum()]
            .map(|quorum_size| highest_view_reached_by(self.requested_views.iter().copied(), quorum_size));
        self.request_view_change(ctx, weak_quorum_view);
        if quorum_view > self.hard_state.view {
            ctx.fact(Fact::ViewChanged { view: quorum_view });
            ctx.stand_aside();
            self.failed_view_count += 1;
            self.enter_view(ctx, quorum_view);
            self.send_new_view(ctx);
        }
    }

    pub(super) fn enter_view(&mut self, ctx: &mut Ctx<'_>, view: u32) {
        if self.leader_of(self.hard_state.view) == self.id && self.leader_of(view) != self.id {
            ctx.hand_over(self.leader_of(view));
        }
        (self.hard_state.view, self.hard_state.requested_view) = (view, view.max(self.hard_state.requested_view));
        self.entered_views[self.id.index()] = view;
        if self.leader_of(view) == self.id {
            ctx.fact(Fact::Leads { view });
        }
    }

    /// Sends this replica's highest quorum certificate (QC) to the leader of the current view.
    pub(super) fn send_new_view(&mut self, ctx: &mut Ctx<'_>) {
        let (view, high_qc) = (self.hard_state.view, self.hard_state.high_qc.clone());
        if self.leader_of(view) != self.id {
            self.service.outbox.send(ctx, self.leader_of(view), Message::NewView { view, high_qc });
        }
    }

    pub(super) fn handle_new_view(&mut self, ctx: &mut Ctx<'_>, from: NodeId, view: u32, high_qc: &Qc) {
        if self.record_entered_view(ctx, from, view, high_qc) && *high_qc == self.hard_state.high_qc {
            self.fetch_block_if_missing(ctx, from, high_qc);
        }
    }

    /// Records that `from` has entered `view`, and applies the sender's highest QC. Returns `false` if that QC is invalid.
    pub(super) fn record_entered_view(&mut self, ctx: &mut Ctx<'_>, from: NodeId, view: u32, high_qc: &Qc) -> bool {
        let is_valid = self.verify_and_apply_qc(ctx, high_qc);
        if is_valid {
            self.entered_views[from.index()] = view.max(self.entered_views[from.index()]);
        }
        is_valid
    }

    /// Whether this leader's highest QC is at least as high as every honest replica's lock. If a replica is locked on a QC, f+1
    /// honest replicas have that QC, so it suffices that a quorum has entered the view and reported its highest QCs. In chained
    /// HotStuff, a QC of the previous view also suffices, because no higher QC can exist yet.
    pub(super) fn knows_highest_qc(&self, ctx: &mut Ctx<'_>) -> bool {
        let view = self.hard_state.view;
        (self.is_chained && self.hard_state.high_qc.view().saturating_add(1) == view)
            || self.entered_views.iter().filter(|entered| **entered >= view).count() >= ctx.options().quorum() as usize
    }
}
