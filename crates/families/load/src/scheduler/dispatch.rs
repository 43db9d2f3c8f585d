//! The scheduler: logs jobs, hands out their tasks under leases, and commits the first result of each task.

use super::Ctx;
use super::message::{Event, Message, Record, Task, Timer};
use super::options::{Mistake, Scheduling};
use super::sampling::Sample;
use quorate::objects::job::Response;
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Scheduler {
    /// For each job, the indexes of the tasks without a result.
    open_tasks: ChunkMap<OpId, ChunkSet<u32>>,
    /// When the lease of each assigned task expires. A lease names no holder, so workers can pass tasks on.
    pub(super) leases: ChunkMap<Task, Nanos>,
    last_heard: ChunkMap<NodeId, Nanos>,
    /// The workers that were heard within a lease, or all if none was.
    live_workers: Vec<NodeId>,
    pub(super) queue: VecDeque<Task>,
    idle_workers: ChunkSet<NodeId>,
    /// The task that each worker took from the queue. An empty renewal that crosses it must not make the worker idle.
    taken: ChunkMap<NodeId, Task>,
    samples: ChunkMap<u64, Sample>,
    sample_ids: IdGenerator,
    pub(super) outbox: Outbox<Message, Response>,
}

impl Scheduler {
    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.outbox = Outbox::recovered(records);
        // Workers may still hold any open task, so each gets a new lease.
        let now = ctx.monotonic_clock();
        for record in records {
            match *record {
                Record::Job { job, task_count } => {
                    let tasks = self.open_job(job, task_count);
                    self.leases.extend(tasks.into_iter().map(|task| (task, now + ctx.options().lease)));
                }
                Record::Result(task) => _ = self.close_task(task),
            }
        }
        self.last_heard = ctx.options().workers().iter().map(|worker| (worker, now)).collect();
        self.expire_leases(ctx);
    }

    fn open_job(&mut self, job: OpId, task_count: u32) -> Vec<Task> {
        self.open_tasks.insert(job, (0..task_count).collect());
        (0..task_count).map(|index| Task { job, index }).collect()
    }

    fn is_open(&self, task: Task) -> bool {
        self.open_tasks.get(&task.job).is_some_and(|open| open.contains(&task.index))
    }

    /// Returns whether the task was open.
    fn close_task(&mut self, task: Task) -> bool {
        self.leases.remove(&task);
        self.open_tasks.get_mut(&task.job).is_some_and(|open| open.remove(&task.index))
    }

    pub(super) fn handle_job(&mut self, ctx: &mut Ctx<'_>, job: OpId, task_count: u32) {
        if self.open_tasks.contains_key(&job) {
            return self.answer_if_done(ctx, job);
        }
        ctx.fact(Event::Accepted { job: job.0 });
        self.outbox.append(ctx, Record::Job { job, task_count });
        let tasks = self.open_job(job, task_count);
        self.schedule(ctx, tasks);
    }

    fn answer_if_done(&mut self, ctx: &mut Ctx<'_>, job: OpId) {
        if self.open_tasks.get(&job).is_some_and(ChunkSet::is_empty) {
            match ctx.options().mistake {
                Some(Mistake::AnswersEarly) => ctx.reply(job, Response::Done),
                _ => self.outbox.reply(ctx, job, Response::Done),
            }
        }
    }

    pub(super) fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        let now = ctx.monotonic_clock();
        self.last_heard.insert(from, now);
        match message {
            Message::Done(task) => self.handle_done(ctx, from, task),
            Message::Renew(tasks) if tasks.is_empty() => self.handle_idle(ctx, from),
            Message::Renew(tasks) => {
                for task in tasks {
                    self.leases.entry(task).and_modify(|expiry| *expiry = now + ctx.options().lease);
                }
            }
            Message::Load { sample, tasks } => self.handle_load(ctx, from, sample, tasks),
            Message::Assign(_) | Message::Probe { .. } | Message::Steal | Message::Stolen(_) => {}
        }
    }

    fn handle_done(&mut self, ctx: &mut Ctx<'_>, worker: NodeId, task: Task) {
        let was_open = self.close_task(task);
        // The worker's next task need not wait for this result to reach the disk.
        self.handle_idle(ctx, worker);
        if was_open || ctx.options().mistake == Some(Mistake::CommitsTwice) {
            self.outbox.append(ctx, Record::Result(task));
            self.answer_if_done(ctx, task.job);
        }
    }

    fn handle_idle(&mut self, ctx: &mut Ctx<'_>, worker: NodeId) {
        let has_task = self.taken.get(&worker).is_some_and(|task| self.leases.contains_key(task));
        if ctx.options().scheduling == Scheduling::SharedQueue && !has_task {
            self.idle_workers.insert(worker);
            self.serve_queue(ctx);
        }
    }

    fn serve_queue(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(&worker) = self.idle_workers.first()
            && let Some(task) = self.queue.pop_front()
        {
            if self.is_open(task) {
                self.idle_workers.remove(&worker);
                self.taken.insert(worker, task);
                self.assign(ctx, vec![(worker, task)]);
            }
        }
    }

    /// Schedules tasks of one job.
    fn schedule(&mut self, ctx: &mut Ctx<'_>, tasks: Vec<Task>) {
        match ctx.options().scheduling {
            Scheduling::SharedQueue => {
                self.queue.extend(tasks);
                self.serve_queue(ctx);
                self.queue.back().into_iter().for_each(|task| ctx.fact(Event::Queued { job: task.job.0 }));
            }
            Scheduling::WorkStealing => {
                let worker = self.random_worker(ctx);
                self.assign(ctx, tasks.into_iter().map(|task| (worker, task)).collect());
            }
            Scheduling::Random => {
                let placements = tasks.into_iter().map(|task| (self.random_worker(ctx), task)).collect();
                self.assign(ctx, placements);
            }
            Scheduling::PerTaskSampling | Scheduling::BatchSampling => {
                let id = self.sample_ids.next(ctx);
                self.samples.insert(id, Sample::begin(ctx, id, tasks, &mut self.live_workers));
                self.set_probe_timer(ctx);
            }
        }
    }

    fn random_worker(&self, ctx: &mut Ctx<'_>) -> NodeId {
        self.live_workers[ctx.choose(self.live_workers.len() as u64) as usize]
    }

    fn assign(&mut self, ctx: &mut Ctx<'_>, mut placements: Vec<(NodeId, Task)>) {
        // A late result may have arrived while the task was being placed again.
        placements.retain(|(_, task)| self.is_open(*task));
        placements.compact_sort();
        if ctx.options().mistake != Some(Mistake::NoLease) {
            let expiry = ctx.monotonic_clock() + ctx.options().lease;
            self.leases.extend(placements.iter().map(|(_, task)| (*task, expiry)));
        }
        for share in placements.chunk_by(|(a, _), (b, _)| a == b) {
            self.outbox.send(ctx, share[0].0, Message::Assign(share.iter().map(|(_, task)| *task).collect()));
        }
    }

    fn handle_load(&mut self, ctx: &mut Ctx<'_>, worker: NodeId, id: u64, load: u32) {
        if self.samples.get_mut(&id).is_some_and(|sample| sample.add_answer(worker, load))
            && let Some(sample) = self.samples.remove(&id)
        {
            self.assign(ctx, sample.place(ctx.options()));
            self.set_probe_timer(ctx);
        }
    }

    pub(super) fn handle_probe_timeout(&mut self, ctx: &mut Ctx<'_>) {
        if let Some((_, oldest)) = self.samples.pop_first() {
            self.assign(ctx, oldest.place(ctx.options()));
            self.set_probe_timer(ctx);
        }
    }

    fn set_probe_timer(&self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        match self.samples.values().next() {
            Some(oldest) => ctx.set_timer(Timer::Probes, oldest.deadline.saturating_sub(now)),
            None => ctx.cancel_timer(Timer::Probes),
        }
    }

    pub(super) fn expire_leases(&mut self, ctx: &mut Ctx<'_>) {
        let (settings, now) = (ctx.options(), ctx.monotonic_clock());
        self.last_heard.retain(|_, heard_at| now < *heard_at + settings.lease);
        self.idle_workers.retain(|worker| self.last_heard.contains_key(worker));
        self.live_workers = self.last_heard.keys().copied().collect();
        if self.live_workers.is_empty() {
            self.live_workers.extend(settings.workers().iter());
        }
        let expired: Vec<Task> = self.leases.iter().filter(|(_, expiry)| **expiry <= now).map(|(task, _)| *task).collect();
        for task in &expired {
            self.leases.remove(task);
            ctx.fact(Event::Expired(*task));
        }
        self.taken.retain(|_, task| self.leases.contains_key(task));
        expired.chunk_by(|a, b| a.job == b.job).for_each(|tasks| ctx.repeating(|ctx| self.schedule(ctx, tasks.to_vec())));
        ctx.set_timer(Timer::Leases, settings.renew_every);
    }
}
