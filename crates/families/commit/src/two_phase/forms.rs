//! Linear two-phase commit, in which the last participant of a chain decides, and decentralised two-phase commit, in which every
//! participant decides. In both forms the coordinator only starts the transaction and answers the client. The chain consists of
//! the participants in ascending order.

use super::message::{Message, Record, Vote};
use super::node::{Ctx, Node, Task};
use super::options::Topology;
use super::participant::Stage;
use crate::{CommitActor, Decision, Fact, Reads, TimerId, TxId};
use quorate_engine::NodeId;

/// Returns the predecessor of `node` in the chain, or `None` if `node` is first.
pub(super) fn predecessor(node: NodeId, chain: &[NodeId]) -> Option<NodeId> {
    chain.iter().copied().rfind(|other| *other < node)
}

impl Node {
    /// Logs the commit. Only the last participant of the chain calls this, because its yes vote decides the transaction.
    pub(super) fn log_linear_commit(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        self.journal.append(ctx, Record::Decision { tx, commit: true, receivers: Vec::new() });
        self.when_durable(ctx, Task::AnnounceDecision { tx, commit: true });
    }

    /// Called once the last participant's commit record is durable. Commits, and sends the decision back along the chain.
    pub(super) fn handle_linear_commit_durable(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get(&tx) else { return };
        let mut reads = state.earlier_reads.clone();
        reads.insert(ctx.node(), state.values_read.clone());
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: true });
        ctx.fact(Fact::Decided { tx, commit: true });
        self.decisions.insert(tx, true);
        self.handle_peer_decision(ctx, tx, Decision::Commit, reads);
    }

    /// Applies a decision in the linear or decentralised form. In the linear form, a participant then forwards the decision to
    /// its predecessor, or to the coordinator if it is first. The coordinator answers the client.
    pub(super) fn handle_peer_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision, reads: Reads) {
        let options = ctx.options();
        let coordinator = options.coordinator(tx);
        let state = self.participant_states.get(&tx);
        let next_hop = state.map(|state| predecessor(ctx.node(), &state.work.participants).unwrap_or(coordinator));
        self.apply_decision(ctx, tx, decision.is_commit());
        if options.topology == Topology::Linear
            && let Some(next_hop) = next_hop.filter(|next_hop| *next_hop != ctx.node())
        {
            return self.send_or_handle(ctx, next_hop, Message::Decision { tx, decision, is_recovery: false, reads });
        }
        if coordinator == ctx.node() && self.coordinator_states.remove(&tx).is_some() {
            self.timers.cancel(ctx, TimerId::CoordinatorTimeout(tx));
            // Treat an abort without a reason as retryable, because a conflict may have caused it.
            let decision = if decision == Decision::Abort(None) { Decision::RETRYABLE_ABORT } else { decision };
            self.client_table.finish(ctx, &mut self.timers, tx, decision, &reads);
        }
    }

    /// Handles a vote in the decentralised form: aborts on the first no, and commits on the last yes.
    pub(super) fn handle_peer_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, vote: &Vote) {
        match vote {
            _ if self.resource.outcomes.contains_key(&tx) => {}
            // The vote may overtake `Prepare`. It is sent only once, so the abort must be recorded in that case too.
            Vote::No(abort_reason) => {
                if !self.participant_states.contains_key(&tx) {
                    self.early_no_votes.insert(tx, *abort_reason);
                }
                self.apply_decision(ctx, tx, false);
            }
            Vote::Yes(_) | Vote::ReadOnly(_) => {
                self.peers_voted_yes.entry(tx).or_default().insert(from);
                self.commit_if_unanimous(ctx, tx);
            }
        }
    }

    /// Commits in the decentralised form, if this participant's yes vote is on disk and all others have voted yes.
    pub(super) fn commit_if_unanimous(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get(&tx).filter(|state| state.stage == Stage::Prepared) else { return };
        let has_voted_yes = |node: &NodeId| self.peers_voted_yes.get(&tx).is_some_and(|peers| peers.contains(node));
        if state.work.participants.iter().all(|node| *node == ctx.node() || has_voted_yes(node)) {
            ctx.fact(Fact::Decided { tx, commit: true });
            self.apply_decision(ctx, tx, true);
        }
    }
}
