//! The records on which the messages and responses of `workflow` rely.

use super::actor::WorkflowNode;
use super::code::{Command, HistoryEvent};
use super::execution::Execution;
use super::message::{Msg, Record};
use super::object::Response;
use super::options::Settings;
use quorate::prelude::*;
use quorate_engine::actions::Reply;

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    executions: ChunkMap<OpId, Execution>,
    charges: ChunkSet<(OpId, u32)>,
}

impl OnDisk {
    fn require(&self, workflow: OpId, part: &str, has_part: impl FnOnce(&Execution) -> bool) -> PromiseResult {
        require_durable(self.executions.get(&workflow).is_some_and(has_part), format_args!("{part} of workflow {}", workflow.0))
    }
}

impl DurableState<WorkflowNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Changed { workflow, at, change } => self.executions.entry(workflow).or_default().apply(at, change),
            Record::Charged { workflow, step } => _ = self.charges.insert((workflow, step)),
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Msg) -> PromiseResult {
        match message {
            Msg::WorkflowTask { workflow, skipped, events } => self.require(*workflow, "these events", |logged| {
                logged.history.get(*skipped as usize..).is_some_and(|rest| rest.starts_with(events))
            }),
            Msg::ActivityTask(attempt) => self.require(attempt.workflow, "this attempt", |logged| {
                (logged.activity, logged.attempt_count) >= (attempt.activity, attempt.number)
            }),
            Msg::ChargeResult { attempt, step, is_ok: true } => {
                require_durable(self.charges.contains(&(attempt.workflow, *step)), "the charge")
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&self, _: &Settings, reply: &Reply<'_, WorkflowNode>) -> PromiseResult {
        let Response::Closed(status) = *reply.response else { return Ok(()) };
        let close = HistoryEvent::Command(Command::Close(status));
        self.require(reply.operation, "the end", |logged| logged.history.last() == Some(&close))
    }
}
