//! Keeps the supervisor and the running thread on one core. They take turns, and waking another core costs more than a stop.
//!
//! The thread is bound to the supervisor's core. The supervisor is bound only during a slice, so the kernel can still spread
//! several supervisors over the cores. That has a cost too, so it happens only for a while after the kernel has moved the
//! supervisor, which it does at once if another core is idle.

use std::cell::Cell;

use libc::{CPU_SET, CPU_SETSIZE, cpu_set_t, pid_t, sched_getaffinity, sched_getcpu, sched_setaffinity};

use super::abi::zeroed;

const BOUND_SLICES: u32 = 256;

thread_local! {
    /// The core of the previous slice, and the slices that are still to be bound.
    static LAST: Cell<(Option<usize>, u32)> = const { Cell::new((None, 0)) };
}

/// Keeps the calling thread on its present core until it is dropped.
pub(super) struct Binding {
    pub(super) core: Option<usize>,
    previous: Option<cpu_set_t>,
}

impl Binding {
    pub(super) fn here() -> Binding {
        // SAFETY: takes no pointer.
        let core = usize::try_from(unsafe { sched_getcpu() }).ok().filter(|&core| core < CPU_SETSIZE as usize);
        let (last, left) = LAST.get();
        let left = if core == last { left.saturating_sub(1) } else { BOUND_SLICES };
        LAST.set((core, left));
        let previous = core.filter(|_| left > 0).and_then(|core| {
            let mut previous = zeroed();
            // SAFETY: the pointer refers to a local set of the given size.
            super::checked(unsafe { sched_getaffinity(0, size_of_val(&previous), &raw mut previous) }).ok()?;
            bind(0, core);
            Some(previous)
        });
        Binding { core, previous }
    }
}

impl Drop for Binding {
    fn drop(&mut self) {
        if let Some(previous) = &self.previous {
            set_cores(0, previous);
        }
    }
}

pub(super) fn bind(thread: pid_t, core: usize) {
    let mut cores = zeroed();
    // SAFETY: only sets a bit, with a bounds check.
    unsafe { CPU_SET(core, &mut cores) };
    set_cores(thread, &cores);
}

/// A failure only costs speed.
fn set_cores(thread: pid_t, cores: &cpu_set_t) {
    // SAFETY: the pointer refers to a set of the given size.
    unsafe { sched_setaffinity(thread, size_of_val(cores), cores) };
}
