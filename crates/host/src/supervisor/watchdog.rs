//! One thread for the whole command. It interrupts a thread that may be [spinning](super::spinning), and kills a node that computes
//! without end or sleeps in the kernel. It also lets the supervisor see the sudden end of a process.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use libc::{SIGKILL, SIGSTOP, SYS_open, SYS_openat, pid_t};

use super::tracee::{self, Tracee};
use crate::Next;

const INTERVAL: Duration = Duration::from_millis(10);
/// After so many looks at a thread that sleeps in the kernel, it counts as blocked. A wait for a core or a disk is no sleep.
const SLEEPING_LOOKS_MAX: u32 = 300;
/// The compute limit applies to a stretch of work, which ends with input or output, or after so much virtual time.
/// A system call alone does not end it, because a garbage collector makes some even in an endless loop.
const STRETCH_NS_MAX: u64 = 20_000_000;
/// The unit of processor time in `/proc`.
const JIFFY: Duration = Duration::from_millis(10);
/// A thread is interrupted after so much time in its own code without a stop, and again whenever that time has doubled.
const PATIENCE_JIFFIES: u32 = 2;
/// The processor time beyond the compute limit in which the supervisor can still pause a thread.
const LOOK_TIME_MAX: Duration = Duration::from_secs(2);
/// The values of [`Shared::invitation`] after an interruption. The first is a base, to which the earlier ones are added.
const INTERRUPTED_EARLY: u64 = 2;
const INTERRUPTED_AT_LIMIT: u64 = 1;

/// Why the watchdog has sent SIGSTOP to the running thread.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Interruption {
    Early { earlier_count: u32 },
    AtLimit,
}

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
    /// Equals `running` while the watchdog may interrupt that thread.
    invitation: AtomicU64,
    /// With the program that is concerned.
    verdict: OnceLock<(Next, String)>,
}

struct Watched {
    shared: Arc<Shared>,
    group: pid_t,
    compute_limit: Duration,
    seen: u64,
    /// A stretch, with the processor time of its process when the watchdog first saw it.
    first_look: (u64, u32),
    /// The user and system time of the process when the watchdog first saw `seen`, and its interruptions since.
    seen_at: [u32; 2],
    interruption_count: u32,
    sleeping_looks: u32,
}

/// A node's registration. After [`Watch::cancel`], the watchdog sends it no signal.
pub(super) struct Watch {
    shared: Arc<Shared>,
    pub(super) compute_limit: Duration,
    serial: u64,
    stretch: u64,
    /// In virtual time.
    stretch_began: u64,
}

impl Watch {
    pub(super) fn new(compute_limit: Duration) -> io::Result<Watch> {
        let mut watchdog = lock();
        if !watchdog.started {
            std::thread::Builder::new().name("watchdog".to_string()).spawn(patrol)?;
            watchdog.started = true;
        }
        Ok(Watch { shared: Arc::default(), compute_limit, serial: 0, stretch: 0, stretch_began: 0 })
    }

    pub(super) fn register(&self, group: pid_t) {
        let (shared, compute_limit) = (self.shared.clone(), self.compute_limit);
        let (seen, first_look, seen_at, interruption_count, sleeping_looks) = Default::default();
        lock().nodes.push(Watched {
            shared,
            group,
            compute_limit,
            seen,
            first_look,
            seen_at,
            interruption_count,
            sleeping_looks,
        });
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

    /// Lets the watchdog interrupt the running thread once, until [`Watch::take_interruption`].
    pub(super) fn invite_interruption(&self) {
        self.shared.invitation.store(self.shared.running.load(Ordering::Relaxed), Ordering::SeqCst);
    }

    /// After an interruption, the signal has been sent. It is still pending if the thread has stopped for another reason.
    pub(super) fn take_interruption(&self) -> Option<Interruption> {
        let interruption = match self.shared.invitation.swap(0, Ordering::SeqCst) {
            INTERRUPTED_AT_LIMIT => Interruption::AtLimit,
            value @ INTERRUPTED_EARLY..64 => Interruption::Early { earlier_count: (value - INTERRUPTED_EARLY) as u32 },
            _ => return None,
        };
        // The watchdog holds the lock until it has sent the signal.
        drop(lock());
        Some(interruption)
    }

    pub(super) fn leave(&self) {
        self.shared.running.store(0, Ordering::SeqCst);
    }

    pub(super) fn condemn(&self, verdict: Next, program: String) {
        self.shared.verdict.get_or_init(|| (verdict, program));
    }

    /// Why the node must end, if it must.
    pub(super) fn verdict(&self) -> Option<Next> {
        self.shared.verdict.get().map(|(verdict, _)| verdict.clone())
    }

    pub(super) fn stuck_program(&self) -> Option<String> {
        self.shared.verdict.get().filter(|(verdict, _)| *verdict == Next::Stuck).map(|(_, program)| program.clone())
    }
}

fn patrol() {
    loop {
        std::thread::sleep(INTERVAL);
        for node in &mut lock().nodes {
            if let Some(verdict) = node.look() {
                node.shared.verdict.get_or_init(|| (verdict, Tracee(node.seen as pid_t).program()));
                tracee::send_signal(-node.group, SIGKILL);
            }
        }
    }
}

impl Watched {
    fn interrupt(&mut self, process: pid_t, reason: u64) {
        if self.shared.invitation.compare_exchange(self.seen, reason, Ordering::SeqCst, Ordering::SeqCst).is_ok() {
            self.interruption_count += 1;
            Tracee(self.seen as pid_t).send_signal(process, SIGSTOP);
        }
    }

    fn look(&mut self) -> Option<Next> {
        let (stretch, running) = (self.shared.stretch.load(Ordering::SeqCst), self.shared.running.load(Ordering::SeqCst));
        if running == 0 || stretch != self.shared.stretch.load(Ordering::SeqCst) {
            return None;
        }
        // This file has the state of the thread, and the times of its whole process.
        let tracee = Tracee(running as pid_t);
        let stat = tracee.describe("stat");
        let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
        if fields[0] == "Z" && tracee.0 == stretch as pid_t {
            tracee.reap_siblings();
        }
        let times: [u32; 2] = [fields.get(11)?.parse().ok()?, fields.get(12)?.parse().ok()?];
        let jiffies = times[0] + times[1];
        if self.first_look.0 != stretch {
            self.first_look = (stretch, jiffies);
        }
        let is_same = std::mem::replace(&mut self.seen, running) == running;
        if !is_same {
            (self.seen_at, self.interruption_count) = (times, 0);
        }
        let used = JIFFY * jiffies.saturating_sub(self.first_look.1);
        if used > self.compute_limit {
            // A loop with stops has given the other threads their chance.
            let has_no_stops = JIFFY * jiffies.saturating_sub(self.seen_at[0] + self.seen_at[1]) > self.compute_limit / 2;
            let may_wait = has_no_stops && self.interruption_count > 0;
            if !may_wait || used > self.compute_limit + LOOK_TIME_MAX {
                return Some(Next::Stuck);
            }
            self.interrupt(stretch as pid_t, INTERRUPTED_AT_LIMIT);
        } else if times[0].saturating_sub(self.seen_at[0]) >> self.interruption_count.min(31) >= PATIENCE_JIFFIES {
            self.interrupt(stretch as pid_t, INTERRUPTED_EARLY + u64::from(self.interruption_count));
        }
        let sleeps_on = is_same && fields[0] == "S";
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
