//! Judges a run by the scheduler's disk and by what workers executed, and measures it.

use super::Node;
use super::message::{Event, Message, Record, Task};
use super::options::Settings;
use quorate::judge::overdue;
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate_engine::actions::Reply;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;

pub(super) const EFFECT_ONCE: &str = "effect-once";
pub(super) const TASKS_COMPLETE: &str = "tasks-complete";
pub(super) const RUNS_ONCE: &str = "runs-once";

pub(super) const CHECKS: &[CheckInfo] = &[
    CheckInfo::new(EFFECT_ONCE, "the scheduler's disk holds at most one result of each task, and only if a worker finished it"),
    CheckInfo::new(TASKS_COMPLETE, "once the faults have ended, every task of a logged job gets its result"),
    CheckInfo::new(RUNS_ONCE, "no task starts twice; judged only if nothing fails, and renewals can arrive in time"),
];

/// The scheduler's durable records.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct OnDisk {
    /// For each job, the number of results of each task.
    result_counts: ChunkMap<OpId, Vec<u32>>,
}

impl OnDisk {
    fn tasks(&self) -> impl Iterator<Item = (Task, u32)> {
        self.result_counts
            .iter()
            .flat_map(|(&job, counts)| (0..).zip(counts).map(move |(index, count)| (Task { job, index }, *count)))
    }
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Job { job, task_count } => self.result_counts.entry(job).or_default().resize(task_count as usize, 0),
            Record::Result(task) => *slot_of(&mut self.result_counts, task) += 1,
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let Message::Assign(tasks) = message else { return Ok(()) };
        require_durable(tasks.iter().all(|task| self.result_counts.contains_key(&task.job)), format_args!("the job"))
    }

    fn check_reply(&self, _: &Settings, reply: &Reply<'_, Node>) -> PromiseResult {
        let counts = self.result_counts.get(&reply.operation);
        let is_complete = counts.is_some_and(|counts| counts.len() as u64 == reply.request.size && !counts.contains(&0));
        require_durable(is_complete, format_args!("a result of job {}", reply.operation.0))
    }
}

impl Monitor<Node> for OnDisk {
    const PROPERTIES: &'static [&'static str] = &[];

    fn durable(&mut self, _: NodeId, records: &[Record]) {
        records.iter().for_each(|record| self.add_record(record));
    }
}

fn slot_of<T: Clone + Default>(by_job: &mut ChunkMap<OpId, Vec<T>>, task: Task) -> &mut T {
    let slots = by_job.entry(task.job).or_default();
    slots.resize(slots.len().max(task.index as usize + 1), T::default());
    &mut slots[task.index as usize]
}

#[derive(Clone, Default)]
struct TaskHistory {
    first_start: Option<(Time, NodeId)>,
    is_finished: bool,
}

/// What the workers did.
#[derive(Default)]
struct Executions {
    tasks: ChunkMap<OpId, Vec<TaskHistory>>,
    queued_jobs: ChunkSet<u32>,
    accepted_at: ChunkMap<u32, Time>,
    /// When the job of each started task was accepted, and when the task first started.
    waits: Vec<(Time, Time)>,
    repeated_count: u32,
    first_repetition: Option<Finding>,
    first_start: Option<Time>,
    last_finish: Option<Time>,
    useful_seconds: f64,
}

impl Executions {
    fn of(run: &RunView<'_, Node>) -> Executions {
        let mut all = Executions::default();
        let mut busy_since = vec![Time::ZERO; run.replicas.len()];
        for &(time, node, ref event) in run.facts {
            match *event {
                Event::Accepted { job } => _ = all.accepted_at.entry(job).or_insert(time),
                Event::Queued { job } => _ = all.queued_jobs.insert(job),
                Event::Started(task) => {
                    busy_since[node.index()] = time;
                    all.add_start(task, time, node);
                }
                Event::Finished(task) if !all.is_finished(task) => {
                    slot_of(&mut all.tasks, task).is_finished = true;
                    all.last_finish = Some(time);
                    all.useful_seconds += seconds(time.since(busy_since[node.index()]));
                }
                Event::Finished(_) | Event::Expired(_) => {}
            }
        }
        all
    }

    fn add_start(&mut self, task: Task, time: Time, node: NodeId) {
        self.first_start.get_or_insert(time);
        let history = slot_of(&mut self.tasks, task);
        if let Some((earlier, worker)) = history.first_start {
            self.repeated_count += 1;
            let describe = || format!("{worker} started task {task:?} at {earlier}, and {node} started it again at {time}");
            self.first_repetition.get_or_insert_with(|| Finding::violated(describe()).on(node).at(time));
        } else {
            history.first_start = Some((time, node));
            self.waits.extend(self.accepted_at.get(&task.job.0).map(|accepted_at| (*accepted_at, time)));
        }
    }

    fn history(&self, task: Task) -> Option<&TaskHistory> {
        self.tasks.get(&task.job)?.get(task.index as usize)
    }

    fn has_started(&self, task: Task) -> bool {
        self.history(task).is_some_and(|history| history.first_start.is_some())
    }

