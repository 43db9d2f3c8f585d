//! The process of a worker. It is killed with its copy when a request takes too long, when it is dropped, and when the command ends.

use crate::class::lock;
use std::io::{self, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak, mpsc};
use std::thread;
use std::time::Duration;

/// The watchdog counts these, and not the time itself, so that suspending the command ends no handler.
const TICK: Duration = Duration::from_millis(50);

/// The time for the exit handlers of a worker whose run may hang.
pub(crate) const SHORT_EXIT_LIMIT: Duration = Duration::from_secs(5);

/// The id of each worker, with that of its copy.
static IDS: Mutex<Vec<(u32, Option<u32>)>> = Mutex::new(Vec::new());

/// The ids of the processes that host classes now. A copy stands for its original, whose memory it shares.
pub fn worker_ids() -> Vec<u32> {
    lock(&IDS).iter().map(|(original, copy)| copy.unwrap_or(*original)).collect()
}

pub(crate) struct Process {
    id: u32,
    child: Mutex<Child>,
    /// Counts requests and replies, so it is odd while the worker is busy.
    steps: AtomicU64,
    ticks_max: AtomicU64,
    has_timed_out: AtomicBool,
}

impl Process {
    pub(crate) fn spawn(mut command: Command) -> io::Result<(Arc<Process>, ChildStdin, ChildStdout)> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        end_with_this_thread(&mut command);
        let (sender, receiver) = mpsc::channel();
        // The watchdog starts the process, because no other thread is certain to live as long.
        thread::Builder::new().spawn(move || {
            let started = command.spawn().map(Process::adopt);
            let watched = started.as_ref().map_or_else(|_| Weak::new(), |(process, ..)| Arc::downgrade(process));
            _ = sender.send(started);
            watch(&watched);
        })?;
        receiver.recv().map_err(io::Error::other)?
    }

    fn adopt(mut child: Child) -> (Arc<Process>, ChildStdin, ChildStdout) {
        let (input, output) = child.stdin.take().zip(child.stdout.take()).expect("both are pipes");
        let id = child.id();
        lock(&IDS).push((id, None));
        let (steps, ticks_max, has_timed_out) = (AtomicU64::new(0), AtomicU64::new(u64::MAX), AtomicBool::new(false));
        (Arc::new(Process { id, child: Mutex::new(child), steps, ticks_max, has_timed_out }), input, output)
    }

    /// Takes the ids of a copy and of its parent. Behind a script that starts Python, they may be those of another namespace.
    pub(crate) fn set_copy(&self, ids: Option<(u32, u32)>) {
        let copy = ids.filter(|(_, parent)| *parent == self.id).map(|(copy, _)| copy);
        if let Some(entry) = lock(&IDS).iter_mut().find(|(original, _)| *original == self.id) {
            entry.1 = copy;
        }
    }

    pub(crate) fn set_limit(&self, limit: Duration) {
        self.ticks_max.store(limit.as_millis().div_ceil(TICK.as_millis()) as u64, Ordering::Relaxed);
    }

    /// Call this before a request, and after its reply.
    pub(crate) fn count_step(&self) {
        self.steps.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the words for the exit status, or `None` if the watchdog has ended the process.
    pub(crate) fn await_end(&self) -> Option<String> {
        loop {
            let status = lock(&self.child).try_wait();
            match status {
                _ if self.has_timed_out.load(Ordering::SeqCst) => return None,
                Ok(None) => thread::sleep(Duration::from_micros(200)),
                Ok(Some(status)) => return Some(status.to_string()),
                Err(error) => return Some(error.to_string()),
            }
        }
    }

    /// Returns whether there was a copy. The original then runs its exit handlers, and ends too.
    fn end_copy(&self) -> bool {
        let mut child = lock(&self.child);
        let copy = lock(&IDS).iter_mut().find(|(original, _)| *original == self.id).and_then(|(_, copy)| copy.take());
        // The original ends soon after its copy, and the id may then be reused.
        let (Some(copy), Ok(None)) = (copy, child.try_wait()) else { return false };
        kill(copy);
        true
    }

    fn end(&self) {
        self.end_copy();
        let mut child = lock(&self.child);
        lock(&IDS).retain(|(original, _)| *original != self.id);
        _ = child.kill();
        _ = child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.end();
    }
}

/// The standard input of a worker. Closing it asks the worker to run its exit handlers (`_exit.py`), so dropping it waits for those.
pub(crate) struct Input {
    /// `None` only while it is dropped.
    pipe: Option<ChildStdin>,
    process: Arc<Process>,
    exit_limit: Duration,
}

impl Input {
    pub(crate) fn new(pipe: ChildStdin, process: &Arc<Process>, exit_limit: Duration) -> Input {
        Input { pipe: Some(pipe), process: Arc::clone(process), exit_limit }
    }

    pub(crate) fn write_all(&self, data: &[u8]) -> io::Result<()> {
        self.pipe.as_ref().expect("the pipe is open").write_all(data)
    }
}

impl Drop for Input {
    fn drop(&mut self) {
        self.pipe = None;
        self.process.set_limit(self.exit_limit);
        self.process.count_step();
        self.process.await_end();
    }
}

/// Lets another thread kill a worker.
pub(crate) struct Handle(Weak<Process>);

impl Handle {
    pub(crate) fn of(process: &Arc<Process>) -> Handle {
        Handle(Arc::downgrade(process))
    }

    pub(crate) fn exists(&self) -> bool {
        self.0.strong_count() > 0
    }

    /// Returns whether the worker still existed.
    pub(crate) fn end(self) -> bool {
        self.0.upgrade().inspect(|process| process.end()).is_some()
    }
}

fn watch(process: &Weak<Process>) {
    let (mut last_steps, mut ticks) = (0, 0);
    loop {
        thread::sleep(TICK);
        let Some(process) = process.upgrade() else { return };
        let steps = process.steps.load(Ordering::Relaxed);
        ticks = if steps == last_steps && steps % 2 == 1 { ticks + 1 } else { 0 };
        last_steps = steps;
        if ticks >= process.ticks_max.load(Ordering::Relaxed) {
            process.has_timed_out.store(true, Ordering::SeqCst);
            if !process.end_copy() {
                return process.end();
            }
            ticks = 0;
            process.set_limit(SHORT_EXIT_LIMIT);
        }
    }
}

/// Python asks for the same, but a script that starts it does not.
#[cfg(target_os = "linux")]
fn end_with_this_thread(command: &mut Command) {
    use std::os::unix::process::CommandExt;
    // SAFETY: the closure makes one system call, which is allowed between `fork` and `exec`.
    unsafe {
        command.pre_exec(|| {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as libc::c_ulong);
            Ok(())
        });
    }
}

#[cfg(not(target_os = "linux"))]
fn end_with_this_thread(_: &mut Command) {}

#[cfg(unix)]
fn kill(id: u32) {
    if let Ok(id @ 1..) = libc::pid_t::try_from(id) {
        // SAFETY: the call has no preconditions.
        unsafe { libc::kill(id, libc::SIGKILL) };
    }
}

/// Other systems make no copies.
#[cfg(not(unix))]
fn kill(_: u32) {}
