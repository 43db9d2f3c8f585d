//! Runs jobs on all cores, with a progress bar.

use super::executor::{RESULTS_PER_THREAD, collect, run_until};
use crate::terminal::CliError;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle, WeakProgressBar};
use std::io::IsTerminal;
use std::ops::ControlFlow;
use std::sync::{Mutex, PoisonError};

/// Runs the jobs `0..count` and returns their results in order, or the error of the lowest failing job. `unit` labels the progress bar.
pub(crate) fn run_jobs<T: Send>(
    threads: Option<u16>,
    count: u64,
    unit: &str,
    run: impl Fn(u64) -> Result<T, CliError> + Sync,
) -> Result<Vec<T>, CliError> {
    check_job_count(count, unit)?;
    let progress = progress_bar(count, unit);
    thread_pool(threads)?.install(|| collect(count, |job| run(job).inspect(|_| progress.inc(1))))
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

/// Like [`run_jobs`], but passes the results to `consume` until that breaks off, and keeps only a few hundred per thread in memory.
pub(crate) fn stream_jobs<T: Send>(
    threads: Option<u16>,
    count: u64,
    unit: &str,
    run: impl Fn(u64) -> Result<T, CliError> + Sync,
    consume: impl FnMut(T) -> Result<ControlFlow<()>, CliError> + Send,
) -> Result<(), CliError> {
    stream_jobs_until(threads, count, unit, run, |_| false, consume)
}

/// Like [`stream_jobs`], but ends with the first result that `is_last`, as [`run_until`] does.
pub(crate) fn stream_jobs_until<T: Send>(
    threads: Option<u16>,
    count: u64,
    unit: &str,
    run: impl Fn(u64) -> Result<T, CliError> + Sync,
    is_last: impl Fn(&T) -> bool + Send + Sync,
    consume: impl FnMut(T) -> Result<ControlFlow<()>, CliError> + Send,
) -> Result<(), CliError> {
    let progress = progress_bar(count, unit);
    let run = |job| run(job).inspect(|_| progress.inc(1));
    thread_pool(threads)?.install(|| run_until(count, RESULTS_PER_THREAD, run, is_last, consume))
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
