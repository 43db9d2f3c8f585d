//! Follows each task from the scheduler to the workers, and between them.

use super::Node;
use super::message::{Message, Record, Task};
use super::options::Steal;
use crate::timing::at_least;
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

pub(super) const LEASES_KEPT: &str = "leases-kept";
pub(super) const CHECK: ActionCheck<Node> = ActionCheck::invariant::<Custody>(
    LEASES_KEPT,
    "a worker renews, counts, finishes and passes on exactly the tasks that it holds, and the scheduler repeats a task only after \
     a whole lease without a renewal",
);

#[derive(Clone, Copy)]
struct Lease {
    renewed_at: Time,
    /// How often the task could be assigned up to `renewed_at`. An assignment may wait for the disk, so its time proves nothing.
    allowed_count: u64,
    assigned_count: u64,
}

impl Lease {
    fn allowed_count(&self, step: &Step<'_, Node>) -> u64 {
        self.allowed_count + step.at.since(self.renewed_at) / at_least(step.options.lease).max(1)
    }
}

struct SeenJob {
    is_durable: bool,
    /// By the index of the task.
    leases: Vec<Lease>,
}

#[derive(Default)]
struct Holdings {
    /// A worker can hold several copies of a task.
    counts: ChunkMap<Task, u32>,
    total: usize,
    /// The tasks that were stolen since the last renewal.
    given_away: Vec<Task>,
}

impl Holdings {
    fn release(&mut self, task: Task) -> Result<(), String> {
        let count = self.counts.remove(&task).ok_or_else(|| format!("it does not hold task {task:?}"))?;
        self.counts.extend((count > 1).then_some((task, count - 1)));
        self.total -= 1;
        Ok(())
    }

    fn check_renewal(&mut self, renewed: &[Task]) -> Result<(), String> {
        let due: ChunkSet<Task> = self.counts.keys().copied().chain(std::mem::take(&mut self.given_away)).collect();
        if due == renewed.iter().copied().collect() { Ok(()) } else { Err(format!("it holds or has just passed on {due:?}")) }
    }

    fn check_theft(&mut self, steal: Steal, tasks: &[Task]) -> Result<(), String> {
        let count_max = match steal {
            Steal::Half => self.total.div_ceil(2),
            Steal::HalfOnce => self.total / 2,
            Steal::One => 1,
        };
        self.given_away.extend(tasks);
        tasks.iter().try_for_each(|task| self.release(*task))?;
        if tasks.len() <= count_max { Ok(()) } else { Err(format!("it may give away only {count_max}")) }
    }
}

#[derive(Default)]
struct Custody {
    has_lost_records: bool,
    jobs: ChunkMap<OpId, SeenJob>,
    workers: ChunkMap<NodeId, Holdings>,
}

impl Custody {
    fn lease(&mut self, task: Task) -> Option<&mut Lease> {
        self.jobs.get_mut(&task.job)?.leases.get_mut(task.index as usize)
    }

    fn note_at_scheduler(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let new_lease = |allowed_count| Lease { renewed_at: step.at, allowed_count, assigned_count: 0 };
        match *input {
            Input::Request(job, request) => {
                self.jobs
                    .entry(job)
                    .or_insert_with(|| SeenJob { is_durable: false, leases: vec![new_lease(1); request.size as usize] });
            }
            Input::Durable(Record::Job { job, .. }) => self.jobs.get_mut(job).into_iter().for_each(|job| job.is_durable = true),
            Input::Restart { has_lost_records } => {
                self.has_lost_records |= has_lost_records;
                // Workers may still hold the tasks of a logged job.
                self.jobs.values_mut().for_each(|job| job.leases.fill(new_lease((!job.is_durable).into())));
            }
            Input::Message(_, Message::Renew(tasks)) => {
                for task in tasks {
                    let Some(lease) = self.lease(*task) else { continue };
                    *lease = Lease { renewed_at: step.at, allowed_count: lease.allowed_count(step), ..*lease };
                }
            }
            _ => {}
        }
    }

    fn check_assignment(&mut self, step: &Step<'_, Node>, task: Task) -> Result<(), String> {
        let lease = self.lease(task).ok_or_else(|| format!("no client has asked for task {task:?}"))?;
        lease.assigned_count += 1;
        if lease.assigned_count <= lease.allowed_count(step) {
            return Ok(());
        }
        Err(format!("the lease of task {task:?} has not expired"))
    }
}

impl Invariant<Node> for Custody {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            _ if step.node == step.options.scheduler() => self.note_at_scheduler(step, input),
            Input::Restart { .. } => drop(self.workers.remove(&step.node)),
            Input::Message(_, Message::Assign(tasks) | Message::Stolen(tasks)) => {
                let holdings = self.workers.entry(step.node).or_default();
                tasks.iter().for_each(|task| *holdings.counts.entry(*task).or_default() += 1);
                holdings.total += tasks.len();
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        let holdings = self.workers.entry(step.node).or_default();
        match message {
            Message::Assign(_) if self.has_lost_records => Ok(()),
            Message::Assign(tasks) => tasks.iter().try_for_each(|task| self.check_assignment(step, *task)),
            Message::Done(task) => holdings.release(*task),
            Message::Renew(tasks) => holdings.check_renewal(tasks),
            Message::Stolen(tasks) => holdings.check_theft(step.options.steal, tasks),
            Message::Load { tasks, .. } => {
                let load_max = holdings.total + usize::from(step.options.initially_busy > 0.0);
                let is_true = (holdings.total..=load_max).contains(&(*tasks as usize));
                if is_true { Ok(()) } else { Err(format!("it holds {} tasks", holdings.total)) }
            }
            Message::Steal if holdings.total > 0 => Err("it is not idle".to_string()),
            Message::Steal | Message::Probe { .. } => Ok(()),
        }
    }
}
