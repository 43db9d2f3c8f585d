//! The invariants of `workflow`. They share no code with the server's state and its retry policy.

use super::actor::WorkflowNode;
use super::code::{Command, HistoryEvent, Status};
use super::message::{Attempt, Change, Msg, Record};
use super::object::{Request, Response};
use super::options::{SERVER, Settings};
use crate::log_audit::{Audited, ensure};
use crate::step_rule::{StepRule, Trusting};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const CHANGES_CAUSED: ActionCheck<WorkflowNode> = ActionCheck::invariant::<Trusting<Server>>(
    "changes-caused",
    "the server changes a workflow only for a current command, the result of the running attempt, a timeout or a client's signal, and its answers match its log",
);
pub(super) const CHARGES_IN_ORDER: ActionCheck<WorkflowNode> = ActionCheck::invariant::<Trusting<Workers>>(
    "charges-in-order",
    "a worker charges the steps of its task in order, with idempotency keys if they are on, and reports only what the provider has answered",
);

/// The server rounds a backoff to whole nanoseconds, and computes it in another way.
const BACKOFF_SHARE_MIN: f64 = 0.999;

#[derive(Default)]
struct Server {
    workflows: ChunkMap<OpId, Workflow>,
    /// By key and workflow.
    open: ChunkSet<(u32, OpId)>,
    completed_counts: ChunkMap<u32, u64>,
    /// What has reached the server: each command with its count of events, each result, and each worker's last restart.
    commands: ChunkSet<(OpId, u32)>,
    results: ChunkSet<(Attempt, bool)>,
    restarts: ChunkMap<NodeId, Time>,
    /// The state when each request first arrived: the count of its key, or its key and that key's newest open workflow.
    counts: ChunkMap<OpId, u64>,
    cancels: ChunkMap<OpId, (u32, Option<OpId>)>,
    signals: ChunkSet<OpId>,
}

/// `began_at` is a true time, and the other times are on the server's clock.
#[derive(Clone, Copy, Default)]
struct Workflow {
    key: u32,
    began_at: Time,
    event_count: u32,
    activity: u32,
    attempt_count: u32,
    worker: Option<NodeId>,
    scheduled_at: Nanos,
    /// When the last attempt or sleep began, or the last attempt failed.
    since: Nanos,
    backoff: f64,
}

impl Workflow {
    fn attempt(&self, workflow: OpId) -> Attempt {
        Attempt { workflow, activity: self.activity, number: self.attempt_count }
    }

    fn followed_by(mut self, options: &Settings, at: Nanos, change: Change) -> Workflow {
        self.event_count += u32::from(matches!(change, Change::Event(_)));
        match change {
            Change::Event(HistoryEvent::CancelSignal(_)) => self,
            Change::Event(HistoryEvent::Command(Command::ScheduleActivity(activity))) => {
                Workflow { activity, attempt_count: 0, scheduled_at: at, backoff: 0.0, ..self }
            }
            Change::AttemptStarted(worker) => {
                Workflow { attempt_count: self.attempt_count + 1, worker: Some(worker), since: at, ..self }
            }
            Change::AttemptFailed => {
                let grown = (self.backoff * options.backoff_coefficient).max(options.initial_interval as f64);
                Workflow { worker: None, since: at, backoff: grown.min(options.maximum_interval as f64), ..self }
            }
            Change::Event(_) => Workflow { worker: None, since: at, ..self },
        }
    }
}

impl Server {
    fn completed_count(&self, key: u32) -> u64 {
        self.completed_counts.get(&key).copied().unwrap_or(0)
    }

    fn has_cause(&mut self, options: &Settings, id: OpId, before: Workflow, at: Nanos, change: Change) -> bool {
        let has_passed = |start: Nanos, timeout: Nanos| timeout > 0 && at.saturating_sub(start) >= timeout;
        let has_expired = has_passed(before.scheduled_at, options.schedule_to_close_timeout);
        let has_result = |is_ok| self.results.contains(&(before.attempt(id), is_ok));
        match change {
            Change::Event(HistoryEvent::Started { .. }) => before.event_count == 0,
            Change::Event(HistoryEvent::Command(_)) => self.commands.contains(&(id, before.event_count)),
            Change::Event(HistoryEvent::ActivityCompleted) => before.worker.is_some() && has_result(true),
            Change::Event(HistoryEvent::TimerFired) => has_passed(before.since, options.sleep),
            Change::Event(HistoryEvent::CancelSignal(operation)) => {
                self.cancels.get(&operation).is_some_and(|(key, _)| *key == before.key) && self.signals.insert(operation)
            }
            Change::AttemptStarted(_) => {
                let has_waited = at.saturating_sub(before.since) as f64 >= before.backoff * BACKOFF_SHARE_MIN;
                before.worker.is_none() && has_waited && !has_expired
            }
            Change::AttemptFailed | Change::Event(HistoryEvent::ActivityFailed) => {
                let Some(worker) = before.worker else { return has_expired };
                let timeouts = [options.start_to_close_timeout, options.heartbeat_timeout];
                has_expired
                    || has_result(false)
                    || timeouts.into_iter().any(|timeout| has_passed(before.since, timeout))
                    || self.restarts.get(&worker).is_some_and(|restart| *restart >= before.began_at)
            }
        }
    }
}

