//! Makes `rdtsc` fault in the supervisor's thread during a slice, as it does in the programs. Otherwise the kernel rewrites a control
//! register at each switch between the two, which a hypervisor may intercept.
//!
//! The supervisor reads no clock in a slice, but an allocator may. A handler of SIGSEGV then ends the trap, and the instruction repeats.

use std::ptr::{null, null_mut};
use std::sync::OnceLock;

use libc::*;

type Handler = extern "C" fn(c_int, *mut siginfo_t, *mut c_void);

/// The action that gets all other faults.
static PREVIOUS: OnceLock<sigaction> = OnceLock::new();

/// Lasts until it is dropped. The thread must not start a thread or a process meanwhile, which would inherit it.
pub(super) struct Trap(());

impl Trap {
    /// Whether the calling thread would survive a fault. A program that uses this crate may have blocked or taken over the signal.
    pub(super) fn is_safe() -> bool {
        // SAFETY: all bytes are valid for these types, and all pointers refer to local values or are null.
        unsafe {
            let (mut current, mut blocked): (sigaction, sigset_t) = std::mem::zeroed();
            let handler = on_fault as Handler as sighandler_t;
            PREVIOUS.get_or_init(|| {
                let action = sigaction { sa_sigaction: handler, sa_flags: SA_SIGINFO | SA_ONSTACK, ..current };
                sigaction(SIGSEGV, &raw const action, &raw mut current);
                current
            });
            sigaction(SIGSEGV, null(), &raw mut current);
            pthread_sigmask(SIG_BLOCK, null(), &raw mut blocked);
            current.sa_sigaction == handler && sigismember(&raw const blocked, SIGSEGV) == 0 && mode() == PR_TSC_ENABLE
        }
    }

    /// Only after [`Trap::is_safe`] on the same thread.
    pub(super) fn set() -> Trap {
        set_mode(PR_TSC_SIGSEGV);
        Trap(())
    }

    /// Ends the thread's trap early, if it has one, so that it may start a process.
    pub(super) fn lift() {
        set_mode(PR_TSC_ENABLE);
    }
}

impl Drop for Trap {
    fn drop(&mut self) {
        set_mode(PR_TSC_ENABLE);
    }
}

fn mode() -> c_int {
    let mut mode = 0;
    // SAFETY: the pointer refers to a local value.
    unsafe { prctl(PR_GET_TSC, &raw mut mode) };
    mode
}

fn set_mode(mode: c_int) {
    // SAFETY: takes no pointer.
    unsafe { prctl(PR_SET_TSC, mode as u64) };
}

extern "C" fn on_fault(signal: c_int, info: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes valid pointers, the flags say which type the previous handler has, and all calls are async-signal-safe.
    unsafe {
        if (*info).si_code == SI_KERNEL && mode() == PR_TSC_SIGSEGV {
            return set_mode(PR_TSC_ENABLE);
        }
        let previous = PREVIOUS.get().copied().unwrap_or_else(|| std::mem::zeroed());
        match previous.sa_sigaction {
            SIG_DFL | SIG_IGN => {
                sigaction(signal, &raw const previous, null_mut());
                raise(signal);
            }
            handler if previous.sa_flags & SA_SIGINFO != 0 => {
                std::mem::transmute::<sighandler_t, Handler>(handler)(signal, info, context);
            }
            handler => std::mem::transmute::<sighandler_t, extern "C" fn(c_int)>(handler)(signal),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reading_the_counter_ends_the_trap() {
        assert!(Trap::is_safe());
        let trap = Trap::set();
        assert_eq!(mode(), PR_TSC_SIGSEGV);
        // SAFETY: every processor for x86-64 has the instruction.
        assert_ne!(unsafe { std::arch::x86_64::_rdtsc() }, 0);
        assert_eq!(mode(), PR_TSC_ENABLE);
        drop(trap);
    }

    #[test]
    fn a_thread_that_blocks_the_signal_sets_no_trap() {
        let blocking = std::thread::spawn(|| {
            // SAFETY: the pointers refer to a local set or are null.
            unsafe {
                let mut all = std::mem::zeroed();
                sigfillset(&raw mut all);
                pthread_sigmask(SIG_BLOCK, &raw const all, null_mut());
            }
            Trap::is_safe()
        });
        assert!(!blocking.join().unwrap());
    }
}
