//! Invariants that judge each node by what that node has received and stored.

use super::{Input, Invariant, Reply, Step};
use quorate_engine::{Actor, NodeId};

/// Gives each node its own value of the invariant `I`, which outlasts restarts. This suits the lemmas of a proof for crash faults,
/// such as "a candidate becomes the leader only with the votes of a majority in its term".
///
/// Such a proof assumes honest nodes and disks. So a node is no longer judged once it has restarted without some of its durable
/// records, and no node is judged once any has been byzantine.
pub struct PerNode<I>(Vec<Option<I>>);

impl<I> Default for PerNode<I> {
    fn default() -> PerNode<I> {
        PerNode(Vec::new())
    }
}

impl<I: Default> PerNode<I> {
    #[inline]
    fn entry(&mut self, node: NodeId) -> &mut Option<I> {
        if self.0.len() <= node.index() {
            self.extend_to(node);
        }
        &mut self.0[node.index()]
    }

    #[cold]
    fn extend_to(&mut self, node: NodeId) {
        self.0.resize_with(node.index() + 1, || Some(I::default()));
    }

    #[inline]
    fn judge_of<A: Actor>(&mut self, step: &Step<'_, A>) -> Option<&mut I> {
        self.entry(step.node).as_mut().filter(|_| step.byzantine.is_empty())
    }
}

impl<A: Actor, I: Invariant<A> + Default> Invariant<A> for PerNode<I> {
    fn note(&mut self, step: &Step<'_, A>, input: &Input<'_, A>) {
        if matches!(input, Input::Restart { has_lost_records: true }) {
            *self.entry(step.node) = None;
        }
        if let Some(judge) = self.judge_of(step) {
            judge.note(step, input);
        }
    }

    fn check_message(&mut self, step: &Step<'_, A>, to: NodeId, message: &A::Message) -> Result<(), String> {
        self.judge_of(step).map_or(Ok(()), |judge| judge.check_message(step, to, message))
    }

    fn check_reply(&mut self, step: &Step<'_, A>, reply: &Reply<'_, A>) -> Result<(), String> {
        self.judge_of(step).map_or(Ok(()), |judge| judge.check_reply(step, reply))
    }

    fn check_fact(&mut self, step: &Step<'_, A>, fact: &A::Fact) -> Result<(), String> {
        self.judge_of(step).map_or(Ok(()), |judge| judge.check_fact(step, fact))
    }

    fn check_record(&mut self, step: &Step<'_, A>, record: &A::Record) -> Result<(), String> {
        self.judge_of(step).map_or(Ok(()), |judge| judge.check_record(step, record))
    }
}