impl StepRule<WorkflowNode> for Server {
    fn note(&mut self, step: &Step<'_, WorkflowNode>, input: &Input<'_, WorkflowNode>) {
        match *input {
            _ if step.node != SERVER => {}
            Input::Message(_, &Msg::Command { workflow, event_count, .. }) => _ = self.commands.insert((workflow, event_count)),
            Input::Message(_, &Msg::ActivityResult { attempt, is_ok }) => _ = self.results.insert((attempt, is_ok)),
            Input::Message(worker, Msg::Restarted) => _ = self.restarts.insert(worker, step.at),
            Input::Request(operation, &Request::Count(key)) => {
                let count = self.completed_count(key);
                self.counts.entry(operation).or_insert(count);
            }
            Input::Request(operation, &Request::Cancel(key)) => {
                let newest = self.open.range((key, OpId(0))..=(key, OpId(u32::MAX))).next_back().map(|(_, id)| *id);
                self.cancels.entry(operation).or_insert((key, newest));
            }
            _ => {}
        }
    }

    fn check_record(&mut self, step: &Step<'_, WorkflowNode>, record: &Record) -> Audited {
        let Record::Changed { workflow: id, at, change } = *record else { return Ok(()) };
        let workflow = self.workflows.entry(id).or_default();
        match change {
            Change::Event(HistoryEvent::Started { key }) => {
                (workflow.key, workflow.began_at) = (key, step.at);
                self.open.insert((key, id));
            }
            Change::Event(HistoryEvent::Command(Command::Close(status))) => {
                self.open.remove(&(workflow.key, id));
                *self.completed_counts.entry(workflow.key).or_default() += u64::from(status == Status::Completed);
            }
            _ => {}
        }
        let before = *workflow;
        *workflow = before.followed_by(step.options, at, change);
        let has_cause = self.has_cause(step.options, id, before, at, change);
        ensure!(has_cause, "{change:?} after {:?}, for which no message or timeout was the cause", before.attempt(id));
        Ok(())
    }

    fn check_message(&mut self, _: &Step<'_, WorkflowNode>, to: NodeId, message: &Msg) -> Audited {
        if let Msg::AttemptUnknown(attempt) = *message {
            let is_running = |known: &Workflow| known.worker == Some(to) && known.attempt(attempt.workflow) == attempt;
            ensure!(!self.workflows.get(&attempt.workflow).is_some_and(is_running), "that attempt is running");
        }
        Ok(())
    }

    fn check_reply(&mut self, _: &Step<'_, WorkflowNode>, reply: &Reply<'_, WorkflowNode>) -> Audited {
        match (*reply.request, *reply.response, self.cancels.get(&reply.operation)) {
            (Request::Count(key), Response::Count(count), _) => {
                let (before, now) = (self.counts.get(&reply.operation).copied().unwrap_or(0), self.completed_count(key));
                ensure!(
                    (before..=now).contains(&count),
                    "its log had {before} completed workflows at the request, and has {now}"
                );
            }
            (_, Response::Signalled, Some(&(key, Some(id)))) if self.open.contains(&(key, id)) => {
                ensure!(self.signals.contains(&reply.operation), "workflow {} is open, and no history has the signal", id.0);
            }
            _ => {}
        }
        Ok(())
    }
}

/// What each worker has received.
#[derive(Default)]
struct Workers {
    tasks: ChunkSet<(NodeId, Attempt)>,
    /// With the step, and whether it is paid.
    answers: ChunkSet<(NodeId, Attempt, u32, bool)>,
}

impl StepRule<WorkflowNode> for Workers {
    fn note(&mut self, &Step { node, .. }: &Step<'_, WorkflowNode>, input: &Input<'_, WorkflowNode>) {
        match *input {
            Input::Message(_, &Msg::ActivityTask(attempt)) => _ = self.tasks.insert((node, attempt)),
            Input::Message(_, &Msg::ChargeResult { attempt, step, is_ok }) => {
                _ = self.answers.insert((node, attempt, step, is_ok))
            }
            _ => {}
        }
    }

    fn check_message(&mut self, &Step { node, options, .. }: &Step<'_, WorkflowNode>, _: NodeId, message: &Msg) -> Audited {
        let has_answer = |attempt, step, is_ok| self.answers.contains(&(node, attempt, step, is_ok));
        match *message {
            Msg::Charge { attempt, step, has_key } => {
                let steps = options.steps_of(attempt.activity);
                ensure!(self.tasks.contains(&(node, attempt)) && steps.contains(&step), "it has no task with that step");
                ensure!(step == steps.start || has_answer(attempt, step - 1, true), "the step before is not paid");
                ensure!(has_key == options.idempotency_keys, "idempotency-keys is {}", options.idempotency_keys);
            }
            Msg::ActivityResult { attempt, is_ok } => {
                let mut deciding = options.steps_of(attempt.activity).rev().take(if is_ok { 1 } else { usize::MAX });
                ensure!(deciding.any(|step| has_answer(attempt, step, is_ok)), "the provider has not given that answer");
            }
            _ => {}
        }
        Ok(())
    }
}
