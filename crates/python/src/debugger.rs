//! Decides which run gets the terminal for Python's debugger (`_debugger.py`).

use crate::class::lock;
use quorate_engine::collections::ChunkSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

static DEBUGS_FAILURES: AtomicBool = AtomicBool::new(false);

/// From now on, the first exception or violated property of a run opens the debugger.
pub fn debug_failures() {
    DEBUGS_FAILURES.store(true, Ordering::Relaxed);
}

pub(crate) fn debugs_failures() -> bool {
    DEBUGS_FAILURES.load(Ordering::Relaxed)
}

/// Waits until no other run has the terminal. `None` if this seed has had it, since commands repeat runs for their own ends.
pub(crate) fn take_terminal(seed: u64) -> Option<MutexGuard<'static, ()>> {
    static SEEDS: Mutex<ChunkSet<u64>> = Mutex::new(ChunkSet::new());
    static TERMINAL: Mutex<()> = Mutex::new(());
    let is_first = lock(&SEEDS).insert(seed);
    is_first.then(|| lock(&TERMINAL))
}
