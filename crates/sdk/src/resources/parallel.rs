//! Runs jobs on all cores, with a progress bar.

use crate::terminal::CliError;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle, WeakProgressBar};
use rayon::prelude::*;
use std::io::IsTerminal;
use std::ops::{Range, RangeInclusive};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

/// Runs the jobs `0..count` and returns their results in order. On failure, returns the error of the lowest-numbered failing job,
/// regardless of thread timing. Later jobs may be skipped. `unit` labels the progress bar.
pub(crate) fn run_jobs<T: Send>(
    threads: Option<u16>,
    count: u64,
    unit: &str,
    run: impl Fn(u64) -> Result<T, CliError> + Sync,
) -> Result<Vec<T>, CliError> {
    /// A block holds a second copy of its results.
    const JOBS_PER_BLOCK: u64 = 1 << 18;
    check_job_count(count, unit)?;
    let mut results = Vec::new();
    run_in_blocks(&thread_pool(threads)?, count, JOBS_PER_BLOCK..=JOBS_PER_BLOCK, unit, run, None, |result| {
        results.push(result);
        Ok(())
    })?;
    Ok(results)
}

/// Fails if the results of this many jobs are too many to keep in memory.
pub(crate) fn check_job_count(count: u64, unit: &str) -> Result<(), CliError> {
    const JOBS_MAX: u64 = 10_000_000;
    if count <= JOBS_MAX {
        return Ok(());
    }
    Err(CliError::Input(format!(
        "{count} {unit} are too many: this command keeps every run in memory, and its limit is {JOBS_MAX}; lower --seeds, or use \
         quorate sweep"
    )))
}

/// Like [`run_jobs`], but passes the results to `consume` in order, and keeps only a few hundred per thread in memory. Ends with
/// the lowest-numbered job whose result `is_last`, if that is given.
pub(crate) fn stream_jobs<T: Send>(
    threads: Option<u16>,
    count: u64,
    unit: &str,
    run: impl Fn(u64) -> Result<T, CliError> + Sync,
    is_last: Option<fn(&T) -> bool>,
    consume: impl FnMut(T) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let pool = thread_pool(threads)?;
    let thread_count = pool.current_num_threads() as u64;
    let block_size_max = JOBS_PER_THREAD * thread_count;
    let block_size_min = if is_last.is_some() { thread_count } else { block_size_max };
    run_in_blocks(&pool, count, block_size_min..=block_size_max, unit, run, is_last, consume)
}

/// Threads wait for each other at the end of a block. With this many jobs each, the wait is a small share of the time.
const JOBS_PER_THREAD: u64 = 512;

/// Each block is as large as all earlier ones together, within `block_sizes`.
fn run_in_blocks<T: Send>(
    pool: &rayon::ThreadPool,
    count: u64,
    block_sizes: RangeInclusive<u64>,
    unit: &str,
    run: impl Fn(u64) -> Result<T, CliError> + Sync,
    is_last: Option<fn(&T) -> bool>,
    mut consume: impl FnMut(T) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let progress = progress_bar(count, unit);
    // The last result counts as an error, so that later jobs are skipped.
    let run_job = |job: u64| {
        let result = run(job);
        progress.inc(1);
        match result {
            Ok(result) if !is_last.is_some_and(|is_last| is_last(&result)) => Ok(result),
            last => Err(last),
        }
    };
    let mut start = 0;
    while start < count {
        let end = count.min(start + start.clamp(*block_sizes.start(), *block_sizes.end()));
        for result in pool.install(|| run_until_error(start..end, run_job)) {
            match result {
                Ok(result) => consume(result)?,
                Err(last) => return last.and_then(consume),
            }
        }
        start = end;
    }
    Ok(())
}

/// Runs the jobs on the current thread pool and returns their results in order. Results after the first error may be missing.
pub(crate) fn run_until_error<T: Send, E: Send>(jobs: Range<u64>, run: impl Fn(u64) -> Result<T, E> + Sync) -> Vec<Result<T, E>> {
    let first_failed_job = AtomicU64::new(u64::MAX);
    let run_job = |job: u64| {
        if job > first_failed_job.load(Ordering::Relaxed) {
            return None;
        }
        let result = run(job);
        if result.is_err() {
            first_failed_job.fetch_min(job, Ordering::Relaxed);
        }
        Some(result)
    };
    let results: Vec<_> = jobs.into_par_iter().map(run_job).collect();
    results.into_iter().flatten().collect()
}

/// Creates the worker threads: by default, one for each core.
pub(crate) fn thread_pool(threads: Option<u16>) -> Result<rayon::ThreadPool, CliError> {
    let builder = rayon::ThreadPoolBuilder::new().num_threads(threads.map_or(0, usize::from));
    builder.build().map_err(|error| CliError::System(format!("cannot start the worker threads: {error}")))
}

/// Creates a progress bar, which is hidden unless standard error is a terminal, and is erased when it is dropped.
pub(crate) fn progress_bar(count: u64, unit: &str) -> ProgressBar {
    let target = if std::io::stderr().is_terminal() { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
    // Shorten the bar for a long label, so that the line fits 80 columns.
    let bar_width = 44_usize.saturating_sub(unit.len()).clamp(8, 40);
    let style = ProgressStyle::with_template(&format!("{{bar:{bar_width}}} {{pos}}/{{len}} {unit}, {{per_sec}}, {{eta}} left"));
    let bar =
        ProgressBar::with_draw_target(Some(count), target).with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    *LATEST_BAR.lock().unwrap_or_else(PoisonError::into_inner) = Some(bar.downgrade());
    bar
}

static LATEST_BAR: Mutex<Option<WeakProgressBar>> = Mutex::new(None);

/// Prints to standard error from any thread. A progress bar makes room, and draws itself again below the text.
pub(crate) fn print_above_progress(text: &str) {
    let bar = LATEST_BAR.lock().unwrap_or_else(PoisonError::into_inner).as_ref().and_then(WeakProgressBar::upgrade);
    bar.unwrap_or_else(ProgressBar::hidden).suspend(|| crate::terminal::print_to_stderr(text));
}
