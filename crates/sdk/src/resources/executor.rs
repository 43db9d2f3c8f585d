//! Runs numbered jobs, such as seeds, on the current thread pool, and hands their results over in order. What the caller sees thus
//! does not depend on the number of threads.
//!
//! No thread ever waits here: a thread that is too far ahead returns to the pool. A job may therefore run further jobs itself.

use quorate_engine::collections::ChunkMap;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// With this many small results for each thread, one slow job rarely keeps the other threads idle.
pub(crate) const RESULTS_PER_THREAD: u64 = 512;

/// Runs the jobs `0..count`, and passes each result to `consume` until that breaks off. Returns the first error in that order.
/// Threads run at most `lead_per_thread` jobs each beyond the oldest unfinished one.
pub(crate) fn run_in_order<T: Send, E: Send>(
    count: u64,
    lead_per_thread: u64,
    run: impl Fn(u64) -> Result<T, E> + Sync,
    consume: impl FnMut(T) -> Result<ControlFlow<()>, E> + Send,
) -> Result<(), E> {
    run_until(count, lead_per_thread, run, |_| false, consume)
}

/// Like [`run_in_order`], but ends with the first result that `is_last`. Once a job has one, no thread starts a later job, even
/// while earlier ones still run.
pub(crate) fn run_until<T: Send, E: Send>(
    count: u64,
    lead_per_thread: u64,
    run: impl Fn(u64) -> Result<T, E> + Sync,
    is_last: impl Fn(&T) -> bool + Sync,
    mut consume: impl FnMut(T) -> Result<ControlFlow<()>, E> + Send,
) -> Result<(), E> {
    assert!(lead_per_thread > 0, "each thread must be able to start a job");
    let thread_count = rayon::current_num_threads() as u64;
    let queue =
        Queue { started: 0, consumed: 0, end: count, running: 0, finished: ChunkMap::new(), consume: &mut consume, error: None };
    let executor = Executor {
        run: &run,
        is_last: &is_last,
        thread_count,
        lead: lead_per_thread.saturating_mul(thread_count),
        queue: Mutex::new(queue),
    };
    // If the other threads are busy, a stack of jobs would start the first one last, and it may make all others unnecessary.
    rayon::scope_fifo(|scope| executor.start_jobs(&mut executor.lock(), scope));
    executor.lock().error.take().map_or(Ok(()), Err)
}

/// Like [`run_in_order`], but returns all results.
pub(crate) fn collect<T: Send, E: Send>(count: u64, run: impl Fn(u64) -> Result<T, E> + Sync) -> Result<Vec<T>, E> {
    let mut results = Vec::new();
    let keep = |result| {
        results.push(result);
        Ok(ControlFlow::Continue(()))
    };
    run_in_order(count, 64 * RESULTS_PER_THREAD, run, keep).map(|()| results)
}

/// Like [`collect`], for jobs that cannot fail.
pub(crate) fn map<T: Send>(count: u64, run: impl Fn(u64) -> T + Sync) -> Vec<T> {
    let Ok(results) = collect(count, |job| Ok::<_, std::convert::Infallible>(run(job)));
    results
}

/// Tells [`run_in_order`] whether to break off.
pub(crate) fn stop_if(is_done: bool) -> ControlFlow<()> {
    if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

struct Executor<'a, T, E> {
    run: &'a (dyn Fn(u64) -> Result<T, E> + Sync),
    is_last: &'a (dyn Fn(&T) -> bool + Sync),
    thread_count: u64,
    lead: u64,
    queue: Mutex<Queue<'a, T, E>>,
}

struct Queue<'a, T, E> {
    started: u64,
    consumed: u64,
    /// Jobs from this number on are not needed.
    end: u64,
    running: u64,
    /// The results that wait for an earlier one.
    finished: ChunkMap<u64, Result<T, E>>,
    consume: &'a mut (dyn FnMut(T) -> Result<ControlFlow<()>, E> + Send),
    error: Option<E>,
}

