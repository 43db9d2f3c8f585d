//! Compares the server's log with the provider's, and with the options. It does not use the code that the workers run.

use super::code::{Command, HistoryEvent, Status};
use super::execution::{Execution, State};
use super::message::{Change, Record};
use super::options::Settings;
use quorate::prelude::*;
use quorate_engine::time::format_duration;

#[derive(Default)]
pub(super) struct Workflow {
    pub execution: Execution,
    pub status: Option<Status>,
    /// The attempts of the latest activity that reached the start-to-close or the schedule-to-close timeout.
    timeout_count: u32,
    checkpoint_count: u32,
    wake_count: u32,
    has_failed: bool,
    is_cancelled: bool,
}

#[derive(Default)]
pub(super) struct Audit {
    pub workflows: ChunkMap<OpId, Workflow>,
    /// By workflow and step.
    pub charge_counts: ChunkMap<(OpId, u32), u32>,
    pub activity_count: u64,
    pub attempt_count: u64,
    pub timer_lateness_max: Option<Nanos>,
    pub false_entry: Option<String>,
    pub broken_wait: Option<String>,
}

impl Audit {
    pub(super) fn new(options: &Settings, records: &[(NodeId, Record)]) -> Audit {
        let mut audit = Audit::default();
        for (_, record) in records {
            match *record {
                Record::Charged { workflow, step } => *audit.charge_counts.entry((workflow, step)).or_default() += 1,
                Record::Changed { workflow, at, change } => audit.add_change(options, workflow, at, change),
            }
        }
        audit
    }

    fn add_change(&mut self, options: &Settings, id: OpId, at: Nanos, change: Change) {
        let workflow = self.workflows.entry(id).or_default();
        let waited = at.saturating_sub(workflow.execution.since);
        let describe = |finding| format!("workflow {} {finding}", id.0);
        if let (None, Change::Event(event)) = (&self.false_entry, change) {
            let is_charged = |step| self.charge_counts.contains_key(&(id, step));
            self.false_entry = workflow.find_false_entry(options, event, is_charged).map(describe);
        }
        if self.broken_wait.is_none() {
            self.broken_wait = workflow.find_broken_wait(options, change, at).map(describe);
        }
        let has_attempt_failed = matches!(change, Change::AttemptFailed | Change::Event(HistoryEvent::ActivityFailed));
        let is_overdue = matches!(workflow.execution.state, State::Running(_)) && at >= workflow.execution.deadline(options);
        workflow.timeout_count += u32::from(has_attempt_failed && is_overdue);
        match change {
            Change::AttemptStarted(_) => self.attempt_count += 1,
            Change::Event(HistoryEvent::Command(Command::ScheduleActivity(_))) => {
                self.activity_count += 1;
                workflow.timeout_count = 0;
            }
            Change::Event(HistoryEvent::Command(Command::Close(status))) => workflow.status = Some(status),
            Change::Event(HistoryEvent::ActivityCompleted) => workflow.checkpoint_count += 1,
            Change::Event(HistoryEvent::ActivityFailed) => workflow.has_failed = true,
            Change::Event(HistoryEvent::CancelSignal(_)) => workflow.is_cancelled = true,
            Change::Event(HistoryEvent::TimerFired) => {
                workflow.wake_count += 1;
                self.timer_lateness_max = self.timer_lateness_max.max(Some(waited.saturating_sub(options.sleep)));
            }
            _ => {}
        }
        workflow.execution.apply(at, change);
    }
}

impl Workflow {
    /// The number of ended attempts of the latest activity, if there are any and all have timed out.
    pub(super) fn only_timeouts(&self) -> Option<u32> {
        let ended_count = self.execution.attempt_count.saturating_sub(matches!(self.execution.state, State::Running(_)).into());
        (ended_count > 0 && self.timeout_count == ended_count).then_some(ended_count)
    }

    fn find_false_entry(&self, options: &Settings, event: HistoryEvent, is_charged: impl Fn(u32) -> bool) -> Option<String> {
        let Execution { state, history, activity, .. } = &self.execution;
        let is_due = match event {
            HistoryEvent::Started { .. } => history.is_empty(),
            HistoryEvent::Command(command) => *state == State::AwaitingCommand && self.allows(options, command),
            HistoryEvent::ActivityFailed if *state == State::Scheduled => options.schedule_to_close_timeout > 0,
            HistoryEvent::ActivityCompleted | HistoryEvent::ActivityFailed => matches!(state, State::Running(_)),
            HistoryEvent::TimerFired => *state == State::Sleeping,
            HistoryEvent::CancelSignal(_) => true,
        };
        if !is_due || self.status.is_some() {
            return Some(format!("logs {event:?} out of turn, after {} checkpoints", self.checkpoint_count));
        }
        let claimed_steps = (event == HistoryEvent::ActivityCompleted).then(|| options.steps_of(*activity));
        let step = claimed_steps?.find(|step| !is_charged(*step))?;
        Some(format!("logs the checkpoint of activity {activity}, but the provider has not charged step {step}"))
    }

    fn allows(&self, options: &Settings, command: Command) -> bool {
        let is_done = self.checkpoint_count == options.activity_count();
        let goes_on = !is_done && !self.has_failed && !self.is_cancelled;
        let owes_sleep = options.sleep > 0 && self.wake_count < self.checkpoint_count;
        match command {
            Command::ScheduleActivity(activity) => goes_on && !owes_sleep && activity == self.checkpoint_count,
            Command::StartTimer => goes_on && owes_sleep,
            Command::Close(Status::Completed) => is_done,
            Command::Close(Status::Failed) => self.has_failed,
            Command::Close(Status::Cancelled) => self.is_cancelled,
        }
    }

    fn find_broken_wait(&self, options: &Settings, change: Change, at: Nanos) -> Option<String> {
        let (count, limit) = (self.execution.attempt_count, options.maximum_attempts);
        let is_exhausted = limit > 0 && count >= limit;
        let has_time = at.saturating_add(options.backoff(count)) < self.execution.expiry(options);
        let waited = at.saturating_sub(self.execution.since);
        let (action, wait) = match change {
            Change::AttemptStarted(_) if is_exhausted => return Some(format!("makes more than {limit} attempts")),
            Change::Event(HistoryEvent::ActivityFailed) if !is_exhausted && has_time => {
                return Some(format!("gives up at attempt {count}"));
            }
            Change::AttemptStarted(_) => ("retries", options.backoff(count)),
            Change::Event(HistoryEvent::TimerFired) => ("wakes", options.sleep),
            _ => return None,
        };
        (waited < wait).then(|| format!("{action} after {} instead of {}", format_duration(waited), format_duration(wait)))
    }
}
