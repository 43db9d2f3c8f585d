//! Lets points with equal plans share their runs. A case has such points if a varied option belongs to another case's protocol.

use super::{Axis, Manifest};
use quorate_engine::collections::ChunkMap;
use quorate_run::run::RunFailure;
use quorate_run::value::RunRow;
use quorate_scenario::plan::Plan;
use std::sync::{Arc, OnceLock};

/// Bounds the memory. Further points run on their own.
const KEPT_RUNS_MAX: u64 = 1 << 14;

type Run = Result<RunRow, RunFailure>;

#[derive(Clone, Default, Debug)]
pub(super) struct SharedRuns {
    /// One cell for each seed.
    by_point: ChunkMap<u64, Arc<[OnceLock<Run>]>>,
}

impl SharedRuns {
    /// `hashes` has one for each plan.
    pub(super) fn new(manifest: &Manifest, plans: &[Plan], hashes: &[u64]) -> SharedRuns {
        let mut shared = SharedRuns::default();
        if !manifest.axes.iter().any(Axis::is_named) {
            return shared;
        }
        let mut groups: ChunkMap<(Vec<usize>, u64), Vec<u64>> = ChunkMap::new();
        for (point, plan) in (0..).zip(plans) {
            let indices = manifest.axes.iter().zip(manifest.value_indices(point));
            let cases = indices.filter(|(axis, _)| axis.is_named()).map(|(_, index)| index).collect();
            let group = groups.entry((cases, hashes[point as usize])).or_default();
            // A program in real time does not repeat.
            if !plan.protocol.is_opaque && group.first().is_none_or(|first| plans[*first as usize] == *plan) {
                group.push(point);
            }
        }
        for group in groups.into_values().filter(|group| group.len() > 1).take((KEPT_RUNS_MAX / manifest.seeds) as usize) {
            let cells: Arc<[_]> = (0..manifest.seeds).map(|_| OnceLock::new()).collect();
            shared.by_point.extend(group.into_iter().map(|point| (point, cells.clone())));
        }
        shared
    }

    pub(super) fn get_or_run(&self, point: u64, seed_index: u64, run: impl FnOnce() -> Run) -> Run {
        match self.by_point.get(&point) {
            Some(cells) => cells[seed_index as usize].get_or_init(run).clone(),
            None => run(),
        }
    }
}
