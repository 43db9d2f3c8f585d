//! One thread for the whole command, which kills a node that computes without end or sleeps in the kernel.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use libc::{SIGKILL, SYS_open, SYS_openat, pid_t};

use super::tracee::{self, Tracee};
use crate::Next;

const INTERVAL: Duration = Duration::from_millis(50);
/// After so many looks at a thread that sleeps in the kernel, it counts as blocked. A wait for a core or a disk is no sleep.
const SLEEPING_LOOKS_MAX: u32 = 60;
/// The compute limit applies to a stretch of work, which ends with input or output, or after so much virtual time.
/// A system call alone does not end it, because a garbage collector makes some even in an endless loop.
const STRETCH_NS_MAX: u64 = 20_000_000;
/// The unit of processor time in `/proc`.
const JIFFY: Duration = Duration::from_millis(10);

struct Watchdog {
    started: bool,
    nodes: Vec<Watched>,
}

static WATCHDOG: Mutex<Watchdog> = Mutex::new(Watchdog { started: false, nodes: Vec::new() });

fn lock() -> MutexGuard<'static, Watchdog> {
    WATCHDOG.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Default)]
struct Shared {
    /// A serial number in the upper half, and the id of the running thread in the lower half. 0 if none runs.
    running: AtomicU64,
    /// The number of the present stretch of work in the upper half, and the id of the running process in the lower half.
    stretch: AtomicU64,
    verdict: OnceLock<Next>,
}

struct Watched {
    shared: Arc<Shared>,
    group: pid_t,
    compute_limit: Duration,
    seen: u64,
    /// A stretch, with the processor time of its process when the watchdog first saw it.
    first_look: (u64, u32),
    sleeping_looks: u32,
}

/// A node's registration. After [`Watch::cancel`], the watchdog sends it no signal.
pub(super) struct Watch {
    shared: Arc<Shared>,
    serial: u64,
    stretch: u64,
    /// In virtual time.
    stretch_began: u64,
}

impl Watch {
    pub(super) fn new() -> io::Result<Watch> {
        let mut watchdog = lock();
        if !watchdog.started {
            std::thread::Builder::new().name("watchdog".to_string()).spawn(patrol)?;
            watchdog.started = true;
        }
        Ok(Watch { shared: Arc::default(), serial: 0, stretch: 0, stretch_began: 0 })
    }

    pub(super) fn register(&self, group: pid_t, compute_limit: Duration) {
        let shared = self.shared.clone();
        lock().nodes.push(Watched { shared, group, compute_limit, seen: 0, first_look: (0, 0), sleeping_looks: 0 });
    }

    pub(super) fn cancel(&self) {
        lock().nodes.retain(|node| !Arc::ptr_eq(&node.shared, &self.shared));
    }

    pub(super) fn begin_stretch(&mut self, now: u64) {
        (self.stretch, self.stretch_began) = (self.stretch + 1, now);
    }

    pub(super) fn enter(&mut self, tracee: Tracee, process: pid_t, now: u64) {
        if now - self.stretch_began > STRETCH_NS_MAX {
            self.begin_stretch(now);
        }
        self.serial += 1;
        self.shared.stretch.store(self.stretch << 32 | process as u64, Ordering::SeqCst);
        self.shared.running.store(self.serial << 32 | tracee.0 as u64, Ordering::SeqCst);
    }

    pub(super) fn leave(&self) {
        self.shared.running.store(0, Ordering::SeqCst);
    }

    /// Why the watchdog has killed the node, if it has.
    pub(super) fn verdict(&self) -> Option<Next> {
        self.shared.verdict.get().cloned()
    }
}

fn patrol() {
    loop {
        std::thread::sleep(INTERVAL);
        for node in &mut lock().nodes {
            if let Some(verdict) = node.look() {
                node.shared.verdict.get_or_init(|| verdict);
                tracee::send_signal(-node.group, SIGKILL);
            }
        }
    }
}

impl Watched {
    fn look(&mut self) -> Option<Next> {
        let (stretch, running) = (self.shared.stretch.load(Ordering::SeqCst), self.shared.running.load(Ordering::SeqCst));
        if running == 0 || stretch != self.shared.stretch.load(Ordering::SeqCst) {
            return None;
        }
        // This file has the state of the thread, and the times of its whole process.
        let tracee = Tracee(running as pid_t);
        let stat = tracee.describe("stat");
        let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
        let jiffies = fields.get(11..13)?.iter().filter_map(|field| field.parse::<u32>().ok()).sum::<u32>();
        if self.first_look.0 != stretch {
            self.first_look = (stretch, jiffies);
        }
        if JIFFY * jiffies.saturating_sub(self.first_look.1) > self.compute_limit {
            return Some(Next::Stuck);
        }
        let sleeps_on = std::mem::replace(&mut self.seen, running) == running && fields[0] == "S";
        self.sleeping_looks = if sleeps_on { self.sleeping_looks + 1 } else { 0 };
        (self.sleeping_looks > SLEEPING_LOOKS_MAX).then(|| {
            let call = tracee.describe("syscall");
            Next::Unsupported(match call.split(' ').next().and_then(|number| number.parse().ok()) {
                Some(SYS_open | SYS_openat) => "waits to open a device, or a named pipe that it did not make".to_string(),
                Some(number) => format!("waits for something outside the simulation, in system call {number}"),
                None => "waits for something outside the simulation".to_string(),
            })
        })
    }
}
