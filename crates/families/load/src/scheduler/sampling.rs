//! Places tasks by probing random workers (Ousterhout, Wendell, Zaharia and Stoica, "Sparrow", 2013).

use super::Ctx;
use super::message::{Message, Task};
use super::options::{Scheduling, Settings};
use quorate::prelude::*;

/// A worker that has not answered counts as more loaded than any other.
const UNKNOWN_LOAD: u32 = u32::MAX / 2;

/// The tasks of one job, which wait for the answers to their probes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Sample {
    tasks: Vec<Task>,
    /// Distinct workers, in random order.
    probed: Vec<NodeId>,
    loads: ChunkMap<NodeId, u32>,
    pub(super) deadline: Nanos,
}

impl Sample {
    pub(super) fn begin(ctx: &mut Ctx<'_>, id: u64, tasks: Vec<Task>, workers: &mut [NodeId]) -> Sample {
        let count = workers.len().min(tasks.len() * ctx.options().probe_ratio as usize);
        for index in 0..count {
            workers.swap(index, index + ctx.choose((workers.len() - index) as u64) as usize);
            ctx.send(workers[index], Message::Probe { sample: id });
        }
        let deadline = ctx.monotonic_clock() + ctx.options().probe_timeout;
        Sample { tasks, probed: workers[..count].to_vec(), loads: ChunkMap::new(), deadline }
    }

    /// Returns whether all probes are answered.
    pub(super) fn add_answer(&mut self, worker: NodeId, load: u32) -> bool {
        self.loads.insert(worker, load);
        self.loads.len() == self.probed.len()
    }

    pub(super) fn place(self, settings: &Settings) -> Vec<(NodeId, Task)> {
        let mut loads: Vec<u32> = self.probed.iter().map(|worker| *self.loads.get(worker).unwrap_or(&UNKNOWN_LOAD)).collect();
        let mut by_load: ChunkSet<(u32, usize)> = loads.iter().copied().zip(0..).collect();
        // With fewer workers than probes, tasks share their probes.
        let mut probes = (0..self.probed.len()).cycle();
        let place_task = |task| {
            let best = match settings.scheduling {
                Scheduling::BatchSampling => by_load.first().map(|(_, probe)| *probe),
                _ => probes.by_ref().take(settings.probe_ratio as usize).min_by_key(|probe| loads[*probe]),
            };
            let best = best.expect("a task has a probe");
            by_load.remove(&(loads[best], best));
            loads[best] += 1;
            by_load.insert((loads[best], best));
            (self.probed[best], task)
        };
        self.tasks.iter().copied().map(place_task).collect()
    }
}