    fn is_finished(&self, task: Task) -> bool {
        self.history(task).is_some_and(|history| history.is_finished)
    }
}

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let (executions, outcome) = (Executions::of(run), &report.outcome);
    let (exemption, task_count) = (find_exemption(run, outcome), run.monitor.tasks().count());
    report.judge_all([
        (EFFECT_ONCE, exemption.clone().unwrap_or_else(|| check_effects(run, &executions).into_finding().with_cases(task_count))),
        (TASKS_COMPLETE, exemption.unwrap_or_else(|| check_completion(run, outcome).with_cases(task_count))),
        (RUNS_ONCE, check_runs_once(run.options, &executions, outcome)),
    ]);
    report.add_metrics(measure(run, &report.outcome, &executions));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, outcome: &Outcome, executions: &Executions) -> MetricSet {
    let unstarted = run.monitor.tasks().filter(|(task, _)| !executions.has_started(*task));
    let mut waits = Waits::of(outcome, executions.waits.iter().map(|(start, end)| (*start, Some(*end))));
    waits.add_unfinished(unstarted.filter_map(|(task, _)| executions.accepted_at.get(&task.job.0).copied()));
    let requested_count = outcome.operations.iter().filter(|job| job.invoked().is_some()).count();
    let accepted_count = executions.accepted_at.len();
    let jobs = Units::completed(accepted_count as u64).and_undone(requested_count.saturating_sub(accepted_count) as u64);
    let is_all_finished = run.monitor.tasks().all(|(task, _)| executions.is_finished(task));
    let period = executions.first_start.zip(executions.last_finish).filter(|_| is_all_finished);
    let makespan = period.map(|(start, end)| seconds(end.since(start)));
    let worker_seconds = makespan.map(|span| span * run.options.workers().len() as f64).filter(|time| *time > 0.0);
    let completed_jobs = || run.monitor.result_counts.iter().filter(|(_, counts)| !counts.contains(&0));
    let unqueued_count = completed_jobs().filter(|(job, _)| !executions.queued_jobs.contains(&job.0)).count();
    /// Tasks whose result is on the scheduler's disk
    count!("tasks.completed", run.monitor.tasks().filter(|(_, count)| *count > 0).count());
    /// Starts of a task after its first
    #[harm]
    count!("tasks.repeated", executions.repeated_count);
    /// Time from the first start until every task has finished once; no value if one has not
    seconds!("tasks.makespan", jobs.qualify(makespan));
    /// Mean time from the arrival of a job until a task of it first starts, over the tasks that started
    seconds!("tasks.wait", waits.mean());
    /// Share of the completed jobs of which no task had to wait for a busy worker
    share!("tasks.unqueued_jobs", ratio(unqueued_count as u64, completed_jobs().count() as u64));
    /// Share of the workers' time during tasks.makespan that went into the execution that finished first
    share!("tasks.utilisation", worker_seconds.map(|time| (executions.useful_seconds / time).min(1.0)));
}

fn find_exemption(run: &RunView<'_, Node>, outcome: &Outcome) -> Option<Finding> {
    if outcome.faults().has_lost_disk(run.options.scheduler()) {
        return Some(Finding::not_judged("the scheduler's disk was lost or corrupted"));
    }
    run.monitor.result_counts.is_empty().then(|| Finding::nothing_seen("the scheduler logged no job"))
}

fn check_effects(run: &RunView<'_, Node>, executions: &Executions) -> Option<String> {
    Some(match run.monitor.tasks().find(|(task, count)| *count > u32::from(executions.is_finished(*task)))? {
        (task, 1) => format!("task {task:?} has a result, but no worker finished it"),
        (task, count) => format!("the scheduler committed {count} results of task {task:?}"),
    })
}

fn check_completion(run: &RunView<'_, Node>, outcome: &Outcome) -> Finding {
    let open = || run.monitor.tasks().filter(|(_, count)| *count == 0);
    let Some((task, _)) = open().next() else { return Finding::default() };
    let can_work = run.live().any(|(node, _)| node == run.options.scheduler().0) && run.live().count() > 1;
    let evidence = format!("task {task:?} has no result; open tasks in total: {}", open().count());
    if !can_work {
        return Finding::stalled(evidence).about(task.job).unless(Some("the scheduler or all workers are down at the end"));
    }
    // A task that a fault has lost comes back only when its lease has expired.
    overdue(evidence, outcome.faults().timely_since(), run.options.lease + run.options.renew_every, outcome.ended).about(task.job)
}

fn check_runs_once(settings: &Settings, executions: &Executions, outcome: &Outcome) -> Finding {
    let messages = outcome.ledger.between_replicas();
    let waits = outcome.host_waits.longest + outcome.link_waits.longest + outcome.disk_waits.longest;
    let delay_max = outcome.ledger.delays().quantile(1.0).unwrap_or(0) + waits;
    let has_failed = outcome.faults().last_fault().is_some() || messages.lost() + messages.duplicated > 0;
    let is_lease_short = settings.renew_every + 2 * delay_max >= settings.lease;
    (executions.first_repetition.clone().into_finding())
        .unless(has_failed.then_some("after a fault, a loss or a duplicate, a task may run again"))
        .unless(is_lease_short.then(|| format!("the lease is too short for delays of up to {}", Time(delay_max))))
}