impl<'a, T: Send, E: Send> Executor<'a, T, E> {
    /// The scope reports a panic once the running jobs have ended.
    fn lock(&self) -> MutexGuard<'_, Queue<'a, T, E>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn start_jobs<'s>(&'s self, queue: &mut Queue<'a, T, E>, scope: &rayon::ScopeFifo<'s>) {
        while queue.running < self.thread_count && queue.started < queue.end.min(queue.consumed.saturating_add(self.lead)) {
            let job = queue.started;
            queue.started += 1;
            queue.running += 1;
            scope.spawn_fifo(move |scope| self.run_job(job, scope));
        }
    }

    fn run_job<'s>(&'s self, job: u64, scope: &rayon::ScopeFifo<'s>) {
        let result = catch_unwind(AssertUnwindSafe(|| (self.run)(job))).unwrap_or_else(|panic| {
            self.lock().end = 0;
            resume_unwind(panic)
        });
        let is_last = result.as_ref().map_or(true, self.is_last);
        let mut queue = self.lock();
        queue.running -= 1;
        if is_last {
            queue.end = queue.end.min(job + 1);
        }
        queue.finish(job, result);
        self.start_jobs(&mut queue, scope);
    }
}

impl<T, E> Queue<'_, T, E> {
    /// Consumes the result if it is next, and then those that have waited for it.
    fn finish(&mut self, job: u64, result: Result<T, E>) {
        if job != self.consumed {
            self.finished.insert(job, result);
            return;
        }
        let mut next = Some(result);
        while let Some(result) = next.filter(|_| self.consumed < self.end) {
            self.consumed += 1;
            let flow = result.and_then(&mut *self.consume);
            if !matches!(flow, Ok(ControlFlow::Continue(()))) {
                self.end = self.consumed;
                self.error = flow.err();
            }
            next = self.finished.remove(&self.consumed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    fn on_threads<T: Send>(threads: usize, action: impl FnOnce() -> T + Send) -> T {
        rayon::ThreadPoolBuilder::new().num_threads(threads).build().unwrap().install(action)
    }

    #[test]
    fn results_and_errors_do_not_depend_on_the_threads() {
        for threads in [1, 2, 7] {
            let nested = on_threads(threads, || map(20, |outer| map(outer, |inner| inner).iter().sum::<u64>()));
            assert_eq!(nested, Vec::from_iter((0..20).map(|outer| (0..outer).sum::<u64>())));
            let failing = |job: u64| if job % 40 == 39 { Err(job) } else { Ok(job) };
            assert_eq!(on_threads(threads, || collect(1_000, failing)), Err(39));
            let mut seen = Vec::new();
            let until_30 = |job| {
                seen.push(job);
                Ok(stop_if(job == 30))
            };
            assert_eq!(on_threads(threads, || run_in_order(1_000, 16, failing, until_30)), Ok(()));
            assert_eq!(seen, Vec::from_iter(0..=30));
        }
    }

    #[test]
    fn no_job_starts_after_a_last_result() {
        let (started, mut seen) = (AtomicU64::new(0), Vec::new());
        let run = |job: u64| {
            started.fetch_add(1, Ordering::SeqCst);
            Ok::<_, ()>(job)
        };
        let keep = |job| {
            seen.push(job);
            Ok(stop_if(false))
        };
        assert_eq!(on_threads(4, || run_until(1_000, 16, run, |_| true, keep)), Ok(()));
        assert_eq!(seen, [0]);
        assert_eq!(started.into_inner(), 4);
    }

    #[test]
    fn threads_keep_within_their_lead() {
        let consumed = AtomicU64::new(0);
        let run = |job: u64| if job < consumed.load(Ordering::SeqCst) + 8 { Ok(()) } else { Err(job) };
        let consume = |()| Ok(stop_if(consumed.fetch_add(1, Ordering::SeqCst) == 2_000));
        assert_eq!(on_threads(4, || run_in_order(u64::MAX, 2, run, consume)), Ok(()));
    }
}
