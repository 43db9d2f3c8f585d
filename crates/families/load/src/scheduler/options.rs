//! Options and planted mistakes.

use super::report::{EFFECT_ONCE, RUNS_ONCE, TASKS_COMPLETE};
use quorate::options::conditions::{Condition, custom, is_any};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub(super) struct Settings {
    /// How tasks reach workers.
    #[option(default = Scheduling::SharedQueue)]
    pub(super) scheduling: Scheduling,
    /// The number of tasks in a job. The amount of a planned update multiplies it.
    #[option(default = 1, range = 1..=1_048_576)]
    pub(super) tasks_per_job: u32,
    /// How long a worker needs for a task. Each execution draws anew.
    #[option(default = exponential("10ms"))]
    pub(super) task_time: RandomDuration,
    /// The scheduler hands a task out again if no worker has claimed it for this long. Also known as the visibility timeout.
    #[option(default = "3s")]
    pub(super) lease: Nanos,
    /// How often a worker renews the leases of its tasks, and the scheduler looks for expired ones.
    #[option(default = "1s")]
    pub(super) renew_every: Nanos,
    /// For sampling: the number of probes per task.
    #[option(default = 2, range = 1..=1_000, when = sampling().and(several_workers()))]
    pub(super) probe_ratio: u32,
    /// For sampling: how long the scheduler waits for the answers to its probes.
    #[option(default = "200ms", when = sampling(), tunes = Timeout)]
    pub(super) probe_timeout: Nanos,
    /// For work stealing: how many of its waiting tasks a victim gives away.
    #[option(default = Steal::Half, when = is("scheduling", "work-stealing").and(several_workers()))]
    pub(super) steal: Steal,
    /// For work stealing: how long an idle worker waits for tasks before it asks another victim. Choose at least a round trip.
    #[option(default = "20ms", when = is("scheduling", "work-stealing").and(several_workers()))]
    pub(super) steal_every: Nanos,
    /// The probability that a worker begins the run with other work, which lasts one task-time.
    #[option(default = 0.0, range = 0.0..=1.0)]
    pub(super) initially_busy: f64,
    #[option(roles)]
    pub(super) roles: Roles,
    #[option(computed)]
    scheduler_index: u32,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

fn sampling() -> Condition {
    is_any("scheduling", &["per-task-sampling", "batch-sampling"])
}

/// Every node but the scheduler is a worker.
fn several_workers() -> Condition {
    custom("several workers", |scope| scope.job.setup.nodes > 2)
}

pub(super) const SCHEDULER: &str = "scheduler";
pub(super) const WORKER: &str = "worker";

impl Settings {
    pub(super) fn scheduler(&self) -> NodeId {
        NodeId(self.scheduler_index)
    }

    pub(super) fn workers(&self) -> &NodeSet {
        self.roles.nodes_of(WORKER)
    }
}

fn validate(settings: &mut Settings, _: &Job<'_>) -> Result<(), OptionError> {
    let invalid = |field, message: &str| Err(OptionError { field, message: message.to_string() });
    match settings.roles.nodes_of(SCHEDULER).ranges() {
        [(first, end)] if first + 1 == *end => settings.scheduler_index = *first,
        _ => return invalid("roles", "there is only one scheduler; write one node, such as scheduler = 0"),
    }
    if settings.renew_every >= settings.lease {
        return invalid("lease", "a lease would expire before it is renewed; write a longer lease, or a shorter renew-every");
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Scheduling {
    /// Tasks wait at the scheduler, which gives each idle worker one.
    SharedQueue,
    /// A whole job goes to one random worker, and idle workers take tasks from random others.
    WorkStealing,
    /// Each task goes to a random worker.
    Random,
    /// Each task goes to the least loaded of its own probes.
    PerTaskSampling,
    /// The tasks of a job pool their probes, and go to the least loaded of all, as in Sparrow.
    BatchSampling,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Steal {
    /// Half, rounded up.
    Half,
    /// Half, rounded down, and to only one thief during each task: the model of Tchiboukdjian, Gast and Trystram.
    HalfOnce,
    /// One task.
    One,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A worker does not renew the lease of the task that it runs, so a long task is handed out again although nothing has failed.
    #[variant(caught_by = RUNS_ONCE)]
    #[exempt(worlds = "is judged only without faults", search = "is judged at the end of a run")]
    LeaseUnrenewed,
    /// The scheduler forgets a task when it hands it out, so the task is lost with its worker.
    #[variant(caught_by = TASKS_COMPLETE)]
    #[exempt(search = "is judged at the end of a run")]
    NoLease,
    /// The scheduler commits every result, also that of a task's second execution.
    #[variant(caught_by = EFFECT_ONCE)]
    #[exempt(search = "is judged at the end of a run")]
    CommitsTwice,
    /// The scheduler answers the client before the last result is on disk.
    #[variant(caught_by = "durable-promises")]
    #[exempt(search = "a job of two tasks takes more steps than the search")]
    AnswersEarly,
}
