//! Runs a sweep on all cores. Each run is a row, and a part is an output file of consecutive rows. A job is a block of rows. The
//! thread that finishes the last block of a part encodes the part, and a dedicated thread writes it. Only a few parts are in
//! progress at a time, which bounds memory use.

use super::folder::Folder;
use super::part;
use crate::resources::executor::run_until;
use crate::terminal::CliError;
use indicatif::ProgressBar;
use quorate_engine::collections::ChunkMap;
use quorate_lab_core::sweep::{Evidence, Rows, Sweep};
use quorate_run::run::RunFailure;
use quorate_run::value::RunRow;
use quorate_scenario::plan::Plan;
use std::ops::ControlFlow;
use std::sync::mpsc::sync_channel;
use std::sync::{Mutex, PoisonError};

pub(crate) enum WorkError {
    /// The lowest row that failed to run, regardless of the number of threads.
    Run(u64, RunFailure),
    /// An I/O or encoding error.
    Other(CliError),
}

/// Says whether a run ends the whole sweep.
pub(crate) type Halts = fn(&Plan, &RunRow) -> bool;

pub(crate) const NEVER: Halts = |_, _| false;

/// The lowest row that halts a sweep, regardless of the number of threads.
pub(crate) struct Halt {
    pub(crate) point: u64,
    pub(crate) run: Box<RunRow>,
}

/// Maximum number of encoded parts that wait to be written.
const PARTS_WAITING_MAX: usize = 2;
/// Blocks are small, so that all threads finish at about the same time.
const BLOCKS_PER_PART: u64 = 64;
const BLOCK_ROWS_MAX: u64 = 256;

/// The finished blocks of one part, by their first row.
type Blocks = ChunkMap<u64, (Rows, Evidence)>;

/// Runs these parts and writes them to the folder, until a run `halts`.
pub(crate) fn run_and_write(
    sweep: &Sweep,
    folder: &Folder,
    parts: &[u64],
    pool: &rayon::ThreadPool,
    progress: &ProgressBar,
    halts: Halts,
) -> Result<Option<Halt>, WorkError> {
    let partitioning = sweep.manifest.partitioning;
    let rows_per_block = (partitioning.rows_per_part / BLOCKS_PER_PART).clamp(1, BLOCK_ROWS_MAX);
    let blocks_per_part = partitioning.rows_per_part.div_ceil(rows_per_block);
    let unfinished: Mutex<ChunkMap<u64, Blocks>> = Mutex::default();
    let (sender, receiver) = sync_channel::<(u64, Vec<u8>)>(PARTS_WAITING_MAX);
    let run_block = move |job: u64| {
        let part = parts[(job / blocks_per_part) as usize];
        let rows = partitioning.rows_of(part);
        let first = rows.start + job % blocks_per_part * rows_per_block;
        // The last part of a sweep may have fewer blocks.
        if first >= rows.end {
            return Ok(None);
        }
        let inspect = |row, result| {
            let (point, _) = sweep.manifest.point_and_seed(row);
            match result {
                Ok(run) if halts(&sweep.plans()[point as usize], &run) => Err(Ok(Halt { point, run: Box::new(run) })),
                Ok(run) => Ok(run),
                Err(failure) => Err(Err(WorkError::Run(row, failure))),
            }
        };
        let block = match sweep.run_rows_through(first..rows.end.min(first + rows_per_block), inspect) {
            Ok(block) => block,
            Err(halt_or_error) => return halt_or_error.map(Some),
        };
        progress.inc(block.0.len() as u64);
        let mut unfinished = unfinished.lock().unwrap_or_else(PoisonError::into_inner);
        let blocks = unfinished.entry(part).or_default();
        blocks.insert(first, block);
        if (blocks.len() as u64) < (rows.end - rows.start).div_ceil(rows_per_block) {
            return Ok(None);
        }
        let blocks = unfinished.remove(&part).expect("the part has blocks");
        drop(unfinished);
        let bytes = encode(sweep, part, blocks).map_err(WorkError::Other)?;
        // Only the writer's own error closes the channel, and that error replaces this one.
        sender.send((part, bytes)).map(|()| None).map_err(|error| WorkError::Other(CliError::System(error.to_string())))
    };
    std::thread::scope(|scope| {
        let writer = scope.spawn(move || receiver.into_iter().try_for_each(|(part, bytes)| folder.write_part(part, &bytes)));
        let job_count = parts.len() as u64 * blocks_per_part;
        let mut halt = None;
        let keep = |last| {
            halt = last;
            Ok(ControlFlow::Continue(()))
        };
        let result = pool.install(|| run_until(job_count, 2 * blocks_per_part, run_block, Option::is_some, keep));
        writer.join().expect("writing a part does not panic").map_err(WorkError::Other).and(result).map(|()| halt)
    })
}

fn encode(sweep: &Sweep, part: u64, blocks: Blocks) -> Result<Vec<u8>, CliError> {
    let range = sweep.manifest.partitioning.rows_of(part);
    let mut part_rows = Rows::empty(range.start, sweep.manifest.columns.len());
    part_rows.reserve((range.end - range.start) as usize);
    let mut part_evidence = Evidence::default();
    for (rows, evidence) in blocks.into_values() {
        part_rows.append(rows);
        part_evidence.append(evidence);
    }
    let caveats = sweep.caveat_cells(&part_evidence);
    part::encode(&sweep.manifest, sweep.quantity_columns(), part, &part_rows, &part_evidence, caveats.as_deref())
        .map_err(|error| CliError::System(format!("cannot encode part {part}: {error}")))
}
