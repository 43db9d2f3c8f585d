//! A node of `saga`. It performs the steps on its own keys, and repeats each task that it has logged until the task is answered.

use super::invariants::{SERVICES_TRUE, STEPS_IN_ORDER};
use super::message::{Event, Msg, Record, SagaStep};
use super::options::{Coordination, Mistake, Settings};
use super::progress::{Outcome, Phase, Progress, Verb};
use super::promises::OnDisk;
use super::steps::{Completed, Steps};
use super::store::Store;
use crate::backoff::Backoff;
use crate::service::{Deadline, Disks, Runtime};
use quorate::prelude::*;
use quorate::retransmission::Resends;
use std::collections::VecDeque;

type Ctx<'a> = Context<'a, SagaNode>;
type TaskId = (OpId, Phase);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct SagaNode {
    pub store: Store,
    pub runtime: Runtime<SagaNode, TaskId>,
    tasks: ChunkMap<TaskId, Task>,
    round_trips: Resends<TaskId>,
    /// The phases from which this node has advanced a saga. `None` stands for the client's request.
    handled: ChunkSet<(OpId, Option<Phase>)>,
    /// The sagas that have ended here. A compensated one has no response.
    ended: ChunkMap<OpId, Option<Completed>>,
    /// Messages to this node itself. They need not wait for the disk, since their effects follow their causes in the same log.
    local_messages: VecDeque<Msg>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Task {
    progress: Progress,
    sent_count: u32,
    backoff: Backoff,
}

impl Actor for SagaNode {
    type Options = Settings;
    type Message = Msg;
    type Timer = Deadline;
    type Record = Record;
    type Fact = Event;
    type Request = Steps;
    type Response = Completed;
    type Monitor = Disks<Record>;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] =
        &[ActionCheck::durable_promises::<OnDisk>(), STEPS_IN_ORDER, SERVICES_TRUE];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Settings) -> SagaNode {
        SagaNode::default()
    }

    fn adapts_resends(settings: &Settings) -> bool {
        settings.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.runtime = Runtime::recovered(records);
        records.iter().for_each(|record| _ = self.apply(ctx, record));
        if ctx.options().has(Mistake::LostCompensation) {
            self.tasks.clear();
        }
        for id in Vec::from_iter(self.tasks.keys().copied()) {
            self.send_task(ctx, id);
        }
        self.flush(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, saga: OpId, Steps(mut steps): Steps) {
        if ctx.options().has(Mistake::CreditFirst) {
            steps.compact_sort_by_key(|step| step.amount() <= 0);
        }
        let home = ctx.options().home_of(saga, &steps);
        if home != ctx.node() {
            return ctx.redirect(saga, home);
        }
        if !self.handled.contains(&(saga, None)) {
            let progress = Progress { saga, phase: Phase::Step(Verb::Execute, 0), steps, found: Vec::new() };
            self.commit(ctx, Record::Advanced { after: None, progress });
        }
        self.answer_client(saga);
        self.flush(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Msg) {
        self.handle(ctx, from, message);
        self.flush(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Deadline) {
        let options = ctx.options();
        for id in self.runtime.take_due() {
            let task = &self.tasks[&id];
            let is_exhausted = options.coordination == Coordination::Orchestration && task.sent_count == options.step_attempts;
            if is_exhausted && task.progress.may_give_up() {
                ctx.fact(Event::GaveUp { saga: task.progress.saga.0 });
                self.advance(ctx, task.progress.clone(), Outcome::TimedOut);
            } else {
                self.send_task(ctx, id);
            }
        }
        self.flush(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.runtime.synced(ctx, upto);
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl SagaNode {
    fn handle(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Msg) {
        match message {
            Msg::Command { verb, target, .. } => {
                let (saga, phase, outcome) = (target.saga, Phase::Step(verb, target.index), self.perform(ctx, verb, target));
                let answer = if verb == Verb::Unlock { Msg::Ack { saga, phase } } else { Msg::Answer { saga, phase, outcome } };
                if ctx.options().has(Mistake::AnswerBeforeSync) { ctx.send(from, answer) } else { self.send(ctx, from, answer) }
            }
            Msg::Answer { saga, phase, outcome } => {
                self.round_trips.answered(ctx, from, (saga, phase));
                if let Some(task) = self.tasks.get(&(saga, phase)) {
                    self.advance(ctx, task.progress.clone(), outcome);
                }
            }
            Msg::Event { progress, .. } => {
                let Progress { saga, phase, .. } = progress;
                if !self.handled.contains(&(saga, Some(phase))) {
                    let outcome = progress.command().map(|(verb, target)| self.perform(ctx, verb, target));
                    self.advance(ctx, progress, outcome.unwrap_or(Outcome::Done(None)));
                }
                self.send(ctx, from, Msg::Ack { saga, phase });
            }
            Msg::Ack { saga, phase } => {
                self.round_trips.answered(ctx, from, (saga, phase));
                if self.tasks.contains_key(&(saga, phase)) {
                    self.commit(ctx, Record::Acknowledged(saga, phase));
                }
            }
        }
    }

    fn perform(&mut self, ctx: &mut Ctx<'_>, verb: Verb, target: SagaStep) -> Outcome {
        let options = ctx.options();
        if let Some(change) = self.store.decide(options, verb, target, || ctx.chance(options.refusal_probability)) {
            self.commit(ctx, Record::Local(target, change));
            if let Some(fact) = change.fact(target.step) {
                self.runtime.fact(fact);
            }
        }
        self.store.outcome(options, verb, target)
    }

    fn advance(&mut self, ctx: &mut Ctx<'_>, mut progress: Progress, outcome: Outcome) {
        let (saga, after) = (progress.saga, Some(progress.phase));
        progress.advance(ctx.options(), outcome);
        self.commit(ctx, Record::Advanced { after, progress });
        if let Some(response) = self.ended.get(&saga) {
            self.runtime.fact(Event::Ended { saga: saga.0, is_complete: response.is_some() });
        }
        self.answer_client(saga);
    }

    fn answer_client(&mut self, saga: OpId) {
        match self.ended.get(&saga) {
            Some(Some(response)) => self.runtime.reply(saga, response.clone()),
            Some(None) => self.runtime.refuse(saga),
            None => {}
        }
    }

    fn commit(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        let new_tasks = self.apply(ctx, &record);
        self.runtime.append(ctx, record);
        new_tasks.into_iter().for_each(|id| self.send_task(ctx, id));
    }

    /// Applies a new or a recovered record, and returns the tasks that it creates.
    fn apply(&mut self, ctx: &Ctx<'_>, record: &Record) -> Vec<TaskId> {
        match record {
            Record::Local(target, change) => self.store.apply(ctx.options(), *target, *change),
            Record::Acknowledged(saga, phase) => self.remove_task((*saga, *phase)),
            Record::Advanced { after, progress } => {
                self.handled.insert((progress.saga, *after));
                if let Some(phase) = after {
                    self.remove_task((progress.saga, *phase));
                }
                let ends_here = progress.has_ended() && progress.next_node(ctx.options()) == ctx.node();
                return if ends_here { self.end(ctx.options(), progress) } else { vec![self.add_task(progress, progress.phase)] };
            }
        }
        Vec::new()
    }

    /// Returns the tasks that release the saga's locks. Compensations release theirs themselves.
    fn end(&mut self, options: &Settings, progress: &Progress) -> Vec<TaskId> {
        let is_complete = progress.phase == Phase::Completed;
        self.ended.insert(progress.saga, is_complete.then(|| Completed(progress.found.clone())));
        let lock_count = if is_complete && options.semantic_locks { progress.steps.len() as u32 } else { 0 };
        (0..lock_count).map(|index| self.add_task(progress, Phase::Step(Verb::Unlock, index))).collect()
    }

    fn add_task(&mut self, progress: &Progress, phase: Phase) -> TaskId {
        let task = Task { progress: Progress { phase, ..progress.clone() }, sent_count: 0, backoff: Backoff::default() };
        self.tasks.insert((progress.saga, phase), task);
        (progress.saga, phase)
    }

    fn remove_task(&mut self, id: TaskId) {
        self.tasks.remove(&id);
        self.runtime.cancel_timer(id);
    }

    fn send_task(&mut self, ctx: &mut Ctx<'_>, id: TaskId) {
        let options = ctx.options();
        let task = self.tasks.get_mut(&id).expect("only open tasks are sent");
        let (to, is_retry) = (task.progress.next_node(options), task.sent_count > 0);
        task.sent_count += 1;
        if is_retry {
            self.round_trips.repeated(ctx, to, id, options.resend);
        }
        let wait =
            task.backoff.next_adaptive_wait(ctx, &mut self.round_trips, (to, id), options.resend, options.resend_doublings);
        let message = match task.progress.command() {
            Some((verb, target)) if options.coordination == Coordination::Orchestration || verb == Verb::Unlock => {
                Msg::Command { verb, target, is_retry }
            }
            _ => Msg::Event { progress: task.progress.clone(), is_retry },
        };
        self.send(ctx, to, message);
        self.runtime.set_timer(ctx, id, wait);
    }

    fn send(&mut self, ctx: &Ctx<'_>, to: NodeId, message: Msg) {
        if to == ctx.node() { self.local_messages.push_back(message) } else { self.runtime.send(to, message) }
    }

    fn flush(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(message) = self.local_messages.pop_front() {
            self.handle(ctx, ctx.node(), message);
        }
        self.runtime.flush(ctx);
    }
}
