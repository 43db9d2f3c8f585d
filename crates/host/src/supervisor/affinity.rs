//! Keeps the supervisor and the running thread on one core. They take turns, and waking another core costs more than a stop.
//!
//! The supervisor is bound only during a slice, so the kernel can still spread several supervisors over the cores.

use libc::{CPU_SET, CPU_SETSIZE, cpu_set_t, pid_t, sched_getaffinity, sched_getcpu, sched_setaffinity};

/// Binds the calling thread to its present core until it is dropped.
pub(super) struct Binding {
    pub(super) core: usize,
    previous: cpu_set_t,
}

impl Binding {
    pub(super) fn here() -> Option<Binding> {
        let mut previous = no_cores();
        // SAFETY: the pointer refers to a local set of the given size.
        let (known, core) = unsafe { (sched_getaffinity(0, size_of_val(&previous), &raw mut previous) == 0, sched_getcpu()) };
        (known && (0..CPU_SETSIZE).contains(&core)).then(|| {
            bind(0, core as usize);
            Binding { core: core as usize, previous }
        })
    }
}

impl Drop for Binding {
    fn drop(&mut self) {
        set_cores(0, &self.previous);
    }
}

pub(super) fn bind(thread: pid_t, core: usize) {
    let mut cores = no_cores();
    // SAFETY: only sets a bit, with a bounds check.
    unsafe { CPU_SET(core, &mut cores) };
    set_cores(thread, &cores);
}

fn no_cores() -> cpu_set_t {
    // SAFETY: the set is an array of integers.
    unsafe { std::mem::zeroed() }
}

/// A failure only costs speed.
fn set_cores(thread: pid_t, cores: &cpu_set_t) {
    // SAFETY: the pointer refers to a set of the given size.
    unsafe { sched_setaffinity(thread, size_of_val(cores), cores) };
}
