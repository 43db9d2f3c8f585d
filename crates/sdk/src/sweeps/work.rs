//! Runs a sweep on all cores. Each run is a row, and a part is an output file of consecutive rows. Workers claim blocks of rows
//! in order. The worker that finishes the last block of a part encodes the part, and a dedicated thread writes it. Only a few
//! parts are in progress at a time, which bounds memory use.

use super::folder::Folder;
use super::part;
use crate::terminal::CliError;
use indicatif::ProgressBar;
use quorate_engine::collections::ChunkMap;
use quorate_lab::run::RunFailure;
use quorate_lab::sweep::{Evidence, Rows, Sweep};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

pub(crate) enum WorkError {
    /// The lowest row that failed to run, regardless of the number of threads.
    Run(u64, RunFailure),
    /// An I/O or encoding error, or a panic in a worker.
    Other(CliError),
}

/// Maximum number of encoded parts that wait to be written.
const PARTS_WAITING_MAX: usize = 2;
/// Blocks are small, so that all threads finish at about the same time.
const BLOCKS_PER_PART: u64 = 64;
const BLOCK_ROWS_MAX: u64 = 256;

/// Runs these parts and writes them to the folder.
pub(crate) fn run_and_write(
    sweep: &Sweep,
    folder: &Folder,
    parts: &[u64],
    pool: &rayon::ThreadPool,
    progress: &ProgressBar,
) -> Result<(), WorkError> {
    let rows_per_block = (sweep.manifest.partitioning.rows_per_part / BLOCKS_PER_PART).clamp(1, BLOCK_ROWS_MAX);
    let shared = SharedWork {
        sweep,
        parts,
        rows_per_block,
        unfinished_parts_max: pool.current_num_threads() + 1,
        state: Mutex::new(State::default()),
        state_changed: Condvar::new(),
        progress,
    };
    std::thread::scope(|scope| {
        let (sender, receiver) = sync_channel::<(u64, Vec<u8>)>(PARTS_WAITING_MAX);
        let shared = &shared;
        scope.spawn(move || {
            for (part, bytes) in receiver {
                if let Err(error) = folder.write_part(part, &bytes) {
                    shared.record_error(error);
                    break;
                }
            }
        });
        pool.broadcast(|_| shared.run_blocks(&sender));
    });
    let state = shared.state.into_inner().unwrap_or_else(PoisonError::into_inner);
    match (state.error, state.first_failure) {
        (Some(error), _) => Err(WorkError::Other(error)),
        (None, Some((row, failure))) => Err(WorkError::Run(row, failure)),
        (None, None) => Ok(()),
    }
}

struct SharedWork<'a> {
    sweep: &'a Sweep,
    parts: &'a [u64],
    rows_per_block: u64,
    unfinished_parts_max: usize,
    state: Mutex<State>,
    /// Signalled when a part finishes or a failure is recorded.
    state_changed: Condvar,
    progress: &'a ProgressBar,
}

#[derive(Default)]
struct State {
    /// The next block to claim, as (index into `parts`, block index within the part).
    next: (usize, u64),
    /// The blocks of each unfinished part, keyed by index into `parts`. A block is `None` until it has run.
    unfinished: ChunkMap<usize, Vec<Option<BlockResult>>>,
    /// The lowest row that failed to run so far, with the failure.
    first_failure: Option<(u64, RunFailure)>,
    /// An I/O or encoding error, or a panic in a worker.
    error: Option<CliError>,
}

type BlockResult = (Rows, Evidence);

/// A range of rows within one part, run by a single worker.
struct Block {
    part_index: usize,
    block_index: u64,
    /// The half-open range of rows, `first..end`.
    first: u64,
    end: u64,
}

impl SharedWork<'_> {
    fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs blocks until none are left, and encodes the parts that they complete.
    fn run_blocks(&self, sender: &SyncSender<(u64, Vec<u8>)>) {
        while let Some(block) = self.claim_block() {
            // Record a panic as an error, or the other workers would wait for this part forever.
            let rows = catch_unwind(AssertUnwindSafe(|| self.run_block(&block))).unwrap_or_else(|panic| {
                self.record_error(CliError::System("a run panicked".to_string()));
                resume_unwind(panic)
            });
            let Some(rows) = rows else { return };
            let Some(blocks) = self.store_block(&block, rows) else { continue };
            let part = self.parts[block.part_index];
            let range = self.sweep.manifest.partitioning.rows_of(part);
            let mut part_rows = Rows::empty(range.start, self.sweep.manifest.columns.len());
            part_rows.reserve((range.end - range.start) as usize);
            let mut part_evidence = Evidence::default();
            for (rows, evidence) in blocks.into_iter().flatten() {
                part_rows.append(rows);
                part_evidence.append(evidence);
            }
            match part::encode(&self.sweep.manifest, self.sweep.quantity_columns(), part, &part_rows, &part_evidence) {
                // If the writer has stopped, its error is already recorded.
                Ok(bytes) => drop(sender.send((part, bytes))),
                Err(error) => self.record_error(CliError::System(format!("cannot encode part {part}: {error}"))),
            }
        }
    }

    /// Claims the next block, blocking while too many parts are unfinished. Returns `None` when no work is left or after a
    /// failure.
    fn claim_block(&self) -> Option<Block> {
        let mut state = self.lock_state();
        loop {
            let (part_index, block_index) = state.next;
            let part = *self.parts.get(part_index)?;
            if state.first_failure.is_some() || state.error.is_some() {
                return None;
            }
            if block_index > 0 || state.unfinished.len() < self.unfinished_parts_max {
                let range = self.sweep.manifest.partitioning.rows_of(part);
                let block_count = (range.end - range.start).div_ceil(self.rows_per_block);
                if block_index == 0 {
                    state.unfinished.insert(part_index, vec![None; block_count as usize]);
                }
                state.next = if block_index + 1 == block_count { (part_index + 1, 0) } else { (part_index, block_index + 1) };
                let first = range.start + block_index * self.rows_per_block;
                return Some(Block { part_index, block_index, first, end: (first + self.rows_per_block).min(range.end) });
            }
            state = self.state_changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Runs the rows of a block, or returns `None` if a row fails. Blocks are claimed in order and each runs up to its first
    /// failure, so the lowest failing row is always found.
    fn run_block(&self, block: &Block) -> Option<BlockResult> {
        match self.sweep.run_rows_with_evidence(block.first..block.end) {
            Ok(rows) => {
                self.progress.inc(block.end - block.first);
                Some(rows)
            }
            Err((row, failure)) => {
                let mut state = self.lock_state();
                if state.first_failure.as_ref().is_none_or(|(first, _)| row < *first) {
                    state.first_failure = Some((row, failure));
                }
                self.state_changed.notify_all();
                None
            }
        }
    }

    /// Stores the rows of a block. Returns all blocks of the part if it is complete.
    fn store_block(&self, block: &Block, rows: BlockResult) -> Option<Vec<Option<BlockResult>>> {
        let mut state = self.lock_state();
        let blocks = state.unfinished.get_mut(&block.part_index)?;
        blocks[block.block_index as usize] = Some(rows);
        if blocks.iter().any(Option::is_none) {
            return None;
        }
        self.state_changed.notify_all();
        state.unfinished.remove(&block.part_index)
    }

    /// Records an error, after which the threads take no more blocks.
    fn record_error(&self, error: CliError) {
        self.lock_state().error.get_or_insert(error);
        self.state_changed.notify_all();
    }
}
