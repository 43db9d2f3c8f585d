//! Linear two-phase commit, in which the last participant of a chain decides, and decentralised two-phase commit, in which every
//! participant decides. In both forms the coordinator only starts the transaction and answers the client.

use super::message::{Message, Record, Vote};
use super::node::{Ctx, Node, Task, TimerId};
use super::options::Form;
use super::participant::Stage;
use crate::commit::{AbortReason, CommitActor, Decision, Fact, Reads, TxId};
use quorate_engine::NodeId;

impl Node {
    /// Logs the commit. Called on the last participant of the chain, whose yes vote decides the transaction.
    pub(super) fn log_linear_commit(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        self.journal.append(ctx, Record::Decision { tx, commit: true, receivers: Vec::new() });
        self.when_durable(ctx, Task::AnnounceDecision { tx, commit: true });
    }

    /// Called once the last participant's commit record is durable. Commits, and sends the decision back along the chain.
    pub(super) fn handle_linear_commit_durable(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get(&tx) else { return };
        let mut reads = state.earlier_reads.clone();
        reads.insert(self.me, state.values_read.clone());
        ctx.add_cause(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: true });
        ctx.fact(Fact::Decided { tx, commit: true });
        self.decisions.insert(tx, true);
        self.handle_peer_decision(ctx, tx, Decision::Commit, reads);
    }

    /// Applies a decision in the linear or decentralised form. In the linear form, a participant forwards it to its predecessor.
    /// The coordinator answers the client.
    pub(super) fn handle_peer_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision, reads: Reads) {
        let options = ctx.options();
        let coordinator = options.coordinator(tx);
        let state = self.participant_states.get(&tx);
        let previous = state.map(|state| self.predecessor_in_chain(&state.work.participants, coordinator));
        self.apply_decision(ctx, tx, decision == Decision::Commit);
        if options.form == Form::Linear
            && let Some(previous) = previous.filter(|previous| *previous != self.me)
        {
            return self.send_or_handle(ctx, previous, Message::Decision { tx, decision, is_recovery: false, reads });
        }
        if coordinator == self.me && self.coordinator_states.remove(&tx).is_some() {
            self.timers.cancel(ctx, TimerId::VoteTimeout(tx));
            match decision {
                Decision::Commit => self.client_table.reply(ctx, tx.operation, &reads),
                Decision::Abort(abort_reason) => {
                    self.retry_or_refuse(ctx, tx.operation, abort_reason.or(Some(AbortReason::Conflict)))
                }
            }
        }
    }

    /// Returns this node's predecessor in the chain, or the coordinator if this node is first.
    pub(super) fn predecessor_in_chain(&self, participants: &[NodeId], coordinator: NodeId) -> NodeId {
        participants.iter().copied().rfind(|node| *node < self.me).unwrap_or(coordinator)
    }

    /// Handles a vote in the decentralised form: aborts on the first no, and commits on the last yes.
    pub(super) fn handle_peer_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, vote: &Vote) {
        if self.resource.outcomes.contains_key(&tx) {
            return;
        }
        if let Vote::No(_) = vote {
            if self.participant_states.contains_key(&tx) {
                self.apply_decision(ctx, tx, false);
            }
            return;
        }
        self.peers_voted_yes.entry(tx).or_default().insert(from);
        self.commit_if_unanimous(ctx, tx);
    }

    /// Commits in the decentralised form, if this participant's yes vote is on disk and all others have voted yes.
    pub(super) fn commit_if_unanimous(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get(&tx).filter(|state| state.stage == Stage::Prepared) else {
            return;
        };
        let has_voted = |node: &NodeId| self.peers_voted_yes.get(&tx).is_some_and(|peers| peers.contains(node));
        if state.work.participants.iter().all(|node| *node == self.me || has_voted(node)) {
            ctx.fact(Fact::Decided { tx, commit: true });
            self.apply_decision(ctx, tx, true);
        }
    }
}
