//! Invariants that also judge records. They assume what the family's protocols assume: no node lies, and no disk loses records.

use crate::log_audit::Audited;
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

/// An [`Invariant`], once it is wrapped in [`Trusting`].
pub(crate) trait StepRule<A: Actor>: Default + 'static {
    /// Notes any input but a record.
    fn note(&mut self, _step: &Step<'_, A>, _input: &Input<'_, A>) {}

    /// Judges a record that has become durable. An error completes the sentence "at 2s it logged …".
    fn check_record(&mut self, _step: &Step<'_, A>, _record: &A::Record) -> Audited {
        Ok(())
    }

    fn check_message(&mut self, _step: &Step<'_, A>, _to: NodeId, _message: &A::Message) -> Audited {
        Ok(())
    }

    fn check_reply(&mut self, _step: &Step<'_, A>, _reply: &Reply<'_, A>) -> Audited {
        Ok(())
    }
}

/// Applies a rule until a node is byzantine or restarts without durable records.
#[derive(Default)]
pub(crate) struct Trusting<R> {
    rule: R,
    has_lost_records: bool,
    /// The first wrong record of each node. It counts when the node next sends or answers.
    wrong_records: ChunkMap<NodeId, String>,
}

impl<R> Trusting<R> {
    fn applies<A: Actor>(&self, step: &Step<'_, A>) -> bool {
        !self.has_lost_records && step.byzantine.is_empty()
    }

    fn judge<A: Actor>(&mut self, step: &Step<'_, A>, check: impl FnOnce(&mut R) -> Audited) -> Audited {
        if !self.applies(step) {
            return Ok(());
        }
        let result = check(&mut self.rule);
        self.wrong_records.remove(&step.node).map_or(result, Err)
    }
}

impl<A: Actor, R: StepRule<A>> Invariant<A> for Trusting<R> {
    fn note(&mut self, step: &Step<'_, A>, input: &Input<'_, A>) {
        match input {
            _ if !self.applies(step) => {}
            Input::Restart { has_lost_records: true } => self.has_lost_records = true,
            Input::Durable(record) => {
                if let Err(flaw) = self.rule.check_record(step, record) {
                    self.wrong_records.entry(step.node).or_insert_with(|| format!("at {} it logged {flaw}", step.at));
                }
            }
            _ => self.rule.note(step, input),
        }
    }

    fn check_message(&mut self, step: &Step<'_, A>, to: NodeId, message: &A::Message) -> Audited {
        self.judge(step, |rule| rule.check_message(step, to, message))
    }

    fn check_reply(&mut self, step: &Step<'_, A>, reply: &Reply<'_, A>) -> Audited {
        self.judge(step, |rule| rule.check_reply(step, reply))
    }
}
