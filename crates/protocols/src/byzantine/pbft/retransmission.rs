//! Retransmission in PBFT. Replicas exchange status messages, and resend what a peer's status shows to be missing. Everything
//! that they forward is signed, so the receiver need not trust the forwarder.

use super::message::{Committed, Message, Status};
use super::replica::{Ctx, Replica};
use crate::byzantine::vote::{Digest, Phase, Vote, verify_votes};
use quorate::prelude::NodeId;

impl Replica {
    pub(super) fn status(&self) -> Status {
        Status { view: self.view, is_active: self.is_view_active, stable: self.stable_sequence(), executed: self.last_executed }
    }

    /// Sends a peer what it lacks: the stable checkpoint, decisions, and the messages for undecided sequence numbers.
    pub(super) fn handle_status(&mut self, ctx: &mut Ctx<'_>, from: NodeId, status: Status) {
        let mut replies = Vec::new();
        replies.extend((status.stable < self.stable_sequence()).then(|| Message::State(self.stable_checkpoint.clone())));
        let unexecuted = self.slots.range(status.executed.saturating_add(1)..);
        let decisions: Vec<Committed> = unexecuted.filter_map(|(_, slot)| slot.committed.clone()).collect();
        replies.extend((!decisions.is_empty()).then_some(Message::Decisions(decisions)));
        replies.extend(self.missed_messages(status).into_iter().map(|message| Message::Retransmitted(Box::new(message))));
        replies.into_iter().for_each(|reply| self.service.outbox.send(ctx, from, reply));
    }

    /// The messages that a replica with this status may still need.
    fn missed_messages(&self, status: Status) -> Vec<Message> {
        let peer_can_enter = |view: u32| view > status.view || (view == status.view && !status.is_active);
        let mut missed = Vec::new();
        missed.extend(self.new_view.clone().filter(|new_view| peer_can_enter(new_view.view)).map(Message::NewView));
        let view_change = self.view_changes.get(&self.id).filter(|own| !self.is_view_active && peer_can_enter(own.view));
        missed.extend(view_change.cloned().map(Message::ViewChange));
        for (sequence, slot) in self.slots.range(status.stable.saturating_add(1)..) {
            let own_vote_in = |phase| slot.votes.get(phase, self.id).cloned();
            missed.extend(own_vote_in(Phase::Checkpoint).map(Message::Vote));
            if *sequence > status.executed && slot.committed.is_none() && status.is_active {
                let pre_prepare = slot.pre_prepare.clone().filter(|pre_prepare| pre_prepare.vote.view == status.view);
                missed.extend(pre_prepare.map(Message::PrePrepare));
                let votes = [Phase::Prepare, Phase::Commit].into_iter().filter_map(own_vote_in);
                missed.extend(votes.filter(|vote| vote.view == status.view).map(Message::Vote));
            }
        }
        missed
    }

    /// Adopts each decision from a peer that is new and has a valid commit certificate.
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
