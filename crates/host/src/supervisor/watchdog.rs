//! One thread for the whole command, which kills a node whose running thread does not come back.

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
    /// A serial number in the upper half, and the id of the running thread, or 0, in the lower half.
    running: AtomicU64,
    verdict: OnceLock<Next>,
}

struct Watched {
    shared: Arc<Shared>,
    group: pid_t,
    compute_limit: Duration,
    seen: u64,
    jiffies_at_first_look: Option<u32>,
    sleeping_looks: u32,
}

/// A node's registration. After [`Watch::cancel`], the watchdog sends it no signal.
pub(super) struct Watch {
    shared: Arc<Shared>,
    serial: u64,
}

impl Watch {
    pub(super) fn new() -> io::Result<Watch> {
        let mut watchdog = lock();
        if !watchdog.started {
            std::thread::Builder::new().name("watchdog".to_string()).spawn(patrol)?;
            watchdog.started = true;
        }
        Ok(Watch { shared: Arc::default(), serial: 0 })
    }

    pub(super) fn register(&self, group: pid_t, compute_limit: Duration) {
        let shared = self.shared.clone();
        lock().nodes.push(Watched { shared, group, compute_limit, seen: 0, jiffies_at_first_look: None, sleeping_looks: 0 });
    }

    pub(super) fn cancel(&self) {
        lock().nodes.retain(|node| !Arc::ptr_eq(&node.shared, &self.shared));
    }

    pub(super) fn running(&mut self, tracee: Option<Tracee>) {
        self.serial += 1;
        self.shared.running.store(self.serial << 32 | tracee.map_or(0, |tracee| tracee.0 as u64), Ordering::Relaxed);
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
        let running = self.shared.running.load(Ordering::Relaxed);
        let tracee = Tracee(running as pid_t);
        if std::mem::replace(&mut self.seen, running) != running || tracee.0 == 0 {
            (self.jiffies_at_first_look, self.sleeping_looks) = (None, 0);
            return None;
        }
        let stat = tracee.describe(&format!("task/{}/stat", tracee.0));
        let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
        let jiffies = fields.get(11..13)?.iter().filter_map(|field| field.parse::<u32>().ok()).sum::<u32>();
        if JIFFY * jiffies.saturating_sub(*self.jiffies_at_first_look.get_or_insert(jiffies)) > self.compute_limit {
            return Some(Next::Stuck);
        }
        self.sleeping_looks = if fields[0] == "S" { self.sleeping_looks + 1 } else { 0 };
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
