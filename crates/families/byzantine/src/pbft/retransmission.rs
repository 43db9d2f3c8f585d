//! Retransmission in PBFT. Replicas exchange status messages, and resend the messages that a peer is missing according to its
//! status. Every forwarded message is signed by its author, so the recipient need not trust the forwarder.

use super::message::{Committed, Message, Status};
use super::replica::{Ctx, Replica};
use crate::vote::{Digest, Phase, Vote, verify_votes};
use quorate::prelude::NodeId;

impl Replica {
    pub(super) fn status(&self) -> Status {
        Status {
            view: self.view,
            is_view_active: self.is_view_active,
            stable_sequence: self.stable_sequence(),
            last_executed: self.last_executed,
        }
    }

    /// Sends a peer whatever it lacks of these: the stable checkpoint, committed batches, and messages about undecided slots.
    pub(super) fn handle_status(&mut self, ctx: &mut Ctx<'_>, from: NodeId, status: Status) {
        let mut replies = Vec::new();
        replies.extend((status.stable_sequence < self.stable_sequence()).then(|| Message::State(self.stable_checkpoint.clone())));
        let slots_ahead_of_peer = self.slots.range(status.last_executed.saturating_add(1)..);
        let decisions: Vec<Committed> = slots_ahead_of_peer.filter_map(|(_, slot)| slot.committed.clone()).collect();
        replies.extend((!decisions.is_empty()).then_some(Message::Decisions(decisions)));
        if !self.service.should_transfer(from, status.last_executed.into(), &replies) {
            replies.clear();
        }
        replies.extend(self.missed_messages(status).into_iter().map(|message| Message::Retransmitted(Box::new(message))));
        replies.into_iter().for_each(|reply| self.service.outbox.send(ctx, from, reply));
    }

    /// The new-view, view-change, pre-prepare and vote messages that a peer with this status may still need.
    fn missed_messages(&self, status: Status) -> Vec<Message> {
        let peer_can_enter_view = |view: u32| view > status.view || (view == status.view && !status.is_view_active);
        let mut missed = Vec::new();
        missed.extend(self.new_view.clone().filter(|new_view| peer_can_enter_view(new_view.view)).map(Message::NewView));
        let view_change = self.view_changes.get(&self.id).filter(|own| !self.is_view_active && peer_can_enter_view(own.view));
        missed.extend(view_change.cloned().map(Message::ViewChange));
        for (sequence, slot) in self.slots.range(status.stable_sequence.saturating_add(1)..) {
            let own_vote_in = |phase| slot.votes.get(phase, self.id).cloned();
            missed.extend(own_vote_in(Phase::Checkpoint).map(Message::Vote));
            if *sequence > status.last_executed && slot.committed.is_none() && status.is_view_active {
                let pre_prepare = slot.pre_prepare.clone().filter(|pre_prepare| pre_prepare.vote.view == status.view);
                missed.extend(pre_prepare.map(Message::PrePrepare));
                let votes = [Phase::Prepare, Phase::Commit].into_iter().filter_map(own_vote_in);
                missed.extend(votes.filter(|vote| vote.view == status.view).map(Message::Vote));
            }
        }
        missed
    }

    /// Commits each batch in `decisions` that is not yet committed here and has a valid commit certificate.
    pub(super) fn handle_decisions(&mut self, ctx: &mut Ctx<'_>, decisions: Vec<Committed>) {
        for committed in decisions {
            let Committed { view, sequence, .. } = committed;
            let is_new = sequence > self.last_executed && self.slots.get(&sequence).is_none_or(|slot| slot.committed.is_none());
            let commit = Vote { phase: Phase::Commit, view, sequence, digest: Digest::of(&committed.batch) };
            if is_new && verify_votes(ctx, &committed.commits, commit, ctx.options().quorum()) {
                self.commit(ctx, committed);
            }
        }
    }
}
